"""Converts between Python values and RDF terms, in the canonical N-Triples form that fact tables store."""

import contextlib
import math
import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import date, datetime
from decimal import Decimal

from .errors import UsageError

_XSD = "http://www.w3.org/2001/XMLSchema#"
_ESCAPES = str.maketrans({'"': '\\"', "\\": "\\\\", "\n": "\\n", "\r": "\\r"})
_LITERAL = re.compile(rf'"(.*)"(?:\^\^<{re.escape(_XSD)}(\w+)>)?', re.DOTALL)


@dataclass(frozen=True)
class Term:
    """An RDF term in N-Triples syntax, such as `<user:1>` or `"chat"@fr`."""

    text: str

    def __repr__(self) -> str:
        return f"Term({self.text!r})"


Object = Term | str | int | float | Decimal | date

_PARSERS: dict[str | None, Callable[[str], Object]] = {
    None: lambda text: re.sub(r"\\(.)", lambda match: {"n": "\n", "r": "\r"}.get(match[1], match[1]), text),
    "boolean": lambda text: text == "true",
    "integer": int,
    "double": float,
    "decimal": Decimal,
    "date": date.fromisoformat,
    "dateTime": datetime.fromisoformat,
}


def entity(name: str | Term) -> Term:
    """Returns a reference to an entity. Characters that an IRI cannot contain are percent-encoded."""
    if isinstance(name, Term):
        return name
    return Term("<" + re.sub(r'[\x00-\x20<>"{}|^`\\]', lambda match: f"%{ord(match[0]):02X}", name) + ">")


def _double_text(value: float) -> str:
    """Casts to a string as in XPath Functions and Operators 3.1 §19.1.2.2, like the node."""
    if not math.isfinite(value):
        return "NaN" if math.isnan(value) else "INF" if value > 0 else "-INF"
    number = Decimal(repr(float(value)))
    if value == 0 or 1e-6 <= abs(value) < 1e6:
        return f"{number:f}".removesuffix(".0")
    mantissa, exponent = f"{number:E}".split("E")
    whole, _, fraction = mantissa.partition(".")
    return f"{whole}.{fraction.rstrip('0') or 0}E{int(exponent)}"


def encode(value: Object) -> str:
    match value:
        case Term():
            return value.text
        case str():
            return f'"{value.translate(_ESCAPES)}"'
        case bool():
            text, kind = str(value).lower(), "boolean"
        case int():
            text, kind = str(value), "integer"
        case float():
            text, kind = _double_text(value), "double"
        case Decimal():
            text, kind = f"{value:f}", "decimal"
        case datetime():
            text, kind = value.isoformat().replace("+00:00", "Z"), "dateTime"
        case date():
            text, kind = value.isoformat(), "date"
        case _:
            raise UsageError(f"a fact cannot have a value of type {type(value).__name__}")
    return f'"{text}"^^<{_XSD}{kind}>'


def decode(text: str) -> Object:
    """Returns a Python value only if it encodes to the same term, so that any fact that is read can be removed."""
    match = _LITERAL.fullmatch(text)
    if match and match[2] in _PARSERS and not (match[2] == "decimal" and "e" in match[1].lower()):
        with contextlib.suppress(ValueError, ArithmeticError):
            value = _PARSERS[match[2]](match[1])
            if encode(value) == text:
                return value
    return Term(text)
