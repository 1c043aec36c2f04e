"""Collects what jobs, hooks and notification commands in the guests report over the network."""
import socketserver
import threading
import time
from typing import NamedTuple

from .network import HOST_ADDRESS

PORT = 7999
# `report KIND WORD...` sends the host name and its arguments. curl is slow to start under emulation.
SCRIPT = f'#!/bin/bash\necho "$HOSTNAME $*" >/dev/tcp/{HOST_ADDRESS}/{PORT}\n'
COMMAND = "/usr/local/bin/report"


class Report(NamedTuple):
    time: float  # of time.monotonic
    host: str
    kind: str
    text: str


class Recorder(socketserver.TCPServer):
    allow_reuse_address = True

    def __init__(self) -> None:
        self._reports: list[Report] = []
        reports = self._reports

        class Handler(socketserver.StreamRequestHandler):
            timeout = 30

            def handle(self) -> None:
                host, kind, *words = self.rfile.readline(4096).decode().split()
                reports.append(Report(time.monotonic(), host, kind, " ".join(words)))

        super().__init__((HOST_ADDRESS, PORT), Handler)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()

    def reports(self, kind: str) -> list[Report]:
        """Those whose first word is `kind`, in the order of their arrival."""
        return [report for report in list(self._reports) if report.kind == kind]

    def texts(self, kind: str) -> list[str]:
        return [report.text for report in self.reports(kind)]
