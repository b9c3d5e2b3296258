"""Facts about entities, with their history."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Literal, TypedDict, Unpack

from . import _terms
from ._encoding import require_aware, to_json
from ._sql import identifier, literal, time_arguments
from ._terms import Object, Term
from .errors import NotFoundError

if TYPE_CHECKING:
    from ._client import Client


class Notes(TypedDict, total=False):
    """The period in which a fact holds in the world, and its provenance. A change affects only its period."""

    valid_from: datetime
    valid_to: datetime
    source: str


@dataclass(frozen=True)
class FactChange:
    """An element of `Facts.transact`, created by `Fact.add`, `Fact.set` or `Fact.remove`."""

    kind: Literal["add", "set", "remove"]
    triple: tuple[str, str, str]
    notes: Notes


def _triple(entity: str | Term, attribute: str, value: Object) -> tuple[str, str, str]:
    return _terms.entity(entity).text, _terms.entity(attribute).text, _terms.encode(value)


@dataclass(frozen=True)
class Fact:
    """A stored fact about an entity, in one period. In a history, `removed` marks its retraction."""

    attribute: str
    value: Object
    removed: bool
    valid_from: datetime | None = field(repr=False)
    valid_to: datetime | None = field(repr=False)
    source: str | None = field(repr=False)
    author: str | None = field(repr=False)
    time: datetime = field(repr=False)

    @staticmethod
    def add(entity: str | Term, attribute: str, value: Object, **notes: Unpack[Notes]) -> FactChange:
        """Adds a value, and keeps the attribute's other values."""
        return FactChange("add", _triple(entity, attribute, value), notes)

    @staticmethod
    def set(entity: str | Term, attribute: str, value: Object, **notes: Unpack[Notes]) -> FactChange:
        """Replaces all values of the attribute in the period."""
        return FactChange("set", _triple(entity, attribute, value), notes)

    @staticmethod
    def remove(entity: str | Term, attribute: str, value: Object, **notes: Unpack[Notes]) -> FactChange:
        """Retracts one value in the period. It remains in the history."""
        return FactChange("remove", _triple(entity, attribute, value), notes)


def _facts(rows: Iterable[Any]) -> list[Fact]:
    return [Fact(predicate[1:-1], _terms.decode(term), *rest) for predicate, term, *rest, _ in rows]


def _members(change: FactChange) -> dict[str, object]:
    notes = {
        name: require_aware(note).astimezone(UTC).isoformat() if isinstance(note, datetime) else note
        for name, note in change.notes.items()
    }
    return {"op": change.kind, **dict(zip(("subject", "predicate", "object"), change.triple, strict=True)), **notes}


class Facts:
    """A table of facts. `Client.query_sparql` queries the same data."""

    def __init__(self, client: Client, name: str) -> None:
        self.name = name
        self._client = client

    def transact(self, changes: Iterable[FactChange]) -> None:
        """Applies all changes in order, or none. Creates the table if necessary."""
        if listed := list(map(_members, changes)):
            call = f"CALL facts_transact({literal(self.name).replace('%', '%%')}, %s)", [to_json(listed)]
            try:
                self._client.execute(*call)
            except NotFoundError:
                self._client.execute(f"CREATE FACTS IF NOT EXISTS {identifier(self.name)}")
                self._client.execute(*call)

    def entity(self, entity: str | Term, *, at: datetime | None = None, valid_at: datetime | None = None) -> list[Fact]:
        """Returns the facts that were known `at` one time and held at `valid_at`, ordered by attribute."""
        call = f"CALL facts_entity({literal(self.name)}, $1{time_arguments(at=at, valid_at=valid_at)})"
        return _facts(self._client._look_up(call, _terms.entity(entity).text))

    def history(self, entity: str | Term, attribute: str) -> list[Fact]:
        """Returns every assertion and retraction of the attribute, oldest first. It scans the whole topic."""
        names = self.name, _terms.entity(entity).text, _terms.entity(attribute).text
        result = self._client.execute(f"CALL facts_history({', '.join(map(literal, names))})")
        return _facts(row.values() for row in result)
