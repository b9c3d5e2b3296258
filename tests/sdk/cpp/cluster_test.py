"""DLog's C++ client and `dlog top` with partitions that are added, and with a Kafka cluster of three nodes whose
leaders move: requests go to the right node, and nothing is lost or written twice."""

import json
import os
import pathlib
import re
import signal
import socket
import subprocess

import confluent_kafka
import confluent_kafka.admin
import pytest
from apache_kafka import KafkaCluster
from brokers import start_broker
from cpp_client_test import PROTOCOLS, client, look, member, prefix  # noqa: F401
from drivers import run
from members import Member, wait_for
from node import BINARY, NodeCluster, free_port, node_environment
from selection import one_by_default
from waiting import PATIENCE_S, eventually

AGE = "metadata.max.age.ms=300"
PARTITIONS = 6


def administer(broker, method: str, *arguments):
    """What the only future that the method returns comes to."""
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": broker.bootstrap})
    asked = getattr(admin, method)(*arguments)
    return (next(iter(asked.values())) if isinstance(asked, dict) else asked).result(PATIENCE_S)


def create(broker, topic: str, partitions: int, replicas: int) -> None:
    try:
        administer(broker, "create_topics", [confluent_kafka.admin.NewTopic(topic, partitions, replicas)])
    except confluent_kafka.KafkaException as error:
        # The name is nobody else's: librdkafka asked twice because the first answer was slow.
        if error.args[0].code() != confluent_kafka.KafkaError.TOPIC_ALREADY_EXISTS:
            raise


class Flow:
    """A producer that goes on until `end`, which says how many records it has delivered."""

    def __init__(self, client, broker, topic: str, *more: str):  # noqa: F811
        self.process = subprocess.Popen(
            [*client.command(), "flow", broker.bootstrap, topic, *more],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        )

    def end(self) -> int:
        printed, errors = self.process.communicate(timeout=PATIENCE_S)
        assert self.process.returncode == 0, errors
        return int(printed)

    def __enter__(self) -> "Flow":
        return self

    def __exit__(self, *_) -> None:
        self.process.kill()
        self.process.wait()


def more_of_all(one: Member, partitions: int, records: int = 20):
    """Whether so many more records than now have come of every partition."""
    before = len(one.rows)

    def have_come() -> bool:
        new = [partition for partition, *_ in one.rows[before:]]
        return all(new.count(number) >= records for number in range(partitions))

    return have_come


def check_log(client, broker, topic: str, count: int) -> None:  # noqa: F811
    """Every record is there once."""
    read = run([*client.command(), "since", broker.bootstrap, topic, "0", str(count)]).split()
    assert sorted(read[2::3]) == sorted(f"k{i}" for i in range(count))
    ends = [confluent_kafka.TopicPartition(topic, number) for number in range(PARTITIONS)]
    consumer = confluent_kafka.Consumer({"bootstrap.servers": broker.bootstrap, "group.id": "none"})
    assert sum(consumer.get_watermark_offsets(one, timeout=PATIENCE_S)[1] for one in ends) == count
    consumer.close()


@pytest.fixture(scope="module", params=one_by_default("dlog", ["dlog", "kafka"]))
def either(request, tmp_path_factory):
    with start_broker(request.param, tmp_path_factory.mktemp(request.param)) as running:
        yield running


@pytest.mark.parametrize("settings", PROTOCOLS, ids=["range", "cooperative", "consumer"])
def test_partitions_that_are_added_are_written_and_read(client, either, topic, settings):  # noqa: F811
    create(either, topic, 2, 1)
    words = [f"{name.replace('_', '.')}={value}" for name, value in settings.items()]
    command = [*client.command(), "group", either.bootstrap, topic, f"g-{topic}", *words, AGE]
    with Member(command) as one, Flow(client, either, topic, AGE) as flow:
        wait_for(more_of_all(one, 2), "records of both partitions", [one])
        administer(either, "create_partitions", [confluent_kafka.admin.NewPartitions(topic, PARTITIONS)])
        wait_for(lambda: one.assigned == set(range(PARTITIONS)), "the new partitions", [one])
        wait_for(more_of_all(one, PARTITIONS), "records of all partitions", [one])
        count = flow.end()
        written = sorted(f"v{i}" for i in range(count))
        wait_for(lambda: sorted(row[3] for row in one.rows) == written, "every record once", [one])
        one.leave()


