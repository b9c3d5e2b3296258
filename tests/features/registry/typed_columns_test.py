"""Records of confluent-kafka's serializers in SQL, live views, `dlog consume` and the console, and their validation."""

import datetime
import decimal
import json
import os
import signal
import struct
import urllib.request
import uuid

import confluent_kafka
import psycopg
import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from dlog_command import dlog
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, text_format
from node import Node, NodeCluster, suspend
from sql_clients import connect
from waiting import PATIENCE_S, eventually

ID = {"name": "id", "type": "long"}
NAME = {"name": "name", "type": "string"}
TIER = {"name": "tier", "type": ["string", "null"], "default": "basic"}
BY_TOPIC = {"subject.name.strategy.type": "TOPIC"}


@pytest.fixture(scope="module")
def node():
    with Node(settings={"sql-columns-cpu-percent": "100"}) as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield lambda statement: rows(connection, statement)


def rows(connection: psycopg.Connection, statement: str) -> list:
    cursor = connection.execute(statement)
    return cursor.fetchall() if cursor.description else []


def registry(node: Node) -> SchemaRegistryClient:
    return SchemaRegistryClient({"url": f"http://127.0.0.1:{node.http_port}"})


def record(*fields: dict) -> str:
    return json.dumps({"type": "record", "name": "Row", "fields": fields})


def value_of(topic: str) -> SerializationContext:
    return SerializationContext(topic, MessageField.VALUE)


def avro(node: Node, topic: str, schema: str, value, field: str = MessageField.VALUE) -> bytes:
    return AvroSerializer(registry(node), schema, conf=BY_TOPIC)(value, SerializationContext(topic, field))


def produce(node: Node, topic: str, *values: bytes | None, key: bytes | None = None) -> list:
    """Returns the delivery errors."""
    errors = []
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "partitioner": "murmur2_random"})
    for value in values:
        producer.produce(topic, value, key, on_delivery=lambda error, _: error and errors.append(error))
    assert producer.flush(PATIENCE_S) == 0
    return errors


def last_value(node: Node, topic: str) -> bytes:
    printed = json.loads(dlog(node, "consume", topic, "--raw", "--json", "--from", "end-1").splitlines()[-1])["value"]
    return bytes.fromhex(printed["hex"]) if isinstance(printed, dict) else printed.encode()


def order_class(amount: str = "amount", more: str = ""):
    """The second message of its file."""
    file = text_format.Parse(
        f"""name: "shop.proto" package: "shop" syntax: "proto3"
        message_type {{ name: "Refund" field {{ name: "why" number: 1 type: TYPE_STRING label: LABEL_OPTIONAL }} }}
        message_type {{ name: "Order" field {{ name: "{amount}" number: 1 type: TYPE_INT64 label: LABEL_OPTIONAL }}
                        field {{ name: "tags" number: 2 type: TYPE_STRING label: LABEL_REPEATED }} {more} }}""",
        descriptor_pb2.FileDescriptorProto(),
    )
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def test_avro_records_of_a_new_topic_have_typed_columns_and_insert_writes_them(node, sql):
    types = {
        "flag": "boolean", "small": "int", "share": "float", "ratio": "double", "name": ["null", "string"],
        "raw": "bytes", "day": {"type": "int", "logicalType": "date"},
        "seen": {"type": "long", "logicalType": "timestamp-micros"},
        "price": {"type": "bytes", "logicalType": "decimal", "precision": 8, "scale": 2},
        "token": {"type": "string", "logicalType": "uuid"}, "tags": {"type": "array", "items": "string"},
        "place": {"type": "record", "name": "Place", "fields": [NAME]},
    }  # fmt: skip
    value = {
        "flag": True, "small": -3, "share": 0.5, "ratio": 0.1, "name": None, "raw": b"\x00\xff",
        "day": datetime.date(2026, 1, 2), "seen": datetime.datetime(2026, 1, 2, 3, 4, 5, 6, datetime.UTC),
        "price": decimal.Decimal("-12.50"), "token": uuid.UUID(int=7), "tags": ["a", "b"], "place": {"name": "Oslo"},
    }  # fmt: skip
    schema = record(*({"name": name, "type": kind} for name, kind in types.items()))
    assert not produce(node, "typed", avro(node, "typed", schema, value))
    columns = ", ".join(types).replace("place", "(place).name")
    wanted = (*list(value.values())[:-1], "Oslo")
    assert sql(f"SELECT {columns} FROM typed") == [wanted]
    # With `_error`, the scan takes the path through JSON.
    assert sql(f"SELECT {columns}, _error FROM typed") == [(*wanted, None)]
    sql("INSERT INTO typed SELECT * FROM typed")
    assert AvroDeserializer(registry(node), conf=BY_TOPIC)(last_value(node, "typed"), value_of("typed")) == value
    with pytest.raises(psycopg.errors.CheckViolation, match="typed-value.*flag"):
        sql("INSERT INTO typed (small) VALUES (1)")
    with pytest.raises(psycopg.errors.DependentObjectsStillExist, match="typed-value"):
        sql("ALTER TABLE typed RENAME TO other")


