"""A standalone node grows into a cluster with its data directory, as docs/guides/cluster/clusters.md describes."""

import contextlib

import confluent_kafka
import pytest
from backup_test import dlog, records, rows
from node import Node, free_port
from replicas_test import status
from waiting import PATIENCE_S, eventually

TOPICS = {"plain": "retention.ms=-1", "proven": "verification=true", "private": "encryption=per-key"}
SETTINGS = {"cores": "1", "group-initial-rebalance-delay-ms": "0"}


def begin_transaction(node: Node, name: str, value: str) -> confluent_kafka.Producer:
    settings = {"bootstrap.servers": node.bootstrap, "transactional.id": name, "transaction.timeout.ms": 600_000}
    producer = confluent_kafka.Producer(settings)
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    producer.produce("payments", value)
    assert producer.flush(PATIENCE_S) == 0
    return producer


def fill(node: Node) -> None:
    dlog(node, "topic", "create", "payments", "--partitions", 1)
    for topic, setting in TOPICS.items():
        dlog(node, "topic", "create", topic, "--partitions", 1, "-c", setting)
    for _ in range(3):
        for topic in TOPICS:
            dlog(node, "produce", topic, "-K", ":", text="ann:1\nbob:2\n")
        node.stop()
        node.start()
    dlog(node, "topic", "erase", "proven", "--before", 3)
    dlog(node, "group", "reset", "billing", "--topic", "plain", "--to", "end")
    dlog(node, "user", "add", "ann", "--password-file", "-", text="sesame\n")
    rows(node, "CREATE TABLE users (id INT PRIMARY KEY, mail TEXT UNIQUE) WITH (partitions = 3)")
    rows(node, "INSERT INTO users SELECT i, i::TEXT FROM range(90) t(i)")
    begin_transaction(node, "till", "committed").commit_transaction(PATIENCE_S)
    begin_transaction(node, "till", "aborted").abort_transaction(PATIENCE_S)


@pytest.mark.full
def test_a_grown_cluster_serves_everything_without_the_original_node(tmp_path):
    with contextlib.ExitStack() as nodes:
        first = nodes.enter_context(Node(tmp_path / "1", SETTINGS))
        fill(first)
        before = [records(first, topic) for topic in TOPICS]
        cluster_id = status(first)["cluster"]
        spanning = begin_transaction(first, "spanning", "spanning")

        first.settings = SETTINGS | {"cluster-nodes": ",".join(f"{i}=127.0.0.1:{free_port()}" for i in (1, 2, 3))}
        second, third = (
            nodes.enter_context(Node(tmp_path / i, first.settings | {"node-id": i}, waits=False)) for i in "23"
        )
        first.stop()
        first.start()
        for node in first, second, third:
            node.wait_until_ready()
            eventually(node.known_broker_count, "the node knows all nodes", equals=3)
            assert any(node.data.glob("keyrings/*"))
        dlog(first, "topic", "create", "new")
        assert "with a single replica" in dlog(first, "cluster", "status", "--wait")
        assert "altered __consumer_offsets" in dlog(first, "topic", "alter", "--all", "--replicas", 3)
        grown = status(first)
        assert (grown["cluster"], grown["single_replica"]) == (cluster_id, 0)
        assert "cannot hash new records" not in second.log + third.log
        spanning.list_topics(timeout=PATIENCE_S)

        first.kill()
        assert [records(second, topic) for topic in TOPICS] == before
        spanning.commit_transaction(PATIENCE_S)
        begin_transaction(second, "till", "later").commit_transaction(PATIENCE_S)
        eventually(
            lambda: dlog(second, "consume", "payments", "--isolation", "read_committed").split(),
            "the transactions have ended",
            equals=["committed", "spanning", "later"],
        )
        rows(second, "INSERT INTO users VALUES (90, 'new')")
        assert "duplicate" in dlog(third, "sql", "-c", "INSERT INTO users VALUES (91, '7')", code=1).lower()
        assert rows(third, "SELECT count(*) FROM users").split()[1] == "91"
        for topic in "plain", "new":
            dlog(second, "produce", topic, text="later\n")
        assert dlog(second, "consume", "plain", "--group", "billing", "-n", 1) == "later\n"
        assert "ann" in dlog(third, "user", "list")
        dlog(second, "prove", "proven:0@4", "--output", tmp_path / "receipt")
        dlog(None, "verify", tmp_path / "receipt")
