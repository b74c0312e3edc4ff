"""Jobs a second of BullMQ, Sidekiq and Celery on the standalone port of three nodes, beside one Redis server. Every store syncs every
write. One process enqueues empty jobs, four at a time, and another one runs them: ten at a time in BullMQ and Sidekiq, and one at a time
in Celery. The stores take turns, and the table shows the medians of the rounds.

  redis          one server with appendfsync always
  redis-wait     the same with two replicas; the producer sends WAIT 1 after each job, and the worker does not wait
  eddy           clients connect to the node that Sentinel names, which leads the eventually consistent database
  eddy-other     clients connect to another node, as they may behind a load balancer
  log            like eddy, in a database with a replicated log, as a new cluster has them
  log-other      like eddy-other, in such a database
  linearizable   like eddy, in a database that votes on each key

CPU time is that of all server processes. Clients and servers share this machine, so on few cores their CPU time limits the rate."""

import argparse
import contextlib
import dataclasses
import os
import select
import shutil
import statistics
import subprocess
import time
from typing import Any

from bench_console import check_programs, count, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import REDIS_PORT, Eddy, Servers
from local_cluster import READY_SECONDS, Process, cpu_seconds

WORKLOADS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "apps")
PYTHON = "/usr/bin/python3"  # another one in the PATH does not see Debian's packages
STORES = ("redis", "redis-wait", "eddy", "eddy-other", "log", "log-other", "linearizable")
LINEARIZABLE = "consistency=linearizable"
PROPERTIES = {"eddy": "", "log": "log=true", "linearizable": LINEARIZABLE}

# A workload takes the arguments `work|produce HOST PORT STEP REPLICAS`. For each line on its stdin the producer enqueues STEP jobs, and
# waits for REPLICAS replicas after each. The worker prints a line whenever it has finished STEP jobs.
STEP = 20
BACKLOG_STEPS = 10


@dataclasses.dataclass(frozen=True)
class App:
    command: tuple[str, ...]
    probe: tuple[str, ...]  # succeeds if the library is installed
    remedy: str


APPS = {
    "bullmq": App(("node", os.path.join(WORKLOADS, "bullmq_jobs.js")), ("node", "-e", "require.resolve('bullmq')"),
                  "./dev bench --apps installs it with npm"),
    "sidekiq": App(("ruby", os.path.join(WORKLOADS, "sidekiq_jobs.rb")), ("ruby", "-e", "gem 'sidekiq'"),
                   "apt-get install ruby-sidekiq"),
    "celery": App((PYTHON, os.path.join(WORKLOADS, "celery_jobs.py")), (PYTHON, "-c", "import celery, redis"),
                  "apt-get install python3-celery python3-redis"),
}


@dataclasses.dataclass(frozen=True)
class Store:
    servers: Servers
    host: str
    replicas: int = 0  # that the producer waits for


def ask(host: str, *words: str) -> str:
    return subprocess.run(["redis-cli", "-h", host, "-p", str(REDIS_PORT), *words], capture_output=True, text=True,
                          timeout=READY_SECONDS).stdout.strip()


def start_redis(options: argparse.Namespace, running: contextlib.ExitStack, replicas: int) -> Store:
    servers = running.enter_context(Servers(options, running.enter_context(folder_of(options))))
    master = servers.host(1)
    for k in range(1, replicas + 2):
        data = os.path.join(servers.folder, f"r{k}")
        os.mkdir(data)
        # Protected mode takes only 127.0.0.1 for a loopback address.
        servers.spawn(f"r{k}", ["redis-server", "--port", str(REDIS_PORT), "--bind", servers.host(k), "--protected-mode", "no",
                                "--dir", data, "--save", "", "--appendonly", "yes", "--appendfsync", "always",
                                "--repl-diskless-sync-delay", "0", "--shutdown-timeout", "0",
                                *(("--replicaof", master, str(REDIS_PORT)) if k > 1 else ())])
    servers.wait_until(lambda: ask(master, "ping") == "PONG" and ask(master, "info", "replication").count("state=online") == replicas,
                       "Redis was not ready")
    return Store(servers, master, min(replicas, 1))


def start_eddy(options: argparse.Namespace, running: contextlib.ExitStack, properties: str) -> tuple[Store, Store]:
    """The cluster as seen through the leader of database 0, and through another node. `properties`: of its bucket."""
    servers = running.enter_context(Eddy(options, running.enter_context(folder_of(options)), "sync",
                                         settings={"EDDY_LISTENERS_STANDALONE": str(REDIS_PORT)}))
    hosts = [servers.host(k) for k in (1, 2, 3)]
    if properties:
        servers.create_bucket("redis:0", *properties.split())

    def masters() -> set[str]:
        return {ask(host, "sentinel", "get-master-addr-by-name", "mymaster").partition("\n")[0] for host in hosts}

    servers.wait_until(lambda: len(named := masters()) == 1 and named < set(hosts), "the nodes did not agree on a leader")
    leader = masters().pop()
    return Store(servers, leader), Store(servers, next(host for host in hosts if host != leader))


def start_stores(options: argparse.Namespace, running: contextlib.ExitStack) -> dict[str, Store]:
    stores = {}
    for name in options.store:
        if name.startswith("redis"):
            stores[name] = start_redis(options, running, 2 if name == "redis-wait" else 0)
        else:
            leader, other = start_eddy(options, running, PROPERTIES[name.removesuffix("-other")])
            stores[name] = other if name.endswith("-other") else leader
    for folder in options.build:
        other_build = argparse.Namespace(**{**vars(options), "bin": folder})
        check_programs(other_build, "eddyd", "eddyctl")
        for name in [name for name in PROPERTIES if name in options.store] or ["eddy"]:
            stores[f"{name} in {folder}"] = start_eddy(other_build, running, PROPERTIES[name])[0]
    for properties in options.bucket:
        stores[properties] = start_eddy(options, running, properties)[0]
    return stores


