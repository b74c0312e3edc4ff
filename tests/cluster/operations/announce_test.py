"""Clients are told the addresses of [announce], by every node and on every port, and never a closed port."""

import json
import unittest
import urllib.request

import harness


def redis_addresses(node):
    """The addresses in CLUSTER SLOTS, which CLUSTER NODES and CLUSTER SHARDS must have too; None while they differ."""
    with node.resp() as client:
        slots = {(each[0].decode(), each[1]) for row in client.ask("CLUSTER", "SLOTS") for each in row[2:]}
        lines = [line.split()[1].split("@")[0].split(":") for line in client.ask("CLUSTER", "NODES").decode().splitlines()]
        members = [dict(zip(each[::2], each[1::2])) for shard in client.ask("CLUSTER", "SHARDS") for each in shard[3]]
    shards = {(each[b"endpoint"].decode(), each[b"port"]) for each in members}
    return slots if slots == shards == {(host, int(port)) for host, port in lines} else None


class AnnounceTest(unittest.TestCase):
    def test_every_node_names_the_announced_addresses_and_no_closed_port(self):
        with harness.Cluster(3, start=False) as cluster:
            one, two, three = cluster.nodes
            mapped = cluster.host(201)
            one.environment = {"EDDY_ANNOUNCE_HOST": mapped, "EDDY_ANNOUNCE_RESP": "16379", "EDDY_ANNOUNCE_NATIVE": "17400"}
            three.environment = {"EDDY_LISTENERS_RESP": "0"}
            cluster.start()
            for node in (one, two):
                harness.wait_until(lambda: redis_addresses(node) == {(mapped, 16379), (two.address, harness.RESP)},
                                   node.name + " to name the two open Redis ports", 60)

            seen = json.loads(two.ctl("status", "--json").stdout)["nodes"][0]["doors"]
            self.assertEqual((seen["host"], seen["native"], seen["http"]), (mapped, 17400, harness.HTTP))
            with urllib.request.urlopen("http://%s:%d/admin/v1/status" % (two.address, harness.HTTP), timeout=30) as reply:
                self.assertIn((mapped, 16379), [(each["host"], each["resp"]) for each in json.load(reply)["members"]])

            # Nothing listens at the announced address, so this shows that peers do not use it.
            with two.resp() as client:
                client.ask("EDDY.PUT", "default", "cart", "apples", "W", "3")
            one.assert_holds({"cart": "apples"})


if __name__ == "__main__":
    unittest.main()
