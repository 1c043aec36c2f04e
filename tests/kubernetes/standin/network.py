"""The network of the cluster: a bridge without a route out, a namespace for each pod, and the addresses of Services.

Pods send everything through the gateway, and all neighbour entries are permanent. So a packet for a pod that is gone or cut off is
dropped without any error, which is the hardest case for its sender.
"""
import ipaddress
import itertools
import pathlib

from .api import Caches
from .commands import run
from .isolation import is_inside

# From the range that is reserved for tests of networks (RFC 2544).
PODS = ipaddress.IPv4Network("198.18.0.0/16")
SERVICES = ipaddress.IPv4Network("198.19.0.0/24")
GATEWAY, API_SERVER, NAME_SERVER = str(PODS[1]), str(SERVICES[1]), str(SERVICES[10])
BRIDGE = "pods"


def _ip(*commands: str, namespace: str = "") -> None:
    run("ip", *(["-netns", namespace] if namespace else []), "-batch", "-", stdin="\n".join(commands) + "\n")


def _hardware_address(address: str) -> str:
    return "02:00:" + ipaddress.IPv4Address(address).packed.hex(":")


def create_network() -> None:
    assert is_inside(), "this would change the network of the machine"
    for name, value in {"ip_forward": 1, "conf/all/send_redirects": 0, "conf/default/send_redirects": 0}.items():
        pathlib.Path("/proc/sys/net/ipv4", name).write_text(str(value))  # each network namespace has its own
    _ip("link set lo up", f"link add {BRIDGE} address {_hardware_address(GATEWAY)} type bridge",
        f"address add {GATEWAY}/{PODS.prefixlen} dev {BRIDGE}", f"link set {BRIDGE} up",
        # Makes a Service without ready pods refuse connections, as kube-proxy does.
        f"route add local {SERVICES} dev lo src {GATEWAY}")


class PodNetwork:
    """The network namespace of one pod, with an address that no pod had before."""

    _numbers = itertools.count(2)

    def __init__(self) -> None:
        number = next(self._numbers)
        self.address, self._name = str(PODS[number]), f"pod{number}"
        self.path = f"/run/netns/{self._name}"
        own = _hardware_address(self.address)
        _ip(f"netns add {self._name}", f"link add {self._name} type veth peer name eth0 address {own} netns {self._name}",
            f"link set {self._name} master {BRIDGE} up", f"neighbour add {self.address} lladdr {own} dev {BRIDGE} nud permanent")
        _ip("link set lo up", f"address add {self.address}/32 dev eth0", "link set eth0 up", f"route add default via {GATEWAY} dev eth0 onlink",
            f"neighbour add {GATEWAY} lladdr {_hardware_address(GATEWAY)} dev eth0 nud permanent", namespace=self._name)
        self._connected = True

    def set_connected(self, connected: bool) -> None:
        if connected != self._connected:
            _ip(f"link set {self._name} " + (f"master {BRIDGE}" if connected else "nomaster"))
            self._connected = connected

    def remove(self) -> None:
        _ip(f"link delete {self._name}", f"netns delete {self._name}")


class ServiceProxy:
    """Sends each new connection to a Service's address to one of its ready pods, at random. Open connections stay where they are."""

    def __init__(self) -> None:
        self._rules = ""

    def update(self, caches: Caches) -> None:
        translations, addresses = [], set()
        for service in caches.services.all():
            if service["spec"].get("clusterIP", "None") == "None":
                continue
            for port in service["spec"]["ports"]:
                targets = sorted((endpoint["addresses"][0], target["port"]) for one in caches.slices_of(service)
                                 for target in one.get("ports") or [] if target.get("name", "") == port.get("name", "")
                                 for endpoint in one.get("endpoints") or [] if endpoint["conditions"].get("ready"))
                match = f"ip daddr {service['spec']['clusterIP']} {port['protocol'].lower()} dport {port['port']}"
                for position, (address, number) in enumerate(targets):
                    translations.append(f"{match} numgen random mod {len(targets) - position} == 0 dnat to {address}:{number}")
                    addresses.add(address)
        # A pod that reaches itself through a Service must see another sender, or its replies would bypass the translation.
        hairpins = [f"ip saddr {address} ip daddr {address} masquerade" for address in sorted(addresses)]
        rules = "\n".join([
            "table ip services", "delete table ip services", "table ip services {", "chain translate {", *translations, "}",
            "chain from_pods { type nat hook prerouting priority -100; jump translate; }",
            "chain from_gateway { type nat hook output priority -100; jump translate; }",
            "chain hairpins { type nat hook postrouting priority 100;", *hairpins, "}",
            # Keeps connection tracking on, and so open connections translated, while no Service has a ready pod.
            "chain track { type filter hook forward priority 0; ct state established accept; }", "}", ""])
        if rules != self._rules:
            run("nft", "-f", "-", stdin=rules)
            self._rules = rules
