"""Concurrent changes that must not be lost, and the bounds of long-running clients."""

import asyncio
import concurrent.futures
import operator
from datetime import timedelta

import dask.array
import dlog
import ml_dtypes
import numpy as np
import pytest
import zarr
from dlog.tensors import _connection, _manifest
from waiting import PATIENCE_S


def test_equal_updates_of_the_attributes_of_a_group_conflict(dataset):
    with dataset.commit() as transaction:
        zarr.create_group(transaction.store, attributes={"runs": 0})
    first, second = dataset.commit(), dataset.commit()
    for transaction in (first, second):
        zarr.open_group(transaction.store).attrs["runs"] += 1
    first.commit()
    with pytest.raises(dlog.ConflictError, match="zarr.json"):
        second.commit()


@pytest.mark.parametrize(
    "reencode",
    [
        lambda transaction: transaction["a"].zarr.attrs.update(scale_factor=0.01),
        lambda transaction: transaction.create("a", (2,), ml_dtypes.bfloat16, overwrite=True),
    ],
    ids=["scale_factor", "bfloat16"],
)
def test_a_chunk_in_an_outdated_encoding_conflicts(dataset, reencode):
    with dataset.commit() as transaction:
        transaction.create("a", (2,), "uint16")
    late = dataset.commit()
    late["a"][:] = 7
    with dataset.commit() as transaction:
        reencode(transaction)
    with pytest.raises(dlog.ConflictError, match="'a'"):
        late.commit()


def test_a_shared_transaction_whose_staged_rows_were_deleted_fails(client, dataset):
    transaction = dataset.commit()
    dataset.join(transaction.share())["a"] = [1]
    assert not any(transaction._draft._staging.look_up([f"{number}" for number in range(1001)]))
    client.execute(f'TRUNCATE "{dataset.name}.staging"')
    with pytest.raises(dlog.ConflictError, match="rows were deleted"):
        transaction.commit()


@pytest.mark.parametrize("shards", [None, (4,)])
@pytest.mark.parametrize("writers", ["threads", "shared threads", "workers"])
def test_parallel_writers_of_one_chunk_fail_instead_of_losing_an_update(dataset, monkeypatch, writers, shards):
    transaction = dataset.commit()
    arrays = [transaction.create("a", (4,), "i4", chunks=(2,), shards=shards).zarr] * 2
    if writers != "threads":
        token = transaction.share()
    if writers == "workers":
        arrays = [dataset.join(token)["a"].zarr for _ in arrays]
    arrays[0][:] = 9
    submit, both_have_read = dlog.tensors.Store._write, asyncio.Barrier(2)

    async def write_after_both_reads(*arguments):
        await both_have_read.wait()
        await submit(*arguments)

    monkeypatch.setattr(dlog.tensors.Store, "_write", write_after_both_reads)
    with concurrent.futures.ThreadPoolExecutor(2) as threads:
        errors = [each.exception() for each in [threads.submit(arrays[i].__setitem__, i, i + 1) for i in range(2)]]
    assert any(isinstance(error, dlog.ConflictError) and "'a/c/0' at once" in str(error) for error in errors)
    with pytest.raises(dlog.UsageError, match="lose an update"):
        transaction.commit()


@pytest.mark.parametrize("is_shared", [False, True])
def test_a_stale_chunk_does_not_replace_a_newer_one_but_writers_can_take_turns(dataset, is_shared):
    transaction = dataset.commit()
    first = transaction.create("a", (4,), "i4", chunks=(2,))
    second = dataset.join(transaction.share())["a"] if is_shared else transaction["a"]
    assert not first[:].any() and not second[:].any()
    first[0], second[1], first[1:3], second[:2], first[3] = 1, 2, 3, 0, 4
    dask.array.ones(2, dtype="i4", chunks=1).store(second, regions=(slice(0, 2),), lock=True, scheduler="threads")
    assert first[:].tolist() == [1, 1, 3, 4]
    seen = transaction._draft.pointers(["a/c/0"])
    second[0] = 5
    with pytest.raises(dlog.ConflictError, match="lose an update"):
        transaction._draft.write([("a/c/0", None), ("a/c/1", None)], seen)
    transaction.abort()


def test_parallel_appends_of_one_transaction_do_not_overwrite_each_other(dataset, monkeypatch):
    transaction = dataset.commit()
    first = transaction.put("a", [1])
    second = dataset.join(transaction.share())["a"]
    monkeypatch.setattr(first, "_convert", lambda value: second.append([2]) or np.array(value))
    with pytest.raises(dlog.ConflictError, match="lose an update"):
        first.append([3])
    transaction.abort()


def test_an_append_that_overtakes_another_is_not_overwritten(dataset, monkeypatch):
    transaction = dataset.commit()
    first, second = transaction.create("a", (0,), "i4", chunks=(4,)), transaction["a"]
    write = zarr.Array.__setitem__

    def overtaken(*arguments):
        monkeypatch.undo()
        second.append([2])
        write(*arguments)

    monkeypatch.setattr(zarr.Array, "__setitem__", overtaken)
    with pytest.raises(dlog.ConflictError, match="lose an update"):
        first.append([1])
    transaction.abort()


