"""Offline verification of receipts. See docs/formats/receipt.md and docs/formats/record-leaf.md.

1. A trusted key has signed the checkpoint, which names the size and root of a Merkle tree.
2. The record in the receipt hashes to a leaf.
3. The inclusion proof leads from that leaf to the root.
"""

import io
import os
import struct
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from blake3 import blake3

from ._notes import (
    LOG,
    WITNESS,
    Note,
    PublicKey,
    Rotation,
    Trust,
    fields,
    parse_base64,
    parse_chain,
    parse_number,
    require,
)
from .errors import UsageError, VerificationError

Content = bytes | os.PathLike[str]
Keys = str | Sequence[str] | None

RECEIPT_BYTES_MAX = 16 << 20
_RECEIPT = r"c2sp\.org/tlog-proof@v1\nextra (.+)\nindex (.+)\n((?:.+\n){0,64})\n((?s:.*))"
_NODE_KEY = b"dlog merkle tree node, version 1"
NULL_SIZE = 0xFFFFFFFF
_KEYS_MAX = 32
_CLOCK_SKEW_MS = 60_000


@dataclass(frozen=True)
class Receipt:
    """A verified receipt and the record that it proves. Store `text` to verify it again later."""

    log: str
    offset: int
    key: bytes | None
    value: bytes | None
    trusted: bool
    """False if no log key was given. The signer is then the receipt's own key, which anyone can generate."""
    headers: list[tuple[bytes, bytes | None]] = field(repr=False)
    timestamp_ms: int = field(repr=False)
    """The record's timestamp, which its producer chose."""
    is_control: bool = field(repr=False)
    signed_at_ms: int | None = field(repr=False)
    signer: str = field(repr=False)
    witnesses: list[str] = field(repr=False)
    text: str = field(repr=False)


class Checkpoint(NamedTuple):
    origin: str
    size: int
    root: bytes
    time_ms: int | None


def digest(content: Content) -> bytes:
    """Returns the BLAKE3 hash of bytes, or of the file at a path."""
    if isinstance(content, bytes):
        return blake3(content).digest()
    if not isinstance(content, os.PathLike):
        raise UsageError(f"content must be bytes or a pathlib.Path, not {type(content).__name__}")
    hasher = blake3()
    with open(content, "rb") as file:
        while chunk := file.read(1 << 20):
            hasher.update(chunk)
    return hasher.digest()


def hash_leaf(encoded: bytes) -> bytes:
    return digest(encoded + bytes(-len(encoded) % 64))


def hash_node(left: bytes, right: bytes) -> bytes:
    return blake3(left + right, key=_NODE_KEY).digest()


def _parse_extra(extra: bytes) -> tuple[list[Rotation], list[PublicKey], bytes]:
    head, separator, leaf = extra.partition(b"\n\n")
    version, *lines = head.decode().split("\n")
    require(separator and version in ("dlog receipt 1", "dlog receipt 2"), "unknown receipt version")
    rotations: list[Rotation] = []
    if version == "dlog receipt 2":
        (chain,) = fields("chain (.+)", lines.pop(0) if lines else "", "key chain")
        _, rotations = parse_chain(parse_base64(chain).decode(), _KEYS_MAX)
        require(rotations, "the key chain is empty")
    require(len(lines) <= _KEYS_MAX, "the receipt has too many keys")
    return rotations, [PublicKey.parse(line) for line in lines], leaf


def _parse_checkpoint(text: str) -> Checkpoint:
    origin, size, root, rest = fields(r"(.+)\n(.+)\n(.+)\n((?:.+\n)*)", text, "checkpoint")
    known: dict[str, str] = {}
    for line in rest.split("\n"):
        name, space, value = line.partition(" ")
        if space and name in ("tree", "epoch", "time", "first", "start"):
            require(name not in known, f"the checkpoint repeats {name!r}")
            known[name] = value
    require(known.pop("tree", None) == "blake3", "the checkpoint does not belong to a log of records")
    numbers = {name: parse_number(value) for name, value in known.items()}
    return Checkpoint(origin, parse_number(size), parse_base64(root, 32), numbers.get("time"))


def _find_signer(note: Note, checkpoint: Checkpoint, trust: Trust) -> PublicKey:
    keys = list(trust.logs)
    if checkpoint.time_ms is not None:
        keys += [key for key, until in trust.retired if checkpoint.time_ms - _CLOCK_SKEW_MS <= until]
    signers = [scoped for key in keys if (scoped := key.scoped_to(checkpoint.origin)) and note.is_signed_by(scoped)]
    require(signers, f"no trusted key has signed the checkpoint of {checkpoint.origin!r}")
    return signers[0]


