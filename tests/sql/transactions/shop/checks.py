"""The registry of checks, and the checks that apply to every workload."""

import collections
import dataclasses
from collections.abc import Callable, Iterable, Iterator

from histories import ABORTED, COMMITTED

from shop.history import History, Operation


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


def checks_of(workloads: Iterable[type]) -> dict[str, Check]:
    """Returns the checks in the modules of these workloads, and those of this module."""
    modules = {__name__, *(workload.__module__ for workload in workloads)}
    return {name: one for name, one in CHECKS.items() if one.function.__module__ in modules}


def wrong_outcomes(writes: list[Operation], found: Iterable, items: Callable = lambda value: [value]) -> Iterator[str]:
    """Compares a final state with the writes, each of which has atomically added the `items` of its value."""
    counts = collections.Counter(found)
    for write in writes:
        present = [item in counts for item in items(write.value)]
        if write.outcome == COMMITTED and not all(present):
            yield f"{write} is lost"
        elif write.outcome == ABORTED and any(present):
            yield f"{write} has failed, but exists"
        elif any(present) and not all(present):
            yield f"{write} exists in part"
    written = {item for write in writes for item in items(write.value)}
    yield from (f"{item} exists {count} times" for item, count in counts.items() if count > 1)
    yield from (f"{item} exists, but nobody wrote it" for item in counts.keys() - written)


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
