"""Names, limits and messages of docs/formats/actors.md, and the conversion between annotated types and JSON."""

import dataclasses
import enum
import functools
import json
import logging
import math
import re
import types
import typing
from collections.abc import Callable, Container, Mapping
from datetime import UTC, date, datetime
from decimal import Decimal
from typing import Any, ClassVar, Protocol
from uuid import UUID

from .._encoding import require_aware, to_json
from ..errors import RequestError, UnavailableError, UsageError
from . import _unknown

KEY_BYTES_MAX = 1024
STATE_BYTES_MAX = 1 << 20
DEPTH_MAX = 32
POSITION_HEADER = "actor-position"
TOPIC = re.compile(r"[A-Za-z0-9_.-]{1,249}")
_RESERVED = re.compile(r"^__|^\.|(_state|_shards|\.dead|\.replies)$|\.replies\.")

Convert = Callable[[Any], Any]
logger = logging.getLogger("dlog.actors")


class _Dataclass(Protocol):
    __dataclass_fields__: ClassVar[dict[str, Any]]


Message = _Dataclass | Mapping[str, Any]
"""A dataclass, whose class name is the message type, or a mapping such as `{"Pay": {"amount": 30}}`."""


class ActorError(RequestError):
    """An actor replied with an error. `code` is "rejected" or the code of the dead letter."""


class RejectedError(ActorError):
    """A handler raises this to reject a message, which discards its changes and is no failure. `ask` raises it too."""

    def __init__(self, message: str, code: str | None = "rejected") -> None:
        super().__init__(message, code)


class MailboxFullError(UnavailableError):
    """The shard's lag stayed at `max_lag` until the timeout. The message was not sent."""


def is_type_name(name: str) -> bool:
    """The names of a type's other topics are excluded, so that a forged address cannot reach them."""
    return isinstance(name, str) and len(name) <= 200 and bool(TOPIC.fullmatch(name)) and not _RESERVED.search(name)


def check_name(name: str) -> str:
    if not is_type_name(name):
        raise UsageError(
            f"invalid actor type {name!r}: use up to 200 letters, digits, '_', '-' and '.', "
            "and do not end with _state, _shards, .dead or .replies"
        )
    return name


def encode_actor_key(key: str) -> bytes:
    if not isinstance(key, str) or "\0" in key or not 0 < len(data := key.encode()) <= KEY_BYTES_MAX:
        raise UsageError(f"an actor's key must be a string of 1 to {KEY_BYTES_MAX} bytes without NUL, not {key!r:.80}")
    return data


def _reject_constant(name: str) -> None:
    raise ValueError(f"{name} is not JSON")


class _Rounded(float):
    """A JSON number with more digits than a float has. A Decimal field gets all of them."""

    exact: Decimal


def _number(text: str) -> float:
    number = float(text)
    if repr(number) != text and (exact := Decimal(text)) != Decimal(repr(number)):
        number = _Rounded(number)
        number.exact = exact
    return number


parse = json.JSONDecoder(parse_constant=_reject_constant).decode
parse_message = json.JSONDecoder(parse_constant=_reject_constant, parse_float=_number).decode


def check_depth(value: object, remaining: int = DEPTH_MAX) -> None:
    if isinstance(value, Mapping | list | tuple):
        if not remaining:
            raise ValueError(f"the state is nested more than {DEPTH_MAX} levels deep")
        for each in value.values() if isinstance(value, Mapping) else value:
            check_depth(each, remaining - 1)


