"""An idempotent producer, a transactional producer and a consumer group. All three are probes."""

import itertools
import time

import confluent_kafka
import psycopg
from histories import ABORTED, COMMITTED, UNKNOWN
from waiting import eventually

from shop import kafka
from shop.checks import check, wrong_outcomes
from shop.history import History, Operation, Source
from shop.kafka import TIMEOUT_S, Record
from shop.workload import Client, CommandError, Role, Workload, command

PLAIN, ATOMIC = TOPICS = "plain", "atomic"
PARTITIONS = range(10)  # Leaders are balanced across all topics, so five would leave some of five nodes without one.
IDEMPOTENT = {"enable.idempotence": True}
# confluent-kafka raises SystemError if an error event arrives during another call.
ERRORS = (confluent_kafka.KafkaException, SystemError)


def read_records(sql: psycopg.Connection) -> list[Record]:
    query = " UNION ALL ".join(f"SELECT '{topic}', _partition, _offset, _value FROM {topic}" for topic in TOPICS)
    return sorted(Record(*place, int(value)) for *place, value in sql.execute(query))


def read_torn_transactions(sql: psycopg.Connection) -> list:
    return sql.execute(f"SELECT _value FROM {ATOMIC} GROUP BY 1 HAVING count(*) <> {len(PARTITIONS)}").fetchall()


class Records(Workload):
    is_nemesis_only = True

    def set_up_kafka(self, cluster):
        for topic in TOPICS:
            command("topic", "create", topic, "--partitions", len(PARTITIONS), "--bootstrap", cluster.bootstrap)
        self.numbers = itertools.count(1)
        self.idempotent = kafka.producer(cluster, IDEMPOTENT)
        self.transactional = None
        self.group = kafka.consumer(cluster, "records")
        self.group.subscribe(list(TOPICS))
        self.polled_partitions: set[int] = set()

    def roles(self):
        probes = [Role(step, pause_s=0.2, timeout_s=TIMEOUT_S) for step in (self.produce, self.transact, self.consume)]
        return [*probes, Role(self.query, home=3, pause_s=2, is_background=True)]

    def produce(self, client: Client) -> None:
        try:
            self.produce_to_all_partitions(client)
        except ERRORS as error:
            # A producer ends for good if the broker has lost its records. The run goes on, to show which ones.
            client.begin(Operation("producer failure", error=str(error.__cause__ or error)))
            self.idempotent = kafka.producer(client.shop.cluster, IDEMPOTENT)
            raise CommandError(error) from error

    def produce_to_all_partitions(self, client: Client) -> None:
        for partition in PARTITIONS:
            operation = client.begin(Operation("produce", Record(PLAIN, partition, None, next(self.numbers))))

            def delivered(error, message, operation=operation) -> None:
                # An error leaves the outcome unknown, because an earlier attempt may have succeeded.
                operation.end, operation.error = time.monotonic(), str(error or "")
                if not error:
                    operation.value, operation.outcome = kafka.record_of(message), COMMITTED

            self.idempotent.produce(PLAIN, str(operation.value.number), partition=partition, on_delivery=delivered)
        # The next step then adds its records behind these, so that retries can reorder or repeat something.
        if self.idempotent.flush(1) or operation.error:
            raise CommandError(operation.error or "records are not acknowledged yet")

    def transact(self, client: Client) -> None:
        operation = client.begin(Operation("Kafka transaction", next(self.numbers), outcome=ABORTED))
        try:
            if self.transactional is None:
                settings = {"transactional.id": "records", "transaction.timeout.ms": 10_000}
                self.transactional = kafka.producer(client.shop.cluster, settings)
                self.transactional.init_transactions(TIMEOUT_S)
                self.transactional.list_topics(ATOMIC, TIMEOUT_S)  # librdkafka would look the topic up a second later.
            self.transactional.begin_transaction()
            for partition in PARTITIONS:
                self.transactional.produce(ATOMIC, str(operation.value), partition=partition)
            if self.transactional.flush(TIMEOUT_S):
                raise confluent_kafka.KafkaException("records are not acknowledged yet")
            if client.random.random() < 0.25:
                self.transactional.abort_transaction(TIMEOUT_S)
            else:
                operation.outcome = UNKNOWN
                self.transactional.commit_transaction(TIMEOUT_S)
                operation.outcome = COMMITTED
        except ERRORS as error:
            # The next producer fences this one, and so ends its transaction.
            operation.error, self.transactional = str(error), None
            raise CommandError(operation.error) from error
        finally:
            operation.end = time.monotonic()

    def consume(self, client: Client) -> None:
        """A step is complete when each partition has delivered a record since the previous one."""
        if records := kafka.poll(self.group):
            client.begin(Operation("poll", records, outcome=COMMITTED))
        self.polled_partitions |= {record.partition for record in records if record.topic == PLAIN}
        if missing := set(PARTITIONS) - self.polled_partitions:
            raise CommandError(f"no new records in partitions {missing}")
        self.polled_partitions.clear()

    def query(self, client: Client) -> None:
        client.read(client.session(), "torn Kafka transactions", Source.STATEMENT, read_torn_transactions)

    def observe(self, client, sql, source):
        eventually(lambda: self.idempotent.flush(1), "all records are acknowledged", equals=0)
        for number in client.shop.cluster.nodes:
            client.read(client.session(number), "records", source, read_records)
        reader = kafka.consumer(client.shop.cluster, "final", {"enable.partition.eof": True})
        unread = {(topic, partition) for topic in TOPICS for partition in PARTITIONS}
        reader.assign([confluent_kafka.TopicPartition(*place, confluent_kafka.OFFSET_BEGINNING) for place in unread])
        records = []

        def read_on() -> set:
            for message in reader.consume(10_000, 0.2):
                if not message.error():
                    records.append(kafka.record_of(message))
                elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                    unread.discard((message.topic(), message.partition()))
            return unread

        eventually(read_on, "a consumer reads all partitions to their end", equals=set())
        client.begin(Operation("records", sorted(records), outcome=COMMITTED, source=source))
        reader.close()
        self.group.close()


