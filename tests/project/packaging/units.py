#!/usr/bin/env python3
"""Checks the systemd units: systemd finds them right, a service goes on trying after a cause that lasts, and one that is not root's gets the
keys of TLS, at the places that the examples of its configuration name.

    units.py ROOT
"""
import pathlib
import re
import subprocess
import sys
import tempfile

from harness import require

DIRECTORY = "/etc/conclave/tls"
EXAMPLES = ("*.toml", "*.default")
TLS_FILE = re.compile(r"[\w/.-]+\.(?:pem|key)\b")


def settings_of(unit):
    found = {}
    for line in unit.read_text().splitlines():
        name, equals, value = line.partition("=")
        if equals and not line.startswith("#"):
            found.setdefault(name, []).append(value)
    return found


def check_restarts(name, settings):
    assert settings["StartLimitIntervalSec"] == ["0"], f"{name} is given up after some starts"
    assert settings["Restart"][0] in ("always", "on-failure") and int(settings["RestartSec"][0].rstrip("s")) >= 1, name


def check_environment(name, settings):
    """Systemd reads the file as root: the service's user may not be allowed to."""
    for path in re.findall(r"--environment-file (\S+)", settings["ExecStart"][0]):
        assert "-" + path in settings.get("EnvironmentFile", []), f"{name} has no settings if only root may read {path}"


def check_keys(unit, settings):
    if settings.get("User", ["root"]) == ["root"] and not {"DynamicUser", "LoadCredential"} & settings.keys():
        return  # root reads them where they are
    # systemd loads a directory recursively, so no unit's directory may contain another's.
    assert settings["LoadCredential"] == [f"tls:{DIRECTORY}/{unit.stem}"], f"{unit.name} does not get exactly its own keys"
    assert settings["SetCredential"] == ["tls:none"], f"{unit.name} does not start without TLS"
    there = "tls_" if settings.get("WorkingDirectory") == ["-%d"] else f"/run/credentials/{unit.name}/tls_"
    examples = [example for pattern in EXAMPLES for example in unit.parent.glob(pattern)]
    named = [path for example in examples for path in TLS_FILE.findall(example.read_text())]
    assert len(named) >= 3, f"no example of {unit.name} names files of TLS"
    assert all(path.startswith(there) for path in named), f"{unit.name} cannot read all of {named}"


def check_user(unit, settings):
    declared = [line.split()[1] for path in unit.parent.glob("*.sysusers") for line in path.read_text().splitlines()]
    assert all(user in ("root", *declared) for user in settings.get("User", [])), f"no package creates the user of {unit.name}"


def check_member(root):
    """The places that the manual names are writable in the sandbox, for an owner that outlives the process."""
    settings = settings_of(root / "deploy/systemd/conclaved.service")
    assert "DynamicUser" not in settings and settings["User"] == ["conclave"]
    assert settings["EnvironmentFile"] == ["-/etc/default/conclaved"]
    assert settings["Type"] == ["notify"], "a start with invalid settings would succeed"
    assert "remote-fs.target" in settings["After"][0].split(), "the member would start before the share of its backup"
    writable = [path.lstrip("-") for line in settings["ReadWritePaths"] for path in line.split()]
    writable += ["/var/lib/" + settings["StateDirectory"][0], "/var/log/" + settings["LogsDirectory"][0]]
    pages = [root / "docs/start/production.md", root / "docs/operate/start.md", root / "docs/operate/systemd.md",
             root / "deploy/systemd/conclaved.toml", root / "deploy/debian/conclaved.toml"]
    named = [path for page in pages for path in re.findall(r'(?:backup-to|audit-log|data-dir)(?: = "| )(/[\w/.-]+)', page.read_text())]
    assert len(named) >= 3, named
    for path in named:
        assert any(pathlib.PurePath(path).is_relative_to(place) for place in writable), f"conclaved.service cannot write {path}"


def check_discovery(root):
    """A restart of the agent keeps its services registered and a stop drains them; agents.py tests the two signals."""
    settings = settings_of(root / "examples/discovery/deploy/conclave-discovery-agent.service")
    assert [settings[name] for name in ("RestartKillSignal", "KillSignal", "KillMode")] == [["SIGTERM"], ["SIGINT"], ["mixed"]]


def verify(units):
    """By systemd itself, with programs that are there."""
    require("systemd-analyze")
    with tempfile.TemporaryDirectory(prefix="conclave-units-") as folder:
        copies = []
        for unit in units:
            copies.append(pathlib.Path(folder) / unit.name)
            copies[-1].write_text(re.sub(r"^(Exec\w+=[-+]*)\S+", r"\1/bin/true", unit.read_text(), flags=re.M))
        ran = subprocess.run(["systemd-analyze", "verify", "--man=no", *copies], capture_output=True, text=True, timeout=60, check=False)
        said = [line for line in ran.stderr.splitlines() if any(unit.name in line for unit in units)]
        # Before version 254 the agent does without a control group of its own.
        wrong = [line for line in said if "DelegateSubgroup" not in line]
        assert not wrong, "\n".join(wrong)
        assert ran.returncode == 0 or said, ran.stderr


def main(root):
    units = [path for part in ("deploy", "examples") for path in sorted((root / part).rglob("*.service"))]
    assert len(units) >= 6, units
    for unit in units:
        settings = settings_of(unit)
        check_restarts(unit.name, settings)
        check_environment(unit.name, settings)
        check_keys(unit, settings)
        check_user(unit, settings)
    check_member(root)
    check_discovery(root)
    verify(units)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
