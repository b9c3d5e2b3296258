"""Tunnels between sites on TUN devices, in network namespaces."""

import base64
import contextlib
import os
import re
import subprocess
import sys

import pytest
from node import NodeCluster, new_secret
from selection import require_installed
from tunnels import PEER_PROGRAMS, Networks, Running, program, run, tunnel, write_secret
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
    return Running(file.parent, "is up", *networks.within(side), program(), "up", file)


def is_reachable(networks: Networks, address: str = "10.78.0.2") -> bool:
    """Only the second namespace can refuse the connection, for which curl exits with 7."""
    ran = subprocess.run([*networks.within(1), "curl", "-sv", "-m", "2", f"http://{address}:9"], capture_output=True)
    return b"Connection refused" in ran.stderr


def with_rosenpass(file, key_file, lifetime_s: int = 180):
    text = re.sub(r"PresharedKey.*", f"KeyExchange = rosenpass {key_file}", file.read_text())
    return write_secret(file, text.replace("MTU =", f"KeyLifetime = {lifetime_s}\nMTU ="))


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
            ends.append(stack.enter_context(up(networks, side, with_rosenpass(file, key_file, 8))))

        def renew() -> bool:
            key_file.write_bytes(base64.b64encode(os.urandom(32)))
            return is_reachable(networks) or is_reachable(networks)

        assert not is_reachable(networks)
        for _ in range(2):
            eventually(renew, "the tunnel opens")
            eventually(lambda: "closed the tunnel" in ends[0].log.splitlines()[-1], "the key expires")
            assert not is_reachable(networks)


def test_rosenpass_supplies_and_renews_the_key_between_up_and_stock_wireguard(networks, tmp_path):
    require_installed(PEER_PROGRAMS / "rosenpass")
    # The unoptimized program keeps Classic McEliece's keys on its stack.
    rosenpass = ["prlimit", f"--stack={256 << 20}", PEER_PROGRAMS / "rosenpass"]
    for side in (1, 2):
        run(*rosenpass, "gen-keys", "--public-key", tmp_path / f"{side}.public",
            "--secret-key", tmp_path / f"{side}.key")

    def exchange(side: int, ready: str, *options: object) -> Running:
        return Running(tmp_path, ready, *networks.within(side), *rosenpass, "exchange", "public-key",
                       tmp_path / f"{side}.public", "secret-key", tmp_path / f"{side}.key", "listen",
                       f"{networks.hosts[side]}:9999", "peer", "public-key", tmp_path / f"{3 - side}.public", *options)

    (paris, rome), key_file, keys = mesh(networks, tmp_path), tmp_path / "key_out", set()
    with up(networks, 1, with_rosenpass(paris, key_file)), networks.stock(2, rome) as interface:
        assert not is_reachable(networks)
        peer = run(*networks.within(2), "wg", "show", interface, "peers").strip()
        with exchange(2, "", "wireguard", interface, peer):
            for _ in range(2):  # A restart starts the next exchange at once.
                with exchange(1, "exchanged", "endpoint", f"{networks.hosts[2]}:9999", "outfile", key_file):
                    eventually(lambda: run(*networks.within(2), "wg", "show", interface, "preshared-keys").split()[1]
                               == key_file.read_text(), "both ends have the key")
                    keys.add(key_file.read_text())
                    networks.rekey(2, interface)
                    eventually(lambda: is_reachable(networks), "the tunnel works with the key")
    assert len(keys) == 2


@contextlib.contextmanager
def capture(networks: Networks, folder):
    """Yields a function that returns tshark's protocol, the destination port and the payload size of each datagram."""
    require_installed("tshark")
    for side in (1, 2):  # Otherwise the capture has batches that a network card would split.
        run(*networks.within(side), "ip", "link", "set", "wan", "gso_max_segs", 1)
    with Running(folder, "Capture started", *networks.within(2), "tshark", "-nl", "-i", "wan", "-f", "ip and udp",
                 "-a", f"duration:{PATIENCE_S}",
                 "-Tfields", "-eframe.protocols", "-eudp.dstport", "-eudp.length") as tshark:
        try:
            yield lambda: [(protocol, int(port), int(length) - 8) for protocol, port, length
                           in re.findall(r":udp:(\S+)\t(\d+)\t(\d+)\n", tshark.log)]
        finally:
            tshark.process.terminate()  # SIGKILL would leave its dumpcap running.
            tshark.process.wait(PATIENCE_S)


def send_all_sizes(networks: Networks) -> None:
    script = ("import socket\nfor size in range(0, 1250, 16):"
              " socket.socket(type=socket.SOCK_DGRAM).sendto(bytes(size), ('10.78.0.2', 9))")
    eventually(lambda: is_reachable(networks), "the tunnel opens")
    run(*networks.within(1), sys.executable, "-c", script)


def test_tshark_recognizes_a_plain_tunnel_and_sees_the_sizes_of_its_packets(networks, tmp_path):
    paris, rome = mesh(networks, tmp_path)
    with capture(networks, tmp_path) as captured, up(networks, 1, paris), up(networks, 2, rome):
        send_all_sizes(networks)
        eventually(lambda: len({size for *_, size in captured()}) > 70, "the capture has all sizes")
        protocols, ports, sizes = map(set, zip(*captured()))
    assert protocols == {"wg"} and ports == {51830, 51840} and {148, 92} < sizes


def test_tshark_does_not_recognize_an_obfuscated_tunnel_which_pads_and_hops(networks, tmp_path):
    paris, rome = mesh(networks, tmp_path, "--obfuscate", "--hop-ports=3", "--hybrid")
    with capture(networks, tmp_path) as captured, up(networks, 1, paris), up(networks, 2, rome):
        # The fourth port of each end has the key exchange.
        expected = {first + step for first in (51830, 51840) for step in range(4)}
        eventually(lambda: send_all_sizes(networks) or {port for _, port, _ in captured()},
                   equals=expected, interval_s=1)
        packets = captured()
    assert "wg" not in {protocol for protocol, *_ in packets}
    # A junk packet has a random size, and a keepalive has 32 bytes.
    sizes = [size for _, port, size in packets if port % 10 != 3 and size != 32]
    assert {size for size in sizes if size > 500 or sizes.count(size) >= 10} == {288, 544, 800, 1056, 1312}


def test_stock_wireguard_accepts_padding_and_a_peer_with_several_ports(networks, tmp_path):
    paris, rome = mesh(networks, tmp_path)
    paris.write_text(paris.read_text().replace("MTU =", "# DLog-Padding = 256\nHopPorts = 3\nMTU ="))
    rome.write_text(rome.read_text().replace(":51830", ":51832"))
    with up(networks, 1, paris) as own, networks.stock(2, rome):
        own.wait_for_log("the first handshake with 10.78.0.2")
        eventually(lambda: is_reachable(networks), "the tunnel opens")
