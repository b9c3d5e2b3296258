"""Producers: batched, transactional, and one acknowledged record at a time."""

import collections
import contextlib
import math
import time
import warnings
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple, Self

import confluent_kafka
from confluent_kafka import KafkaError, KafkaException

from . import errors
from ._config import Config
from ._consumer import Consumer, Record, next_offsets
from ._encoding import Key, Value, encode_value, key_bytes, to_milliseconds
from ._kafka import translate, translating
from ._resource import WAKE_INTERVAL_S, Poolable, Resource
from ._router import Layouts, LookUp, Outgoing, Router, declaring_ranges, partition_count

Headers = Mapping[str, str | bytes | None] | Sequence[tuple[str, str | bytes | None]]

# librdkafka looks for expired records only once a second.
_EXPIRY_MARGIN_S = 2
# The router does not wake a sender when its queue has space again.
_FULL_QUEUE_PAUSE_S = 0.01


class Position(NamedTuple):
    """The place of a record in the log."""

    topic: str
    partition: int
    offset: int


def encode_headers(headers: Headers | None) -> list[tuple[str, bytes | None]]:
    pairs = headers.items() if isinstance(headers, Mapping) else headers or ()
    return [(name, encode_value(value)) for name, value in pairs]


class _Reports:
    """Collects librdkafka's callbacks. It is separate from the producer to avoid a reference cycle."""

    def __init__(self) -> None:
        self.failure: errors.Error | None = None
        self.failure_count = 0
        self.has_failed = False
        self.delivered: Any = None
        self.connection_errors: collections.deque[KafkaError] = collections.deque(maxlen=16)

    def on_delivery(self, error: KafkaError | None, record: Record) -> None:
        if error is None:
            self.delivered = record
            return
        self.has_failed |= error.code() != KafkaError._PURGE_QUEUE
        failure = translate(error, f"write to {record.topic()!r}", writes=True)
        if error.code() == KafkaError.INVALID_PARTITIONS:
            message = (
                f"partition {record.partition()} of {record.topic()!r} was split or merged; write the records again"
            )
            failure = errors.ConflictError(message, error.name())
        self.on_failure(failure)

    def on_failure(self, failure: errors.Error) -> None:
        self.failure_count += 1
        # Records that librdkafka purges are a consequence of another failure, which is the one to report.
        if self.failure is None or str(self.failure.code).startswith("_PURGE"):
            self.failure = failure

    def take_failure(self) -> errors.Error | None:
        failure, count = self.failure, self.failure_count
        self.failure, self.failure_count = None, 0
        if failure and count > 1:
            failure.add_note(f"{count} records failed in total.")
        return failure


