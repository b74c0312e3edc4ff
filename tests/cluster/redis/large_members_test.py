"""A member of the largest size is more than may wait for a peer or for the disk, and keeps nothing out that comes right behind it."""

import unittest

from harness import Cluster

LARGE = [bytes([i]) * (16 << 20) for i in range(2)]


class LargeMembersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3, flags=("--memory-limit", "256MiB")))

    def add(self, key, members):
        """The second addition writes the key's own record and a chunk in one turn."""
        with self.cluster.nodes[0].resp() as client:
            self.assertEqual([client.ask("SADD", key, member) for member in members], [1, 1])
            self.assertEqual([client.ask("SISMEMBER", key, member) for member in members], [1, 1])
            self.assertEqual(client.ask("SCARD", key), 2)

    def test_a_small_member_follows_a_large_one(self):
        self.add("small", [LARGE[0], "a"])

    def test_a_large_member_follows_a_large_one(self):
        self.add("large", LARGE)


if __name__ == "__main__":
    unittest.main()
