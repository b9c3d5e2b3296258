"""Datasets, their snapshots and their transactions. Start reading here."""

import contextlib
import json
import posixpath
import re
import secrets
from collections.abc import Iterator, Sequence
from datetime import datetime, timedelta
from typing import Any, Literal, NamedTuple, Self

import numpy as np
import numpy.typing as npt
import zarr
import zarr.errors
import zarr.storage

from .._admin import Setting
from .._client import Client
from .._kafka import translating
from .._receipt import Receipt
from ..errors import AlreadyExistsError, ConflictError, NotFoundError, PermissionDeniedError, UsageError
from ._blobs import Blobs, BucketBlobs, TopicBlobs, create_topic
from ._connection import Connection
from ._format import VALUE_BYTES_MAX, Head, blob_base, content_digest, is_metadata, require_key, same_content
from ._manifest import Manifest, Version
from ._store import Store
from ._tensor import Tensor, as_array, current_document, default_chunks, storage_options
from ._view import Draft, Drafts, Storage, View

_NAME = re.compile(r"[a-z0-9][a-z0-9_.-]{0,49}")
_TAG = re.compile(r"[\w.-]{1,200}")
_MESSAGE_CHARACTERS_MAX = 4096
_RECEIPT_TOPIC: dict[str, Setting] = {"verification": True, "retention.ms": -1}


class Difference(NamedTuple):
    """A key whose content differs between two versions."""

    key: str
    kind: Literal["added", "changed", "deleted"]


class Collected(NamedTuple):
    """What garbage collection has removed: versions, and chunks that no remaining version uses."""

    versions: int
    chunks: int


def node_path(name: str) -> str:
    """Returns the path of an array or group as keys have it. The root is the empty string."""
    if not isinstance(name, str):
        raise UsageError(f'select an array by its name first, as in dataset["name"][0], and not by {name!r}')
    path = name.strip("/")
    require_key(posixpath.join(path, "zarr.json"))
    if "zarr.json" in path.split("/"):
        raise UsageError(f"invalid name {name!r}: Zarr reserves 'zarr.json' for metadata")
    return path


class _Arrays:
    """Access by name, which snapshots and transactions share."""

    def __init__(self, view: View) -> None:
        self._view = view
        self.store = Store(view, read_only=not isinstance(view, Draft))

    def __getitem__(self, name: str) -> Tensor:
        """Returns the array at a path such as "group/array", or raises NotFoundError."""
        path, mode = node_path(name), "r" if self.store.read_only else "r+"
        document = current_document(self._view, path)
        try:
            return Tensor(zarr.open_array(self.store, path=path, mode=mode), self._view, document)
        except FileNotFoundError, zarr.errors.NodeTypeValidationError, zarr.errors.ContainsGroupError:
            hint = f"it is a group, and arrays({name!r}) lists its arrays" if name in self else "arrays() lists them"
            dataset = f"version {self._view.version} of dataset {self._view.storage.manifest.name!r}"
            raise NotFoundError(f"{dataset} has no array {name!r}; {hint}") from None

    def _kind(self, name: str) -> Literal["array", "group"] | None:
        key = posixpath.join(node_path(name), "zarr.json")
        document = self._view.pointers([key])[key]
        return None if document is None else "group" if document.layout == "group" else "array"

    def __contains__(self, name: str) -> bool:
        """Tells whether an array or a group has this path."""
        return self._kind(name) is not None

    def __iter__(self) -> Iterator[str]:
        return iter(self.arrays())

    def arrays(self, group: str = "") -> list[str]:
        """Returns the sorted paths of all arrays in a group and its subgroups."""
        keys = self._view.keys(posixpath.join(node_path(group), ""))
        types = self._view.node_types(list(filter(is_metadata, keys)))
        return sorted(key.rpartition("/")[0] for key, each in types.items() if each == "array")


