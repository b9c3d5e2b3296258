"""SQL on a mirror's target sees only states of the source."""

import concurrent.futures
import json
import threading

import confluent_kafka
import psycopg
import pytest
from mirrors import dlog, mirror
from node import Node
from waiting import eventually

pytestmark = pytest.mark.full

TOTAL = "SELECT (SELECT sum(n) FROM a) + (SELECT sum(n) FROM b)"
TRANSFER = "BEGIN; UPDATE a SET n = n - 10; INSERT INTO b VALUES (10); COMMIT"


def connect(node: Node) -> psycopg.Connection:
    return psycopg.connect(host=node.host, port=node.postgres_port, user="ann", dbname="dlog", autocommit=True)


def value(sql: psycopg.Connection, query: str):
    return sql.execute(query).fetchone()[0]


@pytest.fixture
def sites():
    with Node() as east, Node() as west, connect(east) as source, connect(west) as target:
        source.execute("CREATE TABLE a (id INT PRIMARY KEY, n INT); CREATE TABLE b (n INT) WITH (partitions = 1);"
                       "INSERT INTO a VALUES (1, 100); INSERT INTO b VALUES (0)")
        mirror("", east, west, "--once")
        yield east, west, source, target


def test_a_transaction_fails_once_its_state_is_gone(sites):
    east, west, source, target = sites
    target.execute("CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n FROM b")
    target.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM a")
    source.execute("BEGIN; UPDATE a SET n = 90; TRUNCATE b; INSERT INTO b VALUES (10); COMMIT")
    mirror("", east, west, "--once")
    with pytest.raises(psycopg.errors.SnapshotTooOld, match='the mirror table "b"'):
        target.execute("SELECT * FROM b")
    target.execute("ROLLBACK")
    assert value(target, TOTAL) == 100
    eventually(lambda: value(target, "SELECT n FROM total") == 10, "the view follows the mirror")
    target.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM a")
    dlog("mirror", "failover", "--to", west.bootstrap, "--force", "--yes")
    with pytest.raises(psycopg.errors.SerializationFailure, match="has been failed over"):
        target.execute("SELECT * FROM b")
    target.execute("ROLLBACK")
    assert value(target, TOTAL) == 100


def test_tables_at_different_snapshots_are_read_only_apart(sites):
    east, west, source, target = sites
    source.execute(TRANSFER)
    mirror("", east, west, "--once", "--topics", "a")
    assert (value(target, "SELECT n FROM a"), value(target, "SELECT sum(n) FROM b")) == (90, 0)
    for statements in (TOTAL, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM a; SELECT * FROM b"):
        with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="at another snapshot of its source"):
            target.execute(statements)
        target.execute("ROLLBACK")
    mirror("", east, west, "--once")
    assert value(target, TOTAL) == 100
    source.execute(TRANSFER)
    mirror("", east, west, "--once", "--no-snapshots")
    assert value(target, "SELECT n FROM a") == 80


def test_a_table_that_is_copied_outside_its_rounds_is_not_silently_stale(sites):
    east, west, source, target = sites
    denial = ["--deny", "ANONYMOUS", "--operation", "all", "--topic", "__mirror.*"]
    for rule in (["--allow", "*", "--operation", "all", "--cluster", "--topic", "*", "--group", "*"], denial):
        dlog("acl", "add", *rule, "--bootstrap", west.bootstrap)
    source.execute(TRANSFER)
    mirror("", east, west, "--once", "--no-snapshots")
    with connect(west) as reader, pytest.raises(psycopg.errors.CannotConnectNow, match="copied outside its rounds"):
        reader.execute("SELECT n FROM a")
    dlog("mirror", "--from", east.bootstrap, "--to", f"unix:{west.data}/dlog.sock", "--once", "--no-snapshots")
    with connect(west) as reader:
        assert value(reader, "SELECT n FROM a") == 90


def test_a_snapshot_that_has_rows_of_a_table_but_not_its_entry_into_the_rounds_fails(sites):
    """Clock skew has the same effect on a table's first append."""
    east, west, source, target = sites
    source.execute("CREATE TABLE c (n INT) WITH (partitions = 1); INSERT INTO c VALUES (1)")
    mirror("", east, west, "--once", "--no-snapshots", "--topics", "c")
    assert value(target, "SELECT n FROM c") == 1
    target.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
    mirror("", east, west, "--once")
    with pytest.raises(psycopg.errors.SnapshotTooOld, match='the mirror table "c"'):
        target.execute("SELECT n FROM c")
    target.execute("ROLLBACK")
    assert value(target, "SELECT n FROM c") == 1


