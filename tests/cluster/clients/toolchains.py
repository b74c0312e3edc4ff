"""The programs on the PATH with which the tests run the client libraries, and what tools/dev/client_tools.sh has fetched for them.

usage: toolchains.py PROGRAM..    fails, and says why, if one is missing or too old"""

import functools
import os
import pathlib
import re
import subprocess
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
OLDEST = {"python3": (3, 15), "node": (26,), "go": (1, 27), "javac": (25,), "mvn": (3, 10)}
GO_ENVIRONMENT = {**os.environ, "GOPROXY": "off", "GOFLAGS": "-buildvcs=false"}
# For so short a run, the optimising compiler costs more than it saves.
JVM_FLAGS = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
JAVA = ["java", *JVM_FLAGS]
JAVAC = ["javac", *(f"-J{flag}" for flag in JVM_FLAGS), "--release", str(OLDEST["javac"][0])]


@functools.cache
def why_unusable(program):
    """None if the program is recent enough."""
    needed = f"needs {program} {'.'.join(map(str, OLDEST[program]))} or later on the PATH"
    try:
        said = subprocess.run([program, "version" if program == "go" else "--version"], capture_output=True, text=True, check=True).stdout
    except (OSError, subprocess.CalledProcessError):
        return needed
    found = re.search(r"(?:v| |go)(\d+(\.\d+)*)", said)[1]
    if tuple(map(int, found.split("."))) < OLDEST[program]:
        return f"{needed}, which has {found}"
    return why_unusable("javac") if program == "mvn" else None


def require(*programs):
    """Skips the running case, class or file unless all are usable."""
    for reason in filter(None, map(why_unusable, programs)):
        raise unittest.SkipTest(reason)


def restart_in_default_python():
    """For a test that imports the Python client, because ctest starts every test in Debian's Python."""
    if sys.version_info < OLDEST["python3"]:
        require("python3")
        os.execvp("python3", ["python3", *sys.orig_argv[1:]])


def fetched(name):
    folder = ROOT / "build/client-tools" / name
    if not (folder / "pinned-by").exists():
        raise AssertionError(f"{folder} is missing: run ./dev setup")
    return folder


def class_path(name):
    require("mvn")
    return ":".join(map(str, sorted(fetched(name).glob("*.jar"))))


def pip(command):
    """A command that builds the Python client without a network."""
    require("python3")
    return ["python3", "-m", "pip", "--disable-pip-version-check", command, "--no-index", "--find-links", fetched("setuptools")]


if __name__ == "__main__":
    sys.exit(next((f"The client libraries' tooling {reason}." for reason in map(why_unusable, sys.argv[1:]) if reason), None))
