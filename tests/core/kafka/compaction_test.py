"""Compacted topics as real clients see them: the latest value of each key, at the offset it always had."""

import collections
import os
import random
import time

import confluent_kafka
import confluent_kafka.admin
import pytest
from drivers import CLIENTS
from selection import one_by_default
from waiting import PATIENCE_S, eventually

SETTINGS = {"log-cleaner-backoff-ms": "50", "log-retention-check-interval-ms": "300"}


@pytest.fixture(scope="module")
def compacting(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("compacting")
    with start(request, folder) as running:
        yield running


@pytest.fixture
def own_compacting(request, tmp_path):
    """One that the test may kill and start."""
    with start(request, tmp_path) as running:
        yield running


def start(request, folder):
    if request.config.getoption("--against") == "kafka":
        from apache_kafka import Kafka

        settings = {name.replace("-", "."): value for name, value in SETTINGS.items()}
        return Kafka(folder / "kafka", settings, heap="512m")
    from node import Node

    return Node(folder, SETTINGS)


def make(broker, topic: str, replicas: int = 1, **configs: str) -> str:
    """The topic, compacted soon, in small segments."""
    settings = {
        "cleanup.policy": "compact",
        "internal.segment.bytes": "8192",
        "min.cleanable.dirty.ratio": "0.01",
        **{name.replace("_", "."): value for name, value in configs.items()},
    }
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.bootstrap})
    new = confluent_kafka.admin.NewTopic(topic, 1, replicas, config=settings)
    next(iter(admin.create_topics([new]).values())).result(PATIENCE_S)
    return topic


def alter(broker, topic: str, **configs: str) -> None:
    kind = confluent_kafka.admin.AlterConfigOpType.SET
    entries = [
        confluent_kafka.admin.ConfigEntry(name.replace("_", "."), value, incremental_operation=kind)
        for name, value in configs.items()
    ]
    resource = confluent_kafka.admin.ConfigResource("topic", topic, incremental_configs=entries)
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.bootstrap})
    next(iter(admin.incremental_alter_configs([resource]).values())).result(PATIENCE_S)


def produce(broker, topic: str, records: list[tuple[str | None, str | None]], linger_ms: int = 0) -> list:
    """In batches of ten; the errors of those that were refused."""
    settings = {"linger.ms": linger_ms, "enable.idempotence": True}
    producer = CLIENTS["confluent-kafka"].producer(broker, **settings)
    # Records that wait for a topic's metadata may go out in several batches.
    producer.list_topics(topic, timeout=PATIENCE_S)
    errors = []
    for at, (key, value) in enumerate(records):
        producer.produce(topic, value, key, 0, on_delivery=lambda error, _: error and errors.append(error))
        if at % 10 == 9:
            producer.flush(PATIENCE_S)
    assert producer.flush(PATIENCE_S) == 0
    return errors


def roll(broker, topic: str) -> None:
    """What was written before is in a closed segment."""
    assert not produce(broker, topic, [("end", os.urandom(250).hex()) for _ in range(80)])


def read(broker, topic: str) -> list[tuple[int, str, str | None]]:
    """All that is there now."""
    consumer = CLIENTS["confluent-kafka"].consumer(broker)
    try:
        partition = confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING)
        start, end = consumer.get_watermark_offsets(partition, timeout=PATIENCE_S)
        consumer.assign([partition])
        got, limit = [], time.monotonic() + PATIENCE_S
        # The newest record is never removed by compaction.
        while start < end and (not got or got[-1][0] < end - 1):
            assert time.monotonic() < limit, f"{len(got)} records after {PATIENCE_S} s"
            message = consumer.poll(1)
            if message is None:
                # A client that meets the removal of what it reads goes to the end and waits there.
                if consumer.get_watermark_offsets(partition, timeout=PATIENCE_S)[0] > start:
                    return read(broker, topic)
                continue
            assert message.error() is None, message.error()
            value = message.value()
            got.append((message.offset(), message.key().decode(), value and value.decode()))
        return got
    finally:
        consumer.close()


def read_when(broker, topic: str, condition) -> list[tuple[int, str, str | None]]:
    """What is there once it meets the condition and compaction has nothing more to do."""
    reads = collections.deque([None], maxlen=2)

    def read_again() -> list[tuple[int, str, str | None]]:
        time.sleep(0.1)  # Two equal reads must be further apart than two rounds of the cleaner.
        reads.append([row for row in read(broker, topic) if row[1] != "end"])
        return reads[-1]

    return eventually(read_again, "compaction has finished", until=lambda got: got == reads[0] and condition(got))


