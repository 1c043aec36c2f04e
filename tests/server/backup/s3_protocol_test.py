#!/usr/bin/env python3
"""s3_protocol_test.py BIN_DIR [NAMES OF TESTS]: how the bucket client treats responses that are wrong, transient or not from S3."""
import base64
import concurrent.futures
import hashlib
import ssl
import time

from bucket import CREDENTIALS
from harness import Certificates, main, wait_for
from probe import ArchiveError, Probe
from real import BackupTest
from scripted_aws import CUT, DROP, HANG, WEB_PAGE, ScriptedAws, error, listing

KEYS = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}
CALLS = [("list",), ("put", "a", "1"), ("get", "a"), ("remove", "a")]


def pauses(requests):
    return [later.time - earlier.time for earlier, later in zip(requests, requests[1:])]


def side_by_side(check, cases):
    """These checks mostly wait."""
    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        list(pool.map(check, cases))


class S3ProtocolTest(BackupTest):
    def server(self, **how):
        server = ScriptedAws(**how)
        self.addCleanup(server.close)
        return server

    def archive(self, server, place="s3://backups/p", **environment):
        archive = Probe(self.programs, place, server.url, {**KEYS, **environment})
        self.addCleanup(archive.close)
        return archive

    def test_keys_in_a_listing_are_decoded(self):
        server = self.server()
        for prefix in ("R&D/prod", "it's", 'a<b>"c"', "&amp;", " a+b=c*ü%20?#"):
            with self.subTest(prefix):
                archive = self.archive(server, f"s3://backups/{prefix}")
                archive.put("a", "12")
                self.assertEqual(server.objects[f"{prefix}/a"], b"12")
                self.assertEqual(archive.list(), [("a", 2)])

    def test_repeated_slashes_are_dropped_unless_a_backup_exists_with_them(self):
        server = self.server()
        self.archive(server, "s3://backups//new//x").put("a", "1")
        self.assertEqual(list(server.objects), ["new/x/a"])
        self.assertEqual(self.archive(server, "s3://backups//new//x").list(), [("a", 1)])
        server.objects["/old/a"] = b"old"
        archive = self.archive(server, "s3://backups//old")
        archive.put("b", "2")
        self.assertEqual((archive.get("a"), server.objects["/old/b"]), ("old", b"2"))

    def test_a_listing_has_all_pages_and_only_this_backup(self):
        for version in (1, 2):
            with self.subTest(version=version):
                server = self.server()
                server.page_size, server.list_version = 3, version
                names = [f"log-{number:02}" for number in range(10)]
                server.objects = {f"p/{name}": b"" for name in ["", "copy", "nested/log-00", *names]} | {"pp/other": b""}
                archive = self.archive(server)
                self.assertEqual([name for name, _ in archive.list()], ["copy", *names])
                self.assertEqual([name for name, _ in archive.list("log-", "log-04")], names[5:])

    def test_folders_are_listed_whether_or_not_the_server_groups_their_keys(self):
        server = self.server()
        grouped = listing({"p/c-file": 1}, True, "next")[1].replace("<Contents>", "<CommonPrefixes><Prefix>p/c-1/</Prefix></CommonPrefixes><Contents>")
        server.script += [(200, grouped, {}), listing({"p/c-2/a": 1, "p/c-2/b/c": 1})]
        self.assertEqual(self.archive(server).call("folders", "c-").split(), ["c-1", "c-2"])

    def test_an_empty_page_does_not_end_a_listing(self):
        server = self.server()
        server.script += [listing({}, True, "a&b+="), listing({"p/a": 1})]
        self.assertEqual(self.archive(server).list(), [("a", 1)])
        self.assertEqual(server.requests[1].parameters["continuation-token"], "a&b+=")

    def test_every_character_of_a_prefix_or_token_is_signed_as_it_is_sent(self):
        server = self.server()
        server.page_size = 1
        prefix = bytes(range(32, 127)).decode() + "ü%2B"
        archive = self.archive(server, f"s3://backups/{prefix}", **CREDENTIALS, AWS_SESSION_TOKEN="a+b/c=")
        for name in ("a+", "b"):
            archive.put(name, "1")
        self.assertEqual(archive.list(after="+"), [("a+", 1), ("b", 1)])
        self.assertEqual(archive.get("a+"), "1")
        archive.remove("a+")
        self.assertEqual([request.has_valid_signature for request in server.requests], [True] * 6)

    def test_the_version_of_an_object_is_its_etag_or_else_its_time(self):
        server = self.server()
        modified = "<LastModified>2026-03-01T12:30:05Z</LastModified>"
        for page, fields in ((listing({"p/a": 1}, True, "next"), modified + "<ETag>&quot;5f&quot;</ETag>"), (listing({"p/b": 1}), modified)):
            server.script.append((200, page[1].replace("<Size>", fields + "<Size>"), {}))
        self.assertEqual(self.archive(server).call("versions").split(), ["a", '"5f"', "b", "2026-03-01T12:30:05Z"])

    def test_an_incomplete_listing_is_an_error(self):
        server = self.server()
        archive = self.archive(server)
        whole = listing({"p/a": 1, "p/b": 2})[1]
        bodies = ["", "{}", WEB_PAGE[1], "<ListAllMyBucketsResult/>", "<ListBucketResult/>", error(200, "InternalError")[1],
                  whole.replace("<Size>1</Size>", ""), whole.replace("<Size>1", "<Size>-1"), whole.replace("p/a", "q/a"),
                  listing({"p/a": 1}, True)[1], listing({}, True)[1], listing({}, True, "always the same")[1]]
        for body in bodies + [whole[:length] for length in range(len(whole))]:
            server.always = 200, body, {}
            with self.subTest(body), self.assertRaisesRegex(ArchiveError, "cannot list s3://backups/p: "):
                archive.list()

    def test_a_web_page_is_no_success(self):
        server = self.server()
        server.always = WEB_PAGE
        archive = self.archive(server)
        for call in CALLS:
            with self.subTest(call), self.assertRaisesRegex(ArchiveError, "check that the endpoint is an S3 API"):
                archive.call(*call)

    def test_an_upload_without_an_etag_is_read_back(self):
        server = self.server()
        archive = self.archive(server)
        server.script += [lambda request: (*server.s3(request)[:2], {})]
        archive.put("stored", "1")
        server.always = 200, "", {}
        with self.assertRaisesRegex(ArchiveError, "did not store it"):
            archive.put("lost", "1")

    def test_an_upload_has_its_md5_and_takes_one_request(self):
        server = self.server()
        archive = self.archive(server)
        for text in ("", "content", "x" * (3 << 20)):
            server.requests.clear()
            server.script += [(200, "", {"ETag": '"not the MD5, as with SSE-KMS"'})] if text == "content" else []
            archive.put(f"a{len(text)}", text)
            request, = server.requests
            self.assertEqual(request.body, text.encode())
            self.assertEqual(base64.b64decode(request.headers["Content-MD5"]), hashlib.md5(text.encode()).digest())

    def test_only_no_such_key_means_that_a_file_is_missing(self):
        server = self.server()
        archive = self.archive(server)
        with self.assertRaisesRegex(ArchiveError, "^key not found: .*s3://backups/p/a"):
            archive.get("a")
        for server.always in (error(404, "NoSuchBucket"), (404, WEB_PAGE[1], {})):
            for call in CALLS:
                with self.assertRaisesRegex(ArchiveError, "^io error: .*404"):
                    archive.call(*call)
        server.always = error(404, "NoSuchKey")
        archive.remove("a")

    def test_transient_failures_are_retried(self):
        def check(fault):
            server = self.server()
            archive = self.archive(server)
            server.objects["p/a"] = b"0"
            for call, result in zip(CALLS, ["a\t1\t", "", "1", ""]):
                server.requests.clear()
                server.script += [fault]
                self.assertEqual(archive.call(*call), result, fault)
                self.assertEqual(len(server.requests), 2, fault)
                if call[0] == "put":
                    self.assertGreaterEqual(pauses(server.requests)[0], 1, fault)

        side_by_side(check, [error(500, "InternalError"), error(503, "SlowDown"), error(429, "TooManyRequests"), error(400, "RequestTimeout"),
                             (502, WEB_PAGE[1], {}), (504, "", {}), DROP, CUT])

    def test_retries_end_with_the_cause(self):
        def busy():
            server = self.server()
            server.always = error(503, "SlowDown", "Please reduce your request rate.")
            with self.assertRaisesRegex(ArchiveError, r"503 SlowDown: Please reduce your request rate. \(6 attempts\)"):
                self.archive(server).get("a")
            for pause, least in zip(pauses(server.requests), (0.15, 0.3, 0.6, 1.2, 2.4), strict=True):
                self.assertGreaterEqual(pause, least)

        def hanging():
            server = self.server()
            server.always = HANG
            began = time.monotonic()
            with self.assertRaisesRegex(ArchiveError, "^io error: .*did not respond for 10 s"):
                self.archive(server).put("a", "1")
            self.assertLess(time.monotonic() - began, 27)

        def told_to_wait():
            server = self.server()
            server.script += [error(429, "SlowDown", headers={"Retry-After": 2})]
            self.archive(server).list()
            self.assertGreaterEqual(pauses(server.requests)[0], 2)

        side_by_side(lambda check: check(), [busy, hanging, told_to_wait])

    def test_a_shutdown_ends_a_request_and_a_pause(self):
        for fault in (HANG, error(503, "SlowDown", headers={"Retry-After": 4})):
            server = self.server()
            server.always = fault
            archive = self.archive(server)
            archive.send("get", "a")
            wait_for("a request", lambda server=server: server.requests)
            archive.process.terminate()
            with self.assertRaisesRegex(ArchiveError, "^shutting down"):
                archive.result()
            self.assertLess(time.monotonic() - server.requests[0].time, 3.5)

    def test_no_name_is_written_twice_in_a_second(self):
        server = self.server()
        archive = self.archive(server)
        for name in "aba":
            archive.put(name, "1")
        self.assertGreaterEqual(sum(pauses(server.requests)), 1)

    def test_a_refusal_is_not_retried_and_shows_the_message(self):
        server = self.server()
        server.always = error(403, "AccessDenied", "R&D may\nnot write", {"x-amz-bucket-region": "us-east-1"})
        with self.assertRaisesRegex(ArchiveError, "s3://backups/p/a: .* 403 AccessDenied: R&D may not write; the bucket is in region us-east-1$"):
            self.archive(server).put("a", "1")
        self.assertEqual(len(server.requests), 1)

    def test_a_redirect_is_not_followed_and_names_the_region(self):
        server, other = self.server(), self.server()
        archive = self.archive(server)
        server.always = error(301, "PermanentRedirect", "Use the specified endpoint.", {"x-amz-bucket-region": "eu-west-1", "Location": other.url})
        with self.assertRaisesRegex(ArchiveError, "Use the specified endpoint.*set AWS_REGION=eu-west-1"):
            archive.list()
        server.always = 307, "", {"Location": f"{other.url}/backups/p/a"}
        with self.assertRaisesRegex(ArchiveError, "redirects are not followed"):
            archive.put("a", "1")
        self.assertEqual(other.requests, [])

    def test_a_private_certificate_needs_aws_ca_bundle(self):
        certificates = Certificates(self.folder, "bucket")
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificates.certificate("bucket"), certificates.key("bucket"))
        server = self.server(tls=tls)
        with self.assertRaisesRegex(ArchiveError, "certificate.*AWS_CA_BUNDLE"):
            self.archive(server).list()
        self.assertEqual(self.archive(server, AWS_CA_BUNDLE=certificates.ca).list(), [])


if __name__ == "__main__":
    main()
