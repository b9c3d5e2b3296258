"""Versions, conflicts, garbage collection and bad input of datasets."""

import concurrent.futures
import json
import pickle
import random
import tracemalloc
from datetime import UTC, datetime, timedelta

import dlog
import numpy as np
import pytest
import zarr
from dlog import tensors
from dlog.tensors._format import Pointer

NOW = timedelta(0)


def noise(seed, count=400):
    """A chunk of this size is too large to be inline."""
    return np.random.default_rng(seed).random(count)


def fill(dataset, *names):
    with dataset.commit() as transaction:
        for name in names:
            transaction.put(name, noise(0, 1600).reshape(4, 400), chunks=(1, 400))
    return transaction.version


def write(dataset, row, seed):
    with dataset.commit() as transaction:
        transaction["a"][row] = noise(seed)
    return transaction.version


def test_arrays_commit_together_or_not_at_all(any_dataset):
    before = any_dataset.snapshot(fill(any_dataset, "a", "g/b"))
    with pytest.raises(ZeroDivisionError), any_dataset.commit() as transaction:
        transaction["a"][0] = noise(1)
        transaction["g/b"][0] = 1 / 0
    with any_dataset.commit("both") as transaction:
        transaction["a"][0] = transaction["g/b"][0] = noise(2)
        assert (transaction["a"][0] == noise(2)).all() and (any_dataset["a"][0] == noise(0)).all()
    assert (any_dataset["a"][0] == noise(2)).all() and (any_dataset["g/b"][0] == noise(2)).all()
    assert (before["a"][0] == noise(0)).all() and before.arrays() == ["a", "g/b"]
    assert [(each.number, each.message) for each in any_dataset.history()] == [(2, "both"), (1, ""), (0, "")]
    assert any_dataset.diff(1) == [("a/c/0/0", "changed"), ("g/b/c/0/0", "changed")]
    with pytest.raises(dlog.UsageError, match="has ended"):
        transaction["a"]


ACTIONS = {
    "row 0": lambda t: t["g/a"].__setitem__(0, noise(1)),
    "row 0 to the fill value": lambda t: t["g/a"].__setitem__(0, 0),
    "row 1": lambda t: t["g/a"].__setitem__(1, noise(2)),
    "attributes": lambda t: t["g/a"].zarr.attrs.update(unit="K"),
    "shrink": lambda t: t["g/a"].zarr.resize((3, 400)),
    "append": lambda t: t["g/a"].append(np.zeros((1, 400))),
    "replace": lambda t: t.put("g/a", [1]),
    "delete the group": lambda t: t.__delitem__("g"),
    "new g/b": lambda t: t.put("g/b", [1]),
    "new h/x": lambda t: t.put("h/x", [1]),
    "new h/y": lambda t: t.put("h/y", [1]),
    "new h": lambda t: t.put("h", [1]),
}


def test_only_writers_of_one_chunk_or_of_a_restructured_node_conflict(dataset):
    for first, second, conflicts in [
        ("row 0", "row 1", False),
        ("row 0", "attributes", False),
        ("shrink", "new g/b", False),
        ("new h/x", "new h/y", False),
        ("row 0", "row 0 to the fill value", True),
        ("row 0", "shrink", True),
        ("row 0", "replace", True),
        ("append", "append", True),
        ("delete the group", "new g/b", True),
        ("new h", "new h/x", True),
    ]:
        for order in [(first, second), (second, first)]:
            with dataset.commit() as transaction:
                zarr.core.sync.sync(transaction.store.clear())
                transaction.put("g/a", np.ones((4, 400)), chunks=(1, 400))
            winner, other = dataset.commit(), dataset.commit()
            ACTIONS[order[0]](winner), ACTIONS[order[1]](other)
            version = winner.commit()
            try:
                outcome = other.commit() - version
            except dlog.ConflictError:
                outcome = dataset.snapshot().version - version
            assert outcome == (0 if conflicts else 1), order


