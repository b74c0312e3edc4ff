"""The web console shows a Dynamo at work: links, a key's journey, vector clocks, hints and the guided cart.
With EDDY_PICTURES=FOLDER there is a picture of each step afterwards."""

import http.client
import os
import unittest

from browser import find_chromium
from console import Console, origin
from harness import HTTP, OK, Cluster, wait_until

FAULTS = ("--enable-fault-injection",)
# Anti-entropy would otherwise repair a stale replica before the read that is to repair it.
NO_ANTI_ENTROPY = {"EDDY_BACKGROUND_ANTI_ENTROPY_SECONDS": "0"}
MARKUP = "<img src=x onerror='document.title=1'>"


def exchange(node, method, path, headers, body=None):
    connection = http.client.HTTPConnection(node.address, HTTP, timeout=60)
    try:
        connection.request(method, path, body, headers)
        reply = connection.getresponse()
        reply.read()
        return reply
    finally:
        connection.close()


@unittest.skipUnless(find_chromium(), "there is no Chromium: ./dev setup installs it")
class ConsoleTest(unittest.TestCase):
    def open(self, cluster, **how):
        page = self.enterContext(Console(origin(cluster.nodes[0]), **how))
        page.wait(f"document.querySelectorAll('.matrix tbody tr').length === {len(cluster.nodes)}", "the links")
        self.addCleanup(lambda: self.assertEqual(page.complaints(), []))
        return page

    def play_cart(self, cluster, page, name):
        """By keyboard alone. Returns the text of each step."""
        page.wait("!$('cart').hidden && allLinks().every((link) => link.state === 'up')")
        page.run("$('cart-next').focus()")
        page.snapshot(f"{name}-0", "#cart")
        story = []
        for step in range(1, 8):
            page.press_enter()
            page.wait(f"!cartAction.busy && (cart.done === {step} || cartAction.error)", f"step {step}", seconds=120)
            self.assertEqual(page.text("#cart-error"), "")
            story.append(page.text("#cart-story"))
            page.snapshot(f"{name}-{step}", "#cart")
            read = ("get", page.run("cart.key"), "--bucket", "playground", "--all", "-r", "3")
            if step == 3:
                page.reload()
                page.shows("#cart-story", "Alice reads")
                page.wait("!$('cart-stop').hidden", "the way out of the partition")
                page.run("$('cart-next').focus()")
                page.submit("find", bucket="playground", key=page.run("cart.key"))
                self.assertNotIn("the only version", page.texts("#found .relation"))
            if step == 4:
                page.shows("#cart-state", "hint for")
                page.wait("document.querySelectorAll('#cart-state .hint').length >= 2", "hints in both directions")
                page.shows("#headline", "down or cut off")
                page.shows("#hints", "for delivery")
                page.wait("document.querySelector('.matrix .gone')")
                if len(cluster.nodes) <= 8:  # the cells of a larger matrix have no text
                    page.shows(".matrix", "dead")
                page.snapshot(f"{name}-gossip", "#gossip")
                page.snapshot(f"{name}-verdict", ".first")
            if step == 6:
                self.assertEqual(page.texts("#cart-story .value"), ["bread", "bread, pears", "bread, plums"])
                self.assertEqual(page.texts("#cart-story .relation"), ["concurrent with #2", "concurrent with #1"])
                self.assertRegex(cluster.nodes[1].ctl(*read).stdout, rb"(?s)pears.*plums|plums.*pears")
        self.assertEqual(cluster.nodes[1].get(page.run("cart.key"), "--bucket", "playground"), "bread, pears, plums")
        self.assertEqual(page.texts("#cart-story .relation"), ["the only version"])
        page.wait("sum(repairs.samples.map((each) => each.delivered)) > 0", "delivered hints in the chart")
        page.snapshot(f"{name}-repair", "#repair")
        page.reload()
        page.shows("#cart-story", "The merged cart")
        page.wait("seen.events && reportedEvents(seen.events.events).every((line) => !line.text.includes(' lost contact with n'))",
                  "a recovery for each failure")
        return story

    def test_the_cart_takes_writes_on_both_sides_of_five_nodes(self):
        cluster = self.enterContext(Cluster(5, FAULTS))
        delay = {"peer": "n2", "way": "out", "delay_ms": 1}
        for node in cluster.nodes[2:]:
            node.admin("fault.set", rules=[delay])
        story = self.play_cart(cluster, self.open(cluster, width=1280), "cart")
        self.assertIn("sloppy quorum", story[3])
        self.assertRegex(story[3], r"when n\d and n\d had stored the write \(W = 2\)\. n\d keeps a hint for n\d")
        for node in cluster.nodes[2:]:
            self.assertEqual([rule["delay_ms"] for rule in node.admin("fault.show")["rules"]], [1], "other faults stay")

    @unittest.skipUnless(os.environ.get("EDDY_LONG"), "24 nodes need two cores to themselves: set EDDY_LONG")
    def test_the_cart_works_with_24_nodes(self):
        cluster = self.enterContext(Cluster(24, FAULTS))
        self.play_cart(cluster, self.open(cluster, width=1280), "large-cart")

    def test_the_cart_works_with_three_nodes_on_a_phone(self):
        cluster = self.enterContext(Cluster(3, FAULTS))
        story = self.play_cart(cluster, self.open(cluster, width=390, height=844, dark=True), "phone")
        self.assertIn("W = 1", story[3])

    def test_a_broken_link_is_a_link_and_a_read_repairs_the_replica_behind_it(self):
        cluster = self.enterContext(Cluster(3, FAULTS, environment=NO_ANTI_ENTROPY))
        n1, n2, _ = cluster.nodes
        self.assertEqual(n1.put(MARKUP, "old", "-w", "3"), OK)
        page = self.open(cluster, width=1280)
        page.shows("#network-state", "Every node reaches every other node")
        page.snapshot("links-up", "#gossip")
        page.submit("cut", one="n1", other="n3", relay=False)
        page.shows(".matrix", "no link")
        page.submit("find", key=MARKUP)
        page.submit("write", value=MARKUP, quorum="2")
        self.assertIn("when n1 and n2 had stored the write (W = 2)", page.text("#found .journey"))
        words = "All 3 nodes are ready, but the link between n1 and n3 is broken."
        page.shows("#network-state", words)
        self.assertIn(words[1:].encode(), n2.ctl("status").stdout)
        page.wait("document.querySelectorAll('#ring .wire.broken, #network .wire.broken').length === 2")
        self.assertIn("3 of 3", page.text("#eye"))
        page.snapshot("link-broken-verdict", ".first")

        page.shows("#hints", "1 hint")
        page.snapshot("link-broken", "#gossip")
        page.snapshot("key-written", "#keys")

        page.submit("find", key=MARKUP)
        self.assertEqual(page.texts("#found .versions .value"), ["old", MARKUP])
        self.assertEqual(page.texts("#found .relation"), ["older than #2", "newer than #1"])
        page.snapshot("key-stale", "#keys")
        page.submit("read", quorum="3", via="n2")
        self.assertIn("Read repair updated n3", page.text("#found .journey"))
        page.snapshot("key-repaired", "#keys")
        self.assertEqual(page.texts("#found img"), [])

        page.run("$('heal').click()")
        page.shows("#hints", "No hints are waiting")
        page.shows("#network-state", "Every node reaches every other node")
        page.run("$('cut').relay.checked = true; document.querySelector('#network .wire').dispatchEvent(new Event('click'))")
        wait_until(lambda: n1.ctl("get", "any", "-r", "3", "--direct") and "via n3" in page.text(".matrix"), "the relay", every=0.25)
        page.snapshot("link-relayed", "#gossip")
        page.run("toggleLink(linkBetween('n1', 'n2'))")
        page.wait("['healing', 'up'].includes(linkBetween('n1', 'n2').state)", "the healed link")
        page.snapshot("link-healed", "#gossip")

    def test_the_story_ends_if_somebody_heals_its_partition(self):
        cluster = self.enterContext(Cluster(3, FAULTS))
        page = self.open(cluster)
        page.wait("!$('cart').hidden && allLinks().every((link) => link.state === 'up')")
        for step in (1, 2):
            page.click("#cart-next")
            page.wait(f"!cartAction.busy && cart.done === {step}", f"step {step}", seconds=120)
        page.click("#heal")
        page.shows("#cart-story", "The partition has ended early")
        self.assertEqual(page.text("#cart-next"), "Start again")
        page.snapshot("cart-spoiled", "#cart")

        cluster.nodes[2].kill()
        page.wait("!isRunning('n3')", "the page to miss n3")
        page.submit("find", key="cart")
        page.submit("write", value="pears", via="n3")
        page.shows("#found .journey", "n3 is not responding")

    def test_siblings_are_merged_and_no_link_is_cut_without_fault_injection(self):
        cluster = self.enterContext(Cluster(4))
        n1, n2 = cluster.nodes[:2]
        for node, item in ((n1, "pears"), (n2, "plums")):
            self.assertEqual(node.put("cart", item, "--blind", "-w", "3", "--ttl", "1h"), OK)
        page = self.open(cluster, width=1280, dark=True)
        self.assertEqual(page.run("['cart', 'cut', 'nodecounts'].map((id) => $(id).hidden)"), [True] * 3)
        self.assertEqual(page.texts("#network .clickable"), [])
        page.wait("document.querySelector('#bucket-placement details:not([open])')?.textContent.includes('redis:')")
        self.assertNotIn("redis:", page.text("#buckets"))
        page.snapshot("calm", "body")

        page.submit("find", key="cart")
        self.assertEqual(page.texts("#found .relation"), ["concurrent with #2", "concurrent with #1"])
        self.assertEqual(page.texts("#found .placed td:nth-child(2)"), ["replica"] * 3 + ["fallback"])
        page.snapshot("key-siblings", "#keys")
        page.run("$('merge').click()")
        self.assertEqual(sorted(page.run("document.activeElement.value").split("\n")), ["pears", "plums"])
        page.submit("write", value="pears, plums", quorum="3")
        self.assertEqual(n2.get("cart"), "pears, plums")
        self.assertIn("expires", page.text("#found .read"))
        for _ in range(9):  # more than the traces that a node keeps at a time
            page.submit("read", quorum="2")
            self.assertIn("had answered (R = 2)", page.text("#found .journey"))
        page.resize(390, 844)
        page.snapshot("key-phone", "#keys")

    def test_requests_and_cuts_have_the_rights_of_the_user(self):
        cluster = self.enterContext(Cluster(3, FAULTS))
        n1 = cluster.nodes[0]
        self.assertEqual(n1.put("cart", "bread", "-w", "3"), OK)
        rules = ("on", "allkeys", "+@read", "+@admin", "-@dangerous", ">secret")
        self.assertEqual(n1.ctl("user", "set", "bob", "--", *rules).returncode, OK)
        page = self.open(cluster)
        page.run("openLogin()")
        page.submit("who-form", user="bob", password="secret")
        page.wait("!$('who').open", "the login")
        page.submit("find", key="cart")
        page.submit("read", quorum="2")
        self.assertEqual(page.texts("#found pre"), ["bread"])
        self.assertRegex(page.text("#found .journey"), r"(?s)its steps were not recorded.*Permission denied")
        page.submit("write", value="pears")
        self.assertIn("Permission denied", page.text("#found .journey"))
        page.submit("cut", one="n2", other="n3")
        page.shows("#link-error", "Permission denied")
        self.assertEqual((n1.get("cart"), cluster.nodes[1].admin("fault.show")["rules"]), ("bread", []))

    def test_a_large_ring_has_a_matrix(self):
        cluster = self.enterContext(Cluster(9, FAULTS))
        page = self.open(cluster, width=1280)
        self.assertEqual(page.texts("#network svg"), [])
        self.assertEqual(page.texts(".matrix tbody th"), [node.name for node in cluster.nodes])
        cluster.nodes[-1].kill()
        page.submit("cut", one="n2", other="n3", relay=False)
        page.wait(f"document.querySelectorAll('.matrix .gone').length === {len(cluster.nodes) + 1}", "a column and a pair")
        page.snapshot("large", "#gossip")
        page.resize(390, 844)
        page.snapshot("large-phone", "#gossip")


