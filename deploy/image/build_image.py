#!/usr/bin/python3 -B
"""Makes conclave's container image from the static programs that were built on this Debian machine. Needs no registry, daemon, network or root.

    build_image.py BUILD_DIR ARCHIVE         writes an OCI archive
    build_image.py BUILD_DIR --rootfs DIR    writes the same files into a new directory, for the Containerfile; needs root

The same programs and Debian packages give the same archive, byte for byte.
"""
import argparse
import gzip
import hashlib
import json
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "archive"))
from dpkg import BUILDER, FAILURES, TRIPLETS, BuildError, Package, installed, owners, run  # noqa: E402
from static_build import TREE, StaticBuild  # noqa: E402
from tar import Tar, write_whole  # noqa: E402

# `kubectl cp` needs tar, and rm deletes what it has copied.
DEBIAN_PROGRAMS = ("tar", "rm")
REPOSITORY = "localhost/conclave"
USER_ID = 65532
MEDIA_TYPE = "application/vnd.oci.image."
# The Containerfile repeats this.
RUN_CONFIG: dict[str, object] = {
    "User": f"{USER_ID}:{USER_ID}",
    "Env": ["PATH=/usr/bin"],
    "WorkingDir": "/data",
    "Entrypoint": ["/usr/bin/conclaved"],
    "ExposedPorts": {f"{port}/tcp": {} for port in (2379, 2381, 7400, 7401)},
}


def add_debian_programs(root: Tar, build: StaticBuild) -> set[Package]:
    """Adds them with their shared libraries. ldd could not list those for another architecture."""
    paths = [f"usr/bin/{name}" for name in DEBIAN_PROGRAMS]
    for path in paths:  # grows
        root.add_file(path, (build.root / path).read_bytes(), 0o755)
        headers = run("readelf", "--program-headers", "--dynamic", build.root / path)
        needed = [f"lib/{TRIPLETS[build.architecture]}/{name}" for name in re.findall(r"Shared library: \[(lib.*)\]", headers)]
        paths += {*needed, *re.findall(r"program interpreter: /(.*)\]", headers)} - set(paths)
    return owners(build.root, [build.root / path for path in paths])


def add_authorities(root: Tar) -> None:
    # Not /etc/ssl/certs/ca-certificates.crt: that also has the private authorities that this machine trusts.
    certificates = sorted(pathlib.Path("/usr/share/ca-certificates/mozilla").glob("*.crt"))
    if not certificates:
        raise BuildError("no certificate authorities in /usr/share/ca-certificates/mozilla; install the package ca-certificates")
    root.add_file("/etc/ssl/certs/ca-certificates.crt", b"".join(path.read_bytes().rstrip() + b"\n" for path in certificates))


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


def add_package_records(root: Tar, packages: set[Package], architecture: str) -> None:
    """Adds the licences, and the versions in the place where vulnerability scanners look for them in an image without dpkg."""
    for package in sorted(packages):
        record = (f"Package: {package.name}\nStatus: install ok installed\nArchitecture: {architecture}\n"
                  f"Source: {package.source} ({package.source_version})\nVersion: {package.version}\n")
        root.add_file(f"/var/lib/dpkg/status.d/{package.name}", record.encode())
        root.add_file(f"/usr/share/doc/{package.name}/copyright", pathlib.Path(package.licence).read_bytes())
    for path in pathlib.Path("/usr/share/common-licenses").iterdir():
        root.add_file(str(path), path.read_bytes())
    root.add_file("/usr/share/doc/conclave/copyright", (TREE / "deploy/debian/copyright").read_bytes())


def root_file_system(build: StaticBuild) -> bytes:
    root = Tar()
    for name, path in build.programs.items():
        root.add_file(f"/usr/bin/{name}", path.read_bytes(), 0o755)
    packages = add_debian_programs(root, build)
    add_authorities(root)
    add_time_zones(root)
    add_system_files(root)
    add_package_records(root, packages | build.packages() | installed(BUILDER, "ca-certificates", "tzdata"), build.architecture)
    return root.to_bytes()


def to_json(value: object) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def digest_of(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def blob_path(content: bytes) -> str:
    return "blobs/" + digest_of(content).replace(":", "/")


def oci_archive(layer: bytes, version: str, architecture: str) -> bytes:
    archive = Tar()

    def add_blob(kind: str, content: bytes) -> dict[str, object]:
        archive.add_file(blob_path(content), content)
        return {"mediaType": MEDIA_TYPE + kind, "digest": digest_of(content), "size": len(content)}

    platform: dict[str, object] = {"os": "linux", "architecture": architecture}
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


def write_archive(build: StaticBuild, path: pathlib.Path) -> None:
    layer = root_file_system(build)
    archive = oci_archive(layer, build.version, build.architecture)
    write_whole(path, archive)
    print(f"{path}: {REPOSITORY}:{build.version}, {len(archive) / 1e6:.1f} MB, {len(layer) / 1e6:.1f} MB unpacked")


def write_directory(build: StaticBuild, path: pathlib.Path) -> None:
    layer = root_file_system(build)
    path.mkdir()
    subprocess.run(["tar", "--extract", "--same-owner", "--same-permissions", "--numeric-owner", "--directory", path], input=layer, check=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build_dir", type=pathlib.Path, metavar="BUILD_DIR")
    output = parser.add_mutually_exclusive_group(required=True)
    output.add_argument("archive", type=pathlib.Path, nargs="?", metavar="ARCHIVE")
    output.add_argument("--rootfs", type=pathlib.Path, metavar="DIR")
    arguments = parser.parse_args()
    try:
        if arguments.rootfs:
            write_directory(StaticBuild(arguments.build_dir), arguments.rootfs)
        else:
            write_archive(StaticBuild(arguments.build_dir), arguments.archive)
    except FAILURES as error:
        print(f"cannot make the image: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
