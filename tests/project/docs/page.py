#!/usr/bin/env python3
"""Runs the commands of a page as a reader would type them, one after the other in one shell.

    page.py BIN_DIRECTORY PAGE...

Every block of the language `sh` is run, in a copy of the tree where ./dev only has to link to what is built, on a network of its
own, so that ports are as the page has them. A command must end with 0, or with the N of "exit code N" in its comment. A comment before a block, which
readers do not see, says otherwise:

    <!-- test: background -->   the last command goes on beside what follows
    <!-- test: options -->      nothing is run, for it needs other machines or hours: programs, verbs and options must exist
    <!-- test: first -->        only the first command is run; the others are looked up as with `options`
    <!-- test: part of FILE --> the block, of any language, must be consecutive lines of FILE, which another test compiles and runs

Lines that begin with "#>" show what the command above them prints, on standard output and standard error together. They are comments,
so that a reader can paste the whole block. In a block with such a line, every command must print exactly what is shown, or nothing
if nothing is shown. "..." stands for any text within a line.

    conclavectl put greeting hello
    #> OK

A block with a mark cannot show output, except an `options` block on a page that fleet.py runs: that test compares it.

Commands in the text are looked up as with `options`. A block without a language is refused, for nobody could tell whether it is to be run.
"""
import dataclasses
import functools
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import textwrap

