#!/usr/bin/env python3
"""Makes conclave's container image from programs that were built on this Debian machine. Needs no registry, daemon, network or root.

    build_image.py BIN_DIR ARCHIVE         writes an OCI archive
    build_image.py BIN_DIR --rootfs DIR    writes the same files into a new directory, for the Containerfile; needs root

The same programs and Debian packages give the same archive, byte for byte.
"""
import argparse
import gzip
import hashlib
import io
import json
import pathlib
import re
import subprocess
import sys
import tarfile
import tempfile

TREE = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ("conclaved", "conclavectl", "conclave-restore", "conclave-kubernetes", "locksmith-fleetlock", "locksmithctl", "conclave-scheduler",
            "conclave-discovery")
# `kubectl cp` needs tar, and rm deletes what it has copied.
DEBIAN_PROGRAMS = ("/usr/bin/tar", "/usr/bin/rm")
REPOSITORY = "localhost/conclave"
USER_ID = 65532
# Libraries that are compiled into the programs, so that ldd does not show them. Their licences go into the image too.
COMPILED_IN = ("libasio-dev", "libcli11-dev", "libexpected-dev", "libflatbuffers-dev", "nlohmann-json3-dev")
# Debian's names of architectures, where OCI has another.
ARCHITECTURES = {"ppc64el": "ppc64le", "i386": "386", "armhf": "arm"}
MEDIA_TYPE = "application/vnd.oci.image."
# The Containerfile repeats this.
RUN_CONFIG: dict[str, object] = {
    "User": f"{USER_ID}:{USER_ID}",
    "Env": ["PATH=/usr/bin"],
    "WorkingDir": "/data",
    "Entrypoint": ["/usr/bin/conclaved"],
    "ExposedPorts": {f"{port}/tcp": {} for port in (2379, 2381, 7400, 7401)},
}


class BuildError(Exception):
    pass


class Tar:
    """A tar file whose bytes depend only on what was added: sorted, without times or the builder's user."""

    def __init__(self) -> None:
        self._entries: dict[str, tuple[tarfile.TarInfo, bytes]] = {}

    def add_file(self, path: str, content: bytes, mode: int = 0o644) -> None:
        self._add(path, tarfile.REGTYPE, mode, content)

    def add_link(self, path: str, target: str) -> None:
        self._add(path, tarfile.SYMTYPE, 0o777).linkname = target

    def add_directory(self, path: str, owner: int = 0) -> None:
        entry = self._add(path, tarfile.DIRTYPE, 0o755)
        entry.uid = entry.gid = owner

    def to_bytes(self) -> bytes:
        output = io.BytesIO()
        with tarfile.open(fileobj=output, mode="w", format=tarfile.PAX_FORMAT) as archive:
            for name in sorted(self._entries):
                entry, content = self._entries[name]
                archive.addfile(entry, io.BytesIO(content))
        return output.getvalue()

    def _add(self, path: str, kind: bytes, mode: int, content: bytes = b"") -> tarfile.TarInfo:
        entry = tarfile.TarInfo(path.lstrip("/"))
        entry.type, entry.mode, entry.size = kind, mode, len(content)
        parent = entry.name.rpartition("/")[0]
        if parent and parent not in self._entries:
            self.add_directory(parent)
        self._entries[entry.name] = (entry, content)
        return entry


def run(*command: str | pathlib.Path, check: bool = True) -> str:
    # The builder's LD_LIBRARY_PATH and locale must not change the result.
    done = subprocess.run(command, capture_output=True, text=True, env={"PATH": "/usr/bin:/bin"}, timeout=120)
    if check and done.returncode != 0:
        raise BuildError(f"{' '.join(map(str, command))} failed: {(done.stderr or done.stdout).strip()}")
    return done.stdout


