"""Debian 13 in a debootstrap tree: the two commands of the README work there, and data moves between its RocksDB and ours.

The tree has mounts and process ids of its own, so whatever runs in it ends with each command."""

import glob
import os
import shutil
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.join(os.environ["EDDY_ROOT"], "tests", "cluster", "support"))
import harness  # noqa: E402
from commands import ROOT, Commands  # noqa: E402

must = Commands(harness.daemon_environment()).must
HOUR = 3600
ENTER = """mount --bind "$0" "$0" && mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && cd "$0" &&
mkdir -p old && pivot_root . old && umount -l old && cd /src && exec env -i HOME=/root PATH=/usr/sbin:/usr/bin "$@\""""


def mirror():
    targets = must("apt-get", "indextargets", "--format", "$(CODENAME) $(SITE)", "Identifier: Packages")
    return next(line.split()[1] for line in targets.splitlines() if line.split()[0] in ("bookworm", "trixie"))


@unittest.skipUnless(os.geteuid() == 0 and shutil.which("debootstrap"), "needs root and debootstrap")
class Debian13Test(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tree = os.path.join(cls.enterClassContext(tempfile.TemporaryDirectory(dir="/var/tmp")), "trixie")
        must("debootstrap", "--variant=minbase", "--include=git,ca-certificates", "trixie", cls.tree, mirror(), seconds=HOUR)
        shutil.copy("/etc/hosts", os.path.join(cls.tree, "etc"))
        with open(os.path.join(cls.tree, "etc/apt/apt.conf.d/50host"), "w", encoding="utf-8") as file:
            file.writelines(line + "\n" for line in must("apt-config", "dump").splitlines() if line.startswith("Acquire::http::Proxy "))
        must("git", "clone", "-q", "--no-hardlinks", ROOT, os.path.join(cls.tree, "src"))
        cls.inside("./dev build")

    @classmethod
    def wrapper(cls, *namespaces):
        return ("unshare", "--mount", *namespaces, "sh", "-c", ENTER, cls.tree)

    @classmethod
    def inside(cls, script, *namespaces):
        return must(*cls.wrapper("--pid", "--fork", "--kill-child", *namespaces), "bash", "-ec", script, seconds=2 * HOUR)

    def test_the_readme_starts_a_cluster_and_passes_the_tests(self):
        self.inside("apt-get install -y iproute2")
        # In a network of its own, because ./dev up takes the ports of a developer's cluster.
        said = self.inside("ip link set lo up; ./dev up; redis-cli -p 7379 set user:7 Ada; redis-cli -h 127.0.0.3 -p 7379 get user:7;"
                           "./dev down --wipe; ldd build/release/bin/eddyd", "--net")
        for text in ("\nAda\n", "librocksdb.so.9", "libllhttp"):
            self.assertIn(text, said)
        self.inside("ip link set lo up; .ci/run", "--net")

    def test_data_moves_both_ways(self):
        with harness.Cluster(1, start=False) as cluster:
            node = cluster.nodes[0]
            flags = ("--cluster", cluster.name, "--name", node.name, "--seeds", node.seeds, "--data-dir")
            ours = (harness.EDDYD, *flags, os.path.join(self.tree, "data"))
            theirs = (*self.wrapper(), "build/release/bin/eddyd", *flags, "/data")
            values = {}
            for turn, command in enumerate((theirs, ours, theirs, ours)):
                node.process = cluster.launch(command, node.log_path)
                node.wait_ready()
                node.assert_holds(values)
                written = {"k%d:%d" % (turn, i): "v%d" % i for i in range(100)}
                node.put_new(written)
                values.update(written)
                # A clean stop leaves the data in tables, and a kill leaves it in the log.
                if turn < 2:
                    self.assertEqual(node.stop(), harness.STOPPED)
                else:
                    node.kill()
            self.assertNotIn("corrupt", node.log())

    def test_tables_in_the_format_of_rocksdb_9_are_refused_as_too_new(self):
        self.inside("apt-get install -y rocksdb-tools")
        with harness.Cluster(1, start=False) as cluster:
            node = cluster.nodes[0]
            node.directory = os.path.join(self.tree, "newer")
            node.restart()
            node.put_new({"greeting": "hello"})
            self.assertEqual(node.stop(), harness.STOPPED)
            # RocksDB's own tool writes a table in its default format.
            (current,) = glob.glob("**/CURRENT", root_dir=node.directory, recursive=True)
            database = os.path.join("/newer", os.path.dirname(current))
            self.inside(f"for words in 'put k v' compact; do ldb --db={database} --try_load_options=false $words; done")
            tables = set(glob.glob(self.tree + database + "/*.sst"))
            node.start()
            self.assertEqual(node.end(), harness.NO_DIRECTORY)
            self.assertIn("table format 6, which is too new", node.log())
            self.assertEqual(set(glob.glob(self.tree + database + "/*.sst")), tables)


if __name__ == "__main__":
    unittest.main(verbosity=2)
