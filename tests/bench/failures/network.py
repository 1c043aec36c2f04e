"""Hosts as network namespaces, around a router that drops, delays or throttles packets. No route leads out."""
import json
import os
import subprocess
from collections.abc import Iterable

from harness import Failure, processes

CLIENTS, ROUTER = 0, -1  # Members are the hosts from 1 on. This process runs on the clients' host.
Links = set[tuple[int, int]]  # source and target

LATE_TABLE = 9  # the routing table that leads through late_packets.c
ADD_LATE_DEVICE = """sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0
                     ip tuntap add late mode tun vnet_hdr
                     ip link set late up txqueuelen 20000"""


def address(host: int) -> str:
    return f"10.77.{host}.2"


def start_and_await_line(command: list[str]) -> int:
    """Returns the pid of a process that ends with this one."""
    process = processes.start(command, stdout=subprocess.PIPE)
    if process.stdout is None or not process.stdout.readline():
        raise Failure(f"{' '.join(command)} did not start")
    return process.pid


class Network:
    def __init__(self, members: range, late_packets: str) -> None:
        self._late_packets = late_packets
        self._pids = {host: start_and_await_line(["unshare", "--net", "sh", "-c", "echo; exec sleep infinity"]) for host in (ROUTER, *members)}
        self._pids[CLIENTS] = os.getpid()
        self._run(ROUTER, "sysctl -qw net.ipv4.ip_forward=1", ADD_LATE_DEVICE, f"ip route add default dev late table {LATE_TABLE}",
                  "nft 'add table faults; add chain faults drops { type filter hook forward priority 0; }'")
        for host in CLIENTS, *members:
            gateway = f"10.77.{host}.1"
            self._run(ROUTER, f"ip link add v{host} type veth peer name eth netns {self._pids[host]}",
                      f"ip addr add {gateway}/24 dev v{host}", f"ip link set v{host} up")
            self._run(host, "ip link set lo up", f"ip addr add {address(host)}/24 dev eth", "ip link set eth up",
                      f"ip route add 10.77.0.0/16 via {gateway} congctl cubic")

    def on(self, host: int, *command: str) -> list[str]:
        return ["nsenter", "--net", "--target", str(self._pids[host]), *command]

    def drop(self, links: Links, match: str = "") -> None:
        """`match` is an expression of nftables. All links fail at the same moment."""
        rules = ";".join(f"add rule faults drops iifname v{source} ip daddr {address(target)} {match} drop" for source, target in links)
        self._run(ROUTER, f"nft '{rules}'")

    def stop_dropping(self) -> None:
        self._run(ROUTER, "nft flush chain faults drops")

    def delay(self, links: Links, ms: float) -> None:
        """A network can have only one delay. `set_late` changes the links that it applies to."""
        start_and_await_line(self.on(ROUTER, self._late_packets, str(ms)))
        self.set_late(links)

    def set_late(self, links: Links) -> None:
        self._run(ROUTER, f"ip rule flush table {LATE_TABLE}",
                  *(f"ip rule add iif v{source} to {address(target)} table {LATE_TABLE}" for source, target in links))

    def throttle(self, hosts: Iterable[int], mbit: int) -> None:
        """Limits what each of these hosts receives in a second."""
        self._run(ROUTER, *(f"tc qdisc add dev v{host} root tbf rate {mbit}mbit burst 256k latency 100ms" for host in hosts))

    def bytes_sent_to(self, host: int) -> int:
        return json.loads(self._run(ROUTER, f"ip -j -s link show v{host}"))[0]["stats64"]["tx"]["bytes"]

    def _run(self, host: int, *lines: str) -> str:
        return subprocess.check_output(self.on(host, "sh", "-ec", "\n".join(lines)), text=True)
