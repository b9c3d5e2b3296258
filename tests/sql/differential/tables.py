"""Random tables: their columns of all types, and rows."""

import dataclasses
import enum

from draw import Draw


class Kind(enum.Enum):
    """What expressions may do with a value."""

    WHOLE = "BIGINT"
    DECIMAL = "DECIMAL(18,2)"
    REAL = "DOUBLE"
    TEXT = "VARCHAR"
    TRUTH = "BOOLEAN"
    DATE = "DATE"
    MOMENT = "TIMESTAMP"
    OTHER = "other"  # is only read, compared with itself and counted


@dataclasses.dataclass(frozen=True)
class Type:
    """A type with some of its values as SQL writes them between quotes. The last few are the unusual ones."""

    name: str
    kind: Kind
    values: tuple[str, ...]
    postgres: str | None = None  # PostgreSQL's name for it, if it has the type
    in_json: str = ""  # how a record has it: as a "text" or a "number"; empty if only SQL writes it


WHOLES = ("1", "0", "2", "3", "-1", "7", "100", "-128", "127")
NUMBERS = ("1", "0", "2.5", "-1.25", "3", "100.75")
MOMENTS = ("2024-02-29 12:00:00", "2024-02-28 23:59:59.999999", "1969-12-31 00:00:00", "2038-01-19 03:14:08")

TEXTS = ("a", "", "b", "tea", "Tea", "a b", "über", "%", "1", "NULL", "it''s", '"q"')
MONEY = ("1.00", "0.10", "2.50", "-3.75", "99999999999999.99")
LONG_NUMBERS = ("1.00000000000000000001", "0.1", "-123456789012345678.12345678901234567891")
IDENTIFIERS = ("7b7c4b4e-0d7e-4a3e-9c8d-1f0f5a1e2d3c", "00000000-0000-0000-0000-000000000000")

TYPES = (
    Type("BIGINT", Kind.WHOLE, (*WHOLES, "9223372036854775807", "-9223372036854775808"), "BIGINT", "number"),
    Type("INTEGER", Kind.WHOLE, (*WHOLES, "2147483647", "-2147483648"), "INTEGER", "number"),
    Type("VARCHAR", Kind.TEXT, TEXTS, "VARCHAR", "text"),
    Type("BOOLEAN", Kind.TRUTH, ("true", "false"), "BOOLEAN", "number"),
    Type("DOUBLE", Kind.REAL, (*NUMBERS, "-0.0078125", "1048576.5"), "DOUBLE PRECISION", "number"),
    Type("DECIMAL(18,2)", Kind.DECIMAL, MONEY, "NUMERIC(18,2)", "number"),
    Type("DATE", Kind.DATE, ("2024-02-29", "2024-01-31", "1969-12-31", "2024-12-31", "0001-01-01"), "DATE", "text"),
    Type("TIMESTAMP", Kind.MOMENT, MOMENTS, "TIMESTAMP", "text"),
    Type("TIMESTAMPTZ", Kind.OTHER, tuple(f"{moment}+00" for moment in MOMENTS), "TIMESTAMPTZ", "text"),
    Type("SMALLINT", Kind.WHOLE, (*WHOLES, "32767", "-32768"), "SMALLINT", "number"),
    Type("TINYINT", Kind.WHOLE, WHOLES, None, "number"),
    Type("UTINYINT", Kind.WHOLE, ("1", "0", "2", "255"), None, "number"),
    Type("UBIGINT", Kind.OTHER, ("1", "0", "2", "18446744073709551615"), None, "number"),
    Type("HUGEINT", Kind.OTHER, ("1", "0", "170141183460469231731687303715884105727"), None, "number"),
    Type("REAL", Kind.REAL, NUMBERS, "REAL", "number"),
    Type("DECIMAL(38,20)", Kind.OTHER, LONG_NUMBERS, "NUMERIC(38,20)", "number"),
    Type("TIME", Kind.OTHER, ("12:00:00", "00:00:00", "23:59:59.999999"), "TIME", "text"),
    Type("UUID", Kind.OTHER, IDENTIFIERS, "UUID", "text"),
    Type("INTERVAL", Kind.OTHER, ("1 day", "2 hours", "1 month -1 day"), None),
    Type("BLOB", Kind.OTHER, ("a", "", "\\x00", "\\xFF"), None),
    Type("INTEGER[]", Kind.OTHER, ("[1, 2]", "[]", "[NULL]"), None),
    Type("STRUCT(a INTEGER, b VARCHAR)", Kind.OTHER, ("{a: 1, b: x}", "{a: NULL, b: y}"), None),
)


