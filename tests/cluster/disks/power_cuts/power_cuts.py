#!/usr/bin/env python3
"""Cuts the power under real members, and demands every acknowledged write.

A story runs once, with the LIBRARY of report_flushes.c preloaded. Each fsync or fdatasync is a moment at which the power may fail, just before
that flush completes. For such a moment the script builds the data directories of all members as one of these disks would
leave them, and starts conclaved on them:

  flushed   only what was flushed: a file's bytes by a flush of the file, its name by a flush of its directory
  names     all names, but only flushed bytes
  torn      all names; each unflushed sector, and each unflushed length, is old or new by chance

The member under test must then serve every acknowledged value, accept a write, and pass `conclaved --check`. Unless the story
has damaged its files, it must not report damage either, because a rejoin would hide a missing flush.

  power_cuts.py BIN LIBRARY                                  all stories, 40 cuts of each
  power_cuts.py BIN LIBRARY --cuts 0 recovery                every cut of one story
  power_cuts.py BIN LIBRARY --ignore '\\.segment$' writes     must fail: the log's flushes have no effect

It exits with 1 if a cut fails, and keeps that cut's directories and logs.
Not covered: O_SYNC and msync (conclaved uses neither), and a second cut during the start after the first.
"""
import argparse
import collections
import contextlib
import itertools
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from disk import DISKS, build
from harness import TIMEOUT, Failure, free_ports
from stage import Cluster, Stage, encode
from stories import STORIES


def check_backup(cluster, revision):
    result = subprocess.run([cluster.options.bin / "conclave-restore", "--from", cluster.data / "share/backup"], capture_output=True, text=True, timeout=TIMEOUT)
    found = re.search(r"of revision (\d+)", result.stdout)
    if result.returncode != 0 or int(found[1]) < revision:
        raise Failure(f"the backup lacks revision {revision}: {result.stdout}{result.stderr}".strip())


def check(cluster, moment):
    demand, tested = moment.demand, moment.demand.start[-1]
    if demand.backed_up:
        check_backup(cluster, demand.backed_up)
    for name in demand.start:
        if name == tested and demand.damaged:  # a damaged member exits unless the others serve
            cluster.read_all(demand.start[0])
        cluster.start(name)
    if demand.recover:
        cluster.recover()
    found = cluster.read_all(tested)
    wrong = [key for key in found.keys() | moment.allowed.keys() if found.get(key) not in moment.allowed.get(key, ())]
    if wrong:
        raise Failure(f"{len(wrong)} of {len(moment.allowed)} keys lack their acknowledged value, such as {min(wrong).decode()}")
    cluster.call(tested, "put", key=encode(b"after"), value=encode(b"the cut"))
    cluster.close()
    if demand.damaged:
        return
    if complaint := re.search(r".*(corruption|damage|log-lost|aside to join).*", cluster.log(tested)):
        raise Failure(complaint[0])
    result = subprocess.run([cluster.options.bin / "conclaved", "--check", "--data-dir", cluster.data / tested],
                            capture_output=True, text=True)
    if result.returncode != 0:
        raise Failure(f"conclaved --check: {result.stdout}{result.stderr}".strip())


def choose(moments, disks, chance):
    """Orders the cuts so that each kind comes once before any comes twice: most flushes are the log's, and alike."""
    kinds = collections.defaultdict(list)
    for before, moment in zip(moments[:1] + moments, moments):
        for disk in disks:
            kinds[moment.demand.phase, re.sub(r"\d[\da-f]*", "", f"{before.path} {moment.path}"), disk].append((moment, disk))
    groups = [chance.sample(group, len(group)) for group in kinds.values()]
    chance.shuffle(groups)
    return [cut for turn in itertools.zip_longest(*groups) for cut in turn if cut], len(groups)


def try_story(name, options, work):
    """Returns the number of cuts that failed."""
    with contextlib.closing(Stage(options, work / name, options.library.resolve())) as stage:
        try:
            STORIES[name](stage)
        except (Failure, OSError) as failure:
            print(f"{name}: the story itself failed: {failure}; see {stage.directory}", file=sys.stderr)
            sys.exit(2)
    recorder = stage.recorder
    recorder.mark("(the end)")
    for descriptor in recorder.descriptors.values():
        os.close(descriptor)
    shutil.rmtree(stage.data)
    if options.ignore:
        print(f"{name}: {recorder.ignored} flushes ignored", flush=True)

    cuts, kinds = choose(recorder.moments, options.disk or DISKS, random.Random(options.seed))
    tried, failed, end = 0, 0, time.monotonic() + options.seconds
    # A flush that is missing altogether shows right after a step has been reported as done, so these cuts are always tried.
    reported = [(moment, disk) for moment, disk in cuts[options.cuts or len(cuts):] if moment.path == "(no flush)" and disk == "flushed"]
    for moment, disk in reported + cuts[:options.cuts or None]:
        directory = work / f"{name}-{moment.number}-{disk}"
        directory.mkdir()
        seed = f"{options.seed} {moment.number}"
        build(moment, disk, recorder.root_inode, directory / "data", random.Random(seed))
        tried += 1
        try:
            with contextlib.closing(Cluster(options, directory, stage.names, stage.flags)) as cluster:
                check(cluster, moment)
            shutil.rmtree(directory)
        except (Failure, OSError) as failure:
            failed += 1
            shutil.rmtree(directory / "data")  # keep it as the cut left it
            build(moment, disk, recorder.root_inode, directory / "data", random.Random(seed))
            print(f"FAILED {directory.name} ({moment.demand.phase}; flushing {moment.path}): {failure}", flush=True)
        if failed == options.failures or time.monotonic() > end:
            break
    print(f"{name}: {len(cuts)} cuts of {kinds} kinds, {tried} tried, {failed} failed", flush=True)
    return failed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin", type=Path, help="directory of the programs")
    parser.add_argument("library", type=Path, help="libreport_flushes.so")
    parser.add_argument("stories", nargs="*", metavar="STORY", help=", ".join(STORIES))
    parser.add_argument("--cuts", type=int, default=40, help="cuts to try in each story; 0 for all (default: %(default)s)")
    parser.add_argument("--seconds", type=float, default="inf", help="time for the cuts of each story")
    parser.add_argument("--failures", type=int, default=5, help="failed cuts that end a story (default: %(default)s)")
    parser.add_argument("--disk", choices=DISKS, action="append", help="try only this disk")
    parser.add_argument("--ignore", metavar="REGEX", help="ignore the flushes of these paths, to see the trial fail")
    parser.add_argument("--seed", type=int, default=1, help="for values, cuts and torn sectors; the order of flushes still varies")
    options = parser.parse_intermixed_args()
    options.ports = free_ports(9)
    if unknown := set(options.stories) - STORIES.keys():
        parser.error(f"no such story: {', '.join(unknown)}")

    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # so that the members are stopped
    work = Path(tempfile.mkdtemp(prefix="power-cut-")).resolve()
    if sum(try_story(name, options, work) for name in options.stories or STORIES):
        sys.exit(f"The failed cuts are in {work}.")
    shutil.rmtree(work)


if __name__ == "__main__":
    main()
