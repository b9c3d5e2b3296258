"""Streams and tables: the manual's matrix of kinds and operations, the hints of its errors, and misfit counts."""

import itertools
import json
import os
import pathlib
import re
import subprocess
import urllib.request

import psycopg
import pytest
from dlog_command import dlog
from node import BINARY, Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually

PAGE = pathlib.Path(__file__).parents[3] / "docs/guides/sql/streams-and-tables.md"
UPDATES_DOCS = "DLOG_UPDATE_DOCS" in os.environ  # Tests run without these variables.
ROW = '1={"id":1,"n":1}'
KINDS = {
    "stream": "CREATE STREAM {} (id INT, n INT)",
    "compacted stream": "CREATE STREAM {} (id INT, n INT) WITH (cleanup.policy = 'compact')",
    "table without a key": "CREATE TABLE {} (id INT, n INT)",
    "table with a key": "CREATE TABLE {} (id INT PRIMARY KEY, n INT)",
    "table with `UNIQUE`": "CREATE TABLE {} (id INT PRIMARY KEY, n INT UNIQUE)",
}
# A record as KEY=VALUE, or a statement.
OPERATIONS = {
    "produce with a key that a row has": ROW,
    "produce without a key": '={"id":2}',
    "produce without a value": "1=",
    "produce a value of the wrong type": '2={"id":2,"n":"many"}',
    "produce a member without a column": '2={"id":2,"other":1}',
    "`INSERT`": "INSERT INTO {} VALUES (2, 2)",
    "`UPDATE`": "UPDATE {} SET n = 2",
    "`DELETE ... WHERE`": "DELETE FROM {} WHERE id = 1",
    "`TRUNCATE`": "TRUNCATE {}",
    "`SELECT ... FOR UPDATE`": "SELECT * FROM {} FOR UPDATE",
    "`ADD COLUMN`": "ALTER TABLE {} ADD m INT",
    "`ADD COLUMN` with a default": "ALTER TABLE {} ADD m INT DEFAULT 1",
    "widen a column": "ALTER TABLE {} ALTER n TYPE DOUBLE PRECISION",
    "`ALTER COLUMN ... USING`": "ALTER TABLE {} ALTER n TYPE BIGINT USING n * 2",
    "`SET (kind = 'table')`": "ALTER TABLE {} SET (kind = 'table')",
    "`SET (kind = 'stream')`": "ALTER TABLE {} SET (kind = 'stream')",
}
NAMES = (f"t{number}" for number in itertools.count())


@pytest.fixture(scope="module")
def node():
    with Node(settings={"sql-columns-cpu-percent": "100"}) as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def produce(node, topic: str, record: str, *words: str) -> str:
    """Returns the error, or an empty string."""
    key, value = record.split("=", 1)
    command = [BINARY, "produce", topic, "--bootstrap", node.bootstrap, "-K", "=", "--null-marker", "NULL", *words]
    ran = subprocess.run(command, input=f"{key or 'NULL'}={value or 'NULL'}\n", capture_output=True, text=True,
                         timeout=PATIENCE_S)  # fmt: skip
    assert ran.returncode in (0, 1), ran
    return ran.stderr if ran.returncode else ""


def outcome(node, sql, create: str, operation: str) -> str:
    table = next(NAMES)
    sql.execute(create.format(table))
    if produce(node, table, ROW):
        sql.execute(f"INSERT INTO {table} VALUES (1, 1)")
    if operation[0].isupper():
        try:
            sql.execute(operation.format(table))
        except psycopg.Error as error:
            assert error.sqlstate in ("0A000", "22023") or "needs a key" in str(error), error
            return "error"
        return "yes"
    if produce(node, table, operation):
        return "error"
    count, errors = sql.execute(f"SELECT count(*), count(_error) FROM {table}").fetchone()
    return ["deletes the row", "replaces the row", "adds a row"][count] + ", with a warning" * errors


