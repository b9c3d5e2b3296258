"""Administration of topics, consumer groups and users."""

import concurrent.futures
import contextlib
import time
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any, Literal, NamedTuple

from confluent_kafka import (
    ConsumerGroupTopicPartitions,
    IsolationLevel,
    KafkaException,
    TopicCollection,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, OffsetSpec, ResourceType
from confluent_kafka.cimpl import NewPartitions, NewTopic

from ._config import Config
from ._encoding import to_milliseconds
from ._kafka import translating
from ._ranges import Ranges
from ._resource import WAKE_INTERVAL_S, Pool, Resource
from ._sql import Session, identifier, literal
from .errors import AlreadyExistsError, NotFoundError, PermissionDeniedError, RequestError, UnavailableError, UsageError

Start = Literal["beginning", "end"] | datetime
Setting = str | int | float | bool


class Partition(NamedTuple):
    """A partition and the IDs of its nodes. `leader` is None during a failover."""

    id: int
    leader: int | None
    replicas: list[int]
    in_sync: list[int]


def setting_text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


class Admin(Resource):
    """Administers the cluster. Privileges are managed in SQL: `client.execute("GRANT ...")`."""

    def __init__(self, parent: Resource, config: Config, sessions: Pool[Session]) -> None:
        super().__init__(parent)
        self._config = config
        self._sessions = sessions
        self._handle: AdminClient | None = None

    @property
    def kafka(self) -> AdminClient:
        """The underlying client, for requests that this class does not wrap."""
        self._check()
        if self._handle is None:
            self._handle = self._connect()
        return self._handle

    def _connect(self) -> AdminClient:
        with translating("create the admin client"):
            return AdminClient(self._config.kafka({"allow.auto.create.topics": False}))

    def _release(self) -> None:
        self._handle = None

    def _retry[T](self, attempt: Callable[[], T], timeout: float) -> T:
        deadline = time.monotonic() + timeout
        while True:
            try:
                return attempt()
            except UnavailableError:
                if time.monotonic() > deadline:
                    raise
            time.sleep(WAKE_INTERVAL_S)

    def _request(
        self,
        action: str,
        method: Callable[..., Any],
        argument: object,
        *,
        writes: bool = False,
        timeout: float | None = None,
        **options: Any,
    ) -> list[Any]:
        """Returns a result for each element of `argument`. Only reads are retried."""
        limit = timeout or self._config.timeout

        def attempt() -> list[Any]:
            with translating(action, writes=writes):
                futures = method(argument, request_timeout=limit, **options)
                while concurrent.futures.wait(futures.values(), 1).not_done:
                    # librdkafka keeps waiting for a dead controller until something refreshes its metadata.
                    with contextlib.suppress(KafkaException):
                        self.kafka.list_topics(timeout=1)
                return [future.result() for future in futures.values()]

        return self._retry(attempt, limit)

    def topics(self) -> list[str]:
        """Returns the sorted names of the topics that the user may describe, except internal ones."""
        with translating("list topics"):
            names = self.kafka.list_topics(timeout=self._config.timeout).topics
        return sorted(name for name in names if not name.startswith("__"))

    def create_topic(
        self,
        name: str,
        *,
        partitions: int | None = None,
        replicas: int | None = None,
        settings: Mapping[str, Setting] | None = None,
        exist_ok: bool = False,
    ) -> None:
        """Creates a topic. Omitted values take the cluster's defaults. `exist_ok` leaves an existing one unchanged."""
        config = {key: setting_text(value) for key, value in (settings or {}).items()}
        topic = NewTopic(
            name, -1 if partitions is None else partitions, -1 if replicas is None else replicas, config=config
        )
        try:
            self._request(f"create topic {name!r}", self.kafka.create_topics, [topic], writes=True)
        except AlreadyExistsError:
            if not exist_ok:
                raise

    def delete_topic(self, name: str, *, missing_ok: bool = False) -> None:
        """Deletes a topic and all its records."""
        try:
            self._request(f"delete topic {name!r}", self.kafka.delete_topics, [name], writes=True)
        except NotFoundError:
            if not missing_ok:
                raise

    def partitions(self, topic: str) -> list[Partition]:
        """Returns the topic's partitions in order."""
        (found,) = self._request(f"describe topic {topic!r}", self.kafka.describe_topics, TopicCollection([topic]))
        return sorted(
            Partition(
                each.id,
                each.leader.id if each.leader and each.leader.id >= 0 else None,
                [node.id for node in each.replicas],
                [node.id for node in each.isr],
            )
            for each in found.partitions
        )

    def add_partitions(self, topic: str, *, total: int) -> None:
        """Raises the partition count to `total`. Keys map to other partitions afterwards."""
        self._request(
            f"add partitions to {topic!r}", self.kafka.create_partitions, [NewPartitions(topic, total)], writes=True
        )

    def settings(self, topic: str) -> dict[str, str]:
        """Returns the topic's effective settings, including defaults."""
        resource = ConfigResource(ResourceType.TOPIC, topic)
        (entries,) = self._request(f"describe the settings of {topic!r}", self.kafka.describe_configs, [resource])
        return {name: entry.value for name, entry in entries.items() if entry.value is not None}

    def _ranges(self, topic: str, timeout: float | None = None) -> Ranges | None:
        """Returns None unless the topic has partitioning=range. It needs only the privilege to describe the topic."""
        # A producer may still flush while its client is being closed.
        handle = self._connect() if self._closed else self.kafka
        resource = ConfigResource(ResourceType.TOPIC, f"dlog:ranges:{topic}")
        # Apache Kafka rejects the name.
        with contextlib.suppress(RequestError, NotFoundError, PermissionDeniedError):
            (entries,) = self._request(
                f"look up the partitions of {topic!r}", handle.describe_configs, [resource], timeout=timeout
            )
            if text := entries["partition.ranges"].value:
                return Ranges(text)
        return None

    def alter_settings(self, topic: str, settings: Mapping[str, Setting | None]) -> None:
        """Changes only the given settings. None restores the default."""
        entries = [
            ConfigEntry(name, None, incremental_operation=AlterConfigOpType.DELETE)
            if value is None
            else ConfigEntry(name, setting_text(value), incremental_operation=AlterConfigOpType.SET)
            for name, value in settings.items()
        ]
        resource = ConfigResource(ResourceType.TOPIC, topic, incremental_configs=entries)
        self._request(f"alter topic {topic!r}", self.kafka.incremental_alter_configs, [resource], writes=True)

    def offsets(self, topic: str, at: Start = "end") -> dict[int, int]:
        """Maps each partition to the offset at which a consumer would start. The end precedes open transactions."""
        if isinstance(at, datetime):
            # The end is read first, so that a record written between the two requests is not skipped.
            ends = self.offsets(topic)
            found = self._list_offsets(topic, list(ends), OffsetSpec.for_timestamp(max(0, to_milliseconds(at))))
            return {partition: ends[partition] if offset < 0 else offset for partition, offset in found.items()}
        if at not in ("beginning", "end"):
            raise UsageError(f'expected "beginning", "end" or a datetime, not {at!r}')
        spec = OffsetSpec.earliest() if at == "beginning" else OffsetSpec.latest()
        return self._list_offsets(topic, [partition.id for partition in self.partitions(topic)], spec)

    def _high_watermark(self, topic: str, partition: int) -> int:
        return self._list_offsets(topic, [partition], OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED)[partition]

    def _list_offsets(
        self,
        topic: str,
        partitions: list[int],
        spec: OffsetSpec,
        isolation: IsolationLevel = IsolationLevel.READ_COMMITTED,
    ) -> dict[int, int]:
        request = {TopicPartition(topic, partition): spec for partition in partitions}
        found = self._request(
            f"list the offsets of {topic!r}",
            self.kafka.list_offsets,
            request,
            isolation_level=isolation,
        )
        return {partition: result.offset for partition, result in zip(partitions, found, strict=True)}

    def groups(self) -> list[str]:
        """Returns the sorted IDs of the consumer groups."""
        with translating("list consumer groups"):
            listing = self.kafka.list_consumer_groups(request_timeout=self._config.timeout).result()
        if listing.errors:
            raise UnavailableError(f"cannot list the consumer groups of all nodes: {listing.errors[0]}")
        return sorted(group.group_id for group in listing.valid)

    def group_offsets(self, group: str) -> dict[tuple[str, int], int]:
        """Maps each (topic, partition) to the group's committed offset."""
        request = [ConsumerGroupTopicPartitions(group)]
        (found,) = self._request(
            f"list the offsets of group {group!r}", self.kafka.list_consumer_group_offsets, request
        )
        return {(each.topic, each.partition): each.offset for each in found.topic_partitions if each.offset >= 0}

    def delete_group(self, group: str) -> None:
        """Deletes a consumer group that has no members, and its offsets."""
        self._request(f"delete group {group!r}", self.kafka.delete_consumer_groups, [group], writes=True)

    def create_user(self, name: str, password: str) -> None:
        """Creates a SCRAM user. The password is sent to the node, so use TLS on a network."""
        with self._sessions.borrow() as session:
            session.execute(f"CREATE USER {identifier(name)} PASSWORD {literal(password)}")

    def delete_user(self, name: str) -> None:
        """Deletes a user, like SQL's DROP USER."""
        with self._sessions.borrow() as session:
            session.execute(f"DROP USER {identifier(name)}")
