"""Records are uploaded, leave the disks, expire, and are deleted from the object store, also after failures."""

import fcntl
import secrets
import shutil
import signal
import socket
import subprocess

import confluent_kafka as kafka
import confluent_kafka.admin
import pytest
from dlog_command import dlog
from node import BINARY, Node, NodeCluster, files_below
from sql_clients import connect
from tiering import (
    FAST_TIER, create_tiered, remote_segments, tier_settings, tier_status, wait_until_remote_only, wait_until_uploaded,
)
from waiting import PATIENCE_S, eventually

OFF = ("-c", "remote.storage.enable=false", "-c", "remote.log.delete.on.disable=true")


def values(start: int, end: int, kind: str = "record") -> list[str]:
    return [f"{kind}-{number:06}-" + "x" * 80 for number in range(start, end)]


def produce(node, start: int, end: int, kind: str = "record") -> None:
    dlog(node, "produce", "t", "--quiet", "--timeout-ms", 200_000, text="\n".join(values(start, end, kind)) + "\n")


def produce_remote(node, *ends: int) -> None:
    """Gives the topic at least one remote segment for each of `ends`, after the first."""
    for start, end in zip(ends, ends[1:]):
        produce(node, start, end)
        wait_until_remote_only(node, "t", end)


def consume(node, count: int) -> list[str]:
    return dlog(node, "consume", "t", "--count", count).splitlines()


def partition_status(node) -> dict:
    return next(iter(tier_status(node, "t").get("partitions", [])), {})


def wait_for_start(node, offset: int) -> None:
    eventually(lambda: partition_status(node).get("log_start_offset"), "the log start moves", equals=offset)


def segment_starts(store) -> list[int]:
    return sorted(int(path.name.split(".")[0]) for path in remote_segments(store))


def objects(store) -> list[str]:
    """Returns the objects of topics."""
    return [path.name for path in files_below(store)
            if "~" not in path.name and path.is_file() and store / "clusters" not in path.parents]


def on_disk(node) -> bytes:
    contents = b""
    for path in files_below(node.data / "topics" / "t", "*.log"):
        try:
            contents += path.read_bytes()
        except FileNotFoundError:
            pass
    return contents


def delete_records(node, before: int) -> None:
    admin = kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
    for future in admin.delete_records([kafka.TopicPartition("t", 0, before)]).values():
        future.result(PATIENCE_S)


def wait_for_errors(node) -> None:
    """Waits for several attempts, each of which could have dropped records."""
    before = node.metric("dlog_tier_errors_total")
    eventually(lambda: node.metric("dlog_tier_errors_total") >= before + 3, "three attempts fail")


def test_records_are_uploaded_read_back_and_deleted(node, store):
    create_tiered(node, "t")
    produce_remote(node, 0, 100, 200)
    eventually(lambda: on_disk(node), "the records leave the disk", equals=b"")
    assert node.stop() == 0
    node.start()
    assert consume(node, 200) == values(0, 200)

    delete_records(node, 150)
    eventually(lambda: segment_starts(store), "the first objects are deleted", until=lambda starts: starts[0] >= 100)
    assert consume(node, 50) == values(150, 200)
    eventually(lambda: node.metric("dlog_tier_deleted_bytes_total") > 10_000, "the deleted bytes are counted")

    dlog(node, "topic", "delete", "t")
    eventually(lambda: objects(store), "all objects are deleted", equals=[])


def test_a_cluster_serves_remote_records_after_it_loses_their_leader(cluster):
    admin = kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    create_tiered(cluster, "t")
    produce_remote(cluster, 0, 100)
    leader = eventually(lambda: admin.list_topics("t", PATIENCE_S).topics["t"].partitions[0].leader,
                        "the responding node knows the leader", until=cluster.nodes.__contains__, ignoring=KeyError)
    for node in cluster.nodes.values():
        eventually(lambda: on_disk(node), "the records leave each disk", equals=b"")
    assert cluster.nodes[leader].stop() == 0
    produce_remote(cluster, 100, 200)
    assert consume(cluster, 200) == values(0, 200)


def test_tiering_is_rejected_without_an_object_store():
    with Node() as plain:
        assert "--tier URL" in dlog(plain, "topic", "create", "t", "-c", "remote.storage.enable=true", code=1)


@pytest.mark.full
def test_a_url_with_credentials_is_rejected_without_showing_them(tmp_path):
    command = [BINARY, "serve", "--data-dir", tmp_path, "--tier", "s3://ann:hunter2@bucket/prefix"]
    ended = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)
    assert ended.returncode != 0 and "tier.url" in ended.stderr and "hunter2" not in ended.stderr


