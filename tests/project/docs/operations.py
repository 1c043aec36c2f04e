#!/usr/bin/env python3
"""operations.py BIN_DIRECTORY: every command that the manual has for running a cluster, as it stands there, in a network of
its own whose loopback has the addresses of the page. Only folders differ, and the address that every interface stands for. Lost
members have a test of their own (tests/cluster/recovery/doctor_test.py).
"""
import os
import pathlib
import re
import subprocess
import sys

import page as pages
from harness import TIMEOUT, Group, wait_for

PAGES = ["operate/start", "operate/members", "operate/capacity", "operate/repair", "operate/upgrade", "concepts/timelines", "reference/settings"]
# In the text, with a letter or a word in capitals where the reader puts something in.
PLACES = {"REVISION": "2", "KEY": "greeting"}
# Verbs that a longer command has, that the program says, or that belong to the page on disasters.
NAMED_ONLY = {"conclavectl", "conclaved", "conclavectl discovery new", "conclavectl member add", "conclavectl doctor --config", "conclavectl recover"}
# For a cluster from setup. fleet.py runs both.
FOR_SETUP = {"conclavectl setup renew", "export CONCLAVE_CONNECTION=/etc/conclave/connection.toml"}


class Site(Group):
    """The machines of the page, each a folder."""

    def __init__(self, programs):
        super().__init__()
        self.folder = self.start_options["cwd"] = self.directory
        self.text = "\n".join((pages.TREE / f"docs/{name}.md").read_text(encoding="utf-8") for name in PAGES)
        # Installing and restarting need a machine with systemd, so tests/machines runs those commands.
        self.left = {self.plain(command) for start, mark, lines in pages.blocks(self.text) if mark == "options"
                     for _, command in pages.commands(start, lines) if command.strip() and not re.search(r"\b(apt|systemctl) |\barchive[ /]", command)}
        prose = re.sub(r"^ *```.*?^ *```$", "", self.text, flags=re.M | re.S)
        self.left |= {self.plain(code) for code in re.findall(r"`([^`]+)`", prose) if re.match(r"(conclaved|conclavectl)( |$)", code)} - NAMED_ONLY
        self.left -= FOR_SETUP
        self.environment = {**os.environ, "PATH": f"{programs}:{os.environ['PATH']}",
                            "CONCLAVECTL_ENDPOINTS": "10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400"}
        self.commands = {}  # by machine

    @staticmethod
    def plain(command):
        return " ".join(command.partition("  #")[0].replace("\\\n", " ").split())

    def take(self, beginning):
        """The one command of the page that begins so and was not run yet."""
        found = sorted((command for command in self.left if command.startswith(beginning)), key=len)
        assert found, f"the page has no command `{beginning} ...` that is left"
        self.left.remove(found[0])
        return found[0]

    def run(self, beginning, code=0, **places):
        command = self.take(beginning)
        for place, value in {**PLACES, **places}.items():
            command = re.sub(rf"\b{place}\b", value, command)
        return self.shell(command, code)

    def shell(self, command, code=0):
        ran = subprocess.run(["bash", "-c", command], cwd=self.folder, env=self.environment, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        assert ran.returncode == code, f"{command}: {ran.returncode}\n{ran.stdout}{ran.stderr}"
        print(f"  {command}", flush=True)
        return ran.stdout

    def data(self, name):
        return self.folder / name / "data"

    def boot(self, name, command, awaited="conclaved ready"):
        """`command` is of the page, for the machine `name`."""
        own = re.search(r"--advertise-peer ([\d.]+):", command)
        command = command.replace("/var/lib/conclave/data", str(self.data(name))).replace("0.0.0.0", own[1] if own else "0.0.0.0")
        self.data(name).parent.mkdir(exist_ok=True)
        self.commands[name] = command
        self.spawn(name, ["bash", "-c", f"exec {command}"]).await_output(awaited)
        print(f"  {command}", flush=True)

    def shut_down(self, name):
        assert self[name].stop() == 0

    def await_kinds(self, **kinds):
        """What `conclavectl member list` says of each."""
        def holds():
            rows = [line.split() for line in subprocess.run(["conclavectl", "member", "list"], env=self.environment, capture_output=True, text=True,
                                                            timeout=TIMEOUT, check=False).stdout.splitlines()]
            return all(any(name in row and kind in row for row in rows) for name, kind in kinds.items())
        wait_for(f"members {kinds}", holds)


def run_page(site):
    alone = site.take("conclaved --data-dir")
    site.boot("alone", alone)
    site.shell("conclavectl --endpoints 127.0.0.1:7400 put greeting hello")
    site.shut_down("alone")

    first = site.take("conclaved --name n1")
    for number in (1, 2, 3):  # each with its own name and addresses
        own = first.replace("--name n1", f"--name n{number}").replace("advertise-client 10.0.0.1", f"advertise-client 10.0.0.{number}")
        site.boot(f"n{number}", own.replace("advertise-peer 10.0.0.1", f"advertise-peer 10.0.0.{number}"),
                  "waiting to start" if number < 3 else "conclaved ready")
    wait_for("all are ready", lambda: all("conclaved ready" in site[name].log() for name in ("n1", "n2")))
    site.shell("conclavectl put greeting hello")
    wait_for("two followers", lambda: site.shell("conclavectl status || true").count("follower") == 2)
    assert site.run("conclavectl --endpoints 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400 status").count("follower") == 2
    site.run("conclavectl status")
    assert "://" in site.shell("conclavectl discovery new --size 3")
    site.shell("conclavectl put old/1 unused")
    assert site.run("conclavectl del --prefix", PREFIX="old/") == "1\n"
    assert site.run("conclavectl compact") == "compacted revision 2\n"
    assert site.run("conclavectl scrub").count(": sound") == 3
    assert "it has no backup; set --backup-to" in site.run("conclavectl doctor", code=1)

    site.shut_down("n3")
    site.shell(f"rm -r {site.data('n3')}")
    site.run("conclavectl --endpoints 10.0.0.1:7400,10.0.0.2:7400 member replace n3")
    site.boot("n3", site.commands["n3"])
    site.await_kinds(n1="voter", n2="voter", n3="voter")
    site.run("conclavectl member list")

    site.boot("n4", site.take("conclaved --name n4"))
    site.await_kinds(n4="voter")
    site.run("conclavectl --endpoints 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400 member update n2")
    site.shut_down("n2")
    moved = site.commands["n2"].replace("--listen-peer 10.0.0.2", "--listen-peer 10.0.0.9").replace("advertise-peer 10.0.0.2", "advertise-peer 10.0.0.9")
    site.boot("n2", moved)
    wait_for("n2 follows", lambda: site.shell("conclavectl --endpoints 10.0.0.2:7400 get greeting --print-value-only || true") == "hello\n")
    # n2 may have handed over to n4, which is to be removed.
    lead_n1 = """conclavectl move-leader n1 >&2; conclavectl status | awk '$4 == "leader" {print $2}'"""
    wait_for("n1 leads", lambda: site.shell(lead_n1) == "n1\n")
    site.run("conclavectl --endpoints 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400 member remove n4")
    wait_for("n4 ends", lambda: not site["n4"].runs())
    site.run("conclavectl move-leader")

    site.boot("s1", site.take("conclaved --standby"))
    site.await_kinds(s1="spare")
    site.run("conclavectl cluster show")
    site.run("conclavectl cluster apply cluster.toml --dry-run")
    site.run("conclavectl cluster apply cluster.toml")

    site.run("conclavectl get --consistency")
    site.run("conclavectl hash")
    site.run("conclavectl health")
    assert site.run("conclavectl upgrade check").startswith("yes")
    assert '"machine_version"' in site.run("conclavectl -w json status")
    assert site.run("conclavectl -w json status --cluster").count('"version"') >= 3
    assert "leader" in site.run("conclavectl status --cluster")
    site.shut_down("s1")
    assert site.run("conclavectl check", DIR=str(site.data("s1"))).endswith("whole\n")
    site.take("conclaved --check")
    site.shell(f"conclaved --check --name s1 --data-dir {site.data('s1')}")
    assert not site.left, f"nothing runs these commands of the page: {sorted(site.left)}"


def main(directory):
    if "CONCLAVE_ALONE" not in os.environ:
        pages.check_namespaces()
        return subprocess.run([*pages.ALONE, sys.executable, __file__, directory], env={**os.environ, "CONCLAVE_ALONE": "1"}, check=False).returncode
    subprocess.run("ip link set lo up && for n in 1 2 3 4 5 9; do ip address add 10.0.0.$n/32 dev lo || exit 1; done", shell=True, check=True)
    with Site(pathlib.Path(directory).resolve()) as site:
        run_page(site)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