TREE = pathlib.Path(__file__).resolve().parents[3]
SECONDS = 120  # for a page
RUN_BY_FLEET = ("docs/start/production.md", "docs/operate/setup.md", "docs/use/fleet.md")
MARK = re.compile(r"\s*<!-- test: (background|options|first|part of \S+) -->$")
FENCE = re.compile(r"( *)```(\w*)$")
ALONE = ["unshare", "--user", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
BEFORE = """ip link set lo up || exit 1
ended() {
  local status=$?
  [ -z "${3:-}" ] || cat "$3"
  [ "$status" = "$1" ] || { echo "$2: exit code $status instead of $1" >&2; exit 1; }
}
"""


@dataclasses.dataclass
class Step:
    """A command that is run. `shown` has the lines that it must print, or is None if its output is not compared."""

    line: int
    command: str
    shown: list[str] | None
    background: bool = False

    def output_file(self, scratch):
        return scratch / f"page-{self.line}.out"


def all_blocks(text):
    """(line, mark, language, lines) of every block."""
    mark, inside, before = "", None, ""
    indent, language, start = 0, "", 0
    for number, line in enumerate(text.splitlines(), 1):
        fence = FENCE.match(line)
        if inside is not None:
            if fence:
                yield start, mark, language, inside
                mark, inside = "", None
            else:
                inside.append(line[indent:])
        elif fence:
            indent, language, start, inside = len(fence[1]), fence[2], number + 1, []
            assert language, f"line {number}: a block without a language; `text` if it is none"
        else:
            assert before.strip() or not line.startswith("    "), f"line {number}: a block without ``` and a language"
            if line.strip():
                found = MARK.match(line)
                assert found or "<!-- test:" not in line, f"line {number}: a mark that this test does not know"
                mark = found[1] if found else ""
        before = line


def blocks(text):
    """(line, mark, commands) of every block that is for the shell."""
    return [(start, mark, lines) for start, mark, language, lines in all_blocks(text) if language == "sh"]


def commands(start, lines):
    """(line, text) of each command, which may have several lines."""
    text = ""
    for number, line in enumerate(lines, start):
        text += line + "\n"
        parsed = subprocess.run(["bash", "-n", "-c", text], capture_output=True, check=False)
        if not line.endswith("\\") and parsed.returncode == 0 and not parsed.stderr:
            yield number, text
            text = ""
    assert not text.strip(), f"line {start}: this does not end: {text}"


def steps_of(start, mark, lines):
    found = [] if mark == "options" else [(number, command) for number, command in commands(start, lines) if command.strip()]
    shows_output = any(line.startswith("#>") for line in lines)
    assert not (shows_output and mark), f"line {start}: output cannot be compared in a block with the mark '{mark}'"
    steps = []
    for number, command in found:
        if command.startswith("#>"):
            assert steps, f"line {number}: output without a command"
            steps[-1].shown.append(command[2:].removeprefix(" ").rstrip())
        elif not command.lstrip().startswith("#"):
            steps.append(Step(number, command, [] if shows_output else None))
    if mark == "background":
        steps[-1].background = True
    return steps[:1] if mark == "first" else steps


def script(page, steps, scratch):
    for step in steps:
        where = f"{page}:{step.line}"
        code = re.search(r"#.*exit code (\d+)", step.command)
        ended = f"ended {code[1] if code else 0} {where}"
        yield f"printf '%s\\n' {shlex.quote(where + ': ' + step.command.strip())}\n"
        if step.background:
            yield f"{{ {step.command}}} &\n"
        elif step.shown is None:
            yield f"{step.command}{ended}\n"
        else:
            # A pipe would run the command in a subshell, and lose the variables that it sets.
            file = shlex.quote(str(step.output_file(scratch)))
            yield f"{{ {step.command}}} >{file} 2>&1\n{ended} {file}\n"


def output_mismatch(step: Step, scratch: pathlib.Path) -> str | None:
    """Says how the output of a step that has run differs from what the page shows, if it does."""
    if step.shown is None:
        return None
    printed = [line.rstrip() for line in step.output_file(scratch).read_text(encoding="utf-8", errors="replace").splitlines()]
    patterns = [".*".join(map(re.escape, line.split("..."))) for line in step.shown]
    if len(printed) != len(patterns) or not all(map(re.fullmatch, patterns, printed)):
        return f"the page shows {step.shown}, but the command printed {printed}"
    return None


def check_excerpts(page, text):
    for start, mark, _, lines in all_blocks(text):
        if mark.startswith("part of "):
            source = (TREE / mark.removeprefix("part of ")).read_text(encoding="utf-8").splitlines()
            excerpts = (textwrap.dedent("\n".join(source[at:at + len(lines)])) for at in range(len(source)))
            assert "\n".join(lines) in excerpts, f"{page}:{start}: this block is not {mark}"


class Programs:
    """Looks up whether what a command names exists."""

    def __init__(self, directory):
        self.directory = directory

    @functools.lru_cache(maxsize=None)
    def help(self, *words):
        program = TREE / "dev" if words[0] == "./dev" else self.directory / words[0]
        asked = [program, "help"] if words[0] == "./dev" else [program, *words[1:], "--help"]
        return subprocess.run(asked, capture_output=True, text=True, timeout=20, check=False).stdout

    def check(self, where, command):
        words = command.split(" -- ")[0].replace("\\\n", " ").split()
        if not words or words[0] != "./dev" and ("/" in words[0] or not (self.directory / words[0]).is_file()):
            return
        said, level = self.help(words[0]), [words[0]]
        for word in words[1:]:
            option = re.match(r"--?[a-z][a-z-]*", word)
            if word.startswith("#"):
                break
            if word in ("&&", "|"):
                return self.check(where, " ".join(words[words.index(word) + 1:]))
            if option and words[0] == "./dev":
                break  # of the program that it starts
            if option:
                assert re.search(rf"(?<![\w-]){option[0]}(?![\w-])", said), f"{where}: {' '.join(level)} has no option {option[0]}"
            elif re.search(rf"^  {re.escape(word)}\b", said, re.M) and words[0] != "./dev":
                level.append(word)
                said += self.help(*level)
            elif len(level) == 1 and re.fullmatch(r"[a-z-]+", word) and words[0] in ("./dev", "conclavectl") and word == words[1]:
                assert re.search(rf"^  ([a-z]+, )*{word}\b", said, re.M), f"{where}: {words[0]} has no verb {word}"


def check_options(programs, page, text):
    for start, mark, lines in blocks(text):
        for number, command in commands(start, lines) if mark in ("options", "first") else ():
            programs.check(f"{page}:{number}", command)
    prose = re.sub(r"^ *```.*?^ *```$", "", text, flags=re.M | re.S)
    for command in re.findall(r"`([^`]+)`", prose):
        programs.check(f"{page}: `{command}`", command)


def lay_out(scratch, programs):
    """A fresh tree: a program is there only when the page has asked ./dev for it."""
    for entry in TREE.iterdir():
        if entry.name not in ("build", ".git"):
            (scratch / entry.name).symlink_to(entry)
    (scratch / "build/bin").mkdir(parents=True)
    targets = "".join(f"build {entry.name}: link\n" for entry in programs.iterdir())
    (scratch / "build/lib").symlink_to(programs.parent / "lib")
    targets += "build conclave_shared: phony\n"
    (scratch / "build/build.ninja").write_text(f"rule link\n  command = ln -sfn {shlex.quote(str(programs))}/$out bin/$out\n{targets}")


def check_namespaces():
    if shutil.which("ip") is None:
        sys.exit("ip is not on PATH: install the Debian package iproute2")
    if subprocess.run([*ALONE, "true"], check=False).returncode != 0:
        print("skipped: this system forbids user namespaces")
        sys.exit(77)


def main(known, page):
    programs, text = known.directory, pathlib.Path(page).read_text(encoding="utf-8")
    name = os.path.relpath(page, TREE)
    check_options(known, name, text)
    check_excerpts(name, text)
    here = [(start, mark, lines) for start, mark, lines in blocks(text) if mark != "options" or name not in RUN_BY_FLEET]
    steps = [step for block in here for step in steps_of(*block)]
    if not steps:
        return 0
    check_namespaces()
    with tempfile.TemporaryDirectory(prefix="conclave-page-") as folder:
        scratch = pathlib.Path(folder)
        lay_out(scratch, programs)
        run = "".join(script(name, steps, scratch))
        (scratch / "page.sh").write_text(BEFORE + run, encoding="utf-8")
        installed = "" if "./dev " in run else f"{programs}:"
        # A new password takes a member over half a second of processor time, which beside five other tests can exceed the default timeout.
        environment = {**os.environ, "PATH": installed + os.environ["PATH"], "HOSTNAME": "here", "CONCLAVECTL_TIMEOUT": "20s"}
        try:
            code = subprocess.run([*ALONE, "bash", "page.sh"], cwd=scratch, env=environment, stdin=subprocess.DEVNULL, timeout=SECONDS, check=False).returncode
        except subprocess.TimeoutExpired:
            sys.exit(f"the last command did not end; the page had {SECONDS} s")
        for step in steps:
            if code == 0 and (mismatch := output_mismatch(step, scratch)):
                sys.exit(f"{name}:{step.line}: {mismatch}")
        return code


if __name__ == "__main__":
    built = Programs(pathlib.Path(sys.argv[1]).resolve())
    sys.exit(max(main(built, page) for page in sys.argv[2:]))
