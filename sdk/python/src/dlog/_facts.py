"""Facts about entities, with their history."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime
from typing import TYPE_CHECKING, Any, Literal, TypedDict, Unpack

from . import _terms
from ._encoding import from_milliseconds, to_json
from ._sql import at_clause, identifier, literal
from ._terms import Object, Term
from .errors import NotFoundError

if TYPE_CHECKING:
    from ._client import Client


class Notes(TypedDict, total=False):
    """The period in which a fact holds in the world, and its provenance."""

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
    """A stored fact about an entity. In a history, `removed` marks its retraction."""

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
        """Replaces all values of the attribute."""
        return FactChange("set", _triple(entity, attribute, value), notes)

    @staticmethod
    def remove(entity: str | Term, attribute: str, value: Object) -> FactChange:
        """Retracts one value. It remains in the history."""
        return FactChange("remove", _triple(entity, attribute, value), {})


def _fact(predicate: str, term: str, removed: bool, *notes: Any) -> Fact:
    valid_from, valid_to, source, author, milliseconds = notes
    return Fact(
        predicate[1:-1],
        _terms.decode(term),
        removed,
        valid_from,
        valid_to,
        source,
        author,
        from_milliseconds(milliseconds),
    )


def _merge_statement(table: str, changes: list[FactChange]) -> str:
    """Returns a single statement, because the node retries one by itself after a conflict."""
    rows: dict[tuple[str, str, str], str] = {}
    replaced: set[tuple[str, str]] = set()
    # The last change of a triple wins, and a "set" overrides all earlier changes of its attribute.
    for change in reversed(changes):
        if change.triple[:2] in replaced:
            continue
        notes = change.notes
        rows.setdefault(
            change.triple,
            f"({', '.join(map(literal, change.triple))}, {change.kind != 'remove'}, "
            f"{literal(notes.get('valid_from'))}::TIMESTAMPTZ, {literal(notes.get('valid_to'))}::TIMESTAMPTZ, "
            f"{literal(notes.get('source'))}::VARCHAR)",
        )
        if change.kind == "set":
            replaced.add(change.triple[:2])
    source = f"SELECT * FROM (VALUES {', '.join(rows.values())}) AS v(s, p, o, keep, since, till, origin)"
    if replaced:
        pairs = ", ".join(f"({literal(subject)}, {literal(predicate)})" for subject, predicate in sorted(replaced))
        source += f"""
            UNION ALL SELECT subject, predicate, object, false, NULL, NULL, NULL
            FROM {table} JOIN (VALUES {pairs}) AS r(s, p) ON subject = s AND predicate = p WHERE graph = ''"""
    return f"""
        MERGE INTO {table} AS t
        USING (SELECT DISTINCT ON (s, p, o) * FROM ({source}) ORDER BY s, p, o, keep DESC) AS c
        ON t.subject = c.s AND t.predicate = c.p AND t.object = c.o AND t.graph = ''
        WHEN MATCHED AND NOT c.keep THEN DELETE
        WHEN MATCHED AND (t.valid_from IS DISTINCT FROM c.since OR t.valid_to IS DISTINCT FROM c.till)
            THEN UPDATE SET valid_from = c.since, valid_to = c.till, source = c.origin, author = current_user
        WHEN NOT MATCHED AND c.keep
            THEN INSERT (subject, predicate, object, graph, valid_from, valid_to, author, source)
            VALUES (c.s, c.p, c.o, '', c.since, c.till, current_user, c.origin)"""


class Facts:
    """A table of facts. `Client.query_sparql` queries the same data."""

    def __init__(self, client: Client, name: str) -> None:
        self.name = name
        self._client = client
        self._table = identifier(name)

    def transact(self, changes: Iterable[FactChange]) -> None:
        """Applies all changes in order, or none. Creates the table if necessary."""
        if listed := list(changes):
            statement = _merge_statement(self._table, listed)
            try:
                self._client.execute(statement)
            except NotFoundError:
                self._client.execute(f"CREATE FACTS IF NOT EXISTS {self._table}")
                self._client.execute(statement)

    def entity(self, entity: str | Term, *, at: datetime | None = None, valid_at: datetime | None = None) -> list[Fact]:
        """Returns the facts that were known `at` one time and held at `valid_at`, ordered by attribute."""
        query = f"""
            SELECT predicate, object, valid_from, valid_to, source, author, epoch_ms(_timestamp)
            FROM {self._table}{at_clause(at)} WHERE subject = $1"""
        if valid_at is not None:
            moment = literal(valid_at)
            query += f" AND coalesce(valid_from <= {moment}, true) AND coalesce(valid_to > {moment}, true)"
        rows = self._client._look_up(query + " ORDER BY predicate, object, graph", _terms.entity(entity).text)
        return [_fact(predicate, term, False, *notes) for predicate, term, *notes in rows]

    def history(self, entity: str | Term, attribute: str) -> list[Fact]:
        """Returns every assertion and retraction of the attribute, oldest first. It scans the whole topic."""
        predicate = _terms.entity(attribute).text
        prefix = to_json([_terms.entity(entity).text, predicate])[:-1] + ","
        # Timestamps order the partitions against each other. Each keeps its own order if a clock goes back.
        rows = self._client.query_sql(f"""
            SELECT json_extract_string(_key, '$[2]') AS term, _value IS NULL AS removed,
                TRY_CAST(j->>'valid_from' AS TIMESTAMPTZ) AS since, TRY_CAST(j->>'valid_to' AS TIMESTAMPTZ) AS till,
                j->>'source' AS origin, coalesce(j->>'author', _headers['author']) AS who, epoch_ms(_timestamp) AS ms
            FROM (SELECT *, TRY_CAST(_value AS JSON) AS j FROM dlog_records.{self._table}
                WHERE starts_with(_key, {literal(prefix)}))
            ORDER BY max(_timestamp) OVER (PARTITION BY _partition ORDER BY _offset), _partition, _offset""")
        return [_fact(predicate, *row.values()) for row in rows]
