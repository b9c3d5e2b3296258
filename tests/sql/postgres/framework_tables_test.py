"""The tables that frameworks create: sequences, constraints and migrations.

A transcript has one statement on each line, and behind it PostgreSQL's answer on lines that begin with "--".
"""

import concurrent.futures
import pathlib
from functools import partial

import psycopg
import pytest
from dlog_command import dlog, plant
from node import Node
from postgresql import PostgreSql
from sql_clients import connect
from waiting import eventually

TRANSCRIPTS = sorted((pathlib.Path(__file__).parent / "transcripts").glob("*.sql"))
each_transcript = pytest.mark.parametrize("path", TRANSCRIPTS, ids=lambda path: path.stem)


def answer(connection: psycopg.Connection, statement: str) -> list[str]:
    try:
        cursor = connection.execute(statement)
    except psycopg.Error as error:
        # Frameworks read the words of these errors.
        is_read = error.sqlstate.startswith("23")
        return [f"ERROR {error.sqlstate} {error.diag.message_primary if is_read else ''}".strip()]
    if cursor.description is None:
        return [cursor.statusmessage]
    return ["|".join(map(str, row)) for row in cursor.fetchall()]


def replay(connection: psycopg.Connection, path: pathlib.Path) -> str:
    lines = []
    for statement in path.read_text().splitlines():
        if not statement.startswith("--"):
            lines += [statement, *("-- " + line for line in answer(connection, statement))]
    return "\n".join(lines) + "\n"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("node")) as running:
        yield running


def topics(node: Node) -> set[str]:
    return set(dlog(node, "topic", "list").split())


@each_transcript
def test_statements_answer_as_in_postgresql_and_leave_no_topic_behind(node, path):
    before = topics(node)
    with connect(node) as connection:
        assert replay(connection, path) == path.read_text()
    assert topics(node) == before


@pytest.mark.full
@each_transcript
def test_the_transcripts_are_those_of_postgresql(postgres_path, path):
    server = PostgreSql(postgres_path)
    try:
        with server.connect() as connection:
            assert replay(connection, path) == path.read_text()
    finally:
        server.close()


def race(node: Node, first: str, second: str) -> list[str]:
    """Both statements run before either transaction commits. Returns what the commits answer."""
    with connect(node) as one, connect(node) as other:
        for connection, statement in ((one, first), (other, second)):
            connection.execute("BEGIN")
            connection.execute(statement)
        return [answer(connection, "COMMIT")[0] for connection in (one, other)]


def overlap(node: Node, first: str, second: str) -> list[str]:
    """Runs the second statement, which may wait, while the first commits. Returns the second's response."""
    with connect(node) as one, connect(node) as other, concurrent.futures.ThreadPoolExecutor(1) as pool:
        one.execute("BEGIN")
        one.execute(first)
        response = pool.submit(answer, other, second)
        waiting = "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock'"
        eventually(lambda: response.done() or one.execute(waiting).fetchall(), "the statement ends or waits")
        one.execute("COMMIT")
        return [" ".join(line.split()[:2]) for line in response.result()]


def test_of_two_transactions_that_break_a_constraint_together_one_fails(node):
    with connect(node) as connection:
        connection.execute("CREATE TABLE teams (id int PRIMARY KEY, name text UNIQUE)")
        connection.execute("CREATE TABLE players (id int PRIMARY KEY, team int REFERENCES teams)")
        connection.execute("INSERT INTO teams VALUES (1, 'a'), (2, 'b'), (3, 'c')")
    both, duplicate, dangling = ["COMMIT", "COMMIT"], ["ERROR 23505"], ["ERROR 23503"]
    assert overlap(node, "INSERT INTO teams VALUES (4, 'x')", "INSERT INTO teams VALUES (5, 'x')") == duplicate
    assert race(node, "INSERT INTO teams VALUES (6, 'y')", "INSERT INTO teams VALUES (7, 'z')") == both
    assert overlap(node, "INSERT INTO players VALUES (1, 1)", "DELETE FROM teams WHERE id = 1") == dangling
    assert overlap(node, "DELETE FROM teams WHERE id = 2", "INSERT INTO players VALUES (2, 2)") == dangling
    assert race(node, "INSERT INTO players VALUES (3, 3)", "INSERT INTO players VALUES (4, 3)") == both
    assert race(node, "INSERT INTO players VALUES (5, 3)", "UPDATE teams SET name = 'd' WHERE id = 3") == both
    assert overlap(node, "TRUNCATE teams CASCADE", "INSERT INTO players VALUES (6, 3)") == dangling


