"""Fetch and ListOffsets on tiered topics, at the level of the protocol."""

import socket
import struct

import pytest
import wire
from dlog_command import dlog
from tiering import create_tiered, wait_until_remote_only
from waiting import PATIENCE_S, eventually

EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD = -2, -4, -5, -6
REQUEST_TIMED_OUT = 7


def list_offset(client: wire.Connection, topic: str, timestamp: int, timeout_ms: int = 0) -> tuple[int, int]:
    """Returns the error code and the offset for partition 0, by ListOffsets version 11."""
    # A flexible version has compact arrays and strings, and ends each structure with its tagged fields.
    partitions = b"\2" + struct.pack(">iiq", 0, -1, timestamp) + b"\0"
    topics = b"\2" + bytes([len(topic) + 1]) + topic.encode() + partitions + b"\0"
    body = b"\0" + struct.pack(">ib", -1, 0) + topics + struct.pack(">i", timeout_ms) + b"\0"
    reader = client.call(wire.LIST_OFFSETS, 11, body)
    reader.take(1 + 4 + 1 + 1 + len(topic) + 1)
    _, error, _, offset = (reader.number(kind) for kind in "ihqq")
    return error, offset


def boundaries(client: wire.Connection, topic: str) -> list[int]:
    """Returns the four offsets above."""
    timestamps = (EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD)
    errors, offsets = zip(*(list_offset(client, topic, timestamp) for timestamp in timestamps))
    assert set(errors) == {wire.NO_ERROR}
    return list(offsets)


def fetch_starts(client: wire.Connection, topics: list[str], wait_ms: int) -> list[tuple[int, list[bytes]]]:
    """Fetches partition 0 of all topics from offset 0 in one request. Returns each error code and values."""
    wanted = b"".join(wire.text(topic) + struct.pack(">iiqi", 1, 0, 0, 1 << 20) for topic in topics)
    reader = client.call(wire.FETCH, 4, struct.pack(">iiiibi", -1, wait_ms, 1, 8 << 20, 0, len(topics)) + wanted)
    reader.number("i")

    def partition() -> tuple[int, list[bytes]]:
        _, error, _, _ = (reader.number(kind) for kind in "ihqq")
        reader.array(lambda: reader.take(16))
        return error, [record.value for record in wire.decode_batches(reader.take(max(reader.number("i"), 0)))]

    return reader.array(lambda: (reader.text(), reader.array(partition))[1][0])


def produce(client: wire.Connection, topic: str, *values: bytes) -> None:
    assert client.produce(topic, 0, wire.Batch(list(values)).encode())[0] == wire.NO_ERROR


def test_list_offsets_reports_the_local_start_and_the_uploaded_end(node):
    create_tiered(node, "events")
    dlog(node, "topic", "create", "plain", "-c", "retention.ms=-1")
    with wire.Connection(node.port) as client:
        produce(client, "plain", b"a")
        assert boundaries(client, "plain") == [0, 0, -1, -1]
        assert boundaries(client, "events") == [0, 0, -1, 0]
        produce(client, "events", b"a", b"b")
        eventually(lambda: boundaries(client, "events"), equals=[0, 2, 1, 2])
        # The end of the download ends the wait, which is longer than the connection's timeout.
        assert fetch_starts(client, ["events"], int(PATIENCE_S * 2000)) == [(wire.NO_ERROR, [b"a", b"b"])]
        dlog(node, "topic", "alter", "events", "-c", "local.retention.ms=-2")
        produce(client, "events", b"c")
        eventually(lambda: boundaries(client, "events"), equals=[0, 2, 2, 3])


@pytest.mark.full
def test_a_hanging_store_delays_neither_the_response_nor_other_partitions(node, monkeypatch):
    create_tiered(node, "cold")
    dlog(node, "topic", "create", "hot", "-c", "retention.ms=-1")
    with wire.Connection(node.port) as client:
        produce(client, "cold", b"old")
        produce(client, "hot", b"new")
    wait_until_remote_only(node, "cold", 1)
    node.stop()
    for name, value in {"ACCESS_KEY_ID": "a", "SECRET_ACCESS_KEY": "b", "MAX_ATTEMPTS": "100"}.items():
        monkeypatch.setenv(f"AWS_{name}", value)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        node.settings["tier"] = f"s3://bucket?endpoint=http://127.0.0.1:{silent.getsockname()[1]}&region=us-east-1"
        node.start()
        with wire.Connection(node.port) as client:
            # A Fetch that waited for the store could only end with an error.
            eventually(lambda: fetch_starts(client, ["cold"], 50), equals=[(wire.NO_ERROR, [])])
            eventually(lambda: fetch_starts(client, ["cold", "hot"], int(PATIENCE_S * 2000)),
                       equals=[(wire.NO_ERROR, []), (wire.NO_ERROR, [b"new"])])
            assert boundaries(client, "cold") == [0, 1, 0, 1]
            assert list_offset(client, "cold", 0, timeout_ms=1) == (REQUEST_TIMED_OUT, -1)
        assert node.stop(wait_s=50) == 0
