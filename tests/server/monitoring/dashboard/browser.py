#!/usr/bin/env python3
"""The dashboard in a real browser, served by three real members: it shows them, who leads, who holds what, and a key as it appears; the leader is
killed and its successor shown without a reload; its own member is killed, and it says so and goes on with the others. What is stored is shown as
text, whatever it looks like.

    browser.py CONCLAVED
"""
import json
import re
import sys
import urllib.error
import urllib.request

from harness import Cluster, encode
from page import ENTER, NASTY, Page

TAB = "\ue004"
ZONES = ["fra-a", "fra-b", "fra-b"]


def put(cluster, i, key, value, **more):
    cluster.call(i, "/v3/kv/put", {"key": encode(key), "value": encode(value), **more})


def get(cluster, i, path, **headers):
    request = urllib.request.Request(f"http://127.0.0.1:{cluster.http_ports[i]}{path}", headers=headers)
    try:
        with urllib.request.urlopen(request, timeout=10) as answer:
            return answer.status, answer.headers, answer.read()
    except urllib.error.HTTPError as error:
        return error.code, error.headers, error.read()


def check_headers(cluster):
    """Nothing but the page's own files runs in it, and only pages of members read the state from elsewhere."""
    others = [f"http://127.0.0.1:{port}" for port in cluster.http_ports]
    status, headers, _ = get(cluster, 0, "/ui")
    policy = headers["Content-Security-Policy"]
    assert status == 200 and "default-src 'none'; script-src 'self';" in policy and "unsafe" not in policy, policy
    assert all(origin in policy for origin in others), policy
    # Nobody frames the page, guesses another type for its files, or learns from it where a reader came from.
    assert "frame-ancestors 'none'" in policy and "base-uri 'none'" in policy and "form-action 'none'" in policy, policy
    for path in ("/ui", "/ui/app.js", "/ui/style.css"):
        headers = get(cluster, 0, path)[1]
        shown = {name: headers[name] for name in ("X-Frame-Options", "X-Content-Type-Options", "Referrer-Policy")}
        assert shown == {"X-Frame-Options": "DENY", "X-Content-Type-Options": "nosniff", "Referrer-Policy": "no-referrer"}, (path, shown)
    assert get(cluster, 0, "/ui/state")[1]["X-Content-Type-Options"] == "nosniff"
    status, headers, body = get(cluster, 0, "/ui/state", Origin=others[1])
    assert status == 200 and headers["Access-Control-Allow-Origin"] == others[1]
    assert {member["http"] for member in json.loads(body)["members"]} == set(others)
    for stranger in ("http://127.0.0.1:1", "null", others[1] + ".example.org"):
        assert get(cluster, 0, "/ui/state", Origin=stranger)[1]["Access-Control-Allow-Origin"] is None, stranger
    assert get(cluster, 0, "/ui/")[2] == get(cluster, 0, "/ui")[2]
    assert get(cluster, 0, "/ui/nothing.js")[0] == 404
    assert get(cluster, 0, "/ui/..%2fapp.js")[0] in (400, 404)


def fill(cluster, i):
    lease = cluster.call(i, "/v3/lease/grant", {"TTL": "600"})["ID"]
    place = f"{int(lease):016x}-00000001"
    put(cluster, i, f"/conclave/lock/reports/nightly//{place}", json.dumps({"owner": "web1:4711", "note": "the nightly report"}), lease=lease)
    put(cluster, i, f"/conclave/lock/reports/nightly//{int(lease):016x}-00000002", json.dumps({"owner": "web2:17"}), lease=lease)
    put(cluster, i, f"/conclave/election/scheduler//{place}", json.dumps({"owner": "web3:90", "value": "10.0.0.3:8080"}), lease=lease)
    for number in range(5):
        put(cluster, i, f"app/config/{number}", f"value {number}")


def register(cluster, i, service, instance, **fields):
    put(cluster, i, f"/conclave/service/{service}//{instance}", json.dumps(fields))


