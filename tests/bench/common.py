"""The parts that all benchmarks share: options, alternating rounds, medians and tables."""
import argparse
import math
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Sequence
from typing import Any, TypeVar

from harness import Failure, processes

STEP_SECONDS = 900  # the timeout of one command
Figures = dict[str, float]
Name = TypeVar("Name")
Result = TypeVar("Result")


def positive(kind: Callable[[str], float]) -> Callable[[str], float]:
    def number(text: str) -> float:
        if not 0 < kind(text) < math.inf:
            raise argparse.ArgumentTypeError("must be a positive number")
        return kind(text)

    return number


OPTIONS: dict[str, dict[str, Any]] = {
    "rounds": {"type": positive(int), "help": "Number of rounds (default: %(default)s)"},
    "seconds": {"type": positive(float), "help": "Length of each measurement, in seconds (default: %(default)s)"},
    "systems": {"default": "conclave,etcd", "help": "Systems to measure, comma-separated (default: %(default)s)"},
    "programs": {"default": "build/bin", "help": "Directory of conclave's programs (default: %(default)s)"},
    "etcd": {"default": "etcd", "help": "The etcd program, or '' to leave etcd out (default: %(default)s)"},
    "directory": {"help": "Directory for the members' data (default: a temporary one)"},
    "json": {"help": "Also write every single result to this file"},
}


def command_line(verb: str, description: str | None, *shared: str, **defaults: object) -> argparse.ArgumentParser:
    """A parser with those OPTIONS that are named in `shared` or given a default."""
    parser = argparse.ArgumentParser(f"./dev bench {verb}".strip(), description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in (*defaults, *shared):
        parser.add_argument(f"--{name}", **OPTIONS[name])
    parser.set_defaults(**defaults)
    return parser


def run_main(main: Callable[[], int | None]) -> None:
    try:
        sys.exit(main())
    except (Failure, OSError, subprocess.SubprocessError, processes.Interrupted) as failure:
        sys.exit(f"bench: {failure}")


def say(*words: object) -> None:
    """Progress goes to standard error, so that standard output has only the results."""
    print(*words, file=sys.stderr, flush=True)


def run(*command: object, timeout: float = STEP_SECONDS, **options: Any) -> str:
    ran = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=timeout, check=False, **options)
    if ran.returncode != 0:
        raise Failure(f"{' '.join(ran.args)} failed: {(ran.stderr or ran.stdout).strip()}")
    return ran.stdout


def seconds_of(work: Callable[..., object], *arguments: object) -> float:
    began = time.monotonic()
    work(*arguments)
    return time.monotonic() - began


def order(names: Sequence[Name], round_number: int) -> list[Name]:
    """Each is first in turn, so that a drift of the machine's speed favours none."""
    turn = round_number % len(names)
    return [*names[turn:], *names[:turn]]


def alternate(names: Sequence[Name], rounds: int, measure: Callable[[Name], Result]) -> dict[Name, list[Result]]:
    """For each name, its result in each round."""
    found: dict[Name, list[Result]] = {name: [] for name in names}
    for number in range(rounds):
        for name in order(names, number):
            say(f"round {number + 1} of {rounds}: {name}")
            found[name].append(measure(name))
    return found


def column(rounds: Iterable[Figures], key: str) -> list[float]:
    return [figures[key] for figures in rounds if key in figures]


def ratios(numerators: Iterable[float], denominators: Iterable[float]) -> list[float]:
    """Within each round, because the machine's speed differs between rounds."""
    return [above / below for above, below in zip(numerators, denominators) if below]


def spread(values: Sequence[float], form: str = "") -> str:
    """The median with the lowest and the highest value: `8.10 (7.00 to 9.25)`."""
    if not values:
        return ""
    median = statistics.median(values)
    form = form or (",.0f" if median >= 100 else ".1f" if median >= 10 else ".2f")
    return format(median, form) + (f" ({min(values):{form}} to {max(values):{form}})" if len(values) > 1 else "")


def table(header: Sequence[str], rows: Iterable[Sequence[str]], labels: int = 1) -> str:
    """Markdown, padded so that it also reads well in a terminal. The first `labels` columns are aligned to the left."""
    lines = [header, *rows]
    widths = [max(map(len, cells)) for cells in zip(*lines, strict=True)]
    texts = ["| " + " | ".join(cell.ljust(widths[i]) if i < labels else cell.rjust(widths[i]) for i, cell in enumerate(line)) + " |" for line in lines]
    texts.insert(1, "|" + "|".join("-" * (width + 1) + ("-" if i < labels else ":") for i, width in enumerate(widths)) + "|")
    return "\n".join(texts) + "\n"


def comparison(title: str, found: dict[str, list[Figures]]) -> str:
    """A row for each figure of the first system, with a column for each system and for the first one's ratio to each other one."""
    first, *others = found
    rows = []
    for key in found[first][0]:
        columns = [column(rounds, key) for rounds in found.values()]
        rows.append([key, *map(spread, columns), *(spread(ratios(columns[0], other)) for other in columns[1:])])
    return table([title, *found, *(f"{first} / {other}" for other in others)], rows)
