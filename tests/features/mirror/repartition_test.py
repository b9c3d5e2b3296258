"""Topics with a PRIMARY KEY and several partitions, and dlog topic repartition, as Kafka's clients see them."""

import collections
import json
import random
import signal
import subprocess
import threading

import confluent_kafka
import psycopg
import pytest
from kafka.partitioner import murmur2
from node import BINARY, Node
from sql_clients import connect
from table_file_test import create, dlog, producer_of
from waiting import PATIENCE_S, eventually

SCHEMA = "schema=id BIGINT PRIMARY KEY, n BIGINT"
TABLE = (SCHEMA, "message.timestamp.type=LogAppendTime", "min.compaction.lag.ms=604800000", "schema.validation=true")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("node"), {"cores": "1"}) as running:
        yield running


def partition_of(key: bytes, count: int) -> int:
    return (murmur2(key) & 0x7FFFFFFF) % count


def consumer_of(node, group: str = "none") -> confluent_kafka.Consumer:
    settings = {"group.id": group, "enable.partition.eof": True, "fetch.wait.max.ms": 10}
    return confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, **settings})


def read(node, topic: str, count: int) -> dict:
    """The committed records of each key in their order: partition, value, time and headers."""
    consumer, records = consumer_of(node), collections.defaultdict(list)
    consumer.assign([confluent_kafka.TopicPartition(topic, partition, 0) for partition in range(count)])
    while count > 0:
        message = consumer.poll(PATIENCE_S)
        if message.error():
            count -= 1
        else:
            record = (message.partition(), message.value(), message.timestamp()[1], message.headers())
            records[message.key()].append(record)
    consumer.close()
    return records


def send(node, topic: str, key: bytes, value, **options):
    """Returns the error."""
    producer, errors = producer_of(node), []
    producer.produce(topic, value, key, on_delivery=lambda error, _: errors.append(error), **options)
    assert producer.flush(PATIENCE_S) == 0
    return errors[0]


def settings(node, topic: str) -> list:
    return [line.split() for line in dlog("config", "get", "--topic", topic, at=node).splitlines()]


def test_a_validated_table_refuses_a_key_in_another_partition(node):
    create(node, "placed", *TABLE, partitions=4)
    right = partition_of(b"7", 4)
    wrong = (right + 1) % 4
    assert send(node, "placed", b"7", "{}", partition=right) is None
    assert send(node, "placed", b"7", "{}", partition=wrong) is not None
    assert send(node, "placed", b"7", None, partition=wrong) is not None
    produce = ("produce", "placed", "--key-separator", "=")
    refusal = dlog(*produce, "--partition", wrong, at=node, code=1, input="7={}\n")
    assert f"belongs in partition {right}" in refusal and "partitioner=murmur2_random" in refusal
    dlog(*produce, at=node, input="".join(f"{key}={{}}\n" for key in range(50)))
    dlog("kv", "put", "placed", "50", "{}", at=node)
    assert "dlog topic repartition" in dlog("topic", "alter", "placed", "--partitions", 8, at=node, code=1)


def kill_in_mid_copy(node, words: tuple[str, ...], record_count: int) -> None:
    """Starts the copy from `old` to `new`, and kills it after its first commit, inside a later transaction."""
    progress = consumer_of(node, "dlog-repartition-new")

    def committed_count() -> int:
        places = [confluent_kafka.TopicPartition("old", partition) for partition in range(3)]
        return sum(max(place.offset, 0) for place in progress.committed(places, PATIENCE_S))

    # Without a quota, the copy finishes and takes over before a client can observe its progress.
    dlog("quota", "set", "--client-id", "dlog-cli", "consumer_byte_rate=1MB", at=node)
    with subprocess.Popen([BINARY, *words, "--bootstrap", node.bootstrap]) as copy:
        try:
            eventually(committed_count, "the copy commits its first records")
            eventually(lambda: "ongoing" in dlog("txn", "describe", "dlog-repartition-new", at=node).lower())
            assert committed_count() < record_count
        finally:
            copy.kill()
            progress.close()
            dlog("quota", "delete", "--client-id", "dlog-cli", at=node)
    assert copy.returncode == -signal.SIGKILL


