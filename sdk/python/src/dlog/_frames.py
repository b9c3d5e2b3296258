"""Converts DataFrames to an Arrow IPC stream that the node imports exactly, or rejects them."""

import collections
import contextlib
import io
import itertools
import sys
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from numbers import Number
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol
from uuid import UUID

import pyarrow as pa

from ._columns import is_list
from ._documents import document_text, has_document, is_array
from ._result import Result
from .errors import UsageError

if TYPE_CHECKING:
    import polars


class ArrowStream(Protocol):
    def __arrow_c_stream__(self, requested_schema: Any = None) -> object: ...


type Frame = ArrowStream | polars.LazyFrame | Sequence[Mapping[str, Any]]
type Columns = str | Sequence[str] | None


class Target(NamedTuple):
    """The column or member that values are written to. A new one has no type."""

    type: pa.DataType = pa.null()
    is_json: bool = False


type Targets = Callable[[], Mapping[str, Target]]
"""Returns the table's columns by lowercase name. It may query the node."""

_BATCH_ROWS = 1 << 14
_BATCH_BYTES = 4 << 20
# The node would rename or drop these, or store them outside the row, depending on the topic.
_RESERVED = {b"_partition", b"_offset", b"_timestamp", b"_key", b"_headers", b"_value", b"_error"}
_EXTENSIONS = ("arrow.uuid", "arrow.json")
_EQUIVALENTS = {
    pa.string_view(): pa.large_string(),
    pa.binary_view(): pa.large_binary(),
    pa.float16(): pa.float32(),
    pa.time64("ns"): pa.time64("us"),  # The cast fails if it would lose nanoseconds.
    # The cast fails beyond 292 years, where the nanoseconds of the node's Arrow results would overflow.
    **{pa.duration(unit): pa.duration("ns") for unit in ("s", "ms", "us")},
}


@contextlib.contextmanager
def _converting(what: str) -> Iterator[None]:
    try:
        yield
    except (pa.ArrowException, OverflowError, TypeError, ValueError) as error:
        raise UsageError(f"cannot convert {what}: {error}") from error


def _kind(value: object) -> str:
    if isinstance(value, datetime | time) and value.tzinfo:
        return f"{'datetime' if isinstance(value, datetime) else 'time'} with a time zone"
    if isinstance(value, Number) and not isinstance(value, bool):
        return "number"
    return "list" if isinstance(value, list | tuple) else "dict" if isinstance(value, Mapping) else type(value).__name__


def _check_objects(name: str, values: Iterable[Any]) -> None:
    """Rejects the Python objects that pyarrow would change, as when it truncates a datetime among dates."""
    present = [value for value in values if value is not None]
    kinds = set(map(_kind, present))
    if len(kinds) > 1:
        raise UsageError(f"column {name!r} mixes {' and '.join(sorted(kinds))}; convert its values to one type")
    if kinds == {"time with a time zone"}:
        raise UsageError(f"column {name!r} has times of day with a time zone; use datetimes or text")
    if any(getattr(value, "nanosecond", 0) or getattr(value, "nanoseconds", 0) for value in present):
        raise UsageError(f"column {name!r} has objects with nanoseconds; round them, or use a typed column")
    if kinds == {"list"}:
        _check_objects(name, itertools.chain.from_iterable(present))


def _names(rows: Iterable[Mapping[str, Any]]) -> list[str]:
    return list(dict.fromkeys(itertools.chain.from_iterable(rows)))


def _documents(name: str, values: list[Any]) -> pa.Array:
    if any(isinstance(value, str) for value in values):
        raise UsageError(f"column {name!r} mixes documents and str, which is JSON text; wrap each str in dlog.Jsonb")
    try:
        return pa.array([None if value is None else document_text(value) for value in values], pa.json_())
    except UsageError as error:
        raise UsageError(f"cannot convert column {name!r}: {error}") from None


