"""The memory of a node that lists a million remote segments.

Uploading them would take 67 TB, so make_manifests writes only their manifests and pages, and `dlog tier recover` adds
them to the lists of a real node. That node is compared with one that has recovered the same partitions with one segment
each. Both are measured after the recovery, and again after a restart, which replays the lists.
"""

import pathlib
import subprocess
import tempfile
import time

from node import BINARY, Node
from tiering import wait_until_uploaded

SETTLE_S = 5


def resident_mb(node: Node, segments: int) -> float:
    listed = wait_until_uploaded(node, "large")["remote_segments"]
    if listed != segments:
        raise RuntimeError(f"the node lists {listed} remote segments instead of {segments}")
    time.sleep(SETTLE_S)
    return node.resident_bytes() / 1e6


def measure(programs: pathlib.Path, partitions: int, segments_each: int) -> list[float]:
    """Returns the node's resident MB after the recovery, and after a restart."""
    with tempfile.TemporaryDirectory(prefix="bench-tiers-") as folder:
        store = pathlib.Path(folder) / "store"
        subprocess.run([programs / "tiers/make_manifests", store, str(partitions), str(segments_each)], check=True)
        with Node(pathlib.Path(folder) / "node", {"tier": store.as_uri()}) as node:
            recover = [BINARY, "tier", "recover", store.as_uri(), "--bootstrap", f"unix:{node.data}/dlog.sock"]
            subprocess.run(recover, check=True, stdout=subprocess.DEVNULL)
            recovered = resident_mb(node, partitions * segments_each)
            node.stop()
            node.start()
            return [recovered, resident_mb(node, partitions * segments_each)]


def report(programs: pathlib.Path, segments: int, partitions: int) -> None:
    each = segments // partitions
    few, many = measure(programs, partitions, 1), measure(programs, partitions, each)
    for moment, before, after in zip(("recovered", "restarted"), few, many, strict=True):
        case = f"{each * partitions} segments in {partitions} partitions, {moment}"
        print(f"memory, {case}: {after:.0f} MB, {after - before:.0f} MB more than with one segment each", flush=True)
