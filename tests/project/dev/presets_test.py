#!/usr/bin/env python3
"""presets_test.py BUILD_DIR: each preset can be configured, and has the same tests. Those that it cannot run say why."""
import json
import pathlib
import re
import subprocess

from harness import TestCase, main

TREE = pathlib.Path(__file__).resolve().parents[3]


def output_of(*command):
    return subprocess.check_output(command, text=True)


def names_in(build, *selection):
    return set(re.findall(r"Test +#\d+: (\S+)", output_of("ctest", "--test-dir", build, "--show-only", *selection)))


class Presets(TestCase):
    def test_no_preset_drops_a_test_in_silence(self):
        presets = [preset["name"] for preset in json.loads((TREE / "CMakePresets.json").read_text())["configurePresets"] if not preset.get("hidden")]
        for preset in presets:
            output_of("cmake", "-S", TREE, "--preset", preset, "-B", self.folder / preset)
        expected = names_in(self.folder / "release")
        self.assertIn("presets", expected)
        self.assertEqual(names_in(self.folder / "release", "-L", "skipped"), set())
        for preset in set(presets) - {"release"}:
            with self.subTest(preset):
                build, results = self.folder / preset, self.folder / f"{preset}.xml"
                self.assertEqual(names_in(build), expected)
                output_of("ctest", "--test-dir", build, "-L", "skipped", "--output-junit", results)
                explained = re.findall(r"^  (\S+): (?!no reason given)", output_of(TREE / "dev.d/summary.py", results), re.M)
                self.assertEqual(set(explained), names_in(build, "-L", "skipped"))


if __name__ == "__main__":
    main()
