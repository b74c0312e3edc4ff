"""An ACL rule grants what it grants in Redis 7: both servers get the same users, and are asked the same questions."""

import os
import unittest

import harness
from harness import Cluster, RespClient, RespError
from redis_servers import needs_redis_7_0

USERS = (
    "", "~* +@all", "~* &* +@fast", "~* &* +@slow", "~* &* +@all -@keyspace", "~* &* +@all -@dangerous", "~* &* +@all -@slow",
    "%R~k* &k* +@all", "%W~k* +@all", "%R~k* %W~k1* +@all", "%R~k1 %W~k2 +@all", "%W~k1 %R~k2 %R~k3 +@all", "%R~k* %W~k* +@all",
    "~other +@all", "~* +@read +@write +@connection", "~* -@all +client -client|kill +select|0 +config|get",
    "~k1 +@all (~k2 +@all)", "+@read ~k* (+@write %W~k* &k1) (+publish &k2)", "~* &k? +@pubsub +@scripting -@blocking")

# Where the arguments do not follow from the number of them.
EXAMPLES = (
    "xread streams k1 k2 0 0", "xreadgroup group g c streams k1 >", "set k1 v get", "set k1 v nx", "select 0", "select 1",
    "bitfield k1 get u8 0", "bitfield k1 get u8 0 set u8 0 1", "sort k1 store k2", "georadius k1 0 0 1 m store k2",
    "georadiusbymember k1 a 1 m storedist k2", "psubscribe k?", "psubscribe k*", "subscribe k1 k2", "publish k2 x", "mget k1 k2",
    "mset k1 v k2 v", "del k1 k2", "pfmerge k1 k2", "pfcount k1 k2", "sunionstore k1 k2 k3", "bitop and k1 k2 k3", "copy k1 k2",
    "zunionstore k1 2 k2 k3", "zinterstore k1 1 k2", "zdiffstore k1 1 k2", "lmpop 1 k1 left", "zmpop 1 k1 min", "blmpop 0 1 k1 left",
    "bzmpop 0 1 k1 min", "sintercard 2 k1 k2", "zintercard 1 k1", "zunion 1 k1", "zinter 1 k1", "zdiff 1 k1", "eval s 1 k1",
    "evalsha s 1 k1", "eval_ro s 1 k1", "evalsha_ro s 1 k1", "fcall f 1 k1", "fcall_ro f 1 k1", "eval s 0")

# Eddy asks for the right to write every key for the first two, and to read every key for SYNC.
# Redis 7.0 checks no key of a PFMERGE without sources.
STRICTER = ("flushall", "flushdb", "sync", "pfmerge")


def commands_of(client):
    """By name, subcommands included: the row of COMMAND."""
    rows = {}
    for row in client.ask("COMMAND"):
        rows.update({each[0].decode(): each for each in (row, *row[9])})
    return rows


def example_of(name, row):
    """As many words as the command needs, with keys k1, k2, .. in the places of its keys."""
    words = name.split("|")
    words += ["1"] * (abs(row[1]) - len(words))
    first, last, step = row[3:6]
    places = range(first, (last if last >= 0 else len(words) + last) + 1, step) if first else ()
    for number, place in enumerate(places, 1):
        words[place] = "k%d" % number
    return words


class AclTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1))
        cls.node = cluster.nodes[0]
        cls.eddy = cls.enterClassContext(cls.node.resp())
        address = cluster.host(2)
        cluster.launch(("redis-server", "--bind", address, "--port", str(harness.RESP), "--save", "", "--dir", cluster.folder,
                        "--protected-mode", "no"), os.path.join(cluster.folder, "redis.log"))

        def connect():
            try:
                return RespClient(address)
            except ConnectionRefusedError:
                return None
        cls.redis = cls.enterClassContext(harness.wait_until(connect, "Redis to start"))
        cls.ours, cls.theirs = commands_of(cls.eddy), commands_of(cls.redis)
        cls.common = sorted(name for name in cls.ours if name in cls.theirs and (not cls.ours[name][9] or name == "command"))

    @needs_redis_7_0
    def test_every_command_has_the_categories_that_it_has_in_redis(self):
        self.assertGreater(len(self.common), 250)
        for name in self.common:
            self.assertCountEqual(self.ours[name][6], self.theirs[name][6], name)
        for category in self.redis.ask("ACL", "CAT"):
            ours, theirs = ({name.decode() for name in each.ask("ACL", "CAT", category)} for each in (self.eddy, self.redis))
            self.assertEqual(ours.intersection(self.common), theirs.intersection(self.common), category)

    def test_every_command_is_allowed_or_refused_as_in_redis(self):
        questions = [each.split() for each in EXAMPLES]
        explained = {words[0] for words in questions if b"movablekeys" in self.ours[words[0]][2]}
        questions += [example_of(name, self.theirs[name]) for name in self.common if name not in explained and name not in STRICTER]
        different = []
        for number, rules in enumerate(USERS):
            answers = []
            for server in (self.eddy, self.redis):
                server.ask("ACL", "SETUSER", "u%d" % number, "on", *rules.split())
                for words in questions:
                    server.send("ACL", "DRYRUN", "u%d" % number, *words)
                answers.append([server.receive() == b"OK" for _ in questions])
            different += ["%s: %s is %s" % (rules, " ".join(words), "allowed" if ours else "refused")
                          for words, ours, theirs in zip(questions, *answers) if ours != theirs]
        self.assertEqual(different, [], "\n".join(different[:40]))

    def test_the_lines_of_acl_list_are_accepted(self):
        every_command = " ".join("+" + name for name in self.theirs)
        for number, rules in enumerate((*USERS, every_command, "skip-sanitize-payload >a >b ~a -@all +debug|object")):
            self.redis.ask("ACL", "SETUSER", "listed%d" % number, "on", *rules.split())
        lines = [line.decode() for line in self.redis.ask("ACL", "LIST") if line.startswith(b"user listed")]
        lines += ["user of6 on nopass ~* +@all -@admin +stralgo -host: -post +config|get",
                  "user of8 on sanitize-payload ~* resetchannels -@all +@json +@search -@array +ft.search +vadd +hotkeys|get +get"]
        for line in lines:
            self.assertEqual(self.eddy.ask("ACL", "SETUSER", *line.split()[1:]), b"OK", line)
        self.assertIn(b"user of8 on ~* resetchannels -@all +@json +@search -@array +ft.search +vadd +hotkeys|get +get",
                      self.eddy.ask("ACL", "LIST"))
        self.assertNotEqual(self.eddy.ask("ACL", "DRYRUN", "of8", "set", "k", "v"), b"OK")
        for wrong in ("+gett", "(+gett)", "+client|nosuch", "+@jsn", "+eddy.nosuch"):
            with self.assertRaises(RespError, msg=wrong):
                self.eddy.ask("ACL", "SETUSER", "typo", wrong)

    def test_selectors_count_for_eddyctl_scripts_and_getuser(self):
        ended = self.node.ctl("user", "set", "sel", "on", ">s", "+eval", "(+get ~a*)", "(+eddy.put", "~@shop/*)")
        self.assertIn(b"(~a* resetchannels -@all +get)", ended.stdout, ended)
        shown = self.eddy.ask("ACL", "GETUSER", "sel")
        self.assertEqual(shown[shown.index(b"selectors") + 1][0], [b"commands", b"-@all +get", b"keys", b"~a*", b"channels", b""])
        with self.node.resp() as client:
            client.ask("AUTH", "sel", "s")
            client.ask("EDDY.PUT", "shop", "k", "v")
            self.assertIsNone(client.ask("EVAL", "return redis.call('get', 'a1')", 0))
            with self.assertRaisesRegex(RespError, "NOPERM"):
                client.ask("EVAL", "return redis.call('get', 'b1')", 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
