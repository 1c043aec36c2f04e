#!/usr/bin/env python3
"""./dev demo, in a copy of the tree where ./dev only has to link to what is built. demo_test.py BIN_DIRECTORY [TEST...]"""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys

from harness import Group, TestCase, http_get, main, wait_for

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "docs"))
import page as pages  # noqa: E402


def shape(line):
    """A line without what differs between runs: times, counts, ports, the directory, and the order of machines and jobs."""
    return re.sub(r"\d[\d,]*", "N", re.sub(r"job-\d.*|\S*conclave-demo-\S+", "", line.strip()))


class DemoTest(TestCase):
    def setUp(self):
        super().setUp()
        (self.folder / "tree").mkdir()
        pages.lay_out(self.folder / "tree", self.programs)
        # Settings of a host that is itself part of a fleet. The demo must use none of them.
        self.settings = {"LOCKSMITHD_PRE_HOOK": f"touch {self.folder}/host-hook", "LOCKSMITHCTL_GROUP": "host", "CONCLAVE_CACERT": f"{self.folder}/none.pem"}
        self.group = self.own(Group(environment={**self.settings, "TMPDIR": str(self.folder)}))

    def start(self, *flags):
        self.demo = self.group.spawn("demo", [self.folder / "tree/dev", "demo", *flags])
        self.site = pathlib.Path(self.await_line(r"pretend machines in (\S+)\n")[1])

    def await_line(self, pattern):
        return wait_for(f"the demo prints '{pattern}'", lambda: self.demo.check_runs() and re.search(pattern, self.demo.output()), timeout=240)

    def type(self, command):
        done = subprocess.run(["bash", "-ec", f". {self.site}/shell; {command}"], env=os.environ | self.settings, capture_output=True, text=True,
                              timeout=60, check=False)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout

    def processes(self):
        """The demo's daemons, steps and jobs all have its directory in their environment."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if bytes(self.site) in pathlib.Path(f"/proc/{pid}/environ").read_bytes():
                    found.append(pid)
        return found

    def check_exit(self, code, message=""):
        self.assertEqual(self.demo.process.wait(240), code)
        self.assertIn(message, self.demo.output())
        self.assertEqual(self.processes(), [])
        self.assertEqual(self.site.exists(), code == 1, "only a failure keeps the logs")


class Story(DemoTest):
    def test_the_demo_prints_what_the_readme_shows_and_its_suggestions_work(self):
        self.start("--keep")
        self.await_line("Ctrl-C stops")
        output = self.demo.output()
        shown, = (lines for _, _, language, lines in pages.all_blocks((pages.TREE / "README.md").read_text()) if language == "text")
        self.assertEqual({shape(line) for line in shown} - {shape(line) for line in output.splitlines()}, {"..."})
        self.assertEqual(len(re.findall(r"m\d reboots$", output, re.M)), 3)
        (began, seconds), = re.findall(r"(\d+)s  m\d is on trial for (\d+) s", output)
        self.assertGreaterEqual(int(re.findall(r"(\d+)s  m\d takes the slot", output)[1]), int(began) + int(seconds) - 1)
        self.assertEqual(len(re.findall(r"^0 of [\d,]{3,} requests failed, and (\d\d+) of \1 jobs ran exactly once", output, re.M)), 2)
        self.assertFalse((self.folder / "host-hook").exists())

        self.assertEqual([http_get(url)[0] for url in re.findall(r"^  the .* (http\S+)$", output, re.M)], [200] * 3)
        *repair, make_sick = re.findall(r"^  (.*?) +# ", output, re.M)
        self.assertIn("low on memory", "".join(map(self.type, repair)))
        self.await_line(r"(?s)(serves version 4.*){3}(serves version 5.*){3}releases the slot")
        self.type(make_sick)
        self.await_line(r"(?s)(serves version 5.*){3}m1 is out of the load balancer")
        self.assertNotIn("that failed", self.demo.output())
        self.demo.process.send_signal(signal.SIGINT)
        self.check_exit(0)


class Endings(DemoTest):
    def replace_discovery_step(self, script):
        for machine in ("m1", "m2", "m3"):
            step, new = self.site / machine / "steps.d/20-discovery", self.site / "step"
            new.write_text(f"#!/bin/sh\n{script}\n")
            new.chmod(0o755)
            new.replace(step)  # the link, not the packaged step

    def await_job(self):
        ledger = self.site / "jobs.ledger"
        wait_for("a job starts", lambda: self.demo.check_runs() and ledger.read_text())

    def test_ctrl_c_leaves_no_process_and_no_file(self):
        self.start()
        self.await_job()
        self.assertGreater(len(self.processes()), 18)
        self.demo.process.send_signal(signal.SIGINT)
        self.check_exit(130)

    def test_a_reboot_without_a_drain_fails_the_demo(self):
        self.start()
        self.replace_discovery_step("")
        self.check_exit(1, "The demo failed: a request failed")

    def test_a_lost_job_fails_the_demo(self):
        self.start()
        self.await_job()
        # The first lost job ends the demo and its cluster, so a later drain may fail.
        self.type("for machine in m1 m2 m3; do conclave-scheduler drain $machine --within 1ms || break; done")
        self.check_exit(1, "The demo failed: a job was lost")

    def test_a_bad_deploy_that_goes_on_fails_the_demo(self):
        script = """import contextlib, pathlib, sys
from demo.fleet import Fleet
from demo.story import Story
with contextlib.closing(Fleet(*map(pathlib.Path, sys.argv[1:]))) as fleet:
    story = Story(fleet, [])
    story.start()
    story.shorten_trial()
    story.roll_out_bad_deploy()"""
        self.site = self.folder / "site"
        self.demo = self.group.spawn("demo", ["env", f"PYTHONPATH={pages.TREE}/dev.d", sys.executable, "-B", "-c", script, self.programs, self.site])
        self.await_line("pretend machines")
        self.replace_discovery_step('# locksmithd: services\ncase $1 in drain | undrain) exec conclave-discovery reboot-step "$1" ;; esac')
        self.check_exit(1, "the bad deploy was not stopped")


if __name__ == "__main__":
    main()
