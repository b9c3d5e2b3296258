"""Decides which tests run: repeats are left to ./test --full, and a missing prerequisite skips with a reason."""

import os
import pathlib
import shutil
from collections.abc import Iterable

import pytest


def one_by_default(default: str, choices: Iterable[str] | dict[str, object]) -> list:
    """Returns named parameters for a test or a fixture. All except `default` have the marker `full`."""
    values = choices if isinstance(choices, dict) else {name: name for name in choices}
    assert default in values, default
    return [
        pytest.param(value, id=name, marks=() if name == default else pytest.mark.full)
        for name, value in values.items()
    ]


def require_root(purpose: str) -> None:
    """Skips the current test unless it runs as root."""
    if os.geteuid() != 0:
        pytest.skip(f"root is required to {purpose}")


def require_installed(*prerequisites: pathlib.Path | str) -> None:
    """Skips the current test unless each path exists and each string names an executable program."""
    for needed in prerequisites:
        if not (needed.exists() if isinstance(needed, pathlib.Path) else shutil.which(needed)):
            pytest.skip(f"{needed} is missing: run ./dev setup full")
