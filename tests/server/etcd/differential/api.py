"""A client of etcd's v3 API, in gRPC and JSON. Requests and responses are dictionaries; an error is {"code": N, "error": TEXT}."""
import contextlib
import http.client
import json
import pathlib
import queue
import re
import subprocess
import tempfile
import threading

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from harness import TIMEOUT, Failure

ROOT = pathlib.Path(__file__).resolve().parents[4]
UNKNOWN, INVALID_ARGUMENT, DEADLINE_EXCEEDED, PERMISSION_DENIED, UNIMPLEMENTED, UNAVAILABLE = 2, 3, 4, 7, 12, 14
# The member did nothing, because the previous change of the membership is not complete.
BUSY = "etcdserver: unhealthy cluster"


class Disturbed(Exception):
    """A server was unavailable or changed its leader, so its state is not known."""


class Method:
    def __init__(self, service, method, factory):
        self.path = f"/{service.full_name}/{method.name}"
        self.request, self.response = factory.GetPrototype(method.input_type), factory.GetPrototype(method.output_type)


def load_methods():
    """conclave's own schemas serve for both servers: a wrong field number shows as a difference."""
    folder = ROOT / "server/gateway/messages"
    with tempfile.NamedTemporaryFile() as out:
        subprocess.run(["protoc", f"-I{folder}", "--include_imports", f"-o{out.name}", *sorted(folder.glob("etcd/*.proto"))], check=True, timeout=TIMEOUT)
        files = descriptor_pb2.FileDescriptorSet.FromString(out.read()).file
    pool = descriptor_pool.DescriptorPool()
    for file in files:
        pool.Add(file)
    factory = message_factory.MessageFactory(pool)
    services = [service for file in files for service in pool.FindFileByName(file.name).services_by_name.values()]
    return {method.name: Method(service, method, factory) for service in services for method in service.methods}


METHODS = load_methods()
JSON_PATHS = dict(re.findall(r'method\("/[\w.]+/(\w+)",\s*\{"([^"]+)"', (ROOT / "server/gateway/src/v3/methods.cpp").read_text()))
del JSON_PATHS["HashKV"]  # etcd 3.5 has no such path


def as_dict(message):
    """The fields that are set."""
    def convert(field, value):
        return as_dict(value) if field.message_type else value

    return {field.name: [convert(field, item) for item in value] if field.label == field.LABEL_REPEATED else convert(field, value)
            for field, value in message.ListFields()}


def error_of(code, text):
    if code in (DEADLINE_EXCEEDED, UNAVAILABLE) and text != BUSY:
        raise Disturbed(text)
    return {"code": code, "error": text}


def metadata(token):
    return [("token", token)] if token else []


class Stream:
    """The responses of a streaming call, as they arrive. The last item is an error, or {"end": True}."""

    def __init__(self, start):
        self.requests, self.responses = queue.Queue(), queue.Queue()
        self.call = start(iter(self.requests.get, None))
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        try:
            for response in self.call:
                self.responses.put(as_dict(response))
            self.responses.put({"end": True})
        except grpc.RpcError as error:
            self.responses.put({"code": error.code().value[0], "error": error.details()})

    def send(self, request):
        self.requests.put(request)

    def receive(self):
        try:
            response = self.responses.get(timeout=TIMEOUT)
        except queue.Empty:
            raise Failure(f"a stream sent nothing for {TIMEOUT:g} s") from None
        return error_of(response["code"], response["error"]) if "code" in response else response

    def receive_all(self):
        """Ends the requests, and returns everything up to the end of the stream."""
        self.requests.put(None)
        responses = [self.receive()]
        while "end" not in responses[-1] and "code" not in responses[-1]:
            responses.append(self.receive())
        return responses

    def close(self):
        self.requests.put(None)
        self.call.cancel()


class Client:
    """The connection to one member."""

    def __init__(self, address):
        self.address = address
        self.channel = grpc.insecure_channel(address, [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)])

    def start(self, name, request, token=None):
        """Starts a unary call. `finish` gives its result."""
        method = METHODS[name]
        call = self.channel.unary_unary(method.path, method.request.SerializeToString, method.response.FromString)
        return call.future(method.request(**request), timeout=TIMEOUT, metadata=metadata(token))

    @staticmethod
    def finish(future):
        try:
            return as_dict(future.result())
        except grpc.RpcError as error:
            return error_of(error.code().value[0], error.details())

    def call(self, name, request, token=None):
        method = METHODS[name]
        call = self.channel.unary_unary(method.path, method.request.SerializeToString, method.response.FromString)
        try:
            return as_dict(call(method.request(**request), timeout=TIMEOUT, metadata=metadata(token)))
        except grpc.RpcError as error:
            return error_of(error.code().value[0], error.details())

    def call_in_json(self, name, request, token=None):
        """The result also has the HTTP status, and the body unless it is spelled as protobuf's JSON mapping spells it."""
        method = METHODS[name]
        body = json.dumps(json_format.MessageToDict(method.request(**request), preserving_proto_field_name=True))
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=TIMEOUT)) as connection:
            connection.request("POST", "/v3" + JSON_PATHS[name], body, {"Authorization": token} if token else {})
            response = connection.getresponse()
            fields = json.load(response)
        if response.status != 200:
            return {**error_of(fields["code"], fields["message"]), "status": response.status}
        message = json_format.ParseDict(fields, method.response())
        is_canonical = json_format.MessageToDict(message, preserving_proto_field_name=True) == fields
        return as_dict(message) if is_canonical else {**as_dict(message), "body": fields}

    def open(self, name, token=None):
        """A call with a stream of requests. On the wire a single request is such a stream too."""
        method = METHODS[name]
        call = self.channel.stream_stream(method.path, lambda request: method.request(**request).SerializeToString(), method.response.FromString)
        return Stream(lambda requests: call(requests, metadata=metadata(token)))
