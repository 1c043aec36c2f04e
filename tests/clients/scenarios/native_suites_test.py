#!/usr/bin/python3
"""The tests that are written in Go and in JavaScript, each against a member of its own."""
import os
import subprocess

from harness import Cluster, TestCase, main, require
from harness.golang import module_environment
from stage import CLIENTS


class Suites(TestCase):
    def run_suite(self, command, folder, environment):
        require(command[0])
        cluster = self.own(Cluster(self.programs, ("n1",)))
        cluster.start()
        cluster.await_ready()
        subprocess.run(command, cwd=CLIENTS / folder, env={**environment, "MEMBER": cluster[0].url}, check=True, timeout=600)

    def test_go(self):
        self.run_suite(["go", "test", "-race", "-vet=off", "-count=1", "."], "go/cluster", module_environment(self.programs.parent))

    def test_javascript(self):
        self.run_suite(["node", "cluster_test.mjs"], "js", os.environ)


if __name__ == "__main__":
    main()
