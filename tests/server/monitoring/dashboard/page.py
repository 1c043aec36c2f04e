"""What the dashboard's tests share: reading and driving the page, and writing the keys that it shows."""
import base64
import json

from harness import Browser

ENTER = "\ue007"
NASTY = "<img src=x onerror=\"document.title='taken'\"><script>document.title='taken'</script>"


class Page(Browser):
    def go(self, address):
        """Changes the fragment, as a link does, and waits until the page has handled that."""
        self.run("""if (location.hash === arguments[0]) return;
                    return new Promise((done) => { addEventListener("hashchange", () => done(), {once: true}); location.hash = arguments[0]; })""", address)

    def rows(self, table):
        """The texts of the cells of each row."""
        return self.run("return [...document.querySelectorAll(`#${arguments[0]} tr`)].map((row) => [...row.cells].map((cell) => cell.textContent))", table)

    def column(self, table, index=0):
        return [row[index] for row in self.rows(table)]

    def shows(self, selector, *texts):
        self.until(f"{selector} has {texts}", lambda: all(text in self.text(selector) for text in texts))

    def lists(self, table, names, index=0):
        self.until(f"column {index} of #{table} is {names}", lambda: self.column(table, index) == names)

    def is_live(self):
        return self.text("#freshness") == "live"

    def click(self, text):
        """Follows the first link with this text."""
        script = """const link = [...document.querySelectorAll("a")].find((each) => each.textContent === arguments[0]);
                    return link && new Promise((done) => { addEventListener("hashchange", () => done(true), {once: true}); link.click(); })"""
        self.until(f"a link {text}", lambda: self.run(script, text))

    def set_filter(self, **values):
        self.run("""for (const [name, value] of Object.entries(arguments[0])) {
                      const control = document.getElementById("filter").elements[name];
                      control[control.type === "checkbox" ? "checked" : "value"] = value;
                      control.dispatchEvent(new Event("input", {bubbles: true}));
                    }""", values)

    def url(self):
        return self._call("GET", "/url")

    def reload(self):
        self._post("/refresh")

    def log_in(self, user, password):
        self.until("the login form", lambda: self.run("return document.getElementById('login').offsetParent !== null"))
        self.run("for (const [id, text] of Object.entries(arguments[0])) document.getElementById(id).value = text", {"user": user, "password": password})
        self.run("document.getElementById('login').requestSubmit()")

    def set_scheme(self, scheme):
        self.command("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def set_width(self, width, height=800):
        self.command("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)


def to_base64(data):
    """Of bytes, of text, or of anything else as JSON."""
    text = data if isinstance(data, (bytes, str)) else json.dumps(data)
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


def prefix_range(prefix):
    return {"key": to_base64(prefix), "range_end": to_base64(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


class Store:
    """Writes through one member."""

    def __init__(self, cluster, member=0):
        self.cluster, self.member = cluster, member

    def call(self, path, **body):
        return self.cluster.call(self.member, "/v3/" + path, body, timeout=60)

    def put(self, key, value="", **more):
        return int(self.call("kv/put", key=to_base64(key), value=to_base64(value), **more)["header"]["revision"])

    def put_all(self, pairs, batch=128):
        puts = [{"request_put": {"key": to_base64(key), "value": to_base64(value)}} for key, value in pairs]
        for first in range(0, len(puts), batch):
            self.call("kv/txn", success=puts[first:first + batch])

    def delete(self, key):
        self.call("kv/deleterange", key=to_base64(key))

    def delete_prefix(self, prefix):
        self.call("kv/deleterange", **prefix_range(prefix))

    def lease(self, ttl=3600):
        return self.call("lease/grant", TTL=ttl)["ID"]
