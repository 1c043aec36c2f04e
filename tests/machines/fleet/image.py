"""Builds the disk images and the kernels that the guests boot."""
import os
import pathlib
import platform
import shutil
import subprocess

PACKAGES = ("linux-image-cloud-amd64", "systemd", "systemd-sysv", "udev", "dbus", "libpam-systemd", "iproute2", "passwd", "procps", "curl",
            "openssl", "nginx-light")
# Under emulation each unit costs seconds of every boot.
MASKED = ("apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "e2scrub_all.timer", "e2scrub_reap.service", "fstrim.timer",
          "getty.target", "keyboard-setup.service", "modprobe@.service", "sys-fs-fuse-connections.mount", "sys-kernel-config.mount",
          "sys-kernel-debug.mount", "sys-kernel-tracing.mount", "dev-hugepages.mount", "systemd-binfmt.service", "systemd-pstore.service",
          "systemd-repart.service", "systemd-resolved.service", "systemd-timesyncd.service")
DEBIAN_12, DEBIAN_13 = "bookworm", "trixie"
HOST_RELEASE = platform.freedesktop_os_release().get("VERSION_CODENAME", "")
GUESTS_MAX = 9
BUILD_SECONDS = 3600

# Runs commands for the tests. A request is the line "ID SECONDS SIZE COMMAND" and SIZE bytes of input; the response is the line
# "ID CODE OUTPUT". COMMAND and OUTPUT are in base64.
AGENT = """#!/bin/bash
until [ -c /dev/vport*p1 ]; do sleep 1; done  # before its driver is loaded, the next line would create a file
exec <>/dev/vport*p1 >&0 || exit
while :; do
  read -r id seconds size command || { sleep 0.5; continue; }
  head -c "$size" >/run/agent.in; rm -f /run/agent.out
  timeout -k 5 "$seconds" bash -c "$(base64 -d <<<"$command")" </run/agent.in >/run/agent.out 2>&1
  printf '\\n%s %s %s\\n' "$id" $? "$(base64 -w0 /run/agent.out)"
done
"""
AGENT_UNIT = """[Service]
ExecStart=/usr/local/sbin/guest-agent
User=root
Restart=always
RestartSec=3
[Install]
WantedBy=multi-user.target
"""
# A hook of mmdebstrap, where $1 is the guest's root. The programs are linked against the host's libraries, so one that the guest's
# release lacks comes from the host's release.
INSTALL_DEPENDENCIES = """set -e
mkdir "$1/tmp/lacking"; cd "$1/tmp/lacking"
for name in {names}; do
  if chroot "$1" apt-get --simulate install "$name" >/dev/null 2>&1; then
    wanted="$wanted $name"
  else
    echo "taking $name from the host's release" >&2
    apt-get -qq download "$name"
    wanted="$wanted /tmp/lacking/$(ls "$name"_*.deb)"
  fi
done
chroot "$1" apt-get -qq --no-install-recommends install $wanted >/dev/null"""


def address_of(number: int) -> str:
    return f"10.77.0.{number}"


def _files() -> dict[str, str]:
    numbers = range(1, GUESTS_MAX + 1)
    return {
        "usr/local/sbin/guest-agent": AGENT,
        "etc/systemd/system/guest-agent.service": AGENT_UNIT,
        "etc/fstab": "",
        "etc/hosts": "127.0.0.1 localhost\n" + "".join(f"{address_of(n)} g{n}\n" for n in numbers),
        **{f"etc/systemd/network/g{n}.network": f"[Match]\nHost=g{n}\nType=ether\n[Network]\nAddress={address_of(n)}/24\nLinkLocalAddressing=no\n"
           for n in numbers},
        # A guest has no name server and no package archive, and draws its own machine id.
        "etc/resolv.conf": "", "etc/apt/sources.list": "", "etc/machine-id": "",
    }


def _run(*words: object) -> str:
    # The kernel has the drivers for its root file system built in, so INITRD=No saves making and unpacking an initramfs.
    return subprocess.run([str(word) for word in words], check=True, stdout=subprocess.PIPE, text=True, timeout=BUILD_SECONDS,
                          env={**os.environ, "INITRD": "No"}).stdout


def _build(folder: pathlib.Path, release: str, dependencies: set[str]) -> None:
    root = folder / "root"
    sources = _run("apt-get", "indextargets", "--format", "deb $(REPO_URI) $(RELEASE) $(COMPONENT)", "Origin: Debian", "Identifier: Packages")
    _run("mmdebstrap", "--quiet", "--variant=apt", "--dpkgopt=force-unsafe-io", "--include=" + ",".join(PACKAGES),
         "--customize-hook=" + INSTALL_DEPENDENCIES.format(names=" ".join(sorted(dependencies))),
         release, root, *sorted(set(sources.replace(HOST_RELEASE, release).splitlines())))
    files = _files()
    for name in ("etc/hostname", "var/lib/dbus/machine-id", *files):
        (root / name).unlink(missing_ok=True)
    for name, text in files.items():
        (root / name).write_text(text)
    (root / "usr/local/sbin/guest-agent").chmod(0o755)
    _run("systemctl", "--root", root, "--quiet", "enable", "guest-agent", "systemd-networkd")
    _run("systemctl", "--root", root, "--quiet", "disable", "nginx")
    _run("systemctl", "--root", root, "--quiet", "mask", *MASKED)
    shutil.copy(max(root.glob("boot/vmlinuz-*")), folder / "vmlinuz")
    _run("mkfs.ext4", "-q", "-d", root, folder / "base.img", "4G")
    (folder / "installed").write_text(_run("dpkg-query", f"--admindir={root}/var/lib/dpkg", "--show", "--showformat=${Package} ${Provides}\n"))
    shutil.rmtree(root)


def provide_image(folder: pathlib.Path, release: str, more: set[str]) -> None:
    """Leaves `base.img` and `vmlinuz` of a Debian release in `folder`, with the packages `more`. An image that has all that is asked for is kept."""
    packages = {*PACKAGES, *more}
    recipe, done, installed = repr((_files(), MASKED)), folder / "recipe", folder / "installed"
    if done.exists() and done.read_text() == recipe and packages <= set(installed.read_text().split()):
        return
    print(f"building the image of the guests in {folder}", flush=True)
    # An interrupted mmdebstrap may have left mounts below.
    _run("rm", "-rf", "--one-file-system", folder)
    folder.mkdir(parents=True)
    _build(folder, release, more)
    done.write_text(recipe)
