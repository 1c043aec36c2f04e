"""Clients that open calls as fast as a member takes them, and never read a large response. Libraries would read ahead, and are slow."""
import collections
import socket
import struct

from harness import native

UNREAD_BYTES = 16 << 10  # no more of a response is read


class Link:
    """One connection that does not block. `held` has its calls that the member has not ended."""

    calls_max = 1

    def __init__(self, address):
        host, port = address.split(":")
        self.socket = socket.socket()
        # With the segments of the loopback interface, the kernel would take megabytes off the member's hands.
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.connect((host, int(port)))
        self.socket.setblocking(False)
        self.output, self.input, self.held = bytearray(), bytearray(), set()
        self.reads, self.is_closed = True, False

    def close(self):
        self.socket.close()
        self.is_closed = True
        self.held.clear()

    def has_room(self):
        return not self.is_closed and len(self.held) < self.calls_max

    def fill_output(self):
        """Adds what flow control has held back."""

    def pump(self):
        """Writes and reads what the socket allows. Returns whether anything moved."""
        moved = False
        for step in (self.write, self.read):
            try:
                moved |= not self.is_closed and step()
            except BlockingIOError:
                pass
            except ConnectionError:
                self.close()
        return moved

    def write(self):
        self.fill_output()
        if not self.output:
            return False
        del self.output[:self.socket.send(self.output)]
        return True

    def read(self):
        if not self.reads:
            return False
        data = self.socket.recv(1 << 16)
        self.input += data
        self.parse() if data else self.close()
        return True


class Http1Link(Link):
    """One call. A response that is chunked or large counts as held."""

    def call(self, request, body):
        lines = [f"{request.verb} {request.path} HTTP/1.1", "Host: x", f"Content-Length: {len(body)}", *map(": ".join, request.headers)]
        self.output += "\r\n".join([*lines, "", ""]).encode() + body
        self.held.add(1)

    def parse(self):
        head, end, _ = bytes(self.input).lower().partition(b"\r\n\r\n")
        length = head.partition(b"content-length: ")[2].partition(b"\r")[0]
        if end and (length and int(length) < UNREAD_BYTES or self.input.endswith(b"\r\n0\r\n\r\n")):
            self.close()
        self.reads = len(self.input) < UNREAD_BYTES


class Http2Link(Link):
    """RFC 9113, with headers that are not compressed. `answered` has the calls that have received data."""

    calls_max = 2000
    DATA, HEADERS, RST_STREAM, SETTINGS, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 7, 8
    END_STREAM = ACK = 1
    END_HEADERS = INITIAL_WINDOW_SIZE = 4
    FRAME_BYTES, FIRST_WINDOW = 16384, 65535

    def __init__(self, address):
        super().__init__(address)
        self.output += b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        self.frame(self.SETTINGS, 0, 0, struct.pack(">HI", self.INITIAL_WINDOW_SIZE, UNREAD_BYTES))
        self.frame(self.WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
        self.next_id, self.windows, self.unsent, self.answered = 1, {0: self.FIRST_WINDOW}, collections.deque(), set()

    def frame(self, kind, flags, stream, payload=b""):
        self.output += struct.pack(">IBI", len(payload) << 8 | kind, flags, stream) + payload

    @staticmethod
    def literal(text):
        prefix, rest = bytearray([min(len(text), 127)]), len(text) - 127
        while rest >= 0:
            prefix.append(rest % 128 + (128 if rest >= 128 else 0))
            rest = rest // 128 if rest >= 128 else -1
        return bytes(prefix) + text.encode()

    def call(self, request, body):
        stream, self.next_id = self.next_id, self.next_id + 2
        fields = [(":method", request.verb), (":scheme", "http"), (":authority", "x"), (":path", request.path), *request.headers]
        block = b"".join(b"\0" + self.literal(name) + self.literal(text) for name, text in fields)
        self.frame(self.HEADERS, self.END_HEADERS, stream, block)
        self.held.add(stream)
        self.windows[stream] = self.FIRST_WINDOW
        self.unsent.append([stream, memoryview(body), 0 if request.stays_open else self.END_STREAM])

    def fill_output(self):
        while self.unsent and len(self.output) < 1 << 18:
            stream, body, end = self.unsent[0]
            size = min(len(body), self.FRAME_BYTES, self.windows[0], self.windows[stream])
            if stream in self.held:
                if body and size == 0:
                    return
                self.frame(self.DATA, end if size == len(body) else 0, stream, bytes(body[:size]))
                self.windows[0] -= size
                self.windows[stream] -= size
                self.unsent[0][1] = body[size:]
            if stream not in self.held or size == len(body):
                self.unsent.popleft()

    def parse(self):
        while len(self.input) >= 9:
            first, flags, stream = struct.unpack_from(">IBI", self.input)
            size, kind = first >> 8, first & 255
            if len(self.input) < 9 + size:
                return
            self.on_frame(kind, flags, stream, self.input[9:9 + size])
            del self.input[:9 + size]

    def on_frame(self, kind, flags, stream, payload):
        if kind == self.DATA and payload:
            self.answered.add(stream)
        if kind == self.RST_STREAM or kind in (self.DATA, self.HEADERS) and flags & self.END_STREAM:
            self.held.discard(stream)
        elif kind == self.WINDOW_UPDATE:
            self.windows[stream] += int.from_bytes(payload, "big")
        elif kind == self.SETTINGS and not flags & self.ACK:
            # The member's streams begin with a larger window, and it credits them only when half of that is used.
            window = dict(struct.iter_unpack(">HI", payload)).get(self.INITIAL_WINDOW_SIZE, self.FIRST_WINDOW)
            self.windows.update({known: left + window - self.FIRST_WINDOW for known, left in self.windows.items() if known})
            self.FIRST_WINDOW = window
            self.frame(self.SETTINGS, self.ACK, 0)


class NativeLink(Link):
    """docs/internals/protocol.md. A watch that was created counts as held."""

    calls_max = 100_000
    hello = None

    def __init__(self, address):
        super().__init__(address)
        NativeLink.hello = NativeLink.hello or native.frame("ClientHello", native.HELLO)
        self.output += self.hello
        self.next_id = 1

    def call(self, request, body):
        self.next_id += 1
        self.output += native.HEADER.pack(len(body), request.frame_kind, self.next_id) + body
        self.held.add(self.next_id)

    def parse(self):
        while len(self.input) >= 16:
            size, kind, call = native.HEADER.unpack_from(self.input)
            self.reads = size < UNREAD_BYTES and kind != native.REPLY_ROWS
            if not self.reads or len(self.input) < 16 + size:
                return
            if kind == native.REPLY and native.reply_type(self.input[16:16 + size]) != "WatchCreated":
                self.held.discard(call)
            del self.input[:16 + size]
