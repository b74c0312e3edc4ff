"""The rates of Eddy's client libraries, from the programs in clients/.

Each program takes the hosts, a prefix for its keys, the number of keys in a request, and seconds. For that time it writes new
values of 1 KB, one request after the other, then reads them for as long, and prints both rates in keys a second. It does all that
twice, because the first pass warms up its runtime."""

import glob
import os
import subprocess
from typing import NamedTuple

from bench_console import fail
from bench_servers import Servers

PROGRAMS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "clients")
ROOT = os.path.normpath(os.path.join(PROGRAMS, "../../../.."))
FETCHED = os.path.join(ROOT, "build", "client-tools")
ENVIRONMENT = os.environ | {"PYTHONPATH": os.path.join(ROOT, "client", "python"), "PYTHONDONTWRITEBYTECODE": "1", "GOPROXY": "off"}
TITLES = {1: "1 KB", 100: "100 keys of 1 KB"}


class Library(NamedTuple):
    prepare: list[str]  # fails if the language is missing or too old
    run: list[str]


def libraries_in(folder: str) -> dict[str, Library]:
    """`folder` takes what is compiled."""
    folder = os.path.abspath(folder)
    class_path = f"{folder}:{FETCHED}/gson/*"
    java_sources = glob.glob(os.path.join(glob.escape(ROOT), "client/java/src/main/java/eddy/*.java"))
    return {"Python": Library(["python3", "-c", "import eddy_client"], ["python3", "load.py"]),
            "JavaScript": Library(["node", "-e", "require('../../../../client/javascript')"], ["node", "load.js"]),
            "Go": Library(["go", "build", "-buildvcs=false", "-o", f"{folder}/load"], [f"{folder}/load"]),
            "Java": Library(["javac", "-cp", class_path, "-d", folder, "Load.java", *java_sources], ["java", "-cp", class_path, "Load"])}


def why_unusable(library: Library) -> str | None:
    try:
        done = subprocess.run(library.prepare, cwd=PROGRAMS, env=ENVIRONMENT, capture_output=True, text=True)
    except FileNotFoundError:
        return f"{library.prepare[0]} is not on the PATH"
    if done.returncode == 0:
        return None
    return f"{library.prepare[0]} has failed, and may be too old (docs/reference/platforms.md): {' '.join(done.stderr.split())[-300:]}"


def measure(library: Library, nodes: Servers, prefix: str, keys: int, seconds: float) -> dict[str, float]:
    """Keys a second, by the name of the table's row."""
    hosts = ",".join(nodes.host(k) for k in (1, 2, 3))
    done = subprocess.run([*library.run, hosts, prefix, str(keys), str(seconds)], cwd=PROGRAMS, env=ENVIRONMENT, capture_output=True,
                          text=True)
    if done.returncode != 0:
        fail(f"{' '.join(library.run)} ended with code {done.returncode}: {done.stderr[-2000:]}")
    writes, reads = map(float, done.stdout.split()[-2:])
    return {f"write {TITLES[keys]}": writes, f"read {TITLES[keys]}": reads}
