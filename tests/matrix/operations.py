"""The operations of the feature matrix, done as the manual describes them.

Each takes a deployment that holds the data set, verifies its result, and leaves the deployment healthy and equal to the data set, so
operations can follow each other in any order.
"""

import contextlib
import os
import shutil
import tempfile

from data_set import log_in, run_steps, wait_for_settings
from deployment import ONE_REGION, Deployment, RespError, harness, quoted, wait_until
from past import mark_moment
from tables import TableError, call
from values import Hash, List, Set, SortedSet, Step, Stream, String
from verifier import require_none, verify, verify_reads

OPERATIONS = []


def operation(function):
    OPERATIONS.append(function)
    return function


def run_chain(deployment, data, chain):
    for step in chain:
        print(step.__name__, flush=True)
        step(deployment, data)


def create_backup(deployment):
    folder = tempfile.mkdtemp(prefix="backup-", dir=deployment.folder)
    deployment.ctl("backup", "create", folder)
    return folder


def restore_into_empty_cluster(folder, data, regions=ONE_REGION, programs=harness.BIN):
    """`data` is the state at the time of the backup."""
    with Deployment(programs, regions) as target:
        target.ctl("backup", "restore", folder)
        log_in(target)
        wait_for_settings(target)
        with target.http() as client:
            assert call(client, "ListStreams")["Streams"] == []
        data.enable_streams(target)
        verify(target, data)


@operation
def backup_and_restore(deployment, data):
    restore_into_empty_cluster(create_backup(deployment), data.copy())


@operation
def restore_from_copied_directories(deployment, data):
    folder = tempfile.mkdtemp(prefix="copies-", dir=deployment.folder)
    for node in deployment.nodes:
        assert node.stop() == harness.STOPPED, node.log()
    for node in deployment.nodes:
        shutil.copytree(node.directory, os.path.join(folder, node.name))
    deployment.start(*deployment.nodes)
    deployment.wait_healthy()
    restore_into_empty_cluster(folder, data.copy())


@operation
def restore_over_newer_data(deployment, data):
    """The restore must neither undo a later write nor bring back a removed element."""
    folder = create_backup(deployment)
    verify(deployment, data)
    deployment.ctl("backup", "restore", folder)
    verify(deployment, data)


@operation
def undelete(deployment, data):
    folder = create_backup(deployment)
    with deployment.http() as client:
        for value in data.values:
            if not data.buckets[value.bucket].get("closed") and not value.bucket.startswith("redis"):
                status, body = client.request("DELETE", f"/kv/{quoted(value.bucket)}/{quoted(value.key)}")
                assert status == 204, (value, status, body)
        for table in data.tables[:1]:
            call(client, "DeleteTable", TableName=table.name)
    with deployment.resp() as client:
        client.ask("FLUSHALL")
        assert client.ask("DBSIZE") == 0
    deployment.ctl("backup", "restore", folder, "--over-deletes")
    data.enable_streams(deployment)
    verify(deployment, data)


@operation
def restore_to_a_point_in_time(deployment, data):
    buckets = [name for name, properties in data.buckets.items() if properties.get("point_in_time")]
    moment = mark_moment()
    with deployment.resp() as client:
        for bucket in buckets:
            client.ask("SELECT", bucket.removeprefix("redis:"))
            client.ask("FLUSHDB")
    folder = create_backup(deployment)
    for bucket in buckets:
        deployment.ctl("backup", "restore", folder, "--bucket", bucket, "--at", str(moment), "--over-deletes")
    verify(deployment, data)


@operation
def export_and_import(deployment, data):
    """An export holds keys only, so the operator sets up the new cluster first."""
    exported = deployment.ctl("export", "--all-buckets")
    data = data.copy()
    with Deployment() as target:
        data.write_settings(target)
        target.ctl("import", "-", stdin=exported)
        for table in data.tables:
            table.create(target)
        data.enable_streams(target)
        for table in data.tables:
            folder = tempfile.mkdtemp(prefix="export-", dir=deployment.folder)
            deployment.ctl("table", "export", table.name, folder)
            target.ctl("table", "import", table.name, folder)
            table.changes = [(None, item) for item in table.items.values()]
        data.close_buckets(target)
        verify(target, data)


def add_node(deployment):
    node = deployment.cluster.add()
    node.region = deployment.nodes[0].region
    deployment.start(node)
    deployment.nodes.append(node)
    deployment.wait_healthy()


def change_members(deployment, verb, *nodes):
    """Stages the change for each core of the nodes, and commits it."""
    for members in zip(*(deployment.members_of(node) for node in nodes)):
        deployment.ctl("cluster", verb, *members)
    deployment.ctl("cluster", "commit", "--yes", "--wait")


def retire(deployment, node):
    deployment.nodes.remove(node)
    deployment.kill(node)
    deployment.wait_healthy()


