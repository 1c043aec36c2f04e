"""The Debian packages under test: those of this tree, and those of the last release."""
import pathlib
import re
import shutil
import subprocess
import sys

TREE = pathlib.Path(__file__).resolve().parents[3]
NAMES = ("conclave-server", "conclave-client", "conclave-locksmith", "conclave-scheduler", "conclave-discovery")
BUILD_SECONDS = 7200
LAST_RELEASE = "ba5b8c9b"  # 0.6.0


def files_in(folder: pathlib.Path) -> list[pathlib.Path]:
    """One file for each of NAMES."""
    files = [file for name in NAMES for file in folder.glob(f"{name}_*.deb")]
    if len(files) != len(NAMES):
        sys.exit(f"{folder} does not have one file for each of {', '.join(NAMES)}; run ./dev package")
    return files


def dependencies_of(files: list[pathlib.Path]) -> set[str]:
    """The Debian packages that they need. Of alternatives, the image must already have one."""
    fields = [subprocess.run(["dpkg-deb", "--field", file, "Depends"], capture_output=True, text=True, check=True, timeout=60).stdout for file in files]
    return {re.split(r"[ (:]", one.strip())[0] for field in fields for one in field.split(",") if one.strip() and "|" not in one} - set(NAMES)


def released_packages() -> list[pathlib.Path]:
    """Builds the packages of the last release from git, unless an earlier run has."""
    folder = TREE / "build/releases" / LAST_RELEASE
    source, packages, log = folder / "source", folder / "packages", folder / "package.log"
    if not packages.exists():
        archive = subprocess.run(["git", "-C", TREE, "archive", LAST_RELEASE], capture_output=True, check=False, timeout=600)
        if archive.returncode != 0:
            sys.exit(f"the history does not reach back to the release {LAST_RELEASE}; fetch all of it (git fetch --unshallow)")
        print(f"building the packages of {LAST_RELEASE}; the log is {log}", flush=True)
        shutil.rmtree(source, ignore_errors=True)
        source.mkdir(parents=True)
        subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True, timeout=600)
        with log.open("w") as output:
            if subprocess.run([source / "dev", "package"], stdout=output, stderr=output, check=False, timeout=BUILD_SECONDS).returncode != 0:
                sys.exit(f"the packages of {LAST_RELEASE} could not be made; see {log}")
        (source / "build/packages").rename(packages)
        shutil.rmtree(source)
    return files_in(packages)
