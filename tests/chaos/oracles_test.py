"""oracles_test.py BIN_DIR: the oracles find what is wrong and accept what is right, and scripts and excuses are well formed."""
import math
import pathlib
import time
from typing import NamedTuple
from unittest import mock

import pairs
import verdicts
from changes import check_events, check_reads
from draw import Draw
from drivers import UNKNOWN
from fleet_oracles import Event, check_jobs, check_slots, check_traffic
from harness import TestCase, main
from history import History, Operation, Watch
from journal import FORGOT, Journal, Loss, Period
from liveness import Liveness, is_refusal
from observer import Row
from safety import Hold, check_holds, check_items
from script import VERBS, Script, ScriptError
from world import World

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
A, B = Operation("go", "put", "a", "1", 1, 2), Operation("cpp", "put", "b", "2", 3, 4, revision=10**9)
STORE = {"a": Row("1", 7, 7), "b": Row("2", 10**9, 10**9)}
EVENTS = [("a", 7, "1"), ("b", 10**9, "2")]


def read(key, invoked, completed, row=None):
    return Operation("js", "get", key, row and row.value, invoked, completed, revision=row.modified if row else 0)


def rules(violations):
    return [violation.rule for violation in violations]


class Histories(TestCase):
    def check(self, *operations, store=STORE, events=(), losses=()):
        return rules(History(self.programs / "check_history", store, operations, [Watch("cpp", "", 1, events)], losses).violations())

    def test_a_right_history_passes(self):
        self.assertEqual(self.check(A, B, read("a", 5, 6, STORE["a"]), read("b", 3.5, 9), events=EVENTS), [])

    def test_an_unknown_write_may_or_may_not_happen(self):
        unknown = B._replace(error=UNKNOWN, revision=0, completed=math.inf)
        self.assertEqual(self.check(A, unknown), [])
        self.assertEqual(self.check(A, unknown, store={"a": STORE["a"]}), [])

    def test_a_lost_write_counts_once_and_only_a_named_loss_may_take_one_that_was_seen(self):
        self.assertEqual(self.check(A, B, store={}), ["lost-write"] * 2)
        self.assertEqual(self.check(A, B, read("a", 3, 4, STORE["a"]), store={}, events=EVENTS, losses=[Loss(0, 5)]), ["lost-write"] * 2)
        self.assertEqual(self.check(A, B, read("a", 3, 4, STORE["a"]), store={}, losses=[Loss(2.5, 5)]), ["lost-write"] * 2)
        unknown = B._replace(error=UNKNOWN, revision=0, completed=math.inf)
        self.assertEqual(self.check(A, unknown, store={"a": STORE["a"]}, events=EVENTS, losses=[Loss(2.5, 5)]), [])
        self.assertEqual(self.check(A, unknown, store={"a": STORE["a"]}, events=EVENTS, losses=[Loss(0, 2.5)]), ["wrong-watch"])

    def test_a_definite_error_has_no_effect(self):
        self.assertEqual(self.check(A._replace(error="lost"), B), ["denied-write"])
        self.assertEqual(self.check(A._replace(op="swap", swapped=False), B), ["denied-write"])

    def test_a_write_happens_once(self):
        self.assertEqual(self.check(A, B, store=STORE | {"a": Row("1", 7, 8)}), ["repeated-write"])

    def test_one_swap_wins(self):
        rival = A._replace(op="swap", value="other")
        self.assertEqual(self.check(A, B, rival._replace(swapped=False)), [])
        self.assertEqual(self.check(A, B, rival), ["lost-write"])
        self.assertEqual(self.check(A, B, rival._replace(key="absent", swapped=False)), ["wrong-history"])

    def test_reads_and_writes_agree_with_real_time(self):
        slow = B._replace(completed=99)
        for wrong in ([A, B, read("a", 2.5, 3)], [A, slow, read("b", 5, 6, STORE["b"]), read("b", 7, 8)], [A, B, read("b", 2.1, 2.2, STORE["b"])],
                      [A._replace(invoked=5, completed=6), B], [A]):
            self.assertEqual(self.check(*wrong), ["wrong-history"], wrong)

    def test_each_stale_read_is_found_with_its_client_and_time(self):
        found = History(self.programs / "check_history", STORE, [A, B, read("a", 2.5, 3), read("b", 7, 8)], [], []).violations()
        self.assertEqual([(one.who, one.since, one.at) for one in found], [("js", 2.5, 3), ("js", 7, 8)])

    def test_a_watch_may_lag_but_not_skip_repeat_or_invent(self):
        self.assertEqual(self.check(A, B, events=EVENTS[:1]), [])
        for wrong in EVENTS[1:], EVENTS[:1] * 2, EVENTS[::-1], [("a", 7, "other")]:
            self.assertEqual(self.check(A, B, events=wrong), ["wrong-watch"], wrong)

    def test_holders_follow_each_other(self):
        first, second = Hold("go", 5, 1, 2, [6]), Hold("js", 8, 3, 4, [9])
        self.assertEqual(rules(check_holds("x", [first, second])), [])
        self.assertEqual(rules(check_holds("x", [first._replace(held_until=3.5), second])), ["two-holders"])
        self.assertEqual(rules(check_holds("x", [first, second._replace(token=5)])), ["falling-token"])
        self.assertEqual(rules(check_holds("x", [first._replace(revisions=[10]), second])), ["not-fenced"])

    def test_an_item_is_queued_or_done_once(self):
        self.assertEqual(rules(check_items([A, B], "1", ["2"])), [])
        self.assertEqual(rules(check_items([A, B], "", ["2", "2"])), ["lost-item", "repeated-write"])
        self.assertEqual(rules(check_items([A, B._replace(error="unavailable")], "1 2", [])), ["denied-write"])


