"""Import and export of plain Zarr, NumPy's .npy and safetensors. None needs a whole dataset in memory."""

import asyncio
import contextlib
import json
import math
import os
import shutil
import struct
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import safetensors
import zarr
import zarr.abc.store
import zarr.storage
from zarr.core.buffer import default_buffer_prototype
from zarr.core.sync import sync

from ..errors import AlreadyExistsError, NotFoundError, UsageError
from ._dataset import Dataset, Snapshot, Transaction, draft_of, node_path
from ._format import content_digest, is_metadata, piece_hash, split
from ._tensor import EXTENDED_DTYPES, Tensor

type Progress = Callable[[int, int], object] | None
"""Called with the work done and the total: bytes of arrays, or the number of keys for Zarr version 3."""
type FilePath = str | os.PathLike[str]
type ZarrSource = FilePath | zarr.abc.store.Store

_CONCURRENT_KEYS = 10
_SAFETENSORS_DTYPES: dict[str, np.dtype[Any]] = {
    "BOOL": np.dtype("?"),
    "C64": np.dtype("<c8"),
    "BF16": EXTENDED_DTYPES["bfloat16"],
    "F8_E4M3": EXTENDED_DTYPES["float8_e4m3fn"],
    "F8_E5M2": EXTENDED_DTYPES["float8_e5m2"],
    **{f"{kind.upper()}{8 * size}": np.dtype(f"<{kind}{size}") for kind in "iu" for size in (1, 2, 4, 8)},
    **{f"F{8 * size}": np.dtype(f"<f{size}") for size in (2, 4, 8)},
}


def _join(group: str, name: str) -> str:
    return f"{group}/{name}" if group and name else group or name


def _copy_arrays(pairs: Sequence[tuple[Any, Any, Tensor]], progress: Progress) -> None:
    """Copies each (source, target) in the blocks of the tensor that is one of them."""
    done, total = 0, sum(math.prod(tensor.shape) * tensor.dtype.itemsize for _, _, tensor in pairs)
    for source, target, tensor in pairs:
        for block in tensor.blocks():
            target[block] = values = np.asarray(source[block], tensor.dtype)
            done += values.nbytes
            if progress:
                progress(done, total)


@contextlib.contextmanager
def _published(path: FilePath) -> Iterator[Path]:
    """Yields a temporary path that gets the name `path` once it is complete."""
    if os.path.lexists(path):
        raise AlreadyExistsError(f"{os.fspath(path)!r} already exists; export to a new path")
    if not Path(path).parent.is_dir():
        raise NotFoundError(f"cannot export to {os.fspath(path)!r}: its directory does not exist")
    directory = tempfile.mkdtemp(prefix=".dlog-export-", dir=Path(path).parent)
    try:
        yield Path(directory, "export")
        Path(directory, "export").rename(path)
    finally:
        shutil.rmtree(directory)


@contextlib.contextmanager
def _importing(transaction: Transaction, source: object) -> Iterator[None]:
    draft = draft_of(transaction)
    try:
        yield
    except BaseException as error:
        draft.fail(error)
        if isinstance(error, OSError | ValueError | EOFError | safetensors.SafetensorError):
            raise UsageError(f"cannot import {source}: {error}") from error
        raise


# Zarr


def _open_store(source: ZarrSource) -> zarr.abc.store.Store:
    if isinstance(source, zarr.abc.store.Store):
        return source
    if not os.path.isdir(source):
        raise UsageError(f"{os.fspath(source)!r} is not a directory; for a URL or a zip file, pass a store of zarr")
    # An untrusted archive could otherwise copy the importer's own files into a dataset that others read.
    for directory, subdirectories, files in os.walk(source):
        for link in filter(os.path.islink, (os.path.join(directory, name) for name in subdirectories + files)):
            raise UsageError(f"{link!r} is a symbolic link; to follow it, pass zarr.storage.LocalStore(path)")
    return zarr.storage.LocalStore(Path(source), read_only=True)