def test_an_open_session_follows_defaults_aliases_and_promotions(node, sql):
    dlog(node, "topic", "create", "users", "--partitions", 1)
    assert sql("SELECT value FROM users") == []
    produce(node, "users", avro(node, "users", record({"name": "id", "type": "int"}, NAME), {"id": 1, "name": "a"}))
    assert sql("SELECT * FROM users") == [(1, "a")]
    second = record(ID, {"name": "login", "aliases": ["name"], "type": "string"}, TIER)
    produce(node, "users", avro(node, "users", second, {"id": 1 << 40, "login": "b", "tier": "gold"}))
    sql("INSERT INTO users (id, login) VALUES (3, 'c')")
    sql("INSERT INTO users VALUES (4, 'd', NULL)")
    assert sql("SELECT * FROM users") == [(1, "a", "basic"), (1 << 40, "b", "gold"), (3, "c", "basic"), (4, "d", None)]
    assert json.loads(dlog(node, "consume", "users", "--count", 1)) == {"id": 1, "name": "a"}
    with urllib.request.urlopen(f"http://127.0.0.1:{node.http_port}/v1/topics/users/records?find=gold") as page:
        assert [json.loads(each["_value"])["login"] for each in json.load(page)["records"]] == ["b"]


def test_protobuf_columns_are_those_of_the_message_in_the_topic_and_follow_field_numbers(node, sql):
    def send(kind, **fields) -> None:
        produce(node, "orders", ProtobufSerializer(kind, registry(node), BY_TOPIC)(kind(**fields), value_of("orders")))

    send(order_class(), amount=5, tags=["x"])
    assert sql("SELECT * FROM orders") == [(5, ["x"])]
    later = order_class("total", 'field { name: "note" number: 3 type: TYPE_STRING label: LABEL_OPTIONAL }')
    send(later, total=6, note="n")
    sql("INSERT INTO orders (total) VALUES (7)")
    assert sql("SELECT total, note FROM orders ORDER BY 1") == [(5, ""), (6, "n"), (7, "")]
    assert ProtobufDeserializer(later)(last_value(node, "orders"), value_of("orders")) == later(total=7)


def test_validation_rejects_what_the_subject_does_not_describe(node, sql):
    dlog(node, "topic", "create", "checked", "--config", "schema.validation=true")
    properties = {"n": {"type": "integer", "minimum": 0}, "note": {"type": "string"}}
    schema = json.dumps({"title": "N", "type": "object", "properties": properties})
    good = JSONSerializer(schema, registry(node), conf=BY_TOPIC)({"n": 1}, value_of("checked"))
    assert not produce(node, "checked", good, None)
    foreign = avro(node, "secret", record(ID), {"id": 1})
    for bad in (good[:5] + b'{"n":-1}', b'{"n":1}', foreign, b"\0\0\1\0\0{}"):
        assert [error.name() for error in produce(node, "checked", bad)] == ["INVALID_RECORD"]
    assert "subject checked-value" in dlog(node, "produce", "checked", text='{"n":1}\n', code=1)
    sql("INSERT INTO checked (n) VALUES (2)")
    with pytest.raises(psycopg.errors.CheckViolation):
        sql("INSERT INTO checked (n) VALUES (-2)")
    assert sql("SELECT n, note FROM checked WHERE n IS NOT NULL ORDER BY n") == [(1, None), (2, None)]


