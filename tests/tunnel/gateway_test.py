"""dlog-tunnel's gateway with real nodes and clients, and with WireGuard's own tools as peers."""

import base64
import contextlib
import json
import os
import random
import re
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from certificates import Authority
from dlog_command import dlog, dlog_at
from node import NodeCluster, free_port
from tunnels import (
    ENVIRONMENT, PASSWORD, SASL, Connected, Gateway, Networks, Relay, TunnelNode, run, tunnel, write_secret,
)
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
TOPIC = "_dlog_tunnel"


@pytest.fixture
def node(tmp_path):
    with TunnelNode(tmp_path) as node:
        node.add_users()
        tunnel("init", *node.owner)
        yield node


def add(node, name: str, *words: str):
    tunnel("add", name, "--output", node.folder / f"{name}.conf", *node.admin, *words)
    return node.folder / f"{name}.conf"


def edited(file, setting: str, value: object):
    text, count = re.subn(rf"^{setting} = .*", f"{setting} = {value}", file.read_text(), flags=re.MULTILINE)
    assert count == 1
    return write_secret(file.with_name("edited.conf"), text)


def diagnosis(file) -> str:
    return tunnel("connect", file, "--kafka-port=0", "--postgres-port=0", "--http-port=0", "--timeout=2s", code=1)


def psql(host: str, port: int) -> list[str]:
    return ["psql", "-XAtq", "-h", host, "-p", str(port), "-U", "ann", "dlog"]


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
    with Gateway(node, *node.owner, *node.targets) as gateway, Connected(add(node, "laptop")) as laptop:
        records = "".join(f"{os.urandom(500).hex()}\n" for _ in range(3000))
        dlog(node, "topic", "create", "fruit", "--partitions", 1)
        laptop.kcat("-P", "-t", "fruit", text=records)
        assert laptop.kcat("-G", "eaters", "-o", "beginning", "-e", "-q", "fruit") == records
        assert run(*psql("127.0.0.1", laptop.ports("postgres")[0]), "-c", "SELECT count(*) FROM fruit") == "3000\n"
        url = f"http://127.0.0.1:{laptop.ports('http')[0]}/v1/whoami"
        assert run("curl", "-s", "--user", f"ann:{PASSWORD}", url).strip() == "User:ann"
        assert laptop.get("/v1/whoami").startswith(b"HTTP/1.1 401")
        # An ACL for the host 127.0.0.1 must not match a peer.
        caller = run(node.program, "whoami", "--json", "--bootstrap", f"127.0.0.1:{laptop.ports('kafka')[0]}",
                     *SASL[:-2])
        assert json.loads(caller)["host"].startswith("127.77.1.")

        with Connected(add(node, "phone")) as phone, sql_session(laptop) as ending, sql_session(phone) as staying:
            tunnel("remove", "laptop", *node.owner)
            assert ending.wait(PATIENCE_S) != 0 and "connection" in ending.stderr.read()
            gateway.wait_for_log("peers: 1", count=2)
            assert "no handshake" in diagnosis(node.folder / "laptop.conf")
            assert phone.get("/healthz").startswith(b"HTTP/1.1 200") and staying.poll() is None
        assert re.findall(r"^  (\S+)", tunnel("list", *node.owner), re.MULTILINE)[1:] == ["gateway-10.77.0.1", "phone"]


def test_stock_wireguard_reaches_a_node_with_its_own_key_but_not_with_another_peers_address(node):
    with Networks() as networks, Gateway(node, *node.owner, *node.targets, host=networks.hosts[0]):
        private, inside = run("wg", "genkey").strip(), networks.within(1)
        file = add(node, "stock", "--public-key", run("wg", "pubkey", text=private).strip())
        file.write_text(re.sub(r"# PrivateKey = .*", f"PrivateKey = {private}", file.read_text()))
        other = re.search(r"Address = (\S+)/32", add(node, "other").read_text())[1]
        dlog(node, "topic", "create", "fruit")
        with networks.stock(1, file) as interface:
            kcat = [*inside, "kcat", "-b", "10.77.0.1:9092", "-m", PATIENCE_S, *SASL, "-t", "fruit"]
            run(*kcat, "-P", text="apples\n")
            assert run(*kcat, "-C", "-e", "-q") == "apples\n"
            assert run(*inside, *psql("10.77.0.1", 5432), "-c", "SELECT count(*) FROM fruit") == "1\n"
            run(*inside, "curl", "-s", f"http://10.77.0.1:{node.port}", code=7)  # Only forwarded ports are open.
            run(*inside, "ip", "address", "add", other, "dev", interface)
            run(*inside, "curl", "-s", "-m", 2, "--interface", other, "http://10.77.0.1:9644/healthz", code=28)


