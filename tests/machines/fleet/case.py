"""The base class of the tests, and the settings that they share."""
import concurrent.futures
import json
import pathlib
import subprocess
from collections.abc import Callable, Mapping
from typing import Any

from harness import Certificates, Failure, Group, TestCase

from . import recorder
from .guest import COMMAND_SECONDS, Guest, slow_wait
from .image import HOST_RELEASE

PACKAGES = "/root/packages"  # in a guest
MEMBER_SETTINGS = "/etc/conclave/conclaved.toml"
CREDENTIALS = "/run/credentials/conclaved.service"
# An emulated machine on a busy host stalls for seconds, which must neither start an election nor end a lease.
TTL_SECONDS = 60
SLOW_MEMBER = {"heartbeat-interval": "500ms", "election-timeout": "5s", "preallocate-bytes": "1MiB"}


def toml(settings: Mapping[str, object]) -> str:
    return "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())


def member_settings(guest: Guest, more: Mapping[str, object] | None = None) -> str:
    return toml({"name": guest.name, "data-dir": "/var/lib/conclave/data", "listen-client": "0.0.0.0:7400", "listen-peer": "0.0.0.0:7401",
                 "advertise-client": f"{guest.address}:7400", "advertise-peer": f"{guest.address}:7401", **SLOW_MEMBER, **(more or {})})


def locksmith_settings(**more: object) -> str:
    settings: dict[str, object] = {
        "GROUP": "fleet", "TIMEOUT": "30s", "CHECK_INTERVAL": "10s", "HEALTH_HOLD": "10s", "HEALTH_TIMEOUT": "2m", "PRESENCE_TTL": f"{TTL_SECONDS}s",
        "NOTIFY_COMMAND": f"{recorder.COMMAND} event $LOCKSMITH_EVENT", **more}
    return "".join(f"LOCKSMITHD_{name}='{value}'\n" for name, value in settings.items() if value is not None)


def identity(certificates: Certificates, name: str, folder: str) -> dict[str, bytes]:
    """The files of a certificate, as ca.pem, own.pem and own.key in a guest's folder."""
    files = {"ca.pem": certificates.ca, "own.pem": certificates.certificate(name), "own.key": certificates.key(name)}
    return {f"{folder}/{file}": pathlib.Path(source).read_bytes() for file, source in files.items()}


def member_tls(prefix: str = "") -> dict[str, str]:
    """The settings for the files of `identity`, as the unit's credentials. `prefix` is "peer-" for the members' side."""
    files = {"cert-file": "own.pem", "key-file": "own.key", "trusted-ca-file": "ca.pem"}
    return {prefix + key: f"{CREDENTIALS}/tls_{file}" for key, file in files.items()}


class MachineTest(TestCase):
    """Each class gets new guests, with `packages()` installed. The consoles, journals and logs stay in a folder named after it."""

    images = home = pathlib.Path()
    new_packages: list[pathlib.Path] = []
    guest_count = 1
    releases = [HOST_RELEASE]  # of Debian; the guests take them in turn
    group: Group[Any]
    guests: list[Guest]

    @classmethod
    def packages(cls) -> list[pathlib.Path]:
        return cls.new_packages

    @classmethod
    def add_devices(cls) -> None:
        """Runs before the guests start."""

    @classmethod
    def setUpClass(cls) -> None:
        (cls.home / cls.__name__).mkdir()
        cls.group = Group(cls.home / cls.__name__)
        cls.guests = [Guest(cls.group, number + 1, cls.images / cls.releases[number % len(cls.releases)]) for number in range(cls.guest_count)]
        cls.add_devices()
        cls.addClassCleanup(cls._cut_power)
        cls.group.start()

        def prepare(guest: Guest) -> None:
            guest.await_boot()
            guest.write({recorder.COMMAND: recorder.SCRIPT}, 0o755)
            cls.install(guest, cls.packages())

        cls.on_all(prepare)

    @classmethod
    def _cut_power(cls) -> None:
        for guest in cls.guests:
            try:
                journal = guest.attempt("journalctl --merge --quiet --output=short-precise _TRANSPORT=stdout _TRANSPORT=journal", 120).output
            except OSError as error:
                journal = f"{guest.name} does not respond: {error}"
            (cls.group.directory / f"{guest.name}.journal").write_text(journal)
        cls.group.kill()
        for guest in cls.guests:
            guest.disk.unlink()

    @classmethod
    def on_all(cls, action: Callable[[Guest], object]) -> None:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(action, cls.guests))

    @staticmethod
    def install(guest: Guest, files: list[pathlib.Path]) -> str:
        """Returns the output of dpkg."""
        guest.run(f"rm -rf {PACKAGES}")
        guest.write({f"{PACKAGES}/{file.name}": file.read_bytes() for file in files})
        return guest.run(f"dpkg --force-confold -i {PACKAGES}/*.deb")

    def setUp(self) -> None:
        super().setUp()
        self.guest = self.guests[0]
        self.login: list[object] = []  # flags of the programs that the test runs itself
        self.endpoints = ",".join(f"{guest.address}:7400" for guest in self.guests)
        self.recorder = recorder.Recorder()
        self.addCleanup(self.recorder.close)

    def log_in(self, certificates: Certificates, name: str) -> None:
        self.login = ["--cacert", certificates.ca, "--cert", certificates.certificate(name), "--key", certificates.key(name)]

    def command(self, program: str, *words: object) -> list[str]:
        """For one of this tree's programs, outside of the guests."""
        return [str(word) for word in (self.programs / program, "--endpoints", self.endpoints, *self.login, *words)]

    def call(self, program: str, *words: object) -> str:
        """Returns the standard output. Raises Failure unless the exit code is 0."""
        ran = subprocess.run(self.command(program, "--timeout", "60s", *words), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                             timeout=COMMAND_SECONDS, check=False)
        if ran.returncode != 0:
            raise Failure(f"{program} {words} exited with code {ran.returncode}: {ran.stdout}{ran.stderr}")
        return ran.stdout.rstrip("\n")

    def await_writable(self) -> None:
        slow_wait("the cluster accepts a write", lambda: self.call("conclavectl", "put", "probe", "1"), ignore=Failure)

    def locksmith(self, command: str) -> Any:
        return json.loads(self.call("locksmithctl", "--environment-file", "/dev/null", "--group", "fleet", "-o", "json", command))

    def set_short_trial(self) -> None:
        """Only if every daemon is of this tree, because 0.6.0 cannot read a policy that has a trial."""
        self.call("locksmithctl", "--environment-file", "/dev/null", "--group", "fleet", "group", "set", "trial=20s")

    def await_machine(self, guest: Guest, **fields: object) -> None:
        """Waits until the guest's row in `locksmithctl machines` has these fields."""
        def rows() -> list[dict[str, object]]:
            return [row for row in self.locksmith("machines")["machines"] if row["host"] == guest.name]

        slow_wait(f"{guest.name} has {fields}", lambda: any(fields.items() <= row.items() for row in rows()), ignore=Failure, details=rows)

    def await_release(self) -> None:
        slow_wait("no machine holds a slot", lambda: not self.locksmith("status")["holders"], ignore=Failure, details=lambda: self.locksmith("machines"))

    def job(self, name: str) -> Any:
        return json.loads(self.call("conclave-scheduler", "--json", "show", name))["jobs"][name]
