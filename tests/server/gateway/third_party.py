#!/usr/bin/python3
"""Programs written for etcd use a cluster of conclave, unmodified, and go on when the leader is killed.

    third_party.py CONCLAVED [PART...]
"""
import logging
import subprocess
import sys
import threading
import time

from harness import Cluster, eventually, require, require_modules, retry, wait_for

PATIENCE = 20


def kill_leader(cluster, leader=None):
    """`leader` is made the leader first: the leadership may have moved to the member that a client depends on."""
    if leader is None:
        leader = cluster.await_leader()
    cluster.move_leader(leader)
    cluster.kill(leader)
    cluster.await_leader()
    return leader


def etcd3gw_client(cluster, i):
    import etcd3gw
    return etcd3gw.Etcd3Client(host="127.0.0.1", port=cluster.http_ports[i], api_path="/v3/", timeout=10)


def test_etcd3gw(cluster):
    leader = cluster.await_leader()
    client = etcd3gw_client(cluster, (leader + 1) % 3)
    assert client.status()["header"]["member_id"]
    assert len(client.members()) == 3
    # Keys.
    assert client.put("key", "value") is True
    assert client.get("key") == [b"value"]
    assert client.get("key", metadata=True)[0][1]["version"] == "1"
    assert client.create("key", "other") is False
    assert client.create("fresh", "one") is True
    assert client.replace("fresh", "one", "two") is True
    assert client.replace("fresh", "one", "three") is False
    assert client.get("fresh") == [b"two"]
    for i in range(5):
        client.put(f"dir/{i}", str(i))
    assert [value for value, _ in client.get_prefix("dir/")] == [b"0", b"1", b"2", b"3", b"4"]
    assert [value for value, _ in client.get_prefix("dir/", sort_order="descend", sort_target="key")][:2] == [b"4", b"3"]
    assert len(client.get_all()) == 7
    assert client.delete("fresh") is True
    assert client.delete("fresh") is False
    assert client.delete_prefix("dir/") is True
    # Transactions.
    import base64
    encoded = base64.b64encode(b"txn").decode()
    outcome = client.transaction({"compare": [{"key": encoded, "result": "EQUAL", "target": "VERSION", "version": 0}],
                                  "success": [{"request_put": {"key": encoded, "value": encoded}}],
                                  "failure": [{"request_range": {"key": encoded}}]})
    assert outcome["succeeded"] is True
    # Leases.
    lease = client.lease(ttl=60)
    assert 55 <= lease.ttl() <= 60
    assert lease.refresh() == 60
    client.put("leased", "x", lease=lease)
    assert lease.keys() == [b"leased"]
    assert lease.revoke() is True
    assert client.get("leased") == []
    # Watches.
    events, cancel = client.watch("watched")
    client.put("watched", "1")
    first = next(events)
    assert first["kv"]["value"] == b"1", first
    cancel()
    # Locks, and a leader that goes while one is held.
    with client.lock("mutex", ttl=30) as lock:
        assert lock.is_acquired()
        assert client.lock("mutex", ttl=30).acquire() is False
        watched, stop = client.watch_prefix("after/")
        gone = kill_leader(cluster, leader)
        client.put("after/1", "x")
        assert next(watched)["kv"]["value"] == b"x"
        stop()
        assert lock.refresh() == 30
        assert lock.is_acquired()
    assert client.lock("mutex", ttl=30).acquire(), "the lock is free again"
    cluster.start(gone)
    cluster.await_ready()


def test_tooz(cluster):
    """OpenStack's coordination library, with the driver for v2 and the one for v3."""
    tooz_locks(cluster, "etcd", groups=False)
    import etcd3gw
    import inspect
    if "api_path" not in inspect.signature(etcd3gw.client).parameters:
        # Debian 12 has a tooz that names the path of the interface, and an etcd3gw whose factory does not take it though its class does: the driver
        # fails before it has sent anything, whatever the server. The class is what later versions of the factory give.
        etcd3gw.client = etcd3gw.Etcd3Client
    tooz_locks(cluster, "etcd3+http", groups=True)


