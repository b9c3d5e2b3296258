"""Measures the time from the start of a node with one topic to its first acknowledged record. The target is 100 ms."""

import argparse
import pathlib
import statistics
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "support"))

from node import Node  # noqa: E402
from wire import Batch, Connection  # noqa: E402


def restart_ms(node: Node) -> float:
    node.stop()
    started = time.monotonic()
    node.start()
    with Connection(node.port) as connection:
        assert connection.produce("t", 0, Batch([b"first"]).encode())[0] == 0
    return (time.monotonic() - started) * 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory, Node(pathlib.Path(directory)) as node:
        with Connection(node.port) as connection:
            assert connection.create_topic("t") == 0
        times = [restart_ms(node) for _ in range(options.rounds)]
    print(f"first record after {statistics.median(times):.0f} ms ({min(times):.0f} to {max(times):.0f}); target: 100")


if __name__ == "__main__":
    main()
