"""A change of a definition through Kafka's settings, or through ALTER TABLE ... SET, passes the checks of DDL."""

import itertools

import confluent_kafka
import psycopg
import pytest
from confluent_kafka import admin
from dlog_command import dlog
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S

NAMES = (f"d{number}" for number in itertools.count())
COLUMNS = {"id": "INTEGER PRIMARY KEY", "n": "INTEGER", "word": "TEXT"}
ROWS = {"none": "", "clean": "(1, 1, '1'), (2, 2, '22')", "dirty": "(1, -1, 'one'), (2, -1, NULL), (3, 99999, 'three')"}
DEPENDENTS = {"none": "", "view": "CREATE VIEW v{0} AS SELECT n FROM {0}",
              "materialized": "CREATE MATERIALIZED VIEW v{0} AS SELECT max(n) AS n FROM {0}"}  # fmt: skip


def schema(**changed) -> dict:
    return {"schema": ", ".join(f"{name} {kind}" for name, kind in (COLUMNS | changed).items() if kind)}


# An action of ALTER TABLE, and the settings that make the same change.
CHANGES = {
    "ADD more INT": schema(more="INTEGER"),
    "ADD more INT NOT NULL": schema(more="INTEGER NOT NULL"),
    "ADD more NOSUCH": schema(more="NOSUCH"),
    "ADD more INT GENERATED ALWAYS AS (absent) VIRTUAL": schema(more="INT GENERATED ALWAYS AS (absent) VIRTUAL"),
    "DROP n": schema(n=None),
    "DROP id": schema(id=None) | {"kind": "stream", "model": "log"},
    "ALTER n TYPE BIGINT": schema(n="BIGINT"),
    "ALTER n TYPE SMALLINT": schema(n="SMALLINT"),
    "ALTER word TYPE VARCHAR(3)": schema(word="VARCHAR(3)"),
    "ALTER word TYPE INT USING word::INT": schema(word="INTEGER"),
    "ALTER word SET NOT NULL": schema(word="TEXT NOT NULL"),
    "ALTER n SET DEFAULT (SELECT 1)": schema(n="INTEGER DEFAULT (SELECT 1)"),
    "ADD CONSTRAINT c{0} CHECK (n > 0)": {"constraints": "c{0} CHECK (n > 0)"},
    "ADD CONSTRAINT c{0} CHECK (absent > 0)": {"constraints": "c{0} CHECK (absent > 0)"},
    "ADD CONSTRAINT c{0} UNIQUE (n)": {"constraints": "c{0} UNIQUE (n)"},
    "ADD CONSTRAINT c{0} UNIQUE (absent)": {"constraints": "c{0} UNIQUE (absent)"},
}


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


@pytest.fixture(scope="module")
def sql(node):
    with connect(node) as connection:
        yield connection


@pytest.fixture(scope="module")
def alter(node):
    """Returns a function that calls IncrementalAlterConfigs, and returns its error or an empty string."""
    client = admin.AdminClient({"bootstrap.servers": node.bootstrap})

    def run(topic: str, settings: dict) -> str:
        entries = [admin.ConfigEntry(name, value.format(topic), incremental_operation=admin.AlterConfigOpType.SET)
                   for name, value in settings.items()]  # fmt: skip
        (done,) = client.incremental_alter_configs([admin.ConfigResource("topic", topic, incremental_configs=entries)]
                                                   ).values()  # fmt: skip
        return str(done.exception(PATIENCE_S) or "")

    return run


def error_of(sql, statement: str) -> str:
    try:
        sql.execute(statement)
    except psycopg.Error as error:
        return str(error)
    return ""


def create(sql, rows: str, dependent: str) -> str:
    table = next(NAMES)
    sql.execute(f"CREATE TABLE {table} ({schema()['schema']})")
    if rows:
        sql.execute(f"INSERT INTO {table} VALUES {rows}")
    if dependent:
        sql.execute(dependent.format(table))
    return table


@pytest.mark.parametrize("action", CHANGES)
def test_settings_give_the_result_of_the_same_ddl(sql, alter, action):
    for rows, dependent in [*itertools.product(ROWS, ["none"]), ("clean", "view"), ("clean", "materialized")]:
        by_ddl, by_settings = (create(sql, ROWS[rows], DEPENDENTS[dependent]) for _ in range(2))
        errors = error_of(sql, f"ALTER TABLE {by_ddl} {action.format(by_ddl)}"), alter(by_settings, CHANGES[action])
        assert bool(errors[0]) == bool(errors[1]), (rows, dependent, errors)
        wanted, found = (sql.execute(f"SELECT * FROM {one} ORDER BY 1").fetchall() for one in (by_ddl, by_settings))
        assert found == wanted, (rows, dependent)