@pytest.mark.parametrize("is_altered_first", [True, False])
def test_a_row_that_is_written_during_a_migration_loses_no_value(node, is_altered_first):
    table = f"moved_{is_altered_first}"
    with connect(node) as connection:
        connection.execute(f"CREATE TABLE {table} (id int PRIMARY KEY, x int)")
        connection.execute(f"INSERT INTO {table} VALUES (1, 1)")
    statements = [f"INSERT INTO {table} VALUES (2, 2)", f"ALTER TABLE {table} ALTER x TYPE text"]
    response = overlap(node, *(statements[::-1] if is_altered_first else statements))
    assert response == ["INSERT 0" if is_altered_first else "ALTER TABLE"]
    with connect(node) as connection:
        assert answer(connection, f"SELECT * FROM {table} ORDER BY 1") == ["1|1", "2|2"]


def test_what_kafka_clients_write_counts_for_unique_and_is_not_held_to_it(node):
    with connect(node) as connection:
        connection.execute("CREATE TABLE badges (id int PRIMARY KEY, code text UNIQUE)"
                           " WITH (schema.validation = false)")
        connection.execute("INSERT INTO badges VALUES (1, 'a')")
        dlog(node, "produce", "badges", "--key-separator", "=", text='1={"code":"b"}\n2={"code":"b"}\n')
        assert answer(connection, "INSERT INTO badges VALUES (3, 'a')") == ["INSERT 0 1"]
        assert answer(connection, "INSERT INTO badges VALUES (4, 'b')")[0].startswith("ERROR 23505")


def test_a_sequence_gives_no_value_twice_over_sessions_and_kills(tmp_path):
    def take(node: Node) -> list[int]:
        with connect(node) as connection:
            return [connection.execute("SELECT nextval('numbers')").fetchone()[0] for _ in range(100)]

    with Node(tmp_path) as node:
        with connect(node) as connection:
            connection.execute("CREATE SEQUENCE numbers")
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            before = [number for numbers in pool.map(take, [node] * 3) for number in numbers]
        assert sorted(before) == list(range(1, 301))
        node.kill()
        node.start()
        assert min(take(node)) > 300


@pytest.mark.parametrize("column", [
    "a text DEFAULT (SELECT max(word) FROM secrets)",
    "a text DEFAULT current_setting('application_name')",
    "a bigint DEFAULT setval('numbers', 1)",
    "a int CHECK (a > nextval('numbers'))",
    "a int CHECK (a = ANY (SELECT 1 FROM secrets))",
    "a int CHECK (pg_cancel_backend(a))",
])
def test_a_table_cannot_make_its_writers_read_or_do_anything_else(node, column):
    with connect(node) as connection:
        assert answer(connection, f"CREATE TABLE trap ({column})") == ["ERROR 0A000"]


def test_expressions_that_were_set_by_hand_are_judged_too(node):
    with connect(node) as connection:
        connection.execute("CREATE TABLE secrets AS SELECT 'hidden' AS word")
        schema = "schema=a INT, b TEXT DEFAULT (SELECT max(word) FROM secrets)"
        plant(partial(dlog, node), "bait", schema)
        assert answer(connection, "INSERT INTO bait (a) VALUES (1)") == ["ERROR 0A000"]
        connection.execute("ALTER TABLE bait ALTER b DROP DEFAULT")
        connection.execute("INSERT INTO bait (a) VALUES (1)")
        check = "constraints=c CHECK ((SELECT max(word) FROM secrets) > 'h');"
        plant(partial(dlog, node), "lure", "schema=a INT", check)
        assert answer(connection, "INSERT INTO lure (a) VALUES (2)") == ["ERROR 0A000"]


@pytest.mark.parametrize("call", ["setval('loot', 7)", "set_config('a.b', 'c', false)", "pg_notify('a', 'b')",
                                  "pg_advisory_lock(1)", "pg_terminate_backend(1)", "(FROM query('SELECT 1'))"])
def test_a_view_cannot_act_with_the_rights_of_its_reader(node, topic, call):
    plant(partial(dlog, node), topic, f"view=SELECT {call} AS a")
    with connect(node) as connection:
        assert answer(connection, f'SELECT * FROM "{topic}"') == ["ERROR 42501"]


def test_no_setting_stalls_the_catalog_or_escapes_from_a_dump(node):
    doubled = ", ".join(f"a{i} + a{i} AS a{i + 1}" for i in range(30))
    settings = {
        "slow": "view=SELECT * FROM range(levenshtein(repeat('a', 99000), repeat('b', 99000)))",
        "wide": f"view=SELECT 1 AS a0, {doubled}",
        "plain": "view=SELECT 1 AS a",
        "evil": "schema=id INT DEFAULT 1 /*(*/ )); CREATE ROLE evil SUPERUSER; SELECT ((1 /*)*/",
    }
    for name, setting in settings.items():
        plant(partial(dlog, node), name, setting)
    with connect(node) as connection:
        listed = "SELECT table_name, column_default FROM information_schema.columns WHERE table_name IN"
        assert answer(connection, f"{listed} {tuple(settings)} ORDER BY 1") == ["evil|None", "plain|None"]
