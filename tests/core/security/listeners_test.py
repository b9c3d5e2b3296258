"""Clients come in through several listeners: encrypted, with certificates, and by the socket in the data folder."""

import contextlib
import re
import socket
import subprocess

import confluent_kafka
import confluent_kafka.admin
import kafka
import pytest
from certificates import Authority
from node import BINARY, Node, free_port
from waiting import PATIENCE_S, eventually


def run(*words: object, text: str = "") -> subprocess.CompletedProcess:
    return subprocess.run([*map(str, words)], input=text, capture_output=True, text=True, timeout=PATIENCE_S)


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


class Doors:
    """A node with a plain, an encrypted and a certified listener."""

    def __init__(self, folder, authority: Authority, **more: str):
        self.authority = authority
        self.plain, self.tls = (free_port() for _ in range(2))
        self.pem = authority.issue(folder.name + "-node", "IP:127.0.0.1,DNS:localhost")
        settings = {
            "listen": f"127.0.0.1:{self.plain},tls://127.0.0.1:{self.tls}", "ssl-keystore-location": str(self.pem),
            "ssl-truststore-location": str(authority.certificate), "log-level": "debug", **more,
        }
        self.node = Node(folder, settings, port=self.plain)
        self.wait_for(" ready ")

    def secure(self, **more: str) -> dict[str, str]:
        """For librdkafka."""
        return {"bootstrap.servers": f"127.0.0.1:{self.tls}", "security.protocol": "ssl",
                "ssl.ca.location": str(self.authority.certificate), **more}

    def wait_for(self, pattern: str) -> str:
        log = eventually(lambda: self.node.log, f"the log matches {pattern}", until=re.compile(pattern).search)
        return re.search(pattern, log)[0]


@pytest.fixture(scope="module")
def doors(tmp_path_factory, authority):
    opened = Doors(tmp_path_factory.mktemp("doors"), authority, **{"ssl-client-auth": "requested"})
    yield opened
    opened.node.close()


@pytest.fixture(autouse=True)
def others_are_undisturbed(doors):
    """Before and after each test a client of the encrypted listener writes and reads."""
    yield
    admin = confluent_kafka.admin.AdminClient(doors.secure())
    assert admin.list_topics(timeout=PATIENCE_S).brokers


def test_stock_clients_write_and_read_encrypted(doors, authority):
    words = [word for key, value in doors.secure().items() if key != "bootstrap.servers"
             for word in ("-X", f"{key}={value}")]
    where = ["kcat", "-b", f"127.0.0.1:{doors.tls}", *words, "-t", "t"]
    assert run(*where, "-P", text="from kcat\n").returncode == 0
    producer = kafka.KafkaProducer(bootstrap_servers=f"127.0.0.1:{doors.tls}", security_protocol="SSL",
                                   ssl_cafile=str(authority.certificate))
    producer.send("t", b"from kafka-python").get(60)
    producer.close()
    producer = confluent_kafka.Producer(doors.secure())
    producer.produce("t", b"x" * 300_000)
    assert producer.flush(PATIENCE_S) == 0
    # What was written long ago is read from a file: it is encrypted like the rest.
    doors.node.stop()
    doors.node.start()
    read = run(*where, "-C", "-o", "beginning", "-e", "-q").stdout.split("\n")
    assert read == ["from kcat", "from kafka-python", "x" * 300_000, ""]


@pytest.mark.parametrize("version", ["tls1_2", "tls1_3"])
def test_both_versions_of_tls_are_spoken(doors, authority, version):
    said = run("openssl", "s_client", "-connect", f"127.0.0.1:{doors.tls}", f"-{version}", "-CAfile",
               authority.certificate, "-verify_return_error", "-brief")
    assert "Verification: OK" in said.stderr, said.stderr
    shown = version[3:].replace("_", ".")
    # The client can finish its handshake before the node does, and until then the series may be missing.
    series = f'dlog_tls_connections_total{{version="TLSv{shown}",.*?}}'
    eventually(lambda: doors.node.metric(series) > 0, "the connection is counted", ignoring=TypeError)
    assert run("openssl", "s_client", "-connect", f"127.0.0.1:{doors.tls}", "-tls1_1").returncode != 0


def test_each_listener_tells_its_own_address(doors):
    for settings in ({"bootstrap.servers": f"127.0.0.1:{doors.plain}"}, doors.secure()):
        admin = confluent_kafka.admin.AdminClient(settings)
        brokers = admin.list_topics(timeout=PATIENCE_S).brokers.values()
        assert [f"{broker.host}:{broker.port}" for broker in brokers] == [settings["bootstrap.servers"]]
        described = admin.describe_cluster().result(PATIENCE_S)
        assert [node.port for node in described.nodes] == [brokers_port(settings)]


