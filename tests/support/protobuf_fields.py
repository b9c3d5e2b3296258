"""Writes the fields of protobuf messages without their classes. A message is its fields joined."""

import struct

from messages import varint


def unsigned(field: int, number: int) -> bytes:
    return varint(field << 3) + varint(number)


def zigzag(field: int, number: int) -> bytes:
    """A sint32 or sint64."""
    return unsigned(field, (number << 1) ^ (number >> 63))


def double(field: int, number: float) -> bytes:
    return varint(field << 3 | 1) + struct.pack("<d", number)


def sized(field: int, *parts: bytes | str) -> bytes:
    """A string, or a message of these fields."""
    content = b"".join(part.encode() if isinstance(part, str) else part for part in parts)
    return varint(field << 3 | 2) + varint(len(content)) + content


def labels(pairs: dict[str, str]) -> bytes:
    """The field 1 of Prometheus' TimeSeries, Metric and Exemplar."""
    return b"".join(sized(1, sized(1, name), sized(2, value)) for name, value in sorted(pairs.items()))