def plain(value: Any) -> Any:
    """Converts the dataclasses in a value that has no annotation, such as a handler's result."""
    if value is None or isinstance(value, str | int | float):
        return value
    if dataclasses.is_dataclass(value):
        kind: type = type(value)
        return converter(kind, True)(value)
    if isinstance(value, Mapping):
        return {key: plain(each) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return [plain(each) for each in value]
    return value.value if isinstance(value, enum.Enum) else value


def encode_message(message: Message) -> bytes:
    try:
        if dataclasses.is_dataclass(message) and not isinstance(message, type):
            return to_json({type(message).__name__: converter(type(message), True)(message)}).encode()
        if isinstance(message, Mapping) and len(message) == 1:
            return to_json(plain(message)).encode()
    except ValueError as error:
        raise UsageError(f"cannot encode the message: {error}") from error
    raise UsageError(f'a message is a dataclass instance or a mapping like {{"Pay": {{...}}}}, not {message!r:.80}')


def expect(value: Any, *kinds: type) -> Any:
    """Compares exact types, because a bool must not pass for an int."""
    if type(value) not in kinds:
        raise ValueError(f"expected {kinds[0].__name__}, not {value!r:.60}")
    return value


def _json_value(value: Any) -> Any:
    """Without an annotation, any other value would silently come back with another type."""
    if isinstance(value, dict):
        return {_json_key(key): _json_value(each) for key, each in value.items()}
    if isinstance(value, list):
        return [_json_value(each) for each in value]
    if value is None or isinstance(value, str | int | float):
        return value
    raise ValueError(f"Any holds only None, bool, int, float, str, list and dict, not {value!r:.60}")


def _json_key(key: Any) -> str:
    if not isinstance(key, str):
        raise ValueError(f"a dict's key must be a str, not {key!r:.60}")
    return key


def _float(value: Any) -> float:
    if not math.isfinite(number := float(value if isinstance(value, float) else expect(value, float, int))):
        raise ValueError(f"JSON has no number {number}; use `float | None`")
    return number


def _decimal(value: Any) -> Decimal:
    if isinstance(value, _Rounded):
        value = value.exact
    try:
        if (
            number := Decimal(str(expect(value, Decimal, str, int, float)))
        ).is_finite() and -99 < number.adjusted() < 99:
            return number
    except ArithmeticError:
        pass
    raise ValueError(f"expected a decimal number, not {value!r:.60}")


def _datetime(value: Any) -> datetime:
    moment = value if isinstance(value, datetime) else datetime.fromisoformat(expect(value, str))
    try:
        return require_aware(moment).astimezone(UTC)
    except UsageError as error:
        raise ValueError(str(error)) from None


# These work in both directions, since `to_json` writes the results as strings.
_SCALARS: dict[Any, Convert] = {
    bool: lambda value: expect(value, bool),
    int: lambda value: expect(value, int),
    str: lambda value: expect(value, str),
    float: _float,
    Decimal: _decimal,
    datetime: _datetime,
    date: lambda value: value if type(value) is date else date.fromisoformat(expect(value, str)),
    UUID: lambda value: value if isinstance(value, UUID) else UUID(expect(value, str)),
}


def without_none(hint: Any) -> Any:
    """Returns T for `T | None`, and any other annotation unchanged."""
    if typing.get_origin(hint) in (typing.Union, types.UnionType):
        others = [each for each in typing.get_args(hint) if each is not type(None)]
        if len(others) == 1:
            return others[0]
    return hint


@functools.lru_cache(maxsize=1024)
def converter(hint: Any, to_plain: bool) -> Convert:
    """Returns a function from JSON values to the type, or the reverse. It raises ValueError for a mismatch."""
    origin, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if hint in _SCALARS:
        return _SCALARS[hint]
    if hint in (Any, object):
        return _json_value if to_plain else lambda value: value
    if (required := without_none(hint)) is not hint:
        inner = converter(required, to_plain)
        return lambda value: None if value is None else inner(value)
    if origin is list:
        item = converter(arguments[0] if arguments else Any, to_plain)
        return lambda value: [item(each) for each in expect(value, list, tuple)]
    if origin is dict and arguments[:1] in ((), (str,)):
        item = converter(arguments[1] if arguments else Any, to_plain)
        return lambda value: {_json_key(key): item(each) for key, each in expect(value, dict).items()}
    if not choice_types(hint) <= {str, int, float, bool}:
        raise UsageError(f"each value of {hint!r} must be a str, an int, a float or a bool")
    if origin is typing.Literal:
        return functools.partial(_one_of, arguments)
    if isinstance(hint, type) and issubclass(hint, enum.Enum):
        return (lambda value: hint(value).value) if to_plain else hint
    if isinstance(hint, type) and dataclasses.is_dataclass(hint):
        return _record_converter(hint, to_plain)
    raise UsageError(
        f"unsupported annotation {hint!r}: use bool, int, float, str, Decimal, datetime, date, UUID, an enum, "
        "Literal, a dataclass, list[T], dict[str, T], T | None or Any"
    )


def choice_types(hint: Any) -> set[type]:
    """Returns the types of the values of an enum or a Literal, and an empty set for any other annotation."""
    if isinstance(hint, type) and issubclass(hint, enum.Enum):
        return {type(member.value) for member in hint}
    return set(map(type, typing.get_args(hint))) if typing.get_origin(hint) is typing.Literal else set()


def check_fields(kind: type, seen: set[type]) -> None:
    """Raises UsageError for an unsupported annotation at any depth, which would otherwise fail each message."""
    seen.add(kind)
    for name, hint in field_types(kind).items():
        try:
            converter(hint, False)
        except UsageError as error:
            raise UsageError(f"{kind.__name__}.{name}: {error}") from None
        parts = [hint]
        for part in parts:
            parts += typing.get_args(part)
            if isinstance(part, type) and dataclasses.is_dataclass(part) and part not in seen:
                check_fields(part, seen)


def _one_of(choices: tuple[Any, ...], value: Any) -> Any:
    if value not in choices:
        raise ValueError(f"expected one of {choices}, not {value!r:.60}")
    return value


def annotations_of(owner: Any) -> dict[str, Any]:
    try:
        return typing.get_type_hints(owner)
    except NameError as error:
        raise UsageError(
            f"cannot resolve the annotations of {owner.__qualname__}: {error}. Define or import it at module level"
        ) from error


def field_types(kind: type) -> dict[str, Any]:
    hints, fields = annotations_of(kind), dataclasses.fields(kind)
    if skipped := [field.name for field in fields if not field.init]:
        raise UsageError(f"{kind.__name__}.{skipped[0]} has init=False, so it cannot be restored; use a property")
    return {field.name: hints[field.name] for field in fields}


def convert_members(converters: Mapping[str, Convert], members: Mapping[str, Any]) -> dict[str, Any]:
    """Ignores unknown members, so that a newer sender can add some."""
    converted = {}
    for name, convert in converters.items():
        if name in members:
            try:
                converted[name] = convert(members[name])
            except (ValueError, OverflowError) as error:
                raise ValueError(f"{name}: {error}") from None
    return converted


def check_attributes(value: Any, fields: Container[str]) -> None:
    """Raises ValueError if a dataclass has an attribute that would not be encoded."""
    for name in getattr(value, "__dict__", ()):
        if name not in fields and not isinstance(getattr(type(value), name, None), functools.cached_property):
            raise ValueError(
                f"{type(value).__name__}.{name} is not a field, so its value would be lost. "
                "Declare it in the class with an annotation and a default, or use a local variable"
            )


def _record_converter(kind: type, to_plain: bool) -> Convert:
    @functools.cache  # The fields are resolved on first use, because a dataclass can refer to itself.
    def fields() -> dict[str, Convert]:
        return {name: converter(hint, to_plain) for name, hint in field_types(kind).items()}

    def encode(value: Any) -> Any:
        check_attributes(expect(value, kind), fields())
        return convert_members(fields(), {name: getattr(value, name) for name in fields()})

    def decode(value: Any) -> Any:
        try:
            record = kind(**convert_members(fields(), expect(value, dict)))
        except TypeError as error:
            raise ValueError(re.sub(r"\.__init__\(\) missing .* arguments?:", " needs", str(error))) from None
        if not value.keys() <= fields().keys():
            _unknown.report(record, {name: each for name, each in value.items() if name not in fields()})
        return record

    return encode if to_plain else decode
