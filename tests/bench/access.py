"""Measure the cost of access control: puts by a user with a role, on three members, with
authentication alternately on and off.

The result is the median ratio of neighbouring measurements, because throughput on a shared machine
drifts from minute to minute.
"""
import argparse

from . import common, systems


def as_root(members: systems.Conclave, *words: object) -> None:
    members.ctl("--user", "root", "--password-file", members.directory / "password", *words)


def add_users(members: systems.Conclave) -> None:
    password = members.directory / "password"
    password.touch(0o600)
    password.write_text("bench of access control\n", encoding="ascii")
    as_root(members, "role", "add", "bench")
    as_root(members, "role", "grant", "bench", "readwrite", "--prefix", "bench/")
    for user in ("root", "bench"):
        as_root(members, "user", "add", user, "--password-file", password)
        as_root(members, "user", "grant", user, user)


def puts(members: systems.Conclave, state: str, options: argparse.Namespace) -> common.Figures:
    as_root(members, "auth", "enable" if state == "on" else "disable")
    report = members.load("put", "--user", "bench", "--password-file", members.directory / "password", "--clients", options.clients,
                          "--duration", options.seconds, "--warm-up", 0.3)
    return {f"puts a second, {options.clients} callers": report["ops_per_second"]}


def main() -> None:
    parser = common.command_line("access", __doc__, "programs", rounds=10, seconds=1.5)
    parser.add_argument("--clients", type=int, default=256, help="Number of concurrent clients (default: %(default)s)")
    options = parser.parse_args()
    with systems.Conclave(None, options.programs) as members:
        add_users(members)
        puts(members, "off", options)  # the warm-up
        print(common.comparison("access control", common.alternate(["on", "off"], options.rounds, lambda state: puts(members, state, options))))


if __name__ == "__main__":
    common.run_main(main)
