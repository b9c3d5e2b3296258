"""dlog backup, with real nodes and real kills."""

import datetime
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time
import types

import confluent_kafka
import pytest
import wire
from apache_kafka import JARS, Kafka
from disks import mount_small, unmount
from node import BINARY, ROOT, Node, NodeCluster
from selection import one_by_default
from waiting import PATIENCE_S, eventually

PLACES = r"%p %o %T %k %v\n"


def dlog(node, *words, text: str = "", code: int = 0) -> str:
    """Returns the standard output, and the standard error too if the command has to fail."""
    surroundings = os.environ | ({"DLOG_BOOTSTRAP": node.bootstrap} if node else {})
    command = [BINARY, *map(str, words)]
    ran = subprocess.run(command, input=text, capture_output=True, text=True, env=surroundings, timeout=PATIENCE_S)
    assert ran.returncode == code, ran
    return ran.stdout + (ran.stderr if code else "")


def owner(node: Node):
    """Only super users and the owner of the data folder get secrets."""
    return types.SimpleNamespace(bootstrap=f"unix:{node.data}/dlog.sock")


def backup(node, *words) -> dict | list:
    return json.loads(dlog(node, "backup", *words, "--json"))


def records(node, topic: str) -> list[str]:
    return sorted(dlog(node, "consume", topic, "--isolation", "read_committed", "--format", PLACES).splitlines())


def rows(node, statement: str) -> str:
    return dlog(node, "sql", "--format", "csv", "-c", statement)


def b3sum(data: bytes) -> str:
    return subprocess.run(["b3sum", "--no-names"], input=data, capture_output=True, check=True).stdout.decode().strip()


def with_checksum(body: bytes) -> bytes:
    return f'{{\n"blake3": "{b3sum(body)}",\n'.encode() + body


def load(node, topic: str, megabytes: int, partitions: int = 2) -> None:
    dlog(node, "bench", "produce", topic, "-n", megabytes * 100, "-s", 10_000, "--partitions", partitions, "-q")


def stored(node, topic: str, partition: int) -> list:
    with wire.Connection(node.port) as connection:
        return connection.read_all(topic, partition)


def iso(ms: int) -> str:
    return datetime.datetime.fromtimestamp(ms // 1000, datetime.UTC).strftime("%FT%T") + f".{ms % 1000:03}Z"


def boundary() -> str:
    """Returns a time that separates earlier commits from later ones."""
    ms = time.time_ns() // 1_000_000 + 1
    eventually(lambda: time.time_ns() // 1_000_000 > ms, "the millisecond has passed")
    return iso(ms)


def restore_notes(node, *words) -> str:
    command = [BINARY, "backup", "restore", *words, "-b", node.bootstrap]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE_S).stderr


def transactional(node, name: str, topic: str) -> confluent_kafka.Producer:
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": name})
    producer.init_transactions(PATIENCE_S)
    producer.list_topics(topic, PATIENCE_S)
    producer.begin_transaction()
    return producer


def write_transactions(node, topic: str, now_ms: int) -> None:
    """Transaction i has ten records with the times now_ms + 10 i and so on. Every third one is aborted."""
    settings = {"bootstrap.servers": node.bootstrap, "transactional.id": topic, "compression.type": "gzip"}
    producer = confluent_kafka.Producer(settings)
    producer.init_transactions(PATIENCE_S)
    producer.list_topics(topic, PATIENCE_S)
    for i in range(6):
        producer.begin_transaction()
        for k in range(10 * i, 10 * i + 10):
            producer.produce(topic, f"value {k}", f"{k % 7}", partition=k % 2, timestamp=now_ms + k)
        producer.flush(PATIENCE_S)
        (producer.abort_transaction if i % 3 == 1 else producer.commit_transaction)(PATIENCE_S)
    eventually(lambda: len(records(node, topic)), "the last markers are written", equals=40)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("node"), {"cores": "1", "log-cleaner-backoff-ms": "50"}) as running:
        yield running


