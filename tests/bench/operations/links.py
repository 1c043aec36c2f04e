"""A client for each protocol. `send` makes a row's calls one after the other, and fails unless each does its job."""
import base64
import contextlib
import functools
import http.client
import itertools
import socket
import threading
import urllib.parse
from collections.abc import Iterator
from typing import Any

import grpc
from google.protobuf import json_format
from harness import TIMEOUT, Failure, native
from harness.methods import Method, grpc_methods, json_paths

from .rows import Row


class Missing(Failure):
    """The server does not have this operation."""


@functools.cache
def methods() -> dict[str, Method]:
    """By names such as KV/Range. gRPC's own services keep their package, which has their version."""
    return {method.path[1:] if method.path.startswith("/grpc.") else method.path.rpartition(".")[2]: method for method in grpc_methods()}


class Link:
    def encode(self, row: Row, requests: list[Any]) -> list[Any]:
        """Work that need not happen while the server is measured."""
        return requests

    def send(self, row: Row, request: Any) -> None:
        raise NotImplementedError

    def check(self, row: Row, refusal: object, has_marker: bool) -> None:
        if bool(refusal) != row.refused:
            raise Failure(f"the call was refused: {refusal}" if refusal else "the call should have been refused")
        if not refusal and not has_marker:
            raise Failure(f"the response lacks {row.marker!r}")


class Grpc(Link):
    def __init__(self, address: str) -> None:
        self.channel = grpc.insecure_channel(address, [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)])
        self.token = ""

    def start(self, operation: str, *requests: dict[str, Any] | bytes, parse: bool = True) -> Any:
        """Returns a future, or the stream of responses, which stays open until it is cancelled."""
        method = methods()[operation]
        messages = [request if isinstance(request, bytes) else method.request(**request).SerializeToString() for request in requests]
        kinds = {"method": method.path, "response_deserializer": method.response.FromString if parse else None}
        how = {"timeout": 2 * TIMEOUT, "metadata": [("token", self.token)] if self.token else []}
        if not method.descriptor.server_streaming:
            return self.channel.unary_unary(**kinds).future(*messages, **how)
        if not method.descriptor.client_streaming:
            return self.channel.unary_stream(**kinds)(*messages, **how)
        ended = threading.Event()
        stream = self.channel.stream_stream(**kinds)(itertools.chain(messages, iter(ended.wait, True)), **how)
        stream.add_done_callback(lambda _: ended.set())
        return stream

    def call(self, operation: str, **request: Any) -> Any:
        return self.start(operation, request).result()

    def call_all(self, operation: str, requests: Any, at_once: int = 32) -> None:
        requests = iter(requests)
        while calls := [self.start(operation, request) for request in itertools.islice(requests, at_once)]:
            for call in calls:
                call.result()

    def send(self, row: Row, request: dict[str, Any]) -> None:
        call = self.start(row.operation, request, parse=False)
        try:
            responses = call if methods()[row.operation].descriptor.server_streaming else [call.result()]
            found = [row.marker in response for response in responses] if is_finite(row) else (row.marker in response for response in responses)
            self.check(row, None, any(found))
        except grpc.RpcError as error:
            if error.code() == grpc.StatusCode.UNIMPLEMENTED:
                raise Missing(error.details()) from None
            self.check(row, error.details(), False)
        finally:
            call.cancel()


def is_finite(row: Row) -> bool:
    """Whether the server ends the stream."""
    return row.operation in ("KV/RangeStream", "Maintenance/Snapshot")


