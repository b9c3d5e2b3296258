"""A node with stale privileges or a wrong clock grants nothing outdated (docs/guides/cluster/clusters.md)."""

import concurrent.futures
import contextlib
import http.client
import json
import struct
import time

import psycopg
import pytest
from dlog_command import dlog_at
from machines import SkewedCluster
from node import free_port, suspended
from protected_nodes import PASSWORD, as_owner, private_file
from sql_clients import connect
from tenant_clients import new_tenant, value
from waiting import eventually
from wire import Connection, sized, text

pytestmark = pytest.mark.full
SASL_AUTHENTICATION_FAILED = 58


class AuthenticatingCluster(SkewedCluster):
    """Its PostgreSQL listeners, and a second Kafka listener of each node, require a password."""

    def start(self, number, known):
        self.plain_port, sasl_port, port = free_port(), free_port(), free_port()
        self.settings["listen"] = f"127.0.0.1:{self.plain_port},sasl://127.0.0.1:{sasl_port}"
        self.settings["postgres"] = f"sasl://127.0.0.1:{port}"
        super().start(number, known)
        self.nodes[number].postgres_port, self.nodes[number].sasl_port = port, sasl_port

    def place(self, number):
        return super().place(number) | {"port": self.plain_port}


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


def http_request(node, method: str, path: str, body: dict | None = None, **headers: str) -> http.client.HTTPResponse:
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=60)) as line:
        line.request(method, path, body and json.dumps(body), {"X-Requested-With": "test"} | headers)
        return line.getresponse()


def paused(*nodes):
    return suspended(*(node.pid for node in nodes))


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


def test_a_node_without_a_lease_runs_no_view_or_function_even_if_it_reads_no_table(nodes):
    stale, *others = nodes
    admin = login(stale, "admin")
    admin.execute("CREATE VIEW v AS SELECT 1; CREATE FUNCTION f() RETURNS int AS 'SELECT 1' LANGUAGE sql")
    admin.execute("PREPARE of_view AS SELECT * FROM v; PREPARE of_function AS SELECT f()")
    statements = "SELECT * FROM v", "SELECT f()", "EXECUTE of_view", "EXECUTE of_function"
    for statement in statements:
        admin.execute(statement, prepare=True)
    with paused(*others):
        eventually(lambda: stale.metric("dlog_node_unhealthy"), "the end of the lease", equals=1)
        for statement in statements:
            with pytest.raises(psycopg.errors.CannotConnectNow):
                admin.execute(statement)


def test_a_login_that_began_before_a_password_change_does_not_accept_the_old_password(nodes):
    thief = Connection(nodes[0].sasl_port, 60)
    thief.call(17, 1, text("PLAIN"))
    login(nodes[1], "admin").execute("ALTER USER eve PASSWORD 'new'")
    assert thief.call(36, 0, sized(f"\0acme..eve\0{PASSWORD}".encode())).number("h") == SASL_AUTHENTICATION_FAILED


def test_a_sign_out_fails_on_a_node_that_has_missed_the_cookies_password(nodes):
    stale, *others = nodes
    with paused(stale):
        login(others[0], "admin").execute("ALTER USER eve PASSWORD 'new'")
        signed_in = http_request(others[0], "POST", "/v1/sign-in", {"user": "acme..eve", "password": "new"})
        for node in others:
            node.kill()
    cookie = signed_in.headers["Set-Cookie"].split(";")[0]
    assert http_request(stale, "DELETE", "/v1/sign-in", Cookie=cookie).status == 503


def test_drop_if_exists_succeeds_only_once_no_node_can_serve_the_table(nodes):
    """It may repeat a DROP whose outcome was unknown."""
    first, *others = nodes
    with login(first, "admin") as admin:
        admin.execute("DROP TABLE t; DROP TABLE IF EXISTS t")
        with paused(*others), pytest.raises(psycopg.errors.CannotConnectNow, match="dropped on all nodes"):
            eventually(lambda: first.log.count("considered down") >= 2, "the failures are detected")
            admin.execute("DROP TABLE IF EXISTS t")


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


def test_the_console_of_a_node_without_a_lease_serves_only_its_overview(nodes):
    stale, *others = nodes

    def status(method: str, path: str) -> int:
        return http_request(stale, method, path).status

    with paused(*others):
        eventually(lambda: stale.metric("dlog_node_unhealthy"), "the end of the lease", equals=1)
        assert [status("GET", "/v1/cluster"), status("GET", "/readyz")] == [200, 503]
        assert [status("GET", "/v1/access"), status("PATCH", "/v1/access"), status("GET", "/v1/tenants")] == [503] * 3


def test_a_forwarded_request_does_not_act_for_a_new_user_of_the_same_name(nodes):
    stale, *others = nodes
    old = Connection(stale.sasl_port, 60)
    old.call(17, 1, text("PLAIN"))
    assert old.call(36, 0, sized(f"\0acme..eve\0{PASSWORD}".encode())).number("h") == 0
    with paused(stale):
        for node in others:
            eventually(lambda node=node: "considered down" in node.log, "the failure is detected")
        with login(others[0], "admin") as admin:
            admin.execute("REVOKE ALL ON t FROM eve; DROP USER eve; CREATE USER eve PASSWORD 'new'")
        as_owner(others[0], "topic", "create", "acme..payroll", "--replication-factor", "2")
        as_owner(others[0], "acl", "add", "--allow=acme..eve", "--operation=all", "--topic=acme..payroll")
        for node in others:
            node.kill()
    old.send(20, 1, struct.pack(">i", 1) + text("payroll") + struct.pack(">i", 30_000))  # DeleteTopics
    for node in others:
        node.start(wait_s=0)
    with pytest.raises(OSError):
        old.receive()
    eventually(lambda: stale.metric("dlog_node_unhealthy"), "a new lease", equals=0)
    assert "payroll" in as_owner(stale, "topic", "list")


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


def test_credentials_expire_on_the_clusters_time(tmp_path):
    week_s = 7 * 86_400
    with AuthenticatingCluster(tmp_path, settings={"super-users": "User:root"}) as cluster:
        right, slow, fast = cluster.nodes.values()
        cluster.shift_clock(2, -week_s)
        cluster.shift_clock(3, week_s)
        for node in slow, fast:
            eventually(lambda node=node: node.metric("dlog_clock_skewed_cores"), "the skew is noticed", equals=1)
        as_owner(right, "user", "add", "root", "--password-file", private_file(tmp_path / "password", PASSWORD))

        for issuer in slow, fast:
            signed_in = http_request(issuer, "POST", "/v1/sign-in", {"user": "root", "password": PASSWORD})
            cookie = signed_in.headers["Set-Cookie"].split(";")[0]
            statuses = [http_request(node, "GET", "/v1/whoami", Cookie=cookie).status for node in (right, slow, fast)]
            assert statuses == [200] * 3

        def list_topics(node, lifetime: str, delay_s: float, **expected) -> str:
            token = as_owner(right, "capability", "issue", "--owner", "root", "--topic", "t", "--expires", lifetime)
            time.sleep(delay_s)
            login = ("-X", f"sasl.token.file={private_file(tmp_path / 'token', token)}")
            return dlog_at(f"127.0.0.1:{node.sasl_port}", "topic", "list", *login, **expected)

        list_topics(fast, "1h", 1)
        assert "expired" in list_topics(slow, "1s", 3, code=1)
