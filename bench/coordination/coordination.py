"""Counters beside a one-byte write, Snowflake ids, and locks beside etcd. Each figure is the median of its rounds.

A lock cycle acquires and releases an uncontended lock. Both servers are single nodes that sync before they respond,
and the clients are Python threads. etcd's lock service gets its best case: one lease for all cycles of a client.
"""

import argparse
import concurrent.futures
import functools
import pathlib
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path += [str(ROOT / directory) for directory in ("tests/support", "bench/tables", "sdk/python/src")]

import dlog  # noqa: E402
import etcd  # noqa: E402
import grpc  # noqa: E402
from node import BUILD, Node, exact_cpu_s  # noqa: E402

PROGRAM = BUILD / "release/bench/coordination/coordination_bench"


def short(text: bytes, extra: int = 0) -> bytes:
    """A string of fewer than 127 bytes: in Protobuf, or with `extra` = 1 in Kafka's compact form."""
    return bytes([len(text) + extra]) + text


def kafka_cycle(node: Node, name: bytes):
    """Sends UpdateLease, as the C++ client and the command line do."""
    connection = socket.create_connection((node.host, node.port))

    def call(operation: int, token: int) -> int:
        body = struct.pack(">hhihb", 110, 0, 0, -1, 0) + short(b"dlog_leases", 1) + bytes([operation])
        body += short(name, 1) * 2 + short(b"", 1) + struct.pack(">qib", token, 15_000, 0)
        connection.sendall(struct.pack(">i", len(body)) + body)
        response = connection.recv(4096)
        assert response[9:11] == b"\0\0", response
        return struct.unpack(">q", response[-17:-9])[0]

    return lambda: call(2, call(0, 0))


def sql_cycle(client: dlog.Client, name: bytes):
    leases = client.leases()
    return lambda: leases.release(leases.acquire(name.decode()))


def etcd_cycle(server: etcd.Etcd, name: bytes):
    channel = grpc.insecure_channel(f"127.0.0.1:{server.port}", [("grpc.use_local_subchannel_pool", 1)])
    grpc.channel_ready_future(channel).result(60)
    granted = channel.unary_unary("/etcdserverpb.Lease/LeaseGrant")(b"\x08\x7f")
    lock, unlock = (channel.unary_unary(f"/v3lockpb.Lock/{method}") for method in ("Lock", "Unlock"))
    # Each response has its header, and then field 2: the lease's id and TTL, or the lock's key.
    request = b"\x0a" + short(name) + granted[2 + granted[1] : -2]

    def cycle():
        response = lock(request)
        unlock(b"\x0a" + response[3 + response[1] :])

    return cycle


def run_cycles(pid: int, cycles: list, seconds: float) -> tuple[float, float]:
    """Returns cycles per second, and per CPU-second of the server."""

    def repeat(cycle) -> int:
        count = 0
        while time.monotonic() < end:
            cycle()
            count += 1
        return count

    for cycle in cycles:
        cycle()
    before, end = exact_cpu_s(pid), time.monotonic() + seconds
    with concurrent.futures.ThreadPoolExecutor(len(cycles)) as pool:
        count = sum(pool.map(repeat, cycles))
    return count / seconds, count / (exact_cpu_s(pid) - before)


def medians(cases: dict, rounds: int) -> dict:
    runs = [{name: case() for name, case in cases.items()} for _ in range(rounds)]
    return {name: [statistics.median(column) for column in zip(*(run[name] for run in runs))] for name in cases}


def report_values(node: Node, directory: pathlib.Path, seconds: float, rounds: int) -> None:
    def case(name: str):
        def run() -> tuple[float, float]:
            before = exact_cpu_s(node.pid)
            output = subprocess.check_output([PROGRAM, name, directory, node.bootstrap, str(seconds)])
            count, wall_s, cpu_s = map(float, output.split())
            if name in ("batches", "single", "timestamps"):
                cpu_s += exact_cpu_s(node.pid) - before
            return count / wall_s, 1e9 * cpu_s / count

        return run

    labels = {
        "write": "a bare one-byte write",
        "counter": "Counter",
        "durable": "Counter, durable",
        "local": "ids from SnowflakeGenerator",
        "batches": "ids from a node, 65,536 at a time",
        "single": "ids from a node, one at a time",
        "timestamps": "timestamps from a node, 65,536 at a time",
    }
    results = medians({name: case(name) for name in labels}, rounds)
    for name, (rate, cpu_ns) in results.items():
        print(f"{labels[name]:42} {rate:14,.0f} per second {cpu_ns:10,.1f} CPU-ns each")
    print(f"Counter / write, in CPU: {results['counter'][1] / results['write'][1]:.2f}")
    print(f"MODEL, not measured: 1,024 nodes at this rate issue {1024 * results['batches'][0]:,.0f} ids per second")


def report_locks(node: Node, peer: etcd.Etcd, seconds: float, rounds: int) -> None:
    with dlog.connect(node.bootstrap) as client:
        sql_cycle(client, b"first")()
        systems = {
            "etcd": (peer.process.pid, lambda name: etcd_cycle(peer, name)),
            "dlog, Kafka port": (node.pid, lambda name: kafka_cycle(node, name)),
            "dlog, SQL": (node.pid, lambda name: sql_cycle(client, name)),
        }
        for clients in (1, 8):
            names = [f"lock-{clients}-{number}".encode() for number in range(clients)]
            cases = {
                label: functools.partial(run_cycles, pid, list(map(make, names)), seconds)
                for label, (pid, make) in systems.items()
            }
            results = medians(cases, rounds)
            for label, (rate, per_cpu_s) in results.items():
                print(
                    f"locks, {clients} clients, {label:17} {rate:8,.0f} cycles per second {per_cpu_s:8,.0f} per "
                    f"CPU-second, {per_cpu_s / results['etcd'][1]:.1f} times etcd"
                )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=1)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if not etcd.PROGRAM:
        sys.exit("etcd is missing: run ./dev setup bench")
    with tempfile.TemporaryDirectory(dir=BUILD) as name, Node(pathlib.Path(name) / "node") as node:
        report_values(node, pathlib.Path(name), options.seconds, options.rounds)
        peer = etcd.Etcd(pathlib.Path(name))
        try:
            report_locks(node, peer, options.seconds, options.rounds)
        finally:
            peer.close()


if __name__ == "__main__":
    main()
