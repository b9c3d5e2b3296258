"""JSON documents as SQL values. A document is stored exactly, or rejected."""

import json
import math
import sys
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, TypeGuard

from psycopg.types.json import Json, Jsonb

from .errors import UsageError

_quote = json.JSONEncoder(ensure_ascii=False).encode


def is_array(value: object, kinds: str) -> TypeGuard[Any]:
    """Tests for a NumPy array whose dtype has one of these kinds."""
    numpy = sys.modules.get("numpy")
    return numpy is not None and isinstance(value, numpy.ndarray) and value.dtype.kind in kinds


def has_document(value: object) -> bool:
    """A dictionary is a document, and so is a list that contains one."""
    if is_array(value, "O"):  # pandas holds Arrow's lists in this form.
        value = value.tolist()
    if isinstance(value, list | tuple):
        # Types are compared first, because most lists are long vectors of numbers.
        return not set(map(type, value)) <= {int, float, str} and any(map(has_document, value))
    return isinstance(value, Mapping | Json | Jsonb)


def _key(key: object) -> str:
    if not isinstance(key, str):
        raise UsageError(f"the keys of a JSON document must be strings, not {key!r:.60}")
    return _quote(key)


def _text(value: object) -> str:
    match value:
        case str():
            return _quote(value)
        case None:
            return "null"
        case bool():
            return "true" if value else "false"
        case int():
            return int.__repr__(value)
        case float() if math.isfinite(value):
            return float.__repr__(value)
        case Decimal() if value.is_finite():
            return str(value)
        case Mapping():
            return "{" + ",".join([f"{_key(key)}:{_text(each)}" for key, each in value.items()]) + "}"
        case list() | tuple():
            return "[" + ",".join(map(_text, value)) + "]"
        case Json() | Jsonb():
            return _text(value.obj)
    numpy = sys.modules.get("numpy")
    if numpy and isinstance(value, numpy.ndarray | numpy.generic) and value.dtype.char in "?bBhHiIlLqQefdUO":
        return _text(value.tolist())
    raise UsageError(f"JSON has no value for {value!r:.60}; convert it, or declare the column as a STRUCT")


def document_text(value: object) -> str:
    """Unlike `json.dumps`, it writes a Decimal as a number, and converts no key to a string."""
    try:
        return _text(value)
    except RecursionError:
        raise UsageError("the JSON document contains itself, or is nested too deeply") from None
