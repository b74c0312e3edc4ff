"""tools/local_cluster.py gives no address or port to two callers, and reports a node that does not start."""

import os
import socket
import sys
import tempfile
import unittest
from unittest import mock

sys.path.append(os.path.join(os.environ["EDDY_ROOT"], "tools"))

import local_cluster  # noqa: E402


class LocalClusterTest(unittest.TestCase):
    def test_a_reserved_network_is_not_given_again_although_nothing_listens_there(self):
        numbers = local_cluster.reserve_network().split(".")[1:]
        with mock.patch("random.randrange", side_effect=list(map(int, numbers)) * local_cluster.RESERVE_ATTEMPTS):
            self.assertRaises(local_cluster.ClusterError, local_cluster.reserve_network)

    def test_a_reserved_port_is_not_given_again(self):
        with mock.patch("random.randrange", return_value=local_cluster.reserve_port()):
            self.assertRaises(local_cluster.ClusterError, local_cluster.reserve_port)

    def test_a_network_with_a_leftover_server_is_not_given(self):
        network = local_cluster.reserve_network()
        numbers = list(map(int, network.split(".")[1:]))
        with socket.create_server((network + ".2", local_cluster.PEER)), mock.patch("local_cluster._reserve", return_value=True), \
                mock.patch("random.randrange", side_effect=numbers * local_cluster.RESERVE_ATTEMPTS):
            self.assertRaises(local_cluster.ClusterError, local_cluster.reserve_network)

    def test_a_node_that_ends_while_starting_is_reported_with_its_log(self):
        eddyd = os.path.join(os.environ["EDDY_BIN"], "eddyd")
        with tempfile.TemporaryDirectory() as folder, local_cluster.Cluster(eddyd, folder, "test", 1, ["--no-such-flag"]) as cluster:
            self.assertRaisesRegex(local_cluster.ClusterError, "(?s)n1 ended with code 2:.*--no-such-flag", cluster.start)


if __name__ == "__main__":
    unittest.main()
