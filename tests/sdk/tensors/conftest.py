"""Fixtures for the tests of datasets."""

import pytest
from sdk_fixtures import client, dataset, name, node

__all__ = ["client", "dataset", "name", "node"]


@pytest.fixture(params=["topic", "bucket"])
def any_dataset(request, client, name, tmp_path):
    """A directory stands in for the bucket, because `pyarrow.fs` serves both."""
    return client.dataset(name, bucket=(tmp_path / "bucket").as_uri() if request.param == "bucket" else None)