class TunnelCluster(NodeCluster):
    def start(self, number: int, known: list[int]) -> None:
        members = ",".join(f"{other}={self.addresses[other]}" for other in known)
        own = {"node-id": str(number), "cluster-nodes": members, "cores": "1"}
        self.nodes[number] = TunnelNode(self.folder / str(number), own | self.settings, waits=False)


def test_connect_reaches_three_nodes_and_survives_the_loss_of_one_with_its_gateway(tmp_path):
    with TunnelCluster(tmp_path) as cluster, contextlib.ExitStack() as stack:
        first = cluster.nodes[1]
        first.add_users()
        assert "only one node" in tunnel("init", *first.owner, code=1)
        tunnel("init", *first.admin)
        gateways = {number: stack.enter_context(Gateway(node, *node.admin, *node.targets))
                    for number, node in cluster.nodes.items()}
        laptop = stack.enter_context(Connected(add(first, "laptop")))
        dlog(first, "topic", "create", "fruit", "--partitions", 3)
        brokers = json.loads(laptop.kcat("-L", "-J"))["brokers"]
        assert {each["name"] for each in brokers} == {f"127.0.0.1:{port}" for port in laptop.ports("kafka")}
        for partition in range(3):
            laptop.kcat("-P", "-t", "fruit", "-p", partition, text="before\n")

        topics = json.loads(run("kcat", "-b", f"127.0.0.1:{first.admin_port}", *SASL, "-X", "sasl.username=root", "-L",
                                "-J", "-t", TOPIC))["topics"]
        lost = topics[0]["partitions"][0]["leader"]
        gateways[lost].process.kill()
        cluster.nodes[lost].kill()
        alive = lost % 3 + 1
        for partition in range(3):
            laptop.kcat("-P", "-t", "fruit", "-p", partition, "-X", "enable.idempotence=true", text="after\n")
        assert sorted(laptop.kcat("-C", "-t", "fruit", "-e", "-q").split()) == ["after"] * 3 + ["before"] * 3
        tunnel("remove", "laptop", *cluster.nodes[alive].admin)
        gateways[alive].wait_for_log("peers: 0", count=2)


def test_a_listener_without_authentication_is_never_forwarded_to(node):
    serve = ["serve", *node.owner, "--key-file", node.folder / "gateway.key", "--endpoint", f"127.0.0.1:{free_port()}"]
    assert "not safe" in tunnel(*serve, f"--forward=kafka={node.bootstrap}", code=1)
    assert "expected PROTOCOL" in tunnel(*serve, f"--forward=kafka=unix:{node.data}/dlog.sock", code=2)
    with Gateway(node, *node.owner, *node.targets) as gateway, Connected(add(node, "laptop")) as laptop:
        assert laptop.get("/v1/whoami").startswith(b"HTTP/1.1 401")
        node.stop()
        node.scheme = ""
        node.start()
        url = f"http://127.0.0.1:{node.http_port}/v1/whoami"
        eventually(lambda: "ANONYMOUS" in run("curl", "-s", url), ignoring=AssertionError)
        eventually(lambda: laptop.get("/v1/whoami") or "not safe" in gateway.log, equals=True)
        run(*psql("127.0.0.1", laptop.ports("postgres")[0]), "-c", "SELECT 1", code=2)
    for target in node.targets[1:]:
        assert "not safe" in tunnel(*serve, target, code=1)


def test_listeners_with_tls_are_verified_too(tmp_path):
    authority = Authority(tmp_path)
    with TunnelNode(tmp_path, {"ssl-keystore-location": str(authority.issue("node"))}) as node:
        node.add_users()
        tunnel("init", *node.owner)
        targets = [target.replace("=127", "=tls://127") for target in node.targets[1:]]

        def restart(scheme: str) -> None:
            node.stop()
            node.scheme = scheme
            node.start()
            eventually(lambda: run("curl", "-skf", f"https://127.0.0.1:{node.http_port}/readyz"),
                       ignoring=AssertionError)

        restart("sasl+tls://")
        with Gateway(node, *node.owner, *targets), Connected(add(node, "laptop")) as laptop:
            assert run(*psql("127.0.0.1", laptop.ports("postgres")[0]), "-c", "SELECT 1") == "1\n"
            url = f"https://127.0.0.1:{laptop.ports('http')[0]}/v1/whoami"
            assert run("curl", "-sk", "--user", f"ann:{PASSWORD}", url).strip() == "User:ann"
        restart("tls://")
        for target in targets:
            assert "not safe" in tunnel("serve", *node.owner, "--key-file", tmp_path / "gateway.key", "--endpoint",
                                        f"127.0.0.1:{free_port()}", target, code=1)