def test_a_new_cluster_gets_everything_back(tmp_path):
    saved = tmp_path / "saved"
    topics = ["orders", "proven", "private"]
    with Node(tmp_path / "old", {"cores": "1"}) as old:
        dlog(old, "topic", "create", "orders", "--partitions", 2, "-c", "retention.ms=86400001")
        dlog(old, "topic", "create", "proven", "--partitions", 1, "-c", "verification=true")
        dlog(old, "topic", "create", "private", "--partitions", 1, "-c", "encryption=per-key")
        for topic in topics:
            dlog(old, "produce", topic, "-K", ":", text="ann:top secret\nbob:two\ncarl:three\n")
        dlog(old, "topic", "erase", "proven", "--before", 2)
        dlog(old, "group", "reset", "billing", "--topic", "orders", "--to", "end")
        dlog(old, "user", "add", "ann", "--password-file", "-", text="a long password\n")
        dlog(old, "quota", "set", "--client-id", "loader", "producer_byte_rate=10MB")
        dlog(old, "sql", "-c", "CREATE TABLE users (id BIGINT PRIMARY KEY, mail TEXT UNIQUE)")
        dlog(old, "sql", "-c", "INSERT INTO users VALUES (1, 'a'), (2, 'b')")
        assert "--no-secrets" in dlog(old, "backup", "create", tmp_path / "refused", code=1)
        first = backup(owner(old), "create", saved)
        backup(old, "create", tmp_path / "public", "--no-secrets")
        assert "(without users)" in dlog(None, "backup", "list", tmp_path / "public")
        assert "users" not in dlog(None, "backup", "list", saved)
        dlog(old, "forget", "private", "--key", "bob")
        assert backup(owner(old), "create", saved)["new_bytes"] < first["new_bytes"]
        questions = [["user", "list"], ["quota", "list"], ["sql", "-c", "SELECT * FROM users ORDER BY id"]]
        before = [records(old, topic) for topic in topics], [dlog(old, *words) for words in questions]
    secrets = [*saved.glob("keyrings/*/*"), *saved.glob("data/*/*.json")]
    assert len(secrets) == 3 and {file.stat().st_mode & 0o777 for file in secrets} == {0o600}
    assert not any(b"top secret" in file.read_bytes() for file in saved.glob("data/*/private/*/*"))
    assert backup(None, "verify", saved)["trees"] == 2
    with Node(tmp_path / "new", {"cores": "1", "group-initial-rebalance-delay-ms": "0"}) as new:
        # The first backup was made before Bob was forgotten, and does not bring him back.
        assert backup(owner(new), "restore", saved, "--backup", first["id"])["groups"] == 1
        assert ([records(new, topic) for topic in topics], [dlog(new, *words) for words in questions]) == before
        assert "86400001" in dlog(new, "config", "get", "--topic", "orders")
        dlog(new, "produce", "orders", text="later\n")
        assert dlog(new, "consume", "orders", "--group", "billing", "-n", 1) == "later\n"
        dlog(new, "prove", "proven:0@2", "--output", tmp_path / "receipt")
        dlog(None, "verify", tmp_path / "receipt")
        assert "duplicate key" in dlog(new, "sql", "-c", "INSERT INTO users VALUES (3, 'a')", code=1)


def test_tables_and_views_go_on_working(node, tmp_path):
    def run(where, *statements: str) -> None:
        dlog(where, "sql", *(word for statement in statements for word in ("-c", statement)))

    def has_total(where, total: int) -> bool:
        return rows(where, "SELECT total FROM spent").split()[1:] == [str(total)]

    with Node(tmp_path / "old", {"cores": "1"}) as old:
        run(
            old,
            "CREATE TABLE buyers (name TEXT PRIMARY KEY)",
            "CREATE TABLE sales (id BIGSERIAL PRIMARY KEY, buyer TEXT REFERENCES buyers, amount INT)",
            "CREATE VIEW large AS SELECT * FROM sales WHERE amount > 5",
            "CREATE MATERIALIZED VIEW spent AS SELECT buyer, sum(amount) AS total FROM sales GROUP BY buyer",
            "INSERT INTO buyers VALUES ('ann')",
            "INSERT INTO sales (buyer, amount) VALUES ('ann', 1), ('ann', 10)",
        )
        eventually(lambda: has_total(old, 11), "the view has both sales")
        # The table of the view, its sequence and the table of its foreign key come along.
        backup(old, "create", tmp_path / "saved", "spent", "large", "--dependencies")
    assert "super user" in dlog(node, "backup", "restore", tmp_path / "saved", code=1)
    assert "sales" not in dlog(node, "topic", "list")
    command = [BINARY, "backup", "restore", tmp_path / "saved", "--bootstrap", owner(node).bootstrap]
    notes = subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE_S).stderr
    assert re.search("spent: its query .* with the privileges of User:ANONYMOUS", notes)
    run(node, "INSERT INTO sales (buyer, amount) VALUES ('ann', 100)")
    assert rows(node, "SELECT amount FROM large ORDER BY id").split() == ["amount", "10", "100"]
    eventually(lambda: has_total(node, 111), "the view counts each sale once")
    assert "foreign key" in dlog(node, "sql", "-c", "INSERT INTO sales (buyer) VALUES ('bob')", code=1)


def test_a_restore_starts_no_view_as_another_user_without_consent(node, tmp_path):
    rows(node, "CREATE SEQUENCE till_other; CREATE TABLE till (n INT DEFAULT nextval('till_other'))")
    rows(owner(node), "CREATE MATERIALIZED VIEW takings AS SELECT sum(n) FROM till")
    assert backup(node, "create", tmp_path, "till", "takings")["topics"] == ["till", "takings"]
    rows(node, "DROP MATERIALIZED VIEW takings")
    assert "node-owner" in dlog(owner(node), "backup", "restore", tmp_path, "takings", code=1)
    assert "takings" not in dlog(node, "topic", "list")
    backup(owner(node), "restore", tmp_path, "takings", "--trust-view-owners")
    rows(node, "DROP MATERIALIZED VIEW takings")


