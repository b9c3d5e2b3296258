"""dlog-tunnel's gateway with real nodes and clients, and with WireGuard's own tools as peers."""

import base64
import contextlib
import json
import os
import random
import re
import signal
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import dlog
import pytest
from certificates import Authority
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient
from node import Node, children_of, free_port
from selection import require_installed, require_root
from tunnels import (
    ENVIRONMENT, PASSWORD, PEER_PROGRAMS, TOPIC, Connected, Networks, Relay, Running, TunnelNode, psql, run, tunnel,
    write_secret,
)
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full


@pytest.fixture
def node(tmp_path):
    with TunnelNode(tmp_path) as node:
        yield node


def identity(client: Connected) -> str:
    return client.get("/v1/whoami").partition(b"\r\n\r\n")[2].decode().strip()


def edited(file, setting: str, value: object):
    text, count = re.subn(rf"^{setting} = .*", f"{setting} = {value}", file.read_text(), flags=re.MULTILINE)
    assert count == 1
    return write_secret(file.with_name("edited.conf"), text)


def diagnosis(file) -> str:
    return tunnel("connect", file, "--kafka-port=0", "--postgres-port=0", "--http-port=0", "--timeout=2s", code=1)


@contextlib.contextmanager
def sql_session(client: Connected):
    """Yields a psql that has run one statement, and waits in a second one."""
    command = [*psql("127.0.0.1", client.ports("postgres")[0]), "-c", "SELECT 42", "-c", "SELECT pg_sleep(3600)"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, env=ENVIRONMENT) as shell:
        try:
            assert shell.stdout.readline() == "42\n"
            yield shell
        finally:
            shell.kill()


def test_clients_reach_a_node_through_connect_until_their_peer_is_removed(node):
    with Connected(node.add_peer("laptop")) as laptop:
        records = "".join(f"{os.urandom(500).hex()}\n" for _ in range(3000))
        node.as_owner("topic", "create", "fruit", "--partitions", 1)
        laptop.kcat("-P", "-t", "fruit", text=records)
        assert laptop.kcat("-G", "eaters", "-o", "beginning", "-e", "-q", "fruit") == records
        assert run(*psql("127.0.0.1", laptop.ports("postgres")[0]), "-c", "SELECT count(*) FROM fruit") == "3000\n"
        assert "3000" in run(node.program, "sql", "-b", laptop.bootstrap, "-c", "SELECT count(*) FROM fruit")
        with dlog.connect(laptop.bootstrap) as client:  # It discovers the local PostgreSQL port.
            assert client.query_sql("SELECT current_user").scalar() == "ann"
        for name in ("received_bytes_total", "sent_bytes_total"):
            node.wait_for_metric(name, until=lambda count: count > len(records))

        with Connected(node.add_peer("phone")) as phone, sql_session(laptop) as ending, sql_session(phone) as staying:
            node.as_owner("tunnel", "remove", "laptop")
            assert ending.wait(PATIENCE_S) != 0 and "connection" in ending.stderr.read()
            for name in ("peers", "active_peers", "connections"):
                node.wait_for_metric(name, equals=1)
            assert "no handshake" in diagnosis(node.folder / "laptop.conf")
            assert identity(phone) == "User:ann" and staying.poll() is None
        assert list(node.members()) == ["node-1", "phone"]


def test_a_peer_has_its_users_privileges_and_is_not_a_local_client(node):
    def warns(name: str) -> bool:
        return "no ACLs" in run("sh", "-c", '"$@" 2>&1', "sh", node.program, "tunnel", "add", name, *node.owner)

    assert warns("before")
    for topic in ("own", "local"):
        node.as_owner("topic", "create", topic)
    node.as_owner("acl", "add", "--allow", "*", "--host", "127.0.0.1", "--operation", "all", "--cluster",
                  "--topic", "*")
    node.as_owner("acl", "add", "--allow", "ann", "--operation", "all", "--topic", "own")
    with Connected(write_secret(node.folder / "ann.conf", node.as_owner("tunnel", "add", "ann"))) as ann:
        caller = run(node.program, "whoami", "--bootstrap", ann.bootstrap)
        assert "a WireGuard key" in caller and node.members()["ann"]["address"] in caller
        assert identity(ann) == "User:ann"
        assert [each["topic"] for each in json.loads(ann.kcat("-L", "-J"))["topics"]] == ["own"]
        run(*psql("127.0.0.1", ann.ports("postgres")[0]), "-c", 'SELECT * FROM "local"', code=1)
        assert "alter privilege" in tunnel("add", "root", "--bootstrap", ann.bootstrap, code=1)
    assert not warns("after")
    assert "invalid user" in node.as_owner("tunnel", "add", "ANONYMOUS", code=1)


