"""Created databases, and the catalogs, dumps and privileges of databases and schemas."""

import json
import subprocess
import urllib.error
import urllib.request

import psycopg
import pytest
from dlog_command import dlog, dlog_at
from node import Node, answers, free_port
from postgresql import PostgreSql
from sql_clients import connect
from waiting import PATIENCE_S, eventually

full = pytest.mark.full
PASSWORD = "pw-0123456789"

OBJECTS = """
CREATE SCHEMA sales;
CREATE SCHEMA "Audit";
CREATE TABLE people (id SERIAL PRIMARY KEY, name TEXT NOT NULL);
CREATE TABLE sales.people (id INT GENERATED ALWAYS AS IDENTITY PRIMARY KEY, city TEXT UNIQUE);
CREATE TABLE sales.orders (id BIGSERIAL PRIMARY KEY, person INT REFERENCES public.people, total INT CHECK (total > 0));
CREATE TABLE "Audit".events (id INT PRIMARY KEY, sale BIGINT REFERENCES sales.orders);
CREATE INDEX by_name ON people (name);
CREATE INDEX by_name ON sales.people (city);
CREATE VIEW sales.named AS SELECT o.id, people.name FROM sales.orders o JOIN people ON people.id = o.person;
COMMENT ON TABLE sales.orders IS 'all orders';
INSERT INTO people (name) VALUES ('ann');
INSERT INTO sales.people (city) VALUES ('Oslo');
INSERT INTO sales.orders (person, total) VALUES (1, 5);
INSERT INTO "Audit".events VALUES (1, 1);
"""
OWN = "NOT IN ('pg_catalog', 'information_schema', 'pg_toast')"
CATALOG_QUERIES = [
    "SELECT current_database(), current_catalog",
    f"SELECT nspname, oid::regnamespace::text FROM pg_namespace WHERE nspname {OWN}",
    f"""SELECT nspname, relname, relkind::text, c.oid::regclass::text, pg_table_is_visible(c.oid)
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname {OWN}""",
    f"SELECT catalog_name, schema_name FROM information_schema.schemata WHERE schema_name {OWN}",
    f"""SELECT table_catalog, table_schema, table_name, column_name, is_identity
        FROM information_schema.columns WHERE table_schema {OWN}""",
    f"SELECT schemaname, tablename, indexname, indexdef FROM pg_indexes WHERE schemaname {OWN}",
    f"""SELECT conname, connamespace::regnamespace::text, pg_get_constraintdef(oid)
        FROM pg_constraint WHERE connamespace::regnamespace::text {OWN}""",
    "SELECT adrelid::regclass::text, pg_get_expr(adbin, adrelid) FROM pg_attrdef",
    """SELECT constraint_schema, constraint_name, unique_constraint_schema, unique_constraint_name
       FROM information_schema.referential_constraints""",
    f"""SELECT table_schema, table_name, column_name, constraint_schema, constraint_name
        FROM information_schema.constraint_column_usage WHERE table_schema {OWN}""",
    "SELECT sequence_schema, sequence_name FROM information_schema.sequences",
    f"""SELECT view_schema, view_name, table_schema, table_name
        FROM information_schema.view_table_usage WHERE view_schema {OWN}""",
    """SELECT pg_get_serial_sequence('sales.orders', 'id'), pg_get_serial_sequence('sales.people', 'id'),
        obj_description('sales.orders'::regclass), to_regclass('orders')::text, to_regclass('nowhere.orders')::text""",
]


def run(sql: psycopg.Connection, statement: str) -> list[tuple] | str:
    """Returns the rows, or the SQLSTATE of the error."""
    try:
        cursor = sql.execute(statement)
    except psycopg.Error as error:
        return error.sqlstate
    return cursor.fetchall() if cursor.description else []


def tables(sql: psycopg.Connection) -> list[str]:
    query = f"SELECT table_name FROM information_schema.tables WHERE table_schema {OWN}"
    return sorted(name for (name,) in sql.execute(query))


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path / "node") as made:
        yield made


