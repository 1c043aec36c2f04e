"""Waiting for conditions, and ending a test that cannot run."""
import importlib.util
import os
import re
import shutil
import sys
import time
import unittest
import urllib.error
from collections.abc import Callable
from typing import NoReturn, TypeVar

T = TypeVar("T")
Errors = type[Exception] | tuple[type[Exception], ...]

TIMEOUT = 60.0  # seconds that any one step may take on a busy machine
SKIPPED = 77  # SKIP_RETURN_CODE in cmake/tests.cmake
# The Debian packages of the programs whose package has another name.
PACKAGES = {"chromedriver": "chromium-driver", "dig": "bind9-dnsutils", "etcd": "etcd-server", "etcdctl": "etcd-client", "go": "golang-go",
            "ip": "iproute2", "mkfs.ext4": "e2fsprogs", "qemu-img": "qemu-utils", "qemu-system-x86_64": "qemu-system-x86",
            "nft": "nftables", "nginx": "nginx-light", "node": "nodejs", "promtool": "prometheus", "systemd-analyze": "systemd"}


class Failure(AssertionError):
    """A process did not start, or a condition did not come true in time."""


class CommandFailed(AssertionError):
    """A command exited with an unexpected code. Only `retry` repeats it."""


class Skipped(unittest.SkipTest, SystemExit):
    """unittest counts it as a skip. Outside of a case it ends the script with the exit code of a skip."""

    code = SKIPPED


def wait_for(what: str, holds: Callable[[], T | None], timeout: float = TIMEOUT, ignore: Errors = (), details: Callable[[], object] = str) -> T:
    """Polls `holds` and returns its first true result. `details` adds to the failure message.

    Errors in `ignore` count as false, and are printed when they change. That is for observations; a command goes through `retry`.
    """
    began, pause, error = time.monotonic(), 0.005, None
    while True:
        try:
            if found := holds():
                return found
        except CommandFailed:
            raise
        except ignore as raised:
            if repr(raised) != repr(error):
                print(f"waiting for {what}: {raised!r:.300}", file=sys.stderr, flush=True)
            error = raised
        waited = time.monotonic() - began
        if waited > timeout:
            raise Failure(f"timed out after {timeout:g} s waiting for: {what}\n{details()}".rstrip()) from error
        time.sleep(pause)
        # Many observations start a program, so a long wait polls less often. It ends at most 5 % late, because benchmarks time it.
        pause = min(2 * pause, max(0.05, waited / 20), 0.25)


def eventually(what: str, check: Callable[[], T], timeout: float = TIMEOUT) -> T:
    """Repeats `check` until its assertions on eventually consistent state hold, and returns its result. Any other error ends the test."""
    return wait_for(what, lambda: [check()], timeout, ignore=AssertionError)[0]


def retry(what: str, attempt: Callable[[], T], refusal: str, timeout: float = TIMEOUT) -> T:
    """Repeats `attempt` while it raises an error whose class, message or HTTP body matches the pattern `refusal`. Prints each repetition."""
    def once() -> list[T]:
        try:
            return [attempt()]
        except Exception as error:
            body = error.read().decode(errors="replace") if isinstance(error, urllib.error.HTTPError) else ""
            text = f"{type(error).__name__}: {error} {body}".strip()
            if not re.search(refusal, text):
                error.add_note(f"{what} is repeated only after '{refusal}' {body}")
                raise
            print(f"repeating {what} after: {text[-300:]}", file=sys.stderr, flush=True)
            return []

    return wait_for(what, once, timeout)[0]


def require(*programs: str) -> None:
    """Fails the test if a program is missing."""
    for program in programs:
        if shutil.which(program) is None:
            sys.exit(f"{program} is not on PATH: install the Debian package {PACKAGES.get(program, program)}")


def require_modules(**packages: str) -> None:
    """Fails the test if a Python module is missing. Each argument is module="Debian package"."""
    for module, package in packages.items():
        if importlib.util.find_spec(module) is None:
            sys.exit(f"{sys.executable} has no module {module}: install the Debian package {package}")


def report_skipped(reason: str) -> None:
    """For a test that goes on without one of its parts. ./dev test lists the reason at its end, so it should say how to get the part."""
    print(f"skipped: {reason}", flush=True)


def skip(reason: str) -> NoReturn:
    """Ends a unittest case, or else the script, as skipped. Only for what the system forbids or Debian lacks."""
    report_skipped(reason)
    raise Skipped(reason)


def cannot_run(reason: str) -> NoReturn:
    """Like skip, but a failure in CI, which must not pass without this test."""
    if os.environ.get("CI") == "true":
        sys.exit(reason)
    skip(reason)
