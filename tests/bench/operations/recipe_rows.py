"""The rows of the served recipes, through gRPC and JSON. `w` is the World."""
from collections.abc import Callable, Iterator
from typing import Any

from harness import wait_for

from . import etcd_rows
from .rows import END, HUGE, LARGE, Row
from .world import VALUE_BYTES, World, per_round, prefix, text

HOLDS = {"Lock": {}, "RwLock": {}, "Semaphore": {"slots": 1}, "Election": {"value": END}}


def call(w: World, method: str, **request: Any) -> Any:
    return w.rpc.call(f"Recipes/{method}", **request)


@per_round
def forget_recipes(w: World) -> None:
    for kind in (b"queue", b"reboot", b"semaphore", b"partition"):
        w.later("KV/DeleteRange", **prefix(b"/conclave/%s/" % kind))


def new_name(w: World) -> str:
    forget_recipes(w)
    return w.name()


def acquire(w: World, kind: str, name: str = "") -> dict[str, Any]:
    return {"name": name or new_name(w), "lease": w.lease(), "request_id": w.name(), **HOLDS[kind]}


def held(w: World, kind: str) -> dict[str, Any]:
    request = acquire(w, kind)
    return {"name": request["name"], "guard": call(w, f"Acquire{kind}", **request).guard}


@per_round
def line(w: World, kind: str) -> tuple[str, Any]:
    name = new_name(w)
    holders = etcd_rows.line_up(w, f"Recipes/Acquire{kind}", [acquire(w, kind, name) for _ in range(20 * w.times)])
    wait_for("all wait", lambda: len(call(w, f"Show{kind}", name=name).waiters) == 20 * w.times - 1)
    return name, holders


def hand_over(w: World, kind: str) -> Callable[[], None]:
    name, holders = line(w, kind)
    return etcd_rows.hand_over(holders, lambda hold: call(w, f"Release{kind}", name=name, guard=hold.guard))


def reboot(w: World, name: str = "", slots: int = 1) -> dict[str, Any]:
    return {"name": name or new_name(w), "lease": w.lease(), "request_id": w.name(), "machine": w.name(), "boot": "old", "slots": slots}


def rebooted(w: World) -> dict[str, Any]:
    call(w, "AcquireRebootSlot", **(request := reboot(w)))
    return {"name": request["name"], "machine": request["machine"], "boot": "new"}


@per_round
def reboot_group(w: World) -> dict[str, Any]:
    name = new_name(w)
    for _ in range(5 * w.times):
        call(w, "AcquireRebootSlot", **reboot(w, name, 5 * w.times))
    return {"name": name}


def push(w: World, name: str, items: int) -> dict[str, Any]:
    return {"name": name, "request_id": w.name(), "items": [{"body": END + text(VALUE_BYTES)} for _ in range(items)]}


@per_round
def full_queue(w: World) -> str:
    name = new_name(w)
    w.rpc.call_all("Recipes/Push", (push(w, name, 100) for _ in range(2 * w.times)))
    return name


def take(w: World, items: int = 1, **how: int) -> dict[str, Any]:
    return {"name": full_queue(w), "lease": w.lease(), "request_id": w.name(), "max_items": items, **how}


def taken(w: World, items: int = 1, **how: int) -> dict[str, Any]:
    return {"name": full_queue(w), "guards": [item.guard for item in call(w, "Take", **take(w, items, **how)).items]}


def instance(w: World, name: str) -> dict[str, Any]:
    return {"name": name, "lease": w.lease(), "instance": {"id": w.name(), "address": "127.0.0.1", "version": END.decode()}}


@per_round
def service(w: World) -> str:
    name = new_name(w)
    w.rpc.call_all("Recipes/Register", (instance(w, name) for _ in range(20 * w.times)))
    return name


def join(w: World) -> dict[str, Any]:
    return {"name": new_name(w), "lease": w.lease(), "parts": [*(f"part-{number}" for number in range(20 * w.times - 1)), END.decode()]}


