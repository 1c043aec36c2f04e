#!/usr/bin/python3
"""moments_test.py BIN_DIR: faults of the Go and JavaScript clients at exact moments, which a random workload seldom hits."""
from drivers import UNKNOWN
from harness import TIMEOUT, main, wait_for
from invariants import await_no_holds
from stage import HIDDEN, THIN, Scenario, SlowCluster

SHORT_TTL = 5  # seconds; for a lease whose end a test waits for
# For each op that waits: its further fields, its path, and the prefix of the keys of its holds.
WAITS = {"lock": ({}, "lock/acquire", "/conclave/lock/{}//"),
         "semaphore": ({"slots": 1, "weight": 1}, "semaphore/acquire", "/conclave/semaphore/{}//"),
         "campaign": ({"value": "v"}, "election/acquire", "/conclave/election/{}//"),
         "take": ({}, "queue/take", "/conclave/queue/{}//held/claim/")}


def acquire(driver, op, name):
    return driver.send(op, name=name, **WAITS[op][0])


def register(driver, name, port):
    return driver.send("register", name=name, instance="web", address="127.0.0.1", port=port).wait()


def only_instance(port):
    return [{"id": "web", "port": port, "state": "UP"}]


def requests_to(path):
    return lambda connection, is_response: not is_response and connection.path.endswith(path)


def responses_to(path):
    return lambda connection, is_response: is_response and connection.path.endswith(path)


