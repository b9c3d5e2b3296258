"""Encodings that all clients must agree on: keys, partitions, JSON values and times. See sdk/vectors."""

import json
import re
from collections.abc import Mapping
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Any
from uuid import UUID

from confluent_kafka import murmur2

from .errors import UsageError

KeyPart = str | int | UUID | date
Key = KeyPart | tuple[KeyPart, ...]
Value = bytes | str | Mapping[str, Any] | None

_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def _json_default(value: object) -> object:
    if isinstance(value, Decimal):
        return format(value, "f")
    if isinstance(value, date | time | UUID):
        return str(value)
    if isinstance(value, Mapping):
        return dict(value)
    raise TypeError(f"unsupported type {type(value).__name__}")


_ENCODER = json.JSONEncoder(ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_json_default)


def to_json(value: object) -> str:
    try:
        return _ENCODER.encode(value)
    except (TypeError, ValueError) as error:
        raise UsageError(f"cannot encode the value as JSON: {error}") from error


def _exact_number(text: str) -> float | Decimal:
    number = float(text)
    return number if repr(number) == text or Decimal(repr(number)) == Decimal(text) else Decimal(text)


_DECODER = json.JSONDecoder(parse_float=_exact_number)


def from_json(text: str | bytes) -> Any:
    """Parses JSON. A number becomes a Decimal if a float would lose digits."""
    return _DECODER.decode(text if isinstance(text, str) else text.decode())


def encode_value(value: Value) -> bytes | None:
    if value is None or isinstance(value, bytes):
        return value
    if isinstance(value, str | Mapping):
        return (value if isinstance(value, str) else to_json(value)).encode()
    raise UsageError(f"a record value must be bytes, str, a mapping or None, not {type(value).__name__}")


def encode_key(key: Key) -> str:
    """Returns the record key that SQL writes for a primary key. A composite key is a tuple in column order."""
    parts = key if isinstance(key, tuple) and key else (key,)
    for part in parts:
        # The text of a float, decimal or timestamp depends on the column's exact type.
        if not isinstance(part, KeyPart) or isinstance(part, datetime):
            raise UsageError(f"unsupported key type {type(part).__name__}; pass it as text")
    if len(parts) > 1:
        # The node writes \u001F where Python writes \u001f.
        return re.sub(r"\\(?:u(....)|.)", lambda m: f"\\u{m[1].upper()}" if m[1] else m[0], to_json(parts))
    if isinstance(parts[0], str):
        return parts[0]
    return to_json(parts[0]).strip('"')


def key_bytes(key: Key | bytes) -> bytes:
    return key if isinstance(key, bytes) else encode_key(key).encode()


def partition_for(key: Key | bytes, partitions: int) -> int:
    """Returns the partition that DLog, this client and Kafka's Java client choose for a key."""
    if partitions < 1:
        raise UsageError(f"partitions must be at least 1, not {partitions}")
    return murmur2(key_bytes(key), partitions)


def require_aware(moment: datetime) -> datetime:
    if not isinstance(moment, datetime) or moment.utcoffset() is None:
        raise UsageError(f"expected a datetime with a time zone, such as datetime.now(UTC), not {moment!r}")
    return moment


def to_milliseconds(moment: datetime) -> int:
    return (require_aware(moment) - _EPOCH) // timedelta(milliseconds=1)


def from_milliseconds(milliseconds: int) -> datetime:
    return _EPOCH + timedelta(milliseconds=milliseconds)
