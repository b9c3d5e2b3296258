"""Enums and domains."""

import asyncio
import subprocess

import confluent_kafka
import psycopg
import pytest
from dlog_command import dlog, dlog_at
from node import Node, answers, free_port
from postgresql import PostgreSql
from psycopg.types.enum import EnumInfo, register_enum
from sql_clients import connect
from sql_results import rows_of
from waiting import eventually

# In the scripts, each line is one statement.
ENUMS = """
CREATE TYPE mood AS ENUM ('low', 'ok', 'high', 'it''s, (odd)')
CREATE TYPE mood AS ENUM ('again')
DO 'BEGIN CREATE TYPE mood AS ENUM (''again''); EXCEPTION WHEN duplicate_object THEN null; END'
CREATE TYPE region AS ENUM ()
ALTER TYPE region ADD VALUE 'north'
CREATE TABLE days (id INT PRIMARY KEY, m mood NOT NULL DEFAULT 'ok'::public.mood, ms mood[], r region DEFAULT 'north')
CREATE INDEX by_mood ON days (m)
CREATE TABLE moods (m mood PRIMARY KEY, note TEXT CHECK (note IS NULL OR m <> 'low'::mood))
CREATE TABLE trail (m mood REFERENCES moods, n INT, UNIQUE (m, n))
INSERT INTO days VALUES (1, 'high', '{high,low}'), (2, 'low', ARRAY['ok']::mood[]), (3, DEFAULT, '{NULL}')
INSERT INTO days VALUES (4, 'bad')
INSERT INTO days VALUES (4, 'ok', '{bad}')
INSERT INTO moods VALUES ('low', 'no')
INSERT INTO moods SELECT unnest(enum_range(NULL::mood))
INSERT INTO trail VALUES ('high', 1), ('low', 1)
INSERT INTO trail VALUES ('high', 1)
SELECT * FROM days ORDER BY m
SELECT id FROM days WHERE m > 'low' ORDER BY m DESC
SELECT id FROM days WHERE m = 'high'
SELECT id FROM days WHERE m <> 'bad'
SELECT id FROM days WHERE m IN ('ok', 'low') AND m BETWEEN 'low' AND 'high' ORDER BY id
SELECT id FROM days WHERE m = ANY ('{ok,high}') OR 'ok' = ANY (ms) ORDER BY id
SELECT id FROM days WHERE ms @> '{low}'
SELECT id FROM days WHERE m::text < 'm' ORDER BY m::text
SELECT min(m), max(m), array_agg(m ORDER BY m), count(DISTINCT m) FROM days
SELECT greatest(m, 'ok'), coalesce(ms[1], 'low'), m || '!', to_jsonb(m), pg_typeof(m)::text FROM days ORDER BY id
SELECT m, count(*) FROM days JOIN trail USING (m) GROUP BY m ORDER BY m
SELECT 'low'::mood, 'low'::mood < 'high', enum_first(NULL::mood), enum_last(NULL::mood), enum_range(NULL::mood)
SELECT unnest(enum_range(NULL::mood)) ORDER BY 1 DESC
SELECT 'bad'::mood
SELECT 'low'::no_mood
CREATE TABLE copied AS SELECT m, ms FROM days
CREATE VIEW good AS SELECT id, m FROM days WHERE m >= 'ok'::mood
ALTER TYPE mood ADD VALUE 'ok'
ALTER TYPE mood ADD VALUE IF NOT EXISTS 'ok'
ALTER TYPE mood ADD VALUE 'fine' BEFORE 'nothing'
ALTER TYPE mood ADD VALUE 'fine' AFTER 'ok'
UPDATE days SET m = 'fine', ms = array_append(ms, 'fine') WHERE id = 2
INSERT INTO copied VALUES ('fine')
INSERT INTO moods VALUES ('fine')
SELECT * FROM good ORDER BY m
SELECT * FROM copied ORDER BY m
SELECT m FROM moods ORDER BY m
SELECT id FROM days WHERE m = 'high'
BEGIN
ALTER TYPE mood ADD VALUE 'lost'
ROLLBACK
SELECT 'lost'::mood
DROP TYPE mood
CREATE TABLE words (w TEXT)
INSERT INTO words VALUES ('north')
ALTER TABLE words ALTER w TYPE mood USING w::mood
ALTER TABLE words ALTER w TYPE region USING w::region
ALTER TYPE region RENAME TO area
SELECT w, pg_typeof(w)::text FROM words
CREATE SCHEMA app
CREATE TYPE app."Level" AS ENUM ('b', 'a')
CREATE TABLE app.levels (l app."Level" DEFAULT 'a')
INSERT INTO app.levels VALUES (DEFAULT), ('b'::app."Level")
SELECT * FROM app.levels ORDER BY l
CREATE FUNCTION better(m mood) RETURNS mood LANGUAGE sql RETURN greatest(m, 'ok')
SELECT better(m), better('low') FROM days ORDER BY id
COMMENT ON TYPE mood IS 'how it feels'
"""
DOMAINS = """
CREATE DOMAIN posint AS INT DEFAULT 1 CHECK (VALUE > 0)
CREATE DOMAIN code VARCHAR(3) NOT NULL CONSTRAINT known CHECK (VALUE::text = ANY (ARRAY['a', 'bb', 'long']::text[]))
CREATE DOMAIN ratio AS REAL
CREATE DOMAIN feeling AS mood CHECK (VALUE::text <> 'low')
CREATE DOMAIN broken AS INT CHECK (other > 0)
CREATE TABLE stock (id posint PRIMARY KEY, n posint, c code DEFAULT 'a', ns posint[], r ratio, f feeling)
INSERT INTO stock (id) VALUES (1)
INSERT INTO stock VALUES (2, NULL, 'bb', '{1,NULL,3}', 0.1, 'ok')
INSERT INTO stock (id) VALUES (0)
INSERT INTO stock (id, c) VALUES (3, NULL)
INSERT INTO stock (id, c) VALUES (3, 'x')
INSERT INTO stock (id, c) VALUES (3, 'long')
INSERT INTO stock (id, ns) VALUES (3, '{1,0}')
INSERT INTO stock (id, f) VALUES (3, 'low')
UPDATE stock SET n = n - 1 WHERE id = 1
INSERT INTO stock (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET n = -1
SELECT *, id + 1 FROM stock ORDER BY id
SELECT 5::posint, '7'::posint + 1, NULL::posint, '{1}'::posint[], id::posint FROM stock ORDER BY id
SELECT (id - 1)::posint FROM stock
SELECT NULL::code
CREATE DOMAIN remark AS TEXT
SELECT ARRAY[1, 2]::remark, 'a '::remark, 5::remark
DROP DOMAIN remark
ALTER TABLE stock DROP COLUMN ns
ALTER DOMAIN posint SET NOT NULL
ALTER DOMAIN posint ADD CONSTRAINT small CHECK (VALUE < 2)
ALTER DOMAIN posint ADD CONSTRAINT small CHECK (VALUE < 10)
ALTER DOMAIN posint SET DEFAULT 4
INSERT INTO stock (id) VALUES (10)
INSERT INTO stock (id) VALUES (9) RETURNING n
ALTER DOMAIN posint DROP CONSTRAINT small
INSERT INTO stock (id) VALUES (10)
ALTER TABLE stock ADD COLUMN other code
ALTER TABLE stock ADD COLUMN m posint, ADD COLUMN k INT DEFAULT 0
ALTER TABLE stock ALTER k TYPE posint
ALTER TABLE stock ALTER k TYPE posint USING k + 2
ALTER TABLE stock ALTER c TYPE text, ALTER c DROP DEFAULT
UPDATE stock SET k = 0
UPDATE stock SET c = NULL
ALTER TYPE mood ADD VALUE 'top'
UPDATE stock SET f = 'top'::feeling
SELECT * FROM stock ORDER BY id
DROP DOMAIN posint
"""
CATALOG = """
SELECT typname, typtype, typcategory, typlen, typnotnull, format_type(typbasetype, typtypmod), typdefault, \
format_type(typarray, NULL), pg_type_is_visible(oid), obj_description(oid, 'pg_type') FROM pg_type \
WHERE typtype IN ('e', 'd') AND oid > 16383 ORDER BY typname COLLATE "C"
SELECT enumlabel FROM pg_enum WHERE enumtypid = 'mood'::regtype ORDER BY enumsortorder
SELECT conname, contype FROM pg_constraint WHERE contypid = 'posint'::regtype
SELECT attname, format_type(atttypid, atttypmod), attnotnull, atthasdef FROM pg_attribute \
WHERE attrelid IN ('stock'::regclass, 'days'::regclass) AND attnum > 0 AND NOT attisdropped \
ORDER BY attrelid::regclass::text, attnum
SELECT column_name, data_type, udt_schema, udt_name, domain_name, column_default FROM information_schema.columns \
WHERE table_name IN ('days', 'stock', 'levels', 'good') ORDER BY table_name, ordinal_position
SELECT domain_name, data_type, character_maximum_length, domain_default FROM information_schema.domains \
WHERE domain_schema = 'public' ORDER BY 1
"""
DROPS = """
DROP TABLE trail, moods
DROP TYPE mood CASCADE
SELECT * FROM days ORDER BY id
SELECT * FROM good
SELECT 'ok'::feeling
SELECT better(NULL)
DROP DOMAIN IF EXISTS code, nothing
DROP TYPE nothing
DROP SCHEMA app CASCADE
"""


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path / "node", {"sql-columns-cpu-percent": "100"}) as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def outcome(connection: psycopg.Connection, statement: str):
    """Returns the SQLSTATE of an error, or else the column names and the rows."""
    result = connection.pgconn.exec_(statement.encode())
    if result.status == psycopg.pq.ExecStatus.FATAL_ERROR:
        return result.error_field(psycopg.pq.DiagnosticField.SQLSTATE).decode()
    return [result.fname(i) for i in range(result.nfields)], rows_of(result)


