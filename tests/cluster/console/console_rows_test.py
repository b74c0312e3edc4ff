"""Rows, indexes, metadata and data types in the web console's browser of data."""

import base64
import contextlib
import http.client
import json
import time
import unittest
import urllib.parse

from console import Console, origin, selected
from console_dynamo_test import FAULTS, NO_ANTI_ENTROPY
from console_work_test import ConsoleCase, needs_chromium
from harness import HTTP, OK, Cluster

MARKUP = "<img src=x onerror=alert(1)> &+%#"


def ask(node, method, path, body=None):
    connection = http.client.HTTPConnection(node.address, HTTP, timeout=60)
    with contextlib.closing(connection):
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        return json.load(connection.getresponse())


def put(node, bucket, *operations):
    batch = {"bucket": bucket, "w": "all", "operations": [{"op": "put", **each} for each in operations]}
    results = ask(node, "POST", "/batch", batch)["results"]
    assert all(result["status"] == 204 for result in results), results


def siblings(node, bucket, **name):
    return ask(node, "GET", f"/kv/{bucket}/?" + urllib.parse.urlencode({**name, "all": "true", "r": "all"}))["siblings"]


class DataCase(ConsoleCase):
    def press(self, selector, text=""):
        self.page.wait_until_idle()
        self.page.click(selector, text)
        self.page.wait_until_idle()

    def list_rows(self, bucket, key):
        self.page.fill("find", bucket=bucket, key=key)
        self.press("#find-rows")

    def back(self):
        self.page.run("new Promise((resolve) => { addEventListener('popstate', () => resolve(), {once: true}); history.back(); })")
        self.page.wait_until_idle()

    def column(self, number):
        return self.page.texts(f"#found .range td:nth-child({number})")


