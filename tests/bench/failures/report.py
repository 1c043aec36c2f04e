"""Results as text."""
from .. import common
from .figures import Figures
from .scenarios import ALL

COLUMNS = ["scenario", "longest gap, s: Go", "native", "etcd", "leases lost: Go", "native", "etcd", "elections: conclave", "etcd"]


def describe(result: Figures) -> str:
    """One run, with a line for each client."""
    lines = [" ".join(f"{name}={value}" for name, value in result.items() if not isinstance(value, dict) and value != "")]
    for client, figures in result.get("clients", {}).items():
        cells = [f"{name} {value['failed']}% {value['p50']}/{value['p99']}" if name in ("write", "read") else f"{name} {value}"
                 for name, value in figures.items() if name != "errors" and value]
        lines.append(f"  {client:8}  " + "  ".join(cells))
    return "\n".join(lines)


def gap(result: Figures, client: str) -> str:
    return f"{result['clients'][client]['gap']:.1f}" if result else "-"


def lost(result: Figures, *clients: str) -> str:
    """The figure of the first of these clients that took part."""
    return next((result["clients"][client]["lost"] for client in clients if client in result.get("clients", {})), "-")


def table(results: list[Figures]) -> str:
    """The last run of each fault on each system, in Markdown."""
    last = {(result["scenario"], result["system"]): result for result in results if "elections" in result}
    rows = []
    for name in dict.fromkeys([*ALL, *(name for name, _ in last)]):
        ours, etcd = last.get((name, "conclave"), {}), last.get((name, "etcd"), {})
        if ours or etcd:
            rows.append([f"`{name}`", gap(ours, "api"), gap(ours, "native"), gap(etcd, "api"),
                         lost(ours, "many", "any"), lost(ours, "native"), lost(etcd, "many", "any"),
                         str(ours.get("elections", "-")), str(etcd.get("elections", "-"))])
    return common.table(COLUMNS, rows)
