"""The keys of a dataset at one version, with or without a transaction's changes on top. All calls block."""

import collections
import dataclasses
import os
import secrets
import threading
import warnings
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ..errors import (
    ConflictError,
    Error,
    ForkError,
    NotFoundError,
    OutcomeUnknownError,
    UnavailableError,
    UsageError,
    VerificationError,
)
from ._blobs import Blobs
from ._format import (
    METADATA_BYTES_MAX,
    PIECE_BYTES,
    Pointer,
    Write,
    decode_pointer,
    document_problem,
    is_group,
    is_metadata,
    lost_update,
    plan_writes,
    require_key,
    split,
)
from ._manifest import CommitRow, Manifest, Staging

_CACHED_POINTERS_MAX = 16_384
_REASON_CHARACTERS_MAX = 1000


@dataclass(frozen=True)
class Storage:
    """The two halves of a dataset."""

    manifest: Manifest
    blobs: Blobs
    chunk_bytes_max: int

    def require_size(self, key: str, size: int) -> None:
        """Readers check it too, because a forged pointer can list one stored piece thousands of times."""
        limit, remedy = self.chunk_bytes_max, "use smaller chunks, or pass a larger chunk_bytes_max to client.dataset()"
        if is_metadata(key):
            limit, remedy = METADATA_BYTES_MAX, "store large attributes as arrays"
        if size > limit:
            raise UsageError(f"{key!r} has {size:,} bytes, and the limit is {limit:,}; {remedy}")


class View:
    """One immutable version. It is thread-safe, and can be pickled."""

    writer: str | None = None

    def __init__(self, storage: Storage, base: CommitRow) -> None:
        self.storage = storage
        self.base = base
        self.version = base.version
        self._cache: dict[str, str | None] = {}

    def __reduce__(self) -> tuple[Any, ...]:
        return View, (self.storage, self.base)

    @property
    def identity(self) -> tuple[str, CommitRow, str | None]:
        return self.storage.manifest.id, self.base, self.writer

    def committed_pointers(self, keys: Sequence[str]) -> dict[str, Pointer | None]:
        cache = self._cache  # Another thread may replace it, but never removes a key.
        found = {key: cache[key] for key in keys if key in cache}
        if missing := [key for key in dict.fromkeys(keys) if key not in found]:
            found |= self.storage.manifest.look_up(missing, self.base)
            if len(cache) > _CACHED_POINTERS_MAX:
                self._cache = {}
            self._cache.update(found)
        return {key: decode_pointer(key, found[key]) for key in keys}

    def pointers(self, keys: Sequence[str]) -> dict[str, Pointer | None]:
        return self.committed_pointers(keys)

    def keys(self, prefix: str) -> list[str]:
        return sorted(self.storage.manifest.keys(prefix, self.base))

    def children(self, prefix: str) -> list[str]:
        return sorted(self.storage.manifest.children(prefix, self.base))

    def node_types(self, keys: Sequence[str]) -> dict[str, str]:
        """Maps each metadata key that has a value to "array" or "group". It holds one document at a time."""
        pointers = self.pointers(keys)
        documents = ((key, self._read([(key, slice(None))], pointers)[0]) for key in keys)
        return {key: "group" if is_group(bytes(each)) else "array" for key, each in documents if each is not None}

    def read(self, requests: Sequence[tuple[str, slice]]) -> list[memoryview | None]:
        """Returns each (key, byte range), or None for a key without a value. Every byte is verified."""
        return [value for _, value in self.read_with_pointers(requests)]

    def read_with_pointers(
        self, requests: Sequence[tuple[str, slice]]
    ) -> list[tuple[Pointer | None, memoryview | None]]:
        pointers = self.pointers([key for key, _ in requests])
        return [
            (pointers[key], value) for (key, _), value in zip(requests, self._read(requests, pointers), strict=True)
        ]

    def _read(
        self, requests: Sequence[tuple[str, slice]], pointers: Mapping[str, Pointer | None]
    ) -> list[memoryview | None]:
        wanted: dict[tuple[str, int], Pointer] = {}
        for key, span in requests:
            if pointer := pointers[key]:
                self.storage.require_size(key, len(range(pointer.size)[span]))
                wanted |= {(key, number): pointer for number in _piece_numbers(pointer, span)}
        pieces = self._read_pieces(wanted)
        values: list[memoryview | None] = []
        for key, span in requests:
            if pointer := pointers[key]:
                numbers = _piece_numbers(pointer, span)
                start, stop, _ = span.indices(pointer.size)
                skipped = numbers.start * PIECE_BYTES
                joined = b"".join([pieces[key, number] for number in numbers])  # One piece is not copied.
                if is_metadata(key) and (problem := document_problem(joined)):
                    raise VerificationError(f"{key!r} is unsafe to read: {problem}; write it again, or delete it")
                values.append(memoryview(joined)[start - skipped : stop - skipped])
            else:
                values.append(None)
        return values

    def _read_pieces(self, wanted: Mapping[tuple[str, int], Pointer]) -> dict[tuple[str, int], bytes]:
        remote = [(pointer, number) for (_, number), pointer in wanted.items() if pointer.inline is None]
        fetched = iter(self.storage.blobs.get(remote) if remote else ())
        pieces = {}
        for (key, number), pointer in wanted.items():
            piece = next(fetched) if pointer.inline is None else bytes(split(pointer.inline)[number])
            if piece is not None and pointer.matches(number, piece):
                pieces[key, number] = piece
                continue
            self.storage.manifest.require(self.base)
            if pointer.inline is None:  # After a restore, the records that were read ahead are those of the old topic.
                (piece,) = self.storage.blobs.get([(pointer, number)], uncached=True)
            if piece is None or not pointer.matches(number, piece):
                raise VerificationError(
                    f"{key!r} in version {self.version} of dataset {self.storage.manifest.name!r} is corrupt: piece "
                    f"{number} of {pointer.blob or 'its entry'} {'is missing' if piece is None else 'has a wrong hash'}"
                    ". Write the chunk again, or read another version."
                )
            pieces[key, number] = piece
        return pieces


