"""The options and commands of a manual page, from a program's --help."""
import re
import subprocess

from options import escaped

OF_THE_PAGE = ("Exit codes:", "Examples:")  # a page has its own sections for the program's


def output(*command):
    return subprocess.run(command, env={}, capture_output=True, text=True, check=True, timeout=60).stdout


def text(line):
    return re.sub(r"^\.", r"\\&.", escaped(line.strip()))


def entries(lines):
    """(term, description) of a list with two columns."""
    for entry in re.split(r"\n(?=  \S)", "\n".join(lines)):
        term, *description = re.split(r"\s{2,}", entry.strip())
        yield term, " ".join(description)


def section(program, verb):
    """Returns the commands that the help lists."""
    blocks = output(program, *verb, "--help").strip().split("\n\n")
    usage = next(at for at, block in enumerate(blocks) if block.startswith("Usage: "))
    has_commands = "SUBCOMMAND" in blocks[usage]
    offered = re.findall(r"^([a-z][a-z-]*)\t", output(program, "__complete", *verb, ""), re.M) if has_commands else []
    commands = []
    if verb:
        yield ".SS " + text(" ".join(blocks[usage].replace("[OPTIONS]", "").split()[2:]))
        yield text(" ".join(" ".join(blocks[:usage]).split()).rstrip(".") + ".")
    for block in blocks[usage + 1:]:
        title, *lines = block.splitlines()
        if "for the global options" in title or (not verb and title in OF_THE_PAGE):
            continue
        listed = list(entries(lines))
        if not title.endswith(":"):
            yield from [".PP", *map(text, block.splitlines())]
        elif title.startswith("Example") or not all(description for _, description in listed):
            yield from [".PP", text(title), ".RS 2", ".nf", *map(text, lines), ".fi", ".RE"]
        elif all(term.split(",")[0] in offered for term, _ in listed):
            commands += [term.split(",")[0] for term, _ in listed]
        else:
            if not verb:
                yield ".SS " + text(title[:-1].replace("Options", "General"))
            for term, description in listed:
                if not (verb and term == "-h,--help"):
                    yield from [".TP", text(f"`{term.replace(',-', ', -')}`"), text(description.rstrip(".") + ".")]
    assert bool(commands) == has_commands, f"cannot read the commands of {program} {verb}"
    return commands


def roff(program, verb=()):
    commands = yield from section(program, verb)
    if commands and not verb:
        yield ".SH COMMANDS"
    for command in commands:
        yield from roff(program, (*verb, command))
