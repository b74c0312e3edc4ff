"""What backups and restores send to S3: how many requests at once, and which of them are never repeated."""

import collections
import os
import pathlib
import threading
import time
import unittest

import harness
import s3_mock
from backup_service import BackupService
from s3_backup_case import S3BackupCase, set_values
from s3_mock import error

CONNECTIONS = 8


def is_download(request):
    return request.method == "GET" and "/objects/" in request.key


def bytes_asked(request):
    first, last = map(int, request.headers["range"].removeprefix("bytes=").split("-"))
    return last - first + 1


class TransferCase(S3BackupCase):
    def setUp(self):
        super().setUp()
        self.s3 = s3_mock.S3Mock()
        self.addCleanup(self.s3.close)
        self.endpoint = self.s3.endpoint
        self.record()

    def record(self, fault=lambda request: None):
        self.requests = requests = []
        self.s3.fault = lambda request: fault(request) or requests.append(request)

    def downloaded(self):
        return sum(map(bytes_asked, filter(is_download, list(self.requests))))


class DownloadTest(TransferCase):
    def test_a_restore_reuses_the_download_of_its_plan_even_for_a_later_backup(self):
        key = self.new_key()
        size = self.backup("create", *key)["bytes"]
        self.backup("restore", "--plan", *key)
        self.assertGreaterEqual(self.downloaded(), size)
        self.assertEqual({path.stat().st_mode & 0o077 for path in pathlib.Path(self.work).rglob("*")}, {0})
        new = self.backup("create", *key)["fetched_bytes"]
        self.record()
        self.backup("restore", *key)
        self.assertLess(self.downloaded(), new + size / 100)
        self.assertEqual(os.listdir(self.work), [])

    def test_a_restore_from_two_backups_keeps_the_files_of_both_through_an_outage(self):
        source = self.enterContext(harness.Cluster(3)).nodes[0]
        self.assertEqual(source.ctl("bucket", "create", "pages", "n=1", "--yes", "--wait", seconds=120).returncode, harness.OK)
        with source.resp() as client:
            for i in range(12):
                client.ask("EDDY.PUT", "pages", f"page{i}", "text")
        whole = self.backup("create", node=source)
        self.backup("create", "--without", "n3", node=source)
        target = self.enterContext(harness.Cluster(1)).nodes[0]
        self.backup("restore", "--plan", node=target)

        def refuse_after_the_first_backup(request):
            has_loaded = any(each.query.get("prefix", "").endswith("/objects/") for each in self.requests)
            return error(503, "SlowDown") if has_loaded and request.key.endswith(whole["id"]) else None

        self.record(refuse_after_the_first_backup)
        self.fails(harness.NOT_DONE, "SlowDown", "restore", node=target, AWS_MAX_ATTEMPTS="1")
        self.record()
        restored = self.backup("restore", node=target)
        self.assertEqual(restored["earlier_backups"], [{"path": whole["path"], "buckets": ["pages"]}])
        self.assertEqual((self.downloaded(), os.listdir(self.work)), (0, []))

    def test_a_killed_restore_downloads_at_most_a_tenth_again(self):
        size = self.backup("create")["bytes"]
        reached = threading.Event()

        def stall_in_the_middle(request):
            if not is_download(request) or self.downloaded() < size / 2:
                return None
            reached.set()
            return s3_mock.STALL

        self.record(stall_in_the_middle)
        running = self.start("restore")
        self.assertTrue(reached.wait(60))
        running.kill()
        running.wait()
        before = self.downloaded()
        self.record()
        self.backup("restore")
        self.assertLessEqual(before + self.downloaded(), 1.1 * size)
        self.assertEqual(os.listdir(self.work), [])

    def test_a_file_that_was_damaged_on_its_way_or_on_the_disk_is_fetched_again_alone(self):
        for key in ((), self.new_key()):
            self.s3.objects.clear()
            self.backup("create", *key)
            victim, damage = next(name for name in self.s3.objects if "/CURRENT." in name), [True]
            self.record(lambda request: (206, bytes(bytes_asked(request))) if request.key == victim and damage and damage.pop() else None)
            self.backup("restore", "--plan", *key)
            asked = collections.Counter((each.key, each.headers["range"]) for each in self.requests if is_download(each))
            self.assertEqual((damage, set(asked.values())), ([], {1}))
            with max(pathlib.Path(self.work).glob("*/backup/*"), key=os.path.getsize).open("r+b") as largest:
                largest.write(b"damage")
            self.record()
            self.backup("restore", *key)
            self.assertEqual(len({each.key for each in self.requests if is_download(each)}), 1)

    def test_a_verification_reads_the_store_and_removes_a_download_after_a_day(self):
        size = self.backup("create")["bytes"]
        self.backup("restore", "--plan")
        for hours, left in ((23, 1), (25, 0)):
            (kept,) = pathlib.Path(self.work).glob("*/backup")
            os.utime(kept, (time.time() - hours * 3600,) * 2)
            self.record()
            self.backup("verify")
            self.assertEqual((self.downloaded(), len(os.listdir(self.work))), (size, left))

    def test_a_directory_that_was_copied_to_s3_is_explained(self):
        place = pathlib.Path(self.folder, "backups")
        self.backup("create", place=str(place))
        for path in place.rglob("*"):
            if path.is_file():
                self.s3.store(f"copy/{path.relative_to(place)}", b"")
        for verb in ("restore", "verify"):
            self.fails(harness.USAGE, "layout differs", verb, place=f"s3://{s3_mock.BUCKET}/copy")


