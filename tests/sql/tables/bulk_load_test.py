"""Bulk loads from SQL: their compression, their column files, and the errors of COPY."""

import confluent_kafka
import psycopg
import pytest
from node import Node
from waiting import PATIENCE_S, eventually

NONE, GZIP, ZSTD = 0, 1, 4


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


@pytest.fixture
def sql(node):
    with psycopg.connect(f"host=127.0.0.1 port={node.postgres_port} user=ann dbname=dlog", autocommit=True) as opened:
        yield opened


def first_codec(node: Node, topic: str) -> int:
    """From the attributes of the topic's first batch."""
    (segment,) = (node.data / "topics" / topic).glob("*/*.log")
    return segment.read_bytes()[22] & 7


@pytest.mark.parametrize(
    ("table", "key", "setting", "count", "codec"),
    [
        ("plain", "", "", 5000, ZSTD),
        ("small", "", "", 50, NONE),
        ("keyed", "PRIMARY KEY", "", 5000, ZSTD),
        ("verified", "", ", verification = true", 5000, ZSTD),
        ("gzipped", "", ", \"compression.type\" = 'gzip'", 5000, GZIP),
        ("uncompressed", "", ", \"compression.type\" = 'uncompressed'", 5000, NONE),
        ("encrypted", "PRIMARY KEY", ", encryption = 'per-key'", 5000, NONE),
    ],
)
def test_a_large_write_is_compressed_unless_its_topic_decides_otherwise(node, sql, table, key, setting, count, codec):
    sql.execute(f"CREATE TABLE {table} (id BIGINT {key}, word TEXT) WITH (partitions = 1{setting})")
    sql.execute(f"INSERT INTO {table} SELECT i, 'word' FROM range({count}) AS r(i)")
    assert first_codec(node, table) == codec
    assert sql.execute(f"SELECT count(DISTINCT id), min(word) FROM {table}").fetchone() == (count, "word")
    consumer = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": "unused"})
    consumer.assign([confluent_kafka.TopicPartition(table, 0, 7)])
    assert b'"word":"word"' in consumer.poll(PATIENCE_S).value()
    consumer.close()


def test_a_row_above_the_limit_for_decompressed_batches_stays_uncompressed(node, sql):
    limits = '"max.message.bytes" = 4000000, "max.decompressed.message.bytes" = 1048576'
    sql.execute(f"CREATE TABLE bounded (word TEXT) WITH (partitions = 1, {limits})")
    sql.execute("INSERT INTO bounded VALUES (repeat('a', 1100000))")
    assert first_codec(node, "bounded") == NONE


def test_copy_names_the_line_and_column_of_a_bad_value(sql):
    sql.execute("CREATE TABLE birds (name TEXT, weight DOUBLE PRECISION)")

    def context_of(last_line: str) -> str:
        with pytest.raises(psycopg.DataError) as raised, sql.cursor().copy("COPY birds FROM STDIN CSV HEADER") as copy:
            copy.write('name,weight\n"two\nlines",1\n' + "tit,1.5\n" * 30_000 + last_line)
        return raised.value.diag.context

    assert context_of("owl,NA\n") == 'COPY birds, line 30004, column weight: "NA"'
    assert context_of("owl\n") == "COPY birds, line 30004"
    assert sql.execute("SELECT count(*) FROM birds").fetchone() == (0,)


@pytest.mark.full
def test_a_new_table_gets_its_column_files_without_a_query(node, sql):
    sql.execute("CREATE TABLE loaded AS SELECT i FROM range(130000) AS r(i)")
    eventually(lambda: list((node.data / "sql-columns").glob("*.parquet")), "a column file is built")
