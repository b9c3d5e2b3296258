"""Client metrics (KIP-714): subscriptions, unmodified clients, and the limits of a hostile one."""

import gzip
import json
import os
import struct
import time

import confluent_kafka
import drivers
import messages
import pytest
from dlog_command import dlog
from node import Node
from protobuf_fields import double, sized
from sql_clients import connect
from waiting import eventually

INVALID_REQUEST, UNSUPPORTED_COMPRESSION, INVALID_RECORD, THROTTLED = 42, 76, 87, 89
UNKNOWN_SUBSCRIPTION, TOO_LARGE = 117, 118


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        yield running


def subscribe(node: Node, name: str, *settings: str, code: int = 0) -> str:
    return dlog(node, "config", "set", "--client-metrics", name, *settings, code=code)


def series(node: Node, **wanted: str) -> list[tuple[str, dict]]:
    """Waits until dlog_metrics has series with the wanted labels, and returns their names and labels."""

    def find() -> list[tuple[str, dict]]:
        with connect(node) as sql:
            rows = sql.execute("SELECT DISTINCT name, labels::TEXT FROM dlog_metrics").fetchall()
        return [(name, labels) for name, text in rows if wanted.items() <= (labels := json.loads(text)).items()]

    eventually(lambda: "dlog_metrics" in dlog(node, "topic", "list"), "the first push has arrived")
    return eventually(find, f"a series has the labels {wanted}", interval_s=0.1)


def gauges(names: list[str], resource: dict[str, str] | None = None, **labels: str) -> bytes:
    """Encodes an OTLP MetricsData."""

    def attributes(field: int, pairs: dict[str, str]) -> bytes:
        return b"".join(sized(field, sized(1, key), sized(2, sized(1, value))) for key, value in pairs.items())

    point = b"\x19" + struct.pack("<Q", time.time_ns()) + double(4, 1) + attributes(7, labels)
    metrics = [sized(2, sized(1, name), sized(5, sized(1, point))) for name in names]
    return sized(1, sized(1, attributes(1, resource or {})), sized(2, *metrics))


class Pusher:
    """A client instance that names its software, and has fetched its subscription."""

    def __init__(self, client: messages.Client, software: str):
        self.client = client
        client.ask("ApiVersions", 3, ClientSoftwareName=software, ClientSoftwareVersion="1")
        self.subscription = client.ask("GetTelemetrySubscriptions", 0)

    def push(self, body: bytes, **fields) -> int:
        own = {name: self.subscription[name] for name in ("ClientInstanceId", "SubscriptionId")}
        return self.client.ask("PushTelemetry", 0, Metrics=body, **own | fields)["ErrorCode"]


def test_librdkafka_pushes_the_subscribed_metrics(node):
    prefix = "org.apache.kafka.producer.connection"
    subscribe(node, "rd", f"metrics={prefix}", "interval.ms=200", "match=client_id=shop-.*")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "client.id": "shop-1"})
    producer.produce("orders", b"apples")
    producer.flush()
    found = dict(series(node, client_id="shop-1", principal="User:ANONYMOUS"))
    assert all(name.startswith("kafka_client_producer_connection") for name in found), found
    assert len(found["kafka_client_producer_connection_creation_total"]["client_instance_id"]) == 22


@pytest.mark.full
@pytest.mark.parametrize(
    "software, client", [("apache-kafka-java", drivers.Java()), ("kgo", drivers.Go("franz"))], ids=["java", "franz"]
)
def test_other_clients_push_their_metrics(node, topic, software, client):
    subscribe(node, software, "metrics=*", "interval.ms=200", f"match=client_software_name={software}")
    dlog(node, "topic", "create", topic)
    client.restart(node, topic, 10, half=lambda: series(node, client_software_name=software))
    assert any(name.startswith("kafka_client_producer_") for name, _ in series(node, client_software_name=software))


