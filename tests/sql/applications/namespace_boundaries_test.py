"""No statement reaches another object than the one it names, or leaves behind one that its user cannot see."""

import psycopg
import pytest
from dlog_command import dlog
from node import Node, answers, free_port
from sql_clients import connect
from sql_results import answer
from waiting import eventually

pytestmark = pytest.mark.full
PASSWORD = "pw-0123456789"


@pytest.fixture
def session(tmp_path):
    """Connects as root, or as eve, who has all privileges on the topics that start with her name."""
    port = free_port()
    (tmp_path / "password").write_text(PASSWORD)
    with Node(tmp_path / "node", {"postgres": f"sasl://127.0.0.1:{port}"}) as node:
        for user in ["root", "eve"]:
            dlog(node, "user", "add", user, "--password-file", str(tmp_path / "password"))
        for user in ["ANONYMOUS", "root"]:
            dlog(node, "acl", "add", "--allow", user, "--operation", "all", "--cluster", "--topic", "*", "--group", "*")
        dlog(node, "acl", "add", "--allow", "eve", "--operation", "all", "--topic", "eve_*")
        eventually(lambda: answers(port), "the port is open")
        yield lambda user, database="dlog": psycopg.connect(
            f"postgresql://{user}:{PASSWORD}@127.0.0.1:{port}/{database}", autocommit=True)


def test_a_name_means_only_an_object_of_its_own_database_and_path():
    with Node() as node, connect(node) as main:
        main.execute("""CREATE TABLE t AS SELECT 'public' AS w; CREATE SEQUENCE q; CREATE TYPE e AS ENUM ('a');
                        CREATE FUNCTION f() RETURNS int RETURN 1; CREATE DATABASE shop;
                        CREATE SCHEMA a; CREATE TABLE a.t AS SELECT 'a' AS w""")
        with connect(node, dbname="shop") as shop:
            shop.execute("CREATE TABLE own (n INT)")
            for statement in ["ALTER TABLE pg_temp.t ADD n INT", "DROP TABLE temp.t", "SELECT main.nextval('q')",
                              "CREATE SEQUENCE pg_temp.r", "ALTER TABLE own RENAME TO temp.own", "DROP TYPE temp.e",
                              "FROM system.main.query('SELECT f()')", "FROM system.main.query('SELECT ''a''::e')"]:
                assert answer(shop, statement).startswith("error"), statement
            for sql in main, shop:
                sql.execute("DROP TABLE IF EXISTS pg_temp.t")
                sql.execute("CREATE TABLE pg_temp.t (n INT); TABLE pg_temp.t; DROP TABLE pg_temp.t")
        main.execute("SET search_path = a, public")
        assert answer(main, "SELECT t.w, p.w FROM t, public.t p") == "a|public"
        assert answer(main, "FROM main.query_table('t')") == "a"
        assert answer(main, "SELECT w AS as FROM t") == "a"


def test_ddl_fails_if_it_would_miss_an_object_that_the_user_may_not_describe(session):
    root, eve = session("root"), session("eve")
    eve.execute("""CREATE TABLE eve_t (a INT, b INT); CREATE TYPE eve_e AS ENUM ('x'); CREATE DOMAIN eve_d AS INT;
                   CREATE FUNCTION eve_f() RETURNS int RETURN 1; CREATE SCHEMA eve_s""")
    root.execute("""CREATE VIEW private_view AS SELECT a, eve_f() AS f FROM eve_t;
                    CREATE TABLE private_table (e eve_e[], d eve_d)""")
    changes = ["ALTER TYPE eve_e ADD VALUE 'y'", "ALTER DOMAIN eve_d SET NOT NULL", "DROP TYPE eve_e CASCADE",
               "ALTER DOMAIN eve_d RENAME TO eve_c", "ALTER FUNCTION eve_f SET SCHEMA eve_s"]
    for statement in changes:
        assert answer(eve, statement) == "error 2BP01", statement
        assert "private" not in eve.pgconn.get_error_message()
    eve.execute("ALTER TABLE eve_t RENAME a TO c; ALTER TABLE eve_t RENAME TO eve_u; INSERT INTO eve_u VALUES (7, 8)")
    assert root.execute("TABLE private_view").fetchall() == [(7, 1)]
    root.execute("DROP VIEW private_view; DROP TABLE private_table")
    for statement in changes:
        eve.execute(statement)


@pytest.mark.parametrize("change", ["ALTER DOMAIN d ADD CHECK (VALUE > 0)", "ALTER DOMAIN d RENAME TO e",
                                    "DROP DOMAIN d"])
def test_a_new_column_cannot_miss_a_concurrent_change_of_its_domain(session, change):
    root = session("root")
    root.execute("CREATE DOMAIN d AS INT")
    root.execute("GRANT USAGE ON TYPE d TO eve")
    eve = session("eve")
    # Only a user who may alter the domain locks it.
    root.execute(f"BEGIN; {change}")
    eve.execute("CREATE TABLE eve_t (n d)")
    assert answer(root, "COMMIT") == "error 40001"
    eve.execute("DROP TABLE eve_t")
    eve.execute("BEGIN; CREATE TABLE eve_t (n d)")
    root.execute(change)
    assert answer(eve, "COMMIT") == "error 40001"


def test_a_schema_with_a_hidden_member_is_neither_dropped_nor_renamed(tmp_path):
    with Node(tmp_path / "node") as node:
        dlog(node, "sql", "-c", "CREATE SCHEMA s", "-c", "CREATE TABLE s.private (n INT)")
        dlog(node, "acl", "add", "--allow", "ANONYMOUS", "--operation", "all", "--cluster", "--topic", "*")
        dlog(node, "acl", "add", "--deny", "ANONYMOUS", "--operation", "all", "--topic", "s.private")
        for statement in ["DROP SCHEMA s CASCADE", "ALTER SCHEMA s RENAME TO r"]:
            assert "may not describe" in dlog(node, "sql", "-c", statement, code=1)


def test_a_tenant_cannot_change_how_the_clients_of_others_connect(session):
    eve = session("eve")
    assert answer(eve, "CREATE DATABASE eve_db") == "error 42501"
    answer(eve, 'CREATE TYPE "eve_x.." AS ENUM ()')
    root = session("root", "any_name")
    root.execute("CREATE DATABASE first")
    eve.execute("CREATE DATABASE eve_db")
    warnings = []
    root.add_notice_handler(lambda notice: warnings.append(notice.sqlstate))
    root.execute("ALTER DEFAULT PRIVILEGES GRANT EXECUTE ON FUNCTIONS TO eve")
    assert warnings == ["01007"]
