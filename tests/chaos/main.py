"""Runs real members and all clients through random faults and an operator's steps. See docs/internals/chaos.md."""
import argparse
import collections
import itertools
import json
import math
import os
import pathlib
import random
import shlex
import shutil
import sys
import time
from collections.abc import Iterator
from typing import Any

import pairs
from draw import Draw
from harness import processes, report_skipped, require, wait_for
from hosts import require_namespaces
from machines import CGROUP_LIST
from script import LANGUAGES, Script, ScriptError
from stage import ETCD, driver_command, report_missing_etcd_client

START_SECONDS, STEP_SECONDS = 600, 120  # only for a run that hangs
TEXT_MAX = 300
OUTCOMES = {"passed": "passed", "limit": "met a limit of safety", "expected": "met a known fault", "failed": "failed"}
KEPT = (".log", ".chaos", ".svg", ".json")


class Job:
    """One run, in a process of its own."""

    def __init__(self, script: Script, folder: pathlib.Path, settings: str) -> None:
        self.script, self.folder, self.began = script, folder, time.monotonic()
        self._deadline = self.began + START_SECONDS + sum(STEP_SECONDS + (int(step.arguments[0]) if step.verb == "wait" else 0) for step in script.steps)
        (folder / "script.chaos").write_text(str(script))
        with (folder / "steps.log").open("w") as log:
            self._process = processes.start([sys.executable, pathlib.Path(__file__).with_name("run.py"), folder, settings], stdout=log, stderr=log)

    def is_over(self) -> bool:
        return self._process.poll() is not None or time.monotonic() > self._deadline

    def end(self) -> None:
        processes.kill_all([self._process])
        listed = self.folder / CGROUP_LIST
        for cgroup in map(pathlib.Path, listed.read_text().split() if listed.exists() else []):
            wait_for(f"the processes of {cgroup} end", lambda: not (cgroup / "cgroup.procs").read_text())
            cgroup.rmdir()
        for path in self.folder.iterdir():
            if path.is_dir():
                shutil.rmtree(path, ignore_errors=True)  # a process that is being killed may still write there
            elif path.suffix not in KEPT:
                path.unlink()

    def result(self) -> Any:
        if (file := self.folder / "result.json").exists():
            return json.loads(file.read_text())
        text = f"the run crashed or hung: {(self.folder / 'steps.log').read_text()[-TEXT_MAX // 2:]}"
        return {"findings": [{"verdict": "failed", "name": "broken-test", "who": "test", "text": text, "at": 0, "facts": []}], "verbs": [], "notes": []}


class Campaign:
    def __init__(self, options: argparse.Namespace) -> None:
        self._options = options
        self.outcomes: collections.Counter[str] = collections.Counter()
        self.entries: collections.Counter[tuple[str, str]] = collections.Counter()  # runs by verdict and name
        self.covered: set[pairs.Pair] = set()
        build = options.build
        drivers = {language: driver_command(language, build, False) for language in LANGUAGES if language != "etcd" or ETCD}
        self._settings = json.dumps([options.programs or build / "bin", options.release, build / "bin", drivers, options.busy], default=str)

    def run(self, scripts: Iterator[tuple[str, Script]]) -> None:
        jobs: list[Job] = []
        try:
            while True:
                for name, script in itertools.islice(scripts, self._options.jobs - len(jobs)):
                    jobs.append(Job(script, self._new_folder(name), self._settings))
                    print(f"{jobs[-1].folder.name}: started; follow it in {os.path.relpath(jobs[-1].folder)}/steps.log", flush=True)
                if not jobs:
                    return
                job = wait_for("the end of a run", lambda: [job for job in jobs if job.is_over()], math.inf)[0]
                jobs.remove(job)
                job.end()
                self._report(job)
        finally:
            for job in jobs:
                job.end()

    def _new_folder(self, name: str) -> pathlib.Path:
        """Never that of an earlier run, in which somebody may be shortening the script."""
        names = (f"{name}.{number}" if number > 1 else name for number in itertools.count(1))
        folder = next(path for name in names if not (path := self._options.build / "chaos" / name).exists())
        folder.mkdir(parents=True)
        return folder

    def _report(self, job: Job) -> None:
        result, groups = job.result(), collections.defaultdict(list)
        for finding in result["findings"]:
            groups[finding["verdict"], finding["name"]].append(finding)
        outcome = next((worst for worst in ("failed", "expected", "limit") if any(verdict == worst for verdict, _ in groups)), "passed")
        self.outcomes[outcome] += 1
        self.entries.update(groups.keys())
        self.covered |= pairs.pairs_of(job.script.site, result["verbs"])
        print(f"{job.folder.name}: {OUTCOMES[outcome]} in {time.monotonic() - job.began:.0f} s")
        for (verdict, name), (first, *more) in groups.items():
            if verdict != "excused":
                honesty = ', although the doctor said "Healthy"' if "healthy" in first["facts"] and first["rule"] in ("stalled", "two-sides") else ""
                print(f"  {verdict}: {name} at {first['at']:.0f} s{honesty}: {first['who']}: {' '.join(first['text'].split())[:TEXT_MAX]}"
                      + (f" (and {len(more)} more)" if more else ""))
        for note in result["notes"]:
            print(f"  {note}")
        if outcome in ("passed", "limit") and not self._options.keep:
            shutil.rmtree(job.folder)
        else:
            folder, options = os.path.relpath(job.folder), self._options
            flags = ["--busy"] * options.busy + (["--programs", str(options.programs)] if options.programs else [])
            print(f"  picture and logs: {folder}; repeat with: ./dev chaos {shlex.join([*flags, f'{folder}/script.chaos'])}")
        sys.stdout.flush()


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' is not a whole number above 0")
    return int(text)


