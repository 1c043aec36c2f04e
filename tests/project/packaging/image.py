#!/usr/bin/env python3
"""Builds the container image, checks its contents, and runs the members of the Compose file in it on a read-only root.

    image.py BIN_DIR [TEST...]
"""
import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile
import unittest

import yaml

from harness import TIMEOUT, Group, TestCase, main, require, wait_for

TREE = pathlib.Path(__file__).resolve().parents[3]
BUILD = [sys.executable, TREE / "deploy/image/build_image.py"]
COMPOSE = yaml.safe_load((TREE / "deploy/compose/compose.yaml").read_text())
ISOLATED = ["unshare", "--user", "--map-root-user", "--net", "--mount"]
# ROOT VOLUME HOSTS COMMAND...: what a container runtime does, in a mount namespace of the command's own.
ENTER = """mount --bind "$1" "$1" && mount -o remount,bind,ro "$1" && mount --rbind /proc "$1/proc" && mount --bind "$2" "$1/data" &&
mount --bind "$3" "$1/etc/hosts" && root=$1 && shift 3 && exec unshare --root "$root" --wd /data "$@" """


class Image(TestCase):
    @classmethod
    def setUpClass(cls):
        scratch = tempfile.TemporaryDirectory(prefix="conclave-image-")
        cls.addClassCleanup(scratch.cleanup)
        cls.scratch = pathlib.Path(scratch.name)
        cls.archive = cls.scratch / "image.tar"
        subprocess.run([*BUILD, cls.programs.parent, cls.archive], check=True)
        cls.version = re.search(r"project\(conclave VERSION (\S+)", (TREE / "CMakeLists.txt").read_text())[1]
        layout = cls.scratch / "layout"
        with tarfile.open(cls.archive) as archive:
            archive.extractall(layout)
        subprocess.run(["umoci", "unpack", "--rootless", "--image", f"{layout}:{cls.version}", cls.scratch / "bundle"], check=True)
        cls.root = cls.scratch / "bundle/rootfs"
        (cls.docker,) = json.loads((layout / "manifest.json").read_text())
        (cls.descriptor,) = json.loads((layout / "index.json").read_text())["manifests"]
        cls.config = json.loads((layout / cls.docker["Config"]).read_text())["config"]
        with tarfile.open(layout / cls.docker["Layers"][0]) as layer:
            cls.entries = {entry.name: entry for entry in layer}

    def test_it_has_at_most_62_mb(self):
        self.assertLessEqual(self.archive.stat().st_size, 62_000_000)

    def test_another_build_gives_the_same_bytes(self):
        again = self.folder / "again.tar"
        subprocess.run([*BUILD, self.programs.parent, again], check=True, umask=0o077, env={**os.environ, "TZ": "Asia/Tokyo", "PYTHONHASHSEED": "7"})
        self.assertTrue(again.read_bytes() == self.archive.read_bytes())

    def test_chart_and_compose_file_name_this_image(self):
        name = self.descriptor["annotations"]["io.containerd.image.name"]
        chart, values = (yaml.safe_load((TREE / "deploy/helm/conclave" / file).read_text()) for file in ("Chart.yaml", "values.yaml"))
        self.assertEqual(self.docker["RepoTags"], [name])
        self.assertEqual(f"{values['image']['repository']}:{chart['appVersion']}", name)
        self.assertEqual({service["image"] for service in COMPOSE["services"].values()}, {name})

    def test_the_containerfile_has_the_same_settings(self):
        last_stage = (TREE / "Containerfile").read_text().split("FROM scratch\n")[1]
        lines = dict(line.split(" ", 1) for line in last_stage.splitlines())
        self.assertEqual({"User": lines["USER"], "Env": lines["ENV"].split(), "WorkingDir": lines["WORKDIR"], "Entrypoint": json.loads(lines["ENTRYPOINT"]),
                          "ExposedPorts": {f"{port}/tcp": {} for port in lines["EXPOSE"].split()}, "Labels": self.config["Labels"]}, self.config)

    def test_its_user_is_not_root_and_owns_only_the_volume(self):
        self.assertEqual(self.config["User"], "65532:65532")
        self.assertEqual({name: entry.uid for name, entry in self.entries.items() if entry.uid}, {"data": 65532})
        self.assertEqual([name for name, entry in self.entries.items() if not entry.issym() and entry.mode not in (0o644, 0o755)], [])

    def test_it_has_no_other_programs(self):
        executable = [name for name, entry in self.entries.items() if entry.isfile() and entry.mode & 0o111 and ".so" not in name]
        self.assertEqual(executable, [f"usr/bin/{name}" for name in (
            "conclave-discovery", "conclave-kubernetes", "conclave-restore", "conclave-scheduler", "conclavectl", "conclaved", "locksmith-fleetlock",
            "locksmithctl", "locksmithd", "rm", "tar")])

    def test_it_has_public_authorities_time_zones_and_licences(self):
        public = len(list(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt")))
        self.assertEqual((self.root / "etc/ssl/certs/ca-certificates.crt").read_text().count("BEGIN CERTIFICATE"), public)
        self.assertEqual((self.root / "usr/share/zoneinfo/Europe/Berlin").read_bytes()[:4], b"TZif")
        self.assertEqual([name for name, entry in self.entries.items() if entry.issym() and not (self.root / name).resolve(True).is_relative_to(self.root)], [])
        for package in ("conclave", "libc6", "libasio-dev", "libssl-dev", "curl"):
            self.assertIn(f"usr/share/doc/{package}/copyright", self.entries)

    def test_a_missing_program_is_an_error_and_leaves_no_archive(self):
        done = subprocess.run([*BUILD, self.folder, self.folder / "image.tar"], capture_output=True, text=True)
        self.assertEqual((done.returncode, list(self.folder.iterdir())), (1, []))
        self.assertRegex(done.stderr, "cannot make the image: .*conclaved")

    def in_container(self, name, *command):
        """The members share one network here, so each listens on a loopback address of its own."""
        def own(text):
            return re.sub(r"^(0\.0\.0\.0|127\.0\.0\.1):", f"127.0.1.{name[1:]}:", text)

        service = COMPOSE["services"][name]
        self.assertEqual(service["volumes"], [f"{name}:/data"])
        (self.folder / name).mkdir(exist_ok=True)
        variables = [f"{key}={own(value)}" for key, value in service["environment"].items()]
        return ["env", "-i", *self.config["Env"], *variables, "CONCLAVED_PREALLOCATE_BYTES=1MiB", "unshare", "--mount", "sh", "-c", ENTER, "sh",
                self.root, self.folder / name, self.folder / "hosts", *map(own, command)]

    def run_in(self, name, *command):
        return subprocess.run(self.in_container(name, *command), capture_output=True, text=True, timeout=2 * TIMEOUT)

    def test_the_members_of_the_compose_file_form_a_cluster(self):
        if "CONCLAVE_TEST_ISOLATED" not in os.environ:
            raise unittest.SkipTest("this system forbids user namespaces")
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        (self.folder / "hosts").write_text("".join(f"127.0.1.{name[1:]} {name}\n" for name in COMPOSE["services"]))
        members = self.own(Group(self.folder))
        for name in COMPOSE["services"]:
            members.spawn(name, self.in_container(name, *self.config["Entrypoint"]))
        for name, service in COMPOSE["services"].items():
            wait_for(f"{name} is healthy", lambda: members[name].check_runs() and self.run_in(name, *service["healthcheck"]["test"][1:]).returncode == 0)
        ctl = ["conclavectl", "--timeout", f"{TIMEOUT:g}"]
        put = self.run_in("n1", *ctl, "put", "greeting", "hello")
        self.assertEqual(put.returncode, 0, put.stderr)
        self.assertIn("hello", self.run_in("n3", *ctl, "--endpoints", "n3:7400", "get", "greeting").stdout)
        for program in ("conclave-restore", "conclave-discovery", "conclave-scheduler", "locksmith-fleetlock", "locksmithctl"):
            self.assertIn(self.version, self.run_in("n1", program, "--version").stdout)
        for program in ("tar", "rm"):
            self.assertIn("GNU", self.run_in("n1", program, "--version").stdout)


if __name__ == "__main__":
    require("umoci", "ip")
    if "CONCLAVE_TEST_ISOLATED" not in os.environ and subprocess.run([*ISOLATED, "true"]).returncode == 0:
        os.execvpe(ISOLATED[0], [*ISOLATED, sys.executable, *sys.argv], {**os.environ, "CONCLAVE_TEST_ISOLATED": "1"})
    main()