class ParallelTest(TransferCase):
    def test_uploads_and_downloads_use_eight_connections(self):
        set_values(self.node, {b"more%d" % i: os.urandom(500_000) for i in range(130)})
        key = self.new_key()
        for verb in ("create", "verify"):
            full, lock, counts = threading.Event(), threading.Lock(), [0]

            def wait_for_the_others(request):
                if "/objects/" not in request.key or request.method == "POST" or request.headers.get("range") == "bytes=0-47":
                    return
                with lock:
                    counts.append(counts[-1] + 1)
                    if counts[-1] == CONNECTIONS:
                        full.set()
                full.wait(60)
                with lock:
                    counts.append(counts[-1] - 1)

            self.s3.fault = wait_for_the_others
            self.backup(verb, *key, "--s3-timeout", "2m")
            self.assertEqual(max(counts), CONNECTIONS)


class RoundTest(TransferCase):
    def serve(self):
        variables = {"AWS_ENDPOINT_URL": self.endpoint, "AWS_REGION": s3_mock.REGION, "AWS_ACCESS_KEY_ID": s3_mock.ACCESS_KEY,
                     "AWS_SECRET_ACCESS_KEY": s3_mock.SECRET_KEY, "AWS_SESSION_TOKEN": s3_mock.TOKEN}
        return BackupService(self.node, self.url, "--keep", "3", variables=variables)

    def check_that_nothing_is_repeated(self, fault=lambda request: None):
        """Returns the log."""
        self.record(fault)
        with self.serve() as service:
            service.wait_for("verified", since=0)
            service.next_backup()
            self.record(fault)
            for _ in range(3):
                service.next_backup()
            self.assertEqual(service.events("failed"), [])
            asked = collections.Counter((each.method, each.key, *each.query.items()) for each in list(self.requests)
                                        if "/manifests/" in each.key or "/objects/" in each.key and each.method != "DELETE")
            self.assertEqual([request for request, count in asked.items() if count > 1], [])
            return service.log.read_text(encoding="utf-8")

    def test_object_lock_costs_a_round_nothing(self):
        self.s3.lock_days = 30
        self.check_that_nothing_is_repeated()

    def test_nor_does_a_lock_that_cannot_be_extended(self):
        self.s3.lock_days = 30
        log = self.check_that_nothing_is_repeated(lambda request: error(403, "AccessDenied") if "retention" in request.query else None)
        self.assertIn("s3:PutObjectRetention", log)

    def test_nor_does_versioning_with_unreadable_settings(self):
        self.s3.is_versioned = True
        log = self.check_that_nothing_is_repeated(lambda request: error(403, "AccessDenied") if "object-lock" in request.query else None)
        self.assertIn("no retention was extended", log)

    def test_nor_does_an_unknown_storage_class(self):
        self.s3.default_class = "ARCHIVE"
        self.check_that_nothing_is_repeated()

    def test_a_restart_reads_no_data_again(self):
        with self.serve() as service:
            service.wait_for("verified", since=0)
        self.record()
        with self.serve() as service:
            for _ in range(3):
                service.next_backup()
        self.assertEqual(self.downloaded(), 0)

    def test_a_round_that_takes_longer_than_its_interval_is_a_finding(self):
        def delay_manifests(request):
            if request.method == "PUT" and request.key.endswith("Z"):
                self.s3.closing.wait(2)

        self.s3.fault = delay_manifests
        with self.serve() as service:
            slow = service.wait_for("slow", since=0)
            self.assertEqual(slow["loss_seconds"], 2 * slow["took_seconds"])
            self.assertRegex(self.node.ctl("doctor").stdout.decode(), r"longer\s+than\s+--every")


if __name__ == "__main__":
    unittest.main()
