"""`dlog tier verify` and `dlog tier recover`, on a store that one cluster has written and another one reads."""

import concurrent.futures
import json
import pathlib
import shutil
import subprocess
import threading

import confluent_kafka as kafka
import pytest
from dlog_command import dlog, dlog_at
from node import BINARY, Node, NodeCluster, files_below
from sql_clients import connect
from tiering import (
    create_tiered, remote_segments, tier_settings, tier_status, wait_until_remote_only, wait_until_uploaded,
)
from waiting import PATIENCE_S, eventually

full = pytest.mark.full


def lines(first: int, end: int) -> str:
    return "".join(f"{number}\n" for number in range(first, end))


def tier(*words: object, code: int = 0) -> tuple[object, str]:
    """Returns the JSON output, or None if there is none, and the standard error."""
    command = [BINARY, "tier", *map(str, words), "--json"]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)
    assert code is None or ran.returncode == code, ran.stdout + ran.stderr
    return json.loads(ran.stdout or "null"), ran.stderr


def socket_of(node: Node) -> str:
    """The owner of a node's socket is a super user."""
    return f"unix:{node.data}/dlog.sock"


def recover(node, store, *words: object, code: int = 0) -> tuple[dict[str, str], str]:
    """Returns the state of each topic, and the standard error."""
    connection = ("--bootstrap", socket_of(node), "--timeout-ms", PATIENCE_S * 1000)
    topics, notes = tier("recover", store, *words, *connection, code=code)
    return {topic["name"]: topic["state"] for topic in topics or []}, notes


def wait_for_manifests(store, name: str, offsets: int | None = None, **fields) -> dict:
    """A manifest follows its list, so an uploaded record is not recoverable at once."""
    wanted = {"name": name, "state": "recoverable"} | ({} if offsets is None else {"offsets": offsets}) | fields

    def find() -> dict | None:
        topics = tier("recover", store, "--dry-run", code=None)[0] or []
        return next((topic for topic in topics if wanted.items() <= topic.items()), None)

    return eventually(find, f"the store has {wanted}", interval_s=0.05)


def upload(node, topic: str, first: int, end: int) -> None:
    dlog(node, "produce", topic, text=lines(first, end))
    wait_until_uploaded(node, topic, end)


def contents(folder: pathlib.Path) -> dict[pathlib.Path, bytes]:
    return {path: path.read_bytes() for path in files_below(folder)}


def rows(node, query: str) -> list[tuple]:
    with connect(node) as sql:
        return sql.execute(query).fetchall()


def messages(node, topic: str) -> list[kafka.Message]:
    """Returns the committed records of partition 0."""
    consumer = kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": "unused", "enable.auto.commit": False,
                               "enable.partition.eof": True, "check.crcs": True, "fetch.wait.max.ms": 20})
    consumer.assign([kafka.TopicPartition(topic, 0, kafka.OFFSET_BEGINNING)])
    found = []
    try:
        while not (message := consumer.poll(PATIENCE_S)).error():
            found.append(message)
        assert message.error().code() == kafka.KafkaError._PARTITION_EOF, message.error()
    finally:
        consumer.close()
    return found


def records(node, topic: str) -> list[tuple]:
    return [(one.offset(), one.timestamp(), one.key(), one.value()) for one in messages(node, topic)]


@pytest.fixture
def second(tmp_path, store):
    with Node(tmp_path / "second", tier_settings(store)) as running:
        yield running


def test_a_recovered_topic_has_its_history_and_continues_under_the_new_cluster(node, second, store):
    create_tiered(node, "events", config={"max.message.bytes": "77777"})
    upload(node, "events", 0, 50)
    upload(node, "events", 50, 100)
    dlog(node, "topic", "erase", "events", "--partition", 0, "--before", 10)
    source = store / wait_for_manifests(store, "events", 90)["cluster"]
    original = records(node, "events")
    node.kill()
    before = contents(source)

    states, notes = recover(second, store)
    assert states == {"events": "recovered"} and "consumer group offsets" in notes
    assert records(second, "events") == original
    assert "77777" in dlog(second, "topic", "describe", "events")
    assert set(remote_segments(store)) <= set(before), "nothing was copied"

    upload(second, "events", 100, 120)
    assert recover(second, store)[0] == {"events": "already recovered"}
    assert dlog(second, "consume", "events") == lines(10, 120)
    assert set(remote_segments(store)) - set(before)
    dlog(second, "topic", "delete", "events")
    eventually(lambda: set(remote_segments(store)) <= set(before), "the new cluster deletes its own objects")
    assert contents(source) == before


