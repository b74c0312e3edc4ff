"""Asks botocore and eddyctl to list a bucket with the same AWS files and variables, and compares what a loopback server receives."""

import hashlib
import http.server
import json
import os
import pathlib
import re
import subprocess
import tempfile
import threading
import unittest
import urllib.parse
from unittest import mock

import botocore.exceptions
import botocore.session
from botocore.retries import standard

import harness


class Recorder(http.server.BaseHTTPRequestHandler):
    """S3 with an empty bucket, and STS, whose keys depend on all that it was given."""

    def log_message(self, *_):
        pass

    def serve(self):
        form = dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers.get("content-length", 0))).decode()))
        key = re.findall("Credential=([^/]*)", self.headers.get("authorization", ""))
        given = [form.get(name) for name in ("RoleArn", "WebIdentityToken", "ExternalId", "DurationSeconds")]
        seen = (form.get("Action", "S3"), *key, self.headers.get("x-amz-security-token"), *filter(None, given))
        # After the manifests, eddyctl lists other prefixes too.
        if "prefix=" not in self.path or "prefix=manifests" in self.path:
            self.server.seen.append(seen)
        status, body = 200, "<ListBucketResult/>"
        if refusals := self.server.refusals.get("sts" if form else "s3"):
            status, code = refusals.pop()
            body = f"<Error><Code>{code}</Code></Error>"
            body = f"<ErrorResponse>{body}</ErrorResponse>" if form else body
        elif form:
            body = ("<{0}Response><{0}Result><Credentials><AccessKeyId>{1}</AccessKeyId><SecretAccessKey>madeup</SecretAccessKey>"
                    "<SessionToken>granted</SessionToken><Expiration>2099-01-01T00:00:00Z</Expiration></Credentials></{0}Result>"
                    "</{0}Response>").format(form["Action"], hashlib.sha256(repr(seen).encode()).hexdigest()[:20])
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    do_GET = do_POST = serve


class LoopbackSession(botocore.session.Session):
    def create_client(self, service, **options):
        # Older versions ignore the variable, and with an endpoint of their own they have no default region.
        return super().create_client(service, **options | {"endpoint_url": os.environ["AWS_ENDPOINT_URL"], "region_name": "us-east-1"})


def keys(name, token=None):
    return f"aws_access_key_id = {name}\naws_secret_access_key = madeup\n" + (f"aws_session_token = {token}\n" if token else "")


def role(name):
    return f"arn:aws:iam::111111111111:role/{name}"


