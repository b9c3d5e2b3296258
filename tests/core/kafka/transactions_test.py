"""Read, process, write, exactly once: what clients by others copy from topic to topic in transactions is what was
there, record for record, while the copier and the broker are killed."""

import collections
import contextlib
import pathlib
import subprocess
import sys
import threading

import confluent_kafka
import confluent_kafka.admin
import pytest
from drivers import CACHE, CLIENTS, HERE, built_by_one, is_newer, run
from frameworks_test import WORKER, JavaProgram, file_source, post, write_properties
from node import free_port
from selection import one_by_default
from waiting import PATIENCE_S, eventually

COPIERS = ["confluent-kafka", "java", "franz-go", "sarama", "streams"]
PARTITIONS = 3
KEYS = 7
COUNT = 600


class Copier:
    """A process that copies until it is killed. One that gives up is started anew, as a supervisor would do."""

    def __init__(self, folder: pathlib.Path, command: list[str]):
        self.command, self.log_file = command, folder / "copier.log"
        self.starts = 0
        self.is_stopping = False
        self.process: subprocess.Popen | None = None
        self.keeper = threading.Thread(target=self.keep)
        self.keeper.start()

    def keep(self) -> None:
        while not self.is_stopping:
            self.starts += 1
            with self.log_file.open("ab") as log:
                self.process = subprocess.Popen(
                    self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=HERE
                )
            self.process.wait()

    def kill(self) -> None:
        self.process.kill()

    def close(self) -> None:
        self.is_stopping = True
        while self.keeper.is_alive():
            self.kill()
            self.keeper.join(0.1)

    @property
    def log(self) -> str:
        return self.log_file.read_text(errors="replace")[-3000:]


def streams_command(bootstrap: str, source: str, target: str, name: str, folder: pathlib.Path) -> list[str]:
    jars, classes, program = CACHE / "jars/frameworks", CACHE / "probe-streams", HERE / "java/StreamsCopy.java"
    with built_by_one("probe-streams"):
        if not is_newer(classes / "StreamsCopy.class", program):
            run(["javac", "-d", str(classes), "-cp", f"{jars}/*", str(program)])
    options = ["-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
    where = [bootstrap, source, target, name, str(folder / "state")]
    return ["java", *options, "-cp", f"{classes}:{jars}/*", "StreamsCopy", *where]


def command_of(client: str, bootstrap: str, source: str, target: str, folder: pathlib.Path) -> list[str]:
    name = f"copy-{target}"
    if client == "streams":
        return streams_command(bootstrap, source, target, name, folder)
    where = [bootstrap, source, target, name, name]
    if client == "confluent-kafka":
        return [sys.executable, "copier.py", *where]
    return [*CLIENTS[client].command(), "copy", *where]


def make(broker, *topics: str, replicas: int = 1) -> None:
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.bootstrap})
    new = [confluent_kafka.admin.NewTopic(topic, PARTITIONS, replicas) for topic in topics]
    for future in admin.create_topics(new).values():
        future.result(PATIENCE_S)


def write(broker, topic: str, first: int, count: int) -> None:
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "enable.idempotence": True})
    for i in range(first, first + count):
        producer.produce(topic, f"{i}", f"key-{i % KEYS}")
    assert producer.flush(PATIENCE_S) == 0


class Reader:
    """What a reader of committed records has seen of a topic: the values of each key, in their order."""

    def __init__(self, bootstrap: str, topic: str):
        self.values: dict[str, list[int]] = collections.defaultdict(list)
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": bootstrap, "group.id": "unused", "isolation.level": "read_committed",
            "reconnect.backoff.max.ms": 200,
        })
        beginning = confluent_kafka.OFFSET_BEGINNING
        self.consumer.assign([confluent_kafka.TopicPartition(topic, i, beginning) for i in range(PARTITIONS)])

    def read(self, wait_s: float = 0.1) -> int:
        """How many records there are by now."""
        for message in self.consumer.consume(500, wait_s):
            if message.error() is None:
                self.values[message.key().decode()].append(int(message.value()))
        return sum(map(len, self.values.values()))


