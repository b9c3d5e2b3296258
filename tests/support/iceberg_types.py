"""A topic with a column of each type, for the tests of Iceberg's readers."""

import datetime
import decimal
import importlib.resources
import json
import pathlib
import urllib.error
import urllib.request
import uuid

import duckdb
from waiting import PATIENCE_S

# For each column that every Iceberg table has: its type, a value in SQL, and that value in Python.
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
    "binary_document": ("JSONB", "'[1]'", "[1]"),
    "exact": ("NUMERIC", "1.25", decimal.Decimal("1.25")),
    "address": ("INET", "'10.0.0.1'", "10.0.0.1"),
    "raw": ("BLOB", "'ab'::BLOB", b"ab"),
    "token": ("UUID", "'f0000000-0000-4000-8000-000000000001'", "f0000000-0000-4000-8000-000000000001"),
    "born": ("DATE", "'1969-07-20'", datetime.date(1969, 7, 20)),
    "seen": ("TIMESTAMP", "'2020-01-02 03:04:05'", datetime.datetime(2020, 1, 2, 3, 4, 5)),
    "tags": ("VARCHAR[]", "['a', NULL]", ["a", None]),
    "counts": ("MAP(VARCHAR, INTEGER)", "MAP {'a': 1}", {"a": 1}),
    "place": ("STRUCT(x INTEGER, ys BIGINT[])", "{x: 1, ys: [2]}", {"x": 1, "ys": [2]}),
}
TOKEN = SHOWN["token"][2]
# These columns are converted in an export. The local table of a topic without a key omits them.
CONVERTED = {
    "utiny": ("UTINYINT", "255", 255),
    "usmall": ("USMALLINT", "65535", 65535),
    "unsigned": ("UINTEGER", "4294967295", 2**32 - 1),
    "ubig": ("UBIGINT", str(2**64 - 1), decimal.Decimal(2**64 - 1)),
    "huge": ("HUGEINT", f"'{-(2**127)}'", str(-(2**127))),
    "uhuge": ("UHUGEINT", f"'{2**128 - 1}'", str(2**128 - 1)),
    "bignum": ("BIGNUM", f"'{10**50 + 1}'", str(10**50 + 1)),
    "clock": ("TIME", "'03:04:05.000006'", "03:04:05.000006"),
    "zoned": ("TIMETZ", "'03:04:05+02'", "03:04:05+02"),
    "nanoclock": ("TIME_NS", "'03:04:05.123456789'", "03:04:05.123456789"),
    "span": ("INTERVAL", "'14 months -3 days 0.000001 seconds'", "1 year 2 months -3 days 00:00:00.000001"),
    "seconds": ("TIMESTAMP_S", "'2020-01-02 03:04:05'", datetime.datetime(2020, 1, 2, 3, 4, 5)),
    "millis": ("TIMESTAMP_MS", "'2020-01-02 03:04:05.006'", datetime.datetime(2020, 1, 2, 3, 4, 5, 6000)),
    "nanos": ("TIMESTAMP_NS", "'2020-01-02 03:04:05.123456789'", "2020-01-02 03:04:05.123456789"),
    "bits": ("VARBIT", "'0101'", "0101"),
    "mood": ("ENUM('sad', 'glad')", "'glad'", "glad"),
    "vector": ("STRUCT(v REAL[2])", "{v: [1.5, 2]}", {"v": [1.5, 2.0]}),
    "shape": ("GEOMETRY", "'POINT(1 2)'", "POINT (1 2)"),
    "either": ("UNION(n INTEGER, s VARCHAR)", "union_value(s := '1')", '{"s":"1"}'),
    "clocks": ("TIME[]", "['03:04:05', NULL]", ["03:04:05", None]),
    "spans": ("MAP(UBIGINT, INTERVAL)", "MAP {1: '1 day'}", {decimal.Decimal(1): "1 day"}),
    "mixed": (
        "STRUCT(n UINTEGER, parts STRUCT(h HUGEINT, t UUID, j JSONB, u UNION(n INTEGER))[])",
        f"{{n: 4000000000, parts: [{{h: 1, t: '{TOKEN}', j: '[1]', u: 2}}]}}",
        {"n": 4000000000, "parts": [{"h": "1", "t": TOKEN, "j": "[1]", "u": '{"n":2}'}]},
    ),
    "deep": ("INTEGER" + "[]" * 9, "[" * 9 + "1" + "]" * 9, json.loads("[" * 8 + '"[1]"' + "]" * 8)),
    "odd": ("STRUCT(__duckdb_field_id INTEGER)", "{__duckdb_field_id: 1}", '{"__duckdb_field_id":1}'),
}
ROW = {name: column[2] for name, column in SHOWN.items()}
EXPORTED_ROW = ROW | {name: column[2] for name, column in CONVERTED.items()}
TIERED = ", \"remote.storage.enable\" = 'true'"


def statements(name: str, row_count: int, key: str = "", others: dict = CONVERTED, options: str = "") -> list[str]:
    """The column `id` counts the rows, and only it is set in row 0. `key` is "PRIMARY KEY" or empty."""
    columns = SHOWN | others
    declared = ", ".join(f"{column} {kind}" for column, (kind, *_) in columns.items())
    values = ", ".join(value for _, value, *_ in columns.values())
    return [
        f"CREATE TABLE {name} (id BIGINT {key}, {declared}) WITH (columns = 'always'{options})",
        f"INSERT INTO {name} (id) VALUES (0)",
        f"INSERT INTO {name} SELECT range, {values} FROM range(1, {row_count})",
    ]


def plain(value):
    """Converts what readers return differently: a UUID to a string, and PyArrow's list of pairs to a dictionary."""
    if isinstance(value, dict) or (isinstance(value, list) and value and isinstance(value[0], tuple)):
        return {name: plain(part) for name, part in dict(value).items()}
    if isinstance(value, list):
        return list(map(plain, value))
    return str(value) if isinstance(value, uuid.UUID) else value


def load_table(node, name: str) -> dict | None:
    """Returns the catalog's response, or None while it does not have the table."""
    address = f"http://127.0.0.1:{node.http_port}/iceberg/v1/namespaces/public/tables/{name}"
    try:
        with urllib.request.urlopen(address, timeout=PATIENCE_S) as response:
            return json.load(response)
    except urllib.error.HTTPError:
        return None


def rows_in(table: dict | None) -> int | None:
    return table and int(table["metadata"]["snapshots"][-1]["summary"]["total-records"])


def row_count(node, name: str) -> int | None:
    return rows_in(load_table(node, name))


def attach(node) -> duckdb.DuckDBPyConnection:
    """Returns a DuckDB database that has the node's catalog as `log`."""
    database = duckdb.connect()
    for name in ["httpfs", "avro", "iceberg"]:
        package = pathlib.Path(str(importlib.resources.files(f"duckdb_extension_{name}")))
        database.load_extension(str(next(package.rglob("*.duckdb_extension"))))
    endpoint = f"http://127.0.0.1:{node.http_port}/iceberg"
    database.execute(f"ATTACH '' AS log (TYPE iceberg, ENDPOINT '{endpoint}', AUTHORIZATION_TYPE 'none', READ_ONLY)")
    return database
