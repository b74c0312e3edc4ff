"""Software written for Sentinel, and HAProxy, keep working when the node that they use is killed. For the long tier.

Needs Debian's haproxy, python3-celery and ruby-sidekiq, and npm's ioredis and bullmq in NODE_PATH.
A test whose program is missing skips."""

import os
import shutil
import subprocess
import sys
import unittest

import harness
import manual_pages
import redis
from harness import READY_SECONDS, STANDALONE, wait_until

# These three programs continue the settings that the manual prints. A job adds its argument to the set "done".
SETTINGS = "docs/develop/connect/job-queues.md"
CELERY = """
import sys

@app.task(name="mark")
def mark(name):
    with app.connection_for_write() as connection:
        connection.default_channel.client.sadd("done", name)

if sys.argv[1] == "work":
    app.worker_main(["worker", "--pool", "solo", "--without-mingle"])
else:
    mark.delay(sys.argv[1])
"""

SIDEKIQ = """
class Mark
  include Sidekiq::Worker
  def perform(name) = Sidekiq.redis { |redis| redis.sadd("done", [name]) }
end
Mark.perform_async(ARGV[0]) unless Sidekiq.server?
"""

BULLMQ = """
const client = new (require("ioredis"))(connection).on("error", () => {});
queue.on("error", () => {});
if (process.argv[2] === "work") new Worker("jobs", (job) => client.sadd("done", job.name), { connection }).on("error", console.error);
else queue.add(process.argv[2], {}).then(() => process.exit(0));
"""

# It takes the Sentinels from the variable HOSTS.
IOREDIS = """
const Redis = require("ioredis");
const redis = new Redis({ name: "mymaster", sentinels: process.env.HOSTS.split(" ").map((host) => ({ host, port: 6379 })) });
redis.on("error", () => {});
(async () => {
  if (process.argv[2] !== "work") return redis.rpush("jobs", process.argv[2]).then(() => redis.disconnect());
  for (;;) await redis.blpop("jobs", 0).then(([, name]) => redis.sadd("done", name)).catch(console.error);
})();
"""

HAPROXY = """
defaults
  mode tcp
  timeout connect 5s
  timeout client 60s
  timeout server 60s
listen redis
  bind {host}:6379
  balance first
  option tcp-check
  tcp-check send info\\ replication\\r\\n
  tcp-check expect string role:master
  default-server check inter 500ms
"""


def succeeds(*command):
    return shutil.which(command[0]) and subprocess.run(command, capture_output=True, timeout=60).returncode == 0


class SentinelClients(unittest.TestCase):
    def start(self):
        self.cluster = self.enterContext(harness.Cluster(flags=("--standalone-port", str(STANDALONE))))
        self.hosts = {"HOSTS": " ".join(node.address for node in self.cluster.nodes)}

    def write(self, name, text):
        path = os.path.join(self.cluster.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def with_settings(self, language, program):
        return manual_pages.with_addresses(manual_pages.program(SETTINGS, language), self.cluster.nodes) + program

    def agreed_master(self):
        masters = {redis.Redis(node.address, STANDALONE).sentinel_get_master_addr_by_name("mymaster")[0].decode()
                   for node in self.cluster.nodes}
        return len(masters) == 1 and next(node for node in self.cluster.nodes if node.address in masters)

    def assert_worker_fails_over(self, worker_command, enqueue_command):
        """One worker process does jobs before and after the death of the master."""
        master = wait_until(self.agreed_master, "the Sentinels to agree")
        observer = redis.Redis(next(node for node in self.cluster.nodes if node is not master).address, STANDALONE)
        worker = self.cluster.launch(worker_command, os.path.join(self.cluster.folder, "worker.log"), self.hosts)

        def does(name):
            if worker.poll() is not None:
                self.fail(self.cluster.describe_end(worker))
            # A job that is sent or taken during the failover may be lost, as with Redis, so another is sent each time.
            subprocess.run([*enqueue_command, name], env={**os.environ, **self.hosts}, capture_output=True, timeout=READY_SECONDS)
            try:
                return observer.sismember("done", name)
            except redis.RedisError:
                return False

        wait_until(lambda: does("before"), "a job to be done", READY_SECONDS, every=1)
        master.kill()
        wait_until(lambda: does("after"), "a job to be done after the failover", READY_SECONDS, every=1)

    def test_celery(self):
        if not succeeds(sys.executable, "-c", "import celery"):
            self.skipTest("python3-celery is not installed")
        self.start()
        program = [sys.executable, self.write("jobs.py", self.with_settings("python", CELERY))]
        self.assert_worker_fails_over([*program, "work"], program)

    @unittest.skipUnless(shutil.which("sidekiq"), "ruby-sidekiq is not installed")
    def test_sidekiq(self):
        self.start()
        program = self.write("jobs.rb", self.with_settings("ruby", SIDEKIQ))
        self.assert_worker_fails_over(["sidekiq", "--require", program, "--concurrency", "2"], ["ruby", program])

    def test_bullmq(self):
        if not succeeds("node", "-e", "require('bullmq')"):
            self.skipTest("bullmq is not in NODE_PATH")
        self.start()
        program = ["node", self.write("jobs.js", self.with_settings("js", BULLMQ))]
        self.assert_worker_fails_over([*program, "work"], program)

    def test_ioredis(self):
        if not succeeds("node", "-e", "require('ioredis')"):
            self.skipTest("ioredis is not in NODE_PATH")
        self.start()
        program = ["node", self.write("jobs.js", IOREDIS)]
        self.assert_worker_fails_over([*program, "work"], program)

    @unittest.skipUnless(shutil.which("haproxy"), "haproxy is not installed")
    def test_haproxy(self):
        self.start()
        host = self.cluster.host(100)
        servers = "".join(f"  server {node.name} {node.address}:{STANDALONE}\n" for node in self.cluster.nodes)
        self.cluster.launch(["haproxy", "-db", "-f", self.write("haproxy.cfg", HAPROXY.format(host=host) + servers)],
                            os.path.join(self.cluster.folder, "haproxy.log"))
        client = redis.Redis(host, STANDALONE, socket_timeout=30)

        def adds(name):
            try:
                client.sadd("done", name)
                return client.info("eddy")["node"]
            except redis.RedisError:
                return None

        used = wait_until(lambda: adds("before"), "HAProxy to start")
        next(node for node in self.cluster.nodes if node.name == used).kill()
        self.assertNotEqual(wait_until(lambda: adds("after"), "HAProxy to fail over"), used)
        self.assertEqual(client.smembers("done"), {b"before", b"after"})


if __name__ == "__main__":
    unittest.main()
