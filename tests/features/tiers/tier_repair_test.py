"""The leader replaces damaged objects, and copes with leftovers, clones and repeated unclean recoveries."""

import shutil
import struct
import time

import confluent_kafka as kafka
import confluent_kafka.admin
import crc32c
import pytest
from dlog_command import dlog, dlog_at
from node import Node, NodeCluster, files_below
from tiering import (
    create_tiered, remote_segments, tier_settings, tier_status, wait_until_remote_only, wait_until_uploaded,
)
from waiting import PATIENCE_S, eventually

pytestmark = pytest.mark.full

STAYS_LOCAL = {"local.retention.ms": "-2"}


def lines(start: int, end: int, kind: str = "record") -> str:
    return "".join(f"{kind}-{number:06}\n" for number in range(start, end))


def write(node, start: int, end: int, kind: str = "record") -> None:
    producer = kafka.Producer({"bootstrap.servers": node.bootstrap, "enable.idempotence": True})
    for value in lines(start, end, kind).splitlines():
        producer.produce("t", value, value)
    assert producer.flush(PATIENCE_S) == 0


def upload(node, *ends: int) -> None:
    """Gives the topic at least one remote segment for each of `ends`, after the first."""
    for start, end in zip(ends, ends[1:]):
        write(node, start, end)
        wait_until_uploaded(node, "t", end)


def segment_at(store, offset: int):
    return max(path for path in remote_segments(store) if int(path.name.split(".")[0]) <= offset)


def wait_for_new_object(store, folder: str, known: set[str]) -> None:
    eventually(lambda: names_in(store, folder) - known, f"there is a new object in {folder}")


def names_in(store, folder: str) -> set[str]:
    return {path.name for path in files_below(store) if path.parent.name == folder and "~" not in path.name}


def wait_for_error(node, text: str) -> None:
    eventually(lambda: tier_status(node, "t").get("error") or "", "the error appears", until=lambda got: text in got)
    wait_for_failures(node)


def wait_for_failures(node) -> None:
    before = node.metric("dlog_tier_errors_total")
    eventually(lambda: node.metric("dlog_tier_errors_total") >= before + 2, "two more attempts fail")


def restart(node, settings: dict[str, str]) -> None:
    assert node.stop() == 0
    node.settings = settings
    node.start()


DAMAGES = {
    "missing": lambda path: path.unlink(),
    "no index": lambda path: path.with_suffix(".meta").unlink(),
    "truncated": lambda path: path.write_bytes(path.read_bytes()[:-1]),
    "changed": lambda path: path.write_bytes(path.read_bytes()[:-1] + b"!"),
}


@pytest.mark.parametrize("damage", DAMAGES)
def test_a_damaged_segment_is_uploaded_again_before_the_local_drop(tmp_path, store, damage):
    # Hashes are checked only for segments older than tier.segment.ms, which the first ones are by the third upload.
    with Node(tmp_path / "node", tier_settings(store)) as node:
        create_tiered(node, "t", config=STAYS_LOCAL)
        upload(node, 0, 100, 200, 300)
        DAMAGES[damage](segment_at(store, 100))
        dlog(node, "topic", "alter", "t", "-c", "local.retention.ms=1")
        wait_until_remote_only(node, "t", 300)
        assert dlog(node, "consume", "t", "--count", 300) == lines(0, 300)


