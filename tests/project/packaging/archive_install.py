#!/usr/bin/env python3
"""Installs, upgrades and removes the archive in a scratch root with a read-only /usr.

    archive_install.py BIN_DIR [TEST...]

The root's systemctl only records its calls. tests/machines/archive_test.py runs the units under systemd.
"""
import fcntl
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from harness import TIMEOUT, TestCase, cannot_run, main, require

TREE = pathlib.Path(__file__).resolve().parents[3]
ISOLATED = ["unshare", "--user", "--map-root-user", "--net", "--mount"]
# SCRIPT, in the root's directory. The host's /usr is hidden behind links, so that a test can add files to it or take them away.
ENTER = """set -e; mount --rbind /proc proc; mount --rbind /dev dev; mount --rbind /usr host; mount --bind -o ro usr usr
exec unshare --root . env -i PATH=/usr/local/bin:/usr/bin bash -ec "umask 077; $1" """
# All that the installer may use. Flatcar and Fedora CoreOS have neither Python nor Perl.
COMMANDS = """bash cat chmod cksum cmp comm cp cut dd env find flock grep install ln mkdir mountpoint mv nsenter readlink realpath rm rmdir sed sh
sha256sum sort systemd-sysusers touch unshare xargs""".split()
SYSTEMCTL = """unit=${!#}
case $1 in
  --version) echo "systemd $(</run/version) (test)" ;;
  is-active) [ -e "/run/active/${unit%.service}" ] ;;
  show) echo ActiveState=inactive; echo Job= ;;
  reset-failed) exit 1 ;;
  *) [ ! -e "/run/fail-$1" ] && echo "$*" >>/run/calls ;;
esac"""
UNITS = "etc/systemd/system"
INSTALL, UNINSTALL = "archive/bin/conclavectl setup install", "/opt/conclave/bin/conclavectl setup uninstall"
CREATE = "archive/bin/conclavectl setup create cluster n1=n1.test n2=n2.test n3=n3.test --backup-to /mnt/backup"
BUNDLE = "cluster/machines/n1"


def setUpModule():
    Installation.unpacked = scratch = pathlib.Path(unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="conclave-install-")))
    archive = subprocess.check_output([TREE / "deploy/archive/build_archive.py", TestCase.programs.parent, scratch], text=True).strip()
    subprocess.run(["tar", "-xf", archive, "--strip-components=1"], cwd=scratch, check=True)
    for file in scratch.glob("*.tar.gz*"):
        file.unlink()


class Installation(TestCase):
    def setUp(self):
        super().setUp()
        self.root = self.folder / "root"
        for name in ("dev", "host", "proc", "tmp", "var/opt", "usr/bin", "usr/lib", "usr/local/bin", "run/systemd/system", UNITS):
            (self.root / name).mkdir(parents=True)
        links = {"opt": "var/opt", "bin": "usr/bin", "lib": "usr/lib", "lib64": "host/lib64",
                 **{f"usr/lib/{path.name}": f"/host/lib/{path.name}" for path in pathlib.Path("/usr/lib").glob("*-linux-*")},
                 **{f"usr/bin/{name}": f"/host/bin/{name}" for name in COMMANDS},
                 "usr/bin/sync": "/host/bin/true"}  # it would wait for the writes of all other tests
        for name, target in links.items():
            (self.root / name).symlink_to(target)
        self.write_script("usr/bin/systemctl", SYSTEMCTL)
        self.write("run/version", "252")
        self.write("etc/group", "conclave:x:0:\n")  # a user namespace has only one group
        shutil.copytree(self.unpacked, self.root / "archive", copy_function=self.link_or_copy)

    @staticmethod
    def link_or_copy(source, destination):
        try:
            os.link(source, destination)
        except OSError:
            shutil.copy(source, destination)

    def write(self, path, text):
        file = self.root / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        file.write_text(text)
        return file

    def write_script(self, path, text):
        self.write(path, f"#!/bin/bash\n{text}\n").chmod(0o755)

    def read(self, path):
        return (self.root / path).read_text()

    def shell(self, script, code=0):
        done = subprocess.run([*ISOLATED, "sh", "-c", ENTER, "sh", script], cwd=self.root, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=5 * TIMEOUT)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def files(self, *folders):
        return {str(path.relative_to(self.root)) for folder in folders for path in (self.root / folder).rglob("*") if not path.is_dir()}

    def calls(self):
        """Those of systemctl since the last time."""
        calls = self.read("run/calls").splitlines()
        self.write("run/calls", "")
        return calls

    def assert_refused(self, script, cause):
        def inodes():
            return {file: (self.root / file).lstat().st_ino for file in self.files("etc", "var")}

        before = inodes()
        self.assertIn(cause, self.shell(script, 2))
        self.assertEqual(inodes(), before)


