"""Scans of keyed tables that have changed since their last merge, compared with a temporary table."""

import json
import random
import re

import pytest
from confluent_kafka import Producer
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually

COLUMNS = "id BIGINT PRIMARY KEY, n INT, word TEXT, price DECIMAL(12,2), day DATE, ratio DOUBLE PRECISION, tags INT[]"
ROW_COUNT = 50_000
# With the least memory, a tail is merged after about 15,000 of these rows.
SETTINGS = {"sql-memory-bytes": "64MiB"}
CONDITIONS = [
    "true",
    "n = {n}",
    "n > 1000",
    "n < 0 OR n = {n}",
    "n IN (3, {n}, 100000)",
    "n IS NULL",
    "id BETWEEN {id} AND {id} + 3000",
    "id % 7 = 1 AND price >= {n}",
    "word LIKE '%{n}' OR word LIKE 'zz%'",
    "word > 'x'",
    "length(word) > 8",
    "day < DATE '2020-01-01'",
    "ratio > 1e6",
    "tags[1] = {n}",
    "id IN (SELECT i * {n} FROM range(300) AS r(i))",
]
QUERIES = [
    "SELECT count(*) FROM {table} WHERE {condition}",
    "SELECT count(n), sum(id), min(word), max(word), sum(price), max(day), sum(tags[2]) FROM {table} WHERE {condition}",
    "SELECT n, count(*) FROM {table} WHERE {condition} GROUP BY n ORDER BY n",
    "SELECT id, word, tags FROM {table} WHERE {condition} ORDER BY price DESC, id LIMIT 5",
    "WITH c AS NOT MATERIALIZED (SELECT * FROM {table} WHERE {condition}) "
    "SELECT count(*), sum(b.n) FROM c AS a JOIN c AS b ON a.n = b.id",
]


@pytest.fixture(scope="module")
def node():
    with Node(settings=SETTINGS) as running:
        yield running


def rows(first: int, count: int) -> str:
    return (
        "SELECT i, i % 100, 'w' || i % 1000, i % 977, DATE '2024-01-01' + (i % 50)::INT, i / 8, [i % 100, 1] "
        f"FROM range({first}, {first + count}) AS r(i)"
    )


def random_change(chance: random.Random, step: int) -> str:
    """Most new values are outside the bounds of the merged rows, which the statistics must follow."""
    key = chance.randrange(ROW_COUNT)
    where = chance.choice([f"id = {key}", f"id = {key % 5}", f"id % 997 = {key % 997}", f"id // 9000 = {key // 9000}"])
    values = ["n = n + 100000", "n = -n - 1", "n = NULL", "word = 'zzé' || word", "price = price + 5000"]
    values += ["day = DATE '1999-01-01'", "ratio = 'NaN'", "tags = [id % 100, 7]", "word = NULL"]
    update = f"UPDATE {{table}} SET {chance.choice(values)} WHERE {where}"
    insert = f"INSERT INTO {{table}} {rows(ROW_COUNT + 2500 * step, chance.choice([1, 2500]))}"
    return chance.choice([update, update, update, f"DELETE FROM {{table}} WHERE {where} AND id % 3 > 0", insert])


def compare(chance: random.Random, sql, table: str, model: str, count: int = 3) -> None:
    for _ in range(count):
        condition = chance.choice(CONDITIONS).format(n=chance.randrange(100), id=chance.randrange(ROW_COUNT))
        query = chance.choice(QUERIES)
        found, expected = (query.format(table=name, condition=condition) for name in (table, model))
        assert sql.execute(found).fetchall() == sql.execute(expected).fetchall(), found


def checked_keys(sql, query: str) -> int:
    plan = "\n".join(str(row[-1]) for row in sql.execute(f"EXPLAIN ANALYZE {query}"))
    assert "JOIN" not in plan, plan
    return int(re.search(r"Keys Checked:\D*(\d+)", plan)[1])