def test_verify_names_each_missing_and_changed_object(node, store):
    create_tiered(node, "events")
    for number in range(4):
        upload(node, "events", number, number + 1)
    wait_for_manifests(store, "events", 4)
    assert node.stop() == 0
    report, _ = tier("verify", store)
    assert (report["segments"], report["problems"], report["unlisted"]) == (4, [], [])

    missing, changed, short, intact = remote_segments(store)
    missing.unlink()
    missing.with_suffix(".meta").unlink()
    changed.write_bytes(changed.read_bytes()[:-1] + b"?")
    short.write_bytes(short.read_bytes()[:-1])
    stray = shutil.copy(intact, intact.with_name("stray.log"))

    def named(*options: str) -> set[pathlib.Path]:
        report, _ = tier("verify", store, *options, code=1)
        assert [store / name for name in report["unlisted"]] == [stray]
        return {store / problem["object"] for problem in report["problems"]}

    assert named("--sizes-only") == {missing, missing.with_suffix(".meta"), short}
    assert named() == {missing, missing.with_suffix(".meta"), short, changed}
    assert missing.name in dlog_at(None, "tier", "verify", store, code=1)


@full
def test_damaged_pages_and_manifests_fail_verify_and_recover(node, second, store):
    create_tiered(node, "events")
    for number in range(20):
        upload(node, "events", number, number + 1)
    wait_for_manifests(store, "events", 20)
    assert node.stop() == 0

    def damage(folder: str) -> dict[pathlib.Path, bytes]:
        saved = {path: data for path, data in contents(store).items() if path.parent.name == folder}
        for path, data in saved.items():
            path.write_bytes(data[:-1] + bytes([data[-1] ^ 1]))
        problems = tier("verify", store, code=1)[0]["problems"]
        assert problems and {store / problem["object"] for problem in problems} <= set(saved)
        return saved

    def repair(saved: dict[pathlib.Path, bytes]) -> None:
        for path, data in saved.items():
            path.write_bytes(data)

    for folder, complaint in (("topic", "no valid topic manifest"), ("manifests", "--partial")):
        saved = damage(folder)
        assert complaint in recover(second, store, code=1)[1]
        for path in saved:
            path.unlink()
        assert "is missing" in tier("verify", store, code=1)[0]["problems"][0]["problem"]
        repair(saved)

    saved = damage("pages")
    command = ("recover", store, "--bootstrap", socket_of(second), "--timeout-ms", 1000)
    eventually(lambda: tier(*command, code=None)[1], until=lambda error: "/pages/" in error)
    assert "mirror.source" in dlog(second, "topic", "describe", "events")
    repair(saved)
    assert recover(second, store)[0] == {"events": "recovered"}
    assert dlog(second, "consume", "events") == lines(0, 20)


@full
def test_verify_finds_no_damage_while_the_cluster_uploads_and_deletes(node, store):
    create_tiered(node, "events", config={"retention.ms": "300", "local.retention.ms": "1"})
    dlog(node, "produce", "events", text="first\n")
    wait_for_manifests(store, "events")
    is_done = threading.Event()

    def produce() -> None:
        while not is_done.is_set():
            dlog(node, "produce", "events", text=lines(0, 20_000))

    def verify_and_get_start() -> int:
        tier("verify", store)
        return tier_status(node, "events")["partitions"][0]["log_start_offset"]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        producing = pool.submit(produce)
        try:
            eventually(verify_and_get_start, until=lambda start: start > 200_000, interval_s=0)
        finally:
            is_done.set()
        producing.result()


