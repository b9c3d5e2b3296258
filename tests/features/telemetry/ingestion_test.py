"""Tests the answers to bad input, the rights of senders, and tail sampling."""

import base64
import concurrent.futures
import gzip
import http.client
import json
import os
import socket
import struct
import time

import confluent_kafka
import grpc
import pytest
from dlog_command import dlog
from node import Node, NodeCluster, free_port
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from protobuf_fields import labels, sized, unsigned
from sql_clients import connect
from waiting import PATIENCE_S, eventually

EXPORT = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
PROTOBUF = {"Content-Type": "application/x-protobuf"}


def otlp_node(folder, scheme: str = "", settings: dict[str, str] | None = None) -> Node:
    port = free_port()
    node = Node(folder, {"otlp-grpc": f"{scheme}127.0.0.1:{port}"} | (settings or {}))
    node.grpc_port = port
    return node


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with otlp_node(tmp_path_factory.mktemp("node")) as running:
        yield running
        assert running.stop() == 0, running.log[-3000:]


def spans(*all_fields: dict, padding: int = 0) -> bytes:
    request = ExportTraceServiceRequest()
    resource = request.resource_spans.add()
    resource.resource.attributes.add(key="padding", value={"string_value": "x" * padding})
    scope = resource.scope_spans.add()
    for fields in all_fields:
        usual = {"trace_id": os.urandom(16), "span_id": os.urandom(8), "start_time_unix_nano": time.time_ns()}
        scope.spans.add(**usual | fields)
    return request.SerializeToString()


def post(node: Node, path: str, body: bytes, headers: dict = PROTOBUF) -> tuple[int, bytes, http.client.HTTPMessage]:
    connection = http.client.HTTPConnection(node.host, node.http_port, timeout=PATIENCE_S)
    try:
        connection.request("POST", path, body, headers)
        answer = connection.getresponse()
        return answer.status, answer.read(), answer.headers
    finally:
        connection.close()


def export(node: Node, body: bytes, path: str = EXPORT, **options) -> bytes | tuple[str, str]:
    with grpc.insecure_channel(f"127.0.0.1:{node.grpc_port}") as channel:
        try:
            return channel.unary_unary(path)(body, timeout=PATIENCE_S, **options)
        except grpc.RpcError as error:
            return error.code().name, error.details()


def count(node: Node, condition: str = "true") -> int:
    with connect(node) as sql:
        if not sql.execute("FROM information_schema.tables WHERE table_name = 'dlog_traces'").fetchall():
            return 0
        return sql.execute(f"SELECT count(DISTINCT span_id) FROM dlog_traces WHERE {condition}").fetchone()[0]


def test_spans_from_1970_and_2100_are_a_partial_success(node):
    body = spans({"name": "in time"}, {"start_time_unix_nano": 5}, {"start_time_unix_nano": 4102444800 * 10**9})
    for answer in [export(node, body), post(node, "/v1/traces", body)[1]]:
        partial = ExportTraceServiceResponse.FromString(answer).partial_success
        assert partial.rejected_spans == 2
        assert "1970-01-01" in partial.error_message and "2100-01-01" in partial.error_message
    assert count(node, "span_name = 'in time'") == 1
    assert node.metric('dlog_telemetry_dropped_total{signal="traces",reason="too_new"}') == 2


def test_broken_and_swelling_requests_are_refused_for_good(node):
    bomb = gzip.compress(bytes(100 << 20), 1)
    assert post(node, "/v1/logs", bomb, PROTOBUF | {"Content-Encoding": "gzip"})[0] == 413
    assert post(node, "/v1/traces", spans({})[:-3])[0] == 400
    assert post(node, "/v1/traces", b"", PROTOBUF | {"Content-Encoding": "br"})[0] == 415
    status, body, _ = post(node, "/v1/metrics", b'{"resourceMetrics": [', {"Content-Type": "application/json"})
    assert (status, json.loads(body)) == (400, {"message": "The JSON is not valid at byte 22."})
    # Each span's row would repeat the resource.
    assert export(node, spans(*[{"name": "swollen"}] * 400, padding=900_000))[0] == "RESOURCE_EXHAUSTED"
    assert export(node, bytes(17 << 20))[0] == "RESOURCE_EXHAUSTED"
    assert export(node, b"\x0a\x7f")[0] == "INVALID_ARGUMENT"
    assert export(node, b"", "/no.Such/Call")[0] == "UNIMPLEMENTED"
    assert count(node, "span_name = 'swollen'") == 0
    assert node.metric('dlog_telemetry_refused_requests_total{reason="too_large"}') == 2


