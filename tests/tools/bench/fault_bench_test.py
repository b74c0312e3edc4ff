"""`./dev bench --fault` slows a node down, kills it, starts it again and lets another one join, shows what clients saw, and leaves nothing
behind. How long anything takes does not matter here."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
import xml.etree.ElementTree

BENCH = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")


class Fault(unittest.TestCase):
    def test_clients_are_watched_through_every_stretch(self):
        with tempfile.TemporaryDirectory() as folder:
            picture = os.path.join(folder, "fault.svg")
            done = subprocess.run(
                [sys.executable, BENCH, os.environ["EDDY_BIN"], "--fault", "--json", "--seconds", "5", "--rate", "50",
                 "--connections", "3", "--keys", "200", "--value-bytes", "10", "--svg", picture, "--dir", folder],
                capture_output=True, text=True, timeout=250)
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual(os.listdir(folder), ["fault.svg"], "the data is gone")
            xml.etree.ElementTree.parse(picture)
        answer = json.loads(done.stdout)
        self.assertEqual([(row["stretch"], row["door"]) for row in answer["rows"]],
                         [(stretch, door) for stretch in ("all are well", "n3 is slow", "n3 is quick again", "before", "n3 dies",
                                                          "n3 is away", "n3 is back", "n4 joins")
                          for door in ("native", "resp")])
        for row in answer["rows"]:
            self.assertGreaterEqual(row["p99_worst_us"], row["p99_us"], row)
        happened = [moment["what"] for moment in answer["moments"]]
        self.assertEqual([what for what in happened if "caught up" not in what and "has its" not in what],
                         ["n3 is killed", "n3 is started again", "n4 joins"])
        times = [moment["at_s"] for moment in answer["moments"]]
        self.assertEqual(times, sorted(times))
        for door in ("native", "resp"):
            self.assertGreater(sum(second["ops_per_s"] for second in answer["each_second"][door]), 0)

    def test_a_lasting_fault_has_a_row_for_each_workload(self):
        command = [sys.executable, BENCH, os.environ["EDDY_BIN"], "--fault", "--cases", "disk-fails", "--seconds", "6", "--json"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=250)
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = json.loads(done.stdout)["rows"]
        self.assertEqual([row["workload"] for row in rows], ["spread bucket", "spread INCR", "logged database", "table"])
        self.assertGreater(rows[2]["elections"], 0, "the fault has hit the leader")


if __name__ == "__main__":
    unittest.main()
