"""Pages and joins by key use indexes, with or without DuckDB's planner, and return what a table scan returns."""

import collections
import datetime
import random
import re

import psycopg
import pytest
from node import Node
from sql_clients import connect
from sql_privileges_test import Guarded

# More orders than a tail holds, so that some are merged.
ORDERS, USERS = 32_000, 300
TABLES = f"""
CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT, code CHAR(4), boss BIGINT, tags TEXT[]) WITH (partitions = 3);
CREATE TABLE orders (id BIGINT PRIMARY KEY, buyer BIGINT, amount DECIMAL(9, 2), day DATE, weight DOUBLE PRECISION);
CREATE TABLE lines (id BIGINT, line SMALLINT, code VARCHAR(6), count INTEGER, PRIMARY KEY (id, line));
CREATE INDEX ON orders (buyer, day DESC);
CREATE INDEX ON users (code);
CREATE TABLE picks (id INTEGER PRIMARY KEY, choice BIGINT);
INSERT INTO picks SELECT range, nullif(range * range * 97, 97) FROM range(20);
INSERT INTO users SELECT range, nullif('user number ' || range % 90, 'user number 7'), 'c' || range % 50,
    nullif(range * 7 % 400, 14), ['t' || range] FROM range({USERS});
INSERT INTO orders SELECT range, nullif(range * 13 % 1500, 26), range % 97 / 4.0, DATE '2024-01-01' +
    nullif(range % 40, 3)::INT,
    nullif(range % 5, 4) / 2.0 FROM range({ORDERS});
INSERT INTO lines SELECT range // 3 * 2, range % 3, 'c' || range % 60 || repeat(' ', range % 2),
    nullif(range % 7, 0) FROM range(900)
"""
# Tables are in braces. A letter after % selects the kind of a parameter.
QUERIES = [
    "SELECT * FROM {orders} o WHERE id > %k ORDER BY id LIMIT %n",
    "SELECT id, amount * 2 AS twice FROM {orders} o WHERE id <= %k AND weight <> 1 ORDER BY id DESC LIMIT 9 OFFSET %n",
    "SELECT id FROM {orders} o WHERE buyer = %k ORDER BY day DESC, id LIMIT %n",
    "SELECT id, day FROM {orders} o WHERE buyer IN (%k, %k, NULL) AND (day, id) < (%d, 9000) ORDER BY "
    "day NULLS FIRST, 1",
    "SELECT * FROM {users} u WHERE id BETWEEN %k AND 320 AND name LIKE 'user number 1%' ORDER BY name DESC, id LIMIT 5",
    "SELECT id, code, upper(name) || code FROM {users} u WHERE code = %c ORDER BY -id",
    "SELECT coalesce(name, 'none'), CASE WHEN boss > %k THEN 'high' END FROM {users} u WHERE id IN (%k, %k)",
    "SELECT * FROM {orders} o WHERE id IN (%k, %k, %k, 1, 2, 3, 5, 8, 13, 21, 31999, 32000) ORDER BY id LIMIT %n",
    "SELECT line, count FROM {lines} l WHERE id = %k AND count IS NOT NULL",
    "SELECT count(*), count(day), sum(amount), min(day), max(weight), avg(id) FROM {orders} o WHERE buyer = %k",
    "SELECT weight, count(*) AS n FROM {orders} o WHERE buyer = %k GROUP BY weight HAVING count(*) > 1 ORDER BY n, 1",
    "SELECT o.id, u.* FROM {orders} o JOIN {users} u ON u.id = o.buyer WHERE o.id BETWEEN %k AND 450 AND "
    "o.id < %k + 30",
    "SELECT o.id, name FROM {orders} o JOIN {users} u ON u.id = buyer WHERE o.id > %k ORDER BY o.id LIMIT %n",
    "SELECT o.id, name FROM {users} u JOIN {orders} o ON u.id = buyer AND boss > %k ORDER BY o.id DESC "
    "LIMIT 4 OFFSET %n",
    "SELECT o.id, u.code, tags FROM {orders} o LEFT JOIN {users} u ON u.id = buyer AND boss > %k AND weight > 0 "
    "WHERE o.id >= %k ORDER BY o.id LIMIT %n",
    "SELECT o.id FROM {orders} o LEFT JOIN {users} u ON u.id = buyer WHERE o.id > %k AND name IS NULL "
    "ORDER BY 1 LIMIT %n",
    "SELECT u.id, o.id FROM {users} u LEFT JOIN {orders} o ON buyer = u.id AND day = %d WHERE u.code = %c",
    "SELECT o.id, line FROM {orders} o, {users} u, {lines} l WHERE u.id = buyer AND l.id = o.id AND u.id "
    "IN (%k, 13, 39)",
    "SELECT u.id, b.name, c.id FROM {users} u LEFT JOIN {users} b ON b.id = u.boss JOIN {users} c ON c.id = b.boss "
    "WHERE u.id >= %k ORDER BY u.id LIMIT %n",
    "SELECT l.id, line, u.id FROM {lines} l JOIN {users} u ON u.code = l.code WHERE l.id IN (%k, %k, 4)",
    "SELECT u.id, l.count FROM {users} u LEFT JOIN {lines} l ON l.id = u.boss AND line = u.id - 3 WHERE "
    "u.id IN (%k, 4, 2)",
    "SELECT u.code, sum(amount), max(name) FROM {users} u JOIN {orders} o ON buyer = u.id WHERE u.id IN "
    "(%k, %k) GROUP BY 1",
    "SELECT p.id, o.* FROM {orders} o JOIN {picks} p ON o.id = choice ORDER BY day, p.id",
    "SELECT p.id, amount FROM {picks} p LEFT JOIN {orders} o ON o.id = choice + %k ORDER BY -p.id LIMIT %n",
    "SELECT id, count(line) FROM {orders} o LEFT JOIN {lines} l USING (id) WHERE id IN (%k, %k, 8) GROUP BY id",
]
# These always need the planner.
PLANNED_QUERIES = [
    "SELECT id, (SELECT name FROM {users} u WHERE u.id = o.buyer) FROM {orders} o WHERE id IN (%k, %k, 2)",
    "SELECT id FROM {orders} o WHERE id IN (%k, %k, 2) AND NOT EXISTS (SELECT 1 FROM {lines} l WHERE l.id = o.id)",
    "SELECT id FROM {orders} o WHERE id IN (%k, %k, 2) AND buyer NOT IN (SELECT boss FROM {users} u)",
    "SELECT p.id, u.id FROM (SELECT * FROM {orders} o WHERE id > %k ORDER BY id LIMIT %n) p FULL JOIN "
    "{users} u ON u.id = buyer",
    "SELECT p.id, name FROM {users} u RIGHT JOIN (SELECT * FROM {orders} o ORDER BY id LIMIT %n) p ON u.id = buyer",
    "SELECT count(*), count(p.id) FROM {users} u LEFT JOIN (SELECT * FROM {orders} o WHERE id = %k) p ON u.id = buyer",
]
CHANGES = [
    "UPDATE orders SET buyer = {k}, weight = NULL WHERE id BETWEEN {k} AND {k} + 5",
    "DELETE FROM orders WHERE id = {k}",
    "DELETE FROM users WHERE id = {k}",
    "INSERT INTO users VALUES ({k}, 'new', 'c1', 3) ON CONFLICT (id) DO UPDATE SET boss = NULL",
    "UPDATE lines SET count = o.buyer FROM orders o WHERE o.id = lines.id AND o.id IN ({k}, 6)",
]


