"""The I/O of one shard: a thread that runs its rounds, and worker threads that run its handlers."""

import contextlib
import ctypes
import dataclasses
import queue
import random
import threading
import time
from collections.abc import Collection
from typing import TYPE_CHECKING, Any, NamedTuple

from confluent_kafka import KafkaError, KafkaException

from .. import errors
from .._consumer import Consumer
from .._kafka import translate, translating
from .._producer import TransactionalProducer
from .._ranges import Ranges
from .._resource import Resource
from .._sql import identifier
from ._actor import Behavior
from ._cell import Envelope
from ._format import logger, parse
from ._shard import Commit, FailureHistory, Job, Progress, Settings, Shard, blame, encode_progress, open_record
from ._topics import (
    RECORD_BYTES_MAX,
    UNTRUSTED,
    check_columns,
    check_recipient,
    check_settings,
    describe,
    identify,
    may_write,
)

if TYPE_CHECKING:
    from .._client import Client

# A round waits this long for its handlers. Slower ones commit in a later round.
_ROUND_S = 0.01
# An idle shard wakes at this interval to notice that it must stop.
_IDLE_S = 0.25
_PLACED = "NOT starts_with(coalesce(_error, ''), 'the key belongs in partition ')"
_PRODUCER = {
    "linger.ms": 0,
    "allow.auto.create.topics": False,
    "topic.metadata.propagation.max.ms": 1000,
    "delivery.report.only.error": False,
    "message.max.bytes": RECORD_BYTES_MAX,
    "batch.size": 256 << 10,
}
_CONSUMER = {"enable.partition.eof": True, "queued.max.messages.kbytes": 4096, "queued.min.messages": 2000}

# While a handler may be ending the process, the affected shards take turns, so that only its attempts are counted.
_crash_loop_turn = threading.Lock()


def now_ms() -> int:
    return time.time_ns() // 1_000_000


class HandlerTimeout(BaseException):
    """Interrupts a handler that has timed out, when it next runs Python code."""


class _ShardError(errors.Error):
    """The shard cannot run until an operator repairs something."""


class _SplitError(errors.Error):
    """A transaction has failed because a split or merge has sealed one of its partitions."""


class _RejectionError(errors.Error):
    """The broker has rejected a transaction, which is therefore not committed."""

    def __init__(self, commit: Commit, cause: errors.Error, topics: Collection[str], is_whole_topic: bool) -> None:
        super().__init__(str(cause), cause.code)
        self.commit, self.topics, self.is_whole_topic = commit, topics, is_whole_topic


class _Layout(NamedTuple):
    """The partitions of an output's topic. A split fails one transaction, and the restarted shard reloads them."""

    partitions: int
    ranges: Ranges | None

    def route(self, key: bytes | None, wanted: int) -> int:
        """With a negative result, librdkafka chooses the partition."""
        if self.ranges:
            return self.ranges.route(key)
        return wanted if wanted < 0 else wanted % self.partitions


