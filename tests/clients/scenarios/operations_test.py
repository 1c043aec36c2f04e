#!/usr/bin/python3
"""operations_test.py BIN_DIR: the Go and JavaScript clients run on while an operator restores, restarts or changes their files."""
import contextlib
import os
import shutil
import subprocess
import urllib.error
from collections.abc import Iterator

import proxies
from harness import TIMEOUT, Certificates, Cluster, Member, encode, free_ports, http_get, main, wait_for
from stage import HIDDEN, THIN, Scenario

FAST = ["--preallocate-bytes", "1MiB"]
ENDLESS_TTL = 240  # seconds; neither a renewal nor an expiry falls into a test
BEHIND_A_BALANCER = (*HIDDEN, "--advertise-client", "127.0.0.1:1")
NO_ANSWER = ("unavailable", "unknown-outcome")


class Restores(Scenario):
    def setUp(self) -> None:
        super().setUp()
        self.backup, self.saved = self.folder / "backup", self.folder / "saved"
        self.start_cluster([*FAST, "--backup-to", self.backup])

    def restore(self, *words: object) -> str:
        command = [self.cluster.program("conclave-restore"), "--from", self.saved, *map(str, words)]
        return subprocess.run(command, capture_output=True, text=True, timeout=TIMEOUT).stdout

    def save_backup(self) -> None:
        def is_saved() -> bool:
            shutil.rmtree(self.saved, ignore_errors=True)
            shutil.copytree(self.backup, self.saved)
            return f"of revision {revision}." in self.restore()

        revision = self.cluster.json("put", "saved", "yes")["header"]["revision"]
        wait_for("a copy of the current backup", is_saved, ignore=OSError)

    @contextlib.contextmanager
    def lost_disks(self) -> Iterator[None]:
        """The block restores the cluster from a backup that lacks the last releases and acquisitions."""
        holders, idle = self.drivers(*THIN, ttl=ENDLESS_TTL), self.drivers(*THIN)
        released = [driver.send("lock", name=f"released-{driver.name}").wait() for driver in holders + idle]
        kept = [driver.send("lock", name=f"kept-{driver.name}").wait() for driver in holders]
        self.save_backup()
        for hold in released:
            hold.send("release").wait()
        stale = [driver.send("lock", name=f"stale-{driver.name}").wait() for driver in holders]
        self.cluster.kill(*self.cluster.members)
        for folder in self.backup, *(member.directory for member in self.cluster.members):
            shutil.rmtree(folder)
        yield
        self.cluster.await_ready()

        successor, = self.drivers("js")
        for hold, restored in zip(stale, kept):
            self.assertGreater(int(successor.send("lock", name=hold.request["name"])["token"]), int(hold["token"]))
            self.check_cluster_fences(hold["guard"])
            for ended in restored, hold:
                self.assertIn("restored", ended.send("put", key="late", value="v").fails("lost").response["message"])
                self.assertTrue(ended.send("ended")["ended"])
            hold.driver.send("lock", name=restored.request["name"]).wait().write("put", key="new", value="v")
        self.assertEqual(self.cluster.read("late"), {})
        for hold in released:  # the idle clients have only their renewals to learn from
            successor.send("lock", name=hold.request["name"]).wait()

    def check_cluster_fences(self, guard: str) -> None:
        self.cluster.headers = {"Conclave-Guard": guard}
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            self.cluster.call(0, "/v3/kv/put", {"key": encode("late")})
        with refusal.exception as response:
            self.assertIn(b"fenced", response.read())
        self.cluster.headers = {}

    def test_recover(self) -> None:
        with self.lost_disks():
            self.saved.rename(self.backup)
            self.cluster.launch()
            self.cluster.recover()

    def test_restore_from(self) -> None:
        with self.lost_disks():
            self.cluster.flags = [*FAST, "--restore-from", self.saved]
            self.cluster.start()

    def register(self, driver, name: str, port: int):
        return driver.send("register", name=name, instance="web", address="127.0.0.1", port=port).wait()

    def ports(self, reader, name: str) -> list[int]:
        return [instance["port"] for instance in reader.send("discover", name=name).wait()["instances"]]

    def restore_saved_backup(self) -> None:
        self.cluster.kill(*self.cluster.members)
        for folder in self.backup, *(member.directory for member in self.cluster.members):
            shutil.rmtree(folder)
        self.cluster.flags = [*FAST, "--restore-from", self.saved]
        self.cluster.start()

    def test_a_restored_predecessor_does_not_end_a_registration(self) -> None:
        drivers = self.drivers(*THIN) + self.drivers("python", follow_restore=True)
        predecessor, = self.drivers("go", ttl=ENDLESS_TTL)
        for driver in drivers:
            self.register(predecessor, driver.name, 1)
        self.save_backup()
        predecessor.pause()
        holds = [self.register(driver, driver.name, 2) for driver in drivers]
        self.restore_saved_backup()
        reader, = self.drivers("js")
        for driver in drivers:
            wait_for(f"{driver.name} is registered again", lambda driver=driver: self.ports(reader, driver.name) == [2])
        for hold in holds[:len(THIN)]:
            self.register(reader, hold.driver.name, 3)
            hold.send("drain").fails("replaced")
            self.assertEqual(self.ports(reader, hold.driver.name), [3])

    def test_a_replaced_registration_leaves_its_restored_successor_alone(self) -> None:
        drivers = self.drivers(*THIN)
        successor, = self.drivers("go", ttl=ENDLESS_TTL)
        holds = [self.register(driver, driver.name, 1) for driver in drivers]
        for driver in drivers:
            driver.pause()
            self.register(successor, driver.name, 2)
        successor.pause()
        self.save_backup()
        self.restore_saved_backup()
        reader, = self.drivers("js")
        for hold in holds:
            hold.driver.resume()
            wait_for(f"the registration of {hold.driver.name} ends", lambda hold=hold: hold.send("ended")["ended"])
            self.assertEqual(self.ports(reader, hold.driver.name), [2])

    def test_conclave_restore(self) -> None:
        with self.lost_disks():
            for member in self.cluster.members:
                self.restore("--data-dir", member.directory, "--name", member.name, "--members", self.cluster.member_list())
                self.assertTrue(member.directory.exists())
            self.cluster.flags = FAST
            self.cluster.start()


