#!/usr/bin/env python3
"""fleet.py BIN_DIRECTORY: runs the commands of start/production.md, both setup.md and use/fleet.md, as they stand there, up to a reboot.

Each machine is a set of namespaces with its own address, host name, processes, /etc, /run and /var/lib. fleet_commands.py stands in
for apt and systemctl. A block with "#>" lines must print what they show, by the rules of page.py.
"""
import os
import re
import shutil
import subprocess
import sys

import page as pages
from harness import Group, eventually, require, wait_for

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

    def run(self, script):
        """Returns the output of a script, after comparing it with the script's "#>" lines if it has any."""
        if "\n#>" not in script:
            return self.execute(script)
        steps = pages.steps_of(1, "", script.splitlines())
        files = [step.output_file(self.folder) for step in steps]
        self.execute("".join(f"{{ {step.command}}} >'{file}' 2>&1 || {{ cat '{file}'; exit 1; }}\n" for step, file in zip(steps, files)))
        for step in steps:
            mismatch = pages.output_mismatch(step, self.folder)
            assert not mismatch, f"{self.name}: {step.command}{mismatch}"
        return "".join(file.read_text() for file in files)

    def execute(self, script: str) -> str:
        enter = ["nsenter", f"--target={self.init.pid}", "--mount", "--uts", "--net", f"--pid=/proc/{self.init.pid}/ns/pid_for_children"]
        return shell(f"cd '{self.folder}'\n{script}", enter)


class Operator(Machine):
    """The reader's own machine, which has the setup directory."""

    def as_root(self, script):
        return self.run("export CONCLAVE_CONNECTION=$PWD/cluster/connection.toml\n" + script)

    def fails(self, command, cause):
        printed = self.run(f"! {command} 2>&1")
        assert cause in printed, printed

    def deliver(self, machines, script="conclavectl setup install bundle && rm -r bundle"):
        for machine in machines:
            shutil.copytree(self.folder / "cluster/machines" / machine.name, machine.folder / "bundle")
            machine.run(script + "\ntest ! -e bundle")

    def check_revoked(self, folder, members):
        for member in members:
            put = f"! conclavectl --connection {folder} --endpoints {member.address}:7400 --timeout 300ms put k v 2>&1"
            wait_for(f"{member.name} names the revocation", lambda put=put: "revoked" in self.run(put))

    def await_healthy(self):
        def diagnosis():
            return self.as_root("conclavectl doctor 2>&1 || true")
        wait_for("the doctor is content", lambda: "Healthy" in diagnosis(), details=diagnosis)


