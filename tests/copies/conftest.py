"""Backups, mirrors, rewinds and table files of real nodes."""

import pathlib
import sys

HERE = pathlib.Path(__file__).parent
sys.path[:0] = [str(HERE), str(HERE.parent / "support")]

from nightly import pytest_configure  # noqa: E402, F401
