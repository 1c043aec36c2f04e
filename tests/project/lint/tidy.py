#!/usr/bin/env python3
"""Runs clang-tidy over some sources and headers of a tree that is built. Exit status 1 if it finds something.

    tidy.py BUILD_DIRECTORY FILE...

Most of its time goes into headers, so files that are compiled together are checked together. A batch that has passed is noted in the user's cache,
and checked again when a file of the tree that it reads has changed.
"""
import hashlib
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator, NamedTuple

TIDY = "clang-tidy-22"  # unlike 19, it does not search system headers, which saves a third of the time
# Warnings are the compiler's business, and the Asio of Debian 12 does not know that clang has coroutines.
FLAGS = ["-w", "-DASIO_HAS_CO_AWAIT", "-DASIO_HAS_STD_COROUTINE"]
# The standard library of the default compiler, which need not be where clang looks.
FLAGS.append(f"--gcc-install-dir={os.path.dirname(subprocess.check_output(['c++', '-print-libgcc-file-name'], text=True))}")
TREE = pathlib.Path(__file__).resolve().parents[3]
PASSED = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "conclave/tidy"


class Batch(NamedTuple):
    files: list[pathlib.Path]  # to be checked
    reads: list[pathlib.Path]  # of the tree
    flags: list[str]


def files_read(build: pathlib.Path) -> dict[str, list[pathlib.Path]]:
    """The files of the tree that went into each object, in the order in which the compiler read them."""
    found = {}
    for part in subprocess.check_output(["ninja", "-C", build, "-t", "deps"], text=True).strip().split("\n\n"):
        head, *lines = part.splitlines()
        paths = (pathlib.Path(os.path.normpath(build / line.strip())) for line in lines if "/usr/include/" not in line)
        found[head.split(": #deps")[0]] = [path for path in paths if TREE in path.parents and build not in path.parents]
    return found


def batches(build: pathlib.Path, left: set[pathlib.Path]) -> Iterator[Batch]:
    """Takes from `left` what it gives."""
    read = files_read(build)
    for entry in json.loads((build / "compile_commands.json").read_text(encoding="utf-8")):
        words = shlex.split(entry["command"])
        reads = read.get(words[words.index("-o") + 1], [])
        files = [path for path in dict.fromkeys(reads) if path in left]
        if files:
            left.difference_update(files)
            flags = [word for before, word in zip(words, words[1:]) if word.startswith(("-D", "-I", "-isystem", "-std")) or before == "-isystem"]
            yield Batch(files, reads, flags)


def note_of(batch: Batch) -> pathlib.Path:
    digest = hashlib.sha256(repr(batch).replace(str(TREE), "").encode())
    for path in (pathlib.Path(__file__), TREE / ".clang-tidy", *batch.reads):
        digest.update(path.read_bytes())
    return PASSED / digest.hexdigest()


def passes(batch: Batch) -> bool:
    note = note_of(batch)
    with tempfile.NamedTemporaryFile("w", suffix=".cpp", encoding="utf-8") as source:
        source.writelines(f'#include "{path}"\n' for path in batch.files)
        source.flush()
        only = json.dumps([{"name": str(path)} for path in batch.files])
        ran = subprocess.run([TIDY, "--quiet", f"--config-file={TREE}/.clang-tidy", f"--line-filter={only}", source.name, "--", *FLAGS, *batch.flags],
                             capture_output=True, text=True, check=False)
    if ran.returncode != 0:
        print(ran.stdout or ran.stderr, flush=True)
        return False
    PASSED.mkdir(parents=True, exist_ok=True)
    note.touch()
    return True


def main(build: str, *files: str) -> int:
    left = {pathlib.Path(file).resolve() for file in files}
    found = list(batches(pathlib.Path(build).resolve(), left))
    changed = [batch for batch in found if not note_of(batch).exists()]
    if len(changed) < len(found):
        print(f"skipped: {len(found) - len(changed)} of {len(found)} batches of sources, which have passed and not changed since", flush=True)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        results = list(pool.map(passes, changed))
    for path in sorted(left):
        print(f"{path}: {build} has not compiled it, so it cannot be checked")
    return 0 if all(results) and not left else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
