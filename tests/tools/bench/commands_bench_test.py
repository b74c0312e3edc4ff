"""`./dev bench --commands` measures each command beside a SET, on keys that hold what they should, and leaves nothing behind."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

BENCH = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")


def commands(*options, kind="--commands"):
    return subprocess.run([sys.executable, BENCH, os.environ["EDDY_BIN"], kind, *options], capture_output=True, text=True,
                          timeout=250)


class Commands(unittest.TestCase):
    def test_each_command_stands_beside_a_set(self):
        with tempfile.TemporaryDirectory() as folder:
            done = commands("--json", "--command", "SADD,LPOP", "--members", "2000", "--depth", "4", "--keys", "500", "--requests", "3000", "--rounds",
                            "1", "--connections", "5", "--quiet", "--dir", folder)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(os.listdir(folder), [], "the data is gone")
        rows = {(row["command"], row["keys"]): row for row in json.loads(done.stdout)["rows"]}
        self.assertEqual(set(rows), {(name, kind) for name in ("SET", "SADD", "LPOP") for kind in ("few", "one node", "redis")} |
                         {("SADD", "hundred"), ("LPOP", "hundred"), ("SADD", "large")})
        for (command, _), row in rows.items():
            self.assertGreater(row["us"], 0, row)
            if command == "SET":
                self.assertEqual(row["times_set"], 1, row)

    def test_one_order_stands_beside_an_eventual_bucket(self):
        done = commands("--json", "--quick", "--depth", "1", "--keys", "50", "--requests", "2000", kind="--one-order")
        self.assertEqual(done.returncode, 0, done.stderr)
        measured = {(row["store"], row["command"]) for row in json.loads(done.stdout)["rows"] if row["us"] > 0 and row["ops_per_s"] > 0}
        self.assertEqual(measured - {("etcd", "SET")},
                         {(store, name) for store in ("eventual", "linearizable") for name in ("SET", "INCR", "EVAL")})

    def test_large_collections_stand_beside_small_ones(self):
        done = commands("--json", "--quick", kind="--large")
        self.assertEqual(done.returncode, 0, done.stderr)
        result = json.loads(done.stdout)
        self.assertEqual([row["times"] > 0 for row in result["rows"]], [True] * 6)
        self.assertIn("HLEN", [row["command"] for row in result["first_commands"]])

    def test_the_first_rank_after_a_failover_is_measured(self):
        done = commands("--json", "--quick", kind="--ranks")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(json.loads(done.stdout)["bytes_per_member"], range(30, 70))

    def test_limits_are_measured(self):
        done = commands("--json", "--quick", "--cases", "counting,slow-reader", kind="--limits")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([result > 0 for result in json.loads(done.stdout).values()], [True] * 5)

    def test_a_cache_stands_beside_redis(self):
        done = commands("--json", "--quick", "--policy", "allkeys-lfu", kind="--cache")
        self.assertEqual(done.returncode, 0, done.stderr)
        result = json.loads(done.stdout)
        self.assertEqual([row["eddy"] > row["redis"] - 5 for row in result["hits"]], [True])
        self.assertEqual([row["peak_of_limit"] <= 1.1 for row in result["cost"]], [True] * 2)
        self.assertEqual([row["database"] for row in result["flush"]], ["spread", "colocated"])

    def test_one_build_stands_beside_another(self):
        done = commands(os.environ["EDDY_BIN"], "--json", "--quick", "--depth", "4", "--keys", "50", "--requests", "2000", kind="--against")
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = json.loads(done.stdout)["rows"]
        self.assertEqual([row["command"] for row in rows if min(row["us"], row["other_us"], row["ratio"]) > 0], ["SET", "GET"])
        with tempfile.TemporaryDirectory() as empty:
            self.assertIn("there is no eddyd in " + empty, commands(empty, kind="--against").stderr)

    def test_large_values_are_compared_with_another_build(self):
        done = commands(os.environ["EDDY_BIN"], "--json", "--quick", "--large-values", kind="--against")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual([row["command"] for row in json.loads(done.stdout)["rows"] if row["ratio"] > 0], ["SET of 1 MB", "SET of 10 MB"])

    def test_usage(self):
        done = commands("--command", "GETX")
        self.assertEqual(done.returncode, 2)
        self.assertIn("--command", done.stderr)


if __name__ == "__main__":
    unittest.main()
