"""An operator who does whatever `conclavectl doctor` says, and the oracle that holds the doctor to its "Healthy"."""
import itertools
import pathlib
import re
import time
from collections.abc import Callable
from typing import Any

from belongings import missing_belongings
from faults import Faults
from harness import CommandFailed, wait_for
from journal import DISTURBED, FORGOT, QUORUM_ROLLED_BACK, REPLACING
from liveness import CannotGoOn, Liveness
from machines import Machine
from safety import Safety
from world import World

REPAIR_SECONDS = 180
REPLACEMENT_SECONDS = 30  # in addition, for each lost machine
ADVICE_SECONDS = 45  # for how long the doctor may report problems without a step that leads on
LOOK_AGAIN_SECONDS = 1


class Doctor:
    def __init__(self, world: World, faults: Faults, liveness: Liveness) -> None:
        self.world, self.journal, self.cluster, self.faults, self._liveness = world, world.journal, world.cluster, faults, liveness
        self.snapshot = self.cluster.directory / "snapshot"  # of a site without a backup, from the last time that it was healthy
        self.revoked: list[pathlib.Path] = []
        self._locations = itertools.count(2)
        self._choices_made = 0
        self.restore: Callable[[str], None]  # Operations.restore, which itself needs this object

    def examine(self) -> None:
        """Runs the doctor while the faults last, and takes no advice."""
        began, report = time.monotonic(), self.cluster.doctor("--timeout", "10s")
        self.journal.note(f"the doctor: {'; '.join(report['problems']) or 'Healthy'}")
        if report["healthy"]:
            self._hold_to_its_word(began)

    def ensure_healthy(self) -> None:
        if DISTURBED in self.journal.current():
            self.doctor()

    def doctor(self) -> None:
        """Heals the faults, and takes the doctor's steps until it finds the cluster healthy."""
        self.faults.heal()
        advised = time.monotonic()
        deadline = advised + REPAIR_SECONDS + REPLACEMENT_SECONDS * sum(self.world.has(machine, "lose") for machine in self.cluster.members)
        said = None
        while True:
            began, report = time.monotonic(), self.cluster.doctor()
            problems = "; ".join(report["problems"]) or "Healthy"
            if problems != said:
                self.journal.note(f"the doctor: {(said := problems)}")
            if report["healthy"] and not self._learn_members():
                break
            self._liveness.await_one_side()
            if began > min(deadline, advised + ADVICE_SECONDS):
                self.journal.report("not-repaired", "doctor", problems)
                raise CannotGoOn
            try:
                advised = time.monotonic() if self._take_advice(report) else advised
            except CommandFailed as error:  # the cluster may have changed since the advice
                self.journal.note(str(error))
            self._liveness.wait(LOOK_AGAIN_SECONDS)
        self._restart_programs()
        self.journal.end(REPLACING, QUORUM_ROLLED_BACK, FORGOT, "no-evidence", "new-addresses", "wipe", "rollback", "joining")
        for machine in self.cluster.nodes.values():
            if machine in self.cluster.members or not machine.runs():
                self.journal.end("return", host=machine.name)
        self._liveness.expect_recovery()
        self._hold_to_its_word(began)
        self.journal.end(DISTURBED)
        if not self.cluster.backup:
            self.snapshot.unlink(missing_ok=True)
            self.cluster.ctl("snapshot", "save", self.snapshot)

    def source(self) -> pathlib.Path:
        """What the operator would restore."""
        return self.cluster.backup or self.snapshot

    def check_revocations(self) -> None:
        for folder in self.revoked:
            endpoints = self.cluster.endpoints(self.cluster.members)
            if self.cluster.run("conclavectl", "--connection", folder, "--endpoints", endpoints, "--timeout", "1s", "put", "key", "after", code=None).returncode == 0:
                self.journal.report("revoked-key", folder.name, "its revoked key has written")

    def use_new_backup_location(self) -> None:
        with self.journal.period("move-backup"):
            self.cluster.move_backup(self.cluster.directory / f"backup/{next(self._locations)}")
        for machine in self.world.select("all"):
            self.restart_member(machine)

    def restart_member(self, machine: Machine) -> None:
        if not machine.runs() or self.world.has(machine, "pause", "hang", "fill"):
            return self.journal.note(f"{machine.name} is in no state for a restart")
        with self.journal.period("restart", machine.name):
            self.journal.begin("down", machine.name)
            self._liveness.look()
            machine.should_run = False
            if code := machine.stop():
                self.journal.report("died", machine.name, f"exit code {code} after SIGTERM")
            machine.boot()
            if DISTURBED not in self.journal.current():
                wait_for(f"{machine.name} is ready", lambda: machine.check_runs() and machine.is_healthy())
            self.journal.end("down", host=machine.name)
        self._liveness.await_progress()

    def accept_loss(self, kept: int, until: float, cause: str) -> None:
        """The operator gives up the writes after the revision `kept`. A write that ended before such a revision's began is not among them."""
        since = max((call.invoked for call in self.world.calls() if call.request["op"] == "put" and 0 < int(call.response.get("revision", 0)) <= kept), default=0)
        if self.cluster.backup and cause != "eviction":  # "Healthy" promises that a restore would give the current revision
            since = max([since, *self.journal.healthy])
        self.journal.give_up(since, until)

    def _restart_programs(self) -> None:
        """The manual demands it after a rollback, and of those that know too few addresses of a restored cluster."""
        periods = self.journal.current()
        has_moved = "new-addresses" in periods and self.world.site.knows == "all"
        has_forgotten = {QUORUM_ROLLED_BACK, FORGOT} <= periods
        for client in self.world.clients.values():
            if has_forgotten or has_moved and not client.endpoints:
                self.world.restart_program(client)
        if has_forgotten or "new-addresses" in periods:  # these always read the connection file
            for fleet_host in self.world.fleet_hosts.values():
                fleet_host.restart()
        if "new-addresses" in periods:
            self.world.first_members = set(self.cluster.members)

    def _hold_to_its_word(self, began: float) -> None:
        self.journal.healthy.append(began)
        with self.journal.period("healthy"):
            self._liveness.await_progress()
            Safety(self.world).check()
            self.check_revocations()
            for name in missing_belongings(self.cluster):
                self.journal.report("lost-state", "cluster", f"{name} is gone or has changed")

    def _learn_members(self) -> bool:
        """An old machine that returns may join as a further voter. Returns whether the members have changed."""
        voters = self.cluster.voters(self.world.select("all"))
        if voters == set(self.cluster.members):
            return False
        self.cluster.members = [machine for machine in self.cluster.nodes.values() if machine in voters]
        self.cluster.distribute()
        return True

    def _take_advice(self, report: Any) -> bool:
        """Returns whether there was a step to take."""
        named = [self.cluster[name] for name in report["next_on"]]
        if startable := [machine for machine in named if not machine.runs() and not self.world.has(machine, "lose")]:
            is_emptied = startable[0] is named[0] and self.world.has(named[0], "wipe")
            self._start(startable[0], report["if_emptied"] if is_emptied else [])
        elif report["if_lost"] and (not named or self.world.has(named[0], "lose")):
            self._replace_lost(report["if_lost"], named[:1])
        elif report["next"] and not named:
            self._run(report)
        elif report.get("choices") and not report["next"]:
            # The operator meant each restore, and a restored side has the higher revisions.
            revisions = {copy["member"]: copy["revision"] or 0 for copy in report["copies"] if copy["kind"] == "member"}
            choice = max(report["choices"], key=lambda choice: revisions[choice["command"].split("--keep ")[1].split()[0]])
            self._choices_made += 1
            self._run({**report, "next": choice["command"], "loses": choice["loses"]})
        else:
            return self._take_written_advice("; ".join(report["problems"]))
        return True

    def _take_written_advice(self, problems: str) -> bool:
        """For these problems the doctor has no field with a step, so the operator reads its sentences."""
        if commands := re.findall(r"run `(conclavectl setup (?:renew|user|add) [^`]+)`", problems):
            self.cluster.run("sh", "-ec", "; ".join(commands))
            self.cluster.distribute()
        elif gone := [machine for name in re.findall(r"gone for good, run `conclavectl setup revoke \S+ (n\d+)`", problems)
                      if self.world.has(machine := self.cluster[name], "lose")]:
            self.cluster.members = [machine for machine in self.cluster.members if machine not in gone]
            for machine in gone:
                self.cluster.retire(machine)
            self.cluster.distribute()
        elif all(not machine.runs() and "restore it with conclave-restore" in machine.output()[-1000:] for machine in self.world.select("all")):
            self.restore("by-tool")
        elif "bundle" in problems:
            self.cluster.distribute()
        elif "rollback" in problems or (self._choices_made > 1 and "set backup-to to an empty location" in problems):  # rivals have written to it
            self.use_new_backup_location()
        elif outdated := [name for name in re.findall(r"(n\d+) could not restore[^;]*(?:only the cluster settings name the backup|is that of another cluster)", problems)
                          if self.cluster.site.start != "setup" and self.cluster[name].options.get("backup-to") != self.cluster.backup]:
            for name in outdated:
                self.cluster[name].options["backup-to"] = self.cluster.backup
                self.restart_member(self.cluster[name])
        else:
            return False
        return True

    def _start(self, machine: Machine, if_emptied: list[dict[str, str]]) -> None:
        if machine.programs == self.world.programs.old and "upgrade conclaved" in machine.output():
            self.journal.note(f"upgrading {machine.name}, as its log demands")
            machine.programs = self.world.programs.new
        self.journal.note(f"starting {machine.name}")
        if if_emptied:
            machine.wipe()
        self.cluster.take_steps(if_emptied, machine)
        self.journal.end("down", "power-off", host=machine.name)

    def _replace_lost(self, steps: list[dict[str, str]], lost: list[Machine]) -> None:
        new = self.world.new_machine()
        self.journal.note(f"adding {new.name}")
        self.cluster.take_steps(steps, new)
        # After a recovery the doctor goes on naming the first silent machine, but each new one replaces another.
        if not any(machine in self.cluster.members for machine in lost):
            lost = lost + [machine for machine in self.cluster.members if self.world.has(machine, "lose")][:1]
        self.cluster.members = [machine for machine in self.cluster.members if machine not in lost] + [new]
        self.cluster.await_voting([new])
        for machine in lost:
            self.cluster.retire(machine)
        self.cluster.distribute()

    def _run(self, report: Any) -> None:
        loses = report["loses"]
        self.journal.note(f"running {re.sub(r' --(endpoints|cacert|cert|key|user|password-file) [^ ]+', '', report['next'])}, which loses {loses or 'nothing'}")
        if loses:
            self.journal.begin(REPLACING)
            self._liveness.look()
            newest = [copy["revision"] for copy in report["copies"] if copy["newest"]]
            with_revisions = "; ".join(part for part in loses.split("; ") if "but no later revision" not in part)
            if branches := re.findall(r"the writes (?:after revision (\d+) )?of ", with_revisions):
                self.accept_loss(min(int(branch or 0) for branch in branches), time.monotonic(), "eviction")
            elif with_revisions:
                self.accept_loss(newest[0], time.monotonic(), "recovery")
        self.cluster.run("sh", "-c", report["next"])