def see_services(browser, cluster, writer):
    """Services in trouble first, what is checked and what fails, as it changes; names and texts are text."""
    browser.go("#/services")
    register(cluster, writer, "api", "a1", address="10.0.0.1", port=80, meta={"checks": "tcp 10.0.0.1:80"})
    register(cluster, writer, NASTY, NASTY, address=NASTY, port=NASTY, tags=[NASTY], state="unhealthy", meta={"failing": NASTY, "checks": NASTY})
    register(cluster, writer, "odd", "o1", tags="no list", meta=7, state=["up"])
    browser.until("the services", lambda: browser.text("#services").count("1 up") == 2)
    assert browser.column("services")[0] == NASTY, "what is unhealthy does not come first"
    browser.click(NASTY)
    browser.shows("#instances", f"failing: {NASTY}")
    browser.go("#/services?name=api")
    browser.shows("#instances", "checks: tcp 10.0.0.1:80")
    register(cluster, writer, "api", "a1", address="10.0.0.1", port=80, state="unhealthy", meta={"failing": "tcp 10.0.0.1:80: Connection refused"})
    browser.until("the failure", lambda: "Connection refused" in browser.text("#instances"))
    register(cluster, writer, "api", "a1", address="10.0.0.1", port=80, meta={"failed": "10:00 tcp 10.0.0.1:80: Connection refused"})
    browser.until("that it is over", lambda: "last failure: 10:00 tcp" in browser.text("#instances"))
    browser.go("#/services")
    browser.shows("#services", NASTY)
    cluster.call(writer, "/v3/kv/deleterange", {"key": encode(f"/conclave/service/{NASTY}//{NASTY}")})
    browser.until("that one is gone", lambda: NASTY not in browser.text("#services"))
    assert browser.run("return document.title") != "taken" and browser.run("return document.querySelectorAll('img').length") == 0


def fill_with_nonsense(cluster, i):
    put(cluster, i, "/conclave/lock/odd//1", '{"owner":{"toString":1},"note":[]}')
    put(cluster, i, "/conclave/semaphore/odd", '{"slots":"many"}')
    put(cluster, i, "/conclave/semaphore/odd//1", "no JSON \x00\x01")


def see_leader(browser, cluster):
    """The one there is: where processors are short, it may be another one than a moment ago."""
    def shown():
        leader = cluster.leader()
        return leader is not None and browser.text("#members tr.leader th").startswith(cluster.names[leader]) and \
            f"{cluster.names[leader]} is the leader in term" in browser.text("#leader-line")

    browser.until("who leads", shown)


def see_members(browser, cluster):
    browser.until("all members", lambda: browser.run("return document.querySelectorAll('#members tr').length") == 3)
    browser.until("every member's role", lambda: browser.text("#members").count("follower") == 2)
    see_leader(browser, cluster)
    browser.go("#/locks")
    for text in ("web1:4711 (the nightly report)", "reports/nightly", "1 waiting", "web3:90 (value: 10.0.0.3:8080)", '{"toString":1}', "unknown owner"):
        browser.until(text, lambda: text in browser.text("#holders"))
    browser.go("#/leases")
    browser.until("the lease", lambda: "of 600 s left" in browser.text("#leases"))
    browser.go("#/")
    browser.until("charts", lambda: browser.run("return [...document.querySelectorAll('#charts path')].filter(p => p.getAttribute('d')).length") == 12)


def see_zones_and_backup(browser, cluster):
    browser.lists("members", ZONES, 3)
    zones = [["fra-a", "n1", "1 of 1", "quorum would hold"], ["fra-b", "n2, n3", "2 of 2", "quorum would be lost"]]
    browser.until("the zones", lambda: browser.rows("zones") == zones)
    browser.shows("#raised", "zone-at-risk", "run voters or spares in three zones")
    browser.shows("#backup", "Working", "Restorable from")
    for i in range(3):
        assert str(cluster.directory).encode() not in get(cluster, i, "/ui/state")[2], "only root may see where the backup is"


