"""The generated pages of docs/reference/ match the built programs, and tools/reference.py notices when they do not."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(os.environ["EDDY_ROOT"])
BIN = os.environ["EDDY_BIN"]
# For each page, the start of a line that the generator must produce.
LINES = {
    "configuration.md": "| `memory_limit` |",
    "redis-commands.md": "| `HGETALL key` | Returns all fields and values. | read, whole collection |",
    "eddyctl.md": "### eddyctl cluster leave",
    "admin-api.md": "| `cluster.commit` | POST |",
    "openapi.yaml": "  /admin/v1/cluster.commit:",
    "metrics.md": "| `eddy_certificate_days_left` |",
}


def reference(*arguments):
    return subprocess.run([sys.executable, ROOT / "tools/reference.py", BIN, *arguments], capture_output=True, text=True, timeout=280)


def contents(folder):
    return {name: (folder / name).read_text(encoding="utf-8") for name in LINES}


class ReferenceTest(unittest.TestCase):
    def test_the_pages_are_up_to_date(self):
        done = reference("--check")
        self.assertEqual(done.returncode, 0, "\n" + done.stdout + done.stderr)

    def test_stale_pages_are_reported_and_regenerated_without_losing_hand_written_text(self):
        with tempfile.TemporaryDirectory() as folder:
            pages = pathlib.Path(shutil.copytree(ROOT / "docs/reference", os.path.join(folder, "reference")))
            for name, text in contents(pages).items():
                (pages / name).write_text("Written by hand.\n" + text.replace(LINES[name], "outdated entry"), encoding="utf-8")
            stale = contents(pages)

            done = reference("--check", "--pages", pages)
            self.assertEqual(done.returncode, 1, done.stderr)
            for expected in (*LINES, f"tools/reference.py {BIN}"):
                self.assertIn(expected, done.stderr)
            self.assertEqual(contents(pages), stale)

            done = reference("--pages", pages)
            self.assertEqual(done.returncode, 0, done.stderr)
            for name, text in contents(pages).items():
                self.assertTrue(text.startswith("Written by hand.\n"), name)
                self.assertIn(LINES[name], text)
                self.assertNotIn("outdated entry", text)


if __name__ == "__main__":
    unittest.main(verbosity=2)