def test_a_database_has_its_own_tables_locks_and_channels(node):
    with connect(node, dbname="anything") as main:
        main.execute("CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1)")
        main.execute("CREATE DATABASE shop WITH ENCODING 'UTF8' TEMPLATE = template0")
        with pytest.raises(psycopg.OperationalError, match='database "anything" does not exist'):
            connect(node, dbname="anything")
        with connect(node, dbname="shop") as shop, connect(node, user="bob", dbname="bob") as other:
            assert run(shop, "FROM orders") == "42P01"
            shop.execute("CREATE TABLE orders (id INT PRIMARY KEY); CREATE TABLE items (n INT)")
            shop.execute("INSERT INTO orders VALUES (2)")
            assert (run(shop, "FROM orders"), run(other, "FROM orders")) == ([(2,)], [(1,)])
            assert (tables(shop), tables(main)) == (["items", "orders"], ["orders"])
            assert run(shop, "SELECT datname FROM pg_database ORDER BY 1") == [("dlog",), ("shop",)]

            take = "SELECT pg_try_advisory_lock(7)"
            assert [run(sql, take) for sql in (main, shop, other)] == [[(True,)], [(True,)], [(False,)]]
            assert run(shop, "SELECT objid, datname FROM pg_locks, pg_database WHERE oid = database") == [(7, "shop")]

            for sql in (shop, other):
                sql.execute("LISTEN news")
            with connect(node, dbname="shop") as sender:
                main.execute("NOTIFY news, 'default'")
                sender.execute("NOTIFY news, 'shop'")
            assert next(shop.notifies(timeout=PATIENCE_S))[:2] == ("news", "shop")

            assert run(shop, "DROP DATABASE shop") == "55006"
            main.execute("DROP DATABASE shop WITH (FORCE)")
            eventually(lambda: run(shop, "SELECT 1") != [(1,)], "the session ends")
        assert "shop" not in dlog(node, "topic", "list")
        assert run(main, "FROM orders") == [(1,)]


@full
def test_errors_and_show_tables_do_not_print_topic_names(node):
    def fields(sql: psycopg.Connection, table: str) -> tuple[str, str]:
        sql.execute(f"CREATE TABLE {table} (n INT NOT NULL)")
        with pytest.raises(psycopg.errors.NotNullViolation) as failure:
            sql.execute(f"INSERT INTO {table} VALUES (NULL)")
        return failure.value.diag.schema_name, failure.value.diag.table_name

    with connect(node) as main:
        main.execute("CREATE DATABASE shop")
        assert fields(main, '"a.b"') == ("public", "a.b")
    with connect(node, dbname="shop") as shop:
        shop.execute("CREATE SCHEMA sales")
        assert [fields(shop, "t"), fields(shop, "sales.u")] == [("public", "t"), ("sales", "u")]
        assert run(shop, "SHOW TABLES") == [("sales.u",), ("t",)]


@full
def test_invalid_statements_are_rejected(node):
    with connect(node) as sql:
        sql.execute("CREATE DATABASE shop; CREATE SCHEMA staging")
        dlog(node, "topic", "create", "old..orders")
        for statement, sqlstate in {
            "CREATE DATABASE shop": "42P04", "CREATE DATABASE postgres": "42P04", 'CREATE DATABASE "a.b"': "42602",
            "CREATE DATABASE staging": "42710", "CREATE DATABASE old": "42710", "CREATE SCHEMA shop": "42P06",
            "CREATE DATABASE a TEMPLATE shop": "0A000", "CREATE DATABASE a ENCODING 'LATIN1'": "0A000",
            "CREATE DATABASE a OWNER": "42601", "DROP DATABASE nothing": "3D000", "DROP DATABASE dlog": "0A000",
            "ALTER DATABASE shop RENAME TO b": "0A000", "DROP DATABASE IF EXISTS nothing": [],
        }.items():
            assert run(sql, statement) == sqlstate, statement
        for statement in ('INSERT INTO "shop.." VALUES (1)', 'FROM "shop.."', 'DROP TABLE "shop.."',
                          'TRUNCATE "shop.."', 'ALTER TABLE "shop.." RENAME TO x',
                          'ALTER TABLE "shop.." ADD COLUMN n INT'):
            assert run(sql, statement) in ("42P01", "42809"), statement
        assert "no records" in dlog(node, "produce", "shop..", text="x\n", code=1)
        assert "sql.object" in dlog(node, "topic", "alter", "shop..", "-c", "sql.object=schema", code=1)
        with connect(node, dbname="shop"):
            assert run(sql, "DROP DATABASE shop") == "55006"
        assert run(sql, "DROP DATABASE shop") == []


