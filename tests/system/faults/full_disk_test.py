"""A node that was killed when its disk was full: it starts, reads and deletes, says why it takes no records, and takes
them when there is room."""

import base64
import os
import random
import subprocess

import confluent_kafka
import psycopg
import pytest
from disks import mount_small, unmount
from node import BINARY, Node
from sql_clients import connect
from waiting import EXPIRING_TIMEOUT_MS, PATIENCE_S, eventually

SIZE_MB = 48


@pytest.fixture
def node(tmp_path):
    data = tmp_path / "node" / "data"
    mount_small(data, SIZE_MB)
    try:
        with Node(tmp_path / "node") as running:
            yield running
    finally:
        unmount(data)


@pytest.mark.skipif(os.geteuid() != 0, reason="root is required to mount a file system")
def test_a_node_on_a_full_disk_starts_and_goes_on_when_there_is_room(node):
    def dlog(*words: str, lines: str = "") -> subprocess.CompletedProcess:
        command = [BINARY, *words, "--bootstrap", node.bootstrap]
        return subprocess.run(command, input=lines, capture_output=True, text=True, timeout=PATIENCE_S)

    def produce(topic: str, lines: str) -> subprocess.CompletedProcess:
        return dlog("produce", topic, "--timeout-ms", str(EXPIRING_TIMEOUT_MS), lines=lines)

    def expect_full(topic: str, lines: str) -> None:
        ran = produce(topic, lines)
        assert ran.returncode != 0 and "disk is full" in ran.stderr, ran.stderr

    for topic in ("kept", "large"):
        assert dlog("topic", "create", topic).returncode == 0
    assert dlog("produce", "kept", lines="a\n").returncode == 0
    noise = base64.b64encode(random.Random(1).randbytes(60_000)).decode() + "\n"
    expect_full("large", noise * (SIZE_MB * 20))

    node.kill()
    node.start()
    assert dlog("consume", "kept").stdout == "a\n"
    counted = dlog("sql", "--format", "csv", "-c", "SELECT count(*) AS n FROM kept")
    assert counted.stdout == "n\n1\n", counted.stderr
    expect_full("kept", "b\n")

    assert dlog("topic", "delete", "large").returncode == 0
    eventually(lambda: produce("kept", "c\n").returncode, "records are taken again", equals=0)
    # One that nobody heard the answer for may be there as well.
    assert dlog("consume", "kept").stdout.startswith("a\nc\n")


@pytest.mark.skipif(os.geteuid() != 0, reason="root is required to mount a file system")
def test_sql_writes_on_a_full_disk_fail_with_disk_full(node, tmp_path):
    filler = tmp_path / "node" / "data" / "filler"
    with connect(node) as sql:
        sql.execute("CREATE TABLE notes (id INT PRIMARY KEY, text TEXT) WITH (partitions = 2)")
        sql.execute("CREATE TABLE unwritten (id INT PRIMARY KEY)")
        sql.execute("INSERT INTO notes SELECT range, '' FROM range(8)")
        with pytest.raises(OSError, match="No space"):
            filler.write_bytes(bytes(SIZE_MB << 20))
        # A direct append, a producer and a Kafka transaction.
        update = "UPDATE notes SET text = repeat('x', 50000)"
        for statement in (update + " WHERE id = 1", "INSERT INTO unwritten VALUES (1)", update):
            with pytest.raises(psycopg.errors.DiskFull):
                sql.execute(statement)
        filler.unlink()
        assert sql.execute("SELECT max(text) FROM notes").fetchone() == ("",)
        eventually(lambda: sql.execute(update).rowcount, equals=8, ignoring=psycopg.OperationalError)


@pytest.mark.skipif(os.geteuid() != 0, reason="root is required to mount a file system")
def test_sql_does_not_wait_for_a_transaction_that_cannot_end_on_a_full_disk(node):
    with connect(node) as sql:
        sql.execute("CREATE TABLE notes (id INT PRIMARY KEY, text TEXT); INSERT INTO notes VALUES (1, '')")
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "open"})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce("notes", key="1", value="{}")
        assert producer.flush(PATIENCE_S) == 0
        with pytest.raises(OSError, match="No space"):
            (node.data / "filler").write_bytes(bytes(SIZE_MB << 20))
        with pytest.raises(psycopg.errors.DiskFull, match="unfinished transaction"):
            sql.execute("UPDATE notes SET text = 'x'")
