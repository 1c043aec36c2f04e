# Generated from aio/_reboot.py by tools/generate.py. Do not edit.
# flake8: noqa: E127, E128
"""Reboot locks."""
from datetime import datetime

from .. import _native as N
from .. import _recipe_convert as convert
from .._convert import Duration, c_text, request_timeout, required_text, unsigned, wait_timeout
from .._recipe_types import RebootSlot, RebootStatus
from ._base import RecipeBase


class RebootLock(RecipeBase):
    """The slots of a group of machines, of which only so many may reboot at a time.

    A slot belongs to the machine and outlives this process and the reboot. So this is no context manager, and closing the client
    gives nothing back: the machine calls `release` after its reboot, or an operator calls `evict`.
    """

    def acquire(self, reason: str = "", *, deadline: datetime | Duration | None = None, timeout: Duration | None = None) -> RebootSlot:
        """Waits for a slot. One that the machine already has is returned again, also after the reboot: see `has_rebooted`.

        After `deadline`, a time or a duration from now, the slot is marked as overdue, but it stays. A cancellation at the very moment
        of the grant leaves the slot with the machine, where `mine` finds it.
        """
        arguments = (self._handle, c_text(reason, "reason"), convert.deadline_millis(deadline), wait_timeout(timeout), None)
        return self._runtime.call(N.conclave_reboot_lock_acquire_async, arguments, convert.reboot_slot)

    def mine(self, *, timeout: Duration | None = None) -> RebootSlot | None:
        """Reads this machine's slot. Returns None if it has none."""
        return self._runtime.call(N.conclave_reboot_lock_mine_async, (self._handle, request_timeout(timeout)),
                                        lambda completion: convert.reboot_slot(completion) if completion.object else None)

    def release(self, *, timeout: Duration | None = None) -> None:
        """Gives this machine's slot back, if it has one. Raises InvalidArgumentError if it has not rebooted since it took it."""
        self._runtime.call(N.conclave_reboot_lock_release_async, (self._handle, request_timeout(timeout)), None)

    def evict(self, machine: str | None = None, *, timeout: Duration | None = None) -> None:
        """Takes the slot away from a machine, by default this one, whether or not it has rebooted."""
        if machine is None:
            if (slot := self.mine(timeout=timeout)) is None:
                return
            machine = slot.machine
        self._runtime.call(N.conclave_reboot_lock_evict_async, (self._handle, required_text(machine, "machine"), request_timeout(timeout)), None)

    def pause(self, *, timeout: Duration | None = None) -> None:
        """Stops the group from granting slots."""
        self._runtime.call(N.conclave_reboot_lock_pause_async, (self._handle, True, request_timeout(timeout)), None)

    def resume(self, *, timeout: Duration | None = None) -> None:
        """Ends a pause."""
        self._runtime.call(N.conclave_reboot_lock_pause_async, (self._handle, False, request_timeout(timeout)), None)

    def resize(self, slots: int, *, timeout: Duration | None = None) -> None:
        """Changes the number of slots. Holders keep theirs."""
        self._runtime.call(N.conclave_reboot_lock_resize_async, (self._handle, unsigned(slots, "slots"), request_timeout(timeout)), None)

    def status(self, *, timeout: Duration | None = None) -> RebootStatus:
        """Reads the group's settings, holders and waiters."""
        return self._runtime.call(N.conclave_reboot_lock_status_async, (self._handle, request_timeout(timeout)), convert.reboot_status)