def test_a_partition_that_was_just_added_can_be_written_to(client, either, topic):  # noqa: F811
    create(either, topic, 1, 1)
    run([*client.command(), "grown", either.bootstrap, topic, "4"])


@pytest.fixture(scope="module", params=one_by_default("dlog", ["dlog", "kafka"]))
def cluster(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("cluster")
    with KafkaCluster(folder) if request.param == "kafka" else NodeCluster(folder, steady_leaders=False) as running:
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": running.bootstrap})
        eventually(lambda: len(admin.list_topics(timeout=PATIENCE_S).brokers), "all nodes in the cluster", equals=3)
        yield running


def leaders(cluster, topic: str) -> list[int]:
    """-1 where there is none, or where the node that answers has not heard of the new partition yet."""
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    partitions = admin.list_topics(topic, timeout=PATIENCE_S).topics[topic].partitions
    return [partitions[number].leader if number in partitions else -1 for number in range(PARTITIONS)]


def test_leaders_are_followed_wherever_they_move(client, cluster, topic):  # noqa: F811
    create(cluster, topic, PARTITIONS, 3)
    admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    at_first: list[int] = []

    def have_begun() -> bool:
        # Another replica can win a partition's first election, and then transfers leadership to the preferred one.
        partitions = admin.list_topics(topic, timeout=PATIENCE_S).topics[topic].partitions
        preferred = [partitions[number].replicas[0] for number in sorted(partitions)]
        at_first[:] = leaders(cluster, topic)
        return set(at_first) == {1, 2, 3} and at_first == preferred

    eventually(have_begun, "a leader on each node")
    with member(client, cluster, topic) as one, Flow(client, cluster, topic) as flow:
        wait_for(more_of_all(one, PARTITIONS), "records of all partitions", [one])
        # The node is gone without a word.
        cluster.nodes[2].kill()
        wait_for(more_of_all(one, PARTITIONS), "records of all partitions without node 2", [one])
        eventually(lambda: leaders(cluster, topic), "node 2 leads nothing", until=lambda found: 2 not in found)
        # It comes back, and its partitions return to it while those that led them meanwhile are well: they answer
        # NOT_LEADER_OR_FOLLOWER from then on.
        cluster.nodes[2].start()
        moving = [confluent_kafka.TopicPartition(topic, number) for number in range(PARTITIONS)]

        def are_back() -> bool:
            administer(cluster, "elect_leaders", confluent_kafka.ElectionType.PREFERRED, moving)
            return leaders(cluster, topic) == at_first

        wait_for(are_back, "the leaders of the beginning", [one])
        wait_for(more_of_all(one, PARTITIONS), "records of all partitions from their first leaders", [one])
        count = flow.end()
        written = {f"v{i}" for i in range(count)}
        wait_for(lambda: {row[3] for row in one.rows} == written, "every record", [one])
        one.leave()
    check_log(client, cluster, topic, count)


def test_top_shows_the_nodes_of_a_cluster_and_what_each_leads(client, cluster, topic):  # noqa: F811
    create(cluster, topic, PARTITIONS, 3)
    client.produce(cluster, topic, "none", 100)

    def check_overview() -> None:
        seen = look(cluster)
        assert [node["id"] for node in seen["nodes"]] == [1, 2, 3]
        assert all(node["partitions_led"] >= 2 and node["size_bytes"] > 0 for node in seen["nodes"])
        mine = [one for one in seen["topics"] if one["name"] == topic]
        assert [(one["partitions"], one["records"], one["size_bytes"] > 0) for one in mine] == [(PARTITIONS, 100, True)]

    eventually(check_overview, "all partitions have their leaders", equals=None, ignoring=AssertionError)
    cluster.nodes[3].stop()
    # The others miss it when it has been silent for a while.
    eventually(lambda: [node["id"] for node in look(cluster)["nodes"]], "node 3 is gone", equals=[1, 2])
    eventually(lambda: [one["records"] for one in look(cluster)["topics"] if one["name"] == topic], equals=[100])


def test_a_consumer_reads_from_the_replica_in_its_rack(tmp_path):
    with NodeCluster(tmp_path) as nodes:
        create(nodes, "near", 1, 3)
        producer = confluent_kafka.Producer({"bootstrap.servers": nodes.bootstrap})
        for number in range(100):
            producer.produce("near", str(number))
        assert producer.flush(PATIENCE_S) == 0
        leader = eventually(lambda: leaders(nodes, "near")[0], "the leader is known", until=lambda found: found > 0)
        near = leader % 3 + 1

        def serving_nodes() -> list[int]:
            consumer = confluent_kafka.Consumer(
                {"bootstrap.servers": nodes.bootstrap, "group.id": "near", "client.rack": f"r{near}"}
            )
            before = {number: node.metric("dlog_fetch_bytes_total") for number, node in nodes.nodes.items()}
            consumer.assign([confluent_kafka.TopicPartition("near", 0, 0)])
            values = [int(message.value()) for message in consumer.consume(100, PATIENCE_S)]
            consumer.close()
            assert values == list(range(100))
            after = {number: node.metric("dlog_fetch_bytes_total") for number, node in nodes.nodes.items()}
            return [number for number in after if after[number] > before[number]]

        # The leader serves the fetch itself if the replica is not in sync yet, or takes over 100 ms to respond.
        eventually(serving_nodes, "only the replica in the rack serves the consumer", equals=[near])


def local_command(port: int, folder: pathlib.Path) -> list[str]:
    return [str(BINARY), "cluster", "local", "--port", str(port), "--data-dir", str(folder)]


# The Kafka, inter-node, PostgreSQL and HTTP ports of three nodes, relative to the first.
PORTS_OF_LOCAL = tuple(first + node for first in (0, 100, 300, 552) for node in range(3))


def test_one_command_runs_a_cluster_on_this_machine_and_stops_it_cleanly(tmp_path):
    port = free_port(beside=PORTS_OF_LOCAL)
    log = tmp_path / "log"
    command = local_command(port, tmp_path / "nodes")
    with log.open("w") as errors:
        local = subprocess.Popen(command, stderr=errors, start_new_session=True, env=node_environment())
    try:
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": f"127.0.0.1:{port}", "log_level": 0})
        eventually(lambda: len(admin.list_topics(timeout=PATIENCE_S).brokers), "three nodes", equals=3)
    finally:
        # As a terminal does at Ctrl-C.
        os.killpg(local.pid, signal.SIGINT)
        assert local.wait(PATIENCE_S) == 0, log.read_text()
    lines = log.read_text()
    assert lines.count("INFO  stopped\n") == 3, lines
    # On a busy machine a node may give up a greeting that takes long, and greet anew, or miss another for a while.
    of_slowness = re.compile("the connection broke|a node missed its heartbeats")
    assert [line for line in lines.split("\n") if "WARN" in line and not of_slowness.search(line)] == []


def test_a_cluster_on_this_machine_does_not_start_where_a_port_is_taken(tmp_path):
    port = free_port(beside=PORTS_OF_LOCAL)
    with socket.create_server(("127.0.0.1", port + 101)):
        tried = subprocess.run(
            local_command(port, tmp_path / "nodes"), capture_output=True, text=True, timeout=PATIENCE_S
        )
    assert tried.returncode == 1
    assert f"port {port + 101} is in use" in tried.stderr
    assert re.search(r"use a free port range: --port \d+\n", tried.stderr)
    assert not (tmp_path / "nodes").exists()


def states(cluster) -> dict[int, str]:
    status = run([str(BINARY), "cluster", "status", "-b", cluster.bootstrap, "--json"])
    return {node["node"]: node["state"] for node in json.loads(status)["nodes"]}


def test_status_tells_at_once_which_nodes_are_up(tmp_path):
    with NodeCluster(tmp_path) as nodes:
        create(nodes, "orders", 3, 3)
        assert states(nodes) == {1: "up", 2: "up", 3: "up"}
        nodes.nodes[2].kill()
        eventually(lambda: states(nodes), "node 2 is down", equals={1: "up", 2: "down", 3: "up"})
        nodes.nodes[2].start()
        eventually(lambda: states(nodes)[2], "node 2 is up", equals="up")
