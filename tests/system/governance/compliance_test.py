"""Retention locks, legal holds, audited denials, and the report (docs/guides/cluster/retention-locks.md)."""

import datetime
import json

import psycopg
import pytest
from confluent_kafka import KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource
from dlog_command import dlog, dlog_at
from node import Node, NodeCluster
from protected_nodes import PASSWORD, AuthenticatingNode, as_owner, new_key
from sql_clients import connect
from waiting import eventually

PROTECTIONS = {"retention lock": "retention.lock.until=2999-01-01", "legal hold": "legal.hold=case-7"}


@pytest.fixture
def node(tmp_path):
    with AuthenticatingNode(tmp_path) as started:
        yield started


@pytest.mark.filterwarnings("ignore:alter_configs")
@pytest.mark.parametrize("protection", PROTECTIONS)
def test_a_super_user_cannot_remove_protected_records(node, protection):
    setting = PROTECTIONS[protection]
    sql = connect(node, "root", password=PASSWORD)
    sql.execute("CREATE SCHEMA s; CREATE TABLE s.t (id INT PRIMARY KEY); INSERT INTO s.t VALUES (1)")
    node.run("root", "topic", "alter", "s.t", "--config", setting)
    node.run("root", "topic", "create", "log", "--config", setting, "--config", "encryption=per-key")
    node.run("root", "kv", "put", "log", "k", "kept")
    for statement in ("DROP TABLE s.t", "DROP TABLE s.t PURGE", "TRUNCATE log", "DROP SCHEMA s CASCADE"):
        with pytest.raises(psycopg.Error, match=protection):
            sql.execute(statement)
    for command in (
        ("topic", "delete", "log"),
        ("forget", "log", "--key", "k"),
        ("topic", "alter", "log", "--delete-config", setting.partition("=")[0]),
        ("sql", "-c", "ALTER TABLE log RENAME TO other"),
        ("topic", "alter", "log", "--config", "unclean.leader.election.enable=true"),
    ):
        assert protection in node.run("root", *command, code=1)
    admin = AdminClient(
        {
            "bootstrap.servers": node.bootstrap,
            "security.protocol": "sasl_plaintext",
            "sasl.mechanism": "PLAIN",
            "sasl.username": "root",
            "sasl.password": PASSWORD,
        }
    )
    for request in (
        admin.delete_records([TopicPartition("log", 0, 1)]),
        admin.alter_configs([ConfigResource("topic", "log", {"encryption": "per-key"})]),
    ):
        with pytest.raises(KafkaException, match="POLICY_VIOLATION"):
            next(iter(request.values())).result()
    assert "kept" in node.run("root", "consume", "log")
    assert sql.execute("SELECT * FROM s.t").fetchall() == [(1,)]
    sql.execute("TRUNCATE s.t")
    assert '{"id":1}' in node.run("root", "consume", "s.t")
    assert "super user" in node.run("ann", "topic", "create", "ann1", "-c", setting, "-c", "mirror.source=x", code=1)
    node.run("root", "topic", "alter", "log", "--config", "mirror.source=x")
    assert protection in node.run("root", "topic", "delete", "log", code=1)


@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_retention_and_compaction_wait_for_the_release_of_a_hold(tmp_path, policy):
    settings = [
        f"cleanup.policy={policy}",
        "retention.ms=1",
        "retention.bytes=1",
        "segment.ms=1",
        "max.compaction.lag.ms=1",
    ]
    topics = {"held": ["legal.hold=x"], "aged": [PROTECTIONS["retention lock"], "retention.lock.ms=1"]}
    with Node(tmp_path, {"log-retention-check-interval-ms": "50", "log-cleaner-backoff-ms": "50"}) as node:
        for topic, own in topics.items():
            dlog(node, "topic", "create", topic, *(f"--config={one}" for one in settings + own))
            for value in ("first", "second", "third"):
                dlog(node, "kv", "put", topic, "k", value)
        eventually(lambda: "first" not in dlog(node, "consume", "aged"), "records beyond the lock's age are removed")
        assert "first" in dlog(node, "consume", "held")
        as_owner(node, "topic", "alter", "held", "--delete-config", "legal.hold")
        eventually(lambda: "first" not in dlog(node, "consume", "held"), "released records are removed")


