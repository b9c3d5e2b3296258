"""Row locks beside advisory locks, engines and the system views. src/sql/node/lockmanager tests failovers."""

import concurrent.futures
import contextlib
import os
import signal

import psycopg
import pytest
from isolation_specs import WAITS, Session
from node import Node, NodeCluster
from sql_clients import connect
from waiting import eventually

LOCK_ROW = "BEGIN; SELECT id FROM t WHERE id = 1 FOR UPDATE"
LOCKING_COMMITS = "dlog_sql_locking_commits_total"


@pytest.fixture
def session():
    """Opens sessions that end with the test."""
    with contextlib.ExitStack() as stack:
        yield lambda node: stack.enter_context(
            contextlib.closing(Session(connect(node), stack.enter_context(contextlib.closing(connect(node)))))
        )


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        with connect(running) as connection:
            connection.execute("CREATE TABLE t (id INT PRIMARY KEY)")
            connection.execute("INSERT INTO t VALUES (1)")
        yield running


def run(session: Session, statement: str, expects_wait: bool = False) -> str:
    session.send(statement)
    return session.outcome(expects_wait)


def result_of(session: Session) -> str:
    eventually(lambda: session.has_returned(wait_s=0.05), "the wait ends")
    return session.result


def test_the_system_views_and_metrics_show_a_wait(node, session):
    holder, waiter = session(node), session(node)
    assert run(holder, LOCK_ROW) == "1"
    assert run(waiter, LOCK_ROW, expects_wait=True) == WAITS
    activity = f"SELECT wait_event, pg_blocking_pids(pid) FROM pg_stat_activity WHERE pid = {waiter.pid}"
    assert holder.monitor.execute(activity).fetchall() == [("tuple", [holder.pid])]
    locks = "SELECT pid, locktype, mode, granted FROM pg_locks WHERE relation = 't'::regclass"
    assert set(holder.monitor.execute(locks)) == {
        (holder.pid, "relation", "RowExclusiveLock", True),
        (waiter.pid, "relation", "RowExclusiveLock", True),
        (waiter.pid, "tuple", "ExclusiveLock", False),
    }
    assert (node.metric("dlog_sql_locks_held"), node.metric("dlog_sql_lock_waiters")) == (3, 1)
    waiter.vanish()
    eventually(lambda: node.metric("dlog_sql_locks_held"), "the vanished waiter leaves", equals=2)
    assert run(holder, "COMMIT") == "COMMIT"
    eventually(lambda: node.metric("dlog_sql_locks_held"), "all locks are released", equals=0)


def test_an_autocommit_write_of_one_row_locks_it_within_its_commit(node, session):
    writer, holder = session(node), session(node)
    run(writer, "CREATE TABLE single (id INT PRIMARY KEY, n INT)")
    before = node.metric(LOCKING_COMMITS)
    insert = "INSERT INTO single VALUES (1, 0)"
    for write in insert, "DELETE FROM single WHERE id = 1", insert:
        run(writer, write)
    update = "UPDATE single SET n = n + 1 WHERE id = 1"
    run(writer, update)
    assert (node.metric(LOCKING_COMMITS) - before, node.metric("dlog_sql_locks_held")) == (4, 0)
    for lock in [
        "SELECT n FROM single WHERE id = 1 FOR SHARE NOWAIT",
        "LOCK TABLE single IN SHARE MODE NOWAIT",
        "UPDATE single SET n = n + 10 WHERE id = 1",
        "ALTER TABLE single ADD COLUMN more INT",
    ]:
        assert not run(holder, f"BEGIN; {lock}").startswith("error")
        run(writer, "SET lock_timeout = 1")
        writer.send(update)
        assert result_of(writer) == "error 55P03"
        run(writer, "RESET lock_timeout")
        assert run(writer, update, expects_wait=True) == WAITS
        assert run(holder, "COMMIT") == "COMMIT"
        assert not result_of(writer).startswith("error")
    assert run(holder, "SELECT n FROM single") == "15"
    assert (node.metric(LOCKING_COMMITS) - before, node.metric("dlog_sql_locks_held")) == (4, 0)


def test_a_terminated_autocommit_write_that_waits_reports_no_commit(node, session):
    holder, waiter = session(node), session(node)
    assert run(holder, LOCK_ROW) == "1"
    assert run(waiter, "DELETE FROM t WHERE id = 1", expects_wait=True) == WAITS
    holder.monitor.execute(f"SELECT pg_terminate_backend({waiter.pid})")
    # The driver raises the error if it also sees the end of the connection.
    try:
        result_of(waiter)
        message = waiter.message
    except psycopg.OperationalError as error:
        message = str(error)
    assert "administrator command" in message
    assert run(holder, "COMMIT") == "COMMIT"