def test_references_to_other_tables_do_not_widen_a_selection(node, tmp_path):
    rows(node, "CREATE TABLE cards (id INT PRIMARY KEY, number TEXT); INSERT INTO cards VALUES (1, 'secret')")
    rows(node, "CREATE TABLE trips (id SERIAL PRIMARY KEY, card INT REFERENCES cards)")
    rows(node, "INSERT INTO trips (card) VALUES (1)")
    narrow, wide = tmp_path / "narrow", tmp_path / "wide"
    assert backup(node, "create", narrow, "trips")["topics"] == ["trips", "trips__constraints", "trips_id_seq"]
    assert "cards" in backup(node, "create", wide, "trips", "--dependencies")["topics"]
    # The name of the referenced table sorts between the new name and the old one.
    backup(node, "restore", wide, "trips", "--as", "a_trips", "--dependencies")
    assert records(node, "a_trips__constraints") == records(node, "trips__constraints")
    dlog(node, "topic", "delete", "cards")
    assert "cards, which is not in" in dlog(node, "backup", "restore", narrow, "trips", "--as", "b_trips", code=1)
    assert "cards, which was not selected" in dlog(node, "backup", "restore", wide, "trips", "--as", "c_trips", code=1)
    assert "cards" not in dlog(node, "topic", "list").split()


@pytest.mark.parametrize("place", ["data/20200101-000000-000-aaaaaa", "keyrings"])
def test_no_link_leads_out_of_the_destination(node, tmp_path, place):
    saved, elsewhere = tmp_path / "saved", tmp_path / "elsewhere"
    first = backup(node, "create", saved, "--exclude", ".*")
    elsewhere.mkdir()
    (elsewhere / "precious").write_text("stays")
    (saved / place).symlink_to(elsewhere)
    assert "symbolic link" in dlog(None, "backup", "prune", saved, "--backup", first["id"], "--yes", code=1)
    assert "symbolic link" in dlog(node, "backup", "create", saved, code=1)
    assert [file.name for file in elsewhere.iterdir()] == ["precious"]


def test_excluded_topics_are_left_out(tmp_path):
    saved = tmp_path / "saved"
    with Node(tmp_path / "node", {"cores": "1"}) as own:
        dlog(own, "topic", "create", "a", "--partitions", 1)
        backup(own, "create", saved)
        for topic in "b", "bad", "c":
            dlog(own, "topic", "create", topic, "--partitions", 1)
        made = backup(own, "create", saved, "--exclude", "ba.")
        assert (made["topics"], made["scope"]) == (["a", "b", "c"], "cluster without ba.")
        dlog(own, "topic", "delete", "a", "b", "bad", "c")
        assert backup(own, "restore", saved, "--exclude", "b")["backups"] == [made["id"]]
        assert dlog(own, "topic", "list").split() == ["a", "c"]
        # A restore of everything says that the backup lacks topics.
        command = [BINARY, "backup", "restore", saved, "--skip-existing", "--bootstrap", owner(own).bootstrap]
        notes = subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE_S).stderr
        assert "covers the cluster without ba." in notes


def test_a_log_with_very_high_offsets_is_restored(node, tmp_path):
    dlog(node, "topic", "create", "high", "--partitions", 1)
    dlog(node, "produce", "high", text="old\n")
    backup(node, "create", tmp_path, "high")
    (path,) = tmp_path.glob("backups/*")
    manifest = json.loads(path.read_text())
    del manifest["blake3"]
    (partition,) = manifest["topics"][0]["partitions"]
    (segment,) = partition["segments"]
    file = tmp_path / segment["file"]["name"]
    partition["commit_index"] = []

    def move_to(offset: int) -> None:
        file.write_bytes(offset.to_bytes(8) + file.read_bytes()[8:])
        segment["file"]["blake3"] = b3sum(file.read_bytes())
        partition["start"] = segment["first"] = segment["last_batch"]["first"] = offset
        partition["end"] = segment["end"] = offset + 1
        path.write_bytes(with_checksum(json.dumps(manifest)[1:].encode()))

    move_to(1 << 60)
    assert "offsets only up to" in dlog(node, "backup", "restore", tmp_path, "high", "--as", "higher", code=1)
    move_to(300 << 30)
    backup(node, "restore", tmp_path, "high", "--as", "higher")
    assert dlog(node, "consume", "higher", "--format", r"%o %v") == f"{300 << 30} old"


