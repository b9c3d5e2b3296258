"""Every form of subquery, correlated by every pair of comparisons, gives the rows that SQLite gives."""

import itertools
import random
import sqlite3

import psycopg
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


ROWS = (
    "SELECT i.id FROM t i WHERE i.a = o.id ORDER BY 1 LIMIT ALL",
    "SELECT i.id FROM t i WHERE i.a = o.id ORDER BY 1 LIMIT ALL OFFSET 1",
    f"SELECT i.id FROM t i WHERE i.a = o.id ORDER BY 1 LIMIT {2**63 - 2} OFFSET 2",
    "SELECT grouping(i.b) FROM t i WHERE i.a = o.id GROUP BY ROLLUP (i.b)",
    "SELECT grouping(i.b, i.c) FROM t i WHERE i.a = o.id GROUP BY CUBE (i.b, i.c) HAVING grouping(i.c) = 1",
    "SELECT generate_series(1, nullif(o.id, 9))",
    "SELECT jsonb_array_elements(CASE WHEN o.id < 9 THEN '[1]'::jsonb END)",
    "WITH w AS (SELECT id FROM t i WHERE i.a = o.id) SELECT x.id FROM w x JOIN w y ON x.id <= y.id",
    "WITH w AS (SELECT id FROM t i WHERE i.a = o.id) SELECT id FROM w WHERE id < (SELECT max(id) FROM w)",
    "WITH w AS (SELECT id FROM t) SELECT id FROM t i WHERE i.a = o.id AND EXISTS (SELECT 1 FROM w WHERE w.id = i.b)",
)


@pytest.mark.usefixtures("sqlite")
@pytest.mark.parametrize("subquery", ROWS)
def test_a_correlated_subquery_has_the_rows_of_the_same_query_with_a_constant(topics, subquery):
    keys = (1, 2, 9)

    def for_each_key(select: str) -> list:
        return [value for (value,) in topics.execute(f"SELECT {select} FROM t o WHERE o.id IN {keys} ORDER BY o.id")]

    expected = [sorted(v for (v,) in topics.execute(subquery.replace("o.id", str(key)))) for key in keys]
    assert for_each_key(f"(SELECT count(*) FROM ({subquery}) s)") == list(map(len, expected))
    assert for_each_key(f"EXISTS ({subquery})") == list(map(bool, expected))
    assert for_each_key(f"'1' IN ({subquery})") == [1 in values for values in expected]


@pytest.mark.usefixtures("sqlite")
@pytest.mark.parametrize("rest", [
    "SELECT count(*) FROM t c WHERE EXISTS (SELECT 1 FROM w WHERE w.id = c.id)",
    "SELECT count(*) FROM t c WHERE c.c NOT IN (SELECT id FROM w)",
    "SELECT count(*) FROM t c WHERE c.id IN (SELECT id FROM w) OR c.b IN (SELECT id FROM w)",
    ", v AS (SELECT id FROM w) SELECT count(*) FROM t c, LATERAL (SELECT 1 FROM v WHERE v.id = c.id) l",
])
def test_a_correlated_with_query_has_the_rows_of_the_same_query_with_a_constant(topics, rest):
    query = f"WITH w AS (SELECT id FROM t i WHERE i.a = o.id) {rest}"
    for key, count in topics.execute(f"SELECT o.id, ({query}) FROM t o WHERE o.id IN (1, 2, 9)").fetchall():
        assert topics.execute(query.replace("o.id", str(key))).fetchone() == (count,)


@pytest.mark.usefixtures("sqlite")
def test_what_cannot_be_decorrelated_is_rejected(topics):
    with pytest.raises(psycopg.errors.FeatureNotSupported):
        topics.execute("SELECT EXISTS (WITH w AS (SELECT id FROM t i WHERE i.a = o.id) "
                       "SELECT count(*) FROM w GROUP BY GROUPING SETS ((), ())) FROM t o")


def test_in_a_function_too_a_null_array_has_no_rows_but_makes_any_null(topics):
    tests = {"1 IN (SELECT unnest($1))": False, "1 IN (SELECT generate_series(1, $1[1]))": False, "1 = ANY ($1)": None}
    for number, (test, expected) in enumerate(tests.items()):
        topics.execute(f"CREATE FUNCTION has_{number}(int[]) RETURNS boolean LANGUAGE sql AS 'SELECT {test}'")
        assert topics.execute(f"SELECT has_{number}(NULL), has_{number}('{{1}}')").fetchone() == (expected, True), test
