"""One container of a pod under runc: its starts, probes and restarts."""
import contextlib
import dataclasses
import json
import os
import pathlib
import signal
import subprocess
import time

from .api import Object, timestamp
from .commands import run
from .environment import CannotStart, expand
from .image import Image
from .isolation import STATE
from .mounts import Mounts
from .network import PodNetwork
from .probes import Probe

RUNC = ["runc", "--root", str(STATE / "runc"), "--rootless=true"]  # see isolation.prepare_mounts
BACKOFF_SECONDS = (1, 10, 20, 40, 80, 160, 300)  # before each restart, as a kubelet waits
SYSTEM_MOUNTS = [{"destination": "/proc", "type": "proc", "source": "proc"},
                 {"destination": "/dev", "type": "tmpfs", "source": "tmpfs", "options": ["nosuid", "mode=755", "size=64m"]},
                 {"destination": "/dev/pts", "type": "devpts", "source": "devpts", "options": ["newinstance", "ptmxmode=0666"]},
                 {"destination": "/dev/shm", "type": "tmpfs", "source": "shm", "options": ["nosuid", "nodev", "mode=1777", "size=64m"]},
                 {"destination": "/sys", "type": "sysfs", "source": "sysfs", "options": ["ro"]}]


@dataclasses.dataclass
class Sandbox:
    """The parts that the containers of a pod share. `directory` has the files hosts and resolv.conf."""
    pod: Object
    directory: pathlib.Path
    network: PodNetwork
    mounts: Mounts
    image: Image


