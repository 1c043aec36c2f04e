#!/usr/bin/python3
"""No snippet of the documentation writes when it has failed to get its lock.

Each snippet first runs undisturbed. The member's history then shows which locks it took, and what it wrote under each. Then it runs once
more for each of those locks, with a quota that refuses this lock and nothing else, and must leave out those writes.
"""
import json
import os
import re
import sys
import urllib.request

from harness import TIMEOUT, Cluster, TestCase, decode, encode, main, processes, require, require_modules, wait_for
from lock_snippets import ACQUIRE, Builder, all_snippets, snippets_of
from page import TREE

# The tests of these clients run the programs of their pages, also with a failing acquire.
TESTED_ELSEWHERE = {("docs/use/go.md", "go"), ("docs/use/javascript.md", "js")}
LOCK_KEY = re.compile(r"/conclave/(?:lock|rwlock|semaphore|election|partition|reboot)/.*?//|lock/.*")
PUT = re.compile(r"""put\w*\([^"\n]*"([^"{]+)|\bput ([\w/]+)|"key":"([^"]+)""", re.I)
EVERY_KEY = {"key": encode("\0"), "range_end": encode("\0")}


def promised_writes(snippet):
    """The beginnings of the keys that the text puts after its first acquire."""
    text = snippet.adapted()
    if "# FencedError" in text:  # it shows a write that is refused
        return set()
    acquire = ACQUIRE.search(text)
    keys = {call or verb or decode(field) for call, verb, field in PUT.findall(text, acquire.start() if acquire else 0)}
    return {key for key in keys if not LOCK_KEY.match(key)}


def writes_by_lock(changes):
    """For each lock, the keys that changed while it had a key. The entry None has the changes outside of every lock."""
    places, writes = {}, {None: set()}
    for key, is_deletion in changes:
        if lock := LOCK_KEY.match(key):
            writes.setdefault(lock[0], set())
            places[key] = lock[0]
            if is_deletion:
                del places[key]
        elif not key.startswith(("/conclave/gone/", "/conclave/reboot/", "/conclave/semaphore/")):  # the locks' own receipts and records
            for held in set(places.values()) or {None}:
                writes[held].add(key.split("//")[0])  # the rest of a recipe's key differs from run to run
    return writes


