"""A node's CPU per gigabyte with and without encryption at rest, beside that of AES-256-CTR alone."""

import collections
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile

sys.path[:0] = [str(pathlib.Path(__file__).parents[2] / name) for name in ("tests/support", "tests/system/governance")]
from node import BINARY, Node, exact_cpu_s, files_below
from protected_nodes import new_key

GIGABYTES, ROUNDS = map(int, [*sys.argv[1:], *("2", "5")[len(sys.argv) - 1 :]])


def cipher_s() -> float:
    command = "openssl speed -mr -seconds 1 -bytes 16384 -evp aes-256-ctr".split()
    return 1e9 / float(subprocess.run(command, capture_output=True, check=True, text=True).stdout.split(":")[-1])


def node_s(node: Node, *words: str) -> float:
    before = exact_cpu_s(node.pid)
    command = [BINARY, "bench", *words, "load", "-n", str(GIGABYTES * 10**6), "-b", node.bootstrap]
    subprocess.run(command, capture_output=True, check=True)
    return (exact_cpu_s(node.pid) - before) / GIGABYTES


def measure(folder: pathlib.Path, is_encrypted: bool) -> dict[str, float]:
    with Node(folder, {"encryption-key": new_key(folder / "key")} if is_encrypted else {}) as node:
        costs = {"produce": node_s(node, "produce", "--size", "1000"), "consume, page cache": node_s(node, "consume")}
        node.stop()
        for path in files_below(node.data, "*.log"):
            with path.open() as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        node.start()
        return costs | {"consume, cold": node_s(node, "consume")}


ciphers, results = [], collections.defaultdict(lambda: ([], []))
for _ in range(ROUNDS):
    ciphers.append(cipher_s())
    for is_encrypted in (False, True):
        with tempfile.TemporaryDirectory() as scratch:
            for name, cost in measure(pathlib.Path(scratch), is_encrypted).items():
                results[name][is_encrypted].append(cost)
cipher = statistics.median(ciphers)
print(f"Median CPU-seconds per GB. The cipher alone takes {cipher:.2f}.\n")
print("| workload | plaintext | encrypted | added, in ciphers |\n| --- | ---: | ---: | --- |")
for name, (plain, encrypted) in results.items():
    added = [(after - before) / cipher for before, after in zip(plain, encrypted)]
    print(f"| {name} | {statistics.median(plain):.2f} | {statistics.median(encrypted):.2f} "
          f"| {statistics.median(added):.1f} ({min(added):.1f} to {max(added):.1f}) |")
