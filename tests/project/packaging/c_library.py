#!/usr/bin/env python3
"""c_library.py BIN_DIR: the archive of the C library that ./dev package makes, unpacked in a folder of the user's choice."""
import os
import pathlib
import re
import shlex
import subprocess
import tempfile

from harness import Cluster, TestCase, main

TREE = pathlib.Path(__file__).resolve().parents[3]
BUILD_C_LIBRARY = TREE / "deploy/archive/build_c_library.py"
PROGRAM = TREE / "tests/project/packaging/programs/puts.c"


def run(*command: str | pathlib.Path, code: int = 0, **variables: str) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=200, env=os.environ | variables)
    assert done.returncode == code, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout if code == 0 else done.stderr


class CLibrary(TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="conclave-")))
        cls.archive = pathlib.Path(run(BUILD_C_LIBRARY, cls.programs.parent, folder).strip())
        cls.version = run(cls.programs / "conclaved", "--version").split()[-1]
        cls.prefix = folder / "unpacked"
        cls.prefix.mkdir()
        run("tar", "-xf", cls.archive, "-C", cls.prefix, "--strip-components", "1")

    def check_program(self, program: pathlib.Path) -> None:
        loaded = dict(re.findall(r"(\S+) => (\S+)", run("ldd", program)))
        self.assertEqual(pathlib.Path(loaded.pop("libconclave.so.0")).resolve().parent, self.prefix.resolve() / "lib")
        self.assertLessEqual(set(loaded), {"libc.so.6", "libm.so.6", "libgcc_s.so.1"})
        with Cluster(self.programs, 1) as cluster:
            run(program, cluster.endpoints())
            self.assertIn("hello", cluster.ctl("get", "greeting").stdout)

    def configure(self, arguments: str, code: int = 0) -> str:
        (self.folder / "CMakeLists.txt").write_text(
            f"cmake_minimum_required(VERSION 3.16)\nproject(puts LANGUAGES C)\nfind_package(conclave {arguments})\n"
            f'add_executable(puts "{PROGRAM}")\ntarget_link_libraries(puts PRIVATE conclave::c)\n')
        return run("cmake", "-G", "Ninja", "-S", self.folder, "-B", self.folder / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}", code=code)

    def test_a_program_builds_with_pkg_config(self) -> None:
        flags = run("pkg-config", "--cflags", "--libs", f"conclave-c = {self.version}", PKG_CONFIG_PATH=str(self.prefix / "lib/pkgconfig"))
        run("cc", PROGRAM, *shlex.split(flags), f"-Wl,-rpath,{self.prefix}/lib", "-o", self.folder / "puts")
        self.check_program(self.folder / "puts")

    def test_a_program_builds_with_cmake(self) -> None:
        self.configure(f"{self.version} REQUIRED COMPONENTS c OPTIONAL_COMPONENTS client")
        run("cmake", "--build", self.folder / "build")
        self.check_program(self.folder / "build/puts")

    def test_cmake_says_that_the_library_for_cpp_is_missing(self) -> None:
        for arguments in ("REQUIRED", "REQUIRED COMPONENTS c client"):
            self.assertIn("has only the C library", " ".join(self.configure(arguments, code=1).split()))

    def test_the_schemas_compile_by_themselves(self) -> None:
        flatbuffers, protobuf = self.prefix / "share/conclave/flatbuffers", self.prefix / "share/conclave/protobuf"
        run("flatc", "--python", "-o", self.folder, *flatbuffers.iterdir())
        run("protoc", f"-I{protobuf}", f"--python_out={self.folder}", *protobuf.rglob("*.proto"))
        for generated in ("conclave/wire/ClientHello.py", "conclave/recipes_pb2.py", "etcd/kv_pb2.py"):
            self.assertTrue((self.folder / generated).is_file(), generated)

    def test_it_has_checksums_and_licences(self) -> None:
        run("env", "-C", self.archive.parent, "sha256sum", "--check", f"{self.archive.name}.sha256")
        self.assertIn("lib/libconclave.so.0: OK", run("env", "-C", self.prefix, "LC_ALL=C", "sha256sum", "--check", "SHA256SUMS"))
        self.assertIn("\nopenssl ", (self.prefix / "share/doc/libconclave/libraries.txt").read_text())
        self.assertIn("Apache", (self.prefix / "share/doc/libconclave/licenses/openssl").read_text())

    def test_the_pattern_for_the_archive_of_the_programs_does_not_match_it(self) -> None:
        self.assertTrue(self.archive.match(f"libconclave-{self.version}-linux-*.tar.gz"), self.archive)
        self.assertFalse(self.archive.match("conclave-*.tar.gz"))


if __name__ == "__main__":
    main()
