"""Transactions of SQL on real nodes: DDL at COMMIT, savepoints, locks and SERIALIZABLE."""

import concurrent.futures
import contextlib
import random
import threading
import time

import psycopg
import pytest
from confluent_kafka.admin import AdminClient, NewPartitions
from node import Node, NodeCluster, files_below
from psycopg import errors
from waiting import PATIENCE_S, eventually


def connect(node: Node) -> psycopg.Connection:
    return psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", dbname="dlog", autocommit=True)


def rows(connection: psycopg.Connection, query: str) -> list[tuple]:
    return connection.execute(query).fetchall()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("transactions")) as started:
        yield started


@pytest.fixture
def ann(node):
    with connect(node) as connection:
        yield connection


@pytest.fixture
def bob(node):
    with connect(node) as connection:
        yield connection


def test_a_migration_takes_effect_at_commit(node, ann, bob):
    ann.execute("CREATE TABLE people (id BIGINT PRIMARY KEY, name TEXT)")
    ann.execute("INSERT INTO people VALUES (1, 'ann')")
    assert rows(bob, "SELECT * FROM people") == [(1, "ann")]
    files = set(files_below(node.data, "*.duckdb"))
    for commits in (False, True):
        with ann.transaction(force_rollback=not commits):
            ann.execute("ALTER TABLE people ADD COLUMN age BIGINT")
            ann.execute("UPDATE people SET age = 30")
            ann.execute("CREATE TABLE pets (id BIGINT PRIMARY KEY, owner BIGINT)")
            ann.execute("INSERT INTO pets VALUES (7, 1)")
            assert rows(ann, "SELECT age FROM people JOIN pets ON owner = people.id") == [(30,)]
            assert rows(bob, "SELECT * FROM people") == [(1, "ann")]
            with pytest.raises(errors.UndefinedTable):
                bob.execute("SELECT * FROM pets")
            assert set(files_below(node.data, "*.duckdb")) == files
    assert rows(bob, "SELECT age FROM people JOIN pets ON owner = people.id") == [(30,)]


def test_wrong_settings_fail_at_their_statement(ann):
    ann.execute("CREATE STREAM there (n BIGINT) WITH (\"cleanup.policy\" = 'compact')")
    for name in ("fresh", "there"):
        ann.execute("BEGIN")
        ann.execute("DROP TABLE there")
        with pytest.raises(errors.InvalidParameterValue):
            ann.execute(f"CREATE TABLE {name} (n BIGINT) WITH (\"retention.ms\" = 'soon')")
        ann.execute("ROLLBACK")
    ann.execute("BEGIN")
    with pytest.raises(errors.FeatureNotSupported, match="cannot be deleted"):
        ann.execute("DELETE FROM there")
    ann.execute("ROLLBACK")


def test_a_log_is_read_emptied_and_filled_in_one_transaction(ann, bob):
    ann.execute("CREATE TABLE lines WITH (partitions = 3) AS SELECT range AS n FROM range(10)")
    with ann.transaction():
        assert rows(ann, "INSERT INTO lines VALUES (10) RETURNING n") == [(10,)]
        assert ann.execute("DELETE FROM lines").rowcount == 11
        with contextlib.suppress(errors.InvalidTextRepresentation), ann.transaction():
            ann.execute("INSERT INTO lines VALUES (11)")
            ann.execute("SELECT 'x'::INTEGER")
        ann.execute("INSERT INTO lines VALUES (12)")
        bob.execute("INSERT INTO lines VALUES (13)")
        assert rows(ann, "SELECT n FROM lines") == [(12,)]
    assert rows(bob, "SELECT n FROM lines ORDER BY n") == [(12,), (13,)]


def test_many_rows_go_to_the_log_before_commit(ann, bob):
    for commits in (False, True):
        with ann.transaction(force_rollback=not commits):
            ann.execute("CREATE TABLE many (text TEXT)")
            ann.execute("INSERT INTO many SELECT repeat('x', 10000) FROM range(4000)")
            with pytest.raises(errors.ProgramLimitExceeded), ann.transaction():
                ann.execute("SELECT count(*) FROM many")
            with pytest.raises(errors.UndefinedTable):
                bob.execute("SELECT count(*) FROM many")
    assert rows(bob, "SELECT count(*) FROM many") == [(4000,)]


