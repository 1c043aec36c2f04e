"""The storage provider: each claim gets a file system of its size, in memory, that only nodes of one zone may use."""
import pathlib
import re

from .api import ZONE_LABEL, Api, Caches, Object, annotation
from .commands import run
from .isolation import STATE

PROVISIONER = "stand-in/volumes"
STORAGE_CLASS = {"metadata": {"name": "standard", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
                 "provisioner": PROVISIONER, "volumeBindingMode": "WaitForFirstConsumer", "allowVolumeExpansion": True}
UNITS = {"": 1, "m": 1e-3, **{unit: 1000**power for power, unit in enumerate("kMGT", 1)},
         **{f"{unit}i": 1024**power for power, unit in enumerate("KMGT", 1)}}


def quantity(text: str) -> float:
    """The value of a Kubernetes quantity such as 8Gi or 100m."""
    number, unit, _ = re.split(r"([A-Za-z]*)$", text, maxsplit=1)
    return float(number) * UNITS[unit]


def volume_directory(name: str) -> pathlib.Path:
    return STATE / "volumes" / name


def update_volumes(api: Api, caches: Caches) -> None:
    for claim in caches.claims.all():
        name, size = f"pvc-{claim['metadata']['uid']}", claim["spec"]["resources"]["requests"]["storage"]
        node = caches.nodes.find(annotation(claim, "volume.kubernetes.io/selected-node"))
        if node and not volume_directory(name).exists():
            _create(api, claim, name, node["metadata"]["labels"][ZONE_LABEL])
        elif claim["status"].get("capacity", {}).get("storage", size) != size:
            _enlarge(api, claim, name, size)
    for volume in caches.volumes.all():
        directory = volume_directory(volume["metadata"]["name"])
        if volume["status"].get("phase") == "Released" and volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" and directory.is_mount():
            run("umount", "--lazy", directory)  # the empty directory stays, so that a stale claim gets no second volume
            api.attempt("DELETE", f"/api/v1/persistentvolumes/{directory.name}")


def _create(api: Api, claim: Object, name: str, zone: str) -> None:
    directory, size = volume_directory(name), claim["spec"]["resources"]["requests"]["storage"]
    directory.mkdir(parents=True)
    run("mount", "-t", "tmpfs", "-o", f"size={quantity(size):.0f},mode=755", name, directory)
    (directory / "lost+found").mkdir(mode=0o700)
    api.create("/api/v1/persistentvolumes", {
        "metadata": {"name": name, "annotations": {"pv.kubernetes.io/provisioned-by": PROVISIONER}},
        "spec": {"capacity": {"storage": size}, "accessModes": claim["spec"]["accessModes"], "persistentVolumeReclaimPolicy": "Delete",
                 "storageClassName": claim["spec"]["storageClassName"], "local": {"path": str(directory)},
                 "claimRef": {key: claim["metadata"][key] for key in ("namespace", "name", "uid")},
                 "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE_LABEL, "operator": "In", "values": [zone]}]}]}}}})


def _enlarge(api: Api, claim: Object, name: str, size: str) -> None:
    run("mount", "-o", f"remount,size={quantity(size):.0f}", volume_directory(name))
    capacity = {"capacity": {"storage": size}}
    api.attempt("PATCH", f"/api/v1/persistentvolumes/{name}", {"spec": capacity})
    api.attempt("PATCH", "/api/v1/namespaces/{namespace}/persistentvolumeclaims/{name}/status".format(**claim["metadata"]), {"status": capacity})
