"""How fast import, backup and restore are, and how their time and memory grow with the data.

For each size, JSON lines are imported into three nodes, a backup is made of those, and it is restored into three empty nodes. The
table shows what each run of eddyctl took. Time should grow no faster than the data, and the peak memory of eddyctl should level off.

A second table shows what the rounds of `eddyctl backup run` cost at the largest size: idle, and with a client that reads and
overwrites random keys."""

import argparse
import base64
import json
import os
import random
import subprocess
import tempfile
import time
from typing import TypedDict

import bench_backup_rounds
import bench_history
from bench_console import check_programs, count, fail, folder_of, list_of, parser_of, positive, say, show, show_json
from bench_servers import Eddy


class Row(TypedDict):
    operation: str
    keys: int
    seconds: float
    keys_per_s: int
    mb_per_s: float  # of the values, each counted once
    peak_mib: int


def write_lines(path: str, keys: int, value_bytes: int) -> None:
    chance = random.Random(keys)
    with open(path, "w", encoding="ascii") as lines:
        for i in range(keys):
            value = base64.b64encode(chance.randbytes(value_bytes)).decode()
            lines.write(json.dumps({"key": f"key:{i}", "value_base64": value}) + "\n")


def timed(options: argparse.Namespace, node: str, keys: int, words: list[str], counted: str | None = None) -> Row:
    """Runs eddyctl. `counted`: the field of its summary that must equal `keys`."""
    operation = " ".join(words[:-1])
    with tempfile.TemporaryFile() as output:
        began = time.monotonic()
        process = subprocess.Popen([os.path.join(options.bin, "eddyctl"), *words, "--node", node, "--json"], stdout=output)
        _, status, usage = os.wait4(process.pid, 0)
        seconds = time.monotonic() - began
        process.returncode = os.waitstatus_to_exitcode(status)
        output.seek(0)
        summary = output.read().decode()
    if process.returncode != 0 or (counted and json.loads(summary)[counted] != keys):
        fail(f"eddyctl {operation} did not handle all {keys} keys: {summary}")
    say(options, f"{operation} of {count(keys)} keys: {seconds:.1f} s")
    return Row(operation=operation, keys=keys, seconds=round(seconds, 2), keys_per_s=round(keys / seconds),
               mb_per_s=round(keys * options.value_bytes / seconds / 1e6, 1), peak_mib=usage.ru_maxrss // 1024)


def measure(options: argparse.Namespace, keys: int) -> list[Row]:
    with folder_of(options) as files:
        lines, backups = os.path.join(files, "keys.jsonl"), os.path.join(files, "backups")
        write_lines(lines, keys, options.value_bytes)
        with folder_of(options) as folder, Eddy(options, folder, "sync") as source:
            rows = [timed(options, source.node, keys, ["import", lines], "stored"),
                    timed(options, source.node, keys, ["backup", "create", backups])]
        with folder_of(options) as folder, Eddy(options, folder, "sync") as target:
            return [*rows, timed(options, target.node, keys, ["backup", "restore", backups], "back")]


def main(arguments: list[str]) -> None:
    parser = parser_of("./dev bench --backup", __doc__)
    parser.add_argument("--keys", type=list_of(positive), help="the sizes to compare [50000,500000]")
    parser.add_argument("--value-bytes", type=positive, default=1024, help="[1024]")
    parser.add_argument("--only-run", action="store_true", help="measure only the rounds of backup run")
    parser.add_argument("--every", type=positive, metavar="SECONDS", help="the time between those rounds [20]")
    parser.add_argument("--history", action="store_true", help="measure what point_in_time costs instead")
    parser.add_argument("--other", metavar="DIR", help="with --history: the programs of another build, to compare with the property off")
    parser.add_argument("--rounds", type=positive, help="with --history: how many clusters measure SET [3]")
    options = parser.parse_args(arguments)
    check_programs(options, "eddyd", "eddyctl")
    if options.history:
        bench_history.report(options)
        return
    sizes = options.keys or ([5_000, 50_000] if options.quick else [50_000, 500_000])
    rows = [] if options.only_run else sorted((row for keys in sizes for row in measure(options, keys)), key=lambda row: row["operation"])
    rounds = bench_backup_rounds.measure(options, max(sizes))
    if options.json:
        show_json({"rows": rows, "run": rounds})
        return
    if rows:
        show(["operation", "keys", "seconds", "keys/s", "MB/s", "peak MiB"],
             [[row["operation"], count(row["keys"]), f"{row['seconds']:.2f}", count(row["keys_per_s"]), f"{row['mb_per_s']:.1f}",
               str(row["peak_mib"])] for row in rows])
        print()
    show(["backup run", ""], [[name.replace("_", " "), str(figure)] for name, figure in rounds.items()])
