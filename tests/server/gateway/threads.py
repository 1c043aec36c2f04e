#!/usr/bin/env python3
"""threads.py BIN_DIR: a member whose connections are spread over several HTTP threads acts as one."""
import http.client
import json
import os
import pathlib
import subprocess

from harness import ETCDCTL, TIMEOUT, Cluster, TestCase, main, require, wait_for

THREADS = 4


class Threads(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.enterContext(Cluster(self.programs, 1, ["--http-threads", THREADS]))
        self.member = self.cluster[0]
        self.connections = [self.connect() for _ in range(2 * THREADS)]

    def connect(self):
        connection = http.client.HTTPConnection("127.0.0.1", self.member.http, timeout=TIMEOUT)
        self.addCleanup(connection.close)
        self.ask(connection, "GET", "/version")
        return connection

    def ask(self, connection, method, path):
        connection.request(method, path)
        return json.load(connection.getresponse())

    def wake_ups(self):
        """Of each HTTP thread."""
        tasks = [task for task in pathlib.Path(f"/proc/{self.member.pid}/task").iterdir() if (task / "comm").read_text() == "http\n"]
        return {task.name: int((task / "schedstat").read_text().split()[2]) for task in tasks}

    def test_every_thread_gets_connections(self):
        before = self.wake_ups()
        self.assertEqual(len(before), THREADS)
        for connection in 200 * self.connections:
            self.ask(connection, "PUT", "/v2/keys/a?value=1")
        self.assertGreater(min(count - before[thread] for thread, count in self.wake_ups().items()), 150)

    def test_counters_are_those_of_all_threads(self):
        require("etcdctl")
        for connection in self.connections:
            self.ask(connection, "PUT", "/v2/keys/a?value=1")
            subprocess.run(["etcdctl", "--endpoints", self.member.url, "put", "a", "1"], env={**os.environ, **ETCDCTL},
                           check=True, capture_output=True, timeout=TIMEOUT)
            self.connect()  # the next etcdctl gets another thread
        for connection in self.connections:
            self.assertEqual(self.ask(connection, "GET", "/v2/stats/store")["setsSuccess"], len(self.connections))
        puts = [value for name, value in self.member.metrics().items() if name.startswith("grpc_server_started_total") and '"Put"' in name]
        self.assertEqual(puts, [len(self.connections)])
        wait_for("only these connections", lambda: self.member.metrics()["conclave_http_connections"] == 2 * len(self.connections) + 1)

    def test_a_wait_begins_after_a_change_that_another_thread_has_answered(self):
        writer, *waiters = self.connections
        for number, waiter in enumerate(30 * waiters):
            index = self.ask(writer, "PUT", "/v2/keys/a?value=old")["node"]["modifiedIndex"]
            waiter.request("GET", "/v2/keys/a?wait=true")
            response = waiter.getresponse()
            self.assertEqual(int(response.headers["X-Etcd-Index"]), index)
            self.ask(writer, "PUT", f"/v2/keys/a?value={number}")
            self.assertEqual(json.load(response)["node"]["value"], str(number))


if __name__ == "__main__":
    main()
