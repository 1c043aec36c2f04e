"""Runs and times the steps of a recovery."""
import subprocess
import time
from collections.abc import Callable

from harness import Failure

PHASE_SECONDS = 900
Figures = dict[str, float]


def run(*command: object) -> str:
    ran = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=PHASE_SECONDS, check=False)
    if ran.returncode != 0:
        raise Failure(f"{command[0]}: {ran.stderr.strip()}")
    return ran.stdout


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began
