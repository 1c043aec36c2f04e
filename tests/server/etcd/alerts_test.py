#!/usr/bin/env python3
"""A real Prometheus scrapes the metrics ports of real members. The conditions of etcd's standard alerts for a lost leader, frequent elections,
slow flushes and a full quota, with their thresholds and windows of seconds, fire when those things happen and not before.

    alerts_test.py BIN_DIR
"""
import contextlib
import json
import time
import urllib.parse

from harness import Cluster, Group, TestCase, encode, free_ports, http_get, main, require, wait_for
from monitored import add_metrics_port, scrape

QUOTA_BYTES = 4 << 20
# By alert: what it measures, and the condition on that.
ALERTS = {
    "NoLeader": ("etcd_server_has_leader", "== 0"),
    # The window covers the whole test, so there is no hurry on a busy machine.
    "FrequentElections": ("max(etcd_server_leader_changes_seen_total - min_over_time(etcd_server_leader_changes_seen_total[1h]))", ">= 4"),
    "SlowFlushes": ("histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[4s]))", "> 0.5"),
    "QuotaFull": ("100 * etcd_mvcc_db_total_size_in_bytes / etcd_server_quota_backend_bytes", "> 95"),
}


class Prometheus(Group):
    def __init__(self, members):
        super().__init__()
        self.port = free_ports(1)[0]
        rules = [{"alert": name, "expr": f"{measure} {condition}", "for": "500ms"} for name, (measure, condition) in ALERTS.items()]
        targets = [{"targets": [member.metrics_address], "labels": {"instance": member.name}} for member in members]
        config = {"global": {"scrape_interval": "500ms", "evaluation_interval": "250ms"}, "rule_files": ["rules.yml"],
                  "scrape_configs": [{"job_name": "etcd", "static_configs": targets}]}
        (self.directory / "rules.yml").write_text(json.dumps({"groups": [{"name": "etcd", "rules": rules}]}))
        (self.directory / "prometheus.yml").write_text(json.dumps(config))
        self.spawn("prometheus", ["prometheus", f"--config.file={self.directory}/prometheus.yml", f"--storage.tsdb.path={self.directory}/data",
                                  f"--web.listen-address=127.0.0.1:{self.port}"])

    def query(self, expression):
        """The values by instance; none while Prometheus starts."""
        self["prometheus"].check_runs()
        status, body = http_get(f"http://127.0.0.1:{self.port}/api/v1/query?" + urllib.parse.urlencode({"query": expression}))
        assert status in (0, 200, 503), body
        rows = json.loads(body)["data"]["result"] if status == 200 else []
        return {row["metric"].get("instance", "cluster"): float(row["value"][1]) for row in rows}

    def await_quiet(self, alert, meanwhile=lambda: None):
        """The alert is neither pending nor firing, and not for lack of data: each instance has a value on the good side."""
        measure, condition = ALERTS[alert]
        good = f'(({measure}) >= 0 unless ({measure} {condition})) unless on () ALERTS{{alertname="{alert}"}}'
        instances = 1 if alert == "FrequentElections" else 3
        wait_for(f"{alert} is quiet", lambda: [meanwhile()] and len(self.query(good)) == instances, details=lambda: self.query(measure))

    def await_firing(self, alert, instances, meanwhile=lambda: None):
        firing = f'ALERTS{{alertname="{alert}",alertstate="firing"}}'
        wait_for(f"{alert} fires for {instances}", lambda: [meanwhile()] and set(self.query(firing)) == set(instances),
                 details=lambda: self.query(ALERTS[alert][0]))

    def was_ever_raised(self, alert):
        return bool(self.query(f'count_over_time(ALERTS{{alertname="{alert}"}}[1h])'))


class AlertsTest(TestCase):
    def put(self, key="k", size=1):
        self.cluster.call(self.cluster.await_leader(), "/v3/kv/put", {"key": encode(key), "value": encode("v" * size)})

    def try_put(self):
        with contextlib.suppress(OSError):
            self.put()

    def check_elections(self):
        def terms():
            return max(scrape(member)["conclave_raft_term"] for member in self.cluster.members)

        def hand_over():
            self.cluster.move_leader((self.cluster.await_leader() + 1) % 3)

        measure = ALERTS["FrequentElections"][0]
        for _ in range(3):
            hand_over()
        wait_for("three elections are seen", lambda: self.prometheus.query(measure).get("cluster", 0) >= 3)
        # A busy machine may cause elections of its own, each with a new term.
        self.assertTrue(not self.prometheus.was_ever_raised("FrequentElections") or terms() - self.first_term >= 4)
        hand_over()
        self.prometheus.await_firing("FrequentElections", ["cluster"])

    def check_flushes(self):
        self.prometheus.await_quiet("SlowFlushes", self.try_put)
        slow = self.cluster[(self.cluster.await_leader() + 1) % 3]

        def slow_flush():
            slow.disk.hang()
            wait_for("a flush hangs", lambda: slow.disk.delayed_threads() or self.try_put())
            time.sleep(0.6)  # the fault itself
            slow.disk.release()

        self.prometheus.await_firing("SlowFlushes", [slow.name], slow_flush)

    def check_quota(self):
        measure = ALERTS["QuotaFull"][0]
        for number in range(9):
            self.put(f"big/{number}", QUOTA_BYTES // 10)
        wait_for("90 % are seen", lambda: len(self.prometheus.query(f"{measure} > 90")) == 3)
        self.prometheus.await_quiet("QuotaFull")
        self.assertFalse(self.prometheus.was_ever_raised("QuotaFull"))
        self.put("big/last", QUOTA_BYTES // 12)
        self.prometheus.await_firing("QuotaFull", self.cluster.names)
        # The metrics describe the quota that is enforced: what is left of it holds no further 2 %.
        self.assertRaises(OSError, self.put, "big/refused", QUOTA_BYTES // 50)
        self.cluster.ctl("del", "big/0")
        self.prometheus.await_quiet("QuotaFull")

    def check_leader(self):
        self.prometheus.await_quiet("NoLeader")
        leader = self.cluster.await_leader()
        self.cluster.kill(leader, (leader + 1) % 3)
        self.prometheus.await_firing("NoLeader", [self.cluster.names[leader - 1]])

    def test_alerts_fire_when_they_should(self):
        require("prometheus")
        self.cluster = self.own(Cluster(self.programs, 3, ["--quota-bytes", QUOTA_BYTES], slow_disks=True))
        for member in self.cluster.members:
            add_metrics_port(member)
        self.cluster.start()
        self.cluster.await_ready()
        pages = [wait_for("a leader", lambda: (page := scrape(member))["etcd_server_has_leader"] and page) for member in self.cluster.members]
        self.first_term = min(page["conclave_raft_term"] for page in pages)
        self.prometheus = self.own(Prometheus(self.cluster.members))
        self.prometheus.await_quiet("NoLeader")
        self.check_elections()
        self.check_quota()
        self.check_flushes()
        self.check_leader()


if __name__ == "__main__":
    main()
