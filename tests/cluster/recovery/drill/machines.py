"""Machines on a private network, so that members run with their real ports, and a dead machine is silent instead of refusing connections."""
import os
import subprocess
import sys
from collections.abc import Iterable

from harness import TIMEOUT, Group, Process, require, skip

OWN_ADDRESS = "10.0.0.100"  # of the test itself, and so of the operator and all clients
UNSHARE = ["unshare", "--user", "--map-root-user", "--net", "--mount"]


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True, timeout=TIMEOUT)


def enter_private_network() -> None:
    """Runs this script again in a network that has no route to the outside."""
    if "CONCLAVE_TEST_ISOLATED" not in os.environ:
        require("unshare", "nsenter", "ip")
        if subprocess.run([*UNSHARE, "true"], check=False, timeout=TIMEOUT).returncode != 0:
            skip("this system forbids user namespaces")
        os.execvpe(UNSHARE[0], [*UNSHARE, sys.executable, *sys.argv], {**os.environ, "CONCLAVE_TEST_ISOLATED": "yes", "no_proxy": "*"})
    # Without a hardware address of its own, a bridge takes that of one of its ports, and changes it when a machine is added.
    shell(f"""mount -t tmpfs run /run; ip link set lo up
              ip link add lan address 02:00:00:00:00:01 type bridge; ip address add {OWN_ADDRESS}/24 dev lan; ip link set lan up""")


class Machine(Process):
    """A network namespace with one member. `program` is the member's command line, which stays the same for every boot."""

    def __init__(self, group: Group["Machine"], number: int) -> None:
        super().__init__(group, name := f"n{number}")
        self.address, self.root = f"10.0.0.{number}", group.directory / name
        self.program: list[object] = []
        shell(f"""ip netns add {name}; ip link add {name} type veth peer name eth0 netns {name}; ip link set {name} up
                  ip -n {name} address add {self.address}/24 dev eth0; ip -n {name} link set eth0 up; ip -n {name} link set lo up""")

    def command(self) -> list[object]:
        return ["nsenter", f"--net=/run/netns/{self.name}", *self.program]

    def boot(self) -> None:
        shell(f"ip link set {self.name} master lan; ip -n {self.name} neighbour flush dev eth0")
        self.launch()

    def lose_power(self) -> None:
        """The link goes first, so that nobody sees a connection close."""
        shell(f"ip link set {self.name} nomaster")
        self.group.kill(self)

    def cut_off(self, others: Iterable["Machine"]) -> None:
        for other in others:
            shell(f"ip -n {self.name} route add blackhole {other.address}; ip -n {other.name} route add blackhole {self.address}")

    def restore_routes(self) -> None:
        shell(f"ip -n {self.name} route flush type blackhole")

    def remove(self) -> None:
        shell(f"ip link delete {self.name}; ip netns delete {self.name}; ip neighbour flush dev lan")
