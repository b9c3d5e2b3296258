"""cypher() in FROM and in CALL finds few elements through indexes, and returns what its SQL translation returns."""

import json
import random

import psycopg
import pytest
from dlog_command import plant
from sql_privileges_test import Guarded
from waiting import eventually

NODES = 400
# A query whose first pattern has no property is always translated to SQL.
AS_SQL = "OPTIONAL MATCH (:None) WITH 1 AS one "
NEXT = "MATCH (:N {i: $i})-[:NEXT]->(b) RETURN toInteger(b.i) AS i"
QUERIES = [
    "MATCH (a:N {i: $i})-->()-->(b) RETURN count(*) AS paths, count(DISTINCT b) AS ends",
    "MATCH (a {i: $i})-[r]-(b) RETURN a, r, b, type(r) AS type, toFloat(r.w) AS w",
    "MATCH (a)-[r:NEXT]->(b:N) WHERE b.i = $i RETURN a.i, a.name, id(r) AS id",
    "MATCH p = (:N {i: $i})-[*1..2]->(b) RETURN length(p) AS n, b.name IS NULL AS unnamed, labels(b) AS labels",
    "MATCH (a {i: $i}) OPTIONAL MATCH (a)<-[r:OTHER]-(b) RETURN a.name AS x, r.w AS X, toString(b.name) AS name",
    "MATCH (a {i: $i})--(b) RETURN b.i AS i UNION MATCH (a {name: 'n1'}) RETURN a.i AS i",
]


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    made = Guarded(tmp_path_factory.mktemp("lookups"))
    with made.node:
        yield made


@pytest.fixture
def sql(guarded):
    with guarded.connect("root") as connection:
        yield connection


def create_graph(sql, name: str, partitions: int = 1) -> None:
    """Each node has a NEXT relationship to its successor, and two OTHER relationships."""
    sql.execute(f"CREATE GRAPH {name} WITH (partitions = {partitions})")
    sql.execute(
        f"""INSERT INTO {name} (id, labels, type, "from", "to", props)
        SELECT i, ['N'], NULL, NULL, NULL, '{{"i":' || i || '}}' FROM range({NODES}) t(i) UNION ALL
        SELECT 1000 + i, NULL, 'NEXT', i, i + 1, NULL FROM range({NODES}) t(i) UNION ALL
        SELECT 2000 + i, NULL, 'OTHER', i / 2, i * 7 % {NODES}, '{{"w":' || i || '}}' FROM range({2 * NODES}) t(i)"""
    )


def cypher(graph: str, query: str, i: int, options: str = "") -> str:
    return f"""cypher('{graph}', $${query}$$, '{{"i":{i}}}'{options})"""


def rows(sql, statement: str, *values, **options) -> list:
    return sorted(sql.execute(statement, values or None, **options).fetchall(), key=repr)


def uses_index(sql, statement: str) -> bool:
    plan = json.dumps(sql.execute(f"EXPLAIN (FORMAT JSON) {statement}").fetchall())
    return "INDEX_SCAN" in plan and "cypher" in plan


def change(sql, graph: str, rng: random.Random) -> None:
    i, other = rng.randrange(6), rng.randrange(6)
    node = f"MATCH (a {{i: {i}}})"
    queries = [
        f"{node} SET a.name = 'n{other}', a:M",
        f"{node} SET a.i = {other}",
        f"{node} CREATE (a)-[:NEXT {{w: 0.5}}]->(:N {{i: {other}}})",
        f"{node}, (b {{i: {other}}}) CREATE (a)-[:OTHER]->(b)",
        f"{node}-[r:OTHER]-() DELETE r",
        f"{node} DETACH DELETE a",
    ]
    statements = [
        f"DELETE FROM {graph} WHERE id = {i}",
        f'UPDATE {graph} SET "from" = {other} WHERE id = {1000 + i}',
        f"UPDATE {graph} SET props = NULL, labels = NULL WHERE id = {i}",
        f"UPDATE {graph} SET type = NULL WHERE id = {2000 + i}",
    ]
    sql.execute(rng.choice([*(f"CALL cypher('{graph}', $${query}$$)" for query in queries), *statements]))


