"""Certificates as real PKIs issue them (RSA, intermediates, short lifetimes), on a running node."""

import datetime
import json
import os
import signal
import socket
import ssl
import subprocess
import unittest

import harness
from harness import EDDYCTL, OK, Cluster

DAY = 86400


def now():
    return datetime.datetime.now(datetime.timezone.utc)


class RenewalTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(1, start=False)
        self.addCleanup(self.cluster.close)
        (self.node,) = self.cluster.nodes
        self.write("index", "")
        self.write("ca.conf", "[ca]\ndefault_ca=d\n[d]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\n"
                              "unique_subject=no\npolicy=p\n[p]\ncommonName=supplied\n")
        self.issue_ca("root", "root", 365 * DAY)
        self.issue_ca("middle", "root", 3 * DAY)
        self.issue_node("good")
        self.write("trusted.crt", self.read("root.crt"))
        self.install("good.crt", "middle.crt", key="good.key")
        self.node.environment = {"EDDY_TLS_CLIENTS": "accept", "EDDY_TLS_PEERS": "accept", "EDDY_TLS_CA": self.path("trusted.crt"),
                                 "EDDY_TLS_CERTIFICATE": self.path("live.crt"), "EDDY_TLS_KEY": self.path("live.key")}
        self.cluster.start()

    def path(self, name):
        return os.path.join(self.cluster.folder, name)

    def read(self, name):
        with open(self.path(name)) as file:
            return file.read()

    def write(self, name, text):
        with open(self.path(name + ".new"), "w") as file:
            file.write(text)
        os.rename(self.path(name + ".new"), self.path(name))

    def openssl(self, *words):
        ended = subprocess.run(("openssl", *words), cwd=self.cluster.folder, capture_output=True, timeout=60)
        self.assertEqual(ended.returncode, 0, ended)

    def issue(self, name, issuer, extensions, ends_in, begins_in=-3600, rsa=False):
        kind = ("rsa:2048",) if rsa else ("ec", "-pkeyopt", "ec_paramgen_curve:P-256")
        self.openssl("req", "-new", "-newkey", *kind, "-nodes", "-keyout", name + ".key", "-subj", "/CN=" + name, "-out", "request")
        self.write("extensions", extensions)
        begins, ends = ((now() + datetime.timedelta(seconds=seconds)).strftime("%Y%m%d%H%M%SZ") for seconds in (begins_in, ends_in))
        signer = ("-selfsign",) if issuer == name else ("-cert", issuer + ".crt")
        self.openssl("ca", "-batch", "-notext", "-config", "ca.conf", *signer, "-keyfile", issuer + ".key", "-extfile", "extensions",
                     "-startdate", begins, "-enddate", ends, "-in", "request", "-out", name + ".crt")

    def issue_ca(self, name, issuer, ends_in):
        self.issue(name, issuer, "basicConstraints=critical,CA:TRUE\nkeyUsage=keyCertSign", ends_in)

    def issue_node(self, name, issuer="middle", usage="serverAuth,clientAuth", **options):
        names = "URI:eddy://%s/%s,IP:%s" % (self.cluster.name, self.node.name, self.node.address)
        self.issue(name, issuer, "subjectAltName=%s\nextendedKeyUsage=%s" % (names, usage), 90 * DAY, **options)

    def install(self, *certificates, key):
        self.write("live.key", self.read(key))
        self.write("live.crt", "".join(map(self.read, certificates)))

    def connect(self, context, session=None):
        plain = socket.create_connection((self.node.address, harness.RESP), timeout=20)
        return context.wrap_socket(plain, server_hostname=self.node.address, session=session)

    def presented(self):
        with self.connect(ssl.create_default_context(cafile=self.path("root.crt"))) as connection:
            return connection.getpeercert()["subject"][0][0][1]

    def counters(self):
        return json.loads(self.node.ctl("status", "--json").stdout)["nodes"][0]["counters"]

    def doctor(self):
        return self.node.ctl("doctor").stdout.decode()

    def test_bad_renewals_are_refused_and_reported_and_a_future_one_is_loaded_when_valid(self):
        self.assertEqual((self.counters()["now_authority_days_left"], self.counters()["now_intermediate_days_left"]), (2, 2))
        self.assertIn("an intermediate CA certificate in n1's chain expires in 2 days", self.doctor())
        self.issue_node("rsa", rsa=True)
        self.issue_node("server", usage="serverAuth")
        self.issue_ca("stale", "root", -60)
        self.issue_node("orphan", issuer="stale")
        for certificates, key, reason in (
                (("rsa.crt", "middle.crt"), "good.key", "private key that matches"),
                (("rsa.crt",), "rsa.key", "append any intermediate"),
                (("server.crt", "middle.crt"), "server.key", "serverAuth and clientAuth"),
                (("orphan.crt", "stale.crt"), "orphan.key", "the CA certificate 'stale' in its chain expired")):
            self.install(*certificates, key=key)
            self.node.signal(signal.SIGHUP)  # unasked, it looks only every five seconds
            harness.wait_until(lambda: reason in self.node.log(), "the log to say: " + reason)
            self.assertEqual(self.presented(), "good")
        self.assertEqual(self.counters()["now_certificate_renewal_refused"], 1)
        self.assertIn("n1 refused its new certificate files", self.doctor())

        self.issue_node("future", begins_in=12, rsa=True)
        self.install("future.crt", "middle.crt", key="future.key")
        self.node.signal(signal.SIGHUP)
        harness.wait_until(lambda: "is not valid before" in self.node.log(), "the refusal of a future certificate")
        harness.wait_until(lambda: self.presented() == "future", "the certificate to become valid")
        self.assertEqual(self.counters()["now_certificate_renewal_refused"], 0)

    def whoami(self, context, session=None):
        """The user that the connection is logged in as (None if it is refused), its session, and whether it was resumed."""
        try:
            with self.connect(context, session) as connection:
                connection.sendall(b"ACL WHOAMI\r\n")
                reply = connection.recv(100).split()
                return reply[1].decode() if reply else None, connection.session, connection.session_reused
        except (ssl.SSLError, ConnectionError):
            return None, None, False

    def resumed_sessions(self, *chain):
        """For TLS 1.2 and 1.3, a client context with this chain and a session that was already resumed once."""
        self.write("client.crt", "".join(map(self.read, chain)))
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context = ssl.create_default_context(cafile=self.path("root.crt"))
            context.maximum_version = version
            context.load_cert_chain(self.path("client.crt"), self.path("ann.key"))
            session = self.whoami(context)[1]
            for _ in range(2):
                user, session, resumed = self.whoami(context, session)
                self.assertEqual((user, resumed), ("ann", True), version)
            yield context, session

    def add_ann(self):
        ended = subprocess.run((EDDYCTL, "--node", self.node.address, "user", "set", "ann", "on", "+@all"), capture_output=True, timeout=60)
        self.assertEqual(ended.returncode, OK, ended)

    def test_a_session_does_not_outlive_any_certificate_of_the_clients_chain(self):
        self.add_ann()
        self.issue_ca("brief", "root", 8)
        self.issue("ann", "brief", "extendedKeyUsage=clientAuth", DAY)
        for context, session in list(self.resumed_sessions("ann.crt", "brief.crt")):
            harness.wait_until(lambda: self.whoami(context)[0] is None, "the chain to expire")
            self.assertIsNone(self.whoami(context, session)[0])

    def test_a_session_does_not_outlive_the_trust_in_its_ca(self):
        self.add_ann()
        self.issue_ca("clients", "clients", DAY)
        self.issue("ann", "clients", "extendedKeyUsage=clientAuth", DAY)
        self.write("trusted.crt", self.read("root.crt") + self.read("clients.crt"))
        harness.wait_until(lambda: self.node.log().count("loaded new certificates") == 1, "the second CA")
        sessions = list(self.resumed_sessions("ann.crt"))
        self.write("trusted.crt", self.read("root.crt"))
        harness.wait_until(lambda: self.node.log().count("loaded new certificates") == 2, "the second CA to be dropped")
        for context, session in sessions:
            self.assertIsNone(self.whoami(context, session)[0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
