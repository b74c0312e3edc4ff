"""The script and the configuration of each release in released/ still work, without a terminal."""

import os
import pathlib
import subprocess
import unittest

from cli_case import BIN, OK, Cluster, daemon_environment, wait_until

RELEASED = pathlib.Path(__file__).resolve().parent / "released"
NEWEST = "7fbac61"


class ReleasedScriptsTest(unittest.TestCase):
    def assert_runs(self, release, configuration):
        config = str(RELEASED / f"{configuration}.toml")
        with self.subTest(release), Cluster(1, flags=("--config", config)) as cluster:
            old = cluster.host(2)
            cluster.launch(["redis-server", "--bind", old, "--save", "", "--dir", cluster.folder], f"{cluster.folder}/redis.log")
            wait_until(lambda: subprocess.run(["redis-cli", "-h", old, "PING"], capture_output=True).returncode == OK, "Redis")
            environment = daemon_environment(PATH=f"{BIN}:{os.environ['PATH']}", EDDY_NODE=cluster.nodes[0].address,
                                             CONFIG=config, OLD_REDIS=old)
            ended = subprocess.run(["bash", RELEASED / f"{release}.sh"], cwd=cluster.folder, env=environment,
                                   stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
            self.assertEqual(ended.returncode, OK, ended.stderr[-1000:])

    def test_each_script_runs_with_the_configuration_of_its_release(self):
        for script in RELEASED.glob("*.sh"):
            self.assert_runs(script.stem, script.stem)

    def test_earlier_scripts_run_with_the_defaults_of_a_new_cluster(self):
        for script in RELEASED.glob("*.sh"):
            if script.stem != NEWEST:
                self.assert_runs(script.stem, NEWEST)


if __name__ == "__main__":
    unittest.main(verbosity=2)
