"""eddyctl cert: certificates as files, made anew without a moment in which there are none."""

import json
import os
import ssl
import subprocess
import tempfile
import unittest

EDDYCTL = os.path.join(os.environ["EDDY_BIN"], "eddyctl")
OK, USAGE, REFUSED = 0, 2, 9


class CertTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def cert(self, *words, code=OK):
        ended = subprocess.run((EDDYCTL, "cert", *words, "--dir", self.folder), capture_output=True, text=True, timeout=60)
        self.assertEqual(ended.returncode, code, ended)
        return ended.stdout + ended.stderr

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def text(self, *names):
        with open(self.path(*names), encoding="ascii") as file:
            return file.read()

    def talks(self, name, authority="ca.crt"):
        """Whether a server with these files is believed by who trusts that authority. Fails where key and certificate differ."""
        server, client = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cafile=self.path(authority))
        server.load_cert_chain(self.path(name + ".crt"), self.path(name + ".key"))
        ends = [ssl.MemoryBIO() for _ in range(2)]
        sides = [client.wrap_bio(ends[0], ends[1], server_hostname=name), server.wrap_bio(ends[1], ends[0], server_side=True)]
        for _ in range(4):
            for side in sides:
                try:
                    side.do_handshake()
                except ssl.SSLWantReadError:
                    pass
                except ssl.SSLCertVerificationError:
                    return False
        return True

    def test_all_certificates_of_a_folder_are_made_anew_and_the_old_ones_kept(self):
        self.cert("ca")
        self.cert("node", "n1", "--host", "n1", "--host", "10.0.0.1")
        self.cert("client", "ann")
        with open(self.path("other.crt"), "w", encoding="ascii") as file:
            file.write("nobody's\n")
        os.chmod(self.path("n1.key"), 0o640)
        before = {name: self.text(name) for name in ("n1.crt", "n1.key", "ann.crt", "ann.key", "ca.crt")}
        said = json.loads(self.cert("rotate", "--json"))
        self.assertEqual(said["renewed"], ["ann", "n1"])
        self.assertEqual(len(said["left_alone"]), 1)
        for name in ("n1.crt", "n1.key", "ann.crt", "ann.key"):
            self.assertNotEqual(self.text(name), before[name])
            self.assertEqual(self.text(said["before"], name), before[name])
        self.assertEqual(self.text("ca.crt"), before["ca.crt"])
        self.assertEqual(self.text("other.crt"), "nobody's\n")
        self.assertEqual(os.stat(self.path("n1.key")).st_mode & 0o777, 0o640)
        self.assertEqual(os.stat(self.path("ann.key")).st_mode & 0o777, 0o600)
        self.assertTrue(self.talks("n1"))
        self.assertFalse([name for name in os.listdir(self.folder) if name.endswith(".new")])
        self.assertIn("valid for 30 days", self.cert("rotate", "--days", "30"))

    def test_another_authority_comes_in_three_steps(self):
        self.cert("ca", "--of", "shop")
        self.cert("node", "n1", "--of", "shop")
        os.link(self.path("ca.crt"), self.path("first"))
        self.assertIn("--authority add", self.cert("rotate", "--authority", "use", code=REFUSED))
        self.assertIn("--authority use", self.cert("rotate", "--authority", "add"))
        os.link(self.path("ca.crt"), self.path("both"))
        self.assertIn("--authority use", self.cert("rotate", "--authority", "drop", code=REFUSED))
        self.assertTrue(self.talks("n1", "first") and self.talks("n1", "both"))
        self.cert("node", "n2", "--of", "shop")  # the old one signs still
        self.assertTrue(self.talks("n2", "first"))
        self.assertIn("--authority drop", self.cert("rotate", "--authority", "use"))
        self.assertIn("--authority drop", self.cert("rotate", "--authority", "use", code=REFUSED))
        for name in ("n1", "n2"):
            self.assertTrue(self.talks(name, "both"))
            self.assertFalse(self.talks(name, "first"))
        self.cert("rotate", "--authority", "drop")
        self.assertEqual(self.text("ca.crt").count("BEGIN"), 1)
        self.cert("node", "n3", "--of", "shop")
        self.cert("rotate")
        for name in ("n1", "n2", "n3"):
            self.assertTrue(self.talks(name))
        self.assertFalse(os.path.exists(self.path("ca-next.key")))

    def test_a_folder_without_an_authority_is_named(self):
        self.assertIn("eddyctl cert ca --dir " + self.folder, self.cert("rotate", code=USAGE))
        self.cert("ca")
        self.assertIn("eddyctl cert node NAME", self.cert("rotate", code=USAGE))

    def test_the_command_that_the_error_proposes_creates_the_folder(self):
        self.folder = self.path("new/certificates")
        self.assertIn("eddyctl cert ca --dir " + self.folder, self.cert("node", "n1", code=USAGE))
        self.cert("ca")
        self.cert("node", "n1")
        self.assertTrue(self.talks("n1", "ca.crt"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
