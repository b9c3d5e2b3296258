"""Query results as Arrow streams."""

import collections
import contextlib
import html
import json
from collections.abc import Generator, Iterator, Sequence
from typing import TYPE_CHECKING, Any
from uuid import UUID

import psycopg
import pyarrow as pa

from . import _terms
from ._columns import JSON_OIDS, Decimals, SqlType, for_frame, pandas_frame, sql_types, to_rows
from ._documents import document_text
from ._resource import Resource
from .errors import UsageError

if TYPE_CHECKING:
    import pandas
    import polars

Row = dict[str, Any]

# A smaller result is complete, and its connection is free, when the query call returns.
_PREFETCH_BYTES = 1 << 20
_PREVIEW_ROWS = 10
_PREVIEW_WIDTH = 60
_TYPES_BY_OID = {
    16: pa.bool_(),
    17: pa.binary(),
    20: pa.int64(),
    21: pa.int16(),
    23: pa.int32(),
    25: pa.string(),
    700: pa.float32(),
    701: pa.float64(),
    1043: pa.string(),
    1082: pa.date32(),
    1083: pa.time64("us"),
    1114: pa.timestamp("us"),
    1184: pa.timestamp("us", "UTC"),
    1186: pa.duration("us"),
    2950: pa.string(),
}


def _to_array(values: list[Any], oid: int) -> pa.Array:
    """A JSON column gets a native type if its values are scalars of one type, and is JSON text otherwise."""
    values = [str(value) if isinstance(value, UUID) else value for value in values]
    kinds = {type(value) for value in values if value is not None}
    if oid not in JSON_OIDS or kinds <= {int, float} or kinds in ({str}, {bool}):
        with contextlib.suppress(pa.ArrowException, OverflowError):
            return pa.array(values, _TYPES_BY_OID.get(oid))
    text = document_text if oid in JSON_OIDS else lambda value: json.dumps(value, ensure_ascii=False, default=str)
    return pa.array([None if value is None else text(value) for value in values], pa.string())


