"""The commands with which a user plays with a running demo from another terminal."""
import shlex

from .fleet import Fleet
from .machine import Machine
from .site import MACHINES, Site

PROGRAMS = ("conclavectl", "locksmithctl", "conclave-discovery", "conclave-scheduler")


def write_functions(site: Site) -> None:
    """Functions instead of exported variables, so that the user's own settings cannot send a command to a real cluster."""
    variables = shlex.join(f"{name}={value}" for name, value in site.environment().items())
    lines = [f"DEMO={shlex.quote(str(site.folder))}",
             *(f'{program}() {{ env -i TERM="$TERM" {variables} {program} "$@"; }}' for program in PROGRAMS),
             "demo-update() {",
             "  local machine version=${1:?usage: demo-update VERSION}",
             f'  for machine in {" ".join(MACHINES)}; do echo "$version" >"$DEMO/$machine/version" && touch "$DEMO/$machine/reboot-required"; done',
             "}"]
    (site.folder / "shell").write_text("\n".join(lines) + "\n")


def suggestions(fleet: Fleet, broken: Machine) -> str:
    site = fleet.site
    other = next(machine for machine in fleet.machines if machine is not broken)
    commands = {
        f". {shlex.quote(str(site.folder / 'shell'))}": "points the commands below at the demo",
        "locksmithctl machines": "what each machine waits for",
        "conclave-discovery show web": "the instances, and the check that fails",
        "conclave-scheduler agents": "where the jobs run",
        "demo-update 4": "installs a fix everywhere; 4-bad would be another bad update",
        f"locksmithctl need-reboot {broken.name}": f"reboots {broken.name} into the fix, and the others follow",
        "locksmithctl pause --reason incident": "holds the rollout, and undoes a drain",
        "locksmithctl resume": "lets it go on",
        f'touch "$DEMO/{other.name}/sick"': f"fails the health check of {other.name} until you remove the file",
    }
    width = max(map(len, commands))
    return "\n".join(["", "The machines keep running.",
                      f"  the dashboard    {fleet.dashboard}",
                      f"  the jobs         http://{site.address('scheduler-api')}/",
                      f"  the web service  http://{site.address('balancer')}/",
                      "Try these in another terminal, in bash:",
                      *(f"  {command:{width}}  # {comment}" for command, comment in commands.items()),
                      "Ctrl-C stops the machines and removes their files."])
