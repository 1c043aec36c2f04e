"""The commands of docs/start/production.md, as they stand there, on one cluster with Debian 12 and Debian 13."""
import os
import re
import shutil
import socket
import ssl
import subprocess

from fleet import share
from fleet.case import PACKAGES, SLOW_MEMBER, MachineTest, toml
from fleet.guest import COMMAND_SECONDS, slow_wait
from fleet.image import DEBIAN_12, DEBIAN_13, address_of
from fleet.packages import TREE
from harness import Failure, Group


def blocks(page, heading="# ", language="sh"):
    """The blocks of a page from a heading on, with the guests' addresses."""
    text = re.sub(r"10\.0\.0\.(\d)", lambda match: address_of(int(match[1])), (TREE / "docs" / page).read_text())
    return re.findall(rf"^```{language}\n(.*?)^```", text[text.index(heading):], re.DOTALL | re.MULTILINE)


INSTALL_ARCHIVE, INSTALL_PACKAGES, CREATE, INSTALL_BUNDLE, CHECK, ADD_USER, RENEW, REVOKE = blocks("start/production.md")
# The output of the steps that print something else when they are repeated. tests/project/docs/fleet.py compares the "#>" lines of the others.
INSTALLED, HEALTHY, USER_ADDED = blocks("start/production.md", language="text")
ADD_PROGRAMS, START_PROGRAMS = blocks("use/fleet.md")[:2]
PROGRAM_UNITS = "locksmithd conclave-discovery-agent conclave-discovery-render conclave-scheduler conclave-scheduler-agent"
RESET_PASSWORD = "".join(blocks("operate/access.md", "## A lost root password")[:4])
# As variables, so that the settings file stays as the bundle has it.
SLOW_ENVIRONMENT = {"/etc/default/conclaved": "".join(f"CONCLAVED_{name.upper().replace('-', '_')}={value}\n" for name, value in SLOW_MEMBER.items())}
MEMBER_UID = 740
KEYS = "/etc/conclave/tls/conclaved"


class ProductionPage(MachineTest):
    """The host is the operator's machine and the file server."""

    guest_count = 3
    releases = [DEBIAN_12, DEBIAN_13]
    installation = INSTALL_PACKAGES

    @classmethod
    def add_devices(cls):
        folder, servers = cls.group.directory / "share", Group()
        cls.addClassCleanup(servers.close)
        (folder / "conclave").mkdir(parents=True)
        os.chown(folder / "conclave", MEMBER_UID, MEMBER_UID)
        for guest in cls.guests:
            share.attach(servers, guest, folder)

    @classmethod
    def install(cls, guest, files):
        share.mount(guest, "/mnt/backup")
        guest.write(SLOW_ENVIRONMENT)
        guest.write({f"{PACKAGES}/{file.name}": file.read_bytes() for file in files})
        return guest.run(f"cd {PACKAGES}\n{cls.installation}")

    def shell(self, script):
        """Runs a script on the operator's machine, and returns its output. Raises Failure unless the exit code is 0."""
        environment = {**os.environ, "PATH": f"{self.programs}:{os.environ['PATH']}", "CONCLAVE_TIMEOUT": "60s"}
        ran = subprocess.run(["bash", "-ec", script], cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                             stderr=subprocess.STDOUT, text=True, timeout=COMMAND_SECONDS, check=False)
        print(f"$ {script.strip()}\n{ran.stdout}", flush=True)
        if ran.returncode != 0:
            raise Failure(f"`{script}` exited with code {ran.returncode}:\n{ran.stdout}")
        return ran.stdout

    def bundle(self, guest):
        return self.folder / f"cluster/machines/n{guest.number}"

    def bundled(self, guest, name):
        (file,) = self.bundle(guest).rglob(name)
        return file.read_text()

    def install_bundle(self, guest, script=INSTALL_BUNDLE):
        archive = subprocess.run(["tar", "-c", "-C", self.bundle(guest), "."], capture_output=True, check=True, timeout=60).stdout
        # `set -e` overlooks a failure before the pages' `&& rm -r bundle`.
        return guest.run(f"cd {PACKAGES}; mkdir bundle; tar -x -m -C bundle\n{script}\ntest ! -e bundle", archive)

    def install_first_bundle(self, guest):
        shown = INSTALLED.replace("n1", f"n{guest.number}").splitlines()
        self.assertEqual(self.install_bundle(guest).splitlines()[-len(shown):], shown)

    def check_healthy(self):
        """Emulated machines can need more than the page's minute."""
        slow_wait("the doctor says Healthy", lambda: self.shell(CHECK).endswith(HEALTHY), ignore=Failure)

    def check_certificate(self, guest):
        """The member serves the certificate of its bundle, to conclave's clients and to etcd's."""
        context = ssl.create_default_context(cafile=self.folder / "cluster/ca.pem")
        for port in (7400, 7402):
            with context.wrap_socket(socket.create_connection((guest.address, port), 60), server_hostname=guest.address) as connection:
                self.assertEqual(ssl.DER_cert_to_PEM_cert(connection.getpeercert(True)), self.bundled(guest, "member.pem"), (guest.name, port))

    def check_leaked_key_is_refused(self, guest):
        put = f"! conclavectl --connection leaked/connection.toml --endpoints {guest.address}:7400 --timeout 15s put order forged"
        slow_wait(f"{guest.name} names the revocation", lambda: "revoked" in self.shell(put))

    def pids(self):
        return [guest.run("pidof conclaved") for guest in self.guests]

    def create(self):
        self.shell(CREATE)
        self.on_all(self.install_first_bundle)
        self.check_healthy()
        self.assertEqual(self.shell(ADD_USER), USER_ADDED)
        self.shell("conclavectl --connection cluster/users/shop/connection.toml put order paid")
        # A revocation must also cover a certificate from before the last renewal.
        shutil.copytree(self.folder / "cluster/users/shop", self.folder / "leaked")

    def renew(self):
        old = [self.bundled(guest, "member.pem") for guest in self.guests]
        self.shell(RENEW)
        for guest in self.guests:
            self.assertNotIn(self.bundled(guest, "member.pem"), old)
            self.install_bundle(guest)
            self.check_certificate(guest)
        self.check_healthy()

    def revoke(self):
        watch = self.own(Group(self.folder)).spawn("watch", self.command(
            "conclavectl", "--connection", self.folder / "leaked/connection.toml", "--timeout", "60s", "watch", "order", "--rev", "1"))
        watch.await_output("paid")
        self.shell(REVOKE)
        for guest in self.guests:
            self.install_bundle(guest)
            self.check_leaked_key_is_refused(guest)
        watch.await_output("revoked")  # so its connection was closed, and the next one refused
        watch.stop()
        self.assertIn("it works", self.shell(ADD_USER))


