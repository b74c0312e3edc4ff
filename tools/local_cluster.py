"""Runs a cluster of eddyd processes on this machine, for tests, benchmarks and the soak test.

Each cluster has a range of loopback addresses to itself, so its nodes use the default ports and any number of clusters can
run at once. Node k is named nk, listens on address k of the range, and is in zone zk.
"""

import http.client
import json
import os
import random
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Self, TypeVar

NATIVE, PEER, RESP, HTTP = 7400, 7401, 7379, 7480
STANDALONE, SHARD = 6379, 17379  # open with --standalone-port
PORTS = (NATIVE, PEER, RESP, HTTP)

# Clusters start with eventual databases and no stored settings, and give logs to the databases that need them. With
# USERS_DEFAULTS in its environment, a cluster is bootstrapped as by an eddyd without settings, which ignores empty variables.
EVENTUAL_DATABASES = {"EDDY_BOOTSTRAP_DATABASES": "eventual", "EDDY_BOOTSTRAP_FAILOVER": "any"}
USERS_DEFAULTS = dict.fromkeys(EVENTUAL_DATABASES, "")

READY_SECONDS = 60
END_SECONDS = 30
POLL_SECONDS_MAX = 0.25

RESERVE_ATTEMPTS = 200
HOSTS_PROBED = 16

Process = subprocess.Popen[Any]
T = TypeVar("T")


class ClusterError(AssertionError):
    """A process ended, or a deadline passed. It is an AssertionError so that unittest reports a failure."""


def _reserve(name: str) -> bool:
    """Takes a machine-wide lock until this process ends. The lock is an abstract socket, which leaves no file behind."""
    with socket.socket(socket.AF_UNIX) as lock:
        try:
            lock.bind(f"\0eddy-local-cluster/{name}")
        except OSError:
            return False
        lock.detach()
        return True


