"""Queries partitioned files in a directory through an external table, and with DuckDB's own readers.

Prints the median CPU-seconds of each query. DLog's include the node, which reads the files, and the SQL engine. Neither
system caches anything between runs, but the files are in the page cache. Both must return the same rows.
"""

import argparse
import pathlib
import statistics
import sys
import tempfile
import time

import duckdb

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))

from node import Node, exact_cpu_s  # noqa: E402
from sql_clients import connect  # noqa: E402

ROWS = """SELECT i AS id, (hash(i) % 100000)::BIGINT AS cents, 'shop ' || hash(i, 1) % 500 AS shop,
                 md5(i::TEXT) AS note, i % 12 + 1 AS month FROM range({}) AS t(i)"""
QUERIES = {
    "count": "SELECT count(*) FROM {}",
    "group": "SELECT shop, sum(cents)::BIGINT FROM {} GROUP BY 1 ORDER BY 1",
    "text": "SELECT count(*) FROM {} WHERE note LIKE '%abc%'",
    "partition": "SELECT sum(cents)::BIGINT FROM {} WHERE month = 3",
    "one row": "SELECT note FROM {} WHERE id = 1234",
}


def measure(execute, query: str, cpu_s, rounds: int) -> tuple[list, float]:
    """Returns the rows and the median CPU-seconds."""
    times = []
    for _ in range(rounds):
        before = cpu_s()
        rows = execute(query).fetchall()
        times.append(cpu_s() - before)
    return rows, statistics.median(times)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=10_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    peer = duckdb.connect(config={"enable_external_file_cache": False})
    with tempfile.TemporaryDirectory() as lake, Node(settings={"external-dir": lake}) as node, connect(node) as sql:

        def node_cpu_s() -> float:
            return exact_cpu_s(node.pid)

        print(f"{'format':8} {'query':10} {'DLog':>8} {'DuckDB':>8} {'ratio':>6}")
        for form in ["parquet", "csv"]:
            peer.execute(f"COPY ({ROWS.format(arguments.rows)}) TO '{lake}/{form}' (FORMAT {form}, PARTITION_BY month)")
            sql.execute(f"CREATE EXTERNAL TABLE in_{form} LOCATION 'file://{lake}/{form}/'")
            files = f"read_{form}('{lake}/{form}/*/*')"
            for name, query in QUERIES.items():
                rows, own_s = measure(sql.execute, query.format(f"in_{form}"), node_cpu_s, arguments.rounds)
                expected, peer_s = measure(peer.execute, query.format(files), time.process_time, arguments.rounds)
                assert rows == expected, name
                print(f"{form:8} {name:10} {own_s:8.3f} {peer_s:8.3f} {own_s / peer_s:6.1f}")


if __name__ == "__main__":
    main()
