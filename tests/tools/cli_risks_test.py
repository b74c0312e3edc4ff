"""The rule of docs/operate/eddyctl.md: whatever can delete data or widen access shows what would be lost, and asks.

A new command, bucket property or admin call fails this test until it is entered in one of the tables below."""

import json
import os
import pty
import re
import subprocess
import unittest
import urllib.request

from cli_case import EDDYCTL, OK, REFUSED, USAGE, CliTest, Cluster, wait_until

COMMANDS = {
    "asks": "bucket create, bucket set, bucket defaults, bucket drop, user set, import, backup prune, cluster commit, "
            "backup restore, backup abandon, cluster force-layout, cluster bootstrap, region add, region remove, region rename, "
            "cluster cancel, cluster accept-loss, region accept-loss, region promote, compact, settings set, table set, upgrade finish",
    "is staged until cluster commit asks, unless it has --yes": "cluster join, cluster leave, cluster replace, cluster set-weight, "
                                                                "cluster set-zone",
    "changes only the keys, users or files that it names": "put, del, command, txn, user drop, cert rotate, debug bundle, user key add, "
                                                           "user key remove, table import, table export, backup pin, backup unpin",
    "runs unattended, and removes only the backups that its retention flags leave out": "backup run",
    "writes only its own test keys": "bench",
    "needs a node that was started for tests, or starts its own": "faults set, chaos, demo",
    "harmless": "get, keys, watch, status, health, ring, members, cluster plan, cluster clear, cluster wait, region list, transfers, "
                "doctor, top, slow, trace, bucket list, settings show, settings diff, settings history, history, user list, cert ca, "
                "cert node, cert client, config, debug, config describe, config effective, config check, log-level, repair, "
                "repair status, compact status, hints, hints wait, wait, tasks, tasks list, tasks wait, tasks cancel, explain, "
                "siblings top, export, backup create, backup list, backup verify, backup keygen, inspect, faults show, shell, completion, "
                "man, version, help, table list, table show, table get, table query, table reindex, table tail, user key list, "
                "leader list, leader move, leader avoid, leader reset, upgrade status, upgrade hold, rows, find, index repair",
}
PROPERTIES = {
    "asks if stored keys are affected": "bytes_max, conflict, eviction, n, regions",
    "asks before it is set to false": "point_in_time",
    "is refused while the bucket has keys": "consistency",
    "converts keys without changing them, and is otherwise refused while the bucket has keys": "log, log_databases",
    "applies only to later writes": "ttl_ms, durability, w, pw, w_regions, w_zones, sloppy, siblings_max, closed, indexes",
    "harmless": "r, pr, staleness, home, failover, reap_minutes, metadata",
}
# An API cannot ask, so each dangerous call has a preview, which eddyctl shows. Calls that accept GET change nothing.
ADMIN_CALLS = {
    "has the argument plan": "cluster.cancel, settings.change, upgrade.finish",
    "is previewed by cluster.plan": "cluster.commit, cluster.force, cluster.order",
    "is refused by a node that belongs to a cluster": "cluster.found",
    "changes no stored data, and is refused by a node that holds the vote": "region.promote",
    "needs a node that was started for tests": "fault.set",
    "deletes history only with purge, which undo.show previews": "compact.start",
    "harmless": "backup.record, cluster.clear, "
                "cluster.stage, log.level, repair.start, tasks.cancel, undo.save, upgrade.hold",
}


def declared(table):
    return {name for names in table.values() for name in names.split(", ")}


