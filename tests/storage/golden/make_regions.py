"""Makes the directories of two regions of one node each, as an eddyd of that version leaves them. The link was cut, so each has writes in
its outbox. n1 of eu was stopped in order, and n2 of us was killed. `regions.json` says what both hold once they have met again.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_regions.py DIRECTORY
"""

import json
import os
import sys

import harness
from make_cluster import SETTINGS, keep


def main():
    target = sys.argv[1]
    with harness.Cluster(2, ("--enable-fault-injection",), start=False, environment=SETTINGS) as cluster:
        n1, n2 = cluster.nodes
        n1.region, n2.region = "eu", "us"
        cluster.start()
        assert n1.ctl("bucket", "create", "resident", "regions=eu:1").returncode == harness.OK
        cluster.set_links(0, ["us"])
        for node in cluster.nodes:
            with node.resp() as client:
                client.ask("SET", node.region, "written there")
                client.ask("INCRBY", "number", 21)
                # Enough for chunks, so that each region names its own chunk index.
                client.ask("SADD", "set", *(f"{node.region}{k}" for k in range(200)), *(f"both{k}" for k in range(100)))
        assert n1.ctl("put", "--bucket", "resident", "key", "only in eu").returncode == harness.OK
        n2.kill()
        assert n1.stop() == harness.STOPPED
        for node in cluster.nodes:
            keep(node, os.path.join(target, node.name))
    replies = [[["GET", "eu"], "written there"], [["GET", "us"], "written there"], [["GET", "number"], "42"], [["SCARD", "set"], 500]]
    with open(os.path.join(target, "regions.json"), "w", encoding="utf-8") as file:
        file.write(json.dumps(replies) + "\n")


if __name__ == "__main__":
    main()