def test_only_super_users_can_write_the_peers(tmp_path):
    with TunnelNode(tmp_path) as node:
        assert "has no ACLs" in tunnel("init", *node.owner, code=1)
        node.add_users()
        assert "not a super user" in tunnel("init", "--bootstrap", node.bootstrap, code=1)
        assert "dlog-tunnel init" in tunnel("list", *node.owner, code=1)
        dlog(node, "topic", "create", TOPIC)
        assert "may be forged" in tunnel("init", *node.owner, code=1)
        dlog(node, "topic", "delete", TOPIC)
        # If the creation fails, the ACL must not stay: it would vouch for a topic that a tenant has just created.
        dlog(node, "topic", "create", colliding := TOPIC.replace("_t", ".t"))
        assert "cannot create the topic" in tunnel("init", *node.owner, code=1)
        assert TOPIC not in dlog(node, "acl", "list")
        dlog(node, "topic", "delete", colliding)
        for _ in range(2):
            tunnel("init", *node.admin)
        forged = run("kcat", "-P", "-b", f"127.0.0.1:{node.admin_port}", *SASL, "-t", TOPIC, text="x\n", code=1)
        assert "authorization failed" in forged
        with Gateway(node, *node.owner, *node.targets) as gateway:
            dlog_at(node.owner[1], "acl", "delete", "--deny", "*", "--topic", TOPIC)
            assert gateway.process.wait(PATIENCE_S) == 1 and "may be forged" in gateway.log


def test_a_tenant_with_all_topics_cannot_reach_the_peers_through_sql(node):
    dlog_at(node.owner[1], "acl", "delete", "--allow", "ann", "--cluster")
    sql = [*psql("127.0.0.1", node.postgres_port), "-c"]
    run(*sql, "CREATE TABLE own (n int); INSERT INTO own VALUES (1)")
    attacks = [f"CREATE TABLE {TOPIC} (n int)", f"ALTER TABLE own RENAME TO {TOPIC}",
               f"CREATE MATERIALIZED VIEW {TOPIC} AS SELECT count(*) AS n FROM own"]
    for statement in [*attacks, f"SELECT * FROM {TOPIC}", f'SELECT * FROM "{TOPIC.upper()}"', f"TRUNCATE {TOPIC}",
                      f"INSERT INTO {TOPIC} (_key, _value) VALUES ('a', 'b')", f"DROP TABLE {TOPIC}",
                      f"ALTER TABLE {TOPIC} RENAME TO taken", f"GRANT ALL ON {TOPIC} TO ann"]:
        run(*sql, statement, code=1)
    assert json.loads(tunnel("list", "--json", *node.owner)) == []
    dlog_at(node.owner[1], "topic", "delete", TOPIC)
    for statement in attacks:
        assert "permission denied" in run(*sql, statement, code=1)
    assert "does not exist" in tunnel("list", *node.owner, code=1)


def test_after_init_the_registrys_topic_needs_an_acl_that_names_it(tmp_path):
    with TunnelNode(tmp_path) as node:
        node.add_users()
        dlog_at(node.owner[1], "topic", "create", "_schemas", "--partitions", 1, "--config", "cleanup.policy=compact")
        assert "_schemas" in run("kcat", "-L", "-b", node.bootstrap)
        assert "_schemas" in tunnel("init", *node.owner)
        assert "_schemas" not in run("kcat", "-L", "-b", node.bootstrap)
        dlog(node, "acl", "add", "--allow", "ANONYMOUS", "--operation", "read", "--topic", "_schemas")
        assert "_schemas" in run("kcat", "-L", "-b", node.bootstrap)


def test_concurrent_commands_give_no_name_or_address_twice(node):
    def try_add(name: str) -> str:
        with contextlib.suppress(AssertionError):
            return re.search(r"Address = (\S+)/32", tunnel("add", name, *node.owner))[1]
        return ""

    with Gateway(node, *node.owner, *node.targets), ThreadPoolExecutor(9) as pool:
        names = [f"peer{number}" for number in range(6)] + ["twin"] * 3
        added = [(name, address) for name, address in zip(names, pool.map(try_add, names)) if address]
        listed = json.loads(tunnel("list", "--json", *node.owner))[1:]
        assert sorted(added) == sorted((each["name"], each["address"]) for each in listed)
        assert len(added) == len({address for _, address in added}) == 7


