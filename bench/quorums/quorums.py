"""Measures the CPU time of all three nodes for one Fetch of a small batch from the leader, by read.quorum."""

import json
import pathlib
import statistics
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/support"))

import wire  # noqa: E402
from dlog_command import dlog  # noqa: E402
from node import NodeCluster, exact_cpu_s  # noqa: E402

QUORUMS = ("none", "1", "2", "3")
FETCHES = 3000


def fetch_cpu_us(cluster: NodeCluster, topic: str) -> float:
    (described,) = json.loads(dlog(cluster.nodes[1], "topic", "describe", topic, "--json"))
    with wire.Connection(cluster.nodes[described["partitions"][0]["leader"]].port) as connection:
        before = sum(exact_cpu_s(node.pid) for node in cluster.nodes.values())
        for _ in range(FETCHES):
            assert connection.fetch(topic, 0, 0)[:2] == (0, 1)
        return (sum(exact_cpu_s(node.pid) for node in cluster.nodes.values()) - before) / FETCHES * 1e6


def main() -> None:
    with tempfile.TemporaryDirectory() as directory, NodeCluster(pathlib.Path(directory)) as cluster:
        for quorum in QUORUMS:
            dlog(cluster.nodes[1], "topic", "create", quorum, "--config", f"read.quorum={quorum}")
            dlog(cluster.nodes[1], "produce", quorum, text="x" * 100)
        rounds = [[fetch_cpu_us(cluster, quorum) for quorum in QUORUMS] for _ in range(3)]
    medians = [statistics.median(samples) for samples in zip(*rounds, strict=True)]
    for quorum, cpu_us in zip(QUORUMS, medians, strict=True):
        print(f"read.quorum={quorum:4}  {cpu_us:5.1f} µs per fetch  {cpu_us / medians[0]:.2f} times")


if __name__ == "__main__":
    main()