def brokers_port(settings: dict[str, str]) -> int:
    return int(settings["bootstrap.servers"].rpartition(":")[2])


@pytest.mark.parametrize(("name", "days", "reason"), [
    ("late", -1, "its certificate is rejected: certificate has expired"),
    ("stranger", 2, "its certificate is rejected: unable to get local issuer certificate"),
])
def test_a_certificate_that_is_not_good_is_refused_with_the_reason(doors, authority, tmp_path, name, days, reason):
    signer = Authority(tmp_path, "another") if name == "stranger" else authority
    pem = signer.issue(name, days=days)
    run("openssl", "s_client", "-connect", f"127.0.0.1:{doors.tls}", "-cert", pem, "-key", pem, "-brief")
    doors.wait_for(reason)


def test_a_client_that_expects_another_name_or_signer_says_so_and_the_log_too(doors, authority, tmp_path):
    connect = ["openssl", "s_client", "-connect", f"127.0.0.1:{doors.tls}", "-verify_return_error", "-brief"]
    run(*connect, "-CAfile", authority.certificate, "-verify_hostname", "other.example.org")
    doors.wait_for("the peer rejected our certificate")
    run(*connect, "-CAfile", Authority(tmp_path, "another").certificate)
    doors.wait_for("does not trust the CA of our certificate")


def test_clients_that_mistake_the_listener_are_told_apart(doors):
    with socket.create_connection(("127.0.0.1", doors.tls)) as plain:
        plain.sendall(b"\0\0\0\x0f\0\x12\0\0\0\0\0\x01\0\x05hello")
        plain.recv(100)
    doors.wait_for("the peer does not use TLS")
    assert "if the port speaks TLS" in run(BINARY, "whoami", "-b", f"127.0.0.1:{doors.tls}").stderr
    run("openssl", "s_client", "-connect", f"127.0.0.1:{doors.plain}", "-brief")
    doors.wait_for("looks like TLS")


def test_clients_that_stop_in_the_handshake_are_let_go_and_disturb_nobody(doors):
    silent = [socket.create_connection(("127.0.0.1", doors.tls)) for _ in range(500)]
    for connection in silent[:250]:
        connection.sendall(b"\x16\x03\x01\x01\0\x01")
    assert confluent_kafka.admin.AdminClient(doors.secure()).list_topics(timeout=PATIENCE_S).brokers
    # The node has answered although it still waits for them.
    silent[-1].setblocking(False)
    with pytest.raises(BlockingIOError):
        silent[-1].recv(100)
    for connection in silent:
        connection.settimeout(PATIENCE_S)
        with contextlib.suppress(ConnectionResetError):
            assert connection.recv(100) == b""
        connection.close()
    doors.wait_for("the TLS handshake timed out")


def test_a_renewed_certificate_is_shown_without_a_restart(doors, authority):
    def shown() -> str:
        said = run("openssl", "s_client", "-connect", f"127.0.0.1:{doors.tls}", "-showcerts").stdout
        return run("openssl", "x509", "-noout", "-serial", text=said).stdout

    before = shown()
    whole = authority.issue("next", "IP:127.0.0.1,DNS:localhost").read_bytes()
    doors.pem.write_bytes(whole[:100])
    doors.wait_for("cannot reload the changed TLS files")
    assert shown() == before
    doors.pem.write_bytes(whole)
    doors.wait_for("reloaded the TLS files")
    assert shown() != before


def test_the_owner_comes_through_the_socket_in_the_data_folder(doors):
    path = doors.node.data / "dlog.sock"
    assert path.is_socket() and path.stat().st_mode & 0o777 == 0o600
    listed = run(BINARY, "topic", "list", "--bootstrap", f"unix:{path}")
    assert listed.returncode == 0, listed.stderr


def test_a_certificate_that_is_demanded_names_its_client(tmp_path, authority):
    rules = {"ssl-client-auth": "required", "ssl-principal-mapping-rules": "RULE:^CN=([^,]+),O=Org$/$1/L,DEFAULT"}
    doors = Doors(tmp_path, authority, **rules)
    try:
        run("openssl", "s_client", "-connect", f"127.0.0.1:{doors.tls}", "-brief")
        doors.wait_for("the peer sent no certificate")
        pem = str(authority.issue("bob", subject="/O=Org/CN=Bob"))
        admin = confluent_kafka.admin.AdminClient(
            doors.secure(**{"ssl.certificate.location": pem, "ssl.key.location": pem}))
        assert admin.list_topics(timeout=PATIENCE_S).brokers
        doors.wait_for("principal=User:bob")
    finally:
        doors.node.close()
