"""The Python and JavaScript clients stay in the cluster that answered first, unless it is rebuilt at all their addresses."""

import contextlib
import subprocess
import unittest

import toolchains
from harness import HTTP, Cluster
from http_clients_support import ROOT
from port_forward import PortForward

# Each writes the keys that it reads from its input, on new connections, and prints the outcomes.
PYTHON = """
import sys
from eddy_client import Client, EddyError
client = Client(sys.argv[1], user="default", password="secret", timeout=3)
for key in sys.stdin:
    try:
        client.put("default", key.strip(), "v")
        print("stored", flush=True)
    except EddyError as error:
        print(error.code, flush=True)
    client.close()
"""
JAVASCRIPT = """
const client = new (require("./index.js").Client)(process.argv[1], { user: "default", password: "secret", timeoutMs: 3000 });
require("node:readline").createInterface({ input: process.stdin }).on("line", async (key) => {
  const outcome = await client.put("default", key, "v").then(() => "stored", (error) => error.code);
  await new Promise(setImmediate);
  client.close();
  console.log(outcome);
});
"""


class ClusterIdentityTest(unittest.TestCase):
    def check(self, language, *command):
        with contextlib.ExitStack() as stack:
            ours, other = (stack.enter_context(Cluster(1, flags=("--durability", "os"))) for _ in range(2))
            nowhere = (ours.host(99), HTTP)
            first, second = (stack.enter_context(PortForward((ours.host(k), HTTP), nowhere)) for k in (101, 102))
            client = stack.enter_context(subprocess.Popen([*command, f"{ours.host(101)},{ours.host(102)}"], cwd=ROOT / "client" / language,
                                                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))

            def put(key):
                print(key, file=client.stdin, flush=True)
                return client.stdout.readline().strip()

            first.target = (ours.host(1), HTTP)
            self.assertEqual(put("first"), "stored")
            first.target, second.target = nowhere, (other.host(1), HTTP)
            self.assertEqual(put("astray"), "unavailable")
            self.assertIn(b"/livez", second.sent)
            self.assertNotRegex(bytes(second.sent), rb"Authorization|astray")
            first.target = second.target
            self.assertEqual(put("rebuilt"), "stored")
            self.assertEqual(other.nodes[0].get("rebuilt"), "v")

    def test_python(self):
        toolchains.require("python3")
        self.check("python", "python3", "-B", "-c", PYTHON)

    def test_javascript(self):
        toolchains.require("node")
        self.check("javascript", "node", "-e", JAVASCRIPT)


if __name__ == "__main__":
    unittest.main(verbosity=2)
