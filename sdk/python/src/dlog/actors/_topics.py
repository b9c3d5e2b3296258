"""Creates and inspects the topics of an actor type."""

import contextlib
import time
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING

from confluent_kafka import IsolationLevel, TopicCollection
from confluent_kafka.admin import AclOperation, OffsetSpec

from .. import errors
from .._sql import identifier, literal
from .._table import _members
from ._format import check_name, is_type_name

if TYPE_CHECKING:
    from .._client import Client

SHARDS_DEFAULT = 8
SHARDS_MAX = 128
# A row holds the state, the timers and the queue, and escaping can expand the last two.
RECORD_BYTES_MAX = 16 << 20
# This value of mailbox_id fails a shard until an operator clears it.
UNTRUSTED = "untrusted"

# A mirror copies the topics that have a schema at one snapshot with the tables. Records are not validated against it.
# The column also marks a mailbox, and only a user who may configure the topic can add it.
_MAILBOX_MARK = '"$Spawn"'
_MAILBOX_SCHEMA = f"{_MAILBOX_MARK} JSON"
_STATE_COLUMNS = "actor_id TEXT PRIMARY KEY, actor_version INTEGER, actor_due BIGINT, actor_runtime JSON"
_SHARD_COLUMNS = (
    "shard INTEGER PRIMARY KEY, next_offset BIGINT, host TEXT, status TEXT, error TEXT, starts INTEGER, "
    "restarts BIGINT, dead_letters BIGINT, active INTEGER, mailbox_id TEXT"
)


def describe(client: Client, topic: str) -> tuple[int, str]:
    """Returns the number of partitions and "CLUSTER_ID/TOPIC_ID"."""
    admin = client.admin
    (found,) = admin._request(f"describe topic {topic!r}", admin.kafka.describe_topics, TopicCollection([topic]))
    return len(found.partitions), f"{client._config.known.cluster_id}/{found.topic_id}"


def identify(client: Client, name: str) -> tuple[int, str]:
    """Returns the number of the mailbox's partitions, and the value of mailbox_id."""
    found = [describe(client, name + suffix) for suffix in ("", "_state", "_shards")]
    return found[0][0], " ".join(identity for _, identity in found)


def count_shards(client: Client, name: str) -> int:
    """Raises NotFoundError unless the mailbox and both tables exist. A caller needs no privilege on the tables."""
    try:
        shards = describe(client, name)[0]
        for suffix in ("_state", "_shards"):
            with contextlib.suppress(errors.PermissionDeniedError):
                describe(client, name + suffix)
    except errors.NotFoundError as error:
        message = f"the actor type {name!r} does not exist; start a host, or call dlog.actors.create_type()"
        raise errors.NotFoundError(message, error.code) from error
    return shards


def may_write(client: Client, topic: str) -> bool:
    """Raises NotFoundError if the topic does not exist."""
    admin, action, topics = client.admin, f"describe topic {topic!r}", TopicCollection([topic])
    try:
        (found,) = admin._request(action, admin.kafka.describe_topics, topics, include_authorized_operations=True)
    except errors.PermissionDeniedError:
        return False
    return AclOperation.WRITE in (found.authorized_operations or ())


def check_recipient(client: Client, name: str) -> None:
    """Raises NotFoundError unless the topic is a mailbox, and PermissionDeniedError unless a host may send to it.

    An address may be forged, and must not make a host write to any other topic.
    """
    if not is_type_name(name):
        raise errors.NotFoundError(f"{name!r:.80} is not the name of an actor type")
    if not may_write(client, name):
        raise errors.PermissionDeniedError(f"this host has no write privilege on {name!r}")
    if _MAILBOX_MARK not in client.admin.settings(name).get("schema", ""):
        raise errors.NotFoundError(f"{name!r} is not an actor type: its schema lacks the column {_MAILBOX_MARK}")


def check_settings(client: Client, name: str, suffixes: Iterable[str] = ("", "_state", ".replies", ".dead")) -> None:
    """Raises UsageError if the settings of one of the type's topics do not suit actors."""
    for topic in (name + suffix for suffix in suffixes):
        settings = client.admin.settings(topic)
        if settings.get("encryption", "none") != "none":
            raise errors.UsageError(
                f"{topic!r} is encrypted, but actors copy messages and state between their topics, so `dlog forget` "
                "would not erase them. Keep erasable data in another topic, and send actors its key"
            )
        if settings.get("partitioning") == "range":
            raise errors.UsageError(f"{topic!r} has partitioning=range, but an actor type needs fixed partitions")
        if topic == name and "compact" in settings.get("cleanup.policy", ""):
            raise errors.UsageError(f"{name!r} is compacted, so it would lose messages; choose another name")
        if topic == name and _MAILBOX_MARK not in settings.get("schema", ""):
            raise errors.UsageError(
                f"the topic {name!r} is not a mailbox; choose another name, or set its schema to '{_MAILBOX_SCHEMA}'"
            )


def _change(client: Client, statement: str) -> None:
    """Runs idempotent DDL, which conflicts with that of other hosts and with their open transactions."""
    deadline = time.monotonic() + client._config.timeout
    while True:
        try:
            client.execute(statement)
            return
        except errors.ConflictError, errors.AlreadyExistsError, errors.OutcomeUnknownError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.1)


def _await_partitions(client: Client, topic: str) -> int:
    """A new topic may reach the other nodes a moment later."""
    deadline = time.monotonic() + client._config.timeout
    while time.monotonic() < deadline:
        with contextlib.suppress(errors.NotFoundError):
            return describe(client, topic)[0]
        time.sleep(0.1)
    return describe(client, topic)[0]


