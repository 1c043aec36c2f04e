#!/usr/bin/env python3
"""services.py CMAKE BIN_DIR CXX CC [FLAG...]: the services of docs/use/cpp.md and docs/use/c.md, on a cluster from `setup`.

They are built outside the checkout from the installed libraries alone, with the FLAGs of a sanitizer if there are any. Both go through
each fault at the same time, because most faults take a TTL. Further programs check that a process can exit while its client is open.
"""

import collections
import contextlib
import json
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from base64 import b64decode

from harness import TIMEOUT, Group, Process, wait_for

HERE = pathlib.Path(__file__).resolve().parent
TREE = HERE.parents[2]
TTL_SECONDS = 10  # the default, which the services use
EXITS = 40


def output_of(*command, **options):
    return subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def build(folder, cmake, bin_dir, cxx, cc, *flags):
    """Builds the programs in `folder`, and returns the folder of the shared library."""
    prefix = folder / "prefix"
    for component in "development", "library":
        output_of(cmake, "--install", pathlib.Path(bin_dir).parent, "--prefix", prefix, "--component", component)
    environment = {**os.environ, "PKG_CONFIG_PATH": str(next(prefix.rglob("conclave.pc")).parent)}

    def package(*words):
        return output_of("pkg-config", *words, env=environment).split()

    if "-fsanitize=thread" in flags:
        flags = *flags, HERE / "programs/interruptible.c"
    cpp = [cxx, "-std=c++23"], package("--cflags", "--libs", "conclave")
    c = [cc, "-std=c11", "-pthread"], package("--cflags", "--libs", "conclave-c")
    late = [cc, "-std=c11", "-DLOAD_LATE"], [*package("--cflags", "conclave-c"), *package("--cflags", "--libs", "openssl"), "-ldl"]
    for name, source, (compiler, libraries) in [
        ("mailer", TREE / "recipes/examples/mailer.cpp", cpp),
        ("printer", TREE / "clients/c/examples/printer.c", c),
        ("global_client", HERE / "programs/global_client.cpp", cpp),
        ("unfreed_client", HERE / "programs/unfreed_client.c", c),
        ("late_client", HERE / "programs/unfreed_client.c", late),
    ]:
        shutil.copy(source, folder)
        output_of(*compiler, "-Wall", "-Wextra", "-pedantic", "-Werror", *flags, source.name, *libraries, "-o", name, cwd=folder)
    return next(prefix.rglob("libconclave.so")).parent


class Cluster:
    """Members with the settings of their bundles. Those fix the ports, so each member gets a loopback address of its own."""

    def __init__(self, group, programs):
        self.group, self.programs, self.setup = group, programs, group.directory / "cluster"
        network = f"127.{random.randint(1, 254)}.{random.randint(1, 254)}"
        hosts = {f"n{number}": f"{network}.{number}" for number in (1, 2, 3)}
        (group.directory / "backup").mkdir()
        machines = [f"{name}={host}" for name, host in hosts.items()]
        output_of(programs / "conclavectl", "setup", "create", self.setup, *machines, "--backup-to", group.directory / "backup")
        self.members = [Process(group, name, [programs / "conclaved", "--config", self.settings_of(name)]) for name in hosts]
        self.start(*self.members)

    def settings_of(self, name):
        """Points the bundle's settings at the bundle, since nothing is installed."""
        etc = self.setup / "machines" / name / "etc/conclave"
        text = (etc / "conclaved.toml").read_text().replace('"/etc/conclave', f'"{etc}')
        text = text.replace("/run/credentials/conclaved.service/tls_", f"{etc}/tls/conclaved/")
        settings = self.group.directory / f"{name}.toml"
        settings.write_text(text.replace("/var/lib/conclave/data", str(self.group.directory / name)))
        return settings

    def ctl(self, *words, user=None, **options):
        """As root unless `user` is given. Polls use a user, because a certificate is much cheaper to check than root's password."""
        return output_of(self.programs / "conclavectl", "--connection", user or self.setup, "--timeout", f"{TIMEOUT:g}s", *words, **options)

    def keys(self, prefix, user=None):
        found = json.loads(self.ctl("-w", "json", "get", "--prefix", prefix, user=user)).get("kvs", [])
        return {b64decode(kv["key"]).decode(): kv for kv in found}

    def start(self, *members):
        self.group.launch(*members)
        self.ctl("health")

    def add_user(self, name):
        output_of(self.programs / "conclavectl", "setup", "user", self.setup, name, "--service", name)
        return self.setup / "users" / name


