"""Users, rules and keys arrive in another cluster, as other programs see it."""

import contextlib
import pathlib
import subprocess
import urllib.request

import confluent_kafka
import pytest
from confluent_kafka import admin
from node import BINARY, Node, free_port
from waiting import PATIENCE_S, eventually

PASSWORD = "a long password"


def dlog(where: str | None, *words: object, text: str = "", code: int = 0) -> str:
    command = [BINARY, *map(str, words), *(["--bootstrap", where] if where else [])]
    ran = subprocess.run(command, input=text, capture_output=True, text=True, timeout=PATIENCE_S)
    assert ran.returncode == code, ran
    return ran.stdout + ran.stderr


@contextlib.contextmanager
def site(folder: pathlib.Path):
    """Yields a node, its owner's socket, and its listener that asks for passwords."""
    plain, asking = free_port(), free_port()
    with Node(folder, {"cores": "1", "listen": f"127.0.0.1:{plain},sasl://127.0.0.1:{asking}"}, port=plain) as node:
        yield node, f"unix:{node.data}/dlog.sock", f"127.0.0.1:{asking}"


def sign_in(address: str, password: str, errors: list) -> confluent_kafka.Consumer:
    return confluent_kafka.Consumer({
        "bootstrap.servers": address, "group.id": "readers", "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "SCRAM-SHA-256", "sasl.username": "ann", "sasl.password": password,
        "error_cb": lambda error: errors.append(error.code()), "log_level": 0,
    })


def test_a_restored_cluster_has_the_same_passwords_rules_and_keys(tmp_path):
    saved, receipt = tmp_path / "saved", tmp_path / "receipt"
    with site(tmp_path / "old") as (node, owner, _):
        dlog(owner, "topic", "create", "mail", "--partitions", 1, "-c", "verification=true", "-c", "encryption=per-key")
        dlog(owner, "topic", "create", "other", "--partitions", 1)
        dlog(owner, "produce", "mail", "-K", ":", text="a:one\nb:two\nc:three\n")
        dlog(owner, "topic", "erase", "mail", "--before", 2)
        dlog(owner, "prove", "mail:0@2", "--output", receipt)
        with urllib.request.urlopen(
            f"http://127.0.0.1:{node.http_port}/v1/proofs/mail/0/key", timeout=PATIENCE_S
        ) as answer:
            key = answer.read().decode().strip()
        dlog(owner, "user", "add", "ann", "--password-file", "-", text=PASSWORD)
        dlog(owner, "acl", "add", "--allow", "ann", "--consume", "--topic", "mail", "--group", "readers")
        dlog(owner, "backup", "create", saved)
    with site(tmp_path / "new") as (node, owner, asking):
        dlog(owner, "backup", "restore", saved)
        dlog(owner, "prove", "mail:0@2", "--output", tmp_path / "again")
        dlog(None, "verify", tmp_path / "again", "--key", key)
        # A checkpoint begins with the log's name, its size and its root.
        checkpoints = [file.read_text().split("\n\n")[1].splitlines()[:3] for file in (receipt, tmp_path / "again")]
        assert checkpoints[0] == checkpoints[1] and checkpoints[0][1] == "3"

        errors = []
        with contextlib.closing(sign_in(asking, PASSWORD, errors)) as ann:
            assert list(ann.list_topics(timeout=PATIENCE_S).topics) == ["mail"]
            ann.assign([confluent_kafka.TopicPartition("mail", 0, 2)])
            assert ann.poll(PATIENCE_S).value() == b"three"
        with contextlib.closing(sign_in(asking, "another password", errors)) as thief:
            refusal = confluent_kafka.KafkaError._AUTHENTICATION
            eventually(lambda: thief.poll(0.05) is None and refusal in errors, "the wrong password is refused")
        assert "mail" not in dlog(node.bootstrap, "topic", "list")


@pytest.mark.full
def test_rules_quotas_and_settings_come_from_apache_kafka(tmp_path):
    from apache_kafka import Kafka

    settings = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    with Kafka(tmp_path / "kafka", settings, heap="256m") as kafka:
        there = kafka.bootstrap
        dlog(there, "topic", "create", "orders", "--partitions", 1)
        client = admin.AdminClient({"bootstrap.servers": there})
        scram = admin.ScramCredentialInfo(admin.ScramMechanism.SCRAM_SHA_256, 4096)
        user = admin.UserScramCredentialUpsertion("ann", scram, PASSWORD.encode(), b"salt")
        client.alter_user_scram_credentials([user])["ann"].result(PATIENCE_S)
        dlog(there, "acl", "add", "--allow", "ann", "--consume", "--topic", "ord*", "--group", "readers")
        dlog(there, "acl", "add", "--deny", "*", "--operation", "delete", "--topic", "orders", "--host", "10.0.0.1")
        dlog(there, "quota", "set", "--user", "ann", "--default-client-id", "producer_byte_rate=10MB")
        dlog(there, "config", "set", "--broker", "default", "log.retention.ms=86400001", "num.io.threads=9")
        eventually(lambda: "86400001" in dlog(there, "config", "get", "--broker", "default"), "all changes arrive")
        rules = sorted(dlog(there, "acl", "list").splitlines())
        assert "credentials of its users (ann)" in dlog(there, "backup", "create", tmp_path / "saved")
    with site(tmp_path / "new") as (_, owner, _):
        assert "setting num.io.threads is left out" in dlog(owner, "backup", "restore", tmp_path / "saved")
        assert sorted(dlog(owner, "acl", "list").splitlines()) == rules and len(rules) == 3
        assert "user ann, default client-id: producer_byte_rate=10000000" in dlog(owner, "quota", "list")
        assert "86400001" in dlog(owner, "config", "get", "--topic", "orders")