def test_rounds_that_end_between_a_commit_and_its_markers_show_whole_transactions(sites):
    east, west, source, target = sites
    stop = threading.Event()

    def transfer() -> None:
        while not stop.is_set():
            source.execute(TRANSFER)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        transfers = pool.submit(transfer)
        try:
            for _ in range(15):
                mirror("", east, west, "--once")
                assert value(target, TOTAL) == 100
                shown = value(target, "SELECT n FROM a WHERE id = 1")
                assert shown + 10 * value(target, "SELECT count(*) - 1 FROM b") == 100
        finally:
            stop.set()
    transfers.result()
    dlog("mirror", "failover", "--to", west.bootstrap, "--force", "--yes", "--no-snapshots")
    assert (value(target, TOTAL), value(target, "SELECT n FROM a")) == (100, shown)


def deny_served_cuts(west):
    for rule in (["--allow", "*", "--operation", "all", "--cluster", "--topic", "*", "--group", "*"],
                 ["--deny", "ANONYMOUS", "--operation", "all", "--topic", "__mirror.*"]):
        dlog("acl", "add", *rule, "--bootstrap", west.bootstrap)


def test_a_failover_without_access_to_the_served_cuts_aborts_no_transaction_of_a_table(sites):
    east, west, _, _ = sites
    producer = confluent_kafka.Producer({"bootstrap.servers": east.bootstrap, "transactional.id": "open"})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("b", '{"n":5}')
    producer.flush()
    with connect(east) as source:
        source.execute(TRANSFER)
    mirror("", east, west, "--once")
    deny_served_cuts(west)
    failover = ["mirror", "failover", "--force", "--yes", "--to"]
    for options in ([], ["--no-snapshots"]):
        assert "b has an open transaction" in dlog(*failover, west.bootstrap, *options, code=1).stderr
    dlog(*failover, f"unix:{west.data}/dlog.sock", "--no-snapshots")
    with connect(west) as reader:
        assert value(reader, TOTAL) == 100


def test_a_failover_without_access_to_the_served_cuts_needs_a_flag_for_a_plain_topic(sites):
    east, west, _, _ = sites
    dlog("topic", "create", "plain", "--partitions", "1", "--bootstrap", east.bootstrap)
    producer = confluent_kafka.Producer({"bootstrap.servers": east.bootstrap, "transactional.id": "open"})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("plain", "open")
    producer.flush()
    dlog("produce", "plain", "--bootstrap", east.bootstrap, lines="later\n")
    mirror("", east, west, "--once", "--snapshot-topics", "plain")
    deny_served_cuts(west)
    failover = ["mirror", "failover", "--force", "--yes", "--to", west.bootstrap]
    assert "add --no-snapshots" in dlog(*failover, code=1).stderr
    dlog(*failover, "--no-snapshots")


def test_a_backup_of_mirror_tables_warns(sites, tmp_path):
    ran = dlog("backup", "create", tmp_path, "a", "b", "--json", "--bootstrap", sites[1].bootstrap)
    assert not json.loads(ran.stdout)["whole_transactions"]
    assert "may hold part of a transaction" in ran.stdout + ran.stderr


def test_constraints_hold_after_a_failover_before_or_after_a_drop(sites):
    east, west, source, target = sites
    names = ("earlier", "undropped", "later")
    for name in names:
        source.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT UNIQUE); INSERT INTO {name} VALUES (1, 1)")
    for statement in ("SELECT 1", "DROP TABLE earlier, undropped", "UNDROP TABLE undropped"):
        source.execute(statement)
        mirror("", east, west, "--once")
    source.execute("DROP TABLE later")
    dlog("mirror", "failover", "--to", west.bootstrap, "--force", "--yes")
    for name in names[1:]:
        target.execute(f"INSERT INTO {name} VALUES (2, 2), (3, 1) ON CONFLICT DO NOTHING")
        assert value(target, f"SELECT sum(id) FROM {name}") == 3


def test_rejected_ddl_is_in_the_status():
    with Node() as east, Node(settings={"delete-topic-enable": "false"}) as west, connect(east) as source:
        source.execute("CREATE TABLE a (n INT); CREATE TABLE b (n INT)")
        mirror("", east, west, "--once")
        source.execute("DROP TABLE a")
        for ran in (mirror("", east, west, "--once", code=1), mirror("status", east, west, code=1)):
            assert "delete.topic.enable" in ran.stdout + ran.stderr
            assert "no table advances until" in ran.stdout + ran.stderr
        dlog("mirror", "failover", "--to", west.bootstrap, "--force", "--yes", "--topics", "a")
        mirror("", east, west, "--once", "--exclude", "a")
