#!/usr/bin/python3
"""Debian's real clients against the server of the gRPC layer: grpcio (gRPC's C core) and curl, with and without TLS.

    clients.py GRPC_TEST      the test program, which serves them in its hidden case
"""
import contextlib
import os
import subprocess
import sys
import tempfile
import threading

from harness import Certificates, require, require_modules

require("curl")
require_modules(grpc="python3-grpcio")
import grpc  # noqa: E402

SECONDS = 20


@contextlib.contextmanager
def server(program, **environment):
    process = subprocess.Popen([program, "[.serve]"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={**os.environ, **environment})
    try:
        port = next(line for line in process.stdout if line.strip().isdigit())
        yield f"localhost:{int(port)}"
    finally:
        process.stdin.close()
        process.wait(SECONDS)


def refusal(call):
    try:
        call()
    except grpc.RpcError as error:
        return error.code(), error.details()
    raise AssertionError("it was not refused")


def talk(channel):
    """Requests and answers are bytes: no schema is needed."""
    say = channel.unary_unary("/test.Echo/Say")
    assert say(b"hello", timeout=SECONDS) == b"said hello"
    assert say(b"x" * 99_000, timeout=SECONDS) == b"said " + b"x" * 99_000
    assert refusal(lambda: channel.unary_unary("/test.Echo/Refuse")(b"", timeout=SECONDS)) == (grpc.StatusCode.NOT_FOUND, "etcdserver: 100% ä")
    assert refusal(lambda: say(b"x" * 100_001, timeout=SECONDS))[0] == grpc.StatusCode.RESOURCE_EXHAUSTED
    assert refusal(lambda: channel.unary_unary("/test.Echo/Sing")(b"", timeout=SECONDS))[0] == grpc.StatusCode.UNIMPLEMENTED
    assert refusal(lambda: channel.unary_unary("/test.Echo/Wait")(b"", timeout=0.2))[0] == grpc.StatusCode.DEADLINE_EXCEEDED
    zipped = refusal(lambda: say(b"hello" * 100, timeout=SECONDS, compression=grpc.Compression.Gzip))
    assert zipped == (grpc.StatusCode.UNIMPLEMENTED, 'grpc: Decompressor is not installed for grpc-encoding "gzip"'), zipped
    messages = [str(i).encode() * (i % 1000) for i in range(2000)]
    assert list(channel.stream_stream("/test.Echo/All")(iter(messages), timeout=SECONDS)) == messages
    flood = channel.unary_stream("/test.Echo/Flood")(b"", timeout=SECONDS)
    assert [len(next(flood)) for _ in range(3000)] == [1000] * 3000
    flood.cancel()


def varint_field(number, text):
    return bytes([number << 3 | 2, len(text)]) + text


def ask_standard_services(channel):
    """Health and reflection; the few fields are written and searched for by hand, so that no generated code is needed."""
    check = channel.unary_unary("/grpc.health.v1.Health/Check")
    assert check(b"", timeout=SECONDS) == b"\x08\x01"
    assert refusal(lambda: check(varint_field(1, b"other"), timeout=SECONDS)) == (grpc.StatusCode.NOT_FOUND, "unknown service")
    watch = channel.unary_stream("/grpc.health.v1.Health/Watch")(b"", timeout=SECONDS)
    assert next(watch) == b"\x08\x01"
    watch.cancel()
    for version in (b"v1", b"v1alpha"):
        reflect = channel.stream_stream(f"/grpc.reflection.{version.decode()}.ServerReflection/ServerReflectionInfo")
        asked = [varint_field(7, b""), varint_field(4, b"grpc.health.v1.Health"), varint_field(4, b"no.such.Service")]
        services, file, unknown = reflect(iter(asked), timeout=SECONDS)
        assert all(name in services for name in (b"test.Echo", b"grpc.health.v1.Health", b"grpc.reflection." + version)), services
        assert b"HealthCheckRequest" in file and b"grpc/health/v1/health.proto" in file, file
        assert b"unknown file or symbol: no.such.Service" in unknown, unknown


def talk_at_once(channel):
    """Many callers on one connection, each with its own answers."""
    say = channel.unary_unary("/test.Echo/Say")
    wrong = []

    def call(name):
        for number in range(100):
            text = f"{name} {number}".encode()
            if say(text, timeout=SECONDS) != b"said " + text:
                wrong.append(text)

    callers = [threading.Thread(target=call, args=(name,)) for name in range(16)]
    for caller in callers:
        caller.start()
    for caller in callers:
        caller.join()
    assert not wrong, wrong[:3]


def curl(*arguments):
    done = subprocess.run(["curl", "-sS", "--max-time", str(SECONDS), "-w", " %{http_version} %{http_code}", *arguments], capture_output=True, text=True, check=True)
    return done.stdout


def main():
    program = sys.argv[1]
    with server(program) as address:
        with grpc.insecure_channel(address) as channel:
            talk(channel)
            talk_at_once(channel)
            ask_standard_services(channel)
        assert curl("--http2-prior-knowledge", f"http://{address}/") == "not gRPC 2 200"
        assert curl(f"http://{address}/") == "not gRPC 1.1 200"
        assert curl("--http2-prior-knowledge", "-d", "x" * 120_000, f"http://{address}/") == "not gRPC 2 200"
    with tempfile.TemporaryDirectory() as directory:
        tls = Certificates(directory, "localhost")
        with server(program, CERT=tls.certificate("localhost"), KEY=tls.key("localhost")) as address:
            with open(tls.ca, "rb") as file, grpc.secure_channel(address, grpc.ssl_channel_credentials(file.read())) as channel:
                talk(channel)
            assert curl("--cacert", tls.ca, f"https://{address}/") == "not gRPC 2 200"
            assert curl("--cacert", tls.ca, "--http1.1", f"https://{address}/") == "not gRPC 1.1 200"
    print("grpcio and curl are content")


if __name__ == "__main__":
    main()
