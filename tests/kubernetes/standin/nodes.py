"""python3 -m standin.nodes KUBECONFIG CERTIFICATE IMAGE_ARCHIVE: stands in for all nodes, the storage provider, kube-proxy and DNS.

Faults are set through the API, with the annotations LOST and NAME_DELAY.
"""
import os
import pathlib
import sys
import threading
import time
import traceback

from . import node_api
from .api import ZONE_LABEL, Api, Caches, annotation, is_ready, timestamp
from .claims import STORAGE_CLASS, update_volumes
from .container import Container
from .image import Image
from .names import NameServer
from .network import GATEWAY, ServiceProxy
from .pod import Pod, is_lost

ZONES = ("zone-a", "zone-b", "zone-c", "zone-d")
NODES = {f"{zone}-{number}": zone for zone in ZONES for number in (1, 2, 3)}
NAME_DELAY = "stand-in/name-delay"  # an annotation of the namespace kube-system: the seconds by which DNS lags behind
HEARTBEAT_SECONDS = 4
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"


class Nodes:
    def __init__(self, api: Api, image: Image) -> None:
        self._api, self._image = api, image
        self._caches = Caches(api)
        self._names, self._proxy = NameServer(), ServiceProxy()
        self._pods: dict[str, Pod] = {}  # by uid; ended ones stay, so that a stale cache starts none again

    def register(self) -> None:
        self._api.create("/apis/storage.k8s.io/v1/storageclasses", STORAGE_CLASS)
        for name, zone in NODES.items():
            capacity = {"cpu": "16", "memory": "64Gi", "pods": "110", "ephemeral-storage": "100Gi"}
            self._api.create(LEASES, {"metadata": {"name": name}, "spec": {"holderIdentity": name}})
            self._api.create("/api/v1/nodes", {
                "metadata": {"name": name, "labels": {ZONE_LABEL: zone, "kubernetes.io/hostname": name, "kubernetes.io/os": "linux"}},
                "status": {"capacity": capacity, "allocatable": capacity, "addresses": [{"type": "InternalIP", "address": GATEWAY}],
                           "daemonEndpoints": {"kubeletEndpoint": {"Port": node_api.PORT}}}})

    def send_heartbeats(self) -> None:
        while True:
            for name in NODES:
                if not is_lost(self._caches, name):
                    self._api.attempt("PATCH", f"{LEASES}/{name}", {"spec": {"renewTime": timestamp("microseconds")}})
                    if not is_ready(self._caches.nodes.find(name) or {}):
                        ready = {"type": "Ready", "status": "True", "reason": "KubeletReady", "message": "", "lastHeartbeatTime": timestamp(),
                                 "lastTransitionTime": timestamp()}
                        self._api.attempt("PATCH", f"/api/v1/nodes/{name}/status", {"status": {"conditions": [ready]}})
            time.sleep(HEARTBEAT_SECONDS)

    def find_container(self, namespace: str, pod: str, name: str) -> Container | None:
        found = self._caches.pods.find(pod, namespace)
        running = self._pods.get(found["metadata"]["uid"]) if found else None
        return running.containers.get(name) if running and not is_lost(self._caches, running.node) else None

    def follow_changes(self) -> None:
        while self._caches.changed.wait():
            self._caches.changed.clear()
            for running in self._pods.values():
                with running.network_lock:
                    if not running.removed:
                        running.network.set_connected(not is_lost(self._caches, running.node))
            self._names.update(self._caches, float(annotation(self._caches.namespaces.find("kube-system"), NAME_DELAY).removesuffix("s") or 0))
            self._proxy.update(self._caches)
            update_volumes(self._api, self._caches)
            for pod in self._caches.pods.all():
                uid, node = pod["metadata"]["uid"], pod["spec"].get("nodeName")
                if node and uid not in self._pods and not is_lost(self._caches, node):
                    self._pods[uid] = Pod(self._api, self._caches, self._image, pod)
                    self._pods[uid].start()
            time.sleep(0.02)  # lets changes gather


def _end_process(error: threading.ExceptHookArgs) -> None:
    """A thread that has failed must not leave a cluster that only seems to work."""
    traceback.print_exception(error.exc_value)
    os._exit(1)


def main() -> None:
    kubeconfig, certificate, archive = map(pathlib.Path, sys.argv[1:])
    threading.excepthook = _end_process
    nodes = Nodes(Api(kubeconfig), Image(archive))
    node_api.serve_node_api(certificate, nodes.find_container)
    nodes.register()
    threading.Thread(target=nodes.send_heartbeats, daemon=True).start()
    nodes.follow_changes()


if __name__ == "__main__":
    main()