@pytest.mark.parametrize("replicas", ["all", "leader"])
def test_a_follower_checks_the_records_only_if_all_replicas_verify(tmp_path, store, replicas):
    with NodeCluster(tmp_path / "cluster", 3, tier_settings(store, {"tier-verify-replicas": replicas})) as cluster:
        first, _, follower = cluster.nodes.values()
        admin = kafka.admin.AdminClient({"bootstrap.servers": first.bootstrap})
        config = {"remote.storage.enable": "true", "segment.ms": "100"}
        topic = kafka.admin.NewTopic("t", 1, replica_assignment=[[1, 2, 3]], config=config)
        admin.create_topics([topic])["t"].result(PATIENCE_S)

        def has_first_record() -> bool:
            return any(b"record-000000" in log.read_bytes() for log in files_below(follower.data / "topics/t", "*.log"))

        upload(first, 0, 100, 200, 300)
        eventually(has_first_record, "the follower has the records", ignoring=FileNotFoundError)
        # The follower gets its own copy of the objects, so that the leader cannot repair the damage.
        assert follower.stop() == 0
        copy = tmp_path / "copy"
        for path in files_below(store):
            if path.suffix in (".log", ".meta"):
                (copy / path.relative_to(store)).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(path, copy / path.relative_to(store))
        changed = segment_at(copy, 0)
        DAMAGES["changed"](changed)
        follower.settings = follower.settings | {"tier": copy.as_uri()}
        follower.start()
        dlog(first, "topic", "alter", "t", "-c", "local.retention.ms=1")
        if replicas == "all":
            eventually(lambda: changed.name in follower.log, "the follower names the object")
            assert has_first_record()
        else:
            eventually(has_first_record, "the follower drops the records", equals=False, ignoring=FileNotFoundError)


@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_a_new_leader_uploads_a_missing_last_segment_again(node, store, policy):
    create_tiered(node, "t", config=STAYS_LOCAL | {"cleanup.policy": policy})
    upload(node, 0, 1, 2)
    assert node.stop() == 0
    first = segment_at(store, 0)
    segment_at(store, 1).unlink()
    node.start()
    upload(node, 2, 3)
    eventually(lambda: dlog_at(None, "tier", "verify", store), "the store is intact", ignoring=AssertionError)
    assert policy == "compact" or first.exists()


def test_nothing_is_replaced_in_another_store_or_in_an_old_copy(tmp_path, node, store):
    create_tiered(node, "t", config=STAYS_LOCAL)
    upload(node, 0, 100)
    right = node.settings
    assert node.stop() == 0
    shutil.copytree(store, tmp_path / "old")
    node.start()
    upload(node, 100, 200, 300)
    for other in (tmp_path / "empty", tmp_path / "old"):
        restart(node, tier_settings(other))
        before = remote_segments(other)
        wait_for_error(node, str(other))
        assert remote_segments(other) == before
    restart(node, right)
    upload(node, 300, 400)


def test_a_segment_with_remote_only_records_stays_listed(tmp_path, store):
    """One remote segment spans several local ones, of which only the first are dropped."""
    settings = tier_settings(store)
    with Node(tmp_path / "node", settings) as node:
        create_tiered(node, "t", config=STAYS_LOCAL | {"segment.bytes": "1048576", "remote.log.copy.disable": "true"})
        text = "".join(f"{number:01000}\n" for number in range(4000))
        dlog(node, "produce", "t", "--quiet", text=text)
        dlog(node, "topic", "alter", "t", "-c", "remote.log.copy.disable=false")
        wait_until_uploaded(node, "t", 4000)
        dlog(node, "topic", "alter", "t", "-c", "local.retention.bytes=1500000")
        wait_until_remote_only(node, "t", 1)
        assert node.stop() == 0
        (segment,) = remote_segments(store)
        away = segment.rename(tmp_path / "away")
        node.start()
        wait_for_error(node, "restore the object")
        away.rename(segment)
        assert dlog(node, "consume", "t", "--count", 4000) == text

        segment.unlink()
        start = tier_status(node, "t")["partitions"][0]["local_start_offset"]
        dlog(node, "topic", "erase", "t", "--before", start)
        dlog(node, "topic", "alter", "t", "-c", "local.retention.bytes=-2", "-c", "local.retention.ms=1")
        wait_until_remote_only(node, "t", 4000)
        assert dlog(node, "consume", "t", "--count", 4000 - start).splitlines() == text.splitlines()[start:]