class Service:
    """Two instances. Their standard output goes to one file, which so shows the order of their terms as leader.

    The standard error of each goes through a pipe to a log collector. Pausing that collector blocks the callbacks, which log.
    """

    def __init__(self, cluster, name, queue, receipts):
        self.cluster, self.name, self.queue, self.receipts = cluster, name, queue, receipts
        self.user = cluster.add_user(name)
        self.folder = cluster.group.directory
        self.journal = self.folder / f"{name}.out"
        self.journal.touch()
        self.pushed = set()
        self.instances, self.collectors = {}, {}
        for instance in f"{name}-a", f"{name}-b":
            pipe = self.folder / f"{instance}.pipe"
            os.mkfifo(pipe)
            self.collectors[instance] = cluster.group.spawn(f"{instance}-log", ["cat", pipe])
            script = 'CONCLAVE_CONNECTION=$1 exec "$2" "$3" >>"$4" 2>"$5"'
            command = ["sh", "-c", script, "sh", self.user, self.folder / name, instance, self.journal, pipe]
            self.instances[instance] = cluster.group.spawn(instance, command)

    def leader(self):
        """The instance that believes that it leads. Fails if there have ever been two, apart from one that was paused."""
        leader = None
        for instance, event in re.findall(r"(?m)^(\S+) (leads|no longer leads|is paused)$", self.journal.read_text()):
            if event == "leads":
                assert leader is None, f"{instance} leads beside {leader}:\n{self.journal.read_text()}"
                leader = instance
            elif instance == leader:
                leader = None
        return leader

    def reports(self):
        """How many reports were written, and the author of the last one."""
        report = self.cluster.keys(f"{self.name}/report", self.user).get(f"{self.name}/report")
        return (int(report["version"]), b64decode(report["value"]).decode().split()[-1]) if report else (0, None)

    def registered(self):
        return set(re.findall(rf"{self.name}-[ab]\b", self.cluster.ctl("discover", self.name, user=self.user)))

    def push(self, count=10):
        batch = f"item{len(self.pushed)}"
        self.cluster.ctl("queue", "push", self.queue, "--lines", "--id", batch, input="body\n" * count, user=self.user)
        self.pushed |= {f"{self.receipts}{batch}-{number + 1}" for number in range(count)}

    def wait_for(self, what, holds):
        return wait_for(f"{self.name}: {what}", holds, details=self.journal.read_text)

    def await_working(self, without=None):
        """One instance leads and reports, all are registered, and each item has got its receipt once."""
        expected = {name for name, instance in self.instances.items() if instance.runs()} - {without}
        before = self.reports()[0]
        self.wait_for("the leader reports", lambda: (now := self.reports())[0] > before and now[1] == self.leader() != without)
        self.wait_for(f"{expected} are registered", lambda: self.registered() == expected)
        self.wait_for("all items are done", lambda: set(self.cluster.keys(self.receipts, self.user)) == self.pushed)
        again = [key for key, receipt in self.cluster.keys(self.receipts, self.user).items() if int(receipt["version"]) != 1]
        assert not again, f"stored more than once: {again}"

    def pause_leader(self):
        leader = self.leader()
        self.instances[leader].pause()
        with self.journal.open("a") as journal:
            journal.write(f"{leader} is paused\n")
        return leader

    def block_callbacks(self, instance):
        """Fills the pipe, and deletes the instance's entry, so that the registration's callback has something to log."""
        self.collectors[instance].pause()
        pipe = os.open(self.folder / f"{instance}.pipe", os.O_WRONLY | os.O_NONBLOCK)
        for size in 4096, 1:
            with contextlib.suppress(BlockingIOError):
                while True:
                    os.write(pipe, b" " * size)
        os.close(pipe)
        [entry] = [key for key in self.cluster.keys("/conclave/service/") if key.endswith(instance)]
        self.cluster.ctl("del", entry)

    def terminate(self, instance):
        process = self.instances[instance].process
        process.terminate()

        def has_exited():
            process.send_signal(signal.SIGURG)  # ignored, except with programs/interruptible.c
            return process.poll() is not None

        wait_for(f"{instance} exits", has_exited)
        code = process.returncode
        self.collectors[instance].process.wait(TIMEOUT)
        assert code == 0, f"{instance} exited with {code}"
        assert instance not in self.registered(), f"{instance} has not deregistered"
        assert self.leader() != instance