class ChangedConnectionFiles(Scenario):
    def start(self, *flags: str) -> None:
        self.start_cluster([*FAST, *flags])
        self.thin_file, self.native_file = self.folder / "thin.toml", self.folder / "native.toml"
        self.name_in_file(self.cluster)
        options = {"ttl_ms": 1000 * ENDLESS_TTL, "timeout_ms": 5000, "owner": "test"}
        drivers = [self.start_driver(language).send("connect", connection=str(self.thin_file), **options).wait().driver for language in THIN]
        drivers.append(self.start_driver("python").send("connect", connection=str(self.native_file), follow_restore=True, **options).wait().driver)
        self.holds = [driver.send("lock", name=driver.name).wait() for driver in drivers]

    def name_in_file(self, cluster: Cluster, *more: Member) -> None:
        members = [*cluster.members, *more]
        self.thin_file.write_text(f"endpoints = '{','.join(f'127.0.0.1:{member.http}' for member in members)}'")
        self.native_file.write_text(f"endpoints = '{','.join(member.endpoint for member in members)}'")

    def restore(self, other: Cluster) -> None:
        for member in other.members:
            subprocess.run([self.cluster.program("conclave-restore"), "--from", self.folder / "snapshot", "--data-dir", member.directory,
                            "--name", member.name, "--members", other.member_list()], capture_output=True, timeout=TIMEOUT, check=True)

    def await_writes(self) -> None:
        for driver in (hold.driver for hold in self.holds):
            wait_for(f"a write of {driver.name}", lambda driver=driver: not driver.send("put", key="k", value="v").wait(*NO_ANSWER).error)

    def check_clients_return_from_an_outage_while_the_file_names(self, other: Cluster, *more: Member) -> None:
        other.start()
        other.await_ready()
        self.name_in_file(other, *more)
        self.cluster.kill(*self.cluster.members)
        for put in [hold.driver.send("put", key="k", value="v") for hold in self.holds]:
            put.fails(*NO_ANSWER)
        self.cluster.start()
        self.cluster.await_ready()
        self.await_writes()
        for hold in self.holds:
            hold.write("put", key="k", value="v")
            self.assertTrue(hold.send("held")["held"])
        self.assertNotIn("kvs", other.call(0, "/v3/kv/range", {"key": encode("k")}))

    def test_an_unrelated_cluster_gets_no_write(self) -> None:
        self.start(*BEHIND_A_BALANCER)
        self.check_clients_return_from_an_outage_while_the_file_names(self.own(Cluster(self.programs, 1, FAST)))

    def test_an_unrelated_cluster_gets_no_write_if_the_file_mixes_it_with_a_member(self) -> None:
        self.start()
        self.check_clients_return_from_an_outage_while_the_file_names(self.own(Cluster(self.programs, 2, FAST)), self.cluster[2])

    def test_a_restore_drill_gets_no_write(self) -> None:
        self.start(*BEHIND_A_BALANCER)
        self.cluster.ctl("snapshot", "save", self.folder / "snapshot")
        drill = self.own(Cluster(self.programs, 1, FAST))
        self.restore(drill)
        self.check_clients_return_from_an_outage_while_the_file_names(drill)

    def test_a_restore_that_keeps_one_address_of_three_is_followed(self) -> None:
        self.start()
        self.check_a_restore_that_keeps_one_address_is_followed()

    def test_such_a_restore_is_followed_if_the_members_name_other_addresses_than_the_file(self) -> None:
        self.start(*BEHIND_A_BALANCER)
        self.check_a_restore_that_keeps_one_address_is_followed()

    def check_a_restore_that_keeps_one_address_is_followed(self) -> None:
        self.cluster.ctl("snapshot", "save", self.folder / "snapshot")
        self.cluster.kill(*self.cluster.members)
        restored = self.own(Cluster(self.programs, 3, FAST))
        restored[0].client, restored[0].http = self.cluster[0].client, self.cluster[0].http
        self.restore(restored)
        restored.start()
        restored.await_ready()
        self.name_in_file(restored)
        self.await_writes()
        for hold in self.holds:
            self.assertFalse(hold.send("held")["held"])


