"""`./dev bench --peers` with Eddy alone, and with the client libraries whose languages are installed."""

import json
import os
import subprocess
import sys
import tempfile
import unittest

sys.path.append(os.environ["EDDY_ROOT"])

from tests.cluster.clients import toolchains  # noqa: E402

BENCH = os.path.join(os.environ["EDDY_ROOT"], "tools", "bench", "bench.py")
PROGRAMS = os.environ["EDDY_BIN"]


class PeersBenchTest(unittest.TestCase):
    def bench(self, *flags, **environment):
        done = subprocess.run([sys.executable, BENCH, PROGRAMS, "--peers", "--quick", *flags], capture_output=True, text=True,
                              env=os.environ | environment)
        self.assertEqual(done.returncode, 0, done.stderr[-3000:])
        return done

    def test_all_work_has_a_ratio_to_another_build(self):
        rows = json.loads(self.bench("--json", "--only", "eddy", "--against", PROGRAMS).stdout)["rows"]
        both = [f"{verb} {size}" for size in ("100 B", "1 KB", "100 KB", "4 MB", "100 keys of 1 KB", "100 rows of 1 KB")
                for verb in ("write", "read")]
        self.assertCountEqual([row["work"] for row in rows], [*both, "write 1 KB if absent"])
        for row in rows:
            own, other = row["stores"]["Eddy"], row["stores"]["other build"]
            self.assertGreater(min(*own.values(), *other.values()), 0, row)
            self.assertAlmostEqual(other["rate_ratio"], own["keys_per_s"] / other["keys_per_s"])
            self.assertAlmostEqual(other["cpu_ratio"], other["cpu_us"] / own["cpu_us"])

    def test_it_names_what_is_not_installed_and_measures_the_rest(self):
        with tempfile.TemporaryDirectory() as empty:
            done = self.bench("--work", "100B", "--cassandra-jars", empty, PATH=empty)
        for name in ("Cassandra", "Garage", "etcd", "Python", "JavaScript", "Go", "Java"):
            self.assertIn(f"bench: without {name}: ", done.stderr)
        self.assertRegex(done.stdout, r"\| read 100 B +\| [\d,]+\*? +\|\n")

    def test_each_client_library_has_rates(self):
        for language, program in {"Python": "python3", "JavaScript": "node", "Go": "go", "Java": "mvn"}.items():
            with self.subTest(language):
                toolchains.require(program)
                result = json.loads(self.bench("--json", "--only", language.lower()).stdout)
                self.assertEqual((result["rows"], result["missing"]), ([], {}))
                self.assertEqual([row["work"] for row in result["clients"] if row["stores"]["Eddy"]["keys_per_s"] > 0],
                                 [f"{language}: {verb} {size}" for size in ("1 KB", "100 keys of 1 KB") for verb in ("write", "read")])


if __name__ == "__main__":
    unittest.main()
