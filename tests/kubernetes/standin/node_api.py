"""The part of a kubelet's API that is behind `kubectl logs` and `kubectl exec`. There is no terminal."""
import base64
import contextlib
import hashlib
import http.server
import json
import pathlib
import ssl
import struct
import subprocess
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import IO

from .container import RUNC, Container
from .network import GATEWAY

PORT = 10250
WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"  # RFC 6455
BINARY_FRAME, CLOSE_FRAME, PING_FRAME, PONG_FRAME = 2, 8, 9, 10
STDIN, STDOUT, STDERR, STATUS, END_OF_STREAM = 0, 1, 2, 3, 255  # the first byte of a message in v5.channel.k8s.io
Finder = Callable[[str, str, str], Container | None]  # by namespace, pod and name


class _Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    find: Finder

    def log_message(self, *_: object) -> None:
        pass

    def do_GET(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        verb, *names = url.path.strip("/").split("/")
        query = urllib.parse.parse_qs(url.query, keep_blank_values=True)
        container = type(self).find(*names) if len(names) == 3 else None
        self.close_connection = True
        if container and verb == "containerLogs":
            self._send_log(container, query)
        elif container and container.runs() and verb == "exec" and "Sec-WebSocket-Key" in self.headers:
            self._execute(container, query)
        else:
            self._begin_text(400)
            self.wfile.write(b"the container is not running, its node is lost, or the stand-in has no such call")

    do_POST = do_GET

    def _begin_text(self, status: int) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "text/plain")
        self.send_header("Connection", "close")
        self.end_headers()

    def _send_log(self, container: Container, query: dict[str, list[str]]) -> None:
        path = container.log_file(previous=query.get("previous") == ["true"])
        if not path.exists():
            self._begin_text(400)
            self.wfile.write(f"the container has no such log; its state is {container.state}".encode())
            return
        self._begin_text(200)
        with path.open("rb") as log, contextlib.suppress(OSError):
            lines = log.readlines()
            tail = int(query["tailLines"][0]) if "tailLines" in query else len(lines)
            self.wfile.write(b"".join(lines[max(len(lines) - tail, 0):]))
            while query.get("follow") == ["true"] and container.runs() and container.log_file() == path:
                time.sleep(0.2)
                self.wfile.write(log.read())

    def _execute(self, container: Container, query: dict[str, list[str]]) -> None:
        self.send_response(101)
        accept = base64.b64encode(hashlib.sha1((self.headers["Sec-WebSocket-Key"] + WEBSOCKET_GUID).encode()).digest()).decode()
        for header in {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Accept": accept, "Sec-WebSocket-Protocol": "v5.channel.k8s.io"}.items():
            self.send_header(*header)
        self.end_headers()
        self._sending = threading.Lock()
        with subprocess.Popen([*RUNC, "exec", container.id, *query["command"]], bufsize=0, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                              stdin=subprocess.PIPE if "input" in query else subprocess.DEVNULL) as process:
            receiver = threading.Thread(target=self._receive, args=(process,), daemon=True)
            errors = threading.Thread(target=self._forward, args=(process.stderr, STDERR), daemon=True)
            receiver.start()
            errors.start()
            assert process.stdout
            self._forward(process.stdout, STDOUT)
            errors.join()
        failure = {"status": "Failure", "reason": "NonZeroExitCode", "details": {"causes": [{"reason": "ExitCode", "message": str(process.returncode)}]}}
        self._send(BINARY_FRAME, bytes([STATUS]) + json.dumps(failure if process.returncode else {"status": "Success"}).encode())
        self._send(CLOSE_FRAME, struct.pack("!H", 1000))
        receiver.join(5)

    def _forward(self, stream: IO[bytes], channel: int) -> None:
        while data := stream.read(32768):
            self._send(BINARY_FRAME, bytes([channel]) + data)

    def _send(self, kind: int, data: bytes) -> None:
        length = bytes([len(data)]) if len(data) < 126 else struct.pack("!BH", 126, len(data))
        with self._sending, contextlib.suppress(OSError):
            self.wfile.write(bytes([0x80 | kind]) + length + data)

    def _receive(self, process: subprocess.Popen[bytes]) -> None:
        """Feeds the standard input, and ends the command when the client goes."""
        message = b""
        with contextlib.suppress(OSError, ValueError):
            while True:
                first, second = self.rfile.read(2)
                kind, length = first & 0x0F, second & 0x7F
                if length >= 126:
                    length = int.from_bytes(self.rfile.read(2 if length == 126 else 8), "big")
                mask = self.rfile.read(4)
                data = bytes(byte ^ mask[position % 4] for position, byte in enumerate(self.rfile.read(length)))
                if kind == CLOSE_FRAME:
                    break
                if kind == PING_FRAME:
                    self._send(PONG_FRAME, data)
                    continue
                message += data
                if first & 0x80:
                    if process.stdin and message[:1] == bytes([STDIN]):
                        process.stdin.write(message[1:])
                    elif process.stdin and message == bytes([END_OF_STREAM, STDIN]):
                        process.stdin.close()
                    message = b""
        process.terminate()


def serve_node_api(certificate: pathlib.Path, find: Finder) -> None:
    """Serves in threads, for all nodes. The key is beside the certificate."""
    server = http.server.ThreadingHTTPServer((GATEWAY, PORT), type("Handler", (_Handler,), {"find": find}))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, certificate.with_suffix(".key"))
    server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
