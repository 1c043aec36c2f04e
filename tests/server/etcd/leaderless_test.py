#!/usr/bin/env python3
"""leaderless_test.py BIN_DIR: a watch that requires no leader, at a member that has lost its leader.

The Mutex and the Election of etcd's Go client wait with such a watch, and so does `etcdctl elect`.
"""
import re

from harness import ETCDCTL, Network, free_ports, http_get, main, require, wait_for
from like_etcd import LikeEtcd, local_urls, until_done
from transfer import Store

NAMES = ("first-member", "second-member", "third-member")


class Leaderless(LikeEtcd):
    def setUp(self):
        super().setUp()
        self.network = self.enterContext(Network())
        ports, self.urls = dict(zip(NAMES, free_ports(3))), dict(zip(NAMES, local_urls(3)))
        peers = {name: f"http://{self.network.relay(name, port)}" for name, port in ports.items()}
        for name in NAMES:
            self.start(name, *self.flags_of(name, peers, self.urls[name]), "--listen-peer-urls", f"http://127.0.0.1:{ports[name]}")
        for url in self.urls.values():
            until_done(url, "put", "office/holder", "v")
        self.victim, _, self.leader = sorted(NAMES, key=self.leads)

    def store(self, name, *login):
        return Store(self.urls[name].removeprefix("http://"), *login)

    def leads(self, name):
        status = self.store(name).call("maintenance/status")
        return status["leader"] == status["header"]["member_id"]

    def count_at_victim(self, sample):
        return sum(map(int, re.findall(rf"^{sample} (\d+)$", http_get(f"{self.urls[self.victim]}/metrics")[1], re.M)))

    def await_watches(self, count):
        wait_for(f"the member has {count} watches", lambda: self.count_at_victim("conclave_watches") == count)

    def etcdctl(self, endpoints, *words):
        settings = [f"{variable}={value}" for variable, value in ETCDCTL.items()]
        return self.group.spawn("etcdctl", ["env", *settings, "etcdctl", "--endpoints", ",".join(endpoints), *words])

    def await_election(self, candidate):
        wait_for("the candidate is elected", lambda: candidate.check_runs() and "proposal" in candidate.output(), details=candidate.output)

    def test_etcds_go_client_moves_on_from_a_member_that_is_cut_off(self):
        # The client reaches the leader only after it has begun to wait, so its watch is at the other member.
        entrance = self.enterContext(Network())
        late = entrance.relay(self.leader, int(self.urls[self.leader].rpartition(":")[2]))
        entrance.cut_off(self.leader)
        candidate = self.etcdctl([self.urls[self.victim], f"http://{late}"], "elect", "office", "proposal")
        self.await_watches(1)
        entrance.heal()
        self.network.cut_off(self.victim)
        until_done(self.urls[self.leader], "del", "office/holder")
        self.await_election(candidate)

    def test_clients_that_know_no_other_member_go_on_when_it_is_back(self):
        root = self.store(self.leader).enable_auth("secret")
        first = root.revision() + 1
        until_done(self.urls[self.victim], "--user", "root:secret", "get", "office/holder")
        candidate = self.etcdctl([self.urls[self.victim]], "--user", "root:secret", "elect", "office", "proposal")
        # Other clients resume nothing, so their streams must stay.
        stream = self.store(self.victim, "root", "secret").lines("watch", {"create_request": {"key": b"office/holder", "start_revision": first}})
        self.addCleanup(stream.close)
        self.assertIn("created", next(stream)["result"])
        self.await_watches(2)
        self.network.cut_off(self.victim)
        root.call("kv/deleterange", key=b"office/holder")
        # The second time shows that a stream also ends if its member had no leader from the start.
        wait_for("the Go client has resumed its watch twice",
                 lambda: candidate.check_runs() and self.count_at_victim('conclave_requests_total{kind="watch",.*}') >= 4)
        self.network.heal()
        self.await_election(candidate)
        self.assertEqual([event["type"] for event in next(stream)["result"]["events"]], ["DELETE"])


if __name__ == "__main__":
    require("etcdctl")
    main()
