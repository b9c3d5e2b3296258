"""The Python client and the commands on topics with partitioning=range. snapshots/splits/ tests crashes."""

import asyncio
import concurrent.futures
import itertools
import json
import subprocess
import threading

import dlog
import dlog.aio
import pytest
from dlog_command import dlog_at
from kafka_proxy import Proxy
from key_order import by_key, key_of, keyed_lines
from node import BINARY
from waiting import PATIENCE_S, eventually

# Partition 0 splits into 1 and 2, and 1 into 3 and 4. Then 4 and 2 merge into 5.
CHANGES = [("split", 0), ("split", 1), ("merge", 4, 2)]


@pytest.fixture
def topic(client, name):
    client.admin.create_topic(name, partitions=1, settings={"partitioning": "range"})
    return name


@pytest.fixture
def command(node, topic):
    """Runs `dlog topic VERB TOPIC ...`."""
    return lambda verb, *words, **options: dlog_at(node.address, "topic", verb, topic, *words, **options)


def send(producer, topic, values):
    for value in values:
        producer.send(topic, str(value), key_of(value))


def read(records, count=None):
    return by_key(record.value() for record in itertools.islice(records, count))


def test_a_producer_without_acknowledgements_is_rejected(node, client, topic):
    with client.producer({"acks": 0, "enable.idempotence": False}) as producer, pytest.raises(dlog.errors.UsageError):
        producer.send(topic, "lost")
    assert "partitioning=range" in dlog_at(node.address, "produce", topic, "--acks", "0", text="x\n", code=1)


def test_each_key_stays_in_order_for_every_kind_of_consumer(node, client, topic, command):
    early, stopped = client.consumer(topic), threading.Event()

    def write() -> int:
        with client.producer() as producer:
            for value in itertools.count(0, 10):
                if stopped.wait(0.002):
                    return value
                send(producer, topic, range(value, value + 10))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writing = pool.submit(write)
        try:
            for newest, change in zip([0, 2, 4, 5], [*CHANGES, None], strict=True):
                eventually(lambda newest=newest: writing.done() or client.admin.offsets(topic).get(newest))
                if change:
                    command(*change)
        finally:
            stopped.set()
        count = writing.result()
    expected = by_key(range(count))
    assert read(client.consume(topic)) == expected
    with early, client.consumer(topic) as late:
        assert read(early, count) == read(late, count) == expected
    values = []
    with client.consumer(topic, group=topic, settings={"heartbeat.interval.ms": 100}) as member:
        while len(values) < count:
            records = member.poll(PATIENCE_S, 1000)
            assert records
            values += [record.value() for record in records]
            member.commit(records)
    assert by_key(values) == expected
    assert by_key(dlog_at(node.address, "consume", topic).split()) == expected
    assert by_key(dlog_at(node.address, "consume", topic, "--group", f"{topic}-cli").split()) == expected


def test_an_idle_producer_resends_without_being_called(node, client, topic, command):
    async def main():
        async with await dlog.aio.connect(**node.options, timeout=PATIENCE_S) as own:
            producer = await own.producer()
            await producer.send(topic, "0", key_of(0))
            await producer.flush()
            command("split", 0)
            for value in range(1, 50):
                await producer.send(topic, str(value), key_of(value))
            eventually(lambda: read(client.consume(topic)), equals=by_key(range(50)))

    asyncio.run(main())


def test_a_lost_response_during_a_split_repeats_no_record(node, client, name):
    client.admin.create_topic(name, partitions=2, settings={"partitioning": "range"})
    is_split, is_rejected, is_lost = threading.Event(), threading.Event(), threading.Event()

    def produce(_connection, request, forward):
        """Loses the responses for partition 1, up to the first one that follows a rejection in partition 0."""
        response = forward(request)
        (result,) = response["Responses"][0]["PartitionResponses"]
        if result["Index"] == 0 and result["ErrorCode"] != 0:
            is_rejected.set()
        elif result["Index"] == 1 and is_split.is_set() and not is_lost.is_set():
            if is_rejected.is_set():
                is_lost.set()
            raise ConnectionError
        return response

    with (
        Proxy(int(node.address.rpartition(":")[2]), Produce=produce) as proxy,
        node.connect(address=proxy.bootstrap, timeout=PATIENCE_S) as behind,
        behind.producer() as producer,
    ):
        send(producer, name, range(20))
        producer.flush()
        dlog_at(node.address, "topic", "split", name, 0)
        is_split.set()
        send(producer, name, range(20, 40))
    assert is_lost.is_set()
    assert read(client.consume(name)) == by_key(range(40))


