"""A machine runs one member. It has its own network link, data volume and, if it is small, memory limit."""
import contextlib
import os
import pathlib
import shutil
import subprocess
import uuid

from bench.memory.cap import make_group
from harness import Group, Process, http_get
from harness.disk import Disk
from hosts import Host

MACHINES_MAX = 40
METRICS_PORT = 2381
VOLUME_BYTES, SMALL_MEMORY_BYTES = 1 << 30, 256 << 20
FLUSH_SECONDS = 0.005  # widens the time in which a request is under way, so that faults fall into it
CGROUP_LIST = "cgroups"  # a file in the group's directory; control groups outlive the namespaces, so the campaign removes them


def address_of(number: int) -> str:
    return f"10.0.0.{number}"


class Machine(Process):
    """`programs` and `options` take effect at the next boot. An option with the value "" is a switch. `tools` has conclave-slow-disk."""

    def __init__(self, group: Group["Machine"], programs: pathlib.Path, tools: pathlib.Path, is_small: bool) -> None:
        number = len(group.nodes) + 1
        assert number <= MACHINES_MAX, f"a site has at most {MACHINES_MAX} machines, with those that were replaced"
        super().__init__(group, name := f"n{number}")
        self.address, self.root, self.programs = address_of(number), group.directory / name, programs
        self.host, self.disk = Host(name, self.address), Disk(tools, self.root / "flushes")
        self.volume = self.root / "var/lib/conclave"
        self.data = self.volume / "data"
        self.options: dict[str, object] = {}
        self.should_run = False
        self.members_at_loss: list[Machine] = []  # the peers that it asks when it returns
        self._limit: list[object] = []
        self.volume.mkdir(parents=True)
        self.disk.delay(FLUSH_SECONDS)
        if is_small:
            self._make_small()
        else:
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={VOLUME_BYTES}", "none", self.volume], check=True)

    def _make_small(self) -> None:
        """Needs root. The volume is no tmpfs, because its files would count as the member's memory."""
        cgroup = make_group(SMALL_MEMORY_BYTES, f"conclave-chaos-{uuid.uuid4().hex}")
        with (self.group.directory / CGROUP_LIST).open("a") as listed:
            print(cgroup, file=listed)
        self._limit = ["sh", "-c", 'echo 0 > "$0" && exec "$@"', cgroup / "cgroup.procs"]
        device = self.root / "device"
        subprocess.run(["mkfs.ext4", "-q", "-m0", "-O", "^has_journal", device, f"{VOLUME_BYTES >> 10}k"], check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["mount", "-o", "loop,nobarrier", device, self.volume], check=True)
        device.unlink()

    def command(self) -> list[object]:
        flags = [f"--{name}={value}".removesuffix("=") for name, value in self.options.items()]
        return self.host.wrap(*self.disk.wrap(*self._limit, self.programs / "conclaved", *flags))

    def set_flags(self, flags: list[str]) -> None:
        """Each has the form --NAME=VALUE."""
        self.options |= {name: value for name, _, value in (flag.removeprefix("--").partition("=") for flag in flags)}

    def is_healthy(self) -> bool:
        return http_get(f"http://{self.address}:{METRICS_PORT}/readyz")[0] == 200

    def boot(self) -> None:
        self.host.plug()
        self.launch()
        self.should_run = True

    def kill(self) -> None:
        self.should_run = False
        self.group.kill(self)

    def lose_power(self) -> None:
        """The link goes first, so that nobody sees a connection close."""
        self.host.unplug()
        self.kill()

    def wipe(self) -> None:
        assert not self.runs()
        if self.data.exists():
            shutil.rmtree(self.data)

    def fill_disk(self) -> None:
        self._resize(shutil.disk_usage(self.volume).used + 4096)  # much quicker than filling memory
        with (self.volume / "filler").open("ab") as filler:
            for shift in range(29, 11, -1):
                with contextlib.suppress(OSError):  # the volume has less room than that
                    os.posix_fallocate(filler.fileno(), os.fstat(filler.fileno()).st_size, 1 << shift)

    def repair_disk(self) -> None:
        self.disk.release()
        if (self.volume / "filler").exists():
            (self.volume / "filler").unlink()
            self._resize(VOLUME_BYTES)

    def _resize(self, size: int) -> None:
        """Fails harmlessly if the member has just written more than that."""
        if not self._limit:
            subprocess.run(["mount", "-o", f"remount,size={size}", "none", self.volume], check=size == VOLUME_BYTES)

    def save_image(self) -> None:
        """The member must be paused or down."""
        shutil.rmtree(self.root / "image", ignore_errors=True)
        subprocess.run(["cp", "-a", "--sparse=always", self.data, self.root / "image"], check=True)

    def roll_back(self) -> None:
        self.wipe()
        subprocess.run(["cp", "-a", "--sparse=never", self.root / "image", self.data], check=True)