@pytest.mark.full
def test_total_retention_applies_by_size_and_by_time_also_to_pages(node, store):
    create_tiered(node, "t")
    produce_remote(node, *range(0, 2001, 100))
    size = partition_status(node)["remote_bytes"]
    dlog(node, "topic", "alter", "t", "-c", f"retention.bytes={size // 2}")
    eventually(lambda: segment_starts(store)[0] >= 700, "about half of the objects are deleted")
    status = partition_status(node)
    assert status["remote_bytes"] >= size // 2
    start = status["log_start_offset"]
    assert consume(node, 2000 - start) == values(start, 2000)

    dlog(node, "topic", "alter", "t", "-c", "retention.ms=1")
    wait_for_start(node, 2000)
    eventually(lambda: remote_segments(store), "all segments are deleted", equals=[])


@pytest.mark.full
def test_a_vanished_store_drops_nothing_locally_but_total_retention_goes_on(node, store):
    create_tiered(node, "t", config={"local.retention.ms": "-2"})
    produce(node, 0, 100)
    wait_until_uploaded(node, "t", 100)
    away = store.rename(store.with_name("away"))
    dlog(node, "topic", "alter", "t", "-c", "local.retention.ms=1")
    wait_for_errors(node)
    produce(node, 100, 200)
    wait_for_errors(node)
    assert partition_status(node)["local_start_offset"] == 0
    assert consume(node, 200) == values(0, 200)

    dlog(node, "topic", "alter", "t", "-c", "retention.ms=1")
    wait_for_start(node, 200)
    dlog(node, "topic", "alter", "t", "-c", "retention.ms=-1")
    away.rename(store)
    produce_remote(node, 200, 300)
    eventually(lambda: segment_starts(store)[0], "the expired objects are deleted", equals=200)
    assert consume(node, 100) == values(200, 300)


@pytest.mark.full
def test_a_full_store_drops_nothing_locally(tmp_path, store):
    """A file size limit rejects the remote segment, but not the smaller local ones."""
    settings = tier_settings(store, {"tier-segment-ms": "3600000", "tier-segment-bytes": "8MiB"})
    with Node(tmp_path / "node", settings) as node:
        create_tiered(node, "t", config={"segment.bytes": "1048576", "remote.copy.lag.ms": "0",
                                         "remote.log.copy.disable": "true", "local.retention.ms": "-2"})
        produce(node, 0, 60_000)
        subprocess.run(["prlimit", "--pid", str(node.pid), "--fsize=4000000:"], check=True)
        dlog(node, "topic", "alter", "t", "-c", "remote.log.copy.disable=false", "-c", "local.retention.ms=1")
        wait_for_errors(node)
        assert ".log" in tier_status(node, "t")["error"]
        assert partition_status(node)["local_start_offset"] == 0 and remote_segments(store) == []
        subprocess.run(["prlimit", "--pid", str(node.pid), "--fsize=unlimited:"], check=True)
        wait_until_remote_only(node, "t", 50_000)
        assert consume(node, 60_000) == values(0, 60_000)


@pytest.mark.full
def test_a_node_stops_while_the_store_hangs(tmp_path, monkeypatch):
    for name, value in {"ACCESS_KEY_ID": "a", "SECRET_ACCESS_KEY": "b", "MAX_ATTEMPTS": "100"}.items():
        monkeypatch.setenv(f"AWS_{name}", value)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(PATIENCE_S)
        url = f"s3://bucket?endpoint=http://127.0.0.1:{silent.getsockname()[1]}&region=us-east-1"
        with Node(tmp_path, FAST_TIER | {"tier": url}) as node:
            create_tiered(node, "t")
            produce(node, 0, 100)
            with silent.accept()[0]:
                assert consume(node, 100) == values(0, 100)
                assert node.stop(wait_s=50) == 0
            assert "shutdown timed out" not in node.log


@pytest.mark.full
def test_tiering_is_turned_off_and_on_again(node, store):
    create_tiered(node, "t")
    produce_remote(node, 0, 100)
    dlog(node, "topic", "alter", "t", "-c", "local.retention.ms=-2")
    produce(node, 100, 200)
    wait_until_uploaded(node, "t", 200)
    assert "cannot become compacted" in dlog(node, "topic", "alter", "t", "-c", "cleanup.policy=compact", code=1)
    dlog(node, "topic", "alter", "t", *OFF)
    eventually(lambda: objects(store), "all objects are deleted", equals=[])
    assert consume(node, 100) == values(100, 200)

    dlog(node, "topic", "alter", "t", "-c", "remote.storage.enable=true", "-c", "local.retention.ms=1")
    produce_remote(node, 200, 300)
    assert consume(node, 200) == values(100, 300)


