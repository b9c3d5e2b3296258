"""Python values as SQL parameters, and the psycopg adapters of the client's own connections."""

import sys
from collections.abc import Mapping, Sequence
from typing import Any

import psycopg
from psycopg.abc import Buffer
from psycopg.adapt import Loader
from psycopg.types import TypeInfo
from psycopg.types.json import Json, Jsonb, set_json_dumps, set_json_loads

from ._documents import document_text, has_document, is_array
from ._encoding import from_json
from .errors import UsageError

Parameters = Sequence[Any] | Mapping[str, Any] | None

_VECTOR = TypeInfo("vector", 16100, 16101)


class _VectorLoader(Loader):
    def load(self, data: Buffer) -> list[float]:
        return list(map(float, bytes(data)[1:-1].split(b",")))


def register_adapters(connection: psycopg.BaseConnection[Any]) -> None:
    _VECTOR.register(connection)
    connection.adapters.register_loader(_VECTOR.oid, _VectorLoader)
    set_json_dumps(document_text, connection)
    set_json_loads(from_json, connection)


def _too_precise(value: object) -> UsageError:
    return UsageError(f"the parameter {value!r:.60} has nanoseconds; round it to microseconds, or pass it as text")


def _numpy_times(array: Any) -> Any:
    """`tolist` would return integers for the times that Python cannot hold."""
    import numpy

    unit = numpy.datetime_data(array.dtype)[0]
    if unit in ("ns", "ps", "fs", "as"):
        coarse = array.astype(f"{array.dtype.kind}8[us]")
        if not numpy.array_equal(coarse, array, equal_nan=True):
            raise _too_precise(array)
        array = coarse
    if any(isinstance(each, int) for each in array.ravel().tolist()):
        raise UsageError(f"the parameter {array!r:.60} does not fit a datetime or a timedelta; pass it as text")
    return array


def _plain(value: Any) -> Any:
    numpy, pandas = sys.modules.get("numpy"), sys.modules.get("pandas")
    if numpy and isinstance(value, numpy.ndarray | numpy.generic):
        value = (_numpy_times(value) if value.dtype.kind in "Mm" else value).tolist()
    elif pandas and isinstance(value, pandas.Series | pandas.Index):
        value = value.tolist()
    if isinstance(value, list):
        return list(map(_plain, value))
    if pandas and (value is pandas.NA or value is pandas.NaT):
        return None
    if pandas and isinstance(value, pandas.Timestamp | pandas.Timedelta) and value != value.as_unit("us"):
        raise _too_precise(value)
    return value


def _parameter(value: Any, is_literal: bool) -> Any:
    if has_document(value):
        return value if isinstance(value, Json | Jsonb) else Jsonb(value)
    if is_array(value, "f") and value.ndim == 1:
        # This text has no type, so the node reads it as a VECTOR or as an array, whichever the statement needs.
        return "[" + ",".join("NULL" if each is None else str(each) for each in value.tolist()) + "]"
    value = _plain(value)
    # psycopg writes an empty list as '{}', which a JSON column would store as an object. ANY needs that in a literal.
    return "[]" if isinstance(value, list) and not value and not is_literal else value


def adapt(parameters: Parameters, *, as_literals: bool = False) -> Parameters:
    """Replaces the values that psycopg would reject or change."""
    if isinstance(parameters, Mapping):
        return {name: _parameter(value, as_literals) for name, value in parameters.items()}
    if isinstance(parameters, Sequence) and not isinstance(parameters, str | bytes):
        return [_parameter(value, as_literals) for value in parameters]
    return parameters