def test_the_manual_has_the_outcome_of_each_operation_on_each_kind(node, sql):
    lines = [["", *KINDS], ["---"] * (len(KINDS) + 1)]
    for name, operation in OPERATIONS.items():
        lines.append([name, *(outcome(node, sql, create, operation) for create in KINDS.values())])
    matrix = "".join(f"| {' | '.join(line)} |\n" for line in lines)
    page = PAGE.read_text()
    wanted = re.sub(r"(<!-- matrix:begin.*?\n).*(<!-- matrix:end)", lambda m: f"{m[1]}\n{matrix}\n{m[2]}",
                    page, flags=re.S)
    if UPDATES_DOCS:
        PAGE.write_text(page := wanted)
    assert page == wanted, "run this test with DLOG_UPDATE_DOCS=1, and commit the page"


@pytest.mark.parametrize("statement", ["UPDATE {} SET n = 2", "DELETE FROM {} WHERE n = 0",
                                       "ALTER TABLE {} ADD m INT DEFAULT 1",
                                       "ALTER TABLE {} ALTER n TYPE BIGINT USING n * 2"])  # fmt: skip
def test_the_hint_for_a_stream_converts_it(node, sql, statement):
    stream = next(NAMES)
    dlog(node, "topic", "create", stream, "-c", "schema=id INT, n INT")
    assert produce(node, stream, ROW) == ""
    with pytest.raises(psycopg.errors.FeatureNotSupported) as rejected:
        sql.execute(statement.format(stream))
    sql.execute(rejected.value.diag.message_hint.split(": ")[1])
    sql.execute(statement.format(stream))
    assert produce(node, stream, ROW) == ""
    assert sql.execute(f"SELECT count(*) FROM {stream}").fetchone() == (2,)


@pytest.mark.parametrize("columns, record, column", [
    ("id INT PRIMARY KEY", '1={"id":1,"n":1}', "n"),
    ("id INT PRIMARY KEY, s STRUCT(a INT)", '1={"s":{"b":1}}', "s"),
    ("id INT PRIMARY KEY, n INT UNIQUE", ROW, "n_key"),
    ("id INT PRIMARY KEY, n INT UNIQUE", "1=", "n_key"),
    ("id INT PRIMARY KEY, n INT REFERENCES {0}", "1=", "n_fkey"),
    ("id INT PRIMARY KEY, n INT CHECK (sin(n) > 0)", ROW, "n_check"),
    ("id INT, n INT GENERATED ALWAYS AS (id + 1) STORED NOT NULL", ROW, "n"),
])  # fmt: skip
def test_the_setting_that_a_producers_error_names_lets_the_record_in(node, sql, columns, record, column):
    table = next(NAMES)
    sql.execute(f"CREATE TABLE {table} ({columns.format(table)})")
    error = produce(node, table, record)
    assert f"{column}: " in error
    dlog(node, "topic", "alter", table, "-c", re.search(r"set (schema[.\w]+=\w+)", error)[1])
    assert produce(node, table, record) == ""


def test_a_misplaced_key_is_told_its_partition_and_a_misspelled_member_its_name(node, sql):
    sql.execute("CREATE TABLE placed (id INT PRIMARY KEY, userId INT) WITH (partitions = 4)")
    errors = [produce(node, "placed", '1={"userid":5}', "--partition", str(number)) for number in range(4)]
    assert errors.count("") == 1
    assert all(f"partition {errors.index('')}," in error and "partitioner=murmur2_random" in error
               for error in errors if error)  # fmt: skip
    assert 'is stored as "userid"' in produce(node, "placed", '1={"userId":6}')
    assert "record key" in produce(node, "placed", '1={"id":2}')
    assert sql.execute("TABLE placed").fetchall() == [(1, 5)]


@pytest.mark.parametrize("settings", [["encryption=per-key"], ["cleanup.policy=compact"]])
def test_column_files_that_would_never_be_built_are_an_error(node, settings):
    options = [word for setting in ["schema=n INT", "columns=always", *settings] for word in ("-c", setting)]
    assert settings[0] in dlog(node, "topic", "create", next(NAMES), *options, code=1)


