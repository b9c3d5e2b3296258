"""The manifest: a table with a row for each version of each key. All SQL on it is in this module.

The value of a key at version V is its row with the greatest version up to V. Paths that start with "/" are not keys:
"/head" is the lock, "/commit" has a row for each version that can be read, and "/tag/NAME" names one.

A commit (docs/decisions/0045-tensors.md):
1. locks the head row, and fails if its base version is below the horizon;
2. reads the rows after its base version. If its own id is among them, an earlier attempt has succeeded;
3. fails if those rows conflict with its writes, or if a restore has replaced its base version or the topics;
4. inserts its rows and a "/commit" row with the next version, in the same SQL transaction. The node rejects that
   if the table was replaced after step 1, so no restore fits between the check and the insert.
The "/commit" row's primary key admits one commit per version, even if a failover has lost the lock.
"""

import contextlib
import dataclasses
import json
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any, NamedTuple

from confluent_kafka import TopicCollection
from psycopg.pq import TransactionStatus

from .. import errors
from .._client import Client
from .._kafka import translating
from .._resource import WAKE_INTERVAL_S
from .._sql import Session, identifier, literal
from ._connection import Connection
from ._format import (
    Head,
    Pointer,
    Write,
    decode_pointer,
    encode_pointer,
    find_conflict,
    is_metadata,
    key_problem,
    lost_update,
)

Row = tuple[str, int, str | None, bool]

_BATCH_ROWS = 1000
_READ_AHEAD_ROWS = 512
# A statement that deletes more than 20,000 rows locks the table, and would deadlock with the waiting commits.
_EXPIRED_VERSIONS_MAX = 10_000
# The tables keep the default history period, on which UNDROP and point-in-time recovery depend.
_OPTIONS = "WITH (partitions = 1)"
_UNIQUE_VIOLATION = "23505"
_IDLE_TIMEOUT = "25P03"
_OPEN = "/open"


class Version(NamedTuple):
    """A commit. `time` is the node's clock, and `changes` counts the keys that were written or deleted."""

    number: int
    time: datetime
    message: str
    changes: int


class CommitRow(NamedTuple):
    """A "/commit" row. Its entry has a random id, which tells it from the same version after a restore or a drop."""

    version: int
    entry: str


class _RejectedError(Exception):
    """Carries a final error through the retry loop."""


def _batches[T](items: Sequence[T]) -> Iterator[Sequence[T]]:
    return (items[start : start + _BATCH_ROWS] for start in range(0, len(items), _BATCH_ROWS))


def _placeholders(count: int, first: int) -> str:
    return ", ".join(f"${number}" for number in range(first, first + count))


def _commit_row(version: int, commit_id: str, message: str, changes: int) -> Row:
    return "/commit", version, json.dumps({"id": commit_id, "message": message, "changes": changes}), False


def _values(rows: Sequence[Row]) -> str:
    return ", ".join(f"({literal(path)}, {version}, {literal(entry)}, {flag})" for path, version, entry, flag in rows)


def _run(session: Session, statements: str, *, commits: bool = False) -> list[list[Any]]:
    """Runs statements in one round trip, and returns the rows of those that are queries."""
    with session.using(commits=commits):
        return [each.fetchall() for each in session.connection.execute(statements).results() if each.description]


def create_if_missing(client: Client, statement: str) -> None:
    """Runs an idempotent statement that all ranks of a job may run at once. The node rejects all but one of them."""
    deadline = time.monotonic() + client._config.timeout
    while True:
        try:
            with contextlib.suppress(errors.AlreadyExistsError):
                client.execute(statement)
            return
        except errors.ConflictError:
            if time.monotonic() > deadline:
                raise
        time.sleep(WAKE_INTERVAL_S)


