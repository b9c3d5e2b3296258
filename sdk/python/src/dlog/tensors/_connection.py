"""The connections that the datasets of one client share, and how another process gets its own."""

import dataclasses
import os
import re
import threading
import time
import weakref
from collections.abc import Sequence
from typing import Any

from confluent_kafka import KafkaError, TopicPartition

from .._client import Client
from .._config import Config
from .._consumer import Consumer, Record
from .._kafka import translate, translating
from .._producer import Producer
from .._resource import WAKE_INTERVAL_S, Pool, Poolable
from .._sql import Session
from ..errors import AuthenticationError, Error, OutcomeUnknownError, UnavailableError
from ._format import PIECE_BYTES

MESSAGE_BYTES_MAX = 2 * PIECE_BYTES

_SECRET = re.compile(r"password|secret|key\.pem|passphrase")
# A restore rewinds the sequence numbers of producers. Which of these errors librdkafka reports first is a race.
_STALE_PRODUCER_CODES = ("OUT_OF_ORDER_SEQUENCE_NUMBER", "_FATAL", "_PURGE_QUEUE", "_PURGE_INFLIGHT")
_RECENT_RECORDS = 16
_IDLE_S = 2.0
# Each fetcher has threads and sockets of its own, so only the most recently read datasets keep theirs.
_FETCHER_POOLS_MAX = 16


class Uploader(Producer):
    """Writes records to partition 0, and reports their offsets."""

    def __init__(self, client: Client) -> None:
        settings = {
            "linger.ms": 0,
            "delivery.report.only.error": False,
            "allow.auto.create.topics": False,
            "message.max.bytes": MESSAGE_BYTES_MAX,
            "queue.buffering.max.kbytes": 32 * 1024,
        }
        super().__init__(client, client._config, settings)

    def upload(self, topic: str, records: Sequence[tuple[str, memoryview | None]]) -> list[int]:
        """Returns the offset of each (key, value) once all are acknowledged. A value of None is a tombstone."""
        reports: dict[bytes | None, tuple[KafkaError | None, int]] = {}

        def report(error: KafkaError | None, record: Record) -> None:
            reports[record.key()] = (error, record.offset() or 0)

        try:
            with translating(f"write to {topic!r}"):
                for key, value in records:
                    # The header lets SQL tell a piece from a tombstone without decoding its value.
                    data, headers = (None, None) if value is None else (bytes(value), {"piece": b""})
                    while not self._enqueue(topic, data, key, 0, on_delivery=report, headers=headers):
                        self.kafka.poll(WAKE_INTERVAL_S)
            self.flush()
            for error, _ in reports.values():
                if error is not None:
                    raise translate(error, f"write to {topic!r}")
        except BaseException:
            self.close()  # Records may still be in flight.
            raise
        return [reports[key.encode()][1] for key, _ in records]

    def _enqueue(self, *arguments: Any, **options: Any) -> bool:
        try:
            self.kafka.produce(*arguments, **options)
        except BufferError:
            return False
        return True

    def _release(self) -> None:
        self._handle = None


class Fetcher(Consumer, Poolable):
    """Reads records of partition 0 by offset, with bounded read-ahead.

    Chunks are usually read in about the order in which they were written. So the consumer seeks only for a distant
    offset, and keeps the last records that it has passed.
    """

    def __init__(self, client: Client, topic: str) -> None:
        settings = {
            "isolation.level": "read_uncommitted",
            "max.partition.fetch.bytes": 4 * PIECE_BYTES,
            "queued.max.messages.kbytes": 8 * 1024,
            "fetch.queue.backoff.ms": 1,
            # A seek waits for the fetch in flight.
            "fetch.wait.max.ms": 5,
        }
        super().__init__(client, client._config, None, settings)
        self._topic = topic
        self._next: int | None = None
        self._recent: dict[int, bytes | None] = {}
        self._used_at = 0.0

    def fetch(self, offsets: Sequence[int]) -> list[bytes | None]:
        """Returns the value at each offset, or None if compaction has removed the record."""
        try:
            with self._lock, translating(f"read {self._topic!r}"):
                values = {offset: self._fetch_one(offset) for offset in sorted(set(offsets))}
                self._used_at = time.monotonic()
        except BaseException:
            self.close()
            raise
        return [values[offset] for offset in offsets]

    def _fetch_one(self, offset: int) -> bytes | None:
        if offset in self._recent:
            return self._recent[offset]
        if self._next is None:
            self.kafka.assign([TopicPartition(self._topic, 0, offset)])
            self._watch_idleness()
        elif not self._next <= offset < self._next + _RECENT_RECORDS:
            self.kafka.seek(TopicPartition(self._topic, 0, offset))
        deadline = time.monotonic() + self._timeout
        while time.monotonic() < deadline:
            for record in self.poll(WAKE_INTERVAL_S, 1):
                found = record.offset() or 0
                self._next = found + 1
                self._recent[found] = record.value()
                if len(self._recent) > _RECENT_RECORDS:
                    del self._recent[next(iter(self._recent))]
                if found >= offset:
                    return self._recent.get(offset)
        raise UnavailableError(f"timed out reading offset {offset} of {self._topic!r}")

    def _watch_idleness(self) -> None:
        timer = threading.Timer(_IDLE_S, self._stop_if_idle)
        timer.daemon = True
        timer.start()

    def _stop_if_idle(self) -> None:
        """An assigned consumer would send 200 fetch requests a second forever."""
        with self._lock:
            if self._closed:
                return
            if time.monotonic() - self._used_at < _IDLE_S:
                self._watch_idleness()
            else:
                self._handle.unassign()
                self._next = None
                self._recent.clear()


