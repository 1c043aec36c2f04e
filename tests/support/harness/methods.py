"""The methods on the port of etcd's API, read from the schemas and the routes. Needs python3-protobuf."""
import functools
import re
import subprocess
import tempfile
from typing import Any, NamedTuple

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from .checks import TIMEOUT
from .golang import TREE


class Method(NamedTuple):
    path: str
    descriptor: Any
    request: Any  # a class of messages
    response: Any


@functools.cache
def grpc_methods() -> list[Method]:
    pool, methods = descriptor_pool.DescriptorPool(), []
    factory = message_factory.MessageFactory(pool)
    for folder in (TREE / "server/gateway/messages", TREE / "server/grpc/messages"):
        with tempfile.NamedTemporaryFile() as out:
            subprocess.run(["protoc", f"-I{folder}", "--include_imports", f"-o{out.name}", *sorted(folder.rglob("*.proto"))], check=True, timeout=TIMEOUT)
            files = descriptor_pb2.FileDescriptorSet.FromString(out.read()).file
        for file in files:
            pool.Add(file)
            for service in file.service:
                for method in service.method:
                    kinds = (factory.GetPrototype(pool.FindMessageTypeByName(name[1:])) for name in (method.input_type, method.output_type))
                    methods.append(Method(f"/{file.package}.{service.name}/{method.name}", method, *kinds))
    return methods


@functools.cache
def json_paths() -> dict[str, str]:
    """By the path in gRPC."""
    table = (TREE / "server/gateway/src/v3/methods.cpp").read_text()
    schema = (TREE / "server/gateway/messages/conclave/recipes.proto").read_text()
    return {**{name: "/v3" + path for name, path in re.findall(r'"(/[\w.]+/\w+)",\s*\{?"(/[^"]+)"', table)},
            **{f"/conclave.recipes.v1.Recipes/{name}": f"/recipes/v1/{path}" for name, path in re.findall(r"rpc (\w+)\(.*// (\S+)", schema)}}


def page_paths() -> list[str]:
    """The v2 API and the pages."""
    sources = "".join(file.read_text() for part in ("gateway", "monitoring") for file in (TREE / "server" / part / "src").rglob("*.cpp"))
    return sorted(set(re.findall(r'"(/(?:v2|ui|metrics|version|health|livez|readyz)[\w/]*)"', sources)))