def differences(ours: psycopg.Connection, theirs: psycopg.Connection, script: str) -> list:
    both = [(line, outcome(ours, line), outcome(theirs, line)) for line in script.splitlines() if line]
    return [one for one in both if one[1] != one[2]]


def test_types_constrain_sql_and_produced_records(node, sql):
    sql.execute("""CREATE TYPE mood AS ENUM ('low', 'high'); CREATE DOMAIN posint AS INT CHECK (VALUE > 0);
                   CREATE TABLE keyed (id INT PRIMARY KEY, m mood, n posint) WITH (schema.validation = false);
                   CREATE TABLE log (id INT, m mood, n posint) WITH (schema.validation = false)""")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    tables = ("keyed", "log")
    for table in tables:
        assert outcome(sql, f"INSERT INTO {table} VALUES (1, 'ok', 1)") == "22P02"
        assert outcome(sql, f"INSERT INTO {table} VALUES (1, 'low', 0)") == "23514"
        sql.execute(f"INSERT INTO {table} VALUES (1, 'high', 1)")
        producer.produce(table, key=b"2", value=b'{"id":2,"m":"ok","n":2}')
        producer.produce(table, key=b"3", value=b'{"id":3,"m":"low","n":-3}')
    assert producer.flush() == 0
    query = "SELECT m, n, left(_error, 2) FROM {} ORDER BY m"
    for table in tables:
        assert sql.execute(query.format(table)).fetchall() == [("low", None, "n:"), ("high", 1, None), (None, 2, "m:")]
    sql.execute("ALTER TYPE mood ADD VALUE 'ok' BEFORE 'high'; ALTER DOMAIN posint DROP CONSTRAINT posint_check")
    for table in tables:
        assert sql.execute(query.format(table)).fetchall() == [("low", -3, None), ("ok", 2, None), ("high", 1, None)]


