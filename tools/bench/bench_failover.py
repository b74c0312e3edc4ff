"""With --cases, it measures lasting faults instead. Each case starts three nodes, writes to a spread bucket, a queue in a logged
database and a table at once, and then injects its fault at the leader of the database:

  link        its link with one other node breaks
  disk-hangs  its file writes and syncs block
  disk-fails  its syncs fail
  slow        all its messages leave 200 ms late
  kill        SIGKILL
  freeze      SIGSTOP
  busy        no fault, but other processes saturate all cores for 20 times --seconds

Clients use the two other nodes, and in the cases link and busy all three. A client is served again once all its requests of a whole
second succeed within 200 ms each. The rate is that of the last third of the fault. Only logs count their elections. If etcd is
installed, it runs the last three cases too, through its JSON gateway. Clients wait ten seconds for a reply, so a server that
loses a request is charged its own request timeout, and not only its election."""

import argparse
import json
import multiprocessing
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from bench_console import fail, folder_of, say, show, show_json
from bench_etcd import Etcd
from bench_failover_clients import ETCD, LOGGED, SPREAD, TABLE, TABLE_NAME, Connection, History, Request, lost_jobs, run_client
from bench_servers import Eddy
from bench_tables import Table, http_request
from local_cluster import Cluster, ProcessGroup

CASES = ("link", "disk-hangs", "disk-fails", "slow", "kill", "freeze", "busy")
ETCD_CASES = ("kill", "freeze", "busy")
NODES = (1, 2, 3)
SLOW_MS = 200
BUSY_TIMES_LONGER = 20
WARM_UP_SECONDS = 1
STEADY_SECONDS = 1

# Preloaded into eddyd. A file named after the case and the process switches the fault on.
BAD_DISK_SOURCE = r"""
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_on(const char* fault) {
  char path[4096];
  snprintf(path, sizeof path, "%s/%s.%d", FOLDER, fault, getpid());
  return access(path, F_OK) == 0;
}
static int sync_with(long call, int fd) {
  while (is_on("disk-hangs")) usleep(10000);
  if (!is_on("disk-fails")) return syscall(call, fd);
  errno = EIO;
  return -1;
}
ssize_t write(int fd, const void* bytes, size_t size) {
  struct stat file;
  while (fd > STDERR_FILENO && is_on("disk-hangs") && fstat(fd, &file) == 0 && S_ISREG(file.st_mode)) usleep(10000);
  return syscall(SYS_write, fd, bytes, size);
}
int fsync(int fd) { return sync_with(SYS_fsync, fd); }
int fdatasync(int fd) { return sync_with(SYS_fdatasync, fd); }
"""

Row = dict[str, Any]