def test_a_lock_is_only_extended_until_it_expires(node):
    as_owner(node, "topic", "create", "t", "-c", "retention.lock.until=2998-01-01", "-c", "retention.lock.ms=5000")
    for weaker in ("retention.lock.until=2997-01-01", "retention.lock.ms=4999"):
        assert "cannot be shortened" in as_owner(node, "topic", "alter", "t", "-c", weaker, code=1)
    assert "must be like" in as_owner(node, "topic", "alter", "t", "-c", "retention.lock.until=soon", code=1)
    as_owner(node, "topic", "alter", "t", "-c", "retention.lock.until=2999-01-01", "-c", "retention.lock.ms=-1")
    yesterday = datetime.date.today() - datetime.timedelta(days=2)
    as_owner(node, "topic", "create", "expired", "-c", f"retention.lock.until={yesterday}")
    node.run("root", "topic", "alter", "expired", "--delete-config", "retention.lock.until")
    node.run("root", "topic", "delete", "expired")


def test_a_restore_of_a_locked_table_omits_truncated_rows(node, tmp_path):
    with connect(node, "root", password=PASSWORD) as sql:
        for statement in (
            "CREATE TABLE t (n INT)",
            "INSERT INTO t VALUES (1)",
            "TRUNCATE t",
            "INSERT INTO t VALUES (2)",
        ):
            sql.execute(statement)
        as_owner(node, "topic", "alter", "t", "-c", PROTECTIONS["retention lock"])
        as_owner(node, "backup", "create", tmp_path / "backups")
        as_owner(node, "backup", "restore", tmp_path / "backups", "t", "--as", "anns")
        assert sql.execute("SELECT n FROM anns").fetchall() == [(2,)]
    assert "super user" in node.run("ann", "topic", "alter", "anns", "-c", "mirror.source=x", code=1)


def test_a_mirror_never_weakens_the_protection_of_its_target(tmp_path):
    own = ["legal.hold=case-7", "retention.lock.until=2999-01-01", "retention.lock.ms=987654"]
    with Node(tmp_path / "a") as source, Node(tmp_path / "b") as target:
        pair = ("--from", f"unix:{source.data}/dlog.sock", "--to", f"unix:{target.data}/dlog.sock")
        dlog(source, "topic", "create", "unlocked", "-c", "legal.hold=")
        dlog(source, "topic", "create", "weaker", "-c", "retention.lock.until=2998-01-01", "-c", "retention.lock.ms=9")
        dlog_at(None, "mirror", *pair, "--once")
        dlog(target, "topic", "alter", "unlocked", "weaker", *(f"--config={one}" for one in own))
        dlog(source, "produce", "weaker", text="later\n")
        dlog_at(None, "mirror", *pair, "--once")
        assert dlog(target, "consume", "weaker") == "later\n"
        for topic in ("unlocked", "weaker"):
            assert all(one.partition("=")[2] in dlog(target, "topic", "describe", topic) for one in own)


def test_denied_statements_are_audited_without_their_values(node):
    node.run(
        "root", "sql", "-c", "CREATE TABLE salaries (n INT); CREATE TABLE prices (n INT); GRANT SELECT ON prices TO ann"
    )
    with connect(node, "ann", password=PASSWORD) as sql:
        for statement in ("SELECT * FROM salaries", "INSERT INTO prices VALUES (987654321)"):
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                sql.execute(statement)

    def denials() -> str:
        events = map(json.loads, as_owner(node, "consume", "__audit").splitlines())
        return str([event for event in events if (event["action"], event["principal"]) == ("Query", "User:ann")])

    eventually(lambda: "salaries" in denials() and "prices" in denials(), "both statements are audited")
    assert "987654321" not in denials()