@pytest.fixture(scope="module")
def node():
    with Node() as made, connect(made) as connection:
        for statement in TABLES.split(";"):
            connection.execute(statement)
        yield made


@pytest.fixture
def sql(node):
    with connect(node, cursor_factory=psycopg.RawCursor) as connection:
        yield connection


def rows(sql, text: str, *values) -> list[tuple]:
    return sql.execute(text, values, prepare=True).fetchall()


def is_direct(sql, text: str, *values) -> bool:
    """Whether the statement runs without a query of DuckDB's. A merge in the background runs queries too."""
    for _ in range(4):
        before = rows(sql, "SELECT current_query_id()")[0][0]
        rows(sql, text, *values)
        if rows(sql, "SELECT current_query_id()")[0][0] - before == 1:
            return True
    return False


def fill_in(query: str, rng: random.Random, has_literals: bool) -> tuple[str, list]:
    values = []

    def parameter(match: re.Match) -> str:
        value = {"k": rng.randrange(-3, 400), "n": rng.choice([0, 1, 7, 20]), "c": rng.choice(["c1", "c2 ", "none"]),
                 "d": datetime.date(2024, 1, rng.randrange(1, 30))}[match[1]]
        if has_literals:
            return f"({value})" if isinstance(value, int) else f"'{value}'"
        values.append(None if match[1] != "n" and rng.random() < 0.03 else value)
        return f"${len(values)}"

    return re.sub("%([kncd])", parameter, query), values


