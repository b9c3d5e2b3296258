"""What clusters of 3 to 50 nodes can do: whole nodes in the simulator, with the costs that real processes have.

The model: a node has one processor, and every read, write and sync takes a fixed time of it, and some more for every
byte. The two are those that come nearest to what one and three real nodes take for a million records in small, middling
and large batches; how far each of the six is off is told. Everything else is the program itself: how many calls there
are follows from what nodes say to each other. Not in the model: networks and disks that are slower than the processors,
and clients that do not keep all nodes busy.
"""

import argparse
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

from node import BINARY, BUILD, Node, NodeCluster, cpu_s  # noqa: E402

BATCHES = [16 << 10, 64 << 10, 256 << 10]  # Kafka's batch.size first
PARTITIONS_PER_NODE = 24  # as many as the model has
RECORDS = 400_000
SIZES = [3, 6, 12, 25, 50]


def run(*words: object) -> None:
    subprocess.run([str(word) for word in (BINARY, *words)], check=True, capture_output=True)


def measure(bootstrap: str, pids: list[int], batch: int, rounds: int) -> float:
    """CPU-seconds that real nodes take for a million records."""
    partitions = PARTITIONS_PER_NODE * len(pids)
    load = ["--size", 1024, "--batch-size", batch, "--partitions", partitions, "--records", RECORDS]
    costs = []
    for _ in range(rounds + 1):
        before = sum(map(cpu_s, pids))
        run("bench", "produce", "load", *load, "--quiet", "-b", bootstrap)
        costs.append((sum(map(cpu_s, pids)) - before) / RECORDS * 1e6)
        # Memory that the machine has not used before costs more than the records in it.
        run("topic", "delete", "load", "-b", bootstrap)
    return statistics.median(costs[1:])


def model(nodes: int, batch: int, costs: tuple[float, float], milliseconds: int = 1000, seed: int = 1) -> dict:
    """What the simulated cluster did; `costs` are the nanoseconds of a call and of 1,000 bytes."""
    numbers = [nodes, batch, *map(round, costs), milliseconds, seed]
    command = [BUILD / "release/bench/scale/scale_model", *numbers]
    return json.loads(subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE).stdout)


def work(told: dict, costs: tuple[float, float]) -> float:
    """CPU-seconds for a million records in the model."""
    return (told["calls_per_record"] * costs[0] + told["bytes_per_record"] / 1000 * costs[1]) / 1000


def fit(real: dict[tuple[int, int], float]) -> tuple[float, float]:
    """The costs with the least squares of relative errors. How many calls there are depends a little on what they cost,
    so that it takes a few turns."""
    costs = (15_000.0, 300.0)
    for _ in range(4):
        aa = ab = bb = a_sum = b_sum = 0.0
        for (nodes, batch), measured in real.items():
            told = model(nodes, batch, costs, 300)
            a = told["calls_per_record"] / (measured * 1000)
            b = told["bytes_per_record"] / 1000 / (measured * 1000)
            aa, ab, bb, a_sum, b_sum = aa + a * a, ab + a * b, bb + b * b, a_sum + a, b_sum + b
        over = aa * bb - ab * ab
        costs = ((a_sum * bb - ab * b_sum) / over, (aa * b_sum - a_sum * ab) / over)
    return costs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="measurements of each kind (default 5)")
    rounds = parser.parse_args().rounds
    with tempfile.TemporaryDirectory(prefix="dlog-scale-") as folder, Node(settings={"cores": "1"}) as alone:
        real = {(1, batch): measure(alone.bootstrap, [alone.pid], batch, rounds) for batch in BATCHES}
        with NodeCluster(pathlib.Path(folder), steady_leaders=False) as cluster:
            pids = [node.pid for node in cluster.nodes.values()]
            real |= {(3, batch): measure(cluster.bootstrap, pids, batch, rounds) for batch in BATCHES}
    costs = fit(real)
    print(f"a call takes {costs[0] / 1000:.1f} µs, 1,000 bytes take {costs[1] / 1000:.2f} µs", flush=True)
    print("nodes, batches: CPU-seconds for a million records of 1 KiB, measured and in the model", flush=True)
    for (nodes, batch), measured in real.items():
        modelled = work(model(nodes, batch, costs), costs)
        off = modelled / measured - 1
        print(f"{nodes}, {batch >> 10:3} KiB: {measured:5.2f} {modelled:5.2f} {off:+.0%}", flush=True)
    print("nodes: thousand records a second, of each node, beside three nodes, processors busy", flush=True)
    first = 0.0
    for nodes in SIZES:
        # All that is written stays in memory: 50 nodes take 15 GB.
        told = model(nodes, BATCHES[1], costs, min(1000, 5000 // nodes))
        each = told["records_per_second"] / nodes / 1000
        first = first or each
        print(f"{nodes:2}: {each * nodes:6.0f} {each:6.1f} {each / first:5.1%} {told['busy']:5.1%}", flush=True)


if __name__ == "__main__":
    main()