def test_a_restore_to_a_time_goes_by_commit_timestamps(node, tmp_path):
    def values(topic: str) -> list[str]:
        return sorted(dlog(node, "consume", topic, "--isolation", "read_committed").split())

    dlog(node, "topic", "create", "moved", "--partitions", 2)
    now = int(time.time() * 1000)
    producer = transactional(node, "mover", "moved")
    producer.produce("moved", "future", partition=0, timestamp=now + 1_800_000)
    producer.flush(PATIENCE_S)
    dlog(node, "produce", "moved", "--partition", 0, text="plain\n")
    during = boundary()
    first = backup(node, "create", tmp_path, "moved")
    assert first["snapshot"] >= during
    producer.produce("moved", "old", partition=1, timestamp=now - 1_800_000)
    producer.commit_transaction(PATIENCE_S)
    after = boundary()
    eventually(lambda: len(values("moved")), "both markers are written", equals=3)
    after_markers = boundary()  # A marker's own timestamp is the time of its write, which follows the commit.
    dlog(node, "produce", "moved", "--partition", 1, text="later\n")
    second = backup(node, "create", tmp_path, "moved")
    assert second["new_bytes"] < second["bytes"]
    whole = ["future", "old", "plain"]
    cases = [(first, [], ["plain"]), (second, ["--to", during], ["plain"]), (second, ["--to", after], whole),
             (second, [], sorted([*whole, "later"]))]
    for i, (made, words, expected) in enumerate(cases):
        for _ in range(2):
            assert restore_notes(node, tmp_path, "moved", "--backup", made["id"], *words, "--as", f"moved{i}") == ""
        assert values(f"moved{i}") == expected
    # The restored topic got its records after that time, so only their own timestamps describe its history.
    backup(node, "create", tmp_path, "moved3")
    assert "no commit timestamps" in restore_notes(node, tmp_path, "moved3", "--to", after_markers, "--as", "moved4")
    assert values("moved4") == ["old"]


def test_a_commit_index_in_files_is_saved_and_a_corrupt_one_fails_no_backup(node, tmp_path):
    dlog(node, "topic", "create", "sealed", "--partitions", 1)
    long = transactional(node, "long", "sealed")
    long.produce("sealed", "long")
    long.flush(PATIENCE_S)
    plain = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "linger.ms": 0})
    times = {}
    for count in range(1, 701):
        plain.produce("sealed", "plain")
        plain.flush(PATIENCE_S)
        if count in (100, 690):
            times[count] = boundary()
    long.commit_transaction(PATIENCE_S)
    times[701] = boundary()
    (directory,) = node.data.glob("topics/sealed/0-*")
    file = directory / f"{0:020}.commitindex"
    eventually(file.exists, "the index is sealed")
    backup(node, "create", tmp_path / "intact", "sealed")
    for count, at in times.items():
        backup(node, "restore", tmp_path / "intact", "--to", at, "sealed", "--as", f"at{count}")
        assert len(records(node, f"at{count}")) == count
    file.write_bytes(bytes(file.stat().st_size))
    backup(node, "create", tmp_path / "lost", "sealed")
    words = ["restore", tmp_path / "lost", "sealed", "--as", "unsealed", "--to"]
    assert "nearest exact time" in dlog(node, "backup", *words, times[100], code=1)
    backup(node, *words, times[690])
    assert len(records(node, "unsealed")) == 690


def test_a_restore_by_record_time_reports_divided_transactions(node, tmp_path):
    dlog(node, "topic", "create", "timed", "--partitions", 2)
    start = int(time.time() * 1000) - 60_000
    write_transactions(node, "timed", start)
    # Markers have the broker's time, so only the first transaction can be cut by the records' own times.
    times = [iso(start - 1), iso(start + 4), boundary()]
    backup(node, "create", tmp_path, "timed")
    counts = []
    for i, at in enumerate(times):
        for _ in range(2):
            words = ["timed", "--to", at, "--record-time", "--as", f"timed{i}"]
            dlog(node, "backup", "restore", tmp_path, *words, code=int(i == 1))
        counts.append(len(records(node, f"timed{i}")))
    assert counts == [0, 5, 40]
    words = ["backup", "restore", tmp_path, "timed", "--to", "-1h", "--as", "timed2"]
    assert "exists" in dlog(node, *words, "--record-time", code=1)
    assert "has no topic timed" in dlog(node, *words, code=1)


