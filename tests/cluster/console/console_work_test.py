"""An operator's daily work in the web console: keys, settings and the layout, also while nodes fail."""

import json
import pathlib
import unittest

from browser import find_chromium
from console import Console, origin, selected
from harness import OK, Cluster, wait_until

needs_chromium = unittest.skipUnless(find_chromium(), "there is no Chromium: ./dev setup installs it")


class ConsoleCase(unittest.TestCase):
    def ctl(self, node, *words):
        ended = node.ctl(*words)
        self.assertEqual(ended.returncode, OK, ended)
        return (ended.stdout + ended.stderr).decode()

    def store(self, node, bucket, values):
        with node.resp() as client:
            for key, value in values.items():
                client.ask("EDDY.PUT", bucket, key, value, "W", 3)

    def tearDown(self):
        self.assertEqual(self.page.complaints(), [])


@needs_chromium
class DailyWorkTest(ConsoleCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.n1, cls.n2, _ = cls.cluster.nodes
        cls.page = cls.enterClassContext(Console(origin(cls.n1), width=390, height=844))

    def download(self, name):
        """The bytes that the open key's button saves."""
        folder = pathlib.Path(self.page.folder, "downloads")
        self.page.send("Page.setDownloadBehavior", behavior="allow", downloadPath=str(folder))
        self.page.click("#found button", "Download")
        return wait_until(lambda: (folder / name).exists() and (folder / name).read_bytes(), "the download")

    def test_a_value_is_shown_whole_copied_and_downloaded(self):
        page = self.page
        family, text = "👨‍👩‍👧", "Größe 日本\n\tzweite Zeile \u202e<b>"
        large, binary = "0123456789" * 120_000, bytes(range(256)) * 20
        self.store(self.n1, "values", {family: text, "medium": large[:100_000], "large": large, "binary": binary})

        page.submit("find", bucket="values", key=family)
        self.assertEqual(page.texts("#found h3 code, #found pre"), [family, text.replace("\u202e", "\\u{202e}")])
        page.run("void (navigator.clipboard.writeText = async (text) => window.copied = text)")
        page.click("#found .tools button", "Copy")
        self.assertEqual(page.run("window.copied"), text)
        page.snapshot("value-text", "#keys")
        self.assertEqual(page.run(r"[' a ', 'gr\xc3\xbcn\xff\n', 'a\xe2\x80\x8db'].map(readable)"),
                         [r"\x20a\x20", r"grün\xff\n", r"a\u{200d}b"])

        page.submit("find", key="medium")
        self.assertEqual(page.run(selected("#found pre") + ".textContent.length"), 100_000)
        page.submit("find", key="large")
        page.shows("#found .read", "has not been loaded")
        self.assertTrue(self.download("large") == large.encode())
        page.submit("find", key="binary")
        page.shows("#found .read", "The first 4 KiB of 5 KiB")
        page.snapshot("value-binary", "#keys")
        page.click("#found button", "Show all")
        page.wait_until_idle()
        self.assertEqual(bytes.fromhex(page.text("#found pre")), binary)
        self.assertEqual(self.download("binary"), binary)

    def test_a_delete_removes_what_was_read_and_nothing_newer(self):
        page = self.page

        def delete():
            page.click("#delete")
            page.snapshot("delete", "#keys")
            page.click("#delete-now")
            page.wait_until_idle()

        self.store(self.n1, "shop", {"cart": "bread"})
        page.submit("find", bucket="shop", key="cart")
        self.store(self.n2, "shop", {"cart": "pears"})
        delete()
        self.assertEqual(self.n2.get("cart", "--bucket", "shop", "-r", "3"), "pears")
        page.submit("read", quorum="3")
        delete()
        self.assertIsNone(self.n2.get("cart", "--bucket", "shop"))

        redis = self.enterContext(self.n2.resp())
        for command, shown in ((("INCRBY", "counter", 2**60), str(2**60)), (("HSET", "hash", "fruit", "figs"), "figs")):
            redis.ask(*command)
            page.submit("find", bucket="redis", key=command[1])
            page.submit("read", quorum="3")
            page.shows("#found .read", shown)
            delete()
            self.assertEqual(redis.ask("EXISTS", command[1]), 0, page.text("#found"))

    def test_the_versions_of_a_bucket_without_siblings_are_not_offered_for_a_merge(self):
        self.ctl(self.n1, "bucket", "create", "latest", "conflict=lww")
        self.cluster.wait_for_settings()
        self.store(self.n1, "latest", {"key": "first"})
        self.store(self.n2, "latest", {"key": "second"})
        self.page.submit("find", bucket="latest", key="key")
        self.page.shows("#found .read", "second")
        self.assertNotRegex(self.page.text("#found .read"), "Merge|siblings")

    def test_back_returns_to_the_same_place_in_a_list_and_a_key_has_an_address(self):
        page = self.page
        self.store(self.n1, "many", {f"key/{number} &#%": str(number) for number in range(110)})
        page.submit("find", bucket="many", key="")
        listed = len(page.texts("#found .key"))
        page.click("#find-more")
        page.wait_until_idle()
        page.refresh()
        keys = page.texts("#found .key")
        self.assertGreater(len(keys), listed)
        self.assertEqual(page.run("document.activeElement.id"), "find-more")
        page.click("#found .key", keys[-1])
        page.shows("#found h3", keys[-1])
        page.run("history.back()")
        page.wait(selected("#found .list"))
        self.assertEqual((page.texts("#found .key"), page.run("document.activeElement.textContent")), (keys, keys[-1]))
        page.wait("((box) => box.top >= 0 && box.top < innerHeight)(document.activeElement.getBoundingClientRect())", "the key in view")
        page.run("history.forward()")
        page.shows("#found h3", keys[-1])
        page.reload()
        page.shows("#found h3", keys[-1])

    def edit_bucket(self, bucket, **properties):
        self.page.submit("choose-bucket", bucket=bucket)
        self.page.wait(f"editor.bucket === '{bucket.strip()}' && editor.described")
        self.page.submit("bucket-form", **properties)
        return self.page.text("#bucket-outcome")

    def commit_bucket(self):
        self.page.click("#bucket-commit")
        self.page.wait_until_idle()
        return self.page.text("#bucket-outcome")

    def properties_of(self, bucket):
        return self.n1.admin("settings.show")["values"]["bucket/" + bucket]["value"]

    def test_a_change_of_a_bucket_survives_refreshes_and_does_not_overwrite_another(self):
        page = self.page
        self.assertIn("this change creates it", self.edit_bucket("carts ", w="1"))
        self.ctl(self.n1, "bucket", "create", "other", "r=1")
        page.run("$('bucket-commit').focus()")
        page.refresh()
        self.assertEqual(page.run("[$('bucket-form').w.value, document.activeElement.id]"), ["1", "bucket-commit"])

        self.ctl(self.n1, "bucket", "create", "carts", "r=1")
        self.assertIn("Somebody else has changed", self.commit_bucket())
        page.refresh()
        self.assertTrue(page.text("#bucket-outcome .outcome .wrong"))
        self.assertEqual(self.properties_of("carts"), {"r": 1})
        page.snapshot("settings-conflict", "#settings")

        page.submit("bucket-form")
        self.assertIn("committed", self.commit_bucket())
        self.assertEqual(self.properties_of("carts"), {"r": 1, "w": 1})
        page.click("#bucket-form button", "Use the default")
        page.submit("bucket-form")
        self.assertIn("r: from 1 to the default", page.text("#bucket-outcome"))
        self.commit_bucket()
        self.assertEqual(self.properties_of("carts"), {"w": 1})

    def test_the_preview_of_a_bucket_has_the_checks_and_warnings_of_eddyctl(self):
        self.store(self.n1, "pages", {"a": "value", "b": "value"})
        for value in ("banana", "02", "4"):
            refusal = self.n1.ctl("bucket", "set", "pages", "r=" + value, "--plan")
            shown = self.edit_bucket("pages", r=value)
            self.assertEqual(bool(self.page.texts("#bucket-commit")), refusal.returncode == OK, value)
            if refusal.returncode != OK:
                self.assertIn(shown.strip(), " ".join(refusal.stderr.decode().split()))
        known = [each["key"] for each in self.n1.admin("config.show")["settings"] if each["section"] == "bucket_defaults"]
        self.assertEqual(self.page.texts("#bucket-form label"), known)

        change = {"r": "all", "n": "2", "bytes_max": "10", "ttl_ms": "5000"}
        self.edit_bucket("pages", **change)
        warnings = self.page.texts("#bucket-outcome .advice li")
        said = " ".join(self.ctl(self.n1, "bucket", "set", "pages", "--plan", *map("=".join, change.items())).split())
        self.assertEqual([warning in said for warning in warnings], [True] * 5, (warnings, said))
        self.page.snapshot("settings-plan", "#bucket-outcome")

    def test_the_doctor_asks_for_a_repair_after_an_index_is_removed(self):
        for bucket in ("people", "places"):
            self.ctl(self.n1, "bucket", "create", bucket, "indexes=name")
            for indexes, needs_repair in (("name,age", False), ("age", True)):
                self.edit_bucket(bucket, indexes=indexes)
                self.assertEqual("index repair" in self.commit_bucket(), needs_repair)
        findings = self.n1.ctl("doctor").stdout.decode()
        self.assertRegex(findings, r"(?s)'people'.*'places'.*an index was changed or removed")
        self.page.snapshot("settings-index", "#bucket-outcome")

    def test_only_a_bucket_without_keys_gets_another_consistency(self):
        self.store(self.n1, "used", {"key": "value"})
        self.assertIn("has keys", self.edit_bucket("used", consistency="linearizable"))
        self.edit_bucket("raced", consistency="linearizable")
        self.store(self.n2, "raced", {"key": "value"})
        self.assertIn("Nothing was changed", self.commit_bucket())
        self.edit_bucket("locks", consistency="linearizable")
        self.commit_bucket()
        self.assertEqual(self.properties_of("locks"), {"consistency": "linearizable"})


@needs_chromium
class FailureTest(ConsoleCase):
    def test_a_failed_write_keeps_its_value_and_a_page_without_its_node_knows_nothing(self):
        cluster = self.enterContext(Cluster(3))
        n1, n2, n3 = cluster.nodes
        page = self.page = self.enterContext(Console(origin(n1) + "/#keys?key=cart", width=390, height=844, dark=True))
        page.shows("#found", "This key does not exist")
        n3.kill()
        page.submit("write", value="pears", quorum="3")
        error = page.text("#found .journey .wrong")
        page.refresh()
        self.assertEqual((page.run("$('write').value.value"), page.text("#found .journey .wrong")), ("pears", error))
        self.assertTrue(error)
        page.snapshot("write-failed", "#keys")
        n3.restart()
        page.shows("#verdict", "Safe")

        n1.kill()
        page.shows("#lost", "n1 has not responded")
        page.submit("write", quorum="2")
        self.assertEqual(page.run("$('write').value.value"), "pears")
        self.assertEqual((page.text("#verdict"), page.texts("#members .state")), ("Unknown.", ["unknown"] * 3))
        self.assertEqual(page.run("[...$('lost').querySelectorAll('a')].map((link) => link.origin)"), [origin(n2), origin(n3)])
        page.run("$('nodes').scrollIntoView({behavior: 'instant'})")
        self.assertLessEqual(page.run("Math.floor($('lost').getBoundingClientRect().bottom)"), 844)
        page.snapshot("lost", None)

        n1.restart()
        page.shows("#verdict", "Safe")
        page.wait("!/not respond/.test([...document.querySelectorAll('section, #lost, #found .read')]"
                  ".filter((each) => each.id !== 'keys').map((each) => each.innerText))", "the errors to go")
        self.assertEqual(page.run("$('write').value.value"), "pears")

    def test_a_plan_has_the_figures_of_eddyctl_and_a_removed_node_is_not_safe(self):
        cluster = self.enterContext(Cluster(3))
        n1, _, n3 = cluster.nodes
        page = self.page = self.enterContext(Console(origin(n3), width=1280))
        page.fill("stage", kind="weight")
        for _ in range(2):
            page.submit("stage", node="n2", weight="999999999")
        self.assertEqual(len(page.texts("#staging .wrong")), 1, "errors do not pile up")

        page.submit("stage", kind="leave", node="n3")
        page.shows("#staging .plan", "n3")
        plan = json.loads(n3.ctl("cluster", "plan", "--json").stdout)
        shares = [f"{member[name]:.1f} %" for member in plan["members"] for name in ("percent_before", "percent_after")]
        self.assertEqual(page.texts("#staging .plan td.n"), shares)
        self.assertEqual(shares, ["33.3 %", "50.0 %"] * 2 + ["33.3 %", "0.0 %"])
        self.assertEqual(len(page.texts("#staging .plan .advice li")), len(plan["warnings"]) + len(plan["waiting"]))
        page.snapshot("layout-plan", "#layout")

        page.run("$('layout-commit').click(); $('layout-commit').click()")
        page.wait_until_idle()
        self.assertEqual(page.texts("#staging .outcome .wrong"), [])
        wait_until(lambda: len(n1.admin("cluster.show")["members"]) == 2, "n3 to leave", seconds=120)
        page.shows("#verdict", "Unknown")
        self.assertEqual(page.texts("#lost a"), ["n1", "n2"])
        page.snapshot("removed", None)


if __name__ == "__main__":
    unittest.main()
