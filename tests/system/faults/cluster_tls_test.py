"""Nodes that know each other by certificates form a cluster, and nobody else takes part."""

import socket
import ssl

import confluent_kafka
import confluent_kafka.admin
from certificates import Authority
from node import Node, NodeCluster, free_port
from waiting import PATIENCE_S, eventually


def produce(bootstrap: str, topic: str, count: int) -> None:
    failed = []
    producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap})
    for number in range(count):
        producer.produce(topic, str(number), on_delivery=lambda error, _: error and failed.append(error))
    assert producer.flush(PATIENCE_S) == 0 and not failed


def test_a_cluster_speaks_tls_and_refuses_strangers(tmp_path):
    settings = Authority(tmp_path / "tls").settings("node")
    with NodeCluster(tmp_path / "nodes", settings=settings) as cluster:
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
        # librdkafka fails a request whose broker it gives up while it is still learning of the nodes.
        eventually(lambda: len(admin.list_topics(timeout=PATIENCE_S).brokers), "the client knows all nodes", equals=3)
        admin.create_topics([confluent_kafka.admin.NewTopic("t", 3)])["t"].result(PATIENCE_S)
        produce(cluster.bootstrap, "t", 10_000)

        host, port = cluster.addresses[1].split(":")
        stranger = ssl.create_default_context(cafile=settings["cluster-tls-authority"])
        with socket.create_connection((host, int(port))) as plain:
            with stranger.wrap_socket(plain, server_hostname=host) as secure:
                assert secure.version() == "TLSv1.3"
                try:
                    secure.sendall(b"hello")
                    assert secure.recv(100) == b""
                except ssl.SSLError as error:
                    assert "CERTIFICATE_REQUIRED" in str(error).upper()

        # One with a certificate of somebody else's is no member, whatever it was started with.
        own = f"4=127.0.0.1:{free_port()}"
        foreign = Authority(tmp_path / "other").settings("node4") | {
            "node-id": "4", "cluster-nodes": f"1={cluster.addresses[1]},{own}",
        }
        node = Node(tmp_path / "stranger", foreign, waits=False)
        try:
            eventually(lambda: "the peer is not authenticated" in node.log, "the stranger hears that it is refused")
            assert 4 not in admin.list_topics(timeout=PATIENCE_S).brokers
        finally:
            node.close()
        produce(cluster.bootstrap, "t", 1000)