@pytest.mark.full
def test_the_stock_tool_manages_subscriptions(node):
    def tool(*words: str) -> str:
        jars = f"{drivers.CACHE}/jars/console-tools/*"
        main = "org.apache.kafka.tools.ClientMetricsCommand"
        return drivers.run(["java", "-cp", jars, main, "--bootstrap-server", node.bootstrap, *words])

    tool("--alter", "--name", "stock", "--metrics", "a.,b.", "--interval", "5000", "--match", "client_id=nobody")
    assert "stock" in tool("--list")
    assert {"metrics=a.,b.", "interval.ms=5000"} <= set(tool("--describe", "--name", "stock").split())
    tool("--delete", "--name", "stock")
    assert "stock" not in dlog(node, "config", "subscriptions")


def test_subscriptions_are_validated_merged_and_backed_up(node, tmp_path):
    for setting, reason in [
        ("interval.ms=99", "at least 100"),
        ("match=user=ann", "client_source_address"),
        ("match=client_id=(", "Illegal client matching pattern"),
        ("metric=*", "Did you mean metrics?"),
    ]:
        assert reason in subscribe(node, "bad", setting, code=1)
    subscribe(node, "a", "metrics=x.,y.", "interval.ms=9000", "match=client_software_name=merge")
    subscribe(node, "b", "metrics=z.", "interval.ms=7000", "match=client_software_name=mer.*,client_source_port=\\d+")
    subscribe(node, "c", "metrics=*", "match=client_software_name=mer")
    with messages.Client(node.bootstrap) as client:
        merged = Pusher(client, "merge").subscription
        assert (merged["RequestedMetrics"], merged["PushIntervalMs"]) == (["x.", "y.", "z."], 7000)
        assert Pusher(client, "other").subscription["RequestedMetrics"] == []
    listed = dlog(node, "config", "subscriptions")
    assert "b\n  interval.ms = 7000  (subscription)\n" in listed
    dlog(node, "backup", "create", tmp_path / "backup")
    with Node(tmp_path / "restored") as restored:
        dlog(restored, "backup", "restore", tmp_path / "backup")
        restored.stop()
        restored.start()
        assert dlog(restored, "config", "subscriptions") == listed


def test_a_client_cannot_forge_series(node):
    subscribe(node, "forge", "metrics=dlog_,target", "match=client_software_name=forger")
    with messages.Client(node.bootstrap) as client:
        forged = {"principal": "User:admin", "client_instance_id": "other"}
        body = gauges(["dlog_up", "target_info", "unrequested"], forged | {"group_id": "g"}, **forged)
        assert Pusher(client, "forger").push(body) == 0
    found = dict(series(node, client_software_name="forger"))
    assert found.keys() == {"kafka_client_dlog_up", "kafka_client_target_info"}
    labels = found["kafka_client_dlog_up"]
    assert (labels["principal"], labels["group_id"], len(labels["client_instance_id"])) == ("User:ANONYMOUS", "g", 22)


def test_invalid_early_and_excessive_pushes_are_rejected():
    with Node(settings={"telemetry-clients-bytes-per-second": "2000"}) as node:
        subscribe(node, "all", "metrics=*", "interval.ms=3600000")
        with messages.Client(node.bootstrap) as client:
            body, pusher = gauges(["m"]), Pusher(client, "test")
            assert pusher.push(body, SubscriptionId=1) == UNKNOWN_SUBSCRIPTION
            assert pusher.push(body, CompressionType=9) == UNSUPPORTED_COMPRESSION
            assert pusher.push(bytes(2 << 20)) == TOO_LARGE
            assert [pusher.push(gzip.compress(body), CompressionType=1), pusher.push(body)] == [0, THROTTLED]
            assert [pusher.push(body, Terminating=True) for _ in range(2)] == [0, INVALID_REQUEST]
            assert Pusher(client, "test").push(b"\x0a\x7f") == INVALID_RECORD
            assert Pusher(client, "test").push(gzip.compress(bytes(9 << 20)), CompressionType=1) == TOO_LARGE

            # New instance ids evade the push interval, but not their principal's byte rate.
            noise = [gauges([os.urandom(400).hex() for _ in range(100)]) for _ in range(20)]
            outcomes = [Pusher(client, "test").push(body) for body in noise]
            assert outcomes[0] == 0 and outcomes.count(THROTTLED) >= 10, outcomes
