#!/usr/bin/python3
"""recovery_test.py BIN_DIR: real members give the proof that ../timelines.txt assumes, and running programs follow a lone survivor."""
import pathlib
import shutil
import urllib.error

from drivers import Driver
from harness import TIMEOUT, Cluster, encode, main, wait_for
from operations_test import ENDLESS_TTL, FAST
from stage import THIN, Scenario


class Recoveries(Scenario):
    def recover_on_first(self) -> None:
        wait_for("the doctor advises a recovery", lambda: " recover" in self.cluster.ctl("doctor", code=None).stdout)
        self.cluster.recover(timeout=3 * TIMEOUT)

    def test_clients_follow_the_survivor_and_never_go_back(self) -> None:
        self.start_cluster(FAST)
        drivers = self.drivers(*THIN, timeout=5) + self.drivers("python", timeout=5, follow_restore=True)
        holds = [driver.send("lock", name=driver.name).wait() for driver in drivers]
        self.cluster.kill(1, 2)
        self.recover_on_first()
        for hold in holds:
            self.assertGreater(int(hold.driver.send("lock", name=f"new-{hold.driver.name}")["token"]), int(hold["token"]))
            self.assertFalse(hold.send("held")["held"])

        self.cluster.kill(0)
        self.cluster.launch(1, 2)
        self.assertEqual(self.cluster.read("late", 1), {})  # the old members serve, because nothing tells them of the recovery
        for put in [driver.send("put", key="late", value="v") for driver in drivers]:
            self.assertIn("never returns", put.fails("unavailable").response["message"])
        self.assertEqual(self.cluster.read("late", 1), {})

    def test_clients_sleep_through_two_recoveries(self) -> None:
        self.start_cluster([*FAST, "--backup-to", self.folder / "backup"])
        drivers = self.drivers(*THIN, ttl=ENDLESS_TTL) + self.drivers("python", ttl=ENDLESS_TTL, follow_restore=True)
        holds = [driver.send("lock", name=driver.name).wait() for driver in drivers]
        for driver in drivers:
            driver.pause()
        self.cluster.kill(1, 2)
        self.recover_on_first()
        wait_for("the successor's backup", lambda: list(self.folder.glob("backup/successor-*")))
        self.cluster.kill(0)
        shutil.rmtree(self.cluster[0].directory)
        self.cluster.launch(0)
        self.recover_on_first()
        for hold in holds:
            hold.driver.resume()
            hold.driver.send("lock", name=f"new-{hold.driver.name}").wait()
            self.assertFalse(hold.send("held")["held"])

    def test_a_rollback_of_all_disks_drops_no_new_write_and_ends_holds_and_watches(self) -> None:
        self.cluster = cluster = self.own(Cluster(self.programs, 1, FAST))
        cluster.start()
        cluster.ctl("put", "first", "v")
        holds = [driver.send("lock", name=driver.name).wait() for driver in self.drivers(*self.languages, ttl=ENDLESS_TTL)]
        old, new = self.drivers(*["js"] * 4), [self.start_driver("js") for _ in range(4)]

        def restart(source: pathlib.Path, target: pathlib.Path) -> None:
            cluster.kill(0)
            shutil.rmtree(target, ignore_errors=True)
            shutil.copytree(source, target)
            cluster.start()

        def put(drivers: list[Driver], value: str) -> None:
            for driver in drivers:
                driver.send("put", key=f"k/{driver.name}", value=value).wait()

        restart(cluster[0].directory, self.folder / "image")
        put(old, "lost")
        put([hold.driver for hold in holds] * 10, "lost")
        watch = holds[-1].driver.send("follow", key="k/")
        wait_for("the watch has all writes", lambda: len(watch.updates) == 34)
        self.assertTrue(all(hold.send("held")["held"] for hold in holds))  # a restart is no rollback

        restart(self.folder / "image", cluster[0].directory)
        for driver in new:
            self.connect(driver).wait()
        put(new + old, "early")
        put(new, "last")
        self.assertEqual([driver.send("get", key=f"k/{driver.name}")["value"] for driver in new], ["last"] * 4)
        self.assertIn("rolled back", watch.fails("replaced").response["message"])
        for hold in holds:
            hold.driver.send("get", key="first").wait("replaced")
            wait_for(f"{hold.driver.name} ends its hold", lambda: not hold.send("held")["held"])

    def test_an_idle_client_follows_when_its_only_member_is_replaced(self) -> None:
        self.cluster = cluster = self.own(Cluster(self.programs, 1))
        cluster.start()
        cluster.ctl("put", "k", "old")
        watch = self.drivers("python")[0].send("follow", key="k")
        wait_for("the watch runs", lambda: watch.updates)
        successor = cluster.add("n2")
        cluster.ctl("member", "add", f"n2=127.0.0.1:{successor.peer}")
        successor.start()
        wait_for("the successor votes", lambda: cluster.roles().get("n2") == "voter")
        cluster.hand_over("n2")
        cluster.ctl("member", "remove", "n1", endpoints=successor.endpoint)
        wait_for("the first member exits", lambda: not cluster[0].runs())
        cluster.ctl("put", "k", "new", endpoints=successor.endpoint)
        wait_for("the watch goes on", lambda: len(watch.updates) == 2)

    def test_services_of_conclavectl_go_on_and_other_waits_fail(self) -> None:
        self.start_cluster(FAST)
        self.cluster.ctl("put", "k", "old")
        self.cluster.ctl("queue", "push", "jobs", "old")
        verbs = {"register": "register web web-1 --address 127.0.0.1:80 --ttl 5s", "discover": "discover web --watch",
                 "elect": "elect boss me --repeat --ttl 5s", "listen": "elect boss --listen", "pop": "queue pop jobs --repeat -- cat",
                 "partition": "partition parts --count 1 --ttl 5s", "watch": "watch k --rev 1"}
        ctl = [self.cluster.program("conclavectl"), "--endpoints", self.cluster.endpoints()]
        running = {name: self.group.spawn(name, [*ctl, *words.split()]) for name, words in verbs.items()}
        for name, process in running.items():
            wait_for(f"{name} has reached the cluster", process.log)
        self.cluster.kill(1, 2)
        self.recover_on_first()

        watch = running.pop("watch")
        self.assertEqual(watch.process.wait(TIMEOUT), 1)
        self.assertIn("a recovery has replaced the cluster", watch.log())
        self.cluster.ctl("queue", "push", "jobs", "later")
        self.group.spawn("second", [*ctl, "register", "web", "web-2", "--address", "127.0.0.1:81"])
        signs = {"register": "web-1 registered", "discover": "web-2", "elect": "boss", "listen": "boss", "pop": "later", "partition": "0"}
        for name, process in running.items():
            wait_for(f"{name} goes on", lambda: signs[name] in process.log().partition("has replaced the cluster")[2].partition("\n")[2],
                     details=process.log)

    def test_a_member_applies_no_request_that_is_meant_for_another_timeline(self) -> None:
        self.start_cluster([*FAST, "--election-timeout", "1200ms"])
        self.cluster.call(0, "/v3/kv/put", {"key": encode("first")})
        for expected, status in ("1 0", 412), ("0 1", 412), ("0", 400), ("0 x", 400), ("0 0 0", 400), (f"{2**64} 0", 400):
            self.cluster.headers = {"Conclave-Timeline": expected}
            with self.assertRaises(urllib.error.HTTPError) as refusal:
                self.cluster.call(0, "/v3/kv/put", {"key": encode("late")})
            with refusal.exception as response:
                self.assertEqual(response.code, status, expected)
                lineage = response.headers["Conclave-Timeline"].split()
                self.assertEqual(lineage[2:], ["0", "0", "1"])
                self.assertEqual(response.headers["Conclave-Election-Timeout"], "1200")
        self.cluster.headers = {"Conclave-Timeline": " ".join(lineage[:2])}
        self.assertEqual(self.cluster.read("late"), {})

    def test_a_member_without_a_timeline_does_not_move_a_client(self) -> None:
        cluster = self.own(Cluster(self.programs, 3, FAST, list_option="--initial-cluster"))
        cluster.launch(0)
        wait_for("the member responds", lambda: cluster.call(0, "/v3/maintenance/status"), ignore=OSError)
        cluster.headers = {"Conclave-Timeline": "1 1"}
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            cluster.call(0, "/v3/maintenance/status")
        with refusal.exception as response:
            self.assertEqual((response.code, response.headers["Conclave-Timeline"]), (503, None))


if __name__ == "__main__":
    main()
