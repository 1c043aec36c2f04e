#!/usr/bin/env python3
"""Members that come, go, move and die under load, as operators and nobody at all deal with them.

    members.py BIN grow|heal|calm|settings|meet|replace
"""
import os
import shutil
import signal
import sys
import time
import urllib.request

from fleet import Fleet
from harness import Member, Writer, wait_for

ELECTION_SECONDS = 3  # long enough that a busy machine is not taken for an election
HELD_SECONDS = 7  # how long a member that lags keeps requests waiting, before it refuses them (docs/use/etcd-api.md)
DELAY_SECONDS = 12  # after which a silent voter is replaced; the least calm after a change is ten


def first(fleet: Fleet) -> None:
    fleet.add("n1").start()
    fleet.await_leader()


def whole(fleet: Fleet, *names: str) -> None:
    fleet.await_members(**{name: "voter" for name in names})


def announce(fleet: Fleet, node: Member) -> Member:
    """As programs for etcd add a member: by its address. It has a name when it joins."""
    answer = fleet.call(fleet.await_leader(), "/v3/cluster/member/add", {"peerURLs": [f"http://127.0.0.1:{node.peer}"]})
    assert answer["member"]["peerURLs"] == [f"http://127.0.0.1:{node.peer}"] and "name" not in answer["member"], answer
    return node


def add_voter(fleet: Fleet, load: Writer, name: str, as_etcd: bool = False) -> None:
    load.joining, began = name, time.monotonic()
    node = fleet.add(name, "--join", fleet.endpoints())
    (announce(fleet, node) if as_etcd else node).start()
    node.await_caught_up()
    took = time.monotonic() - began
    whole(fleet, *fleet.nodes)
    if took > HELD_SECONDS:
        for refusal in [text for text in load.refused if text.startswith(f"{name}: 503") and "server stopped" in text]:
            print(f"  allowed, because the member took {took:.0f} s to catch up: {refusal.strip()}", flush=True)
            load.refused.remove(refusal)


def grow(fleet: Fleet) -> None:
    """From one to five, each moves to another address, each of the first is replaced by a new machine, and down to three."""
    fleet.flags = ["--election-timeout", f"{ELECTION_SECONDS}s", "--heartbeat-interval", "100ms"]
    first(fleet)
    with Writer(fleet) as load:
        for name in ("n2", "n3", "n4", "n5"):
            add_voter(fleet, load, name, as_etcd=name == "n3")
        load.await_writes()
        for node in list(fleet.nodes.values()):
            old = node.peer
            node.move()
            fleet.ctl("member", "update", node.name, "--peer", f"127.0.0.1:{node.peer}")
            wait_for("the old address is gone", lambda: f":{old}" not in fleet.ctl("member", "list").stdout)
            node.stop()
            node.start()
            fleet.ctl("get", "x", endpoints=node.endpoint)
            load.await_writes()
        print("  all moved", flush=True)
        for name in ("n1", "n2", "n3", "n4", "n5"):
            if fleet.await_leader().name == name:
                fleet.ctl("move-leader")
            fleet.ctl("member", "remove", name)
            gone = fleet.nodes.pop(name)
            wait_for(f"{name} says that it is none any more and ends", lambda: not gone.runs())
            assert "member add" in gone.output()
            add_voter(fleet, load, "m" + name[1:])
            load.await_writes()
        print("  all replaced", flush=True)
        fleet.apply(voters=3)
        wait_for("two spares", lambda: sorted(fleet.roles().values()) == ["spare", "spare", "voter", "voter", "voter"])
        load.await_writes()
    load.check()
    assert not load.refused, f"{len(load.refused)} calls failed: {load.refused[:5]}"
    assert load.longest_pause() < ELECTION_SECONDS, "an orderly change waited for an election"


def alarms_told(leader: Member) -> list[str]:
    """What its metrics and the dashboard say."""
    address = leader.url
    told = []
    for request in (f"{address}/metrics", f"{address}/ui/state"):
        with urllib.request.urlopen(request, timeout=10) as answer:
            told.append(answer.read().decode())
    told[0] = " ".join(line for line in told[0].splitlines() if line.startswith("conclave_alarm") and line.endswith(" 1"))
    return told


def come_back(fleet: Fleet, node: Member) -> None:
    """A member that was replaced, with its directory: it says so and ends, and is a spare when it is told to."""
    node.launch()
    wait_for(f"{node.name} finds out that it was replaced", lambda: not node.runs())
    reason = node.output().partition("this member was removed from the cluster or replaced")[2]
    assert f"conclavectl member add {node.name}=127.0.0.1:{node.peer}" in reason, node.output()
    fleet.ctl("member", "add", f"{node.name}=127.0.0.1:{node.peer}", "--standby")
    node.start()
    wait_for(f"{node.name} follows", lambda: any(status["name"] == node.name and status["leader"] for status in fleet.statuses()))
    wait_for(f"{node.name} is listed as a spare", lambda: fleet.roles().get(node.name) == "spare", details=fleet.roles)


