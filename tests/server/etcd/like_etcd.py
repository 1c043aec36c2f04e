"""For tests that run `conclaved --as-etcd`, and use it through etcdctl."""
import os
import subprocess

from harness import TIMEOUT, CommandFailed, Group, TestCase, free_ports, retry, wait_for
from harness.refusals import ELECTION, STARTING


def etcdctl(endpoint, *words):
    return subprocess.run(["etcdctl", "--endpoints", endpoint, "--dial-timeout", "20s", "--command-timeout", "20s", *map(str, words)],
                          env={**os.environ, "ETCDCTL_API": "3"}, capture_output=True, text=True, timeout=TIMEOUT, check=False)


def until_done(endpoint, *words):
    """For requests that may be repeated, and that fail during an election."""
    def attempt():
        ran = etcdctl(endpoint, *words)
        if ran.returncode != 0:
            raise CommandFailed(ran.stderr)
        return ran.stdout

    return retry(f"etcdctl {words}", attempt, f"{STARTING}|{ELECTION}")


def local_urls(count):
    return [f"http://127.0.0.1:{port}" for port in free_ports(count)]


class LikeEtcd(TestCase):
    def setUp(self):
        super().setUp()
        self.group = self.own(Group())
        self.group.start_options["cwd"] = self.group.directory
        self.program = [self.programs / "conclaved", "--as-etcd"]

    def spawn(self, name, *flags, **variables):
        settings = [f"{variable}={value}" for variable, value in variables.items()]
        return self.group.spawn(name, ["env", *settings, *self.program, "--preallocate-bytes=1MiB", *flags])

    def start(self, name, *flags, **variables):
        member = self.spawn(name, *flags, **variables)
        wait_for(f"{name} is ready", lambda: member.check_runs() and "conclaved ready" in member.output())
        return member

    def start_alone(self, *flags, **variables):
        client, peer = local_urls(2)
        return client, self.start("alone", "-listen-client-urls", client, "-listen-peer-urls", peer, *flags, **variables)

    def save_snapshot(self):
        client, member = self.start_alone()
        until_done(client, "put", "k", "v")
        until_done(client, "snapshot", "save", self.folder / "backup.db")
        member.stop()

    def import_into(self, name, *flags):
        subprocess.run([self.programs / "conclave-restore", "--from", self.folder / "backup.db", "--data-dir", self.group.directory / f"{name}.etcd",
                        "--name", name, *flags], capture_output=True, timeout=TIMEOUT, check=True)

    @staticmethod
    def flags_of(name, peers, client):
        return ["--name", name, "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peers[name],
                "--initial-advertise-peer-urls", peers[name], "--initial-cluster", ",".join(map("=".join, peers.items())),
                "--initial-cluster-token", "prod"]
