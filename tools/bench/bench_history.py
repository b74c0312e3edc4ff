"""What point_in_time costs, for `./dev bench --backup --history`: CPU time of SET, and the rewind of ten times the history."""

import argparse
import contextlib
import os
import random
import statistics
import subprocess
import time

from bench_clients import SLOTS, costs_in_turns, play, scripts_of
from bench_commands import Cell, load_of
from bench_console import fail, folder_of, say, show, show_json
from bench_servers import RESP_PORT, Eddy

ROUNDS = 3
# The keys are as many, so that nearly every SET saves a row.
REQUESTS = 30_000
HISTORY_KEYS = 20_000


def switch_on(servers: Eddy) -> None:
    command = [os.path.join(servers.bin, "eddyctl"), "bucket", "set", "redis", "point_in_time=true", "--node", servers.node]
    # It is refused until the nodes know each other's versions.
    servers.wait_until(lambda: subprocess.run(command, capture_output=True).returncode == 0, "point_in_time was not accepted")


def set_ratios(options: argparse.Namespace) -> dict[str, float]:
    """Medians over new clusters, because two clusters of one program differ by a few percent."""
    requests = REQUESTS // 20 if options.quick else REQUESTS
    shape = argparse.Namespace(keys=requests, connections=50)
    builds = [("off", options), ("on", options)]
    if options.other:
        builds.append(("other", argparse.Namespace(**{**vars(options), "bin": options.other})))
    rounds = []
    for _ in range(options.rounds or (1 if options.quick else ROUNDS)):
        builds.append(builds.pop(0))
        with contextlib.ExitStack() as running:
            clusters = {name: running.enter_context(Eddy(build, running.enter_context(folder_of(build)), door="resp"))
                        for name, build in builds}
            switch_on(clusters["on"])
            loads = [load_of(shape, cluster, Cell("SET", "one node", 16), requests) for cluster in clusters.values()]
            pass_tick(clusters["on"])
            rounds.append({name: cost.us for name, cost in zip(clusters, costs_in_turns(loads, requests))})
        say(options, "SET: " + ", ".join(f"{name} {us:.1f} us" for name, us in rounds[-1].items()))
    return {f"SET, {this} / {that}": round(statistics.median(each[this] / each[that] for each in rounds), 3)
            for this, that in (("off", "other"), ("on", "off")) if that in rounds[0]}


def pass_tick(servers: Eddy) -> int:
    """Returns the Unix second that has just begun."""
    second = int(time.time()) + 1
    servers.wait_until(lambda: time.time() >= second, "the clock did not advance")
    return second


def time_backup(servers: Eddy, *words: str) -> dict[str, float]:
    began = time.monotonic()
    peak_kib = 0
    command = [os.path.join(servers.bin, "eddyctl"), "backup", *words, "--node", servers.node]
    with open(os.path.join(servers.folder, "eddyctl.log"), "w+", encoding="utf-8") as log:
        process = subprocess.Popen(command, stdout=log, stderr=log)
        # ru_maxrss would include this large process, from before the exec.
        while process.poll() is None:
            with open(f"/proc/{process.pid}/status", encoding="utf-8") as status:
                peak_kib = next((int(line.split()[1]) for line in status if line.startswith("VmHWM")), peak_kib)
            time.sleep(0.005)
        if process.returncode != 0:
            log.seek(0)
            fail(f"eddyctl backup {words[0]} failed: {log.read()}")
    return {"seconds": round(time.monotonic() - began, 3), "peak_mib": peak_kib // 1024}


def rewinds(options: argparse.Namespace) -> list[dict[str, float]]:
    """The same keys of one node are overwritten once and ten times. --plan reads all history, and leaves out the constant writes."""
    keys = [f"key:{i}" for i in range(HISTORY_KEYS // 20 if options.quick else HISTORY_KEYS)]
    rows: list[dict[str, float]] = []
    with folder_of(options) as folder, Eddy(options, folder, nodes=1) as servers:
        switch_on(servers)
        commands = ((key, ["SET", key, random.randbytes(options.value_bytes // 2).hex()]) for key in keys)
        scripts = scripts_of(commands, [(servers.node, RESP_PORT)] * SLOTS, 4, 50)
        play(servers, scripts)
        moment = pass_tick(servers) + 1
        for passes in range(1, 11):
            pass_tick(servers)
            play(servers, scripts)
            if passes not in (1, 10):
                continue
            backups = os.path.join(folder, f"backups-{passes}")
            time_backup(servers, "create", backups)
            rows.append({"changes": passes * len(keys), **time_backup(servers, "restore", backups, "--bucket", "redis", "--at", str(moment),
                                                                      "--plan", "--work-dir", folder)})
    return rows


def report(options: argparse.Namespace) -> None:
    ratios, rows = set_ratios(options), rewinds(options)
    ratios["rewind, ten times the history"] = round(rows[1]["seconds"] / rows[0]["seconds"], 1)
    if options.json:
        show_json({"ratios": ratios, "rewinds": rows})
        return
    show(["", "ratio"], [[name, f"{ratio:.2f}"] for name, ratio in ratios.items()])
    show(["changes rewound", "seconds", "peak MiB"], [[str(value) for value in row.values()] for row in rows])
