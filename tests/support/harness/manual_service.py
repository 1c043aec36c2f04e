"""Runs the "whole service" that the manual shows for Go and for JavaScript."""
import pathlib
import subprocess
import urllib.request

from . import TIMEOUT, Cluster, Group, Process, wait_for


def check_service(cluster: Cluster, command: list[str | pathlib.Path], port: int) -> None:
    connection = cluster.directory / "local.toml"
    connection.write_text(f'endpoints = "{cluster.http_endpoints()}"\n')
    with Group[Process]() as group:
        service = group.spawn("service", ["env", f"CONCLAVE_CONNECTION={connection}", *command])
        service.await_output("leading")
        wait_for("the service listens", lambda: subprocess.check_output(["ss", "-Hltn", f"sport = {port}"]))
        for number in 1, 2:
            urllib.request.urlopen(f"http://127.0.0.1:{port}/order", b"", TIMEOUT).close()
            service.await_output(f"shipped {number}")
        assert service.stop() == 0, service.log()
    left = cluster.ctl("get", "--prefix", "--keys-only", "/conclave/election/").stdout
    assert not left.strip(), left