def add_programs(root: Tar, bin_dir: pathlib.Path) -> set[str]:
    """Returns the libraries that it added with them. glibc has the lookup of users and hosts built in, and nothing else is loaded later."""
    libraries: set[str] = set()
    for path in (*(bin_dir / name for name in PROGRAMS), *map(pathlib.Path, DEBIAN_PROGRAMS)):
        name = path.name
        with tempfile.TemporaryDirectory() as scratch:
            stripped = pathlib.Path(scratch, name)
            run("strip", "-o", stripped, path)
            root.add_file(f"/usr/bin/{name}", stripped.read_bytes(), 0o755)
        listing = run("ldd", path)
        missing = re.findall(r"(\S+) => not found", listing)
        if missing:
            raise BuildError(f"{name} needs {', '.join(missing)}, which this machine does not have; make the image where the programs were built")
        libraries.update(re.findall(r"(?:=> |\t)(/.*) \(0x", listing))
    for library in libraries:
        root.add_file(library, pathlib.Path(library).read_bytes(), 0o755)
    return libraries


def add_authorities(root: Tar) -> None:
    # Not /etc/ssl/certs/ca-certificates.crt: that also has the private authorities that this machine trusts.
    certificates = sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    if not certificates:
        raise BuildError("no certificate authorities in /usr/share/ca-certificates/mozilla; install the package ca-certificates")
    root.add_file("/etc/ssl/certs/ca-certificates.crt", b"".join(path.read_bytes().rstrip() + b"\n" for path in certificates))
    root.add_link("/usr/lib/ssl/cert.pem", "../../../etc/ssl/certs/ca-certificates.crt")


def add_time_zones(root: Tar) -> None:
    zones = pathlib.Path("/usr/share/zoneinfo")
    if not (zones / "UTC").exists():
        raise BuildError(f"no time zones in {zones}; install the package tzdata")
    for path in zones.rglob("*"):
        if path.relative_to(zones).parts[0] in ("posix", "right", "localtime"):
            continue
        if path.is_symlink():
            root.add_link(str(path), str(path.readlink()))
        elif path.is_file():
            root.add_file(str(path), path.read_bytes())


def add_system_files(root: Tar) -> None:
    root.add_file("/etc/passwd", f"root:x:0:0::/:/nonexistent\nconclave:x:{USER_ID}:{USER_ID}::/nonexistent:/nonexistent\n".encode())
    root.add_file("/etc/group", f"root:x:0:\nconclave:x:{USER_ID}:\n".encode())
    root.add_file("/etc/nsswitch.conf", b"passwd: files\ngroup: files\nhosts: files dns\n")
    root.add_file("/etc/os-release", pathlib.Path("/etc/os-release").read_bytes())
    for name in ("hostname", "hosts", "resolv.conf"):
        root.add_file(f"/etc/{name}", b"")
    for name in ("dev", "proc", "sys"):
        root.add_directory(name)
    # Docker and Podman give a new named volume the owner of its mount point.
    root.add_directory("/data", owner=USER_ID)


def packages_of(libraries: set[str]) -> set[str]:
    # dpkg knows a file either below /lib or below /usr/lib, which are the same directory.
    files = {str(pathlib.Path(library).resolve()).removeprefix("/usr") for library in libraries}
    listing = run("dpkg-query", "--search", *files, *(f"/usr{file}" for file in files), check=False)
    owners = {file.removeprefix("/usr"): package for package, file in re.findall(r"^(\S+): (/.*)$", listing, re.MULTILINE)}
    unknown = sorted(files - owners.keys())
    if unknown:
        raise BuildError(f"no Debian package has {', '.join(unknown)}, so the image could not include the licence; build with Debian's libraries")
    return set(owners.values())


def add_package_records(root: Tar, packages: set[str]) -> None:
    """Adds the licences, and the versions in the place where vulnerability scanners look for them in an image without dpkg."""
    fields = ("Package", "Status", "Architecture", "Source", "Version")
    records = run("dpkg-query", "--show", "--showformat", "".join(f"{field}: ${{{field}}}\n" for field in fields) + "\n", *packages)
    for record in records.strip().split("\n\n"):
        name = record.split()[1]
        root.add_file(f"/var/lib/dpkg/status.d/{name}", (record.replace("Source: \n", "") + "\n").encode())
        licence = f"/usr/share/doc/{name}/copyright"
        root.add_file(licence, pathlib.Path(licence).read_bytes())
    for path in pathlib.Path("/usr/share/common-licenses").iterdir():
        root.add_file(str(path), path.read_bytes())
    root.add_file("/usr/share/doc/conclave/copyright", (TREE / "deploy/debian/copyright").read_bytes())


