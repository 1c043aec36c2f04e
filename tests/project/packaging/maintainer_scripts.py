#!/usr/bin/env python3
"""Runs the packages' maintainer scripts on a directory that stands for a machine (DPKG_ROOT), with recorders for systemd's tools.

    maintainer_scripts.py ROOT
"""
import os
import pathlib
import re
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
        for part in ("deploy", "examples"):
            for unit in (TREE / part).rglob("*.service"):
                self.write(f"usr/lib/systemd/system/{unit.name}", unit.read_text())
        for tool in ("systemctl", "deb-systemd-invoke", "systemd-sysusers"):
            self.write(f"tools/{tool}", f'#!/bin/sh\necho {tool} "$@" >>"$DPKG_ROOT/calls"\n').chmod(0o755)
        self.write("calls", "")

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

    def drop_in(self, unit):
        return self.root / f"etc/systemd/system/{unit}.service.d/tls-files.conf"

    def credentials(self, unit):
        text = self.drop_in(unit).read_text() if self.drop_in(unit).exists() else ""
        return dict(re.findall(r"^LoadCredential=(.*):/etc/conclave/tls/(.*)$", text, re.M))

    def share_keys(self):
        for name in ("peer.key", "peer.key.old", "client.key", "ca.pem", "machine.key", "api.key", "checks/probe.pem"):
            self.write(f"etc/conclave/tls/{name}", name)
        self.write("etc/conclave/conclaved.toml", 'peer-key-file = "/run/credentials/conclaved.service/tls_peer.key"\n'
                   "peer-trusted-ca-file='/run/credentials/conclaved.service/tls_ca.pem'\n"
                   '# key-file = "/run/credentials/conclaved.service/tls_client.key"')
        self.write("etc/default/conclave-scheduler", 'export GLOBAL_FLAGS="--cacert tls_ca.pem \\\n  --key=tls_machine.key"\n'
                   "#AGENT_FLAGS=--key tls_peer.key\nAPI_FLAGS=--listen 127.0.0.1:7480 \\\n --tls-key tls_api.key\n")

    def test_an_upgrade_gives_each_unit_only_the_keys_that_it_names(self):
        self.share_keys()
        self.run_script("postinst", "conclaved.service", "configure", "0.1.0")
        self.run_script("postinst", SCHEDULER, "configure", "0.1.0")
        self.assertEqual(self.credentials("conclaved"), {"tls_peer.key": "peer.key", "tls_ca.pem": "ca.pem"})
        shared = {"tls_ca.pem": "ca.pem", "tls_machine.key": "machine.key"}
        self.assertEqual(self.credentials("conclave-scheduler-agent"), shared)
        self.assertEqual(self.credentials("conclave-scheduler-api"), {**shared, "tls_api.key": "api.key"})

    def test_keys_named_in_drop_ins_and_service_files_are_kept(self):
        self.share_keys()
        self.write("etc/conclave/services.d/web.json", '{"command":["curl","--cacert","tls_checks_probe.pem"]}')
        self.write("etc/systemd/system/conclave-discovery-dns.service.d/own.conf", "[Service]\nEnvironment=CONCLAVE_CACERT=%d/tls_ca.pem\n")
        self.run_script("postinst", "conclave-discovery-agent.service conclave-discovery-dns.service conclave-discovery-render.service", "configure", "0.1.0")
        self.assertEqual(self.credentials("conclave-discovery-agent"), {"tls_checks_probe.pem": "checks/probe.pem"})
        self.assertEqual(self.credentials("conclave-discovery-dns"), {"tls_ca.pem": "ca.pem"})
        self.assertFalse(self.drop_in("conclave-discovery-render").exists())

    def test_a_later_upgrade_keeps_what_the_operator_has_changed(self):
        self.share_keys()
        self.run_script("postinst", "conclaved.service", "configure", "0.1.0")
        self.drop_in("conclaved").write_text("edited")
        self.run_script("postinst", "conclaved.service", "configure", "0.1.0")
        self.assertEqual(self.drop_in("conclaved").read_text(), "edited")
        self.drop_in("conclaved").unlink()
        self.write("etc/conclave/tls/conclaved/peer.key", "moved")
        self.run_script("postinst", "conclaved.service", "configure", "0.1.0")
        self.assertFalse(self.drop_in("conclaved").exists())

    def test_an_upgrade_does_not_restart_the_member(self):
        said = self.run_script("postinst", "conclaved.service", "configure", "0.1.0", users="conclaved.conf")
        self.assertIn("conclavectl upgrade check", said)
        self.assertEqual(self.calls(), [f"systemd-sysusers --root={self.root} conclaved.conf", "systemctl --system daemon-reload"])

    def test_other_units_are_restarted_and_stopped_as_the_policy_allows(self):
        self.run_script("postinst", "locksmithd.service", "configure", "")
        self.assertEqual(self.calls(), ["systemctl --system daemon-reload"])
        self.run_script("postinst", "locksmithd.service", "configure", "0.1.0")
        self.assertEqual(self.calls()[2:], ["deb-systemd-invoke try-restart locksmithd.service"])
        self.run_script("prerm", "locksmithd.service", "upgrade", "0.2.0")
        self.run_script("prerm", "locksmithd.service", "remove")
        self.assertEqual(self.calls()[3:], ["systemctl --quiet is-active locksmithd.service", "deb-systemd-invoke stop locksmithd.service"])

    def test_a_reinstallation_starts_the_units_that_the_removal_stopped(self):
        units = "locksmithd.service locksmith-fleetlock.service"
        self.write("tools/systemctl", '#!/bin/sh\n[ "$*" != "--quiet is-active locksmith-fleetlock.service" ]\n')
        self.run_script("prerm", units, "remove")
        self.run_script("postrm", units, "remove")
        for _ in range(2):
            self.run_script("postinst", units, "configure", "0.2.0")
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
        self.run_script("postinst", SCHEDULER, "configure", "0.1.0")
        self.run_script("prerm", SCHEDULER, "remove")
        self.run_script("postrm", SCHEDULER, "remove")
        self.assertEqual(self.calls(), [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