class Workload:
    """The producer and the worker of one library on one store."""

    def __init__(self, name: str, store: Store, clients: Servers, label: str) -> None:
        self.store, self.clients, self.label = store, clients, f"{name} on {label}"

        def spawn(role: str, **pipes: Any) -> Process:
            command = [*APPS[name].command, role, store.host, str(REDIS_PORT), str(STEP), str(store.replicas)]
            process: Process = clients.spawn(f"{name}-{store.host}-{role}", command, bufsize=0, **pipes)
            return process

        self.producer = spawn("produce", stdin=subprocess.PIPE)
        self.worker = spawn("work", stdout=subprocess.PIPE)

    def order_step(self) -> None:
        assert self.producer.stdin
        with contextlib.suppress(BrokenPipeError):  # await_step reports it
            self.producer.stdin.write(b"\n")

    def await_step(self) -> None:
        assert self.worker.stdout
        deadline = time.monotonic() + READY_SECONDS
        while not (select.select([self.worker.stdout], [], [], 1)[0] and self.worker.stdout.readline()):
            for process in (self.producer, self.worker):
                if process.poll() is not None:
                    fail(self.clients.end_of(process))
            if time.monotonic() > deadline:
                fail(f"{self.label} did not finish {STEP} jobs in {READY_SECONDS} s: is the machine busy? Try again")

    def run(self, seconds: float) -> tuple[float, float]:
        """Returns jobs a second, and the servers' CPU microseconds a job. The queue is empty before and after."""
        began, cpu_before, steps = time.monotonic(), cpu_seconds(self.store.servers.processes), 0
        for _ in range(BACKLOG_STEPS):
            self.order_step()
        ordered = BACKLOG_STEPS
        while steps < ordered:
            self.await_step()
            steps += 1
            if time.monotonic() < began + seconds:
                self.order_step()
                ordered += 1
        jobs = steps * STEP
        return jobs / (time.monotonic() - began), 1e6 * (cpu_seconds(self.store.servers.processes) - cpu_before) / jobs


def measure(options: argparse.Namespace, name: str, stores: dict[str, Store]) -> list[dict[str, Any]]:
    samples: dict[str, list[tuple[float, float]]] = {label: [] for label in stores}
    with folder_of(options) as folder, Servers(options, folder) as clients:
        workloads = {label: Workload(name, store, clients, label) for label, store in stores.items()}
        for workload in workloads.values():
            workload.run(0)
        for number in range(options.rounds):
            for label, workload in workloads.items():
                samples[label].append(workload.run(options.seconds))
                say(options, f"round {number + 1}: {workload.label}: {count(samples[label][-1][0])} jobs a second")
        clients.group.close()

    def share(label: str, of: str) -> float | None:
        if of not in samples:
            return None
        return round(statistics.median(ours[0] / theirs[0] for ours, theirs in zip(samples[label], samples[of])), 2)

    return [{"app": name, "store": label, "jobs_per_s": round(statistics.median(rate for rate, _ in rounds)),
             "of_redis": share(label, "redis"), "of_eddy": share(label, "eddy"),
             "cpu_us_per_job": round(statistics.median(cpu for _, cpu in rounds))} for label, rounds in samples.items()]


def is_installed(app: App) -> bool:
    return bool(shutil.which(app.probe[0])) and subprocess.run(app.probe, capture_output=True).returncode == 0


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --apps", __doc__)
    parser.add_argument("--app", type=list_of(str, tuple(APPS)), default=list(APPS), help=f"{','.join(APPS)} [all]")
    parser.add_argument("--store", type=list_of(str, STORES), help=f"{','.join(STORES)} [all; with --quick redis,eddy]")
    parser.add_argument("--rounds", type=positive, help="how often each row is measured [3]")
    parser.add_argument("--seconds", type=positive, default=2, help="of a measurement [2]")
    parser.add_argument("--build", metavar="DIR", action="append", default=[],
                        help="also measure the build whose eddyd and eddyctl are in DIR, as eddy, log or linearizable; may be repeated")
    parser.add_argument("--bucket", metavar="PROPERTIES", action="append", default=[],
                        help="also measure a database with these properties, such as 'n=1 r=1 w=1'; may be repeated")
    options = parser.parse_args(arguments)
    options.rounds = options.rounds or (1 if options.quick else 3)
    options.store = list(dict.fromkeys(options.store or (("redis", "eddy") if options.quick else STORES)))
    check_programs(options, "eddyd", "eddyctl")
    if not (shutil.which("redis-server") and shutil.which("redis-cli")):
        fail("Redis is not installed: apt-get install redis-server")
    for name in options.app:
        if not is_installed(APPS[name]):
            fail(f"{name} is not installed: {APPS[name].remedy}, or leave it out with --app")
    with contextlib.ExitStack() as running:
        stores = start_stores(options, running)
        rows = [row for name in options.app for row in measure(options, name, stores)]
    if options.json:
        show_json({"rows": rows})
        return
    show(["library", "store", "jobs/s", "of redis", "of eddy", "CPU us a job"],
         [[row["app"], row["store"], count(row["jobs_per_s"]),
           *("" if row[of] is None else f"{row[of]:.2f}" for of in ("of_redis", "of_eddy")), count(row["cpu_us_per_job"])]
          for row in rows])
