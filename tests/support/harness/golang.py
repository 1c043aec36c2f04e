"""Builds Go programs that use etcd's client or the served recipes, from Debian's packages."""
import os
import pathlib
import subprocess

from .checks import require, skip

TREE = pathlib.Path(__file__).resolve().parents[3]
DEBIAN = pathlib.Path("/usr/share/gocode")


def module_environment(build: pathlib.Path) -> dict[str, str]:
    """For the go command in a module that needs only the standard library. It downloads nothing."""
    return {**os.environ, "GO111MODULE": "on", "GOFLAGS": "-buildvcs=false", "GOPROXY": "off", "GOWORK": "off", "GOTOOLCHAIN": "local",
            "GOPATH": str(build / "client_programs/gopath")}


def build_go_program(folder: str, program: pathlib.Path) -> pathlib.Path:
    """`folder` is relative to the source tree, and `program` is absolute."""
    require("go", "protoc")
    if not (DEBIAN / "src/go.etcd.io/etcd/clientv3").is_dir():
        skip("the Go programs need the client of etcd 3.4, from golang-etcd-server-dev of Debian 12")
    require("protoc-gen-go")
    # Go's cache goes by the path of a source, so a temporary folder would make it compile and link each time.
    generated = program.with_suffix(".generated")
    (generated / "src").mkdir(parents=True, exist_ok=True)
    subprocess.run(["protoc", f"--go_out=plugins=grpc:{generated}/src", "recipes.proto"], cwd=TREE / "server/gateway/messages/conclave", check=True)
    environment = {**os.environ, "GOPATH": f"{generated}:{DEBIAN}", "GO111MODULE": "off", "GOFLAGS": ""}
    subprocess.run(["go", "build", "-o", program, "."], cwd=TREE / folder, env=environment, timeout=900, check=True)
    return program
