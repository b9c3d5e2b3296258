"""What --observe costs: the CPU of a node and its engine with and without it, under small produce requests and at rest.

Three nodes run side by side: one with --observe, one without, and a second one without, whose difference from the first
is the noise. They get the same bursts in turn, each request with one record of 100 bytes.
"""

import argparse
import contextlib
import pathlib
import struct
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))

import wire  # noqa: E402
from node import Node, exact_cpu_s  # noqa: E402

BURST = 500
KINDS = {"off": {}, "on": {"observe": "true"}, "off again": {}}


def measure(nodes: dict[str, Node], seconds: float, step) -> tuple[dict[str, float], int, float]:
    """Calls `step` for so long. Returns the CPU of each node, the number of calls, and the time."""
    before, began, steps = {kind: exact_cpu_s(node.pid) for kind, node in nodes.items()}, time.monotonic(), 0
    while time.monotonic() < began + seconds:
        step()
        steps += 1
    used = {kind: exact_cpu_s(node.pid) - before[kind] for kind, node in nodes.items()}
    return used, steps, time.monotonic() - began


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=float, default=30, help="of load, and as many of rest")
    parser.add_argument("--topics", type=int, default=1, help="how many topics each node has")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        nodes = {kind: stack.enter_context(Node(settings={"cores": "1"} | more)) for kind, more in KINDS.items()}
        connections = [stack.enter_context(wire.Connection(node.port)) for node in nodes.values()]
        for connection in connections:
            for number in range(options.topics):
                # Without syncs a request costs least, so the share of telemetry is largest.
                assert connection.create_topic(f"t{number}", write_caching="true") == 0
        body = wire.Connection.produce_body("t0", 0, wire.Batch([b"x" * 100]).encode())
        request = struct.pack(">hhi", wire.PRODUCE, 7, 1) + wire.text("bench") + body
        burst = (struct.pack(">i", len(request)) + request) * BURST
        answer_bytes = 4 + len(connections[0].call(wire.PRODUCE, 7, body).data)

        def load() -> None:
            for connection in connections:
                connection.socket.sendall(burst)
                connection.read_exactly(answer_bytes * BURST)

        measure(nodes, 3, load)  # The engine starts, and the topics of telemetry are made.
        used, bursts, took = measure(nodes, options.seconds, load)
        print(f"{bursts * BURST / took:,.0f} requests a second for each node")
        for kind, cpu in used.items():
            share = cpu / used["off"] - 1
            print(f"  {kind:10} {cpu:6.3f} CPU-seconds, {cpu / bursts / BURST * 1e6:.2f} us a request, {share:+.1%}")
        used, _, took = measure(nodes, options.seconds, lambda: time.sleep(1))
        print("at rest")
        for kind, cpu in used.items():
            print(f"  {kind:10} {cpu:6.3f} CPU-seconds, {cpu / took:.2%} of a core, {len(nodes[kind].engines)} engines")


if __name__ == "__main__":
    main()
