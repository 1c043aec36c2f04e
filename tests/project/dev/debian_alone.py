#!/usr/bin/env python3
"""debian_alone.py BIN_DIR: the tests that use programs which Debian lacks pass without them, or are skipped and say how to get them."""
import os
import pathlib
import re
import subprocess
import sys

from harness import TIMEOUT, TestCase, main
from harness.checks import SKIPPED

TESTS = pathlib.Path(__file__).resolve().parents[2]
NOT_IN_DEBIAN = re.compile(r"micromamba|minio|helm|kube.*|etcdutl")
USES_THEM = re.compile(r"\b(s3_server|find_minio|provide|provide_kubernetes|provide_minio)\(")
# Each script with its arguments, which select the cases that matter here, and its exit code.
SCRIPTS = {
    "cluster/recovery/recovery_test.py": (["RecoveryTest.test_the_same_options_restore_from_a_bucket_after_every_total_loss"], 0),
    "server/backup/minio_test.py": ([], SKIPPED),
    "kubernetes/api_server_test.py": ([], SKIPPED),
    "kubernetes/templates_test.py": ([], SKIPPED),
    "kubernetes/chart_test.py": (["Everyday"], SKIPPED),
}
NOT_IN_DEV_TEST = {"kubernetes/kubeadm_test.py", "kubernetes/move_test.py", "machines/kubelet_test.py"}


class DebianAlone(TestCase):
    def link(self, name, files):
        folder = self.folder / name
        folder.mkdir()
        for file in {file.name: file for file in files}.values():
            (folder / file.name).symlink_to(file)
        return folder

    def test_every_script_that_uses_them_is_listed(self):
        using = {str(script.relative_to(TESTS)) for script in TESTS.rglob("*_test.py") if USES_THEM.search(script.read_text())}
        self.assertEqual(using, SCRIPTS.keys() | NOT_IN_DEV_TEST)

    def test_no_script_fails_without_them(self):
        system = [file for folder in ("/usr/sbin", "/usr/bin") for file in pathlib.Path(folder).iterdir() if not NOT_IN_DEBIAN.fullmatch(file.name)]
        # The tests keep what they have installed in the user's cache.
        environment = {**os.environ, "PATH": str(self.link("path", system)), "XDG_CACHE_HOME": str(self.folder / "cache"), "CI": ""}
        for script, (words, code) in SCRIPTS.items():
            with self.subTest(script):
                ran = subprocess.run([sys.executable, TESTS / script, self.programs, *words], env=environment, stdout=subprocess.PIPE,
                                     stderr=subprocess.STDOUT, text=True, timeout=4 * TIMEOUT, check=False)
                self.assertEqual(ran.returncode, code, ran.stdout)
                self.assertRegex(ran.stdout, "skipped: .*(install micromamba|need root|forbids)")


if __name__ == "__main__":
    main()
