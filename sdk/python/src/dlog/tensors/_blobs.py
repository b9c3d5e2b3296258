"""Immutable blobs, in a compacted topic or in a bucket. A blob is written before the commit that refers to it."""

import concurrent.futures
import contextlib
import copy
import itertools
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Protocol
from urllib.parse import urlsplit

import pyarrow as pa
import pyarrow.fs

from .._admin import Admin, Setting
from .._sql import identifier, literal
from ..errors import AlreadyExistsError, PermissionDeniedError, UnavailableError, UsageError
from ._connection import MESSAGE_BYTES_MAX, Connection, Fetcher
from ._format import PIECE_BYTES, Pointer, split

_BUCKET_THREADS = 16
_MARKER = "dataset"
_MARKER_BYTES_MAX = 1024
_DAY_MS = 86_400_000
_TOPIC_SETTINGS: dict[str, Setting] = {
    "cleanup.policy": "compact",
    "max.message.bytes": MESSAGE_BYTES_MAX,
    # Compaction frees only closed segments.
    "segment.ms": _DAY_MS,
    # Daily backups then stay incremental, and can restore any point in time.
    "min.compaction.lag.ms": 2 * _DAY_MS,
    "delete.retention.ms": 7 * _DAY_MS,
    # A mirror copies a topic with a schema at the same snapshots as the manifest. No record has this column.
    "schema": "unused VARCHAR",
}


class Blobs(Protocol):
    def put(self, blobs: Sequence[tuple[str, bytes]]) -> list[tuple[int, ...]]:
        """Stores each (name, data) durably, and returns the `offsets` for its pointer."""

    def get(self, pieces: Sequence[tuple[Pointer, int]], *, uncached: bool = False) -> list[bytes | None]:
        """Returns each (pointer, piece number) unverified, or None if it is missing."""

    def entries(self) -> Iterator[str]:
        """Yields all that is stored. The part of an entry before the first period is its blob's name."""

    def delete(self, entries: Sequence[str]) -> None:
        """Deletes entries. Missing ones are ignored."""


def create_topic(admin: Admin, topic: str) -> bool:
    """Creates a topic for blobs, or adopts that of an interrupted or concurrent call. Returns whether it is empty."""
    try:
        admin.create_topic(topic, partitions=1, settings=_TOPIC_SETTINGS)
    except AlreadyExistsError:
        if any(admin.offsets(topic).values()):
            return False
        if admin.settings(topic).get("cleanup.policy") != "compact":
            raise AlreadyExistsError(
                f"the topic {topic!r} exists, and its retention would delete chunks; delete it, or use another name"
            ) from None
    return True


class TopicBlobs:
    """One record per piece. Compaction keeps offsets, and frees a piece some time after its tombstone.

    Keys end with the dataset's id, so that a manifest that is renamed or restored beside the topic of another dataset
    cannot collect its chunks.
    """

    def __init__(self, connection: Connection, topic: str, dataset_id: str) -> None:
        self._connection = connection
        self._topic = topic
        self._dataset_id = dataset_id

    def put(self, blobs: Sequence[tuple[str, bytes]]) -> list[tuple[int, ...]]:
        records = [
            [(f"{name}.{number}.{self._dataset_id}", piece) for number, piece in enumerate(split(data))]
            for name, data in blobs
        ]
        offsets = iter(self._connection.current().upload(self._topic, list(itertools.chain(*records))))
        return [tuple(itertools.islice(offsets, len(pieces))) for pieces in records]

    def get(self, pieces: Sequence[tuple[Pointer, int]], *, uncached: bool = False) -> list[bytes | None]:
        offsets = [pointer.offsets[number] for pointer, number in pieces if pointer.offsets]
        connection = self._connection.current()
        pool = connection.fetchers(self._topic, self._dataset_id)
        with Fetcher(connection.client, self._topic) if uncached else pool.borrow() as fetcher:
            values = iter(fetcher.fetch(offsets))
        return [next(values) if pointer.offsets else None for pointer, _ in pieces]

    def entries(self) -> Iterator[str]:
        query = f"""SELECT _key AS entry FROM {identifier(self._topic)}
            WHERE ends_with(_key, {literal(f".{self._dataset_id}")})
            GROUP BY _key HAVING bool_and(coalesce(cardinality(_headers), 0) > 0)"""
        return (row["entry"] for row in self._connection.current().client.query_sql(query))

    def delete(self, entries: Sequence[str]) -> None:
        self._connection.current().upload(self._topic, [(entry, None) for entry in entries])


