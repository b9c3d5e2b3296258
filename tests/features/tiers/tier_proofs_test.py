"""Verified and encrypted topics, and copies of topics, whose records are only in the object store."""

import concurrent.futures
import contextlib
import datetime
import fcntl
import json
import signal
import time
import urllib.error
import urllib.request

import pytest
from dlog_command import dlog, dlog_at
from node import Node, files_below
from tiering import create_tiered, remote_segments, tier_settings, wait_for_tier, wait_until_remote_only
from waiting import PATIENCE_S, eventually

full = pytest.mark.full
VERIFIED = {"verification": "true"}
COUNT = 600  # More than one tile of hashes.


def lines(first: int, end: int) -> str:
    return "".join(f"{number}\n" for number in range(first, end))


def checkpoint(node, topic: str, size: int = COUNT) -> str:
    """Waits until partition 0's signed tree has `size` leaves, and returns its root."""
    url = f"http://{node.host}:{node.http_port}/v1/proofs/{topic}/0/checkpoint"

    def read() -> list[str]:
        with urllib.request.urlopen(url, timeout=PATIENCE_S) as response:
            return response.read().decode().splitlines()

    return eventually(read, until=lambda note: note[1] == str(size), ignoring=urllib.error.HTTPError)[2]


def fill(node, topic: str, config: dict[str, str] = VERIFIED) -> None:
    """Creates a topic of COUNT records, and waits until its leader has none of them on disk."""
    create_tiered(node, topic, config=config)
    dlog(node, "produce", topic, text=lines(0, COUNT))
    wait_until_remote_only(node, topic, COUNT)


def proven_value(node, topic: str, offset: int) -> str:
    receipt = node.folder / "receipt"
    eventually(lambda: dlog(node, "prove", f"{topic}:0@{offset}", "--output", receipt) is not None,
               "the record has a receipt", ignoring=AssertionError)
    return dlog_at(None, "verify", receipt).partition("Its value: ")[2].strip()


def tree_files(node, topic: str, pattern: str = "*.tree") -> list:
    return files_below(node.data / "topics" / topic, pattern)


def local_bytes(node, topic: str) -> int:
    return sum(path.stat().st_size for path in tree_files(node, topic, "*.log"))


@contextlib.contextmanager
def without_records(store):
    segments = remote_segments(store)
    for path in segments:
        path.rename(path.with_suffix(".hidden"))
    yield
    for path in segments:
        path.with_suffix(".hidden").rename(path)


def owner(node) -> str:
    return f"unix:{node.data}/dlog.sock"


@full
def test_remote_records_have_receipts_and_offline_tools_report_them(node, tmp_path):
    fill(node, "deeds")
    assert proven_value(node, "deeds", 7) == "7"
    url = f"http://{node.host}:{node.http_port}/v1/proofs/deeds/0"
    assert json.loads(dlog_at(None, "audit", url, "--state", tmp_path / "state", "--json"))["hashed"] == COUNT
    assert node.stop() == 0

    folder = node.data / "topics" / "deeds"
    report = json.loads(dlog_at(None, "audit", folder, "--state", tmp_path / "state", "--json"))
    assert [report[name] for name in ("signed", "hashed", "deleted", "remote")] == [COUNT, 0, 0, COUNT]
    assert f"offsets 0-{COUNT - 1} are only in tiered storage" in dlog_at(None, "log", "check", node.data)
    tree_files(node, "deeds", "leaves.tree")[0].unlink()
    assert "NOT TO BE TRUSTED" not in dlog_at(None, "audit", folder, "--state", tmp_path / "state", code=3)


@full
def test_records_in_an_unreadable_store_are_unavailable_and_not_absent(node, store):
    fill(node, "leases")
    with without_records(store), pytest.raises(urllib.error.HTTPError) as failure:
        urllib.request.urlopen(f"http://{node.host}:{node.http_port}/v1/proofs/leases/0/records/0")
    assert failure.value.code == 503


