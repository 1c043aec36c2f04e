#!/usr/bin/env python3
"""Every function of the C headers is used by the Python package, or is listed here with the reason why not."""
import ast
import pathlib
import re

from conclave import _native
from harness import TestCase, main

CLIENTS = pathlib.Path(__file__).resolve().parents[3] / "clients"

NOT_USED = {
    "it calls back on a thread of the library; Python uses the form with a tag":
        "election_run queue_run scan update update_async",
    "abandoning a tag cancels its operation": "stop_bind stop_free stop_is_raised stop_new stop_raise part_stop",
    "the value is copied out of the completion, which frees the handle":
        "leader_free line_free notice_free queue_page_free reboot_slot_free reboot_status_free reply_keep",
    "the completion has the same value": "notice_error notice_events notice_revision view_step_revision",
    "the entries are read until the accessor returns NULL":
        "instances_size line_size queue_page_size reboot_status_holders reply_kvs reply_leases reply_members reply_results"
        " view_snapshot_size view_step_size",
    "the token is the guard's create revision": "hold_token leadership_token",
    "it is a short form of conclave_txn_compare": "txn_if_create_revision txn_if_exists txn_if_missing txn_if_mod_revision txn_if_value",
    "it is a short form of conclave_partitions_new_member": "partitions_new",
    "the request determines the kind of its reply": "reply_kind_of",
    "a snapshot is copied into a dict": "view_snapshot_find",
    "a watch is read through its tag, and cancelled by freeing it": "watch_cancel watch_next",
    "wait_for_turn returns only when the turn has come": "notice_ahead",
    "Registration.ready() raises the same error": "registration_refusal",
    "it serves tests that look for leaks": "completions_open_tags",
}


def declared():
    headers = "".join(path.read_text() for path in (CLIENTS / "c/include").rglob("*.h"))
    return set(re.findall(r"^CONCLAVE_API[^(;]*?\b(conclave_\w+)\(", headers, re.MULTILINE))


def used():
    """A blocking function counts as used with its _async form, and so does the callback that the runtime picks for that."""
    sources = (path for path in (CLIENTS / "python/src").rglob("*.py") if path.name != "_native.py")
    names = {node.attr for path in sources for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))) if isinstance(node, ast.Attribute)}
    callbacks = {_native.CALLBACK[name] for name in names if name in _native.CALLBACK}
    ready_made = {name for name, value in vars(_native).items() if name.startswith("conclave_complete_") and value in callbacks}
    return names | ready_made | {name.removesuffix("_async") for name in names}


class Coverage(TestCase):
    maxDiff = None

    def test_the_list_names_exactly_the_functions_that_are_not_used(self):
        self.assertGreater(len(declared()), 400)
        listed = [f"conclave_{name}" for names in NOT_USED.values() for name in names.split()]
        self.assertCountEqual(declared() - used(), listed)


if __name__ == "__main__":
    main()
