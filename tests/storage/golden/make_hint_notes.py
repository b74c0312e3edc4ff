"""Makes the directories of two killed nodes with a journal and filters of their trees. n1 has hints for n2, some without a value.
`hints.json` has keys of the bucket `shop` that n2 has missed, and their values.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_hint_notes.py DIRECTORY
"""

import json
import os
import sys

import harness
from make_additions import kill
from make_cluster import SETTINGS, keep, put


def write(n1, n2):
    harness.wait_until(lambda: all(node.counter("now_common_format") >= 20 for node in (n1, n2)), "the common format")
    kill(n2, n1)
    put(n1, "hinted", "apples", flags=("-w", "1"))
    put(n1, "large", "x" * (1 << 20), flags=("-w", "1"))
    # A clean stop saves the trees and their filters, and the journal continues from there.
    n1.stop()
    n1.restart()
    put(n1, "noted", "pears", flags=("-w", "1"))
    harness.wait_until(lambda: n1.admin("hints.show")["owners"][0]["keys_without_value"] == 1, "the hint without a value")
    # Its sync makes the earlier hint durable.
    put(n1, "synced", "plums", flags=("-w", "1"))
    n1.kill()
    return [["hinted", "apples"], ["noted", "pears"]]


def main():
    target = sys.argv[1]
    with harness.Cluster(2, environment={**SETTINGS, "EDDY_BACKGROUND_HINT_BYTES_MAX": "1MiB"}) as cluster:
        missed = write(*cluster.nodes)
        for node in cluster.nodes:
            keep(node, os.path.join(target, node.name))
    with open(os.path.join(target, "hints.json"), "w", encoding="utf-8") as file:
        file.write(json.dumps(missed) + "\n")


if __name__ == "__main__":
    main()
