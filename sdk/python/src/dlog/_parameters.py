"""Python values as SQL parameters, and the psycopg adapters of the client's own connections."""

import sys
from collections.abc import Mapping, Sequence
from typing import Any

import psycopg
from psycopg.abc import Buffer
from psycopg.adapt import Loader
from psycopg.types.json import Json, Jsonb, set_json_dumps, set_json_loads

from ._documents import document_text, has_document
from ._encoding import from_json
from .errors import UsageError

Parameters = Sequence[Any] | Mapping[str, Any] | None

_VECTOR_OID = 16100


class _VectorLoader(Loader):
    def load(self, data: Buffer) -> list[float]:
        return list(map(float, bytes(data)[1:-1].split(b",")))


def register_adapters(connection: psycopg.BaseConnection[Any]) -> None:
    connection.adapters.register_loader(_VECTOR_OID, _VectorLoader)
    set_json_dumps(document_text, connection)
    set_json_loads(from_json, connection)


def _too_precise(value: object) -> UsageError:
    return UsageError(f"the parameter {value!r:.60} has nanoseconds; round it to microseconds, or pass it as text")


def _from_numpy(array: Any) -> Any:
    import numpy

    if array.dtype.kind in "Mm" and numpy.datetime_data(array.dtype)[0] in ("ns", "ps", "fs", "as"):
        coarse = array.astype(f"{array.dtype.kind}8[us]")
        if not numpy.array_equal(coarse, array, equal_nan=True):
            raise _too_precise(array)
        array = coarse
    values = array.tolist()
    if array.dtype.kind == "f" and array.ndim == 1:
        # This text has no type, so the node reads it as a VECTOR or as an array, whichever the statement needs.
        return "[" + ",".join("NULL" if each is None else str(each) for each in values) + "]"
    return _plain(values)


def _plain(value: Any) -> Any:
    if isinstance(value, list):
        return list(map(_plain, value))
    if (pandas := sys.modules.get("pandas")) and (value is pandas.NA or value is pandas.NaT):
        return None
    if pandas and isinstance(value, pandas.Timestamp | pandas.Timedelta) and value != value.as_unit("us"):
        raise _too_precise(value)
    return value


def _parameter(value: Any) -> Any:
    if has_document(value):
        return value if isinstance(value, Json | Jsonb) else Jsonb(value)
    if hasattr(value, "__array__"):
        import numpy

        return _from_numpy(numpy.asanyarray(value))
    return _plain(value)


def adapt(parameters: Parameters) -> Parameters:
    """Replaces the values that psycopg would reject or truncate."""
    if isinstance(parameters, Mapping):
        return {name: _parameter(value) for name, value in parameters.items()}
    if isinstance(parameters, Sequence) and not isinstance(parameters, str | bytes):
        return list(map(_parameter, parameters))
    return parameters
