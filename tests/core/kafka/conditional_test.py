"""Conditional records from real clients (docs/guides/models/conditional-records.md)."""

import threading

import confluent_kafka
import confluent_kafka.admin
import kafka
import pytest
from waiting import PATIENCE_S


@pytest.fixture
def keyed(request, broker, topic):
    if request.config.getoption("--against") == "kafka":
        pytest.skip("Apache Kafka has no conditional records")
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.bootstrap})
    new = confluent_kafka.admin.NewTopic(topic, 1, 1, config={"cleanup.policy": "compact"})
    admin.create_topics([new])[topic].result(PATIENCE_S)
    return topic


def put(producer, topic: str, key: str, value: str, expected: int) -> int | confluent_kafka.KafkaError:
    """The record's offset, or why it was refused."""
    outcome = []
    headers = {"dlog-expect": str(expected)}
    report = lambda error, message: outcome.append(error or message.offset())  # noqa: E731
    producer.produce(topic, value, key, 0, headers=headers, on_delivery=report)
    assert producer.flush(PATIENCE_S) == 0
    return outcome[0]


def test_a_late_write_is_refused_and_the_producer_goes_on(broker, keyed):
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "enable.idempotence": True})
    first = put(producer, keyed, "seat-7", "ann", -1)
    assert first == 0
    refused = put(producer, keyed, "seat-7", "bob", -1)
    assert refused.code() == confluent_kafka.KafkaError.INVALID_RECORD
    assert put(producer, keyed, "seat-7", "carol", first) == 1


def test_kafka_python_is_told_the_key_and_both_offsets(broker, keyed):
    # An idempotent one of kafka-python 3 ends with the first record that is refused, whatever the reason.
    producer = kafka.KafkaProducer(bootstrap_servers=broker.bootstrap, enable_idempotence=False)

    def put_it(expected: bytes):
        return producer.send(keyed, b"v", b"k", headers=[("dlog-expect", expected)], partition=0).get(30)

    assert put_it(b"-1").offset == 0
    with pytest.raises(kafka.errors.KafkaError) as refused:
        put_it(b"-1")
    assert 'Conflict on key "k": expected offset -1, found 0.' in str(refused.value)
    assert put_it(b"0").offset == 1


def test_counters_lose_no_increment(broker, keyed):
    """Several clients read, add one, and write if nobody else did meanwhile."""
    each, clients = 25, 4

    def increment():
        producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "linger.ms": 0})
        consumer = confluent_kafka.Consumer({"bootstrap.servers": broker.bootstrap, "group.id": "unused"})
        consumer.assign([confluent_kafka.TopicPartition(keyed, 0, 0)])
        latest, value, done = -1, 0, 0
        while done < each:
            written = put(producer, keyed, "counter", str(value + 1), latest)
            if isinstance(written, int):
                latest, value, done = written, value + 1, done + 1
                continue
            assert written.code() == confluent_kafka.KafkaError.INVALID_RECORD, written
            seen = latest
            while latest == seen:
                message = consumer.poll(PATIENCE_S)
                assert message is not None and message.error() is None
                if message.offset() > latest:
                    latest, value = message.offset(), int(message.value())
        consumer.close()

    threads = [threading.Thread(target=increment) for _ in range(clients)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(PATIENCE_S)
    consumer = confluent_kafka.Consumer({"bootstrap.servers": broker.bootstrap, "group.id": "unused"})
    end = consumer.get_watermark_offsets(confluent_kafka.TopicPartition(keyed, 0), timeout=PATIENCE_S)[1]
    consumer.assign([confluent_kafka.TopicPartition(keyed, 0, end - 1)])
    assert int(consumer.poll(PATIENCE_S).value()) == each * clients == end
    consumer.close()
