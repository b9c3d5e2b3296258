"""A standalone node grows into a cluster with its data directory, as docs/install.md describes."""

import contextlib
import json
import shutil

import confluent_kafka
from backup_test import dlog, records, rows
from node import Node, free_port
from waiting import PATIENCE_S, eventually

TOPICS = {"plain": "retention.ms=-1", "proven": "verification=true", "private": "encryption=per-key"}
SETTINGS = {"cores": "1", "group-initial-rebalance-delay-ms": "0"}


def status(node: Node) -> dict:
    return json.loads(dlog(node, "cluster", "status", "--wait", "--json"))


def epoch_of_new_record(node: Node, topic: str) -> int:
    dlog(node, "produce", topic, text="first\n")
    consumer = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": "epochs"})
    with contextlib.closing(consumer):
        consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
        return consumer.poll(PATIENCE_S).leader_epoch()


def test_a_grown_cluster_survives_the_loss_of_the_original_disk(tmp_path):
    with contextlib.ExitStack() as nodes:
        first = nodes.enter_context(Node(tmp_path / "1", SETTINGS))
        dlog(first, "topic", "create", "idle", "busy", "--partitions", 1)
        for topic, setting in TOPICS.items():
            dlog(first, "topic", "create", topic, "--partitions", 1, "-c", setting)
        for _ in range(3):
            for topic in TOPICS:
                dlog(first, "produce", topic, "-K", ":", text="ann:1\nbob:2\n")
            first.stop()
            first.start()
        dlog(first, "topic", "erase", "proven", "--before", 3)
        dlog(first, "group", "reset", "billing", "--topic", "plain", "--to", "end")
        rows(first, "CREATE TABLE users (id INT PRIMARY KEY, mail TEXT UNIQUE) WITH (partitions = 3)")
        rows(first, "INSERT INTO users SELECT i, i::TEXT FROM range(90) t(i)")
        before = [records(first, topic) for topic in TOPICS]
        cluster_id, epoch = status(first)["cluster"], epoch_of_new_record(first, "busy")
        assert "add nodes" in dlog(first, "topic", "alter", "plain", "--replicas", 3, code=1)

        first.stop()
        first.settings = SETTINGS | {"cluster-nodes": ",".join(f"{i}=127.0.0.1:{free_port()}" for i in (1, 2, 3))}
        first.start(0)
        second, third = (
            nodes.enter_context(Node(tmp_path / i, first.settings | {"node-id": i}, waits=False)) for i in "23"
        )
        for node in first, second, third:
            node.wait_until_ready()
            eventually(node.known_broker_count, "the node knows all nodes", equals=3)
        assert epoch_of_new_record(first, "idle") > epoch
        assert "with a single replica" in dlog(first, "cluster", "status", "--wait")
        assert "altered __consumer_offsets" in dlog(first, "topic", "alter", "--all", "--replicas", 3)
        assert "only adds" in dlog(first, "topic", "alter", "plain", "--replicas", 2, code=1)
        grown = status(first)
        assert (grown["cluster"], grown["single_replica"]) == (cluster_id, 0)

        eventually(lambda: any(second.data.glob("keyrings/*")), "the keyring is replicated")
        first.kill()
        shutil.rmtree(first.data)
        first.start()
        status(second)
        assert [records(second, topic) for topic in TOPICS] == before
        rows(second, "INSERT INTO users VALUES (90, 'new')")
        assert rows(second, "SELECT count(*) FROM users").split()[1] == "91"
        dlog(second, "produce", "plain", text="later\n")
        assert dlog(second, "consume", "plain", "--group", "billing", "-n", 1) == "later\n"
        dlog(second, "prove", "proven:0@4", "--output", tmp_path / "receipt")
        dlog(None, "verify", tmp_path / "receipt")
