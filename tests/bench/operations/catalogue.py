"""All rows, checked against the protocols' own lists of operations."""
from harness import Failure, native
from harness.methods import json_paths, page_paths

from . import ctl_rows, etcd_rows, http_rows, native_rows, recipe_rows
from .links import methods
from .rows import Row

NOT_TIMED = {(interface, operation): reason for interface, part in (("native", native_rows), ("http", http_rows), ("ctl", ctl_rows))
             for operation, reason in part.NOT_TIMED.items()}


def operations() -> set[tuple[str, str]]:
    listed = {"native": [f"{root}.{table}" for root in native.ROOTS for table in native.operations(root)],
              "grpc": list(methods()),
              "json": [name for name, method in methods().items() if method.path in json_paths()],
              "http": page_paths(),
              "ctl": ctl_rows.operations()}
    return {(interface, operation) for interface, names in listed.items() for operation in names}


def all_rows() -> list[Row]:
    """In the order in which they must run."""
    etcd = {row.name: row for row in etcd_rows.rows()}
    rows = [*etcd.values(), *native_rows.rows(etcd), *recipe_rows.rows(etcd), *http_rows.rows(), *ctl_rows.rows()]
    covered = {(row.interface, row.operation) for row in rows} | set(NOT_TIMED)
    for problem, names in (("operations without a row", operations() - covered), ("rows without an operation", covered - operations())):
        if names:
            raise Failure(f"tests/bench/operations has {problem}: {', '.join(map(' '.join, sorted(names)))}")
    return sorted(rows, key=lambda row: row.late)
