"""A Polars source that pushes columns, filters and limits down to the node.

Polars applies the complete filter again, so the SQL condition may select too many rows, but never too few. Only
operations that mean the same in both systems are translated. Polars' serialized expressions are not a stable format:
an unrecognized expression is left to Polars.
"""

import io
import json
import logging
from collections.abc import Callable, Iterator, Mapping
from datetime import date, datetime
from decimal import Decimal
from typing import Any

import polars as pl
import pyarrow as pa
from polars.io.plugins import register_io_source

from ._columns import Decimals
from ._result import Result
from ._sql import at_clause, identifier, literal
from .errors import RequestError

_log = logging.getLogger("dlog")

_COMPARISONS = {"Eq": "=", "NotEq": "<>", "Lt": "<", "LtEq": "<=", "Gt": ">", "GtEq": ">="}
_MIRRORED = {"Lt": "Gt", "LtEq": "GtEq", "Gt": "Lt", "GtEq": "LtEq"}
_BOUNDS = {"Both": (">=", "<="), "Left": (">=", "<"), "Right": (">", "<="), "None": (">", "<")}
_IN_LIST_MAX = 1000
_INTEGERS = {sign + name for sign in ("", "U") for name in ("TINYINT", "SMALLINT", "INTEGER", "BIGINT")}


class _UnsupportedError(Exception):
    """The expression has no exact SQL equivalent."""


def _evaluate(node: Any) -> Any:
    match node:
        case {"Literal": {"Scalar": _} | {"Dyn": _}}:
            series = pl.select(pl.Expr.deserialize(io.StringIO(json.dumps(node)), format="json")).to_series()
            element = series.dtype.inner if isinstance(series.dtype, pl.List) else series.dtype
            if getattr(element, "time_unit", None) != "ns":  # Python's datetime would truncate it.
                return series.to_list()[0]
    raise _UnsupportedError


def _constant(value: object, column_type: str) -> str:
    """UUID, JSON and ENUM columns are absent here: Polars sees strings, which compare differently."""
    match value, column_type:
        case bool(), "BOOLEAN":
            return str(value)
        case int(), _ if column_type in _INTEGERS and type(value) is int:
            return str(value)
        case float(), "DOUBLE":
            return f"'{value!r}'::DOUBLE"
        case Decimal() as number, _ if column_type.startswith("DECIMAL(") and column_type.endswith(")"):
            precision, scale = map(int, column_type[len("DECIMAL(") : -1].split(","))
            if -int(number.as_tuple().exponent) <= scale and number.adjusted() < precision - scale:
                return f"'{number:f}'::{column_type}"
        case str() as text, "VARCHAR" if "\0" not in text:
            return literal(text)
        case datetime() as moment, "TIMESTAMP WITH TIME ZONE" if moment.tzinfo:
            return literal(moment)
        case datetime(tzinfo=None), "TIMESTAMP":
            return f"TIMESTAMP '{value}'"
        case date(), "DATE" if type(value) is date:
            return f"DATE '{value}'"
    raise _UnsupportedError


def _column_function(function: Any, name: str, arguments: list[Any], column_type: str) -> str:
    column = identifier(name)
    match function, [_evaluate(argument) for argument in arguments]:
        case {"Boolean": "IsNull" | "IsNotNull" as test}, [] if not column_type.startswith("STRUCT"):
            return f"{column} IS {'NULL' if test == 'IsNull' else 'NOT NULL'}"
        case {"Boolean": {"IsBetween": {"closed": closed}}}, [low, high]:
            above, below = _BOUNDS[closed]
            return (
                f"({column} {above} {_constant(low, column_type)} AND {column} {below} {_constant(high, column_type)})"
            )
        case {"Boolean": {"IsIn": {"nulls_equal": False}}}, [list(values)] if 0 < len(values) <= _IN_LIST_MAX:
            return f"{column} IN ({', '.join(_constant(value, column_type) for value in values)})"
        case {"StringExpr": "StartsWith"}, [prefix]:
            return f"starts_with({column}, {_constant(prefix, column_type)})"
    raise _UnsupportedError


