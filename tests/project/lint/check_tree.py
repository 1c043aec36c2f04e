#!/usr/bin/env python3
"""Checks the sources against the rules that neither compiler nor linker sees.

    check_tree.py [ROOT]           prints each offence as FILE:LINE: reason; exit status 1 if there is any
    check_tree.py --self-test      checks the checker

The rules:
1. Includes: a layer includes only itself and the layers that cmake/layers.txt lists for it, and outside libraries only where they belong
   (OUTSIDE below). A pure layer includes nothing that reaches a clock, a thread, a file or the environment.
2. Nothing outside server/ includes the server, except that conclavectl reads and writes backup files (server/backup/format)
   and judges the members' diagnoses (server/doctor/advice, which uses only base), and that
   the chart's hook lists a bucket with the members' own client (server/backup/location).
3. An open point (TODO, FIXME and the like) names its issue: TODO(12).
4. Command lines are read by conclave::command_line::parse, never by CLI11 alone, which changes words. An integer option keeps
   its type name, by which parse knows to check it.
5. Every source belongs to a layer or to tests/, and the tree has no other top-level folders than FOLDERS.
"""
import os
import pathlib
import re
import sys
from typing import NamedTuple

FOLDERS = {"server", "recipes", "clients", "examples", "tests", "ctl", "common", "deploy", "docs", "cmake", "dev.d"}
OWNER = {"client": "session_core", "locksmith": "locksmith_groups"}  # the layer of a folder below include/conclave, where the names differ
MAY_USE_SERVER = {("ctl", "backup"), ("ctl", "advice"), ("kubernetes", "location")}
EXAMPLES = "examples/"  # stands for every layer below that folder

# Pattern of an include -> layers that may have it.
OUTSIDE = [
    (r"asio(\.hpp|/.*)", {"net", "transport", "http", "grpc", "gateway", "client", "recipes", "ctl", "app", "lifecycle", EXAMPLES}),
    (r"boost/asio/.*", {"client"}),  # for programs that have it instead of Asio
    (r"boost/(?!asio/).*", set()),
    (r"curl/.*", {"location", "kubernetes_api", "discovery_program"}),
    (r"pugixml\.hpp", {"location"}),
    (r"openssl/.*", {"location", "backup", "gateway", "net", "transport", "http", "client", "app", "lifecycle", "ctl", "setup", "kubernetes"}),
    (r"nghttp2/.*", {"http_core"}),
    (r"wiredtiger(_ext)?\.h", {"storage"}),
    (r"flatbuffers/.*|.*_generated\.h", {"protocol", "codec", "client", "session_core"}),
    (r"catch2/.*", set()),
    (r"(CLI|toml\+\+)/.*", {"options", "restore", "command_line", "program", "ctl", EXAMPLES}),
]
IMPURE_HEADERS = {
    "thread", "mutex", "shared_mutex", "condition_variable", "atomic", "stdatomic.h", "future", "stop_token", "semaphore", "latch", "barrier",
    "fstream", "iostream", "filesystem", "random", "locale", "clocale", "locale.h", "ctime", "time.h", "csignal", "signal.h", "unistd.h",
    "fcntl.h", "poll.h", "pthread.h", "sched.h", "dlfcn.h", "netdb.h", "cstdio", "stdio.h", "coroutine",
}
IMPURE_DIRECTORIES = ("sys/", "netinet/", "arpa/", "linux/", "absl/time/", "absl/random/", "absl/synchronization/", "absl/debugging/")
MAY_INCLUDE = {("common/base/src/assert.cpp", "cstdio"),  # prints before it aborts
               ("examples/discovery/core/src/dns_names.cpp", "arpa/inet.h")}  # only to parse addresses

