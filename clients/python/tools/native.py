"""Generates conclave/_native.py, the ctypes declarations of the C API, from its headers. Run it through generate.py."""
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[3]
INCLUDE = ROOT / "clients/c/include"
OUTPUT = ROOT / "clients/python/src/conclave/_native.py"

SCALARS = {"bool": "c_bool", "char": "c_char", "int": "c_int", "int64_t": "c_int64", "size_t": "c_size_t", "uint16_t": "c_uint16",
           "uint32_t": "c_uint32", "uint64_t": "c_uint64", "void": "None"}
# These may wait for long although they have no timeout.
SLOW = re.compile(r"conclave_(client_open|client_free|election_run|test_cluster_\w+)")

PREAMBLE = '''\
"""The C API for ctypes. Generated from the C headers by clients/python/tools/generate.py: do not edit.

Handles and callbacks are c_void_p. The ready-made callbacks conclave_complete_* are addresses.
Only functions that may wait release the interpreter's lock.
"""
import ctypes
from ctypes import POINTER, c_bool, c_char, c_char_p, c_int, c_int64, c_size_t, c_uint, c_uint16, c_uint32, c_uint64, c_void_p
from typing import Any

from ._library import address, function


class Data(c_char_p):
    """Accepts bytes and keeps them alive. Unlike c_char_p it is not cut at the first zero byte when it is read."""
'''
BYTES_METHOD = '''

    def read(self) -> bytes:
        return ctypes.string_at(self.data, self.size)'''


def header_text(name: str, seen: set[str]) -> str:
    """A header without its comments, after those that it includes."""
    if name in seen:
        return ""
    seen.add(name)
    text = re.sub(r"//.*", "", (INCLUDE / name).read_text())
    return "".join(header_text(included, seen) for included in re.findall(r'#include "(.+)"', text)) + text


def wrapped(head: str, items: list[str], tail: str) -> str:
    line = head + ", ".join(items) + tail
    return line if len(line) <= 120 else head + "\n" + "".join(f"    {item},\n" for item in items) + tail


class Api:
    """What the headers declare."""

    def __init__(self) -> None:
        self.text = header_text("conclave/conclave.h", set())
        self.enums: list[tuple[str, str]] = re.findall(r"typedef enum (\w+) CONCLAVE_ENUM \{(.*?)\}", self.text, re.S)
        self.structs: list[tuple[str, str]] = re.findall(r"typedef struct (\w+) \{(.*?)\}", self.text, re.S)
        self.functions: list[tuple[str, str, str]] = re.findall(r"^CONCLAVE_API ([^(;]+?)\s(conclave_\w+)\(([^;]*)\);", self.text, re.M)
        self.opaque = {"void", *re.findall(r"typedef struct (\w+) \1;", self.text)}
        self.types = dict(SCALARS)
        self.types.update({name: SCALARS[base] for base, name in re.findall(r"typedef (\w+) (\w+);", self.text)})
        self.types.update({name: "c_uint" for name, _ in self.enums})
        self.types.update({name: name for name, _ in self.structs})
        self.types.update({name: "c_void_p" for name in re.findall(r"typedef \w+ \(\*(\w+)\)", self.text)})

    def ctype(self, spelled: str) -> str:
        base, depth = re.sub(r"\bconst\b|[*\s]", "", spelled), spelled.count("*")
        if depth == 0:
            return self.types[base]
        if depth == 1 and base == "char":
            return "c_char_p"
        if depth == 1 and base in self.opaque:
            return "c_void_p"
        if depth == 2 and base != "char":
            return "POINTER(c_void_p)"
        return f"POINTER({self.ctype(base + '*' * (depth - 1))})"

    def variable(self, declaration: str) -> tuple[str, str]:
        """The name and the type of a field or a parameter."""
        match = re.fullmatch(r"\s*(.*?)(\w+)(?:\[(\d+)\])?\s*", declaration, re.S)
        if match is None:
            raise ValueError(f"cannot parse the declaration {declaration!r}")
        return match[2], self.ctype(match[1]) + (f" * {match[3]}" if match[3] else "")

    def fields(self, body: str) -> list[tuple[str, str]]:
        return [self.variable(field) for field in body.split(";")[:-1]]

    def constants(self) -> str:
        found = re.findall(r"#define (CONCLAVE_\w+) INT64_(?:C\((-?\d+)\)|MAX)", self.text)
        found += [pair for _, body in self.enums for pair in re.findall(r"(\w+) = (\d+)", body)]
        return "\n".join(f"{name} = {value or 2**63 - 1}" for name, value in found)

    def struct(self, name: str, body: str) -> str:
        fields = [("data", "Data"), ("size", "c_size_t")] if name == "conclave_bytes" else self.fields(body)
        rows = "".join(f'        ("{"from_" if field == "from" else field}", {ctype}),\n' for field, ctype in fields)
        return f"class {name}(ctypes.Structure):\n    _fields_ = [\n{rows}    ]" + (BYTES_METHOD if name == "conclave_bytes" else "")

    def function(self, result: str, name: str, parameters: str) -> str:
        if name.startswith("conclave_complete_"):
            return f'{name}: int = address("{name}")'
        variables = [] if parameters == "void" else [self.variable(parameter) for parameter in parameters.split(",")]
        waits = bool(SLOW.fullmatch(name)) or ("timeout_ms" in dict(variables) and not name.endswith(("_async", "_begin")))
        items = [f'"{name}"', self.ctype(result), *(ctype for _, ctype in variables), *(["waits=True"] if waits else [])]
        return wrapped(f"{name}: Any = function(", items, ")")

    def callbacks(self) -> str:
        """For each ..._async function, the first ready-made callback that has the parameters of its `done`."""
        def signature(parameters: str) -> str:
            return re.sub(r"\w+\s*(,|$)|\s", "", parameters)

        ready = {signature(parameters): name for _, name, parameters in reversed(self.functions) if name.startswith("conclave_complete_")}
        types = {name: signature(parameters) for name, parameters in re.findall(r"typedef void \(\*(\w+)\)\(([^;]*)\);", self.text)}
        rows = [f'    "{name}": {ready[types[parameters.split(",")[-2].split()[0]]]},\n'
                for _, name, parameters in self.functions if name.endswith("_async")]
        return "CALLBACK: dict[str, int] = {\n" + "".join(rows) + "}"


def used_names() -> set[str]:
    """Those that the package's sources name, and the one with which tests look for leaks."""
    sources = [*OUTPUT.parent.glob("*.py"), *OUTPUT.parent.glob("aio/*.py"), *OUTPUT.parent.glob("_blocking/*_runtime.py")]
    text = "".join(path.read_text(encoding="utf-8") for path in sources if path != OUTPUT)
    return {"conclave_completions_open_tags", *re.findall(r"\bconclave_\w+", text)}


def render() -> str:
    api, used = Api(), used_names()
    api.functions = [function for function in api.functions if function[1] in used or function[1].startswith("conclave_complete_")]
    parts = [PREAMBLE.rstrip("\n"), api.constants(), *(api.struct(*struct) for struct in api.structs),
             "\n".join([*(api.function(*function) for function in api.functions), api.callbacks()])]
    return "\n\n\n".join(parts) + "\n"
