"""The contract that the client libraries keep, with real nodes, faults and proxies. EDDY_CLIENT names the language."""

import os
import signal
import tempfile
import unittest
from unittest import mock

import http_clients_support as support
import proxies
from drivers import Driver

PATIENT = {"timeout_ms": 60_000, "attempt_timeout_ms": 30_000}
AWKWARD_KEYS = (".", "..", "a//b/../c", "a b+c&d=?#%2F", "\0\xff")
OWNER = {"owner": "Zoë 李"}


def setUpModule():
    global cluster, nodes, proxy, do
    do = unittest.enterModuleContext(Driver(os.environ["EDDY_CLIENT"], unittest.enterModuleContext(tempfile.TemporaryDirectory())))
    cluster = unittest.enterModuleContext(support.cluster())
    nodes = [node.address for node in cluster.nodes]
    proxy = unittest.enterModuleContext(support.FaultyProxy(cluster))
    support.create_bucket(cluster, "users", "indexes=email,age:ordered")


def read(key, bucket="py", **options):
    return do("get", bucket=bucket, key=key, **options).values


def error_of(op, **arguments):
    return do.attempt(op, **arguments).error


def names(page, member="sort"):
    return [row[member] for row in page["rows"]]


class DataTest(unittest.TestCase):
    def setUp(self):
        do("open", nodes=nodes, **PATIENT)

    def test_siblings_and_contexts(self):
        self.assertEqual(read("cart"), [])
        for value in ("apples", "\xff", "\xff", ""):
            do("put", bucket="py", key="cart", value=value)
        entry = do("get", bucket="py", key="cart")
        self.assertCountEqual(entry.values, ["apples", "\xff", ""])
        context = do("put", bucket="py", key="cart", value="pears", context=entry.context).context
        self.assertEqual(read("cart"), ["pears"])
        do("delete", bucket="py", key="cart", context=context)
        self.assertEqual(read("cart"), [])

    def test_the_context_of_an_absent_key_deletes_no_later_value(self):
        context = do("get", bucket="py", key="late").context
        do("put", bucket="py", key="late", value="unseen")
        do("delete", bucket="py", key="late", context=context)
        do("batch", bucket="py", operations=[{"op": "delete", "key": "late", "context": context}])
        self.assertEqual(read("late"), ["unseen"])
        context = do("get", bucket="py", key="late set").context
        for first in range(0, 1000, 250):
            do("command", bucket="py", key="late set", words=["SADD", *map(str, range(first, first + 250))])
        do("delete", bucket="py", key="late set", context=context)
        self.assertEqual(do("command", bucket="py", key="late set", words=["SCARD"]).answer, 1000)

    def test_an_old_context_deletes_nothing_that_has_come_with_or_after_a_large_set(self):
        key = {"bucket": "py", "key": "grown set"}
        do("command", **key, words=["SADD", "first"])
        of_small_set = do("get", **key).context
        for first in (0, 250):
            do("command", **key, words=["SADD", *map(str, range(first, first + 250))])
        do("delete", **key, context=of_small_set)
        self.assertEqual(do("command", **key, words=["SCARD"]).answer, 500)
        outdated = do("get", **key).context
        do("command", **key, words=["SADD", *map(str, range(500, 750))])
        self.assertEqual(error_of("delete", **key, context=outdated), "conflict")
        of_large_set = do("get", **key).context
        for _ in range(2):
            do("delete", **key, context=of_large_set)
        self.assertEqual(do("command", **key, words=["SCARD"])["answer"], 0)
        do("put", **key, value="unseen", w=3)
        self.assertEqual(error_of("delete", **key, context=of_large_set), "conflict")
        self.assertEqual(read("grown set"), ["unseen"])

    def test_a_conditional_write_returns_its_version_and_its_context(self):
        for bucket in ("py", "bank"):
            first = do("put", bucket=bucket, key="if", value="1", if_absent=True)
            second = do("put", bucket=bucket, key="if", value="2", if_version=first.version)
            late = do.attempt("put", bucket=bucket, key="if", value="3", if_version=first.version)
            self.assertEqual((late.error, late.version), ("conflict", second.version))
            do("put", bucket=bucket, key="if", value="4", context=second.context)
            self.assertEqual(read("if", bucket), ["4"])

    def test_mistakes_are_refused(self):
        put = {"bucket": "bank", "key": "careful", "value": "wrong"}
        do("put", **{**put, "value": "right"})
        for mistake in ({"context": ""}, {"if_version": ""}, {"expires_at_ms": 1_900_000_000}, {"key": ""}, {"w": 1}, {"sort": ""}):
            self.assertEqual(error_of("put", **{**put, **mistake}), "invalid-argument", mistake)
        self.assertEqual(error_of("get", bucket="py", key=""), "invalid-argument")
        self.assertEqual(error_of("get", bucket="py", key="k", r=4), "invalid-argument")
        self.assertEqual(read("careful", "bank"), ["right"])

    def test_update_keeps_the_expiry_and_a_values_own_description(self):
        key = {"bucket": "users", "key": "picture"}
        do("put", **key, value="png", content_type="image/png", metadata=OWNER, index={"email": ["png"]}, ttl_ms=600_000)
        do("put", **key, value="jpeg", content_type="image/jpeg", metadata={"owner": "bob"}, index={"email": ["jpeg"]}, ttl_ms=900_000)
        before = do("get", **key)
        do("update", **key, merge="first")
        kept, = do("get", **key).siblings
        self.assertEqual((kept.content_type, kept.metadata, kept["index"]), ("image/png", OWNER, {"email": ["png"]}))
        self.assertEqual(kept.expires_at_ms, before.siblings[1].expires_at_ms)

    def test_update_damages_nothing(self):
        do("put", bucket="py", key="kept", value="1")
        self.assertEqual(error_of("update", bucket="py", key="kept", merge="nothing"), "invalid-argument")
        self.assertEqual(read("kept"), ["1"])
        do("update", bucket="py", key="kept", merge="delete")
        self.assertEqual(read("kept"), [])
        do("command", bucket="py", key="hash", words=["HSET", "a", "1"])
        self.assertEqual(error_of("update", bucket="py", key="hash", merge="first"), "invalid-argument")
        self.assertEqual(do("get", bucket="py", key="hash").type, "hash")

    def test_many_updates_of_one_key_all_count(self):
        for bucket in ("py", "bank"):
            results = do.together([{"op": "update", "bucket": bucket, "key": "busy", "merge": "increment"}] * 150)
            self.assertEqual(({result.error for result in results}, read("busy", bucket)), ({None}, ["150"]))

    def test_many_reads_share_few_connections_and_all_nodes(self):
        def accepted():
            return [node.counter("client_connections_accepted") for node in cluster.nodes]

        before = accepted()
        results = do.together([{"op": "get", "bucket": "py", "key": f"absent{n}"} for n in range(600)])
        opened = [now - then for now, then in zip(accepted(), before)]
        self.assertEqual({result.error for result in results}, {None})
        self.assertLess(sum(opened), 3 * 64 + 20)
        self.assertGreater(min(opened), 1)

    def test_a_batch_reports_each_key(self):
        puts = [{"op": "put", "key": f"b{n}", "value": f"\xff{n}"} for n in range(1200)]
        failing = [{"op": "put", "key": "b0", "value": "x", "if_absent": True}, {"op": "get", "key": "b1", "r": 9}]
        results = do("batch", bucket="py", operations=[*puts, *failing, {"op": "delete", "key": "b2"}]).results
        self.assertEqual([result.error for result in results], [None] * 1200 + ["conflict", "invalid-argument", None])
        results = do("batch", bucket="py", operations=[{"op": "get", "key": f"b{n}"} for n in (1199, 2, 0, 0)]).results
        self.assertEqual([result.values for result in results], [["\xff1199"], [], ["\xff0"], ["\xff0"]])

    def test_rows_come_in_order_and_page_by_page(self):
        key, sorts = {"bucket": "py", "key": "inbox"}, [f"{n:04}" for n in range(1100)] + ["\xff\0"]
        do("batch", bucket="py", operations=[{"op": "put", "key": "inbox", "sort": sort, "value": "v"} for sort in sorts])
        self.assertEqual(names(do("rows", **key)), sorts)
        first = do("rows", **key, reverse=True, limit=1)
        second = do("rows", **key, reverse=True, limit=2, after=first.next)
        self.assertEqual(names(first) + names(second), sorts[:-4:-1])
        self.assertEqual(names(do("rows", **key, prefix="00", from_="0098", to="0500")), ["0098", "0099"])
        do("update", **key, sort="0000", merge="union", value="w")
        self.assertEqual(read("inbox", sort="0000"), ["v,w"])
        self.assertEqual(error_of("delete_rows", **key), "invalid-argument")
        self.assertIsNotNone(error_of("delete_rows", **key, all=True, limit=1))
        self.assertEqual(do("delete_rows", **key, from_="0001").deleted, 1100)
        self.assertEqual(do("delete_rows", **key, all=True).deleted, 1)

    def test_keys_are_found_by_their_terms(self):
        for key, age in (("ann", "31"), ("bob", "25"), ("eve", "40")):
            do("put", bucket="users", key=key, value=key, index={"email": [f"{key}+1@ü.example"], "age": [age]})
        found, = do("find", bucket="users", name="email", term="bob+1@ü.example").rows
        self.assertEqual((found.key, found.values), ("bob", ["bob"]))
        first = do("find", bucket="users", name="age", from_="20", limit=2)
        self.assertEqual(names(first, "key") + names(do("find", bucket="users", name="age", from_="20", after=first.next), "term"),
                         ["bob", "ann", "40"])
        do("update", bucket="users", key="ann", merge="first", index={"age": ["32"]})
        self.assertEqual(names(do("find", bucket="users", name="age", prefix="3"), "term"), ["32"])

    def test_counters_sets_and_maps(self):
        def command(key, *words, **options):
            return do("command", bucket="py", key=key, words=words, **options).answer

        self.assertEqual([command("stats", "HINCRBY", "logins", "2") for _ in range(2)], [2, 4])
        self.assertEqual((command("tags", "SADD", "a"), command("tags", "SMEMBERS")), (1, ["a"]))
        self.assertEqual(command("stats", "INCRBY", "7", sort="day"), 7)
        self.assertEqual(error_of("command", bucket="py", key="tags", words=["HSET", "a", "b"]), "conflict")

    def test_a_listing_has_a_cursor(self):
        keys = [f"listed{n}" for n in range(5)]
        do("batch", bucket="py", operations=[{"op": "put", "key": key, "value": "v"} for key in keys])
        pages = [do("keys", bucket="py", prefix="listed", limit=2)]
        while pages[-1].next:
            pages.append(do("keys", bucket="py", prefix="listed", limit=2, after=pages[-1].next))
        self.assertCountEqual([key for page in pages for key in page.keys], keys)

    def test_a_session_continues_from_its_token(self):
        token = do("put", bucket="py", key="mine", value="1", w=1, session="").session
        self.assertNotEqual(token, "new")
        self.assertEqual(read("mine", r=1, session=token), ["1"])
        self.assertEqual(error_of("get", bucket="py", key="mine", session="a\r\nRange: 1"), "invalid-argument")

    def test_concurrent_transactions_all_count(self):
        do("put", bucket="bank", key="payer", value="100")
        results = do.together([{"op": "transfer", "bucket": "bank", "key": "payer", "to": "payee"}] * 4)
        self.assertEqual(([result.error for result in results], read("payer", "bank"), read("payee", "bank")), ([None] * 4, ["60"], ["40"]))

    def test_a_feed_lists_follows_and_resumes(self):
        large = "x" * 1_300_000  # more than an event holds
        do("put", bucket="py", key="fed", value=large)
        do("follow", bucket="py", prefix="fed", since="0", rows=True)
        events = [do("next") for _ in range(3)]
        self.assertEqual([(event.kind, event.values) for event in events], [("listing", []), ("changed", [large]), ("listed", [])])
        self.assertEqual(events[1].position, "0")
        do("put", bucket="py", key="fed", sort="row", value="1")
        do("follow", bucket="py", prefix="fed", since=events[2].position, rows=True)
        while (change := do("next")).sort is None:
            self.assertEqual(change.kind, "changed")
        self.assertEqual((change.key, change.sort, change.values), ("fed", "row", ["1"]))

    def test_tls_and_logins(self):
        ca = os.path.join(cluster.folder, "ca.crt")
        do("open", nodes=nodes, user="ann", password="sécret", ca=ca, **PATIENT)
        do("put", bucket="py", key="ann1", sort="row", value="1")
        self.assertEqual(names(do("rows", bucket="py", key="ann1")), ["row"])
        for op in ("get", "rows"):
            self.assertEqual(error_of(op, bucket="py", key="bob"), "denied")
        do("open", nodes=nodes, user="ann", password="wrong", ca=ca, **PATIENT)
        self.assertEqual(error_of("get", bucket="py", key="ann1"), "denied")


