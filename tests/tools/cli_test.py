"""eddyctl as scripts and people use it, against one real node in a temporary folder: every verb, every exit code, every
kind of bad input with the exact words that it is answered with."""

import base64
import json
import os
import pty
import random
import subprocess
import unittest

from cli_case import (BINARY, EDDYCTL, FAILED, NOT_FOUND, OK, PARTIAL, REFUSED, SIBLINGS, UNAVAILABLE, UNHEALTHY, USAGE, CliTest,
                      wait_until)


class KeysTest(CliTest):
    def test_a_value_is_printed_as_it_was_given(self):
        for value in ("hello", "", "ends with a newline\n", "grüß dich"):
            self.ctl("put", self.key(), value)
            self.assertEqual(self.ctl("get", self.key()), value.encode())

    def test_on_a_terminal_a_value_ends_with_a_newline(self):
        self.ctl("put", self.key(), "hello")
        ours, theirs = pty.openpty()
        subprocess.run([EDDYCTL, "get", self.key(), "--node", self.node.address], stdout=theirs, check=True)
        os.close(theirs)
        self.assertEqual(os.read(ours, 100), b"hello\r\n")
        os.close(ours)

    def test_values_come_from_standard_input_and_from_files(self):
        for words in (["put", self.key()], ["put", self.key(), "-"]):
            self.ctl(*words, stdin=BINARY)
            self.assertEqual(self.ctl("get", self.key()), BINARY)
            self.ctl("del", self.key())
        self.ctl("put", self.key(), "--file", self.folder_file("value", BINARY))
        self.assertEqual(self.ctl("get", self.key()), BINARY)

    def test_a_value_that_begins_with_a_dash_goes_behind_two(self):
        self.ctl("put", "--node", self.node.address, "--", self.key(), "-5", node=False)
        self.assertEqual(self.ctl("get", self.key()), b"-5")

    def test_a_key_may_be_named_like_a_verb(self):
        self.ctl("put", "get", "put")
        self.assertEqual(self.ctl("get", "get"), b"put")

    def test_buckets_are_apart(self):
        self.ctl("put", self.key(), "here", "--bucket", "a")
        self.ctl("put", self.key(), "there", "--bucket", "b")
        self.assertEqual(self.ctl("get", self.key(), "--bucket", "a"), b"here")
        self.ctl("get", self.key(), code=NOT_FOUND)

    def test_a_put_replaces_and_a_delete_deletes(self):
        self.ctl("put", self.key(), "old")
        self.ctl("put", self.key(), "new")
        self.assertEqual(self.ctl("get", self.key()), b"new")
        self.ctl("del", self.key())
        self.ctl("get", self.key(), code=NOT_FOUND)

    def test_deleting_nothing_is_done(self):
        self.ctl("del", self.key())

    def test_nothing_there(self):
        self.assert_error(["get", "nobody"], NOT_FOUND, "eddyctl: nothing is stored under 'nobody' in bucket 'default'\n")

    def test_siblings_are_shown_and_settled(self):
        self.ctl("put", self.key(), "mine", "--blind")
        self.ctl("put", self.key(), "yours", "--blind")
        self.assert_error(
            ["get", self.key()], SIBLINGS,
            "eddyctl: '%s' has 2 siblings, written concurrently\n"
            "See them with --all (--no-values: only their sizes); resolve them with a put, "
            "which replaces them all\n" % self.key())
        shown = self.ctl("get", self.key(), "--all").decode()
        self.assertRegex(shown, r"^2 siblings, ")
        self.assertRegex(shown, r"dot [0-9a-f]{32}:\d+  time \d{4}-\d\d-\d\dT\S+Z  4 bytes\nmine\n")
        self.assertIn("\nyours\n", shown)
        ended = self.run_ctl("put", self.key(), "ours")
        self.assertEqual((ended.returncode, ended.stderr), (OK, b"replacing 2 siblings\n"))
        self.assertEqual(self.ctl("get", self.key()), b"ours")

    def test_a_context_replaces_exactly_what_it_saw(self):
        self.ctl("put", self.key(), "first")
        ended = self.run_ctl("get", self.key(), "--show-context")
        self.assertEqual(ended.stdout, b"first")
        word, token = ended.stderr.decode().split()
        self.assertEqual(word, "context")
        self.ctl("put", self.key(), "second")
        self.ctl("put", self.key(), "third", "--context", token)
        self.assertEqual({sibling["value"] for sibling in self.ctl_json("get", self.key(), "--all")["siblings"]},
                         {"second", "third"})

    def test_a_put_shows_the_context_of_what_it_wrote(self):
        token = self.ctl("put", self.key(), "first", "--show-context").decode().strip()
        self.ctl("put", self.key(), "second", "--context", token)
        self.assertEqual(self.ctl("get", self.key()), b"second")

    def test_a_delete_with_an_old_context_leaves_what_came_later(self):
        token = self.ctl("put", self.key(), "first", "--show-context").decode().strip()
        self.ctl("put", self.key(), "second")
        self.ctl("del", self.key(), "--context", token)
        self.assertEqual(self.ctl("get", self.key()), b"second")

    def test_a_context_of_another_key_is_refused(self):
        token = self.ctl("put", self.key(), "value", "--show-context").decode().strip()
        self.ctl("put", "another", "value", "--context", token, code=USAGE)
        self.ctl("put", self.key(), "value", "--context", "no!context", code=USAGE)

    def test_a_value_expires(self):
        self.ctl("put", self.key(), "value", "--ttl", "1h")
        self.assertEqual(self.ctl("get", self.key()), b"value")
        self.ctl("put", self.key(), "value", "--ttl", "1ms")
        wait_until(lambda: self.run_ctl("get", self.key()).returncode == NOT_FOUND, "the value to expire")

    def test_json(self):
        put = self.ctl_json("put", self.key(), "value")
        self.assertEqual((put["bucket"], put["key"]), ("default", self.key()))
        got = self.ctl_json("get", self.key())
        self.assertEqual(got["value"], "value")
        self.assertEqual(got["context"], put["context"])
        self.assertEqual([sibling["bytes"] for sibling in got["siblings"]], [5])
        self.ctl("put", self.key(), stdin=b"\xff")
        self.assertEqual(base64.b64decode(self.ctl_json("get", self.key())["value_base64"]), b"\xff")
        self.ctl_json("del", self.key())
        error = self.ctl_json("get", self.key(), code=NOT_FOUND)["error"]
        self.assertEqual((error["code"], error["exit_code"]), ("not-found", NOT_FOUND))

    def test_quorums_that_cannot_be_met(self):
        self.ctl("put", self.key(), "value")
        ended = self.run_ctl("get", self.key(), "-r", "4")
        self.assertEqual((ended.returncode, ended.stdout), (USAGE, b""))
        ended = self.run_ctl("put", self.key(), "value", "-w", "2")
        self.assertIn(ended.returncode, (USAGE, UNAVAILABLE))
        self.assertEqual(self.ctl("get", self.key()), b"value")

    def test_a_value_over_the_limit(self):
        self.assert_error(["put", self.key()], USAGE,
                          "eddyctl: standard input has more than 16777216 bytes; a value has at most 16777216\n",
                          stdin=bytes(16 * 1024 * 1024 + 1))
        largest = random.Random(1).randbytes(16 * 1024 * 1024)
        self.ctl("put", self.key(), "--timeout", "60s", stdin=largest)
        self.assertEqual(self.ctl("get", self.key(), "--timeout", "60s"), largest)

    def test_a_key_over_the_limit(self):
        self.ctl("put", "k" * 65536, "value")
        self.assertEqual(self.ctl("get", "k" * 65536), b"value")
        self.assert_error(["get", "k" * 65537], USAGE, "eddyctl: the key has 65537 bytes; at most 65536 are allowed\n")

    def test_an_answer_that_cannot_be_written(self):
        self.ctl("put", self.key(), "value")
        with open("/dev/full", "wb") as full:
            ended = subprocess.run([EDDYCTL, "get", self.key(), "--node", self.node.address], stdout=full,
                                   stderr=subprocess.PIPE)
        self.assertEqual(ended.returncode, FAILED)
        self.assertIn(b"cannot write the output", ended.stderr)


