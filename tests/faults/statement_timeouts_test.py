"""A statement's timeout ends no other session, even if the statement is slow to react to it."""

import concurrent.futures
import time

import psycopg
import pytest
from node import Node, NodeCluster, children_of, suspended
from sql_clients import connect

pytestmark = pytest.mark.full
# The node kills an engine that computes for two seconds after a timeout.
STALL_S = 4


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
            time.sleep(1)
            timed = pool.submit(second.execute, "SELECT nextval('ids') FROM generate_series(1, 10000)")
            assert isinstance(timed.exception(STALL_S), psycopg.errors.QueryCanceled)
        assert idle.execute("SELECT * FROM kept").fetchall() == [(1,)]


def test_an_engine_without_cpu_time_is_not_killed_for_a_timeout(tmp_path):
    with Node(tmp_path) as node, concurrent.futures.ThreadPoolExecutor() as pool:
        busy, idle = connect(node), connect(node)
        idle.execute("CREATE TEMP TABLE kept AS SELECT 1")
        busy.execute("SET statement_timeout = 1000")
        timed = pool.submit(busy.execute, "SELECT pg_sleep(60)")
        time.sleep(0.3)
        with suspended(*children_of(node.pid)):
            time.sleep(STALL_S)
        assert isinstance(timed.exception(), psycopg.errors.QueryCanceled)
        assert idle.execute("SELECT * FROM kept").fetchall() == [(1,)]
