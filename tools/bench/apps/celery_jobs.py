"""The Celery workload of bench_apps.py, which describes the arguments and the lines on stdin and stdout."""

import importlib
import itertools
import os
import queue
import sys
import threading

role, host, port, step, replicas = sys.argv[1:]
# Celery has no type annotations.
app = importlib.import_module("celery").Celery("bench", broker=f"redis://{host}:{port}")
done = itertools.count(1)


def run_job(_number: int) -> None:
    if next(done) % int(step) == 0:
        os.write(1, b"done\n")  # Celery redirects sys.stdout to its log


job = app.task(name="job")(run_job)


def enqueue(owed: queue.SimpleQueue[int]) -> None:
    with app.producer_or_acquire() as producer:
        while True:
            job.apply_async((owed.get(),), producer=producer)
            if replicas != "0":
                with producer.channel.conn_or_acquire() as redis:
                    redis.wait(replicas, 0)


def produce() -> None:
    owed: queue.SimpleQueue[int] = queue.SimpleQueue()
    for _ in range(4):
        threading.Thread(target=enqueue, args=(owed,), daemon=True).start()
    for _line in sys.stdin:
        for number in range(int(step)):
            owed.put(number)


if role == "work":
    app.worker_main(["--quiet", "worker", "--pool", "solo", "--without-mingle", "--without-gossip"])
else:
    produce()
