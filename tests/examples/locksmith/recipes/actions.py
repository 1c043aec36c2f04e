#!/usr/bin/env python3
"""The actions that the package ships. actions.py BIN_DIRECTORY [TEST...]

apt and dpkg are real, but work on a directory of the test with packages of its own. systemctl and systemd-run are stand-ins.
"""
import hashlib
import json
import os
import shutil
import subprocess

from harness import TIMEOUT, TestCase, main, wait_for
from recipe import STEPS, FleetTest, Machine

DEPLOY = STEPS.parent
APT_CONFIG = """Dir "{root}";
Dir::State::status "{root}/var/lib/dpkg/status";
Dir::Bin::dpkg "{tools}/dpkg";
DPkg::Path "{tools}:/usr/sbin:/usr/bin:/sbin:/bin";
DPkg::Inhibit-Shutdown "false";
APT::Sandbox::User "";
"""
# A scope's command is the caller's child, and a service's is nobody's.
SYSTEMD_RUN = """echo "$1 $2" >>"$HERE/units"
how=$2
while [ "$1" != -- ]; do shift; done
shift
[ "$how" != --scope ] || exec "$@"
setsid --fork timeout 120 "$@" >/dev/null 2>&1 9>&-"""
# The test does the restart, which it sees in the file `restarts`.
SYSTEMCTL = 'case $1 in try-restart) echo "at $(grep stage "$LOCKSMITHD_SHOW_FILE")" >>"$HERE/restarts" ;; esac'
SLOW_POSTINST = 'touch "$HERE/configuring"; timeout 120 sh -c \'until [ -e "$HERE/go-on" ]; do sleep 0.05; done\''


def write_script(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


def run(command, environment, code=0):
    """Returns the output."""
    ran = subprocess.run(command, env={name: str(value) for name, value in (os.environ | environment).items()}, text=True, stdin=subprocess.DEVNULL,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=TIMEOUT, check=False)
    assert (ran.returncode == 0) == (code == 0), f"{command} exited with code {ran.returncode}:\n{ran.stdout}"
    return ran.stdout.strip()


class Debian:
    """A root directory for apt and dpkg, with a mirror. It begins with version 1 of `app`."""

    def __init__(self, folder):
        self.folder, self.root, self.mirror, self.tools = folder, folder / "root", folder / "mirror", folder / "tools"
        self.index = {}
        for directory in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/dpkg", "var/lib/apt/lists", "var/cache/apt/archives", "var/log/apt",
                          "run/systemd/system", "../mirror", "../state"):
            (self.root / directory).mkdir(parents=True)
        (self.root / "var/lib/dpkg/status").touch()
        (self.root / "etc/apt/sources.list").write_text(f"deb [trusted=yes] copy:{self.mirror} ./\n")
        (folder / "apt.conf").write_text(APT_CONFIG.format(root=self.root, tools=self.tools))
        tools = {"apt-get": f'APT_CONFIG="{folder}/apt.conf" exec /usr/bin/apt-get "$@"',
                 "dpkg": f'PATH=$PATH:/usr/sbin exec /usr/bin/dpkg --root="{self.root}" --log=/dev/null --force-not-root --force-script-chrootless '
                         '--force-unsafe-io "$@"',
                 "dpkg-query": f'exec /usr/bin/dpkg-query --admindir="{self.root}/var/lib/dpkg" "$@"',
                 "sleep": "exec /bin/sleep 0.05", "systemd-run": SYSTEMD_RUN, "systemctl": SYSTEMCTL, "deb-systemd-invoke": 'exec systemctl "$@"'}
        for name, script in tools.items():
            write_script(self.tools / name, script)
        self.environment = {"HERE": folder, "PATH": f"{self.tools}:{os.environ['PATH']}", "STATE_DIRECTORY": folder / "state",
                            "LOCKSMITHD_SENTINEL_FILE": folder / "need", "LOCKSMITHD_SHOW_FILE": folder / "state.json"}
        self.publish("app", 1, files={"etc/app.conf": "# 1"})
        self.install("app")

    def publish(self, name, version, depends="", postinst="", files=None):
        tree, package = self.folder / f"{name}-{version}", self.mirror / f"{name}-{version}.deb"
        for file, text in {"DEBIAN/postinst": postinst, **(files or {})}.items():
            write_script(tree / file, text)
        control = f"Package: {name}\nVersion: {version}\nArchitecture: all\nMaintainer: test\nDescription: test\n" + (depends and f"Depends: {depends}\n")
        (tree / "DEBIAN/control").write_text(control)
        (tree / "DEBIAN/conffiles").write_text("".join(f"/{file}\n" for file in files or {} if file.startswith("etc/")))
        (tree / "DEBIAN").chmod(0o755)
        run(["dpkg-deb", "--root-owner-group", "-Znone", "--build", tree, package], {})
        content = package.read_bytes()
        self.index[name, version] = f"{control}Filename: ./{package.name}\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n"
        self.write_index()

    def write_index(self):
        (self.mirror / "Packages").write_text("\n".join(self.index.values()))
        # apt would take an index from the same second for unchanged.
        for file in (self.root / "var/lib/apt/lists").glob("*Packages*"):
            file.unlink()

    def install(self, name):
        run(["sh", "-c", f"apt-get update && apt-get --yes install {name}"], self.environment)

    def packages(self):
        lines = run(["dpkg-query", "--show", "--showformat=${Package}=${Version} ${db:Status-Status}\n"], self.environment).splitlines()
        return [line.removesuffix(" installed") for line in lines]

    def call(self, *words, code=0, boot=1):
        """Calls the action without the daemon, and returns the line that locksmithd would show."""
        return run([DEPLOY / "actions/apt-upgrade", *words], {**self.environment, "LOCKSMITH_BOOT": boot}, code).rpartition("\n")[2]


