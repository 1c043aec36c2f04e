"""The rows of conclavectl, beside etcdctl.

A row is a script: commands with `;` between them, of which the last is timed. `{name}` stands for a value of FIELDS, which is the same within one call,
and `{printed}` for the first line of the command before. `$ ` starts a command that runs until it is interrupted, and ` <<< ` its input.
"""
import dataclasses
import functools
import re
import shlex
from collections.abc import Callable, Iterator
from typing import Any

from harness.golang import TREE

from . import recipe_rows
from .rows import END, HUGE, LINGER, ONCE, Row
from .tools import Command
from .world import PASSWORD, VALUE_BYTES, World, per_round, text

SAME = "same"  # etcdctl takes conclavectl's script
NOT_TIMED = {
    **{f"setup {verb}": "it sets up machines" for verb in ("create", "install", "uninstall", "add", "user", "renew", "revoke", "new-ca")},
    **dict.fromkeys(("doctor", "recover"), "it needs a lost cluster"),
    "check": "it needs a stopped member",
    "backup status": "it needs a backup; see ./dev bench backup",
}


@functools.cache
def operations() -> list[str]:
    """The manual page is generated from the command line."""
    commands = (TREE / "ctl/man/conclavectl.1").read_text().replace("\\-", "-").partition("\n.SH COMMANDS\n")[2].partition("\n.SH ")[0]
    return [name.strip() for name, rest in re.findall(r"^\.SS ([a-z -]+)(.*)", commands, re.M) if rest != "SUBCOMMAND"]


def lease_word(w: World, lease: int) -> str:
    return f"{lease:x}" if w.members.name == "etcd" else str(lease)


@per_round
def snapshot(w: World) -> str:
    w.tool.run(Command(["snapshot", "save", file := new_file(w)]))
    return file


def new_file(w: World) -> str:
    w.cleanups.callback((w.members.directory / (name := w.name())).unlink, missing_ok=True)
    return name


def settings(w: World) -> str:
    shown = re.sub(r"(?m)^history-retention.*\n", "", w.tool.run(Command(["cluster", "show"])))
    (w.members.directory / (file := new_file(w))).write_text(f'history-retention = "{next(w.serials)}m"\n{shown}')
    return file


def next_leader(w: World) -> str:
    member = w.next_leader()
    return f"{member:x}" if w.members.name == "etcd" else w.members[1].name


def quota(w: World) -> str:
    w.cleanups.callback(w.tool.run, Command(["quota", "remove", "list/"]))
    return "list/"


FIELDS: dict[str, Callable[[World], object]] = {
    "name": recipe_rows.new_name, "key": lambda w: w.new_key().decode(), "stored": lambda w: w.stored_key().decode(),
    "value": lambda w: text(VALUE_BYTES).decode(), "end": lambda w: END.decode(), "revision": World.revision,
    "list": lambda w: w.new_list(500 * w.times).decode(), "changed": lambda w: w.changes(500 * w.times)[0].decode(), "first": lambda w: w.changes(500 * w.times)[1],
    "lease": lambda w: lease_word(w, w.new_lease()), "lease_with_keys": lambda w: lease_word(w, w.lease(500 * w.times)),
    "user": World.new_user, "user_name": World.user_name, "role": lambda w: w.new_role(1), "role_name": World.role_name,
    "root_user": lambda w: w.root, "password": lambda w: PASSWORD,
    "root": lambda w: w.allow_auth() and "", "enabled": lambda w: w.enable_auth() or "", "quota": quota,
    "queue": recipe_rows.full_queue, "lines": lambda w: "\n".join(["body"] * 100 * w.times), "service": recipe_rows.service, "parts": lambda w: 20 * w.times,
    "line": lambda w: recipe_rows.line(w, "Lock")[0], "group": lambda w: recipe_rows.reboot_group(w)["name"],
    "address": World.unused_address, "other_address": World.unused_address, "learner": lambda w: f"{w.new_learner():x}", "next_leader": next_leader,
    "file": new_file, "snapshot": snapshot, "settings": settings,
}


class Values(dict[str, object]):
    def __init__(self, world: World) -> None:
        super().__init__()
        self.world = world

    def __missing__(self, name: str) -> object:
        return self.setdefault(name, FIELDS[name](self.world))


def command(line: str, values: Values) -> Command:
    words, _, given = line.lstrip().format_map(values).partition(" <<< ")
    return Command(shlex.split(words.removeprefix("$ ")), given.encode() + b"\n" if given else b"", words.startswith("$ "))


def prepare(script: str, w: World) -> Command:
    *before, timed = script.split(";")
    values = Values(w)
    for line in before:
        values["printed"] = w.tool.run(command(line, values)).partition("\n")[0]
    return command(timed, values)


def row(script: str, etcdctl: str = "", variant: str = "", **options: Any) -> Row:
    timed = script.split(";")[-1].strip().removeprefix("$ ")
    operation = max((name for name in operations() if f"{timed} ".startswith(f"{name} ")), key=len)
    ours = Row("ctl", operation, variant, lambda w: prepare(script, w), **{**ONCE, **options})
    theirs = dataclasses.replace(ours, prepare=lambda w: prepare(script if etcdctl == SAME else etcdctl, w))
    return dataclasses.replace(ours, peer=theirs if etcdctl else None)


