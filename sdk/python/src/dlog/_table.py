"""Compacted topics as key-value stores. Reads use SQL, and writes use (conditional) records."""

import collections
import contextlib
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, Final

from ._consumer import Consumer
from ._encoding import Key, encode_key, from_json, from_milliseconds, partition_for
from ._lexer import statement_words
from ._resource import Stream
from ._sql import at_clause, identifier, literal
from .errors import ConflictError, PermissionDeniedError, RequestError, UnavailableError, UsageError

if TYPE_CHECKING:
    from ._client import Client

ABSENT: Final = -1
"""The version of a key that has no value."""

_SAMPLED_PARTITIONS_MAX = 16
_RECORD_COLUMNS = {"_key", "_value", "_partition", "_offset", "_timestamp", "_error", "_rest"}
_REPAIR = "run dlog topic repartition, and give all producers one partitioner"
_SCHEMA_TOKEN = re.compile(r"""(?:"[^"]*")+|(?:'[^']*')+|[^\s,()]+|\S""")
# The usual keys that are certainly canonical, by column type: alone, and as a part of a composite key.
_INTEGER = "(?:0|-?[1-9][0-9]*)"
_UUID = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}"
_CANONICAL = {
    "VARCHAR": ("(?s:.*[^ ])?", r'"(?:[^"\\\x00-\x1f]*[^"\\\x00- ])?"'),
    "UUID": (_UUID, f'"{_UUID}"'),
    **dict.fromkeys(["SMALLINT", "INTEGER", "BIGINT"], (_INTEGER, _INTEGER)),
}


def _canonical_pattern(key_types: list[str]) -> re.Pattern[str] | None:
    """Matches keys that need no request to the node. Returns None if all keys need one."""
    if not all(each in _CANONICAL for each in key_types):
        return None
    if len(key_types) <= 1:
        return re.compile(_CANONICAL[key_types[0]][0] if key_types else "(?s:.*)")
    return re.compile(r"\[" + ",".join(_CANONICAL[each][1] for each in key_types) + r"\]")


def _members(schema: str) -> dict[str, str]:
    """Returns the JSON member of each column that has a MEMBER clause in the `schema` setting."""

    def unquoted(token: str) -> str:
        return token[1:-1].replace(token[0] * 2, token[0]) if token[0] in "\"'" else token

    members, column, previous, depth = {}, "", ",", 0
    for token in _SCHEMA_TOKEN.findall(schema):
        if depth == 0 and previous == ",":
            column = unquoted(token)
        elif depth == 0 and previous.upper() == "MEMBER" and token[0] == "'":
            members[column] = unquoted(token)
        depth += {"(": 1, ")": -1}.get(token, 0)
        previous = token
    return members


@dataclass(frozen=True)
class Entry:
    """A key's value and version. The entry of a missing key is false: its value is None and its version ABSENT."""

    key: str
    value: Any = None
    version: int = ABSENT
    time: datetime | None = field(default=None, repr=False, compare=False)
    partition: int | None = field(default=None, repr=False, compare=False)

    def __bool__(self) -> bool:
        return self.version != ABSENT