class FaultTest(unittest.TestCase):
    def setUp(self):
        do("open", nodes=[proxy.address], **PATIENT)
        read("absent")

    def test_a_write_whose_reply_is_lost_or_replaced_takes_effect_once(self):
        for fault in ("lose", "replace"):
            do("put", bucket="bank", key="balance", value="100")
            proxy.plan = [f"WRITE:{fault}"]
            do("update", bucket="bank", key="balance", merge="increment")
            proxy.plan = [f"WRITE:{fault}"]
            do("transfer", bucket="bank", key="balance", to=fault)
            proxy.plan = [f"WRITE:{fault}"]
            self.assertEqual(do("command", bucket="py", key=fault, words=["INCRBY", "5"]).answer, 5)
            proxy.plan = [f"WRITE:{fault}"]
            do("put", bucket="py", key=f"new-{fault}", value="1", if_absent=True)
            self.assertEqual((proxy.plan, read("balance", "bank"), read(fault, "bank"), read(fault)), ([], ["91"], ["10"], ["5"]))

    def test_a_write_that_is_lost_on_its_way_is_sent_again(self):
        do("put", bucket="bank", key="resent", value="100")
        proxy.plan = ["WRITE:drop"]
        do("update", bucket="bank", key="resent", merge="increment")
        proxy.plan = ["WRITE:full"]
        do("transfer", bucket="bank", key="resent", to="receiver")
        self.assertEqual((proxy.plan, read("resent", "bank"), read("receiver", "bank")), ([], ["91"], ["10"]))
        # In a plain bucket, a node cannot know whether another node has run the first attempt.
        proxy.plan = ["WRITE:drop"]
        error = error_of("command", bucket="py", key="resent", words=["INCRBY", "5"])
        self.assertIn((error, read("resent")), [(None, ["5"]), ("unknown-outcome", [])])

    def test_nothing_is_applied_twice_by_nodes_that_ignore_request_ids(self):
        do("put", bucket="bank", key="old", value="100")
        with mock.patch.object(proxy, "RequestHandlerClass", proxies.like_version_0_6(proxy.RequestHandlerClass)):
            if os.environ["EDDY_CLIENT"] in ("go", "java"):
                do("open", nodes=[proxy.address], timeout_ms=300)
                self.assertEqual(error_of("put", bucket="bank", key="old", value="0"), "unavailable")
                return
            do("open", nodes=[proxy.address], **PATIENT)
            for op, arguments in (("update", {"merge": "increment"}), ("transfer", {"to": "older"}),
                                  ("put", {"key": "oldest", "value": "1", "if_absent": True})):
                proxy.plan = ["WRITE:lose"]
                self.assertEqual(error_of(op, **{"bucket": "bank", "key": "old", **arguments}), "unknown-outcome", op)
            proxy.plan = ["READ:unrouted"]
            results = do("batch", bucket="bank", operations=[{"op": "get", "key": key} for key in ("old", "older", "oldest")]).results
        self.assertEqual([result.values for result in results], [["91"], ["10"], ["1"]])

    def test_a_proxys_404_is_no_missing_key(self):
        do("put", bucket="bank", key="routed", value="apples")
        proxy.plan = ["READ:unrouted"]
        do("update", bucket="bank", key="routed", merge="union", value="pears")
        self.assertEqual((proxy.plan, read("routed", "bank")), ([], ["apples,pears"]))

    def test_a_write_that_reached_no_node_is_known_to_have_failed(self):
        do("open", nodes=[cluster.host(201)], timeout_ms=300)
        self.assertEqual(error_of("put", bucket="py", key="k", value="v"), "unavailable")

    def test_a_hung_node_is_left(self):
        do("open", nodes=nodes)
        cluster.nodes[0].signal(signal.SIGSTOP)
        self.addCleanup(cluster.nodes[0].signal, signal.SIGCONT)
        for _ in range(6):
            do("update", bucket="py", key="despite", merge="increment")
        self.assertEqual(read("despite"), ["6"])

    def test_nginx_and_haproxy_work_as_the_manual_configures_them(self):
        for host, program in ((210, "nginx"), (211, "haproxy")):
            with self.subTest(program), proxies.running(program, cluster, cluster.host(host), nodes) as url:
                do("open", nodes=[url], **PATIENT)
                for key in AWKWARD_KEYS:
                    do("put", bucket=program, key=key, value=key)
                    do("put", bucket=program, key=key, sort=key, value=key)
                    self.assertEqual((read(key, program), names(do("rows", bucket=program, key=key))), ([key], [key]))
                document = {"bucket": program, "key": "json", "value": '{"a": 1}' * 300_000, "content_type": "application/json"}
                do("put", **document)
                do("put", **document, if_version=do("get", bucket=program, key="json").version)
                do("follow", bucket=program, prefix="fed")
                do("put", bucket=program, key="fed", value="1")
                self.assertEqual(do("next").values, ["1"])
                do("open", nodes=nodes)

    def test_a_write_that_nginx_repeats_takes_effect_once(self):
        with proxies.running("nginx", cluster, cluster.host(212), [proxy.address]) as url:
            do("open", nodes=[url], **PATIENT)
            do("put", bucket="bank", key="repeated", value="100")
            proxy.plan = ["WRITE:lose"]
            do("update", bucket="bank", key="repeated", merge="increment")
            self.assertEqual((proxy.plan, read("repeated", "bank")), ([], ["101"]))


if __name__ == "__main__":
    unittest.main()
