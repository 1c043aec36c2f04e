"""The service Lease. random_keys has the ordinary requests."""
from .generate import INT64_MIN, TTL
from .pair import ALL_KEYS


def lease_edges(pair):
    pair.call("LeaseGrant", ID=8, TTL=9_000_000_000)
    pair.call("LeaseGrant", ID=8, TTL=9_000_000_001)

    granted = pair.send("LeaseGrant", {"TTL": TTL})
    pair.compare("LeaseGrant", {"TTL": TTL}, *({**response, "ID": response.get("ID", 0) > 0} for response in granted))
    for side, response in zip(pair.sides, granted):
        side.call("LeaseRevoke", ID=response["ID"])

    for member, lease in enumerate((-1, -5, INT64_MIN)):
        pair.use(member)
        pair.call("LeaseGrant", ID=lease, TTL=TTL)
        pair.call("Put", key=b"a", lease=lease)
        pair.call("Range", in_json=True, **ALL_KEYS)
        for result in range(4):
            for operand in (lease, 0):
                pair.call("Txn", compare=[{"key": b"a", "target": "LEASE", "result": result, "lease": operand}])
        pair.call("LeaseTimeToLive", ID=lease, keys=True)
        pair.call("LeaseLeases")
        pair.compare_stream("LeaseKeepAlive", [{"ID": lease}, {"ID": 0}, {"ID": 8}])
        pair.call("LeaseRevoke", ID=lease)
        pair.call("Range", **ALL_KEYS)

    # These come last, because they may expire at any moment.
    for lease, ttl in enumerate((INT64_MIN, -1, 0, 1, 2, 3), start=70):
        pair.call("LeaseGrant", ID=lease, TTL=ttl)