@pytest.mark.full
def test_turning_tiering_off_keeps_the_local_records_after_a_replica_was_replaced(cluster, store):
    create_tiered(cluster, "t", config={"local.retention.ms": "-2", "segment.bytes": "1048576"})
    produce(cluster, 0, 30_000)
    wait_until_uploaded(cluster, "t", 30_000)
    replaced = cluster.nodes[3]
    replaced.kill()
    produce(cluster, 30_000, 30_001)
    wait_until_uploaded(cluster, "t", 30_001)
    shutil.rmtree(replaced.data)
    replaced.start()
    eventually(lambda: b"record-030000" in on_disk(replaced), "the new replica has caught up")
    assert b"record-000000" in on_disk(replaced)
    dlog(cluster, "topic", "alter", "t", *OFF)
    eventually(lambda: objects(store), "all objects are deleted", equals=[])
    assert consume(cluster, 1) == values(0, 1)


@pytest.mark.full
def test_an_upload_that_arrives_after_the_deletion_of_its_topic_is_deleted(tmp_path, store):
    settings = tier_settings(store)
    with Node(tmp_path / "node", settings) as node:
        create_tiered(node, "t")
        produce_remote(node, 0, 100)
        late = remote_segments(store)[0]
        dlog(node, "topic", "delete", "t")
        eventually(lambda: [path for path in files_below(store) if "purged" in path.parts and "~" not in path.name],
                   "the list is purged")
        assert node.stop() == 0
        late.parent.mkdir(parents=True, exist_ok=True)
        late.write_bytes(b"late")
        node.settings = settings | {"tier-orphan-age-ms": "100"}
        node.start()
        eventually(lambda: [path for path in files_below(store) if "nodes" not in path.parts],
                   equals=[store / ".store~"])


@pytest.mark.full
def test_a_check_of_the_store_drops_nothing_if_tiering_was_turned_off_and_on_meanwhile(tmp_path, store):
    # A young segment is not read back whole, so the check ends with its only read of the records.
    settings = tier_settings(store, {"tier-segment-ms": "3600000", "tier-segment-bytes": "1024"})
    value = secrets.token_hex(2048)
    with Node(tmp_path / "node", settings) as node:
        create_tiered(node, "t", config={"local.retention.ms": "-2"})
        dlog(node, "produce", "t", text=value + "\n")
        wait_until_uploaded(node, "t", 1)
        with remote_segments(store)[-1].open("rb") as held:
            # A write lease blocks the node's next open. SIGURG, unlike SIGIO, does not end this process.
            fcntl.fcntl(held, fcntl.F_SETSIG, signal.SIGURG)
            fcntl.fcntl(held, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            dlog(node, "topic", "alter", "t", "-c", "local.retention.ms=1")
            eventually(lambda: fcntl.fcntl(held, fcntl.F_GETLEASE) != fcntl.F_WRLCK, "the node checks the object")
            dlog(node, "topic", "alter", "t", *OFF)
            eventually(lambda: objects(store), "all objects are deleted", equals=[])
            dlog(node, "topic", "alter", "t", "-c", "remote.storage.enable=true")
        wait_until_remote_only(node, "t", 1)
        assert consume(node, 1) == [value]


@pytest.mark.full
def test_a_dropped_table_keeps_its_objects_for_undrop(node, store):
    create_tiered(node, "t")
    produce_remote(node, 0, 100)
    create_tiered(node, "other")
    dlog(node, "produce", "other", text="one\n")
    wait_until_remote_only(node, "other", 1)
    with connect(node) as sql:
        sql.execute("DROP TABLE t")
        dlog(node, "topic", "delete", "other")
        eventually(lambda: node.metric("dlog_tier_deleted_segments_total"), "the collector has run")
        sql.execute("UNDROP TABLE t")
    assert consume(node, 100) == values(0, 100)


@pytest.mark.full
def test_compaction_shrinks_the_copy_in_the_store_and_leaves_the_log_on_disk(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store, {"log-cleaner-backoff-ms": "50"})) as node:
        create_tiered(node, "t", config={"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000"})
        producer = kafka.Producer({"bootstrap.servers": node.bootstrap})
        for number, value in enumerate(values(0, 1000)):
            producer.produce("t", value, str(number % 10))
        assert producer.flush(PATIENCE_S) == 0
        size = wait_until_uploaded(node, "t", 1000)["partitions"][0]["remote_bytes"]
        dlog(node, "topic", "alter", "t", "-c", "min.compaction.lag.ms=0", "-c", "max.compaction.lag.ms=100")
        eventually(lambda: partition_status(node)["remote_bytes"] < size / 10, "the copy shrinks")
        eventually(lambda: b"record-000000" not in b"".join(path.read_bytes() for path in remote_segments(store)),
                   "the old objects are deleted", ignoring=FileNotFoundError)
        assert partition_status(node)["local_start_offset"] == 0
        eventually(lambda: consume(node, 10), "only the latest values remain", equals=values(990, 1000))


