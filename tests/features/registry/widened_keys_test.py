"""A source widens its key while it runs, so the schema at the start of each key changes."""

import io
import itertools
import json
import random

import confluent_kafka
import fastavro
import psycopg
import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from dlog_command import dlog
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually

NAMES = (f"w{number}" for number in itertools.count())
# Connect's and Avro's types for the source's types.
TYPES = {
    "smallint": ({"type": "int16"}, {"type": "int", "connect.type": "int16"}),
    "int": ({"type": "int32"}, "int"),
    "bigint": ({"type": "int64"}, "long"),
    "real": ({"type": "float"}, "float"),
    "float8": ({"type": "double"}, "double"),
    "timestamp(3)": ({"type": "int64", "name": "io.debezium.time.Timestamp"},
                     {"type": "long", "connect.name": "io.debezium.time.Timestamp"}),
    "timestamp(6)": ({"type": "int64", "name": "io.debezium.time.MicroTimestamp"},
                     {"type": "long", "connect.name": "io.debezium.time.MicroTimestamp"}),
}  # fmt: skip


@pytest.fixture(scope="module")
def node():
    with Node(settings={"log-cleaner-backoff-ms": "50"}) as started:
        yield started


class Source:
    """Writes events whose keys have the schema of the source's present type."""

    def __init__(self, node: Node, converter: str, column: str, settings: str = ""):
        self.node, self.converter, self.table = node, converter, next(NAMES)
        self.sql(f"CREATE TABLE {self.table} (id {column} PRIMARY KEY, n INT) WITH (format = 'debezium' {settings})")
        self.registry = SchemaRegistryClient({"url": f"http://127.0.0.1:{node.http_port}"})
        self.producer = confluent_kafka.Producer(
            {"bootstrap.servers": node.bootstrap, "partitioner": "murmur2", "linger.ms": 1000, "max.in.flight": 1}
        )
        self.producer.list_topics(self.table, PATIENCE_S)
        self.errors = []

    def sql(self, statement: str) -> list:
        with connect(self.node) as connection:
            cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def key(self, kind: str, value) -> bytes:
        if self.converter == "json":
            schema = {"type": "struct", "fields": [TYPES[kind][0] | {"field": "id"}], "name": "Key"}
            return json.dumps({"schema": schema, "payload": {"id": value}}, separators=(",", ":")).encode()
        schema = {"type": "record", "name": "Key", "fields": [{"name": "id", "type": TYPES[kind][1]}]}
        payload = io.BytesIO()
        fastavro.schemaless_writer(payload, fastavro.parse_schema(schema), {"id": value})
        schema_id = self.registry.register_schema(f"{self.table}-key", Schema(json.dumps(schema), "AVRO"))
        return b"\0" + schema_id.to_bytes(4) + payload.getvalue()

    def send(self, kind: str, key, n: int | None) -> None:
        value = None if n is None else json.dumps({"op": "u", "after": {"n": n}})
        self.producer.produce(self.table, value, self.key(kind, key), on_delivery=lambda e, _: self.errors.append(e))

    def flush(self) -> bool:
        """Whether the records since the last call, which form one batch, were all accepted."""
        assert self.producer.flush(PATIENCE_S) == 0
        errors, self.errors = self.errors, []
        return not any(errors)

    def rows(self) -> dict:
        rows = self.sql(f"SELECT id, n, _error FROM {self.table}")
        assert len(rows) == len({key for key, _, error in rows if error is None})
        return {key: n for key, n, _ in rows}

    def stored(self) -> list[str]:
        return dlog(self.node, "consume", self.table, "--format", "%o\n").split()


