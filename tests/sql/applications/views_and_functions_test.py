"""Views follow renamed tables and columns, and SQL functions give PostgreSQL's results."""

import concurrent.futures
import pathlib
import subprocess
import tempfile

import psycopg
import pytest
from dlog_command import dlog
from node import Node, answers, free_port
from postgresql import PostgreSql
from sql_clients import connect
from sql_results import answer, rows_of
from waiting import eventually

# In these scripts, each line that is not indented starts a statement.
RENAMES = """
CREATE TABLE t (id INT PRIMARY KEY, a INT, b TEXT)
CREATE TABLE u (id INT, c INT)
INSERT INTO t VALUES (1, 10, 'x'), (2, 20, 'y')
INSERT INTO u VALUES (1, 20), (3, 7)
CREATE VIEW plain AS SELECT * FROM t
CREATE VIEW joined AS SELECT t.id, a, public.t.b, c FROM public.t JOIN u USING (id)
CREATE VIEW nested AS WITH t2 AS (SELECT 5 AS id) SELECT t2.id, (SELECT max(a) FROM t) AS max FROM t2
CREATE VIEW shadowed AS WITH t AS (SELECT a + 1 AS a FROM t) SELECT a FROM t
CREATE VIEW correlated AS SELECT id FROM u WHERE EXISTS (SELECT 1 FROM t x WHERE x.id < c AND c < 10)
CREATE VIEW natural_join AS SELECT count(*) FROM t NATURAL JOIN u
CREATE VIEW positional AS SELECT q FROM t AS x (p, q) WHERE b = 'y'
CREATE VIEW upper_view AS SELECT a + 1 AS next FROM plain
CREATE FUNCTION largest() RETURNS INT RETURN (SELECT max(a) FROM t)
CREATE VIEW everything AS SELECT (SELECT sum(a) FROM plain) AS v1, (SELECT max(b || a || c) FROM joined) AS v2,
    (SELECT id + max FROM nested) AS v3, (SELECT sum(a) FROM shadowed) AS v4, (SELECT sum(id) FROM correlated) AS v5,
    (SELECT count FROM natural_join) AS v6, (SELECT q FROM positional) AS v7, (SELECT sum(next) FROM upper_view) AS v8,
    largest()
SELECT * FROM everything
BEGIN
ALTER TABLE t RENAME TO t2
SELECT * FROM everything
ROLLBACK
SELECT * FROM everything
ALTER TABLE t RENAME TO t2
CREATE TABLE t (id INT, a INT, b TEXT)
SELECT * FROM everything
DROP TABLE t
ALTER TABLE t2 RENAME COLUMN a TO c
SELECT * FROM everything
ALTER TABLE t2 RENAME COLUMN b TO a
ALTER TABLE t2 RENAME COLUMN c TO b
SELECT * FROM everything
SELECT * FROM plain
ALTER VIEW plain RENAME COLUMN a TO amount
ALTER VIEW plain RENAME COLUMN a TO z
ALTER VIEW plain RENAME COLUMN b TO id
ALTER TABLE plain RENAME TO simple
SELECT * FROM simple
CREATE SCHEMA other
ALTER TABLE t2 SET SCHEMA other
ALTER TABLE other.t2 RENAME TO t3
ALTER FUNCTION largest SET SCHEMA other
ALTER SCHEMA other RENAME TO another
SELECT * FROM everything
DROP TABLE another.t3
DROP TABLE another.t3 CASCADE
SELECT count(*) FROM pg_views WHERE schemaname = 'public'
"""

