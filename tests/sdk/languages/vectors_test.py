"""The dlog program and the Python client both agree with sdk/vectors."""

import base64
import datetime
import json
import runpy
import uuid

import dlog
import pytest
from dlog._ranges import Ranges
from node import BINARY, ROOT

DIRECTORY = ROOT / "sdk/vectors"
VECTORS = {file.name: json.loads(file.read_text()) for file in DIRECTORY.glob("*.json")}


def test_the_files_match_their_generator():
    assert runpy.run_path(DIRECTORY / "generate.py")["files"]() == VECTORS


@pytest.mark.parametrize("count", map(int, VECTORS["partitions.json"][0]["partitions"]))
def test_keys_go_to_their_partitions(client, run, name, count):
    expected = {bytes.fromhex(case["key_hex"]): case["partitions"][str(count)] for case in VECTORS["partitions.json"]}
    client.admin.create_topic(name, partitions=count)
    run(BINARY, "produce", name, "--key-separator", "=", stdin=b"".join(key + b"=cli\n" for key in expected))
    assert {record.key(): record.partition() for record in client.consume(name)} == expected
    assert {key: client.produce(name, "python", key).partition for key in expected} == expected
    assert {key: dlog.partition_for(key, count) for key in expected} == expected


def test_keys_go_to_their_hash_ranges(client, run, name):
    for case in VECTORS["ranges.json"]:
        ranges = Ranges(case["layout"])
        assert {key: ranges.route(bytes.fromhex(key)) for key in case["partitions"]} == case["partitions"]
    expected = {bytes.fromhex(key): number for key, number in VECTORS["ranges.json"][0]["partitions"].items()}
    client.admin.create_topic(name, partitions=3, settings={"partitioning": "range"})
    run(BINARY, "produce", name, "--key-separator", "=", stdin=b"".join(key + b"=cli\n" for key in expected))
    assert {record.key(): record.partition() for record in client.consume(name)} == expected


@pytest.mark.parametrize("case", VECTORS["keys.json"], ids=lambda case: "-".join(case["types"]))
def test_primary_keys_have_one_encoding(client, name, case):
    parsers = {"UUID": uuid.UUID, "DATE": datetime.date.fromisoformat}
    key = tuple(
        parsers.get(kind, type(value))(value) for kind, value in zip(case["types"], case["values"], strict=True)
    )
    columns = ", ".join(f"k{index} {kind}" for index, kind in enumerate(case["types"]))
    names = ", ".join(f"k{index}" for index in range(len(key)))
    client.execute(f"CREATE TABLE {name} ({columns}, n INT, PRIMARY KEY ({names})) WITH (partitions = 2)")
    client.execute(f"INSERT INTO {name} VALUES ({'%s, ' * len(key)} 1)", key)
    assert [record.key().decode() for record in client.consume(name)] == [case["key"]]
    assert dlog.encode_key(key) == case["key"]
    table = client.table(name)
    table.put(key, {"n": 2}, if_version=table.get(key).version)
    assert client.query_sql(f"SELECT n, _error FROM {name}").rows() == [{"n": 2, "_error": None}]
    assert table.get_many([key])[0].value["n"] == 2


@pytest.mark.parametrize("case", VECTORS["receipts.json"], ids=lambda case: case["name"])
def test_both_verifiers_agree_on_the_receipt(run, tmp_path, case):
    def file(name, text):
        (tmp_path / name).write_bytes(text.encode())
        return tmp_path / name

    content = case["content"] and file("content", case["content"])
    arguments = [file("receipt", case["receipt"]), *([content] if content else [])]
    for key in case["keys"] or ():
        arguments += ["--keys", file("chain", key)] if "\n" in key else ["--key", key]
    run(BINARY, "verify", *arguments, exit_code=0 if case["valid"] else 1)
    if case["valid"]:
        receipt = dlog.verify(case["receipt"], keys=case["keys"], content=content)
        value = None if receipt.value is None else receipt.value.hex()
        assert (receipt.offset, value, receipt.trusted) == (case["offset"], case["value_hex"], bool(case["keys"]))
    else:
        with pytest.raises(dlog.VerificationError):
            dlog.verify(case["receipt"], keys=case["keys"], content=content)


def test_every_changed_byte_and_every_truncation_is_rejected():
    def mutations(data):
        for index, byte in enumerate(data):
            yield data[:index]
            yield data[:index] + bytes([byte ^ 1 << index % 8]) + data[index + 1 :]

    (case,) = (case for case in VECTORS["receipts.json"] if case["name"] == "leaf 2 of 7")
    text = case["receipt"].encode()
    extra = text.split()[2]
    inner = [text.replace(extra, base64.b64encode(changed)) for changed in mutations(base64.b64decode(extra))]
    for forged in [*mutations(text), *inner]:
        with pytest.raises(dlog.VerificationError):
            dlog.verify(forged, keys=case["keys"])


@pytest.mark.parametrize("keys", ["", [], [""], "not a key", iter([])])
def test_an_empty_or_invalid_trusted_key_does_not_disable_the_check(keys):
    with pytest.raises(dlog.UsageError):
        dlog.verify(VECTORS["receipts.json"][0]["receipt"], keys=keys)
