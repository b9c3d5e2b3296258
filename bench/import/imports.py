"""Imports three million flights into DLog, DuckDB and PostgreSQL with default settings, and queries them."""

import argparse
import collections
import contextlib
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

import duckdb
import psycopg

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))

from node import BINARY, Node, child_cpu_s, cpu_s  # noqa: E402
from postgresql import PostgreSql  # noqa: E402
from resource_usage import peak_mb  # noqa: E402

FLIGHTS = ROOT / ".cache/npm/node_modules/vega-datasets/data/flights-3m.parquet"
COLUMNS = "date TIMESTAMP, delay BIGINT, distance BIGINT, origin TEXT, destination TEXT"
QUERY = "SELECT origin, count(*), sum(delay)::BIGINT FROM flights GROUP BY origin ORDER BY 2 DESC, 1 LIMIT 10"
WARM_RUNS = 3
MEASURES = ["import CPU-s", "import s", "until idle s", "peak MB", "disk MB", "first CPU-s", "warm CPU-s"]
# Runs in a process of its own, so that its memory is measured. Python's start is not counted.
DUCKDB_PROGRAM = """
import duckdb, json, sys, time
connection = duckdb.connect(sys.argv[1])
for line in sys.stdin:
    cpu = time.process_time()
    rows = connection.execute(line).fetchall()
    print(json.dumps([rows, time.process_time() - cpu]), flush=True)
"""


def disk_mb(*directories: pathlib.Path) -> float:
    return sum(file.stat().st_size for each in directories for file in each.rglob("*") if file.is_file()) / 1e6


def await_idle(pid: int) -> float:
    """Returns the time since which the process and its children have used almost no CPU for two seconds."""
    since, used = time.monotonic(), cpu_s(pid)
    while time.monotonic() - since < 2:
        time.sleep(0.2)
        if (now := cpu_s(pid)) - used > 0.05:
            since, used = time.monotonic(), now
    return since


def columns_of(has_key: bool) -> str:
    return f"id BIGINT PRIMARY KEY, {COLUMNS}" if has_key else COLUMNS


def run_queries(query) -> tuple[list, list[float]]:
    """`query` returns rows and CPU time. Returns the rows, and the CPU time of the first and of a warm run."""
    results = [query() for _ in range(1 + WARM_RUNS)]
    return [list(row) for row in results[0][0]], [results[0][1], statistics.median(cpu for _, cpu in results[1:])]


def run_server(pid: int, connect, command: list, directories) -> tuple[list, list[float]]:
    """Runs a client that loads the rows into a server, and then the queries."""
    cpu, began, client_mb = cpu_s(pid) + child_cpu_s(), time.monotonic(), 0.0
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as client:
        while client.poll() is None:
            client_mb = max(client_mb, peak_mb(client.pid))
            time.sleep(0.05)
    assert client.returncode == 0, command
    ended = time.monotonic()
    idle = await_idle(pid)
    figures = [cpu_s(pid) + child_cpu_s() - cpu, ended - began, idle - began, peak_mb(pid) + client_mb]
    figures.append(disk_mb(*directories()))
    with connect() as connection:

        def query() -> tuple[list, float]:
            before = cpu_s(pid)
            return connection.execute(QUERY).fetchall(), cpu_s(pid) - before

        rows, query_figures = run_queries(query)
    return rows, figures + query_figures


def copy_command(address: str, file: pathlib.Path, has_key: bool) -> list:
    create = f"CREATE TABLE flights ({columns_of(has_key)})"
    return ["psql", address, "-v", "ON_ERROR_STOP=1", "-c", create, "-c", rf"\copy flights FROM '{file}' CSV HEADER"]


