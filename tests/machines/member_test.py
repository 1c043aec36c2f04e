"""conclaved.service under a live systemd."""
import pathlib
import socket
import ssl

from fleet.case import CREDENTIALS, MEMBER_SETTINGS, MachineTest, identity, member_settings, member_tls
from fleet.guest import slow_wait
from fleet.image import DEBIAN_13
from harness import Certificates, Group

KEYS = "/etc/conclave/tls/conclaved"


def served_certificate(guest, certificates):
    with certificates.client_context("ann").wrap_socket(socket.create_connection((guest.address, 7400), 60), server_hostname=guest.address) as connection:
        return ssl.DER_cert_to_PEM_cert(connection.getpeercert(True))


class Member(MachineTest):
    def setUp(self):
        super().setUp()
        self.guest.run(f"systemctl disable --now conclaved; systemctl reset-failed; rm -rf /var/lib/conclave/data {KEYS}")
        self.configure()

    def configure(self, more=None):
        self.guest.write({MEMBER_SETTINGS: member_settings(self.guest, more)})

    def failed_units(self):
        return [line.split()[0] for line in self.guest.run("systemctl --failed --plain --no-legend").splitlines()]

    def test_start_fails_on_invalid_settings(self):
        self.configure({"bakup-to": "/mnt/x"})
        self.assertNotEqual(self.guest.attempt("systemctl start conclaved").code, 0)
        self.assertEqual((self.failed_units(), self.guest.system_state()), (["conclaved.service"], "degraded"))
        self.guest.await_success("journalctl -u conclaved | grep bakup-to")
        self.configure()
        self.guest.run("systemctl start conclaved")
        self.assertEqual(self.guest.system_state(), "running")
        self.await_writable()

    def test_start_succeeds_for_the_first_of_three_members(self):
        self.configure({"members": "g1=10.77.0.1:7401,g2=10.77.0.2:7401,g3=10.77.0.3:7401"})
        self.guest.run("systemctl start conclaved")
        self.guest.await_success("systemctl status conclaved | grep 'Status: .waiting to start'")
        self.assertEqual(self.guest.system_state(), "running")

    def test_crashes_show_as_trouble_and_a_full_disk_heals(self):
        self.guest.run("mkdir -p /var/lib/conclave; mount -t tmpfs -o size=1M full /var/lib/conclave; fallocate -l 1M /var/lib/conclave/filler")
        self.addCleanup(self.guest.run, "systemctl stop conclaved; umount /var/lib/conclave")
        self.assertNotEqual(self.guest.attempt("systemctl start conclaved").code, 0)
        self.guest.await_success("[ $(systemctl show --value -p NRestarts conclaved) -ge 6 ]")  # more than systemd's default limit
        self.assertEqual((self.failed_units(), self.guest.system_state()), (["conclaved-crashed.service"], "degraded"))
        self.guest.run("mount -o remount,size=10G /var/lib/conclave")
        self.await_writable()
        self.guest.await_success("systemctl is-system-running")

        self.guest.run("systemctl kill --signal=KILL conclaved")
        self.guest.await_success("systemctl is-failed conclaved-crashed")
        self.await_writable()

    def test_reload_takes_new_certificates_and_revocations_or_fails(self):
        certificates = Certificates(self.folder, "ann", "bo")
        certificates.issue("g1", f"IP:{self.guest.address}")
        self.guest.write({**identity(certificates, "g1", KEYS), f"{KEYS}/crl.pem": certificates.revocation_list()}, 0o600)
        self.configure({**member_tls(), "client-cert-auth": True, "client-crl-file": f"{CREDENTIALS}/tls_crl.pem"})
        self.guest.run("systemctl start conclaved")
        self.log_in(certificates, "bo")
        self.await_writable()
        watch = self.own(Group(self.folder)).spawn("watch", self.command("conclavectl", "--timeout", "60s", "watch", "probe", "--rev", "1"))
        watch.await_output("probe")
        self.guest.run("systemctl reload conclaved")
        self.guest.await_success("journalctl -u conclaved | grep 'certificates unchanged'")
        self.assertNotIn("certificates reloaded", self.guest.journal("conclaved"))

        certificates.issue("g1", f"IP:{self.guest.address}")
        renewed = pathlib.Path(certificates.certificate("g1")).read_text()
        self.guest.write({**identity(certificates, "g1", KEYS), f"{KEYS}/crl.pem": certificates.revocation_list("bo")}, 0o600)
        self.guest.run("systemctl reload conclaved")
        self.assertEqual(served_certificate(self.guest, certificates), renewed)
        watch.await_output("our certificate: it is revoked")  # so its connection was closed, and the next one refused
        watch.stop()
        self.log_in(certificates, "ann")
        self.await_writable()
        self.assertRegex(self.guest.run(f"grep {CREDENTIALS} /proc/1/mounts /proc/$(pidof conclaved)/mounts | cut -d' ' -f4 | cut -c1-3 | sort -u"), "^ro,$")

        self.guest.write({f"{KEYS}/own.key": pathlib.Path(certificates.key("bo")).read_text()}, 0o600)
        self.assertNotEqual(self.guest.attempt("systemctl reload conclaved").code, 0)
        self.guest.await_success("journalctl -u conclaved | grep 'failed: .*the key does not match'")
        self.assertEqual(served_certificate(self.guest, certificates), renewed)
        self.assertEqual((self.guest.state_of("conclaved"), self.guest.system_state()), ("active", "running"))

    def test_the_member_waits_for_its_share(self):
        # _netdev makes it a network share for systemd, and slow-server.service delays it until well after the network is up.
        self.guest.write({"/etc/fstab": "/srv/share /mnt/backup none bind,_netdev,x-systemd.requires=slow-server.service 0 0\n",
                          "/etc/systemd/system/slow-server.service":
                          "[Unit]\nAfter=network-online.target\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=sleep 20\n"})
        self.addCleanup(self.guest.run, ": >/etc/fstab; systemctl daemon-reload")
        self.configure({"backup-to": "/mnt/backup/conclave/1"})
        self.guest.run("mkdir -p /mnt/backup /srv/share; install -d -o conclave -g conclave -m 700 /srv/share/conclave; systemctl enable conclaved")
        self.guest.reboot()
        self.await_writable()
        mounted, started = (int(self.guest.run(f"systemctl show --value -p {name}TimestampMonotonic {unit}"))
                            for name, unit in (("ActiveEnter", "mnt-backup.mount"), ("InactiveExit", "conclaved")))
        self.assertLess(0, mounted)
        self.assertLess(mounted, started)
        self.guest.await_success("find /srv/share/conclave/1 -type f | grep .")

        self.guest.run("systemctl stop conclaved mnt-backup.mount; systemctl start conclaved")
        self.await_writable()
        slow_wait("the backup fails", lambda: "backup fails" in self.guest.journal("conclaved"))
        self.assertEqual(self.guest.run("ls -A /mnt/backup"), "")


class MemberOnDebian13(Member):
    """Its systemd mounts a unit's credentials differently."""

    releases = [DEBIAN_13]
