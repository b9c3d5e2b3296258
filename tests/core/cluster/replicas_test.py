"""`dlog topic alter --replicas` raises the replication factor of existing topics."""

import json
import shutil

import pytest
from backup_test import dlog, records
from node import Node, NodeCluster
from waiting import eventually


def status(node: Node) -> dict:
    return json.loads(dlog(node, "cluster", "status", "--wait", "--json"))


def test_a_topic_survives_the_loss_of_a_disk_after_its_replication_is_raised(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        first, second = cluster.nodes[1], cluster.nodes[2]
        dlog(first, "topic", "create", "plain", "--partitions", 3, "--replication-factor", 1)
        dlog(first, "produce", "plain", "-K", ":", text="".join(f"{key}:value\n" for key in range(30)))
        before = records(first, "plain")
        assert "with a single replica" in dlog(first, "cluster", "status", "--wait")
        assert "add nodes" in dlog(first, "topic", "alter", "plain", "--replicas", 4, code=1)

        assert "altered plain" in dlog(first, "topic", "alter", "--all", "--replicas", 3)
        assert status(first)["single_replica"] == 0
        assert "only adds" in dlog(first, "topic", "alter", "plain", "--replicas", 2, code=1)

        first.kill()
        shutil.rmtree(first.data)
        first.start()
        status(second)
        assert records(second, "plain") == before


@pytest.mark.full
def test_raising_the_replication_fails_if_a_node_stays_down(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        first = cluster.nodes[1]
        dlog(first, "topic", "create", "plain", "--partitions", 3, "--replication-factor", 1)
        cluster.nodes[3].kill()
        alter = "topic", "alter", "plain", "--replicas", 2, "--timeout-ms", 3000
        eventually(lambda: "node 3 is down" in dlog(first, *alter, code=1), "the command names the node")