@pytest.mark.parametrize("client", one_by_default("confluent-kafka", CLIENTS))
def test_each_client_reads_the_latest_of_what_it_wrote(compacting, topic, client):
    make(compacting, topic)
    for _ in range(3):
        client.produce(compacting, topic, "none", 200)
    roll(compacting, topic)
    expected = [(400 + i, f"k{i}", f"v{i}") for i in range(200)]
    assert read_when(compacting, topic, lambda got: len(got) == 200) == expected
    # The fence's last records follow.
    assert client.consume(compacting, topic, 201)[:200] == expected


@pytest.mark.parametrize("client", one_by_default("confluent-kafka", CLIENTS))
@pytest.mark.parametrize("codec", one_by_default("zstd", ["gzip", "snappy", "lz4", "zstd"]))
def test_compressed_batches_are_compacted(compacting, topic, codec, client):
    make(compacting, topic, compression_type=codec)
    versions, keys = 20, 30
    records = [(f"k{key}", f"version {version}") for version in range(versions) for key in range(keys)]
    assert not produce(compacting, topic, records)
    roll(compacting, topic)
    expected = [((versions - 1) * keys + key, f"k{key}", f"version {versions - 1}") for key in range(keys)]
    assert read_when(compacting, topic, lambda got: len(got) == keys) == expected
    # Some read on to the end of what they fetched: the fence.
    assert client.consume(compacting, topic, keys)[:keys] == expected


def test_a_record_without_a_value_deletes_its_key_and_then_goes(compacting, topic):
    make(compacting, topic, delete_retention_ms="1000")
    assert not produce(compacting, topic, [(f"k{i}", "v") for i in range(10)])
    assert not produce(compacting, topic, [(f"k{i}", None) for i in range(5)])
    kept = [(i, f"k{i}", "v") for i in range(5, 10)]

    def is_deleted(got):
        roll(compacting, topic)
        return got == kept

    # The segment that is written to is not compacted yet.
    tombstones = [(10 + i, f"k{i}", None) for i in range(5)]
    assert [row for row in read(compacting, topic) if row[2] is None] == tombstones
    assert read_when(compacting, topic, is_deleted) == kept


def test_a_record_without_a_key_is_refused(compacting, topic):
    make(compacting, topic)
    errors = produce(compacting, topic, [(None, "v")])
    assert [error.code() for error in errors] == [confluent_kafka.KafkaError.INVALID_RECORD]
    # The others of their batch are told apart. librdkafka looks at that when two or more are wrong.
    records = [("k", "v"), (None, "v"), ("k", "v"), (None, "v")]
    errors = produce(compacting, topic, records, linger_ms=1000)
    wrong = confluent_kafka.KafkaError.INVALID_RECORD
    sound = confluent_kafka.KafkaError._INVALID_DIFFERENT_RECORD
    assert [error.code() for error in errors] == [sound, wrong, sound, wrong]
    assert not produce(compacting, topic, [("k", "v")])


def test_an_empty_key_is_a_key(compacting, topic):
    make(compacting, topic)
    assert not produce(compacting, topic, [("", str(version)) for version in range(30)])
    roll(compacting, topic)
    assert read_when(compacting, topic, lambda got: len(got) == 1) == [(29, "", "29")]


def survivors(records: list[tuple[str, str | None]], with_tombstones: bool = True) -> list[tuple[int, str, str | None]]:
    """What compaction leaves of all of them: of each key the last, at its offset."""
    last = {key: (offset, key, value) for offset, (key, value) in enumerate(records)}
    return sorted(row for row in last.values() if with_tombstones or row[2] is not None)


def mixed(seed: int, count: int = 600, keys: int = 40) -> list[tuple[str, str | None]]:
    """Keys in a random order, one value in four nothing; the same for every broker."""
    numbers = random.Random(seed)
    return [
        (f"k{numbers.randrange(keys)}", None if numbers.randrange(4) == 0 else f"{i}." + "v" * numbers.randrange(60))
        for i in range(count)
    ]


@pytest.mark.parametrize("codec", one_by_default("lz4", ["none", "lz4", "zstd"]))
def test_exactly_the_last_record_of_each_key_is_left_tombstones_too(compacting, topic, codec):
    make(compacting, topic, compression_type=codec if codec != "none" else "uncompressed")
    records = mixed(seed=len(codec))
    assert not produce(compacting, topic, records)
    roll(compacting, topic)
    expected = survivors(records)
    assert any(row[2] is None for row in expected)
    assert read_when(compacting, topic, lambda got: len(got) == len(expected)) == expected


