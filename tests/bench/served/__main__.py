"""Compare how often a second conclave's served lock and etcd's Lock change hands, on three local members each."""
import argparse
import pathlib
import statistics
import subprocess
import tempfile

from harness import processes
from harness.golang import build_recipes_caller

from ..compare import conclave, etcd


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench served", description=__doc__)
    parser.add_argument("--etcd", default="etcd", help="The etcd program (default: %(default)s)")
    parser.add_argument("--programs", default="build/bin", help="Directory of conclave's programs (default: %(default)s)")
    options = parser.parse_args()
    processes.end_on_signals(1800)
    with tempfile.TemporaryDirectory(prefix="conclave-bench-") as directory:
        program = build_recipes_caller("tests/recipes/served/go", pathlib.Path(directory, "load"))
        with conclave.Conclave(directory, options.programs, http=True) as ours, etcd.Etcd(directory, options.etcd) as theirs:
            loads = [("handoff", ours.http_endpoints()), ("etcd-handoff", theirs.endpoints())]
            print("| callers | conclave | etcd | ratio |\n|---:|---:|---:|---:|")
            for callers in ("10", "100"):
                rounds = [[int(subprocess.check_output([program, *load, callers], timeout=300)) for load in loads] for _ in range(3)]
                rates = [statistics.median(column) for column in zip(*rounds)]
                print(f"| {callers} | {rates[0]:,.0f}/s | {rates[1]:,.0f}/s | {rates[0] / rates[1]:.1f} |")


if __name__ == "__main__":
    main()
