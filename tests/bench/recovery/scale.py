"""The same recoveries at two sizes. It uses one member and one that joins, so that two copies of 8 GiB fit into memory."""
import argparse
import contextlib
import os
import pathlib
import shutil
from collections.abc import Callable

from harness import MemberGroup, processes, wait_for

from ..common import STEP_SECONDS, Figures, alternate, comparison, run, say, seconds_of
from ..kubernetes import load_command
from ..memory import cap


def mebibytes_read() -> int:
    """By the whole machine."""
    return int(pathlib.Path("/proc/vmstat").read_text().partition("pgpgin ")[2].split()[0]) // 1024


def drop_from_cache(directory: pathlib.Path) -> None:
    """Else the small state would be read from memory, and the large one from the disk."""
    os.sync()
    for path in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # a member runs
            if path.is_file():
                with path.open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(options: argparse.Namespace, objects: int) -> Figures:
    found: Figures = {}

    def note(what: str, work: Callable[[], object]) -> None:
        drop_from_cache(group.directory)
        before = mebibytes_read()
        found[f"{what}, s"] = seconds_of(work)
        say(f"  {objects} values: {what}: {found[f'{what}, s']:.1f} s, {mebibytes_read() - before} MiB read from disk")

    def start_and_read(name: str) -> None:
        group.launch(name)
        wait_for("a read", lambda: group[name].check_runs() and '"true"' in group[name].get("/health")[1], STEP_SECONDS, OSError)

    limit = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") * 15 // 16
    with cap.capped(limit) as (enter_cap, _), MemberGroup(options.programs, ["--quota-bytes", "16GiB"], parent=options.directory) as group:
        group.start_options.update(start_new_session=True, preexec_fn=enter_cap)
        first = group.add("n1")
        start_and_read("n1")
        address = first.url.removeprefix("http://")
        run(*load_command(address, objects, options.size, "fill"))
        group.kill(first)
        note("kill -9 to the first read", lambda: start_and_read("n1"))
        target = group.directory / "restored"
        files = {name: group.directory / f"{name}.snapshot" for name in ("conclavectl", "etcdctl")}
        for tool, endpoint in ((pathlib.Path(group.program("conclavectl")), first.endpoint), (options.tools / "etcdctl", address)):
            note(f"{tool.name} snapshot save", lambda: run(tool, "--endpoints", endpoint, "snapshot", "save", files[tool.name]))
        group.add("n2", "--join", first.endpoint)
        note("an empty member's catch-up", lambda: start_and_read("n2"))
        found["peak memory of the larger member, MiB"] = max(processes.resident(pid, peak=True) for pid in group.pids()) / 2**20
        group.kill()
        shutil.rmtree(group.directory / "n2")
        for name, file in files.items():
            quota = ["--quota-bytes", "16GiB"] if name == "etcdctl" else []
            note(f"restore of {name}'s file", lambda: run(group.program("conclave-restore"), "--from", file, "--data-dir", target, *quota))
            shutil.rmtree(target)
        note("copy and flush as many bytes", lambda: run("dd", f"if={files['conclavectl']}", f"of={target}", "bs=4M", "conv=fsync"))
    return found


def table(options: argparse.Namespace) -> str:
    found = alternate([options.objects, 10 * options.objects], options.rounds, lambda objects: measure(options, objects))
    return comparison("", {f"{objects:,} values": found[objects] for objects in reversed(found)})
