"""dlog topic rewind, against a real node."""

import contextlib
import datetime
import json
import os
import pty
import signal
import subprocess
import time

import confluent_kafka
import pytest
from node import BINARY, Node
from waiting import EXPIRING_TIMEOUT_MS, PATIENCE_S, eventually

COMPACTED = ("-c", "cleanup.policy=compact")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("node"), {"cores": "1", "log-cleaner-backoff-ms": "50"}) as running:
        yield running


def command(node, *words) -> list:
    return [BINARY, *map(str, words), "--bootstrap", node.bootstrap]


def dlog(node, *words, text: str = "", code: int = 0) -> str:
    """Returns the standard output, and the standard error behind it."""
    ran = subprocess.run(command(node, *words), input=text, capture_output=True, text=True, timeout=PATIENCE_S)
    assert ran.returncode == code, ran
    return ran.stdout + ran.stderr


def rewind(node, *words, code: int = 0) -> str:
    return dlog(node, "topic", "rewind", *words, code=code)


def sql(node, statement: str) -> str:
    return dlog(node, "sql", "--format", "csv", "-c", statement)


def create(node, topic: str, *words, partitions: int = 1) -> None:
    dlog(node, "topic", "create", topic, "--partitions", partitions, *COMPACTED, *words)


def write(node, topic: str, lines: str, *words) -> None:
    """`lines` are KEY:VALUE with blanks between them. The value NULL deletes."""
    dlog(node, "produce", topic, "-K", ":", "--null-marker", "NULL", "-q", *words, text=lines.replace(" ", "\n") + "\n")


def state(node, topic: str) -> dict[str, str]:
    shown = ("--isolation", "read_committed", "--null-marker", "NULL", "--format", r"%k:%v\n")
    latest = dict(line.split(":") for line in dlog(node, "consume", topic, *shown).splitlines())
    return {key: value for key, value in latest.items() if value != "NULL"}


def moment() -> str:
    """A time after all records so far, and before all later ones."""
    now = datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds")
    time.sleep(0.003)
    return now.replace("+00:00", "Z")


@contextlib.contextmanager
def at_its_question(node, *words):
    """Runs a rewind up to its question. Yields the process, and a function that answers and returns the rest."""
    ours, theirs = pty.openpty()
    line = command(node, "topic", "rewind", *words)
    with subprocess.Popen(line, stdin=theirs, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:

        def answer(text: str) -> str:
            os.write(ours, text.encode() + b"\n")
            return process.communicate(timeout=PATIENCE_S)[0].decode()

        try:
            said = b""
            while not said.endswith(b"[y/N] "):
                piece = os.read(process.stdout.fileno(), 4096)
                assert piece, said
                said += piece
            yield process, answer
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)


def test_a_rewind_to_before_the_first_record_warns_that_it_deletes_all(node):
    create(node, "young")
    write(node, "young", "a:1")
    then = moment()
    write(node, "young", "b:1")
    assert "deletes every key" in rewind(node, "young", "--to", "-1h", "--dry-run")
    assert "warning" not in rewind(node, "young", "--to", then, "--dry-run")


def test_keys_get_their_old_values_back_and_the_rewind_can_be_undone(node):
    create(node, "plain", partitions=3)
    write(node, "plain", "same:1 changed:1 deleted:1 back:1 gone:1 gone:NULL", "-H", "from=shop")
    old, then = state(node, "plain"), moment()
    write(node, "plain", "changed:2 changed:3 deleted:NULL new:1 back:2 back:1 gone:2 x:1 x:NULL", "-H", "from=shop")
    new, later = state(node, "plain"), moment()

    plan = rewind(node, "plain", "--to", then, "--dry-run").splitlines()
    assert plan[0] == f"plain as of {then}: 1 key to restore, 1 to undelete, 2 to delete"
    changes = {tuple(line.split()) for line in plan[1:]}
    assert changes == {("restore", "changed"), ("undelete", "deleted"), ("delete", "new"), ("delete", "gone")}
    assert "--yes" in rewind(node, "plain", "--to", then, code=1)
    with at_its_question(node, "plain", "--to", then) as (process, answer):
        assert "nothing was changed" in answer("") and process.returncode == 1
    assert state(node, "plain") == new

    with at_its_question(node, "plain", "--to", then) as (_, answer):
        assert answer("y") == "rewound by 4 records\n"
    assert state(node, "plain") == old
    assert "no key differs" in rewind(node, "plain", "--to", then)  # So the headers are back too.
    assert json.loads(rewind(node, "plain", "--to", later, "--yes", "--json")) == {
        "written": True, "topics": [{"topic": "plain", "restored": 1, "undeleted": 2, "deleted": 1}], "warnings": []
    }
    assert state(node, "plain") == new