def test_a_restore_to_a_compacted_time_needs_a_backup_from_before_the_compaction(node, tmp_path):
    settings = ["-c", "cleanup.policy=compact", "-c", "segment.ms=1", "-c", "min.cleanable.dirty.ratio=0"]
    dlog(node, "topic", "create", "cleaned", "--partitions", 1, *settings)
    dlog(node, "produce", "cleaned", "-K", ":", text="ann:old\n")
    then = boundary()
    backup(node, "create", tmp_path / "early", "cleaned")

    def is_compacted() -> bool:
        dlog(node, "produce", "cleaned", "-K", ":", text="ann:new\n")
        return "old" not in dlog(node, "consume", "cleaned")

    eventually(is_compacted, "compaction removes the old value")
    words = ["cleaned", "--to", then, "--as", "uncleaned"]
    backup(node, "create", tmp_path / "late", "cleaned")
    assert "compaction had removed" in dlog(node, "backup", "restore", tmp_path / "late", *words, code=1)
    assert "uncleaned" not in dlog(node, "topic", "list")
    # An incremental backup keeps the old files.
    latest = backup(node, "create", tmp_path / "early", "cleaned")
    backup(node, "restore", tmp_path / "early", *words, "--backup", latest["id"])
    assert dlog(node, "consume", "uncleaned") == "old\n"


def test_a_backup_without_a_snapshot_is_restored_by_record_time_and_can_be_continued(node, tmp_path):
    dlog(node, "topic", "create", "legacy", "--partitions", 1)
    dlog(node, "produce", "legacy", text="one\n")
    then = boundary()
    dlog(node, "produce", "legacy", text="two\n")
    backup(node, "create", tmp_path, "legacy")
    (path,) = tmp_path.glob("backups/*")
    manifest = json.loads(path.read_text()) | {"snapshot": 0}
    (partition,) = manifest["topics"][0]["partitions"]
    del manifest["blake3"], partition["cut"], partition["commit_index"]
    path.write_bytes(with_checksum(json.dumps(manifest)[1:].encode()))
    assert "no commit timestamps" in restore_notes(node, tmp_path, "legacy", "--to", then, "--as", "legacy1")
    made = backup(node, "create", tmp_path, "legacy")
    assert len(list(tmp_path.glob("data/*/legacy/0/*.log"))) == 1
    assert restore_notes(node, tmp_path, "legacy", "--backup", made["id"], "--to", then, "--as", "legacy2") == ""
    assert dlog(node, "consume", "legacy1") == dlog(node, "consume", "legacy2") == "one\n"


def test_a_mirror_topic_is_saved_without_a_cut(node, tmp_path):
    dlog(node, "topic", "create", "mirrored", "--partitions", 1, "-c", "mirror.source=elsewhere")
    dlog(node, "topic", "create", "unmirrored", "--partitions", 1)
    backup(node, "create", tmp_path, "mirrored", "unmirrored")
    topics = json.loads(next(tmp_path.glob("backups/*")).read_text())["topics"]
    assert [topic["definition"]["name"] for topic in topics if topic["partitions"][0]["cut"]] == ["unmirrored"]


def test_a_restore_reports_compaction_during_its_backup(node, tmp_path):
    dlog(node, "topic", "create", "overtaken", "--partitions", 1)
    dlog(node, "produce", "overtaken", text="one\n")
    backup(node, "create", tmp_path, "overtaken")
    (path,) = tmp_path.glob("backups/*")
    body = path.read_bytes().split(b"\n", 2)[2]
    path.write_bytes(with_checksum(body.replace(b'"compacted_end":0', b'"compacted_end":2')))
    assert "may be missing" in dlog(node, "backup", "restore", tmp_path, "overtaken", "--as", "overtaken2", code=1)
    assert len(records(node, "overtaken2")) == 1


def test_a_restore_does_not_guess_between_the_backups_of_two_clusters(node, tmp_path):
    saved = tmp_path / "saved"
    dlog(node, "topic", "create", "visits", "--partitions", 1)
    lost = backup(node, "create", saved, "visits")
    with Node(tmp_path / "new", {"cores": "1"}) as new:
        backup(new, "create", saved)
        assert lost["cluster"] in dlog(new, "backup", "restore", saved, code=1)
        assert lost["cluster"] in dlog(None, "backup", "list", saved)
        assert "no backup here" in dlog(new, "backup", "restore", saved, "--cluster", "other", code=1)
        assert backup(new, "restore", saved, f"--cluster={lost['cluster']}")["backups"] == [lost["id"]]


def test_a_foreign_key_of_a_restored_table_holds_or_is_reported(node, tmp_path):
    rows(node, "CREATE TABLE payers (id INT PRIMARY KEY); INSERT INTO payers VALUES (1), (2)")
    rows(node, "CREATE TABLE bills (id INT PRIMARY KEY, payer INT REFERENCES payers); INSERT INTO bills VALUES (1, 1)")
    backup(node, "create", tmp_path / "narrow", "bills")
    backup(node, "create", tmp_path / "wide", "bills", "payers")
    rows(node, "DROP TABLE bills")
    assert "ADD CONSTRAINT" in dlog(node, "backup", "restore", tmp_path / "narrow", "bills", code=1)
    backup(node, "restore", tmp_path / "wide", "bills")
    rows(node, "INSERT INTO bills VALUES (2, 2)")
    assert "foreign key" in dlog(node, "sql", "-c", "DELETE FROM payers WHERE id = 1", code=1)
    rows(node, "DROP TABLE bills")
    rows(node, "DELETE FROM payers WHERE id = 1")
    assert "(payer)=(1)" in dlog(node, "backup", "restore", tmp_path / "wide", "bills", code=1)


