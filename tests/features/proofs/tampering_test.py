"""Changes to a stopped node's files are detected by the party that docs/guides/verification/merkle-proofs.md names."""

import os
import pathlib
import random
import shutil
import struct
import time

import pytest
from file_audit_test import partition, reason
from node import Node
from proofs_test import audit as ask_auditor
from proofs_test import crc32c, done, key_of, make_topic, produce, run
from wire import Batch, Connection

# ./test --full takes 1,000 for each kind of file, with a new seed.
POSITIONS = int(os.environ.get("DLOG_TAMPERED_POSITIONS", "8"))
SEED = int(os.environ.get("DLOG_TAMPERING_SEED", "1"))


@pytest.fixture(scope="module")
def stopped(tmp_path_factory):
    """The data of a node with a verified topic in several segments; the last receipt covers all of it."""
    folder = tmp_path_factory.mktemp("tampering")
    now_ms = int(time.time() * 1000)
    with Node(folder) as node:
        make_topic(node, "ledger", "internal.segment.bytes=16384", "index.interval.bytes=1024")
        # All batches have the same length, whatever the machine does meanwhile.
        with Connection(node.port) as connection:
            for first in range(0, 2000, 100):
                values = [f"pay {i:04}".encode() for i in range(first, first + 100)]
                assert connection.produce("ledger", 0, Batch(values, timestamp_ms=now_ms).encode()) == (0, first)
        done("prove", "ledger:0@1999", "--output", folder / "receipt", "--bootstrap", node.bootstrap)
        node.stop()
    return folder


def batches(segment: bytes):
    """Where each batch begins and ends."""
    at = 0
    while at + 12 <= len(segment):
        end = at + 12 + struct.unpack_from(">i", segment, at + 8)[0]
        yield at, end
        at = end


def is_found(folder: pathlib.Path) -> bool:
    """Whether the auditor of files or the check for damage notices a change."""
    audited = run("audit", folder, "--state", folder / "none")
    if audited.returncode != 0 or "is corrupt" in audited.stdout:
        return True
    return run("log", "check", folder).returncode != 0


@pytest.mark.parametrize("topic, kind", [
    ("ledger", "*.log"), ("ledger", "*.index"), ("ledger", "*.timeindex"), ("ledger", "*.tree"),
    ("ledger", "log.checkpoint"), ("__cluster_metadata", "*.log")])
def test_a_byte_that_was_changed_anywhere_is_found(stopped, tmp_path, topic, kind):
    data = tmp_path / "data"
    shutil.copytree(stopped / "data", data)
    folder = next(data.glob(f"topics/{topic}/*"))
    files = sorted(file for file in folder.glob(kind) if file.stat().st_size > 0)
    assert files, kind
    chance = random.Random(f"{SEED} {kind}")
    assert not is_found(folder)
    for _ in range(POSITIONS):
        file = chance.choice(files)
        content = file.read_bytes()
        position = chance.randrange(len(content))
        changed = content[position] ^ chance.randrange(1, 256)
        file.write_bytes(content[:position] + bytes([changed]) + content[position + 1 :])
        assert is_found(folder), f"{file.name} at {position}, DLOG_TAMPERING_SEED={SEED}"
        file.write_bytes(content)


def test_a_node_does_not_start_with_another_identity(stopped, tmp_path):
    shutil.copytree(stopped / "data", tmp_path / "data")
    meta = tmp_path / "data" / "meta"
    content = meta.read_bytes()
    chance = random.Random(SEED)
    for _ in range(min(POSITIONS, 20)):
        position = chance.randrange(len(content))
        changed = content[position] ^ chance.randrange(1, 256)
        for copy in (meta, meta.with_name("meta.copy")):
            copy.write_bytes(content[:position] + bytes([changed]) + content[position + 1 :])
        with pytest.raises(RuntimeError, match="meta"):
            Node(tmp_path)


def test_damage_to_what_lies_beside_the_logs_is_found(stopped, tmp_path):
    data = tmp_path / "data"
    shutil.copytree(stopped / "data", data)
    assert run("log", "check", data).returncode == 0
    for file in (data / "meta", next(data.glob("witness.key"), None), *data.glob("*.journal")):
        if file is None:
            continue
        content = file.read_bytes()
        file.write_bytes(content[:-3])
        checked = run("log", "check", data)
        assert checked.returncode == 1 and file.name in checked.stdout, checked.stdout
        file.write_bytes(content)
    (data / "meta.copy").rename(tmp_path / "meta.copy")
    assert "is the only copy" in run("log", "check", data).stdout
    (data / "meta").unlink()
    checked = run("log", "check", data)
    assert checked.returncode == 1 and "meta at 0: is missing" in checked.stdout


def test_a_changed_leader_epoch_is_found(stopped, tmp_path):
    data = tmp_path / "data"
    shutil.copytree(stopped / "data", data)
    segment = min(partition(data).glob("*.log"))
    content = bytearray(segment.read_bytes())
    content[15] ^= 1
    segment.write_bytes(content)
    checked = run("log", "check", data)
    assert checked.returncode == 1 and "corrupt leader epoch" in checked.stdout


def test_swapped_records_are_found(stopped, tmp_path):
    data = tmp_path / "data"
    shutil.copytree(stopped / "data", data)
    segment = min(partition(data).glob("*.log"))
    content = bytearray(segment.read_bytes())
    begin, end = next(batches(content))
    first, second = content.index(b"pay 0003", begin, end), content.index(b"pay 0004", begin, end)
    content[first : first + 8], content[second : second + 8] = content[second : second + 8], content[first : first + 8]
    struct.pack_into(">I", content, begin + 17, crc32c(bytes(content[begin + 21 : end])))
    segment.write_bytes(content)
    assert run("log", "check", data).returncode == 0  # no damage to see
    assert "the first modified record is at offset 3" in reason(partition(data))
    # Two batches that change places are as many records, with offsets that fit.
    shutil.copytree(stopped / "data", data, dirs_exist_ok=True)
    content = bytearray(segment.read_bytes())
    (one, middle), (_, end) = [*batches(content)][:2]
    assert middle - one == end - middle
    swapped = bytes(content[middle:end]), bytes(content[one:middle])
    offsets = bytes(content[one : one + 8]), bytes(content[middle : middle + 8])
    segment.write_bytes(
        content[:one] + offsets[0] + swapped[0][8:] + offsets[1] + swapped[1][8:] + content[end:])
    assert "the Merkle root differs" in reason(partition(data))


def test_two_histories_for_two_clients_are_found_once_they_compare(stopped, tmp_path):
    key = key_of((stopped / "receipt").read_text())
    for client in ("ann", "bob"):
        shutil.copytree(stopped / "data", tmp_path / client / "data")
        with Node(tmp_path / client) as node:
            produce(node, "ledger", [f"what {client} is shown"])
            # Each history is right in itself.
            code, report = ask_auditor(node, "ledger", key, tmp_path / f"{client}'s")
            assert code == 0 and report["records"] == 2001, report
            done("prove", "ledger:0@2000", "--output", tmp_path / f"{client}.receipt", "--bootstrap", node.bootstrap)
            if client == "bob":
                code, report = ask_auditor(node, "ledger", key, tmp_path / "ann's")
                assert code == 1 and report["is_proven"], report
            node.stop()
    assert "the receipt" in reason(partition(tmp_path / "ann" / "data"), "--receipt", tmp_path / "bob.receipt")
