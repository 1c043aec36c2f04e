#!/usr/bin/env python3
"""Reboots the machines of a group one at a time.

    reboot.py start -- systemctl reboot    waits for a slot, then runs the command
    reboot.py finish                       after the reboot, once the machine is healthy: frees the slot

`start` also waits while the group's reboot window is closed, and while the group is paused or frozen.
A machine that does not come back keeps its slot, so a bad update stops at the first machine.
"""
import argparse
import subprocess
import sys

import conclave


def start(lock: conclave.RebootLock, command: list[str]) -> None:
    if lock.acquire("reboot.py").has_rebooted:
        sys.exit("reboot.py: this machine still has the slot of its last reboot; run `reboot.py finish` first")
    try:
        subprocess.run(command, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        # A command that died of a signal may have been ended by the shutdown that it began.
        if isinstance(error, OSError) or error.returncode > 0:
            lock.evict()
        sys.exit(f"reboot.py: {error}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--group", default="default")
    parser.add_argument("--machine", help="default: /etc/machine-id")
    parser.add_argument("--boot", help="default: the kernel's boot id")
    verbs = parser.add_subparsers(dest="verb", required=True)
    verbs.add_parser("start").add_argument("command", nargs="+")
    verbs.add_parser("finish")
    arguments = parser.parse_args()

    with conclave.Client() as client:
        lock = client.reboot_lock(arguments.group, machine=arguments.machine, boot=arguments.boot)
        if arguments.verb == "start":
            start(lock, arguments.command)
        else:
            lock.release()


if __name__ == "__main__":
    try:
        main()
    except conclave.Error as error:
        sys.exit(f"reboot.py: {error}")
