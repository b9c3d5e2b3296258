"""Converts between arrays and rows, so that tensors join with tables and graphs."""

import io
from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
import pyarrow as pa
import pyarrow.parquet

from .._parameters import Parameters
from .._sql import identifier
from ..errors import UsageError
from ._dataset import Transaction, draft_of
from ._tensor import Tensor, default_chunks

_ROWS_AT_ONCE = 1 << 19
_SQL_TYPES = {
    "bool": "BOOLEAN",
    "int8": "TINYINT",
    "int16": "SMALLINT",
    "int32": "INTEGER",
    "int64": "BIGINT",
    "uint8": "UTINYINT",
    "uint16": "USMALLINT",
    "uint32": "UINTEGER",
    "uint64": "UBIGINT",
    "float32": "REAL",
    "float64": "DOUBLE",
}


def _rows(tensor: Tensor, columns: Sequence[str]) -> Iterator[pa.Table]:
    for block in tensor.blocks():
        values = tensor[block]
        for start in range(0, values.size, _ROWS_AT_ONCE):
            positions = np.arange(start, min(start + _ROWS_AT_ONCE, values.size))
            inner = np.unravel_index(positions, values.shape) if block else ()
            indices = [index + axis.start for index, axis in zip(inner, block, strict=True)]
            yield pa.table([*indices, values.reshape(-1)[positions]], names=columns)


def to_table(tensor: Tensor, table: str, *, value: str = "value") -> int:
    """Creates a table with a row for each element, in one SQL transaction. Returns the number of rows.

    The table has a BIGINT column with the index along each dimension, and the column `value`. It is a copy, and
    does not follow later commits.

    Raises:
        AlreadyExistsError: The table exists.
        UsageError: The elements are not booleans, integers, float32 or float64.
    """
    if tensor.dtype.name not in _SQL_TYPES:
        raise UsageError(f"a table cannot hold {tensor.name!r} of type {tensor.dtype}; use one of {list(_SQL_TYPES)}")
    columns = [*tensor.dims, value]
    if len({column.lower() for column in columns}) < len(columns):
        raise UsageError(f"the columns {columns} must differ; pass another value=, or rename the dimensions")
    types = ["BIGINT"] * len(tensor.dims) + [_SQL_TYPES[tensor.dtype.name]]
    definition = ", ".join(f"{identifier(name)} {kind}" for name, kind in zip(columns, types, strict=True))
    statement, count = f"COPY {identifier(table)} FROM STDIN (FORMAT parquet)", 0
    with tensor._view.storage.manifest.client.sql_transaction() as transaction:
        transaction.execute(f"CREATE TABLE {identifier(table)} ({definition})")
        session = transaction._session
        for rows in _rows(tensor, columns):
            pyarrow.parquet.write_table(rows, file := io.BytesIO())
            with session.using(), session.connection.cursor().copy(statement) as copy:
                copy.write(file.getvalue())
            count += len(rows)
    return count


def _regroup(batches: Iterator[pa.RecordBatch]) -> Iterator[pa.Table]:
    """Each write stores its chunks again, so writes should be few."""
    pending, count = [], 0
    for batch in batches:
        pending.append(batch)
        if (count := count + len(batch)) >= _ROWS_AT_ONCE:
            yield pa.Table.from_batches(pending)
            pending, count = [], 0
    if pending:
        yield pa.Table.from_batches(pending)


def from_query(
    transaction: Transaction,
    name: str,
    query: str,
    parameters: Parameters = None,
    *,
    shape: Sequence[int] | None = None,
    **options: Any,
) -> Tensor:
    """Creates an array from a query, and is the inverse of `to_table`. Elements without a row get the fill value.

    Args:
        query: Its last column has the values. The others have the indices, and name the dimensions.
        shape: Defaults to the greatest index of each dimension, plus one.
        options: Those of `Transaction.create`.

    Raises:
        UsageError: An index is repeated, negative or outside the shape, or a column is NULL or has an unsupported
            type. The transaction then cannot commit.
    """
    client, query = draft_of(transaction).storage.manifest.client, query.rstrip("; \t\r\n")
    schema = client.query_sql(f"SELECT * FROM ({query}\n) AS given LIMIT 0", parameters).schema
    *dims, value = schema.names
    *index_types, value_type = schema.types
    is_number = pa.types.is_integer(value_type) or pa.types.is_floating(value_type) or pa.types.is_boolean(value_type)
    if not is_number or not all(map(pa.types.is_integer, index_types)):
        found = ", ".join(f"{field.name} {field.type}" for field in schema)
        raise UsageError(
            f"expected integer indices and then a number or boolean, not ({found}); add a cast, such as ::DOUBLE"
        )
    if shape is not None and len(shape) != len(dims):
        raise UsageError(f"the shape {tuple(shape)} does not fit the index columns {dims}")
    quoted = [identifier(dim).replace("%", "%" if parameters is None else "%%") for dim in dims]
    # The extents come with the rows, because a second query would see another snapshot.
    extents = "".join(f", max({dim}) OVER () AS dlog_extent_{axis}" for axis, dim in enumerate(quoted) if shape is None)
    order = f" ORDER BY {', '.join(quoted)}" if dims else ""
    dtype = np.dtype(value_type.to_pandas_dtype())

    def create(lengths: Sequence[int]) -> Tensor:
        defaults = {"dims": dims, "chunks": default_chunks(lengths, dtype.itemsize)}
        return transaction.create(name, lengths, dtype, **defaults | options)

    tensor, last = None if shape is None else create(shape), -1
    try:
        with client.query_sql(f"SELECT *{extents} FROM ({query}\n) AS given{order}", parameters) as result:
            for rows in _regroup(result.batches()):
                if any(column.null_count for column in rows.columns):
                    raise UsageError(f"the query for {name!r} returns NULL; filter those rows, or use coalesce()")
                if tensor is None:
                    tensor = create([max(0, column[0].as_py() + 1) for column in rows.columns[len(dims) + 1 :]])
                last = _scatter(tensor, [rows[dim].to_numpy() for dim in dims], rows[value].to_numpy(), last)
    except BaseException as error:
        transaction._draft.fail(error)
        raise
    return create([0] * len(dims)) if tensor is None else tensor


def _scatter(tensor: Tensor, indices: Sequence[Any], values: Any, last: int) -> int:
    """Writes sorted rows that follow the flat position `last`, and returns the new last position."""
    try:
        positions = np.ravel_multi_index([each.astype(np.int64) for each in indices], tensor.shape) if indices else None
    except ValueError as error:
        raise UsageError(f"an index is negative, or outside the shape {tensor.shape} of {tensor.name!r}") from error
    positions = np.zeros(len(values), int) if positions is None else positions
    if (repeated := np.flatnonzero(np.diff(positions, prepend=last) == 0)).size:
        index = tuple(int(each[repeated[0]]) for each in indices)
        raise UsageError(f"the query for {tensor.name!r} has several rows for the index {index}; aggregate them")
    if indices:
        tensor.zarr.set_coordinate_selection(tuple(each.astype(np.int64) for each in indices), values)
    else:
        tensor[...] = values[0]
    return int(positions[-1])
