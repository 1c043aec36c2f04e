#!/usr/bin/env python3
"""examples.py CMAKE BUILD_DIR CXX: the programs in examples/ take the client and the recipes from the installed package alone.

The compiler's own dependency output says which headers each of their objects read. A recipe like theirs, the one in docs/internals/recipes.md,
is then built against the installed package and run.
"""
import filecmp
import os
import pathlib
import re
import subprocess
import sys
import tempfile

TREE = pathlib.Path(__file__).resolve().parents[3]
EXAMPLES = ("locksmith", "scheduler", "discovery")
SAMPLE = TREE / "recipes/examples/own_recipe.cpp"


def output_of(*command, **options):
    return subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def folders_of(example):
    """The reboot groups are a part of locksmith that conclavectl shares."""
    return (f"examples/{example}/", *(["recipes/reboot/"] if example == "locksmith" else []))


def headers_read_by(example, build, dependencies):
    """The files of clients/ and recipes/ that the example's objects depend on."""
    blocks = [block for block in dependencies.split("\n\n") if block.startswith(folders_of(example))]
    files = {(build / line.strip()).resolve() for line in {line for block in blocks for line in block.splitlines()[1:]}}
    files = {file for file in files if not any(file.is_relative_to(TREE / folder) for folder in folders_of(example))}
    return {file for file in files if file.is_relative_to(TREE / "clients") or file.is_relative_to(TREE / "recipes")}


def is_installed(header, prefix):
    installed = prefix / "include" / str(header).rpartition("/include/")[2]
    return "/include/" in str(header.relative_to(TREE)) and installed.is_file() and filecmp.cmp(header, installed, shallow=False)


def symbols(kind, archives):
    lines = output_of("nm", "--extern-only", "--demangle", "--just-symbols", f"--{kind}-only", *archives).splitlines()
    return set(lines)


def check_examples(build, prefix):
    dependencies = output_of("ninja", "-C", build, "-t", "deps")
    package = symbols("defined", [next(prefix.rglob("libconclave-client.a"))])
    in_tree = symbols("defined", [*(build / "clients").glob("*.a"), *(build / "recipes").glob("*.a")])
    for example in EXAMPLES:
        headers = headers_read_by(example, build, dependencies)
        assert TREE / "clients/cpp/include/conclave/client.hpp" in headers, f"{example} has not been built"
        private = sorted(str(header.relative_to(TREE)) for header in headers if not is_installed(header, prefix))
        assert not private, f"{example} includes headers that cmake/install.cmake does not install: {private}"
        needed = symbols("undefined", [archive for folder in folders_of(example) for archive in (build / folder).glob("*.a")]) & in_tree
        assert any(name.startswith("conclave::Client::") for name in needed), f"{example} calls nothing of the client"
        assert needed <= package, f"{example} needs symbols that the installed archive lacks: {sorted(needed - package)}"
        print(f"{example}: {len(headers)} headers and {len(needed)} symbols, all installed")


def check_sample(build, cxx, prefix):
    shown = re.search(r"Write your own recipe\n.*?```cpp\n(.*?)```", (TREE / "docs/internals/recipes.md").read_text(), re.S)
    assert shown and shown[1] in SAMPLE.read_text(), f"docs/internals/recipes.md does not show the code of {SAMPLE.name}"
    environment = {**os.environ, "PKG_CONFIG_PATH": str(next(prefix.rglob("conclave.pc")).parent)}
    flags = output_of("pkg-config", "--cflags", "--libs", "conclave", env=environment).split()
    program, page = prefix / "own_recipe", prefix / "page.md"
    read = output_of(cxx, "-std=c++23", "-M", SAMPLE, *flags)
    heavy = re.findall(r"\S*/(?:asio|openssl|flatbuffers|nlohmann)\S*", read)
    assert not heavy, f"a recipe's headers need {heavy[:3]}"
    output_of(cxx, "-std=c++23", "-Wall", "-Wextra", "-Werror", SAMPLE, *flags, "-o", program)
    page.write_text(f"```sh\n./dev up\n{program} | grep '^received: hello$'\n./dev down\n```\n")
    subprocess.run([sys.executable, TREE / "tests/project/docs/page.py", build / "bin", page], check=True)


def main():
    cmake, build, cxx = sys.argv[1], pathlib.Path(sys.argv[2]), sys.argv[3]
    with tempfile.TemporaryDirectory() as scratch:
        prefix = pathlib.Path(scratch)
        output_of(cmake, "--install", build, "--prefix", prefix, "--component", "development")
        check_examples(build, prefix)
        check_sample(build, cxx, prefix)


if __name__ == "__main__":
    main()