def _lengths(shape: Sequence[int] | int) -> tuple[int, ...]:
    lengths = np.atleast_1d(shape)
    if lengths.size and (lengths.dtype.kind not in "iu" or lengths.ndim > 1):
        raise TypeError(f"expected an integer for each axis, not {shape!r}")
    return tuple(lengths.tolist())


class Snapshot(_Arrays):
    """One immutable version of a dataset. `store` is its Zarr store.

    Reads raise NotFoundError once garbage collection has removed the version, and VerificationError for a corrupt
    chunk. They never return other data.
    """

    @property
    def version(self) -> int:
        return self._view.version

    def __repr__(self) -> str:
        return f"<dlog.tensors.Snapshot {self._view.storage.manifest.name!r}, version {self.version}>"

    def digest(self) -> str:
        """Returns the BLAKE3 hash of all keys and their content, in hexadecimal. It reads no chunk."""
        return content_digest((key, each.hashes) for key, each in self._view.storage.manifest.pointers(self._view.base))


class Transaction(_Arrays):
    """Changes that become visible together. It reads its base version and its own writes. `store` is its Zarr store.

    As a context manager, it commits at the end of the block, or aborts on an exception. Threads and workers may write
    to it, and get ConflictError if they change parts of one chunk at once. The block of a joined transaction does not
    commit.
    """

    def __init__(self, draft: Draft, message: str) -> None:
        super().__init__(draft)
        self._draft = draft
        self._message = message
        self.version: int | None = None
        """The version that the commit has created."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is not None:
            self.abort()
        elif not self._draft._ended and self._draft._owner is not None:
            self.commit()

    def commit(self) -> int:
        """Commits, and returns the new version. Without changes, it returns the base version.

        Raises:
            ConflictError: A concurrent commit has written the same chunk, or has resized or deleted an array that
                this one writes, or garbage collection has expired the base version. Nothing was written.
            OutcomeUnknownError: The cluster stayed unreachable for the client's timeout. Call this method again.
        """
        if self.version is None:
            self.version = self._draft.commit(self._message)
        return self.version

    def abort(self) -> None:
        """Discards the changes, unless the transaction has already ended. In a worker, it forbids the commit."""
        self._draft.abort()

    def share(self) -> str:
        """Returns a token with which other processes can `join` this transaction. Pickling also shares it."""
        self._draft.share()
        return f"{self._draft.version}-{self._draft.writer}"

    def create(
        self,
        name: str,
        shape: Sequence[int] | int,
        dtype: npt.DTypeLike,
        *,
        chunks: Sequence[int] | int | None = None,
        dims: Sequence[str] | None = None,
        **options: Any,
    ) -> Tensor:
        """Creates an array that reads as its fill value, and any missing groups above it.

        Args:
            shape: An axis for appends may have the length 0.
            chunks: The shape of a chunk, the unit of I/O and of conflicts. Defaults to about 1 MiB.
            dims: The dimension names, which xarray needs.
            options: Those of `zarr.create_array`, such as `fill_value`, `shards`, `attributes` or `overwrite`.
        """
        if not (name := node_path(name)):
            raise UsageError("an array needs a name")
        if (existing := self._kind(name)) == "group":
            raise AlreadyExistsError(
                f"{name!r} is a group; to replace it and all its arrays, delete it with `del` first"
            )
        if existing and not options.get("overwrite"):
            raise AlreadyExistsError(f"{name!r} already exists; pass overwrite=True to replace it")
        try:
            kind = np.dtype(dtype)
            if kind.kind == "O":
                raise TypeError('it would hold Python objects; convert them with astype(), as astype("T") for strings')
            shape = _lengths(shape)
            chunks = default_chunks(shape, kind.itemsize) if chunks is None else _lengths(chunks)
            if 0 in chunks:
                raise ValueError("a chunk cannot have the length 0")
            names = (dims,) if isinstance(dims, str) else dims
            options = storage_options(kind, options | {"shape": shape, "chunks": chunks, "dimension_names": names})
            if existing:  # zarr deletes the old array before it checks the options.
                zarr.create_array(zarr.storage.MemoryStore(), **options)
            array = zarr.create_array(self.store, name=name, **options)
        except (ValueError, TypeError) as error:
            raise UsageError(f"cannot create the array {name!r}: {error}") from error
        return Tensor(array, self._draft, current_document(self._draft, name))

    def put(self, name: str, value: Any, **options: Any) -> Tensor:
        """Creates or replaces an array with the shape, type and elements of `value`. Options are those of `create`.

        An `xarray.DataArray` also gives its dimension names. Nothing remains of a replaced array, not even attributes.
        """
        array = as_array(value)
        dims = getattr(value, "dims", None)
        defaults: dict[str, Any] = {"overwrite": True, "dims": dims if isinstance(dims, tuple) else None}
        tensor = self.create(name, array.shape, array.dtype, **defaults | options)
        tensor[...] = array
        return tensor

    def __setitem__(self, name: str, value: Any) -> None:
        self.put(name, value)

    def __delitem__(self, name: str) -> None:
        """Deletes an array, or a group and all that it contains."""
        if not node_path(name) or name not in self:
            raise NotFoundError(f"there is no array or group {name!r}")
        self._draft.write([(key, None) for key in self._draft.keys(posixpath.join(node_path(name), ""))])


def _bucket_owner(client: Client, name: str) -> str:
    with translating("identify the cluster"):
        cluster = client.admin.kafka.describe_cluster(request_timeout=client._config.timeout).result()
    return f"{cluster.cluster_id}/{name}"


def _create(manifest: Manifest, bucket: str | None, owner: str) -> None:
    """Creates a dataset, unless one of this name has lost its manifest, and would then seem to be empty."""
    name, head = manifest.name, Head(secrets.token_hex(16), in_bucket=bucket is not None)
    blobs = None if bucket is None else BucketBlobs(bucket, head.id, owner)
    remains = [f"the table {name}.staging"] if manifest.was_dropped() else []
    if blobs:
        remains += [f"the directory {each!r} in the bucket" for each in blobs.predecessors()]
    elif not create_topic(manifest.client.admin, f"{name}.chunks"):
        remains.append(f"the topic {name}.chunks")
    if remains and manifest.open() is None:
        raise AlreadyExistsError(
            f"dataset {name!r} has lost its manifest; undrop, rename or restore the table {manifest.table}, "
            f"or delete {' and '.join(remains)} to begin again"
        )
    if blobs:
        blobs.mark()
    manifest.create(head)


def draft_of(transaction: object) -> Draft:
    if not isinstance(transaction, Transaction):
        raise UsageError(f"cannot write to {transaction!r}; write to the transaction of `with dataset.commit() as ...`")
    return transaction._draft


class Dataset:
    """A versioned Zarr hierarchy, opened by `client.dataset`. It is thread-safe, and can be pickled."""

    def __init__(self, client: Client, name: str, bucket: str | None, create: bool, chunk_bytes_max: int) -> None:
        if not _NAME.fullmatch(name):
            raise UsageError(f"invalid dataset name {name!r}: use up to 50 lowercase letters, digits, '_', '-' and '.'")
        if not 0 < chunk_bytes_max <= VALUE_BYTES_MAX:
            raise UsageError(f"chunk_bytes_max must be between 1 and {VALUE_BYTES_MAX}")
        self.name = name
        connection = Connection.of(client)
        manifest = self._manifest = Manifest(connection, name)
        owner = "" if bucket is None else _bucket_owner(client, name)
        if (head := manifest.open()) is None and create:
            _create(manifest, bucket, owner)
            head = manifest.open()
        if head is None:
            raise NotFoundError(f"dataset {name!r} does not exist")
        # The URI is not stored: a writer could otherwise direct the credentials of all readers to any address.
        if head.in_bucket != (bucket is not None):
            place = "a bucket; pass its URI as bucket=" if head.in_bucket else "a topic; omit bucket="
            raise UsageError(f"dataset {name!r} keeps its chunks in {place}")
        blobs: Blobs = (
            BucketBlobs(bucket, head.id, owner) if bucket else TopicBlobs(connection, f"{name}.chunks", head.id)
        )
        if isinstance(blobs, BucketBlobs) and blobs.read_owner() is None:
            raise NotFoundError(f"{bucket!r} is not the bucket of dataset {name!r}: it lacks the directory {head.id}")
        self._storage = Storage(manifest, blobs, chunk_bytes_max)
        self._drafts = Drafts(self._storage)

    def __repr__(self) -> str:
        return f"<dlog.tensors.Dataset {self.name!r}>"

    def commit(self, message: str = "") -> Transaction:
        """Begins a transaction at the latest version: `with dataset.commit() as transaction`. It holds no lock."""
        if len(message) > _MESSAGE_CHARACTERS_MAX or "\0" in message:
            raise UsageError(f"a commit message has at most {_MESSAGE_CHARACTERS_MAX} characters, and no NUL")
        return Transaction(self._drafts.begin(), message)

    def join(self, token: str) -> Transaction:
        """Returns the transaction that another process has shared. Only that process can commit it."""
        if (base := blob_base(token)) is None:
            raise UsageError(f"{token!r} is not a token from Transaction.share()")
        return Transaction(Draft(self._storage, self._manifest.find(base), token.partition("-")[2]), "")

    def snapshot(self, version: int | None = None, *, tag: str | None = None, at: datetime | None = None) -> Snapshot:
        """Returns the latest version, or the one with this number, with this tag, or that was current at this time."""
        if sum(each is not None for each in (version, tag, at)) > 1:
            raise UsageError("pass only one of version, tag and at")
        if tag is not None and (version := self.tags().get(tag)) is None:
            raise NotFoundError(f"dataset {self.name!r} has no tag {tag!r}")
        if at is not None:
            version = self._manifest.version_at(at)
        if version is None:
            return Snapshot(View(self._storage, self._manifest.latest()))
        if not isinstance(version, int | np.integer):
            raise UsageError(f"a version is an integer, not {version!r}; pass a tag as tag=")
        return Snapshot(View(self._storage, self._manifest.find(int(version))))

    def store(self, version: int | None = None, *, tag: str | None = None, at: datetime | None = None) -> Store:
        """Returns the read-only Zarr store of a snapshot."""
        return self.snapshot(version, tag=tag, at=at).store

    def __getitem__(self, name: str) -> Tensor:
        """Returns an array of the latest version. To read several from one version, use `snapshot`."""
        return self.snapshot()[name]

    def __contains__(self, name: str) -> bool:
        return name in self.snapshot()

    def __iter__(self) -> Iterator[str]:
        return iter(self.snapshot())

    def arrays(self, group: str = "") -> list[str]:
        """Returns the sorted paths of the latest version's arrays in a group and its subgroups."""
        return self.snapshot().arrays(group)

    def __setitem__(self, name: str, value: Any) -> None:
        draft_of(self)

    def history(self, limit: int = 1000) -> list[Version]:
        """Returns the versions that can be read, newest first. Version 0 is the empty dataset."""
        return self._manifest.history(limit)

    def diff(self, old: int, new: int | None = None) -> list[Difference]:
        """Returns the keys whose content differs between two versions, sorted. `new` defaults to the latest."""
        changes = self._manifest.differences(self.snapshot(old)._view.base, self.snapshot(new)._view.base)
        return [
            Difference(key, "added" if before is None else "deleted" if after is None else "changed")
            for key, before, after in changes
            if not same_content(before, after)
        ]

    def tag(self, name: str, version: int | None = None) -> int:
        """Names a version, by default the latest, and exempts it from garbage collection. Returns the version."""
        if not _TAG.fullmatch(name):
            raise UsageError(f"invalid tag {name!r}: use up to 200 letters, digits, '_', '-' and '.'")
        number = self.snapshot(version).version
        self._manifest.tag(name, number)
        return number

    def tags(self) -> dict[str, int]:
        """Maps each tag to its version."""
        return self._manifest.tags()

    def delete_tag(self, name: str) -> None:
        """Deletes a tag. Garbage collection may then remove its version."""
        if not self._manifest.delete_tag(name):
            raise NotFoundError(f"dataset {self.name!r} has no tag {name!r}")

    def receipt(self, version: int | None = None) -> Receipt:
        """Has the log sign the content of a version. The receipt's value is JSON with the version and its digest."""
        snapshot, client, topic = self.snapshot(version), self._manifest.client, f"{self.name}.receipts"
        statement = {"dataset": self.name, "version": snapshot.version, "digest": snapshot.digest()}
        with contextlib.suppress(PermissionDeniedError):  # Writing to an existing topic may still be allowed.
            client.admin.create_topic(topic, partitions=1, settings=_RECEIPT_TOPIC, exist_ok=True)
        return client.write_with_proof(topic, json.dumps(statement))

    def collect_garbage(self, keep: timedelta = timedelta(days=7)) -> Collected:
        """Removes the untagged versions that were superseded more than `keep` ago, and the chunks that only they use.

        It also removes the chunks of failed transactions that began at such a version. It is safe beside readers,
        writers and other collections, and can be interrupted. A transaction that has been open for longer than
        `keep` may fail with ConflictError. The collection itself raises it if a restore overlaps it.
        """
        if keep < timedelta(0):
            raise UsageError("keep must not be negative")
        if isinstance(self._storage.blobs, BucketBlobs):
            self._storage.blobs.require_owner()
        topic_ids = self._manifest.topic_ids(cached=False)
        # A blob is named after the base version of its writer. Once the horizon has passed that version, the writer
        # cannot commit, so an unreferenced blob stays unreferenced. No clock is involved.
        horizon, versions = self._manifest.expire(keep)
        self._manifest.sweep(horizon)
        # The blobs are listed first, because reading the references also checks that the dataset is still this one.
        candidates = [(entry, blob) for entry, blob, base in self._entries() if base < horizon]
        referenced = self._manifest.referenced_blobs()
        entries = [entry for entry, blob in candidates if blob not in referenced]
        cause = f"a restore or failover has replaced dataset {self.name!r} during garbage collection"
        if self._manifest.was_restored(topic_ids):
            raise ConflictError(f"{cause}; no chunk was deleted, so run it again")
        self._storage.blobs.delete(entries)
        # Neither a topic nor a bucket can make these deletions conditional.
        if entries and self._manifest.was_restored(topic_ids):
            raise ConflictError(f"{cause}, which may have deleted chunks of the restored versions; restore it again")
        return Collected(versions, len({entry.partition(".")[0] for entry in entries}))

    def _entries(self) -> Iterator[tuple[str, str, int]]:
        for entry in self._storage.blobs.entries():
            blob = entry.partition(".")[0]
            if (base := blob_base(blob)) is not None:
                yield entry, blob, base

    def adopt_bucket(self) -> None:
        """Lets a restored, mirrored or renamed dataset write and collect in its bucket, instead of the original.

        Stop the clients of the original first. Garbage collection then deletes the chunks that only the original uses.
        """
        if not isinstance(self._storage.blobs, BucketBlobs):
            raise UsageError(f"dataset {self.name!r} keeps its chunks in a topic, and has no bucket")
        self._storage.blobs.mark()

    def drop(self) -> None:
        """Deletes the dataset with all its versions, tags and chunks. Receipts remain, as does another's bucket."""
        self._manifest.horizon()  # The name may belong to another dataset by now.
        for suffix in ("manifest", "staging", "chunks"):
            self._manifest.client.admin.delete_topic(f"{self.name}.{suffix}", missing_ok=True)
        if isinstance(self._storage.blobs, BucketBlobs) and self._storage.blobs.is_owner():
            self._storage.blobs.delete(list(self._storage.blobs.entries()))
