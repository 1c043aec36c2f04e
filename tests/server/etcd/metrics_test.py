#!/usr/bin/env python3
"""The metrics under etcd's names have the types, labels and buckets of a real etcd, and say what happened.

    metrics_test.py BIN_DIR
"""
import contextlib
import os
import re
import subprocess

from harness import TIMEOUT, Cluster, Etcd, TestCase, encode, http_get, main, require, wait_for
from monitored import add_metrics_port, scrape

# All that etcd's standard alerts and dashboards read.
READ_BY_ETCD = """
    etcd_server_has_leader etcd_server_leader_changes_seen_total etcd_server_quota_backend_bytes etcd_server_proposals_failed_total
    etcd_server_proposals_pending etcd_server_proposals_committed_total etcd_server_proposals_applied_total
    etcd_disk_wal_fsync_duration_seconds etcd_disk_backend_commit_duration_seconds etcd_mvcc_db_total_size_in_bytes
    etcd_mvcc_db_total_size_in_use_in_bytes etcd_network_peer_round_trip_time_seconds etcd_network_peer_sent_failures_total
    etcd_network_peer_sent_bytes_total etcd_network_peer_received_bytes_total etcd_network_client_grpc_sent_bytes_total
    etcd_network_client_grpc_received_bytes_total grpc_server_started_total grpc_server_handled_total grpc_server_handling_seconds
    process_resident_memory_bytes""".split()
PUT = 'grpc_service="etcdserverpb.KV",grpc_method="Put",grpc_type="unary"'
VALUE_BYTES = 100_000


def etcdctl(endpoint, *words):
    return subprocess.run(["etcdctl", "--endpoints", endpoint, "--dial-timeout=30s", "--command-timeout=30s", *words], check=True,
                          capture_output=True, text=True, timeout=2 * TIMEOUT, env={**os.environ, "ETCDCTL_API": "3"}).stdout


def shapes(page):
    """By metric: its type, the names of its labels, and its buckets as they are spelled."""
    found = {}
    for name, kind in re.findall(r"^# TYPE (\w+) (\w+)$", page, re.M):
        labels = "".join(re.findall(rf"^{name}(?:_bucket)?\{{(.*)\}} ", page, re.M))
        found[name] = kind, set(re.findall(r'(\w+)="', labels)), set(re.findall(r'(?:^|[,"])le="([^"]*)"', labels))
    return found


class MetricsTest(TestCase):
    def start(self, *flags):
        require("etcdctl")
        cluster = self.own(Cluster(self.programs, 2, flags))
        add_metrics_port(cluster[0])
        cluster.start()
        cluster.await_ready()
        return cluster

    def test_types_labels_and_buckets_are_etcds(self):
        etcd = self.own(Etcd(2, ["--metrics", "extensive"]))
        etcd.start()
        cluster = self.start()
        etcd.await_ready()
        for endpoint in (etcd[0].endpoint, cluster[0].url):
            etcdctl(endpoint, "put", "k", "v")
        ours = shapes(cluster[0].get("/metrics")[1])
        self.assertEqual(set(READ_BY_ETCD) - set(ours), set())
        # etcd 3.5 has dropped the first. The second appears only after a failure, and the third after five seconds.
        late = "etcd_network_peer_round_trip_time_seconds"
        compared = {name for name in ours if name.startswith(("etcd_", "grpc_"))} - {"etcd_debugging_mvcc_db_total_size_in_bytes"}
        compared.remove("etcd_network_peer_sent_failures_total")
        self.assertEqual(ours["etcd_network_peer_sent_failures_total"], ("counter", {"To"}, set()))
        theirs = wait_for(f"etcd has {late}", lambda: late in (found := shapes(http_get(f"http://{etcd[0].endpoint}/metrics")[1])) and found)
        for name in sorted(compared):
            self.assertEqual(ours[name], theirs.get(name), name)

    def test_values_say_what_happened(self):
        cluster = self.start("--quota-bytes", "64MiB", "--snapshot-entries", "100")
        member, other = cluster.members
        listed = dict(line.split(", ")[2::-2] for line in etcdctl(member.url, "member", "list").splitlines())
        to, source = f'{{To="{listed[other.name]}"}}', f'{{From="{listed[member.name]}"}}'
        before, other_before = member.metrics(), other.metrics()
        self.assertEqual(before[f'etcd_server_id{{server_id="{listed[member.name]}"}}'], 1)
        self.assertEqual(before["etcd_server_quota_backend_bytes"], 64 << 20)

        etcdctl(member.url, "put", "k", "v" * VALUE_BYTES)
        for _ in range(2):
            etcdctl(member.url, "get", "k")
        now = scrape(member)  # the metrics port has the counts of the HTTP port
        puts = now[f"grpc_server_started_total{{{PUT}}}"]
        self.assertEqual(now[f"grpc_server_handling_seconds_count{{{PUT}}}"], puts)
        self.assertGreater(now[f"grpc_server_handling_seconds_sum{{{PUT}}}"], 0)
        self.assertEqual(now[f'grpc_server_handled_total{{{PUT},grpc_code="DataLoss"}}'], 0)
        self.assertEqual(now["etcd_network_client_grpc_received_bytes_total"] // VALUE_BYTES, puts)
        self.assertGreaterEqual(now["etcd_network_client_grpc_sent_bytes_total"], 2 * VALUE_BYTES)
        self.assertGreaterEqual(now["etcd_network_peer_sent_bytes_total" + to], VALUE_BYTES)
        self.assertGreaterEqual(other.metrics()["etcd_network_peer_received_bytes_total" + source],
                                other_before["etcd_network_peer_received_bytes_total" + source] + VALUE_BYTES)
        self.assertEqual(now["etcd_mvcc_db_total_size_in_bytes"] // VALUE_BYTES, 1)
        self.assertGreater(now["etcd_server_proposals_applied_total"], before["etcd_server_proposals_applied_total"])
        for ours, etcds in (("conclave_disk_flush_seconds_sum", "etcd_disk_wal_fsync_duration_seconds_sum"),
                            ("conclave_disk_flush_seconds_count", "etcd_disk_wal_fsync_duration_seconds_count"),
                            ("conclave_raft_committed_index", "etcd_server_proposals_committed_total"),
                            ("conclave_raft_is_leader", "etcd_server_is_leader"), ("conclave_data_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes")):
            self.assertEqual(now[etcds], now[ours], etcds)

        def put():
            with contextlib.suppress(OSError):
                cluster.call(member, "/v3/kv/put", {"key": encode("more"), "value": encode("v")}, timeout=1)

        def has_timed_a_checkpoint():
            for _ in range(10):
                put()
            return member.metrics()["etcd_disk_backend_commit_duration_seconds_sum"] > 0

        wait_for("a checkpoint is timed", has_timed_a_checkpoint, 2 * TIMEOUT)  # one is due every minute at the latest
        wait_for("a round trip is timed", lambda: member.metrics()["etcd_network_peer_round_trip_time_seconds_sum" + to] > 0)

        settings = self.folder / "cluster.toml"
        settings.write_text('quota-bytes = "32MiB"\n')
        cluster.ctl("cluster", "apply", settings)
        wait_for("the cluster's quota is shown", lambda: member.metrics()["etcd_server_quota_backend_bytes"] == 32 << 20)

        before = member.metrics()
        cluster.kill(other)
        for name in ("etcd_server_proposals_failed_total", "etcd_network_peer_sent_failures_total" + to):
            wait_for(f"{name} grows", lambda: member.metrics()[name] > before[name] or put())


if __name__ == "__main__":
    main()
