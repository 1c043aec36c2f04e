"""An S3-compatible server, npm's s3rver, behind a door that can fail in all ways that servers do."""
import hashlib
import hmac
import http.client
import http.server
import os
import re
import subprocess
import threading
import time

from harness import free_ports, http_get, processes, wait_for
from harness.cache import node_modules

S3RVER = "s3rver@3.7.1"
CREDENTIALS = {"AWS_ACCESS_KEY_ID": "S3RVER", "AWS_SECRET_ACCESS_KEY": "S3RVER", "AWS_REGION": "us-east-1"}


def installed():
    return node_modules(S3RVER) / ".bin/s3rver"


def is_signed(asked, body):
    """The signature is the one that AWS describes (Signature Version 4), which s3rver does not check."""
    found = re.fullmatch("AWS4-HMAC-SHA256 Credential=([^/]+)/([0-9]+)/([^/]+)/s3/aws4_request, ?SignedHeaders=([^,]+), ?Signature=([0-9a-f]+)",
                         asked.headers.get("Authorization", ""))
    if not found or found[1] != CREDENTIALS["AWS_ACCESS_KEY_ID"]:
        return False
    _, day, region, names, signature = found.groups()
    path, _, query = asked.path.partition("?")
    headers = "".join(f"{name}:{' '.join(asked.headers[name].split())}\n" for name in names.split(";"))
    digest = hashlib.sha256(body).hexdigest()
    request = "\n".join([asked.command, path, "&".join(sorted(query.split("&"))), headers, names, digest])
    key = ("AWS4" + CREDENTIALS["AWS_SECRET_ACCESS_KEY"]).encode()
    to_sign = "\n".join(["AWS4-HMAC-SHA256", asked.headers["X-Amz-Date"], f"{day}/{region}/s3/aws4_request", hashlib.sha256(request.encode()).hexdigest()])
    for part in (day, region, "s3", "aws4_request", to_sign):
        key = hmac.new(key, part.encode(), hashlib.sha256).digest()
    required = {"host", *(name.lower() for name in asked.headers if name.lower().startswith("x-amz-"))}
    return key.hex() == signature and asked.headers["x-amz-content-sha256"] == digest and required <= set(names.split(";"))


class Bucket:
    """`mode` says how it answers: well, late, with 500 or 503, half, refusing, or away."""

    def __init__(self, program, folder):
        port, door = free_ports(2)
        self.mode, self.port, self.requests = "well", port, 0
        self.endpoint = f"http://127.0.0.1:{door}"
        # s3rver encrypts its continuation tokens with DES; without the option a listing of more than 1,000 names fails.
        environment = {**os.environ, **CREDENTIALS, "NODE_OPTIONS": "--openssl-legacy-provider"}
        self.process = processes.start([program, "--directory", folder, "--address", "127.0.0.1", "--port", str(port), "--configure-bucket", "backups",
                                        "--silent"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=environment)
        wait_for("a server with a bucket", lambda: http_get(f"http://127.0.0.1:{port}/")[0])
        bucket = self

        class Door(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            disable_nagle_algorithm = True  # else each body waits 40 ms for the acknowledgement of its headers

            def log_message(self, *_):
                pass

            def hand_on(self):
                bucket.requests += 1
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                bucket.answer(self, body)

            do_GET = do_PUT = do_DELETE = hand_on

        class Server(http.server.ThreadingHTTPServer):
            def handle_error(self, *_):
                pass  # whoever asks may go before he is answered

        self.door = Server(("127.0.0.1", door), Door)
        threading.Thread(target=self.door.serve_forever, daemon=True).start()

    def answer(self, asked, body):
        mode = self.mode
        if mode == "away":
            asked.close_connection = True
            return
        if mode == "late":
            time.sleep(1.5)  # that is the fault
        if not is_signed(asked, body):
            mode = "refusing"
        status, reply = {"500": 500, "503": 503, "refusing": 403}.get(mode, 0), f"<Error><Code>Mode{mode}</Code></Error>".encode()
        headers = {}
        if not status:
            link = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
            link.putrequest(asked.command, asked.path, skip_host=True, skip_accept_encoding=True)
            for name, value in asked.headers.items():
                link.putheader(name, value)
            link.endheaders(body)
            answered = link.getresponse()
            status, reply = answered.status, answered.read()
            headers = {name: answered.headers[name] for name in ("ETag", "Content-Type") if name in answered.headers}
            link.close()
        asked.send_response(status)
        for name, value in headers.items():
            asked.send_header(name, value)
        asked.send_header("Content-Length", str(len(reply) + (1000 if mode == "half" else 0)))
        asked.end_headers()
        asked.wfile.write(reply)
        asked.close_connection = mode == "half"

    def close(self):
        self.door.shutdown()
        self.door.server_close()
        processes.kill_all([self.process])
