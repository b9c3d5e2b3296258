"""compaction.strategy on a real node: all who read a topic as a table agree on each key's winner."""

import json
import random

import confluent_kafka
import pytest
from node import Node, wait_until
from sql_clients import connect
from table_file_test import Follower, create, dlog, producer_of, values, wait_until_current

KEYS = [str(number) for number in range(20)]
SETTINGS = {
    "first": (),
    "timestamp": (),
    "header": ("compaction.strategy.header=version",),
    "value": ("compaction.strategy.field=n",),
}
COMPACTED_SOON = ("min.cleanable.dirty.ratio=0", "max.compaction.lag.ms=100")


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
    assert producer.flush(60) == 0


def consume(node, topic: str) -> list:
    settings = {"group.id": "none", "enable.partition.eof": True, "fetch.wait.max.ms": 10}
    consumer = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, **settings})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    records = []
    while not (message := consumer.poll(60)).error():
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
    wait_until(lambda: sum(number is not None for *_, number in consume(node, topic)) == len(table), "losers are gone")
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
    assert "stays" in dlog("topic", "alter", "by_first", "--config", "compaction.strategy=offset", at=node, code=1)
