"""Loads on the servers that are measured: calls of `eddyctl bench`, and what it says."""

import json
import os
import subprocess

from bench_console import fail


def command_of(servers, **options):
    """`--name value` for each option; True and False are flags: --name, --no-name."""
    command = [os.path.join(servers.bin, "eddyctl"), "bench", "--json"]
    options = {name: getattr(servers, name) for name in ("node", "door") if name not in options} | options
    for name, value in options.items():
        name = "listener" if name == "door" else name.replace("_", "-")
        command += ["--" + name, str(value)] if not isinstance(value, bool) else ["--" + name if value else "--no-" + name]
    if options["door"] in ("native", "resp"):
        command += ["--cluster", "bench"]
    return command


def load(servers, **options):
    """One row of `eddyctl bench --json`, with its errors."""
    command = command_of(servers, pids=servers.pids(), **options)
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        fail("%s ended with code %d: %s" % (" ".join(command), done.returncode, done.stderr.strip()))
    return json.loads(done.stdout)["rows"][0]


def load_without_errors(servers, **options):
    row = load(servers, **options)
    if row["errors"]:
        fail("%s %s: %s %s" % (servers.door, row["op"], row["errors"], row["error_examples"]))
    if row["absent"]:
        fail("%s: %d gets found nothing, though every key was written" % (servers.door, row["absent"]))
    return row
