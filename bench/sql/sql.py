"""SQL over a topic with and without column files, beside DuckDB and Spark over these files, PostgreSQL over a table,
and a consumer that only reads.

queries: CPU-seconds and seconds of each, in rounds in which the stores take turns. statements: what a small one costs.
visible: how long after its acknowledgement a record is found. beside: latency of produce at rest and beside a query
that never ends, and beside the making of files. index: one user among all, with and without a sorted copy.
"""

import argparse
import collections
import importlib.util
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile
import threading
import time

import confluent_kafka
import duckdb

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))

from node import BINARY, cpu_s  # noqa: E402
from postgresql import PROGRAMS  # noqa: E402
from stores import Columns, Files, Table, Topic  # noqa: E402

QUERIES = {
    "count": "SELECT count(*) FROM events",
    "one column": "SELECT sum(user_id) FROM events",
    "filter": "SELECT count(*) FROM events WHERE action = 'buy' AND price > 900",
    "group": "SELECT action, count(*), sum(price) FROM events GROUP BY action ORDER BY action",
    "newest ten": "SELECT user_id FROM events ORDER BY seen DESC LIMIT 10",
    "one user": "SELECT count(*), sum(price) FROM events WHERE user_id = 4711",
    "distinct": "SELECT count(DISTINCT user_id) FROM events",
    "join": "SELECT part, sum(price) FROM events JOIN pages USING (page) GROUP BY part ORDER BY part",
}
# A topic also knows when each record was written.
NEWEST_RECORDS = "SELECT user_id FROM events ORDER BY _timestamp DESC LIMIT 10"


def write_rows(file: pathlib.Path, count: int) -> None:
    """Of about 115 bytes each. No two have the same id, and the ids are in no order."""
    duckdb.connect().execute(
        f"""COPY (SELECT i * 1000003 % {count} AS id, hash(i) % 1000000 AS user_id,
            ['buy', 'look', 'leave'][(1 + hash(i + 1) % 3)::BIGINT] AS action,
            (hash(i + 2) % 100000 / 100)::DECIMAL(18,2) AS price,
            TIMESTAMP '2026-01-01' + INTERVAL (i) MILLISECOND AS seen,
            '/pages/' || hash(i + 3) % 1000 AS page FROM range({count}) AS r(i))
            TO '{file}' (FORMAT json)"""
    )


def compare_queries(stores: list, rounds: int) -> None:
    spent = collections.defaultdict(list)
    answers = collections.defaultdict(set)
    for _ in range(rounds):
        for name, query in QUERIES.items():
            for store in stores:
                rows, cpu, wall = ask_for_a_while(store, query)
                spent[name, store.name].append((cpu, wall))
                if name != "newest ten":
                    answers[name].add(str([[str(value) for value in row] for row in rows]))
        spent["newest records", stores[0].name].append(stores[0].ask(NEWEST_RECORDS)[1:])
        spent["all, unread", "consumer"].append(stores[0].scan()[1:])
    for name, found in answers.items():
        if len(found) > 1:
            raise RuntimeError(f"{name}: the stores disagree: {found}")
    print("\n| query | store | CPU s | s | PostgreSQL's CPU to this |\n| --- | --- | ---: | ---: | --- |")
    for (name, store), figures in spent.items():
        cpu, wall = (statistics.median(column) for column in zip(*figures, strict=True))
        ratios = [other / max(own, 0.001) for (own, _), (other, _) in zip(figures, spent.get((name, Table.name), []))]
        print(f"| {name} | {store} | {cpu:.3f} | {wall:.3f} | {spread(ratios) if ratios else ''} |", flush=True)


def spread(ratios: list[float]) -> str:
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def ask_for_a_while(store, query: str) -> tuple[list, float, float]:
    """Like `ask`, but repeats a quick query, since CPU time is counted in ticks of 10 ms."""
    answers = [store.ask(query)]
    while sum(wall for _, _, wall in answers) < 0.4:
        answers.append(store.ask(query))
    rows, cpus, walls = zip(*answers, strict=True)
    return rows[0], statistics.mean(cpus), statistics.mean(walls)


def measure_index(topic: Columns, rows: int) -> None:
    def measure(name: str, columns: str) -> None:
        with topic.connect() as connection:
            connection.execute(f"SELECT {columns} FROM events WHERE id = 0")
            cpu, began = cpu_s(topic.node.pid), time.monotonic()
            for i in range(100):
                connection.execute(f"SELECT {columns} FROM events WHERE id = {i * 7919 % rows}").fetchall()
            cpu, wall = cpu_s(topic.node.pid) - cpu, time.monotonic() - began
        print(f"one id, {columns}, {name}: {cpu * 10:.1f} ms of CPU, {wall * 10:.1f} ms", flush=True)

    measure("by its column", "*")
    topic.ask("CREATE INDEX ON events (id)")
    topic.wait_for_rest()
    measure("by a sorted copy", "*")
    measure("by a sorted copy", "_value")


