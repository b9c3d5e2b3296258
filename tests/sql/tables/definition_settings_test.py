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


def test_a_unique_key_from_a_setting_is_enforced(sql, alter):
    table = create(sql, ROWS["clean"], "")
    assert alter(table, {"constraints": "c{0} UNIQUE (n)"}) == ""
    assert "duplicate key" in error_of(sql, f"INSERT INTO {table} VALUES (3, 1, '')")


def test_a_setting_cannot_change_one_end_of_a_foreign_key(sql, alter):
    sql.execute("CREATE TABLE parent (id INT PRIMARY KEY); CREATE TABLE child (id INT REFERENCES parent)")
    for table in ("parent", "child"):
        assert "DROP CONSTRAINT" in alter(table, {"constraints": ""})
        assert "DROP CONSTRAINT" in error_of(sql, f"ALTER TABLE {table} SET (constraints = '')")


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
    ("TIMESTAMP(1)", "2020-01-01 00:00:00.500", "2020-01-01 00:00:00.55"), ("TIME(0)", "10:00:00.0", "10:00:00.5"),
    ("TIMESTAMPTZ(3)", "2020-01-01T00:00:00.123Z", "2020-01-01T00:00:00.1234+01"),
])  # fmt: skip
def test_a_string_must_be_within_the_range_and_precision_of_its_type(node, sql, kind, fitting, misfit):
    table = next(NAMES)
    sql.execute(f"CREATE TABLE {table} (v {kind})")
    dlog(node, "produce", table, text=f'{{"v":"{fitting}"}}\n')
    assert "is not a valid" in dlog(node, "produce", table, text=f'{{"v":"{misfit}"}}\n', code=1)