def see_rates(browser, cluster, writer):
    """While somebody writes, the charts of writes and of the disk's flushes tell a rate, and one of how long a flush takes."""
    caption = "return [...document.querySelectorAll('#charts figcaption')].find((each) => each.textContent.startsWith(arguments[0]))?.textContent ?? ''"

    def shows(title):
        put(cluster, writer, "app/rate", "1")
        return re.search(rf"{cluster.names[writer]} (0\.[1-9]|[1-9])", browser.run(caption, title))

    for title in ("Requests/s", "Writes/s", "Disk flushes/s", "Flush latency, ms"):
        browser.until(title, lambda: shows(title))
    cluster.call(writer, "/v3/kv/deleterange", {"key": encode("app/rate")})


def see_keys(browser, cluster, writer):
    browser.go("#/keys?prefix=app/")
    browser.until("the listing", browser.is_live)
    put(cluster, writer, "app/live", "seen at once")
    browser.click("live")
    browser.until("the value", lambda: browser.text("#key-detail pre") == "seen at once")
    put(cluster, writer, "app/live", NASTY)
    browser.until("the new value", lambda: browser.text("#key-detail pre") == NASTY)
    cluster.call(writer, "/v3/kv/deleterange", {"key": encode("app/live")})
    browser.shows("#key-detail", "was deleted")
    assert browser.run("return document.title") != "taken" and browser.run("return document.querySelectorAll('img').length") == 0


def complaints_of(browser):
    """Without those of connections that were refused, which is what a killed member looks like."""
    return [text for text in browser.complaints() if "ERR_" not in text]


def kill_leader(browser, cluster, own):
    """Kills the one that leads, which is made to be another one than the page's."""
    browser.go("#/")
    if (leader := cluster.await_leader()) == own:
        cluster.move_leader(leader := (own + 1) % 3)
    cluster.kill(leader)
    cluster.await_leader()
    browser.until("that the old one is gone", lambda: "unreachable" in browser.text(f"#members tr[data-member={cluster.names[leader]}] .role"))
    see_leader(browser, cluster)
    browser.until("what happened", lambda: f"{cluster.names[leader]} became unreachable" in browser.text("#events"))
    return leader


def lose_own_member(browser, cluster, own):
    """A page with a login stays. It says so, links to the others and goes on asking them, and takes up everything again when the member is back."""
    cluster.kill(own)
    browser.until("that it says so", lambda: f"{cluster.names[own]} is unreachable" in browser.text("#link.down"))
    leader = cluster.await_leader()
    see_leader(browser, cluster)
    browser.go("#/keys?prefix=app/")
    browser.shows("#notices", "cannot be loaded")
    links = [f"{cluster[i].url}/ui#/keys?prefix=app/" for i in range(3) if i != own]
    browser.until("the links", lambda: browser.run("return [...document.querySelectorAll('#link a')].map((each) => each.href)") == links)
    browser.until("a failover that the others refuse", lambda: any("/version" in text for text in browser.complaints()))
    put(cluster, leader, "app/meanwhile", "1")
    cluster.start(own)
    browser.until("that it is back", lambda: browser.text("#link") == "" and browser.is_live())
    browser.until("what was written meanwhile", lambda: "meanwhile" in browser.text("#key-list"))


def hang_own_member(browser, cluster, own):
    cluster[own].pause()
    browser.until("that it says so", lambda: f"{cluster.names[own]} is unreachable" in browser.text("#link.down"))
    browser.until("that the keys are stale", lambda: "Out of date" in browser.text("#notices") and "meanwhile" in browser.text("#key-list"))
    cluster[own].resume()
    browser.until("that it is back", lambda: browser.text("#link") == "" and browser.is_live())


