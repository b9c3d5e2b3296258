"""One case: tables, their rows, changes, and queries, run by two systems."""

import dataclasses

from changes import Changes
from draw import Draw
from queries import Queries
from systems import Refused, System, Topics, is_same_answer
from tables import Kind, Table, Type, make_tables, make_values, record_text, row_text

PARTS = ("tables", "rows", "changes", "query")
PLACES = "_offset, _partition, _timestamp"


@dataclasses.dataclass
class Difference:
    sql: str
    left: str
    right: str


def answer_of(system: System, sql: str) -> list[tuple] | Refused:
    try:
        return system.run(sql)
    except Refused as refused:
        return refused


class Case:
    """`left` are topics, or a system that stands in for them; `right` says what the answers should be."""

    def __init__(self, left: System, right: System, types: tuple[Type, ...], draws: dict[str, Draw]):
        self.left, self.right, self.draws = left, right, draws
        self.tables = make_tables(draws["tables"], types)
        self.latest: dict[str, int] = {}
        self.was_refused = False  # the last statement, by both

    def compare(self, sql: str, is_ordered: bool = False, is_refused: bool = False) -> Difference | None:
        """`is_refused`: the right answer is an error, whatever the system on the right says."""
        one = answer_of(self.left, sql)
        other = Refused("an error") if is_refused else answer_of(self.right, sql)
        refusals = isinstance(one, Refused) + isinstance(other, Refused)
        self.was_refused = refusals == 2
        if self.was_refused or refusals == 0 and is_same_answer(one, other, is_ordered):
            return None
        return Difference(self.left.statements[-1], repr(one)[:2000], repr(other)[:2000])

    def compare_tables(self, tables: list[Table]) -> Difference | None:
        for table in tables:
            if difference := self.compare(f"SELECT {self.shown(table)} FROM table:{table.name}"):
                return difference
        return None

    def fill(self) -> Difference | None:
        """Makes the tables and their rows. The difference is that rows are lost."""
        for table in self.tables:
            for system in (self.left, self.right):
                system.run(system.definition(table))
            draw = self.draws["rows"]
            rows = [make_values(draw, table) for _ in range(draw.below(20))]
            if rows and (difference := self.insert(table, rows, copies=20 if draw.chance(25) else 0)):
                return difference
        return None

    def insert(self, table: Table, rows: list[list[str | None]], copies: int) -> Difference | None:
        texts = [row_text(table, n, values) for n, values in enumerate(rows, 1)]
        records = [record_text(table, n, values) for n, values in enumerate(rows, 1)]
        names = ", ".join(["n", *(column.name for column in table.columns)])
        self.right.run(f"INSERT INTO table:{table.name} ({names}) VALUES {', '.join(texts)}")
        if isinstance(self.left, Topics) and not table.is_keyed and all(records) and self.draws["rows"].chance(40):
            values = ", ".join("('" + record.replace("'", "''") + "')" for record in records)
            self.left.run(f"INSERT INTO table:{table.name} (_value) VALUES {values}")
        else:
            self.left.run(f"INSERT INTO table:{table.name} ({names}) VALUES {', '.join(texts)}")
        if copies:
            more = ", ".join([f"n + {len(rows)} * i", *names.split(", ")[1:]])
            source = f"table:{table.name}, generate_series(1, {copies}) r(i)"
            for system in (self.left, self.right):
                system.run(f"INSERT INTO table:{table.name} ({names}) SELECT {more} FROM {source}")
        if not table.is_keyed:
            self.copy_places(table)
        return self.compare_tables([table])

    def copy_places(self, table: Table) -> None:
        """Only the log knows where the records came to lie."""
        if not isinstance(self.left, Topics):
            return
        found = self.left.run(f"SELECT n, _offset, _partition, _timestamp::VARCHAR FROM table:{table.name}")
        places = ", ".join(f"({n}, {offset}, {part}, '{time}'::TIMESTAMPTZ)" for n, offset, part, time in found)
        self.right.run(
            f"UPDATE table:{table.name} SET _offset = p.o, _partition = p.p, _timestamp = p.t "
            f"FROM (VALUES {places}) p(n, o, p, t) WHERE table:{table.name}.n = p.n"
        )
        self.latest[table.name] = 1 + max(offset for _, offset, _, _ in found)

    @staticmethod
    def shown(table: Table) -> str:
        """All columns. Of unusual types the text is compared."""
        texts = [column.as_text(column.name) if column.kind == Kind.OTHER else column.name for column in table.columns]
        return ", ".join(["n", *texts])

    def change(self) -> Difference | None:
        """The tables are the same after each statement."""
        keyed = [table for table in self.tables if table.is_keyed]
        is_open = has_failed = False
        for change in Changes(self.draws["changes"], self.tables).make():
            ends = change.sql in ("COMMIT", "ROLLBACK")
            if has_failed and not ends:
                continue
            if difference := self.compare("ROLLBACK" if has_failed else change.sql, is_refused=change.is_refused):
                return difference
            # Only ROLLBACK helps then.
            has_failed = self.was_refused and is_open and not ends
            is_open = change.sql == "BEGIN" or is_open and not ends
            if difference := None if has_failed else self.compare_tables(keyed):
                return difference
        return None

    def ask(self) -> Difference | None:
        query = Queries(self.draws["query"], self.tables, self.latest, isinstance(self.left, Topics)).make()
        return self.compare(query.sql, query.is_ordered)