def run_dlog(directory: pathlib.Path, file: pathlib.Path, has_key: bool, uses_copy: bool = False):
    with Node(directory) as node:
        address = f"host=127.0.0.1 port={node.postgres_port} user=ann dbname=dlog"
        command = [BINARY, "topic", "import", "flights", file, "--bootstrap", node.bootstrap]
        command += ["--key", "id"] if has_key else []
        return run_server(
            node.pid,
            lambda: psycopg.connect(address, autocommit=True),
            copy_command(address, file, has_key) if uses_copy else command,
            lambda: [node.data / name for name in ("topics", "sql-columns", "sql-tables")],
        )


def run_postgresql(directory: pathlib.Path, file: pathlib.Path, has_key: bool):
    with contextlib.closing(PostgreSql(directory / "postgres")) as server:
        server.connect().close()
        command = copy_command(f"host=127.0.0.1 port={server.port} user=ann dbname=postgres", file, has_key)
        return run_server(server.process.pid, server.connect, command, lambda: [directory / "postgres/data/base"])


def run_duckdb(directory: pathlib.Path, file: pathlib.Path, has_key: bool):
    command = [sys.executable, "-c", DUCKDB_PROGRAM, directory / "flights.duckdb"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def execute(statement: str) -> tuple[list, float]:
            print(statement, file=process.stdin, flush=True)
            return json.loads(process.stdout.readline())

        execute("SET enable_progress_bar = false")
        load = f"({columns_of(True)}); INSERT INTO flights" if has_key else "AS"
        began = time.monotonic()
        _, cpu = execute(f"CREATE TABLE flights {load} FROM '{file}'; CHECKPOINT")
        seconds = time.monotonic() - began
        figures = [cpu, seconds, seconds, peak_mb(process.pid), disk_mb(directory)]
        rows, query_figures = run_queries(lambda: execute(QUERY))
    return rows, figures + query_figures


def compare(file: pathlib.Path, has_key: bool, rounds: int) -> None:
    stores = {"DLog": run_dlog, "DuckDB": run_duckdb}
    if file.suffix == ".csv":
        stores |= {"PostgreSQL": run_postgresql, "DLog, psql": lambda *given: run_dlog(*given, uses_copy=True)}
    figures, wanted = collections.defaultdict(list), None
    for _ in range(rounds):
        for name, run in stores.items():
            with tempfile.TemporaryDirectory(prefix="dlog-bench-") as directory:
                rows, measured = run(pathlib.Path(directory), file, has_key)
            assert rows == (wanted := wanted or rows), f"{name} returns other rows"
            figures[name].append(measured)
    medians = {name: [statistics.median(each) for each in zip(*runs)] for name, runs in figures.items()}
    for peer in medians.keys() & {"DuckDB", "PostgreSQL"}:
        medians[f"DLog ÷ {peer}"] = [own / max(other, 0.001) for own, other in zip(medians["DLog"], medians[peer])]
    print(f"\n{file.suffix[1:] + (', key' if has_key else ''):<18}" + "".join(f"{name:>14}" for name in MEASURES))
    for name, row in medians.items():
        print(f"{name:<18}" + "".join(f"{figure:>14.2f}" for figure in row), flush=True)


def main() -> None:
    cases = ["csv", "parquet", "csv,key", "parquet,key"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--file", type=pathlib.Path, default=FLIGHTS, help="flights-3m.parquet of vega-datasets")
    parser.add_argument("--rows", type=int, default=3_000_000, help="more than 3 million repeat the file")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", action="append", choices=cases)
    arguments = parser.parse_args()
    duckdb.execute("SET enable_progress_bar = false")
    copies = " UNION ALL ".join([f"FROM '{arguments.file}'"] * -(-arguments.rows // 3_000_000))
    for case in arguments.only or cases:
        suffix, _, key = case.partition(",")
        with tempfile.TemporaryDirectory(prefix="dlog-bench-") as directory:
            file = pathlib.Path(directory) / f"flights.{suffix}"
            columns = "row_number() OVER () AS id, *" if key else "*"
            duckdb.execute(f"COPY (SELECT {columns} FROM ({copies}) LIMIT {arguments.rows}) TO '{file}'")
            compare(file, bool(key), arguments.rounds)


if __name__ == "__main__":
    main()