class Producer(Poolable):
    """Writes records in batches, in order and without duplicates. Use it from one thread at a time."""

    _handle: Any = None

    def __init__(
        self, parent: Resource, config: Config, settings: Mapping[str, Any], look_up: LookUp | None = None
    ) -> None:
        """Without `look_up`, it treats every topic as one without partitioning=range."""
        super().__init__(parent)
        self._look_up = look_up or (lambda topic, timeout: None)
        self._timeout = config.timeout
        defaults = {
            "enable.idempotence": True,
            "partitioner": "murmur2_random",
            "message.timeout.ms": int(config.timeout * 1000),
            "topic.metadata.propagation.max.ms": int(min(config.timeout / 4, 5) * 1000),
            "topic.metadata.refresh.interval.ms": 10_000,
            "queue.buffering.max.kbytes": 64 * 1024,
            "delivery.report.only.error": True,
        }
        self._settings = {**config.kafka(defaults), **settings}
        milliseconds = float(self._settings.get("delivery.timeout.ms", self._settings["message.timeout.ms"]))
        self._delivery_timeout = milliseconds / 1000 or math.inf
        self._open()

    def _open(self) -> None:
        self._reports = _Reports()
        callbacks = {"on_delivery": self._reports.on_delivery, "error_cb": self._reports.connection_errors.append}
        settings = {**self._settings, **callbacks}
        with translating("create a producer"):
            self._handle = confluent_kafka.Producer(settings)
        self._layouts = Layouts(self._look_up, self._timeout)
        self._router = Router(self._layouts, settings, self._reports.on_failure, self._timeout)
        self._plain = self._layouts.plain

    @property
    def kafka(self) -> confluent_kafka.Producer:
        """The underlying producer. Do not use it for topics with partitioning=range."""
        handle: confluent_kafka.Producer = self._handle
        self._check()
        return handle

    # Keyword-only parameters would be clearer, but CPython does not specialize calls to such functions.
    def send(
        self,
        topic: str,
        value: Value,
        key: Key | bytes | None = None,
        headers: Headers | None = None,
        partition: int | None = None,
        timestamp: datetime | None = None,
    ) -> None:
        """Queues a record, and blocks only while the queue is full. `flush` and `close` report delivery errors."""
        if headers is None and partition is None and timestamp is None and not self._closed:
            try:
                if topic in self._plain:
                    self._handle.produce(topic, value, key)
                    return
            except TypeError, ValueError, BufferError, KafkaException:
                pass  # Nothing was queued. The general path encodes, waits or reports.
        while not self.try_send(topic, value, key, headers, partition, timestamp):
            self.kafka.poll(_FULL_QUEUE_PAUSE_S)

    def try_send(
        self,
        topic: str,
        value: Value,
        key: Key | bytes | None = None,
        headers: Headers | None = None,
        partition: int | None = None,
        timestamp: datetime | None = None,
    ) -> bool:
        """Like `send`, but returns False if the queue is full."""
        handle: Any = self.kafka
        try:
            value, key = encode_value(value), None if key is None else key_bytes(key)
            milliseconds = 0 if timestamp is None else to_milliseconds(timestamp)
            pairs = encode_headers(headers) if headers else None
            if not self._layouts.knows(topic):
                self._learn(topic)
            if topic in self._layouts.ranged:
                deadline = time.monotonic() + self._delivery_timeout
                return self._send_ranged(Outgoing(topic, value, key, partition, milliseconds, pairs, deadline))
            number = -1 if partition is None else partition
            handle.produce(topic, value, key, number, timestamp=milliseconds, headers=pairs)
            return True
        except BufferError:
            if len(handle) == 0:
                raise errors.UsageError("the record is larger than queue.buffering.max.kbytes") from None
            # Acknowledged records occupy the queue until their reports are served.
            queued = len(handle)
            with translating(f"write to {topic!r}"):
                handle.poll(0)
            return len(handle) < queued and self.try_send(topic, value, key, headers, partition, timestamp)
        except TypeError, ValueError, OverflowError, KafkaException:
            with translating(f"write to {topic!r}"):
                handle.poll(0)
            # An earlier failure explains why a transactional producer rejects further records.
            if isinstance(self, TransactionalProducer) and self._reports.failure:
                raise self._reports.failure from None
            with translating(f"write to {topic!r}"):
                raise

    def _has_ranges(self, topic: str) -> bool:
        self._check()
        if not self._layouts.knows(topic):
            self._learn(topic)
        return self._layouts.ranged.get(topic) is not None

    def _learn(self, topic: str) -> None:
        """Looks up whether the topic has ranges. It blocks."""
        self._layouts.learn(topic)

    def _send_ranged(self, record: Outgoing) -> bool:
        return self._router.try_send(record)

    def flush(self) -> None:
        """Waits until all queued records are acknowledged. Raises the first delivery error since the last flush."""
        self._flush(self.kafka)

    def _flush(self, handle: confluent_kafka.Producer) -> None:
        self._await_delivery(handle)
        self._raise_failure()

    def _await_delivery(self, handle: confluent_kafka.Producer) -> None:
        deadline = time.monotonic() + self._timeout + _EXPIRY_MARGIN_S
        with translating("write records", writes=True):
            while pending := handle.flush(WAKE_INTERVAL_S) + self._router.flush(WAKE_INTERVAL_S):
                if time.monotonic() > deadline:
                    raise errors.OutcomeUnknownError(f"{pending} records were not acknowledged and may be written")

    def _raise_failure(self) -> None:
        if failure := self._reports.take_failure():
            self._router.forget()  # A topic may have been created again.
            raise failure

    def _release(self) -> None:
        handle, self._handle = self._handle, None
        if handle is not None:
            with contextlib.closing(self._router):
                self._flush(handle)

    def _discard(self) -> None:
        if self._handle is not None:
            self._handle = None
            self._router.close()

    def _pending_count(self) -> int:
        return len(self._handle) + self._router.flush(0)

    def __del__(self) -> None:
        if self._handle is not None and not self._closed and type(self) is Producer and self._pending_count():
            warnings.warn("a dlog.Producer was not closed; records may be lost", RuntimeWarning, stacklevel=1)