def _exact(node: Any, types: Mapping[str, str]) -> str:
    """Returns SQL with the same three-valued result, which can therefore be negated."""
    match node:
        case {"Column": name} if types[name] == "BOOLEAN":
            return identifier(name)
        case {"BinaryExpr": {"left": left, "op": "And" | "Or" | "LogicalAnd" | "LogicalOr" as op, "right": right}}:
            return f"({_exact(left, types)} {op.removeprefix('Logical').upper()} {_exact(right, types)})"
        case {"BinaryExpr": {"left": {"Column": name}, "op": op, "right": other}} if op in _COMPARISONS:
            return f"{identifier(name)} {_COMPARISONS[op]} {_constant(_evaluate(other), types[name])}"
        case {"BinaryExpr": {"left": other, "op": op, "right": {"Column": _} as column}} if op in _COMPARISONS:
            return _exact({"BinaryExpr": {"left": column, "op": _MIRRORED.get(op, op), "right": other}}, types)
        case {"Function": {"function": {"Boolean": "Not"}, "input": [operand]}}:
            return f"NOT ({_exact(operand, types)})"
        case {"Function": {"function": function, "input": [{"Column": name}, *arguments]}}:
            return _column_function(function, name, arguments, types[name])
    raise _UnsupportedError


def _conjuncts(node: Any, types: Mapping[str, str]) -> list[str]:
    match node:
        case {"BinaryExpr": {"left": left, "op": "And" | "LogicalAnd", "right": right}}:
            return _conjuncts(left, types) + _conjuncts(right, types)
    try:
        return [_exact(node, types)]
    except _UnsupportedError, KeyError, ValueError, OverflowError, pl.exceptions.PolarsError:
        return []


def _where(predicate: pl.Expr, types: Mapping[str, str]) -> str:
    try:
        conditions = _conjuncts(json.loads(predicate.meta.serialize(format="json")), types)
    except pl.exceptions.PolarsError, RecursionError:
        return ""
    return " WHERE " + " AND ".join(conditions) if conditions else ""


def _key_column(query: Callable[[str], Result], source: str) -> str:
    try:
        query(f"SELECT _key FROM {source} LIMIT 0").rows()
    except RequestError as error:
        if error.code != "42703":  # undefined_column
            raise
        return "_row_id"
    return "_key"


def scan(
    query: Callable[[str], Result], topic: str, at: datetime | None, metadata: bool, decimals: Decimals
) -> pl.LazyFrame:
    source = identifier(topic) + at_clause(at)
    names = query(f"SELECT * FROM {source} LIMIT 0").columns
    if metadata:
        names += [name for name in ("_partition", "_offset", "_timestamp", _key_column(query, source))
                  if name not in names]  # fmt: skip
    empty = f"SELECT {', '.join(map(identifier, names))} FROM {source} LIMIT 0"
    schema = query(empty).to_polars(decimals=decimals).schema
    type_list = ", ".join(f"typeof(first({name})) AS {name}" for name in map(identifier, names))
    (types,) = query(f"SELECT {type_list} FROM ({empty})")
    # The node would compare the digits that a float has lost.
    types |= {name: "" for name in names if types[name].startswith("DECIMAL") and schema[name].is_float()}

    def read(
        columns: list[str] | None, predicate: pl.Expr | None, limit: int | None, _batch_size: int | None
    ) -> Iterator[pl.DataFrame]:
        statement = f"SELECT {', '.join(map(identifier, columns or names))} FROM {source}"
        if limit is not None:
            statement += f" LIMIT {limit}"  # Polars defines the limit as applying before the predicate.
        elif predicate is not None:
            statement += _where(predicate, types)
        _log.debug("scan: %s", statement)
        with query(statement) as result:
            for batch in result.batches():
                frame = result._polars(pa.Table.from_batches([batch]), decimals)
                yield frame if predicate is None else frame.filter(predicate)

    return register_io_source(read, schema=schema, validate_schema=True, explain_name="dlog", explain_detail=source)
