"""SQL over cypher() and sparql() gives the result that it has over a table with the same rows, or asks for types."""

import psycopg
import pytest
from node import Node
from sql_clients import connect

PEOPLE = [("Ada", 9), ("Bob", 31), ("Cid", 100), ('Quo"te', 31)]
CALLS = [
    "cypher('g', 'MATCH (u) RETURN u.name AS name, u.age AS age')",
    "cypher('g', 'MATCH (u {kind: 1}) RETURN u.name AS name, u.age AS age')",
    "sparql('kb', 'SELECT ?name ?age { ?u <name> ?name ; <age> ?age }')",
]
# These work without types.
RETURNING = [
    "SELECT count(*), count(age) FROM {} WHERE name IS NOT NULL",
    "WITH c AS MATERIALIZED (SELECT age FROM {}) SELECT max(age::int) FROM (TABLE c UNION ALL TABLE c) AS twice",
]
COMPARING = [
    "SELECT max(age) FROM {}",
    "SELECT name, length(name) FROM {} WHERE name LIKE 'A%' OR name LIKE '%e' ORDER BY 1",
    "SELECT count(*) FROM {} JOIN people p ON p.name = t.name::text",
    "SELECT count(*) FROM {} JOIN people USING (name)",
    "SELECT age, count(*) FROM {} GROUP BY age ORDER BY 1",
    "SELECT count(*) FROM (SELECT DISTINCT age FROM {}) AS d",
    "SELECT count(*) FROM (SELECT name FROM {} EXCEPT SELECT name FROM people) AS rest",
    "SELECT count(*) FROM people WHERE name IN (SELECT name FROM {})",
    "SELECT count(*) FROM {} WHERE EXISTS (SELECT 1 FROM people p WHERE p.name = t.name)",
    "WITH c AS MATERIALIZED (SELECT name AS n FROM {}) SELECT string_agg(n, ',' ORDER BY n) FROM c",
    "SELECT max(age) OVER () FROM {}",
    "SELECT count(*) FROM people p WHERE p.name IN (SELECT name FROM {} WHERE p.age > 9)",
    "SELECT count(*) FROM {} WHERE age = '31'",
]


@pytest.fixture(scope="module")
def sql(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("types")) as node, connect(node) as connection:
        connection.execute("CREATE GRAPH g; CREATE FACTS kb; CREATE TABLE people (name text, age int)")
        for name, age in PEOPLE:
            connection.execute("INSERT INTO people VALUES (%s, %s)", (name, age))
            connection.execute(f"CALL cypher('g', $$CREATE ({{kind: 1, name: '{name}', age: {age}}})$$)")
            connection.execute(f"CALL sparql('kb', $$INSERT DATA {{ [] <name> '{name}' ; <age> {age} }}$$)")
        yield connection


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize("query", RETURNING + COMPARING)
def test_a_query_has_the_result_of_a_table_or_asks_for_types(sql, call, query):
    expected = sql.execute(query.format("people AS t")).fetchall()
    assert sql.execute(query.format(f"{call} AS t(name text, age int)")).fetchall() == expected
    if query in RETURNING:
        assert sql.execute(query.format(f"{call} AS t")).fetchall() == expected
        return
    with pytest.raises(psycopg.errors.IndeterminateDatatype, match="Declare the types"):
        sql.execute(query.format(f"{call} AS t"))


@pytest.mark.parametrize("call", CALLS)
def test_a_view_keeps_the_types_or_their_lack(sql, call):
    sql.execute(f"CREATE VIEW typed AS SELECT * FROM {call} AS (who varchar(2), years numeric(5, 1))")
    sql.execute(f"CREATE VIEW untyped AS SELECT * FROM {call}")
    assert sql.execute("SELECT min(who), max(years)::text FROM typed").fetchall() == [("Ad", "100.0")]
    assert len(sql.execute("TABLE untyped").fetchall()) == len(PEOPLE)
    with pytest.raises(psycopg.errors.IndeterminateDatatype):
        sql.execute("SELECT count(*) FROM untyped WHERE name LIKE 'A%'")
    sql.execute("DROP VIEW typed, untyped")


@pytest.mark.parametrize("call", CALLS)
@pytest.mark.parametrize(("columns", "state"), [
    ("name text", "42804"), ("name int, age int", "22P02"), ("name text, age", "42601"), ("a text, b nothing", "42704"),
])  # fmt: skip
def test_a_declaration_that_does_not_fit_is_an_error(sql, call, columns, state):
    with pytest.raises(psycopg.Error) as failure:
        sql.execute(f"SELECT * FROM {call} AS t({columns})")
    assert failure.value.sqlstate == state


def test_lists_maps_and_times_convert(sql):
    query = """UNWIND [[[1, 2], {a: 1}, "s", datetime("2020-01-01T01:00+01:00"), 1.5]] AS x
        RETURN x[0] AS a, x[1] AS b, x[2] AS c, x[3] AS d, x[4] AS e"""
    columns = "a int[], b jsonb, c json, d timestamptz, e float8"
    row = sql.execute(f"SELECT a[2], b->>'a', c, extract(epoch FROM d), e FROM cypher('g', $${query}$$) t({columns})")
    assert row.fetchall() == [(2, "1", "s", 1577836800, 1.5)]
    with pytest.raises(psycopg.errors.InvalidTextRepresentation):
        sql.execute("SELECT * FROM cypher('g', 'UNWIND [1.5, true] AS x RETURN x LIMIT 1') AS t(x int)")


def test_a_table_may_have_the_name_of_a_function(sql):
    sql.execute("CREATE TABLE sparql (n int); INSERT INTO sparql (n) SELECT (age + 1) FROM people WHERE age = 9")
    assert sql.execute("WITH cypher(a) AS (SELECT n FROM sparql) TABLE cypher").fetchall() == [(10,)]
