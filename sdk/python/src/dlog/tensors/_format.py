"""The stored form of a dataset, and the rule that decides conflicts. This module does no I/O.

docs/formats/dataset.md describes the format. Every writer of a dataset can store anything in it, so everything that
is parsed here is untrusted.
"""

import base64
import json
import re
import secrets
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any, NamedTuple, Self

from blake3 import blake3

from ..errors import ConflictError, UsageError, VerificationError

FORMAT = 1
PIECE_BYTES = 1 << 20
"""A value is stored and hashed in pieces of this size, so that a range can be verified without the rest."""
VALUE_BYTES_MAX = 2 << 30
KEY_BYTES_MAX = 1024
METADATA_BYTES_MAX = 16 << 20

_INLINE_CHUNK_BYTES = 512
_INLINE_METADATA_BYTES = 8192
_METADATA = "zarr.json"
_VERSION_2_FILES = {".zarray", ".zgroup", ".zattrs", ".zmetadata"}
_GROUP = "group"
# These attributes decode the stored numbers: DLog's own, and those of the CF conventions, which xarray applies.
_ENCODING_ATTRIBUTES = ("dlog_dtype", "scale_factor", "add_offset", "_FillValue", "missing_value", "units", "calendar")
_HASH = re.compile("[0-9a-f]{64}")
_BLOB = re.compile(r"([0-9]{1,18})-[0-9a-f]{32}")


def key_problem(key: str) -> str | None:
    """Returns why a dataset cannot have this key, or None. Keys become file names in an export."""
    segments = key.split("/")
    if not {"", ".", ".."}.isdisjoint(segments) or re.search(r"[\x00\\\ud800-\udfff]", key):
        return "it must be a relative path without '.', '..', backslashes or NUL"
    if len(key.encode()) > KEY_BYTES_MAX:
        return f"it is longer than {KEY_BYTES_MAX} bytes"
    if segments[-1] in _VERSION_2_FILES:
        return "datasets store only Zarr version 3; pass zarr_format=3"
    return None


def require_key(key: str) -> None:
    if problem := key_problem(key):
        raise UsageError(f"invalid key {key[:200]!r}: {problem}")


def is_metadata(key: str) -> bool:
    return key.rpartition("/")[2] == _METADATA


def document_problem(document: bytes) -> str | None:
    """Returns why zarr must not parse this metadata document, or None.

    zarr also accepts version 2 in a zarr.json, whose codecs include pickle.
    """
    try:
        nodes = [json.loads(document)]
    except ValueError:
        return None  # zarr rejects it too.
    except RecursionError:
        return "it is nested too deeply"
    while nodes:
        if isinstance(node := nodes.pop(), dict):
            if node.get("zarr_format", 3) != 3:
                return "datasets store only Zarr version 3"
            consolidated = node.get("consolidated_metadata")
            if isinstance(consolidated, dict) and isinstance(children := consolidated.get("metadata"), dict):
                nodes += children.values()
    return None


def new_blob(base: int) -> str:
    """Returns an unused name. It starts with the writer's base version, which garbage collection relies on."""
    return f"{base}-{secrets.token_hex(16)}"


def blob_base(name: str) -> int | None:
    """Returns the base version in the name of a blob, or None for any other name."""
    match = _BLOB.fullmatch(name)
    return int(match[1]) if match else None


def split(data: bytes) -> list[memoryview]:
    view = memoryview(data)
    return [view[start : start + PIECE_BYTES] for start in range(0, len(view), PIECE_BYTES)]


def piece_hash(piece: bytes | memoryview) -> str:
    return blake3(piece).hexdigest()


def _layout(document: bytes) -> str:
    """Fingerprints everything in a metadata document that determines how chunks are interpreted."""
    try:
        fields = json.loads(document)
        attributes = fields.get("attributes") or {}
        fields["attributes"] = {name: value for name, value in attributes.items() if name in _ENCODING_ATTRIBUTES}
    except ValueError, AttributeError, RecursionError:
        return piece_hash(document)
    return _GROUP if fields.get("node_type") == "group" else piece_hash(json.dumps(fields, sort_keys=True).encode())


def is_group(document: bytes) -> bool:
    return _layout(document) == _GROUP


