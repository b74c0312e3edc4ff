"""What the Python and JavaScript clients promise beyond the contract of all four clients (tests/cluster/contract). They run against
three nodes, directly and through a proxy that fails at chosen moments.

Client and AsyncClient share all code except how they wait, so AsyncClient has only the cases in which that matters."""

import asyncio
import concurrent.futures
import itertools
import json
import os
import pickle
import shutil
import ssl
import sys
import threading
import unittest

import http_clients_support as support
import toolchains
from http_clients_support import ROOT, run

sys.path.insert(0, str(ROOT / "client/python"))
from eddy_client import DELETE, AsyncClient, BatchError, Client, Conflict, EddyError  # noqa: E402

PATIENT = {"timeout": 60, "attempt_timeout": 30}
LARGE = bytes(range(256)) * 5000  # more than an event or a socket buffer holds


def setUpModule():
    global cluster, nodes, proxy
    cluster = unittest.enterModuleContext(support.cluster())
    nodes = [node.address for node in cluster.nodes]
    proxy = unittest.enterModuleContext(support.FaultyProxy(cluster))


def plan(*faults):
    proxy.plan, proxy.requests = list(faults), []


def union(*more):
    """A merge of carts, which are lines."""
    return lambda carts: b"\n".join(sorted({line for cart in (*carts, *more) for line in cart.split(b"\n")}))


def increment(values):
    return str(int(values[0] if values else 0) + 1)


def trusting_the_cluster():
    return ssl.create_default_context(cafile=os.path.join(cluster.folder, "ca.crt"))