def tooz_locks(cluster, driver, groups):
    from tooz import coordination
    leader = cluster.await_leader()
    url = f"{driver}://127.0.0.1:{cluster.http_ports[(leader + 1) % 3]}"
    first = coordination.get_coordinator(url, b"first")
    second = coordination.get_coordinator(url, b"second")
    first.start()
    second.start()
    try:
        lock = first.get_lock(b"tooz")
        assert lock.acquire(blocking=False)
        assert not second.get_lock(b"tooz").acquire(blocking=False)
        gone = kill_leader(cluster, leader)
        first.heartbeat()
        assert not second.get_lock(b"tooz").acquire(blocking=False)
        waiting = threading.Thread(target=lambda: second.get_lock(b"tooz").acquire(blocking=True), daemon=True)
        waiting.start()
        assert lock.release()
        waiting.join(PATIENCE)
        assert not waiting.is_alive()
        cluster.start(gone)
        cluster.await_ready()
        if not groups:
            return
        first.create_group(b"group").get()
        first.join_group(b"group", capabilities=b"able").get()
        second.join_group(b"group").get()
        assert second.get_members(b"group").get() == {b"first", b"second"}
        assert second.get_member_capabilities(b"group", b"first").get() == b"able"
        second.leave_group(b"group").get()
        assert first.get_members(b"group").get() == {b"first"}
    finally:
        first.stop()
        second.stop()


def test_patroni(cluster):
    """Patroni's way to etcd 3 as its HA loop uses it: leader key, status, members, watch by prefix, through a change of leader."""
    from patroni.dcs import get_dcs
    config = {"etcd3": {"hosts": [f"127.0.0.1:{port}" for port in cluster.http_ports]}, "scope": "test", "name": "pg1", "ttl": 30,
              "retry_timeout": 10, "loop_wait": 10, "namespace": "/service/"}
    dcs = get_dcs(config)
    other = get_dcs({**config, "name": "pg2"})
    assert dcs.initialize(create_new=True, sysid="71") is True
    assert not other.initialize(create_new=True, sysid="72")
    assert dcs.touch_member({"conn_url": "postgres://x", "state": "running"}) is True
    assert dcs.attempt_to_acquire_leader() is True
    assert not other.attempt_to_acquire_leader()
    assert dcs.set_config_value('{"ttl":30}') is True

    def sees(node, leader, members):  # a watch keeps each node's view up to date
        view = node.get_cluster()
        assert view.leader and view.leader.name == leader and view.initialize == "71" and sorted(member.name for member in view.members) == members
    eventually("the first view", lambda: sees(dcs, "pg1", ["pg1"]))
    gone = kill_leader(cluster)
    assert dcs.update_leader(1000), "the leader key after the leader has gone"
    assert other.touch_member({"conn_url": "postgres://y", "state": "running"}), "a member after that"
    eventually("a view after that", lambda: sees(other, "pg1", ["pg1", "pg2"]))
    assert dcs.manual_failover("pg1", "pg2") is True
    dcs.delete_leader()
    assert other.attempt_to_acquire_leader(), "the next leader key"
    eventually("the last view", lambda: sees(dcs, "pg2", ["pg1", "pg2"]))
    cluster.start(gone)
    cluster.await_ready()


