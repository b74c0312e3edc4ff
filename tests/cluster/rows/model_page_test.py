"""The programs of the pages on data modelling and on rows, as they are printed."""

import os
import subprocess
import sys
import unittest

import harness
import manual_pages
import rows_support  # noqa: F401


class ModelPageTest(unittest.TestCase):
    def test_the_programs_print_what_they_promise(self):
        for page in ("docs/start/model.md", "docs/develop/rows.md"):
            with self.subTest(page), harness.Cluster() as cluster:
                environment = {**os.environ, "PYTHONPATH": sys.path[0], "EDDY_NODE": cluster.nodes[0].address,
                               "PATH": os.path.dirname(harness.EDDYCTL) + os.pathsep + os.environ["PATH"]}
                setup = manual_pages.with_addresses(manual_pages.program(page, "sh"), cluster.nodes)
                subprocess.run(["bash", "-e", "-c", setup], env=environment, check=True, capture_output=True)
                cluster.wait_for_settings()
                console = manual_pages.with_addresses(manual_pages.program(page, "console"), cluster.nodes)
                for command, shown in manual_pages.commands(console):
                    said = subprocess.run(command, shell=True, env=environment, capture_output=True, text=True).stdout
                    self.assertRegex(" ".join(said.split()), f"^{shown}$", command)
                program = manual_pages.with_addresses(manual_pages.program(page, "python"), cluster.nodes)
                self.assertEqual(subprocess.check_output([sys.executable, "-c", program], env=environment, text=True),
                                 manual_pages.promised(program))


if __name__ == "__main__":
    unittest.main()