# The rest of a CREATE statement after the relation's name, and the settings that make the same definition.
DEFINITIONS = {
    "(n INT DEFAULT 5)": {"schema": "n INT DEFAULT 5"},
    "(n SMALLINT DEFAULT 99999)": {"schema": "n SMALLINT DEFAULT 99999"},
    "(n INT DEFAULT nextval('absent'))": {"schema": "n INT DEFAULT nextval('absent')"},
    "(n NOSUCH)": {"schema": "n NOSUCH"},
    "(n NOSUCH[])": {"schema": "n NOSUCH[]"},
    "(n INT DEFAULT (SELECT 1))": {"schema": "n INT DEFAULT (SELECT 1)"},
    "(n INT, g INT GENERATED ALWAYS AS (m) VIRTUAL)": {"schema": "n INT, g INT GENERATED ALWAYS AS (m) VIRTUAL"},
    "(n INT, g INT GENERATED ALWAYS AS (n) VIRTUAL)": {"schema": "n INT, g INT GENERATED ALWAYS AS (n) VIRTUAL"},
    "(n INT, CHECK (n > 0))": {"schema": "n INT", "constraints": "c CHECK (n > 0)"},
    "(n INT, CHECK (m > 0))": {"schema": "n INT", "constraints": "c CHECK (m > 0)"},
    "(n INT); CREATE INDEX ON {0} (n)": {"schema": "n INT", "indexes": "i{0} btree (n)"},
    "(n INT); CREATE INDEX ON {0} (m)": {"schema": "n INT", "indexes": "i{0} btree (m)"},
    "(n TEXT); CREATE INDEX ON {0} USING fulltext (n)": {"schema": "n TEXT", "indexes": "i{0} fulltext (n)"},
    "AS SELECT 1 AS n": {"view": "SELECT 1 AS n"},
    "AS SELEC 1": {"view": "SELEC 1"},
    "AS SELECT m": {"view": "SELECT m"},
    "AS FROM absent": {"view": "FROM absent"},
}


@pytest.mark.parametrize("definition", DEFINITIONS)
def test_a_new_topic_passes_the_checks_of_the_same_ddl(node, sql, alter, definition):
    by_ddl, by_creation, by_change = (next(NAMES) for _ in range(3))
    settings = DEFINITIONS[definition]
    kind = "VIEW" if "view" in settings else "STREAM"
    is_rejected = bool(error_of(sql, f"CREATE {kind} {by_ddl} {definition.format(by_ddl)}"))
    options = [f"--config={name}={value.format(by_creation)}" for name, value in settings.items()]
    dlog(node, "topic", "create", by_creation, *options, code=int(is_rejected))
    assert (by_creation in dlog(node, "topic", "list").split()) != is_rejected
    dlog(node, "topic", "create", by_change)
    assert bool(alter(by_change, settings)) == is_rejected


def test_a_definition_that_involves_other_topics_needs_sql(node, sql, alter):
    sql.execute("CREATE TABLE referenced (id INT PRIMARY KEY); CREATE SEQUENCE counter; CREATE TYPE hue AS ENUM ('a')")
    for constraint in "c UNIQUE (n)", "c FOREIGN KEY (n) REFERENCES referenced (id)":
        options = ("-c", "schema=n INT", "-c", f"constraints={constraint}")
        assert "Use CREATE TABLE" in dlog(node, "topic", "create", next(NAMES), *options, code=1)
        for rest in "(n INT) WITH (constraints = '{}')", "WITH (constraints = '{}') AS SELECT 1 AS n":
            assert "in the statement" in error_of(sql, f"CREATE TABLE {next(NAMES)} {rest.format(constraint)}")
    for column in "n INT UNIQUE", "n VARCHAR(3) CHECK (n > '')", "n INT REFERENCES referenced":
        assert "setting constraints" in dlog(node, "topic", "create", next(NAMES), "-c", f"schema={column}", code=1)
    for column in "h hue", "h hue[]", "h STRUCT(a hue)":
        assert "Use CREATE TABLE" in dlog(node, "topic", "create", next(NAMES), "-c", f"schema={column}", code=1)
    sql.execute("CREATE TYPE zone AS ENUM ('a')")
    dlog(node, "topic", "create", next(NAMES), "-c", "schema=hue TIMESTAMP WITH TIME ZONE, s STRUCT(hue INT)")
    sql.execute(f"CREATE TABLE {next(NAMES)} (n INT UNIQUE REFERENCES referenced, h hue, all_hues hue[])")
    assert "ALTER SEQUENCE" in alter("counter", {"sequence": "INCREMENT BY 5"})
    assert "ALTER TYPE" in alter("hue", {"sql.object": "enum 'b'"})
    sql.execute("ALTER SEQUENCE counter INCREMENT BY 5; ALTER TYPE hue ADD VALUE 'b'")


