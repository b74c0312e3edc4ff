"""How fast a joining node receives its data, and the effect on clients. Three nodes hold records, and a fourth one joins.

Alone: there are no clients, the limit on background work is lifted, and what the new node fetches is divided by the time that it
takes. Interrupted: likewise, and the new node is killed when it has a part of it, and started again. With clients: they read and
write at a steady rate, with the limit that nodes have by default: before the new node is there, during the transfer, and
after it. The p99 latencies are compared; on one machine the last is the fairer measure, since a fourth node takes
CPU time even without a transfer."""

import json
import os
import subprocess
import time
import urllib.request

from bench_console import check_programs, fail, folder_of, list_of, parser_of, positive, say, show_json
from bench_load import load
from bench_servers import READY_SECONDS, Eddy, cpu_seconds, settle

MOVE_SECONDS = 900
POLL_SECONDS = 0.2  # each time takes processor time from what is measured
COPYING_POLL_SECONDS = 0.02  # and this takes little
JOINER = 4
HTTP_PORT = 7480
MEASURED = ("alone", "interrupted", "with_clients")


def mixed_load(options, cluster, seconds, fill):
    """As many reads as writes; `fill`: writes all keys before that."""
    return load(cluster, mix="read=50,update=50", value_bytes=options.value_bytes, keys=options.records, rate=options.rate,
                connections=16, duration="%ds" % seconds, warm_up="500ms", fill=fill)


def ask(cluster, command):
    """What `eddyctl` shows; None while a node does not answer."""
    done = subprocess.run([os.path.join(cluster.bin, "eddyctl"), command, "--json", "--node", cluster.node],
                          capture_output=True, text=True)
    return json.loads(done.stdout) if done.returncode == 0 else None


def until(cluster, holds, seconds, what):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        shown = ask(cluster, "transfers")
        if shown is not None and holds(shown):
            return shown
        time.sleep(POLL_SECONDS)
    return fail("timed out after %d s waiting for %s" % (seconds, what))


def join(cluster):
    """Returns when the new node is being filled."""
    joiner = cluster.start(JOINER)
    until(cluster, lambda shown: shown["receivers"], READY_SECONDS, "a transfer to start")
    return joiner


def filling(cluster):
    """What the new node says of itself, at a door where asking costs next to nothing; None: nothing, or it is not filled."""
    try:
        url = "http://%s:%d/admin/v1/cluster.transfers" % (cluster.host(JOINER), HTTP_PORT)
        with urllib.request.urlopen(url, timeout=READY_SECONDS) as answer:
            shown = json.load(answer)
            return shown if shown["partitions"] else None
    except OSError:
        return None


def alone(options, cluster):
    before = cpu_seconds(cluster.processes)
    cluster.start(JOINER)
    deadline = time.monotonic() + MOVE_SECONDS
    last = copied = None
    while True:
        shown = filling(cluster)
        if shown is None and last is not None:
            break
        if time.monotonic() > deadline:
            fail("the new node did not receive its data within %d s" % MOVE_SECONDS)
        last = shown
        if copied is None and last is not None and last["copied"] == last["partitions"]:
            copied = last
            say(options, "%(copied)d partitions in %(elapsed_ms)d ms" % copied)
        time.sleep(COPYING_POLL_SECONDS)
    copied = copied or last  # it was filled between two looks
    filled_at = time.monotonic()
    until(cluster, lambda shown: not shown["moving"], MOVE_SECONDS, "the old replicas to hand over their data")
    records, size = (sum(source[what] for source in copied["sources"]) for what in ("records", "bytes"))
    seconds = copied["elapsed_ms"] / 1000
    return {"records": records, "bytes": size, "seconds": seconds, "mb_per_s": round(size / 1e6 / seconds, 1),
            "seconds_until_checked": last["elapsed_ms"] / 1000,
            "seconds_of_letting_go": round(time.monotonic() - filled_at, 1),
            "cpu_us_per_record": round((cpu_seconds(cluster.processes) - before) * 1e6 / max(records, 1), 1)}


def interrupted(options, cluster):
    joiner = join(cluster)
    least = options.records * options.value_bytes // 4  # a third of what it gets
    killed = until(cluster, lambda shown: shown["receivers"] and shown["receivers"][0]["bytes"] >= least,
                   MOVE_SECONDS, "a part to be copied")
    joiner.kill()
    joiner.wait()
    cluster.processes.remove(joiner)
    cluster.start(JOINER)
    until(cluster, lambda shown: not shown["moving"], MOVE_SECONDS, "the transfer to finish")
    (again,) = (node["counters"]["sync_pulled"] for node in ask(cluster, "status")["nodes"] if node["name"] == "n%d" % JOINER)
    return {"records_before": sum(source["records"] for source in killed["receivers"][0]["sources"]), "records_after": again}


def with_clients(options, cluster):
    before = mixed_load(options, cluster, options.seconds, False)
    join(cluster)
    during = mixed_load(options, cluster, options.seconds, False)
    moving_still = (ask(cluster, "transfers") or {"moving": None})["moving"]
    until(cluster, lambda shown: not shown["moving"], MOVE_SECONDS, "the move to end")
    settle(cluster)
    after = mixed_load(options, cluster, options.seconds, False)
    return {"requests_per_s": options.rate, "moving_still": moving_still,
            "p99_us_before": before["p99_us"], "p99_us_during": during["p99_us"], "p99_us_after": after["p99_us"],
            "during_to_before": round(during["p99_us"] / before["p99_us"], 2),
            "during_to_after": round(during["p99_us"] / after["p99_us"], 2)}


def measure(options, settings, what):
    with folder_of(options) as folder, Eddy(options, folder, "sync", settings=settings) as cluster:
        mixed_load(options, cluster, 1, True)
        settle(cluster)
        return what(options, cluster)


def parse_options(arguments):
    parser = parser_of("./dev bench --moves", __doc__)
    parser.add_argument("--only", type=list_of(str, MEASURED), default=MEASURED, help="alone, interrupted, with_clients [all]")
    parser.add_argument("--records", type=positive, help="[300000]")
    parser.add_argument("--value-bytes", type=positive, default=1024, help="[1024]")
    parser.add_argument("--limit", default="1TiB", help="background rate per second, except in with_clients [1TiB: unlimited]")
    parser.add_argument("--rate", type=positive, default=2000, help="requests of all clients a second [2000]")
    parser.add_argument("--seconds", type=positive, default=5, help="of each measurement with clients [5]")
    options = parser.parse_args(arguments)
    options.records = options.records or (30_000 if options.quick else 300_000)
    check_programs(options, "eddyd", "eddyctl")
    return options


def main(arguments):
    options = parse_options(arguments)
    lifted = {"EDDY_BACKGROUND_BYTES_PER_SECOND": options.limit}
    shown = {what.__name__: measure(options, settings, what)
             for what, settings in ((alone, lifted), (interrupted, lifted), (with_clients, {}))
             if what.__name__ in options.only}
    if options.json:
        return show_json(shown)
    for what, figures in shown.items():
        print(what.replace("_", " ") + ":")
        for name, figure in figures.items():
            print("  %s %s" % (name.replace("_", " "), figure))
