#!/usr/bin/env python3
"""fleet.py BIN_DIRECTORY: runs the commands of start/production.md and then of use/fleet.md, as they stand there, up to a reboot.

Each machine is a set of namespaces with its own address, host name, processes, /etc, /run and /var/lib. fleet_commands.py stands in
for apt and systemctl.
"""
import os
import re
import shutil
import subprocess
import sys

import page as pages
from harness import Group, require, wait_for

# The clone gets a second place, because it may lie below /mnt or /var/lib. The first process is the reader's web service.
BOOT = """cd "$1"; hostname "$2"
mount -t tmpfs run /run; mount --mkdir --rbind "$TREE" /run/tree; mount --mkdir --rbind "$PROGRAMS" /run/programs
mount --bind lib /var/lib; mount --bind ../share /mnt; mount --bind etc /etc
cat /proc/sys/kernel/random/uuid >/run/boot-id
systemctl default
echo booted
exec /usr/bin/python3 -m http.server 8080 --directory www 2>/dev/null"""


class Machine:
    def __init__(self, site, name, number):
        self.site, self.name, self.address = site, name, f"10.0.0.{number}"
        self.folder = site.directory / name
        for directory in ("etc/default", "etc/units", "etc/steps.d", "etc/ssl", "lib", "www"):
            (self.folder / directory).mkdir(parents=True)
        # A user namespace has only one user.
        files = {"etc/passwd": "root:x:0:0::/:/bin/sh", "etc/group": "conclave:x:0:", "etc/machine-id": f"{number:032x}", "www/health": name,
                 "etc/hosts": f"127.0.0.1 localhost {name}", "etc/ssl/openssl.cnf": ""}
        for file, text in files.items():
            (self.folder / file).write_text(text + "\n")
        shell(f"""ip netns add {name}; ip link add {name} type veth peer name eth0 netns {name}; ip link set {name} master lan up
                  ip -n {name} address add {self.address}/24 dev eth0; ip -n {name} link set eth0 up; ip -n {name} link set lo up""")
        self.boot()

    def boot(self):
        self.init = self.site.spawn(self.name, ["nsenter", f"--net=/run/netns/{self.name}", "unshare", "--uts", "--pid", "--kill-child", "--mount-proc",
                                                "sh", "-ec", BOOT, "boot", self.folder, self.name])
        wait_for(f"{self.name} boots", lambda: self.init.check_runs() and "booted" in self.init.output())

    def reboot(self):
        request = self.folder / "lib/reboot-now"
        wait_for(f"{self.name} requests its reboot", request.exists)
        request.unlink()
        self.site.kill(self.init)
        wait_for("its ports are free", lambda: not shell(f"nsenter --net=/run/netns/{self.name} ss -Hltn"))
        self.boot()

    def run(self, script, folder=""):
        """Puts this machine's name and address into the first line, as the pages tell the reader to."""
        script = re.sub(r"^(name=n1 )?address=10.0.0.1\n", f"name={self.name} address={self.address}\n", script)
        enter = ["nsenter", f"--target={self.init.pid}", "--mount", "--uts", "--net", f"--pid=/proc/{self.init.pid}/ns/pid_for_children"]
        return shell(f"cd '{self.folder / folder}'\n{script}", enter)


def shell(script, enter=()):
    done = subprocess.run([*enter, "bash", "-eo", "pipefail", "-c", script], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, f"exit code {done.returncode} of:\n{script}\n{done.stdout}{done.stderr}"
    return done.stdout


def blocks(page):
    return ["\n".join(lines) for _, _, lines in pages.blocks((pages.TREE / "docs" / page).read_text(encoding="utf-8"))]


def follow_production_page(site, members):
    secrets, start, check = blocks("start/production.md")
    shell(f"mkdir '{site.directory}/own'; cd '{site.directory}/own'\n{secrets}")
    for machine in members:
        shutil.copytree(site.directory / "own" / machine.name, machine.folder / "secrets")
        machine.run(start, "secrets")
    assert "it works" in members[0].run(check)


def follow_fleet_page(members, balancer):
    users, programs, service, balance, check, enable, reboot = blocks("use/fleet.md")
    n1, n2, n3 = members
    n1.run(users)
    login = "".join(re.findall(r"^export .*\n", users, re.M))
    for machine in (n2, n3, balancer):
        shutil.copytree(n1.folder / "fleet", machine.folder / "fleet")
    for machine in members:
        machine.run(programs, "fleet")
        machine.run(service)
    balancer.run(balance, "fleet")
    for machine in (*members, balancer):
        shutil.rmtree(machine.folder / "fleet")

    def await_serving(*machines):
        requests = "for _ in 1 2 3 4 5 6; do curl -s -H 'Host: web' http://10.0.0.4/health || true; done"
        names = {machine.name for machine in machines}
        wait_for(f"the balancer uses {names}", lambda: set(n1.run(requests).split()) == names)

    def await_listing(pattern):
        wait_for(f"locksmithctl shows {pattern}", lambda: re.search(pattern, n3.run("locksmithctl machines || true")), details=lambda: n3.run("locksmithctl machines"))

    await_serving(*members)
    assert re.search(r"^web\s+3\b", n1.run(login + check), re.M)
    for machine in members:
        machine.run(enable)
    await_listing(r"(?s)n1.*n2.*n3")

    # With one instance out, the page's minimum must hold the reboot back.
    n1.run(login + "conclave-discovery maintenance start n1")
    n1.run(login + "conclavectl move-leader n2")  # locksmithd has more to do on the leader's machine
    n3.run(reboot)
    await_listing(r"n2.*service web")
    n1.run(login + "conclave-discovery maintenance end n1")
    await_serving(n1, n3)
    n2.reboot()
    await_listing(r"n2 .*idle")
    await_serving(*members)
    n1.run(login + "conclavectl health; curl --fail --cacert $CONCLAVE_CACERT https://10.0.0.1:7402/ui")
    for machine in (*members, balancer):
        denied = re.findall(r".*permission denied.*", machine.init.log())
        assert not denied, f"a role lacks a grant on {machine.name}: {denied}"


def main(directory):
    if "CONCLAVE_ALONE" not in os.environ:
        require("haproxy", "curl")
        pages.check_namespaces()
        environment = {name: value for name, value in os.environ.items() if name.startswith(("PYTHON", "TMPDIR"))}
        return subprocess.run([*pages.ALONE, sys.executable, __file__, directory], env={**environment, "CONCLAVE_ALONE": "1"}, check=False).returncode
    with Group() as site:
        os.environ["PATH"] = f"{site.directory}/bin:/run/programs:/usr/sbin:/usr/bin:/sbin:/bin"
        os.environ |= {"TREE": str(pages.TREE), "PROGRAMS": os.path.abspath(directory)}
        shell(f"""cd '{site.directory}'; mkdir -p bin share/backup/conclave; ln -s /bin/true bin/useradd
                  mount -t tmpfs run /run; ip link add lan type bridge; ip link set lan up""")
        for name in ("apt", "systemctl"):
            (site.directory / "bin" / name).write_text(f"#!/bin/sh\nexec {sys.executable} /run/tree/tests/project/docs/fleet_commands.py {name} \"$@\"\n")
            (site.directory / "bin" / name).chmod(0o755)
        *members, balancer = (Machine(site, name, number) for number, name in enumerate(("n1", "n2", "n3", "lb"), 1))
        follow_production_page(site, members)
        follow_fleet_page(members, balancer)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
