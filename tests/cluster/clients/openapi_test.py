"""docs/reference/openapi.yaml is valid, describes every route, parameter and admin call of a node, and fits the node's responses."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import unittest
import urllib.parse

import jsonschema
import yaml

import dynamodb_support
import harness

DOCUMENT = yaml.load((pathlib.Path(os.environ["EDDY_ROOT"]) / "docs/reference/openapi.yaml").read_bytes(), yaml.CSafeLoader)
OPENAPI_SCHEMA = pathlib.Path("/usr/share/openapi-specification/schemas/v3.0/schema.yaml")
KEY, KEYS, CHANGES = "/kv/{bucket}/{key}", "/kv/{bucket}/", "/changes/{bucket}"
TABLE, ITEM = "/kv/table:{table}/{key}", "/kv/table:{table}/{key}/{sort}"
ROWS, INDEX = "/rows/{bucket}/{key}", "/index/{bucket}/{index}"
ADMIN = "/admin/v1/"

ARGUMENTS = {
    "bucket_base64": "c2hvcA==", "key_base64": "aw==", "id": "trace", "wait_ms": 1, "kind": "repair", "partition": 0, "least": 2, "most": 5,
    "after_ms": 0, "replicas": 1, "node": "n1", "by": "test", "level": "info", "slots": [[0, 16383]], "hot_keys": True, "staged": False,
    "passwords": False, "wait": True, "plan": False, "unused": [], "rules": [{"peer": "n1", "delay_ms": 1}], "clock_offset_ms": 0,
    "disk_full": False, "changes": [{"kind": "weight", "node": "n1", "weight": 2}],
}


def expanded(part, closed=False):
    """With references resolved, and `nullable` in JSON Schema's terms. `closed` forbids the fields that are not described."""
    if isinstance(part, list):
        return [expanded(item, closed) for item in part]
    if not isinstance(part, dict):
        return part
    if "$ref" in part:
        _, section, kind, name = part["$ref"].split("/")
        return expanded(DOCUMENT[section][kind][name], closed)
    result = {name: expanded(value, closed and name != "allOf") for name, value in part.items()}
    if result.get("nullable"):
        result["type"] = [result["type"], "null"]
    if closed and "properties" in result:
        result["additionalProperties"] = False
    return result


def operation_of(method, path):
    # Admin responses describe only their main fields.
    item = expanded(DOCUMENT["paths"][path], closed=not path.startswith(ADMIN))
    return {**item[method], "parameters": item.get("parameters", []) + item[method].get("parameters", [])}


def validate(value, schema):
    jsonschema.Draft4Validator(schema).validate(value)


class OpenApiTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.enterClassContext(harness.Cluster(1, flags=["--enable-fault-injection"])).nodes[0]
        cls.node.ctl("bucket", "create", "bank", "consistency=linearizable").check_returncode()
        cls.node.ctl("bucket", "create", "users", "indexes=email,age:ordered").check_returncode()
        dynamodb_support.create_table(dynamodb_support.client(cls.node), "events", "source", "at:N")

    @contextlib.contextmanager
    def send(self, method, target, body=None, headers=None):
        with contextlib.closing(http.client.HTTPConnection(self.node.address, harness.HTTP, timeout=60)) as connection:
            connection.request(method.upper(), target, body, headers or {})
            with connection.getresponse() as response:
                yield response

    def text(self, *request):
        with self.send(*request) as response:
            return response.read().decode()

    def call(self, status, method, path, body=None, **parameters):
        """Builds a request from the description, as a generated client does, and checks the response against it."""
        operation = operation_of(method, path)
        described = {parameter["name"].replace("-", "_"): parameter for parameter in operation["parameters"]}
        places = {"path": {"bucket": "shop", "key": "k"}, "query": {}, "header": {}}
        for name, value in parameters.items():
            validate(value, described[name]["schema"])
            places[described[name]["in"]][described[name]["name"]] = value if isinstance(value, (str, list)) else json.dumps(value)
        if body is not None:
            kind, content = next(iter(operation["requestBody"]["content"].items()))
            validate(body, content["schema"])
            places["header"]["Content-Type"] = kind
            body = json.dumps(body) if kind == "application/json" else body
        query = urllib.parse.urlencode(places["query"], doseq=True, quote_via=urllib.parse.quote)
        with self.send(method, path.format(**places["path"]) + (query and f"?{query}"), body, places["header"]) as response:
            data = response.read()
        if status is not None:
            self.assertEqual(response.status, status, data)
        responses = operation["responses"]
        expected = responses[str(response.status) if response.status < 400 or str(response.status) in responses else "default"]
        self.assertIn("X-Eddy-Reply", response.headers)
        self.assertLessEqual({name for name in response.headers if name.startswith(("X-Eddy", "ETag"))},
                             {"X-Eddy-Reply", *expected.get("headers", ())})
        self.assertEqual(bool(data), "content" in expected)
        if data:
            kind = response.headers.get_content_type()
            data = json.loads(data) if kind == "application/json" else data.decode("latin-1")
            validate(data, expected["content"][kind]["schema"])
        return response.headers, data

    def test_the_document_is_valid(self):
        validate(DOCUMENT, yaml.safe_load(OPENAPI_SCHEMA.read_bytes()))
        names = [operation["operationId"] for item in expanded(DOCUMENT)["paths"].values()
                 for method, operation in item.items() if method != "parameters"]
        self.assertEqual(len(names), len(set(names)))

    def test_every_route_method_and_parameter_is_described(self):
        # The node's refusals list what it accepts.
        routes = {re.sub("BUCKET|KEY|INDEX", lambda name: f"{{{name[0].lower()}}}", route)
                  for route in re.findall(r"/[\w/]*", self.text("get", "/nothing"))}
        calls = {ADMIN + call["call"] for call in json.loads(self.text("get", ADMIN))["calls"]}
        self.assertEqual(set(DOCUMENT["paths"]), routes - {ADMIN + "CALL"} | calls | {KEYS, TABLE, ITEM})
        for path, item in DOCUMENT["paths"].items():
            target = path.format(bucket="b", key="k", table="events", index="i", sort=1)
            methods = set(item) - {"parameters", "head"}
            with self.subTest(path), self.send("patch", target) as response:
                allowed = set(response.headers["Allow"].lower().split(", ")) - {"head"}
                if path.startswith(ADMIN) or path == KEYS:
                    self.assertLessEqual(methods, allowed)
                else:
                    self.assertEqual(methods, allowed)
                for method in methods if path in (KEY, KEYS, ROWS, INDEX, CHANGES, TABLE) else ():
                    command = ('{"command": ["GET"]}', {"Content-Type": "application/json"}) if method == "post" else ()
                    known = json.loads(self.text(method, target + "?nothing=1", *command))["error"]["text"].rpartition("it takes ")[2]
                    described = {each["name"] for each in operation_of(method, path)["parameters"] if each["in"] == "query"}
                    self.assertEqual(described, set(known.split(", ")))

    def test_keys(self):
        self.call(404, "get", KEY, key="cart", X_Eddy_Session="new")
        tag = self.call(204, "put", KEY, "apples", key="cart", ttl="1h", w=1, If_None_Match="*")[0]["ETag"]
        self.assertEqual(self.call(200, "get", KEY, key="cart", r=1, sloppy=False, X_Eddy_Session="new")[1], "apples")
        self.assertEqual(self.call(200, "head", KEY, key="cart")[0]["ETag"], tag)
        self.call(404, "head", KEY, key="absent")
        self.call(304, "get", KEY, key="cart", If_None_Match=tag)
        self.call(304, "get", KEY, key="cart", wait=tag, timeout="1ms")
        for method, body in (("get", None), ("put", "1"), ("delete", None)):
            self.call(412, method, KEY, body, key="cart", If_Match='"0000000000000000"')
        self.call(204, "put", KEY, "\0", key="cart")
        headers, _ = self.call(409, "get", KEY, key="cart")
        validate(self.call(200, "get", KEY, key="cart", all=True)[1], expanded(DOCUMENT["components"]["schemas"]["KeyState"], True))
        self.call(204, "delete", KEY, key="cart", X_Eddy_Context=headers["X-Eddy-Context"], X_Eddy_Session="new")
        self.call(400, "get", KEY, r=9, X_Eddy_Session="new")
        headers, _ = self.call(404, "get", KEY, bucket="bank")
        self.call(204, "put", KEY, "1", bucket="bank", X_Eddy_Context=headers["X-Eddy-Context"])
        _, refusal = self.call(None, "put", KEY, "2", bucket="bank", X_Eddy_Context=headers["X-Eddy-Context"])
        self.assertEqual(refusal["error"]["code"], "conflict")

    def test_collections_listings_and_change_feeds(self):
        with self.node.resp() as client:
            client.ask("HSET", "hash", "a", "1")
            client.ask("RPUSH", b"\xff", "a")
        self.call(200, "get", KEY, bucket="redis", key="hash")
        self.call(200, "get", KEY, bucket="redis", key="%FF")
        _, page = self.call(200, "get", KEYS, bucket="redis", limit=1, r="one")
        self.call(200, "get", KEYS, bucket="redis", after=page["next"])
        self.call(400, "get", CHANGES, since="nonsense")
        with self.send("get", "/changes/redis?since=0") as response:
            self.assertIn(response.headers.get_content_type(), operation_of("get", CHANGES)["responses"]["200"]["content"])
            changes = [json.loads(line[5:]) for line in iter(response.readline, b"event: listed\n") if line.startswith(b'data: {"')]
        self.assertGreaterEqual(len(changes), 2)
        validate(changes, {"items": expanded(DOCUMENT["components"]["schemas"]["Change"], True)})

    def test_rows_and_indexes(self):
        for sort in "abc":
            self.call(204, "put", KEY, "hi", bucket="users", key="ann", sort=sort, index=[f"email:{sort}@example.org", "age:31"])
        _, page = self.call(200, "get", ROWS, bucket="users", key="ann", reverse=True, limit=2)
        _, rest = self.call(200, "get", ROWS, bucket="users", key="ann", reverse=True, after=page["next"], values=False)
        self.assertEqual([row["sort"] for row in page["rows"] + rest["rows"]], ["c", "b", "a"])
        self.assertEqual(len(self.call(200, "get", INDEX, bucket="users", index="email", term="b@example.org")[1]["keys"]), 1)
        self.assertIn("next", self.call(200, "get", INDEX, bucket="users", index="age", prefix="3", limit=1)[1])
        self.call(400, "delete", ROWS, bucket="users", key="ann")
        self.assertEqual(self.call(200, "delete", ROWS, bucket="users", key="ann", to="b")[1]["deleted"], 2)

    def test_commands(self):
        command = {"command": ["HINCRBY", {"base64": "/w=="}, 2], "request_id": "first"}
        for retry in ({}, {"sent_ago_ms": 1}):
            self.assertEqual(self.call(200, "post", KEY, command | retry, key="stats")[1], {"answer": 2})
        self.call(409, "post", KEY, {"command": ["SADD", "a"]}, key="stats", X_Eddy_Request_Id="second")

    def test_batches(self):
        def statuses(*operations):
            batch = {"bucket": "users", "w": "all", "operations": list(operations)}
            _, reply = self.call(200, "post", "/batch", batch, X_Eddy_Session="new")
            return [result["status"] for result in reply["results"]]

        put = {"op": "put", "key": "bob", "sort_base64": "/w==", "value_base64": "/w==", "if_none_match": "*", "ttl_ms": 600000,
               "content_type": "image/png", "metadata": {"owner": "bob"}, "index": {"email": "bob@example.org"}}
        self.assertEqual(statuses(put, {"op": "get", "key": "bob"}, {"op": "get", "key": "eve", "r": 9}), [204, 404, 400])
        self.assertEqual(statuses(put, {"op": "delete", "key": "eve"}), [412, 204])
        self.assertEqual(statuses({"op": "get", "key": "bob", "sort_base64": "/w=="}), [200])
        self.call(400, "post", "/batch", {"bucket": "users", "operations": [put, put]})

    def test_tables(self):
        self.assertEqual(self.call(200, "get", TABLE, table="events", reverse=True, limit=5)[1]["Items"], [])
        self.call(404, "get", ITEM, table="events", sort="1")

    def test_transactions(self):
        transaction = {"bucket": "bank", "checks": [{"key": "ann", "exists": False}], "reads": [{"key": "ann"}, {"key_base64": "/w=="}],
                       "writes": [{"key": "ann", "value": "1", "ttl_ms": 600000}, {"key": "bob", "command": ["INCR"]},
                                  {"key_base64": "/w==", "value_base64": "/w=="}, {"key": "old", "delete": True},
                                  {"key": "ann", "sort": "1", "command": ["INCR"]}]}
        self.call(200, "post", "/txn", transaction)
        self.call(412, "post", "/txn", transaction)
        self.call(200, "post", "/txn", {"bucket": "bank", "reads": transaction["reads"]})
        self.call(412, "post", "/txn", {"checks": [{"bucket": "bank", "key": "old", "value": "1"}]})
        self.call(400, "post", "/txn", {})

    def test_monitoring_and_every_admin_call(self):
        for value in "12":
            self.call(204, "put", KEY, value)
        for path, item in DOCUMENT["paths"].items():
            if "{" in path or path in ("/txn", "/batch"):
                continue
            name, (method,) = path.removeprefix(ADMIN), item
            operation = item[method]
            schema = operation["requestBody"]["content"]["application/json"]["schema"] if method == "post" else {}
            takes = schema.get("properties", [parameter["name"] for parameter in operation.get("parameters", ())])
            arguments = {argument: ARGUMENTS[argument] for argument in takes if argument in ARGUMENTS}
            if name == "settings.change":
                arguments["changes"] = [{"name": "bucket/new", "value": {"r": 1}, "seen": 0}]
            # The others, such as cluster.force, may be refused by a healthy cluster.
            is_typed = "$ref" in str(operation["responses"]["200"]) or not path.startswith(ADMIN)
            with self.subTest(path):
                self.call(200 if is_typed else None, method, path,
                          *([arguments] if method == "post" else []), **(arguments if method == "get" else {}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
