"""A job queue that loses no job, whichever node or worker dies. A job may run twice: let it bear that.

    jobs.py NODES add JOB...             NODES: host,host..
    jobs.py NODES work COMMAND [ARG..]   runs COMMAND ARG.. JOB for one job after the other, until none is left

The queue is one sorted set: jobs, with the time from which they may be taken. Who takes one moves its time by LEASE seconds,
and removes it when it is done. So the jobs of a worker that has died come back by themselves. A script finds and moves a job
in one step; it needs Debian's python3-redis, or `redis` from PyPI."""

import logging
import os
import subprocess
import sys
import time

import redis
from redis.cluster import ClusterNode, RedisCluster

# It tells of each connection that a dying node breaks.
logging.getLogger("redis").setLevel(logging.CRITICAL)

QUEUE = "jobs"
LEASE = float(os.environ.get("LEASE", "60"))

TAKE = """
local due = redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', ARGV[1], 'LIMIT', 0, 1)
if due[1] then redis.call('ZADD', KEYS[1], ARGV[2], due[1]) end
return due[1]
"""


def surely(command, *words):
    """Until the cluster has done it: each command here may be done twice."""
    for attempt in range(20):
        try:
            return command(*words)
        except (redis.ConnectionError, redis.TimeoutError, redis.ResponseError) as error:
            # That of a wrong command begins with ERR; others pass (docs/reference/errors.md).
            if str(error).startswith("ERR") or attempt == 19:
                raise
            time.sleep(0.1 * (attempt + 1))


def work(queue, command):
    while surely(queue.zcard, QUEUE) > 0:
        now = time.time()
        job = surely(queue.eval, TAKE, 1, QUEUE, now, now + LEASE)
        if job is None:
            time.sleep(0.1)  # others have them all
        elif subprocess.run([*command, job]).returncode == 0:
            surely(queue.zrem, QUEUE, job)


def main():
    if len(sys.argv) < 4 or sys.argv[2] not in ("add", "work"):
        sys.exit(__doc__)
    nodes = [ClusterNode(host, 7379) for host in sys.argv[1].split(",")]
    queue = RedisCluster(startup_nodes=nodes, decode_responses=True)
    if sys.argv[2] == "add":
        surely(queue.zadd, QUEUE, {job: time.time() for job in sys.argv[3:]})
    else:
        work(queue, sys.argv[3:])


if __name__ == "__main__":
    main()
