"""dlog table, against real nodes."""

import concurrent.futures
import contextlib
import json
import os
import random
import resource
import shutil
import signal
import subprocess
import time

import confluent_kafka
import confluent_kafka.admin
import pytest
from node import BINARY, Node, NodeCluster, suspend
from waiting import PATIENCE_S, eventually

BUILDERS = ("pthash", "bbhash", "recsplit", "chd", "bdz")
SECRET = "00112233445566778899aabbccddeeff"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("node"), {"cores": "1", "log-cleaner-backoff-ms": "50"}) as running:
        yield running


@pytest.fixture
def file(tmp_path):
    return tmp_path / "table.tbl"


def dlog(*words, at=None, code: int = 0, **options) -> str:
    """Returns the standard output, and the standard error behind it."""
    command = [BINARY, *map(str, words), *(("--bootstrap", at.bootstrap) if at else ())]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, **options)
    assert ran.returncode == code, ran.stderr
    return ran.stdout + ran.stderr


def create(at, topic: str, *settings: str, partitions: int = 1, policy: str = "compact") -> None:
    configs = [word for setting in (f"cleanup.policy={policy}", *settings) for word in ("-c", setting)]
    dlog("topic", "create", topic, "--partitions", partitions, *configs, at=at)


def producer_of(at, **settings) -> confluent_kafka.Producer:
    defaults = {"bootstrap.servers": at.bootstrap, "enable.idempotence": True, "log_level": 0}
    return confluent_kafka.Producer(defaults | {name.replace("_", "."): value for name, value in settings.items()})


def write(at, topic: str, records: dict, **options) -> None:
    """The value None deletes."""
    producer, failures = producer_of(at, message_max_bytes=200_000_000), []
    for key, value in records.items():
        producer.produce(topic, value, key, on_delivery=lambda error, _: error and failures.append(error), **options)
    assert producer.flush(PATIENCE_S) == 0 and not failures, failures


def values(file, keys) -> dict:
    """Of the keys that are there."""
    ran = subprocess.run(
        [BINARY, "table", "get", file, *keys, "--json"], capture_output=True, text=True, timeout=PATIENCE_S
    )
    assert all("there is no key" in line for line in ran.stderr.splitlines()), ran.stderr
    return {entry["key"]: entry["value"] for entry in map(json.loads, ran.stdout.splitlines())}


def info(file) -> dict:
    return json.loads(dlog("table", "info", file, "--json"))


