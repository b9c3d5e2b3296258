"""Topics with partitioning=range, whose partitions split and merge. See docs/formats/hash-ranges.md."""

import bisect
import contextlib
import functools
import itertools
import math
import random
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

from confluent_kafka import KafkaError, KafkaException, murmur2

from ._resource import WAKE_INTERVAL_S
from .errors import Error, UsageError

_HASH_SPACE = 1 << 30
_REFRESH_INTERVAL_S = 1


class _Range(NamedTuple):
    first: int
    last: int
    is_open: bool
    barrier: float  # Infinite until the partition is sealed.

    def overlaps(self, other: "_Range") -> bool:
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


# Takes a topic and a timeout in seconds, and returns None for a topic without ranges.
LookUp = Callable[[str, float], Ranges | None]


class _Routed(NamedTuple):
    sequence: int
    deadline: float
    topic: str
    value: bytes | None
    key: bytes | None
    options: Mapping[str, Any]


class Router:
    """Chooses the partitions of one producer's records, and resends those that a sealed partition rejects.

    A layout is replaced only while nothing is in flight. Until then, the later records of a rejected one's key go to
    the same partition and are rejected too, so that none overtakes another.
    """

    def __init__(self, handle: Any, look_up: LookUp, report: Callable[[Any, Any], None], timeout: float) -> None:
        self.plain: set[str] = set()  # The topics without ranges.
        self.resends = self.has_acks = True
        self._handle, self._look_up, self._report, self._timeout = handle, look_up, report, timeout
        self._layouts: dict[str, Ranges] = {}
        self._rejected: list[tuple[_Routed, Any, Any]] = []
        self._sequence = itertools.count()
        self._lock = threading.RLock()
        self._thread: threading.Thread | None = None
        self._stopped = threading.Event()

    def knows(self, topic: str) -> bool:
        return topic in self.plain or topic in self._layouts

    def learn(self, topic: str) -> None:
        """If the lookup fails, the topic counts as plain. The node then rejects any misplaced record."""
        with self._lock:
            if not self.knows(topic):
                with contextlib.suppress(Error, KafkaException):
                    self._refresh(topic)
                if topic not in self._layouts:
                    self.plain.add(topic)

    def _refresh(self, topic: str) -> None:
        if ranges := self._look_up(topic, self._timeout / 4):
            # librdkafka fails a record for a partition that it does not know.
            deadline = time.monotonic() + self._timeout / 4
            while len(self._handle.list_topics(topic, self._timeout / 4).topics[topic].partitions) < ranges.opened:
                if time.monotonic() > deadline:
                    break
                time.sleep(WAKE_INTERVAL_S)
            self._layouts[topic] = ranges

    def produce(
        self, topic: str, value: bytes | None, key: bytes | None, partition: int | None, **options: Any
    ) -> bool:
        """Returns False while records are being resent. It raises what librdkafka does."""
        if self._rejected or not self._lock.acquire(blocking=False):
            return False
        try:
            self.learn(topic)
            if partition is not None or topic in self.plain:
                self._handle.produce(topic, value, key, -1 if partition is None else partition, **options)
                return True
            if not self.has_acks:
                raise UsageError(f"{topic!r} has partitioning=range; with acks=0, a split would lose records")
            self._send(_Routed(next(self._sequence), time.monotonic() + self._timeout, topic, value, key, options))
            if self.resends and self._thread is None:
                self._thread = threading.Thread(target=self._run, name="dlog-router", daemon=True)
                self._thread.start()
            return True
        finally:
            self._lock.release()

    def _send(self, record: _Routed) -> None:
        partition = self._layouts[record.topic].route(record.key)
        report = functools.partial(self._on_delivery, record)
        self._handle.produce(record.topic, record.value, record.key, partition, on_delivery=report, **record.options)

    def _on_delivery(self, record: _Routed, error: KafkaError | None, message: Any) -> None:
        if self.resends and error is not None and error.code() == KafkaError.INVALID_PARTITIONS:
            self._rejected.append((record, error, message))
        else:
            self._report(error, message)

    def _run(self) -> None:
        """librdkafka reports a rejection only to a caller, and the application may not call again for long."""
        while not self._stopped.wait(WAKE_INTERVAL_S):
            self._handle.poll(0)
            if self._rejected:
                self.settle()

    def settle(self) -> None:
        """Returns when each rejected record is written elsewhere, or has failed."""
        with self._lock:
            for attempt in itertools.count():
                if not self._rejected:
                    return
                self.plain.clear()  # Records for these topics bypass the lock, and would prolong the flush.
                self._drain()
                time.sleep(min(attempt, 1) * WAKE_INTERVAL_S)
                rejected, self._rejected = sorted(self._rejected, key=lambda each: each[0].sequence), []
                for topic in {record.topic for record, _, _ in rejected}:
                    with contextlib.suppress(Error, KafkaException):
                        self._refresh(topic)
                for record, error, message in rejected:
                    if time.monotonic() > record.deadline or self._stopped.is_set() or not self._resend(record):
                        self._report(error, message)
                self._drain()

    def _resend(self, record: _Routed) -> bool:
        while True:
            try:
                self._send(record)
                return True
            except BufferError:
                self._handle.poll(WAKE_INTERVAL_S)
            except KafkaException:
                return False

    def _drain(self) -> None:
        while self._handle.flush(WAKE_INTERVAL_S) and not self._stopped.is_set():
            pass

    def forget(self) -> None:
        """Call it after a failure, with nothing in flight. A topic may have been created again."""
        self.plain.clear()
        self._layouts.clear()

    def close(self) -> None:
        """Releases the producer. A resend in progress fails its records."""
        self._stopped.set()
        if self._thread:
            self._thread.join()
        self._handle = None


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
