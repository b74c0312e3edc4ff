"""Every test is in one tier of ./dev test, ./dev reports progress while a long command is silent, ./dev up serves early,
and releases are made only with Debian's compiler.

usage: dev_tiers_test.py BUILD_DIR
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BUILD = sys.argv.pop(1)
BOOKWORM = "VERSION_CODENAME=bookworm" in Path("/etc/os-release").read_text()  # the only system that releases an image
TIERS = {"quick", "gate", "deep", "long"}


def start(script):
    return subprocess.Popen(["bash", "-euo", "pipefail", "-c", "source tools/dev/progress.sh; " + script], cwd=os.environ["EDDY_ROOT"],
                            env={**os.environ, "EDDY_PROGRESS_SECONDS": "0.05"}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


class TiersTest(unittest.TestCase):
    def test_every_test_is_in_one_tier_and_extended_is_gate_and_deep(self):
        # From another folder, because ctest would overwrite the log of the run that includes this test.
        with tempfile.TemporaryDirectory() as folder:
            Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{BUILD}")\n')
            tests = json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=folder))["tests"]
        self.assertGreater(len(tests), 200)
        for test in tests:
            labels = {label for each in test["properties"] if each["name"] == "LABELS" for label in each["value"]}
            self.assertEqual(len(labels & TIERS), 1, test["name"])
            self.assertEqual("extended" in labels, bool(labels & {"gate", "deep"}), test["name"])


class PackagingTest(unittest.TestCase):
    def test_another_compiler_is_refused_before_anything_is_built(self):
        with tempfile.TemporaryDirectory() as root:
            shutil.copytree(Path(os.environ["EDDY_ROOT"], "tools/dev"), Path(root, "tools/dev"))
            dev = shutil.copy(Path(os.environ["EDDY_ROOT"], "dev"), root)
            compiler = shutil.copy("/bin/true", Path(root, "g++"))
            for words in (["deb"], ["release", "deb"], ["release", "archive"], *([["release", "image"]] if BOOKWORM else [])):
                done = subprocess.run([dev, *words], env={**os.environ, "CXX": str(compiler)}, capture_output=True, text=True, timeout=60)
                self.assertEqual(done.returncode, 1)
                self.assertIn(f"need Debian's own compiler, but this build uses {compiler}", done.stderr)
                self.assertFalse(Path(root, "build").exists())

    def test_the_default_compiler_is_not_blamed_for_programs_from_elsewhere(self):
        with tempfile.TemporaryDirectory() as folder:
            compiler = shutil.copy("/bin/true", Path(folder, "g++"))
            done = subprocess.run(["./dev", "release", "archive", "--bin", f"{folder}/bin", "--out", f"{folder}/out"],
                                  cwd=os.environ["EDDY_ROOT"], env={**os.environ, "CXX": str(compiler)},
                                  capture_output=True, text=True, timeout=60)
        self.assertIn("has no eddyd and eddyctl", done.stderr)


class ProgressTest(unittest.TestCase):
    def test_a_silent_command_gets_lines_until_it_ends_and_keeps_its_exit_code(self):
        with start("left() { echo 170; }; with_progress compiling left sh -c 'read line; exit 7'") as process:
            for _ in range(2):
                self.assertRegex(process.stdout.readline(), r"^Still compiling after \d+ min \d\d s, about 3 minutes to go$")
            process.communicate("\n", timeout=60)
        self.assertEqual(process.returncode, 7)

    def test_the_estimate_follows_the_speed_and_number_of_cores(self):
        with start("probe_ms() { echo $((reference_probe_ms / 2)); }; estimate 2400 2; echo; estimate 2400 32") as process:
            self.assertEqual(process.communicate()[0], "about 10 minutes\nabout a minute")

    def output(self, script):
        with start(script) as process:
            return process.communicate()[0].strip()

    def test_the_time_left_for_a_build_follows_the_units_that_were_compiled(self):
        with tempfile.TemporaryDirectory() as folder:
            def left_after(elapsed, **milliseconds):
                for unit, took in milliseconds.items():
                    Path(folder, f"x/units/{unit}.o").touch()
                    with open(Path(folder, ".ninja_log"), "a") as log:
                        log.write(f"0\t{took}\t0\tx/units/{unit}.o\t0\n")
                plan = "\n".join(f"x/units/{unit}.o 100" for unit in "abcdef")
                return self.output(f"build_left {folder} '{plan}' 2 {elapsed}")

            Path(folder, "x/units").mkdir(parents=True)
            Path(folder, "dry-run.ninja").touch()
            os.utime(Path(folder, "dry-run.ninja"), (0, 0))
            Path(folder, ".ninja_log").write_text("0\t999000\t0\tx/units/f.o\t0\n")  # of an earlier build
            self.assertEqual(left_after(10), "")
            self.assertEqual(left_after(200, a=200_000), "400")
            self.assertEqual(left_after(200, b=100), "300", "one unit came from ccache")
            self.assertEqual(left_after(400, c=400_000), "350", "the machine has become slower")

    def test_the_time_left_for_tests_follows_those_that_have_ended(self):
        with tempfile.NamedTemporaryFile("w") as ended:
            script = f"tests_left {ended.name} 'a 10\nb 20\nc 70' 60"
            for name, left in (("a", ""), ("b", "140")):
                print(name, "1.0 0.5", file=ended, flush=True)
                self.assertEqual(self.output(script), left)


class FirstStartTest(unittest.TestCase):
    """./dev up with real nodes, in a network of its own. In place of the compiler, a function links the programs that are built."""

    SCRIPT = """
        ip link set lo up
        source tools/dev/cluster.sh
        cd "$root" && mkdir -p build/release/bin
        say() { echo "$*"; }; die() { echo "$*"; exit 1; }; is_supported_system() { true; }; install() { true; }
        compile() {
          [[ $* != eddyctl ]] || echo "before eddyctl: $(grep -E '^  curl ' said | bash 2>/dev/null)"
          ln -s "$built/$*" build/release/bin/
        }
        trap 'down >/dev/null' EXIT
        up >said
        cat said
        .eddy/bin/eddyctl get --bucket demo greeting"""

    def test_the_printed_curl_lines_work_before_eddyctl_is_compiled(self):
        if subprocess.run(["unshare", "--net", "true"], capture_output=True).returncode != 0:
            self.skipTest("this user cannot make a network namespace")
        with tempfile.TemporaryDirectory() as root:
            done = subprocess.run(["unshare", "--net", "bash", "-euo", "pipefail", "-c", self.SCRIPT], cwd=os.environ["EDDY_ROOT"],
                                  env={"PATH": os.environ["PATH"], "built": os.environ["EDDY_BIN"], "root": root, "preset": "release"},
                                  capture_output=True, text=True, timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("before eddyctl: hello, ring\n", done.stdout)
        self.assertTrue(done.stdout.rstrip().endswith("hello, ring"), done.stdout)


if __name__ == "__main__":
    unittest.main()