@pytest.mark.full
def test_a_copy_that_is_killed_catches_up_with_a_writer_and_takes_over(node):
    create(node, "old", *TABLE, "schema.undeclared.members=keep", partitions=3)
    draw, acknowledged, refused = random.Random(41), [], threading.Event()
    producer = producer_of(node, partitioner="murmur2_random")

    def write(count: int) -> None:
        for _ in range(count):
            value = None if draw.random() < 0.1 else json.dumps({"n": draw.randrange(1 << 40), "pad": "x" * 1000})
            producer.produce(
                "old",
                value,
                str(draw.randrange(2000)),
                headers={"by": "writer", "none": None},
                on_delivery=lambda error, _: refused.set() if error else acknowledged.append(1),
            )
        producer.flush(PATIENCE_S)

    def write_until_refused() -> None:
        while not refused.wait(0.01):
            write(20)

    write(40_000)
    dlog("kv", "put", "old", "5000", "{}", "--if-absent", at=node)
    dlog("kv", "erase", "old", "5000", at=node)
    aborted = producer_of(node, transactional_id="open", partitioner="murmur2_random")
    aborted.init_transactions()
    aborted.begin_transaction()
    aborted.produce("old", "{}", "6000")
    aborted.flush(PATIENCE_S)
    writer = threading.Thread(target=write_until_refused, daemon=True)
    writer.start()

    words = ("topic", "repartition", "old", "new", "--partitions", "5")
    kill_in_mid_copy(node, words, 40_000)
    assert not refused.is_set()
    assert "still accepts writes" in dlog(*words, "--no-takeover", at=node)
    assert not refused.is_set()
    assert "new is now active" in dlog(*words, at=node)
    eventually(refused.is_set, "the writer is refused")
    writer.join()
    assert "copied 0 records" in dlog(*words, at=node)

    old, new = read(node, "old", 3), read(node, "new", 5)
    assert sum(map(len, old.values())) == len(acknowledged) + 2
    old[b"5000"] = [(*record[:3], None) for record in old[b"5000"]]  # A condition is not copied.
    assert new == {key: [(partition_of(key, 5), *record[1:]) for record in old[key]] for key in old}
    assert [line for line in settings(node, "new") if line[0] != "mirror.origin"] == [
        line for line in settings(node, "old") if line[0] != "mirror.source"
    ]
    dlog("kv", "put", "new", "1", "{}", at=node)
    assert "replaced by another" in dlog("topic", "repartition", "old", "third", "-p", 2, at=node, code=1)
    dlog("topic", "delete", "old", at=node)
    assert "old is now active" in dlog("topic", "repartition", "new", "old", "-p", 5, at=node)


def test_a_deletion_in_the_wrong_partition_deletes_no_row_of_the_copy(node):
    create(node, "stray", SCHEMA, "schema.validation=false", partitions=2)
    right = partition_of(b"7", 2)
    assert send(node, "stray", b"7", "{}", partition=right) is None
    assert send(node, "stray", b"7", None, partition=1 - right) is None
    assert "skipped 1 record" in dlog("topic", "repartition", "stray", "one", "-p", 1, "--no-takeover", at=node)
    dlog("topic", "repartition", "stray", "four", "-p", 4, at=node)
    records = read(node, "four", 4)[b"7"]
    assert {value: partition == partition_of(b"7", 4) for partition, value, *_ in records} == {b"{}": True, None: False}


def test_a_key_in_the_wrong_partition_is_no_value(node):
    create(node, "twice", SCHEMA, "schema.validation=false", partitions=2)
    wrong = 1 - partition_of(b"7", 2)
    dlog("kv", "put", "twice", "7", '{"n":1}', at=node)
    assert send(node, "twice", b"7", '{"n":"no number"}', partition=wrong) is None
    assert dlog("kv", "get", "twice", "7", at=node) == '{"id":7,"n":1}\n'
    assert dlog("kv", "scan", "twice", at=node) == '7\t{"id":7,"n":1}\n'
    dlog("kv", "erase", "twice", "7", at=node)
    assert "there is no key" in dlog("kv", "get", "twice", "7", at=node, code=1)


def test_the_copy_follows_the_settings_until_it_takes_over(node):
    def sql(statement: str, code: int = 0) -> str:
        return dlog("sql", "-c", statement, at=node, code=code)

    sql("CREATE TABLE narrow (id INT PRIMARY KEY) WITH (segment.ms = 7200000)")
    assert "dlog topic repartition" in sql("ALTER TABLE narrow SET (partitions = 2)", code=1)
    words = ("topic", "repartition", "narrow", "wide", "-p", 2)
    dlog(*words, "--no-takeover", at=node)
    sql("ALTER TABLE narrow ADD COLUMN note TEXT")
    sql("INSERT INTO narrow VALUES (1, 'added later')")
    dlog("topic", "alter", "narrow", "--delete-config", "segment.ms", at=node)
    dlog(*words, at=node)
    assert "added later" in sql("SELECT note FROM wide")
    assert "7200000" not in str(settings(node, "wide"))
    with connect(node) as session, pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
        session.execute("INSERT INTO narrow VALUES (2, 'too late')")
    sql("ALTER TABLE wide ADD COLUMN own INT")
    dlog(*words, at=node)
    sql("SELECT own FROM wide")