def test_an_open_transaction_keeps_no_committed_record_out(node, tmp_path):
    dlog(node, "topic", "create", "held", "--partitions", 2)
    early, late = (transactional(node, name, "held") for name in "el")
    for producer, value, partitions in (early, "committed", [0, 1]), (late, "open", [0]):
        for partition in partitions:
            producer.produce("held", value, partition=partition)
        producer.flush(PATIENCE_S)
    early.commit_transaction(PATIENCE_S)
    eventually(lambda: len(records(node, "held")), "both markers are written", equals=2)
    dlog(node, "produce", "held", "--partition", 0, text="behind\n")
    assert backup(node, "create", tmp_path, "held")["whole_transactions"]
    late.abort_transaction(PATIENCE_S)
    eventually(lambda: len(records(node, "held")), "the abort is written", equals=3)
    backup(node, "restore", tmp_path, "held", "--as", "held2")
    assert records(node, "held2") == records(node, "held")


@pytest.mark.parametrize("options", [[], ["--record-time"]])
def test_a_restore_to_a_time_repeats_no_refresh_and_names_what_it_cannot_undo(node, tmp_path, options):
    rows(node, "CREATE TABLE fed (n INT) WITH (partitions = 1); CREATE TABLE emptied (n INT) WITH (partitions = 1)")
    rows(node, "INSERT INTO emptied VALUES (1)")
    rows(node, "CREATE CONTINUOUS QUERY feed INTO feeds AS SELECT n FROM fed")
    backup(node, "create", tmp_path, "feed", "emptied", "--dependencies")
    # The row is older than the time of the restore, and the refresh that writes it is younger.
    rows(node, "INSERT INTO fed (n, _timestamp) VALUES (1, now() - INTERVAL 1 MINUTE)")
    rows(node, "REFRESH CONTINUOUS QUERY feed")
    at = iso(int(rows(node, "SELECT epoch_ms(max(_timestamp)) - 1 FROM feed").splitlines()[1]))
    dlog(node, "topic", "erase", "emptied", "--partition", 0, "--before", 1)
    backup(node, "create", tmp_path, "feed", "emptied", "--dependencies")
    assert "each row" in dlog(owner(node), "backup", "restore", tmp_path, "feed", "--as", "feed2", code=1)
    dlog(node, "topic", "delete", "feed", "feeds", "fed", "emptied")
    command = [BINARY, "backup", "restore", tmp_path, "--to", at, *options, "-b", owner(node).bootstrap]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S)
    assert ran.returncode == 1 and "emptied lost records since backup" in ran.stderr, ran
    rows(node, "REFRESH CONTINUOUS QUERY feed")
    assert len(records(node, "feeds")) == 1
    dlog(node, "topic", "delete", "feed", "feeds", "fed", "emptied")


def test_other_programs_read_a_backup(node, tmp_path):
    dlog(node, "topic", "create", "open", "--partitions", 2)
    write_transactions(node, "open", int(time.time() * 1000))
    backup(node, "create", tmp_path, "open")
    program = re.search(r"```python\n(.*?)```", (ROOT / "docs/formats/backup.md").read_text(), re.DOTALL)[1]
    printed = subprocess.run([sys.executable, "-c", program, tmp_path], capture_output=True, text=True, check=True)
    shown = dlog(node, "consume", "open", "--isolation", "read_committed", "--format", r"%t %p %o b'%k' b'%v'\n")
    assert sorted(printed.stdout.splitlines()) == sorted(shown.splitlines())
    text = next(tmp_path.glob("backups/*")).read_bytes()
    manifest = json.loads(text)
    assert manifest["blake3"] == b3sum(text.split(b"\n", 2)[2])
    file = manifest["topics"][0]["partitions"][0]["segments"][0]["file"]
    assert file["blake3"] == b3sum((tmp_path / file["name"]).read_bytes())
    assert "value 0" in dlog(None, "log", "dump", "--values", tmp_path / file["name"])


def kill_when(node, condition, *words) -> None:
    """Kills the command once the condition holds. On a busy machine it may have ended by then."""
    with subprocess.Popen([BINARY, "backup", *words, "-b", node.bootstrap], stdout=subprocess.DEVNULL) as process:
        while process.poll() is None and not condition():
            time.sleep(0.001)
        process.kill()


