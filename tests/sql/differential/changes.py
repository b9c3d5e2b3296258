"""Random statements that change tables with a PRIMARY KEY, in transactions and outside of them."""

import dataclasses

from draw import Draw
from expressions import Expressions, Term
from tables import N, Table, literal, make_values, row_text

KEYS = 12  # so few that statements often meet a row that is there


@dataclasses.dataclass(frozen=True)
class Change:
    sql: str
    is_refused: bool = False  # by PostgreSQL (21000), while DuckDB keeps one of the rows


class Changes:
    def __init__(self, draw: Draw, tables: list[Table]):
        self.draw, self.tables = draw, [table for table in tables if table.is_keyed]

    def make(self) -> list[Change]:
        """One after another. None if there is no such table."""
        changes: list[Change] = []
        is_open = False
        for _ in range(self.draw.below(9) if self.tables else 0):
            choice = self.draw.below(8)
            if choice == 7:
                changes.append(Change(self.draw.pick(("COMMIT", "ROLLBACK")) if is_open else "BEGIN"))
                is_open = not is_open
            else:
                table = self.draw.pick(self.tables)
                changes.append((self.upsert, self.upsert, self.update, self.delete)[choice // 2](table))
        return changes + [Change("COMMIT")] * is_open

    def upsert(self, table: Table) -> Change:
        keys = [1 + self.draw.below(KEYS) for _ in range(1 + self.draw.below(4))]
        rows = ", ".join(row_text(table, key, make_values(self.draw, table)) for key in keys)
        sets = ", ".join(f"{column.name} = excluded.{column.name}" for column in table.columns)
        is_update = not self.draw.chance(30)
        action = f"DO UPDATE SET {sets}" if is_update else "DO NOTHING"
        sql = f"INSERT INTO table:{table.name} VALUES {rows} ON CONFLICT (n) {action}"
        return Change(sql, is_update and len(set(keys)) < len(keys))

    def where(self, table: Table) -> str:
        if self.draw.chance(50):
            return f" WHERE n {self.draw.pick(('=', '<', '>='))} {1 + self.draw.below(KEYS)}"
        terms = [Term(column.name, column) for column in (N, *table.columns)]
        return f" WHERE {Expressions(self.draw, terms).truth(1)}"

    def update(self, table: Table) -> Change:
        column = self.draw.pick(table.columns)
        alike = [other.name for other in table.columns if other.type == column.type]
        value = literal(self.draw, column.type)
        match self.draw.below(3):
            case 1:
                value = f"CASE WHEN n % 2 = 0 THEN {value} ELSE {self.draw.pick(alike)} END"
            case 2:
                value = f"coalesce({self.draw.pick(alike)}, {value})"
        return Change(f"UPDATE table:{table.name} SET {column.name} = {value}{self.where(table)}")

    def delete(self, table: Table) -> Change:
        return Change(f"DELETE FROM table:{table.name}{self.where(table)}")
