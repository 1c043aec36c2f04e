"""The API and the page on a cluster with users: logins, each user's rights, and a job's secrets.

    logins.py BIN_DIRECTORY
"""
import base64
import http.client
import sys

from harness import TIMEOUT, Browser, free_ports, wait_for
from park import Park

PASSWORD = "a-long-password"
PREFIXES = ("/conclave/scheduler/main/", "/conclave/scheduler-run/main/")
JOB = {"id": "new", "command": ["true"]}


def login(user, password=PASSWORD):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


def status(park, method, path, headers=None, body=None):
    return park.ask(method, path, body, headers)[0]


def open_stream(park, headers):
    connection = http.client.HTTPConnection("127.0.0.1", park.port, timeout=TIMEOUT)
    connection.request("GET", "/v1/events", headers=headers)
    stream = connection.getresponse()
    assert stream.status == 200
    assert any(stream.readline() == b"event: ready\n" for _ in range(100))
    return stream


def ends(stream):
    """The server sends a few lines every five seconds for as long as the stream lasts."""
    return any(stream.readline() == b"" for _ in range(30))


def check_refused(park, headers, refusal):
    for path in ("/", "/v1/jobs", "/v1/events", "/v1/jobs/backup/logs"):
        assert status(park, "GET", path, headers) == refusal, (headers, path)
    assert status(park, "POST", "/v1/jobs", headers, JOB) == refusal


def as_user(park, user):
    return ("--user", user, "--password-file", park.path("password"))


def environments_are_hidden(park):
    park.submit("backup", "true", env={"PGPASSWORD": "hunter2"})
    park.verb("schedule", "add", "nightly", "--cron", "@yearly", "--env", "PGPASSWORD=hunter2", "--", "true")
    park.await_phase("backup", "succeeded")
    for path in ("jobs", "jobs/backup", "schedules", "schedules/nightly", "queue"):
        assert "hunter2" not in str(park.get("/v1/" + path)), path
    assert park.get("/v1/jobs/backup")["spec"]["env"] == park.get("/v1/schedules/nightly")["job"]["env"] == {"PGPASSWORD": None}


def beyond_loopback_a_cluster_without_users_is_served_only_behind_a_proxy(park):
    local_port = park.port
    for flag, expected in (("--require-login", 403), ("--behind-auth-proxy", 200)):
        park.port = free_ports(1)[0]
        park.start_verb(flag[2:], "--name", "no-agents", "api", "--listen", f"0.0.0.0:{park.port}", flag)
        wait_for("the API has heard from the cluster", lambda: park.answers("/readyz") and status(park, "GET", "/v1/jobs") != 503)
        assert status(park, "GET", "/v1/jobs") == status(park, "GET", "/v1/jobs", login("anybody")) == expected, flag
        assert park[flag[2:]].stop() == 0
    park.port = local_port


def enabling_users_turns_the_login_on(park):
    (park.directory / "password").write_text(PASSWORD + "\n")
    for user in ("root", "ops", "reader"):
        park.cluster.ctl("user", "add", user, "--password-file", park.path("password"))
    park.cluster.ctl("user", "grant", "root", "root")
    for user, permission in (("ops", "readwrite"), ("reader", "read")):
        park.cluster.ctl("role", "add", user)
        park.cluster.ctl("user", "grant", user, user)
        for prefix in PREFIXES:
            park.cluster.ctl("role", "grant", user, permission, "--prefix", prefix)
    stream = open_stream(park, {})
    park.cluster.ctl("auth", "enable")
    wait_for("a login is needed", lambda: status(park, "GET", "/v1/jobs") == 401)
    assert ends(stream)
    assert status(park, "GET", "/v1/jobs", login("ops")) == 200


def an_api_with_its_own_user_serves_as_before_and_warns(park):
    park.port = free_ports(1)[0]
    park.start_verb("old", *as_user(park, "ops"), "api", "--listen", f"127.0.0.1:{park.port}")
    park["old"].await_output("add --require-login")
    assert status(park, "GET", "/v1/jobs") == status(park, "GET", "/v1/jobs", login("a-user-of-the-proxy")) == 200


def each_caller_has_their_own_rights(park):
    park.port = free_ports(1)[0]
    park.start_verb("new", *as_user(park, "root"), "api", "--listen", f"0.0.0.0:{park.port}", "--require-login")
    wait_for("the API is ready", lambda: park.answers("/readyz") and status(park, "GET", "/") == 401)
    assert status(park, "GET", "/metrics") == 200
    assert park.ask("GET", "/")[1]["WWW-Authenticate"].startswith("Basic ")
    check_refused(park, None, 401)
    check_refused(park, login("ops", "wrong"), 401)
    for path in ("/v1/jobs", "/v1/jobs/backup", "/v1/jobs/backup/logs", "/v1/schedules"):
        assert status(park, "GET", path, login("reader")) == 200, path
    assert status(park, "POST", "/v1/jobs", login("reader"), JOB) == 403
    assert status(park, "POST", "/v1/schedules/nightly/pause", login("reader")) == 403
    assert status(park, "POST", "/v1/jobs", login("ops"), JOB) == 201
    stream = open_stream(park, login("reader"))
    park.cluster.ctl(*as_user(park, "root"), "user", "revoke", "reader", "reader")
    assert ends(stream)
    check_refused(park, login("reader"), 403)


def the_page_works_after_a_login(park):
    with Browser() as browser:
        # This answers the browser's prompt. The browser then sends the login with the page's own requests.
        browser.open(f"http://ops:{PASSWORD}@127.0.0.1:{park.port}/v1/status")
        browser.open(f"http://127.0.0.1:{park.port}/")
        browser.until("the page is live", lambda: browser.text("#link") == "live" and "backup" in browser.text("#jobs"))
        browser.until("it shows the schedules", lambda: "nightly" in browser.text("#schedules"))
    assert park["new"].stop() == 0


def main(programs):
    with Park(programs) as park:
        for part in (environments_are_hidden, beyond_loopback_a_cluster_without_users_is_served_only_behind_a_proxy,
                     enabling_users_turns_the_login_on, an_api_with_its_own_user_serves_as_before_and_warns,
                     each_caller_has_their_own_rights, the_page_works_after_a_login):
            part(park)
            print(part.__name__, flush=True)


if __name__ == "__main__":
    main(sys.argv[1])