FUNCTIONS = """
CREATE TABLE people (id INT PRIMARY KEY, name TEXT, boss INT)
INSERT INTO people VALUES (1, 'ann', NULL), (2, 'bob', 1), (3, 'cy', 1), (4, 'di', 3)
CREATE FUNCTION plus(integer, int4 DEFAULT 10) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT $1 + $2;'
CREATE FUNCTION plus(a int, b int, c int) RETURNS bigint RETURN a + plus.b + c
SELECT plus(1), plus(1, 2) * 3 AS three, plus(c => 1, a => 2, b => 3) AS named, plus('4', NULL) AS none
SELECT plus(count(*)::int, max(id)), public.plus(plus(1)) AS nested FROM people
SELECT plus()
SELECT * FROM plus(1)
CREATE FUNCTION plus(int, int DEFAULT 1) RETURNS int RETURN 1
CREATE OR REPLACE FUNCTION plus(int, int DEFAULT 1) RETURNS text RETURN 'x'
CREATE FUNCTION half(x double precision) RETURNS double precision RETURN x / 2
CREATE FUNCTION label(s varchar(2), n int = 1) RETURNS varchar(2) STRICT PARALLEL SAFE RETURN coalesce(s, '?') || n
SELECT half(3), label('long'), label(NULL) AS none, label('a', NULL) AS neither
CREATE FUNCTION field(doc jsonb, key text) RETURNS text LANGUAGE sql AS $$ SELECT doc -> 'a' ->> key $$
SELECT field('{"a": {"b": "c"}}', 'b')
CREATE FUNCTION name_of(wanted int) RETURNS text LANGUAGE sql STABLE AS $$ SELECT name FROM people WHERE id = wanted $$
SELECT name, name_of(boss), name_of(people.id + 1) AS next, name_of(2) AS fixed FROM people
SELECT name_of(max(id)), name_of((SELECT min(id) FROM people)) AS first FROM people
SELECT id FROM people WHERE name_of(boss) = 'ann'
WITH people AS (SELECT 1 AS id, 'wrong' AS name) SELECT name_of(id) FROM people
CREATE FUNCTION precedence(id int) RETURNS bigint LANGUAGE sql
    AS 'SELECT count(*) FROM people WHERE id > precedence.id'
CREATE FUNCTION aliased(n int) RETURNS int LANGUAGE sql
    AS 'SELECT id * 2 AS n FROM people WHERE id >= n ORDER BY n DESC'
CREATE FUNCTION total(int) RETURNS bigint LANGUAGE sql STRICT AS 'SELECT count(*) FROM people WHERE boss = $1'
SELECT id, precedence(id), aliased(id + 2), total(boss) FROM people
CREATE FUNCTION last_report(of int) RETURNS text LANGUAGE sql
    AS 'SELECT name_of(id) FROM people WHERE boss = $1 ORDER BY id DESC LIMIT 5'
SELECT id, last_report(id) FROM people
CREATE FUNCTION reports(of_boss int) RETURNS SETOF people LANGUAGE sql AS 'SELECT * FROM people WHERE boss = of_boss'
SELECT * FROM reports(1)
SELECT people.id, r.name FROM people, reports(people.id) r
SELECT p.id, reports.name FROM people p LEFT JOIN LATERAL reports(p.id) ON true
CREATE FUNCTION top(n int) RETURNS TABLE (id bigint, shout text) LANGUAGE sql
    AS 'SELECT id, upper(name) FROM people ORDER BY id DESC LIMIT n'
SELECT * FROM top(2) WITH ORDINALITY
CREATE FUNCTION upto(n int) RETURNS SETOF int LANGUAGE sql
    AS 'WITH RECURSIVE t (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t WHERE n < $1) SELECT n FROM t'
SELECT x FROM upto(3) x
SELECT * FROM upto(2)
SELECT id, upto(id) FROM people WHERE id < 3
CREATE FUNCTION both_of(who int, OUT called text, OUT int) LANGUAGE sql
    AS 'SELECT name, boss FROM people WHERE id = who'
SELECT * FROM both_of(2)
SELECT * FROM both_of(9)
SELECT (both_of(2)).called AS called
CREATE FUNCTION first_of(int) RETURNS int LANGUAGE sql AS 'SELECT generate_series($1, 9)'
CREATE FUNCTION summed(int) RETURNS bigint LANGUAGE sql AS 'SELECT sum($1)'
SELECT first_of(2), summed(3) FROM people
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELECT 1, 2'
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELECT nothing FROM people'
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELECT id FROM nowhere'
CREATE FUNCTION bad() RETURNS int LANGUAGE sql AS 'SELECT $1'
CREATE FUNCTION bad(nothing) RETURNS int RETURN 1
CREATE FUNCTION bad(a int = 1, b int) RETURNS int RETURN 1
CREATE FUNCTION bad() LANGUAGE sql AS 'SELECT 1'
UPDATE people SET name = label(name, plus(id)) WHERE id = plus(1, 1) RETURNING name
CREATE SCHEMA app
CREATE TYPE app.mood AS ENUM ('low', 'high')
CREATE TABLE app.things AS SELECT 7 AS n
SET search_path = app, public
CREATE FUNCTION things_over(int) RETURNS SETOF things LANGUAGE sql AS 'SELECT * FROM things WHERE n > $1'
CREATE FUNCTION better(m mood) RETURNS mood RETURN CASE WHEN m < 'high' THEN 'high' ELSE m END
RESET search_path
CREATE OR REPLACE FUNCTION app.things_over(int) RETURNS SETOF app.things LANGUAGE sql
    AS 'SELECT * FROM app.things WHERE n > $1'
CREATE FUNCTION app.z(x int) RETURNS int RETURN x + 1
CREATE FUNCTION app.a(x int) RETURNS int LANGUAGE sql AS 'SELECT app.z(a.x)'
SELECT things_over.n, app.better('low'), app.a(1) FROM app.things_over(1)
SELECT better('low')
COMMENT ON FUNCTION plus(integer, integer) IS 'it''s a sum'
SELECT proname, pronargs, pronargdefaults, provolatile, proisstrict, proretset, proparallel, prorettype::regtype,
    proargnames, proargmodes, prosrc, pg_function_is_visible(oid), obj_description(oid, 'pg_proc'), oid::regprocedure,
    pg_get_function_arguments(oid), pg_get_function_identity_arguments(oid), pg_get_function_result(oid)
    FROM pg_proc WHERE pronamespace IN ('public'::regnamespace, 'app'::regnamespace)
SELECT pg_get_functiondef('name_of'::regproc), pg_get_functiondef('plus(int, int)'::regprocedure) AS other
SELECT routine_name, data_type FROM information_schema.routines WHERE routine_schema IN ('public', 'app')
CREATE VIEW uses AS SELECT plus(id, 1) FROM people
SELECT * FROM uses
DROP FUNCTION plus
DROP FUNCTION plus(text)
DROP FUNCTION IF EXISTS plus(text), nothing
DROP FUNCTION plus(int, int)
BEGIN
DROP FUNCTION plus(int, int, int)
DROP FUNCTION plus(int, int) CASCADE
SELECT * FROM uses
ROLLBACK
ALTER FUNCTION half(float8) RENAME TO halved
SELECT halved(1), plus(1)
"""

