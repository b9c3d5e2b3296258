"""The Python client discovers the other listeners. languages_test.py covers a failover in each language."""

import socket

import dlog
import psycopg
import pytest
from certificates import Authority
from dlog.testing import Node
from node import BINARY, NodeCluster, answers, free_port
from secure_nodes import PASSWORD, SecureCluster, add_ann, secure_settings
from waiting import PATIENCE_S, eventually


def start(settings):
    return Node(settings, program=BINARY, timeout=PATIENCE_S)


def has_ipv6():
    try:
        with socket.create_server(("::1", 0), family=socket.AF_INET6):
            return True
    except OSError:
        return False


def test_wildcard_listeners_are_discovered_on_first_use():
    host, wildcard = ("[::1]", "[::]") if has_ipv6() else ("127.0.0.1", "0.0.0.0")
    settings = {"listen": f"{host}:0", "postgres": f"{wildcard}:0", "http": f"{wildcard}:0", "anonymous.access": True}
    with start(settings) as node, node.connect(timeout=PATIENCE_S) as client:
        client.produce("t", "v")
        assert not client._config.known.listeners
        assert client.query_sql("SELECT 1").scalar() == 1
        client.notarize(b"x")
        assert client._config.known.listeners["http"] == node.http.replace(wildcard, host)


def test_a_listener_that_is_off_or_failed_to_bind_is_not_advertised(node):
    with start({"postgres": node.postgres, "http": "off"}) as other, other.connect(timeout=PATIENCE_S) as client:
        with pytest.raises(dlog.UsageError, match=r"node 1 has no --postgres listener.*postgres="):
            client.execute("SELECT 1")
        with pytest.raises(dlog.UsageError, match=r"node 1 has no --http listener.*http="):
            client.log_keys("t")


def test_an_advertised_address_replaces_the_bound_one():
    port = free_port()
    settings = {"postgres.advertise": f":{port}", "http.advertise": "db.example.org:80"}
    with start(settings) as node, node.connect(timeout=PATIENCE_S) as client:
        found = client.admin.settings("dlog:listeners")
        assert (found["postgres"], found["http"]) == (f"127.0.0.1:{port}", "db.example.org:80")


def test_a_discovered_listener_of_another_cluster_is_rejected_or_skipped(node):
    settings = {"postgres.advertise": node.postgres, "http.advertise": node.http}
    with start(settings) as mapped, mapped.connect(timeout=PATIENCE_S) as client:
        for call in (lambda: client.execute("SELECT 1"), client.postgres, lambda: client.log_keys("t")):
            with pytest.raises(dlog.UnavailableError, match=r"does not belong to the cluster.*-advertise"):
                call()
        client._config.known.listeners = {
            "postgres": f"{node.postgres},{mapped.postgres}",
            "http": f"{node.http},{mapped.http}",
        }
        client.execute("CREATE TABLE here (n INT) WITH (verification = true)")
        assert client.write_with_proof("here", {"n": 1}).offset == 0


@pytest.mark.full
def test_the_postgres_port_is_closed_until_a_cluster_node_serves(tmp_path):
    """Otherwise libpq would wait at this node instead of trying the next host."""
    with NodeCluster(tmp_path) as cluster:
        for each in cluster.nodes.values():
            each.kill()
        first = cluster.nodes[1]
        first.start(0)
        eventually(lambda: answers(first.port), "it waits for a quorum")
        with pytest.raises(psycopg.OperationalError) as error:
            psycopg.connect(host=first.host, port=first.postgres_port, connect_timeout=PATIENCE_S)
        assert not isinstance(error.value, psycopg.errors.ConnectionTimeout)


@pytest.mark.parametrize("address", ["0.0.0.0:5432", "tls://db:5432", "a,b", "db:port"])
def test_an_invalid_advertised_address_is_rejected(address):
    with pytest.raises(dlog.UnavailableError, match=r"postgres.advertise"):
        start({"postgres.advertise": address})


def test_addresses_are_refreshed_when_none_responds(node):
    with node.connect(timeout=PATIENCE_S) as client:
        for listener, call in ("postgres", lambda: client.execute("SELECT 1")), ("http", lambda: client.notarize(b"x")):
            client._config.known.listeners = {listener: "127.0.0.1:1"}
            eventually(lambda call=call: call() is not None, ignoring=dlog.UnavailableError)


def test_a_server_without_discovery_is_a_usage_error(node, monkeypatch):
    """Apache Kafka rejects the resource like any other invalid topic name."""
    monkeypatch.setattr(dlog._discovery, "_RESOURCE", "dlog:unknown")
    with node.connect(timeout=PATIENCE_S) as client, pytest.raises(dlog.UsageError, match=r"not a DLog.*postgres="):
        client.execute("SELECT 1")


def test_a_client_with_tls_does_not_discover_a_listener_without_it(tmp_path):
    authority = Authority(tmp_path)
    with start({"listen": "tls://127.0.0.1:0"} | secure_settings(authority)) as node:
        client = node.connect(ca=authority.certificate, timeout=PATIENCE_S)
        with client.postgres() as connection:
            assert connection.pgconn.ssl_in_use
        with pytest.raises(dlog.UsageError, match="no --http listener with TLS"):
            client.notarize(b"x")


@pytest.mark.full
def test_a_tenant_discovers_the_listeners_after_the_loss_of_its_bootstrap_node(run, tmp_path):
    authority = Authority(tmp_path)
    login = {"password": PASSWORD, "ca": authority.certificate, "timeout": PATIENCE_S}
    with SecureCluster(tmp_path, settings=secure_settings(authority)) as cluster:
        add_ann(run, cluster.nodes[1].data, tmp_path)

        def connect(user, number):
            options = cluster.options(number) | login
            return eventually(lambda: dlog.connect(user=user, **options), ignoring=dlog.AuthenticationError)

        for number in cluster.nodes:
            connect("ann", number).close()
        with connect("ann", 1) as ann:
            ann.execute("CREATE TABLE t (n INT) WITH (verification = true)")
            ann.admin.create_user("bob", PASSWORD)
            ann.execute("GRANT SELECT, INSERT ON t TO bob")
            ann.admin.create_user("later", PASSWORD)
        for number in cluster.nodes:  # A node that knows this user also knows the grant.
            connect("later", number).close()
        with connect("bob", 1) as bob:
            cluster.nodes[1].kill()
            assert bob.query_sql("SELECT current_user").scalar() == "bob"
            assert bob.write_with_proof("t", {"n": 1}).offset == 0
