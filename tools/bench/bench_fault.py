"""What clients notice when a node is slow, and when it dies: three nodes under a load whose requests are due at fixed times, whatever
became of those before (an open loop), through the native and the Redis port at once. First the network of one node gets slow for a
while, and the clients are those of the other two. Then clients know all three, and that node is killed, is started again and
catches up, and then a fourth one joins. The table has a line for each phase: the p50 and p99 latency of its median second,
the p99 of its worst second, and the longest time in which a client got no answer. That client is alone on its connection, and
its node is the one that dies."""

import contextlib
import json
import os
import statistics
import subprocess
import tempfile
import time

import bench_failover
from bench_chart import Chart, linear_axis, log_axis, microseconds, number
from bench_console import (check_programs, check_writable, count, fail, folder_of, list_of, parser_of, positive, say, show, show_json)
from bench_load import command_of, load
from bench_servers import Eddy, settle

DOORS = ("native", "resp")
VICTIM, NEWCOMER = 3, 4
# The seconds after a death that are looked at by themselves: those in which clients find other nodes.
DEATH_SECONDS = 3
# Each way, between the slow node and the others.
SLOW_MS = 25
LONE_RATE = 100


class Loads:
    """For each door the crowd, on connections to all nodes, and one client by itself: all at the same time."""

    def __init__(self, options, cluster, nodes, seconds):
        self.running = {}
        self.stack = contextlib.ExitStack()
        try:
            self.start(options, cluster, nodes, seconds)
        except BaseException:
            self.stop()
            raise

    def start(self, options, cluster, nodes, seconds):
        hosts = [cluster.host(k) for k in nodes]
        for door in DOORS:
            for who, connections, depth, rate in (("crowd", options.connections, 64, options.rate), ("lone", 1, 1, LONE_RATE)):
                command = command_of(cluster, node=",".join(hosts), door=door, mix="read=50,update=50", rate=rate, fill=False,
                                     connections=connections, depth=depth, keys=options.keys, value_bytes=options.value_bytes,
                                     duration="%ds" % seconds, warm_up="1s", seed=len(self.running) + 1)
                # Files, since a pipe that nobody reads could fill.
                out, errors = (self.stack.enter_context(tempfile.TemporaryFile("w+")) for _ in range(2))
                process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=out, stderr=errors)
                self.running[door, who] = (process, out, errors)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        for process, _, _ in self.running.values():
            if process.poll() is None:
                process.terminate()
            process.wait()
        self.stack.close()

    def check(self):
        for process, _, errors in self.running.values():
            if process.poll():
                errors.seek(0)
                fail("the load generator ended with code %d: %s" % (process.returncode, errors.read().strip()))

    def rows(self):
        for process, _, _ in self.running.values():
            process.wait()
        self.check()
        rows = {}
        for who, (_, out, _) in self.running.items():
            out.seek(0)
            rows[who] = json.load(out)["rows"][0]
        return rows


class Story:
    """What happens to the cluster, and when."""

    def __init__(self, options, cluster, loads):
        self.options, self.cluster, self.loads = options, cluster, loads
        self.moments = []  # (when, by the wall clock; name)

    def mark(self, name):
        self.moments.append((time.time(), name))
        say(self.options, name)

    def at(self, end):
        return next(moment for moment, name in self.moments if name.endswith(end))

    def stretch(self, seconds, done=None):
        """Some time passes; the moment is marked when what was handed to a node has arrived."""
        end = time.monotonic() + seconds
        asks = self.arrived() if done else iter(())
        while time.monotonic() < end:
            self.loads.check()
            if done and next(asks):
                self.mark(done)
                done = None
            time.sleep(0.05)
        if done:
            asks.close()
            say(self.options, "not within %d s: %s" % (seconds, done))


class SlowNode(Story):
    nodes = (1, 2)  # whose clients are looked at
    length = 3

    def run(self):
        # The loads' warm-up is the first second.
        self.stretch(1 + self.options.seconds)
        self.mark("n%d gets slow" % VICTIM)
        self.cluster.slow_down(SLOW_MS)
        self.stretch(self.options.seconds)
        self.cluster.slow_down(0)
        self.mark("n%d is quick again" % VICTIM)
        self.stretch(self.options.seconds)

    def stretches(self):
        """(name, from, to) by the wall clock."""
        slow, quick = self.at("slow"), self.at("again")
        return [("all are well", 0, slow), ("n%d is slow" % VICTIM, slow, quick), ("n%d is quick again" % VICTIM, quick, float("inf"))]


