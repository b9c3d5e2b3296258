"""The limits of tenants (docs/guides/cluster/tenants.md)."""

import os
import pathlib
import time

import psycopg
import pytest
from confluent_kafka import Consumer, KafkaException, TopicPartition
from node import NodeCluster
from protected_nodes import AuthenticatingNode, as_owner
from psycopg import errors
from tenant_clients import User, new_tenant, usage_of, value
from waiting import eventually


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with AuthenticatingNode(tmp_path_factory.mktemp("limits")) as started:
        yield started


@pytest.mark.parametrize(
    ("limit", "statement"),
    [
        ("topics.max=2", "CREATE TABLE more (n INT)"),
        ("partitions.max=5", "CREATE TABLE more (n INT) WITH (partitions = 4)"),
        ("metadata.bytes=2000", f"COMMENT ON TABLE t IS '{'x' * 2000}'"),
        ("topic.max.retention.ms=1000", 'CREATE TABLE more (n INT) WITH ("retention.ms" = -1)'),
        ("disk.bytes=1", "SELECT 1"),
    ],
    ids=lambda text: text[:20],
)
def test_a_limit_inside_a_transaction_rolls_all_of_it_back(node, limit, statement):
    setting = limit.partition("=")[0]
    name = setting.replace(".", "-")
    with new_tenant(node, name).connect() as sql:
        sql.execute("CREATE TABLE t (id INT PRIMARY KEY) WITH (partitions = 2); INSERT INTO t VALUES (0)")
        transaction = f"INSERT INTO t FROM range(1, 10); {statement}"
        as_owner(node, "tenant", "alter", name, "-c", limit)
        with pytest.raises(errors.ConfigurationLimitExceeded, match=limit), sql.transaction():
            sql.execute(transaction)
        assert value(sql, "SELECT count(*) FROM t") == 1
        as_owner(node, "tenant", "alter", name, "--delete-config", setting)
        sql.execute(transaction)
        assert value(sql, "SELECT count(*) FROM t") == 10


def test_views_users_and_connections_are_limited(node):
    admin = new_tenant(node, "small", "views.max=0", "users.max=2")
    with admin.connect() as sql:
        sql.execute("CREATE TABLE t (n INT)")
        for statement in ("CREATE MATERIALIZED VIEW v AS SELECT sum(n) AS n FROM t", "CREATE USER ann"):
            with pytest.raises(errors.ConfigurationLimitExceeded):
                sql.execute(statement)
        as_owner(node, "tenant", "alter", "small", "-c", "connections.max=1")
        with pytest.raises(psycopg.OperationalError, match="connections.max=1"):
            admin.connect()
        admin.http("/v1/whoami", status=429)
        admin.run("topic", "list", "--timeout-ms", 500, code=1)
    eventually(admin.connect, ignoring=psycopg.OperationalError).close()


def test_the_grants_of_one_transaction_are_limited_before_its_commit(node):
    tables, roles = [f"t{n}" for n in range(20)], [f"r{n}" for n in range(600)]
    with new_tenant(node, "generous").connect() as sql:
        sql.execute("".join(f"CREATE TABLE {table} (n INT);" for table in tables))
        sql.execute("BEGIN;" + "".join(f"CREATE ROLE {role};" for role in roles))
        with pytest.raises(errors.ProgramLimitExceeded):
            sql.execute(f"GRANT ALL ON {', '.join(tables)} TO {', '.join(roles)}")


def test_metrics_report_usage_and_limits(node):
    new_tenant(node, "billed", "topics.max=7").run("produce", "billed..t", text="x" * 1000 + "\n")

    def metric(name: str, labels: str = "") -> str:
        series = f'dlog_tenant_{name}{{tenant="billed"{labels}}} '
        return User(node, "root").http("/metrics").partition(series)[2].partition("\n")[0]

    eventually(lambda: metric("usage", ',resource="topics"'), equals="2")  # with the database
    assert metric("limit", ',resource="topics"') == "7"
    assert float(metric("written_bytes_total")) > 0


def test_a_query_fails_beyond_the_tenants_memory(node):
    query = "SELECT len(list(range)) FROM range(20000000)"
    with new_tenant(node, "modest", "sql.memory.bytes=128MiB").connect() as sql, pytest.raises(errors.OutOfMemory):
        sql.execute(query)
    with new_tenant(node, "ample", "sql.memory.bytes=2GiB").connect() as sql:
        assert value(sql, query) == 20_000_000


def test_a_full_tenant_frees_its_own_space(node):
    admin = new_tenant(node, "full", "disk.bytes=1MiB")
    with admin.connect() as sql:
        sql.execute("CREATE TABLE large (s TEXT); CREATE TABLE t (n INT)")
        with pytest.raises(errors.ConfigurationLimitExceeded):
            sql.execute("INSERT INTO large SELECT md5(range::text) FROM range(400000)")
        assert value(sql, "SELECT count(*) FROM large") == 0
        # The rejection may have counted the batches in flight twice.
        as_owner(node, "tenant", "alter", "full", "-c", "disk.bytes=200KiB")
        assert "disk.bytes" in admin.run("produce", "full..t", text="{}\n", code=1)
        with pytest.raises(errors.ConfigurationLimitExceeded):
            sql.execute("NOTIFY jobs")
        assert usage_of(node, "full")["disk.bytes"] < 5 << 20
        sql.execute("DROP TABLE large PURGE")
        eventually(lambda: sql.execute("INSERT INTO t VALUES (1)"), ignoring=errors.ConfigurationLimitExceeded)


