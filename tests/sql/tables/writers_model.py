"""A model of streams and tables: which writes they take, and which rows SQL and a consumer then see.

It knows the contract in docs/guides/sql/streams-and-tables.md, and nothing of how a node keeps it.
"""

import json
import struct
from dataclasses import dataclass, field
from decimal import Decimal

# The types of the column n, each wider than the one before.
WIDTHS = ["INTEGER", "BIGINT", "NUMERIC(30,2)", "DOUBLE PRECISION"]
ROW_ID = b"dlog-row:"
AVRO_SCHEMA = json.dumps({"type": "record", "name": "Row", "fields": [
    {"name": "id", "type": "int"}, {"name": "n", "type": ["null", "double"]}, {"name": "s", "type": ["null", "string"]},
]})  # fmt: skip


@dataclass(frozen=True)
class Variant:
    kind: str  # stream, keyless or keyed
    format: str = "json"  # or connect, debezium or avro
    is_validated: bool = True
    is_from_kafka: bool = False

    def __str__(self) -> str:
        return "_".join([self.kind, self.format, *["lenient"] * (not self.is_validated),
                         *["kafka"] * self.is_from_kafka])


@dataclass
class Row:
    # The members of its latest record, as they were written. None is an absent one.
    members: dict
    # Set if a producer chose it, and the table has no PRIMARY KEY.
    timestamp_ms: int | None = None


@dataclass
class Model:
    variant: Variant
    rows: dict[int, Row] = field(default_factory=dict)
    width: int = 0
    # Each column's name in SQL, by its member.
    columns: dict[str, str] = field(default_factory=lambda: {"id": "id", "n": "n", "s": "s"})
    # The members of dropped columns. Producers may still write them, and a rewrite may remove them.
    dropped: list[str] = field(default_factory=list)

    def fits(self, member: str, value: object) -> bool:
        if value is None or member == "s":
            return True
        if isinstance(value, str):
            return False
        width = self.width if member == "n" else 0
        if width >= 2:
            return width > 2 or value == round(value, 2)
        return value == int(value) and abs(value) < 2 ** (31, 63)[width]

    def read(self, row: Row, member: str) -> object:
        value = row.members.get(member)
        return value if self.fits(member, value) else None

    def has_error(self, members: dict) -> bool:
        spellings = {name.lower(): member for member, column in self.columns.items() for name in (member, column)}
        for name, value in members.items():
            if value is None:
                continue
            if name in self.columns and not self.fits(name, value):
                return True
            if name not in self.columns and name.lower() in spellings and members.get(spellings[name.lower()]) is None:
                return True
        return False

    def accepts(self, members: dict) -> bool:
        """Whether the leader must take a record that is in the right partition. Otherwise it must reject it."""
        if not self.variant.is_validated:
            return True
        is_open = self.variant.format in ("debezium", "avro")
        return not (
            self.has_error(members)
            or (members.get("n") or 0) < 0
            or (not is_open and any(name not in self.columns and name not in self.dropped for name in members))
        )

    def sql_rows(self) -> list[tuple]:
        return sorted((*(self.read(row, member) for member in self.columns), self.has_error(row.members))
                      for row in self.rows.values())  # fmt: skip

    def records(self) -> list[dict]:
        return [self.without_dropped({name: value for name, value in row.members.items() if value is not None})
                for _, row in sorted(self.rows.items())]  # fmt: skip

    def without_dropped(self, members: dict) -> dict:
        return {name: value for name, value in members.items() if name not in self.dropped}


def plain(value: object) -> object:
    return float(value) if isinstance(value, Decimal) else value


def zigzag(number: int) -> bytes:
    number, written = (number << 1) ^ (number >> 63), b""
    while number > 0x7F:
        number, written = number >> 7, written + bytes([number & 0x7F | 0x80])
    return written + bytes([number])


@dataclass
class Codec:
    """The keys and values of one format."""

    format: str
    schema_id: int = 0

    def key(self, row_id: int) -> bytes:
        return (f'{{"id":{row_id}}}' if self.format in ("connect", "debezium") else str(row_id)).encode()

    def value(self, members: dict) -> bytes:
        if self.format == "debezium":
            return json.dumps({"before": None, "after": members, "op": "u"}).encode()
        if self.format != "avro":
            return json.dumps(members).encode()
        n, s = members.get("n"), members.get("s")
        return (struct.pack(">bi", 0, self.schema_id) + zigzag(members["id"])
                + (b"\0" if n is None else b"\2" + struct.pack("<d", n))
                + (b"\0" if s is None else b"\2" + zigzag(len(s)) + s.encode()))  # fmt: skip

    def members(self, value: bytes) -> dict:
        if self.format != "avro":
            members = json.loads(value)
            members = members["after"] if self.format == "debezium" else members
            # SQL writes long numbers as strings.
            if isinstance(members.get("n"), str) and members["n"][-1].isdigit():
                members["n"] = float(members["n"])
            return members
        at, number, shift = 5, 0, 0
        while True:
            number, shift, at = number | (value[at] & 0x7F) << shift, shift + 7, at + 1
            if value[at - 1] < 0x80:
                break
        members, rest = {"id": number >> 1}, value[at + 1 :]
        if value[at]:
            members["n"], rest = struct.unpack("<d", rest[:8])[0], rest[8:]
        return members | ({"s": rest[2:].decode()} if rest[0] else {})


def fold(kind: str, records: list[tuple[int, int, bytes | None, bytes | None]]) -> list[bytes]:
    """Returns the values that a consumer keeps, given each record's partition, offset, key and value."""
    latest = {}
    for partition, offset, key, value in records:
        replaces = kind == "keyed" or (kind == "keyless" and (key or b"").startswith(ROW_ID))
        latest[key if replaces else ROW_ID + b"%d:%d" % (partition, offset)] = value
    return [value for value in latest.values() if value is not None]