@full
def test_a_read_only_topic_follows_its_source_until_it_is_promoted(node, second, store):
    create_tiered(node, "events")
    upload(node, "events", 0, 10)
    source = store / wait_for_manifests(store, "events", 10)["cluster"]
    assert recover(second, store, "--read-only", "-c", "retention.ms=1")[0] == {"events": "read-only"}
    assert dlog(second, "consume", "events") == lines(0, 10)
    dlog(second, "produce", "events", text="rejected\n", code=1)

    upload(node, "events", 10, 20)
    eventually(lambda: dlog(second, "consume", "events"), equals=lines(0, 20))
    second.kill()
    second.start()
    dlog(node, "topic", "erase", "events", "--partition", 0, "--before", 5)
    upload(node, "events", 20, 30)
    wait_for_manifests(store, "events", 25)
    eventually(lambda: tier_status(second, "events"), until=lambda status: status and [
        (one["log_start_offset"], one["uploaded_end_offset"]) for one in status["partitions"]] == [(5, 30)])
    assert rows(second, "SELECT count(*), min(_offset) FROM events") == [(25, 5)]
    assert {path.name for path in store.iterdir()} == {source.name, "clusters", ".store~"}, "it writes no segment"

    dlog(node, "topic", "alter", "events", "--partitions", 2)
    dlog(node, "produce", "events", "--partition", 1, text="other\n")
    wait_for_manifests(store, "events", 26, partitions=2)
    assert recover(second, store)[0] == {"events": "recovered"}
    dlog(node, "produce", "events", "--partition", 0, text="too late\n")
    wait_for_manifests(store, "events", 27)
    dlog(second, "produce", "events", "--partition", 0, text=lines(30, 31))
    assert dlog(second, "consume", "events", "--partition", 0) == lines(5, 31)
    assert dlog(second, "consume", "events", "--partition", 1) == "other\n"


@full
def test_the_old_transactions_and_leader_epochs_do_not_confuse_clients(tmp_path, second, store):
    def transact(node, value: bytes, commits: bool) -> None:
        producer = kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "billing"})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce("orders", value, partition=0)
        assert producer.flush(PATIENCE_S) == 0
        (producer.commit_transaction if commits else producer.abort_transaction)(PATIENCE_S)

    with Node(tmp_path / "old", tier_settings(store)) as old:
        create_tiered(old, "orders")
        # A restart raises the leader epoch.
        assert old.stop() == 0
        old.start()
        transact(old, b"kept", commits=True)
        transact(old, b"aborted", commits=False)
        wait_for_manifests(store, "orders", 4)
        old_epoch = messages(old, "orders")[0].leader_epoch()
    recover(second, store)
    transact(second, b"new", commits=True)
    found = eventually(lambda: messages(second, "orders"), until=lambda found: len(found) == 2)
    assert [(one.offset(), one.value()) for one in found] == [(0, b"kept"), (4, b"new")]
    assert found[0].leader_epoch() <= found[1].leader_epoch() < old_epoch
    wait_until_remote_only(second, "orders", 6)
    for _ in range(3):
        assert rows(second, "SELECT count(*) FROM orders") == [(2,)]
    assert rows(second, "SELECT _offset FROM orders ORDER BY 1") == [(0,), (4,)]


