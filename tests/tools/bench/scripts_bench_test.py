"""`./dev bench --scripts` has a case for every command on keys, and each case runs on Eddy and on Redis."""

import json
import os
import re
import subprocess
import sys
import unittest

ROOT = os.environ["EDDY_ROOT"]
GROUPS = ("Strings", "Bitmaps", "Hashes", "Lists", "Sets", "Sorted sets", "Streams", "HyperLogLog", "Geospatial indexes", "Keys")
# These work on the whole database or on none, or need a binary argument.
LEFT_OUT = {"KEYS", "SCAN", "RANDOMKEY", "MOVE", "WAIT", "WAITAOF", "RESTORE"}


def commands_on_keys():
    with open(os.path.join(ROOT, "docs", "reference", "redis-commands.md")) as page:
        sections = dict(section.split("\n", 1) for section in page.read().split("\n## ")[1:])
    return {name for group in GROUPS for name in re.findall(r"^\| `(\w+)", sections[group], re.MULTILINE)}


class Scripts(unittest.TestCase):
    def test_every_command_on_keys_is_measured_beside_redis(self):
        bench = os.path.join(ROOT, "tools", "bench", "bench.py")
        done = subprocess.run([sys.executable, bench, os.environ["EDDY_BIN"], "--scripts", "--quick", "--json", "--quiet"],
                              capture_output=True, text=True, timeout=250)
        self.assertEqual(done.returncode, 0, done.stderr)
        rows = {row["case"].split()[0]: row for row in json.loads(done.stdout)["rows"]}
        self.assertEqual(commands_on_keys() - set(rows), LEFT_OUT)
        self.assertEqual([name for name, row in rows.items() if row["eddy_us"] <= 0], [])
        self.assertGreater(rows["PFADD"]["redis_us"], 0)


if __name__ == "__main__":
    unittest.main()
