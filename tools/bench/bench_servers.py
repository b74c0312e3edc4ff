"""The servers that are measured, each kind as a class: processes on loopback addresses of their own, what a load generator must
know of them, and what processor time they took."""

import json
import os
import shutil
import subprocess
import sys
import time

from bench_console import fail

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))

from local_cluster import HTTP, READY_SECONDS, RESP, Cluster, ClusterError, ProcessGroup, cpu_seconds, wait_until  # noqa: E402

SETTLE_SECONDS = 20
STOP_SECONDS = 10
FLOOR_PORT, REDIS_PORT, RESP_PORT, HTTP_PORT = 7500, 6379, RESP, HTTP


class Servers:
    """Processes of one kind. As a context they are stopped at its end."""

    def __init__(self, options, folder, group=None):
        self.bin = options.bin
        self.folder = folder
        self.group = group or ProcessGroup(folder)
        self.processes = self.group.processes

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def host(self, k):
        return self.group.host(k)

    def spawn(self, name, command, **options):
        return self.group.launch(command, os.path.join(self.folder, name + ".log"), **options)

    def end_of(self, process):
        return self.group.describe_end(process)

    def wait_until(self, done, what):
        """Polls a condition for as long as all processes live."""
        def is_done():
            for process in self.processes:
                if process.poll() is not None:
                    fail(self.end_of(process))
            return done()

        try:
            wait_until(is_done, what, READY_SECONDS)
        except ClusterError:
            fail("%s within %d s: is the machine busy? Try again" % (what, READY_SECONDS))

    def pids(self):
        return ",".join(str(process.pid) for process in self.processes)

    def stop(self):
        self.group.terminate(STOP_SECONDS)
        self.group.close()


class Eddy(Servers):
    """Nodes n1, n2 and so on, the first ones of which are the seeds of all."""

    def __init__(self, options, folder, durability="os", nodes=3, door="native", settings=None, can_be_slowed=None, regions=()):
        """`can_be_slowed`: the node that `slow_down` is for. `regions`: that of each node."""
        flags = ["--durability", durability, *options.eddyd]
        super().__init__(options, folder, Cluster(os.path.join(options.bin, "eddyd"), folder, "bench", nodes, flags, settings))
        self.door = door
        self.can_be_slowed = can_be_slowed
        self.node = self.host(1)
        for node, region in zip(self.group.nodes, regions):
            node.region, node.flags = region, ("--enable-fault-injection",)
        try:
            for k in range(1, nodes + 1):
                self.start(k)
            for k in range(1, nodes + 1):
                self.wait_until(lambda k=k: self.is_ready(k), "the nodes were not ready")
        except BaseException:
            self.stop()
            raise

    def start(self, k, *flags):
        """Again with the data that it had, or a new one, which joins."""
        while len(self.group.nodes) < k:
            self.group.add()
        return self.group.nodes[k - 1].start(*(["--enable-fault-injection"] if k == self.can_be_slowed else []), *flags)

    def create_bucket(self, name: str, *properties: str) -> None:
        create = [os.path.join(self.bin, "eddyctl"), "bucket", "create", name, *properties, "--node", self.node]
        if (done := subprocess.run(create, capture_output=True, text=True)).returncode:
            fail(f"cannot create the bucket {name}: {done.stderr.strip()}")

    def slow_down(self, milliseconds):
        """What that node and each other one send each other takes so much longer, each way; 0: no longer."""
        others = [k for k in range(1, len(self.processes) + 1) if k != self.can_be_slowed]
        rules = [{"peer": "n%d" % k, "delay_ms": milliseconds} for k in others] if milliseconds else []
        set_faults = [os.path.join(self.bin, "eddyctl"), "faults", "set", json.dumps(rules), "--node", self.host(self.can_be_slowed)]
        done = subprocess.run(set_faults, capture_output=True, text=True)
        if done.returncode:
            fail("no slow network: " + done.stderr.strip())

    def is_ready(self, k):
        try:
            return self.group.nodes[k - 1].is_ready()
        except ClusterError as ended:
            fail(str(ended))


