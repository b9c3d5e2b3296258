"""Writes to topics with partitioning=range, and follows their splits and merges."""

import collections
import contextlib
import dataclasses
import functools
import threading
import time
from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException

from ._kafka import translate
from ._ranges import Ranges
from ._resource import WAKE_INTERVAL_S
from .errors import Error, OutcomeUnknownError, UnavailableError, UsageError

# Takes a topic and a timeout in seconds, and returns None for a topic without ranges.
LookUp = Callable[[str, float], Ranges | None]

_CLIENT_ID_PREFIX = "dlog-ranges."
_LANES_MAX = 8
_LAYOUT_LIFETIME_S = 10
_RECORD_OVERHEAD_BYTES = 300
# librdkafka cannot wait for several handles at once.
_POLL_INTERVAL_S = 0.002


def declaring_ranges(settings: Mapping[str, Any]) -> dict[str, Any]:
    """Adds to librdkafka's settings the declaration that the producer routes by range, which such topics require."""
    return {**settings, "client.id": f"{_CLIENT_ID_PREFIX}{settings['client.id']}"}


class Layouts:
    """One producer's cache of which topics have ranges."""

    def __init__(self, look_up: LookUp, timeout: float) -> None:
        self.plain: set[str] = set()
        # None stands for a topic that has been created again without ranges.
        self.ranged: dict[str, Ranges | None] = {}
        self._expiries: dict[str, float] = {}
        self._look_up, self._timeout = look_up, timeout

    def knows(self, topic: str) -> bool:
        return topic in self.plain or topic in self.ranged

    def learn(self, topic: str) -> None:
        """If the lookup fails, the topic counts as plain. The node rejects the records if it is not."""
        ranges = None
        with contextlib.suppress(Error, KafkaException):
            ranges = self._look_up(topic, self._timeout / 4)
        # Another asyncio task may have learned the layout meanwhile, and have records in flight.
        if self.knows(topic):
            return
        if ranges:
            self.ranged[topic], self._expiries[topic] = ranges, time.monotonic() + _LAYOUT_LIFETIME_S
        else:
            self.plain.add(topic)

    def refresh(self, topic: str) -> None:
        """Replaces a layout in `ranged`. None of the topic's records may be in flight."""
        with contextlib.suppress(Error, KafkaException):
            self.ranged[topic] = self._look_up(topic, self._timeout / 4)

    def is_expired(self, topic: str) -> bool:
        return time.monotonic() > self._expiries.get(topic, 0)

    def has_changed_kind(self, topic: str) -> bool:
        """Checks an expired layout. The node reports a split by a rejection, but not a topic that lost its ranges."""
        if self.is_expired(topic):
            self._expiries[topic] = time.monotonic() + _LAYOUT_LIFETIME_S
            with contextlib.suppress(Error, KafkaException):
                return (self._look_up(topic, self._timeout / 4) is None) != (self.ranged[topic] is None)
        return False

    def route(self, record: Outgoing) -> int:
        """Returns the record's partition, or -1 if librdkafka chooses it."""
        if record.partition is not None:
            return record.partition
        ranges = self.ranged[record.topic]
        return ranges.route(record.key) if ranges else -1


def partition_count(handle: Any, topic: str, timeout: float) -> int:
    """Refreshes librdkafka's metadata, which must include a partition to write to. Returns 0 after a failure."""
    try:
        return len(handle.list_topics(topic, timeout).topics[topic].partitions)
    except KafkaException:
        return 0


class Outgoing(NamedTuple):
    """A record for the router."""

    topic: str
    value: bytes | None
    key: bytes | None
    partition: int | None  # If it is given, the record is not resent elsewhere.
    timestamp: int
    headers: list[tuple[str, bytes | None]] | None
    deadline: float

    def size(self) -> int:
        size = _RECORD_OVERHEAD_BYTES + len(self.value or b"") + len(self.key or b"")
        return size + sum(len(name) + len(value or b"") for name, value in self.headers) if self.headers else size