@contextlib.contextmanager
def copying(client: str, broker, topic: str, folder: pathlib.Path):
    target = f"{topic}-copy"
    copier = Copier(folder, command_of(client, broker.bootstrap, topic, target, folder))
    reader = Reader(broker.bootstrap, target)
    try:
        yield copier, reader
    finally:
        copier.close()
        reader.consumer.close()


def wait_for_copies(reader: Reader, count: int, copier: Copier) -> None:
    try:
        eventually(reader.read, f"{count} records are copied", until=lambda seen: seen >= count)
    except AssertionError as error:
        error.add_note(f"the copier started {copier.starts} times:\n{copier.log}")
        raise


def check(reader: Reader, count: int) -> None:
    reader.read(1)  # what is there twice may come late
    expected = {f"key-{key}": list(range(key, count, KEYS)) for key in range(KEYS)}
    assert reader.values == expected


@pytest.mark.parametrize("client", one_by_default("franz-go", COPIERS))
def test_a_copy_holds_every_record_once_after_copier_and_broker_were_killed(own_broker, topic, tmp_path, client):
    make(own_broker, topic, f"{topic}-copy")
    write(own_broker, topic, 0, COUNT // 2)
    with copying(client, own_broker, topic, tmp_path) as (copier, reader):
        wait_for_copies(reader, 1, copier)
        copier.kill()
        write(own_broker, topic, COUNT // 2, COUNT // 4)
        wait_for_copies(reader, COUNT // 2 + 1, copier)
        # Once the broker of the group was away librdkafka 2 may never send it the offsets, nor give up in time.
        if client != "confluent-kafka":
            own_broker.kill()
            own_broker.start()
        write(own_broker, topic, COUNT * 3 // 4, COUNT // 4)
        wait_for_copies(reader, COUNT, copier)
        check(reader, COUNT)


@pytest.mark.full
def test_connects_file_source_writes_every_line_once_though_its_worker_is_killed(broker, topic, tmp_path):
    lines = tmp_path / "lines.txt"
    port = free_port()
    names = {f"{kind}_storage_topic": f"{topic}-{kind}" for kind in ("config", "offset", "status")}
    replicas = {f"{kind}_storage_replication_factor": 1 for kind in ("config", "offset", "status")}
    worker = write_properties(
        tmp_path / "worker.properties", bootstrap_servers=broker.bootstrap, group_id=f"connect-{topic}", **WORKER,
        **names, **replicas, listeners=f"HTTP://127.0.0.1:{port}", exactly_once_source_support="enabled",
        session_timeout_ms=6000, heartbeat_interval_ms=500,
    )
    source = {**file_source(lines, topic), "exactly.once.support": "required"}
    make(broker, topic)
    seen: list[str] = []
    reader = confluent_kafka.Consumer({
        "bootstrap.servers": broker.bootstrap, "group.id": "unused", "isolation.level": "read_committed",
    })
    beginning = confluent_kafka.OFFSET_BEGINNING
    reader.assign([confluent_kafka.TopicPartition(topic, i, beginning) for i in range(PARTITIONS)])

    def has(count: int) -> bool:
        seen.extend(one.value().decode() for one in reader.consume(500, 0.1) if one.error() is None)
        return len(seen) >= count

    def add(first: int, count: int) -> None:
        with lines.open("a") as file:
            file.writelines(f"{i}\n" for i in range(first, first + count))

    program = "org.apache.kafka.connect.cli.ConnectDistributed"
    add(0, 200)
    with JavaProgram(tmp_path, program, worker) as connect:
        body = {"name": "source", "config": source}
        connect.wait_for(lambda: post(f"http://127.0.0.1:{port}/connectors", body), "the connector")
        connect.wait_for(lambda: has(1), "the first lines")
        add(200, 200)
    with JavaProgram(tmp_path, program, worker) as connect:
        add(400, 100)
        connect.wait_for(lambda: has(500), "all lines")
    has(501)
    reader.close()
    assert sorted(map(int, seen)) == list(range(500))