class AptUpgrade(TestCase):
    def setUp(self):
        super().setUp()
        self.debian = Debian(self.folder)

    def test_it_asks_nothing_and_a_revert_undoes_only_what_it_did(self):
        debian, settings = self.debian, self.debian.root / "etc/app.conf"
        settings.write_text("mine")
        debian.publish("library", 1)
        debian.publish("app", 2, "library", '[ "$DEBIAN_FRONTEND" = noninteractive ] && [ ! -e /proc/self/fd/9 ]', {"etc/app.conf": "# 2"})
        self.assertEqual(debian.call("apply"), "packages upgraded or added: 2")
        self.assertEqual((debian.packages(), settings.read_text()), (["app=2", "library=1"], "mine"))
        debian.publish("editor", 1)
        debian.install("editor")
        self.assertEqual(debian.call("revert"), "the packages are as before the upgrade")
        self.assertEqual((debian.packages(), settings.read_text()), (["app=1", "editor=1"], "mine"))
        self.assertEqual((self.folder / "units").read_text(), "--quiet --scope\n" * 2)
        self.assertFalse((self.folder / "need").exists())

    def test_a_revert_fails_if_apt_no_longer_has_the_old_version(self):
        del self.debian.index["app", 1]
        self.debian.publish("app", 2)
        self.debian.call("apply")
        self.assertRegex(self.debian.call("revert", code=1), "nothing was reverted: .*'1' for 'app.*' was not found")
        self.assertEqual(self.debian.packages(), ["app=2"])

    def test_a_revert_removes_nothing_that_was_installed_later(self):
        self.debian.publish("app", 2)
        self.debian.call("apply")
        self.debian.publish("plugin", 1, "app (>= 2)")
        self.debian.install("plugin")
        self.assertEqual(self.debian.call("revert", code=1), "nothing was reverted, because apt would also remove plugin")
        self.assertEqual(self.debian.packages(), ["app=2", "plugin=1"])

    def test_a_package_that_cannot_be_configured_is_reverted(self):
        self.debian.publish("app", 2, postinst="exit 1")
        self.debian.call("apply", code=1)
        self.assertEqual(self.debian.packages(), ["app=2 half-configured"])
        self.debian.call("revert")
        self.assertEqual(self.debian.packages(), ["app=1"])

    def test_a_revert_after_a_power_failure_repairs_dpkg_and_asks_for_a_reboot(self):
        self.debian.publish("app", 2, postinst='[ -e "$HERE/died" ] || { touch "$HERE/died"; kill -KILL $PPID; }')
        self.debian.call("apply", code=1)
        (self.folder / "state/apt-upgrade/after").unlink()
        self.assertIn("needs another reboot", self.debian.call("revert", boot=2))
        self.assertEqual((self.debian.packages(), (self.folder / "need").exists()), (["app=1"], True))

    def test_a_failure_before_dpkg_does_not_revert_the_upgrade_before(self):
        self.debian.publish("app", 2)
        self.debian.call("apply")
        self.assertEqual(self.debian.call("apply", "--purge", code=1), "apt-upgrade takes no argument, but got '--purge'")
        self.assertEqual(self.debian.call("revert", "--purge"), "no package was changed")
        shutil.rmtree(self.debian.mirror)
        self.assertEqual(self.debian.call("apply", code=1), "apt-get update failed 3 times, so nothing was upgraded")
        self.assertEqual((self.debian.call("revert"), self.debian.packages()), ("no package was changed", ["app=2"]))