class ClusterTest(CliTest):
    def test_status(self):
        shown = self.ctl("status").decode()
        self.assertTrue(shown.startswith("WORKING, with nothing to spare: the only node is ready"), shown)
        self.assertRegex(shown, r"\nn1 +ready +%s +7400 7379 7480 - " % self.node.address)
        status = self.ctl_json("status")
        self.assertEqual((status["cluster"], status["verdict"], status["failures_tolerated"]), ("test", "degraded", 0))
        (node,) = status["nodes"]
        self.assertEqual((node["name"], node["state"], node["ready"]), ("n1", "ready", True))
        self.assertEqual(node["doors"], {"host": self.node.address, "native": 7400, "peer": 0, "resp": 7379, "http": 7480})
        self.assertEqual(node["partitions_owned"], status["partitions"])

    def test_health(self):
        self.ctl("health")
        self.assertEqual(self.ctl_json("health"), {"name": "n1", "ready": True})

    def test_ring(self):
        # The slot is that of Redis Cluster: {hash tags} count, buckets do not.
        ring = self.ctl_json("ring", "{user}:1")
        self.assertEqual(ring["slot"], 5474)
        self.assertEqual(ring["preference_list"], ["n1"])
        self.assertEqual(self.ctl_json("ring", "user", "--bucket", "b")["slot"], 5474)
        self.assertIn("replica   n1  %s:7400" % self.node.address, self.ctl("ring", "key").decode())

    def test_ring_of_all_partitions(self):
        ring = self.ctl_json("ring")
        (layout,) = ring["layouts"]
        self.assertEqual((layout["version"], ring["reading"]), (1, 1))
        self.assertEqual([each["partition"] for each in layout["partitions"]], list(range(ring["partitions"])))
        self.assertEqual([owner["node"] for owner in layout["partitions"][5]["owners"]], ["n1"])
        (one,) = self.ctl_json("ring", "--partition", "5")["layouts"]
        self.assertEqual(one["partitions"], [layout["partitions"][5]])
        self.assertEqual(self.ctl("ring", "--partition", "5").decode().split("\n")[0].split(),
                         ["partition", "layout", "1", "(used", "for", "reads)"])
        for words, text in ((["ring", "--partition", str(ring["partitions"])], b"partition must be an integer within 0 to"),
                            (["ring", "key", "--partition", "5"], b"--partition")):
            with self.subTest(words=words):
                ended = self.run_ctl(*words)
                self.assertEqual((ended.returncode, ended.stdout), (USAGE, b""), ended)
                self.assertIn(text, ended.stderr)

    def test_the_node_may_come_from_the_environment(self):
        self.ctl("health", node=False, environment={"EDDY_NODE": self.node.address})

    def test_the_next_node_is_tried(self):
        self.ctl("put", self.key(), "value", node="127.0.0.1:1,%s" % self.node.address)

    def test_nobody_there(self):
        for verb in (["get", "key"], ["put", "key", "value"], ["status"], ["import", "/dev/null"], ["ring", "key"]):
            ended = self.run_ctl(*verb, "--timeout", "500ms", node="127.0.0.1:1")
            self.assertEqual((ended.returncode, ended.stdout), (UNAVAILABLE, b""), ended)
            self.assertIn(b"127.0.0.1:1", ended.stderr)
        self.ctl("health", "--timeout", "500ms", node="127.0.0.1:1", code=UNHEALTHY)

    def test_another_cluster(self):
        for verb in (["get", "key"], ["put", "key", "value"], ["status"], ["import", "/dev/null"]):
            ended = self.run_ctl(*verb, "--cluster", "other")
            self.assertEqual((ended.returncode, ended.stdout), (REFUSED, b""), ended)
            self.assertIn(b"other", ended.stderr)

    def test_a_door_of_another_kind(self):
        ended = self.run_ctl("get", "key", "--timeout", "1s", node=self.node.address + ":7379")
        self.assertEqual(ended.stdout, b"")
        self.assertNotEqual(ended.returncode, OK)
        self.assertTrue(ended.stderr.startswith(b"eddyctl: "))


