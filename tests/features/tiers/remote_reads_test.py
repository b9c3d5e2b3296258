"""Kafka consumers and SQL read records that are only in the object store, and never get wrong ones."""

import concurrent.futures
import subprocess

import confluent_kafka as kafka
import confluent_kafka.admin
import psycopg
import pytest
import wire
from dlog_command import dlog
from node import BINARY, Node, files_below
from sql_clients import connect
from tiering import create_tiered, remote_segments, tier_settings, tier_status, wait_until_remote_only
from waiting import PATIENCE_S, eventually

KAFKA_STORAGE_ERROR = 56
TIME_MS = 1_700_000_000_000


def keep_new_records_local(node, topic: str) -> None:
    with connect(node) as sql:
        sql.execute(f"""ALTER TABLE {topic} SET ("local.retention.ms" = '-2')""")


def consume(node, topic: str, partitions: int = 1, **settings) -> list[bytes]:
    """Returns the values up to the last stable offset, partition by partition."""
    consumer = kafka.Consumer({
        "bootstrap.servers": node.bootstrap, "group.id": "unused", "enable.auto.commit": False,
        "enable.partition.eof": True, "auto.offset.reset": "error", "check.crcs": True, "fetch.wait.max.ms": 20,
    } | settings)
    consumer.assign([kafka.TopicPartition(topic, number, 0) for number in range(partitions)])
    values, unfinished = [[] for _ in range(partitions)], set(range(partitions))
    try:
        while unfinished:
            message = consumer.poll(PATIENCE_S)
            assert message is not None, f"no progress in partitions {unfinished}"
            if message.error():
                assert message.error().code() == kafka.KafkaError._PARTITION_EOF, message.error()
                unfinished.discard(message.partition())
            else:
                values[message.partition()].append(message.value())
    finally:
        consumer.close()
    return sum(values, [])


def begin_transaction(node, name: str) -> kafka.Producer:
    producer = kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": name, "linger.ms": 0,
                               "transaction.timeout.ms": 600_000})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    return producer


def send(producer: kafka.Producer, topic: str, value: bytes) -> None:
    """The value is padded, so that two do not fit in a local segment of 1 MiB."""
    producer.produce(topic, value.ljust(600_000), partition=0)
    assert producer.flush(PATIENCE_S) == 0


@pytest.mark.full
def test_an_aborted_transaction_stays_hidden_on_both_sides_of_the_local_log_start(node):
    create_tiered(node, "orders", config={"segment.bytes": str(1 << 20)})
    first, aborting, last = (begin_transaction(node, name) for name in ("first", "aborting", "last"))
    send(first, "orders", b"committed 1")
    first.commit_transaction(PATIENCE_S)
    wait_until_remote_only(node, "orders", 2)
    send(aborting, "orders", b"aborted 1")
    send(last, "orders", b"committed 2")
    send(aborting, "orders", b"aborted 2")
    aborting.abort_transaction(PATIENCE_S)
    # The open transaction stops the upload at offset 3, in the middle of the aborted one.
    wait_until_remote_only(node, "orders", 3)
    keep_new_records_local(node, "orders")

    def values(isolation: str) -> list[bytes]:
        return [value.strip() for value in consume(node, "orders", **{"isolation.level": isolation})]

    assert values("read_committed") == [b"committed 1"]
    last.commit_transaction(PATIENCE_S)
    eventually(lambda: values("read_committed"), equals=[b"committed 1", b"committed 2"])
    assert values("read_uncommitted") == [b"committed 1", b"aborted 1", b"committed 2", b"aborted 2"]
    with connect(node) as sql:
        for _ in range(3):  # The first count scans the records, and later ones may use the segment indexes.
            assert sql.execute("SELECT count(*) FROM orders").fetchone() == (2,)
        assert sql.execute("SELECT _offset FROM orders ORDER BY 1").fetchall() == [(0,), (3,)]