def test_a_definition_that_is_too_long_for_a_setting_names_the_limit(sql):
    columns = ", ".join(f"{'c' * 50}{number} INT" for number in range(1000))
    assert "at most 32767" in error_of(sql, f"CREATE TABLE {next(NAMES)} ({columns})")


def test_a_unique_key_from_a_setting_is_enforced(sql, alter):
    table = create(sql, ROWS["clean"], "")
    assert alter(table, {"constraints": "c{0} UNIQUE (n)"}) == ""
    assert "duplicate key" in error_of(sql, f"INSERT INTO {table} VALUES (3, 1, '')")


def test_a_setting_cannot_change_one_end_of_a_foreign_key(sql, alter):
    sql.execute("CREATE TABLE parent (id INT PRIMARY KEY); CREATE TABLE child (id INT REFERENCES parent)")
    for table in ("parent", "child"):
        assert "DROP CONSTRAINT" in alter(table, {"constraints": ""})
        assert "DROP CONSTRAINT" in error_of(sql, f"ALTER TABLE {table} SET (constraints = '')")
    sql.execute("ALTER TABLE child DROP CONSTRAINT child_id_fkey; INSERT INTO child VALUES (1)")


def test_a_setting_cannot_give_a_table_another_key(sql, alter):
    sql.execute("CREATE TABLE keyless (id INT); INSERT INTO keyless VALUES (1)")
    assert "ADD PRIMARY KEY" in alter("keyless", {"schema": "id INT PRIMARY KEY", "cleanup.policy": "compact"})
    sql.execute("ALTER TABLE keyless ADD PRIMARY KEY (id)")
    assert "PRIMARY KEY" in alter("keyless", {"schema": "id INT, other INT PRIMARY KEY"})
    assert sql.execute("SELECT * FROM keyless").fetchall() == [(1,)]


def test_a_setting_checks_the_rows_of_another_generation_expression(sql, alter):
    columns = "id INT PRIMARY KEY, g INT GENERATED ALWAYS AS ({}) VIRTUAL"
    sql.execute(f"CREATE TABLE made ({columns.format('id')}, CHECK (g > 0)); INSERT INTO made VALUES (1)")
    assert "violated" in alter("made", {"schema": columns.format("-id")})
    assert alter("made", {"schema": columns.format("id * 2")}) == ""


def test_a_setting_neither_hides_rows_nor_shows_dropped_values(sql, alter):
    sql.execute("CREATE STREAM unkeyed (n INT); INSERT INTO unkeyed VALUES (1)")
    keyed = {"schema": "n INT PRIMARY KEY", "kind": "table", "cleanup.policy": "compact"}
    assert "records without a key" in alter("unkeyed", keyed)
    table = create(sql, ROWS["clean"], "")
    assert alter(table, schema(n=None)) == ""
    sql.execute(f"ALTER TABLE {table} ADD n INT")
    assert sql.execute(f"SELECT word, n FROM {table} ORDER BY id").fetchall() == [("1", None), ("22", None)]


def test_a_setting_keeps_the_other_rules_of_ddl(sql, alter):
    table = create(sql, ROWS["clean"], "CREATE VIEW v{0} AS FROM {0}; CREATE VIEW over_v AS FROM v{0}")
    assert "reads it" in alter(f"v{table}", {"view": ""})
    assert "ADD COLUMN" in alter(table, schema(more="INT DEFAULT 5"))
    assert "at most 1600" in alter(table, schema(**{f"c{number}": "INT" for number in range(1600)}))
    assert "already exists" in alter(table, {"indexes": "over_v btree (n)"})
    sql.execute("CREATE DOMAIN positive AS INT CHECK (VALUE > 0); CREATE TABLE typed (n positive)")
    assert "ALTER DOMAIN" in alter("typed", {"schema": "n INTEGER"})


