#!/usr/bin/env python3
"""The step 50-ceph under locksmithd, with a real Ceph: three hosts with a monitor each, four OSDs in memory, and a manager.

    PYTHONPATH=tests/support python3 tests/examples/locksmith/recipes/ceph_step.py build/bin

It needs jq. On Debian 12 it unpacks Ceph's packages in the user's cache, so that no service is installed.
"""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sysconfig
import uuid

from harness import TIMEOUT, Group, require, wait_for
from recipe import RecipeTest, main_isolated

ROOT = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "conclave/ceph"
LIBRARIES = f"usr/lib/{sysconfig.get_config_var('MULTIARCH')}"
LIBRARY_PATH = [ROOT / LIBRARIES, ROOT / LIBRARIES / "ceph", ROOT / LIBRARIES.removeprefix("usr/")]
HOSTS = {"mon.x": "a", "mon.y": "b", "mon.z": "c", "mgr.m": "c", "osd.0": "a", "osd.1": "a", "osd.2": "b", "osd.3": "c"}
MONITORS = {"x": "v2:127.0.0.1:3300", "y": "v2:127.0.0.1:3301", "z": "v2:127.0.0.1:3302"}


def run(*words, **options):
    ran = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=10 * TIMEOUT, check=False, **options)
    assert ran.returncode == 0, ran
    return ran.stdout


def unpack_ceph():
    if (ROOT / "complete").exists():
        return
    shutil.rmtree(ROOT, ignore_errors=True)
    ROOT.mkdir(parents=True)
    plan = run("apt-get", "--simulate", "install", "--no-install-recommends", "ceph-mon", "ceph-mgr", "ceph-osd")
    if missing := re.findall(r"^Inst (\S+) \(", plan, re.M):
        run("apt-get", "download", *missing, cwd=ROOT)
    for package in ROOT.glob("*.deb"):
        run("dpkg-deb", "--extract", package, ROOT)
        package.unlink()
    (ROOT / "complete").touch()


def unpacked(path):
    return ROOT / path if (ROOT / path).exists() else pathlib.Path("/", path)


