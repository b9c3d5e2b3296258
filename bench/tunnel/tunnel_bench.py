"""Measures the tunnel's CPU time for each GB, its handshakes, and a gateway's memory. It prints Markdown tables.

The modes take turns in each round, and each figure is the median of the rounds. CPU time includes both ends and their
applications. All tunnels have an MTU of 1280.
"""

import argparse
import contextlib
import functools
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path += [str(HERE.parents[1] / "tests" / name) for name in ("support", "features/tunnel")]

import sdk_builds
from certificates import Authority
from node import BUILD, ROOT, child_cpu_s, exact_cpu_s, free_port
from tunnels import TOPIC, Connected, Networks, Running, TunnelNode, program, run, tunnel
from waiting import eventually

PEERS = 1000


def stream(networks: Networks, folder, megabytes: int, host: str, ends=(), pems=("", "")) -> tuple:
    def command(side: int, role: str) -> list:
        return [*networks.within(side), sys.executable, HERE / "stream.py", role, host, megabytes, pems[side - 1]]

    with Running(folder, "listening", *command(2, "receive")):
        before = sum(exact_cpu_s(end.process.pid) for end in ends)
        handshake_s, seconds, cpu_s = map(float, run(*command(1, "send")).split())
        cpu_s += sum(exact_cpu_s(end.process.pid) for end in ends) - before
    return cpu_s * 1000 / megabytes, megabytes / seconds, handshake_s * 1000


def direct(has_tls: bool, networks: Networks, folder, megabytes: int) -> tuple:
    authority, host = Authority(folder), networks.hosts[2]
    pems = (authority.certificate, authority.issue("server", f"IP:{host}")) if has_tls else ("", "")
    return stream(networks, folder, megabytes, host, pems=pems)


def mesh_files(networks: Networks, folder, *options: str) -> dict[int, pathlib.Path]:
    """The files have no keepalives, so the first connection starts the handshake."""
    files = {side: folder / f"wg{os.getpid()}-{side}.conf" for side in (1, 2)}
    tunnel("mesh", "--output-dir", folder, *options,
           *(f"{file.stem}={networks.hosts[side]}:51830" for side, file in files.items()))
    for file in files.values():
        file.write_text(re.sub("PersistentKeepalive.*", "", file.read_text()))
    return files


def own_mesh(options: str, networks: Networks, folder, megabytes: int) -> tuple:
    with contextlib.ExitStack() as stack:
        ends = [stack.enter_context(Running(folder, "is up", *networks.within(side), program(), "up", file))
                for side, file in mesh_files(networks, folder, *options.split()).items()]
        if "--hybrid" in options:
            ends[1].wait_for_log("opened the tunnel")
        return stream(networks, folder, megabytes, "10.78.0.2", ends)


def stock_mesh(executable: object, networks: Networks, folder, megabytes: int) -> tuple:
    with contextlib.ExitStack() as stack:
        ends = []
        for side, file in mesh_files(networks, folder).items():
            inside = networks.within(side)
            ends.append(stack.enter_context(Running(folder, "", *inside, executable, "--foreground", file.stem)))
            eventually(lambda: run(*inside, "wg", "show", file.stem), ignoring=AssertionError)
            run(*inside, "wg", "setconf", file.stem, "/dev/stdin", text=run("wg-quick", "strip", file))
            run(*inside, "ip", "address", "add", f"10.78.0.{side}/24", "dev", file.stem)
            run(*inside, "ip", "link", "set", file.stem, "up", "mtu", 1280)
        return stream(networks, folder, megabytes, "10.78.0.2", ends)


def produce(node: TunnelNode, megabytes: int, pids: list[int], *options: str) -> tuple:
    (records := node.folder / "records").write_bytes((b"x" * 9999 + b"\n") * 100 * megabytes)
    node.as_owner("topic", "create", "load", "--partitions", 1)

    def cpu_s() -> float:
        return child_cpu_s() + sum(map(exact_cpu_s, [node.pid, *pids]))

    before, start = cpu_s(), time.perf_counter()
    run("kcat", "-P", "-t", "load", *options, "-l", records)
    return (cpu_s() - before) * 1000 / megabytes, megabytes / (time.perf_counter() - start)


def kafka_over_tls(_networks: Networks, folder, megabytes: int) -> tuple:
    authority, port, address = Authority(folder), free_port(), f"127.0.0.1:{free_port()}"
    settings = {"listen": f"PLAINTEXT://127.0.0.1:{port},SSL://{address}",
                "ssl-keystore-location": str(authority.issue("node"))}
    with TunnelNode(folder, settings, port=port) as node:
        return produce(node, megabytes, [], "-b", address, "-Xsecurity.protocol=ssl",
                       f"-Xssl.ca.location={authority.certificate}")


