"""The shared deadline, and polling for state that changes asynchronously."""

import os
import time
from collections.abc import Callable
from typing import TypeVar

# The deadline for anything that is expected to happen. It is long enough for an overloaded machine, and only a
# failing test waits that long. Use a shorter one only if the duration itself is under test.
PATIENCE_S = int(os.environ.get("DLOG_PATIENCE_S", "240"))
# A client timeout that a test waits out. It leaves a busy machine time for the responses that must precede it.
EXPIRING_TIMEOUT_MS = 5000

Value = TypeVar("Value")
UNSET = object()


def eventually(
    probe: Callable[[], Value],
    what: str = "the condition holds",
    *,
    equals: object = UNSET,
    until: Callable[[Value], object] = bool,
    ignoring: type[Exception] | tuple[type[Exception], ...] = (),
    wait_s: float = PATIENCE_S,
    interval_s: float = 0.02,
) -> Value:
    """Calls `probe` until its value is accepted, and returns that value.

    The value must equal `equals` if that is given, and otherwise satisfy `until`. An exception of the types in
    `ignoring` counts as a failed attempt; any other propagates. A timeout reports the last value or exception.
    """
    __tracebackhide__ = True
    deadline = time.monotonic() + wait_s
    while True:
        # The clock is read first, so that a stall of this process is always followed by another attempt.
        started = time.monotonic()
        is_last_attempt = started >= deadline
        try:
            value = probe()
        except ignoring as error:
            if is_last_attempt:
                raise AssertionError(f"not within {wait_s} s: {what}\nlast error: {error!r}") from error
        else:
            if until(value) if equals is UNSET else value == equals:
                return value
            if is_last_attempt:
                expected = "" if equals is UNSET else f"\nexpected:   {equals!r:.5000}"
                raise AssertionError(f"not within {wait_s} s: {what}\nlast value: {value!r:.5000}{expected}")
        # A node's engine and background threads have a low priority, so a costly probe would starve what it waits for.
        time.sleep(max(interval_s, min(2 * (time.monotonic() - started), 10 * interval_s)))