class Manifest:
    """The manifest of one dataset. Once a dataset is dropped, its operations raise NotFoundError."""

    def __init__(self, connection: Connection, name: str) -> None:
        self.connection = connection
        self.name = name
        self.table = identifier(f"{name}.manifest")
        self.id = ""
        self._topics = [f"{name}.manifest"]
        self._topic_ids: list[str] = []
        # The commits that were sent without a response.
        self._attempted: set[str] = set()

    @property
    def client(self) -> Client:
        return self.connection.current().client

    def open(self) -> Head | None:
        """Binds this object to the dataset that has its name now. Returns None if there is none."""
        try:
            rows = self.client._look_up(f"SELECT entry FROM {self.table} WHERE path = '/head' AND version = 0")
        except errors.NotFoundError:
            return None
        if not rows:
            return None
        head = Head.decode(self.name, rows[0][0])
        self.id = head.id
        self._topics[1:] = [] if head.in_bucket else [f"{self.name}.chunks"]
        return head

    def was_dropped(self) -> bool:
        """Tells whether only the staging table remains. `create` makes it after the manifest."""
        return self._exists(identifier(f"{self.name}.staging")) and not self._exists(self.table)

    def _exists(self, table: str) -> bool:
        try:
            self.client._look_up(f"SELECT 1 FROM {table} LIMIT 0")
        except errors.NotFoundError:
            return False
        return True

    def topic_ids(self, *, cached: bool) -> list[str]:
        """A restore or a failover replaces the topics, and so changes their ids, even if it keeps all versions."""
        if cached and self._topic_ids:
            return self._topic_ids
        client = self.client
        with translating(f"describe dataset {self.name!r}"):
            topics = TopicCollection(self._topics)
            found = client.admin.kafka.describe_topics(topics, request_timeout=client._config.timeout)
            ids = self._topic_ids = [str(found[topic].result().topic_id) for topic in self._topics]
        return ids

    def was_restored(self, topic_ids: list[str]) -> bool:
        """Tells whether the topics have been replaced since they had these ids."""
        return self.topic_ids(cached=False) != topic_ids

    def create(self, head: Head) -> None:
        """Creates what is missing. The head row is last, so an interrupted or concurrent call is harmless."""
        columns = "path VARCHAR, version BIGINT, entry VARCHAR, restructures BOOLEAN, PRIMARY KEY (path, version)"
        staged = "writer VARCHAR, path VARCHAR, base BIGINT, entry VARCHAR, PRIMARY KEY (writer, path)"
        rows = [("/head", 0, head.encode(), False), _commit_row(0, "", "", 0)]
        for statement in (
            f"CREATE TABLE IF NOT EXISTS {self.table} ({columns}) {_OPTIONS}",
            f"CREATE TABLE IF NOT EXISTS {identifier(f'{self.name}.staging')} ({staged}) {_OPTIONS}",
            f"CREATE INDEX IF NOT EXISTS {identifier(f'{self.name}.versions')} ON {self.table} (version)",
            f"INSERT INTO {self.table} VALUES {_values(rows)} ON CONFLICT DO NOTHING",
        ):
            create_if_missing(self.client, statement)

    def _head(self, entry: str | None) -> Head:
        head = Head.decode(self.name, entry) if entry else None
        if head is None or head.id != self.id:
            raise errors.NotFoundError(f"dataset {self.name!r} was dropped after it was opened")
        return head

    # Reads

    def latest(self) -> CommitRow:
        query = f"SELECT version, entry FROM {self.table} WHERE path = '/commit' ORDER BY version DESC LIMIT 1"
        for row in self.client._look_up(query):
            return CommitRow(*row)
        raise errors.NotFoundError(f"dataset {self.name!r} was dropped after it was opened")

    def changes_since(self, known: CommitRow) -> tuple[CommitRow, set[str]] | None:
        """Returns the latest commit and the keys that changed after `known`, or None if they are many or unknown.

        While the row of `known` exists, garbage collection keeps its values, and so keeps the rows that hide them.
        """
        query = f"SELECT path, version, entry FROM {self.table} WHERE version >= $1 LIMIT {_READ_AHEAD_ROWS}"
        rows = self.client._look_up(query, known.version)
        commits = [CommitRow(version, entry) for path, version, entry in rows if path == "/commit"]
        if len(rows) == _READ_AHEAD_ROWS or known not in commits:
            return None
        return max(commits), {path for path, version, _ in rows if version > known.version}

    def horizon(self) -> int:
        rows = self.client._look_up(f"SELECT entry FROM {self.table} WHERE path = '/head' AND version = 0")
        return self._head(rows[0][0] if rows else None).horizon

    def find(self, version: int) -> CommitRow:
        """Raises NotFoundError unless the version can be read."""
        # Two lookups by the whole primary key cost less than one query that must be planned.
        rows = self.client._look_up(f"SELECT entry FROM {self.table} WHERE path = '/commit' AND version = $1", version)
        self.horizon()  # The row may belong to a new dataset of the same name.
        if not rows:
            raise errors.NotFoundError(
                f"version {version} of dataset {self.name!r} does not exist, or garbage collection has removed it"
            )
        return CommitRow(version, rows[0][0])

    def require(self, commit: CommitRow) -> None:
        """Raises NotFoundError unless the commit can still be read.

        Garbage collection deletes a version's "/commit" row before any of its other rows. So a read is complete if
        this check succeeds after it. Without the check, a collected chunk would be read as the fill value.
        """
        if self.find(commit.version) != commit:
            raise errors.NotFoundError(
                f"a restore or failover has replaced version {commit.version} of dataset {self.name!r}; "
                "open a new snapshot or transaction"
            )

    def look_up(self, keys: Sequence[str], commit: CommitRow) -> dict[str, str | None]:
        """Returns the entry of each key, or None if it has no value at this version.

        A request for several chunks is probably part of a scan, so the result then also has the following keys.
        """
        version = commit.version
        if len(keys) == 1:
            # The index serves this query without reading the key's other versions, such as those of many appends.
            query = f"SELECT entry FROM {self.table} WHERE path = $1 AND version <= $2 ORDER BY version DESC LIMIT 1"
            rows = self.client._look_up(query, keys[0], version)
            self.require(commit)
            return {keys[0]: rows[0][0] if rows else None}
        found = self._read_ahead(min(keys), version) if keys and not any(map(is_metadata, keys)) else {}
        for batch in _batches(keys):
            query = f"""SELECT DISTINCT ON (path) path, entry FROM {self.table}
                WHERE path IN ({_placeholders(len(batch), 2)}) AND version <= $1 ORDER BY path, version DESC"""
            entries = dict(self.client._look_up(query, version, *batch))
            found |= {key: entries.get(key) for key in batch}
        if keys:
            self.require(commit)
        return found

    def _read_ahead(self, start: str, version: int) -> dict[str, str | None]:
        query = f"SELECT path, entry FROM {self.table} WHERE path > $1 AND version <= $2 ORDER BY path, version"
        rows = self.client._look_up(f"{query} LIMIT {_READ_AHEAD_ROWS}", start, version)
        # The limit may have cut off the newest rows of the last key.
        return {path: entry for path, entry in rows if len(rows) < _READ_AHEAD_ROWS or path != rows[-1][0]}

    def _visible(self, prefix: str, commit: CommitRow) -> str:
        return f"""SELECT * FROM (SELECT DISTINCT ON (path) path, entry FROM {self.table}
                WHERE starts_with(path, {literal(prefix)}) AND NOT starts_with(path, '/')
                    AND version <= {commit.version}
                ORDER BY path, version DESC) AS newest
            WHERE entry IS NOT NULL"""

    def _scan(self, query: str, *commits: CommitRow) -> Iterator[tuple[Any, ...]]:
        """Streams a query on these versions. The result is valid only once the iteration has ended."""
        with self.client.query_sql(query) as result:
            yield from (tuple(row.values()) for row in result)
        for commit in commits:
            self.require(commit)

    def keys(self, prefix: str, commit: CommitRow) -> list[str]:
        """Like all listings, it omits forged rows whose path is not a valid key. They cannot be read either."""
        rows = self._scan(f"SELECT path FROM ({self._visible(prefix, commit)}) AS keys", commit)
        return [key for (key,) in rows if not key_problem(key)]

    def children(self, prefix: str, commit: CommitRow) -> list[str]:
        """Returns the distinct path segments that follow `prefix`."""
        segment = f"split_part(substr(path, {len(prefix) + 1}), '/', 1)"
        query = f"SELECT DISTINCT {segment} AS child FROM ({self._visible(prefix, commit)}) AS keys"
        return [child for (child,) in self._scan(query, commit) if child not in ("", ".", "..")]

    def pointers(self, commit: CommitRow) -> Iterator[tuple[str, Pointer]]:
        """Streams all keys in byte order."""
        rows = self._scan(f"{self._visible('', commit)} ORDER BY path", commit)
        return ((key, Pointer.decode(key, entry)) for key, entry in rows if not key_problem(key))

    def differences(self, old: CommitRow, new: CommitRow) -> list[tuple[str, Pointer | None, Pointer | None]]:
        """Returns the old and the new pointer of each key whose entries differ, sorted by key."""
        query = f"""SELECT coalesce(a.path, b.path) AS changed, a.entry AS old_entry, b.entry AS new_entry
            FROM ({self._visible("", old)}) AS a FULL JOIN ({self._visible("", new)}) AS b ON a.path = b.path
            WHERE a.entry IS DISTINCT FROM b.entry ORDER BY 1"""
        return [(key, decode_pointer(key, a), decode_pointer(key, b)) for key, a, b in self._scan(query, old, new)]

    def history(self, limit: int, newest: int = 2**62) -> list[Version]:
        query = f"""SELECT version, _timestamp, entry::JSON ->> 'message', (entry::JSON ->> 'changes')::BIGINT
            FROM {self.table} WHERE path = '/commit' AND version <= $1 ORDER BY version DESC LIMIT {int(limit)}"""
        return [Version(*row) for row in self.client._look_up(query, newest)]

    def version_at(self, moment: datetime) -> int:
        query = f"""SELECT max(version) FILTER (WHERE _timestamp <= {literal(moment)}),
            min(version) FILTER (WHERE _timestamp > {literal(moment)}) FROM {self.table} WHERE path = '/commit'"""
        ((before, after),) = self.client._look_up(query)
        # If the next version has expired, it is unknown whether it was committed before that time.
        if before is None or (after is not None and after > before + 1):
            raise errors.NotFoundError(
                f"dataset {self.name!r} has no version for {moment}: it is newer, or the version has expired"
            )
        return int(before)

    def tags(self) -> dict[str, int]:
        query = f"SELECT substr(path, 6), entry::BIGINT FROM {self.table} WHERE path LIKE '/tag/%' ORDER BY 1"
        return dict(self.client._look_up(query))

    # Writes

    def _locked[T](self, query: str, change: Callable[[Session, Head, list[Any]], T]) -> T:
        """Locks the head row, and calls `change` with the rows of `query`. Retries until the client's timeout.

        `change` ends the transaction with `_finish`. It must recognize the effect of an earlier attempt whose
        acknowledgement was lost, and raises _RejectedError for an error that is final.
        """
        lock = f"SELECT entry FROM {self.table} WHERE path = '/head' AND version = 0 FOR UPDATE"
        deadline: float | None = None
        unknown: errors.Error | None = None
        while True:
            try:
                with self.connection.current().committers.borrow() as session:
                    try:
                        heads, *results = _run(session, f"BEGIN ISOLATION LEVEL READ COMMITTED; {lock}; {query}")
                        rows = [row for result in results for row in result]
                        return change(session, self._head(heads[0][0] if heads else None), rows)
                    finally:
                        if session.status in (TransactionStatus.INTRANS, TransactionStatus.INERROR):
                            with contextlib.suppress(errors.Error):
                                _run(session, "ROLLBACK")
            except _RejectedError as rejection:
                raise rejection.args[0] from None
            except errors.Error as error:
                unknown = error if isinstance(error, errors.OutcomeUnknownError) else unknown
                transient = (errors.UnavailableError, errors.OutcomeUnknownError, errors.ConflictError)
                can_retry = isinstance(error, transient) or error.code in (_UNIQUE_VIOLATION, _IDLE_TIMEOUT)
                deadline = deadline or time.monotonic() + self.client._config.timeout
                if not can_retry or time.monotonic() > deadline:
                    if unknown is None or unknown is error:
                        raise
                    raise unknown from error
            time.sleep(WAKE_INTERVAL_S)

    def _finish(self, session: Session, statements: str) -> None:
        _run(session, f"{statements}; COMMIT", commits=True)

    def commit(
        self, commit_id: str, parent: CommitRow, writes: Sequence[Write], message: str, topic_ids: list[str]
    ) -> int:
        """Returns the new version. Calling it again with the same id does not commit twice.

        `topic_ids` are those from before the transaction's first write.
        """
        base = parent.version
        entries = [(write.key, encode_pointer(write.pointer), write.restructures) for write in writes]

        def change(session: Session, head: Head, rows: list[Any]) -> int:
            commits = {version: entry for path, version, entry, _ in rows if path == "/commit"}
            for version, entry in commits.items():
                if entry and commit_id in entry and json.loads(entry)["id"] == commit_id:
                    return int(version)
            if base < head.horizon:
                raise _RejectedError(self._expired(base, attempted=commit_id in self._attempted))
            if commits.get(base) != parent.entry or self.was_restored(topic_ids):
                cause = f"a restore or failover may have removed the base version or the chunks in {self.name!r}"
                raise _RejectedError(errors.ConflictError(f"{cause}; nothing was written, so run the commit again"))
            theirs = (Write(path, decode_pointer(path, entry), flag) for path, _, entry, flag in rows if path[0] != "/")
            if reason := find_conflict(writes, theirs):
                message_text = f"cannot commit to dataset {self.name!r}: {reason} since version {base}"
                raise _RejectedError(errors.ConflictError(f"{message_text}; nothing was written, so run it again"))
            version = int(max(commits)) + 1
            own: list[Row] = [(key, version, entry, flag) for key, entry, flag in entries]
            if len(own) > _BATCH_ROWS:
                with session.using(), session.connection.cursor().copy(f"COPY {self.table} FROM STDIN") as copy:
                    for row in own:
                        copy.write_row(row)
                own = []
            own.append(_commit_row(version, commit_id, message, len(writes)))
            self._attempted.add(commit_id)
            self._finish(session, f"INSERT INTO {self.table} VALUES {_values(own)}")
            return version

        # Conflicts depend on the content of metadata only.
        entry = "CASE WHEN path = '/commit' OR ends_with(path, 'zarr.json') THEN entry END"
        query = f"""SELECT path, version, {entry}, restructures FROM {self.table} WHERE version > {base};
            SELECT path, version, entry, restructures FROM {self.table} WHERE path = '/commit' AND version = {base}"""
        version = self._locked(query, change)
        self._attempted.discard(commit_id)
        return version

    def _expired(self, base: int, attempted: bool) -> errors.Error:
        cause = f"garbage collection has expired version {base} of dataset {self.name!r}, at which the commit began"
        if attempted:
            return errors.OutcomeUnknownError(f"the commit was not acknowledged and may have succeeded, and {cause}")
        return errors.ConflictError(f"{cause}; nothing was written, so run it again, or collect with a longer `keep`")

    def tag(self, name: str, version: int) -> None:
        path = f"/tag/{name}"

        def change(session: Session, _: Head, rows: list[Any]) -> None:
            entries = dict(rows)
            if "/commit" not in entries:
                raise errors.NotFoundError(f"version {version} of dataset {self.name!r} does not exist or has expired")
            if path not in entries:
                self._finish(session, f"INSERT INTO {self.table} VALUES {_values([(path, 0, str(version), False)])}")
            elif entries[path] != str(version):
                raise errors.AlreadyExistsError(f"tag {name!r} already names version {entries[path]}; delete it first")

        rows = f"path = {literal(path)} OR (path = '/commit' AND version = {version})"
        self._locked(f"SELECT path, entry FROM {self.table} WHERE {rows}", change)

    def delete_tag(self, name: str) -> bool:
        return bool(self.client.execute(f"DELETE FROM {self.table} WHERE path = %s", [f"/tag/{name}"]).rowcount)

    # Garbage collection

    def expire(self, keep: timedelta) -> tuple[int, int]:
        """Advances the horizon to the version that was current `keep` ago. Returns it, and how many have expired."""
        tagged = f"SELECT entry::BIGINT FROM {self.table} WHERE path LIKE '/tag/%'"

        def change(session: Session, head: Head, rows: list[Any]) -> tuple[int, int, bool]:
            limit = head.horizon + _EXPIRED_VERSIONS_MAX
            horizon = min(max(head.horizon, rows[0][0] or 0), limit)
            expired = f"FROM {self.table} WHERE path = '/commit' AND version < {horizon} AND version NOT IN ({tagged})"
            (((count,),),) = _run(session, f"SELECT count(*) {expired}")
            entry = literal(dataclasses.replace(head, horizon=horizon).encode())
            self._finish(session, f"DELETE {expired}; UPDATE {self.table} SET entry = {entry} WHERE path = '/head'")
            return horizon, count, horizon == limit

        old = f"_timestamp <= clock_timestamp() - to_milliseconds({keep // timedelta(milliseconds=1)})"
        newest = "true" if keep == timedelta(0) else old
        query = f"SELECT max(version) FROM {self.table} WHERE path = '/commit' AND {newest}"
        total = 0
        while True:
            horizon, count, has_more = self._locked(query, change)
            total += count
            if not has_more:
                return horizon, total

    def sweep(self, horizon: int) -> None:
        """Deletes the rows that no remaining version shows. It can be interrupted, and can run beside anything."""
        keys = f"FROM {self.table} WHERE NOT starts_with(path, '/') AND version <= {horizon}"
        superseded = f"""SELECT path, version FROM (SELECT path, version, entry IS NULL AS deleted,
                lead(version) OVER (PARTITION BY path ORDER BY version) AS successor {keys}) AS old
            WHERE NOT deleted AND successor IS NOT NULL AND NOT EXISTS (SELECT 1 FROM {self.table} AS kept
                WHERE kept.path = '/commit' AND kept.version < {horizon}
                    AND kept.version >= old.version AND kept.version < old.successor)"""
        # A deletion is needed for as long as it hides a value. Removing it first would bring that value back.
        hiding_nothing = f"""SELECT path, version FROM (SELECT path, version, entry IS NULL AS deleted,
                lag(entry IS NULL, 1, true) OVER (PARTITION BY path ORDER BY version) AS follows_deletion {keys}) AS old
            WHERE deleted AND follows_deletion"""
        # By the time of a deletion, the name may belong to a new dataset, or a restore may have brought versions back.
        own = f"""SELECT 1 FROM {self.table} AS head WHERE head.path = '/head' AND contains(head.entry, '{self.id}')
            AND (head.entry::JSON ->> 'horizon')::BIGINT >= {horizon}"""
        rows = "SELECT unnest(%s::VARCHAR[]), unnest(%s::BIGINT[])"
        delete = f"DELETE FROM {self.table} WHERE (path, version) IN ({rows}) AND EXISTS ({own})"
        for query in (superseded, hiding_nothing):
            for batch in _batches(list(self._scan(query))):
                self.client.execute(delete, [list(column) for column in zip(*batch, strict=True)])
        self.client.execute(f"DELETE FROM {identifier(f'{self.name}.staging')} WHERE base < {horizon}")

    def referenced_blobs(self) -> set[str]:
        """A corrupt entry raises VerificationError, because its blob would otherwise be deleted."""
        query = f"SELECT path, entry FROM {self.table} WHERE entry IS NOT NULL AND NOT starts_with(path, '/')"
        blobs = {blob for key, entry in self._scan(query) if (blob := Pointer.decode(key, entry).blob)}
        self.horizon()  # The rows may belong to a new dataset of the same name.
        return blobs


