"""Converts the Arrow columns of a result to the types that Python, pandas and Polars compute with."""

import functools
from collections.abc import Callable, Sequence
from datetime import timedelta
from typing import TYPE_CHECKING, Any, Literal, NamedTuple
from uuid import UUID

import pyarrow as pa
from psycopg.pq.abc import PGresult

from ._encoding import from_json
from .errors import UsageError

if TYPE_CHECKING:
    import pandas

type Decimals = Literal["declared", "exact", "float"]

JSON_OIDS = (114, 3802)
_NUMERIC_OIDS = (1700, 1231)
# pandas fails if a product could exceed 38 digits, and an integer operand counts as 20.
_PANDAS_DIGITS_MAX = 18
_EXACT_POWER_OF_TEN_MAX = 22


class SqlType(NamedTuple):
    """What Arrow's schema omits. As in PostgreSQL, only a column's definition or a cast declares a precision."""

    oid: int = 1700
    modifier: int = -1

    @property
    def is_computed_number(self) -> bool:
        return self.oid in _NUMERIC_OIDS and self.modifier < 0


def sql_types(description: PGresult) -> list[SqlType]:
    return [SqlType(description.ftype(index), description.fmod(index)) for index in range(description.nfields)]


def is_list(kind: pa.DataType) -> bool:
    return bool(pa.types.is_list(kind) or pa.types.is_large_list(kind) or pa.types.is_fixed_size_list(kind))


# Python values


def _document(text: str) -> Any:
    try:
        return from_json(text)
    except ValueError:  # A UNION is described as JSON, but its text is that of its member.
        return text


