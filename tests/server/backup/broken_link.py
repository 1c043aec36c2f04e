"""A way to a member that breaks now and then."""
import contextlib
import socket
import threading


class BrokenLink:
    """Hands bytes on between a port of its own and `port`, and cuts each connection after so many from the member."""

    def __init__(self, port, cut_after):
        self.port, self.cut_after, self.connections = port, cut_after, 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = "127.0.0.1:%d" % self.listener.getsockname()[1]
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                self.connections += 1
                threading.Thread(target=self.join, args=(client,), daemon=True).start()

    def join(self, client):
        with client, socket.create_connection(("127.0.0.1", self.port)) as member:
            up = threading.Thread(target=self.hand_on, args=(client, member, None), daemon=True)
            up.start()
            self.hand_on(member, client, self.cut_after)
            up.join()

    @staticmethod
    def hand_on(source, target, left):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                target.sendall(data)
                if left is not None and (left := left - len(data)) <= 0:
                    break
        for end in (source, target):
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)

    def close(self):
        self.listener.close()