def test_the_second_to_lock_a_row_waits_and_sees_the_change(ann, bob):
    ann.execute("CREATE TABLE rooms (id BIGINT PRIMARY KEY, beds BIGINT)")
    ann.execute("INSERT INTO rooms VALUES (1, 1)")
    lock = "SELECT beds FROM rooms WHERE id = 1 FOR UPDATE"
    ann.execute("BEGIN")
    assert rows(ann, lock) == [(1,)]
    for setting, error in (("lock_timeout", errors.LockNotAvailable), ("statement_timeout", errors.QueryCanceled)):
        with pytest.raises(error), bob.transaction():
            bob.execute(f"SET LOCAL {setting} = 200")
            bob.execute(lock)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        second = pool.submit(rows, bob, lock)
        ann.execute("UPDATE rooms SET beds = 0")
        ann.execute("COMMIT")
        assert second.result(PATIENCE_S) == [(0,)]


def test_a_statement_reads_partitions_that_were_added_during_its_transaction(node, ann, bob):
    ann.execute("CREATE TABLE grown (n INT)")
    ann.execute("BEGIN")
    assert rows(ann, "SELECT n FROM grown") == []
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    admin.create_partitions([NewPartitions("grown", 2)])["grown"].result(PATIENCE_S)
    bob.execute("INSERT INTO grown (_partition, n) VALUES (1, 7)")
    assert rows(ann, "SELECT n FROM grown") == [(7,)]
    ann.execute("COMMIT")


def test_modes_are_shown_and_misplaced_statements_warn(ann):
    warnings = []
    ann.add_notice_handler(lambda notice: warnings.append((notice.severity, notice.sqlstate)))
    shown = lambda name: rows(ann, f"SHOW {name}")[0][0]  # noqa: E731
    ann.execute("SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL SERIALIZABLE")
    assert shown("default_transaction_isolation") == shown("transaction_isolation") == "serializable"
    ann.execute("BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY DEFERRABLE")
    ann.execute("COMMIT AND CHAIN")
    modes = [shown(f"transaction_{mode}") for mode in ("isolation", "read_only", "deferrable")]
    assert modes == ["read committed", "on", "on"]
    ann.execute("BEGIN")
    ann.execute("SET application_name = 'before'")
    ann.execute("SAVEPOINT s")
    ann.execute("SET application_name = 'after'")
    ann.execute("ROLLBACK TO s")
    ann.execute("COMMIT")
    assert (shown("application_name"), shown("transaction_isolation")) == ("before", "serializable")
    ann.execute("COMMIT")
    ann.execute("SET TRANSACTION READ ONLY")
    assert warnings == [("WARNING", "25001"), ("WARNING", "25P01"), ("WARNING", "25P01")]


def count_skews(connections: list[psycopg.Connection], level: str, rounds: int) -> tuple[int, int]:
    """Each doctor leaves if another is on call, and all commit at one moment.

    Returns the numbers of rounds after which nobody was on call, and of those in which one has left.
    """
    tables = [f"doctor_{number}" for number in range(len(connections))]
    for table in tables:
        connections[0].execute(f"CREATE TABLE IF NOT EXISTS {table} (id INT PRIMARY KEY, on_call INT)")
    on_call = "SELECT " + " + ".join(f"(SELECT sum(on_call) FROM {table})" for table in tables)
    together = threading.Barrier(len(connections), timeout=PATIENCE_S)

    def leave(connection: psycopg.Connection, table: str) -> None:
        connection.execute(f"BEGIN ISOLATION LEVEL {level}")
        assert rows(connection, on_call) == [(len(tables),)]
        connection.execute(f"UPDATE {table} SET on_call = 0")
        together.wait()
        with contextlib.suppress(errors.SerializationFailure):
            connection.execute("COMMIT")

    def reset(connection: psycopg.Connection, table: str) -> None:
        connection.execute(f"INSERT INTO {table} VALUES (1, 1) ON CONFLICT (id) DO UPDATE SET on_call = 1")

    left = []
    with concurrent.futures.ThreadPoolExecutor(len(connections)) as pool:
        for _ in range(rounds):
            list(pool.map(reset, connections, tables))
            list(pool.map(leave, connections, tables))
            left.append(rows(connections[0], on_call)[0][0])
    return left.count(0), left.count(len(tables) - 1)