def test_consumers_read_and_search_by_time_across_the_local_log_start(node):
    create_tiered(node, "events")
    times = [10, 30, 20, 90, 50, 85, 70, 80]
    values = [b"%d.%d" % (number, i) for number in range(len(times)) for i in range(3)]
    with wire.Connection(node.port) as client:
        for number, time in enumerate(times):
            batch = wire.Batch(values[3 * number : 3 * number + 3], codec="lz4", timestamp_ms=TIME_MS + time)
            assert client.produce("events", 0, batch.encode())[0] == wire.NO_ERROR
            if number in (2, 5):
                wait_until_remote_only(node, "events", 3 * number + 3)
            if number == 5:
                keep_new_records_local(node, "events")
        assert consume(node, "events") == values
        assert client.offset_at("events", 0, -2) == 0
        found = [client.offset_at("events", 0, TIME_MS + time) for time in (0, 11, 20, 31, 70, 91)]
        assert found == [0, 3, 3, 9, 9, -1]
    admin = kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})

    def offset_of_max_timestamp() -> int:
        request = {kafka.TopicPartition("events", 0): kafka.admin.OffsetSpec.max_timestamp()}
        return next(iter(admin.list_offsets(request).values())).result(PATIENCE_S).offset

    assert offset_of_max_timestamp() == 9
    next(iter(admin.delete_records([kafka.TopicPartition("events", 0, 12)]).values())).result(PATIENCE_S)
    assert offset_of_max_timestamp() == 15


def test_sql_scans_counts_and_travels_in_time_in_the_object_store(node):
    with connect(node) as sql:
        sql.execute("""CREATE TABLE sales (n INTEGER) WITH (partitions = 1, "remote.storage.enable" = 'true',
                       "local.retention.ms" = '1', "segment.ms" = '100', "retention.ms" = '-1')""")
        times = []
        for step in range(3):
            sql.execute(f"INSERT INTO sales SELECT range FROM range({100 * step}, {100 * step + 100})")
            times.append(sql.execute("SELECT clock_timestamp()").fetchone()[0])
            eventually(lambda: sql.execute("SELECT clock_timestamp()").fetchone()[0] > times[-1])
        wait_until_remote_only(node, "sales", 300)
    node.stop()
    node.start()
    with connect(node) as sql:
        sql.execute("INSERT INTO sales VALUES (300)")
        assert sql.execute("SELECT count(*), sum(n) FROM sales").fetchone() == (301, sum(range(301)))
        assert sql.execute("SELECT count(*) FROM sales").fetchone() == (301,)
        for step, time in enumerate(times, 1):
            past = f"sales AT (TIMESTAMP => TIMESTAMPTZ '{time.isoformat()}')"
            assert sql.execute(f"SELECT count(*), max(n) FROM {past}").fetchone() == (100 * step, 100 * step - 1)
            assert sql.execute(f"SELECT count(*) FROM {past}").fetchone() == (100 * step,)


@pytest.mark.full
def test_time_travel_is_rejected_only_where_the_commit_index_was_lost_before_the_upload(node, tmp_path):
    create_tiered(node, "events", config={"remote.storage.enable": "false", "segment.ms": "3600000"})
    times = {}
    with wire.Connection(node.port) as client, connect(node) as sql:
        for count in range(1, 601):
            assert client.produce("events", 0, wire.Batch([b"x"]).encode())[0] == wire.NO_ERROR
            # A snapshot between two batches gives them separate entries, which fill a file.
            sql.execute("SELECT count(*) FROM events")
            times[count] = sql.execute("SELECT clock_timestamp()").fetchone()[0]
    files = eventually(lambda: list(files_below(tmp_path / "node", "*.commitindex")), "the commit index has a file")
    node.stop()
    for file in files:
        file.unlink()
    node.start()
    dlog(node, "topic", "alter", "events", "-c", "remote.storage.enable=true")
    wait_until_remote_only(node, "events", 600)
    node.stop()
    node.start()
    with connect(node) as sql:
        def count_at(count: int) -> int:
            past = f"events AT (TIMESTAMP => TIMESTAMPTZ '{times[count].isoformat()}')"
            return sql.execute(f"SELECT count(*) FROM {past}").fetchone()[0]

        with pytest.raises(psycopg.Error) as rejected:
            count_at(100)
        assert rejected.value.sqlstate == "72000", rejected.value
        assert count_at(590) == 590