class PythonTest(unittest.TestCase):
    def setUp(self):
        plan()
        self.client = self.enterContext(Client(nodes, **PATIENT))
        self.proxied = self.enterContext(Client(proxy.address, **PATIENT))

    def error_of(self, call, *arguments, **options):
        with self.assertRaises(EddyError) as caught:
            call(*arguments, **options)
        return caught.exception

    def test_the_only_value_of_siblings_is_an_error(self):
        for value in ("apples", "pears"):
            self.client.put("py", "cart", value)
        with self.assertRaisesRegex(EddyError, "merge `values`"):
            self.client.get("py", "cart").value

    def test_an_error_can_be_pickled(self):
        written = self.client.put("py", "pickled", "1", if_absent=True)
        conflict = pickle.loads(pickle.dumps(self.error_of(self.client.put, "py", "pickled", "2", if_absent=True)))
        self.assertEqual((type(conflict), conflict.code, conflict.version), (Conflict, "conflict", written.version))

    def test_keys_iterates_over_a_listing(self):
        self.client.put("py", "a b/\0é", "1")
        self.assertEqual(list(self.client.keys("py", "a b")), ["a b/\0é".encode()])

    def test_bad_input_is_refused_at_once(self):
        self.assertIn("255", str(self.error_of(self.client.put, "b" * 256, "key", "value")))
        self.assertEqual(self.error_of(self.client.put, "py", "huge", bytes(17 << 20)).code, "http-413")
        self.assertEqual(self.error_of(self.proxied.get, "py", "").code, "invalid-argument")
        self.assertEqual(self.error_of(self.proxied.session("a\r\nRange: 1").get, "py", "key").code, "invalid-argument")
        self.assertRaises(TypeError, self.proxied.get_many, "py", "key")
        self.assertEqual(proxy.requests, [])

    def test_what_cannot_be_stored_as_it_was_meant_is_refused_before_any_request(self):
        for value in (["x", "y"], {"x": 1}, None, True):
            self.assertRaises(TypeError, self.proxied.put, "py", "key", value)
            self.assertRaises(TypeError, self.proxied.transaction().command, "py", "key", "SADD", value)
        for ttl, error in ((0, ValueError), (-1, ValueError), (True, TypeError), ("1", TypeError)):
            self.assertRaises(error, self.proxied.put, "py", "key", "value", ttl=ttl)
        self.assertRaises(TypeError, Client, nodes, tls="ca.crt")
        self.assertEqual(proxy.requests, [])

    def test_tls_true_trusts_only_the_systems_authorities(self):
        with Client(nodes, tls=True, **PATIENT) as client:
            self.assertIn("trust the cluster's CA", str(self.error_of(client.get, "py", "key")))

    def test_a_cluster_with_one_region_is_probed_once(self):
        with Client([proxy.address] * 3, **PATIENT) as client:
            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                list(pool.map(client.get, ["py"] * 4, ["absent"] * 4))
            client.get("py", "absent")
        self.assertEqual(proxy.requests, ["GET /metrics"] + ["GET /kv/py/absent"] * 5)

    def test_quorums_reach_the_node(self):
        self.proxied.update("py", "quorum", lambda _: "1", r=3, pr=0, w=1, pw=1, sloppy=False)
        self.assertEqual(proxy.requests, ["GET /kv/py/quorum?r=3&pr=0&sloppy=false", "PUT /kv/py/quorum?w=1&pw=1&sloppy=false"])
        self.assertIn("n = 3", str(self.error_of(self.client.delete, "py", "quorum", w=4)))

    def test_a_session_passes_on_its_token_across_threads_failovers_and_clients(self):
        session = self.proxied.session()
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda k: session.put("py", f"session{k}", "1", w=1), range(4)))
        self.assertEqual(len({request.split()[2] for request in proxy.requests}), 4)
        plan("GET:drop")
        self.assertEqual(self.proxied.session(session.token).get("py", "session0", r=1).value, b"1")
        self.assertEqual([request.split()[2] for request in proxy.requests], [session.token] * 2)

    def test_update_starts_again_after_a_conflict(self):
        def interrupted(values):
            if not values:
                self.client.put("bank", "py-first", "100")
            return increment(values)

        self.assertRaises(Conflict, self.client.update, "bank", "py-first", interrupted, attempts=1)
        self.client.delete("bank", "py-first")
        self.client.update("bank", "py-first", interrupted)
        self.assertEqual(self.client.get("bank", "py-first").value, b"101")

    def test_update_keeps_the_expiry_that_it_has_read_unless_it_is_given_another(self):
        for bucket in ("py", "bank"):
            def expiry_after(bucket=bucket, **options):
                self.client.update(bucket, "py-expiring", increment, **options)
                return self.client.get(bucket, "py-expiring").expires_at_ms

            first = expiry_after(ttl=600)
            self.assertEqual(expiry_after(), first)
            self.assertGreater(expiry_after(ttl=1200), first)
            self.assertIsNone(expiry_after(keep_expiry=False))
            self.assertIsNone(expiry_after())

    def test_siblings_expire_with_the_last_of_them(self):
        for value, expiry in (("a", 9_000_000_000_000), ("b", 8_000_000_000_000)):
            self.client.put("py", "expiries", value, expires_at_ms=expiry)
        self.client.update("py", "expiries", union())
        self.assertEqual(self.client.get("py", "expiries").expires_at_ms, 9_000_000_000_000)
        self.client.put("py", "expiries", "for ever")
        self.assertIsNone(self.client.get("py", "expiries").expires_at_ms)
        self.assertRaises(ValueError, self.client.put, "py", "expiries", "c", ttl=1, expires_at_ms=1)

    def test_an_address_may_be_a_url(self):
        for address, tls in ((f"http://{nodes[0]}:7480", None), (f"https://{nodes[0]}:7480/", trusting_the_cluster())):
            with Client(address, tls=tls, **PATIENT) as client:
                self.assertEqual(client.get("py", "absent").values, ())
        with Client(f"https://{nodes[0]}:7480", **PATIENT) as client:
            self.assertIn("trust the cluster's CA", str(self.error_of(client.get, "py", "absent")))
        for wrong in ("redis://{0}", "http://{0}/?a=1", "http://ann:secret@{0}", "http://{0},https://{0}"):
            self.assertRaises(ValueError, Client, wrong.format(nodes[0]))
        self.assertRaises(ValueError, Client, f"http://{nodes[0]}", tls=True)

    def test_an_update_that_deletes_an_absent_key_spares_a_concurrent_write(self):
        self.client.update("py", "spared", lambda _: self.client.put("py", "spared", "new") and DELETE)
        self.assertEqual(self.client.get("py", "spared").value, b"new")

    def test_a_hung_node_is_left_and_a_slow_conditional_write_is_awaited(self):
        with Client(proxy.address, timeout=60, attempt_timeout=proxy.SLOW_SECONDS - 0.1) as hasty:
            plan("PUT:slow", "GET:hang")
            hasty.put("py", "slow", "1", if_absent=True)
            self.assertEqual((hasty.get("py", "slow").value, proxy.plan), (b"1", []))

    def test_a_feed_uses_tls_and_the_login_and_a_wrong_ca_fails_at_once(self):
        with Client(nodes, user="ann", password="sécret", tls=trusting_the_cluster(), **PATIENT) as ann:
            with ann.changes("py", key="ann") as feed:
                ann.put("py", "ann", LARGE)
                self.assertEqual(next(feed).entry.value, LARGE)
            self.assertEqual(self.error_of(ann.changes, "py").code, "denied")
        distrustful = Client(nodes, tls=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), timeout=3600)
        self.assertIn("trust the cluster's CA", str(self.error_of(distrustful.put, "py", "ann", "1")))

    def test_nodes_that_are_down_do_not_hide_a_wrong_ca(self):
        # The order is random, so many are down: the last one tried is then almost always one of them.
        with Client([nodes[0]] + [cluster.host(201)] * 15, tls=True, timeout=3) as client:
            error = self.error_of(client.put, "py", "key", "1")
        self.assertEqual(error.code, "unavailable")
        self.assertIn("trust the cluster's CA", str(error))

    def test_the_short_forms_of_a_batch_keep_their_order_and_report_each_key(self):
        values = {f"batch{k}": b"%d" % k for k in range(20)}
        contexts = dict(zip(values, self.client.put_many("py", values)))
        self.assertEqual([entry.value for entry in self.client.get_many("py", values)], list(values.values()))
        self.client.put_many("py", {"batch0": "replaced"}, contexts=contexts)
        self.client.delete_many("py", values, contexts=contexts)
        self.assertEqual([entry.value for entry in self.client.get_many("py", ["batch0", "batch1"])], [b"replaced", None])
        self.assertEqual(self.client.get_many("py", []), [])
        self.client.delete_many("py", [b"batch0"], contexts=contexts)
        self.assertEqual(self.client.get("py", "batch0").value, b"replaced")
        error = self.error_of(self.client.get_many, "py", ["batch0", "", "batch1"], concurrency=1)
        self.assertEqual((type(error), error.code), (BatchError, "invalid-argument"))
        self.assertEqual((error.results[0].value, error.results[1].code, error.results[2].value), (b"replaced", error.code, None))

    def test_a_transaction_sees_its_writes_and_commits_all_or_nothing(self):
        transaction = self.client.transaction()
        self.assertIsNone(transaction.get("bank", b"py\xff"))
        transaction.put("bank", b"py\xff", b"\xfe", ttl=600)
        self.assertEqual(transaction.get("bank", b"py\xff"), b"\xfe")
        transaction.command("bank", b"py\xff", "GET")
        transaction.command("bank", "py-set", "SET", 1)
        transaction.command("bank", "py-list", "RPUSH", "a", b"b")
        transaction.command("bank", "py-list", "LRANGE", 0, -1)
        self.assertRaises(EddyError, transaction.get, "bank", "py-set")
        self.assertEqual(transaction.commit(), [b"\xfe", b"OK", 2, [b"a", b"b"]])
        self.assertRaises(EddyError, transaction.commit)

        runs = []

        def interrupted(transaction):
            runs.append(transaction.get("bank", "py-set"))
            if len(runs) == 1:
                self.client.put("bank", "py-set", "2")
            transaction.delete("bank", b"py\xff")
            transaction.check("bank", "py-set", value="3")

        conflict = self.error_of(self.client.transact, interrupted)
        self.assertEqual((runs, conflict.bucket, conflict.key), ([b"1", b"2"], b"bank", b"py-set"))
        self.assertEqual(self.client.get("bank", b"py\xff").value, b"\xfe")

    def test_a_feed_misses_nothing_when_it_is_cut_or_resumed(self):
        keys = {b"key%d" % k for k in range(8)}
        self.client.put_many("py-feed", dict.fromkeys(keys | {b"other"}, "1"))
        plan("GET:cut", "GET:full")
        with self.proxied.changes("py-feed", prefix="key", since="0") as feed:
            self.assertEqual(next(feed).kind, "listing")
            listed = {change.key for change in itertools.takewhile(lambda change: change.kind != "listed", feed)}
            self.assertEqual((listed - {b""}, proxy.plan), (keys, []))
        self.assertIsNone(feed.poll())
        self.client.delete("py-feed", "key3")
        with self.client.changes("py-feed", prefix="key", since=feed.position) as resumed:
            self.assertEqual(next(change.key for change in resumed if change.entry and not change.entry.values), b"key3")
        self.assertEqual(self.error_of(self.client.changes, "py-feed", since="nonsense").code, "invalid-argument")

    def test_a_feed_keeps_a_change_whose_value_could_not_be_read(self):
        with Client(proxy.address, timeout=2, attempt_timeout=30) as client, client.changes("py-large") as feed:
            plan("GET:hang")
            self.client.put("py-large", "key", LARGE)
            self.assertEqual(self.error_of(next, feed).code, "unavailable")
            self.client.update("py-large", "key", lambda _: "newer")
            self.assertEqual(next(feed).entry.value, b"newer")
            self.assertEqual(proxy.requests[-1], "GET /kv/py-large/key?r=2&sloppy=false")

    def test_a_feed_fails_when_its_user_is_turned_off(self):
        with cluster.nodes[0].resp() as redis:
            redis.ask("ACL", "SETUSER", "py", "on", ">secret", "allkeys", "+@all")
            with Client(nodes[0], user="py", password="secret", **PATIENT) as client, client.changes("py-quiet") as feed:
                redis.ask("ACL", "SETUSER", "py", "off")
                self.assertEqual(self.error_of(next, feed).code, "denied")

    def test_a_feed_shows_a_collection_as_a_read_does_and_ends_when_closed(self):
        feed = self.client.changes("redis", key="py-hash")
        self.assertIsNone(feed.poll(0.01))
        with cluster.nodes[0].resp() as redis:
            redis.ask("HSET", "py-hash", "é", "1")
        self.assertEqual(next(feed).entry, self.client.get("redis", "py-hash"))
        threading.Timer(0.05, feed.close).start()
        self.assertLessEqual({change.key for change in feed}, {b"py-hash"})

    def test_forked_workers_get_their_own_responses_and_changes(self):
        client = self.enterContext(Client(nodes[0], tls=trusting_the_cluster(), **PATIENT))
        feed = self.enterContext(client.changes("py-fork"))
        client.put_many("py-fork", {f"user{user}": f"of {user}" for user in range(3)})

        def works(user):
            reads = [client.get("py-fork", f"user{user}").value for _ in range(30)]
            return reads == [b"of %d" % user] * 30 and any(change.key == b"user%d" % user for change in feed)

        workers = []
        for user in (1, 2):
            workers.append(os.fork())
            if workers[-1] == 0:
                right = False
                try:
                    right = works(user)
                    feed.close()
                    client.close()
                finally:
                    os._exit(0 if right else 1)
        self.assertEqual((works(0), [os.waitpid(worker, 0)[1] for worker in workers]), (True, [0, 0]))


