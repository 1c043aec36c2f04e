#!/usr/bin/python3
"""workload_test.py BIN_DIR: the Go, JavaScript and native clients share recipes through faults, cancellations, proxies and TLS."""
import contextlib
import random
import urllib.error
import urllib.request

import proxies
from harness import TIMEOUT, Certificates, free_ports, http_get, main, wait_for
from stage import SCALE, THIN, Scenario
from workload import WAITS, Workload


class SharedRecipes(Scenario):
    @contextlib.contextmanager
    def streams_and_waits(self, drivers):
        """Each thin client follows the other's service and election, and waits to succeed it. All of that must outlast the block."""
        def instances(state):
            return [{"id": "web", "port": 80, "state": state}]

        begun = []
        go, js, _ = drivers
        for owner, other in (go, js), (js, go):
            name = owner.name
            watch, observe = other.send("watch", name=name), other.send("observe", name=name)
            watch.await_update([])
            observe.await_update(None)
            registration = owner.send("register", name=name, instance="web", address="127.0.0.1", port=80).wait()
            leader = owner.send("campaign", name=name, value="first").wait()
            watch.await_update(instances("UP"))
            observe.await_update("first")
            begun.append((watch, observe, registration, leader, other.send("campaign", name=name, value="successor")))
        yield
        for watch, observe, registration, leader, successor in begun:
            self.assertEqual((watch.updates, observe.updates), ([[], instances("UP")], [None, "first"]))
            self.assertEqual(watch.driver.send("discover", name=leader.driver.name)["instances"], instances("UP"))
            registration.write("drain")
            watch.await_update(instances("DRAINING"))
            registration.send("release").wait()
            watch.await_update([])
            leader.write("proclaim", value="second")
            observe.await_update("second")
            self.assertFalse(successor.done.is_set(), f"a second holder: {successor}")
            leader.send("release").wait()
            self.assertGreater(int(successor["token"]), int(leader["token"]))
            observe.await_update("successor")

    def test_killed_members(self):
        """The leader and each client stay at a member until it fails, so a turn through all members hits each of them."""
        self.start_cluster()
        drivers = self.drivers(*THIN, "python")
        with self.streams_and_waits(drivers), Workload(self.cluster, drivers, cancel=0.1) as workload:
            workload.advance(1)
            for _ in range(SCALE):
                for member in random.sample(self.cluster.members, 3):
                    self.cluster.kill(member)
                    try:
                        workload.advance()
                    finally:
                        self.cluster.start(member)
                    self.cluster.read("count", member)

    def test_cancellations_at_any_moment(self):
        def each_wait_was_cancelled():
            cancelled = {(call.driver, call.request["op"]) for call in workload.calls(*WAITS) if call.error == "cancelled"}
            return len(cancelled) == len(THIN) * len(WAITS)

        self.start_cluster()
        with Workload(self.cluster, self.drivers(*THIN, "python"), cancel=0.6) as workload:
            for _ in range(2 * SCALE):
                workload.advance()
            wait_for("each client has cancelled each kind of wait", each_wait_was_cancelled)

    def behind(self, proxy):
        self.start_cluster()
        port, = free_ports(1)
        process = self.group.spawn("proxy", proxy(self.folder, port, self.cluster.http_endpoints().split(",")))
        wait_for("the proxy", lambda: process.check_runs() and http_get(f"http://127.0.0.1:{port}/health")[0] == 200)
        drivers = self.drivers(*THIN, "python", endpoints=f"127.0.0.1:{port}")
        with self.streams_and_waits(drivers):
            with Workload(self.cluster, drivers, cancel=0.1) as workload:
                workload.advance(1)
                for _ in range(SCALE):
                    leader = self.cluster.await_leader()
                    self.cluster.kill(leader)
                    self.cluster.start(leader)
                    workload.advance()
            if SCALE > 1:
                idle = drivers[0].send("take", name="empty", cancel_after_ms=1100 * proxies.IDLE_SECONDS)
                idle.wait("cancelled", timeout=2 * proxies.IDLE_SECONDS)

    def test_nginx(self):
        self.behind(proxies.nginx)

    def test_haproxy(self):
        self.behind(proxies.haproxy)

    def test_tls_with_users_whose_tokens_end(self):
        """Hashing a password takes seconds on a busy machine, so the timeouts and the TTL are longer here."""
        def as_root(command):
            self.cluster.ctl("--timeout", "100s", *login, *command.split(), cwd=self.folder)

        def log_in(user):
            return {"Authorization": self.cluster.call(0, "/v3/auth/authenticate", {"name": user, "password": "s3cret"}, TIMEOUT)["token"]}

        files = Certificates(self.folder, "member", "bo")
        self.start_cluster(files.member_flags("member"), tls=files.client_context("bo"))
        self.cluster.tls, login = files.client_context(), files.client_flags("bo")
        (self.folder / "password").write_text("s3cret")
        for command in ("user add root --password-file password", "user grant root root",
                        "user add ann --password-file password", "user add bo --no-password",
                        "role add app", *(f"role grant app readwrite --prefix {prefix}" for prefix in ("/conclave/", "count", "done/", "witness")),
                        "user grant ann app", "user grant bo app", "auth enable"):
            as_root(command)
        login = ["--cacert", files.ca, "--user", "root", "--password-file", "password"]
        self.cluster.headers = log_in("root")

        drivers = self.drivers(*THIN, "python", ttl=60, ca=files.ca, user="ann", password="s3cret")
        with self.streams_and_waits(drivers), Workload(self.cluster, drivers, cancel=0.1) as workload:
            workload.advance(1)
            for _ in range(SCALE):
                # A token lasts an hour. Setting the password ends it at once, with the same error.
                with_old_token = urllib.request.Request(self.cluster[0].url + "/recipes/v1/lock/show", b'{"name": "a"}', log_in("ann"))
                as_root("user password ann --password-file password")
                workload.advance()
                with self.assertRaisesRegex(urllib.error.HTTPError, "401") as refusal:
                    urllib.request.urlopen(with_old_token, timeout=TIMEOUT, context=self.cluster.tls)
                refusal.exception.close()

        for driver in drivers[:len(THIN)]:
            driver.send("close").wait()
            self.assertEqual(self.cluster.read(f"/conclave/lock/witness/{driver.name}//"), {})
            self.connect(driver, ca=files.ca, user="ann", password="wrong").fails("denied")
            self.connect(driver, ca=files.certificate("bo")).fails("invalid")
            self.connect(driver, ca=files.ca, cert=files.certificate("bo"), key=files.key("bo")).wait()
            driver.send("lock", name=driver.name).wait().write("put", key="witness", value="bo")
            driver.send("get", key="forbidden").fails("denied")


if __name__ == "__main__":
    main()
