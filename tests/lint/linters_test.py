"""Every new file (new_files.py) passes the linter of its language.

usage: linters_test.py BUILD_DIR LINTER
"""

import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tree
from new_files import new_files
from tests.cluster.clients import toolchains

# Debian's ESLint needs this to find its modules when Node.js is not Debian's.
DEBIAN_NODE_PATH = "/usr/share/nodejs:/usr/lib/nodejs"

# For these libraries and programs, clang-tidy spends more time on the headers that they share than on their own sources.
# So it reads each batch at once, in this order. resp_test is left out because server_test has another class FakeFront.
BATCHES = [
    ["core_test", "io_test", "node_test", "tools_test", "server_test", "simulator_test", "fuzz_replay_test"],
    ["eddy_wire", "eddy_types", "eddy_storage", "eddy_password", "eddy_route_policy", "eddy_client_core", "eddy_insight",
     "eddy_rocks_engine", "eddy_lua"],
]


def complaints(root, command, paths, **environment):
    """What the command says about the files if it fails: one text, or none."""
    if not paths:
        return []
    try:
        done = subprocess.run([*command, *paths], cwd=root, env={**os.environ, **environment}, text=True, errors="replace",
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    except FileNotFoundError:
        return [f"{command[0]} is not installed: run ./dev setup"]
    return [] if done.returncode == 0 else [done.stdout.strip() or f"{command[0]} exited with {done.returncode}"]


def compile_commands(build):
    return json.loads((build / "compile_commands.json").read_text(encoding="utf-8"))


def preprocessor_flags(build):
    """The include paths and macros of all targets together. A unity build has no command for a single source, and no
    build has one for a header."""
    folders, macros = {}, {}
    for entry in compile_commands(build):
        words = shlex.split(entry["command"].replace(" -isystem ", " -isystem"))
        folders.update((word, None) for word in words if word.startswith(("-I", "-isystem")))
        macros.update((word.partition("=")[0], word) for word in words if word.startswith("-D"))
    macros.pop("-D_FORTIFY_SOURCE", None)  # needs optimisation
    return [*folders, *macros.values()]


def sources_by_library(build, sources):
    """The sources by library or program (tools/cmake/units.cmake). One that is in no unit is alone, under its own name."""
    left, groups = set(sources), defaultdict(list)
    files = {Path(entry["file"]) for entry in compile_commands(build)}
    for unit in sorted(file for file in files if file.parent.name == "units"):
        for path in re.findall(r'#include "(.*)"', unit.read_text(encoding="utf-8")):
            if path in left:
                left.remove(path)
                groups[re.sub(r"_o[g12]$", "", unit.stem)].append(path)
    return {**groups, **{path: [path] for path in sorted(left)}}


def in_batches(groups):
    """Lists of groups: those of each of BATCHES, and every other group alone."""
    left = dict(groups)
    batches = [[left.pop(name) for name in names if name in left] for names in BATCHES]
    return [*filter(None, batches), *([group] for group in left.values())]


def reached_from(root, sources):
    """The sources, and the files of the tree that they include, directly or not."""
    reached, waiting = set(sources), list(sources)
    while waiting:
        for _, _, name in tree.Source(root, waiting.pop()).includes():
            if name not in reached and (root / name).is_file():
                reached.add(name)
                waiting.append(name)
    return reached


def clang_tidy(root, build):
    """Parsing library headers takes much of clang-tidy's time, so it reads the new sources of a library or batch together."""
    paths = new_files(root, "c++")
    sources = [path for path in paths if path.endswith(".cc")]
    groups = sources_by_library(build, sources)
    # A header is checked with the new sources that include it, and otherwise with the other such headers.
    if lone_headers := sorted(set(paths) - reached_from(root, sources)):
        groups["headers"] = lone_headers
    command = ["clang-tidy-22", "--quiet", "--checks=-bugprone-suspicious-include",  # the sources of a group are included
               "--header-filter=(^|/)(" + "|".join(map(re.escape, paths)) + ")$"]
    # Clang 22 rejects the consteval checks of fmt 10's own headers. The compiler checks our format strings anyway.
    flags = ["-std=c++23", "-xc++", "-w", "-DFMT_CONSTEVAL=", *preprocessor_flags(build)]

    def check(group):
        return complaints(root, command, [group[-1], "--", *flags, *(f"-include{path}" for path in group[:-1])],
                          GLIBC_TUNABLES="glibc.malloc.hugetlb=1")  # huge pages save a tenth of its time

    def check_batch(batch):
        together = check(sum(batch, []))
        if not together or len(batch) == 1:
            return together
        # Private names need only be unique within a library, so what counts is the result for each one alone.
        apart = sum(map(check, batch), [])
        if not apart:
            print("Each library passes, but their batch does not, which doubles the time. Rename what clashes:", *together, sep="\n")
        return apart

    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        return sum(pool.map(check_batch, sorted(in_batches(groups), key=lambda batch: sum(map(len, batch)), reverse=True)), [])


def flake8(root, _build):
    return complaints(root, ["/usr/bin/flake8"], new_files(root, "python"))


def mypy(root, _build):
    sources = [path for path in new_files(root, "python") if "tests" not in Path(path).parts and not path.endswith("_test.py")]
    # One folder at a time, because scripts in different folders may have the same module name.
    folders = defaultdict(list)
    for path in sources:
        # mypy calls every script without a suffix __main__.
        folders[Path(path).parent if path.endswith(".py") else path].append(path)
    with tempfile.TemporaryDirectory() as cache:
        command = ["/usr/bin/mypy", f"--cache-dir={cache}"]
        # Examples and benchmarks import the Python client.
        return [text for paths in folders.values() for text in complaints(root, command, paths, MYPYPATH="client/python")]


def shellcheck(root, _build):
    return complaints(root, ["shellcheck", "--format=gcc"], new_files(root, "shell"))


def eslint(root, _build):
    return complaints(root, ["/usr/bin/eslint", "--format=unix", "--no-ignore", "--max-warnings=0"], new_files(root, "javascript"),
                      NODE_PATH=DEBIAN_NODE_PATH)


def gofmt(root, _build):
    toolchains.require("go")
    # Its exit status is 0 also for a file that it would change.
    script = 'set -o pipefail; gofmt -l "$@" | awk \'{ print $0 ": run gofmt -w on it" } END { exit NR > 0 }\''
    return complaints(root, ["bash", "-c", script, "gofmt"], new_files(root, "go"))


def in_go_packages(root, command):
    """The command runs in each package's folder, because the packages belong to several modules."""
    folders = sorted({Path(path).parent for path in new_files(root, "go")})
    return [re.sub(r"(?m)^(\./)?(?=\w+\.go:)", f"{folder}/", text)
            for folder in folders for text in complaints(root / folder, command, ["."], **toolchains.GO_ENVIRONMENT)]


def go_vet(root, _build):
    toolchains.require("go")
    return in_go_packages(root, ["go", "vet"])


def staticcheck(root, _build):
    toolchains.require("go")
    return in_go_packages(root, [toolchains.fetched("staticcheck") / "staticcheck"])


def checkstyle(root, _build):
    command = [*toolchains.JAVA, "-cp", toolchains.class_path("checkstyle"), "com.puppycrawl.tools.checkstyle.Main"]
    return complaints(root, [*command, "-c", str(Path(__file__).with_name("checkstyle.xml"))], new_files(root, "java"))


def javac(root, _build):
    with tempfile.TemporaryDirectory() as classes:
        return complaints(root, [*toolchains.JAVAC, "-Xlint:all", "-Xdoclint:all,-missing", "-Werror",
                                 "-cp", toolchains.class_path("gson"), "-d", classes], new_files(root, "java"))


LINTERS = {linter.__name__: linter
           for linter in (clang_tidy, flake8, mypy, shellcheck, eslint, gofmt, go_vet, staticcheck, checkstyle, javac)}

if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[2] not in LINTERS:
        sys.exit(f"{__doc__}LINTER is one of: {' '.join(LINTERS)}")
    if sys.argv[2] == "clang_tidy":
        os.nice(19)  # it would take every core from the tests that run at the same time
    tree.run(lambda root: LINTERS[sys.argv[2]](root, Path(sys.argv[1]).resolve()))
