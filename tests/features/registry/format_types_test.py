"""SQL reads every type that the codecs output, and writes it back as the same bytes."""

import datetime
import decimal
import io
import json
import uuid

import fastavro
import pytest
from confluent_kafka.schema_registry import Schema
from typed_columns_test import last_value, node, produce, registry, sql  # noqa: F401

pytestmark = pytest.mark.full

# A field's type, and a value for fastavro.
AVRO_VALUES = [
    ("long", -(2**63)),
    ("float", 0.1),
    ("double", 1e300),
    ("double", float("-inf")),
    ("bytes", b"\x00\\'\"\xff"),
    ("string", 'é"\n'),
    ({"type": "enum", "name": "E", "symbols": ["A", "B"]}, "B"),
    ({"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": 9}, decimal.Decimal("9" * 29 + ".01")),
    ({"type": "bytes", "logicalType": "decimal", "precision": 50, "scale": 1}, decimal.Decimal("9" * 49 + ".5")),
    ({"type": "bytes", "logicalType": "decimal", "precision": 2, "scale": 2}, decimal.Decimal("-0.05")),
    ({"type": "string", "logicalType": "uuid"}, uuid.UUID(int=7)),
    ({"type": "int", "logicalType": "date"}, -800_000),
    ({"type": "int", "logicalType": "time-millis"}, datetime.time(1, 2, 3, 4000)),
    ({"type": "long", "logicalType": "timestamp-millis"}, -1),
    ({"type": "long", "logicalType": "local-timestamp-micros"}, 10**15 + 1),
    ({"type": "map", "values": ["null", "int"]}, {"a": None, "": 1}),
    (["null", "int", "long"], ("long", 2**62 + 1)),
    (["null", "int", "string"], None),
    ({"type": "record", "name": "N", "fields": [{"name": "next", "type": ["null", "N"]}]}, {"next": {"next": None}}),
]
PROTOBUF = """syntax = "proto3"; import "google/protobuf/struct.proto"; import "confluent/type/decimal.proto";
    message M { uint64 u = 1; map<sint32, bytes> m = 2; map<bool, E> b = 3; repeated google.protobuf.Value v = 4;
                confluent.type.Decimal d = 5; E e = 6; enum E { X = 0; } }"""


def copy_row(node, sql, topic: str, schema: Schema, payload: bytes) -> None:
    framed = b"\0" + registry(node).register_schema(f"{topic}-value", schema).to_bytes(4) + payload
    assert not produce(node, topic, framed)
    assert sql(f"SELECT _error FROM {topic}") == [(None,)]
    sql(f"INSERT INTO {topic} SELECT * FROM {topic}")
    assert last_value(node, topic).hex() == framed.hex()


@pytest.mark.parametrize("is_nested", [False, True])
def test_avro_values_survive_sql(node, sql, is_nested):
    fields = [{"name": f"f{i}", "type": kind} for i, (kind, _) in enumerate(AVRO_VALUES)]
    schema = {"type": "record", "name": "Row", "fields": fields}
    value = {f"f{i}": each for i, (_, each) in enumerate(AVRO_VALUES)}
    if is_nested:
        rows = {"name": "rows", "type": {"type": "array", "items": schema}}
        schema, value = {"type": "record", "name": "Rows", "fields": [rows]}, {"rows": [value]}
    payload = io.BytesIO()
    fastavro.schemaless_writer(payload, schema, value)
    copy_row(node, sql, f"avro_{is_nested:d}", Schema(json.dumps(schema), "AVRO"), payload.getvalue())


def test_protobuf_values_survive_sql(node, sql):
    fields = ["08ffffffffffffffffff01", "120508011201ff", "1a0408011000", "22031a0178", "2a070a01f110021801", "3007"]
    copy_row(node, sql, "proto", Schema(PROTOBUF, "PROTOBUF"), bytes.fromhex("00" + "".join(fields)))


def test_insert_rounds_a_timestamp_to_the_milliseconds_of_its_field(node, sql):
    field = {"name": "seen", "type": {"type": "long", "logicalType": "timestamp-millis"}}
    schema = Schema(json.dumps({"type": "record", "name": "Row", "fields": [field]}), "AVRO")
    copy_row(node, sql, "millis", schema, b"\0")
    sql("INSERT INTO millis VALUES ('1970-01-01 00:00:00.0009+00')")
    assert last_value(node, "millis")[5:] == b"\2"