class DeclarationTest(CliTest):
    def help(self, command):
        return self.ctl("help", *command.split()).decode()

    def commands(self, path=""):
        text = self.help(path)
        parts = re.findall(r"^  ([a-z][a-z-]*)", "".join(re.findall(r"commands:\n((?:  .*\n)+)", text)), re.MULTILINE)
        if path and not re.search(r"^Usage: .* SUBCOMMAND$", text, re.MULTILINE):
            yield path
        for part in parts:
            yield from self.commands(f"{path} {part}".strip())

    def test_every_command_is_declared(self):
        self.assertEqual(set(self.commands()), declared(COMMANDS))
        for command in COMMANDS["asks"].split(", "):
            self.assertIn("--yes", self.help(command), command)

    def test_every_bucket_property_is_declared(self):
        described = self.ctl("config", "describe", "bucket").decode()
        self.assertEqual(set(re.findall(r"^bucket\.(\w+)$", described, re.MULTILINE)), declared(PROPERTIES))

    def test_every_admin_call_that_changes_something_is_declared(self):
        with urllib.request.urlopen(f"http://{self.node.address}:7480/admin/v1/", timeout=60) as response:
            calls = json.load(response)["calls"]
        self.assertEqual({call["call"] for call in calls if call["method"] != "GET"}, declared(ADMIN_CALLS))


class RiskCase(CliTest):
    def assert_asks(self, words, *losses, **options):
        """It shows the losses, and changes nothing."""
        before = self.ctl_json("settings", "show", **options)["version"]
        ended = self.run_ctl(*words, **options)
        self.assertEqual(ended.returncode, USAGE, ended)
        for text in ("--yes", *losses):
            self.assertRegex(ended.stderr.decode(), text)
        self.assertEqual(self.ctl_json("settings", "show", **options)["version"], before)

    def answer(self, answer, *words, environment=None):
        """Runs eddyctl on a terminal."""
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        os.write(ours, answer)
        return subprocess.run([EDDYCTL, "--node", self.node.address, *words], stdin=theirs, capture_output=True, timeout=60,
                              env={**os.environ, **(environment or {})})

    def assert_needs_consent(self, words, loss, **options):
        """It shows the loss. A terminal can decline the change, and a script makes it only with --yes."""
        before = self.ctl_json("settings", "show", **options)["version"]
        declined = self.answer(b"n\n", *words, **options)
        self.assertEqual(declined.returncode, REFUSED, declined)
        self.assertRegex(declined.stderr.decode(), loss)
        self.assert_asks(words, loss, **options)
        self.assertEqual(self.ctl_json("settings", "show", **options)["version"], before)
        self.ctl(*words, "--yes", **options)
        self.assertGreater(self.ctl_json("settings", "show", **options)["version"], before)

    def properties(self, bucket):
        return next((each["properties"] for each in self.ctl_json("bucket", "list")["buckets"] if each["name"] == bucket), None)


