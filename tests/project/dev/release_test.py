#!/usr/bin/env python3
"""release_test.py TREE: ./dev release, in a repository whose runs are short commands."""
import shutil
import subprocess

from harness import TIMEOUT, TestCase, main

COMMIT = "git add -A; git -c user.name=test -c user.email=test@example.invalid commit --allow-empty -qm test"


class Release(TestCase):
    def setUp(self):
        super().setUp()
        shutil.copy(self.programs / "dev", self.folder)
        shutil.copytree(self.programs / "dev.d", self.folder / "dev.d")
        (self.folder / "dev.d/release_runs.txt").write_text("first cat; echo ran >>build/count\nsecond sh build/second\n")
        self.shell(f"git init -q; echo build >.gitignore; mkdir build; {COMMIT}")

    def shell(self, script, code=0):
        done = subprocess.run(["bash", "-ec", script], cwd=self.folder, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def test_it_resumes_and_a_new_commit_starts_over(self):
        self.assertRegex(self.shell("./dev release --status", 1), r"first +not run")
        self.assertRegex(self.shell("./dev release", 1), r"first +passed on \w+\nsecond +failed")
        self.assertIn("All runs have passed", self.shell("touch build/second; ./dev release"))
        self.assertIn("1 of the runs", self.shell(f"{COMMIT}; ./dev release second", 1))
        self.assertEqual(self.shell("cat build/count"), "ran\n")

    def test_a_changed_tree_or_a_wrong_name_passes_nothing(self):
        self.assertIn("no run firs", self.shell("./dev release firs", 1))
        self.assertIn("does not count", self.shell("echo touch new >build/second; ./dev release", 1))
        self.assertIn("uncommitted", self.shell("./dev release", 1))
        self.assertRegex(self.shell("./dev release --status", 1), r"second +interrupted")


if __name__ == "__main__":
    main()
