"""Numbered records whose order within each key can be checked."""

from collections.abc import Iterable

KEY_COUNT = 16


def key_of(value: int) -> str:
    return f"k{value % KEY_COUNT}"


def keyed_lines(values: Iterable[int]) -> str:
    """Returns the input for `dlog produce -K :`."""
    return "".join(f"{key_of(value)}:{value}\n" for value in values)


def by_key(values: Iterable[int | str | bytes]) -> list[int]:
    """Two results are equal if each key has the same values in the same order."""
    return sorted(map(int, values), key=key_of)
