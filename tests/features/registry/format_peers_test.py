"""Compares the Avro and Protobuf code with other implementations, on random schemas and values.

The cases are written in the language of src/core/format/idl/cases_test.cc, which runs them.
"""

import base64
import copy
import datetime
import decimal
import io
import itertools
import json
import os
import random
import subprocess

import avro.compatibility
import avro.schema
import fastavro
import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from node import BUILD

Field = descriptor_pb2.FieldDescriptorProto
PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
PROMOTIONS = {"int": "long", "long": "float", "float": "double", "bytes": "string", "string": "bytes"}
SEEDS = [range(25), pytest.param(range(25, 1000), marks=pytest.mark.full)]
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


def run_cases(tmp_path, lines):
    path = tmp_path / "cases.txt"
    path.write_text("\n".join(lines) + "\n")
    command = [BUILD / "release/src/test_idl", "--test-case=*DLOG_IDL_CASES*", "--abort-after=3"]
    done = subprocess.run(command, env={**os.environ, "DLOG_IDL_CASES": str(path)}, capture_output=True, text=True)
    assert done.returncode == 0 and "1 passed" in done.stdout, done.stdout + done.stderr


def text_of(value):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def blob(data):
    return "".join(chr(byte) if 32 <= byte < 127 and chr(byte) not in "\\'\"" else f"\\x{byte:02X}" for byte in data)