def test_the_keys_of_a_former_stream_never_replace_rows(node, sql, alter):
    dlog(node, "topic", "create", "former", "-c", "schema=n INT", "--partitions", "1")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "former"})
    producer.init_transactions(PATIENCE_S)
    dlog(node, "produce", "former", text='{"n":1}\n')
    producer.begin_transaction()
    producer.produce("former", key="dlog-row:0:0", value='{"n":2}')
    assert producer.flush(PATIENCE_S) == 0
    assert "could not serialize" in error_of(sql, "ALTER STREAM former SET (kind = 'table')")
    producer.commit_transaction(PATIENCE_S)
    assert alter("former", {"kind": "table", "retention.ms": "-1"}) == ""
    assert "row ids" in alter("former", {"model": "table"})
    assert "dlog-row:" in error_of(sql, "UPDATE former SET n = 3")
    assert sql.execute("SELECT n FROM former ORDER BY n").fetchall() == [(1,), (2,)]


@pytest.mark.parametrize(("kind", "fitting", "misfit"), [
    ("DOUBLE PRECISION", "1e+308", "1e999"), ("DOUBLE PRECISION", "-Infinity", "1e-999"), ("REAL", " 1e38", "1e39"),
    ("NUMERIC(5,2)", "1.2300", "1.234"),
    ("TIMESTAMP(1)", "2020-01-01 00:00:00.500", "2020-01-01 00:00:00.55"), ("TIME(0)", "10:00:00.0", "10:00:00.5"),
    ("TIMESTAMPTZ(3)", "2020-01-01T00:00:00.123Z", "2020-01-01T00:00:00.1234+01"),
])  # fmt: skip
def test_a_string_must_be_within_the_range_and_precision_of_its_type(node, sql, kind, fitting, misfit):
    table = next(NAMES)
    sql.execute(f"CREATE TABLE {table} (v {kind})")
    dlog(node, "produce", table, text=f'{{"v":"{fitting}"}}\n')
    assert "is not a valid" in dlog(node, "produce", table, text=f'{{"v":"{misfit}"}}\n', code=1)


def test_a_table_rejects_bytes_that_look_hexadecimal(node, sql):
    sql.execute("CREATE TABLE blobs (k BYTEA PRIMARY KEY, v BYTEA)")
    produce = ("produce", "blobs", "--key-separator", "|")
    assert "escape each one" in dlog(node, *produce, text=r'a|{"v":"\\x00ff"}' + "\n", code=1)
    dlog(node, *produce, text=r'\x00ff|{"k":"\\x00ff","v":"\\x00\\xFF"}' + "\n")
    assert sql.execute("FROM blobs").fetchall() == [(b"\0ff", b"\0\xff")]
    sql.execute("UPDATE blobs SET v = k")
    dlog(node, *produce, text=dlog(node, "consume", "blobs", "--format", "%k|%v\n"))
    assert sql.execute("FROM blobs").fetchall() == [(b"\0ff", b"\0ff")]


@pytest.mark.parametrize(("columns", "value"), [
    ("v FLOAT8[]", '["1e999"]'), ("v REAL[]", "[1e39]"), ("v STRUCT(f REAL)", '{"f":"1e-60"}'),
    ("v NUMERIC(5,2)", "1.234"), ("v NUMERIC(5,2)[]", '["1e-3"]'),
    ("n INT, v INT GENERATED ALWAYS AS (1 / n) VIRTUAL", 'null,"n":0'),
])  # fmt: skip
def test_the_reader_of_a_stream_is_told_of_each_lost_value(node, sql, columns, value):
    stream = next(NAMES)
    sql.execute(f"CREATE STREAM {stream} ({columns})")
    dlog(node, "produce", stream, text=f'{{"v":{value}}}\n')
    with connect(node) as reader:
        warnings = []
        reader.add_notice_handler(lambda notice: warnings.append(notice.message_primary))
        assert reader.execute(f"SELECT v FROM {stream}").fetchall() == [(None,)]
    assert [warning[:8] for warning in warnings] == ["1 record"]


def test_a_format_cannot_make_rows_unreadable(sql, alter):
    table = create(sql, ROWS["clean"], "")
    formats = [{"format": "debezium"}, {"key.format": '{{"id":0}}'}]
    assert all("TRUNCATE" in alter(table, settings) for settings in formats)
    sql.execute(f"TRUNCATE {table}")
    assert not any(alter(table, settings) for settings in formats)


