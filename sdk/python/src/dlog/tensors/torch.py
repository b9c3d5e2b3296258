"""Checkpoints and a rendezvous store for `torch.distributed`. It needs the extra `torch`.

A checkpoint is a group with an array of bytes for each rank, and a JSON index of the shards in them. All ranks write
into one transaction, so a checkpoint is complete or absent. PyTorch's planners do the resharding.
"""

import base64
import dataclasses
import io
import json
import math
import os
import pickle
import time
from collections.abc import Sequence
from datetime import timedelta
from typing import Any

import torch
import torch.distributed
import zarr
from torch.distributed.checkpoint import metadata as model
from torch.distributed.checkpoint.planner import LoadItemType, LoadPlan, LoadPlanner, ReadItem, SavePlan, SavePlanner
from torch.distributed.checkpoint.storage import StorageReader, StorageWriter, WriteResult
from torch.futures import Future

from .._client import Client
from .._sql import identifier, literal
from ..errors import NotFoundError, UsageError, VerificationError
from ._dataset import Dataset, Snapshot, Transaction
from ._kinds import Media, MediaWriter, put_media
from ._manifest import create_if_missing

__all__ = ["CheckpointReader", "CheckpointWriter", "RendezvousStore"]

_POLL_INTERVAL_MAX_S = 0.25


def _completed(result: Any) -> Any:
    future: Any = Future()
    future.set_result(result)
    return future


class CheckpointWriter(StorageWriter):
    """The `storage_writer` for `torch.distributed.checkpoint.save`. Use one for one save at a time.

    Each save commits a version of the dataset that replaces `group`. Earlier checkpoints remain in its history.
    Afterwards, `version` is that version on the coordinator, and None on other ranks.
    """

    def __init__(self, dataset: Dataset, group: str = "checkpoint", message: str = "") -> None:
        self._dataset = dataset
        self._group = group
        self._message = message
        self._transaction: Transaction | None = None
        self.version: int | None = None

    @classmethod
    def validate_checkpoint_id(cls, checkpoint_id: str | os.PathLike[str]) -> bool:
        return False

    def reset(self, checkpoint_id: str | os.PathLike[str] | None = None) -> None:
        self._group = os.fspath(checkpoint_id or self._group)

    def set_up_storage_writer(self, is_coordinator: bool, *args: Any, **kwargs: Any) -> None:
        if not kwargs.get("use_collectives", True):
            raise UsageError("an atomic checkpoint needs use_collectives=True")
        self._transaction = self.version = None

    def prepare_local_plan(self, plan: SavePlan) -> SavePlan:
        return plan

    def prepare_global_plan(self, plans: list[SavePlan]) -> list[SavePlan]:
        transaction = self._transaction = self._dataset.commit(self._message)
        zarr.create_group(transaction.store, path=self._group, overwrite=True)
        token = transaction.share() if len(plans) > 1 else None
        return [dataclasses.replace(plan, storage_data=(token, rank)) for rank, plan in enumerate(plans)]

    def write_data(self, plan: SavePlan, planner: SavePlanner) -> Any:
        token, rank = plan.storage_data
        transaction = self._transaction or self._dataset.join(token)
        file = MediaWriter(transaction, f"{self._group}/{rank}", "application/octet-stream", overwrite=False)
        results = []
        for item in plan.items:
            value, start = planner.resolve_data(item), file.size
            if isinstance(value, io.BytesIO):
                _require_plain(item.index.fqn, value.getvalue())
                file.write(value.getvalue())
            else:
                flat = value.detach().cpu().resolve_conj().resolve_neg().contiguous().reshape(-1)
                file.write(flat.view(torch.uint8).numpy().data if flat.numel() else b"")
            results.append(WriteResult(item.index, file.size - start, (rank, start)))
        file.finish()
        return _completed(results)

    def finish(self, metadata: model.Metadata, results: list[list[WriteResult]]) -> None:
        assert self._transaction is not None
        places = {each.index: (*each.storage_data, each.size_in_bytes) for rank in results for each in rank}
        entries: dict[str, Any] = {}
        for name, entry in metadata.state_dict_metadata.items():
            if isinstance(entry, model.TensorStorageMetadata):
                shards = [
                    (each.offsets, each.sizes, places[model.MetadataIndex(name, each.offsets)]) for each in entry.chunks
                ]
                entries[name] = {"dtype": str(entry.properties.dtype), "shape": entry.size, "shards": shards}
            else:
                entries[name] = {"place": places[model.MetadataIndex(name)]}
        index = json.dumps({"entries": entries, "paths": metadata.planner_data}).encode()
        put_media(self._transaction, f"{self._group}/index", index, "application/json")
        self.version = self._transaction.commit()


