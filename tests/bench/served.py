"""Compare how often a second conclave's served lock and etcd's Lock change hands, on three local members each."""
import contextlib

from harness import processes

from . import common, systems


def measure(members: systems.Conclave | systems.Etcd) -> common.Figures:
    command = [systems.ETCDLOAD, "--workload", "served-lock-rate", "--endpoints", members.http_endpoints(), "--duration", 3, f"--etcd-lock={members.name == 'etcd'}"]
    return {f"{callers} callers": float(common.run(*command, "--clients", callers)) for callers in (10, 100)}


def main() -> None:
    options = common.command_line("served", __doc__, "etcd", "programs", "directory", rounds=3).parse_args()
    systems.build_etcdload()
    processes.end_on_signals(options.rounds * 600)
    with contextlib.ExitStack() as stack:
        clusters = {name: stack.enter_context(systems.cluster(name, options)) for name in systems.names(options)}
        print(common.comparison("handovers a second", common.alternate(list(clusters), options.rounds, lambda name: measure(clusters[name]))))


if __name__ == "__main__":
    common.run_main(main)
