"""Runs the Go and Java benchmarks, each of which prints one line per round: WORKLOAD DLOG_CPU_S BASELINE_CPU_S."""

import argparse
import collections
import pathlib
import statistics
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parents[1] / "tests/support"), str(HERE.parents[1] / "sdk/python/src")]

from dlog.testing import Node  # noqa: E402
from node import BINARY  # noqa: E402
from sdk_builds import execute, go_program, java_program  # noqa: E402


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--records", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    print("| workload | dlog, CPU s | baseline, CPU s | ratio (range) |\n| --- | --- | --- | --- |")
    for language in "Go", "Java":
        with Node(program=BINARY) as node:
            if language == "Go":
                command = go_program(HERE / "overhead.go", node.directory)
            else:
                command = java_program(HERE / "Overhead.java", node.directory, flags=())
            rounds = collections.defaultdict(list)
            # Two more rounds warm up the caches and the JIT compiler.
            for line in execute(*command, node.address, options.records, options.rounds + 2, cwd=HERE).splitlines():
                workload, *seconds = line.split()
                rounds[workload].append(tuple(map(float, seconds)))
        for workload, pairs in rounds.items():
            own, baseline = map(statistics.median, zip(*pairs[2:], strict=True))
            ratios = [first / second for first, second in pairs[2:]]
            spread = f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
            print(f"| {language} `{workload}` | {own:.3f} | {baseline:.3f} | {spread} |", flush=True)


if __name__ == "__main__":
    main()
