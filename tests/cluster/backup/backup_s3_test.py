"""Backups on S3 and encrypted backups, against a mock that throttles, fails, stalls and fills up."""

import collections
import json
import os
import pathlib
import shutil
import signal
import ssl
import subprocess
import threading
import unittest

import harness
import s3_mock
from s3_backup_case import SECRET, S3BackupCase
from s3_mock import error

FAILED, INTERRUPTED = 1, 130


class BackupS3Test(S3BackupCase):
    def setUp(self):
        super().setUp()
        self.serve()

    def serve(self, tls=None):
        self.s3 = s3_mock.S3Mock(tls)
        self.addCleanup(self.s3.close)
        self.endpoint = self.s3.endpoint

    def names(self, folder):
        return sorted(name for name in self.s3.objects if "/%s/" % folder in name)

    def largest(self):
        return max(self.s3.objects, key=lambda name: len(self.s3.objects[name]))

    def test_an_unreadable_manifest_costs_only_its_own_backup(self):
        old = self.backup("create")
        self.s3.unreadable = set(self.s3.objects)
        self.s3.fault = lambda request: self.s3.unreadable.discard(request.key) if request.method == "PUT" else None
        new = self.backup("create")
        with harness.Cluster(1) as fresh:
            self.assertEqual(self.backup("restore", node=fresh.nodes[0])["path"], new["path"])
        self.assertEqual(self.backup("prune", "--keep", "1")["removed"], [])
        self.assertIn(old["id"], [name.rpartition("/")[2] for name in self.s3.objects])

    def test_a_restore_does_not_pass_over_a_newer_unreadable_backup(self):
        old, new = self.backup("create"), self.backup("create")
        self.s3.unreadable = {name for name in self.s3.objects if name.endswith("/" + new["id"])}
        with harness.Cluster(1) as fresh:
            self.fails(FAILED, "pass --backup " + old["id"], "restore", node=fresh.nodes[0])
            self.backup("restore", "--backup", old["id"], node=fresh.nodes[0])

    def test_create_fetches_a_file_again_that_verify_has_found_damaged(self):
        self.backup("create")
        name = self.largest()
        self.s3.objects[name] = self.s3.objects[name][:-1000] + bytes(1000)
        self.backup("verify", code=harness.UNHEALTHY)
        self.backup("create")
        self.backup("verify")

    def test_a_planned_restore_of_an_encrypted_backup_leaves_no_plain_text(self):
        key = self.new_key()
        self.backup("create", *key)
        self.backup("restore", "--plan", *key)
        kept = [path for path in pathlib.Path(self.work).rglob("*") if path.is_file()]
        self.assertTrue(kept)
        self.assertEqual([path for path in kept if SECRET in path.read_bytes()], [])

    def start_and_stall_in_second_part(self, *words):
        reached = threading.Event()

        def stall(request):
            if request.query.get("partNumber") != "2":
                return None
            reached.set()
            return s3_mock.STALL

        self.s3.fault = stall
        process = self.start("create", *words)
        self.assertTrue(reached.wait(60))
        self.s3.fault = lambda request: None
        return process

    def test_backups_are_made_pruned_and_restored(self):
        self.check_life_cycle()
        self.assertEqual((len(self.names("manifests")), self.names("leases"), self.s3.uploads), (1, [], {}))

    def test_object_lock_covers_every_object_of_the_newest_backup(self):
        self.s3.lock_days = 30
        self.backup("create")
        for denied in (None, "retention", "object-lock"):
            self.s3.fault = lambda request, denied=denied: error(403, "AccessDenied") if denied in request.query else None
            self.s3.locked_until = dict.fromkeys(self.s3.objects, 0)
            made = self.backup("create")
            for name in [name for name, until in self.s3.locked_until.items() if not until]:
                self.s3.delete(name)
            self.assertEqual([each["path"] for each in self.backup("verify")], [made["path"]])
        for name in list(self.s3.objects):
            self.s3.delete(name)
        self.backup("list", code=harness.NOT_FOUND)
        self.backup("restore", "--s3-deleted")
        self.backup("list", "--s3-as-of", "2026-01-01T00:00:00Z")
        self.backup("list", "--s3-as-of", "2025-12-31T23:59:59Z", code=harness.NOT_FOUND)

    def write(self, name, text):
        path = pathlib.Path(self.folder, name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(text, encoding="utf-8")
        return str(path)

    def test_profiles_give_keys_processes_and_roles(self):
        keys = {"Version": 1, "AccessKeyId": s3_mock.ACCESS_KEY, "SecretAccessKey": s3_mock.SECRET_KEY, "SessionToken": s3_mock.TOKEN}
        calls, printed = self.write("calls", ""), self.write("keys", json.dumps(keys))
        self.write(".aws/credentials", "[default]\naws_access_key_id={AccessKeyId}\naws_secret_access_key = {SecretAccessKey}\n"
                                       "aws_session_token = {SessionToken}\n".format(**keys))
        self.write(".aws/config", f"""
            [profile process]
            credential_process = sh -c 'echo a warning >&2; echo >>{calls}; cat {printed}'
            [profile broken]
            credential_process = sh -c 'cat {printed}; exit 3'
            [profile role]
            role_arn = arn:aws:iam::1:role/backup
            source_profile = process
            external_id = eddy""")
        home = {"HOME": self.folder, "AWS_ACCESS_KEY_ID": ""}
        self.backup("create", **home)
        self.backup("list", "--s3-profile", "role", HOME=self.folder, AWS_SECRET_ACCESS_KEY="wrong")
        self.assertEqual([(each["Action"], each["ExternalId"]) for each in self.s3.roles], [("AssumeRole", "eddy")])
        self.fails(harness.NOT_DONE, "exited with code 3", "list", AWS_PROFILE="broken", **home)
        # Expired keys are renewed for each request: the list of manifests, the manifest, and the list of marks.
        for expiration, expected_calls in (("2099-01-01T00:00:00+00:00", 1), ("2020-01-01T00:00:00.123456Z", 3)):
            self.write("keys", json.dumps(keys | {"Expiration": expiration}))
            self.write("calls", "")
            self.backup("list", AWS_PROFILE="process", **home)
            self.assertEqual(os.path.getsize(calls), expected_calls)

    def test_a_web_identity_is_renewed_in_the_middle_of_an_upload(self):
        def expire(request):
            if request.query.get("partNumber") == "1" and len(self.s3.roles) == 1:
                self.s3.tokens.clear()
                self.write("token", "second")

        self.s3.fault = expire
        identity = {"AWS_ACCESS_KEY_ID": "", "AWS_ROLE_ARN": "role", "AWS_WEB_IDENTITY_TOKEN_FILE": self.write("token", "fir+st\n")}
        self.backup("create", **identity)
        self.assertEqual([each["WebIdentityToken"] for each in self.s3.roles], ["fir+st", "second"])
        self.s3.fault = lambda request: (400, b"<ErrorResponse>%s</ErrorResponse>" % error(400, "InvalidIdentityToken")[1])
        self.assertIn("trust policy", self.fails(harness.REFUSED, "InvalidIdentityToken", "list", **identity))

    def test_a_policy_that_demands_server_side_encryption_is_met(self):
        def policy(request):
            creates = (request.method, tuple(request.query)) in (("PUT", ()), ("POST", ("uploads",)))
            sent = [request.headers.get("x-amz-server-side-encryption" + name) for name in ("", "-aws-kms-key-id")]
            return None if sent == (["aws:kms", "alias/eddy"] if creates else [None, None]) else error(403, "AccessDenied")

        self.s3.fault = policy
        self.fails(harness.REFUSED, "--s3-sse", "create")
        for command in (["create"], ["prune", "--keep", "1"]):
            self.backup(*command, "--s3-sse-kms-key-id", "alias/eddy")

    def test_a_new_backup_rests_on_no_archived_object(self):
        self.backup("create")
        for storage_class, folder in (("INTELLIGENT_TIERING", "objects"), ("DEEP_ARCHIVE", "objects"), ("GLACIER", "manifests")):
            self.s3.classes = dict.fromkeys(self.names(folder), storage_class)
            self.fails(harness.REFUSED, "is archived", "verify")
            self.backup("create")
            self.backup("verify")

    def test_encrypted_backups_on_s3_need_their_key(self):
        key, other = self.new_key(), self.new_key("other")
        self.check_life_cycle(*key)
        for name, data in self.s3.objects.items():
            self.assertTrue(data.startswith(b"EDDYENC1") and SECRET not in data, name)
        before = dict(self.s3.objects)
        for command in (["create"], ["list"], ["verify"], ["restore"], ["prune", "--keep", "1"]):
            self.fails(harness.USAGE, "--key-file", *command)
            self.fails(harness.REFUSED, "different key", *command, *other)
        self.assertTrue(self.s3.objects == before)

    def test_encrypted_backups_in_a_directory(self):
        key, place = self.new_key(), os.path.join(self.folder, "backups")
        self.assertEqual(os.stat(key[1]).st_mode & 0o777, 0o600)
        self.fails(harness.REFUSED, "already exists", "keygen", place=key[1])
        self.check_life_cycle(*key, place=place)
        self.fails(harness.USAGE, "--key-file", "create", place=place)
        self.fails(harness.USAGE, "backup keygen", "list", "--key-file", harness.EDDYCTL, place=place)

    def test_every_kind_of_request_is_repeated_after_every_temporary_failure(self):
        seen = collections.Counter()

        def fail_at_first(request):
            completes = request.method == "POST" and "uploadId" in request.query
            kind = (request.method, tuple(request.query))
            faults = [error(503, "SlowDown"), error(200 if completes else 500, "InternalError"), s3_mock.LOSE_RESPONSE, None,
                      (429, b"too many"), None, s3_mock.CUT_RESPONSE]
            seen[kind] += 1
            return faults[seen[kind] - 1] if seen[kind] <= len(faults) and request.method != "DELETE" else None

        self.s3.fault = fail_at_first
        self.backup("create")
        self.backup("verify")
        self.assertEqual(seen["POST", ("uploadId",)], 4)

    def test_a_failed_backup_is_not_listed_and_the_next_one_continues_it(self):
        for code, text, fault in ((harness.NOT_DONE, "failed 2 times: HTTP 503", error(503, "SlowDown")),
                                  (FAILED, "the store is full", error(507, "XMinioStorageFull"))):
            self.s3.fault = lambda request, fault=fault: fault if request.query.get("partNumber") == "2" else None
            self.assertNotIn("node", self.fails(code, text, "create", AWS_MAX_ATTEMPTS="2"))
            self.assertEqual((self.s3.uploads, self.names("leases")), ({}, []))
        self.s3.fault = lambda request: error(403, "AccessDenied") if "/manifests/" in request.key and request.key.endswith("Z") else None
        self.fails(harness.REFUSED, "AccessDenied", "create")
        self.s3.fault = lambda request: None
        self.assertEqual(len(self.backup("list", code=harness.NOT_FOUND)["partial"]), 3)
        self.fails(harness.USAGE, "interrupted one", "restore")
        self.backup("prune", "--keep", "1", code=harness.NOT_FOUND)
        made = self.backup("create")
        self.assertLess(made["fetched_bytes"], made["bytes"] / 10)
        self.assertEqual(self.backup("list")["partial"], [])
        self.backup("verify")

    def test_prune_waits_for_a_running_backup_and_cleans_up_after_a_killed_one(self):
        self.backup("create")
        running = self.start_and_stall_in_second_part("--full")
        self.fails(harness.REFUSED, "writing a backup", "prune", "--keep", "1")
        running.kill()
        running.wait()
        self.assertEqual(len(self.s3.uploads), 1)
        self.backup("create", "--supersede")
        self.backup("prune", "--keep", "1")
        self.assertEqual((self.s3.uploads, self.names("leases")), ({}, []))
        self.backup("verify")

    def test_ctrl_c_ends_a_stalled_upload(self):
        running = self.start_and_stall_in_second_part("--s3-timeout", "1h")
        running.send_signal(signal.SIGINT)
        self.assertEqual(running.wait(60), INTERRUPTED)
        self.assertEqual((self.s3.uploads, self.names("leases")), ({}, []))

    def test_a_full_store_can_be_pruned(self):
        self.backup("create")
        self.backup("create")
        self.s3.fault = lambda request: error(403, "QuotaExceeded") if request.method == "PUT" else None
        self.fails(FAILED, "the store is full", "create")
        self.assertEqual(len(self.backup("prune", "--keep", "1")["removed"]), 1)
        self.backup("verify")

    def test_damage_is_named_nothing_is_restored_and_a_full_backup_repairs_it(self):
        for key in ((), self.new_key()):
            self.s3.objects.clear()
            made = self.backup("create", *key)
            for name in (self.largest(), self.names("manifests")[0]):
                data = self.s3.objects[name]
                for damaged in (data[:-1], data[:100] + bytes([data[100] ^ 1]) + data[101:]):
                    self.s3.objects[name] = damaged
                    if "/manifests/" in name:
                        self.backup("list", *key, code=harness.UNHEALTHY)
                        self.fails(FAILED, made["id"], "restore", "--backup", made["id"], *key)
                        continue
                    flaws = self.backup("verify", *key, code=harness.UNHEALTHY)[0]["flaws"]
                    self.assertEqual(["/%s." % flaw["where"] in name for flaw in flaws], [True])
                    self.fails(harness.UNHEALTHY, "nothing was restored", "restore", "--unverified", *key)
                self.backup("create", "--full", *key)
                self.backup("verify", *key)

    def test_mistakes_get_an_error_with_the_next_step(self):
        self.fails(harness.REFUSED, "AWS_SECRET_ACCESS_KEY", "create", AWS_SECRET_ACCESS_KEY="wrong")
        self.fails(harness.USAGE, "set AWS_ACCESS_KEY_ID", "create", AWS_ACCESS_KEY_ID="")
        self.fails(harness.USAGE, "create the bucket", "create", place="s3://other")
        self.fails(harness.USAGE, "s3://BUCKET/PREFIX", "create", place="gs://vault/eddy")
        self.fails(harness.USAGE, "s3://BUCKET/PREFIX", "create", "--s3-endpoint", self.endpoint, place="vault/eddy")
        self.fails(harness.USAGE, "--s3-endpoint " + self.endpoint, "verify", "--s3-endpoint", self.endpoint)
        self.fails(harness.NOT_DONE, "check the S3 endpoint", "create", "--s3-endpoint", "http://%s:1" % self.node.address)
        self.assertEqual(self.s3.objects, {})

    def test_a_bucket_is_followed_to_its_region(self):
        self.backup("create", AWS_REGION="elsewhere")
        self.s3.fault = lambda request: error(301, "PermanentRedirect", "<Region>not.a.region</Region>")
        self.fails(harness.USAGE, "set AWS_REGION=", "list")

    def test_it_gives_up_on_a_server_that_stalls_or_talks_nonsense(self):
        self.s3.fault = lambda request: s3_mock.STALL
        self.fails(harness.NOT_DONE, "--s3-timeout", "list", "--s3-timeout", "1s", AWS_MAX_ATTEMPTS="1")
        endless = s3_mock.document("ListBucketResult", "<IsTruncated>true</IsTruncated><NextContinuationToken>x</NextContinuationToken>")
        for response in ((200, b"<html>Welcome</html>"), (200, b"<ListBucketResult><Contents>"), endless):
            self.s3.fault = lambda request, response=response: response
            self.fails(FAILED, "is an S3 server", "list")

    @unittest.skipUnless(shutil.which("openssl"), "openssl is not installed")
    def test_https_trusts_only_the_ca_bundle(self):
        certificate, key = os.path.join(self.folder, "s3.crt"), os.path.join(self.folder, "s3.key")
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=s3", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        self.serve(tls)
        self.fails(harness.REFUSED, "AWS_CA_BUNDLE", "list")
        self.backup("create", AWS_CA_BUNDLE=certificate)


if __name__ == "__main__":
    unittest.main()