@full
def test_http_and_the_command_line_select_a_database(node):
    def post(database: str, statement: str) -> list:
        url = f"http://{node.host}:{node.http_port}/v1/sql?database={database}"
        with urllib.request.urlopen(url, statement.encode(), PATIENCE_S) as response:
            return json.load(response)

    dlog(node, "sql", "-c", "CREATE DATABASE shop")
    dlog(node, "sql", "-d", "shop", "-c", "CREATE SCHEMA s", "-c", "CREATE TABLE s.t AS SELECT 5 AS n")
    node.stop()
    node.start()
    assert post("shop", "FROM s.t") == [{"n": 5}]
    listed = dlog(node, "sql", "-d", "shop", "--format", "csv", "-c", "\\d", "-c", "\\d s.t", "-c", "\\dn", "-c", "\\l")
    assert listed.split() == "topic,kind s.t,table column,type n,integer schema public s database dlog shop".split()
    assert "does not exist" in dlog(node, "sql", "-d", "other", "-c", "SELECT 1", code=1)
    with pytest.raises(urllib.error.HTTPError) as failure:
        post("other", "SELECT 1")
    assert json.load(failure.value)["sqlstate"] == "3D000"


def assert_same_catalogs(ours: psycopg.Connection, theirs: psycopg.Connection) -> None:
    differences = []
    for path in ("public", "sales, public", "''"):
        for sql in (ours, theirs):
            sql.execute(f"SET search_path = {path}")
        for query in CATALOG_QUERIES:
            left, right = (set(sql.execute(query)) for sql in (ours, theirs))
            if left != right:
                differences.append(f"{path}: {query}: DLog has {left - right}, PostgreSQL {right - left}")
    assert not differences, "\n".join(differences)


@full
@pytest.mark.parametrize("name", ["dlog", "shop"])
def test_catalogs_and_dumps_match_postgresql(node, postgres_path, name):
    def copy(source: str, target: str) -> None:
        dump = subprocess.run(["pg_dump", "--no-owner", source], check=True, capture_output=True, text=True).stdout
        restored = subprocess.run(["psql", "-Xq", "-v", "ON_ERROR_STOP=1", target], input=dump, capture_output=True,
                   text=True)
        assert restored.returncode == 0, restored.stderr + dump

    server = PostgreSql(postgres_path)
    ours, theirs = (f"postgresql://ann@127.0.0.1:{port}/" for port in (node.postgres_port, server.port))
    try:
        with server.connect() as admin, connect(node) as main:
            for sql, database in ((admin, name), (admin, "back"), (main, "shop"), (main, "back"), (main, "twin")):
                sql.execute(f"CREATE DATABASE {database}")
        with connect(node, dbname=name) as left, psycopg.connect(theirs + name, autocommit=True) as right:
            for sql in (left, right):
                sql.execute(OBJECTS)
            assert_same_catalogs(left, right)
        for source, target in ((ours + name, theirs + "back"), (theirs + name, ours + "back"), (ours + name,
                   ours + "twin")):
            copy(source, target)
            with psycopg.connect(target, autocommit=True) as sql:
                assert run(sql, "INSERT INTO sales.orders (person, total) VALUES (1, 6) RETURNING id") == [(2,)]
                assert run(sql, "SELECT * FROM sales.named ORDER BY 1") == [(1, "ann"), (2, "ann")]
                assert run(sql, 'INSERT INTO "Audit".events VALUES (2, 9)') == "23503"
    finally:
        server.close()


