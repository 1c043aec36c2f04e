#!/usr/bin/env python3
"""minio_test.py BIN_DIR [NAMES OF TESTS]: the bucket client, a backup and a restore against a real S3 server.

Without MinIO, the cases that do not depend on it run against the stand-in.
"""
from harness import cannot_run, main, wait_for
from minio_server import CREDENTIALS, NO_MINIO, s3_server
from probe import ArchiveError, Probe, isolate_environment
from real import BackupTest


class MinioTest(BackupTest):
    @classmethod
    def setUpClass(cls):
        cls.endpoint, cls.minio = cls.enterClassContext(s3_server())

    def require_minio(self):
        if self.minio is None:
            cannot_run(NO_MINIO)

    def archive(self, place, environment=CREDENTIALS):
        archive = Probe(self.programs, place, self.endpoint, environment)
        self.addCleanup(archive.close)
        return archive

    def check_all_calls(self, archive):
        self.assertEqual(archive.list(), [])
        for name, text in (("a", "12"), ("empty", ""), ("large", "x" * (3 << 20))):
            archive.put(name, text)
            self.assertEqual(archive.get(name), text)
        self.assertEqual(archive.list(after="a"), [("empty", 0), ("large", 3 << 20)])
        for name in ("empty", "large", "never there"):
            archive.remove(name)
        self.assertEqual(archive.list(), [("a", 2)])
        with self.assertRaisesRegex(ArchiveError, "^key not found"):
            archive.get("large")

    def test_odd_prefixes_work(self):
        for prefix in ("R&D/prod", "R&D", "it's", "/lead", "a//b//", 'a<b>"c"', "&amp;", " a+b=c*ü~%20?#", "k=v;x:y@z,(1)!$[]"):
            with self.subTest(prefix):
                self.check_all_calls(self.archive(f"s3://backups/{prefix}"))
                self.assertEqual(self.archive(f"s3://backups/{prefix}").list(), [("a", 2)])

    def test_a_dotted_bucket_with_object_lock_works_without_a_prefix(self):
        self.require_minio()
        self.minio.make_bucket("locked.example.org", object_lock=True)
        self.check_all_calls(self.archive("s3://locked.example.org"))

    def test_a_listing_has_more_than_one_page(self):
        self.require_minio()
        archive = self.archive("s3://backups/many&more")
        files = [(f"log-{number:04}", 1) for number in range(1050)]
        for name, _ in files:
            archive.put(name, "x")
        self.assertEqual(archive.list(), files)
        self.assertEqual(archive.list("log-", "log-0009"), files[10:])
        self.assertEqual(archive.list("log-104"), files[1040:])

    def test_refusals_say_what_is_wrong(self):
        self.require_minio()
        for place, changed, message in [("s3://backups/p", {"AWS_SECRET_ACCESS_KEY": "wrong"}, "403 SignatureDoesNotMatch: The request signature"),
                                        ("s3://backups/p", {"AWS_ACCESS_KEY_ID": "nobody"}, "403 InvalidAccessKeyId: "),
                                        ("s3://backups/p", {"AWS_REGION": "us-west-2"}, "set AWS_REGION=eu-north-1"),
                                        ("s3://mistyped/p", {}, "404 NoSuchBucket: ")]:
            archive = self.archive(place, {**CREDENTIALS, **changed})
            for call in (("list",), ("put", "a", "1"), ("get", "a")):
                with self.subTest(message, call=call), self.assertRaisesRegex(ArchiveError, message):
                    archive.call(*call)

    def test_a_role_is_assumed_at_the_server_s_own_sts(self):
        self.require_minio()
        config = self.folder / "config"
        config.write_text("[default]\nrole_arn = arn:minio:iam:::role/backup\nsource_profile = default\n"
                          + "".join(f"{name.removeprefix('AWS_') if name == 'AWS_REGION' else name} = {value}\n" for name, value in CREDENTIALS.items()))
        self.check_all_calls(self.archive("s3://backups/role", {"AWS_CONFIG_FILE": str(config), "AWS_ENDPOINT_URL_STS": self.endpoint}))

    def test_a_cluster_is_backed_up_and_restored(self):
        place, flags = "s3://backups//R&D/it's", ("--backup-endpoint", self.endpoint)
        old = self.members("old", flags=["--backup-to", place, *flags], environment=CREDENTIALS).serve()
        self.await_shipped(place, 0, *flags, environment=CREDENTIALS)
        for number in range(20):
            old.ctl("put", f"w/{number}", number)
        keys = old.keys("w")
        self.await_shipped(place, old.revision(), *flags, environment=CREDENTIALS)
        old.kill()

        if self.minio is not None:
            wrong = self.members("wrong", names=["one"], token="wrong", environment={**CREDENTIALS, "AWS_SECRET_ACCESS_KEY": "wrong"})
            self.assertIn("SignatureDoesNotMatch", self.restore(place, wrong, *flags, code=1).stderr)
        new = self.members("new", names=["one"], token="after", environment=CREDENTIALS)
        self.restore(place, new, *flags)
        self.assertEqual(new.serve().keys("w"), keys)

    def test_a_backup_that_the_options_move_leaves_its_new_address(self):
        places, flags = ["s3://backups/first", "s3://backups/second", str(self.folder / "third")], ("--backup-endpoint", self.endpoint)
        cluster = self.members("moving", names=["one"], environment=CREDENTIALS)
        for place in places:
            cluster.flags = ["--backup-to", place, *flags]
            cluster.serve()
            wait_for("the membership records the location",
                     lambda: "members names=" in cluster["one"].output().partition("backup has a new copy")[2])
            cluster.kill()
        for old, new in zip(places, places[1:]):
            archive = self.archive(old)
            marks = [name for name, _ in archive.list() if name.endswith("discontinued")]
            self.assertEqual([archive.get(mark) for mark in marks], [new])


if __name__ == "__main__":
    isolate_environment()
    main()
