"""Most end-to-end tests assert through `eventually`, so it must fail when its condition never holds."""

import pytest
from waiting import eventually


def test_the_first_accepted_value_is_returned():
    assert eventually(iter([None, [], "ready"]).__next__) == "ready"
    assert eventually(iter([2, 1, 0]).__next__, equals=0) == 0
    assert eventually(iter([1, 2, 3]).__next__, until=lambda value: value > 1) == 2


def test_a_timeout_reports_the_last_value():
    with pytest.raises(AssertionError, match="no lag\nlast value: 7\nexpected: +0"):
        eventually(lambda: 7, "no lag", equals=0, wait_s=0)


def test_only_the_listed_exceptions_are_retried():
    texts = iter(["not a number", "1"])
    assert eventually(lambda: int(next(texts)), ignoring=ValueError) == 1
    with pytest.raises(AssertionError, match="last error: ValueError"):
        eventually(lambda: int("x"), ignoring=ValueError, wait_s=0)
    with pytest.raises(ValueError):
        eventually(lambda: int("x"), ignoring=KeyError)
