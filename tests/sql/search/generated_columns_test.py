"""Generated columns: SQL always reads the value of the expression, whoever wrote the record."""

import json

import confluent_kafka
import confluent_kafka.admin
import psycopg
import pytest
from dlog_command import dlog
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("generated"), {"sql-columns-cpu-percent": "100"}) as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def rows(sql, query: str) -> list:
    return sql.execute(query).fetchall()


def state_of(sql, statement: str) -> str:
    with pytest.raises(psycopg.Error) as raised:
        sql.execute(statement)
    return raised.value.sqlstate


def produce(node, topic: str, records: list) -> None:
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    for key, value in records:
        producer.produce(topic, key=key, value=json.dumps(value))
    assert producer.flush(PATIENCE_S) == 0


def last_value(node, topic: str) -> dict:
    settings = {"bootstrap.servers": node.bootstrap, "group.id": "unused", "enable.partition.eof": True}
    consumer = confluent_kafka.Consumer({**settings, "isolation.level": "read_uncommitted"})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    while not (message := consumer.poll(PATIENCE_S)).error():
        value = message.value()
    consumer.close()
    return json.loads(value)


@pytest.mark.parametrize("key", ["", "PRIMARY KEY"])
def test_a_reader_computes_the_value_whatever_a_producer_wrote(node, sql, key):
    table = "keyed" if key else "plain"
    sql.execute(
        f"CREATE TABLE {table} (id INT {key}, q INT GENERATED ALWAYS AS (100 / n) STORED, n INT, "
        "label TEXT GENERATED ALWAYS AS (id||', '||n))"
    )
    assert rows(sql, f"INSERT INTO {table} (id, n) VALUES (1, 7) RETURNING q, label") == [(14, "1, 7")]
    assert last_value(node, table) == {"id": 1, "q": 14, "n": 7}
    assert state_of(sql, f"INSERT INTO {table} VALUES (9, DEFAULT, 0, DEFAULT)") == "22012"
    assert state_of(sql, f"INSERT INTO {table} (id, q) VALUES (9, 1)") == "428C9"
    produce(node, table, [("2", {"id": 2, "n": 0}), ("3", {"id": 3, "n": 50, "q": "x", "label": "forged"})])
    assert rows(sql, f"SELECT q, label, _error FROM {table} ORDER BY id") == [
        (14, "1, 7", None),
        (None, "2, 0", "q: division by zero"),
        (2, "3, 50", None),
    ]
    assert rows(sql, f"SELECT label FROM {table} WHERE q = 2") == [("3, 50",)]


@pytest.mark.full
def test_every_kind_of_write_computes_the_value_and_checks_its_constraints(node, sql):
    sql.execute(
        "CREATE TABLE users (id SERIAL PRIMARY KEY, email TEXT, visits INT DEFAULT 0, "
        "folded VARCHAR(5) GENERATED ALWAYS AS (lower(email)) STORED UNIQUE NOT NULL CHECK (folded <> 'root'))"
    )
    sql.execute("INSERT INTO users (email) VALUES ('Ann')")
    for value, state in [("'ANN'", "23505"), ("NULL", "23502"), ("'Root'", "23514"), ("'too long'", "22001")]:
        assert state_of(sql, f"INSERT INTO users (email) VALUES ({value})") == state
    sql.execute("INSERT INTO users (email) VALUES ('aNN'), ('Bo'), ('BO') ON CONFLICT DO NOTHING")
    sql.execute(
        "INSERT INTO users (email) SELECT 'ANN' ON CONFLICT (folded) DO UPDATE SET visits = length(excluded.folded)"
    )
    assert rows(sql, "SELECT email, visits, folded FROM users ORDER BY id") == [("Ann", 3, "ann"), ("Bo", 0, "bo")]
    sql.execute("UPDATE users SET email = 'Cy' WHERE id = 1")
    assert last_value(node, "users")["folded"] == "cy"
    merge = "MERGE INTO users u USING (SELECT 1 AS id) s ON u.id = s.id WHEN MATCHED THEN UPDATE SET "
    sql.execute(merge + "email = 'Di', folded = DEFAULT")
    for statement in [
        merge + "folded = 'x'",
        "UPDATE users SET folded = 'x' WHERE id = 1",
        "INSERT INTO users SELECT * FROM users",
        "INSERT INTO users (email) VALUES ('x') ON CONFLICT (id) DO UPDATE SET folded = 'x'",
    ]:
        assert state_of(sql, statement) == "428C9", statement
    with sql.transaction():
        with sql.cursor().copy("COPY users FROM STDIN") as copy:
            copy.write_row((50, "Ed", 1))
        assert rows(sql, "SELECT folded FROM users ORDER BY id")[::2] == [("di",), ("ed",)]
    with sql.cursor().copy("COPY users TO STDOUT") as copy:
        assert ("50", "Ed", "1") in list(copy.rows())


