"""The node's side of the WireGuard tunnel, with the tests in the gateway's role. gateway_test.py runs the real one."""

import contextlib
import os
import pathlib
import shutil
import signal
import socket
import struct

import pytest
from dlog_command import dlog, dlog_at
from node import BINARY, Node, children_of
from waiting import PATIENCE_S, eventually

TOPIC = "_dlog_tunnel"
SIGNATURE = b"\r\n\r\n\0\r\nQUIT\n"
GATEWAY = "#!/bin/sh\nprintf 'warn %s\\nmetric peers 7\\nmetric other 1\\nready\\n' \"$*\" >&3\nread -r line <&3\n"
WHOAMI = b"GET /v1/whoami HTTP/1.1\r\nHost: 10.77.0.1:9644\r\nConnection: close\r\n\r\n"


def user_tlv(name: bytes) -> bytes:
    return struct.pack(">BH", 0xE0, len(name)) + name


def header(tlvs: bytes = user_tlv(b"ann"), source: str = "10.77.1.5", kind: int = 0x2111) -> bytes:
    body = socket.inet_aton(source) + socket.inet_aton("10.77.0.1") + struct.pack(">HH", 40312, 9092) + tlvs
    return SIGNATURE + struct.pack(">HH", kind, len(body)) + body


def installation(directory: pathlib.Path) -> pathlib.Path:
    """Returns a `dlog` without a `dlog-tunnel` beside it."""
    (directory / "dlog-engine").symlink_to(BINARY.with_name("dlog-engine"))
    try:
        (directory / "dlog").hardlink_to(BINARY)
    except OSError:  # The directory is on another file system.
        shutil.copy(BINARY, directory)
    return directory / "dlog"


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    path = installation(tmp_path_factory.mktemp("programs"))
    path.with_name("dlog-tunnel").touch(0o700)
    path.with_name("dlog-tunnel").write_text(GATEWAY)
    return path


@pytest.fixture
def node(program):
    with Node(settings={"wireguard": "127.0.0.1:51820"}, program=program) as running:
        running.wait_for_log("the WireGuard gateway is ready")
        yield running


def connect(node: Node, service: str, request: bytes) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(PATIENCE_S)
    connection.connect(str(node.data / f"tunnel-{service}.sock"))
    connection.sendall(request)
    return connection


def read_all(connection: socket.socket) -> bytes:
    received = b""
    with connection, contextlib.suppress(ConnectionResetError):
        while chunk := connection.recv(65536):
            received += chunk
    return received


def kafka(node: Node, service: str, prefix: bytes, key: int, body: bytes) -> bytes:
    """Sends version 1 of a request, and returns the response."""
    request = struct.pack(">hhih", key, 1, 0, 0) + body
    with connect(node, service, prefix + struct.pack(">i", len(request)) + request) as connection:
        stream = connection.makefile("rb")
        return stream.read(struct.unpack(">i", stream.read(4))[0])


def describe_configs(node: Node, resource_type: int, name: bytes) -> bytes:
    body = struct.pack(">ibh", 1, resource_type, len(name)) + name + struct.pack(">i?", -1, False)
    return kafka(node, "kafka", header(), 32, body)


def send_sql(node: Node, *queries: str) -> socket.socket:
    """Claims to be the user `root`."""
    startup = struct.pack(">i", 3 << 16) + b"user\0root\0database\0dlog\0\0"
    messages = [(b"", startup), *((b"Q", text.encode() + b"\0") for text in queries), (b"X", b"")]
    framed = b"".join(kind + struct.pack(">i", len(body) + 4) + body for kind, body in messages)
    return connect(node, "postgres", header() + framed)


def query(node: Node, text: str) -> bytes:
    return read_all(send_sql(node, text))


def test_the_header_gives_the_user_and_the_address_in_each_protocol(node):
    assert read_all(connect(node, "http", header(b"\4\0\1x" + user_tlv(b"ann")) + WHOAMI)).endswith(b"User:ann\n")
    caller = describe_configs(node, 101, b"")
    assert all(part in caller for part in (b"User:ann", b"10.77.1.5", b"a WireGuard key"))
    assert b"ann 10.77.1.5" in query(node, "SELECT current_user || ' ' || inet_client_addr()")


def test_only_tunnelled_clients_get_the_addresses_in_the_tunnel(node):
    assert b"10.77.0.1" + struct.pack(">i", 9092) in kafka(node, "kafka", header(), 3, bytes(4))
    listeners = describe_configs(node, 2, b"dlog:listeners")
    assert b"10.77.0.1:5432" in listeners and b"10.77.0.1:9644" in listeners and b"127.0.0.1" not in listeners
    assert b"node-1" in kafka(node, "admin", struct.pack(">i", -1), 3, bytes(4))
    assert read_all(connect(node, "admin", struct.pack(">i", 9))) == b""
    assert "10.77" not in dlog(node, "cluster", "status")


def test_the_acls_of_local_clients_do_not_apply_to_a_peer(node):
    dlog(node, "sql", "-c", "CREATE TABLE t (v TEXT); INSERT INTO t VALUES ('secret')")
    dlog(node, "acl", "add", "--allow", "*", "--host", "127.0.0.1", "--operation", "all", "--cluster", "--topic", "*")
    assert b"secret" not in query(node, "SELECT v FROM t")
    dlog(node, "acl", "add", "--allow", "ann", "--host", "10.77.1.5", "--operation", "read", "--topic", "t")
    assert b"secret" in query(node, "SELECT v FROM t")


