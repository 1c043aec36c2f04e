#!/usr/bin/env python3
"""The site of ./dev docs: links, search, and a phone's width."""
import functools
import html
import http.server
import pathlib
import re
import subprocess
import tempfile
import threading
import urllib.parse

from harness import TestCase, main, require
from harness.browser import Browser

TREE = pathlib.Path(__file__).resolve().parents[3]
PHONE = {"width": 375, "height": 700, "deviceScaleFactor": 1, "mobile": True}


@functools.cache
def anchors(page):
    return set(re.findall(r' id="([^"]+)"', page.read_text(encoding="utf-8")))


class Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class Site(TestCase):
    @classmethod
    def setUpClass(cls):
        cls.site = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="conclave-"))) / "site"
        subprocess.run([TREE / "docs/site/build.py", cls.site], check=True, timeout=240)
        cls.pages = [page for page in cls.site.rglob("*.html") if page.relative_to(cls.site).parts[0] not in ("api", "404.html")]
        server = cls.enterClassContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(Files, directory=cls.site)))
        threading.Thread(target=server.serve_forever).start()
        cls.addClassCleanup(server.shutdown)
        cls.url = f"http://127.0.0.1:{server.server_port}"
        cls.browser = cls.enterClassContext(Browser())

    def test_every_link_leads_somewhere_and_nothing_is_loaded_from_the_network(self):
        self.assertGreater(len(self.pages), 100)
        for page in self.pages:
            for tag, target in set(re.findall(r'<(\w+) [^>]*?\b(?:href|src)="([^"]+)"', page.read_text(encoding="utf-8"))):
                url = urllib.parse.urlsplit(html.unescape(target))
                other = (page.parent / url.path).resolve() if url.path else page
                other = other / "index.html" if other.is_dir() else other
                is_good = tag == "a" if url.netloc else other.is_file() and (not url.fragment or url.fragment in anchors(other))
                self.assertTrue(is_good, f"{page.relative_to(self.site)}: {target}")

    def test_no_table_or_code_is_left_as_markdown(self):
        self.assertEqual([page for page in self.pages if re.search(r"\|---|```|<code>sh\n", page.read_text(encoding="utf-8"))], [])

    def test_search_finds_a_concept(self):
        self.browser.open(f"{self.url}/index.html?q=fencing")
        self.browser.until("a result", lambda: self.browser.run("return !!document.querySelector('.md-search-result a[href*=\"leases.html\"]')"))
        self.assertEqual(self.browser.complaints(), [])

    def test_the_manual_fits_a_phone(self):
        self.browser.command("Emulation.setDeviceMetricsOverride", **PHONE)
        for page in self.pages:
            if page.parent.name in ("start", "concepts", "reference"):
                self.browser.open(f"{self.url}/{page.relative_to(self.site)}")
                self.assertLessEqual(self.browser.run("return document.documentElement.scrollWidth"), PHONE["width"], page)


if __name__ == "__main__":
    require("mkdocs", "doxygen")
    main()
