"""Queries return the same rows with and without a search index, and EXPLAIN shows when one is used."""

import json
import os
import random
import signal

import confluent_kafka
import psycopg
import pytest
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually

full = pytest.mark.full
KINDS = pytest.mark.parametrize("key", ["", "PRIMARY KEY"], ids=["log", "keyed"])
WORDS = [f"w{i}" for i in range(60)]
WEIGHTS = [1 / (i + 1) for i in range(60)]


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection
        connection.execute("DROP TABLE IF EXISTS indexed, plain")


def plan(sql, query):
    return "\n".join(str(row[-1]) for row in sql.execute("EXPLAIN " + query))


def random_text(rng):
    return "NULL" if rng.random() < 0.03 else "'" + " ".join(rng.choices(WORDS, WEIGHTS, k=rng.randint(0, 9))) + "'"


def random_vector(rng):
    return "'" + str([round(rng.gauss(0, 1), 4) for _ in range(4)]) + "'"


def random_query(rng):
    a, b, c = rng.choices(WORDS, k=1) + rng.choices(WORDS, WEIGHTS, k=2)
    return rng.choice([a, b, f"{a} {b}", f"{a} OR {c}", f'"{b} {c}"', f"{a}*", f"{b} NOT {c}", f"NOT {b}", "absent"])


class Twins:
    """The tables `indexed` and `plain`, which get the same changes."""

    def __init__(self, sql, key, seed, count, indexes):
        self.sql, self.is_keyed, self.rng, self.count = sql, bool(key), random.Random(seed), 0
        self.run(f"CREATE {'TABLE' if key else 'STREAM'} @ (id int {key}, kind int, body text, v vector(4)) "
                 "WITH (partitions = 2)")
        self.insert(count)
        for name, definition in indexes.items():
            sql.execute(f"CREATE INDEX {name} ON indexed USING {definition}")

    def run(self, statement):
        for table in ("indexed", "plain"):
            self.sql.execute(statement.replace("@", table))

    def insert(self, count):
        rng, ids = self.rng, range(self.count, self.count + count)
        self.count += count
        rows = (f"({i}, {i % 50}, {random_text(rng)}, {random_vector(rng) if i % 97 else 'NULL'})" for i in ids)
        self.run("INSERT INTO @ VALUES " + ", ".join(rows))

    def overflow_tail(self):
        """Writes enough records to make the row stores merge, so that rows come from their files too."""
        self.run(f"INSERT INTO @ (id, kind) SELECT n, 99 FROM range({self.count}, {self.count + 70_000}) r(n)")
        self.count += 70_000

    def change(self):
        rng = self.rng
        self.insert(rng.choice([1, 20, 300]))
        if self.is_keyed:
            self.run(f"UPDATE @ SET body = {random_text(rng)} WHERE id % 41 = {rng.randrange(41)}")
            self.run(f"UPDATE @ SET v = v + {random_vector(rng)} WHERE id % 43 = {rng.randrange(43)}")
            self.run(f"DELETE FROM @ WHERE id % 47 = {rng.randrange(47)}")

    def both(self, query, sql=None):
        return [(sql or self.sql).execute(query.replace("@", table)).fetchall() for table in ("indexed", "plain")]

    def expect_same(self, query, sql=None):
        found, expected = self.both(query, sql)
        assert found == expected, query

    def expect_index(self, name, query):
        assert name in plan(self.sql, query.replace("@", "indexed")), query
        self.expect_same(query)

    def compare_text(self, sql=None):
        rng = self.rng
        for _ in range(3):
            query, limit = random_query(rng), rng.choice([1, 5, 40])
            match, score = f"matches(body, '{query}')", f"bm25(body, '{query}')"
            where = rng.choice(["true", "kind < 25", "kind = 7", "id % 400 = 3", "matches(body, 'w1')"])
            for statement in (
                f"SELECT count(*) FROM @ WHERE {match}",
                f"SELECT id, body FROM @ WHERE {where} AND {match} ORDER BY id",
                f"SELECT id, {score} s FROM @ WHERE {match} AND {where} ORDER BY s DESC, id LIMIT {limit}",
                f"SELECT {score} s FROM @ WHERE {where} ORDER BY s DESC LIMIT {limit} OFFSET 2",
                f"SELECT id FROM @ WHERE {where} ORDER BY {score} DESC, id DESC LIMIT {limit}",
            ):
                self.expect_same(statement, sql)

    def compare_vectors(self, sql=None):
        """With four dimensions and a large ef_search, the graph misses nothing."""
        (sql or self.sql).execute("SET hnsw.ef_search = 400")
        for where in ("true", "kind < 25", "kind = 7", "id % 400 = 0"):
            distance = f"v <-> {random_vector(self.rng)}"
            self.expect_same(f"SELECT id, {distance} d FROM @ WHERE {where} ORDER BY d, id LIMIT 10", sql)