IMPURE_WORDS = [
    (r"\bthread_local\b", "thread_local"),
    (r"\bstd::(steady_clock|system_clock|chrono::(steady|system|high_resolution)_clock)\b", "a clock"),
    (r"\bstd::(shuffle|sample|uniform_\w+_distribution|default_random_engine|mt19937\w*|random_device)\b", "std randomness: use Prng"),
    (r"\b(std::)?getenv\s*\(", "the environment"),
    (r"\bstd::atomic\w*\b", "an atomic"),
]
OPEN_POINT = re.compile(r"\b(TODO|FIXME|XXX|HACK|TBD)\b(?!\(#?\d+\))")
CLI_PARSE = re.compile(r"\bCLI11_PARSE\b|\b(app|cli|program)(\.|->)parse\(")
NUMBER_TYPE_NAME = re.compile(r'type_name\("(N|NUMBER|COUNT)"\)')
INCLUDE = re.compile(r'\s*#\s*include\s*[<"]([^>"]+)[>"]')
CODE = (".cpp", ".hpp", ".c", ".h")
TEXT = CODE + (".py", ".fbs", ".cmake", ".sh")


class Layer(NamedTuple):
    name: str
    folder: str
    pure: bool
    edges: set


def parse_layers(text):
    found = re.findall(r"^([a-z0-9_]+) +([^ :]+)( pure)?:(.*)$", text, re.MULTILINE)
    return {name: Layer(name, folder, bool(pure), set(re.findall(r"\w+", edges))) for name, folder, pure, edges in found}


def layer_of(path, layers):
    """None for tests, which may include what they test, and for sample programs."""
    if path.startswith("tests/") or "/examples/" in path:
        return None
    return max((layer for layer in layers.values() if path.startswith(layer.folder + "/")), key=lambda layer: len(layer.folder), default=None)


def include_offence(path, layer, target, layers):
    own = re.match(r"conclave/([a-z0-9_]+)/", target)
    owner = own and layers.get(OWNER.get(own.group(1), own.group(1)))
    if owner and owner.folder.startswith("server/") and not path.startswith("server/") and (layer.name, owner.name) not in MAY_USE_SERVER:
        return f"{target}: nothing outside the server includes it"
    if owner and owner != layer and owner.name not in layer.edges:
        return f"{target}: cmake/layers.txt does not list {layer.name} -> {owner.name}"
    for pattern, allowed in OUTSIDE:
        if re.fullmatch(pattern, target) and layer.name not in allowed and not (EXAMPLES in allowed and path.startswith(EXAMPLES) and not layer.pure):
            return f"{target}: not in {layer.name}"
    impure = target in IMPURE_HEADERS or target.startswith(IMPURE_DIRECTORIES)
    if layer.pure and impure and (path, target) not in MAY_INCLUDE:
        return f"{target}: {layer.name} is pure"
    return None


def without_comment_and_text(line):
    line = re.sub(r'"(\\.|[^"\\])*"', '""', line)
    return re.sub(r"//.*", "", line)


def offences_in(path, text, layers):
    layer = layer_of(path, layers)
    found = []
    if "/" in path and path.split("/")[0] not in FOLDERS:
        found.append(f"{path}:1: not in one of the top-level folders")
    elif path.endswith(CODE) and not layer and not path.startswith(("tests/", "cmake/", "docs/", "deploy/archive/runtime/")) and "/examples/" not in path:
        found.append(f"{path}:1: in no layer of cmake/layers.txt")
    for number, line in enumerate(text.splitlines(), 1):
        where = f"{path}:{number}: "
        if path.endswith(CODE):
            include = INCLUDE.match(line)
            offence = layer and include and include_offence(path, layer, include.group(1), layers)
            if offence:
                found.append(where + offence)
            if layer and layer.pure and not include:
                found += [where + f"{what}: {layer.name} is pure" for pattern, what in IMPURE_WORDS
                          if re.search(pattern, without_comment_and_text(line))]
            if not path.startswith(("common/command_line/", "tests/common/", "tests/project/", "tests/bench/self_test/")) and CLI_PARSE.search(without_comment_and_text(line)):
                found.append(where + "CLI11 alone changes words: command_line::parse reads them as they are")
            if NUMBER_TYPE_NAME.search(line):
                found.append(where + "type_name() turns off the check of an integer, so 010 is 8 and -1 wraps: use option_text()")
        if OPEN_POINT.search(line) and path != "tests/project/lint/check_tree.py":
            found.append(where + "an open point without the number of its issue")
    return found


