"""Stock clients on a topic with partitioning=range."""

import json

import pytest
from dlog_command import dlog
from key_order import by_key, keyed_lines
from keyed_producers import KEYED_CLIENTS, KeyedProducer
from members import join, wait_for
from node import Node
from selection import one_by_default
from waiting import eventually

LAG = 'dlog_group_lag_records{group="g",topic="t"}'
BRISK = {"auto_commit_interval_ms": "100", "heartbeat_interval_ms": "200"}
KIP_848 = {"auto_commit_interval_ms": "100", "group_protocol": "consumer"}
# The members would skip the first records of each child if `latest` applied.
MEMBERS = {
    "librdkafka": ("confluent-kafka", BRISK | {"auto_offset_reset": "latest"}),
    "librdkafka-cooperative": ("confluent-kafka", BRISK | {"partition_assignment_strategy": "cooperative-sticky"}),
    "librdkafka-848": ("confluent-kafka", KIP_848),
    "java": ("java", BRISK | {"auto_offset_reset": "latest"}),
    "java-848": ("java", KIP_848),
    "franz-go": ("franz-go", {}),
    "kafka-python": ("kafka-python", BRISK),
}


@pytest.fixture
def ranged(request, broker, topic):
    if request.config.getoption("--against") == "kafka":
        pytest.skip("Kafka has no partitioning=range")
    dlog(broker, "topic", "create", topic, "--partitions", 1, "-c", "partitioning=range")
    return topic


@pytest.mark.parametrize("member", one_by_default("librdkafka", MEMBERS))
def test_a_group_reads_each_key_in_order(broker, ranged, member):
    def write(first: int, *words: object) -> None:
        dlog(broker, "produce", ranged, "-K", ":", *words, text=keyed_lines(range(first, first + 100)))

    client, settings = member
    write(0, "--transactional-id", ranged)  # The parent ends with a marker.
    dlog(broker, "topic", "split", ranged, 0)
    dlog(broker, "topic", "split", ranged, 1)  # The group never commits this empty partition.
    write(100)
    with join(client, broker, ranged, ranged, **settings) as one:
        wait_for(lambda: len(one.rows) >= 200, "the member reads the children", [one])
        dlog(broker, "topic", "merge", ranged, 4, 2)
        write(200)
        wait_for(lambda: one.assigned == {3, 5} and len(one.rows) >= 300, "the member follows the merge", [one])
        values = [value for *_, value in one.leave()]
    # A rebalance may repeat records.
    assert by_key(dict.fromkeys(values)) == by_key(range(300))


@pytest.mark.parametrize("client", one_by_default("confluent-kafka", KEYED_CLIENTS))
def test_a_producer_is_rejected_from_its_first_record(broker, ranged, client):
    with KeyedProducer(client, broker.bootstrap, ranged) as producer:
        producer.send_round()
        failed = producer.flush()
    assert len(failed) == producer.sent and all("INVALID" in error.upper() for error in failed.values())
    assert dlog(broker, "consume", ranged) == ""


def test_lag_and_a_reset_cover_the_children_that_a_group_has_not_read(tmp_path):
    with Node(tmp_path / "node") as node:
        dlog(node, "topic", "create", "t", "--partitions", 1, "-c", "partitioning=range")
        dlog(node, "produce", "t", text="old\n" * 5)
        dlog(node, "group", "reset", "g", "--topic", "t", "--to", "end")
        dlog(node, "topic", "split", "t", 0)
        dlog(node, "produce", "t", text="new\n" * 20)

        def lags():
            (group,) = json.loads(dlog(node, "group", "describe", "g", "--json"))
            (shown,) = json.loads(dlog(node, "top", "--json", "-n", 1, "--interval", 0.01))["groups"]
            return sum(one["lag"] for one in group["partitions"]), node.metric(LAG), shown["lag"]

        eventually(lags, equals=(20, 20, 20), ignoring=TypeError)
        assert "is sealed" not in dlog(node, "group", "describe", "g")
        dlog(node, "group", "reset", "g", "--to", "end")
        eventually(lags, equals=(0, 0, 0))
        dlog(node, "group", "reset", "g", "--to", "beginning")
        note = "t partition 0 is sealed; its children are assigned once the group commits offset 5"
        assert note in dlog(node, "group", "describe", "g")
