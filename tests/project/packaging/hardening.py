#!/usr/bin/env python3
"""hardening.py BIN_DIR: every program and library that ships has Debian's hardening, and so have the libraries that we build."""
import json
import subprocess

from harness import TestCase, main

FLAGS = {"-fstack-protector-strong", "-fstack-clash-protection", "-Werror=format-security", "-Wp,-D_FORTIFY_SOURCE=2"}
BRANCH_PROTECTION = {"-fcf-protection", "-mbranch-protection=standard"}


def readelf(file, *options):
    return subprocess.check_output(["env", "LC_ALL=C", "readelf", "--wide", *options, file], text=True)


class Hardening(TestCase):
    def setUp(self):
        self.build = self.programs.parent
        names = json.loads((self.build / "static/build.json").read_text())["programs"].split(";")
        self.static = [self.build / "static/bin" / name for name in names] + [self.build / "static/lib/libconclave-wheel.so"]
        self.dynamic = [*(self.programs / name for name in names), self.build / "lib/libconclave.so"]

    def test_addresses_are_random_relocations_read_only_and_no_data_executable(self):
        for file in self.static + self.dynamic:
            with self.subTest(str(file)):
                headers = readelf(file, "--program-headers", "--dynamic")
                for wanted in ("file type is DYN", "GNU_RELRO", "BIND_NOW", "GNU_STACK"):
                    self.assertIn(wanted, headers)
                self.assertNotRegex(headers, " RWE |TEXTREL")

    def test_every_source_of_the_product_is_compiled_with_the_flags(self):
        entries = json.loads((self.build / "compile_commands.json").read_text())
        commands = {entry["file"]: entry["command"].split() for entry in entries if " -o tests/" not in entry["command"]}
        self.assertGreater(len(commands), 50)
        for file, words in commands.items():
            with self.subTest(file):
                self.assertLessEqual(FLAGS, set(words))
                self.assertTrue(BRANCH_PROTECTION & set(words))
                self.assertNotEqual([word for word in words if word.startswith("-O")][-1], "-O0", "fortification needs optimisation")

    def test_the_flags_take_effect(self):
        """The static programs have no symbols, but consist of the same objects as the dynamic ones."""
        for file in self.dynamic:
            with self.subTest(str(file)):
                symbols = readelf(file, "--dyn-syms")
                self.assertTrue("__stack_chk_fail" in symbols, "no stack protector")
                self.assertTrue("_chk@" in symbols, "no fortified call")

    def test_the_libraries_that_we_build_get_the_flags(self):
        built = {file.name: readelf(file, "--syms", "--notes") for file in self.build.glob("static/libraries/*/lib/*.a")}
        self.assertTrue("_chk\n" in built["libcurl.a"], "no fortified call")
        for name, listing in built.items():
            with self.subTest(name):
                self.assertTrue("__stack_chk_fail" in listing, "no stack protector")
                self.assertTrue("IBT, SHSTK" in listing or "BTI, PAC" in listing, "no branch protection")


if __name__ == "__main__":
    main()