class Death(Story):
    nodes = (VICTIM, 1, 2)
    length = 4

    def run(self):
        # The loads' warm-up is the first second.
        self.stretch(1 + self.options.seconds)
        victim = self.cluster.processes[VICTIM - 1]
        self.mark("n%d is killed" % VICTIM)
        victim.kill()
        victim.wait()
        self.cluster.processes.remove(victim)
        self.stretch(self.options.seconds)
        self.mark("n%d is started again" % VICTIM)
        self.cluster.start(VICTIM)
        self.stretch(self.options.seconds, "n%d has caught up" % VICTIM)
        self.mark("n%d joins" % NEWCOMER)
        self.cluster.start(NEWCOMER)
        self.stretch(self.options.seconds, "n%d has its data" % NEWCOMER)

    def stretches(self):
        """(name, from, to) by the wall clock. The death is one of its own."""
        killed, again, joins = self.at("killed"), self.at("again"), self.at("joins")
        return [("before", 0, killed), ("n%d dies" % VICTIM, killed, killed + DEATH_SECONDS),
                ("n%d is away" % VICTIM, killed + DEATH_SECONDS, again), ("n%d is back" % VICTIM, again, joins),
                ("n%d joins" % NEWCOMER, joins, float("inf"))]

    def arrived(self):
        """Asks one question after another, each until the answer is yes; gives at each step whether all were."""
        k = NEWCOMER if len(self.cluster.processes) == NEWCOMER else VICTIM
        eddyctl = os.path.join(self.cluster.bin, "eddyctl")
        node = ["--node", self.cluster.host(k)]
        for words in (["health"], ["hints", "wait"], ["cluster", "wait"]):
            while True:
                process = subprocess.Popen([eddyctl, *words, *node], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                           stderr=subprocess.DEVNULL)
                try:
                    while process.poll() is None:
                        yield False
                finally:
                    if process.poll() is None:
                        process.terminate()
                        process.wait()
                if process.returncode == 0:
                    break
                yield False
        while True:
            yield True


def series_of(row):
    """(when it began, by the wall clock; the second) for each one of a row."""
    at = row["began_at_ms"] / 1000
    for second in row["each_second"]:
        yield at, second
        at += second["seconds"]


def summary(rows, stretches):
    """A line for each stretch and door."""
    lines = []
    for name, begin, end in stretches:
        for door in DOORS:
            # A second belongs to what has begun in it.
            crowd, lone = ([second for at, second in series_of(rows[door, who]) if begin <= at + second["seconds"] < end]
                           for who in ("crowd", "lone"))
            if not crowd or not lone:
                continue
            p99 = statistics.median(second["p99_us"] for second in crowd)
            before = next((line["p99_us"] for line in lines if line["door"] == door), p99)
            lines.append({"stretch": name, "door": door,
                          "ops_per_s": round(statistics.mean(second["ops_per_s"] for second in crowd)),
                          "p50_us": statistics.median(second["p50_us"] for second in crowd), "p99_us": p99,
                          "p99_to_before": round(p99 / before, 2) if before else None,
                          "p99_worst_us": max(second["p99_us"] for second in crowd),
                          "pause_ms": max(second["pause_ms"] for second in lone),
                          "errors": sum(second["errors"] for second in crowd + lone)})
    return lines


def show_summary(lines):
    show(["", "door", "ops/s", "p50 us", "p99 us", "to before", "worst p99 us", "pause ms", "errors"],
         [[line["stretch"], line["door"], count(line["ops_per_s"]), count(line["p50_us"]), count(line["p99_us"]),
           "%.2f" % line["p99_to_before"] if line["p99_to_before"] else "", count(line["p99_worst_us"]), count(line["pause_ms"]),
           count(line["errors"])] for line in lines])


