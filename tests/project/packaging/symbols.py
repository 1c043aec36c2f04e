#!/usr/bin/env python3
"""symbols.py ARCHIVE SHARED_LIBRARY: neither library has a symbol that a program's own Asio, FlatBuffers or nlohmann-json could have too.

Prints how many symbols each exports, by namespace. The shared library has only the C functions, which tests/clients/c/abi.py names.
"""
import collections
import re
import subprocess
import sys

OWN = re.compile(r"\bconclave(_\w+)?::|^conclave_")
FOREIGN = re.compile(r"\b(asio|flatbuffers|nlohmann)(_\w+)?(::|$)")
# Empty function objects, which Asio declares outside its namespace. They have no state and no code.
HARMLESS = re.compile(r"^asio_\w+_fn::static_instance<void>::instance$")


def symbols(*arguments):
    lines = subprocess.run(["nm", "--defined-only", "--extern-only", "--demangle", *arguments], check=True, capture_output=True, text=True).stdout
    return {(kind, name) for kind, name in re.findall(r"^[0-9a-f]+ ([^A]) (.*)$", lines, re.M)}


def namespace_of(name):
    found = re.search(r"\b(\w+)::", name)
    return found[1] if found else "C"


def main(archive, shared):
    offences = []
    in_archive, in_shared = symbols(archive), symbols("--dynamic", shared)
    for kind, name in in_archive:
        if not OWN.search(name) and not HARMLESS.match(name) and (FOREIGN.search(name) or kind not in "WVu"):
            offences.append(f"the archive exports {name}")
    offences += [f"the shared library exports {name}" for _, name in in_shared if not re.fullmatch(r"conclave_\w+@@CONCLAVE_0", name)]
    spaces = collections.Counter(namespace_of(name) for _, name in in_archive)
    offences += [f"the archive has nothing of {space}" for space in ("conclave", "conclave_asio", "conclave_flatbuffers", "conclave_nlohmann") if not spaces[space]]
    print(f"archive: {dict(spaces.most_common())}\nshared library: {len(in_shared)} C functions", *sorted(offences)[:50], sep="\n")
    return 1 if offences or not in_shared else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
