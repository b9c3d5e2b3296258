"""A statement's timeout ends no other session, and an engine that hangs blocks no other node."""

import concurrent.futures
import contextlib
import time

import psycopg
import pytest
from node import Node, NodeCluster, children_of, suspended
from sql_clients import connect
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
# The node kills an engine that computes for two seconds after a timeout.
STALL_S = 4
ACTIVE = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND starts_with(query, %s)"


def wait_until_active(session, prefix):
    eventually(lambda: session.execute(ACTIVE, [prefix]).fetchone(), "the statement runs", equals=(1,))


def test_a_timeout_interrupts_the_wait_for_a_sequence_without_a_quorum(tmp_path):
    with NodeCluster(tmp_path) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        node, *others = cluster.nodes.values()
        first, second, idle = (connect(node) for _ in range(3))
        first.execute("CREATE SEQUENCE ids")
        for session in first, second, idle:
            session.execute("SELECT nextval('ids')")
        idle.execute("CREATE TEMP TABLE kept AS SELECT 1")
        second.execute("SET statement_timeout = 500")
        with suspended(*(other.pid for other in others)):
            pool.submit(first.execute, "SELECT nextval('ids') FROM generate_series(1, 10000)")
            wait_until_active(idle, "SELECT nextval")
            timed = pool.submit(second.execute, "SELECT nextval('ids') FROM generate_series(1, 10000)")
            assert isinstance(timed.exception(STALL_S), psycopg.errors.QueryCanceled)
        assert idle.execute("SELECT * FROM kept").fetchall() == [(1,)]


def test_an_engine_without_cpu_time_is_not_killed_for_a_timeout(tmp_path):
    with Node(tmp_path) as node, concurrent.futures.ThreadPoolExecutor() as pool:
        busy, idle = connect(node), connect(node)
        idle.execute("CREATE TEMP TABLE kept AS SELECT 1")
        busy.execute("SET statement_timeout = 1000")
        timed = pool.submit(busy.execute, "SELECT pg_sleep(60)")
        wait_until_active(idle, "SELECT pg_sleep")
        with suspended(*children_of(node.pid)):
            time.sleep(STALL_S)
        assert isinstance(timed.exception(), psycopg.errors.QueryCanceled)
        assert idle.execute("SELECT * FROM kept").fetchall() == [(1,)]


def test_a_statement_that_ignores_its_timeout_runs_on_until_it_is_cancelled(tmp_path):
    with Node(tmp_path, {"sql-statements-max": "1"}) as node:
        busy, other = connect(node), connect(node)
        other.execute("CREATE TEMP TABLE kept AS SELECT 1")
        engines = node.engines
        busy.execute("SET statement_timeout = 500")
        busy.pgconn.send_query(b"SELECT repeat('a', 100000) LIKE '%a%a%a%a%a%a%a_b'")
        wait_until_active(other, "SELECT repeat")
        pid = busy.info.backend_pid
        eventually(lambda: "a statement ignores its timeout" in node.log, "the node warns")
        busy.close()
        time.sleep(STALL_S)
        assert other.execute("SELECT * FROM kept").fetchall() == [(1,)]
        with contextlib.suppress(psycopg.OperationalError):
            other.execute("SELECT pg_cancel_backend(%s)", [pid])
        eventually(lambda: node.engines != engines, "the engine is killed")


@pytest.mark.parametrize("take", ["UPDATE t SET n = n + 1", "SELECT pg_advisory_xact_lock(1)", "LOCK TABLE t"])
def test_an_engine_that_hangs_loses_its_locks_and_only_their_sessions(tmp_path, take):
    with NodeCluster(tmp_path) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        node, other, _ = cluster.nodes.values()
        holder, idle, waiter = connect(node), connect(node), connect(other)
        holder.execute("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
        for statement in "BEGIN", take, "INSERT INTO t VALUES (2, 0)":
            holder.execute(statement)
        waiter.execute("BEGIN")
        waiting = pool.submit(waiter.execute, take)
        # A client that is merely idle keeps its locks.
        assert concurrent.futures.wait([waiting], STALL_S).not_done
        with suspended(*children_of(node.pid)):
            waiting.result(PATIENCE_S)
            waiter.execute("COMMIT")
        with pytest.raises(psycopg.OperationalError):
            holder.execute("COMMIT")
        assert idle.execute("SELECT * FROM t").fetchall() == [(1, int(take.startswith("UPDATE")))]


def test_an_engine_that_hangs_during_a_write_keeps_its_other_sessions(tmp_path):
    with NodeCluster(tmp_path) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        node, other, _ = cluster.nodes.values()
        holder, idle, waiter = connect(node), connect(node), connect(other)
        holder.execute("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0)")
        holder.execute("BEGIN; UPDATE t SET n = n + 10")
        with suspended(*children_of(node.pid)):
            commit = pool.submit(holder.execute, "COMMIT")
            waiter.execute("UPDATE t SET n = n + 1")
        assert isinstance(commit.exception(PATIENCE_S), psycopg.errors.SerializationFailure)
        assert idle.execute("SELECT n FROM t").fetchall() == [(1,)]


def test_statements_that_wait_for_a_dead_node_stop_no_others(tmp_path):
    settings = {"sql-statements-max": "8"}
    with NodeCluster(tmp_path, 3, settings) as cluster, concurrent.futures.ThreadPoolExecutor(20) as pool:
        node, _, victim = cluster.nodes.values()
        session = connect(node)
        session.execute("CREATE TABLE healthy (n int)")
        session.execute('CREATE TABLE fragile (n int) WITH ("write.quorum" = 3)')
        writers = [connect(node) for _ in range(20)]
        with suspended(victim.pid):
            writes = [pool.submit(writer.execute, "INSERT INTO fragile VALUES (1)") for writer in writers]
            eventually(lambda: session.execute(ACTIVE, ["INSERT"]).fetchone(), "all writers wait", equals=(20,))
            session.execute("INSERT INTO healthy VALUES (1)")
            assert not any(write.done() for write in writes)