class AsyncioTest(unittest.TestCase):
    def test_the_two_clients_have_the_same_methods(self):
        self.assertEqual(*([name for name in dir(kind) if name[0] != "_"] for kind in (Client, AsyncClient)))

    def test_concurrent_tasks_lose_no_update_and_the_client_outlives_a_loop(self):
        client = AsyncClient(nodes, user="ann", password="sécret", tls=trusting_the_cluster(), **PATIENT)

        async def add_one(transaction):
            transaction.put("bank", "ann-count", increment([await transaction.get("bank", "ann-count") or 0]))

        async def merge(values):
            return increment(values)

        async def count():
            await asyncio.gather(*(client.update("bank", "ann-count", merge) if k % 2 else client.transact(add_one) for k in range(8)))
            await client.session().put_many("async", {"ann1": LARGE, "ann2": "2"})

        async def check():
            async with client:
                self.assertEqual((await client.get("bank", "ann-count")).value, b"8")
                self.assertEqual([entry.value for entry in await client.get_many("async", ["ann1", "ann2"])], [LARGE, b"2"])

        asyncio.run(count())
        asyncio.run(check())

    def test_a_cancelled_call_leaves_the_client_and_the_feed_usable(self):
        async def main():
            async with AsyncClient(proxy.address, **PATIENT) as client, await client.changes("async-feed") as feed:
                await client.put("async", "slow", "for the cancelled call")
                plan("GET:slow")
                for call in (client.get("async", "slow"), feed.poll()):
                    with self.assertRaises(asyncio.TimeoutError):
                        await asyncio.wait_for(call, 0.05)
                self.assertIsNone((await client.get("async", "absent")).value)
                await client.put("async-feed", "key", "1")
                self.assertEqual((await anext(feed)).key, b"key")
                self.assertEqual([key async for key in client.keys("async-feed")], [b"key"])
                asyncio.get_running_loop().call_later(0.05, feed.close)
                self.assertLessEqual({change.key async for change in feed}, {b"key"})

        asyncio.run(main())