def test_killed_commands_go_on(node, tmp_path):
    load(node, "big", 30)

    def has_progress() -> bool:
        try:
            return any('.log"' in file.read_text() for file in tmp_path.glob("unfinished/*.json"))
        except FileNotFoundError:
            return True

    kill_when(node, has_progress, "create", tmp_path, "big", "--segment-mib", "1")
    made = backup(node, "create", tmp_path, "big")
    assert made["records"] == 3000 and made["new_bytes"] < made["bytes"]
    restore = ["restore", tmp_path, "big", "--as", "big2"]
    kill_when(node, lambda: any(file.stat().st_size for file in node.data.glob("topics/big2/*/*.log")), *restore)
    node.kill()
    node.start()
    backup(node, *restore)
    assert all(stored(node, "big2", partition) == stored(node, "big", partition) for partition in range(2))
    dlog(node, "produce", "big2", text="it takes records\n")
    dlog(node, "topic", "delete", "big", "big2")


@pytest.mark.full
def test_nodes_are_killed_during_a_backup_and_a_restore(node, tmp_path):
    saved = tmp_path / "saved"
    with NodeCluster(tmp_path / "nodes", steady_leaders=False) as cluster:

        def run_with_kill(victim: Node, condition, *words) -> None:
            command = [BINARY, "backup", *words, "-b", cluster.bootstrap]
            with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
                while process.poll() is None and not condition():
                    time.sleep(0.001)
                victim.kill()
                process.wait(PATIENCE_S)
            victim.start()
            if process.returncode != 0:
                backup(cluster, *words)

        def digest(topic: str) -> str:
            command = [BINARY, "consume", topic, "--format", PLACES, "-b", cluster.bootstrap, "--partition"]
            return b3sum(b"".join(subprocess.check_output([*command, str(i)], timeout=PATIENCE_S) for i in range(3)))

        load(cluster, "big", 40, partitions=3)
        first, second, _ = cluster.nodes.values()
        run_with_kill(first, lambda: any(saved.glob("data/*/big/*/*")), "create", saved, "--segment-mib", "1")

        def has_records() -> bool:
            return any(file.stat().st_size for file in second.data.glob("topics/big2/*/*.log"))

        run_with_kill(second, has_records, "restore", saved, "big", "--as", "big2")
        assert [one["records"] for one in backup(None, "list", saved) if one["finished_at"]] == [4000]
        assert digest("big2") == digest("big")
        # The socket of one node gives the secrets of partitions that other nodes lead.
        dlog(cluster, "topic", "create", "private", "--partitions", 3, "-c", "encryption=per-key")
        dlog(cluster, "produce", "private", "-K", ":", text="".join(f"{i}:{i}\n" for i in range(20)))
        dlog(cluster, "sql", "-c", "CREATE TABLE named (id INT PRIMARY KEY); INSERT INTO named VALUES (1)")
        dlog(cluster, "sql", "-c", "ALTER TABLE named RENAME TO renamed")
        backup(owner(first), "create", saved, "private", "renamed")
        backup(owner(second), "restore", saved, "private", "--as", "private2")
        assert records(cluster, "private2") == records(cluster, "private")
    # A smaller cluster takes the topics with fewer replicas. A renamed one is first created hidden.
    backup(owner(node), "restore", saved, "private", "renamed")
    assert len(records(node, "private")) == 20 and len(records(node, "renamed")) == 1