class Http(Link):
    """A request is a verb, a path and a form."""

    def __init__(self, address: str) -> None:
        self.connection = http.client.HTTPConnection(address, timeout=TIMEOUT)
        self.token = ""

    def open(self, verb: str, path: str, body: bytes, kind: str) -> http.client.HTTPResponse:
        self.connection.request(verb, path, body, {"Content-Type": kind, **({"Authorization": self.token} if self.token else {})})
        return self.connection.getresponse()

    def call(self, verb: str, path: str, **form: object) -> tuple[http.client.HTTPResponse, bytes]:
        response = self.open(verb, path, urllib.parse.urlencode(form).encode(), "application/x-www-form-urlencoded")
        return response, response.read()

    def encode(self, row: Row, requests: list[Any]) -> list[Any]:
        self.connection.close()  # the server may have closed an idle one
        self.connection.connect()
        return requests

    def check_response(self, row: Row, status: int, body: bytes, has_marker: bool) -> None:
        if status == 404 and (b"Not Found" in body or b"page not found" in body):
            raise Missing(body.decode())
        self.check(row, status >= 400 and f"{status} {body[:300]!r}", has_marker)

    def send(self, row: Row, request: tuple[str, str, dict[str, object]]) -> None:
        response, body = self.call(request[0], request[1], **request[2])
        self.check_response(row, response.status, body, row.marker in body)


class Json(Http):
    def encode(self, row: Row, requests: list[Any]) -> list[Any]:
        kind = methods()[row.operation].request
        return [json_format.MessageToJson(kind(**request), preserving_proto_field_name=True, indent=None).encode()
                for request in super().encode(row, requests)]

    def send(self, row: Row, request: Any) -> None:
        method = methods()[row.operation]
        response = self.open("POST", json_paths()[method.path], request, "application/json")
        is_endless = method.descriptor.server_streaming and not is_finite(row) and response.status == 200
        parts = iter(response.readline, b"") if is_endless else [response.read()]
        body = next((part for part in parts if row.marker in part or base64.b64encode(row.marker) in part), None)
        if is_endless:
            self.connection.close()
        self.check_response(row, response.status, (body or b"") if is_endless else parts[0], body is not None)


class Native(Link):
    """An operation has a name such as ReadRequest.RangeOp, and a request has the fields of that table."""

    def __init__(self, address: str) -> None:
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), TIMEOUT)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.calls = itertools.count(2)
        self.socket.sendall(hello())
        next(self.frames())

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def frames(self) -> Iterator[tuple[int, bytes]]:
        while header := self.input.read(native.HEADER.size):
            size, kind, _ = native.HEADER.unpack(header)
            yield kind, self.input.read(size)
        raise Failure("the member closed the connection")

    def payloads(self, operation: str, requests: list[dict[str, Any]]) -> list[bytes]:
        root, table = operation.split(".")
        frames = native.payloads(root, (native.request(root, table, request) for request in requests))
        return [native.HEADER.pack(len(payload), native.KINDS[root], next(self.calls)) + payload for payload in frames]

    def encode(self, row: Row, requests: list[Any]) -> list[Any]:
        return self.payloads(row.operation, requests)

    def exchange(self, frame: bytes, marker: bytes = b"") -> tuple[bytes, bool]:
        """The reply, and whether the marker came. Rows come before a reply, and events after it."""
        self.socket.sendall(frame)
        reply, found = b"", False
        for kind, payload in self.frames():
            reply, found = payload if kind == native.REPLY else reply, found or marker in payload
            if reply and (found or native.reply_type(reply) != "WatchCreated"):
                break
        return reply, found

    def call(self, operation: str, **request: Any) -> bytes:
        reply, _ = self.exchange(*self.payloads(operation, [request]))
        if native.reply_type(reply) == "Refused":
            raise Failure(f"{operation} was refused: {reply!r}")
        return reply

    def number(self, operation: str, **request: Any) -> int:
        """The first field of the result, such as the ID of a session."""
        reply = self.call(operation, **request)
        at = native.field_at(reply, native.follow(reply, native.field_at(reply, native.follow(reply), native.REPLY_BODY)), 0)
        return int.from_bytes(reply[at:at + 8], "little")

    def send(self, row: Row, request: bytes) -> None:
        reply, found = self.exchange(request, row.marker)
        self.check(row, native.reply_type(reply) == "Refused" and reply, found)


@functools.cache
def hello() -> bytes:
    return native.frame("ClientHello", native.HELLO)


def ignoring_refusals() -> contextlib.suppress:
    return contextlib.suppress(grpc.RpcError)
