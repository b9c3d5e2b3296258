"""Column files on a real node: they are made, survive kills, and never change an answer."""

import json
import os
import pathlib
import random
import signal

import confluent_kafka
import confluent_kafka.admin
import psycopg
import pyarrow.parquet
import pytest
from node import Node
from waiting import eventually

SUMS = "SELECT count(*), sum(id), count(DISTINCT word), count(_error), max(_offset) FROM events"


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path, {"sql-columns-cpu-percent": "100"}) as started:
        yield started


def ask(node: Node, statement: str) -> list:
    with psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", dbname="dlog", autocommit=True) as sql:
        cursor = sql.execute(statement)
        return cursor.fetchall() if cursor.description else []


def files(node: Node, pattern: str = "*.parquet") -> list[pathlib.Path]:
    return sorted((node.data / "sql-columns").glob(pattern))


def reads_no_record(node: Node) -> bool:
    return "Records: 0" in str(ask(node, f"EXPLAIN ANALYZE {SUMS}"))


def fill(node: Node, count: int, settings: str = "") -> None:
    ask(node, f"CREATE STREAM events (id BIGINT, word VARCHAR) WITH (partitions = 1{settings})")
    # A bulk load would get its files at once, before the test has read or appended anything.
    for first in range(0, count, 120_000):
        end = min(first + 120_000, count)
        ask(node, f"INSERT INTO events SELECT i, 'w' || i % 100 FROM range({first}, {end}) AS r(i)")


def test_a_topic_that_is_read_gets_files_without_aborted_records(node):
    fill(node, 130_000)
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "t"})
    producer.init_transactions()
    ends = {b'{"id":-1}': producer.abort_transaction, b'{"id":"x","more":1}': producer.commit_transaction}
    for value, end in ends.items():
        producer.begin_transaction()
        producer.produce("events", value, headers={"from": "test"})
        producer.flush()
        end()
    eventually(lambda: ask(node, "SELECT count(*) FROM events"), "the commit is seen", equals=[(130_001,)])
    # This transaction stays open, so no file may have its record.
    producer.begin_transaction()
    producer.produce("events", b'{"id":-2}')
    producer.flush()
    wanted = ask(node, SUMS)
    eventually(lambda: reads_no_record(node), "files for all records")
    assert ask(node, SUMS) == wanted
    last = pyarrow.parquet.read_table(files(node)).sort_by("_offset").slice(130_000).to_pylist()
    assert [(row["id"], json.loads(row["_rest"]), row["_headers"]) for row in last] == [
        (None, {"id": "x", "more": 1}, [("from", "test")])
    ]
    ask(node, "DROP TABLE events")
    eventually(lambda: not files(node), "the files go with their topic")


@pytest.mark.full
def test_kills_while_files_are_made_change_no_answer(node):
    fill(node, 400_000, ", columns = 'always', \"clustering.columns\" = 'word'")
    ask(node, "CREATE INDEX ON events (id)")
    wanted = ask(node, SUMS)
    chance = random.Random(1)
    for victim in ("engine", "node", "engine", "node"):
        eventually(lambda: files(node, "*~") or files(node, "*.sorted"), "a file is being made, or all are")
        if victim == "engine":
            os.kill(engine := node.engines[0], signal.SIGKILL)
            eventually(lambda: engine not in node.engines, "the engine has ended")
        else:
            node.kill()
            node.start()
        if found := files(node):
            chance.choice(found).unlink(missing_ok=True)
        assert ask(node, SUMS) == wanted
    lookup = "SELECT _value FROM events WHERE id = 4711"
    eventually(lambda: "Sorted copies" in str(ask(node, f"EXPLAIN ANALYZE {lookup}")), "a sorted copy")
    assert ask(node, lookup) == [('{"id":4711,"word":"w11"}',)]
    assert ask(node, SUMS) == wanted


def test_a_crash_of_the_column_builder_ends_no_session(node):
    fill(node, 130_000)
    assert node.column_builders == []
    with psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", autocommit=True) as session:
        session.execute("CREATE INDEX ON events (id)")
        eventually(lambda: node.column_builders, "the builder has started")
        os.kill(node.column_builders[0], signal.SIGKILL)
        eventually(lambda: files(node, "*.sorted"), "the next builder has done the jobs")
        assert session.execute("SELECT word FROM events WHERE id = 4711").fetchall() == [("w11",)]
    assert node.metric("dlog_sql_engines_lost_total") == 0


@pytest.mark.full
def test_records_that_are_deleted_leave_the_files(node):
    fill(node, 130_000, ", columns = 'always'")
    eventually(lambda: reads_no_record(node), "files for all records")
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
    for deleted in admin.delete_records([confluent_kafka.TopicPartition("events", 0, 100_000)]).values():
        deleted.result()
    assert ask(node, "SELECT min(_offset), count(id) > 0 FROM events") == [(100_000, True)]
    eventually(
        lambda: [file.name.split(".")[2].split("-")[0] for file in files(node)], "a shorter file", equals=["100000"]
    )
