"""The life of one pod on a node."""
import contextlib
import shutil
import threading
import time

from .api import Api, Caches, Object, annotation, is_ready, timestamp
from .container import Container, Sandbox
from .environment import CannotStart, variables_of
from .image import Image
from .isolation import STATE
from .mounts import Mounts
from .names import DOMAIN, resolver_file
from .network import GATEWAY, PodNetwork

LOST = "stand-in/lost"  # an annotation of a Node: with "true", the node and its pods are cut off, and keep running
LOGS = STATE / "logs"  # of pods that are gone
TICK_SECONDS = 0.1
RESYNC_SECONDS = 1


def is_lost(caches: Caches, node: str) -> bool:
    return annotation(caches.nodes.find(node), LOST) == "true"


class Pod(threading.Thread):
    """Runs a pod that was bound to a node, reports its status, and ends when the pod is deleted."""

    def __init__(self, api: Api, caches: Caches, image: Image, pod: Object) -> None:
        super().__init__(name=pod["metadata"]["name"], daemon=True)
        self._api, self._caches, self._uid = api, caches, pod["metadata"]["uid"]
        self._namespace, self.node = pod["metadata"]["namespace"], pod["spec"]["nodeName"]
        self._path = f"/api/v1/namespaces/{self._namespace}/pods/{self.name}"
        self._directory = STATE / "pods" / self._uid
        self.network = PodNetwork()
        self.network_lock = threading.Lock()  # held while the network is changed or removed
        self.removed = False
        address = self.network.address
        self._addresses = {"podIP": address, "podIPs": [{"ip": address}], "hostIP": GATEWAY, "startTime": timestamp()}
        self._pod = {**pod, "status": self._addresses}
        self._mounts = Mounts(api, caches, self._pod, self._directory / "volumes")
        sandbox, policy = Sandbox(self._pod, self._directory, self.network, self._mounts, image), pod["spec"]["restartPolicy"]
        self._init = [Container(sandbox, spec, "Never" if policy == "Never" else "OnFailure") for spec in pod["spec"].get("initContainers", [])]
        self._main = [Container(sandbox, spec, policy) for spec in pod["spec"]["containers"]]
        self.containers = {container.spec["name"]: container for container in self._init + self._main}
        self._reported: Object = {}
        self._transitions: dict[str, tuple[bool, str]] = {}
        self._resync_due = 0.0

    def run(self) -> None:
        self._write_name_files()
        while (pod := self._current()) and "deletionTimestamp" not in pod["metadata"]:
            self._sync(pod)
            time.sleep(TICK_SECONDS)
        self._stop()
        self._report(deleted=True)
        with self.network_lock:
            self.network.remove()
            self.removed = True
        self._api.attempt("DELETE", self._path, {"gracePeriodSeconds": 0, "preconditions": {"uid": self._uid}})
        for container in self.containers.values():
            container.remove()
        LOGS.mkdir(exist_ok=True)
        for log in self._directory.glob("containers/*/*.log"):
            shutil.copy2(log, LOGS / f"{self.name}-{self.network.address}-{log.parent.name}-{log.name}")
        shutil.rmtree(self._directory)

    def _current(self) -> Object | None:
        """The pod as the API has it. A node that is cut off learns nothing, so this waits until it is back."""
        while is_lost(self._caches, self.node):
            time.sleep(TICK_SECONDS)
        pod = self._caches.pods.find(self.name, self._namespace)
        return pod if pod and pod["metadata"]["uid"] == self._uid else None

    def _write_name_files(self) -> None:
        spec = self._pod["spec"]
        host = spec.get("hostname", self.name)
        names = f"{host}.{spec['subdomain']}.{self._namespace}.svc.{DOMAIN} {host}" if "subdomain" in spec else host
        self._directory.mkdir(parents=True)
        (self._directory / "hosts").write_text(f"127.0.0.1 localhost\n::1 localhost\n{self.network.address} {names}\n")
        (self._directory / "resolv.conf").write_text(resolver_file(self._namespace))

    def _sync(self, pod: Object) -> None:
        if time.monotonic() >= self._resync_due:
            self._resync_due = time.monotonic() + RESYNC_SECONDS
            with contextlib.suppress(CannotStart):  # running containers keep the files that they have
                self._mounts.update()
            if self._reported and is_ready(pod) != is_ready({"status": self._reported}):  # the node controller has marked it
                self._reported, self._transitions = {}, {}
        for container in [one for one in self._init if one.exit_code() != 0][:1] or self._main:
            if container.is_due():
                try:
                    self._mounts.update()
                    container.start(variables_of(self._caches, self._pod, container.spec))
                except CannotStart as why:
                    container.postpone(why)
            container.poll(may_restart=True)
        self._report()

    def _stop(self) -> None:
        began = time.monotonic()
        while running := [container for container in self.containers.values() if container.runs()]:
            pod = self._current()
            grace = pod["metadata"]["deletionGracePeriodSeconds"] if pod else 0
            for container in running:
                if time.monotonic() >= began + min(container.pre_stop_seconds(), grace):
                    container.terminate(began + grace)
                container.poll(may_restart=False)
            time.sleep(TICK_SECONDS / 2)

    def _phase(self, deleted: bool) -> str:
        codes = [container.exit_code() for container in self._main]
        if all(code == 0 for code in codes):
            return "Succeeded"
        if deleted or None not in codes or any(container.exit_code() for container in self._init):
            return "Failed"
        return "Running" if all(container.starts for container in self._main) else "Pending"

    def _condition(self, kind: str, holds: bool) -> Object:
        if kind not in self._transitions or self._transitions[kind][0] != holds:
            self._transitions[kind] = holds, timestamp()
        return {"type": kind, "status": str(holds), "lastTransitionTime": self._transitions[kind][1]}

    def _report(self, deleted: bool = False) -> None:
        ready = all(container.is_ready() for container in self._main)
        conditions = {"Initialized": all(container.exit_code() == 0 for container in self._init), "ContainersReady": ready, "Ready": ready}
        status = {**self._addresses, "phase": self._phase(deleted), "conditions": [self._condition(*pair) for pair in conditions.items()],
                  "initContainerStatuses": [container.status() for container in self._init],
                  "containerStatuses": [container.status() for container in self._main]}
        if status != self._reported:
            self._api.attempt("PATCH", f"{self._path}/status", {"metadata": {"uid": self._uid}, "status": status})
            self._reported = status
