"""The page at '/' of the HTTP door, in a browser: what it shows, what is changed with it, and what pages of others cannot do.
With EDDY_PICTURES=FOLDER there are pictures of it afterwards."""

import http.server
import json
import os
import signal
import subprocess
import threading
import unittest
import urllib.request

import harness
from browser import Page, find_chromium
from harness import EDDYCTL, HTTP, OK, Cluster

PICTURES = os.environ.get("EDDY_PICTURES")


def address(node, scheme="http"):
    return "%s://%s:%d/" % (scheme, node.address, HTTP)


def picture(page, name, whole=False):
    if PICTURES:
        page.picture(os.path.join(PICTURES, name + ".png"), whole)


def admin(node, call):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(address(node) + "admin/v1/" + call, timeout=60) as reply:
        return json.load(reply)


def cells(page, panel):
    """The text of a panel's table, row by row."""
    return page.run("[...document.querySelectorAll('%s tbody tr')].map((row) => [...row.cells].map((cell) => cell.textContent))" % panel)


def search(page, bucket, prefix):
    page.run("""(() => {
        const form = document.getElementById('find');
        form.bucket.value = %s;
        form.key.value = %s;
        document.getElementById('find-prefix').click();
    })()""" % (json.dumps(bucket), json.dumps(prefix)))
    page.wait("!document.getElementById('found').innerText.includes('Searching')", "the end of the search")
    return page.run("[...document.querySelectorAll('#found .key')].map((key) => key.textContent)")


def row(name):
    return ("([...document.querySelectorAll('#members tr')]"
            ".find((row) => row.querySelector('th').innerText.trim() === '%s')?.innerText ?? '')" % name)


