#!/usr/bin/env python3
"""cost_test.py BIN_DIR: what ten small writes a second upload to a bucket in a minute, with and without a key."""
import struct
import time

from bucket import CREDENTIALS, Bucket, installed
from harness import encode, main
from real import BackupTest

SECONDS = 60
WRITES_PER_SECOND = 10


class CountingBucket(Bucket):
    def __init__(self, *arguments):
        self.uploads = []  # (path, body)
        super().__init__(*arguments)

    def answer(self, asked, body):
        if asked.command == "PUT":
            self.uploads.append((asked.path, body))
        super().answer(asked, body)


def log_bytes(segments):
    """The bytes of all entries in segments that are not encrypted, each entry once. The member's own metric counts whole pages."""
    rows = {}
    for file in segments:
        data, at = b"", 0
        while at < len(file):
            kind, size = struct.unpack_from("<II", file, at + 8)
            data += file[at + 32:at + 32 + size] if kind == 2 else b""
            at += 32 + size
        while data:
            size, index = struct.unpack_from("<I24xQ", data)
            rows[index], data = size, data[4 + size:]
    return sum(rows.values())


class CostTest(BackupTest):
    def test_small_writes_upload_at_most_three_times_their_bytes_in_the_log(self):
        bucket = CountingBucket(installed(), self.folder / "bucket")
        self.addCleanup(bucket.close)
        key = self.folder / "key"
        key.write_text("1" * 64)
        endpoint = ["--backup-endpoint", bucket.endpoint]
        clusters = {name: self.members(name, names=["n1"], flags=["--backup-to", f"s3://backups/{name}", *endpoint, *flags],
                                       environment=CREDENTIALS).serve()
                    for name, flags in (("plain", []), ("encrypted", ["--backup-key-file", key]))}
        began = time.monotonic()
        for number in range(SECONDS * WRITES_PER_SECOND):
            time.sleep(max(0, began + number / WRITES_PER_SECOND - time.monotonic()))  # the rate is the subject
            for cluster in clusters.values():
                cluster.call(0, "/v3/kv/put", {"key": encode("k"), "value": encode("v")})
        self.await_shipped("s3://backups/plain", clusters["plain"].revision(), *endpoint, environment=CREDENTIALS)
        self.await_shipped("s3://backups/encrypted", clusters["encrypted"].revision(), *endpoint, "--key-file", key, environment=CREDENTIALS)
        logged = log_bytes(body for path, body in bucket.uploads if "/plain/log-" in path)
        for name in clusters:
            uploads = [(path, len(body)) for path, body in bucket.uploads if f"/{name}/" in path]
            uploaded = sum(size for _, size in uploads)
            print(f"{name}: {logged} bytes in the log, {uploaded} bytes in {len(uploads)} uploads")
            # Merging uploads the entries once more, a few minutes later.
            self.assertLessEqual(uploaded + logged, 3 * logged)
            self.assertEqual(len({path for path, _ in uploads}), len(uploads), "a name was written twice")
            self.assertLess(len(uploads), 2 * (time.monotonic() - began) + 10)

    def test_renewals_share_an_upload(self):
        backup = self.folder / "backup"
        cluster = self.members("renewals", names=["n1"], flags=["--backup-to", backup]).serve()
        lease = cluster.call(0, "/v3/lease/grant", {"TTL": 600})["ID"]
        cluster.ctl("put", "k", "1")
        self.await_shipped(backup, cluster.revision())
        began, before = time.monotonic(), len(list(backup.glob("log-*")))
        for _ in range(80):
            cluster.call(0, "/v3/lease/keepalive", {"ID": lease})
            time.sleep(0.1)  # the rate is the subject
        cluster.ctl("put", "k", "2")
        self.await_shipped(backup, cluster.revision())
        self.assertIn(len(list(backup.glob("log-*"))) - before, range(1, 4 + int(time.monotonic() - began) // 6))


if __name__ == "__main__":
    main()