async def _list(store: zarr.abc.store.Store) -> list[str]:
    return sorted([key async for key in store.list()])


async def _get(store: zarr.abc.store.Store, key: str) -> Any:
    if (value := await store.get(key, default_buffer_prototype())) is None:
        raise NotFoundError(f"{key!r} was deleted from {store} while it was read")
    return value


def _without_consolidated_metadata(document: Any) -> Any:
    """No commit updates this copy of the arrays' metadata, so the readers of a later export would see old shapes."""
    fields = json.loads(document.to_bytes())
    if not isinstance(fields, dict) or not fields.pop("consolidated_metadata", None):
        return document
    return default_buffer_prototype().buffer.from_bytes(json.dumps(fields, indent=2).encode())


def _copy_keys(source: zarr.abc.store.Store, target: zarr.abc.store.Store, group: str, progress: Progress) -> None:
    async def copy(key: str) -> None:
        value = await _get(source, key)
        if is_metadata(key) and not target.supports_consolidated_metadata:
            value = _without_consolidated_metadata(value)
        await target.set(_join(group, key), value)

    async def copy_all(batch: list[str]) -> None:
        for outcome in await asyncio.gather(*map(copy, batch), return_exceptions=True):
            if outcome is not None:
                raise outcome

    keys = sync(_list(source))
    for start in range(0, len(keys), _CONCURRENT_KEYS):
        sync(copy_all(keys[start : start + _CONCURRENT_KEYS]))
        if progress:
            progress(min(start + _CONCURRENT_KEYS, len(keys)), len(keys))


def import_zarr(transaction: Transaction, source: ZarrSource, group: str = "", *, progress: Progress = None) -> None:
    """Copies a Zarr version 3 directory or store to a new path, byte for byte except for consolidated metadata."""
    group = node_path(group)
    with _importing(transaction, source):
        store = _open_store(source)
        if zarr.open(store, mode="r").metadata.zarr_format != 3:
            raise UsageError(f"{source} has Zarr version 2; copy it with xarray, or convert it with `zarr migrate`")
        if transaction._draft.children(f"{group}/" if group else ""):
            raise AlreadyExistsError(f"cannot import into {group or '/'!r}: it is not empty")
        if group:
            zarr.open_group(transaction.store, path=group, mode="a")
        _copy_keys(store, transaction.store, group, progress)


def export_zarr(snapshot: Snapshot | Dataset, target: ZarrSource, *, progress: Progress = None) -> None:
    """Writes a version as plain Zarr, to an empty store or to a new directory that appears once it is complete."""
    snapshot = snapshot.snapshot() if isinstance(snapshot, Dataset) else snapshot
    if isinstance(target, zarr.abc.store.Store):
        if not sync(target.is_empty("")):
            raise AlreadyExistsError(f"cannot export to {target}: it is not empty")
        _copy_keys(snapshot.store, target, "", progress)
        return
    with _published(target) as directory:
        directory.mkdir()
        _copy_keys(snapshot.store, zarr.storage.LocalStore(directory), "", progress)


def digest(source: ZarrSource) -> str:
    """Reads a Zarr directory or store, and returns the hash that `Snapshot.digest` and receipts have for it."""
    store = _open_store(source)
    return content_digest(
        (key, map(piece_hash, split(sync(_get(store, key)).to_bytes()))) for key in sync(_list(store))
    )


# NumPy


def import_npy(
    transaction: Transaction, path: FilePath, name: str, *, progress: Progress = None, **options: Any
) -> Tensor:
    """Creates an array from a .npy file, and never unpickles. `options` are those of `Transaction.create`."""
    with _importing(transaction, path):
        source = np.lib.format.open_memmap(path, mode="r")
        tensor = transaction.create(name, source.shape, source.dtype.newbyteorder("="), **options)
        _copy_arrays([(source, tensor, tensor)], progress)
    return tensor