class Ceph(Group):
    def __init__(self):
        super().__init__()
        self.variables = {"CEPH_CONF": str(self.directory / "ceph.conf"), "LD_LIBRARY_PATH": ":".join(map(str, LIBRARY_PATH)),
                          "PYTHONPATH": str(ROOT / "usr/lib/python3/dist-packages"), "PATH": f"{ROOT}/usr/bin:{os.environ['PATH']}"}
        self.environment = self.variables
        self.fsid = uuid.uuid4()
        (self.directory / "ceph.conf").write_text(f"""[global]
fsid = {self.fsid}
mon_host = {" ".join(f"[{address}]" for address in MONITORS.values())}
public_addr = 127.0.0.1
ms_bind_msgr1 = false
auth_cluster_required = none
auth_service_required = none
auth_client_required = none
keyring = /dev/null
run_dir = {self.directory}
crash_dir = {self.directory}
admin_socket = ""
log_file = ""
mon_cluster_log_to_file = false
mon_data = {self.directory}/$name
mgr_data = {self.directory}/$name
osd_data = {self.directory}/$name
plugin_dir = {unpacked(f"{LIBRARIES}/ceph")}
erasure_code_dir = {unpacked(f"{LIBRARIES}/ceph/erasure-code")}
osd_class_dir = {unpacked(f"{LIBRARIES}/rados-classes")}
mgr_module_path = {self.directory}/no-modules
mgr_stats_period = 1
mon_data_avail_crit = 0
mon_lease = 15
osd_objectstore = memstore
osd_fast_shutdown = false
osd_pool_default_pg_autoscale_mode = off
""")

    def call(self, *words):
        return run(*words, env={**os.environ, **self.variables})

    def ceph(self, *words):
        return json.loads(self.call("timeout", TIMEOUT, "ceph", "--format", "json", *words).strip() or "null")

    def start_daemons(self, *names):
        for name in names:
            kind, _, identity = name.partition(".")
            self.spawn(name, ["nice", "-n", 3, "unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', HOSTS[name], f"ceph-{kind}", "-f", "-i", identity])

    def create(self):
        (self.directory / "no-modules").mkdir()
        monitors = [word for name, address in MONITORS.items() for word in ("--addv", name, f"[{address}]")]
        self.call("monmaptool", "--create", "--fsid", self.fsid, *monitors, self.directory / "monmap")
        for name in HOSTS:
            (self.directory / name).mkdir()
        for name in MONITORS:
            self.call("ceph-mon", "--mkfs", "-i", name, "--monmap", self.directory / "monmap")
        self.start_daemons("mon.x", "mon.y", "mon.z", "mgr.m")
        for number in range(4):
            identity = uuid.uuid4()
            self.ceph("osd", "new", identity, number)
            self.call("ceph-osd", "--mkfs", "-i", number, "--osd-uuid", identity)
            self.start_daemons(f"osd.{number}")
        self.await_up(0, 1, 2, 3)
        self.ceph("osd", "pool", "create", "data", 8)
        self.await_clean()

    def osds(self, state):
        return [osd["osd"] for osd in self.ceph("osd", "dump")["osds"] if state in osd["state"]]

    def await_up(self, *numbers):
        wait_for(f"exactly OSDs {numbers} are up", lambda: self.osds("up") == list(numbers), 2 * TIMEOUT)

    def group_states(self):
        return [state["name"] for state in self.ceph("pg", "stat")["pg_summary"]["num_pg_by_state"]]

    def await_clean(self):
        wait_for("clean placement groups", lambda: self.group_states() == ["active+clean"], 3 * TIMEOUT, details=self.group_states)

    def stop_daemons(self, *names):
        for name in names:
            self[name].stop()


class CephStep(RecipeTest):
    step = "50-ceph"

    def test_reboots_of_a_host(self):
        """One story, because Ceph is slow to start."""
        self.ceph = self.own(Ceph())
        self.ceph.create()
        self.host = self.machine("a.example.org", CEPH_CONF=self.ceph.variables["CEPH_CONF"], CEPH_ARGS="--id admin", CEPH_HOST="a", CEPH_START_SECONDS=200)
        self.host.environment.update(self.ceph.variables, PATH=f"{self.programs}:{self.ceph.variables['PATH']}")
        self.wrong_settings_are_refused()
        self.the_gate_is_closed_while_another_host_is_down()
        self.a_reboot_keeps_the_flags_of_an_operator()
        self.an_osd_that_stays_down_loses_noout_and_fails_the_health_check()
        self.ceph.kill(*(f"mon.{name}" for name in MONITORS))
        self.assertIn("no answer within 15 s", self.run_step(self.host, "gate", 1))

    def wrong_settings_are_refused(self):
        self.run_step(self.host, "gate", CEPH_HOST="")
        self.assertIn("no OSD or monitor on host d", self.run_step(self.host, "gate", 1, CEPH_HOST="d"))
        self.assertIn("Error initializing cluster client", self.run_step(self.host, "gate", 1, CEPH_CONF=self.folder / "none"))
        self.assertIn("must be a number", self.run_step(self.host, "gate", 1, CEPH_START_SECONDS="5m"))
        for action in ("undrain", "later-action"):
            self.run_step(self.host, action, CEPH_CONF=self.folder / "none")

    def the_gate_is_closed_while_another_host_is_down(self):
        self.ceph.stop_daemons("osd.2", "mon.y")
        wait_for("undersized placement groups", lambda: all("active+undersized" in state for state in self.ceph.group_states()))
        self.assertIn("undersized", self.run_step(self.host, "health", 1))
        self.host.touch("need")
        self.await_detail(self.host.start_daemon(), "ceph osd ok-to-stop 0 1: Error EBUSY", stage="waiting", blocked_by="gate")
        self.ceph.start_daemons("osd.2")
        self.await_detail(self.host, "ceph mon ok-to-stop x: Error EBUSY", stage="waiting", blocked_by="gate")
        self.assertEqual((self.ceph.osds("noout"), self.holders()), ([], []))

    def a_reboot_keeps_the_flags_of_an_operator(self):
        self.ceph.ceph("osd", "set-group", "noout", "osd.1")
        self.ceph.start_daemons("mon.y")
        self.host.await_reboot_request()
        self.assertEqual(self.ceph.osds("noout"), [0, 1])
        self.assertNotIn("noout", self.ceph.ceph("osd", "dump")["flags"])
        self.ceph.ceph("osd", "set", "noout")
        self.ceph.ceph("osd", "set-group", "noout", "a")
        self.host.go_down()
        # To the map, a machine that has only just lost its power looks the same.
        self.assertIn("OSD 0 1 has not started", self.run_step(self.host, "health", 1))
        self.ceph.stop_daemons("osd.0", "osd.1", "mon.x")
        self.host.start_daemon().daemon.await_output("waiting for OSD 0 to start")
        self.assertEqual(self.ceph.osds("noout"), [0, 1])
        self.ceph.start_daemons("osd.0")
        self.await_detail(self.host, "OSD 1 has not started", blocked_by="health")
        self.ceph.start_daemons("osd.1")
        self.await_detail(self.host, "monitor x is not in the quorum", blocked_by="health")
        self.assertEqual(self.holders(), [self.host.name])
        self.ceph.start_daemons("mon.x")
        self.await_event(self.host, "return")
        flags = self.ceph.ceph("osd", "dump")
        self.assertEqual((self.ceph.osds("noout"), "noout" in flags["flags"], flags["crush_node_flags"]), ([1], True, {"a": ["noout"]}))
        self.assertIn("OSDMAP_FLAGS", self.ceph.ceph("health")["checks"])
        self.assertEqual(self.holders(), [])
        self.cluster.kill(self.host.daemon)
        self.ceph.ceph("osd", "unset", "noout")
        self.ceph.ceph("osd", "unset-group", "noout", "a", "osd.1")

    def an_osd_that_stays_down_loses_noout_and_fails_the_health_check(self):
        for action, flagged in (("drain", [0, 1]), ("drain", [0, 1]), ("undrain", []), ("undrain", []), ("drain", [0, 1])):
            self.run_step(self.host, action)
            self.assertEqual(self.ceph.osds("noout"), flagged)
        self.host.go_down()
        self.ceph.stop_daemons("osd.0", "osd.1")
        self.ceph.start_daemons("osd.0")
        self.ceph.await_up(0, 2, 3)
        self.run_step(self.host, "undrain", CEPH_START_SECONDS=1)
        self.assertEqual(self.ceph.osds("noout"), [])
        self.ceph.ceph("osd", "out", 1)
        self.ceph.await_clean()
        self.assertIn("OSD 1 has not started", self.run_step(self.host, "health", 1))
        # The next reboot does not wait for a disk that had failed before it.
        for action in ("gate", "drain", "undrain", "health"):
            self.run_step(self.host, action)


if __name__ == "__main__":
    require("jq", "apt-get")
    unpack_ceph()
    main_isolated()