def change(value, invoked, completed=None, key="c"):
    """Without `completed`, its outcome is unknown."""
    return Operation("go", "put" if value else "delete", key, value, invoked, completed or invoked + 1, None if completed else UNKNOWN)


class Changes(TestCase):
    WRITES = [change("x", 1, 2), change("y", 3, 4), change(None, 5, 6), change("z", 7, 8)]
    EVENTS = [("c", 11, "x"), ("c", 12, "y"), ("c", 13, ""), ("c", 14, "z")]

    def readable(self, writes, at, losses=()):
        def is_right(value):
            return not list(check_reads([*writes, Operation("js", "get", "c", value, at, at + 0.1)], losses))

        return set(filter(is_right, (None, "x", "y", "z", "invented")))

    def watched(self, events, writes=WRITES, losses=()):
        return rules(check_events(Watch("cpp", "c", 1, events), writes, losses))

    def test_a_read_gives_the_last_write_or_a_concurrent_one(self):
        for at, values in (0, {None}), (2.5, {"x"}), (3.5, {"x", "y"}), (4.5, {"y"}), (6.5, {None}), (9, {"z"}):
            self.assertEqual(self.readable(self.WRITES, at), values, at)

    def test_an_unknown_write_may_happen_late_but_not_twice(self):
        writes = [change("x", 1), change("y", 3, 4)]
        self.assertEqual(self.readable(writes, 9), {"x", "y"})
        self.assertEqual(self.readable([*writes, Operation("js", "get", "c", "x", 2, 2.5)], 9), {"y"})
        self.assertEqual(self.readable([writes[0]._replace(error="unavailable")], 9), {None})

    def test_only_a_named_loss_brings_a_deleted_value_back(self):
        self.assertEqual(self.readable(self.WRITES[:3], 9, [Loss(4.5, 8)]), {"y", None})
        self.assertEqual(self.readable(self.WRITES[:3], 9, [Loss(6.5, 8)]), {None})

    def test_a_watch_may_lag_but_not_skip_repeat_reorder_or_invent(self):
        x, y, deleted, z = self.EVENTS
        for right in self.EVENTS, [x, y], [deleted, z], []:
            self.assertEqual(self.watched(right), [], right)
        for wrong in [x, deleted, z], [x, y, z], [x, y, deleted, deleted], [x, ("c", 12, ""), ("c", 13, "y"), z], [("c", 11, "other")], [("d", 11, "")]:
            self.assertEqual(self.watched(wrong), ["wrong-watch"], wrong)

    def test_deleting_an_absent_key_needs_no_event(self):
        self.assertEqual(self.watched(self.EVENTS, [*self.WRITES, change(None, 6.2, 6.4), change(None, 5, 6, "d")]), [])