def compare(sql, graph: str, rng: random.Random, options: str = "") -> int:
    query, i = rng.choice(QUERIES), rng.randrange(6)

    def outcome(statement: str):
        result = sql.execute(statement)
        return [(column.name, column.type_code) for column in result.description], sorted(result, key=repr)

    call = cypher(graph, query, i, options)
    expected = outcome(f"SELECT * FROM {cypher(graph, AS_SQL + query, i, options)}")
    assert outcome(f"SELECT * FROM {call}") == expected, call
    assert outcome(f"CALL {call}")[1] == expected[1], call
    assert uses_index(sql, f"SELECT * FROM {call}"), call
    return len(expected[1])


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.full) for seed in range(2, 9))])
def test_random_queries_equal_their_translation_with_own_writes_and_time_travel(sql, seed):
    rng, graph = random.Random(seed), f"random{seed}"
    create_graph(sql, graph, partitions=1 + seed % 3)
    assert not uses_index(sql, f"SELECT * FROM {cypher(graph, AS_SQL + NEXT, 1)}")
    times, count = [], 0
    for step in range(5):
        times.append(sql.execute("SELECT clock_timestamp()::TEXT").fetchone()[0])
        sql.execute(f"BEGIN ISOLATION LEVEL {rng.choice(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])}")
        change(sql, graph, rng)
        sql.execute("SAVEPOINT one")
        change(sql, graph, rng)
        count += compare(sql, graph, rng)
        sql.execute(rng.choice(["ROLLBACK TO one", "RELEASE one"]))
        count += compare(sql, graph, rng)
        count += compare(sql, graph, rng, f", at => TIMESTAMPTZ '{rng.choice(times)}'")
        sql.execute(rng.choice(["COMMIT", "COMMIT", "ROLLBACK"]))
        if step == 2:
            sql.execute(f"ALTER TABLE {graph} ADD COLUMN note TEXT")
        count += compare(sql, graph, rng)
    assert count > 20


def test_the_rows_are_current_wherever_the_call_stands(sql):
    create_graph(sql, "g")
    sql.execute("CREATE TABLE names (i BIGINT PRIMARY KEY, name TEXT)")
    sql.execute("INSERT INTO names SELECT range, 'n' || range FROM range(20)")
    sql.execute("CREATE TABLE copied (i BIGINT)")
    call = cypher("g", NEXT, 5)
    sql.execute(f"CREATE VIEW next AS SELECT * FROM {call}")
    sql.execute(f"CREATE MATERIALIZED VIEW kept AS SELECT * FROM {call}")
    sql.execute(f"CREATE FUNCTION next_of_five() RETURNS SETOF BIGINT LANGUAGE sql AS $f$SELECT i FROM {call}$f$")
    sql.execute(f"PREPARE named AS SELECT i FROM {call}")
    statements = [
        f"SELECT n.i FROM {call} c JOIN names n USING (i)",
        f"SELECT i FROM names WHERE EXISTS (SELECT 1 FROM {call} AS c(j) WHERE j = names.i)",
        f"WITH c AS (SELECT * FROM {call}) SELECT a.i FROM c a JOIN c b USING (i)",
        f"WITH c AS NOT MATERIALIZED (SELECT * FROM {call}) SELECT a.i FROM c a JOIN c b USING (i)",
        "SELECT * FROM next",
        "SELECT * FROM next_of_five()",
    ]

    def check(*numbers: int) -> None:
        expected = [(number,) for number in numbers]
        for statement in statements:
            assert rows(sql, statement, prepare=True) == expected, statement
        assert rows(sql, "EXECUTE named") == expected
        for given, value in [("%s", '{"i":5}'), ("{'i': %s::INT}", 5)]:
            assert rows(sql, f"SELECT * FROM cypher('g', $${NEXT}$$, {given})", value, prepare=True) == expected
        assert rows(sql, f"INSERT INTO copied SELECT * FROM {call} RETURNING i", prepare=True) == expected

    assert all(uses_index(sql, statement) for statement in statements)
    check(6)
    before = sql.execute("SELECT clock_timestamp()::TEXT").fetchone()[0]
    sql.execute("CALL cypher('g', 'MATCH (a {i: 5}), (b {i: 9}) CREATE (a)-[:NEXT]->(b)')")
    check(6, 9)
    with sql.transaction():
        sql.execute("DELETE FROM g WHERE id = 1005")
        check(9)
    eventually(lambda: rows(sql, "SELECT * FROM kept"), "the materialized view is refreshed", equals=[(9,)])
    assert rows(sql, f"SELECT * FROM next AT (TIMESTAMP => TIMESTAMPTZ '{before}')") == [(6,)]
    sql.execute(f"SET as_of = '{before}'")
    assert rows(sql, f"SELECT * FROM {call}") == [(6,)]
    assert uses_index(sql, f"SELECT * FROM {call}")


