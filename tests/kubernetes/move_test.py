#!/usr/bin/env python3
"""A Kubernetes control plane moves from etcd to conclave and back, with the commands of docs/operate/from-etcd.md.

    move_test.py BIN_DIR

The controller manager runs throughout, as the clients of the API server on the nodes would. There are no nodes, so pods stay pending.
"""
import concurrent.futures
import json
import os
import shutil
import subprocess
import time

from harness import TIMEOUT, Cluster, Etcd, TestCase, decode, free_ports, main, skip, wait_for
from standin.control_plane import ControlPlane
from standin.programs import provide_kubernetes

PROGRAMS = ("etcd", "etcdctl", "etcdutl")
FIRST_REVISION = 5_000_000
OBJECTS = {"configmaps": 3000, "secrets": 1000, "pods": 1000}
POD = {"containers": [{"name": "main", "image": "none"}]}
EVENT_TTL_SECONDS = 30
REACTION_SECONDS = 45
# A controller that has lost its API server doubles its pause between attempts, up to a minute, and resets it only after two quiet minutes.
BACKOFF_RESET_SECONDS = 125


def run(*words):
    ran = subprocess.run(list(map(str, words)), capture_output=True, text=True, timeout=2 * TIMEOUT, env={**os.environ, "ETCDCTL_API": "3"})
    assert ran.returncode == 0, f"{words}: {ran.stderr}"
    return ran.stdout


def stored(endpoints):
    """The revision, and all keys without their values."""
    found = json.loads(run("etcdctl", "--endpoints", endpoints, "get", "", "--prefix", "--keys-only", "-w", "json"))
    return found["header"]["revision"], {decode(kv["key"]): kv for kv in found["kvs"]}


class Plane(ControlPlane):
    def __init__(self):
        super().__init__("127.0.0.1", *free_ports(1))

    def start_api_server(self, endpoints):
        super().start_api_server(endpoints, "--service-cluster-ip-range", "10.0.0.0/24", "--disable-admission-plugins", "ServiceAccount",
                                 "--event-ttl", f"{EVENT_TTL_SECONDS}s", "--shutdown-watch-termination-grace-period", "1s")

    def create(self, kind, bodies):
        for body in bodies:
            self.api.create(f"/api/v1/namespaces/default/{kind}", body)

    def versions(self):
        items = json.loads(self.kubectl("get", ",".join(OBJECTS), "-l", "filler", "-o", "json"))["items"]
        return {(item["kind"], item["metadata"]["name"]): int(item["metadata"]["resourceVersion"]) for item in items}


class Move(TestCase):
    def restored_etcd(self, snapshot, *flags):
        etcd = self.own(Etcd())
        run("etcdutl", "snapshot", "restore", snapshot, *etcd[0].identity(), *flags)
        etcd.start()
        etcd.await_ready()
        return etcd, etcd.endpoints()

    def restored_conclave(self, snapshot):
        cluster = self.own(Cluster(self.programs))
        for member in cluster.members:
            run(cluster.program("conclave-restore"), "--from", snapshot, "--data-dir", member.directory, "--name", member.name,
                "--members", cluster.member_list())
        cluster.start()
        cluster.await_ready()
        return cluster, cluster.http_endpoints()

    def save(self, endpoints, name):
        run("etcdctl", "--endpoints", endpoints.split(",")[0], "snapshot", "save", self.folder / name)
        return self.folder / name

    def deploy(self, plane, name):
        """The seconds until a new Deployment has its pods."""
        began = time.monotonic()
        plane.kubectl("create", "deployment", name, "--image", "none", "--replicas", 3)
        wait_for(f"the pods of {name}", lambda: len(plane.kubectl("get", "pods", "-l", f"app={name}", "-o", "name").split()) == 3, REACTION_SECONDS)
        return time.monotonic() - began

    def move(self, plane, old, name, restore):
        versions = plane.versions()
        plane.create("events", [{"metadata": {"name": name}, "involvedObject": {"namespace": "default"}}])
        event = f"/registry/events/default/{name}"
        began = time.monotonic()
        plane["api"].stop()
        revision, keys = stored(old[1])
        snapshot = self.save(old[1], f"{name}.db")
        old[0].stop()
        new = restore(snapshot)
        new_revision, new_keys = stored(new[1])
        self.assertGreaterEqual(new_revision, revision)
        self.assertEqual(new_keys[event], keys[event])
        self.assertIn("lease", new_keys[event])
        self.assertTrue(all(new_keys.get(key) == kv for key, kv in keys.items() if "lease" not in kv))
        plane.start_api_server(new[1])
        outage = time.monotonic() - began
        reaction = self.deploy(plane, name)
        self.assertTrue(plane.versions() == versions)
        wait_for("the event expires", lambda: not run("etcdctl", "--endpoints", new[1], "get", event, "--keys-only").strip(), 3 * EVENT_TTL_SECONDS)
        plane["controllers"].check_runs()
        print(f"{name}: {len(keys)} keys at revision {revision}; no API server for {outage:.1f} s; pods after {reaction:.1f} s", flush=True)
        return new

    def test_a_control_plane_moves_there_and_back(self):
        with Etcd() as empty:
            seed = self.save(empty.endpoints(), "empty.db")
        store = self.restored_etcd(seed, "--bump-revision", FIRST_REVISION, "--mark-compacted")
        plane = self.own(Plane())
        plane.start_api_server(store[1])
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            batches = [(kind, [{"metadata": {"name": f"filler-{i}", "labels": {"filler": "yes"}}, **({"spec": POD} if kind == "pods" else {})}
                               for i in range(first, first + 250)]) for kind, count in OBJECTS.items() for first in range(0, count, 250)]
            list(pool.map(lambda batch: plane.create(*batch), batches))
        plane.start_controllers()
        self.deploy(plane, "before")
        versions = plane.versions()
        self.assertEqual(len(versions), sum(OBJECTS.values()))
        self.assertGreater(min(versions.values()), FIRST_REVISION)

        store = self.move(plane, store, "to-conclave", self.restored_conclave)
        time.sleep(BACKOFF_RESET_SECONDS)  # nothing shows the reset, so there is no condition to wait for
        self.move(plane, store, "back-to-etcd", self.restored_etcd)


if __name__ == "__main__":
    if missing := [program for program in PROGRAMS if shutil.which(program) is None]:
        skip(f"not on PATH: {', '.join(missing)}; this test needs etcd 3.5 with etcdutl, which Debian 12 does not have")
    provide_kubernetes()
    main()