def files_of(root):
    for folder, folders, names in os.walk(root):
        folders[:] = sorted(name for name in folders if not name.startswith(".") and name not in ("build", "testdata"))
        for name in sorted(names):
            path = os.path.relpath(os.path.join(folder, name), root)
            if name.endswith(TEXT) or name == "CMakeLists.txt":
                yield path


def check(root):
    layers = parse_layers((root / "cmake/layers.txt").read_text())
    found = []
    for path in files_of(root):
        found += offences_in(path, (root / path).read_text(), layers)
    return found


def self_test():
    layers = parse_layers("# a comment\nbase common/base pure:\nraft server/raft pure: base\nmvcc server/mvcc pure: base\n"
                          "storage server/storage: base\napp server/app: base (storage)\n"
                          "session_core clients/cpp/core pure: base\nclient clients/cpp: base session_core raft\n")

    def lines(path, text):
        return [int(line.split(":")[1]) for line in offences_in(path, text, layers)]

    assert lines("server/raft/src/a.cpp", '#include "conclave/base/ids.hpp"\n#include <vector>\n') == []
    assert lines("server/raft/src/a.cpp", '#include "conclave/mvcc/machine.hpp"\n#include <thread>\n# include <asio.hpp>\n') == [1, 2, 3]
    assert lines("server/mvcc/src/a.cpp", "#include <sys/time.h>\nauto t = std::chrono::steady_clock::now();\n") == [1, 2]
    assert lines("server/mvcc/src/a.cpp", "// std::chrono::steady_clock is not read here\n") == []
    assert lines("common/base/src/assert.cpp", "#include <cstdio>\n") == []
    assert lines("common/base/src/error.cpp", "#include <cstdio>\n") == [1]
    assert lines("clients/cpp/src/a.cpp", '#include "conclave/raft/core.hpp"\n#include <asio/ip/tcp.hpp>\n') == [1]
    assert lines("clients/cpp/core/src/a.cpp", '#include "conclave/client/types.hpp"\n') == []
    assert lines("clients/cpp/core/src/a.cpp", "#include <asio/ip/tcp.hpp>\n") == [1]
    assert lines("server/storage/src/a.cpp", "#include <wiredtiger.h>\n#include <mutex>\n") == []
    assert lines("server/app/src/a.cpp", "#include <wiredtiger.h>\n") == [1]
    assert lines("tests/server/raft/a.cpp", "#include <thread>\n") == []
    marker = "TO" + "DO"
    assert lines("server/app/src/a.cpp", f"// {marker}: later\n// {marker}(12): later\n") == [1]
    assert lines("server/app/src/a.cpp", "app.parse(argc, argv);\nCLI11_PARSE(app, argc, argv);\ncommand_line::parse(app, argc, argv);\n") == [1, 2]
    assert lines("server/app/src/a.cpp", '#include "conclave/storage/a.hpp"\n') == []
    assert lines("server/app/src/a.cpp", 'option->type_name("N");\n') == [1]
    assert lines("server/new/src/a.cpp", "\n") == [1]
    assert lines("tools/a.py", "\n") == [1]


def main(arguments):
    if "--self-test" in arguments:
        self_test()
        return 0
    paths = [argument for argument in arguments if not argument.startswith("--")]
    root = pathlib.Path(paths[0]) if paths else pathlib.Path(__file__).resolve().parents[3]
    found = check(root)
    for line in found:
        print(line)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