@unittest.skipUnless(find_chromium(), "there is no Chromium: ./dev setup installs it")
class PageTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.n1, cls.n2, cls.n3 = cls.cluster.nodes
        # On a busy machine any request can be slow, and would hide the entry that a test looks for.
        for node in cls.cluster.nodes:
            with node.resp() as redis:
                redis.ask("CONFIG", "SET", "slowlog-log-slower-than", "-1")

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    def open(self, **how):
        page = Page(**how)
        self.addCleanup(page.close)
        page.open(address(self.n1))
        page.wait("document.querySelectorAll('#members tr').length === 3", "the nodes")
        return page

    def wait_for_verdict(self, page, verdict):
        def shows_the_headline():
            status = admin(self.n1, "cluster.status")
            shown = page.text("#verdict").rstrip(".") + ": " + page.text("#headline")
            return status["verdict"] == verdict and shown.lower() == status["headline"].lower()

        harness.wait_until(shows_the_headline, "the verdict " + verdict, every=0.25)

    def test_it_says_whether_the_cluster_is_safe_while_a_member_hangs(self):
        page = self.open()
        self.wait_for_verdict(page, "safe")
        for node in self.cluster.nodes:
            page.wait(row(node.name) + ".includes('ready')")
        page.wait("document.querySelector('#findings details')", "what the doctor says")
        picture(page, "safe")
        self.n3.signal(signal.SIGSTOP)
        try:
            self.wait_for_verdict(page, "degraded")
            page.wait(row("n3") + ".includes('down')")
            page.wait("document.querySelector('#findings .problem')?.innerText.includes('n3')", "the doctor's word about it")
            page.wait("document.getElementById('slow-log').innerText.includes('No data from n3')", "the slow log of the other nodes")
            picture(page, "degraded")
            for words in (("status",), ("doctor",), ("members",), ("top", "--count", "1", "--interval", "100ms")):
                # Half of what a request may take that somebody waits for.
                harness.assert_no_wait_for_timer(lambda: self.assertIn(b"n3", self.n1.ctl(*words).stdout), 2.5, words[0])
        finally:
            self.n3.signal(signal.SIGCONT)
        self.wait_for_verdict(page, "safe")
        self.assertEqual(page.complaints(), [])

    def test_a_key_is_shown_as_text_and_explained(self):
        markup = "<img src=x onerror='document.title=1'>"
        self.assertEqual(self.n2.put(markup, "<script>alert(1)</script>"), OK)
        page = self.open(width=390, height=844, dark=True)
        page.run("document.getElementById('find').requestSubmit()")
        page.wait("[...document.querySelectorAll('#found .key')].some((key) => key.innerText === %s)" % json.dumps(markup),
                  "the list of keys")
        page.run("[...document.querySelectorAll('#found .key')].find((key) => key.innerText === %s).click()" % json.dumps(markup))
        page.wait("document.querySelector('#found pre')?.innerText === '<script>alert(1)</script>'", "the value")
        self.assertIn("All replicas agree", page.text("#found"))
        self.assertEqual(page.run("document.documentElement.scrollWidth"), 390, "nothing is wider than a phone")
        page.run("document.getElementById('keys').scrollIntoView({behavior: 'instant'})")
        picture(page, "phone")
        self.assertEqual(page.complaints(), [])

    def test_every_type_is_readable_in_the_console_over_http_and_in_eddyctl(self):
        stream = {"last_id": "7-0", "entries": [{"id": "7-0", "fields": [["fruit", "apples"], ["raw", {"base64": "/w=="}]]}],
                  "groups": [{"name": "workers", "last_delivered_id": "7-0", "consumers": 1, "pending": 1}]}
        cases = {"hash": (("HSET", "fruit", "apples"), {"fruit": "apples"}, "apples"), "set": (("SADD", "pears"), ["pears"], "pears"),
                 "zset": (("ZADD", 5, "plums"), [["plums", 5]], "plums"), "list": (("RPUSH", "figs"), ["figs"], "figs"),
                 "hyperloglog": (("PFADD", "a", "b"), {"count": 2}, "About 2 distinct elements"),
                 "stream": (("XADD", "7-0", "fruit", "apples", "raw", b"\xff"), stream, "fruit apples")}
        redis = self.enterContext(self.n1.resp())
        redis.ask("SELECT", 9)
        self.addCleanup(redis.ask, "DEL", *cases)
        for key, (command, _, _) in cases.items():
            redis.ask(command[0], key, *command[1:])
        redis.ask("XGROUP", "CREATE", "stream", "workers", 0)
        redis.ask("XREADGROUP", "GROUP", "workers", "ann", "STREAMS", "stream", ">")
        page = self.open()
        for key, (_, value, text) in cases.items():
            self.assertEqual(json.loads(self.n1.get(key, "--bucket", "redis:9")), value)
            self.assertEqual(page.run("ask('/kv/redis:9/%s')" % key), value)
            page.run("openKeys({bucket: 'redis:9', key: '%s'})" % key)
            self.assertIn(text, page.text("#found"))
        self.assertIn(["workers", "7-0", "1", "1"], cells(page, "#found"))
        picture(page, "stream", whole=True)
        self.assertEqual(page.complaints(), [])

    def test_a_table_is_browsed_by_pages_and_by_its_index(self):
        def call(operation, **request):
            headers = {"X-Amz-Target": "DynamoDB_20120810." + operation, "Content-Type": "application/x-amz-json-1.0"}
            sent = urllib.request.Request(address(self.n1), json.dumps({"TableName": "orders", **request}).encode(), headers)
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(sent, timeout=60).close()

        def click(text):
            page.run("[...document.querySelectorAll('#tables a, #tables button')].find((each) => each.textContent === '%s').click()" % text)
            page.wait("document.querySelector('#table-items:not([aria-busy]) tbody')", "the items")
            return cells(page, "#table-items")

        markup, digits = "<img src=x onerror='document.title=1'>", "1234567890123456789012345678901234567.8"
        call("CreateTable", BillingMode="PAY_PER_REQUEST", KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
             AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("id", "state")],
             GlobalSecondaryIndexes=[{"IndexName": "by-state", "KeySchema": [{"AttributeName": "state", "KeyType": "HASH"}],
                                      "Projection": {"ProjectionType": "ALL"}}],
             StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        self.addCleanup(call, "DeleteTable")
        for number in range(30):
            call("PutItem", Item={"id": {"S": "order-%d" % number}, "state": {"S": "paid"}, "lines": {"L": [{"M": {"sku": {"S": "tea"}}}]}})
        call("PutItem", Item={"id": {"S": "odd\u202e"}, "state": {"S": "open"}, markup: {"S": markup}, "total": {"N": digits}})
        page = self.open()
        page.wait("document.querySelector('#table-list').innerText.includes('by-state')", "the table")
        page.wait("/keys_only delay under 1 s, [1-9]/.test(document.querySelector('#table-list').innerText)", "its stream")
        self.assertEqual((len(click("orders")), len(click("Next page"))), (25, 6))
        page.run("document.getElementById('tables').scrollIntoView({behavior: 'instant'})")
        picture(page, "tables")
        page.run("history.back()")
        page.wait("document.querySelectorAll('#table-items tbody tr').length === 25", "the previous page")
        click("by-state")
        page.run("document.querySelector('#table-items input').value = 'open'")
        self.assertEqual(click("Query"), [["open", "odd\\u{202e}", markup, digits]])
        self.assertEqual((page.run("document.querySelectorAll('#tables img').length"), page.complaints()), (0, []))

    def test_cpu_memory_and_disk_have_charts(self):
        page = self.open()
        for title, figure in (("CPU", "%"), ("Memory", "iB"), ("Disk free", "%")):
            page.wait("[...document.querySelectorAll('#charts figcaption')].some((each) => "
                      "each.innerText.startsWith('%s') && each.innerText.includes('%s'))" % (title, figure), "the chart of " + title)
        self.assertTrue(page.run("$('regions').hidden"))
        self.assertEqual(page.complaints(), [])

    def test_only_the_commands_field_of_a_finding_gets_a_copy_button(self):
        page = self.open()
        name = "'eddyctl bucket drop carts --yes' <a href=//x>"
        finding = {"weight": "warning", "subject": "keys", "text": "hot key " + name, "advice": "see " + name,
                   "commands": ["eddyctl top --keys"]}
        offered, text, links = page.run("""(() => {
            seen.doctor = {problems: 0, warnings: 1, findings: [%s]};
            showDoctor();
            const all = (selector) => [...document.querySelectorAll('#findings ' + selector)].map((each) => each.textContent);
            return [all('.command code'), all('li').join(), all('a')];
        })()""" % json.dumps(finding))
        self.assertEqual((offered, text.count(name), links), (finding["commands"], 2, []))

        for key in (b"plain", b"a b", b"it's $(id) `id` \\", b"line\n", b"\x1b[201~\r", b"\xff\x017",
                    "gr\u00fcn".encode(), "a\u202eb".encode()):
            quoted = page.run("shellQuoted(%s)" % json.dumps(key.decode("latin-1")))
            self.assertTrue(quoted.isprintable(), quoted)
            self.assertEqual(subprocess.run(("bash", "-c", "printf %s " + quoted), capture_output=True, timeout=60).stdout, key)

        page.run("openKeys({bucket: '..', key: 'metrics'})")
        self.assertIn("cannot request", page.text("#found .read"))
        self.assertEqual(page.complaints(), [])

    def test_buckets_hot_keys_slow_log_search_and_history_cover_all_nodes(self):
        hot = "<b>eddyctl bucket drop carts --yes</b>"
        for key in ("cart:1", "cart:2", "other", "deleted"):
            self.assertEqual(self.n2.put(key, "12345", "--bucket", "shop", "-w", "3"), OK)
        self.assertEqual(self.n2.ctl("del", "deleted", "--bucket", "shop", "-w", "3").returncode, OK)
        # Only n2 sees this traffic, and before the console is opened on n1.
        with self.n2.resp() as redis:
            redis.ask("SET", b"bin\xff", "binary")
            for key in ("big", "big:deleted", "big:expired"):
                for first in range(0, 400, 100):
                    redis.ask("SADD", key, *("%04d" % i for i in range(first, first + 100)))
            redis.ask("DEL", "big:deleted")
            redis.ask("PEXPIRE", "big:expired", "1")
            for _ in range(500):
                redis.ask("GET", hot)
            redis.ask("CONFIG", "SET", "slowlog-log-slower-than", "0", "slowlog-max-len", "1")
            redis.ask("GET", hot)
            redis.ask("CONFIG", "SET", "slowlog-log-slower-than", "-1")

        page = self.open()
        page.wait("lately(3600, ['get'], ['n2']) && requestCount(lately(3600, ['get'], ['n2'])) >= 500", "the history of n2")
        page.wait("document.querySelector('#charts .trace.a')?.getAttribute('d')", "a line in the chart")
        self.assertRegex(page.text("#charts .axis time"), r"^\d\d:\d\d$")

        page.wait("document.querySelector('#hot-keys tbody tr') && document.querySelector('#slow-log tbody tr')", "hot keys and slow log")
        self.assertEqual(cells(page, "#hot-keys")[0][:2], [hot, "redis"])
        self.assertIn(("n2", hot), [(each[5], each[1]) for each in cells(page, "#slow-log")])
        self.assertNotIn("drop", page.run("[...document.querySelectorAll('.command')].map((each) => each.textContent).join()"))

        def sizes():
            page.wait("buckets.count && !buckets.count.running", "the count")
            return {each[0]: each[1:3] for each in cells(page, "#bucket-sizes") if each[0] in ("shop", "redis")}

        expected = {"shop": ["3", "15 B"], "redis": ["2", "1.6 KiB"]}
        self.assertEqual(sizes(), expected)

        self.assertEqual(sorted(search(page, "shop", "cart:")), ["cart:1", "cart:2"])
        self.assertEqual(search(page, "shop", "nothing"), [])
        self.assertEqual(search(page, "redis", "bin"), ["bin\\xff"])
        page.run("document.querySelector('#found .key').click()")
        page.wait("document.querySelector('#found pre')?.innerText === 'binary'", "the value of a binary key")
        picture(page, "panels", whole=True)

        self.n3.signal(signal.SIGSTOP)
        try:
            page.run("document.getElementById('count-buckets').click()")
            self.assertEqual(sizes(), expected, "other replicas take over the count")
        finally:
            self.n3.signal(signal.SIGCONT)
        self.wait_for_verdict(page, "safe")
        self.assertEqual(page.complaints(), [])

    def test_a_page_of_others_changes_nothing(self):
        script = """<script>
            const order = (type) => fetch('%sadmin/v1/log.level', {method: 'POST', headers: {'Content-Type': type},
                body: '{"level":"debug"}', mode: type === 'text/plain' ? 'no-cors' : 'cors'}).then((reply) => reply.type, () => 'refused');
            Promise.all([order('application/json'), order('text/plain')]).then((said) => document.title = said.join());
            </script>""" % address(self.n1)

        class Stranger(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200)
                self.send_header("Content-Type", "text/html")
                self.end_headers()
                self.wfile.write(script.encode())

            def log_message(self, *_):
                pass

        server = http.server.HTTPServer(("127.0.0.1", 0), Stranger)
        self.addCleanup(server.server_close)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        with Page() as page:
            page.open("http://127.0.0.1:%d/" % server.server_port)
            page.wait("document.title.startsWith('refused,')", "the browser's refusal")
        self.assertNotIn("debug", self.n1.log())


