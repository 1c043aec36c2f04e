"""The base class of the tests in which a web service and jobs run on machines that reboot."""
import contextlib
import os
import signal
import urllib.request
from typing import Any

from harness import Certificates, Group

from .case import TTL_SECONDS, MachineTest, identity, locksmith_settings, toml
from .guest import BOOT_SECONDS, Guest, slow_wait

# The smallest roles of docs/operate/access.md. Each program logs in with a certificate of its own.
ROLES = {
    "locksmithd": ["/conclave/reboot/", "/conclave/gone/conclave/reboot/"],
    "conclave-scheduler-agent": ["/conclave/scheduler/main/", "/conclave/scheduler-run/main/", "/conclave/gone/conclave/scheduler/main/"],
    "conclave-discovery-agent": ["/conclave/service", "/conclave/gone/conclave/service", "/conclave/drain/"],
}
KEYS = "/etc/conclave/tls"
PAGE = "/var/www/html/index.html"


class WebFleet(MachineTest):
    """Each guest runs locksmithd, both agents and a web server, with TLS and users. The scheduler and the balancer run outside."""

    locksmith_overrides: dict[str, object] = {}

    def start_cluster(self) -> None:
        """Starts the members at `endpoints`, with `certificates`."""
        raise NotImplementedError

    def setUp(self) -> None:
        super().setUp()
        self.certificates = Certificates(self.folder, "root", *ROLES)
        self.log_in(self.certificates, "root")
        (self.group.directory / self._testMethodName).mkdir()
        self.outside: Group[Any] = self.own(Group(self.group.directory / self._testMethodName))
        self.start_cluster()
        self.await_writable()
        self.enable_access_control()
        self.on_all(self.start_programs)
        self.start_balancer()
        self.outside.spawn("scheduler", self.command("conclave-scheduler", "scheduler", "--ttl", TTL_SECONDS, "--agent-ttl", TTL_SECONDS))
        for guest in self.guests:
            self.await_machine(guest, present=True, healthy=True)
        self.boots = {guest.name: guest.boot_id() for guest in self.guests}

    def enable_access_control(self) -> None:
        (self.folder / "password").write_text("secret\n")
        for user in ("root", *ROLES):
            prefixes = ROLES.get(user, [])
            self.call("conclavectl", "user", "add", user, *(["--no-password"] if prefixes else ["--password-file", f"{self.folder}/password"]))
            if prefixes:
                self.call("conclavectl", "role", "add", user)
            for prefix in prefixes:
                self.call("conclavectl", "role", "grant", user, "readwrite", "--prefix", prefix)
            self.call("conclavectl", "user", "grant", user, user)
        self.call("conclavectl", "role", "grant", "locksmithd", "read", "--prefix", "/conclave/action/")
        self.call("conclavectl", "auth", "enable")

    def start_programs(self, guest: Guest) -> None:
        guest.write({path: data for unit in ROLES for path, data in identity(self.certificates, unit, f"{KEYS}/{unit}").items()}, 0o600)
        common = f"CONCLAVE_ENDPOINTS={self.endpoints}\nGLOBAL_FLAGS=--timeout 30s --cacert tls_ca.pem --cert tls_own.pem --key tls_own.key\n"
        own = f"{KEYS}/locksmithd"
        guest.write({
            "/etc/default/locksmithd": locksmith_settings(ENDPOINTS=self.endpoints, METRICS="0.0.0.0:7431", CA_FILE=f"{own}/ca.pem",
                                                          CERT_FILE=f"{own}/own.pem", KEY_FILE=f"{own}/own.key", **self.locksmith_overrides),
            "/etc/default/conclave-scheduler": f"{common}AGENT_FLAGS=--ttl {TTL_SECONDS} --slots 4 --label host={guest.name}\n",
            "/etc/default/conclave-discovery": f"{common}AGENT_FLAGS=--address {guest.address} --ttl {TTL_SECONDS}\n",
            "/etc/conclave/services.d/web.toml": toml({"name": "web", "port": 80, "tags": ["public"]}) + "[[check]]\n"
            + toml({"http": "http://127.0.0.1/index.html", "timeout": 30}),
            PAGE: guest.name})
        guest.run(f"systemctl enable --now nginx {' '.join(ROLES)}")

    def start_balancer(self) -> None:
        folder = self.outside.directory
        self.addCleanup(self.stop_balancer)
        reload = f'cd "{folder}" && haproxy -D -f "$FILE" -p haproxy.pid -sf $(cat haproxy.pid 2>/dev/null)'
        self.outside.spawn("render", self.command("conclave-discovery", "render", "--template", "haproxy", "--tag", "public",
                                                  "--output", folder / "haproxy.cfg", "--reload", reload))
        slow_wait("every machine serves", lambda: {self.request(number) for number in range(10)} == {guest.name for guest in self.guests},
                  ignore=OSError, details=lambda: self.call("conclave-discovery", "show", "web"))

    def stop_balancer(self) -> None:
        self.outside.kill("render")
        with contextlib.suppress(FileNotFoundError):
            os.kill(int((self.outside.directory / "haproxy.pid").read_text()), signal.SIGKILL)

    def request(self, _: int) -> str:
        """Returns the name of the machine that has served it."""
        with urllib.request.urlopen(urllib.request.Request("http://127.0.0.1:8080/index.html", headers={"Host": "web"}), timeout=60) as response:
            return str(response.read(), "utf-8")

    def events(self) -> list[tuple[str, str]]:
        return [(report.host, report.text) for report in self.recorder.reports("event")]

    def await_event(self, guest: Guest, event: str) -> None:
        slow_wait(f"{guest.name} notifies of its {event}", lambda: (guest.name, event) in self.events(), 3 * BOOT_SECONDS,
                  details=lambda: (self.events(), self.locksmith("machines")))