class Container:
    """Only the pod's thread changes it."""

    def __init__(self, sandbox: Sandbox, spec: Object, restart_policy: str) -> None:
        self._sandbox, self.spec, self._restart_policy = sandbox, spec, restart_policy
        self.id = f"{sandbox.pod['metadata']['uid']}-{spec['name']}"
        self._bundle = sandbox.directory / "containers" / spec["name"]
        self._process: subprocess.Popen[bytes] | None = None
        self._probes: list[Probe] = []
        self._start_due = 0.0
        self._kill_due: float | None = None
        self.starts = 0
        self.state: Object = {"waiting": {"reason": "ContainerCreating"}}
        self._last_state: Object = {}

    def log_file(self, previous: bool = False) -> pathlib.Path:
        return self._bundle / f"{self.starts - (previous and 'waiting' not in self.state)}.log"

    def runs(self) -> bool:
        return "running" in self.state

    def exit_code(self) -> int | None:
        """None unless the container has ended for good."""
        return self.state.get("terminated", {}).get("exitCode")

    def is_due(self) -> bool:
        return "waiting" in self.state and time.monotonic() >= self._start_due

    def is_ready(self) -> bool:
        return self.runs() and all(probe.result for probe in self._probes[:2])

    def status(self) -> Object:
        return {"name": self.spec["name"], "image": self.spec["image"], "imageID": "", "ready": self.is_ready(), "state": self.state,
                "started": self.runs() and bool(self._probes[0].result), "lastState": self._last_state, "restartCount": max(self.starts - 1, 0)}

    def postpone(self, why: CannotStart) -> None:
        self.state = {"waiting": {"reason": "CreateContainerConfigError", "message": str(why)}}

    def start(self, variables: dict[str, str]) -> None:
        self._sandbox.image.check_name(self.spec["image"])
        if any(hook != "preStop" or "sleep" not in action for hook, action in self.spec.get("lifecycle", {}).items()):
            raise CannotStart("the stand-in has no hooks but a sleep in preStop")
        self._probes = [Probe(self.spec, kind, self._sandbox.network.address) for kind in ("startupProbe", "readinessProbe", "livenessProbe")]
        config = self._config(variables)
        if self.starts == 0:
            for name in ("rootfs", "upper", "work"):
                (self._bundle / name).mkdir(parents=True)
            layers = self._sandbox.image.layers(self.spec["image"])
            run("mount", "-t", "overlay", "-o", f"lowerdir={layers},upperdir={self._bundle}/upper,workdir={self._bundle}/work",
                "overlay", self._bundle / "rootfs")
        (self._bundle / "config.json").write_text(json.dumps(config))
        (self._bundle / "pid").unlink(missing_ok=True)
        self.starts += 1
        with self.log_file().open("wb") as log:
            self._process = subprocess.Popen([*RUNC, "run", "--no-new-keyring", "--pid-file", "pid", self.id], cwd=self._bundle,
                                             stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        while self._process.poll() is None and not (self._bundle / "pid").exists():
            time.sleep(0.02)
        self.state, self._kill_due = {"running": {"startedAt": timestamp()}}, None

    def poll(self, may_restart: bool) -> None:
        """Notices an exit, and runs the probes that are due."""
        if self._process is None or not self.runs():
            return
        if (code := self._process.poll()) is not None:
            ended = {"terminated": {"exitCode": code, "reason": "Error" if code else "Completed", **self.state["running"], "finishedAt": timestamp()}}
            if may_restart and (self._restart_policy == "Always" or self._restart_policy == "OnFailure" and code != 0):
                self.state, self._last_state = {"waiting": {"reason": "CrashLoopBackOff"}}, ended
                self._start_due = time.monotonic() + BACKOFF_SECONDS[min(self.starts, len(BACKOFF_SECONDS)) - 1]
            else:
                self.state = ended
        elif self._kill_due is not None:
            if time.monotonic() >= self._kill_due:
                self._signal(signal.SIGKILL)
        elif may_restart:
            startup, readiness, liveness = self._probes
            if startup.result or startup.poll():
                readiness.poll()
                liveness.poll()
            if False in (startup.result, liveness.result):
                self.terminate(time.monotonic() + self._sandbox.pod["spec"]["terminationGracePeriodSeconds"])

    def pre_stop_seconds(self) -> float:
        return self.spec.get("lifecycle", {}).get("preStop", {}).get("sleep", {}).get("seconds", 0)

    def terminate(self, kill_due: float) -> None:
        """Sends SIGTERM once, unless `kill_due` has passed. `poll` sends SIGKILL from then on."""
        if self._kill_due is None and time.monotonic() < kill_due:
            self._signal(signal.SIGTERM)
        self._kill_due = min(kill_due, self._kill_due or kill_due)

    def remove(self) -> None:
        assert not self.runs()
        if self.starts:
            run("umount", "--lazy", self._bundle / "rootfs")

    def _signal(self, number: signal.Signals) -> None:
        if self._process is not None and self._process.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(int((self._bundle / "pid").read_text()), number)

    def _config(self, variables: dict[str, str]) -> Object:
        """The container as the OCI runtime specification describes it. It never has a capability."""
        pod, image, mounts = self._sandbox.pod, self._sandbox.image, self._sandbox.mounts
        security = {**pod["spec"].get("securityContext", {}), **self.spec.get("securityContext", {})}
        user, _, group = image.user.partition(":")
        user, group = str(security.get("runAsUser", user)), str(security.get("runAsGroup", group or 0))
        if not user.isdigit() or security.get("runAsNonRoot") and user == "0":
            raise CannotStart(f"cannot verify that the user {user} is not root")
        groups = security.get("supplementalGroups", []) + ([security["fsGroup"]] if "fsGroup" in security else [])
        command, arguments = ([expand(word, variables) for word in self.spec.get(key, [])] for key in ("command", "args"))
        hostname = pod["spec"].get("hostname", pod["metadata"]["name"])
        binds = [(f"/etc/{name}", self._sandbox.directory / name, True) for name in ("hosts", "resolv.conf")]
        for mount in sorted(self.spec.get("volumeMounts", []), key=lambda mount: mount["mountPath"]):
            source = mounts.paths[mount["name"]] / mount.get("subPath", "")
            if "subPathExpr" in mount or not source.exists():
                raise CannotStart(f"the stand-in cannot make the subPath of {mount['mountPath']}")
            binds.append((mount["mountPath"], source, mount.get("readOnly", False) or mounts.is_read_only(mount["name"])))
        return {
            "ociVersion": "1.0.2", "hostname": hostname, "root": {"path": "rootfs", "readonly": security.get("readOnlyRootFilesystem", False)},
            "process": {"args": command + arguments if command else image.entrypoint + (arguments or image.arguments),
                        "env": [f"{name}={value}" for name, value in {**image.variables, "HOSTNAME": hostname, **variables}.items()],
                        "cwd": self.spec.get("workingDir", image.directory), "user": {"uid": int(user), "gid": int(group), "additionalGids": groups},
                        "capabilities": {}, "noNewPrivileges": not security.get("allowPrivilegeEscalation", True)},
            "mounts": SYSTEM_MOUNTS + [{"destination": path, "type": "bind", "source": str(source), "options": ["bind", "ro" if read_only else "rw"]}
                                       for path, source, read_only in binds],
            "linux": {"namespaces": [*({"type": kind} for kind in ("pid", "ipc", "uts", "mount")), {"type": "network", "path": self._sandbox.network.path}],
                      "readonlyPaths": ["/proc/sys", "/proc/sysrq-trigger"]}}