class Fleet(TestCase):
    DRAIN, UNDRAIN = "w1 drain 05-first, w1 drain 90-last", "w1 undrain 90-last, w1 undrain 05-first"

    def check(self, *lines):
        events = [Event(at, *line.split()) for at, line in enumerate(", ".join(lines).split(", "))]
        return rules([*check_slots(events, 1), *check_jobs(events), *check_traffic(events)])

    def test_no_more_machines_are_down_than_there_are_slots(self):
        self.assertEqual(self.check(self.DRAIN, "w1 reboot", self.UNDRAIN, "w2 drain 05-first"), [])
        self.assertEqual(self.check(self.DRAIN, "w1 reboot, w1 undrain 90-last, w2 drain 05-first"), ["too-many-down"])
        self.assertEqual(self.check(self.DRAIN, "w2 reboot"), ["too-many-down"])

    def test_a_job_starts_once(self):
        self.assertEqual(self.check("w1 start job1, w1 start job2"), [])
        self.assertEqual(self.check("w1 start job1, w2 start job1"), ["repeated-job"])

    def test_a_drained_instance_gets_no_traffic(self):
        lookup, answer = "front lookup", "w1 traffic dns"
        self.assertEqual(self.check(self.DRAIN, lookup, answer, lookup, answer), ["drained-traffic"])
        self.assertEqual(self.check("w1 reboot", lookup, answer), ["drained-traffic"])
        for right in ([self.DRAIN, lookup, "w2 traffic dns"], ["w1 drain 05-first", lookup, answer], [lookup, self.DRAIN, answer],
                      [self.DRAIN, lookup, self.UNDRAIN, answer]):
            self.assertEqual(self.check(*right), [], right)


class Scripts(TestCase):
    def test_drawn_scripts_can_be_read_again_and_cover_every_pair(self):
        covered = set()
        for seed in range(5000):
            script = Draw(seed).script()
            self.assertEqual(Script.parse(str(script)), script)
            covered |= pairs.pairs_of(script.site, (step.verb for step in script.steps))
        self.assertEqual(covered, pairs.possible_pairs())

    def test_a_mistake_is_named_with_its_line(self):
        for text, message in (("", "empty"), ("kill m1", "line 1: .* begins with its site"), ("site members=6", "choose from 1, 2"),
                              ("site start=setup tls=off", "always has tls=on"), ("site\n\nkil m1", "line 3: there is no step"),
                              ("site\nkill n1", "'n1' is not valid"), ("site\nslow m1", "expected: slow HOSTS MBIT"), ("site\nrenew", "renew needs tls=on"),
                              ("site\ncut m1,w2 all", "a worker needs fleet=on")):
            with self.assertRaisesRegex(ScriptError, message):
                Script.parse(text)

    def test_the_manual_has_every_step(self):
        for verb in VERBS:
            self.assertRegex((DOCS / "internals/chaos.md").read_text(), f"`{verb}[ `]")


class Case(NamedTuple):
    """A finding at 100 s, and what the test had done."""

    rule: str
    who: str
    text: str
    period: str  # from 99 to 101 s; own:NAME is one of `who`
    site: str = ""
    also: tuple[str, ...] = ()  # periods of the site, which last

    def judge(self, begin=99, end=101, host=None):
        journal = Journal(Script.parse(f"site {self.site}").site)
        owner = self.who if self.period.startswith("own:") else ""
        journal.periods = [Period(self.period.removeprefix("own:"), host or owner, begin, end), *(Period(name, "", 0) for name in self.also)]
        return verdicts.judge(journal.finding(self.rule, self.who, self.text, 100))


def two_holders(jump):
    violation, = check_holds("x", [Hold("go", 5, 1, 4, []), Hold("js", 5 + jump, 3, 4, [])])
    return violation.text


