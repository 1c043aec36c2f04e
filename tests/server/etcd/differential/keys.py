"""The service KV."""
from .generate import KEYS, UNKNOWN_ENUM, Requests
from .pair import ALL_KEYS

KIB, MIB = 1 << 10, 1 << 20


def put(key, **fields):
    return {"request_put": {"key": key, **fields}}


def get(key, **fields):
    return {"request_range": {"key": key, **fields}}


def delete(key, **fields):
    return {"request_delete_range": {"key": key, **fields}}


def nested(*operations):
    return {"request_txn": {"success": list(operations)}}


def random_keys(pair):
    requests = Requests(pair)
    for _ in range(1200):
        pair.wander()
        in_json = requests.chance(0.15)
        requests.unknown_enums = not in_json
        if requests.chance(0.02):
            pair.call("Compact", in_json=in_json, **requests.compaction())
        elif requests.chance(0.02):
            pair.compare_stream("LeaseKeepAlive", [{"ID": requests.lease()} for _ in range(pair.random.randrange(4))])
        else:
            method, request = requests.write() if requests.chance(0.55) else requests.read()
            pair.call(method, in_json=in_json, **request)
    pair.call("Range", **ALL_KEYS)


def fresh_store(pair):
    """Runs first, before any write or compaction."""
    for revision in (0, 1, 2, -1):
        pair.call("Range", revision=revision, **ALL_KEYS)
    pair.call("DeleteRange", **ALL_KEYS)
    pair.call("Txn")
    pair.call("HashKV")
    for revision in (-1, 2, 0, 0, 1, 1):
        pair.call("Compact", revision=revision)


def key_edges(pair):
    for key, value in [(b"a", b"3"), (b"b", b"2"), (b"c", b"1")]:
        pair.call("Put", key=key, value=value)
    pair.call("Put", key=b"none", ignore_value=True, lease=99)
    pair.call("Range", sort_target="VALUE", limit=1, **ALL_KEYS)
    pair.call("Range", in_json=True, sort_order=UNKNOWN_ENUM, **ALL_KEYS)
    pair.call("Txn", success=[get(b"a", revision=-5)])
    pair.call("Txn", success=[get(b"a"), delete(b"none"), nested(get(b"b"), delete(b"b")), get(b"b"), put(b"b2")])
    for failure in ([put(b"a"), put(b"a")], [put(b"none"), delete(b"none")], [nested(delete(b"a")), nested(put(b"a"))], [nested(put(b"a")), put(b"a")]):
        pair.call("Txn", failure=failure)
    pair.call("Txn", success=[delete(b"x", range_end=b"\0"), put(b"y")])
    # Only one of the two accepts each of these.
    pair.call("Txn", success=[delete(b"x", range_end=b"\0"), put(b"y")])
    pair.call("Txn", success=[nested(put(b"a")), nested(delete(b"a"))])
    pair.call("Txn", success=[put(b"a")], failure=[get(b"a", revision=pair.revision + 1)])


def size_limits(pair):
    def puts(count, prefix=b"k"):
        return [put(b"%s%d" % (prefix, i)) for i in range(count)]

    for count in (128, 129):
        pair.call("Txn", success=puts(count), failure=puts(count))
        pair.call("Txn", compare=[{"key": b"a"}] * count)
        pair.call("Txn", success=[get(b"k1", min_mod_revision=1)] * count)
        pair.call("Txn", success=[get(b"k1", count_only=True)] * count)
        pair.call("Txn", success=[nested(*puts(count - 1))])
    pair.call("Txn", success=[nested(*puts(70)), nested(*puts(70, b"l"))])
    pair.call("Txn", success=[{"request_txn": {"compare": [{"key": b"a"}] * 70}}] * 2)
    pair.call("Txn", success=[nested(nested(nested(put(b"a"))))])
    pair.call("Txn", success=[nested(nested(nested(nested(put(b"a")))))])
    for size in (32 * KIB, 32 * KIB + 1):
        pair.call("Put", key=b"k" * size)
        pair.call("Range", key=b"k" * size)
        pair.call("DeleteRange", key=b"a", range_end=b"k" * size)
    for size in (1536 * KIB - 100, 1536 * KIB, 1536 * KIB + 1, 1900 * KIB, 2 * MIB):
        pair.call("Put", key=b"a", value=b"v" * size, prev_kv=True)
    for size in (760 * KIB, 900 * KIB):
        pair.call("Txn", success=[put(b"a", value=b"v" * size), put(b"b", value=b"v" * size)])
    pair.call("Put", in_json=True, key=b"c", value=b"v" * MIB)
    pair.call("Range", **ALL_KEYS)


def streamed_range(client, request):
    """The keys of all parts, with the other fields of the last part."""
    stream = client.open("RangeStream")
    stream.send(request)
    *parts, end = stream.receive_all()
    if "code" in end:
        return end
    kvs = [kv for part in parts for kv in part["range_response"].get("kvs", [])]
    return {**parts[-1]["range_response"], **({"kvs": kvs} if kvs else {})}


def range_streams(pair):
    """etcd 3.5 has no RangeStream. Its parts must add up to the response of Range."""
    requests = Requests(pair)
    for key in KEYS:
        pair.call("Put", key=key, value=b"v" * (600 * KIB if key.startswith(b"a") else 1))
    for _ in range(25):
        pair.wander()
        request = {name: value for name, value in requests.range().items() if not name.startswith(("sort_", "min_", "max_"))}
        pair.compare("RangeStream", request, pair.etcd.client.call("Range", request), streamed_range(pair.conclave.client, request))
