"""Results as text."""
from .. import common
from .figures import Figures
from .scenarios import ALL

SYSTEMS = ["conclave", "etcd"]
COLUMNS = ["scenario", "rounds", "longest gap, s: Go", "native", "etcd", "leases lost: Go", "native", "etcd", "elections: conclave", "etcd"]


def describe(result: Figures) -> str:
    """One run, with a line for each client."""
    lines = [" ".join(f"{name}={value}" for name, value in result.items() if not isinstance(value, dict) and value != "")]
    for client, figures in result.get("clients", {}).items():
        cells = [f"{name} {value['failed']}% {value['p50']}/{value['p99']}" if name in ("write", "read") else f"{name} {value}"
                 for name, value in figures.items() if name != "errors" and value]
        lines.append(f"  {client:8}  " + "  ".join(cells))
    return "\n".join(lines)


def gap(rounds: list[Figures], client: str) -> str:
    return common.spread([result["clients"][client]["gap"] for result in rounds], ".1f")


def lost(rounds: list[Figures], *clients: str) -> str:
    """The sum over all rounds for the first of these clients that took part. A median would hide a rare loss."""
    shares = [next(result["clients"][client]["lost"] for client in clients if client in result["clients"]).split("/") for result in rounds]
    return "/".join(str(sum(map(int, counts))) for counts in zip(*shares))


def table(results: list[Figures], rounds: int) -> str:
    """The last rounds of each fault on each system, in Markdown."""
    faults = [result for result in results if "elections" in result]
    rows = []
    for name in dict.fromkeys([*ALL, *(result["scenario"] for result in faults)]):
        ours, etcd = ([result for result in faults if (result["scenario"], result["system"]) == (name, system)][-rounds:] for system in SYSTEMS)
        if ours or etcd:
            rows.append([f"`{name}`", f"{len(ours)}, {len(etcd)}", gap(ours, "api"), gap(ours, "native"), gap(etcd, "api"),
                         lost(ours, "many", "any"), lost(ours, "native"), lost(etcd, "many", "any"),
                         *(common.spread(common.column(runs, "elections"), "g") for runs in (ours, etcd))])
    return common.table(COLUMNS, rows)
