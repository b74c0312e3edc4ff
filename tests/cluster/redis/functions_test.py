"""Libraries of functions: loaded through one node, called through all, and kept by the members."""

import concurrent.futures
import signal
import unittest

import harness
from harness import Cluster, RespError

SHOP = """#!lua name=shop
local calls = 0
redis.register_function('sell', function(keys, args)
  if tonumber(redis.call('GET', keys[1])) < tonumber(args[1]) then return redis.error_reply('SOLDOUT') end
  return redis.call('DECRBY', keys[1], args[1])
end)
redis.register_function{function_name = 'run', callback = function(keys, args) return redis.call(args[1], keys[1]) end,
                        flags = {'no-writes'}, description = 'Looks'}
redis.register_function('calls', function() calls = calls + 1 return calls end)
"""


def library(name: str, answer: int, function: str = "f") -> str:
    return "#!lua name=%s\nredis.register_function('%s', function() return %d end)" % (name, function, answer)


class FunctionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))

    def setUp(self):
        self.connect()
        self.ask("FUNCTION", "FLUSH")
        self.wait_for_all()

    def connect(self):
        self.clients = [self.enterContext(node.resp()) for node in self.cluster.nodes]
        self.ask = self.clients[0].ask

    def wait_for_all(self):
        harness.wait_until(lambda: len({client.ask("FUNCTION", "DUMP") for client in self.clients}) == 1, "all to have the same")

    def test_every_node_calls_them_also_after_a_crash_of_all(self):
        self.ask("SET", "stock", 10)
        self.clients[0].send("FUNCTION", "LOAD", SHOP)
        self.clients[0].send("FCALL", "sell", 1, "stock", 1)
        self.assertEqual([self.clients[0].receive() for _ in range(2)], [b"shop", 9])
        self.wait_for_all()
        for node in self.cluster.nodes:
            node.kill()
        self.cluster.start()
        self.connect()
        self.wait_for_all()
        self.assertEqual([client.ask("FCALL", "SELL", 1, "stock", 3) for client in self.clients], [6, 3, 0])
        self.assertRaisesRegex(RespError, "^ERR SOLDOUT", self.ask, "FCALL", "sell", 1, "stock", 1)
        for words in (("MULTI",), ("INCRBY", "stock", 5), ("FCALL", "sell", 1, "stock", 2), ("FCALL", "calls", 0), ("FCALL", "calls", 0)):
            self.ask(*words)
        self.assertEqual(self.ask("EXEC"), [5, 3, 1, 1])
        self.assertIn(b'redis/library/shop ["sell","run","calls"]', self.cluster.nodes[1].ctl("history").stdout)

    def test_one_that_says_so_only_reads(self):
        self.ask("FUNCTION", "LOAD", SHOP)
        self.ask("SET", "k", "v")
        self.assertEqual(self.ask("FCALL_RO", "run", 1, "k", "GET"), b"v")
        self.assertRaisesRegex(RespError, "Write commands are not allowed", self.ask, "FCALL", "run", 1, "k", "DEL")
        self.assertRaisesRegex(RespError, "write flag", self.ask, "FCALL_RO", "sell", 1, "k", 1)
        self.assertIn([b"name", b"run", b"description", b"Looks", b"flags", [b"no-writes"]], self.ask("FUNCTION", "LIST")[0][5])

    def test_they_are_replaced_dumped_and_restored(self):
        self.ask("FUNCTION", "LOAD", library("a", 1))
        dump = self.ask("FUNCTION", "DUMP")
        self.assertRaisesRegex(RespError, "Library 'a' already exists", self.ask, "FUNCTION", "LOAD", library("a", 2))
        self.assertRaisesRegex(RespError, "Function f already exists", self.ask, "FUNCTION", "LOAD", library("b", 2))
        self.ask("FUNCTION", "LOAD", "REPLACE", library("a", 2))
        self.ask("FUNCTION", "LOAD", library("b", 3, "g"))
        self.assertEqual(self.ask("FCALL", "f", 0), 2)
        self.assertEqual([each[7].decode() for each in self.ask("FUNCTION", "LIST", "LIBRARYNAME", "b*", "WITHCODE")], [library("b", 3, "g")])
        self.assertRaisesRegex(RespError, "already exists", self.ask, "FUNCTION", "RESTORE", dump)
        self.assertRaisesRegex(RespError, "checksum", self.ask, "FUNCTION", "RESTORE", dump.replace(b"return 1", b"return 7"))
        self.ask("FUNCTION", "RESTORE", dump, "FLUSH")
        self.assertEqual(self.ask("FCALL", "f", 0), 1)
        self.assertRaisesRegex(RespError, "Function not found", self.ask, "FCALL", "g", 0)
        self.assertRaisesRegex(RespError, "Library not found", self.ask, "FUNCTION", "DELETE", "c")

    def test_a_cluster_client_may_tell_all_nodes_at_once(self):
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for words, reply in ((("LOAD", library("a", 1)), b"a"), (("DELETE", "a"), b"OK")):
                for _ in range(2):
                    self.assertEqual(list(pool.map(lambda client: client.ask("FUNCTION", *words), self.clients)), [reply] * 3)

    def test_a_node_may_be_told_in_the_turn_in_which_it_hears_that_it_is_so(self):
        late = self.cluster.nodes[2]
        for words, reply in ((("LOAD", library("a", 1)), b"a"), (("DELETE", "a"), b"OK")):
            late.signal(signal.SIGSTOP)
            try:
                self.assertEqual(self.ask("FUNCTION", *words), reply)
                self.clients[2].send("FUNCTION", *words)
            finally:
                late.signal(signal.SIGCONT)
            self.assertEqual(self.clients[2].receive(), reply)

    def test_a_file_is_read_as_editors_save_it_or_refused_with_the_cause(self):
        for code in ("\ufeff" + SHOP, SHOP.replace("\n", "\r\n"), "\n" + SHOP, SHOP + "-- " + "x" * 200_000):
            self.assertEqual(self.ask("FUNCTION", "LOAD", "REPLACE", code), b"shop")
            self.assertEqual(self.ask("FCALL", "calls", 1, "anywhere"), 1)
        for code, why in (("return 1", "Missing library metadata"), ("#!js name=a\n", "Engine 'js' not found"), ("#!lua\n", "name was not given"),
                          (library("a-b", 1), "Library names"), (library("a", 1, "f g"), "Function names"), ("#!lua name=a\n", "No functions"),
                          ("#!lua name=a\n\nreturn (", "compiling.*:3:"), ("#!lua name=a\nwhile true do end", "took longer"),
                          ("#!lua name=a\nredis.call('PING')", "only in its functions"), (SHOP.encode("utf-16"), "UTF-8"),
                          (SHOP + " " * (256 << 10), "256 KiB")):
            with self.subTest(why=why):
                self.assertRaisesRegex(RespError, why, self.ask, "FUNCTION", "LOAD", code)
        self.assertEqual(len(self.ask("FUNCTION", "LIST")), 1)


if __name__ == "__main__":
    unittest.main(verbosity=2)
