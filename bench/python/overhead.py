"""Measures the CPU time of the Python client and of the underlying libraries, alternately in one process."""

import argparse
import pathlib
import statistics
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "sdk/python/src")]

import confluent_kafka  # noqa: E402
import polars  # noqa: E402
from dlog.testing import Node  # noqa: E402
from node import BINARY  # noqa: E402

VALUE = b"v" * 100


class Workloads:
    def __init__(self, node, rows):
        self.rows, self.client = rows, node.connect()
        self.kafka = {"bootstrap.servers": node.address, "log_level": 0}
        self.query = f"SELECT range AS id, range / 3.0::DOUBLE AS x, 'name' || range AS name FROM range({rows})"
        self.client.admin.create_topic("output")
        self.produce("input")

    def produce(self, topic="output"):
        with self.client.producer() as producer:
            for _ in range(self.rows):
                producer.send(topic, VALUE, key=b"key")

    def produce_baseline(self):
        failures = []
        reports = {"delivery.report.only.error": True, "on_delivery": lambda error, _: failures.append(error)}
        producer = confluent_kafka.Producer(
            self.kafka | reports | {"enable.idempotence": True, "partitioner": "murmur2_random"}
        )
        for _ in range(self.rows):
            while True:
                try:
                    producer.produce("output", VALUE, key=b"key")
                    break
                except BufferError:
                    producer.poll(0.1)
        assert producer.flush() == 0 and not failures

    def consume(self):
        size = 0
        with self.client.consumer("input") as consumer:
            while size < self.rows * len(VALUE):
                for record in consumer.poll():
                    size += len(record.value())

    def iterate(self):
        size = 0
        with self.client.consumer("input") as consumer:
            for record in consumer:
                size += len(record.value())
                if size == self.rows * len(VALUE):
                    break

    def raw_consumer(self):
        settings = {"group.id": "bench", "enable.auto.commit": False, "enable.auto.offset.store": False}
        consumer = confluent_kafka.Consumer(self.kafka | settings | {"fetch.queue.backoff.ms": 10})
        consumer.assign([confluent_kafka.TopicPartition("input", 0, 0)])
        return consumer

    def consume_baseline(self):
        size = 0
        with self.raw_consumer() as consumer:
            while size < self.rows * len(VALUE):
                for record in consumer.consume(1000, 0.1):
                    assert not record.error()
                    size += len(record.value())

    def iterate_baseline(self):
        size = 0
        with self.raw_consumer() as consumer:
            while size < self.rows * len(VALUE):
                if (record := consumer.poll(0.1)) is not None:
                    assert not record.error()
                    size += len(record.value())

    def to_polars(self):
        assert len(self.client.query_sql(self.query).to_polars()) == self.rows

    def to_polars_baseline(self):
        with self.client.postgres() as connection:
            rows = connection.execute(self.query).fetchall()
        assert len(polars.DataFrame(rows, ["id", "x", "name"], orient="row")) == self.rows


def cpu_s(work):
    before = time.process_time()
    work()
    return time.process_time() - before


def start_ms():
    before = time.perf_counter()
    with Node(program=BINARY):
        return (time.perf_counter() - before) * 1000


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    print("| workload | dlog, CPU s | baseline, CPU s | ratio (range) |\n| --- | --- | --- | --- |")
    with Node(program=BINARY) as node:
        workloads = Workloads(node, options.rows)
        for name in ("produce", "consume", "iterate", "to_polars"):
            sides = getattr(workloads, name), getattr(workloads, f"{name}_baseline")
            pairs = [list(map(cpu_s, sides)) for _ in range(options.rounds)]
            ours, baseline = map(statistics.median, zip(*pairs, strict=True))
            ratios = [first / second for first, second in pairs]
            ratio = f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
            print(f"| `{name}` | {ours:.3f} | {baseline:.3f} | {ratio} |", flush=True)
    print(f"\nA test node starts in {statistics.median(start_ms() for _ in range(options.rounds)):.0f} ms.")


if __name__ == "__main__":
    main()
