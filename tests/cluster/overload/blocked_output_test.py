#!/usr/bin/env python3
"""blocked_output_test.py BIN_DIR [TEST...]: daemons work while nobody reads their log, and clients connect however slow the link is."""
import contextlib
import fcntl
import os
import time

from harness import Certificates, Cluster, Network, TestCase, main, processes, wait_for


class BlockedOutput(TestCase):
    def start_blocked(self, *command):
        """Returns the process, and the reading end of the full pipe that is its standard error and output."""
        reading, writing = os.pipe()
        self.addCleanup(os.close, reading)
        os.write(writing, b"\n" * fcntl.fcntl(writing, fcntl.F_GETPIPE_SZ))
        process = processes.start(command, stdout=writing, stderr=writing)
        self.addCleanup(processes.kill_all, [process])
        os.close(writing)
        os.set_blocking(reading, False)
        return process, reading

    def await_text(self, pipe, text):
        output = bytearray()

        def has_come():
            with contextlib.suppress(BlockingIOError):
                output.extend(os.read(pipe, 1 << 20))
            return text in output

        wait_for(f"the output has {text!r}", has_come, details=output.strip)

    def test_members_elect_serve_and_stop_and_their_lines_come_later(self):
        cluster = self.own(Cluster(self.programs, 3, ["--preallocate-bytes", "1MiB"]))
        started = [self.start_blocked(*member.command()) for member in cluster.members]
        cluster.ctl("put", "k", "v")
        started[0][0].terminate()
        self.assertEqual(started[0][0].wait(60), 0)
        cluster.ctl("put", "k", "w")
        self.await_text(started[1][1], b"conclaved ready")

    def test_the_scheduler_and_its_agent_run_a_job(self):
        cluster = self.own(Cluster(self.programs, 1, ["--preallocate-bytes", "1MiB"]))
        cluster.start()
        scheduler = [cluster.program("conclave-scheduler"), "--endpoints", cluster.endpoints()]
        self.start_blocked(*scheduler, "scheduler")
        _, pipe = self.start_blocked(*scheduler, "agent", "--state", self.folder / "agent")
        self.assertEqual(processes.start([*scheduler, "submit", "--", "touch", self.folder / "done"]).wait(60), 0)
        wait_for("the job runs", (self.folder / "done").exists)
        self.await_text(pipe, b"conclave-scheduler: ")


class SlowLink(TestCase):
    def test_a_tls_handshake_may_outlast_the_connect_timeout(self):
        certificates = Certificates(self.folder, "member")
        cluster = self.own(Cluster(self.programs, 1, ["--preallocate-bytes", "1MiB", *certificates.encryption_flags("member")], http_host=None))
        cluster.start()
        network = self.enterContext(Network(latency=0.6))
        began = time.monotonic()
        cluster.ctl("--cacert", certificates.ca, "get", "k", endpoints=network.relay("n1", cluster[0].client))
        self.assertGreater(time.monotonic() - began, 3)


if __name__ == "__main__":
    main()