class JavaScriptTest(unittest.TestCase):
    def test_the_cases_of_http_client_mjs(self):
        toolchains.require("node")
        program = shutil.copy(ROOT / "tests/cluster/clients/http_client.mjs", cluster.folder)
        run("node", program, ",".join(nodes), proxy.address, cluster.host(201), cwd=cluster.folder)


class DocumentationTest(unittest.TestCase):
    def test_the_examples_print_what_they_promise(self):
        support.create_bucket(cluster, "users", "indexes=email")
        for page, language, command in [("docs/develop/client-libraries.md", "python", [sys.executable]),
                                        ("client/python/README.md", "python", [sys.executable]),
                                        ("client/javascript/README.md", "js", ["node", "--input-type=module"])]:
            with self.subTest(page):
                toolchains.require("node" if language == "js" else "python3")
                program, promised = support.example(page, language)
                self.assertTrue(promised)
                program = program.replace('"127.0.0.', f'"{cluster.network}.')
                program = program.replace('"inbox"', f'"{language}-inbox"').replace('"stats"', f'"{language}-stats"')
                environment = {**os.environ, "PYTHONPATH": str(ROOT / "client/python")}
                self.assertEqual(run(*command, input=program, cwd=cluster.folder, env=environment), promised)

    def test_the_packages_repeat_the_licence_and_the_root_repeats_the_package(self):
        for folder in ("python", "javascript"):
            self.assertEqual((ROOT / "client" / folder / "LICENSE").read_bytes(), (ROOT / "LICENSE").read_bytes())
        root, package = (json.loads((ROOT / path).read_bytes()) for path in ("package.json", "client/javascript/package.json"))
        for field in ("name", "license", "engines"):
            self.assertEqual(root[field], package[field])


class WithoutANodeTest(unittest.TestCase):
    """Runs last, because the node stays dead. http_clients_long_test.py kills and stops every node under load."""

    def test_both_clients_keep_writing(self):
        toolchains.require("node")
        program = shutil.copy(ROOT / "client/examples/list.mjs", cluster.folder)

        def change(who, *words):
            return run("node", program, os.path.join(cluster.folder, who), *words)

        def add(k):
            if k == 10:
                cluster.nodes[0].kill()
            client.update("py", "bob", union(b"item%d" % k))

        change("ann", "add", "milk")
        change("ann", "sync", ",".join(nodes), "home")
        with Client(nodes, timeout=60) as client, concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(add, range(30)))
            self.assertEqual(union()(client.get("py", "bob").values), union(*(b"item%d" % k for k in range(30)))(()))
        change("bob", "add", "eggs")
        self.assertEqual(change("bob", "sync", ",".join(nodes), "home"), "eggs\nmilk\n")
        change("bob", "remove", "milk")
        self.assertEqual(change("bob", "sync", ",".join(nodes), "home"), "eggs\n")


if __name__ == "__main__":
    toolchains.restart_in_default_python()
    unittest.main(verbosity=2)
