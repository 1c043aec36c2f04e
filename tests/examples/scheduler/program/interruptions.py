"""Jobs during drains, reboots, stops, outages and a restore of the cluster, with real processes.

    interruptions.py BIN_DIRECTORY
"""
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import sys

from harness import TIMEOUT, Cluster, Group, wait_for

STEP = pathlib.Path(__file__).resolve().parents[4] / "examples/scheduler/deploy/10-scheduler"
# Records its starts and a SIGTERM, and ends when it is told to, or when the test's directory is gone.
JOB = """trap 'echo TERM >>$F.log; exit 1' TERM; echo $CONCLAVE_AGENT >>$F.log
for i in $(seq 3000); do [ -e $F.go ] || [ ! -e $F.log ] && break; sleep 0.1; done; echo end >>$F.log"""


class Site(Group):
    """One member, a scheduler and agent a."""

    def __init__(self, programs, ttl=30):
        super().__init__()
        self.programs = programs
        self.ttl = str(ttl)
        self.cluster = Cluster(programs, 1)
        self.words = [self.cluster.program("conclave-scheduler"), "--endpoints", self.cluster.endpoints(), "--timeout", str(TIMEOUT)]

    def await_ready(self):
        self.cluster.start()
        self.cluster.await_ready()
        self.spawn("scheduler", [*self.words, "scheduler", "--ttl", self.ttl, "--agent-ttl", self.ttl, "--grace", "200ms"])
        self.add_agent("a")

    def close(self, failed=False):
        try:
            for log in self.path("").glob("*.log"):
                log.with_suffix(".go").touch()
            super().close(failed)
        finally:
            self.cluster.close(failed)

    def path(self, name):
        return pathlib.Path(self.directory) / "files" / name

    def add_agent(self, name):
        self.spawn(name, ["env", f"LOCKSMITHD_SHOW_FILE={self.path(name + '.json')}",
                          *self.words, "agent", "--agent", name, "--host", "host-" + name, "--state", self.path(name), "--slots", "8", "--ttl", self.ttl])
        self.await_agent(name, "ready")

    def verb(self, *words, code=0):
        ran = subprocess.run([*self.words, *words], capture_output=True, text=True, timeout=2 * TIMEOUT, check=False)
        assert ran.returncode == code, (words, ran.returncode, ran.stdout, ran.stderr)
        return ran.stdout

    def submit(self, name, *flags):
        self.verb("submit", "--id", name, "--env", f"F={self.path(name)}", *flags, "--", "sh", "-c", JOB)

    def run_job(self, name, *flags):
        self.submit(name, *flags)
        wait_for(f"{name} starts", lambda: self.events(name))

    def events(self, name):
        log = self.path(name + ".log")
        return log.read_text().split() if log.exists() else []

    def finish(self, name):
        self.path(name + ".go").touch()

    def jobs(self):
        return {job["job"]: job for job in json.loads(self.verb("--json", "list"))["jobs"]}

    def await_phase(self, name, phase):
        wait_for(f"{name} is {phase}", lambda: self.jobs().get(name, {}).get("phase") == phase, details=self.jobs)
        return self.jobs()[name]

    def agents(self):
        return {agent["agent"]: agent for agent in json.loads(self.verb("--json", "agents"))["agents"]}

    def await_agent(self, name, state):
        wait_for(f"{name} is {state}", lambda: self.agents().get(name, {}).get("state") == state, details=self.agents)

    def step_command(self, action, agent="a", **variables):
        return ["env", f"PATH={self.programs}:{os.environ['PATH']}", f"CONCLAVE_SCHEDULER_STATE={self.path(agent)}",
                *(f"{name}={value}" for name, value in variables.items()), str(STEP), action]

    def step(self, action, agent="a", **variables):
        return subprocess.run(self.step_command(action, agent, **variables), capture_output=True, timeout=TIMEOUT, check=False).returncode

    def await_health(self):
        wait_for("the agent is healthy", lambda: self.step("health") == 0)


