"""Snapshots and time travel on a real node. src/sql/execution/session/snapshots_test.cc has the finer cases."""

import psycopg
import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewPartitions
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        yield running


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def value(sql: psycopg.Connection, query: str):
    return sql.execute(query).fetchone()[0]


def now(sql: psycopg.Connection) -> str:
    return f"AT (TIMESTAMP => TIMESTAMPTZ '{value(sql, 'SELECT clock_timestamp()::TEXT')}')"


def test_a_time_includes_exactly_the_commits_before_it(sql):
    sql.execute("CREATE TABLE counted (id INT PRIMARY KEY) WITH (partitions = 2); CREATE TABLE logged (id INT)")
    warnings = []
    sql.add_notice_handler(lambda notice: warnings.append(notice.message_primary))
    times = [now(sql)]
    assert value(sql, f"SELECT count(*) FROM counted {times[0]}") == 0
    for number in range(10):
        sql.execute(f"INSERT INTO logged VALUES ({number})")
        times.append(now(sql))
        sql.execute(f"BEGIN; INSERT INTO counted VALUES ({number}); INSERT INTO logged VALUES ({number})")
        times.append(now(sql))
        sql.execute("COMMIT")
        times.append(now(sql))
    counts = "SELECT [(SELECT count(*) FROM counted {0}), (SELECT count(*) FROM logged {0})]"
    expected = [[0, 0]] + [row for n in range(10) for row in ([n, 2 * n + 1], [n, 2 * n + 1], [n + 1, 2 * n + 2])]
    assert [value(sql, counts.format(at)) for at in times] == expected
    assert warnings == []


def test_a_time_excludes_a_commit_of_the_same_millisecond(sql):
    sql.execute("CREATE TABLE rapid (id INT PRIMARY KEY) WITH (partitions = 1)")
    times = []
    for number in range(100):
        times.append(now(sql))
        sql.execute("INSERT INTO rapid VALUES (%s)", [number], prepare=True)
    assert [value(sql, f"SELECT count(*) FROM rapid {at}") for at in times] == list(range(100))


def test_imported_history_needs_record_time(sql):
    sql.execute("CREATE TABLE imported (n INT)")
    sql.execute("INSERT INTO imported (n, _timestamp) VALUES (1, '2020-01-01Z'), (2, '2022-01-01Z')")
    hints = []
    sql.add_notice_handler(lambda notice: hints.append(notice.message_hint))
    query = "SELECT count(*) FROM imported AT (TIMESTAMP => '2021-01-01Z')"
    assert value(sql, query) == 0 and "time_travel_by" in hints[0]
    sql.execute("SET time_travel_by = record_time")
    assert (value(sql, query), len(hints)) == (1, 1)


def test_rows_behind_an_open_kafka_transaction_can_be_read_and_locked(node, sql):
    sql.execute("CREATE TABLE stock (id INT PRIMARY KEY, n INT); CREATE TABLE moves (n INT)")
    producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "slow"})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    for topic in ("stock", "moves"):
        producer.produce(topic, '{"n":100}', "1")
    assert producer.flush(PATIENCE_S) == 0
    sql.execute("INSERT INTO stock VALUES (2, 2); INSERT INTO moves VALUES (2)")
    sql.execute("BEGIN; SELECT n FROM stock WHERE id = 2 FOR UPDATE; INSERT INTO moves VALUES (3); COMMIT")
    sums = "SELECT [(SELECT sum(n) FROM stock {0}), (SELECT sum(n) FROM moves {0})]::INT[]"
    then = now(sql)
    assert value(sql, "SELECT max(n) FROM moves WHERE _timestamp > now() - INTERVAL 1 HOUR") == 3
    with connect(node) as old:
        old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        producer.commit_transaction(PATIENCE_S)
        assert value(sql, sums.format("")) == [102, 105]
        assert value(old, sums.format("")) == value(sql, sums.format(then)) == [2, 5]


def test_serial_transactions_never_fail_to_serialize(sql):
    sql.execute("CREATE TABLE seats (id INT PRIMARY KEY) WITH (partitions = 3); CREATE TABLE sales (n BIGINT)")
    for number in range(20):
        sql.execute(f"""BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO sales SELECT count(*) FROM seats;
                        INSERT INTO seats VALUES ({number}); COMMIT""")
    assert value(sql, "SELECT sum(n) FROM sales") == sum(range(20))


def test_a_session_reads_partitions_that_were_added_since_its_last_read(node, sql):
    sql.execute("CREATE TABLE widened (n INT)")
    sql.execute("INSERT INTO widened VALUES (1)")
    assert value(sql, "SELECT sum(n) FROM widened") == 1
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    admin.create_partitions([NewPartitions("widened", 2)])["widened"].result(PATIENCE_S)
    producer = Producer({"bootstrap.servers": node.bootstrap})
    producer.produce("widened", b'{"n": 2}', partition=1)
    assert producer.flush(PATIENCE_S) == 0
    assert value(sql, "SELECT sum(n) FROM widened") == 3
