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
        (self.folder / "dev.d/release_runs.txt").write_text("first programs+tests/fuzz cat; echo ran >>build/count\nsecond all sh build/second\n")
        self.shell(f"git init -q; echo build >.gitignore; mkdir -p build tests/fuzz tests/bench; touch tests/fuzz/a; {COMMIT}")

    def shell(self, script, code=0):
        done = subprocess.run(["bash", "-ec", script], cwd=self.folder, capture_output=True, text=True, timeout=TIMEOUT, check=False)
        self.assertEqual(done.returncode, code, done)
        return done.stdout + done.stderr

    def test_it_resumes_and_a_change_of_the_code_starts_over(self):
        self.assertRegex(self.shell("./dev release --status", 1), r"first +not run")
        self.assertRegex(self.shell("./dev release", 1), r"first +passed +0 min \d\d s  on \w{8}\nsecond +failed")
        self.assertIn("All runs have passed", self.shell("touch build/second; ./dev release"))
        self.assertRegex(self.shell(f"touch new.cpp; {COMMIT}; ./dev release second", 1), r"(?s)first +outdated.*1 of the runs")
        self.assertEqual(self.shell("cat build/count"), "ran\n")

    def test_a_commit_repeats_only_the_runs_that_read_its_files(self):
        self.shell("touch build/second; ./dev release")
        self.assertIn("All runs have passed", self.shell(f"{COMMIT}; ./dev release --status"))
        self.assertRegex(self.shell(f"touch dev.d/page.md; {COMMIT}; ./dev release --status", 1), r"first +passed.*\nsecond +outdated")
        self.assertRegex(self.shell(f"touch tests/bench/a tests/a_test.py; {COMMIT}; ./dev release --status", 1), r"first +passed")
        self.assertRegex(self.shell(f"touch tests/fuzz/b_test.py; {COMMIT}; ./dev release --status", 1), r"first +outdated")
        self.assertRegex(self.shell(f"./dev release >/dev/null; sed -i 's/cat;//' dev.d/release_runs.txt; {COMMIT}; ./dev release --status", 1),
                         r"first +outdated.*\nsecond +passed")
        self.assertIn("uncommitted", self.shell("./dev release; echo >>dev; ./dev release --status", 1))

    def test_a_release_goes_on_in_another_clone(self):
        self.shell(f"./dev release first || true; {COMMIT}; git clone -q . build/clone")
        self.assertIn("All runs have passed", self.shell("cd build/clone; mkdir build; touch build/second; ./dev release"))
        self.assertFalse((self.folder / "build/clone/build/count").exists())
        self.assertIn("All runs have passed", self.shell(f"cd build/clone; {COMMIT}; ./dev release --status"))

    def test_the_status_shows_what_a_run_has_skipped(self):
        (self.folder / "build/second").write_text("printf '..skipped: no root\\nSkipped, wholly or in part:\\n  etcd: too old\\nTo repeat:\\n  other\\n'")
        status = self.shell("./dev release")
        self.assertIn("\n  etcd: too old\n", status)
        self.assertIn("skipped: no root\n", status)
        self.assertNotIn("other", status)

    def test_a_changed_tree_or_a_wrong_name_passes_nothing(self):
        self.assertIn("no run firs", self.shell("./dev release firs", 1))
        self.assertIn("does not count", self.shell("echo touch new >build/second; ./dev release", 1))
        self.assertIn("uncommitted", self.shell("./dev release", 1))
        self.assertRegex(self.shell("./dev release --status", 1), r"second +interrupted")


if __name__ == "__main__":
    main()