@pytest.mark.full
def test_statements_catalogs_and_dumps_equal_those_of_postgresql(node, sql, postgres_path, tmp_path):
    def copy(source: str, target: str) -> None:
        dump = subprocess.run(["pg_dump", "--no-owner", "-x", source], capture_output=True, text=True, check=True)
        restore = ["psql", "-Xq", "-v", "ON_ERROR_STOP=1", target]
        restored = subprocess.run(restore, input=dump.stdout, capture_output=True, text=True)
        assert restored.returncode == 0, restored.stderr

    server = PostgreSql(postgres_path, {"fsync": "off"})
    try:
        with server.connect() as oracle, Node(tmp_path / "second") as second:
            assert differences(sql, oracle, ENUMS + DOMAINS + CATALOG) == []
            oracle.execute("CREATE DATABASE restored")
            theirs = f"postgresql://ann@127.0.0.1:{server.port}/restored"
            copy(f"postgresql://ann@127.0.0.1:{node.postgres_port}/dlog", theirs)
            copy(theirs, f"postgresql://ann@127.0.0.1:{second.postgres_port}/dlog")
            rows = "SELECT * FROM days ORDER BY m\nSELECT * FROM stock ORDER BY id\nINSERT INTO stock (id) VALUES (0)"
            with connect(second) as twice:
                assert differences(twice, oracle, CATALOG + rows) == []
            assert differences(sql, oracle, DROPS) == []
    finally:
        server.close()


