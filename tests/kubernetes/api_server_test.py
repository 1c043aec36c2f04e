#!/usr/bin/env python3
"""api_server_test.py BIN_DIR: a real API server that knows only one member, as with kubeadm."""
import functools
import threading
import time

from harness import Cluster, Load, TestCase, free_ports, hanging, main, wait_for
from standin.control_plane import ControlPlane
from standin.programs import KUBERNETES, provide

MAPS = "/api/v1/namespaces/default/configmaps"
SLOW_FLUSH = 3  # seconds


class AtOneFollower(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, slow_disks=True))
        self.cluster.start()
        self.leader = self.cluster.await_leader()
        self.follower = self.cluster[(self.leader + 1) % 3]
        self.plane = self.own(ControlPlane("127.0.0.1", *free_ports(1)))
        self.plane.start_api_server(f"127.0.0.1:{self.follower.http}")
        wait_for("the default namespace", lambda: b'"default"' in self.plane.api.request("GET", "/api/v1/namespaces"))

    def create(self, writer, number):
        return self.plane.api.create(MAPS, {"metadata": {"name": f"map-{writer}-{number}"}})["metadata"]["name"]

    def load(self, action, pause):
        load = Load(action, pause)
        self.addCleanup(load.stop)
        return load

    def cache_starts(self):
        """The API server fills a watch cache again whenever its watch in the store ends."""
        lines = self.plane.api.request("GET", "/metrics").decode().splitlines()
        return [line for line in lines if line.startswith("apiserver_watch_cache_initializations_total")]

    def test_a_slow_flush_costs_no_watch_and_no_write(self):
        api, seen = self.plane.api, []
        watched = MAPS, api.get(MAPS)["metadata"]["resourceVersion"], lambda _, item: seen.append(item["metadata"]["name"])
        threading.Thread(target=api.watch, args=watched, daemon=True).start()
        writers = [self.load(functools.partial(self.create, "early"), 0.02)]
        self.load(lambda _: self.cluster.call(self.leader, "/v3/kv/put", {"key": "aw=="}), 0.002)  # as the other API servers do
        wait_for("the first event", lambda: seen)
        cache_starts = self.cache_starts()
        self.assertGreater(len(cache_starts), 40)
        with hanging(self.follower.disk):
            self.follower.await_output("sending clients on")
            writers.append(self.load(functools.partial(self.create, "late"), 0.02))
            end = time.monotonic() + SLOW_FLUSH
            wait_for("the flush has lasted", lambda: time.monotonic() > end)
        # A cache whose watch has ended starts again within a second.
        wait_for("writes go on", lambda: len(writers[-1].results) >= 100, details=lambda: writers[-1].failures)
        for writer in writers:
            writer.stop()
        self.assertEqual([failure for writer in writers for failure in writer.failures], [])
        created = sorted(name for writer in writers for name in writer.values())
        wait_for("the watch has every write", lambda: sorted(seen) == created, details=lambda: set(created) ^ set(seen))
        self.assertEqual(self.cache_starts(), cache_starts)
        self.assertNotIn("watch chan error", self.plane["api"].log())


if __name__ == "__main__":
    provide(KUBERNETES, "kube-apiserver")
    main()
