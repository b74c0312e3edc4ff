"""Equal siblings read as one value, a repeated PUT does not pile them up, and doctor names a key that is full of siblings."""

import json
import unittest

import harness
from http_keys_support import ask

EXPIRY = "X-Eddy-Expires-At-Ms"


def setUpModule():
    global n1, n2, n3
    n1, n2, n3 = unittest.enterModuleContext(harness.Cluster()).nodes


def stored(key):
    return [sibling["value"] for sibling in ask(n1, "GET", f"{key}?all=true&r=3").json()["siblings"]]


class EqualSiblingsTest(unittest.TestCase):
    def put(self, target, value, node=None, headers=None):
        reply = ask(node or n1, "PUT", target, value, headers)
        self.assertEqual(reply.status, 204, reply.body)

    def test_a_repeated_put_never_fills_the_key(self):
        for index in range(110):
            self.put("shop/repeated?w=3", "apples", (n1, n2, n3)[index % 3])
        self.assertEqual(stored("shop/repeated"), ["apples"])

    def test_equal_siblings_read_as_one_value_with_the_latest_expiry(self):
        # The second expires sooner, so it leaves the first.
        self.put("default/equal?w=3", "apples", headers={EXPIRY: "9000000000000"})
        self.put("default/equal?w=3&ttl=1h", "apples")
        self.assertEqual(stored("default/equal"), ["apples", "apples"])
        read = ask(n2, "GET", "default/equal")
        self.assertEqual((read.status, read.body, read.headers[EXPIRY]), (200, b"apples", "9000000000000"))
        self.assertEqual(ask(n2, "GET", "default/equal", headers={"If-None-Match": read.headers["ETag"]}).status, 304)

        self.assertEqual(n2.ctl("get", "equal").stdout, b"apples")
        self.assertIn(b"2 siblings", n2.ctl("get", "equal", "--all").stdout)
        shown = json.loads(n2.ctl("get", "equal", "--json").stdout)
        self.assertEqual((shown["value"], len(shown["siblings"]), f'"{shown["version"]}"'), ("apples", 1, read.headers["ETag"]))

        self.put("default/equal?w=3", "pears")
        conflict = ask(n2, "GET", "default/equal")
        self.assertEqual((conflict.status, sorted(each["value"] for each in conflict.json()["siblings"])), (409, ["apples", "pears"]))
        self.assertIn(b"has 2 siblings", n2.ctl("get", "equal").stderr)
        self.assertEqual(ask(n2, "DELETE", "default/equal?w=3", headers={"X-Eddy-Context": read.headers["X-Eddy-Context"]}).status, 204)
        self.assertEqual(stored("default/equal"), ["pears"])

    def test_the_version_of_equal_siblings_is_a_condition_that_holds(self):
        for ttl in ("2h", "1h"):
            self.put(f"shop/tagged?w=3&ttl={ttl}", "apples")
        headers = {"If-Match": ask(n1, "GET", "shop/tagged").headers["ETag"], EXPIRY: "9000000000000"}
        self.put("shop/tagged", "pears", headers=headers)
        self.assertEqual(stored("shop/tagged"), ["pears"])
        self.assertEqual(ask(n1, "GET", "shop/tagged").headers[EXPIRY], "9000000000000")

    def test_a_wrong_expiry_is_refused(self):
        for method, expiry in (("PUT", "soon"), ("PUT", "0"), ("PUT", "9" * 20), ("DELETE", "1"), ("GET", "1")):
            reply = ask(n1, method, "shop/wrong", "v" if method == "PUT" else None, {EXPIRY: expiry})
            self.assertEqual(reply.status, 400, (method, expiry))
            self.assertIn(b"Unix milliseconds", reply.body)

    def test_doctor_names_a_full_key_until_its_siblings_are_merged(self):
        def findings():
            return [each["text"] for each in json.loads(n3.ctl("doctor", "--json").stdout)["findings"] if "refuses writes" in each["text"]]

        for index in range(100):
            self.put("shop/full?w=3", str(index))
        self.assertEqual(ask(n1, "PUT", "shop/full", "one more").status, 413)
        [finding] = findings()
        self.assertIn("'full' in bucket 'shop'", finding)
        self.put("shop/full?w=3", "merged", n2, {"X-Eddy-Context": ask(n2, "GET", "shop/full").headers["X-Eddy-Context"]})
        self.assertEqual(findings(), [])


if __name__ == "__main__":
    unittest.main()
