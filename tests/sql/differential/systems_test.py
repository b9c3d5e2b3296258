"""The comparison on which the differential tests rest."""

import itertools

from systems import is_same_answer


def test_results_are_compared_as_multisets_even_if_their_numbers_are_close():
    rows = [(2097152.984375,), (2097153.0,), (None,), (2097153.0, 1)]
    for left, right in itertools.product(itertools.product(rows, repeat=3), repeat=2):
        assert is_same_answer(left, right) == (sorted(left, key=repr) == sorted(right, key=repr))
        assert is_same_answer(left, right, is_ordered=True) == (left == right)
