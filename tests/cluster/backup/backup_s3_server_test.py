"""Backups on a real S3 server that checks signatures: SeaweedFS on loopback. EDDY_SEAWEEDFS_BIN names the folder of `weed`."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest

import harness
import s3_mock
from backup_service import BackupService
from s3_backup_case import S3BackupCase

WEED = shutil.which("weed", path=os.environ.get("EDDY_SEAWEEDFS_BIN"))


@unittest.skipUnless(WEED, "SeaweedFS is not installed")
class BackupS3ServerTest(S3BackupCase):
    token = ""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        folder = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="eddy-s3-"))
        credentials = [{"accessKey": s3_mock.ACCESS_KEY, "secretKey": s3_mock.SECRET_KEY}]
        with open(os.path.join(folder, "s3.json"), "w", encoding="utf-8") as file:
            json.dump({"identities": [{"name": "test", "credentials": credentials, "actions": ["Admin", "Read", "Write", "List"]}]}, file)
        flags = {"%s.port%s" % (part, kind): harness.reserve_port()
                 for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")}
        flags |= {"ip": "127.0.0.1", "ip.bind": "127.0.0.1", "master.telemetry": "false", "dir": folder, "s3": "true",
                  "s3.config": "s3.json", "s3.port.iceberg": 0, "s3.localSocket": os.path.join(folder, "s3.sock"),
                  "filer.localSocket": os.path.join(folder, "filer.sock"), "master.volumeSizeLimitMB": 256, "volume.max": 32,
                  "volume.minFreeSpace": 0}
        log = cls.enterClassContext(open(os.path.join(folder, "log"), "wb"))
        server = subprocess.Popen([WEED, "server", *("-%s=%s" % flag for flag in flags.items())], cwd=folder,
                                  env={"HOME": folder, "TMPDIR": folder}, stdout=log, stderr=log)
        cls.addClassCleanup(server.wait)
        cls.addClassCleanup(server.kill)
        cls.endpoint = "http://127.0.0.1:%d" % flags["s3.port"]
        harness.wait_until(lambda: cls.put(s3_mock.BUCKET), "SeaweedFS to create a bucket", seconds=120, every=0.2)

    @classmethod
    def put(cls, path):
        """Creates a bucket, or empty objects; curl expands a range such as [1-9] in the path."""
        return subprocess.run(["curl", "-q", "--silent", "--fail", "--noproxy", "*", "--max-time", "30", "--request", "PUT",
                               "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "%s:%s" % (s3_mock.ACCESS_KEY, s3_mock.SECRET_KEY),
                               "%s/%s" % (cls.endpoint, path)], capture_output=True).returncode == 0

    def test_backups_are_made_pruned_and_restored(self):
        self.check_life_cycle()

    def test_encrypted_backups_are_made_pruned_and_restored(self):
        self.check_life_cycle(*self.new_key(), place="s3://%s/encrypted" % s3_mock.BUCKET)

    def test_the_service_logs_in_with_a_profile_and_thins_out_its_backups(self):
        with open(os.path.join(self.folder, "credentials"), "w", encoding="utf-8") as file:
            file.write(f"[vault]\naws_access_key_id = {s3_mock.ACCESS_KEY}\naws_secret_access_key = {s3_mock.SECRET_KEY}\n")
        place = "s3://%s/service" % s3_mock.BUCKET
        variables = {"AWS_ENDPOINT_URL": self.endpoint, "AWS_PROFILE": "vault", "AWS_SHARED_CREDENTIALS_FILE": file.name}
        with BackupService(self.node, place, "--keep", "1", "--s3-sse", "AES256", variables=variables) as service:
            service.wait_for("verified", since=0)
            service.wait_for("pruned")
            self.assertEqual(service.events("failed"), [])
        self.backup("verify", "--all", place=place)

    def test_listings_of_several_pages_are_followed(self):
        place = "s3://%s/paged" % s3_mock.BUCKET
        self.assertTrue(self.put("%s/paged/objects/a/[1-1100].sst.%s" % (s3_mock.BUCKET, "0" * 32)))
        self.backup("create", place=place)
        self.backup("verify", place=place)

    def test_the_server_checks_signatures_and_buckets(self):
        self.fails(harness.REFUSED, "SignatureDoesNotMatch", "create", AWS_SECRET_ACCESS_KEY="wrong")
        self.fails(harness.USAGE, "create the bucket", "list", place="s3://missing")


if __name__ == "__main__":
    unittest.main()
