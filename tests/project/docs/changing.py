#!/usr/bin/env python3
"""changing.py BIN_DIRECTORY: the steps of docs/internals/changing.md that no other test would miss, and that the files it names are there."""
import pathlib
import re
import subprocess
import sys

TREE = pathlib.Path(__file__).resolve().parents[3]


def read(path):
    return (TREE / path).read_text(encoding="utf-8")


def missing_files():
    paths = re.findall(r"`(\w+/[\w./*-]+)`", read("docs/internals/changing.md"))
    assert paths, "docs/internals/changing.md names no files"
    return [f"docs/internals/changing.md names {path}, which does not exist" for path in paths if not any(TREE.glob(path))]


def undocumented_options(programs):
    helped = subprocess.run([f"{programs}/conclaved", "--help"], capture_output=True, text=True, check=True, timeout=30).stdout
    options = set(re.findall(r"^  (?:-\w,)?(--[a-z-]+)", helped, re.M))
    assert "--data-dir" in options, helped
    first_cells = "\n".join(re.findall(r"^\| (`--.*?) \|", read("docs/reference/options.md"), re.M))
    documented = set(re.findall(r"--[a-z-]+", first_cells))
    return [f"{option} is not in the table of options in docs/reference/options.md" for option in sorted(options - documented)]


def declared_methods():
    for path in sorted(TREE.glob("server/gateway/messages/etcd/*.proto")):
        text = read(path)
        package = re.search(r"^package ([\w.]+);", text, re.M)[1]
        for service, body in re.findall(r"^service (\w+) \{(.*?)^\}", text, re.M | re.S):
            yield from (f"/{package}.{service}/{name}" for name in re.findall(r"\brpc (\w+)", body))


def unregistered_methods():
    declared = list(declared_methods())
    assert "/etcdserverpb.KV/Put" in declared, declared
    registered = read("server/gateway/src/v3/methods.cpp")
    return [f"{name} is not in methods.cpp" for name in declared if f'"{name}"' not in registered]


if __name__ == "__main__":
    sys.exit("\n".join(missing_files() + undocumented_options(sys.argv[1]) + unregistered_methods()) or None)
