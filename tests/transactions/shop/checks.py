"""The registry of checks, and the checks that apply to every workload."""

import dataclasses
import enum
from collections.abc import Callable, Iterable

from shop.history import History


class Step(enum.Enum):
    """The steps of the transaction design that are not implemented yet. Delete a step when it is."""

    CUTS = "step 4, snapshots by commit timestamp"
    COPIES = "step 5, copies and views at one timestamp"
    CATALOG = "step 6, the versioned catalog"


@dataclasses.dataclass(frozen=True)
class Check:
    """`function` yields one line for each violation."""

    function: Callable[[History], Iterable[str]]
    waits_for: Step | None

    @property
    def name(self) -> str:
        return self.function.__name__

    def problems(self, history: History) -> list[str]:
        return list(self.function(history))


CHECKS: dict[str, Check] = {}


def check(waits_for: Step | None = None) -> Callable:
    """Registers a check. One that waits for a step is *pending*: it is known to fail."""

    def register(function: Callable) -> Callable:
        assert function.__name__ not in CHECKS, function.__name__
        CHECKS[function.__name__] = Check(function, waits_for)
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
