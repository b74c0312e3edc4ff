"""Users and what they may do, at every door, with the clients that people have."""

import concurrent.futures
import hashlib
import json
import os
import re
import subprocess
import tempfile
import unittest
import urllib.request

import redis

import harness
from harness import OK, REFUSED, USAGE, Cluster

# The text after WRONGPASS, since newer versions of redis-py turn that code into an exception class.
WRONG_PASSWORD = "invalid username-password pair"


class UsersTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(3)
        cls.n1, cls.n2, cls.n3 = cls.cluster.nodes
        said = json.loads(cls.ctl(cls.n1, "user", "set", "root", "on", "allkeys", "allcommands", "--new-password", "--json").stdout)
        cls.root = ("--user", "root"), {"EDDY_PASSWORD": said["password"]}
        for node, words in ((cls.n1, ("default", "off")), (cls.n2, ("ann", "--", "on", "~cart:*", "~@shop/*", "+@all", "-@admin", "+admin|config.show",
                                        "+admin|process.show", ">secret")),
                            (cls.n3, ("reader", "on", "%R~*", "+@read", "+@connection", ">reads"))):
            ended = cls.as_root(node, "user", "set", *words)
            assert ended.returncode == OK, ended
        for node in cls.cluster.nodes:
            harness.wait_until(lambda node=node: b"reader" in cls.as_root(node, "user", "list").stdout, "the users to arrive")

    @classmethod
    def tearDownClass(cls):
        cls.cluster.close()

    @staticmethod
    def ctl(node, *words, environment=None):
        return subprocess.run((harness.EDDYCTL, "--node", node.address, *words), capture_output=True, timeout=60,
                              env={**os.environ, **(environment or {})})

    @classmethod
    def as_root(cls, node, *words):
        return cls.ctl(node, *cls.root[0], *words, environment=cls.root[1])

    def client(self, node, **who):
        client = redis.Redis(node.address, harness.RESP, socket_timeout=20, **who)
        self.addCleanup(client.close)
        return client

    def curl(self, path, *words):
        ended = subprocess.run(("curl", "-s", "-o", "/dev/null", "-w", "%{http_code}", *words,
                                "http://%s:%d%s" % (self.n2.address, harness.HTTP, path)), capture_output=True, check=True, timeout=60)
        return int(ended.stdout)

    def test_redis_clients_log_in_and_are_held_to_their_keys(self):
        with self.assertRaises(redis.AuthenticationError):
            self.client(self.n1).get("cart:1")
        with self.assertRaisesRegex(redis.RedisError, WRONG_PASSWORD):
            self.client(self.n1, username="ann", password="guess").ping()
        for node in self.cluster.nodes:
            ann = self.client(node, username="ann", password="secret")
            self.assertTrue(ann.set("cart:1", "apples"))
            self.assertEqual(ann.get("cart:1"), b"apples")
            for refused in (lambda: ann.get("other"), lambda: ann.mget("cart:1", "other"), ann.client_list):
                with self.assertRaises(redis.exceptions.NoPermissionError):
                    refused()
            self.assertEqual(ann.execute_command("ACL", "WHOAMI"), b"ann")
        reader = self.client(self.n2, username="reader", password="reads")
        self.assertEqual(reader.get("cart:1"), b"apples")
        with self.assertRaises(redis.exceptions.NoPermissionError):
            reader.set("cart:1", "pears")

    def test_redis_clients_change_users_too(self):
        root = self.client(self.n1, username="root", password=self.root[1]["EDDY_PASSWORD"])
        self.assertTrue(root.acl_setuser("bob", enabled=True, passwords=["+first", "+second"], keys=["bob:*"], commands=["+get", "+set"]))
        for node in self.cluster.nodes:
            harness.wait_until(lambda node=node: "bob" in self.client(node, username="root", password=self.root[1]["EDDY_PASSWORD"]).execute_command("ACL USERS"),
                               "all to know bob")
        self.assertTrue(self.client(self.n3, username="bob", password="second").set("bob:1", "x"))
        root.execute_command("ACL SETUSER", "bob", "<second")
        with self.assertRaisesRegex(redis.RedisError, WRONG_PASSWORD):
            self.client(self.n1, username="bob", password="second").ping()
        self.assertEqual(self.client(self.n1, username="bob", password="first").get("bob:1"), b"x")
        with self.assertRaisesRegex(redis.ResponseError, "no command 'nosuch'"):
            root.execute_command("ACL SETUSER", "bob", "+nosuch")
        self.assertEqual(root.acl_deluser("bob", "nobody"), 1)
        with self.assertRaisesRegex(redis.ResponseError, "cannot be removed"):
            root.acl_deluser("default")
        self.assertIn("root at ", self.as_root(self.n2, "settings", "history").stdout.decode())

    def test_a_cluster_client_may_tell_all_nodes_at_once(self):
        roots = [self.client(node, username="root", password=self.root[1]["EDDY_PASSWORD"]) for node in self.cluster.nodes]
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for _ in range(2):
                told = pool.map(lambda root: root.execute_command("ACL SETUSER", "eve", "on", ">one", "~eve:*", "+get"), roots)
                self.assertEqual(list(told), [True] * 3)
            # It has the password once, however often it was given.
            roots[0].execute_command("ACL SETUSER", "eve", "<one")
            with self.assertRaisesRegex(redis.RedisError, WRONG_PASSWORD):
                self.client(self.n1, username="eve", password="one").ping()
            harness.wait_until(lambda: len({self.as_root(node, "user", "list", "--json").stdout for node in self.cluster.nodes}) == 1,
                               "all to know it")
            self.assertIn(1, list(pool.map(lambda root: root.acl_deluser("eve"), roots)))

    def test_a_node_that_is_cut_off_does_not_say_that_a_user_is_as_wanted(self):
        with Cluster(3) as cluster:
            alone = redis.Redis(cluster.nodes[0].address, harness.RESP, socket_timeout=120)
            self.addCleanup(alone.close)
            alone.execute_command("ACL SETUSER", "eve", "off")
            for node in cluster.nodes[1:]:
                node.kill()
            with self.assertRaisesRegex(redis.ResponseError, "majority"):
                alone.execute_command("ACL SETUSER", "eve", "off")

    def test_http_asks_for_a_password(self):
        self.assertEqual(self.curl("/kv/shop/a"), 401)
        self.assertEqual(self.curl("/kv/shop/a", "-u", "ann:guess"), 401)
        self.assertEqual(self.curl("/kv/shop/a", "-u", "ann:secret", "-T", __file__), 204)
        self.assertEqual(self.curl("/kv/other/a", "-u", "ann:secret"), 403)
        self.assertEqual(self.curl("/admin/v1/settings.show", "-u", "ann:secret"), 403)
        self.assertEqual(self.curl("/admin/v1/config.show", "-u", "root:" + self.root[1]["EDDY_PASSWORD"]), 200)
        # Which keys there are is for who may read all of them.
        self.assertEqual(self.curl("/kv/shop/", "-u", "ann:secret"), 200)
        self.assertEqual(self.curl("/kv/other/", "-u", "ann:secret"), 403)
        self.assertEqual(self.curl("/kv/shop/"), 401)
        # Whoever may read the keys of a bucket may follow it, by a call that is no operator's, too.
        self.assertEqual(self.curl("/admin/v1/changes.next?bucket=shop", "-u", "ann:secret"), 200)
        self.assertEqual(self.curl("/admin/v1/changes.next?bucket=other", "-u", "ann:secret"), 403)
        self.assertEqual(self.curl("/changes/other", "-u", "ann:secret"), 403)
        self.assertEqual(self.curl("/changes/other?key=a", "-u", "ann:secret"), 403)
        self.assertEqual(self.curl("/changes/shop"), 401)
        # A drawn password says whose it is.
        self.assertEqual(self.curl("/admin/v1/config.show", "-H", "Authorization: Bearer " + self.root[1]["EDDY_PASSWORD"]), 200)
        for wrong in ("secret", "0" * 64):
            self.assertEqual(self.curl("/kv/shop/a", "-H", "Authorization: Bearer " + wrong), 401)
        for path in ("/livez", "/readyz", "/metrics"):
            self.assertEqual(self.curl(path), 200, path)

    def test_eddyctl_logs_in(self):
        self.assertEqual(self.ctl(self.n1, "get", "k").returncode, REFUSED)
        self.assertEqual(self.ctl(self.n1, "health").returncode, OK)
        ann = {"EDDY_USER": "ann", "EDDY_PASSWORD": "secret"}
        self.assertEqual(self.ctl(self.n1, "put", "k", "v", "--bucket", "shop", environment=ann).returncode, OK)
        self.assertEqual(self.ctl(self.n1, "export", "--bucket", "shop", environment=ann).returncode, OK)
        self.assertNotEqual(self.ctl(self.n1, "export", environment=ann).returncode, OK)
        refused = self.ctl(self.n1, "cluster", "leave", "n3", "--yes", environment=ann)
        self.assertEqual(refused.returncode, REFUSED)
        self.assertIn(b"admin|cluster.plan", refused.stderr)
        self.assertEqual(self.as_root(self.n2, "doctor").returncode, OK)

    def test_no_password_is_shown(self):
        shown = b"".join(self.as_root(self.n1, *words).stdout for words in (
            ("user", "list"), ("user", "list", "--json"), ("settings", "history"), ("settings", "history", "--json"), ("config", "effective")))
        self.assertIn(b"reader", shown)
        self.assertNotIn(b"scrypt", shown)
        self.assertNotRegex(shown, rb"#[0-9a-f]{64}")
        for node in self.cluster.nodes:
            self.assertNotIn("scrypt", node.log())

    def http(self, path, login, body=None):
        ended = subprocess.run(("curl", "-s", "-w", "\n%{http_code}", "-u", login, "-H", "Content-Type: application/json",
                                *(("-d", json.dumps(body)) if body is not None else ()),
                                "http://%s:%d/admin/v1/%s" % (self.n1.address, harness.HTTP, path)), capture_output=True, check=True,
                               text=True, timeout=60)
        text, status = ended.stdout.rsplit("\n", 1)
        return int(status), text

    def test_admin_calls_show_only_the_keys_and_hashes_that_the_rules_allow(self):
        root = self.client(self.n1, username="root", password=self.root[1]["EDDY_PASSWORD"])
        root.execute_command("ACL SETUSER", "watcher", "on", "#" + hashlib.sha256(b"w").hexdigest(), "allkeys", "+@all", "-@dangerous")
        root.execute_command("ACL SETUSER", "tenant", "on", "#" + hashlib.sha256(b"t").hexdigest(), "~cart:*", "~@shop/*", "+@all",
                             "-admin|settings.change")
        pipeline = root.pipeline(transaction=False)
        pipeline.set("patient-smith", "ill")
        for _ in range(20000):
            pipeline.get("patient-smith")
        pipeline.execute()
        everything = "root:" + self.root[1]["EDDY_PASSWORD"]
        self.assertIn("patient-smith", self.http("cluster.doctor", everything)[1])
        self.assertIn("scrypt", self.http("settings.show", everything)[1])
        secret = re.compile("patient-smith|cGF0aWVudC1zbWl0a|scrypt|#[0-9a-f]{64}")
        for call in json.loads(self.http("", everything)[1])["calls"]:
            if call["method"] != "GET":
                continue
            known = {"bucket_base64": "cmVkaXM=", "key_base64": "cGF0aWVudC1zbWl0aA==", "id": "a", "least": 1, "hot_keys": True,
                     "passwords": True}
            arguments = {name: known[name] for name in call["arguments"] if name in known}
            self.assertNotRegex(self.http(call["call"], "tenant:t", arguments)[1], secret, call["call"])
            if call["call"] != "changes.next":
                self.assertNotRegex(self.http(call["call"], "watcher:w", arguments)[1], secret, call["call"])
        for path in ("key.show?bucket=redis&key=cart:1", "siblings.page?bucket=shop", "settings.show", "cluster.doctor"):
            self.assertEqual(self.http(path, "tenant:t")[0], 200, path)
        root.execute_command("ACL SETUSER", "auditor", "on", "#" + hashlib.sha256(b"a").hexdigest(), "allkeys", "+@admin")
        self.addCleanup(root.execute_command, "ACL DELUSER", "auditor")  # other tests need root to be the only administrator
        root.set("cart:1", "apples")
        for call in ("key.show", "key.explain"):
            path = call + "?bucket=redis&key=cart:1"
            harness.wait_until(lambda path=path: "apples" in self.http(path, "tenant:t")[1], "the value")
            self.assertIn("apples", self.http(path + "&values=true", "tenant:t")[1])
            for login, query in (("auditor:a", ""), ("auditor:a", "&values=true"), ("tenant:t", "&values=false")):
                status, text = self.http(path + query, login)
                self.assertEqual((status, "time_ms" in text, "apples" in text), (200, True, False), (call, login, query))
        self.assertEqual(self.http("process.show", "watcher:w")[0], 200)
        doctor = self.ctl(self.n1, "doctor", environment={"EDDY_USER": "watcher", "EDDY_PASSWORD": "w"})
        self.assertEqual(doctor.returncode, OK, doctor)
        self.assertNotIn(b"patient-smith", doctor.stdout)
        with tempfile.TemporaryDirectory() as folder:
            backup = self.ctl(self.n1, "backup", "create", folder + "/b", environment={"EDDY_USER": "tenant", "EDDY_PASSWORD": "t"})
        self.assertIn(b"No permissions to access all keys", backup.stderr + backup.stdout)

    def test_the_history_names_the_user_who_logged_in(self):
        status, text = self.http("settings.change", "root:" + self.root[1]["EDDY_PASSWORD"],
                                 {"changes": [{"name": "bucket/audited", "value": {"r": 1}}], "by": "dave", "wait": True})
        self.assertEqual(status, 200, text)
        made = json.loads(self.http("settings.show", "root:" + self.root[1]["EDDY_PASSWORD"])[1])["made"]
        self.assertRegex(made[-1]["by"], r"^root at 127\.[\d.]+:\d+, through n1$")
        self.assertRegex(made[0]["by"], r"^default at \S+ \(calls itself '.+'\), through n1$")
        self.assertIn("admin call settings.change by root at", self.n1.log())

    def test_dropping_the_default_user_does_not_open_the_cluster(self):
        refused = self.as_root(self.n1, "user", "drop", "default")
        self.assertEqual(refused.returncode, USAGE)
        self.assertEqual(self.ctl(self.n1, "get", "k").returncode, REFUSED)

    def test_nobody_locks_out_everybody_and_the_machine_lets_one_in(self):
        refused = self.as_root(self.n1, "user", "drop", "root")
        self.assertEqual(refused.returncode, USAGE)
        self.assertIn(b"no user could change the settings", refused.stderr)
        self.n3.stop()
        self.n3.environment = {"EDDY_LISTENERS_TRUST_LOCAL": "true"}
        self.n3.restart()
        try:
            self.assertEqual(self.ctl(self.n3, "user", "list").returncode, OK)
            self.assertEqual(self.ctl(self.n1, "user", "list").returncode, REFUSED)
            self.assertIn("trust_local", self.n3.log())
        finally:
            self.n3.stop()
            self.n3.environment = {}
            self.n3.restart()