def lose_quorum(browser, cluster, own):
    """The member's last state can still be read, and does not pass for current."""
    others = [i for i in range(3) if i != own]
    cluster.kill(*others)
    browser.shows("#link.down", "has no leader")
    browser.go("#/keys?prefix=app/config/")
    browser.until("the last state", lambda: len(browser.rows("key-list")) == 5 and browser.text("#freshness") == "may be out of date")
    cluster.start(*others)
    cluster.await_leader()


def check_other_address(browser, cluster, own):
    """Opened by an address that is not advertised, the page shows what its member knows, and tells how to see more."""
    browser.open(f"http://localhost:{cluster.http_ports[own]}/ui")
    browser.until("who leads", lambda: f"{cluster.names[cluster.await_leader()]} is the leader in term" in browser.text("#leader-line"))
    browser.until("the way out", lambda: f"open http://127.0.0.1:{cluster.http_ports[own]}/ui" in browser.text("#hint"))


def check_narrow(browser):
    """No number of the members lies outside of what one sees."""
    browser.go("#/")
    hidden = "const e = document.querySelector('.scroll'); return e.scrollWidth - e.clientWidth"
    wide = "return document.documentElement.scrollWidth - document.documentElement.clientWidth"
    for width in (360, 700, 1600):
        browser.resize(width, 800)
        browser.until(f"a window of {width} shows all without scrolling sideways", lambda: browser.run(wide) <= 0 and browser.run(hidden) <= 0)


# Each piece of text with the colour behind it; the contrast is that of WCAG.
PALE = """
const luminance = (colour) => {
  const [r, g, b] = colour.match(/[\\d.]+/g).slice(0, 3).map((each) => each / 255).map((c) => (c <= 0.03928 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4));
  return 0.2126 * r + 0.7152 * g + 0.0722 * b;
};
const behind = (node) => {
  for (; node; node = node.parentElement) {
    const colour = getComputedStyle(node).backgroundColor;
    if (!/, 0\\)$/.test(colour)) return colour;
  }
  return "rgb(255, 255, 255)";
};
const found = [];
const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
for (let text; (text = walker.nextNode());) {
  const node = text.parentElement;
  if (text.data.trim() === "" || node.closest("noscript, script, svg")) continue;
  const [a, b] = [luminance(getComputedStyle(node).color), luminance(behind(node))];
  const contrast = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
  if (contrast < 4.5) found.push(`${text.data.trim().slice(0, 40)}: ${contrast.toFixed(1)}`);
}
return [found, luminance(behind(document.body))];
"""


