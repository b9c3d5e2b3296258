"""The scripts of examples.sql agree with PostgreSQL. Unlike in random scripts, an error only from DLog is a failure."""

import itertools
import pathlib

import psycopg
import pytest
from answers import Outcome, Server, Statement, empty_database, outcome_of

TABLES = """CREATE TABLE t (id int PRIMARY KEY, a int, name text); CREATE TABLE u (id int, a int, b int);
    INSERT INTO t VALUES (1, 1, 'ann'), (2, 2, 'bert'), (3, NULL, 'abe');
    INSERT INTO u VALUES (1, 1, 5), (2, 1, 6), (3, 1, 7), (4, 2, NULL)"""
PARAGRAPHS = pathlib.Path(__file__).with_name("examples.sql").read_text().split("\n\n")[1:]
SCRIPTS = dict(paragraph.removeprefix("-- ").split("\n", 1) for paragraph in PARAGRAPHS)


@pytest.fixture(scope="module")
def servers(postgres, topics):
    opened = [Server(address, 20) for address in (empty_database(postgres, "examples"), topics.info.dsn)]
    yield opened
    for server in opened:
        server.close()


@pytest.mark.parametrize("title", SCRIPTS)
def test_a_script_agrees_with_postgresql(servers, title):
    schema, differences = f"example{list(SCRIPTS).index(title)}", []
    for server in servers:
        server.expect(f"CREATE SCHEMA {schema}; SET search_path = {schema}; {TABLES}")
    for sql in SCRIPTS[title].strip().removesuffix(";").split(";\n"):
        wanted, found = (server.run(Statement(sql)) for server in servers)
        if outcome_of(sql, wanted, found) != Outcome.AGREES or wanted.sqlstate != found.sqlstate:
            differences.append(f"{sql}\n  PostgreSQL: {wanted.summary(found)}\n  DLog:       {found.summary(wanted)}")
    assert not differences, "\n".join(differences)


@pytest.mark.parametrize("sql", [
    "SELECT id FROM refused WHERE pg_try_advisory_lock(id) LIMIT 1",
    "UPDATE refused SET id = highest() + 1",
    "INSERT INTO refused SELECT highest() FROM generate_series(1, 2)",
    "DELETE FROM refused WHERE id <= highest()",
    "ALTER TABLE refused DROP id; TABLE refused",
    "SELECT box '(0,0),(1,1)' = box '(1,1),(2,2)'",
    "SELECT '[1.0,2]'::numrange IN (SELECT '[1,2]'::numrange FROM refused)",
    "SELECT * FROM information_schema.view_column_usage",
])  # fmt: skip
def test_a_statement_fails_if_its_result_would_differ(topics, sql):
    topics.execute("""CREATE TABLE IF NOT EXISTS refused AS SELECT generate_series(1, 3) AS id;
        CREATE OR REPLACE FUNCTION highest() RETURNS int LANGUAGE sql AS 'SELECT max(id) FROM refused'""")
    with pytest.raises(psycopg.errors.FeatureNotSupported):
        topics.execute(sql)


@pytest.mark.parametrize(("join", "extra"), itertools.product(["LEFT", "RIGHT", "FULL"],
                                                              ["x.a > 1", "y.a > 1", "x.a + y.a > 2"]))  # fmt: skip
@pytest.mark.parametrize("outer", ["{}", "SELECT (SELECT count(*) FROM ({}) j WHERE j.id = o.id) FROM joined o"])
def test_an_outer_join_on_a_key_is_no_nested_loop(topics, join, extra, outer):
    topics.execute("CREATE TABLE IF NOT EXISTS joined AS SELECT i AS id, i % 3 AS a FROM generate_series(1, 99) i")
    query = outer.format(f"SELECT x.id, y.a FROM joined x {join} JOIN joined y ON x.id = y.id AND {extra}")
    plan = str(topics.execute(f"EXPLAIN {query}").fetchall())
    assert "HASH_JOIN" in plan and "NL_JOIN" not in plan and "NESTED_LOOP" not in plan


@pytest.mark.parametrize("sql", [
    "SELECT 'é', a FROM placed p WHERE p.a = ANY ('{1}') AND WHERE",
    "SELECT * FROM public.placed JOIN placed q USING (a) ORDER a",
    "SELECT 1; SELECT a::int, 2 2 FROM placed",
    "UPDATE placed SET a = a % 2 WHERE a = = 1",
    "INSERT INTO placed VALUES (1),, (2)",
    "SELECT a FROM placed WHERE (a = 1",
    'CREATE TABLE "é" (a int PRIMARY KEY 1)',
    "ALTER TABLE public.placed RENAME a b",
    "SELECT 1; DROP TABLE IF EXISTS placed placed",
    "CREATE INDEX ON placed",
    "SELECT pg_catalog.abs(a) OPERATOR(pg_catalog.+) 1, 'a' COLLATE pg_catalog.default FROM placed ORDER a",
    "SELECT a AS at, at.a FROM placed at WHERE at.a = = 1",
    "SELECT a FROM placed FOR UPDATE OF placed NOWAIT LIMIT 1 1",
    "SELECT a FROM (SELECT a FROM placed FOR SHARE) p ORDER a",
    "WITH gone AS (DELETE FROM placed WHERE a = = 1 RETURNING a) TABLE gone",
    "WITH gone AS (DELETE FROM placed RETURNING a) SELECT a FROM gone ORDER a",
    "CREATE SEQUENCE counted INCREMENT BY x",
    "CREATE TYPE mood AS ENUM ('a' 1)",
    "COMMENT ON TABLE placed IS 1",
])  # fmt: skip
def test_a_syntax_error_has_its_position_in_the_text_of_the_client(postgres, topics, sql):
    def position(connection: psycopg.Connection) -> str:
        connection.execute("CREATE TABLE IF NOT EXISTS placed (a INT)")
        with pytest.raises(psycopg.errors.SyntaxError) as failure:
            connection.execute(sql)
        return failure.value.diag.statement_position

    with psycopg.connect(empty_database(postgres, "positions"), autocommit=True) as peer:
        assert position(topics) == position(peer)
