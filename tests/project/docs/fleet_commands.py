#!/usr/bin/env python3
"""Stands in for apt and systemctl on the machines of fleet.py: fleet_commands.py apt|systemctl WORD...

A unit gets the settings file, credentials, directories and command line that its packaged file names, but no sandbox and no user of
its own. tests/machines runs the units under systemd.
"""
import os
import pathlib
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys

TREE = pathlib.Path(__file__).resolve().parents[3]
UNITS = pathlib.Path("/etc/units")
PACKAGES = {"conclave-server": "deploy/systemd", **{f"conclave-{name}": f"examples/{name}/deploy" for name in ("locksmith", "discovery", "scheduler")}}
# The page leaves these at defaults that would take minutes, or need systemd-logind.
FLAGS = {"conclaved": ["--preallocate-bytes=1MiB"], "conclave-discovery-agent": ["--drain-time=2s"],
         "locksmithd": ["--reboot-command=touch /var/lib/reboot-now", "--boot-id-file=/run/boot-id", "--steps-dir=/etc/steps.d", "--warn-time=0s",
                        "--health-hold=500ms", "--health-interval=200ms", "--retry-pause=200ms", "--check-interval=1s", "--presence-ttl=5s"]}


def assignments(file):
    lines = pathlib.Path(file).read_text().splitlines() if os.path.exists(file) else []
    return [line.split("=", 1) for line in lines if "=" in line and not line.startswith("#")]


def install(package):
    if package == "conclave-server":
        os.mkdir("/etc/conclave")
        shutil.copy(TREE / "deploy/debian/conclaved.toml", "/etc/conclave")
    if package == "haproxy":
        os.mkdir("/etc/haproxy")
    elif package != "conclave-client":
        for file in (TREE / PACKAGES[package]).iterdir():
            if file.suffix == ".service":
                shutil.copy(file, UNITS)
            elif file.suffix == ".default":
                shutil.copy(file, f"/etc/default/{file.stem}")
            elif file.name[0].isdigit():
                shutil.copy(file, "/etc/steps.d")


def pid_of(unit):
    file = pathlib.Path(f"/run/{unit}.pid")
    return int(file.read_text()) if file.exists() else None


def copy_credentials(unit):
    settings, credentials = dict(assignments(UNITS / f"{unit}.service")), pathlib.Path(f"/run/credentials/{unit}.service")
    if "LoadCredential" in settings:
        name, source = settings["LoadCredential"].split(":")
        credentials.mkdir(parents=True, exist_ok=True)
        for file in pathlib.Path(source).iterdir():
            os.rename(shutil.copy(file, credentials / "new"), credentials / f"{name}_{file.name}")
    return credentials


def reload_member():
    copy_credentials("conclaved")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind("\0notify")
        manager.settimeout(60)
        os.kill(pid_of("conclaved"), signal.SIGHUP)
        status = ""
        while "; reload " not in status:
            status = manager.recv(4096).decode()
    assert " succeeded" in status, status


def stop(unit):
    process = os.pidfd_open(pid_of(unit))
    signal.pidfd_send_signal(process, signal.SIGTERM)
    assert select.select([process], [], [], 60)[0], f"{unit} does not stop"
    os.remove(f"/run/{unit}.pid")


def start(unit):
    lines = assignments(UNITS / f"{unit}.service")
    settings, credentials = dict(lines), copy_credentials(unit)
    for kind, parent in (("State", "/var/lib"), ("Runtime", "/run"), ("Configuration", "/etc")):
        os.makedirs(f"{parent}/{settings.get(kind + 'Directory', '')}", exist_ok=True)
    # Only PATH is inherited, so that root's login in the reader's shell cannot stand in for the unit's own.
    environment = {"PATH": os.environ["PATH"], **({"NOTIFY_SOCKET": "@notify"} if unit == "conclaved" else {})}
    environment.update(value.replace("%S", "/var/lib").replace("%t", "/run").split("=", 1) for name, value in lines if name == "Environment")
    environment.update(assignments(settings["EnvironmentFile"].lstrip("-")))
    words = settings["ExecStart"].removeprefix("/usr/bin/").split()
    command = [part for word in words for part in (shlex.split(environment.get(word[1:], "")) if word[0] == "$" else [word])]
    with open("/proc/1/fd/1", "ab") as log:
        process = subprocess.Popen(command + FLAGS.get(unit, []), env=environment, cwd=credentials if settings.get("WorkingDirectory") == "-%d" else "/",
                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    pathlib.Path(f"/run/{unit}.pid").write_text(str(process.pid))


def main(words):
    match words:
        case ["apt", "install", "-y", *packages]:
            for package in packages:
                install(package.removeprefix("./").removesuffix("_*.deb"))
        case ["systemctl", "enable", "--now", *units]:
            for unit in units:
                (UNITS / f"{unit}.enabled").touch()
                if not pid_of(unit):
                    start(unit)
        case ["systemctl", "is-active", "--quiet", unit]:
            sys.exit(0 if pid_of(unit) else 3)
        case ["systemctl", "restart", unit]:
            stop(unit)
            start(unit)
        case ["systemctl", "stop", unit]:
            stop(unit)
        case ["systemctl", "start", unit]:
            start(unit)
        case ["systemctl", "reload", "conclaved"]:
            reload_member()
        case ["systemctl", "default"]:
            for mark in UNITS.glob("*.enabled"):
                start(mark.stem)
        case ["systemctl", "reload", "haproxy"]:
            subprocess.run("haproxy -D -f /etc/haproxy/haproxy.cfg -p /run/haproxy.pid -sf $(cat /run/haproxy.pid 2>/dev/null)", shell=True, check=True)
        case _:
            sys.exit(f"the test has no stand-in for: {shlex.join(words)}")


if __name__ == "__main__":
    main(sys.argv[1:])
