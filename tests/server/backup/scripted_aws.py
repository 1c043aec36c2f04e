"""S3 in memory on a loopback port, with scripted responses for faults, STS and a container agent. It refuses no signature."""
import collections
import hashlib
import http.server
import re
import threading
import time
import urllib.parse
from xml.sax.saxutils import escape

from bucket import is_signed
from harness import free_ports

HANG, DROP, CUT = "never respond", "close without a response", "close in the middle of the body"
WEB_PAGE = 200, "<html><body>Welcome</body></html>", {"Content-Type": "text/html", "ETag": '"5f3c-264"'}


def error(status, code, message="", headers=None):
    return status, f"<?xml version='1.0'?><Error><Code>{code}</Code><Message>{escape(message)}</Message></Error>", headers or {}


def listing(sizes, truncated=False, token=""):
    entities = {"'": "&#39;", '"': "&quot;"}
    contents = "".join(f"<Contents><Key>{escape(key, entities)}</Key><Size>{size}</Size></Contents>" for key, size in sizes.items())
    more = f"<NextContinuationToken>{escape(token)}</NextContinuationToken>" if token else ""
    return 200, ('<?xml version="1.0" encoding="UTF-8"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">'
                 f"<IsTruncated>{str(truncated).lower()}</IsTruncated>{contents}{more}</ListBucketResult>"), {}


class Request:
    def __init__(self, handler):
        self.time, self.method, self.headers = time.monotonic(), handler.command, handler.headers
        self.body = handler.rfile.read(int(handler.headers.get("Content-Length", 0)))
        path, _, query = handler.path.partition("?")
        self.path = urllib.parse.unquote(path)
        self.parameters = dict(urllib.parse.parse_qsl(self.body.decode() if self.method == "POST" else query))
        self.has_valid_signature = is_signed(handler, self.body)  # for bucket.CREDENTIALS
        signed = re.search("Credential=([^/]+)/[0-9]+/([^/]+)/([^/]+)/", handler.headers.get("Authorization", ""))
        self.key_id, self.region, self.service = signed.groups() if signed else (None, None, None)


class ScriptedAws:
    """A request gets the next response of `script`, else `always`, else that of S3. A response is (status, body, headers), a function
    from the request to that, or one of HANG, DROP and CUT."""

    def __init__(self, tls=None):
        self.script, self.always, self.requests, self.objects = collections.deque(), None, [], {}
        self.page_size, self.list_version, self.closed = 1000, 2, threading.Event()
        mock = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True

            def log_message(self, *_):
                pass

            def do_GET(self):
                mock.respond(self)

            do_PUT = do_POST = do_DELETE = do_GET

        class Server(http.server.ThreadingHTTPServer):
            def handle_error(self, *_):
                pass  # clients that give up are part of the tests

        port, = free_ports(1)
        self.server = Server(("127.0.0.1", port), Handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{port}"
        threading.Thread(target=self.server.serve_forever, args=(0.01,), daemon=True).start()

    def respond(self, handler):
        request = Request(handler)
        self.requests.append(request)
        response = self.script.popleft() if self.script else self.always or self.s3
        if response is HANG:
            self.closed.wait()
        if response in (HANG, DROP, CUT):
            handler.close_connection = True
            if response is CUT:
                handler.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\nhalf")
            return
        status, body, headers = response(request) if callable(response) else response
        body = body.encode() if isinstance(body, str) else body
        handler.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            handler.send_header(name, value)
        handler.end_headers()
        handler.wfile.write(body)

    def s3(self, request):
        key = request.path.split("/", 2)[2]
        if request.method == "PUT":
            self.objects[key] = request.body
            return 200, "", {"ETag": f'"{hashlib.md5(request.body).hexdigest()}"'}
        if request.method == "DELETE":
            self.objects.pop(key, None)
            return 204, "", {}
        if key:
            return (200, self.objects[key], {}) if key in self.objects else error(404, "NoSuchKey")
        asked = request.parameters
        after = asked.get("marker", "") if self.list_version == 1 else asked.get("continuation-token", asked.get("start-after", ""))
        keys = sorted(key for key in self.objects if key.startswith(asked.get("prefix", "")) and key > after)
        page, truncated = keys[:self.page_size], len(keys) > self.page_size
        return listing({key: len(self.objects[key]) for key in page}, truncated, page[-1] if truncated and self.list_version == 2 else "")

    def close(self):
        self.closed.set()
        self.server.shutdown()
        self.server.server_close()
