"""Every eddyctl command that talks to a node works on a cluster that requires TLS and a login."""

import json
import os
import shlex
import socket
import subprocess
import tarfile
import unittest

from cli_case import EDDYCTL, OK, REFUSED, USAGE, Cluster, daemon_environment, wait_until

BENCH = "bench --keys 50 --duration 100ms --warm-up 10ms --connections 4 --depth 4 --json --value-bytes 100,200000"


class SecuredTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cluster = cls.enterClassContext(Cluster(1, flags=("--durability", "os"), start=False))
        (node,) = cluster.nodes
        cls.folder = cluster.folder
        cls.anonymous = {"EDDY_NODE": node.address}
        os.mkdir(os.path.join(cls.folder, "other"))
        for words in ("ca --of test", f"node n1 --of test --host {node.address}", "client admin", "client reader",
                      "ca --dir other", "client admin --dir other"):
            cls.run_ctl("cert " + words, {}).check_returncode()
        cls.anonymous["EDDY_CA"] = os.path.join(cls.folder, "ca.crt")
        node.environment = {"EDDY_TLS_CLIENTS": "require", "EDDY_TLS_CA": cls.anonymous["EDDY_CA"],
                            "EDDY_TLS_CERTIFICATE": f"{cls.folder}/n1.crt", "EDDY_TLS_KEY": f"{cls.folder}/n1.key",
                            "EDDY_TLS_PEERS": "require"}
        node.start()
        wait_until(lambda: cls.run_ctl("health", {}).returncode == OK, "the node to be ready")
        cls.admin, cls.reader = (
            {"EDDY_USER": name, "EDDY_PASSWORD": json.loads(cls.run_ctl(f"user set {name} {rules} --new-password --json", {}).stdout)[
                "password"]} for name, rules in (("admin", "on allkeys allchannels allcommands"), ("reader", "on allkeys +@read")))
        cls.run_ctl("user set default off", cls.admin).check_returncode()

    @classmethod
    def run_ctl(cls, command, login, stdin=b""):
        return subprocess.run([EDDYCTL, *shlex.split(command)], input=stdin, capture_output=True, timeout=120, cwd=cls.folder,
                              env=daemon_environment(**(cls.anonymous | login)))

    def done(self, command, login, stdin=b""):
        ended = self.run_ctl(command, login, stdin)
        self.assertEqual(ended.returncode, OK, ended)
        return ended.stdout

    def test_every_command_uses_the_login(self):
        for command in ("put k v", "get k", "keys", "ring k", "explain k", "trace k", "status", "members", "region list", "transfers",
                        "top --count 1", "slow", "bucket create bank consistency=linearizable", "txn --bucket bank --put a=1",
                        "bucket set default bytes_max=2MB", "bucket list --usage", "bucket drop bank --yes", "settings diff", "history",
                        "user list", "config effective", "log-level", "repair --all --wait", "compact status", "hints", "tasks",
                        "siblings top", "cluster plan", "cluster wait", "backup create backups", "backup restore backups",
                        "debug bundle", "table list", "table reindex --all", "user key add reader", "user key list"):
            self.done(command, self.admin)
        self.done("import - --into copy", self.admin, self.done("export", self.admin))
        self.assertEqual(self.done("get k --bucket copy", self.admin), b"v")

    def test_a_bundle_has_the_doctors_findings(self):
        self.done("debug bundle --file secured.tar", self.admin)
        with tarfile.open(os.path.join(self.folder, "secured.tar")) as bundle:
            self.assertIn("findings", json.load(bundle.extractfile("doctor.json")))

    def test_an_invalid_variable_is_refused_unless_its_flag_replaces_it(self):
        for variable, value, flag, good in (("EDDY_CA", "missing.crt", "--ca", "ca.crt"),
                                            ("EDDY_CERT", "missing.crt", "--cert", "admin.crt"),
                                            ("EDDY_NODE", "admin@127.0.0.1", "--node", self.anonymous["EDDY_NODE"])):
            with self.subTest(variable):
                login = {**self.admin, variable: value}
                ended = self.run_ctl("members", login)
                self.assertEqual(ended.returncode, USAGE, ended)
                self.assertIn(f"{variable}: ", ended.stderr.decode())
                self.assertIn(f"{flag}: ", self.run_ctl(f"members {flag} {value}", login).stderr.decode())
                self.done(f"{flag} {good} members", login)
                self.done(f"members {flag}={good}", login)

    def test_an_invalid_variable_does_not_block_commands_that_need_no_node(self):
        self.done("backup create unconnected", self.admin)
        for command in ("--help", "--version", "version", "help get", "get --help", "completion bash", "config describe",
                        "backup list unconnected", "backup verify unconnected", "cert client bob"):
            with self.subTest(command):
                self.done(command, {"EDDY_CA": "missing.crt", "EDDY_CERT": "bob.crt"})

    def test_a_list_of_nodes_may_have_blanks_but_must_name_a_node(self):
        self.done("members", {**self.admin, "EDDY_NODE": " {0}, {0} ,\r".format(self.anonymous["EDDY_NODE"])})
        self.assertIn(b"EDDY_NODE: no node is named", self.run_ctl("members", {"EDDY_NODE": ","}).stderr)
        self.assertIn(b"--node: no node is named", self.run_ctl("--node , members", {}).stderr)

    def test_the_user_of_the_environment_does_not_silently_replace_that_of_a_certificate(self):
        self.assertIn(b"add --user ''", self.run_ctl("--cert reader.crt members", self.admin).stderr)
        self.assertEqual(self.run_ctl("--cert reader.crt --user '' put denied v", self.admin).returncode, REFUSED)
        self.assertEqual(self.run_ctl("--cert reader.crt --user '' shell", self.admin, b"put denied v\n").returncode, REFUSED)

    def test_a_refusal_names_the_setting_to_check_even_if_the_first_node_is_down(self):
        host = self.anonymous["EDDY_NODE"]
        closed = self.enterContext(socket.socket())
        closed.bind((host, 0))
        silent = self.enterContext(socket.create_server((host, 0)))
        for first, variable, value in ((closed, "EDDY_CA", "other/ca.crt"), (closed, "EDDY_CERT", "other/admin.crt"),
                                       (closed, "EDDY_PASSWORD", ""), (silent, "EDDY_CA", "other/ca.crt")):
            with self.subTest(variable, silent=first is silent):
                ended = self.run_ctl(f"--node {host}:{first.getsockname()[1]},{host} get k", {**self.admin, variable: value})
                self.assertEqual(ended.returncode, REFUSED, ended)
                self.assertRegex(ended.stderr.decode(), f"Check .*{variable}")

    def test_the_peer_port_sends_a_client_with_a_certificate_to_the_native_port(self):
        ended = self.run_ctl(f"--node {self.anonymous['EDDY_NODE']}:7401 get k", {"EDDY_CERT": "admin.crt"})
        self.assertIn(b"clients use the native port", ended.stderr)

    def test_tables_take_a_client_certificate_and_ignore_proxies(self):
        self.done("table list", {"EDDY_CERT": "admin.crt", "https_proxy": "unusable://", "ALL_PROXY": "unusable://"})

    def test_bench_logs_in_with_a_password_or_a_certificate(self):
        for login in (self.admin, {"EDDY_CERT": "admin.crt"}):
            rows = json.loads(self.done(BENCH, login))["rows"]
            self.assertEqual({row["door"] for row in rows}, {"native", "resp"})
            for row in rows:
                self.assertFalse(row["errors"], row)

    def test_bench_ends_at_a_refusal(self):
        for login in ({}, self.reader, {**self.admin, "EDDY_PASSWORD": "wrong"}):
            for door in ("native", "resp"):
                ended = self.run_ctl(f"{BENCH} --listener {door}", login)
                self.assertEqual(ended.returncode, REFUSED, ended)


if __name__ == "__main__":
    unittest.main(verbosity=2)