def _parse_leaf(leaf: bytes, content: Content | None) -> tuple[dict[str, Any], bytes]:
    """Returns the record's fields and its leaf hash."""
    stream = io.BytesIO(leaf)

    def take(size: int) -> bytes:
        require(size <= len(leaf) - stream.tell(), "the receipt's record is truncated")
        return stream.read(size)

    tag, header_count, offset, timestamp, key_size, value_size = struct.unpack("<4sIqqII", take(32))
    require(tag in (b"DLR1", b"DLC1"), "unknown record encoding")
    key = None if key_size == NULL_SIZE else take(key_size)
    headers = []
    for _ in range(header_count):
        name_size, size = struct.unpack("<II", take(8))
        headers.append((take(name_size), None if size == NULL_SIZE else take(size)))
    value = stream.read()
    if not value and value_size not in (0, NULL_SIZE):
        if content is None:
            raise VerificationError(f"the receipt omits the value of {value_size} bytes; pass it as content=")
        value = content if isinstance(content, bytes) else Path(content).read_bytes()
        leaf += value
    require(len(value) == (0 if value_size == NULL_SIZE else value_size), "the record's value has the wrong size")
    record = {
        "offset": offset,
        "timestamp_ms": timestamp,
        "key": key,
        "headers": headers,
        "value": None if value_size == NULL_SIZE else value,
        "is_control": tag == b"DLC1",
    }
    return record, hash_leaf(leaf)


def _check_inclusion(node: bytes, index: int, path: list[bytes], checkpoint: Checkpoint) -> None:
    """RFC 9162 §2.1.3.2."""
    last = checkpoint.size - 1
    require(index <= last, "the record's index is outside the signed tree")
    for sibling in path:
        require(last > 0, "the inclusion proof is too long")
        if index % 2 or index == last:
            node = hash_node(sibling, node)
            while index and index % 2 == 0:
                index, last = index >> 1, last >> 1
        else:
            node = hash_node(node, sibling)
        index, last = index >> 1, last >> 1
    require(last == 0 and node == checkpoint.root, "the record is not in the signed tree")


def parse_trust(keys: Keys) -> Trust:
    trust = Trust()
    if not isinstance(keys, Collection | None):  # An iterator would be empty, and so trust any key, on its second use.
        raise UsageError(f"trusted keys must be a string or a list of strings, not {type(keys).__name__}")
    if keys is not None and not keys:
        raise UsageError("the list of trusted keys is empty; pass None to accept the receipt's own key")
    try:
        for text in [keys] if isinstance(keys, str) else keys or ():
            trust.add(text)
    except VerificationError as error:
        raise UsageError(f"invalid trusted key: {error}") from error
    return trust


def _quorum(trust: Trust) -> int:
    return len(trust.witnesses) // 2 + 1 if trust.witnesses else 0


def _open_note(note: Note, trust: Trust, quorum: int) -> tuple[Checkpoint, PublicKey, list[str]]:
    checkpoint = _parse_checkpoint(note.text)
    signer = _find_signer(note, checkpoint, trust)
    # One key under two names is one witness.
    witnesses = {key.raw: str(key) for key in trust.witnesses if note.is_signed_by(key)}
    require(len(witnesses) >= quorum, f"{len(witnesses)} trusted witnesses have signed, but {quorum} are required")
    return checkpoint, signer, list(witnesses.values())


def open_checkpoint(signed: bytes, chain: bytes, keys: Keys) -> Checkpoint:
    """Verifies that `keys`, or a successor in the node's key `chain`, have signed. None trusts the chain itself."""
    try:
        note, (first, rotations) = Note.parse(signed.decode()), parse_chain(chain.decode(), 256)
    except UnicodeError as error:
        raise VerificationError("the checkpoint or key chain is not valid UTF-8") from error
    trust = parse_trust(str(first) if keys is None else keys)
    trust.follow(rotations)
    return _open_note(note, trust, _quorum(trust))[0]


def checkpoint_of(receipt: Receipt) -> Checkpoint:
    return _parse_checkpoint(Note.parse(fields(_RECEIPT, receipt.text, "receipt")[-1]).text)


def verify(receipt: str | bytes, *, keys: Keys, content: Content | None = None) -> Receipt:
    """Verifies a receipt without a node, or raises VerificationError.

    `keys` are the trusted log keys, key chains and witness keys; more than half of those witnesses must have signed.
    None accepts the receipt's own key. If `content` is given, the record's value must be that content or its hash.
    """
    trust = parse_trust(keys)
    content_hash = None if content is None else digest(content)
    require(len(receipt) <= RECEIPT_BYTES_MAX, "the receipt exceeds 16 MiB")
    try:
        text = receipt if isinstance(receipt, str) else receipt.decode()
        extra, index, path, signed = fields(_RECEIPT, text, "receipt: expected the format c2sp.org/tlog-proof@v1")
        rotations, own_keys, leaf = _parse_extra(parse_base64(extra))
        note = Note.parse(signed)
    except UnicodeError as error:
        raise VerificationError("the receipt is not valid UTF-8") from error

    trusted = bool(trust.logs)
    quorum = _quorum(trust)
    trust.follow(rotations)
    if not trusted:
        trust.logs = [key for key in own_keys if key.kind == LOG]
        trust.witnesses = trust.witnesses or [key for key in own_keys if key.kind == WITNESS]
    checkpoint, signer, witnesses = _open_note(note, trust, quorum)

    record, leaf_hash = _parse_leaf(leaf, content)
    _check_inclusion(
        leaf_hash, parse_number(index), [parse_base64(line, 32) for line in path.split("\n")[:-1]], checkpoint
    )
    if content_hash is not None:
        value = record["value"]
        require(value is not None and content_hash in (value, digest(value)), "the receipt is for other content")
    return Receipt(
        log=checkpoint.origin,
        trusted=trusted,
        signed_at_ms=checkpoint.time_ms,
        signer=str(signer),
        witnesses=witnesses,
        text=text,
        **record,
    )
