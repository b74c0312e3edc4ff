"""`./dev bench --scaling` has a row for each point of each series, a picture of them, and leaves nothing behind."""

import json
import os
import subprocess
import sys
import tempfile
import unittest
import xml.etree.ElementTree

BENCH = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")
SHORT = ("--base-keys", "300", "--duration", "100ms", "--warm-up", "10ms", "--rounds", "1", "--idle-seconds", "1", "--quiet")


def scaling(*options):
    return subprocess.run([sys.executable, BENCH, os.environ["EDDY_BIN"], "--scaling", *options], capture_output=True, text=True,
                          timeout=250)


class Scaling(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def test_each_series_varies_one_thing(self):
        picture = os.path.join(self.folder, "scaling.svg")
        done = scaling("--json", "--nodes", "3,4", "--keys", "200,400", "--value-bytes", "16,70000", "--depth", "2",
                       "--connections", "1,9", "--svg", picture, "--dir", self.folder, *SHORT)
        self.assertEqual(done.returncode, 0, done.stderr)
        answer = json.loads(done.stdout)
        self.assertEqual(answer["left_out"], [])
        points = {(row["series"], row[row["series"]], row["op"]) for row in answer["rows"]}
        self.assertEqual(points, {(series, point, op) for op in ("set", "get") for series, points in (
            ("nodes", (3, 4)), ("keys", (200, 400)), ("value_bytes", (16, 70000)), ("depth", (2,)), ("connections", (1, 9)))
            for point in points})
        base = {"nodes": 3, "keys": 300, "value_bytes": 100, "depth": 1, "connections": 50}
        for row in answer["rows"]:
            self.assertGreater(row["ops_per_s"], 0, row)
            self.assertGreaterEqual(row["p99_us"], row["p50_us"], row)
            others = set(base) - {row["series"]} - ({"keys"} if row["series"] == "value_bytes" else set())
            self.assertEqual({name: row[name] for name in others}, {name: base[name] for name in others})
        self.assertEqual((answer["idle"]["nodes"], answer["idle"]["keys"]), (3, 400))
        self.assertLess(answer["idle"]["percent_of_a_core"], 300)

        self.assertEqual(os.listdir(self.folder), ["scaling.svg"], "the data is gone")
        drawn = xml.etree.ElementTree.parse(picture).getroot()
        names = [text.text for text in drawn.iter("{http://www.w3.org/2000/svg}text")]
        for name in ("by nodes", "by keys", "by size of values", "by connections"):
            self.assertEqual(names.count(name), 2, "one panel for processor time and one for latency")

    def test_what_cannot_be_measured_is_said_before_anything_is(self):
        done = scaling("--svg", os.path.join(self.folder, "no", "such.svg"))
        self.assertEqual(done.returncode, 1)
        self.assertIn("--svg", done.stderr)
        done = scaling("--nodes", "none")
        self.assertEqual(done.returncode, 2)
        self.assertIn("--nodes", done.stderr)


if __name__ == "__main__":
    unittest.main()
