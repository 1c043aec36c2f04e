"""The commands with which a user plays with a running demo from another terminal."""
import shlex

from .fleet import Fleet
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


def suggestions(fleet: Fleet) -> str:
    site = fleet.site
    commands = {
        f". {shlex.quote(str(site.folder / 'shell'))}": "points the commands below at the demo",
        "locksmithctl status": "why the deploy has failed",
        "locksmithctl machines": "what each machine waits for",
        "conclave-discovery show web": "the instances and their checks",
        "conclave-scheduler agents": "where the jobs run",
        "locksmithctl run deploy --all --arg 4 --service web --wait": "deploys a fix",
        "demo-update 5": "installs an update that needs a reboot; 5-bad would stop at one machine",
        "locksmithctl pause --reason incident": "holds the rollout, and undoes a drain",
        "locksmithctl resume": "lets it go on",
        'touch "$DEMO/m1/sick"': "fails the health check of m1 until you remove the file",
    }
    width = max(map(len, commands))
    return "\n".join(["", "The machines keep running.",
                      f"  the dashboard    {fleet.dashboard}",
                      f"  the jobs         http://{site.address('scheduler-api')}/",
                      f"  the web service  http://{site.address('balancer')}/",
                      "Try these in another terminal, in bash:",
                      *(f"  {command:{width}}  # {comment}" for command, comment in commands.items()),
                      "Ctrl-C stops the machines and removes their files."])