def test_a_forged_proxy_header_gives_no_identity(node):
    addresses = bytes([10, 77, 1, 9, 10, 77, 0, 1, 1, 1, 37, 172])
    header = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x13" + addresses + b"\xe0\0\4root"
    requests = {"http": b"GET /v1/whoami HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n",
                "postgres": b"\0\0\0\x21\0\3\0\0user\0root\0database\0dlog\0\0",
                "kafka": b"\0\0\0\x0a\0\x12\0\0root\0\0"}
    successes = {"http": rb"HTTP/1.1 200", "postgres": rb"R", "kafka": rb"(?s)....root"}
    public_ports = {"http": node.http_port, "postgres": node.postgres_port, "kafka": node.port}

    def is_served(protocol: str, family: int, address: object) -> bool:
        with socket.socket(family) as line, contextlib.suppress(ConnectionResetError):
            line.settimeout(PATIENCE_S)
            line.connect(address)
            line.sendall(header + requests[protocol])
            return bool(re.match(successes[protocol], line.makefile("rb").read(12)))
        return False

    with Connected(node.add_peer("laptop")) as laptop, contextlib.chdir(node.data):
        for protocol, public_port in public_ports.items():
            assert is_served(protocol, socket.AF_UNIX, own := f"tunnel-{protocol}.sock")
            assert os.stat(own).st_mode & 0o077 == 0
            for port in (laptop.ports(protocol)[0], public_port):
                assert not is_served(protocol, socket.AF_INET, ("127.0.0.1", port))


def test_other_local_users_and_web_pages_cannot_use_the_ports_of_connect(node):
    require_root("run a client as another user")

    def as_nobody(client: Connected) -> bytes:
        return subprocess.run(["curl", "-s", f"127.0.0.1:{client.ports('http')[0]}/v1/whoami"], user="nobody",
                              capture_output=True, timeout=PATIENCE_S).stdout

    with Connected(node.add_peer("own")) as own, Connected(node.add_peer("shared"), "--all-users") as shared:
        assert (as_nobody(own), as_nobody(shared).strip(), identity(own)) == (b"", b"User:ann", "User:ann")
        own.wait_for_log("it belongs to the user id 65534")
        query = ["curl", "-sf", f"127.0.0.1:{own.ports('http')[0]}/v1/sql", "-d", "SELECT 1"]
        run(*query)
        for header in ("Origin: http://attacker.example", "Host: rebound.example"):
            run(*query, "-H", header, code=22)


def test_stock_wireguard_reaches_a_node_with_its_own_key_but_not_with_another_peers_address(tmp_path):
    with Networks() as networks, TunnelNode(tmp_path, endpoint_host=networks.hosts[0]) as node:
        private, inside = run("wg", "genkey").strip(), networks.within(1)
        file = node.add_peer("stock", "--public-key", run("wg", "pubkey", text=private).strip())
        file.write_text(re.sub(r"# PrivateKey = .*", f"PrivateKey = {private}", file.read_text()))
        other = re.search(r"Address = (\S+)/32", node.add_peer("other", user="root").read_text())[1]
        with networks.stock(1, file) as interface:
            assert run(*inside, "curl", "-s", "http://10.77.0.1:9644/v1/whoami").strip() == "User:ann"
            run(*inside, "curl", "-s", f"http://10.77.0.1:{node.port}", code=7)  # Only the three ports are open.
            node.wait_for_metric("rejected_connections_total")
            run(*inside, "ip", "address", "add", other, "dev", interface)
            run(*inside, "curl", "-s", "-m", 2, "--interface", other, "http://10.77.0.1:9644/v1/whoami", code=28)