def test_concurrent_transfers_and_collections_keep_the_sum(dataset):
    with dataset.commit() as transaction:
        transaction.put("a", np.full((4, 100), 100), chunks=(1, 100), compressors=None)

    def transfer(seed):
        source, target = random.Random(seed).sample(range(4), 2)
        while True:
            try:
                with dataset.commit() as transaction:
                    array = transaction["a"]
                    array[source], array[target] = array[source] - 1, array[target] + 1
                    assert array[:].sum() == 40_000
            except (dlog.ConflictError, dlog.NotFoundError):
                continue
            if seed % 4 == 0:
                dataset.collect_garbage(NOW)
            return transaction.version

    with concurrent.futures.ThreadPoolExecutor(3) as threads:
        assert sorted(threads.map(transfer, range(16))) == list(range(2, 18))
    assert dataset["a"][:].sum() == 40_000


def test_a_snapshot_is_found_by_time_and_by_tag(client, dataset):
    fill(dataset, "a")
    first = dataset.history()[0].time
    assert dataset.tag("first") == dataset.tag("first") == 1
    write(dataset, 0, 1)
    assert dataset.snapshot(at=first).version == dataset.snapshot(tag="first").version == 1
    assert dataset.snapshot(at=datetime.now(UTC)).version == 2
    with pytest.raises(dlog.AlreadyExistsError, match="already names version 1"):
        dataset.tag("first")
    for missing in [{"at": first - timedelta(days=1)}, {"tag": "second"}, {"version": 3}]:
        with pytest.raises(dlog.NotFoundError):
            dataset.snapshot(**missing)


def test_garbage_collection_keeps_tags_and_fails_readers_and_writers_of_expired_versions(any_dataset):
    dataset = any_dataset
    dataset.tag("kept", fill(dataset, "a", "gone"))
    write(dataset, 0, 1)
    cold, slow = dataset["a"], dataset.commit()
    expired_at = dataset.history()[0].time
    slow["a"][3] = noise(2)
    with dataset.commit() as transaction:
        transaction["a"][0] = noise(3)
        del transaction["gone"]
    running = dataset.commit()
    running["a"][1] = noise(4)

    assert dataset.collect_garbage() == (0, 0)
    assert dataset.collect_garbage(NOW) == (2, 2)
    assert dataset.collect_garbage(NOW) == (0, 0)
    running.commit()
    assert (dataset["a"][:2] == [noise(3), noise(4)]).all() and dataset.snapshot().arrays() == ["a"]
    assert (dataset.snapshot(tag="kept")["gone"][0] == noise(0)).all()
    with pytest.raises(dlog.ConflictError, match="garbage collection has expired version 2"):
        slow.commit()
    for late in [lambda: cold[0], lambda: dataset.tag("late", 2), lambda: dataset.snapshot(at=expired_at)]:
        with pytest.raises(dlog.NotFoundError):
            late()

    dataset.delete_tag("kept")
    assert dataset.collect_garbage(NOW) == (2, 6)
    rows = dataset._manifest.client.query_sql(f'SELECT path FROM "{dataset.name}.manifest"').rows()
    assert len(rows) == len(["/head", "/commit", "zarr.json", "a/zarr.json"]) + 4
    assert tensors.digest(dataset.store()) == dataset.snapshot().digest()


def test_a_wrong_shape_or_type_is_rejected_and_writes_nothing(dataset):
    with dataset.commit() as transaction:
        array = transaction.create("a", (2, 3), "int8")
        for value, message in [
            (np.ones((3, 2), "int8"), r"shape \(3, 2\)"),
            (np.ones(3, "int8"), r"shape \(3,\)"),
            (np.ones((2, 3)), "has type float64"),
            (1.5, "does not fit"),
            (300, "does not fit"),
            ("7", "has type"),
            ([[1], [1, 2]], "inhomogeneous"),
        ]:
            with pytest.raises(dlog.UsageError, match=message):
                array[:] = value
        with pytest.raises(dlog.UsageError, match="cannot append"):
            array.append([[1, 2]])
        with pytest.raises(IndexError):
            array[2] = 1
        with pytest.raises(dlog.AlreadyExistsError):
            transaction.create("a", (1,), "int8")
        with pytest.raises(dlog.UsageError, match="invalid key"):
            transaction.create("../a", (1,), "int8")
        array[1, [0, 2]] = [5, 6]
    assert dataset["a"][:].tolist() == [[0, 0, 0], [5, 0, 6]] and dataset["a"][1, -1] == 6
    with pytest.raises(dlog.UsageError, match="snapshot"):
        dataset["a"][0] = 1


