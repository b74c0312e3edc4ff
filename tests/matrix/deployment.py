"""A cluster under test and the way that clients reach it: with a login once it has users, and with TLS once it requires TLS."""

import base64
import http.client
import json
import os
import socket
import ssl
import subprocess
import sys
import time
import urllib.parse

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster", "support"))

import harness  # noqa: E402
from harness import RespError, wait_until  # noqa: E402

SECONDS = 120
CORE_PORT_STEP = 100
OLD_PROGRAMS = os.environ.get("EDDY_OLD_BIN")
ONE_REGION = ("",) * 3


# Database 0 of the standalone port.
STANDALONE_DATABASE = "standalone"


class Resp(harness.RespClient):
    def __init__(self, connection):
        self.socket = connection
        self.file = connection.makefile("rb")

    def pipeline(self, commands):
        """The replies to the commands. An error reply is returned as a RespError."""
        replies = []
        for first in range(0, len(commands), 200):
            batch = commands[first:first + 200]
            self.send_together(batch)
            for _ in batch:
                try:
                    replies.append(self.receive())
                except RespError as error:
                    replies.append(error)
        return replies


class Http:
    def __init__(self, connection, address, login):
        self.connection = http.client.HTTPConnection(address, harness.HTTP)
        self.connection.sock = connection
        self.headers = {"Authorization": "Basic " + base64.b64encode(":".join(login).encode()).decode()} if login else {}

    def send(self, method, path, body=None, headers=None):
        self.connection.request(method, path, body, {**self.headers, **(headers or {})})

    def receive(self):
        """The status and the body."""
        response = self.connection.getresponse()
        return response.status, response.read()

    def request(self, *request):
        self.send(*request)
        return self.receive()

    def get_json(self, path):
        status, body = self.request("GET", path)
        if status != 200:
            raise AssertionError(f"GET {path}: {status} {body}")
        return json.loads(body)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()


def quoted(name):
    return urllib.parse.quote(name, safe="")


