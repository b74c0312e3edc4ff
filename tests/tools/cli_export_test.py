"""export reads large collections in pages."""

import json
import unittest

from cli_case import CliTest

FAR_MS = 4102444800000


def large(i, size):
    return str(i).rjust(size, "x")


class ExportTest(CliTest):
    def exported(self, bucket):
        return {entry["key"]: entry for entry in map(json.loads, self.ctl("export", "--bucket", bucket).splitlines())}

    def test_a_list_beyond_the_limit_of_one_reply_is_exported_among_small_keys(self):
        elements = [large(i, 10_000) for i in range(7000)]
        with self.node.resp() as redis:
            for first in range(0, len(elements), 100):
                redis.ask("RPUSH", "queue", *elements[first:first + 100])
            redis.ask("PEXPIREAT", "queue", FAR_MS)
            for i in range(50):
                redis.ask("SET", f"text{i}", i)
                redis.ask("HSET", f"hash{i}", "field", i)
        entries = self.exported("redis")
        self.assertTrue(entries["queue"]["value"] == elements)
        self.assertEqual(entries["queue"]["expires_at_ms"], FAR_MS)
        for i in range(50):
            self.assertEqual((entries[f"text{i}"]["value"], entries[f"hash{i}"]["value"]), (str(i), [["field", str(i)]]))

    def test_collections_beyond_the_limit_of_one_reply_are_imported(self):
        values = [large(i, 100_000) for i in range(700)]
        for kind, value in (("list", values), ("hash", [[f"{i:04}", each] for i, each in enumerate(values)])):
            entry = {"key": kind, "type": kind, "value": value, "written_at_ms": 1700000000000, "expires_at_ms": FAR_MS}
            self.ctl("import", "-", "--into", "redis:3", stdin=json.dumps(entry).encode())
            again = self.exported("redis:3")[kind]
            self.assertTrue(again["value"] == value)
            self.assertEqual(again["expires_at_ms"], FAR_MS)

    def test_every_type_is_complete(self):
        values = [large(i, 9_000) for i in range(1000)]
        with self.node.resp() as redis:
            redis.ask("SELECT", 1)
            for i, value in enumerate(values):
                redis.ask("HSET", "hash", f"{i:04}", value)
                redis.ask("SADD", "set", value)
                redis.ask("ZADD", "zset", -i / 4, value)
                redis.ask("XADD", "stream", f"{i + 1}-1", "field", value)
            redis.ask("HPEXPIREAT", "hash", FAR_MS, "FIELDS", 1, "0000")
            redis.ask("XDEL", "stream", "9-1")
            redis.ask("XGROUP", "CREATE", "stream", "workers", 0)
            redis.ask("XREADGROUP", "GROUP", "workers", "ann", "COUNT", 5, "STREAMS", "stream", ">")
            before = self.node.counter("gets")
            entries = self.exported("redis:1")
            self.assertGreater(self.node.counter("gets") - before, 40, "each key is read with more than ten requests")
            self.assertTrue(entries["hash"]["value"] == [["0000", values[0], FAR_MS], *([f"{i:04}", values[i]] for i in range(1, 1000))])
            self.assertTrue(sorted(entries["set"]["value"]) == sorted(values))
            self.assertTrue(entries["zset"]["value"] == [[values[i], -i / 4] for i in reversed(range(1000))])

            def stream():
                pending = [(entry[0], entry[1], entry[3]) for entry in redis.ask("XPENDING", "stream", "workers", "-", "+", 10)]
                return redis.ask("XRANGE", "stream", "-", "+"), redis.ask("XINFO", "STREAM", "stream")[6:16], pending, redis.ask(
                    "XINFO", "GROUPS", "stream")

            original = stream()
            self.ctl("import", "-", "--into", "redis:2", stdin=json.dumps(entries["stream"]).encode())
            redis.ask("SELECT", 2)
            self.assertTrue(stream() == original)


if __name__ == "__main__":
    unittest.main(verbosity=2)