# For each excuse: a case that it covers, and changes of that case which must fail.
CASES = {
    "writes-that-were-given-up": (Case("lost-write", "go", "", "given-up"), [{"rule": "repeated-write"}, {"period": "replacing"}]),
    "holder-learns-late": (Case("two-holders", "js", two_holders(10**9), "replacing"), [{"text": two_holders(3)}, {"rule": "falling-token"}]),
    "quorum-forgets": (Case("two-holders", "js", "", "quorum-rolled-back", also=("forgot", "no-evidence")),
                       [{"also": ("forgot",)}, {"also": ("no-evidence",)}, {"rule": "not-fenced"}]),
    "old-quorum-that-nobody-reaches": (Case("wrong-history", "go", "", "old-quorum-alone"), [{"rule": "two-sides", "who": "cluster"}, {"who": "bank"}]),
    "history-was-replaced": (Case("ended-watch", "cpp", "compacted", "replacing"), [{"text": "another error"}, {"period": "disturbed"}]),
    "watch-away-for-long": (Case("ended-watch", "cpp", "compacted", "own:unserved", "history=short", ("disturbed",)), [{"site": ""}, {"also": ()}]),
    "etcd-quiet-watch-reconnects": (Case("ended-watch", "etcd", "follow k/quiet: compacted", "own:stopped-endpoint", also=("history-full",)),
                                    [{"who": "cpp"}, {"also": ()}, {"text": "follow k/busy/: compacted"}]),
    "etcd-watch-needs-a-leader": (Case("ended-watch", "etcd", "no leader", "disturbed"), [{"who": "python"}, {"text": "closed"}]),
    "etcd-lease-at-a-silent-member": (Case("lost-lease", "etcd", "", "own:silent-endpoint"), [{"who": "go"}, {"period": "own:stopped-endpoint"}]),
    "etcd-behind-a-balancer": (Case("stalled", "etcd", "", "own:stuck-endpoint", "knows=balancer"), [{"who": "js"}, {"site": ""}]),
    "etcd-calls-a-former-member": (Case("failed-call", "etcd", "request timed out", "own:former-endpoint"), [{"who": "go"}, {"text": "permission denied"}]),
    "etcd-burst-at-a-small-member": (Case("failed-call", "etcd", "put large/any/1: too many requests", "own:burst", "memory=256"),
                                     [{"who": "cpp"}, {"site": ""}, {"text": "put k/busy/1: too many requests"}]),
}


def host(name):
    made = mock.Mock(endpoints=None)
    made.name = name
    return made


def world_of(site):
    """No process runs in it."""
    with mock.patch.dict("world.START_MODES", members=mock.Mock()):
        world = World(Script.parse(f"site {site}").site, mock.Mock(), pathlib.Path(), False)
    world.cluster.members = [host(f"n{number + 1}") for number in range(int(world.site.members))]
    world.cluster.nodes = {machine.name: machine for machine in world.cluster.members}
    world.cluster.backup = world.site.backup == "on"
    return world


