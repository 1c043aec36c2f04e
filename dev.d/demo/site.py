"""The directory, addresses and environment that keep the demo apart from its host."""
import contextlib
import dataclasses
import pathlib
import socket

from . import DemoError

MACHINES = ("m1", "m2", "m3")
LISTENERS = ("balancer", "scheduler-api", *(f"{machine}-{use}" for machine in MACHINES for use in ("client", "peer", "http", "web")))
# Above the ports of ./dev up, and below those that an outgoing connection could take from a rebooting machine.
FIRST_PORTS = range(7500, 7900, 20)


def reserve_ports() -> socket.socket:
    """Finds a block of free ports, and listens on its first one. That socket keeps other demos out of the block."""
    for first in FIRST_PORTS:
        with contextlib.suppress(OSError), socket.create_server(("127.0.0.1", first)) as listener:
            for port in range(first + 1, first + len(LISTENERS)):
                socket.create_server(("127.0.0.1", port)).close()
            return listener.dup()
    raise DemoError(f"127.0.0.1 has no {len(LISTENERS)} consecutive free ports between {FIRST_PORTS.start} and {FIRST_PORTS.stop}")


@dataclasses.dataclass(frozen=True)
class Site:
    programs: pathlib.Path
    folder: pathlib.Path
    first_port: int

    def port(self, listener: str) -> int:
        return self.first_port + LISTENERS.index(listener)

    def address(self, listener: str) -> str:
        return f"127.0.0.1:{self.port(listener)}"

    def environment(self) -> dict[str, str]:
        """Nothing is inherited: the caller's variables could name a real cluster, real hooks or a settings file."""
        return {
            "PATH": f"{self.programs}:/usr/bin:/bin",
            "CONCLAVE_ENDPOINTS": ",".join(self.address(f"{machine}-client") for machine in MACHINES),
            # Without the system bus no program can ask systemd-logind to reboot the host.
            "DBUS_SYSTEM_BUS_ADDRESS": "unix:path=/dev/null/no-bus",
            "LOCKSMITHCTL_ENVIRONMENT_FILE": str(self.folder / "locksmithctl.default"),
            "LOCKSMITHCTL_MACHINE": "operator",
        }