@pytest.mark.parametrize("converter", ["json", "avro"])
def test_the_table_equals_its_source_through_widenings_replays_and_compaction(node, converter):
    source = Source(node, converter, "BIGINT", ", segment.ms = 1, min.cleanable.dirty.ratio = 0")
    chance, model, kinds = random.Random(5), {}, ["smallint", "int", "bigint"]
    keys = {"smallint": [0, 1, -7, 300], "int": [1 << 20, -(1 << 31)], "bigint": [1 << 40]}
    for step in range(12):
        for _ in range(6):
            # One batch has several schemas, and a connector that restarts sends older ones again.
            width = chance.randint(0, min(step // 2, 2))
            key = chance.choice([key for kind in kinds[: width + 1] for key in keys[kind]])
            model[key] = chance.choice([None, step, -step])
            source.send(kinds[width], key, model[key])
        assert source.flush()
        if step % 3 == 2:
            key = chance.choice([*model])
            deleted = source.sql(f"DELETE FROM {source.table} WHERE id = {key} RETURNING n")
            assert deleted == [(model[key],)] * (model[key] is not None)
            model[key] = None
        assert source.rows() == {key: n for key, n in model.items() if n is not None}
    source.sql(f"ALTER TABLE {source.table} SET (min.compaction.lag.ms = 0, delete.retention.ms = 0)")
    model = {key: n for key, n in model.items() if n is not None} | {99: 0}

    def records_left() -> int:
        source.send("bigint", 99, 0)
        assert source.flush()
        return len(source.stored())

    eventually(records_left, "compaction leaves one record of each row", until=lambda left: left <= len(model) + 1)
    node.kill()
    node.start()
    assert source.rows() == model


@pytest.mark.parametrize("converter", ["json", "avro"])
def test_a_widened_table_is_rewound_restored_and_forgotten_by_row(node, converter, tmp_path):
    source = Source(node, converter, "BIGINT")
    for kind, key, n in ("int", 1, 1), ("int", 2, 2), ("bigint", 1, 3), ("bigint", 2, None), ("bigint", 3, 4):
        source.send(kind, key, n)
    assert source.flush()
    dlog(node, "backup", "create", tmp_path, source.table)
    dlog(node, "topic", "rewind", source.table, "--to-offset", "2", "--yes")
    assert source.rows() == {1: 1, 2: 2}
    dlog(node, "topic", "delete", source.table)
    dlog(node, "backup", "restore", tmp_path, source.table)
    assert source.rows() == {1: 3, 3: 4}
    assert "one partition" in dlog(node, "topic", "repartition", source.table, "spread", "--partitions", "2", code=1)
    assert "several schemas" in dlog(node, "table", "build", source.table, tmp_path / "file", code=1)

    secret = Source(node, converter, "BIGINT", ", encryption = 'per-key'")
    for kind, n in ("int", 4711), ("bigint", 4712):
        secret.send(kind, 1, n)
    assert secret.flush()
    dlog(node, "forget", secret.table, "--key", "1")
    assert "471" not in dlog(node, "consume", secret.table, "--format", "%v\n")


@pytest.mark.parametrize("converter", ["json", "avro"])
@pytest.mark.parametrize(("narrow", "wide"), [("real", "float8"), ("timestamp(3)", "timestamp(6)")])
def test_a_schema_that_spells_values_differently_is_rejected(node, converter, narrow, wide):
    source = Source(node, converter, wide)
    source.registry.set_compatibility(f"{source.table}-key", "NONE")
    for kind, is_accepted in (narrow, True), (wide, False):
        source.send(kind, 0.0 if narrow == "real" else 0, 1)
        assert source.flush() == is_accepted


def test_a_format_keeps_its_later_schemas(node):
    source = Source(node, "json", "BIGINT")
    for kind, n in ("int", 1), ("bigint", None):
        source.send(kind, 1, n)
    assert source.flush()
    declared = source.key("int", 0).decode()
    dlog(node, "topic", "alter", source.table, "--config", f"key.format={declared}")
    with pytest.raises(psycopg.errors.FeatureNotSupported, match="cannot lose a schema"):
        source.sql(f"ALTER TABLE {source.table} SET (key.format = '{declared}')")
    assert source.rows() == {}


def test_a_schema_with_reordered_members_is_rejected(node):
    source = Source(node, "avro", "INT")
    source.sql(f"DROP TABLE {source.table}; CREATE TABLE {source.table} (a INT, b INT, PRIMARY KEY (a, b))")
    for names, is_accepted in ("ab", True), ("ba", False):
        schema = {"type": "record", "name": "Key", "fields": [{"name": name, "type": "int"} for name in names]}
        schema_id = source.registry.register_schema(f"{source.table}-key", Schema(json.dumps(schema), "AVRO"))
        key = b"\0" + schema_id.to_bytes(4) + b"\2\4"
        source.producer.produce(source.table, "{}", key, on_delivery=lambda e, _: source.errors.append(e))
        assert source.flush() == is_accepted


def test_a_table_with_several_partitions_follows_after_the_remedy_in_its_error(node):
    source = Source(node, "json", "BIGINT", ", partitions = 3")
    for key in range(9):
        source.send("int", key, 0)
    assert source.flush()
    line = source.key("bigint", 1).decode() + '|{"op":"u","after":{"n":1}}\n'
    produce = ("produce", source.table, "--key-separator", "|")
    assert "dlog topic repartition --partitions 1" in dlog(node, *produce, text=line, code=1)
    dlog(node, "topic", "repartition", source.table, "single", "--partitions", "1")
    source.sql(f"DROP TABLE {source.table}; ALTER TABLE single RENAME TO {source.table}")
    dlog(node, *produce, text=line)
    assert source.rows() == dict.fromkeys(range(9), 0) | {1: 1}
