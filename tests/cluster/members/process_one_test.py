#!/usr/bin/env python3
"""conclaved as in a container: process 1, a read-only root without /tmp and /etc, and a user that has no name.

    process_one_test.py BIN_DIR
"""
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess

from harness import TIMEOUT, Member, MemberGroup, TestCase, main, wait_for

ENTER = """
mount --bind "$0" "$0"
for folder in /usr /proc /dev; do mount --rbind $folder "$0$folder"; done
mount --bind "$1" "$0/programs"
mount --bind "$2" "$0/data"
mount -o remount,bind,ro "$0"
shift 2
exec unshare --user --map-user=54321 --map-group=54321 --pid --fork --kill-child --root="$0" /programs/conclaved "$@"
"""


class Contained(Member):
    """To it, its directory is /data and `root` is /."""

    def __init__(self, group, name, flags):
        super().__init__(group, name, flags)
        self.root = group.directory / "root"
        for folder in (self.directory, *(self.root / mounted for mounted in ("usr", "proc", "dev", "programs", "data"))):
            folder.mkdir(parents=True)
        for link in ("lib", "lib64"):
            (self.root / link).symlink_to(f"usr/{link}")
        # The compiler's libraries may lie outside /usr, and the thread sanitizer does not start without its suppressions.
        libraries = subprocess.run(["ldd", self.programs / "conclaved"], check=True, capture_output=True, text=True).stdout
        outside = re.findall(r"=> /(?!usr/|lib/|lib64/)(.+) \(", libraries)
        for path in (*outside, *re.findall(r"suppressions=/(\S+)", os.environ.get("TSAN_OPTIONS", ""))):
            copy = self.root / os.path.normpath(path)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(pathlib.Path("/", path), copy)

    def command(self):
        flags = ["/data" if word == self.directory else word for word in super().command()[1:]]
        # The folder for a sanitizer's reports is outside the root, so they go to the member's output.
        options = [f"{name}={value} log_path=stderr" for name, value in os.environ.items() if name.endswith("SAN_OPTIONS")]
        return ["env", *options, "unshare", "--user", "--map-root-user", "--mount", "sh", "-ec", ENTER,
                self.root, self.programs, self.directory, *flags]

    def end(self, how=signal.SIGTERM):
        """Signals conclaved itself, and returns its exit code."""
        pid = int(pathlib.Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text())
        assert "\t1\nNSpgid" in pathlib.Path(f"/proc/{pid}/status").read_text(), "conclaved is not process 1"
        os.kill(pid, how)
        return self.process.wait(20)


class ProcessOneTest(TestCase):
    def member(self, *flags):
        return Contained(self.own(MemberGroup(self.programs, ["--preallocate-bytes", "1MiB"])), "n1", flags)

    def start_until_it_reads(self, member, name):
        """The file is a pipe that stays empty."""
        os.mkfifo(member.root / name)
        member.launch()
        writer = wait_for(f"{name} is opened", lambda: member.check_runs() and os.open(member.root / name, os.O_WRONLY | os.O_NONBLOCK), ignore=OSError)
        self.addCleanup(os.close, writer)

    def test_a_signal_ends_it_before_it_has_its_options(self):
        member = self.member("--config", "/config")
        self.start_until_it_reads(member, "config")
        self.assertEqual(member.end(), 128 + signal.SIGTERM)

    def test_a_signal_ends_it_while_it_waits_for_others(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            silent.settimeout(TIMEOUT)
            port = silent.getsockname()[1]
            member = self.member("--join", f"127.0.0.1:{port}")
            member.launch()
            with silent.accept()[0]:
                self.assertEqual(member.end(signal.SIGINT), 0)
            member.flags = ["--members", f"{member.group.member_list()},n2=127.0.0.1:{port}"]
            member.launch()
            member.await_output("waiting to start")
            self.assertEqual(member.end(), 0)

    def test_signals_while_it_restores_loads_and_runs_lose_nothing(self):
        source = self.member()
        source.start()
        source.group.await_ready()
        source.group.ctl("put", "k", "v")
        member = self.member("--restore-from", "/snapshot")
        source.group.ctl("snapshot", "save", member.root / "snapshot")
        self.assertEqual(source.end(), 0)
        self.assertIn("graceful shutdown complete", source.output())

        member.flags += ["--members", member.group.member_list(), "--backup-key-file", "/key"]
        self.start_until_it_reads(member, "key")
        self.assertEqual(member.end(), 0)
        del member.flags[-2:]
        for logged in ("from a backup", "starting", "starting"):
            member.launch()
            member.await_output(logged)
            self.assertEqual(member.end(), 0, member.output())
        member.start()
        member.group.await_ready()
        self.assertEqual(member.group.ctl("get", "k").stdout.split(), ["k", "v"])


if __name__ == "__main__":
    main()