def root_file_system(bin_dir: pathlib.Path) -> bytes:
    root = Tar()
    libraries = add_programs(root, bin_dir)
    add_authorities(root)
    add_time_zones(root)
    add_system_files(root)
    add_package_records(root, packages_of({*libraries, *DEBIAN_PROGRAMS}) | {"ca-certificates", "tzdata", *COMPILED_IN})
    return root.to_bytes()


def to_json(value: object) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def digest_of(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def blob_path(content: bytes) -> str:
    return "blobs/" + digest_of(content).replace(":", "/")


def oci_archive(layer: bytes, version: str) -> bytes:
    archive = Tar()

    def add_blob(kind: str, content: bytes) -> dict[str, object]:
        archive.add_file(blob_path(content), content)
        return {"mediaType": MEDIA_TYPE + kind, "digest": digest_of(content), "size": len(content)}

    architecture = run("dpkg", "--print-architecture").strip()
    platform: dict[str, object] = {"os": "linux", "architecture": ARCHITECTURES.get(architecture, architecture)}
    labels = {"org.opencontainers.image.title": "conclave", "org.opencontainers.image.version": version}
    config = to_json(dict(platform, created="1970-01-01T00:00:00Z", config=dict(RUN_CONFIG, Labels=labels),
                          rootfs={"type": "layers", "diff_ids": [digest_of(layer)]}, history=[{"created_by": "build_image.py"}]))
    packed = gzip.compress(layer, compresslevel=6, mtime=0)
    manifest = to_json({"schemaVersion": 2, "mediaType": MEDIA_TYPE + "manifest.v1+json",
                        "config": add_blob("config.v1+json", config), "layers": [add_blob("layer.v1.tar+gzip", packed)]})
    # umoci and skopeo select the image by the first annotation; containerd, Docker and Podman name it after the second.
    name = f"{REPOSITORY}:{version}"
    annotations = {"org.opencontainers.image.ref.name": version, "io.containerd.image.name": name}
    image = {**add_blob("manifest.v1+json", manifest), "platform": platform, "annotations": annotations}
    archive.add_file("index.json", to_json({"schemaVersion": 2, "mediaType": MEDIA_TYPE + "index.v1+json", "manifests": [image]}))
    archive.add_file("oci-layout", to_json({"imageLayoutVersion": "1.0.0"}))
    # Docker's classic image store reads only this file.
    archive.add_file("manifest.json", to_json([{"Config": blob_path(config), "RepoTags": [name], "Layers": [blob_path(packed)]}]))
    return archive.to_bytes()


def write_archive(bin_dir: pathlib.Path, path: pathlib.Path) -> None:
    layer = root_file_system(bin_dir)
    version = re.search(r"\d+\.\d+\.\d+", run(bin_dir / "conclaved", "--version"))
    if not version:
        raise BuildError(f"{bin_dir}/conclaved --version prints no version")
    archive = oci_archive(layer, version[0])
    partial = path.with_name(path.name + ".partial")
    partial.write_bytes(archive)
    partial.replace(path)
    print(f"{path}: {REPOSITORY}:{version[0]}, {len(archive) / 1e6:.1f} MB, {len(layer) / 1e6:.1f} MB unpacked")


def write_directory(bin_dir: pathlib.Path, path: pathlib.Path) -> None:
    layer = root_file_system(bin_dir)
    path.mkdir()
    subprocess.run(["tar", "--extract", "--same-owner", "--same-permissions", "--numeric-owner", "--directory", path], input=layer, check=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("bin_dir", type=pathlib.Path, metavar="BIN_DIR")
    output = parser.add_mutually_exclusive_group(required=True)
    output.add_argument("archive", type=pathlib.Path, nargs="?", metavar="ARCHIVE")
    output.add_argument("--rootfs", type=pathlib.Path, metavar="DIR")
    arguments = parser.parse_args()
    try:
        if arguments.rootfs:
            write_directory(arguments.bin_dir.resolve(), arguments.rootfs)
        else:
            write_archive(arguments.bin_dir.resolve(), arguments.archive)
    except (BuildError, OSError, subprocess.SubprocessError) as error:
        print(f"cannot make the image: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
