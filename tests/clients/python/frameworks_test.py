#!/usr/bin/env python3
"""Programs that use only what docs/use/python.md says work in web servers, in pools and on greenlets."""
import contextlib
import http.client
import socket
from concurrent.futures import ThreadPoolExecutor

from harness import TIMEOUT, free_ports, main, require_modules, wait_for
from scenario import HERE, Scenario, printed_lines

PROGRAMS = HERE / "programs"


class Frameworks(Scenario):
    def assert_requests_are_counted(self, port: int, paths: list[str]) -> None:
        def get(path: str) -> int:
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=TIMEOUT)) as connection:
                connection.request("GET", path)
                response = connection.getresponse()
                self.assertEqual(response.status, 200)
                return int(response.read())

        wait_for("the server listens", lambda: socket.create_connection(("127.0.0.1", port)), ignore=ConnectionError).close()
        with ThreadPoolExecutor(6) as callers:
            self.assertEqual(sorted(callers.map(get, paths)), list(range(1, len(paths) + 1)))

    def test_fastapi_dependencies_share_a_semaphore(self) -> None:
        (port,) = free_ports(1)
        server = self.python("uvicorn", "-m", "uvicorn", "--app-dir", PROGRAMS, "--host", "127.0.0.1", "--port", port, "fastapi_app:app")
        self.assert_requests_are_counted(port, ["/blocking"] * 60 + ["/asyncio"] * 20)
        self.await_keys("/conclave/semaphore/renders//", 0)
        self.assertNotIn("Traceback", server.output())

    def test_gunicorn_workers_use_a_preloaded_client(self) -> None:
        for worker, port in zip(("sync", "gevent"), free_ports(2)):
            with self.subTest(worker):
                server = self.python(worker, "-m", "gunicorn", "--preload", "--workers", 2, "--worker-class", worker, "--pythonpath", PROGRAMS,
                                     "--bind", f"127.0.0.1:{port}", "preloaded_app:app")
                try:
                    self.assert_requests_are_counted(port, ["/"] * 30)
                finally:
                    server.stop()
                self.assertNotIn("Traceback", server.output())
                self.assertEqual(self.stored("/conclave/lock/"), {})

    def test_pools_do_each_item_at_its_first_attempt(self) -> None:
        for name in "threads", "tasks", "processes", "forked_workers":
            with self.subTest(name):
                self.cluster.ctl("queue", "push", name, "--lines", "--attempts", "1", input="\n".join(map(str, range(12))))
                self.assertEqual(printed_lines(self.await_exit(self.python(name, PROGRAMS / "pools.py", name))), [])
                self.assertEqual(self.stored(f"{name}/"), {f"{name}/{number}": str(number ** 2) for number in range(12)})

    def test_a_wait_blocks_only_its_greenlet(self) -> None:
        for library in "gevent", "eventlet":
            with self.subTest(library):
                output = self.await_exit(self.python(library, "-W", "ignore", PROGRAMS / "greenlets.py", library))
                self.assertEqual(printed_lines(output), ["lock 'count' was lost", "done"])
                self.assertEqual(self.stored("/conclave/lock/"), {})


if __name__ == "__main__":
    require_modules(fastapi="python3-fastapi", uvicorn="python3-uvicorn", gunicorn="python3-gunicorn", gevent="python3-gevent", eventlet="python3-eventlet")
    main()
