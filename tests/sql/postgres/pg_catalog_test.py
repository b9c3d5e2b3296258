"""Tools read DLog's catalog as they read PostgreSQL's."""

import pathlib
import re
import subprocess
import tempfile

import drivers
import pytest
import sqlalchemy
from node import Node
from postgresql import PostgreSql
from sql_clients import connect

SCHEMA = pathlib.Path(__file__).with_name("catalog_schema.sql")


def address(port: int, database: str) -> str:
    return f"postgresql://ann@127.0.0.1:{port}/{database}"


def psql(url: str, text: str) -> str:
    return drivers.run(["psql", "-X", "-q", "-A", "-v", "ON_ERROR_STOP=1", url], f"SET timezone = 'UTC';\n{text}")


def dump(url: str) -> str:
    return drivers.run(["pg_dump", "--no-owner", url])


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("catalog")) as running:
        psql(address(running.postgres_port, "dlog"), SCHEMA.read_text())
        yield running


@pytest.fixture
def ours(node) -> str:
    return address(node.postgres_port, "dlog")


@pytest.fixture(scope="module")
def server():
    # Its user cannot enter pytest's folders.
    with tempfile.TemporaryDirectory() as folder:
        running = PostgreSql(pathlib.Path(folder) / "server", {"fsync": "off"})
        running.connect().close()
        yield running
        running.close()


@pytest.fixture
def theirs(server, request) -> str:
    """An empty database of PostgreSQL."""
    with server.connect() as connection:
        connection.execute(f"CREATE DATABASE {request.node.name}")
    return address(server.port, request.node.name)


def reflected(url: str) -> str:
    engine = sqlalchemy.create_engine(url.replace("postgresql:", "postgresql+psycopg:"))
    found = sqlalchemy.inspect(engine)
    kinds = ["columns", "pk_constraint", "foreign_keys", "indexes", "unique_constraints", "check_constraints"]
    answers = [sorted(getattr(found, f"get_multi_{kind}")().items()) for kind in [*kinds, "table_comment"]]
    answers.append(sorted(found.get_sequence_names()))
    engine.dispose()
    return repr(answers).replace("{'name'", "\n{'name'")


def test_psql_describes_a_table_with_its_keys(ours):
    described = psql(ours, r"\d users")
    assert "id|integer||not null|nextval('users_id_seq'::regclass)\n" in described
    assert '"users_email_key" UNIQUE CONSTRAINT, btree (email)\n' in psql(ours, "\\pset format aligned\n\\d users")
    assert "public|tickets|sequence|dlog\n" in psql(ours, r"\ds")


def test_sqlalchemy_reflects_a_schema(ours):
    found = reflected(ours)
    assert "'referred_table': 'users', 'referred_columns': ['id'], 'options': {'ondelete': 'CASCADE'}" in found
    assert "'column_names': ['day', 'price'], 'column_sorting': {'day': ('desc',)}" in found


def test_a_transaction_sees_its_own_tables_in_the_catalog(node):
    question = "SELECT to_regclass('draft')::text, pg_get_serial_sequence('users', 'id')"
    with connect(node, autocommit=False) as own, connect(node) as other:
        own.execute("CREATE TABLE draft (a integer)")
        assert own.execute(question).fetchone() == ("draft", "public.users_id_seq")
        assert other.execute(question).fetchone()[0] is None
        own.rollback()


def test_pg_dump_names_the_schema_of_everything(ours):
    text = dump(ours)
    assert "SET DEFAULT nextval('public.users_id_seq'::regclass);" in text
    assert "FOREIGN KEY (user_id) REFERENCES public.users(id) ON DELETE CASCADE;" in text
    assert "COPY public.events (user_id, action) FROM stdin;\n1\tbuy\n2\t\\N\n" in text


def test_pg_dump_does_not_drop_encryption_unless_told_to(node, ours):
    def dump_with(*environment: str) -> subprocess.CompletedProcess:
        return subprocess.run(["env", *environment, "pg_dump", "-t", "secrets", ours], capture_output=True, text=True)

    with connect(node) as sql:
        sql.execute("CREATE TABLE secrets (id INT PRIMARY KEY) WITH (encryption = 'per-key')")
        for failed in (dump_with(), dump_with("PGAPPNAME=nightly")):
            assert failed.returncode == 1 and 'would lose the encryption of table "secrets"' in failed.stderr
        assert "CREATE TABLE public.secrets" in dump_with("PGOPTIONS=-c dlog.dump_without_settings=on").stdout
        sql.execute("DROP TABLE secrets")


@pytest.mark.full
def test_tools_see_what_they_see_in_postgresql(ours, theirs):
    psql(theirs, SCHEMA.read_text())
    assert reflected(ours) == reflected(theirs)
    described = "\\pset format aligned\n" + "".join(
        f"\\d{name}\n" for name in ["+ users", "+ orders", ' "Lines"', " tickets", " users_id_seq", " orders_by_day"]
    )
    assert psql(ours, described) == psql(theirs, described)
    for view, schema in [
        *((view, "table") for view in ["tables", "columns", "key_column_usage", "constraint_column_usage"]),
        ("sequences", "sequence"),
        ("referential_constraints", "constraint"),
    ]:
        question = f"SELECT * FROM information_schema.{view} WHERE {schema}_schema = 'public'"
        wanted = psql(theirs, question).replace(theirs.rpartition("/")[2], "dlog")
        assert sorted(psql(ours, question).splitlines()) == sorted(wanted.splitlines())


@pytest.mark.full
def test_postgresql_loads_a_dump(ours, theirs):
    def statements(text: str) -> list[str]:
        return [line for line in text.splitlines() if line and not re.match(r"--|\\(un)?restrict", line)]

    text = dump(ours)
    psql(theirs, text)
    assert statements(drivers.run(["env", "PGTZ=UTC", "pg_dump", "--no-owner", theirs])) == statements(text)


@pytest.mark.full
def test_postgres_fdw_reads_and_writes_topics(tmp_path, theirs):
    with Node(tmp_path) as node:
        ours = address(node.postgres_port, "dlog")
        psql(ours, SCHEMA.read_text())
        psql(theirs, f"""
            CREATE EXTENSION postgres_fdw;
            CREATE SERVER dlog FOREIGN DATA WRAPPER postgres_fdw
                OPTIONS (host '127.0.0.1', port '{node.postgres_port}', dbname 'dlog');
            CREATE USER MAPPING FOR ann SERVER dlog;
            IMPORT FOREIGN SCHEMA public FROM SERVER dlog INTO public;""")
        question = "SELECT email, sum(price) FROM users u JOIN orders o ON u.id = user_id WHERE age > 20 GROUP BY 1"
        assert re.search(r"Remote SQL: .*age > 20", psql(theirs, f"EXPLAIN VERBOSE {question}"))
        assert psql(theirs, question) == "email|sum\na@x|1.50\n(1 row)\n"
        # With random() a statement is not sent as a whole: its rows are changed one by one.
        psql(theirs, """
            INSERT INTO "Lines" SELECT 2, n, 'new' FROM generate_series(1, 5) n;
            UPDATE "Lines" SET "Text" = 'whole' WHERE n = 2;
            DELETE FROM "Lines" WHERE n = 1;
            UPDATE "Lines" SET "Text" = 'single' WHERE n IN (3, 4) AND random() < 2;
            DELETE FROM "Lines" WHERE n = 4 AND random() < 2;
            ANALYZE events;""")
        assert psql(ours, 'SELECT n, "Text" FROM "Lines" ORDER BY n') == "n|Text\n2|whole\n3|single\n5|new\n(3 rows)\n"
