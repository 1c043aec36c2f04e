#!/usr/bin/env python3
"""The scheduler's interface over TLS, with and without a certificate that it demands; wrong flags; and what a stranger's page can do through the browser of
somebody who may use it, which is nothing.

    secure.py BIN_DIRECTORY
"""
import http.client
import http.server
import subprocess
import sys
import threading

from harness import Browser, Certificates, free_ports, wait_for
from park import Park

JOB = '{"id": "stolen", "command": ["true"]}'
STRANGER = """<!doctype html><title>stranger</title><iframe src="%(own)s/"></iframe>
<script>
  const json = { "Content-Type": "application/json" };
  const tries = { submit: ["/v1/jobs", { method: "POST", headers: json, body: '%(job)s' }],
    blind: ["/v1/jobs", { method: "POST", mode: "no-cors", body: '%(job)s' }], drain: ["/v1/agents/a0/drain", { method: "POST", mode: "no-cors" }],
    cancel: ["/v1/jobs/own/cancel", { method: "POST", mode: "no-cors" }], erase: ["/v1/jobs/own", { method: "DELETE" }],
    list: ["/v1/jobs", {}], events: ["/v1/events", {}], logs: ["/v1/jobs/own/logs", {}] };
  window.came = {};
  for (const [name, [path, how]] of Object.entries(tries)) {
    fetch("%(own)s" + path, how).then((answer) => answer.text()).then((text) => (came[name] = text), () => (came[name] = "refused"));
  }
</script>"""


def answers_over_tls(port, trust):
    link = http.client.HTTPSConnection("127.0.0.1", port, timeout=10, context=trust)
    try:
        link.request("GET", "/v1/status")
        return link.getresponse().status == 200
    except (OSError, http.client.HTTPException):
        return False
    finally:
        link.close()


def serve_over_tls(park):
    certificates = Certificates(park.directory, "server", "user")
    anonymous, user = certificates.client_context(), certificates.client_context("user")
    open_port, closed_port = free_ports(2)
    own = ("--tls-cert-file", park.path("server.pem"), "--tls-key-file", park.path("server.key"))
    park.start_verb("api-open", "api", "--listen", f"127.0.0.1:{open_port}", *own)
    park.start_verb("api-closed", "api", "--listen", f"0.0.0.0:{closed_port}", *own, "--tls-client-ca-file", park.path("ca.pem"))
    wait_for("it answers", lambda: answers_over_tls(open_port, anonymous))
    wait_for("it answers who shows a certificate", lambda: answers_over_tls(closed_port, user))
    assert not answers_over_tls(closed_port, anonymous), "it demands a certificate"


def refuse_flags(park):
    for flags, what in ((("--listen", "nowhere"), "--listen: 'nowhere' is not HOST:PORT"), (("--listen", ":1"), "the host is missing"),
                        (("--tls-cert-file", "x"), "must be given together"), (("--tls-client-ca-file", "x"), "needs --tls-cert-file"),
                        (("--listen", "127.0.0.1:70000"), "is not HOST:PORT"), (("--listen", "0.0.0.0:0"), "add --require-login")):
        ran = subprocess.run([park.program, "api", *flags], capture_output=True, text=True, timeout=20, check=False)
        assert ran.returncode == 2 and what in ran.stderr, (flags, ran)
    ran = subprocess.run([park.program, "api", "--listen", f"127.0.0.1:{park.port}"], capture_output=True, text=True, timeout=20, check=False)
    assert ran.returncode == 1, ("the port is taken", ran)


def serve_stranger(own):
    class Page(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.end_headers()
            self.wfile.write((STRANGER % {"own": own, "job": JOB}).encode())

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def keep_strangers_out(park):
    park.submit("own", "sleep 600")
    park.await_phase("own", "running")
    before = park.get("/v1/jobs")["jobs"]
    server = serve_stranger(f"http://127.0.0.1:{park.port}")
    try:
        with Browser(flags=["--host-resolver-rules=MAP other.example 127.0.0.1"]) as browser:
            # Another name of the same machine is another site.
            browser.open(f"http://localhost:{server.server_port}/")
            came = browser.until("every try comes to something", lambda: browser.run("return Object.keys(came).length === 8 && came"))
            assert all(text in ("refused", "") for text in came.values()), came
            browser.until("it may not be framed", lambda: any("frame-ancestors" in text for text in browser.complaints()))
            # The site has pointed its own name at the API.
            browser.open(f"http://other.example:{park.port}/livez")
            statuses = browser.run("return Promise.all(['/v1/jobs', '/metrics'].map((path) => fetch(path).then((response) => response.status)))")
            assert statuses == [403, 403], statuses
    finally:
        server.shutdown()
        server.server_close()
    assert park.get("/v1/jobs")["jobs"] == before and park.agents()["a0"]["state"] == "ready"
    refused = sum(park.metric(f'conclave_scheduler_api_requests_total{{route="{route}",status="403"}}') or 0
                  for route in ("POST /v1/jobs", "POST /v1/agents/{agent}/drain", "POST /v1/jobs/{job}/cancel", "GET /v1/jobs"))
    assert refused >= 4, refused


def main(arguments):
    with Park(arguments[0]) as park:
        for part in (serve_over_tls, refuse_flags, keep_strangers_out):
            part(park)
            print(part.__name__)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