class ClientCertificates(Scenario):
    def setUp(self) -> None:
        super().setUp()
        self.files = files = Certificates(self.folder, "member", "shop", "root", "revoked")
        self.revocations = self.folder / "revocations"
        self.revocations.write_bytes(files.revocation_list("revoked"))
        self.cluster = self.own(Cluster(self.programs, 1, [*FAST, *files.member_flags("member"), "--client-crl-file", self.revocations]))
        self.cluster.tls = files.client_context("shop")
        self.cluster.start()
        self.cluster.await_ready()
        (self.folder / "password").write_text("s3cret")
        for command in ("user add root --password-file password", "user grant root root",
                        "user add shop --no-password", "user grant shop root", "auth enable"):
            self.cluster.ctl(*files.client_flags("shop"), *command.split(), cwd=self.folder)

    def login(self, name: str) -> dict[str, str]:
        return {"ca": self.files.ca, "cert": self.files.certificate(name), "key": self.files.key(name)}

    def test_new_connections_use_the_last_good_files(self) -> None:
        def check_restart() -> None:
            self.cluster.kill(0)
            self.cluster.launch()  # the certificate of the harness is revoked too
            for driver in drivers:
                driver.send("lock", name="a").wait().send("release").wait()

        drivers = self.drivers(*THIN, **self.login("shop"))
        self.revocations.write_bytes(self.files.revocation_list("shop"))
        self.files.issue("shop")
        check_restart()
        shutil.copy(self.files.key("root"), self.files.key("shop"))  # as in the middle of a renewal
        check_restart()
        os.remove(self.files.certificate("shop"))
        check_restart()

    def test_a_refusal_says_what_to_do(self) -> None:
        for driver in map(self.start_driver, THIN):
            for name, hint in ("revoked", "get a new client certificate"), ("root", "user without a password"), ("missing", "missing.pem"):
                with self.subTest(driver=driver.name, certificate=name):
                    call = self.connect(driver, **self.login(name)).wait("invalid", "denied")
                    message = (call if call.error else driver.send("get", key="k").fails("denied")).response["message"]
                    self.assertIn(hint, message)
                    self.assertNotIn("--listen-http", message)

    def test_a_certificate_logs_in_through_a_tcp_proxy(self) -> None:
        port, = free_ports(1)
        command = proxies.haproxy(self.folder, port, [self.cluster.http_endpoints()])
        command[-1].write_text(command[-1].read_text().replace("mode http", "mode tcp"))
        self.group.spawn("proxy", command)
        wait_for("the proxy", lambda: http_get(f"https://127.0.0.1:{port}/health", self.cluster.tls)[0] == 200)
        for driver in self.drivers(*THIN, endpoints=f"127.0.0.1:{port}", **self.login("shop")):
            self.assertTrue(driver.send("lock", name=driver.name).wait().send("held")["held"])


class Nginx(Scenario):
    def test_with_max_fails_0_it_serves_as_soon_as_the_members_are_back(self) -> None:
        self.start_cluster(FAST)
        port, = free_ports(1)
        members = [f"{member} max_fails=0" for member in self.cluster.http_endpoints().split(",")]
        proxy = self.group.spawn("proxy", proxies.nginx(self.folder, port, members))
        url = f"http://127.0.0.1:{port}/version"
        wait_for("the proxy", lambda: http_get(url)[0] == 200)
        self.cluster.kill(*self.cluster.members)
        self.assertEqual([http_get(url)[0] for _ in range(2)], [502, 502])
        self.cluster.start()
        self.cluster.await_ready()
        self.assertEqual(http_get(url)[0], 200)
        self.assertNotIn("no live upstreams", proxy.log())


if __name__ == "__main__":
    main()
