#!/usr/bin/python3
"""The v2 API with many expiries, competing writers and large subtrees.

v2_load_test.py BIN_DIRECTORY
"""

import contextlib
import http.client
import json
import socket
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import TIMEOUT, Cluster, Member, TestCase, encode, main, native, wait_for


def send(member: Member, method: str, path: str, form: str | None = None) -> tuple[int, Any]:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", member.http, timeout=TIMEOUT)) as connection:
        connection.request(method, f"/v2/keys{path}", form, {"Content-Type": "application/x-www-form-urlencoded"})
        response = connection.getresponse()
        return response.status, json.load(response)


class V2Load(TestCase):
    def start(self, members: int) -> None:
        self.cluster = self.own(Cluster(self.programs, members, ["--preallocate-bytes", "4MiB", "--http-threads", "2"]))
        self.cluster.start()
        self.cluster.await_ready()
        self.leader = self.cluster[self.cluster.await_leader()]
        self.followers = [member for member in self.cluster.members if member is not self.leader]

    def test_three_members(self) -> None:
        self.start(3)
        self.check_competing_puts_all_succeed_and_report_their_predecessor()
        self.check_competing_posts_all_succeed_in_the_order_of_their_names()
        self.check_one_of_the_competing_conditional_writes_wins()
        self.check_steady_writers_at_the_leader_do_not_starve_a_follower()

    def test_one_member(self) -> None:
        self.start(1)
        self.check_a_post_whose_name_is_taken_fails()
        self.check_a_listing_is_limited_only_by_what_it_returns()
        self.check_every_expired_key_is_removed_once()
        self.check_keys_expire_in_more_namespaces_than_are_scanned_at_once()

    def compete(self, method: str) -> list[Any]:
        """Writes to one path from 200 callers at all members, and returns the responses in commit order."""
        with ThreadPoolExecutor(200) as pool:
            responses = list(pool.map(lambda i: send(self.cluster[i % 3], method, f"/{method}", f"value={i}"), range(200)))
        self.assertEqual([body for status, body in responses if status not in (200, 201)], [])
        wait_for("no ticket is left", lambda: not self.cluster.ctl("get", "--prefix", "_conclave/v2/t", code=None).stdout)
        return sorted((body for _, body in responses), key=lambda body: body["node"]["modifiedIndex"])

    def check_competing_puts_all_succeed_and_report_their_predecessor(self) -> None:
        writes = self.compete("PUT")
        self.assertEqual([write.get("prevNode") for write in writes], [None, *(write["node"] for write in writes[:-1])])

    def check_competing_posts_all_succeed_in_the_order_of_their_names(self) -> None:
        nodes = [write["node"] for write in self.compete("POST")]
        self.assertEqual(send(self.leader, "GET", "/POST?sorted=true")[1]["node"]["nodes"], nodes)

    def check_one_of_the_competing_conditional_writes_wins(self) -> None:
        with ThreadPoolExecutor(60) as pool:
            statuses = pool.map(lambda i: send(self.cluster[i % 3], "PUT", "/lock?prevExist=false", f"value={i}")[0], range(60))
        self.assertEqual(sorted(statuses), [201] + 59 * [412])

    def check_steady_writers_at_the_leader_do_not_starve_a_follower(self) -> None:
        done = threading.Event()

        def write_steadily() -> None:
            while not done.is_set():
                self.assertIn(send(self.leader, "PUT", "/hot", "value=leader")[0], (200, 201))

        with ThreadPoolExecutor(8) as pool:
            writers = [pool.submit(write_steadily) for _ in range(8)]
            try:
                for _ in range(10):
                    self.assertIn(send(self.followers[0], "PUT", "/hot", "value=follower")[0], (200, 201))
            finally:
                done.set()
        for writer in writers:
            writer.result()

    def check_a_post_whose_name_is_taken_fails(self) -> None:
        index = send(self.leader, "PUT", "/queue?dir=true")[1]["node"]["modifiedIndex"]
        send(self.leader, "PUT", f"/queue/{index + 2:020}", "value=named")
        self.assertEqual(send(self.leader, "POST", "/queue", "value=posted")[1]["errorCode"], 105)

    def check_every_expired_key_is_removed_once(self) -> None:
        send(self.leader, "PUT", "/ttl/stays", "value=v&ttl=3600")
        with ThreadPoolExecutor(32) as pool:
            list(pool.map(lambda i: send(self.leader, "PUT", f"/ttl/{i}", f"ttl=1&value={'v' * 4000}"), range(1200)))
        wait_for("only one key is left", lambda: len(send(self.leader, "GET", "/ttl")[1].get("node", {}).get("nodes", [])) == 1)
        self.assertEqual(json.loads(self.leader.get("/v2/stats/store")[1])["expireCount"], 1200)

    def add_users(self, homes: list[str]) -> None:
        """Over one connection, because a run of conclavectl for each would take long."""
        changes = [{"user": home.rstrip("/"), **change} for home in homes for change in
                   ({"verb": "user_add", "no_password": True}, {"verb": "user_home", "keys": {"kind": "prefix", "begin": home}})]
        with socket.create_connection(("127.0.0.1", self.leader.client), TIMEOUT) as link, link.makefile("rb") as frames:
            link.sendall(native.frame("ClientHello", native.HELLO))
            for call, payload in enumerate(native.payloads("Ask", (native.request("Ask", "AccessChange", change) for change in changes)), 2):
                link.sendall(native.HEADER.pack(len(payload), native.KINDS["Ask"], call) + payload)
                kind = None
                while kind != native.REPLY:
                    size, kind, _ = native.HEADER.unpack(frames.read(native.HEADER.size))
                    reply = frames.read(size)
                self.assertNotEqual(native.reply_type(reply), "Refused", reply)

    def check_keys_expire_in_more_namespaces_than_are_scanned_at_once(self) -> None:
        count = 250
        homes = [f"home{number}/" for number in range(count)]
        self.add_users(homes)
        # An entry of the index of expiry times whose time has passed, and one whose time has not.
        due, stays = (f"_conclave/v2/t{millis:020}/key" for millis in (1, 1 << 60))
        for first in range(0, count, 50):
            self.cluster.call(0, "/v3/kv/txn", {"success": [{"request_put": {"key": encode(home + key)}} for home in homes[first:first + 50] for key in (due, stays)]})
        wait_for("one key is left in each", lambda: self.cluster.ctl("get", "--prefix", "home", "--keys-only").stdout.split() == sorted(home + stays for home in homes))

    def check_a_listing_is_limited_only_by_what_it_returns(self) -> None:
        for i in range(15):
            for directory in (f"/apps/a{i % 3}/deep", "/other/_hidden"):
                self.assertEqual(send(self.leader, "PUT", f"{directory}/{i}", "value=" + "v" * 400_000)[0], 201)
        for path, keys in ("/apps", ["/apps/a0", "/apps/a1", "/apps/a2"]), ("/", ["/apps", "/other", "/queue"]), ("/other?recursive=true", []):
            status, body = send(self.leader, "GET", path)
            self.assertEqual(status, 200, body)
            self.assertEqual([node["key"] for node in body["node"].get("nodes", [])], keys)
        self.assertEqual(len(send(self.leader, "GET", "/apps/a0/deep")[1]["node"]["nodes"]), 5)
        self.assertEqual(send(self.leader, "GET", "/apps?recursive=true")[1]["errorCode"], 209)


if __name__ == "__main__":
    main()
