"""Updates a fixed set of rows on three nodes at a steady rate, with a history of one minute. The live data does not
grow, so memory, file descriptors and disk must not either.

Each node has a session that runs single updates, transfers with a journal entry, and queries. A Kafka producer and a
consumer group use a topic with the same retention. Sessions and Kafka clients are replaced every ten seconds.
"""

import argparse
import concurrent.futures
import contextlib
import pathlib
import random
import statistics
import sys
import tempfile
import time

import confluent_kafka
import psycopg

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from node import Node, NodeCluster, children_of, files_below  # noqa: E402
from sql_clients import connect  # noqa: E402

ACCOUNTS = 10_000
CLIENT_LIFE_S = 10
HISTORY = '"min.compaction.lag.ms" = 60000, "delete.retention.ms" = 60000, "segment.ms" = 30000'
RETENTION = '"retention.ms" = 60000, "segment.ms" = 30000'
# The default cache of batches would take longer than the run to fill, and so look like a leak.
SETTINGS = {"log-retention-check-interval-ms": "5000", "tail-bytes": str(4 << 20)}
SCHEMA = (
    f"CREATE TABLE accounts (id int PRIMARY KEY, balance bigint, note text) WITH (partitions = 3, {HISTORY})",
    f"CREATE TABLE journal (payer int, payee int) WITH (partitions = 3, {RETENTION})",
    f"CREATE TABLE events (note text) WITH (partitions = 3, {RETENTION})",
    f"INSERT INTO accounts SELECT n, 0, '' FROM generate_series(1, {ACCOUNTS}) AS numbers(n)",
)


def paced(rate: float):
    """Yields `rate` times a second, for the life of one client."""
    began = time.monotonic()
    for step in range(int(rate * CLIENT_LIFE_S)):
        time.sleep(max(0.0, began + step / rate - time.monotonic()))
        yield step


def run_session(node: Node, rate: float) -> None:
    with connect(node) as session:
        for step in paced(rate):
            payer, payee = sorted(random.sample(range(1, ACCOUNTS + 1), 2))
            # On a busy machine, leaders change, and transactions lose their locks.
            with contextlib.suppress(psycopg.errors.SerializationFailure):
                if step == 0:
                    assert session.execute("SELECT sum(balance) FROM accounts").fetchone() == (0,)
                elif step % 4:
                    session.execute("UPDATE accounts SET note = %s WHERE id = %s", (random.randbytes(100).hex(), payer))
                else:
                    with session.transaction():
                        session.execute("UPDATE accounts SET balance = balance - 1 WHERE id = %s", (payer,))
                        session.execute("UPDATE accounts SET balance = balance + 1 WHERE id = %s", (payee,))
                        session.execute("INSERT INTO journal VALUES (%s, %s)", (payer, payee))


def run_kafka_clients(bootstrap: str, rate: float) -> None:
    settings = {"bootstrap.servers": bootstrap, "log_level": 0}
    producer = confluent_kafka.Producer(settings)
    with contextlib.closing(confluent_kafka.Consumer({**settings, "group.id": "soak"})) as consumer:
        consumer.subscribe(["events"])
        for _ in paced(rate):
            producer.produce("events", f'{{"note": "{random.randbytes(100).hex()}"}}')
            consumer.poll(0)
    assert producer.flush(60) == 0


def usage_of(node: Node) -> dict[str, float]:
    """Memory excludes mapped files, which the kernel can reclaim. The node's includes its bounded cache of batches."""
    usage = dict.fromkeys(("node MiB", "cached MiB", "engine MiB", "descriptors", "disk MiB", "files"), 0.0)
    usage["cached MiB"] = node.metric("dlog_log_tail_bytes") / (1 << 20)
    for pid in (node.pid, *children_of(node.pid)):
        with contextlib.suppress(OSError, KeyError):  # The process has ended.
            status = dict(line.split(":", 1) for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines())
            usage["node MiB" if pid == node.pid else "engine MiB"] += int(status["RssAnon"].split()[0]) / 1024
            usage["descriptors"] += len(list(pathlib.Path(f"/proc/{pid}/fd").iterdir()))
    for path in files_below(node.data):
        with contextlib.suppress(OSError):  # The file has been deleted.
            usage["disk MiB"] += path.stat().st_blocks * 512 / (1 << 20)
            usage["files"] += 1
    return usage


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--rate", type=float, default=20, help="transactions a second on each node")
    options = parser.parse_args()
    with (
        tempfile.TemporaryDirectory(prefix="dlog-soak-") as folder,
        NodeCluster(pathlib.Path(folder), 3, SETTINGS) as cluster,
        concurrent.futures.ThreadPoolExecutor(4) as pool,
    ):
        nodes = list(cluster.nodes.values())
        with connect(nodes[0]) as session:
            for statement in SCHEMA:
                session.execute(statement)
        print("Each line has the means over a tenth of the run and over the nodes.")
        began = time.monotonic()
        for tenth in range(1, 11):
            samples = []
            while not samples or time.monotonic() < began + options.minutes * 6 * tenth:
                clients = [pool.submit(run_session, node, options.rate) for node in nodes]
                clients.append(pool.submit(run_kafka_clients, cluster.bootstrap, 10 * options.rate))
                for client in clients:
                    client.result()
                samples += map(usage_of, nodes)
            means = (f"{statistics.mean(one[name] for one in samples):8.1f} {name}" for name in samples[0])
            print(f"{(time.monotonic() - began) / 60:5.1f} min", *means, flush=True)


if __name__ == "__main__":
    main()
