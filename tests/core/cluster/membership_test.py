"""Nodes that come to a running cluster: new ones, and members whose disk is gone. Clients go on meanwhile."""

import json
import shutil
import subprocess
import threading
import time

import confluent_kafka
import confluent_kafka.admin
import pytest
from dlog_command import dlog_at
from drivers import console
from node import BINARY, Node, NodeCluster
from waiting import PATIENCE_S, eventually

PARTITIONS = 6


class Writer:
    """Writes numbers from 0 on until `end`, which says how many were acknowledged."""

    def __init__(self, nodes: NodeCluster, topic: str):
        self.nodes, self.topic, self.count, self.is_done = nodes, topic, 0, False
        self.acknowledged = 0
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self) -> None:
        settings = {"bootstrap.servers": self.nodes.bootstrap, "enable.idempotence": True}
        producer = confluent_kafka.Producer(settings)
        while not self.is_done:
            producer.produce(self.topic, str(self.count), on_delivery=self.delivered)
            self.count += 1
            producer.poll(0.001)
        assert producer.flush(PATIENCE_S) == 0

    def delivered(self, error, _) -> None:
        assert error is None
        self.acknowledged += 1

    def await_more(self, records: int = 500) -> None:
        """Until so many more than now are acknowledged."""
        wanted = self.acknowledged + records
        eventually(lambda: self.acknowledged >= wanted, "more records are acknowledged")

    def end(self) -> int:
        self.is_done = True
        self.thread.join(PATIENCE_S)
        return self.count


def read(bootstrap: str, topic: str, count: int) -> list[int]:
    consumer = confluent_kafka.Consumer({"bootstrap.servers": bootstrap, "group.id": "reader"})
    consumer.assign([confluent_kafka.TopicPartition(topic, number, 0) for number in range(PARTITIONS)])
    values: list[int] = []
    end = time.monotonic() + PATIENCE_S
    while len(values) < count and time.monotonic() < end:
        values += [int(message.value()) for message in consumer.consume(1000, 1) if message.error() is None]
    consumer.close()
    return sorted(values)


def dlog(nodes: NodeCluster, *words: str) -> str:
    return dlog_at(nodes.nodes[1].bootstrap, *words)


def lacking(nodes: NodeCluster) -> int:
    return json.loads(dlog(nodes, "cluster", "status", "--json"))["under_replicated"]


def await_health(nodes: NodeCluster) -> None:
    dlog(nodes, "cluster", "status", "--wait")


def waiting_for_health(nodes: NodeCluster) -> subprocess.Popen:
    command = ["timeout", "120", BINARY, "cluster", "status", "--wait", "--bootstrap", nodes.nodes[1].bootstrap]
    return subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def test_health_is_waited_for_before_the_others_miss_a_node(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as nodes:
        dlog(nodes, "topic", "create", "orders", "--partitions", str(PARTITIONS))
        await_health(nodes)
        for number, end in [(2, Node.stop), (3, Node.kill), (2, Node.stop)]:
            end(nodes.nodes[number])
            with waiting_for_health(nodes) as health:
                assert health.stderr.readline().startswith("waiting for ")
                nodes.nodes[number].start()
                assert "under replicated=0  without leader=0" in health.communicate()[0]
                assert health.returncode == 0


def test_a_node_with_an_empty_disk_gets_everything_again(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as nodes:
        dlog(nodes, "topic", "create", "orders", "--partitions", str(PARTITIONS))
        writer = Writer(nodes, "orders")
        writer.await_more()
        nodes.nodes[2].kill()
        shutil.rmtree(nodes.nodes[2].data)
        eventually(lambda: lacking(nodes) == PARTITIONS, "the node is missed")
        with waiting_for_health(nodes) as health:
            assert health.stderr.readline() == f"waiting for {PARTITIONS} partitions\n"
            assert health.poll() is None
            nodes.nodes[2].start()
            has_all = "rebuilt all replicas in the new data directory"
            eventually(lambda: has_all in nodes.nodes[2].log, has_all)
            # What it saw, not what is true a moment later: on a busy machine a replica may fall behind again.
            assert "under replicated=0  without leader=0" in health.communicate()[0]
            assert health.returncode == 0
        # What it had acknowledged before is there without the node that it came from.
        nodes.nodes[3].kill()
        writer.await_more()
        count = writer.end()
        assert read(nodes.bootstrap, "orders", count) == list(range(count))


@pytest.mark.full
def test_kafkas_tool_moves_a_partition_at_a_limited_speed(tmp_path):
    with NodeCluster(tmp_path, 4) as nodes:
        dlog(nodes, "topic", "create", "moved", "--replication-factor", "2")
        plan = tmp_path / "plan.json"
        moves = [{"topic": "moved", "partition": 0, "replicas": [4, 3]}]
        plan.write_text(json.dumps({"version": 1, "partitions": moves}))
        tool = ["reassign.ReassignPartitionsCommand", "--bootstrap-server", nodes.nodes[1].bootstrap]
        tool += ["--reassignment-json-file", str(plan)]
        assert "Successfully started" in console(*tool, "--execute", "--throttle", "1000000")
        rate = "leader.replication.throttled.rate"
        eventually(lambda: any(rate in dlog(nodes, "config", "get", "--broker", str(node)) for node in nodes.nodes))
        said = eventually(lambda: console(*tool, "--verify"), until=lambda output: "moved-0 is completed" in output)
        assert "Clearing broker-level throttles" in said
        (topic,) = json.loads(dlog(nodes, "topic", "describe", "moved", "--json"))
        assert sorted(topic["partitions"][0]["replicas"]) == [3, 4]


def test_a_node_takes_the_place_of_another(tmp_path):
    with NodeCluster(tmp_path) as nodes:
        dlog(nodes, "topic", "create", "orders", "--partitions", str(PARTITIONS))
        writer = Writer(nodes, "orders")
        nodes.add(4)
        assert dlog(nodes, "cluster", "add", "4") == "added 4\n"
        await_health(nodes)
        status = json.loads(dlog(nodes, "cluster", "status", "--json"))
        replicas = {node["node"]: node["replicas"] for node in status["nodes"]}
        assert abs(replicas[4] - sum(replicas.values()) / 4) < 2, replicas
        dlog(nodes, "cluster", "drain", "3")
        await_health(nodes)
        assert nodes.nodes[3].stop() == 0
        dlog(nodes, "cluster", "remove", "3")
        eventually(
            lambda: [node["node"] for node in json.loads(dlog(nodes, "cluster", "status", "--json"))["nodes"]],
            "node 3 is removed",
            equals=[1, 2, 4],
        )
        count = writer.end()
        assert read(nodes.bootstrap, "orders", count) == list(range(count))
