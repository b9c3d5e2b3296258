"""The rate of a backup beside that of dd and cp on the same disk, and the time of an incremental one.

A topic grows in slices. After each, three programs write as many bytes and sync them, in changing order: a backup of
the slice, dd from /dev/zero, and cp of a file in the page cache. The node's records are in the page cache too.

With --sparse the values are zeros, and holes are punched into all files after each slice has been measured. So 100 GB
need the space of three slices and a hundredth. Every byte is still fetched, hashed, written and synced; only verify
reads holes instead of the disk, and restore is left out.
"""

import argparse
import os
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/support"))

import wire  # noqa: E402
from node import BINARY, Node, child_cpu_s, cpu_s  # noqa: E402

MB = 1_000_000


def produce(node: Node, batch: bytes, count: int, partitions: int) -> None:
    with wire.Connection(node.port) as connection:
        for i in range(count):
            assert connection.produce("load", i % partitions, batch)[0] == 0


def measure(node: Node, *commands: list) -> tuple[float, float, float]:
    """Returns seconds, the commands' CPU-seconds, and the node's."""
    os.sync()
    before = (time.monotonic(), child_cpu_s(), cpu_s(node.pid))
    for command in commands:
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return time.monotonic() - before[0], child_cpu_s() - before[1], cpu_s(node.pid) - before[2]


def punch_holes(folder: pathlib.Path, done: dict[pathlib.Path, int]) -> None:
    """`done` has the bytes of each file that have their holes already."""
    for file in folder.rglob("*.log"):
        start, size = done.get(file, 0), file.stat().st_size
        if size > start + MB:
            subprocess.run(["fallocate", "--dig-holes", "-o", str(start), "-l", str(size - start), file], check=True)
            done[file] = size


def show(name: str, size_mb: float, runs: list[tuple[float, float, float]]) -> None:
    rates = sorted(size_mb / run[0] for run in runs)
    own, nodes = (statistics.median(run[i] for run in runs) * 1000 / size_mb for i in (1, 2))
    print(f"{name:10} {statistics.median(rates):5.0f} MB/s ({rates[0]:.0f} to {rates[-1]:.0f}), "
          f"CPU-seconds per GB: {own:.2f} its own, {nodes:.2f} the node's")


def run(options: argparse.Namespace, folder: pathlib.Path, node: Node) -> None:
    values = [bytes(MB - 100)] if options.sparse else [random.randbytes(990) for _ in range(1000)]
    batch = wire.Batch(values, timestamp_ms=int(time.time() * 1000)).encode()
    slice_mb = round(options.gb * 1000 / options.slices)
    saved, model, copy = folder / "saved", folder / "model", folder / "copy"
    create = [BINARY, "backup", "create", saved, "--no-secrets", "-b", node.bootstrap]
    zeros = ["dd", "if=/dev/zero", f"bs={MB}", f"count={slice_mb}", "conv=fsync", "status=none"]
    subprocess.run([*zeros, f"of={model}"], check=True)
    programs = {
        "backup": [create],
        "dd": [[*zeros, f"of={copy}"]],
        "cp": [["cp", "--reflink=never", "--sparse=never", model, copy], ["sync", copy]],
    }
    runs, punched = {name: [] for name in programs}, {}
    for number in range(options.slices):
        produce(node, batch, slice_mb, options.partitions)
        names = list(programs)
        for name in names[number % 3 :] + names[: number % 3]:
            runs[name].append(measure(node, *programs[name]))
            copy.unlink(missing_ok=True)
        if options.sparse:
            punch_holes(folder, punched)
    for name, measured in runs.items():
        show(name, slice_mb, measured)
    for name in ("dd", "cp"):
        ratios = [other[0] / own[0] for own, other in zip(runs["backup"], runs[name], strict=True)]
        print(f"a backup has {statistics.median(ratios):.2f} of the rate of {name}")
    total_mb = slice_mb * options.slices
    print(f"incremental on {total_mb} MB, nothing new: {measure(node, create)[0]:.2f} s")
    produce(node, batch, 10, options.partitions)
    print(f"incremental on {total_mb} MB, 10 MB new: {measure(node, create)[0]:.2f} s")
    show("verify", total_mb, [measure(node, [BINARY, "backup", "verify", saved])])
    if not options.sparse:
        restore = [BINARY, "backup", "restore", saved, "load", "--as", "back", "-b", node.bootstrap]
        show("restore", total_mb, [measure(node, restore)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gb", type=float, default=1)
    parser.add_argument("--slices", type=int, default=3)
    parser.add_argument("--partitions", type=int, default=4)
    parser.add_argument("--sparse", action="store_true")
    parser.add_argument("--folder", help="a folder on the disk to measure; by default the temporary one")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="dlog-bench-", dir=options.folder) as name:
        folder = pathlib.Path(name)
        with Node(folder / "node") as node:
            with wire.Connection(node.port) as connection:
                assert connection.create_topic("load", options.partitions) == 0
            run(options, folder, node)


if __name__ == "__main__":
    main()
