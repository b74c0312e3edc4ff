"""Makes clusters that were stopped while data was moving, one archive for each kind of change. It needs the programs of 0.6, which
move the whole ring as 0.5 does while they hold an upgrade from it. tests/cluster/upgrades/stopped_moves_test.py opens them.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_moves.py DIRECTORY [NAME..]
"""

import json
import os
import shutil
import sys
import tarfile
import tempfile

import harness
from make_cluster import SETTINGS, keep

DATA_OF_0_5 = os.path.join(os.path.dirname(os.path.abspath(__file__)), "1ba0e97")
SLOW = {"EDDY_BACKGROUND_BYTES_PER_SECOND": "64KiB", "EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"}
BUCKETS = ("shop", "bank")  # the second is linearizable
KEYS = 60
REPEATS = 8000  # of a key in its value, so that it moves slowly and compresses well


def ctl(node, *words):
    ended = node.ctl(*words)
    assert ended.returncode == harness.OK, ended


def versions(cluster):
    return cluster.nodes[0].admin("cluster.show")["versions"]


def join(cluster):
    node = cluster.add()
    node.restart()


def join_second_region(cluster):
    nodes = [cluster.add() for _ in range(3)]
    for node in nodes:
        node.region = "us"
        node.start()
    harness.wait_until(lambda: cluster.nodes[0].ctl("region", "add", "us", "--yes").returncode == harness.OK, "the new region")
    for node in nodes:
        node.wait_ready()


def change_n(cluster):
    ctl(cluster.nodes[0], "bucket", "defaults", "n=4", "--yes")


def lose_nodes(cluster):
    """Two are removed by force, which marks the buckets. Another is replaced twice, which makes four layouts."""
    n1, _, n3, *lost = cluster.nodes
    for node in lost:
        node.kill()
    harness.wait_until(lambda: n1.ctl("cluster", "force-layout", "--lost", "n4,n5", "--yes").returncode == harness.OK, "the removal")
    del cluster.nodes[3:]
    for count in (2, 3, 4):
        harness.wait_until(lambda: len(versions(cluster)) == count, f"{count} layouts")
        if count < 4:
            n3.kill()
            shutil.rmtree(n3.directory)
            n3.start("--replace", "n3")


# For each name: the number of members, whether the cluster keeps the format of 0.5, and the change.
MOVES = {
    "held": (3, True, None),
    "join": (3, True, join),
    "second-region": (3, True, join_second_region),
    "change-of-n": (4, True, change_n),
    "losses": (5, True, lose_nodes),
    "join-by-partition": (3, False, join),
}


def restart(cluster, settings):
    for node in cluster.nodes:
        node.stop()
    cluster.environment = {**cluster.environment, **settings}
    cluster.start()


def record(path, members, is_held, change):
    with harness.Cluster(2, start=False, environment={**SETTINGS, "EDDY_HOLD_UPGRADE": str(is_held).lower()}) as cluster:
        for node in cluster.nodes:
            shutil.copytree(os.path.join(DATA_OF_0_5, node.name), node.directory)
        cluster.start()
        n1 = cluster.nodes[0]
        while len(cluster.nodes) < members:
            join(cluster)
            ctl(n1, "cluster", "wait")
        ctl(n1, "bucket", "create", "shop", "siblings_max=50")
        ctl(n1, "bucket", "create", "bank", "consistency=linearizable")
        cluster.wait_for_settings()
        keys = [f"key{number}" for number in range(KEYS)]
        with n1.resp() as client:
            for bucket in BUCKETS:
                for key in keys:
                    client.ask("EDDY.PUT", bucket, key, key * REPEATS)
        ctl(n1, "repair", "--all", "--wait")
        restart(cluster, SLOW)
        deleted = []
        if change:
            change(cluster)
            harness.wait_until(lambda: len(versions(cluster)) > 1, "the move to begin")
        if change not in (None, lose_nodes):
            deleted, keys = keys[:3], keys[3:] + ["late"]
            for bucket in BUCKETS:
                assert n1.ctl("put", "--bucket", bucket, "late", "late" * REPEATS).returncode == harness.OK
                for key in deleted:
                    ctl(n1, "del", "--bucket", bucket, key)
        facts = {"regions": [node.region for node in cluster.nodes], "buckets": BUCKETS, "keys": keys, "deleted": deleted,
                 "repeats": REPEATS, "layouts": len(versions(cluster)), "format": n1.counter("now_common_format"),
                 "lost": n1.admin("settings.show")["values"].get("lost_buckets", {}).get("value")}
        assert (facts["layouts"] > 1) == bool(change), facts
        cluster.nodes[1].kill()
        cluster.terminate(harness.END_SECONDS)
        with tempfile.TemporaryDirectory() as folder, tarfile.open(path, "w:xz") as archive:
            for node in cluster.nodes:
                keep(node, os.path.join(folder, node.name))
            with open(os.path.join(folder, "move.json"), "w", encoding="utf-8") as file:
                json.dump(facts, file)
            for name in sorted(os.listdir(folder)):
                archive.add(os.path.join(folder, name), name)


if __name__ == "__main__":
    os.makedirs(sys.argv[1], exist_ok=True)
    for move in sys.argv[2:] or MOVES:
        record(os.path.join(sys.argv[1], move + ".tar.xz"), *MOVES[move])
