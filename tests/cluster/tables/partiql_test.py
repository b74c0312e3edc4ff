"""PartiQL with boto3: statements, batches and transactions on three nodes, and the rights that they need."""

import base64
import itertools
import unittest
import urllib.request

import dynamodb_support as support
import harness
from dynamodb_support import error_of, index, typed, untyped

NUMBERS = itertools.count()


def statement(text, *values):
    return {"Statement": text, **({"Parameters": typed({"all": list(values)})["all"]["L"]} if values else {})}


def create_orders(db, name):
    support.create_table(db, name, "p", "s:N", index_keys=("g",), LocalSecondaryIndexes=[index("near", "p", "g", projection="KEYS_ONLY")],
                         GlobalSecondaryIndexes=[index("far", "g", "s", projection=["a"])])


class StatementsTest(unittest.TestCase):
    """Each test has a table of its own, which statements call $T."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(harness.Cluster(3))
        cls.node = cls.cluster.nodes[0]
        cls.db, cls.other, _ = [support.client(node) for node in cls.cluster.nodes]

    def setUp(self):
        self.table = "orders-%d" % next(NUMBERS)
        create_orders(self.db, self.table)

    def statement(self, text, *values):
        return statement(text.replace("$T", '"%s"' % self.table), *values)

    def execute(self, text, *values):
        return [untyped(item) for item in self.other.execute_statement(**self.statement(text, *values))["Items"]]

    def pages(self, text, **more):
        pages, request = [], {**self.statement(text), **more}
        for db in itertools.islice(itertools.cycle((self.db, self.other)), 100):
            pages.append(db.execute_statement(**request))
            if "NextToken" not in pages[-1]:
                return pages
            request["NextToken"] = pages[-1]["NextToken"]
        self.fail("the pages do not end")

    def keys(self, text, **more):
        return ["%(p)s%(s)s" % untyped(item) for page in self.pages(text, **more) for item in page["Items"]]

    def batch(self, *texts):
        return self.other.batch_execute_statement(Statements=[self.statement(text) for text in texts])["Responses"]

    def transact(self, *texts, **more):
        return self.other.execute_transaction(TransactStatements=[self.statement(text) for text in texts], **more)

    def load(self, partitions="abc", sorts=range(1, 5), **attributes):
        for p, s in itertools.product(partitions, sorts):
            self.db.put_item(TableName=self.table, Item=typed({"p": p, "s": s, "g": "g%d" % (s % 2), "a": s, "b": p, **attributes}))

    def assert_fails(self, code, message, call, *arguments, **more):
        reply = error_of(lambda: call(*arguments, **more))
        self.assertEqual(reply["Error"]["Code"], code, reply)
        self.assertIn(message, reply["Error"]["Message"])
        return reply

    def test_an_inserted_item_is_the_one_that_get_item_reads(self):
        insert = "INSERT INTO $T VALUE {'p': 'it''s', 's': -1, 'm': {'l': [true, null, <<1, 2>>]}, 'bytes': ?}"
        self.assertEqual(self.execute(insert, b"\0"), [])
        item = {"p": "it's", "s": -1, "m": {"l": [True, None, {1, 2}]}, "bytes": b"\0"}
        self.assert_fails("DuplicateItemException", "Duplicate primary key exists in table", self.execute, insert, b"other")
        self.assertEqual(untyped(self.db.get_item(TableName=self.table, Key=typed({"p": "it's", "s": -1}))["Item"]), item)
        self.assertEqual(self.execute("select * from $T where p = ? and s = ?;", "it's", -1), [item])
        self.assertEqual(self.execute("SELECT s, m.l[2], absent FROM $T"), [{"s": -1, "l[2]": {1, 2}}])
        self.assertEqual(self.execute("SELECT absent FROM $T WHERE p = ? AND s = -1 AND m.l[1] IS NULL", "it's"), [{}])
        self.assertEqual(self.execute("SELECT * FROM $T WHERE p = ? AND s = -1 AND m IS MISSING", "it's"), [])
        self.assertEqual(self.execute("SELECT * FROM $T WHERE p = ?", "x' OR p <> 'x"), [])

    def test_updates_and_deletes_return_what_they_are_asked_for(self):
        key, where = {"p": "a", "s": 1}, " WHERE p = 'a' AND s = 1"
        self.assert_fails("ConditionalCheckFailedException", "", self.execute, "UPDATE $T SET n = 1" + where)
        self.assertEqual(self.execute("DELETE FROM $T" + where + " AND n = 5 RETURNING ALL OLD *"), [])
        self.execute("INSERT INTO $T VALUE ?", {**key, "n": 1, "l": [1], "tags": {"x", "y"}, "old": 0})
        item = {**key, "n": 3, "l": [1, 2], "tags": {"y"}, "more": {7}, "fresh": 9}
        self.assertEqual(self.execute("UPDATE $T SET n = n + ?, l = list_append(l, [2]) SET tags = set_delete(tags, <<'x'>>) REMOVE old "
                                      "SET more = set_add(more, <<7>>), fresh = if_not_exists(fresh, 9)" + where + " RETURNING ALL NEW *",
                                      2), [item])
        for returning, expected in (("ALL OLD", item), ("MODIFIED OLD", {"n": 2}), ("MODIFIED NEW", {"n": 0})):
            self.assertEqual(self.execute("UPDATE $T SET n = n - 1" + where + " RETURNING %s *" % returning), [expected])
        self.assertEqual(self.execute("UPDATE $T REMOVE fresh" + where + " RETURNING MODIFIED NEW *"), [])
        # Debian 12's boto3 predates this parameter.
        _, failed = support.post(self.node.address, "ExecuteStatement", {**self.statement("DELETE FROM $T" + where + " AND n = 5"),
                                                                         "ReturnValuesOnConditionCheckFailure": "ALL_OLD"})
        self.assertIn("ConditionalCheckFailedException", failed["__type"])
        self.assertEqual(self.execute("DELETE FROM $T" + where + " AND n = 0 RETURNING ALL OLD *"), [untyped(failed["Item"])])
        self.assertEqual(self.execute("SELECT * FROM $T"), [])

    def test_pages_of_any_size_give_each_item_once_and_in_order(self):
        self.load()
        for text, expected in {"$T WHERE p = 'b' AND s > 1 AND s <= 3": "b2 b3",
                               "$T WHERE p = 'b' ORDER BY s DESC": "b4 b3 b2 b1",
                               "$T WHERE p IN ['c', 'none', 'a'] AND a <> 2 ORDER BY p DESC, s DESC": "c4 c3 c1 a4 a3 a1",
                               "$T WHERE p = 'a' AND s IN (1, 4) OR p = 'c' AND s BETWEEN 2 AND 3": "a1 a4 c2 c3",
                               "$T WHERE p = 'a' AND p = 'b'": "",
                               "$T.near WHERE p IN ['a', 'b'] AND begins_with(g, 'g0') AND a > 2": "a4 b4",
                               "$T.far WHERE g IN ['g0', 'g1'] AND s > 2 AND p = 'c' ORDER BY g DESC": "c3 c4"}.items():
            for more in ({}, {"Limit": 1}, {"Limit": 3}):
                self.assertEqual(self.keys("SELECT * FROM " + text, **more), expected.split(), (text, more))
        self.assertCountEqual(self.keys("SELECT p, s FROM $T WHERE a = 1 OR b = 'c'", Limit=5), "a1 b1 c1 c2 c3 c4".split())
        first = self.pages("SELECT * FROM $T WHERE p IN ['a', 'b'] AND a = 1", Limit=6)[0]
        self.assertEqual((len(first["Items"]), untyped(first["LastEvaluatedKey"])), (2, {"p": "b", "s": 2}))
        self.assert_fails("ValidationException", "NextToken does not match", self.pages, "SELECT * FROM $T", NextToken=first["NextToken"])

    def test_the_partition_keys_of_a_page_share_its_megabyte(self):
        self.load("abcde", [1], text="x" * 300_000)
        pages = self.pages("SELECT p FROM $T WHERE p IN ['a', 'b', 'c', 'd', 'e']")
        self.assertEqual([len(page["Items"]) for page in pages], [4, 1])

    def test_an_index_shows_what_it_projects(self):
        self.load("a", [1])
        self.assertEqual(self.execute("SELECT * FROM $T.far"), [{"p": "a", "s": 1, "g": "g1", "a": 1}])
        self.assertEqual(self.execute("SELECT * FROM $T.near WHERE p = 'a'"), [{"p": "a", "s": 1, "g": "g1"}])
        self.assertEqual(self.execute("SELECT b FROM $T.near WHERE p = 'a'"), [{"b": "a"}])
        self.assert_fails("ValidationException", "does not project [b]", self.execute, "SELECT b FROM $T.far")
        self.assert_fails("ValidationException", "specified index", self.execute, "SELECT * FROM $T.other")
        self.assert_fails("ValidationException", "Strongly consistent", self.pages, "SELECT * FROM $T.far", ConsistentRead=True)

    def test_capacity_is_that_of_the_operation(self):
        def used(text, **more):
            return self.pages(text, ReturnConsumedCapacity="INDEXES", **more)[0]["ConsumedCapacity"]

        put = self.db.put_item(TableName=self.table, Item=typed({"p": "b", "s": 1, "g": "x"}), ReturnConsumedCapacity="INDEXES")
        self.assertEqual(used("INSERT INTO $T VALUE {'p': 'a', 's': 1, 'g': 'x'}"), put["ConsumedCapacity"])
        self.assertEqual(used("SELECT * FROM $T WHERE p = 'a' AND s = 1", ConsistentRead=True)["CapacityUnits"], 1)
        self.assertEqual(used("SELECT * FROM $T.far WHERE g = 'x'")["GlobalSecondaryIndexes"], {"far": {"CapacityUnits": 0.5}})
        reads = [self.statement("SELECT * FROM $T WHERE s = 1 AND p = ?", p) for p in "ab"]
        for reply, units in ((self.db.batch_execute_statement(Statements=reads, ReturnConsumedCapacity="TOTAL"), 1),
                             (self.db.execute_transaction(TransactStatements=reads, ReturnConsumedCapacity="TOTAL"), 4)):
            self.assertEqual([(each["TableName"], each["CapacityUnits"]) for each in reply["ConsumedCapacity"]], [(self.table, units)])

    def test_each_statement_of_a_batch_has_its_own_outcome(self):
        self.load("a")
        named = {"TableName": self.table}
        done = self.batch("INSERT INTO $T VALUE {'p': 'b', 's': 1}", "INSERT INTO $T VALUE {'p': 'a', 's': 1}",
                          "UPDATE $T SET a = 0 WHERE p = 'a' AND s = 9", "DELETE FROM absent WHERE p = 'a'", "UPDATE",
                          "UPDATE $T SET a = a + b WHERE p = 'a' AND s = 3",
                          "UPDATE $T SET a = 0 WHERE p = 'a' AND s = 2 RETURNING MODIFIED OLD *")
        self.assertEqual([(each["Error"]["Code"], each.get("TableName")) for each in done[1:-1]],
                         [("DuplicateItem", self.table), ("ConditionalCheckFailed", self.table), ("ResourceNotFound", None),
                          ("ValidationError", None), ("ValidationError", self.table)])
        self.assertEqual((done[0], done[-1]), (named, {**named, "Item": typed({"a": 2})}))
        read = self.batch("SELECT * FROM $T WHERE p = 'a'", *("SELECT a FROM $T WHERE p = 'a' AND s = %d" % s for s in range(24, 0, -1)))
        self.assertIn("must specify the primary key", read[0]["Error"]["Message"])
        self.assertEqual(read[1:], [named] * 20 + [{**named, "Item": typed({"a": a})} for a in (4, 3, 0, 1)])
        select, delete = (verb + " FROM $T WHERE p = 'b' AND s = 1" for verb in ("SELECT *", "DELETE"))
        self.assert_fails("ValidationException", "Read and write requests together", self.batch, select, delete)
        self.assert_fails("ValidationException", "duplicates", self.batch, delete, delete)
        self.assertEqual(len(self.execute(select)), 1)

    def test_a_transaction_is_done_whole_and_once_or_not_at_all(self):
        self.load("a")
        add, check = "UPDATE $T SET a = a + 10 WHERE p = 'a' AND s = 1", "EXISTS(SELECT * FROM $T WHERE p = 'a' AND s = 2 AND a = %d)"
        canceled = self.assert_fails("TransactionCanceledException", "", self.transact, add, check % 0,
                                     "INSERT INTO $T VALUE {'p': 'a', 's': 3}")
        self.assertEqual([each["Code"] for each in canceled["CancellationReasons"]], ["None", "ConditionalCheckFailed", "DuplicateItem"])
        for _ in range(2):
            done = self.transact(add, check % 2, "DELETE FROM $T WHERE p = 'a' AND s = 4", ClientRequestToken=self.table)
            self.assertEqual(done["Responses"], [])
        self.assert_fails("IdempotentParameterMismatchException", "", self.transact, add, ClientRequestToken=self.table)
        reads = ["SELECT a FROM $T WHERE p = 'a' AND s = " + rest for rest in ("1", "4", "2 AND a = 0")]
        self.assertEqual(self.transact(*reads)["Responses"], [{"Item": typed({"a": 11})}, {}, {}])
        for texts, message in (((add, reads[1]), "both read and write"), ((add, add), "multiple operations on one item"),
                               ((check % 2, add + " RETURNING ALL NEW *"), "TransactStatements[1]: RETURNING"),
                               (("SELECT * FROM $T",), "must specify the primary key")):
            self.assert_fails("ValidationException", message, self.transact, *texts)
        self.assert_fails("ValidationException", "EXISTS can only be used in ExecuteTransaction", self.execute, check % 2)

    def test_a_retry_through_another_node_counts_once(self):
        insert = self.statement("INSERT INTO $T VALUE {'p': 'a', 's': 1, 'n': 0}")
        add = self.statement("UPDATE $T SET n = n + 1 WHERE p = 'a' AND s = 1")
        for operation, request in (("ExecuteStatement", insert), ("ExecuteStatement", add),
                                   ("BatchExecuteStatement", {"Statements": [add]}),
                                   ("ExecuteTransaction", {"TransactStatements": [add]})):
            for attempt, node in enumerate(self.cluster.nodes, 1):
                node.dynamodb(operation, request, {"amz-sdk-invocation-id": "pinned", "amz-sdk-request": "attempt=%d" % attempt})
        self.assertEqual(self.execute("SELECT n FROM $T"), [{"n": 3}])

    def test_bad_requests_are_refused_and_counted(self):
        select = self.statement("SELECT * FROM $T WHERE p = 'a' AND s = 1")
        large = [self.statement("INSERT INTO $T VALUE {'p': 'a', 's': ?, 'text': ?}", s, "x" * 400_000) for s in range(11)]
        for operation, request, message in (
                ("ExecuteStatement", {"Statement": "SELECT * FORM t"}, "Expected FROM, but found 'FORM' at 1:10:4"),
                ("ExecuteStatement", {"Statement": " " * 8193}, "length less than or equal to 8192"),
                ("ExecuteStatement", {"Statement": "SELECT * FROM t WHERE " + "(" * 8000}, "levels of parentheses"),
                ("ExecuteStatement", {**select, "Parameters": [{"NULL": True}] * 20_000}, "Number of parameters"),
                ("ExecuteStatement", {**select, "Parameters": [{"S": "x" * 400_000}] * 6}, "bytes together"),
                ("ExecuteStatement", self.statement("INSERT INTO $T VALUE {'p': 'a', 's': 1, 'text': ?}", "x" * 409_600), "Item size"),
                ("BatchExecuteStatement", {"Statements": [select] * 26}, "less than or equal to 25"),
                ("ExecuteTransaction", {"TransactStatements": [select] * 101}, "less than or equal to 100"),
                ("ExecuteTransaction", {"TransactStatements": large}, "cannot exceed 4MB")):
            status, error = support.post(self.node.address, operation, request)
            self.assertEqual((status, error["__type"].partition("#")[2]), (400, "ValidationException"))
            self.assertIn(message, error["message"])
        self.assert_fails("ResourceNotFoundException", "", self.execute, "SELECT * FROM absent")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(support.endpoint(self.node) + "/metrics") as page:
            self.assertRegex(page.read().decode(), r'eddy_dynamodb_requests_total\{.*operation="ExecuteStatement",outcome="invalid"')


class StatementRightsTest(unittest.TestCase):
    WHERE = " WHERE p = 'own' AND s = 1"
    STATEMENTS = {"getitem": "SELECT * FROM orders" + WHERE, "query": "SELECT * FROM orders WHERE p = 'own'",
                  "scan": "SELECT * FROM orders", "putitem": "INSERT INTO orders VALUE {'p': 'own', 's': 1}",
                  "updateitem": "UPDATE orders SET a = 1" + WHERE, "deleteitem": "DELETE FROM orders" + WHERE}
    ON_ONE_ITEM = {"getitem", "putitem", "updateitem", "deleteitem"}

    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(harness.Cluster(1)).nodes[0]
        cls.redis = cls.enterClassContext(cls.node.resp())
        create_orders(support.client(cls.node), "orders")

    def user(self, rules):
        """The headers with which a new user logs in."""
        name = "user%d" % next(NUMBERS)
        self.redis.ask("ACL", "SETUSER", name, "on", ">password", *rules.split())
        return {"Authorization": "Basic " + base64.b64encode(name.encode() + b":password").decode()}

    def may(self, user, operation, text):
        member = {"BatchExecuteStatement": "Statements", "ExecuteTransaction": "TransactStatements"}.get(operation)
        status, reply = support.post(self.node.address, operation, {member: [statement(text)]} if member else statement(text), user)
        if status == 200:
            outcome = (reply.get("Responses") or [{}])[0].get("Error", {}).get("Code", "done")
        else:
            outcome = reply["__type"].partition("#")[2].removesuffix("Exception")
        self.assertIn(outcome, ("done", "AccessDenied", "DuplicateItem", "ConditionalCheckFailed", "TransactionCanceled"), reply)
        return outcome != "AccessDenied"

    def allowed(self, user, operation):
        names = self.STATEMENTS if operation == "ExecuteStatement" else self.ON_ONE_ITEM
        return {name for name in names if self.may(user, operation, self.STATEMENTS[name])}

    def test_a_statement_needs_the_right_to_its_operation(self):
        every, reads = set(self.STATEMENTS), {"getitem", "query", "scan"}
        cases = {"+@read": reads, "+@all -@write": reads, "+@all -@read": every - reads, "+@string": set(),
                 "+dynamodb|batchwriteitem": set()}
        for name in every:
            cases.update({"+dynamodb|" + name: {name}, "+@all -dynamodb|" + name: every - {name}})
        for rules, expected in cases.items():
            user = self.user("allkeys " + rules)
            self.assertEqual(self.allowed(user, "ExecuteStatement"), expected, rules)
            for operation in ("BatchExecuteStatement", "ExecuteTransaction"):
                self.assertEqual(self.allowed(user, operation), expected & self.ON_ONE_ITEM, (rules, operation))

    def test_rules_for_transactions_cover_those_of_statements(self):
        self.assertEqual(self.allowed(self.user("allkeys +@all -dynamodb|transactwriteitems"), "ExecuteTransaction"), {"getitem"})
        user = self.user("allkeys +dynamodb|transactwriteitems")
        self.assertEqual(self.allowed(user, "ExecuteTransaction"), self.ON_ONE_ITEM - {"getitem"})
        self.assertEqual(self.allowed(user, "BatchExecuteStatement"), set())
        with self.assertRaisesRegex(harness.RespError, "no command"):
            self.user("+@all -dynamodb|executestatement")

    def test_key_patterns_hold_for_every_partition_key_of_a_statement(self):
        user = self.user("~@table:orders/own* +@all")
        self.assertEqual(self.allowed(user, "ExecuteStatement"), set(self.STATEMENTS) - {"scan"})
        self.assertTrue(self.may(user, "ExecuteStatement", "SELECT * FROM orders.near WHERE p IN ['own', 'own2']"))
        for rest in (" WHERE p IN ['own', 'zed']", " WHERE p = 'own' OR a = 1", ".far WHERE g = 'own'"):
            self.assertFalse(self.may(user, "ExecuteStatement", "SELECT * FROM orders" + rest), rest)
        for operation, name in itertools.product(("ExecuteStatement", "BatchExecuteStatement", "ExecuteTransaction"), self.ON_ONE_ITEM):
            self.assertFalse(self.may(user, operation, self.STATEMENTS[name].replace("own", "zed")), (operation, name))

    def test_a_statement_that_tells_about_its_item_needs_the_permission_to_read(self):
        user = self.user("%W~@table:orders/* +@all")
        self.assertEqual(self.allowed(user, "ExecuteStatement"), {"deleteitem"})
        self.assertFalse(self.may(user, "ExecuteStatement", self.STATEMENTS["deleteitem"] + " RETURNING ALL OLD *"))
        self.assertFalse(self.may(user, "ExecuteTransaction", "EXISTS(%s AND a = 1)" % self.STATEMENTS["getitem"]))


if __name__ == "__main__":
    unittest.main(verbosity=2)