@pytest.mark.full
def test_parameters_and_copy_follow_a_change_of_the_type(node, sql):
    import asyncpg  # Only the set-up of --full installs it.

    async def with_asyncpg() -> list:
        connection = await asyncpg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", database="dlog")
        await connection.copy_records_to_table("t", records=[(9, "low", ["high"], 9)])
        rows = await connection.fetch("SELECT m, ms FROM t WHERE m = ANY ($1::mood[]) AND n = $2::posint", ["low"], 9)
        await connection.close()
        return [tuple(row) for row in rows]

    sql.execute("""CREATE TYPE mood AS ENUM ('low', 'high'); CREATE DOMAIN posint AS INT CHECK (VALUE > 0);
                   CREATE TABLE t (id INT PRIMARY KEY, m mood, ms mood[], n posint)""")
    for number, label in enumerate(["low", "new"]):
        sql.execute("INSERT INTO t VALUES (%s, %s, %s, 1)", [number, label, f"{{{label}}}"], prepare=True)
        found = sql.execute("SELECT ms FROM t WHERE m = %s::mood AND m < %s", [label, "high"], prepare=True)
        assert found.fetchall() == [(f"{{{label}}}",)]
        sql.execute("ALTER TYPE mood ADD VALUE IF NOT EXISTS 'new' BEFORE 'low'")
    assert sql.execute("SELECT %s::posint", ["50"], prepare=True).fetchall() == [(50,)]
    sql.execute("ALTER DOMAIN posint ADD CHECK (VALUE < 10)")
    with pytest.raises(psycopg.errors.CheckViolation):
        sql.execute("SELECT %s::posint", ["50"], prepare=True)
    for line, error in [("5\tbad\t{}\t1", psycopg.errors.InvalidTextRepresentation),
                        ("5\tlow\t{}\t0", psycopg.errors.CheckViolation)]:
        with pytest.raises(error), sql.cursor().copy("COPY t FROM STDIN") as copy:
            copy.write(line)
    assert asyncio.run(with_asyncpg()) == [("low", ["high"])]
    mood = EnumInfo.fetch(sql, "mood")
    register_enum(mood, sql)
    found = sql.execute("SELECT m, ms FROM t WHERE m = %b", [mood.enum.new], binary=True)
    assert found.fetchall() == [(mood.enum.new, [mood.enum.new])]


