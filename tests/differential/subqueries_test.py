"""Every form of subquery, correlated by every pair of comparisons, gives the rows that SQLite gives."""

import itertools
import random
import sqlite3

import pytest

OPERATORS = ("=", "<>", "<", "<=", ">", ">=", "IS DISTINCT FROM", "IS NOT DISTINCT FROM")
FORMS = (
    "EXISTS (SELECT 1 {})",
    "NOT EXISTS (SELECT 1 {})",
    "o.c = 0 OR EXISTS (SELECT 1 {})",
    "o.c IN (SELECT i.c {})",
    "o.c NOT IN (SELECT i.c {})",
    "o.c < (SELECT count(*) {})",
    "o.c < (SELECT max(i.c) {})",
)


@pytest.fixture(scope="module")
def sqlite(topics):
    """Both systems get the same rows, with duplicates and NULLs."""
    draw = random.Random(1)
    rows = [f"({key}, {', '.join(draw.choices(('NULL', *'01234'), k=3))})" for key in range(16)]
    connection = sqlite3.connect(":memory:")
    for system in (connection, topics):
        system.execute("CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, c INT)")
        system.execute(f"INSERT INTO t VALUES {', '.join(rows)}")
    yield connection
    connection.close()


@pytest.mark.parametrize("form", FORMS)
def test_correlated_subqueries_select_the_same_rows(topics, sqlite, form):
    wrong = []
    for first, second in itertools.product(OPERATORS, repeat=2):
        condition = form.format(f"FROM t i WHERE (i.a {first} o.a) AND (i.b {second} o.b)")
        query = f"SELECT id FROM t o WHERE {condition} ORDER BY id"
        if topics.execute(query).fetchall() != sqlite.execute(query).fetchall():
            wrong.append(query)
    assert wrong == []


AGGREGATES = ("sum(i.c)", "count(i.c)", "regr_count(i.b, i.c)", "approx_count_distinct(i.c)", "entropy(i.c * 0)")
AROUND_AGGREGATE = (
    "SELECT {value} {rows}",
    "SELECT 1 {rows} HAVING coalesce({value}, 0) < 3",
    "SELECT 1 FROM (SELECT {value} AS v {rows}) s WHERE v IS NULL OR v = 0",
    "SELECT max(1) FROM (SELECT {value} {rows} UNION ALL SELECT 1 WHERE false) s",
    "SELECT count(*) OVER () FROM (SELECT {value} {rows}) s",
    "SELECT (SELECT 1 {rows} AND i.id >= m.id HAVING coalesce({value}, 0) < 3) FROM t m WHERE m.id = 0",
)


@pytest.mark.usefixtures("sqlite")
@pytest.mark.parametrize("form", AROUND_AGGREGATE)
def test_a_correlated_aggregate_equals_the_same_query_with_a_constant(topics, form):
    keys = (1, 9)  # No row has a = 9.
    for value in AGGREGATES:
        subquery = form.format(value=value, rows="FROM t i WHERE i.a = o.id")
        expected = [topics.execute(f"SELECT ({subquery.replace('o.id', str(key))})").fetchone() for key in keys]
        for select in (f"({subquery}) FROM t o", f"l.* FROM t o LEFT JOIN LATERAL ({subquery}) l ON true"):
            assert topics.execute(f"SELECT {select} WHERE o.id IN {keys} ORDER BY o.id").fetchall() == expected, select
