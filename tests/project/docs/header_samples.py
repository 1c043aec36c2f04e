#!/usr/bin/env python3
"""header_samples.py CXX CC: the code samples in the public headers compile, and a dropped hold warns.

A sample is a paragraph of a `///` comment that is indented by four spaces. All samples of a language share one run of the compiler.
"""

import pathlib
import re
import subprocess
import sys
import unittest

TREE = pathlib.Path(__file__).resolve().parents[3]
CPP_FOLDERS = [TREE / name / "include" for name in ("clients/cpp", "clients/testing", "recipes")]
C_FOLDER = TREE / "clients/c/include"
INCLUDES = [*CPP_FOLDERS, *(TREE / name / "include" for name in ("clients/cpp/core", "recipes/core", "common/base", "common/protocol"))]
SAMPLE = re.compile(r"^ *///\n((?: *///     .*\n)+)", re.M)

# The names that the samples leave to the reader.
CONTEXT = """
#include <utility>  // Asio 1.22 needs it first
#include <asio/use_awaitable.hpp>
#include <csignal>
#include <cstdio>
#include <thread>
using namespace std::chrono_literals;
extern conclave::Client client;
extern conclave::Txn transfer;
extern conclave::recipes::Mutex mutex;
extern conclave::recipes::Counter counter;
namespace samples {
extern conclave::recipes::Wait wait;
void print(const std::string&);
bool send(const std::string&);
void connect(const std::string&, std::uint16_t);
void apply_events(const std::vector<conclave::Event>&);
void index_until_stopped(const conclave::recipes::Part&);
void serve_until_stopped();
void write_report(const conclave::Guard&);
"""

DROPPED = {
    "Mutex": ["lock()", "try_lock()"],
    "RwLock": ["lock()", "try_lock()", "lock_shared()", "try_lock_shared()"],
    "MultiLock": ["lock()"],
    "Semaphore": ["acquire()", "try_acquire()"],
    "Election": ['campaign("me")'],
    "WorkQueue": ["take()", "try_take()", "take_batch(2)"],
}


def samples_in(folders):
    """Each sample with its header. A #line directive makes the compiler name the sample's own place."""
    for header in sorted(path for folder in folders for path in folder.rglob("*.h*")):
        text = header.read_text()
        for found in SAMPLE.finditer(text):
            line = text.count("\n", 0, found.start(1)) + 1
            yield header, f'#line {line} "{header}"\n' + re.sub(r"(?m)^ *///", "", found[1])


def as_function(number, code):
    if "co_await" in code:
        return f"asio::awaitable<conclave::Error> sample_{number}() {{\n{code}co_return conclave::Error{{}};\n}}\n"
    return f"conclave::Error sample_{number}() {{\n{code}return {{}};\n}}\n"


def check_syntax(command, source):
    flags = ["-fsyntax-only", "-Wall", "-Wextra", "-Wno-unused-variable", "-Wno-unused-but-set-variable"]
    return subprocess.run([*command, *flags, "-"], input=source, text=True, capture_output=True, check=False)


def check_cpp(source, *flags):
    return check_syntax([CXX, "-std=c++23", "-xc++", *flags, *(f"-I{folder}" for folder in INCLUDES)], source)


class Headers(unittest.TestCase):
    def test_the_cpp_samples_compile(self):
        samples = list(samples_in(CPP_FOLDERS))
        self.assertGreater(len(samples), 15)
        source = "".join(f'#include "{header}"\n' for header, _ in samples) + CONTEXT
        source += "".join(as_function(number, code) for number, (_, code) in enumerate(samples)) + "}\n"
        result = check_cpp(source, "-Werror")
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_the_c_samples_compile(self):
        samples = [f"int sample_{number}(void) {{\n{code}return 0;\n}}\n" for number, (_, code) in enumerate(samples_in([C_FOLDER]))]
        self.assertTrue(samples)
        source = "#include <conclave/conclave.h>\n#include <stdio.h>\n" + "".join(samples)
        result = check_syntax([CC, "-std=c11", "-xc", "-Werror", f"-I{C_FOLDER}"], source)
        self.assertEqual(result.returncode, 0, result.stderr)

    def test_a_dropped_hold_warns(self):
        headers = ("mutex", "rw_lock", "multi_lock", "semaphore", "election", "work_queue")
        calls = [(recipe, call) for recipe, calls in DROPPED.items() for call in calls]
        source = "".join(f"#include <conclave/recipes/{name}.hpp>\n" for name in headers)
        for number, (recipe, call) in enumerate(calls):
            source += f'#line 1 "{recipe}.{call.partition("(")[0]}"\n'
            source += f"void drop_{number}(conclave::recipes::{recipe}& recipe) {{ recipe.{call}; }}\n"
        result = check_cpp(source)
        self.assertEqual(result.returncode, 0, result.stderr)
        warned = set(re.findall(r"(?m)^(\w+\.\w+):1:.*-Wunused-result", result.stderr))
        self.assertEqual(warned, {f"{recipe}.{call.partition('(')[0]}" for recipe, call in calls})


if __name__ == "__main__":
    CXX, CC = sys.argv[1:3]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