class WholeArchive(Installation):
    def test_one_command_installs_the_programs_and_a_bundle_and_another_removes_the_programs(self):
        self.assertIn(". /etc/profile.d/conclave.sh\nThe previous", self.shell(f"{CREATE}; {INSTALL} {BUNDLE}; rm -r archive"))
        self.assertEqual(self.calls(), ["daemon-reload", "enable --now conclaved"])
        self.assertCountEqual(re.findall(r"^[\w-]+", self.read("etc/passwd"), re.M), ["conclave", "conclave-agent"])
        self.assertEqual({path.stat().st_mode & 0o777 for path in (self.root / "var/opt").rglob("*")}, {0o644, 0o755})
        for shipped in (self.unpacked / "lib/systemd/system").iterdir():
            text = re.sub(r"\A#.*\n|Environment=PATH=/opt/conclave/bin:.*\n", "", self.read(f"{UNITS}/{shipped.name}"))
            self.assertEqual(text.replace("/opt/conclave/", "/usr/"), shipped.read_text())
            self.shell(";".join(f"test -x {path} || ! echo {path}" for path in re.findall(r"/(?:usr|opt)/\S+", text)))
        # Every machine gets both steps, so they must pass without their agents.
        self.shell("for step in /opt/conclave/lib/locksmith/steps.d/*; do for action in gate drain check undrain health accept forget; do\n"
                   "LOCKSMITH_HOST=n2 LOCKSMITH_BOOT=1 $step $action; done; done")
        self.assertRegex(self.shell(f". /etc/profile.d/conclave.sh; conclavectl setup install {BUNDLE}"),
                         r"\AWarning: .* n1.test does not resolve .*\nThe bundle of n1 was already installed")

        self.write("var/lib/conclave/data/log", "")
        kept = self.files("etc", "var/lib") - self.files(UNITS, "etc/profile.d")
        units = sorted(os.listdir(self.root / UNITS))
        self.write(f"{UNITS}/multi-user.target.wants/conclaved.service", "")
        self.shell(UNINSTALL)
        self.assertEqual(self.calls()[-2:], [f"stop {' '.join(units)}", "daemon-reload"])
        self.assertEqual((self.files("etc", "var"), os.listdir(self.root / "opt")), (kept, []))


