#!/usr/bin/python3
"""drill_test.py BIN_DIR [TEST...]: two of three machines die, the operator follows the doctor, new machines come, and the old ones return.

The surviving member, the three programs and all clients run from the beginning to the end, and no member's options are edited.
"""
import json
import re
from typing import Any

from daemons import Daemons
from drivers import NATIVE, Call, Driver
from harness import TIMEOUT, Group, Load, encode, main, wait_for
from hosts import enter_private_network
from machines import Machine
from script import Site
from stage import ETCD, THIN, Scenario, report_missing_etcd_client
from start_modes import FromSetup

ENDLESS_TTL = 3600  # seconds; only the recovery can end a hold
REPLACED = "another history has replaced the timeline|was replaced by cluster"


class Drill(Scenario):
    languages = (*ETCD, *NATIVE, *THIN)

    def test_a_cluster_from_setup(self) -> None:
        self.begin()
        self.check_everything_works()
        holds = [client.send("lock", name=f"own/{client.name}").wait() for client in self.clients + self.unwilling]
        self.lose_the_majority()

        self.assertIn("any later write on n1, n3", self.follow_the_doctor()["loses"])
        self.check_holds_have_ended(holds)
        self.check_everything_works()
        self.daemons.check_reboot_waits()

        for _ in self.old:
            steps = wait_for("the doctor's steps for a new machine", lambda: self.cluster.doctor()["if_lost"], details=self.cluster.doctor)
            self.cluster.take_steps(steps, self.cluster.new_machine())
            self.cluster.await_voting(self.cluster.running())
        self.await_healthy()
        self.bring_back_the_old_machines()
        self.check_everything_works()
        self.finish()
        self.assertEqual(self.cluster.ctl("get", "late").split(), ["late", "write"])

    def begin(self) -> None:
        report_missing_etcd_client()
        cluster = self.cluster = self.own(FromSetup(Site.of(start="setup"), self.programs, self.programs))
        cluster.accepted_risks = ["old-bundles"]  # the drill installs only on the new machines
        machines = cluster.members = [cluster.new_machine() for _ in range(3)]
        self.old, self.survivor = [machines[0], machines[2]], machines[1]  # the first endpoint of every client dies
        cluster.found()
        self.await_healthy()
        self.daemons = Daemons(cluster, self.own(Group()), self.programs)
        self.clients = [self.start_client(language, follow_restore=True) for language in self.languages]
        self.unwilling = [self.start_client(language, follow_restore=False) for language in NATIVE]
        self.token, self.last_value = 0, None

    def start_client(self, language: str, follow_restore: bool) -> Driver:
        driver = self.start_driver(language)
        login = {"connection": f"{self.cluster.application}/connection.toml"} if driver.is_native else self.cluster.login
        driver.send("connect", endpoints=self.cluster.endpoints(self.cluster.running(), driver.is_native), owner=driver.name, ttl_ms=1000 * ENDLESS_TTL,
                    timeout_ms=int(1000 * TIMEOUT), keepalive_ms=10000, follow_restore=follow_restore, **login).wait()
        return driver

    def follow_the_doctor(self) -> Any:
        """Runs the doctor's next command word for word, unless all running machines are a healthy cluster. Returns the report."""
        def decided() -> Any:
            seen = self.cluster.doctor()
            return (seen["next"] or seen["healthy"] and len(seen["members"]) == len(self.cluster.running())) and seen

        report = wait_for("the doctor's advice", decided, details=self.cluster.doctor)
        if report["next"]:
            self.assertFalse(report["next_on"], f"the doctor relies on a machine that is dead or already runs: {report}")
            self.cluster.run("sh", "-c", report["next"])
        return report

    def await_healthy(self) -> None:
        running = self.cluster.running()
        self.cluster.await_voting(running)
        self.assertEqual(self.cluster.voters(running), set(running))
        wait_for("the doctor finds the cluster healthy", lambda: self.cluster.doctor()["healthy"], details=self.cluster.doctor)

    def cluster_id_at(self, machine: Machine) -> str:
        """From a local read, which a member with open data serves even without a quorum."""
        return self.cluster.call(machine, "kv/range", key=encode("last"), serializable=True)["header"]["cluster_id"]

    def check_everything_works(self) -> None:
        """The clients take one lock in turn. Each gets a greater token than any before, and reads what the previous client wrote."""
        for client in self.clients:
            hold = client.send("lock", name="turn").wait()
            self.assertGreater(int(hold["token"]), self.token, hold)
            self.assertEqual(client.send("get", key="last")["value"], self.last_value, client.name)
            self.token, self.last_value = int(hold["token"]), hold["token"]
            hold.write("put", key="last", value=self.last_value)
            hold.send("release").wait()
        self.daemons.check_work()

    def lose_the_majority(self) -> None:
        """The majority's last revisions never reach the survivor, so new tokens must exceed some that it has not seen."""
        self.cluster.call(self.survivor, "kv/range", key=encode("last"))  # linearizable, so the survivor has all earlier writes
        for machine in self.old:
            machine.host.cut_off(self.survivor.host)
        self.token = int(json.loads(self.cluster.ctl("-w", "json", "put", "late", "write", at=self.old))["header"]["revision"])
        wait_for("the backup has that write", lambda: self.cluster.restorable(self.cluster.backup) >= self.token)
        for machine in self.old:
            machine.lose_power()
        for machine in self.survivor, *self.old:
            machine.host.repair()

    def check_holds_have_ended(self, holds: list[Call]) -> None:
        for hold, read in [(hold, hold.driver.send("get", key="last")) for hold in holds]:
            if hold.driver in self.unwilling:
                read.fails("replaced")
            else:
                self.assertEqual(read["value"], self.last_value, read)
            if hold.driver.language == "etcd":  # it knows no timelines, and the recovered cluster has its lease and its key
                hold.write("put", key="kept", value="v")
            else:
                wait_for(f"the end of {hold}", lambda: not hold.send("held")["held"])
            # A native client that follows leaves its old lease to expire. Until then the guard holds, and nobody else gets the lock.
            if hold.driver.language in THIN or hold.driver in self.unwilling:
                hold.send("put", key="stale", value="v").fails("lost", "replaced")
        self.assertNotIn("kvs", self.cluster.call(self.survivor, "kv/range", key=encode("stale")))

    def bring_back_the_old_machines(self) -> None:
        """They are a quorum of the old timeline."""
        self.readers = []
        for machine in self.old:
            machine.boot()
            self.readers.append(Load(lambda _, at=machine: self.cluster_id_at(at), 0.2))
            self.addCleanup(self.readers[-1].stop)
        for machine in self.old:
            wait_for(f"{machine.name} learns of the recovery", lambda: machine.check_runs() and re.search(REPLACED, machine.output()))

    def finish(self) -> None:
        for _ in self.old:  # one that has log entries which the recovery lacks waits for the operator
            if self.follow_the_doctor()["healthy"]:
                break
        self.await_healthy()
        self.daemons.check_reboot_follows_resume()
        for reader in self.readers:
            self.assertEqual(set(wait_for("an old machine serves", reader.values)), {self.cluster_id_at(self.survivor)})
        for client in self.unwilling:
            client.send("get", key="last").fails("replaced")


if __name__ == "__main__":
    enter_private_network()
    main()
