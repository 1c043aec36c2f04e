#!/usr/bin/env python3
"""Writes the generated files of the package: the ctypes declarations and the blocking API."""
import argparse
import pathlib
import sys

import native
import twins


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if a file is out of date")
    only_check = parser.parse_args().check
    wanted: dict[pathlib.Path, str | None] = {path: None for path in twins.generated_files()}
    wanted.update({native.OUTPUT: native.render(), **twins.generate()})
    stale = {path: text for path, text in wanted.items() if not path.exists() or path.read_text(encoding="utf-8") != text}
    for path, text in stale.items():
        if only_check:
            print(f"{path} is out of date; run clients/python/tools/generate.py", file=sys.stderr)
        elif text is None:
            path.unlink()
        else:
            path.write_text(text, encoding="utf-8")
    return 1 if only_check and stale else 0


if __name__ == "__main__":
    sys.exit(main())
