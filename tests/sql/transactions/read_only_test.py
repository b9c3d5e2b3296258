"""What a read-only transaction notices of the changes after its snapshot."""

import psycopg
import pytest
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        yield running


def test_a_serializable_reader_neither_waits_nor_fails_for_a_kafka_transaction(node):
    with connect(node) as sql, connect(node) as reader:
        sql.execute("CREATE TABLE seats (id INT PRIMARY KEY, n INT)")
        producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "slow"})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce("seats", '{"n":1}', "1")
        assert producer.flush(PATIENCE_S) == 0
        sql.execute("INSERT INTO seats VALUES (2, 2)")
        begin = "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT sum(n) FROM seats"
        reader.execute(begin)
        sql.execute("INSERT INTO seats VALUES (3, 3)")
        reader.execute("COMMIT")
        reader.execute(begin)
        producer.commit_transaction(PATIENCE_S)
        assert reader.execute("SELECT sum(n) FROM seats").fetchone() == (5,)
        reader.execute("COMMIT")


def test_a_scan_fails_if_its_records_are_deleted(node):
    with connect(node) as sql, connect(node) as reader:
        sql.execute("CREATE TABLE events (n INT); INSERT INTO events VALUES (1), (2)")
        reader.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        assert reader.execute("SELECT sum(n) FROM events").fetchone() == (3,)
        sql.execute("TRUNCATE events")
        assert reader.execute("SELECT sum(n) FROM events").fetchone() == (3,)
        sql.execute("INSERT INTO events VALUES (4)")
        admin = AdminClient({"bootstrap.servers": node.bootstrap})
        for deleted in admin.delete_records([TopicPartition("events", 0, 3)]).values():
            deleted.result(PATIENCE_S)
        with pytest.raises(psycopg.Error) as failure:
            reader.execute("SELECT sum(n) FROM events")
        assert failure.value.sqlstate == "72000"
        assert sql.execute("SELECT sum(n) FROM events").fetchone() == (4,)