def script_file(name: str) -> tuple[str, Script]:
    file = pathlib.Path(name).absolute()
    try:
        content = file.read_bytes()
        text = content.decode("utf-16" if content[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig", errors="replace")
        name = (file.parent if file.name == "script.chaos" else file).stem
        return "".join(letter if letter.isascii() and letter.isalnum() else "-" for letter in name), Script.parse(text)
    except (OSError, ScriptError) as error:
        raise argparse.ArgumentTypeError(f"{file}: {getattr(error, 'strerror', error)}") from None


def parse_options() -> argparse.Namespace:
    def folder(text: str) -> pathlib.Path:
        return pathlib.Path(text).absolute()

    parser = argparse.ArgumentParser(prog="./dev chaos", description=__doc__, allow_abbrev=False)
    what = parser.add_mutually_exclusive_group()
    what.add_argument("scripts", nargs="*", default=[], type=script_file, metavar="SCRIPT", help="run these scripts instead of seeds")
    what.add_argument("--seeds", type=positive, metavar="N", help="run this many seeds (default: 1)")
    what.add_argument("--for", type=positive, dest="seconds", metavar="SECONDS", help="start new seeds for this long")
    parser.add_argument("--first", type=positive, metavar="SEED", help="the first seed (default: a random one)")
    parser.add_argument("--jobs", type=positive, default=len(os.sched_getaffinity(0)) * 3 // 2, metavar="N", help="runs at a time (default: %(default)s)")
    parser.add_argument("--print", action="store_true", help="print the scripts, and run nothing")
    parser.add_argument("--keep", action="store_true", help="also keep the picture and logs of a run that passes")
    parser.add_argument("--busy", action="store_true", help="double the clients' timeouts and TTLs, for a machine that has other work")
    parser.add_argument("--programs", type=folder, metavar="DIR", help="test conclaved, conclavectl and conclave-restore from this folder")
    parser.add_argument("--build", type=folder, help=argparse.SUPPRESS)
    parser.add_argument("--release", type=folder, help=argparse.SUPPRESS)
    parser.add_argument("--check-options", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.scripts and options.first or options.print and options.seconds:
        parser.error("--first does not go with a script, nor --print with --for")
    for program in "conclaved", "conclavectl", "conclave-restore":
        if options.programs and not (options.programs / program).exists():
            parser.error(f"{options.programs} has no {program}")
    return options


def scripts_of(options: argparse.Namespace) -> Iterator[tuple[str, Script]]:
    deadline = time.monotonic() + (options.seconds or math.inf)
    seeds = itertools.islice(itertools.count(options.first or random.randrange(1, 10**9)), None if options.seconds else options.seeds or 1)
    for name, script in options.scripts or ((f"seed-{seed}", Draw(seed).script()) for seed in seeds):
        if time.monotonic() > deadline:
            return
        if script.site.memory == "256" and os.geteuid() != 0 and not options.print:
            report_skipped(f"{name}, because memory=256 needs root")
        else:
            yield name, script


def main() -> int:
    options = parse_options()
    if options.check_options:
        return 0
    if options.print:
        print(*(f"# {name}\n{script}" for name, script in scripts_of(options)), sep="\n", end="")
        return 0
    require_namespaces()
    require("haproxy", "tc")
    report_missing_etcd_client()
    campaign, began, is_interrupted = Campaign(options), time.monotonic(), False
    processes.end_on_signals(0)
    try:
        campaign.run(scripts_of(options))
    except processes.Interrupted:
        is_interrupted = True
    if not options.scripts:
        print(pairs.table(campaign.covered))
    for (verdict, name), runs in sorted(campaign.entries.items()):
        print(f"{verdict}: {name}, in {runs} of the runs")
    outcomes = campaign.outcomes
    print(f"{'Interrupted after' if is_interrupted else 'In'} {time.monotonic() - began:.0f} s: "
          + ", ".join(f"{outcomes[outcome]} {words}" for outcome, words in OUTCOMES.items()))
    return 130 if is_interrupted else int(outcomes["failed"] > 0 or not outcomes)


if __name__ == "__main__":
    sys.exit(main())