@pytest.mark.full
@pytest.mark.parametrize(
    ("definition", "state"),
    [
        ("DOUBLE PRECISION GENERATED ALWAYS AS (random())", "42P17"),
        ("TIMESTAMPTZ GENERATED ALWAYS AS (now())", "42P17"),
        ("TIMESTAMPTZ GENERATED ALWAYS AS (current_timestamp)", "42P17"),
        ("TIMESTAMP GENERATED ALWAYS AS (localtimestamp)", "42P17"),
        ("TEXT GENERATED ALWAYS AS (current_user)", "42P17"),
        ("TEXT GENERATED ALWAYS AS (session_user)", "42P17"),
        ("DATE GENERATED ALWAYS AS (seen::date)", "42P17"),
        ("DATE GENERATED ALWAYS AS ('today')", "42P17"),
        ("DATE GENERATED ALWAYS AS (t::date)", "42P17"),
        ("INT GENERATED ALWAYS AS (extract(hour FROM seen))", "42P17"),
        ("BIGINT GENERATED ALWAYS AS (nextval('s'))", "42P17"),
        ("INT GENERATED ALWAYS AS (g + 1)", "42P17"),
        ("INT GENERATED ALWAYS AS ((SELECT 1))", "0A000"),
        ("INT GENERATED ALWAYS AS (missing)", "42703"),
        ("INT GENERATED ALWAYS AS (_offset)", "42703"),
        ("INT GENERATED ALWAYS AS (mine(n))", "42883"),
        ("INT GENERATED ALWAYS AS (n) DEFAULT 1", "42601"),
        ("INT GENERATED ALWAYS AS (n) STORED PRIMARY KEY", "0A000"),
    ],
)
def test_an_expression_must_depend_only_on_its_row(sql, definition, state):
    sql.execute("CREATE TEMP MACRO mine(x) AS x")
    assert state_of(sql, f"CREATE TABLE rejected (n INT, t TEXT, seen TIMESTAMPTZ, g {definition})") == state


@pytest.mark.full
@pytest.mark.parametrize(
    ("type_name", "expression"),
    [
        ("DATE", "(seen AT TIME ZONE 'Asia/Tokyo')::date"),
        ("BOOLEAN", "seen > '2020-01-01 00:00+02'"),
        ("TEXT", "doc->>'a'"),
        ("JSONB", "doc->'b'"),
        ("NUMERIC(6,1)", "price * n"),
        ("BOOLEAN", "code = 'ab  '"),
        ("TEXT", "CASE WHEN n IN (1, 3) THEN (n > 2)::text END"),
        ("INT[]", "ARRAY[n, n / 2]"),
        ("INT", "42"),
    ],
)
def test_the_value_equals_the_expression_in_any_session(sql, type_name, expression):
    sql.execute("SET TIME ZONE 'America/Lima'")
    for key in ["", "PRIMARY KEY"]:
        sql.execute("DROP TABLE IF EXISTS same")
        sql.execute(
            f"CREATE TABLE same (n INT {key}, seen TIMESTAMPTZ, doc JSONB, price NUMERIC(6,2), code CHAR(4), "
            f"g {type_name} GENERATED ALWAYS AS ({expression}) STORED)"
        )
        sql.execute(
            "INSERT INTO same VALUES (3, '2024-01-01 20:00Z', '{\"a\": \"x\", \"b\": [1]}', 1.25, 'ab', DEFAULT), "
            "(4, NULL, NULL, NULL, NULL, DEFAULT)"
        )
        expected = rows(sql, f"SELECT ({expression})::{type_name} FROM same ORDER BY n")
        assert expected[0] != (None,)
        assert rows(sql, "SELECT g FROM same ORDER BY n") == expected