def the_reboot_step_waits_for_jobs_and_outlasts_the_reboot(site):
    assert [site.step(action, "unused") for action in ("gate", "drain", "undrain", "health", "other")] == [0] * 5
    site.run_job("long")
    drain = site.spawn("step", site.step_command("drain"))
    wait_for("the step names the job", lambda: "waiting for jobs to end: long" in drain.output() + drain.log())
    site.await_agent("a", "draining")
    site.submit("next")
    assert site["a"].stop(signal.SIGTERM) == 0 and drain.runs(), "a job that goes on without its agent counts too"
    site.start("a")
    site.finish("long")
    assert drain.process.wait(TIMEOUT) == 0
    site.await_phase("long", "succeeded")
    assert site["a"].stop(signal.SIGINT) == 0
    assert site.step("health") == 1, "the agent worked before the drain"
    site.await_agent("a", "rebooting")
    assert site.agents()["a"]["host"] == "host-a" and site.jobs()["next"]["why"] == "waiting for a to reboot"
    site.start("a")
    site.await_agent("a", "draining")
    assert site.step("health") == 75 and site.events("next") == []
    site.verb("drain", "a", "--reason", "new disk")
    assert site.step("undrain") == 0 and site.step("undrain") == 0
    site.await_health()
    site.verb("undrain", "a")  # exits with 3 if the step has ended the operator's drain
    site.finish("next")
    site.await_phase("next", "succeeded")
    assert site.events("long") == site.events("next") == ["a", "end"]


def a_stop_ends_and_reports_the_jobs(site):
    site.run_job("again", "--attempts", "2")
    site.run_job("once")
    assert site["a"].stop(signal.SIGINT) == 0
    assert site.events("again") == site.events("once") == ["a", "TERM"]
    assert site.await_phase("once", "dead")["reason"] == "outcome unknown: the agent is shutting down"
    site.await_phase("again", "pending")
    assert site.agents()["a"]["state"] == "absent", "a stop without a drain is no reboot"
    assert site.step("health") == 0, "nor is it a failure"
    site.finish("again")
    site.start("a")
    site.await_phase("again", "succeeded")


def a_missing_agent_fails_the_step_until_it_is_accepted(site):
    site.kill("a")
    assert site.step("health") == 75
    assert [site.step(action, LOCKSMITH_PROBATION=1) for action in ("drain", "undrain", "health")] == [0, 0, 75]
    assert [site.step(action) for action in ("accept", "health", "drain", "undrain", "health")] == [0] * 5
    site.start("a")


def a_busy_agent_takes_no_job_between_two_drains(site):
    site.run_job("slow")
    drain = site.spawn("timed-out", site.step_command("drain"))
    site.await_agent("a", "draining")
    drain.stop(signal.SIGKILL)
    assert site.step("undrain", LOCKSMITH_RETRY=1) == 0
    site.await_health()
    site.submit("later")
    site.finish("slow")
    site.await_phase("slow", "succeeded")
    assert site.jobs()["later"]["why"] == "waiting for a to reboot"
    assert site.step("undrain") == 0
    site.finish("later")
    site.await_phase("later", "succeeded")


def a_forgotten_machine_is_not_waited_for(site):
    def forget(host):
        return site.step("forget", LOCKSMITH_HOST=host, CONCLAVE_ENDPOINTS=site.cluster.endpoints(), CONCLAVE_TIMEOUT=TIMEOUT)
    assert forget("host-b") == 1 and forget("unknown") == 0
    site.verb("drain", "b")
    assert site.step("drain", "b") == 0 and site["b"].stop(signal.SIGINT) == 0
    site.await_agent("b", "rebooting")
    assert forget("host-b") == 0 and site.agents()["b"]["state"] == "lost"
    site.verb("undrain", "b", code=3)


