#!/usr/bin/python3
"""keys_test.py BIN_DIR: prefixes, transactions and views of the Go and JavaScript clients, and how they outlive their endpoints."""
import urllib.error

from drivers import NATIVE
from harness import TIMEOUT, Cluster, Load, Network, encode, main, wait_for
from operations_test import FAST
from stage import HIDDEN, THIN, Scenario


class Keys(Scenario):
    languages = THIN

    def test_a_transaction_changes_all_its_keys_or_none(self):
        self.start_cluster(FAST)
        for driver in self.drivers(*THIN):
            a, b, c = (f"{driver.name}/{name}" for name in "abc")
            self.assertTrue(driver.send("commit", conditions={a: 0, b: 0}, puts={a: "1", b: ""})["swapped"])
            first = driver.send("prefix", key=f"{driver.name}/").wait()
            self.assertEqual(first["entries"], {a: "1", b: ""})
            revision = int(first["revision"])
            self.assertFalse(driver.send("commit", conditions={a: revision, b: 0}, puts={c: "3"}, deletes=[a])["swapped"])
            hold = driver.send("lock", name=driver.name).wait()
            self.assertTrue(hold.send("commit", conditions={a: revision, b: revision}, puts={c: "3"}, deletes=[a, a])["swapped"])
            self.cluster.ctl("del", "--prefix", f"/conclave/lock/{driver.name}//")
            hold.send("commit", deletes=[b]).fails("lost")
            driver.send("commit", puts={f"{a}{number}": "" for number in range(2000)}).fails("invalid")
            self.assertEqual(driver.send("prefix", key=f"{driver.name}/")["entries"], {b: "", c: "3"})
        write_id = {"session": self.cluster.call(0, "/recipes/v1/session/open", {"ttl_ms": 60_000})["session"], "sequence": 1}
        for wrong in {"transaction": {}}, {"transaction": {"deletes": [{"key": encode("k")}]}, "key": encode("k")}:
            with self.assertRaisesRegex(urllib.error.HTTPError, "400") as refusal:
                self.cluster.call(0, "/recipes/v1/key/swap", {"write_id": write_id, **wrong})
            refusal.exception.close()

    def test_a_large_prefix_and_its_view_show_whole_revisions(self):
        self.start_cluster(FAST)
        drivers = self.drivers(*THIN)
        keys = [f"p/{number}" for number in range(8)]
        for key in keys:
            drivers[0].send("put", key=key, value=500_000 * "x").wait()
        writer = Load(lambda number: drivers[0].send("commit", puts={"p/": str(number), "p/~": str(number)}).wait(), 0.001)
        self.addCleanup(writer.stop)
        wait_for("a transaction", writer.values)
        for driver in 3 * drivers:
            entries = driver.send("prefix", key="p/")["entries"]
            self.assertEqual((len(entries), entries["p/"]), (10, entries["p/~"]))
        writer.stop()
        views = [driver.send("view", key="p/") for driver in drivers]
        wait_for("the views", lambda: all(view.updates for view in views))
        self.cluster.ctl("del", "--prefix", "p/")
        for view in views:
            view.await_update({})
            self.assertEqual([len(update) for update in view.updates], [10, 0])

    def test_a_view_outlasts_restarts_a_compaction_and_a_recovery(self):
        def change(**state):
            writer.send("commit", puts={f"v/{key}": value for key, value in state.items()},
                        deletes=[f"v/{key}" for key in "abc" if key not in state]).wait()
            return {f"v/{key}": value for key, value in state.items()}

        def expect(state):
            for view in views:
                view.await_update(state)

        self.start_cluster(FAST)
        writer, *drivers = self.drivers("go", *THIN, ttl=3)
        views = [driver.send("view", key="v/") for driver in drivers]
        expect({})
        for member in self.cluster.members:
            self.assertEqual(member.stop(), 0)
            expect(change(a=member.name))
            member.start()
        for driver in drivers:
            driver.pause()
        for member in self.cluster.members:
            self.assertEqual(member.stop(), 0)
            member.start()
        compacted = change(b="compacted")
        self.cluster.call(0, "/v3/kv/compaction", {"revision": self.cluster.call(0, "/v3/kv/put", {"key": encode("k")})["header"]["revision"]})
        for driver in drivers:
            driver.resume()
        expect(compacted)
        self.cluster.settle()
        self.cluster.kill(0)
        expect(change(c="lost"))
        self.cluster.kill(1, 2)
        self.cluster.launch(0)
        wait_for("the doctor advises a recovery", lambda: " recover" in self.cluster.ctl("doctor", code=None).stdout)
        self.cluster.recover(timeout=3 * TIMEOUT)
        expect(compacted)
        expect(change(a="recovered"))