class Staging:
    """The uncommitted changes of a transaction that several processes write.

    The row "/open" exists until the owner commits or aborts. A worker checks it after each write, and the owner
    deletes it before it reads the changes. So a write either fails or is part of the commit. A worker whose write has
    failed puts the reason in that row.
    """

    def __init__(self, manifest: Manifest, writer: str, base: int) -> None:
        self._manifest = manifest
        self._writer = writer
        self._base = base
        self._table = identifier(f"{manifest.name}.staging")
        self._own = f"FROM {self._table} WHERE writer = {literal(writer)}"

    def _write(self, entries: Sequence[tuple[str, str | None]], seen: Mapping[str, Pointer | None]) -> None:
        for batch in _batches(entries):
            rows = (f"({literal(self._writer)}, {literal(key)}, {self._base}, {literal(text)})" for key, text in batch)
            upsert = "ON CONFLICT (writer, path) DO UPDATE SET entry = excluded.entry"
            if guarded := [key for key, _ in batch if key in seen]:
                cases = " ".join(
                    f"WHEN {literal(key)} THEN {literal(encode_pointer(seen[key]) or '')}" for key in guarded
                )
                current = "coalesce(staged.entry, '')"
                upsert += f" WHERE {current} = CASE excluded.path {cases} ELSE {current} END"
            statement = f"INSERT INTO {self._table} AS staged VALUES {', '.join(rows)} {upsert}"
            if self._manifest.client.execute(statement).rowcount != len(batch):
                raise lost_update(guarded)

    def _decode(self, entries: dict[str, str | None]) -> dict[str, Pointer | None]:
        if _OPEN not in entries:
            raise errors.UsageError("the shared transaction has ended: it was committed, aborted, or has expired")
        return {key: decode_pointer(key, entry) for key, entry in entries.items() if key != _OPEN}

    def open(self, changes: Mapping[str, Pointer | None]) -> None:
        self._write([*((key, encode_pointer(pointer)) for key, pointer in changes.items()), (_OPEN, None)], {})

    def put(self, changes: Mapping[str, Pointer | None], seen: Mapping[str, Pointer | None]) -> None:
        """Raises ConflictError if a key of `seen` is staged with another pointer."""
        self._write([(key, encode_pointer(pointer)) for key, pointer in changes.items()], seen)
        self.look_up([])

    def fail(self, reason: str) -> None:
        """Makes `seal` fail."""
        row = f"writer = {literal(self._writer)} AND path = {literal(_OPEN)} AND entry IS NULL"
        self._manifest.client.execute(f"UPDATE {self._table} SET entry = {literal(reason)} WHERE {row}")

    def look_up(self, keys: Sequence[str]) -> dict[str, Pointer | None]:
        """Returns those of the keys that the transaction has changed."""
        if len(keys) > _BATCH_ROWS:
            return {key: pointer for batch in _batches(keys) for key, pointer in self.look_up(batch).items()}
        query = f"SELECT path, entry {self._own} AND path IN ({_placeholders(len(keys) + 1, 1)})"
        return self._decode(dict(self._manifest.client._look_up(query, _OPEN, *keys)))

    def scan(self, prefix: str) -> dict[str, Pointer | None]:
        query = f"SELECT path, entry {self._own} AND (path = $1 OR starts_with(path, $2))"
        return self._decode(dict(self._manifest.client._look_up(query, _OPEN, prefix)))

    def seal(self) -> dict[str, Pointer | None]:
        """Rejects further writes, and returns all changes."""
        was_open = list(
            self._manifest.client.execute(f"DELETE {self._own} AND path = {literal(_OPEN)} RETURNING entry")
        )
        rows = list(self._manifest._scan(f"SELECT path, entry {self._own}"))
        # Garbage collection may have deleted all rows, which must not look like a transaction without changes.
        if self._base < self._manifest.horizon():
            raise self._manifest._expired(self._base, attempted=False)
        if not was_open:
            raise errors.ConflictError(
                f"the transaction's rows were deleted from {self._table}; nothing was written, so run it again"
            )
        if reason := was_open[0]["entry"]:
            raise errors.UsageError(f"cannot commit, because a worker has failed: {reason}")
        return {key: decode_pointer(key, entry) for key, entry in rows}

    def discard(self) -> None:
        with contextlib.suppress(errors.Error):  # Garbage collection deletes what remains.
            self._manifest.client.execute(f"DELETE {self._own}")
