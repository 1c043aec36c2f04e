"""The options in conclaved(8) and in the manual, from the program's option table."""
import itertools
import re
import subprocess
from collections import namedtuple

Option = namedtuple("Option", "group name value default help")
# Text in backticks, a quoted character, a flag, or a word with characters that mean something in Markdown.
LITERAL = re.compile(r"`([^`]+)`|'(.)'|(--[a-z][a-z-]+|[^\s;,]*[*_\[/][^\s;,]*)")


def groups_of(conclaved):
    listed = subprocess.run([conclaved, "--list-options"], capture_output=True, text=True, check=True, timeout=60).stdout
    options = [Option(*line.split("\t")) for line in listed.splitlines()]
    assert "data-dir" in [option.name for option in options], listed
    return [(group, list(members)) for group, members in itertools.groupby(options, lambda option: option.group)]


def cell(text):
    text = LITERAL.sub(lambda match: match[0] if match[0].startswith("(") else f"`{match[match.lastindex]}`", text)
    return text.replace("|", "\\|")


def markdown(groups):
    for group, options in groups:
        yield from ["", f"## {group} options", "", "| option | default | meaning |", "|---|---|---|"]
        for option in options:
            default = option.default if " " in option.default or not option.default else f"`{option.default}`"
            usage = f"--{option.name} {option.value}".strip()
            yield "| " + " | ".join(cell(text) for text in (f"`{usage}`", default, option.help)) + " |"
    yield ""


def escaped(text):
    return re.sub(r"`([^`]+)`", r"\\fB\1\\fR", text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq"))


def roff(groups):
    for group, options in groups:
        yield f".SS {group}"
        for option in options:
            yield ".TP"
            yield escaped(f"`--{option.name}`") + (f" \\fI{escaped(option.value)}\\fR" if option.value else "")
            yield escaped(option.help) + "."
            if option.default:
                yield f"Default: {escaped(option.default)}."