def test_objects_are_deleted_although_the_settings_no_longer_show_the_disabling(node, store):
    create_tiered(node, "t", config=STAYS_LOCAL)
    upload(node, 0, 100)
    tiered = node.settings
    restart(node, {})
    dlog(node, "topic", "alter", "t", "-c", "remote.storage.enable=false", "-c", "remote.log.delete.on.disable=true")
    dlog(node, "topic", "alter", "t", "-c", "remote.log.delete.on.disable=false")
    restart(node, tiered)
    eventually(lambda: remote_segments(store), "the objects are deleted", equals=[])
    assert dlog(node, "consume", "t", "--count", 100) == lines(0, 100)


def test_a_clone_that_is_ahead_deletes_nothing_while_the_original_runs(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store)) as node:
        create_tiered(node, "t")
        upload(node, 0, 100)
        wait_until_remote_only(node, "t", 100)
        assert node.stop() == 0
        shutil.copytree(node.data, tmp_path / "clone" / node.data.name, ignore=shutil.ignore_patterns("*.sock"))
        registrations = names_in(store, "1")
        node.start()
        wait_for_new_object(store, "1", registrations)
        with Node(tmp_path / "clone", node.settings) as clone:
            for one in (node, clone):
                eventually(lambda: "copy of this cluster" in (tier_status(one, "t").get("error") or ""), "it notices")
            dlog(clone, "topic", "erase", "t", "--before", 100)
            clone.wait_for_log("cannot delete objects")
            dlog(clone, "topic", "delete", "t")
            wait_for_failures(clone)
        assert dlog(node, "consume", "t", "--count", 100) == lines(0, 100)


def test_deletions_resume_once_the_conflict_is_deleted(node, store):
    create_tiered(node, "t")
    upload(node, 0, 100)
    (registration,) = eventually(lambda: [path for path in store.glob("clusters/*/nodes/1/*") if "~" not in path.name])
    registration.with_name(f"0.{2**62}.{'0' * 16}").touch()
    eventually(lambda: "/conflict" in (tier_status(node, "t")["error"] or ""), "the status names the conflict")
    dlog(node, "topic", "erase", "t", "--before", 100)
    node.wait_for_log("cannot delete objects")
    assert remote_segments(store)
    (registration.parent.parent / "conflict").unlink()
    eventually(lambda: remote_segments(store), "the expired segments are deleted", equals=[])
    eventually(lambda: tier_status(node, "t")["error"], "the error ends", until=lambda error: error is None)


def test_the_sweep_keeps_the_manifest_of_a_list_whose_claims_began_again(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store, {"tier-orphan-age-ms": "100"})) as node:
        create_tiered(node, "t")
        upload(node, 0, 10)
        partition = remote_segments(store)[0].parent
        cluster_id, *rest = partition.relative_to(store).parts
        wait_for_new_object(store, "topic", set())
        eventually(lambda: [name for name in names_in(store, "manifests") if not name.startswith("1.1.")])
        note = store.joinpath("clusters", cluster_id, "purged", *rest, f"9.1000000.{'0' * 16}")
        note.parent.mkdir(parents=True)
        note.touch()
        eventually(note.exists, "the sweep has run", equals=False)
        assert names_in(store, "manifests")


def add_producers(node, count: int, idle_s: int) -> None:
    """Adds producers with five batches at offset 0 to the checkpoint of "t", which has no transactions."""
    (path,) = files_below(node.data / "topics" / "t", "log.checkpoint")
    state = struct.pack("<hBBq", 0, 5, 0, int(time.time() - idle_s) * 1000) + bytes(5 * 24)
    file = bytearray(path.read_bytes())
    assert file.endswith(bytes(8)), "the empty transaction section follows the producers"
    file[-8:-8] = b"".join(struct.pack("<q", 2**62 + i) + state for i in range(count))
    struct.pack_into("<Iq", file, 36, struct.unpack_from("<I", file, 36)[0] + count, len(file))
    struct.pack_into("<I", file, 8, crc32c.crc32c(file[:8] + file[12:]))
    path.write_bytes(file)