def test_a_statement_that_changes_no_row_leaves_a_table_as_it_was(node, sql):
    sql.execute("CREATE TABLE untouched (n INT)")
    assert produce(node, "untouched", 'ann={"n":1}') == ""
    before = dlog(node, "topic", "describe", "untouched")
    sql.execute("DELETE FROM untouched WHERE n < 0; SELECT * FROM untouched FOR UPDATE")
    assert dlog(node, "topic", "describe", "untouched") == before
    assert sql.execute("SELECT _key, _value FROM untouched").fetchall() == [("ann", '{"n":1}')]
    assert "reserved" in produce(node, "untouched", 'dlog-row:0:0={"n":2}')
    for statement in "(_key, n) VALUES ('dlog-row:0:0', 2)", """(_value) VALUES ('{"n":"many"}')""":
        with pytest.raises(psycopg.errors.CheckViolation):
            sql.execute(f"INSERT INTO untouched {statement}")


def test_a_row_id_does_not_pass_for_a_producers_key(node, sql):
    sql.execute("CREATE TABLE identified (n INT) WITH (partitions = 1)")
    assert produce(node, "identified", 'ann={"n":1}') == ""
    sql.execute("UPDATE identified SET n = 2")
    assert sql.execute("SELECT _row_id FROM identified").fetchall() == [("dlog-row:0:0",)]
    with pytest.raises(psycopg.errors.UndefinedColumn):
        sql.execute("SELECT _key FROM identified")
    keys = sql.execute("SELECT _key FROM dlog_records.identified ORDER BY _offset").fetchall()
    assert keys == [("ann",), ("dlog-row:0:0",)]


@pytest.mark.parametrize("column", ["_row_id", "_offset", "_partition"])
def test_a_column_that_hides_a_system_column_does_not_merge_the_rows_of_a_view(sql, column):
    table = next(NAMES)
    sql.execute(f"CREATE TABLE {table} ({column} INT, n INT) WITH (partitions = 3)")
    sql.execute(f"CREATE MATERIALIZED VIEW v{table} AS SELECT n FROM {table}")
    for change in "INSERT INTO {} VALUES (1, 1)", "INSERT INTO {} VALUES (1, 2)", "UPDATE {} SET n = n + 10":
        sql.execute(change.format(table))
        sql.execute(f"REFRESH MATERIALIZED VIEW v{table}")
        assert sorted(sql.execute(f"TABLE v{table}")) == sorted(sql.execute(f"SELECT n FROM {table}"))


@pytest.mark.parametrize("kind", ["TIMESTAMP", "TIMESTAMPTZ", "TIME", "TIMETZ"])
def test_a_produced_time_is_rounded_like_a_literal(node, sql, kind):
    table = next(NAMES)
    sql.execute(f"CREATE TABLE {table} (n INT, t {kind}, many {kind}[]) WITH (partitions = 1)")
    day, zone = "1969-12-31 " * ("STAMP" in kind), "+02" * kind.endswith("TZ")
    fractions = "1234564", "1234567", "0000005", "0000015", "9999995", "999999999", "12345650001"
    for n, fraction in enumerate(fractions):
        time = f"{day}23:59:59.{fraction}{zone}"
        assert produce(node, table, "=" + json.dumps({"n": n, "t": time, "many": [time]})) == ""
        literal = f"'{time}'::{kind}"
        compared = f"SELECT t::text, many[1]::text, {literal}::text FROM {table} WHERE n = {n}"
        assert len(set(sql.execute(compared).fetchone())) == 1, time


def test_a_rule_sees_the_rounded_time_and_an_interval_is_never_rounded(node, sql):
    sql.execute("CREATE TABLE early (t TIMESTAMP CHECK (t < '2027-01-01'), i INTERVAL)")
    assert produce(node, "early", '={"t":"2026-12-31 23:59:59.9999994","i":"00:00:01.1234560"}') == ""
    assert "early_t_check" in produce(node, "early", '={"t":"2026-12-31 23:59:59.9999996"}')
    assert "INTERVAL" in produce(node, "early", '={"i":"00:00:01.1234567"}')


