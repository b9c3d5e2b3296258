"""The Zarr store: zarr's asynchronous interface over a view."""

import asyncio
import builtins
import functools
import inspect
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from typing import Any

import zarr.abc.store
from zarr.abc.store import ByteRequest, OffsetByteRequest, RangeByteRequest, SuffixByteRequest
from zarr.core.buffer import Buffer, BufferPrototype
from zarr.storage import StorePath

from ..errors import UsageError, VerificationError
from ._format import Pointer, is_metadata, key_problem
from ._view import Draft, View

_BATCH_MAX = 256
_PATH_METHODS = (StorePath.get.__code__, StorePath.set.__code__, StorePath.delete.__code__)


class _Batcher[Q, R]:
    """Runs concurrent requests as one blocking call, in a thread.

    zarr requests each chunk separately. The requests that arrive during one call share the next, and so share one
    SQL statement and one pass over the topic.
    """

    def __init__(self, call: Callable[[Sequence[Q]], Sequence[R]]) -> None:
        self._call = call
        self._waiting: dict[asyncio.AbstractEventLoop, list[tuple[Q, asyncio.Future[R]]]] = {}
        self._tasks: set[asyncio.Task[None]] = set()

    async def submit(self, request: Q) -> R:
        loop = asyncio.get_running_loop()
        if loop not in self._waiting:
            self._waiting[loop] = []
            self._tasks.add(task := loop.create_task(self._drain(loop)))
            task.add_done_callback(self._tasks.discard)
        future: asyncio.Future[R] = loop.create_future()
        self._waiting[loop].append((request, future))
        return await future

    async def _drain(self, loop: asyncio.AbstractEventLoop) -> None:
        waiting = self._waiting[loop]
        try:
            while batch := waiting[:_BATCH_MAX]:
                await self._serve(batch)
                del waiting[: len(batch)]
        finally:
            for _, future in self._waiting.pop(loop):
                future.cancel()

    async def _serve(self, batch: Sequence[tuple[Q, asyncio.Future[R]]]) -> None:
        try:
            results = await asyncio.to_thread(self._call, [request for request, _ in batch])
        except Exception as error:
            for each in batch:
                if isinstance(error, VerificationError) and len(batch) > 1:
                    await self._serve([each])  # A corrupt chunk must not fail the reads of other chunks.
                elif not each[1].done():
                    each[1].set_exception(error)
        else:
            for (_, future), result in zip(batch, results, strict=True):
                if not future.done():
                    future.set_result(result)


def _span(byte_range: ByteRequest | None) -> slice:
    match byte_range:
        case None:
            return slice(None)
        case RangeByteRequest(start, end):
            return slice(start, end)
        case OffsetByteRequest(offset):
            return slice(offset, None)
        case SuffixByteRequest(suffix):
            return slice(-suffix, None) if suffix else slice(0, 0)
    raise TypeError(f"Unexpected byte_range, got {byte_range!r}.")


def _directory(prefix: str) -> str:
    return prefix if not prefix or prefix.endswith("/") else f"{prefix}/"


def _seen_by_caller(key: str) -> dict[str, Pointer | None]:
    """Returns the pointer that the calling zarr operation has read for a chunk, as a mapping that the store updates.

    zarr changes part of a chunk with a `get` and a `set`, in different tasks. The store interface does not relate
    them, so a lost update would look like a read that precedes two deliberate overwrites. Only the StorePath that makes
    both calls tells these apart: zarr creates one for each chunk of each operation.
    """
    frame = None if is_metadata(key) else inspect.currentframe()
    while frame and frame.f_code not in _PATH_METHODS:
        frame = frame.f_back
    seen: dict[str, Pointer | None] = vars(frame.f_locals["self"]).setdefault("_dlog_seen", {}) if frame else {}
    return seen


def _write_batch(draft: Draft, batch: Sequence[tuple[str, bytes | None, dict[str, Pointer | None]]]) -> list[None]:
    draft.write([(key, data) for key, data, _ in batch], {key: seen[key] for key, _, seen in batch if key in seen})
    return [None] * len(batch)


class Store(zarr.abc.store.Store):
    """A Zarr version 3 store on a snapshot or a transaction. Get it from their `store` attribute.

    It can be pickled for Dask and other workers. The copies of a transaction's store write into that transaction.
    """

    supports_writes = True
    supports_deletes = True
    supports_listing = True
    # Listing is cheap, and a consolidated document would make the writers of different arrays conflict.
    supports_consolidated_metadata = False

    def __init__(self, view: View, read_only: bool = False) -> None:
        if not read_only and not isinstance(view, Draft):
            raise UsageError("a snapshot is read-only; write to the store of dataset.commit()")
        super().__init__(read_only=read_only)
        self._view = view
        self._reads = _Batcher(view.read_with_pointers)
        self._writes = _Batcher(functools.partial(_write_batch, view)) if isinstance(view, Draft) else None

    def __reduce__(self) -> tuple[Any, ...]:
        return Store, (self._view, self.read_only)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Store) and self._view.identity == other._view.identity

    def __repr__(self) -> str:
        kind = "transaction at" if self._view.writer else "version"
        return f"<dlog.tensors.Store {self._view.storage.manifest.name!r}, {kind} {self._view.version}>"

    def with_read_only(self, read_only: bool = False) -> Store:
        return Store(self._view, read_only)

    async def get(self, key: str, prototype: BufferPrototype, byte_range: ByteRequest | None = None) -> Buffer | None:
        span = _span(byte_range)
        pointer, data = (None, None) if key_problem(key) else await self._reads.submit((key, span))
        if self._writes:
            _seen_by_caller(key)[key] = pointer
        return None if data is None else prototype.buffer.from_bytes(data)

    async def get_partial_values(
        self, prototype: BufferPrototype, key_ranges: Iterable[tuple[str, ByteRequest | None]]
    ) -> builtins.list[Buffer | None]:
        return await asyncio.gather(*(self.get(key, prototype, byte_range) for key, byte_range in key_ranges))

    async def _pointer(self, key: str) -> Pointer | None:
        return None if key_problem(key) else (await asyncio.to_thread(self._view.pointers, [key]))[key]

    async def exists(self, key: str) -> bool:
        return await self._pointer(key) is not None

    async def getsize(self, key: str) -> int:
        if (pointer := await self._pointer(key)) is None:
            raise FileNotFoundError(key)
        return pointer.size

    async def _write(self, key: str, data: bytes | None) -> None:
        self._check_writable()
        assert self._writes is not None
        seen = _seen_by_caller(key)
        await self._writes.submit((key, data, seen))
        seen.pop(key, None)

    async def set(self, key: str, value: Buffer) -> None:
        await self._write(key, value.to_bytes())

    async def delete(self, key: str) -> None:
        self._check_writable()
        if not key_problem(key):
            await self._write(key, None)

    async def delete_dir(self, prefix: str) -> None:
        self._check_writable()
        assert isinstance(self._view, Draft)
        keys = await asyncio.to_thread(self._view.keys, _directory(prefix))
        await asyncio.to_thread(self._view.write, [(key, None) for key in keys])

    def list(self) -> AsyncIterator[str]:
        return self.list_prefix("")

    async def list_prefix(self, prefix: str) -> AsyncIterator[str]:
        for key in await asyncio.to_thread(self._view.keys, prefix):
            yield key

    async def list_dir(self, prefix: str) -> AsyncIterator[str]:
        for child in await asyncio.to_thread(self._view.children, _directory(prefix.rstrip("/"))):
            yield child
