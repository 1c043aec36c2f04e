"""run.py FOLDER SETTINGS: runs FOLDER/script.chaos in namespaces of its own, and leaves the results there. main.py starts it."""
import contextlib
import json
import os
import pathlib
import sys
import threading
import time
import traceback

import verdicts
from bank import Bank
from belongings import make_belongings
from doctor import Doctor
from faults import Faults
from fleet import Fleet
from harness import CommandFailed, Failure
from hosts import enter_private_network
from liveness import CannotGoOn, Liveness
from loads import Loads
from mistakes import Mistakes
from operations import Operations
from picture import Picture
from safety import Safety, check_interruptions
from script import Script, Step
from world import NotPossible, Programs, World


class Run:
    def __init__(self, world: World) -> None:
        self.world, self.journal = world, world.journal
        self.liveness, faults = Liveness(world), Faults(world)
        self.doctor, self.loads = Doctor(world, faults, self.liveness), Loads(world, self.liveness)
        operations = Operations(world, self.liveness, self.doctor)
        self.doctor.restore = operations.restore
        self.bank, self.fleet = Bank(world, self.liveness), Fleet(world, self.liveness)
        self._actors = (faults, operations, Mistakes(world, self.liveness, self.doctor, operations), self.doctor, self.loads, self.bank, self.fleet)
        self.taken: list[str] = []  # the verbs
        self.notes: list[str] = []  # what the run has not done

    def play(self, steps: list[Step]) -> None:
        self.journal.note(f"testing {self.world.programs.new}, with a TTL of {self.world.ttl} s and a timeout of {self.world.timeout} s")
        self.world.start()
        make_belongings(self.world.cluster)
        if self.world.site.fleet == "on":
            self.fleet.start()
        self.doctor.doctor()
        for step in steps if steps and steps[-1].verb == "doctor" else [*steps, Step.of("doctor")]:
            self._take(step)
        self.bank.close()
        self.fleet.finish()
        try:
            self.loads.finish()
        except NotPossible as reason:
            self.notes.append(f"left out the last change and the emptying of the queue: {reason}")
        Safety(self.world).check()

    def _take(self, step: Step) -> None:
        self.journal.steps.append((time.monotonic(), str(step)))
        self.journal.note(f"== {step}    (members: {' '.join(machine.name for machine in self.world.cluster.members)})")
        method = step.verb.replace("-", "_").replace("return", "return_")
        try:
            self.taken.append(step.verb)
            next(getattr(actor, method) for actor in self._actors if hasattr(actor, method))(*step.arguments)
        except NotPossible as reason:
            self.taken.pop()
            self.notes.append(f"left out `{step}`: {reason}")
            self.journal.note(self.notes[-1])
        if step.verb != "doctor":
            self.liveness.await_progress()
        self.fleet.resume_if_due()
        self.fleet.check()
        check_interruptions(self.world)

    def save(self, folder: pathlib.Path) -> None:
        began = self.journal.began
        (folder / "picture.svg").write_text(Picture(self.world).svg(), encoding="utf-8")
        calls = sorted(self.world.calls(), key=lambda call: call.invoked)
        (folder / "calls.log").write_text("".join(f"{call.invoked - began:8.3f} {call.completed - began:8.3f} {call}\n" for call in calls), encoding="utf-8")
        findings = [dict(zip(("verdict", "name"), verdicts.judge(finding)), **finding._asdict()) | {"at": finding.at - began, "facts": sorted(finding.facts)}
                    for finding in sorted(self.journal.findings, key=lambda finding: finding.at)]
        (folder / "result.json").write_text(json.dumps({"findings": findings, "verbs": self.taken, "notes": self.notes}, indent=1))


def main(folder: pathlib.Path, programs: Programs, is_busy: bool) -> None:
    script = Script.parse((folder / "script.chaos").read_text())
    run = Run(World(script.site, programs, folder, is_busy))
    journal, commands = run.journal, (folder / "operator.log").open("w", buffering=1)
    run.world.cluster.trace = lambda text: print(f"{time.monotonic() - journal.began:6.1f} {text}", file=commands)
    threading.excepthook = lambda raised: journal.report("broken-test", "test", "".join(traceback.format_exception(raised.exc_value)))
    try:
        run.play(script.steps)
    except Exception as error:
        if isinstance(error, Failure) and any(machine.should_run and not machine.runs() for machine in run.world.cluster.members):
            with contextlib.suppress(CannotGoOn):
                run.liveness.look()  # reports the death, which explains the wait
        elif isinstance(error, (CommandFailed, Failure)):
            journal.report("failed-step", "operator", str(error))
        elif not isinstance(error, CannotGoOn):
            journal.report("broken-test", "test", traceback.format_exc())
        run.notes.append(f"ended early, in step {len(journal.steps)} of {len(script.steps)}; the history is checked up to the last \"Healthy\"")
    run.fleet.check()
    check_interruptions(run.world)
    run.save(folder)


if __name__ == "__main__":
    enter_private_network()
    new, old, tools, drivers, busy = json.loads(sys.argv[2])
    main(pathlib.Path(sys.argv[1]), Programs(pathlib.Path(new), pathlib.Path(old), pathlib.Path(tools), drivers), busy)
    os._exit(0)  # threads may still wait for responses; the kernel ends all processes of the namespace