def test_a_table_is_not_rewound_to_a_time_before_its_primary_key(node):
    sql(node, "CREATE TABLE late (id INT); INSERT INTO late VALUES (1), (2)")
    then = moment()
    sql(node, "ALTER TABLE late ADD PRIMARY KEY (id)")
    assert "had no PRIMARY KEY" in rewind(node, "late", "--to", then, "--yes", code=1)


def test_tables_become_what_sql_reads_at_that_time(node):
    sql(node, "CREATE TABLE owners (id BIGINT PRIMARY KEY, name VARCHAR UNIQUE)")
    sql(node, "CREATE TABLE pets (id BIGINT PRIMARY KEY, owner BIGINT REFERENCES owners ON DELETE CASCADE)")
    sql(node, "INSERT INTO owners SELECT i, 'owner ' || i FROM range(50) AS r(i)")
    sql(node, "INSERT INTO pets SELECT i, i % 50 FROM range(200) AS r(i)")
    then = moment()
    sql(node, "UPDATE owners SET name = 'lost ' || id WHERE id % 3 = 0; DELETE FROM owners WHERE id > 40")
    sql(node, "INSERT INTO owners VALUES (77, 'owner 3'); UPDATE pets SET owner = 77 WHERE id < 9")
    assert "foreign keys link pets with owners" in rewind(node, "pets", "--to", then, "--dry-run")
    assert "warning" not in rewind(node, "owners", "pets", "--to", then, "--yes")
    for table, count in (("owners", 50), ("pets", 200)):
        rows = sql(node, f"SELECT * FROM {table} ORDER BY id")
        assert rows == sql(node, f"SELECT * FROM {table} AT (TIMESTAMP => TIMESTAMPTZ '{then}') ORDER BY id")
        assert len(rows.splitlines()) == 1 + count
    # The constraints follow the rows.
    assert "duplicate key" in dlog(node, "sql", "-c", "INSERT INTO owners VALUES (78, 'owner 45')", code=1)
    sql(node, "INSERT INTO owners VALUES (77, 'lost 3')")
    then = moment()
    sql(node, "DELETE FROM pets")
    rewind(node, "pets", "--to", then, "--yes")
    assert sql(node, "SELECT count(*) AS n FROM pets") == "n\n200\n"


def test_aborted_records_and_forgotten_values_do_not_come_back(node):
    create(node, "private", "-c", "encryption=per-key")
    write(node, "private", "ann:Rome bob:Oslo")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "undecided"})
    producer.init_transactions(PATIENCE_S)
    producer.list_topics("private", PATIENCE_S)
    producer.begin_transaction()
    producer.produce("private", "Bern", "bob")
    producer.flush(PATIENCE_S)
    then = moment()
    write(node, "private", "bob:Riga")
    wait = ("private", "--to", then, "--dry-run", "--timeout-ms", EXPIRING_TIMEOUT_MS)
    assert "a transaction is open" in dlog(node, "topic", "rewind", *wait, code=1)
    producer.abort_transaction(PATIENCE_S)
    dlog(node, "forget", "private", "--key", "ann")
    rewind(node, "private", "--to", then, "--yes")
    assert state(node, "private") == {"bob": "Oslo"}


def test_a_transaction_that_commits_after_the_time_is_undone_as_a_whole(node):
    create(node, "spanning")
    write(node, "spanning", "a:1 b:1 c:1")
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "spanning"})
    producer.init_transactions(PATIENCE_S)
    producer.list_topics("spanning", PATIENCE_S)
    producer.begin_transaction()
    producer.produce("spanning", "2", "a")
    producer.produce("spanning", "2", "c")
    producer.flush(PATIENCE_S)
    write(node, "spanning", "c:3")
    then = moment()
    producer.produce("spanning", "2", "b")
    producer.commit_transaction(PATIENCE_S)
    assert ": 1 key to restore" in rewind(node, "spanning", "--to", then, "--record-time", "--dry-run")
    assert "rewound by 2 records" in rewind(node, "spanning", "--to", then, "--yes")
    assert state(node, "spanning") == {"a": "1", "b": "1", "c": "3"}


