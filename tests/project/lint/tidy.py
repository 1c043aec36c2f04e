#!/usr/bin/env python3
"""Runs clang-tidy over the sources and headers that standard input names, one in each line. Exit status 1 if it finds something.

The build directory needs only its compile commands and the generated headers; nothing has to be compiled.

Most of the time goes into headers, so files that are compiled together are checked together. A batch that has passed is noted in the user's cache,
and checked again when a file of the tree that it reads has changed.
"""
import argparse
import functools
import hashlib
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Iterator, NamedTuple

TIDY = "clang-tidy-22"  # unlike 19, it does not search system headers, which saves a third of the time
CLANG = "clang++-22"  # comes with it
STANDARD_HEADERS = ("algorithm array atomic charconv chrono condition_variable deque expected filesystem format functional map memory mutex "
                    "optional ranges set span sstream string thread unordered_map variant vector").split()
# Warnings are the compiler's business, and the Asio of Debian 12 does not know that clang has coroutines.
FLAGS = ["-w", "-DASIO_HAS_CO_AWAIT", "-DASIO_HAS_STD_COROUTINE"]
# The standard library of the default compiler, which need not be where clang looks.
FLAGS.append(f"--gcc-install-dir={os.path.dirname(subprocess.check_output(['c++', '-print-libgcc-file-name'], text=True))}")
TREE = pathlib.Path(__file__).resolve().parents[3]
# Tests compile some programs in C themselves, so the build has no commands for those.
C_FLAGS = ["-std=gnu23", f"-I{TREE}/clients/c/include"]
PASSED = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "conclave/tidy"


class Batch(NamedTuple):
    files: list[pathlib.Path]  # to be checked
    reads: list[pathlib.Path]  # of the tree
    flags: list[str]


@functools.cache
def includes(path: pathlib.Path) -> list[str]:
    """A generated source may not exist yet."""
    return re.findall(r'^ *# *include *["<]([^">]+)', path.read_text(encoding="utf-8"), re.MULTILINE) if path.exists() else []


@functools.cache
def find(name: str, folder: str) -> pathlib.Path | None:
    path = os.path.normpath(os.path.join(folder, name))
    return pathlib.Path(path) if os.path.isfile(path) else None


def files_read(source: pathlib.Path, flags: list[str], build: pathlib.Path) -> list[pathlib.Path]:
    """The files of the tree that the compiler would read, in its order. Conditions are ignored, so the list can be too long."""
    folders = [flag.removeprefix("-I") for flag in flags if flag.startswith("-I")]
    read: dict[pathlib.Path, None] = {}

    def visit(path: pathlib.Path) -> None:
        read[path] = None
        for name in includes(path):
            found = next(filter(None, (find(name, folder) for folder in (str(path.parent), *folders))), None)
            if found and found not in read:
                visit(found)

    visit(source)
    return [path for path in read if path.is_relative_to(TREE) and not path.is_relative_to(build)]


def units(build: pathlib.Path, files: list[pathlib.Path]) -> Iterator[tuple[pathlib.Path, list[str]]]:
    """Each translation unit with its flags."""
    entries = json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))
    # A unit that only compiles one header alone would make a batch of it, so such units come last.
    for entry in sorted(entries, key=lambda entry: "_verify_interface_header_sets" in entry["file"]):
        if not entry["file"].endswith(".c"):
            words = shlex.split(entry["command"])
            yield pathlib.Path(entry["file"]), [
                word for before, word in zip(words, words[1:]) if word.startswith(("-D", "-I", "-isystem", "-std")) or before == "-isystem"]
    yield from ((path, C_FLAGS) for path in sorted(files) if path.suffix == ".c")


def batches(build: pathlib.Path, left: set[pathlib.Path]) -> Iterator[Batch]:
    """Takes from `left` what it gives."""
    for source, flags in units(build, list(left)):
        reads = files_read(source, flags, build)
        files = [path for path in reads if path in left]
        if files:
            left.difference_update(files)
            yield Batch(files, reads, flags)


def note_of(batch: Batch) -> pathlib.Path:
    digest = hashlib.sha256(repr(batch).replace(str(TREE), "").encode())
    for path in (pathlib.Path(__file__), TREE / ".clang-tidy", *batch.reads):
        digest.update(path.read_bytes())
    return PASSED / digest.hexdigest()


def precompile(sources: list[Batch], output: str) -> None:
    """Precompiles the standard library for the C++ among these batches. No check reads its functions' bodies, and without them nothing
    instantiates them."""
    flags = [set(batch.flags) for batch in sources if batch.flags is not C_FLAGS]
    if flags:
        shared = [flag for flag in set.intersection(*flags) if flag.startswith(("-D", "-std"))]
        included = [f"-include{header}" for header in STANDARD_HEADERS]
        subprocess.run([CLANG, "-xc++-header", os.devnull, *included, "-Xclang", "-skip-function-bodies", "-fpch-instantiate-templates", *FLAGS, *shared,
                        "-o", output], check=True)


def passes(precompiled: str, batch: Batch) -> bool:
    note = note_of(batch)
    flags = batch.flags if batch.flags is C_FLAGS else [*batch.flags, "-include-pch", precompiled]
    with tempfile.NamedTemporaryFile("w", suffix=".c" if batch.flags is C_FLAGS else ".cpp", encoding="utf-8") as source:
        source.writelines(f'#include "{path}"\n' for path in batch.files)
        source.flush()
        only = json.dumps([{"name": str(path)} for path in batch.files])
        ran = subprocess.run([TIDY, "--quiet", f"--config-file={TREE}/.clang-tidy", f"--line-filter={only}", source.name, "--", *FLAGS, *flags],
                             capture_output=True, text=True, check=False)
    if ran.returncode != 0:
        print(ran.stdout or ran.stderr, flush=True)
        return False
    PASSED.mkdir(parents=True, exist_ok=True)
    note.touch()
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=pathlib.Path, metavar="BUILD_DIRECTORY")
    arguments = parser.parse_args()
    left = {pathlib.Path(file).resolve() for file in sys.stdin.read().splitlines()}
    found = list(batches(arguments.build.resolve(), left))
    changed = [batch for batch in found if not note_of(batch).exists()]
    if len(changed) < len(found):
        print(f"skipped: {len(found) - len(changed)} of {len(found)} batches of sources, which have passed and not changed since", flush=True)
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(os.cpu_count()) as pool:
        precompiled = os.path.join(folder, "standard.pch")
        precompile(changed, precompiled)
        results = list(pool.map(functools.partial(passes, precompiled), changed))
    for path in sorted(left):
        print(f"{path}: no compile command of {arguments.build} reads it, so it cannot be checked")
    return 0 if all(results) and not left else 1


if __name__ == "__main__":
    sys.exit(main())
