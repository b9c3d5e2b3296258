"""Stream operators as actor types. Each function returns a class for `client.host`, with one actor for each key."""

import copy
from collections.abc import Callable
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any

from ._actor import Actor, Supervision, handler
from ._format import check_name


@dataclass(frozen=True)
class Item:
    """An element of a stream. `value` is any JSON value, and the element's key is the key of the receiving actor."""

    value: Any


@dataclass(frozen=True)
class Current:
    """Requests the value of a fold."""


def map(
    function: Callable[[Any], Any],
    *,
    to: str,
    key: Callable[[Any], str] | None = None,
    supervision: Supervision | None = None,
) -> type[Actor]:
    """Sends `Item(function(value))` to the actor type `to`. The key is kept, or is `key(value)` of the input."""
    check_name(to)

    class Map(Actor, supervision=supervision):
        @handler
        def item(self, item: Item) -> None:
            self.context.tell(to, key(item.value) if key else self.context.key, Item(function(item.value)))

    return Map


def filter(predicate: Callable[[Any], object], *, to: str, supervision: Supervision | None = None) -> type[Actor]:
    """Sends each item whose value satisfies `predicate` to the actor type `to`, with the same key."""
    check_name(to)

    class Filter(Actor, supervision=supervision):
        @handler
        def item(self, item: Item) -> None:
            if predicate(item.value):
                self.context.tell(to, self.context.key, item)

    return Filter


def fold(
    function: Callable[[Any, Any], Any], initial: Any, *, to: str | None = None, supervision: Supervision | None = None
) -> type[Actor]:
    """Keeps `function(accumulator, value)` for each key in the column `value`, and sends each result to `to`, if given.

    The column has the type of `initial` if that is a bool, int, float, str or Decimal, and is JSON otherwise. A result
    of another type fails the attempt, so a sum of floats starts at 0.0.
    """
    if to is not None:
        check_name(to)
    kind = type(initial) if type(initial) in (bool, int, float, str, Decimal) else Any

    class Fold(Actor, supervision=supervision):
        value: kind = field(default_factory=lambda: copy.deepcopy(initial))  # type: ignore[valid-type]

        @handler
        def item(self, item: Item) -> None:
            self.value = function(self.value, item.value)
            if to is not None:
                self.context.tell(to, self.context.key, Item(self.value))

        @handler
        def current(self, _: Current) -> Any:
            return self.value

    return Fold
