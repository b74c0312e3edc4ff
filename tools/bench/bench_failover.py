"""With --cases, it measures lasting faults instead. Each case starts three nodes, sends SET and INCR to a spread bucket, writes to a
queue in a logged database and to a table, and then injects its fault at the leader of the database:

  link        its link with one other node breaks
  disk-hangs  its file writes and syncs block
  disk-fails  its syncs fail
  slow        all its messages leave 200 ms late
  loss-in     a fifth of the packets to it are lost
  loss-out    a fifth of its packets are lost
  starved     its process runs for only 100 ms of every 400
  log-stalls  nobody reads its log
  no-dns      no node can look up a name; needs mount namespaces
  kill        SIGKILL
  freeze      SIGSTOP
  busy        no fault, but other processes saturate all cores for 20 times --seconds

Clients use the two other nodes, and in the cases link, log-stalls, no-dns and busy all three. A client is served again once all its
requests of a whole second succeed within 200 ms each. The rate and the p99 are those of the last third of the fault. Delay, loss and
starvation last 15 seconds longer, and are measured from then on. Only logs count their elections; other keys move with a penalty.
If etcd is installed, it runs the last three cases too, through its JSON gateway. Clients wait ten seconds for a reply, so a
server that loses a request is charged its own request timeout, and not only its election."""

import argparse
import contextlib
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
from bench_failover_clients import COUNTERS, ETCD, LOGGED, SPREAD, TABLE, TABLE_NAME, Connection, History, Request, lost_jobs, run_client
from bench_servers import Eddy
from bench_tables import Table, http_request
from local_cluster import PEER, Cluster, ProcessGroup

CASES = ("link", "disk-hangs", "disk-fails", "slow", "loss-in", "loss-out", "starved", "log-stalls", "no-dns", "kill", "freeze", "busy")
ETCD_CASES = ("kill", "freeze", "busy")
SICK_CASES = ("slow", "loss-in", "loss-out", "starved")
NODES = (1, 2, 3)
SLOW_MS = 200
LOST_PER_MILLE = 200
ADAPT_SECONDS = 15
PENALTY_POLL_SECONDS = 20  # a penalty lasts longer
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
    workloads = (SPREAD, COUNTERS, LOGGED, TABLE)

    def __init__(self, options: argparse.Namespace, folder: str, case: str) -> None:
        self.case = case
        self.hosts_file = Path(folder, "hosts")
        self.log_pipes: dict[int, int] = {}
        settings = {"EDDY_BOOTSTRAP_DATABASES": "linearizable"}
        if case.startswith("disk"):
            settings["LD_PRELOAD"] = build_bad_disk(folder)
        with_faults = argparse.Namespace(bin=options.bin, eddyd=[*options.eddyd, "--enable-fault-injection"])
        super().__init__(with_faults, folder, "sync", settings=settings)

    def start(self, k: int, *flags: str) -> Any:
        assert isinstance(self.group, Cluster)
        node = self.group.nodes[k - 1]
        if self.case == "log-stalls":
            path = os.path.join(self.folder, f"log{k}.pipe")
            os.mkfifo(path)
            self.log_pipes[k] = os.open(path, os.O_RDWR | os.O_NONBLOCK)
            node.wrapper = ("sh", "-c", 'exec "$@" 2>"$0"', path)
        elif self.case == "no-dns":
            sources = Path(self.folder, "nsswitch.conf")
            if k == NODES[0]:
                sources.write_text("hosts: files\n", encoding="ascii")
                self.hosts_file.write_text("".join(f"{self.host(i)} n{i}.test\n" for i in NODES), encoding="ascii")
            mount = 'mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/nsswitch.conf && shift && exec "$@"'
            node.wrapper = ("unshare", "-rm", "sh", "-c", mount, str(self.hosts_file), str(sources))
            node.seeds, node.flags = ",".join(f"n{i}@n{i}.test:{PEER}" for i in NODES), ("--listen", node.address)
        return super().start(k, *flags)

    def stall_log(self, k: int) -> None:
        with contextlib.suppress(BlockingIOError):
            while os.write(self.log_pipes[k], b"\n"):
                pass
        self.processes[k - 1].send_signal(signal.SIGHUP)  # which it logs

    def penalised(self, nodes: list[int]) -> set[str]:
        # The wrapper gives eddyctl the nodes' view of names.
        assert isinstance(self.group, Cluster)
        node = self.group.nodes[nodes[0] - 1]
        wrapper = node.wrapper if self.case == "no-dns" else ()
        command = [*wrapper, os.path.join(self.bin, "eddyctl"), "leader", "list", "--json", "--node", node.address]
        return set(json.loads(subprocess.run(command, capture_output=True).stdout).get("penalties", ()))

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

    def penalised(self, nodes: list[int]) -> set[str]:
        return set()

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
    elif case.startswith("loss"):
        way = case.removeprefix("loss-")
        set_faults(servers.group, leader, [{"peer": peer, "way": way, "lose_per_mille": LOST_PER_MILLE} for peer in others])
    elif case == "starved":
        servers.spawn("starve", ["sh", "-c", "while kill -STOP $0; do sleep 0.3; kill -CONT $0; sleep 0.1; done", str(process.pid)])
    elif case == "log-stalls" and isinstance(servers, EddyUnderTest):
        servers.stall_log(leader)
    elif case == "no-dns" and isinstance(servers, EddyUnderTest):
        servers.hosts_file.write_text("", encoding="ascii")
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