def _piece_numbers(pointer: Pointer, span: slice) -> range:
    start, stop, _ = span.indices(pointer.size)
    return range(start // PIECE_BYTES, -(-stop // PIECE_BYTES)) if start < stop else range(0)


class Draft(View):
    """A base version and the uncommitted changes of one transaction.

    Values are uploaded at once, and only their pointers wait for the commit. They are kept in memory until the draft
    is shared, as pickling does, and in the staging table from then on.
    """

    writer: str

    def __init__(self, storage: Storage, base: CommitRow, joined: str | None = None) -> None:
        super().__init__(storage, base)
        self.writer = joined or secrets.token_hex(16)
        self._owner = None if joined else os.getpid()
        self._lock = threading.Lock()
        self._changes: dict[str, Pointer | None] = {}
        self._staging = Staging(storage.manifest, self.writer, base.version) if joined else None
        self._failure: BaseException | None = None
        self._has_reported_failure = False
        self._ended = False
        self._is_in_doubt = False
        self._writes: list[Write] = []
        self._topic_ids = [] if joined else storage.manifest.topic_ids(cached=True)

    def __reduce__(self) -> tuple[Any, ...]:
        self.share()
        return Draft, (self.storage, self.base, self.writer)

    def __del__(self) -> None:
        if self._owner == os.getpid() and not self._ended and (self._changes or self._staging):
            warnings.warn(
                f"a transaction on dataset {self.storage.manifest.name!r} was never committed, so its writes are lost; "
                "use `with dataset.commit() as transaction`, or call the transaction's commit() or abort()",
                RuntimeWarning,
                stacklevel=1,
            )

    def share(self) -> None:
        """Makes the transaction available to other processes."""
        self._check()
        with self._lock:
            if self._staging is None:
                staging = Staging(self.storage.manifest, self.writer, self.version)
                staging.open(self._changes)
                self._staging, self._changes = staging, {}

    def _check(self) -> None:
        if self._ended:
            raise UsageError("the transaction has ended; read from dataset.snapshot(), or begin another")
        if self._staging is None and self._owner != os.getpid():
            raise ForkError("a forked process cannot use this transaction; call its share() before the fork")

    def pointers(self, keys: Sequence[str]) -> dict[str, Pointer | None]:
        self._check()
        with self._lock:
            staging, changed = self._staging, {key: self._changes[key] for key in keys if key in self._changes}
        if staging:
            changed = staging.look_up(keys)
        return self.committed_pointers([key for key in keys if key not in changed]) | changed

    def _changed_below(self, prefix: str) -> dict[str, Pointer | None]:
        self._check()
        with self._lock:
            if self._staging is None:
                return {key: pointer for key, pointer in self._changes.items() if key.startswith(prefix)}
        return self._staging.scan(prefix)

    def keys(self, prefix: str) -> list[str]:
        changed = self._changed_below(prefix)
        unchanged = [key for key in super().keys(prefix) if key not in changed]
        return sorted(unchanged + [key for key, pointer in changed.items() if pointer])

    def children(self, prefix: str) -> list[str]:
        changed = self._changed_below(prefix)
        # A deletion may have removed the last key of a child, which only a complete listing shows.
        known, keys = ([], self.keys(prefix)) if None in changed.values() else (super().children(prefix), list(changed))
        return sorted({*known, *(key[len(prefix) :].partition("/")[0] for key in keys)})

    def fail(self, error: BaseException) -> None:
        """Forbids the commit. One failed chunk leaves an array half written, even if the caller catches the error."""
        self._failure = self._failure or error
        try:
            self._report_failure(f"{type(error).__name__}: {error}")
        except Error as cause:
            error.add_note(f"The transaction's owner must not commit, and could not be notified: {cause}")

    def _report_failure(self, reason: str) -> None:
        if (staging := self._staging) and self._owner != os.getpid() and not self._has_reported_failure:
            staging.fail(reason[:_REASON_CHARACTERS_MAX].encode(errors="replace").decode().replace("\0", "?"))
            self._has_reported_failure = True

    def write(
        self, values: Sequence[tuple[str, bytes | None]], seen: Mapping[str, Pointer | None] | None = None
    ) -> None:
        """Sets each key, or deletes it if the value is None.

        Args:
            seen: The pointers from which values were computed. If one is no longer current, ConflictError is raised.
        """
        self._check()
        seen = seen or {}
        try:
            counts = collections.Counter(key for key, _ in values)
            if repeated := [key for key in seen if counts[key] > 1]:
                raise lost_update(repeated)
            changes = self._upload(dict(values))
            with self._lock:
                self._check()
                staging = self._staging
                if staging is None:
                    if stale := [key for key, pointer in seen.items() if self._changes.get(key, pointer) != pointer]:
                        raise lost_update(stale)
                    self._changes |= changes
            if staging:
                staging.put(changes, seen)
        except BaseException as error:
            self.fail(error)
            raise

    def _upload(self, values: Mapping[str, bytes | None]) -> dict[str, Pointer | None]:
        changes: dict[str, Pointer | None] = dict.fromkeys(values)
        uploads = []
        for key, data in values.items():
            require_key(key)
            if data is None:
                continue
            self.storage.require_size(key, len(data))
            if is_metadata(key) and (problem := document_problem(data)):
                raise UsageError(f"cannot store {key!r}: {problem}")
            pointer = changes[key] = Pointer.describe(key, data, self.version)
            if pointer.blob:
                uploads.append((key, pointer, (pointer.blob, data)))
        locations = self.storage.blobs.put([blob for _, _, blob in uploads]) if uploads else []
        for (key, pointer, _), offsets in zip(uploads, locations, strict=True):
            changes[key] = dataclasses.replace(pointer, offsets=offsets)
        return changes

    def commit(self, message: str) -> int:
        """Returns the new version, or the base version if nothing has changed."""
        if self._owner != os.getpid():
            raise UsageError("only the process that began a transaction can commit it")
        if not self._is_in_doubt:
            self._prepare()
        if not self._writes:
            return self.version
        try:
            return self.storage.manifest.commit(self.writer, self.base, self._writes, message, self._topic_ids)
        except (OutcomeUnknownError, KeyboardInterrupt) as error:
            self._is_in_doubt = True
            error.add_note("Call commit() on the transaction again: it succeeds at most once.")
            raise
        except UnavailableError as error:
            if self._is_in_doubt:
                raise OutcomeUnknownError(f"it is still unknown whether the commit has succeeded: {error}") from error
            raise

    def _prepare(self) -> None:
        with self._lock:
            self._check()
            self._ended = True
        try:
            if self._failure:
                raise UsageError(f"cannot commit, because an earlier write failed: {self._failure}") from self._failure
            changes = self._staging.seal() if self._staging else self._changes
            self._writes = plan_writes(changes, self.committed_pointers(list(filter(is_metadata, changes))))
            if self._staging and not self._writes and self.storage.manifest.was_restored(self._topic_ids):
                raise ConflictError("a restore or failover may have removed the staged changes; run the commit again")
        except NotFoundError as error:
            raise ConflictError(f"cannot commit: {error}") from error
        except OutcomeUnknownError as error:
            raise UnavailableError(f"cannot read the staged changes, so nothing was committed: {error}") from error
        finally:
            self.abort()

    def abort(self) -> None:
        """Ends the transaction. Garbage collection deletes the values that it has uploaded."""
        self._report_failure("it has aborted the transaction")
        with self._lock:
            self._ended = True
            staging, self._staging, self._changes = self._staging, None, {}
        if staging and self._owner == os.getpid():
            staging.discard()


class Drafts:
    """Begins transactions. Each inherits the cached metadata of the last one, as far as it is still current."""

    def __init__(self, storage: Storage) -> None:
        self._storage = storage
        self._last: tuple[CommitRow, dict[str, str | None]] | None = None

    def __reduce__(self) -> tuple[Any, ...]:
        return Drafts, (self._storage,)

    def begin(self) -> Draft:
        manifest, last = self._storage.manifest, self._last
        if last and (changes := manifest.changes_since(last[0])):
            base, changed = changes
            cache = {key: entry for key, entry in last[1].copy().items() if is_metadata(key) and key not in changed}
        else:
            base, cache = manifest.latest(), {}
        draft = Draft(self._storage, base)
        draft._cache, self._last = cache, (base, cache)
        return draft