@needs_chromium
class DataBrowserTest(DataCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.n1, cls.n2, _ = cls.cluster.nodes
        cls.page = cls.enterClassContext(Console(origin(cls.n1), width=390, height=844))

    def create(self, bucket, *properties):
        self.ctl(self.n1, "bucket", "create", bucket, *properties)
        self.cluster.wait_for_settings()

    def test_rows_are_paged_in_both_directions_and_each_page_has_an_address(self):
        page = self.page
        sorts = [f"{number:02} &+" for number in range(60)]
        put(self.n1, "inbox", *({"key": "ann", "sort": sort, "value": "mail " + sort} for sort in sorts))
        self.list_rows("inbox", "ann")
        self.assertEqual((self.column(1), self.column(2)[0]), (sorts[:25], "mail 00 &+"))
        self.assertEqual(page.texts("#found .pager a"), ["Next"])
        self.press("#next-page")
        page.refresh()
        self.assertEqual((self.column(1), page.run("document.activeElement.id")), (sorts[25:50], "next-page"))
        self.press("#next-page")
        self.assertEqual((self.column(1), page.texts("#found .pager a")), (sorts[50:], ["First", "Previous"]))
        page.snapshot("rows", "#keys")
        page.reload()
        self.press("#previous-page")
        self.assertEqual(self.column(1), sorts[25:50])

        self.press("#found td a", sorts[49])
        self.assertEqual(page.texts("#found h3 code, #found pre"), ["ann", sorts[49], "mail " + sorts[49]])
        self.back()
        self.assertEqual((self.column(1), page.run("document.activeElement.textContent")), (sorts[25:50], sorts[49]))
        self.press("#previous-page")
        self.assertEqual((self.column(1), page.texts("#found .pager a")), (sorts[:25], ["Next"]))

        page.submit("row-range", reverse=True, to=sorts[40], **{"from": "1"})
        self.assertEqual(self.column(1), sorts[40:15:-1])
        self.press("#next-page")
        self.assertEqual(self.column(1), sorts[15:9:-1])
        self.press("#previous-page")
        self.assertEqual(self.column(1), sorts[40:15:-1])
        page.submit("row-range", reverse=False, prefix="3")
        self.assertEqual(self.column(1), sorts[30:40])
        self.back()
        self.assertEqual(page.run("[$('row-range').prefix.value, $('row-range').reverse.checked]"), ["", True])

    def test_a_row_is_written_explained_and_deleted_apart_from_its_key(self):
        page = self.page
        self.list_rows("notes", MARKUP)
        page.shows("#found", "0 rows.")
        page.submit("open-row", sort=MARKUP)
        page.shows("#found .read", "This row does not exist")
        page.submit("write", value=MARKUP, quorum="3")
        self.assertEqual([each["value"] for each in siblings(self.n2, "notes", key=MARKUP, sort=MARKUP)], [MARKUP])
        self.assertEqual(page.texts("#found .replicas .value"), [MARKUP] * 3)
        page.shows("#found .journey", "had stored the write (W = 3)")
        page.snapshot("row", "#keys")

        page.submit("find")
        page.shows("#found .read", "has rows, but no value")
        page.submit("write", value="own", quorum="3")
        self.press("#all-rows")
        self.assertEqual((self.column(1), self.column(2), page.texts("#found img")), ([MARKUP], [MARKUP], []))
        self.press("#found td a")
        self.press("#delete")
        page.snapshot("row-delete", "#keys")
        self.press("#delete-now")
        self.press("#found .back a", "Back to the list")
        page.shows("#found", "0 rows.")
        self.assertEqual(self.n2.get(MARKUP, "--bucket", "notes"), "own")

    def test_a_row_with_a_binary_name_is_explained_and_found_by_the_scan_for_siblings(self):
        page = self.page
        key, sort = "k" * 300, base64.b64encode(b"\x00\x01\xff").decode()
        for node, value in ((self.n1, "one"), (self.n2, "two")):
            put(node, "binary", {"key": key, "sort_base64": sort, "value": value})
        self.press("#crowds-find")
        self.press("#crowds a", key + r" row \u{0}\u{1}\xff")
        self.assertEqual(page.texts("#found .relation"), ["concurrent with #2", "concurrent with #1"])
        self.press("#all-rows")
        self.assertIn("2 siblings", self.column(2)[0])
        page.snapshot("rows-binary", "#keys")

    def test_an_index_finds_keys_and_rows_by_a_term_and_by_a_range(self):
        page = self.page
        self.create("users", "indexes=email,created:ordered")
        days = [f"2027-01-{day:02}" for day in range(1, 31)]
        put(self.n1, "users", *({"key": "user " + day, "value": "{}", "index": {"created": day}} for day in days),
            {"key": "ann", "value": "key", "index": {"email": MARKUP}},
            {"key": "bob", "sort": "old", "value": "row", "index": {"email": MARKUP}})
        page.fill("find", bucket="users")
        self.press("#find-index")
        page.shows("#found", "created (ordered) and email")
        page.submit("index-range", index="email", term=MARKUP)
        self.assertEqual((self.column(1), sorted(self.column(2))), ([MARKUP] * 2, ["ann", "bob row old"]))
        page.snapshot("index", "#keys")
        self.press("#found td a", "bob")
        self.assertEqual(page.texts("#found pre, #found .metadata b"), ["row", MARKUP])
        self.back()

        page.submit("index-range", term="", prefix="a")
        page.shows("#found .wrong", "finds one exact term")
        page.submit("index-range", index="created", prefix="", to=days[28], **{"from": days[1]})
        self.assertEqual(self.column(1), days[1:26])
        self.press("#next-page")
        page.reload()
        page.wait(selected("#found td"))
        self.assertEqual(self.column(2), ["user " + day for day in days[26:29]])
        page.submit("index-range", reverse=True)
        self.assertEqual(self.column(1), days[28:3:-1])

        page.fill("find", bucket="plain")
        self.press("#find-index")
        page.shows("#found", "This bucket has no indexes")

    def test_a_write_keeps_the_metadata_terms_and_expiry_of_what_it_replaces(self):
        page = self.page
        self.create("kept", "indexes=tag")
        kept = {"content_type": "application/json", "metadata": {"owner_name": "Zoë 日本"}, "index": {"tag": ["a\nb", "c"]},
                "expires_at_ms": int(time.time() + 86400) * 1000}

        def stored(**name):
            return [{member: each[member] for member in ("value", *kept) if member in each} for each in siblings(self.n2, "kept", **name)]

        for name in ({"key": "ann"}, {"key": "ann", "sort": "1"}):
            put(self.n1, "kept", {**name, "value": "old", **kept})
            page.run(f"void go(keyAddress({json.dumps({'bucket': 'kept', **name})}))")
            page.submit("write", value="new", quorum="3")
            self.assertEqual(stored(**name), [{"value": "new", **kept}])
        page.run("$('write').querySelector('details').open = true")
        page.snapshot("metadata", "#keys")

        for wrong in ("{", '{"key": "other"}'):
            page.submit("write", value="newer", metadata=wrong)
            page.shows("#found .wrong", "Nothing was written")
        page.submit("write", metadata='{"index": {"tag": "d"}}')
        put(self.n2, "kept", {**name, "value": "concurrent", "metadata": {"from": "n2"}, "index": {"tag": "e"}})
        page.submit("read", quorum="3")
        page.snapshot("metadata-siblings", "#keys")
        self.press("#merge")
        page.submit("write", value="merged")
        self.assertEqual(stored(**name), [{"value": "merged", "metadata": {"from": "n2"}, "index": {"tag": ["d", "e"]}}])

        page.submit("find", key="bare")
        page.submit("write", value="text", quorum="3")
        self.assertEqual(stored(key="bare"), [{"value": "text"}])

    def test_a_write_does_not_revive_the_terms_of_a_version_that_has_lost(self):
        self.create("latest", "conflict=lww", "indexes=tag")
        for tag in ("lost", "won"):
            put(self.n1, "latest", {"key": "ann", "value": tag, "index": {"tag": tag}})
        self.page.submit("find", bucket="latest", key="ann")
        self.page.submit("write", value="new", quorum="3")
        self.assertEqual([(each["value"], each["index"]) for each in siblings(self.n2, "latest", key="ann")], [("new", {"tag": ["won"]})])
        self.assertNotIn("reads its copy", self.page.text("#found .journey"))

    def test_a_linearizable_row_is_not_written_over_a_change_that_the_page_has_not_read(self):
        page = self.page
        self.create("bank", "consistency=linearizable")
        self.list_rows("bank", "ann")
        page.submit("open-row", sort="savings")
        page.submit("write", value="1")
        self.assertEqual(page.texts("#found pre"), ["1"])
        self.assertEqual(self.n2.put("ann", "2", "--bucket", "bank", "--sort", "savings"), OK)
        page.submit("write", value="3")
        self.assertTrue(page.text("#found .journey .wrong"))
        self.assertEqual((page.texts("#found pre"), page.run("$('write').value.value")), (["2"], "3"))

    def test_keys_that_look_like_paths_are_read_written_and_deleted(self):
        page = self.page
        for key in (".", "..", "a//b/../?+"):
            put(self.n1, "paths", {"key": key, "value": "old"}, {"key": key, "sort": key, "value": "row"})
            page.submit("find", bucket="paths", key=key)
            self.assertEqual(page.texts("#found pre"), ["old"])
            page.submit("write", value="new", quorum="3")
            self.assertEqual([each["value"] for each in siblings(self.n2, "paths", key=key)], ["new"])
            self.press("#delete")
            self.press("#delete-now")
            self.assertEqual(siblings(self.n2, "paths", key=key), [])
            self.press("#all-rows")
            self.assertEqual(self.column(1), [key])

    def test_the_forms_keep_names_that_a_text_field_cannot_hold(self):
        page = self.page
        for key, shown in ((b"two\nlines", r"two\nlines"), (b"\xff", r"\xff")):
            name = base64.b64encode(key).decode()
            put(self.n1, "odd", {"key_base64": name, "sort_base64": name, "value": "wanted"},
                {"key_base64": name, "sort": "a", "value": "other"})
            page.run("void go('#keys?%s')" % urllib.parse.urlencode({"bucket": "odd", "rows": key, "prefix": key}))
            page.submit("row-range", reverse=True)
            self.assertEqual((self.column(2), page.run("$('find').key.value")), (["wanted"], shown))
            self.press("#find-rows")
            self.assertEqual(self.column(2), ["other", "wanted"])

    def test_counters_sets_and_maps_are_shown_and_not_overwritten(self):
        page = self.page
        for key, command, kind, shown in (("visits", ["INCRBY", 7], "counter", ["7"]),
                                          ("tags", ["SADD", MARKUP], "set of 1 element", [MARKUP]),
                                          ("profile", ["HSET", "name", MARKUP, "town", "Köln"], "hash of 2 elements", [MARKUP, "Köln"])):
            self.assertNotIn("error", ask(self.n1, "POST", f"/kv/types/{key}?w=all", {"command": command}))
            page.submit("find", bucket="types", key=key)
            page.shows("#found .of", kind)
            self.assertEqual((page.texts("#found pre, #found .elements td"), page.texts("#write")), (shown, []))
            page.snapshot("type-" + key, "#keys")

        self.assertNotIn("error", ask(self.n1, "POST", "/kv/types/visits?sort=monday&w=all", {"command": ["INCRBY", 3]}))
        self.list_rows("types", "visits")
        self.assertEqual(self.column(2), ["3"])
        self.press("#found td a")
        page.shows("#found .of", "counter")


@needs_chromium
class UnreadMetadataTest(DataCase):
    def test_a_write_keeps_the_metadata_of_a_key_that_the_page_has_not_read(self):
        cluster = self.enterContext(Cluster(3, FAULTS, environment=NO_ANTI_ENTROPY))
        n1, n2, _ = cluster.nodes
        self.ctl(n1, "bucket", "create", "latest", "conflict=lww", "indexes=tag")
        self.ctl(n1, "user", "set", "writer", "--", "on", "allkeys", "+@write", ">secret")
        cluster.wait_for_settings()
        kept = {"metadata": {"owner": "ann"}, "index": {"tag": ["a"]}}
        put(n1, "latest", {"key": "ann", "value": "old"})
        page = self.page = self.enterContext(Console(origin(n1), width=390, height=844))

        def stored():
            newest = max(siblings(n2, "latest", key="ann"), key=lambda each: each["written_ms"])
            return {member: newest[member] for member in ("value", *kept) if member in newest}

        page.submit("cut", one="n1", other="n3", relay=False)
        page.shows(".matrix", "no link")
        put(n1, "latest", {"key": "ann", "value": "newer", "w": 2, **kept})
        page.submit("find", bucket="latest", key="ann")
        page.shows("#found .read", "has not read the key")
        page.submit("write", value="newest")
        self.assertEqual(stored(), {"value": "newest", **kept})

        page.run("openLogin()")
        page.submit("who-form", user="writer", password="secret")
        page.shows("#found .read", "Permission denied")
        page.submit("write", value="blind")
        page.shows("#found .wrong", "Nothing was written")
        page.snapshot("metadata-unread", "#keys")
        self.assertEqual(stored(), {"value": "newest", **kept})
        page.submit("write", metadata="{}")
        self.assertEqual(stored(), {"value": "blind"})


@needs_chromium
class RangeFailureTest(DataCase):
    def test_a_page_of_too_few_replicas_says_so_and_a_failed_one_keeps_its_bounds(self):
        # One replica answers alone only while a fallback node can be reached too.
        nodes = self.enterContext(Cluster(4)).nodes
        put(nodes[0], "inbox", {"key": "ann", "sort": "1", "value": "mail"})
        replicas = ask(nodes[0], "GET", "/admin/v1/key.explain?bucket=inbox&key=ann")["layouts"][0]["owners"]
        survivor, *others = (node for node in nodes if node.name in replicas)
        page = self.page = self.enterContext(Console(origin(survivor)))
        for node in others:
            node.kill()
        page.wait("document.querySelectorAll('#members .gone').length === 2", "the failures")
        self.list_rows("inbox", "ann")
        page.shows("#found .wrong", "Only 1 of the 2 replicas")
        self.assertEqual(self.column(2), ["mail"])

        survivor.kill()
        page.submit("row-range", prefix="1")
        page.shows("#found .wrong", "not responding")
        self.assertEqual((self.column(2), page.run("$('row-range').prefix.value")), ([], "1"))

    def test_lists_can_be_read_from_one_replica_and_return_with_their_node(self):
        cluster = self.enterContext(Cluster(3))
        n1, *others = cluster.nodes
        put(n1, "inbox", {"key": "ann", "value": "own"}, {"key": "ann", "sort": "1", "value": "mail"})
        page = self.page = self.enterContext(Console(origin(n1), width=390, height=844))
        self.list_rows("inbox", "ann")
        n1.kill()
        page.submit("row-range", prefix="1")
        page.shows("#found .wrong", "not responding")
        n1.restart()
        page.shows("#found", "1 row.")

        page.shows("#verdict", "Safe")
        for node in others:
            node.kill()
        page.wait("document.querySelectorAll('#members .gone').length === 2", "the failures")
        for button, found in (("#find-rows", "1 row."), ("#find-prefix", "1 key")):
            self.press(button)
            page.snapshot("too-few-" + button[1:], "#keys")
            self.press("#found button", "Read from one replica")
            page.shows("#found", found)
            page.shows("#found .wrong", "may be incomplete")


if __name__ == "__main__":
    unittest.main()
