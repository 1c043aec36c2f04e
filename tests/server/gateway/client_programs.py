#!/usr/bin/env python3
"""Programs on etcd's own client libraries, unchanged, against one member and three: Go's clientv3 (Debian's golang-etcd-server-dev) and npm's etcd3.

    client_programs.py CONCLAVED BUILD_DIRECTORY
"""
import os
import pathlib
import subprocess
import sys

from harness import Cluster, encode, require
from harness.cache import locked, node_modules

HERE = pathlib.Path(__file__).resolve().parent
GO_PATH = pathlib.Path("/usr/share/gocode")
BUILD_SECONDS, RUN_SECONDS = 280, 240
ETCD3 = "etcd3@1.1.2"


def go_program(build):
    """Builds the program below `build` and returns its command."""
    require("go")
    assert (GO_PATH / "src/go.etcd.io/etcd").is_dir(), "etcd's Go client is missing: install the Debian package golang-etcd-server-dev"
    directory = pathlib.Path(build).absolute() / "client_programs"
    directory.mkdir(parents=True, exist_ok=True)
    program = directory / "clientv3"
    environment = {**os.environ, "GOPATH": str(GO_PATH), "GO111MODULE": "off", "GOFLAGS": ""}
    with locked(program):
        subprocess.run(["go", "build", "-o", program, "."], cwd=HERE / "go", env=environment, timeout=BUILD_SECONDS, check=True)
    return [str(program)]


def node_program(script="etcd3.js"):
    return ["env", f"NODE_PATH={node_modules(ETCD3)}", "node", str(HERE / script)]


def check_guards(conclaved, go, node):
    """The manual's snippets write under a lock that is held. They do not under a lost one, or with the empty guard of a failed acquire."""
    with Cluster(conclaved, members=1) as cluster:
        request = {"name": "city/Zürich", "lease": cluster.call(0, "/v3/lease/grant", {"TTL": 3600})["ID"]}
        lost = cluster.call(0, "/recipes/v1/lock/acquire", {**request, "request_id": "first"})["guard"]
        cluster.call(0, "/recipes/v1/lock/release", {**request, "request_id": "first"})
        held = cluster.call(0, "/recipes/v1/lock/acquire", {**request, "request_id": "second"})["guard"]
        for writes, command in enumerate(([*go, cluster.http_endpoints(), "guards"], [*node, cluster.http_endpoints()]), 1):
            codes = subprocess.check_output([*command, lost, "", held], text=True, timeout=RUN_SECONDS).split()
            assert codes == ["9", "3", "0"], f"{command}: {codes} instead of FAILED_PRECONDITION, INVALID_ARGUMENT and OK"
            [stored] = cluster.call(0, "/v3/kv/range", {"key": encode("report/state")})["kvs"]
            assert int(stored["version"]) == writes, f"{command}: {stored}"


def main(arguments):
    go = go_program(arguments[1])
    check_guards(arguments[0], go, node_program("etcd3_guard.js"))
    failures = 0
    for name, command in (("clientv3", go), ("etcd3", node_program())):
        for members in (1, 3):
            with Cluster(arguments[0], members=members, flags=["--http-threads", "3"]) as cluster:
                endpoints = cluster.http_endpoints()
                done = subprocess.run([*command, endpoints], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=RUN_SECONDS, check=False)
                print(f"{name} against {members}: {'right' if done.returncode == 0 else done.stdout.decode(errors='replace')}")
                failures += done.returncode != 0
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
