"""kcat, Java and psql reach three nodes from another network namespace, through packet loss, a rekey and a failover."""

import json
import re

import pytest
from node import ROOT
from sdk_builds import SHORT_LIVED_JVM
from tunnels import TOPIC, Connected, Networks, Running, TunnelCluster, psql, run
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full
JAVA_LOAD = ["java", *SHORT_LIVED_JVM, "-cp", ROOT / ".cache/jars/clients/*",
             ROOT / "tests/system/faults/java/Load.java"]


def survive_faults(cluster: TunnelCluster, networks: Networks, bootstrap: str, shells: list, rekey) -> None:
    """`shells` has a psql command for each node. No acknowledged record may be lost or repeated."""
    inside, first, written = networks.within(1), cluster.nodes[1], []
    kcat = [*inside, "kcat", "-b", bootstrap, "-m", PATIENCE_S, "-t", "fruit"]
    for topic in ("fruit", "load"):
        first.as_owner("topic", "create", topic, "--partitions", 3, "--replication-factor", 3)

    def use_all_clients(phase: str) -> None:
        for partition in range(3):
            run(*kcat, "-P", "-p", partition, "-X", "enable.idempotence=true", text=f"{phase}\n")
            written.append(phase)
            java.wait_for_log(f"wrote {partition} ", java.log.count(f"wrote {partition} ") + 100)
        for node, shell in zip(cluster.nodes.values(), shells):
            if node.is_running():
                eventually(lambda: run(*inside, *shell, "-c", "SELECT current_user, count(*) FROM fruit"),
                           equals=f"ann|{len(written)}\n")

    with Running(cluster.folder, "wrote", *inside, *JAVA_LOAD, bootstrap, "load", "java", 3) as java:
        networks.lose_packets(1, percent=2)
        use_all_clients("loss")
        rekey()
        use_all_clients("rekey")
        peers = json.loads(run("kcat", "-b", first.bootstrap, "-L", "-J", "-t", TOPIC))["topics"][0]["partitions"][0]
        assert len(peers["replicas"]) == 3
        cluster.nodes[peers["leader"]].kill()
        use_all_clients("failover")
        java.process.stdin.write(b"\n")
        java.process.stdin.flush()
        java.wait_for_log("sent ")
        wrote = sorted(re.findall(r"^wrote (.*)", java.log, re.MULTILINE))
        java.wait_for_log(f"sent {len(wrote)}\n")
        eventually(lambda: sorted(re.findall(r"^read (.*)", java.log, re.MULTILINE)), equals=wrote, interval_s=0.5)
    assert sorted(run(*kcat, "-C", "-e", "-q").split()) == sorted(written)
    assert min(networks.lost_packets(1)) > 0


def remove_peer(cluster: TunnelCluster) -> None:
    survivors = [node for node in cluster.nodes.values() if node.is_running()]
    survivors[0].as_owner("tunnel", "remove", "laptop")
    for node in survivors:
        node.wait_for_metric("peers", equals=0)


def test_clients_survive_faults_through_stock_wireguard(tmp_path):
    with (Networks() as networks, TunnelCluster(tmp_path, networks.hosts[0]) as cluster,
          networks.stock(1, cluster.nodes[2].add_peer("laptop")) as interface):
        def handshakes() -> set[str]:
            return set(run(*networks.within(1), "wg", "show", interface, "latest-handshakes").splitlines())

        def rekey() -> None:
            before = handshakes()
            networks.rekey(1, interface)
            eventually(handshakes, "each gateway has a new session", until=before.isdisjoint, interval_s=0.2)

        hosts = [f"10.77.0.{number}" for number in cluster.nodes]
        survive_faults(cluster, networks, ",".join(f"{host}:9092" for host in hosts),
                       [psql(host, 5432) for host in hosts], rekey)
        remove_peer(cluster)


def test_clients_survive_faults_through_connect_with_all_options(tmp_path):
    settings = {"wireguard-hybrid": "true", "wireguard-key-lifetime-ms": "60000", "wireguard-obfuscation": "true",
                "wireguard-hop-ports": "3", "default-replication-factor": "1"}
    with (Networks() as networks, TunnelCluster(tmp_path, networks.hosts[0], settings=settings) as cluster,
          Connected(cluster.nodes[3].add_peer("laptop", "--hybrid"), within=networks.within(1)) as laptop):
        def rekey() -> None:
            """Renews the pre-shared keys. tunnel/link/link_test.go forces a handshake with such a key."""
            before = {node: node.metric("dlog_tunnel_key_exchanges_total") for node in cluster.nodes.values()}
            for node, earlier in before.items():
                node.wait_for_metric("key_exchanges_total", until=lambda count: count > max(earlier, 1))

        survive_faults(cluster, networks, laptop.bootstrap,
                       [psql("127.0.0.1", port) for port in laptop.ports("postgres")], rekey)
        ports = sorted(zip((node.is_running() for node in cluster.nodes.values()), laptop.ports("postgres")))
        hosts = ",".join(f"127.0.0.1:{port}" for _, port in ports)  # The stopped node is first.
        select = [*networks.within(1), "psql", f"postgresql://ann@{hosts}/dlog?connect_timeout=5", "-XAtc", "SELECT 1"]
        eventually(lambda: run(*select), equals="1\n", ignoring=AssertionError)
        remove_peer(cluster)


def test_show_adds_a_new_nodes_gateway_to_a_configuration(tmp_path):
    with TunnelCluster(tmp_path, count=2) as cluster:
        old = cluster.nodes[1].add_peer("laptop")
        cluster.add(3)
        with Connected(old) as laptop:
            eventually(lambda: "not-in-the-tunnel.invalid" in laptop.kcat("-L"))
            laptop.wait_for_log("dlog tunnel show")
        cluster.nodes[3].as_owner("tunnel", "show", "laptop", "--key-from", old, "--output", tmp_path / "new.conf")
        # One endpoint that does not resolve must not disable the others. An empty label fails without a DNS query.
        old.write_text((tmp_path / "new.conf").read_text().replace("Endpoint = 127.0.0.1", "Endpoint = a..invalid", 1))
        with Connected(old) as laptop:
            laptop.wait_for_log("cannot resolve")
            assert run(*psql("127.0.0.1", laptop.ports("postgres")[2]), "-c", "SELECT current_user") == "ann\n"


def test_a_gateway_without_the_list_of_peers_disconnects_them_until_it_has_it_again(tmp_path):
    with TunnelCluster(tmp_path, settings={"wireguard-stale-ms": "5000"}) as cluster:
        first, *others = cluster.nodes.values()
        file = first.add_peer("laptop")
        first.wait_for_metric("peers", equals=1)
        for node in others:
            node.kill()
        first.wait_for_log("disconnecting all peers")
        first.wait_for_metric("peers", equals=0)
        for node in others:
            node.start(0)
        first.wait_for_metric("peers", equals=1)
        with Connected(file) as laptop:
            eventually(lambda: b"User:ann" in laptop.get("/v1/whoami"))
