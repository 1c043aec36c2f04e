"""Measure the cost of access control: puts by a user with a role, on three members, with
authentication alternately on and off.

The result is the median ratio of neighbouring measurements, because throughput on a shared machine
drifts from minute to minute.
"""
import argparse
import json
import pathlib
import statistics
import subprocess
import tempfile
from typing import Any

from ..compare import conclave

TIMEOUT_SECONDS = 60


class Admin:
    """Root of the cluster."""

    def __init__(self, members: Any, directory: pathlib.Path) -> None:
        self.members = members
        self.password = directory / "password"
        self.password.write_text("bench of access control\n", encoding="ascii")
        self.password.chmod(0o600)

    def run(self, *words: str) -> None:
        command = [self.members.program("conclavectl"), "--endpoints", self.members.endpoints(), "--user", "root",
                   "--password-file", str(self.password), *words]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL, timeout=TIMEOUT_SECONDS)

    def prepare(self) -> None:
        for user in ("root", "bench"):
            self.run("user", "add", user, "--password-file", str(self.password))
        self.run("user", "grant", "root", "root")
        self.run("role", "add", "bench")
        self.run("role", "grant", "bench", "readwrite", "--prefix", "bench/")
        self.run("user", "grant", "bench", "bench")


def puts(members: Any, admin: Admin, options: argparse.Namespace) -> float:
    command = [members.program("conclave-bench"), "put", "--endpoints", members.endpoints(), "--user", "bench", "--password-file",
               str(admin.password), "--clients", str(options.clients), "--duration", str(options.seconds), "--warm-up", "0.3", "--json"]
    ran = subprocess.run(command, check=True, capture_output=True, text=True, timeout=TIMEOUT_SECONDS + options.seconds)
    report = json.loads(ran.stdout)
    if report["errors"]:
        raise SystemExit(f"{report['errors']} puts failed: {ran.stderr}")
    return float(report["ops_per_second"])


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench access", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--clients", type=int, default=256, help="Number of concurrent clients (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=10, help="Number of rounds (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default=1.5, help="Length of each measurement, in seconds (default: %(default)s)")
    parser.add_argument("--programs", default="build/bin", help="Directory of conclave's programs (default: %(default)s)")
    options = parser.parse_args()
    ratios = []
    with tempfile.TemporaryDirectory(prefix="conclave-bench-") as name, conclave.Conclave(name, options.programs) as members:
        admin = Admin(members, pathlib.Path(name))
        admin.prepare()
        puts(members, admin, options)
        print("| round | off | on | ratio |\n|---|---|---|---|")
        for number in range(1, options.rounds + 1):
            rates = {}
            for state in ("disable", "enable") if number % 2 else ("enable", "disable"):
                admin.run("auth", state)
                rates[state] = puts(members, admin, options)
            ratios.append(rates["enable"] / rates["disable"])
            print(f"| {number} | {rates['disable']:,.0f}/s | {rates['enable']:,.0f}/s | {ratios[-1]:.2f} |", flush=True)
    print(f"\nWith access control on, puts of {options.clients} callers reach {statistics.median(ratios):.2f} of the rate without.")


if __name__ == "__main__":
    main()
