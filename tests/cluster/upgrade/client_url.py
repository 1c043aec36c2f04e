#!/usr/bin/env python3
"""client_url.py OLD_BIN NEW_BIN: after a rolling upgrade with only etcd's flags, both builds of conclavectl work at the client URLs.

Members up to 0.4.0 with these flags record the client address 127.0.0.1:0.
"""
import pathlib
import subprocess
import sys

from harness import TIMEOUT, Certificates, Group, Process, free_ports, http_get, wait_for


def main(old: pathlib.Path, new: pathlib.Path) -> None:
    clients = {name: f"127.0.0.1:{port}" for name, port in zip("abc", free_ports(3))}
    peers = {name: f"https://127.0.0.1:{port}" for name, port in zip("abc", free_ports(3))}
    with Group[Process]() as group:
        certificates = Certificates(group.directory, "server", "ann")

        def start(programs: pathlib.Path, name: str) -> None:
            group.spawn(name, [programs / "conclaved", "--as-etcd", "--name", name, "--data-dir", group.directory / f"{name}.etcd",
                               "--preallocate-bytes=1MiB", f"--listen-client-urls=https://{clients[name]}", "--listen-peer-urls", peers[name],
                               "--initial-cluster", ",".join(map("=".join, peers.items())), *certificates.member_flags("server")])

        def ctl(programs: pathlib.Path, name: str, *words: str) -> subprocess.CompletedProcess[str]:
            return subprocess.run([programs / "conclavectl", f"--endpoints=https://{clients[name]}", "--timeout=20s", "--cacert", certificates.ca,
                                   "--cert", certificates.certificate("ann"), "--key", certificates.key("ann"), *words],
                                  capture_output=True, text=True, timeout=TIMEOUT, check=False)

        def is_healthy(name: str) -> bool:
            return http_get(f"https://{clients[name]}/health", certificates.client_context("ann"))[0] == 200

        for name in clients:
            start(old, name)
        for name in clients:
            wait_for(f"{name} serves", lambda: is_healthy(name), ignore=OSError)
        for name in clients:
            group[name].stop()
            start(new, name)
            wait_for(f"the address of {name} is recorded", lambda: clients[name] in ctl(new, name, "member", "list").stdout)
            if "127.0.0.1:0" in ctl(new, name, "member", "list").stdout:
                assert "etcdctl endpoint health" in ctl(new, name, "upgrade", "check").stdout
            ran = ctl(old, name, "put", "k", name)
            assert ran.returncode == 0, ran.stderr
        for programs in (old, new):
            ran = ctl(programs, "c", "health")
            assert ran.returncode == 0, ran.stdout + ran.stderr


if __name__ == "__main__":
    main(*map(pathlib.Path, sys.argv[1:]))
