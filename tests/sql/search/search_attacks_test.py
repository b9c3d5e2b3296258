"""A tenant tries to block readers, to terminate an engine, and to read other users' data through search features."""

import json

import confluent_kafka
import psycopg
import pytest
from dlog_command import dlog_at
from node import Node, answers, free_port
from sql_clients import connect
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
SLOW = "g INT GENERATED ALWAYS AS (levenshtein(repeat('x', n), repeat('y', n)))"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    settings = {"sql-memory-bytes": str(128 << 20), "sql-columns-cpu-percent": "100"}
    with Node(tmp_path_factory.mktemp("attacked"), settings) as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def produce(node, topic: str, values: list[dict]) -> None:
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "linger.ms": 1000})
    for key, value in enumerate(values):
        producer.produce(topic, key=str(key), value=json.dumps(value))
    assert producer.flush(PATIENCE_S) == 0


def expect_cancellation(sql, statement: str) -> None:
    """Fails if the statement ignores its timeout, because the node then terminates its engine."""
    sql.execute("SET statement_timeout = 500")
    with pytest.raises(psycopg.errors.QueryCanceled):
        sql.execute(statement)
    sql.execute("RESET statement_timeout")


@pytest.mark.parametrize("key", ["", "PRIMARY KEY"])
def test_small_records_cannot_generate_large_values(node, sql, key):
    table = "grown_keyed" if key else "grown"
    sql.execute(
        f"CREATE TABLE {table} (id INT {key}, n BIGINT, t TEXT, g TEXT GENERATED ALWAYS AS (repeat(t, n)), "
        "l TEXT[] GENERATED ALWAYS AS (ARRAY[repeat(t, n)])) WITH (partitions = 1)"
    )
    hostile = [{"t": "x" * 100, "n": n} for n in [150_000] * 20 + [10**7, 10**10, 100]]
    produce(node, table, [*hostile, {"t": "x", "n": 8000}, {"t": "x" * 50_000, "n": 8}])
    found = sql.execute(f"SELECT count(_error), sum(length(g)), count(l) FROM {table}").fetchone()
    assert found == (len(hostile), 408_000, 2)
    with pytest.raises(psycopg.errors.ProgramLimitExceeded, match="8 KiB"):
        sql.execute(f"INSERT INTO {table} (id, t, n) VALUES (99, 'x', 9000)")


@pytest.mark.parametrize("key", ["", "PRIMARY KEY"])
def test_a_slow_generated_column_can_be_cancelled(node, sql, key):
    table = "slow_keyed" if key else "slow"
    sql.execute(f"CREATE TABLE {table} (id INT {key}, n INT, {SLOW}) WITH (partitions = 1, columns = 'never')")
    produce(node, table, [{"n": 6000}] * 2000)
    expect_cancellation(sql, f"SELECT sum(g) FROM {table}")
    sql.execute(f"DROP TABLE {table}")


def test_create_index_can_be_cancelled_before_its_first_row(node, sql):
    sql.execute(
        "CREATE TABLE unbuilt (n INT, v vector(1) GENERATED ALWAYS AS "
        "(ARRAY[levenshtein(repeat('x', n), repeat('y', n))]::vector)) WITH (partitions = 1, columns = 'never')"
    )
    produce(node, "unbuilt", [{"n": 6000}] * 2000)
    expect_cancellation(sql, "CREATE INDEX ON unbuilt USING hnsw (v vector_l2_ops)")
    sql.execute("DROP TABLE unbuilt")


def test_a_slow_generated_column_does_not_hold_the_column_builder(tmp_path):
    with Node(tmp_path, {"sql-columns-cpu-percent": "100"}) as node, connect(node) as sql:
        sql.execute(f"CREATE TABLE hog (n INT, {SLOW}) WITH (partitions = 1, columns = 'always')")
        produce(node, "hog", [{"n": 10_000}] * 4000)
        eventually(lambda: "seconds for one chunk of rows" in node.log, "the builder abandons the file")


def test_a_generated_column_cannot_read_the_catalog(sql):
    with pytest.raises(psycopg.errors.InvalidObjectDefinition):
        sql.execute("CREATE TABLE named (t TEXT, g regrole GENERATED ALWAYS AS (t))")


def test_a_long_text_is_searched_in_bounded_memory(node, sql):
    def peak_bytes() -> int:
        with open(f"/proc/{node.engines[0]}/status") as status:
            return next(int(line.split()[1]) << 10 for line in status if line.startswith("VmHWM"))

    with open(f"/proc/{node.engines[0]}/clear_refs", "w") as peak:
        peak.write("5")
    before = peak_bytes()
    assert sql.execute("SELECT matches(repeat('a ', n), 'b') FROM (VALUES (7000000)) v(n)").fetchone() == (False,)
    assert peak_bytes() - before < 150 << 20
    expect_cancellation(sql, f"SELECT matches(repeat('a ', 7000000), '\"{'a ' * 255}b\"')")
    with pytest.raises(psycopg.errors.OutOfMemory):
        sql.execute("SELECT length(highlight(repeat('a ', 7000000), 'a', 'simple', repeat('<', 64), ''))")


