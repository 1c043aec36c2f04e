#!/usr/bin/env python3
"""install_test.py TREE: ./dev leaves no new service started or enabled, and changes none that the machine had.

The real dpkg installs packages into a scratch root. Their scripts make the links that enable a service, and note if they could start it.
"""
import os
import subprocess

from harness import TestCase, main

UNIT = "[Service]\nExecStart=/bin/true\n[Install]\nWantedBy=multi-user.target\n"
POSTINST = """#!/bin/sh -e
name=$DPKG_MAINTSCRIPT_PACKAGE
[ -e "$DPKG_ROOT/etc/systemd/system/multi-user.target.wants/$name.service" ] ||
  ln -s "$DPKG_ROOT/lib/systemd/system/$name.service" "$DPKG_ROOT/etc/systemd/system/multi-user.target.wants/"
ln -sf "../init.d/$name" "$DPKG_ROOT/etc/rc2.d/S01$name"
for helper in invoke-rc.d deb-systemd-invoke; do
  [ "$(command -v $helper)" -ef /bin/true ] || touch "$DPKG_ROOT/$name.started"
done
[ $name != broken ]
"""
APT_GET = """#!/bin/bash
[[ $1 == install && $* != *--simulate* ]] || exit 0
for word; do
  case $word in DPkg::Path=*) PATH=${word#*=} ;; *.deb) files+=("$word") ;; esac
done
exec dpkg --force-not-root,script-chrootless,bad-path --root "$DPKG_ROOT" --log /dev/null --install "${files[@]}"
"""


def write(file, text):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.parent.chmod(0o755)
    file.write_text(text)
    file.chmod(0o755)


class Install(TestCase):
    def setUp(self):
        super().setUp()
        self.root = self.folder / "root"
        self.wants = self.root / "etc/systemd/system/multi-user.target.wants"
        for folder in (self.wants, self.root / "etc/rc2.d"):
            folder.mkdir(parents=True)
        write(self.root / "var/lib/dpkg/status", "")
        write(self.folder / "bin/apt-get", APT_GET)
        self.environment = {**os.environ, "DPKG_ROOT": str(self.root), "PATH": f"{self.folder}/bin:{os.environ['PATH']}"}
        subprocess.run(["apt-get", "install", self.package("old")], env=self.environment, check=True)
        (self.root / "old.started").unlink()

    def package(self, name):
        control = f"Package: {name}\nVersion: 1\nArchitecture: all\nMaintainer: conclave\nDescription: a service\n"
        for file, text in {"DEBIAN/control": control, "DEBIAN/postinst": POSTINST, f"lib/systemd/system/{name}.service": UNIT, f"etc/init.d/{name}": ""}.items():
            write(self.folder / name / file, text)
        subprocess.run(["dpkg-deb", "--build", self.folder / name], check=True)
        return self.folder / f"{name}.deb"

    def install(self, *names):
        ran = subprocess.run([self.programs / "dev.d/install.sh", *map(self.package, names)], env=self.environment, stdout=subprocess.PIPE, text=True, check=False)
        self.assertEqual(list(self.root.glob("*.started")), [])
        return ran

    def links(self):
        return sorted(link.name for link in (self.root / "etc").rglob("*") if link.is_symlink())

    def test_a_new_service_is_disabled_and_an_upgraded_one_stays(self):
        ran = self.install("new", "old")
        self.assertEqual((ran.returncode, self.links()), (0, ["K01new", "S01old", "old.service"]))
        self.assertIn("neither started nor enabled: new\n", ran.stdout)

    def test_a_package_that_apt_lacks_does_not_stop_the_others(self):
        ran = subprocess.run([self.programs / "dev.d/install.sh", "conclave-no-such-package", self.package("new")], env=self.environment,
                             stdout=subprocess.PIPE, text=True, check=True)
        self.assertIn("apt has no package conclave-no-such-package", ran.stdout)
        self.assertIn("K01new", self.links())

    def test_a_failed_installation_leaves_nothing_enabled(self):
        self.assertNotEqual(self.install("new", "broken").returncode, 0)
        self.assertEqual(self.links(), ["K01broken", "K01new", "S01old", "old.service"])

    def test_the_users_own_unit_of_the_same_name_stays_enabled(self):
        write(self.wants.parent / "new.service", UNIT)
        (self.wants / "new.service").symlink_to("../new.service")
        self.assertEqual((self.install("new").returncode, self.links()), (0, ["K01new", "S01old", "new.service", "old.service"]))


if __name__ == "__main__":
    main()
