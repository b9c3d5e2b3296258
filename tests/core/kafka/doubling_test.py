"""The trial of doubling a topic's partitions under stock clients, which DLog does not offer (decision 0078).

A proxy plays the broker's part in a doubling from N partitions. Partition P is the parent of P + N.
1. The children reject writes retriably. Each parent responds NOT_LEADER_OR_FOLLOWER once on each connection.
2. Once no moved key has arrived for a second, the parents reject such keys, and the children open.
3. OffsetFetch responds UNSTABLE_OFFSET_COMMIT for a child until the group has committed its parent.

The tests record what the clients do. If a new version of a client fails one, reconsider the decision.
"""

import threading
import time

import pytest
import wire
from confluent_kafka import murmur2
from dlog_command import dlog
from kafka_proxy import Proxy
from key_order import KEY_COUNT, by_key, key_of
from keyed_producers import KEYED_CLIENTS, KeyedProducer
from members import join, wait_for
from waiting import eventually

pytestmark = pytest.mark.full

N = 2
QUIET_S = 1
NOT_LEADER, NOT_ENOUGH_REPLICAS, UNSTABLE_OFFSET_COMMIT = 6, 19, 88


def is_moved(key: bytes) -> bool:
    return murmur2(key, 2 * N) >= N


class Doubling:
    """Steps 1 and 2, for one topic."""

    def __init__(self, broker, topic: str):
        self.broker, self.topic = broker, topic
        self.lock = threading.Lock()
        self.notified = set()
        self.last_moved_at = None
        self.is_complete = self.has_child_records = False
        dlog(broker, "topic", "create", topic, "--partitions", N)

    def begin(self) -> None:
        with self.lock:
            dlog(self.broker, "topic", "alter", self.topic, "--partitions", 2 * N)
            self.last_moved_at = time.monotonic()

    def advance(self) -> bool:
        self.is_complete |= time.monotonic() > self.last_moved_at + QUIET_S
        return self.is_complete

    def error_for(self, connection, batch: dict) -> int:
        if self.last_moved_at is None:
            return wire.NO_ERROR
        if batch["Index"] >= N:
            self.has_child_records |= self.advance()
            return wire.NO_ERROR if self.is_complete else NOT_ENOUGH_REPLICAS
        has_moved_key = any(is_moved(record.key) for record in wire.decode_batches(batch["Records"]))
        if not self.advance() and has_moved_key:
            self.last_moved_at = time.monotonic()
        if (connection, batch["Index"]) not in self.notified:
            self.notified.add((connection, batch["Index"]))
            return NOT_LEADER
        return wire.INVALID_RECORD if has_moved_key and self.is_complete else wire.NO_ERROR

    def produce(self, connection, request: dict, forward) -> dict:
        (topic,) = request["TopicData"]
        with self.lock:
            errors = {batch["Index"]: self.error_for(connection, batch) for batch in topic["PartitionData"]}
            topic["PartitionData"] = [batch for batch in topic["PartitionData"] if not errors[batch["Index"]]]
            response = forward(request)
        response["Responses"][0]["PartitionResponses"] += [
            {"Index": partition, "ErrorCode": code, "BaseOffset": -1} for partition, code in errors.items() if code
        ]
        return response

    def check_acknowledged(self, producer: KeyedProducer) -> None:
        """Reads parents before children, and expects exactly the acknowledged records, with each key in order."""
        failed = producer.flush()
        read = ["consume", self.topic, "--from", "beginning", "--partition"]
        stored = [value for each in range(2 * N) for value in dlog(self.broker, *read, each).split()]
        assert by_key(stored) == by_key(value for value in range(producer.sent) if value not in failed)


@pytest.mark.parametrize("client", KEYED_CLIENTS)
def test_a_busy_producer_follows_a_doubling_and_keeps_its_order(broker, topic, client):
    doubling = Doubling(broker, topic)
    with Proxy(broker.port, Produce=doubling.produce) as proxy, KeyedProducer(client, proxy.bootstrap, topic) as writer:
        writer.send_round()
        assert not writer.flush()
        doubling.begin()
        eventually(lambda: writer.send_round() and doubling.has_child_records, "the producer writes to a child")
        doubling.check_acknowledged(writer)
        print(f"{len(writer.flush())} of {writer.sent} records failed")


@pytest.mark.parametrize("client", KEYED_CLIENTS)
def test_a_producer_that_pauses_for_a_second_fails_whole_batches(broker, topic, client):
    doubling = Doubling(broker, topic)
    with Proxy(broker.port, Produce=doubling.produce) as proxy, KeyedProducer(client, proxy.bootstrap, topic) as writer:
        writer.send_round()
        assert not writer.flush()
        doubling.begin()
        eventually(doubling.advance, "the children open")
        writer.send_round()
        failed = writer.flush()
        print(f"{len(failed)} of {KEY_COUNT} records failed with {set(failed.values())}")
        assert any(not is_moved(key_of(value).encode()) for value in failed), "keys that stay fail too"
        eventually(lambda: writer.send_round() and doubling.has_child_records, "the producer writes to a child")
        doubling.check_acknowledged(writer)


@pytest.mark.parametrize("client", KEYED_CLIENTS)
def test_the_offset_fetch_gate_stalls_a_member_that_owns_a_parent_and_its_child(broker, topic, client):
    dlog(broker, "topic", "create", topic, "--partitions", N)
    dlog(broker, "produce", topic, "--partition", 0, text="in the parent\n")
    dlog(broker, "topic", "alter", topic, "--partitions", 2 * N)
    rejections, is_lifted = [], threading.Event()

    def gate(_connection, request: dict, forward) -> dict:
        response = forward(request)
        topics = [each for group in response.get("Groups", [response]) for each in group["Topics"]]
        partitions = {each["PartitionIndex"]: each for one in topics for each in one["Partitions"]}
        if N in partitions and partitions[0]["CommittedOffset"] < 1 and not is_lifted.is_set():
            partitions[N]["ErrorCode"] = UNSTABLE_OFFSET_COMMIT
            rejections.append(request)
        return response

    with Proxy(broker.port, OffsetFetch=gate) as proxy, join(client, proxy, topic, topic) as member:
        wait_for(lambda: len(rejections) >= 10 or member.rows, "the member retries or reads", [member])
        assert not member.rows
        is_lifted.set()
        wait_for(lambda: member.rows, "the member reads the parent", [member])