class Table:
    """A key-value view of a compacted topic. Values are dictionaries if it has columns, and strings otherwise."""

    def __init__(self, client: Client, name: str) -> None:
        try:
            settings = client.admin.settings(name)
        except PermissionDeniedError as error:
            error.add_note(f"A table needs: dlog acl add --allow USER --operation describe-configs --topic {name}")
            raise
        if "compact" not in settings.get("cleanup.policy", ""):
            raise UsageError(f"{name!r} is not a key-value table: it needs a PRIMARY KEY or cleanup.policy=compact")
        if (settings.get("compaction.strategy") or "offset") != "offset":
            raise UsageError(f"{name!r} has a compaction.strategy, so a put might not take effect; use SQL instead")
        self.name = name
        self._client = client
        self._has_columns = bool(settings.get("schema"))
        self._value_sql = "dlog_row(_dlog_table, _rest)"
        self._constraints = statement_words(settings.get("constraints", ""))
        self._is_sampled = False
        described = client.query_sql(f"DESCRIBE {identifier(name)}").rows() if self._has_columns else []
        if hidden := _RECORD_COLUMNS & {column["column_name"].lower() for column in described}:
            raise UsageError(
                f"{name!r} declares the column {min(hidden)}, a name that key-value access needs: "
                "rename the column, or use SQL"
            )
        columns = [column for column in described if not column["key"]]
        self._canonical = _canonical_pattern([column["column_type"] for column in described if column["key"]])
        self._has_key_format = (settings.get("key.format") or "plain") != "plain"
        members = _members(settings.get("schema") or "")
        required = [column["column_name"] for column in columns if column["null"] == "NO"]
        self._required = [members.get(column, column) for column in required]
        if settings.get("model") == "document":
            self._has_columns = False
            document = identifier(columns[0]["column_name"])
            if columns[0]["column_type"] == "BLOB":  # A cast would escape the bytes.
                document = f"convert_from({document}, 'UTF8')"
            # An unreadable document is NULL in SQL, but its key exists and has a version.
            self._value_sql = f"coalesce({document}::VARCHAR, 'null')"
        self._has_primary_key = False
        try:
            client._look_up(f"SELECT _value FROM {identifier(name)} LIMIT 0")
        except RequestError as error:
            if error.code != "42703":  # undefined_column
                raise
            self._has_primary_key = True

    def __repr__(self) -> str:
        return f"<dlog.Table {self.name!r}>"

    def _encode(self, keys: Iterable[Key]) -> list[str]:
        """Returns the keys as `_key` shows them. Only the node can spell those of most types."""
        texts = [encode_key(key) for key in keys]
        if self._canonical and all(map(self._canonical.fullmatch, texts)):
            return texts
        query = "SELECT dlog_key($1, k) FROM unnest($2::VARCHAR[]) WITH ORDINALITY AS keys(k, n) ORDER BY n"
        return [text for (text,) in self._client._look_up(query, self.name, texts)]

    def _record_key(self, text: str) -> bytes:
        if not self._has_key_format:
            return text.encode()
        return bytes(self._client._look_up("SELECT dlog_record_key($1, $2)", self.name, text)[0][0])

    def _select(self, condition: str, at: datetime | None) -> str:
        source = f"{identifier(self.name)} AS _dlog_table{at_clause(at)}"
        rest = f"_offset AS o, epoch_ms(_timestamp) AS ms, _partition AS p FROM {source} WHERE {condition}"
        if self._has_primary_key:
            # A record in the wrong partition has a _key too, but is not the value of that key.
            placed = "NOT starts_with(coalesce(_error, ''), 'the key belongs in partition ')"
            return f"SELECT _key AS k, {self._value_sql} AS v, {rest} AND {placed} ORDER BY k"
        # Offsets do not order the records of different partitions. Only an earlier tombstone in another partition
        # leaves no doubt about a key's value.
        return f"""
            SELECT k, CASE WHEN is_split THEN error('the key ' || k || ' has records in several partitions: {_REPAIR}')
                ELSE v END AS v, o, ms, p
            FROM (SELECT *, count(v) OVER w > 1 OR max(ms) FILTER (WHERE v IS NULL) OVER w >= ms AS is_split
                FROM (SELECT DISTINCT ON (_key, _partition) _key AS k, _value AS v, {rest}
                    ORDER BY _key, _partition, _offset DESC)
                WINDOW w AS (PARTITION BY k)) AS entries
            WHERE entries.v IS NOT NULL ORDER BY k"""

    def _entry(self, key: str, text: str | None, offset: int, milliseconds: int, partition: int | None) -> Entry:
        time = from_milliseconds(milliseconds)
        if text is None:
            return Entry(key, time=time)
        try:
            return Entry(key, from_json(text) if self._has_columns else text, offset, time, partition)
        except ValueError:  # Without schema.validation, other clients can write anything.
            return Entry(key, text, offset, time, partition)

    def get(self, key: Key, *, at: datetime | None = None) -> Entry:
        """Returns the key's entry, now or at an earlier time."""
        (text,) = self._encode([key])
        rows = self._client._look_up(self._select("_key = $1", at), text)
        return self._entry(*rows[0]) if rows else Entry(text)

    def get_many(self, keys: Iterable[Key], *, at: datetime | None = None) -> list[Entry]:
        """Returns an entry for each key, in the same order and from one snapshot."""
        texts = self._encode(keys)
        rows = self._client._look_up(self._select("_key IN (SELECT unnest($1::VARCHAR[]))", at), texts)
        found = {row[0]: self._entry(*row) for row in rows}
        return [found.get(text, Entry(text)) for text in texts]

    def scan(self, prefix: str = "", *, at: datetime | None = None) -> Iterator[Entry]:
        """Streams the entries whose encoded key starts with `prefix`, ordered by that text."""
        with self._client.query_sql(self._select(f"starts_with(_key, {literal(prefix)})", at)) as result:
            for row in result:
                yield self._entry(*row.values())

    def put(self, key: Key, value: Mapping[str, Any] | str, *, if_version: int | None = None) -> int:
        """Replaces the whole value and returns its version.

        With `if_version` this is a compare-and-set, which raises ConflictError if the key has another version.
        """
        if not isinstance(value, Mapping if self._has_columns else str):
            expected = "a mapping of columns" if self._has_columns else "a string"
            raise UsageError(f"a value of {self.name!r} must be {expected}, not {type(value).__name__}")
        self._reject_constraints("UNIQUE", "FOREIGN")
        for column in self._required:
            if isinstance(value, Mapping) and value.get(column) is None:
                raise UsageError(f"{self.name!r} needs a value for its NOT NULL column {column!r}")
        return self._write(key, value, if_version)

    def delete(self, key: Key, *, if_version: int | None = None) -> None:
        """Deletes the key, if it exists. `if_version` works as in `put`."""
        self._reject_constraints("REFERENCED")
        self._write(key, None, if_version)

    def _reject_constraints(self, *kinds: str) -> None:
        for name, kind, *_ in self._constraints:
            if kind.upper() in kinds:
                raise UsageError(f"{self.name!r} has the constraint {name}, which only SQL checks; use execute()")

    def _reject_misplaced_keys(self) -> None:
        """Samples the last record of some partitions. A tombstone is the way to remove a misplaced key."""
        ends = self._client.admin.offsets(self.name)
        if len(ends) == 1:
            return
        starts = self._client.admin.offsets(self.name, "beginning")
        # The last offset may be a transaction marker.
        sample = {each: max(starts[each], end - 2) for each, end in ends.items() if each < _SAMPLED_PARTITIONS_MAX}
        newest = {record.partition(): record for record in self._client.consume(self.name, start=sample)}
        for partition, record in newest.items():
            key = record.key()
            if key is not None and record.value() is not None and partition_for(key, len(ends)) != partition:
                raise UsageError(f"{self.name!r} has keys that another partitioner has placed: {_REPAIR}")

    def _write(self, key: Key, value: Mapping[str, Any] | str | None, version: int | None) -> int:
        if version is not None and (type(version) is not int or not ABSENT <= version < 2**63):
            raise UsageError(f"if_version must be an entry's version or dlog.ABSENT, not {version!r}")
        if not self._has_primary_key and not self._is_sampled:
            with contextlib.suppress(UnavailableError):  # A write does not need the other partitions.
                self._reject_misplaced_keys()
            self._is_sampled = True
        (text,) = self._encode([key])
        record_key = self._record_key(text)
        headers = None if version is None else {"dlog-expect": str(version)}
        # Conflicts and invalid values share a code, and librdkafka drops the node's message. A conflict can end
        # before it is seen, so only a second rejection proves that the value is invalid.
        for is_last in False, True:
            try:
                with self._client._table_writers.borrow() as writer:
                    return writer.write(self.name, value, record_key, headers=headers).offset
            except RequestError as error:
                if version is None or error.code != "INVALID_RECORD":
                    raise
                if self._may_conflict(text, record_key, version):
                    raise ConflictError(
                        f"key {text!r} of {self.name!r} is not at version {version}; read it again", error.code
                    ) from error
                if is_last:
                    error.add_note("The value violates the table's columns, constraints or rule.")
                    raise
        raise AssertionError("unreachable")

    def _may_conflict(self, key: str, record_key: bytes, version: int) -> bool:
        """Whether the key has another version, or its partition has an open transaction."""
        admin = self._client.admin
        partition = partition_for(record_key, len(admin.partitions(self.name)))
        high_watermark = admin._high_watermark(self.name, partition)
        return admin.offsets(self.name)[partition] < high_watermark or self.get(key).version != version

    def watch(self, key: Key) -> Watch:
        """Yields the key's current entry, and then each committed change as it was written."""
        if self._has_key_format:
            raise UsageError(f"{self.name!r} has a key.format, so its records are not entries; use SUBSCRIBE")
        (text,) = self._encode([key])
        # The offsets are read before the value, so that no change falls between them.
        ends = self._client.admin.offsets(self.name)
        if self._has_primary_key:
            partition = partition_for(text, len(ends))
            ends = {partition: ends[partition]}
        return Watch(self, self.get(text), ends)


class Watch(Stream[Entry]):
    """The entries of one key over time. It continues after a failover."""

    def __init__(self, table: Table, current: Entry, offsets: Mapping[int, int]) -> None:
        super().__init__(table._client)
        self._table = table
        self._first = current
        self._pending = collections.deque([current])
        self._consumer = Consumer(self, table._client._config, None, {})
        self._consumer._assign(table.name, offsets)

    def _read(self, timeout: float, limit: int) -> list[Entry]:
        if not self._pending:
            key = self._first.key.encode()
            for record in self._consumer.poll(timeout):
                partition, offset, value = record.partition(), record.offset() or 0, record.value()
                if record.key() == key and (partition != self._first.partition or offset > self._first.version):
                    text = None if value is None else value.decode(errors="backslashreplace")
                    self._pending.append(
                        self._table._entry(self._first.key, text, offset, record.timestamp()[1], partition)
                    )
        return [self._pending.popleft() for _ in range(min(limit, len(self._pending)))]
