"""How the cost of an operation grows: with the nodes of a cluster, the keys that it holds, the size of values, the requests
that are outstanding on a connection, and the connections. Each series varies one of them, from the same base: three nodes,
100,000 keys, values of 100 bytes, 50 connections to all nodes with one request outstanding on each, durability `os`. The
tables show processor time per operation, summed over all nodes, and the median latency.

Values of different sizes are written to 100 keys, so that the largest ones fit, too. Last comes what a cluster costs that has
nothing to do but hold its keys."""

import contextlib
import shutil
import statistics
import time

from bench_chart import Chart, log_axis, microseconds, number, points_axis, size_of
from bench_console import (Failure, check_programs, check_writable, count, fail, folder_of, list_of, parser_of, positive, say, show,
                           show_json)
from bench_load import load
from bench_servers import Eddy, cpu_seconds, settle

BASE = {"nodes": 3, "keys": 100_000, "value_bytes": 100, "depth": 1, "connections": 50}
KEYS_OF_VALUES = 100
KEYS_READ_A_SECOND, READ_SECONDS_MAX = 50_000, 120
IDLE_KEYS_MAX = 1_000_000
# What a key and its value of 100 bytes take on the disks of three nodes while it is compacted, at most.
DISK_BYTES_A_KEY = 1_500

# The series: what varies, its title, how its values are written, and the points measured, in all and with --quick.
SERIES = {
    "nodes": ("nodes", number, [3, 5, 7, 9], [3, 5]),
    "keys": ("keys", number, [10_000, 100_000, 1_000_000, 10_000_000], [10_000, 100_000]),
    "value_bytes": ("size of values", size_of, [16, 256, 4096, 65536, 1 << 20], [16, 4096, 1 << 20]),
    "depth": ("requests outstanding on each connection", number, [1, 4, 16, 64], [1, 16]),
    "connections": ("connections", number, [1, 10, 100, 1000, 5000], [1, 100, 1000]),
}


