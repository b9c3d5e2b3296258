"""Scans of tables with a PRIMARY KEY: after an UPDATE, in TPC-H beside DuckDB, and beyond the memory limit.

Times are CPU times of the node and its engine, and of this process for DuckDB. Each is the least of several rounds.
"""

import argparse
import pathlib
import re
import sys
import tempfile
import time
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from node import Node, cpu_s, exact_cpu_s  # noqa: E402
from sql_clients import connect  # noqa: E402

TPCH_KEYS = {
    "region": "r_regionkey",
    "nation": "n_nationkey",
    "supplier": "s_suppkey",
    "customer": "c_custkey",
    "part": "p_partkey",
    "partsupp": "ps_partkey, ps_suppkey",
    "orders": "o_orderkey",
    "lineitem": "l_orderkey, l_linenumber",
}


def cost_ms(clock: Callable[[], float], connection, query: str) -> float:
    before = clock()
    connection.execute(query).fetchall()
    return 1e3 * (clock() - before)


def peak_mib(node: Node) -> int:
    """The most resident memory that the engine has had, including its code."""
    status = pathlib.Path(f"/proc/{node.engines[0]}/status").read_text()
    return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) >> 10


def comes_to_rest(sql) -> bool:
    """Whether the tail is empty after a few seconds. Only a large one is merged."""
    for _ in range(5):
        if "DLOG_ROWS" not in str(sql.execute("EXPLAIN SELECT sum(visits) FROM users").fetchall()):
            return True
        time.sleep(2)
    return False


def update(node: Node, sql, options) -> None:
    def measure(query: str = "SELECT sum(visits) FROM users") -> float:
        return cost_ms(lambda: exact_cpu_s(node.pid), sql, query)

    sql.execute("CREATE TABLE users (id BIGINT PRIMARY KEY, name TEXT, visits BIGINT) WITH (partitions = 1)")
    sql.execute(f"INSERT INTO users SELECT range, 'user ' || range, range % 100 FROM range({options.rows})")
    end = options.rows
    while not comes_to_rest(sql):
        sql.execute(f"INSERT INTO users SELECT range, 'user', 0 FROM range({end}, {(end := end + end // 6)})")
    rest = min(measure() for _ in range(20))
    print(f"{end} rows at rest: {rest:.2f} ms")
    later = []
    for key in range(20):
        sql.execute(f"UPDATE users SET visits = visits + 1 WHERE id = {key * 997}")
        later.append(measure())
    print(f"the first scan after the 1st and 2nd UPDATE: {later[0]:.2f} and {later[1]:.2f} ms")
    print(f"the first scan after a later UPDATE: {min(later):.2f} ms, {min(later) / rest:.2f} times")
    sql.execute("UPDATE users SET visits = visits + 1 WHERE id % 50 = 0")
    spread = min(measure() for _ in range(20))
    print(f"with every 50th row updated: {spread:.2f} ms, {spread / rest:.2f} times")


def tpch(node: Node, sql, options) -> None:
    import duckdb
    import duckdb_extension_tpch

    peer = duckdb.connect(config={"threads": 3})
    folder = pathlib.Path(duckdb_extension_tpch.__file__).parent
    peer.load_extension(str(next(folder.rglob("tpch.duckdb_extension"))))
    # A database file is compressed, like a row store.
    peer.execute(f"ATTACH '{node.data.parent}/peer.duckdb' AS peer; USE peer; CALL dbgen(sf={options.scale})")
    peer.execute("CHECKPOINT")
    for table, key in TPCH_KEYS.items():
        columns = ", ".join(f"{name} {kind}" for name, kind, *_ in peer.execute(f"DESCRIBE {table}").fetchall())
        sql.execute(f"CREATE TABLE {table} ({columns}, PRIMARY KEY ({key})) WITH (partitions = {options.partitions})")
        with tempfile.NamedTemporaryFile() as file, sql.cursor().copy(f"COPY {table} FROM STDIN CSV") as copy:
            peer.execute(f"COPY {table} TO '{file.name}' (FORMAT csv, HEADER false, USE_TMP_FILE false)")
            while piece := file.read(1 << 20):
                copy.write(piece)
        sql.execute(f"SELECT count(*) FROM {table}")
    print(f"load: {cpu_s(node.pid):.1f} s\n\n| query | DLog, first | DLog | DuckDB |\n| --- | ---: | ---: | ---: |")
    totals = [0.0, 0.0, 0.0]
    for number, query in peer.execute("SELECT query_nr, query FROM tpch_queries()").fetchall():
        own = [cost_ms(lambda: exact_cpu_s(node.pid), sql, query) for _ in range(4)]
        figures = [own[0], min(own), min(cost_ms(time.process_time, peer, query) for _ in range(4))]
        totals = [total + figure for total, figure in zip(totals, figures, strict=True)]
        print(f"| {number} | " + " | ".join(f"{figure:.1f}" for figure in figures) + " |")
    print("| all | " + " | ".join(f"{total:.0f}" for total in totals) + f" |\n\n{totals[1] / totals[2]:.2f} times")


def load(node: Node, sql, options) -> None:
    count = 5 * (options.memory_mib << 20) // options.row_bytes
    sql.execute("CREATE TABLE big (id BIGINT PRIMARY KEY, word TEXT)")
    for statement in (
        "SELECT 1",
        f"INSERT INTO big SELECT i, repeat(md5(i::TEXT), {options.row_bytes // 32}) FROM range({count}) AS r(i)",
        "SELECT count(*) FROM big",
        "UPDATE big SET word = '' WHERE id = 5",
        "SELECT count(DISTINCT id), sum(length(word)) FROM big",
    ):
        sql.execute(statement)
        print(f"peak {peak_mib(node)} MiB, {cpu_s(node.pid):.1f} s after {statement}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("workload", choices=["update", "tpch", "load"])
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--scale", type=float, default=0.1)
    parser.add_argument("--partitions", type=int, default=1)
    parser.add_argument("--memory-mib", type=int, default=1024)
    parser.add_argument("--row-bytes", type=int, default=1024)
    options = parser.parse_args()
    with Node(settings={"cores": "2", "sql-memory-bytes": f"{options.memory_mib}MiB"}) as node, connect(node) as sql:
        {"update": update, "tpch": tpch, "load": load}[options.workload](node, sql, options)
        print(f"peak memory of the engine: {peak_mib(node)} MiB")


if __name__ == "__main__":
    main()