@pytest.mark.full
def test_orphans_of_an_earlier_leader_are_deleted(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store, {"tier-orphan-age-ms": "100"})) as node:
        create_tiered(node, "t")
        produce_remote(node, 0, 100)
        listed = remote_segments(store)
        *name, random, _ = listed[0].name.split(".")
        orphan = listed[0].with_name(".".join([*name, "0" * len(random), "log"]))
        shutil.copy(listed[0], orphan)
        node.kill()
        node.start()
        eventually(lambda: remote_segments(store), "only the orphan is deleted", equals=listed)
        assert consume(node, 100) == values(0, 100)


@pytest.mark.full
def test_a_stale_copy_of_a_data_directory_deletes_nothing(tmp_path, store):
    settings = tier_settings(store, {"tier-orphan-age-ms": "100"})
    with Node(tmp_path / "node", settings) as node:
        create_tiered(node, "t")
        produce_remote(node, 0, 100)
        assert node.stop() == 0
        shutil.copytree(node.data, tmp_path / "clone" / node.data.name, ignore=shutil.ignore_patterns("*.sock"))
        node.start()
        produce_remote(node, 100, 200, 300)
        with Node(tmp_path / "clone", settings) as clone:
            dlog(clone, "topic", "alter", "t", "-c", "retention.ms=1")
            eventually(lambda: "copy of this cluster" in (tier_status(clone, "t")["error"] or ""), "the clone notices")
            wait_for_errors(clone)
        assert consume(node, 300) == values(0, 300)


@pytest.mark.full
def test_each_replica_takes_over_and_a_new_one_copies_only_the_tail(cluster, store):
    create_tiered(cluster, "t")
    produce_remote(cluster, 0, 100)
    for number, node in cluster.nodes.items():
        node.kill()
        produce_remote(cluster, 100 * number, 100 * number + 100)
        node.start()
        dlog(cluster, "cluster", "status", "--wait")
    for node in cluster.nodes.values():
        eventually(lambda: on_disk(node), "the records leave each disk", equals=b"")

    replaced = cluster.nodes[3]
    replaced.kill()
    dlog(cluster, "topic", "alter", "t", "-c", "local.retention.ms=-2")
    produce(cluster, 400, 500)
    shutil.rmtree(replaced.data)
    replaced.start()
    eventually(lambda: b"record-000499" in on_disk(replaced), "the new replica has the tail")
    assert b"record-000399" not in on_disk(replaced)
    assert consume(cluster, 500) == values(0, 500)

    dlog(cluster, "cluster", "status", "--wait")
    cluster.nodes[1].kill()
    dlog(cluster, "topic", "delete", "t")
    eventually(lambda: objects(store), "all objects are deleted", equals=[])


@pytest.mark.full
@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_an_unclean_recovery_continues_behind_the_list_or_cuts_it(tmp_path, store, policy):
    """A compacted log must be whole on disk, so it reuses the lost offsets, and the list follows it."""
    settings = tier_settings(store, {"offsets-topic-replication-factor": "5"})
    with NodeCluster(tmp_path / "cluster", 5, settings) as cluster:
        first, _, survivor, *others = cluster.nodes.values()
        config = {"remote.storage.enable": "true", "cleanup.policy": policy, "unclean.leader.election.enable": "true"}
        admin = kafka.admin.AdminClient({"bootstrap.servers": first.bootstrap})
        topic = kafka.admin.NewTopic("t", 1, replica_assignment=[[3, 4, 5]], config=config)
        admin.create_topics([topic])["t"].result(PATIENCE_S)
        # The leader creates __tiers through the controller, while all of its five replicas are up.
        wait_until_uploaded(first, "t", 0)

        def write(start: int, end: int, kind: str) -> None:
            producer = kafka.Producer({"bootstrap.servers": first.bootstrap, "enable.idempotence": True})
            for value in values(start, end, kind):
                producer.produce("t", value, value)
            assert producer.flush(PATIENCE_S) == 0

        write(0, 10, "kept")
        eventually(lambda: b"kept-000009" in on_disk(survivor), "the survivor has the records")
        survivor.kill()
        write(10, 20, "lost")
        wait_until_uploaded(first, "t", 20)
        for node in others:
            node.kill()
        survivor.start()
        write(20, 40, "next")

        regained = values(10, 20, "lost") if policy == "delete" else []
        expected = values(0, 10, "kept") + regained + values(20, 40, "next")
        assert consume(first, len(expected)) == expected
        wait_until_uploaded(first, "t", len(expected))
        eventually(lambda: b"".join(path.read_bytes() for path in remote_segments(store)), "the store equals the log",
                   until=lambda stored: (b"lost-000010" in stored) == (policy == "delete") and b"next-000020" in stored,
                   ignoring=FileNotFoundError)
