"""Random expressions by type, of functions that DuckDB and PostgreSQL have in common.

None can fail, whatever the values are: engines may leave out what they do not need, and with it its error.
"""

import dataclasses

from draw import Draw
from tables import Column, Kind, literal


@dataclasses.dataclass(frozen=True)
class Term:
    """A column as a query names it."""

    sql: str
    column: Column


class Expressions:
    """Over the columns in `terms`."""

    def __init__(self, draw: Draw, terms: list[Term]):
        self.draw, self.terms = draw, terms

    def of_kind(self, *kinds: Kind) -> list[Term]:
        return [term for term in self.terms if term.column.kind in kinds]

    def make(self, kind: Kind, depth: int = 2) -> str:
        """An expression with the type that `kind` names. One of the kind `OTHER` is a column as a text."""
        leaves = self.of_kind(kind)
        if kind == Kind.OTHER:
            leaf = self.draw.pick(leaves) if leaves else None
            return leaf.column.as_text(leaf.sql) if leaf else "NULL::VARCHAR"
        if depth == 0 or not self.draw.chance(60):
            return self.leaf(kind, leaves)
        special = {
            Kind.WHOLE: self.whole, Kind.DECIMAL: self.decimal, Kind.REAL: self.real, Kind.TEXT: self.text,
            Kind.TRUTH: self.truth, Kind.DATE: self.date, Kind.MOMENT: self.moment,
        }[kind]
        match self.draw.below(4):
            case 0:
                return f"coalesce({self.make(kind, depth - 1)}, {self.make(kind, depth - 1)})"
            case 1:
                condition, value = self.truth(depth - 1), self.make(kind, depth - 1)
                return f"CASE WHEN {condition} THEN {value} ELSE {self.leaf(kind, leaves)} END"
        return special(depth - 1)

    def leaf(self, kind: Kind, leaves: list[Term]) -> str:
        if leaves and not self.draw.chance(10):
            term = self.draw.pick(leaves)
            # Sums and products stay small.
            return f"({term.sql}::BIGINT % 1000)" if kind == Kind.WHOLE else f"{term.sql}::{kind.value}"
        return self.constant(kind)

    def constant(self, kind: Kind) -> str:
        constants = {
            Kind.WHOLE: ("1", "0", "2", "-1", "10"),
            Kind.DECIMAL: ("1.5", "0", "-2.25"), Kind.REAL: ("1.5", "0", "-2.25"),
            Kind.TEXT: ("a", "", "tea"), Kind.TRUTH: ("true", "false"), Kind.DATE: ("2024-02-29",),
            Kind.MOMENT: ("2024-02-29 12:00:00",),
        }[kind]
        return f"'{self.draw.pick(constants)}'::{kind.value}"

    def whole(self, depth: int) -> str:
        match self.draw.below(5):
            case 0:
                return f"({self.make(Kind.WHOLE, depth)} + {self.make(Kind.WHOLE, depth)})"
            case 1:
                return f"({self.make(Kind.WHOLE, depth)} - {self.make(Kind.WHOLE, depth)})"
            case 2:
                return f"length({self.make(Kind.TEXT, depth)})::BIGINT"
            case 3:
                return f"extract(month FROM {self.make(Kind.DATE, depth)})::BIGINT"
        return f"abs({self.make(Kind.WHOLE, depth)})"

    def decimal(self, depth: int) -> str:
        return f"({self.make(Kind.WHOLE, depth)} % 100 + 0.25)::{Kind.DECIMAL.value}"

    def real(self, depth: int) -> str:
        return f"({self.make(Kind.REAL, depth)} {self.draw.pick('+-')} {self.make(Kind.REAL, depth)})"

    def text(self, depth: int) -> str:
        match self.draw.below(5):
            case 0:
                return f"({self.make(Kind.TEXT, depth)} || {self.make(Kind.TEXT, depth)})"
            case 1:
                return f"upper({self.make(Kind.TEXT, depth)})"
            case 2:
                return f"substr({self.make(Kind.TEXT, depth)}, 1, 2)"
            case 3:
                return f"replace({self.make(Kind.TEXT, depth)}, 'a', 'oo')"
        return f"{self.make(Kind.WHOLE, depth)}::VARCHAR"

    def date(self, depth: int) -> str:
        return f"({self.make(Kind.DATE, depth)} + {self.draw.below(40)})"

    def moment(self, depth: int) -> str:
        return f"date_trunc('{self.draw.pick(('day', 'month', 'hour'))}', {self.make(Kind.MOMENT, depth)})"

    def truth(self, depth: int) -> str:
        """Conditions. Most are comparisons of a column with a constant, which scans take over."""
        choice = self.draw.below(10) if depth > 0 else self.draw.below(5)
        if choice < 4:
            return self.comparison()
        if choice == 4:
            return self.null_test()
        if choice == 5:
            return f"NOT ({self.truth(depth - 1)})"
        if choice in (6, 7):
            return f"({self.truth(depth - 1)} {self.draw.pick(('AND', 'OR'))} {self.truth(depth - 1)})"
        kind = self.draw.pick((Kind.WHOLE, Kind.TEXT, Kind.REAL, Kind.DATE))
        sign = self.draw.pick(("=", "<", ">=", "<>", "IS DISTINCT FROM", "IS NOT DISTINCT FROM"))
        return f"{self.make(kind, depth - 1)} {sign} {self.make(kind, depth - 1)}"

    def null_test(self) -> str:
        if not self.terms:
            return "true"
        return f"{self.draw.pick(self.terms).sql} IS {self.draw.pick(('NOT NULL', 'NULL'))}"

    def comparison(self) -> str:
        terms = [term for term in self.terms if term.column.type]
        if not terms:
            return "true"
        term = self.draw.pick(terms)
        type = term.column.type
        if type.name.startswith(("STRUCT", "INTEGER[]", "BOOLEAN")):
            return f"{term.sql} = {literal(self.draw, type)}"
        match self.draw.below(4):
            case 0:
                sign = self.draw.pick(("=", "<", "<=", ">", ">=", "<>"))
                return f"{term.sql} {sign} {literal(self.draw, type)}"
            case 1:
                return f"{term.sql} BETWEEN {literal(self.draw, type)} AND {literal(self.draw, type)}"
            case 2:
                values = ", ".join(literal(self.draw, type) for _ in range(1 + self.draw.below(3)))
                return f"{term.sql} {self.draw.pick(('IN', 'NOT IN'))} ({values})"
        if type.kind == Kind.TEXT:
            return f"{term.sql} LIKE '{self.draw.pick(('a%', '%e%', '_', 'T%'))}'"
        return f"{term.sql} > {literal(self.draw, type)}"

    def aggregate(self) -> tuple[str, Kind]:
        """With the type of its result."""
        kind = self.draw.pick((Kind.WHOLE, Kind.TEXT, Kind.REAL, Kind.DATE, Kind.DECIMAL, Kind.MOMENT))
        match self.draw.below(6):
            case 0:
                return "count(*)", Kind.WHOLE
            case 1:
                return f"sum({self.make(Kind.WHOLE, 1)})::BIGINT", Kind.WHOLE
            case 2:
                return f"{self.draw.pick(('min', 'max'))}({self.make(kind, 1)})", kind
            case 3:
                return f"count({self.draw.pick(('', 'DISTINCT '))}{self.make(kind, 1)})", Kind.WHOLE
            case 4:
                return f"sum({self.make(Kind.REAL, 1)})", Kind.REAL
        return f"count(*) FILTER (WHERE {self.truth(1)})", Kind.WHOLE
