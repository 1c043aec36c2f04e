#!/usr/bin/env python3
"""elsewhere_test.py TREE: without apt, ./dev goes on, and the build names everything that is missing at once."""
import pathlib
import re
import shutil
import subprocess

from harness import TestCase, main

TREE = pathlib.Path(__file__).resolve().parents[3]


def run(*command, **how):
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, **how)


class WithoutApt(TestCase):
    def dev_build(self, *build_tools):
        """The build tools only print their arguments."""
        tools = self.folder / "bin"
        tools.mkdir()
        for name in ("dirname", "mkdir", "nproc", "sed", "timeout"):
            (tools / name).symlink_to(shutil.which(name))
        for name in build_tools:
            (tools / name).symlink_to(shutil.which("echo"))
        for name in ("dev", "dev.d"):
            (self.folder / name).symlink_to(TREE / name)
        return run(self.folder / "dev", "build", "conclaved", env={"PATH": tools})

    def test_dev_configures_and_builds(self):
        done = self.dev_build("cmake", "ninja", "cc", "c++")
        self.assertEqual((done.returncode, done.stderr), (0, "preparing the first build\n"))
        self.assertIn("-C build conclaved", done.stdout)

    def test_dev_names_only_the_missing_tools(self):
        done = self.dev_build("cmake", "cc")
        self.assertEqual(done.returncode, 1)
        self.assertIn("not in PATH: ninja c++;", done.stderr)


class Dependencies(TestCase):
    def configure(self, *options):
        return run("cmake", "-S", TREE, "--preset", "release", "-B", self.folder / "build", *options)

    def test_cmake_and_the_manual_name_every_library_that_dev_installs(self):
        done = self.configure(f"-DCMAKE_FIND_ROOT_PATH={self.folder}", "-DFLATC=", "-DProtobuf_PROTOC_EXECUTABLE=",
                              *(f"-DCMAKE_FIND_ROOT_PATH_MODE_{kind}=ONLY" for kind in ("INCLUDE", "LIBRARY", "PACKAGE")))
        self.assertEqual((done.returncode, done.stderr.count("CMake Error")), (1, 1), done.stderr)
        expected = set(re.findall(r"[\w-]+-(?:dev|compiler)\b|catch2", (TREE / "dev.d/build.sh").read_text())) - {"dpkg-dev"}
        self.assertIn("libasio-dev", expected)
        self.assertEqual(set(re.findall(r"^ +(\S+): the ", done.stderr, re.M)), expected)
        self.assertEqual(expected - set(re.findall(r"`([\w-]+)`", (TREE / "docs/start/build.md").read_text())), set())

    def test_a_header_in_another_prefix_reaches_the_compiler(self):
        prefix = self.folder / "my libraries"
        (prefix / "include").mkdir(parents=True)
        (prefix / "include/asio.hpp").write_text("#error the header of the prefix\n")
        done = self.configure("-DCONCLAVE_PROGRAMS=OFF", f"-DCMAKE_PREFIX_PATH={prefix}")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(f"{prefix}/include", (self.folder / "build/compile_commands.json").read_text())
        self.assertIn("the header of the prefix", run("ninja", "-C", self.folder / "build", "conclave_asio").stdout)


if __name__ == "__main__":
    main()
