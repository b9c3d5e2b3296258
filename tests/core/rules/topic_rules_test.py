"""Topic rules and constraints on a real node, for Kafka's producers and for SQL."""

import functools
import json
import random
import re
import urllib.request

import confluent_kafka
import psycopg
import pytest
from dlog_command import dlog
from node import Node
from sql_clients import connect
from sql_results import answer
from waiting import PATIENCE_S

VALIDATED = 'WITH (partitions = 1, "schema.validation" = true, "write.caching" = true)'


@pytest.fixture(scope="module")
def node():
    with Node(settings={"cores": "1"}) as running:
        yield running
        producer_of.cache_clear()


@pytest.fixture(scope="module")
def sql(node):
    with connect(node, autocommit=True) as connection:
        yield connection


@functools.cache
def producer_of(node: Node) -> confluent_kafka.Producer:
    settings = {"linger.ms": 0, "batch.num.messages": 1, "enable.idempotence": False}
    return confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, **settings})


def send(node: Node, topic: str, values: list[str | bytes | None], key: str | None = None) -> list[str]:
    """Sends each value in a batch of its own. Returns "ok" or the name of the error for each."""
    producer = producer_of(node)
    results = [""] * len(values)
    for index, value in enumerate(values):

        def report(error, _message, index=index):
            results[index] = error.name() if error else "ok"

        producer.produce(topic, value, key, partition=0, on_delivery=report)
    assert producer.flush(PATIENCE_S) == 0
    return results


def test_a_rule_binds_producers_and_sql_until_it_is_removed(node, sql):
    sql.execute("CREATE TABLE orders (id INT PRIMARY KEY, amount BIGINT)"
                " WITH (schema.validation = false, partitions = 1)")
    assert "at character 14" in dlog(node, "topic", "alter", "orders", "--rule", "value.amount = 0", code=1)
    dlog(node, "topic", "alter", "orders", "--rule", "value.amount != 0")
    before = node.metric("dlog_rule_violations_total")
    bad = ['{"amount":0}', '{"amount":"0"}', '{"\\u0061mount":0,"amount":1}', '{"amount":1} x']
    assert send(node, "orders", [*bad, '{"amount":1}', None], "1") == ["INVALID_RECORD"] * 4 + ["ok"] * 2
    assert node.metric("dlog_rule_violations_total") == before + 4
    sql.execute("ALTER TABLE orders RENAME amount TO total")
    with pytest.raises(psycopg.errors.CheckViolation, match="^the record violates the rule `value.amount != 0`$"):
        sql.execute("INSERT INTO orders VALUES (2, 5), (3, 0)")
    assert answer(sql, "INSERT INTO orders VALUES (4, 5); DELETE FROM orders; SELECT count(*) FROM orders") == "0"
    with pytest.raises(psycopg.Error, match="rule reads the column amount"):
        sql.execute("ALTER TABLE orders DROP total")
    dlog(node, "topic", "alter", "orders", "--rule", "")
    assert send(node, "orders", bad[:1], "1") == ["ok"]


def test_a_rule_reads_the_columns_of_a_registered_schema(node):
    dlog(node, "topic", "create", "framed", "-p", 1, "--rule", "has(value.n) && value.n != 0")
    schema = {"type": "record", "name": "r", "fields": [{"name": "n", "type": ["null", "long"]}]}
    request = urllib.request.Request(
        f"http://127.0.0.1:{node.http_port}/subjects/framed-value/versions",
        json.dumps({"schema": json.dumps(schema)}).encode(),
        {"Content-Type": "application/vnd.schemaregistry.v1+json"},
    )
    with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
        frame = b"\0" + json.load(response)["id"].to_bytes(4, "big")
    one, zero, null = frame + b"\2\2", frame + b"\2\0", frame + b"\0"
    assert send(node, "framed", [one, zero, null, '{"n":"0"}']) == ["ok"] + ["INVALID_RECORD"] * 3


