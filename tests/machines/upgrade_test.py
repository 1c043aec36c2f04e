"""The upgrade from the packages of the last release."""
import pathlib

from fleet.case import CREDENTIALS, MEMBER_SETTINGS, TTL_SECONDS, MachineTest, identity, locksmith_settings, member_settings, member_tls, toml
from fleet.guest import slow_wait
from fleet.packages import released_packages
from fleet.recorder import COMMAND as REPORT
from harness import Certificates
from member_test import served_certificate

RESTARTED = ["locksmithd", "conclave-scheduler", "conclave-scheduler-agent", "conclave-discovery-agent"]
KEYS = "/etc/conclave/tls"
MEMBER_KEYS = f"{KEYS}/conclaved"
TLS_FLAGS = "GLOBAL_FLAGS=--cacert tls_ca.pem --cert tls_own.pem --key tls_own.key\n"
JOB = f"{REPORT} started; until [ -e /run/go-on ]; do sleep 3; done"


class Upgrade(MachineTest):
    @classmethod
    def packages(cls):
        return released_packages()

    def start_release(self, certificates):
        guest = self.guest
        guest.write({**identity(certificates, "g1", MEMBER_KEYS), f"{MEMBER_KEYS}/crl.pem": certificates.revocation_list()}, 0o600)
        guest.write({MEMBER_SETTINGS: member_settings(guest, {**member_tls(), "client-crl-file": f"{CREDENTIALS}/tls_crl.pem"})})
        guest.write({path: data for unit in RESTARTED for path, data in identity(certificates, "ann", f"{KEYS}/{unit}").items()}, 0o600)
        own = f"{KEYS}/locksmithd"
        guest.write({"/etc/default/locksmithd": locksmith_settings(NOTIFY_COMMAND=None, CA_FILE=f"{own}/ca.pem", CERT_FILE=f"{own}/own.pem", KEY_FILE=f"{own}/own.key"),
                     "/etc/default/conclave-scheduler": f"{TLS_FLAGS}AGENT_FLAGS=--ttl {TTL_SECONDS}\nSCHEDULER_FLAGS=--agent-ttl {TTL_SECONDS}\n",
                     "/etc/default/conclave-discovery": f"{TLS_FLAGS}AGENT_FLAGS=--address {guest.address} --ttl {TTL_SECONDS}\n",
                     "/etc/conclave/services.d/web.toml": toml({"name": "web", "port": 80})})
        guest.run(f"systemctl enable --now conclaved {' '.join(RESTARTED)}")

    def await_service(self):
        slow_wait("the service is published", lambda: f"{self.guest.address}:80" in self.call("conclave-discovery", "render", "--template", "haproxy", "--tag", "*"))

    def pids(self):
        return {unit: self.guest.run(f"systemctl show --value -p MainPID {unit}") for unit in ("conclaved", *RESTARTED)}

    def check_reload_renews(self, certificates):
        certificates.issue("g1", f"IP:{self.guest.address},IP:127.0.0.1")
        self.guest.write(identity(certificates, "g1", MEMBER_KEYS), 0o600)
        self.guest.run("systemctl reload conclaved")
        self.assertEqual(served_certificate(self.guest, certificates), pathlib.Path(certificates.certificate("g1")).read_text())

    def test_upgrade_keeps_data_settings_and_jobs(self):
        guest, certificates = self.guest, Certificates(self.folder, "ann")
        certificates.issue("g1", f"IP:{guest.address},IP:127.0.0.1")
        self.log_in(certificates, "ann")
        self.start_release(certificates)
        self.await_writable()
        self.call("conclavectl", "put", "old", "kept")
        self.call("conclave-scheduler", "submit", "--id", "long", "--attempts", 1, "--", "bash", "-c", JOB)
        slow_wait("the job starts", lambda: self.recorder.reports("started"))
        self.await_service()
        self.await_machine(guest, present=True)

        before = self.pids()
        self.assertIn("conclaved was not restarted", self.install(guest, self.new_packages))
        self.assertEqual([unit for unit, pid in self.pids().items() if pid not in (before[unit], "0")], RESTARTED)
        self.assertEqual(guest.system_state(), "running")
        guest.run("touch /run/go-on")
        slow_wait("the job ends", lambda: self.job("long")["phase"] in ("succeeded", "dead"), details=lambda: self.job("long"))
        self.assertEqual(self.job("long")["phase"], "succeeded", self.job("long"))
        self.assertEqual(len(self.recorder.reports("started")), 1)

        # The old member runs under the new unit.
        self.check_reload_renews(certificates)

        boot = guest.boot_id()
        guest.run("touch /run/reboot-required")
        guest.await_boot(boot)
        self.await_release()
        self.await_service()
        self.assertEqual(self.call("conclavectl", "get", "old", "--print-value-only"), "kept")
        self.check_reload_renews(certificates)
        self.assertEqual(guest.system_state(), "running")