@per_round
def owned_parts(w: World) -> list[dict[str, Any]]:
    request = join(w)
    parts = next(message.parts for message in w.start("Recipes/JoinPartitions", request) if len(message.parts) == 20 * w.times)
    return [{"name": request["name"], "guard": part.guard} for part in parts]


@per_round
def session(w: World) -> tuple[str, Iterator[int]]:
    return call(w, "OpenSession", ttl_ms=2000).session, iter(range(1, 1024))


def write(w: World, key: bytes, **fields: Any) -> dict[str, Any]:
    name, sequences = session(w)
    return {"write_id": {"session": name, "sequence": (sequence := next(sequences)), "first_outstanding": sequence}, "key": key, **fields}


def interface_rows(interface: str, etcd: dict[str, Row]) -> Iterator[Row]:
    def row(method: str, *fields: Any, like: str = "", **options: Any) -> Row:
        return Row(interface, f"Recipes/{method}", *fields, peer=etcd[f"{interface} {like}"].peer if like else None, **options)

    for kind, (enter, leave) in {"Lock": ("Lock/Lock", "Lock/Unlock"), "Election": ("Election/Campaign", "Election/Resign"), "RwLock": ("", ""), "Semaphore": ("", "")}.items():
        yield row(f"Acquire{kind}", "", lambda w, kind=kind: acquire(w, kind), like=enter)
        yield row(f"Release{kind}", "", lambda w, kind=kind: held(w, kind), like=leave)
        yield row(f"Show{kind}", "20 waiters", lambda w, kind=kind: {"name": line(w, kind)[0]}, grows=True)
        if interface == "grpc":
            yield row(f"Release{kind}", "to the next of 20 waiters", lambda w, kind=kind: hand_over(w, kind), like=leave and "Lock/Unlock: to the next of 20 waiters")
    yield row("Proclaim", "", lambda w: {**held(w, "Election"), "value": b"new"}, like="Election/Proclaim")
    yield row("Observe", "20 candidates", lambda w: {"name": line(w, "Election")[0]}, marker=END, grows=True, like="Election/Observe: 20 candidates")
    yield row("AcquireRebootSlot", "", reboot)
    yield row("ReleaseRebootSlot", "", rebooted)
    yield row("ShowRebootGroup", "5 holders", reboot_group, grows=True)
    yield row("Push", "behind 200 items", lambda w: push(w, full_queue(w), 1))
    yield row("Push", "100 items", lambda w: push(w, new_name(w), 100 * w.times), **LARGE)
    yield row("Take", "one of 200 items", take, marker=END)
    yield row("Take", "6 items", lambda w: take(w, 6 * w.times), marker=END, **LARGE)
    yield row("Extend", "", lambda w: taken(w, hold_for_ms=2000), calls=3)
    yield row("Acknowledge", "", taken)
    yield row("Acknowledge", "6 items", lambda w: taken(w, 6 * w.times), **LARGE)
    yield row("Reject", "", taken)
    yield row("Count", "200 items", lambda w: {"name": full_queue(w)}, grows=True)
    yield row("Register", "among 20 instances", lambda w: instance(w, service(w)))
    yield row("WatchService", "20 instances", lambda w: {"name": service(w)}, marker=END, grows=True)
    yield row("JoinPartitions", "20 parts", join, marker=END, **HUGE)
    yield row("ReleasePart", "one of 20 parts", lambda w: owned_parts(w).pop(), grows=True)  # each message lists all parts
    yield row("OpenSession", "", lambda w: {"ttl_ms": 2000})
    yield row("Put", "", lambda w: write(w, w.new_key(), value=text(VALUE_BYTES)), like="KV/Put")
    yield row("Delete", "", lambda w: write(w, w.new_list(1) + b"%019d" % 0), like="KV/DeleteRange")
    yield row("CompareAndSwap", "", lambda w: write(w, w.new_key(), value=text(VALUE_BYTES)), like="KV/Txn: compare and swap")


def rows(etcd: dict[str, Row]) -> Iterator[Row]:
    for interface in ("grpc", "json"):
        yield from interface_rows(interface, etcd)
