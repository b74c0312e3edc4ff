"""Throughput by number of cores. Clients share the machine, so capacity is calculated from the busiest event loop: `could do` is how
many operations a second that thread has time for. Each core has a load of its own, from clients that know the ring."""

import argparse
import binascii
import contextlib
import itertools
import json
import os
import statistics
import subprocess

from bench_console import check_programs, count, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import Eddy

KEYS = 50_000  # of each core


def output_of(*command: str) -> str:
    return subprocess.run(command, capture_output=True, text=True).stdout


def all_at_once(commands: list[list[str]]) -> list[str]:
    running = [subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) for command in commands]
    said = [process.communicate()[0] for process in running]
    for process, text in zip(running, said):
        if process.returncode:
            fail("%s: %s" % (" ".join(process.args), text.strip()))
    return said


class Cores(Eddy):
    """One node, whose keys have one replica; or three."""

    def __init__(self, options: argparse.Namespace, folder: str, cores: int):
        n = str(options.nodes)
        super().__init__(options, folder, options.durability, options.nodes,
                         settings={"EDDY_NODE_CORES": str(cores), "EDDY_BUCKET_DEFAULTS_N": n, "EDDY_BUCKET_redis_N": n})
        self.cores = cores

    def tags(self) -> dict[tuple[str, int], str]:
        """For each door a hash tag of which it is the first owner."""
        tags = {}
        for first, last, (host, port, *_), *_ in json.loads(output_of("redis-cli", "-2", "--json", "-h", self.node, "-p", "7379", "cluster", "slots")):
            if (host, port) not in tags:
                tags[host, port] = next(str(tag) for tag in itertools.count() if first <= binascii.crc_hqx(b"%d" % tag, 0) % 16384 <= last)
        return tags

    def threads(self) -> dict[tuple[str, str], int]:
        """Nanoseconds on a processor, by process and thread."""
        pids = self.pids().split(",") if self.cores == 1 else output_of("pgrep", "-P", self.pids()).split()
        times = {}
        for pid in pids:
            for thread in os.listdir("/proc/%s/task" % pid):
                with open("/proc/%s/task/%s/stat" % (pid, thread), encoding="ascii") as stat:
                    times[pid, thread] = sum(map(int, stat.read().rpartition(")")[2].split()[11:13])) * 10**9 // os.sysconf("SC_CLK_TCK")
        return times

    def cost(self, op: str, depth: int, requests: int) -> tuple[float, float]:
        """Microseconds for an operation: of all threads, and of the busiest loop."""
        loads = [["redis-benchmark", "-h", host, "-p", str(port), "-c", "50", "-P", str(depth), "-n", str(requests), "-r", str(KEYS), "-q",
                  op, "{%s}__rand_int__" % tag, *(["x" * 100] if op == "set" else [])] for (host, port), tag in self.tags().items()]
        before = self.threads()
        all_at_once(loads)
        spent = {name: (now - before.get(name, 0)) / 1000 / requests / len(loads) for name, now in self.threads().items()}
        return sum(spent.values()), max(us for (pid, thread), us in spent.items() if pid == thread)


def measure_nodes(options: argparse.Namespace) -> list[dict]:
    with contextlib.ExitStack() as stack:
        clusters = {cores: stack.enter_context(Cores(options, stack.enter_context(folder_of(options)), cores)) for cores in options.cores}
        for cores, cluster in clusters.items():
            cluster.wait_until(lambda: len(cluster.tags()) == cores * options.nodes, "not all cores were members")
            output_of(os.path.join(options.bin, "eddyctl"), "cluster", "wait", "--node", cluster.node)
        samples = {cell: [] for cell in itertools.product(("set", "get"), (1, 16), clusters)}
        for _, (op, depth, cores) in itertools.product(range(options.rounds), samples):
            say(options, "%s at depth %d, %d cores" % (op, depth, cores))
            samples[op, depth, cores].append(clusters[cores].cost(op, depth, options.requests * (8 if depth > 1 else 1)))
    return [{"op": op, "depth": depth, "cores": cores, "us": statistics.median(us for us, _ in costs),
             "could_do": 1e6 / statistics.median(loop for _, loop in costs)} for (op, depth, cores), costs in samples.items()]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --cores", __doc__)
    parser.add_argument("cores", nargs="?", type=list_of(positive), default=[1, 2], help="cores of each node [1,2]")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1, help="nodes, and replicas [1]")
    parser.add_argument("--durability", choices=("os", "sync"), default="os", help="durability of writes [os]")
    parser.add_argument("--only", choices=("nodes", "disk"), help="for older scripts: there is only the table of nodes, so disk measures nothing")
    options = parser.parse_args(arguments)
    options.rounds, options.requests = (1, 10_000) if options.quick else (3, 60_000 // options.nodes)
    check_programs(options, "eddyd", "eddyctl")
    nodes = measure_nodes(options) if options.only != "disk" else []
    if options.only == "disk":
        say(options, "ways to share a disk are no longer measured: see 'Multiple cores' in docs/reference/benchmarks.md for the result")
    if options.json:
        return show_json({"nodes": nodes, "disk": []})
    if nodes:
        show(["op", "depth", "cores", "us", "could do"],
             [[row["op"], str(row["depth"]), str(row["cores"]), "%.1f" % row["us"], count(row["could_do"])] for row in nodes])