class Deployment:
    """Three nodes at first. A context manager that ends all of them and removes their folder."""

    def __init__(self, programs=harness.BIN, regions=ONE_REGION):
        """`programs`: the folder of the eddyd and the eddyctl to use. `regions`: that of each node."""
        self.cluster = harness.Cluster(len(regions), flags=("--enable-fault-injection",), start=False)
        for node, region in zip(self.cluster.nodes, regions):
            node.region = region
        self.folder = self.cluster.folder
        self.nodes = list(self.cluster.nodes)  # the members; the cluster also lists the nodes that have left
        self.cluster.eddyd, self.eddyctl = os.path.join(programs, "eddyd"), os.path.join(programs, "eddyctl")
        self.login = None  # (user, password)
        self.ca = None
        self.cores = 1
        self.settings = {}
        try:
            self.start(*self.nodes)
            self.wait_healthy()
        except BaseException:
            self.close()
            raise

    def close(self):
        self.cluster.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def start(self, *nodes, flags=()):
        """Starts the nodes with the current programs and settings, and waits until they are ready."""
        for node in nodes:
            self.launch(node, *flags)
        for node in nodes:
            wait_until(lambda: self.is_ready(node), f"{node.name} to be ready", SECONDS)

    def launch(self, node, *flags, settings=None):
        node.environment = {**self.settings, "EDDY_NODE_CORES": str(self.cores), **self.tls_files(node), **(settings or {})}
        node.environment["EDDY_LISTENERS_STANDALONE"] = str(harness.STANDALONE)
        node.seeds = ",".join(f"{seed.name}@{seed.address}:{harness.PEER}/z{seed.name[1:]}" for seed in self.nodes)
        if node in self.nodes:
            node.flags = ()  # the seeds give its address and zone
        node.start(*flags)

    def restart(self, node):
        """An orderly restart, which applies the current programs and settings."""
        assert node.stop() == harness.STOPPED, node.log()
        self.start(node)

    def tls_files(self, node):
        if not self.ca:
            return {}
        stem = os.path.join(os.path.dirname(self.ca), node.name)
        if not os.path.exists(stem + ".crt"):
            self.ctl("cert", "node", node.name, "--of", self.cluster.name, "--host", node.address, "--dir", os.path.dirname(self.ca))
        return {"EDDY_TLS_CA": self.ca, "EDDY_TLS_CERTIFICATE": stem + ".crt", "EDDY_TLS_KEY": stem + ".key"}

    def is_ready(self, node):
        if node.process.poll() is not None:
            raise AssertionError(self.cluster.describe_end(node.process))
        try:
            with self.http(node, login=()) as client:
                return client.request("GET", "/readyz")[0] == 200
        except (OSError, http.client.HTTPException):
            return False

    def kill(self, *nodes):
        for node in nodes:
            node.process.kill()
        for node in nodes:
            node.end()
            wait_until(lambda: not any(self.listens(node, core) for core in range(1, self.cores)), f"the cores of {node.name} to end")

    def listens(self, node, core):
        with socket.socket() as probe:
            return probe.connect_ex((node.address, harness.PEER + core * CORE_PORT_STEP)) == 0

    def members_of(self, node):
        """Each core is a member."""
        return [node.name] + [f"{node.name}.core{core}" for core in range(2, self.cores + 1)]

    def member_names(self):
        return [member for node in self.nodes for member in self.members_of(node)]

    def set_faults(self, member, rules=(), disk_full=False):
        """Replaces the member's injected faults."""
        with self.http_of_member(member) as client:
            faults = json.dumps({"rules": rules, "disk_full": disk_full})
            status, body = client.request("POST", "/admin/v1/fault.set", faults, {"Content-Type": "application/json"})
        if b"unknown argument 'tunnel'" in body:  # a node of 0.3, which builds no tunnels
            return self.set_faults(member, [{name: rule[name] for name in rule.keys() - {"tunnel"}} for rule in rules], disk_full)
        assert status == 200, (status, body)

    def wait_healthy(self):
        """Waits until every node reaches exactly the expected members, and no data is moving."""
        def reaches_all(node):
            ended = self.run("members", "--json", node=node)
            members = json.loads(ended.stdout).get("members", []) if ended.returncode == harness.OK else []
            reached = [member["name"] for member in members if member["reachable"] and member["gossip"] == "alive"]
            return sorted(reached) == sorted(self.member_names())

        for node in self.nodes:
            wait_until(lambda: reaches_all(node), f"{node.name} to reach {self.member_names()}", SECONDS, every=0.1)
        self.ctl("cluster", "wait")

    def wait_for_regions(self):
        """Waits until each region has all that the others have acknowledged by now."""
        began = time.monotonic()

        def have_all():
            age_ms = 1000 * (time.monotonic() - began)
            links = [link for region in self.ctl_json("region", "list")["regions"] for link in region["links"]]
            return all(link["lag_ms"] is not None and link["lag_ms"] < age_ms for link in links)

        if len({node.region for node in self.nodes}) > 1:
            wait_until(have_all, "the regions to catch up", SECONDS)

    def uses_tls(self):
        return self.settings.get("EDDY_TLS_CLIENTS") == "require"

    def connect(self, node, port):
        connection = socket.create_connection((node.address, port), timeout=SECONDS)
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if not self.uses_tls():
            return connection
        return ssl.create_default_context(cafile=self.ca).wrap_socket(connection, server_hostname=node.address)

    # Below, `login` is the deployment's unless given; () is a client that does not log in.

    def resp(self, node=None, database=0, login=None):
        standalone = database == STANDALONE_DATABASE
        client = Resp(self.connect(node or self.nodes[0], harness.STANDALONE if standalone else harness.RESP))
        login = self.login if login is None else login
        try:
            if login:
                client.ask("AUTH", *login)
            if database and not standalone:
                client.ask("SELECT", database)
        except BaseException:
            client.close()
            raise
        return client

    def http(self, node=None, login=None):
        node = node or self.nodes[0]
        return Http(self.connect(node, harness.HTTP), node.address, self.login if login is None else login)

    def http_of_member(self, name):
        """`name` may be that of a core."""
        machine, _, core = name.partition(".core")
        node = next(node for node in self.nodes if node.name == machine)
        return Http(self.connect(node, harness.HTTP + (int(core or 1) - 1) * CORE_PORT_STEP), node.address, self.login)

    def run(self, *words, node=None, login=None, stdin=b""):
        """Runs eddyctl, and returns the ended process."""
        login = self.login if login is None else login
        environment = harness.daemon_environment(**({"EDDY_USER": login[0], "EDDY_PASSWORD": login[1]} if login else {}))
        options = ["--node", (node or self.nodes[0]).address, "--timeout", "30s", *(["--ca", self.ca] if self.uses_tls() else [])]
        return subprocess.run([self.eddyctl, *options, *words], env=environment, input=stdin,
                              capture_output=True, timeout=5 * SECONDS)

    def ctl(self, *words, **options):
        """Runs eddyctl, which must succeed, and returns its output."""
        ended = self.run(*words, **options)
        if ended.returncode != harness.OK:
            said = (ended.stdout[-2000:] + ended.stderr[-2000:]).decode(errors="replace")
            raise AssertionError(f"eddyctl {' '.join(words)} exited with {ended.returncode}:\n{said}")
        return ended.stdout

    def ctl_json(self, *words, **options):
        return json.loads(self.ctl(*words, "--json", **options))