TEXT = {"by_words": "fulltext (body)"}
VECTORS = {"by_vector": "hnsw (v vector_l2_ops)"}


@KINDS
def test_a_nearest_neighbour_search_uses_the_index_and_sees_every_change(sql, key):
    twins = Twins(sql, key, 1, 500, VECTORS)
    twins.expect_index("by_vector", "SELECT id FROM @ ORDER BY v <-> '[1,0,0,1]' LIMIT 5")
    twins.change()
    twins.compare_vectors()


@full
@KINDS
def test_the_usual_forms_of_a_vector_query_use_the_index(sql, key):
    twins = Twins(sql, key, 2, 3000, VECTORS)
    order = "ORDER BY v <-> '[1,0,0,1]'"
    for query in (
        f"SELECT id FROM (SELECT id, v, kind + 1 AS k FROM @) WHERE k < 30 {order} LIMIT 5 OFFSET 3",
        "SELECT id FROM @ ORDER BY '[1,0,0,1]'::vector <-> v LIMIT 5",
        f"WITH n AS (SELECT id, rank() OVER ({order}) r FROM @ {order} LIMIT 5) SELECT * FROM n ORDER BY r",
    ):
        twins.expect_index("by_vector", query)
    if key:
        twins.expect_index(
            "by_vector", "SELECT id FROM @ WHERE id <> 5 ORDER BY v <-> (SELECT v FROM @ WHERE id = 5) LIMIT 5"
        )
        twins.expect_same(f"SELECT id FROM @ {order} LIMIT 3 FOR UPDATE")
    found = sql.execute("EXPLAIN SELECT id FROM indexed ORDER BY v <-> %s::vector LIMIT %s", ["[1,0,0,1]", 5])
    assert "by_vector" in str(found.fetchall())
    for query in (
        f"SELECT id FROM @ {order} DESC, id LIMIT 5",
        f"SELECT v IS NULL FROM @ {order} NULLS FIRST LIMIT 5",
        "SELECT id FROM @ ORDER BY v <=> '[1,0,0,1]' LIMIT 5",
        f"SELECT id, count(*) OVER () FROM @ {order} LIMIT 5",
        f"SELECT id FROM @ WHERE kind IN (SELECT 7) {order} LIMIT 5",
        f"SELECT id FROM @ WHERE id % 1000 = 1 {order} LIMIT 5",
    ):
        assert "by_vector" not in plan(sql, query.replace("@", "indexed")), query
        twins.expect_same(query)
    with pytest.raises(psycopg.errors.DataError, match="different vector dimensions"):
        sql.execute("SELECT id FROM indexed ORDER BY v <-> '[1,0]' LIMIT 5")