class AptUpgradeUnderTheDaemon(FleetTest):
    def setUp(self):
        super().setUp()
        self.machine = Machine(self, "a")
        self.debian = Debian(self.machine.folder)
        self.machine.environment |= {**self.debian.environment, "PATH": f"{self.debian.tools}:{self.machine.environment['PATH']}"}
        (self.machine.actions / "apt-upgrade").symlink_to(DEPLOY / "actions/apt-upgrade")
        self.addCleanup(self.machine.touch, "go-on")

    def start_run(self, *flags):
        self.machine.flags = list(flags)
        self.machine.start_daemon()
        wait_for("the daemon reports", lambda: "idle" in self.locksmithctl("machines").stdout)
        self.locksmithctl("run", "apt-upgrade", "--all")

    def await_result(self, progress):
        def result():
            return json.loads(self.cluster.ctl("get", "/conclave/reboot/web//result/id-a", "--print-value-only").stdout or "{}")

        wait_for(f"the result is {progress}", lambda: result().get("progress") == progress, details=lambda: (result(), self.machine.state()))
        return result()

    def check_dpkg_finishes_before_the_revert(self):
        self.machine.await_state("waiting for dpkg to finish", stage="acting")
        self.machine.touch("go-on")
        failure = self.await_result("reverted")["failure"]
        self.assertEqual((self.machine.has("configured"), self.debian.packages()), (True, ["app=1"]))
        return failure

    def test_dpkg_outlives_the_hook_timeout(self):
        self.debian.publish("app", 2, postinst=f'{SLOW_POSTINST} && touch "$HERE/configured"')
        self.start_run("--hook-timeout=15s")
        self.assertIn("apply", self.check_dpkg_finishes_before_the_revert())

    def test_dpkg_outlives_the_daemon(self):
        self.debian.publish("app", 2, postinst=f'{SLOW_POSTINST} && touch "$HERE/configured"')
        self.start_run()
        wait_for("dpkg runs", lambda: self.machine.has("configuring"), details=self.machine.state)
        self.others.kill(self.machine.daemon)
        self.machine.start_daemon()
        self.assertIn("was interrupted", self.check_dpkg_finishes_before_the_revert())

    def publish_locksmith(self, postinst):
        """Version 2 is an upgrade of a package with the shipped scripts."""
        files = {"usr/libexec/conclave-locksmith/after-action": (DEPLOY / "after-action").read_text(),
                 "etc/needrestart/restart.d/locksmithd.service": (DEPLOY / "needrestart-hook").read_text()}
        shipped = (DEPLOY.parents[2] / "deploy/debian/postinst.in").read_text().replace("@UNITS@", "locksmithd.service").replace("@USERS@", "")
        self.debian.publish("conclave-locksmith", 1, postinst=shipped, files=files)
        self.debian.install("conclave-locksmith")
        self.debian.publish("conclave-locksmith", 2, postinst=f"{shipped}\n{postinst}", files=files)

    def restarts(self):
        return (self.machine.folder / "restarts").read_text().splitlines() if self.machine.has("restarts") else []

    def test_its_own_package_and_needrestart_restart_the_daemon_after_the_action(self):
        self.publish_locksmith(f'"$DPKG_ROOT/etc/needrestart/restart.d/locksmithd.service"; {SLOW_POSTINST}')
        self.machine.add_step("10-health", '[ "$1" != health ] || [ -e "$HERE/healthy" ]')
        self.start_run()
        wait_for("dpkg runs", lambda: self.machine.has("configuring"), details=self.machine.state)
        self.assertEqual(self.restarts(), [])
        self.machine.touch("go-on")
        wait_for("both have restarted the daemon", lambda: len(self.restarts()) == 2, details=self.machine.state)
        self.assertNotRegex("".join(self.restarts()), "acting|checking")
        self.assertEqual(self.holders(), ["a"])
        self.others.kill(self.machine.daemon)
        self.machine.touch("healthy")
        self.machine.start_daemon()
        self.await_result("done")
        # Without an action there is nothing to wait for.
        run([self.debian.root / "etc/needrestart/restart.d/locksmithd.service"], {**self.debian.environment, "DPKG_ROOT": self.debian.root})
        self.assertEqual((len(self.restarts()), self.debian.packages()), (3, ["app=1", "conclave-locksmith=2"]))

    def test_the_reboot_that_an_upgrade_needs_follows_in_the_same_slot(self):
        self.publish_locksmith('touch "$HERE/need"')
        self.start_run()
        self.machine.await_reboot_request()
        self.assertEqual(self.restarts(), [])
        self.machine.reboot()
        self.await_result("done")
        self.assertEqual([event for _, event in self.events()].count("return"), 1)
        wait_for("the waiting restart ends", self.restarts)