def heal(fleet: Fleet) -> None:
    """A voter dies with its disk, and a spare takes its place. Without a spare the leader says what to do."""
    first(fleet)
    for name in ("n2", "n3"):
        fleet.join(name)
    whole(fleet, "n1", "n2", "n3")
    fleet.apply(voters=3, spares=1, replace_after=f"{DELAY_SECONDS}s")
    wait_for("the alarm for a spare", lambda: any("spare-missing" in status["alarms"] for status in fleet.statuses()))
    fleet.join("s1", "--standby")
    fleet.await_members(n1="voter", n2="voter", n3="voter", s1="spare")
    with Writer(fleet, pause_seconds=0.02) as load:
        leader = fleet.await_leader().name
        for lost in ("n2", leader if leader != "n2" else "n1"):
            node = fleet.nodes[lost]
            node.stop(signal.SIGKILL)
            if lost == "n2":
                shutil.rmtree(node.directory)
            killed = time.monotonic()
            wait_for(f"somebody takes the place of {lost}", lambda: lost not in fleet.roles(), DELAY_SECONDS + 30)
            print(f"  {lost} was replaced after {time.monotonic() - killed:.0f} s", flush=True)
            wait_for("three voters", lambda: list(fleet.roles().values()).count("voter") == 3)
            load.await_writes()
            if lost == "n2":
                del fleet.nodes[lost]
                fleet.join("n2b", "--standby")  # somebody sets up a new machine
                wait_for("the spare is there", lambda: fleet.roles().get("n2b") == "spare")
            else:
                come_back(fleet, node)
        spare = wait_for("a spare", lambda: next((name for name, kind in fleet.roles().items() if kind == "spare"), None))
        wait_for("the spare follows", lambda: any(status["name"] == spare and status["leader"] for status in fleet.statuses()))
        fleet.ctl("member", "remove", spare)
        wait_for("the spare ends", lambda: not fleet.nodes[spare].runs())
        leader = fleet.await_leader().name
        victim = next(node.name for node in fleet.running() if node.name != leader)
        fleet.nodes[victim].stop(signal.SIGKILL)
        wait_for("it says what to do", lambda: f"conclavectl member replace {victim}" in fleet.run("status").stdout)
        assert victim in fleet.roles()
        wait_for("the alarm is everywhere", lambda: all("member-down" in told for told in alarms_told(fleet.await_leader())))
        # etcd's tools take a member with any error for lost, and this one serves.
        with urllib.request.urlopen(f"{fleet.await_leader().url}/v3/maintenance/status", b"{}", timeout=10) as status:
            assert b'"errors"' not in status.read()
    load.check()


def calm(fleet: Fleet) -> None:
    """Who only hangs keeps its place, and so do two that vanish together, and all after they were all started anew."""
    first(fleet)
    for name in ("n2", "n3", "n4", "n5"):
        fleet.join(name)
    whole(fleet, "n1", "n2", "n3", "n4", "n5")
    fleet.join("s1", "--standby")
    fleet.apply(voters=5, replace_after=f"{DELAY_SECONDS}s")
    before = {name: "spare" if name == "s1" else "voter" for name in fleet.nodes}
    fleet.await_members(**before)
    leader = fleet.await_leader().name
    others = [node for node in fleet.nodes.values() if node.name not in (leader, "s1")]

    def away(count: int, seconds: float) -> None:
        for node in others[:count]:
            node.pause()
        # No command runs meanwhile: a slow one would prolong the pause. A replacement would still show afterwards.
        time.sleep(seconds)
        for node in others[:count]:
            node.resume()
        assert fleet.roles(endpoints=fleet[leader].endpoint) == before
        # Unless the leader hears from them, the next pause only continues this one.
        fleet.ctl("put", "back", count)
        fleet.await_members(**before)

    away(1, DELAY_SECONDS - 3)
    away(2, 2 * DELAY_SECONDS)
    for node in fleet.nodes.values():
        node.stop()
    fleet.start()
    fleet.await_leader()
    until = time.monotonic() + DELAY_SECONDS + 3
    while time.monotonic() < until:
        assert fleet.roles() == before
        time.sleep(0.5)


