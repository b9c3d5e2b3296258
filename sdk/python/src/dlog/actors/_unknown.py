"""Keeps the members of nested dataclasses that only another release declares, as during a rolling deployment.

1. While the state is decoded, each dataclass reports its unknown members.
2. If there are any, the state's shape is recorded, because the handler changes it in place.
3. After the handler, each dataclass gets the unknown members of its origin. That is the same object, wherever it has
   moved. A new object, as from `dataclasses.replace`, continues the one that had its field or key, unless that has
   moved. In a list, it continues an equal element that is gone.
4. If an object with unknown members is gone, and a new one of its class has got none, that may or may not be a
   modified copy. Either guess could corrupt the state, so the attempt fails.
"""

import contextvars
import dataclasses
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

# By the id of a dataclass. Holding the object keeps its id unique.
type _Members = dict[int, tuple[object, dict[str, Any]]]

_reported: contextvars.ContextVar[_Members | None] = contextvars.ContextVar("reported", default=None)


def report(record: object, members: dict[str, Any]) -> None:
    if (reported := _reported.get()) is not None:
        reported[id(record)] = record, members


class _Node(NamedTuple):
    value: Any
    children: dict[Any, _Node]

    def records(self) -> Iterator[_Node]:
        if dataclasses.is_dataclass(self.value):
            yield self
        for child in self.children.values():
            yield from child.records()


def _shape(value: Any) -> _Node:
    items: Any = ()
    if dataclasses.is_dataclass(value):
        items = ((field.name, getattr(value, field.name)) for field in dataclasses.fields(value))
    elif isinstance(value, dict | list | tuple):
        items = value.items() if isinstance(value, dict) else enumerate(value)
    return _Node(value, {key: _shape(each) for key, each in items})


class UnknownMembers:
    """The unknown members of one attempt's state."""

    def __init__(self) -> None:
        self._members: _Members = {}

    def load[State](self, decode: Callable[[], State]) -> State:
        with _reported.set(self._members):
            state = decode()
        if self._members:
            self._before = _shape(state)
            self._loaded = {id(node.value): node for node in self._before.records()}
        return state

    def restore(self, state: object, encoded: dict[str, Any]) -> None:
        """Adds the members to the state's JSON. Raises ValueError if it cannot tell where some belong."""
        if not self._members:
            return
        after = _shape(state)
        self._kept = {id(node.value) for node in after.records()}
        self._unplaced = dict(self._members)
        self._new_classes: set[type] = set()
        self._restore(after, self._before, encoded)
        for record, members in self._unplaced.values():
            if type(record) in self._new_classes:
                raise ValueError(
                    f"a {type(record).__name__} with the unknown member {min(members)!r} was removed, and a new one "
                    "may be its copy; change it in place, declare the field, or remove the member in upgrade()"
                )

    def _restore(self, new: _Node, old: _Node | None, encoded: Any) -> None:
        if id(new.value) in self._loaded:
            old = self._loaded[id(new.value)]
        elif old and id(old.value) in self._kept:
            old = None
        if old and id(old.value) in self._members:
            encoded.update(self._members[id(old.value)][1])
            self._unplaced.pop(id(old.value), None)
        elif id(new.value) not in self._loaded:
            self._new_classes.add(type(new.value))
        origins = old.children if old else {}
        if origins and isinstance(new.value, list | tuple):
            origins = self._match(new.children, list(origins.values()))
        for key, child in new.children.items():
            if any(child.records()):
                self._restore(child, origins.get(key), encoded[key])

    def _match(self, elements: dict[int, _Node], before: list[_Node]) -> dict[int, _Node]:
        """Returns the origins of a list's elements."""
        same = {id(node.value): node for node in before}
        present = {id(node.value) for node in elements.values()} | self._kept
        gone = [node for node in before if id(node.value) not in present]
        origins = {}
        for index, node in elements.items():
            if id(node.value) in same:
                origins[index] = same[id(node.value)]
            elif id(node.value) not in self._loaded:
                equal = next((at for at, each in enumerate(gone) if each.value == node.value), None)
                if equal is not None:
                    origins[index] = gone.pop(equal)
        return origins
