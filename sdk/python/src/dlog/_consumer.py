"""Consumers, with or without a consumer group."""

import collections
import concurrent.futures
import contextlib
import threading
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException, TopicPartition

from ._config import Config
from ._kafka import translate, translating
from ._ranges import Follower
from ._resource import Resource, Stream
from .errors import Error, UnavailableError, UsageError

# Wrapping each message in a class of our own would cost more CPU than consuming it.
Record = confluent_kafka.Message


def _offsets(records: Iterable[Any]) -> dict[tuple[str, int], list[int]]:
    offsets = collections.defaultdict(list)
    for record in records:
        offsets[record.topic(), record.partition()].append(record.offset())
    return offsets


def next_offsets(records: Iterable[Record]) -> list[TopicPartition]:
    return [TopicPartition(*partition, max(offsets) + 1) for partition, offsets in _offsets(records).items()]


class Consumer(Stream[Record]):
    """Reads committed records. It waits through outages, and never commits offsets by itself."""

    _handle: Any = None

    def __init__(self, parent: Resource, config: Config, group: str | None, settings: Mapping[str, Any]) -> None:
        super().__init__(parent)
        self._group = group
        self._timeout = config.timeout
        # A commit that has timed out. Any other call on the handle would block until it ends.
        self._overdue: concurrent.futures.Future[Any] | None = None
        self._failures: collections.deque[Error] = collections.deque()
        self._at_end: set[int | None] = set()
        self._followers: dict[str, Follower] = {}
        defaults = {
            # librdkafka requires a group ID even for a consumer that never joins the group.
            "group.id": group or "dlog-python",
            "enable.auto.commit": False,
            "enable.auto.offset.store": False,
            "isolation.level": "read_committed",
            "auto.offset.reset": "error",
            "fetch.queue.backoff.ms": 10,
        }
        with translating("create a consumer"):
            self._handle = confluent_kafka.Consumer({**config.kafka(defaults), **settings})

    @property
    def kafka(self) -> confluent_kafka.Consumer:
        """The underlying consumer, for example to pause or seek."""
        handle: confluent_kafka.Consumer = self._handle
        self._check()
        if self._overdue and not self._overdue.done():
            raise UnavailableError(f"an earlier commit of group {self._group!r} is still unacknowledged")
        return handle

    def _assign(self, topic: str, offsets: Mapping[int, int]) -> None:
        with translating(f"read {topic!r}"):
            self.kafka.incremental_assign([TopicPartition(topic, *start) for start in offsets.items()])

    def _subscribe(self, topics: Sequence[str]) -> None:
        with translating(f"subscribe to {topics}"):
            self.kafka.subscribe(list(topics))

    def _read(self, timeout: float, limit: int) -> list[Record]:
        if self._failures:
            raise self._failures.popleft()
        if self._overdue:
            if concurrent.futures.wait([self._overdue], timeout).not_done:
                return []
            self._overdue = None
        for topic, follower in self._followers.items():
            if ready := follower.take_ready():
                # librdkafka reports a partition that its cached metadata lacks as an error.
                with contextlib.suppress(KafkaException):
                    self._handle.list_topics(topic, 1)
                self._assign(topic, ready)
        try:
            # With a timeout, consume() would wait for a full batch.
            records: list[Record] = self._handle.consume(limit, 0) if limit > 1 else []
            if not records and (record := self._handle.poll(timeout)) is not None:
                records = [record]
        except KafkaException as error:
            raise translate(error.args[0], "read records") from error
        if any(map(Record.error, records)):
            records = self._remove_events(records)
        if self._followers:
            for (topic, partition), offsets in _offsets(records).items():
                if topic in self._followers:
                    self._followers[topic].advance(partition, offsets[-1] + 1)
        return records

    def __next__(self) -> Record:
        # A shortcut for records that have already arrived. Buffering would be faster still, but would defeat seeks.
        if not self._closed and not self._failures and not self._followers:
            with self._lock:
                record: Record | None = None if self._closed or self._overdue else self._handle.poll(0)
                if record is not None and (record.error() is None or self._remove_events([record])):
                    return record
        return super().__next__()

    def _remove_events(self, messages: list[Record]) -> list[Record]:
        """Defers errors to the next read, so that the records in the same batch are not lost."""
        records = []
        for message in messages:
            error = message.error()
            if error is None:
                records.append(message)
            elif error.code() == KafkaError._PARTITION_EOF:
                self._at_end.add(message.partition())
            elif self._group or error.code() != KafkaError.GROUP_AUTHORIZATION_FAILED:
                self._failures.append(translate(error, f"read {message.topic() or 'records'}"))
        return records

    def _request(self, call: Callable[[], Any]) -> Any:
        """Applies the timeout to a librdkafka call that has none. The call itself continues in the background."""
        future: concurrent.futures.Future[Any] = concurrent.futures.Future()

        def run() -> None:
            try:
                future.set_result(call())
            except Exception as error:
                future.set_exception(error)

        try:
            threading.Thread(target=run, name="dlog-consumer", daemon=True).start()
        except RuntimeError:  # Python 3.12 starts no threads at exit.
            run()
        try:
            return future.result(self._timeout)
        except TimeoutError:
            raise KafkaException(KafkaError(KafkaError._TIMED_OUT)) from None
        finally:
            self._overdue = None if future.done() else future

    def _require_group(self) -> None:
        if not self._group:
            raise UsageError("only a consumer group can commit offsets; pass group= to client.consumer()")

    def commit(self, records: Iterable[Record]) -> None:
        """Marks `records`, and all earlier ones in their partitions, as processed by the group."""
        self._check()
        self._require_group()
        if offsets := next_offsets(records):
            with self._lock, translating(f"commit offsets of group {self._group!r}", writes=True):
                handle = self.kafka
                for partition in self._request(lambda: handle.commit(offsets=offsets, asynchronous=False)):
                    if partition.error:
                        raise KafkaException(partition.error)

    def rewind(self, records: Iterable[Record]) -> None:
        """Delivers `records` and their successors again, for example after an aborted transaction."""
        self._check()
        with self._lock, translating("rewind the consumer"):
            assigned = {(partition.topic, partition.partition) for partition in self.kafka.assignment()}
            for partition, offsets in _offsets(records).items():
                if partition in assigned:
                    self.kafka.seek(TopicPartition(*partition, min(offsets)))

    def _release(self) -> None:
        # If the member cannot leave its group, the coordinator removes it after the session timeout.
        with self._lock, contextlib.suppress(KafkaException):
            handle, self._handle = self._handle, None
            if handle is not None:
                self._request(handle.close)