class OriginTest(unittest.TestCase):
    def test_only_members_of_a_test_cluster_may_call_each_other_from_a_browser(self):
        for flags in (FAULTS, ()):
            with Cluster(2, flags) as cluster:
                n1, n2 = cluster.nodes
                wait_until(lambda: len(n1.admin("cluster.show")["members"]) == 2, "both members")
                policy = exchange(n1, "GET", "/", {}).getheader("Content-Security-Policy")
                self.assertEqual(f"{n2.address}:{HTTP}" in policy, bool(flags))
                for page in (origin(n2), origin(n2) + "0", f"http://{n2.address}", origin(n2) + ".example", "null"):
                    allowed = page if flags and page == origin(n2) else None
                    headers = {"Origin": page, "Sec-Fetch-Site": "cross-site", "Content-Type": "application/json"}
                    for path in ("/admin/v1/fault.set", "/kv/default/key"):
                        self.assertEqual(exchange(n1, "OPTIONS", path, headers).getheader("Access-Control-Allow-Origin"), allowed)
                    reply = exchange(n1, "POST", "/admin/v1/fault.set", headers, '{"rules": []}')
                    self.assertEqual((reply.status, reply.getheader("Access-Control-Allow-Origin")), (200 if allowed else 403, allowed))


if __name__ == "__main__":
    unittest.main()