def test_a_query_beyond_the_limits_runs_as_sql(sql):
    create_graph(sql, "wide")
    for clause, count in [("MATCH (b:N)", NODES), ("UNWIND range(1, 200001) AS x", 200001)]:
        query = f"MATCH (a {{i: $i}}) {clause} RETURN count(*) AS n"
        statement = f"SELECT * FROM {cypher('wide', query, 1)}"
        assert not uses_index(sql, statement)
        assert rows(sql, statement) == [(count,)]
    sql.execute(f"CREATE VIEW nodes AS SELECT * FROM {cypher('wide', 'MATCH ({i: $i}), (b) RETURN count(b) AS n', 1)}")
    before = sql.execute("SELECT clock_timestamp()::TEXT").fetchone()[0]
    sql.execute("DELETE FROM wide WHERE id = 100")
    assert rows(sql, f"SELECT * FROM nodes, nodes AS old AT (TIMESTAMP => '{before}'::TIMESTAMPTZ)") == [(399, 400)]
    with pytest.raises(psycopg.errors.DatatypeMismatch):
        sql.execute(f"SELECT * FROM {cypher('wide', 'MATCH (a {i: $i}) RETURN a.i[0]', 1)}")
    far_date = "MATCH (a {i: $i}) RETURN date('+12345-01-01')"
    for query in [far_date, AS_SQL + far_date]:
        with pytest.raises(psycopg.errors.InvalidDatetimeFormat):
            sql.execute(f"SELECT * FROM {cypher('wide', query, 1)}")
    with sql.transaction(force_rollback=True):
        sql.execute("INSERT INTO wide (id, type, \"from\", \"to\") SELECT -1 - range, 'NEXT', 1, 3 FROM range(10001)")
        assert rows(sql, f"SELECT count(*) FROM {cypher('wide', NEXT, 1)}") == [(10002,)]


def test_a_lookup_is_part_of_a_serializable_transactions_read_set(guarded, sql):
    create_graph(sql, "skew")
    sql.execute("CREATE TABLE counts (n BIGINT PRIMARY KEY)")
    sql.execute("BEGIN ISOLATION LEVEL SERIALIZABLE")
    sql.execute(f"INSERT INTO counts SELECT count(*) FROM {cypher('skew', NEXT, 1)}")
    guarded.ask("root", "DELETE FROM skew WHERE id = 1001")
    assert rows(sql, f"SELECT * FROM {cypher('skew', NEXT, 1)}") == [(2,)]
    with pytest.raises(psycopg.errors.SerializationFailure):
        sql.execute("COMMIT")


def test_the_reader_and_the_author_of_a_view_need_the_privilege_to_read_the_graph(guarded, sql):
    create_graph(sql, "private")
    select = f"SELECT * FROM {cypher('private', NEXT, 1)}"
    assert rows(sql, select) == [(2,)]
    guarded.dlog("acl", "add", "--allow", "bob", "--operation", "describe", "--topic", "private")
    for statement in [select, f"EXPLAIN {select}"]:
        assert "42501" in guarded.ask("bob", statement)
    plant(guarded.dlog, "ORDnext", f"view={select}", author="bob")
    assert 'the author of "ORDnext" may not read private' in guarded.ask("root", 'SELECT * FROM "ORDnext"')
