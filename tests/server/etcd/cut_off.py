#!/usr/bin/env python3
"""cut_off.py BIN_DIR: a follower that is cut off from its peers lets its clients go before their leases expire."""
import urllib.error
import urllib.request

from harness import Network, free_ports, main, require, wait_for
from like_etcd import LikeEtcd, local_urls, until_done
from transfer import Store

NAMES = ("first-member", "second-member", "third-member")
LEASES = 50  # for each kind of client


class CutOff(LikeEtcd):
    def test_no_lease_expires(self):
        network = self.enterContext(Network())
        ports, clients = dict(zip(NAMES, free_ports(3))), dict(zip(NAMES, local_urls(3)))
        native = {name: f"127.0.0.1:{port}" for name, port in zip(NAMES, free_ports(3))}
        peers = {name: f"http://{network.relay(name, port)}" for name, port in ports.items()}
        for name in NAMES:
            self.start(name, *self.flags_of(name, peers, clients[name]), "--listen-peer-urls", f"http://127.0.0.1:{ports[name]}",
                       "--listen-client", native[name], "--zone", name)
        stores = {name: Store(url.removeprefix("http://")) for name, url in clients.items()}
        for url in clients.values():
            until_done(url, "put", "k", "v")
        victim, _, leader = sorted(NAMES, key=lambda name: (seen := stores[name].call("maintenance/status"))["leader"] == seen["header"]["member_id"])
        store = stores[leader]
        etcd = ["env", "ETCDCTL_API=3", "etcdctl", "--endpoints", ",".join(clients.values())]
        own = [self.programs / "conclavectl", "--endpoints", ",".join(native.values()), "--zone", victim]
        holders = []
        for lease in range(1001, 1001 + LEASES):
            store.call("lease/grant", ID=lease, TTL=10)
            holders.append(self.group.spawn(f"etcd{lease}", [*etcd, "lease", "keep-alive", f"{lease:x}"]))
            holders.append(self.group.spawn(f"native{lease}", [*own, "lock", "--ttl", "10s", lease]))
            wait_for("both hold their leases", lambda: all(holder.check_runs() and holder.output() for holder in holders[-2:]))
        network.cut_off(victim)
        store.call("lease/grant", ID=7, TTL=20)
        wait_for("an idle lease of 20 s expires", lambda: store.call("lease/timetolive", ID=7).get("TTL") == "-1")
        self.assertEqual([holder.name for holder in holders if not holder.runs()], [])
        self.assertLessEqual(set(range(1001, 1001 + LEASES)), set(store.leases()))
        self.assertEqual(int(store.call("kv/range", key=b"/conclave/lock/", range_end=b"/conclave/lock0")["count"]), LEASES)
        for path in ("lease/keepalive", "kv/put", "kv/range", "lock/lock", "election/observe", "maintenance/snapshot", "cluster/member/list"):
            request = urllib.request.Request(f"{clients[victim]}/v3/{path}", b"{}", {"Grpc-Metadata-hasleader": "true"})
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                urllib.request.urlopen(request, timeout=1.5)  # a call without the flag waits for seconds
            self.assertIn("etcdserver: no leader", refusal.exception.read().decode())


if __name__ == "__main__":
    require("etcdctl")
    main()
