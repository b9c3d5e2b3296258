"""The same rows in a topic, in column files, and in a table of PostgreSQL."""

import json
import os
import pathlib
import subprocess
import sys
import time

import psycopg
from node import BINARY, Node, cpu_s
from waiting import eventually
from postgresql import PostgreSql

COLUMNS = "id BIGINT, user_id BIGINT, action VARCHAR, price DECIMAL(18,2), seen TIMESTAMP, page VARCHAR"
PAGES = "SELECT '/pages/' || i AS page, 'part ' || i % 10 AS part FROM generate_series(0, 999) AS r(i)"
ROWS_PROGRAM = pathlib.Path(__file__).with_name("file_queries.py")


class Topic:
    """A node with two partitions of rows, written by `dlog produce`."""

    name = "dlog, records"
    settings: dict[str, str] = {}

    def __init__(self, folder: pathlib.Path):
        self.node = Node(folder / type(self).__name__, self.settings)

    def load(self, rows: pathlib.Path) -> None:
        self.ask(f"CREATE TABLE events ({COLUMNS}) WITH (partitions = 2, columns = 'never')")
        self.ask(f"CREATE TABLE pages WITH (columns = 'never') AS {PAGES}")
        command = [str(BINARY), "produce", "events", "--quiet", "--bootstrap", self.node.bootstrap]
        with rows.open("rb") as lines:
            subprocess.run(command, stdin=lines, check=True, stdout=subprocess.DEVNULL)

    def connect(self) -> psycopg.Connection:
        address = f"host=127.0.0.1 port={self.node.postgres_port} user=ann dbname=dlog"
        return psycopg.connect(address, autocommit=True)

    def ask(self, query: str) -> tuple[list, float, float]:
        """The rows, and the seconds of CPU and of the clock that they took."""
        with self.connect() as connection:
            cpu, began = cpu_s(self.node.pid), time.monotonic()
            cursor = connection.execute(query)
            rows = cursor.fetchall() if cursor.description else []
            return rows, cpu_s(self.node.pid) - cpu, time.monotonic() - began

    def scan(self) -> tuple[list, float, float]:
        """A consumer that reads all and looks at nothing; its CPU counts too."""
        command = [str(BINARY), "bench", "consume", "events", "--bootstrap", self.node.bootstrap]
        cpu, began = cpu_s(self.node.pid), time.monotonic()
        before = os.times()
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        after = os.times()
        client = after.children_user + after.children_system - before.children_user - before.children_system
        return [], cpu_s(self.node.pid) - cpu + client, time.monotonic() - began

    def configure(self, setting: str) -> None:
        command = [str(BINARY), "topic", "alter", "events", "--config", setting, "--bootstrap", self.node.bootstrap]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)

    def close(self) -> None:
        self.node.close()


class Columns(Topic):
    """Like `Topic`, with column files for all records."""

    name = "dlog, column files"
    settings = {"sql-columns-cpu-percent": "100"}

    def load(self, rows: pathlib.Path) -> None:
        super().load(rows)
        (count,), = self.ask("SELECT count(*) FROM events")[0]
        cpu = cpu_s(self.node.pid)
        self.configure("columns=always")
        eventually(lambda: sum(map(size_of, self.files())) >= count, "files for all records", wait_s=3600)
        self.wait_for_rest()
        cpu, size = cpu_s(self.node.pid) - cpu, sum(file.stat().st_size for file in self.files())
        print(f"{len(self.files())} column files: {size / count:.1f} bytes a record, "
              f"made and merged in {cpu / count * 1e6:.2f} CPU-s per million", flush=True)

    def files(self) -> list[pathlib.Path]:
        """Without those that a merge has replaced."""
        found = list((self.node.data / "sql-columns").glob("*.parquet"))
        return [file for file in found if not any(is_within(file, other) for other in found)]

    def wait_for_rest(self) -> None:
        names = None
        while names != (names := sorted((self.node.data / "sql-columns").iterdir())) or "~" in str(names):
            time.sleep(5)


def stretch_of(file: pathlib.Path) -> tuple[str, int, int]:
    _, partition, offsets, *_ = file.name.split(".")
    return partition, *map(int, offsets.split("-"))


def size_of(file: pathlib.Path) -> int:
    _, first, end = stretch_of(file)
    return end - first


def is_within(file: pathlib.Path, other: pathlib.Path) -> bool:
    (partition, first, end), (other_partition, other_first, other_end) = stretch_of(file), stretch_of(other)
    return partition == other_partition and other_first <= first < end <= other_end and size_of(file) < size_of(other)


class Files:
    """DuckDB or Spark in a process of its own, which has as many threads, over the column files of a node."""

    def __init__(self, engine: str, files: list[pathlib.Path]):
        self.name = f"{engine}, the same files"
        self.process = subprocess.Popen(
            [sys.executable, str(ROWS_PROGRAM), engine, *map(str, files)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
        )
        self.ask("SELECT 1")

    def ask(self, query: str) -> tuple[list, float, float]:
        cpu, began = cpu_s(self.process.pid), time.monotonic()
        self.process.stdin.write(query.replace("\n", " ") + "\n")
        self.process.stdin.flush()
        rows = json.loads(self.process.stdout.readline())
        return rows, cpu_s(self.process.pid) - cpu, time.monotonic() - began

    def close(self) -> None:
        self.process.stdin.close()
        self.process.wait()


class Table(PostgreSql):
    """With PostgreSQL's own defaults, but without a sync at each commit; the rows have come by COPY."""

    name = "PostgreSQL"

    def __init__(self, folder: pathlib.Path):
        super().__init__(folder / "postgres", {"fsync": "off"})

    def load(self, rows: pathlib.Path) -> None:
        with self.connect() as connection:
            connection.execute(f"CREATE TABLE events ({COLUMNS})")
            connection.execute("CREATE TEMP TABLE lines (line jsonb)")
            with rows.open("rb") as lines, connection.cursor() as cursor:
                # No row has a byte that csv would take for a quote or a delimiter.
                with cursor.copy(r"COPY lines FROM STDIN WITH (FORMAT csv, QUOTE E'\1', DELIMITER E'\2')") as copy:
                    while piece := lines.read(1 << 20):
                        copy.write(piece)
            fields = ", ".join(f"(line->>'{name}')::{kind}" for name, kind in map(str.split, COLUMNS.split(", ")))
            connection.execute(f"INSERT INTO events SELECT {fields} FROM lines")
            connection.execute(f"CREATE TABLE pages AS {PAGES}")
            connection.execute("VACUUM ANALYZE events, pages")

    def ask(self, query: str) -> tuple[list, float, float]:
        cpu, began = self.cpu_s(), time.monotonic()
        with self.connect() as connection:
            rows = connection.execute(query).fetchall()
            backend = connection.info.backend_pid
        took = time.monotonic() - began
        while pathlib.Path(f"/proc/{backend}").exists():  # Its time counts for its parent when it has ended.
            time.sleep(0.001)
        return rows, self.cpu_s() - cpu, took