def a_drain_waits_and_starts_no_job_twice(site):
    site.run_job("ends")
    drain = site.spawn("drain", [*site.words, "drain", "a", "--wait"])
    wait_for("the drain names the job", lambda: "waiting for ends" in drain.log())
    assert '"spares_single_attempts":true' in site.cluster.ctl("get", "/conclave/scheduler/main//drain/a").stdout
    site.finish("ends")
    assert drain.process.wait(TIMEOUT) == 0 and site.jobs()["ends"]["phase"] == "succeeded"
    site.verb("undrain", "a")
    site.run_job("pay", "--on-failure", 'echo "$CONCLAVE_FAILED_REASON"')
    site.add_agent("b")
    site.verb("drain", "a", "--within", "1", "--reason", "disk")
    site.verb("drain", "a", "--wait")
    assert '"reason":"disk"' in site.cluster.ctl("get", "/conclave/scheduler/main//drain/a").stdout
    site.await_phase("pay-failed-1", "succeeded")
    assert site.verb("logs", "pay-failed-1") == "outcome unknown: the agent is drained\n"
    assert site.events("pay") == ["a", "TERM"] and "the run of job pay is lost" in site["a"].log()


def new_jobs_avoid_a_machine_that_needs_a_reboot(site):
    site.verb("undrain", "a")
    for needs, chosen in ((True, "b"), (False, "a")):
        site.path("a.json").write_text(json.dumps({"needs_reboot": needs, "strategy": "lock"}))
        wait_for("the agent reads the status file", lambda needs=needs: site.agents()["a"].get("needs_reboot", False) == needs)
        site.verb("submit", "--id", "on-" + chosen, "--", "true")
        assert site.await_phase("on-" + chosen, "succeeded")["agent"] == chosen
    site.path("a.json").write_text(json.dumps({"healthy": False}))
    wait_for("the agent reports its machine's health", lambda: site.agents()["a"].get("unhealthy"))


def a_retry_leaves_the_agent_on_which_it_failed(site):
    site.verb("submit", "--wait", "--id", "mount", "--attempts", "2", "--backoff-ms", "1", "--", "sh", "-c", "test $CONCLAVE_AGENT = a")
    assert site.jobs()["mount"]["failed_on"] == ["b"] and site.jobs()["mount"]["failures"] == 1


def on_failure_gets_the_output_without_credentials(site):
    site.verb("submit", "--id", "loud", "--on-failure", 'printf "got %s" "$CONCLAVE_FAILED_OUTPUT"',
              "--", "sh", "-c", r"printf 'disk\0 full'; exit 1")
    site.await_phase("loud-failed-1", "succeeded")
    assert site.verb("logs", "loud-failed-1") == "got disk full"


def a_service_is_ready_without_the_cluster_but_not_with_wrong_settings(site):
    nobody = site.cluster.endpoints()
    site.cluster.stop()
    for verb in (["scheduler"], ["agent", "--state", site.path("unit")], ["api", "--listen", "127.0.0.1:0"]):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
            name = f"conclave-test-{os.getpid()}-{verb[0]}"
            systemd.bind("\0" + name)
            command = ["env", "NOTIFY_SOCKET=@" + name, site.words[0], "--endpoints", nobody, *verb]
            for wrong in (["--cacert", site.path("missing")], ["--user", "ann", "--password-file", site.path("missing")], ["--typo"]):
                assert subprocess.run([*command, *wrong], capture_output=True, timeout=TIMEOUT, check=False).returncode in (1, 2), (verb, wrong)
            systemd.setblocking(False)
            try:
                raise AssertionError(systemd.recv(100))
            except BlockingIOError:
                systemd.settimeout(TIMEOUT)
            service = site.spawn("unit-" + verb[0], command)
            assert systemd.recv(100) == b"READY=1"
            service.stop(signal.SIGKILL)