def test_a_table_and_its_view_show_records_once_their_schema_is_a_version_of_the_subject(node, sql):
    sql("CREATE TABLE people (id BIGINT PRIMARY KEY, name VARCHAR, tier VARCHAR)"
        " WITH (schema.validation = false, partitions = 1)")
    sql("CREATE MATERIALIZED VIEW tiers AS SELECT tier, count(*) AS n FROM people GROUP BY tier")
    first = record(ID, NAME)
    produce(node, "people", avro(node, "elsewhere", first, {"id": 1, "name": "a"}), key=b"1")
    [(name, error)] = sql("SELECT name, _error FROM people")
    assert name is None and "schema id" in error
    registry(node).register_schema("people-value", Schema(first, "AVRO"))
    assert sql("SELECT * FROM people") == [(1, "a", None)]
    second = record(ID, NAME, TIER)
    produce(node, "people", avro(node, "people", second, {"id": 2, "name": "b", "tier": "gold"}), key=b"2")
    assert sql("SELECT * FROM people ORDER BY id") == [(1, "a", "basic"), (2, "b", "gold")]
    sql("UPDATE people SET tier = NULL WHERE id = 2")
    written = AvroDeserializer(registry(node), conf=BY_TOPIC)(last_value(node, "people"), value_of("people"))
    assert written == {"id": 2, "name": "b", "tier": None}
    eventually(lambda: sql("SELECT * FROM tiers ORDER BY tier"), "the view follows", equals=[("basic", 1), (None, 1)])


@pytest.mark.full
def test_update_keeps_what_it_does_not_assign_or_fails(node, sql):
    seen = {"name": "seen", "type": {"type": "long", "logicalType": "timestamp-nanos"}}
    sql("CREATE TABLE visits (id BIGINT PRIMARY KEY, name TEXT, seen TIMESTAMPTZ) WITH (partitions = 2)")
    first = record(ID, NAME, seen, TIER)
    for key, tier in enumerate(("basic", "basic", "gold")):
        value = avro(node, "visits", first, {"id": key, "name": "a", "seen": 1_000_000_001, "tier": tier})
        assert not produce(node, "visits", value, key=str(key).encode())
    registry(node).register_schema("visits-value", Schema(record(ID, NAME, seen), "AVRO"))
    sql("UPDATE visits SET name = 'b' WHERE id = 0")
    sql("BEGIN; UPDATE visits SET name = 'b' WHERE id < 2; UPDATE visits SET id = 5 WHERE id = 1; COMMIT")
    printed = dlog(node, "consume", "visits", "--json").splitlines()
    latest = {each["key"]: each["value"] for each in map(json.loads, printed)}
    assert all("00:00:01.000000001" in str(latest[key]) for key in ("0", "5"))
    with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="would lose data.*field tier"):
        sql("UPDATE visits SET name = 'b'")
    with pytest.raises(psycopg.errors.CheckViolation, match="field name.*cannot be null"):
        sql("UPDATE visits SET name = NULL WHERE id = 0")
    assert sql("SELECT id, name FROM visits ORDER BY id") == [(0, "b"), (2, "a"), (5, "b")]


def test_protobuf_rows_lose_no_unknown_field_and_no_null(node, sql):
    kind = order_class()
    value = ProtobufSerializer(kind, registry(node), BY_TOPIC)(kind(amount=5), value_of("refunds"))
    assert not produce(node, "refunds", value + b"\x48\x01")
    with pytest.raises(psycopg.errors.CheckViolation, match="field amount.*cannot be null"):
        sql("INSERT INTO refunds VALUES (NULL, ARRAY['a'])")
    with pytest.raises(psycopg.errors.ObjectNotInPrerequisiteState, match="unknown field"):
        sql("ALTER TABLE refunds ADD PRIMARY KEY (amount)")


