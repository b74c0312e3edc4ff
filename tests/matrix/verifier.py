"""Compares a cluster with the data set through the three client protocols, and proves that every key is still writable."""

import base64
import json

from data_set import KEYSPACE_EVENTS, LIBRARIES, USERS, database_of, difference, run_steps
from deployment import RespError, harness, quoted
from diagnostics import explaining_failure
from tables import TableError, call
from values import Plain, Step, as_map

PROBLEMS_SHOWN = 25
SAMPLE_EVERY = 47


class Damage(AssertionError):
    """The cluster differs from the data set."""

    def __init__(self, problems):
        super().__init__(f"{len(problems)} problems:\n" + "\n".join(problems[:PROBLEMS_SHOWN]))
        self.problems = problems


def verify(deployment, data, degraded=False):
    """Reads everything, changes every key in the cluster and in `data`, and reads it again. Raises Damage.

    `degraded`: one node takes no writes, so buckets that write to all replicas are only read.
    """
    verify_reads(deployment, data)
    first, second = rotated_nodes(deployment, data)[1:]
    values = [value for value in data.values if not (degraded and data.needs_every_replica(value.bucket))]
    with explaining_failure(deployment):
        require_none(change_keys(deployment, data, values, first))
        with deployment.http(first) as client:
            for table in data.tables:
                table.change(client)
            if data.inbox:
                data.inbox.change(client)
        deployment.wait_for_regions()
        require_none(read_by_resp(deployment, data, second) + read_tables(deployment, data, second)
                     + read_rows(deployment, data, second))


def verify_reads(deployment, data):
    """Reads everything and changes nothing, although reading finishes transactions and repairs replicas. Raises Damage."""
    data.verifications += 1
    first, second, third = rotated_nodes(deployment, data)
    with explaining_failure(deployment):
        deployment.wait_for_regions()
        require_none(read_by_resp(deployment, data, first) + read_by_http(deployment, data, second)
                     + read_by_native(deployment, data, third) + list_keys(deployment, data, first, second, third)
                     + check_buckets(deployment, data, third) + check_users(deployment, second)
                     + check_stream_rights(deployment, data, second) + check_functions(deployment, data, first)
                     + read_tables(deployment, data, third) + read_rows(deployment, data, third))


def require_none(problems):
    if problems:
        raise Damage(problems)


def rotated_nodes(deployment, data):
    """Each verification gives the nodes other roles."""
    # With regions of three nodes each, they are never all in one.
    step = 2 if len({node.region for node in deployment.nodes}) > 1 else 1
    return [deployment.nodes[(data.verifications + step * number) % len(deployment.nodes)] for number in range(3)]


def compare(what, found, expected):
    problem = difference(found, expected)
    return [f"{what}: {problem}"] if problem else []


def expiry_shape(value, none):
    """The expected value and the shape for a time of expiry, where `none` stands for no expiry."""
    def shape(found):
        window = value.expiry_window()
        return expected if window and found != none and window[0] <= found <= window[1] else found

    expected = (value.expires_at_ms or f"{value.ttl_ms} ms after a write") if value.expiry_window() else none
    return expected, shape


def read_by_resp(deployment, data, node):
    def steps(value):
        if isinstance(value, Plain):
            return value.reads()
        expiry = Step(("PEXPIRETIME", value.key), *expiry_shape(value, -1 if value.type else -2))
        return [Step(("TYPE", value.key), (value.type or "none").encode()), expiry, *value.reads()]

    return run_steps(deployment, node, [(value, steps(value)) for value in data.values])


def element(shown):
    return base64.b64decode(shown["base64"]) if isinstance(shown, dict) else shown.encode()


def field(shown, name):
    return base64.b64decode(shown[name + "_base64"]) if name + "_base64" in shown else shown[name].encode()


def decoded(sibling):
    """A sibling in the JSON of HTTP and eddyctl, in the form of Value.shown()."""
    kind, shown = sibling.get("type"), sibling.get("value")
    if kind == "hash":
        return {element(name): element(value) for name, value, *_expiry in (shown.items() if isinstance(shown, dict) else shown)}
    if kind == "zset":
        return [(element(name), float(score)) for name, score in shown]
    if kind in ("set", "list"):
        return (sorted if kind == "set" else list)(map(element, shown))
    return field(sibling, "value") if kind is None else kind


def compare_siblings(value, protocol, siblings):
    what = f"{value}: {protocol}"
    problems = compare(what + " type", {sibling.get("type", "string") for sibling in siblings}, {value.type} - {None})
    if not problems and value.shown() is not None:
        found = [decoded(sibling) for sibling in siblings]
        if len(found) == len(value.shown()) == 1:
            problems += compare(what, found[0], value.shown()[0])
        else:
            problems += compare(what, sorted(found), value.shown())
    expected, shape = expiry_shape(value, None)
    for sibling in siblings:
        problems += compare(what + " expiry", shape(sibling.get("expires_at_ms")), expected)
    return problems


