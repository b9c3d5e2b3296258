"""Nodes that share a secret form a cluster, and nobody else does. It is renewed, and begun with, while they run."""

import confluent_kafka.admin
from cluster_tls_test import produce
from node import Node, NodeCluster, free_port, new_secret
from waiting import PATIENCE_S, eventually


def wait_for_log(node: Node, text: str, times: int = 1) -> None:
    eventually(lambda: node.log.count(text) >= times, f"{times} times in the log: {text}")


def test_a_secret_is_renewed_while_the_cluster_runs_and_strangers_are_refused(tmp_path):
    old, new = new_secret(tmp_path).read_text(), new_secret(tmp_path).read_text()
    file = tmp_path / "secret"
    file.touch(0o600)
    file.write_text(old)
    with NodeCluster(tmp_path / "nodes", settings={"cluster-secret-file": str(file)}, steady_leaders=False) as cluster:
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
        admin.create_topics([confluent_kafka.admin.NewTopic("t", 3)])["t"].result(PATIENCE_S)
        for step, secrets in enumerate([old + new, new + old, new], 1):
            file.write_text(secrets)
            for node in cluster.nodes.values():
                wait_for_log(node, "reloaded the TLS files", step)
            produce(cluster.bootstrap, "t", 1000)
        # A node that comes back has only the new one to show.
        cluster.nodes[2].stop()
        cluster.nodes[2].start()
        produce(cluster.bootstrap, "t", 1000)

        members = f"1={cluster.addresses[1]},4=127.0.0.1:{free_port()}"
        foreign = {"node-id": "4", "cluster-nodes": members, "cluster-secret-file": str(new_secret(tmp_path))}
        for number, settings in enumerate([foreign, foreign | {"cluster-secret-file": ""}]):
            node = Node(tmp_path / f"stranger{number}", settings, waits=False)
            try:
                wait_for_log(cluster.nodes[1], "the peer is not authenticated", number + 1)
                assert 4 not in admin.list_topics(timeout=PATIENCE_S).brokers
            finally:
                node.close()


def test_a_running_cluster_begins_with_a_secret(tmp_path):
    with NodeCluster(tmp_path / "nodes", steady_leaders=False) as cluster:
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
        admin.create_topics([confluent_kafka.admin.NewTopic("t", 3)])["t"].result(PATIENCE_S)
        file = str(new_secret(tmp_path))
        for step in ({"cluster-secret-file": file, "cluster-accept-plain": "true"}, {"cluster-accept-plain": "false"}):
            for node in cluster.nodes.values():
                node.stop()
                node.settings |= step
                node.start()
                produce(cluster.bootstrap, "t", 100)
