"""One emulated machine."""
import base64
import io
import pathlib
import socket
import subprocess
import tarfile
import time
import uuid
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, TypeVar

from harness import Failure, Group, Process, wait_for

from .image import address_of

T = TypeVar("T")

COMMAND_SECONDS = 600
BOOT_SECONDS = 1200
MEMORY = "1G"
AGENT_PORT = 7000  # plus the guest's number, on the test's loopback interface
# With random addresses qemu translates a program anew at each start.
KERNEL_OPTIONS = "root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet norandmaps mitigations=off tsc=reliable no_timer_check cryptomgr.notests"
# An overloaded host can stall the disk for longer than the 30 s after which the guest would give it up.
KERNEL_OPTIONS += f" nvme_core.io_timeout={BOOT_SECONDS}"


class Result(NamedTuple):
    code: int
    output: str  # with the standard error, and without the last line break


def slow_wait(what: str, holds: Callable[[], T | None], timeout: float = COMMAND_SECONDS, **options: Any) -> T:
    """Like wait_for, but polls seldom: each poll takes processor time from the guests."""
    def poll() -> T | None:
        time.sleep(2)
        return holds()

    return wait_for(what, poll, timeout, **options)


class Guest(Process):
    """Guest N has the host name gN. Its log is its console. It runs one command at a time."""

    def __init__(self, group: Group[Any], number: int, image: pathlib.Path) -> None:
        super().__init__(group, f"g{number}")
        self.number, self.image, self.address = number, image, address_of(number)
        self.devices: list[str] = []  # further options of qemu
        self.disk = group.directory / f"{self.name}.qcow2"
        subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", image / "base.img", self.disk], check=True, timeout=60)

    def command(self) -> list[object]:
        return ["qemu-system-x86_64", "-accel", "tcg", "-m", MEMORY, "-nodefaults", "-display", "none", "-serial", "stdio",
                "-kernel", self.image / "vmlinuz", "-append", f"{KERNEL_OPTIONS} systemd.hostname={self.name}",
                # The disk is thrown away, so the guest's flushes need not reach the host's disk.
                "-drive", f"file={self.disk},if=none,id=disk,cache=unsafe", "-device", "nvme,drive=disk,serial=root", "-device", "virtio-rng",
                "-netdev", f"tap,id=net,ifname=tap{self.number},script=no,downscript=no",
                "-device", f"virtio-net,netdev=net,romfile=,mac=52:54:00:77:00:0{self.number}",
                "-chardev", f"socket,id=agent,host=127.0.0.1,port={AGENT_PORT + self.number},server=on,wait=off",
                "-device", "virtio-serial", "-device", "virtserialport,chardev=agent,name=agent", *self.devices]

    def attempt(self, command: str, seconds: int = COMMAND_SECONDS, stdin: bytes = b"") -> Result:
        """Runs a bash script as root, which ends at its first failure. Raises OSError if the guest does not respond."""
        tag = uuid.uuid4().hex.encode()
        with socket.create_connection(("127.0.0.1", AGENT_PORT + self.number), seconds + 10) as port:
            port.sendall(b"%s %d %d %s\n" % (tag, seconds, len(stdin), base64.b64encode(f"set -e\n{command}".encode())) + stdin)
            with port.makefile("rb") as lines:
                for line in lines:
                    if line.startswith(tag):  # the others are late responses to requests that timed out
                        _, code, output = line.split(b" ")
                        return Result(int(code), base64.b64decode(output).decode(errors="replace").rstrip("\n"))
        raise ConnectionError(f"{self.name} is gone")

    def run(self, command: str, stdin: bytes = b"") -> str:
        """Returns the output. Raises Failure unless the exit code is 0."""
        code, output = self.attempt(command, stdin=stdin)
        if code != 0:
            raise Failure(f"on {self.name}, `{command}` exited with code {code}:\n{output}")
        return output

    def await_success(self, command: str) -> None:
        """Repeats the command until it succeeds."""
        slow_wait(f"`{command}` succeeds on {self.name}", lambda: self.run(command) is not None, ignore=Failure)

    def write(self, files: Mapping[str, str | bytes], mode: int = 0o644) -> None:
        """Writes files, given by their absolute paths, and makes their directories."""
        archive = io.BytesIO()
        with tarfile.open(fileobj=archive, mode="w") as tar:
            for path, content in files.items():
                data = content.encode() if isinstance(content, str) else content
                entry = tarfile.TarInfo(path.lstrip("/"))
                entry.size, entry.mode = len(data), mode
                tar.addfile(entry, io.BytesIO(data))
        self.run("tar -x -m -C /", archive.getvalue())

    def boot_id(self) -> str:
        return self.run("cat /proc/sys/kernel/random/boot_id")

    def await_boot(self, old: str = "") -> str:
        """Waits until the guest responds under a boot id other than `old`, and returns that id."""
        def new_id() -> str | None:
            self.check_runs()
            if "Kernel panic" in self.output():
                raise Failure(f"the kernel of {self.name} has panicked; see {self.log_file}")
            code, boot_id = self.attempt("cat /proc/sys/kernel/random/boot_id", 10)
            return boot_id if code == 0 and boot_id != old else None

        # Nothing reads the port during a boot.
        return slow_wait(f"{self.name} boots", new_id, BOOT_SECONDS, ignore=OSError)

    def reboot(self) -> None:
        old = self.boot_id()
        self.run("systemd-run --quiet --on-active=1 --timer-property=AccuracySec=1s systemctl reboot")  # after the response has left
        self.await_boot(old)

    def state_of(self, unit: str) -> str:
        return self.run(f"systemctl show --value --property=ActiveState {unit}")

    def system_state(self) -> str:
        return self.attempt("systemctl is-system-running --wait").output

    def journal(self, unit: str) -> str:
        return self.run(f"journalctl --quiet --output=cat --unit={unit}")
