"""docs/start/production.md and a rolling reboot from the archive alone, on machines with a read-only /usr."""
import re
import subprocess

from fleet.case import PACKAGES, TTL_SECONDS, locksmith_settings
from fleet.guest import BOOT_SECONDS, slow_wait
from fleet.recorder import COMMAND as REPORT
from harness import Failure, Load
from production_test import ADD_PROGRAMS, INSTALL_ARCHIVE, INSTALL_BUNDLE, START_PROGRAMS, ProductionPage, blocks

SERVICE_FILE = blocks("use/fleet.md", "## 3. ")[0].replace("[[check]]", "[[check]]\ntimeout = 30")
UPGRADE = blocks("operate/upgrade.md")[0]
UNINSTALL = blocks("start/install.md", "## Upgrade or remove")[0]
UNITS = "conclaved locksmithd conclave-discovery-agent conclave-scheduler-agent"
# The guest's agent starts no login shell.
LOGIN = ". /etc/profile; export CONCLAVE_TIMEOUT=60s\n"
READ_ONLY_USR = """[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/mount --bind -o ro /usr /usr
[Install]
RequiredBy=sysinit.target
"""
# The other tests share the image, so it may have the libraries of the packages. /opt is a link on Fedora CoreOS.
PREPARE = """rm -f /usr/lib/*/lib{absl,jemalloc,prometheus,tomlplusplus,wiredtiger,yaml-cpp}*
rmdir /opt; ln -s var/opt /opt
systemctl enable --now read-only-usr
echo CONCLAVED_AUDIT_LOG=journald >>/etc/default/conclaved"""
SLOW_PROGRAMS = f"""cd /etc/default; cat >>locksmithd
sed -i -e '/^AGENT_FLAGS/s/$/ --ttl {TTL_SECONDS}/' -e '/^SCHEDULER_FLAGS/s/$/ --ttl {TTL_SECONDS} --agent-ttl {TTL_SECONDS}/' \\
  -e '$a GLOBAL_FLAGS=--timeout 30s' conclave-discovery conclave-scheduler"""
KEYS = "machines/n1/etc/conclave/tls"
LOGINS = {"conclavectl": "users/shop", "locksmithctl": f"{KEYS}/locksmithd", "conclave-discovery": f"{KEYS}/conclave-discovery-agent",
          "conclave-scheduler": f"{KEYS}/conclave-scheduler"}
JOB = f"conclavectl --version && {REPORT} started; until [ -e /run/go-on ]; do sleep 3; done"


