"""Certificates that openssl issues, without Eddy's URI, serve between nodes if the configuration names them."""

import os
import subprocess
import unittest

import harness

NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "90")


class CompanyCertificatesTest(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(harness.Cluster(3, start=False))
        self.openssl("-subj", "/CN=company", "-keyout", "ca.key", "-out", "ca.crt")

    def openssl(self, *words):
        subprocess.run(("openssl", "req", "-x509", *NEW_KEY, *words), cwd=self.cluster.folder, capture_output=True, check=True, timeout=60)

    def issue(self, node, names, usage="serverAuth,clientAuth"):
        self.openssl("-subj", "/CN=" + node.name, "-CA", "ca.crt", "-CAkey", "ca.key", "-keyout", node.name + ".key",
                     "-out", node.name + ".crt", "-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=" + names,
                     "-addext", "extendedKeyUsage=" + usage)
        node.environment = {"EDDY_TLS_PEERS": "require", "EDDY_TLS_CA": os.path.join(self.cluster.folder, "ca.crt"),
                            "EDDY_TLS_CERTIFICATE": node.directory + ".crt", "EDDY_TLS_KEY": node.directory + ".key",
                            "EDDY_TLS_PEER_NAMES": "eddy-*.example.org"}

    def check_config(self, node):
        ended = subprocess.run((harness.EDDYD, "--check-config", "--name", node.name, "--seeds", node.seeds), capture_output=True,
                               text=True, env=harness.daemon_environment(**node.environment), timeout=60)
        return ended.returncode, ended.stderr

    def test_nodes_are_known_by_seed_host_or_pattern_and_other_holders_are_refused(self):
        n1, n2, n3 = self.cluster.nodes
        self.issue(n1, "IP:" + n1.address)
        self.issue(n2, "DNS:eddy-2.example.org")
        self.issue(n3, "DNS:eddy-3.example.org")
        self.assertEqual([self.check_config(node) for node in (n1, n2)], [(0, "")] * 2)
        self.cluster.start()
        n1.put_new({"cart": "apples"}, "W", 3)

        n3.stop()
        self.issue(n3, "DNS:wiki.example.org")
        n3.start()
        harness.wait_until(lambda: "the certificate is for 'wiki.example.org'" in n1.log() + n2.log(), "n3 to be refused", 60)

    def test_check_config_says_what_is_wrong_with_a_certificate(self):
        node = self.cluster.nodes[0]

        def assert_refused(why):
            code, said = self.check_config(node)
            self.assertEqual(code, harness.BAD_CONFIG, said)
            self.assertIn(why, said)

        self.issue(node, "DNS:wiki.example.org")
        assert_refused("needs the seed's host %s, a name that matches peer_names" % node.address)
        self.issue(node, "IP:" + node.address, usage="serverAuth")
        assert_refused("serverAuth and clientAuth")
        os.remove(node.directory + ".key")
        assert_refused("n1.key: No such file or directory")


if __name__ == "__main__":
    unittest.main()
