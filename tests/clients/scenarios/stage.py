"""Sets up the members and the drivers of a scenario."""
import atexit
import functools
import itertools
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

from drivers import Driver
from harness import TIMEOUT, Cluster, Group, Network, TestCase, decode, encode, report_skipped, require, wait_for
from harness.golang import DEBIAN, module_environment

CLIENTS = pathlib.Path(__file__).resolve().parents[1]
THIN = ("go", "js")
ETCD = ("etcd",) if (DEBIAN / "src/go.etcd.io/etcd/clientv3").is_dir() else ()
SCALE = int(os.environ.get("CONCLAVE_SCENARIO_SCALE", "1"))
FLUSH_SECONDS = 0.005  # widens the time in which a request is under way, so that faults and cancellations fall into it
HIDDEN = ("--advertise-http", "127.0.0.1:1")  # so that a client that is cut off from its endpoints finds no other way to the members
LONG_TTL = 20  # seconds; for a lease that must outlast the faults on a busy machine


def report_missing_etcd_client() -> None:
    if not ETCD:
        report_skipped("etcd's Go client, because its driver needs version 3.4, from golang-etcd-server-dev of Debian 12")


@functools.cache
def driver_command(language, build, finds_races=True):
    if language == "python":
        return [sys.executable, CLIENTS / "scenarios/python_driver.py"]
    if language == "cpp":
        return [build / "bin/cpp_driver"]
    if language == "js":
        require("node")
        return ["node", CLIENTS / "js/driver.mjs"]
    require("go")
    folder = tempfile.mkdtemp(prefix="conclave-")
    atexit.register(shutil.rmtree, folder)
    environment, sources, flags = module_environment(build), "go/driver", ["-race"] if finds_races else []
    if language == "etcd":
        environment, sources, flags = environment | {"GOPATH": str(DEBIAN), "GO111MODULE": "off"}, "etcd_go", []
    subprocess.run(["go", "build", *flags, "-o", f"{folder}/driver", "."], cwd=CLIENTS / sources, env=environment, check=True)
    return [f"{folder}/driver"]


class SlowCluster(Cluster):
    def __init__(self, programs, flags=()):
        super().__init__(programs, ("first-member", "second-member", "third-member"), flags, slow_disks=True)

    def add(self, name, *flags):
        member = super().add(name, *flags)
        member.disk.delay(FLUSH_SECONDS)
        return member

    def read(self, prefix, member=0):
        """The keys with this prefix and their values, from a linearizable read that uses none of the clients under test."""
        request = {"key": encode(prefix), "range_end": encode(prefix[:-1] + chr(ord(prefix[-1]) + 1))}
        response = wait_for(f"a read of {prefix}", lambda: self.call(member, "/v3/kv/range", request), ignore=OSError)
        return {decode(found["key"]): decode(found.get("value", "")) for found in response.get("kvs", [])}

    def await_keys(self, prefix, count):
        wait_for(f"{count} keys under {prefix}", lambda: len(self.read(prefix)) == count, details=lambda: self.read(prefix))


class Scenario(TestCase):
    languages = (*THIN, "python")
    _driver_numbers = itertools.count(1)

    def setUp(self):
        super().setUp()
        self.commands = {language: driver_command(language, self.programs.parent) for language in self.languages}
        self.group = self.own(Group())

    def start_cluster(self, flags=(), tls=None):
        self.cluster = self.own(SlowCluster(self.programs, flags))
        self.cluster.tls = tls
        self.cluster.start()
        self.cluster.await_ready()

    def network(self):
        return self.enterContext(Network())

    def start_driver(self, language, label=None):
        name = f"{language}-{label or next(self._driver_numbers)}"
        driver = Driver(self.group, name, self.commands[language], language)
        driver.start()
        self.addCleanup(driver.finish)
        return driver

    def connect(self, driver, ttl=LONG_TTL, endpoints=None, members=None, timeout=TIMEOUT / 2, **options):
        """`endpoints` are for HTTP, so a native client always gets those of `members`."""
        if driver.is_native or not endpoints:
            endpoints = ",".join(f"127.0.0.1:{member.client if driver.is_native else member.http}" for member in members or self.cluster.members)
        return driver.send("connect", endpoints=endpoints, ttl_ms=1000 * ttl, timeout_ms=int(1000 * timeout), owner=driver.name, **options)

    def drivers(self, *languages, **options):
        """A connected driver for each language."""
        calls = [self.connect(self.start_driver(language), **options) for language in languages]
        return [call.wait().driver for call in calls]

    def relayed_drivers(self, **options):
        """Maps a driver of each thin client to the network through which it alone reaches the members."""
        networks = {}
        for language in THIN:
            network = self.network()
            endpoints = ",".join(network.relay(member.name, member.http) for member in self.cluster.members)
            networks[self.drivers(language, endpoints=endpoints, **options)[0]] = network
        return networks