@full
@KINDS
def test_a_vector_search_is_exact_if_its_filter_leaves_few_rows_or_index_scans_are_off(sql, key):
    rng = random.Random(7)
    vectors = [[round(rng.gauss(0, 1), 3) for _ in range(16)] for _ in range(4000)]
    # The rows of kind 1 are the nearest to the query, so nearly every hit passes the filter.
    near = set(sorted(range(4000), key=lambda i: sum(x * x for x in vectors[i]))[:300])
    sql.execute(f"CREATE TABLE indexed (id int {key}, kind int, v vector(16)) WITH (partitions = 2)")
    rows = (f"({i}, {int(i in near)}, '{v}')" for i, v in enumerate(vectors))
    sql.execute("INSERT INTO indexed VALUES " + ", ".join(rows))
    sql.execute("CREATE INDEX by_vector ON indexed USING hnsw (v vector_l2_ops) WITH (m = 2, ef_construction = 4)")
    sql.execute("SET hnsw.ef_search = 1")
    query = f"SELECT id FROM indexed WHERE {{}} ORDER BY v <-> '{[0] * 16}' LIMIT 5"
    exact = sql.execute(query.format("true").replace("LIMIT 5", "")).fetchall()[:5]
    assert sql.execute(query.format("kind = 1")).fetchall() == exact
    assert "by_vector" in plan(sql, query.format("id % 3 > 0"))
    assert sql.execute(query.format("id >= 0")).fetchall() != exact
    sql.execute("SET enable_indexscan = false")
    assert sql.execute(query.format("id >= 0")).fetchall() == exact


@full
@KINDS
def test_the_usual_forms_of_a_text_query_use_the_index(sql, key):
    twins = Twins(sql, key, 3, 3000, TEXT)
    match, score = "matches(body, 'w9 OR w30')", "bm25(body, 'w9 OR w30')"
    for query in (
        f"SELECT count(*) FROM @ WHERE {match}",
        f"SELECT id, {score} FROM @ WHERE {match} ORDER BY 2 DESC, 1 LIMIT 5",
        f"SELECT {score} FROM @ ORDER BY 1 DESC LIMIT 5",
        "SELECT p.id FROM (SELECT id, body AS b FROM @) t JOIN plain p USING (id) WHERE matches(b, 'w9') ORDER BY 1",
        f"WITH m AS NOT MATERIALIZED (SELECT id, {score} s FROM @ WHERE {match}) FROM m UNION ALL FROM m ORDER BY 1",
        f"SELECT n, (SELECT count(*) FROM @ WHERE kind = n AND {match}) FROM range(3) r(n) ORDER BY 1",
    ):
        twins.expect_index("by_words", query)
    for query in (
        "SELECT count(*) FROM plain p LEFT JOIN @ t ON t.id = p.id + 1 WHERE matches(t.body, 'w9') IS NOT TRUE",
        f"SELECT count(*) FROM (SELECT * FROM @ ORDER BY id LIMIT 100) WHERE {match}",
        f"SELECT sum(r) FROM (SELECT body, row_number() OVER (ORDER BY id) r FROM @) WHERE {match}",
        f"SELECT count(*) FROM @ WHERE {match} OR kind = 1",
        "SELECT count(*) FROM @ WHERE matches(body, 'w9', 'english')",
        f"WITH t AS (FROM @) SELECT max({score}) FROM t",
        f"SELECT {score} FROM @ WHERE id = 17",
    ):
        twins.expect_same(query)
    sql.execute("PREPARE best AS SELECT bm25(body, $1) FROM indexed ORDER BY 1 DESC LIMIT 5")
    expected = sql.execute(f"SELECT {score} FROM plain ORDER BY 1 DESC LIMIT 5").fetchall()
    assert sql.execute("EXECUTE best('w9 OR w30')").fetchall() == expected
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="bm25"):
        sql.execute(f"CREATE MATERIALIZED VIEW scores AS SELECT id, {score} AS s FROM indexed")
    if key:
        twins.expect_same(f"SELECT id FROM @ WHERE {match} ORDER BY id FOR UPDATE")
        twins.run("UPDATE @ SET kind = -1 WHERE matches(body, 'w20')")
        deleted = twins.both(f"DELETE FROM @ WHERE {match} RETURNING id, kind")
        assert sorted(deleted[0]) == sorted(deleted[1]) != []
    else:
        with pytest.raises(psycopg.errors.FeatureNotSupported):
            sql.execute(f"DELETE FROM indexed WHERE {match}")
    twins.expect_same("SELECT id, kind, body FROM @ ORDER BY id")


