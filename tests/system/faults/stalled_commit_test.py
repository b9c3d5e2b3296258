"""A commit whose partition does not accept writes."""

import psycopg
import pytest
from node import Node
from sql_clients import connect


def test_statement_timeout_ends_a_commit_that_waits_for_replicas(tmp_path):
    with Node(tmp_path) as node, connect(node) as sql:
        sql.execute('CREATE TABLE notes (n INT) WITH ("min.insync.replicas" = 2)')
        sql.execute("SET statement_timeout = 500")
        # On a busy machine the timeout can precede the commit.
        with pytest.raises(psycopg.OperationalError, match="commit was interrupted|statement timeout"):
            sql.execute("INSERT INTO notes VALUES (1)")
        assert node.metric("dlog_sql_engines_lost_total") == 0
