"""Makes the directories of two nodes that were killed with these items of format 19: the record of an unfinished exact restore of
database 2, `point_in_time` on the bucket ~tables, the stream of a deleted table, and the mark of a log whose keys a client tracks.
`restores.json` has the restore's id, and `log.json` has commands and what they answer in the tracked database 1.

    EDDY_BIN=FOLDER-OF-ITS-PROGRAMS PYTHONPATH=tests/cluster/support python3 tests/storage/golden/make_restore_records.py DIRECTORY
"""

import json
import os
import pathlib
import subprocess
import sys

import dynamodb_support as support
import harness
import redis
from make_cluster import SETTINGS, keep


def leave_restore(node, folder):
    redis.Redis(node.address, harness.RESP, 2).mset({f"key-{number}": number for number in range(20)})
    node.ctl("backup", "create", os.path.join(folder, "backups")).check_returncode()
    words = ["backup", "restore", "backups", "--bucket", "redis:2", "--exact", "--yes", "--rate", "2", "--node", node.address]
    with subprocess.Popen([harness.EDDYCTL, *words], cwd=folder) as process:
        try:
            return harness.wait_until(lambda: node.admin("process.show")["restores"], "the record")[0]["id"]
        finally:
            process.kill()


def main():
    target = pathlib.Path(sys.argv[1])
    with harness.Cluster(2, environment={**SETTINGS, "EDDY_BOOTSTRAP_DATABASES": "linearizable"}) as cluster:
        node = cluster.nodes[0]
        restore = leave_restore(node, cluster.folder)
        dynamodb = support.client(node)
        support.create_table(dynamodb, "orders", "id", **support.stream_of())
        node.ctl("bucket", "set", "~tables", "point_in_time=true", "--yes").check_returncode()
        dynamodb.put_item(TableName="orders", Item=support.typed({"id": "last"}))
        with node.resp() as listener, node.resp() as client:
            listener_id = listener.ask("CLIENT", "ID")
            listener.ask("SUBSCRIBE", "__redis__:invalidate")
            for command in (("SELECT", 1), ("CLIENT", "TRACKING", "ON", "REDIRECT", listener_id), ("GET", "cached"),
                            ("SET", "cached", "new")):
                client.ask(*command)
            dynamodb.delete_table(TableName="orders")
            for each in cluster.nodes:
                each.kill()
                keep(each, target / each.name)
    (target / "restores.json").write_text(json.dumps([[restore]]) + "\n", encoding="utf-8")
    (target / "log.json").write_text(json.dumps([[["GET", "cached"], "new"]]) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
