# Generated from aio/_recipes.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""The methods of Client that make recipes. Programs that use the same name meet, in whatever language they are written."""
from collections.abc import Iterable, Mapping
from typing import Any

from .. import _native as N
from .._checks import c_text, flag, integer, millis, option_millis, required_text, signed, unsigned
from .._convert import Data, Duration, new_options
from .._handles import Handle
from .._recipe_convert import c_texts, delay_millis, lock_options, texts
from ._barriers import COUNT_MAX, Barrier, Counter, DoubleBarrier, Latch
from ._base import ClientBase
from ._election import Election
from ._locks import MUTEX, SEMAPHORE, Lock, MultiLock, ReadWriteLock, Semaphore
from ._mirrors import Discovery, View
from ._partitions import Partitions
from ._queue import Queue
from ._reboot import RebootLock
from ._registration import Registration


class Recipes(ClientBase):
    """None of these methods waits.

    `ttl` (10 s; at least 2 s) is how long others wait after this process has died. `owner` (HOST:PID) and `note` are shown to others.
    `timeout` limits the wait at the start of a `with` block; by default there is no limit, and 0 asks once.
    """

    def lock(self, name: str, *, timeout: Duration | None = None, ttl: Duration | None = None, owner: str | None = None,
             note: str | None = None, lock_delay: Duration | None = None) -> Lock:
        """A lock that one holder has at a time: `with client.lock("reports", timeout=10) as held:`.

        If this process dies, others wait for `ttl` (10 s). After a loss without a release, nobody gets it for `lock_delay` more.
        """
        handle = self._recipe(N.conclave_mutex_new, N.conclave_mutex_free, name, lock_options(ttl, owner, note, lock_delay))
        return Lock(self._runtime, handle, f"lock {name!r}", timeout, MUTEX)

    def multi_lock(self, names: Iterable[str], *, timeout: Duration | None = None, ttl: Duration | None = None, owner: str | None = None,
                   note: str | None = None) -> MultiLock:
        """Up to 64 of the locks of `lock` at once."""
        encoded, runtime = texts(names, "names"), self._runtime
        handle = runtime.create_recipe(N.conclave_multi_lock_new, (c_texts(encoded), len(encoded), lock_options(ttl, owner, note)), N.conclave_multi_lock_free)
        return MultiLock(runtime, handle, f"the set of locks {[name.decode(errors='replace') for name in encoded]}", timeout)

    def rw_lock(self, name: str, *, timeout: Duration | None = None, ttl: Duration | None = None, owner: str | None = None,
                note: str | None = None) -> ReadWriteLock:
        """A lock for many readers or one writer."""
        handle = self._recipe(N.conclave_rw_lock_new, N.conclave_rw_lock_free, name, lock_options(ttl, owner, note))
        return ReadWriteLock(self._runtime, handle, f"read-write lock {name!r}", timeout)

    def semaphore(self, name: str, slots: int, *, weight: int = 1, timeout: Duration | None = None, ttl: Duration | None = None,
                  owner: str | None = None, note: str | None = None) -> Semaphore:
        """Slots that programs share, `weight` at a time. `slots` applies only to a new semaphore; `resize` changes it."""
        calls = SEMAPHORE._replace(arguments=(integer(weight, "weight", 1, 100),))
        handle = self._recipe(N.conclave_semaphore_new, N.conclave_semaphore_free, name, unsigned(slots, "slots"), lock_options(ttl, owner, note))
        return Semaphore(self._runtime, handle, f"semaphore {name!r}", timeout, calls)

    def election(self, name: str, *, ttl: Duration | None = None, owner: str | None = None, note: str | None = None) -> Election:
        """An election, to campaign in or to observe."""
        return Election(self._runtime, self._recipe(N.conclave_election_new, N.conclave_election_free, name, lock_options(ttl, owner, note)), name)

    def queue(self, name: str, *, retry_delay: Duration | None = None, ttl: Duration | None = None, owner: str | None = None) -> Queue:
        """A work queue. An item that this program rejects comes back after `retry_delay` (2 s to a day), or else at once."""
        delay = delay_millis(retry_delay, "retry_delay")
        return Queue(self._runtime, self._recipe(N.conclave_queue_new, N.conclave_queue_free, name, lock_options(ttl, owner)), name, delay)

    def reboot_lock(self, group: str, *, slots: int = 1, machine: str | None = None, boot: str | None = None, host: str | None = None,
                    ttl: Duration | None = None, obey_policy: bool = True) -> RebootLock:
        """This machine's part in a reboot group. `slots` applies only to a new group, and `ttl` only to the wait for a slot.

        `machine`, `boot` and `host` default to /etc/machine-id, the kernel's boot id and the host name.

        The machine follows the policy that `locksmithctl group` sets: its windows, freeze and spacing. `obey_policy` must be true.
        """
        if not obey_policy:
            raise ValueError("a reboot lock always obeys its group's policy; remove obey_policy, or use a group without one")
        options = new_options(N.conclave_reboot_options, slots=integer(slots, "slots", 1, 2**64 - 1), ttl_ms=option_millis(ttl, "ttl"),
                              machine=None if machine is None else required_text(machine, "machine"),
                              boot=None if boot is None else required_text(boot, "boot"), host=c_text(host, "host"))
        return RebootLock(self._runtime, self._recipe(N.conclave_reboot_lock_new, N.conclave_reboot_lock_free, group, options))

    def register(self, service: str, address: str = "", port: int = 0, *, id: str | None = None, weight: int = 1, version: str = "",
                 tags: Iterable[str] = (), meta: Mapping[str, str] | None = None, healthy: bool = True, health_within: Duration | None = None,
                 jitter: Duration | None = None, ttl: Duration | None = None, owner: str | None = None,
                 timeout: Duration | None = None) -> Registration:
        """Begins to register an instance of a service. It replaces an instance with the same `id`.

        With `healthy=False` it appears after the first good `report_health`. With `health_within` it is unhealthy whenever there was
        no good report for that long. After an outage it waits for up to `jitter` (1 s) before it registers again.
        """
        fields = {"id": id, "address": address, "port": port, "weight": weight, "version": version, "tags": tags, "meta": {} if meta is None else meta}
        options = new_options(N.conclave_registration_options, ttl_ms=option_millis(ttl, "ttl"), owner=c_text(owner, "owner"),
                              jitter_ms=option_millis(jitter, "jitter"), unhealthy=not flag(healthy, "healthy"),
                              health_within_ms=option_millis(health_within, "health_within"))
        return Registration(self._runtime, service, fields, options, timeout)

    def discover(self, service: str, *, tag: str | None = None, by_weight: bool = False, confirm_every: Duration | None = None,
                 timeout: Duration | None = None) -> Discovery:
        """Begins to follow the instances of a service, or those with `tag`. `pick` takes them in turn, or `by_weight`."""
        options = new_options(N.conclave_discovery_options, tag=None if tag is None else required_text(tag, "tag"),
                              pick_by=N.CONCLAVE_PICK_BY_WEIGHT if flag(by_weight, "by_weight") else N.CONCLAVE_PICK_BY_TURN,
                              confirm_every_ms=option_millis(confirm_every, "confirm_every"))
        return Discovery(self._runtime, required_text(service, "service"), options, timeout)

    def view(self, prefix: Data, *, confirm_every: Duration | None = None, timeout: Duration | None = None) -> View:
        """Begins to mirror the keys of a prefix in memory. `confirm_every` asks that often whether the copy is current."""
        return View(self._runtime, prefix, new_options(N.conclave_view_options, confirm_every_ms=option_millis(confirm_every, "confirm_every")), timeout)

    def barrier(self, name: str) -> Barrier:
        """A gate that programs close, open and wait at."""
        return Barrier(self._runtime, self._recipe(N.conclave_barrier_new, N.conclave_barrier_free, name))

    def latch(self, name: str, count: int) -> Latch:
        """A gate that opens after `count` counts. `count` applies only to a new latch."""
        return Latch(self._runtime, self._recipe(N.conclave_latch_new, N.conclave_latch_free, name, integer(count, "count", 0, COUNT_MAX)))

    def counter(self, name: str, *, initial: int = 0) -> Counter:
        """A shared number. `initial` applies only to a new counter."""
        return Counter(self._runtime, self._recipe(N.conclave_counter_new, N.conclave_counter_free, name, signed(initial, "initial")))

    def double_barrier(self, name: str, parties: int, *, timeout: Duration | None = None, ttl: Duration | None = None,
                       owner: str | None = None) -> DoubleBarrier:
        """A block that `parties` begin and end together. `timeout` applies to each of the two waits."""
        handle = self._recipe(N.conclave_double_barrier_new, N.conclave_double_barrier_free, name, integer(parties, "parties", 1, COUNT_MAX),
                              lock_options(ttl, owner))
        return DoubleBarrier(self._runtime, handle, f"the place in double barrier {name!r}", timeout)

    def partitions(self, name: str, parts: Iterable[str], *, ttl: Duration | None = None, owner: str | None = None,
                   note: str | None = None, member_id: str | None = None, release_timeout: Duration = 10) -> Partitions:
        """A member of a group that shares `parts` evenly. All members must name the same parts, in any order.

        With a `member_id` that it keeps across restarts, it replaces its predecessor at once. A part that is not released within
        `release_timeout` of its `stopping` is taken away.
        """
        encoded, release_millis = texts(parts, "parts"), max(millis(release_timeout, "release_timeout"), 1)
        handle = self._recipe(N.conclave_partitions_new_member, N.conclave_partitions_free, name, c_texts(encoded), len(encoded),
                              lock_options(ttl, owner, note), c_text(member_id, "member_id"), release_millis)
        return Partitions(self._runtime, handle, name, release_millis / 1000)

    def _recipe(self, new: Any, free: Any, name: str, *arguments: object) -> Handle:
        return self._runtime.create_recipe(new, (required_text(name, "name"), *arguments), free)