@pytest.mark.full
def test_windows_and_continuous_queries_do_not_lose_a_record_whose_schema_comes_later(node, sql):
    sql("CREATE STREAM ticks (id BIGINT) WITH (partitions = 1)")
    window = "TUMBLE(_timestamp, INTERVAL '1' DAY)"
    sql(f"CREATE MATERIALIZED VIEW daily AS SELECT window_start, sum(id) AS total FROM ticks GROUP BY {window}")
    sql("CREATE CONTINUOUS QUERY copier WITH (on_error = 'stop') INTO copied AS SELECT id FROM ticks")
    assert not produce(node, "ticks", avro(node, "elsewhere", record(ID, NAME), {"id": 7, "name": "a"}))
    listed = 'SELECT sqlstate FROM "daily.errors"'
    eventually(lambda: sql(listed), "the view lists the record", equals=[("22P03",)], ignoring=psycopg.Error)
    registry(node).register_schema("ticks-value", Schema(record(ID, NAME), "AVRO"))
    eventually(lambda: sql("SELECT total FROM daily"), "the view is recomputed", equals=[(7,)])
    eventually(lambda: sql("SELECT id FROM copied"), "the query resumes", equals=[(7,)], ignoring=psycopg.Error)


def test_a_transaction_does_not_commit_json_after_the_first_registration(node, sql):
    sql("CREATE TABLE drafts (id BIGINT) WITH (partitions = 1)")
    sql("BEGIN; INSERT INTO drafts VALUES (1)")
    registry(node).register_schema("drafts-value", Schema(record(ID), "AVRO"))
    with pytest.raises(psycopg.errors.SerializationFailure):
        sql("COMMIT")


@pytest.mark.full
def test_forget_takes_a_key_as_consume_shows_it():
    with Node() as own:
        dlog(own, "topic", "create", "t", "--partitions", 1, "--config", "encryption=per-key")
        for n in (1, 2):
            key = avro(own, "t", '"long"', n, MessageField.KEY)
            assert not produce(own, "t", avro(own, "t", record(ID), {"id": n}), key=key)
        dlog(own, "forget", "t", "--key", 1)
        printed = dlog(own, "consume", "t")
        assert '{"id":2}' in printed and '{"id":1}' not in printed
        assert "t-key" in dlog(own, "forget", "t", "--key", "ann", code=1)


def test_a_view_of_derived_columns_survives_a_new_version_and_framed_keys_are_text(node, sql):
    key = avro(node, "sales", '"string"', "ann", MessageField.KEY)
    produce(node, "sales", avro(node, "sales", record(ID), {"id": 1}), key=key)
    sql("CREATE MATERIALIZED VIEW totals AS SELECT _key AS who, sum(id) AS total FROM sales GROUP BY 1")
    [(before,)] = sql("SELECT now()::text")
    produce(node, "sales", avro(node, "sales", record(ID, TIER), {"id": 2, "tier": None}), key=key)
    sql("INSERT INTO sales (_key, id) VALUES ('ann', 4)")
    eventually(lambda: sql("SELECT * FROM totals"), "the view follows", equals=[("ann", 7)])
    assert set(dlog(node, "consume", "sales", "--raw", "--format", "%K ").split()) == {str(len(key))}
    assert sql(f"SELECT * FROM sales AT (TIMESTAMP => '{before}'::timestamptz)")[0] == (1, "basic")


@pytest.mark.full
def test_column_files_of_an_earlier_version_are_not_used(node, sql):
    def reads_no_record() -> bool:
        return "Records: 0" in str(sql("EXPLAIN ANALYZE SELECT count(tier) FROM events"))

    dlog(node, "topic", "create", "events", "--partitions", 1, "--config", "columns=always")
    registry(node).register_schema("events-value", Schema(record(ID), "AVRO"))
    sql("INSERT INTO events SELECT range FROM range(300000)")
    for default in ("a", "b"):
        registry(node).register_schema("events-value", Schema(record(ID, TIER | {"default": default}), "AVRO"))
        wanted = [(default, 300_000)]
        assert sql("SELECT tier, count(*) FROM events GROUP BY 1") == wanted
        eventually(reads_no_record, "column files for all records")
        assert sql("SELECT tier, count(*) FROM events GROUP BY 1") == wanted


@pytest.mark.full
def test_every_node_of_a_cluster_sees_a_new_version_at_once(tmp_path):
    with NodeCluster(tmp_path) as cluster:
        first, *others = cluster.nodes.values()
        dlog(first, "topic", "create", "t", "--partitions", 1, "--config", "schema.validation=true")
        registry(first).register_schema("t-value", Schema(record(ID), "AVRO"))
        sessions = [connect(each) for each in others]
        for session in sessions:
            assert rows(session, "SELECT id FROM t") == []
        fields = [ID]
        for n in range(8):
            fields.append({"name": f"c{n}", "type": "int", "default": 0})
            assert not produce(first, "t", avro(first, "t", record(*fields), {"id": n, f"c{n}": 1}))
            for session in sessions:
                assert rows(session, f"SELECT sum(c{n}), count(id) FROM t") == [(1, n + 1)]


