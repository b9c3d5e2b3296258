"""Tables that many clients change while nodes die: what they read and write, in transactions over two tables, is
explained by snapshots, and no change that was acknowledged is lost.

DLOG_TABLES_SECONDS for a long run.
"""

import collections
import itertools
import os
import random
import threading
import time

import psycopg
import pytest
from histories import ABORTED, COMMITTED, Transaction, problems
from node import Node, NodeCluster
from waiting import eventually

SECONDS = float(os.environ.get("DLOG_TABLES_SECONDS", "10"))
CLIENTS = 4
TABLES = ("here", "there")
LISTS = 5  # of each table
numbers = itertools.count(1)


def connect(node: Node, **options):
    place = {"host": node.host, "port": node.postgres_port, "user": "ann", "dbname": "dlog"}
    return psycopg.connect(**place, connect_timeout=20, autocommit=True, **options)


def make_tables(node: Node) -> None:
    with connect(node) as connection:
        for table, count in zip(TABLES, (1, 3), strict=True):
            columns = "id BIGINT PRIMARY KEY, numbers VARCHAR"
            connection.execute(f"CREATE TABLE {table} ({columns}) WITH (partitions = {count})")
            for number in range(LISTS):
                connection.execute(f"INSERT INTO {table} VALUES (%s, '')", (number,))


def step(connection, t: Transaction, rng: random.Random) -> None:
    table, row = rng.choice(TABLES), rng.randrange(LISTS)
    if rng.random() < 0.5:
        found = connection.execute(f"SELECT numbers FROM {table} WHERE id = %s", (row,)).fetchone()
        t.read((table, row), map(int, found[0].split()))
    else:
        number = next(numbers)
        t.append((table, row), number)
        connection.execute(f"UPDATE {table} SET numbers = numbers || %s WHERE id = %s", (f" {number}", row))


def transact(connection, t: Transaction, rng: random.Random) -> None:
    """Sets the outcome, but where the connection ended before COMMIT was answered."""
    try:
        connection.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        for _ in range(rng.randrange(1, 5)):
            step(connection, t, rng)
    except psycopg.Error:
        t.outcome = ABORTED
        raise
    try:
        connection.execute("COMMIT")
        t.outcome = COMMITTED
    except psycopg.errors.SerializationFailure:
        t.outcome = ABORTED
        raise


class Client(threading.Thread):
    def __init__(self, cluster: NodeCluster, number: int, ends: threading.Event):
        super().__init__()
        self.cluster, self.number, self.ends = cluster, number, ends
        self.history: list[Transaction] = []
        self.errors: collections.Counter = collections.Counter()

    def run(self) -> None:
        rng = random.Random(self.number)
        while not self.ends.is_set():
            try:
                with connect(rng.choice(list(self.cluster.nodes.values()))) as connection:
                    while not self.ends.is_set():
                        self.attempt(connection, rng)
            except psycopg.OperationalError:
                time.sleep(0.02)

    def attempt(self, connection, rng: random.Random) -> None:
        t = Transaction(f"client {self.number}, {len(self.history)}", time.monotonic())
        self.history.append(t)
        try:
            transact(connection, t, rng)
        except psycopg.Error as error:
            self.errors[f"{error.sqlstate}: {error}"] += 1
            if connection.closed:
                raise
            connection.execute("ROLLBACK")
        finally:
            if t.outcome == COMMITTED:
                t.end = time.monotonic()


def last_reads(node: Node) -> Transaction:
    t = Transaction("the end", time.monotonic())
    with connect(node) as connection, connection.transaction():
        # Under READ COMMITTED, a commit whose outcome was unknown could become visible between the tables.
        connection.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        for table in TABLES:
            for row, text in connection.execute(f"SELECT id, numbers FROM {table}").fetchall():
                t.read((table, row), map(int, text.split()))
    t.end, t.outcome = time.monotonic(), COMMITTED
    return t


def committed(clients: list[Client]) -> int:
    return sum(t.outcome == COMMITTED for client in clients for t in list(client.history))


@pytest.mark.full
def test_transactions_see_snapshots_while_nodes_die(tmp_path):
    rng = random.Random("tables")
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        make_tables(cluster.nodes[1])
        ends = threading.Event()
        clients = [Client(cluster, number, ends) for number in range(CLIENTS)]
        for client in clients:
            client.start()
        until = time.monotonic() + SECONDS
        try:
            # A busy machine takes longer until there is enough to see.
            while time.monotonic() < until or committed(clients) < 5 * SECONDS:
                assert time.monotonic() < until + 20 * SECONDS, f"only {committed(clients)} transactions committed"
                time.sleep(rng.uniform(1, 3))
                node = cluster.nodes[rng.choice(list(cluster.nodes))]
                node.kill()
                node.start()
        finally:
            ends.set()
            for client in clients:
                client.join()
        end = eventually(lambda: last_reads(cluster.nodes[1]), "the tables", ignoring=psycopg.OperationalError)
    history = [t for client in clients for t in client.history]
    assert problems([*history, end]) == []
    errors = sum((client.errors for client in clients), collections.Counter())
    print(f"{committed(clients)} of {len(history)} transactions committed; {errors.most_common(5)}")


def test_every_change_of_a_hot_row_gets_through(tmp_path):
    """Each statement runs again by itself, as long as others are quicker."""
    changes = 40
    with Node(tmp_path) as node:
        with connect(node) as connection:
            connection.execute("CREATE TABLE counters (id BIGINT PRIMARY KEY, count BIGINT)")
            connection.execute("INSERT INTO counters SELECT range, 0 FROM range(100)")
        ends = threading.Event()

        def change_others() -> None:
            with connect(node) as connection:
                for number in itertools.count():
                    if ends.is_set():
                        return
                    connection.execute("UPDATE counters SET count = count + 1 WHERE id = %s", (1 + number % 99,))

        failures: list[Exception] = []

        def count_up() -> None:
            try:
                with connect(node) as connection:
                    for _ in range(changes):
                        connection.execute("UPDATE counters SET count = count + 1 WHERE id = 0")
            except psycopg.Error as error:
                failures.append(error)

        other = threading.Thread(target=change_others)
        threads = [threading.Thread(target=count_up) for _ in range(CLIENTS)]
        for thread in (other, *threads):
            thread.start()
        for thread in threads:
            thread.join()
        ends.set()
        other.join()
        assert failures == []
        with connect(node) as connection:
            assert connection.execute("SELECT count FROM counters WHERE id = 0").fetchone() == (CLIENTS * changes,)