class NativeEndpoints(Scenario):
    languages = NATIVE

    def test_the_connection_file_is_read_again_unless_the_program_has_given_endpoints(self):
        self.start_cluster(FAST)
        first, second, third = (f"127.0.0.1:{member.client}" for member in self.cluster.members)
        file = self.folder / "connection.toml"
        file.write_text(f"endpoints = '{second}'")
        options = {"connection": str(file), "follow_leader": False, "ttl_ms": 60_000, "owner": "test"}
        staying = [self.start_driver(language).send("connect", endpoints=first, timeout_ms=2000, **options).wait().driver for language in NATIVE]
        file.write_text(f"endpoints = '{first}'")
        following = [self.start_driver(language).send("connect", timeout_ms=1000 * TIMEOUT, **options).wait().driver for language in NATIVE]
        file.write_text(f"endpoints = '{second},{third}'")
        self.assertEqual(self.cluster[0].stop(), 0)
        for driver in following:
            driver.send("put", key="k", value="v").wait()
        for driver in staying:
            self.assertIn(first, driver.send("get", key="k").fails("unavailable", "other").response["message"])
        self.cluster[0].start()
        file.write_text("endpoi")
        for stopped in 1, 2:
            self.assertEqual(self.cluster[stopped].stop(), 0)
            for driver in following:
                driver.send("put", key="k", value="v").wait()
            self.cluster[stopped].start()


class Endpoints(Scenario):
    languages = THIN

    def test_the_connection_file_is_read_again_and_a_broken_one_is_ignored(self):
        self.start_cluster([*FAST, *HIDDEN])
        file = self.folder / "connection.toml"
        file.write_text(f"endpoints = '127.0.0.1:{self.cluster[0].http}'")
        holds = [self.start_driver(language).send("connect", connection=str(file), ttl_ms=60_000, timeout_ms=1000 * TIMEOUT).wait()
                 .driver.send("lock", name=language).wait() for language in THIN]
        for stopped, content in (0, f"endpoints = '127.0.0.1:{self.cluster[1].http},127.0.0.1:{self.cluster[2].http}'"), (1, "endpoi"):
            file.write_text(content)
            self.assertEqual(self.cluster[stopped].stop(), 0)
            for hold in holds:
                hold.send("put", key="k", value="v").wait()
            self.cluster[stopped].start()

    def test_the_named_members_serve_only_while_no_endpoint_does(self):
        def has_relayed(text):
            return any(text in connection.responses for connection in network.connections)

        self.start_cluster(FAST)
        for language in THIN:
            network = self.enterContext(Network(record=True))
            driver, = self.drivers(language, ttl=6, endpoints=network.relay("relay", self.cluster[0].http))
            wait_for("the list of members", lambda: has_relayed(b"clientURLs"))
            self.cluster.kill(0)
            driver.send("put", key="k", value="v").wait()
            self.cluster.start(0)
            wait_for("the return to the endpoint", lambda driver=driver: driver.send("put", key="k", value="v").wait() and has_relayed(b"changed"))

    def test_a_stranger_at_the_only_endpoint_does_not_replace_the_members_that_serve(self):
        self.start_cluster(FAST)
        networks = {language: self.enterContext(Network(record=True)) for language in THIN}
        drivers = [self.drivers(language, ttl=6, endpoints=network.relay("relay", self.cluster[0].http))[0] for language, network in networks.items()]
        for network in networks.values():
            wait_for("the list of members", lambda network=network: any(b"clientURLs" in one.responses for one in network.connections))
        drivers[0].send("put", key="k", value="own").wait()
        self.cluster.move_leader(1)
        self.cluster.kill(0)
        stranger = self.own(Cluster(self.programs, 1, FAST))
        stranger[0].http = self.cluster[0].http
        stranger.start()
        for driver in 2 * drivers:
            self.assertEqual(driver.send("get", key="k")["value"], "own")

    def test_a_stranger_at_the_address_of_a_member_gets_no_request(self):
        self.start_cluster(FAST)
        drivers = self.drivers(*THIN, ttl=3, timeout=3, members=self.cluster.members[:1])
        for driver in drivers:
            driver.send("put", key="k", value="v").wait("unavailable", "unknown-outcome")
        self.cluster.kill()
        stranger = self.own(Cluster(self.programs, 1, FAST))
        stranger[0].http = self.cluster[1].http
        stranger.start()
        for put in [driver.send("put", key="k", value="v") for driver in drivers]:
            put.fails("unavailable", "unknown-outcome")
        self.assertNotIn("kvs", stranger.call(0, "/v3/kv/range", {"key": encode("k")}))


if __name__ == "__main__":
    main()