def figures_of(histories: list[History], begin: float, fault: float, adapted: float, end: float) -> Row:
    requests = [request for history in histories for request in history.requests]

    def rate(since: float, until: float) -> float:
        return sum(request.succeeded and since <= request.ended < until for request in requests) / (until - since)

    def p99_ms(since: float, until: float) -> float | None:
        times = sorted(request.ended - request.began for request in requests if since <= request.ended < until)
        return round(1000 * times[len(times) * 99 // 100], 1) if times else None

    if not (healthy := rate(begin, fault)):
        fail("no request succeeded before the fault: is the machine busy? Try again")
    waits = [wait for history in histories if (wait := seconds_until_served(history.requests, fault)) is not None]
    return {"served_after_s": max(waits) if len(waits) == len(histories) else None, "healthy_ops_per_s": round(healthy),
            "rate_to_healthy": round(rate(adapted, end) / healthy, 2),
            "healthy_p99_ms": p99_ms(begin, fault), "p99_ms": p99_ms(adapted, float("inf")),
            "errors": sum(not request.succeeded and request.ended >= fault for request in requests)}


def errors_of(histories: list[History], fault: float) -> list[Row]:
    """Each text once, with the seconds from the fault to its first and last reply."""
    times: dict[str, list[float]] = {}
    for history in histories:
        for request in history.requests:
            if request.error is not None:
                times.setdefault(request.error, []).append(round(request.ended - fault, 1))
    return [{"text": text, "count": len(each), "first_s": min(each), "last_s": max(each)} for text, each in times.items()]


def measure(servers: EddyUnderTest | EtcdUnderTest, case: str, seconds: int, rate_max: int | None) -> list[Row]:
    if case in SICK_CASES:
        healthy_seconds, fault_seconds, measured_seconds = float(seconds), ADAPT_SECONDS + seconds, float(seconds)
    else:
        fault_seconds = seconds * (BUSY_TIMES_LONGER if case == "busy" else 1)
        healthy_seconds, measured_seconds = seconds / 3, fault_seconds / 3
    leader = servers.find_leader()
    used = [k for k in NODES if k != leader or case in ("link", "log-stalls", "no-dns", "busy")]
    answering = used if case in ("kill", "freeze", "disk-hangs", "disk-fails") else list(NODES)
    # Processes, because threads would be limited by Python and not by the servers.
    with multiprocessing.Pool(len(used) * len(servers.workloads), signal.signal, (signal.SIGTERM, signal.SIG_DFL)) as pool:
        begin = time.monotonic() + WARM_UP_SECONDS
        end = begin + healthy_seconds + fault_seconds
        clients = {workload: [pool.apply_async(run_client, (workload, servers.host(k), end, rate_max)) for k in used]
                   for workload in servers.workloads}
        time.sleep(WARM_UP_SECONDS + healthy_seconds)
        elections = servers.elections(answering)
        fault = time.monotonic()
        inject(servers, case, leader)
        penalised: set[str] = set()
        while (left := end - time.monotonic()) > 0:
            time.sleep(min(left, PENALTY_POLL_SECONDS))
            penalised |= servers.penalised(used)
        histories = {workload: [client.get() for client in each] for workload, each in clients.items()}
    elections = servers.elections(answering) - elections
    try:
        lost = lost_jobs(servers.host(used[-1]), histories[LOGGED]) if LOGGED in histories else None
    except OSError:
        lost = None  # the queue is still unavailable
    servers.group.close()  # a node with such a fault would not stop in order
    return [{"case": case, "workload": workload, "elections": elections if workload in (LOGGED, ETCD) else None,
             **figures_of(each, begin, fault, end - measured_seconds, end), "lost_jobs": lost if workload == LOGGED else None,
             "penalised_nodes": len(penalised), "error_replies": errors_of(each, fault)}
            for workload, each in histories.items()]


def run_cases(options: argparse.Namespace) -> None:
    rows = []
    for case in CASES if "all" in options.cases else options.cases:
        say(options, case)
        with folder_of(options) as folder, EddyUnderTest(options, folder, case) as eddy:
            Table(options, eddy, TABLE_NAME, 0)
            rows += measure(eddy, case, options.seconds, options.client_rate)
        if case in ETCD_CASES and Etcd.is_installed():
            with folder_of(options) as folder, EtcdUnderTest(options, folder) as etcd:
                rows += measure(etcd, case, options.seconds, options.client_rate)
    if options.json:
        show_json({"rows": rows})
    else:
        errors = ["{case}, {workload}: {count} from {first_s} s to {last_s} s: {text}".format(**row, **error)
                  for row in rows for error in row.pop("error_replies")]
        show(["case", "workload", "elections", "served after s", "healthy ops/s", "rate to healthy", "healthy p99 ms", "p99 ms",
              "errors", "lost jobs", "penalised nodes"],
             [[str(value) if value is not None else "never" if name == "served_after_s" else "" for name, value in row.items()]
              for row in rows])
        for line in errors:
            print(line)