@pytest.mark.full
def test_alter_table_and_the_catalogs(node, sql):
    sql.execute("CREATE TABLE items (id INT PRIMARY KEY, n INT) WITH (schema.validation = false)")
    sql.execute("INSERT INTO items VALUES (1, 5), (2, 6)")
    sql.execute("ALTER TABLE items ADD twice INT GENERATED ALWAYS AS (n * 2) STORED UNIQUE")
    sql.execute("ALTER TABLE items ADD next INT GENERATED ALWAYS AS (n + 1) VIRTUAL")
    assert last_value(node, "items")["twice"] in (10, 12)
    sql.execute("CREATE INDEX ON items (next)")
    sql.execute("CREATE MATERIALIZED VIEW total AS SELECT sum(next) AS s FROM items")
    eventually(lambda: rows(sql, "SELECT s FROM total") == [(13,)], "the view")
    sql.execute("ALTER TABLE items RENAME n TO m")
    assert rows(
        sql,
        "SELECT is_generated, generation_expression, column_default, attgenerated FROM information_schema.columns "
        "JOIN pg_attribute ON attname = column_name AND attrelid = 'items'::regclass "
        "WHERE table_name = 'items' AND attnum > 1 ORDER BY attnum",
    ) == [("NEVER", None, None, ""), ("ALWAYS", "(m * 2)", None, "s"), ("ALWAYS", "(m + 1)", None, "s")]
    sql.execute("ALTER TABLE items ALTER next SET EXPRESSION AS (m + 10)")
    assert rows(sql, "SELECT id FROM items WHERE next = 16") == [(2,)]
    eventually(lambda: rows(sql, "SELECT s FROM total") == [(31,)], "the view of the new expression")
    sql.execute("DROP MATERIALIZED VIEW total")
    for action, state in [
        ("ALTER twice SET EXPRESSION AS (1)", "23505"),
        ("ALTER twice SET DEFAULT 1", "42601"),
        ("ALTER m TYPE BIGINT", "0A000"),
        ("ALTER m DROP EXPRESSION", "55000"),
        ("ALTER next DROP EXPRESSION", "0A000"),
        ("DROP m", "2BP01"),
    ]:
        assert state_of(sql, f"ALTER TABLE items {action}") == state, action
    produce(node, "items", [("3", {"n": 7, "twice": -1})])
    sql.execute("ALTER TABLE items ALTER twice TYPE BIGINT, ALTER twice DROP EXPRESSION, DROP m CASCADE")
    assert rows(sql, "SELECT * FROM items ORDER BY id") == [(1, 10), (2, 12), (3, 14)]


