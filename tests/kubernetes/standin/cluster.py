"""The whole stand-in cluster, as a test or a person uses it."""
import json
import os
import pathlib
import sys
import time
from collections.abc import Callable
from typing import TypeVar

from harness import TIMEOUT, Failure, Group, Process, http_get, wait_for
from harness.processes import output_of

from .api import ZONE_LABEL, Object, is_ready
from .control_plane import ControlPlane
from .isolation import STATE, prepare_mounts
from .names import resolver_file
from .network import API_SERVER, SERVICES, create_network
from .nodes import NAME_DELAY, NODES
from .pod import LOGS, LOST

T = TypeVar("T")
TREE = pathlib.Path(__file__).resolve().parents[3]
POLL_SECONDS = 0.2
STORE = "127.0.0.1:12379"
NODE_GRACE_SECONDS = 20  # until a silent node and its pods count as not ready; 50 by default
RESTRICTED = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration", "plugins": [{"name": "PodSecurity", "configuration": {
    "apiVersion": "pod-security.admission.config.k8s.io/v1", "kind": "PodSecurityConfiguration", "defaults": {"enforce": "restricted"}}}]}


class StandIn(ControlPlane):
    """Make one, inside the namespaces of `isolation`, and use it in `with`. kubectl and helm then use it, and its names resolve.

    Every namespace enforces the policy `restricted`. The nodes' image is made of the build that `programs` is in, whose conclaved is also
    the store of the control plane.
    """

    def __init__(self, programs: pathlib.Path) -> None:
        prepare_mounts(resolver_file("default"))
        create_network()
        super().__init__(API_SERVER, 443, str(STATE))
        self._programs = programs
        self.variables = {"KUBECONFIG": str(self.config), "KUBECACHEDIR": str(STATE / "cache"),
                          **{f"HELM_{kind}_HOME": str(STATE / "helm") for kind in ("CACHE", "CONFIG", "DATA")}}
        os.environ.update(self.variables)
        # Trades memory for processor time in the Go programs.
        self.environment = {"GOGC": "400", "PYTHONPATH": os.pathsep.join(sys.path)}

    def start(self, *_: object) -> None:
        image = STATE / "image.tar"
        builder = Group[Process](STATE).spawn("image", [sys.executable, TREE / "deploy/image/build_image.py", self._programs.parent, image])
        store = self.spawn("store", [self._programs / "conclaved", "--data-dir", STATE / "store", "--listen-http", STORE, "--preallocate-bytes", "4MiB",
                                     "--listen-client", "127.0.0.1:17400", "--listen-peer", "127.0.0.1:17401"])
        wait_for("the store is ready", lambda: store.check_runs() and http_get(f"http://{STORE}/readyz")[0] == 200)
        (STATE / "admission.json").write_text(json.dumps(RESTRICTED))
        self.start_api_server(
            STORE, "--service-cluster-ip-range", SERVICES, "--authorization-mode", "RBAC", "--admission-control-config-file", STATE / "admission.json",
            "--kubelet-preferred-address-types", "InternalIP",
            "--feature-gates", "TranslateStreamCloseWebsocketRequests=false")  # passes the WebSocket of kubectl exec on, instead of SPDY
        self.start_controllers("--root-ca-file", self.authority, "--node-monitor-grace-period", f"{NODE_GRACE_SECONDS}s", "--node-monitor-period", "1s",
                               "--pvclaimbinder-sync-period", "2s")
        self.start_scheduler()
        if builder.process.wait(5 * TIMEOUT) != 0:
            raise Failure(f"the image could not be made: {builder.log()}")
        self.spawn("nodes", [sys.executable, "-m", "standin.nodes", self.config, self.authority, image])

    def await_ready(self) -> None:
        self.wait("all nodes take pods", lambda: len(self._usable_nodes()) == len(NODES))
        self.wait("the controllers have prepared the namespace", lambda: self.items("serviceaccounts") and self.items("configmaps"))

    def _usable_nodes(self) -> list[Object]:
        return [node for node in self.api.get("/api/v1/nodes")["items"] if is_ready(node) and not node["spec"].get("taints")]

    def check_runs(self) -> bool:
        return all(process.check_runs() for process in self.nodes.values())

    def wait(self, what: str, holds: Callable[[], T | None], timeout: float = TIMEOUT, details: Callable[[], object] = str) -> T:
        """Like wait_for, but it polls less often, and fails at once if a part of the cluster has ended."""
        def poll() -> T | None:
            self.check_runs()
            if not (found := holds()):
                time.sleep(POLL_SECONDS)
            return found

        return wait_for(what, poll, timeout, details=details)

    def items(self, kind: str) -> dict[str, Object]:
        """The objects of a kind of the core API in the namespace `default`, by name."""
        return {item["metadata"]["name"]: item for item in self.api.get(f"/api/v1/namespaces/default/{kind}")["items"]}

    def set_zone_lost(self, zone: str, lost: bool) -> None:
        """Drops all packets from and to the zone's pods and silences its nodes, or ends that and waits until the nodes take pods."""
        self.kubectl("annotate", "nodes", "--overwrite", "--selector", f"{ZONE_LABEL}={zone}", f"{LOST}={str(lost).lower()}")
        if not lost:
            self.wait(f"{zone} takes pods", lambda: {name for name in NODES if NODES[name] == zone} <= {node["metadata"]["name"] for node in self._usable_nodes()})

    def delay_names(self, seconds: float) -> None:
        self.kubectl("annotate", "namespace", "kube-system", "--overwrite", f"{NAME_DELAY}={seconds}")

    def describe(self, lines: int = 25) -> str:
        """The pods, the latest warnings and the ends of the containers' logs, for a failure."""
        parts = [output_of(["kubectl", "get", "pods,pvc,pdb", "--all-namespaces", "-o", "wide"]),
                 *output_of(["kubectl", "events", "--all-namespaces", "--types", "Warning"]).splitlines()[-10:]]
        for log in sorted(LOGS.glob("*.log"), key=lambda log: log.stat().st_mtime)[-4:]:
            parts += [f"--- the log of the deleted pod {log.stem}", *log.read_text(errors="replace").splitlines()[-lines:]]
        for name, pod in self.items("pods").items():
            parts.append(f"--- {name}: {[status['state'] for status in pod['status'].get('containerStatuses', [])]}")
            for log in sorted(STATE.glob(f"pods/{pod['metadata']['uid']}/containers/*/*.log"))[-2:]:
                parts += [f"--- its log {log.name}", *log.read_text(errors="replace").splitlines()[-lines:]]
        return "\n".join(parts)