def path_of(bucket, key):
    return f"/kv/{quoted(bucket)}/{quoted(key)}"


def read_rows(deployment, data, node):
    if not data.inbox:
        return []
    with deployment.http(node) as client:
        return [problem for what, found, expected in data.inbox.comparisons(client)
                for problem in compare(f"{what} through {node.name}", found, expected)]


def read_by_http(deployment, data, node):
    problems = []
    with deployment.http(node) as client:
        for value in data.values:
            status, body = client.request("GET", path_of(value.bucket, value.key) + "?all=true")
            if status in (200, 404):
                problems += compare_siblings(value, f"HTTP through {node.name}", json.loads(body).get("siblings", []))
            else:
                problems.append(f"{value}: HTTP through {node.name}: {status} {body}")
        for bucket, key in data.absent:
            problems += compare(f"{bucket}/{key.decode()}: HTTP status", client.request("GET", path_of(bucket, key))[0], 404)
    return problems


def read_by_native(deployment, data, node):
    """One `eddyctl export` reads all keys. `eddyctl get` takes a process for each key, so it reads a changing sample."""
    protocol = f"eddyctl through {node.name}"
    keys = [json.dumps({"bucket": value.bucket, "key_base64": base64.b64encode(value.key).decode()}) for value in data.values]
    ended = deployment.run("export", "--keys", "-", node=node, stdin="\n".join(keys).encode())
    problems = [f"export through {node.name}: {ended.stderr[-500:]}"] if ended.returncode != harness.OK else []
    exported = {(line["bucket"], field(line, "key")): line for line in map(json.loads, ended.stdout.splitlines())}
    for value in data.values:
        line = exported.get((value.bucket, value.key))
        problems += compare_siblings(value, protocol, line.get("siblings", [line]) if line else [])
    for value in data.values[data.verifications % SAMPLE_EVERY::SAMPLE_EVERY]:
        ended = deployment.run("get", "--all", "--json", "--bucket", value.bucket, value.key, node=node)
        if ended.returncode in (harness.OK, harness.NOT_FOUND):
            problems += compare_siblings(value, protocol, json.loads(ended.stdout).get("siblings", []))
        else:
            problems.append(f"{value}: {protocol}: {ended.stderr}")
    return problems


def read_tables(deployment, data, node):
    problems = []
    with deployment.http(node) as client:
        for table in data.tables:
            try:
                for what, found, expected in table.comparisons(client):
                    problems += compare(f"table {table.name}: {what} through {node.name}", found, expected)
            except TableError as error:
                problems.append(f"table {table.name} through {node.name}: {error}")
    return problems


def scan(client):
    keys, cursor = set(), 0
    while True:
        cursor, page = client.ask("SCAN", cursor, "COUNT", 1000)
        keys.update(page)
        if cursor == b"0":
            return sorted(keys)


def list_by_http(client, bucket):
    keys, after = [], ""
    while True:
        page = client.get_json(f"/kv/{quoted(bucket)}/?limit=1000{after}")
        keys += [field(listed, "key") for listed in page["keys"]]
        if "next" not in page:
            return sorted(keys)
        after = "&after=" + page["next"]


def list_keys(deployment, data, resp_node, http_node, native_node):
    """The listings show the keys of the data set and no others."""
    expected = sorted((value.bucket.encode(), value.key) for value in data.values if value.type)
    listed = map(json.loads, deployment.ctl("keys", "--all-buckets", "--json", node=native_node).splitlines())
    problems = compare("eddyctl keys", sorted((field(key, "bucket"), field(key, "key")) for key in listed), expected)
    with deployment.http(http_node) as http:
        for bucket in data.buckets:
            keys = [key for its_bucket, key in expected if its_bucket == bucket.encode()]
            if database_of(bucket) is None:
                problems += compare(f"{bucket}: HTTP listing", list_by_http(http, bucket), keys)
                continue
            with deployment.resp(resp_node, database_of(bucket)) as client:
                problems += compare(f"{bucket}: SCAN", scan(client), keys) + compare(f"{bucket}: DBSIZE", client.ask("DBSIZE"), len(keys))
    return problems


def check_buckets(deployment, data, node):
    listed = deployment.ctl_json("bucket", "list", node=node)
    found = {bucket["name"]: bucket["properties"] for bucket in listed["buckets"] if bucket["properties"]}
    return (compare("bucket defaults", listed["defaults"], data.defaults)
            + compare("bucket properties", found, {name: properties for name, properties in data.buckets.items() if properties}))


