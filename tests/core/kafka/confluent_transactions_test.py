"""Transactions of librdkafka: commit, abort, and the fencing of a producer that was replaced."""


import confluent_kafka
import confluent_kafka.admin
import pytest
from waiting import PATIENCE_S, eventually


def make_topic(broker, topic: str, partitions: int = 3) -> str:
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.bootstrap})
    (made,) = admin.create_topics([confluent_kafka.admin.NewTopic(topic, partitions, 1)]).values()
    made.result(PATIENCE_S)
    return topic


def begin(broker, transactional_id: str, **settings) -> confluent_kafka.Producer:
    """A producer that has fenced all others of its id."""
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": broker.bootstrap, "transactional.id": transactional_id, **settings}
    )
    producer.init_transactions(PATIENCE_S)
    return producer


def read(broker, topic: str, isolation: str = "read_committed", partitions: int = 3) -> list[str]:
    """All values up to where such a consumer sees the partitions now."""
    consumer = confluent_kafka.Consumer(
        {
            "bootstrap.servers": broker.bootstrap,
            "group.id": f"reader-{isolation}",
            "isolation.level": isolation,
            "enable.partition.eof": True,
            "enable.auto.commit": False,
        }
    )
    consumer.assign([confluent_kafka.TopicPartition(topic, i, 0) for i in range(partitions)])
    found, ended = [], set()
    while len(ended) < partitions:
        message = consumer.poll(PATIENCE_S)
        assert message is not None, f"nothing more came after {found}"
        if message.error() is None:
            found.append(message.value().decode())
        else:
            assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, message.error()
            ended.add(message.partition())
    consumer.close()
    return sorted(found)


def committed(broker, topic: str, wanted: list[str], partitions: int = 3) -> list[str]:
    """What is read once all markers are there: as in Kafka they are written after a commit has returned."""
    return eventually(lambda: read(broker, topic, partitions=partitions), "the commit is visible", equals=wanted)


def write(producer, topic: str, values: list[str]) -> None:
    for number, value in enumerate(values):
        producer.produce(topic, value, partition=number % 3)


def test_what_is_aborted_is_not_read(broker, topic):
    make_topic(broker, topic)
    producer = begin(broker, topic)
    for round_number, ends in enumerate([producer.commit_transaction, producer.abort_transaction] * 3):
        producer.begin_transaction()
        write(producer, topic, [f"{round_number}-{i}" for i in range(6)])
        producer.flush(PATIENCE_S)
        ends(PATIENCE_S)
    wanted = [f"{n}-{i}" for n in (0, 2, 4) for i in range(6)]
    assert committed(broker, topic, wanted) == wanted
    assert len(read(broker, topic, "read_uncommitted")) == 36


def test_an_open_transaction_is_not_read(broker, topic):
    make_topic(broker, topic)
    producer = begin(broker, topic)
    producer.begin_transaction()
    write(producer, topic, ["a", "b", "c"])
    producer.flush(PATIENCE_S)
    assert read(broker, topic) == []
    assert read(broker, topic, "read_uncommitted") == ["a", "b", "c"]
    producer.commit_transaction(PATIENCE_S)
    assert committed(broker, topic, ["a", "b", "c"]) == ["a", "b", "c"]


def test_a_producer_that_was_replaced_is_fenced(broker, topic):
    make_topic(broker, topic)
    zombie = begin(broker, topic)
    zombie.begin_transaction()
    write(zombie, topic, ["x"])
    zombie.flush(PATIENCE_S)
    producer = begin(broker, topic)
    producer.begin_transaction()
    write(producer, topic, ["a"])
    producer.commit_transaction(PATIENCE_S)
    with pytest.raises(confluent_kafka.KafkaException) as refused:
        write(zombie, topic, ["y"])
        zombie.commit_transaction(PATIENCE_S)
    assert refused.value.args[0].fatal() or refused.value.args[0].txn_requires_abort()
    assert committed(broker, topic, ["a"]) == ["a"]


def test_what_is_read_counts_with_what_is_written(broker, topic):
    """Read, process, write: the offsets are a part of the transaction (KIP-447)."""
    make_topic(broker, topic, 1)
    output = make_topic(broker, topic + "-out", 1)
    plain = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap})
    for number in range(20):
        plain.produce(topic, str(number))
    plain.flush(PATIENCE_S)
    producer = begin(broker, topic)
    # Every other transaction is aborted: its records are read again.
    copied = turn = 0
    while copied < 20:
        assert turn < 60, f"only {copied} records are copied"
        consumer = confluent_kafka.Consumer(
            {
                "bootstrap.servers": broker.bootstrap,
                "group.id": topic,
                "enable.auto.commit": False,
                "auto.offset.reset": "earliest",
                "isolation.level": "read_committed",
            }
        )
        consumer.subscribe([topic])
        batch = consumer.consume(5, 30)
        if batch:
            producer.begin_transaction()
            for message in batch:
                producer.produce(output, message.value().decode() + "!")
            positions = consumer.position(consumer.assignment())
            producer.send_offsets_to_transaction(positions, consumer.consumer_group_metadata(), PATIENCE_S)
            if turn % 2 == 0:
                producer.abort_transaction(PATIENCE_S)
            else:
                producer.commit_transaction(PATIENCE_S)
                copied += len(batch)
        consumer.close()
        turn += 1
    wanted = sorted(f"{number}!" for number in range(20))
    assert committed(broker, output, wanted, partitions=1) == wanted