def test_a_costly_rule_runs_in_the_compute_pool_within_its_budget(node):
    dlog(node, "topic", "create", "costly", "-p", 1, "--rule", "value.all(a, value.all(b, value.all(c, a >= 0)))")
    values = [json.dumps([0] * 15), json.dumps([0] * 14 + [-1]), json.dumps([0] * 1000)]
    assert send(node, "costly", values) == ["ok", "INVALID_RECORD", "INVALID_RECORD"]


@pytest.mark.full
def test_a_batch_that_exceeds_the_budget_of_the_compute_pool_is_rejected(node):
    # Each record is charged 40,000 steps for the pattern, and is valid.
    dlog(node, "topic", "create", "patterns", "-p", 1, "--rule", "!key.matches('^x{800}')")
    settings = {"linger.ms": 600_000, "message.timeout.ms": 0, "batch.num.messages": 3000}
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, **settings})
    # Records that wait for the topic's metadata during a flush could be sent in several batches.
    producer.produce("patterns", b"", b"k", partition=0)
    assert producer.flush(PATIENCE_S) == 0
    errors = []
    for _ in range(3000):
        producer.produce("patterns", b"", b"k" * 100, partition=0, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(PATIENCE_S) == 0
    assert {error and error.name() for error in errors} == {"MSG_SIZE_TOO_LARGE"}


@pytest.mark.full
def test_a_compaction_rule_counts_against_the_budget_of_a_batch(node):
    ranked = ("-c", "cleanup.policy=compact", "-c", "compaction.strategy=rule", "-c", "compaction.strategy.rule=value")
    dlog(node, "topic", "create", "ranked", "-p", 1, *ranked)
    settings = {"compression.type": "zstd", "message.max.bytes": 100 << 20}
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, **settings})
    errors = []
    for size in (1 << 20, 51 << 20):
        producer.produce("ranked", b"1".ljust(size), b"k", on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(PATIENCE_S) == 0
    assert [error and error.name() for error in errors] == [None, "MSG_SIZE_TOO_LARGE"]


def test_constraints_bind_producers_with_validation(node, sql):
    sql.execute(f"CREATE TABLE parents (id INT PRIMARY KEY, age INT CHECK (age >= 0), name TEXT NOT NULL) {VALIDATED}")
    sql.execute("ALTER TABLE parents RENAME age TO years")
    values = ['{"name":"ann"}', '{"name":"ann","age":-1}', '{"age":1}', None]
    assert send(node, "parents", values[:3], "1") == ["ok"] + ["INVALID_RECORD"] * 2
    sql.execute(f"CREATE TABLE children (id INT PRIMARY KEY, parent INT REFERENCES parents) {VALIDATED}")
    assert send(node, "parents", values, "1") == ["INVALID_RECORD"] * 4
    assert send(node, "children", ['{"parent":1}'], "1") == ["INVALID_RECORD"]
    sql.execute("INSERT INTO children VALUES (1, 1)")
    sql.execute("BEGIN; ALTER TABLE children ADD n INT DEFAULT 1; INSERT INTO children VALUES (2, 1, 1); COMMIT")
    sql.execute("DELETE FROM children; DELETE FROM parents")
    sql.execute(f"BEGIN; CREATE TABLE badges (n INT UNIQUE) {VALIDATED}; INSERT INTO badges VALUES (1); COMMIT")
    with pytest.raises(psycopg.Error, match="the function lower is not supported"):
        sql.execute("ALTER TABLE parents ADD CHECK (name = lower(name))")
    sql.execute("CREATE TABLE notes (note TEXT CHECK (note = lower(note)))")
    told = dlog(node, "topic", "alter", "notes", "-c", "schema.validation=true", code=1)
    assert "notes_note_check cannot be translated" in told
    assert answer(sql, """INSERT INTO notes (_value) VALUES ('{"note":"A"}')""") == "error 0A000"
    with pytest.raises(psycopg.Error, match="cannot check the constraints"):
        sql.execute("CREATE CONTINUOUS QUERY copying INTO badges AS SELECT length(note) AS n FROM notes")


# For each column: its type, and JSON values.
COLUMNS = {
    "a": ("BIGINT", '0 1 -7 "3" 1e1 "-0" 2.0'),
    "b": ("SMALLINT", '0 2 -1 "10"'),
    "p": ("DECIMAL(8,2)", '0.000 0.010 -0.01 "0.1" 1.5 0.3 2 1e-1 20e-3'),
    "n": ("NUMERIC", '0.1 0.100000000000000001 "-2" 1.50'),
    "f": ("DOUBLE", '0.1 -0.0 "1.5" 1e300 "-inf" 3'),
    "r": ("REAL", "0.1 1 1.00000001 -7"),
    "t": ("TEXT", r'"" "a" "B" "ab\n" "é" "a%" "a.c" 1.50 true "\u0061"'),
    "o": ("BOOLEAN", 'true false "t" "no" 1 0'),
    "d": ("DATE", '"2026-01-30" "2026-01-31"'),
    "z": ("TIMESTAMPTZ", '"2026-01-31T10:00:00Z" "2026-01-31 10:00:00.0000009" "2026-01-31T11:00:00.5+01:00"'),
    "j": ("JSON", "1 {}"),
}
GRAMMAR = {
    "I": "a; b; 0; 2; -1; length(t) | (<I> + <I>); <I> - <I>; <I> * <I>; <I> / 2; <I> % 3; abs(<I>)",
    "N": "p; n; 0.1; 1.50; (0)::numeric; -0.01; a | (<N> + <N>); <N> - <I>; p * (<I>); abs(<N>)",
    "C": "=; <>; <; <=; >; >= | =; <>; <; <=; >; >=",
    "B": "o; j IS NULL; t IS NOT NULL; f <C> 0.1; f <C> a; r <C> 1; t <C> 'a'; t IN ('a', '1.50', 'true'); t LIKE 'a_';"
    r" t NOT LIKE '%\%'; t LIKE 'a%'; t ~ '^[a-z].?$'; t !~ '\d\.'; d <C> '2026-01-31'; z <C> '2026-01-31 11:00:00+01'"
    " | <I> <C> <I>; <N> <C> <N>; <N> BETWEEN <N> AND <I>; <I> NOT IN (0, 2); <N> IN (0.1, 2); NOT <B>; <B> AND <B>;"
    " <B> OR <B>; (<B> OR <B>); (<B>) IS NOT TRUE; (<B>) IS FALSE; (<B>) IS NULL; (<B>) = (<B>); (<N>) IS NULL",
}


def random_check(chance: random.Random, kind: str = "B", depth: int = 3) -> str:
    leaves, others = GRAMMAR[kind].split(" | ")
    production = chance.choice((others if depth > 0 and chance.random() < 0.7 else leaves).split(";")).strip()
    return re.sub("<([A-Z])>", lambda found: random_check(chance, found[1], depth - 1), production)


@pytest.mark.parametrize("count", [5, pytest.param(150, marks=pytest.mark.full)])
def test_a_translated_check_rejects_the_rows_for_which_sql_finds_it_false(node, sql, count):
    chance = random.Random(count)
    columns = ", ".join(f"{name} {kind}" for name, (kind, _) in COLUMNS.items())
    choices = {name: [*re.findall(r'"[^"]*"|\S+', texts), "null"] for name, (_, texts) in COLUMNS.items()}
    rows = [[name for name in COLUMNS if chance.random() < 0.9] for _ in range(60)]
    values = ["{" + ",".join(f'"{name}":{chance.choice(choices[name])}' for name in row) + "}" for row in rows]
    loose, strict = f"loose_{count}", f"strict_{count}"
    sql.execute(f"CREATE TABLE {loose} ({columns}) WITH (partitions = 1)")
    sql.execute(f"CREATE TABLE {strict} ({columns}) {VALIDATED}")
    assert set(send(node, loose, values)) == {"ok"}
    for _ in range(count):
        check = random_check(chance)
        sql.execute(f"TRUNCATE {strict}")
        dlog(node, "topic", "alter", strict, "-c", f"constraints=c CHECK ({check});")
        in_sql = answer(sql, f"SELECT ({check}) IS NOT FALSE FROM {loose} ORDER BY _offset").split(";")
        results = zip(values, send(node, strict, values), in_sql, strict=True)
        assert not [value for value, result, passes in results if (result == "ok") != (passes == "t")], check