def create_type(client: Client, name: str, partitions: int | None = None) -> int:
    """Creates the missing topics of an actor type, so that it can receive messages before it has a host.

    Returns the number of shards, which is `partitions`, or else that of the existing mailbox, or else 8. It cannot be
    changed later. Raises UsageError if existing topics do not fit.
    """
    check_name(name)
    if partitions is not None and not 1 <= partitions <= SHARDS_MAX:
        raise errors.UsageError(f"an actor type has 1 to {SHARDS_MAX} partitions, not {partitions}")
    existing = set(client.admin.topics())
    if name not in existing:
        # With compression, a few small batches could expand beyond a host's memory, or its client's limit.
        settings = {"schema": _MAILBOX_SCHEMA, "compression.type": "uncompressed"}
        settings["max.decompressed.message.bytes"] = str(4 << 20)
        client.admin.create_topic(name, partitions=partitions or SHARDS_DEFAULT, settings=settings, exist_ok=True)
    shards = _await_partitions(client, name)
    if shards != (partitions or shards) or shards > SHARDS_MAX:
        raise errors.UsageError(f"the mailbox {name!r} has {shards} partitions; expected {partitions or '128 at most'}")
    check_settings(client, name, ["", *(each for each in ("_state", ".replies", ".dead") if name + each in existing)])
    large = {"max.message.bytes": RECORD_BYTES_MAX}
    logs: dict[str, Mapping[str, str | int]] = {
        f"{name}.replies": {"retention.ms": 3_600_000},
        f"{name}.dead": {"retention.ms": -1, "retention.bytes": -1, "schema": _MAILBOX_SCHEMA, **large},
    }
    for topic in sorted(logs.keys() - existing):
        client.admin.create_topic(topic, partitions=shards, settings=logs[topic], exist_ok=True)
    tables = {f"{name}_state": (_STATE_COLUMNS, shards), f"{name}_shards": (_SHARD_COLUMNS, 1)}
    for table, (columns, count) in tables.items():
        if table not in existing:
            options = f'partitions = {count}, "max.message.bytes" = {literal(str(RECORD_BYTES_MAX))}'
            # Otherwise a first key that looks like Kafka Connect's would make the table reject all others.
            options += ", \"key.format\" = 'plain', \"schema.undeclared.members\" = 'keep'"
            _change(client, f"CREATE TABLE IF NOT EXISTS {identifier(table)} ({columns}) WITH ({options})")
        if (found := _await_partitions(client, table)) != count:
            raise errors.UsageError(f"{table!r} has {found} partitions, but the actor type {name!r} needs {count}")
    if f"{name}_shards" in existing and not {name, f"{name}_state"} <= existing:
        # After a restore of only some topics, the new ones would otherwise pass for restored copies.
        _change(client, f"UPDATE {identifier(f'{name}_shards')} SET mailbox_id = {literal(UNTRUSTED)}, error = NULL")
    return shards


def check_columns(client: Client, name: str, columns: Mapping[str, str]) -> list[str]:
    """Returns the fields that have no column. Raises UsageError if a column does not fit its field."""
    table = identifier(f"{name}_state")
    schema = client.admin.settings(f"{name}_state").get("schema") or ""
    # A field is a JSON member, which RENAME COLUMN does not change, and which a dropped column keeps reserved.
    members = _members(schema)
    present = {members.get(row[0], row[0]): row[1] for row in client._look_up(f"DESCRIBE {table}")}
    spellings = {"TEXT": "VARCHAR", "TIMESTAMPTZ": "TIMESTAMP WITH TIME ZONE"}
    if "actor_runtime" not in present:
        raise errors.UsageError(f"the table {table} does not belong to an actor type; choose another name")
    for column, kind in columns.items():
        if members.get(column, column) != column:
            raise errors.UsageError(
                f"the field {column!r} does not match the column of {table}, whose values are in the JSON member "
                f"{members[column]!r}; rename a field only in the class, with a new name and upgrade()"
            )
        # Rows are loaded through the columns, so another type would convert the values.
        if present.get(column, kind) not in (kind, spellings.get(kind)):
            raise errors.UsageError(
                f"the field {column!r} needs a column of type {kind}, but {table} has {present[column]}; "
                "give the field a new name and convert it in upgrade(), or alter the column"
            )
        if column not in present and column.lower() in map(str.lower, present):
            raise errors.UsageError(f"the field {column!r} differs only in case from a column of {table}")
    return [column for column in columns if column not in present]


def add_columns(client: Client, name: str, columns: Mapping[str, str]) -> None:
    table = identifier(f"{name}_state")
    if missing := check_columns(client, name, columns):
        schema = client.admin.settings(f"{name}_state").get("schema") or ""
        if dropped := [each for each in missing if f"DROPPED MEMBER {literal(each)}" in schema]:
            raise errors.UsageError(f"the column {dropped[0]!r} of {table} was dropped; give the field a new name")
        additions = ", ".join(f"ADD COLUMN IF NOT EXISTS {identifier(each)} {columns[each]}" for each in missing)
        _change(client, f"ALTER TABLE {table} {additions}")


def mailbox_lag(client: Client, name: str) -> dict[int, int]:
    """Maps each shard to the number of mailbox offsets that it has not passed.

    Transaction markers count until the shard passes them, within about a second. Messages in the queue of a slow or
    failing actor do not count.
    """
    positions = dict(client._look_up(f"SELECT shard, next_offset FROM {identifier(f'{name}_shards')}"))
    shards = list(range(describe(client, name)[0]))
    ends = client.admin._list_offsets(name, shards, OffsetSpec.latest(), IsolationLevel.READ_UNCOMMITTED)
    return {shard: max(0, end - (positions.get(shard) or 0)) for shard, end in ends.items()}