def _nested(name: str, values: list[Any], kind: pa.DataType) -> pa.Array:
    """Converts values that contain dictionaries. These are documents, except where `kind` has a struct or a map."""
    values = [value.tolist() if is_array(value, "O") else value for value in values]
    present = [value for value in values if value is not None]
    kinds, mask = set(map(_kind, present)), pa.array([value is None for value in values])
    if kinds == {"dict"} and pa.types.is_struct(kind):
        declared, names = {field.name.lower(): field.type for field in kind}, _names(present) or [kind[0].name]
        members = [
            _array(f"{name}.{each}", [(value or {}).get(each) for value in values], declared.get(str(each).lower()))
            for each in names
        ]
        return pa.StructArray.from_arrays(members, names, mask=mask)
    if (kinds == {"dict"} and pa.types.is_map(kind)) or (kinds == {"list"} and is_list(kind)):
        offsets = pa.array(itertools.accumulate((len(value or ()) for value in values), initial=0), pa.int32())
        elements = list(itertools.chain.from_iterable(present))
        if is_list(kind):
            return pa.ListArray.from_arrays(offsets, _array(name, elements, kind.value_type), mask=mask)
        keys = _array(name, elements, kind.key_type) if elements else pa.array([], kind.key_type)
        items = _array(name, [item for value in present for item in value.values()], kind.item_type)
        return pa.MapArray.from_arrays(offsets, keys, items, mask=mask)
    return _documents(name, values)


def _array(name: str, values: list[Any], kind: pa.DataType | None) -> pa.Array:
    """pyarrow would merge dictionaries into one struct type, and so give each the keys of all others."""
    if has_document(values):
        return _nested(name, values, pa.null() if kind is None else kind)
    _check_objects(name, values)
    array = pa.array(values)
    if "struct<" in str(array.type):
        raise UsageError(f"column {name!r} has dictionaries in a container other than a list; convert it to a list")
    return array


def _is_uniform(values: list[Any]) -> bool:
    """Scalars of one Arrow type mean the same in any column, so writing them needs no query."""
    classes = set(map(type, values)) - {type(None)}
    if classes == {int}:
        return all(value is None or value.bit_length() < 64 for value in values)
    return len(classes) <= 1 and classes <= {bool, float, str, bytes, date, datetime, time, timedelta, Decimal, UUID}


def _column(name: str, values: list[Any], targets: Targets) -> pa.Array:
    with _converting(f"column {name!r}"):
        target = Target() if _is_uniform(values) else targets().get(str(name).lower(), Target())
        return _documents(name, values) if target.is_json else _array(name, values, target.type)


def _from_rows(rows: Sequence[Mapping[str, Any]], targets: Targets) -> pa.Table:
    """pyarrow's from_pylist() would drop the columns that the first row lacks."""
    if not all(isinstance(row, Mapping) for row in rows):
        raise UsageError("each row of a list must be a dictionary")
    return pa.table({name: _column(name, [row.get(name) for row in rows], targets) for name in _names(rows)})


def _from_pandas(frame: Any, targets: Targets) -> pa.Table:
    # An unnamed index of integers only numbers the rows. Any other index is data.
    if frame.index.names != [None] or frame.index.inferred_type not in ("integer", "empty"):
        frame = frame.reset_index()
    names, arrays = list(map(str, frame.columns)), []
    for name, (_, column) in zip(names, frame.items(), strict=True):
        if column.dtype == object:
            arrays.append(_column(name, column.where(column.notna(), None).tolist(), targets))
        else:
            with _converting(f"column {name!r}"):
                arrays.append(pa.array(column, from_pandas=True))
    return pa.table(arrays, names)


def _from_polars(frame: polars.DataFrame | polars.LazyFrame) -> tuple[pa.Schema, Iterable[pa.RecordBatch]]:
    import polars

    schema = frame.collect_schema()
    if objects := [name for name, dtype in schema.items() if dtype == polars.Object]:  # Arrow would get pointers.
        raise UsageError(f"column {objects[0]!r} holds Python objects; convert it to a Polars type")
    parts = frame.collect_batches() if isinstance(frame, polars.LazyFrame) else frame.iter_slices(_BATCH_ROWS)
    batches = (batch for part in parts for batch in part.to_arrow().to_batches())
    return polars.DataFrame(schema=schema).to_arrow().schema, batches


def _open(frame: Any, targets: Targets) -> tuple[pa.Schema, Iterable[pa.RecordBatch]]:
    # A library that is not imported has created no frame.
    pandas, polars = sys.modules.get("pandas"), sys.modules.get("polars")
    if isinstance(frame, Result):  # Arrow's C interface would hide the class of an error.
        return frame.schema, frame.batches()
    if polars and isinstance(frame, polars.DataFrame | polars.LazyFrame):
        return _from_polars(frame)
    if pandas and isinstance(frame, pandas.DataFrame):
        frame = _from_pandas(frame, targets)
    elif isinstance(frame, list | tuple):
        frame = _from_rows(frame, targets)
    if not hasattr(frame, "__arrow_c_stream__"):
        raise UsageError(f"expected a DataFrame, an Arrow stream or a list of dictionaries, not {type(frame).__name__}")
    reader = frame if isinstance(frame, pa.RecordBatchReader) else pa.RecordBatchReader.from_stream(frame)
    return reader.schema, reader


