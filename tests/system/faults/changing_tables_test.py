"""Statements tell the truth while their table is dropped, compacted or their client cancels."""

import contextlib
import os
import signal
import subprocess
import threading

import confluent_kafka
import psycopg
import pytest
from dlog_command import dlog
from node import Node, NodeCluster, suspend
from sql_clients import connect
from waiting import PATIENCE_S, eventually

CREATE = "CREATE TABLE {} (k BIGINT PRIMARY KEY, v VARCHAR)"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("changing"), {"log-cleaner-backoff-ms": "50"}) as running:
        yield running


def make_anew(connection: psycopg.Connection, table: str, value: str) -> None:
    connection.execute(f"DROP TABLE IF EXISTS {table}")
    connection.execute(CREATE.format(table))
    connection.execute(f"INSERT INTO {table} VALUES (1, '{value}')")


def test_a_change_of_a_dropped_table_does_not_reach_the_next_of_its_name(node):
    with connect(node) as one, connect(node) as other:
        make_anew(other, "again", "old")
        one.execute("BEGIN")
        one.execute("UPDATE again SET v = v || '+' WHERE k = 1")
        # Unlike DROP TABLE, DeleteTopics does not wait for the writer's lock.
        dlog(node, "topic", "delete", "again")
        make_anew(other, "again", "new")
        with pytest.raises(psycopg.errors.SerializationFailure, match="altered or dropped"):
            one.execute("COMMIT")
        assert one.execute("SELECT v FROM again").fetchall() == [("new",)]


def test_a_node_that_has_slept_does_not_take_a_new_table_for_the_old_one(tmp_path):
    with contextlib.closing(NodeCluster(tmp_path, steady_leaders=False)) as cluster:
        awake, sleeper = cluster.nodes[1], cluster.nodes[3]
        with connect(awake) as fresh, connect(sleeper) as stale:
            make_anew(fresh, "t", "old")
            eventually(lambda: ("t",) in stale.execute("SHOW TABLES").fetchall(), "the table is known")
            assert stale.execute("SELECT v FROM t").fetchall() == [("old",)]
            suspend(sleeper.pid)
            # The sleeper may have been the controller.
            eventually(lambda: make_anew(fresh, "t", "new"), equals=None, ignoring=psycopg.errors.CannotConnectNow)
            threading.Timer(0.2, os.kill, (sleeper.pid, signal.SIGCONT)).start()
            # Between the two tables it knows none.
            with contextlib.suppress(psycopg.errors.UndefinedTable):
                stale.execute("UPDATE t SET v = v || '+' WHERE k = 1")
            assert fresh.execute("SELECT v FROM t").fetchall() in ([("new",)], [("new+",)])


def commit_while_cancelled(node: Node, statement: str) -> bool:
    """Returns whether the client was told that it has committed."""
    with contextlib.closing(connect(node)) as connection:
        connection.execute("BEGIN")
        connection.execute(statement)
        connection.pgconn.send_query(b"COMMIT")
        connection.pgconn.flush()
        connection.cancel_safe()
        return connection.pgconn.get_result().status == psycopg.pq.ExecStatus.COMMAND_OK


def test_a_commit_that_was_cancelled_has_written_nothing(node):
    with connect(node) as connection:
        connection.execute(CREATE.format("cancelled"))
        insert = "INSERT INTO cancelled VALUES ({}, '')"
        keys = [(key,) for key in range(40) if commit_while_cancelled(node, insert.format(key))]
        assert connection.execute("SELECT k FROM cancelled ORDER BY k").fetchall() == keys


def test_a_row_whose_deletion_compaction_has_removed_is_gone(node):
    settings = """"min.compaction.lag.ms" = 0, "delete.retention.ms" = 100, "segment.ms" = 50,
        "min.cleanable.dirty.ratio" = 0.01"""
    with connect(node) as connection:
        connection.execute(f"{CREATE.format('compacted')} WITH ({settings})")
        connection.execute("INSERT INTO compacted VALUES (1, 'stays'), (2, 'goes')")
        assert connection.execute("SELECT count(*) FROM compacted").fetchone() == (2,)
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
        producer.produce("compacted", key=b"2", value=None)

        def is_removed() -> bool:
            producer.produce("compacted", key=b"1", value=b'{"v":"stays"}')
            assert producer.flush(PATIENCE_S) == 0
            consume = ["kcat", "-b", node.bootstrap, "-t", "compacted", "-Ceq", "-f", "%k "]
            return (
                b"2" not in subprocess.run(consume, check=True, capture_output=True, timeout=PATIENCE_S).stdout.split()
            )

        eventually(is_removed, "compaction removes the deletion")
        assert connection.execute("SELECT k FROM compacted").fetchall() == [(1,)]
