"""The programs in docs/develop/applications.md, as they stand there, against three real nodes of which one dies half-way; and
client/examples/jobs.py, of which a worker dies as well. library_test.py and http_clients_test.py run the other examples."""

import os
import re
import subprocess
import sys
import tempfile
import unittest

import harness

ROOT = os.environ["EDDY_ROOT"]
PAGE = os.path.join(ROOT, "docs", "develop", "applications.md")


class ExamplesTest(unittest.TestCase):
    def test_every_program_of_the_page_does_what_it_says(self):
        with open(PAGE, encoding="utf-8") as file:
            programs = re.findall(r"^```python\n(.*?)^```$", file.read(), re.MULTILINE | re.DOTALL)
        self.assertGreaterEqual(len(programs), 4)
        with harness.Cluster(flags=("--standalone-port", str(harness.STANDALONE))) as cluster:
            place = {"__name__": "examples"}
            for number, program in enumerate(programs):
                for k, node in enumerate(cluster.nodes):
                    program = program.replace("127.0.0.%d" % (k + 1), node.address)
                exec(compile(program, "%s, program %d" % (PAGE, number + 1), "exec"), place)
                if number == 2:
                    master = place["db"].connection_pool.get_master_address()[0]
                    next(node for node in cluster.nodes if node.address == master).kill()
            self.assertEqual(place["db"].get("session:7"), b"ann")

    def test_a_queue_loses_no_job(self):
        jobs = {"job%d" % k for k in range(60)}
        with harness.Cluster() as cluster, tempfile.TemporaryDirectory() as folder:
            done = os.path.join(folder, "done")
            queue = [sys.executable, os.path.join(ROOT, "client", "examples", "jobs.py"), ",".join(node.address for node in cluster.nodes)]
            environment = {**os.environ, "LEASE": "3"}
            subprocess.run([*queue, "add", *jobs], check=True, timeout=60)
            work = [*queue, "work", "sh", "-c", 'echo "$1" >>"$0"', done]
            workers = [subprocess.Popen(work, env=environment) for _ in range(3)]
            try:
                harness.wait_until(lambda: os.path.exists(done) and os.path.getsize(done) > 100, "some jobs to be done")
                workers[0].kill()
                cluster.nodes[0].kill()
                self.assertEqual([worker.wait(100) for worker in workers[1:]], [0, 0])
            finally:
                for worker in workers:
                    worker.kill()
                    worker.wait()
            with open(done, encoding="utf-8") as file:
                self.assertEqual(set(file.read().split()), jobs)


if __name__ == "__main__":
    unittest.main()
