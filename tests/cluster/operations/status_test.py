"""What status, doctor and the Helm chart's stop hook make of buckets and nodes in unusual states."""

import json
import os
import shutil
import subprocess
import unittest
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import harness
from hanging_syncs import prepare_hanging_syncs
from harness import OK, UNHEALTHY, RespError, wait_until
from local_cluster import ClusterError

PRE_STOP = os.path.join(os.environ["EDDY_ROOT"], "docker", "helm", "eddy", "pre-stop.sh")


def said(node, *words):
    ended = node.ctl(*words)
    return " ".join((ended.stdout + ended.stderr).decode().split())


def complaints(node):
    return [each for each in json.loads(node.ctl("doctor", "--json").stdout)["findings"] if each["weight"] != "good"]


def public_json(node, path):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{node.address}:{harness.HTTP}/admin/v1/{path}", timeout=60) as reply:
        return json.load(reply)


class StatusTest(unittest.TestCase):
    def test_buckets_that_refuse_requests_are_named_to_those_who_may_see_them(self):
        with harness.Cluster(3) as cluster:
            n1, _, n3 = cluster.nodes
            self.assertEqual(n1.ctl("bucket", "create", "audit", "w=3").returncode, OK)
            wait_until(lambda: "WORKING, with nothing to spare" in said(n1, "status"), "the verdict")
            self.assertIn("if any 1 node fails, except in bucket 'audit'", said(n1, "status"))
            self.assertIn("one node's failure makes keys of bucket 'audit' unavailable", said(n1, "doctor"))
            warned = said(n1, "wait", "--safe-to-stop", "n3")
            self.assertIn("while n3 is down, bucket 'audit' refuses writes", warned)
            self.assertNotIn("safe to stop", warned)
            waited = n1.ctl("wait", "--safe-to-stop", "n3", "--json")
            self.assertEqual((waited.returncode, json.loads(waited.stdout)["safe_to_stop"]), (OK, False))
            n3.kill()
            self.assertIn("NOT SAFE: n3 is down or cut off. Bucket 'audit' refuses writes. All other buckets are", said(n1, "status"))
            self.assertIn("bucket 'audit' refuses writes", [each["text"] for each in complaints(n1)])

            self.assertEqual(n1.ctl("user", "set", "ann", "on", "allkeys", "allcommands", ">secret").returncode, OK)
            self.assertEqual(n1.ctl("user", "set", "default", "off").returncode, OK)
            for text in (said(n1, "status"), *(json.dumps(public_json(n1, path)) for path in ("status", "cluster.status"))):
                self.assertIn("1 bucket refuses writes", text)
                self.assertNotIn("audit", text)
            self.assertNotIn("audit", json.dumps(public_json(n1, "buckets.rules?bucket_names=true")))

    def test_a_node_that_returns_empty_is_one_finding_whose_advice_works(self):
        with harness.Cluster(3) as cluster:
            n1, _, n3 = cluster.nodes
            self.assertEqual(n1.ctl("bucket", "create", "carts", "conflict=lww").returncode, OK)
            n3.kill()
            shutil.rmtree(n3.directory)
            n3.start()
            wait_until(lambda: "asks to join" in said(n1, "members"), "n3 to ask")
            (finding,) = [each for each in complaints(n1) if each["subject"] in ("nodes", "layout", "configuration")]
            stage, commit = finding["commands"]
            for command in (stage, commit + " --yes"):
                self.assertEqual(subprocess.run((harness.EDDYCTL, *command.split()[1:]), capture_output=True, timeout=60).returncode, OK)
            n3.wait_ready()

    @unittest.skipUnless(shutil.which("cc"), "needs a C compiler")
    def test_an_order_is_not_acknowledged_while_its_sync_hangs(self):
        with harness.Cluster(1, start=False) as cluster, ThreadPoolExecutor() as pool:
            (node,) = cluster.nodes
            switch = prepare_hanging_syncs(cluster, node)
            cluster.start()

            def is_acknowledged_early():
                try:
                    node.admin("cluster.order", changes=[{"kind": "weight", "node": "n1", "weight": 200}])
                except ClusterError as error:  # a slow machine may keep the switch on for too long
                    self.assertIn("could not store", str(error))
                    return False
                return switch.exists()

            switch.touch()
            try:
                early = pool.submit(is_acknowledged_early)
                wait_until(lambda: node.admin("cluster.show")["orders"], "the order to arrive")
                self.assertIn("n1 gets weight 200", said(node, "members"))
            finally:
                switch.unlink()
            self.assertFalse(early.result())
            wait_until(lambda: node.admin("cluster.show")["members"][0]["weight"] == 200, "the order to be carried out")

    @unittest.skipUnless(shutil.which("cc"), "needs a C compiler")
    def test_a_node_whose_syncs_hang_is_not_counted_on(self):
        with harness.Cluster(3, start=False) as cluster:
            n1, _, n3 = cluster.nodes
            switch = prepare_hanging_syncs(cluster, n3)
            cluster.start()

            def status():
                return json.loads(n1.ctl("status", "--json").stdout)

            wait_until(lambda: status()["verdict"] == "safe", "a safe cluster")
            switch.touch()
            self.assertEqual(n1.put("key", "value"), OK)
            wait_until(lambda: "a sync of its disk hangs" in said(n1, "status"), "the reason")
            hanging = status()
            self.assertEqual((hanging["verdict"], hanging["failures_tolerated"]), ("degraded", 0), hanging["headline"])
            switch.unlink()
            wait_until(lambda: status()["verdict"] == "safe", "n3 to count again")

    def test_nothing_is_claimed_before_the_bootstrap(self):
        with harness.Cluster(3, start=False) as cluster:
            n1 = cluster.nodes[0]
            n1.start()
            wait_until(lambda: "n2, n3" in said(n1, "health"), "n1 to miss the other seeds")
            self.assertEqual((n1.ctl("status").returncode, n1.ctl("doctor").returncode), (UNHEALTHY, UNHEALTHY))
            text = said(n1, "status") + said(n1, "doctor")
            self.assertIn("waiting for n2, n3", text)
            self.assertNotRegex(text, "reaches every other|add nodes: three|verified in sync|partitions have")

    def test_a_full_disk_is_no_disk_error_and_an_ignored_region_is_reported(self):
        with harness.Cluster(1, ("--enable-fault-injection",)) as cluster:
            (node,) = cluster.nodes
            node.stop()
            node.region = "ue"
            node.restart()
            self.assertIn("is ignored, because this node is a member of region default", node.log())
            self.assertIn('region = "ue" is ignored', said(node, "doctor"))
            node.admin("fault.set", rules=[], disk_full=True)
            wait_until(lambda: node.counter("now_out_of_room"), "the disk to be full")
            with urllib.request.urlopen(f"http://{node.address}:{harness.HTTP}/quorumz", timeout=60) as check:
                self.assertEqual(check.status, 200, "reads and deletes still work")
            with node.resp() as client, self.assertRaisesRegex(RespError, "disk"):
                client.ask("SET", "key", "value")
            self.assertEqual((node.counter("store_refused_no_room") > 0, node.counter("store_errors")), (True, 0))
            self.assertNotIn("bring back", said(node, "doctor"))
            self.assertIn(b"disk_reserve_percent", node.ctl("backup", "create", os.path.join(cluster.folder, "backups")).stderr)

    def test_the_stop_hook_waits_while_another_node_is_down(self):
        with harness.Cluster(3) as cluster:
            n1, _, n3 = cluster.nodes
            environment = {**os.environ, "PATH": harness.BIN + os.pathsep + os.environ["PATH"], "EDDY_NODE": n3.address}
            n1.kill()
            with subprocess.Popen(("sh", PRE_STOP, "0", "60", "3"), env=environment, text=True,
                                  stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as hook:
                self.assertTrue(any("n1 does not answer" in line for line in hook.stdout))
                self.assertIsNone(hook.poll())
                n1.restart()
                self.assertIn("n3 is safe to stop", hook.stdout.read())
                self.assertEqual(hook.wait(), 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
