"""The three ways in which a cluster is made, grown and given new files."""
import pathlib
import re
import shutil

from deployment import Deployment
from harness import Certificates, retry
from harness.etcd import kubeadm_arguments
from hosts import BALANCER_ADDRESS, FLEET_ADDRESSES
from machines import METRICS_PORT, Machine
from script import WORKERS

PASSWORD = "s3cret"


def write_atomically(file: pathlib.Path, content: bytes) -> None:
    file.parent.mkdir(exist_ok=True)
    draft = file.with_suffix(".new")
    draft.write_bytes(content)
    draft.replace(file)


class FromSetup(Deployment):
    """Follows docs/start/production.md: TLS, users and an encrypted backup."""

    def found(self) -> None:
        self.ctl("setup", "create", "cluster", *(f"{machine.name}={machine.address}" for machine in self.members), "--backup-to", self.backup,
                 "--alias", BALANCER_ADDRESS)
        self.connection = self.directory / "cluster/connection.toml"
        self.backup_flags = ["--key-file", "cluster/backup.key"]
        for machine in self.members:
            self.install(machine)
            machine.boot()
        self.await_voting(self.members)
        self.ctl("setup", "user", "cluster", "shop")
        if self.site.fleet == "on":
            self._setup("add", f"front={FLEET_ADDRESSES['front']}", "--run", "scheduler,balancer")
            self._setup("add", *(f"{name}={FLEET_ADDRESSES[name]}" for name in WORKERS), "--run", "locksmith,discovery,scheduler-agent")
        self._give_to_application()
        self.login = {"ca": f"{self.application}/ca.pem", "cert": f"{self.application}/client.pem", "key": f"{self.application}/client.key"}
        shutil.copytree(self.directory / "cluster", self.directory / "safe-copy")

    def connection_of(self, host: str, unit: str) -> pathlib.Path:
        return self.directory / f"{host}-{unit}/connection.toml"

    def install(self, machine: Machine, *flags: str) -> None:
        if not (self.directory / "cluster/machines" / machine.name).exists():
            self._enter(machine)
        self._install(machine, " ".join(["conclavectl setup install", f"cluster/machines/{machine.name}", *flags]))

    def set_up(self, machine: Machine, step: dict[str, str]) -> None:
        self._install(machine, step["command"])

    def add(self, machine: Machine) -> None:
        self.install(machine)
        machine.boot()

    def retire(self, machine: Machine) -> None:
        if (self.directory / "cluster/machines" / machine.name).exists():
            self._setup("revoke", machine.name, code=None)  # it fails without the cluster, and the doctor then says what is left to do

    def prepare_restore(self, gone: list[Machine]) -> None:
        for machine in self.members:
            self.install(machine)
        for machine in gone:
            self.retire(machine)
        self.distribute()

    def distribute(self) -> None:
        for machine in self.members:
            self.install(machine)
        self._give_to_application()

    def renew(self) -> None:
        self._setup("renew")
        self.distribute()

    def move_backup(self, location: pathlib.Path) -> None:
        self._setup("renew", "--backup-to", location)
        self.backup = location
        for machine in self.members:
            self.install(machine, "--replace")
        self._give_to_application()

    def revoke_a_user(self, name: str) -> pathlib.Path:
        """Returns the folder of a key that could write before its revocation."""
        self._setup("user", name)
        leaked = shutil.copytree(self.directory / "cluster/users" / name, self.directory / name)
        self.ctl("--connection", leaked, "put", "key", "before")
        self._setup("revoke", name)
        self.distribute()
        return leaked

    def use_safe_copy(self) -> None:
        shutil.rmtree(self.directory / "cluster")
        shutil.copytree(self.directory / "safe-copy", self.directory / "cluster")
        self.renew()

    def _setup(self, verb: str, *words: object, code: int | None = 0) -> None:
        """A command waits for a whole timeout if the cluster is down."""
        self.ctl("setup", verb, "cluster", *words, at=self.members, code=code, timeout="10s" if any(map(Machine.runs, self.members)) else "200ms")

    def _enter(self, machine: Machine) -> None:
        self._setup("add", f"{machine.name}={machine.address}", "--run", "member")

    def _install(self, machine: Machine, command: str) -> None:
        """The machine's files are below its own directory, so the paths in its settings are changed, and nothing else."""
        self.run("sh", "-c", command + ' --root "$0"', machine.root)
        settings = (machine.root / "etc/conclave/conclaved.toml").read_text()
        settings = settings.replace('"/run/credentials/conclaved.service/tls_', '"/etc/conclave/tls/conclaved/')
        for path in "/etc/conclave/", "/var/lib/conclave/":
            settings = settings.replace(f'"{path}', f'"{machine.root}{path}')
        write_atomically(machine.root / "conclaved.toml", settings.encode())
        machine.options["config"] = machine.root / "conclaved.toml"

    def _give_to_application(self) -> None:
        for file in (self.directory / "cluster/users/shop").iterdir():
            write_atomically(self.application / file.name, file.read_bytes())
        for host in FLEET_ADDRESSES:
            for file in self.directory.glob(f"cluster/machines/{host}/etc/conclave/tls/*/*"):
                for name in file.name, f"tls_{file.name}":  # systemd's LoadCredential= gives the files the second name
                    write_atomically(self.connection_of(host, file.parent.name).with_name(name), file.read_bytes())


