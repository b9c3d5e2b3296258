"""Clusters from `--cluster-nodes 1,2,3`, and read quorums. snapshots/read_quorum_test.cc has the simulated tests."""

import contextlib
import json
import os
import subprocess

import messages
import psycopg
import pytest
import wire
from dlog_command import dlog
from networks import SeparateCluster
from node import BINARY, NodeCluster, node_environment
from sql_clients import connect
from waiting import PATIENCE_S, eventually

REPLICA_NOT_AVAILABLE = 9
needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="root is required to create network namespaces")


def leader_of(node, topic: str) -> int:
    return json.loads(dlog(node, "topic", "describe", topic, "--json"))[0]["partitions"][0]["leader"]


def fetch(node, topic: str) -> list[bytes] | int:
    """Returns the values of partition 0 on this node, be it a leader or a follower, or else the error code."""
    partition = {"Partition": 0, "FetchOffset": 0, "PartitionMaxBytes": 1 << 20}
    with messages.Client(node.bootstrap) as client:
        response = client.ask("Fetch", 12, Topics=[{"Topic": topic, "Partitions": [partition]}])
    (result,) = response["Responses"][0]["Partitions"]
    return result["ErrorCode"] or [record.value for record in wire.decode_batches(result["Records"])]


@needs_root
@pytest.mark.full
def test_three_nodes_form_a_cluster_from_their_ids_alone(tmp_path):
    """The nodes use fixed ports, so they get a network namespace."""
    with contextlib.ExitStack() as stack:

        def start(command: list, **options) -> subprocess.Popen:
            process = stack.enter_context(subprocess.Popen(command, cwd=tmp_path, env=node_environment(), **options))
            stack.callback(process.kill)
            return process

        script = "ip link set lo up && echo up && exec cat"
        network = start(["unshare", "--net", "sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert network.stdout.readline() == b"up\n"
        inside = ["nsenter", f"--net=/proc/{network.pid}/ns/net"]
        for n in "123":
            start([*inside, BINARY, "--node-id", n, "--data-dir", f"./data{n}", "--cluster-nodes", "1,2,3"])

        def run(*words: str) -> str:
            return subprocess.run([*inside, *words], capture_output=True, text=True, timeout=PATIENCE_S).stdout

        eventually(lambda: run(BINARY, "cluster", "status").count(" up "), "three nodes are up", equals=3)
        assert run(BINARY, "topic", "create", "orders", "--config", "read.quorum=3") == "created orders\n"
        ports = {int(line.split()[3].rpartition(":")[2]) for line in run("ss", "-Hltn").splitlines()}
        assert ports == {first + n for first in (9092, 9192, 9392, 9644) for n in range(3)}


def test_sql_and_consumers_need_the_read_quorum_although_the_leader_has_its_lease(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        dlog(cluster.nodes[1], "sql", "-c", "CREATE TABLE stock (id INTEGER PRIMARY KEY, count INTEGER)")
        number = leader_of(cluster.nodes[1], "stock")
        leader, follower = cluster.nodes[number], cluster.nodes[number % 3 + 1]
        with connect(leader, autocommit=True) as sql:
            sql.execute("INSERT INTO stock VALUES (1, 5)")

            def count() -> int:
                return sql.execute("SELECT count FROM stock WHERE id = 1").fetchone()[0]

            # These statements take the end offset from shared memory, which the setting must then prevent.
            assert [count() for _ in range(5)] == [5] * 5
            assert leader.metric("dlog_quorum_reads_total") == 0
            dlog(leader, "config", "set", "--topic", "stock", "read.quorum=3")
            eventually(lambda: count() and leader.metric("dlog_quorum_reads_total"), "the setting has arrived")
            before = leader.metric("dlog_quorum_reads_total")
            assert [count() for _ in range(5)] == [5] * 5
            assert leader.metric("dlog_quorum_reads_total") >= before + 5
            assert len(eventually(lambda: fetch(follower, "stock"), until=lambda got: isinstance(got, list))) == 1

            follower.kill()
            assert fetch(leader, "stock") == REPLICA_NOT_AVAILABLE
            sql.execute("SET statement_timeout = 500")
            with pytest.raises(psycopg.OperationalError):
                count()


@needs_root
@pytest.mark.full
def test_an_isolated_follower_serves_stale_records_unless_the_quorums_overlap(tmp_path):
    with SeparateCluster(tmp_path, settings={"failure-detection-ms": "1000"}) as cluster:
        first = cluster.nodes[1]
        for topic, quorum in ("one", 1), ("two", 2):
            dlog(first, "topic", "create", topic, "--config", f"read.quorum={quorum}")
            dlog(first, "produce", topic, text="old\n")
        (number, *_) = set(cluster.nodes) - {leader_of(first, "one"), leader_of(first, "two")}
        isolated, other = cluster.nodes[number], cluster.nodes[number % 3 + 1]
        for topic in "one", "two":
            eventually(lambda topic=topic: fetch(isolated, topic), equals=[b"old"])
        cluster.cut(number)
        for topic in "one", "two":
            dlog(other, "produce", topic, text="new\n")
        assert fetch(isolated, "one") == [b"old"]
        assert fetch(isolated, "two") == REPLICA_NOT_AVAILABLE
        assert dlog(other, "consume", "two") == "old\nnew\n"
        cluster.join(number)
        served = eventually(lambda: fetch(isolated, "two"), until=lambda got: isinstance(got, list))
        assert served == [b"old", b"new"]