class LockSnippets(TestCase):
    def setUp(self):
        super().setUp()
        self.cluster = self.own(Cluster(self.programs, 1, ["--preallocate-bytes", "1MiB"]))
        self.cluster.start()
        self.cluster.await_ready()
        self.builder = Builder(self.cluster[0], self.programs.parent, self.folder)
        (self.folder / "build").mkdir()
        self.environment = {
            "PATH": f"{self.programs}:{os.path.dirname(sys.executable)}:{os.environ['PATH']}", "PYTHONPYCACHEPREFIX": self.folder / "cache",
            "CONCLAVE_ENDPOINTS": self.cluster.endpoints(), "LOCKSMITHCTL_ENDPOINT": self.cluster.endpoints(),
            "PYTHONPATH": TREE / "clients/python/src", "CONCLAVE_LIBRARY": self.programs.parent / "lib/libconclave.so"}

    def call(self, path, **body):
        return self.cluster.call(0, path, body, TIMEOUT)

    def refusals(self):
        return sum(count for name, count in self.cluster[0].metrics().items() if 'outcome="no_space"' in name)

    def changes_after(self, revision):
        self.call("/v3/kv/put", key=encode("end of the run"))
        request = json.dumps({"create_request": {**EVERY_KEY, "start_revision": revision + 1}}).encode()
        with urllib.request.urlopen(self.cluster[0].url + "/v3/watch", request, TIMEOUT) as stream:
            for event in (event for line in stream for event in json.loads(line)["result"].get("events", [])):
                key = decode(event["kv"]["key"])
                if key == "end of the run":
                    return
                yield key, event.get("type") == "DELETE"
        self.fail("the watch ended early")

    def observe(self, command, until=lambda: False):
        """Runs the command on an empty store until it ends or `until()` holds, and returns its writes_by_lock and its output."""
        revision = int(self.call("/v3/kv/deleterange", **EVERY_KEY)["header"]["revision"])
        with (self.folder / "output").open("w+") as file:
            process = processes.start(command, cwd=self.folder, env=self.environment, stdout=file, stderr=file)
            try:
                wait_for("the end of the snippet", lambda: process.poll() is not None or until())
                code = process.poll() or 0
            finally:
                processes.kill_all([process])
            file.seek(0)
            output = file.read()
        self.assertGreaterEqual(code, 0, f"it crashed:\n{output}")
        return writes_by_lock(self.changes_after(revision)), output

    def observe_without(self, lock, command):
        """Returns all that the command writes while it cannot get this lock, and its output."""
        refusals = self.refusals()
        self.cluster.ctl("quota", "set", lock, "--bytes", "1")
        try:
            # A leader loop never gives up on a full cluster.
            writes, output = self.observe(command, until=lambda: self.refusals() >= refusals + 5)
        finally:
            self.cluster.ctl("quota", "remove", lock)
        self.assertNotIn(lock, writes)
        self.assertGreater(self.refusals(), refusals, f"it did not try to get {lock}:\n{output}")
        return set().union(*writes.values()), output

    def check(self, snippet, command):
        writes, output = self.observe(command)
        unprotected = writes.pop(None)
        self.assertTrue(writes, f"it took no lock:\n{output}")
        protected = set().union(*writes.values())
        for start in promised_writes(snippet):
            self.assertTrue(any(key.startswith(start) for key in protected), f"it did not write {start} under a lock:\n{output}")
        for lock, keys in writes.items():
            written, output = self.observe_without(lock, command)
            self.assertFalse(written - ((unprotected | protected) - keys), f"it wrote without {lock}:\n{output}")
            print(f"{snippet.page}:{snippet.line}: only with {lock}: {sorted(keys)}", flush=True)

    def test_every_snippet_writes_with_its_lock_and_not_without(self):
        found = all_snippets()
        elsewhere = [snippet for snippet in found if (snippet.page, snippet.language) in TESTED_ELSEWHERE]
        snippets = [snippet for snippet in found if not any(map(snippet.is_part_of, elsewhere))]
        self.assertLessEqual({"sh", "python", "cpp"}, {snippet.language for snippet in snippets})
        for snippet, command in zip(snippets, self.builder.commands(snippets)):
            with self.subTest(f"{snippet.page}:{snippet.line}"):
                self.check(snippet, command)

    def test_faulty_snippets_are_found_and_fail(self):
        for language, complaint, text in FAULTY:
            with self.subTest(text):
                [snippet] = snippets_of("page", f"```{language}\n{text}\n```\n")
                with self.assertRaisesRegex(AssertionError, complaint):
                    self.check(snippet, *self.builder.commands([snippet]))


FAULTY = [
    ("sh", "it wrote without /conclave/lock/a//", """H=127.0.0.1:7402
lease=$(curl -sf -d '{"TTL":60}' $H/v3/lease/grant | jq .ID)
guard=$(curl -sf -d '{"name":"a","lease":'$lease',"request_id":"r1"}' $H/recipes/v1/lock/acquire | jq -r .guard)
curl -sf -H "Conclave-Guard: $guard" -d '{"key":"aw==","value":"dg=="}' $H/v3/kv/put"""),
    ("sh", "it did not write k under a lock", "conclavectl lock a -- true\nconclavectl put k v"),
    ("sh", "it took no lock", 'conclavectl put k v --guard "$FROM_A_NEW_VERB"'),
    ("python", "it wrote without /conclave/lock/second//", """import contextlib, conclave
with conclave.Client() as client, client.lock("first"), contextlib.ExitStack() as stack:
    with contextlib.suppress(Exception):
        stack.enter_context(client.lock("second"))
    client.put("k", "v")"""),
    ("c", "it wrote without /conclave/lock/a//", """#include <conclave/conclave.h>
int main(void) {
  conclave_client_options options = CONCLAVE_CLIENT_OPTIONS;
  options.endpoints = "127.0.0.1:7400";
  conclave_client* client;
  conclave_mutex* mutex;
  conclave_hold* hold;
  if (conclave_client_open(&options, &client, NULL) || conclave_mutex_new(client, "a", NULL, &mutex, NULL)) return 1;
  conclave_mutex_lock(mutex, 60000, NULL, &hold, NULL);
  conclave_put(client, conclave_text("k"), conclave_text("v"), NULL, 60000, NULL, NULL);
  conclave_client_free(client);
}"""),
    ("java", "takes a lock in java", 'client.lock("a");'),
]

if __name__ == "__main__":
    require("curl", "jq", "etcdctl", "cc", "c++")
    require_modules(pytest="python3-pytest")
    main()