class Workers:
    """Runs a machine's jobs. One thread runs them back to back, and more are woken only if that takes long."""

    def __init__(self, shard: Shard, behavior: Behavior, concurrency: int, owner: Resource) -> None:
        self.lock = threading.Lock()  # It guards the machine and the members of this class.
        self._shard = shard
        self._behavior = behavior
        self._concurrency = concurrency
        self._owner = owner
        self._wake: queue.SimpleQueue[bool] = queue.SimpleQueue()
        self._drained: queue.SimpleQueue[None] = queue.SimpleQueue()
        self._threads: dict[Job, int] = {}
        self._idle = self.busy = 0
        self._is_stopped = False
        self._failure: Exception | None = None

    def run(self) -> None:
        """Returns when no job is left to start, or after the time of a round."""
        with self.lock:
            if self._failure:
                raise self._failure
            if not self._shard.has_work():
                return
            while not self._drained.empty():
                self._drained.get()
            for _ in range(min(max(1, self.busy), self._concurrency - self.busy)):
                if self._idle:
                    self._idle -= 1
                else:
                    threading.Thread(target=self._work, name="dlog-actor", daemon=True).start()
                self.busy += 1
                self._wake.put(True)
        self.wait(_ROUND_S)

    def wait(self, timeout: float) -> None:
        with contextlib.suppress(queue.Empty):
            self._drained.get(timeout=timeout)

    def _work(self) -> None:
        try:
            while self._wake.get() and self._drain():
                pass
        except HandlerTimeout:
            pass
        except Exception as error:
            self._failure = error

    def _drain(self) -> bool:
        """Returns False if the thread must end."""
        job = outcome = None
        while True:
            with self.lock:
                if job and self._threads.pop(job, None) is None:
                    return False
                # A handler that uses the application's client fails once that is closed, through no fault of its own.
                if self._is_stopped or self._owner._closed:
                    return False
                now = now_ms()
                if job and outcome:
                    self._shard.finish(now, job, outcome)
                if (job := self._shard.next_job(now)) is None:
                    self.busy -= 1
                    self._idle += 1
                    self._drained.put(None)
                    return True
                self._threads[job] = threading.get_ident()
            outcome = self._behavior.run(job.context, job.state, job.text, job.restart)

    def interrupt(self, job: Job) -> None:
        """Gives up the job's thread. The caller holds the lock. Python cannot interrupt a call that blocks in C."""
        if (thread := self._threads.pop(job, None)) is not None:
            self.busy -= 1
            ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(HandlerTimeout))

    def _expire(self, job: Job) -> None:
        with self.lock:
            self.interrupt(job)

    def stop(self) -> None:
        """Running handlers continue until their deadlines, without effect."""
        with self.lock:
            if self._is_stopped:
                return
            self._is_stopped = True
            for _ in range(self._idle):
                self._wake.put(False)
            for job in self._threads:
                timer = threading.Timer((job.deadline - now_ms()) / 1000, self._expire, [job])
                timer.daemon = True
                with contextlib.suppress(RuntimeError):  # Python 3.12 starts no threads at exit.
                    timer.start()


