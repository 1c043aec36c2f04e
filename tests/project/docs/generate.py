#!/usr/bin/python3
"""Writes the generated parts of the manual and of the manual pages, each between its lines "BEGIN generated NAME" and "END generated NAME"."""
import argparse
import difflib
import pathlib
import re
import sys

TREE = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(TREE / "tests/support"))

import help_pages  # noqa: E402
import monitoring_tables  # noqa: E402
import options  # noqa: E402
import protocol_tables  # noqa: E402


def parts(programs):
    """(file, name, lines)"""
    groups = options.groups_of(programs / "conclaved")
    yield "docs/reference/options.md", "options", options.markdown(groups)
    for page in sorted([*TREE.glob("ctl/man/*.1"), *TREE.glob("server/**/man/*.8"), *TREE.glob("examples/*/man/*.[18]")]):
        yield page, "options", options.roff(groups) if page.stem == "conclaved" else help_pages.roff(programs / page.stem)
    own, etcds = monitoring_tables.metrics(programs)
    yield "docs/reference/metrics.md", "metrics", own
    yield "docs/reference/metrics.md", "etcd's metrics", etcds
    yield "docs/reference/log-events.md", "log events", monitoring_tables.log_events()
    yield "docs/operate/alarms.md", "alarms", monitoring_tables.alarms()
    yield "docs/operate/alarms.md", "alerts", monitoring_tables.alerts()
    yield protocol_tables.PAGE, "version", protocol_tables.version()
    yield protocol_tables.ERRORS_PAGE, "errors", protocol_tables.errors()
    yield protocol_tables.PAGE, "access verbs", protocol_tables.access_verbs()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing, and fail if a file is out of date")
    parser.add_argument("programs", nargs="?", type=pathlib.Path, default=TREE / "build/bin")
    arguments = parser.parse_args()
    problems = []
    for file, name, generated in parts(arguments.programs.resolve()):
        lines = (TREE / file).read_text(encoding="utf-8").splitlines()
        (begin,), (end,) = ([at for at, line in enumerate(lines) if f"{marker} generated {name}" in line] for marker in ("BEGIN", "END"))
        wanted = [*lines[:begin + 1], *generated, *lines[end:]]
        problems += [f"{file}: write the meaning of {line}" for line in wanted if re.search(r"\| \? \|$", line)]
        if not arguments.check:
            (TREE / file).write_text("\n".join(wanted) + "\n", encoding="utf-8")
        elif wanted != lines:
            problems += [*difflib.unified_diff(lines, wanted, n=0, lineterm=""), f"{file} is out of date; run tests/project/docs/generate.py"]
    return "\n".join(problems) or None


if __name__ == "__main__":
    sys.exit(main())
