"""What eddyctl must never do: pass names to the terminal, take a refusal for an answer, show a password, or choke on JSON."""

import json
import os
import pty
import re
import subprocess
import unittest

from cli_case import EDDYCTL, OK, PARTIAL, REFUSED, USAGE, CliTest

HOSTILE = "a\x1b[31m\nb\x9b\u202e\x7f"
SHOWN = r"a\x1b[31m\x0ab\u009b\u202e\u007f"


class TerminalTest(CliTest):
    def on_terminal(self, *words):
        ours, theirs = pty.openpty()
        with subprocess.Popen([EDDYCTL, "--node", self.node.address, *words], stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs,
                              env={**os.environ, "NO_COLOR": "1"}), open(ours, "rb", buffering=0) as terminal:
            os.close(theirs)
            shown = b""
            try:
                while piece := terminal.read(65536):
                    shown += piece
            except OSError:  # the program has closed the terminal
                pass
        # Progress lines erase themselves.
        return shown.decode().replace("\r\x1b[K", "").replace("\r\n", "\n")

    def test_no_command_passes_a_name_to_the_terminal(self):
        self.ctl("put", HOSTILE, HOSTILE, "--bucket", HOSTILE)
        self.ctl("bucket", "create", HOSTILE, "r=1", environment={"USER": HOSTILE})
        for words in (("keys", "--all-buckets"), ("bucket", "list"), ("bucket", "list", "--usage"), ("settings", "show"),
                      ("settings", "history"), ("history",), ("explain", HOSTILE, "--bucket", HOSTILE), ("get", HOSTILE),
                      ("bucket", "create", HOSTILE), ("bucket", "drop", HOSTILE), ("user", "drop", HOSTILE), ("import", HOSTILE)):
            shown = self.on_terminal(*words)
            self.assertIn(SHOWN[:-6], shown, words)
            self.assertIsNone(re.search("[\x1b\x7f-\x9f\u202e]|^b\\\\", shown, re.MULTILINE), words)
        self.assertEqual(self.on_terminal("get", HOSTILE, "--bucket", HOSTILE), SHOWN.replace(r"\x0a", "\n") + "\n")
        for words in (("keys", "--json"), ("export",)):
            shown = self.on_terminal(*words, "--bucket", HOSTILE).splitlines()[0]
            self.assertTrue(shown.isascii())
            self.assertEqual(json.loads(shown)["key"], HOSTILE)

    def test_a_pipe_gets_the_exact_bytes(self):
        self.ctl("put", HOSTILE, HOSTILE, "--bucket", "pipe")
        self.assertEqual(self.ctl("get", HOSTILE, "--bucket", "pipe"), HOSTILE.encode())
        self.assertEqual(self.ctl("keys", "--bucket", "pipe"), HOSTILE.encode() + b"\n")

    def test_a_proposed_command_quotes_the_name(self):
        for name in ("it's; $(exit 1)", "-x y", "x\u202e\x9b"):
            refused = self.run_ctl("--node", self.node.address, "bucket", "set", "--", name, "r=1", node=False)
            (command,) = self.proposed(refused.stderr)
            self.assertEqual(self.type(command.replace("KEY=VALUE", "r=1")), OK, command)
            self.assertIn(name, [bucket["name"] for bucket in self.ctl_json("bucket", "list")["buckets"]])


class InputTest(CliTest):
    def test_no_error_shows_a_password(self):
        nobody = self.node.address + ":1"
        for words in (("import", "redis://:se/same@" + nobody), ("import", "redis://ann:sesame"), ("import", "redis:/:sesame@old"),
                      ("redis://:sesame@old",), ("import", "-", "redis://:sesame@old"), ("status", "-asesame"),
                      ("status", "--password=sesame"), ("status", "--password", "sesame"), ("user", "drop", "ann", ">sesame"),
                      ("status", "--node", "redis://:sesame@old"), ("import", "-", "--rate", "redis://:sesame@old")):
            for form in ((), ("--json",)):
                ended = self.run_ctl(*words, *form)
                self.assertNotEqual(ended.returncode, OK, words)
                self.assertNotIn(b"same", ended.stdout + ended.stderr, words)

    def test_deeply_nested_json_is_refused_with_the_limit(self):
        deep = "[" * 60_000 + "]" * 60_000
        for words, stdin, code in ((("txn", "--file", "-"), '{"reads":%s}' % deep, USAGE), (("faults", "set", deep), "", USAGE),
                                   (("import", "-"), '{"key":"k","type":%s}\n' % deep, PARTIAL)):
            ended = self.run_ctl(*words, stdin=stdin.encode())
            self.assertEqual(ended.returncode, code, words[0])
            self.assertIn(b"more than 16 levels of nesting", ended.stderr)


class RefusalTest(CliTest):
    COMMANDS = ("compact", "compact status",
                "doctor", "hints", "hints wait", "repair status", "repair --all", "tasks", "tasks wait", "tasks cancel repair", "slow",
                "transfers", "cluster wait", "config effective", "log-level", "settings diff", "siblings top", "bucket list --staleness",
                "top --keys --count 1", "trace k", "explain k", "history", "members", "members --watch", "debug bundle")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()

        def set_user(rules):
            return json.loads(subprocess.run([EDDYCTL, "--node", cls.node.address, "--json", "user", "set", *rules.split()],
                                             capture_output=True, check=True, timeout=60).stdout)

        # Generated passwords, because a node limits how fast it checks chosen ones.
        cls.admin = set_user("admin on allkeys allchannels allcommands --new-password")["password"]
        cls.reader = set_user("reader on allkeys +get --new-password")["password"]
        set_user("default off")

    def test_a_refusal_is_reported_and_nothing_else(self):
        for login in ({}, {"EDDY_USER": "reader", "EDDY_PASSWORD": self.reader}):
            for command in self.COMMANDS:
                ended = self.run_ctl(*command.split(), environment=login)
                self.assertEqual((ended.returncode, ended.stdout), (REFUSED, b""), command)
                self.assertIn(b"--user NAME", ended.stderr, command)
            error = self.ctl_json("doctor", code=REFUSED, environment=login)["error"]
            self.assertEqual(error["code"], "denied")
            self.assertIn("--user NAME", error["text"])

    def test_status_needs_no_login_and_says_what_it_cannot_know(self):
        self.assertRegex(self.ctl("status"), b"hints +unknown")
        self.assertTrue(self.ctl_json("status")["safety"]["hints_refused"])

    def test_the_shell_passes_the_login_on(self):
        password = self.folder_file("password", self.admin.encode())
        self.assertIn(b"nodes", self.ctl("shell", "--user", "admin", "--password-file", password, stdin=b"doctor\n"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
