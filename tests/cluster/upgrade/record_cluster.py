"""Records three killed members with their continuous backup, for stopped_cluster.py, and the messages between members."""
import collections
import json
import pathlib
import re
import secrets
import struct
import subprocess
from unittest import mock

import archives
from harness import TIMEOUT, Cluster, Network, wait_for
from harness.network import Connection
from state import LoginCluster, await_backup, await_equal_hashes, change, fill, put, read_history, read_state

BACKUP, KEY = "backup", "backup.key"
# The log stores the location, which must be absolute. This form names the cluster's folder wherever the archive is unpacked.
LOCATION = f"/proc/self/cwd/{BACKUP}"
BACKUP_FLAGS = ["--backup-to", LOCATION, "--backup-key-file", f"/proc/self/cwd/{KEY}"]
SESSION_SECONDS = 15  # the client's default
FRAME_HEADER, PEER_MESSAGE = struct.Struct("<IBBHQ"), 64  # conclave/protocol/frame.hpp
FRAME_BYTES_MAX = 600


def run(cluster: Cluster, program: str, *words: object) -> str:
    ran = subprocess.run([cluster.program(program), *map(str, words)], cwd=cluster.directory, capture_output=True, text=True, timeout=TIMEOUT)
    assert ran.returncode == 0, ran
    return ran.stdout + ran.stderr


def scheduler(cluster: LoginCluster, *words: str, given: tuple[str, ...] = ()) -> str:
    return run(cluster, "conclave-scheduler", *words, "--endpoints", cluster.endpoints(), *cluster.login_flags(), *given)


def stored_hashes(cluster: Cluster) -> list[str]:
    """The state hash that each stopped member gets from its checkpoint and its log."""
    return [re.findall(r"hash \d+ at index \d+", run(cluster, "conclaved", "--check", "--data-dir", member.directory))[0] for member in cluster.members]


def record_cluster(programs: str, archive: pathlib.Path) -> None:
    """The backup begins with the empty cluster, so its log has every command, from the first machine version on."""
    cluster = LoginCluster(programs, flags=[*BACKUP_FLAGS, "--preallocate-bytes", "1MiB"])
    cluster.start_options = {"cwd": cluster.directory}
    (cluster.directory / KEY).write_text(secrets.token_hex(32) + "\n")
    with cluster:
        first = put(cluster, "first", "x")
        await_backup(cluster, first, BACKUP, "--key-file", KEY)
        oldest = fill(cluster)
        has_scheduler = pathlib.Path(cluster.program("conclave-scheduler")).exists()
        if has_scheduler:
            scheduler(cluster, "submit", given=("--id", "report", "--", "true"))
            scheduler(cluster, "schedule", "add", "leap-day", given=("--cron", "0 0 29 2 *", "--", "true"))
        earlier = read_state(cluster)
        for member in cluster.members:  # a graceful stop writes a checkpoint
            assert member.stop() == 0
            member.start()
        cluster.log_in()

        sessions_end = cluster[0].metrics()["conclave_cluster_time_seconds"] + SESSION_SECONDS
        change(cluster, 2)
        settings = cluster.directory / "settings.toml"
        settings.write_text(f"{settings.read_text()}backup-to = {json.dumps(LOCATION)}\n")
        cluster.ctl("cluster", "apply", settings)
        put(cluster, "last", "x")
        state, history, status = read_state(cluster), read_history(cluster, oldest), cluster.statuses()[0]
        await_backup(cluster, state["revision"], BACKUP, "--key-file", KEY)
        await_equal_hashes(cluster)
        assert not any(member.metrics()["conclave_checkpoints_total"] for member in cluster.members), "a checkpoint has left no log to replay"
        # A leader of 0.1.0 can take an entry that it has not flushed yet for a compacted one.
        assert not any("backup begins anew" in member.log() for member in cluster.members), "the backup has a gap; record again"
        cluster.kill()
        archives.pack(archive, cluster.directory, [*cluster.names, BACKUP, KEY], {
            "ports": [[member.client, member.peer, member.http] for member in cluster.members], "list_option": cluster.list_option,
            "cluster_id": status["cluster_id"], "timeline_id": status.get("timeline_id", 0), "hashes": stored_hashes(cluster),
            "state": state, "history": history, "earlier": earlier, "first_revision": first, "sessions_end": sessions_end,
            "has_scheduler": has_scheduler})


def frames_of(stream: bytes) -> list[bytes]:
    frames, at = [], 0
    while at + FRAME_HEADER.size <= len(stream):
        length, kind, *_ = FRAME_HEADER.unpack_from(stream, at)
        end = at + FRAME_HEADER.size + length
        if kind == PEER_MESSAGE and end <= len(stream):
            frames.append(stream[at:end])
        at = end
    return frames


def shape_of(frame: bytes) -> tuple[int, bytes]:
    """The kind of a message, and the vtable of its body, which says which fields it has."""
    def target(at: int) -> int:
        return at + struct.unpack_from("<I", head, at)[0]

    def vtable(table: int) -> bytes:
        at = table - struct.unpack_from("<i", head, table)[0]
        return head[at:at + struct.unpack_from("<H", head, at)[0]]

    has_tail = FRAME_HEADER.unpack_from(frame)[2]
    head = frame[FRAME_HEADER.size + 8 * has_tail:]
    root = target(0)
    kind, body = struct.unpack_from("<HH", vtable(root), 4)
    return head[root + kind], vtable(target(root + body))


def record_messages(programs: str, file: pathlib.Path) -> None:
    """Writes one frame of each shape, in hexadecimal, for tests/server/codec/recorded_peer_test.cpp."""
    class RelayedCluster(LoginCluster):
        def member_list(self, *_: object) -> str:
            return ",".join(f"{name}={address}" for name, address in relays.items())

    cluster = RelayedCluster(programs)
    streams: dict[Connection, bytearray] = collections.defaultdict(bytearray)
    with Network() as network, mock.patch.object(Connection, "note_request", lambda connection, data: streams[connection].extend(data)):
        relays = {member.name: network.relay(member.name, member.peer) for member in cluster.members}
        with cluster:
            fill(cluster)
            for leader in range(2):
                cluster.move_leader(leader)
                for member in cluster.members:
                    cluster.call(member, "/v3/lease/timetolive", {"ID": 101})
                    cluster.ctl("put", "k", "v", endpoints=member.endpoint)
                    cluster.ctl("get", "k", endpoints=member.endpoint)
                cluster.kill(leader)
                wait_for("another leader", lambda: cluster.leader() is not None)
                cluster.start(leader)
    frames = [frame for stream in streams.values() for frame in frames_of(bytes(stream)) if len(frame) <= FRAME_BYTES_MAX]
    assert frames, "the relays have seen no message"
    file.write_text("".join(f"{frame.hex()}\n" for _, frame in sorted({shape_of(frame): frame for frame in frames}.items())))
