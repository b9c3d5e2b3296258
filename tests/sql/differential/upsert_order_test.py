"""Random upserts return their rows in the order of VALUES. As in PostgreSQL, SQLite handles one row at a time."""

import contextlib
import random
import sqlite3

import pytest

ACTIONS = ["NOTHING", "UPDATE SET n = t.n + excluded.n", "UPDATE SET n = excluded.n WHERE t.n < excluded.n"]


@pytest.mark.parametrize("key, partitions", [("id", 1), ("id", 3), ("name", 2)])
def test_an_upsert_returns_its_rows_in_the_order_of_its_values(topics, key, partitions):
    dice, table = random.Random(partitions), f"upserted_{partitions}"
    create = f"CREATE TABLE {table} (id INT PRIMARY KEY, name TEXT UNIQUE, n INT)"
    topics.execute(f"{create} WITH (partitions = {partitions})")
    with contextlib.closing(sqlite3.connect(":memory:")) as oracle:
        oracle.execute(create)
        for count in (2, 5, 40, 2100):  # The last one exceeds a chunk.
            for action in ACTIONS:
                rows = ", ".join(f"({id}, 'n{id}', {dice.randrange(9)})" for id in dice.sample(range(2 * count), count))
                upsert = f"INSERT INTO {table} AS t VALUES {rows} ON CONFLICT ({key}) DO {action} RETURNING id, n"
                assert topics.execute(upsert).fetchall() == oracle.execute(upsert).fetchall(), (count, action)
