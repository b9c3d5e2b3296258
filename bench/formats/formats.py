"""Scans the same rows as plain JSON, Avro and Protobuf, without column files. The formats take turns.

Prints the median CPU time of the node and its SQL engine, in nanoseconds per row.
"""

import argparse
import json
import pathlib
import statistics
import sys
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from node import Node, exact_cpu_s  # noqa: E402
from sql_clients import connect  # noqa: E402

COLUMNS = "id BIGINT, customer INTEGER, page VARCHAR, price DOUBLE, is_paid BOOLEAN, seen TIMESTAMPTZ"
AVRO_TYPES = {
    "id": "long", "customer": "int", "page": "string", "price": "double", "is_paid": "boolean",
    "seen": {"type": "long", "logicalType": "timestamp-micros"},
}  # fmt: skip
AVRO_FIELDS = [{"name": name, "type": kind} for name, kind in AVRO_TYPES.items()]
SCHEMAS = {
    "avro": json.dumps({"type": "record", "name": "Visit", "fields": AVRO_FIELDS}),
    "protobuf": """syntax = "proto3"; import "google/protobuf/timestamp.proto";
        message Visit { int64 id = 1; int32 customer = 2; string page = 3; double price = 4; bool is_paid = 5;
                        google.protobuf.Timestamp seen = 6; }""",
}
FORMATS = ["json", *SCHEMAS]
FILL = """INSERT INTO {} SELECT i, i % 5000, '/pages/' || i % 1000, i % 997 / 4.0, i % 3 = 0,
          to_timestamp(1767225600 + i) FROM range({}) AS r(i)"""
QUERIES = {
    "one column": "SELECT sum(customer) FROM {}",
    "all columns": "SELECT sum(id), sum(customer), max(page), sum(price), bool_or(is_paid), max(seen) FROM {}",
    "with _error": "SELECT sum(customer), count(_error) FROM {}",
}


def register(node: Node, subject: str, kind: str) -> None:
    body = json.dumps({"schemaType": kind.upper(), "schema": SCHEMAS[kind]}).encode()
    url = f"http://127.0.0.1:{node.http_port}/subjects/{subject}/versions"
    urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/json"})).close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--quick", action="store_true", help="only check that the benchmark runs")
    parser.add_argument("--rows", type=int, default=2_000_000)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    rows, rounds = (20_000, 1) if options.quick else (options.rows, options.rounds)
    with Node() as node, connect(node) as sql:

        def cpu_s() -> float:
            return exact_cpu_s(node.pid)

        for kind in FORMATS:
            if kind in SCHEMAS:
                register(node, f"in_{kind}-value", kind)
            sql.execute(f"CREATE TABLE in_{kind} ({COLUMNS}) WITH (partitions = 1, columns = 'never')")
            sql.execute(FILL.format(f"in_{kind}", rows))
        print(f"| ns per row | {' | '.join(FORMATS)} |\n| --- |{' ---: |' * len(FORMATS)}")
        for name, query in QUERIES.items():
            costs, results = {kind: [] for kind in FORMATS}, set()
            for _ in range(rounds):
                for kind in FORMATS:
                    before = cpu_s()
                    results.add(sql.execute(query.format(f"in_{kind}")).fetchone())
                    costs[kind].append((cpu_s() - before) * 1e9 / rows)
            if len(results) != 1:
                sys.exit(f"{name}: the formats give different results: {results}")
            print(f"| {name} | {' | '.join(f'{statistics.median(costs[kind]):.0f}' for kind in FORMATS)} |")


if __name__ == "__main__":
    main()
