"""Habits from NumPy, zarr and xarray, and common mistakes: each works as expected, or fails with advice."""

import gc
import io

import dask.array
import dlog
import numpy as np
import pytest
import xarray
import zarr
from dlog import tensors

VALUES = np.arange(12.0).reshape(3, 4)


@pytest.fixture(scope="module")
def stored(client):
    dataset = client.dataset("first-use")
    with dataset.commit() as transaction:
        transaction.put("a", VALUES, chunks=(2, 3), attributes={"unit": "K"})
        transaction["g/b"] = [1, 2, 3]
    return dataset


@pytest.fixture
def transaction(stored):
    transaction = stored.commit()
    yield transaction
    transaction.abort()


def test_a_dataset_lists_its_arrays_and_explains_a_wrong_name(stored):
    assert list(stored) == stored.arrays() == ["a", "g/b"] and stored.arrays("/g/") == ["g/b"] and "/g/b" in stored
    with pytest.raises(dlog.NotFoundError, match="it is a group"):
        stored["g"]
    with pytest.raises(dlog.UsageError, match="by its name"):
        stored[0]


def test_an_array_has_the_properties_that_dask_and_numpy_users_expect(stored):
    array = stored["a"]
    assert (len(array), array.ndim, array.size, array.chunks, array.attrs["unit"]) == (3, 2, 12, (2, 3), "K")
    assert dask.array.from_array(array).sum().compute() == VALUES.sum()
    assert (array[VALUES[:, 0] > 0] == VALUES[1:]).all() and (array == VALUES).all()
    with pytest.raises(TypeError, match="before you compare"):
        np.sum(array == 3)


def test_two_lists_are_rejected_because_numpy_would_pair_them(transaction):
    with pytest.raises(IndexError, match="only one list"):
        transaction["a"][[0, 2], [1, 3]] = -1
    assert (transaction["a"][:] == VALUES).all()


def test_a_value_that_would_change_in_storage_is_rejected(transaction):
    masked = np.ma.masked_equal([1.0, -999, 3, 4], -999)
    times = transaction.create("times", 1, "datetime64[ns]")
    for write, message in [
        (lambda: transaction.put("masked", masked), "filled"),
        (lambda: transaction["a"].__setitem__(0, masked), "filled"),
        (lambda: transaction["a"].__setitem__(0, np.full(4, 2**53 + 1)), "does not fit"),
        (lambda: times.append(np.array(["1500-01-01"], "datetime64[D]")), "does not fit|[Oo]verflow"),
    ]:
        with pytest.raises(dlog.UsageError, match=message):
            write()
    transaction["a"][0] = np.arange(4)
    times.append(np.array(["2024-01-01", "NaT"], "datetime64[D]"), axis=-1)


def test_a_rejected_replacement_keeps_the_array_and_the_transaction(dataset):
    with dataset.commit() as transaction:
        transaction["a"] = [1, 2]
        for value, options in [([3], {"chunks": (1, 1)}), ([3], {"chunks": 0}), (np.array(["x"], object), {})]:
            with pytest.raises(dlog.UsageError, match="cannot create"):
                transaction.put("a", value, **options)
        with pytest.raises(dlog.UsageError, match="reserves"):
            transaction["zarr.json"] = [1]
        transaction["names"] = np.array(["x", "yz"], object).astype("T")
    assert dataset["a"][:].tolist() == [1, 2] and dataset["names"][:].tolist() == ["x", "yz"]


def test_an_assignment_does_not_delete_a_group(transaction):
    for write in [
        lambda: transaction.put("g", [1]),
        lambda: tensors.put_media(transaction, "g", b"", "image/png"),
        lambda: tensors.put_distribution(transaction, "g", "norm", loc=0),
    ]:
        with pytest.raises(dlog.AlreadyExistsError, match="is a group"):
            write()
    assert transaction.arrays("g") == ["g/b"]


def test_a_data_array_keeps_its_dimension_names(transaction):
    transaction["x/t"] = xarray.DataArray(VALUES, dims=("day", "station"))
    assert xarray.open_zarr(transaction.store, group="x", chunks=None)["t"].dims == ("day", "station")


def test_elements_that_a_resize_has_cut_off_do_not_reappear(transaction):
    transaction["a"].resize((1, 2))
    transaction["a"].resize((3, 4))
    assert transaction["a"][:].tolist() == [[0, 1, 0, 0], [0] * 4, [0] * 4]


def test_a_transaction_that_is_never_committed_warns(stored):
    def forget():
        stored.commit()["a"][0] = 1
        gc.collect()

    with pytest.warns(RuntimeWarning, match="'first-use' was never committed"):
        forget()


def test_a_worker_can_use_a_joined_transaction_in_a_block(dataset):
    with dataset.commit() as transaction, dataset.join(transaction.share()) as joined:
        joined["a"] = [1]
    assert dataset["a"][0] == 1


def test_a_write_outside_a_transaction_says_how_to_begin_one(stored):
    for write in [
        lambda: stored.__setitem__("a", [1]),
        lambda: tensors.import_npy(stored, "a.npy", "a"),
        lambda: tensors.from_query(stored, "a", "SELECT 1"),
        lambda: tensors.put_media(stored.snapshot(), "a", b"", "image/png"),
    ]:
        with pytest.raises(dlog.UsageError, match=r"with dataset.commit\(\)"):
            write()


def test_a_wrong_argument_is_named(stored, transaction, tmp_path):
    for call, message in [
        (lambda: tensors.put_media(transaction, "a", "cat.png", "image/png"), '"rb"'),
        (lambda: tensors.put_media(transaction, "a", io.StringIO("<svg/>"), "image/svg+xml"), '"rb"'),
        (lambda: tensors.read(stored["a"], "pytorch"), "'torch'"),
        (lambda: tensors.to_table(stored["a"], "t", value="dim_0"), "value="),
        (lambda: tensors.export_npy(stored["a"], tmp_path / "no/a.npy"), "directory does not exist"),
        (lambda: tensors.export_safetensors(stored, tmp_path / "a", "a"), "no group 'a'"),
        (lambda: tensors.digest("s3://lab/scans"), "pass a store"),
    ]:
        with pytest.raises((dlog.UsageError, dlog.NotFoundError), match=message):
            call()
    assert (transaction["a"][:] == VALUES).all()
    assert tensors.from_query(transaction, "q", "SELECT 1 AS i, 5 AS v;\n")[:].tolist() == [0, 5]


@pytest.mark.filterwarnings("ignore:Consolidated metadata")
def test_an_export_does_not_have_the_stale_consolidated_metadata_of_an_import(dataset, tmp_path):
    xarray.Dataset({"t": ("day", [1, 2])}).to_zarr(tmp_path / "in", consolidated=True)
    with dataset.commit() as transaction:
        tensors.import_zarr(transaction, tmp_path / "in")
        transaction["t"].append([3])
    tensors.export_zarr(dataset, tmp_path / "out")
    assert zarr.open_group(tmp_path / "out", mode="r")["t"][:].tolist() == [1, 2, 3]
    assert tensors.digest(tmp_path / "out") == dataset.snapshot().digest()