def wait_until_current(file) -> None:
    now = time.time_ns() // 1_000_000
    called_at = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(now // 1000)) + f".{now % 1000:03}Z"
    eventually(lambda: file.exists() and info(file)["as_of"] > called_at, "the file is up to date")


class Follower(contextlib.AbstractContextManager):
    def __init__(self, at, topic: str, file):
        self.log = file.with_name(f"follower-{random.getrandbits(32)}.log")
        with self.log.open("w") as log:
            command = [BINARY, "table", "follow", topic, file, "--bootstrap", at.bootstrap]
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def says(self, text: str) -> None:
        eventually(lambda: text in self.log.read_text(), f"the follower says {text!r}")

    def __exit__(self, *_) -> None:
        has_run = self.process.poll() is None
        self.process.kill()
        self.process.wait()
        assert has_run, self.log.read_text()


def test_each_builder_finds_every_key_and_builds_the_same_file_with_any_number_of_threads(node, file):
    create(node, "many", partitions=3)
    records = {f"user-{n}": f"{n:08}" for n in range(40_000)}
    write(node, "many", records)
    some = random.sample(sorted(records), 2000)
    for builder in BUILDERS:
        build = ("table", "build", "many", file, "--builder", builder, "--secret", SECRET, "--json")
        alone, together = (json.loads(dlog(*build, "--threads", threads, at=node)) for threads in (1, 3))
        assert alone["checksum"] == together["checksum"]
        assert (alone["builder"], alone["stride"]) == (builder, 20)
        assert alone["keys"] == sum(alone["offsets"]) == 40_000
        assert values(file, [*some, "user-40000", ""]) == {key: records[key] for key in some}
    checksums = {json.loads(dlog("table", "build", "many", file, "--json", at=node))["checksum"] for _ in range(2)}
    assert len(checksums) == 2 and info(file)["builder"] == BUILDERS[-1]


def test_only_committed_records_get_into_a_file(node, file):
    create(node, "paid")
    producer = producer_of(node, transactional_id="paid")
    producer.init_transactions(PATIENCE_S)
    with Follower(node, "paid", file):
        for key, end in (("a", producer.commit_transaction), ("b", producer.abort_transaction), ("c", None)):
            producer.begin_transaction()
            producer.produce("paid", "1", key)
            producer.flush(PATIENCE_S)
            end and end(PATIENCE_S)
        eventually(lambda: file.exists() and info(file)["offsets"] == [4], "the markers are read")
        assert values(file, "abc") == {"a": "1"}
        eventually(lambda: info(file)["lag"], "the open transaction counts as lag", equals=1)
    assert "an open transaction holds back 1 offset" in dlog("table", "build", "paid", file, at=node)
    assert values(file, "abc") == {"a": "1"}
    assert info(file)["as_of"].startswith("1970")


def test_records_in_the_wrong_partition_are_skipped_once_the_topic_has_a_primary_key(node, file):
    create(node, "placed", partitions=2)
    write(node, "placed", {"a": '{"n":1}'}, partition=0, timestamp=1000)
    write(node, "placed", {"a": '{"n":2}'}, partition=1, timestamp=2000)
    with Follower(node, "placed", file) as follower:
        follower.says("following")
        assert values(file, "a") == {"a": '{"n":2}'}
        dlog("topic", "alter", "placed", "-c", "schema=id TEXT PRIMARY KEY, n INT", "-c", "schema.validation=false",
             at=node)
        follower.says("in the wrong partition")
        wait_until_current(file)
        assert values(file, "a") == {"a": '{"n":1}'}
    exported = dlog("topic", "export", "placed", "--to", file.parent / "export", at=node)
    assert "exported 1 row " in exported and "left out 1 record in the wrong partition" in exported


def change_at_random(at, topic: str, model: dict, keys: list[str], chance: random.Random) -> None:
    """Some of the values are so large that the tail fills up."""
    changes = {}
    for key in chance.sample(keys, 40):
        size = chance.choice((0, 10, 10, 10, 10, 500_000))
        changes[key] = None if chance.random() < 0.25 else chance.choice("abcdef") * size
    write(at, topic, changes)
    model.update(changes)


def present(model: dict) -> dict:
    return {key: value for key, value in model.items() if value is not None}


@pytest.mark.parametrize("partitions", [pytest.param(1, marks=pytest.mark.full), 16])
def test_random_changes_equal_a_model_while_followers_are_killed(node, file, partitions):
    topic, chance, model, keys = f"random{partitions}", random.Random(partitions), {}, list(map(str, range(100)))
    create(node, topic, "segment.ms=200", "min.cleanable.dirty.ratio=0.01", partitions=partitions)
    checksums = set()
    for _ in range(4):
        with Follower(node, topic, file):
            for _ in range(3):
                change_at_random(node, topic, model, keys, chance)
            wait_until_current(file)
            assert values(file, keys) == present(model)
            checksums.add(info(file)["checksum"])
            change_at_random(node, topic, model, keys, chance)
        assert "is valid" in dlog("table", "verify", file)
    assert len(checksums) > 1


def test_a_follower_goes_on_through_failovers_without_building_again(tmp_path, file):
    chance, model, keys = random.Random(1), {}, list(map(str, range(100)))
    with NodeCluster(tmp_path, 3, steady_leaders=False) as cluster:
        create(cluster, "users", partitions=6)
        with Follower(cluster, "users", file) as follower:
            follower.says("following")
            for one in cluster.nodes.values():
                change_at_random(cluster, "users", model, keys, chance)
                one.kill()
                change_at_random(cluster, "users", model, keys, chance)
                wait_until_current(file)
                assert values(file, keys) == present(model)
                one.start()
            assert "from its start" not in follower.log.read_text()


def test_a_second_follower_takes_over_and_a_build_is_refused_meanwhile(node, file):
    create(node, "shared")
    with contextlib.ExitStack() as later:
        with Follower(node, "shared", file) as first:
            first.says("following")
            second = later.enter_context(Follower(node, "shared", file))
            second.says("another process keeps")
            assert "another process keeps" in dlog("table", "build", "shared", file, at=node, code=1)
        write(node, "shared", {"a": "1"})
        wait_until_current(file)
        assert values(file, "a") == {"a": "1"}
        assert "from its start" not in second.log.read_text()


def test_changes_that_no_record_tells_of_make_a_follower_build_again(node, file):
    create(node, "moving", policy="compact,delete")
    write(node, "moving", {"a": "1", "b": "2"})
    with Follower(node, "moving", file) as follower:
        follower.says("following")
        admin = confluent_kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 0})
        for done in admin.delete_records([confluent_kafka.TopicPartition("moving", 0, 1)]).values():
            done.result(PATIENCE_S)
        wait_until_current(file)
        assert values(file, "ab") == {"b": "2"}

        dlog("topic", "alter", "moving", "--partitions", 2, at=node)
        write(node, "moving", {"c": "3"}, partition=1)
        wait_until_current(file)
        assert values(file, "abc") == {"b": "2", "c": "3"}

        suspend(follower.process.pid)
        dlog("topic", "delete", "moving", at=node)
        create(node, "moving", partitions=2)
        write(node, "moving", {"d": "4", "e": "5", "f": "6"}, partition=0)
        write(node, "moving", {"g": "7"}, partition=1)
        follower.process.send_signal(signal.SIGCONT)
        wait_until_current(file)
        assert sorted(values(file, "abcdefg")) == list("defg")

        file.unlink()
        wait_until_current(file)
        assert sorted(values(file, "abcdefg")) == list("defg")