def export_npy(tensor: Tensor, path: FilePath, *, progress: Progress = None) -> None:
    """Writes an array to a new .npy file, which appears once it is complete."""
    if tensor.dtype.hasobject or tensor.dtype.name in EXTENDED_DTYPES:
        raise UsageError(f".npy files cannot hold {tensor.dtype}; export {tensor.name!r} as Zarr")
    with _published(path) as file:
        target = np.lib.format.open_memmap(file, mode="w+", dtype=tensor.dtype, shape=tensor.shape)
        _copy_arrays([(tensor, target, tensor)], progress)
        target.flush()


# safetensors. Its library lacks bfloat16 for NumPy and cannot write a file in parts, so the data is mapped here.


def _map_safetensors(path: FilePath, header: Mapping[str, Any], start: int, *, writable: bool) -> dict[str, Any]:
    data = np.memmap(path, np.uint8, "r+" if writable else "r")[start:]
    return {
        name: data[slice(*entry["data_offsets"])].view(_SAFETENSORS_DTYPES[entry["dtype"]]).reshape(entry["shape"])
        for name, entry in header.items()
    }


def import_safetensors(transaction: Transaction, path: FilePath, group: str = "", *, progress: Progress = None) -> None:
    """Creates an array in `group` for each tensor of a file. The file's metadata becomes a group attribute."""
    group = node_path(group)
    with _importing(transaction, path):
        with safetensors.safe_open(os.fspath(path), "numpy"), open(path, "rb") as file:  # It validates the header.
            (size,) = struct.unpack("<Q", file.read(8))
            header = json.loads(file.read(size))
        if metadata := header.pop("__metadata__", None):
            zarr.open_group(transaction.store, path=group, mode="a").attrs["safetensors"] = metadata
        if unknown := {entry["dtype"] for entry in header.values()} - _SAFETENSORS_DTYPES.keys():
            raise UsageError(f"cannot import {path}: the type {min(unknown)} is not supported")
        pairs = []
        for name, source in _map_safetensors(path, header, 8 + size, writable=False).items():
            tensor = transaction.create(_join(group, name), source.shape, source.dtype)
            pairs.append((source, tensor, tensor))
        _copy_arrays(pairs, progress)


def export_safetensors(
    snapshot: Snapshot | Dataset, path: FilePath, group: str = "", *, progress: Progress = None
) -> None:
    """Writes all arrays of a group to a new safetensors file, which appears once it is complete."""
    snapshot, group = snapshot.snapshot() if isinstance(snapshot, Dataset) else snapshot, node_path(group)
    if snapshot._kind(group) != "group":
        raise NotFoundError(f"{snapshot!r} has no group {group or '/'!r}; pass the group that contains the arrays")
    metadata = zarr.open_group(snapshot.store, path=group, mode="r").attrs.get("safetensors")
    tensors = {name[len(group) :].lstrip("/"): snapshot[name] for name in snapshot.arrays(group)}
    codes = {dtype: code for code, dtype in _SAFETENSORS_DTYPES.items()}
    header, end = {}, 0
    # Wider types come first, so that each tensor is aligned.
    for name, tensor in sorted(tensors.items(), key=lambda item: -item[1].dtype.itemsize):
        if tensor.dtype not in codes:
            raise UsageError(f"safetensors files cannot hold {tensor.name!r} of type {tensor.dtype}")
        start, end = end, end + math.prod(tensor.shape) * tensor.dtype.itemsize
        header[name] = {"dtype": codes[tensor.dtype], "shape": tensor.shape, "data_offsets": (start, end)}
    text = json.dumps(header | ({"__metadata__": metadata} if metadata else {})).encode()
    text += b" " * (-len(text) % 8)
    with _published(path) as file:
        file.write_bytes(struct.pack("<Q", len(text)) + text)
        os.truncate(file, 8 + len(text) + end)
        targets = _map_safetensors(file, header, 8 + len(text), writable=True)
        _copy_arrays([(tensor, targets[name], tensor) for name, tensor in tensors.items()], progress)
