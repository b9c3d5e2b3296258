"""Arrays as rows, media and distributions."""

import io

import dlog
import numpy as np
import pytest
from dlog import tensors


@pytest.mark.parametrize(
    "values",
    [
        np.array([[np.nan, np.inf, -np.inf], [0.1, 5e-324, -1e308]]),
        np.random.default_rng(0).random((3, 5, 7)).astype("f4"),
        np.array([0, 2**64 - 1], "u8"),
        pytest.param(np.array([[-128, 127]], "i1"), marks=pytest.mark.full),
        pytest.param(np.array([True, False]), marks=pytest.mark.full),
        pytest.param(np.zeros(0, "i4"), marks=pytest.mark.full),
        np.array(7),
    ],
    ids=lambda values: f"{values.dtype}{values.shape}",
)
def test_from_query_is_the_inverse_of_to_table(dataset, values, monkeypatch):
    monkeypatch.setattr("dlog.tensors._tensor._BLOCK_BYTES", 200)
    with dataset.commit() as transaction:
        original = transaction.put("a", values, chunks=[2] * values.ndim)
        assert tensors.to_table(original, dataset.name) == values.size
        copy = tensors.from_query(transaction, "b", f"SELECT * FROM {dataset.name}")
        assert copy.dims == original.dims
    np.testing.assert_array_equal(dataset["b"][...], values, strict=True)


def test_rows_that_are_not_an_array_are_rejected(dataset):
    for rows, options, message in [
        ("(0, 1), (0, 2)", {}, r"several rows for the index \(0,\)"),
        ("(-1, 1), (0, 2)", {}, "negative"),
        ("(2, 1)", {"shape": [2]}, "outside the shape"),
        ("(0, 1), (NULL, 2)", {}, "NULL"),
        ("(0.5, 1)", {}, "integer indices"),
        ("(0, 1)", {"shape": [2, 2]}, "does not fit"),
    ]:
        with pytest.raises(dlog.UsageError, match=message), dataset.commit() as transaction:
            tensors.from_query(transaction, "a", f"SELECT * FROM (VALUES {rows}) AS t (i, v)", **options)


def test_media_is_a_seekable_file_with_its_type(dataset, monkeypatch):
    monkeypatch.setattr("dlog.tensors._kinds._COPY_BYTES", 1 << 20)
    video = np.random.default_rng(0).bytes(2_500_000)
    with dataset.commit() as transaction:
        tensors.put_media(transaction, "clips/first", io.BytesIO(video), "video/mp4")
        tensors.put_media(transaction, "empty", b"", "text/plain; charset=utf-8")
        with pytest.raises(dlog.UsageError, match="media type"):
            tensors.put_media(transaction, "other", b"", "png")
    file = tensors.Media(dataset["clips/first"])
    file.seek(-10, io.SEEK_END)
    assert (file.media_type, file.read(99), file.seek(5), file.read()) == ("video/mp4", video[-10:], 5, video[5:])
    assert tensors.Media(dataset["empty"]).read() == b""


def test_distributions_have_samples_and_quantiles(dataset):
    with dataset.commit() as transaction:
        tensors.put_distribution(transaction, "d", "norm", loc=[[0.0, 10], [20, 30]], scale=2)
        for family, parameters in [("norm", {"scale": -1}), ("gamma", {"loc": 1}), ("ttest_ind", {"a": 1})]:
            with pytest.raises(dlog.UsageError):
                tensors.put_distribution(transaction, "bad", family, **parameters)
    distribution = tensors.Distribution(dataset.snapshot(), "d")
    assert distribution.quantile([0.5, 0.975], 1).round(2).tolist() == [[20, 30], [23.92, 33.92]]
    assert distribution.sample(10_000, seed=1).mean(0).round().tolist() == [[0, 10], [20, 30]]
