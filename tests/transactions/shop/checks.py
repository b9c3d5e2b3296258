"""The registry of checks, and the checks that apply to every workload."""

import dataclasses
from collections.abc import Callable, Iterable

from shop.history import History


@dataclasses.dataclass(frozen=True)
class Check:
    """`function` yields one line for each violation."""

    function: Callable[[History], Iterable[str]]

    @property
    def name(self) -> str:
        return self.function.__name__

    def problems(self, history: History) -> list[str]:
        return list(self.function(history))


CHECKS: dict[str, Check] = {}


def check() -> Callable:
    """Registers a check."""

    def register(function: Callable) -> Callable:
        assert function.__name__ not in CHECKS, function.__name__
        CHECKS[function.__name__] = Check(function)
        return function

    return register


@check()
def clients_make_progress_during_and_after_faults(history: History):
    yield from history.stalls


@check()
def read_committed_has_no_serialization_failures_without_faults(history: History):
    calm = [one for one in history.operations if one.is_read_committed and history.is_calm(one)]
    assert calm, "the history has no READ COMMITTED transaction in a calm period"
    yield from (f"{one} failed" for one in calm if one.sqlstate == "40001")


@check()
def no_statement_fails_with_an_internal_error(history: History):
    yield from (f"{one} failed" for one in history.operations if (one.sqlstate or "").startswith("XX"))