def measure_statements(topic: Topic, count: int) -> None:
    """The node's CPU for each, on one connection."""
    with topic.connect() as connection:
        for name, query in {"SELECT 1": "SELECT 1", "newest record": NEWEST_RECORDS.replace("10", "1")}.items():
            connection.execute(query)
            cpu, began = cpu_s(topic.node.pid), time.monotonic()
            for _ in range(count):
                connection.execute(query).fetchall()
            cpu, wall = cpu_s(topic.node.pid) - cpu, time.monotonic() - began
            print(f"{name}: {cpu / count * 1e6:.0f} us of CPU, {wall / count * 1e6:.0f} us", flush=True)


def measure_visible(topic: Topic, count: int) -> None:
    """From the acknowledgement to the end of the first statement that finds the record."""
    producer = confluent_kafka.Producer({"bootstrap.servers": topic.node.bootstrap, "linger.ms": 0})
    delays, statements = [], 0
    with topic.connect() as connection:
        for _ in range(count):
            placed = []
            producer.produce("events", b"{}", on_delivery=lambda error, message: placed.append((error, message)))
            producer.flush()
            began = time.monotonic()
            error, message = placed[0]
            if error:
                raise RuntimeError(error)
            where = f"_partition = {message.partition()} AND _offset = {message.offset()}"
            while True:
                statements += 1
                if connection.execute(f"SELECT _offset FROM events WHERE {where}").fetchone():
                    break
            delays.append((time.monotonic() - began) * 1000)
    print(f"visible {statistics.median(delays):.2f} ms after the acknowledgement, {max(delays):.2f} ms at most; "
          f"found by {statements} statements for {count} records", flush=True)


def measure_beside(topic: Topic, seconds: int) -> None:
    """Single records, each sent at once."""
    rate = 1000
    command = [str(BINARY), "bench", "produce", "small", "--bootstrap", topic.node.bootstrap, "--quiet", "--json"]
    command += ["--size", "100", "--linger-ms", "0", "--rate", str(rate), "--records", str(rate * seconds)]

    def produce() -> dict:
        ran = subprocess.run(command, check=True, capture_output=True, text=True)
        return json.loads(ran.stdout)["latency_ms"]

    produce()  # Makes the topic, and warms up.
    rest = produce()
    is_over = threading.Event()

    def ask() -> None:
        while not is_over.is_set():
            topic.ask(QUERIES["group"])

    asking = threading.Thread(target=ask)
    asking.start()
    try:
        busy = produce()
    finally:
        is_over.set()
        asking.join()
    for name in ("p50", "p99"):
        print(f"produce, {name}: {rest[name]:.2f} ms at rest, {busy[name]:.2f} ms beside a query")

    rounds = []
    for _ in range(5):
        rest = produce()
        topic.configure("columns=always")
        rounds.append((rest["p99"], produce()["p99"]))
        topic.configure("columns=never")
        time.sleep(seconds)  # The file that is being made is finished, and all are removed.
    print(f"produce, p99 beside the maker to that at rest: {spread([busy / rest for rest, busy in rounds])}; "
          f"at rest {spread([rest for rest, _ in rounds])} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--quick", action="store_true", help="a tenth of the rows")
    parser.add_argument("--rows", type=int, default=3_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if options.quick:
        options.rows //= 10
    with tempfile.TemporaryDirectory(prefix="bench-sql-") as name:
        folder = pathlib.Path(name)
        file = folder / "rows.json"
        write_rows(file, options.rows)
        print(f"{options.rows} rows, {file.stat().st_size / options.rows:.0f} bytes each", flush=True)
        kinds = [Topic, Columns, *([Table] if PROGRAMS else [])]
        engines = ["DuckDB", *(["Spark"] if importlib.util.find_spec("pyspark") else [])]
        if not PROGRAMS:
            print("PostgreSQL is not installed: apt-get install postgresql-15")
        stores = []
        try:
            for kind in kinds:
                stores.append(kind(folder))
                stores[-1].load(file)
            stores += [Files(engine, stores[1].files()) for engine in engines]
            compare_queries(stores, options.rounds)
            measure_index(stores[1], options.rows)
            measure_statements(stores[0], 1000)
            measure_visible(stores[0], 200)
            measure_beside(stores[0], 5)
        finally:
            for store in stores:
                store.close()


if __name__ == "__main__":
    main()
