#!/usr/bin/env python3
"""/readyz of members that do not vote, on the HTTP port and on the metrics port.

    readiness_test.py BIN_DIR
"""
from harness import MemberGroup, TestCase, free_ports, http_get, main, wait_for


class ReadinessTest(TestCase):
    def start(self, name, *flags):
        member = self.group.add(name, *flags)
        member.metrics_address = f"127.0.0.1:{free_ports(1)[0]}"
        member.flags += ["--listen-metrics", member.metrics_address]
        member.start()
        return member

    def await_readyz(self, member, status, text):
        for url in (member.url, f"http://{member.metrics_address}"):
            def holds():
                code, body = http_get(f"{url}/readyz?verbose")
                return member.check_runs() and code == status and text in body

            wait_for(f"{member.name} answers {status} with '{text}'", holds, details=lambda: http_get(f"{url}/readyz?verbose"))

    def test_spares_and_replicas_are_ready_while_they_are_up_to_date_and_other_learners_are_not(self):
        self.group = self.own(MemberGroup(self.programs, ["--preallocate-bytes", "1MiB"]))
        voter = self.start("voter")
        self.group.await_ready()
        (self.folder / "settings.toml").write_text("voters = 1\n")
        self.group.ctl("cluster", "apply", self.folder / "settings.toml")
        self.group.ctl("put", "k", "v")
        ready = []
        for name, flag in (("spare", "--standby"), ("replica", "--replica")):
            ready.append(self.start(name, flag, "--join", voter.endpoint))
            self.await_readyz(ready[-1], 200, "[+]non_learner ok")
            self.assertEqual(self.group.call(name, "/v3/kv/range", {"key": "aw==", "serializable": True})["count"], "1")
        learner = self.start("learner", "--join", voter.endpoint)
        self.await_readyz(learner, 503, "[-]non_learner failed: this member is a learner that has not been promoted yet\n[+]disk ok\n[+]linearizable_read ok")
        listed = self.group.json("member", "list", endpoints=voter.endpoint)["members"]
        self.assertEqual([member["name"] for member in listed if not member["isLearner"]], ["voter"])
        self.group.kill(voter)
        self.assertRegex(ready[1].get("/readyz")[1], r"(?s)\[\+\]non_learner ok.*\[-\]linearizable_read failed")


if __name__ == "__main__":
    main()
