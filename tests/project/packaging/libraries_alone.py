#!/usr/bin/env python3
"""libraries_alone.py BIN_DIR: what a build without the programs installs, and what conclave adds to a project that contains it.

Nothing is compiled: the libraries come from the main build. oldest_compilers.py has the whole build.
"""
import pathlib
import shutil
import subprocess

from harness import TestCase, main

TREE = pathlib.Path(__file__).resolve().parents[3]
# With these, cmake/dependencies.cmake finds none of the five.
WITHOUT_SERVER_DEPENDENCIES = [*(f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in ("absl", "CLI11", "CURL", "Protobuf")), "-DWIREDTIGER="]


def run(*command: str | pathlib.Path) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=200)
    assert done.returncode == 0, f"{command} exited with {done.returncode}:\n{done.stdout}{done.stderr}"
    return done.stdout


def files_in(folder: pathlib.Path) -> set[str]:
    return {str(path.relative_to(folder)) for path in folder.rglob("*") if not path.is_dir()}


class LibrariesAlone(TestCase):
    def configure(self, source: pathlib.Path, *options: str) -> pathlib.Path:
        run("cmake", "-G", "Ninja", "-S", source, "-B", self.folder / "build", *WITHOUT_SERVER_DEPENDENCIES, *options)
        return self.folder / "build"

    def test_it_builds_and_installs_what_the_debian_packages_of_the_libraries_have(self) -> None:
        main_build = self.programs.parent
        build = self.configure(TREE, "-DCONCLAVE_PROGRAMS=OFF", "-DCMAKE_BUILD_TYPE=Release")
        commands = run("ninja", "-C", build, "-t", "commands", "all")
        for library in (main_build / "libconclave-client.a", (main_build / "lib/libconclave.so").resolve()):
            self.assertIn(library.name, commands)
        shutil.copy(main_build / "libconclave-client.a", build)
        shutil.copytree(main_build / "lib", build / "lib", symlinks=True, dirs_exist_ok=True)
        run("cmake", "--install", build, "--prefix", self.folder / "alone")
        for component in ("library", "development"):
            run("cmake", "--install", main_build, "--prefix", self.folder / "whole", "--component", component)
        # Only the packages have the documents.
        expected = {name for name in files_in(self.folder / "whole") if not name.startswith("share/doc/")}
        self.assertIn("include/conclave/client.hpp", expected)
        self.assertEqual(files_in(self.folder / "alone"), expected)

    def test_a_project_that_contains_conclave_installs_only_its_own_files(self) -> None:
        (self.folder / "CMakeLists.txt").write_text(f'cmake_minimum_required(VERSION 3.24)\nproject(user)\nadd_subdirectory("{TREE}" conclave)\n'
                                                    "install(FILES CMakeLists.txt DESTINATION share)\n")
        build = self.configure(self.folder)
        self.assertNotRegex(run("ninja", "-C", build, "-t", "commands", "all"), r"libconclave\.so|libconclave-client\.a")
        run("cmake", "--install", build, "--prefix", self.folder / "installed")
        self.assertEqual(files_in(self.folder / "installed"), {"share/CMakeLists.txt"})


if __name__ == "__main__":
    main()