@check()
def a_produced_record_is_stored_once_at_its_acknowledged_offset(history: History):
    stored = {record for record in history.final("records") if record.topic == PLAIN}
    yield from wrong_outcomes(history.of("produce"), (one.number for one in stored), lambda record: [record.number])
    # A producer may learn no offset for a batch that it has sent twice.
    placed = [one for one in history.of("produce", COMMITTED) if one.value.offset is not None]
    yield from (f"{one} is not at its offset" for one in placed if one.value not in stored)


@check()
def an_idempotent_producer_has_no_fatal_error(history: History):
    return map(str, history.of("producer failure"))


@check()
def a_kafka_transaction_is_all_or_nothing(history: History):
    stored = [(one.partition, one.number) for one in history.final("records") if one.topic == ATOMIC]
    yield from wrong_outcomes(history.of("Kafka transaction"), stored, lambda number: [(p, number) for p in PARTITIONS])
    reads = history.reads("torn Kafka transactions", Source.STATEMENT)
    yield from (f"{read} has {read.value}" for read in reads if read.value)


@check()
def a_partition_keeps_the_order_of_its_producer(history: History):
    for first, second in itertools.pairwise(history.final("records")):
        if (first.topic, first.partition) == (second.topic, second.partition) and first.number > second.number:
            yield f"{first} precedes {second}"


@check()
def a_consumer_group_gets_exactly_the_stored_records(history: History):
    stored = set(history.final("records"))
    polled = {record for poll in history.of("poll") for record in poll.value}
    assert polled, "the history has no consumed record"
    ends = {(one.topic, one.partition): one.offset for one in sorted(polled)}
    yield from (f"{one} was consumed, but is not stored" for one in polled - stored)
    yield from (f"{one} was skipped" for one in stored - polled if one.offset < ends.get((one.topic, one.partition), 0))


@check()
def sql_on_every_node_and_a_consumer_read_the_same_records(history: History):
    consumed = history.final("records")
    for read in history.reads("records", Source.FINAL):
        if read.value != consumed:
            yield f"{read} differs from the consumer's in {sorted(set(read.value) ^ set(consumed))[:5]}"