ARGUMENTS = """
CREATE FUNCTION next_of(n int DEFAULT 1.5) RETURNS int RETURN n + 1
CREATE FUNCTION up_to(n bigint) RETURNS SETOF bigint LANGUAGE sql AS 'SELECT i FROM generate_series(1, n) i'
CREATE FUNCTION day_of(d date) RETURNS date RETURN d
CREATE FUNCTION first_in(a int[]) RETURNS int RETURN a[1]
CREATE FUNCTION negated(b boolean) RETURNS boolean RETURN NOT b
CREATE FUNCTION ignoring(n bigint) RETURNS int RETURN 5
SELECT ignoring(count(*)) FROM (VALUES (1), (2)) t
SELECT ignoring(nothing)
SELECT ignoring(NULL)
SELECT next_of(1.5)
SELECT next_of(x) FROM (VALUES (1.5::float8)) t (x)
SELECT * FROM up_to(1.5)
SELECT day_of(timestamp '2020-01-01 12:00')
SELECT first_in(ARRAY[1.5])
SELECT negated(2)
SELECT next_of() AS a, next_of(1.5::int) AS b, next_of('2') AS c, next_of(NULL) AS d, next_of(length('x')) AS e
SELECT day_of('2020-01-01'), first_in('{3}'), negated('f'), (SELECT count(*) FROM up_to(7 / 2)) AS n
"""

TYPES = """SELECT table_name, column_name, udt_name FROM information_schema.columns WHERE table_schema = 'public'
           AND table_name LIKE 'typed%' AND column_name = 'n' ORDER BY 1"""

REGCLASS = """
CREATE SCHEMA far
CREATE TABLE near (id INT)
CREATE TABLE far.away (id INT)
CREATE TABLE away (other INT)
SET search_path = far, public
CREATE VIEW public.named AS SELECT attname::text FROM pg_attribute
    WHERE attrelid IN ('near'::regclass, CAST('away' AS regclass)) AND attnum > 0 AND attrelid <> 'pg_class'::regclass
RESET search_path
SELECT * FROM named
ALTER TABLE near RENAME TO nearer
ALTER TABLE far.away RENAME TO off
CREATE TABLE near (other INT)
SELECT * FROM named
ALTER TABLE nearer SET SCHEMA far
SELECT * FROM named
"""

