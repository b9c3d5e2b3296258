"""Three nodes on one machine, written to and read from as fast as they can, for a long time. No node fails, so no
partition may get another leader: an epoch that has grown is an election that nobody needed.
"""

import argparse
import json
import pathlib
import subprocess
import sys
import tempfile
import time

import kafka.admin

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from node import BINARY, NodeCluster  # noqa: E402

PARTITIONS = 12
ROUND_RECORDS = 2_000_000
# Old records go, so that a long run needs no large disk.
SETTINGS = {"retention.bytes": str(64 << 20), "segment.bytes": str(16 << 20)}


def epochs(nodes: NodeCluster) -> dict[int, int]:
    """The leader epoch of each partition; one more for each election."""
    admin = kafka.admin.KafkaAdminClient(bootstrap_servers=nodes.bootstrap.split(","))
    (topic,) = admin.describe_topics(["steady"])
    admin.close()
    return {one["partition_index"]: one["leader_epoch"] for one in topic["partitions"]}


def bench(nodes: NodeCluster, what: str, *more: str) -> subprocess.Popen:
    command = [str(BINARY), "bench", what, "steady", "--json", "--quiet", "-b", nodes.bootstrap, *more]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=60)
    options = parser.parse_args()
    settings = {"log-retention-check-interval-ms": "5000"}
    with (
        tempfile.TemporaryDirectory(prefix="dlog-steady-") as folder,
        NodeCluster(pathlib.Path(folder), 3, settings, steady_leaders=False) as nodes,
    ):
        create = [str(BINARY), "topic", "create", "steady", "--partitions", str(PARTITIONS), "-b", nodes.bootstrap]
        subprocess.run([*create, *(word for item in SETTINGS.items() for word in ("-c", "=".join(item)))], check=True)
        began, written, elections = time.monotonic(), 0, 0
        before = epochs(nodes)
        while time.monotonic() < began + options.minutes * 60:
            writer = bench(nodes, "produce", "--records", str(ROUND_RECORDS), "--size", "200")
            reader = bench(nodes, "consume", "--records", str(ROUND_RECORDS // 2))
            written += json.loads(writer.communicate()[0])["records"]
            reader.wait()
            now = epochs(nodes)
            elections += sum(now[number] - before[number] for number in now)
            before = now
            minutes = (time.monotonic() - began) / 60
            print(f"{minutes:5.1f} min, {written / 1e6:.0f} million records, {elections} elections", flush=True)


if __name__ == "__main__":
    main()
