#!/usr/bin/env python3
"""routine_test.py BIN_DIR: what the log and the doctor say about a cluster on an ordinary day."""
import json

from harness import Group, MemberGroup, Process, TestCase, main, wait_for


class Routine(TestCase):
    def setUp(self):
        super().setUp()
        self.group = group = self.own(MemberGroup(self.programs, http_host=None))
        self.members = [group.add(name) for name in ("n1", "n2", "n3")]
        group.flags = ["--members", group.member_list(), "--backup-to", self.folder / "backup", "--log-format", "json",
                       "--preallocate-bytes", "1MiB"]
        group.start(*self.members)

    def events(self, *members):
        return [json.loads(line) for member in members for line in member.output().splitlines() if line.startswith("{")]

    def doctor(self):
        return json.loads(self.group.ctl("-w", "json", "doctor", code=None).stdout)

    def applied(self):
        return max(row["applied"] for row in self.group.statuses())

    def test_the_doctor_is_content_while_only_a_lock_is_renewed(self):
        wait_for("the doctor is content", lambda: self.doctor()["healthy"], details=self.doctor)
        holder = Process(self.own(Group()), "holder", [self.programs / "conclavectl", "--endpoints", self.group.endpoints(),
                                                       "lock", "idle", "--ttl", "2s", "--", "sh", "-c", "echo held && exec sleep 600"])
        holder.launch()
        wait_for("the lock is held", lambda: "held" in holder.output())
        began = self.applied()

        def is_content_after_renewals():
            self.assertEqual(self.doctor()["problems"], [])
            return self.applied() >= began + 5

        wait_for("five renewals", is_content_after_renewals)

    def test_the_log_has_exact_ids_and_the_machine_version_and_no_warning_for_a_removal(self):
        name = next(row["name"] for row in self.group.statuses() if row["role"] == "leader")
        leader = next(member for member in self.members if member.name == name)
        leaving = next(member for member in self.members if member is not leader)
        staying = [member for member in self.members if member is not leaving]
        warnings = [event for event in self.events(*staying) if event["level"] != "info"]
        self.group.ctl("member", "remove", leaving.name)
        wait_for("the removed member has noticed", lambda: "was removed" in leaving.output())
        events = self.events(*staying)
        self.assertEqual([event for event in events if event["level"] != "info"], warnings)
        self.assertEqual([event for event in events for value in event.values() if isinstance(value, int) and value > 2**53], [])
        self.assertTrue(any(event["event"] == "leader" and event["leader"].isdigit() for event in events))
        self.assertEqual([event["version"] for event in self.events(leader) if event["event"] == "machine version raised"], [7, 8])


if __name__ == "__main__":
    main()
