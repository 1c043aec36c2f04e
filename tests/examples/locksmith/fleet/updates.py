#!/usr/bin/env python3
"""Every bad update stops at the first machine, there is a way on, and a good update finishes. updates.py BIN_DIRECTORY [TEST...]"""
import json

from harness import eventually, main
from service_host import ServiceHost
from standin import FleetTest


class Host(ServiceHost):
    """Its health command fails while the file `sick` exists, and the instance of FILE.toml while FILE-fails exists."""

    def __init__(self, test, number):
        super().__init__(test, number, "--health-command", '[ ! -e "$HERE/sick" ] || { echo no network card; exit 1; }')

    def add_instance(self, service, file, port):
        check = json.dumps(["test", "!", "-e", f"{self.folder}/{file}-fails"])
        draft = self.folder / "draft"
        draft.write_text(f'name = "{service}"\nport = {port}\ntags = ["{file}"]\n[[check]]\ncommand = {check}\ninterval = 0.3\ntimeout = 30\n')
        draft.rename(self.services / f"{file}.toml")

    def remove(self, file):
        (self.folder / file).unlink()


class BadUpdates(FleetTest):
    """The third machine never reboots. It keeps web above its minimum, so only the freeze can hold the second machine back."""

    def setUp(self):
        super().setUp()
        self.hosts = self.first, self.second, _ = [Host(self, number) for number in (1, 2, 3)]
        for host in self.hosts:
            host.add_instance("web", "web", 80)
            host.boot()
        for host in self.hosts:
            host.await_instance("web", "web", "up")

    def update_first(self, update=lambda: None):
        self.first.touch("need")
        self.first.await_reboot_request()
        self.second.touch("need")
        self.second.await_state(stage="queueing")
        self.first.reboot(update)

    def update_first_and_pause(self):
        """The pause gives a late failure its moment between the release and the next drain."""
        self.update_first(lambda: self.locksmithctl("pause"))
        self.await_event(self.first, "return")

    def check_frozen(self, cause):
        state = self.second.await_state(cause, blocked_by="frozen")

        def check():
            status = self.locksmithctl("status", "--check", code=3).stdout
            self.assertIn(cause, status)
            self.assertIn("accept m1", status)

        eventually("the status names the cause and the way on", check)
        self.assertNotIn(("m2", "drain"), self.events())
        return state["detail"]

    def check_goes_on(self):
        self.second.await_reboot_request()
        eventually("the check passes", lambda: self.locksmithctl("status", "--check"))

    def test_a_vanished_service_stops_the_rollout_until_it_is_accepted(self):
        self.update_first(lambda: self.first.remove("services/web.toml"))
        self.check_frozen("instance of web is missing")
        self.await_event(self.first, "failure")
        self.locksmithctl("accept", "m1")
        self.check_goes_on()

    def test_a_second_reboot_does_not_excuse_a_vanished_service(self):
        self.update_first(lambda: self.first.remove("services/web.toml"))
        self.check_frozen("instance of web is missing")
        self.locksmithctl("need-reboot", "m1")
        self.first.reboot()
        self.first.await_state("missing", needs_person=True)
        self.check_frozen("instance of web is missing")
        self.first.add_instance("web", "web", 80)
        self.check_goes_on()

    def test_a_machine_that_dies_after_the_release_stops_the_rollout_until_it_is_accepted(self):
        self.update_first_and_pause()
        self.first.go_down()
        self.locksmithctl("resume")
        self.check_frozen("stopped reporting")
        self.await_event(self.second, "failure")
        self.locksmithctl("accept", "m1")
        self.check_goes_on()

    def test_a_health_command_that_fails_after_the_release_stops_the_rollout_whatever_unhealthy_max_allows(self):
        self.locksmithctl("group", "set", "unhealthy_max=1")
        self.update_first_and_pause()
        self.first.touch("sick")
        self.locksmithctl("resume")
        self.check_frozen("no network card")
        self.first.remove("sick")
        self.check_goes_on()

    def test_an_old_failure_neither_passes_the_freeze_nor_prolongs_it(self):
        for host in self.hosts:
            host.touch("legacy-fails")
            host.add_instance("legacy", "legacy", 81)
            host.await_instance("legacy", "legacy", "unhealthy")
        self.update_first_and_pause()
        self.first.touch("web-fails")
        self.first.await_instance("web", "web", "unhealthy")
        self.locksmithctl("resume")
        self.assertNotIn("legacy", self.check_frozen("instance of web"))
        self.first.remove("web-fails")
        self.second.await_reboot_request()

    def test_need_reboot_boots_a_stuck_machine_into_its_fix_once(self):
        self.update_first(lambda: self.first.touch("sick"))
        self.first.await_state("no network card", stage="checking")
        self.locksmithctl("need-reboot", "m1")
        self.first.await_reboot_request()
        self.assertNotIn(("m2", "drain"), self.events())
        self.first.reboot(lambda: self.first.remove("sick"))
        self.check_goes_on()
        self.first.await_state(stage="idle", needs_reboot=False)


class GoodUpdates(FleetTest):
    def test_a_primary_may_return_as_a_replica(self):
        """recipes/patroni_pair.py does this with a real database."""
        def fail_over():
            (primary.folder / "replica-fails").rename(primary.folder / "primary-fails")
            (replica.folder / "primary-fails").rename(replica.folder / "replica-fails")

        hosts = [Host(self, number) for number in (1, 2)]
        for host, idle_role in zip(hosts, ("replica", "primary")):
            host.touch(f"{idle_role}-fails")
            for role in ("primary", "replica"):
                host.add_instance("db", role, 5432)
            host.boot()
        for primary, replica in (hosts, reversed(hosts)):
            primary.await_instance("db", "primary", "up")
            replica.await_instance("db", "replica", "up")
            primary.touch("need")
            primary.reboot(fail_over)
            self.await_event(primary, "return")
        eventually("the check passes", lambda: self.locksmithctl("status", "--check"))


if __name__ == "__main__":
    main()