class Archive(ProductionPage):
    """The operator's machine uses the archive's programs too."""

    installation = f"{PREPARE}\n{INSTALL_ARCHIVE}"

    @classmethod
    def packages(cls):
        (archive,) = cls.new_packages[0].parent.glob("conclave-*-linux-amd64.tar.gz")
        return [archive]

    @classmethod
    def install(cls, guest, files):
        guest.write({"/etc/systemd/system/read-only-usr.service": READ_ONLY_USR})
        return super().install(guest, files)

    def setUp(self):
        super().setUp()
        subprocess.run(["tar", "-xf", *self.packages(), "-C", self.folder, "--strip-components=1"], check=True, timeout=600)
        self.programs = self.folder / "bin"

    def call(self, program, *words):
        """Logs in with a certificate, because an emulated member needs seconds to check a password."""
        keys = self.folder / "cluster" / LOGINS[program]
        return super().call(program, "--cacert", keys / "ca.pem", "--cert", keys / "client.pem", "--key", keys / "client.key", *words)

    def install_bundle(self, guest, script=INSTALL_BUNDLE):
        return super().install_bundle(guest, LOGIN + script)

    def start_fleet(self, guest):
        _, install, start = START_PROGRAMS.splitlines()
        self.install_bundle(guest, install)
        guest.run(SLOW_PROGRAMS, locksmith_settings(HEALTH_COMMAND="command -v conclavectl", HEALTH_INTERVAL="15s").encode())
        guest.write({"/etc/nginx/conf.d/web.conf": "server { listen 8080; return 200; }\n"})
        guest.run(f"systemctl enable --now nginx\n{start}\n{SERVICE_FILE}")
        guest.run("systemctl enable --now locksmithd")
        if guest is not self.guest:  # each further client slows the emulated members down when they reconnect
            guest.run("systemctl disable --now conclave-scheduler")
        self.await_machine(guest, present=True, healthy=True)

    def await_instances(self, up, draining):
        slow_wait(f"{up} instances are up and {draining} draining",
                  lambda: re.search(rf"web +{up} +{draining} +0", self.call("conclave-discovery", "ls")), ignore=Failure)

    def check_machine(self, guest):
        self.assertEqual(guest.system_state(), "running")
        self.assertIn("Read-only file system", guest.attempt("touch /usr/local/bin/probe").output)
        self.assertNotIn("conclave", guest.run("ls /var/lib/dpkg/info /usr/bin /usr/local/bin"))
        for unit in guest.run(f"systemctl show -p Id,Type,ActiveState,NRestarts,MainPID {UNITS}").split("\n\n"):
            fields = dict(line.split("=") for line in unit.splitlines())
            # A unit of this type becomes active only through sd_notify.
            self.assertEqual((fields["Type"], fields["ActiveState"], fields["NRestarts"]), ("notify", "active", "0"), fields)
            maps = guest.run(f"cat /proc/{fields['MainPID']}/maps")
            self.assertIn("/opt/conclave/bin/", maps)
            self.assertNotRegex(maps, r"\.so\b")
        self.call("conclavectl", "put", f"shop/audited-{guest.name}", "1")
        slow_wait("a journal has the write",
                  lambda: any(f"audited-{guest.name}" in one.run("journalctl -q -o cat -n 20 -t conclave-audit _TRANSPORT=journal") for one in self.guests))

    def begin_rollout(self):
        """The first machine waits for an inhibitor of logind, and then for both steps."""
        self.call("conclave-scheduler", "submit", "--id", "long", "--attempts", 1, "--", "bash", "-c", JOB)
        (started,) = slow_wait("the job starts", lambda: self.recorder.reports("started"))
        (first,) = (guest for guest in self.guests if guest.name == started.host)
        first.run("systemd-run --unit=updater systemd-inhibit --what=shutdown --who=updater sleep 3000")
        first.await_success("systemd-inhibit --list | grep updater")
        first.run("touch /run/reboot-required")
        self.await_machine(first, blocked_by="inhibitor")
        first.run("systemctl stop updater")
        self.await_machine(first, state="draining", detail="step 10-scheduler: waiting for jobs to end: long")
        self.on_all(lambda guest: guest.run("touch /run/reboot-required /run/go-on"))
        self.await_instances(2, 1)

    def roll(self):
        boots = {guest.boot_id() for guest in self.guests}
        writes = Load(lambda number: self.call("conclavectl", "put", f"shop/load/{number}", number), 10)
        self.addCleanup(writes.stop)
        self.set_short_trial()
        self.begin_rollout()
        slow_wait("all machines return", lambda: self.recorder.texts("event").count("return") == 3, 3 * BOOT_SECONDS, details=lambda: self.locksmith("machines"))
        self.await_release()
        writes.stop()
        events = [(report.host, report.text) for report in self.recorder.reports("event") if report.text in ("drain", "reboot", "return")]
        with self.subTest("one drain each"):  # a run is too slow to repeat for the later checks
            self.assertEqual(events, [(host, event) for host in dict(events) for event in ("drain", "reboot", "return")])
        self.assertFalse(boots & {guest.boot_id() for guest in self.guests})
        self.assertEqual((writes.failures, self.job("long")["phase"]), ([], "succeeded"))
        self.assertEqual(len(self.call("conclavectl", "get", "shop/load/", "--prefix", "--keys-only").split()), len(writes.results))
        self.await_instances(3, 0)
        print(f"{events}, with {len(writes.results)} writes", flush=True)

    def upgrade(self, guest):
        """Without its changelog, the archive is another release."""
        unpack, install, restart = UPGRADE.split("\n", 2)
        pids = f"systemctl show --value -p MainPID {UNITS}"
        before = guest.run(pids).split()
        guest.run(f"cd {PACKAGES}\n{unpack}\nsed -i /CHANGELOG/d archive/SHA256SUMS\n{install}\ntest ! -e archive")
        self.assertEqual(set(before) & set(guest.run(pids).split()), {before[0]}, "only the member keeps running")
        guest.run(LOGIN + restart)
        self.assertNotIn(before[0], guest.run(pids).split())

    def crash_and_remove(self, guest):
        guest.run("kill -KILL $(pidof conclaved)")
        guest.await_success("systemctl is-failed conclaved-crashed && systemctl is-active conclaved")
        guest.run(LOGIN + UNINSTALL)
        self.assertNotRegex(guest.run("ls -RA /opt/ /etc/systemd/system /etc/profile.d; ps -e -o comm"), "conclave|locksmith")
        self.assertEqual(guest.run("systemctl --failed --no-legend"), "")
        guest.run("test -s /etc/conclave/backup.key -a -d /var/lib/conclave/data")

    def test_the_page_a_rolling_reboot_an_upgrade_and_a_removal(self):
        self.create()
        self.renew()
        self.revoke()
        self.shell(ADD_PROGRAMS)
        for guest in self.guests:  # the TLS handshakes of all at once would overload emulated members
            self.start_fleet(guest)
        self.await_instances(3, 0)
        self.roll()
        for guest in self.guests:
            self.check_machine(guest)
        self.upgrade(self.guest)
        self.check_healthy()
        self.crash_and_remove(self.guest)