class WrongPasswordsTest(unittest.TestCase):
    """Each on a node of its own, because wrong passwords make a node put off other logins."""

    def setUp(self):
        self.node = self.enterContext(Cluster(1)).nodes[0]
        for name in ("root", "reader"):
            self.assertEqual(self.node.ctl("user", "set", name, "on", "--new-password").returncode, OK)

    def test_failed_logins_reach_the_log_and_a_metric_without_their_passwords(self):
        def failed():
            with urllib.request.urlopen("http://%s:%d/metrics" % (self.node.address, harness.HTTP), timeout=20) as page:
                return int(re.search(rb"^eddy_logins_failed_total (\d+)", page.read(), re.MULTILINE).group(1))
        before = failed()
        with self.node.resp() as client, self.assertRaises(harness.RespError):
            client.ask("AUTH", "hunter2-as-a-name", "x")
        subprocess.run(("curl", "-s", "-u", "reader:hunter2", "http://%s:%d/kv/shop/a" % (self.node.address, harness.HTTP)),
                       capture_output=True, check=True, timeout=60)
        UsersTest.ctl(self.node, "get", "k", environment={"EDDY_USER": "root", "EDDY_PASSWORD": "hunter2"})
        self.assertGreaterEqual(failed(), before + 3)
        self.assertRegex(self.node.log(), r"failed login as user 'reader' from 127\.")
        self.assertIn("failed login as user 'root'", self.node.log())
        self.assertNotIn("hunter2", self.node.log())

    def test_no_password_reaches_an_error_the_slow_log_or_a_monitor(self):
        with self.node.resp() as client, self.node.resp() as monitor:
            monitor.ask("MONITOR")
            client.ask("CONFIG", "SET", "slowlog-log-slower-than", "0")
            shown = []
            for line in ("AUTH a hunter2 x", "AUHT hunter2", "HELLO 2 AUTH nobody hunter2", "CONFIG SET requirepass hunter2",
                         "CONFIG SET maxmemory 1 masterauth hunter2", "MIGRATE h 1 k 0 1 AUTH2 u hunter2", "ACL SETUSER x <hunter2",
                         "ACL SETUSER x hunter2", "ACL SETUSER x #hunter2", "ACL SETUSER x (+get >hunter2)", "ALC SETUSER x >hunter2",
                         "ACL DRYRUN root AUTH hunter2", "COMMAND GETKEYS AUTH hunter2", "AUTH\thunter2"):
                try:
                    shown.append(client.ask(*(word.replace("\t", " ") for word in line.split(" "))))
                except harness.RespError as error:
                    shown.append(error)
            shown.append(client.ask("SLOWLOG", "GET", "-1"))
            client.ask("ECHO", "the-end")
            while "the-end" not in str(shown[-1]):
                shown.append(monitor.receive())
        self.assertIn("requirepass", str(shown))
        self.assertNotIn("hunter2", str(shown))


