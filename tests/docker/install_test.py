"""The Debian package, installed for real in a container of Debian 12: what dpkg makes of it, upgrades, removes and purges.

The container is of the image that has the libraries, so nothing is fetched. It goes when the test ends, and so does a dockerd
that was not there before."""

import os
import shutil
import sys
import tempfile
import unittest

BUILD = sys.argv.pop(1)
sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))
import harness  # noqa: E402
from commands import Commands, require_debian_compiler  # noqa: E402

CONFIG = "/etc/eddy/eddy.toml"
RELEASED = "9238792a"  # 0.6.0, whose programs are in EDDY_OLD_BIN
COMMANDS = Commands(harness.daemon_environment())
run, must = COMMANDS.run, COMMANDS.must


def setUpModule():
    require_debian_compiler()
    unittest.addModuleCleanup(must, "./dev", "docker", "stop-engine")
    must("./dev", "docker", "image", "--bin", harness.BIN, seconds=1200)


class InstallTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.folder = folder.name
        must("cpack", "-G", "DEB", "--config", os.path.join(BUILD, "CPackConfig.cmake"), "-B", cls.folder)
        (name,) = [name for name in os.listdir(cls.folder) if name.startswith("eddy_")]
        cls.package = os.path.join(cls.folder, name)
        cls.version = must("dpkg-deb", "-f", cls.package, "Version").strip()
        cls.later = {suffix: cls.next_package(suffix) for suffix in "12"}

    def setUp(self):
        self.container = must("docker", "run", "-d", "--network", "none", "--user", "root", "--entrypoint", "sleep", "--tmpfs",
                              "/var/lib/eddy", "eddy-runtime", "infinity").strip()
        self.addCleanup(must, "docker", "rm", "-f", "-v", self.container)
        # As a machine is: no user or folder of ours yet, and documentation is kept.
        self.inside("userdel eddy && rm -r /etc/eddy /etc/dpkg/dpkg.cfg.d/docker && chown root: /var/lib/eddy")

    def inside(self, script):
        return must("docker", "exec", self.container, "sh", "-ec", script)

    def there(self, path):
        return run("docker", "exec", self.container, "test", "-e", path).returncode == 0

    def install(self, package, *flags):
        must("docker", "cp", package, self.container + ":/tmp/eddy.deb")
        return self.inside("dpkg %s -i /tmp/eddy.deb 2>&1" % " ".join(flags))

    @classmethod
    def next_package(cls, suffix):
        """The same, as a later version whose configuration file says something more."""
        tree = os.path.join(cls.folder, "tree" + suffix)
        must("dpkg-deb", "-R", cls.package, tree)
        control = os.path.join(tree, "DEBIAN", "control")
        with open(control, encoding="utf-8") as file:
            text = file.read()
        with open(control, "w", encoding="utf-8") as file:
            file.write(text.replace("Version: " + cls.version, "Version: %s+%s" % (cls.version, suffix)))
        with open(tree + CONFIG, "a", encoding="utf-8") as file:
            file.write("# new in %s\n" % suffix)
        package = os.path.join(cls.folder, "eddy%s.deb" % suffix)
        must("dpkg-deb", "--root-owner-group", "-Znone", "-b", tree, package)
        return package

    def released_package(self):
        """The package of 0.6.0 without its documentation, of that release's programs, configuration and scripts."""
        tree = self.enterContext(tempfile.TemporaryDirectory())
        os.chmod(tree, 0o755)
        for folder in ("DEBIAN", "etc/eddy", "usr/bin", "usr/lib/systemd/system"):
            os.makedirs(os.path.join(tree, folder))
        places = {"eddy.toml": "etc/eddy", "eddyd.service": "usr/lib/systemd/system"}
        for name in (*places, "conffiles", "preinst", "postinst", "prerm", "postrm"):
            with open(os.path.join(tree, places.get(name, "DEBIAN"), name), "w", encoding="utf-8") as file:
                file.write(must("git", "show", "%s:tools/packaging/%s" % (RELEASED, name)))
                os.fchmod(file.fileno(), 0o755 if name.startswith("p") else 0o644)
        for program in ("eddyd", "eddyctl"):
            shutil.copy(os.path.join(os.environ["EDDY_OLD_BIN"], program), os.path.join(tree, "usr/bin"))
        with open(os.path.join(tree, "DEBIAN", "control"), "w", encoding="utf-8") as file:
            file.write("Version: 0.6.0\n" + must("dpkg-deb", "-f", self.package, "Package", "Architecture", "Maintainer", "Description"))
        package = os.path.join(self.folder, "released.deb")
        must("dpkg-deb", "--root-owner-group", "-Znone", "-b", tree, package)
        return package

    def start_node(self):
        """As the service does."""
        self.inside("touch /etc/default/eddyd")
        must("docker", "exec", "-d", "--user", "eddy", "-e", "EDDY_NODE_DATA_DIR=/var/lib/eddy", "-e", "EDDY_LISTENERS_LISTEN=127.0.0.1",
             self.container, "sh", "-c", "set -a; . /etc/default/eddyd; exec eddyd --config %s --pid-file /tmp/pid" % CONFIG)
        harness.wait_until(lambda: run("docker", "exec", self.container, "eddyctl", "health").returncode == harness.OK,
                           "the node to be ready", 60)

    def upgrade_running_release(self, change_configuration):
        self.install(self.released_package())
        self.inside(change_configuration)
        self.start_node()
        self.inside("eddyctl put greeting hello")
        self.install(self.package, "--force-confdef", "--force-confold")
        self.inside("kill $(cat /tmp/pid)")
        harness.wait_until(lambda: not self.there("/tmp/pid") and "eddyd" not in must("docker", "top", self.container), "it to stop", 60)
        self.start_node()
        self.assertIn("eddyd " + self.version, self.inside("eddyctl status || true"))
        self.assertEqual(self.inside("eddyctl get greeting"), "hello")

    @unittest.skipUnless(os.environ.get("EDDY_OLD_BIN"), "needs the programs of 0.6.0 in EDDY_OLD_BIN")
    def test_an_upgrade_from_the_release_keeps_data_and_an_edited_configuration(self):
        self.upgrade_running_release("sed -i 's/^cluster = .*/cluster = \"shop\"/' " + CONFIG)
        self.assertIn("cluster shop", self.inside("eddyctl status || true"))

    @unittest.skipUnless(os.environ.get("EDDY_OLD_BIN"), "needs the programs of 0.6.0 in EDDY_OLD_BIN")
    def test_an_upgrade_from_the_release_keeps_data_where_the_configuration_is_as_packaged(self):
        self.upgrade_running_release("true")

    def test_a_machine_gets_a_node_and_its_user(self):
        said = self.install(self.package)
        self.assertNotRegex(said.lower(), "warning|error")
        self.assertEqual(self.inside("dpkg-query -W -f '${db:Status-Status} ${Version}' eddy"), "installed " + self.version)
        for program in ("eddyd", "eddyctl"):
            self.assertIn(self.version, self.inside(program + " --version"))
        self.assertEqual(self.inside("dpkg --verify eddy"), "")
        for page in ("man1/eddyctl.1.gz", "man8/eddyd.8.gz"):
            self.assertIn(".TH EDDY", self.inside("zcat /usr/share/man/" + page))
        unit = self.inside("cat /lib/systemd/system/eddyd.service")
        user = self.inside("getent passwd eddy").strip().split(":")
        self.assertIn("User=%s\n" % user[0], unit)
        self.assertLess(int(user[2]), 1000)
        self.assertEqual(user[5:], ["/var/lib/eddy", "/usr/sbin/nologin"])
        self.assertEqual(self.inside("stat -c '%U %G %a' /var/lib/eddy").strip(), "eddy eddy 700")

    def test_the_node_runs_as_that_user_and_an_upgrade_leaves_it_running(self):
        self.install(self.package)
        self.start_node()
        self.inside("eddyctl put greeting hello")
        self.install(self.later["1"])
        self.assertEqual(self.inside("eddyctl get greeting"), "hello")
        # The node still runs, so it may add files, and rename temporary ones.
        before = {name for name in self.inside("ls -A /var/lib/eddy").split() if not name.endswith(".new")}
        self.assertIn("CURRENT", before)
        self.inside("dpkg -P eddy 2>&1")
        self.assertLessEqual(before, set(self.inside("ls -A /var/lib/eddy").split()))

    def test_a_configuration_that_was_changed_is_kept_until_the_package_is_purged(self):
        self.install(self.package)
        self.install(self.later["1"])
        self.assertIn("# new in 1", self.inside("cat " + CONFIG), "nobody had changed it")
        self.inside("echo '# mine' >>%s" % CONFIG)
        # As one who answers the question with no, which is what Return does.
        self.install(self.later["2"], "--force-confdef", "--force-confold")
        self.assertIn("# mine", self.inside("cat " + CONFIG))
        self.assertIn("# new in 2", self.inside("cat %s.dpkg-dist" % CONFIG))
        self.inside("dpkg -r eddy 2>&1")
        self.assertFalse(self.there("/usr/bin/eddyd"))
        self.assertIn("# mine", self.inside("cat " + CONFIG))
        self.inside("dpkg -P eddy 2>&1")
        self.assertFalse(self.there("/etc/eddy"))
        self.assertEqual(self.inside("stat -c %U /var/lib/eddy").strip(), "eddy")
        self.install(self.package)
        self.assertNotIn("# mine", self.inside("cat " + CONFIG))


if __name__ == "__main__":
    unittest.main(verbosity=2)
