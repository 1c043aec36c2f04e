"""Random requests for keys and leases, ordinary and at the edges."""
INT64_MAX, INT64_MIN = 2**63 - 1, -2**63
# At most twelve, because Go's sort keeps equal elements in order only up to that size.
KEYS = [b"\0", b"a", b"a\0", b"a/1", b"a/2", b"ab", b"b", b"b/1", b"c", b"\xff", b"\xff\xff"]
RANGE_ENDS = [b"a0", b"b0", b"z", b"\0\0", b"\xff\xff\xff"]
VALUES = [b"", b"1", b"2", b"10", b"\0", b"\xff\xfe", b"v" * 300]
LEASES = [1, 2, 3, INT64_MAX]
TTL = 36_000  # no lease expires during a run
UNKNOWN_ENUM = 9


def operations(txn):
    """(kind, request, depth) of all operations in all branches."""
    for operation in txn.get("success", []) + txn.get("failure", []):
        for kind, request in operation.items():
            yield kind, request, 1
            if kind == "request_txn":
                yield from ((inner_kind, inner, depth + 1) for inner_kind, inner, depth in operations(request))


def covers(keys, key):
    begin, end = keys.get("key", b""), keys.get("range_end", b"")
    return key >= begin and (end == b"\0" or key < end) if end else key == begin


def has_empty_range(request):
    """Whether a request, or any part of a transaction, names a range whose end is not after its start."""
    parts = [request, *(part for _, part, _ in operations(request))]
    parts += [compare for part in parts for compare in part.get("compare", [])]
    return any(part.get("range_end", b"") not in (b"", b"\0") and part["range_end"] <= part.get("key", b"") for part in parts)


def may_change_a_key_twice(txn):
    """Whether a put meets one of the deletes that etcd's check for duplicate keys can miss."""
    puts = [request.get("key", b"") for kind, request, _ in operations(txn) if kind == "request_put"]
    return any(covers(request, key) for kind, request, depth in operations(txn) for key in puts
               if kind == "request_delete_range" and (depth > 1 or request.get("range_end") == b"\0"))


class Requests:
    def __init__(self, pair):
        self.pair, self.random = pair, pair.random
        self.unknown_enums = True  # JSON requests have none
        self.nested = True

    def chance(self, probability):
        return self.random.random() < probability

    def flags(self, **probabilities):
        return {name: True for name, probability in probabilities.items() if self.chance(probability)}

    def enum(self, count):
        return UNKNOWN_ENUM if self.unknown_enums and self.chance(0.04) else self.random.randrange(count)

    def key(self):
        return b"" if self.chance(0.01) else self.random.choice(KEYS)

    def keys(self, ranges=0.6):
        """One key, or a range that may be open, empty or inverted."""
        if not self.chance(ranges):
            return {"key": self.key()}
        if self.chance(0.3):
            return {"key": self.random.choice(KEYS[:3]), "range_end": self.random.choice([b"\0", b"z"])}
        return {"key": self.key(), "range_end": self.random.choice(KEYS + RANGE_ENDS)}

    def readable_revision(self):
        return self.random.randint(max(self.pair.compacted, self.pair.revision - 30, 1), self.pair.revision)

    def revision(self):
        now, compacted = self.pair.revision, self.pair.compacted
        if self.chance(0.7):
            return self.readable_revision()
        return self.random.choice([0, 1, -1, compacted - 1, compacted, compacted + 1, now, now + 1, INT64_MAX, INT64_MIN])

    def lease(self):
        return self.random.choice([0, 99, -1]) if self.chance(0.1) else self.random.choice(LEASES)

    def range(self):
        request = {**self.keys(0.8), **self.flags(keys_only=0.2, count_only=0.1, serializable=0.3)}
        if self.chance(0.4):
            request["limit"] = self.random.choice([1, 1, 2, 3, 5, 11, -1, INT64_MAX, INT64_MIN])
        if self.chance(0.3):
            request["revision"] = self.revision()
        if self.chance(0.5):
            # etcd 3.5 panics on an unknown sort target.
            request.update(sort_order=self.enum(3), sort_target=self.random.randrange(5))
        for bound in ("min_mod_revision", "max_mod_revision", "min_create_revision", "max_create_revision"):
            if self.chance(0.1):
                request[bound] = self.revision()
        return request

    def put(self):
        request = {"key": self.key(), **self.flags(prev_kv=0.4, ignore_value=0.07, ignore_lease=0.07)}
        if self.chance(0.2 if "ignore_value" in request else 1):
            request["value"] = self.random.choice(VALUES)
        if self.chance(0.25):
            request["lease"] = self.lease()
        return request

    def delete(self):
        return {**self.keys(0.25), **self.flags(prev_kv=0.5)}

    def compare(self):
        operands = [("version", self.random.choice([0, 0, 1, 2, 3, -1, INT64_MAX])), ("create_revision", self.revision()),
                    ("mod_revision", self.revision()), ("value", self.random.choice(VALUES)), ("lease", self.random.choice([0, self.lease()]))]
        target = self.enum(5)
        name, operand = operands[target] if target < 5 and self.chance(0.9) else self.random.choice(operands)
        return {**self.keys(0.25), "target": target, "result": self.enum(4), **({name: operand} if self.chance(0.95) else {})}

    def operation(self, depth, writes):
        kind = self.random.choices(["range", "put", "delete", "txn", "none"], [40, 35 * writes, 15 * writes, 15 * (self.nested and depth < 4), 0.5])[0]
        if kind == "range":
            request = self.range()
            # The table of differences has the other revisions, and key_edges shows them.
            if request.get("revision", 0) < 0 or (writes and "revision" in request):
                request["revision"] = self.readable_revision()
            return {"request_range": request}
        if kind == "txn":
            return {"request_txn": self.branches(depth + 1, writes)}
        return {"request_put": self.put()} if kind == "put" else {"request_delete_range": self.delete()} if kind == "delete" else {}

    def branches(self, depth, writes):
        return {"compare": [self.compare() for _ in range(self.random.choice([0, 1, 1, 1, 2, 3]))],
                **{branch: [self.operation(depth, writes) for _ in range(self.random.choice([0, 1, 1, 2, 2, 4]))] for branch in ("success", "failure")}}

    def txn(self):
        candidates = (self.branches(1, writes=self.chance(0.75)) for _ in range(1000))
        return next(txn for txn in candidates if not may_change_a_key_twice(txn))

    def compaction(self):
        # Revision 0 is in the table of differences.
        return {"revision": self.revision() or -1, **self.flags(physical=0.5)}

    def lease_grant(self):
        return {"ID": self.random.choice(LEASES), "TTL": self.random.choice([TTL, TTL, TTL + 1, 9_000_000_001, INT64_MAX])}

    def write(self):
        """The name of a method and its request."""
        method = self.random.choices(["Put", "DeleteRange", "Txn", "LeaseGrant", "LeaseRevoke"], [40, 8, 40, 8, 3])[0]
        make = {"Put": self.put, "DeleteRange": self.delete, "Txn": self.txn, "LeaseGrant": self.lease_grant, "LeaseRevoke": lambda: {"ID": self.lease()}}
        return method, make[method]()

    def read(self):
        method = self.random.choices(["Range", "LeaseTimeToLive", "LeaseLeases"], [90, 8, 2])[0]
        return method, self.range() if method == "Range" else {"ID": self.lease(), **self.flags(keys=0.7)} if method == "LeaseTimeToLive" else {}