def test_an_update_loses_no_value_that_violates_its_domain(node, sql):
    sql.execute("CREATE DOMAIN positive AS INT CHECK (VALUE > 0)")
    sql.execute("CREATE TABLE signs (id INT PRIMARY KEY, a positive, b positive) WITH (schema.validation = false)")
    assert produce(node, "signs", '1={"a":-1,"b":-2}') == ""
    with pytest.raises(psycopg.errors.DataException, match="without losing a value"):
        sql.execute("UPDATE signs SET a = 1")
    assert sql.execute("UPDATE signs SET a = 1, b = 2").rowcount == 1


@pytest.mark.parametrize("write", ["DELETE FROM {}", "UPDATE {} SET k = 0"])
def test_a_write_warns_of_the_misfits_that_its_condition_skips(node, sql, write):
    table, notices = next(NAMES), []
    sql.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY, k INT, n INT) WITH (schema.validation = false)")
    assert produce(node, table, '1={"n":"many"}') == ""
    sql.add_notice_handler(lambda notice: notices.append(notice.message_primary))
    assert sql.execute(write.format(table) + " WHERE n <> 5").rowcount == 0
    assert len(notices) == 1 and "do not fit" in notices[0]


def test_a_continuous_query_must_round_to_the_scale_of_its_target(sql):
    sql.execute("CREATE STREAM net (p NUMERIC(9,2)); CREATE STREAM gross (p NUMERIC(9,2))")
    create = "CREATE CONTINUOUS QUERY taxed INTO gross AS SELECT (p * 1.19){} AS p FROM net"
    with pytest.raises(psycopg.errors.DatatypeMismatch) as rejected:
        sql.execute(create.format(""))
    sql.execute(create.format("::" + rejected.value.diag.message_hint.split(" to ")[1].rstrip(".")))
    sql.execute("INSERT INTO net VALUES (1.11)")
    eventually(lambda: sql.execute("SELECT p::text FROM gross").fetchall(), equals=[("1.32",)])


def test_a_canonical_key_is_its_own_canonical_key(sql):
    sql.execute("CREATE TABLE spelled (id BYTEA PRIMARY KEY)")
    canonical, other = sql.execute(r"SELECT dlog_key('spelled', k) FROM unnest('{\\x0061,\\x61}'::text[]) AS k")
    assert (canonical, other) == ((r"\x0061",), ("a",))
    with pytest.raises(psycopg.errors.UndefinedTable):
        sql.execute("SELECT dlog_record_key('absent', '1')")


@pytest.mark.parametrize("change", ["SELECT 1", "UPDATE {} SET n = 2"])
def test_a_table_can_drop_its_last_column(sql, change):
    table = next(NAMES)
    sql.execute(f"CREATE TABLE {table} (n INT); INSERT INTO {table} VALUES (1); {change.format(table)}")
    sql.execute(f"ALTER TABLE {table} DROP n")
    sql.execute(f"ALTER TABLE {table} ADD n INT")
    assert sql.execute(f"TABLE {table}").fetchall() == [(None,)]


def test_the_kind_is_listed_and_survives_a_dump(node, sql):
    sql.execute("CREATE STREAM listed_stream (n INT); CREATE TABLE listed_table (n INT)")
    for listing in dlog(node, "topic", "list", "--long"), dlog(node, "sql", text="\\d\n"):
        assert re.findall(r"listed_(\w+)\W+(\w+)", listing) == [("stream", "stream"), ("table", "table")]
    options = sql.execute("SELECT reloptions FROM pg_class WHERE relname LIKE 'listed%' ORDER BY relname").fetchall()
    assert options == [(["kind=stream"],), (None,)]
    sql.execute("ALTER TABLE listed_table SET (schema.validation = false, schema.undeclared.members = 'keep')")
    url = f"postgresql://127.0.0.1:{node.postgres_port}/dlog"
    dump = subprocess.check_output(["pg_dump", "--schema-only", "--table=listed_table", url], text=True)
    sql.execute("DROP TABLE listed_table")
    sql.execute(re.search(r"CREATE TABLE .*?;", dump, re.S)[0])
    assert produce(node, "listed_table", '={"n":"x","more":1}') == ""


