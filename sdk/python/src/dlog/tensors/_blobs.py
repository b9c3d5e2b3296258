"""Immutable blobs, in a compacted topic or in a bucket. A blob is written before the commit that refers to it."""

import concurrent.futures
import contextlib
import itertools
from collections.abc import Callable, Iterator, Sequence
from typing import Protocol, TypeVar
from urllib.parse import urlsplit

import pyarrow as pa
import pyarrow.fs

from .._sql import identifier
from ..errors import PermissionDeniedError, UnavailableError, UsageError
from ._connection import Connection
from ._format import PIECE_BYTES, Pointer, split

T = TypeVar("T")
R = TypeVar("R")

_BUCKET_THREADS = 16
_MARKER = "dataset"


class Blobs(Protocol):
    def put(self, blobs: Sequence[tuple[str, bytes]]) -> list[tuple[int, ...]]:
        """Stores each (name, data) durably, and returns the `offsets` for its pointer."""

    def get(self, pieces: Sequence[tuple[Pointer, int]]) -> list[bytes | None]:
        """Returns each (pointer, piece number) unverified, or None if it is missing."""

    def entries(self) -> Iterator[str]:
        """Yields all that is stored. The part of an entry before the first period is its blob's name."""

    def delete(self, entries: Sequence[str]) -> None:
        """Deletes entries. Missing ones are ignored."""


class TopicBlobs:
    """One record per piece. Compaction keeps offsets, and frees a piece some time after its tombstone."""

    def __init__(self, connection: Connection, topic: str, dataset_id: str) -> None:
        self._connection = connection
        self._topic = topic
        self._dataset_id = dataset_id

    def put(self, blobs: Sequence[tuple[str, bytes]]) -> list[tuple[int, ...]]:
        records = [[(f"{name}.{number}", piece) for number, piece in enumerate(split(data))] for name, data in blobs]
        with self._connection.current().uploaders.borrow() as uploader:
            offsets = iter(uploader.upload(self._topic, list(itertools.chain(*records))))
        return [tuple(itertools.islice(offsets, len(pieces))) for pieces in records]

    def get(self, pieces: Sequence[tuple[Pointer, int]]) -> list[bytes | None]:
        offsets = [pointer.offsets[number] for pointer, number in pieces if pointer.offsets]
        with self._connection.current().fetchers(self._topic, self._dataset_id).borrow() as fetcher:
            values = iter(fetcher.fetch(offsets))
        return [next(values) if pointer.offsets else None for pointer, _ in pieces]

    def entries(self) -> Iterator[str]:
        query = f"""SELECT _key AS entry FROM {identifier(self._topic)}
            GROUP BY _key HAVING bool_and(coalesce(cardinality(_headers), 0) > 0)"""
        return (row["entry"] for row in self._connection.current().client.query_sql(query))

    def delete(self, entries: Sequence[str]) -> None:
        with self._connection.current().uploaders.borrow() as uploader:
            uploader.upload(self._topic, [(entry, None) for entry in entries])


class BucketBlobs:
    """One object per blob, under URI/DATASET_ID/.

    An interrupted upload can leave a partial object. No version refers to it, because each name is used once.
    """

    def __init__(self, uri: str, dataset_id: str) -> None:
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

    def _each(self, function: Callable[[T], R], items: Sequence[T]) -> list[R]:
        with self._translating(), concurrent.futures.ThreadPoolExecutor(_BUCKET_THREADS) as threads:
            return list(threads.map(function, items))

    def mark(self) -> None:
        self.put([(_MARKER, b"dlog")])

    def is_marked(self) -> bool:
        """A writer with a mistyped URI would otherwise commit chunks that no reader finds."""
        with self._translating():
            return bool(self._files.get_file_info(f"{self._root}/{_MARKER}").is_file)

    def put(self, blobs: Sequence[tuple[str, bytes]]) -> list[tuple[int, ...]]:
        def write(blob: tuple[str, bytes]) -> tuple[int, ...]:
            if self._files.type_name == "local":
                self._files.create_dir(self._root)
            with self._files.open_output_stream(f"{self._root}/{blob[0]}", compression=None) as stream:
                stream.write(blob[1])
            return ()

        return self._each(write, blobs)

    def get(self, pieces: Sequence[tuple[Pointer, int]]) -> list[bytes | None]:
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
