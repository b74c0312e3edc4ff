"""MULTI, EXEC, WATCH and scripts: as in Redis, beside which they run here, on keys that lie together."""

import concurrent.futures
import os
import random
import subprocess
import tempfile
import unittest

import redis

import harness
from harness import Cluster

TOGETHER = 1  # a database whose keys lie together
MOVE = """
local from = tonumber(redis.call('GET', KEYS[1]) or '0')
if from < tonumber(ARGV[1]) then return redis.error_reply('POOR ' .. from) end
redis.call('DECRBY', KEYS[1], ARGV[1])
return redis.call('INCRBY', KEYS[2], ARGV[1])
"""
# What each answers is compared with Redis; the first word of a line of several is the number of keys.
SCRIPTS = (
    ("return {bit.tohex(255), bit.tohex(255, -3), bit.rol(0x80000001, 1), bit.ror(3, 1), bit.bswap(1), cmsgpack.unpack(cmsgpack.pack(1, {'a'}, 'b'))}", 0),
    ("local t = {'c'} table.insert(t, 1, ('ab'):rep(2)) for w in ('x y'):gmatch('%a+') do table.insert(t, w) end return {('a-'):find('-', 1, true), unpack(t)}", 0),
    ("return {struct.pack('dLc0', 1.5, 3, 'abc'), struct.pack('>!4 bhxI3 s c2 f', -1, -2, 70000, 'a', 'bcd', 0.5), struct.size('!bd')}", 0),
    ("return {struct.unpack('Bc0>hsxfl', '.' .. struct.pack('Bc0>hsxfl', 2, 'ab', -7, 'text', 3, -2^40), 2)}", 0),
    ("local r = {} for i, f in ipairs{'d', 's', 'c0', 'Bc0', 'c99999999999', '!3', 'q'} do r[i] = pcall(struct.unpack, f, 'ab') and 1 or 0 end return r", 0),
    ("return 1", 0), ("return 3.9", 0), ("return 'text'", 0), ("return nil", 0), ("return true", 0), ("return false", 0),
    ("return {1, 2, {3, 'four'}, nil, 5}", 0), ("return {ok='fine'}", 0), ("return {err='MINE went wrong'}", 0),
    ("return redis.status_reply('PONG')", 0), ("return redis.sha1hex('x')", 0), ("return #ARGV", 0, "a", "b"), ("return KEYS", 2, "a", "b"),
    ("return redis.call('SET', KEYS[1], ARGV[1])", 1, "s", "value"), ("return redis.call('GET', KEYS[1])", 1, "s"),
    ("return redis.call('GET', KEYS[1])", 1, "absent"), ("return redis.call('INCR', KEYS[1])", 1, "s"),
    ("return redis.pcall('INCR', KEYS[1])['err'] ~= nil", 1, "s"), ("redis.call('HSET', KEYS[1], 'a', 1, 'b', 2) return redis.call('HGETALL', KEYS[1])", 1, "h"),
    ("redis.call('RPUSH', KEYS[1], 1, 2, 3) return redis.call('LRANGE', KEYS[1], 0, -1)", 1, "l"),
    ("redis.call('ZADD', KEYS[1], 1.5, 'm') return redis.call('ZSCORE', KEYS[1], 'm')", 1, "z"),
    ("redis.call('SET', 'undeclared', 7) return redis.call('GET', 'undeclared') + 1", 0),
    ("redis.call('RENAME', KEYS[1], 'other') return redis.call('EXISTS', KEYS[1], 'other')", 1, "s"),
    ("return redis.call('KEYS', 'oth?r')", 0), ("return redis.call('KEYS', KEYS[1] .. '*')", 1, "nothing"),
    ("return cjson.encode({1, 2, 'x', {a = true}})", 0), ("return cjson.decode('{\"a\": [1, 2, 3]}')['a'][2]", 0),
    ("return cjson.decode('[null]')[1] == cjson.null", 0), ("return cmsgpack.unpack(cmsgpack.pack({1, 2}))[2]", 0),
    ("return bit.band(255, 15) + bit.lshift(1, 4)", 0), ("return tostring(redis.call('PEXPIRE', KEYS[1], 100000))", 1, "h"),
    ("local t = {} for i = 1, 5 do t[i] = redis.call('INCRBY', KEYS[1], i) end return t", 1, "n"),
    ("return redis.call('MGET', KEYS[1], KEYS[2])", 2, "n", "absent"), ("return tostring(0.1 + 0.2)", 0), ("return string.format('%d', 3)", 0),
    ("local t = cmsgpack.unpack(ARGV[1]) return {type(t[1]), t[2], type(t[3].a)}", 0, b"\x93\xc0\x07\x81\xa1a\xc0"),
    ("return {ok = 'two\\r\\nlines'}", 0), ("#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])", 1, "n"),
    ("#!lua flags=no-writes\nreturn redis.call('DEL', KEYS[1])", 1, "n"), ("return ('a'):rep(3)", 0),
    ("return cjson.encode({'a/b\\255', 0.1 + 0.2, 2^53, {}, {z = 1, a = 2}, {[1] = 1, [3] = 3}})", 0),
    ("return cmsgpack.pack({}, {[2] = 1}, 0.5, 0.1, -32, -33, -128, -129, 127, 128, 65536, -2^31 - 1, 2^40, 1/0, ('x'):rep(300), type)", 0),
    ("return {cmsgpack.unpack(cmsgpack.pack(-32, -33, -129, 255, 65536, -2^31 - 1, 2^40, ('x'):rep(300), {{1}, 2}, true))}", 0),
    ("local p = cmsgpack.pack(1, 'ab', 3) return {{cmsgpack.unpack_one(p, 1)}, {cmsgpack.unpack_limit(p, 5, 1)}}", 0),
    ("return {{xpcall(function() return 1, 2 end, error)}, {xpcall(function() error('a', 0) end, string.upper)}}", 0),
    ("local t = {} t[1] = t return cmsgpack.pack(t)", 0), ("return {pcall(redis.call, 'INCR', KEYS[1])}", 1, "h"),
    ("redis.setresp(3) return {redis.call('HGETALL', 'h').map.b, redis.call('ZSCORE', 'z', 'm'), redis.call('GET', 'no') == nil, false}", 0),
    ("redis.setresp(3) redis.call('SADD', 'set', 'm') return {redis.call('SMEMBERS', 'set'), {map = {a = 1}}, {big_number = '12'}}", 0),
    ("return {redis.error_reply('word').err, redis.error_reply('-TWO words').err, redis.acl_check_cmd('GET', 'a'), redis.REPL_ALL}", 0),
    ("redis.call('SET', 'new', 1) redis.call('DEL', 'n') return redis.call('SCAN', 0, 'MATCH', 'n*', 'COUNT', 99)", 0),
    ("return redis.call('SCAN', 0, 'TYPE', 'zset', 'COUNT', 99)", 0), ("return redis.call('SELECT', 99)", 0),
    ("return {bit.tobit(2.5), bit.tobit(3.5), bit.tobit(-2.5), bit.tobit(2^40 + 5), bit.tobit(-1 / 0), bit.band(0.5, 1)}", 0),
    ("return {cjson.encode_sparse_array(true, 2, 0)}", 0),
    ("cjson.encode_sparse_array(true, 2, 0) return cjson.encode({[1] = 1, [5] = 2})", 0),
    ("cjson.encode_sparse_array(false, 0) local text = cjson.encode({[30] = 1}) cjson.encode_sparse_array(false, 2, 10) return text", 0),
    ("return {collectgarbage(), collectgarbage('count') > 0, gcinfo() > 0, type(collectgarbage('step')), (pcall(collectgarbage, 'x'))}", 0),
    ("local names = {} for name in pairs(redis) do names[#names + 1] = name ~= 'register_function' and name or nil end "
     "table.sort(names) return names", 0),
    ("return {type(rawget(redis, 'call')), type(next(string)), type(rawget(_G, 'cjson')), type(rawget(_G, 'absent'))}", 0),
    ("local t = {} for i = 1, 20 do t[('-'):rep(30) .. i .. ('-'):rep(i)] = i end return cjson.encode(t)", 0),
    ("local t = {1, 2} table.insert(t, -1, 3) return {t[-1], t[0], t[1], t[2], t[3]}", 0),
    ("redis.call('SET', 'gone', 1) redis.call('FLUSHDB') redis.call('SET', 'left', 1) return redis.call('KEYS', '*')", 0),
)


