"""Each of DLog's writers either survives a split of a topic with partitioning=range, or is rejected from the start.

The Go and Java clients have the same tests in their own suites. ranged_copies_test.py covers mirrors and restores,
share_groups_test.py dead letters, and stock_splits_test.py the stock producers.
"""

import contextlib
import dataclasses
import json
import pathlib
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator

import confluent_kafka
import dlog
import dlog.testing
import kafka
import psycopg
import pytest
from dlog.actors import Actor, create_type
from dlog_command import dlog_at
from key_order import key_of
from waiting import PATIENCE_S, eventually

RANGED = {"partitioning": "range"}
Write = Callable[[range], object]


@dataclasses.dataclass
class Target:
    node: dlog.testing.Node
    client: dlog.Client
    topic: str
    directory: pathlib.Path

    def command(self, *words: object, **options) -> str:
        return dlog_at(self.node.address, *words, **options)

    def post(self, path: str, body: object) -> None:
        headers = {"Content-Type": "application/json"}
        request = urllib.request.Request(f"http://{self.node.http}{path}", json.dumps(body).encode(), headers)
        urllib.request.urlopen(request, timeout=PATIENCE_S).close()


def row(value: int) -> str:
    return json.dumps({"n": value})


def send(producer: dlog.Producer, topic: str, values: range) -> None:
    for value in values:
        producer.send(topic, row(value), key_of(value) if value % 4 else None)


# Each writer below yields a function that writes rows. The writer stays open during the split.


def python_producer(at: Target) -> Iterator[Write]:
    with at.client.producer({"client.id": "own"}) as producer:
        yield lambda values: (send(producer, at.topic, values), producer.flush())


def python_single_records(at: Target) -> Iterator[Write]:
    yield lambda values: [at.client.produce(at.topic, row(value), key_of(value)) for value in values]


def python_transactions(at: Target) -> Iterator[Write]:
    def commit(values: range) -> None:
        with producer.transaction():
            send(producer, at.topic, values)

    def write(values: range) -> None:
        try:
            commit(values)
        except dlog.ConflictError:
            commit(values)

    with at.client.transactional_producer(at.topic) as producer:
        yield write


def python_vlsn_writer(at: Target) -> Iterator[Write]:
    with at.client.producer() as producer:
        writer = dlog.VlsnWriter(producer, at.topic, 2, "own")
        yield lambda values: ([writer.send(row(value), key_of(value)) for value in values], producer.flush())


def python_actor(at: Target) -> Iterator[Write]:
    class Clerk(Actor):
        def on_message(self, type, body):
            for value in body["values"]:
                self.context.emit(at.topic, row(value), key_of(value) if value % 4 else None)

    with at.client.host(Clerk, f"{at.topic}_clerks", partitions=1):
        clerk = at.client.actor(f"{at.topic}_clerks", "one")
        yield lambda values: clerk.ask(Rows(list(values)), timeout=PATIENCE_S)


@dataclasses.dataclass
class Rows:
    values: list[int]


def own_router(at: Target) -> Iterator[Write]:
    """Follows docs/formats/hash-ranges.md with a stock library."""

    def write(values: range) -> None:
        ranges = [each.split("-") for each in at.client.admin.settings(at.topic)["partition.ranges"].split(",")]
        producer = confluent_kafka.Producer({"bootstrap.servers": at.node.address, "client.id": "dlog-ranges.own"})
        for value in values:
            key = key_of(value).encode()
            hashed = f"{confluent_kafka.murmur2(key, 1 << 30):08x}"
            (partition,) = (n for n, (first, last) in enumerate(ranges) if ":" not in last and first <= hashed <= last)
            producer.produce(at.topic, row(value), key, partition)
        assert producer.flush(PATIENCE_S) == 0

    yield write


def command_produce(at: Target, *words: str) -> Iterator[Write]:
    def write(values: range) -> None:
        lines = "".join(f"{key_of(value)}={row(value)}\n" for value in values)
        at.command("produce", at.topic, "-K", "=", *words, text=lines)

    yield write


def command_produce_in_a_transaction(at: Target) -> Iterator[Write]:
    return command_produce(at, "--transactional-id", at.topic)


def command_produce_with_vlsns(at: Target) -> Iterator[Write]:
    return command_produce(at, "--vlsn", "own")


def command_import(at: Target) -> Iterator[Write]:
    def write(values: range) -> None:
        (at.directory / "rows.csv").write_text("n\n" + "".join(f"{value}\n" for value in values))
        at.command("topic", "import", at.topic, at.directory / "rows.csv")

    yield write


def sql_insert(at: Target) -> Iterator[Write]:
    yield lambda values: at.client.execute(
        f"INSERT INTO {at.topic} VALUES {', '.join(f'({value})' for value in values)}"
    )


def sql_insert_under_a_quota(at: Target) -> Iterator[Write]:
    """With a quota, a commit sends Produce requests instead of appending directly."""
    quota = ("--client-id", "dlog-sql")
    at.command("quota", "set", *quota, "producer_byte_rate=100000000")
    yield from sql_insert(at)
    at.command("quota", "delete", *quota)


