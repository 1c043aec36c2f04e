#!/usr/bin/env python3
"""whole_fleet.py COMMIT OLD_BIN NEW_BIN: upgrades the demo's machines from a release as the manual says, one at a time and under load.

Each machine runs a member, locksmith, the scheduler and discovery. Clients of both versions count under one lock meanwhile, and all machines
reboot in turn when only the first one is upgraded. At the end a bad deploy is reverted. No request, job or call may fail, and no client may lose a hold.
"""
import contextlib
import pathlib
import subprocess
import sys

from demo.fleet import Fleet
from demo.machine import Machine
from demo.story import Story
from drivers import Driver
from harness import TIMEOUT, Group, Load
from harness.golang import module_environment
from stage import driver_command

TREE = pathlib.Path(__file__).resolve().parents[3]


class UpgradedMachine(Machine):
    def install_release(self, programs, tree):
        self._is_upgraded = tree == TREE
        (self.folder / "bin").unlink(missing_ok=True)
        (self.folder / "bin").symlink_to(programs)
        for step in (self.folder / "steps.d").iterdir():
            step.unlink()
        for step in tree.glob("examples/*/deploy/[0-9]*"):
            (self.folder / "steps.d" / step.name).symlink_to(step)

    def _commands(self):
        commands = super()._commands()
        commands["locksmithd"] = [word for word in commands["locksmithd"] if self._is_upgraded or not word.startswith("--actions-dir")]
        return commands

    def _environment(self):
        return super()._environment() | {"PATH": f"{self.folder}/bin:/usr/bin:/bin"}

    def restart(self, *names):
        for name in names:
            self._running[name].terminate()
            assert self._running[name].wait(TIMEOUT) == 0, f"{name} of {self.name} failed to stop"
            self._start(name)


def client_commands(old_tree, old, new):
    """By name, the language and the driver's command."""
    def python(tree, library):
        return "python", ["env", f"PYTHONPATH={tree}/clients/python/src", f"CONCLAVE_LIBRARY={library}/libconclave.so", *driver_command("python", new.parent)]

    commands = {f"new {language}": (language, driver_command(language, new.parent, False)) for language in ("cpp", "go", "js")}
    commands |= {"new python": python(TREE, new.parent / "lib"), "old python": python(old_tree, old),
                 "old python on the new C library": python(old_tree, new.parent / "lib")}
    subprocess.run(["go", "build", "-o", old_tree / "driver"], cwd=old_tree / "tests/clients/go/driver", env=module_environment(new.parent), check=True)
    return commands | {"old go": ("go", [old_tree / "driver"]), "old js": ("js", ["node", old_tree / "tests/clients/js/driver.mjs"])}


def count_one(driver):
    """Returns the number that it wrote."""
    hold = driver.send("lock", name="count").wait()
    number = int(driver.send("get", key="count")["value"] or 0) + 1
    hold.send("put", key="count", value=str(number)).wait()
    hold.send("release").wait()
    return number


class Upgrade(Story):
    def __init__(self, fleet, new):
        super().__init__(fleet, [])
        self._locksmithctl = str(new / "locksmithctl")
        self.loads, self.holds = {}, []

    def add_client(self, driver):
        endpoints = ",".join(self._fleet.site.address(f"{one.name}-{'client' if driver.is_native else 'http'}") for one in self._fleet.machines)
        driver.start()
        driver.send("connect", endpoints=endpoints, ttl_ms=10_000, timeout_ms=30_000, owner=driver.name).wait()
        self.holds.append(driver.send("lock", name=driver.name).wait())
        self.loads[driver.name] = Load(lambda _: count_one(driver), 0.2)

    def add_script(self, name, ctl):
        script = f'n=$({ctl} get --print-value-only count) && {ctl} put count $((n + 1)) --guard "$CONCLAVE_GUARD" >/dev/null && echo $((n + 1))'
        self.loads[name] = Load(lambda _: int(self._fleet.run(str(ctl), "lock", "count", "--", "sh", "-c", script).stdout), 0.5)

    def await_progress(self):
        for name, load, before in [(name, load, len(load.values())) for name, load in self.loads.items()]:
            self._wait(f"calls of {name}", lambda: load.failures or len(load.values()) > before + 5)
            assert not load.failures, f"{name}: {load.failures}"
        print(self._count(), flush=True)

    def upgrade(self, machine, new):
        machine.install_release(new, TREE)
        machine.restart("scheduler", "scheduler-agent", "discovery-agent", "locksmithd")
        self.ctl(new, "upgrade", "check", "--program", str(new / "conclaved"))
        machine.restart("member")
        self.ctl(new, "health", "--timeout", "1m")
        print(f"{machine.name} is upgraded.", flush=True)
        self.await_progress()

    def ctl(self, programs, *words):
        ran = self._fleet.run(str(programs / "conclavectl"), *words)
        assert ran.returncode == 0, ran

    def check_clients(self):
        for load in self.loads.values():
            load.stop()
        numbers = sorted(number for load in self.loads.values() for number in load.values())
        assert not (failures := [failure for load in self.loads.values() for failure in load.failures]), failures
        assert numbers == list(range(1, len(numbers) + 1)), "a count was lost or repeated"
        assert not (lost := [hold for hold in self.holds if not hold.send("held")["held"]]), lost
        print(f"{len(self.loads)} clients counted to {len(numbers)}, and lost no hold.")


def main(commit, old, new):
    with Group() as group:
        old_tree = group.directory / "tree"
        old_tree.mkdir()
        subprocess.run(["tar", "-xC", old_tree], input=subprocess.check_output(["git", "-C", TREE, "archive", commit]), check=True)
        commands = client_commands(old_tree, old, new)
        # The balancer's renderer, the scheduler's API and the commands that submit jobs stay old.
        with contextlib.closing(Fleet(old, group.directory, UpgradedMachine)) as fleet:
            for machine in fleet.machines:
                machine.install_release(old, old_tree)
            story = Upgrade(fleet, new)
            try:
                story.start()
                for name, (language, command) in commands.items():
                    story.add_client(Driver(group, name, command, language))
                story.add_script("old conclavectl", old / "conclavectl")
                story.await_progress()
                # Old daemons cannot read a policy that sets the trial, so a second new one would wait for the default's 15 minutes.
                story.upgrade(fleet.machines[0], new)
                story.roll_out_good_update()
                for machine in fleet.machines[1:]:
                    story.upgrade(machine, new)
                story.shorten_trial()
                story.roll_out_bad_deploy()
                story.check_clients()
            except BaseException:
                subprocess.run(["tail", "-n", "15", *sorted(group.directory.glob("m?/*.log"))], stdin=subprocess.DEVNULL, check=False)
                raise


if __name__ == "__main__":
    main(sys.argv[1], *(pathlib.Path(folder).resolve() for folder in sys.argv[2:]))
