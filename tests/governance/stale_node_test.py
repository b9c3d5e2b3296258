"""A node that has missed a change of privileges does not act on the old ones (docs/cluster.md)."""

import concurrent.futures
import contextlib
import os
import signal

import psycopg
import pytest
from node import NodeCluster, free_port, suspend
from protected_nodes import PASSWORD, as_owner
from sql_clients import connect
from tenant_clients import new_tenant, value
from waiting import eventually

pytestmark = pytest.mark.full


class AuthenticatingCluster(NodeCluster):
    """Its PostgreSQL listeners require a password."""

    def start(self, number, known):
        port = free_port()
        self.settings["postgres"] = f"sasl://127.0.0.1:{port}"
        super().start(number, known)
        self.nodes[number].postgres_port = port


def login(node, user: str) -> psycopg.Connection:
    return connect(node, f"acme..{user}", password=PASSWORD)


@pytest.fixture
def nodes(tmp_path):
    """The tenant acme has a table, its reader eve, and a second administrator, bob."""
    with AuthenticatingCluster(tmp_path, settings={"failure-detection-ms": "1500"}) as cluster:
        first = cluster.nodes[1]
        as_owner(first, "acl", "add", "--allow=ANONYMOUS", "--operation=all", "--cluster")
        new_tenant(first, "acme")
        with login(first, "admin") as admin:
            admin.execute(f"""CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2);
                CREATE USER eve PASSWORD '{PASSWORD}'; GRANT SELECT ON t TO eve;
                CREATE USER bob PASSWORD '{PASSWORD}' IN ROLE administrators""")
        yield list(cluster.nodes.values())


@contextlib.contextmanager
def paused(*nodes):
    for node in nodes:
        suspend(node.pid)
    try:
        yield
    finally:
        for node in nodes:
            os.kill(node.pid, signal.SIGCONT)


def test_a_node_without_a_lease_serves_no_open_transaction_and_no_other_session(nodes):
    stale, *others = nodes
    eve, bob = login(stale, "eve"), login(stale, "bob")
    eve.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 'private', * FROM t WHERE id = 1")
    watched = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT ''private%' OR query LIKE 'BEGIN%'"
    assert value(bob, watched.replace("%", "%%")) == 1
    with paused(*others):
        eventually(lambda: stale.metric("dlog_node_unhealthy"), "the end of the lease", equals=1)
        for session, statement in (bob, watched), (eve, "SELECT * FROM t"):
            with pytest.raises(psycopg.errors.CannotConnectNow):
                session.execute(statement)


def test_a_session_with_an_old_password_ends_when_its_node_learns_of_the_change(nodes):
    stale, *others = nodes
    with paused(stale):
        for node in others:
            eventually(lambda node=node: "considered down" in node.log, "the failure is detected")
        with login(others[0], "admin") as admin:
            admin.execute("ALTER USER eve PASSWORD 'new'")
        for node in others:
            node.kill()
    thief = login(stale, "eve")
    for node in others:
        node.start(wait_s=0)
    eventually(lambda: stale.metric("dlog_node_unhealthy"), "a new lease", equals=0)
    with pytest.raises(psycopg.Error):
        thief.execute("ALTER USER CURRENT_USER PASSWORD 'stolen'")


def test_a_repeated_revoke_waits_like_the_first(nodes):
    *healthy, silent = nodes
    first, second = (login(node, "admin") for node in healthy)
    revoke = "REVOKE SELECT ON t FROM eve"
    with paused(silent), concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(first.execute, revoke)
        eventually(lambda: not value(second, "SELECT has_table_privilege('eve', 't', 'SELECT')"), "the commit")
        assert not waiting.done()
        second.execute(revoke)
        waiting.result(timeout=2)
