"""The demo's command line, signals and exit codes."""
import argparse
import contextlib
import pathlib
import shutil
import signal
import sys
import tempfile

from . import DemoError, shell
from .fleet import Fleet
from .story import Interrupted, Story


def run(programs: pathlib.Path, folder: pathlib.Path, keep: bool) -> None:
    signals: list[int] = []
    # The handlers raise nothing, so a second Ctrl-C cannot cut the cleanup short.
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, lambda received, _: signals.append(received))
    with contextlib.closing(Fleet(programs, folder)) as fleet:
        shell.write_functions(fleet.site)
        story = Story(fleet, signals)
        story.start()
        story.shorten_trial()
        story.roll_out_good_update()
        story.roll_out_bad_deploy()
        if keep:
            print(shell.suggestions(fleet), flush=True)
            story.keep_running()
        else:
            print("\nTo play with these machines, run ./dev demo --keep", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(prog="demo")
    parser.add_argument("programs", type=pathlib.Path, help="directory of the built programs")
    parser.add_argument("--keep", action="store_true", help="leave the machines running until Ctrl-C")
    arguments = parser.parse_args()
    # Not below build/: the path of a Unix socket has at most 107 bytes.
    folder = pathlib.Path(tempfile.mkdtemp(prefix="conclave-demo-"))
    code = 0
    try:
        run(arguments.programs.resolve(), folder, arguments.keep)
    except Interrupted as interrupted:
        code = 128 + interrupted.signal
    except BrokenPipeError:
        code = 128 + signal.SIGPIPE
    except (DemoError, OSError) as error:
        print(f"The demo failed: {error}\nThe logs are kept in {folder}", file=sys.stderr)
        return 1
    shutil.rmtree(folder)
    return code


sys.exit(main())
