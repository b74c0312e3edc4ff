"""Taking rights away reaches the connections that are open, at a node other than the one that is told."""

import base64
import hashlib
import http.client
import itertools
import os
import re
import signal
import subprocess
import unittest

import harness
from harness import Cluster, RespError

NUMBERS = itertools.count()


def hashed(password):
    """A rule with the password's SHA-256, whose check a node never puts off after wrong guesses."""
    return "#" + hashlib.sha256(password.encode()).hexdigest()


class RevocationTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(3))
        cls.n1, cls.n2, _ = cls.cluster.nodes
        cls.admin = cls.enterClassContext(cls.n1.resp())
        cls.beside = cls.enterClassContext(cls.n2.resp())  # at the node of the user's connections

    def setUp(self):
        self.user = "user%d" % next(NUMBERS)
        self.change("SETUSER", self.user, "on", hashed("secret"), "allkeys", "allchannels", "allcommands")

    def change(self, *words):
        self.admin.ask("ACL", *words)
        wanted = self.admin.ask("ACL", "LIST")
        harness.wait_until(lambda: self.beside.ask("ACL", "LIST") == wanted, "the change to arrive")

    def connect(self, *command):
        client = self.enterContext(self.n2.resp())
        client.ask("AUTH", self.user, "secret")
        if command:
            client.ask(*command)
        return client

    def blocked(self, *command):
        client = self.connect()
        client.send(*command)
        mine = re.compile(("flags=b .* cmd=%s user=%s " % (command[0].lower(), self.user)).encode())
        harness.wait_until(lambda: mine.search(self.beside.ask("CLIENT", "LIST")), "the client to block")
        return client

    def get(self, path):
        """A request that is on its way; the node has read it when this returns."""
        connection = http.client.HTTPConnection(self.n2.address, harness.HTTP, timeout=30)
        self.addCleanup(connection.close)
        login = {"Authorization": "Basic " + base64.b64encode(self.user.encode() + b":secret").decode()}
        connection.request("GET", "/livez", headers=login)
        connection.getresponse().read()
        connection.request("GET", path, headers=login)
        for _ in range(2):
            self.beside.ask("PING")
        return connection

    def assert_ends_without(self, text, client):
        self.assertNotIn(text, client.file.read())

    def check_that_all_connections_end(self, revoke):
        key = self.user
        clients = [self.connect(), self.connect("SUBSCRIBE", "news"), self.connect("PSUBSCRIBE", "n*"), self.connect("SSUBSCRIBE", "news"),
                   self.connect("CLIENT", "TRACKING", "ON", "BCAST"), self.connect("MULTI"), self.blocked("BLPOP", key, 0),
                   self.blocked("XREAD", "BLOCK", 0, "STREAMS", key + "s", "$"), self.connect("MONITOR")]
        stream = self.get("/changes/redis").getresponse()
        poll = self.get("/kv/redis/%s-polled?wait=&timeout=20s" % key)
        revoke()
        self.admin.ask("PUBLISH", "news", "AFTERWARDS")
        self.admin.ask("RPUSH", key, "AFTERWARDS")
        self.beside.ask("SET", key + "-polled", "AFTERWARDS")
        for client in clients:
            self.assert_ends_without(b"AFTERWARDS", client)
        self.assertRegex(stream.read(), b"event: refused[^\n]*\ndata: [^\n]*\n\n$")
        self.assertEqual(poll.getresponse().status, 401)
        self.assertEqual(self.admin.ask("LLEN", key), 1, "nobody has taken the job")

    def test_dropping_a_user_ends_all_its_connections(self):
        self.check_that_all_connections_end(lambda: self.change("DELUSER", self.user))

    def test_turning_a_user_off_ends_all_its_connections(self):
        self.check_that_all_connections_end(lambda: self.change("SETUSER", self.user, "off"))

    def test_a_user_of_the_same_name_inherits_nothing_at_a_node_that_was_stalled(self):
        def replace():
            self.n2.signal(signal.SIGSTOP)
            try:
                self.admin.ask("ACL", "DELUSER", self.user)
                self.admin.ask("ACL", "SETUSER", self.user, "on", hashed("new"), "allkeys", "allchannels", "allcommands", "-sort")
            finally:
                self.n2.signal(signal.SIGCONT)
            self.change("SETUSER", "somebody-else")
        self.check_that_all_connections_end(replace)

    def test_fewer_rights_end_only_what_they_forbid(self):
        key = self.user
        kept, lost, monitor = self.connect("SUBSCRIBE", "public"), self.connect("SUBSCRIBE", "private"), self.connect("MONITOR")
        waits, stops = self.blocked("BLPOP", "mine" + key, 0), self.blocked("BRPOP", key, 0)
        queued = self.connect("MULTI")
        queued.ask("SET", key + "-queued", "v")
        poll = self.get("/kv/redis/%s-polled?wait=&timeout=20s" % key)
        self.change("SETUSER", self.user, "resetkeys", "~mine*", "resetchannels", "&public", "-monitor")
        for channel in ("private", "public"):
            self.admin.ask("PUBLISH", channel, "AFTERWARDS")
        self.assertEqual(kept.receive(), [b"message", b"public", b"AFTERWARDS"])
        self.assert_ends_without(b"AFTERWARDS", lost)
        self.assert_ends_without(b"AFTERWARDS", monitor)
        with self.assertRaisesRegex(RespError, "NOPERM"):
            stops.receive()
        with self.assertRaisesRegex(RespError, "NOPERM"):
            queued.ask("EXEC")
        self.assertEqual(queued.ask("PING"), b"PONG")
        self.assertIsNone(self.admin.ask("GET", key + "-queued"))
        self.assertEqual(poll.getresponse().status, 403)
        self.admin.ask("RPUSH", "mine" + key, "job")
        self.assertEqual(waits.receive()[1], b"job")

    def test_a_watch_of_the_native_protocol_ends(self):
        watch = subprocess.Popen((harness.EDDYCTL, "watch", "--node", self.n2.address, self.user), stdout=subprocess.PIPE,
                                 stderr=subprocess.STDOUT, env={**os.environ, "EDDY_USER": self.user, "EDDY_PASSWORD": "secret"})
        self.enterContext(watch)
        self.addCleanup(watch.kill)
        os.set_blocking(watch.stdout.fileno(), False)
        harness.wait_until(lambda: self.n1.put("before", "v", "--bucket", self.user) == 0 and b"before" in (watch.stdout.read() or b""),
                           "the watch to run")
        self.change("DELUSER", self.user)
        self.change("SETUSER", self.user, "on", hashed("new"), "allkeys", "allcommands")
        self.n1.put("afterwards", "v", "--bucket", self.user)
        self.assertNotEqual(watch.wait(60), 0)
        self.assertNotIn(b"afterwards", watch.stdout.read() or b"")

    def test_a_user_that_drops_itself_gets_its_answer(self):
        client = self.connect()
        self.assertEqual(client.ask("ACL", "DELUSER", self.user), 1)
        self.assertEqual(client.file.read(), b"")

    def test_client_kill_closes_the_connections_of_one_user(self):
        client = self.connect()
        self.assertEqual(self.beside.ask("CLIENT", "KILL", "USER", self.user), 1)
        self.assertEqual(client.file.read(), b"")

    def test_turning_default_off_logs_out_clients_that_never_logged_in(self):
        with Cluster(1) as cluster, cluster.nodes[0].resp() as client, cluster.nodes[0].resp() as idle, cluster.nodes[0].resp() as listener:
            idle.ask("PING")
            listener.ask("SUBSCRIBE", "news")
            client.ask("ACL", "SETUSER", "root", "on", ">root", "allkeys", "allcommands")
            client.ask("ACL", "SETUSER", "default", "off")
            self.assertEqual(listener.file.read(), b"")
            client.ask("AUTH", "root", "root")
            client.ask("ACL", "SETUSER", "default", "on", "resetpass", ">shared")
            with self.assertRaisesRegex(RespError, "NOAUTH"):
                idle.ask("PING")
            client.ask("ACL", "SETUSER", "default", "nopass")
            self.assertEqual(idle.ask("PING"), b"PONG")

    def test_a_revocation_from_before_a_restart_logs_nobody_out_later(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            with node.resp() as client:
                client.ask("ACL", "SETUSER", "root", "on", hashed("root"), "allkeys", "allcommands")
                client.ask("AUTH", "root", "root")
                client.ask("ACL", "SETUSER", "default", "off")
                client.ask("ACL", "SETUSER", "default", "on", "resetpass", hashed("shared"))
            node.stop()
            node.restart()
            with node.resp() as client:
                client.ask("AUTH", "shared")
                client.ask("ACL", "SETUSER", "somebody-else")
                self.assertEqual(client.ask("PING"), b"PONG")


if __name__ == "__main__":
    unittest.main(verbosity=2)
