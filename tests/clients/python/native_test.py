#!/usr/bin/env python3
"""The generated ctypes declarations against the C compiler."""
import ctypes
import pathlib
import subprocess
import tempfile

from conclave import _native
from harness import TIMEOUT, TestCase, main

INCLUDE = pathlib.Path(__file__).resolve().parents[3] / "clients/c/include"


def facts():
    """C expressions, and their values according to ctypes."""
    for name, value in vars(_native).items():
        if name.startswith("CONCLAVE_"):
            yield name, value
        elif isinstance(value, type) and issubclass(value, ctypes.Structure):
            yield f"sizeof({name})", ctypes.sizeof(value)
            for field, _ in value._fields_:
                yield f"offsetof({name}, {field.rstrip('_')})", getattr(value, field).offset
                yield f"sizeof((({name}*)0)->{field.rstrip('_')})", getattr(value, field).size


class Declarations(TestCase):
    def test_layouts_and_constants_are_those_of_the_compiler(self):
        checks = [f'_Static_assert({expression} == {value}, "{expression}");' for expression, value in facts()]
        self.assertGreater(len(checks), 500)
        with tempfile.NamedTemporaryFile("w", suffix=".c") as source:
            print("#include <conclave/conclave.h>", *checks, sep="\n", file=source, flush=True)
            ran = subprocess.run(["cc", "-fsyntax-only", "-I", INCLUDE, source.name], capture_output=True, text=True, timeout=TIMEOUT)
        self.assertEqual((ran.returncode, ran.stderr), (0, ""))


if __name__ == "__main__":
    main()