def sql(at, script: str) -> str:
    return dlog("sql", "--format", "csv", "-c", script, at=at)


@pytest.mark.full
def test_a_follower_never_mixes_two_tables_or_keeps_truncated_rows(node, file):
    def table(name: str, keys: str) -> str:
        rows = ", ".join(f"('{key}', 1)" for key in keys)
        return f"CREATE TABLE {name} (id TEXT PRIMARY KEY, n INT); INSERT INTO {name} VALUES {rows};"

    def keys_after(script: str) -> str:
        sql(node, f"BEGIN; {script} COMMIT")
        wait_until_current(file)
        return "".join(sorted(values(file, "abcdefghij")))

    sql(node, table("blue", "a") + table("green", "bcdef"))
    with Follower(node, "blue", file) as follower:
        follower.says("following")
        swap = "ALTER TABLE blue RENAME TO x; ALTER TABLE green RENAME TO blue; ALTER TABLE x RENAME TO green;"
        for expected in ("bcdef", "a"):
            with concurrent.futures.ThreadPoolExecutor(1) as pool:
                swapped = pool.submit(keys_after, swap)
                while not swapped.done():
                    # The keys are read one after the other, so the old table's comes last.
                    assert len(values(file, "fa" if expected != "a" else "af")) < 2
            assert swapped.result() == expected
        assert keys_after("TRUNCATE blue; INSERT INTO blue VALUES ('g', 1);") == "g"
        assert keys_after("DROP TABLE blue;" + table("blue", "hi")) == "hi"
        assert keys_after("ALTER TABLE blue RENAME TO grey;" + table("blue", "j")) == "j"


