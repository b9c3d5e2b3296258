"""Runs the calls of a routine on PostgreSQL and on DLog, and finds the results that differ."""

import dataclasses
import decimal
import math
import re
from collections.abc import Callable, Iterator

import psycopg
from catalog_calls import Arguments, Routine, combinations, groups
from catalog_samples import Sample
from psycopg.pq import DiagnosticField, ExecStatus

SETUP = "SET TimeZone = 'America/New_York'"  # UTC would hide mistakes with offsets.
NUMERIC = 1700
FLOAT_TOLERANCES = {700: 5e-7, 701: 2e-15}  # a few units in the last place of float4 and float8
ROUNDED = re.compile(r"/|avg|var.*|stddev.*|sqrt|exp|ln|log.*|pow.*|\^|extract")  # NUMERIC results that are not exact
ROUNDED_SCALE_MIN = 6
BATCH = 50  # calls in one statement


@dataclasses.dataclass(frozen=True)
class Outcome:
    """The cells of a result in text format with their type, or an error."""

    cells: tuple[str | None, ...] = ()
    type: int = 0
    sqlstate: str = ""
    message: str = ""

    def __str__(self) -> str:
        if self.sqlstate:
            return f"{self.sqlstate} {self.message.splitlines()[0][:70]}"
        return ", ".join("NULL" if cell is None else repr(cell) for cell in self.cells)[:120] or "no rows"

    @property
    def is_unsupported(self) -> bool:
        return self.sqlstate.startswith(("42", "0A")) or "Unimplemented type for cast" in self.message


@dataclasses.dataclass(frozen=True)
class Difference:
    routine: Routine
    kind: str  # "value": another value; "accepts": PostgreSQL rejects the call; "rejects": DLog does
    call: str
    expected: Outcome
    actual: Outcome

    def __str__(self) -> str:
        return f"{self.kind}: {self.call} -> {self.actual}; PostgreSQL: {self.expected}".replace("\n", "\\n")


def execute(connection: psycopg.Connection, query: str) -> Outcome:
    result = connection.pgconn.exec_(query.encode())
    if result.status != ExecStatus.TUPLES_OK:
        sqlstate = (result.error_field(DiagnosticField.SQLSTATE) or b"XX000").decode()
        message = result.error_field(DiagnosticField.MESSAGE_PRIMARY) or b"the connection was lost"
        if sqlstate.startswith("XX"):  # The engine restarts after an internal error.
            connection.pgconn.reset()
            connection.execute(SETUP, prepare=False)
        return Outcome(sqlstate=sqlstate, message=message.decode(errors="replace"))
    cells = (result.get_value(row, column) for row in range(result.ntuples) for column in range(result.nfields))
    return Outcome(tuple(None if cell is None else cell.decode(errors="replace") for cell in cells), result.ftype(0))


def execute_each(connection: psycopg.Connection, query_of: Callable, calls: list[Arguments]) -> list[Outcome]:
    """One outcome for each call. The calls share one statement unless it fails."""
    whole = execute(connection, query_of(calls))
    if len(calls) == 1:
        return [whole]
    if len(whole.cells) == len(calls):
        return [Outcome((cell,), whole.type) for cell in whole.cells]
    return [execute(connection, query_of([call])) for call in calls]


def is_same_cell(routine: Routine, type: int, expected: str | None, actual: str | None) -> bool:
    if expected == actual or expected is None or actual is None:
        return expected == actual
    try:
        if type in FLOAT_TOLERANCES:
            return math.isclose(float(expected), float(actual), rel_tol=FLOAT_TOLERANCES[type])
        if type != NUMERIC:
            return False
        left, right = decimal.Decimal(expected), decimal.Decimal(actual)
        if not ROUNDED.fullmatch(routine.name) or not (left.is_finite() and right.is_finite()):
            return left == right
        # Either system may have the smaller scale. DLog prints no trailing zeros.
        scale = min(-left.as_tuple().exponent, max(-right.as_tuple().exponent, ROUNDED_SCALE_MIN))
        return abs(left - right) * 2 <= decimal.Decimal(1).scaleb(-scale)
    except (ValueError, decimal.InvalidOperation):
        return False