@full
def test_the_newest_matches_are_found_although_timestamps_are_out_of_order(node, sql):
    rng = random.Random(4)
    sql.execute("CREATE TABLE indexed (id int, body text) WITH (partitions = 3)")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    start_ms = sql.execute("SELECT epoch_ms(now())").fetchone()[0] - 100_000

    def produce(ids):
        for i in ids:
            value = json.dumps({"id": i, "body": " ".join(rng.choices(WORDS, WEIGHTS, k=4))})
            jitter = rng.randrange(-9000, 9000) if rng.random() < 0.02 else 0
            producer.produce("indexed", value, partition=rng.randrange(3), timestamp=start_ms + i // 3 + jitter)
        assert producer.flush(PATIENCE_S) == 0

    produce(range(9000))
    sql.execute("CREATE INDEX by_words ON indexed USING fulltext (body)")
    produce(range(9000, 9100))
    early = f"_timestamp < to_timestamp({start_ms / 1000 + 2})"
    for _ in range(30):
        where = rng.choice(["true", "id % 9 = 0", "_offset < 2000", early])
        order = rng.choice(["ORDER BY _timestamp DESC, id", "ORDER BY _offset DESC, id", ""])
        limit = rng.choice([1, 30, 900])
        query = f"SELECT id FROM indexed WHERE matches(@, '{random_query(rng)}') AND {where} {order} LIMIT {limit}"
        assert "by_words" in plan(sql, query.replace("@", "body"))
        found, expected = (sql.execute(query.replace("@", text)).fetchall() for text in ("body", "body || ''"))
        assert found == expected, query


@full
@KINDS
def test_a_transaction_searches_its_snapshot_and_its_own_writes(node, sql, key):
    twins = Twins(sql, key, 5, 2000, {})
    with connect(node) as old:
        then = sql.execute("SELECT now()::text").fetchone()[0]
        twins.change()
        for name, definition in (TEXT | VECTORS).items():
            sql.execute(f"CREATE INDEX {name} ON indexed USING {definition}")
        past = f"@ AT (TIMESTAMP => '{then}')"
        twins.expect_same(f"SELECT id, bm25(body, 'w3') FROM {past} WHERE matches(body, 'w3') ORDER BY id")
        old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        before = twins.both("SELECT count(*) FROM @ WHERE matches(body, 'w0')", old)
        twins.change()
        twins.overflow_tail()
        twins.compare_text(old)
        twins.compare_vectors(old)
        assert twins.both("SELECT count(*) FROM @ WHERE matches(body, 'w0')", old) == before
    sql.execute("BEGIN")
    twins.change()
    twins.compare_text()
    twins.compare_vectors()
    with connect(node) as other:
        twins.compare_text(other)
    sql.execute("ROLLBACK")
    twins.compare_text()


@full
@KINDS
def test_random_queries_agree_across_changes_and_kills(key):
    def reconnect():
        try:
            twins.sql = connect(node)
            return twins.both("SELECT count(*) FROM @")
        except psycopg.Error:
            return None

    with Node() as node:
        twins = Twins(connect(node), key, 6, 3000, TEXT | VECTORS)
        for step in range(6):
            twins.change()
            if step % 4 == 1:
                twins.insert(2500)
            if step == 4:
                twins.overflow_tail()
            if step % 3 == 2:
                twins.sql.close()
                if step % 2:
                    node.kill()
                    node.start()
                else:
                    for engine in node.engines:
                        os.kill(engine, signal.SIGKILL)
                eventually(reconnect)
            twins.compare_text()
            twins.compare_vectors()
        eventually(lambda: "by_words" in plan(twins.sql, "FROM indexed ORDER BY bm25(body, 'w9') DESC LIMIT 3"))
        eventually(lambda: "by_vector" in plan(twins.sql, "FROM indexed ORDER BY v <-> '[1,0,0,1]' LIMIT 3"))
        twins.sql.close()