DAMAGES = {
    "changed": lambda path: path.write_bytes(path.read_bytes().replace(b"second", b"forged")),
    "truncated": lambda path: path.write_bytes(path.read_bytes()[:20]),
    "deleted": lambda path: path.unlink(),
}


@pytest.mark.parametrize("suffix, damage", [
    (".log", "changed"),
    *(pytest.param(suffix, damage, marks=pytest.mark.full)
      for suffix in (".log", ".meta") for damage in ("truncated", "deleted")),
])
def test_a_damaged_object_gives_a_storage_error_until_it_is_restored(node, store, suffix, damage):
    create_tiered(node, "events")
    values = [b"first", b"second", b"third"]
    with wire.Connection(node.port) as client:
        for end, value in enumerate(values, 1):
            assert client.produce("events", 0, wire.Batch([value]).encode())[0] == wire.NO_ERROR
            wait_until_remote_only(node, "events", end)
    node.stop()
    # An upload that was repeated may have left an unlisted copy.
    paths = [path.with_suffix(suffix) for path in remote_segments(store) if b"second" in path.read_bytes()]
    intact = {path: path.read_bytes() for path in paths}
    for path in paths:
        DAMAGES[damage](path)
    node.start()

    with wire.Connection(node.port) as client:
        def fetch(offset: int) -> tuple[int, list[bytes]]:
            error, _, batches = client.fetch("events", 0, offset)
            return error, [record.value for record in wire.decode_batches(batches)]

        eventually(lambda: fetch(0), equals=(wire.NO_ERROR, [b"first"]))
        eventually(lambda: fetch(2), equals=(wire.NO_ERROR, [b"third"]))
        assert eventually(lambda: fetch(1), until=lambda got: got != (wire.NO_ERROR, [])) == (KAFKA_STORAGE_ERROR, [])
        eventually(lambda: any(path.name in node.log for path in paths), "the log names the object")
        assert node.metric("dlog_tier_download_errors_total") > 0
        # The status shows a failed read only for a minute, so each attempt repeats it.
        eventually(lambda: fetch(1) and tier_status(node, "events").get("error") or "", "the status names the object",
                   until=lambda error: any(path.name in error for path in paths))
        if (suffix, damage) == (".log", "deleted"):  # Both retry for 5 seconds.
            command = [BINARY, "consume", "events", "--timeout-ms", "5000", "--bootstrap", node.bootstrap]
            ended = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)
            assert (ended.stdout, ended.returncode != 0) == ("first\n", True)
            assert "events partition 0" in ended.stderr
            with connect(node) as sql, pytest.raises(psycopg.errors.IoError, match="KAFKA_STORAGE_ERROR") as failed:
                sql.execute("SELECT max(_offset), count(DISTINCT _timestamp) FROM events")
            assert any(path.name in failed.value.diag.message_detail for path in paths)
        for path, contents in intact.items():
            path.write_bytes(contents)
        eventually(lambda: fetch(1), equals=(wire.NO_ERROR, [b"second"]))
        eventually(lambda: tier_status(node, "events"), "the status no longer shows the read", wait_s=50,
                   until=lambda status: status and "a read of" not in (status["error"] or ""))
    assert consume(node, "events") == values


@pytest.mark.full
def test_many_cold_readers_finish_with_a_cache_that_holds_few_chunks(tmp_path, store):
    cache_bytes, partitions = 8 << 20, 12
    settings = tier_settings(store, {"tier-cache-bytes": str(cache_bytes), "cores": "2"})
    with Node(tmp_path / "node", settings) as node:
        create_tiered(node, "large", partitions)
        values = [(b"%d.%d" % (partition, i)).ljust(300_000) for partition in range(partitions) for i in range(12)]
        with wire.Connection(node.port) as client:
            for number, value in enumerate(values):
                assert client.produce("large", number // 12, wire.Batch([value]).encode())[0] == wire.NO_ERROR
        wait_until_remote_only(node, "large", 12)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            readers = [pool.submit(consume, node, "large", partitions, **{"max.partition.fetch.bytes": size})
                       for size in (1 << 20, 100_000, 8 << 20)]
            assert all(reader.result() == values for reader in readers)
        assert 0 < node.metric("dlog_tier_cache_bytes") <= cache_bytes
