"""Runs programs of Flink and Kafka Streams beside a node, and reads the rows that they write."""

import json
import pathlib
import subprocess
from collections.abc import Iterator

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition
from node import ROOT, Node
from selection import require_installed
from waiting import PATIENCE_S

FLINK_SQL = ROOT / "tests/support/FlinkSql.java"


class Jvm:
    """Runs a Java source file with the jars of .cache/jars/`jars`. Its log and temporary files are in `folder`."""

    def __init__(self, folder: pathlib.Path, jars: str, source: pathlib.Path, options: list[str]):
        require_installed(ROOT / ".cache/jars" / jars)
        self.log_file = folder / f"{source.stem}.log"
        own = [f"-Djava.io.tmpdir={folder}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
        command = ["java", *options, *own, "-cp", f"{ROOT}/.cache/jars/{jars}/*", source]
        with self.log_file.open("wb") as log:
            self.process = subprocess.Popen(
                command, cwd=folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True
            )

    @property
    def log(self) -> str:
        return self.log_file.read_text(errors="replace")[-6000:]

    def send(self, line: str) -> None:
        print(line, file=self.process.stdin, flush=True)

    def expect(self, line: str) -> None:
        """Waits for the program's next line of output."""
        printed = self.process.stdout.readline().strip()
        assert printed == line, f"expected {line!r}, got {printed!r}:\n{self.log}"

    def close(self) -> None:
        self.process.kill()
        self.process.communicate()

    def __enter__(self) -> "Jvm":
        return self

    def __exit__(self, *_) -> None:
        self.close()


def records(node: Node, topic: str) -> Iterator[tuple[bytes | None, bytes | None]]:
    """The key and value of each record that the topic has now."""
    consumer = Consumer({
        "bootstrap.servers": node.bootstrap, "group.id": "rows", "enable.auto.commit": False,
        "enable.partition.eof": True, "fetch.wait.max.ms": 10, "fetch.queue.backoff.ms": 10,
    })
    try:
        unread = set(consumer.list_topics(topic, timeout=PATIENCE_S).topics[topic].partitions)
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unread])
        while unread:
            for message in consumer.consume(10_000, 0.05):
                if error := message.error():
                    assert error.code() == KafkaError._PARTITION_EOF, error
                    unread.discard(message.partition())
                else:
                    yield message.key(), message.value()
    finally:
        consumer.close()


def json_values(node: Node, topic: str, is_table: bool) -> Iterator:
    """The topic's values. In a table only the last value of each key counts, and a null deletes the key."""
    found = records(node, topic)
    return (json.loads(value) for _, value in (dict(found).items() if is_table else found) if value is not None)