@pytest.mark.full
def test_column_files_follow_a_change_of_the_expression(sql):
    def wait_for_files():
        def plan():
            return " ".join(str(row[-1]) for row in sql.execute("EXPLAIN ANALYZE SELECT sum(g) FROM filed"))

        eventually(lambda: "Records: 0" in plan(), "files for all records")

    sql.execute("CREATE TABLE filed (n INT, g INT GENERATED ALWAYS AS (n % 2) STORED) WITH (columns = 'always')")
    sql.execute("INSERT INTO filed (n) SELECT * FROM range(150000)")
    wait_for_files()
    assert rows(sql, "SELECT sum(g) FROM filed") == [(75000,)]
    sql.execute("ALTER TABLE filed ADD one INT GENERATED ALWAYS AS (1), ALTER g SET EXPRESSION AS (4 / least(n, 1))")
    check = "SELECT sum(g), count(_error), (SELECT sum(one) FROM filed) FROM filed"
    assert rows(sql, check) == [(599996, 1, 150000)]
    wait_for_files()
    assert rows(sql, check) == [(599996, 1, 150000)]


@pytest.mark.full
def test_an_expression_in_the_topic_setting_is_checked_too(node):
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})

    def create(name: str, columns: str) -> None:
        topic = confluent_kafka.admin.NewTopic(name, 1, config={"schema": columns})
        admin.create_topics([topic])[name].result(PATIENCE_S)

    with pytest.raises(confluent_kafka.KafkaException, match="generated column g"):
        create("defaulted", "g INT GENERATED ALWAYS AS (1) DEFAULT 2")
    with pytest.raises(confluent_kafka.KafkaException, match="not immutable"):
        create("unsafe", "n INT, g TEXT GENERATED ALWAYS AS (current_setting('TimeZone'))")


@pytest.mark.full
@pytest.mark.parametrize("key", ["", "PRIMARY KEY"])
def test_a_prepared_statement_cannot_assign_a_column_that_has_become_generated(node, sql, key):
    table = f"prepared_{len(key)}"
    sql.execute(f"CREATE TABLE {table} (id INT {key}, g INT)")
    writes = [f"INSERT INTO {table} VALUES ($1, 7)", f"INSERT INTO {table} (id, g) SELECT $1::int + 10, 7"]
    writes.append(f"UPDATE {table} SET g = $1" if key else f"INSERT INTO {table} (_key, id, g) VALUES ('k', $1, 7)")
    for i, write in enumerate(writes):
        sql.execute(f"PREPARE named_{i} AS {write}")
        assert sql.pgconn.prepare(b"parsed_%d" % i, write.encode()).error_message == b""
    with connect(node) as other:
        other.execute(f"ALTER TABLE {table} DROP g, ADD g INT GENERATED ALWAYS AS (id + 1)")
    for i, write in enumerate(writes):
        result = sql.pgconn.exec_prepared(b"parsed_%d" % i, [b"1"])
        assert result.error_field(psycopg.pq.DiagnosticField.SQLSTATE) == b"428C9", write
        assert state_of(sql, f"EXECUTE named_{i}(1)") == "428C9", write
    sql.execute(f"CREATE TEMP TABLE {table} (id INT, g INT)")
    assert rows(sql, f"INSERT INTO {table} VALUES (1, 7) RETURNING g") == [(7,)]


@pytest.mark.full
@pytest.mark.parametrize("key", ["", "PRIMARY KEY"])
def test_an_export_can_be_imported_again(node, sql, tmp_path, key):
    table = f"exported_{len(key)}"
    sql.execute(f"CREATE TABLE {table} (id INT {key}, g INT GENERATED ALWAYS AS (id + 1), v vector(2))")
    sql.execute(f"INSERT INTO {table} (id, v) VALUES (1, '[0.1,2]')")
    dlog(node, "topic", "export", table, "--to", tmp_path / "files")
    sql.execute(f"TRUNCATE {table}")
    dlog(node, "topic", "import", table, tmp_path / "files")
    assert rows(sql, f"SELECT * FROM {table}") == [(1, 2, "[0.1,2]")]
    (tmp_path / "only.csv").write_text("g\n5\n")
    assert "only generated" in dlog(node, "topic", "import", table, tmp_path / "only.csv", "--header", "true", code=1)
