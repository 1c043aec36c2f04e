#!/usr/bin/env python3
"""overload_test.py BIN_DIR [TEST...]: a member that has fallen behind its clients."""
import contextlib
import signal
import socket
import ssl

from harness import TIMEOUT, Certificates, MemberGroup, TestCase, main


def client_hello():
    sent = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(ssl.MemoryBIO(), sent, server_hostname="localhost").do_handshake()
    return sent.read()


class Overload(TestCase):
    def test_no_handshake_is_made_for_a_client_that_has_given_up(self):
        group = self.own(MemberGroup(self.programs, Certificates(self.folder, "member").member_flags("member")))
        member = group.add("n1", "--preallocate-bytes", "1MiB")
        member.launch()
        member.await_output("conclaved ready")
        for port in (member.client, member.peer, member.http):
            for gives_up in (True, False):
                member.pause()
                with self.subTest(port=port, gives_up=gives_up), socket.create_connection(("127.0.0.1", port), TIMEOUT) as client:
                    client.sendall(client_hello())
                    if gives_up:
                        client.shutdown(socket.SHUT_WR)
                    member.process.send_signal(signal.SIGCONT)
                    response = b""
                    with contextlib.suppress(ConnectionResetError):
                        response = client.recv(1)
                    self.assertEqual(response, b"" if gives_up else b"\x16")


if __name__ == "__main__":
    main()
