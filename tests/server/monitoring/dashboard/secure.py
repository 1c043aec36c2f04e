#!/usr/bin/env python3
"""The dashboard over TLS, and what pages of strangers can do to it, in a real browser. Over TLS the page shows every member, a key as it appears, and
the leader being replaced, as it does without. A stranger's page may not frame it, reads nothing through its reader's browser and changes nothing,
even if its site points its own name at the member.

    secure.py CONCLAVED
"""
import http.server
import sys
import threading

from browser import complaints_of, fill, fill_with_nonsense, kill_leader, put, see_members
from harness import Browser, Certificates, Cluster, encode
from page import Page

STRANGER = """<!doctype html><title>stranger</title><iframe id="frame" src="%(own)s/ui"></iframe>
<script>
  const tries = { state: ["/ui/state", {}], key: ["/v3/kv/range", { method: "POST", body: '{"key":"YQ=="}' }],
    put: ["/v3/kv/put", { method: "POST", body: '{"key":"c3RvbGVu","value":"eA=="}' }], v2: ["/v2/keys/stolen", { method: "POST", body: "value=x",
    headers: { "Content-Type": "application/x-www-form-urlencoded" } }], blind: ["/v3/kv/put", { method: "POST", mode: "no-cors",
    body: '{"key":"c3RvbGVu","value":"eA=="}' }], metrics: ["/metrics", {}] };
  window.came = {};
  for (const [name, [path, how]] of Object.entries(tries)) {
    fetch("%(own)s" + path, how).then((answer) => answer.text()).then((text) => (came[name] = text), () => (came[name] = "refused"));
  }
</script>"""
# What a page can send to its own origin. It returns each status.
OWN_ORIGIN_REQUESTS = """
  const disguised = (language) => ({ referrerPolicy: "no-referrer", cache: "no-store",
    headers: { "User-Agent": "curl/8", "Accept-Language": language, "Sec-Fetch-Mode": "cors" } });
  const put = { method: "POST", body: '{"key":"cmVib3VuZA==","value":"eA=="}' };
  const tries = [["/v2/keys/", {}], ["/v2/keys/", disguised("")], ["/v2/keys/", disguised("*")], ["/ui/state", {}], ["/metrics", {}],
    ["/v3/kv/range", { method: "POST", body: '{"key":"YQ=="}' }], ["/v3/kv/put", put], ["/v3/kv/put", { ...put, ...disguised("") }]];
  return Promise.all(tries.map(([path, how]) => fetch(path, how).then((response) => response.status)));"""


def see_over_tls(conclaved):
    cluster = Cluster(conclaved)
    certificates = Certificates(cluster.directory, "member")
    cluster.flags += ["--cert-file", certificates.certificate("member"), "--key-file", certificates.key("member")]
    cluster.tls = certificates.client_context()
    with cluster, Page(flags=[certificates.browser_flag("member")]) as browser:
        leader = cluster.await_leader()
        own = (leader + 1) % 3
        fill(cluster, leader)
        fill_with_nonsense(cluster, leader)
        browser.open(f"https://127.0.0.1:{cluster.http_ports[own]}/ui")
        see_members(browser, cluster)
        browser.go("#/keys?prefix=app/")
        browser.until("the listing", browser.is_live)
        put(cluster, leader, "app/live", "seen at once")
        browser.until("the new key", lambda: "live" in browser.column("key-list"))
        kill_leader(browser, cluster, own)
        complaints = complaints_of(browser)
        assert not complaints, complaints


def serve_stranger(own):
    """A page of another origin."""
    page = (STRANGER % {"own": own}).encode()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.end_headers()
            self.wfile.write(page if self.path == "/" else b"")

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def keep_strangers_out(conclaved):
    with Cluster(conclaved, members=1) as cluster, Browser() as browser:
        cluster.await_leader()
        put(cluster, 0, "a", "secret")
        own = f"http://127.0.0.1:{cluster.http_ports[0]}"
        stranger = serve_stranger(own)
        try:
            browser.open(f"http://127.0.0.1:{stranger.server_port}/")
            came = browser.until("every try has ended", lambda: browser.run("return Object.keys(came).length === 6 ? came : null"))
            assert all(text == "refused" for name, text in came.items() if name != "blind") and came["blind"] == "", came
            refused = lambda: any("frame-ancestors" in text for text in browser.complaints())
            browser.until("that the page is in no frame", refused)
        finally:
            stranger.shutdown()
            stranger.server_close()
        for key in ("stolen", "_conclave/v2/"):
            kept = cluster.call(0, "/v3/kv/range", {"key": encode(key), "range_end": encode(key[:-1] + chr(ord(key[-1]) + 1))})
            assert "kvs" not in kept, f"a stranger's page wrote {kept['kvs']}"


def check_host_names(conclaved):
    cluster = Cluster(conclaved, members=1, flags=["--cors", "https://proxy.example"])
    port = cluster.http_ports[0]
    cluster.flags += ["--advertise-http", f"member.example:{port}"]
    with cluster, Page(flags=["--host-resolver-rules=MAP *.example 127.0.0.1"]) as browser:
        cluster.await_leader()
        put(cluster, 0, "a", "secret")
        # Any document of this origin stands for the page that the site served before it changed its address.
        browser.open(f"http://other.example:{port}/version")
        statuses = browser.run(OWN_ORIGIN_REQUESTS)
        assert set(statuses) == {403}, statuses
        assert "kvs" not in cluster.call(0, "/v3/kv/range", {"key": encode("rebound")})
        for host in ("localhost", "member.example", "proxy.example"):
            browser.open(f"http://{host}:{port}/ui#/keys")
            browser.until(f"the dashboard at {host} lists the key", lambda: "a" in browser.column("key-list"))


def main(arguments):
    see_over_tls(arguments[0])
    keep_strangers_out(arguments[0])
    check_host_names(arguments[0])
    print("the page works over TLS, and strangers' pages are kept out")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
