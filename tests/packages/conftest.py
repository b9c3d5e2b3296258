"""The packages are made once, by the command that users run."""

import pathlib

import pytest
from commands import make_packages


@pytest.fixture(scope="session")
def packages(tmp_path_factory) -> pathlib.Path:
    """The folder that has them."""
    return make_packages(tmp_path_factory.mktemp("packages"))
