"""TCP relays on the loopback interface that hold back chosen bytes, as a broken network does, and deliver them late."""
import contextlib
import socket
import threading

from .checks import TIMEOUT


def in_background(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


class Connection:
    def __init__(self, member, caller, callee):
        self.member = member  # the name of the callee
        self.caller, self.callee = caller, callee
        self.hello = b""  # the caller's first bytes; those of a member contain its name
        self.path = ""  # of the latest HTTP request
        self.answered = threading.Event()  # the callee has responded to that request, or hung up

    def note_request(self, data):
        self.hello = self.hello or data
        if data.startswith(b"POST /"):
            self.path = data.split()[1].decode()
            self.answered.clear()

    def shut_down(self):
        self.answered.set()
        for end in self.caller, self.callee:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)


class Network:
    def __init__(self):
        self.connections = []
        self.delayed = []  # the connections that have bytes held back
        self._listeners = []
        self._healed = threading.Event()
        self._rule = None
        self._mutex = threading.Lock()

    def relay(self, member, port):
        """Returns an address that leads to this port of the member with this name."""
        listener = socket.create_server(("127.0.0.1", 0))
        self._listeners.append(listener)
        in_background(self._accept, listener, member, port)
        return f"127.0.0.1:{listener.getsockname()[1]}"

    def delay(self, rule):
        """Holds back bytes for which rule(connection, is_response) is true. With None, those that are held back already stay so."""
        with self._mutex:
            self._rule = rule

    def heal(self, deliver=True):
        """Delivers what was held back, or else breaks those connections. Returns them."""
        with self._mutex:
            delayed, self.delayed, self._rule = self.delayed, [], None
            if not deliver:
                for connection in delayed:
                    connection.shut_down()
            self._healed.set()
            self._healed = threading.Event()
        return delayed

    def close(self):
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
        for connection in self.connections:
            connection.shut_down()
        self.heal()

    def _accept(self, listener, member, port):
        with listener, contextlib.suppress(OSError):
            while True:
                in_background(self._serve, listener.accept()[0], member, port)

    def _serve(self, caller, member, port):
        with caller, contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port)) as callee:
            connection = Connection(member, caller, callee)
            self.connections.append(connection)
            responses = in_background(self._copy, connection, True)
            self._copy(connection, False)
            responses.join()

    def _copy(self, connection, is_response):
        source, sink = (connection.callee, connection.caller) if is_response else (connection.caller, connection.callee)
        was_delayed = False
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                if is_response:
                    connection.answered.set()
                else:
                    connection.note_request(data)
                was_delayed |= self._hold_back(connection, is_response)
                sink.sendall(data)
        # A member abandons a request whose caller has hung up. The harder case is that it runs the late request first.
        if was_delayed and connection.path and not is_response:
            connection.answered.wait(TIMEOUT)
        connection.shut_down()

    def _hold_back(self, connection, is_response):
        with self._mutex:
            if not (self._rule and self._rule(connection, is_response)):
                return False
            self.delayed.append(connection)
            healed = self._healed
        return healed.wait()