def sql_copy(at: Target) -> Iterator[Write]:
    def write(values: range) -> None:
        with connection.cursor().copy(f"COPY {at.topic} FROM STDIN") as copy:
            copy.write("".join(f"{value}\n" for value in values))

    with psycopg.connect(f"postgresql://ANONYMOUS@{at.node.postgres}/dlog", autocommit=True) as connection:
        yield write


def continuous_query(at: Target) -> Iterator[Write]:
    source = f"{at.topic}_source"
    at.client.execute(f"CREATE TABLE {source} (n INT) WITH (partitions = 2)")
    at.client.execute(f"CREATE CONTINUOUS QUERY {at.topic}_query INTO {at.topic} AS SELECT n FROM {source}")
    yield lambda values: [at.client.produce(source, row(value), key_of(value)) for value in values]
    at.client.execute(f"DROP CONTINUOUS QUERY {at.topic}_query")


def http_records(at: Target) -> Iterator[Write]:
    path = f"/v1/topics/{at.topic}/records"
    yield lambda values: [at.post(path, {"key": key_of(value), "value": row(value)}) for value in values]


WRITERS = [
    python_producer,
    python_single_records,
    python_transactions,
    python_vlsn_writer,
    python_actor,
    own_router,
    command_produce,
    command_produce_in_a_transaction,
    command_produce_with_vlsns,
    command_import,
    sql_insert,
    sql_insert_under_a_quota,
    sql_copy,
    continuous_query,
    http_records,
]


@pytest.fixture
def at(node, client, name, tmp_path):
    client.execute(f"CREATE TABLE {name} (n INT) WITH (partitions = 2, partitioning = 'range')")
    return Target(node, client, name, tmp_path)


@pytest.mark.parametrize("writer", WRITERS)
def test_a_writer_survives_a_split(at, writer):
    def stored() -> list[int]:
        return [each["n"] for each in at.client.query_sql(f"SELECT n FROM {at.topic} ORDER BY n").rows()]

    with contextlib.contextmanager(writer)(at) as write:
        write(range(20))
        eventually(stored, equals=[*range(20)])
        for partition in 0, 1:
            at.command("topic", "split", at.topic, partition)
        write(range(20, 40))
        eventually(stored, equals=[*range(40)])


def test_the_benchmark_survives_a_split(client, node, name):
    client.admin.create_topic(name, partitions=1, settings=RANGED)
    for partition in 0, 1:
        dlog_at(node.address, "bench", "produce", name, "--records", 100, "--key-count", 16 * partition)
        dlog_at(node.address, "topic", "split", name, partition)
    assert sum(client.admin.offsets(name).values()) == 200


# Each writer below returns its error.


def stock_producer(at: Target) -> str:
    """The record has no key, and goes to an open partition."""
    with (
        contextlib.closing(kafka.KafkaProducer(bootstrap_servers=at.node.address)) as producer,
        pytest.raises(kafka.errors.InvalidRecordError) as raised,
    ):
        producer.send(at.topic, row(0).encode()).get(PATIENCE_S)
    return str(raised.value)


def underlying_producer(at: Target) -> str:
    """confluent-kafka does not show the node's message, so the node logs it."""
    with pytest.raises(dlog.RequestError), at.client.producer() as producer:
        producer.kafka.produce(at.topic, row(0), "key")
    return eventually(lambda: "".join(one for one in at.node.log.splitlines() if at.topic in one and "route" in one))


def trigger(at: Target) -> str:
    source = f"{at.topic}_source"
    at.client.admin.create_topic(source)
    return at.command("trigger", "create", at.topic[:20], "--from", source, "--to", at.topic, code=1)


def repartition(at: Target) -> str:
    return at.command("topic", "repartition", at.topic, f"{at.topic}_new", "--partitions", 4, code=1)


def actor_type(at: Target) -> str:
    at.client.admin.create_topic(f"{at.topic}_type.dead", settings=RANGED)
    with pytest.raises(dlog.UsageError) as raised:
        create_type(at.client, f"{at.topic}_type", 1)
    return str(raised.value)


def otlp(at: Target) -> str:
    at.client.admin.create_topic("dlog_logs", settings=RANGED)
    with pytest.raises(urllib.error.HTTPError) as raised:
        at.post("/v1/logs", {"resourceLogs": [{"scopeLogs": [{"logRecords": [{"body": {"stringValue": "x"}}]}]}]})
    at.client.admin.delete_topic("dlog_logs")
    with raised.value as response:
        return response.read().decode()


@pytest.mark.parametrize("writer", [stock_producer, underlying_producer, trigger, repartition, actor_type, otlp])
def test_a_writer_that_cannot_follow_a_split_is_rejected_before_one(at, writer):
    assert "partitioning=range" in writer(at)
    assert not any(at.client.admin.offsets(at.topic).values())


def test_quotas_see_the_client_id_without_the_declaration(at):
    at.command("quota", "set", "--client-id", at.topic, "producer_byte_rate=1000")
    throttled = []
    settings = {"bootstrap.servers": at.node.address, "client.id": f"dlog-ranges.{at.topic}"}
    producer = confluent_kafka.Producer(settings | {"throttle_cb": throttled.append})

    def write() -> list:
        producer.produce(at.topic, json.dumps({"n": 0}) + " " * 20_000, partition=0)
        producer.flush(PATIENCE_S)
        producer.poll(0)
        return throttled

    eventually(write, "the producer is throttled")
