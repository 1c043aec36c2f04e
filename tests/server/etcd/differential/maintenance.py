"""The service Maintenance. members.py has MoveLeader."""
import hashlib

from .generate import INT64_MAX, UNKNOWN_ENUM


def status(pair, user=None):
    """Sizes and indexes differ between any two clusters, so only their presence counts."""
    def summary(response):
        numbers = response.keys() & {"dbSize", "dbSizeInUse", "leader", "raftIndex", "raftTerm", "raftAppliedIndex"}
        return {**response, **dict.fromkeys(numbers, "set")}

    pair.compare("Status", {}, *map(summary, pair.send("Status", {}, user)), user)


def snapshot(pair, user=None):
    def summary(responses):
        *parts, last = responses
        if "code" in last:
            return last
        file = b"".join(part["blob"] for part in parts)
        return {"bolt_magic": file[16:20], "whole_sectors": len(file) % 512 == 32, "checksum_matches": hashlib.sha256(file[:-32]).digest() == file[-32:],
                "remaining_at_end": parts[-1].get("remaining_bytes", 0), "checksum_is_a_message": len(parts[-1]["blob"]) == 32}

    pair.compare_stream("Snapshot", [{}], user, summary)


def maintenance_edges(pair):
    for member in range(3):
        pair.use(member)
        for key in (b"a", b"b", b"c", b"a"):
            pair.call("Put", key=key)
        pair.call("Compact", revision=pair.revision - 2, physical=True)
        status(pair)
        snapshot(pair)
        pair.call("Hash")
        pair.call("Defragment")
        # At the revision of a compaction etcd returns a hash that it stored before.
        for revision in (0, pair.revision, pair.revision - 1, pair.compacted - 1, pair.revision + 1, INT64_MAX, -1):
            pair.call("HashKV", revision=revision)
        for alarm in (0, 1, 2, UNKNOWN_ENUM) if pair.peer_has("Alarm", since=(3, 5, 0)) else ():
            pair.call("Alarm", action="GET", alarm=alarm)
            pair.call("Alarm", action="DEACTIVATE", alarm=alarm, memberID=member)
    # etcd 3.5 panics on an unknown action.
    pair.call("Alarm", action="ACTIVATE", alarm="NOSPACE", memberID=1)
    pair.etcd.call("Alarm", action="DEACTIVATE", alarm="NOSPACE", memberID=1)
    if pair.peer_has("Downgrade", since=(3, 5, 0)):
        for version in ("", "three", "3", "2.0", "9.9.9", "3.4"):
            pair.call("Downgrade", action="VALIDATE", version=version)
        for action in ("ENABLE", "CANCEL", UNKNOWN_ENUM):
            pair.call("Downgrade", action=action, version="2.0")
