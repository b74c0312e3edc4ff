"""The steps of an upgrade that is held, taken back, and done again. They begin with a deployment of the previous release.

Every new disk format must pass them, so extend the data set with whatever makes a node write that format.
"""

import os
import shutil

from deployment import OLD_PROGRAMS, SECONDS, harness, wait_until
from load import running_load
from operations import create_backup, restore_into_empty_cluster
from verifier import verify

OLD_EDDYD = os.path.join(OLD_PROGRAMS or "", "eddyd")


def expect_state(deployment, state):
    shown = deployment.ctl_json("upgrade", "status")
    assert shown["state"] == state, shown


def expect_refusal(deployment, verb, text):
    ended = deployment.run("upgrade", verb)
    assert ended.returncode != harness.OK and text in " ".join(ended.stderr.decode().split()), ended


def restart_all_under_load(deployment, eddyd):
    """The second node is killed, so the other program also has to read a directory that was not closed."""
    deployment.cluster.eddyd = eddyd
    with running_load(deployment) as load:
        for node in deployment.nodes:
            if node is deployment.nodes[1]:
                deployment.kill(node)
            else:
                assert node.stop() == harness.STOPPED, node.log()
            load.wait_for_progress()
            deployment.start(node)
            deployment.wait_healthy()
            load.wait_for_progress()
            deployment.ctl("hints", "wait")
    expect_state(deployment, "held")


def hold_and_lose_the_upgraded_node(deployment, _data):
    """Afterwards the hold is known only from the disks of nodes that run the previous release."""
    *others, upgraded = deployment.nodes
    deployment.eddyctl = harness.EDDYCTL
    expect_state(deployment, "not begun")
    expect_refusal(deployment, "hold", "no member that answers runs the new release")
    deployment.cluster.eddyd = harness.EDDYD
    deployment.restart(upgraded)
    deployment.wait_healthy()
    expect_state(deployment, "not held")
    assert deployment.run("upgrade", "hold", login=()).returncode == harness.REFUSED
    deployment.ctl("upgrade", "hold")
    expect_refusal(deployment, "finish", "runs the previous release")

    deployment.kill(upgraded)
    shutil.rmtree(upgraded.directory)
    for node in others:
        assert node.stop() == harness.STOPPED, node.log()
    deployment.cluster.eddyd = OLD_EDDYD
    deployment.start(*others)
    expect_state(deployment, "held")
    deployment.cluster.eddyd = harness.EDDYD
    deployment.start(upgraded, flags=("--replace", upgraded.name))
    deployment.wait_healthy()


def upgrade_under_load(deployment, data):
    restart_all_under_load(deployment, harness.EDDYD)
    verify(deployment, data)


def restore_with_the_previous_release(deployment, data):
    restore_into_empty_cluster(create_backup(deployment), data.copy(), programs=OLD_PROGRAMS)


def roll_back_under_load(deployment, data):
    restart_all_under_load(deployment, OLD_EDDYD)
    verify(deployment, data)


def finish_under_load(deployment, data):
    with running_load(deployment) as load:
        deployment.ctl("upgrade", "finish", "--yes")
        load.wait_for_progress()
    expect_state(deployment, "finished")
    verify(deployment, data)


def refuse_the_previous_release(deployment, _data):
    deployment.cluster.eddyd = OLD_EDDYD
    newcomer = deployment.cluster.add()
    deployment.launch(newcomer)
    wait_until(lambda: "install the cluster's version on that node" in newcomer.log(), "the refusal", SECONDS)
    deployment.kill(newcomer)
    node = deployment.nodes[0]
    assert node.stop() == harness.STOPPED, node.log()
    deployment.launch(node)
    assert node.end() == harness.NO_DIRECTORY and "start the version of Eddy that wrote it" in node.log(), node.log()
    deployment.cluster.eddyd = harness.EDDYD
    deployment.start(node)
    deployment.wait_healthy()