class Moments(Scenario):
    """The cases share a cluster. They name their recipes after their drivers, whose names are unique."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(SlowCluster(cls.programs, HIDDEN))

    def hold_everything(self, holders, successor):
        """Returns a hold of each kind for each holder, each with the call of the successor that waits for it."""
        for holder in holders:
            successor.send("push", name=holder.name, body="item").wait()
        return {acquire(holder, op, holder.name).wait(): acquire(successor, op, holder.name) for holder in holders for op in WAITS}

    def check_fenced(self, hold):
        for op, fields in (("put", {"key": "late", "value": "v"}), ("swap", {"key": "late", "value": "v", "revision": "0"}),
                           ("delete", {"key": "late"}), ("push", {"name": "late", "body": "item"})):
            hold.send(op, **fields).fails("lost")
        if hold.request["op"] == "take":
            hold.send("acknowledge", key="late", value="v").fails("lost")
        self.assertTrue(hold.send("ended")["ended"], hold)
        self.assertEqual(self.cluster.read("late") | self.cluster.read("/conclave/queue/late//"), {})

    def test_a_holder_that_was_paused_past_its_ttl_knows_at_once_and_recovers(self):
        native, *others = self.drivers("python", *reversed(THIN))
        holders = self.drivers(*THIN, ttl=SHORT_TTL)
        holds = self.hold_everything(holders, native)
        replaced, watches = [], []
        for holder, other in zip(holders, others):
            register(holder, holder.name, 1)
            replaced.append(register(holder, other.name, 1))
            watches.append(other.send("watch", name=holder.name))
            holder.pause()
        for successor in holds.values():
            successor.wait()
        for watch in watches:
            watch.await_update([])
            register(watch.driver, watch.driver.name, 2)
        answers = [hold.send("held") for hold in holds]  # they are in the pipe before any timer can run
        for holder in holders:
            holder.resume()
        for answer in answers:
            self.assertFalse(answer["held"], f"a second holder: {answer}")
        for hold, successor in holds.items():
            self.check_fenced(hold)
            successor.send("release").wait()
            acquire(hold.driver, hold.request["op"], hold.driver.name).wait().write("put", key="recovered", value="v")
        for watch, registration in zip(watches, replaced):
            watch.await_update(only_instance(1))
            wait_for("the replaced registration ends", lambda: registration.send("ended")["ended"])
            self.assertEqual(watch.driver.send("discover", name=watch.driver.name)["instances"], only_instance(2))

    def test_the_holds_of_a_client_that_is_cut_off_end_before_others_get_them(self):
        def all_are_succeeded():
            for hold in [hold for hold in waiting if holds[hold].done.is_set()]:
                self.assertTrue(hold.send("ended")["ended"], f"a second holder: {hold} and {holds[hold].wait()}")
                waiting.remove(hold)
            return not waiting

        native, = self.drivers("python")
        networks = self.relayed_drivers(ttl=SHORT_TTL)
        holds = self.hold_everything(networks, native)
        late_writes = []
        for driver, network in networks.items():
            network.delay(requests_to("key/put"))
            late_writes.append(next(hold for hold in holds if hold.driver is driver).send("put", key="late", value="v"))
            wait_for("the put is under way", lambda: network.delayed)
            network.delay(lambda *_: True)
        waiting = set(holds)
        wait_for("the successors hold", all_are_succeeded, details=lambda: waiting)
        for network, write in zip(networks.values(), late_writes):
            self.assertTrue(network.heal()[0].answered.wait(TIMEOUT))
            write.fails(UNKNOWN, "lost")
        for hold in holds:
            self.check_fenced(hold)

    def test_a_wait_leaves_a_silent_member_and_keeps_its_place(self):
        native, = self.drivers("python")
        waits = {}
        for driver, network in self.relayed_drivers(ttl=8).items():
            prefix = f"/conclave/lock/{driver.name}//"
            first = native.send("lock", name=driver.name).wait()
            wait = driver.send("lock", name=driver.name)
            self.cluster.await_keys(prefix, 2)
            waits[wait] = native.send("lock", name=driver.name)
            self.cluster.await_keys(prefix, 3)
            member = [connection.member for connection in network.connections if connection.path.endswith("lock/acquire")][-1]
            network.delay(lambda connection, _, member=member: connection.member == member)
            first.send("release").wait()
        for wait, behind in waits.items():
            wait.wait().write("put", key="k", value="v")
            self.assertFalse(behind.done.is_set(), behind)

    def cancel_each_wait(self, cancel):
        for driver, network in self.relayed_drivers().items():
            witness = driver.send("lock", name=f"witness/{driver.name}").wait()
            driver.send("push", name=driver.name, body="item").wait()
            for op in WAITS:
                cancel(driver, network, op)
                await_no_holds(self.cluster, driver.name)
            self.assertTrue(self.cluster.read(f"/conclave/queue/{driver.name}//item/"), f"a lost item: {driver.name}")
            self.assertEqual(driver.send("take", name=driver.name)["attempt"], 1)
            witness.write("put", key="witness", value="still held")

    def test_a_wait_that_is_cancelled_while_its_response_is_under_way_holds_nothing(self):
        def cancel(driver, network, op):
            _, path, prefix = WAITS[op]
            network.delay(responses_to(path))
            call = acquire(driver, op, driver.name)
            self.cluster.await_keys(prefix.format(driver.name), 1)
            # The first withdrawal is lost as well.
            withdrawal = requests_to(path.replace("acquire", "release"))
            wait_for("the response is under way", lambda: network.delayed)
            network.delay(lambda *sent: responses_to(path)(*sent) or withdrawal(*sent))
            call.cancel()
            wait_for("the withdrawal is under way", lambda: len(network.delayed) > 1, details=lambda: f"a hold that its owner does not know of: {call}")
            network.heal(deliver=False)
            call.fails("cancelled")

        self.cancel_each_wait(cancel)

    def test_a_request_that_arrives_after_its_withdrawal_holds_nothing(self):
        def cancel(driver, network, op):
            path = WAITS[op][1]
            receipts = f"/conclave/gone/conclave/{path.split('/')[0]}/{driver.name}//"
            before = self.cluster.read(receipts)
            network.delay(requests_to(path))
            call = acquire(driver, op, driver.name)
            wait_for("the request is under way", lambda: network.delayed)
            network.delay(None)
            call.cancel()
            call.fails("cancelled")
            wait_for("the receipt of the withdrawal", lambda: self.cluster.read(receipts) != before)
            await_no_holds(self.cluster, driver.name)
            self.assertTrue(network.heal()[0].answered.wait(TIMEOUT))

        self.cancel_each_wait(cancel)

    def test_a_lost_response_causes_neither_a_second_effect_nor_a_wrong_result(self):
        def without_response(path, sender, op, **fields):
            network.delay(responses_to(path))
            call = sender.send(op, **fields)
            wait_for("the response is under way", lambda: network.delayed, details=lambda: call)
            network.heal(deliver=False)
            return call

        for driver, network in self.relayed_drivers().items():
            name = driver.name
            for body in "first", "second":
                without_response("queue/push", driver, "push", name=name, body=body).wait()
            item = without_response("queue/take", driver, "take", name=name)
            self.assertEqual((item["body"], item["attempt"]), ("first", 1))
            without_response("queue/acknowledge", item, "acknowledge").wait()
            self.assertEqual(list(self.cluster.read(f"/conclave/queue/{name}//item/").values()), ["second"])
            hold = without_response("lock/acquire", driver, "lock", name=name).wait()
            self.assertTrue(without_response("key/swap", hold, "swap", key=name, revision="0", value="v")["swapped"])
            self.assertTrue(without_response("key/swap", hold, "commit", conditions={f"{name}+": 0}, puts={f"{name}+": "v"})["swapped"])
            without_response("key/put", hold, "put", key=name, value="w").wait()
            self.assertEqual(self.cluster.json("get", name)["kvs"][0]["version"], 2)
            without_response("lock/release", hold, "release").wait()
            await_no_holds(self.cluster, name)

    def test_a_write_that_arrives_after_its_repeat_undoes_no_later_write(self):
        for driver, network in self.relayed_drivers().items():
            name = driver.name
            leader = driver.send("campaign", name=name, value="").wait()
            for op, path in ("put", "key/put"), ("delete", "key/delete"), ("proclaim", "election/proclaim"):
                network.delay(requests_to(path))
                call = leader.send(op, key=name, value="earlier")
                wait_for("the request is under way", lambda: network.delayed)
                network.delay(None)
                call.wait()
                leader.send(op.replace("delete", "put"), key=name, value="later").wait()
                self.assertTrue(network.heal()[0].answered.wait(TIMEOUT))
                self.assertEqual(driver.send("get", key=name)["value"], "later")
            driver.send("observe", name=name).await_update("later")

    def test_an_evicted_holder_finds_out_without_a_write(self):
        holds = [acquire(driver, op, driver.name).wait() for driver in self.drivers(*THIN, ttl=SHORT_TTL) for op in WAITS if op != "take"]
        self.cluster.ctl("del", "--prefix", "/conclave/")
        for hold in holds:
            wait_for(f"the end of {hold}", lambda: hold.send("ended")["ended"])
            self.check_fenced(hold)

    def test_a_stopping_instance_leaves_its_successor_registered(self):
        go, js = self.drivers(*THIN)
        for old, new in (go, js), (js, go):
            stopping = register(old, old.name, 1)
            register(new, old.name, 2)
            stopping.send("drain").fails("replaced")
            stopping.send("release").wait("replaced")
            self.assertEqual(old.send("discover", name=old.name)["instances"], only_instance(2))


if __name__ == "__main__":
    main()