@dataclasses.dataclass
class _Lane:
    """A librdkafka handle, and the records of one partition that it is writing."""

    handle: Any
    partition_counts: dict[str, int] = dataclasses.field(default_factory=dict)
    place: tuple[str, int] | None = None
    sent: list[Outgoing] = dataclasses.field(default_factory=list)
    rejected: list[Outgoing] = dataclasses.field(default_factory=list)


class Router:
    """Writes records from its own thread, and resends those that a sealed partition rejects.

    A topic's layout changes only while none of its records is in flight, so no record overtakes another of its key.

    After any rejected batch, librdkafka bumps its producer epoch, and the node no longer recognizes the retry of a
    batch whose response was lost. So each librdkafka handle has only one partition and one batch in flight.
    """

    def __init__(
        self, layouts: Layouts, settings: Mapping[str, Any], on_failure: Callable[[Error], None], timeout: float
    ) -> None:
        """`settings` are librdkafka's, with an `on_delivery` callback that gets each record's final outcome."""
        self._layouts, self._on_failure, self._timeout = layouts, on_failure, timeout
        self._settings = declaring_ranges({**settings, "max.in.flight": 1, "max.in.flight.requests.per.connection": 1})
        self._has_acks = not any(
            name.endswith("acks") and str(value) == "0"
            for name, value in (*settings.items(), *settings.get("default.topic.config", {}).items())
        )
        self._bytes_max = int(settings["queue.buffering.max.kbytes"]) * 1024
        self._stopped = threading.Event()
        # These belong to the thread.
        self._lanes: list[_Lane] = []
        self._waiting: dict[tuple[str, int], collections.deque[Outgoing]] = collections.defaultdict(collections.deque)
        self._stale: set[str] = set()
        self._refresh_at = 0.0
        # The lock guards these.
        self._lock = threading.Lock()
        self._incoming: list[Outgoing] = []
        self._count = self._bytes = 0  # Of the records that are neither written nor failed.
        self._thread: threading.Thread | None = None

    def try_send(self, record: Outgoing) -> bool:
        """Queues a record for a topic in `Layouts.ranged`. Returns False if the queue is full."""
        if not self._has_acks:
            raise UsageError(f"{record.topic!r} has partitioning=range; with acks=0, a split would lose records")
        with self._lock:
            if self._bytes > self._bytes_max:
                return False
            if self._thread is None:
                thread = threading.Thread(target=self._run, name="dlog-router", daemon=True)
                thread.start()
                self._thread = thread
            self._incoming.append(record)
            self._count += 1
            self._bytes += record.size()
        return True

    def flush(self, timeout: float) -> int:
        """Waits up to `timeout` seconds until every record is written or has failed. Returns how many remain."""
        if thread := self._thread:
            thread.join(timeout)
        return self._count

    def close(self) -> None:
        """Fails the remaining records."""
        self._stopped.set()
        if thread := self._thread:
            thread.join()
        self._lanes.clear()

    def forget(self) -> None:
        """Drops the layouts and librdkafka's metadata, unless records still need them."""
        self._layouts.plain.clear()
        if self._count == 0:
            self._layouts.ranged.clear()
            self._lanes.clear()

    def _run(self) -> None:
        """Ends when no record remains, so that an idle producer has no thread."""
        try:
            while not self._stopped.is_set():
                with self._lock:
                    if self._count == 0:
                        self._thread = None
                        return
                    incoming, self._incoming = self._incoming, []
                self._route(incoming)
                self._stale.update(filter(self._layouts.has_changed_kind, {record.topic for record in incoming}))
                self._reroute_stale_topics()
                self._start_lanes()
                self._finish_lanes()
            self._abandon("the producer was closed")
        except Exception as error:  # Otherwise nobody would learn that the records are stuck.
            self._abandon(str(error))

    def _abandon(self, reason: str) -> None:
        self._lanes.clear()
        self._waiting.clear()
        self._stale.clear()
        with self._lock:
            if self._count > 0:
                self._on_failure(OutcomeUnknownError(f"{self._count} records may not be written: {reason}"))
            self._incoming, self._count, self._bytes, self._thread = [], 0, 0, None

    def _route(self, records: Iterable[Outgoing]) -> None:
        for record in records:
            self._waiting[record.topic, self._layouts.route(record)].append(record)

    def _reroute_stale_topics(self) -> None:
        topics = self._stale - {lane.place[0] for lane in self._lanes if lane.place}
        if not topics or time.monotonic() < self._refresh_at:
            return
        self._stale -= topics
        for topic in topics:
            self._layouts.refresh(topic)
        queues = [self._waiting.pop(place) for place in list(self._waiting) if place[0] in topics]
        for queue in queues:
            self._route(queue)
        self._refresh_at = time.monotonic() + WAKE_INTERVAL_S

    def _start_lanes(self) -> None:
        busy = {lane.place for lane in self._lanes if lane.place}
        ready = [place for place in self._waiting if place not in busy and place[0] not in self._stale]
        ready = ready[: _LANES_MAX - len(busy)]
        while len(self._lanes) < len(busy) + len(ready):
            self._lanes.append(_Lane(confluent_kafka.Producer(self._settings)))
        for lane, place in zip([lane for lane in self._lanes if not lane.place], ready, strict=False):
            lane.place, queue = place, self._waiting.pop(place)
            self._fill(lane, *place, queue)
            if queue:
                self._waiting[place] = queue

    def _fill(self, lane: _Lane, topic: str, partition: int, queue: collections.deque[Outgoing]) -> None:
        now = time.monotonic()
        if lane.partition_counts.get(topic, 0) <= partition and now <= queue[-1].deadline:
            lane.partition_counts[topic] = partition_count(lane.handle, topic, self._timeout / 4)
        is_known = partition < lane.partition_counts.get(topic, 0)
        while queue:
            record = queue[0]
            if now > record.deadline:
                self._on_failure(UnavailableError(f"cannot write to {topic!r} in time; see `dlog topic describe`"))
            elif not is_known and record.partition is None:
                self._stale.add(topic)
                return
            elif not self._produce(lane, partition, record):
                return
            lane.sent.append(queue.popleft())

    def _produce(self, lane: _Lane, partition: int, record: Outgoing) -> bool:
        """Returns False if the lane is full."""
        topic, value, key, _, timestamp, headers, _ = record
        report = functools.partial(self._on_delivery, lane.rejected, record)
        try:
            lane.handle.produce(topic, value, key, partition, on_delivery=report, timestamp=timestamp, headers=headers)
        except BufferError:
            if len(lane.handle) > 0:
                return False
            self._on_failure(UsageError("the record is larger than queue.buffering.max.kbytes"))
        except KafkaException as error:
            self._on_failure(translate(error.args[0], f"write to {topic!r}"))
        except (TypeError, ValueError, OverflowError) as error:
            self._on_failure(UsageError(f"cannot write to {topic!r}: {error}"))
        return True

    def _on_delivery(self, rejected: list[Outgoing], record: Outgoing, error: KafkaError | None, message: Any) -> None:
        if error is not None and error.code() == KafkaError.INVALID_PARTITIONS and record.partition is None:
            rejected.append(record)
        else:
            self._settings["on_delivery"](error, message)

    def _finish_lanes(self) -> None:
        if not any(lane.place for lane in self._lanes):
            self._stopped.wait(_POLL_INTERVAL_S)
        for lane in self._lanes:
            if lane.place is None or lane.handle.flush(_POLL_INTERVAL_S):
                continue
            if lane.rejected:
                self._waiting[lane.place].extendleft(reversed(lane.rejected))
                self._stale.add(lane.place[0])
            size = sum(map(Outgoing.size, lane.sent)) - sum(map(Outgoing.size, lane.rejected))
            with self._lock:
                self._count -= len(lane.sent) - len(lane.rejected)
                self._bytes -= size
            lane.place, lane.sent, lane.rejected = None, [], []