@dataclasses.dataclass(frozen=True)
class Column:
    """What an expression may name."""

    name: str
    kind: Kind
    type: Type | None = None

    def as_text(self, sql: str) -> str:
        """DLog prints values as PostgreSQL does, except within a struct, where it agrees with DuckDB."""
        if self.type is None or self.type.postgres:
            return f"{sql}::VARCHAR"
        return f"nullif(struct_pack(v := {sql})::VARCHAR, struct_pack(v := NULL)::VARCHAR)"


@dataclasses.dataclass(frozen=True)
class Table:
    """`n` is another number in each row. With `is_keyed` it is the PRIMARY KEY; without, the rows have offsets."""

    name: str
    columns: tuple[Column, ...]
    is_keyed: bool
    partitions: int

    def definition(self, names: dict[str, str] | None = None, key: str = " PRIMARY KEY") -> str:
        """`names` are another system's for the types."""
        types = [(column.name, column.type.name) for column in self.columns]
        columns = [f"{name} {(names or {}).get(type, type)}" for name, type in types]
        return ", ".join([f"n BIGINT{key if self.is_keyed else ''}", *columns])


N = Column("n", Kind.WHOLE, TYPES[0])
PLACES = (Column("_offset", Kind.WHOLE, TYPES[0]), Column("_partition", Kind.WHOLE, TYPES[1]),
          Column("_timestamp", Kind.OTHER))


def literal(draw: Draw, type: Type) -> str:
    return f"'{draw.pick(type.values)}'::{type.name}"


def make_tables(draw: Draw, types: tuple[Type, ...], count: int = 3) -> list[Table]:
    """Often some have the same columns, as this year's and last year's."""
    tables: list[Table] = []
    for number in range(count):
        if tables and not draw.chance(50):
            columns = tables[-1].columns
        else:
            chosen = [draw.pick(types) for _ in range(1 + draw.below(6))]
            columns = tuple(Column(f"c{at}", type.kind, type) for at, type in enumerate(chosen))
        tables.append(Table(f"t{number}", columns, draw.chance(35), 1 + draw.below(3)))
    return tables


def make_values(draw: Draw, table: Table) -> list[str | None]:
    """Of all columns but `n`: texts as SQL has them between quotes."""
    return [None if draw.chance(15) else draw.pick(column.type.values) for column in table.columns]


def row_text(table: Table, n: int, values: list[str | None]) -> str:
    """For VALUES."""
    cells = ["NULL" if value is None else f"'{value}'::{column.type.name}"
             for column, value in zip(table.columns, values, strict=True)]
    return f"({', '.join([str(n), *cells])})"


def record_text(table: Table, n: int, values: list[str | None]) -> str | None:
    """The row as a client that is not SQL writes it: a JSON object. None if no such client has these types."""
    members = [f'"n":{n}']
    for column, value in zip(table.columns, values, strict=True):
        if value is None:
            continue
        if not column.type.in_json:
            return None
        plain = value.replace("''", "'").replace("\\", "\\\\").replace('"', '\\"')
        members.append(f'"{column.name}":' + (plain if column.type.in_json == "number" else f'"{plain}"'))
    return "{" + ",".join(members) + "}"