def _is_free(host: str, port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind((host, port))
        except OSError:
            return False
        return True


def reserve_network() -> str:
    """The first three numbers of 254 loopback addresses that no other caller gets while this process runs."""
    for _ in range(RESERVE_ATTEMPTS):
        # `eddyctl chaos` and `eddyctl demo` take no lock, and stay below 127.220.
        network = f"127.{random.randrange(220, 255)}.{random.randrange(1, 255)}"
        # The nodes of a test that was killed outlive its lock.
        if _reserve(network) and all(_is_free(f"{network}.{k}", port) for k in range(1, HOSTS_PROBED + 1) for port in PORTS):
            return network
    raise ClusterError(f"found no loopback addresses with the ports {PORTS} free: stop the server that listens on 0.0.0.0")


def reserve_port() -> int:
    """A port that no other caller gets while this process runs, for a server that must listen on 127.0.0.1 or 0.0.0.0."""
    for _ in range(RESERVE_ATTEMPTS):
        # Linux gives ports from 32768 on to outgoing connections, which could take one before the server has bound it.
        port = random.randrange(20000, 32768)
        if _reserve(str(port)) and _is_free("0.0.0.0", port):
            return port
    raise ClusterError("found no free port between 20000 and 32767")


def wait_until(condition: Callable[[], T], what: str, seconds: float = END_SECONDS, every: float = 0.02) -> T:
    """Polls until the condition returns something true, and returns that.

    The pause starts at `every` and grows with the time waited, because many conditions start a process on each call.
    """
    began = time.monotonic()
    while not (found := condition()):
        waited = time.monotonic() - began
        if waited > seconds:
            raise ClusterError(f"waited {seconds:g} s in vain for {what}")
        time.sleep(max(every, min(waited / 10, POLL_SECONDS_MAX)))
    return found


def daemon_environment(**settings: str) -> dict[str, str]:
    """This process's environment with `settings` as its only EDDY_ variables, because eddyd takes each one for a setting."""
    return {name: text for name, text in os.environ.items() if not name.startswith("EDDY_")} | settings


class ProcessGroup:
    """Servers of any kind on a range of loopback addresses. As a context manager, it ends them on exit."""

    def __init__(self, folder: str) -> None:
        """`folder` is for data and logs. The caller removes it."""
        self.folder = folder
        self.network = reserve_network()
        self.processes: list[Process] = []
        self._logs: dict[Process, str] = {}

    def host(self, k: int) -> str:
        return f"{self.network}.{k}"

    def launch(self, command: Sequence[str], log: str, settings: Mapping[str, str] | None = None, **options: Any) -> Process:
        """Starts a process that appends its output to the file `log`. `options` go to Popen."""
        with open(log, "ab") as file:
            options.setdefault("stdout", file)
            options.setdefault("stdin", subprocess.DEVNULL)
            process = subprocess.Popen(command, stderr=file, env=daemon_environment(**(settings or {})), **options)
        self.processes.append(process)
        self._logs[process] = log
        return process

    def describe_end(self, process: Process) -> str:
        """Waits for the process to end, and returns its exit code and the end of its log as a message."""
        code, path = process.wait(END_SECONDS), self._logs[process]
        with open(path, encoding="utf-8", errors="replace") as log:
            return f"{os.path.basename(path).removesuffix('.log')} ended with code {code}:\n{log.read()[-4000:]}"

    def terminate(self, seconds: float) -> None:
        """Asks all processes to stop, and waits at most `seconds` for them."""
        deadline = time.monotonic() + seconds
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            try:
                process.wait(deadline - time.monotonic())
            except subprocess.TimeoutExpired:
                return

    def close(self) -> None:
        """Kills the processes that still run."""
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait(END_SECONDS)
            if process.stdout:
                process.stdout.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Node:
    """One eddyd. A change to its attributes takes effect at its next start."""

    def __init__(self, cluster: "Cluster", k: int) -> None:
        self.cluster = cluster
        self.name = f"n{k}"
        self.address = cluster.host(k)
        self.directory = os.path.join(cluster.folder, self.name)
        self.log_path = os.path.join(cluster.folder, f"{self.name}.log")
        self.seeds = cluster.seeds  # empty for a node that runs alone
        self.region = ""
        self.flags: Sequence[str] = ()
        self.environment: Mapping[str, str] = {}  # settings, which override those of the cluster
        self.wrapper: Sequence[str] = ()  # a command that executes eddyd, such as prlimit
        self.process: Process | None = None

    def start(self, *flags: str) -> Process:
        """Does not wait until the node is ready. `flags` are for this start only."""
        cluster = self.cluster
        command = [*self.wrapper, cluster.eddyd, "--cluster", cluster.name, "--name", self.name, "--data-dir", self.directory,
                   *(("--seeds", self.seeds) if self.seeds else ()), *(("--region", self.region) if self.region else ()),
                   *self.flags, *cluster.flags, *flags]
        self.process = cluster.launch(command, self.log_path, {**EVENTUAL_DATABASES, **cluster.environment, **self.environment})
        return self.process

    def _started(self) -> Process:
        if self.process is None:
            raise ClusterError(f"{self.name} has not been started")
        return self.process

    def is_ready(self) -> bool:
        """Raises ClusterError if the process has ended."""
        if self._started().poll() is not None:
            raise ClusterError(self.cluster.describe_end(self._started()))
        connection = http.client.HTTPConnection(self.address, HTTP, timeout=5)
        try:
            connection.request("GET", "/readyz")
            return connection.getresponse().status == http.client.OK
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def wait_ready(self) -> None:
        wait_until(self.is_ready, f"{self.name} to be ready", READY_SECONDS)

    def restart(self) -> None:
        """Starts a node that is not running, and waits until it is ready."""
        self.start()
        self.wait_ready()

    def admin(self, call: str, **arguments: Any) -> Any:
        """The answer to an admin call over HTTP, in a cluster without users."""
        connection = http.client.HTTPConnection(self.address, HTTP, timeout=END_SECONDS)
        try:
            connection.request("POST", f"/admin/v1/{call}", json.dumps(arguments), {"Content-Type": "application/json"})
            response = connection.getresponse()
            body = response.read()
        finally:
            connection.close()
        if response.status != http.client.OK:
            raise ClusterError(f"{self.name} answers {call} with {response.status}: {body.decode(errors='replace')}")
        return json.loads(body)

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def log(self) -> str:
        with open(self.log_path, encoding="utf-8") as log:
            return log.read()

    def cpu_seconds(self) -> float:
        return cpu_seconds([self._started()])

    def signal(self, number: int) -> None:
        self._started().send_signal(number)
        if number == signal.SIGSTOP:
            # Until one thread has taken the signal, the others keep running and might answer the caller's next request.
            os.waitid(os.P_PID, self._started().pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def end(self) -> int:
        """Waits for the process to end, and returns its exit code."""
        return self._started().wait(END_SECONDS)

    def kill(self) -> None:
        self.signal(signal.SIGKILL)
        self.end()

    def stop(self) -> int:
        self.signal(signal.SIGTERM)
        return self.end()


class Cluster(ProcessGroup):
    """Nodes n1 to nN, which are the seeds. The constructor does not start them."""

    node_class = Node

    def __init__(self, eddyd: str, folder: str, name: str, nodes: int, flags: Sequence[str] = (),
                 environment: Mapping[str, str] | None = None) -> None:
        """`flags` and the settings in `environment` are for every node."""
        super().__init__(folder)
        self.eddyd = eddyd
        self.name = name
        self.flags = flags
        self.environment = environment or {}
        self.seeds = ",".join(f"n{k}@{self.host(k)}:{PEER}/z{k}" for k in range(1, nodes + 1))
        self.nodes = [self.node_class(self, k) for k in range(1, nodes + 1)]

    def start(self) -> None:
        """Starts all nodes, and waits until they are ready."""
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.wait_ready()

    def add(self) -> Node:
        """One more node, which is not a seed and joins when it is started."""
        k = len(self.nodes) + 1
        node = self.node_class(self, k)
        node.flags = ("--host", node.address, "--zone", f"z{k}")
        self.nodes.append(node)
        return node

    def nodes_in(self, region: str) -> list[Node]:
        return [node for node in self.nodes if node.region == region]

    def set_links(self, round_trip_ms: int, cut: Sequence[str] = ()) -> None:
        """Delays all messages between regions, and drops those from and to the regions in `cut`.

        It needs --enable-fault-injection, and holds for each running node until that restarts.
        """
        dropped: dict[str, object] = {"drop": True}
        delayed: dict[str, object] = {"way": "out", "delay_ms": round_trip_ms // 2}
        for node in filter(Node.is_running, self.nodes):
            rules = [dict(dropped if {node.region, peer.region} & set(cut) else delayed, peer=f"{peer.address}:{PEER}")
                     for peer in self.nodes if peer.region != node.region]
            node.admin("fault.set", rules=rules)


def cpu_seconds(processes: Sequence[Process]) -> float:
    """User and system time of all threads of running processes."""
    # The id that clock_getcpuclockid returns, which Python lacks. /proc counts only hundredths of a second.
    return sum(time.clock_gettime(~process.pid << 3 | 2) for process in processes)