def answer(client, words):
    try:
        return client.execute_command(*words)
    except redis.ResponseError as error:
        return str(error).split(" ")[0]


class TransactionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.folder = tempfile.TemporaryDirectory()
        socket = os.path.join(cls.folder.name, "redis.sock")
        cls.model = subprocess.Popen(("redis-server", "--port", "0", "--unixsocket", socket, "--save", "", "--dir", cls.folder.name),
                                     stdout=subprocess.DEVNULL)
        cls.redis = redis.Redis(unix_socket_path=socket)
        harness.wait_until(lambda: os.path.exists(socket), "redis-server to listen")

    @classmethod
    def tearDownClass(cls):
        cls.redis.close()
        cls.model.terminate()
        cls.model.wait()
        cls.folder.cleanup()
        cls.cluster.close()

    def client(self, node=0, database=TOGETHER, **options):
        client = redis.Redis(self.cluster.nodes[node].address, harness.RESP, db=database, socket_timeout=20, **options)
        self.addCleanup(client.close)
        return client

    def test_scripts_answer_as_in_redis(self):
        for version in (2, 3):
            eddy = self.client(version - 2, 2 * version)
            for client in (eddy, self.redis):
                client.flushdb()
            for script, keys, *words in SCRIPTS:
                with self.subTest(script=script):
                    self.assertEqual(answer(eddy, ("EVAL", script, keys, *words)), answer(self.redis, ("EVAL", script, keys, *words)))

    def test_a_script_sees_the_redis_version_that_info_names(self):
        version = self.client().info("server")["redis_version"]
        number = int.from_bytes(bytes(map(int, version.split("."))), "big")
        self.assertEqual(self.client().eval("return {redis.REDIS_VERSION, redis.REDIS_VERSION_NUM}", 0), [version.encode(), number])

    def test_patterns_match_as_in_lua(self):
        script = """
            local function all(text, pattern)
              local found = {}
              for a, b in text:gmatch(pattern) do found[#found + 1] = {a, b} end
              return found
            end
            local function try(...)
              local got = {pcall(...)}
              return got[1] and got or got[2]:sub(-15)
            end
            local text, pattern, from = unpack(ARGV)
            return {try(string.find, text, pattern, from), try(string.match, text, pattern, from), try(all, text, pattern),
                    try(string.gsub, text, pattern, '<%1%0%%>'), try(string.gsub, text, pattern, {a = 'A', b = false}, from),
                    try(string.gsub, text, pattern, string.upper)}"""
        parts = [*"aab.()*+-?^$[]%\0", "%a", "%D", "%s", "%z", "%1", "%.", "(a)", "(.-)", "()", "[a-c]", "[^b]", "[]%d-]", "%b()", "%f[%w]", "%baa"]
        draws = random.Random(1)
        cases = [("".join(draws.choices("aaabb1 ()-].\0", k=draws.randrange(9))), "".join(draws.choices(parts, k=draws.randrange(5))),
                  draws.randrange(-4, 6)) for _ in range(5000)]
        answers = []
        for client in (self.client(), self.redis):
            batch, name = client.pipeline(transaction=False), client.script_load(script)
            for case in cases:
                batch.evalsha(name, 0, *case)
            answers.append(batch.execute())
        for case, ours, theirs in zip(cases, *answers):
            self.assertEqual(ours, theirs, case)

    def test_an_error_names_its_script_and_line_as_in_redis(self):
        for script in ("local a = 1\nredis.call('INCRBY', 'n', 'x')", "\n\nreturn nothing", "error('mine')", "x = 1"):
            ours, theirs = (str(client.pipeline(False).eval(script, 0).execute(raise_on_error=False)[0]) for client in (self.client(), self.redis))
            self.assertEqual(ours, theirs)

    def test_each_script_draws_other_numbers_and_may_name_keys_by_them(self):
        client = self.client()
        names = {client.eval("local name = 'drawn:' .. math.random(1e9) redis.call('SET', name, 1) return name", 0) for _ in range(20)}
        self.assertEqual(client.exists(*names), 20)

    def test_a_pipeline_of_scripts_keeps_its_order_on_keys_that_they_do_not_name(self):
        failing = {100: ("EVALSHA", "0" * 40, 0), 200: ("EVAL", "return 1", 1, "k" * 70_000), 300: ("EVAL", "error('mine')", 0),
                   400: ("EVAL", "redis.call('INCR', KEYS[1]) while true do end", 1, "{0}count")}
        for database in (0, 7):
            batch = self.client(database=database).pipeline(transaction=False)
            draws, counts, expected = random.Random(1), [0] * 20, []
            for number in range(2000):
                if number in failing:
                    batch.execute_command(*failing[number])
                    expected.append("error")
                tag = draws.randrange(len(counts))
                counts[tag] += 1
                expected.append(counts[tag])
                if draws.random() < 0.05:
                    batch.incr("{%d}count" % tag)
                else:
                    batch.eval("return redis.call('INCR', ARGV[1])", 1, "{%d}%d" % (tag, number), "{%d}count" % tag)
            self.assertEqual([reply if isinstance(reply, int) else "error" for reply in batch.execute(raise_on_error=False)], expected)

    def test_a_script_that_is_stopped_takes_its_transaction_along(self):
        with self.cluster.nodes[0].resp() as client:
            for words in (("MULTI",), ("SET", "{t}before", 1), ("EVAL", "while true do end", 0), ("SET", "{t}after", 1)):
                client.ask(*words)
            with self.assertRaisesRegex(harness.RespError, "nothing written"):
                client.ask("EXEC")
            self.assertEqual(client.ask("EXISTS", "{t}before", "{t}after"), 0)

    def test_watch_of_a_large_key_fails_for_changes_alone(self):
        with self.cluster.nodes[0].resp() as client:
            client.ask("HSET", "watched", *range(2000))
            for number in range(4):
                client.ask("WATCH", "watched")
                if number == 3:
                    client.ask("HSET", "watched", 1802, "between")
                for words in (("MULTI",), ("HSET", "watched", 1800, number), ("UNWATCH",)):
                    client.ask(*words)
                self.assertEqual(client.ask("EXEC"), [] if number == 3 else [0, b"OK"])

    def test_adding_an_existing_member_does_not_abort_a_watch(self):
        def is_aborted(client, key, *words):
            client.ask("WATCH", key)
            client.ask(*words)
            client.ask("MULTI")
            client.ask("TYPE", key)
            return client.ask("EXEC") != [b"set"]

        with self.cluster.nodes[0].resp() as client:
            for key, size in (("small set", 3), ("large set", 500)):
                client.ask("SADD", key, *range(size))
                harness.wait_until(lambda: not is_aborted(client, key, "SADD", key, *range(size)), "WATCH to ignore the addition")
                self.assertTrue(is_aborted(client, key, "SADD", key, "new"))

    def test_a_key_is_not_watched_from_another_database(self):
        with self.cluster.nodes[0].resp() as client:
            for words in (("WATCH", "here"), ("SET", "here", 1), ("SELECT", 3), ("MULTI",), ("SET", "there", 1)):
                client.ask(*words)
            with self.assertRaisesRegex(harness.RespError, "SELECT before WATCH"):
                client.ask("EXEC")
            self.assertEqual(client.ask("EXISTS", "there"), 0)

    def test_what_would_crash_or_hold_up_luas_library_is_refused(self):
        client = self.client()
        for script, why in (("unpack({1}, -2, 2147483647)", "too many results"), ("unpack({1}, 0, 2147483647)", "too many results"),
                            ("('a'):rep(1e6):find(('a?'):rep(1e6))", "too complex"), ("('a'):rep(1e6):gsub(('a?'):rep(1e6), '')", "too complex"),
                            ("table.insert({}, -2^31, 1)", "took longer")):
            with self.subTest(script=script), self.assertRaisesRegex(redis.ResponseError, why):
                client.eval("return " + script, 0)
        self.assertEqual(client.eval("for i = 1, 1000 do (''):rep(2^31 - 1) end return 1", 0), 1)

    def test_a_transaction_does_all_and_shows_all(self):
        for client in (self.client(), self.redis):
            client.flushdb()
            with client.pipeline(transaction=True) as transaction:
                transaction.set("a", 1).incr("a").lpush("list", "x", "y").lpop("list").hset("h", "f", "v").rename("a", "b").mget("a", "b")
                transaction.sadd("s", 1).sunionstore("t", "s").smembers("t").publish("nobody", "hears").keys("h?h")
                self.assertEqual(transaction.execute(), [True, 2, 2, b"y", 1, True, [None, b"2"], 1, 1, {b"1"}, 0, []])
            with client.pipeline(transaction=True) as transaction:
                transaction.set("s1", "text").incr("s1").set("s2", "after")
                results = transaction.execute(raise_on_error=False)
                self.assertIsInstance(results[1], redis.ResponseError)
                self.assertEqual(client.get("s2"), b"after")
            self.assertEqual(answer(client, ("EXEC",)), "EXEC")
            self.assertEqual(answer(client, ("DISCARD",)), "DISCARD")

    def test_what_cannot_be_queued_spoils_it(self):
        client = self.client(single_connection_client=True)
        self.assertEqual(client.execute_command("MULTI"), b"OK")
        self.assertEqual(client.execute_command("APPEND", "spoilt", 1), b"QUEUED")
        for words in (("NOSUCH",), ("SET", "one"), ("SUBSCRIBE", "c"), ("MULTI",)):
            with self.assertRaises(redis.ResponseError):
                client.execute_command(*words)
        with self.assertRaisesRegex(redis.exceptions.ExecAbortError, "discarded"):
            client.execute_command("EXEC")
        self.assertIsNone(client.get("spoilt"))

    def test_a_transaction_has_limits(self):
        client = self.client()
        with client.pipeline(transaction=True) as transaction:
            for number in range(3):
                transaction.set("large%d" % number, b"x" * (12 << 20))
            with self.assertRaisesRegex(redis.ResponseError, "32 MiB at most"):
                transaction.execute()
        self.assertIsNone(client.get("large0"))
        with client.pipeline(transaction=True) as transaction:
            for number in range(5000):
                transaction.incr("many%d" % number)
            self.assertEqual(transaction.execute(), [1] * 5000)

    def test_the_scripts_of_a_transaction_share_one_time_limit(self):
        client = self.client()
        brief = "for i = 1, 1e6 do end return redis.call('INCR', KEYS[1])"
        self.assertEqual(client.eval(brief, 1, "brief"), 1)
        client.config_set("lua-time-limit", 500)
        self.addCleanup(client.config_set, "lua-time-limit", 5000)
        with client.pipeline(transaction=True) as transaction:
            for _ in range(5000):
                transaction.eval(brief, 1, "brief")
            with self.assertRaisesRegex(redis.ResponseError, "longer than 500 ms"):
                transaction.execute()
        self.assertEqual(client.get("brief"), b"1")

    def test_keys_that_lie_apart_are_refused_where_they_do(self):
        client = self.client(database=0)
        with self.assertRaisesRegex(redis.ResponseError, "don't hash to the same slot.*tag"):
            client.eval(MOVE, 2, "x", "y", 1)
        client.set("{t}x", 5)
        self.assertEqual(client.eval(MOVE, 2, "{t}x", "{t}y", 2), 2)
        self.assertEqual(client.eval("return redis.call('GET', '{t}x')", 0), b"3")
        with client.pipeline(transaction=True) as transaction:
            self.assertEqual(transaction.incr("{t}x").incr("{t}y").execute(), [4, 3])

    def test_watch_tells_who_was_first(self):
        def add(number):
            client = self.client(number % 3)
            for _ in range(10):
                client.transaction(lambda pipe: (lambda seen: (pipe.multi(), pipe.set("watched", seen + 1)))(int(pipe.get("watched") or 0)), "watched")
        self.client().delete("watched")
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(add, range(6)))
        self.assertEqual(self.client().get("watched"), b"60")

    def test_money_is_neither_made_nor_lost(self):
        accounts = ["account%d" % number for number in range(5)]
        self.client().mset({name: 100 for name in accounts})

        def move(number):
            client = self.client(number % 3)
            script = client.register_script(MOVE)
            for turn in range(40):
                pair = accounts[(number + turn) % 5], accounts[(number * turn + 1) % 5]
                if pair[0] == pair[1]:
                    continue
                try:
                    script(keys=pair, args=[7])
                except redis.ResponseError as error:
                    self.assertRegex(str(error), "^POOR")
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(move, range(6)))
        self.assertEqual(sum(int(value) for value in self.client(1).mget(accounts)), 500)

    def test_a_script_leaves_nothing_to_the_next(self):
        client = self.client()
        look = "return {type(rawget(_G, 'x')), type(string.x), type(math[1]), type(cjson.encode), ('a'):upper(), #KEYS, cjson.encode(0.125)}"
        before = client.eval(look, 0)
        for script in ("rawset(_G, 'x', 1)", "string.x = 1", "rawset(string, 'x', 1)", "table.insert(math, 1)", "cjson = {}", "KEYS[1] = 'k'",
                       "getmetatable('').__index.upper = nil", "getmetatable(_G).__index.cjson = {}", "setmetatable(cjson, nil)",
                       "cjson.encode_number_precision(1)", "rawset(getmetatable(_G), 1, 1)"):
            with self.subTest(script=script):
                answer(client, ("EVAL", script, 0))
                self.assertEqual(client.eval(look, 0), before)
        # More than one interpreter keeps.
        self.assertEqual([client.eval("return %d" % number, 0) for number in range(1100)], list(range(1100)))

    def test_a_script_that_goes_wrong_is_stopped(self):
        client = self.client()
        for script, why in (("redis.call('SET', 'half', 1) while true do end", "nothing written.*took longer"),
                            ("redis.call('SET', 'half', 1) local t = {} for i = 1, 1e9 do t[i] = 'x' .. i end", "nothing written"),
                            ("while true do pcall(function() while true do end end) end", "nothing written.*took longer"),
                            ("local function loop() while true do end end xpcall(loop, loop)", "took longer"),
                            ("return (", "Error compiling"), ("x = 1", "readonly table"), ("return io.read()", "nonexistent global"),
                            ("return redis.call('FLUSHALL')", "not allowed"), ("return loadstring('return 1')", "nonexistent global"),
                            ("error(_G)", "has failed"), ("error(setmetatable({}, {__index = error}))", "has failed"),
                            ("redis.call('SET', 'half', 1) local t = {} t[1], t[2] = t, t return t", "nothing written"),
                            ("local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)", "too large|took longer"),
                            ("return cmsgpack.unpack(string.rep('\\145', 1e6))", "too many nested"), ("redis.setresp(4)", "2 or 3"),
                            ("('a'):rep(99):find(('a*'):rep(30) .. 'b')", "took longer"), ("('a'):rep(1e6):gsub('.-b', '')", "took longer"),
                            ("local s, t = ('a'):rep(1e7), {} for i = 1, 1e5 do t[i] = s .. '' end table.sort(t)", "nothing written"),
                            ("local s = ('a'):rep(1e7) while true do s:upper() end", "nothing written"),
                            ("cjson.decode('[' .. ('[],'):rep(2e6) .. '1]')", "nothing written"), ("cjson.encode_max_depth(1e9)", "between"),
                            ("table.remove({%s}, 1)" % ",".join(f"[{2 ** i}] = 1" for i in range(30)), "took longer"),
                            ("local s = ('0'):rep(1e6) while true do local n = s + 1 end", "took longer"),
                            ("redis.call('SELECT', 2) redis.call('SET', 'half', 1)", "stays in its database"),
                            ("local function f() return f() + 1 end return f()", "stack overflow")):
            with self.subTest(script=script), self.assertRaisesRegex(redis.ResponseError, why):
                client.eval(script, 0)
        self.assertIsNone(client.get("half"))
        self.assertTrue(client.ping())
        with self.assertRaises(redis.exceptions.NoScriptError):
            client.evalsha("0" * 40, 0)
        with self.assertRaisesRegex(redis.ResponseError, "Error compiling"):
            client.script_load("return (")
        self.assertEqual(client.script_exists(client.script_load("return 1"), "0" * 40), [True, False])


if __name__ == "__main__":
    unittest.main(verbosity=2)