@dataclass(frozen=True, slots=True)
class Pointer:
    """The hashes and the location of one value, which is either `inline` or in the blob named `blob`."""

    size: int
    hashes: tuple[str, ...]
    inline: bytes | None = None
    blob: str | None = None
    offsets: tuple[int, ...] = ()
    """The offset of each piece, if the blob is in a topic."""
    layout: str | None = None
    """Decides conflicts. No digest covers it, so readers must take the type of a node from its document."""

    @classmethod
    def describe(cls, key: str, data: bytes, base: int) -> Self:
        """Returns the pointer for a new value. Unless the value is inline, the caller must upload it."""
        hashes = tuple(map(piece_hash, split(data)))
        layout = _layout(data) if is_metadata(key) else None
        if len(data) <= (_INLINE_METADATA_BYTES if layout else _INLINE_CHUNK_BYTES):
            return cls(len(data), hashes, inline=data, layout=layout)
        return cls(len(data), hashes, blob=new_blob(base), layout=layout)

    def matches(self, number: int, piece: bytes) -> bool:
        """A digest covers the hashes but not the size, so a forged size could otherwise truncate the value."""
        size = min(PIECE_BYTES, self.size - number * PIECE_BYTES)
        return len(piece) == size and piece_hash(piece) == self.hashes[number]

    def encode(self) -> str:
        inline = None if self.inline is None else base64.b64encode(self.inline).decode()
        fields = {name: getattr(self, name) for name in self.__slots__} | {"inline": inline}
        return json.dumps({name: value for name, value in fields.items() if value not in (None, ())})

    @classmethod
    def decode(cls, key: str, text: str) -> Self:
        try:
            fields = json.loads(text)
            size, hashes, offsets = fields["size"], tuple(fields.get("hashes", ())), tuple(fields.get("offsets", ()))
            inline = base64.b64decode(fields["inline"], validate=True) if "inline" in fields else None
            blob = fields.get("blob")
            if (
                type(size) is int
                and 0 <= size <= VALUE_BYTES_MAX
                and len(hashes) == -(-size // PIECE_BYTES)
                and all(map(_HASH.fullmatch, hashes))
                and len(offsets) in (0, len(hashes))
                and all(type(offset) is int and 0 <= offset < 2**63 for offset in offsets)
                and (blob_base(blob) is not None if inline is None else len(inline) == size and blob is None)
            ):
                return cls(size, hashes, inline, blob, offsets, fields.get("layout"))
        except ValueError, KeyError, TypeError, AttributeError, RecursionError:
            pass
        raise VerificationError(f"the manifest entry of {key!r} is corrupt; write the key again, or delete it")


def decode_pointer(key: str, text: str | None) -> Pointer | None:
    return None if text is None else Pointer.decode(key, text)


def encode_pointer(pointer: Pointer | None) -> str | None:
    return None if pointer is None else pointer.encode()


def same_content(left: Pointer | None, right: Pointer | None) -> bool:
    return left.hashes == right.hashes if left and right else left is right


def content_digest(values: Iterable[tuple[str, Iterable[str]]]) -> str:
    """Hashes pairs of a key and its piece hashes, which must be sorted by key."""
    hasher = blake3()
    for key, hashes in values:
        hasher.update(f"{key}\0{''.join(hashes)}\0".encode())
    return hasher.hexdigest()


@dataclass(frozen=True)
class Head:
    """The identity of a dataset. Its row is also the lock that orders commits, tags and garbage collection."""

    id: str
    in_bucket: bool
    horizon: int = 0
    """Earlier versions have expired unless they were tagged, and no transaction that began at one can commit."""
    format: int = FORMAT

    def encode(self) -> str:
        return json.dumps(asdict(self))

    @classmethod
    def decode(cls, dataset: str, text: str) -> Self:
        try:
            fields: Any = json.loads(text)
            if fields["format"] != FORMAT:
                raise UsageError(f"dataset {dataset!r} has format {fields['format']}; upgrade the dlog package")
            if re.fullmatch("[0-9a-f]{32}", fields["id"]):
                return cls(fields["id"], bool(fields["in_bucket"]), int(fields["horizon"]))
        except ValueError, KeyError, TypeError, RecursionError:
            pass
        raise VerificationError(f"the head row of dataset {dataset!r} is corrupt")


class Write(NamedTuple):
    """One key that a commit sets, or deletes if `pointer` is None."""

    key: str
    pointer: Pointer | None
    restructures: bool
    """The key is a metadata document, and its change invalidates concurrent writes below its array or group."""
    creates_group: bool = False


def plan_writes(changes: Mapping[str, Pointer | None], before: Mapping[str, Pointer | None]) -> list[Write]:
    """Classifies a transaction's changes. `before` has the base version's pointer for each metadata key among them.

    Unchanged metadata is dropped: xarray rewrites it even for a region, which would make all writers conflict.
    """
    writes = []
    for key, new in sorted(changes.items()):
        if not is_metadata(key):
            writes.append(Write(key, new, False))
        elif not same_content(old := before[key], new):
            layouts = (old and old.layout, new and new.layout)
            creates_group = layouts == (None, _GROUP)
            writes.append(Write(key, new, layouts[0] != layouts[1] and not creates_group, creates_group))
    return writes


def _enclosing_metadata(key: str) -> Iterator[str]:
    """Yields the metadata key of each directory above `key`, from the root down."""
    yield _METADATA
    for separator in re.finditer("/", key):
        yield key[: separator.end()] + _METADATA


def find_conflict(ours: Iterable[Write], theirs: Iterable[Write]) -> str | None:
    """Returns why `ours` cannot commit after the concurrent writes `theirs`, or None if it can.

    1. Both have written one key. Creating the same group twice is no conflict.
    2. One has restructured an array or group, and the other has written below it.

    The pointers of `theirs` matter only for the groups that `ours` creates.
    """
    written = {write.key: write for write in ours}
    restructured = {key for key, write in written.items() if write.restructures}
    enclosing = {node for key in written for node in _enclosing_metadata(key)}
    for other in theirs:
        if other.restructures and other.key in enclosing:
            return f"another commit has resized, replaced or deleted {_node_name(other.key)}"
        if own := written.get(other.key):
            if not (own.creates_group and same_content(own.pointer, other.pointer)):
                return f"another commit has written {other.key!r}"
        elif restructured and (nodes := restructured.intersection(_enclosing_metadata(other.key))):
            return f"another commit has written {other.key!r}, and this one restructures {_node_name(min(nodes))}"
    return None


def lost_update(keys: Sequence[str]) -> ConflictError:
    """Returns the error for parallel writers of one transaction that have changed one of these keys."""
    chunk = repr(keys[0]) if len(keys) == 1 else f"one of the keys from {min(keys)!r} to {max(keys)!r}"
    return ConflictError(
        f"two threads or workers of this transaction have changed {chunk} at once, which would lose an update; "
        "align their regions with the chunks or shards of the array, or use a lock, and run the transaction again"
    )


def _node_name(metadata_key: str) -> str:
    return repr(metadata_key.rpartition("/")[0] or "/")
