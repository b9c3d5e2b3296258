"""Hypothesis tests with two lengths: a short run with fixed examples, and a long random one for `./test --full`."""

import inspect

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

FULL_FACTOR = 10


def generated(examples, **strategies):
    """Like `given`. The test's other arguments are fixtures or parameters, which all examples share."""

    def decorate(check):
        def test(full, **fixtures):
            count = examples * FULL_FACTOR if full else examples
            options = {"database": None, "deadline": None, "suppress_health_check": list(HealthCheck)}
            settings(max_examples=count, derandomize=not full, **options)(given(**strategies)(check))(**fixtures)

        names = ["full", *(name for name in inspect.signature(check).parameters if name not in strategies)]
        test.__signature__ = inspect.Signature([inspect.Parameter(n, inspect.Parameter.KEYWORD_ONLY) for n in names])
        lengths = [pytest.param(False, id="short"), pytest.param(True, id="long", marks=pytest.mark.full)]
        return pytest.mark.parametrize("full", lengths)(test)

    return decorate


def documents(scalars, text):
    """JSON objects. Keys come from a small set too, so that several documents share some."""
    keys = st.sampled_from(["a", "A", "b", ""]) | text
    values = st.recursive(
        st.none() | st.booleans() | text | scalars,
        lambda inner: st.lists(inner, max_size=3) | st.dictionaries(keys, inner, max_size=3),
        max_leaves=6,
    )
    return st.dictionaries(keys, values, max_size=3)
