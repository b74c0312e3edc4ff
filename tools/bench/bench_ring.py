"""What membership costs among real nodes without data: idle traffic, a join, and the time until all have declared a killed node dead.
Bytes are those of the peer connections; gossip's datagrams are counted apart. The join includes the idle traffic of its time."""

import argparse
import http.client
import os
import subprocess
import sys
import time
from collections.abc import Sequence

from bench_console import check_programs, fail, folder_of, parser_of, positive, show_json

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))

from local_cluster import HTTP, Cluster, ClusterError, Node, cpu_seconds, wait_until  # noqa: E402

STEP_SECONDS = 120
BYTES, DATAGRAMS, DEATHS = "eddy_peer_bytes_written_total", "eddy_gossip_datagrams_sent_total", "eddy_gossip_deaths_total"


def total(nodes: Sequence[Node], metric: str) -> float:
    value = 0.0
    for node in nodes:
        connection = http.client.HTTPConnection(node.address, HTTP, timeout=STEP_SECONDS)
        try:
            connection.request("GET", "/metrics")
            lines = connection.getresponse().read().decode().splitlines()
        finally:
            connection.close()
        value += sum(float(line.split()[-1]) for line in lines if line.startswith(metric))
    return value


def wait_settled(options: argparse.Namespace, node: Node) -> None:
    command = [os.path.join(options.bin, "eddyctl"), "cluster", "wait", "--timeout", f"{STEP_SECONDS}s", "--node", node.address]
    if (done := subprocess.run(command, capture_output=True, text=True)).returncode:
        fail(f"the cluster does not settle: {done.stderr.strip()}")


def measure_idle(cluster: Cluster, seconds: int) -> dict[str, float]:
    began = time.monotonic()
    sent, datagrams = total(cluster.nodes, BYTES), total(cluster.nodes, DATAGRAMS)
    cpu = cpu_seconds(cluster.processes)
    time.sleep(seconds)
    cpu = cpu_seconds(cluster.processes) - cpu
    node_seconds = (time.monotonic() - began) * len(cluster.nodes)
    return {"idle_bytes_per_node_second": round((total(cluster.nodes, BYTES) - sent) / node_seconds),
            "idle_datagrams_per_node_second": round((total(cluster.nodes, DATAGRAMS) - datagrams) / node_seconds, 1),
            "idle_cpu_percent_per_node": round(100 * cpu / seconds / len(cluster.nodes), 2)}


def measure_join(options: argparse.Namespace, cluster: Cluster) -> dict[str, float]:
    sent = total(cluster.nodes, BYTES)
    began = time.monotonic()
    joiner = cluster.add()
    joiner.restart()
    wait_settled(options, joiner)
    return {"join_seconds": round(time.monotonic() - began, 1), "join_kilobytes": round((total(cluster.nodes, BYTES) - sent) / 1000)}


def measure_death(cluster: Cluster) -> dict[str, float]:
    *others, victim = cluster.nodes
    deaths = [total([node], DEATHS) for node in others]
    began = time.monotonic()
    victim.kill()
    for node, before in zip(others, deaths):
        wait_until(lambda: total([node], DEATHS) > before, f"{node.name} to notice the death", STEP_SECONDS, every=0.1)
    return {"death_seconds": round(time.monotonic() - began, 1)}


def main(arguments: Sequence[str]) -> None:
    parser = parser_of("./dev bench --ring", __doc__)
    parser.add_argument("--nodes", type=positive, default=24, help="including the one that joins [24]")
    parser.add_argument("--seconds", type=positive, help="of idle time [30, which is gossip's period of full exchanges]")
    options = parser.parse_args(arguments)
    if options.nodes < 4:
        parser.error("--nodes must be at least 4")
    check_programs(options, "eddyd", "eddyctl")
    eddyd = os.path.join(options.bin, "eddyd")
    with folder_of(options) as folder, Cluster(eddyd, folder, "bench", options.nodes - 1, options.eddyd) as cluster:
        try:
            cluster.start()
            wait_settled(options, cluster.nodes[0])
            figures = {"nodes": options.nodes, **measure_join(options, cluster),
                       **measure_idle(cluster, options.seconds or (2 if options.quick else 30)), **measure_death(cluster)}
        except ClusterError as error:
            fail(str(error))
    if options.json:
        show_json(figures)
    else:
        for name, figure in figures.items():
            print(name.replace("_", " "), figure)