class Scaling:
    def __init__(self, options):
        self.options = options
        self.rows = []
        self.idle = None
        self.left_out = []

    def measure(self):
        """One cluster for each number of nodes, the one of the base also for what else needs no other keys, and one that grows."""
        points = self.options.points
        for nodes in sorted({*points["nodes"], BASE["nodes"]}):
            with self.part("%d nodes" % nodes), folder_of(self.options) as folder, self.start(folder, nodes) as cluster:
                self.fill(cluster, self.options.base_keys)
                if nodes in points["nodes"]:
                    self.series(cluster, "nodes", [nodes])
                if nodes == BASE["nodes"]:
                    self.series(cluster, "depth", points["depth"])
                    self.series(cluster, "connections", points["connections"])
                    for value_bytes in points["value_bytes"]:
                        with self.part("values of " + size_of(value_bytes)):
                            self.fill(cluster, KEYS_OF_VALUES, value_bytes)
                            self.series(cluster, "value_bytes", [value_bytes], keys=KEYS_OF_VALUES)
        with self.part("more keys"), folder_of(self.options) as folder, self.start(folder, BASE["nodes"]) as cluster:
            self.growing(cluster, folder)

    @contextlib.contextmanager
    def part(self, name):
        """One that fails is left out, since the rest of a long run is worth having; but not when nothing works at all."""
        try:
            yield
        except Failure as failure:
            if not self.rows:
                raise
            self.leave_out(name, str(failure).removeprefix("bench: "))

    def start(self, folder, nodes):
        cluster = Eddy(self.options, folder, nodes=nodes)
        cluster.node = ",".join(cluster.host(k) for k in range(1, nodes + 1))
        return cluster

    def growing(self, cluster, folder):
        keys_before, seconds_before = 0, 0.0
        idle_keys = max([keys for keys in self.options.points["keys"] if keys <= IDLE_KEYS_MAX], default=None)
        for keys in sorted(self.options.points["keys"]):
            expected = seconds_before * keys / keys_before if keys_before else 0
            if expected > self.options.fill_seconds:
                self.leave_out("%s keys" % count(keys),
                               "writing them would take about %d s here; --fill-seconds allows more" % expected)
                break
            if shutil.disk_usage(folder).free < keys * DISK_BYTES_A_KEY:
                self.leave_out("%s keys" % count(keys), "they may need %d GB of disk; name a folder with more disk space: --dir" % (
                    keys * DISK_BYTES_A_KEY / 1e9))
                break
            began = time.monotonic()
            self.fill(cluster, keys)
            keys_before, seconds_before = keys, time.monotonic() - began
            self.read_for_a_while(cluster, keys)
            self.series(cluster, "keys", [keys])
            if keys == idle_keys:
                self.measure_idle(cluster, keys)

    def read_for_a_while(self, cluster, keys):
        """Most of many keys are only in files by now, and come to the caches as they are read."""
        seconds = min(keys // KEYS_READ_A_SECOND, READ_SECONDS_MAX)
        if seconds == 0:
            return
        say(self.options, "reading for %d s" % seconds)
        load(cluster, op="get", keys=keys, value_bytes=BASE["value_bytes"], connections=BASE["connections"], depth=16, fill=False,
             duration="%ds" % seconds)

    def leave_out(self, what, why):
        self.left_out.append("%s left out: %s" % (what, why))
        say(self.options, self.left_out[-1])

    def fill(self, cluster, keys, value_bytes=BASE["value_bytes"]):
        say(self.options, "%d nodes: writing %s keys of %s" % (len(cluster.processes), count(keys), size_of(value_bytes)))
        row = load(cluster, op="get", keys=keys, value_bytes=value_bytes, connections=1, depth=1, duration="100ms", fill=True,
                   timeout="30s")
        if row["absent"]:
            fail("gets found nothing, though every key was written")

    def series(self, cluster, name, points, keys=None):
        """Each point of it in turn, as often as there are rounds."""
        nodes = len(cluster.processes)
        samples = {(op, point): [] for point in points for op in ("set", "get")}
        for _ in range(self.options.rounds):
            for op, point in samples:
                cell = {**BASE, "keys": keys or self.options.base_keys, name: point}
                del cell["nodes"]
                settle(cluster)
                with self.part("one round of %ss, %s: %s," % (op, SERIES[name][0], count(point))):
                    samples[op, point].append(load(cluster, op=op, fill=False, duration=self.options.duration,
                                                   warm_up=self.options.warm_up, **cell))
        for (op, point), rows in samples.items():
            if not rows:
                continue

            def median(figure, rows=rows):
                return statistics.median(row[figure] for row in rows)
            errors = sum(sum(row["errors"].values()) for row in rows)
            self.rows.append({"series": name, "op": op, "nodes": nodes, **cell_of(rows[0]), "keys": keys or self.options.base_keys,
                              name: point, "server_us": round(median("server_us"), 2), "ops_per_s": round(median("ops_per_s")),
                              "p50_us": median("p50_us"), "p99_us": median("p99_us"), "errors": errors})
            say(self.options, "%s of %s %s: %.1f us" % (op, count(point), name, self.rows[-1]["server_us"]))

    def measure_idle(self, cluster, keys):
        settle(cluster)
        say(self.options, "nothing to do for %d s" % self.options.idle_seconds)
        before, began = cpu_seconds(cluster.processes), time.monotonic()
        time.sleep(self.options.idle_seconds)
        spent = cpu_seconds(cluster.processes) - before
        self.idle = {"nodes": len(cluster.processes), "keys": keys,
                     "percent_of_a_core": round(100 * spent / (time.monotonic() - began), 2)}


def cell_of(row):
    return {name: row[name] for name in ("value_bytes", "depth", "connections")}


def show_series(rows):
    for name, (title, name_of, _, _) in SERIES.items():
        of_series = {(row["op"], row[name]): row for row in rows if row["series"] == name}
        points = sorted({point for _, point in of_series})
        if not points:
            continue
        lines = []
        for point in points:
            pair = [of_series.get((op, point)) for op in ("set", "get")]
            lines.append([name_of(point), *("%.1f" % row["server_us"] if row else "" for row in pair),
                          *(count(row[figure]) if row else "" for figure in ("p50_us", "ops_per_s") for row in pair),
                          count(sum(row["errors"] for row in pair if row))])
        show([title, "set us", "get us", "set p50 us", "get p50 us", "sets/s", "gets/s", "errors"], lines)
        print()


def draw(rows, file):
    """A row of panels for each series: what it costs the nodes, and what a client waits."""
    names = [name for name in SERIES if any(row["series"] == name for row in rows)]
    height, top, left, width = 172, 104, 66, 350
    chart = Chart(880, top + len(names) * height - 22, "How the cost of an operation grows")
    chart.text(left, 26, "How the cost of an operation grows", "title", size=15)
    chart.legend(left, 46, [("a", "set"), ("b", "get")])
    figures = (("server_us", "Processor time per operation, all nodes"), ("p50_us", "Median latency"))
    for i, name in enumerate(names):
        title, name_of, _, _ = SERIES[name]
        of_series = [row for row in rows if row["series"] == name]
        x_axis = points_axis([row[name] for row in of_series], name_of, is_log=name != "nodes")
        # One scale for all panels that can share it, so that they can be compared: large values are in another world.
        alike = [row for row in rows if (row["series"] == "value_bytes") == (name == "value_bytes")]
        for j, (figure, what) in enumerate(figures):
            if i == 0:
                chart.text(left + j * (width + 76), 72, what, "title", size=13)
            lines = [(kind, [(row[name], row[figure]) for row in of_series if row["op"] == op])
                     for kind, op in (("a", "set"), ("b", "get"))]
            chart.panel((left + j * (width + 76), top + i * height, width, height - 62), "by " + title, x_axis,
                        log_axis([row[figure] for row in alike], microseconds), lines)
    chart.write(file)


def parse_options(arguments):
    parser = parser_of("./dev bench --scaling", __doc__)
    for name, (title, _, points, quick) in SERIES.items():
        parser.add_argument("--" + name.replace("_", "-"), type=list_of(positive), metavar="LIST",
                            help="%s [%s; with --quick %s]" % (title, ",".join(map(str, points)), ",".join(map(str, quick))))
    parser.add_argument("--base-keys", type=positive, default=BASE["keys"], metavar="COUNT",
                        help="keys where they are not what varies [%(default)s]")
    parser.add_argument("--rounds", type=positive, help="how often each point is measured; medians are shown [3]")
    parser.add_argument("--duration", help="duration of a measurement [1500ms]")
    parser.add_argument("--warm-up", default="300ms", help="warm-up time before a measurement [300ms]")
    parser.add_argument("--idle-seconds", type=positive,
                        help="how long to watch the idle cluster; replicas are compared once a minute [60]")
    parser.add_argument("--fill-seconds", type=positive, default=420, metavar="SECONDS",
                        help="numbers of keys that would take longer to write are left out [%(default)s]")
    parser.add_argument("--svg", metavar="FILE", help="also write a chart to this file")
    options = parser.parse_args(arguments)
    options.points = {name: sorted(set(getattr(options, name) or (quick if options.quick else points)))
                      for name, (_, _, points, quick) in SERIES.items()}
    options.rounds = options.rounds or (1 if options.quick else 3)
    options.duration = options.duration or ("500ms" if options.quick else "1500ms")
    options.idle_seconds = options.idle_seconds or (5 if options.quick else 60)
    check_programs(options, "eddyd", "eddyctl")
    check_writable(options.svg)
    return options


def main(arguments):
    options = parse_options(arguments)
    scaling = Scaling(options)
    scaling.measure()
    if options.svg:
        draw(scaling.rows, options.svg)
    if options.json:
        return show_json({"rows": scaling.rows, "idle": scaling.idle, "left_out": scaling.left_out})
    show_series(scaling.rows)
    for text in scaling.left_out:
        print(text)
    if scaling.idle:
        print("Idle, %(nodes)d nodes with %(keys)d keys: %(percent_of_a_core).2f %% of a core, all nodes together" % scaling.idle)
