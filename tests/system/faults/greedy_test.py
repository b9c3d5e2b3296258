"""Statements that want more than there is end their engine at worst: the node and its other clients go on."""

import concurrent.futures
import contextlib
import os
import signal
import threading
import sys

import confluent_kafka
import psycopg
import pytest
from ended_sessions import session_ends
from greedy import GREEDY, written_mib
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually

MEMORY_MIB = 256
# One process of the engine may write to so much memory, with its stacks: see `sqlnode/engine_command.cc`.
PROCESS_MIB = 2 * MEMORY_MIB + 512


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path, {"sql-memory-bytes": f"{MEMORY_MIB}MiB", "sql-statements-max": "4"}) as running:
        yield running


def run_greedily(node: Node, statement: str) -> str:
    """The SQLSTATE of its failure, or nothing."""
    try:
        with connect(node, "eve") as connection:
            # Some would take minutes, and end with the limit of memory or with this one.
            connection.execute("SET statement_timeout = '3s'")
            connection.execute(statement).fetchall()
        return ""
    except psycopg.Error as error:
        return error.sqlstate or "08006"


def test_greedy_statements_end_neither_the_node_nor_its_other_work(node):
    node_pid = node.process.pid
    with connect(node) as connection:
        connection.execute("CREATE TABLE t (n BIGINT)")
        connection.execute("INSERT INTO t VALUES (7)")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    failed = []
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        greedy = [pool.submit(run_greedily, node, statement) for statement in GREEDY]
        while not all(one.done() for one in greedy):
            producer.produce("t", b'{"n":1}', on_delivery=lambda error, _: error and failed.append(error))
            assert producer.flush(PATIENCE_S) == 0
            assert all(written_mib(pid) <= PROCESS_MIB for pid in node.engines)
    # Out of memory, cancelled, or ended with the engine.
    assert {one.result() for one in greedy} <= {"", "53200", "57014", "57P02", "57P03", "08006"}
    assert failed == []
    assert node.process.poll() is None and node.process.pid == node_pid
    assert written_mib(node_pid) < 200
    with connect(node) as connection:
        assert connection.execute("SELECT min(n), max(n) FROM t").fetchone() == (1, 7)


def test_a_statement_that_ignores_a_cancel_ends_with_its_engine(node):
    with connect(node) as other, connect(node, "eve") as greedy:
        assert other.execute("SELECT 1").fetchone() == (1,)
        (first,) = node.engines
        with pytest.raises(psycopg.OperationalError, match="SQL engine exited"):
            # On a busy machine an early cancel ends the statement before it comes to the call that nothing stops.
            for delay_s in (0.5, 2, 5, 25):
                threading.Timer(delay_s, greedy.cancel_safe).start()
                with contextlib.suppress(psycopg.errors.QueryCanceled):
                    greedy.execute("SELECT len(regexp_extract_all(repeat('x', 4000000), 'x*y|x'))")
        # A session that has only rested hears of it too.
        with pytest.raises(psycopg.OperationalError, match="SQL engine exited"):
            other.execute("SELECT 1")
    with connect(node) as other:
        assert other.execute("SELECT 1").fetchone() == (1,)
    eventually(lambda: first not in node.engines, "the first engine ends")
    assert len(node.engines) == 1


def test_an_engine_that_is_killed_takes_nothing_along(node):
    with connect(node) as connection:
        connection.execute("CREATE TABLE k (id BIGINT PRIMARY KEY, n BIGINT)")
    for number in range(20):
        with connect(node) as connection:
            connection.execute("INSERT INTO k VALUES (%s, 0)", [number])
            connection.execute("BEGIN")
            connection.execute("UPDATE k SET n = 1")
            for pid in node.engines:
                os.kill(pid, signal.SIGKILL)
            with session_ends(connection):
                connection.execute("COMMIT")
    with connect(node) as connection:
        assert connection.execute("SELECT count(*), max(n) FROM k").fetchone() == (20, 0)


# Starts a program on a kernel that seems to have no Landlock: landlock_create_ruleset (444) fails with ENOSYS.
WITHOUT_LANDLOCK = """
import ctypes, os, struct, sys
rules = [(0x20, 0, 0, 0), (0x15, 0, 1, 444), (0x06, 0, 0, 0x50000 | 38), (0x06, 0, 0, 0x7FFF0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *rule) for rule in rules))
prctl = ctypes.CDLL(None).prctl
assert prctl(38, 1, 0, 0, 0) == 0 and prctl(22, 2, struct.pack("HP", len(rules), ctypes.addressof(code)), 0, 0) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""


def test_without_landlock_an_engine_works_without_files(tmp_path):
    with Node(tmp_path, within=[sys.executable, "-c", WITHOUT_LANDLOCK]) as node, connect(node) as connection:
        connection.execute("CREATE TABLE k (id BIGINT PRIMARY KEY, n BIGINT)")
        connection.execute("INSERT INTO k SELECT range, range FROM range(50000)")
        assert connection.execute("SELECT sum(n) FROM k").fetchone() == (1249975000,)
        assert connection.execute("SELECT n FROM k WHERE id = 7").fetchone() == (7,)
        node.wait_for_log("a kernel without Landlock")
        assert list(node.data.glob("sql-*/*")) == []
