"""Tiered storage together with DDL, the other readers of a topic, and an operator's mistakes."""

import shutil

import confluent_kafka as kafka
import pytest
from dlog_command import dlog
from node import Node
from sql_clients import connect
from tiering import (
    create_tiered, remote_segments, tier_settings, tier_status, wait_until_remote_only, wait_until_uploaded,
)
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full

TIERED = """"remote.storage.enable" = 'true', "local.retention.ms" = '1', "segment.ms" = '100', partitions = 1"""


def run(node, statement: str) -> list[tuple]:
    with connect(node) as sql:
        cursor = sql.execute(statement)
        return cursor.fetchall() if cursor.description else []


def fill_remotely(node, count: int) -> None:
    run(node, f"CREATE TABLE t (id INTEGER, word TEXT) WITH ({TIERED})")
    # A bulk load would get its column files at once.
    for first in range(0, count, 100_000):
        run(node, f"INSERT INTO t SELECT i, 'w' || i % 2 FROM range({first}, {min(first + 100_000, count)}) AS r(i)")
    wait_until_remote_only(node, "t", count)


def test_ddl_applies_to_remote_records(node):
    fill_remotely(node, 100)
    run(node, "ALTER TABLE t RENAME COLUMN word TO name")
    run(node, "ALTER TABLE t ADD COLUMN extra INTEGER")
    run(node, "ALTER TABLE t ALTER COLUMN id TYPE BIGINT")
    run(node, "ALTER TABLE t RENAME TO u")
    sums = "SELECT count(*), sum(id), count(name), sum(extra) FROM u"
    assert run(node, sums) == [(100, 4950, 100, None)]
    with pytest.raises(Exception, match="(?i)unique|duplicate|compacted|primary key"):
        run(node, "ALTER TABLE u ADD UNIQUE (name)")
    with pytest.raises(Exception, match="(?i)violate"):
        run(node, "ALTER TABLE u ADD CHECK (id > 0)")
    dlog(node, "topic", "alter", "u", "--partitions", 2)
    dlog(node, "produce", "u", "--partition", 1, text='{"id": 50, "word": "x", "extra": 1}\n')
    wait_until_remote_only(node, "u")
    run(node, "DROP TABLE u")
    node.kill()
    node.start()
    run(node, "UNDROP TABLE u")
    assert run(node, sums) == [(101, 5000, 101, 1)]
    run(node, "TRUNCATE u")
    run(node, "INSERT INTO u VALUES (1, 'a', 2)")
    assert run(node, sums) == [(1, 1, 1, 2)]
    assert run(node, "SELECT count(*) FROM u") == [(1,)]


def test_views_triggers_and_column_files_begin_with_the_remote_history(node):
    fill_remotely(node, 130_000)
    node.kill()
    node.start()
    run(node, "CREATE MATERIALIZED VIEW sums AS SELECT word, count(*) AS n FROM t GROUP BY word")
    eventually(lambda: run(node, "SELECT * FROM sums ORDER BY 1"), equals=[("w0", 65_000), ("w1", 65_000)])
    dlog(node, "topic", "create", "copied", "-p", 1)
    dlog(node, "trigger", "create", "copier", "--from", "t", "--to", "copied", "--from-beginning",
         "--if", "value.id < 1000")
    eventually(lambda: run(node, "SELECT count(*) FROM copied"), equals=[(1000,)])
    run(node, "CREATE INDEX ON t (id)")
    dlog(node, "topic", "alter", "t", "-c", "columns=always")
    query = "SELECT word FROM t WHERE id = 777"
    eventually(lambda: str(run(node, f"EXPLAIN ANALYZE {query}")), until=lambda plan: "Sorted copies" in plan)
    assert "Records: 0" in str(run(node, "EXPLAIN ANALYZE SELECT count(DISTINCT word) FROM t"))
    assert run(node, query) == [("w1",)]


def test_an_open_transaction_holds_back_only_its_own_and_later_records(node):
    create_tiered(node, "t")
    dlog(node, "produce", "t", text="before\n")
    producer = kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "long",
                               "transaction.timeout.ms": 900_000})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    producer.produce("t", "aborted")
    assert producer.flush(PATIENCE_S) == 0
    dlog(node, "produce", "t", text="after\n")
    assert wait_until_remote_only(node, "t", 0)["partitions"][0]["uploaded_end_offset"] <= 1
    producer.abort_transaction(PATIENCE_S)
    wait_until_remote_only(node, "t", 4)
    assert dlog(node, "consume", "t", "--isolation", "read_committed") == "before\nafter\n"


@pytest.mark.parametrize("mistake", ["no store", "another store"])
def test_a_node_with_the_wrong_store_loses_nothing(tmp_path, node, mistake):
    fill_remotely(node, 100)
    right = node.settings
    assert node.stop() == 0
    node.settings = {} if mistake == "no store" else tier_settings(tmp_path / "other")
    node.start()
    run(node, "INSERT INTO t SELECT i, 'w' FROM range(100, 200) AS r(i)")
    eventually(lambda: tier_status(node, "t").get("error"), "the status reports the mistake")
    assert node.stop() == 0
    node.settings = right
    node.start()
    assert run(node, "SELECT count(*), sum(id) FROM t") == [(200, 19900)]
    wait_until_remote_only(node, "t", 200)


def manifests(store) -> set:
    return {path for path in store.glob("*/*/0/manifests/*") if "~" not in path.name}


def test_a_list_that_is_behind_the_store_never_catches_up(tmp_path, store):
    settings = tier_settings(store, {"tier-orphan-age-ms": "100"})
    with Node(tmp_path / "node", settings) as node:
        create_tiered(node, "t")
        dlog(node, "produce", "t", text="0\n")
        wait_until_remote_only(node, "t", 1)
        assert node.stop() == 0
        shutil.copytree(node.data, tmp_path / "clone" / node.data.name, ignore=shutil.ignore_patterns("*.sock"))
        node.start()
        for number in (1, 2):
            known = manifests(store)
            dlog(node, "produce", "t", text=f"{number}\n")
            wait_until_remote_only(node, "t", number + 1)
            eventually(lambda: manifests(store) - known, "the manifest follows")
    before = remote_segments(store)
    with Node(tmp_path / "clone", settings) as clone:
        dlog(clone, "produce", "t", text="other\n")
        eventually(lambda: "copy of this cluster" in (tier_status(clone, "t").get("error") or ""), "the clone notices")
        assert remote_segments(store) == before


def test_a_changed_object_of_the_same_size_does_not_replace_the_local_records(node, store):
    create_tiered(node, "t", config={"local.retention.ms": "-2"})
    dlog(node, "produce", "t", text="intact\n")
    wait_until_uploaded(node, "t", 1)
    [segment] = remote_segments(store)
    segment.write_bytes(segment.read_bytes().replace(b"intact", b"broken"))
    # The next upload waits for tier.segment.ms, so the first one is then old enough to be verified.
    dlog(node, "produce", "t", text="later\n")
    wait_until_uploaded(node, "t", 2)
    dlog(node, "topic", "alter", "t", "-c", "local.retention.ms=1")
    eventually(lambda: segment.name in node.log, "the node names the object")
    assert dlog(node, "consume", "t") == "intact\nlater\n"
