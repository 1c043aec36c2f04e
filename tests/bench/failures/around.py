"""Runs any command, such as a test, with the flushes and round trips of a cloud."""
import argparse
import subprocess

from harness.processes import LIBC

from .network import ADD_LATE_DEVICE, LATE_TABLE, start_and_await_line
from .tools import LATE_PACKETS, build_late_packets

CLONE_NEWNET = 0x40000000
# Packets that processes send (iif lo) take the detour. When they come back from the device, the local table delivers them.
DELAY_LOOPBACK = f"""ip link set lo up
                     {ADD_LATE_DEVICE}
                     sysctl -qw net.ipv4.conf.late.route_localnet=1 net.ipv4.conf.late.accept_local=1
                     ip link set late mtu 65000
                     ip route add 127.0.0.0/8 dev late src 127.0.0.1 table {LATE_TABLE}
                     ip rule add priority 20 table local
                     ip rule add priority 10 iif lo table {LATE_TABLE}
                     ip rule delete priority 0"""


def run(options: argparse.Namespace, command: list[str]) -> int:
    if options.rtt_ms:
        build_late_packets()
        if LIBC.unshare(CLONE_NEWNET) != 0:
            raise SystemExit("cannot create a network namespace; run as root, or with --rtt-ms 0")
        subprocess.run(["sh", "-ec", DELAY_LOOPBACK], check=True)
        start_and_await_line([LATE_PACKETS, str(options.rtt_ms / 2)])
    if options.flush_ms:
        command = [str(options.bin / "conclave-slow-disk"), str(round(options.flush_ms * 1000)), *command]
    return subprocess.call(command)