def test_a_gateway_without_the_list_of_peers_disconnects_them_until_it_has_it_again(node):
    with Gateway(node, *node.owner, *node.targets, "--stale-after=5s") as gateway:
        file = add(node, "laptop")
        gateway.wait_for_log("peers: 1")
        node.stop()
        gateway.wait_for_log("peers: 0", count=2)
        assert "no handshake" in diagnosis(file)
        node.start()
        with Connected(file) as laptop:
            assert laptop.get("/healthz").startswith(b"HTTP/1.1 200")


def test_connect_says_what_to_check_and_bad_datagrams_get_no_response(node):
    def says(file, text: str) -> None:  # A busy machine may not finish the handshake within the short timeout.
        eventually(lambda: diagnosis(file), until=lambda said: text in said)

    port, key = free_port(), base64.b64encode(os.urandom(32)).decode()
    with Gateway(node, *node.owner, *node.targets) as gateway, Relay(port, gateway.port) as relay:
        file = add(node, "laptop")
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
                    attacker.sendto(datagram, ("127.0.0.1", gateway.port))
                assert laptop.get("/healthz").startswith(b"HTTP/1.1 200")
                with pytest.raises(BlockingIOError):
                    attacker.recv(1, socket.MSG_DONTWAIT)


def test_a_hybrid_peer_has_no_tunnel_before_the_exchange_or_after_it_stalls(node):
    outer, inner = free_port(beside=(1,)), free_port(beside=(1,))
    options = [*node.owner, *node.targets, "--hybrid", "--key-lifetime=6s", f"--listen-port={inner}"]
    with Gateway(node, *options, port=outer) as gateway, Relay(outer, inner), Relay(outer + 1, inner + 1) as exchange:
        file = add(node, "laptop", "--hybrid")
        gateway.wait_for_log("peers: 1")
        classical = write_secret(node.folder / "classical.conf", re.sub(r"KeyExchange.*\n", "", file.read_text()))
        assert "no handshake" in diagnosis(classical)
        # The client's longer lifetime shows that the gateway closes the tunnel by itself.
        with Connected(edited(file, "MTU", "1280\nKeyLifetime = 12")) as laptop, sql_session(laptop) as session:
            closed = gateway.log.count("closed the tunnel")
            exchange.passes = lambda _datagram: False
            gateway.wait_for_log("closed the tunnel", closed + 1)
            assert session.wait(PATIENCE_S) != 0
            laptop.wait_for_log("closed the tunnel")
            assert laptop.get("/healthz") == b""
            exchange.passes = lambda _datagram: True
            eventually(lambda: laptop.get("/healthz").startswith(b"HTTP/1.1 200"), "the tunnel opens again")


def test_a_scanner_reads_the_configuration_from_the_qr_code(node):
    import numpy
    import zxingcpp

    with Gateway(node, *node.owner, *node.targets):
        lines = re.sub(r"\x1b\[[\d;]+m", "", tunnel("add", "phone", "--qr", *node.owner)).splitlines()
        rows = [[255 * (sign in light) for sign in line] for line in lines for light in ("█▀", "█▄")]
        text = zxingcpp.read_barcode(numpy.array(rows, numpy.uint8).repeat(4, 0).repeat(4, 1)).text
        with Connected(write_secret(node.folder / "phone.conf", text)) as phone:
            assert phone.get("/healthz").startswith(b"HTTP/1.1 200")


def test_clients_recover_from_a_restart_of_the_gateway_and_from_packet_loss(node):
    outer, inner = free_port(beside=(1,)), free_port(beside=(1,))
    options = [*node.owner, *node.targets, "--hybrid", f"--listen-port={inner}"]
    with Relay(outer, inner) as data, Relay(outer + 1, inner + 1), contextlib.ExitStack() as stack:
        with Gateway(node, *options, port=outer):
            laptop = stack.enter_context(Connected(add(node, "laptop", "--hybrid")))
        with Gateway(node, *options, port=outer):
            select = [*psql("127.0.0.1", laptop.ports("postgres")[0]), "-c", "SELECT repeat('ab', 200000)"]
            eventually(lambda: run(*select), ignoring=(AssertionError, subprocess.TimeoutExpired))
            data.passes = lambda _datagram: random.random() > 0.02
            with ThreadPoolExecutor(20) as pool:
                assert set(pool.map(lambda _: run(*select), range(20))) == {"ab" * 200_000 + "\n"}
