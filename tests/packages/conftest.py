"""The packages are made once, by the command that users run."""

import pathlib
import sys

import pytest

HERE = pathlib.Path(__file__).parent
sys.path[:0] = [str(HERE), str(HERE.parent / "support")]

from commands import make_packages  # noqa: E402


@pytest.fixture(scope="session")
def packages(tmp_path_factory) -> pathlib.Path:
    """The folder that has them."""
    return make_packages(tmp_path_factory.mktemp("packages"))
