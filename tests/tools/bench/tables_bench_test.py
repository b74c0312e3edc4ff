"""./dev bench --tables measures every target."""

import json
import os
import subprocess
import unittest


class TablesBenchTest(unittest.TestCase):
    def rows_of(self, *options):
        ended = subprocess.run([os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py"), os.environ["EDDY_BIN"], "--tables",
                                "--quick", "--json", *options], capture_output=True, text=True, timeout=280)
        self.assertEqual(ended.returncode, 0, ended.stderr)
        return {row["name"]: row for row in json.loads(ended.stdout)["rows"]}

    def test_ttl_is_measured_alone_with_the_given_sizes(self):
        rows = self.rows_of("--only=ttl", "--ttl-items=50", "--ttl-item-bytes=900", "--idle-seconds=1")
        self.assertEqual(list(rows), ["idle node without TTL", "idle node with TTL, 50 items of 900 bytes",
                                      "deletion of a new item after its time"])

    def test_streams_are_measured_alone(self):
        rows = self.rows_of("--only=streams", "--requests=100", "--items=100", "--delay-records=10", "--write-seconds=1",
                            "--idle-seconds=1")
        for name in ("PutItem with a stream", "delay of a record, p99", "100 idle streams add"):
            self.assertIn(rows[name]["met"], (True, False), name)
        self.assertIsNone(rows["peak memory in 1 s of them"]["met"])

    def test_every_part_gives_its_rows_and_small_sizes_are_not_judged(self):
        rows = self.rows_of("--requests=100", "--items=200", "--members=4", "--partition-items=1100", "--tombstones=100",
                            "--other-keys=1000", "--backfill-items=300", "--beside-items=20", "--idle-seconds=1")
        self.assertTrue(all(row["value"] > 0 for row in rows.values()), rows)
        for name in ("UpdateItem", "PutItem, new index key", "Query of 100 on an index, 4 members", "CreateTable", "backfill of 300",
                     "cold Scan beside other data", "transaction, 16 clients on one item", "peak memory with 4 large batches",
                     "SELECT of 100", "INSERT"):
            self.assertIn(rows[name]["met"], (True, False), name)
        for name in ("GetItem, partition key of 1,100", "first item behind 100 tombstones", "Scan of 10 beside 1,000 keys"):
            self.assertIsNone(rows[name]["met"], name)


if __name__ == "__main__":
    unittest.main()