def test_a_copy_does_not_follow_a_new_primary_key(node):
    create(node, "loose", partitions=2)
    words = ("topic", "repartition", "loose", "tight", "-p", 3)
    dlog(*words, "--no-takeover", at=node)
    dlog("topic", "alter", "loose", "--config", SCHEMA, at=node)
    assert "only one of them has a PRIMARY KEY" in dlog(*words, at=node, code=1)
    dlog("kv", "put", "loose", "1", "{}", at=node)


def test_a_topic_that_is_no_copy_is_left_alone(node):
    for topic in ("mine", "yours"):
        create(node, topic)
    assert send(node, "mine", b"7", "{}") is None
    copy = ("topic", "repartition", "mine")
    assert "is not a copy of mine" in dlog(*copy, "yours", "-p", 1, at=node, code=1)
    dlog(*copy, "begun", "-p", 2, "--no-takeover", at=node)
    assert "--partitions 2" in dlog(*copy, "begun", "-p", 3, at=node, code=1)
    dlog("group", "delete", "dlog-repartition-begun", at=node)
    assert "no committed offsets" in dlog(*copy, "begun", "-p", 2, at=node, code=1)
    dlog("topic", "delete", "begun", at=node)
    assert "copied 1 record " in dlog(*copy, "begun", "-p", 3, at=node)


def test_the_copy_rejects_other_writers_until_it_takes_over(node):
    create(node, "busy", SCHEMA)
    words = ("topic", "repartition", "busy", "early", "-p", 2)
    dlog(*words, "--no-takeover", at=node)
    assert send(node, "early", b"7", "{}").code() == confluent_kafka.KafkaError.POLICY_VIOLATION
    with connect(node) as session:
        with pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
            session.execute("INSERT INTO early VALUES (1, 1)")
        dlog(*words, at=node)
        session.execute("INSERT INTO early VALUES (1, 1)")


@pytest.mark.parametrize("retention_ms", [-1, 86_400_000])
def test_the_copy_stops_if_the_old_table_is_truncated(node, retention_ms):
    old = f"emptied{abs(retention_ms)}"
    words = ("topic", "repartition", old, f"{old}_copy", "-p", 2)
    with connect(node) as session:
        session.execute(f"CREATE TABLE {old} (n INT) WITH (retention.ms = {retention_ms})")
        session.execute(f"INSERT INTO {old} VALUES (1)")
        dlog(*words, "--no-takeover", at=node)
        session.execute(f"TRUNCATE {old}")
        assert "was truncated" in dlog(*words, at=node, code=1)
        session.execute(f"INSERT INTO {old} VALUES (2)")


def test_the_copy_stops_if_a_topic_with_retention_is_erased_in_part(node):
    words = ("topic", "repartition", "aging", "aged", "-p", 2)
    dlog("sql", "-c", "CREATE TABLE aging (n INT) WITH (retention.ms = 86400000)", at=node)
    dlog("sql", "-c", "INSERT INTO aging VALUES (1), (2), (3)", at=node)
    dlog(*words, "--no-takeover", at=node)
    dlog("topic", "erase", "aging", "--partition", 0, "--before", 1, at=node)
    assert "--assume-retention" in dlog(*words, at=node, code=1)
    assert "is now active" in dlog(*words, "--assume-retention", at=node)


def test_a_late_copy_stops_at_an_offset_that_may_have_been_a_tombstone(node):
    def leave_gap(topic: str) -> None:
        """A transaction's marker takes an offset, as a record does that compaction has removed."""
        producer = producer_of(node, transactional_id=topic)
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce(topic, key="b", value="2")
        producer.commit_transaction(PATIENCE_S)
        consume = ("consume", topic, "--isolation", "read_committed")
        eventually(lambda: "2" in dlog(*consume, at=node).split(), "the marker is written")
        dlog("kv", "put", topic, "c", "3", at=node)

    for topic in ("running", "resumed"):
        create(node, topic, "delete.retention.ms=0")
        dlog("kv", "put", topic, "a", "1", at=node)
    dlog("topic", "repartition", "resumed", "resumed2", "-p", 2, "--no-takeover", at=node)
    # A longer retention brings no tombstone back.
    dlog("topic", "alter", "resumed", "--config", "delete.retention.ms=86400000", at=node)
    for topic in ("running", "resumed"):
        leave_gap(topic)
        assert "may have missed deletions" in dlog("topic", "repartition", topic, f"{topic}2", "-p", 2, at=node, code=1)
