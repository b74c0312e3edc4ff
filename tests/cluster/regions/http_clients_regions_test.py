"""The Python and JavaScript clients in a cluster of two regions with one node each, while the first region fails and returns,
and then is drained."""

import itertools
import json
import signal
import subprocess
import sys
import time
import unittest

import regions_test
from harness import wait_until
from http_clients_support import ROOT

sys.path.insert(0, str(ROOT / "client/python"))
from eddy_client import Client, EddyError  # noqa: E402

# Longer than the pause between a client's probes of its own region.
PROBE_SECONDS = 1.5


def coordinated_writes(node):
    return sum(count for _, count in node.admin("requests.show")["put"]["took_below_us"])


class FailoverTest(regions_test.RegionsCase):
    def setUp(self):
        self.start(("eu", "us"), verdict="")
        self.nodes = f"{self.eu.address},{self.us.address}"

    def test_the_python_client_stays_in_its_region_fails_over_and_returns(self):
        clients = {}

        def put(name, options, key):
            if name not in clients:
                clients[name] = self.enterContext(Client(self.nodes, timeout=60, **options))
            try:
                clients[name].put("default", key, "value")
                return "ok"
            except EddyError as error:
                return error.code

        self.check_failover(put)

    def test_the_javascript_client_stays_in_its_region_fails_over_and_returns(self):
        command = ["node", ROOT / "tests/cluster/regions/http_client_regions.mjs", self.nodes]
        program = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        self.addCleanup(program.kill)

        def put(*arguments):
            print(json.dumps(arguments), file=program.stdin, flush=True)
            return program.stdout.readline().strip()

        self.check_failover(put)

    def check_failover(self, put):
        keys = (f"key{k}" for k in itertools.count())

        def write(client, **options):
            """The region that took a write of the client with this name, or the error's code."""
            before = coordinated_writes(self.us)
            outcome = put(client, options, next(keys))
            if coordinated_writes(self.us) > before:
                return "us"
            return "eu" if outcome == "ok" else outcome

        self.assertEqual([write(f"client{k}") for k in range(8)], ["eu"] * 8)
        self.assertEqual(write("named", regions=["us", "eu"]), "us")
        self.assertEqual(write("misspelt", regions="EU"), "invalid-argument")

        self.eu.signal(signal.SIGSTOP)
        self.assertEqual(write("client0"), "unknown-outcome")
        self.assertEqual(write("client0"), "us")
        self.kill("eu")
        self.assertEqual([write("client1"), write("late")], ["us", "us"])

        self.link("eu")
        self.restart("eu")
        away, probed_at = ("client0", "client1", "late"), time.monotonic() + PROBE_SECONDS

        def stayed_away():
            self.assertEqual([write(client) for client in away], ["us"] * 3)
            return time.monotonic() > probed_at

        wait_until(stayed_away, "the clients to probe the region that lags", every=0.2)
        self.link()
        wait_until(lambda: {write(client) for client in away} == {"eu"}, "the clients to return", regions_test.SECONDS, every=0.2)
        self.assertEqual(write("named"), "us")

        # The drained node keeps running, and no write may fail before or after it has left.
        self.ctl(self.us, "region", "remove", "eu", "--yes")

        def has_left():
            regions = {write(client) for client in away}
            self.assertLessEqual(regions, {"eu", "us"})
            return regions == {"us"}

        wait_until(has_left, "the clients to leave the drained region", regions_test.SECONDS, every=0.2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
