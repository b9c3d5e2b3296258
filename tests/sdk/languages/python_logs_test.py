"""Reading a log from a time, and verifying it against its signed Merkle tree."""

import itertools
from datetime import UTC, datetime, timedelta
from types import SimpleNamespace

import dlog
import pytest
from dlog._tree import _tile_path
from node import BINARY
from waiting import PATIENCE_S, eventually

MOMENT = datetime.now(UTC)


def test_records_from_a_timestamp_are_merged_across_partitions(client, name):
    client.admin.create_topic(name, partitions=3)
    for second in range(6):
        client.produce(name, str(second), partition=second % 2, timestamp=MOMENT + timedelta(seconds=second))
    for second, limit, expected in (1, 3, b"123"), (4, 9, b"45"), (6, 1, b""), (0, 0, b""):
        records = client.consume_from_timestamp(name, MOMENT + timedelta(seconds=second), limit)
        assert b"".join(record.value() for record in records) == expected


def test_a_transactional_record_is_readable_unless_an_open_transaction_precedes_it(client, name):
    assert client.produce_transactional(name, "a") == (name, 0, 0)
    assert len(list(client.consume(name))) == 1
    with client.transaction() as transaction:
        transaction.send(name, "b")
        transaction.flush()
        assert client.produce_transactional(name, "c") == (name, 0, 3)


@pytest.fixture(scope="module")
def receipts(client):
    """A log of 601 records, which has two full tiles, and its receipts at the sizes 1, 256 and 601."""
    client.admin.create_topic("signed", settings={"verification": True})
    receipts = [client.write_with_proof("signed", None, b"", headers={"a": None, "b": "c"})]
    for count in 254, 344:
        with client.producer() as producer:
            for number in range(count):
                producer.send("signed", "x" * number)
        receipts.append(client.write_with_proof("signed", "last"))
    return receipts


def test_an_unmodified_log_is_verified(node, client, receipts):
    assert [client.verify_record(each) for each in receipts] == receipts
    with node.connect(timeout=PATIENCE_S, log_keys=client.log_keys("signed")) as pinned:
        assert pinned.verify_record(receipts[0].text).trusted
        whole, part = pinned.verify_log("signed"), client.verify_log("signed", 255, 513)
    assert (whole.size, whole.records, whole.missing, whole.trusted) == (601, 601, 0, True)
    assert (part.records, part.missing, part.trusted) == (258, 0, False)
    with pytest.raises(dlog.UsageError, match="the log has 601"):
        client.verify_log("signed", 0, 602)
    assert _tile_path(1, 1234067, 17) == "tile/1/x001/x234/067.p/17"


@pytest.mark.parametrize("forged", ["checkpoint", "tile/0/000", "tile/0/002.p/89", "tile/1/000.p/2"])
def test_a_forged_response_is_detected(client, receipts, monkeypatch, forged):
    def get_proof(*arguments):
        data = bytearray(dlog._http.get_proof(*arguments))
        data[-10] ^= arguments[3] == forged
        return bytes(data)

    monkeypatch.setattr("dlog._client.get_proof", get_proof)
    for call in (lambda: client.verify_log("signed"), lambda: client.verify_record(receipts[0])):
        with pytest.raises(dlog.VerificationError):
            call()


def test_a_modified_record_or_history_is_detected(client, receipts, monkeypatch):
    records = list(client.consume("signed"))
    monkeypatch.setattr(client, "_consume", lambda *_: iter(records))
    withheld = records.pop(7)
    assert client.verify_log("signed").missing == 1
    records.insert(7, records[6])
    with pytest.raises(dlog.VerificationError, match="@6 is duplicated"):
        client.verify_log("signed")
    records[7] = withheld
    records[300].set_value(b"forged")
    with pytest.raises(dlog.VerificationError, match="@300 differs"):
        client.verify_log("signed")
    monkeypatch.setattr("dlog._client.checkpoint_of", lambda r: dlog._receipt.checkpoint_of(r)._replace(size=2))
    with pytest.raises(dlog.VerificationError, match="rewritten"):
        client.verify_record(receipts[1])


def test_aborted_records_and_markers_are_verified_and_not_missing(client, name, monkeypatch):
    client.admin.create_topic(name, settings={"verification": True})
    with pytest.raises(ZeroDivisionError), client.transaction() as transaction:
        transaction.send(name, "aborted")
        transaction.flush()
        raise ZeroDivisionError
    eventually(lambda: client.admin.offsets(name) == {0: 2})
    client.produce_transactional(name, "committed")
    whole, part = client.verify_log(name), client.verify_log(name, 1, 3)
    assert (whole.records, whole.missing, part.records, part.missing) == (4, 0, 2, 0)

    def get_proof(*arguments):
        data = bytearray(dlog._http.get_proof(*arguments))
        data[-2] ^= arguments[3] == "records/0"  # The value of the last marker.
        return bytes(data)

    monkeypatch.setattr("dlog._client.get_proof", get_proof)
    with pytest.raises(dlog.VerificationError, match="@3 differs"):
        client.verify_log(name)


def test_a_lagging_replica_is_not_taken_for_a_truncated_log(client, receipts, monkeypatch):
    old = receipts[0].text.partition("\n\n")[2].encode()
    lagging_attempts = 1

    def get_proof(config, topic, partition, resource, attempt):
        lags = resource == "checkpoint" and attempt < lagging_attempts
        return old if lags else dlog._http.get_proof(config, topic, partition, resource, attempt)

    clock = itertools.count(step=PATIENCE_S / 3)
    monkeypatch.setattr("dlog._client.time", SimpleNamespace(monotonic=lambda: next(clock), sleep=lambda _: None))
    monkeypatch.setattr("dlog._client.get_proof", get_proof)
    assert client.verify_record(receipts[2]) == receipts[2]
    lagging_attempts = 10
    with pytest.raises(dlog.UnavailableError, match="lags"):
        client.verify_record(receipts[2])
    monkeypatch.setattr(client.admin, "_high_watermark", lambda *_: 1)
    with pytest.raises(dlog.VerificationError, match="truncated"):
        client.verify_record(receipts[2])


def test_verification_follows_a_key_rotation_and_rejects_another_key(own_node, client, receipts, run):
    own = own_node.connect(timeout=PATIENCE_S)
    own.admin.create_topic("t", partitions=2, settings={"verification": True})
    receipt, old_keys = own.write_with_proof("t", "a"), own.log_keys("t")
    run(BINARY, "cluster", "rotate-key", "--bootstrap", own_node.address)
    eventually(lambda: own.log_keys("t") != old_keys)
    assert own.verify_record(receipt) == receipt
    pinned = own_node.connect(timeout=PATIENCE_S, log_keys=old_keys)
    assert sum(pinned.verify_log("t", partition=each).records for each in (0, 1)) == 1
    with pytest.raises(dlog.UsageError, match="2 partitions"):
        own.verify_log("t")
    with pytest.raises(dlog.VerificationError, match="no trusted key"):
        own_node.connect(timeout=PATIENCE_S, log_keys=client.log_keys("signed")).verify_log("t", partition=0)