@pytest.mark.parametrize("seed, steps", [(1, 60), pytest.param(2, 600, marks=pytest.mark.full)])
def test_random_pages_and_joins_return_what_table_scans_return(node, sql, seed, steps):
    rng = random.Random(seed)
    names = ("users", "orders", "lines", "picks")
    direct, tried = collections.Counter(), collections.Counter()
    for step in range(steps):
        if step % 20 == 10:
            sql.execute(rng.choice(["BEGIN", "BEGIN ISOLATION LEVEL REPEATABLE READ"]))
        elif step % 20 == 19:
            sql.execute(rng.choice(["COMMIT", "ROLLBACK"]))
        if step % 3 == 0:
            sql.execute(rng.choice(CHANGES).format(k=rng.randrange(300)))
        query = (QUERIES + PLANNED_QUERIES)[step % len(QUERIES + PLANNED_QUERIES)]
        text, values = fill_in(query, rng, has_literals=rng.random() < 0.3)
        indexed = text.format(**{name: name for name in names})
        # No condition passes a LIMIT.
        scanned = text.format(**{name: f"(SELECT * FROM {name} LIMIT 1000000)" for name in names})
        in_order = list if "ORDER BY" in query and query in QUERIES else lambda found: sorted(found, key=repr)
        expected = in_order(rows(sql, scanned, *values))
        assert in_order(rows(sql, indexed, *values)) == expected, (indexed, values)
        assert in_order(rows(sql, "WITH planned AS (SELECT 1) " + indexed, *values)) == expected, (indexed, values)
        if query in QUERIES:
            tried[query] += 1
            direct[query] += is_direct(sql, indexed, *values)
    assert [query for query in QUERIES if 2 * direct[query] < tried[query]] == []


@pytest.mark.parametrize("query", [
    "SELECT string_agg(name, '') FROM orders o JOIN users u ON u.id = buyer WHERE o.id IN (1, 2)",
    "SELECT string_agg(name, '') FROM users u, orders o WHERE u.id = buyer AND o.id IN (1, 2)",
    "SELECT (SELECT name FROM users u WHERE u.id = o.buyer) FROM orders o WHERE id IN (1, 2)",
    "UPDATE users SET name = day FROM orders o WHERE users.id = buyer AND o.id = 1",
])
def test_a_planned_join_uses_the_index_of_both_tables(sql, query):
    assert rows(sql, "EXPLAIN " + query)[0][1].count("INDEX_SCAN") == 2