def test_damage_is_named_and_nothing_is_restored(node, tmp_path):
    whole = tmp_path / "whole"
    load(node, "hurt", 3, partitions=1)
    first = backup(node, "create", whole, "hurt", "--segment-mib", 1)["id"]
    dlog(node, "produce", "hurt", text="one more\n")
    second = backup(node, "create", whole, "hurt")["id"]
    segment = str(min(whole.glob("data/*/hurt/0/*.log")).relative_to(whole))
    manifest = f"backups/{second}.json"

    def flip(at: int):
        return lambda data: data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]

    def older(data: bytes) -> bytes:
        return with_checksum(re.sub(rb'"dlog_backup": \d+', b'"dlog_backup": 3', data.split(b"\n", 2)[2]))

    cases = [
        (segment, flip(5000), "is corrupt: at byte 0"),
        (segment, flip(13), "its hash"),  # No CRC covers the leader epoch.
        (segment, flip(8), "is corrupt: at byte 0"),
        (segment, lambda data: data[: len(data) // 2], "fewer than the expected"),
        (segment, lambda data: data + b"x", "more than the expected"),
        (manifest, flip(200), "checksum mismatch"),
        (manifest, older, "has format 3"),
        (segment, None, "is missing"),
    ]
    copy = tmp_path / "copy"
    for name, change, told in cases:
        shutil.rmtree(copy, ignore_errors=True)
        file = shutil.copytree(whole, copy) / name
        if change:
            file.write_bytes(change(file.read_bytes()))
        else:
            file.unlink()
        (problem,) = json.loads(dlog(None, "backup", "verify", copy, "--json", code=1))["problems"]
        assert (problem["file"], problem["backups"]) == (name, [second] if name == manifest else [first, second])
        assert told in problem["problem"]
        assert told in dlog(node, "backup", "restore", copy, "hurt", "--as", "never", code=1)
        if change is older:
            assert told in dlog(None, "backup", "prune", copy, "--backup", second, "--yes", code=1)
            assert told in dlog(node, "backup", "create", copy, "hurt", code=1)
            assert file.exists()
    assert "never" not in dlog(node, "topic", "list")
    # The next backup fetches the missing records again.
    healed = backup(node, "create", copy, "hurt")["id"]
    assert "--yes" in dlog(None, "backup", "prune", copy, "--keep", 1, code=1)
    assert backup(None, "prune", copy, "--keep", 1, "--yes")["removed"] == [first, second]
    assert backup(None, "verify", copy)["intact"] == [healed] == [folder.name for folder in copy.glob("data/*")]


@pytest.mark.parametrize("verification", one_by_default("false", ["false", "true"]))
def test_a_key_stays_deleted_after_compaction_has_removed_its_deletion(node, tmp_path, verification):
    topic = f"keys_{verification}"
    settings = ["cleanup.policy=compact", "delete.retention.ms=1", "segment.ms=1", "min.cleanable.dirty.ratio=0"]
    words = [word for setting in [*settings, f"verification={verification}"] for word in ("-c", setting)]
    dlog(node, "topic", "create", topic, "--partitions", 1, *words)
    dlog(node, "produce", topic, "-K", ":", text="ann:1\nbob:1\n")
    backup(node, "create", tmp_path, topic)
    dlog(node, "produce", topic, "-K", ":", "--null-marker", "-", text="ann:-\n")

    def is_ann_gone() -> bool:
        dlog(node, "produce", topic, "-K", ":", text="carl:1\n")
        return "ann" not in dlog(node, "consume", topic, "--format", "%k")

    eventually(is_ann_gone, "compaction removes the deletion")
    backup(node, "create", tmp_path, topic)
    backup(node, "restore", tmp_path, topic, "--as", f"{topic}2", "-c", "cleanup.policy=delete")
    assert set(dlog(node, "consume", f"{topic}2", "--format", r"%k\n").split()) == {"bob", "carl"}


@pytest.mark.skipif(os.geteuid() != 0, reason="root is required to mount a file system")
def test_a_full_disk_is_told_and_harms_no_backup(node, tmp_path):
    disk = tmp_path / "disk"
    mount_small(disk, 8)
    try:
        load(node, "full", 1)
        first = backup(node, "create", disk, "full")["id"]
        load(node, "full", 12)
        assert "space" in dlog(node, "backup", "create", disk, "full", "--segment-mib", 1, code=1)
        assert backup(None, "verify", disk)["intact"] == [first] and not list(disk.rglob("*~*"))
        subprocess.run(["mount", "-o", "remount,size=32m", disk], check=True)
        assert backup(node, "create", disk, "full")["records"] == 1300
        backup(None, "verify", disk)
    finally:
        unmount(disk)


def test_the_backups_of_nodes_are_joined(node, tmp_path):
    saved = tmp_path / "saved"
    with NodeCluster(tmp_path / "nodes", 2) as cluster:
        dlog(cluster, "topic", "create", "spread", "--partitions", 2, "--replication-factor", 1)
        dlog(cluster, "produce", "spread", "-K", ":", text="".join(f"{i}:{i}\n" for i in range(20)))
        made = [backup(cluster, "create", saved, "--node", number, "--no-secrets") for number in (1, 2)]
        before = records(cluster, "spread")
    assert [(one["partitions"], one["secrets"]) for one in made] == [(1, False)] * 2
    assert "only 1 of the 2 partitions" in dlog(node, "backup", "restore", saved, "spread", code=1)
    backup(node, "restore", saved, "spread", "--backup", made[0]["id"], "--backup", made[1]["id"])
    assert records(node, "spread") == before


@pytest.mark.full
def test_a_backup_of_apache_kafka_is_restored_and_its_tool_reads_the_segments(node, tmp_path: pathlib.Path):
    saved = tmp_path / "saved"
    with Kafka(tmp_path / "kafka", heap="256m") as kafka:
        dlog(kafka, "topic", "create", "theirs", "--partitions", 2)
        write_transactions(kafka, "theirs", int(time.time() * 1000))
        backup(kafka, "create", saved)
        dlog(kafka, "produce", "theirs", text="one more\n")
        assert backup(kafka, "create", saved, "theirs")["new_bytes"] < 100
        before = records(kafka, "theirs")
    words = ["org.apache.kafka.tools.DumpLogSegments", "--print-data-log", "--files", min(saved.rglob("*.log"))]
    jars = f"{JARS.parent}/console-tools/*:{JARS}/*"
    assert "payload: value 0" in subprocess.check_output(["java", "-Xmx128m", "-cp", jars, *words], text=True)
    backup(node, "restore", saved, "theirs")
    assert records(node, "theirs") == before
