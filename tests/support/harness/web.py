"""HTTP requests that tests of several folders send."""
import base64
import http.client
import socket
import ssl
import urllib.error
import urllib.request


def encode(text: str) -> str:
    """A key or value as etcd's JSON API has it."""
    return base64.b64encode(text.encode()).decode()


def decode(text: str) -> str:
    return base64.b64decode(text).decode()


def http_get(url: str, tls: ssl.SSLContext | None = None) -> tuple[int, str]:
    """The status and the body. Without a response, 0 and the reason."""
    try:
        with urllib.request.urlopen(url, timeout=10, context=tls) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)


class Stream:
    """A POST whose request and response are both streamed, one message to a chunk."""

    def __init__(self, port: int, path: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=15)
        self.socket.sendall(f"POST {path} HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n".encode())
        self.file = self.socket.makefile("rb")
        self.length: int | None = None  # of a response that is not chunked
        self.has_head = False

    def send(self, text: bytes) -> None:
        self.socket.sendall(b"%x\r\n%s\r\n" % (len(text), text))

    def end(self) -> None:
        self.send(b"")

    def _read_head(self) -> str:
        self.has_head = True
        status = self.file.readline().decode().split(" ")[1]
        headers = http.client.parse_headers(self.file)
        if headers["Transfer-Encoding"] != "chunked":
            self.length = int(headers.get("Content-Length", 0))
        return f"{status} {headers.get('Content-Type', '')}{' chunked' if self.length is None else ''}\n"

    def read(self, count: int) -> str:
        """The next `count` chunks, or with -1 all. The first call puts a line with the status and the content type before them."""
        text = "" if self.has_head else self._read_head()
        if self.length is not None:
            return text + self.file.read(self.length).decode()
        while count != 0:
            size = int(self.file.readline(), 16)
            chunk = self.file.read(size + 2)[:-2].decode()
            if size == 0:
                return text + "(end)\n"
            assert chunk.endswith("\n") and chunk.count("\n") == 1, f"a chunk is not one line: {chunk!r}"
            text += chunk
            count -= 1
        return text