class Production(ProductionPage):
    def reload_wrong_certificate(self, guest):
        guest.write({f"{KEYS}/{name}": self.bundled(self.guests[-1], name) for name in ("member.pem", "member.key")}, 0o600)
        self.assertNotEqual(guest.attempt("systemctl reload conclaved").code, 0)
        self.check_certificate(guest)
        # The later steps do not depend on the diagnosis, and a run is too slow to repeat for them.
        with self.subTest(guest.name), self.assertRaisesRegex(Failure, f"n{guest.number} has refused its changed TLS files"):
            self.shell(CHECK)
        self.install_bundle(guest)
        self.check_healthy()

    def reboot(self, guest):
        guest.reboot()
        self.assertEqual(guest.system_state(), "running")
        self.check_healthy()
        self.check_certificate(guest)
        self.check_leaked_key_is_refused(guest)

    def reset_password(self, guest):
        guest.run("cd /root\n" + RESET_PASSWORD.replace(address_of(1), guest.address))
        (self.folder / "cluster/root.password").write_text(guest.run("cat /root/new-root.password"))
        self.shell(RENEW)
        for member in self.guests:
            self.install_bundle(member, blocks("reference/setup.md", "After either change")[0].replace("systemctl restart conclaved", ""))
        self.check_healthy()

    def start_programs(self, guest):
        self.install_bundle(guest, START_PROGRAMS)
        guest.run("systemctl enable --now locksmithd")
        guest.await_success(f"locksmithctl machines | grep -w {guest.name}")
        scheduler = "conclave-scheduler --connection /etc/conclave/connection.toml --timeout 1m"
        job = guest.run(f"{scheduler} submit --wait -- hostname")
        self.assertIn(guest.name, guest.run(f"{scheduler} logs {job}"))
        guest.write({"/etc/conclave/services.d/web.toml": toml({"name": "web", "port": 80})})
        guest.run("echo RENDER_FLAGS=--template haproxy --tag \\* --output /etc/haproxy.cfg >>/etc/default/conclave-discovery; systemctl start conclave-discovery-render")
        guest.await_success(f"grep {guest.address}:80 /etc/haproxy.cfg")
        for unit in PROGRAM_UNITS.split():
            self.assertCountEqual(guest.run(f"systemctl show --value -p NRestarts -p ActiveState {unit}").split(), ["0", "active"], unit)
        self.assertEqual(guest.system_state(), "running")
        guest.run("systemctl reload locksmithd; echo LOCKSMITHD_TIMEOUT=30s >>/etc/default/locksmithd")
        self.assertNotEqual(guest.attempt("systemctl reload locksmithd").code, 0, "a reload applies no settings")
        guest.run(f"systemctl stop {PROGRAM_UNITS}")  # so that the next machine schedules and runs its job itself

    def test_the_page_a_renewal_a_revocation_and_a_reboot(self):
        one_of_each = self.guests[:2]
        self.assertEqual([guest.run(". /etc/os-release; echo $VERSION_ID") for guest in one_of_each], ["12", "13"])
        self.create()
        pids = self.pids()
        self.renew()
        self.revoke()
        for guest in one_of_each:
            self.reload_wrong_certificate(guest)
        self.assertEqual(self.pids(), pids, "no member was restarted")
        for guest in one_of_each:
            self.reboot(guest)
            self.assertEqual(guest.run("conclavectl --connection /etc/conclave/connection.toml --timeout 1m get shop/order --print-value-only"), "paid")
        self.reset_password(self.guests[1])
        self.shell(ADD_PROGRAMS)
        self.shell("conclavectl setup add cluster n1 n2 --run balancer")  # saves a fourth machine
        for guest in one_of_each:
            self.start_programs(guest)
