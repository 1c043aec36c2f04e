#!/usr/bin/env python3
"""Runs the commands of a page as a reader would type them, one after the other in one shell.

    page.py BIN_DIRECTORY PAGE...

Every block of the language `sh` is run, in a copy of the tree where ./dev only has to link to what is built, on a network of its
own, so that ports are as the page has them. A command must end with 0, or with the N of "exit code N" in its comment. A comment before a block, which
readers do not see, says otherwise:

    <!-- test: background -->   the last command goes on beside what follows
    <!-- test: options -->      nothing is run, for it needs other machines or hours: programs, verbs and options must exist

The same is looked up for commands in the text. A block without a language is refused, for nobody could tell whether it is to be run.
"""
import functools
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

TREE = pathlib.Path(__file__).resolve().parents[3]
SECONDS = 120  # for a page
MARK = re.compile(r"\s*<!-- test: (background|options) -->$")
FENCE = re.compile(r"( *)```(\w*)$")
ALONE = ["unshare", "--user", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
BEFORE = """ip link set lo up || exit 1
ended() {
  local status=$?
  [ "$status" = "$1" ] || { echo "$2: exit code $status instead of $1" >&2; exit 1; }
}
"""


def blocks(text):
    """(line, mark, commands) of every block that is for the shell."""
    mark, inside, before = "", None, ""
    indent, language, start = 0, "", 0
    for number, line in enumerate(text.splitlines(), 1):
        fence = FENCE.match(line)
        if inside is not None:
            if fence:
                if language == "sh":
                    yield start, mark, inside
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


def script(page, text):
    for start, mark, lines in blocks(text):
        if mark == "options":
            continue
        found = [(number, command) for number, command in commands(start, lines) if command.strip()]
        for number, command in found:
            where = f"{page}:{number}"
            code = re.search(r"#.*exit code (\d+)", command)
            yield f"printf '%s\\n' {shlex.quote(where + ': ' + command.strip())}\n"
            if mark == "background" and number == found[-1][0]:
                yield f"{{ {command}}} &\n"
            else:
                yield f"{command}ended {code[1] if code else 0} {where}\n"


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
        for number, command in commands(start, lines) if mark == "options" else ():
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


def main(directory, page):
    programs, text = pathlib.Path(directory).resolve(), pathlib.Path(page).read_text(encoding="utf-8")
    name = os.path.relpath(page, TREE)
    check_options(Programs(programs), name, text)
    run = "".join(script(name, text))
    if not run:
        return 0
    check_namespaces()
    with tempfile.TemporaryDirectory(prefix="conclave-page-") as scratch:
        lay_out(pathlib.Path(scratch), programs)
        (pathlib.Path(scratch) / "page.sh").write_text(BEFORE + run, encoding="utf-8")
        installed = "" if "./dev " in run else f"{programs}:"
        environment = {**os.environ, "PATH": installed + os.environ["PATH"], "HOSTNAME": "here"}
        try:
            return subprocess.run([*ALONE, "bash", "page.sh"], cwd=scratch, env=environment, stdin=subprocess.DEVNULL, timeout=SECONDS, check=False).returncode
        except subprocess.TimeoutExpired:
            sys.exit(f"the last command did not end; the page had {SECONDS} s")


if __name__ == "__main__":
    sys.exit(max(main(sys.argv[1], page) for page in sys.argv[2:]))