def test_phrases_are_found_across_windows_and_batches(sql):
    """The scalar functions analyze 16,384 words at a time, and a segment is searched in batches of 4,194,304."""
    sql.execute("CREATE TABLE long_texts (id INT, t TEXT) WITH (partitions = 1)")
    lengths = [*range(16_125, 16_130), *range(16_381, 16_386), *range(400_000, 400_012)]
    for n in lengths:
        sql.execute(f"INSERT INTO long_texts VALUES ({n}, repeat('a ', {n}) || 'b c d')")
    marked = "SELECT id, right(h, 14), length(h) FROM (SELECT id, highlight(t, '\"a b c\"') AS h FROM long_texts) s"
    assert sql.execute(marked).fetchall() == [(n, "<b>a b c</b> d", 2 * n + 12) for n in lengths]
    ranked = "SELECT id, bm25(t, '\"a a\" \"b c\"') AS s FROM long_texts WHERE matches(t, '\"a b\"') ORDER BY id"
    scanned = sql.execute(ranked).fetchall()
    assert [row[0] for row in scanned] == lengths
    sql.execute("CREATE INDEX ON long_texts USING fulltext (t)")
    assert sql.execute(ranked).fetchall() == scanned
    best = "SELECT id, bm25(t, '\"a a\" \"b c\"') AS s FROM long_texts ORDER BY s DESC LIMIT 3"
    assert sql.execute(best).fetchall() == sorted(scanned, key=lambda row: -row[1])[:3]


def test_a_search_of_many_prefixes_can_be_cancelled(sql):
    sql.execute("CREATE TABLE many_words (t TEXT) WITH (partitions = 1)")
    sql.execute("INSERT INTO many_words SELECT string_agg('w' || i, ' ') FROM range(400000) s(i) GROUP BY i / 1000")
    sql.execute("CREATE INDEX ON many_words USING fulltext (t)")
    expect_cancellation(sql, f"SELECT count(*) FROM many_words WHERE matches(t, '{' OR '.join(['w*'] * 256)}')")


def test_a_user_who_may_alter_a_table_learns_nothing_about_its_rows(tmp_path):
    port = free_port()
    with Node(tmp_path, {"postgres": f"sasl://127.0.0.1:{port}", "super-users": "User:root"}) as node:

        def run(user: str, statement: str):
            with psycopg.connect(f"postgresql://{user}:pw-0123456789@127.0.0.1:{port}/dlog", autocommit=True) as sql:
                try:
                    cursor = sql.execute(statement)
                except psycopg.Error as error:
                    assert "hunter2" not in str(error)
                    return error.sqlstate
                return cursor.fetchall() if cursor.description else None

        socket = f"unix:{node.data}/dlog.sock"
        (tmp_path / "password").write_text("pw-0123456789")
        for user in ("root", "eve"):
            dlog_at(socket, "user", "add", user, "--password-file", tmp_path / "password")
        for operation in ("alter", "alter-configs", "write"):
            dlog_at(socket, "acl", "add", "--allow", "eve", "-o", operation, "--topic", "secret*")
        eventually(lambda: answers(port), "the port is open")
        for table, key in [("secret_log", ""), ("secret_keyed", "PRIMARY KEY")]:
            assert run("root", f"CREATE TABLE {table} (id INT {key}, t TEXT, v vector(1))") is None
            assert run("root", f"INSERT INTO {table} VALUES (1, 'hunter2', '[1]')") is None
            assert run("eve", f"CREATE INDEX ON {table} USING fulltext (t)") is None
            assert run("eve", f"CREATE INDEX ON {table} USING hnsw (v vector_l2_ops)") is None
            assert run("root", f"SELECT id FROM {table} WHERE matches(t, 'hunter2')") == [(1,)]
            for statement in [
                f"SELECT count(*) FROM {table} WHERE matches(t, 'hunter*')",
                f"SELECT bm25(t, 'hunter2') FROM {table}",
                f"SELECT id FROM {table} ORDER BY v <-> '[1]' LIMIT 1",
                f"ALTER TABLE {table} ADD g INT GENERATED ALWAYS AS (t::int) NOT NULL",
                f"ALTER TABLE {table} ADD g TEXT GENERATED ALWAYS AS (t) CHECK (g < 'i')",
            ]:
                assert run("eve", statement) == "42501", statement
        assert not list(node.data.glob("sql-engines/**/*.segment"))
