"""A node with several cores: a member for each, and one process to whoever runs it."""

import json
import os
import shutil
import signal
import socket
import subprocess
import unittest

import redis

import harness
from harness import OK, Cluster, Node, wait_until

KEYS = ["k%d" % number for number in range(500)]


def children(node: Node) -> list[int]:
    return [int(pid) for pid in subprocess.run(("pgrep", "-P", str(node.process.pid)), capture_output=True).stdout.split()]


def is_closed(node: Node, port: int) -> bool:
    try:
        harness.RespClient(node.address, port).close()
    except OSError:
        return True
    return False


class CoresTest(unittest.TestCase):
    def wait_for(self, node: Node, members: int):
        def stands():
            status = node.ctl("status", "--json")
            return status.returncode == OK and len(json.loads(status.stdout)["nodes"]) == members
        wait_until(stands, "%d members" % members, 90, every=0.2)
        self.assertEqual(node.ctl("cluster", "wait").returncode, OK)

    def assert_all_there(self, node: Node):
        with node.resp() as client:
            self.assertEqual(client.ask("MGET", *KEYS), [key.encode() for key in KEYS])

    def test_a_cluster_gets_more_cores_loses_a_machine_and_has_fewer_again(self):
        with Cluster(3, flags=("--memory-limit", "512MiB"), start=False) as cluster:
            n1, n2, n3 = cluster.nodes
            folder = cluster.folder
            self.assertEqual(n1.ctl("cert", "ca", "--of", "test", "--dir", folder).returncode, OK)
            for node in cluster.nodes:
                node.ctl("cert", "node", node.name, "--of", "test", "--host", node.address, "--dir", folder)
                node.environment = {"EDDY_TLS_PEERS": "require", "EDDY_TLS_CA": folder + "/ca.crt",
                                    "EDDY_TLS_CERTIFICATE": node.directory + ".crt", "EDDY_TLS_KEY": node.directory + ".key"}
            cluster.start()
            with n1.resp() as client:
                client.ask("MSET", *(word for key in KEYS for word in (key, key)))
            for node in cluster.nodes:
                node.stop()
                node.flags = ("--cores", "2")
                node.restart()
            self.wait_for(n1, 6)
            self.assertIn(b"256MiB", n1.ctl("config", "effective").stdout)
            with n1.resp() as client:
                owners = [slots[2:] for slots in client.ask("CLUSTER", "SLOTS")]
            self.assertEqual({len({host for host, *_ in each}) for each in owners}, {3}, "replicas are on three machines")
            self.assertEqual({each[0][1] for each in owners}, {harness.RESP, harness.RESP + 100})
            with redis.RedisCluster(n2.address, harness.RESP) as client:
                self.assertEqual([client.get(key).decode() for key in KEYS], KEYS)

            os.kill(children(n2)[1], signal.SIGKILL)
            wait_until(lambda: "ended by signal 9" in n2.log(), "a core to be missed")
            self.wait_for(n1, 6)
            n2.signal(signal.SIGHUP)
            wait_until(lambda: n2.log().count("says the same as before") == 2, "both to read their configuration")

            n3.kill()
            wait_until(lambda: is_closed(n3, harness.RESP) and is_closed(n3, harness.RESP + 100), "its cores to end with it")
            self.assert_all_there(n1)
            shutil.rmtree(n3.directory)
            n3.start("--replace", "n3")
            self.wait_for(n3, 6)

            self.assertEqual(n3.stop(), harness.STOPPED)
            n3.flags = ()
            n3.start()
            self.assertEqual(n3.end(), harness.NO_DIRECTORY)
            self.assertIn("start with cores = 2, run 'eddyctl cluster leave n3.core2 --yes --wait'", n3.log())
            n3.start("--cores", "2")
            self.wait_for(n1, 6)
            self.assertEqual(n1.ctl("cluster", "leave", "n3.core2", "--yes", "--wait").returncode, OK)
            n3.stop()
            shutil.rmtree(n3.directory + "/core2")
            n3.restart()
            self.wait_for(n1, 5)
            self.assert_all_there(n3)

            self.assertEqual([node.stop() for node in cluster.nodes], [harness.STOPPED] * 3)
            with Cluster(1) as other:
                restored = other.nodes[0].ctl("backup", "restore", folder)
                self.assertEqual(restored.returncode, OK, restored)
                self.assert_all_there(other.nodes[0])

    def test_a_machine_is_no_quorum_by_itself_and_two_small_ones_outvote_it(self):
        with Cluster(3, flags=("--memory-limit", "768MiB"), start=False) as cluster:
            n1, n2, n3 = cluster.nodes
            n3.flags = ("--cores", "3")
            cluster.start()
            self.wait_for(n1, 5)
            # Three of the five members are left, on one machine.
            n1.kill()
            n2.kill()
            with redis.Redis(n3.address, harness.RESP, socket_timeout=30) as client:
                for key in KEYS[:10]:
                    self.assertRaises(redis.ResponseError, client.set, key, "lost with one disk")
            n1.restart()
            n2.restart()
            self.wait_for(n1, 5)
            self.assertEqual(n1.ctl("bucket", "create", "with-all").returncode, OK)
            # Two of the five are left, on two machines.
            n3.kill()
            wait_until(lambda: all(is_closed(n3, harness.RESP + 100 * core) for core in range(3)), "its cores to end with it")
            created = n1.ctl("bucket", "create", "without-n3")
            self.assertEqual(created.returncode, OK, created)
            self.assertEqual(n1.ctl("put", "k", "v").returncode, OK)

    def test_all_end_where_one_cannot_start(self):
        with Cluster(3, start=False) as cluster, socket.create_server((cluster.nodes[0].address, harness.HTTP + 100)):
            node = cluster.nodes[0]
            node.start("--cores", "2")
            self.assertEqual(node.end(), harness.NO_DOOR)
            self.assertIn("7580", node.log())
            self.assertTrue(is_closed(node, harness.RESP))
            # The second core has never been a member, and is not missed.
            node.start()
            wait_until(lambda: not is_closed(node, harness.RESP), "it to start with one core")

    def test_mistakes_are_named(self):
        zones = "--name n1 --seeds n1@a:7401/a,n2@b:7401/b,n3@c:7401/c "
        for flags, why in (("--cores 2", "seeds of 3 zones"), (zones + "--cores 0", "1 (to|-) 64"), (zones + "--cores 2 --http-port 7500", "ports"),
                           (zones + "--cores 16 --memory-limit 256MiB", "share of memory_limit")):
            ended = subprocess.run((harness.EDDYD, "--check-config", *flags.split()), capture_output=True, text=True, env=harness.daemon_environment())
            self.assertEqual(ended.returncode, harness.BAD_CONFIG)
            self.assertRegex(ended.stderr, why)


if __name__ == "__main__":
    unittest.main(verbosity=2)