class Writer(Producer):
    """Has one record in flight, because the node rejects the whole batch of a conditional or invalid record."""

    def __init__(
        self, parent: Resource, config: Config, settings: Mapping[str, Any], look_up: LookUp | None = None
    ) -> None:
        super().__init__(parent, config, {**settings, "linger.ms": 0, "delivery.report.only.error": False}, look_up)

    def wait_until_connected(self, address: str) -> str:
        """Returns the cluster ID. Fails as soon as the cause is known, whereas librdkafka would retry forever."""
        deadline = time.monotonic() + self._timeout
        seen = self._reports.connection_errors
        while time.monotonic() < deadline and all(error.code() != KafkaError._ALL_BROKERS_DOWN for error in seen):
            with contextlib.suppress(KafkaException):
                if cluster_id := self.kafka.cluster_id(WAKE_INTERVAL_S):
                    return str(cluster_id)
            with translating(f"connect to {address}"):
                self.kafka.poll(0)
            for error in seen:
                failure = translate(error, f"connect to {address}")
                if isinstance(failure, errors.AuthenticationError | errors.TlsError):
                    raise failure
        reason = seen[0].str() if seen else f"no response within {self._timeout:g} s"
        raise errors.UnavailableError(
            f"cannot connect to {address}: {reason}. "
            "Check that the node is running, and whether it requires TLS or a password."
        )

    def _refresh(self, topic: str) -> None:
        """A topic may have been recreated with another partition count, and a table ignores misplaced records."""
        self._layouts.ranged.pop(topic, None)
        deadline = time.monotonic() + self._timeout
        while True:
            try:
                with translating(f"write to {topic!r}"):
                    self.kafka.list_topics(topic, self._timeout / 4)
                return
            except errors.UnavailableError:
                if time.monotonic() > deadline:
                    raise
                time.sleep(WAKE_INTERVAL_S)

    def write(self, topic: str, value: Value, key: Key | bytes | None, **options: Any) -> Position:
        if key is not None:
            key = key_bytes(key)
            self._refresh(topic)
        try:
            self.send(topic, value, key, **options)
            self.flush()
        except BaseException as error:
            # The record may still be in flight, and its report must not reach the next borrower.
            if not (isinstance(error, errors.RequestError) and error.code == "INVALID_RECORD"):
                self.close()
            raise
        record, self._reports.delivered = self._reports.delivered, None
        return Position(topic, record.partition(), record.offset())

    def _release(self) -> None:
        self._discard()


class _FencedCommitError(errors.FencedError, errors.OutcomeUnknownError):
    """The producer was fenced before its commit was acknowledged."""


class TransactionalProducer(Producer):
    """Writes records and consumer offsets atomically. It fences earlier producers with the same ID."""

    def __init__(
        self,
        parent: Resource,
        config: Config,
        transactional_id: str,
        settings: Mapping[str, Any],
        look_up: LookUp | None = None,
    ) -> None:
        own = {"transactional.id": transactional_id, "transaction.timeout.ms": int(max(60, config.timeout) * 1000)}
        super().__init__(parent, config, declaring_ranges({**config.kafka({}), **own, **settings}), look_up)

    def _open(self) -> None:
        super()._open()
        with translating(f"initialize the transactional ID {self._settings['transactional.id']!r}"):
            self.kafka.init_transactions(self._timeout)

    def _learn(self, topic: str) -> None:
        super()._learn(topic)
        if ranges := self._layouts.ranged.get(topic):
            deadline = time.monotonic() + self._timeout / 4
            while partition_count(self.kafka, topic, self._timeout / 4) < ranges.opened and time.monotonic() < deadline:
                time.sleep(WAKE_INTERVAL_S)

    def _send_ranged(self, record: Outgoing) -> bool:
        """A rejected record aborts the transaction, so it is never resent."""
        topic, value, key, _, timestamp, headers, _ = record
        self._handle.produce(topic, value, key, self._layouts.route(record), timestamp=timestamp, headers=headers)
        return True

    @contextlib.contextmanager
    def transaction(self) -> Iterator[Self]:
        """Commits at the end of the block, or aborts on an exception.

        The producer is closed after a FencedError, an OutcomeUnknownError or a failed abort.
        """
        with translating("begin a transaction"):
            self.kafka.begin_transaction()
        for topic in list(filter(self._layouts.is_expired, self._layouts.ranged)):
            del self._layouts.ranged[topic]
        try:
            yield self
            self.flush()
        except BaseException:
            self._abort()
            raise
        try:
            with translating("commit the transaction", writes=True):
                self.kafka.commit_transaction(self._timeout)
        except errors.RequestError:
            self._abort()
            raise
        except (errors.FencedError, errors.AuthenticationError, errors.PermissionDeniedError) as error:
            self.close()
            # librdkafka repeats a commit whose response was lost, and does not report that it has done so.
            kind = _FencedCommitError if isinstance(error, errors.FencedError) else errors.OutcomeUnknownError
            raise kind(f"{error}; an earlier attempt of the commit may have taken effect", error.code) from error
        except BaseException:
            self.close()
            raise

    def flush(self) -> None:
        """Waits until the transaction's records are acknowledged. They stay invisible until the commit."""
        try:
            super().flush()
        except errors.OutcomeUnknownError as error:
            raise errors.UnavailableError(
                "records were not acknowledged; the transaction is not committed", error.code
            ) from error

    def send_offsets(self, consumer: Consumer, records: Iterable[Record]) -> None:
        """Marks `records`, the result of the consumer's latest poll, as processed if the transaction commits."""
        consumer._require_group()
        if offsets := next_offsets(records):
            with translating("add offsets to the transaction"):
                self.kafka.send_offsets_to_transaction(offsets, consumer.kafka.consumer_group_metadata(), self._timeout)

    def _abort(self) -> None:
        try:
            self.kafka.abort_transaction(self._timeout)
            if self._reports.has_failed:
                # librdkafka leaves a gap in the sequence numbers, which would fail the next transaction. The abort
                # has just shown that this producer still owns the ID.
                self._open()
            self._reports.take_failure()
        except KafkaException, errors.Error:
            self.close()  # The node aborts the transaction when it times out.

    def _release(self) -> None:
        self._discard()