@full
@pytest.mark.parametrize("lost", ["*.tree", "leaves.tree"])
def test_a_lost_tree_waits_for_the_store_and_holds_back_retention(node, store, lost):
    fill(node, "deeds")
    signed = checkpoint(node, "deeds")
    assert node.stop() == 0
    for path in tree_files(node, "deeds", lost):
        path.unlink()

    with without_records(store):
        node.start()
        node.wait_for_log("only in tiered storage, which cannot be read now")
        assert "tiered storage" in dlog(node, "prove", "deeds:0@7", code=1)
        # The second topic shows that retention has run.
        create_tiered(node, "clock")
        dlog(node, "produce", "clock", text="tick\n")
        for topic in ("deeds", "clock"):
            dlog(node, "topic", "alter", topic, "-c", "retention.ms=1")
        wait_for_tier(node, "clock", "log_start_offset", 1)
        assert wait_for_tier(node, "deeds", "log_start_offset", 0)["partitions"][0]["log_start_offset"] == 0

    assert checkpoint(node, "deeds") == signed
    wait_for_tier(node, "deeds", "log_start_offset", COUNT)
    assert "tampered" not in node.log


@full
def test_a_corrupt_hash_of_a_remote_record_is_rebuilt(node):
    fill(node, "deeds")
    signed = checkpoint(node, "deeds")
    with tree_files(node, "deeds", "leaves.tree")[0].open("r+b") as leaves:
        leaves.write(b"wrong")
    assert proven_value(node, "deeds", 1) == "1"
    assert checkpoint(node, "deeds") == signed
    node.wait_for_log("rebuilding them")
    assert "tampered" not in node.log


@full
def test_a_new_replica_takes_the_hashes_from_the_others(cluster, store):
    first = cluster.nodes[1]
    fill(first, "deeds")
    signed = checkpoint(first, "deeds")
    leaves = tree_files(first, "deeds", "leaves.tree")[0].read_bytes()
    for one in cluster.nodes.values():
        checkpoint(one, "deeds")
        eventually(lambda: local_bytes(one, "deeds"), equals=0, ignoring=FileNotFoundError)
    with without_records(store):
        cluster.add(4)
        new = cluster.nodes[4]
        dlog(first, "cluster", "drain", 2)
        eventually(lambda: [path.read_bytes() for path in tree_files(new, "deeds", "leaves.tree")], equals=[leaves])
        assert local_bytes(new, "deeds") == 0
    # Without node 1, a checkpoint needs the new replica's signature.
    first.kill()
    assert checkpoint(new, "deeds") == signed
    assert proven_value(new, "deeds", 7) == "7"


@full
def test_recovery_rebuilds_the_tree_of_a_whole_history(node, store, tmp_path):
    for topic in ("deeds", "trimmed"):
        fill(node, topic)
    dlog(node, "topic", "erase", "trimmed", "--partition", 0, "--before", 10)
    signed = checkpoint(node, "deeds")

    def offsets() -> dict[str, int]:
        topics = json.loads(dlog_at(None, "tier", "recover", store, "--dry-run", "--json"))
        return {topic["name"]: topic["offsets"] for topic in topics}

    eventually(offsets, equals={"deeds": COUNT, "trimmed": COUNT - 10}, ignoring=AssertionError)
    node.kill()
    with Node(tmp_path / "second", tier_settings(store)) as second:
        assert "read-only" in dlog_at(owner(second), "tier", "recover", store, "deeds", "--read-only", code=1)
        assert "cannot override" in dlog_at(owner(second), "tier", "recover", store, "-c", "encryption=none", code=2)
        assert "its first records were deleted" in dlog_at(owner(second), "tier", "recover", store, code=1)
        assert checkpoint(second, "deeds") == signed
        dlog(second, "produce", "deeds", text="new\n")
        assert (proven_value(second, "deeds", 7), proven_value(second, "deeds", COUNT)) == ("7", "new")
        dlog_at(owner(second), "tier", "recover", store, "trimmed", "-c", "verification=false")
        assert dlog(second, "consume", "trimmed") == lines(10, COUNT)


def test_forget_shreds_a_value_that_is_only_in_the_store(node, store):
    create_tiered(node, "people", config={"encryption": "per-key"})
    dlog(node, "produce", "people", "--key-separator", ":", text="ann:lives in Rome\nbob:lives in Oslo\n")
    wait_until_remote_only(node, "people", 2)
    assert dlog(node, "consume", "people") == "lives in Rome\nlives in Oslo\n"
    dlog(node, "forget", "people", "--key", "ann")
    left = dlog(node, "consume", "people")
    assert "Rome" not in left and "Oslo" in left
    assert node.stop() == 0
    assert not any(b"lives in" in path.read_bytes() for path in files_below(store))