def test_a_chunk_of_200_mb_is_rejected_and_the_transaction_cannot_commit(dataset):
    fill(dataset, "a")
    transaction = dataset.commit()
    transaction["a"][0] = 1
    with pytest.raises(dlog.UsageError, match="200,000,000 bytes.*chunk_bytes_max"):
        transaction._draft.write([("a/c/1/0", bytes(200_000_000))])
    with pytest.raises(dlog.UsageError, match="an earlier write failed"):
        transaction.commit()
    assert dataset.snapshot().version == 1


@pytest.mark.full
def test_a_chunk_of_200_mb_is_stored_if_the_limit_is_raised(client, name):
    dataset, values = client.dataset(name, chunk_bytes_max=1 << 30), np.arange(25_000_000)
    with dataset.commit() as transaction:
        transaction.put("a", values, chunks=values.shape, compressors=None)
    assert (dataset["a"][:] == values).all()


def test_a_slice_of_a_large_shard_reads_only_its_pieces(any_dataset):
    values = noise(0, 2_000_000)
    with any_dataset.commit() as transaction:
        transaction.put("a", values, chunks=(1000,), shards=values.shape, compressors=None)
    array = any_dataset["a"]
    tracemalloc.start()
    assert (array[131_000:131_100] == values[131_000:131_100]).all()
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < values.nbytes / 2


def test_a_commit_of_many_keys_and_odd_names_is_stored_exactly(dataset):
    values = {f'it\'s "%s" $1\t\n{number}é': b"%d" % number for number in range(1100)}
    with dataset.commit("it's 100%") as transaction:
        transaction._draft.write(list(values.items()))
    view = dataset.snapshot()._view
    assert view.keys("it's") == sorted(values) and dataset.history(1)[0][2:] == ("it's 100%", 1100)
    assert list(map(bytes, view.read([(key, slice(None)) for key in values]))) == list(values.values())


def test_read_ahead_that_ends_among_the_versions_of_a_key_returns_the_newest(dataset, monkeypatch):
    monkeypatch.setattr("dlog.tensors._manifest._READ_AHEAD_ROWS", 3)
    for value in (b"old", b"new"):
        with dataset.commit() as transaction:
            transaction._draft.write([(key, value) for key in "abcd"])
    view = dataset.snapshot()._view
    assert [view.pointers([*keys])[keys[0]].inline for keys in ("ab", "b", "c", "d")] == [b"new"] * 4


def test_a_corrupt_or_missing_chunk_is_an_error_that_spares_the_others(client, name, tmp_path):
    dataset = client.dataset(name, bucket=tmp_path.as_uri())
    fill(dataset, "a")
    pointers = dataset.snapshot()._view.pointers([f"a/c/{row}/0" for row in range(3)])
    flipped, truncated, missing = (next(tmp_path.glob(f"*/{pointer.blob}")) for pointer in pointers.values())
    flipped.write_bytes(flipped.read_bytes()[:-1] + b"?")
    truncated.write_bytes(b"")
    missing.unlink()
    for row, message in enumerate(["wrong hash", "wrong hash", "is missing"]):
        with pytest.raises(dlog.VerificationError, match=f"'a/c/{row}/0' in version 1 .* {message}"):
            dataset["a"][row]
    assert (dataset["a"][3] == noise(0, 1600)[1200:]).all()
    write(dataset, 0, 1)
    assert (dataset["a"][0] == noise(1)).all()


