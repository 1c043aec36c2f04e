#!/usr/bin/env python3
"""Programs on etcd's own client libraries, unchanged, against one member and three: Go's clientv3 (Debian's golang-etcd-server-dev) and npm's etcd3.

    client_programs.py CONCLAVED BUILD_DIRECTORY
"""
import os
import pathlib
import subprocess
import sys

from harness import Cluster, require

HERE = pathlib.Path(__file__).resolve().parent
GO_PATH = pathlib.Path("/usr/share/gocode")
BUILD_SECONDS, RUN_SECONDS, INSTALL_SECONDS = 280, 240, 120
ETCD3 = "etcd3@1.1.2"


def go_program(build):
    """Builds the program below `build` and returns its command."""
    require("go")
    assert (GO_PATH / "src/go.etcd.io/etcd").is_dir(), "etcd's Go client is missing: install the Debian package golang-etcd-server-dev"
    directory = pathlib.Path(build).absolute() / "client_programs"
    directory.mkdir(parents=True, exist_ok=True)
    program = directory / "clientv3"
    environment = {**os.environ, "GOPATH": str(GO_PATH), "GO111MODULE": "off", "GOFLAGS": "", "GOCACHE": str(directory / "go")}
    subprocess.run(["go", "build", "-o", program, "."], cwd=HERE / "go", env=environment, timeout=BUILD_SECONDS, check=True)
    return [str(program)]


def node_program(build):
    """Likewise; the package is fetched once."""
    require("node", "npm")
    directory = pathlib.Path(build).absolute() / "client_programs"
    if not (directory / "node_modules/etcd3").is_dir():
        subprocess.run(["npm", "install", "--no-audit", "--no-fund", "--prefix", directory, ETCD3], timeout=INSTALL_SECONDS, check=True)
    return ["env", f"NODE_PATH={directory / 'node_modules'}", "node", str(HERE / "etcd3.js")]


def main(arguments):
    failures = 0
    for name, command in (("clientv3", go_program(arguments[1])), ("etcd3", node_program(arguments[1]))):
        for members in (1, 3):
            with Cluster(arguments[0], members=members, flags=["--http-threads", "3"]) as cluster:
                endpoints = cluster.http_endpoints()
                done = subprocess.run([*command, endpoints], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=RUN_SECONDS, check=False)
                print(f"{name} against {members}: {'right' if done.returncode == 0 else done.stdout.decode(errors='replace')}")
                failures += done.returncode != 0
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
