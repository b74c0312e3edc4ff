"""The data set of the feature matrix: buckets, users, functions, keys and tables. It is also the model of what the cluster must hold."""

import copy
import itertools
import json
from collections import namedtuple

import transactions
from deployment import STANDALONE_DATABASE, RespError, wait_until
from rows import Inbox
from tables import Table
from values import MODELS, YEAR_2100_MS, Plain, Step

YEAR_MS = 365 * 86_400_000

BUCKET_DEFAULTS = {"siblings_max": 50}

# The Redis databases hold every model. All but the first are colocated: all their keys have the same replicas.
BUCKETS = {
    "redis": {},
    "redis:0": {"bytes_max": 1_000_000_000, "eviction": "noeviction"},
    "redis:1": {},
    "redis:2": {"conflict": "siblings", "point_in_time": True},
    "redis:3": {"ttl_ms": YEAR_MS},
    "redis:4": {"log": True, "point_in_time": True},
    "redis:5": {"consistency": "linearizable"},
    "default": {},
    "profiles": {"conflict": "lww", "durability": "sync"},
    "bank": {"consistency": "linearizable"},
    "sessions": {"ttl_ms": YEAR_MS, "bytes_max": 1_000_000_000, "eviction": "allkeys-lfu"},
    "tuned": {"n": 2, "r": 1, "w": 2, "pr": 1, "pw": 1, "sloppy": False, "durability": "os", "reap_minutes": 600, "siblings_max": 5},
    "fresh": {"n": 3, "w": 3, "staleness": "99% @ 10ms"},
    "pages": {"n": 3, "w_zones": 2, "metadata": True},
    "inbox": {"indexes": "sender"},
    "archive": {"closed": True},
}
# What buckets get with a second region, us (regions.py).
REGION_PROPERTIES = {
    "redis:1": {"failover": "vote"},
    "redis:2": {"home": "us"},
    "redis:3": {"w_regions": 2},
    "default": {"home": "none"},
    "profiles": {"regions": "us"},
    "tuned": {"regions": "default:3,us:2"},
}

# `rules` are in the form in which Redis lists them.
User = namedtuple("User", "password rules")
ADMIN = "admin"
USERS = {
    ADMIN: User("secret of admin", "on ~* &* +@all"),
    "reader": User("secret/of:reader", "on ~String:* resetchannels -@all +@read"),
    "former": User("secret of former", "off ~* resetchannels +@all"),
    "default": User(None, "off ~* &* +@all"),
}

LIBRARIES = {
    "arithmetic": "#!lua name=arithmetic\nredis.register_function('double', function(keys, args) return 2 * args[1] end)\n",
    "lookup": "#!lua name=lookup\nredis.register_function{function_name='length', flags={'no-writes'},\n"
              "  callback=function(keys) return redis.call('STRLEN', keys[1]) end}\n",
}

KEYSPACE_EVENTS = "xE"

# With their parent buckets. The second table is eventual, and so a global table once there are two regions. The first has a stream.
TABLES = {"orders": None, "visits": "fresh"}
TABLE_ITEMS = 24


def database_of(bucket):
    """The Redis database as Deployment.resp takes it, or None for another bucket."""
    if bucket == "redis:0":
        return STANDALONE_DATABASE
    name, _, number = bucket.partition(":")
    return int(number or 0) if name == "redis" else None


def assignments(properties):
    return [f"{name}={str(value).lower()}" for name, value in properties.items()]


def run_steps(deployment, node, steps_by_value):
    """Pipelines the steps of each value to its database. Returns a text for each reply that is not the expected one."""
    problems = []
    by_database = {}
    for value, steps in steps_by_value:
        by_database.setdefault(database_of(value.bucket) or 0, []).extend((value, step) for step in steps)
    for database, steps in by_database.items():
        with deployment.resp(node, database) as client:
            replies = client.pipeline([step.command for _, step in steps])
        for (value, step), reply in zip(steps, replies):
            if problem := mismatch(step, reply):
                problems.append(f"{value}: {step.command[0]} through {node.name}: {problem}")
    return problems


def mismatch(step, reply):
    if isinstance(reply, RespError):
        return None if step.expected is RespError else f"error {reply}"
    try:
        return difference(step.shape(reply), step.expected)
    except (TypeError, ValueError, KeyError):
        return difference(reply, step.expected)


def difference(found, expected):
    """A short description of how the two differ, or None."""
    if found == expected:
        return None
    if isinstance(found, (list, dict)) and type(found) is type(expected):
        found, expected = (list(each.items()) if isinstance(each, dict) else each for each in (found, expected))
        missing, extra = ({repr(item) for item in one} - {repr(item) for item in other}
                          for one, other in ((expected, found), (found, expected)))
        if missing or extra:
            return f"{len(found)} items instead of {len(expected)}; missing {sorted(missing)[:3]!s:.200}, extra {sorted(extra)[:3]!s:.200}"
    return f"{found!r:.200} instead of {expected!r:.200}"


def creation_steps(value):
    """Any reply but an error is right, unless the model says otherwise."""
    commands = value.create()
    if not isinstance(value, Plain):
        if value.expires_at_ms:
            commands.append(("PEXPIREAT", value.key, value.expires_at_ms))
        if value.persisted:
            commands.append(("PERSIST", value.key))
    return [command if isinstance(command, Step) else Step(command, None, lambda _: None) for command in commands]


