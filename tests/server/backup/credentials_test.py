#!/usr/bin/env python3
"""credentials_test.py BIN_DIR [NAMES OF TESTS]: where the bucket client finds credentials, and when it renews them."""
import datetime
import itertools
import json
import os
import time

from harness import main, wait_for
from probe import ArchiveError, Probe
from real import BackupTest
from scripted_aws import WEB_PAGE, ScriptedAws, error

ROLE = "arn:aws:iam::123456789012:role/backup"


def keys(name):
    return f"aws_access_key_id = {name}\naws_secret_access_key = secret\n"


def in_seconds(seconds):
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)).isoformat()


class CredentialsTest(BackupTest):
    def setUp(self):
        super().setUp()
        self.s3, self.sts = ScriptedAws(), ScriptedAws()
        self.addCleanup(self.s3.close)
        self.addCleanup(self.sts.close)
        self.issued, self.lifetime, self.sts.always = itertools.count(1), 3600, self.issue
        (self.folder / ".aws").mkdir()
        self.token = self.folder / "token"
        self.token.write_text("a+b/c=\n")
        self.web_identity = {"AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token), "AWS_ROLE_ARN": ROLE}

    def issue(self, request):
        action, number = request.parameters["Action"], next(self.issued)
        return 200, (f'<{action}Response xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><{action}Result><Credentials>'
                     f"<AccessKeyId>sts{number}</AccessKeyId><SecretAccessKey>secret</SecretAccessKey><SessionToken>token{number}</SessionToken>"
                     f"<Expiration>{in_seconds(self.lifetime)}</Expiration></Credentials></{action}Result></{action}Response>"), {}

    def archive(self, config="", credentials="", **environment):
        (self.folder / ".aws/config").write_text(config)
        (self.folder / ".aws/credentials").write_text(credentials)
        archive = Probe(self.programs, "s3://backups/p", "",
                        {"HOME": str(self.folder), "AWS_ENDPOINT_URL_S3": self.s3.url, "AWS_ENDPOINT_URL_STS": self.sts.url, **environment})
        self.addCleanup(archive.close)
        return archive

    def signed(self, archive):
        """The request of a listing."""
        archive.list()
        return self.s3.requests[-1]

    def program(self, script, name="get credentials"):
        """The setting that runs a shell script."""
        path = self.folder / name
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)
        return f'credential_process = "{path}"'

    def printing(self, **fields):
        return "echo '" + json.dumps({"Version": 1, "AccessKeyId": "process", "SecretAccessKey": "secret", **fields}) + "'"

    def test_the_files_have_the_syntax_that_aws_accepts(self):
        for text in ["[default]\nAWS_ACCESS_KEY_ID=id\nAws_Secret_Access_Key=secret", "[default]\naws_access_key_id: id\naws_secret_access_key : a=b",
                     "[default] # comment\n" + keys("id"), "; comment\n\n[default]\n# aws_access_key_id = old\n" + keys("id"),
                     "\ufeff[default]\r\n" + keys("id").replace("\n", "\r\n"), "[default]\n  aws_access_key_id = id\n  aws_secret_access_key = s\n",
                     "[default]\ns3 =\n  aws_access_key_id = nested\n" + keys("id"), "[DEFAULT]\n" + keys("id") + "[default]\n"]:
            for file in ("config", "credentials"):
                with self.subTest(text, file=file):
                    self.assertEqual(self.signed(self.archive(**{file: text})).key_id, "id")

    def test_a_profile_gives_keys_token_and_region(self):
        settings = keys("id") + "aws_session_token = token\nregion = eu-west-1\n"
        for how in [{"config": "[profile default]\n" + settings}, {"credentials": "[default]\n" + settings, "config": "[default]\nregion = other"},
                    {"config": f"[default]\n{keys('other')}[profile  'a b']\n{settings}", "AWS_PROFILE": "a b"},
                    {"credentials": "[backup]\n" + settings, "AWS_DEFAULT_PROFILE": "backup"}]:
            with self.subTest(how):
                request = self.signed(self.archive(**how))
                self.assertEqual((request.key_id, request.headers["x-amz-security-token"], request.region), ("id", "token", "eu-west-1"))

    def test_sources_are_tried_in_the_order_of_botocore(self):
        process = self.program(self.printing()) + "\n"
        how = {"config": f"[default]\n{keys('config')}"}
        self.assertEqual(self.signed(self.archive(**how)).key_id, "config")
        how["config"] += process
        self.assertEqual(self.signed(self.archive(**how)).key_id, "process")
        how["credentials"] = "[default]\n" + keys("file")
        self.assertEqual(self.signed(self.archive(**how)).key_id, "file")
        how |= self.web_identity
        self.assertEqual(self.signed(self.archive(**how)).key_id, "sts1")
        how["config"] += f"role_arn = {ROLE}\nsource_profile = default\n"
        self.assertEqual(self.signed(self.archive(**how)).key_id, "sts2")
        self.assertEqual((self.sts.requests[-1].parameters["Action"], self.sts.requests[-1].key_id), ("AssumeRole", "file"))
        how |= {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "secret"}
        self.assertEqual(self.signed(self.archive(**how)).key_id, "variable")

    def test_a_changed_file_is_used_from_the_next_request_on(self):
        archive = self.archive(credentials="[default]\n" + keys("old"))
        self.assertEqual(self.signed(archive).key_id, "old")
        (self.folder / ".aws/credentials").write_text("[default]\n" + keys("new"))
        self.assertEqual(self.signed(archive).key_id, "new")

    def test_wrong_settings_are_named_and_send_nothing_to_the_bucket(self):
        role = f"[default]\nrole_arn = {ROLE}\n"
        for how, message in [
                ({}, "no credentials: .*profile default .*/.aws/credentials"),
                ({"AWS_PROFILE": "typo", "credentials": "[default]\n" + keys("id")}, "profile typo does not exist"),
                ({"AWS_ACCESS_KEY_ID": "id", "credentials": "[default]\n" + keys("id")}, "AWS_SECRET_ACCESS_KEY is not"),
                ({"credentials": "[default]\naws_access_key_id = id\n"}, "no aws_secret_access_key"),
                ({"credentials": keys("id")}, "/.aws/credentials:1: "),
                ({"credentials": f"[default]\n{keys('id')}aws_session_token = a\n  b: c\n"}, "line break"),
                ({"AWS_CONFIG_FILE": str(self.folder)}, "AWS_CONFIG_FILE: .*Is a directory"),
                ({"config": "[default]\nregion = eu-west-1 # Ireland\n"}, "is not a region"),
                ({"config": "[default]\nsso_session = corp\n"}, "SSO"),
                ({"config": role}, "source_profile and credential_source"),
                ({"config": role + "source_profile = typo\n"}, "typo of profile default does not exist"),
                ({"config": role + "source_profile = default\n"}, "loop"),
                ({"config": role + "source_profile = default\nmfa_serial = 1\n" + keys("id")}, "mfa_serial"),
                ({"config": role + "credential_source = Environment\n"}, "has no credentials"),
                ({"AWS_WEB_IDENTITY_TOKEN_FILE": str(self.token)}, "AWS_ROLE_ARN"),
                ({**self.web_identity, "AWS_WEB_IDENTITY_TOKEN_FILE": str(self.folder / "gone")}, "^unauthenticated: .*gone: No such file")]:
            with self.subTest(how), self.assertRaisesRegex(ArchiveError, message):
                self.archive(**how).get("a")
        self.assertEqual(self.s3.requests + self.sts.requests, [])

    def test_a_web_identity_is_exchanged_once(self):
        profile = f"[default]\nweb_identity_token_file = {self.token}\nrole_arn = {ROLE}\nrole_session_name = n1\n"
        for number, how in enumerate([{**self.web_identity, "AWS_ROLE_SESSION_NAME": "n1"}, {"config": profile}], 1):
            archive = self.archive(**how)
            for _ in range(3):
                request = self.signed(archive)
                self.assertEqual((request.key_id, request.headers["x-amz-security-token"]), (f"sts{number}", f"token{number}"))
            self.assertIsNone(self.sts.requests[-1].key_id)
            self.assertEqual(self.sts.requests[-1].parameters, {"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": ROLE,
                                                                "RoleSessionName": "n1", "WebIdentityToken": "a+b/c="})

    def test_credentials_are_renewed_before_they_expire_with_the_present_token(self):
        self.lifetime = 6
        archive = self.archive(**self.web_identity)
        self.assertEqual(self.signed(archive).key_id, "sts1")
        self.token.write_text("rotated")
        wait_for("renewed credentials", lambda: self.signed(archive).key_id == "sts2")
        self.assertLess(self.sts.requests[1].time - self.sts.requests[0].time, self.lifetime)
        self.assertEqual(self.sts.requests[1].parameters["WebIdentityToken"], "rotated")

    def test_a_failed_renewal_is_an_error_only_after_expiry(self):
        self.lifetime = 4
        archive = self.archive(**self.web_identity)
        self.signed(archive)
        self.sts.always = 403, "<ErrorResponse><Error><Code>AccessDenied</Code><Message>Not authorized</Message></Error></ErrorResponse>", {}
        with self.assertRaisesRegex(ArchiveError, f"{ROLE}: .*403 AccessDenied: Not authorized"):
            wait_for("an error", lambda: self.signed(archive).key_id != "sts1")
        self.assertGreater(self.s3.requests[-1].time, self.sts.requests[1].time)
        self.assertGreaterEqual(time.monotonic() - self.sts.requests[0].time, self.lifetime)

    def test_credentials_that_the_bucket_rejects_are_renewed_at_once(self):
        archive = self.archive(**self.web_identity)
        self.s3.script += [error(400, "ExpiredToken")]
        archive.put("a", "1")
        self.assertEqual([request.key_id for request in self.s3.requests], ["sts1", "sts2"])
        self.assertGreaterEqual(self.s3.requests[1].time - self.s3.requests[0].time, 1)

    def test_sts_is_retried_and_not_taken_on_trust(self):
        self.sts.script += [error(503, "ServiceUnavailable"), error(400, "Throttling")]
        self.assertEqual(self.signed(self.archive(**self.web_identity)).key_id, "sts1")
        self.sts.script += [WEB_PAGE]
        with self.assertRaisesRegex(ArchiveError, "not an AssumeRoleWithWebIdentityResponse"):
            self.archive(**self.web_identity).list()

    def test_roles_are_assumed_along_their_chain(self):
        config = (f"[default]\nrole_arn = {ROLE}2\nsource_profile = middle\nexternal_id = ours\nduration_seconds = 900\nrole_session_name = n1\n"
                  f"[profile middle]\nrole_arn = {ROLE}1\nsource_profile = base\n")
        self.assertEqual(self.signed(self.archive(config, "[base]\n" + keys("base"))).key_id, "sts2")
        first, second = self.sts.requests
        self.assertEqual((first.key_id, first.service, first.parameters["RoleArn"]), ("base", "sts", ROLE + "1"))
        self.assertEqual((second.key_id, second.headers["x-amz-security-token"]), ("sts1", "token1"))
        self.assertEqual(second.parameters, {"Action": "AssumeRole", "Version": "2011-06-15", "RoleArn": ROLE + "2", "RoleSessionName": "n1",
                                             "ExternalId": "ours", "DurationSeconds": "900"})

    def test_a_credential_process_runs_once_with_its_arguments(self):
        calls = self.folder / "calls"
        setting = self.program(f'cat; echo "$1|$2" >> {calls}; ' + self.printing(SessionToken="token", Expiration="2999-01-01T00:00:00Z"))
        archive = self.archive(f"[default]\n{setting} 'a b' $HOME\n")
        for _ in range(3):
            self.assertEqual(self.signed(archive).headers["x-amz-security-token"], "token")
        self.assertEqual(calls.read_text(), "a b|$HOME\n")

    def test_a_failing_credential_process_is_explained(self):
        for script, message in [("echo vault is sealed >&2; exit 3", "exited with code 3: vault is sealed"), ("echo hunter2", "not a JSON object$"),
                                (self.printing(Version=2), "Version"), (self.printing(SecretAccessKey=None), "no SecretAccessKey"),
                                (self.printing(Expiration="soon"), "'soon' is not"), (self.printing(Expiration=in_seconds(-60)), "already expired"),
                                ("yes", "too much output")]:
            with self.subTest(script), self.assertRaisesRegex(ArchiveError, message):
                self.archive(f"[default]\n{self.program(script)}\n{keys('not a fallback')}").list()
        with self.assertRaisesRegex(ArchiveError, "credential_process of profile default .*/gone.*No such file"):
            self.archive(f"[default]\ncredential_process = {self.folder}/gone\n").list()

    def test_a_shutdown_ends_a_credential_process(self):
        pid = self.folder / "pid"
        archive = self.archive("[default]\n" + self.program(f"echo $$ > {pid}.new; mv {pid}.new {pid}; exec sleep 60"))
        archive.send("list")
        wait_for("the process", pid.exists)
        archive.process.terminate()
        with self.assertRaisesRegex(ArchiveError, "^shutting down"):
            archive.result()
        self.assertFalse(os.path.exists(f"/proc/{int(pid.read_text())}"))

    def test_container_credentials_come_from_the_configured_url(self):
        self.sts.always = 200, json.dumps({"AccessKeyId": "pod", "SecretAccessKey": "secret", "Token": "token", "Expiration": in_seconds(3600)}), {}
        for how in ({"AWS_CONTAINER_AUTHORIZATION_TOKEN": "a+b/c="}, {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": str(self.token)}):
            request = self.signed(self.archive(AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{self.sts.url}/v1/credentials", **how))
            self.assertEqual((request.key_id, request.headers["x-amz-security-token"]), ("pod", "token"))
            self.assertEqual((self.sts.requests[-1].path, self.sts.requests[-1].headers["Authorization"]), ("/v1/credentials", "a+b/c="))


if __name__ == "__main__":
    main()
