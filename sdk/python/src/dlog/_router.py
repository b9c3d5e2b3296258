"""Writes to topics with partitioning=range, and follows their splits and merges."""

import collections
import contextlib
import functools
import threading
import time
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException

from ._kafka import translate
from ._ranges import Ranges
from ._resource import WAKE_INTERVAL_S
from .errors import Error, UnavailableError, UsageError

# Takes a topic and a timeout in seconds, and returns None for a topic without ranges.
LookUp = Callable[[str, float], Ranges | None]

_HANDLES_MAX = 8
_RECORD_OVERHEAD_BYTES = 300
_IN_FLIGHT_SETTINGS = ("max.in.flight", "max.in.flight.requests.per.connection")


class Layouts:
    """One producer's cache of which topics have ranges."""

    def __init__(self, look_up: LookUp, timeout: float) -> None:
        self.plain: set[str] = set()
        self.ranged: dict[str, Ranges] = {}
        self._look_up, self._timeout = look_up, timeout

    def knows(self, topic: str) -> bool:
        return topic in self.plain or topic in self.ranged

    def learn(self, topic: str) -> bool:
        """Returns whether the topic has ranges. If the lookup fails it has none, and the node checks each record."""
        if not self.knows(topic):
            self.refresh(topic)
            if topic not in self.ranged:
                self.plain.add(topic)
        return topic in self.ranged

    def refresh(self, topic: str) -> None:
        with contextlib.suppress(Error, KafkaException):
            if ranges := self._look_up(topic, self._timeout / 4):
                self.ranged[topic] = ranges


class _Record(NamedTuple):
    deadline: float
    topic: str
    value: bytes | None
    key: bytes | None
    timestamp: int
    headers: list[tuple[str, bytes | None]] | None


