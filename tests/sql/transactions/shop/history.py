"""The record of one run, which is the only input of the checks. All times are from time.monotonic()."""

import dataclasses
import enum
import math
from typing import Any

from histories import ABORTED, COMMITTED, UNKNOWN


class Source(enum.Enum):
    """The place and the way in which a state was read."""

    STATEMENT = "statement"
    REPEATABLE_READ = "REPEATABLE READ transaction"
    FINAL = "final read"
    TIME_TRAVEL = "time travel query"
    RESTORE = "restore"
    POINT_IN_TIME = "point-in-time restore"
    MIRROR = "read on a mirror's target"
    FAILOVER = "forced failover"


LIVE = (Source.STATEMENT, Source.REPEATABLE_READ, Source.FINAL)


@dataclasses.dataclass
class Operation:
    """A transaction, a read or a command. `value` is defined by the workload that records this `kind`."""

    kind: str
    value: Any = None
    begin: float = 0
    end: float = math.inf
    outcome: str = UNKNOWN
    node: int = 0
    source: Source | None = None  # only for reads
    is_read_committed: bool = False
    sqlstate: str | None = None
    error: str = ""

    def __str__(self) -> str:
        name = f"{self.source.value} of {self.kind}" if self.source else f"{self.kind} {self.value}"
        error = f" ({self.sqlstate}: {self.error})" if self.error else ""
        return f"{name} on node {self.node} at {self.begin:.3f}{error}"


@dataclasses.dataclass
class History:
    operations: list[Operation] = dataclasses.field(default_factory=list)
    # Periods without an injected fault, in which no node suspected another one.
    calm_periods: list[tuple[float, float]] = dataclasses.field(default_factory=list)
    # One line for each wait for progress that reached its deadline.
    stalls: list[str] = dataclasses.field(default_factory=list)

    def of(self, kind: str, *outcomes: str) -> list[Operation]:
        """Returns the operations with one of `outcomes`, or with any outcome if none is given."""
        return [one for one in self.operations if one.kind == kind and (not outcomes or one.outcome in outcomes)]

    def reads(self, kind: str, *sources: Source) -> list[Operation]:
        """Returns the successful reads. Fails if there are none, because a check of nothing would pass."""
        found = [one for one in self.of(kind, COMMITTED) if one.source in sources]
        assert found, f"the history has no {' or '.join(source.value for source in sources)} of {kind}"
        return found

    def final(self, kind: str) -> Any:
        return self.reads(kind, Source.FINAL)[-1].value

    def is_calm(self, operation: Operation) -> bool:
        return any(begin <= operation.begin and operation.end <= end for begin, end in self.calm_periods)


def outcome_of_error(sqlstate: str | None, is_commit_sent: bool) -> str:
    """Besides 08007, a COMMIT is in doubt if the connection is lost or terminated."""
    return UNKNOWN if is_commit_sent and sqlstate in (None, "08007", "57P01", "57P02") else ABORTED
