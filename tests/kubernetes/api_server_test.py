#!/usr/bin/env python3
"""api_server_test.py BIN_DIR: a real API server keeps its watches through slow flushes and restarts of its store."""
import functools
import threading
import time

from harness import Cluster, Load, TestCase, free_ports, hanging, main, wait_for
from standin.control_plane import ControlPlane
from standin.programs import KUBERNETES, provide

MAPS = "/api/v1/namespaces/default/configmaps"
SECRETS = "/api/v1/namespaces/default/secrets"
SLOW_FLUSH = 3  # seconds


class ApiServer(TestCase):
    def start(self, knows_all=False, slow_disks=False):
        """Unless it knows all members, the API server knows one follower, as with kubeadm."""
        self.cluster = self.own(Cluster(self.programs, slow_disks=slow_disks))
        self.cluster.start()
        self.leader = self.cluster.await_leader()
        self.follower = self.cluster[(self.leader + 1) % 3]
        self.plane = self.own(ControlPlane("127.0.0.1", *free_ports(1)))
        self.plane.start_api_server(self.cluster.http_endpoints() if knows_all else f"127.0.0.1:{self.follower.http}")
        wait_for("the default namespace", lambda: b'"default"' in self.plane.api.request("GET", "/api/v1/namespaces"))

    def create(self, writer, number):
        return self.plane.api.create(MAPS, {"metadata": {"name": f"map-{writer}-{number}"}})["metadata"]["name"]

    def load(self, action, pause):
        load = Load(action, pause)
        self.addCleanup(load.stop)
        return load

    def metric(self, name):
        return [line for line in self.plane.api.request("GET", "/metrics").decode().splitlines() if line.startswith(name)]

    def cache_starts(self):
        """The API server fills a watch cache again whenever its watch in the store ends."""
        return self.metric("apiserver_watch_cache_initializations_total")

    def watch(self, path):
        """The names in the events of one watch, which is not started again if it ends."""
        api, seen = self.plane.api, []
        watched = path, api.get(path)["metadata"]["resourceVersion"], lambda _, item: seen.append(item["metadata"]["name"])
        threading.Thread(target=api.watch, args=watched, daemon=True).start()
        return seen

    def await_all_caches(self):
        """Returns a new revision once every cache has it. A quiet cache learns it from the progress of its watch in the store."""
        revision = int(self.cluster.call(self.leader, "/v3/kv/put", {"key": "aw=="})["header"]["revision"])

        def behind():
            caches = self.metric("apiserver_watch_cache_resource_version")
            self.assertGreater(len(caches), 40)
            return [line for line in caches if float(line.split()[-1]) < revision]

        wait_for(f"all caches reach revision {revision}", lambda: not behind(), details=behind)
        return revision

    def check_rolling_restart(self):
        maps, secrets, created = self.watch(MAPS), self.watch(SECRETS), []
        # The API server compacts every five minutes, so the last event of a quiet resource is soon older than the history.
        self.cluster.ctl("compact", self.await_all_caches())
        cache_starts = self.cache_starts()
        self.assertGreater(len(cache_starts), 40)
        for member in self.cluster.members:
            self.assertEqual(member.stop(), 0)
            self.cluster.ctl("put", "missed-by", member.name)
            member.start()
            created.append(self.create(member.name, 0))
            wait_for("the watch has every write", lambda: maps == created, details=lambda: maps)
        self.plane.api.create(SECRETS, {"metadata": {"name": "first"}})
        wait_for("the quiet watch has its event", lambda: secrets == ["first"])
        self.await_all_caches()
        self.assertEqual(self.cache_starts(), cache_starts)
        self.assertNotIn("watch chan error", self.plane["api"].log())

    def test_a_rolling_restart_costs_no_watch(self):
        self.start(knows_all=True)
        self.check_rolling_restart()

    def test_a_rolling_restart_costs_no_watch_at_one_member(self):
        self.start()
        self.check_rolling_restart()

    def test_a_slow_flush_costs_no_watch_and_no_write(self):
        self.start(slow_disks=True)
        seen = self.watch(MAPS)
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
