"""Rows that are changed and read by their keys, in dlog, PostgreSQL and etcd, which take turns. Each syncs a change
before it acknowledges it. What counts is the server's CPU: the clients are threads of Python, which spend more.

An update adds one to a column in dlog and in PostgreSQL. In etcd it replaces the value unseen, which is less.
A page is the 20 rows after a key, and "by index" one row by its name, which has an index. etcd is asked for neither.
"""

import argparse
import collections
import pathlib
import random
import statistics
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

import etcd  # noqa: E402
import psycopg  # noqa: E402
from node import Node, cpu_s  # noqa: E402
from postgresql import PROGRAMS, PostgreSql  # noqa: E402

CREATE = "CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR, visits BIGINT)"
FILL = {
    "dlog": "INSERT INTO users SELECT range, 'user ' || range, 0 FROM range({0}, {1})",
    "PostgreSQL": "INSERT INTO users SELECT i, 'user ' || i, 0 FROM generate_series({0}, {1} - 1) i",
}
STATEMENTS = {
    "get": "SELECT name, visits FROM users WHERE id = %s",
    "update": "UPDATE users SET visits = visits + 1 WHERE id = %s",
    "page": "SELECT id, name, visits FROM users WHERE id > %s ORDER BY id LIMIT 20",
    "by index": "SELECT id, visits FROM users WHERE name = %s",
}
ROWS_AT_ONCE = 100_000


class Session:
    """One connection to a store that speaks SQL."""

    def __init__(self, connection: psycopg.Connection):
        self.connection = connection

    def __enter__(self) -> "Session":
        return self

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def get(self, key: int) -> None:
        row = self.connection.execute(STATEMENTS["get"], (key,), prepare=True).fetchone()
        assert row[0] == f"user {key}", row

    def update(self, key: int) -> None:
        self.connection.execute(STATEMENTS["update"], (key,), prepare=True)

    def page(self, key: int) -> None:
        rows = self.connection.execute(STATEMENTS["page"], (key - 1,), prepare=True).fetchall()
        assert rows[0][0] == key, rows

    def by_index(self, key: int) -> None:
        row = self.connection.execute(STATEMENTS["by index"], (f"user {key}",), prepare=True).fetchone()
        assert row[0] == key, row


class SqlStore:
    def session(self) -> Session:
        return Session(self.connect())

    def fill(self, rows: int) -> None:
        with self.connect() as connection:
            connection.execute(CREATE)
            for first in range(0, rows, ROWS_AT_ONCE):
                connection.execute(FILL[self.name].format(first, min(first + ROWS_AT_ONCE, rows)))

    def make_index(self) -> None:
        with self.connect() as connection:
            connection.execute("CREATE INDEX ON users (name)")


class Dlog(SqlStore):
    name = "dlog"

    def __init__(self, folder: pathlib.Path):
        self.node = Node(folder / "dlog")

    def connect(self) -> psycopg.Connection:
        address = f"host=127.0.0.1 port={self.node.postgres_port} user=ann dbname=dlog"
        return psycopg.connect(address, autocommit=True)

    def cpu_s(self) -> float:
        return cpu_s(self.node.pid)

    def close(self) -> None:
        self.node.close()


class Peer(SqlStore, PostgreSql):
    name = "PostgreSQL"

    def __init__(self, folder: pathlib.Path):
        super().__init__(folder / "postgresql")

    def cpu_s(self) -> float:
        # What a connection used counts when its process has ended, a moment after it was closed.
        time.sleep(0.3)
        return super().cpu_s()


def fill(store, rows: int) -> None:
    cpu, began = store.cpu_s(), time.monotonic()
    store.fill(rows)
    took = time.monotonic() - began
    used = store.cpu_s() - cpu
    print(f"{store.name}: {rows} rows inserted in {took:.1f} s, {used:.1f} s of CPU", flush=True)
    began = time.monotonic()
    with store.session() as session:
        session.get(rows - 1)
    print(f"{store.name}: the first answer took {time.monotonic() - began:.2f} s", flush=True)


def drive(store, kind: str, rows: int, clients: int, seconds: float) -> tuple[float, float, float]:
    """Statements a second and a CPU-second, and the median time of one in milliseconds."""
    times: list[float] = []

    def ask(seed: int) -> None:
        rng = random.Random(seed)
        with store.session() as session:
            ask_once = getattr(session, kind.replace(" ", "_"))
            while (asked := time.monotonic()) < end:
                ask_once(rng.randrange(rows))
                times.append(time.monotonic() - asked)

    cpu = store.cpu_s()
    began = time.monotonic()
    end = began + seconds
    threads = [threading.Thread(target=ask, args=(seed,)) for seed in range(clients)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    took = time.monotonic() - began
    used = max(store.cpu_s() - cpu, 0.01)
    return len(times) / took, len(times) / used, statistics.median(times) * 1000


def compare(stores: list, options: argparse.Namespace) -> None:
    figures = collections.defaultdict(list)
    for _ in range(options.rounds):
        for kind in STATEMENTS:
            for clients in (1, 16):
                for store in stores:
                    if kind not in ("get", "update") and not isinstance(store, SqlStore):
                        continue
                    measured = drive(store, kind, options.rows, clients, options.seconds)
                    figures[kind, clients, store.name].append(measured)
    print("\n| statement | clients | store | a second | a CPU-second | median ms |")
    print("| --- | ---: | --- | ---: | ---: | ---: |")
    for (kind, clients, store), measured in figures.items():
        rate, per_cpu, median = (statistics.median(column) for column in zip(*measured, strict=True))
        print(f"| {kind} | {clients} | {store} | {rate:.0f} | {per_cpu:.0f} | {median:.2f} |")


def measure_start(store: Dlog) -> None:
    """From the start of the process to the first row, with the view that the last process left."""
    store.node.stop()
    began = time.monotonic()
    store.node.start()
    ready = time.monotonic() - began
    with store.session() as session:
        session.get(7)
    took = time.monotonic() - began
    print(f"\nstart to first row {took * 1000:.0f} ms, {ready * 1000:.0f} ms of them until it serves")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=4.0, help="of each kind of statement in a round")
    options = parser.parse_args()
    kinds = [Dlog]
    for kind, is_installed, package in ((Peer, PROGRAMS, "postgresql-15"), (etcd.Etcd, etcd.PROGRAM, "etcd-server")):
        if is_installed:
            kinds.append(kind)
        else:
            print(f"{kind.name} is not installed: apt-get install {package}")
    with tempfile.TemporaryDirectory(prefix="bench-tables-") as folder:
        stores = []
        try:
            for kind in kinds:
                stores.append(kind(pathlib.Path(folder)))
                fill(stores[-1], options.rows)
                if isinstance(stores[-1], SqlStore):
                    stores[-1].make_index()
            compare(stores, options)
            measure_start(stores[0])
        finally:
            for store in stores:
                store.close()


if __name__ == "__main__":
    main()