@full
def test_tables_keep_their_definitions_and_rows(node, second, store):
    tiered = """WITH ("remote.storage.enable" = 'true')"""
    with connect(node) as sql:
        sql.execute(f"CREATE TABLE people (id INTEGER PRIMARY KEY, name TEXT NOT NULL) {tiered}")
        sql.execute(f"CREATE TABLE visits (id INTEGER, page TEXT) {tiered}")
        sql.execute("INSERT INTO people VALUES (1, 'ann'), (2, 'bob'), (3, 'cy')")
        sql.execute("UPDATE people SET name = 'Ann' WHERE id = 1")
        sql.execute("DELETE FROM people WHERE id = 2")
        sql.execute("INSERT INTO visits VALUES (1, 'truncated')")
        sql.execute("TRUNCATE visits")
        sql.execute("INSERT INTO visits VALUES (1, 'home'), (3, 'shop')")
        sql.execute("ALTER TABLE visits RENAME TO clicks")
    for name in ("people", "clicks"):
        eventually(lambda: recover(second, store, name, "--read-only", code=None)[0], equals={name: "read-only"})
    joined = "SELECT name, page FROM people JOIN clicks USING (id) ORDER BY id"
    eventually(lambda: rows(second, joined), equals=[("Ann", "home"), ("cy", "shop")])
    with connect(node) as sql:
        sql.execute("DELETE FROM people WHERE id = 3")
    eventually(lambda: rows(second, "SELECT * FROM people"), equals=[(1, "Ann")])
    node.kill()

    assert recover(second, store)[0] == {"people": "recovered", "clicks": "recovered"}
    with connect(second) as sql:
        with pytest.raises(Exception, match="(?i)duplicate key"):
            sql.execute("INSERT INTO people VALUES (1, 'again')")
        sql.execute("INSERT INTO people VALUES (3, 'Cy')")
    assert rows(second, joined) == [("Ann", "home"), ("Cy", "shop")]
    with pytest.raises(Exception):
        rows(second, "SELECT * FROM clicks AT (TIMESTAMP => '2020-01-01')")


@full
def test_a_recovered_cluster_survives_failover_and_is_recovered_in_turn(tmp_path, node, second, store):
    create_tiered(node, "events")
    for number in range(20):
        upload(node, "events", number, number + 1)
    first = wait_for_manifests(store, "events", 20)["cluster"]
    node.kill()
    with NodeCluster(tmp_path / "new", settings=tier_settings(store)) as cluster:
        recover(cluster.nodes[2], store)
        for number, member in enumerate(cluster.nodes.values(), 20):
            member.kill()
            dlog(cluster, "produce", "events", "--timeout-ms", PATIENCE_S * 1000, text=lines(number, number + 1))
            assert [one.value() for one in messages(cluster, "events")] == lines(0, number + 1).encode().split()
            member.start()
        middle = wait_for_manifests(store, "events", 23)["cluster"]
    assert tier("verify", store)[0]["topics"] == 2
    error = recover(second, store, code=1)[1]
    assert "--cluster" in error and first in error and middle in error
    recover(second, store, f"--cluster={middle}")
    upload(second, "events", 23, 24)
    second.kill()
    second.start()
    assert dlog(second, "consume", "events") == lines(0, 24)


@full
def test_two_topics_of_one_name_are_told_apart(node, second, store):
    create_tiered(node, "events")
    upload(node, "events", 0, 3)
    dropped = wait_for_manifests(store, "events", 3)
    with connect(node) as sql:
        sql.execute("DROP TABLE events")
    create_tiered(node, "events")
    upload(node, "events", 0, 5)
    wait_for_manifests(store, "events", 5)
    wait_for_manifests(store, "events", 3, state="dropped: recoverable by its id")
    node.kill()
    recover(second, store)
    assert dlog(second, "consume", "events") == lines(0, 5)
    assert "topic events exists" in recover(second, store, dropped["id"], code=1)[1]
    dlog(second, "topic", "delete", "events")
    recover(second, store, dropped["id"])
    assert dlog(second, "consume", "events") == lines(0, 3)


@full
def test_a_recovery_that_was_interrupted_in_its_promotion_resumes(node, second, store):
    create_tiered(node, "events")
    upload(node, "events", 0, 3)
    stored = wait_for_manifests(store, "events", 3)
    recover(second, store, "--read-only")
    fenced = f"mirror.source=tier:{stored['cluster']}/{stored['id']} (being promoted)"
    dlog_at(socket_of(second), "topic", "alter", "events", "-c", fenced)
    upload(node, "events", 3, 6)
    wait_for_manifests(store, "events", 6)
    assert recover(second, store)[0] == {"events": "recovered"}
    dlog(second, "produce", "events", text="new\n")
    assert dlog(second, "consume", "events") == lines(0, 3) + "new\n"


