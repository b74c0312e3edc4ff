"""Runs each client library in a process of its own, behind one protocol.

A line on its standard input is a JSON list of calls, which it makes at the same time. It answers with the list of their results.
A call has "op" and the arguments of the Python client. Keys, sort keys and values are strings whose characters are bytes. A result
has "error" if the call has failed. A member that is empty is the same as a missing one."""

import json
import os
import pathlib
import subprocess

from tests.cluster.clients import toolchains

HERE = pathlib.Path(__file__).parent
ROOT = pathlib.Path(os.environ["EDDY_ROOT"])


def command_of(language, folder):
    toolchains.require({"python": "python3", "javascript": "node", "go": "go", "java": "javac"}[language])
    match language:
        case "python":
            return ["python3", HERE / "driver.py"]
        case "javascript":
            return ["node", HERE / "driver.mjs"]
        case "go":
            subprocess.run(["go", "build", "-o", f"{folder}/driver", "."], cwd=HERE / "go", env=toolchains.GO_ENVIRONMENT, check=True)
            return [f"{folder}/driver"]
    gson = toolchains.class_path("gson")
    sources = [*(ROOT / "client/java/src").rglob("*.java"), HERE / "Driver.java"]
    subprocess.run([*toolchains.JAVAC, "-cp", gson, "-d", folder, *sources], check=True)
    return [*toolchains.JAVA, "-cp", f"{gson}:{folder}", "Driver"]


class Result(dict):
    def __getattr__(self, name):
        return self.get(name) or None

    # The method of dict would hide these members.
    values = property(lambda self: self.get("values") or [])
    keys = property(lambda self: self.get("keys") or [])


class Driver:
    def __init__(self, language, folder):
        self.process = subprocess.Popen(command_of(language, folder), stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8",
                                        env={**os.environ, "PYTHONPATH": str(ROOT / "client/python")})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def together(self, calls):
        print(json.dumps(calls), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline(), object_hook=Result)

    def attempt(self, op, **arguments):
        return self.together([{"op": op, **{name.rstrip("_"): value for name, value in arguments.items() if value is not None}}])[0]

    def __call__(self, op, **arguments):
        result = self.attempt(op, **arguments)
        if result.error:
            raise AssertionError(f"{op}: {result.error}: {result.text}")
        return result