def test_etcd(cluster):
    """python-etcd: the v2 keys API."""
    import etcd
    hosts = tuple(("127.0.0.1", port) for port in cluster.http_ports)
    client = etcd.Client(host=hosts, allow_reconnect=True, read_timeout=10)
    assert len(client.machines) == 3 and len(client.members) == 3
    wait_for("the client names the leader", lambda: client.leader["clientURLs"] == [cluster[cluster.await_leader()].url], ignore=etcd.EtcdException)
    client.write("/v2/file", "one")
    assert client.read("/v2/file", quorum=True).value == "one"
    try:
        client.write("/v2/file", "x", prevExist=False)
        raise AssertionError("an existing key was created")
    except etcd.EtcdAlreadyExist:
        pass
    try:
        client.test_and_set("/v2/file", "x", "other")
        raise AssertionError("a compare that does not hold held")
    except etcd.EtcdCompareFailed:
        pass
    client.test_and_set("/v2/file", "two", "one")
    for i in range(3):
        client.write("/v2/dir", f"job {i}", append=True)
    assert [child.value for child in client.read("/v2/dir", recursive=True, sorted=True, quorum=True).children] == ["job 0", "job 1", "job 2"]
    # Waits: for what comes, from a known index, and through the end of the leader.
    heard = []
    index = client.read("/v2/file", quorum=True).modifiedIndex
    waiting = threading.Thread(target=lambda: heard.append(client.watch("/v2/file", index=index + 1, timeout=PATIENCE).value))
    waiting.start()
    client.set("/v2/file", "three")
    waiting.join(PATIENCE)
    assert heard == ["three"], heard

    # A TTL ends by itself, and whoever waits hears of it.
    def write_brief():
        client.write("/v2/brief", "x", ttl=1)
        brief = client.read("/v2/brief", quorum=True)
        assert brief.ttl == 1
        return brief.modifiedIndex
    event = client.watch("/v2/brief", index=retry("a read before the TTL ends", write_brief, "EtcdKeyNotFound") + 1, timeout=PATIENCE)
    assert event.action == "expire" and event.key == "/v2/brief", event
    lock = etcd.Lock(client, "lock")
    assert lock.acquire(blocking=True, lock_ttl=60)
    gone = kill_leader(cluster)
    client.write("/v2/after", "x")
    assert client.read("/v2/after", quorum=True).value == "x"
    assert client.read("/v2/file", quorum=True).value == "three"
    assert lock.is_acquired
    lock.release()
    client.delete("/v2", recursive=True, dir=True)
    cluster.start(gone)
    cluster.await_ready()


def test_etcdctl(cluster):
    """etcdctl with the v2 API."""
    endpoints = ",".join(f"http://127.0.0.1:{port}" for port in cluster.http_ports)

    def ctl(*words, code=0):
        cluster.settle()  # reads of v2 are local
        ran = subprocess.run(["etcdctl", "--endpoints", endpoints, "--timeout", "10s", "--total-timeout", "15s", *words],
                             capture_output=True, text=True, timeout=PATIENCE, check=False, env={"ETCDCTL_API": "2", "PATH": "/usr/bin:/bin"})
        assert ran.returncode == code, (words, ran)
        return ran.stdout.strip()
    assert ctl("mkdir", "/ctl") == ""
    assert ctl("set", "/ctl/a", "one") == "one"
    assert ctl("get", "/ctl/a") == "one"
    assert ctl("mk", "/ctl/b", "two") == "two"
    ctl("mk", "/ctl/b", "x", code=4)
    assert ctl("update", "/ctl/b", "three") == "three"
    assert ctl("ls", "--sort", "/ctl").split() == ["/ctl/a", "/ctl/b"]
    ctl("rmdir", "/ctl", code=4)
    kill = kill_leader(cluster)
    ctl("set", "/ctl/c", "x")
    assert len(ctl("member", "list").splitlines()) == 3
    ctl("rm", "--recursive", "/ctl")
    ctl("get", "/ctl/a", code=4)
    cluster.start(kill)
    cluster.await_ready()


PARTS = [("etcd3gw", test_etcd3gw), ("tooz", test_tooz), ("patroni", test_patroni), ("etcd", test_etcd), ("etcdctl", test_etcdctl)]


def main(arguments):
    require("etcdctl")
    require_modules(etcd3gw="python3-etcd3gw", tooz="python3-tooz", patroni="patroni", etcd="python3-etcd")
    assert set(arguments[1:]) <= set(dict(PARTS)), f"the parts are {list(dict(PARTS))}"
    logging.disable(logging.CRITICAL)  # what clients say of a member that is gone is no news
    with Cluster(arguments[0], flags=["--http-threads", "3"]) as cluster:
        for module, part in PARTS:
            if arguments[1:] and module not in arguments[1:]:
                continue
            started = time.monotonic()
            part(cluster)
            print(f"{module}: passed in {time.monotonic() - started:.1f} s", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