class BucketBlobs:
    """One object per blob, under URI/DATASET_ID/.

    An interrupted upload can leave a partial object. No version refers to it, because each name is used once.

    A restored or mirrored manifest has the same id as the original, and each would collect the blobs of the other.
    So the marker object names the one `owner`, a cluster and a dataset name, that may write and delete.
    """

    def __init__(self, uri: str, dataset_id: str, owner: str) -> None:
        self._owner = owner
        self._was_owner = False
        parts = urlsplit(uri)
        if parts.password:
            raise UsageError("the bucket's URI would reveal its password to workers; use environment variables")
        if parts.scheme == "s3" and "allow_delayed_open" not in parts.query:
            # A small blob then takes one request, instead of the three of a multipart upload.
            uri += f"{'&' if parts.query else '?'}allow_delayed_open=true"
        try:
            self._files, root = pyarrow.fs.FileSystem.from_uri(uri)
        except (pa.ArrowException, OSError) as error:
            raise UsageError(f"cannot open the bucket {uri!r}: {error}") from error
        self._root = f"{root.rstrip('/')}/{dataset_id}"

    @contextlib.contextmanager
    def _translating(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            is_denied = isinstance(error, PermissionError) or "ACCESS_DENIED" in str(error)
            kind = PermissionDeniedError if is_denied else UnavailableError
            raise kind(f"cannot access {self._root!r} in the bucket: {error}") from error

    def _each[T, R](self, function: Callable[[T], R], items: Sequence[T]) -> list[R]:
        with self._translating(), concurrent.futures.ThreadPoolExecutor(_BUCKET_THREADS) as threads:
            return list(threads.map(function, items))

    def mark(self) -> None:
        self._write([(_MARKER, self._owner.encode())])

    def read_owner(self) -> str | None:
        """Returns None for a mistyped URI, under which a writer would commit chunks that no reader finds."""
        (marker,) = self.get([(Pointer(0, (), blob=_MARKER), 0)])
        owner = None if marker is None else marker[:_MARKER_BYTES_MAX].decode(errors="replace")
        self._was_owner = owner == self._owner
        return owner

    def predecessors(self) -> list[str]:
        """Returns the other directories under the URI that have the same owner, and have blobs."""
        selector = pyarrow.fs.FileSelector(self._root.rpartition("/")[0], allow_not_found=True)
        with self._translating():
            directories = [info for info in self._files.get_file_info(selector) if not info.is_file]

        def is_predecessor(path: str) -> bool:
            other = copy.copy(self)
            other._root = path
            return other.is_owner() and any(entry != _MARKER for entry in other.entries())

        paths = [info.path for info in directories if re.fullmatch("[0-9a-f]{32}", info.base_name)]
        return list(itertools.compress(paths, self._each(is_predecessor, paths)))

    def is_owner(self) -> bool:
        return self.read_owner() == self._owner

    def require_owner(self) -> None:
        if (owner := self.read_owner()) != self._owner:
            raise UsageError(
                f"{self._root!r} in the bucket belongs to the cluster and dataset {owner!r}, not to {self._owner!r}; "
                "if this copy replaces that dataset, stop its clients and call adopt_bucket()"
            )

    def put(self, blobs: Sequence[tuple[str, bytes]]) -> list[tuple[int, ...]]:
        if not self._was_owner:
            self.require_owner()
        return self._write(blobs)

    def _write(self, blobs: Sequence[tuple[str, bytes]]) -> list[tuple[int, ...]]:
        def write(blob: tuple[str, bytes]) -> tuple[int, ...]:
            if self._files.type_name == "local":
                self._files.create_dir(self._root)
            with self._files.open_output_stream(f"{self._root}/{blob[0]}", compression=None) as stream:
                stream.write(blob[1])
            return ()

        return self._each(write, blobs)

    def get(self, pieces: Sequence[tuple[Pointer, int]], *, uncached: bool = False) -> list[bytes | None]:
        def read(piece: tuple[Pointer, int]) -> bytes | None:
            pointer, number = piece
            try:
                with self._files.open_input_file(f"{self._root}/{pointer.blob}") as file:
                    start = min(number * PIECE_BYTES, file.size())
                    data: bytes = file.read_at(min(PIECE_BYTES, file.size() - start), start)
                    return data
            except FileNotFoundError:
                return None

        return self._each(read, pieces)

    def entries(self) -> Iterator[str]:
        with self._translating():
            found = self._files.get_file_info(pyarrow.fs.FileSelector(self._root, allow_not_found=True))
        return (info.base_name for info in found if info.is_file)

    def delete(self, entries: Sequence[str]) -> None:
        def remove(entry: str) -> None:
            with contextlib.suppress(FileNotFoundError):
                self._files.delete_file(f"{self._root}/{entry}")

        self._each(remove, entries)
