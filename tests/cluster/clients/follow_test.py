"""Who follows a bucket is told of every change: across the death of the node that he asks, partitions, and restarts."""

import http.client
import json
import signal
import subprocess
import threading
import time
import unittest
import urllib.parse

import harness
from harness import EDDYCTL, HTTP, Cluster, wait_until


def request(node, method, path, body=None, headers=None, timeout=40):
    connection = http.client.HTTPConnection(node.address, HTTP, timeout=timeout)
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, dict(response.getheaders()), response.read()
    finally:
        connection.close()


def put(node, bucket, key, value, **headers):
    status, shown, said = request(node, "PUT", "/kv/%s/%s" % (bucket, key), value, headers)
    assert status == 204, (status, said)
    return shown["X-Eddy-Context"]


class Follower(threading.Thread):
    """What a browser's EventSource does: reads events, and goes on from the last id at the next node."""

    def __init__(self, nodes, bucket, since=None, **choice):
        super().__init__(daemon=True)
        self.nodes = list(nodes)
        self.path = "/changes/" + bucket
        self.choice = choice
        if since is not None:
            self.choice["since"] = since
        self.last_id = None
        self.events = []  # (event, data)
        self.values = {}  # by key, of the last event
        self.connections = 0
        self.ended = False
        self.response = None
        self.paused = threading.Event()
        self.paused.set()
        self.start()
        wait_until(lambda: self.last_id, "the follower to begin")

    def run(self):
        while not self.ended:
            try:
                self.follow()
            except (OSError, http.client.HTTPException):
                pass
            self.nodes.append(self.nodes.pop(0))
            time.sleep(0.05)  # poll

    def follow(self):
        connection = http.client.HTTPConnection(self.nodes[0].address, HTTP, timeout=30)
        headers = {"Last-Event-ID": self.last_id} if self.last_id else {}
        connection.request("GET", self.path + "?" + urllib.parse.urlencode(self.choice), headers=headers)
        response = connection.getresponse()
        assert response.status == 200, response.read()
        self.connections += 1
        event, data, position = "message", None, None
        while not self.ended:
            self.paused.wait()
            line = response.readline().decode()
            if not line:
                return
            name, _, text = line.rstrip("\n").partition(": ")
            if name == "event":
                event = text
            elif name == "data":
                data = text
            elif name == "id":
                position = text
            elif line == "\n":
                if data is not None:
                    self.take(event, json.loads(data))
                self.last_id = position or self.last_id
                event, data, position = "message", None, None

    def take(self, event, data):
        self.events.append((event, data))
        if event == "message":
            key = data.get("key", data.get("key_base64"))
            self.values[key] = [sibling.get("value") for sibling in data["siblings"]]

    def names(self):
        return [event for event, _ in self.events if event != "message"]

    def stop(self):
        self.ended = True


