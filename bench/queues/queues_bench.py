"""Measures the CPU that DLog and Apache Kafka spend on share consumers, and prints a Markdown table.

Both run as one node with default settings. DLog fsyncs each acknowledgement before it responds, and Kafka does not.
The consumer is Kafka's Java client with its defaults. Each round reads the whole topic in a new group. The first round
follows a restart with the topic evicted from the page cache, so Kafka's JVM is cold too.
"""

import argparse
import os
import pathlib
import subprocess
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parents[2] / "tests"
sys.path[:0] = [str(TESTS / name) for name in ("support", "support/clients", "core/kafka")]

import confluent_kafka  # noqa: E402
from apache_kafka import Kafka  # noqa: E402
from dlog_command import dlog  # noqa: E402
from node import Node, exact_cpu_s, files_below  # noqa: E402
from share_groups_test import java  # noqa: E402

# The defaults of Kafka's own server.properties for one node.
ONE_NODE = {"share.coordinator.state.topic.replication.factor": "1", "share.coordinator.state.topic.min.isr": "1"}


def fill(broker, records: int, size: int) -> None:
    dlog(broker, "topic", "create", "jobs", "--partitions", 4)
    # Batches of 16 kB are the Java producer's default.
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "batch.size": 16384, "linger.ms": 50})
    value = os.urandom(size // 2).hex()
    for number in range(records):
        producer.produce("jobs", value, partition=number % 4)
        if number % 20_000 == 0:
            producer.flush()
    producer.flush()


def restart_cold(broker) -> None:
    broker.stop()
    os.sync()
    for path in files_below(broker.folder):
        with path.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    broker.start()


def consume(broker, group: str, records: int) -> tuple[float, float]:
    """Returns the broker's CPU-seconds and the elapsed seconds."""
    dlog(broker, "config", "set", "--group", group, "share.auto.offset.reset=earliest")
    command = [*java("ShareWorker", "clients"), broker.bootstrap, "jobs", group, str(records)]
    cpu, start = exact_cpu_s(broker.pid), time.monotonic()
    subprocess.run(command, check=True, capture_output=True)
    return exact_cpu_s(broker.pid) - cpu, time.monotonic() - start


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--bytes", type=int, default=100, help="of each value")
    parser.add_argument("--rounds", type=int, default=2)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        root = pathlib.Path(directory)
        with Node(root / "dlog") as node, Kafka(root / "kafka", ONE_NODE) as kafka:
            for broker in (node, kafka):
                fill(broker, arguments.records, arguments.bytes)
                restart_cold(broker)
            print("| round | DLog, CPU-s | Kafka, CPU-s | ratio | DLog, s | Kafka, s |\n" + "| --- " * 6 + "|")
            for number in range(1, arguments.rounds + 1):
                ours, theirs = (consume(broker, f"g{number}", arguments.records) for broker in (node, kafka))
                figures = (ours[0], theirs[0], ours[0] / theirs[0], ours[1], theirs[1])
                print(f"| {number} | " + " | ".join(f"{figure:.2f}" for figure in figures) + " |", flush=True)


if __name__ == "__main__":
    main()