def build_bad_disk(folder: str) -> str:
    library = os.path.join(folder, "bad_disk.so")
    try:
        subprocess.run(["cc", "-shared", "-fPIC", f"-DFOLDER={json.dumps(folder)}", "-o", library, "-xc", "-"],
                       input=BAD_DISK_SOURCE, text=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        fail("the disk cases need a C compiler: run ./dev setup")
    return library


class EddyUnderTest(Eddy):
    workloads = (SPREAD, LOGGED, TABLE)

    def __init__(self, options: argparse.Namespace, folder: str, case: str) -> None:
        settings = {"EDDY_BOOTSTRAP_DATABASES": "linearizable"}
        if case.startswith("disk"):
            settings["LD_PRELOAD"] = build_bad_disk(folder)
        with_faults = argparse.Namespace(bin=options.bin, eddyd=[*options.eddyd, "--enable-fault-injection"])
        super().__init__(with_faults, folder, "sync", settings=settings)

    def counter(self, k: int, name: str) -> int:
        metrics = Connection(TABLE, self.host(k)).http(http_request("GET", "/metrics")).decode()
        return sum(map(int, re.findall(rf"(?m)^eddy_{name}_total\S* (\d+)", metrics)))

    def find_leader(self) -> int:
        before = {k: self.counter(k, "log_votes") for k in NODES}
        connection = Connection(LOGGED, self.node)
        for _ in range(20):
            connection.redis("INCR", "votes")
        return max(NODES, key=lambda k: self.counter(k, "log_votes") - before[k])

    def elections(self, nodes: list[int]) -> int:
        return sum(self.counter(k, "log_elections") for k in nodes)


class EtcdUnderTest(Etcd):
    workloads = (ETCD,)

    def find_leader(self) -> int:
        return int(self.leader().rpartition(".")[2])

    def elections(self, nodes: list[int]) -> int:
        request = http_request("POST", "/v3/maintenance/status", b"{}")
        return max(int(json.loads(Connection(ETCD, self.host(k)).http(request))["raftTerm"]) for k in nodes)


def set_faults(group: ProcessGroup, k: int, rules: list[dict[str, object]]) -> None:
    assert isinstance(group, Cluster), "only Eddy can break its own links"
    group.nodes[k - 1].admin("fault.set", rules=rules)


def inject(servers: EddyUnderTest | EtcdUnderTest, case: str, leader: int) -> None:
    process = servers.processes[leader - 1]
    others = [f"n{k}" for k in NODES if k != leader]
    if case == "link":
        set_faults(servers.group, leader, [{"peer": others[0], "drop": True}])
    elif case == "slow":
        set_faults(servers.group, leader, [{"peer": peer, "way": "out", "delay_ms": SLOW_MS} for peer in others])
    elif case == "busy":
        for _ in range(2 * len(os.sched_getaffinity(0))):
            servers.spawn("busy", [sys.executable, "-c", "while True: pass"])
    elif case.startswith("disk"):
        Path(servers.folder, f"{case}.{process.pid}").touch()
    else:
        process.send_signal(signal.SIGKILL if case == "kill" else signal.SIGSTOP)


def seconds_until_served(requests: list[Request], fault: float) -> float | None:
    steady_since = fault
    for request in requests:
        if not request.succeeded or request.ended - request.began >= SLOW_MS / 1000:
            steady_since = max(fault, request.ended)
        elif request.ended - steady_since >= STEADY_SECONDS:
            return round(steady_since - fault, 2)
    return None


def figures_of(histories: list[History], begin: float, fault: float, end: float) -> Row:
    requests = [request for history in histories for request in history.requests]

    def rate(since: float, until: float) -> float:
        return sum(request.succeeded and since <= request.ended < until for request in requests) / (until - since)

    if not (healthy := rate(begin, fault)):
        fail("no request succeeded before the fault: is the machine busy? Try again")
    waits = [wait for history in histories if (wait := seconds_until_served(history.requests, fault)) is not None]
    return {"served_after_s": max(waits) if len(waits) == len(histories) else None, "healthy_ops_per_s": round(healthy),
            "rate_to_healthy": round(rate(end - (end - fault) / 3, end) / healthy, 2),
            "errors": sum(not request.succeeded and request.ended >= fault for request in requests)}


def measure(servers: EddyUnderTest | EtcdUnderTest, case: str, seconds: int) -> list[Row]:
    leader = servers.find_leader()
    used = [k for k in NODES if k != leader or case in ("link", "busy")]
    answering = used if case in ("kill", "freeze", "disk-hangs", "disk-fails") else list(NODES)
    # Processes, because threads would be limited by Python and not by the servers.
    with multiprocessing.Pool(len(used) * len(servers.workloads), signal.signal, (signal.SIGTERM, signal.SIG_DFL)) as pool:
        begin = time.monotonic() + WARM_UP_SECONDS
        end = begin + seconds / 3 + seconds * (BUSY_TIMES_LONGER if case == "busy" else 1)
        clients = {workload: [pool.apply_async(run_client, (workload, servers.host(k), end)) for k in used]
                   for workload in servers.workloads}
        time.sleep(WARM_UP_SECONDS + seconds / 3)
        elections = servers.elections(answering)
        fault = time.monotonic()
        inject(servers, case, leader)
        histories = {workload: [client.get() for client in each] for workload, each in clients.items()}
    elections = servers.elections(answering) - elections
    try:
        lost = lost_jobs(servers.host(used[-1]), histories[LOGGED]) if LOGGED in histories else None
    except OSError:
        lost = None  # the queue is still unavailable
    servers.group.close()  # a node with such a fault would not stop in order
    return [{"case": case, "workload": workload, "elections": elections if workload in (LOGGED, ETCD) else None,
             **figures_of(each, begin, fault, end), "lost_jobs": lost if workload == LOGGED else None}
            for workload, each in histories.items()]


def run_cases(options: argparse.Namespace) -> None:
    rows = []
    for case in CASES if "all" in options.cases else options.cases:
        say(options, case)
        with folder_of(options) as folder, EddyUnderTest(options, folder, case) as eddy:
            Table(options, eddy, TABLE_NAME, 0)
            rows += measure(eddy, case, options.seconds)
        if case in ETCD_CASES and Etcd.is_installed():
            with folder_of(options) as folder, EtcdUnderTest(options, folder) as etcd:
                rows += measure(etcd, case, options.seconds)
    if options.json:
        show_json({"rows": rows})
    else:
        show(["case", "workload", "elections", "served after s", "healthy ops/s", "rate to healthy", "errors", "lost jobs"],
             [[str(value) if value is not None else "never" if name == "served_after_s" else "" for name, value in row.items()]
              for row in rows])