class ManyUsersTest(unittest.TestCase):
    def test_ten_thousand_users_log_in_at_every_node_and_after_a_restart(self):
        with Cluster(3) as cluster:
            n1, n2, n3 = cluster.nodes
            rules = "on #%s ~app-%d:* +@all -@dangerous -@admin"
            for first in range(0, 10000, 500):
                changes = [{"name": "user/app-%d" % k, "value": rules % (hashlib.sha256(b"%d" % k).hexdigest(), k)}
                           for k in range(first, first + 500)]
                asked = urllib.request.Request("http://%s:%d/admin/v1/settings.change" % (n1.address, harness.HTTP),
                                               json.dumps({"changes": changes, "wait": True}).encode(),
                                               {"Content-Type": "application/json"})
                with urllib.request.urlopen(asked, timeout=60) as answer:
                    self.assertEqual(answer.status, 200)

            def check(node):
                client = redis.Redis(node.address, harness.RESP, username="app-9999", password="9999", socket_timeout=20)
                self.addCleanup(client.close)
                self.assertTrue(client.set("app-9999:1", "x"))
                with self.assertRaises(redis.exceptions.NoPermissionError):
                    client.get("app-1:1")

            for node in cluster.nodes:
                harness.wait_until(lambda node=node: b"app-9999 " in node.ctl("user", "list").stdout, "the users to arrive")
                check(node)
            for node in cluster.nodes:
                node.kill()
            for node in cluster.nodes:
                node.start()
            for node in cluster.nodes:
                node.wait_ready()
                check(node)
            self.assertEqual(n2.ctl("user", "set", "app-7", "off").returncode, OK)

            def is_off():
                with redis.Redis(n3.address, harness.RESP, username="app-7", password="7", socket_timeout=20) as client:
                    try:
                        return not client.ping()
                    except redis.RedisError as error:
                        return WRONG_PASSWORD in str(error)

            harness.wait_until(is_off, "the change to arrive")


if __name__ == "__main__":
    unittest.main(verbosity=2)