def test_a_file_is_built_again_if_compaction_may_have_dropped_its_deletions(node, file):
    create(node, "brief", "delete.retention.ms=0")
    dlog("table", "build", "brief", file, at=node)
    with Follower(node, "brief", file) as follower:
        follower.says("has not been read within")
        follower.says("following")
        suspend(follower.process.pid)
        time.sleep(2.1)  # The stall is the fault under test, and has to exceed two seconds.
        follower.process.send_signal(signal.SIGCONT)
        follower.says("lags by more than")


def test_a_file_is_built_again_if_the_log_has_lost_its_records(tmp_path, file):
    with Node(tmp_path / "node", {"cores": "1"}) as own:
        create(own, "lossy")
        write(own, "lossy", {"a": "1"})
        own.stop()
        shutil.copytree(own.data, tmp_path / "before")
        own.start()
        write(own, "lossy", {"lost": "1", "too": "2"})
        dlog("table", "build", "lossy", file, at=own)
        own.stop()
        shutil.rmtree(own.data)
        shutil.copytree(tmp_path / "before", own.data)
        own.start()
        write(own, "lossy", {"b": "2", "c": "3", "d": "4"})
        with Follower(own, "lossy", file) as follower:
            follower.says("has lost records")
            wait_until_current(file)
            assert sorted(values(file, ["a", "b", "c", "d", "lost", "too"])) == list("abcd")


@pytest.mark.full
@pytest.mark.parametrize("size", [1, 3])
def test_a_file_is_built_again_if_a_whole_cluster_is_restored_from_copies(tmp_path, file, size):
    def restart_after(change) -> None:
        for one in cluster.nodes.values():
            one.kill()
        for number, one in cluster.nodes.items():
            change(one.data, tmp_path / f"copy{number}")
        with concurrent.futures.ThreadPoolExecutor(size) as starts:
            list(starts.map(Node.start, cluster.nodes.values()))

    def restore(data, copy) -> None:
        shutil.rmtree(data)
        copy.rename(data)

    with NodeCluster(tmp_path / "cluster", size) as cluster:
        create(cluster, "lossy")
        write(cluster, "lossy", {"a": "1"})
        restart_after(lambda data, copy: shutil.copytree(data, copy, ignore=shutil.ignore_patterns("*.sock")))
        write(cluster, "lossy", {"x": "lost"})
        dlog("table", "build", "lossy", file, at=cluster)
        restart_after(restore)
        write(cluster, "lossy", {"b": "2", "c": "3"})
        with Follower(cluster, "lossy", file):
            wait_until_current(file)
            assert sorted(values(file, "abcx")) == list("abc")


def test_a_copy_lacks_the_later_changes_says_so_and_can_be_followed(node, file):
    create(node, "copied")
    write(node, "copied", {"a": "old"})
    with Follower(node, "copied", file) as follower:
        follower.says("following")
        write(node, "copied", {"a": "new"})
        wait_until_current(file)
    copy = shutil.copy(file, file.with_name("copy.tbl"))
    assert (values(file, "a"), info(file)["offsets"]) == ({"a": "new"}, [2])
    assert (values(copy, "a"), info(copy)["offsets"]) == ({"a": "old"}, [1])
    assert "tail is ignored" in dlog("table", "verify", copy)
    with Follower(node, "copied", copy):
        wait_until_current(copy)
        assert values(copy, "a") == {"a": "new"}


def test_of_a_key_in_two_partitions_the_later_record_is_taken(node, file):
    create(node, "spread", partitions=2)
    write(node, "spread", {"a": "later"}, partition=0, timestamp=2000)
    write(node, "spread", {"a": "earlier"}, partition=1, timestamp=1000)
    assert "1 key had records in several partitions" in dlog("table", "build", "spread", file, at=node)
    with Follower(node, "spread", file):
        for timestamp, expected in ((1500, "later"), (2500, "2500")):
            write(node, "spread", {"a": str(timestamp)}, partition=1, timestamp=timestamp)
            wait_until_current(file)
            assert values(file, "a") == {"a": expected}


