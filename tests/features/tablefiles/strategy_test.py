"""compaction.strategy on a real node: all who read a topic as a table agree on each key's winner."""

import json
import random
import struct

import confluent_kafka
import psycopg
import pytest
from node import Node
from sql_clients import connect
from table_file_test import Follower, create, dlog, producer_of, values, wait_until_current
from waiting import PATIENCE_S, eventually
from wire import Connection

KEYS = [str(number) for number in range(20)]
SETTINGS = {
    "first": (),
    "timestamp": (),
    "header": ("compaction.strategy.header=version",),
    "value": ("compaction.strategy.field=n",),
    "rule": ("compaction.strategy.rule='version' in headers ? value.n + int(headers.version) : -value.n",),
}
COMPACTED_SOON = ("min.cleanable.dirty.ratio=0", "max.compaction.lag.ms=100")
STRATEGY_KEYS = ["compaction.strategy", "compaction.strategy.field", "compaction.strategy.header"]
TOPIC_AUTHORIZATION_FAILED = 29


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path, {"cores": "1", "log-cleaner-backoff-ms": "50"}) as running:
        yield running


def fold(strategy: str, records: list) -> dict:
    """Each key's offset and number."""
    table = {}
    for offset, key, number in records:
        if number is None:
            table.pop(key, None)
        elif key not in table or (strategy != "first" and number >= table[key][1]):
            table[key] = (offset, number)
    return table


def write(node, topic: str, history: list, draw: random.Random) -> None:
    """A record has its number in its timestamp, its header and its value."""
    producer = producer_of(node)
    for _ in range(300):
        key, number = draw.choice(KEYS), draw.randrange(50)
        value = None if draw.random() < 0.05 else json.dumps({"n": number})
        producer.produce(topic, value, key, timestamp=1000 + number, headers={"version": str(number)})
        history.append((len(history), key, value and number))
    assert producer.flush(PATIENCE_S) == 0


def consume(node, topic: str) -> list:
    settings = {"group.id": "none", "enable.partition.eof": True, "fetch.wait.max.ms": 10}
    consumer = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, **settings})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    records = []
    while not (message := consumer.poll(PATIENCE_S)).error():
        value = message.value()
        records.append((message.offset(), message.key().decode(), value and json.loads(value)["n"]))
    consumer.close()
    return records


def check(node, strategy: str, history: list, file) -> None:
    topic, table = f"by_{strategy}", fold(strategy, history)
    with connect(node) as sql:
        rows = sql.execute(f"SELECT id, _offset, n FROM {topic}").fetchall()
    assert {str(key): (offset, number) for key, offset, number in rows} == table
    with Follower(node, topic, file):
        wait_until_current(file)
    in_file = {key: json.loads(value)["n"] for key, value in values(file, KEYS).items()}
    assert in_file == {key: number for key, (_, number) in table.items()}
    eventually(lambda: sum(number is not None for *_, number in consume(node, topic)) == len(table), "losers are gone")
    assert fold(strategy, consume(node, topic)) == table


def test_consumers_sql_conditional_records_and_table_files_agree_across_a_kill(node, tmp_path):
    draw, histories = random.Random(41), {strategy: [] for strategy in SETTINGS}
    for strategy, settings in SETTINGS.items():
        schema = "schema=id BIGINT PRIMARY KEY, n BIGINT"
        create(node, f"by_{strategy}", f"compaction.strategy={strategy}", schema, *settings, *COMPACTED_SOON)
    for is_first in (True, False):
        for strategy, history in histories.items():
            write(node, f"by_{strategy}", history, draw)
            check(node, strategy, history, tmp_path / f"{strategy}.tbl")
        if is_first:
            node.kill()
            node.start()
    for strategy, history in histories.items():
        topic = f"by_{strategy}"
        key, (offset, _) = min(fold(strategy, history).items(), key=lambda entry: entry[1])
        last = max(at for at, its_key, _ in history if its_key == key)
        assert f"found {offset}" in dlog("kv", "erase", topic, key, "--if-version", last, at=node, code=1)
        assert "compaction.strategy" in dlog("kv", "put", topic, key, '{"n":0}', at=node, code=1)
        with connect(node) as sql:
            sql.execute(f"UPDATE {topic} SET n = -1")
            assert sql.execute(f"SELECT DISTINCT n FROM {topic}").fetchall() == [(-1,)]
    assert "creation" in dlog("topic", "alter", "by_first", "--config", "compaction.strategy=offset", at=node, code=1)