def test_a_write_to_a_planned_key_fails_the_whole_rewind_and_other_writes_stay(node):
    create(node, "busy", partitions=2)
    write(node, "busy", "a:1 b:1 c:1 d:1 e:1")
    then = moment()
    write(node, "busy", "a:2 b:2 c:2 d:2")
    with at_its_question(node, "busy", "--to", then) as (process, answer):
        write(node, "busy", "c:3")
        said = answer("yes")
    assert process.returncode == 1 and 'the key "c" concurrently' in said and "nothing was changed" in said
    assert state(node, "busy") == {"a": "2", "b": "2", "c": "3", "d": "2", "e": "1"}
    with at_its_question(node, "busy", "--to", then) as (_, answer):
        write(node, "busy", "e:3")
        assert answer("yes") == "rewound by 4 records\n"
    assert state(node, "busy") == {"a": "1", "b": "1", "c": "1", "d": "1", "e": "3"}


def many(count: int, value: str) -> str:
    return " ".join(f"{number}:{value}" for number in range(count))


@pytest.fixture
def own_node(tmp_path):
    """A node that may crash. Commit timestamps are then ahead of the clock, which would break `moment`."""
    with Node(tmp_path, {"cores": "1"}) as running:
        yield running


@pytest.mark.parametrize("victim", ["command", pytest.param("node", marks=pytest.mark.full)])
def test_a_kill_leaves_all_or_nothing_and_the_command_can_be_repeated(request, victim):
    node = request.getfixturevalue("own_node" if victim == "node" else "node")
    topic, count = f"killed_{victim}", 30_000
    create(node, topic, partitions=2)
    write(node, topic, many(count, "old"))
    then = moment()
    write(node, topic, many(count, "new"))
    assert "--max-memory-mb" in rewind(node, topic, "--to", then, "--max-memory-mb", 1, "--yes", code=1)
    if victim == "node":
        # A crash loses the commit timestamps since the last checkpoint. A clean shutdown writes one.
        assert node.stop() == 0
        node.start()

    def stored_bytes() -> int:
        return sum(file.stat().st_size for file in (node.data / "topics" / topic).glob("*/*.log"))

    before = stored_bytes()
    with subprocess.Popen(command(node, "topic", "rewind", topic, "--to", then, "--yes")) as process:
        while process.poll() is None and stored_bytes() == before:
            time.sleep(0.001)
        if victim == "node":
            node.kill()
        process.send_signal(signal.SIGKILL)
    if victim == "node":
        node.start()
    # This waits until both partitions know the end of the transaction, if it has one.
    seen = sql(node, f"SELECT count(*) AS n FROM {topic}")
    assert seen in (f"n\n{2 * count}\n", f"n\n{3 * count}\n")
    rewind(node, topic, "--to", then, "--yes")
    assert state(node, topic) == {str(number): "old" for number in range(count)}
    assert sql(node, f"SELECT count(*) AS n FROM {topic}") == f"n\n{3 * count}\n"


def test_history_that_is_compacted_or_deleted_is_refused(node):
    create(node, "compacted", "-c", "max.compaction.lag.ms=1", "-c", "min.cleanable.dirty.ratio=0")
    write(node, "compacted", "a:old")
    then = moment()
    write(node, "compacted", "a:new")
    eventually(lambda: "old" not in dlog(node, "consume", "compacted"), "the old value is compacted away")
    said = rewind(node, "compacted", "--to", then, "--yes", code=1)
    assert "it has been compacted" in said and "dlog backup restore" in said
    assert state(node, "compacted") == {"a": "new"}

    dlog(node, "topic", "create", "cut", "--partitions", 1, "-c", "cleanup.policy=compact,delete")
    write(node, "cut", "a:1 b:1 b:2 a:2")
    dlog(node, "topic", "erase", "cut", "--before", 1)
    assert "before offset 1 have been deleted" in rewind(node, "cut", "--to-offset", 1, "--yes", code=1)
    assert "warning: cut has lost its oldest records" in rewind(node, "cut", "--to-offset", 2, "--yes")
    assert state(node, "cut") == {"b": "1"}


def test_other_kinds_of_topics_and_wrong_points_are_refused(node):
    dlog(node, "topic", "create", "events")
    create(node, "copy", "-c", "mirror.source=elsewhere")
    create(node, "wide", partitions=2)
    sql(node, "CREATE SEQUENCE numbers")
    reasons = {"events": "not compacted", "copy": "is a mirror topic", "numbers": "sequence", "no": "no"}
    for topic, reason in reasons.items():
        assert reason in rewind(node, topic, "--to", "-1m", "--yes", code=1)
    assert "--partition" in rewind(node, "wide", "--to-offset", 0, code=1)
    assert "no partition 2" in rewind(node, "wide", "--to-offset", 0, "-p", 2, code=1)
    assert "ends at offset 0" in rewind(node, "wide", "--to-offset", 1, "-p", 1, code=1)
    assert "in the future" in rewind(node, "wide", "--to", "2200-01-01", code=2)
    assert "either --to" in rewind(node, "wide", code=2)
