"""Hosts on a private network, so that members run with their real ports, and a dead machine is silent instead of refusing connections."""
import os
import subprocess
import sys

from harness import TIMEOUT, require, skip

OWN_ADDRESS, BALANCER_ADDRESS = "10.0.0.100", "10.0.0.101"  # the first is that of the test itself, and so of the operator
FLEET_ADDRESSES = {"front": "10.0.0.210", "w1": "10.0.0.211", "w2": "10.0.0.212", "w3": "10.0.0.213"}
NOBODY = "02:00:00:00:ff:ff"  # a hardware address that no host has
# The processes, mounts and links of a test all end with the first process in these namespaces, however that ends.
UNSHARE = ["unshare", *(["--user", "--map-root-user"] if os.geteuid() else []), "--net", "--mount", "--pid", "--kill-child", "--mount-proc"]

os.environ["PATH"] += ":/usr/sbin:/sbin"  # only root searches them


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True, timeout=TIMEOUT)


def require_namespaces() -> None:
    require("unshare", "nsenter", "ip")
    if subprocess.run([*UNSHARE, "true"], check=False, timeout=TIMEOUT).returncode != 0:
        skip("this system forbids namespaces")


def enter_private_network() -> None:
    """Runs this script again in a network that has no route to the outside."""
    if "CONCLAVE_TEST_ISOLATED" not in os.environ:
        require_namespaces()
        os.execvpe(UNSHARE[0], [*UNSHARE, *sys.orig_argv], {**os.environ, "CONCLAVE_TEST_ISOLATED": "yes", "no_proxy": "*"})
    assert os.getpid() == 1, "CONCLAVE_TEST_ISOLATED is set outside of the test's namespaces"
    # Without a hardware address of its own, a bridge takes that of one of its ports, and changes it when a machine is added.
    shell(f"""mount -t tmpfs run /run; ip link set lo up
              ip link add lan address 02:00:00:00:00:01 type bridge; ip address add {OWN_ADDRESS}/24 dev lan; ip link set lan up""")


class Host:
    """A network namespace with one link to the private network."""

    def __init__(self, name: str, address: str) -> None:
        self.name, self.address = name, address
        self.unreachable: set[Host] = set()
        self._is_slow = False
        shell(f"""ip netns add {name}; ip link add name {name} type veth peer name eth0 netns {name}; ip link set dev {name} master lan up
                  ip -n {name} address add {address}/24 dev eth0; ip -n {name} link set eth0 up; ip -n {name} link set lo up""")

    def wrap(self, *command: object) -> list[object]:
        return ["nsenter", f"--net=/run/netns/{self.name}", *command]

    def plug(self) -> None:
        shell(f"ip link set dev {self.name} master lan; ip -n {self.name} neighbour flush dev eth0")

    def unplug(self) -> None:
        shell(f"ip link set dev {self.name} nomaster")

    def cut_off(self, other: "Host") -> None:
        """Packets vanish in both directions. A route into a black hole would give the sender an error."""
        for sender, receiver in (self, other), (other, self):
            sender.unreachable.add(receiver)
            shell(f"ip -n {sender.name} neighbour replace {receiver.address} lladdr {NOBODY} dev eth0 nud permanent")

    def reaches(self, other: "Host") -> bool:
        return other not in self.unreachable

    def slow_down(self, megabits: int) -> None:
        self._is_slow = True
        bucket = f"root tbf rate {megabits}mbit burst 128kb latency 100ms"
        shell(f"tc qdisc replace dev {self.name} {bucket}; tc -n {self.name} qdisc replace dev eth0 {bucket}")

    def repair(self) -> None:
        """Call it for both ends of a cut."""
        if self.unreachable:
            shell(f"ip -n {self.name} neighbour flush dev eth0 nud permanent")
        if self._is_slow:
            shell(f"tc qdisc delete dev {self.name} root; tc -n {self.name} qdisc delete dev eth0 root")
        self.unreachable, self._is_slow = set(), False