def test_a_record_that_the_rule_cannot_rank_is_rejected(node):
    schema = "schema=id BIGINT PRIMARY KEY, n BIGINT"
    create(node, "lowest", "compaction.strategy=rule", "compaction.strategy.rule=-value.n", schema)
    with connect(node) as sql:
        with pytest.raises(psycopg.Error, match="compaction.strategy.rule gives no rank"):
            sql.execute("INSERT INTO lowest VALUES (1, NULL)")
        sql.execute("INSERT INTO lowest VALUES (1, 5)")
        producer = producer_of(node)
        for number in (3, 4):
            producer.produce("lowest", json.dumps({"n": number}), "1")
        assert producer.flush(PATIENCE_S) == 0
        assert sql.execute("SELECT n FROM lowest").fetchall() == [(3,)]


def test_a_late_record_loses_against_ranks_that_a_view_has_merged_before_a_restart(node):
    count = 100_000  # more than a view's tail holds

    def write_all(keys: range, version: int) -> None:
        producer = producer_of(node)
        for key in keys:
            producer.produce("late", f'{{"n":{version}}}', str(key), headers={"version": str(version)})
        assert producer.flush(PATIENCE_S) == 0

    def versions() -> dict:
        with connect(node) as sql:
            return dict(sql.execute("SELECT n, count(*) FROM late GROUP BY n").fetchall())

    create(node, "late", "compaction.strategy=header", "schema=id BIGINT PRIMARY KEY, n BIGINT", *SETTINGS["header"])
    write_all(range(count), 5)
    assert versions() == {5: count}
    eventually(lambda: node.metric("dlog_sql_tail_bytes") < 1 << 20, "the tail is merged")
    for end, version in ((node.stop, 6), (node.kill, 7)):
        end()
        node.start()
        write_all(range(0, count, 100), 4)
        write_all(range(1, count, 100), version)
        write_all(range(1, count, 100), 5)
        assert versions() == {5: count - count // 100, version: count // 100}


def describe(node, topic: str, keys: list | None) -> set | None:
    """The names that DescribeConfigs answers with; None if it refuses."""

    def text(word: str) -> bytes:
        return struct.pack(">h", len(word)) + word.encode()

    listed = struct.pack(">i", -1 if keys is None else len(keys)) + b"".join(map(text, keys or ()))
    connection = Connection(node.port)
    answer = connection.call(32, 1, struct.pack(">ib", 1, 2) + text(topic) + listed + b"\x01")
    connection.close()
    _throttle, _count, error = struct.unpack(">iih", answer.take(10))
    names = {name for name in (*STRATEGY_KEYS, "schema", "retention.ms") if text(name) in answer.data}
    assert (error, names) == (TOPIC_AUTHORIZATION_FAILED, set()) or error == 0
    return None if error else names


def test_the_right_to_describe_a_topic_shows_only_the_settings_for_readers(node):
    for topic in ("open", "closed"):
        create(node, topic, "compaction.strategy=first", "schema=id BIGINT PRIMARY KEY, secret BIGINT")
    assert "schema" in describe(node, "open", None)
    dlog("acl", "add", "--allow", "ANONYMOUS", "-o", "describe", "-t", "open", at=node)
    eventually(lambda: describe(node, "open", None) is None, "the rule counts")
    assert describe(node, "open", STRATEGY_KEYS) == set(STRATEGY_KEYS)
    assert describe(node, "open", ["compaction.strategy*", "compaction.strategy,schema"]) == set()
    # SQL's catalog shows the columns with the same privilege.
    for_readers = [*STRATEGY_KEYS, "schema"]
    assert describe(node, "open", for_readers) == set(for_readers)
    assert describe(node, "closed", for_readers) is None
    for keys in ([], [""], ["schema"], [*for_readers, "sql.authors"], ["view", *for_readers], [*for_readers, ""]):
        assert describe(node, "open", keys) is None, keys
    assert describe(node, "closed", STRATEGY_KEYS) is None
    assert describe(node, "missing", STRATEGY_KEYS) is None


def test_a_migration_does_not_take_the_ranks_from_rows(node):
    with connect(node) as sql:
        sql.execute("CREATE TABLE seen (id INT PRIMARY KEY, n INT) WITH (\"compaction.strategy\" = 'timestamp')")
        sql.execute("INSERT INTO seen VALUES (1, 1)")
        sql.execute("ALTER TABLE seen ADD COLUMN more INT")
        sql.execute("ALTER TABLE seen RENAME COLUMN n TO m")
        with pytest.raises(psycopg.errors.FeatureNotSupported, match="cannot be rewritten"):
            sql.execute("ALTER TABLE seen ALTER COLUMN m TYPE TEXT")


def test_a_number_that_would_be_ranked_inexactly_is_rejected(node):
    create(node, "exact", "compaction.strategy=value")
    produce = ("produce", "exact", "--key-separator", "=")
    assert "more digits than a double" in dlog(*produce, at=node, code=1, input=f"a={2**53 + 1}\n")
    dlog(*produce, at=node, input=f"a={2**53}\n")
