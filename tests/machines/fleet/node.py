"""Makes a guest a node of Kubernetes. Its programs come unpacked on a disk, because installing them under emulation takes minutes."""
import gzip
import hashlib
import json
import pathlib
import shutil
import subprocess
import time

from harness.cache import CACHE, INSTALL_SECONDS, locked

from .guest import Guest
from .image import DEBIAN_12
from .network import HOST_ADDRESS

TREE = pathlib.Path(__file__).resolve().parents[3]
RELEASE = DEBIAN_12
PACKAGES = ("containerd", "containernetworking-plugins", "nftables")
PODS = "10.78.0.0/24"
ZONE = "emulated"
VOLUMES = ("volume0", "volume1", "volume2")  # each is a disk, mounted in /mnt
DISK_GIB = 4
PAUSE_IMAGE = "localhost/pause:1"
CONTAINERD = f"""version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE_IMAGE}"
cni = {{bin_dir = "/usr/lib/cni"}}
[timeouts]
"io.containerd.timeout.task.state" = "60s"
"io.containerd.timeout.shim.cleanup" = "60s"
"io.containerd.timeout.shim.shutdown" = "60s"
"""
NETWORK = {"cniVersion": "1.0.0", "name": "pods",
           "plugins": [{"type": "ptp", "ipam": {"type": "host-local", "subnet": PODS, "routes": [{"dst": "0.0.0.0/0"}]}}]}
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "clusterDomain": "cluster.local",
    "runtimeRequestTimeout": "10m", "volumePluginDir": "/var/lib/kubelet/volume-plugins", "makeIPTablesUtilChains": False,
    # Only the test can reach the guest.
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}}, "authorization": {"mode": "AlwaysAllow"}}
# The guest's network settings match every Ethernet device, so networkd would give the guest's address to those of the pods.
UNMANAGED = "[Match]\nName=veth*\n[Link]\nUnmanaged=yes\n"
START = "systemd-run --quiet --setenv=GOGC=400"  # trades memory for processor time
START_RUNTIME = f"""udevadm settle
for disk in node {' '.join(VOLUMES)}; do mount --mkdir -o noinit_itable /dev/disk/by-id/virtio-$disk /mnt/$disk; done
mount -t overlay -o lowerdir=/usr:/mnt/node/usr overlay /usr
networkctl reload
ip route add default via {HOST_ADDRESS}
{START} --unit=containerd --service-type=notify --property=TimeoutStartSec=10min containerd
for image in /mnt/node/*.tar; do ctr --namespace k8s.io images import $image; done"""


def _run(*words: object, stdin: str = "") -> None:
    subprocess.run([str(word) for word in words], input=stdin, text=True, stdout=subprocess.DEVNULL, check=True, timeout=INSTALL_SECONDS)


def provide_runtime() -> pathlib.Path:
    """The unpacked Debian packages. The first call needs the machine's network."""
    folder = CACHE / "+".join((RELEASE, *PACKAGES))
    with locked(folder):
        if not folder.exists():
            _run(TREE / "deploy/archive/apt.py", "--release", RELEASE, folder, *PACKAGES)
    return folder


def _make_pause_image(folder: pathlib.Path, archive: pathlib.Path) -> None:
    """The image whose process holds the namespaces of a pod. Other nodes pull it from a registry."""
    folder.mkdir()
    _run("cc", "-static", "-x", "c", "-o", folder / "pause", "-", stdin="#include <unistd.h>\nint main(void) { return pause(); }")
    _run("tar", "-C", folder, "--mode=755", "-cf", folder / "layer.tar", "pause")
    digest = hashlib.sha256((folder / "layer.tar").read_bytes()).hexdigest()
    (folder / "config.json").write_text(json.dumps({
        "os": "linux", "architecture": "amd64", "config": {"Entrypoint": ["/pause"]}, "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}"]}}))
    (folder / "manifest.json").write_text(json.dumps([{"Config": "config.json", "RepoTags": [PAUSE_IMAGE], "Layers": ["layer.tar"]}]))
    _run("tar", "-C", folder, "-cf", archive, "manifest.json", "config.json", "layer.tar")


def _make_conclave_image(build: pathlib.Path, folder: pathlib.Path, archive: pathlib.Path) -> None:
    """The image with its layer decompressed, which the guest would take long to do."""
    folder.mkdir()
    _run(TREE / "deploy/image/build_image.py", build, archive)
    _run("tar", "-C", folder, "-xf", archive)
    (image,) = json.loads((folder / "manifest.json").read_text())
    for layer in image["Layers"]:
        (folder / layer).write_bytes(gzip.decompress((folder / layer).read_bytes()))
    _run("tar", "-C", folder, "-cf", archive, "manifest.json", image["Config"], *image["Layers"])


def attach(guest: Guest, build: pathlib.Path, scratch: pathlib.Path) -> None:
    """For a guest that has not started yet. The image is made of `build`; kubelet and kube-proxy are those on PATH."""
    files = scratch / "node"
    shutil.copytree(provide_runtime() / "usr", files / "usr", symlinks=True)
    for program in ("kubelet", "kube-proxy"):
        shutil.copy(shutil.which(program) or program, files / "usr/bin")
    _make_conclave_image(build, scratch / "image", files / "conclave.tar")
    _make_pause_image(scratch / "pause", files / "pause.tar")
    for name in ("node", *VOLUMES):
        (scratch / name).mkdir(exist_ok=True)
        _run("mkfs.ext4", "-q", "-d", scratch / name, scratch / f"{name}.img", f"{DISK_GIB}G")
        guest.devices += ["-drive", f"file={scratch / name}.img,format=raw,if=none,id={name},cache=unsafe", "-device", f"virtio-blk,drive={name},serial={name}"]
    # With -icount each instruction takes 1 ns of the guest's time, however slow the host is. On the host's clock, the probes and timers
    # of three members take the whole emulated processor, and the requests of the chart's hook time out.
    guest.devices += ["-m", "3G", "-icount", "shift=0"]


def advance_clock(guest: Guest) -> None:
    """The clock of a busy guest falls behind, and would reject the certificates that the host is about to make as not yet valid."""
    guest.run(f"date --set=@{int(time.time()) + 60}")


def start_runtime(guest: Guest) -> None:
    """Starts containerd and imports the images."""
    guest.write({"/etc/containerd/config.toml": CONTAINERD, "/etc/cni/net.d/pods.conflist": json.dumps(NETWORK),
                 "/etc/systemd/network/00-pods.network": UNMANAGED})
    guest.run(START_RUNTIME)


def join(guest: Guest, kubeconfig: str, name_server: str) -> None:
    """Starts the kubelet and kube-proxy."""
    guest.write({"/etc/kubeconfig": kubeconfig, "/etc/kubelet.json": json.dumps({**KUBELET, "clusterDNS": [name_server]})})
    guest.run(f"{START} --unit=kubelet kubelet --kubeconfig /etc/kubeconfig --config /etc/kubelet.json --node-labels topology.kubernetes.io/zone={ZONE}\n"
              f"{START} --unit=kube-proxy kube-proxy --kubeconfig /etc/kubeconfig --proxy-mode nftables --cluster-cidr {PODS}")
    _run("ip", "route", "replace", PODS, "via", guest.address)


def persistent_volumes(guest: Guest) -> list[object]:
    """The kubelet applies fsGroup to a local volume as it does to a cloud's disk, but not to a hostPath."""
    here = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [guest.name]}]}]}}
    return [{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {
        "capacity": {"storage": f"{DISK_GIB}Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": f"/mnt/{name}"}, "nodeAffinity": here}} for name in VOLUMES]