def test_a_kafka_client_cannot_write_a_row_that_breaks_queries(node):
    assert export(node, spans({})) == b""
    errors = []
    settings = {"bootstrap.servers": node.bootstrap, "compression.type": "zstd", "message.max.bytes": 10**8}
    producer = confluent_kafka.Producer(settings)
    for size in [1 << 20, 17 << 20]:
        row = json.dumps({"span_name": "x" * size})
        producer.produce("dlog_traces", row, on_delivery=lambda error, _: errors.append(error and error.name()))
        producer.flush(PATIENCE_S)
    assert errors == [None, "MSG_SIZE_TOO_LARGE"]


def test_many_large_calls_share_one_connection(node):
    bodies = [spans(*[{"name": "crowd", "trace_state": "x" * 3000}] * 100) for _ in range(24)]
    with grpc.insecure_channel(f"127.0.0.1:{node.grpc_port}") as channel:
        calls = [channel.unary_unary(EXPORT).future(body, timeout=PATIENCE_S) for body in bodies]
        assert [call.result() for call in calls] == [b""] * 24
    assert count(node, "span_name = 'crowd'") == 2400


def frame(kind: int, flags: int, stream: int, payload: bytes = b"") -> bytes:
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def test_floods_of_http2_frames_leave_the_node_serving(node):
    fields = {":method": "POST", ":scheme": "http", ":authority": "a", ":path": EXPORT}
    head = b"".join(bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
                    for name, value in (fields | {"content-type": "application/grpc"}).items())
    call = b"\0\0\0\0\0"
    floods = {
        "cancelled calls": b"".join(
            frame(1, 4, stream, head) + frame(0, 1, stream, call) + frame(3, 0, stream, b"\0\0\0\x08")
            for stream in range(1, 20_000, 2)),
        "calls whose answers nobody reads": b"".join(
            frame(1, 4, stream, head) + frame(0, 1, stream, call) for stream in range(1, 20_000, 2)),
        "headers without an end": frame(1, 0, 1, head) + frame(9, 0, 1, b"\0\1a\1b" * 3000) * 300,
        "pings": frame(6, 0, 0, bytes(8)) * 100_000,
        "noise": os.urandom(10_000),
    }
    before = node.resident_bytes()
    for name, flood in floods.items():
        with socket.create_connection(("127.0.0.1", node.grpc_port), timeout=2) as connection:
            try:
                connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0) + flood)
            except OSError:
                pass  # The node has closed the connection, or does not read on.
            assert export(node, spans({})) == b"", name
    assert node.resident_bytes() - before < 32 << 20


@pytest.mark.full
def test_a_million_label_values_are_cut_off_and_named(node):
    now = time.time_ns() // 10**6
    series = sized(1, labels({"__name__": "clicks"}), sized(2, unsigned(2, now)), labels({"user": "????"}))
    start, end = series.split(b"????")
    for part in range(4):
        users = range(part * 250_000, (part + 1) * 250_000)
        body = b"".join(start + base64.b64encode(user.to_bytes(3, "big")) + end for user in users)
        status, text, headers = post(node, "/api/v1/write", body, PROTOBUF | {"Content-Encoding": "identity"})
        assert status == 400
        assert b'the label "user" of the metric "clicks" has more than 10000 values' in text
        assert headers["X-Prometheus-Remote-Write-Samples-Written"] == ("0" if part else "10000")
    assert node.metric('dlog_telemetry_dropped_total{signal="metrics",reason="label_values"}') == 990_000
    assert node.metric("dlog_telemetry_series") == 10_000


