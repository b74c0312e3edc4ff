"""`eddyd --check-config` refuses what a start would refuse, and names the cause."""

import os
import subprocess
import tempfile
import unittest

import harness


def check(*flags, **settings):
    ended = subprocess.run((harness.EDDYD, "--check-config", *flags), env=harness.daemon_environment(**settings),
                           capture_output=True, text=True, timeout=60)
    return ended.returncode, ended.stderr


class CheckConfigTest(unittest.TestCase):
    def test_an_open_peer_port_is_refused(self):
        flags = ("--name", "n1", "--seeds", "n1@127.0.0.1:7401")
        self.assertEqual(check(*flags), (harness.OK, ""))
        code, text = check(*flags, "--listen", "0.0.0.0")
        self.assertEqual(code, harness.BAD_CONFIG)
        self.assertIn("EDDY_TLS_PEERS=require", text)

    def test_a_new_cluster_needs_a_user(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        flags = ("--listen", "0.0.0.0", "--data-dir", folder)
        code, text = check(*flags)
        self.assertEqual(code, harness.BAD_CONFIG)
        self.assertIn("EDDY_FIRST_USER_PASSWORD_FILE", text)
        self.assertEqual(check(*flags, EDDY_LISTENERS_TRUST_LOCAL="true"), (harness.OK, ""))
        self.assertEqual(check(*flags, EDDY_LISTENERS_INSECURE="true"), (harness.OK, ""))

    def test_it_says_what_it_cannot_check_without_the_data_directory(self):
        ended = subprocess.run((harness.EDDYD, "--check-config", "--listen", "0.0.0.0"),
                               env=harness.daemon_environment(EDDY_BUCKET_carts_R="1"),
                               cwd=self.enterContext(tempfile.TemporaryDirectory()), capture_output=True, text=True, timeout=60)
        self.assertRegex(ended.stdout, "warning: .*without a login.*\nwarning: .*were edited.*\nthe configuration is good")

    def test_a_tls_file_that_cannot_be_opened_is_not_called_malformed(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for words in (("ca",), ("node", "n1", "--host", "127.0.0.1")):
            subprocess.run((harness.EDDYCTL, "cert", *words, "--dir", folder), check=True, capture_output=True, timeout=60)
        files = {"EDDY_TLS_CA": "ca.crt", "EDDY_TLS_CERTIFICATE": "n1.crt", "EDDY_TLS_KEY": "n1.key"}
        settings = {"EDDY_TLS_CLIENTS": "require", **{name: os.path.join(folder, file) for name, file in files.items()}}
        self.assertEqual(check(**settings), (harness.OK, ""))
        for name in files:
            for path, cause in ((os.path.join(folder, "absent"), "No such file"), (folder, "Is a directory")):
                self.assertIn(f"{path}: {cause}", check(**{**settings, name: path})[1])


if __name__ == "__main__":
    unittest.main(verbosity=2)
