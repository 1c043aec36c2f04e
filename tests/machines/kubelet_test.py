"""The chart on a node with a real kubelet, containerd and kube-proxy. The control plane and the name server run outside of the guest."""
import json
import pathlib
import sys
import tempfile

from fleet import node
from fleet.case import SLOW_MEMBER, MachineTest
from fleet.guest import BOOT_SECONDS, slow_wait
from fleet.network import HOST_ADDRESS
from harness import http_get, wait_for

sys.path.append(str(node.TREE / "tests/kubernetes"))
from standin.api import Api, Caches, is_ready  # noqa: E402
from standin.cluster import RESTRICTED, STORE  # noqa: E402
from standin.commands import run  # noqa: E402
from standin.control_plane import ControlPlane  # noqa: E402
from standin.names import NameServer  # noqa: E402
from standin.network import NAME_SERVER  # noqa: E402
from standin.programs import provide_kubernetes  # noqa: E402

SERVICES = "10.79.0.0/24"
PODS = "/api/v1/namespaces/default/pods"
MEMBERS = [f"conclave-{number}" for number in range(3)]
MEMBER_MEMORY, TOOL_MEMORY = 384 << 20, 64 << 20
VALUES = {"memory": f"{MEMBER_MEMORY >> 20}Mi", "volume": {"size": f"{node.DISK_GIB}Gi"}, "options": SLOW_MEMBER}
# Seccomp 2 means that a filter is in force.
CONFINED = {"Seccomp: 2", "NoNewPrivs: 1", "CapBnd: 0000000000000000", "Uid: 65532 65532 65532 65532", "root: ro", "oom_kill 0"}
INSPECT = """cd /sys/fs/cgroup/kubepods/burstable/*/{container}; read -r pid <cgroup.procs
cat /proc/$pid/status memory.events; echo limit: $(<memory.max); awk '$2 == "/" {{print "root:", substr($4, 1, 2)}}' /proc/$pid/mounts"""


def serve_names(api):
    """Runs as a process of its own, because its threads never end."""
    caches, names = Caches(api), NameServer()
    while caches.changed.wait():
        caches.changed.clear()
        names.update(caches, 0)


class Kubelet(MachineTest):
    releases = [node.RELEASE]

    @classmethod
    def packages(cls):
        provide_kubernetes()
        return [node.provide_runtime()]

    @classmethod
    def add_devices(cls):
        provide_kubernetes()
        scratch = cls.enterClassContext(tempfile.TemporaryDirectory(dir=cls.group.directory))
        node.attach(cls.guests[0], cls.programs.resolve().parent, pathlib.Path(scratch))

    @staticmethod
    def install(guest, files):
        node.start_runtime(guest)

    def start_control_plane(self):
        self.plane = plane = ControlPlane(HOST_ADDRESS, 6443, str(self.group.directory))
        self.addCleanup(plane.close)
        plane.environment = {"GOGC": "400"}
        store = plane.spawn("store", [self.programs / "conclaved", "--data-dir", plane.directory / "store", "--listen-http", STORE,
                                      "--preallocate-bytes", "4MiB", "--listen-client", "127.0.0.1:17400", "--listen-peer", "127.0.0.1:17401"])
        wait_for("the store is ready", lambda: store.check_runs() and http_get(f"http://{STORE}/readyz")[0] == 200)
        admission = plane.directory / "admission.json"
        admission.write_text(json.dumps(RESTRICTED))
        plane.start_api_server(STORE, "--service-cluster-ip-range", SERVICES, "--authorization-mode", "RBAC", "--admission-control-config-file", admission,
                               "--kubelet-preferred-address-types", "InternalIP", "--endpoint-reconciler-type", "lease")
        plane.start_controllers("--root-ca-file", plane.authority, "--node-monitor-grace-period", f"{BOOT_SECONDS}s")
        plane.start_scheduler()
        run("ip", "address", "replace", NAME_SERVER, "dev", "lo")
        plane.spawn("names", [sys.executable, __file__, plane.config])

    def join_node(self):
        node.join(self.guest, self.plane.kubectl("config", "view", "--flatten"), NAME_SERVER)
        for volume in node.persistent_volumes(self.guest):
            self.plane.api.create("/api/v1/persistentvolumes", volume)
        slow_wait("the node is ready", lambda: any(map(is_ready, self.plane.api.get("/api/v1/nodes")["items"])))
        slow_wait("kube-proxy is ready", lambda: http_get(f"http://{self.guest.address}:10256/healthz")[0] == 200)

    def helm(self, *words, stdin=""):
        return run("env", f"KUBECACHEDIR={self.plane.directory / 'cache'}", "helm", "--kubeconfig", self.plane.config, *words,
                   "--timeout", f"{BOOT_SECONDS}s", stdin=stdin, timeout=2 * BOOT_SECONDS)

    def pods(self):
        return {pod["metadata"]["name"]: pod for pod in self.plane.api.get(PODS)["items"]}

    def ctl(self, pod, *words):
        return self.plane.kubectl("exec", pod, "--", "conclavectl", "--timeout", "60s", *words).strip()

    def install_chart(self):
        node.advance_clock(self.guest)
        self.helm("install", "conclave", node.TREE / "deploy/helm/conclave", "--wait", "--values", "-", stdin=json.dumps(VALUES))

    def check_confinement(self):
        running = {name: pod["status"] for name, pod in self.pods().items() if pod["status"]["phase"] == "Running"}
        self.assertEqual(len(running), len(MEMBERS) + 1, "the members and the updater")
        for name, status in running.items():
            (container,) = status["containerStatuses"]
            self.assertEqual(container["restartCount"], 0, container)
            seen = self.guest.run(INSPECT.format(container=container["containerID"].removeprefix("containerd://")))
            wanted = {*CONFINED, f"limit: {MEMBER_MEMORY if name in MEMBERS else TOOL_MEMORY}"}
            self.assertEqual(wanted - {" ".join(line.split()) for line in seen.splitlines()}, set(), f"{name}:\n{seen}")
            if name in MEMBERS:
                self.assertRegex(self.plane.api.request("GET", f"{PODS}/{name}/log").decode(), f"memory limit.*{MEMBER_MEMORY}")

    def member_ids(self):
        return {member["name"]: member["ID"] for member in json.loads(self.ctl(MEMBERS[0], "member", "list", "-w", "json"))["members"]}

    def check_return(self, *names):
        """Writes, deletes the pods, and reads from the first one's own data."""
        value = " ".join(names)
        self.ctl(names[0], "put", "deleted", value)
        old = {json.loads(self.plane.api.request("DELETE", f"{PODS}/{name}"))["metadata"]["uid"] for name in names}
        slow_wait(f"{value} return", lambda: set(MEMBERS) <= {name for name, pod in self.pods().items() if is_ready(pod) and pod["metadata"]["uid"] not in old})
        self.assertEqual(self.ctl(names[0], "get", "deleted", "--consistency", "serializable", "--print-value-only"), value)

    def test_deleted_pods_return_with_their_data(self):
        self.start_control_plane()
        self.join_node()
        self.install_chart()
        self.check_confinement()
        ids = self.member_ids()
        self.check_return(MEMBERS[1])
        self.check_return(*MEMBERS)  # now only the volumes have the data
        self.assertEqual(self.member_ids(), ids)
        self.helm("test", "conclave")
        self.check_confinement()


if __name__ == "__main__":
    serve_names(Api(pathlib.Path(sys.argv[1])))