def test_serializable_allows_no_write_skew(ann, bob):
    assert count_skews([ann, bob], "REPEATABLE READ", 1) == (1, 0)
    assert count_skews([ann, bob], "SERIALIZABLE", 10)[0] == 0
    with ann.transaction():
        ann.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
        ann.execute("UPDATE doctor_0 SET on_call = (SELECT count(*) + 6 FROM doctor_1)")
    assert rows(bob, "SELECT on_call FROM doctor_0") == [(7,)]


@pytest.mark.full
def test_serializable_holds_between_nodes(tmp_path):
    with NodeCluster(tmp_path) as cluster, contextlib.ExitStack() as stack:
        connections = [stack.enter_context(connect(node)) for node in list(cluster.nodes.values())[:2]]
        skews, successes = count_skews(connections, "SERIALIZABLE", 100)
        print(f"{skews} skews, and {successes} rounds in which one has committed")
        assert skews == 0


@pytest.mark.full
def test_a_kill_during_a_commit_with_ddl_applies_all_or_nothing(tmp_path):
    """The transaction copies one table and drops it, and replaces another by a copy of itself."""

    def count(connection: psycopg.Connection, table: str) -> int | None:
        with contextlib.suppress(errors.UndefinedTable):
            return rows(connection, f"SELECT count(*) FROM {table}")[0][0]

    def commit(connection: psycopg.Connection) -> bool:
        with contextlib.suppress(psycopg.Error):
            return connection.execute("COMMIT").statusmessage == "COMMIT"
        return False

    seen = set()
    took_s = None
    with Node(tmp_path) as node, concurrent.futures.ThreadPoolExecutor(1) as pool:
        for number in range(16):
            old, new, same = (f"{name}_{number}" for name in ("old", "new", "same"))
            with contextlib.closing(connect(node)) as connection:
                for table in (old, same):
                    connection.execute(f"CREATE TABLE {table} AS SELECT range AS id FROM range(100)")
                connection.execute("BEGIN")
                connection.execute(f"CREATE TABLE {new} AS FROM {old}")
                connection.execute(f"DROP TABLE {old}")
                connection.execute(f"CREATE TEMP TABLE kept AS FROM {same}")
                connection.execute(f"DROP TABLE {same}")
                connection.execute(f"CREATE TABLE {same} (id BIGINT PRIMARY KEY)")
                connection.execute(f"INSERT INTO {same} FROM kept")
                began = time.monotonic()
                outcome = pool.submit(commit, connection)
                if number < 2:
                    assert outcome.result()
                    took_s = time.monotonic() - began
                else:
                    time.sleep(random.uniform(0, took_s))
                node.kill()
                is_acknowledged = outcome.result()
            node.start()
            with connect(node) as connection:

                def state(connection=connection, tables=(old, new, same)) -> tuple:
                    with contextlib.suppress(psycopg.errors.SerializationFailure), connection.transaction():
                        connection.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
                        names = {name for (name,) in rows(connection, "SELECT tablename FROM pg_tables")}
                        return tuple(count(connection, table) if table in names else None for table in tables)
                    return ()

                # The node first finishes the commit that it had begun.
                counts = eventually(state, "the outcome")
            assert counts in [(100, None, 100), (None, 100, 100)]
            assert not is_acknowledged or counts == (None, 100, 100)
            seen.add(counts)
    print(seen)
    assert len(seen) > 1
