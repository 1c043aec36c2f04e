#!/usr/bin/env python3
"""Runs the packages' maintainer scripts on a directory that stands for a machine (DPKG_ROOT), with recorders for systemd's tools.

    maintainer_scripts.py ROOT
"""
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

TREE = pathlib.Path(sys.argv[1])
SCHEDULER = "conclave-scheduler.service conclave-scheduler-agent.service conclave-scheduler-api.service"


class MaintainerScripts(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="conclave-package-")
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        (self.root / "run/systemd/system").mkdir(parents=True)
        for tool in ("systemctl", "deb-systemd-invoke", "systemd-sysusers"):
            self.write(f"tools/{tool}", f'#!/bin/sh\necho {tool} "$@" >>"$DPKG_ROOT/calls"\n').chmod(0o755)
        self.write("calls", "")
        self.write("usr/libexec/conclave-locksmith/after-action", (TREE / "examples/locksmith/deploy/after-action").read_text()).chmod(0o755)

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def run_script(self, name, units, *arguments, users=""):
        script = (TREE / f"deploy/debian/{name}.in").read_text().replace("@UNITS@", units).replace("@USERS@", users)
        environment = {**os.environ, "DPKG_ROOT": str(self.root), "PATH": f"{self.root}/tools:{os.environ['PATH']}"}
        ran = subprocess.run(["sh", self.write(name, script), *arguments], env=environment, capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual((ran.returncode, ran.stderr), (0, ""))
        return ran.stdout

    def calls(self):
        return (self.root / "calls").read_text().splitlines()

    def test_an_upgrade_does_not_restart_the_member(self):
        said = self.run_script("postinst", "conclaved.service", "configure", "0.6.0", users="conclaved.conf")
        self.assertIn("conclavectl upgrade check", said)
        self.assertEqual(self.calls(), [f"systemd-sysusers --root={self.root} conclaved.conf", "systemctl --system daemon-reload"])

    def test_other_units_are_restarted_and_stopped_as_the_policy_allows(self):
        self.run_script("postinst", "locksmithd.service", "configure", "")
        self.assertEqual(self.calls(), ["systemctl --system daemon-reload"])
        self.run_script("postinst", "locksmithd.service", "configure", "0.6.0")
        self.assertEqual(self.calls()[2:], ["deb-systemd-invoke try-restart locksmithd.service"])
        self.run_script("prerm", "locksmithd.service", "upgrade", "0.7.0")
        self.run_script("prerm", "locksmithd.service", "remove")
        self.assertEqual(self.calls()[3:], ["systemctl --quiet is-active locksmithd.service", "deb-systemd-invoke stop locksmithd.service"])

    def test_a_reinstallation_starts_the_units_that_the_removal_stopped(self):
        units = "locksmithd.service locksmith-fleetlock.service"
        self.write("tools/systemctl", '#!/bin/sh\n[ "$*" != "--quiet is-active locksmith-fleetlock.service" ]\n')
        self.run_script("prerm", units, "remove")
        self.run_script("postrm", units, "remove")
        for _ in range(2):
            self.run_script("postinst", units, "configure", "0.6.0")
        self.assertEqual([call for call in self.calls() if " start " in call], ["deb-systemd-invoke start locksmithd.service"])

    def test_only_a_purge_disables_a_unit(self):
        own, other = (self.write(f"etc/systemd/system/multi-user.target.wants/{name}.service", "") for name in ("locksmithd", "conclaved"))
        self.run_script("prerm", "locksmithd.service", "remove")
        self.run_script("postrm", "locksmithd.service", "remove")
        self.assertTrue(own.exists())
        self.assertNotIn("disable", " ".join(self.calls()))
        self.run_script("postrm", "locksmithd.service", "purge")
        self.assertEqual((own.exists(), other.exists(), list(self.root.glob("var/lib/misc/*"))), (False, True, []))

    def test_a_machine_without_a_running_systemd_is_left_alone(self):
        shutil.rmtree(self.root / "run")
        self.run_script("postinst", SCHEDULER, "configure", "0.6.0")
        self.run_script("prerm", SCHEDULER, "remove")
        self.run_script("postrm", SCHEDULER, "remove")
        self.assertEqual(self.calls(), [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