CALLS = """SELECT plus(1), plus(1, 2, 3), halved(3), label('a'), last_report(1), app.a(1), app.better('low'),
           (SELECT count(*) FROM reports(1)), (SELECT n FROM app.things_over(0)), (SELECT sum(plus) FROM uses)"""


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def outcome(connection: psycopg.Connection, statement: str):
    """Returns the SQLSTATE of an error, or else the command tag, the column names and the sorted rows."""
    result = connection.pgconn.exec_(statement.encode())
    if result.status == psycopg.pq.ExecStatus.FATAL_ERROR:
        return result.error_field(psycopg.pq.DiagnosticField.SQLSTATE).decode()
    return result.command_status, [result.fname(i) for i in range(result.nfields)], sorted(rows_of(result), key=repr)


def expect_same(script: str, ours: psycopg.Connection, theirs: psycopg.Connection) -> None:
    differences = []
    for statement in script.replace("\n    ", " ").strip().splitlines():
        if (got := outcome(ours, statement)) != (expected := outcome(theirs, statement)):
            message = ours.pgconn.get_error_message()
            differences.append(f"{statement}\n  DLog: {got} {message}\n  PostgreSQL: {expected}")
    assert not differences, "\n".join(differences)


@pytest.fixture
def peer():
    with tempfile.TemporaryDirectory() as folder:
        server = PostgreSql(pathlib.Path(folder) / "postgresql", {"fsync": "off"})
        yield server
        server.close()


def test_a_view_follows_the_old_table_of_a_swap(sql):
    sql.execute("""CREATE TABLE model AS SELECT 1 AS n; CREATE VIEW report AS SELECT model.n FROM model;
                   CREATE TABLE model_tmp AS SELECT 2 AS n""")
    sql.execute("ALTER TABLE model RENAME TO model_backup; ALTER TABLE model_tmp RENAME TO model")
    sql.execute("ALTER TABLE model_backup RENAME COLUMN n TO m")
    assert answer(sql, "SELECT n FROM report") == "1"
    sql.execute("DROP TABLE model_backup CASCADE")
    assert answer(sql, "SELECT n FROM report") == "error 42P01"


def test_a_prepared_call_uses_the_current_definition(sql):
    for factor in [2, 3]:
        sql.execute(f"CREATE OR REPLACE FUNCTION scaled(n int) RETURNS int RETURN n * {factor}")
        assert sql.execute("SELECT scaled(%s)", [5], prepare=True).fetchall() == [(5 * factor,)]


@pytest.mark.full
@pytest.mark.parametrize("script", [ARGUMENTS, REGCLASS], ids=["arguments", "regclass"])
def test_arguments_and_regclass_literals_agree_with_postgresql(sql, peer, script):
    with peer.connect() as theirs:
        expect_same(script, sql, theirs)


def test_a_built_in_name_does_not_silently_hide_one_on_the_path(sql):
    sql.execute("""CREATE SCHEMA own; CREATE FUNCTION own.add(a int, b int) RETURNS int RETURN a * b;
                   CREATE TYPE own.string AS ENUM ('z', 'a'); SET search_path = own""")
    assert answer(sql, "SELECT add(3, 4)") == answer(sql, "SELECT 'z'::string") == "error 42725"
    assert answer(sql, "SELECT own.add(3, 4), main.add(3, 4), 1::main.string") == "12|7|1"


@pytest.mark.full
def test_the_catalog_follows_a_changed_type_below_views(sql):
    sql.execute("""CREATE TABLE typed (id INT PRIMARY KEY, n INT); CREATE VIEW typed_1 AS SELECT n FROM typed;
                   CREATE VIEW typed_2 AS SELECT max(n) AS n FROM typed_1; CREATE VIEW typed_3 AS TABLE typed_2""")
    sql.execute("ALTER TABLE typed ALTER n TYPE bigint")
    assert [row[2] for row in sql.execute(TYPES)] == ["int8"] * 4
    sql.execute("CREATE OR REPLACE VIEW typed_1 AS SELECT n::float8 AS n FROM typed")
    assert [row[2] for row in sql.execute(TYPES)] == ["int8"] + ["float8"] * 3
    sql.execute("CREATE OR REPLACE VIEW typed_1 AS SELECT id FROM typed")
    assert [row[0] for row in sql.execute(TYPES)] == ["typed"]
    sql.execute("CREATE TYPE before AS ENUM ('a'); ALTER TABLE typed ALTER n TYPE before USING NULL")
    sql.execute("CREATE OR REPLACE VIEW typed_1 AS SELECT n FROM typed; ALTER TYPE before RENAME TO later")
    assert [row[2] for row in sql.execute(TYPES)] == ["later"] * 4


