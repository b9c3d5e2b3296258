"""Signed notes (c2sp.org/signed-note), their keys, and key rotations. See docs/formats/receipt.md."""

import base64
import hashlib
import re
from dataclasses import dataclass, replace

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from .errors import VerificationError

LOG, WITNESS = 1, 4
_NAME = r"[^\s+\x00-\x20\x7f]+"
_NOTE_BYTES_MAX = 1 << 20
_SIGNATURES_MAX = 100


def require(condition: object, problem: str) -> None:
    if not condition:
        raise VerificationError(problem)


def fields(pattern: str, text: str, what: str) -> tuple[str, ...]:
    match = re.fullmatch(pattern, text)
    if match is None:
        raise VerificationError(f"malformed {what}")
    return match.groups()


def parse_base64(text: str, size: int | None = None) -> bytes:
    try:
        data = base64.b64decode(text, validate=True)
    except ValueError as error:
        raise VerificationError(f"malformed base64: {error}") from error
    require(base64.b64encode(data).decode() == text, "non-canonical base64")
    require(size in (None, len(data)), f"a hash or key has {len(data)} bytes instead of {size}")
    return data


def parse_number(text: str) -> int:
    require(re.fullmatch(r"0|[1-9][0-9]{0,18}", text) and int(text) < 2**63, f"malformed number {text[:30]!r}")
    return int(text)


@dataclass(frozen=True)
class PublicKey:
    name: str
    kind: int
    raw: bytes

    @classmethod
    def parse(cls, text: str) -> PublicKey:
        name, key_id, encoded = fields(rf"({_NAME})\+([0-9a-f]{{8}})\+(.+)", text, "key: expected NAME+ID+KEY")
        data = parse_base64(encoded, 33)
        key = cls(name, data[0], data[1:])
        require(key.kind in (LOG, WITNESS) and key.id.hex() == key_id, f"key {name!r} has a wrong type or ID")
        return key

    @property
    def id(self) -> bytes:
        return hashlib.sha256(self.name.encode() + b"\n" + bytes([self.kind]) + self.raw).digest()[:4]

    def __str__(self) -> str:
        return f"{self.name}+{self.id.hex()}+{base64.b64encode(bytes([self.kind]) + self.raw).decode()}"

    def scoped_to(self, origin: str) -> PublicKey | None:
        """A cluster's key signs for each log below its name, under the name of that log."""
        return replace(self, name=origin) if f"{origin}/".startswith(f"{self.name}/") else None


@dataclass(frozen=True)
class Note:
    text: str
    signatures: list[tuple[str, bytes]]

    @classmethod
    def parse(cls, note: str) -> Note:
        require(len(note.encode()) <= _NOTE_BYTES_MAX, "a signed note exceeds 1 MiB")
        require(not re.search(r"[\x00-\x09\x0b-\x1f]", note), "a signed note contains control characters")
        text, separator, block = note.rpartition("\n\n")
        require(separator and block.endswith("\n"), "a note is unsigned or truncated")
        require(block.count("\n") <= _SIGNATURES_MAX, "a note has too many signatures")
        lines = [fields(rf"— ({_NAME}) (.+)", line, "signature line") for line in block[:-1].split("\n")]
        signatures = [(name, parse_base64(encoded)) for name, encoded in lines]
        require(all(len(data) > 4 for _, data in signatures), "a signature is truncated")
        return cls(text + "\n", signatures)

    def is_signed_by(self, key: PublicKey) -> bool:
        """Returns False if the key has not signed, and raises if a signature in its name is invalid."""
        found = [data[4:] for name, data in self.signatures if name == key.name and data[:4] == key.id]
        for data in found:
            message, signature = self.text, data
            if key.kind == WITNESS:  # c2sp.org/tlog-cosignature
                message, signature = f"cosignature/v1\ntime {int.from_bytes(data[:8])}\n{self.text}", data[8:]
            try:
                Ed25519PublicKey.from_public_bytes(key.raw).verify(signature, message.encode())
            except InvalidSignature:
                raise VerificationError(f"the signature of {key.name!r} is invalid") from None
        return bool(found)


@dataclass(frozen=True)
class Rotation:
    old: PublicKey
    new: PublicKey
    time_ms: int


def parse_chain(text: str, rotations_max: int) -> tuple[PublicKey, list[Rotation]]:
    """Returns a log's first key and its rotations, each of which both keys have signed."""
    head, *blocks = text.removesuffix("\n").split("\n\n")
    require(text.endswith("\n") and len(blocks) % 2 == 0, "the key chain is truncated")
    require(len(blocks) <= 2 * rotations_max, "the key chain is too long")
    first = newest = PublicKey.parse(head)
    rotations = []
    for body, signatures in zip(blocks[::2], blocks[1::2], strict=True):
        note = Note.parse(f"{body}\n\n{signatures}\n")
        time, *keys = fields(r"dlog key rotation 1\ntime (.+)\nold (.+)\nnew (.+)\n", note.text, "key rotation")
        old, new = map(PublicKey.parse, keys)
        require(
            old == newest != new and old.name == new.name and old.kind == new.kind == LOG, "the key chain is broken"
        )
        require(note.is_signed_by(old) and note.is_signed_by(new), "a key rotation is not signed by both keys")
        rotations.append(Rotation(old, new, parse_number(time)))
        newest = new
    return first, rotations


class Trust:
    """The keys that a verifier accepts. A retired key has the time at which it was replaced."""

    def __init__(self) -> None:
        self.logs: list[PublicKey] = []
        self.retired: list[tuple[PublicKey, int]] = []
        self.witnesses: list[PublicKey] = []

    def add(self, text: str) -> None:
        first, rotations = parse_chain(text.strip() + "\n", 256)
        (self.logs if first.kind == LOG else self.witnesses).append(first)
        self.follow(rotations)

    def follow(self, rotations: list[Rotation]) -> None:
        """Trust passes from a key to its successors, never to its predecessors."""
        for rotation in rotations:
            for index, key in enumerate(self.logs):
                if key.raw == rotation.old.raw and (
                    key.scoped_to(rotation.old.name) or rotation.old.scoped_to(key.name)
                ):
                    self.retired.append((key, rotation.time_ms))
                    self.logs[index] = rotation.new.scoped_to(key.name) or rotation.new