def test_misfits_are_counted_in_a_notice_a_views_status_and_over_http(node, sql):
    notices = []
    sql.add_notice_handler(lambda notice: notices.append((notice.message_primary.split()[0], notice.message_hint)))
    sql.execute("CREATE STREAM noisy (n INT) WITH (partitions = 1)")
    sql.execute("CREATE MATERIALIZED VIEW total AS SELECT sum(n) FROM noisy")
    dlog(node, "produce", "noisy", text='{"n":1}\n{"n":"x"}\nnot JSON\n{"N":2}\n' * 1000)
    eventually(lambda: json.loads(dlog(node, "view", "describe", "total", "--json"))["misfits"], equals=3000)
    request = urllib.request.Request(f"http://127.0.0.1:{node.http_port}/v1/sql", b"SELECT n FROM noisy LIMIT 5",
                                     {"Accept": "application/vnd.dlog.rows"})  # fmt: skip
    with urllib.request.urlopen(request) as response:
        assert "do not fit" in json.loads(response.readlines()[-1])["warning"]
    for source in "Records: 4000", "Column files: 1":
        eventually(lambda: sql.execute("EXPLAIN ANALYZE SELECT sum(n) FROM noisy").fetchall(),
                   until=lambda plan, source=source: source in str(plan))  # fmt: skip
        notices.clear()
        assert sql.execute("SELECT sum(n) FROM noisy").fetchone() == (1000,)
        [(count, hint)] = notices
        assert count == "3000" and len(sql.execute(hint.split(": ")[1]).fetchall()) == 3000
        sql.execute("ALTER STREAM noisy SET (columns = 'always')")


@pytest.mark.parametrize("fitting_count", [3, 40_000], ids=["unmerged", "merged"])
def test_each_way_to_read_a_table_warns_of_its_misfits(node, sql, fitting_count):
    notices, table = [], next(NAMES)
    sql.add_notice_handler(lambda notice: notices.append(notice.message_primary.split()[0]))
    sql.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY, n INT, k INT, v vector(1)) "
                "WITH (schema.validation = false)")
    sql.execute(f"CREATE INDEX ON {table} (k); CREATE INDEX ON {table} USING hnsw (v vector_l2_ops)")
    sql.execute(f"CREATE MATERIALIZED VIEW v{table} AS SELECT sum(n) FROM {table}")
    for key in -1, -2:
        assert produce(node, table, f'{key}={{"n":"many","k":{key},"v":[{key}]}}') == ""
        eventually(lambda: json.loads(dlog(node, "view", "describe", f"v{table}", "--json"))["misfits"], equals=-key)
    sql.execute(f"INSERT INTO {table} SELECT i, i, i FROM generate_series(1, {fitting_count}) AS i")
    sql.execute(f"ALTER TABLE {table} SET (schema.validation = true)")
    for rest, wanted in {
        "sum(n) FROM {}": ["2"], "n FROM {} WHERE n + 1 < 0": ["2"], "n FROM {} WHERE id = -1": ["1"],
        "n FROM {} WHERE id IN (-1, -2, 1)": ["2"], "n FROM {} ORDER BY k LIMIT 3": ["2"],
        "n FROM {} WHERE k < 0": ["2"], "n FROM {} ORDER BY v <-> '[0]' LIMIT 2": ["2"],
        "n FROM {} WHERE id = 1": [], "count(*) FROM {}": [], "n, _error FROM {} WHERE id = -1": [],
    }.items():  # fmt: skip
        def warnings(rest=rest):
            notices.clear()
            sql.execute("SELECT " + rest.format(table))
            return notices

        # Until an index is built, a lookup scans the table.
        eventually(warnings, equals=wanted)
    sql.execute(f"ALTER TABLE {table} SET (schema.validation = false)")
    for change, wanted in ("UPDATE {} SET k = n WHERE id = -1", ["1"]), ("DELETE FROM {} WHERE n IS NULL", ["2"]):
        notices.clear()
        sql.execute(change.format(table))
        assert notices == wanted, change
    assert warnings("sum(n) FROM {}") == []