def test_the_records_of_a_connector_are_checked_with_their_formats(node, sql, alter):
    dlog(node, "topic", "create", "events", "--partitions", "1", "-c", "cleanup.policy=compact")
    produce = ("produce", "events", "--key-separator", "|")
    dlog(node, *produce, text='{"id":1}|{"op":"c","after":{"at":1000}}\n')
    keyed = {"schema": "id INT PRIMARY KEY, at TIMESTAMP", "format": "debezium"}
    assert "debezium.time.unit" in alter("events", keyed)
    assert alter("events", keyed | {"debezium.time.unit": "ms"}) == ""
    assert "TRUNCATE" in alter("events", {"debezium.time.unit": "unknown"})
    assert sql.execute("SELECT id, at::text FROM events").fetchall() == [(1, "1970-01-01 00:00:01")]


def test_a_key_is_declared_only_over_records_that_are_valid_rows(node, sql, alter):
    dlog(node, "topic", "create", "mixed", "--partitions", "3", "-c", "cleanup.policy=compact")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    for number in range(20):
        producer.produce("mixed", key=str(number), value='{"n":0.5}')
    assert producer.flush(PATIENCE_S) == 0
    keyed = {"schema": "id INT PRIMARY KEY, n REAL"}
    assert "dlog topic repartition" in alter("mixed", keyed)
    dlog(node, "topic", "repartition", "mixed", "sorted", "--partitions", "3")
    assert "schema.validation=false" in alter("sorted", {"schema": "id INT PRIMARY KEY, n INT"})
    assert alter("sorted", keyed) == ""
    assert sql.execute("SELECT count(id), sum(n) FROM sorted").fetchall() == [(20, 10)]


@pytest.mark.filterwarnings("ignore:alter_configs has been deprecated")
def test_a_request_that_replaces_all_settings_does_not_drop_a_definition_by_omission(node, sql):
    sql.execute("CREATE TABLE omitted (n INT CHECK (n > 0))")
    client = admin.AdminClient({"bootstrap.servers": node.bootstrap})
    (done,) = client.alter_configs([admin.ConfigResource("topic", "omitted", {"max.message.bytes": "9999"})]).values()
    assert "IncrementalAlterConfigs" in str(done.exception(PATIENCE_S))


@pytest.mark.parametrize(("value", "remedy", "options", "unwrapped"), [
    ('{"schema":{"type":"struct"},"payload":{"n":1}}', "schemas.enable=false", "", '{"n":1}'),
    ('{"before":null,"after":{"n":1},"op":"c"}', "format=debezium", "WITH (format = 'debezium')", None),
])  # fmt: skip
def test_an_envelope_is_not_taken_for_an_empty_row(node, sql, value, remedy, options, unwrapped):
    table, stream, remedied = next(NAMES), next(NAMES), next(NAMES)
    sql.execute(f"CREATE TABLE {table} (n INT) WITH (schema.undeclared.members = 'keep')")
    assert remedy in dlog(node, "produce", table, text=value + "\n", code=1)
    sql.execute(f"CREATE STREAM {stream} (n INT)")
    dlog(node, "produce", stream, text=value + "\n")
    assert remedy in sql.execute(f"SELECT _error FROM {stream}").fetchone()[0]
    sql.execute(f"CREATE TABLE {remedied} (id INT PRIMARY KEY, n INT) {options}")
    dlog(node, "produce", remedied, "--key-separator", "|", text=f"7|{unwrapped or value}\n")
    assert sql.execute(f"TABLE {remedied}").fetchall() == [(7, 1)]


@pytest.mark.parametrize(("ddl", "after"), [
    ("RENAME v TO old; ALTER TABLE {} ADD v TEXT", '{"old":null,"v":"new"}'),
    ("RENAME v TO old; ALTER TABLE {} ADD v TEXT", '{"old":"a","v":"new"}'),
    ("DROP v; ALTER TABLE {} ADD v TEXT", '{"v":"new"}'), ("DROP v; ALTER TABLE {} RENAME w TO v", '{"v":"new"}'),
])  # fmt: skip
def test_an_event_with_a_reused_column_name_is_rejected(node, sql, ddl, after):
    table = next(NAMES)
    sql.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY, v TEXT, w TEXT) WITH (format = 'debezium')")
    sql.execute(f"ALTER TABLE {table} {ddl.format(table)}")
    line = f'1|{{"op":"c","after":{after}}}\n'
    assert "create the table again" in dlog(node, "produce", table, "--key-separator", "|", text=line, code=1)
    columns = ", ".join(f"{column.name} TEXT" for column in sql.execute(f"TABLE {table}").description[1:])
    sql.execute(f"DROP TABLE {table}; CREATE TABLE {table} (id INT PRIMARY KEY, {columns}) WITH (format = 'debezium')")
    dlog(node, "produce", table, "--key-separator", "|", text=line)
    assert sql.execute(f"SELECT v FROM {table}").fetchall() == [("new",)]
