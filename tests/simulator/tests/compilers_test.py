"""The same seeds give the same runs, whichever compiler built the simulator, and the second build's sanitizers find nothing."""

import json
import os
import subprocess
import sys

OURS = os.path.join(os.environ["EDDY_BIN"], "eddy-sim")
THEIRS = os.path.join(os.environ["EDDY_ROOT"], "build", "clang", "bin", "eddy-sim")


def run(program, seeds, modes):
    done = subprocess.run(["nice", program, "--seeds", seeds, *modes, "--json"], check=True, stdout=subprocess.PIPE, text=True)
    return json.loads(done.stdout)


def compare(seeds, *modes):
    if not os.path.exists(THEIRS):
        sys.exit(f"{THEIRS} is missing: ./dev build --preset clang eddy-sim makes it, as ./dev test --deep does")
    ours, theirs = run(OURS, seeds, modes), run(THEIRS, seeds, modes)
    first, last = map(int, seeds.split(".."))
    # "operations" counts only native clients, and in these modes other clients do most of the work.
    own_counter = {("--tables",): "table_writes_done", ("--streams",): "stream_records", ("--admission",): "redis_done"}.get(modes)
    operations = ours["operations"] + (ours["counters"][own_counter] if own_counter else 0)
    operations_min = 30 if modes in (("--rewind",), ("--streams",)) else 170  # their runs are short
    assert ours["runs"] == last - first + 1 and operations > operations_min * ours["runs"], ours
    different = [name for name in ours if ours[name] != theirs.get(name)]
    assert not different, (
        f"{[(name, ours[name], theirs.get(name)) for name in different]} differ."
        " Is build/clang of the same sources?"
    )
    print(f"{ours['runs']} seeds, {ours['events']} events, trace hash {ours['trace_hash']} with both")


compare(*sys.argv[1:])
