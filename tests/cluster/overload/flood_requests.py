"""A small request for every method of every protocol, and a large one for each of its fields that can grow.

The methods come from the schemas and the routes, so a new method is flooded without a change here.
"""
import base64
import copy
import dataclasses
import functools
import struct

from google.protobuf import json_format
from harness import encode, native
from harness.methods import grpc_methods, json_paths, page_paths

SERIAL = "NNNNNNNN/"  # each call has its own number here; nine bytes, so that their base64 does not depend on what follows
SERIAL_NUMBER = int.from_bytes(SERIAL[:8].encode(), "little")
FLOOD_LEASE, LARGE_LEASE, NO_LEASE = 1001, 1002, 1003
LARGE_PREFIX = "large-lease/"  # of the keys of LARGE_LEASE
LONG_KEY_BYTES, LONG_VALUE_BYTES, LONG_LIST = 8000, 250_000, 2048
NO_ADDRESS = "not an address"  # so that no member is added, and nothing is dialled


@dataclasses.dataclass(frozen=True)
class Request:
    name: str
    body: bytes = b""
    path: str = ""
    verb: str = "POST"
    headers: tuple = ()
    stays_open: bool = False
    frame_kind: int = 0  # of the native protocol

    @property
    def is_large(self):
        return " with " in self.name

    def numbered(self, number):
        serial = b"%08d" % number
        return self.body.replace(SERIAL[:8].encode(), serial).replace(encode(SERIAL).encode(), base64.b64encode(serial + b"/"))


def long_text(field, text):
    return text.ljust(LONG_VALUE_BYTES if field in ("value", "body") else LONG_KEY_BYTES, " " if text == NO_ADDRESS else "x")


# --- gRPC and JSON

LARGE_RANGE = {"key": encode(LARGE_PREFIX), "range_end": encode(LARGE_PREFIX[:-1] + "0")}
# By the name of a field, and then by the name of a method. They make the methods wait, or respond with much.
# The key comes after all others, so that a long range_end deletes none.
FIELDS = {"name": "flood", "key": "~flood", "lease": FLOOD_LEASE, "request_id": "r" + SERIAL[:8], "machine": "m" + SERIAL[:8], "boot": "b",
          "TTL": 2, "ttl_ms": 2000, "ID": NO_LEASE, "peerURLs": [NO_ADDRESS], "parts": ["a", "b"]}
METHODS = {
    "Range": LARGE_RANGE,
    "RangeStream": LARGE_RANGE,
    "Txn": {"success": [{"request_put": {"key": encode("flood")}}, {"request_range": LARGE_RANGE}]},
    "LeaseGrant": {"ID": 0},
    "LeaseKeepAlive": {"ID": FLOOD_LEASE},
    "LeaseTimeToLive": {"ID": LARGE_LEASE, "keys": True},
    "Watch": {"create_request": {"key": encode(SERIAL), "range_end": encode("a")}},
    "ServerReflectionInfo": {"file_containing_symbol": "conclave.recipes.v1.Recipes"},
    "AcquireSemaphore": {"slots": 1},
    "Push": {"name": "pushed", "items": [{"id": "one"}]},
    "Register": {"instance": {"id": "one", "address": "127.0.0.1"}},
}


def small_message(method, kind):
    fields = {field.name: encode(FIELDS[field.name]) if field.type == field.TYPE_BYTES else FIELDS[field.name]
              for field in kind.DESCRIPTOR.fields if field.name in FIELDS}
    return json_format.ParseDict({**fields, **METHODS.get(method.name, {})}, kind(), ignore_unknown_fields=True)


def large_messages(small, part_of=lambda whole: whole):
    """Yields the name of each field that can grow, and a copy of `small` in which it has."""
    for field in part_of(small).DESCRIPTOR.fields:
        is_list, present = field.label == field.LABEL_REPEATED, getattr(part_of(small), field.name)
        if field.type in (field.TYPE_STRING, field.TYPE_BYTES):
            large = copy.deepcopy(small)
            convert = str.encode if field.type == field.TYPE_BYTES else str
            if is_list:
                getattr(part_of(large), field.name).extend(convert(f"part-{number}") if field.name != "peerURLs" else NO_ADDRESS
                                                           for number in range(LONG_LIST))
            else:
                setattr(part_of(large), field.name, convert(long_text(field.name, present.decode() if convert is not str else present)))
            yield field.name, large
        elif field.message_type and not field.message_type.GetOptions().map_entry and (present if is_list else part_of(small).HasField(field.name)):
            def inner(whole, name=field.name, is_list=is_list):
                return getattr(part_of(whole), name)[0] if is_list else getattr(part_of(whole), name)

            yield from large_messages(small, inner)


def messages():
    for path, method, kind, _ in grpc_methods():
        small = small_message(method, kind)
        yield path, path, method, small
        for field, large in large_messages(small):
            yield f"{path} with a large {field}", path, method, large