class SmallArchive(Installation):
    """Copying and checking the other programs would take most of the time."""

    def setUp(self):
        super().setUp()
        shutil.rmtree(self.root / "archive/share/doc")
        self.release({f"bin/{name}": "first" for name in os.listdir(self.root / "archive/bin") if name != "conclavectl"})

    def release(self, changes):
        """Makes the folder another release. None removes a file."""
        for name, text in {**changes, "SHA256SUMS": None}.items():
            file = self.write(f"archive/{name}", text or "")
            if text is None:
                file.unlink()
        self.write("archive/SHA256SUMS", "".join(f"{hashlib.sha256((self.root / file).read_bytes()).hexdigest()}  {file.removeprefix('archive/')}\n"
                                                 for file in sorted(self.files("archive"))))

    def changed_units(self):
        return {f"lib/systemd/system/{unit.name}": unit.read_text() + "# second\n" for unit in (self.root / "archive/lib/systemd/system").iterdir()}

    def test_an_upgrade_restarts_all_but_the_member_and_removes_obsolete_files(self):
        self.shell(INSTALL)
        for unit in ("conclaved", "locksmithd"):
            self.write(f"run/active/{unit}", "")
        self.shell(INSTALL)
        self.assertEqual(self.calls(), ["daemon-reload"] * 2)
        before, step, unit = self.files("etc", "opt"), "lib/locksmith/steps.d/20-discovery", "conclave-discovery-dns.service"
        self.release({**self.changed_units(), "bin/conclaved": "second", step: None, f"lib/systemd/system/{unit}": None})
        with (self.root / "opt/conclave/bin/conclaved").open() as running:
            self.assertIn("conclaved was not restarted", self.shell(INSTALL))
            self.assertEqual((running.read(), self.read("opt/conclave/bin/conclaved")), ("first", "second"))
        self.assertEqual(self.calls(), [f"stop {unit}", "daemon-reload", "restart locksmithd.service"])
        self.assertIn("# second", self.read(f"{UNITS}/conclaved.service"))
        self.assertEqual(before ^ self.files("etc", "opt"), {f"opt/conclave/{step}", f"opt/conclave/lib/systemd/system/{unit}", f"{UNITS}/{unit}"})

    def test_a_repetition_finishes_a_failed_upgrade_or_removal(self):
        self.shell(INSTALL)
        self.write("run/active/locksmithd", "")
        self.release(self.changed_units())
        self.shell(f"touch /run/fail-daemon-reload; {INSTALL}", 1)
        self.assertIn("locksmithd.service did not start again", self.shell(f"mv /run/fail-* /run/fail-restart; {INSTALL}", 1))
        self.assertIn("Restarted locksmithd", self.shell(f"rm /run/fail-*; {INSTALL}"))
        self.assertIn("cannot stop", self.shell(f"touch /run/fail-stop; {UNINSTALL}", 1))
        self.shell(f"rm /run/fail-*; {UNINSTALL}")
        self.assert_refused("archive/bin/conclavectl setup uninstall", "no archive is installed")

    def test_the_administrators_files_outlast_an_upgrade_and_a_removal(self):
        self.shell(f"{INSTALL}; ln -sf /dev/null {UNITS}/conclave-scheduler.service")
        own = {f"{UNITS}/conclaved.service": self.read(f"{UNITS}/conclaved.service") + "# mine\n", f"{UNITS}/locksmithd.service.d/mine.conf": "mine",
               "etc/default/locksmithd": "mine", "opt/conclave/data/log": "mine", "opt/conclave/bin/tool": "mine"}
        for file, text in own.items():
            self.write(file, text)
        self.release(self.changed_units())
        self.assertEqual(re.findall(r"Kept your own \S+/(\S+)\.service;", self.shell(INSTALL)), ["conclave-scheduler", "conclaved"])
        self.shell(UNINSTALL)
        self.assertIn(" conclaved.service", self.calls()[-2])
        self.assertEqual({file: self.read(file) for file in own}, own)
        self.assertEqual(os.readlink(self.root / UNITS / "conclave-scheduler.service"), "/dev/null")

    def test_flatcars_locksmithd_stays_until_the_operator_replaces_it(self):
        for file in ("usr/lib/systemd/system/locksmithd.service", "usr/bin/locksmithctl", "run/active/locksmithd"):
            self.write_script(file, "")
        self.assertIn("Kept the operating system's own locksmithd.service", self.shell(INSTALL))
        self.assertEqual(self.calls(), ["daemon-reload"])
        self.assertEqual(self.shell(". /etc/profile.d/conclave.sh; command -v locksmithctl"), "/opt/conclave/bin/locksmithctl\n")
        # Only a running cluster can add locksmith to a bundle, so the member's keys are given to it.
        self.shell(f"{CREATE}; cd {BUNDLE}/etc/conclave; mv tls/conclaved tls/locksmithd; sed -i s,tls/conclaved,tls/locksmithd,g *.json")
        self.assert_refused(f"/opt/conclave/bin/conclavectl setup install {BUNDLE}", "needs conclave's locksmithd.service")
        self.release(self.changed_units())
        self.shell(f"cp /opt/conclave/lib/systemd/system/locksmithd.service {UNITS}; {INSTALL} {BUNDLE}")
        self.assertIn("# second", self.read(f"{UNITS}/locksmithd.service"))
        self.assertIn("own locksmithd.service may start", self.shell(UNINSTALL))

    def test_a_writable_usr_local_gets_links(self):
        shutil.rmtree(self.root / "usr/local")
        (self.root / "usr/local").symlink_to("../var/usrlocal")
        self.write("var/usrlocal/bin/locksmithctl", "mine")
        self.assertIn("Kept your own /usr/local/bin/locksmithctl", self.shell(f"{INSTALL}; conclavectl setup uninstall"))
        self.assertEqual(self.files("var"), {"var/usrlocal/bin/locksmithctl"})

    def test_with_selinux_the_programs_are_labelled_first(self):
        self.write("sys/fs/selinux/enforce", "1")
        self.assert_refused(INSTALL, "SELinux")
        self.write_script("usr/bin/chcon", 'echo "$*" >>/run/calls')
        self.shell(INSTALL)
        self.assertRegex(self.calls()[0], "^-R -t bin_t bin libexec ")

    def test_an_old_systemd_gets_each_file_of_a_bundle_by_name(self):
        self.assert_refused(f"echo 246 >/run/version; {INSTALL}", "need systemd 247")
        self.shell(f"echo 250 >/run/version; {CREATE}; {INSTALL} {BUNDLE}")
        self.assertEqual(set(re.findall(r"^LoadCredential=tls_.*:/(.*)", self.read(f"{UNITS}/conclaved.service"), re.M)), self.files("etc/conclave/tls"))
        self.assertNotRegex("".join(map(self.read, self.files(UNITS))), "%d|LoadCredential=tls:")

    def test_the_archive_and_the_packages_refuse_each_other(self):
        packaged = self.write("usr/bin/conclaved", "")
        self.assert_refused(INSTALL, "packages are installed")
        packaged.unlink()
        shutil.copy(TREE / "deploy/debian/preinst.in", self.root / "preinst")
        self.assertIn("setup uninstall", self.shell(f"{INSTALL}; sh preinst install", 1))
        self.shell(f"{UNINSTALL}; sh preinst install")

    def test_wrong_input_changes_nothing(self):
        self.shell(f"{CREATE}; {INSTALL}")
        self.assert_refused(f"{INSTALL} cluster", "is not a bundle")
        self.assert_refused(f"{INSTALL} ''", "is empty")
        self.assert_refused("/opt/conclave/bin/conclavectl setup install", "of an unpacked archive")
        other = os.open(self.root / "opt/conclave/.installed", os.O_RDONLY)
        fcntl.flock(other, fcntl.LOCK_EX)
        self.assert_refused(INSTALL, "another installation")
        os.close(other)
        damaged = self.write("archive/bin/locksmithd", "fir")
        self.assert_refused(INSTALL, "bin/locksmithd: FAILED")
        damaged.unlink()
        self.assert_refused(INSTALL, "lacks bin/locksmithd")
        self.write("archive/bin/locksmithd", "first")
        checksums = self.read("archive/SHA256SUMS")
        self.write("archive/SHA256SUMS", "".join(checksums.splitlines(keepends=True)[:-1]))
        self.assert_refused(INSTALL, "SHA256SUMS lacks share/")
        self.write("archive/SHA256SUMS", checksums)
        for name in ("archive/SHA256SUMS", "archive/libexec/conclave/installer"):
            whole = self.read(name)
            self.write(name, "")
            self.assert_refused(INSTALL, "unpack the archive again")
            self.write(name, whole)
        for name in ("cmp", "nsenter"):
            (self.root / "usr/bin" / name).unlink()
        self.assert_refused(INSTALL, "commands first: cmp nsenter")

    def test_a_partly_unpacked_archive_installs_no_bundle(self):
        self.shell(f"{CREATE}; rm -r archive/libexec archive/share")
        self.assert_refused(f"{INSTALL} {BUNDLE}", "lacks libexec/conclave/installer; unpack the archive again")

    def test_only_an_installation_without_a_bundle_goes_back_to_an_older_version(self):
        self.shell(f"{CREATE}; {INSTALL}")
        self.write_script("opt/conclave/bin/conclavectl", "echo conclavectl 100.0.0")
        self.assert_refused(f"{INSTALL} {BUNDLE}", "100.0.0 is installed")
        self.shell(f"{INSTALL}; {INSTALL} {BUNDLE}")

    def test_the_archive_may_be_unpacked_at_the_place_of_its_installation(self):
        self.shell(f"{CREATE}; mv archive /opt/conclave; for _ in 1 2; do /opt/conclave/bin/conclavectl setup install {BUNDLE}; done; {UNINSTALL}")
        self.assertEqual(os.listdir(self.root / "opt"), [])

    def test_another_root_gets_the_files_and_nothing_is_started(self):
        before = self.files("etc", "run", "var")
        self.shell("mv archive 'my földer'; my*/bin/conclavectl setup install --root 'an image'")
        self.assertIn("ExecStart=/opt/conclave/bin/conclaved ", self.read(f"an image/{UNITS}/conclaved.service"))
        self.assertIn("conclave-agent:", self.read("an image/etc/passwd"))
        self.assertEqual(self.files("etc", "run", "var"), before)


if __name__ == "__main__":
    require("systemd-sysusers")
    if subprocess.run([*ISOLATED, "true"]).returncode != 0:
        cannot_run("this system forbids user namespaces")
    main()