def jobs_outlive_an_outage_and_a_restart_of_their_agent(site):
    site.run_job("once")
    site.run_job("asked", "--attempts", "2", "--outlive", "5m")
    site.run_job("plain", "--attempts", "2")
    site.cluster.kill(0)
    wait_for("the agent loses its lease", lambda: "lost its lease" in site["a"].log())
    site.finish("once")
    wait_for("the job ends during the outage", lambda: site.events("once") == ["a", "end"])
    site.kill("a")
    site.cluster.start()
    site.add_agent("b")
    wait_for("the plain job moves", lambda: "b" in site.events("plain"))
    assert "the run may go on there" in site.verb("show", "--text", "asked")
    site.start("a")
    assert site.await_phase("once", "succeeded")["epoch"] == 1
    site.verb("abandon", "a", code=3)
    site.finish("asked")
    assert site.await_phase("asked", "succeeded")["epoch"] == 1 and site.events("asked") == ["a", "end"]


def a_result_is_reported_under_the_next_lease(site):
    site.run_job("once")
    site["a"].pause()
    site.await_agent("a", "lost")
    site.finish("once")
    wait_for("the job ends", lambda: site.events("once") == ["a", "end"])
    site["a"].resume()
    assert site.await_phase("once", "succeeded")["epoch"] == 1


def a_job_on_a_lost_machine_is_dead_after_its_limit_or_on_request(site):
    site.run_job("short", "--outlive", "1s")
    site.run_job("long")
    site.kill("a")
    assert site.await_phase("short", "dead")["reason"] == "outcome unknown: agent a is gone"
    assert site.jobs()["long"]["phase"] in ("accepted", "running")
    drain = site.spawn("drain", [*site.words, "drain", "a", "--wait"])
    wait_for("the drain says what ends it", lambda: "conclave-scheduler abandon a" in drain.log())
    assert site.verb("abandon", "a") == "1 runs declared lost\n"
    assert drain.process.wait(TIMEOUT) == 0
    site.verb("undrain", "a")
    assert site.await_phase("long", "dead")["reason"] == "outcome unknown: agent a is gone"
    site.start("a")
    wait_for("the returning agent stops the run", lambda: site.events("long") == ["a", "TERM"])
    assert site.events("short") == ["a"]


def a_job_runs_on_every_agent_and_says_where_it_failed(site):
    site.add_agent("b")
    line = f"echo on $CONCLAVE_AGENT$CONCLAVE_INDEX | tee -a {site.path('all.log')}; [ $CONCLAVE_AGENT = a -o -e {site.path('all.go')} ] || exit 7"
    site.verb("submit", "--wait", "--id", "all", "--everywhere", "--", line, code=7)
    assert site.verb("logs", "all") == "==> a: succeeded <==\non a\n\n==> b: dead, exit code 7 <==\non b\n"
    site.finish("all")
    assert site.verb("retry", "all") == "1 requeued\n"
    site.verb("logs", "-f", "all")
    assert sorted(site.events("all")) == ["a", "b", "b", "on", "on", "on"]
    site.verb("discard", "all")
    assert not site.jobs()

    site.verb("submit", "--wait", "--id", "one", "--label", "host=host-b", "--", "echo a b | wc -w")
    assert (site.jobs()["one"]["agent"], site.verb("logs", "one")) == ("b", "2\n")
    site.verb("submit", "--everywhere", "--label", "host=host-a", "--label", "host=host-b", "--", "true", code=2)
    site.verb("submit", "--array", "2", "--spread", "rack", "--", "true", code=2)
    site.verb("submit", "--wait", "--array", "2", "--spread", "host", "--", "true")
    site.verb("submit", "--id", "none", "--everywhere", "--label", "host=c", "--", "true")
    assert site.jobs()["none.*"]["why"] == "no agent has host=c"
    site.verb("cancel", "none")
    site.await_phase("none.*", "cancelled")
    assert site["b"].stop(signal.SIGINT) == 0
    site.await_agent("b", "absent")
    site.verb("submit", "--wait", "--id", "without-b", "--everywhere", "--", "true", code=1)
    assert "conclave-scheduler forget b" in site.jobs()["without-b.b"]["reason"]
    site.verb("forget", "host-b")
    site.verb("submit", "--wait", "--everywhere", "--", "true")


def erase_cluster_id(site):
    """As in the data of 0.6.0."""
    site.cluster.ctl("del", "/conclave/scheduler/main//refused/.restore/cluster")