@pytest.mark.parametrize(
    ("partitions", "steps"), [(2, 12), *(pytest.param(count, 90, marks=pytest.mark.full) for count in (1, 3))]
)
def test_random_scans_equal_those_of_a_temporary_table(node, partitions, steps):
    chance = random.Random(partitions)
    table = f"t{partitions}"
    with connect(node) as sql, connect(node) as old:

        def change(statement: str) -> None:
            for name in (table, "model"):
                sql.execute(statement.format(table=name))

        sql.execute(f"CREATE TABLE {table} ({COLUMNS}) WITH (partitions = {partitions})")
        sql.execute(f"CREATE TEMP TABLE model ({COLUMNS.replace(' PRIMARY KEY', '')})")
        change(f"INSERT INTO {{table}} {rows(0, ROW_COUNT)}")
        old.execute(f"CREATE TEMP TABLE model AS SELECT * FROM {table}")
        old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        compare(chance, old, table, "model")
        for step in range(steps):
            if step % 30 == 0:
                sql.execute("CREATE OR REPLACE TEMP TABLE past AS SELECT * FROM model")
                (then,) = sql.execute("SELECT clock_timestamp()::TEXT").fetchone()
            if step == 60:
                old.execute("ROLLBACK")
                change("ALTER TABLE {table} ADD COLUMN extra INT")
                change("ALTER TABLE {table} DROP COLUMN extra")
            with sql.transaction():
                change(random_change(chance, step))
                compare(chance, sql, table, "model", 1)
            compare(chance, sql, table, "model")
            compare(chance, sql, f"{table} AT (TIMESTAMP => TIMESTAMPTZ '{then}')", "past", 1)
            if step < 60:
                compare(chance, old, table, "model", 1)


def test_replaced_rows_are_masked_by_position_and_raise_no_error(node):
    with connect(node) as sql:
        sql.execute("CREATE TABLE codes (id INT PRIMARY KEY, code TEXT) WITH (partitions = 1)")
        sql.execute("INSERT INTO codes SELECT i, CASE i WHEN 7 THEN 'x' ELSE '1' END FROM range(100000) AS r(i)")
        sql.execute("UPDATE codes SET code = '2' WHERE id = 7")
        query = "SELECT count(*) FROM codes WHERE code::INT > 0"
        assert checked_keys(sql, "SELECT count(*) FROM codes WHERE code > '1'") == 1
        assert sql.execute(query).fetchone() == (100_000,)
        sql.execute("DELETE FROM codes WHERE id = 8")
        assert checked_keys(sql, query) == 0
        assert sql.execute(query).fetchone() == (99_999,)

        # The rows after an open transaction are in an overlay, which is checked by key.
        producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "open"})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce("codes", json.dumps({"code": "0"}), "9")
        assert producer.flush(PATIENCE_S) == 0
        sql.execute("UPDATE codes SET code = '0' WHERE id IN (7, 10)")
        assert sql.execute(query).fetchone() == (99_997,)
        assert checked_keys(sql, query) > 0
        producer.commit_transaction(PATIENCE_S)
        assert sql.execute(query).fetchone() == (99_996,)


def test_the_strings_of_decoded_rows_count_against_the_memory_limit():
    count, size = 200, 5000
    with Node() as node, connect(node) as sql:
        sql.execute("CREATE TABLE t (id INT PRIMARY KEY, a TEXT, b TEXT[], c STRUCT(d TEXT)) WITH (partitions = 1)")
        words = f"SELECT i, repeat('w', {size}) AS w FROM range({count}) AS r(i)"
        sql.execute(f"INSERT INTO t SELECT i, w, [w, NULL], {{'d': w}} FROM ({words})")
        sql.execute("INSERT INTO t (id) VALUES (-1)")
        assert sql.execute("SELECT sum(length(a || b[1] || (c).d)) FROM t").fetchone() == (3 * count * size,)
        eventually(lambda: node.metric("dlog_sql_index_bytes") >= 3 * count * size, "the strings are counted")
