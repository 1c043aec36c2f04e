#!/usr/bin/env python3
"""Rolling reboots of three stand-in machines under load. Each runs a member, locksmithd, both agents and a web server, and has the
steps that the packages install. tests/machines has the same stories under systemd. stories.py BIN_DIRECTORY [TEST...]
"""
import collections
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import urllib.request

from harness import Load, free_ports, http_get, main, require, wait_for
from standin import FleetTest, Machine

TREE = pathlib.Path(__file__).resolve().parents[4]
sys.path.append(str(TREE / "tests/examples/discovery/program"))
from live import WEB  # noqa: E402


class Server(Machine):
    def __init__(self, test, number):
        # Each has a group of its own, so only the rule for conclave's members keeps them apart.
        super().__init__(test, f"m{number}", "--member", f"n{number}", group=f"group{number}")
        self.member, self.address = test.cluster[f"n{number}"], f"127.0.0.{number + 1}"
        self.environment |= {"CONCLAVE_SCHEDULER_STATE": self.folder / "jobs", "CONCLAVE_DISCOVERY_STATE_DIR": self.folder / "discovery"}
        for step in ("discovery/deploy/20-discovery", "scheduler/deploy/10-scheduler"):
            self.add_step(os.path.basename(step), (TREE / "examples" / step).read_text())
        for folder in ("services", "discovery"):
            (self.folder / folder).mkdir()
        (self.folder / "services/web.toml").write_text(f'name = "web"\naddress = "{self.address}"\nport = {test.web_port}\ntags = ["public"]\n'
                                                       f'[check]\nhttp = "http://{self.address}:{test.web_port}/"\ninterval = 0.2\ntimeout = 20\n')

    def start_programs(self):
        connection = ["--endpoints", self.test.endpoints]
        self.programs = [
            self.spawn("web", sys.executable, "-c", WEB, self.address, self.test.web_port),
            self.spawn("discovery", "conclave-discovery", *connection, "agent", "--host", self.name, "--services", self.folder / "services",
                       "--drain-time", "3", "--leave-after", "0"),
            self.spawn("scheduler", "conclave-scheduler", *connection, "agent", "--agent", self.name, "--state", self.folder / "jobs", "--slots", 4)]
        self.start_daemon()

    def reboot(self):
        """Without an orderly stop, so that whatever the drain has left running is lost."""
        self.await_reboot_request()
        self.test.check_may_go_down(self)
        self.go_down()
        self.test.others.kill(*self.programs)
        self.test.cluster.kill(self.member)
        self.member.launch()
        self.start_programs()


