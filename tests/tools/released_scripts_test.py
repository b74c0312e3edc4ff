"""A script and a configuration from the manual of the previous release still work, without a terminal."""

import os
import pathlib
import subprocess
import unittest

from cli_case import BIN, OK, Cluster, daemon_environment
from local_cluster import USERS_DEFAULTS

RELEASED = pathlib.Path(__file__).resolve().parent / "released"
PREVIOUS_RELEASE = "9238792a"


class ReleasedScriptsTest(unittest.TestCase):
    def test_the_script_runs_with_the_configuration(self):
        config = str(RELEASED / f"{PREVIOUS_RELEASE}.toml")
        with Cluster(1, flags=("--config", config), environment=USERS_DEFAULTS) as cluster:
            environment = daemon_environment(PATH=f"{BIN}:{os.environ['PATH']}", EDDY_NODE=cluster.nodes[0].address, CONFIG=config)
            ended = subprocess.run(["bash", RELEASED / f"{PREVIOUS_RELEASE}.sh"], cwd=cluster.folder, env=environment,
                                   stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120)
            self.assertEqual(ended.returncode, OK, ended.stderr[-1000:])


if __name__ == "__main__":
    unittest.main(verbosity=2)