def test_boringtun_reaches_a_node_through_onetun(tmp_path):
    require_installed(PEER_PROGRAMS / "onetun")
    with Networks() as networks, TunnelNode(tmp_path, endpoint_host=networks.hosts[0]) as node:
        config, inside = dict(re.findall(r"(\w+) = (\S+)", node.add_peer("laptop").read_text())), networks.within(1)
        # onetun does not rewrite Kafka's responses, so it listens on the advertised address.
        run(*inside, "ip", "address", "add", "10.77.0.1", "dev", "lo")
        node.as_owner("topic", "create", "fruit")
        with Running(tmp_path, "Tunneling", *inside, PEER_PROGRAMS / "onetun", "10.77.0.1:9092:10.77.0.1:9092",
                     "127.0.0.1:5432:10.77.0.1:5432", "--endpoint-addr", config["Endpoint"], "--endpoint-public-key",
                     config["PublicKey"], "--private-key", config["PrivateKey"], "--source-peer-ip",
                     config["Address"].removesuffix("/32")):
            select = [*inside, *psql("127.0.0.1", 5432), "-c", "SELECT current_user, count(*) FROM fruit"]
            eventually(lambda: run(*select), equals="ann|0\n", ignoring=AssertionError)
            run(*inside, "kcat", "-P", "-b", "10.77.0.1:9092", "-t", "fruit", text="apples\n")
            assert run(*select) == "ann|1\n"


def test_the_commands_use_a_profile_with_tls_and_a_password(tmp_path, monkeypatch):
    authority, port, address = Authority(tmp_path), free_port(), f"127.0.0.1:{free_port()}"
    settings = {"listen": f"PLAINTEXT://127.0.0.1:{port},SASL_SSL://{address}",
                "ssl-keystore-location": str(authority.issue("node"))}
    monkeypatch.setitem(ENVIRONMENT, "XDG_CONFIG_HOME", str(tmp_path))
    with TunnelNode(tmp_path, settings, port=port) as node:
        for user in ("root", "ann"):
            node.as_owner("user", "add", user, "--password-file", write_secret(tmp_path / "password", PASSWORD))
        node.as_owner("acl", "add", "--allow", "root", "--operation", "alter", "--cluster")
        node.as_owner("acl", "add", "--allow", "ann", "--operation", "all", "--topic", "*")
        run(node.program, "profile", "add", "site", "--bootstrap", address, "--user", "root",
            "--ca", authority.certificate)
        tunnel("add", "laptop", "--profile", "site")
        monkeypatch.setitem(ENVIRONMENT, "DLOG_PROFILE", "site")
        any_host = ["-X", "ssl.endpoint.identification.algorithm=none"]
        assert "laptop" in tunnel("list", *any_host)
        other = Authority(tmp_path, "other").certificate
        assert "unknown authority" in tunnel("list", *any_host, "-X", f"ssl.ca.location={other}", code=1)
        assert "alter privilege" in tunnel("remove", "laptop", "-X", "sasl.username=ann", code=1)
        assert "do not support" in tunnel("list", "-X", "linger.ms=1", code=2)


def test_a_topic_without_the_setting_is_rejected_until_it_is_replaced(tmp_path):
    with Node(tmp_path, {"cores": "1"}) as plain:
        assert children_of(plain.pid) == [] and list(plain.data.glob("tunnel*")) == []
        assert "--wireguard" in tunnel("list", "--bootstrap", f"unix:{plain.data}/dlog.sock", code=1)
        run(plain.program, "topic", "create", TOPIC, "--partitions", 1, "--bootstrap", plain.bootstrap)
    with TunnelNode(tmp_path, waits=False) as node:
        node.wait_for_log("may be forged")
        assert f"dlog topic delete {TOPIC}" in node.as_owner("tunnel", "add", "laptop", code=1)
        node.as_owner("topic", "delete", TOPIC)
        node.wait_until_ready()
        assert list(node.members()) == ["node-1"]


