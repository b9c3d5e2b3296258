"""Many partitions with three replicas each on three nodes, without clients: memory and CPU of the nodes, and how long
it takes, when one is killed that leads a third of them, until others lead each of these, as they say themselves.
"""

import argparse
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from node import BINARY, NodeCluster, cpu_s  # noqa: E402

TOPIC_PARTITIONS = 1000


def await_all_led(nodes: list, partitions: int) -> None:
    """Until the nodes lead all partitions between them, and these are what they should be."""
    while sum(node.metric("dlog_partitions_led") for node in nodes) < partitions:
        time.sleep(0.2)
    while any(node.metric("dlog_partitions_under_replicated") for node in nodes):
        time.sleep(0.2)


def dlog(cluster, *words: str) -> None:
    command = [str(BINARY), *words, "--bootstrap", cluster.nodes[1].bootstrap, "--timeout-ms", "300000"]
    subprocess.run(command, check=True, capture_output=True)


def fail_over(cluster, number: int) -> tuple[int, float]:
    """Kills a node: how many partitions it led, and the seconds until the others lead them."""
    others = [node for other, node in cluster.nodes.items() if other != number]
    led = int(cluster.nodes[number].metric("dlog_partitions_led"))
    before = sum(node.metric("dlog_partitions_led") for node in others)
    cluster.nodes[number].kill()
    killed = time.monotonic()
    while sum(node.metric("dlog_partitions_led") for node in others) < before + led:
        time.sleep(0.01)
    return led, time.monotonic() - killed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--partitions", type=int, default=10_000)
    parser.add_argument("--seconds", type=int, default=20)
    parser.add_argument("--kills", type=int, default=5)
    options = parser.parse_args()
    with (
        tempfile.TemporaryDirectory(prefix="dlog-partitions-") as folder,
        NodeCluster(pathlib.Path(folder), steady_leaders=False) as cluster,
    ):
        nodes = list(cluster.nodes.values())
        empty = [node.resident_bytes() for node in nodes]
        started = time.monotonic()
        for first in range(0, options.partitions, TOPIC_PARTITIONS):
            count = min(TOPIC_PARTITIONS, options.partitions - first)
            dlog(cluster, "topic", "create", f"t{first}", "--partitions", str(count), "--replication-factor", "3")
        await_all_led(nodes, options.partitions)
        print(f"{options.partitions} partitions made in {time.monotonic() - started:.1f} s", flush=True)
        time.sleep(5)
        before = [cpu_s(node.pid) for node in nodes]
        time.sleep(options.seconds)
        used = [(cpu_s(node.pid) - was) / options.seconds * 100 for node, was in zip(nodes, before)]
        grown = [(node.resident_bytes() - was) / options.partitions / 1024 for node, was in zip(nodes, empty)]
        print("at rest: " + ", ".join(f"{share:.1f}" for share in used) + " % of a core for each node, and "
              + ", ".join(f"{size:.1f}" for size in grown) + " KiB of memory a partition", flush=True)
        gaps = []
        for kill in range(options.kills):
            number = kill % len(nodes) + 1
            dlog(cluster, "cluster", "balance")
            await_all_led(nodes, options.partitions)
            led, gap = fail_over(cluster, number)
            gaps.append(gap * 1000)
            print(f"node {number} led {led}: others lead them after {gap * 1000:.0f} ms", flush=True)
            cluster.nodes[number].start(120)
            await_all_led(nodes, options.partitions)
        if gaps:
            print(f"median {statistics.median(gaps):.0f} ms, most {max(gaps):.0f} ms")


if __name__ == "__main__":
    main()