def settings(fleet: Fleet) -> None:
    """A new quota counts at once; a stopped member's directory is whole, and a flipped byte is found."""
    first(fleet)
    shown = fleet.apply(quota_bytes="1MiB")
    assert "quota-bytes: (not set) -> \"1MiB\"" in shown and "applied" in shown, shown
    assert fleet.apply(quota_bytes="1MiB") == "nothing changes\n"
    assert 'quota-bytes = "1MiB"' in fleet.ctl("cluster", "show").stdout
    big = "x" * 100_000
    for number in range(10):
        fleet.ctl("put", f"big/{number}", big)
    assert "no space" in fleet.run("put", "big/more", big).stderr
    fleet.apply(quota_bytes="2MiB")
    fleet.ctl("put", "big/more", big)
    wrong = fleet.run("cluster", "apply", "/nowhere.toml")
    assert wrong.returncode == 2, wrong
    assert fleet.ctl("upgrade", "check").stdout.startswith("yes: ")
    old = os.path.join(fleet.directory, "older")
    with open(old, "w", encoding="ascii") as file:  # as the first release answers, which knows machine version 1
        file.write("#!/bin/sh\n[ \"$1\" = --version ] && echo conclaved 0.1.0\n")
    os.chmod(old, 0o755)
    downgrade = fleet.run("upgrade", "check", "--program", old)
    assert downgrade.returncode == 3 and downgrade.stdout.startswith("no: the cluster is at machine version"), downgrade
    node = fleet.nodes["n1"]
    assert "in use by another process; stop the member first" in fleet.run("check", node.directory).stderr
    node.stop(signal.SIGKILL)
    ran = fleet.run("check", node.directory)
    assert ran.returncode == 0 and ran.stdout.endswith("whole\n"), ran
    segment = os.path.join(node.directory, "log", sorted(name for name in os.listdir(os.path.join(node.directory, "log")) if "segment" in name)[0])
    with open(segment, "r+b") as file:
        file.seek(3 * 4096 + 100)
        byte = file.read(1)
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([byte[0] ^ 1]))
    ran = fleet.run("check", node.directory)
    assert ran.returncode == 1 and "log" in ran.stderr, ran


def meet(fleet: Fleet) -> None:
    """New clusters whose members find each other: at a meeting place in this one, and by the records of a name server."""
    first(fleet)
    url = fleet.ctl("discovery", "new", "--size", "3").stdout.strip()
    assert fleet.run("discovery", "new", "--size", "0").returncode == 2
    with Fleet(fleet.programs) as met:
        met.add("a", "--discovery", url).launch()
        wait_for("a has come", lambda: "members that have met" in met.nodes["a"].log())
        for name, flags, words in (("twin", ["--discovery", url, "--name", "a"], "give each member its own --name"),
                                   ("lost", ["--discovery", url + "0"], "--join ENDPOINT")):
            refused = met.add(name, *flags)
            refused.is_named = False
            refused.launch()
            wait_for(f"{name} is refused", lambda: not refused.runs())
            assert words in met.nodes.pop(name).log()
        for name in ("b", "c"):
            met.add(name, "--discovery", url)
        met.start("b", "c")
        whole(met, "a", "b", "c")
        late = met.add("d", "--discovery", url)
        late.launch()
        wait_for("the fourth is told that it is too late", lambda: not late.runs())
        assert "the cluster is already complete" in late.log()
        del met.nodes["d"]
        met.nodes["a"].stop()
        fleet.nodes["n1"].stop()  # nobody needs the meeting place any more
        met.nodes["a"].start()
        wait_for("a is back", lambda: all(status["leader"] for status in met.statuses()) and len(met.statuses()) == 3)
    with Fleet(fleet.programs) as named:
        nodes = [named.add(name) for name in ("x", "y", "z")]
        records = " ".join(f"localhost:{node.peer}" for node in nodes)
        named.environment = {"LD_PRELOAD": os.environ["CONCLAVE_SERVICE_RECORDS"], "CONCLAVE_TEST_SRV": records}
        for node in nodes:
            node.flags = ["--discovery-srv", "example.org", "--advertise-peer", f"localhost:{node.peer}"]
            node.is_named = False
        named.start()
        whole(named, *(f"localhost-{node.peer}" for node in nodes))


def replace(fleet: Fleet) -> None:
    """A member that lost its directory comes back as what it was, with the options that it had."""
    first(fleet)
    for name in ("n2", "n3"):
        fleet.join(name)
    fleet.join("s1", "--standby")
    kinds = {"n1": "voter", "n2": "voter", "n3": "voter", "s1": "spare"}
    fleet.await_members(**kinds)
    for name in ("s1", "n3"):
        node = fleet.nodes[name]
        node.stop(signal.SIGKILL)
        shutil.rmtree(node.directory)
        fleet.ctl("member", "replace", name)
        node.start()
        wait_for(f"{name} follows", lambda: any(status["name"] == name and status["leader"] for status in fleet.statuses()))
        fleet.await_members(**kinds)
        wait_for(f"{name} has its client address", lambda: f"127.0.0.1:{node.client}" in fleet.ctl("member", "list").stdout, 10)


PARTS = {"grow": grow, "heal": heal, "calm": calm, "settings": settings, "meet": meet, "replace": replace}


def main(arguments: list[str]) -> None:
    programs, part = arguments
    with Fleet(programs) as fleet:
        PARTS[part](fleet)


if __name__ == "__main__":
    main(sys.argv[1:])
