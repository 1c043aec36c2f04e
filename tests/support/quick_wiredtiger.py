#!/usr/bin/python3
"""quick_wiredtiger.py LIBRARY FOLDER: copies Debian's WiredTiger into FOLDER, with a shorter calibration of its clock.

When a process first opens a database, WiredTiger counts to 100 million three times to measure the processor's tick rate. That takes up to
a second, and the slow tests start thousands of processes. No setting shortens it. The copy counts to five million, which still lasts
milliseconds, and differs in nothing else. Another build of the library gets no copy, so the tests then load the original.
"""
import pathlib
import sys

# The x86-64 code of `for (i = 0; i < 100 * WT_MILLION; i++)` with a volatile i, around the largest value of i.
BEFORE, AFTER = bytes.fromhex("488b442418 4883c001 4889442418 488b442418 483d"), bytes.fromhex("76e5 0f31")


def loop(count: int) -> bytes:
    return BEFORE + (count - 1).to_bytes(4, "little") + AFTER


def main(library: str, folder: str) -> None:
    code, copy = pathlib.Path(library).read_bytes(), pathlib.Path(folder, "libwiredtiger.so.0")
    copy.unlink(missing_ok=True)  # running tests may have it mapped, so it is never overwritten
    if code.count(loop(100_000_000)) == 1:
        copy.parent.mkdir(exist_ok=True)
        copy.write_bytes(code.replace(loop(100_000_000), loop(5_000_000)))


if __name__ == "__main__":
    main(*sys.argv[1:])
