"""Moves a script into namespaces of its own, so that it changes nothing on the machine and leaves nothing behind."""
import os
import pathlib
import subprocess
import sys

from harness import cannot_run, require
from harness.processes import start

from .commands import run

STATE = pathlib.Path("/run/standin")  # in memory, and visible only inside
OUTER_PID = "CONCLAVE_STANDIN_PID"
# When the first process of a process namespace ends, the kernel kills the others. The mounts and the network go with the last of them.
UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]


def is_inside() -> bool:
    return OUTER_PID in os.environ and os.getpid() == 1


def require_namespaces() -> None:
    if os.geteuid() != 0:
        cannot_run("the stand-in nodes need root, to run containers as other users")
    require("unshare", "mount", "ip", "nft", "runc", "umoci", "openssl")
    tried = subprocess.run([*UNSHARE, "true"], capture_output=True, text=True, check=False)
    if tried.returncode != 0:
        cannot_run(f"this system forbids new namespaces: {tried.stderr.strip()}")


def rerun_inside() -> int:
    """Runs this script again in new namespaces, and returns its exit code. Everything in them ends when this process does."""
    # A proxy is out of reach, and the user's own clusters and settings are not to be used.
    environment = {name: value for name, value in os.environ.items()
                   if not name.lower().endswith("_proxy") and not name.startswith(("CONCLAVE", "KUBE", "HELM_", "AWS_"))}
    inside = start(["sh", "-c", f'{OUTER_PID}=$$ exec "$@"', "sh", *UNSHARE, *sys.orig_argv], env=environment)
    try:
        return inside.wait()
    except KeyboardInterrupt:
        return 130


def entry_command() -> str:
    """The start of a command line that runs a program in these namespaces, from outside."""
    pid = os.environ[OUTER_PID]
    return f"nsenter --target {pid} --net --mount --pid=/proc/{pid}/ns/pid_for_children"


def prepare_mounts(resolver: str) -> None:
    """Gives these namespaces an empty /run, `resolver` as /etc/resolv.conf, and read-only control groups."""
    assert is_inside(), "this would change the mounts of the machine"
    run("mount", "-t", "tmpfs", "-o", "mode=755", "standin", "/run")
    (STATE / "tmp").mkdir(parents=True)
    os.environ["TMPDIR"] = str(STATE / "tmp")
    target = pathlib.Path("/etc/resolv.conf").resolve()
    if target.is_relative_to("/run"):
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(resolver)
    else:
        (STATE / "resolv.conf").write_text(resolver)
        run("mount", "--bind", STATE / "resolv.conf", target)
    # Control groups belong to the machine and would outlast a killed test. runc --rootless does without them if it cannot make them.
    for line in pathlib.Path("/proc/self/mounts").read_text().splitlines():
        if (point := line.split()[1]).startswith("/sys/fs/cgroup"):
            run("mount", "-o", "remount,bind,ro", point)