class Restart(TestCase):
    SYSTEMCTL = """case $1/$3/$5 in
  show/--property=Id/*) echo "${5%.service}.service" ;;
  show/--property=LoadState/typo) echo not-found ;;
  show/--property=LoadState/*) echo loaded ;;
  show/--property=ActiveState/stopped) echo inactive ;;
  show/*) echo active ;;
  *) printf '[%s]' "$@" >>"$HERE/calls"; [ "$4" != broken ] || { echo "Job for broken.service failed"; exit 1; } ;;
esac"""

    def setUp(self):
        super().setUp()
        write_script(self.folder / "systemctl", self.SYSTEMCTL)
        (self.folder / "calls").touch()

    def call(self, *words, code=0):
        return run([DEPLOY / "actions/restart", *words], {"HERE": self.folder, "PATH": f"{self.folder}:{os.environ['PATH']}"}, code)

    def test_it_restarts_the_unit_and_does_not_claim_to_undo_that(self):
        unit = r"web@blue\x2d1.service"
        self.call("apply", unit)
        self.assertIn("cannot be undone", self.call("revert", unit, code=1))
        self.assertEqual((self.folder / "calls").read_text(), f"[--no-ask-password][restart][--][{unit}]")
        self.assertEqual(self.call("apply", "broken", code=1), "Job for broken.service failed")

    def test_it_restarts_nothing_but_one_running_unit(self):
        refusals = {"": "name a unit with --arg", "typo": "the unit typo is not-found", "locksmithd": "a restart of locksmithd would interrupt this action",
                    **{text: f"'{text}' is not the name of a unit" for text in ("--all", "-H", "web*", "web db", "$(date)", "/dev/sda")}}
        for argument, cause in refusals.items():
            self.assertEqual(self.call("apply", argument, code=1), cause)
            self.assertEqual(self.call("revert", argument), "nothing was restarted")
        self.assertEqual(self.call("apply", "stopped", code=1), "the unit stopped is not running")
        self.assertEqual((self.folder / "calls").read_text(), "")


if __name__ == "__main__":
    main()
