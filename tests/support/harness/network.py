"""TCP relays on the loopback interface that hold back chosen bytes, as a broken network does, and deliver them late."""
import contextlib
import socket
import threading
import time
from collections.abc import Callable

from .checks import TIMEOUT

# Gets a connection that has bytes to pass on, and whether they come from the callee.
Rule = Callable[["Connection", bool], object]


def in_background(function: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


class Connection:
    def __init__(self, member: str, caller: socket.socket, callee: socket.socket) -> None:
        self.member = member  # the name of the callee
        self.caller, self.callee = caller, callee
        self.hello = b""  # the caller's first bytes; those of a member contain its name
        self.path = ""  # of the latest HTTP request
        self.answered = threading.Event()  # the callee has responded to that request, or hung up
        self.response_bytes = 0
        self.responses = bytearray()  # if the network records them

    def note_request(self, data: bytes) -> None:
        self.hello = self.hello or data
        if data.startswith(b"POST /"):
            self.path = data.split()[1].decode()
            self.answered.clear()

    def note_response(self, data: bytes, record: bool) -> None:
        self.response_bytes += len(data)
        if record:
            self.responses += data
        self.answered.set()

    def shut_down(self) -> None:
        self.answered.set()
        for end in self.caller, self.callee:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Network:
    """`record` keeps the responses of each connection. `break_after` breaks each connection after that many bytes of responses.

    `latency` delays each piece of data by so many seconds, in both directions.
    """

    def __init__(self, record: bool = False, break_after: float = float("inf"), latency: float = 0) -> None:
        self.connections: list[Connection] = []
        self.delayed: list[Connection] = []  # the connections that have bytes held back
        self._record, self._break_after, self._latency = record, break_after, latency
        self._listeners: list[socket.socket] = []
        self._healed = threading.Event()
        self._rule: Rule | None = None
        self._mutex = threading.Lock()

    def __enter__(self) -> "Network":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def relay(self, member: str, port: int) -> str:
        """Returns an address that leads to this port of the member with this name."""
        listener = socket.create_server(("127.0.0.1", 0))
        self._listeners.append(listener)
        in_background(self._accept, listener, member, port)
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def delay(self, rule: Rule | None) -> None:
        """Holds back bytes for which rule(connection, is_response) is true. With None, those that are held back already stay so."""
        with self._mutex:
            self._rule = rule

    def cut_off(self, member: str) -> None:
        """Holds back all bytes to and from a member. Its name must be too long to occur by chance in another member's hello."""
        self.delay(lambda connection, _: connection.member == member or member.encode() in connection.hello)

    def heal(self, deliver: bool = True) -> list[Connection]:
        """Delivers what was held back, or else breaks those connections. Returns them."""
        with self._mutex:
            delayed, self.delayed, self._rule = self.delayed, [], None
            if not deliver:
                for connection in delayed:
                    connection.shut_down()
            self._healed.set()
            self._healed = threading.Event()
        return delayed

    def close(self) -> None:
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
        for connection in self.connections:
            connection.shut_down()
        self.heal()

    def _accept(self, listener: socket.socket, member: str, port: int) -> None:
        with listener, contextlib.suppress(OSError):
            while True:
                in_background(self._serve, listener.accept()[0], member, port)

    def _serve(self, caller: socket.socket, member: str, port: int) -> None:
        with caller, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as callee:
            connection = Connection(member, caller, callee)
            self.connections.append(connection)
            responses = in_background(self._copy, connection, True)
            self._copy(connection, False)
            responses.join()

    def _copy(self, connection: Connection, is_response: bool) -> None:
        source, sink = (connection.callee, connection.caller) if is_response else (connection.caller, connection.callee)
        was_delayed = False
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while connection.response_bytes < self._break_after and (data := source.recv(65536)):
                if is_response:
                    connection.note_response(data, self._record)
                else:
                    connection.note_request(data)
                was_delayed |= self._hold_back(connection, is_response)
                if self._latency:
                    time.sleep(self._latency)
                sink.sendall(data)
        # A member abandons a request whose caller has hung up. The harder case is that it runs the late request first.
        if was_delayed and connection.path and not is_response:
            connection.answered.wait(TIMEOUT)
        connection.shut_down()

    def _hold_back(self, connection: Connection, is_response: bool) -> bool:
        with self._mutex:
            if not (self._rule and self._rule(connection, is_response)):
                return False
            self.delayed.append(connection)
            healed = self._healed
        return healed.wait()