def data_without_a_cluster_id_is_held_only_after_a_restore(site):
    site.verb("submit", "--wait", "--", "true")
    erase_cluster_id(site)
    site.verb("submit", "--wait", "--", "true")
    restored_jobs_wait_for_resume_and_start_no_second_time(site, before_backup=erase_cluster_id)


def restored_jobs_wait_for_resume_and_start_no_second_time(site, before_backup=lambda site: None):
    assert site.verb("resume") == "nothing waits after a restore\n"
    site.run_job("running")
    site["a"].pause()
    site.submit("assigned")
    site.await_phase("assigned", "assigned")
    site.submit("pending", "--after", "running")
    before_backup(site)
    site.cluster.ctl("snapshot", "save", site.path("snapshot"))
    site["a"].resume()
    for name in ("running", "assigned", "pending"):
        site.finish(name)
        site.await_phase(name, "succeeded")
    member = site.cluster[0]
    site.cluster.kill(member)
    shutil.rmtree(member.directory)
    member.flags += ["--restore-from", site.path("snapshot")]
    member.start()

    site.verb("submit", "--wait", "--id", "new", "--", "true")
    assert "conclave-scheduler resume" in site.jobs()["pending"]["why"]
    assert site.verb("resume").startswith("resumed")
    for name in ("running", "assigned", "pending"):
        assert site.await_phase(name, "dead")["reason"].startswith("outcome unknown"), site.jobs()
        assert site.events(name) == ["a", "end"]
    site.verb("retry", "running")
    site.await_phase("running", "succeeded")


def a_rollback_of_the_disk_counts_as_a_restore(site):
    member = site.cluster[0]
    site["a"].pause()
    site.submit("once")
    site.await_phase("once", "assigned")
    member.pause()
    shutil.copytree(member.directory, site.path("image"))
    member.resume()
    site["a"].resume()
    for _ in range(10):  # so that the first writes after the rollback do not make up for the lost revisions
        site.cluster.ctl("put", "filler", "x")
    site.finish("once")
    site.await_phase("once", "succeeded")
    site.cluster.kill(member)
    shutil.rmtree(member.directory)
    shutil.move(site.path("image"), member.directory)
    member.start()
    wait_for("the job is held", lambda: "conclave-scheduler resume" in site.jobs()["once"].get("why", ""), details=site.jobs)
    site.verb("submit", "--wait", "--", "true")
    site.verb("resume")
    assert site.await_phase("once", "dead")["reason"].startswith("outcome unknown") and site.events("once") == ["a", "end"]


def play(programs, ttl, *parts):
    with Site(programs, ttl) as site:
        for part in parts:
            part(site)
            print(part.__name__, flush=True)


def main(programs):
    stories = [(30, the_reboot_step_waits_for_jobs_and_outlasts_the_reboot, a_stop_ends_and_reports_the_jobs,
                a_missing_agent_fails_the_step_until_it_is_accepted, a_busy_agent_takes_no_job_between_two_drains, a_drain_waits_and_starts_no_job_twice,
                new_jobs_avoid_a_machine_that_needs_a_reboot, a_retry_leaves_the_agent_on_which_it_failed,
                on_failure_gets_the_output_without_credentials, a_forgotten_machine_is_not_waited_for,
                a_service_is_ready_without_the_cluster_but_not_with_wrong_settings),
               (4, a_job_runs_on_every_agent_and_says_where_it_failed, restored_jobs_wait_for_resume_and_start_no_second_time),
               (4, data_without_a_cluster_id_is_held_only_after_a_restore),
               (4, a_rollback_of_the_disk_counts_as_a_restore),
               (4, jobs_outlive_an_outage_and_a_restart_of_their_agent),
               (4, a_result_is_reported_under_the_next_lease, a_job_on_a_lost_machine_is_dead_after_its_limit_or_on_request)]
    for story in stories:
        play(os.path.abspath(programs), *story)


if __name__ == "__main__":
    main(sys.argv[1])