class BucketTest(RiskCase):
    def test_a_size_limit_asks_if_it_evicts_or_lacks_its_unit(self):
        with self.node.resp() as redis:
            redis.ask("SELECT", 3)
            redis.ask("MSET", *(word for i in range(200) for word in (f"order:{i}", "paid")))
            loss = r"'redis:3' holds 200 keys \([\d.]+ KiB\): a limit of 10 B deletes about 200 keys"
            self.assertRegex(self.ctl("bucket", "create", "redis:3", "bytes_max=10", "--plan").decode(), loss)
            self.assert_asks(("bucket", "create", "redis:3", "bytes_max=10"), loss)
            self.ctl("bucket", "set", "redis:3", "bytes_max=1.5GiB")
            self.assertEqual(self.properties("redis:3"), {"bytes_max": "1536MiB"})
            self.assert_asks(("bucket", "create", "redis", "bytes_max=10"), "add a unit")
            self.ctl("bucket", "create", "redis", "bytes_max=10B")
            self.assertEqual(redis.ask("DBSIZE"), 200)
            self.assert_needs_consent(("bucket", "set", "redis:3", "bytes_max="), loss)
            wait_until(lambda: redis.ask("DBSIZE") == 0, "the keys to be evicted")

    def test_last_writer_wins_asks_only_if_there_are_siblings(self):
        with self.node.resp() as redis:
            for bucket, value in (("single", "a"), ("carts", "a"), ("carts", "bc")):
                redis.ask("EDDY.PUT", bucket, "ann", value)
        self.ctl("bucket", "set", "single", "conflict=lww")
        for words in (("set", "carts"), ("defaults",)):
            self.assert_needs_consent(("bucket", *words, "conflict=lww"), r"'carts' holds 1 key \(3 B\), 1 of them with siblings")
            self.ctl("bucket", *words, "conflict=")

    def test_ending_a_history_asks_even_if_it_is_inherited(self):
        self.ctl("put", "ann", "apples", "--bucket", "heir")
        wait_until(lambda: self.run_ctl("bucket", "defaults", "point_in_time=true").returncode == OK, "the node's format")
        self.assert_needs_consent(("bucket", "set", "heir", "point_in_time=false"), "an earlier time")
        self.assert_needs_consent(("bucket", "defaults", "point_in_time="), "an earlier time")
        self.node.dynamodb("CreateTable", {
            "TableName": "orders", "BillingMode": "PAY_PER_REQUEST", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}]})
        self.ctl("table", "set", "orders", "point_in_time=true")
        self.assert_needs_consent(("table", "set", "orders", "point_in_time=false"), "an earlier time")
        self.node.dynamodb("DeleteTable", {"TableName": "orders"})

    def test_drop_shows_the_keys_and_an_answer_of_no_is_a_failure(self):
        self.ctl("put", "ann", "apples", "--bucket", "dropped")
        self.assert_asks(("bucket", "drop", "dropped"), r"1 key \(6 B\)")
        for answer, code, keys in ((b"n\n", REFUSED, b"ann\n"), (b"y\n", OK, b"")):
            ended = self.answer(answer, "bucket", "drop", "dropped")
            self.assertEqual((ended.returncode, self.ctl("keys", "--bucket", "dropped")), (code, keys), ended)


class ClusterTest(RiskCase):
    def test_fewer_replicas_and_a_lost_member_show_their_keys(self):
        with Cluster(3) as cluster:
            node = cluster.nodes[0]
            node.put_new({f"key{i}": "0123456789" for i in range(300)}, "W", "3")
            self.assert_asks(("bucket", "set", "default", "n=1"), r"holds 300 keys \(2.9 KiB\): n=1", node=node.address)
            leave = ("cluster", "leave", "n3", "--force", "--plan")
            self.assertNotIn(b"loses about", self.ctl(*leave, node=node.address))
            self.ctl("bucket", "create", "single", "n=1", node=node.address)
            wait_until(lambda: all("bucket/single" in each.admin("settings.show")["values"] for each in cluster.nodes), "the bucket")
            with node.resp() as redis:
                for i in range(300):
                    redis.ask("EDDY.PUT", "single", f"key{i}", "0123456789")
            self.assertRegex(self.ctl(*leave, node=node.address), rb"Bucket 'single' loses about (9\d|10\d) keys \(")


class UserTest(RiskCase):
    def test_access_without_a_password_asks_once_the_cluster_needs_a_login(self):
        self.ctl("put", "card", "4711")
        self.ctl("user", "set", "guest", "on", "nopass", "~public:*", "+get")
        password = self.ctl_json("user", "set", "admin", "on", "allkeys", "allcommands", "--new-password")["password"]
        admin = {"environment": {"EDDY_USER": "admin", "EDDY_PASSWORD": password}}
        self.ctl("user", "set", "default", "off", **admin)
        for rules in (("guest", "allkeys"), ("admin", "nopass"), ("default", "on")):
            self.assert_needs_consent(("user", "set", *rules), r"without a password.* holds 1 key \(4 B\)", **admin)
        self.ctl("user", "set", "default", "off", **admin)
        self.ctl("user", "set", "guest", "-get", **admin)
        self.ctl("user", "set", "app", "on", "allkeys", "+@all", "--new-password", **admin)

        backups = os.path.join(self.folder, "backups")
        self.ctl("backup", "create", backups, **admin)
        self.ctl("user", "drop", "app", **admin)
        self.assert_needs_consent(("backup", "restore", backups, "--add-settings"), "gives access to user 'app'", **admin)
        self.ctl("backup", "restore", backups, "--add-settings", "--yes", **admin)

        login = ("--user", "admin", "--password-file", self.folder_file("password", password.encode()))
        self.assertEqual(self.paste(self.run_ctl("bucket", "set", "new", "r=1", *login).stderr), OK)
        self.ctl("user", "set", "default", "on", "--yes", **admin)


