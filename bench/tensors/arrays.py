"""Measures commits beside Icechunk, reads beside zarr's LocalStore, and the memory of a slice. See README.md."""

import argparse
import contextlib
import multiprocessing
import os
import pathlib
import pickle
import statistics
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(ROOT / "tests/support"), str(ROOT / "sdk/python/src")]
os.environ.update(
    AWS_EC2_METADATA_DISABLED="true", AWS_REQUEST_CHECKSUM_CALCULATION="when_required", ICECHUNK_NO_LOGS="1"
)

import numpy as np  # noqa: E402
import psutil  # noqa: E402
import zarr  # noqa: E402
from ceph import Ceph  # noqa: E402
from dlog.testing import Node  # noqa: E402
from node import BINARY  # noqa: E402

WRITERS = 8
ROW = 4096  # float32 values in a writer's chunk
PROCESSES = multiprocessing.get_context("spawn")


def cpu_s() -> float:
    """The CPU time of this process and all its descendants: clients, the node, its engine and Ceph."""
    processes = [psutil.Process(), *psutil.Process().children(recursive=True)]
    return sum(sum(process.cpu_times()[:2]) for process in processes)


class DLog:
    def __init__(self, dataset):
        self.dataset = dataset

    def commit(self, change):
        with self.dataset.commit() as transaction:
            change(transaction.store)

    def store(self):
        return self.dataset.store()


class Icechunk:
    def __init__(self, ceph):
        import icechunk

        options = {"endpoint_url": ceph.url, "allow_http": True, "force_path_style": True, "region": "us-east-1"}
        storage = icechunk.s3_storage(bucket="backups", prefix="icechunk", from_env=True, **options)
        self.repository = icechunk.Repository.create(storage)

    def commit(self, change):
        import icechunk

        session = self.repository.writable_session("main")
        change(session.store)
        session.commit("write", rebase_with=icechunk.ConflictDetector())

    def store(self):
        return self.repository.readonly_session("main").store


def write_rows(system, row, barrier, seconds, counts):
    values = np.random.default_rng(row).random(ROW, "f4")

    def change(store):
        values[0] = counts[row] + 1
        zarr.open_array(store, path="a", zarr_format=3)[row] = values

    system.commit(change)
    barrier.wait()
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        system.commit(change)
        counts[row] += 1
    barrier.wait()
    barrier.wait()


def measure_commits(label, system, seconds):
    system.commit(lambda store: zarr.create_array(store, name="a", shape=(WRITERS, ROW), chunks=(1, ROW), dtype="f4"))
    barrier, counts = PROCESSES.Barrier(WRITERS + 1, timeout=600), PROCESSES.Array("i", WRITERS)
    writers = [
        PROCESSES.Process(target=write_rows, args=(system, row, barrier, seconds, counts), daemon=True)
        for row in range(WRITERS)
    ]
    for writer in writers:
        writer.start()
    barrier.wait()
    start, start_cpu = time.monotonic(), cpu_s()
    barrier.wait()
    elapsed, used = time.monotonic() - start, cpu_s() - start_cpu
    barrier.wait()
    for writer in writers:
        writer.join()
    stored = zarr.open_array(system.store(), path="a", mode="r")[:, 0].tolist()
    verdict = "" if stored == list(counts) else f"; LOST COMMITS: stored {stored}, acknowledged {list(counts)}"
    print(f"{label}: {sum(counts) / elapsed:.1f} commits/s, {sum(counts) / used:.1f} per CPU-second{verdict}")


def commits(client, directory, options):
    with contextlib.closing(Ceph(directory)) as ceph:
        os.environ.update(ceph.variables)
        measure_commits("DLog, topic", DLog(client.dataset("topic")), options.seconds)
        measure_commits("Icechunk, S3", Icechunk(ceph), options.seconds)
        bucket = client.dataset("bucket", bucket="s3://backups/dlog?region=us-east-1")
        measure_commits("DLog, S3", DLog(bucket), options.seconds)


def reads(client, directory, options):
    values = np.random.default_rng(0).normal(size=(options.mebibytes, 512, 512)).round(2).astype("f4")
    for codec, compressors in [("zstd", "auto"), ("none", None)]:
        dataset, layout = client.dataset(codec), {"name": "a", "chunks": (1, 512, 512), "compressors": compressors}
        zarr.create_array(directory / codec, data=values, **layout)
        with dataset.commit() as transaction:
            zarr.create_array(transaction.store, data=values, **layout)
        stores = {"DLog": dataset.store, "LocalStore": lambda: zarr.storage.LocalStore(directory / codec)}  # noqa: B023
        rounds = {label: [] for label in stores}
        for _ in range(options.rounds):
            for label, store in stores.items():
                start_cpu, start = cpu_s(), time.monotonic()
                result = zarr.open_array(store(), path="a", mode="r")[:]
                rounds[label].append((time.monotonic() - start, cpu_s() - start_cpu))
                assert (result == values).all()
        own, local = ([options.mebibytes / statistics.median(each) for each in zip(*rounds[label])] for label in stores)
        for unit, mine, theirs in zip(["MiB/s", "MiB per CPU-second"], own, local):
            print(f"reads, {codec}: DLog {mine:.0f}, LocalStore {theirs:.0f} {unit}; ratio {mine / theirs:.2f}")
    array, times = client.dataset("zstd")["a"], []
    for row in np.random.default_rng(0).permutation(options.mebibytes)[:40]:
        start = time.monotonic()
        array[row]
        times.append(time.monotonic() - start)
    print(f"one random chunk: {statistics.median(times) * 1000:.1f} ms")
    for rows in (1, 16, options.mebibytes):
        with PROCESSES.Pool(1) as pool:
            growth = pool.apply(peak_growth, (pickle.dumps(client.dataset("zstd")), rows))
        print(f"memory for {rows} of {options.mebibytes} MiB: {growth:.0f} MiB")


def peak_growth(pickled, rows):
    def mebibytes(field):
        return int(pathlib.Path("/proc/self/status").read_text().split(f"{field}:")[1].split()[0]) / 1024

    array = pickle.loads(pickled)["a"]
    before = mebibytes("VmRSS")
    array[:rows]
    return mebibytes("VmHWM") - before


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=["commits", "reads"])
    parser.add_argument("--seconds", type=float, default=10, help="how long the writers of each system run")
    parser.add_argument("--mebibytes", type=int, default=256, help="the size of the array that is read")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    for workload in (commits, reads):
        if options.only in (None, workload.__name__):
            with Node(program=BINARY) as node, tempfile.TemporaryDirectory() as directory:
                workload(node.connect(timeout=120), pathlib.Path(directory), options)


if __name__ == "__main__":
    main()