def test_tombstones_go_at_once_when_they_need_not_be_kept(compacting, topic):
    make(compacting, topic, delete_retention_ms="0")
    records = mixed(seed=9)
    assert not produce(compacting, topic, records)
    expected = survivors(records, with_tombstones=False)

    def is_clean(got):
        # The first round marks them, one that follows removes them.
        roll(compacting, topic)
        return got == expected

    assert read_when(compacting, topic, is_clean) == expected


def test_a_record_stays_for_min_compaction_lag(compacting, topic):
    make(compacting, topic, min_compaction_lag_ms="600000")
    records = mixed(seed=10)
    assert not produce(compacting, topic, records)
    roll(compacting, topic)
    time.sleep(2)  # Gives the cleaner time to compact too early. A longer delay cannot fail the test.
    everything = [(offset, *record) for offset, record in enumerate(records)]
    assert [row for row in read(compacting, topic) if row[1] != "end"] == everything
    alter(compacting, topic, min_compaction_lag_ms="0")
    expected = survivors(records)
    assert read_when(compacting, topic, lambda got: len(got) == len(expected)) == expected


def test_max_compaction_lag_compacts_what_is_not_dirty_enough(compacting, topic):
    make(compacting, topic, min_cleanable_dirty_ratio="1", max_compaction_lag_ms="1500")
    records = mixed(seed=11)
    assert not produce(compacting, topic, records)
    expected = survivors(records)

    def is_clean(got):
        roll(compacting, topic)
        return got == expected

    assert read_when(compacting, topic, is_clean) == expected


def test_compact_and_delete_together_keep_the_latest_and_lose_the_oldest(compacting, topic):
    make(compacting, topic, cleanup_policy="compact,delete")
    records = mixed(seed=12)
    assert not produce(compacting, topic, records)
    roll(compacting, topic)
    expected = survivors(records)
    assert read_when(compacting, topic, lambda got: len(got) == len(expected)) == expected
    # Long enough for a read that is under way, short enough for the test.
    alter(compacting, topic, retention_ms="4000")

    def is_gone(got):
        roll(compacting, topic)
        return not got

    assert read_when(compacting, topic, is_gone) == []


def test_an_idle_topic_is_compacted_after_max_compaction_lag(compacting, topic):
    if compacting.__class__.__name__ == "Kafka":
        pytest.skip("Kafka closes a segment only when something is appended")
    make(compacting, topic, max_compaction_lag_ms="500", min_cleanable_dirty_ratio="1")
    assert not produce(compacting, topic, [("k", str(i)) for i in range(20)])
    consumer = CLIENTS["confluent-kafka"]
    eventually(lambda: consumer.consume(compacting, topic, 1), "only the last record is left", equals=[(19, "k", "19")])


def test_kill_9_while_compaction_runs_loses_no_latest_value(own_compacting, topic):
    make(own_compacting, topic)
    latest: dict[str, str] = {}
    for life in range(4):
        records = [(f"k{i % 50}", f"{life}.{i}") for i in range(3000)]
        assert not produce(own_compacting, topic, records)
        latest.update(dict(records))
        own_compacting.kill()
        own_compacting.start()
        got = read(own_compacting, topic)
        assert {key: value for _, key, value in got} == latest
        offsets = [offset for offset, _, _ in got]
        assert offsets == sorted(set(offsets))
    roll(own_compacting, topic)
    got = read_when(own_compacting, topic, lambda rows: len(rows) == 50)
    assert {key: value for _, key, value in got} == latest
    own_compacting.stop()
    own_compacting.start()
    assert [row for row in read(own_compacting, topic) if row[1] != "end"] == got


def test_every_replica_of_a_cached_topic_compacts_after_the_last_write(request, tmp_path):
    """They wait until a quorum has synced the records, and hear of that without another write."""
    if request.config.getoption("--against") == "kafka":
        pytest.skip("Kafka has no write.caching")
    from node import NodeCluster

    records = [(f"k{number % 10}", f"v{number}") for number in range(200)]
    with NodeCluster(tmp_path, 3, SETTINGS) as cluster:

        def have_removed(count: int, numbers: list[int]):
            name = "dlog_log_cleaner_removed_records_total"
            return lambda: all(cluster.nodes[number].metric(name) >= count for number in numbers)

        make(cluster, "cached", 3, write_caching="true", cleanup_policy="delete")
        assert not produce(cluster, "cached", records)
        roll(cluster, "cached")
        alter(cluster, "cached", cleanup_policy="compact")
        eventually(have_removed(190, [1, 2, 3]), "compaction on all replicas")

        cluster.nodes[3].kill()
        assert not produce(cluster, "cached", records * 2)
        roll(cluster, "cached")
        eventually(have_removed(590, [1, 2]), "compaction on the replicas that are left")