def reply_code(deployment, node, login, *command):
    """The first word of the error that this user gets, or "OK"."""
    try:
        with deployment.resp(node, login=login) as client:
            client.ask(*command)
        return "OK"
    except RespError as error:
        return str(error).split()[0]


def check_users(deployment, node):
    listed = deployment.ctl_json("user", "list", node=node)["users"]
    # Older versions leave "&*" out.
    problems = compare("users", {user["name"]: (user["passwords"], user["rules"].replace(" &*", "")) for user in listed},
                       {name: (int(bool(user.password)), user.rules.replace(" &*", "")) for name, user in USERS.items()})
    reader, former = (("reader", USERS["reader"].password), ("former", USERS["former"].password))
    for login, command, expected in (((), ("GET", "String:5:lasting"), "NOAUTH"), (reader, ("GET", "String:5:lasting"), "OK"),
                                     (reader, ("GET", "Counter:5:lasting"), "NOPERM"), (reader, ("DEL", "String:none"), "NOPERM"),
                                     (former, ("PING",), "WRONGPASS")):
        problems += compare(f"users: {command} as {login[:1]}", reply_code(deployment, node, login, *command), expected)
    with deployment.http(node, login=()) as client:
        problems += compare("users: HTTP without a login", client.request("GET", "/kv/default/none")[0], 401)
    anonymous = deployment.run("get", "none", node=node, login=())
    return problems + compare("users: eddyctl without a login", anonymous.returncode, harness.REFUSED)


def check_stream_rights(deployment, data, node):
    """The reader may read other keys, but none of a table."""
    problems = []
    with deployment.http(node, login=("reader", USERS["reader"].password)) as client:
        for table in filter(lambda each: each.stream, data.tables):
            try:
                shard = table.describe_stream(client)["Shards"][0]["ShardId"]
                said = call(client, "GetShardIterator", StreamArn=table.stream, ShardId=shard, ShardIteratorType="TRIM_HORIZON")
            except TableError as error:
                said = error
            if "AccessDeniedException" not in str(said):
                problems.append(f"users: the stream of {table.name} as reader: {said}")
    return problems


def check_functions(deployment, data, node):
    string = next(value for value in data.values if (value.bucket, value.key) == ("redis", b"String:5:lasting"))
    with deployment.resp(node) as client:
        listed, doubled, length, events = client.pipeline([
            ("FUNCTION", "LIST", "WITHCODE"), ("FCALL", "double", 0, 21), ("FCALL_RO", "length", 1, string.key),
            ("CONFIG", "GET", "notify-keyspace-events")])
    sources = {as_map(library)[b"library_name"].decode(): as_map(library)[b"library_code"].decode() for library in listed}
    return (compare("functions", sources, LIBRARIES) + compare("functions: FCALL", [doubled, length], [42, len(string.bytes)])
            + compare("keyspace events", events[1].decode(), KEYSPACE_EVENTS))


def change_keys(deployment, data, values, node):
    problems = run_steps(deployment, node, [(value, value.change()) for value in values if not isinstance(value, Plain)])
    with deployment.resp(node) as resp, deployment.http(node) as http:
        for value in values:
            if isinstance(value, Plain):
                problems += replace_sibling(deployment, data, node, value, resp, http)
    return problems


def replace_sibling(deployment, data, node, value, resp, http):
    """Replaces one sibling with its context, which must leave the others. The protocols take turns."""
    new = value.fresh_name()
    try:
        context, siblings = resp.ask("EDDY.GET", value.bucket, value.key, "METADATA")
        old = as_map(siblings[0])
        if len(siblings) > 1:
            context, _ = resp.ask("EDDY.GET", value.bucket, value.key, "DOT", old[b"dot"])
        turn = 0 if value.expires_at_ms else (data.verifications + len(value.key)) % 3
        if turn == 0:
            stored = bool(resp.ask("EDDY.PUT", value.bucket, value.key, new, "CONTEXT", context, *value.expiry_words()))
        elif turn == 1:
            stored = http.request("PUT", path_of(value.bucket, value.key), new, {"X-Eddy-Context": context})[0] == 204
        else:
            ended = deployment.run("put", "--bucket", value.bucket, "--context", context, value.key, new, node=node)
            stored = ended.returncode == harness.OK
    except RespError:
        stored = False
    if stored:
        value.siblings = [new if sibling == old[b"value"] else sibling for sibling in value.siblings]
    return compare(f"{value}: write with a context through {node.name}", stored, not data.buckets[value.bucket].get("closed"))