def rolling_restart(cluster, services):
    leaders = [service.leader() for service in services]
    for member in cluster.members:
        for service in services:
            service.push()
        assert member.stop() == 0
        cluster.start(member)
    assert [service.leader() for service in services] == leaders, "a rolling restart has cost a leadership"


def pause(_cluster, services):
    paused = {}
    for service in services:
        service.push()
        paused[service] = service.pause_leader()
    for service, instance in paused.items():
        service.await_working(without=instance)
    for service, instance in paused.items():
        stops = service.journal.read_text().count(f"{instance} no longer leads")
        service.instances[instance].resume()
        service.wait_for(f"{instance} notices its loss", lambda: service.journal.read_text().count(f"{instance} no longer leads") > stops)


def outage(cluster, services):
    for service in services:
        service.push()
    cluster.group.kill(*cluster.members)
    for service in services:
        service.wait_for("the leader stops without the cluster", lambda: service.leader() is None)
    cluster.start(*cluster.members)


def blocked_callback(cluster, services):
    """The leader keeps its lease for longer than a TTL, and then notices a loss, while one of its callbacks is blocked."""
    blocked = {service: (service.leader(), service.reports()[0]) for service in services}
    for service, (instance, _) in blocked.items():
        service.block_callbacks(instance)
        service.push()
    for service, (instance, reports) in blocked.items():
        service.wait_for("a report each second, for more than a TTL", lambda: service.reports()[0] > reports + TTL_SECONDS + 3)
        assert service.leader() == instance, f"{instance} has lost its leadership to a blocked callback"
    outage(cluster, services)
    for service, (instance, _) in blocked.items():
        collector = service.collectors[instance]
        collector.resume()
        service.wait_for("the library reports the callback", lambda: re.search(r"cluster: .*callback", collector.output()))


def sigterm(_cluster, services):
    for service in services:
        service.push()
        service.terminate(service.leader())


def check_exits(group, user):
    environment = {**os.environ, **group.environment, "CONCLAVE_CONNECTION": str(user)}
    wrong = {}
    for program in "global_client", "unfreed_client", "late_client":
        for words in [], ["call"]:
            command = [group.directory / program, *words]
            codes = collections.Counter(subprocess.run(command, env=environment, timeout=TIMEOUT, check=False).returncode for _ in range(EXITS))
            print(f"exit codes of {program} {words}: {dict(codes)}", flush=True)
            if codes != {7: EXITS}:
                wrong[program, *words] = codes
    assert not wrong, f"programs did not exit with their own code: {wrong}"


def main():
    with tempfile.TemporaryDirectory(prefix="conclave-") as scratch:
        libraries = build(pathlib.Path(scratch), *sys.argv[1:])
        search_path = ":".join(filter(None, [str(libraries), os.environ.get("LD_LIBRARY_PATH")]))
        with Group(scratch, environment={"LD_LIBRARY_PATH": search_path}) as group:
            cluster = Cluster(group, pathlib.Path(sys.argv[2]).resolve())
            services = [Service(cluster, "mailer", "mails", "mailer/sent/"), Service(cluster, "printer", "jobs", "printer/printed/")]
            for service in services:
                service.await_working()
            for fault in rolling_restart, pause, outage, blocked_callback, sigterm:
                print(fault.__name__, flush=True)
                fault(cluster, services)
                for service in services:
                    service.await_working()
            for service in services:
                service.terminate(service.leader())
            check_exits(group, services[0].user)


if __name__ == "__main__":
    main()
