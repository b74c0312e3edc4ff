"""More clients than the process may open files for: they are refused, the store goes on, and so does everybody once they
have left."""

import json
import os
import resource
import socket
import unittest

import harness

FILES = 512
CLIENTS = 600


class OpenFilesTest(unittest.TestCase):
    def test_clients_take_no_files_from_the_store(self):
        _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
        with harness.Cluster(1, start=False) as cluster:
            node = cluster.nodes[0]
            node.wrapper = ("prlimit", "--nofile=64:%d" % FILES)
            node.seeds, node.flags = "", ("--host", node.address, "--memory-limit", "128MiB")
            cluster.start()
            process = json.loads(node.ctl("doctor", "--json").stdout)
            self.assertIn("512 files", json.dumps(process), "the soft limit is raised, and doctor says that it is low")

            resource.setrlimit(resource.RLIMIT_NOFILE, (min(4096, most), most))
            with node.resp() as writer:
                self.assertEqual(writer.ask("SET", "k", "v"), b"OK")
                idle = [socket.create_connection((node.address, harness.RESP), timeout=30) for _ in range(CLIENTS)]
                try:
                    refused = harness.wait_until(lambda: self.refused(idle), "refusals")
                    self.assertLess(refused, CLIENTS, "not all")
                    # Enough for several flushes and compactions, which open files.
                    for i in range(60):
                        self.assertEqual(writer.ask("SET", "k%d" % i, os.urandom(1 << 20)), b"OK")
                    harness.wait_until(lambda: "more are refused" in node.log(), "the log to tell it")
                finally:
                    for client in idle:
                        client.close()
            # Others find room again.
            harness.wait_until(lambda: self.answers(node), "room for a client")
            self.assertEqual(node.stop(), harness.STOPPED)

    @staticmethod
    def refused(clients):
        count = 0
        for client in clients:
            client.setblocking(False)
            try:
                count += client.recv(100, socket.MSG_PEEK).startswith(b"-ERR max number of clients")
            except ConnectionError:
                count += 1  # without a word: one of very many
            except OSError:
                pass
        return count

    @staticmethod
    def answers(node):
        try:
            with node.resp() as client:
                return client.ask("GET", "k") == b"v"
        except (OSError, harness.RespError):
            return False


if __name__ == "__main__":
    unittest.main()