@full
def test_a_backup_has_the_remote_records_and_their_commit_times(node, tmp_path):
    fill(node, "deeds")
    first_part = datetime.datetime.now(datetime.UTC)
    at = first_part.strftime("%Y-%m-%dT%H:%M:%S.%f")[:-3] + "Z"
    eventually(lambda: time.time() > first_part.timestamp() + 0.002)
    dlog(node, "produce", "deeds", text=lines(COUNT, COUNT + 5))
    wait_until_remote_only(node, "deeds", COUNT + 5)
    dlog_at(owner(node), "backup", "create", tmp_path / "backups", "deeds")
    dlog_at(None, "backup", "verify", tmp_path / "backups")

    with Node(tmp_path / "untiered") as untiered:
        dlog_at(owner(untiered), "backup", "restore", tmp_path / "backups", "deeds")
        assert dlog(untiered, "consume", "deeds") == lines(0, COUNT + 5)
        assert checkpoint(untiered, "deeds", COUNT + 5) == checkpoint(node, "deeds", COUNT + 5)
    dlog_at(owner(node), "backup", "restore", tmp_path / "backups", "deeds", "--to", at, "--as", "earlier")
    wait_until_remote_only(node, "earlier", COUNT)
    assert dlog(node, "consume", "earlier") == lines(0, COUNT)


@full
@pytest.mark.parametrize("is_tiered", [False, True])
def test_a_mirror_copies_and_compares_remote_records(node, tmp_path, is_tiered):
    fill(node, "deeds", VERIFIED | {"remote.log.delete.on.disable": "true"})
    with Node(tmp_path / "target", tier_settings(tmp_path / "other") if is_tiered else {}) as target:
        clusters = ("--from", owner(node), "--to", owner(target))
        dlog_at(None, "mirror", *clusters, "--once")
        if is_tiered:
            wait_until_remote_only(target, "deeds", COUNT)
        dlog(node, "produce", "deeds", text=lines(COUNT, COUNT + 5))
        wait_until_remote_only(node, "deeds", COUNT + 5)
        dlog_at(None, "mirror", *clusters, "--once")
        dlog_at(None, "mirror", "status", *clusters)
        assert dlog(target, "consume", "deeds") == lines(0, COUNT + 5)
        assert checkpoint(target, "deeds", COUNT + 5) == checkpoint(node, "deeds", COUNT + 5)
        assert "delete.on.disable" not in dlog(target, "topic", "describe", "deeds")


@full
def test_a_record_that_is_being_downloaded_does_not_count_as_absent(node, store, tmp_path):
    fill(node, "deeds", {})
    with Node(tmp_path / "target") as target, concurrent.futures.ThreadPoolExecutor() as pool:
        mirror = ("mirror", "--from", owner(node), "--to", owner(target), "--once")
        dlog_at(None, *mirror)
        assert node.stop() == 0
        node.start()
        with contextlib.ExitStack() as leases:
            for path in remote_segments(store):
                # A write lease blocks the node's next open. SIGURG, unlike SIGIO, does not end this process.
                held = leases.enter_context(path.open("rb"))
                fcntl.fcntl(held, fcntl.F_SETSIG, signal.SIGURG)
                eventually(lambda: fcntl.fcntl(held, fcntl.F_SETLEASE, fcntl.F_WRLCK), equals=0, ignoring=OSError)
            # The second run compares the last records of both clusters.
            resumed = pool.submit(dlog_at, None, *mirror)
            assert "not readable yet" in dlog(node, "topic", "erase", "deeds", "--record", 0, code=1)
        resumed.result()
        assert dlog(target, "consume", "deeds") == lines(0, COUNT)


@full
def test_repartition_reads_remote_records(node):
    fill(node, "events", {})
    dlog(node, "topic", "repartition", "events", "wider", "--partitions", 2)
    assert sorted(map(int, dlog(node, "consume", "wider").split())) == list(range(COUNT))