@pytest.mark.full
def test_an_unavailable_registry_fails_a_query_and_leaves_no_null_rows(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        first = cluster.nodes[1]
        # The registry is on one node, and the table on all.
        settings = ("--partitions", 1, "--replication-factor", 1, "--config", "cleanup.policy=compact")
        dlog(first, "topic", "create", "_schemas", *settings)
        metadata = confluent_kafka.Producer({"bootstrap.servers": first.bootstrap}).list_topics
        holder = eventually(lambda: metadata("_schemas").topics["_schemas"].partitions[0].leader, until=lambda n: n > 0,
                            ignoring=KeyError)  # fmt: skip
        other = cluster.nodes[holder % 3 + 1]
        session = connect(other)
        rows(session, "CREATE TABLE t (id BIGINT PRIMARY KEY, name TEXT)"
                      " WITH (partitions = 1, replication_factor = 3, schema.validation = false)")
        known = avro(other, "t", record(ID), {"id": 1})
        assert not produce(other, "t", known, key=b"1")
        assert rows(session, "SELECT * FROM t") == [(1, None)]
        dlog(other, "topic", "create", "unrelated", "--partitions", 1, "--replication-factor", 3)
        cluster.nodes[holder].kill()
        eventually(lambda: rows(session, "SELECT count(*) FROM unrelated"), equals=[(0,)], ignoring=psycopg.Error)
        # The next id belongs to a version that this node cannot know yet.
        unknown = struct.pack(">bi", 0, struct.unpack(">bi", known[:5])[1] + 1) + b"\x04\x00\x02b"
        rows(session, "CREATE TABLE plain (id BIGINT) WITH (partitions = 1, replication_factor = 1)")
        assert not produce(other, "plain", b'{"id":1}')
        assert not produce(other, "t", unknown, key=b"2")
        with pytest.raises(psycopg.errors.CannotConnectNow, match="schema registry"):
            rows(session, "SELECT * FROM t")
        cluster.nodes[holder].start()
        second = record(ID, {"name": "name", "type": ["string", "null"], "default": "a"})
        eventually(lambda: registry(other).register_schema("t-value", Schema(second, "AVRO")), ignoring=Exception)
        assert rows(session, "SELECT * FROM t ORDER BY id") == [(1, "a"), (2, "b")]


@pytest.mark.full
def test_a_node_that_missed_a_registration_does_not_write_the_previous_format(tmp_path):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        first, absent = cluster.nodes[1], cluster.nodes[3]
        session = connect(absent)
        rows(session, "CREATE TABLE t (id BIGINT) WITH (partitions = 1, replication_factor = 3)")
        for number, schema in enumerate((record(ID), record(ID, TIER))):
            eventually(first.known_broker_count, equals=3)
            eventually(lambda: rows(session, "INSERT INTO t (id) VALUES (-1)") == [], ignoring=psycopg.Error)
            suspend(absent.pid)
            try:
                schema_id = registry(first).register_schema("t-value", Schema(schema, "AVRO"))
                # The statement is waiting when the node resumes.
                session.pgconn.send_query(f"INSERT INTO t (id) VALUES ({number})".encode())
            finally:
                os.kill(absent.pid, signal.SIGCONT)
            (result,) = iter(session.pgconn.get_result, None)
            if result.status != psycopg.pq.ExecStatus.COMMAND_OK:
                eventually(lambda: rows(session, "INSERT INTO t (id) VALUES (9)") == [], ignoring=psycopg.Error)
            assert last_value(first, "t")[:5] == struct.pack(">bi", 0, schema_id)


def test_a_value_that_only_looks_like_a_frame_needs_no_registry():
    with Node() as plain, connect(plain) as session:
        rows(session, "CREATE STREAM t (id BIGINT) WITH (partitions = 1)")
        assert not produce(plain, "t", b"\0\0\0\0\1\2", b'{"id":1}')
        assert rows(session, "SELECT id, _error IS NULL FROM t") == [(None, False), (1, True)]
        assert dlog(plain, "consume", "t", "--format", "%V ") == "6 8 "