def check_colours(browser):
    """Text can be read in light and in dark, and they are light and dark."""
    grounds = {}
    for scheme in ("light", "dark"):
        browser.command("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        pale, grounds[scheme] = browser.run(PALE)
        assert not pale, f"too pale in {scheme}: {pale}"
    assert grounds["light"] > 0.8 and grounds["dark"] < 0.05, grounds
    browser.command("Emulation.setEmulatedMedia", features=[])


def check_keyboard(browser):
    """By Tab one comes to everything that can be used, sees where one is, and comes past the top at once."""
    browser.go("#/")
    browser.run("document.querySelector('.skip').focus()")
    focus = "const e = document.activeElement; return [e.id || e.className || e.tagName, getComputedStyle(e).outlineStyle, e.getBoundingClientRect().left]"
    places = []
    while len(places) < 40:
        name, outline, left = browser.run(focus)
        if name == "BODY" or name in places[:1]:
            break
        assert outline != "none" and left >= 0, f"one does not see that {name} has the focus"
        places.append(name)
        browser.keys(TAB)
    assert places[:9] == ["skip"] + ["A"] * 8 and "events" in places, places
    browser.run("document.querySelector('.skip').focus()")
    browser.keys(ENTER)
    browser.until("the content", lambda: browser.run("return document.activeElement.id") == "main")
    assert browser.text("#title") == "Overview"


def check_login(browser, cluster, own):
    """Where access control is on, the page shows nothing before a login, then what the user may see, and nothing after it."""
    browser.open(f"http://127.0.0.1:{cluster.http_ports[own]}/ui")
    for call, body in (("user/add", {"name": "root", "password": "secret"}), ("user/grant", {"user": "root", "role": "root"}),
                       ("user/add", {"name": "ann", "password": "hers"}), ("enable", {})):
        cluster.call(own, "/v3/auth/" + call, body)
    shown = "return document.getElementById(arguments[0]).offsetParent !== null"
    browser.until("the form", lambda: browser.run(shown, "login") and not browser.run(shown, "main"))
    browser.log_in("root", "wrong")
    browser.until("a refusal", lambda: "authentication failed" in browser.text("#login-state"))
    browser.run("""
        return import(new URL("api.js", document.querySelector("script[type=module]").src)).then((api) => {
          const real = window.fetch;
          window.fetch = (...request) => real(...request).then((answer) => new Promise((resolve) => { window.deliver = () => resolve(answer); }));
          window.late = api.call("kv/range", {key: "YQ=="}).catch((problem) => problem.message);
          window.fetch = real;
        })""")
    browser.until("a refusal that is held back", lambda: browser.run("return window.deliver !== undefined"))
    browser.log_in("ann", "hers")
    browser.until("the members", lambda: not browser.run(shown, "login") and "logged in as ann" in browser.text("#logged-in"))
    assert browser.run("window.deliver(); return window.late") == "etcdserver: user name is empty"
    assert not browser.run(shown, "login"), "the refusal of a request from before the login has ended the login"
    browser.go("#/keys")
    browser.until("that ann may read nothing", lambda: "Permission denied" in browser.text("#notices") and browser.text("#view") == "")
    browser.run("document.getElementById('log-out').click()")
    browser.until("the form again", lambda: browser.run(shown, "login"))
    browser.log_in("root", "secret")
    browser.until("all keys", lambda: browser.is_live() and "app/" in browser.text("#key-list"))
    browser.go("#/")
    browser.until("the other members, which the login goes to as well", lambda: browser.text("#members").count("follower") == 2)


def main(arguments):
    cluster = Cluster(arguments[0])
    cluster.flags += ["--backup-to", cluster.directory / "backup"]
    for member, zone in zip(cluster.members, ZONES):
        member.flags += ["--zone", zone]
    with cluster, Page() as browser:
        check_headers(cluster)
        leader = cluster.await_leader()
        own = (leader + 1) % 3
        fill(cluster, leader)
        fill_with_nonsense(cluster, leader)
        browser.open(f"http://127.0.0.1:{cluster.http_ports[own]}/ui")
        browser.run("window.loadedOnce = true")
        see_members(browser, cluster)
        see_zones_and_backup(browser, cluster)
        see_rates(browser, cluster, leader)
        see_services(browser, cluster, leader)
        see_keys(browser, cluster, leader)
        check_keyboard(browser)
        check_colours(browser)
        complaints = complaints_of(browser)
        assert not complaints, complaints
        cluster.start(kill_leader(browser, cluster, own))
        browser.until("that it is back", lambda: not browser.run("return document.querySelector('#members tr.gone') !== null"))
        lose_quorum(browser, cluster, own)
        check_narrow(browser)
        assert browser.run("return window.loadedOnce === true"), "the page was loaded again"
        complaints = complaints_of(browser)
        assert not complaints, complaints
        check_other_address(browser, cluster, own)
        check_login(browser, cluster, own)
        cluster.headers["Authorization"] = cluster.call(own, "/v3/auth/authenticate", {"name": "root", "password": "secret"})["token"]
        browser.run("window.loadedOnce = true")
        lose_own_member(browser, cluster, own)
        hang_own_member(browser, cluster, own)
        assert browser.run("return window.loadedOnce === true"), "the page was loaded again"
        complaints = [text for text in complaints_of(browser) if "Failed to load resource" not in text and "CORS policy" not in text]
        assert not complaints, complaints
        print("the page showed all of it without being loaded again")
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