class FromFlags(Deployment):
    """The operator writes the flags, the certificates and the connection files."""

    def make_logins(self) -> None:
        (self.directory / "password").write_text(PASSWORD)
        if self.site.tls == "on":
            self.pki = Certificates(self.directory, "shop")
            self.login = {"ca": self.pki.ca, "cert": self.pki.certificate("shop"), "key": self.pki.key("shop")}
        elif self.site.users == "on":
            self.login = {"user": "shop", "password": PASSWORD}

    def usual_flags(self, machine: Machine) -> list[str]:
        raise NotImplementedError

    def set_up(self, machine: Machine, step: dict[str, str]) -> None:
        if self.site.tls == "on" and "name" not in machine.options:
            self._issue(machine)
        machine.set_flags([*self.usual_flags(machine), *([f"--backup-to={self.backup}"] if self.backup else []), *step["flags"].split()])

    def distribute(self) -> None:
        common = {"endpoints": self.endpoints(self.members)}
        if self.site.tls == "on":
            common |= {"cacert": self.login["ca"], "cert": self.login["cert"], "key": self.login["key"]}
        password = {"password-file": f"{self.directory}/password"}
        root = {"user": "root", **password} if self.site.users == "on" else {}
        shop = {"user": "shop", **password} if "password" in self.login else {}
        for file, login in (self.connection, root), (self.application / "connection.toml", shop):
            write_atomically(file, "".join(f'{name} = "{value}"\n' for name, value in (common | login).items()).encode())
        for machine in self.members:
            if "members" in machine.options:
                machine.options["members"] = self.member_list()

    def renew(self) -> None:
        self.pki.issue("shop")
        for machine in self.members:
            self._issue(machine)

    def move_backup(self, location: pathlib.Path) -> None:
        others = re.sub(r"(?m)^backup-to\b.*$", "", self.ctl("cluster", "show"))
        (self.directory / "cluster.toml").write_text(f'backup-to = "{location}"\n{others}')
        self.ctl("cluster", "apply", "cluster.toml")
        self.backup = location
        for machine in self.members:
            machine.options["backup-to"] = location

    def _issue(self, machine: Machine) -> None:
        self.pki.issue(machine.name, f"DNS:{machine.name},DNS:localhost,IP:{machine.address},IP:127.0.0.1,IP:{BALANCER_ADDRESS}")


class FromMemberList(FromFlags):
    """Follows docs/operate/start.md."""

    def found(self) -> None:
        self.make_logins()
        for machine in self.members:
            self.add(machine)
        self.distribute()
        self.await_voting(self.members)
        if self.site.users == "on":
            self.ctl("user", "add", "shop", *(["--password-file", "password"] if "password" in self.login else ["--no-password"]))
            self.ctl("role", "add", "shop")
            self.ctl("role", "grant", "shop", "readwrite", "--prefix", "")
            self.ctl("user", "grant", "shop", "shop")

    def usual_flags(self, machine: Machine) -> list[str]:
        ports = {"client": self.native_port, "peer": self.peer_port, "http": self.etcd_port, "metrics": METRICS_PORT}
        return [f"--name={machine.name}", f"--data-dir={machine.data}", *(f"--listen-{kind}={machine.address}:{port}" for kind, port in ports.items()),
                *(self.pki.member_flags(machine.name) if self.site.tls == "on" else []),
                *([f"--root-password-file={self.directory}/password"] if self.site.users == "on" else [])]

    def add(self, machine: Machine) -> None:
        self.set_up(machine, {"flags": f"--members={self.member_list()}"})
        machine.boot()

    def prepare_restore(self, gone: list[Machine]) -> None:
        for machine in self.members:
            self.set_up(machine, {"flags": f"--members={self.member_list()}"})
        self.distribute()


class FromKubeadm(FromFlags):
    """Members have the arguments of kubeadm's manifest. They join the first one by one as learners, as with `kubeadm join`."""

    native_port, peer_port, etcd_port = 2379, 2380, 2379

    def found(self) -> None:
        self.make_logins()
        self.distribute()
        first, *others = self.members
        self.set_up(first, {"flags": f"--initial-cluster={first.name}=https://{first.address}:2380"})
        first.boot()
        first.await_output("ready to serve client requests")
        for machine in others:
            self.add(machine)
        self.await_voting(self.members)

    def usual_flags(self, machine: Machine) -> list[str]:
        return [*kubeadm_arguments(machine.name, machine.address, self.directory), f"--data-dir={machine.data}",
                f"--listen-metrics-urls=http://0.0.0.0:{METRICS_PORT}"]  # the balancer's checks come from another host

    def add(self, machine: Machine) -> None:
        first = self.members[0]
        added = self.call(first, "cluster/member/add", peerURLs=[f"https://{machine.address}:2380"], isLearner=True)
        peers = ",".join(f"{one.get('name', machine.name)}={one['peerURLs'][0]}" for one in added["members"])
        self.set_up(machine, {"flags": f"--initial-cluster={peers} --initial-cluster-state=existing"})
        machine.boot()
        machine.await_output("ready to serve client requests")
        retry(f"the promotion of {machine.name}", lambda: self.call(first, "cluster/member/promote", ID=added["member"]["ID"]), "in sync with leader")

    def prepare_restore(self, gone: list[Machine]) -> None:
        for machine in self.members:
            self.set_up(machine, {"flags": f"--initial-cluster={self.member_list('https://')} --initial-cluster-state=existing"})
        self.distribute()


START_MODES: dict[str, type[Deployment]] = {"setup": FromSetup, "members": FromMemberList, "kubeadm": FromKubeadm}
