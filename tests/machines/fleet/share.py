"""A folder of the host that several guests mount, like a share of a file server."""
import json
import pathlib
import sys
from typing import Any

from harness import Group, wait_for

from .guest import MEMORY, Guest

TAG = "share"


def _virtiofsd() -> str:
    """Its place differs between releases, so QEMU's helpers describe themselves in one folder."""
    for file in pathlib.Path("/usr/share/qemu/vhost-user").glob("*virtiofsd.json"):
        return str(json.loads(file.read_text())["binary"])
    sys.exit("virtiofsd is missing; since Debian 13 it is a package of its own")


def attach(servers: Group[Any], guest: Guest, folder: pathlib.Path) -> None:
    """For a guest that has not started yet."""
    socket = servers.directory / f"{guest.name}.socket"
    server = servers.spawn(f"share-{guest.name}", [_virtiofsd(), f"--socket-path={socket}", "-o", f"source={folder}", "-o", "cache=auto"])
    wait_for("virtiofsd listens", lambda: server.check_runs() and socket.exists())
    guest.devices += ["-chardev", f"socket,id=share,path={socket}", "-device", f"vhost-user-fs-pci,chardev=share,tag={TAG}",
                      "-object", f"memory-backend-memfd,id=memory,size={MEMORY},share=on", "-machine", "memory-backend=memory"]


def mount(guest: Guest, path: str) -> None:
    """Also at every later boot."""
    guest.run(f"echo '{TAG} {path} virtiofs _netdev 0 0' >>/etc/fstab; mkdir -p {path}; systemctl daemon-reload; mount {path}")
