"""The packages are made once, by the command that users run."""

import pathlib
import tempfile

import pytest
from commands import make_packages


@pytest.fixture(scope="session")
def packages():
    """The folder that has them."""
    with tempfile.TemporaryDirectory() as directory:
        yield make_packages(pathlib.Path(directory))
