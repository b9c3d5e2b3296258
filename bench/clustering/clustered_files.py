"""Loads the same synthetic request log into tables with different `clustering.columns`.

Prints the bytes per record of their column files, the share of the Bloom filters in them, and the median CPU time of
queries, for the node and its SQL engine together.
"""

import argparse
import pathlib
import statistics
import sys

import duckdb

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "support"))

from node import Node, exact_cpu_s  # noqa: E402
from sql_clients import connect  # noqa: E402
from waiting import eventually  # noqa: E402

GROUP_ROWS = 122_880
COLUMNS = "host TEXT, region TEXT, version TEXT, path TEXT, status INT, bytes INT"
ROWS = """SELECT 'host-' || h, 'region-' || h % 12, 'v1.' || h % 40, '/service' || h % 50 || '/' || hash(i, 1) % 20,
                 CASE WHEN hash(i, 2) % 50 = 0 THEN 500 ELSE 200 END, hash(i, 3) % 5000
          FROM (SELECT i, hash(i) % 2000 AS h FROM range({}) AS r(i))"""
QUERIES = {
    "one host, sum": "SELECT sum(bytes) FROM t WHERE host = 'host-77'",
    "one host, rows": "SELECT path, bytes FROM t WHERE host = 'host-77'",
    "groups": "SELECT region, sum(bytes) FROM t GROUP BY region",
    "2% of rows": "SELECT path, bytes FROM t WHERE status = 500",
}


def measure(clustering: str, rows: int) -> None:
    with Node(settings={"sql-columns-cpu-percent": "100"}) as node, connect(node) as sql:
        settings = "partitions = 1" + (f", \"clustering.columns\" = '{clustering}'" if clustering else "")
        sql.execute(f"CREATE TABLE t ({COLUMNS}) WITH ({settings})")
        sql.execute(f"INSERT INTO t {ROWS.format(rows)}")

        def files() -> list[pathlib.Path]:
            return list((node.data / "sql-columns").glob("*.parquet"))

        def is_sorted(path: pathlib.Path) -> bool:
            _, _, offsets, _, columns, *_ = path.name.split(".")
            first, end = map(int, offsets.split("-"))
            return "-" in columns or end - first < GROUP_ROWS

        def is_ready() -> bool:
            plan = str(sql.execute("EXPLAIN ANALYZE SELECT sum(bytes) FROM t").fetchall())
            return "Records: 0" in plan and (not clustering or all(map(is_sorted, files())))

        def cpu_ms(query: str) -> float:
            before = exact_cpu_s(node.pid)
            sql.execute(query).fetchall()
            return 1000 * (exact_cpu_s(node.pid) - before)

        eventually(is_ready, "the column files")
        size = sum(path.stat().st_size for path in files())
        lengths = "SELECT coalesce(sum(bloom_filter_length), 0) FROM parquet_metadata(?)"
        (filters,) = duckdb.execute(lengths, [list(map(str, files()))]).fetchone()
        print(f"clustering.columns={clustering}: {size / rows:.2f} bytes per record, {filters / size:.1%} in filters")
        for name, query in QUERIES.items():
            print(f"    {name}: {statistics.median(cpu_ms(query) for _ in range(5)):.1f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=3_000_000)
    arguments = parser.parse_args()
    for clustering in ("", "host", "host,path"):
        measure(clustering, arguments.rows)


if __name__ == "__main__":
    main()