@full
def test_recover_says_why_it_cannot(tmp_path, node, second, store):
    for name, config in {"plain": {}, "secret": {"encryption": "per-key"}, "proved": {"verification": "true"}}.items():
        create_tiered(node, name, config=config)
    eventually(lambda: tier("recover", store, "--dry-run", code=None)[0] or [],
               until=lambda found: sum(topic["as_of"] is not None for topic in found) == 3)
    assert "itself" in recover(node, store, code=1)[1]
    assert "has no topic other" in recover(second, store, "other", code=1)[1]
    assert "has no tiered topics" in recover(second, tmp_path / "elsewhere", code=1)[1]
    with Node(tmp_path / "untiered") as untiered:
        assert "--tier" in recover(untiered, store, "plain", code=1)[1]
        assert "plain" not in dlog(untiered, "topic", "list")
    upload(node, "plain", 0, 1)
    wait_for_manifests(store, "plain", 1)
    with Node(tmp_path / "misdirected", tier_settings(tmp_path / "other")) as misdirected:
        assert "the same --tier" in recover(misdirected, store, "plain", "proved", code=1)[1]
        eventually(lambda: {"plain", "proved"} & set(dlog(misdirected, "topic", "list").split()), equals=set())
    assert "super user" in dlog(second, "tier", "recover", store, code=1)

    states, notes = recover(second, store, code=1)
    assert states == {"plain": "recovered", "proved": "recovered"} and "keyrings are never uploaded" in notes


@full
def test_a_download_that_has_missed_a_tombstone_stops(tmp_path, second, store):
    compacted = {"cleanup.policy": "compact", "delete.retention.ms": "1", "min.cleanable.dirty.ratio": "0",
                 "local.retention.ms": "-2"}
    with Node(tmp_path / "old", tier_settings(store, {"log-cleaner-backoff-ms": "50"})) as old:
        create_tiered(old, "prices", config=compacted)
        producer = kafka.Producer({"bootstrap.servers": old.bootstrap, "linger.ms": 0})

        def put(key: bytes, value: bytes | None) -> None:
            producer.produce("prices", value, key)
            assert producer.flush(PATIENCE_S) == 0

        put(b"deleted-key", b"1")
        wait_for_manifests(store, "prices", 1)
        recover(second, store, "--read-only")
        second.kill()
        put(b"deleted-key", None)
        eventually(lambda: put(b"kept", b"2") or [one.key() for one in messages(old, "prices")],
                   until=lambda keys: b"deleted-key" not in keys, interval_s=0.1)

        def has_key() -> bool:
            put(b"kept", b"2")
            return any(b"deleted-key" in path.read_bytes() for path in remote_segments(store))

        eventually(has_key, equals=False, ignoring=FileNotFoundError, interval_s=0.1)
    second.start()
    eventually(lambda: tier_status(second, "prices").get("error") or "", until=lambda error: "deleted keys" in error)
    dlog(second, "topic", "delete", "prices")
    recover(second, store)
    assert {one.key() for one in messages(second, "prices")} == {b"kept"}


@full
def test_a_read_only_topic_compacts_what_it_has_downloaded(tmp_path, node, store):
    create_tiered(node, "prices", config={"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000"})
    producer = kafka.Producer({"bootstrap.servers": node.bootstrap})
    for number in range(100):
        producer.produce("prices", str(number), "key")
    assert producer.flush(PATIENCE_S) == 0
    wait_for_manifests(store, "prices", 100)
    with Node(tmp_path / "second", tier_settings(store, {"log-cleaner-backoff-ms": "50"})) as second:
        recover(second, store, "--read-only", "-c", "min.compaction.lag.ms=0", "-c", "max.compaction.lag.ms=100")
        eventually(lambda: dlog(second, "consume", "prices"), equals="99\n")