def test_a_gateway_registers_again_with_a_new_key_and_after_its_removal(tmp_path):
    with TunnelNode(tmp_path / ("a long directory " * 8)) as node:
        old = node.add_peer("laptop")
        node.stop()
        (node.data / "tunnel.key").unlink()
        node.start()
        assert "dlog tunnel show" in diagnosis(old)
        node.as_owner("tunnel", "remove", "node-1")
        eventually(lambda: "node-1" in node.members(), interval_s=0.2)
        show = ["tunnel", "show", "laptop", "--key-from"]
        assert "does not have the private key" in node.as_owner(*show, node.add_peer("other"), code=1)
        with Connected(write_secret(old, node.as_owner(*show, old))) as laptop:
            assert identity(laptop) == "User:ann"


def test_a_peer_can_be_removed_despite_broker_defaults_and_deleted_records(tmp_path):
    with TunnelNode(tmp_path, {"message-max-bytes": "70"}) as node:
        node.add_peer("laptop")
        node.as_owner("topic", "alter", TOPIC, "--config", "cleanup.policy=compact,delete")
        admin = AdminClient({"bootstrap.servers": node.bootstrap})
        for deletion in admin.delete_records([TopicPartition(TOPIC, 0, 1)]).values():
            deletion.result()
        assert tunnel("remove", "laptop", "-b", node.bootstrap) == "removed laptop\n"
    assert "cannot connect" in tunnel("list", "-b", node.bootstrap, code=3)


def test_a_restored_cluster_has_its_peers_and_its_own_gateway(node, tmp_path):
    old = node.add_peer("laptop")
    node.as_owner("backup", "create", tmp_path / "backup")
    with Node(tmp_path / "restored", {"node-id": "7", "cores": "1"}) as empty:
        run(empty.program, "backup", "restore", tmp_path / "backup", "--bootstrap", f"unix:{empty.data}/dlog.sock")
    with TunnelNode(tmp_path / "restored", {"node-id": "7", "wireguard-address": "10.77.0.1"}) as restored:
        assert list(restored.members()) == ["node-7", "laptop"]
        with Connected(write_secret(old, restored.as_owner("tunnel", "show", "laptop", "--key-from", old))) as laptop:
            assert identity(laptop) == "User:ann"


def test_a_tenant_with_all_topics_cannot_reach_the_peers_through_sql(node):
    node.as_owner("acl", "add", "--allow", "*", "--operation", "all", "--topic", "*", "--transactional-id", "*")
    sql = [*psql("127.0.0.1", node.postgres_port), "-c"]
    run(*sql, "CREATE TABLE own (n int); INSERT INTO own VALUES (1)")
    for statement in [f"SELECT * FROM {TOPIC}", f'SELECT * FROM "{TOPIC.upper()}"', f"TRUNCATE {TOPIC}",
                      f"INSERT INTO {TOPIC} (_key, _value) VALUES ('a', 'b')", f"DROP TABLE {TOPIC}",
                      f"ALTER TABLE {TOPIC} RENAME TO taken"]:
        run(*sql, statement, code=1)
    assert list(node.members()) == ["node-1"]


def test_concurrent_commands_give_no_name_or_address_twice(node):
    def try_add(name: str) -> str:
        with contextlib.suppress(AssertionError):
            return re.search(r"Address = (\S+)/32", tunnel("add", name, *node.owner))[1]
        return ""

    with ThreadPoolExecutor(9) as pool:
        names = [f"peer{number}" for number in range(6)] + ["twin"] * 3
        added = [(name, address) for name, address in zip(names, pool.map(try_add, names)) if address]
        listed = json.loads(tunnel("list", "--json", *node.owner))[1:]
        assert sorted(added) == sorted((each["name"], each["address"]) for each in listed)
        assert len(added) == len({address for _, address in added}) == 7


