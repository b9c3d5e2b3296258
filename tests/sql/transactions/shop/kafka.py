"""librdkafka clients whose timeouts are so short that a pause measures the cluster, and not the client."""

from typing import NamedTuple

import confluent_kafka
from node import NodeCluster

TIMEOUT_S = 4
SETTINGS = {
    "log_level": 0, "enable.metrics.push": False, "socket.timeout.ms": TIMEOUT_S * 1000,
    "socket.connection.setup.timeout.ms": TIMEOUT_S * 1000, "reconnect.backoff.max.ms": 1000,
    "topic.metadata.refresh.interval.ms": 2000,
}


class Record(NamedTuple):
    """The value of each record is a number."""

    topic: str
    partition: int
    offset: int | None
    number: int


def producer(cluster: NodeCluster, settings: dict) -> confluent_kafka.Producer:
    own = {"bootstrap.servers": cluster.bootstrap, "request.timeout.ms": (TIMEOUT_S - 1) * 1000}
    return confluent_kafka.Producer(SETTINGS | own | settings)


def consumer(cluster: NodeCluster, group: str, settings: dict | None = None) -> confluent_kafka.Consumer:
    return confluent_kafka.Consumer(SETTINGS | {
        "bootstrap.servers": cluster.bootstrap, "group.id": group, "auto.offset.reset": "earliest", "check.crcs": True,
        "auto.commit.interval.ms": 500, "session.timeout.ms": 10_000, "heartbeat.interval.ms": 500,
    } | (settings or {}))


def record_of(message: confluent_kafka.Message) -> Record:
    return Record(message.topic(), message.partition(), message.offset(), int(message.value()))


def poll(source: confluent_kafka.Consumer) -> list[Record]:
    """Skips error events, from which librdkafka recovers by itself."""
    return [record_of(message) for message in source.consume(1000, 0.1) if not message.error()]
