#!/usr/bin/env python3
"""The dashboard and locksmithctl follow real daemons through a repair, a trial and a hold. rollout.py BIN_DIRECTORY [TEST...]"""
import json
import pathlib
import shlex
import sys

from harness import main, wait_for
from page import Page

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "examples/locksmith/fleet"))
from standin import FleetTest, Machine  # noqa: E402

SERVICES = """# locksmithd: monitor
case $1 in
  drain) for _ in $(seq 1200); do [ -e "$HERE/busy" ] || break; sleep 0.1; done ;;
  check | health) [ ! -e "$HERE/sick" ] || { echo web fails now; exit 1; } ;;
esac"""
RECORD = """const view = document.getElementById("view");
window.seen = new Set([view.textContent]);
new MutationObserver(() => seen.add(view.textContent)).observe(view, {subtree: true, childList: true, characterData: true});"""
TROUBLE = ("stuck", "need-reboot", "accept a", "web fails now")


class Rollout(FleetTest):
    def setUp(self):
        super().setUp()
        self.page = self.enterContext(Page())
        self.page.open(self.cluster[0].url + "/ui#/machines")

    def machine(self, name):
        machine = Machine(self, name)
        machine.add_step("20-services", SERVICES)
        machine.touch("need")
        return machine.start_daemon()

    def row_shows(self, host, *cells):
        self.page.until(f"{host} shows {cells}", lambda: any(row[0] == host and all(map(str.startswith, row[1:], cells)) for row in self.page.rows("machines")))

    def status_shows(self, text, code):
        def status():
            return self.locksmithctl("status", "--check", code=None)

        ran = wait_for(f"the status has '{text}'", lambda: ran if text in (ran := status()).stdout else None, details=status)
        self.assertEqual((ran.returncode, "Stuck:" in ran.stdout), (code, code == 3), ran)
        return ran.stdout

    def check_calm(self, status):
        for text in (self.page.text("#view"), self.status_shows(status, 0), self.locksmithctl("machines").stdout):
            self.assertEqual([word for word in TROUBLE if word in text.lower()], [], text)

    def follow_advice(self):
        self.page.shows(".rollout", "stuck", "a has regressed", "web fails now", "need-reboot a")
        self.status_shows("Stuck: a has regressed", 3)
        self.call(*shlex.split(self.page.text(".remedies .command")))

    def test_a_fix_is_shown_as_a_repair_until_it_has_failed_or_worked(self):
        first = self.machine("a")
        first.reboot()
        self.await_event(first, "return")
        first.touch("sick")
        first.await_state(regressed=True)
        second = self.machine("b")
        second.await_state(blocked_by="frozen")
        first.touch("busy")
        self.follow_advice()
        first.await_state(stage="draining")
        self.row_shows("a", "rebooting with a fix")
        self.check_calm("a is rebooting with a fix")
        (first.folder / "busy").unlink()
        first.reboot()

        self.follow_advice()  # that fix did not help
        first.await_reboot_request()
        self.row_shows("a", "rebooting with a fix")
        self.page.run(RECORD)
        first.go_down()
        self.status_shows("away", 0)
        self.check_calm("a is rebooting with a fix")
        (first.folder / "sick").unlink()
        first.flags = ["--health-hold=10m"]
        first.start_daemon()
        self.row_shows("a", "verifying")
        self.row_shows("b", "waits", "the group is frozen")
        self.check_calm("a is verifying")
        self.others.kill(first.daemon)
        first.flags = ["--health-hold=2s"]
        first.start_daemon()
        second.await_reboot_request()
        self.row_shows("a", "no reboot needed")
        self.assertEqual([text for text in self.page.run("return [...seen]") if any(word in text for word in TROUBLE)], [])

    def test_a_trial_is_an_ordinary_wait_with_an_end(self):
        self.locksmithctl("group", "set", "trial=30m")
        first = self.machine("a")
        first.await_reboot_request()
        second = self.machine("b")
        second.await_state(stage="queueing")
        first.reboot()
        self.row_shows("a", "on trialits trial ends ")
        self.row_shows("b", "waits, 1st in line", "the trial of a")
        self.page.shows(".rollout", "web: on trial", "1 on trial, 1 waiting", "The trial of a ends ", " min)")
        self.check_calm("a, ends in 2")
        machines = json.loads(self.locksmithctl("machines", "-o", "json").stdout)["machines"]
        self.assertEqual([(each["on_trial"], each["blocked_by"], each["awaits_trial_of"]) for each in machines], [(True, None, None), (False, "trial", "a")])
        self.locksmithctl("group", "set", "trial=0s")
        self.row_shows("b", "rebooting")

    def test_a_hold_is_no_reboot(self):
        machine = Machine(self, "a").start_daemon()
        self.row_shows("a", "no reboot needed")
        self.locksmithctl("--machine", "id-a", "--boot", "1", "lock", "--reason", "disk swap")
        machine.touch("need")
        machine.await_state(blocked_by="operator")
        self.row_shows("a", "locked by an operator", "an operator keeps it up: locked by")
        self.page.shows("#view", "disk swap", "web: waiting")
        self.check_calm("disk swap")
        self.assertEqual(json.loads(self.locksmithctl("pause", "-o", "json").stdout)["not_stopped"], [])


if __name__ == "__main__":
    main()