def draw(series, moments, file):
    """Throughput, median and 99th percentile below each other, with the moments through all."""
    left, width, height, top = 66, 790, 130, 96
    chart = Chart(880, top + 3 * (height + 54) - 12, "Clients while a node dies, comes back, and another one joins")
    chart.text(left, 26, "Clients while a node dies, comes back, and another one joins", "title", size=15)
    chart.legend(left, 46, [("a", "native port"), ("b", "Redis port")])
    seconds = [second for of_door in series.values() for second in of_door]
    x_axis = linear_axis(max(second["at_s"] + second["seconds"] for second in seconds), lambda value: "%g s" % value,
                         ends_at_tick=False)
    scales = {# With room for the names of the moments.
              "ops_per_s": linear_axis(1.3 * max(second["ops_per_s"] for second in seconds) or 1, number),
              "p50_us": log_axis([second["p50_us"] for second in seconds], microseconds),
              "p99_us": log_axis([second["p99_us"] for second in seconds], microseconds)}
    titles = {"ops_per_s": "operations a second", "p50_us": "median latency", "p99_us": "99th percentile"}
    for i, (figure, title) in enumerate(titles.items()):
        lines = [(kind, [(second["at_s"] + second["seconds"] / 2, second[figure] or None) for second in series[door]])
                 for kind, door in (("a", "native"), ("b", "resp"))]
        marks = [(moment["at_s"], moment["what"] if i == 0 else "") for moment in moments]
        chart.panel((left, top + i * (height + 54), width, height), title, x_axis, scales[figure], lines, marks, dots=False)
    chart.write(file)


def parse_options(arguments):
    parser = parser_of("./dev bench --fault", __doc__ + "\n\n" + bench_failover.__doc__)
    parser.add_argument("--cases", type=list_of(str, ("all", *bench_failover.CASES)), help="all, or some of the lasting faults: A,B,..")
    parser.add_argument("--seconds", type=positive,
                        help="of each phase: before, while and after a node is slow; before the death, until the node is started "
                             "again, until the fourth joins, and after that; or of a lasting fault [15]")
    parser.add_argument("--rate", type=positive, default=2000, help="requests a second through each protocol [%(default)s]")
    parser.add_argument("--client-rate", type=positive, help="with --cases: requests a second of each client, at most [no limit]")
    parser.add_argument("--connections", type=positive, default=12, help="for each protocol [%(default)s]")
    parser.add_argument("--keys", type=positive, help="[100000]")
    parser.add_argument("--value-bytes", type=positive, default=1000, help="[%(default)s]")
    parser.add_argument("--svg", metavar="FILE", help="also write a chart to this file")
    options = parser.parse_args(arguments)
    if options.cases and options.svg:
        parser.error("--cases draws no chart: leave out --svg")
    options.seconds = options.seconds or (5 if options.quick else 15)
    options.keys = options.keys or (10_000 if options.quick else 100_000)
    check_programs(options, "eddyd", "eddyctl")
    check_writable(options.svg)
    return options


def tell(options, cluster, kind):
    """Lives through one story: it, and what its clients saw."""
    with Loads(options, cluster, kind.nodes, kind.length * options.seconds) as loads:
        story = kind(options, cluster, loads)
        story.run()
        return story, loads.rows()


def main(arguments):
    options = parse_options(arguments)
    if options.cases:
        return bench_failover.run_cases(options)
    with folder_of(options) as folder, Eddy(options, folder, can_be_slowed=VICTIM) as cluster:
        say(options, "writing %s keys" % count(options.keys))
        load(cluster, op="get", keys=options.keys, value_bytes=options.value_bytes, connections=1, depth=1,
             duration="100ms", fill=True)
        settle(cluster)
        slow, slow_rows = tell(options, cluster, SlowNode)
        death, rows = tell(options, cluster, Death)
    begin = min(row["began_at_ms"] for row in rows.values()) / 1000
    lines = summary(slow_rows, slow.stretches()) + summary(rows, death.stretches())
    moments = [{"at_s": round(at - begin, 2), "what": name} for at, name in death.moments]
    series = {door: [{"at_s": round(at - begin, 2), **second} for at, second in series_of(rows[door, "crowd"])] for door in DOORS}
    if options.svg:
        draw(series, moments, options.svg)
    if options.json:
        return show_json({"rows": lines, "moments": moments, "each_second": series})
    show_summary(lines)
