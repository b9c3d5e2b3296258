"""The open SQL transaction of a node that fails is aborted long before its timeout."""

import os
import signal

import psycopg
import pytest
from node import NodeCluster, suspend
from sql_clients import connect
from waiting import eventually


def total(nodes, metric):
    return sum(node.metric(metric) for node in nodes)


def test_a_silent_node_loses_its_import_and_blocks_nobody(tmp_path):
    # Leaders are steady, because a false suspicion would abort the import before the test stops its node.
    with NodeCluster(tmp_path, 3) as cluster:
        first, second, silent = cluster.nodes.values()
        with connect(first) as sql, connect(silent) as importer:
            sql.execute("CREATE TABLE notes (n INT, body TEXT) WITH (partitions = 1)")
            eventually(lambda: importer.execute("SELECT * FROM notes"), ignoring=psycopg.errors.UndefinedTable)
            cursor = importer.cursor()
            with pytest.raises(psycopg.errors.SerializationFailure), cursor.copy("COPY notes FROM STDIN") as copy:
                # An import of more than 32 MiB writes its rows before it commits.
                for _ in range(400):
                    copy.write_row((0, "x" * 100_000))
                eventually(lambda: total(cluster.nodes.values(), "dlog_transactions_open"), "the transaction is open")
                suspend(silent.pid)
                try:
                    eventually(lambda: total([first, second], "dlog_transactions_orphaned_total"), "it is aborted")
                    sql.execute("INSERT INTO notes VALUES (1, 'later')")
                    eventually(lambda: sql.execute("SELECT n FROM notes").fetchall(), equals=[(1,)])
                finally:
                    os.kill(silent.pid, signal.SIGCONT)
            assert sql.execute("SELECT n FROM notes").fetchall() == [(1,)]