@pytest.mark.parametrize("is_tiered, idle_s", [(False, 0), (True, 1000), (True, 0)])
def test_too_many_producers_delay_a_replica_only_if_they_could_duplicate_remote_records(cluster, is_tiered, idle_s):
    *kept, replaced = cluster.nodes.values()
    if is_tiered:
        create_tiered(cluster, "t")
    else:
        dlog(cluster, "topic", "create", "t", "-p", 1, "-c", "segment.ms=100", "-c", "retention.ms=1")
    write(cluster, 0, 10)
    for node in kept:
        node.wait_for_log("local_log_start_offset=10")
    replaced.kill()
    shutil.rmtree(replaced.data)
    for node in kept:
        assert node.stop() == 0
        add_producers(node, 180_000, idle_s)
    for node in cluster.nodes.values():
        node.start(0)
    is_delayed = is_tiered and idle_s == 0
    text = "cannot catch up yet" if is_delayed else "a new replica does not learn of"
    eventually(lambda: any(text in node.log for node in kept), "the leader reports the producers")
    if not is_delayed:
        dlog(cluster, "topic", "alter", "t", "-c", "retention.ms=-1", "-c", "local.retention.ms=-2")
        write(cluster, 10, 11)
        eventually(lambda: any(b"record-000010" in path.read_bytes()
                               for path in files_below(replaced.data / "topics" / "t", "*.log")),
                   "the replica catches up", ignoring=FileNotFoundError)


def test_a_running_leader_lists_nothing_in_a_store_that_has_replaced_its_own(tmp_path, node, store):
    create_tiered(node, "t")
    upload(node, 0, 100)
    wait_until_remote_only(node, "t", 100)
    # Without the marker of a store, the directory would count as unmounted.
    other = tmp_path / "other"
    other.mkdir()
    (other / ".store~").touch()
    right = store.rename(tmp_path / "right")
    other.rename(store)
    write(node, 100, 200)
    wait_for_error(node, "lacks the partition's manifest")
    (status,) = tier_status(node, "t")["partitions"]
    assert (status["local_start_offset"], status["uploaded_end_offset"]) == (100, 100)
    store.rename(other)
    right.rename(store)
    wait_until_remote_only(node, "t", 200)
    assert dlog(node, "consume", "t", "--count", 200) == lines(0, 200)


def test_an_object_of_a_later_claim_stops_the_search_for_orphans(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store, {"tier-orphan-age-ms": "100"})) as node:
        create_tiered(node, "t", config=STAYS_LOCAL)
        upload(node, 0, 1)
        (listed,) = remote_segments(store)
        start, claim, *rest = listed.name.split(".")
        later = listed.with_name(".".join([start, claim[:-1] + "9", *rest]))
        shutil.copy(listed, later)
        wait_for_error(node, later.name)


def test_write_caching_does_not_hold_back_uploads(node):
    create_tiered(node, "t", config={"write.caching": "true"})
    write(node, 0, 100)
    wait_until_remote_only(node, "t", 100)
    assert dlog(node, "consume", "t", "--count", 100) == lines(0, 100)


def test_an_upload_waits_for_bandwidth_but_does_not_delay_the_shutdown(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store, {"tier-upload-bytes-per-second": "1"})) as node:
        create_tiered(node, "t")
        dlog(node, "produce", "t", "--quiet", text="x" * 10_000 + "\n")
        eventually(lambda: tier_status(node, "t")["partitions"][0]["lag_ms"] > 1000, "the upload is overdue")
        assert remote_segments(store) == []
        restart(node, tier_settings(store, {"tier-upload-bytes-per-second": "100000"}))
        assert "shutdown timed out" not in node.log
        wait_until_remote_only(node, "t", 1)


