"""Verifies a log's Merkle tree from its tiles (c2sp.org/tlog-tiles). See docs/formats/record-leaf.md.

1. The partial tiles at the tree's right edge must hash to the signed root.
2. A full tile must hash to its entry in the tile above it, which is verified first.
"""

import io
import struct
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from ._notes import require
from ._receipt import NULL_SIZE, Checkpoint, hash_leaf, hash_node

_TILE_HEIGHT = 8
_TILE_HASHES = 1 << _TILE_HEIGHT
_HASH_BYTES = 32
# See docs/formats/record-batch.md. A batch's length excludes its first two fields.
_BATCH = struct.Struct(">qI9xHi8xq14xi")
_BATCH_PREFIX_BYTES = 12
_CONTROL = 0x20


@dataclass(frozen=True)
class VerifiedLog:
    """The result of `Client.verify_log`."""

    log: str
    size: int
    """The number of offsets that the log has signed."""
    records: int
    """The number of records read, including aborted ones and transaction markers. Each equals the signed one."""
    missing: int
    """The other offsets of the range. Unless their records were deleted, the node has withheld them."""
    trusted: bool
    """False if the client has no `log_keys`. The node has then supplied the key itself."""
    signed_at_ms: int | None


def _leaf(tag: bytes, offset: int, time: int, key: bytes | None, value: bytes | None, headers: Any = ()) -> bytes:
    def size(data: bytes | None) -> int:
        return NULL_SIZE if data is None else len(data)

    head = struct.pack("<4sIqqII", tag, len(headers), offset, time, size(key), size(value))
    encoded = (struct.pack("<II", len(name), size(data)) + name + (data or b"") for name, data in headers)
    return hash_leaf(b"".join([head, key or b"", *encoded, value or b""]))


def record_leaves(records: Iterable[Any]) -> Iterator[tuple[int, bytes]]:
    """Yields the offset and the leaf hash of each consumed record."""
    for record in records:
        offset, headers = record.offset(), [(name.encode(), data) for name, data in record.headers() or ()]
        yield offset, _leaf(b"DLR1", offset, record.timestamp()[1], record.key(), record.value(), headers)


def _parse_marker(record: bytes) -> tuple[bytes, bytes]:
    """Returns the key and the value. Whatever a malformed record yields will differ from the signed leaf."""
    stream = io.BytesIO(record)

    def varint() -> int:
        number = 0
        for shift in range(0, 35, 7):
            byte = int.from_bytes(stream.read(1))
            number |= (byte & 0x7F) << shift
            if byte < 0x80:
                break
        return number >> 1

    for _ in "length", "attributes", "timestamp delta", "offset delta":
        varint()
    return stream.read(varint()), stream.read(varint())


def marker_leaves(fetch: Callable[[str], bytes], start: int, end: int) -> Iterator[tuple[int, bytes]]:
    """Yields the same for the transaction markers, which no consumer gets. It reads the stored batches over HTTP."""
    while start < end:
        data, position, requested = fetch(f"records/{start}"), 0, start
        while start < end and position + _BATCH.size <= len(data):
            offset, length, attributes, last_delta, time, count = _BATCH.unpack_from(data, position)
            batch = data[position : position + _BATCH_PREFIX_BYTES + length]
            if attributes & _CONTROL and count == 1 and start <= offset < end:
                yield offset, _leaf(b"DLC1", offset, time, *_parse_marker(batch[_BATCH.size :]))
            position, start = position + len(batch), max(start, offset + last_delta + 1)
        if start == requested:
            return


def _root(hashes: list[bytes]) -> bytes:
    while len(hashes) > 1:
        odd = hashes[-1:] if len(hashes) % 2 else []
        hashes = [*map(hash_node, hashes[::2], hashes[1::2], strict=False), *odd]
    return hashes[0]


def _fold(size: int, tile: Callable[[int, int], list[bytes]]) -> bytes:
    """Returns the root of the first `size` leaves."""
    below: list[bytes] = []
    level = 0
    while size:
        size, width = divmod(size, _TILE_HASHES)
        if width:
            below = [_root(tile(level, size)[:width] + below)]
        level += 1
    return below[0]


def _tile_path(level: int, index: int, width: int) -> str:
    *groups, last = (group.zfill(3) for group in f"{index:,}".split(","))
    partial = f".p/{width}" if width < _TILE_HASHES else ""
    return f"tile/{level}/{''.join(f'x{group}/' for group in groups)}{last}{partial}"


class Tree:
    """The hashes under a verified checkpoint. It keeps the right edge, and one full tile of each level."""

    def __init__(self, checkpoint: Checkpoint, fetch: Callable[[str], bytes]) -> None:
        self.checkpoint = checkpoint
        self.fetch = fetch
        self._edge: dict[int, list[bytes]] = {}
        self._latest: dict[int, tuple[int, list[bytes]]] = {}
        if checkpoint.size:
            root = _fold(checkpoint.size, lambda level, index: self._edge.setdefault(level, self._read(level, index)))
            require(root == checkpoint.root, f"the hashes of {checkpoint.origin!r} differ from its signed root")

    def _width(self, level: int, index: int) -> int:
        return min(_TILE_HASHES, (self.checkpoint.size >> level * _TILE_HEIGHT) - index * _TILE_HASHES)

    def _read(self, level: int, index: int) -> list[bytes]:
        width = self._width(level, index)
        data = self.fetch(_tile_path(level, index, width))
        require(len(data) == width * _HASH_BYTES, "a tile of hashes has the wrong size")
        return [data[start : start + _HASH_BYTES] for start in range(0, len(data), _HASH_BYTES)]

    def _tile(self, level: int, index: int) -> list[bytes]:
        if self._width(level, index) < _TILE_HASHES:
            return self._edge[level]
        if level not in self._latest or self._latest[level][0] != index:
            hashes = self._read(level, index)
            matches = _root(hashes) == self.node(level + 1, index)
            require(matches, f"the hashes of {self.checkpoint.origin!r} differ from its signed root")
            self._latest[level] = index, hashes
        return self._latest[level][1]

    def node(self, level: int, index: int) -> bytes:
        """Returns a hash of a tile level. Level 0 has the leaves."""
        return self._tile(level, index // _TILE_HASHES)[index % _TILE_HASHES]

    def compare(self, leaves: Iterable[tuple[int, bytes]], start: int) -> int:
        """Returns the number of leaves. Each must be the signed one, and a duplicate must not hide a missing one."""
        count = 0
        for offset, leaf in leaves:
            name = f"{self.checkpoint.origin}@{offset}"
            require(start <= offset < self.checkpoint.size, f"{name} is duplicated or out of order")
            require(leaf == self.node(0, offset), f"{name} differs from the signed record")
            start, count = offset + 1, count + 1
        return count

    def extends(self, older: Checkpoint) -> bool:
        """Returns whether the log has only been appended to since a checkpoint that has at least one leaf."""
        return (
            older.origin == self.checkpoint.origin
            and older.size <= self.checkpoint.size
            and _fold(older.size, self._tile) == older.root
        )
