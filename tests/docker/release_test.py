"""./dev release packs the built programs, and its archive works on systems that have none of their libraries.

Each command in such a system has its own mounts, network and process ids, so it reaches no other cluster and leaves no process behind."""

import os
import pathlib
import re
import shutil
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))
sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "lint"))
import debian13_test  # noqa: E402
import doc_links_test  # noqa: E402
import harness  # noqa: E402
from commands import ROOT, Commands, require_debian_compiler  # noqa: E402

COMMANDS = Commands(harness.daemon_environment())
run, must = COMMANDS.run, COMMANDS.must
SECONDS = 900
NOBODY = 65534
ISOLATED = ("unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc")
ENTER = f"""mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && "$1" ip link set lo up &&
exec chroot --userspec={NOBODY}:{NOBODY} "$0" /usr/bin/env -i PATH=/usr/bin:/bin sh -ec "cd '/opt/my programs'/eddy-*; $2\""""


def setUpModule():
    require_debian_compiler()


def release(out, *parts):
    must("./dev", "release", *parts, "--bin", harness.BIN, "--out", str(out), seconds=SECONDS)
    return out


def dead_links(folder):
    """Leaves out the paths in backticks, because those name files of the source."""
    return [finding for finding in doc_links_test.findings(folder) if not finding.endswith("` does not exist")]


class FilesTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def test_every_file_has_a_checksum_and_the_commit_is_named(self):
        release(self.folder, "clients")
        checked = re.findall(r"(?m)^(.*): OK$", must("env", "-C", str(self.folder), "LC_ALL=C", "sha256sum", "-c", "SHA256SUMS"))
        self.assertCountEqual([*checked, "SHA256SUMS"], os.listdir(self.folder))
        self.assertCountEqual([name.split(".")[-1] for name in checked], ["RELEASE", "whl", "tgz", "jar", "gz"])
        stated = dict(line.split(": ") for line in (self.folder / "RELEASE").read_text().splitlines())
        self.assertIn("{version}+{commit}".format(**stated), must(harness.EDDYD, "--version"))

    def test_the_debian_packages_have_the_licences_of_what_is_compiled_in(self):
        for package in release(self.folder, "deb").glob("*.deb"):
            must("dpkg-deb", "-x", str(package), str(self.folder / "root"))
        documents = self.folder / "root/usr/share/doc"
        for name in ("eddy", "libeddy0", "libeddy-dev"):
            self.assertIn("======== libflatbuffers-dev", (documents / name / "third-party.txt").read_text())
        self.assertTrue((documents / "eddy/docs/reference/openapi.yaml").exists())
        self.assertEqual(dead_links(documents / "eddy"), [])

    def test_the_manual_of_the_archive_needs_no_checkout(self):
        (archive,) = release(self.folder, "archive").glob("*.tar.gz")
        must("tar", "-xf", str(archive), "-C", str(self.folder), "--strip-components=1")
        self.assertEqual(dead_links(self.folder), [])
        for page in ("README.md", "docs/start/tour.md"):
            text = (self.folder / page).read_text()
            self.assertIn("\n./cluster up\n", text)
            self.assertNotIn("./dev", text)
        self.assertIn("curl -X PUT", (self.folder / "README.md").read_text())
        must("env", "-C", str(self.folder / "client/python"), sys.executable, "-c", "import eddy_client")

    def test_a_mistake_writes_and_deletes_nothing(self):
        (self.folder / "mine").touch()
        out = f"--out={self.folder}/new"
        for words, message in ((("archive", "--bin", harness.BIN, "--out", self.folder), "is not empty"),
                               (("archive", "--bin", self.folder, out), "has no eddyd and eddyctl"),
                               (("deb", "--bin", self.folder, out), "need the rest of the build"),
                               (("rpm", out), "does not know 'rpm'")):
            with self.subTest(message):
                ended = run("./dev", "release", *words)
                self.assertEqual(ended.returncode, 1)
                self.assertIn(message, ended.stderr)
                self.assertEqual(os.listdir(self.folder), ["mine"])


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class ArchiveTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory(dir="/var/tmp")))
        (cls.archive,) = release(cls.folder / "release", "archive").glob("*.tar.gz")
        cls.empty = cls.folder / "empty"
        cls.make_empty_root()
        cls.unpacked = cls.unpack(cls.empty)

    @classmethod
    def make_empty_root(cls):
        """It has two static programs for the scripts, and no library, loader or /etc."""
        must("env", "-C", str(cls.folder), "apt-get", "download", "bash-static", "busybox-static")
        for package in cls.folder.glob("*.deb"):
            must("dpkg-deb", "-x", str(package), str(cls.folder / "static"))
        for name in ("bin", "usr", "dev", "proc", "tmp"):
            (cls.empty / name).mkdir(parents=True)
        (cls.empty / "tmp").chmod(0o1777)
        (cls.empty / "usr/bin").symlink_to("../bin")
        shutil.copy(next(cls.folder.glob("static/**/bin/bash-static")), cls.empty / "bin/bash")
        cls.busybox = shutil.copy(next(cls.folder.glob("static/**/bin/busybox")), str(cls.empty / "bin"))
        must(cls.busybox, "--install", str(cls.empty / "bin"))

    @classmethod
    def unpack(cls, root):
        target = root / "opt/my programs"
        target.mkdir(parents=True)
        must("tar", "-xf", str(cls.archive), "-C", str(target))
        (unpacked,) = target.iterdir()
        os.chown(unpacked, NOBODY, NOBODY)
        return unpacked

    def inside(self, root, script):
        return must(*ISOLATED, "sh", "-c", ENTER, str(root), self.busybox, script, seconds=SECONDS)

    def assert_a_cluster_keeps_its_data(self, root):
        said = self.inside(root, "./cluster up --fresh; bin/eddyctl put basket quinces; ./cluster down")
        self.assertIn("Nodes stopped: 3.", said)
        self.assertNotIn("./dev", said)
        # The shell runs each command by starting eddyctl again.
        self.assertIn("quinces", self.inside(root, "./cluster up; echo get basket | bin/eddyctl shell --node 127.0.0.3; ./cluster down"))

    def test_a_cluster_keeps_its_data_in_an_empty_root(self):
        self.assert_a_cluster_keeps_its_data(self.empty)

    @unittest.skipUnless(shutil.which("debootstrap"), "needs debootstrap")
    def test_a_cluster_keeps_its_data_in_debian_13(self):
        root = self.folder / "trixie"
        # The first stage unpacks all essential packages, which is enough to run programs.
        must("debootstrap", "--foreign", "--variant=minbase", "trixie", str(root), debian13_test.mirror(), seconds=SECONDS)
        (root / "usr/bin/awk").symlink_to("mawk")
        if (root / "proc").is_symlink():  # as debootstrap leaves it when it runs in a container
            (root / "proc").unlink()
            (root / "proc").mkdir()
        self.unpack(root)
        self.assert_a_cluster_keeps_its_data(root)

    def test_chaos_runs_in_an_empty_root(self):
        self.inside(self.empty, "bin/eddyctl chaos --seconds 5 --rate 100 --clients 8")
        self.assertIn("<html", (self.unpacked / "report.html").read_text())

    def test_eddyctl_finds_eddyd_through_a_symbolic_link(self):
        self.assertIn("is good", self.inside(self.empty, 'ln -s "$PWD/bin/eddyctl" /tmp/ctl; /tmp/ctl config check share/eddy.toml'))

    def test_dev_up_takes_its_programs_without_compiling(self):
        checkout = self.folder / "checkout"  # without sources, and without the developer's own .eddy
        shutil.copytree(os.path.join(ROOT, "tools/dev"), checkout / "tools/dev")
        dev = shutil.copy(os.path.join(ROOT, "dev"), str(checkout))
        said = must(*ISOLATED, "sh", "-ec", '"$0" ip link set lo up; cd "$1"; "$2" up --bin bin --nodes 1; "$2" down; '
                    '"$2" up; "${2%dev}.eddy/bin/eddyctl" health; "$2" down',
                    self.busybox, str(self.unpacked), dev)
        self.assertEqual(said.count("Nodes stopped: 1."), 2)

    def test_each_library_has_its_licence(self):
        notices = (self.unpacked / "licences/third-party.txt").read_text()
        listed = re.findall(r"(?m)^======== ([a-z]\S+)$", notices)
        covered = {os.path.basename(path) for path in must("dpkg-query", "-L", *listed).splitlines()}
        libraries = set(os.listdir(self.unpacked / "lib")) - {"ld.so"} | {"liblua5.1-c++.a", "liblua5.1-cjson.a"}
        self.assertEqual(libraries - covered, set())
        self.assertTrue((self.unpacked / "licences/common-licenses/LGPL-2.1").exists())


if __name__ == "__main__":
    unittest.main(verbosity=2)
