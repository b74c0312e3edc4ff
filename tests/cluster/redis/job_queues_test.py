"""Sidekiq, Celery and BullMQ run every job once, with no error, while their database's leader is killed. With a replicated log, the
jobs have 100 KB, and the leader is also frozen and cut off. They also run through a rolling upgrade from the programs in EDDY_OLD_BIN,
while their database gets a log, and through a cut between two regions. For the long tier.

Needs Debian's python3-celery and ruby-sidekiq, and npm's bullmq in NODE_PATH. A test whose program is missing skips."""

import os
import re
import shutil
import signal
import sys
import unittest

import harness
import redis
from harness import OK, STANDALONE, wait_until
from leader_failure_test import FLAGS, leader_of
from replicated_log_test import BOOTSTRAP, cut_off
from sentinel_clients_test import succeeds

SECONDS = 180
JOBS_PER_STAGE = 50
OLD_PROGRAMS = os.environ.get("EDDY_OLD_BIN")

# Each program takes its node from the variable HOST. A producer enqueues numbered jobs, never more than 50 ahead of the workers, until the
# key "enough" exists, and then stores their number in "jobs". A job counts its runs in the hash "runs", if its body of JOB_BYTES
# is whole.
CELERY = """
import os, sys, time
import redis
from celery import Celery
app = Celery("jobs", broker=f"redis://{os.environ['HOST']}:6379")
client = redis.Redis(os.environ["HOST"])
BODY = "x" * int(os.environ["JOB_BYTES"])

@app.task(name="count")
def count(number, body):
    client.hincrby("runs", number, int(body == BODY))

if sys.argv[1] == "work":
    app.worker_main(["worker", "--pool", "solo", "--without-mingle"])
else:
    jobs = 0
    while not client.exists("enough"):
        if jobs > client.hlen("runs") + 50:
            time.sleep(0.01)  # poll
            continue
        count.delay(jobs, BODY)
        jobs += 1
    client.set("jobs", jobs)
"""

SIDEKIQ = """
require "sidekiq"
options = { url: "redis://#{ENV['HOST']}:6379" }
Sidekiq.configure_server { |config| config.redis = options }
Sidekiq.configure_client { |config| config.redis = options }
BODY = "x" * ENV["JOB_BYTES"].to_i

class Count
  include Sidekiq::Worker
  def perform(number, body) = Sidekiq.redis { |redis| redis.hincrby("runs", number, body == BODY ? 1 : 0) }
end

unless Sidekiq.server?
  jobs = 0
  until Sidekiq.redis { |redis| redis.get("enough") }
    next sleep(0.01) if jobs > Sidekiq.redis { |redis| redis.hlen("runs") } + 50 # poll
    Count.perform_async(jobs, BODY)
    jobs += 1
  end
  Sidekiq.redis { |redis| redis.set("jobs", jobs) }
end
"""

BULLMQ = """
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");
const connection = { host: process.env.HOST, port: 6379, maxRetriesPerRequest: null };
const client = new Redis(connection);
const body = "x".repeat(Number(process.env.JOB_BYTES));
client.on("reconnecting", () => console.error("error: the connection was closed"));
(async () => {
  if (process.argv[2] === "work") {
    const count = (job) => client.hincrby("runs", job.data.number, Number(job.data.body === body));
    const worker = new Worker("jobs", count, { connection, concurrency: 10 });
    return worker.on("error", console.error).on("failed", (_, error) => console.error(error));
  }
  const queue = new Queue("jobs", { connection: client });
  let jobs = 0;
  while (!(await client.exists("enough"))) {
    if (jobs > (await client.hlen("runs")) + 50) await new Promise((resume) => setTimeout(resume, 10));
    else await queue.add("count", { number: jobs++, body });
  }
  await client.set("jobs", jobs);
  process.exit(0);
})();
"""


class JobQueuesTest(unittest.TestCase):
    environment = {}
    job_bytes = 0
    programs = harness.BIN
    regions = ("",) * 3

    def faults(self, cluster, leader):
        return (leader.kill, leader.restart) * 2

    def nodes_of_clients(self, cluster, leader):
        return [node for node in cluster.nodes if node is not leader]

    def variables_for(self, node):
        return {"HOST": node.address, "JOB_BYTES": str(self.job_bytes)}

    def launch_more(self, cluster, commands):
        """Clients whose errors are expected."""

    def assert_every_job_runs_once(self, name, source, commands):
        """`commands`: from the program's path, those of the worker and of the producer."""
        cluster = self.enterContext(harness.Cluster(len(self.regions), (*FLAGS, "--enable-fault-injection"), False,
                                                    environment=self.environment))
        for node, region in zip(cluster.nodes, self.regions):
            node.region = region
        cluster.eddyd = os.path.join(self.programs, "eddyd")
        cluster.start()
        program = os.path.join(cluster.folder, name)
        with open(program, "w", encoding="utf-8") as file:
            file.write(source)
        leader = leader_of(cluster, "redis:0")
        others = self.nodes_of_clients(cluster, leader)
        logs = [os.path.join(cluster.folder, log) for log in ("worker.log", "producer.log")]
        processes = [cluster.launch(command, log, self.variables_for(node)) for command, log, node in zip(commands(program), logs, others)]
        self.launch_more(cluster, commands(program))
        client = redis.Redis(others[0].address, STANDALONE, socket_timeout=SECONDS)

        def wait_for_runs(runs):
            def has_run():
                for process in processes:
                    if process.poll():
                        self.fail(cluster.describe_end(process))
                return client.hlen("runs") >= runs
            wait_until(has_run, f"{runs} jobs to run", SECONDS)

        wait_for_runs(JOBS_PER_STAGE)
        for number, step in enumerate(self.faults(cluster, leader), 1):
            print(f"step {number}: {step.__name__}", flush=True)
            step()
            wait_for_runs(client.hlen("runs") + JOBS_PER_STAGE)
        client.set("enough", 1)
        jobs = int(wait_until(lambda: client.get("jobs"), "the producer to end", SECONDS))
        wait_for_runs(jobs)

        self.assertEqual(client.hgetall("runs"), {b"%d" % number: b"1" for number in range(jobs)})
        self.assertEqual([node.counter("unknown_outcomes") for node in others], [0, 0])
        for log in logs:
            with open(log, encoding="utf-8") as file:
                self.assertEqual([line for line in file if re.search("error|exception", line, re.IGNORECASE)], [])

    def test_celery(self):
        if not succeeds(sys.executable, "-c", "import celery"):
            self.skipTest("python3-celery is not installed")
        self.assert_every_job_runs_once("jobs.py", CELERY, lambda path: [[sys.executable, path, role] for role in ("work", "produce")])

    @unittest.skipUnless(shutil.which("sidekiq"), "ruby-sidekiq is not installed")
    def test_sidekiq(self):
        self.assert_every_job_runs_once("jobs.rb", SIDEKIQ, lambda path: [["sidekiq", "--require", path], ["ruby", path]])

    def test_bullmq(self):
        if not succeeds("node", "-e", "require('bullmq')"):
            self.skipTest("bullmq is not in NODE_PATH")
        self.assert_every_job_runs_once("jobs.js", BULLMQ, lambda path: [["node", path, role] for role in ("work", "produce")])


