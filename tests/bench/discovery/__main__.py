"""Measure DNS throughput and latency on one CPU: conclave-discovery, and dnsmasq with the same answers
in its cache. dnsperf sends queries from another CPU.

Throughput is given per second of the server's CPU time, which other load hardly changes, and per
second of wall time. Latency is measured at a steady rate that both servers sustain.
"""
import argparse
import json
import os
import re
import tempfile

from harness import Failure, Group, free_ports, processes, processor_seconds, wait_for

from .. import common, systems
from . import churn

SERVER_PROCESSOR, CLIENT_PROCESSOR = 0, 1
OPERATIONS_MAX = 128  # of a transaction
SYSTEMS = ("conclave-discovery", "dnsmasq")


def on_processor(number: int, command: list[str]) -> list[str]:
    return ["taskset", "--cpu-list", str(number), *command]


def figure(said: str, name: str) -> float:
    """One that dnsperf tells by this name."""
    found = re.search(rf"{name}:\s+([\d.]+)", said)
    if found is None:
        raise Failure(f"dnsperf printed no '{name}': {said}")
    return float(found[1])


class Servers(Group):
    """A cluster with services, and two DNS servers that know them."""

    def __init__(self, members: systems.Conclave, directory: str, options: argparse.Namespace) -> None:
        super().__init__(directory)
        self.start_options["start_new_session"] = True
        self.members, self.options = members, options
        self.ports = dict(zip(SYSTEMS, free_ports(2)))
        self.questions = self.directory / "questions"

    def register(self) -> None:
        """Writes what agents would: a key for each instance."""
        names = [f"service{number}" for number in range(self.options.services)]
        records = [(f"/conclave/service/{name}//{i}", json.dumps({"address": f"10.0.{number % 250}.{i + 1}", "port": 80}))
                   for number, name in enumerate(names) for i in range(self.options.instances)]
        for start in range(0, len(records), OPERATIONS_MAX):
            puts = "".join(f"put {key} {json.dumps(value)}\n" for key, value in records[start:start + OPERATIONS_MAX])
            self.members.ctl("txn", input="\n" + puts)
        self.questions.write_text("".join(f"{name}.service.conclave. A\n" for name in names), encoding="ascii")

    def await_ready(self) -> None:
        port = self.ports["conclave-discovery"]
        # Answers may be kept for an hour, so dnsmasq needs to ask once.
        self.spawn("conclave-discovery", on_processor(SERVER_PROCESSOR, [
            self.members.program("conclave-discovery"), "--endpoints", self.members.endpoints(), "dns", "--listen", f"127.0.0.1:{port}",
            "--ttl", "3600", "--rate", "0"]))
        self.spawn("dnsmasq", on_processor(SERVER_PROCESSOR, [
            "dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--pid-file", "--user=", "--group=",
            f"--server=127.0.0.1#{port}", f"--port={self.ports['dnsmasq']}", "--listen-address=127.0.0.1", "--bind-interfaces", "--cache-size=10000"]))
        for system in SYSTEMS:  # afterwards dnsmasq has every name in its cache
            wait_for(f"{system} knows all services", lambda: f"NOERROR {self.options.services} (100.00%)" in self.ask(system, "-n", "1", "-t", "1"),
                     ignore=Failure)

    def ask(self, system: str, *words: str) -> str:
        command = ["dnsperf", "-s", "127.0.0.1", "-p", str(self.ports[system]), "-d", str(self.questions), *words]
        return common.run(*on_processor(CLIENT_PROCESSOR, command), timeout=120)

    def speed(self, system: str) -> tuple[float, float]:
        """Answers for each second of the server's processor time, and of the clock."""
        pid = self[system].pid
        before = processor_seconds(pid)
        said = self.ask(system, "-l", str(self.options.seconds), "-q", "200", "-c", "8")
        spent = processor_seconds(pid) - before
        return figure(said, "Queries completed") / spent, figure(said, "Queries per second")

    def latencies(self, system: str) -> list[float]:
        """Milliseconds of single questions, sorted."""
        said = self.ask(system, "-v", "-l", str(self.options.seconds), "-Q", str(self.options.steady), "-c", "8")
        return sorted(1000 * float(line.split()[-1]) for line in said.splitlines() if line.startswith("> NOERROR"))

    def measure(self, system: str) -> common.Figures:
        times = self.latencies(system)
        rate, clock_rate = self.speed(system)
        return {"answers per second of processor time": rate, "answers a second": clock_rate,
                "p50, ms": times[len(times) // 2], "p99, ms": times[len(times) * 99 // 100]}


def print_speed(directory: str, options: argparse.Namespace) -> None:
    with systems.Conclave(directory, options.programs) as members:
        servers = Servers(members, directory, options)
        servers.register()
        with servers:
            found = common.alternate(SYSTEMS, options.rounds, servers.measure)
    print(common.comparison(f"{options.services} names with {options.instances} addresses each", found))


def main() -> int:
    parser = common.command_line("discovery", __doc__, "programs", seconds=3)
    parser.add_argument("--rounds", type=int, default=5, help="Number of rounds; 0 runs only the churn test (default: %(default)s)")
    parser.add_argument("--services", type=int, default=200, help="Number of services (default: %(default)s)")
    parser.add_argument("--instances", type=int, default=3, help="Instances per service (default: %(default)s)")
    parser.add_argument("--steady", type=int, default=5000, help="Queries per second while latency is measured (default: %(default)s)")
    parser.add_argument("--churn", type=float, default=200, help="Changes per second in the churn test (default: %(default)s)")
    parser.add_argument("--churn-instances", type=int, default=10000, help="Number of instances in the churn test (default: %(default)s)")
    parser.add_argument("--churn-seconds", type=float, default=20, help="Length of the churn test, in seconds (default: %(default)s)")
    options = parser.parse_args()
    options.programs = os.path.abspath(options.programs)
    processes.end_on_signals(options.rounds * options.seconds * 10 + options.churn_seconds + 480)
    with tempfile.TemporaryDirectory(prefix="conclave-bench-") as directory:
        if options.rounds > 0:
            print_speed(directory, options)
        if options.churn_seconds > 0:
            churn.measure(directory, options)
    return 0


if __name__ == "__main__":
    common.run_main(main)
