"""A member of an actor type's consumer group, which runs the shards that the group assigns to it."""

import contextlib
import os
import socket
import threading
import time
from typing import Any, NamedTuple

from confluent_kafka import KafkaError, KafkaException, TopicPartition

from .. import errors
from .._client import Client
from .._consumer import Consumer
from .._kafka import translate, translating
from .._resource import Resource
from ._actor import Actor, Behavior
from ._format import logger
from ._runner import Runner
from ._shard import Settings
from ._topics import add_columns, create_type, identify

_POLL_S = 0.25
_OFFSET_INTERVAL_S = 1
_MAILBOX_CHECK_INTERVAL_S = 5
_FATAL = (KafkaError.INVALID_SESSION_TIMEOUT, KafkaError.INCONSISTENT_GROUP_PROTOCOL)


class Options(NamedTuple):
    """See `Client.host`."""

    partitions: int | None
    host_id: str | None
    session_timeout: float
    concurrency: int
    actors_max: int
    idle_timeout: float


class Host(Resource):
    """Runs actors until it is closed. It waits through outages, and logs failures to the logger "dlog.actors".

    Closing commits the completed work and hands the shards to the other hosts, which repeat unfinished handlers.
    """

    def __init__(self, client: Client, actor: type[Actor], name: str, options: Options) -> None:
        if options.concurrency < 1 or options.actors_max < 0 or options.idle_timeout < 0:
            raise errors.UsageError("concurrency must be at least 1; actors_max and idle_timeout cannot be negative")
        self.name = name
        self._behavior = Behavior(actor)
        self._options = options
        self._owner = client
        self._shard_count = create_type(client, name, options.partitions)
        add_columns(client, name, self._behavior.columns)
        self._runners: dict[int, Runner] = {}
        self._stopping = threading.Event()
        self._ended = threading.Event()
        self._failure: BaseException | None = None
        # The connections must outlive the shards, which commit once more while `client` is being closed.
        self._client = Client(client._config, None)
        self._client._parent = self
        try:
            self._group = self._join()
            super().__init__(client)
        except BaseException:
            self._client.close()
            raise
        threading.Thread(target=self._run, name="dlog-host", daemon=True).start()

    def __repr__(self) -> str:
        return f"<dlog.actors.Host {self.name!r} shards={self.shards}>"

    @property
    def shards(self) -> list[int]:
        """The shards that the group has assigned to this host."""
        return sorted(self._runners.copy())

    def wait(self) -> None:
        """Blocks until another thread closes the host. Raises the error that has stopped it, if there is one."""
        self._ended.wait()
        if self._failure:
            raise self._failure

    def _join(self) -> Consumer:
        session_ms = int(self._options.session_timeout * 1000)
        settings = {
            "group.protocol": "classic",
            "partition.assignment.strategy": "cooperative-sticky",
            "session.timeout.ms": session_ms,
            "heartbeat.interval.ms": min(1000, session_ms // 3),
            "auto.offset.reset": "latest",
        }
        group = Consumer(self._client, self._client._config, f"{self.name}.hosts", settings)
        with translating(f"join the group {self.name}.hosts"):
            group.kafka.subscribe([self.name], on_assign=self._assign, on_revoke=self._revoke, on_lost=self._lose)
        return group

    def _assign(self, consumer: Any, partitions: list[TopicPartition]) -> None:
        # The group only places shards. Each shard reads the mailbox from the position in its row.
        consumer.incremental_assign(partitions)
        consumer.pause(partitions)
        options, behavior = self._options, self._behavior
        for shard in (each.partition for each in partitions if not self._stopping.is_set()):
            settings = Settings(
                type=self.name,
                shard=shard,
                shards=self._shard_count,
                host=options.host_id or f"{socket.gethostname()}:{os.getpid()}",
                supervision=behavior.supervision,
                initial=behavior.initial,
                actors_max=options.actors_max,
                idle_ms=int(options.idle_timeout * 1000),
            )
            self._runners[shard] = Runner(self._client, settings, behavior, options.concurrency, self._owner)

    def _revoke(self, consumer: Any, partitions: list[TopicPartition]) -> None:
        self._stop([each.partition for each in partitions], is_lost=False)

    def _lose(self, consumer: Any, partitions: list[TopicPartition]) -> None:
        self._stop([each.partition for each in partitions], is_lost=True)

    def _stop(self, shards: list[int], is_lost: bool) -> None:
        runners = [self._runners.pop(shard) for shard in shards if shard in self._runners]
        for runner in runners:
            runner.is_lost = is_lost
            runner.stopping.set()
        # A runner that takes longer cannot do harm, because the next host fences it.
        deadline = time.monotonic() + self._client._config.timeout
        for runner in runners:
            runner.thread.join(max(0, deadline - time.monotonic()))

    def _run(self) -> None:
        try:
            self._serve()
        except BaseException as error:
            logger.error("the host of %r has stopped: %s", self.name, error)
            self._failure = error
        finally:
            self._stopping.set()
            try:
                self._stop(self.shards, is_lost=False)
                self._client.close()
            finally:
                self._ended.set()

    def _serve(self) -> None:
        published: dict[int, int | None] = {}
        publish_at = check_at = 0.0
        # A client closes its hosts one after another, but all of them stop at once.
        while not (self._stopping.is_set() or self._owner._closed):
            with translating(f"take part in the group {self.name}.hosts"):
                event = self._group.kafka.poll(_POLL_S)
            if event is not None and (error := event.error()) is not None:
                failure = translate(error, f"take part in the group {self.name}.hosts")
                if error.fatal() or error.code() in _FATAL or isinstance(failure, errors.PermissionDeniedError):
                    raise failure
                logger.warning("%s", failure)
            for runner in self._runners.values():
                if runner.failure:
                    raise runner.failure
            if (now := time.monotonic()) >= publish_at:
                publish_at = now + _OFFSET_INTERVAL_S
                published = self._publish_offsets(published)
            if now >= check_at:
                check_at = now + _MAILBOX_CHECK_INTERVAL_S
                self._check_mailbox()

    def _publish_offsets(self, published: dict[int, int | None]) -> dict[int, int | None]:
        """These offsets only serve tools that show consumer lag, so a failure does not matter."""
        offsets = {shard: runner.next_offset for shard, runner in self._runners.items()}
        if offsets != published:
            known = [
                TopicPartition(self.name, shard, offset) for shard, offset in offsets.items() if offset is not None
            ]
            with contextlib.suppress(KafkaException):
                self._group.kafka.commit(offsets=known, asynchronous=True)
        return offsets

    def _check_mailbox(self) -> None:
        """A consumer would continue at its old offset in a topic that was created again."""
        with contextlib.suppress(errors.Error):
            partitions, mailbox_id = identify(self._client, self.name)
            for runner in self._runners.values():
                if partitions != self._shard_count or runner.mailbox_id not in (None, mailbox_id):
                    runner.must_restart = True

    def _release(self) -> None:
        self._stopping.set()
        self._ended.wait()