def test_a_stale_segment_that_begins_before_the_log_start_is_replaced(tmp_path, store):
    """Without an object store, the survivor reuses the lost offsets, and moves its start into their segment."""
    settings = tier_settings(store, {"offsets-topic-replication-factor": "5"})
    with NodeCluster(tmp_path / "cluster", 5, settings) as cluster:
        first, _, survivor, *others = cluster.nodes.values()
        config = {"remote.storage.enable": "true", "unclean.leader.election.enable": "true",
                  "remote.log.copy.disable": "true"}
        admin = kafka.admin.AdminClient({"bootstrap.servers": first.bootstrap})
        topic = kafka.admin.NewTopic("t", 1, replica_assignment=[[3, 4, 5]], config=config)
        admin.create_topics([topic])["t"].result(PATIENCE_S)
        wait_until_uploaded(first, "t", 0)
        write(first, 0, 10, "kept")
        eventually(lambda: any(b"kept-000009" in path.read_bytes()
                               for path in files_below(survivor.data / "topics" / "t", "*.log")))
        survivor.kill()
        write(first, 10, 20, "lost")
        dlog(first, "topic", "alter", "t", "-c", "remote.log.copy.disable=false")
        wait_until_uploaded(first, "t", 20)
        for node in others:
            node.kill()
        tiered = survivor.settings
        survivor.settings = {name: value for name, value in tiered.items() if not name.startswith("tier")}
        survivor.start()
        write(first, 10, 30, "next")
        dlog(first, "topic", "erase", "t", "--before", 5)
        restart(survivor, tiered)
        wait_until_uploaded(first, "t", 30)
        dlog(first, "topic", "alter", "t", "-c", "local.retention.ms=1")
        wait_until_remote_only(first, "t", 30)
        assert dlog(first, "consume", "t", "--count", 25) == lines(5, 10, "kept") + lines(10, 30, "next")


def test_records_written_between_two_unclean_recoveries_win_over_listed_ones(tmp_path, store):
    """Without an object store, the first recovery reuses the lost offsets and cannot cut the list."""
    settings = tier_settings(store, {"offsets-topic-replication-factor": "5"})
    with NodeCluster(tmp_path / "cluster", 5, settings) as cluster:
        first, _, survivor, *others = cluster.nodes.values()
        config = {"remote.storage.enable": "true", "unclean.leader.election.enable": "true"}
        admin = kafka.admin.AdminClient({"bootstrap.servers": first.bootstrap})
        topic = kafka.admin.NewTopic("t", 1, replica_assignment=[[3, 4, 5]], config=config)
        admin.create_topics([topic])["t"].result(PATIENCE_S)
        # The leader creates __tiers through the controller, while all of its five replicas are up.
        wait_until_uploaded(first, "t", 0)

        def wait_for_copy(value: bytes) -> None:
            folder = survivor.data / "topics" / "t"
            eventually(lambda: any(value in path.read_bytes() for path in files_below(folder, "*.log")),
                       "the survivor has the records", ignoring=FileNotFoundError)

        write(first, 0, 10, "kept")
        wait_for_copy(b"kept-000009")
        survivor.kill()
        write(first, 10, 20, "lost")
        wait_until_uploaded(first, "t", 20)
        tiered = survivor.settings
        for node in (survivor, *others):
            node.settings = {name: value for name, value in node.settings.items() if not name.startswith("tier")}
        for node in others:
            node.kill()
        survivor.start()
        write(first, 10, 15, "next")
        for node in others:
            node.start()
        dlog(first, "cluster", "status", "--wait")
        for node in (*others, survivor):
            node.kill()
        survivor.settings = tiered
        survivor.start()
        write(first, 15, 30, "last")
        wait_until_uploaded(first, "t", 30)
        expected = lines(0, 10, "kept") + lines(10, 15, "next") + lines(15, 30, "last")
        assert dlog(first, "consume", "t", "--count", 30) == expected