def test_committed_offsets_are_limited_until_their_group_is_deleted(node):
    admin = new_tenant(node, "offsets")
    admin.run("topic", "create", "offsets..t")
    consumer = Consumer(admin.kafka | {"group.id": "offsets..g"})
    offsets = [TopicPartition("offsets..t", 0, 0, "x" * 4000)]
    consumer.commit(offsets=offsets, asynchronous=False)
    as_owner(node, "tenant", "alter", "offsets", "-c", "groups.bytes=4000", "-c", "producers.max=0")
    assert "producers.max" in admin.run("produce", "offsets..t", text="x\n", code=1)
    eventually(lambda: usage_of(node, "offsets")["groups.bytes"] > 5000)
    with pytest.raises(KafkaException, match="POLICY_VIOLATION"):
        consumer.commit(offsets=offsets, asynchronous=False)
    consumer.close()
    admin.run("group", "delete", "offsets..g")
    eventually(lambda: usage_of(node, "offsets")["groups.bytes"], equals=0)


def test_a_statement_fails_at_the_spill_limit(node):
    query = "SELECT count(*) FROM (SELECT DISTINCT repeat('x', 100) || range FROM range(1000000))"
    with new_tenant(node, "spill", "sql.memory.bytes=64MiB", "sql.spill.bytes=1MiB").connect() as sql:
        with pytest.raises(psycopg.OperationalError, match="sql.spill.bytes"):
            sql.execute(query)
        assert value(sql, "SELECT 1") == 1


@pytest.mark.full  # On a saturated machine, the engine yields before it has used up its share.
def test_an_engine_above_its_cpu_share_is_paused_and_can_still_be_cancelled(node):
    others = set(node.engines)
    with new_tenant(node, "busy", "sql.cpu.percent=5").connect() as sql:
        (engine,) = set(node.engines) - others
        sql.pgconn.send_query(b"SELECT sum(hash(range)) FROM range(1000000000000)")
        eventually(lambda: "(stopped)" in pathlib.Path(f"/proc/{engine}/status").read_text())
        sql.cancel()
        assert b"canceling statement" in sql.pgconn.get_result().error_message
        assert sql.pgconn.get_result() is None and value(sql, "SELECT 1") == 1
    assert usage_of(node, "busy")["sql.cpu.ms"] >= 500


def test_changes_beyond_the_burst_are_delayed(node):
    admin = new_tenant(node, "hasty", "changes.per.second=1")
    with admin.connect() as sql:
        began = time.monotonic()
        for number in range(14):
            sql.execute(f"CREATE ROLE r{number}")
        # The burst admits 10 changes. A slow machine cannot violate a lower bound.
        assert time.monotonic() - began >= 3


def test_tenants_take_turns_at_the_nodes_last_engine(tmp_path):
    with AuthenticatingNode(tmp_path, {"sql-tenant-engines-max": "1"}) as node:
        first, second = new_tenant(node, "first"), new_tenant(node, "second")
        with first.connect() as sql:
            with sql.transaction():
                sql.execute("CREATE TABLE t (n INT); INSERT INTO t VALUES (1)")
                with pytest.raises(psycopg.OperationalError, match="engines available to this tenant"):
                    second.connect()
            with second.connect() as other:
                assert value(other, "SELECT count(*) FROM pg_tables WHERE tablename = 't'") == 0
            assert value(sql, "SELECT n FROM t") == 1


def test_the_disk_limit_counts_all_replicas_and_survives_a_dead_node(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        first = cluster.nodes[1]
        as_owner(first, "acl", "add", "--allow=ANONYMOUS", "--operation=all", "--cluster", "--topic=*")
        new_tenant(first, "acme")
        as_owner(first, "topic", "create", "acme..t", "--partitions", 3, "--replication-factor", 3)
        for partition in range(3):
            as_owner(first, "produce", "acme..t", "--partition", partition, text=os.urandom(50_000).hex())
        as_owner(first, "tenant", "alter", "acme", "-c", "disk.bytes=800000")

        def is_full() -> bool:
            return all(900_000 < usage_of(cluster.nodes[one], "acme")["disk.bytes"] < 950_000 for one in (1, 2))

        eventually(is_full)
        assert "disk.bytes" in as_owner(first, "produce", "acme..t", text="x\n", code=1)
        cluster.nodes[3].kill()
        as_owner(first, "consume", "acme..t")  # Waits for new leaders.
        eventually(is_full)
        as_owner(first, "topic", "delete", "acme..t")
        eventually(lambda: usage_of(first, "acme")["disk.bytes"], equals=0)
