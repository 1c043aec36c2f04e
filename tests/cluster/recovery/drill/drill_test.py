#!/usr/bin/python3
"""drill_test.py BIN_DIR [TEST...]: two of three machines die, the operator follows the doctor, new machines come, and the old ones return.

The surviving member, the three programs and all clients run from the beginning to the end, and no member's options are edited.
"""
import json
import re

from daemons import Daemons
from deployments import Deployment, FromKubeadm, FromSetup
from drivers import NATIVE, Call, Driver
from harness import TIMEOUT, Group, Load, encode, main, wait_for
from machines import Machine, enter_private_network
from stage import ETCD, THIN, Scenario, report_missing_etcd_client

ENDLESS_TTL = 3600  # seconds; only the recovery can end a hold
REPLACED = "a recovery has replaced the timeline|was replaced by cluster"


class Drill(Scenario):
    languages = (*ETCD, *NATIVE, *THIN)

    def test_a_cluster_from_setup(self) -> None:
        self.drill(FromSetup(self.programs))
        self.finish()
        self.assertEqual(self.cluster.ctl("get", "late").split(), ["late", "write"])

    def test_a_cluster_with_the_flags_of_kubeadm(self) -> None:
        self.drill(FromKubeadm(self.programs))
        # Without a backup, only the old machines have the last write. They keep it until the operator gives it up.
        self.assertRegex(self.cluster.follow_the_doctor()["loses"], r"the writes after revision \d+ of n[13]")
        self.finish()

    def drill(self, cluster: Deployment) -> None:
        self.begin(cluster)
        self.check_everything_works()
        holds = [client.send("lock", name=f"own/{client.name}").wait() for client in self.clients + self.unwilling]
        self.lose_the_majority()

        self.assertIn("any later write on n1, n3", cluster.follow_the_doctor()["loses"])
        self.check_holds_have_ended(holds)
        self.check_everything_works()
        self.daemons.check_reboot_waits()

        for machine in self.new:
            cluster.add_as_advised(machine)
        cluster.await_healthy()
        self.bring_back_the_old_machines()
        self.check_everything_works()

    def begin(self, cluster: Deployment) -> None:
        report_missing_etcd_client()
        self.cluster = self.own(cluster)
        machines = [Machine(cluster, number) for number in range(1, 6)]
        for machine in machines:
            self.addCleanup(machine.remove)
        # The first endpoint of every client dies. With kubeadm, that is also the member whose options name no other.
        self.old, self.survivor, self.new = [machines[0], machines[2]], machines[1], machines[3:]
        cluster.found(machines[:3])
        self.daemons = Daemons(cluster, self.own(Group()), self.programs)
        self.clients = [self.start_client(language, follow_restore=True) for language in self.languages]
        self.unwilling = [self.start_client(language, follow_restore=False) for language in NATIVE]
        self.token, self.last_value = 0, None

    def start_client(self, language: str, follow_restore: bool) -> Driver:
        driver = self.start_driver(language)
        login = self.cluster.login | (self.cluster.native_login if driver.is_native else {})
        driver.send("connect", endpoints=self.cluster.endpoints(self.cluster.running(), driver.is_native), owner=driver.name, ttl_ms=1000 * ENDLESS_TTL,
                    timeout_ms=int(1000 * TIMEOUT), keepalive_ms=10000, follow_restore=follow_restore, **login).wait()
        return driver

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
        self.survivor.cut_off(self.old)
        self.token = int(json.loads(self.cluster.ctl("-w", "json", "put", "late", "write", at=self.old))["header"]["revision"])
        self.cluster.await_backup(self.token)
        for machine in self.old:
            machine.lose_power()
        for machine in self.survivor, *self.old:
            machine.restore_routes()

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
            if self.cluster.follow_the_doctor()["healthy"]:
                break
        self.cluster.await_healthy()
        self.daemons.check_reboot_follows_resume()
        for reader in self.readers:
            self.assertEqual(set(wait_for("an old machine serves", reader.values)), {self.cluster_id_at(self.survivor)})
        for client in self.unwilling:
            client.send("get", key="last").fails("replaced")


if __name__ == "__main__":
    enter_private_network()
    main()
