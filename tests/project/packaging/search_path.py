#!/usr/bin/env python3
"""search_path.py BIN CXX: the built programs load no library from the current folder, and find their compiler's libstdc++."""
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

BIN, CXX = pathlib.Path(sys.argv[1]), sys.argv[2]


def output_of(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def is_elf(file):
    with file.open("rb") as opened:
        return opened.read(4) == b"\x7fELF"


class SearchPath(unittest.TestCase):
    def test_every_entry_is_independent_of_the_current_folder(self):
        files = [file for folder in (BIN, BIN.parent / "lib") for file in folder.rglob("*") if file.is_file() and is_elf(file)]
        self.assertIn(BIN / "conclavectl", files)
        for file in files:
            for path in re.findall(r"\((?:RPATH|RUNPATH)\).*\[(.*)\]", output_of("readelf", "--dynamic", file)):
                self.assertEqual([entry for entry in path.split(":") if not entry.startswith(("/", "$ORIGIN/"))], [], file)

    def test_a_file_named_like_a_library_does_not_stop_a_program(self):
        with tempfile.TemporaryDirectory() as folder:
            for name in ("libssl.so.3", "libstdc++.so.6"):
                pathlib.Path(folder, name).touch()
            for program in ("conclaved", "conclavectl"):
                self.assertIn(program, output_of(BIN / program, "--version", cwd=folder))

    def test_no_file_needs_a_newer_libgcc_than_debian_12_has(self):
        for file in (BIN / "conclaved", BIN / "conclavectl", BIN.parent / "lib/libconclave.so"):
            versions = re.findall(r"Name: GCC_(\d+)", output_of("readelf", "--version-info", file))
            self.assertLessEqual(max(map(int, versions)), 12, file)

    def test_programs_find_the_compilers_library_without_the_loaders_cache(self):
        wanted = os.path.realpath(output_of(CXX, "-print-file-name=libstdc++.so.6").strip())
        for program in (BIN / "conclaved", BIN / "conclavectl"):
            loader = re.search(r"program interpreter: (.*)\]", output_of("readelf", "--program-headers", program))[1]
            found = re.search(r"libstdc\+\+\.so\.6 => (\S+)", output_of(loader, "--inhibit-cache", "--list", program, env={}))[1]
            self.assertEqual(os.path.realpath(found), wanted)

    def test_the_compiler_replaces_no_library_of_the_system(self):
        found = dict(re.findall(r"(\S+) => (\S+)", output_of("ldd", BIN / "conclaved", env={})))
        for name in ("libz.so.1", "libssl.so.3"):
            self.assertRegex(found[name], "^(/usr)?/lib")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