def test_connect_says_what_to_check_and_bad_datagrams_get_no_response(node):
    def says(file, text: str) -> None:  # A busy machine may not finish the handshake within the short timeout.
        eventually(lambda: diagnosis(file), until=lambda said: text in said)

    port, key = free_port(), base64.b64encode(os.urandom(32)).decode()
    with Relay(port, node.udp_port) as relay:
        file = node.add_peer("laptop")
        says(edited(file, "PrivateKey", key), "does not respond to a wrong key")
        says(edited(file, "Endpoint", f"127.0.0.1:{free_port()}"), "nothing listens on UDP")
        says(edited(file, "Address", "10.77.9.9/32"), "check that Address")
        says(edited(file, "PersistentKeepalive", f"25\nPresharedKey = {key}"), "another pre-shared key")
        relay.passes = lambda datagram: len(datagram) <= 1100
        says(edited(file, "Endpoint", f"127.0.0.1:{port}"), "set MTU = 1024")
        with Connected(edited(file.with_name("edited.conf"), "MTU", 1024)) as laptop:
            assert len(laptop.get("/metrics")) > 5000
            with socket.socket(type=socket.SOCK_DGRAM) as attacker:
                noise = [bytes([kind, 0, 0, 0]) + os.urandom(size) for kind in range(6) for size in (0, 60, 88, 144)]
                for datagram in relay.sent[:1] + relay.sent[-50:] + noise:
                    attacker.sendto(datagram, ("127.0.0.1", node.udp_port))
                assert laptop.get("/healthz").startswith(b"HTTP/1.1 200")
                with pytest.raises(BlockingIOError):
                    attacker.recv(1, socket.MSG_DONTWAIT)


@contextlib.contextmanager
def hybrid_node(folder, lifetime_s: int):
    """Yields a node, and the relays in front of its ports for data and for the key exchange."""
    inner = free_port(beside=(1,))
    settings = {"wireguard-hybrid": "true", "wireguard-key-lifetime-ms": f"{lifetime_s}000",
                "wireguard-listen-port": str(inner)}
    with (TunnelNode(folder, settings) as node, Relay(node.udp_port, inner) as data,
          Relay(node.udp_port + 1, inner + 1) as exchange):
        yield node, data, exchange


def test_a_hybrid_peer_has_no_tunnel_before_the_exchange_or_after_it_stalls(tmp_path):
    with hybrid_node(tmp_path, 6) as (node, _, exchange):
        file = node.add_peer("laptop", "--hybrid")
        node.wait_for_log("peers: 1")
        classical = write_secret(node.folder / "classical.conf", re.sub(r"KeyExchange.*\n", "", file.read_text()))
        assert "no handshake" in diagnosis(classical)
        # The client's longer lifetime shows that the gateway closes the tunnel by itself.
        with Connected(edited(file, "KeyLifetime", 12)) as laptop, sql_session(laptop) as session:
            closed = node.metric("dlog_tunnel_expired_keys_total")
            exchange.passes = lambda _datagram: False
            node.wait_for_metric("expired_keys_total", until=lambda count: count > closed)
            assert session.wait(PATIENCE_S) != 0
            laptop.wait_for_log("closed the tunnel")
            assert laptop.get("/healthz") == b""
            exchange.passes = lambda _datagram: True
            eventually(lambda: laptop.get("/healthz").startswith(b"HTTP/1.1 200"), "the tunnel opens again")


def test_a_scanner_reads_the_configuration_from_the_qr_code(node):
    import numpy
    import zxingcpp

    lines = re.sub(r"\x1b\[[\d;]+m", "", tunnel("add", "phone", "--qr", *node.owner)).splitlines()
    rows = [[255 * (sign in light) for sign in line] for line in lines for light in ("█▀", "█▄")]
    text = zxingcpp.read_barcode(numpy.array(rows, numpy.uint8).repeat(4, 0).repeat(4, 1)).text
    with Connected(write_secret(node.folder / "phone.conf", text)) as phone:
        assert phone.get("/healthz").startswith(b"HTTP/1.1 200")


def test_clients_recover_from_a_crash_of_the_gateway_and_from_packet_loss(tmp_path):
    with hybrid_node(tmp_path, 90) as (node, data, _), Connected(node.add_peer("laptop", "--hybrid")) as laptop:
        os.kill(node.gateway_pid, signal.SIGKILL)
        node.wait_for_metric("restarts_total")
        select = [*psql("127.0.0.1", laptop.ports("postgres")[0]), "-c", "SELECT repeat('ab', 200000)"]
        eventually(lambda: run(*select), ignoring=(AssertionError, subprocess.TimeoutExpired))
        data.passes = lambda _datagram: random.random() > 0.02
        with ThreadPoolExecutor(20) as pool:
            assert set(pool.map(lambda _: run(*select), range(20))) == {"ab" * 200_000 + "\n"}
