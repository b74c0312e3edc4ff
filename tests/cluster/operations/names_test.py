"""Nodes, gossip and eddyctl go through all addresses of a name: here each node has a name with three, of which one leads
to it. The names are in a file that only the processes of this test see as /etc/hosts."""

import json
import os
import subprocess
import unittest

import harness


@unittest.skipUnless(harness.may_mount(), "no mount namespaces here")
class NamesTest(unittest.TestCase):
    def test_the_right_address_is_found_among_others(self):
        with harness.Cluster(2, start=False) as cluster:
            hosts = os.path.join(cluster.folder, "hosts")
            with open(hosts, "w", encoding="ascii") as file:
                file.write("127.0.0.1 localhost\n")
                for node in cluster.nodes:
                    # At the others nobody listens, whatever order the system gives them in.
                    for address in (cluster.network + ".250", node.address, cluster.network + ".251"):
                        file.write("%s %s\n" % (address, self.name_of(node)))
            seeds = ",".join("%s@%s:%d" % (node.name, self.name_of(node), harness.PEER) for node in cluster.nodes)
            for node in cluster.nodes:
                node.wrapper, node.seeds, node.flags = self.seeing(hosts), seeds, ("--listen", node.address)
            cluster.start()

            def counters(node):
                said = self.ctl(hosts, node, "status", "--json")
                return next(each for each in json.loads(said)["nodes"] if each["name"] == node.name)["counters"]

            one, two = cluster.nodes
            self.ctl(hosts, one, "put", "cart", "apples", "-w", "2")
            self.assertEqual(self.ctl(hosts, two, "get", "cart", "-r", "2"), b"apples")
            # Probes are answered by datagrams, and not only by the connection.
            harness.wait_until(lambda: all(counters(node)["gossip_datagrams_received"] > 10 for node in cluster.nodes),
                               "datagrams from both")

            def by_datagrams_alone():
                """On a busy machine a probe may be late, and is then repeated over the connection."""
                before = [counters(node)["gossip_answers_by_connection"] for node in cluster.nodes]
                seen = counters(one)["gossip_datagrams_received"]
                harness.wait_until(lambda: counters(one)["gossip_datagrams_received"] > seen + 20, "more datagrams")
                return [counters(node)["gossip_answers_by_connection"] for node in cluster.nodes] == before

            harness.wait_until(by_datagrams_alone, "twenty datagrams without an answer by the connection")

    @staticmethod
    def name_of(node):
        return "node-%s.test" % node.name

    @staticmethod
    def seeing(hosts, *command):
        return ["unshare", "-rm", "sh", "-c", 'mount --bind "$1" /etc/hosts && shift && exec "$@"', "sh", hosts, *command]

    def ctl(self, hosts, node, verb, *words):
        ended = subprocess.run(self.seeing(hosts, harness.EDDYCTL, verb, "--node", self.name_of(node), *words),
                               stdin=subprocess.DEVNULL, capture_output=True, timeout=60)
        self.assertEqual(ended.returncode, harness.OK, ended)
        return ended.stdout


if __name__ == "__main__":
    unittest.main()