def _timedelta(interval: pa.MonthDayNano) -> Any:
    return interval if interval.months else timedelta(interval.days, microseconds=interval.nanoseconds // 1000)


_TEXT_DECODERS: dict[int, Callable[[str], Any]] = {114: _document, 3802: _document, 2950: UUID}
_ELEMENT_OIDS = {199: 114, 3807: 3802, 2951: 2950}


def _apply(decode: Callable[[Any], Any] | None, value: Any) -> Any:
    return value if decode is None or value is None else decode(value)


def _decoder(kind: pa.DataType, oid: int = 0) -> Callable[[Any], Any] | None:
    """Returns None if pyarrow's values need no change."""
    if pa.types.is_map(kind):
        key, item = _decoder(kind.key_type), _decoder(kind.item_type)
        collect = list if pa.types.is_nested(kind.key_type) else dict
        return lambda entries: collect((_apply(key, name), _apply(item, value)) for name, value in entries)
    if is_list(kind) and (element := _decoder(kind.value_type, _ELEMENT_OIDS.get(oid, 0))):
        return lambda values: [_apply(element, value) for value in values]
    if pa.types.is_struct(kind) and any((members := {each.name: _decoder(each.type) for each in kind}).values()):
        return lambda values: {name: _apply(members[name], value) for name, value in values.items()}
    if pa.types.is_interval(kind):
        return _timedelta
    return _TEXT_DECODERS.get(oid) if pa.types.is_string(kind) else None


def to_rows(batch: pa.RecordBatch, types: Sequence[SqlType]) -> list[dict[str, Any]]:
    rows: list[dict[str, Any]] = batch.to_pylist()
    for field, sql_type in zip(batch.schema, types, strict=True):
        if decode := _decoder(field.type, sql_type.oid):
            name = field.name
            for row in rows:
                row[name] = _apply(decode, row[name])
    return rows


# DataFrames


def _durations(intervals: pa.Array) -> pa.Array:
    import pyarrow.compute as pc

    def part(kind: pa.DataType, index: int) -> pa.Array:
        """An interval is months and days of 32 bits, and nanoseconds of 64. pyarrow has no functions for them."""
        validity, data = intervals.buffers()
        width, end = 128 // kind.bit_width, intervals.offset + len(intervals)
        words = pa.Array.from_buffers(kind, width * end, [None, data])
        lists = pa.Array.from_buffers(pa.list_(kind, width), end, [validity], children=[words])
        return pc.list_element(lists[intervals.offset :], index)

    if pc.any(part(pa.int32(), 0).cast(pa.bool_())).as_py():
        raise ValueError("a duration cannot have months; use extract(epoch FROM ...) or a cast in SQL")
    days = pc.multiply_checked(part(pa.int32(), 1).cast(pa.int64()), 86_400_000_000)
    return pc.add_checked(days, pc.divide(part(pa.int64(), 1), 1000)).cast(pa.duration("us"))


def _floats(decimals: pa.Array) -> pa.Array:
    """Rounds to the nearest float. Arrow's own cast misses it for one in seven numbers with two decimal places."""
    import pyarrow.compute as pc

    kind = decimals.type
    if pa.types.is_decimal128(kind) and kind.scale <= _EXACT_POWER_OF_TEN_MAX:
        try:
            digits = decimals.view(pa.decimal128(38, 0)).cast(pa.int64()).cast(pa.float64())
        except pa.ArrowInvalid:
            pass  # The digits exceed 2^53, so the division would round for a second time.
        else:
            return pc.divide(digits, float(10**kind.scale))
    return decimals.cast(pa.string()).cast(pa.float64())


def _integers(decimals: pa.Array) -> pa.Array:
    try:
        return decimals.cast(pa.int64())
    except pa.ArrowInvalid:
        raise ValueError('an integer exceeds 64 bits; pass decimals="float" or decimals="exact"') from None


def _convert_leaves(array: pa.Array, convert: Callable[[pa.Array], pa.Array]) -> pa.Array:
    """Returns the same object if `convert` does so for all leaves, and no array in it is empty."""
    kind = array.type
    if not len(array):
        array = pa.array([], kind)
    if pa.types.is_struct(kind):
        old = array.flatten()
        new = [_convert_leaves(member, convert) for member in old]
        if all(before is after for before, after in zip(old, new, strict=True)):
            return array
        fields = [field.with_type(member.type) for field, member in zip(kind, new, strict=True)]
        return pa.StructArray.from_arrays(new, fields=fields, mask=array.is_null() if array.null_count else None)
    if not pa.types.is_nested(kind):
        return convert(array)
    elements = array.values
    if (converted := _convert_leaves(elements, convert)) is elements:
        return array
    if pa.types.is_map(kind):
        kind = pa.map_(*converted.type, keys_sorted=kind.keys_sorted)
    else:
        kind = pa.list_(kind.value_field.with_type(converted.type), getattr(kind, "list_size", -1))
    buffers = array.buffers()[: kind.num_buffers]
    return pa.Array.from_buffers(kind, len(array), buffers, offset=array.offset, children=[converted])


def with_all_offsets(batch: pa.RecordBatch) -> pa.RecordBatch:
    """The node omits the one offset of an empty child array, as Arrow allows. Polars and pyarrow read it anyway."""
    if not any(map(pa.types.is_nested, batch.schema.types)):
        return batch
    columns = [_convert_leaves(column, lambda leaf: leaf) for column in batch.columns]
    return pa.RecordBatch.from_arrays(columns, schema=batch.schema)


def _for_frame(array: pa.Array, *, decimals: Decimals, is_computed: bool, for_pandas: bool) -> pa.Array:
    kind = array.type
    if pa.types.is_interval(kind):
        return _durations(array)
    if not pa.types.is_decimal(kind):
        return array
    if decimals == "float":
        return _floats(array)
    if decimals == "declared" and is_computed:
        return _floats(array) if kind.scale else _integers(array)
    if for_pandas and kind.precision > _PANDAS_DIGITS_MAX:
        return array.cast(pa.decimal256(kind.precision, kind.scale))
    return array


def for_frame(table: pa.Table, types: Sequence[SqlType], decimals: Decimals, *, for_pandas: bool = False) -> pa.Table:
    """Replaces intervals and decimals at any depth, and copies no other column."""
    if decimals not in ("declared", "exact", "float"):
        raise UsageError(f'decimals must be "declared", "exact" or "float", not {decimals!r}')
    for index, (name, sql_type) in enumerate(zip(table.column_names, types, strict=True)):
        convert = functools.partial(
            _for_frame, decimals=decimals, is_computed=sql_type.is_computed_number, for_pandas=for_pandas
        )
        column = table.column(index)
        try:
            chunks = [_convert_leaves(chunk, convert) for chunk in column.chunks or [column.combine_chunks()]]
        except ValueError as error:
            raise UsageError(f"cannot convert column {name!r} for a DataFrame: {error}") from error
        if chunks[0].type != column.type:
            table = table.set_column(index, name, pa.chunked_array(chunks))
    return table


def _pandas_column(column: pa.ChunkedArray) -> Any:
    """Prefers pandas' default dtypes, because its Arrow dtypes lack operations such as `%`."""
    import pandas

    kind, types = column.type, pa.types
    if types.is_string(kind):
        return pandas.StringDtype("pyarrow", float("nan")).__from_arrow__(column)
    if types.is_integer(kind) or types.is_boolean(kind):
        if column.null_count:  # NumPy would need floats, which round.
            return pandas.array(column[:0].to_numpy()).dtype.__from_arrow__(column)
    elif not (types.is_floating(kind) or types.is_timestamp(kind) or types.is_duration(kind)):
        return pandas.arrays.ArrowExtensionArray(column)
    # The values of a single chunk would be a read-only view.
    return column.to_pandas().copy(deep=column.num_chunks == 1)


def pandas_frame(table: pa.Table) -> pandas.DataFrame:
    import pandas

    frame = pandas.DataFrame(dict(enumerate(map(_pandas_column, table.columns))), copy=False)
    frame.columns = table.column_names  # They may repeat.
    return frame
