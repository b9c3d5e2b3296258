"""The ways in which a test follows a view: by SQL, by the command, by Kafka's protocol and by server-sent events."""

import collections
import contextlib
import http.client
import json
import queue
import socket
import subprocess
import threading
import urllib.parse

import confluent_kafka
import psycopg
from node import BINARY, Node
from waiting import PATIENCE_S, eventually


def dlog(node: Node, *words: str, **options) -> subprocess.CompletedProcess:
    command = [BINARY, *words, "--bootstrap", node.bootstrap]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, **options)


def described(node: Node, view: str) -> dict:
    ran = dlog(node, "view", "describe", view, "--json")
    assert ran.returncode == 0, ran.stderr
    return json.loads(ran.stdout)


def rows(sql: psycopg.Connection, query: str) -> collections.Counter:
    """Sums of floating-point numbers depend on their order, so these are rounded."""
    found = sql.execute(query).fetchall()
    return collections.Counter(tuple(round(v, 6) if isinstance(v, float) else v for v in row) for row in found)


def error_of(sql, statement: str) -> str:
    try:
        sql.execute(statement)
    except psycopg.Error as error:
        return f"{error.sqlstate} {error.diag.message_primary}"
    return ""


def records(bootstrap: str, topic: str) -> list[confluent_kafka.Message]:
    """All committed records of a topic with one partition.

    A commit returns and is visible in SQL before its marker is written, so this waits for open transactions to end.
    """
    settings = {"bootstrap.servers": bootstrap, "group.id": "unused", "enable.partition.eof": True, "log_level": 0}
    with contextlib.closing(confluent_kafka.Consumer(settings | {"isolation.level": "read_uncommitted"})) as eager:
        _, end = eventually(
            lambda: eager.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), PATIENCE_S),
            f"the end offset of {topic}", ignoring=confluent_kafka.KafkaException,
        )
    consumer = confluent_kafka.Consumer(settings | {"enable.auto.commit": False})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING)])
    found = []
    while (message := consumer.poll(PATIENCE_S)) is not None:
        if not message.error():
            found.append(message)
        elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF and message.offset() >= end:
            consumer.close()
            return found
    raise TimeoutError(topic)


class Events:
    """A subscription by `GET /v1/subscribe`."""

    def __init__(self, node: Node, query: str, last_id: str = "", **options: str):
        self.connection = http.client.HTTPConnection(node.host, node.http_port, timeout=PATIENCE_S * 10)
        path = "/v1/subscribe?" + urllib.parse.urlencode({"query": query, **options})
        self.connection.request("GET", path, headers={"Last-Event-ID": last_id} if last_id else {})
        self.last_id = last_id
        self.socket = self.connection.sock
        self.response = self.connection.getresponse()
        assert self.response.status == 200, self.response.read()
        assert self.response.headers["Content-Type"] == "text/event-stream"
        self.events, self.folded = queue.Queue(), {}
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        try:
            for line in self.response:
                if line.startswith(b"id: "):
                    self.last_id = line[4:].decode().strip()
                if line.startswith(b"data: ") and line.endswith(b"\n"):  # `close` may truncate the last line.
                    self.events.put(json.loads(line[6:]))
        except (OSError, http.client.HTTPException):
            pass

    def next(self) -> dict:
        return self.events.get(timeout=PATIENCE_S)

    def rows(self) -> list[dict]:
        """The answer that the changes so far make."""
        while not self.events.empty():
            row = self.events.get()
            assert "error" not in row, row
            change, key = row.pop("_change"), row.pop("_row")
            if change == "delete":
                assert self.folded.pop(key) == row
            else:
                self.folded[key] = row
        return list(self.folded.values())

    def close(self) -> None:
        self.socket.shutdown(socket.SHUT_RDWR)

    def __enter__(self) -> "Events":
        return self

    def __exit__(self, *_) -> None:
        self.close()
