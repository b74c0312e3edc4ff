"""client/examples/jobs.py against three real nodes, of which one dies half-way, as does a worker.
library_test.py and http_clients_test.py run the other examples."""

import os
import subprocess
import sys
import tempfile
import unittest

import harness

ROOT = os.environ["EDDY_ROOT"]


class ExamplesTest(unittest.TestCase):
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