def _require_plain(name: str, data: bytes) -> Any:
    """PyTorch's planner unpickles without restriction, which would let a dataset's writers run code in its readers."""
    try:
        return torch.load(io.BytesIO(data), weights_only=True)
    except pickle.UnpicklingError as error:
        raise UsageError(
            f"{name!r} in the checkpoint is not plain data; allow its class with torch.serialization.add_safe_globals"
        ) from error


class CheckpointReader(StorageReader):
    """The `storage_reader` for `torch.distributed.checkpoint.load`, under any layout of ranks.

    All ranks must pass the same version; the load fails otherwise. Each reads only the shards that overlap its own.
    """

    def __init__(self, snapshot: Snapshot, group: str = "checkpoint") -> None:
        self._snapshot = snapshot
        self._group = group
        self._shards: dict[model.MetadataIndex, tuple[Sequence[int], Any, Sequence[int]]] = {}

    @classmethod
    def validate_checkpoint_id(cls, checkpoint_id: str | os.PathLike[str]) -> bool:
        return False

    def reset(self, checkpoint_id: str | os.PathLike[str] | None = None) -> None:
        self._group = os.fspath(checkpoint_id or self._group)

    def read_metadata(self) -> model.Metadata:
        if f"{self._group}/index" not in self._snapshot:
            raise NotFoundError(f"{self._snapshot} has no checkpoint {self._group!r}")
        file = Media(self._snapshot[f"{self._group}/index"])
        try:
            return self._parse_index(json.loads(self._read_bytes("index", file, file.size)))
        except (ValueError, KeyError, TypeError, AttributeError, RecursionError) as error:
            raise VerificationError(f"the index of the checkpoint {self._group!r} is corrupt: {error!r}") from error

    def _read_bytes(self, name: str, file: Media, size: int) -> bytes:
        """An array of any length can consist of fill values, so its length is no bound."""
        if size > (limit := self._snapshot._view.storage.chunk_bytes_max):
            raise UsageError(
                f"{name!r} in the checkpoint has {size:,} bytes, and the limit is {limit:,}; "
                "pass a larger chunk_bytes_max to client.dataset()"
            )
        return file.read(size)

    def _parse_index(self, index: Any) -> model.Metadata:
        entries: dict[str, Any] = {}
        for name, entry in index["entries"].items():
            if "place" in entry:
                entries[name] = model.BytesStorageMetadata()
                self._shards[model.MetadataIndex(name)] = (entry["place"], None, ())
                continue
            dtype = getattr(torch, entry["dtype"].removeprefix("torch."), None)
            if not isinstance(dtype, torch.dtype):
                raise VerificationError(f"{name!r} in the checkpoint has the unknown type {entry['dtype']!r}")
            chunks = []
            for offsets, sizes, place in entry["shards"]:
                # The planner compares the shape with the caller's tensor, which therefore bounds each allocation.
                axes = zip(offsets, sizes, entry["shape"], strict=True)
                if math.prod(sizes) and not all(0 <= start < start + size <= end for start, size, end in axes):
                    raise ValueError(f"a shard of {name!r} is outside the tensor")
                chunks.append(model.ChunkStorageMetadata(torch.Size(offsets), torch.Size(sizes)))
                self._shards[model.MetadataIndex(name, offsets)] = (place, dtype, sizes)
            entries[name] = model.TensorStorageMetadata(
                model.TensorProperties(dtype), torch.Size(entry["shape"]), chunks
            )
        paths = index["paths"] and {name: tuple(path) for name, path in index["paths"].items()}
        return model.Metadata(entries, planner_data=paths)

    def set_up_storage_reader(self, metadata: model.Metadata, is_coordinator: bool, *args: Any, **kwargs: Any) -> None:
        """There is nothing to set up."""

    def prepare_local_plan(self, plan: LoadPlan) -> LoadPlan:
        return dataclasses.replace(plan, storage_data=self._snapshot.version)

    def prepare_global_plan(self, plans: list[LoadPlan]) -> list[LoadPlan]:
        if len(versions := {plan.storage_data for plan in plans}) > 1:
            raise UsageError(f"the ranks would load different versions, {sorted(versions)}; pass one to snapshot()")
        return plans

    def read_data(self, plan: LoadPlan, planner: LoadPlanner) -> Any:
        current, file = None, None
        # In the stored order, small tensors share the file's buffer.
        for item in sorted(plan.items, key=lambda item: list(self._shards[item.storage_index][0])):
            (rank, start, size), _, _ = self._shards[item.storage_index]
            if file is None or rank != current:
                current, file = rank, Media(self._snapshot[f"{self._group}/{rank}"])
            if not 0 <= start <= start + size <= file.size:
                raise VerificationError(f"the checkpoint's index has a wrong range for {item.storage_index.fqn!r}")
            file.seek(start)
            if item.type == LoadItemType.BYTE_IO:
                # The planner's unpickler never gets the stored bytes, which it might parse differently.
                name = item.storage_index.fqn
                torch.save(_require_plain(name, self._read_bytes(name, file, size)), plain := io.BytesIO())
                planner.load_bytes(item, io.BytesIO(plain.getvalue()))
            else:
                target = planner.resolve_tensor(item).detach()
                target.copy_(self._read_tensor(file, item))
                planner.commit_tensor(item, target)
        return _completed(None)

    def _read_tensor(self, file: Media, item: ReadItem) -> Any:
        """Reads the requested rows of the shard at the file's position, and narrows the other axes in memory."""
        (_, _, size), dtype, sizes = self._shards[item.storage_index]
        if math.prod(sizes) * dtype.itemsize != size:
            raise VerificationError(f"the checkpoint's index has a wrong size for {item.storage_index.fqn!r}")
        tensor = torch.empty([*item.lengths[:1], *sizes[1:]], dtype=dtype)
        if tensor.numel():
            file.seek(item.storage_offsets[0] * size // sizes[0] if sizes else 0, io.SEEK_CUR)
            file.readinto(tensor.reshape(-1).view(torch.uint8).numpy().data)
        for axis in range(1, len(sizes)):
            tensor = tensor.narrow(axis, item.storage_offsets[axis], item.lengths[axis])
        return tensor


def _encode(value: str | bytes) -> str:
    return literal(base64.b64encode(value.encode() if isinstance(value, str) else value).decode())


class RendezvousStore(torch.distributed.Store):
    """The `store` for `init_process_group`, in a table. No rank has to be reachable at a known address.

    Args:
        run: Identifies one start of one job. A restart needs a new one, or its ranks would find stale addresses.
        timeout: How long `get` and `wait` wait for a key, before they raise DistStoreError.
    """

    def __init__(
        self, client: Client, run: str, *, table: str = "rendezvous", timeout: timedelta = timedelta(minutes=5)
    ) -> None:
        super().__init__()
        self.set_timeout(timeout)
        self._client = client
        self._run = literal(run)
        self._table = identifier(table)
        self._own = f"FROM {self._table} WHERE run = {self._run}"
        try:
            self.num_keys()
        except NotFoundError:
            columns = "run VARCHAR, name VARCHAR, data VARCHAR, PRIMARY KEY (run, name)"
            create_if_missing(client, f"CREATE TABLE IF NOT EXISTS {self._table} ({columns}) WITH (partitions = 1)")
        # PyTorch keeps only the C++ half of a store alive.
        _stores.append(self)

    def _read(self, keys: Sequence[str]) -> dict[str, bytes]:
        rows = self._client._look_up(f"SELECT name, data {self._own} AND name IN ({', '.join(map(literal, keys))})")
        return {name: base64.b64decode(data) for name, data in rows}

    def _insert(self, key: str, value: str | bytes, otherwise: str) -> bool:
        row = f"({self._run}, {literal(key)}, {_encode(value)})"
        statement = f"INSERT INTO {self._table} AS old VALUES {row} ON CONFLICT (run, name) {otherwise}"
        return bool(self._client.execute(statement).rowcount)

    def _swap(self, key: str, expected: bytes | None, value: str | bytes) -> bool:
        if expected is None:
            return self._insert(key, value, "DO NOTHING")
        row = f"run = {self._run} AND name = {literal(key)} AND data = {_encode(expected)}"
        return bool(self._client.execute(f"UPDATE {self._table} SET data = {_encode(value)} WHERE {row}").rowcount)

    def set(self, key: str, value: str | bytes) -> None:
        self._insert(key, value, "DO UPDATE SET data = excluded.data")

    def get(self, key: str) -> bytes:
        return self._await([key], self.timeout)[key]

    def add(self, key: str, value: int) -> int:
        while True:
            old = self._read([key]).get(key)
            total = int(old or 0) + value
            if (old is not None and not value) or self._swap(key, old, str(total)):
                return total

    def compare_set(self, key: str, expected_value: str | bytes, desired_value: str | bytes) -> bytes:
        """Returns the value afterwards. As in PyTorch's stores, an empty `expected_value` matches a missing key."""
        expected, desired = (
            each.encode() if isinstance(each, str) else each for each in (expected_value, desired_value)
        )
        while True:
            old = self._read([key]).get(key)
            if (old or b"") != expected:
                return expected if old is None else old
            if self._swap(key, old, desired):
                return desired

    def check(self, keys: list[str]) -> bool:
        return not keys or self._read(keys).keys() >= {*keys}

    def wait(self, keys: list[str], timeout: timedelta | None = None) -> None:
        self._await(keys, self.timeout if timeout is None else timeout)

    def _await(self, keys: list[str], timeout: timedelta) -> dict[str, bytes]:
        # A timeout of zero means no timeout in PyTorch.
        deadline, pause = time.monotonic() + (timeout.total_seconds() or math.inf), 0.01
        while missing := {*keys} - (found := self._read(keys) if keys else {}).keys():
            if time.monotonic() > deadline:
                raise torch.distributed.DistStoreError(f"no rank of run {self._run} has set {sorted(missing)} in time")
            time.sleep(pause)
            pause = min(2 * pause, _POLL_INTERVAL_MAX_S)
        return found

    def delete_key(self, key: str) -> bool:
        return bool(self._client.execute(f"DELETE {self._own} AND name = {literal(key)}").rowcount)

    def num_keys(self) -> int:
        return int(self._client._look_up(f"SELECT count(*) {self._own}")[0][0])

    # PyTorch's C++ code calls these two methods by their C++ names.
    deleteKey = delete_key  # noqa: N815
    getNumKeys = num_keys  # noqa: N815

    def clone(self) -> RendezvousStore:
        return self

    def clear(self) -> None:
        """Deletes the keys of this run. Call it on one rank, after the job has ended."""
        self._client.execute(f"DELETE {self._own}")


_stores: list[RendezvousStore] = []
