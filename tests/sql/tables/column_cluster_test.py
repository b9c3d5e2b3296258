"""Column files in a cluster: the leader makes them although nobody runs SQL, and the other nodes get copies."""

import json
import os
import re
import signal

import confluent_kafka
import psycopg
import pytest
from dlog_command import dlog
from node import Node, NodeCluster
from sql_clients import connect
from waiting import PATIENCE_S, eventually

SETTINGS = {"sql-columns-cpu-percent": "100", "log-retention-check-interval-ms": "200"}
GROUP = 125_000  # More than a row group, so they get a file at once.
FILE = re.compile(r"[0-9a-f]{32}\.0\.(\d+)-(\d+)\.\d+\.[0-9a-f]{8}\.[0-9a-f]{8}\.parquet")


def create(node: Node, *settings: str) -> None:
    configs = [word for setting in ("schema=n BIGINT", *settings) for word in ("--config", setting)]
    dlog(node, "topic", "create", "events", "--partitions", "1", *configs)


def describe(node: Node) -> dict:
    return json.loads(dlog(node, "topic", "describe", "events", "--json"))[0]


def produce(bootstrap: str, first: int, end: int) -> None:
    """In one transaction, so that no file is begun before all records are there. Its marker takes an offset too."""
    settings = {"transactional.id": "test", "queue.buffering.max.messages": end, "log_level": 0}
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, **settings})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    for n in range(first, end):
        producer.produce("events", b'{"n":%d}' % n)
    producer.commit_transaction(PATIENCE_S)


def names(node: Node) -> list[str]:
    folder = node.data / "sql-columns"
    return sorted(os.listdir(folder)) if folder.exists() else []


def files(node: Node) -> list[str]:
    return [name for name in names(node) if FILE.fullmatch(name)]


def covered(node: Node) -> int:
    return sum(int(found[2]) - int(found[1]) for found in map(FILE.fullmatch, files(node)))


def made(node: Node) -> float:
    return node.metric("dlog_sql_column_rows_made_total")


def check_sum(node: Node, end: int) -> None:
    with connect(node) as connection:
        assert connection.execute("SELECT count(n), sum(n) FROM events").fetchone() == (end, end * (end - 1) // 2)


@pytest.mark.full
def test_the_leader_makes_files_the_others_copy_them_and_a_new_leader_goes_on(tmp_path):
    with NodeCluster(tmp_path, 3, SETTINGS) as cluster:
        nodes = list(cluster.nodes.values())
        create(nodes[0], "columns=always")
        produce(cluster.bootstrap, 0, GROUP)
        eventually(lambda: all(covered(node) > GROUP for node in nodes), "all nodes have a file")
        eventually(lambda: all(node.metric("dlog_sql_column_files") == 1 for node in nodes), "the metrics show it")
        described = describe(nodes[0])
        leader = cluster.nodes[described["partitions"][0]["leader"]]
        others = [node for node in nodes if node is not leader]
        size = (leader.data / "sql-columns" / files(leader)[0]).stat().st_size
        assert described["column_files"] == {"count": 1, "bytes": size, "offsets": GROUP + 1}
        assert [made(node) for node in (leader, *others)] == [GROUP, 0, 0]
        for node in others:
            assert files(node) == files(leader)
            assert node.metric("dlog_sql_column_files_copied_total") == 1

        leader.kill()
        produce(",".join(node.bootstrap for node in others), GROUP, 2 * GROUP)
        eventually(lambda: all(covered(node) > 2 * GROUP for node in others), "the others have the next file")
        eventually(lambda: all(node.metric("dlog_sql_column_files") == 2 for node in others), "the metrics show it")
        assert sorted(map(made, others)) == [0, GROUP]

        leader.start()
        eventually(lambda: leader.metric("dlog_sql_column_files"), "the old leader has it too", equals=2)
        assert files(leader) == files(others[0])
        assert made(leader) == 0
        for node in nodes:
            check_sum(node, 2 * GROUP)


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path, SETTINGS) as made_node:
        yield made_node


def test_an_engine_that_is_killed_while_it_makes_a_file_comes_back_and_makes_it(node):
    create(node)
    produce(node.bootstrap, 0, 3 * GROUP)
    assert node.engines == []
    dlog(node, "topic", "alter", "events", "--config", "columns=always")
    # A test that is held up may come too late, and then kills an engine that has finished.
    eventually(lambda: names(node), "the engine has begun a file")
    os.kill(node.engines[0], signal.SIGKILL)
    eventually(lambda: node.metric("dlog_sql_engines_lost_total"), "the node has noticed", equals=1)
    eventually(lambda: node.metric("dlog_sql_column_files"), "the next engine has the file", equals=1)
    assert covered(node) == 3 * GROUP + 1
    assert not [name for name in names(node) if FILE.match(name) and name.endswith("~")]
    check_sum(node, 3 * GROUP)

    # Without an engine, the node tells of the files and removes them.
    dlog(node, "topic", "alter", "events", "--config", "columns=auto")
    node.stop()
    node.start()
    assert f"for {3 * GROUP + 1} of {3 * GROUP + 1} offsets" in dlog(node, "topic", "describe", "events")
    dlog(node, "topic", "delete", "events")
    eventually(lambda: not names(node), "the files have gone")
    assert node.engines == []


def test_bytes_of_files_count_against_the_quota_for_fetching(node):
    create(node, "columns=always")
    produce(node.bootstrap, 0, GROUP)
    eventually(lambda: covered(node) > GROUP, "the file is there")
    with connect(node) as connection:
        question = "SELECT sum(n) FROM events"
        connection.execute(question)
        dlog(node, "quota", "set", "--client-id", "dlog-sql", "consumer_byte_rate=1")
        connection.execute("SET statement_timeout = 300")

        def is_throttled() -> bool:
            try:
                connection.execute(question)
            except psycopg.errors.QueryCanceled:
                return True
            return False

        eventually(is_throttled, "the engine has learned of the quota")
        assert node.metric("dlog_sql_engines_lost_total") == 0
