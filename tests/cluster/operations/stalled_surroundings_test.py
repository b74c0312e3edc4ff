"""A node keeps serving, and stops when told to, while its log's reader, its files or the lookup of names stall."""

import contextlib
import os
import pathlib
import signal
import unittest

import harness
from harness import OK, STOPPED, Cluster


def open_for_stalled_reader(path):
    """A descriptor that keeps the reader of this pipe waiting; None if there is no reader yet."""
    with contextlib.suppress(OSError):
        return os.open(path, os.O_WRONLY | os.O_NONBLOCK)
    return None


class StalledSurroundingsTest(unittest.TestCase):
    def test_nobody_reads_the_log(self):
        with Cluster(1, start=False) as cluster:
            (node,) = cluster.nodes
            os.mkfifo(node.log_path)
            pipe = os.open(node.log_path, os.O_RDWR | os.O_NONBLOCK)
            self.addCleanup(os.close, pipe)
            with contextlib.suppress(BlockingIOError):
                while os.write(pipe, bytes(4096)):
                    pass
            node.start()
            os.unlink(node.log_path)  # or a failure would wait to read it
            node.wait_ready()
            self.assertEqual(node.ctl("bucket", "create", "carts").returncode, OK)
            self.assertEqual(node.put("k", "v"), OK)
            self.assertEqual(node.stop(), STOPPED)

    def test_the_certificate_and_the_configuration_cannot_be_read(self):
        with Cluster(1, start=False) as cluster:
            (node,) = cluster.nodes
            for words in (("ca",), ("node", "n1", "--host", node.address)):
                node.ctl("cert", *words, "--of", "test", "--dir", cluster.folder).check_returncode()
            certificate, config, authority = node.directory + ".crt", node.directory + ".toml", f"{cluster.folder}/ca.crt"
            pathlib.Path(config).write_text("[listeners]\nio_uring = false\n", encoding="ascii")
            node.flags = ("--config", config)
            node.environment = {"EDDY_TLS_CLIENTS": "accept", "EDDY_TLS_CA": authority, "EDDY_TLS_CERTIFICATE": certificate,
                                "EDDY_TLS_KEY": node.directory + ".key"}
            cluster.start()
            for path in (certificate, config):
                os.unlink(path)
                os.mkfifo(path)
            node.signal(signal.SIGHUP)
            for path in (certificate, config):
                self.addCleanup(os.close, harness.wait_until(lambda path=path: open_for_stalled_reader(path), f"a read of {path}"))
            self.assertEqual(node.put("k", "v", "--ca", authority), OK)
            self.assertEqual(node.counter("now_io_uring"), 0)
            self.assertEqual(node.stop(), STOPPED)

    @unittest.skipUnless(harness.may_mount(), "no mount namespaces here")
    def test_peers_reconnect_while_their_names_cannot_be_found(self):
        with Cluster(2, flags=("--enable-fault-injection",), start=False) as cluster:
            n1, n2 = cluster.nodes
            hosts, sources = (pathlib.Path(cluster.folder, name) for name in ("hosts", "nsswitch.conf"))
            hosts.write_text("".join(f"{node.address} {node.name}.test\n" for node in cluster.nodes), encoding="ascii")
            sources.write_text("hosts: files\n", encoding="ascii")
            mount = 'mount --bind "$1" /etc/hosts && mount --bind "$2" /etc/nsswitch.conf && shift 2 && exec "$@"'
            for node in cluster.nodes:
                node.wrapper = ("unshare", "-rm", "sh", "-c", mount, "sh", str(hosts), str(sources))
                node.seeds, node.flags = f"n1@n1.test:{harness.PEER},n2@n2.test:{harness.PEER}", ("--listen", node.address)
            cluster.start()
            hosts.write_text("", encoding="ascii")

            def both_store():
                with contextlib.suppress(harness.RespError):
                    n1.put_new({"k": "v"}, "W", 2)
                    return True
                return False

            n1.admin("fault.set", rules=[{"peer": n2.name, "drop": True}])
            harness.wait_until(lambda: not both_store() and "lost the connection" in n1.log(), "the connection to break")
            n1.admin("fault.set", rules=[])
            harness.wait_until(both_store, "a new connection")


if __name__ == "__main__":
    unittest.main(verbosity=2)