@full
def test_privileges_stay_within_their_schema_and_database(tmp_path):
    def sql(user: str, database: str, *statements: str) -> list[tuple] | str:
        with psycopg.connect(f"postgresql://{user}:{PASSWORD}@127.0.0.1:{port}/{database}", autocommit=True) as session:
            for statement in statements[:-1]:
                session.execute(statement)
            return run(session, statements[-1])

    port = free_port()
    with Node(tmp_path / "node", {"postgres": f"sasl://127.0.0.1:{port}", "super-users": "User:root"}) as node:
        socket = f"unix:{node.data}/dlog.sock"
        (tmp_path / "password").write_text(PASSWORD)
        for user in ("root", "ann", "eve"):
            dlog_at(socket, "user", "add", user, "--password-file", tmp_path / "password")
        dlog_at(socket, "acl", "add", "--allow", "eve", "-o", "all", "--topic", "own..*")
        eventually(lambda: answers(port), "the port is open")
        assert sql("root", "dlog", "CREATE DATABASE shop", "CREATE DATABASE ann", "CREATE TABLE t (n INT)") == []
        assert sql("root", "shop", "CREATE SCHEMA s", "CREATE TABLE s.t (n INT)", "CREATE TABLE t (n INT)") == []

        for database in ("shop", "ann", "nothing"):
            with pytest.raises(psycopg.OperationalError, match=f'database "{database}" does not exist'):
                sql("ann", database, "SELECT 1")
        assert sql("eve", "dlog", "CREATE DATABASE own", "SELECT datname FROM pg_database ORDER BY 1") == [("dlog",),
                   ("own",)]
        assert sql("eve", "own", "CREATE SCHEMA a", "CREATE TABLE a.t AS SELECT 1", "FROM a.t") == [(1,)]
        assert sql("eve", "dlog", "CREATE DATABASE more") == "42501"
        assert sql("root", "dlog", "GRANT ALL ON DATABASE shpo TO ann") == "3D000"

        assert sql("root", "dlog", "GRANT SELECT ON ALL TABLES IN SCHEMA public TO ann",
                   "GRANT CONNECT ON DATABASE shop TO ann") == []
        assert sql("ann", "dlog", "FROM t") == []
        assert [sql("ann", "shop", f"FROM {table}") for table in ("t", "s.t")] == ["42501", "42501"]
        assert sql("ann", "dlog", "DROP DATABASE shop") == "42501"

        assert sql("root", "shop", "SET search_path = s", "GRANT USAGE ON SCHEMA s TO ann",
                   "GRANT SELECT ON t TO ann") == []
        assert [sql("ann", "shop", f"FROM {table}") for table in ("t", "s.t")] == ["42501", []]
        assert sql("ann", "shop",
                   """SELECT table_catalog, table_schema, table_name, has_table_privilege('s.t', 'SELECT'),
                   has_schema_privilege('s', 'USAGE'), has_schema_privilege('s', 'CREATE')
                   FROM information_schema.table_privileges""") == [("shop", "s", "t", True, True, False)]

        assert sql("root", "shop", "BEGIN", "CREATE SCHEMA n", "CREATE TABLE n.a (i INT)",
                   "GRANT ALL ON SCHEMA n TO ann",
                   "GRANT SELECT ON ALL TABLES IN SCHEMA n TO ann", "COMMIT") == []
        assert sql("ann", "shop", "FROM n.a", "CREATE TABLE n.b (i INT)") == []
        assert sql("ann", "shop", "CREATE TABLE s.b (i INT)") == "42501"
        assert sql("root", "shop", "ALTER DEFAULT PRIVILEGES IN SCHEMA n GRANT SELECT ON TABLES TO ann") == []
        assert [sql("ann", "shop", f"FROM {table}") for table in ("n.b", "t")] == [[], "42501"]
        assert sql("root", "shop", "REVOKE ALL ON ALL TABLES IN SCHEMA n FROM ann",
                   "REVOKE ALL ON SCHEMA n FROM ann") == []
        assert [sql("ann", "shop", text) for text in ("FROM n.a", "CREATE TABLE n.c (i INT)")] == ["42501", "42501"]
        assert sql("root", "dlog", "REVOKE CONNECT ON DATABASE shop FROM ann") == []
        with pytest.raises(psycopg.OperationalError, match="does not exist"):
            sql("ann", "shop", "SELECT 1")
        assert sql("eve", "dlog", "DROP DATABASE own") == []