def test_a_prepared_page_follows_ddl_and_the_search_path(sql):
    sql.execute("CREATE TABLE pages (id INT PRIMARY KEY, gone INT, word TEXT)")
    sql.execute("INSERT INTO pages VALUES (1, 0, 'a'), (2, 0, 'b')")
    page = "SELECT word FROM pages WHERE id > $1 ORDER BY id LIMIT 1"
    for change, word in [
        ("SELECT 1", "b"),
        ("ALTER TABLE pages DROP COLUMN gone", "b"),
        ("BEGIN; ALTER TABLE pages RENAME word TO old; ALTER TABLE pages ADD word TEXT DEFAULT 'added'", "added"),
        ("ROLLBACK", "b"),
        ("CREATE SCHEMA other; CREATE TABLE other.pages (word TEXT, id INT PRIMARY KEY); "
         "INSERT INTO other.pages VALUES ('other', 5); SET search_path = other", "other"),
        ("RESET search_path", "b"),
    ]:
        # psycopg would deallocate its statements after a ROLLBACK or DROP.
        assert sql.pgconn.exec_(change.encode()).error_message == b""
        assert rows(sql, page, 1) == [(word,)], change
        assert is_direct(sql, page, 1), change
    sql.execute("CREATE TEMP TABLE pages AS SELECT 9 AS id, 'temporary' AS word")
    assert rows(sql, page, 1) == [("temporary",)]
    sql.pgconn.exec_(b"DROP TABLE pages; ALTER TABLE pages ALTER word TYPE INT USING 7")
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="cached plan must not change result type"):
        rows(sql, page, 1)


def test_a_prepared_page_follows_settings(sql):
    sql.execute("CREATE TABLE times (id INT PRIMARY KEY, at TIMESTAMPTZ)")
    sql.execute("INSERT INTO times VALUES (1, '2024-01-01 12:00+00'), (2, NULL)")
    early = "SELECT id FROM times WHERE id > 0 AND at < '2024-01-01 13:00' ORDER BY id LIMIT 5"
    first = "SELECT id FROM times WHERE id > 0 ORDER BY at LIMIT 1"
    sql.execute("SET TimeZone = 'UTC'")
    assert [rows(sql, early), rows(sql, first)] == [[(1,)]] * 2
    assert is_direct(sql, early) and is_direct(sql, first)
    sql.execute("SET TimeZone = 'Asia/Tokyo'; SET default_null_order = 'nulls_first'")
    assert [rows(sql, early), rows(sql, first)] == [[], [(2,)]]
    before = rows(sql, "SELECT now()::TEXT")[0][0]
    # A cached plan would keep the first value of this literal.
    until_now = "SELECT id FROM times WHERE id > 2 AND at <= 'now'"
    assert not is_direct(sql, until_now)
    sql.execute("INSERT INTO times VALUES (0 + 3, now())")
    assert rows(sql, until_now) == [(3,)]
    last = "SELECT id FROM times ORDER BY id DESC LIMIT 1"
    assert rows(sql, last) == [(3,)]
    sql.execute(f"SET as_of = '{before}'")
    assert rows(sql, last) == [(2,)]


def test_the_planner_reports_errors_and_reads_large_results(sql):
    with pytest.raises(psycopg.errors.NumericValueOutOfRange):
        rows(sql, "SELECT id * 9223372036854775807 FROM orders WHERE id > $1 ORDER BY id LIMIT 5", 1000)
    with pytest.raises(psycopg.Error, match="negative"):
        rows(sql, "SELECT id FROM orders ORDER BY id LIMIT $1", -1)
    assert len(rows(sql, "SELECT id FROM orders WHERE id >= $1 ORDER BY id LIMIT $2", 1000, 3000)) == 3000
    assert len(rows(sql, "SELECT id FROM orders WHERE id >= $1 ORDER BY id LIMIT $2", ORDERS - 5, None)) == 5


@pytest.mark.parametrize("condition, setting", [
    ("day = '01/02/2024'", "DateStyle = 'ISO, DMY'"),
    ("span = '-1 2:00:00'", "IntervalStyle = sql_standard"),
])
def test_a_cached_plan_reads_its_literals_in_the_current_style(sql, condition, setting):
    sql.execute("CREATE TABLE IF NOT EXISTS styles (id INT PRIMARY KEY, day DATE, span INTERVAL)")
    sql.execute("INSERT INTO styles VALUES (1, '2024-01-02', '-1 day +2 hours'), "
                "(2, '2024-02-01', '-1 day -2 hours') ON CONFLICT DO NOTHING")
    page = f"SELECT id FROM styles WHERE {condition} ORDER BY id LIMIT 5"
    assert is_direct(sql, page)
    assert sql.execute(page, prepare=False).fetchall() == [(1,)]
    sql.execute(f"SET {setting}")
    assert sql.execute(page, prepare=False).fetchall() == [(2,)]