@pytest.mark.full
def test_column_files_and_live_views_have_enums(node, sql):
    query = "SELECT m, count(*), count(n) FROM events WHERE m > 'low' AND ms IS NOT NULL GROUP BY m ORDER BY m"

    def reads_only_files() -> bool:
        return "Records: 0" in str(sql.execute(f"EXPLAIN ANALYZE {query}").fetchall())

    sql.execute("""CREATE TYPE mood AS ENUM ('low', 'ok', 'high'); CREATE DOMAIN posint AS INT CHECK (VALUE > 0);
                   CREATE TABLE events (m mood, ms mood[], n posint) WITH (partitions = 1, columns = 'always');
                   CREATE INDEX ON events (m)""")
    sql.execute("""INSERT INTO events SELECT CASE WHEN i = 7 THEN 'ok' WHEN i < 1000 THEN 'high' ELSE 'low' END::mood,
                   CASE WHEN i < 1000 THEN '{ok}' END::mood[], 1 FROM range(130000) AS r(i)""")
    for change in ("SELECT 1", "ALTER TYPE mood ADD VALUE 'none' BEFORE 'low'"):
        sql.execute(change)
        eventually(reads_only_files, "files for all records")
        eventually(lambda: list((node.data / "sql-columns").glob("*.sorted")), "a sorted copy")
        assert sql.execute(query).fetchall() == [("ok", 1, 1), ("high", 999, 999)]
        assert sql.execute("SELECT _offset, ms FROM events WHERE m = 'ok'").fetchall() == [(7, "{ok}")]
    sql.execute("CREATE MATERIALIZED VIEW totals AS SELECT m, count(*) FROM events WHERE m > 'low'::mood GROUP BY m")
    eventually(lambda: sql.execute("FROM totals ORDER BY m").fetchall(), "the view", equals=[("ok", 1), ("high", 999)])
    assert outcome(sql, "ALTER TYPE mood ADD VALUE 'more'") == "0A000"


@pytest.mark.full
def test_a_stored_definition_is_not_trusted(node, sql):
    for name, definition in {"jsonb": "enum 'a'", "twice": "enum 'a', 'a'", "loop": "domain 'loop'",
                             "clause": "domain 'INT DEFAULT nextval(''s'')'",
                             "reader": "domain 'INT' CHECK 'c' '(SELECT true FROM secrets)'"}.items():
        dlog(node, "topic", "create", name, "--config", f"sql.object={definition}")
    assert outcome(sql, "SELECT '1'::jsonb")[1] == [["1"]]
    assert [outcome(sql, f"SELECT '1'::{name}") for name in ("twice", "loop", "reader")] == ["42704", "0A000", "0A000"]
    outcome(sql, "CREATE TABLE t (n clause)")
    assert outcome(sql, "SELECT count(*) FROM pg_attrdef")[1] == [["0"]]
    assert outcome(sql, "CREATE TYPE inet AS ENUM ('a')") == "42710"
    assert outcome(sql, "CREATE DOMAIN past AS TIMESTAMP CHECK (VALUE < now())") == "0A000"
    assert outcome(sql, "SELECT count(*) > 0 FROM pg_type")[1] == [["t"]]


@pytest.mark.full
def test_a_table_needs_no_privilege_on_its_types(tmp_path):
    def session(user: str) -> psycopg.Connection:
        return psycopg.connect(f"postgresql://{user}:pw-0123456789@127.0.0.1:{port}/dlog", autocommit=True)

    port = free_port()
    with Node(tmp_path / "node", {"postgres": f"sasl://127.0.0.1:{port}", "super-users": "User:root"}) as node:
        (tmp_path / "password").write_text("pw-0123456789")
        for user in ("root", "ann"):
            dlog_at(f"unix:{node.data}/dlog.sock", "user", "add", user, "--password-file", tmp_path / "password")
        eventually(lambda: answers(port), "the port is open")
        with session("root") as root:
            root.execute("""CREATE TYPE mood AS ENUM ('low'); CREATE TYPE secret AS ENUM ('pin');
                            CREATE DOMAIN posint AS INT CHECK (VALUE > 0);
                            CREATE TABLE t (m mood DEFAULT 'low'::mood, n posint)""")
            root.execute("GRANT SELECT, INSERT ON t TO ann")
        with session("ann") as ann:
            assert outcome(ann, "INSERT INTO t (n) VALUES (0)") == "23514"
            assert outcome(ann, "INSERT INTO t (n) VALUES (1) RETURNING *")[1] == [["low", "1"]]
            assert outcome(ann, "SELECT enumlabel FROM pg_enum")[1] == [["low"]]
            assert outcome(ann, "SELECT 'pin'::secret") == outcome(ann, "SELECT 'pin'::nothing")
            assert outcome(ann, "ALTER TYPE mood ADD VALUE 'x'") == outcome(ann, "DROP TYPE mood") == "42501"