def test_senders_have_the_rights_and_quotas_of_their_users(tmp_path):
    with otlp_node(tmp_path, "sasl://", {"telemetry-traces-keep-percent": "0"}) as node:
        (tmp_path / "password").write_text("pw-0123456789")
        for user in ["app", "eve"]:
            dlog(node, "user", "add", user, "--password-file", str(tmp_path / "password"))
        dlog(node, "acl", "add", "--allow", "ANONYMOUS", "--operation", "all", "--cluster", "--topic", "*")
        dlog(node, "acl", "add", "--allow", "app", "--operation", "write", "--topic", "dlog_traces")
        dlog(node, "acl", "add", "--allow", "eve", "--operation", "read", "--topic", "dlog_traces")

        def send(user: str, body: bytes):
            secret = base64.b64encode(f"{user}:pw-0123456789".encode()).decode()
            return export(node, body, metadata=[("authorization", f"Basic {secret}")])

        assert export(node, spans({}))[0] == "UNAUTHENTICATED"
        assert send("eve", spans({})) == ("PERMISSION_DENIED", "User:eve may not write to dlog_traces.")
        assert send("app", spans({})) == b""
        # A right on every topic is none on the spans that wait.
        for words in [("consume", "__pending_spans"), ("topic", "delete", "__pending_spans")]:
            dlog(node, *words, code=1)
        dlog(node, "quota", "set", "--user", "app", "producer_byte_rate=1000")
        noise = spans(*[{"name": os.urandom(1000).hex()} for _ in range(100)])
        eventually(
            lambda: send("app", noise), "held", equals=("UNAVAILABLE", "The producer_byte_rate quota is exceeded.")
        )


SAMPLING = {"telemetry-traces-keep-percent": "0", "telemetry-traces-wait-ms": "1500"}


def send_traces(first: Node, second: Node) -> None:
    """Of three traces, the second span of one has failed, and that of another is slow."""
    ids = {name: os.urandom(16) for name in ["failed", "slow", "plain"]}
    late = {"failed": {"status": {"code": 2}}, "slow": {"end_time_unix_nano": time.time_ns() + 2 * 10**9}, "plain": {}}
    early = [{"trace_id": ids[name], "name": name} for name in ids]
    bodies = [spans(*early), spans(*[fields | late[fields["name"]] for fields in early])]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        answers = pool.map(post, [first, second], ["/v1/traces"] * 2, bodies)
        assert [answer[0] for answer in answers] == [200, 200]


def test_tail_sampling_keeps_whole_traces_even_if_the_node_is_killed(tmp_path):
    with Node(tmp_path, SAMPLING | {"telemetry-traces-wait-ms": "600000"}) as node:
        send_traces(node, node)
        node.kill()
        node.settings = SAMPLING
        node.start()
        eventually(lambda: node.metric('dlog_telemetry_sampled_spans_total{decision="discarded"}'), "decided", equals=2)
        assert (count(node, "span_name IN ('failed', 'slow')"), count(node)) == (4, 4)
        assert node.stop() == 0


@pytest.mark.full
def test_tail_sampling_does_not_copy_a_span_again_after_a_crash(tmp_path):
    copied, pending = (spans({"name": name, "status": {"code": 2}}) for name in ("copied", "pending"))
    with Node(tmp_path) as node:
        # A crash between the copy and the deletion leaves a span in both topics.
        for bodies, wait_ms in [([copied], "600000"), ([copied, pending], "100")]:
            for body in bodies:
                assert post(node, "/v1/traces", body)[0] == 200
            node.kill()
            node.settings = SAMPLING | {"telemetry-traces-wait-ms": wait_ms}
            node.start()
        eventually(lambda: count(node, "span_name = 'pending'"), equals=1)
        with connect(node) as sql:
            assert sql.execute("SELECT count(*) FROM dlog_traces").fetchone() == (2,)


@pytest.mark.full
def test_a_traces_spans_meet_from_several_nodes_while_each_is_killed_in_turn(tmp_path):
    with NodeCluster(
        tmp_path, settings=SAMPLING | {"telemetry-traces-wait-ms": "3000"}, steady_leaders=False
    ) as cluster:
        for number, victim in cluster.nodes.items():
            others = [node for node in cluster.nodes.values() if node is not victim]
            send_traces(*others)
            victim.kill()
            eventually(lambda: count(others[0]) == 4 * number, "the spans are copied")
            victim.start()
        assert count(victim, "span_name = 'plain'") == 0