@full
def test_the_old_cluster_keeps_the_objects_that_were_recovered(node, second, store):
    create_tiered(node, "events")
    upload(node, "events", 0, 10)
    wait_for_manifests(store, "events", 10)
    recover(second, store)
    recovered = remote_segments(store)
    upload(node, "events", 10, 20)
    dlog(node, "topic", "erase", "events", "--partition", 0, "--before", 20)
    eventually(lambda: remote_segments(store), "only the later segments expire", equals=recovered)
    dlog(node, "topic", "delete", "events")
    folder = recovered[0].parent.parent
    eventually(lambda: {path.suffix for path in files_below(folder) if path.is_file() and "~" not in path.name},
               "only segments remain", equals={".log", ".meta"})
    assert dlog(second, "consume", "events") == lines(0, 10)
    tier("verify", store)


@full
@pytest.mark.parametrize("ending", [("erase", "events", "--before", 10), ("delete", "events")], ids=lambda one: one[0])
def test_a_pin_and_its_objects_go_once_neither_cluster_needs_them(tmp_path, store, ending):
    settings = tier_settings(store, {"tier-orphan-age-ms": "100"})
    with Node(tmp_path / "node", settings) as node, Node(tmp_path / "second", settings) as second:
        create_tiered(node, "events")
        upload(node, "events", 0, 10)
        wait_for_manifests(store, "events", 10)
        recover(second, store)
        dlog(node, "topic", "delete", "events")
        eventually(lambda: node.log.count("has pinned") > 5, "the old cluster has tried several times")
        assert dlog(second, "consume", "events") == lines(0, 10)
        dlog(second, "topic", *ending)
        eventually(lambda: [*remote_segments(store), *files_below(store / "pins")], equals=[])


@full
def test_a_promoted_topic_that_loses_its_list_does_not_adopt_later_records_of_the_source(node, second, store):
    create_tiered(node, "events")
    upload(node, "events", 0, 10)
    wait_for_manifests(store, "events", 10)
    recover(second, store)
    upload(node, "events", 10, 20)
    wait_for_manifests(store, "events", 20)
    dlog(second, "produce", "events", text=lines(110, 120))
    wait_until_remote_only(second, "events", 20)
    assert second.stop() == 0
    # Deleting the markers of the last segments accepts the loss.
    for folder in [*(second.data / "topics" / "__tiers").iterdir(), *second.data.glob("last*")]:
        shutil.rmtree(folder)
    second.start()
    second.wait_for_log("lacks uploaded records")
    assert all(partition["remote_bytes"] == 0 for partition in tier_status(second, "events")["partitions"])


@full
def test_a_sequence_is_not_recovered_for_writing(node, second, store):
    with connect(node) as sql:
        sql.execute("CREATE SEQUENCE ids")
        sql.execute("SELECT nextval('ids')")
    dlog(node, "topic", "alter", "ids", "-c", "remote.storage.enable=true")
    eventually(lambda: tier("recover", store, "ids", "--dry-run", code=None)[0],
               until=lambda found: found and found[0]["offsets"] > 0)
    for words in ([], ["ids"]):
        states, notes = recover(second, store, *words, code=1)
        assert states == {} and "CREATE SEQUENCE" in notes
    assert recover(second, store, "ids", "--read-only")[0] == {"ids": "read-only"}
    assert recover(second, store, "ids", code=1)[0] == {}


@full
def test_a_partial_recovery_leaves_a_partition_without_a_manifest_empty(node, second, store):
    create_tiered(node, "events", partitions=2)
    for partition in (0, 1):
        dlog(node, "produce", "events", "--partition", partition, text=lines(0, 5))
    wait_for_manifests(store, "events", 10)
    node.kill()
    shutil.rmtree(next(store.glob("*/*/1/manifests")))
    assert recover(second, store, "--partial")[0] == {"events": "recovered"}
    dlog(second, "produce", "events", "--partition", 1, text="new\n")
    wait_until_remote_only(second, "events")
    assert dlog(second, "consume", "events", "--partition", 0) == lines(0, 5)
    assert dlog(second, "consume", "events", "--partition", 1) == "new\n"