class Stories(FleetTest):
    members = 3

    def setUp(self):
        super().setUp()
        require("haproxy", "promtool")
        self.web_port, self.proxy_port = free_ports(2)
        self.servers = [Server(self, number) for number in (1, 2, 3)]
        for server in self.servers:
            server.start_programs()
        self.others.spawn("scheduler", [self.cluster.program("conclave-scheduler"), "--endpoints", self.endpoints, "scheduler"])
        self.addCleanup(self.stop_balancer)
        reload = f'cd "{self.folder}" && haproxy -D -f "$FILE" -p haproxy.pid -sf $(cat haproxy.pid 2>/dev/null)'
        self.others.spawn("render", [self.cluster.program("conclave-discovery"), "--endpoints", self.endpoints, "render", "--template", "haproxy", "--tag", "*",
                                     "--tag", "public", "--set", f"bind=127.0.0.1:{self.proxy_port}", "--interval", "0.1",
                                     "--output", self.folder / "haproxy.cfg", "--reload", reload])
        self.await_all_serve()
        self.loads = self.requests, self.writes, self.jobs = Load(self.request, 0.02), Load(self.write, 0.2), Load(self.submit, 1)
        for load in self.loads:
            self.addCleanup(load.stop)
        wait_for("a job runs", lambda: self.marks("started"))

    def stop_balancer(self):
        self.others.kill("render")
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            os.kill(int((self.folder / "haproxy.pid").read_text()), signal.SIGKILL)

    def await_all_serve(self):
        served = set()
        wait_for("every machine serves", lambda: served.add(self.request(0)) or len(served) == 3, ignore=OSError)

    def request(self, _):
        with urllib.request.urlopen(urllib.request.Request(f"http://127.0.0.1:{self.proxy_port}/", headers={"Host": "web"}), timeout=30) as response:
            return response.read().decode()

    def write(self, number):
        self.cluster.ctl("put", f"load/{number}", number)
        return f"load/{number}"

    def submit(self, number):
        """A job takes longer than discovery's drain, so that a reboot has to wait for it."""
        job = f'cd "{self.folder}"; echo $CONCLAVE_JOB $CONCLAVE_AGENT >>started; sleep 4; echo $CONCLAVE_JOB $CONCLAVE_AGENT >>ended'
        self.call("conclave-scheduler", "submit", "--id", f"job{number}", "--attempts", 1, "--", "sh", "-c", job)
        return f"job{number}"

    def marks(self, kind):
        file = self.folder / kind
        return [tuple(line.split()) for line in file.read_text().splitlines()] if file.exists() else []

    def check_may_go_down(self, server):
        self.assertEqual([other.name for other in self.servers if other.has("reboot")], [server.name])
        self.cluster.ctl("health")
        self.assertEqual([mark for mark in set(self.marks("started")) - set(self.marks("ended")) if mark[1] == server.name], [])
        # HAProxy's retries would hide a missing drain.
        self.assertNotIn(server.address, (self.folder / "haproxy.cfg").read_text())

    def reboot_next(self):
        server = wait_for("a machine requests its reboot", lambda: next((one for one in self.servers if one.has("reboot")), None),
                          details=lambda: [one.state() for one in self.servers])
        server.reboot()
        return server

    def check_that_nobody_noticed(self):
        for load in self.loads:
            load.stop()
        self.assertEqual([failure for load in self.loads for failure in load.failures], [])
        self.assertEqual(set(self.cluster.ctl("get", "load/", "--prefix", "--keys-only").stdout.split()), set(self.writes.values()))
        for job in self.jobs.values():
            show = ("conclave-scheduler", "--json", "show", job)
            wait_for(f"{job} succeeds", lambda: json.loads(self.call(*show).stdout)["jobs"][job]["phase"] == "succeeded")
        for kind in ("started", "ended"):
            self.assertEqual(collections.Counter(job for job, _ in self.marks(kind)), collections.Counter(self.jobs.values()))

    def check_alert(self, server):
        """Evaluates the shipped rules over ten minutes of what the machine's daemon exports now."""
        url = f"http://127.0.0.1:{server.metrics_port}/metrics"
        page = wait_for("the metrics name the cause", lambda: 'cause="cluster"' in (text := http_get(url)[1]) and text)
        lines = [line.rsplit(" ", 1) for line in page.splitlines() if line[:1] not in ("#", "")]
        alert = f'ALERTS{{alertname="LocksmithRolloutStopped", alertstate="firing", host="{server.name}", cause="cluster"}}'
        (self.folder / "alert.yml").write_text(json.dumps({
            "rule_files": [str(TREE / "deploy/prometheus/locksmith.rules.yml")],
            "tests": [{"interval": "1m", "input_series": [{"series": series, "values": f"{value}+0x10"} for series, value in lines],
                       "promql_expr_test": [{"expr": f"count({alert})", "eval_time": "10m", "exp_samples": [{"labels": "{}", "value": 1}]}]}]}))
        done = subprocess.run(["promtool", "test", "rules", self.folder / "alert.yml"], capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done)

    def test_all_reboot_one_at_a_time(self):
        for server in self.servers:
            server.touch("need")
        order = [self.reboot_next() for _ in self.servers]
        self.await_event(order[-1], "return")
        self.assertCountEqual(order, self.servers)
        self.await_all_serve()
        self.check_that_nobody_noticed()

    def test_the_rollout_stops_at_a_member_that_cannot_start(self):
        broken, *others = self.servers
        self.cluster.move_leader(0)
        broken.member.flags = ["--bakup-to", "/mnt/x"]
        broken.touch("need")
        broken.await_reboot_request()
        self.assertNotEqual(wait_for("a leader", lambda: [one for one in self.cluster.statuses() if one.get("role") == "leader"])[0]["name"], "n1")
        for server in others:
            server.touch("need")
        broken.reboot()
        broken.await_state("conclave member n1 has not caught up", stage="verifying", needs_person=True)
        self.assertEqual(self.holders(broken.group), [broken.name])
        self.check_alert(broken)
        # Not even an eviction lets the next voter go down.
        self.locksmithctl("evict", broken.name, "--force", group=broken.group)
        for server in others:
            server.await_state("member n1 is down", stage="waiting", blocked_by="cluster")
        self.assertEqual({host for host, event in self.events() if event in ("drain", "reboot")}, {broken.name})
        self.await_all_serve()
        self.check_that_nobody_noticed()
        broken.member.flags = []
        broken.member.start()
        wait_for("the rollout goes on", lambda: any((server.name, "drain") in self.events() for server in others))


if __name__ == "__main__":
    main()