class CommandLineTest(CliTest):
    def test_what_is_wrong_is_named(self):
        see = "\nSee: eddyctl help\n"
        for words, text in (
            ([], "no command given: try eddyctl status" + see),
            (["gte", "key"], "unknown command 'gte'; did you mean get?" + see),
            (["frobnicate"], "unknown command 'frobnicate'" + see),
            (["help", "stauts"], "unknown command 'stauts'; did you mean status?" + see),
            (["get"], "KEY is required\nSee: eddyctl help get\n"),
            (["get", "key", "--bukcet", "b"], "unknown option '--bukcet'; did you mean --bucket?\nSee: eddyctl help get\n"),
            (["get", "key", "--clutser=x"], "unknown option '--clutser'; did you mean --cluster?\nSee: eddyctl help get\n"),
            (["put", "key", "two", "words"],
             "unexpected argument 'words' for put: put quotes around a value with spaces\nSee: eddyctl help put\n"),
            (["put", "key", "-x"],
             "unknown option '-x' (a value that begins with - goes after --)\nSee: eddyctl help put\n"),
            (["get", "key", "--timeout", "5"],
             "--timeout: '5' is not a duration: write a whole number and a unit, such as 250ms, 5s, 2m, 3h or 7d"
             "\nSee: eddyctl help get\n"),
        ):
            with self.subTest(words=words):
                self.assert_error(words, USAGE, "eddyctl: " + text, node=False)

    def test_bad_figures(self):
        for words in (["get", "key", "-r", "256"], ["get", "key", "-r", "two"], ["get", "key", "-r", "-1"],
                      ["ring", "key", "-n", "0"], ["import", "-", "--window", "0"], ["bench", "--depth", "0"],
                      ["bench", "--listener", "front"], ["put", "key", "v", "--ttl", "1y"]):
            with self.subTest(words=words):
                ended = self.run_ctl(*words, node=False)
                self.assertEqual((ended.returncode, ended.stdout), (USAGE, b""), ended)
                self.assertTrue(ended.stderr.startswith(b"eddyctl: "), ended.stderr)

    def test_bad_nodes(self):
        for node in ("", "host:port", "host:0", "host:65536", ":7400", "[::1", "a b"):
            with self.subTest(node=node):
                ended = self.run_ctl("get", "key", "--node", node, "--timeout", "1s", node=False)
                self.assertEqual((ended.returncode, ended.stdout), (USAGE, b""), ended)

    def test_an_empty_key_or_bucket(self):
        self.ctl("get", "", code=USAGE)
        self.ctl("put", "", "value", code=USAGE)
        self.ctl("get", "key", "--bucket", "", code=USAGE)

    def test_a_context_and_none(self):
        self.assert_error(["del", "key", "--context", "x", "--blind"], USAGE,
                          "eddyctl: --context and --blind: give one of them\n")

    def test_a_value_and_a_file(self):
        self.assert_error(["put", "key", "value", "--file", "f"], USAGE, "eddyctl: a value and --file: give one of them\n")

    def test_a_file_that_is_not_there(self):
        self.assert_error(["put", "key", "--file", "/nowhere"], FAILED,
                          "eddyctl: cannot open /nowhere: No such file or directory\n")

    def test_errors_in_json(self):
        error = json.loads(self.ctl("gte", "--json", code=USAGE, node=False))["error"]
        self.assertEqual((error["code"], error["exit_code"]), ("invalid-argument", USAGE))

    def test_help_and_version(self):
        for words in (["help"], ["--help"], ["-h"]):
            shown = self.ctl(*words, node=False).decode()
            for verb in ("put", "get", "del", "status", "health", "ring", "import", "export", "bench", "Exit codes"):
                self.assertIn(verb, shown)
        for words in (["help", "put"], ["put", "--help"]):
            self.assertIn("--context", self.ctl(*words, node=False).decode())
        for words in (["version"], ["--version"]):
            self.assertRegex(self.ctl(*words, node=False).decode(), r"^eddyctl \d+\.\d+\.\d+(\+[0-9a-f]{7,})? \(native protocol \d+\)\n$")
        self.assertIn("protocol", json.loads(self.ctl("version", "--json", node=False)))