def key_rows() -> Iterator[Row]:
    yield row("put {key} {value}", SAME)
    yield row("get {stored}", SAME, marker=b"list/")
    yield row("get --prefix list/", SAME, "1,000 keys", marker=END, **HUGE)
    yield row("get --prefix store/ -w json", SAME, "19,000 keys as JSON", **HUGE)
    yield row("put {key} {value}; del {key}", SAME)
    yield row("del --prefix {list}", SAME, "500 keys", **HUGE)
    yield row('txn <<< mod("{key}") = "0"\n\nput {key} {value}\n\nget {key}\n\n', SAME, marker=b"SUCCESS")
    yield row("put {key} {value}; update {key} -- cat")
    yield row("$ watch --prefix {changed} --rev {first}", SAME, "500 past events", marker=END, **HUGE)
    yield row("log {changed} --values", variant="500 changes", marker=END[:8], **HUGE)
    yield row("put {key} {value}; undo {revision}")
    yield row("del --prefix {list}; undo {revision}", variant="500 keys", **HUGE)
    yield row("put {list} {value}; compact {revision}", "put {list} {value}; compaction --physical {revision}", "500 changes", linger=LINGER, late=2, **HUGE)
    yield row("lease grant 2s", "lease grant 2")
    yield row("lease revoke {lease}", SAME)
    yield row("lease renew {lease}", "lease keep-alive --once {lease}")
    yield row("lease timetolive --keys {lease_with_keys}", SAME, "500 keys", **HUGE)
    yield row("lease list", SAME, "100 leases", **HUGE)


def recipe_commands() -> Iterator[Row]:
    yield row("lock {name} -- true", SAME)
    yield row("lock {line} --show", variant="20 waiters", **HUGE)
    yield row("rwlock {name} -- true")
    yield row("semaphore {name} --slots 2 -- true")
    yield row("$ elect {name} {end}", SAME, marker=b"/")
    yield row("$ partition {name} --count {parts}", variant="20 parts", marker=b"19", **HUGE)
    take = "reboot take {name} --machine m --boot old"
    yield from map(row, (take, f"{take}; reboot release {{name}} --machine m --boot new", f"{take}; reboot evict {{name}} m", f"{take}; reboot pause {{name}}",
                         f"{take}; reboot pause {{name}}; reboot resume {{name}}", f"{take}; reboot budget {{name}} 2", f"{take}; reboot groups"))
    yield row("reboot status {group}", variant="5 holders", **HUGE)
    pop = "queue pop {queue} --hold-for 2s"
    yield from map(row, ("queue push {queue} {value}", "queue pop {queue} -- true", f"{pop}; queue ack {{queue}} {{printed}}",
                         f"{pop}; queue reject {{queue}} {{printed}}", "queue dead {queue}"))
    yield row("queue push {name} --lines <<< {lines}", variant="100 items", **HUGE)
    yield from (row(f"queue {verb} {{queue}}", variant="200 items", **HUGE) for verb in ("list", "count", "purge"))
    yield from map(row, ("barrier close {name}", "barrier close {name}; barrier release {name}", "barrier wait {name}", "double-barrier {name} 1 -- true",
                         "counter get {name}", "counter add {name} 1", "counter set {name} 1", "latch count-down {name} --count 2",
                         "latch count-down {name} --count 1; latch wait {name}", "latch reset {name} 2"))
    yield row("$ register {service} {name} --address 127.0.0.1:1", variant="among 20 instances")
    yield row("discover {service}", variant="20 instances", **HUGE)


def cluster_rows() -> Iterator[Row]:
    yield row("status", "endpoint status")
    yield row("health", "endpoint health")
    yield row("hash", "endpoint hashkv", "20,000 keys", late=-1, **HUGE)
    yield row("move-leader {next_leader}", SAME, members=3, late=4)
    yield row("member list", SAME)
    add = "member add added={address}"
    yield row(add, "member add added --learner --peer-urls http://{address}")
    yield row(f"{add}; member update added --peer {{other_address}}", "member update {learner} --peer-urls http://{address}")
    yield row(f"{add}; member remove added", "member remove {learner}")
    yield row(f"{add}; member replace added")
    yield row("cluster apply {settings}", late=3)
    yield from map(row, ("clients", "cluster show", "discovery new --size 3", "upgrade check"))
    yield row("scrub", variant="20,000 keys", late=-1, **HUGE)
    yield row("snapshot save {file}", SAME, "20,000 keys", late=-1, **HUGE)
    yield from (row(f"snapshot {verb} {{snapshot}}", variant="20,000 keys", late=-1, **HUGE) for verb in ("status", "verify"))


def access_rows() -> Iterator[Row]:
    yield row("role add {role_name}", SAME)
    yield row("role remove {role}", "role delete {role}")
    yield row("role grant {role} read key", "role grant-permission {role} read key")
    yield row("role revoke {role} key0", "role revoke-permission {role} key0")
    yield row("role show {role}", "role get {role}")
    yield row("role list", SAME, "20 roles", **HUGE)
    yield row("user add {user_name} --password-file password", 'user add {user_name} --new-user-password "{password}"')
    yield row("user password {root_user} --password-file password", "user passwd {root_user} --interactive=false <<< {password}")
    yield row("user remove {user}", "user delete {user}")
    yield row("user grant {user} {role}", "user grant-role {user} {role}")
    yield row("user grant {user} {role}; user revoke {user} {role}", "user grant-role {user} {role}; user revoke-role {user} {role}")
    yield row("user show {user}", "user get {user}")
    yield row("user list", SAME, "20 users", **HUGE)
    yield from map(row, ("user home {user} {name}/", "user limit {user} --rate 100", "quota set {name}/ --keys 1; quota remove {name}/"))
    yield row("quota set {quota} --keys 1000000", variant="1,000 keys", **HUGE)
    yield row("quota set {quota} --keys 1000000; quota list")
    yield row("auth enable {root} --user root --password-file password", "auth enable {root}")
    yield row("auth disable {enabled} --user root --password-file password", 'auth disable {enabled} --user "root:{password}"')
    yield row("auth status", SAME)


def rows() -> Iterator[Row]:
    for group in (key_rows, recipe_commands, cluster_rows, access_rows):
        yield from group()