class Connection:
    """A client with the pools that datasets need. It can be pickled, and reconnects in a forked child.

    A pickle has the addresses and the user, but no secret: the receiving process needs DLOG_PASSWORD.
    """

    def __init__(self, client: Client) -> None:
        self.client = client
        self.committers = Pool(client, self._open_committer)
        self._uploaders = Pool(client, lambda: Uploader(client))
        self._fetchers: dict[tuple[str, str], Pool[Fetcher]] = {}
        self._fetchers_lock = threading.Lock()
        public = {name: value for name, value in client._config.settings.items() if not _SECRET.search(name)}
        self._public_config = dataclasses.replace(client._config, settings=public)
        _by_identity[_identity(self._public_config)] = self

    @staticmethod
    def of(client: Client) -> Connection:
        if client._datasets is None:
            client._datasets = Connection(client)
        return client._datasets

    def current(self) -> Connection:
        """Returns this connection, or its replacement after a fork."""
        return _reconnect(self.client._config) if self.client._forked else self

    def upload(self, topic: str, records: Sequence[tuple[str, memoryview | None]]) -> list[int]:
        """See `Uploader.upload`. A failure is not retried: a late duplicate would let compaction remove the record."""
        try:
            with self._uploaders.borrow() as uploader:
                return uploader.upload(topic, records)
        except Error as error:
            if error.code in _STALE_PRODUCER_CODES:
                self._uploaders.clear()
                raise UnavailableError(f"cannot write to {topic!r}, which may have been restored; try again") from error
            if isinstance(error, OutcomeUnknownError):  # No version refers to these records yet.
                raise UnavailableError(f"cannot write to {topic!r}: {error}") from error
            raise

    def fetchers(self, topic: str, dataset_id: str) -> Pool[Fetcher]:
        """The id keeps the records of a dropped dataset from a new one with the same name."""
        with self._fetchers_lock:
            pools, key = self._fetchers, (topic, dataset_id)
            pool = pools.pop(key) if key in pools else Pool(self.client, lambda: Fetcher(self.client, topic))
            pools[key] = pool
            evicted = pools.pop(next(iter(pools))) if len(pools) > _FETCHER_POOLS_MAX else None
        if evicted:
            evicted.clear()
        return pool

    def _open_committer(self) -> Session:
        session = Session(self.client, self.client._config)
        # A frozen writer must not keep the lock of a dataset for longer than others wait for it.
        milliseconds = int(self.client._config.timeout * 500)
        with session.using():
            session.connection.execute(f"SET idle_in_transaction_session_timeout = {milliseconds}")
        return session

    def __reduce__(self) -> tuple[Any, ...]:
        return _reconnect, (self._public_config,)


_by_identity: weakref.WeakValueDictionary[str, Connection] = weakref.WeakValueDictionary()
# Workers unpickle a store for each task, so their connections last as long as the process.
_kept: list[Connection] = []


def _identity(config: Config) -> str:
    public = sorted((name, repr(value)) for name, value in config.settings.items() if not _SECRET.search(name))
    return repr((public, config))


def _reconnect(config: Config) -> Connection:
    connection = _by_identity.get(_identity(config))
    if connection is not None and not connection.client._closed:
        return connection
    if (user := config.settings.get("sasl.username")) and "sasl.password" not in config.settings:
        if not (password := os.environ.get("DLOG_PASSWORD")):
            raise AuthenticationError(f"a pickled dataset has no password; set DLOG_PASSWORD for {user!r} in workers")
        config = dataclasses.replace(config, settings=config.settings | {"sasl.password": password})
    connection = Connection.of(Client(config, None))
    _kept.append(connection)
    return connection