def test_an_invalid_or_forged_header_gets_nobody_in(node):
    for invalid in [
        b"", b"PROXY TCP4 10.77.1.5 10.77.0.1 1 2\r\n", header(kind=0x2011), header(kind=0x2131), header(b""),
        header(source="127.0.0.1"), header(user_tlv(b"ANONYMOUS")), header(user_tlv(b"")), header(user_tlv(b"a\nb")),
        header(user_tlv(b"\xff")), header(user_tlv(b"a" * 256)), header(user_tlv(b"ann") + user_tlv(b"root")),
        header(user_tlv(b"ann")[:-1]), header(user_tlv(b"ann") + b"\4"), header(user_tlv(b"ann") + bytes(1200)),
    ]:
        assert read_all(connect(node, "http", invalid + WHOAMI)) == b"", invalid
    forged = header(user_tlv(b"root")) + WHOAMI
    assert b"User:" not in read_all(connect(node, "http", header() + forged))
    direct = socket.create_connection(("127.0.0.1", node.http_port), PATIENCE_S)
    direct.sendall(forged)
    assert b"User:" not in read_all(direct)
    assert [each.stat().st_mode & 0o077 for each in node.data.glob("tunnel-*.sock")] == [0] * 4


def test_an_aborted_connection_ends_its_running_and_pipelined_statements(node):
    def running() -> int:
        count = "SELECT count(*) FROM pg_stat_activity WHERE usename = 'ann' AND state = 'active'"
        return int(dlog(node, "sql", "--format", "csv", "-c", count).split()[-1])

    sleep, create = "SELECT pg_sleep(3600)", "CREATE TABLE leftover (n INT)"
    post = "POST /v1/sql HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n{}"
    requests = "".join(post.format(len(text), text) for text in (sleep, create)).encode()
    with send_sql(node, sleep, create) as sql, connect(node, "http", header() + requests):
        eventually(running, "both statements run", equals=2)
        sql.sendall(bytes(100))
    eventually(running, "both statements have ended", equals=0)
    assert "leftover" not in dlog(node, "topic", "list")


def test_the_node_restarts_its_gateway_and_stops_it(node):
    node.wait_for_log("--address=10.77.0.1 --services=kafka,postgres,http")
    assert node.metric("dlog_tunnel_peers") == 7
    (first,) = children_of(node.pid)
    os.kill(first, signal.SIGKILL)
    eventually(lambda: node.metric("dlog_tunnel_restarts_total") and node.metric("dlog_tunnel_up"), "a restart")
    (second,) = children_of(node.pid)
    with connect(node, "kafka", header()[:20]), connect(node, "admin", struct.pack(">i", 1)):
        assert node.stop() == 0
    assert not pathlib.Path(f"/proc/{second}").exists()


@pytest.mark.parametrize(("settings", "message"), [
    ({}, "./run --with tunnel"),
    ({"wireguard": "0.0.0.0:51820"}, "at which peers reach this node"),
    ({"node-id": "300"}, "set wireguard.address"),
    ({"wireguard-address": "127.0.0.1"}, "set wireguard.address"),
])
def test_a_node_that_cannot_run_a_gateway_does_not_start(tmp_path, settings, message):
    with pytest.raises(RuntimeError, match=message):
        Node(settings={"wireguard": "127.0.0.1:51820"} | settings, program=installation(tmp_path))


def test_a_gateway_option_without_a_gateway_is_rejected():
    with pytest.raises(RuntimeError, match="add --wireguard"):
        Node(settings={"wireguard-hybrid": "true"})


def test_only_cluster_administrators_can_use_the_topic_of_peers():
    with Node() as node:
        owner = f"unix:{node.data}/dlog.sock"
        dlog_at(owner, "acl", "add", "--allow", "*", "--operation", "all", "--topic", "*", "--topic", TOPIC)
        dlog_at(owner, "acl", "add", "--allow", "*", "--operation", "create", "--operation", "describe", "--cluster")
        dlog(node, "sql", "-c", "CREATE TABLE t (v TEXT)")
        for command in [("topic", "create", TOPIC), ("produce", TOPIC),
                        ("sql", "-c", f"CREATE TABLE {TOPIC} (v TEXT)"),
                        ("sql", "-c", f"ALTER TABLE t RENAME TO {TOPIC}")]:
            dlog(node, *command, text="forged\n", code=1)
        dlog_at(owner, "topic", "create", TOPIC, "--config", "tunnel.peers=true")
        for command in [("produce", TOPIC), ("consume", TOPIC), ("topic", "describe", TOPIC),
                        ("sql", "-c", f"INSERT INTO {TOPIC} (_value) VALUES ('forged')")]:
            dlog(node, *command, text="forged\n", code=1)
        dlog_at(owner, "acl", "add", "--allow", "*", "--operation", "alter", "--cluster")
        dlog(node, "produce", TOPIC, text="peer\n")
        assert dlog(node, "consume", TOPIC) == "peer\n"


def test_peers_are_restored_only_with_the_users(tmp_path):
    with Node() as source:
        dlog(source, "topic", "create", TOPIC, "--config", "tunnel.peers=true")
        dlog(source, "topic", "create", "orders")
        dlog(source, "backup", "create", tmp_path / "backup")
    for options in [(), ("--no-users",)]:
        with Node() as target:
            dlog(target, "backup", "restore", tmp_path / "backup", *options)
            assert (TOPIC in dlog(target, "topic", "list")) == (not options)


def test_a_continuous_query_cannot_add_peers():
    with Node() as node:
        dlog(node, "topic", "create", TOPIC, "--config", "tunnel.peers=true")
        dlog(node, "topic", "create", "seed")
        statement = f"CREATE CONTINUOUS QUERY q INTO {TOPIC} AS SELECT * FROM seed"
        assert "only to a plain topic" in dlog(node, "sql", "-c", statement, code=1)
