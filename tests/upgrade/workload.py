"""Clients that never pause while nodes restart: an idempotent producer, and a member of a group that copies its
records to another topic in transactions. Both sign in as a user."""

import collections
import concurrent.futures
import threading
import time

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException
from waiting import eventually

SOURCE, TARGET, GROUP = "orders", "invoices", "billing"
PARTITIONS = 3
USER, PASSWORD = "ann", "a secret of ann"
# librdkafka hands these to whoever asks for committed offsets, and does not mark them as retriable.
COORDINATOR_MOVES = {
    KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
    KafkaError._TRANSPORT, KafkaError._WAIT_COORD,
}


def retried(step):
    """Repeats a step of a transaction for as long as the client says that this is safe."""
    while True:
        try:
            return step()
        except KafkaException as error:
            if not error.args[0].retriable() and error.args[0].code() not in COORDINATOR_MOVES:
                raise
            time.sleep(0.05)


class ProducerStuck(Exception):
    """librdkafka can wait forever for a group coordinator that has restarted (confluentinc/librdkafka#5511)."""


def send_offsets(producer: confluent_kafka.Producer, places: list, consumer: confluent_kafka.Consumer) -> None:
    """Uses a thread that can be abandoned, because a stuck call also ignores its timeout."""
    group, sent = consumer.consumer_group_metadata(), concurrent.futures.Future()

    def send() -> None:
        try:
            sent.set_result(retried(lambda: producer.send_offsets_to_transaction(places, group, 30)))
        except KafkaException as error:
            sent.set_exception(error)

    threading.Thread(target=send, daemon=True).start()
    try:
        sent.result(timeout=15)
    except TimeoutError:
        raise ProducerStuck from None


class Workload:
    """The record with the number N goes to partition N % PARTITIONS of both topics."""

    def __init__(self, bootstrap: str):
        self.settings = {
            "bootstrap.servers": bootstrap, "reconnect.backoff.max.ms": 200, "security.protocol": "sasl_plaintext",
            "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": USER, "sasl.password": PASSWORD, "log_level": 2,
        }
        self.sent = self.acknowledged = self.copied = self.aborted = 0
        self.failures = []
        self.stop_writing, self.stop_copying = threading.Event(), threading.Event()
        self.threads = concurrent.futures.ThreadPoolExecutor(2)
        self.writer, self.copier = self.threads.submit(self.write), self.threads.submit(self.copy)

    def write(self) -> None:
        def delivered(error, _message) -> None:
            self.acknowledged += error is None
            self.failures += [error] if error else []

        producer = confluent_kafka.Producer(self.settings | {"enable.idempotence": True, "compression.type": "lz4"})
        while not self.stop_writing.wait(0.02):
            for _ in range(10):
                producer.produce(SOURCE, str(self.sent), partition=self.sent % PARTITIONS, on_delivery=delivered)
                self.sent += 1
            producer.poll(0)
        assert producer.flush(120) == 0

    def consumer(self, group: str) -> confluent_kafka.Consumer:
        return confluent_kafka.Consumer(self.settings | {
            "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False,
            "isolation.level": "read_committed", "fetch.wait.max.ms": 50,
        })

    def transactional_producer(self) -> confluent_kafka.Producer:
        """Aborts the open transaction of the previous one."""
        producer = confluent_kafka.Producer(self.settings | {"transactional.id": GROUP})
        retried(lambda: producer.init_transactions(30))
        return producer

    def copy(self) -> None:
        consumer = self.consumer(GROUP)
        producer = self.transactional_producer()
        consumer.subscribe([SOURCE])
        transactions = 0
        while not self.stop_copying.is_set():
            messages = [one for one in consumer.consume(500, 0.1) if one.error() is None]
            if not messages:
                continue
            transactions += 1
            try:
                if self.is_committed(producer, consumer, messages, is_meant_to_abort=transactions % 5 == 0):
                    self.copied += len(messages)
                    continue
                retried(lambda: producer.abort_transaction(30))
            except ProducerStuck:
                producer = self.transactional_producer()
            self.aborted += 1
            for place in retried(lambda: consumer.committed(consumer.assignment(), 120)):
                place.offset = max(place.offset, 0)
                consumer.seek(place)
        consumer.close()

    @staticmethod
    def is_committed(producer, consumer, messages: list, is_meant_to_abort: bool) -> bool:
        ends = {message.partition(): message.offset() + 1 for message in messages}
        places = [confluent_kafka.TopicPartition(SOURCE, partition, end) for partition, end in ends.items()]
        producer.begin_transaction()
        try:
            for message in messages:
                producer.produce(TARGET, message.value(), partition=message.partition())
            send_offsets(producer, places, consumer)
            if is_meant_to_abort:
                producer.flush(120)
                return False
            retried(lambda: producer.commit_transaction(30))
            return True
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
            return False

    def wait_for(self, condition, what: str) -> None:
        def holds() -> bool:
            for client in (self.writer, self.copier):
                if client.done():
                    client.result()
            assert not self.failures
            return condition()

        eventually(holds, what, wait_s=180)

    def goes_on(self) -> None:
        """Returns when new records have been acknowledged and copied, and a transaction has been aborted."""
        wanted, aborted = self.sent + 100, self.aborted
        self.wait_for(lambda: self.copied >= wanted and self.aborted > aborted, "the clients go on")

    def read_all(self, topic: str) -> dict[int, list[int]]:
        reader = self.consumer("readers")
        places = [confluent_kafka.TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)]
        ends = [reader.get_watermark_offsets(place, 60)[1] for place in places]
        reader.assign(places)
        numbers = collections.defaultdict(list)
        end = time.monotonic() + 180
        while sum(map(len, numbers.values())) < self.sent or not self.has_reached(reader, places, ends):
            assert time.monotonic() < end, f"{topic} has {sum(map(len, numbers.values()))} of {self.sent} records"
            for message in reader.consume(10_000, 0.2):
                if message.error() is None:
                    numbers[message.partition()].append(int(message.value()))
        reader.close()
        return numbers

    @staticmethod
    def has_reached(reader, places: list, ends: list[int]) -> bool:
        return all(place.offset >= end for place, end in zip(reader.position(places), ends))

    def finish_and_check(self) -> None:
        """Both topics have every record once, in its order."""
        self.stop_writing.set()
        self.writer.result()
        assert self.acknowledged == self.sent, self.failures
        self.wait_for(lambda: self.copied >= self.sent, "all records are copied")
        self.stop_copying.set()
        self.copier.result()
        expected = {partition: list(range(partition, self.sent, PARTITIONS)) for partition in range(PARTITIONS)}
        assert self.read_all(SOURCE) == expected
        assert self.read_all(TARGET) == expected

    def __enter__(self) -> "Workload":
        return self

    def __exit__(self, *_) -> None:
        self.stop_writing.set()
        self.stop_copying.set()
        concurrent.futures.wait([self.writer, self.copier], 180)