@mock.patch.object(verdicts, "EXPECTED", [])
@mock.patch.object(Journal, "note", mock.Mock())
class Excuses(TestCase):
    def test_there_are_few_and_guarantees_md_has_the_words_of_each(self):
        page = " ".join((DOCS / "concepts/guarantees.md").read_text().split())
        limits = page.partition("## Limits")[2].partition("The guarantees also rest")[0]
        self.assertLessEqual(len(verdicts.EXCUSES), 12)
        for excuse in verdicts.EXCUSES:
            self.assertTrue(excuse.quotes, excuse.name)
            for quote in excuse.quotes:
                is_of_safety = not verdicts.INTERRUPTIONS.issuperset(excuse.rules)
                self.assertTrue(f"| {quote} |" in limits if is_of_safety else quote in page, f"{excuse.name}: {quote}")

    def test_each_covers_its_case_and_no_near_miss(self):
        self.assertEqual(list(CASES), [excuse.name for excuse in verdicts.EXCUSES])
        for name, (case, changes) in CASES.items():
            with self.subTest(name):
                self.assertEqual(case.judge(), ("excused" if case.rule in verdicts.INTERRUPTIONS else "limit", name))
                misses = [case.judge(end=99.5), case.judge(begin=100.5), case.judge(host="n1"), *(case._replace(**change).judge() for change in changes)]
                self.assertEqual([verdict for verdict, _ in misses], ["failed"] * len(misses))

    def test_only_the_rollback_of_a_quorum_without_a_peer_or_a_backup_excuses_anything(self):
        for site, disks, down, verdict in (("", 1, 0, "failed"), ("", 1, 2, "failed"), ("members=4", 2, 2, "failed"), ("backup=on", 3, 0, "failed"),
                                           ("", 2, 0, "failed"), ("", 2, 1, "limit"), ("members=1", 1, 0, "limit")):
            world, written = world_of(site), time.monotonic()
            for machine, fault in zip(world.cluster.members, ["rollback"] * disks + ["down"] * down):
                world.journal.begin(fault, machine.name)
            world.note_rollback(since=written - 1)
            world.journal.begin(FORGOT)
            world.journal.report("two-holders", "go", two_holders(3))
            world.journal.report("lost-write", "go", "k", written)
            self.assertEqual([verdicts.judge(finding)[0] for finding in world.journal.findings], [verdict] * 2, (site, disks, down))

    def test_only_its_own_silent_member_excuses_a_lost_lease_of_etcds_client(self):
        for paused, verdict in ("n1", "excused"), ("n2", "failed"), ("go", "failed"):
            world, client = world_of("knows=one"), host("etcd")
            client.endpoints = world.cluster.members[:1]
            world.journal.begin("pause", paused)
            world.note_endpoints(client)
            self.assertEqual(verdicts.judge(world.journal.finding("lost-lease", "etcd", ""))[0], verdict, paused)

    def test_a_member_may_exit_only_for_the_cause_that_it_was_given(self):
        self.assertTrue(is_refusal({"own:fill"}, 1, "No space left on device"))
        self.assertTrue(is_refusal({"own:wipe", "start=kubeadm"}, 1, "wrong member"))
        self.assertTrue(is_refusal({"own:return", "start=members"}, 1, "wrong member: this member was removed from the cluster"))
        for miss in (({"own:fill"}, -6, "No space left"), ({"own:return"}, 1, "No space left"), ({"own:wipe", "start=members"}, 1, "wrong member"),
                     ({"own:return", "release=new"}, 1, "needs machine version")):
            self.assertFalse(is_refusal(*miss), miss)

    def test_a_known_fault_is_neither_excused_nor_a_failure(self):
        case = Case("lost-write", "cpp", "k", "disturbed", "release=mixed")
        with mock.patch.object(verdicts, "EXPECTED", [verdicts.Entry("known", ["lost-write"], "cpp", "disturbed", ["release=mixed"])]):
            self.assertEqual(case.judge(), ("expected", "known"))
            self.assertEqual(case._replace(site="").judge(), ("failed", "lost-write"))

    def test_a_finding_is_judged_with_what_the_observer_learns_later_about_its_time(self):
        for began, verdict in (-1, "limit"), (1, "failed"):
            journal = Journal(Script.parse("site members=1\n").site)
            journal.begin("quorum-rolled-back")
            journal.begin("no-evidence")
            journal.report("falling-token", "cpp", "")
            (finding,) = journal.findings
            self.assertEqual(verdicts.judge(finding)[0], "failed")
            journal.periods.append(Period(FORGOT, "", finding.at + began))
            self.assertEqual(verdicts.judge(journal.findings[0])[0], verdict)


class Progress(TestCase):
    def overdue(self, late):
        liveness = Liveness(mock.Mock(timeout=0, ttl=0))
        with mock.patch.object(liveness, "look"):
            return liveness.find_overdue(late)

    def test_a_client_is_overdue_only_after_the_whole_wait(self):
        client = mock.Mock()
        client.name = "go"
        late = {client: ["queue"]}
        self.assertEqual(self.overdue(lambda: late), late)
        self.assertEqual(self.overdue(mock.Mock(side_effect=[{}, late, late])), {})


if __name__ == "__main__":
    main()
