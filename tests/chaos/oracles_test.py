"""oracles_test.py BIN_DIR: the oracles find what is wrong and accept what is right, and scripts and excuses are well formed."""
import math
import pathlib
from unittest import mock

import pairs
import verdicts
from draw import Draw
from drivers import UNKNOWN
from harness import TestCase, main
from history import History, Operation, Watch
from journal import FORGOT, Journal, Loss, Period
from liveness import Liveness
from observer import Row
from safety import Hold, check_holds, check_items
from script import VERBS, Script, ScriptError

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

    def test_only_a_named_loss_may_take_a_write(self):
        self.assertEqual(self.check(A, B, store={}), ["lost-write"] * 2)
        self.assertEqual(self.check(A, B, store={}, losses=[Loss(2.5, 5, "restore")]), ["lost-write"])
        self.assertEqual(self.check(A, B, store={}, losses=[Loss(0, 2.5, "restore")]), ["lost-write"])
        self.assertEqual(self.check(A, B, read("a", 3, 4, STORE["a"]), store={}, events=EVENTS, losses=[Loss(0, 5, "restore")]), [])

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
        self.assertEqual(rules(check_items([A, B], "1", ["2"], [])), [])
        self.assertEqual(rules(check_items([A, B], "", ["2", "2"], [])), ["lost-item", "repeated-write"])
        self.assertEqual(rules(check_items([A, B._replace(error="unavailable")], "2", [], [Loss(0, 5, "restore")])), ["denied-write"])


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
                              ("site\nkill n1", "'n1' is not valid"), ("site\nslow m1", "expected: slow HOSTS MBIT"), ("site\nrenew", "renew needs tls=on")):
            with self.assertRaisesRegex(ScriptError, message):
                Script.parse(text)

    def test_the_manual_has_every_step(self):
        for verb in VERBS:
            self.assertRegex((DOCS / "internals/chaos.md").read_text(), f"`{verb}[ `]")


class Excuses(TestCase):
    def test_the_manual_has_the_sentence_of_each(self):
        for excuse in verdicts.EXCUSES:
            self.assertTrue(excuse.sentence and excuse.sentence in " ".join((DOCS / excuse.page).read_text().split()), excuse.name)

    def test_an_excuse_needs_its_circumstances(self):
        finding = verdicts.Finding("ended-watch", "cpp", "compacted", 0, frozenset({"replacing"}))
        self.assertEqual(verdicts.judge(finding)[0], "excused")
        self.assertEqual(verdicts.judge(finding._replace(facts={"after:replacing"}))[0], "failed")
        self.assertEqual(verdicts.judge(finding._replace(text="another error"))[0], "failed")

    def test_a_known_fault_is_neither_excused_nor_a_failure(self):
        finding = verdicts.Finding("lost-write", "cpp", "k", 0, frozenset({"release=mixed"}))
        with mock.patch.object(verdicts, "EXPECTED", [verdicts.Entry("known", "lost-write", when=["release=mixed"])]):
            self.assertEqual(verdicts.judge(finding), ("expected", "known"))
            self.assertEqual(verdicts.judge(finding._replace(facts={"release=new"})), ("failed", "lost-write"))

    def test_a_finding_is_judged_with_what_the_observer_learns_later_about_its_time(self):
        for began, verdict in (-1, "excused"), (1, "failed"):
            journal = Journal(Script.parse("site members=1\n").site)
            journal.begin("rollback")
            journal.report("ended-watch", "cpp", "compacted: rolled back")
            (finding,) = journal.findings
            self.assertEqual(verdicts.judge(finding)[0], "failed")
            journal.periods.append(Period(FORGOT, "n1", finding.at + began, finding.at + 2))
            self.assertEqual(verdicts.judge(journal.findings[0])[0], verdict)

    def test_only_a_short_or_full_history_excuses_the_end_of_a_quiet_watch(self):
        finding = verdicts.Finding("ended-watch", "etcd", "follow k/quiet: compacted", 0, frozenset({"history=short"}))
        self.assertIsNotNone(verdicts.excuse_for(finding))
        self.assertIsNotNone(verdicts.excuse_for(finding._replace(facts={"history=default", "history-full"})))
        self.assertIsNone(verdicts.excuse_for(finding._replace(who="cpp")))
        self.assertIsNone(verdicts.excuse_for(finding._replace(facts={"history=default", "disturbed", "own:unserved"})))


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