class Router:
    """Writes records in rounds from its own thread, and resends those that a sealed partition rejects.

    A layout changes only between rounds, when nothing is in flight, so no record overtakes another of its key.

    After any rejected batch, librdkafka bumps its producer epoch, and the node no longer recognizes the retry of a
    batch whose response was lost. So each librdkafka handle has only one partition and one batch in flight.
    """

    def __init__(
        self, layouts: Layouts, settings: Mapping[str, Any], on_failure: Callable[[Error], None], timeout: float
    ) -> None:
        """`settings` are librdkafka's, with an `on_delivery` callback that gets each record's final outcome."""
        self._layouts, self._on_failure, self._timeout = layouts, on_failure, timeout
        self._settings = {**settings, **dict.fromkeys(_IN_FLIGHT_SETTINGS, 1)}
        self._has_acks = all(str(settings.get(name)) != "0" for name in ("acks", "request.required.acks"))
        # One queue is being written while the next fills.
        self._queue_bytes_max = int(settings["queue.buffering.max.kbytes"]) * 1024 // 2
        self._handles: list[Any] = []
        self._partition_counts: dict[tuple[int, str], int] = {}  # By the id of the handle, and the topic.
        self._stopped = threading.Event()
        self._lock = threading.Lock()  # Guards the remaining attributes.
        self._queue: list[_Record] = []
        self._queue_bytes = 0
        self._round_size = 0
        self._thread: threading.Thread | None = None

    def try_send(
        self,
        topic: str,
        value: bytes | None,
        key: bytes | None,
        timestamp: int,
        headers: list[tuple[str, bytes | None]] | None,
    ) -> bool:
        """Queues a record for a topic in `Layouts.ranged`. Returns False if the queue is full."""
        if not self._has_acks:
            raise UsageError(f"{topic!r} has partitioning=range; with acks=0, a split would lose records")
        size = _RECORD_OVERHEAD_BYTES + len(value or b"") + len(key or b"")
        if headers:
            size += sum(len(name) + len(content or b"") for name, content in headers)
        with self._lock:
            if self._queue_bytes > self._queue_bytes_max:
                return False
            if self._thread is None:
                thread = threading.Thread(target=self._run, name="dlog-router", daemon=True)
                thread.start()
                self._thread = thread
            self._queue.append(_Record(time.monotonic() + self._timeout, topic, value, key, timestamp, headers))
            self._queue_bytes += size
        return True

    def flush(self, timeout: float) -> int:
        """Waits up to `timeout` seconds until every record is written or has failed. Returns how many remain."""
        if thread := self._thread:
            thread.join(timeout)
        return len(self._queue) + self._round_size

    def forget(self) -> None:
        """Call it after a failure, with nothing queued. A topic may have been created again."""
        self._layouts.plain.clear()
        self._layouts.ranged.clear()
        self._partition_counts.clear()

    def close(self) -> None:
        """Abandons the queued records."""
        self._stopped.set()
        if thread := self._thread:
            thread.join()
        self._handles.clear()

    def await_partition(self, handle: Any, topic: str, partition: int) -> bool:
        """Returns False if `handle` has not learned of the partition in time. It would then fail its records."""
        deadline = time.monotonic() + self._timeout / 4
        while self._partition_counts.get((id(handle), topic), 0) <= partition:
            if time.monotonic() > deadline or self._stopped.is_set():
                return False
            with contextlib.suppress(KafkaException):
                count = len(handle.list_topics(topic, self._timeout / 4).topics[topic].partitions)
                self._partition_counts[id(handle), topic] = count
                if count > partition:
                    break
            time.sleep(WAKE_INTERVAL_S)
        return True

    def _run(self) -> None:
        """Ends when the queue is empty, so that an idle producer has no thread."""
        while True:
            with self._lock:
                self._round_size = len(self._queue)
                records, self._queue, self._queue_bytes = self._queue, [], 0
                if not records:
                    self._thread = None
                    return
            pause = 0.0
            while not self._stopped.wait(pause) and (records := self._write_round(records)):
                for topic in {record.topic for record in records}:
                    self._layouts.refresh(topic)
                pause = min(2 * pause + 0.005, WAKE_INTERVAL_S)

    def _write_round(self, records: list[_Record]) -> list[_Record]:
        """Returns the records to send again. They are certainly not written, and each key's are in order."""
        by_partition = collections.defaultdict(list)
        for record in records:
            by_partition[record.topic, self._layouts.ranged[record.topic].route(record.key)].append(record)
        places = list(by_partition)
        unwritten: list[_Record] = []
        for first in range(0, len(places), _HANDLES_MAX):
            try:
                for index, place in enumerate(places[first : first + _HANDLES_MAX]):
                    if index == len(self._handles):
                        self._handles.append(confluent_kafka.Producer(self._settings))
                    self._produce(self._handles[index], *place, by_partition[place], unwritten)
                for handle in self._handles:
                    while handle.flush(WAKE_INTERVAL_S) and not self._stopped.is_set():
                        pass
            except KafkaException as error:  # It is fatal for its handle.
                self._on_failure(translate(error.args[0], "write records", writes=True))
                self._handles.clear()
                self._partition_counts.clear()
        return unwritten

    def _produce(
        self, handle: Any, topic: str, partition: int, records: list[_Record], unwritten: list[_Record]
    ) -> None:
        now = time.monotonic()
        is_known = now <= records[-1].deadline and self.await_partition(handle, topic, partition)
        for record in records:
            if now > record.deadline:
                message = f"cannot write to {topic!r} within {self._timeout:g} s; see `dlog topic describe`"
                self._on_failure(UnavailableError(message))
            elif not is_known:
                unwritten.append(record)
            else:
                self._enqueue(handle, partition, record, functools.partial(self._on_delivery, unwritten, record))

    def _enqueue(self, handle: Any, partition: int, record: _Record, report: Callable[[Any, Any], None]) -> None:
        _, topic, value, key, timestamp, headers = record
        while not self._stopped.is_set():
            try:
                handle.produce(topic, value, key, partition, on_delivery=report, timestamp=timestamp, headers=headers)
            except BufferError:
                if len(handle) > 0:
                    handle.flush(WAKE_INTERVAL_S)
                    continue
                self._on_failure(UsageError("the record is larger than queue.buffering.max.kbytes"))
            except KafkaException as error:
                self._on_failure(translate(error.args[0], f"write to {topic!r}"))
            except (TypeError, ValueError, OverflowError) as error:
                self._on_failure(UsageError(f"cannot write to {topic!r}: {error}"))
            return

    def _on_delivery(self, unwritten: list[_Record], record: _Record, error: KafkaError | None, message: Any) -> None:
        if error is not None and error.code() == KafkaError.INVALID_PARTITIONS:
            unwritten.append(record)
        else:
            self._settings["on_delivery"](error, message)
