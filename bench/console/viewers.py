"""The CPU and memory that the console costs a node with 10,000 topics, without viewers and with ten.

The figures are differences to a node without a console, which has the same topics during the same minutes. Each viewer
is another user, and the numbers keep changing. The goals are 1 % of a core with viewers, and 0.2 % without.
"""

import argparse
import pathlib
import statistics
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
for path in ("tests/support", "tests/system/console"):
    sys.path.insert(0, str(ROOT / path))

from large_node import browser_of, fill  # noqa: E402
from node import Node, cpu_s  # noqa: E402
from web import Visitor  # noqa: E402


def look(visitor: Visitor, end: float) -> None:
    """Sends the requests of the overview page until `end`."""
    past_at = 0
    for _ in visitor.events("/v1/cluster"):
        if time.monotonic() > end:
            return
        if time.monotonic() > past_at:
            past_at = time.monotonic() + visitor.get("/v1/cluster/past?minutes=30")["step_ms"] / 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=60, help="of each round, with and without viewers")
    options = parser.parse_args()
    with Node() as node, Node(settings={"http": "off"}) as other:
        producers = [fill(node), fill(other)]
        browsers = [browser_of(node, f"user-{n}") for n in range(10)]
        shares = {0: [], 10: []}
        for count in list(shares) * options.rounds:
            end = time.monotonic() + options.seconds
            viewers = [threading.Thread(target=look, args=(browser, end)) for browser in browsers[:count]]
            before = cpu_s(node.pid) - cpu_s(other.pid)
            for viewer in viewers:
                viewer.start()
            while time.monotonic() < end:
                for producer in producers:
                    producer.produce("topic-7", "a record")
                time.sleep(1)
            shares[count].append((cpu_s(node.pid) - cpu_s(other.pid) - before) / options.seconds * 100)
            for viewer in viewers:
                viewer.join()
        for producer in producers:
            producer.flush()
        for count, rounds in shares.items():
            spread = f"({min(rounds):.2f} to {max(rounds):.2f})"
            print(f"{count:2} viewers: {statistics.median(rounds):.2f} % of a core {spread}")
        with_mb, without_mb = (one.resident_bytes() / 1e6 for one in (node, other))
        print(f"memory: {with_mb:.0f} MB with a console, {without_mb:.0f} MB without")


if __name__ == "__main__":
    main()