class ImportTest(CliTest):
    def lines(self, *entries):
        return b"".join(json.dumps(entry).encode() + b"\n" for entry in entries)

    def test_what_is_imported_is_there_byte_for_byte(self):
        key = self.key()
        entries = [{"bucket": "a", "key": "%s:%d" % (key, i), "value": "value %d" % i} for i in range(2000)]
        entries.append({"key": key, "value_base64": base64.b64encode(BINARY).decode()})
        ended = self.run_ctl("import", self.folder_file("lines", self.lines(*entries)), "--bucket", "b")
        self.assertEqual(ended.returncode, OK, ended)
        self.assertRegex(ended.stdout.decode(), r"^2,001 stored, 0 failed in \d+\.\d{3} s \([\d,]+/s\)\n$")
        self.assertEqual(ended.stderr, b"")
        for i in (0, 1999):
            self.assertEqual(self.ctl("get", "%s:%d" % (key, i), "--bucket", "a"), b"value %d" % i)
        self.assertEqual(self.ctl("get", key, "--bucket", "b"), BINARY)

    def test_again_changes_nothing(self):
        line = self.lines({"key": self.key(), "value": "v"})
        for _ in range(2):
            self.ctl("import", "-", stdin=line)
        self.assertEqual(self.ctl("get", self.key()), b"v")

    def test_the_last_line_of_a_key_wins(self):
        self.ctl("import", "-", stdin=self.lines(*({"key": self.key(), "value": str(i)} for i in range(50))))
        self.assertEqual(self.ctl("get", self.key()), b"49")

    def test_siblings_and_expiry_are_kept(self):
        self.ctl("import", "-", stdin=self.lines({"key": self.key(), "siblings": [
            {"value": "a", "expires_at_ms": 4102444800000}, {"value": "b"}]}))
        siblings = self.ctl_json("get", self.key(), "--all")["siblings"]
        self.assertEqual({(sibling["value"], sibling.get("expires_at_ms")) for sibling in siblings},
                         {("a", 4102444800000), ("b", None)})

    def test_lines_that_fail_are_named_and_kept(self):
        errors = os.path.join(self.folder, "errors")
        bad = b'{"key":"x","vlaue":""}\n'
        source = self.folder_file("lines", self.lines({"key": self.key(), "value": "1"}) + bad + b"\n" +
                                  self.lines({"key": self.key() + "2", "value": "2"}))
        ended = self.run_ctl("import", source, "--errors", errors)
        self.assertEqual(ended.returncode, PARTIAL)
        self.assertEqual(ended.stderr.decode(),
                         "line 2: invalid-argument: unknown member 'vlaue'; did you mean \"value\"?\n"
                         "The lines that failed are in %s. Fix them and run: eddyctl import %s --node %s\n"
                         % (errors, errors, self.node.address))
        self.assertRegex(ended.stdout, rb"^2 stored, 1 failed in ")
        with open(errors, "rb") as file:
            self.assertEqual(file.read(), bad)
        self.assertEqual(self.ctl("get", self.key() + "2"), b"2")

    def test_without_an_errors_file_the_way_on_is_shown(self):
        source = self.folder_file("lines", self.lines({"key": self.key(), "value": "1"}) + b"oops\n" +
                                  self.lines({"key": self.key(), "value": "3"}))
        ended = self.run_ctl("import", source)
        self.assertEqual(ended.returncode, PARTIAL)
        self.assertIn("To continue from the first line that failed: eddyctl import %s --node %s --continue-from 2\n"
                      % (source, self.node.address),
                      ended.stderr.decode())
        self.assertEqual(self.ctl_json("import", source, code=PARTIAL)["continue_from"], 2)

    def test_going_on_skips_the_lines_before(self):
        source = self.folder_file("lines", b"oops\noops\n" + self.lines({"key": self.key(), "value": "v"}))
        self.assertRegex(self.ctl("import", source, "--continue-from", "3"), rb"^1 stored, 0 failed")

    def test_a_slow_writer_does_not_hold_up_what_is_there(self):
        with subprocess.Popen([EDDYCTL, "import", "-", "--node", self.node.address], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as process:
            process.stdin.write(self.lines({"key": self.key(), "value": "v"}))
            process.stdin.flush()
            wait_until(lambda: self.run_ctl("get", self.key()).returncode == OK, "the line to be stored while more might come")
            process.stdin.close()
            self.assertEqual(process.wait(30), OK)

    def test_ctrl_c_ends_with_a_report(self):
        lines = self.folder_file("lines", self.lines(*({"key": str(i), "value": "v"} for i in range(20000))))
        with subprocess.Popen([EDDYCTL, "import", lines, "--rate", "100", "--node", self.node.address],
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
            wait_until(lambda: self.run_ctl("get", "0").returncode == OK, "the import to begin")
            process.send_signal(2)
            shown, errors = process.communicate(timeout=30)
            self.assertEqual(process.returncode, 130)
        stored = int(shown.split()[0].replace(b",", b""))
        self.assertIn(b"--continue-from %d\n" % (stored + 1), errors)
        self.ctl("get", str(stored - 1))
        self.ctl("get", str(stored + 1), code=NOT_FOUND)

    def test_errors_are_not_written_over_what_is_read(self):
        source = self.folder_file("lines", self.lines({"key": self.key(), "value": "1"}))
        link = os.path.join(self.folder, "link")
        os.symlink(source, link)
        for errors in (source, link):
            self.assert_error(["import", source, "--errors", errors], USAGE,
                              "eddyctl: %s is the input file: use another file for --errors\n" % errors)
        with open(source, "rb") as file:
            self.assertNotEqual(file.read(), b"")

    def test_a_bucket_that_no_line_is_for(self):
        source = self.folder_file("lines", self.lines({"bucket": "a", "key": self.key(), "value": "1"}))
        refused = self.run_ctl("import", source, "--bucket", "a copy")
        self.assertEqual((refused.returncode, refused.stdout), (USAGE, b""), refused)
        self.ctl("get", self.key(), "--bucket", "a", code=NOT_FOUND)
        self.assertEqual(self.paste(refused.stderr), OK)
        self.assertEqual(self.ctl("get", self.key(), "--bucket", "a copy"), b"1")

    def test_a_file_that_is_no_json_is_one_message(self):
        refused = self.run_ctl("import", self.folder_file("table.csv", b"bucket,key,value\n" * 50))
        self.assertEqual((refused.returncode, refused.stdout, refused.stderr.count(b"\n")), (USAGE, b"", 1), refused)

    def test_what_has_expired_takes_nobodys_place(self):
        self.ctl("put", self.key(), "live")
        shown = self.ctl("import", "-", stdin=self.lines({"key": self.key(), "value": "old", "expires_at_ms": 1700000000000}))
        self.assertIn(b"0 stored, 0 failed, 1 skipped because they had expired", shown)
        self.assertEqual(self.ctl("get", self.key()), b"live")

    def test_nothing_to_import(self):
        self.assertRegex(self.ctl("import", "/dev/null"), rb"^0 stored, 0 failed")
        self.assert_error(["import", "/nowhere"], FAILED, "eddyctl: cannot open /nowhere: No such file or directory\n")
        self.assert_error(["import", "/dev/null", "--errors", "/nowhere/errors"], FAILED,
                          "eddyctl: cannot write /nowhere/errors: No such file or directory\n")


class AdviceTest(CliTest):
    """What is proposed is typed as it stands, in a shell that knows nothing of this cluster."""

    def test_every_command_that_is_proposed_works(self):
        bad = self.folder_file("a file's lines", b'{"key":"k","value":1}\n')
        for value in ("1", "2"):
            self.ctl("put", "a 'key'", value, "--blind")
        seen = set()
        for words in (["siblings", "top"], ["import", bad, "--bucket", "b"], ["repair", "--all"], ["doctor"], ["status"], ["members"],
                      ["explain", "a 'key'"], ["cluster", "set-weight", "n1", "200"], ["members"], ["cluster", "clear"],
                      ["cluster", "commit", "--yes"], ["cluster", "leave", "n1", "--wait"], ["config", "effective", "nothing"],
                      ["backup", "restore", self.folder, "--backup", "x"]):
            ended = self.run_ctl(*words)
            for command in self.proposed(ended.stdout + b"\n" + ended.stderr):
                with self.subTest(words=words, command=command):
                    self.assertIn(self.node.address, command)
                    self.assertNotEqual(self.type(command), USAGE)
                seen.add(command.split()[3] if command.split()[1] == "--node" else command.split()[1])
        self.assertLessEqual({"get", "import", "repair", "cluster"}, seen)

    def test_an_option_behind_the_dashes_is_named(self):
        self.assert_error(["get", "--", "k", "--bucket", "b"], USAGE,
                          "eddyctl: '--bucket' comes after --, so it is not read as an option: put it before the --\n"
                          "See: eddyctl help get\n", node=False)

    def test_a_file_that_is_too_large_is_named_with_its_size(self):
        large = self.folder_file("large", b"")
        os.truncate(large, 20_000_000)
        self.assert_error(["put", "k", "--file", large], USAGE,
                          "eddyctl: %s has 20000000 bytes; a value has at most 16777216\n" % large)


class ExportTest(CliTest):
    def test_what_is_exported_can_be_imported(self):
        lines = b"".join(json.dumps(entry, separators=(",", ":")).encode() + b"\n" for entry in (
            [{"bucket": self.key(), "key": "%d" % i, "value": "v%d" % i} for i in range(300)]
            + [{"bucket": self.key(), "key_base64": "/w==", "value_base64": base64.b64encode(BINARY).decode()}]))
        source = self.folder_file("lines", lines)
        self.ctl("import", source)
        self.assertEqual(self.ctl("export", "--keys", source), lines)
        self.assertEqual(self.ctl("export", "--keys", "-", "--direct", stdin=lines), lines)

    def test_every_key_of_a_bucket_or_of_all(self):
        entries = [{"bucket": self.key(), "key": "key %d" % i, "value": "v%d" % i} for i in range(2500)]
        self.ctl("import", "-", stdin=b"".join(json.dumps(entry).encode() + b"\n" for entry in entries))
        self.ctl("del", "key 7", "--bucket", self.key())
        del entries[7]

        def keys_of(shown):
            return sorted((entry["bucket"], entry["key"], entry["value"]) for entry in map(json.loads, shown.splitlines()))

        wanted = keys_of(b"\n".join(json.dumps(entry).encode() for entry in entries))
        self.assertEqual(keys_of(self.ctl("export", "--bucket", self.key())), wanted)
        self.ctl("put", self.key(), "elsewhere", "--bucket", self.key() + "2")
        every = self.ctl("export", "--all-buckets").splitlines()
        self.assertEqual(len([1 for line in every if json.loads(line)["bucket"].startswith(self.key())]), 2500)
        self.ctl("export", "--bucket", "nothing in it", code=USAGE)

    def test_keys_that_are_absent_are_left_out(self):
        self.ctl("put", self.key(), "v", "--bucket", "b")
        ended = self.run_ctl("export", "--keys", "-", "--bucket", "b",
                             stdin=b'{"key":"nobody"}\n\n{"key":"%s"}\n' % self.key().encode())
        self.assertEqual((json.loads(ended.stdout)["value"], ended.returncode), ("v", OK))

    def test_a_line_that_names_no_key(self):
        self.assert_error(["export", "--keys", self.folder_file("keys", b'\n{"kye":"k"}\n')], USAGE,
                          "eddyctl: line 2: unknown member 'kye'; did you mean \"key\"?\n"
                          "0 exported, 0 absent, 0 failed\n")
        self.assert_error(["export", "--keys", "/nowhere"], FAILED, "eddyctl: cannot open /nowhere: No such file or directory\n")


class BucketListTest(CliTest):
    def test_it_shows_the_buckets_that_hold_data(self):
        self.ctl("bucket", "create", "configured", "r=1")
        for bucket in ("used", "emptied"):
            self.ctl("put", "k", "v", "--bucket", bucket)
        self.ctl("del", "k", "--bucket", "emptied")
        table = self.ctl("bucket", "list")
        self.assertRegex(table, rb"(?m)^used +yes")
        self.assertRegex(table, rb"(?m)^configured +r=1 +no")
        self.assertNotIn(b"emptied", table)
        listed = self.ctl_json("bucket", "list")
        self.assertEqual(listed["with_data"], {"buckets": [{"name": "used"}], "complete": True})
        self.assertEqual([bucket["name"] for bucket in listed["buckets"]], ["configured"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
