"""What an operator does wrong. Each public method is a verb of a script. No mistake may lose more than it names, and the doctor must lead out of each."""
import random
import shutil
import time

from doctor import Doctor
from harness import CommandFailed
from journal import DISTURBED, REPLACING
from liveness import Liveness
from machines import Machine
from operations import Operations
from world import NotPossible, World

LOOK_AGAIN_SECONDS = 1


class Mistakes:
    def __init__(self, world: World, liveness: Liveness, doctor: Doctor, operations: Operations) -> None:
        self.world, self.journal, self.cluster = world, world.journal, world.cluster
        self._liveness, self._doctor, self._operations = liveness, doctor, operations

    def restore_only(self, members: str, how: str) -> None:
        """Empties and restores some members, beside others that go on. Only a quorum of directories from the tool makes a new cluster."""
        self._doctor.ensure_healthy()
        machines = self.world.select(members)
        if machines == self.cluster.members:
            raise NotPossible("no member would keep its data")
        source, by_tool = self._doctor.source(), self._operations.uses_tool(how)
        if by_tool and any(machine.programs != self.world.programs.new for machine in self.cluster.members):
            raise NotPossible("conclave-restore is newer than a member")  # restore.md demands the upgrade first
        self._doctor.faults.erase(members)
        if by_tool and 2 * len(machines) > len(self.cluster.members):
            self.journal.begin(REPLACING)
            self._liveness.look()
            self._doctor.accept_loss(self.cluster.restorable(source), time.monotonic(), "restore")
        self._operations.boot_restored(machines, source, by_tool)

    def restore_over(self, members: str) -> None:
        """Tries both ways to restore members that have their data, which must change nothing."""
        self._doctor.ensure_healthy()
        machines, source = self.world.select(members), self._doctor.source()
        self.journal.begin(DISTURBED)
        for machine in machines:
            self.world.kill(machine)
        for machine in machines:
            self._expect_refusal(machine, source)
            if not self._operations.uses_tool("at-start"):
                machine.options["restore-from"] = source
            self.world.boot(machine)
            machine.options.pop("restore-from", None)

    def damage_backup(self, how: str) -> None:
        """The running cluster must make its backup whole again."""
        self._doctor.ensure_healthy()
        backup = self.cluster.backup
        assert backup
        # After a restore the backup goes on in a subdirectory, so the newest file shows which directory is in use.
        files = [file for file in backup.rglob("*") if file.name.startswith(("copy-", "log-")) and not file.suffix]
        folder = max(files, key=lambda file: file.stat().st_mtime).parent
        file = random.choice([file for file in files if file.parent == folder])
        self.journal.note(f"damaging {folder if how == 'empty' else file}")
        if how == "empty":
            shutil.rmtree(backup, ignore_errors=True)  # the leader may be writing a file
        elif how == "delete":
            file.unlink(missing_ok=True)
        else:
            file.write_bytes(file.read_bytes()[:file.stat().st_size // 2])
        self._await_backup()

    def _expect_refusal(self, machine: Machine, source: object) -> None:
        try:
            self._operations.write_directory(machine, source)
            self.journal.report("failed-step", "operator", f"conclave-restore has written over the data of {machine.name}")
        except CommandFailed as error:
            if "not empty" not in str(error) and "exists" not in str(error):
                raise

    def _await_backup(self) -> None:
        revision = max(int(call.response.get("revision", 0)) for call in self.world.calls())
        deadline = time.monotonic() + self._liveness.limit
        while time.monotonic() < deadline:
            try:
                if (found := self.cluster.restorable(self.cluster.backup)) >= revision:
                    return
                problem = f"it ends at revision {found}, before {revision}"
            except CommandFailed as error:
                problem = str(error)
            self._liveness.wait(LOOK_AGAIN_SECONDS)
        self.journal.report("not-repaired", "backup", problem)
