#!/usr/bin/env python3
"""mixed_test.py BIN [TEST...]: the x86-64 programs in BIN work with the arm64 archive, wheel and image in BIN/../arm64, under QEMU.

The upgrade tests compare two builds with every kind of state, so tests/cluster/upgrade must be on PYTHONPATH.
"""
import json
import pathlib
import subprocess
import tarfile
import zipfile

import backup
import directory
import record
import snapshots
from emulator import QEMU, emulated_programs, only_file
from harness import TIMEOUT, Cluster, TestCase, main

PYTHON_CLIENT = """
import platform, ssl, sys
import conclave
ssl.create_default_context()
with conclave.Client(sys.argv[1]) as client:
    client.put("machine", platform.machine())
"""


class MixedTest(TestCase):
    def setUp(self) -> None:
        super().setUp()
        self.build = self.programs.parent / "arm64"
        self.x86, self.arm = str(self.programs), str(emulated_programs(self.build, self.folder))

    def run_emulated(self, root: pathlib.Path, *command: str | pathlib.Path) -> None:
        ran = subprocess.run([*QEMU, "-L", root, *command], cwd=self.folder, capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual(ran.returncode, 0, f"{command}: {ran.stdout}{ran.stderr}")

    def test_snapshots_from_x86_to_arm(self) -> None:
        snapshots.check(self.x86, self.arm, upgraded=(snapshots.RECEIVER,))

    def test_snapshots_from_arm_to_x86(self) -> None:
        snapshots.check(self.x86, self.arm, upgraded=snapshots.SENDERS)

    def check_files(self, writer: str, reader: str) -> None:
        data, backups = self.folder / "directory.tar.xz", self.folder / "backups.tar.xz"
        record.record(writer, data, backups, may_checkpoint=writer == self.arm)  # emulation may take longer than the interval
        directory.check(reader, data)
        backup.check(reader, backups)

    def test_directory_and_backups_from_x86_to_arm(self) -> None:
        self.check_files(self.x86, self.arm)

    def test_directory_and_backups_from_arm_to_x86(self) -> None:
        self.check_files(self.arm, self.x86)

    def test_the_archive_has_the_libraries_of_the_root(self) -> None:
        listing = only_file(self.folder, "conclave-*/share/doc/conclave/libraries.txt").read_text()
        for source in ("glibc", "openssl", "jemalloc", "wiredtiger"):
            self.assertIn(f"\n{source} ", listing)
        self.assertNotIn("cross", listing, "the cross compiler's libraries get no security updates")

    def test_the_wheel_writes_to_an_x86_member(self) -> None:
        with zipfile.ZipFile(only_file(self.build / "packages", "*manylinux*_aarch64.whl")) as wheel:
            wheel.extractall(self.folder)
        root = self.build / "python"
        with Cluster(self.x86, members=1) as cluster:
            self.run_emulated(root, root / "usr/bin/python3", "-E", "-c", PYTHON_CLIENT, cluster.endpoints())
            self.assertEqual(cluster.ctl("get", "machine").stdout.split(), ["machine", "aarch64"])

    def test_every_program_of_the_image_starts(self) -> None:
        with tarfile.open(self.build / "conclave-image.tar") as image:
            image.extractall(self.folder)
        manifest = json.loads((self.folder / "manifest.json").read_text())[0]
        self.assertEqual(json.loads((self.folder / manifest["Config"]).read_text())["architecture"], "arm64")
        root = self.folder / "root"
        with tarfile.open(self.folder / manifest["Layers"][0]) as layer:
            layer.extractall(root)
        programs = list((root / "usr/bin").iterdir())
        self.assertIn(root / "usr/bin/conclaved", programs)
        for program in programs:
            self.run_emulated(root, program, "--help")


if __name__ == "__main__":
    main()