def test_a_plan_that_is_large_once_bound_is_not_cached(sql):
    def doubled(times: int) -> str:
        # The size of each output is limited, but not their sum.
        output = "CASE " * times + "id" + " WHEN 0 THEN 0 WHEN 1 THEN 1 END" * times
        return f"SELECT {', '.join(f'{output} + {i}' for i in range(12))} FROM picks ORDER BY id LIMIT 1"

    assert is_direct(sql, doubled(3))
    assert not is_direct(sql, doubled(7))


def test_long_join_values_are_not_copied_into_a_condition(sql):
    sql.execute("CREATE TABLE texts (id INT PRIMARY KEY, body TEXT); CREATE INDEX ON texts (body)")
    sql.execute("INSERT INTO texts SELECT range, repeat('x', 400000) || range FROM range(4)")
    join = "SELECT b.id FROM texts a JOIN texts b ON b.body = a.body WHERE a.id IN ({}) ORDER BY 1"
    for ids, index_scans in [([0, 1], 2), ([0, 1, 2], 1)]:
        query = join.format(str(ids)[1:-1])
        assert rows(sql, "EXPLAIN " + query)[0][1].count("INDEX_SCAN") == index_scans
        assert rows(sql, query) == [(each,) for each in ids]


def test_pages_take_part_in_serializable_validation_and_lock_rows(node, sql):
    sql.execute("CREATE TABLE shifts (id INT PRIMARY KEY); INSERT INTO shifts VALUES (1), (2)")
    page = "SELECT id FROM shifts ORDER BY id LIMIT 5"
    with connect(node, cursor_factory=psycopg.RawCursor) as other:
        for session in (sql, other):
            assert is_direct(session, page)
            session.execute("BEGIN ISOLATION LEVEL SERIALIZABLE")
            assert rows(session, page) == [(1,), (2,)]
        other.execute("INSERT INTO shifts VALUES (3); COMMIT")
        with pytest.raises(psycopg.errors.SerializationFailure):
            sql.execute("INSERT INTO shifts VALUES (4); COMMIT")
        sql.execute("ROLLBACK; BEGIN")
        assert len(rows(sql, page + " FOR UPDATE")) == 3
        assert rows(other, page + " FOR UPDATE SKIP LOCKED") == []
        sql.execute("ROLLBACK")


def test_a_cached_plan_does_not_outlive_a_privilege(tmp_path):
    guarded = Guarded(tmp_path)
    with guarded.node, guarded.connect("root") as root:
        for table in ("open", "secret"):
            root.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY); INSERT INTO {table} VALUES (1)")
        root.execute("GRANT SELECT ON open TO cy")
        page = "SELECT id FROM secret ORDER BY id LIMIT 5"
        join = "SELECT s.id FROM open o JOIN secret s USING (id) WHERE o.id IN (%s, 3)"
        # The last join finds no row of `open`, so it needs none of `secret`.
        for statement in [(page,), (join, 1), (join, 2)]:
            root.execute("GRANT SELECT ON secret TO cy")
            with guarded.connect("cy") as cy:
                assert is_direct(cy, *statement)
                root.execute("REVOKE SELECT ON secret FROM cy")
                # The node also ends the session, which may happen first.
                with pytest.raises((psycopg.errors.InsufficientPrivilege, psycopg.OperationalError)):
                    rows(cy, *statement)


@pytest.mark.full
def test_a_join_does_not_pause_while_it_waits_for_its_index(sql):
    # The ordered index of this many rows is built after four scans.
    sql.execute("CREATE TABLE accounts (id BIGINT PRIMARY KEY); INSERT INTO accounts SELECT range FROM range(450000)")
    join = "SELECT a.id FROM picks p JOIN accounts a ON a.id = p.choice ORDER BY 1"
    for _ in range(8):
        rows(sql, join)
    assert is_direct(sql, join)
