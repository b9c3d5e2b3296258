"""What a refresh of a live view costs, how soon it comes, and what a view costs while nothing happens."""

import argparse
import json
import pathlib
import random
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))

import confluent_kafka  # noqa: E402
from node import Node, exact_cpu_s  # noqa: E402
from sql_clients import connect  # noqa: E402

CHANGES = 2000
GROUPS = 100_000
VIEWS = {
    "log, count, sum and max": "SELECT u, count(*) AS n, sum(x) AS s, max(x) AS m FROM events GROUP BY u",
    "log, median": "SELECT u, count(*) AS n, median(x) AS m FROM events GROUP BY u",
    "keyed table, a filter": "SELECT id, x FROM rows WHERE x < 500",
    "keyed table, count and sum": "SELECT u, count(*) AS n, sum(x) AS s FROM rows GROUP BY u",
    "keyed table, count, sum and max": "SELECT u, count(*) AS n, sum(x) AS s, max(x) AS m FROM rows GROUP BY u",
    "log, a filtered subquery": "SELECT u, count(*) AS n FROM (SELECT u FROM events WHERE x < 500) GROUP BY u",
    "log, top 10": "SELECT id, x FROM events ORDER BY _offset DESC LIMIT 10",
    "log, top 10 groups": "SELECT u, max(_offset) AS o FROM events GROUP BY u ORDER BY o DESC LIMIT 10",
    "log, latest row per key": "SELECT DISTINCT ON (u) u, id, x FROM events ORDER BY u, _offset DESC",
    "log, arg_max": "SELECT u, arg_max(x, _offset) AS x FROM events GROUP BY u",
    "log, top 3 per key": "SELECT u, x FROM events QUALIFY row_number() OVER (PARTITION BY u ORDER BY x DESC) <= 3",
    "keyed table, top 10": "SELECT id, x FROM rows ORDER BY _offset DESC LIMIT 10",
}


def cpu_ms(node: Node) -> float:
    """Of the node and its engines, by the scheduler's count of nanoseconds."""
    return exact_cpu_s(node.pid) * 1000


def spread(values: list[float]) -> str:
    return f"{statistics.median(values):7.1f} ({min(values):.1f} to {max(values):.1f})"


def follower(node: Node, topic: str) -> confluent_kafka.Consumer:
    consumer = confluent_kafka.Consumer(
        {"bootstrap.servers": node.bootstrap, "group.id": "bench", "enable.auto.commit": False}
    )
    end = consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0))[1]
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, end)])
    return consumer


def await_refresh(consumer: confluent_kafka.Consumer) -> None:
    while "dlog-progress" not in dict(consumer.poll(300).headers() or []):
        pass


def change(producer: confluent_kafka.Producer, topic: str, rows: int, count: int) -> None:
    for _ in range(count):
        row = {"id": random.randrange(rows), "u": random.randrange(GROUPS), "x": random.randrange(1000)}
        producer.produce(topic, json.dumps(row), str(row["id"]), partition=0)
    producer.flush()


def measure_refreshes(node: Node, sql, rows: int) -> None:
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "linger.ms": 1000})
    print(f"CPU-ms of node and engine for {CHANGES:,} changes on {rows:,} rows, with their append")
    for name, query in VIEWS.items():
        sql.execute(f"CREATE MATERIALIZED VIEW v AS {query}")
        consumer, costs = follower(node, "v"), []
        for _ in range(10):
            time.sleep(0.3)
            before = cpu_ms(node)
            change(producer, "events" if "events" in query else "rows", rows, CHANGES)
            await_refresh(consumer)
            costs.append(cpu_ms(node) - before)
        print(f"  {name:34}{spread(costs[3:])}", flush=True)
        consumer.close()
        sql.execute("DROP MATERIALIZED VIEW v")


def measure_freshness(node: Node, sql, rows: int) -> None:
    sql.execute(f"CREATE MATERIALIZED VIEW fresh AS {next(iter(VIEWS.values()))}")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "linger.ms": 0})
    consumer = follower(node, "fresh")
    for name, pause_s in [("after a rest", 0.1), ("right after a refresh", 0)]:
        waits = []
        for _ in range(40):
            time.sleep(pause_s)
            began = time.monotonic()
            change(producer, "events", rows, 1)
            await_refresh(consumer)
            waits.append((time.monotonic() - began) * 1000)
        print(f"ms from a producer's send to the view's consumer, {name:22}{spread(waits[3:])}")
    sql.execute("DROP MATERIALIZED VIEW fresh")


def measure_rest(node: Node, sql) -> None:
    sql.execute("CREATE TABLE quiet (u INT)")
    for count in (0, 100):
        for i in range(count):
            sql.execute(f"CREATE MATERIALIZED VIEW quiet{i} AS SELECT u, count(*) FROM quiet GROUP BY u")
        time.sleep(3)
        before = cpu_ms(node)
        time.sleep(5)
        print(f"% of a core at rest with {count:3} views: {(cpu_ms(node) - before) / 50:.2f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=5_000_000)
    rows = parser.parse_args().rows
    with Node() as node, connect(node) as sql:
        sql.execute("CREATE TABLE events (id BIGINT, u INT, x INT) WITH (columns = always)")
        sql.execute("CREATE TABLE rows (id BIGINT PRIMARY KEY, u INT, x INT)")
        for first in range(0, rows, 250_000):
            for table in ("events", "rows"):
                sql.execute(
                    f"INSERT INTO {table} SELECT range, hash(range) % {GROUPS}, range % 1000 "
                    f"FROM range({first}, {min(first + 250_000, rows)})"
                )
        measure_refreshes(node, sql, rows)
        measure_freshness(node, sql, rows)
    with Node() as node, connect(node) as sql:
        measure_rest(node, sql)


if __name__ == "__main__":
    main()
