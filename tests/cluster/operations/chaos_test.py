"""eddyctl chaos, with one seed: the cluster that it breaks keeps its promises, several kinds of fault
were made, and the report is there. And what the fault door refuses."""

import json
import os
import subprocess
import tempfile
import unittest

import harness
from harness import EDDYCTL, OK, USAGE, Cluster

SECONDS, KINDS_MIN = (60, 5) if harness.LONG else (20, 3)


class ChaosTest(unittest.TestCase):
    def test_promises_hold_while_everything_breaks(self):
        with tempfile.TemporaryDirectory() as folder:
            ended = subprocess.run([EDDYCTL, "chaos", "--seconds", str(SECONDS), "--seed", "7", "--report", folder],
                                   capture_output=True, timeout=SECONDS + 240)
            said = ended.stderr.decode() + ended.stdout.decode()
            self.assertEqual(ended.returncode, OK, said)
            self.assertRegex(ended.stdout.decode().splitlines()[-1],
                             r"^KEPT: seed 7, [0-9,]+ writes acknowledged, 0 lost, [0-9,]+ unknown, converged in")
            with open(os.path.join(folder, "report.json"), encoding="utf-8") as file:
                report = json.load(file)
            self.assertGreater(report["writes_acknowledged"], 500)
            self.assertGreater(report["transactions"], 100, report["notes"])
            self.assertGreater(report["queue_commands"], 50)
            self.assertGreater(report["table_requests"], 20, report["notes"])
            self.assertEqual([load["name"] for load in report["workloads"] if load["safe"] and load["served"] > 0],
                             ["siblings", "spread keys", "transactions", "queues", "cache", "table", "carts"], report["notes"])
            self.assertEqual({load["available"] for load in report["workloads"]}, {True if harness.LONG else None})
            self.assertGreater(report["final_reads"], 5000)
            self.assertGreaterEqual(len({fault["kind"] for fault in report["faults"]}), KINDS_MIN, report["faults"])
            with open(os.path.join(folder, "report.html"), encoding="utf-8") as file:
                self.assertIn('"verdict":"KEPT', file.read())

    def test_promises_hold_while_regions_are_cut_off_and_killed(self):
        with tempfile.TemporaryDirectory() as folder:
            command = [EDDYCTL, "chaos", "--regions", "2", "--seconds", str(SECONDS), "--seed", "1", "--report", folder, "--json"]
            ended = subprocess.run(command, capture_output=True, timeout=SECONDS + 240)
        self.assertEqual(ended.returncode, OK, ended.stderr.decode())
        report = json.loads(ended.stdout)
        self.assertGreater(report["writes_acknowledged"], 200)
        self.assertLessEqual({"region kill", "region cut"}, {fault["kind"] for fault in report["faults"]})

    def test_mistakes_are_named(self):
        for words, text in ((("--nodes", "2"), b"--nodes"), (("--seconds", "0"), b"--seconds"),
                            (("--eddyd", "/nowhere"), b"/nowhere"), (("--regions", "2", "--nodes", "4"), b"--regions"),
                            (("--compose", "docker"), b"--docker"), (("--docker", "--eddyd", "eddyd"), b"--eddyd")):
            ended = subprocess.run([EDDYCTL, "chaos", *words], capture_output=True, timeout=60)
            self.assertEqual(ended.returncode, USAGE, ended)
            self.assertIn(text, ended.stderr)

    def test_what_docker_lacks_is_named(self):
        compose_files = os.path.join(os.path.dirname(__file__), "..", "..", "..", "docker")
        with tempfile.TemporaryDirectory() as path:
            def refused(text, *words):
                ended = subprocess.run([EDDYCTL, "chaos", "--docker", *words], env={"PATH": path}, capture_output=True, timeout=60)
                self.assertEqual(ended.returncode, USAGE, ended)
                self.assertIn(text, ended.stderr)

            def docker_answers(*words):
                docker = os.path.join(path, "docker")
                with open(docker, "w", encoding="utf-8") as script:
                    script.write('#!/bin/sh\ncase "$1" in %s) ;; *) echo no such thing; exit 1 ;; esac\n' % "|".join(words))
                os.chmod(docker, 0o755)

            refused(b"--compose", "--compose", path)
            refused(b"apt-get install docker.io", "--compose", compose_files)
            docker_answers("nothing")
            refused(b"docker does not answer", "--compose", compose_files)
            docker_answers("version")
            refused(b"apt-get install docker-compose", "--compose", compose_files)
            docker_answers("version", "compose")
            refused(b"./dev docker image", "--compose", compose_files)


class FaultDoorTest(unittest.TestCase):
    def test_a_cut_node_is_missed_and_comes_back(self):
        with Cluster(3, flags=("--enable-fault-injection",)) as cluster:
            n1, n2, n3 = cluster.nodes
            self.assertEqual(n1.put("k", "v", "-w", "3"), OK)
            for node in (n1, n2):
                self.faults(node, [{"peer": "n3", "drop": True, "tunnel": False}])
            harness.wait_until(lambda: n1.put("k", "w", "-w", "3", "--timeout", "1s") != OK, "n3 to be missed")
            self.assertEqual(n1.put("k", "x"), OK)
            for node in (n1, n2):
                self.faults(node, [])
            harness.wait_until(lambda: n3.put("k", "y", "-w", "3", "--timeout", "1s") == OK, "n3 to be back")

    def faults(self, node, rules):
        ended = node.ctl("faults", "set", json.dumps(rules))
        self.assertEqual(ended.returncode, OK, ended)

    def test_no_node_lets_itself_be_broken_unless_told_at_its_start(self):
        with Cluster(1) as cluster:
            ended = cluster.nodes[0].ctl("faults", "set", "[]")
            self.assertEqual(ended.returncode, USAGE, ended)
            self.assertIn(b"--enable-fault-injection", ended.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