class DataSet:
    """write() stores it in an empty cluster. Whoever changes the cluster afterwards changes this object too."""

    def __init__(self, has_rows=True):
        """The previous release has no rows."""
        self.defaults = dict(BUCKET_DEFAULTS)
        self.buckets = {name: copy.deepcopy(properties) for name, properties in BUCKETS.items() if has_rows or name != "inbox"}
        self.values = []
        self.tables = []
        self.inbox = Inbox() if has_rows else None
        self.absent = []  # (bucket, key) of other keys that were written once and must not exist
        self.transactions = 0
        self.verifications = 0
        for bucket in self.buckets:
            self.values += self.plain_values(bucket)
            if database_of(bucket) is not None:
                self.values += self.typed_values(bucket)

    def copy(self):
        """The current state, for example to verify a backup that is taken now."""
        return copy.deepcopy(self)

    def is_linearizable(self, bucket):
        return self.buckets[bucket].get("consistency") == "linearizable" or "log" in self.buckets[bucket]

    def keeps_siblings(self, bucket):
        default = "siblings" if database_of(bucket) is None else "lww"
        return self.buckets[bucket].get("conflict", default) == "siblings" and not self.is_linearizable(bucket)

    def needs_every_replica(self, bucket):
        properties = self.buckets[bucket]
        return properties.get("w", 0) == properties.get("n")

    def with_expiry(self, value, expiry):
        if expiry == "expiring":
            value.expires_at_ms = YEAR_2100_MS + len(value.key)
        elif expiry == "persisted":
            value.persisted = True
        elif value.type:
            value.ttl_ms = self.buckets[value.bucket].get("ttl_ms")
        return value

    def plain_values(self, bucket):
        keys = [(b"one value", 1, "lasting"), (b"three/values", 3, "lasting"), ("trois valeurs éphémères".encode(), 3, "expiring"),
                (b"binary \xff\xfe", 2, "lasting")]
        return [self.with_expiry(Plain(bucket, key, size, self.keeps_siblings(bucket)), expiry) for key, size, expiry in keys]

    def typed_values(self, bucket):
        expiries = ("lasting", "persisted") if "ttl_ms" in self.buckets[bucket] else ("lasting", "expiring")
        return [self.with_expiry(model(bucket, f"{model.__name__}:{size}:{expiry}".encode(), size), expiry)
                for model in MODELS if self.is_linearizable(bucket) or not model.needs_linearizable
                for size, expiry in itertools.product(model.sizes, expiries if model.type else expiries[:1])]

    def write(self, deployment):
        """Everything but unfinished transactions, which the first read would finish: see transactions.interrupt()."""
        self.write_settings(deployment)
        values, self.values = self.values, []
        self.add(deployment, values)
        self.add_tables(deployment)
        if self.inbox:
            with deployment.http() as client:
                self.inbox.add(client, 10)
        transactions.finish(deployment, self)
        self.close_buckets(deployment)

    def add(self, deployment, values):
        """Creates these keys, and makes them part of the data set."""
        problems = []
        for number, node in enumerate(deployment.nodes):
            share = values[number::len(deployment.nodes)]
            problems += run_steps(deployment, node, [(value, creation_steps(value)) for value in share])
        if problems:
            raise AssertionError("writing the data set failed:\n" + "\n".join(problems[:20]))
        self.values += values

    def add_tables(self, deployment):
        self.tables = [Table(name, parent) for name, parent in TABLES.items()]
        for table in self.tables:
            table.create(deployment)
        self.enable_streams(deployment)
        with deployment.http() as client:
            for table in self.tables:
                table.add(client, TABLE_ITEMS)

    def enable_streams(self, deployment):
        with deployment.http() as client:
            for table in self.tables[:1]:
                table.enable_stream(client)

    def write_settings(self, deployment):
        """Buckets, which are all left open, functions and users. From then on the deployment logs in as the administrator."""
        deployment.ctl("bucket", "defaults", *assignments(self.defaults), "--yes", "--wait")
        for bucket, properties in self.buckets.items():
            if properties:
                deployment.ctl("bucket", "create", bucket, *assignments({**properties, "closed": ""}), "--yes", "--wait")
        with deployment.resp() as client:
            client.ask("CONFIG", "SET", "notify-keyspace-events", KEYSPACE_EVENTS)
            for source in LIBRARIES.values():
                client.ask("FUNCTION", "LOAD", source)
        for name, user in USERS.items():
            with deployment.resp() as client:
                client.ask("ACL", "SETUSER", name, "reset", *user.rules.split(), *([">" + user.password] if user.password else []))
            log_in(deployment)
        wait_for_settings(deployment)

    def close_buckets(self, deployment):
        for bucket, properties in self.buckets.items():
            if properties.get("closed"):
                deployment.ctl("bucket", "set", bucket, "closed=true")
        wait_for_settings(deployment)


def log_in(deployment):
    deployment.login = (ADMIN, USERS[ADMIN].password)


def wait_for_settings(deployment):
    """A change of settings returns once a majority has it."""
    def version(node):
        ended = deployment.run("settings", "show", "--json", node=node)
        return json.loads(ended.stdout).get("version")

    wait_until(lambda: len({version(node) for node in deployment.nodes}) == 1, "all nodes to have the same settings")