VARIABLE_KEYS = {"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "madeup"}
LOGIN = """#!/bin/sh
printf '{"Version": 1, "AccessKeyId": "process%s", "SecretAccessKey": "madeup", "SessionToken": "%s"}' $# "$1"
"""


class AwsSettingsTest(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="eddy-aws-")))
        (self.home / ".aws").mkdir()
        (self.home / "token").write_text("madeuptoken")
        (self.home / "login").write_text(LOGIN)
        (self.home / "login").chmod(0o700)
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Recorder)
        self.server.refusals = {}
        threading.Thread(target=self.server.serve_forever, args=(0.02,)).start()
        self.addCleanup(self.server.server_close)
        self.addCleanup(self.server.shutdown)
        self.identity = {"AWS_ROLE_ARN": role("pod"), "AWS_WEB_IDENTITY_TOKEN_FILE": str(self.home / "token")}

    def set_up(self, config="", credentials="", variables=None, profile=None):
        for name, text in (("config", config), ("credentials", credentials)):
            (self.home / ".aws" / name).write_text(text if text.startswith("[") else "[default]\n" + text)
        self.profile = profile
        self.variables = {"HOME": str(self.home), "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.server.server_port}",
                          "AWS_EC2_METADATA_DISABLED": "true", **(variables or {})}

    def ask_botocore(self):
        self.server.seen = []
        with mock.patch.dict(os.environ, self.variables, clear=True), mock.patch("time.sleep"):
            try:
                LoopbackSession(profile=self.profile).create_client("s3").list_objects_v2(Bucket="vault")
            except (botocore.exceptions.BotoCoreError, botocore.exceptions.ClientError):
                pass
        return self.server.seen

    def ask_eddy(self):
        self.server.seen = []
        ended = subprocess.run([harness.EDDYCTL, "backup", "list", "s3://vault", *(["--s3-profile", self.profile] if self.profile else [])],
                               env=self.variables, capture_output=True, text=True, timeout=120)
        self.said = ended.stderr
        self.assertNotIn("madeup", self.said)
        return self.server.seen

    def test_both_send_the_same_credentials(self):
        process, token = f"credential_process = {self.home}/login", f"web_identity_token_file = {self.home}/token\n"
        assumes = f"role_arn = {role('backup')}\n"
        for case in (
                ("", keys("file")),
                (keys("old", "expired"), keys("file")),
                (f"{process}\n" + keys("old"), ""),
                (f"{process}\n", keys("file")),
                (f"{process} Backup(prod) 'two words' a;b #c\n",),
                (f"{process} $USER\n",),
                (f"{process}\n  --role=backup\n  more\n",),
                (token, "", {"AWS_ROLE_ARN": role("pod")}),
                (token + assumes, "", self.identity),
                (token + assumes + "external_id = unused\n", keys("file")),
                (token + assumes, "", self.identity, "default"),
                ("", keys("file"), self.identity),
                ("", keys("file"), self.identity | VARIABLE_KEYS),
                ("", keys("file"), VARIABLE_KEYS, "default"),
                ("", "", VARIABLE_KEYS | {"AWS_SECURITY_TOKEN": "first", "AWS_SESSION_TOKEN": "second"}),
                ("", keys("file") + "aws_security_token = legacy\n"),
                ("", f"[a]\n{keys('a')}[b]\n{keys('b')}", {"AWS_PROFILE": "a", "AWS_DEFAULT_PROFILE": "b"}),
                ("", keys("file"), {"AWS_SHARED_CREDENTIALS_FILE": "${HOME}/.aws/credentials"}),
                ("", f"[DEFAULT]\n{keys('shared')}[default]\n"),
                (f"[default]\n{keys('first', 'stale')}[profile default]\n{keys('second')}",),
                (f"[profile 'two words']\n{keys('quoted')}", "", {}, "two words"),
                (assumes + "source_profile = default\nexternal_id = eddy\nduration_seconds = 900\n", keys("file")),
                (assumes + "source_profile = default\nduration_seconds = 1h\n", keys("file"), self.identity),
                (assumes + "credential_source = Environment\n", "", VARIABLE_KEYS, "default"),
                (f"{assumes}source_profile = a\n[profile a]\nrole_arn = {role('a')}\nsource_profile = b\n[profile b]\n{process}\n",),
                (f"{assumes}source_profile = a\n[profile a]\nrole_arn = {role('a')}\n{token}", f"[a]\n{keys('a')}"),
                (f"{assumes}source_profile = a\n[profile a]\nrole_arn = {role('a')}\nsource_profile = b\n{keys('a')}",)):
            with self.subTest(case=case):
                self.set_up(*case)
                expected = self.ask_botocore()
                self.assertEqual(expected[-1][0], "S3")
                self.assertEqual(self.ask_eddy(), expected, self.said)

    def test_both_refuse_the_same_profiles_and_eddyctl_names_the_mistake(self):
        assumes = f"role_arn = {role('backup')}\n"
        for named, *case in (
                ("misspelt", assumes + "source_profile = misspelt\n"),
                ("leads back", f"{assumes}source_profile = a\n[profile a]\n{assumes}source_profile = default\n"),
                ("needs one of", assumes + "source_profile = default\ncredential_source = Environment\n", keys("file")),
                ("AWS_ACCESS_KEY_ID", assumes + "credential_source = Environment\n"),
                ("without a secret", keys("config"), "aws_access_key_id = file\n"),
                ("absent' (No such file", "", "", {"AWS_SHARED_CREDENTIALS_FILE": str(self.home / "absent")}),
                ("AWS_ROLE_ARN", f"web_identity_token_file = {self.home}/token\n", keys("file"))):
            with self.subTest(named=named):
                self.set_up(*case)
                self.assertEqual((self.ask_botocore(), self.ask_eddy()), ([], []))
                self.assertIn(named, self.said)

    def test_every_refusal_that_botocore_repeats_is_repeated(self):
        legacy = json.loads((pathlib.Path(botocore.__file__).parent / "data/_retry.json").read_text())
        policies = [*legacy["definitions"].values(), *legacy["retry"]["s3"]["__default__"]["policies"].values()]
        responses = [policy["applies_when"]["response"] for policy in policies if "response" in policy["applies_when"]]
        codes = standard.ThrottledRetryableChecker._THROTTLED_ERROR_CODES + standard.TransientRetryableChecker._TRANSIENT_ERROR_CODES
        refusals = {(each["http_status_code"], each.get("service_error_code", "Other")) for each in responses}
        self.set_up(variables=self.identity)
        for service, refusal in [("sts", (400, "IDPCommunicationError")), ("sts", (400, "Throttling")),
                                 *(("s3", each) for each in sorted(refusals | {(400, code) for code in codes}))]:
            self.server.refusals = {service: [refusal]}
            self.assertEqual(len(self.ask_eddy()), 3, refusal)

    def test_both_make_as_many_attempts(self):
        for service, refusal, *case in (("sts", (400, "Throttling"), "", "", self.identity),
                                        ("sts", (400, "Throttling"), "max_attempts = 2\n", "", self.identity),
                                        ("sts", (403, "AccessDenied"), "", "", self.identity),
                                        ("s3", (503, "SlowDown"), "max_attempts = 2\n", keys("file")),
                                        ("s3", (503, "SlowDown"), "max_attempts = 2\n", keys("file"), {"AWS_MAX_ATTEMPTS": "3"})):
            with self.subTest(refusal=refusal, case=case):
                self.set_up(*case)
                self.server.refusals = {service: [refusal] * 100}
                self.assertEqual(self.ask_botocore(), self.ask_eddy())
                self.assertEqual("try again later" in self.said, refusal[0] != 403, self.said)

    def test_ignored_settings_are_named(self):
        self.set_up("output = json\ncli_pager = less\nregion = eu-test-1\nsts_regional_endpoints = regional\n", keys("file"))
        self.ask_eddy()
        self.assertEqual(self.said, "")
        self.set_up("use_fips_endpoint = true\nregoin = x\ns3 =\n  max_bandwidth = 5MB/s\n", keys("file"), {"AWS_RETRY_MODE": "adaptive"})
        self.assertEqual(self.ask_eddy(), [("S3", "file", None)])
        for name in ("use_fips_endpoint", "regoin", "s3.max_bandwidth", "AWS_RETRY_MODE"):
            self.assertEqual(self.said.count(name), 1, self.said)


if __name__ == "__main__":
    unittest.main()
