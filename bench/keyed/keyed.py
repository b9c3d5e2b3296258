"""Tables with a PRIMARY KEY and 1, 4 or 16 partitions, which take turns on one node.

Clients share the machine with the node, so the clock cannot show how writes grow with cores. The CPU of the busiest
thread can: the node takes no more records a second than that thread does.
"""

import argparse
import collections
import pathlib
import random
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from node import BINARY, Node, cpu_s, exact_cpu_s  # noqa: E402
from sql_clients import connect  # noqa: E402

COUNTS = (1, 4, 16)
PRODUCERS = 4
STATEMENTS = {
    "get": ("SELECT name FROM {} WHERE id = %s", 2000),
    "update": ("UPDATE {} SET visits = visits + 1 WHERE id = %s", 500),
    "update of 10 rows": ("UPDATE {} SET visits = visits + 1 WHERE id BETWEEN %(id)s AND %(id)s + 9", 60),
    "page": ("SELECT id, name FROM {} WHERE id > %s ORDER BY id LIMIT 20", 200),
    "scan": ("SELECT sum(visits) FROM {} WHERE id + visits <> %s", 10),
}


def thread_cpu_s(node: Node) -> dict[str, float]:
    files = pathlib.Path(f"/proc/{node.pid}/task").glob("*/schedstat")
    return {file.parent.name: int(file.read_text().split()[0]) * 1e-9 for file in files}


def produce(node: Node, table: str, rows: int) -> float:
    """Returns the CPU-seconds of the node's busiest thread."""
    before = thread_cpu_s(node)
    options = ["-n", rows // PRODUCERS, "-s", 100, "--key-count", rows, "-q", "-b", node.bootstrap]
    command = [BINARY, "bench", "produce", table, *map(str, options), "--seed"]
    producers = [subprocess.Popen([*command, str(seed)], stdout=subprocess.DEVNULL) for seed in range(PRODUCERS)]
    assert [producer.wait() for producer in producers] == [0] * PRODUCERS
    return max(used - before.get(thread, 0) for thread, used in thread_cpu_s(node).items())


def measure(node: Node, count: int, rows: int) -> dict[str, float]:
    figures = {}
    with connect(node) as sql:
        spread = f"WITH (partitions = {count})"
        sql.execute(f"CREATE DOCUMENTS written WITH (partitions = {count}, schema.validation = false)")
        figures["produce: CPU-ms of the busiest thread"] = 1e3 * produce(node, "written", 4 * rows)
        sql.execute("DROP TABLE written")
        sql.execute(f"CREATE TABLE users (id BIGINT PRIMARY KEY, name TEXT, visits BIGINT) {spread}")
        for first in range(0, rows, 100_000):
            sql.execute(f"INSERT INTO users SELECT range, 'user ' || range, 0 FROM range({first}, {first + 100_000})")
        began, used = time.monotonic(), cpu_s(node.pid)
        sql.execute("SELECT count(*) FROM users")
        figures["first answer: ms"] = 1e3 * (time.monotonic() - began)
        figures["first answer: CPU-ms"] = 1e3 * (cpu_s(node.pid) - used)
        for name, (statement, times) in STATEMENTS.items():
            for _ in ("to make the indexes", "to measure"):
                used = exact_cpu_s(node.pid)
                for key in random.sample(range(rows), times):
                    sql.execute(statement.format("users"), {"id": key} if "(id)" in statement else (key,))
            figures[f"{name}: CPU-ms"] = 1e3 * (exact_cpu_s(node.pid) - used) / times
        sql.execute("DROP TABLE users")
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    figures = collections.defaultdict(lambda: collections.defaultdict(list))
    with Node(settings={"cores": "2"}) as node:
        for _ in range(options.rounds):
            for count in COUNTS:
                for name, value in measure(node, count, options.rows).items():
                    figures[name][count].append(value)
    print("| | 1 partition | " + " | ".join(f"{count}, as a ratio" for count in COUNTS[1:]) + " |")
    print("| --- " * (len(COUNTS) + 1) + "|")
    for name, by_count in figures.items():
        cells = [f"{statistics.median(by_count[1]):.4g}"]
        for count in COUNTS[1:]:
            ratios = [value / one for value, one in zip(by_count[count], by_count[1], strict=True)]
            cells.append(f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
        print(f"| {name} | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