@unittest.skipUnless(find_chromium(), "there is no Chromium: ./dev setup installs it")
class RegionsPageTest(unittest.TestCase):
    def test_regions_are_shown_with_their_links_and_lag(self):
        with Cluster(4, start=False) as cluster:
            for node, region in zip(cluster.nodes, ("eu", "eu", "us", "us")):
                node.region = region
            cluster.start()
            with Page() as page:
                page.open(address(cluster.nodes[2]))

                def links():
                    return [(row[0], row[1], row[2].endswith(" s"), row[4]) for row in cells(page, "#regions")]

                harness.wait_until(lambda: links() == [("eu", "us", True, "up"), ("us", "eu", True, "up")], "both links", every=0.25)
                self.assertEqual(page.run("document.querySelectorAll('#regions svg .link').length"), 2)
                self.assertEqual(page.run("['n3', 'n4'].map((name) => colourOf(name).hue)"), ["152", "302"])
                picture(page, "regions", whole=True)
                for node in cluster.nodes_in("eu"):
                    node.kill()
                harness.wait_until(lambda: [link[3] for link in links()] == ["down", "down"], "the links to be down", every=0.25)
                self.assertEqual(page.complaints(), [])


@unittest.skipUnless(find_chromium(), "there is no Chromium: ./dev setup installs it")
class GuardedPageTest(unittest.TestCase):
    def test_whoever_logs_in_sees_what_he_may(self):
        with Cluster(1, start=False) as cluster:
            node = cluster.nodes[0]
            folder = os.path.join(cluster.folder, "certificates")
            os.mkdir(folder)
            for words in (("ca",), ("node", node.name, "--host", node.address)):
                subprocess.run((EDDYCTL, "cert", *words, "--of", cluster.name, "--dir", folder),
                               check=True, capture_output=True, timeout=60)
            authority = os.path.join(folder, "ca.crt")
            node.environment = {"EDDY_TLS_CA": authority, "EDDY_TLS_CERTIFICATE": os.path.join(folder, node.name + ".crt"),
                                "EDDY_TLS_KEY": os.path.join(folder, node.name + ".key"), "EDDY_TLS_CLIENTS": "require"}
            node.start()

            def ctl(*words):
                return subprocess.run((EDDYCTL, "--node", node.address, "--ca", authority, *words), capture_output=True, timeout=60,
                                      env={**os.environ, "EDDY_PASSWORD": "secret"})

            harness.wait_until(lambda: ctl("health").returncode == OK, "the node")
            self.assertEqual(ctl("user", "set", "ann", "--", "on", "allkeys", "allcommands", ">secret").returncode, OK)
            self.assertEqual(ctl("user", "set", "bob", "--", "on", "allkeys", "+@read", ">secret").returncode, OK)
            self.assertEqual(ctl("put", "private-key", "value").returncode, OK)
            self.assertEqual(ctl("--user", "ann", "user", "set", "default", "off").returncode, OK)
            # The cluster's authority is none of those that browsers know.
            with Page(flags=("--ignore-certificate-errors",)) as page:
                page.open(address(node, "https"))
                page.wait("document.querySelectorAll('#members tr').length === 1", "what everybody may see")
                page.wait("document.querySelector('#findings button')?.innerText === 'Log in'", "that the doctor is for others")

                def wait_until_refused(reason):
                    for panel in ("hot-keys", "slow-log", "bucket-sizes", "history-note"):
                        page.wait("document.querySelector('#%s .denied')?.innerText.includes('%s')" % (panel, reason))
                    self.assertNotIn("private-key", page.run("document.body.textContent"))
                    self.assertEqual(page.run("document.querySelectorAll('#members tr').length"), 1)

                wait_until_refused("Login required")
                self.assertEqual(search(page, "default", ""), [])
                self.assertIn("Login required", page.text("#found"))
                for password, then in (("guess", "document.getElementById('who-wrong').innerText !== ''"),
                                       ("secret", "!document.getElementById('who').open")):
                    page.run("document.getElementById('who').open || openLogin()")
                    page.run("$('who-form').user.value = 'ann'; $('who-form').password.value = '%s'" % password)
                    picture(page, "login")
                    page.run("document.querySelector('#who-form').requestSubmit()")
                    page.wait(then, "what comes of the password " + password)
                page.wait("document.querySelector('#findings details')", "the doctor")
                page.wait("document.getElementById('bucket-sizes').innerText.includes('default')", "the buckets")
                self.assertEqual(search(page, "default", ""), ["private-key"])

                page.run("window.beforeLogout = true; document.getElementById('login').click()")
                page.wait("!window.beforeLogout", "the logout")
                wait_until_refused("Login required")
                # The address still has the search, which this user may run.
                self.assertEqual(search(page, "default", "other"), [])
                page.run("openLogin(); $('who-form').user.value = 'bob'; $('who-form').password.value = 'secret'")
                page.run("document.querySelector('#who-form').requestSubmit()")
                wait_until_refused("Permission denied")
                picture(page, "denied", whole=True)
                self.assertEqual(page.complaints(), [])


if __name__ == "__main__":
    unittest.main()
