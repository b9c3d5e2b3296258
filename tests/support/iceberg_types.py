"""A topic with a column of each type, for the tests of Iceberg's readers."""

import datetime
import decimal

# For each column that the Iceberg table has: its type, a value in SQL, and that value in Python.
SHOWN = {
    "yes": ("BOOLEAN", "true", True),
    "tiny": ("TINYINT", "-7", -7),
    "small": ("SMALLINT", "-300", -300),
    "whole": ("INTEGER", "-70000", -70000),
    "big": ("BIGINT", "-5000000000", -5000000000),
    "single": ("FLOAT", "1.5", 1.5),
    "twice": ("DOUBLE", "-2.25", -2.25),
    "cents": ("DECIMAL(4,2)", "-12.34", decimal.Decimal("-12.34")),
    "price": ("DECIMAL(18,2)", "12.34", decimal.Decimal("12.34")),
    "wide": ("DECIMAL(30,2)", "-12.34", decimal.Decimal("-12.34")),
    "word": ("VARCHAR", "'zoë'", "zoë"),
    "document": ("JSON", "'{\"a\":1}'", '{"a":1}'),
    "raw": ("BLOB", "'ab'::BLOB", b"ab"),
    "token": ("UUID", "'f0000000-0000-4000-8000-000000000001'", "f0000000-0000-4000-8000-000000000001"),
    "born": ("DATE", "'1969-07-20'", datetime.date(1969, 7, 20)),
    "seen": ("TIMESTAMP", "'2020-01-02 03:04:05'", datetime.datetime(2020, 1, 2, 3, 4, 5)),
    "tags": ("VARCHAR[]", "['a', NULL]", ["a", None]),
    "counts": ("MAP(VARCHAR, INTEGER)", "MAP {'a': 1}", {"a": 1}),
    "place": ("STRUCT(x INTEGER, ys BIGINT[])", "{x: 1, ys: [2]}", {"x": 1, "ys": [2]}),
}
LEFT_OUT = {
    "utiny": ("UTINYINT", "255"),
    "unsigned": ("UINTEGER", "4000000000"),
    "ubig": ("UBIGINT", "1"),
    "huge": ("HUGEINT", "1"),
    "clock": ("TIME", "'03:04:05'"),
    "clocks": ("TIME[]", "['03:04:05']"),
    "span": ("INTERVAL", "'1 day'"),
}
ROW = {name: column[2] for name, column in SHOWN.items()}


def statements(name: str, row_count: int, key: str = "", others: dict = LEFT_OUT) -> list[str]:
    """The column `id` counts the rows. `key` is "PRIMARY KEY" or empty."""
    columns = SHOWN | others
    declared = ", ".join(f"{column} {kind}" for column, (kind, *_) in columns.items())
    values = ", ".join(value for _, value, *_ in columns.values())
    return [
        f"CREATE TABLE {name} (id BIGINT {key}, {declared}) WITH (columns = 'always')",
        f"INSERT INTO {name} SELECT range, {values} FROM range({row_count})",
    ]
