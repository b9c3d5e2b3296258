"""Verifies a log's Merkle tree from its tiles (c2sp.org/tlog-tiles). See docs/formats/record-leaf.md.

1. The partial tiles at the tree's right edge must hash to the signed root.
2. A full tile must hash to its entry in the tile above it, which is verified first.
"""

import struct
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._notes import require
from ._receipt import NULL_SIZE, Checkpoint, hash_leaf, hash_node

_TILE_HEIGHT = 8
_TILE_HASHES = 1 << _TILE_HEIGHT
_HASH_BYTES = 32


@dataclass(frozen=True)
class VerifiedLog:
    """The result of `Client.verify_log`."""

    log: str
    size: int
    """The number of offsets that the log has signed."""
    records: int
    """The number of records read. Each equals the one that was signed."""
    missing: int
    """The other offsets of the range: transaction markers, and aborted, uncommitted, deleted or withheld records."""
    trusted: bool
    """False if the client has no `log_keys`. The node has then supplied the key itself."""
    signed_at_ms: int | None


def leaf_of(record: Any) -> bytes:
    """Returns the leaf hash of a consumed record."""

    def size(data: bytes | None) -> int:
        return NULL_SIZE if data is None else len(data)

    key, value = record.key(), record.value()
    headers = [(name.encode(), data) for name, data in record.headers() or ()]
    head = struct.pack(
        "<4sIqqII", b"DLR1", len(headers), record.offset(), record.timestamp()[1], size(key), size(value)
    )
    encoded = (struct.pack("<II", len(name), size(data)) + name + (data or b"") for name, data in headers)
    return hash_leaf(b"".join([head, key or b"", *encoded, value or b""]))


def _root(hashes: list[bytes]) -> bytes:
    while len(hashes) > 1:
        odd = hashes[-1:] if len(hashes) % 2 else []
        hashes = [*map(hash_node, hashes[::2], hashes[1::2]), *odd]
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
        self._fetch = fetch
        self._edge: dict[int, list[bytes]] = {}
        self._latest: dict[int, tuple[int, list[bytes]]] = {}
        if checkpoint.size:
            root = _fold(checkpoint.size, lambda level, index: self._edge.setdefault(level, self._read(level, index)))
            require(root == checkpoint.root, f"the hashes of {checkpoint.origin!r} differ from its signed root")

    def _width(self, level: int, index: int) -> int:
        return min(_TILE_HASHES, (self.checkpoint.size >> level * _TILE_HEIGHT) - index * _TILE_HASHES)

    def _read(self, level: int, index: int) -> list[bytes]:
        width = self._width(level, index)
        data = self._fetch(_tile_path(level, index, width))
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

    def extends(self, older: Checkpoint) -> bool:
        """Returns whether the log has only been appended to since a checkpoint that has at least one leaf."""
        return (
            older.origin == self.checkpoint.origin
            and older.size <= self.checkpoint.size
            and _fold(older.size, self._tile) == older.root
        )