def grpc_request(name, path, message, stays_open=False):
    return Request(name, struct.pack(">BI", 0, len(message)) + message, path, headers=(("content-type", "application/grpc"), ("te", "trailers")),
                   stays_open=stays_open)


def grpc_requests():
    requests = [grpc_request(name, path, message.SerializeToString(), method.client_streaming) for name, path, method, message in messages()]
    txn = "/etcdserverpb.KV/Txn"
    return [*requests, grpc_request(f"{txn} with many tiny operations", txn, b"\x12\x02\x0a\x00" * 450_000)]


def page_requests():
    """The v2 API and the pages."""
    paths = [*page_paths(), "/v2/keys/flood", "/v2/keys/quiet?wait=true", "/v2/keys/quiet?wait=true&stream=true"]
    padding, form = (("x-padding", "x" * 12_000),), (("content-type", "application/x-www-form-urlencoded"),)
    for path in paths:
        yield Request(f"GET {path}", path=path, verb="GET")
        yield Request(f"GET {path} with large headers", path=path, verb="GET", headers=padding)
    for verb, path in (("PUT", "/v2/keys/flood"), ("POST", "/v2/keys/flood"), ("DELETE", "/v2/keys/absent")):
        yield Request(f"{verb} {path}", b"value=x", path, verb, form)
        yield Request(f"{verb} {path} with a large value", b"value=" + b"x" * LONG_VALUE_BYTES, path, verb, form)


def http_requests():
    paths = json_paths()
    requests = [Request(name.replace(path, paths[path]), json_format.MessageToJson(message, indent=None).encode(), paths[path])
                for name, path, _, message in messages() if not path.startswith("/grpc.")]
    many = b'{"success":[' + b",".join([b"{}"] * 900_000) + b"]}"
    return [*requests, Request("/v3/kv/txn with many tiny operations", many, "/v3/kv/txn"), *page_requests()]


# --- The native protocol

LARGE_KEYS = {"kind": "prefix", "begin": LARGE_PREFIX}
# As METHODS.
TABLES = {
    "RangeOp": {"keys": LARGE_KEYS},
    "PutOp": {"key": "flood"},
    "DeleteOp": {"keys": {"begin": "flood"}},
    "TxnOp": {"compares": [{"keys": {"begin": "flood"}, "target": "value", "relation": "not_equal"}],
              "failure": [{"body_type": "RangeOp", "body": {"keys": LARGE_KEYS}}], "success": [{"body_type": "RangeOp", "body": {"keys": LARGE_KEYS}}]},
    "LeaseGrant": {"ttl_millis": 2000},
    "LeaseRevoke": {"lease": NO_LEASE},
    "LeaseRenew": {"leases": [FLOOD_LEASE]},
    "SessionOpen": {"nonce": SERIAL_NUMBER, "ttl_millis": 2000},
    "SessionClose": {"session": NO_LEASE},
    "LeaseTimeToLive": {"lease": LARGE_LEASE, "with_keys": True},
    "WatchCreate": {"watch": SERIAL_NUMBER, "keys": {"kind": "prefix", "begin": SERIAL}},
    "TurnWatch": {"watch": SERIAL_NUMBER, "prefix": "turn/", "own_key": "turn/second"},
    "MemberAddAsk": {"name": "flood", "peer_address": NO_ADDRESS},
    "MemberUpdateAsk": {"name": "flood", "peer_address": NO_ADDRESS},
    "ClusterApplyAsk": {"settings": {"version": 1 << 40}},  # which is refused
    "CopyAsk": {"copy": SERIAL_NUMBER},
    "AccessChange": {"verb": "role_add", "role": "flood"},
}


def large_tables(table, small):
    """As large_messages()."""
    for name, kind in native.schema()[0][table].items():
        if kind in ("string", "[ubyte]"):
            yield name, {**small, name: long_text(name, small.get(name, ""))}
        elif kind == "[ulong]":
            yield name, {**small, name: list(range(FLOOD_LEASE, FLOOD_LEASE + LONG_LIST))}
        elif isinstance(small.get(name), dict) and kind != "ClusterSettings":  # its texts name places to connect to
            yield from ((field, {**small, name: large}) for field, large in large_tables(small.get(f"{name}_type", kind), small[name]))
        elif isinstance(small.get(name), list):
            yield from ((field, {**small, name: [large]}) for field, large in large_tables(kind[1:-1], small[name][0]))


@functools.cache
def native_requests():
    requests = []
    for root in native.ROOTS:
        bodies = {}
        for table in native.operations(root):
            small = TABLES.get(table, {})
            for suffix, body in [("", small), *((f" with a large {name}", large) for name, large in large_tables(table, small))]:
                bodies[f"{root}.{table}{suffix}"] = native.request(root, table, body)
        requests += [Request(name, payload, frame_kind=native.KINDS[root]) for name, payload in zip(bodies, native.payloads(root, bodies.values()))]
    return requests