def kind_of_difference(routine: Routine, is_ordinary: bool, expected: Outcome, actual: Outcome) -> str | None:
    if actual.sqlstate.startswith("XX"):
        return "rejects"  # An internal error is never a clear one.
    if expected.sqlstate:
        return None if actual.sqlstate or expected.is_unsupported else "accepts"
    if actual.sqlstate:
        return "rejects" if is_ordinary else None
    is_same = len(expected.cells) == len(actual.cells) and all(
        is_same_cell(routine, expected.type, *pair) for pair in zip(expected.cells, actual.cells, strict=True))
    return None if is_same else "value"


Trial = tuple[str, Arguments, Outcome, Outcome]  # a call, all its arguments, and PostgreSQL's and DLog's outcomes


class Comparison:
    def __init__(self, postgres: psycopg.Connection, dlog: psycopg.Connection):
        self.postgres, self.dlog = postgres, dlog
        self.readable: dict[Sample, bool] = {}
        postgres.execute(SETUP)
        dlog.execute(SETUP)

    def differences(self, routine: Routine) -> list[Difference] | None:
        """Returns None if DLog does not have the routine."""
        samples = [list(filter(self.is_readable, values)) for values in routine.samples()]
        first = tuple(values[0] for values in samples)
        probe = routine.over_rows([first], "") if routine.kind == "aggregate" else f"SELECT {routine.call(first)}"
        if execute(self.dlog, probe).is_unsupported:
            return None
        trials = {"aggregate": self.try_aggregate, "set": self.try_set}.get(routine.kind, self.try_scalar)
        found = {}
        for call, arguments, expected, actual in trials(routine, samples):
            if kind := kind_of_difference(routine, all(one.is_ordinary for one in arguments), expected, actual):
                key = call.removesuffix(" [columns]"), kind, actual.cells
                found.setdefault(key, Difference(routine, kind, call, expected, actual))
        return list(found.values())

    def is_readable(self, sample: Sample) -> bool:
        """An exotic value that DLog rejects would only fail every call that it is part of."""
        if sample not in self.readable:
            self.readable[sample] = sample.is_ordinary or not execute(self.dlog, f"SELECT {sample.sql}").sqlstate
        return self.readable[sample]

    def both(self, query: str) -> tuple[Outcome, Outcome]:
        return execute(self.postgres, query), execute(self.dlog, query)

    def try_set(self, routine: Routine, samples: list[list[Sample]]) -> Iterator[Trial]:
        for arguments in combinations(samples):
            yield routine.call(arguments), arguments, *self.both(f"SELECT * FROM {routine.call(arguments)}")

    def try_aggregate(self, routine: Routine, samples: list[list[Sample]]) -> Iterator[Trial]:
        inputs = groups(samples)
        yield f"{routine} of no rows", (), *self.both(routine.over_rows(inputs[0], "WHERE n < 0"))
        for rows in inputs:
            call = f"{routine.name} of " + "; ".join(", ".join(one.sql for one in row) for row in rows)
            yield call, sum(rows, ()), *self.both(routine.over_rows(rows, ""))

    def try_scalar(self, routine: Routine, samples: list[list[Sample]]) -> Iterator[Trial]:
        def with_constants(calls: list[Arguments]) -> str:
            return "SELECT " + ", ".join(f"{routine.call(call)} AS c{i}" for i, call in enumerate(calls))

        def batches(calls: list[Arguments]) -> list[list[Arguments]]:
            return [calls[start : start + BATCH] for start in range(0, len(calls), BATCH)]

        # Constants cost more than rows, so they get a selection. The unit of extract() cannot be a column.
        forms = [("", with_constants, combinations(samples))] if routine.name == "extract" else [
            ("", with_constants, combinations(samples, BATCH)),
            (" [columns]", routine.over_rows, combinations(samples)),
        ]
        for label, query_of, calls in forms:
            expected = {}
            for batch in batches(calls):
                expected.update(zip(batch, execute_each(self.postgres, query_of, batch), strict=True))
            valid = [call for call, outcome in expected.items() if not outcome.sqlstate]
            invalid = [[call] for call, outcome in expected.items() if outcome.sqlstate and not outcome.is_unsupported]
            for batch in batches(valid) + invalid:
                for call, actual in zip(batch, execute_each(self.dlog, query_of, batch), strict=True):
                    yield routine.call(call) + label, call, expected[call], actual
