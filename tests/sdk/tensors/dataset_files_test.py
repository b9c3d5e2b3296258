"""Import and export, xarray and Dask, and the examples of the guide."""

import doctest
import re

import dlog
import ml_dtypes
import numpy as np
import pytest
import safetensors.numpy
import xarray
import zarr
from dlog import tensors
from node import ROOT


def test_the_examples_of_the_guide_print_what_it_shows(node, tmp_path, monkeypatch):
    guide = (ROOT / "docs/guides/applications/tensors.md").read_text()
    monkeypatch.setattr(dlog, "connect", node.connect)
    monkeypatch.chdir(tmp_path)
    examples = doctest.DocTestParser().get_doctest(re.sub(r"(?m)^```.*", "", guide), {}, "guide", "tensors.md", 0)
    result = doctest.DocTestRunner(verbose=False, optionflags=doctest.ELLIPSIS | doctest.FAIL_FAST).run(examples)
    assert (result.failed, result.attempted) == (0, guide.count("\n>>> "))


def test_plain_zarr_survives_import_and_export(dataset, tmp_path):
    group = zarr.open_group(tmp_path / "in", attributes={"title": "x"})
    group.create_array("g/a", data=np.arange(3000.0), chunks=(100,), shards=(1000,))
    steps = []
    with dataset.commit() as transaction:
        tensors.import_zarr(transaction, tmp_path / "in", progress=lambda *step: steps.append(step))
    tensors.export_zarr(dataset.snapshot(), tmp_path / "out")
    assert tensors.digest(tmp_path / "in") == tensors.digest(tmp_path / "out") and steps == [(6, 6)]
    with pytest.raises(dlog.AlreadyExistsError):
        tensors.export_zarr(dataset.snapshot(), tmp_path / "out")
    with pytest.raises(dlog.AlreadyExistsError):
        tensors.import_zarr(dataset.commit(), tmp_path / "in")


def test_npy_and_safetensors_survive_import_and_export(dataset, tmp_path):
    arrays = {
        "layer.0/weight": np.arange(12, dtype="f4").reshape(3, 4),
        "mask": np.array([True, False, True]),
        "scalar": np.array(7),
        "empty": np.zeros((0, 2), "f2"),
        "half": np.array([1.5, -2], ml_dtypes.bfloat16),
    }
    safetensors.numpy.save_file(arrays, tmp_path / "in.safetensors", {"format": "pt"})
    np.save(tmp_path / "in.npy", np.asfortranarray(arrays["layer.0/weight"].astype(">f4")))
    steps = []
    with dataset.commit() as transaction:
        tensors.import_safetensors(transaction, tmp_path / "in.safetensors", "model")
        tensors.import_npy(transaction, tmp_path / "in.npy", "a", progress=lambda *step: steps.append(step))
    for name, array in arrays.items():
        np.testing.assert_array_equal(dataset[f"model/{name}"][...], array, strict=True)
    tensors.export_safetensors(dataset.snapshot(), tmp_path / "out.safetensors", "model")
    tensors.export_npy(dataset["a"], tmp_path / "out.npy")
    before, after = (dict(safetensors.deserialize(file.read_bytes())) for file in tmp_path.glob("*.safetensors"))
    assert before == after and steps == [(48, 48)]
    assert (np.load(tmp_path / "out.npy") == arrays["layer.0/weight"]).all()


def test_a_bad_file_is_an_error_and_prevents_the_commit(dataset, tmp_path):
    np.save(tmp_path / "pickle.npy", np.array([{}]))
    np.save(tmp_path / "short.npy", np.arange(100))
    (tmp_path / "short.npy").write_bytes((tmp_path / "short.npy").read_bytes()[:-8])
    (tmp_path / "huge.safetensors").write_bytes(b"\xff" * 16)
    zarr.open_group(tmp_path / "old.zarr", zarr_format=2)
    for file in [*tmp_path.iterdir(), tmp_path / "missing.zarr"]:
        transaction = dataset.commit()
        with pytest.raises(dlog.UsageError, match=file.name):
            getattr(tensors, f"import_{file.suffix[1:]}")(transaction, file, "a")
        with pytest.raises(dlog.UsageError, match="an earlier write failed"):
            transaction.commit()


def weather(days):
    values = np.random.default_rng(days).random((days, 200))
    times = xarray.date_range("2024-03-01", periods=days)
    return xarray.Dataset({"temp": (("time", "x"), values, {"units": "K"})}, {"time": times}).chunk(time=1)


def test_xarray_appends_and_concurrent_regions_do_not_conflict(dataset):
    data = weather(4)
    with dataset.commit() as transaction:
        (data.isel(time=slice(2)) * 0).assign_attrs(title="x").to_zarr(transaction.store)
    first, second = dataset.commit(), dataset.commit()
    for day, transaction in enumerate([first, second]):
        data.isel(time=[day]).to_zarr(transaction.store, region="auto")
    first.commit(), second.commit()
    with dataset.commit() as transaction:
        data.isel(time=slice(2, 4)).to_zarr(transaction.store, append_dim="time")
    xarray.testing.assert_equal(xarray.open_zarr(dataset.store()).load(), data.load())


@pytest.mark.parametrize("processes", [False, pytest.param(True, marks=pytest.mark.full)])
def test_dask_workers_write_into_one_commit(dataset, processes, tmp_path, monkeypatch):
    import distributed

    monkeypatch.setenv("PYTHONPATH", str(ROOT / "sdk/python/src"))
    options = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0", "local_directory": str(tmp_path)}
    with distributed.Client(n_workers=2, threads_per_worker=1, processes=processes, protocol="tcp://", **options):
        with dataset.commit() as transaction:
            weather(6).to_zarr(transaction.store)
            assert dataset.snapshot().arrays() == []
        xarray.testing.assert_equal(xarray.open_zarr(dataset.store()).load(), weather(6).load())
    assert transaction.version == 1