@pytest.mark.full
def test_renames_agree_with_postgresql(peer):
    with Node() as node, connect(node) as ours, peer.connect() as theirs:
        expect_same(RENAMES, ours, theirs)


@pytest.mark.full
def test_functions_agree_with_postgresql_and_survive_dumps_in_both_directions(peer):
    def run(program: str, port: int, database: str, *words: str, text: str | None = None) -> str:
        address = f"host=127.0.0.1 port={port} user=ann dbname={database}"
        ran = subprocess.run([program, *words, address], input=text, capture_output=True, text=True)
        assert ran.returncode == 0, ran.stderr
        return ran.stdout

    with Node() as node, connect(node) as ours, peer.connect() as theirs:
        expect_same(FUNCTIONS, ours, theirs)
        here, there = node.postgres_port, peer.port
        assert run("psql", here, "dlog", "-Xc", r"\df") == run("psql", there, "postgres", "-Xc", r"\df")
        ours.execute("CREATE DATABASE copy")
        theirs.execute("CREATE DATABASE copy")
        for source, name, target in [(here, "dlog", there), (there, "postgres", here)]:
            run("psql", target, "copy", "-Xqv", "ON_ERROR_STOP=1", text=run("pg_dump", source, name, "-O"))
            assert run("psql", target, "copy", "-XAtc", CALLS) == answer(theirs, CALLS) + "\n"


@pytest.mark.full
def test_what_cannot_be_right_is_rejected(sql):
    sql.execute("""CREATE TABLE source (id INT PRIMARY KEY, n INT); CREATE SEQUENCE counter;
                   INSERT INTO source VALUES (1, 1), (2, 2);
                   CREATE FUNCTION once(x bigint) RETURNS bigint RETURN x + 1;
                   CREATE FUNCTION square(x bigint) RETURNS bigint RETURN x * x;
                   CREATE FUNCTION dice() RETURNS float8 RETURN random();
                   CREATE FUNCTION n_of(x bigint) RETURNS int RETURN (SELECT n FROM source WHERE id = x)""")
    assert answer(sql, "SELECT once(nextval('counter')) FROM source ORDER BY 1") == "2;3"
    assert answer(sql, "SELECT count(DISTINCT dice()) FROM source") == "2"
    others = []
    for statement in [
        "SELECT square(nextval('counter'))",
        "SELECT square((dice() * 9)::int)",
        "SELECT n_of(nextval('counter')) FROM source",
        "SELECT n_of(row_number() OVER ()) FROM source",
        "CREATE FUNCTION f() RETURNS int RETURN (SELECT id FROM source ORDER BY random() LIMIT 1)",
        "CREATE OR REPLACE FUNCTION once(x bigint) RETURNS bigint RETURN once(x)",
        "CREATE FUNCTION once(x text) RETURNS bigint RETURN 1",
        "CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'DELETE FROM source RETURNING id'",
        "CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1; SELECT 2'",
        "CREATE FUNCTION f() RETURNS int SECURITY DEFINER RETURN 1",
        "CREATE FUNCTION f() RETURNS trigger AS $$ BEGIN RETURN NEW; END $$ LANGUAGE plpgsql",
        "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT 1; END",
        "CREATE PROCEDURE p() LANGUAGE sql AS 'SELECT 1'",
        "CREATE TRIGGER t BEFORE INSERT ON source EXECUTE FUNCTION f()",
        "SELECT dlog_argument(1, 'f', id > 0) FROM source",
        "DO $$ BEGIN NULL; END $$",
        "CREATE TABLE checked (n INT CHECK (once(n) > 0))",
        "CREATE MATERIALIZED VIEW live AS SELECT once(n) FROM source",
    ]:
        if answer(sql, statement) != "error 0A000":
            others.append(f"{statement}: {sql.pgconn.get_error_message()}")
    assert not others, "\n".join(others)
    assert answer(sql, "CREATE FUNCTION f() RETURNS bigint RETURN nextval('counter')") == "error 42501"
    assert answer(sql, "SELECT n_of(count(*)) FROM source").startswith("error")
    assert answer(sql, "CREATE FUNCTION lower(int) RETURNS int RETURN 1") == "error 42723"
    assert answer(sql, "SELECT " + "square(" * 40 + "n" + ")" * 40 + " FROM source") == "error 54001"
    # The limit holds although the binder goes on after an error, and does not outlast its statement.
    sql.execute("BEGIN; SAVEPOINT before")
    assert answer(sql, "SELECT " + "square(" * 20 + "n" + ")" * 20 + " FROM source") == "error 54001"
    sql.execute("ROLLBACK TO before; CREATE VIEW squared AS SELECT square(square(3)); ROLLBACK")
    # A body whose column is gone must not find one of its caller.
    sql.execute("ALTER TABLE source DROP COLUMN n")
    assert answer(sql, "SELECT n_of(1) FROM (SELECT 5 AS n) caller") == "error 42703"