def test_a_topic_that_is_created_again_without_ranges_gets_kafkas_partitions(client, topic):
    client.produce(topic, "0", key_of(0))
    client.admin.delete_topic(topic)
    client.admin.create_topic(topic, partitions=4)
    for key in map(key_of, range(8)):
        assert client.produce(topic, "1", key).partition == dlog.partition_for(key, 4)


def test_a_producer_with_a_small_queue_writes_many_partitions(client, name):
    client.admin.create_topic(name, partitions=12, settings={"partitioning": "range"})
    with client.producer({"queue.buffering.max.kbytes": 64, "queue.buffering.max.messages": 10}) as producer:
        send(producer, name, range(300))
        producer.flush()
        producer.send(name, bytes(100_000))
        with pytest.raises(dlog.UsageError, match="larger than"):
            producer.flush()
    assert read(client.consume(name)) == by_key(range(300))


def test_writes_that_cannot_follow_a_split_fail_and_write_nothing(client, topic, command):
    with client.transactional_producer(topic) as producer:
        with producer.transaction():
            send(producer, topic, range(20))
        client.produce(topic, "20", key_of(20))
        command("split", 0)
        with pytest.raises(dlog.ConflictError, match="split or merged"), producer.transaction():
            send(producer, topic, range(21, 40))
        with producer.transaction():
            send(producer, topic, range(21, 40))
    right = client.produce(topic, "40", key_of(40)).partition
    with pytest.raises(dlog.ConflictError):
        client.produce(topic, "sealed", partition=0)
    with pytest.raises(dlog.RequestError):
        client.produce(topic, "misplaced", key_of(40), partition=3 - right)
    with pytest.raises(dlog.UsageError, match="dlog group reset"):
        client.consumer(topic, group=topic, start="end")
    with client.consumer(topic) as consumer:
        assert read(consumer, 41) == by_key(range(41))


def test_the_commands_follow_changes_while_they_run(node, client, topic, command):
    def start(*words, **pipes):
        return subprocess.Popen([BINARY, *words, topic, "-b", node.address], text=True, **pipes)

    with (
        start("consume", "--follow", "--count", "200", stdout=subprocess.PIPE) as consumer,
        start("produce", "--quiet", "-K", ":", stdin=subprocess.PIPE) as producer,
    ):
        try:
            for end, change in zip([50, 100, 150], CHANGES, strict=True):
                print(keyed_lines(range(end - 50, end)), end="", file=producer.stdin, flush=True)
                eventually(lambda: sum(client.admin.offsets(topic).values()), equals=end)
                command(*change)
            producer.communicate(keyed_lines(range(150, 200)), PATIENCE_S)
            assert producer.returncode == 0
            assert by_key(consumer.communicate(timeout=PATIENCE_S)[0].split()) == by_key(range(200))
        finally:
            consumer.kill()
            producer.kill()


def test_the_layout_changes_only_by_valid_splits_and_merges(node, topic, command):
    assert command("split", 0) == f"split partition 0 of {topic} into 1 and 2\n"
    assert json.loads(command("split", 1, "--json")) == {"topic": topic, "sealed": [1], "opened": [3, 4]}
    for problem, words in {
        "already sealed": ["split", 0],
        "does not exist": ["split", 9],
        "adjacent": ["merge", 3, 2],
        "dlog topic split": ["alter", "--partitions", 8],
        "read-only": ["alter", "-c", "partition.ranges=00000000-3fffffff"],
        "at topic creation": ["alter", "-c", "partitioning=hash"],
        "compaction works within one": ["alter", "-c", "cleanup.policy=compact"],
    }.items():
        assert problem in command(*words, code=1)
    command("merge", 4, 2)
    (described,) = json.loads(command("describe", "--json"))
    assert [(each["hashes"], each["parents"]) for each in described["ranges"] if each["state"] == "open"] == [
        ("00000000-0fffffff", [1]),
        ("10000000-3fffffff", [2, 4]),
    ]
    dlog_at(node.address, "topic", "create", f"{topic}-plain")
    assert "partitioning=range" in dlog_at(node.address, "topic", "split", f"{topic}-plain", 0, code=1)


def test_a_table_with_a_primary_key_cannot_have_ranges(client, name):
    with pytest.raises(dlog.Error, match="PRIMARY KEY"):
        client.execute(f"CREATE TABLE {name} (n INT PRIMARY KEY) WITH (partitioning = 'range')")
