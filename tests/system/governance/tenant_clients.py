"""Tenants on a test node, and the clients of their users."""

import base64
import http.client
import json

import psycopg
from confluent_kafka import AcknowledgeType, ShareConsumer
from node import Node
from protected_nodes import PASSWORD, as_owner
from sql_clients import connect
from waiting import PATIENCE_S, eventually

FAST_ASSIGNMENT = {"group-share-heartbeat-interval-ms": "500"}


class User:
    def __init__(self, node: Node, name: str):
        self.node, self.name = node, name
        self.kafka = {
            "bootstrap.servers": node.bootstrap,
            "security.protocol": "sasl_plaintext",
            "sasl.mechanism": "PLAIN",
            "sasl.username": name,
            "sasl.password": PASSWORD,
            "log_level": 0,
        }
        self.headers = {"Authorization": "Basic " + base64.b64encode(f"{name}:{PASSWORD}".encode()).decode()}

    def run(self, *words: object, **options) -> str:
        return self.node.run(self.name, *words, **options)

    def connect(self, **options) -> psycopg.Connection:
        return connect(self.node, self.name, **({"password": PASSWORD} | options))

    def http(self, path: str, body: object = None, status: int = 200, method: str | None = None) -> str:
        connection = http.client.HTTPConnection("127.0.0.1", self.node.http_port)
        text = json.dumps(body) if isinstance(body, dict) else body
        headers = self.headers | ({"Content-Type": "application/json"} if isinstance(body, dict) else {})
        connection.request(method or ("POST" if body else "GET"), path, text, headers)
        response = connection.getresponse()
        is_stream = response.getheader("Content-Type", "").startswith("text/event-stream")
        content = (
            next(line for line in response if line.startswith(b"data")) if is_stream else response.read()
        ).decode()
        connection.close()
        assert response.status == status, content
        return content


def new_tenant(node: Node, name: str, *settings: str) -> User:
    """Returns its administrator."""
    options = [f"--config={one}" for one in settings]
    as_owner(node, "tenant", "create", name, "--password-file", "-", *options, text=PASSWORD)
    return User(node, f"{name}..admin")


def dead_letter(user: User, group: str, topic: str, dead_letters: str) -> str:
    """Rejects the only record of `topic` in a new share group, and returns the content of the dead-letter topic."""
    settings = (f"errors.deadletterqueue.topic.name={dead_letters}", "errors.deadletterqueue.copy.record.enable=true")
    user.run("config", "set", "--group", group, "share.auto.offset.reset=earliest", *settings)
    with ShareConsumer(user.kafka | {"group.id": group, "share.acknowledgement.mode": "explicit"}) as consumer:
        consumer.subscribe([topic])
        (record,) = eventually(lambda: list(consumer.poll(0.1)), "the record is delivered")
        consumer.acknowledge(record, AcknowledgeType.REJECT)
        consumer.commit_sync(PATIENCE_S)
        eventually(lambda: dead_letters in user.run("topic", "list"), "the dead-letter topic is created")
        return eventually(lambda: user.run("consume", dead_letters), "the dead letter is written")


def usage_of(node: Node, tenant: str) -> dict[str, int]:
    return json.loads(as_owner(node, "tenant", "describe", tenant, "--json"))["usage"]


def value(sql: psycopg.Connection, query: str, *parameters: object, **options) -> object:
    return sql.execute(query, parameters or None, **options).fetchone()[0]