class Result(Resource):
    """The rows of a statement.

    `rows`, `scalar` and the `to_*` methods keep the result in memory and can be called repeatedly. Unless one of them
    was called first, iteration, `batches` and `__arrow_c_stream__` stream it once, in constant memory.
    """

    schema: pa.Schema
    rowcount: int | None = None
    """The number of rows that `execute` changed or returned, if the node reports it."""

    def __init__(self, source: Generator[pa.RecordBatch], types: Sequence[SqlType]) -> None:
        """`types` may be filled by the first step of `source`."""
        super().__init__(None)
        self._source = source
        self._types = types
        self._buffer: collections.deque[pa.RecordBatch] = collections.deque()
        self._table: pa.Table | None = None
        self._tuples: list[Any] | None = None
        self._consumed = False
        self._total: int | None = None
        size = 0
        for batch in source:
            self._buffer.append(batch)
            size += batch.get_total_buffer_size()
            if size > _PREFETCH_BYTES:
                break
        else:
            self._total = sum(map(len, self._buffer))
        self.schema = self._buffer[0].schema
        self._head = pa.Table.from_batches(self._buffer).slice(0, _PREVIEW_ROWS)

    @classmethod
    def _from_cursor(cls, cursor: psycopg.Cursor[Any]) -> Result:
        columns = cursor.description or []
        tuples = cursor.fetchall() if columns else []
        arrays = [_to_array([row[index] for row in tuples], column.type_code) for index, column in enumerate(columns)]
        batch = pa.record_batch(arrays, names=[column.name for column in columns])
        result = cls._from_tuples(tuples, batch, sql_types(cursor.pgresult) if cursor.pgresult else [])
        result.rowcount = cursor.rowcount if cursor.rowcount >= 0 else None
        return result

    @classmethod
    def _from_tuples(cls, tuples: list[Any], batch: pa.RecordBatch, types: Sequence[SqlType]) -> Result:
        result = cls((each for each in [batch]), types)
        result.to_arrow()
        result._tuples = tuples
        return result

    def _with_decoded_terms(self) -> Result:
        """A column becomes an Arrow array of its values if all are literals of one type."""
        columns, arrays = [], []
        for terms in self.to_arrow().columns:
            values = [_terms.decode(term) if isinstance(term, str) else term for term in terms.to_pylist()]
            array = terms.combine_chunks()
            if len({type(value) for value in values if value is not None}) == 1:
                with contextlib.suppress(pa.ArrowException, OverflowError):
                    array = pa.array(values)
            columns.append(values)
            arrays.append(array)
        batch = pa.record_batch(arrays, names=self.columns)
        result = self._from_tuples(list(zip(*columns, strict=True)), batch, [SqlType()] * len(arrays))
        result.rowcount = self.rowcount
        return result

    def _release(self) -> None:
        # If another thread is inside the generator, that thread closes it after its current batch.
        with contextlib.suppress(ValueError):
            self._source.close()

    @property
    def columns(self) -> list[str]:
        """The column names, in order."""
        return list(self.schema.names)

    def batches(self) -> Iterator[pa.RecordBatch]:
        """Yields record batches as they arrive. Abandoning the iterator cancels the query."""
        if self._table is not None:
            yield from self._table.to_batches()
            return
        if self._consumed:
            raise UsageError("this result was already streamed; call to_arrow() first to read it more than once")
        self._consumed = True
        try:
            while True:
                self._check()
                batch = self._buffer.popleft() if self._buffer else next(self._source, None)
                if batch is None:
                    self._check()  # A concurrent close() must not look like the end of the result.
                    return
                if len(batch):
                    yield batch
        finally:
            if not self._forked:
                self._release()

    def __arrow_c_stream__(self, requested_schema: object = None) -> object:
        return pa.RecordBatchReader.from_batches(self.schema, self.batches()).__arrow_c_stream__(requested_schema)

    def to_arrow(self) -> pa.Table:
        """Returns all rows as an Arrow table."""
        if self._table is None:
            self._table = pa.Table.from_batches(list(self.batches()), self.schema)
            self._total = len(self._table)
        return self._table

    def to_polars(self, *, decimals: Decimals = "declared") -> polars.DataFrame:
        """Returns all rows as a Polars DataFrame.

        By default a decimal stays exact if a column or a cast declares its precision. A computed one, such as a sum
        or an average, becomes an integer or a float. `decimals` "exact" keeps all decimals, and "float" none.
        """
        return self._polars(self.to_arrow(), decimals)

    def _polars(self, table: pa.Table, decimals: Decimals) -> polars.DataFrame:
        import polars

        return polars.DataFrame(for_frame(table, self._types, decimals))

    def to_pandas(self, *, decimals: Decimals = "declared") -> pandas.DataFrame:
        """Like `to_polars`, for pandas. Integers and booleans with NULLs get nullable dtypes, and so stay exact."""
        return pandas_frame(for_frame(self.to_arrow(), self._types, decimals, for_pandas=True))

    def __iter__(self) -> Iterator[Row]:
        columns = self.columns
        if len(set(columns)) < len(columns):
            raise UsageError(f"the column names {columns} are not unique; rename them with AS")
        if self._tuples is not None:
            return (dict(zip(columns, row, strict=True)) for row in self._tuples)
        return (row for batch in self.batches() for row in to_rows(batch, self._types))

    def rows(self) -> list[Row]:
        """Returns all rows as dictionaries."""
        self.to_arrow()
        return list(self)

    def scalar(self) -> Any:
        """Returns the value of a result that has exactly one row and one column."""
        if (shape := self.to_arrow().shape) != (1, 1):
            raise UsageError(f"scalar() needs one row and one column, but the result has {shape[0]} and {shape[1]}")
        return self.rows()[0][self.columns[0]]

    def _preview(self) -> tuple[list[list[str]], str]:
        def cell(value: pa.Scalar) -> str:
            try:
                text = str(value) if value.is_valid else "NULL"
            except OverflowError, ValueError:  # Python has no date for 'infinity'.
                text = "<out of range>"
            return text if len(text) <= _PREVIEW_WIDTH else text[: _PREVIEW_WIDTH - 1] + "…"

        rows = [list(map(cell, row)) for row in zip(*self._head.columns, strict=True)]
        if not self.columns:
            return rows, "OK" if self.rowcount is None else f"OK, {self.rowcount} affected"
        if self._total == len(rows):
            return rows, "(1 row)" if len(rows) == 1 else f"({len(rows)} rows)"
        return rows, f"(first {len(rows)} rows" + (")" if self._total is None else f" of {self._total:,})")

    def __repr__(self) -> str:
        rows, summary = self._preview()
        lines = [self.columns, *rows] if self.columns else []
        widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
        return "\n".join([*("  ".join(map(str.ljust, line, widths, strict=True)).rstrip() for line in lines), summary])

    def _repr_html_(self) -> str:
        def line(tag: str, cells: list[str]) -> str:
            return "<tr>" + "".join(f"<{tag}>{html.escape(cell)}</{tag}>" for cell in cells) + "</tr>"

        rows, summary = self._preview()
        head = line("th", self.columns) + line("td", list(map(str, self.schema.types)))
        body = "".join(line("td", row) for row in rows)
        return f"<table><thead>{head}</thead><tbody>{body}</tbody></table><small>{summary}</small>"