class Floor(Servers):
    """The bare quorum store of tools/bench/floor."""

    door = "floor"

    def __init__(self, options, folder, durability="os"):
        super().__init__(options, folder)
        hosts = [self.host(k) for k in (1, 2, 3)]
        self.node = "%s:%d" % (hosts[0], FLOOR_PORT)
        try:
            for k in (1, 2, 3):
                process = self.spawn("f%d" % k,
                                     [os.path.join(self.bin, "eddy-floor"), str(k), str(FLOOR_PORT), *hosts,
                                      os.path.join(folder, "f%d" % k), durability],
                                     stdout=subprocess.PIPE, text=True)
                self.expect(process, "listening")
            for process in self.processes:
                self.expect(process, "ready")
        except BaseException:
            self.stop()
            raise

    def expect(self, process, word):
        if process.stdout.readline().strip() != word:
            fail(self.end_of(process))


class Redis(Servers):
    """Redis Cluster: three masters with a replica each, and a log that is synced every second. A master acknowledges before its
    replica knows, so a client that wants two copies asks WAIT 1 (`eddyctl bench --listener redis`)."""

    door = "redis"

    @staticmethod
    def is_installed():
        return bool(shutil.which("redis-server") and shutil.which("redis-cli"))

    def __init__(self, options, folder):
        super().__init__(options, folder)
        hosts = [self.host(k) for k in range(1, 7)]
        try:
            for k, host in enumerate(hosts, 1):
                data = os.path.join(folder, "r%d" % k)
                os.mkdir(data)
                # Protected mode knows 127.0.0.1 alone as a loopback address, and these listen on nothing but such.
                self.spawn("r%d" % k,
                           ["redis-server", "--port", str(REDIS_PORT), "--bind", host, "--bind-source-addr", host,
                            "--protected-mode", "no", "--repl-diskless-sync-delay", "0",
                            "--cluster-announce-ip", host, "--dir", data, "--cluster-enabled", "yes", "--appendonly", "yes",
                            "--appendfsync", "everysec", "--save", "", "--shutdown-timeout", "0",
                            "--logfile", os.path.join(data, "log")],
                           stdout=subprocess.DEVNULL)
            for host in hosts:
                self.wait_until(lambda host=host: self.ask(host, "ping") == "PONG", "Redis did not answer")
            self.ask(hosts[0], "--cluster", "create", *("%s:%d" % (host, REDIS_PORT) for host in hosts),
                     "--cluster-replicas", "1", "--cluster-yes")
            for host in hosts:
                self.wait_until(lambda host=host: "cluster_state:ok" in self.ask(host, "cluster", "info"),
                                "Redis was no cluster")
            self.wait_until(lambda: all(self.has_replica(host) for host in hosts[:3]), "Redis had no replicas")
            # The load generator's keys have one hash tag, so that one master has them all: it, or the one that it names.
            answer = self.ask(hosts[0], "get", "{key}").split()
            self.node = answer[2] if answer[:1] == ["MOVED"] else "%s:%d" % (hosts[0], REDIS_PORT)
        except BaseException:
            self.stop()
            raise

    def ask(self, host, *words):
        return subprocess.run(["redis-cli", "-h", host, "-p", str(REDIS_PORT), *words], capture_output=True, text=True,
                              timeout=READY_SECONDS).stdout.strip()

    def has_replica(self, host):
        return "state=online" in self.ask(host, "info", "replication")


def settle(*all_servers, seconds=SETTLE_SECONDS):
    """Waits until flushes and compactions of what was written have come to rest."""
    processes = [process for servers in all_servers for process in servers.processes]
    deadline = time.monotonic() + seconds
    before = cpu_seconds(processes)
    while time.monotonic() < deadline:
        time.sleep(0.5)
        now = cpu_seconds(processes)
        if now - before < 0.05:
            return
        before = now