class JobQueuesWithLogTest(JobQueuesTest):
    environment = BOOTSTRAP
    job_bytes = 100_000

    def faults(self, cluster, leader):
        # With a penalty, the node would not lead at its next fault.
        return (leader.kill, leader.restart, cluster.end_penalties,
                lambda: leader.process.send_signal(signal.SIGSTOP), lambda: leader.process.send_signal(signal.SIGCONT),
                cluster.end_penalties, lambda: cut_off(cluster, leader), lambda: cut_off(cluster, None))


class JobQueuesWhileConvertedTest(JobQueuesWithLogTest):
    environment = {}
    job_bytes = 0

    def faults(self, cluster, leader):
        def convert():
            ended = leader.ctl("bucket", "set", "redis:0", "log=true")
            self.assertEqual(ended.returncode, OK, ended)
        return convert, *super().faults(cluster, leader)


class JobQueuesAcrossRegionsTest(JobQueuesTest):
    """A second worker runs in the region without the vote. It must get no job during the cut, or that job would run twice."""

    environment = {"EDDY_BOOTSTRAP_FAILOVER": "vote"}
    regions = ("eu",) * 3 + ("us",) * 3

    def nodes_of_clients(self, cluster, leader):
        return cluster.nodes_in("eu")[:2]

    def launch_more(self, cluster, commands):
        self.far_worker = commands[0]
        cluster.set_links(40)

    def faults(self, cluster, leader):
        us = cluster.nodes_in("us")[0]

        def cut():
            cluster.set_links(40, ["us"])
            wait_until(lambda: b"has no vote" in us.ctl("get", "any", "--bucket", "redis:0").stderr, "us to refuse", SECONDS)

        def start_far_worker():
            cluster.launch(self.far_worker, os.path.join(cluster.folder, "far-worker.log"), self.variables_for(us))
            with us.resp() as client:
                wait_until(lambda: b"errorstat_CLUSTERDOWN" in client.ask("INFO", "errorstats"), "the worker to be refused", SECONDS)

        return cut, start_far_worker, lambda: cluster.set_links(40)


@unittest.skipUnless(OLD_PROGRAMS, "EDDY_OLD_BIN does not name the programs of the previous release")
class JobQueuesWhileUpgradedTest(JobQueuesTest):
    """The clients stay connected to the node that is upgraded last."""

    programs = OLD_PROGRAMS

    def nodes_of_clients(self, cluster, leader):
        return super().nodes_of_clients(cluster, leader)[:1] * 2

    def faults(self, cluster, leader):
        cluster.eddyd = harness.EDDYD
        second = super().nodes_of_clients(cluster, leader)[1]
        return leader.stop, leader.restart, second.stop, second.restart


class JobQueuesWithLogOnOldNodeTest(JobQueuesWhileUpgradedTest):
    environment = BOOTSTRAP
    job_bytes = JobQueuesWithLogTest.job_bytes


@unittest.skipUnless(OLD_PROGRAMS, "EDDY_OLD_BIN does not name the programs of the previous release")
class JobQueuesWithLogOnUpgradedNodeTest(JobQueuesWithLogTest):
    """The clients use the node that is upgraded first, so they see the end of the upgrade, and then the faults."""

    programs = OLD_PROGRAMS

    def nodes_of_clients(self, cluster, leader):
        cluster.eddyd = harness.EDDYD
        self.first, self.last = super().nodes_of_clients(cluster, leader)
        self.first.stop()
        self.first.restart()
        return [self.first] * 2

    def faults(self, cluster, leader):
        old_format = self.first.counter("now_common_format")

        def await_new_format():
            wait_until(lambda: all(node.counter("now_common_format") > old_format for node in cluster.nodes), "the new format", SECONDS)

        return (leader.stop, leader.restart, self.last.stop, self.last.restart, await_new_format, cluster.end_penalties,
                *super().faults(cluster, leader))


if __name__ == "__main__":
    unittest.main()
