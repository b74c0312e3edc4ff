"""The operations of the feature matrix that concern regions. The first one comes before the others."""

from data_set import REGION_PROPERTIES, assignments, database_of, wait_for_settings
from deployment import wait_until
from operations import create_backup, restore_into_empty_cluster
from values import Stream
from verifier import verify


def set_properties(deployment, data, bucket, properties):
    """An empty value removes the property."""
    verb = "set" if data.buckets[bucket] else "create"
    deployment.ctl("bucket", verb, bucket, *assignments(properties), "--yes", "--wait")
    data.buckets[bucket] = {name: value for name, value in {**data.buckets[bucket], **properties}.items() if value != ""}
    wait_for_settings(deployment)


def add_region(deployment, data):
    """From here on, verifications write in one region and read in the other."""
    # Consumer groups need a home, and database 0 is to have none.
    streams = [value for value in data.values if value.bucket == "redis" and isinstance(value, Stream)]
    with deployment.resp(database=database_of("redis")) as client:
        for stream in streams:
            client.ask("DEL", stream.key)
            data.values.remove(stream)
    nodes = [deployment.cluster.add() for _ in range(3)]
    for node in nodes:
        node.region = "us"
        deployment.launch(node)
    wait_until(lambda: len(deployment.ctl_json("region", "list")["waiting"].get("us", ())) == len(nodes) * deployment.cores, "us to wait")
    deployment.ctl("region", "add", "us", "--linearizable", "stay", "--yes", "--wait")
    deployment.nodes += nodes
    deployment.wait_healthy()
    verify(deployment, data)
    for bucket, properties in REGION_PROPERTIES.items():
        set_properties(deployment, data, bucket, properties)
    deployment.wait_healthy()
    verify(deployment, data)


def restore_into_other_regions(deployment, data):
    """A cluster with the same regions gets the buckets' properties from the backup."""
    folder = create_backup(deployment)
    restore_into_empty_cluster(folder, data.copy(), regions=("", "", "", "us", "us", "us"))


def drain_first_region(deployment, data):
    set_properties(deployment, data, "redis:3", {"w_regions": ""})
    set_properties(deployment, data, "tuned", {"regions": "us"})
    deployment.ctl("region", "remove", "default", "--yes", "--wait")
    drained = [node for node in deployment.nodes if node.region != "us"]
    deployment.nodes = [node for node in deployment.nodes if node not in drained]
    deployment.kill(*drained)
    deployment.wait_healthy()
    verify(deployment, data)
