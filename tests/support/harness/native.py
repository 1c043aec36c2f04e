"""The native protocol as bytes, without a client library (docs/internals/protocol.md)."""
import functools
import json
import pathlib
import re
import struct
import subprocess
import tempfile
from collections.abc import Iterable
from typing import Any

from .checks import TIMEOUT
from .golang import TREE

SCHEMAS = TREE / "common/protocol/schema"
HEADER = struct.Struct("<IB3xQ")  # the size of the payload, the frame's kind, and the call
KINDS = {"ClientHello": 1, "WriteRequest": 16, "ReadRequest": 17, "Ask": 18}
REPLY, REPLY_ROWS = 32, 38
REPLY_BODY_TYPE, REPLY_BODY = 5, 6  # fields of a Reply
HELLO = {"magic": 0x636c7643, "version_min": 1, "version_max": 1, "features": 31}
ROOTS = {"WriteRequest": ("CommandBody", "body"), "ReadRequest": ("Query", "query"), "Ask": ("AskBody", "body")}


@functools.cache
def schema() -> tuple[dict[str, dict[str, str]], dict[str, list[str]]]:
    """The fields of each table with their types, and the members of each union."""
    text = re.sub(r"//.*", "", "".join((SCHEMAS / name).read_text() for name in ("common.fbs", "client.fbs")))
    return ({name: dict(re.findall(r"(\w+): (\[?\w+\]?)", body)) for name, body in re.findall(r"table (\w+) \{(.*?)\}", text, re.S)},
            {name: re.findall(r"(\w+) =", body) for name, body in re.findall(r"union (\w+) \{(.*?)\}", text, re.S)})


def operations(root: str) -> list[str]:
    return schema()[1][ROOTS[root][0]]


def for_flatc(kind: Any, value: Any) -> Any:
    """Texts become lists of bytes where the schema asks for that."""
    if isinstance(value, list) and kind != "[ubyte]":
        return [for_flatc(kind[1:-1], item) for item in value]
    if isinstance(value, dict):
        return {name: for_flatc(value.get(f"{name}_type") or schema()[0][kind].get(name), item) for name, item in value.items()}
    if kind == "[ubyte]":
        return list(value.encode() if isinstance(value, str) else value)
    return value


def request(root: str, operation: str, body: dict[str, Any]) -> dict[str, Any]:
    field = ROOTS[root][1]
    return {f"{field}_type": operation, field: body}


def payloads(root: str, tables: Iterable[dict[str, Any]]) -> list[bytes]:
    with tempfile.TemporaryDirectory() as folder:
        files = []
        for number, table in enumerate(tables):
            files.append(pathlib.Path(folder, f"{number}.json"))
            files[-1].write_text(json.dumps(for_flatc(root, table)))
        subprocess.run(["flatc", "--binary", "--root-type", f"conclave.wire.{root}", SCHEMAS / "client.fbs", *files], cwd=folder, check=True, timeout=TIMEOUT)
        return [file.with_suffix(".bin").read_bytes() for file in files]


def frame(root: str, table: dict[str, Any]) -> bytes:
    payload, = payloads(root, [table])
    return HEADER.pack(len(payload), KINDS[root], 1) + payload


def follow(payload: bytes, at: int = 0) -> int:
    """The place that the offset at `at` points to: by default the root table."""
    return at + struct.unpack_from("<I", payload, at)[0]


def field_at(payload: bytes, table: int, number: int) -> int:
    """The place of a field that is present."""
    offsets = table - struct.unpack_from("<i", payload, table)[0]
    return table + struct.unpack_from("<H", payload, offsets + 4 + 2 * number)[0]


def reply_type(reply: bytes) -> str:
    return schema()[1]["ReplyBody"][reply[field_at(reply, follow(reply), REPLY_BODY_TYPE)] - 1]
