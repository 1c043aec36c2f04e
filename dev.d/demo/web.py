"""web.py PORT START_SECONDS: the web service of a pretend machine, run in that machine's directory.

It reads the file `version` once, so an update needs a reboot, or a restart by SIGHUP. /health fails while the file `sick` exists. A
version whose name ends in "bad" looks healthy until it has served some requests, like a program with a leak: only a check under traffic
can find it out.
"""
import http.server
import os
import pathlib
import signal
import sys
import time

BAD_AFTER_REQUESTS = 5


class Handler(http.server.BaseHTTPRequestHandler):
    version = ""
    served = 0

    def do_GET(self) -> None:
        if self.path != "/health":
            Handler.served += 1
            self.respond(200, f"{pathlib.Path.cwd().name} runs version {self.version}")
        elif pathlib.Path("sick").exists():
            self.respond(500, "the file 'sick' exists")
        elif self.version.endswith("bad") and self.served >= BAD_AFTER_REQUESTS:
            self.respond(500, "low on memory")
        else:
            self.respond(200, "ok")

    def respond(self, status: int, text: str) -> None:
        body = f"{text}\n".encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    Handler.version = pathlib.Path("version").read_text(encoding="utf-8").strip()
    signal.signal(signal.SIGHUP, lambda *_: os.execv(sys.executable, sys.orig_argv))
    pathlib.Path("web.pid").write_text(f"{os.getpid()}\n", encoding="utf-8")
    time.sleep(float(sys.argv[2]))
    http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