def test_concurrent_autocommit_updates_of_one_row_all_count(node):
    def add(_):
        with connect(node) as connection:
            for _ in range(30):
                connection.execute("UPDATE counted SET n = n + 1 WHERE id = 1")

    with connect(node) as connection, concurrent.futures.ThreadPoolExecutor(4) as threads:
        connection.execute("CREATE TABLE counted (id INT PRIMARY KEY, n INT)")
        connection.execute("INSERT INTO counted VALUES (1, 0)")
        list(threads.map(add, range(4)))
        assert connection.execute("SELECT n FROM counted").fetchone() == (120,)


def test_a_deadlock_of_a_row_lock_and_an_advisory_lock_is_detected(node, session):
    first, second = session(node), session(node)
    assert run(first, LOCK_ROW) == "1"
    run(second, "SELECT pg_advisory_lock(1)")
    assert run(second, LOCK_ROW, expects_wait=True) == WAITS
    first.send("SELECT pg_advisory_lock(1)")
    assert result_of(first) == "error 40P01"
    assert f"Process {first.pid} waits for an advisory lock; blocked by process {second.pid}." in first.message
    assert result_of(second) == "1"
    assert node.metric("dlog_sql_deadlocks_total") == 1


def test_an_idle_transaction_times_out_and_releases_its_locks(node):
    with contextlib.closing(connect(node)) as holder:
        holder.execute("SET idle_in_transaction_session_timeout = 50")
        holder.execute(LOCK_ROW)
        with connect(node) as waiter:
            assert waiter.execute("SELECT id FROM t WHERE id = 1 FOR UPDATE").fetchone() == (1,)
        with pytest.raises(psycopg.Error) as raised:
            holder.execute("COMMIT")
        assert raised.value.sqlstate == "25P03"


def test_locks_and_waits_end_with_their_engine(node, session):
    holder, waiter = session(node), session(node)
    assert run(holder, LOCK_ROW) == "1"
    assert run(waiter, LOCK_ROW, expects_wait=True) == WAITS
    (engine,) = node.engines
    os.kill(engine, signal.SIGKILL)
    eventually(lambda: node.metric("dlog_sql_locks_held"), "all locks are released", equals=0)
    assert run(session(node), f"{LOCK_ROW} NOWAIT") == "1"


@pytest.mark.full
def test_a_deadlock_of_advisory_locks_on_two_nodes_is_detected(tmp_path, session):
    with NodeCluster(tmp_path) as cluster:
        first, second = session(cluster.nodes[1]), session(cluster.nodes[2])
        run(first, "BEGIN; SELECT pg_advisory_xact_lock(1)")
        run(second, "BEGIN; SELECT pg_advisory_xact_lock(2)")
        assert run(first, "SELECT pg_advisory_xact_lock(2)", expects_wait=True) == WAITS
        second.send("SELECT pg_advisory_xact_lock(1)")
        assert result_of(second) == "error 40P01"
        run(second, "ROLLBACK")
        assert not result_of(first).startswith("error")


@pytest.mark.full
def test_autocommit_updates_through_different_nodes_respect_locks_and_all_count(tmp_path, session):
    rows, rounds = 3, 15
    update = "UPDATE counted SET n = n + 1 WHERE id = {}".format

    def add(node):
        with connect(node) as connection:
            for row in list(range(rows)) * rounds:
                assert connection.execute(update(row)).rowcount == 1

    with NodeCluster(tmp_path) as cluster:
        nodes = list(cluster.nodes.values())
        holder = session(nodes[0])
        run(holder, "CREATE TABLE counted (id INT PRIMARY KEY, n INT) WITH (partitions = 3)")
        run(holder, f"INSERT INTO counted SELECT range, 0 FROM range({rows})")
        for node in nodes:
            # For two of the nodes, the row's lock and its partition are on another one.
            writer, before = session(node), node.metric(LOCKING_COMMITS)
            run(writer, update(0))
            assert node.metric(LOCKING_COMMITS) == before + 1
            for lock in "SELECT n FROM counted WHERE id = 0 FOR SHARE NOWAIT", "LOCK TABLE counted NOWAIT":
                assert not run(holder, f"BEGIN; {lock}").startswith("error")
                assert run(writer, update(0), expects_wait=True) == WAITS
                assert run(holder, "COMMIT") == "COMMIT"
                assert not result_of(writer).startswith("error")
        with concurrent.futures.ThreadPoolExecutor(2 * len(nodes)) as threads:
            list(threads.map(add, nodes * 2))
        assert run(holder, "SELECT sum(n) FROM counted") == str(len(nodes) * (3 + 2 * rows * rounds))
        assert [node.metric("dlog_sql_locks_held") for node in nodes] == [0] * len(nodes)