@pytest.mark.full
def test_concurrent_swaps_under_one_view_do_not_conflict(node, sql):
    def swap(table: str) -> None:
        with connect(node) as own:
            with own.transaction():
                own.execute(f"CREATE TABLE {table}_tmp AS SELECT 1 AS n")
                own.execute(f"ALTER TABLE {table} RENAME TO {table}_backup")
                own.execute(f"ALTER TABLE {table}_tmp RENAME TO {table}")
            own.execute(f"DROP TABLE {table}_backup CASCADE")

    tables = ["north", "south", "east"]
    for table in tables:
        sql.execute(f"CREATE TABLE {table} AS SELECT 1 AS n")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for _ in range(5):
            sql.execute("CREATE VIEW compass AS SELECT north.n FROM north, south, east")
            list(pool.map(swap, tables))


@pytest.mark.full
def test_stored_sql_never_gains_the_privileges_of_another_user(tmp_path):
    port, password = free_port(), "pw-0123456789"
    (tmp_path / "password").write_text(password)
    with Node(tmp_path / "node", {"postgres": f"sasl://127.0.0.1:{port}"}) as node:
        for user in ["root", "ann", "eve"]:
            dlog(node, "user", "add", user, "--password-file", str(tmp_path / "password"))
        for user in ["ANONYMOUS", "root"]:
            dlog(node, "acl", "add", "--allow", user, "--operation", "all", "--cluster", "--topic", "*", "--group", "*")
        for user in ["ann", "eve"]:
            dlog(node, "acl", "add", "--allow", user, "--operation", "all", "--topic", "our_*")
        eventually(lambda: answers(port), "the port is open")

        def session(user: str) -> psycopg.Connection:
            """A session has only the privileges that its user had when it began."""
            return psycopg.connect(f"postgresql://{user}:{password}@127.0.0.1:{port}/dlog", autocommit=True)

        root, ann = session("root"), session("ann")
        root.execute("""CREATE TABLE secret AS SELECT 42 AS n; GRANT SELECT ON secret TO eve;
                        CREATE FUNCTION hidden() RETURNS int RETURN 1""")
        eve = session("eve")
        eve.execute("""CREATE TABLE our_table AS SELECT 1 AS m; CREATE VIEW our_view AS SELECT n FROM our_table, secret;
                       CREATE FUNCTION our_spy() RETURNS int RETURN (SELECT n FROM secret)""")
        assert answer(root, "SELECT our_spy(), n FROM our_view") == "42|42"
        assert answer(ann, "SELECT our_spy()") == "error 42501"
        assert answer(ann, "SELECT hidden()") == "error 42883"
        root.execute("GRANT EXECUTE ON FUNCTION hidden() TO ann")
        assert answer(session("ann"), "SELECT hidden()") == "1"
        ann.execute("ALTER TABLE our_table RENAME TO our_other")
        root.execute("""ALTER TABLE our_other RENAME TO our_second; ALTER TABLE our_second RENAME TO our_third;
                        CREATE FUNCTION our_spy(x int) RETURNS int RETURN x""")
        assert answer(eve, "SELECT our_spy(), n FROM our_view") == "42|42"
        root.execute("REVOKE SELECT ON secret FROM eve")
        assert answer(root, "SELECT n FROM our_view") == answer(root, "SELECT our_spy()") == "error 42501"
