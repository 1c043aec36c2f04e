"""The build backend (PEP 517) of conclave-client: compiles libconclave and packs it with the package.

It uses only the standard library, so `pip install --no-build-isolation` works in a new virtual environment, which has neither
setuptools nor wheel. The variable CMAKE_ARGS adds arguments for CMake.

Such a wheel is for the machine that built it. deploy/archive/build_wheel.py makes the one that can be distributed.
"""
import base64
import hashlib
import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
import tempfile
import tomllib
import zipfile
from pathlib import Path

PROJECT = Path(__file__).resolve().parents[1]
TREE = PROJECT.parent.parent
# Not manylinux, which would promise that the system's OpenSSL is not needed.
LOCAL_PLATFORM = re.sub(r"[-.]", "_", sysconfig.get_platform())
# The keys of [project] that reach the wheel. Any other is refused, so that it is not dropped silently.
KNOWN_KEYS = {"name", "description", "readme", "requires-python", "dynamic", "classifiers", "entry-points"}

# The Debian packages that the build needs, each with a program or a header that shows it is installed.
PROGRAMS = {"g++": "c++", "binutils": "strip", "cmake": "cmake", "ninja-build": "ninja", "flatbuffers-compiler": "flatc"}
HEADERS = {"libasio-dev": "asio.hpp", "libflatbuffers-dev": "flatbuffers/flatbuffers.h",
           "libssl-dev": "openssl/ssl.h", "nlohmann-json3-dev": "nlohmann/json.hpp"}
INCLUDE_DIRECTORY = Path("/usr/include")


class UnsupportedOperation(Exception):
    """PEP 517 gives this name to the error of a backend that cannot build a source distribution."""


def version() -> str:
    lists = TREE / "CMakeLists.txt"
    found = re.search(r"^project\(conclave VERSION (\S+)", lists.read_text("utf-8-sig"), re.MULTILINE) if lists.is_file() else None
    if not found:
        sys.exit(f"cannot build conclave-client: {PROJECT} is not inside a checkout of conclave, which has the library's sources")
    return found[1]


def distribution() -> str:
    return f"conclave_client-{version()}"


def tag(platform: str) -> str:
    """Any Python 3 can load the library through ctypes."""
    return f"py3-none-{platform}"


def metadata_files(platform: str) -> dict[str, bytes]:
    """The contents of the .dist-info directory without RECORD, by path in the wheel."""
    folder = f"{distribution()}.dist-info"
    project = tomllib.loads((PROJECT / "pyproject.toml").read_text("utf-8-sig"))["project"]
    if unknown := sorted(project.keys() - KNOWN_KEYS):
        sys.exit(f"pyproject.toml has keys that {Path(__file__).name} does not write to the wheel: {', '.join(unknown)}")
    metadata = ["Metadata-Version: 2.1", f"Name: {project['name']}", f"Version: {version()}", f"Summary: {project['description']}",
                f"Requires-Python: {project['requires-python']}", *(f"Classifier: {each}" for each in project["classifiers"]),
                "Description-Content-Type: text/markdown", "", (PROJECT / project["readme"]).read_text("utf-8-sig")]
    entry_points = []
    for group, entries in project["entry-points"].items():
        entry_points += [f"[{group}]", *(f"{name} = {target}" for name, target in entries.items()), ""]
    texts = {"METADATA": "\n".join(metadata), "entry_points.txt": "\n".join(entry_points),
             "WHEEL": f"Wheel-Version: 1.0\nGenerator: conclave\nRoot-Is-Purelib: false\nTag: {tag(platform)}\n",
             "COPYRIGHT": (TREE / "deploy/debian/copyright").read_text("utf-8-sig")}
    return {f"{folder}/{name}": text.encode() for name, text in texts.items()}


def missing_packages() -> list[str]:
    return ([package for package, program in PROGRAMS.items() if not shutil.which(program)]
            + [package for package, header in HEADERS.items() if not (INCLUDE_DIRECTORY / header).exists()])


def run(*command: str | Path) -> None:
    """Missing packages are looked for only after a failure, because CMake also finds tools and headers in other places."""
    try:
        subprocess.run(command, check=True, stdin=subprocess.DEVNULL)
    except (OSError, subprocess.CalledProcessError) as error:
        if missing := missing_packages():
            sys.exit(f"cannot build conclave-client: build dependencies are missing. On Debian, install them with:\n\n"
                     f"    sudo apt install {' '.join(missing)}\n")
        sys.exit(f"cannot build conclave-client: {error}")


def compile_library(build: Path) -> Path:
    run("cmake", "-S", TREE, "-B", build, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=Release", "-DCONCLAVE_PROGRAMS=OFF",
        *shlex.split(os.environ.get("CMAKE_ARGS", "")))
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(len(os.sched_getaffinity(0)))
    run("cmake", "--build", build, "--target", "conclave_shared", "--parallel", jobs)
    return build / "lib/libconclave.so"


def stripped(library: Path) -> bytes:
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder, library.name)
        run("strip", "--strip-unneeded", "-o", copy, library.absolute())
        return copy.read_bytes()


def record_line(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def pack(library: bytes, platform: str, documents: dict[str, bytes], directory: Path) -> Path:
    """The same sources and library give the same bytes: entries are sorted and have a fixed date."""
    sources = PROJECT / "src"
    paths = sorted([*sources.glob("conclave/**/*.py"), *sources.glob("conclave/**/*.pyi"), sources / "conclave/py.typed"])
    files = {path.relative_to(sources).as_posix(): path.read_bytes() for path in paths}
    files |= {"conclave/libconclave.so": library} | metadata_files(platform)
    files |= {f"{distribution()}.dist-info/{name}": content for name, content in documents.items()}
    record = f"{distribution()}.dist-info/RECORD"
    files[record] = ("".join(record_line(name, content) for name, content in files.items()) + f"{record},,\n").encode()
    directory.mkdir(parents=True, exist_ok=True)
    wheel = directory / f"{distribution()}-{tag(platform)}.whl"
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (0o100755 if name.endswith(".so") else 0o100644) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


def prepare_metadata_for_build_wheel(metadata_directory: str, config_settings: object = None) -> str:
    for name, content in metadata_files(LOCAL_PLATFORM).items():
        path = Path(metadata_directory, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
    return f"{distribution()}.dist-info"


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: str | None = None) -> str:
    # Directly below the tree, sources have the same relative paths in every build, so that ccache finds earlier results.
    with tempfile.TemporaryDirectory(prefix=f".{distribution()}-", dir=TREE if os.access(TREE, os.W_OK) else None) as build:
        return pack(stripped(compile_library(Path(build))), LOCAL_PLATFORM, {}, Path(wheel_directory)).name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    raise UnsupportedOperation("conclave-client has no source distribution; build a wheel, or install from the Git repository")
