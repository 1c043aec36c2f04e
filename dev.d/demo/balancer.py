"""A round-robin load balancer over the file that `conclave-discovery render` writes.

Unlike HAProxy it has neither health checks nor retries, so it cannot hide a machine that goes down without draining.
"""
import contextlib
import http.client
import http.server
import itertools
import pathlib
import socket

TEMPLATE = "# The instances of web that take traffic.\n{{#service.web}}\n{{place}}\n{{/service.web}}\n"
REQUEST_SECONDS = 10


def get(address: str) -> tuple[int, str]:
    """The status and body of a request; 502 and the cause if there is no response."""
    try:
        with contextlib.closing(http.client.HTTPConnection(address, timeout=REQUEST_SECONDS)) as connection:
            connection.request("GET", "/")
            response = connection.getresponse()
            return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 502, f"{address}: {error}\n"


class Balancer(http.server.ThreadingHTTPServer):
    def __init__(self, listener: socket.socket, file: pathlib.Path) -> None:
        super().__init__(listener.getsockname(), Handler, bind_and_activate=False)
        self.socket.close()
        self.socket, self.file = listener, file
        self._turns = itertools.count()

    def backends(self) -> list[str]:
        lines = self.file.read_text(encoding="utf-8").splitlines() if self.file.exists() else []
        return [line for line in lines if not line.startswith("#")]

    def forward(self) -> tuple[int, str]:
        backends = self.backends()
        return get(backends[next(self._turns) % len(backends)]) if backends else (503, "no instance of web takes traffic\n")


class Handler(http.server.BaseHTTPRequestHandler):
    server: Balancer

    def do_GET(self) -> None:
        status, text = self.server.forward()
        with contextlib.suppress(ConnectionError):
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(text.encode())))
            self.end_headers()
            self.wfile.write(text.encode())