def _plain_type(kind: pa.DataType, column: str, decode: bool) -> pa.DataType:
    """Returns a type with the same values that the node reads. `decode` also removes dictionary encoding."""

    def plain(field: pa.Field) -> pa.Field:
        return _plain_field(field, column, decode)

    if pa.types.is_dictionary(kind):
        values = _plain_type(kind.value_type, column, decode)
        return values if decode else pa.dictionary(kind.index_type, values, kind.ordered)
    if pa.types.is_struct(kind) and kind.num_fields:
        return pa.struct(map(plain, kind))
    if pa.types.is_map(kind):
        return pa.map_(plain(kind.key_field), plain(kind.item_field))
    if pa.types.is_fixed_size_list(kind):
        return pa.list_(plain(kind.value_field), kind.list_size)
    if pa.types.is_list(kind) or pa.types.is_large_list(kind):
        return (pa.list_ if pa.types.is_list(kind) else pa.large_list)(plain(kind.value_field))
    if pa.types.is_decimal(kind) and 0 <= kind.scale <= kind.precision <= 38:
        return pa.decimal128(kind.precision, kind.scale)
    is_foreign = isinstance(kind, pa.BaseExtensionType) and kind.extension_name not in _EXTENSIONS
    if is_foreign or pa.types.is_nested(kind) or pa.types.is_decimal(kind) or pa.types.is_run_end_encoded(kind):
        raise UsageError(f"column {column!r} has the unsupported type {kind}; cast it to another type")
    return kind if isinstance(kind, pa.BaseExtensionType) else _EQUIVALENTS.get(kind, kind)


def _plain_field(field: pa.Field, column: str, decode: bool) -> pa.Field:
    if extension := (field.metadata or {}).get(b"ARROW:extension:name"):  # One that pyarrow does not know.
        raise UsageError(f"column {column!r} has the unsupported type {extension.decode()}; cast it to another type")
    return field.with_type(_plain_type(field.type, column, decode))


def _check_names(names: list[str]) -> None:
    if not names:
        raise UsageError("the frame has no columns")
    counts = collections.Counter(name.encode().lower() for name in names)
    for name in names:
        if not name or "\0" in name or name.encode().lower() in _RESERVED:
            raise UsageError(f"the column name {name!r} is invalid or reserved; rename or drop the column")
        if counts[name.encode().lower()] > 1:
            raise UsageError(f"the column name {name!r} is not unique, since SQL ignores case; rename the column")


def _cast(batch: pa.RecordBatch, schema: pa.Schema) -> pa.RecordBatch:
    columns = []
    for column, field in zip(batch.columns, schema, strict=True):
        with _converting(f"column {field.name!r}"):
            columns.append(column if column.type == field.type else column.cast(field.type))
    return pa.RecordBatch.from_arrays(columns, schema=schema)


def _split(batch: pa.RecordBatch) -> Iterator[pa.RecordBatch]:
    if len(batch) == 1 or pa.ipc.get_record_batch_size(batch) <= _BATCH_BYTES:
        yield batch
    else:
        yield from _split(batch.slice(0, len(batch) // 2))
        yield from _split(batch.slice(len(batch) // 2))


def encode(frame: Frame, targets: Targets) -> Generator[bytes]:
    """Checks the frame's schema immediately. The result yields a few megabytes at a time, and never an empty chunk."""
    with _converting("the frame"):
        source, batches = _open(frame, targets)
    _check_names(source.names)
    # pyarrow cannot decode a dictionary of views in one cast.
    without_views, schema = (
        pa.schema(_plain_field(field, field.name, decode) for field in source) for decode in (False, True)
    )

    def chunks() -> Generator[bytes]:
        sink = io.BytesIO()
        with pa.ipc.new_stream(sink, schema) as writer:
            for batch in batches:
                for start in range(0, len(batch), _BATCH_ROWS):
                    for part in _split(_cast(_cast(batch.slice(start, _BATCH_ROWS), without_views), schema)):
                        writer.write_batch(part)
                        yield sink.getvalue()
                        sink.seek(0)
                        sink.truncate()
        yield sink.getvalue()

    return chunks()