def test_an_array_that_is_opened_during_an_append_sees_it(dataset, monkeypatch):
    def overtaken(*arguments, **options):
        monkeypatch.undo()
        array = zarr.open_array(*arguments, **options)
        first.append([2])
        return array

    with dataset.commit() as transaction:
        first = transaction.put("a", [1])
        monkeypatch.setattr(zarr, "open_array", overtaken)
        transaction["a"].append([3])
    assert dataset["a"][:].tolist() == [1, 2, 3]


@pytest.mark.parametrize("failure", ["write", "block"])
def test_the_owner_cannot_commit_after_a_worker_has_swallowed_its_failure(client, dataset, failure):
    transaction = dataset.commit()
    worker = client.dataset(dataset.name, chunk_bytes_max=1000).join(transaction.share())
    if failure == "write":
        with pytest.raises(dlog.UsageError, match="the limit"):
            worker["a"] = np.random.default_rng(0).random(400)
    else:
        with pytest.raises(KeyError), worker:
            worker["a"] = [1]
            raise KeyError
    with pytest.raises(dlog.UsageError, match=r"a worker has failed: .*(the limit|aborted)"):
        transaction.commit()
    assert dataset.arrays() == []


def test_versions_expire_in_bounded_steps(dataset, monkeypatch):
    for number in range(5):
        with dataset.commit() as transaction:
            transaction._draft.write([("key", b"%d" % number)])
    finish, horizons = _manifest.Manifest._finish, []

    def record(manifest, *arguments):
        finish(manifest, *arguments)
        horizons.append(manifest.horizon())

    monkeypatch.setattr(_manifest, "_EXPIRED_VERSIONS_MAX", 2)
    monkeypatch.setattr(_manifest.Manifest, "_finish", record)
    assert dataset.collect_garbage(timedelta(0)).versions == 5
    assert horizons[:3] == [2, 4, 5]


def test_only_recently_read_datasets_keep_their_consumers(node, name, monkeypatch):
    monkeypatch.setattr(_connection, "_FETCHER_POOLS_MAX", 1)
    values = np.random.default_rng(0).random(400)
    with node.connect(timeout=PATIENCE_S) as client:
        datasets = [client.dataset(f"{name}{number}") for number in range(2)]
        for dataset in datasets:
            with dataset.commit() as transaction:
                transaction["a"] = values
        assert all((dataset["a"][:] == values).all() for dataset in datasets * 2)
        assert sum(isinstance(each, _connection.Fetcher) and not each._closed for each in client._children) == 1


def test_concurrent_creators_open_one_dataset(client, name):
    with concurrent.futures.ThreadPoolExecutor(4) as threads:
        assert len({each._manifest.id for each in threads.map(client.dataset, [name] * 4)}) == 1


def test_a_transaction_reuses_only_the_metadata_that_is_still_current(client, dataset, monkeypatch):
    other = client.dataset(dataset.name)

    def shapes():
        with dataset.commit() as transaction:
            return [transaction[name].shape if name in transaction else None for name in "ab"]

    with other.commit() as transaction:
        transaction["a"] = [1]
    assert shapes() == [(1,), None]
    with other.commit() as transaction:
        transaction["a"][0] = 2
    with monkeypatch.context() as patch:
        patch.delattr(_manifest.Manifest, "look_up")
        assert shapes() == [(1,), None]

    with other.commit() as transaction:
        transaction["a"].append([3])
        transaction["b"] = [4]
    assert shapes() == [(2,), (1,)]

    with other.commit() as transaction:
        del transaction["a"]
    other.collect_garbage(timedelta(0))  # No row shows the deletion any more.
    assert shapes() == [None, (1,)]

    monkeypatch.setattr(_manifest, "_READ_AHEAD_ROWS", 2)
    with other.commit() as transaction:
        transaction["a"] = transaction["b"] = [5, 6]
    assert shapes() == [(2,), (2,)]


@pytest.mark.parametrize("step", ["_manifest._batches", "_dataset.Dataset._entries"])
def test_garbage_collection_spares_a_successor_that_is_created_meanwhile(client, dataset, monkeypatch, step):
    values = np.random.default_rng(0).random(400)
    original = operator.attrgetter(step)(dlog.tensors)

    def fill(target, offset):
        with target.commit() as transaction:
            transaction["a"] = values + offset

    def replace(*arguments):
        monkeypatch.undo()
        dataset.drop()
        fill(client.dataset(dataset.name), 0)
        return original(*arguments)

    fill(dataset, 1), fill(dataset, 2)
    monkeypatch.setattr(f"dlog.tensors.{step}", replace)
    with pytest.raises(dlog.NotFoundError, match="dropped"):
        dataset.collect_garbage(timedelta(0))
    assert (client.dataset(dataset.name)["a"][:] == values).all()