def test_a_wrong_or_missing_bucket_is_rejected(client, name, tmp_path):
    client.dataset(name, bucket=tmp_path.as_uri())
    with pytest.raises(dlog.NotFoundError, match="is not the bucket"):
        client.dataset(name, bucket=(tmp_path / "typo").as_uri())
    with pytest.raises(dlog.UsageError, match="pass its URI"):
        client.dataset(name)


def test_a_handle_follows_the_resizes_of_its_transaction(dataset):
    with dataset.commit() as transaction:
        first, second = transaction.put("a", [1]), transaction["a"]
        first.append([2]), second.append([3])
        assert first[:].tolist() == [1, 2, 3]
        del transaction["a"]
        with pytest.raises(dlog.NotFoundError):
            second[0] = 4


def test_a_corrupt_manifest_entry_is_an_error(client, dataset):
    fill(dataset, "a")
    first, second = dataset.snapshot()._view.pointers(["a/c/0/0", "a/c/1/0"]).values()
    wrong_record = Pointer(first.size, first.hashes, blob=first.blob, offsets=second.offsets).encode()
    escaping = json.dumps({"size": 1, "hashes": ["0"], "blob": "../../secret"})
    for entry in [wrong_record, escaping, "[" * 10_000, '{"size": 99999999999}']:
        client.execute(f"""UPDATE "{dataset.name}.manifest" SET entry = %s WHERE path = 'a/c/0/0'""", [entry])
        with pytest.raises(dlog.VerificationError, match="a/c/0/0"):
            dataset["a"][0]
    with pytest.raises(dlog.VerificationError):
        dataset.collect_garbage(NOW)


def test_a_shared_transaction_has_the_writes_of_all_copies_and_rejects_late_ones(dataset):
    fill(dataset, "a")
    with dataset.commit() as transaction:
        transaction["a"][0] = noise(1)
        copy = zarr.open_array(pickle.loads(pickle.dumps(transaction.store)), path="a")
        copy[1] = copy[0]
        joined = dataset.join(transaction.share())
        joined["a"][2] = 0
        with pytest.raises(dlog.UsageError, match="only the process that began"):
            joined.commit()
    assert (dataset["a"][:3] == [noise(1), noise(1), np.zeros(400)]).all()
    with pytest.raises(dlog.UsageError, match="has ended"):
        copy[3] = 1


def test_a_shared_transaction_whose_staged_rows_were_collected_fails(dataset):
    fill(dataset, "a")
    slow = dataset.commit()
    dataset.join(slow.share())["a"][1] = 1
    write(dataset, 0, 1)
    dataset.collect_garbage(NOW)
    with pytest.raises(dlog.ConflictError, match="garbage collection"):
        slow.commit()


def test_a_dropped_dataset_is_not_confused_with_its_successor(client, dataset):
    fill(dataset, "a")
    array, transaction = dataset["a"], dataset.commit()
    transaction["a"][0] = 1
    dataset.drop()
    with pytest.raises(dlog.NotFoundError):
        client.dataset(dataset.name, create=False)
    fill(client.dataset(dataset.name), "a")
    for late in [lambda: array[0], transaction.commit, dataset.drop]:
        with pytest.raises(dlog.NotFoundError, match="dropped"):
            late()


def test_a_receipt_proves_the_content_of_an_export(client, dataset, tmp_path):
    fill(dataset, "a")
    receipt = dlog.verify(dataset.receipt().text, keys=client.log_keys(f"{dataset.name}.receipts"))
    tensors.export_zarr(dataset.snapshot(), tmp_path / "copy")
    assert json.loads(receipt.value)["digest"] == tensors.digest(tmp_path / "copy")
    zarr.open_array(tmp_path / "copy/a")[0, 0] = 5
    assert json.loads(receipt.value)["digest"] != tensors.digest(tmp_path / "copy")