def failed_controls(report: str) -> dict[str, str]:
    report = json.loads(report)
    assert "not a certification" in report["disclaimer"]
    return {result["control"]: result["finding"] for result in report["results"] if not result["passed"]}


def test_the_report_follows_the_settings(tmp_path):
    settings = {"encryption-key": new_key(tmp_path / "key"), "connections-max-reauth-ms": "600000"}
    with AuthenticatingNode(tmp_path, settings) as node:
        node.run("root", "topic", "create", "loose", "-c", "retention.ms=-1")
        node.run(
            "root",
            "topic",
            "create",
            "trades",
            "-c",
            "verification=true",
            "-c",
            PROTECTIONS["retention lock"],
            "-c",
            "retention.lock.ms=189345600000",
        )
        always = {"multi-factor", "key-management", "replication", "backups"}
        failed = failed_controls(node.run("root", "compliance", "report", "--json", code=1))
        assert set(failed) == always | {"audit-log", "audit-log-lock", "retention-lock", "tamper-evidence", "erasure"}
        assert failed["retention-lock"].endswith(": loose")
        node.run("root", "topic", "alter", "__audit", "--internal", "-c", PROTECTIONS["retention lock"])
        report = node.run("root", "compliance", "report", "--json", "--topic-prefix", "trades", code=1)
        assert set(failed_controls(report)) == always
        assert "Authorization failed" in node.run("ann", "compliance", "report", code=1)


def test_any_node_releases_a_hold_and_a_dead_node_fails_the_report(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        dlog(cluster, "topic", "create", "t", "--replication-factor", 3)
        for node in cluster.nodes.values():
            dlog(node, "topic", "alter", "t", "-c", "legal.hold=x")
            assert "owner socket" in dlog(node, "topic", "alter", "t", "--delete-config", "legal.hold", code=1)
            as_owner(node, "topic", "alter", "t", "--delete-config", "legal.hold")
        failed = failed_controls(dlog(cluster, "compliance", "report", "--json", code=1))
        assert {"authentication", "access-control", "encryption-at-rest"} < set(failed) and "replication" not in failed
        cluster.nodes[3].kill()
        failed = failed_controls(dlog(cluster.nodes[1], "compliance", "report", "--json", code=1))
        assert failed["replication"] == "node 3: could not be checked"


def test_a_held_mirror_keeps_what_its_source_removes_and_a_locked_topic_fails_over(tmp_path):
    with Node(tmp_path / "a") as source, Node(tmp_path / "b") as target:
        pair = ("--from", f"unix:{source.data}/dlog.sock", "--to", f"unix:{target.data}/dlog.sock")
        dlog(source, "topic", "create", "locked", "-c", PROTECTIONS["retention lock"])
        dlog(source, "topic", "create", "held", "-c", "encryption=per-key")
        for topic in ("locked", "held"):
            dlog(source, "kv", "put", topic, "k", "kept")
        dlog_at(None, "mirror", *pair, "--once")
        dlog(target, "topic", "alter", "held", "-c", "legal.hold=x")
        dlog(source, "topic", "erase", "held", "--before", "end")
        dlog(source, "kv", "put", "held", "other", "later")
        dlog_at(None, "mirror", *pair, "--once")
        dlog(source, "forget", "held", "--key", "k")
        assert "legal hold" in dlog_at(None, "mirror", *pair, "--once", code=1)
        assert dlog(target, "consume", "held").split() == ["kept", "later"]
        as_owner(target, "topic", "alter", "held", "--delete-config", "legal.hold")
        dlog_at(None, "mirror", "failover", *pair)
        dlog(target, "kv", "put", "locked", "k", "after")
        for node in (source, target):
            assert "retention lock" in dlog(node, "topic", "delete", "locked", code=1)
