"""What the tests of rows and indexes share."""

import json
import os
import sys
import urllib.error
import urllib.request

import harness

sys.path[:0] = [os.path.join(os.environ["EDDY_ROOT"], folder) for folder in ("client/python", "client/examples")]


def ctl(node, *words, stdin=b""):
    """The output of an eddyctl command that must succeed."""
    ended = node.ctl(*words, stdin=stdin)
    assert ended.returncode == 0, ended
    return ended.stdout.decode()


def http(node, method, target, document=None):
    """The status and the JSON of the reply."""
    request = urllib.request.Request(f"http://{node.address}:{harness.HTTP}{target}", document and json.dumps(document).encode(),
                                     {"Content-Type": "application/json"}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=30) as reply:
            return reply.status, json.loads(reply.read() or "null")
    except urllib.error.HTTPError as error:
        with error:
            return error.code, json.load(error)


def split(*sides):
    """Lets no node hear another side, and waits until all have noticed. One side heals the network."""
    cut = {node: {other.name for far in sides if far is not side for other in far} for side in sides for node in side}
    for node, others in cut.items():
        ctl(node, "faults", "set", json.dumps([{"peer": name, "drop": True, "tunnel": False} for name in others]))
    for node, others in cut.items():
        harness.wait_until(lambda: missed_by(node) == others, f"{node.name} to notice")


def missed_by(node):
    return {member["name"] for member in http(node, "GET", "/admin/v1/status")[1]["members"] if not member["reachable"]}