class FollowTest(unittest.TestCase):
    def start(self, **options):
        cluster = Cluster(**options)
        self.addCleanup(cluster.close)
        return cluster

    def follow(self, *arguments, **choice):
        follower = Follower(*arguments, **choice)
        self.addCleanup(follower.stop)
        return follower

    def assert_told(self, follower, values, seconds=harness.END_SECONDS):
        """Of each key, the last that was told is what it has."""
        def missing():
            return {key: (value, follower.values.get(key)) for key, value in values.items() if follower.values.get(key) != value}
        try:
            wait_until(lambda: not missing(), "all changes", seconds)
        except AssertionError:
            self.fail("not told: %s" % dict(list(missing().items())[:5]))

    def test_each_kind_of_change(self):
        n1, n2, n3 = self.start().nodes
        follower = self.follow([n1], "shop")
        carts = self.follow([n2], "shop", prefix="cart/")
        one = self.follow([n3], "shop", key="cart/7")
        redis = self.follow([n1], "redis")

        context = put(n2, "shop", "cart/7", "apples")
        self.assert_told(follower, {"cart/7": ["apples"]})
        put(n3, "shop", "cart/7", "pears")
        wait_until(lambda: sorted(follower.values["cart/7"]) == ["apples", "pears"], "both siblings")
        event = follower.events[-1][1]
        self.assertEqual(request(n1, "PUT", "/kv/shop/cart/7", "both", {"X-Eddy-Context": event["context"]})[0], 204)
        self.assert_told(follower, {"cart/7": ["both"]})
        self.assertEqual(request(n2, "DELETE", "/kv/shop/cart/7")[0], 204)
        self.assert_told(follower, {"cart/7": []})
        self.assertNotEqual(follower.events[-1][1]["context"], context)

        self.assertEqual(request(n2, "PUT", "/kv/shop/user?ttl=1h", "ann")[0], 204)
        self.assert_told(follower, {"user": ["ann"]})
        self.assertGreater(follower.events[-1][1]["siblings"][0]["expires_at_ms"], time.time() * 1000)
        self.assert_told(carts, {"cart/7": []})
        self.assert_told(one, {"cart/7": []})
        self.assertEqual((set(carts.values), set(one.values)), ({"cart/7"}, {"cart/7"}))

        with n2.resp() as client:
            client.ask("HSET", "basket", "apples", "2")
            self.assert_told(redis, {"basket": [{"apples": "2"}]})
            self.assertEqual(redis.events[-1][1]["siblings"][0]["type"], "hash")
            client.ask("HINCRBY", "basket", "apples", "1")
            self.assert_told(redis, {"basket": [{"apples": "3"}]})
            client.ask("SET", "raw", b"\xff")
            wait_until(lambda: "raw" in redis.values, "bytes")
            self.assertEqual(redis.events[-1][1]["siblings"][0]["value_base64"], "/w==")
            client.ask("SET", "large", b"x" * 2000000)
            wait_until(lambda: "large" in redis.values, "what is large")
            self.assertEqual(redis.events[-1][1]["siblings"][0]["bytes"], 2000000)
            self.assertNotIn("value", redis.events[-1][1]["siblings"][0])

    def test_a_follower_loses_its_node_while_writes_go_on(self):
        cluster = self.start()
        n1, n2, n3 = cluster.nodes
        follower = self.follow([n1, n2, n3], "shop")
        values = {}
        done = threading.Event()

        def write():
            number = 0
            while not done.is_set():
                number += 1
                key = "k%d" % (number % 50)
                node = (n2, n3)[number % 2]
                context = request(node, "GET", "/kv/shop/" + key)[1].get("X-Eddy-Context")
                headers = {"X-Eddy-Context": context} if context else {}
                try:
                    if request(node, "PUT", "/kv/shop/" + key, str(number), headers)[0] == 204:
                        values[key] = [str(number)]
                except OSError:
                    pass

        writer = threading.Thread(target=write)
        writer.start()
        try:
            wait_until(lambda: len(follower.values) == 50, "the first changes")
            n1.kill()
            before = len(follower.events)
            wait_until(lambda: len(follower.events) > before + 200, "the follower to go on")
            self.assertEqual(follower.connections, 2)
            n1.restart()
        finally:
            done.set()
            writer.join()
        self.assert_told(follower, {key: value for key, value in values.items()})
        self.assertEqual(follower.names(), [], "one node that has forgotten something has nothing listed again")

    def test_what_was_written_beyond_a_partition_arrives_when_it_ends(self):
        cluster = self.start(flags=("--enable-fault-injection",))
        n1, n2, n3 = cluster.nodes
        follower = self.follow([n1], "shop")
        rules = {n1: ["n3"], n2: ["n3"], n3: ["n1", "n2"]}
        for node, others in rules.items():
            said = node.ctl("faults", "set", json.dumps([{"peer": name, "drop": True, "tunnel": False} for name in others]))
            self.assertEqual(said.returncode, 0, said)
        beyond = {}
        for i in range(20):
            # With one replica's word: the others are not there.
            status = request(n3, "PUT", "/kv/shop/late%d?w=1&timeout=5s" % i, "v%d" % i)[0]
            self.assertEqual(status, 204)
            beyond["late%d" % i] = ["v%d" % i]
        put(n2, "shop", "here", "v")
        self.assert_told(follower, {"here": ["v"]})
        self.assertEqual(set(follower.values), {"here"})
        for node in cluster.nodes:
            node.ctl("faults", "set", "[]")
        self.assert_told(follower, beyond)

    def resume_after(self, end):
        """Changes k7 while nobody follows, ends and restarts all nodes, and resumes the feed."""
        cluster = self.start()
        n1, n2, _ = cluster.nodes
        values = {}
        follower = self.follow([n1], "shop")
        for i in range(300):
            put(n2, "shop", "k%d" % i, str(i))
            values["k%d" % i] = [str(i)]
        self.assert_told(follower, values)
        position = follower.last_id
        follower.stop()
        put(n2, "shop", "k7", "changed", **{"X-Eddy-Context": request(n2, "GET", "/kv/shop/k7")[1]["X-Eddy-Context"]})
        values["k7"] = ["changed"]
        for node in cluster.nodes:
            end(node)
        for node in cluster.nodes:
            node.start()
        for node in cluster.nodes:
            node.wait_ready()
        return n1, values, self.follow([n2], "shop", since=position)

    def test_after_a_clean_restart_of_all_nodes_a_feed_continues_without_a_listing(self):
        n1, _, again = self.resume_after(lambda node: self.assertEqual(node.stop(), harness.STOPPED))
        put(n1, "shop", "new", "v")
        self.assert_told(again, {"k7": ["changed"], "new": ["v"]})
        self.assertEqual(again.names(), [])

    def test_after_a_crash_of_all_nodes_the_keys_are_listed_again(self):
        n1, values, again = self.resume_after(lambda node: node.kill())
        self.assert_told(again, values)
        wait_until(lambda: "listed" in again.names(), "the end of the list")
        self.assertEqual(again.names()[0], "listing")
        everything = self.follow([n1], "shop", since="0")
        self.assert_told(everything, values)
        wait_until(lambda: "listed" in everything.names(), "the end of the list")
        put(n1, "shop", "new", "v")
        self.assert_told(everything, {"new": ["v"]})

    def test_a_node_that_stops_sends_its_followers_to_others(self):
        n1, n2, n3 = self.start().nodes
        follower = self.follow([n1, n2], "shop")
        put(n3, "shop", "early", "v")
        self.assert_told(follower, {"early": ["v"]})
        answers = []
        waits = threading.Thread(target=lambda: answers.append(request(n1, "GET", "/kv/shop/late?wait=")))
        waits.start()
        wait_until(lambda: b'eddy_table_entries{table="followers"} 2' in request(n1, "GET", "/metrics")[2], "the read to wait")
        self.assertEqual(n1.stop(), harness.STOPPED)
        waits.join(20)
        put(n3, "shop", "late", "v")
        self.assert_told(follower, {"early": ["v"], "late": ["v"]})
        self.assertEqual(follower.names(), ["refused"])
        self.assertEqual([status for status, _, _ in answers], [503])

    def test_a_read_that_waits(self):
        n1, n2, n3 = self.start().nodes
        answers = []

        def wait(node, version, **choice):
            query = urllib.parse.urlencode({"wait": version, **choice})
            answers.append(request(node, "GET", "/kv/shop/cart?" + query))

        waits = threading.Thread(target=wait, args=(n1, ""))
        waits.start()
        # The write comes while it waits, or before: both answer it.
        put(n2, "shop", "cart", "apples")
        waits.join(20)
        status, headers, body = answers.pop()
        self.assertEqual((status, body), (200, b"apples"))
        version = headers["ETag"]

        began = time.monotonic()
        wait(n3, version, timeout="1s")
        status, headers, _ = answers.pop()
        self.assertEqual((status, headers["ETag"]), (304, version))
        self.assertGreater(time.monotonic() - began, 0.9)

        waits = threading.Thread(target=wait, args=(n3, version))
        waits.start()
        self.assertEqual(request(n1, "DELETE", "/kv/shop/cart")[0], 204)
        waits.join(20)
        self.assertEqual(answers.pop()[0], 404)
        wait(n3, "", timeout="300ms")
        self.assertEqual(answers.pop()[0], 304)

        def read_before_it_expires():
            self.assertEqual(request(n1, "PUT", "/kv/shop/cart?ttl=1500ms", "pears")[0], 204)
            status, headers, _ = request(n2, "GET", "/kv/shop/cart")
            return status == 200 and headers

        headers = wait_until(read_before_it_expires, "a value with an expiry")
        wait(n2, headers["ETag"], timeout="20s")
        self.assertEqual(answers.pop()[0], 404, "it has expired meanwhile")

    def test_what_makes_no_sense_is_refused(self):
        n1, n2, _ = self.start().nodes
        follower = self.follow([n1], "shop")
        put(n2, "shop", "k", "v")
        self.assert_told(follower, {"k": ["v"]})
        for path, status in {
                "/changes/": 400, "/changes/shop/key": 400, "/changes/%zz": 400, "/changes/" + "b" * 300: 413,
                "/changes/~transactions": 403, "/changes/shop?since=nonsense": 400, "/changes/shop?since=": 400,
                "/changes/other?since=" + follower.last_id: 400, "/changes/shop?key=a&prefix=b": 400,
                "/changes/shop?wanted=all": 400, "/kv/shop/k?wait=nonsense": 400}.items():
            said = request(n1, "GET", path)
            self.assertEqual(said[0], status, (path, said))
            self.assertIn("error", json.loads(said[2]))
        self.assertEqual(request(n1, "POST", "/changes/shop", "{}")[0], 405)

    def test_a_follower_that_does_not_read_loses_nothing_and_holds_little(self):
        n1, n2, _ = self.start().nodes
        follower = self.follow([n1], "redis")
        follower.paused.clear()
        values = {}
        with n2.resp() as client:
            for i in range(400):
                value = ("%d" % i) * 30000
                client.ask("SET", "k%d" % i, value)
                values["k%d" % i] = [value]
        follower.paused.set()
        self.assert_told(follower, values)

    def test_eddyctl_watches_across_the_death_of_its_node(self):
        n1, n2, n3 = self.start().nodes
        watch = subprocess.Popen([EDDYCTL, "--node", n1.address, "--json", "watch", "shop", "--prefix", "cart"],
                                 stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(watch.stderr.close)
        self.addCleanup(watch.stdout.close)
        self.addCleanup(lambda: (watch.kill(), watch.wait()))
        self.assertEqual(watch.stderr.readline(), b"watching\n")

        def next_change():
            return json.loads(watch.stdout.readline())

        put(n2, "shop", "cart/1", "apples")
        put(n2, "shop", "user", "ann")
        change = next_change()
        self.assertEqual((change["key"], change["siblings"]), ("cart/1", [{"value": "apples"}]))
        n1.kill()
        put(n2, "shop", "cart/2", "pears")
        change = next_change()
        self.assertEqual((change["key"], change["siblings"]), ("cart/2", [{"value": "pears"}]))
        self.assertEqual(request(n3, "DELETE", "/kv/shop/cart/2")[0], 204)
        change = next_change()
        self.assertEqual((change["key"], change["siblings"]), ("cart/2", []))
        watch.send_signal(signal.SIGINT)
        self.assertEqual(watch.wait(20), 130)
        again = subprocess.run([EDDYCTL, "--node", n2.address, "watch", "shop", "--since", "nonsense"], capture_output=True, timeout=20)
        self.assertEqual(again.returncode, harness.USAGE, again)

    def test_eddyctl_shows_all_keys_first(self):
        n1 = self.start().nodes[0]
        keys = {"k%d" % number for number in range(1200)}
        n1.ctl("import", "-", stdin="".join(json.dumps({"bucket": "shop", "key": key, "value": "v"}) + "\n" for key in keys).encode())
        with subprocess.Popen([EDDYCTL, "--node", n1.address, "--json", "watch", "shop", "--all"], stdout=subprocess.PIPE) as watch:
            lines = []
            while len(lines) < 2 * len(keys) and (line := json.loads(watch.stdout.readline())).get("event") != "listed":
                lines.append(line.get("key") or line["event"])
            watch.kill()
        self.assertEqual((lines[0], set(lines)), ("listing", keys | {"listing"}))


if __name__ == "__main__":
    unittest.main()