def kafka_over_connect(settings: dict[str, str], _networks: Networks, folder, megabytes: int) -> tuple:
    with TunnelNode(folder, settings) as node:
        file = node.add_peer("laptop", *["--hybrid"] * ("wireguard-hybrid" in settings))
        node.wait_for_log("peers: 1")
        command = [program(), "connect", file, "--kafka-port=0", "--postgres-port=0", "--http-port=0"]
        start = time.perf_counter()
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as first:
            assert first.stdout.readline()
            start_ms = (time.perf_counter() - start) * 1000
            first.terminate()
        with Connected(file) as laptop:
            return *produce(node, megabytes, [laptop.process.pid], "-b", laptop.bootstrap), start_ms


def compare(networks: Networks, options: argparse.Namespace, last_column: str, modes: dict) -> None:
    results = {name: [] for name in modes}
    for _ in range(options.rounds):
        for name, measure in modes.items():
            with tempfile.TemporaryDirectory() as folder:
                results[name].append(measure(networks, pathlib.Path(folder), options.mb))
    print(f"\n| mode | CPU-s/GB | MB/s | {last_column}, ms |\n| --- | --- | --- | --- |")
    for name, rounds in results.items():
        print(f"| {name} |", *(f"{statistics.median(values):.1f} |" for values in zip(*rounds)), flush=True)


def meshes(networks: Networks, options: argparse.Namespace) -> None:
    same = BUILD / "wireguard-go"
    sdk_builds.execute("go", "build", "-trimpath", "-o", same, "golang.zx2c4.com/wireguard", cwd=ROOT / "tunnel",
                       CGO_ENABLED=0)
    compare(networks, options, "first response", {
        "TCP": functools.partial(direct, False),
        "TLS 1.3": functools.partial(direct, True),
        "Debian's wireguard-go": functools.partial(stock_mesh, "wireguard-go"),
        "wireguard-go of the embedded version": functools.partial(stock_mesh, same),
        **{f"up {words}".strip(): functools.partial(own_mesh, words)
           for words in ("", "--hybrid", "--hop-ports=4", "--obfuscate")}})


def gateways(networks: Networks, options: argparse.Namespace) -> None:
    compare(networks, options, "start of connect", {
        "TLS": kafka_over_tls,
        "connect": functools.partial(kafka_over_connect, {}),
        "connect, hybrid": functools.partial(kafka_over_connect, {"wireguard-hybrid": "true"}),
        "connect, obfuscated and hopping":
            functools.partial(kafka_over_connect, {"wireguard-obfuscation": "true", "wireguard-hop-ports": "4"})})


def memory(networks: Networks, _options: argparse.Namespace) -> None:
    def report(state: str) -> None:
        kilobytes = re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{node.gateway_pid}/status").read_text())[1]
        print(f"| {state} | {int(kilobytes) / 1024:.0f} |", flush=True)

    def record(number: int, private: str) -> str:
        public = run("wg", "pubkey", text=private).strip()
        return public + "|" + json.dumps({"version": 2, "name": f"peer{number}", "user": "ann", "public_key": public,
                                          "address": f"10.77.{2 + number // 250}.{1 + number % 250}"})

    print("\n| gateway | resident MiB |\n| --- | --- |")
    with TunnelNode(None, endpoint_host=networks.hosts[0]) as node:
        report("no peers")
        file, keys = node.add_peer("first"), [run("wg", "genkey").strip() for _ in range(PEERS - 1)]
        run("kcat", "-P", "-b", node.bootstrap, "-t", TOPIC, "-K|", text="\n".join(map(record, range(PEERS), keys)))
        node.wait_for_metric("peers", equals=PEERS)
        report(f"{PEERS} peers")
        # One interface takes each key in turn. The gateway keeps a session for three minutes.
        with networks.stock(1, file) as interface:
            wg, text = [*networks.within(1), "wg"], run("wg-quick", "strip", file)
            for key in keys:
                eventually(lambda: run(*wg, "show", interface, "latest-handshakes").split()[1] != "0")
                run(*wg, "setconf", interface, "/dev/stdin", text=re.sub("PrivateKey.*", f"PrivateKey = {key}", text))
            active = node.wait_for_metric("active_peers", until=lambda count: count >= 0.99 * PEERS)
        report(f"{active:.0f} of them with a session")


def main() -> None:
    parts = {part.__name__: part for part in (meshes, gateways, memory)}
    parser = argparse.ArgumentParser(prog="./dev bench tunnel", description=__doc__)
    parser.add_argument("--mb", type=int, default=300, help="the size of each transfer (default: 300)")
    parser.add_argument("--rounds", type=int, default=3, help="(default: 3)")
    parser.add_argument("--only", choices=parts)
    options = parser.parse_args()
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    with Networks() as networks:
        for name in [options.only] if options.only else parts:
            parts[name](networks, options)


if __name__ == "__main__":
    main()
