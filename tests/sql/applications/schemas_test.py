"""Schemas and the search path."""

import contextlib
import pathlib

import psycopg
import pytest
from dlog_command import dlog, dlog_at
from node import Node, answers, free_port
from postgresql import PostgreSql
from sql_clients import connect
from waiting import eventually

full = pytest.mark.full
PASSWORD = "pw-0123456789"


def run(sql: psycopg.Connection, statement: str) -> list[tuple] | str:
    """Returns the rows, or the SQLSTATE of the error."""
    try:
        cursor = sql.execute(statement)
    except psycopg.Error as error:
        return error.sqlstate
    return cursor.fetchall() if cursor.description else []


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path / "node") as made:
        yield made


def test_a_schema_is_a_prefix_of_topic_names(node):
    dlog(node, "topic", "create", "web.clicks")
    dlog(node, "produce", "web.clicks", text="x\n")
    with connect(node) as sql:
        notices = []
        sql.add_notice_handler(lambda notice: notices.append(notice.message_primary))
        assert run(sql, "SELECT count(*) FROM web.clicks") == "42P01"
        sql.execute("CREATE SCHEMA web")
        assert '"web.clicks"' in notices[0]
        assert run(sql, 'SELECT (SELECT count(*) FROM web.clicks), count(*) FROM "web.clicks"') == [(1, 1)]
        sql.execute("CREATE TABLE pages AS SELECT 'public' AS v; CREATE TABLE web.pages (v TEXT)")
        assert "web.pages" in dlog(node, "topic", "list")
        with connect(node, options="-c search_path=web,public") as web:
            with web.cursor().copy("COPY pages FROM STDIN") as copy:
                copy.write_row(["web"])
            web.execute("CREATE VIEW public.bound AS SELECT pages.v FROM pages")
            assert web.execute("SELECT v FROM pages", prepare=True).fetchall() == [("web",)]
            web.execute("SET search_path = public")
            assert web.execute("SELECT v FROM pages", prepare=True).fetchall() == [("public",)]
        assert run(sql, "SELECT v FROM bound") == [("web",)]
        assert run(sql, "DROP SCHEMA web") == "2BP01"
        assert run(sql, "DROP SCHEMA public CASCADE") == "0A000"


@full
@pytest.mark.parametrize("database", ["postgres", "created"])
def test_statements_behave_as_in_postgresql(node, postgres_path, database):
    script = pathlib.Path(__file__).with_name("schemas_script.sql").read_text()
    statements = [line for line in script.splitlines() if not line.startswith("--")]
    if database == "created":
        dlog(node, "sql", "-c", "CREATE DATABASE created")
    with contextlib.closing(PostgreSql(postgres_path)) as server, server.connect() as theirs:
        with connect(node, dbname=database) as ours:
            results = [(statement, run(ours, statement), run(theirs, statement)) for statement in statements]
    differences = [str(result) for result in results if result[1] != result[2]]
    assert not differences, "\n".join(differences)


@full
def test_live_queries_and_data_models_use_the_search_path(node):
    with connect(node) as sql:
        sql.execute("CREATE SCHEMA s; CREATE TABLE t (id INT PRIMARY KEY); CREATE GRAPH g; SET search_path = s, public")
        sql.execute("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2)")
        sql.execute("CREATE MATERIALIZED VIEW total AS SELECT sum(t.id)::int AS n FROM t")
        sql.execute("CREATE CONTINUOUS QUERY feed WITH (envelope = 'debezium') INTO events AS SELECT * FROM t")
        sql.execute("INSERT INTO t VALUES (3)")
        eventually(lambda: run(sql, "SELECT n FROM s.total") == [(6,)], "the view is refreshed")
        eventually(lambda: run(sql, "SELECT count(*) FROM s.events") == [(3,)], "the continuous query writes")
        sql.execute("CREATE GRAPH g; CALL cypher('g', 'CREATE (:User)')")
        assert run(sql, "SELECT (SELECT count(*) FROM s.g), count(*) FROM public.g") == [(1, 0)]
        assert run(sql, "SELECT count(*) FROM query('FROM t'), query_table('t')") == [(9,)]
        assert run(sql, "FROM query_table('t' || '')") == "0A000"
        assert run(sql, "ALTER SCHEMA s RENAME TO other") == "0A000"
        sql.execute("CREATE TABLE gone (id SERIAL PRIMARY KEY, v INT UNIQUE)")
        sql.execute("DROP TABLE gone")
        assert run(sql, "UNDROP TABLE gone; INSERT INTO s.gone (v) VALUES (1)") == []
        assert run(sql, 'CREATE TABLE s.".t" (n INT)') == run(sql, 'CREATE SCHEMA "a.b"') == "42602"
        sql.execute("DROP SCHEMA s CASCADE")
        assert not [line for line in dlog(node, "topic", "list").splitlines() if line.startswith("s.")]
        assert run(sql, "SELECT count(*) FROM t") == [(0,)]


@full
def test_drop_schema_neither_deletes_nor_reveals_what_the_user_may_not_drop(tmp_path):
    port = free_port()
    with Node(tmp_path / "node", {"postgres": f"sasl://127.0.0.1:{port}", "super-users": "User:root"}) as node:
        socket = f"unix:{node.data}/dlog.sock"
        (tmp_path / "password").write_text(PASSWORD)
        for user in ("root", "ann", "eve"):
            dlog_at(socket, "user", "add", user, "--password-file", tmp_path / "password")
        for user, operation, topic in [("ann", "all", "s."), ("ann", "all", "s.own"), ("ann", "read", "s.shared"),
                                       ("eve", "read", "s.shared")]:
            dlog_at(socket, "acl", "add", "--allow", user, "-o", operation, "--topic", topic)
        eventually(lambda: answers(port), "the port is open")
        with contextlib.ExitStack() as stack:
            address = f"host=127.0.0.1 port={port} dbname=dlog password={PASSWORD}"
            root, ann, eve = (stack.enter_context(psycopg.connect(address, user=user, autocommit=True))
                              for user in ("root", "ann", "eve"))
            root.execute("CREATE SCHEMA s")
            for table in ("own", "shared", "secret"):
                root.execute(f"CREATE TABLE s.{table} (n INT)")
            assert run(eve, "SELECT * FROM s.shared") == []
            for statement in ("FROM {}.secret", "DROP SCHEMA {}", "CREATE SCHEMA {}", "CREATE TABLE {}.t (n INT)"):
                assert run(eve, statement.format("s")) == run(eve, statement.format("nothing")) == "42501", statement
            with pytest.raises(psycopg.errors.DependentObjectsStillExist) as error:
                ann.execute("DROP SCHEMA s")
            assert "secret" not in str(error.value)
            assert run(ann, "DROP SCHEMA s CASCADE") == "42501"
            assert run(root, "SELECT * FROM s.own") == []
            root.execute("DROP TABLE s.shared")
            with pytest.raises(psycopg.errors.DependentObjectsStillExist) as error:
                ann.execute("DROP SCHEMA s CASCADE")
            assert "secret" not in str(error.value)
            assert run(root, "SELECT * FROM s.secret, s.own") == []
            root.execute("DROP TABLE s.secret")
            assert run(ann, "DROP SCHEMA s CASCADE") == []