def shell(script, enter=()):
    done = subprocess.run([*enter, "bash", "-eo", "pipefail", "-c", script], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, f"exit code {done.returncode} of:\n{script}\n{done.stdout}{done.stderr}"
    return done.stdout


def blocks(page):
    return ["\n".join(lines) for _, _, lines in pages.blocks((pages.TREE / "docs" / page).read_text(encoding="utf-8"))]


def follow_production_page(own, members):
    _, packages, create, install, check, user, renew, revoke = blocks("start/production.md")
    for machine in members:
        machine.run(packages)
    own.run(create)
    own.fails("conclavectl setup install cluster/machines/n1", "does not have the address 10.0.0.1")
    own.deliver(members, install)
    assert "Healthy" in own.run(check)
    assert "it works" in own.as_root(user)
    assert own.as_root("conclavectl user show shop").split()[-4:] == ["KEYS", "shop", "readwrite", "shop/..."]

    own.as_root("conclavectl user add n1 --no-password; conclavectl user grant n1 root; conclavectl role add admin")
    member = "cluster/machines/n1/etc/conclave/tls/conclaved/member"
    own.fails(f"conclavectl --connection cluster/connection.toml --cert {member}.pem --key {member}.key put k v", "unauthenticated")
    own.fails("conclavectl setup user cluster admin", "did not make")
    own.run("openssl s_client -connect 10.0.0.1:7401 -cert cluster/users/shop/client.pem -key cluster/users/shop/client.key -quiet || true")
    members[0].init.await_output("none of the allowed common names")

    own.run("cp -r cluster/users/shop first-year\n" + renew)
    own.deliver(members, install)
    assert own.run(f"cat {member}.pem") in own.run("openssl s_client -connect 10.0.0.1:7400 || true")
    put = "conclavectl --connection first-year/connection.toml put k v"
    own.run(put)
    own.run(revoke)
    own.check_revoked("first-year", members)
    own.deliver(members[:2], install)
    missed = own.as_root("! conclavectl doctor")
    assert re.findall(r"(n\d) lacks its newest bundle", missed) == ["n3"], missed
    own.deliver(members[2:], install)
    assert "it works" in own.as_root(user)


def follow_setup_page(own, members, n4):
    add, remove, add_operator, _, _ = blocks("operate/setup.md")
    aliases, new_ca, password, backup_key, replace = blocks("reference/setup.md")
    own.run(add_operator)
    n4.run(blocks("start/production.md")[1])
    own.as_root(aliases + "\n" + add)
    own.deliver(members)
    own.fails("conclavectl --connection cluster doctor", "n4 is a member in the inventory, but not in the cluster")
    for risk in "old-bundles", "fewer-voters":
        eventually(f"the doctor accepts {risk}", lambda risk=risk: own.as_root(f"conclavectl doctor --accept {risk}"))
    own.deliver([n4])
    own.run("curl --fail --cacert cluster/ca.pem --connect-to ::10.0.0.2: https://conclave.example.com:7402/version")
    wait_for("n4 votes", lambda: re.search(r"n4 .*voter", own.as_root("conclavectl member list")))
    own.as_root("conclavectl health; conclavectl move-leader n1\n" + remove)
    own.deliver(members)

    steps = new_ca.splitlines()
    for step, following in zip(steps, [*steps[1:], None]):
        own.as_root(step)
        own.deliver(members[:2])
        if following:
            own.fails(following.partition("#")[0], "if a member is down: n3: ")
        own.deliver(members[2:])
        own.run("conclavectl --connection cluster/users/shop/connection.toml put k new")

    own.as_root(password + "\n" + backup_key)
    own.deliver(members, replace)
    own.await_healthy()
    for number, key in (1, "backup-old.key"), (2, "backup.key"):
        own.run(f"conclave-restore --from /mnt/backup/conclave/{number} --key-file cluster/{key}")


def check_logins(own):
    """The table "What one machine can do to the others". Each of its logins tries each action, with a folder that its machine has."""
    scheduler = "/conclave/scheduler/main//"
    actions = {
        "conclave-scheduler submit --wait -- true": {"scheduler"},
        "conclave-scheduler schedule add yearly-$$ --cron '0 0 29 2 *' -- true": {"scheduler"},
        f"conclavectl del {scheduler}spec/none": {"scheduler"},
        f"conclavectl del {scheduler}leader/none": {"scheduler"},
        "conclave-scheduler list": {"scheduler", "agent@scheduler"},
        f"conclavectl del {scheduler}job/none": {"scheduler", "agent@scheduler"},
        f"conclavectl del {scheduler}drain/none": {"scheduler", "agent@scheduler"},
        "locksmithctl pause && locksmithctl resume": {"locksmith"},
        "conclavectl del /conclave/action/none": set(),
        "conclavectl del /conclave/service/pay//none": {"discovery"},
        "conclave-discovery ls": {"discovery", "balancer"},
        "conclave-discovery maintenance start n1 && conclave-discovery maintenance end n1": set(),
        "conclavectl del /conclave/setup/none": set(),
        "conclavectl role add revoked:none": set(),
    }
    folders = {"root": "cluster", **{login: f"cluster/machines/{machine}/etc/conclave/tls/{unit}" for login, machine, unit in (
        ("scheduler", "n2", "conclave-scheduler"), ("agent@scheduler", "n2", "conclave-scheduler-agent"), ("locksmith", "n2", "locksmithd"),
        ("discovery", "n2", "conclave-discovery-agent"), ("balancer", "lb", "conclave-discovery-render"))}}
    assert list(folders) == re.findall(r"^\| `(\S+)` \| `", (pages.TREE / "docs/use/fleet.md").read_text(encoding="utf-8"), re.M)
    for login, folder in folders.items():
        for action, allowed in actions.items():
            command = f"(export CONCLAVE_CONNECTION={folder}; {action})"
            if login in {"root", *allowed}:
                own.run(command)
            else:
                own.fails(command, "permission denied")


def deploy_without_root(own, members, action, add_operator, script, by_hand):
    for machine in members:
        machine.run("mkdir -p /var/lib/web/releases/1.4; ln -s releases/1.3 /var/lib/web/current")
        # The machines share /srv with the host, and their web service is no unit.
        machine.run(action.replace("/srv/web", "/var/lib/web").replace("systemctl restart web", "true"))
    own.run(add_operator)
    own.run("cp -a cluster/users/deploy .; locksmithctl --connection deploy group set trial=0s")
    own.run(script)
    assert [machine.run("readlink /var/lib/web/current") for machine in members] == ["releases/1.4\n"] * len(members)
    own.run(by_hand)


def follow_fleet_page(own, members, balancer):
    add, programs, service, balance, dns, check, enable, request, waiting, resume, finished, *deploy = blocks("use/fleet.md")
    n1, n2, n3 = members
    login = "".join(re.findall(r"^export .*\n", check, re.M))
    own.as_root(add)
    own.deliver(members, programs + "\n" + service)
    own.deliver([balancer], balance + "\n" + dns)
    assert "write" not in own.as_root("conclavectl user show balancer")

    def await_serving(*machines):
        requests = "for _ in 1 2 3 4 5 6; do curl -s -H 'Host: web' http://10.0.0.4/health || true; done"
        names = {machine.name for machine in machines}
        wait_for(f"the balancer uses {names}", lambda: set(n1.run(requests).split()) == names)

    def await_listing(pattern):
        wait_for(f"locksmithctl shows {pattern}", lambda: re.search(pattern, n3.run("locksmithctl machines || true")), details=lambda: n3.run("locksmithctl machines"))

    await_serving(*members)
    lookup = "dig @10.0.0.4 +short web.service.conclave. || true"
    wait_for("DNS has all instances", lambda: set(n1.run(lookup).split()) == {machine.address for machine in members})
    n1.run(check)
    for machine in members:
        machine.run(enable)
    await_listing(r"(?s)n1.*n2.*n3")
    n3.run(request)
    eventually("n2 waits for the end of the pause", lambda: n3.run(waiting))

    # With one instance out, the page's minimum must hold the reboot back.
    n1.run(login + "conclave-discovery maintenance start n1")
    n1.run(login + "conclavectl move-leader n2")  # locksmithd has more to do on the leader's machine
    n3.run(resume)
    await_listing(r"n2.*service web")
    n1.run(login + "conclave-discovery maintenance end n1")
    await_serving(n1, n3)
    n2.reboot()
    eventually("n2 has finished its reboot", lambda: n3.run(finished))
    await_serving(*members)
    n1.run(login + "conclavectl health; curl --fail --cacert /etc/conclave/tls/conclaved/ca.pem https://10.0.0.1:7402/ui")
    deploy_without_root(own, members, *deploy)

    own.run("conclavectl setup renew cluster")
    own.await_healthy()  # the installed certificates are far from their end
    own.run("conclavectl setup new-ca cluster trust")
    assert "lb lacks its newest bundle" in own.as_root("! conclavectl doctor")
    own.deliver([balancer])
    balancer.run("cmp /etc/conclave/tls/conclave-discovery-render/client.pem /run/credentials/conclave-discovery-render.service/tls_client.pem")

    check_logins(own)

    # Without root's login in the shell, each step has only its own program's rights.
    n1.run("echo LOCKSMITHD_STEPS_DIR=/etc/steps.d >>/etc/default/locksmithd")
    n3.run("cd /run; kill $(cat locksmithd.pid); kill -INT $(paste conclave-*-agent.pid)")

    def forget():
        forgotten = n1.run("locksmithctl forget n3")
        assert re.findall(r"^step (\S+): .*n3", forgotten, re.M) == ["10-scheduler", "20-discovery"], forgotten

    eventually("all three programs forget n3", forget)
    for machine in (*members, balancer):
        denied = re.findall(r".*permission denied.*", machine.init.log())
        assert not denied, f"a role lacks a grant on {machine.name}: {denied}"


def follow_pages(site):
    require("haproxy", "curl", "dig")
    *members, balancer, n4 = (Machine(site, name, number) for number, name in enumerate(("n1", "n2", "n3", "lb", "n4"), 1))
    own = Operator(site, "own", 100)
    follow_production_page(own, members)
    follow_setup_page(own, members, n4)
    follow_fleet_page(own, members, balancer)


def main(story):
    """Starts the calling script again in namespaces of its own, and there calls story(site)."""
    if "CONCLAVE_ALONE" not in os.environ:
        pages.check_namespaces()
        environment = {name: value for name, value in os.environ.items() if name.startswith(("PYTHON", "TMPDIR"))}
        return subprocess.run([*pages.ALONE, sys.executable, *sys.argv], env={**environment, "CONCLAVE_ALONE": "1"}, check=False).returncode
    with Group() as site:
        os.environ["PATH"] = f"{site.directory}/bin:/run/programs:/usr/sbin:/usr/bin:/sbin:/bin"
        os.environ |= {"TREE": str(pages.TREE), "PROGRAMS": os.path.abspath(sys.argv[1]), "CONCLAVECTL_TIMEOUT": "1m"}
        shell(f"""cd '{site.directory}'; mkdir -p bin share/backup/conclave; ln -s /bin/true bin/useradd
                  mount -t tmpfs run /run; ip link add lan type bridge; ip link set lan up""")
        for name in ("apt", "systemctl"):
            (site.directory / "bin" / name).write_text(f"#!/bin/sh\nexec {sys.executable} -IS /run/tree/tests/project/docs/fleet_commands.py {name} \"$@\"\n")
            (site.directory / "bin" / name).chmod(0o755)
        story(site)
    return 0


if __name__ == "__main__":
    sys.exit(main(follow_pages))
