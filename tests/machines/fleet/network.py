"""The closed network of the guests. The test runs in it too, in namespaces that end with the test however it ends."""
import os
import subprocess
import sys

from harness.processes import kill_all, start

from .image import GUESTS_MAX

HOST_ADDRESS = "10.77.0.254"
INSIDE = "CONCLAVE_MACHINES_INSIDE"
# When the first process of a process namespace ends, the kernel kills the others. The network goes with the last of them.
UNSHARE = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]


def is_inside() -> bool:
    return INSIDE in os.environ and os.getpid() == 1


def rerun_inside() -> int:
    """Runs this script again in new namespaces, and returns its exit code."""
    # A proxy is out of reach, and the user's own clusters and settings are not to be used.
    environment = {name: value for name, value in os.environ.items()
                   if not name.lower().endswith("_proxy") and not name.startswith(("CONCLAVE", "LOCKSMITH", "AWS_"))}
    inside = start([*UNSHARE, *sys.orig_argv], env={**environment, INSIDE: "1"})
    try:
        return inside.wait()
    except KeyboardInterrupt:
        kill_all([inside])
        return 130


def make_bridge() -> None:
    """A bridge with the device tapN for guest N, and no way out."""
    assert is_inside(), "this would change the network of the machine"
    steps = ["link set lo up", "link add br0 up address 52:54:00:77:00:fe type bridge", f"address add {HOST_ADDRESS}/24 dev br0"]
    for number in range(1, GUESTS_MAX + 1):
        steps += [f"tuntap add tap{number} mode tap", f"link set tap{number} master br0 up"]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(steps), text=True, check=True, timeout=60)
