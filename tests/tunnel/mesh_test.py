"""Tunnels between sites on TUN devices, in network namespaces."""

import base64
import contextlib
import os
import subprocess
import sys

import pytest
from node import NodeCluster, new_secret
from tunnels import Networks, Running, run, tunnel, write_secret
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full


@pytest.fixture
def networks():
    with Networks() as networks:
        yield networks


def mesh(networks: Networks, folder, *words: str):
    tunnel("mesh", "--output-dir", folder, *words, f"paris={networks.hosts[1]}:51830",
           f"rome={networks.hosts[2]}:51840,10.2.0.0/16")
    return folder / "paris.conf", folder / "rome.conf"


def up(networks: Networks, side: int, file) -> Running:
    return Running(file.parent, "is up", "up", file, within=networks.within(side))


def is_reachable(networks: Networks, address: str = "10.78.0.2") -> bool:
    """Only the second namespace can refuse the connection, for which curl exits with 7."""
    ran = subprocess.run([*networks.within(1), "curl", "-sv", "-m", "2", f"http://{address}:9"], capture_output=True)
    return b"Connection refused" in ran.stderr


def test_up_and_stock_wireguard_connect_two_sites(networks, tmp_path):
    paris, rome = mesh(networks, tmp_path)
    run(*networks.within(2), "ip", "address", "add", "10.2.3.4/32", "dev", "lo")
    (tmp_path / "file").write_text(content := os.urandom(5_000_000).hex())
    server = [*networks.within(2), sys.executable, "-m", "http.server", "-d", tmp_path, "-b", "10.2.3.4", "80"]
    with up(networks, 1, paris), networks.stock(2, rome), subprocess.Popen(server) as serving:
        try:
            fetch = [*networks.within(1), "curl", "-s", "-m", PATIENCE_S, "http://10.2.3.4/file"]
            assert eventually(lambda: run(*fetch), ignoring=AssertionError) == content
        finally:
            serving.kill()


def test_nodes_form_a_cluster_through_a_hybrid_mesh_that_stock_wireguard_rejects(networks, tmp_path):
    class MeshCluster(NodeCluster):
        def peer_address(self, number: int) -> str:
            return f"10.78.0.{number}:9190"

        def place(self, number: int) -> dict:
            return {"host": networks.hosts[number], "within": networks.within(number)}

    paris, rome = mesh(networks, tmp_path, "--hybrid")
    with pytest.raises(subprocess.CalledProcessError), networks.stock(2, rome):
        pass
    assert "KeyExchange" in rome.with_suffix(".log").read_text()
    settings = {"cluster-secret-file": str(new_secret(tmp_path)), "anonymous-access": "true"}
    with up(networks, 1, paris), up(networks, 2, rome), MeshCluster(tmp_path, 2, settings) as cluster:
        run("kcat", "-P", "-b", cluster.nodes[1].bootstrap, "-t", "fruit", text="apples\n")
        assert run("kcat", "-C", "-e", "-q", "-b", cluster.nodes[2].bootstrap, "-t", "fruit") == "apples\n"


def test_a_tunnel_with_rosenpass_is_open_only_while_its_key_file_is_fresh(networks, tmp_path):
    key_file, ends = tmp_path / "key_out", []
    with contextlib.ExitStack() as stack:
        for side, file in enumerate(mesh(networks, tmp_path), 1):
            lines = [line for line in file.read_text().splitlines() if not line.startswith("PresharedKey")]
            text = "\n".join(lines).replace("MTU", "KeyLifetime = 8\nMTU") + f"\nKeyExchange = rosenpass {key_file}\n"
            ends.append(stack.enter_context(up(networks, side, write_secret(file, text))))

        def renew() -> bool:
            key_file.write_bytes(base64.b64encode(os.urandom(32)))
            return is_reachable(networks) or is_reachable(networks)

        assert not is_reachable(networks)
        for _ in range(2):
            eventually(renew, "the tunnel opens")
            eventually(lambda: "closed the tunnel" in ends[0].log.splitlines()[-1], "the key expires")
            assert not is_reachable(networks)