def integer(rng, bits, signed=True):
    least, end = (-(1 << bits - 1), 1 << bits - 1) if signed else (0, 1 << bits)
    return rng.choice([least, end - 1, 0, 1, rng.randrange(least, end), rng.randrange(least, end) >> bits // 2])


def scalar(rng, kind):
    """Returns a value, and its JSON."""
    if kind == "bytes":
        data = rng.randbytes(rng.randrange(4))
        return data, blob(data)
    value = {
        "null": None,
        "boolean": rng.random() < 0.5,
        "int": integer(rng, 32),
        "long": integer(rng, 64),
        "uint32": integer(rng, 32, signed=False),
        "uint64": integer(rng, 64, signed=False),
        "float": rng.randrange(-999, 999) / 8,
        "double": rng.uniform(-1, 1) * 10.0 ** rng.randrange(-20, 20),
        "string": "".join(rng.choices('ab"\\\né😀', k=rng.randrange(4))),
    }[kind]
    return value, value


def kind_of(schema):
    return schema if isinstance(schema, str) else "union" if isinstance(schema, list) else schema["type"]


def tag_of(schema):
    return schema.get("name", schema["type"]) if isinstance(schema, dict) else schema


def avro_schema(rng, names, depth, in_union=False):
    nested = ["record", "record", "array", "map"] + ["union"] * 3 * (not in_union)
    kind = rng.choice(PRIMITIVES + ["enum", "fixed"] + nested * (depth > 0))
    if kind == "union":
        branches = [avro_schema(rng, names, depth - 1, True) for _ in range(rng.randint(1, 3))]
        return list({tag_of(each): each for each in branches}.values())
    if kind in ("array", "map"):
        return {"type": kind, "items" if kind == "array" else "values": avro_schema(rng, names, depth - 1)}
    if kind == "record":
        return avro_record(rng, names, depth - 1)
    if kind == "enum":
        return {"type": kind, "name": next(names), "symbols": rng.sample(["A", "B", "C"], rng.randint(1, 3))}
    return {"type": kind, "name": next(names), "size": rng.randint(1, 2)} if kind == "fixed" else kind


def avro_record(rng, names, depth):
    fields = [{"name": next(names), "type": avro_schema(rng, names, depth)} for _ in range(rng.randint(1, 4))]
    return {"type": "record", "name": next(names), "fields": fields}


def avro_value(rng, schema):
    """Returns a value for fastavro, and its JSON."""
    kind = kind_of(schema)
    if kind == "union":
        branch = rng.choice(schema)
        value, shown = avro_value(rng, branch)
        is_tagged = branch != "null" and len([each for each in schema if each != "null"]) > 1
        return (tag_of(branch), value), {tag_of(branch): shown} if is_tagged else shown
    if kind == "array":
        pairs = [avro_value(rng, schema["items"]) for _ in range(rng.randrange(3))]
        return [value for value, _ in pairs], [shown for _, shown in pairs]
    if kind in ("record", "map"):
        types = {each["name"]: each["type"] for each in schema.get("fields", [])}
        types = types or dict.fromkeys("ké"[: rng.randrange(3)], schema["values"])
        pairs = {name: avro_value(rng, each) for name, each in types.items()}
        return {name: pair[0] for name, pair in pairs.items()}, {name: pair[1] for name, pair in pairs.items()}
    if kind == "fixed":
        data = rng.randbytes(schema["size"])
        return data, blob(data)
    return (rng.choice(schema["symbols"]),) * 2 if kind == "enum" else scalar(rng, kind)


def evolved(rng, names, schema):
    """Returns the schema with a few changes, of which some are compatible."""
    kind, changes = kind_of(schema), rng.random() < 0.25
    if changes and rng.random() < 0.3:
        return rng.choice([avro_schema(rng, names, 1), schema if kind in ("union", "null") else ["null", schema]])
    if kind == "union":
        branches = [evolved(rng, names, each) for each in schema] + [rng.choice(PRIMITIVES)] * changes
        return list({tag_of(each): each for each in branches if kind_of(each) != "union"}.values()) or "null"
    if isinstance(schema, str):
        return PROMOTIONS.get(kind, kind) if changes else kind
    schema = copy.deepcopy(schema)
    if "name" in schema and rng.random() < 0.1:
        schema.update(name=next(names), aliases=[schema["name"]] * rng.randrange(2))
    for key in {"items", "values"} & schema.keys():
        schema[key] = evolved(rng, names, schema[key])
    if kind == "enum" and changes:
        schema.update(symbols=["A", "B"], **rng.choice([{}, {"default": "A"}]))
    if kind == "fixed" and changes:
        schema["size"] = 2
    if kind == "record":
        schema["fields"] = [each for each in schema["fields"] if rng.random() < 0.9]
        for field in schema["fields"]:
            field["type"] = evolved(rng, names, field["type"])
            if rng.random() < 0.1:
                field.update(name=next(names), aliases=[field["name"]])
        schema["fields"] += [{"name": next(names), "type": "int", **rng.choice([{}, {"default": 7}])}] * changes
    return schema


def avro_payload(schema, value):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, fastavro.parse_schema(schema), value)
    return out.getvalue().hex() or "-"


@pytest.mark.parametrize("seeds", SEEDS)
def test_avro_payloads_equal_those_of_fastavro(tmp_path, seeds):
    lines = []
    for rng in map(random.Random, seeds):
        schema = {"type": "array", "items": avro_record(rng, (f"n{i}" for i in itertools.count()), 3)}
        lines.append(f"avro {text_of(schema)}")
        for value, shown in (avro_value(rng, schema) for _ in range(3)):
            lines.append(f"both {avro_payload(schema, value)} {text_of(shown)}")
    run_cases(tmp_path, lines)


def test_avro_decimals_and_timestamps_equal_those_of_fastavro(tmp_path):
    rng, lines = random.Random(0), []
    for _ in range(100):
        precision = rng.randint(1, 60)
        schema = {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": rng.randint(0, precision)}
        number = decimal.Decimal(f"{rng.randrange(1 - 10**precision, 10**precision)}e-{schema['scale']}")
        lines += [f"avro {text_of(schema)}", f"decode {avro_payload(schema, number)} {number:f}"]
        schema = {"type": "long", "logicalType": "timestamp-micros"}
        at = EPOCH + datetime.timedelta(microseconds=rng.randrange(-6 * 10**16, 2 * 10**17) | 1)
        shown = at.replace(tzinfo=None).isoformat(" ")
        lines += [f"avro {text_of(schema)}", f'both {avro_payload(schema, at)} "{shown}+00"']
    run_cases(tmp_path, lines)


@pytest.mark.parametrize("seeds", SEEDS)
def test_avro_compatibility_equals_that_of_apache_avro(tmp_path, seeds):
    lines = []
    for rng in map(random.Random, seeds):
        names = (f"n{i}" for i in itertools.count())
        old = avro_record(rng, names, 2)
        for writer, reader in itertools.permutations([text_of(old), text_of(evolved(rng, names, old))]):
            checker = avro.compatibility.ReaderWriterCompatibilityChecker()
            result = checker.get_compatibility(avro.schema.parse(reader), avro.schema.parse(writer))
            lines += [f"avro {writer}", f"reader {reader}", result.compatibility.value]
    assert min(lines.count("compatible"), lines.count("incompatible")) > len(seeds) / 4
    run_cases(tmp_path, lines)


PROTOBUF_SCALARS = {
    Field.TYPE_BOOL: "boolean", Field.TYPE_STRING: "string",
    **dict.fromkeys([Field.TYPE_INT32, Field.TYPE_SINT32, Field.TYPE_SFIXED32], "int"),
    **dict.fromkeys([Field.TYPE_INT64, Field.TYPE_SINT64, Field.TYPE_SFIXED64], "long"),
    **dict.fromkeys([Field.TYPE_UINT32, Field.TYPE_FIXED32], "uint32"),
    **dict.fromkeys([Field.TYPE_UINT64, Field.TYPE_FIXED64], "uint64"),
    Field.TYPE_FLOAT: "float", Field.TYPE_DOUBLE: "double", Field.TYPE_BYTES: "bytes",
}


def protobuf_file(rng):
    file = descriptor_pb2.FileDescriptorProto(name="f.proto", package="p", syntax=rng.choice(["proto2", "proto3"]))
    file.enum_type.add(name="E", value=[{"name": "X", "number": 0}, {"name": "Y", "number": -5}])
    types = [{"type": kind} for kind in PROTOBUF_SCALARS] + [{"type": Field.TYPE_ENUM, "type_name": ".p.E"}]
    types += [{"type": Field.TYPE_MESSAGE, "type_name": name} for name in (".p.A", ".p.B")] * 2
    for message in (file.message_type.add(name="A"), file.message_type.add(name="B")):
        numbers = rng.sample([*range(1, 20), 5000, 2**29 - 1], 8)
        message.oneof_decl.add(name="choice")
        for position, number in enumerate(numbers):
            field = message.field.add(name=f"f{number}", number=number, label=Field.LABEL_OPTIONAL, **rng.choice(types))
            if position < 2:
                field.oneof_index = 0
            elif position == 2:
                entry = message.nested_type.add(name=f"F{number}Entry", options={"map_entry": True})
                entry.field.add(name="key", number=1, label=Field.LABEL_OPTIONAL, **rng.choice(types[:12]))
                entry.field.add(name="value", number=2, label=Field.LABEL_OPTIONAL, **rng.choice(types))
                field.label, field.type = Field.LABEL_REPEATED, Field.TYPE_MESSAGE
                field.type_name = f".p.{message.name}.{entry.name}"
            elif rng.random() < 0.4:
                field.label = Field.LABEL_REPEATED
    return file


def protobuf_value(rng, field, depth):
    if field.message_type:
        return protobuf_members(rng, field.message_type, depth - 1)
    return rng.choice([0, -5]) if field.enum_type else scalar(rng, PROTOBUF_SCALARS[field.type])[0]


def protobuf_members(rng, descriptor, depth):
    """A map gets one entry, and the same key in each message, so that the order of entries is irrelevant."""
    members = {}
    for field in descriptor.fields:
        if depth == 0 or rng.random() < 0.3:
            continue
        if field.message_type and field.message_type.GetOptions().map_entry:
            key, value = field.message_type.fields
            members[field.name] = {protobuf_value(random.Random(0), key, depth): protobuf_value(rng, value, depth)}
        elif field.is_repeated:
            members[field.name] = [protobuf_value(rng, field, depth) for _ in range(rng.randrange(3))]
        else:
            members[field.name] = protobuf_value(rng, field, depth)
    return members


def protobuf_json(message):
    def shown(field, value):
        if field.message_type:
            return protobuf_json(value)
        if field.enum_type:
            return field.enum_type.values_by_number[value].name
        return blob(value) if isinstance(value, bytes) else value

    members = {}
    for field in sorted(message.DESCRIPTOR.fields, key=lambda each: each.number):
        value = getattr(message, field.name)
        if field.message_type and field.message_type.GetOptions().map_entry:
            members[field.name] = {key: shown(field.message_type.fields[1], value[key]) for key in value}
        elif field.is_repeated:
            members[field.name] = [shown(field, each) for each in value]
        else:
            is_null = field.has_presence and not message.HasField(field.name)
            members[field.name] = None if is_null else shown(field, value)
    return members


@pytest.mark.parametrize("seeds", SEEDS)
def test_protobuf_payloads_equal_those_of_googles_library(tmp_path, seeds):
    lines = []
    for rng in map(random.Random, seeds):
        file, pool = protobuf_file(rng), descriptor_pool.DescriptorPool()
        # At the top level, null would be omitted for a recursive field.
        file.message_type.add(name="Box").field.add(
            name="one", number=1, label=Field.LABEL_OPTIONAL, type=Field.TYPE_MESSAGE, type_name=".p.A")
        pool.Add(file)
        one, box = (message_factory.GetMessageClass(pool.FindMessageTypeByName(name)) for name in ("p.A", "p.Box"))
        first, second = (box(one=protobuf_members(rng, one.DESCRIPTOR, 3)) for _ in range(2))
        payload = first.SerializeToString(deterministic=True)
        # Concatenation merges messages.
        both = payload + second.SerializeToString()
        lines += [f"protobuf {base64.b64encode(file.SerializeToString()).decode()}", "message p.Box",
                  f"both 0204{payload.hex()} {text_of(protobuf_json(first))}",
                  f"decode 0204{both.hex()} {text_of(protobuf_json(box.FromString(both)))}"]
    run_cases(tmp_path, lines)
