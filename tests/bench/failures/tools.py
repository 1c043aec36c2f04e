"""Builds the program that delays packets."""
import os
import pathlib

from ..common import run
from ..systems import ETCDLOAD

LATE_PACKETS = str(ETCDLOAD.with_name("late_packets"))


def build_late_packets() -> None:
    ETCDLOAD.parent.mkdir(parents=True, exist_ok=True)
    new = f"{LATE_PACKETS}.{os.getpid()}"  # another run may be about to start the program
    run("cc", "-O1", "-Wall", "-o", new, pathlib.Path(__file__).with_name("late_packets.c"))
    os.replace(new, LATE_PACKETS)
