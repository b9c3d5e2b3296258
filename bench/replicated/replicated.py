"""Produce with acks=all to three replicas on three nodes: records a second, and the CPU-seconds of all three nodes for
a million of them. Both clusters run at the same time and take turns; `dlog bench produce` writes to either. Kafka
answers from the page cache of the replicas in sync, dlog when two of three have synced; `kafka, synced` has
flush.messages=1, so that its replicas sync each batch.

--spread compares the two ways of five nodes instead: each record on all of them, or on three (replication.mode=record);
then the same while one node stands still. --tls compares nodes that speak in the clear with nodes that use TLS.
"""

import argparse
import json
import os
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import tempfile

import confluent_kafka.admin

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from apache_kafka import KafkaCluster  # noqa: E402
from certificates import Authority  # noqa: E402
from node import BINARY, NodeCluster, cpu_s  # noqa: E402

CASES = {"100 B": (100, 1_000_000), "1 KiB": (1024, 200_000)}
PARTITIONS = 6


class Side:
    def __init__(self, name: str, cluster, pids: list[int], config: dict[str, str], replicas: int = 3):
        self.name, self.cluster, self.pids, self.config, self.replicas = name, cluster, pids, config, replicas
        self.admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})

    def measure(self, size: int, records: int) -> tuple[float, float]:
        """Thousands of records a second, and CPU-seconds for a million."""
        topic = "load-" + re.sub(r"\W+", "-", self.name)
        new = confluent_kafka.admin.NewTopic(topic, PARTITIONS, self.replicas, config=self.config)
        self.admin.create_topics([new])[topic].result(60)
        command = [BINARY, "bench", "produce", topic, "--size", size, "--json", "--quiet", "-b", self.cluster.bootstrap]
        run = [str(word) for word in command]
        subprocess.run([*run, "--records", str(records // 10)], check=True, capture_output=True)
        before = sum(map(cpu_s, self.pids))
        told = json.loads(subprocess.run([*run, "--records", str(records)], check=True, capture_output=True).stdout)
        cost = (sum(map(cpu_s, self.pids)) - before) / records * 1e6
        self.admin.delete_topics([topic])[topic].result(60)
        return told["records_per_second"] / 1e3, cost


def tell(case: str, name: str, results: list[tuple[float, float]]) -> None:
    rates, costs = zip(*results)
    print(f"{case:6} {name:14} {statistics.median(rates):5.0f} ({min(rates):.0f} to {max(rates):.0f}) thousand/s,"
          f" {statistics.median(costs):5.2f} ({min(costs):.2f} to {max(costs):.2f}) CPU-s a million", flush=True)


def compare(sides: list[Side], case: str, rounds: int) -> None:
    results = {side.name: [] for side in sides}
    for _ in range(rounds):
        for side in sides:
            results[side.name].append(side.measure(*CASES[case]))
    for name, found in results.items():
        tell(case, name, found)


def compare_spread(root: pathlib.Path, rounds: int) -> None:
    with NodeCluster(root, 5, steady_leaders=False) as cluster:
        pids = [node.pid for node in cluster.nodes.values()]
        modes = {"on all five": "partition", "on three": "record"}
        sides = [Side(name, cluster, pids, {"replication.mode": mode}, 5) for name, mode in modes.items()]
        for case in CASES:
            compare(sides, case, rounds)
        print("while one node stands still:", flush=True)
        os.kill(pids[-1], signal.SIGSTOP)
        try:
            compare(sides, "1 KiB", rounds)
        finally:
            os.kill(pids[-1], signal.SIGCONT)


def compare_tls(root: pathlib.Path, rounds: int) -> None:
    settings = Authority(root / "authority").settings("node")
    with (
        NodeCluster(root / "clear", steady_leaders=False) as clear,
        NodeCluster(root / "tls", settings=settings, steady_leaders=False) as tls,
    ):
        sides = [Side(name, cluster, [node.pid for node in cluster.nodes.values()], {})
                 for name, cluster in {"in the clear": clear, "TLS": tls}.items()]
        for case in CASES:
            compare(sides, case, rounds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--spread", action="store_true", help="compare the replication modes")
    parser.add_argument("--tls", action="store_true", help="compare nodes with and without TLS")
    options = parser.parse_args()
    if options.spread or options.tls:
        with tempfile.TemporaryDirectory(prefix="dlog-replicated-") as folder:
            own = compare_spread if options.spread else compare_tls
            return own(pathlib.Path(folder), options.rounds)
    with tempfile.TemporaryDirectory(prefix="dlog-replicated-") as folder:
        root = pathlib.Path(folder)
        with NodeCluster(root / "dlog", steady_leaders=False) as own, KafkaCluster(root / "kafka") as kafka:
            kafkas = [node.pid for node in kafka.nodes.values()]
            sides = [
                Side("dlog", own, [node.pid for node in own.nodes.values()], {}),
                Side("kafka", kafka, kafkas, {}),
                Side("kafka, synced", kafka, kafkas, {"flush.messages": "1"}),
            ]
            sides[1].measure(*CASES["100 B"])  # A cold JVM costs several times as much.
            for case in CASES:
                compare(sides, case, options.rounds)


if __name__ == "__main__":
    main()
