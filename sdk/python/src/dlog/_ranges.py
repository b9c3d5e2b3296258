"""Topics with partitioning=range, whose partitions split and merge. See docs/formats/hash-ranges.md."""

import bisect
import contextlib
import math
import random
import time
from collections.abc import Callable, Iterable, Mapping
from typing import NamedTuple

from confluent_kafka import murmur2

from .errors import Error

_HASH_SPACE = 1 << 30
_REFRESH_INTERVAL_S = 1


class _Range(NamedTuple):
    first: int
    last: int
    is_open: bool
    barrier: float  # Infinite until the partition is sealed.

    def overlaps(self, other: _Range) -> bool:
        return self.first <= other.last and other.first <= self.last


class Ranges:
    """A topic's layout, which the node has validated."""

    def __init__(self, text: str) -> None:
        self.all = [
            _Range(int(each[:8], 16), int(each[9:17], 16), len(each) == 17, _barrier(each[18:]))
            for each in text.split(",")
        ]
        unsealed = [number for number, each in enumerate(self.all) if each.barrier == math.inf]
        # The children of a split or merge in progress are pending.
        pending = self.held(dict.fromkeys(unsealed, 0))
        self.opened = min(pending, default=len(self.all))
        self._writable = sorted(set(unsealed) - pending, key=self.all.__getitem__)
        self._lasts = [self.all[number].last for number in self._writable]

    def route(self, key: bytes | None) -> int:
        if key is None:
            return random.choice(self._writable)
        return self._writable[bisect.bisect_left(self._lasts, murmur2(key, _HASH_SPACE))]

    def held(self, positions: Mapping[int, int]) -> set[int]:
        """Returns the partitions with an ancestor whose position is below its barrier."""
        held = set()
        unread: list[_Range] = []
        for number, each in enumerate(self.all):
            if any(map(each.overlaps, unread)):
                held.add(number)
            if not each.is_open and positions.get(number, math.inf) < each.barrier:
                unread.append(each)
        return held

    def generations(self, starts: Mapping[int, int]) -> Iterable[dict[int, int]]:
        """Divides the partitions that have opened into groups, each of which precedes the next."""
        rest = {number: offset for number, offset in starts.items() if number < self.opened}
        while rest:
            held = self.held(dict.fromkeys(rest, -1))
            yield {number: rest.pop(number) for number in list(rest) if number not in held}


def _barrier(text: str) -> float:
    return int(text) if text.isdigit() else math.inf


class Follower:
    """Tells a consumer without a group when to start each partition of one topic."""

    def __init__(
        self, ranges: Ranges, starts: Mapping[int, int], refresh: Callable[[], Ranges | None], *, is_whole: bool
    ):
        """With `is_whole`, it also reads the partitions that open after `ranges`, from their first record."""
        self.positions = {number: at for number, at in starts.items() if not is_whole or number < ranges.opened}
        self._ranges, self._refresh, self._is_whole = ranges, refresh, is_whole
        self._started: set[int] = set()
        self._refresh_at = time.monotonic() + _REFRESH_INTERVAL_S
        self._is_due = True

    def advance(self, partition: int, position: int) -> None:
        self.positions[partition] = position
        self._is_due |= partition < len(self._ranges.all) and position >= self._ranges.all[partition].barrier

    def take_ready(self) -> dict[int, int]:
        """Returns the partitions to start now, with their offsets."""
        if time.monotonic() > self._refresh_at:
            with contextlib.suppress(Error):  # A consumer waits through outages.
                self._ranges = self._refresh() or self._ranges
            self._refresh_at, self._is_due = time.monotonic() + _REFRESH_INTERVAL_S, True
        if not self._is_due:
            return {}
        self._is_due, count = False, len(self._ranges.all)
        if self._is_whole:
            self.positions = dict.fromkeys(range(count), 0) | self.positions
        excluded = self._started | self._ranges.held(self.positions)
        ready = {number: at for number, at in self.positions.items() if number < count and number not in excluded}
        self._started |= ready.keys()
        return ready