class Runner:
    """Runs one shard until it is stopped, and starts it again after each failure."""

    def __init__(
        self, client: Client, settings: Settings, behavior: Behavior, concurrency: int, owner: Resource
    ) -> None:
        """`client` is the host's own, and `owner` is the application's."""
        self.next_offset: int | None = None
        self.mailbox_id: str | None = None
        self.must_restart = False
        self.stopping = threading.Event()
        self.is_lost = False
        self.failure: errors.Error | None = None  # It ends the host.
        self._client = client
        self._settings = settings
        self._behavior = behavior
        self._concurrency = concurrency
        self._owner = owner
        self._state, self._shards = f"{settings.type}_state", f"{settings.type}_shards"
        self._history = FailureHistory()
        self._rejection: _RejectionError | None = None
        self._has_started = self._has_turn = self._is_row_suspect = False
        self._version = -1
        self._totals = (0, 0)
        self._failures = 0
        self._layouts: dict[tuple[str, bool], _Layout] = {}
        self.thread = threading.Thread(target=self._run, name=f"dlog-shard-{settings.shard}", daemon=True)
        self.thread.start()

    def _run(self) -> None:
        name = f"{self._settings.type}/{self._settings.shard}"
        while not self.stopping.is_set():
            try:
                with Resource(self._client) as connections:
                    self._activate(connections)
                continue
            except _RejectionError as rejection:
                logger.warning("shard %s restarts after a conflict or a rejected record: %s", name, rejection)
                self._rejection, delay = rejection, 0.01
            except _SplitError:
                logger.info("shard %s restarts after a split or merge of a topic that it writes to", name)
                self._failures, delay = 0, 0.1
            except errors.FencedError:
                # The group has probably moved the shard. The delay lets this host find out before it fences back.
                logger.warning("another host has taken shard %s", name)
                delay = 2
            except Exception as error:
                if self._client._closed:
                    return
                is_expected = isinstance(error, errors.Error)
                logger.error("shard %s has failed and will restart: %s", name, error, exc_info=not is_expected)
                delay = 2 if isinstance(error, _ShardError) else 0.1
            self._failures += 1
            self.stopping.wait(min(delay * 2 ** min(self._failures - 1, 10), 10) * random.uniform(0.5, 1))

    def _activate(self, connections: Resource) -> None:
        """Fences the earlier host before it reads anything, so that no commit can follow the read."""
        settings, config = self._settings, self._client._config
        self.must_restart, self._layouts = False, {}
        try:
            producer = TransactionalProducer(connections, config, f"{settings.type}.shard.{settings.shard}", _PRODUCER)
        except errors.PermissionDeniedError as error:
            if not self._has_started:  # A host that retried would keep the shard from the hosts that can run it.
                self.failure = errors.PermissionDeniedError(f"{error}; a host needs write on {settings.type}.shard.*")
            raise
        progress = self._read_progress()
        stored = dataclasses.replace(progress)
        try:
            self._review_rejection()
            end = self._check_mailbox(progress)
            self._check_definitions(is_start=True)
        except _ShardError as error:
            progress.host, progress.status, progress.error = settings.host, "failed", str(error)
            if progress != stored:  # A write could conflict with the operator's repair.
                self._write(producer, Commit({}, [], set(), progress.next_offset, encode_progress(progress)))
            raise
        progress.starts += not self._has_started and progress.status == "running"
        shard = Shard(settings, progress, self._history, end)
        consumer = Consumer(connections, config, None, _CONSUMER)
        consumer._assign(settings.type, {settings.shard: progress.next_offset})
        workers = Workers(shard, self._behavior, self._concurrency, self._owner)
        try:
            self._commit(producer, shard, workers)
            self._has_started = True
            while not (self.stopping.is_set() or self.must_restart):
                self._round(producer, consumer, shard, workers)
            workers.stop()
            if self.stopping.is_set() and not self.is_lost:
                shard.release()
                self._commit(producer, shard, workers)
        finally:
            workers.stop()
            self._end_turn()

    def _read_rows(self, table: str, keys: list[str]) -> dict[str, tuple[int, str, str | None]]:
        condition, argument = ("= $1", keys[0]) if len(keys) == 1 else ("IN (SELECT unnest($1::VARCHAR[]))", keys)
        query = f"SELECT _key, _offset, dlog_row(_dlog_table, _rest), _error FROM {identifier(table)} AS _dlog_table"
        rows = self._client._look_up(f"{query} WHERE _key {condition} AND {_PLACED}", argument)
        return {key: (offset, text, error) for key, offset, text, error in rows}

    def _read_progress(self) -> Progress:
        key = str(self._settings.shard)
        self._version, text, error = self._read_rows(self._shards, [key]).get(key, (-1, "{}", None))
        if error:
            raise _ShardError(f"row {key} of {self._shards!r} is invalid: {error}")
        members = parse(text)
        names = [field.name for field in dataclasses.fields(Progress)]
        return Progress(**{name: members[name] for name in names if members.get(name) is not None})

    def _may_be_conflict(self, rejection: _RejectionError) -> bool:
        """The broker uses one error code for a failed condition and for a rule, so the table has to tell."""
        if self._shards in rejection.topics or self._state not in rejection.topics:
            return self._shards in rejection.topics
        admin, shard, expected = self._client.admin, self._settings.shard, rejection.commit.rows
        if admin.offsets(self._state)[shard] < admin._high_watermark(self._state, shard):
            return True  # An open transaction of another client may have written one of the keys.
        rows = self._read_rows(self._state, list(expected))
        if any(rows.get(key, (-1,))[0] != version for key, (version, _) in expected.items()):
            return True
        # Such a transaction may just have been aborted, so only a repeated rejection counts.
        self._is_row_suspect = not self._is_row_suspect
        return self._is_row_suspect

    def _review_rejection(self) -> None:
        if (rejection := self._rejection) is None:
            return
        commit, name = rejection.commit, self._settings.type
        is_conflict = rejection.code == "INVALID_RECORD" and self._may_be_conflict(rejection)
        self._rejection = None
        if is_conflict:
            return
        own = {self._state, self._shards, f"{name}.dead", f"{name}.replies"}
        is_misconfigured = rejection.is_whole_topic and not own.isdisjoint(rejection.topics)
        is_misconfigured |= rejection.code in _OUTAGES or self._shards in rejection.topics
        if is_misconfigured or not blame(
            self._history, commit, str(rejection), rejection.topics, rejection.is_whole_topic
        ):
            raise _ShardError(str(rejection))
        self._failures = 0

    def _check_mailbox(self, progress: Progress) -> int:
        """Returns the end of the mailbox."""
        name, shard, admin = self._settings.type, self._settings.shard, self._client.admin
        try:
            partitions, self.mailbox_id = identify(self._client, name)
        except errors.NotFoundError as error:
            raise _ShardError(str(error)) from error
        if partitions != self._settings.shards:
            raise _ShardError(f"the mailbox {name!r} now has {partitions} partitions, so keys map to other shards")
        first, end = admin.offsets(name, "beginning")[shard], admin._high_watermark(name, shard)
        if progress.mailbox_id == UNTRUSTED and progress.status == "failed" and progress.error:
            raise _ShardError(progress.error)
        # In a mirror or after a restore, all three topics have other ids, but the same offsets.
        saved, current = (progress.mailbox_id or self.mailbox_id).split(), self.mailbox_id.split()
        changes = [each not in saved for each in current]
        position, advice = progress.next_offset, ""
        if self._version < 0 and end > 0 and self._has_written_rows():
            problem = f"has had a host, but its row in {self._shards!r} is missing"
            position, advice = end, f" The statement skips all messages; next_offset = {first} repeats them."
        elif not first <= position <= end:
            problem, position = f"has the offsets {first} to {end}, but the shard is at {position}", first
        elif len(saved) != len(current) or any(changes) != all(changes):
            problem = "does not match its tables: only some of the three topics were restored or created again"
            advice = f" If the mailbox is new, set next_offset = {first} instead."
        else:
            progress.mailbox_id = self.mailbox_id
            return end
        progress.mailbox_id = UNTRUSTED  # The shard must not resume merely because the mailbox has grown.
        raise _ShardError(
            f"partition {shard} of the mailbox {name!r} {problem}, so messages or their effects may be lost.{advice} "
            f"To accept that, run: UPDATE {identifier(self._shards)} SET next_offset = {position}, mailbox_id = NULL "
            f"WHERE shard = {shard}"
        )

    def _has_written_rows(self) -> bool:
        """Rows that SQL has inserted before the first host need no actor_version."""
        source = f"{identifier(self._state)} WHERE _partition = {self._settings.shard} AND actor_version IS NOT NULL"
        return bool(self._client._look_up(f"SELECT 1 FROM {source} LIMIT 1"))

    def _check_definitions(self, *, is_start: bool) -> None:
        try:
            if is_start:
                check_settings(self._client, self._settings.type)
            check_columns(self._client, self._settings.type, self._behavior.columns)
        except (errors.UsageError, errors.NotFoundError) as error:
            raise _ShardError(str(error)) from error

    def _round(self, producer: TransactionalProducer, consumer: Consumer, shard: Shard, workers: Workers) -> None:
        with workers.lock:
            capacity = shard.capacity()
            timeout = 0 if shard.has_work() else min(_ROUND_S if workers.busy else _IDLE_S, _until(shard))
            if shard.has_uncommitted():
                timeout = 0
        if capacity:
            records = _poll(consumer, capacity, timeout)
        else:
            records = []
            workers.wait(timeout)
        envelopes, end = self._open(records)
        with workers.lock:
            for envelope in envelopes:
                shard.receive(envelope)
            shard.reached(end)
            for job in shard.tick(now_ms()):
                workers.interrupt(job)
        self._load(shard, workers)
        if shard.is_crash_looping and not self._has_turn:
            self._has_turn = _crash_loop_turn.acquire(timeout=_IDLE_S)
            if not self._has_turn:
                return
        workers.run()
        self._commit(producer, shard, workers)
        if self._has_turn:
            with workers.lock:
                if not (shard.is_crash_looping and (workers.busy or shard.is_attempting or shard.has_uncommitted())):
                    self._end_turn()

    def _open(self, records: list[Any]) -> tuple[list[Envelope], int]:
        """Returns the messages, and the end of the mailbox if the consumer has reached it, or else 0."""
        envelopes, end = [], 0
        for each in records:
            if (error := each.error()) is None:
                try:
                    headers = each.headers() or []
                except UnicodeError, SystemError:
                    headers = None
                parts = each.offset(), each.key(), each.value(), headers
                envelopes.append(open_record(self._settings, *parts, self._is_usable))
            elif error.code() == KafkaError._PARTITION_EOF:
                end = each.offset()
            elif error.code() != KafkaError.GROUP_AUTHORIZATION_FAILED:  # This consumer never uses its group.
                raise translate(error, "read the mailbox")
        return envelopes, end

    def _end_turn(self) -> None:
        if self._has_turn:
            self._has_turn = False
            _crash_loop_turn.release()

    def _load(self, shard: Shard, workers: Workers) -> None:
        with workers.lock:
            limit = shard.scan_limit(now_ms())
        if limit:
            source = f"{identifier(self._state)} WHERE _partition = {self._settings.shard} AND _error IS NULL"
            query = f"SELECT _key, actor_due FROM {source} AND actor_due IS NOT NULL ORDER BY 2 LIMIT {limit}"
            due = self._client._look_up(query)
        with workers.lock:
            if limit:
                shard.scanned(now_ms(), due, limit)
            keys = shard.missing()
        if keys:
            rows = self._read_rows(self._state, keys)
            with workers.lock:
                shard.load(now_ms(), keys, rows)

    def _commit(self, producer: TransactionalProducer, shard: Shard, workers: Workers) -> None:
        with workers.lock:
            commit = shard.prepare(now_ms())
            totals = shard.progress.restarts, shard.progress.dead_letters
        if commit is not None:
            if commit.owners and totals != self._totals:
                # A failure that ALTER TABLE has caused is not the message's fault.
                self._check_definitions(is_start=False)
            self._totals = totals
            offsets = self._write(producer, commit)
            with workers.lock:
                shard.committed(commit, offsets)
            self.next_offset = commit.next_offset
            if commit.owners:
                self._failures, self._is_row_suspect = 0, False

    def _layout_of(self, topic: str, is_mailbox: bool) -> _Layout:
        if (layout := self._layouts.get((topic, is_mailbox))) is None:
            if len(self._layouts) > 1000:
                self._layouts.clear()
            if is_mailbox and topic != self._settings.type:
                check_recipient(self._client, topic)
            layout = _Layout(describe(self._client, topic)[0], self._client.admin._ranges(topic))
            self._layouts[topic, is_mailbox] = layout
        return layout

    def _is_usable(self, topic: str, is_mailbox: bool) -> bool:
        with contextlib.suppress(*_UNUSABLE):
            return self._layout_of(topic, is_mailbox).partitions > 0
        return False

    def _write(self, producer: TransactionalProducer, commit: Commit) -> dict[str, int]:
        """Writes one transaction, and returns the offsets of its rows."""
        layouts = {}
        for target, is_mailbox in {(output.topic, output.is_message) for _, output in commit.outputs}:
            try:
                layouts[target] = self._layout_of(target, is_mailbox)
            except _UNUSABLE as error:
                # A host that has lost all its privileges may first fail at the output of any message.
                if not may_write(self._client, self._state):
                    raise _RejectionError(commit, error, [self._state], True) from error
                # A topic that is no mailbox may still accept the records that other handlers emit.
                raise _RejectionError(commit, error, [target], not is_mailbox) from error
        kafka: Any = producer.kafka
        reports: list[tuple[KafkaError | None, Any]] = []
        shard, topic = self._settings.shard, None

        def report(error: KafkaError | None, record: Any) -> None:
            reports.append((error, record))

        def send(topic: str, value: bytes | None, key: bytes | None, partition: int, headers: Any) -> None:
            while True:
                try:
                    kafka.produce(topic, value, key, partition, on_delivery=report, headers=headers)
                    return
                except BufferError:
                    kafka.poll(_ROUND_S)

        with translating("begin a transaction"):
            kafka.begin_transaction()
        try:
            send(self._shards, commit.progress, b"%d" % shard, 0, [("dlog-expect", b"%d" % self._version)])
            topic = self._state
            for name, (version, value) in commit.rows.items():
                send(topic, value, name.encode(), shard, [("dlog-expect", b"%d" % version)])
            for _, (topic, partition, key, value, headers, _) in commit.outputs:
                send(topic, value, key, layouts[topic].route(key, partition), headers)
            topic = None
            # The commit's own flush would wait until its timeout for records that were in flight behind a rejected one.
            deadline = time.monotonic() + self._client._config.timeout
            while kafka.flush(_IDLE_S) and not any(error for error, _ in reports):
                if time.monotonic() > deadline:
                    raise KafkaException(KafkaError(KafkaError._TIMED_OUT))
            if failure := next((error for error, _ in reports if error and error.code() in _REJECTIONS), None):
                raise KafkaException(failure)
            kafka.commit_transaction(self._client._config.timeout)
        except KafkaException as error:
            with contextlib.suppress(KafkaException):  # A fenced producer raises its error again.
                # librdkafka fails the transaction before it reports the rejected record.
                kafka.poll(0 if any(each for each, _ in reports) else _IDLE_S)
            raise self._explain(commit, error.args[0], topic, reports) from error
        offsets = {}
        for _, record in reports:
            if (topic := record.topic()) == self._state:
                offsets[record.key().decode()] = record.offset()
            elif topic == self._shards:
                self._version = record.offset()
        return offsets

    def _explain(
        self, commit: Commit, error: KafkaError, topic: str | None, reports: list[tuple[KafkaError | None, Any]]
    ) -> errors.Error:
        """Only a record's own rejection may be blamed on a message, never an outage or an unknown outcome."""
        failed = [(each, record.topic()) for each, record in reports if each and each.code() in _REJECTIONS]
        if not failed and error.code() in _REJECTIONS:
            failed = [(error, topic)]
        if not failed and any(each and each.code() == KafkaError.INVALID_PARTITIONS for each, _ in reports):
            return _SplitError(error.str())
        if not failed:
            return translate(error, "commit a round", writes=True)
        first = failed[0][0]
        topics = {name for each, name in failed if name and each.code() == first.code()}
        is_forbidden = first.code() == KafkaError.TOPIC_AUTHORIZATION_FAILED
        if is_forbidden:  # librdkafka fails the records of the permitted topics with this code too.
            written = {self._state, self._shards, *(output.topic for _, output in commit.outputs)}
            topics = {name for name in written if not may_write(self._client, name)} or topics
        cause = translate(first, f"write to {', '.join(sorted(topics)) or 'a topic'}")
        return _RejectionError(commit, cause, topics, is_forbidden and bool(topics))


# These mean a read-only topic (a mirror, or a restore in progress), a wrong clock or corruption, whatever the message.
_OUTAGES = {"POLICY_VIOLATION", "INVALID_TIMESTAMP", "INVALID_MSG"}
_UNUSABLE = (errors.RequestError, errors.PermissionDeniedError)
_REJECTIONS = {
    KafkaError.INVALID_RECORD,
    KafkaError.INVALID_MSG,
    KafkaError.INVALID_TIMESTAMP,
    KafkaError.MSG_SIZE_TOO_LARGE,
    KafkaError.RECORD_LIST_TOO_LARGE,
    KafkaError.POLICY_VIOLATION,
    KafkaError.TOPIC_EXCEPTION,
    KafkaError.TOPIC_AUTHORIZATION_FAILED,
}


def _until(shard: Shard) -> float:
    return max(0, shard.wake_at() - now_ms()) / 1000


def _poll(consumer: Consumer, limit: int, timeout: float) -> list[Any]:
    kafka = consumer.kafka
    with translating("read the mailbox"):
        # With a timeout, consume() would wait for a full batch.
        if (first := kafka.poll(timeout)) is None:
            return []
        return [first, *kafka.consume(limit - 1, 0)] if limit > 1 else [first]
