"""Flushes, deletes and trims in a database with a replicated log, while they are being swept."""

import shutil
import subprocess
import unittest

import harness
from replicated_log_test import BOOTSTRAP, FLAGS, SECONDS, connect

DELETE_IN_PAGES = """
local cursor, pages = '0', 0
repeat
  local page = redis.call('SCAN', cursor, 'COUNT', 40)
  redis.call('DEL', unpack(page[2]))
  cursor, pages = page[1], pages + 1
until cursor == '0'
return pages"""


class ClearingsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(flags=FLAGS, environment=BOOTSTRAP))

    def client(self, database):
        return self.enterContext(connect(self.cluster.nodes[0], database))

    def test_a_flush_keeps_only_later_writes(self):
        client = self.client(1)
        client.mset({f"key:{number}": "old" for number in range(2000)})
        client.sadd("set", *range(2000))
        client.flushdb()
        self.assertEqual(client.append("key:1", "new"), 3)
        self.assertEqual(client.sadd("set", *range(1800, 2100)), 300)
        self.assertEqual(sorted(client.keys()), ["key:1", "set"])
        self.assertEqual(sorted(client.scan_iter(count=1000)), ["key:1", "set"])
        self.assertEqual((client.dbsize(), len(client.smembers("set"))), (2, 300))
        client.execute_command("FLUSHDB", "SYNC")
        self.assertEqual(client.dbsize(), 0)

    def test_one_page_lists_a_database_that_was_flushed(self):
        client = self.client(11)
        for first in range(0, 12000, 500):
            client.mset({f"key:{number}": "" for number in range(first, first + 500)})
        client.execute_command("FLUSHDB", "SYNC")
        client.set("later", 1)
        self.assertEqual(client.scan(), (0, ["later"]))
        self.assertEqual(client.randomkey(), "later")

    def test_flushed_collections_stay_deleted_when_the_log_ends(self):
        client = self.client(13)
        client.rpush("list", *range(2000))
        client.sadd("set", *range(2000))
        client.execute_command("FLUSHDB", "SYNC")
        ended = self.cluster.nodes[0].ctl("bucket", "set", "redis:13", "log=false", "--yes")
        self.assertEqual(ended.returncode, harness.OK, ended)
        self.assertEqual((client.exists("list", "set"), client.scard("set"), client.rpush("list", "new")), (0, 0, 1))

    def test_a_flush_empties_the_caches_of_clients_on_every_node(self):
        subscribers = []
        for node in self.cluster.nodes:
            subscriber = self.enterContext(connect(node, 5)).connection_pool.make_connection()
            self.addCleanup(subscriber.disconnect)
            subscriber.send_command("CLIENT", "ID")
            tracking = ("CLIENT", "TRACKING", "ON", "REDIRECT", subscriber.read_response())
            for command in tracking, ("SUBSCRIBE", "__redis__:invalidate"):
                subscriber.send_command(*command)
                subscriber.read_response()
            subscribers.append(subscriber)
        self.client(5).flushdb()
        for subscriber in subscribers:
            self.assertEqual(subscriber.read_response(), ["message", "__redis__:invalidate", None])

    @unittest.skipUnless(shutil.which("redis-cli"), "redis-tools is not installed")
    def test_an_rdb_file_has_nothing_that_was_flushed(self):
        client = self.client(6)
        client.mset({f"flushed:{number}": "old" for number in range(2000)})
        client.sadd("set", *(f"flushed:{number}" for number in range(2000)))
        client.pipeline().flushdb().sadd("set", "survivor").execute()
        command = ["redis-cli", "-h", self.cluster.nodes[0].address, "-p", str(harness.STANDALONE), "--rdb", "-"]
        dump = subprocess.run(command, check=True, capture_output=True, timeout=SECONDS).stdout
        self.assertEqual((dump.count(b"survivor"), dump.count(b"flushed:")), (1, 0))

    def test_a_transaction_replaces_a_large_set(self):
        client = self.client(2)
        client.sadd("set", *range(2000))
        client.pipeline().unlink("set").sadd("set", *range(5000, 5300)).execute()
        self.assertEqual(sorted(map(int, client.smembers("set"))), list(range(5000, 5300)))

    def test_a_string_that_replaces_a_large_list_expires(self):
        client = self.client(12)
        client.config_set("notify-keyspace-events", "Ex")
        self.addCleanup(client.config_set, "notify-keyspace-events", "")
        events = self.enterContext(client.pubsub())
        events.subscribe("__keyevent@12__:expired")
        self.assertEqual(events.get_message(timeout=SECONDS)["type"], "subscribe")
        client.rpush("key", *range(3000))
        client.set("key", "value", px=300)
        self.assertEqual(events.get_message(timeout=SECONDS)["data"], "key")
        self.assertEqual(client.dbsize(), 0)

    def test_trims_are_exact(self):
        client = self.client(3)
        elements = [str(number) for number in range(9000)]
        client.rpush("list", *elements)
        for left, right in (1700, 0), (0, 1700), (1700, 1700):
            client.ltrim("list", left, -1 - right)
            client.rpush("list", "last")
            elements = elements[left:len(elements) - right] + ["last"]
            self.assertEqual(client.lrange("list", 0, -1), elements)
        adds = client.pipeline(transaction=False)
        for number in range(1, 501):
            adds.xadd("stream", {"body": "x" * 8000}, id=f"{number}-0")
        adds.execute()
        self.assertEqual(client.execute_command("XTRIM", "stream", "MINID", 251), 250)
        self.assertEqual(client.execute_command("XTRIM", "stream", "MAXLEN", 2), 248)
        self.assertEqual([entry[0] for entry in client.xrange("stream")], ["499-0", "500-0"])

    def test_scan_in_a_script_returns_pages(self):
        client = self.client(4)
        client.mset({f"key:{number}": "old" for number in range(100)})
        self.assertEqual((client.eval(DELETE_IN_PAGES, 0), client.dbsize()), (3, 0))


if __name__ == "__main__":
    unittest.main()
