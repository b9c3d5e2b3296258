"""WITH ORDINALITY numbers the rows of every table function, also of those that are replaced by a query."""

import pytest
from node import Node
from sql_clients import connect

SELECT = "SELECT i FROM t ORDER BY i DESC"
FUNCTIONS = [
    "cypher('g', 'MATCH (a:N) RETURN toInteger(a.i) AS i ORDER BY i DESC')",
    "cypher('g', 'MATCH (:Root {i: 0})-->(a) RETURN toInteger(a.i) AS i ORDER BY i DESC')",
    "main.cypher('g', 'UNWIND [7, 6, 5] AS i RETURN i')",
    "sparql('kb', 'SELECT ?i { VALUES ?i { 5 6 7 } } ORDER BY DESC(?i)')",
    "sparql('kb', 'SELECT ?i { <urn:a> <urn:p> ?i } ORDER BY DESC(?i)')",
    f"query('{SELECT}')",
    "query_table('descending')",
    "stored()",
    "public.stored()",
    "other.stored()",
    "macro()",
    "temp.macro()",
    "generate_series(7, 5, -1)",
    "unnest(ARRAY[7, 6, 5])",
    "jsonb_array_elements_text('[7, 6, 5]')",
    "regexp_split_to_table('7 6 5', ' ')",
]


@pytest.fixture(scope="module")
def sql(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("ordinality")) as node, connect(node) as connection:
        for statement in [
            "CREATE TABLE t (i INT PRIMARY KEY)",
            "INSERT INTO t VALUES (5), (6), (7)",
            f"CREATE VIEW descending AS {SELECT}",
            "CREATE GRAPH g",
            "CALL cypher('g', 'CREATE (r:Root {i: 0}) WITH r UNWIND [5, 6, 7] AS i CREATE (r)-[:R]->(:N {i: i})')",
            "CREATE FACTS kb",
            "CALL sparql('kb', 'INSERT DATA { <urn:a> <urn:p> 5, 6, 7 }')",
            "CREATE SCHEMA other",
            *(f"CREATE FUNCTION {name}() RETURNS SETOF INT LANGUAGE sql AS '{SELECT}'"
              for name in ("stored", "other.stored")),
            f"CREATE TEMP MACRO macro() AS TABLE {SELECT}",
        ]:
            connection.execute(statement)
        yield connection


@pytest.mark.parametrize("function", FUNCTIONS)
def test_the_rows_are_numbered_in_their_order(sql, function):
    result = sql.execute(f"SELECT * FROM {function} WITH ORDINALITY")
    assert [column.name for column in result.description][1:] == ["ordinality"]
    assert [(int(i), n) for i, n in result] == [(7, 1), (6, 2), (5, 3)]
    second = f"SELECT f.n FROM {function} WITH ORDINALITY AS f(x, n) WHERE x::INT = 6"
    assert sql.execute(second).fetchall() == [(2,)]


@pytest.mark.parametrize("function", [FUNCTIONS[1], "macro()"])
def test_the_body_of_a_table_macro_has_ordinality_too(sql, function):
    sql.execute(f"CREATE OR REPLACE TEMP MACRO numbered() AS TABLE SELECT * FROM {function} WITH ORDINALITY")
    assert sql.execute("SELECT * FROM numbered()").fetchall() == [(7, 1), (6, 2), (5, 3)]
