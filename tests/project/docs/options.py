#!/usr/bin/env python3
"""options.py [--write] CONCLAVED: the options in conclaved(8) and in docs/reference/options.md are those of the program's option table.

Each page has them between two marker lines. Without --write a page that is out of date fails the test; with it the page is updated.
"""
import argparse
import difflib
import itertools
import pathlib
import re
import subprocess
import sys
from collections import namedtuple

TREE = pathlib.Path(__file__).resolve().parents[3]
COMMAND = "tests/project/docs/options.py --write build/bin/conclaved"
Option = namedtuple("Option", "group name value default help")
# Text in backticks, a quoted character, a flag, or a word with characters that mean something in Markdown.
LITERAL = re.compile(r"`([^`]+)`|'(.)'|(--[a-z][a-z-]+|[^\s;,]*[*_\[/][^\s;,]*)")


def groups_of(conclaved):
    listed = subprocess.run([conclaved, "--list-options"], capture_output=True, text=True, check=True, timeout=60).stdout
    options = [Option(*line.split("\t")) for line in listed.splitlines()]
    assert "data-dir" in [option.name for option in options], listed
    return [(group, list(members)) for group, members in itertools.groupby(options, lambda option: option.group)]


def markdown(groups):
    def cell(text):
        text = LITERAL.sub(lambda match: match[0] if match[0].startswith("(") else f"`{match[match.lastindex]}`", text)
        return text.replace("|", "\\|")

    for group, options in groups:
        yield from ["", f"### {group} options", "", "| option | default | meaning |", "|---|---|---|"]
        for option in options:
            default = option.default if " " in option.default or not option.default else f"`{option.default}`"
            usage = f"--{option.name} {option.value}".strip()
            yield "| " + " | ".join(cell(text) for text in (f"`{usage}`", default, option.help)) + " |"
    yield ""


def roff(groups):
    def escaped(text):
        return re.sub(r"`([^`]+)`", r"\\fB\1\\fR", text.replace("-", "\\-").replace("'", "\\(aq"))

    for group, options in groups:
        yield f".SS {group}"
        for option in options:
            yield ".TP"
            yield escaped(f"`--{option.name}`") + (f" \\fI{escaped(option.value)}\\fR" if option.value else "")
            yield escaped(option.help) + "."
            if option.default:
                yield f"Default: {escaped(option.default)}."


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--write", action="store_true")
    parser.add_argument("conclaved")
    arguments = parser.parse_args()
    groups = groups_of(arguments.conclaved)
    stale = False
    for name, render in (("docs/reference/options.md", markdown), ("server/app/man/conclaved.8", roff)):
        lines = (TREE / name).read_text(encoding="utf-8").splitlines()
        (begin,), (end,) = ([at for at, line in enumerate(lines) if f"{marker} generated options" in line] for marker in ("BEGIN", "END"))
        wanted = [*lines[:begin + 1], *render(groups), *lines[end:]]
        if arguments.write:
            (TREE / name).write_text("\n".join(wanted) + "\n", encoding="utf-8")
        elif wanted != lines:
            print("\n".join(difflib.unified_diff(lines, wanted, name, "generated", n=0, lineterm="")))
            stale = True
    return f"the options above are out of date; run {COMMAND}" if stale else None


if __name__ == "__main__":
    sys.exit(main())
