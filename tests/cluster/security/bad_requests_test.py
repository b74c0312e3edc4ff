"""No JSON ends a node, and a node that does crash says where."""

import http.client
import json
import re
import resource
import signal
import unittest

import harness
from harness import Cluster

DEEP = '{"writes":' + "[" * 60000 + "]" * 60000 + ',"bucket":"b"}'
WIDE = "{" + ",".join('"k%05d":1' % i for i in range(10000)) + "}"
MANY = '{"writes":[' + ",".join("1" * 300000) + "]}"
WRONG_VALUES = (None, True, -1, 2 ** 64 - 1, 1.5, "", "text", [], [[]], [1], {}, {"a": {}},
                [{"name": 1, "kind": [], "peer": {}, "value": 1}],
                [{"name": "bucket/b", "value": {"n": {}, "consistency": 1}, "seen": "x"}], [{"name": "function/f", "value": {"code": 1}}],
                [{"kind": "weight", "node": "n1", "weight": "x", "zone": 1, "by": 1}],
                [{"peer": "n1", "way": 1, "drop": "x", "delay_ms": []}])


def post(node, path, body):
    connection = http.client.HTTPConnection(node.address, harness.HTTP, timeout=60)
    try:
        connection.request("POST", path, body, {"Content-Type": "application/json"})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


class BadRequestsTest(unittest.TestCase):
    def test_json_over_a_limit_is_refused_by_name_and_only_after_a_login(self):
        with Cluster(1) as cluster, cluster.nodes[0].resp() as admin:
            node = cluster.nodes[0]
            for path in ("/txn", "/admin/v1/settings.show", "/admin/v1/changes.next"):
                for body, limit in ((DEEP, "32 levels of nesting"), (WIDE, "members in one object")):
                    status, text = post(node, path, body)
                    self.assertEqual(status, 413, path)
                    self.assertIn(limit, text)
            self.assertIn("250000 values", post(node, "/txn", MANY)[1])
            admin.ask("ACL", "SETUSER", "root", "on", ">root", "allkeys", "allcommands")
            admin.ask("ACL", "SETUSER", "default", "off")
            for path in ("/txn", "/admin/v1/settings.show", "/admin/v1/changes.next", "/admin/v1/keys.page"):
                for body in (DEEP, WIDE, "no JSON"):
                    self.assertEqual(post(node, path, body)[0], 401, path)
            self.assertEqual(post(node, "/admin/v1/cluster.status", DEEP)[0], 200)

    def test_a_long_bucket_name_is_not_copied_into_every_step_of_a_transaction(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            status, text = post(node, "/txn", json.dumps({"bucket": "b" * 1000000, "reads": [{"key": "k"}] * 500}))
            self.assertEqual(status, 413, text)
            with open("/proc/%d/status" % node.process.pid, encoding="ascii") as figures:
                peak_kb = int(re.search(r"VmHWM:\s+(\d+)", figures.read())[1])
            self.assertLess(peak_kb, 400000)

    def test_no_admin_call_fails_on_an_argument_of_the_wrong_type(self):
        with Cluster(1, flags=("--enable-fault-injection",)) as cluster:
            node = cluster.nodes[0]
            sound = {"changes": [{"name": "bucket/b", "value": {"r": 1}}], "plan": True, "bucket_base64": "Yg==", "key_base64": "aw=="}
            for call in json.loads(post(node, "/admin/v1/", "{}")[1])["calls"]:
                others = {name: sound[name] for name in call["arguments"] if name in sound}
                for name in call["arguments"]:
                    for value in WRONG_VALUES:
                        status, text = post(node, "/admin/v1/" + call["call"], json.dumps({**others, name: value}))
                        self.assertNotEqual(status, 500, (call["call"], name, value, text))
            self.assertIsNone(node.process.poll())

    def test_a_fatal_signal_leaves_a_log_line_with_a_stack_trace(self):
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            for number in (signal.SIGSEGV, signal.SIGABRT):
                resource.prlimit(node.process.pid, resource.RLIMIT_CORE, (0, 0))
                node.signal(number)
                self.assertEqual(node.end(), -number)
                line = json.loads(node.log().splitlines()[-1])
                self.assertEqual((line["level"], line["node"]), ("error", "n1"))
                self.assertRegex(line["time"], r"^20\d\d-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$")
                self.assertRegex(line["text"], r"^fatal signal %s .* #\d+ eddyd\+0x[0-9a-f]+ _ZN4eddy6server7Process3Run" % number.name)
                node.restart()


if __name__ == "__main__":
    unittest.main(verbosity=2)
