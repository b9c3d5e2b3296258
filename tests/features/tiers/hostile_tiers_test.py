"""Tiered storage against a hostile tenant, and against somebody who can write to the object store."""

import pathlib
import struct
import subprocess

import blake3
import pytest
import wire
from dlog_command import dlog, dlog_at
from node import BINARY, FORMAT_VERSION, Node
from sql_clients import connect
from tiering import create_tiered, remote_segments, tier_settings, wait_until_uploaded
from waiting import PATIENCE_S, eventually


@pytest.mark.full
def test_a_tenant_cannot_set_remote_source(node):
    owner = f"unix:{node.data}/dlog.sock"
    dlog_at(owner, "acl", "add", "--allow", "*", "-o", "all", "--topic", "own*")
    source = {"remote.storage.enable": "true", "remote.source": f"other/{1:032x}"}
    options = [word for name, value in source.items() for word in ("-c", f"{name}={value}")]
    assert "super user" in dlog(node, "topic", "create", "own_topic", *options, code=1)
    create_tiered(node, "own_topic")
    assert "at topic creation" in dlog(node, "topic", "alter", "own_topic", *options, code=1)
    with connect(node) as sql, pytest.raises(Exception, match="super user"):
        settings = ", ".join(f"\"{name}\" = '{value}'" for name, value in source.items())
        sql.execute(f"CREATE TABLE own_table (n INTEGER) WITH ({settings})")


def write_topic_manifest(store: pathlib.Path, partitions: bytes, version: int = FORMAT_VERSION) -> None:
    """Forges the manifest of the tiered topic `t`. `partitions` is a varint."""
    def text(value: str) -> bytes:
        return bytes([len(value)]) + value.encode()

    name = f"forged/{1:016x}{2:016x}/topic/0.0.{0:016x}"
    contents = b"DLTT" + struct.pack("<BqQQ", version, 1, 1, 2) + text("t") * 2 + text("")
    contents += b"\0\0" + partitions + b"\1\0"
    contents += b"\1" + text("remote.storage.enable") + text("true") + b"\0"
    (store / name).parent.mkdir(parents=True, exist_ok=True)
    (store / name).write_bytes(contents + blake3.blake3(name.encode() + contents).digest())


def test_a_store_of_another_format_is_rejected(store):
    write_topic_manifest(store, b"\1", FORMAT_VERSION - 1)
    assert "Move data between formats" in dlog_at(None, "tier", "recover", store, "--dry-run", code=1)


def test_a_forged_partition_count_costs_no_requests(store):
    write_topic_manifest(store, b"\1")
    assert "--partial" in dlog_at(None, "tier", "recover", store, "--dry-run")
    write_topic_manifest(store, b"\xc0\x84\x3d")
    for words in (("verify", store), ("recover", store, "--dry-run")):
        assert "1000000 for topic t" in dlog_at(None, "tier", *words, code=1)


@pytest.mark.full
def test_recover_names_the_authors_whose_privileges_a_definition_may_use(tmp_path, node, store):
    def recover(*words: str) -> subprocess.CompletedProcess:
        command = [BINARY, "tier", "recover", store, *words]
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)

    with connect(node) as sql:
        sql.execute("""CREATE TABLE t (n INTEGER DEFAULT 1) WITH ("remote.storage.enable" = 'true')""")
    shown = eventually(lambda: recover("--dry-run"), until=lambda ran: " recoverable\n" in ran.stdout)
    warning = "may use the privileges of User:"
    assert warning in shown.stderr
    node.kill()
    with Node(tmp_path / "second", tier_settings(store)) as second:
        owner = ("--bootstrap", f"unix:{second.data}/dlog.sock")
        assert warning in recover(*owner, "--read-only").stderr
        assert warning not in recover(*owner, "-c", "sql.authors=").stderr
        described = dlog(second, "topic", "describe", "t")
        assert "unknown" in described and "mirror.source" not in described


@pytest.mark.full
def test_a_tiny_compaction_lag_does_not_upload_the_partition_after_every_record(tmp_path, store):
    settings = {"tier-segment-ms": "3600000", "tier-segment-bytes": "1MiB", "log-cleaner-backoff-ms": "20"}
    config = {"cleanup.policy": "compact", "max.compaction.lag.ms": "1", "min.cleanable.dirty.ratio": "0"}
    with Node(tmp_path / "node", tier_settings(store, settings)) as node, wire.Connection(node.port) as connection:
        create_tiered(node, "t", config=config)

        def put(key: bytes, size: int) -> None:
            batch = wire.Batch(count=1, body=wire.record(0, key, bytes(size))).encode()
            eventually(lambda: connection.produce("t", 0, batch)[0], equals=wire.NO_ERROR)

        for key, size in ((b"a", 100), (b"a", 100), (b"b", 600_000), (b"c", 600_000)):
            put(key, size)
        wait_until_uploaded(node, "t", 4)
        first = remote_segments(store)[0]
        put(b"d", 1)
        eventually(lambda: connection.read_compacted("t", 0)[0].offset, equals=1)
        # A rewrite that is due goes before the next upload.
        for key in (b"e", b"f"):
            put(key, 600_000)
        wait_until_uploaded(node, "t", 7)
        assert [path for path in remote_segments(store) if path.name.startswith("0" * 20)] == [first]