class AdviceTest(RiskCase):
    def test_every_proposed_command_succeeds_and_loses_nothing(self):
        self.ctl("put", "ann", "apples", "--bucket", "carts")
        self.ctl("bucket", "create", "carts", "r=1")
        self.ctl("user", "set", "admin", "on", "allkeys", "allcommands", "--new-password")
        for words in (("bucket", "create", "carts", "w=1"), ("bucket", "set", "unheard-of", "r=1"),
                      ("bucket", "set", "carts", "consistency=linearizable"), ("bucket", "defaults", "consistency=linearizable"),
                      ("cert", "node", "n1", "--dir", os.path.join(self.folder, "no ca"))):
            with self.subTest(words=words):
                refused = self.run_ctl(*words)
                self.assertNotEqual(refused.returncode, OK)
                self.assertNotRegex(refused.stderr, b"drop|--yes")
                self.assertTrue(self.proposed(refused.stderr), refused)
                for command in self.proposed(refused.stderr):
                    self.assertEqual(self.type(command), OK, command)
                self.assertEqual(self.ctl("get", "ann", "--bucket", "carts"), b"apples")
        self.assertEqual((self.properties("carts"), self.properties("unheard-of")), ({"r": 1, "w": 1}, {"r": 1}))

    def test_a_mistaken_word_gets_the_command_that_was_meant(self):
        for words, advice in ((("set", "k", "v"), "did you mean put?"), (("cluster", "status"), " status?"),
                              (("bucket", "delete", "x"), "did you mean bucket drop?"), (("restore",), "did you mean backup restore?"),
                              (("bucket", "defaults", "byts_max="), "did you mean 'bytes_max'?"),
                              (("cert", "node", "n1", "--host", "10.0.0.7:7400"), "leave out any port")):
            ended = self.run_ctl(*words)
            self.assertEqual(ended.returncode, USAGE, ended)
            self.assertIn(advice, ended.stderr.decode())
        for port in (7379, 7480):
            self.assertIn(b"native port, 7400", self.run_ctl("get", "k", node=f"{self.node.address}:{port}").stderr)


class ExitCodeTest(RiskCase):
    def test_a_rule_with_a_dash_is_applied_in_its_place(self):
        self.ctl("user", "set", "app", "on", "allkeys", "+@all", "-hdel", "-object", "-q", "-@set", "+sadd")
        self.ctl("--node", self.node.address, "user", "set", "app", "on", "--", "-@admin", node=False)
        (rules,) = (user["rules"] for user in self.ctl_json("user", "list")["users"] if user["name"] == "app")
        self.assertIn("+@all -hdel -object -@set +sadd -@admin", rules)

    def test_help_and_version_do_not_pass_for_a_command(self):
        for words in (("put", "k", "-hello"), ("put", "k", "v", "-h"), ("-h", "localhost", "put", "k", "v"),
                      ("put", "k", "v", "--version"), ("del", "k", "-qh")):
            self.ctl(*words, code=USAGE)
        for words in (("put", "-h"), ("put", "k", "--help"), ("-h",)):
            self.assertIn(b"Usage:", self.ctl(*words))
        self.ctl("--node", self.node.address, "put", "k", "--", "-hello", node=False)
        self.assertEqual(self.ctl("get", "k"), b"-hello")


if __name__ == "__main__":
    unittest.main(verbosity=2)