@operation
def join(deployment, data):
    add_node(deployment)
    verify(deployment, data)


@operation
def leave(deployment, data):
    if sum(node.region == deployment.nodes[0].region for node in deployment.nodes) == 3:
        add_node(deployment)
    change_members(deployment, "leave", deployment.nodes[0])
    retire(deployment, deployment.nodes[0])
    verify(deployment, data)


@operation
def replace_running_node(deployment, data):
    old, new = deployment.nodes[0], deployment.cluster.add()
    new.region = old.region
    deployment.launch(new, settings={"EDDY_AUTO_JOIN": "false"})
    wait_until(lambda: len(deployment.ctl_json("members")["askers"]) == deployment.cores, f"{new.name} to ask to join", every=0.1)
    change_members(deployment, "replace", old, new)
    deployment.nodes.append(new)
    retire(deployment, old)
    verify(deployment, data)


@operation
def replace_dead_nodes(deployment, data):
    """Every node loses its disk in turn, because an untouched replica would hide what a new one failed to receive."""
    for node in deployment.nodes:
        deployment.kill(node)
        shutil.rmtree(node.directory)
        deployment.start(node, flags=("--replace", node.name))
        deployment.wait_healthy()
    verify(deployment, data)


def set_default_n(deployment, data, n):
    deployment.ctl("bucket", "defaults", f"n={n}", "--yes", "--wait")
    data.defaults["n"] = n
    wait_for_settings(deployment)
    deployment.wait_healthy()


@operation
def change_n(deployment, data):
    """One replica must end up with all of the data, and then pass all of it on."""
    set_default_n(deployment, data, 1)
    set_default_n(deployment, data, 3)
    verify(deployment, data)


@operation
def single_replica(deployment, data):
    set_default_n(deployment, data, 1)
    verify(deployment, data)
    set_default_n(deployment, data, 3)


def set_disks_full(deployment, nodes, full):
    def refuses_writes(member):
        with deployment.http_of_member(member) as client:
            metrics = client.request("GET", "/metrics")[1].splitlines()
        return any(line.startswith(b"eddy_out_of_room") and line.endswith(b" 1") for line in metrics)

    members = [member for node in nodes for member in deployment.members_of(node)]
    for member in members:
        deployment.set_faults(member, disk_full=full)
    wait_until(lambda: all(refuses_writes(member) == full for member in members), "the nodes to notice their disks", every=0.1)


def refuse_additions(deployment, data):
    """The first step of these models' changes adds data. It must fail, so the data set stays as it is."""
    adding = [value for value in data.copy().values if isinstance(value, (String, Hash, Set, SortedSet, List, Stream))]
    steps = [(value, [Step(value.change()[0].command, RespError)]) for value in adding]
    require_none(run_steps(deployment, deployment.nodes[0], steps))
    with deployment.http() as client:
        for table in data.copy().tables:
            with contextlib.suppress(TableError):
                table.add(client, 1)
                raise AssertionError(f"table {table.name} has taken an item although the disks are full")


@operation
def all_disks_full(deployment, data):
    """Everything stays readable, and a refused write changes nothing."""
    set_disks_full(deployment, deployment.nodes, True)
    refuse_additions(deployment, data)
    verify_reads(deployment, data)
    set_disks_full(deployment, deployment.nodes, False)
    verify(deployment, data)


@operation
def one_disk_full(deployment, data):
    set_disks_full(deployment, deployment.nodes[:1], True)
    verify(deployment, data, degraded=True)
    set_disks_full(deployment, deployment.nodes[:1], False)
    verify(deployment, data)


@operation
def two_cores(deployment, data):
    deployment.cores = 2
    for node in deployment.nodes:
        deployment.restart(node)
    deployment.wait_healthy()
    verify(deployment, data)


@operation
def tls(deployment, data):
    folder = tempfile.mkdtemp(prefix="certificates-", dir=deployment.folder)
    deployment.ctl("cert", "ca", "--of", deployment.cluster.name, "--dir", folder)
    deployment.ca = os.path.join(folder, "ca.crt")
    for mode in ("accept", "require"):
        deployment.settings.update(EDDY_TLS_CLIENTS=mode, EDDY_TLS_PEERS=mode)
        for node in deployment.nodes:
            deployment.restart(node)
        deployment.wait_healthy()
    verify(deployment, data)


def rolling_upgrade(deployment, data):
    """For a deployment of the previous release, without a hold. eddyctl is upgraded last."""
    deployment.cluster.eddyd = harness.EDDYD
    for node in deployment.nodes:
        deployment.restart(node)
        deployment.wait_healthy()
        deployment.ctl("hints", "wait")
        verify(deployment, data)
    deployment.eddyctl = harness.EDDYCTL
    assert deployment.ctl_json("upgrade", "status")["state"] == "finished"
    verify(deployment, data)
