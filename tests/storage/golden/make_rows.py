"""Makes the directories of two nodes with rows and with both kinds of index. `rows.json` has commands of eddyctl, and what they print.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_rows.py DIRECTORY
"""

import json
import os
import sys

import harness
from make_additions import ctl
from make_cluster import SETTINGS, keep

READS = (("rows", "ann", "--bucket", "mail"), ("rows", "ann", "--bucket", "mail", "--reverse", "-n", "1"),
         ("rows", "ann", "--bucket", "ledger"), ("find", "sender", "bob", "--bucket", "mail"),
         ("find", "sender", "eve", "--bucket", "mail"), ("find", "day", "--from", "02", "--bucket", "mail"))


def write(cluster: harness.Cluster) -> None:
    node = cluster.nodes[0]
    ctl(node, "bucket", "create", "mail", "indexes=sender,day:ordered")
    ctl(node, "bucket", "create", "ledger", "consistency=linearizable")
    cluster.wait_for_settings()
    for sort, sender in ("01", "bob"), ("02", "bob"), ("03", "bob"), ("04", "bob"), ("03", "eve"):
        ctl(node, "put", "ann", f"from {sender}", "--bucket", "mail", "--sort", sort,
            "--index", f"sender={sender}", "--index", f"day={sort}")
    ctl(node, "put", "ann", "a sibling", "--bucket", "mail", "--sort", "02", "--blind")
    ctl(node, "del", "ann", "--bucket", "mail", "--sort", "04")
    ctl(node, "put", "draft", "no row", "--bucket", "mail", "--index", "sender=eve")
    ctl(node, "put", "ann", "10", "--bucket", "ledger", "--sort", "a")


def main() -> None:
    target = sys.argv[1]
    with harness.Cluster(2, environment=SETTINGS) as cluster:
        write(cluster)
        n1, n2 = cluster.nodes
        printed = [[words, ctl(n1, *words).decode()] for words in READS]
        n1.stop()
        n2.kill()
        for node in cluster.nodes:
            keep(node, os.path.join(target, node.name))
    with open(os.path.join(target, "rows.json"), "w", encoding="utf-8") as file:
        file.write(json.dumps(printed) + "\n")


if __name__ == "__main__":
    main()