@pytest.mark.full
def test_a_value_of_100_mb_is_built_in_and_followed(tmp_path, file):
    with Node(tmp_path / "node", {"cores": "1"}) as own:
        create(own, "huge", "max.message.bytes=104000000")
        write(own, "huge", {"small": "1", "large": "x" * 100_000_000})
        with Follower(own, "huge", file) as follower:
            follower.says("following")
            assert dlog("table", "get", file, "large") == "x" * 100_000_000 + "\n"
            write(own, "huge", {"large": "y" * 100_000_000})
            wait_until_current(file)
            assert dlog("table", "get", file, "large") == "y" * 100_000_000 + "\n"
            assert values(file, ["small"]) == {"small": "1"}


def test_a_damaged_file_answers_nothing_wrong_and_a_follower_replaces_it(node, file):
    create(node, "hurt")
    write(node, "hurt", {"key": "a value to find"})
    dlog("table", "build", "hurt", file, at=node)
    whole = file.read_bytes()
    for broken, message in (
        (whole.replace(b"to find", b"to bind"), "is corrupt"),
        (whole[:-1], "is truncated"),
        (whole[:9], "is truncated"),
    ):
        file.write_bytes(broken)
        assert message in dlog("table", "get", file, "key", code=1)
        assert message in dlog("table", "verify", file, code=1)
        with Follower(node, "hurt", file) as follower:
            follower.says("following")
        assert dlog("table", "get", file, "key") == "a value to find\n"

    for other, message in ((whole[:4] + b"\x03" + whole[5:], "newer version"), (b"my notes", "is not a table file")):
        file.write_bytes(other)
        assert message in dlog("table", "get", file, "key", code=1)
        assert message in dlog("table", "build", "hurt", file, at=node, code=1)
        assert file.read_bytes() == other


def test_a_build_that_cannot_write_leaves_the_old_file(node, file):
    def limit_files():
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (5000, 5000))

    create(node, "full")
    write(node, "full", {"a": "old"})
    dlog("table", "build", "full", file, at=node)
    write(node, "full", {"a": "new"})
    assert "cannot write" in dlog("table", "build", "full", file, at=node, code=1, preexec_fn=limit_files)
    assert values(file, "a") == {"a": "old"}
    assert sorted(os.listdir(file.parent)) == ["table.tbl", "table.tbl.lock"]
    assert file.with_suffix(".tbl.lock").stat().st_mode & 0o044 == 0, "a reader could hold the lock"


@pytest.mark.parametrize("verb", ["build", "follow"])
def test_topics_that_do_not_fit_are_refused(node, file, verb):
    dlog("topic", "create", f"plain-{verb}", at=node)
    assert "cleanup.policy=compact" in dlog("table", verb, f"plain-{verb}", file, at=node, code=1)
    create(node, f"sealed-{verb}", "encryption=per-key")
    assert "dlog forget" in dlog("table", verb, f"sealed-{verb}", file, at=node, code=1)
    assert "dlog topic list" in dlog("table", verb, "absent", file, at=node, code=1)
    assert not file.exists()
    create(node, f"fits-{verb}")
    dlog("table", "build", f"fits-{verb}", file, at=node)
    assert f"of another topic, fits-{verb}" in dlog("table", verb, f"plain-{verb}", file, at=node, code=1)


def test_an_encrypted_topic_is_rejected_for_a_client_that_may_only_read(tmp_path, file):
    with Node(tmp_path / "node", {"cores": "1"}) as own:
        create(own, "sealed", "encryption=per-key")
        dlog("acl", "add", "--allow", "ANONYMOUS", "--operation", "read", "--topic", "sealed", at=own)
        assert "dlog forget" in dlog("table", "build", "sealed", file, at=own, code=1)
