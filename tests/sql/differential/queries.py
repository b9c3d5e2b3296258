"""Random queries over random tables.

`table:t0` stands for a table and `table:t0@5` for what it was at offset 5, as each system writes that. Every query has
one right answer: where rows are cut off by LIMIT, or numbered, all that tells them apart orders them.
"""

import dataclasses
import itertools

from draw import Draw
from expressions import Expressions, Term
from tables import PLACES, Column, Kind, N, Table

ROWS_MOST = 50_000  # that a join may have
TABLE_ROWS = 400
VISIBLE = (Kind.WHOLE, Kind.TEXT, Kind.REAL, Kind.TRUTH, Kind.DATE, Kind.DECIMAL, Kind.MOMENT, Kind.OTHER)


@dataclasses.dataclass
class Query:
    sql: str
    columns: list[Column]
    rows: int  # about so many
    is_ordered: bool = False


@dataclasses.dataclass
class Source:
    """What stands behind FROM, the columns that it gives, and those of them that tell all its rows apart."""

    sql: str
    terms: list[Term]
    keys: list[str]
    rows: int = TABLE_ROWS


class Queries:
    """`latest` are the offsets up to which AT may ask, of tables that have some."""

    def __init__(self, draw: Draw, tables: list[Table], latest: dict[str, int], has_places: bool = True):
        self.draw, self.tables, self.latest, self.has_places = draw, tables, latest, has_places
        self.aliases = 0

    def alias(self) -> str:
        self.aliases += 1
        return f"a{self.aliases}"

    def make(self, depth: int = 2) -> Query:
        match self.draw.below(8) if depth > 0 else 0:
            case 3:
                return self.grouped(depth)
            case 4:
                return self.union(depth)
            case 5:
                return self.numbered(depth)
            case 6:
                return self.with_common_part(depth)
            case 7:
                return self.scalars(depth)
        return self.plain(depth)

    # ---- What queries read

    def table(self) -> Source:
        table, alias = self.draw.pick(self.tables), self.alias()
        name = f"table:{table.name}"
        if table.name in self.latest and self.draw.chance(20):
            # The offsets depend on where the node has put the rows, which must not change the later choices.
            name += f"@{self.draw.below(10 * TABLE_ROWS) % (self.latest[table.name] + 1)}"
        columns = [N, *table.columns]
        if self.has_places and not table.is_keyed:
            columns += PLACES
        return Source(f"{name} {alias}", [Term(f"{alias}.{column.name}", column) for column in columns], [f"{alias}.n"])

    def subquery(self, query: Query) -> Source:
        alias = self.alias()
        terms = [Term(f"{alias}.{column.name}", column) for column in query.columns]
        return Source(f"({query.sql}) {alias}", terms, [term.sql for term in terms], query.rows)

    def source(self, depth: int) -> Source:
        match self.draw.below(6) if depth > 0 else 0:
            case 3:
                return self.subquery(self.make(depth - 1))
            case 4:
                return self.join(self.source(depth - 1), self.source(depth - 1))
            case 5:
                return self.join(self.subquery(self.limited()), self.table())
        return self.table()

    def join(self, left: Source, right: Source) -> Source:
        """`left` alone if the join might be too large."""
        rows = left.rows * right.rows // 3
        pairs = [
            f"{one.sql} = {other.sql}" for one in left.terms for other in right.terms
            if one.column.kind == other.column.kind == Kind.WHOLE
            or one.column.type is not None and one.column.type == other.column.type
        ]
        if rows > ROWS_MOST:
            # The numbers of rows meet once.
            on_keys = f"{left.keys[0]} = {right.keys[0]}"
            pairs = [on_keys] if on_keys in pairs and len(left.keys) == len(right.keys) == 1 else []
            rows = TABLE_ROWS
        if not pairs:
            return left
        condition, kind = self.draw.pick(pairs), self.draw.pick(("JOIN", "LEFT JOIN", "FULL JOIN"))
        terms = left.terms + right.terms
        if kind != "FULL JOIN" and self.draw.chance(30):
            condition += f" AND {Expressions(self.draw, terms).truth(1)}"
        return Source(f"{left.sql} {kind} {right.sql} ON {condition}", terms, left.keys + right.keys, rows)

    def condition(self, expressions: Expressions, depth: int) -> str:
        if self.draw.chance(50) and depth > 0:
            return f" WHERE {self.membership(expressions, depth)}"
        return f" WHERE {expressions.truth(2)}" if self.draw.chance(60) else ""

    def membership(self, expressions: Expressions, depth: int) -> str:
        """Conditions with a query of their own."""
        inner = self.table()
        wholes = expressions.of_kind(Kind.WHOLE)
        column = self.draw.pick(wholes).sql if wholes else "1"
        other = self.draw.pick(Expressions(self.draw, inner.terms).of_kind(Kind.WHOLE)).sql
        below = Expressions(self.draw, inner.terms).truth(1)
        if self.draw.chance(50):
            return f"EXISTS (SELECT 1 FROM {inner.sql} WHERE {other} = {column} AND {below})"
        found = f"SELECT {other} FROM {inner.sql} WHERE {other} IS NOT NULL AND {below}"
        return f"{column} {self.draw.pick(('IN', 'NOT IN'))} ({found})"

    # ---- Kinds of queries

    def outputs(self, expressions: Expressions) -> tuple[list[str], list[Column]]:
        kinds = [self.draw.pick(VISIBLE) for _ in range(1 + self.draw.below(3))]
        columns = [Column(f"x{at}", kind) for at, kind in enumerate(kinds)]
        return [expressions.make(kind) for kind in kinds], columns

    def select(
        self, values: list[str], columns: list[Column], rest: str, rows: int, is_distinct: bool = False
    ) -> Query:
        listed = ", ".join(f"{value} AS {column.name}" for value, column in zip(values, columns, strict=True))
        return Query(f"SELECT {'DISTINCT ' if is_distinct else ''}{listed} FROM {rest}", columns, rows)

    def cut(self, query: Query, is_always: bool = False) -> Query:
        """Perhaps only the first rows, by an order in which only equal rows are equal."""
        if not is_always and not self.draw.chance(35):
            return query
        places = list(range(1, len(query.columns) + 1))
        first = self.draw.below(len(places))
        order = [f"{place} {self.draw.pick(('DESC', 'ASC'))} NULLS {self.draw.pick(('LAST', 'FIRST'))}"
                 for place in places[first:] + places[:first]]
        limit = f" LIMIT {1 + self.draw.below(8)}" if is_always or self.draw.chance(80) else ""
        offset = f" OFFSET {self.draw.below(4)}" if limit and self.draw.chance(20) else ""
        rows = 8 if limit else query.rows
        return Query(f"{query.sql} ORDER BY {', '.join(order)}{limit}{offset}", query.columns, rows, is_ordered=True)

    def limited(self) -> Query:
        """The first rows of a table."""
        source = self.table()
        expressions = Expressions(self.draw, source.terms)
        values, columns = self.outputs(expressions)
        rest = source.sql + self.condition(expressions, 0)
        return self.cut(self.select(values, columns, rest, source.rows), is_always=True)

    def plain(self, depth: int) -> Query:
        source = self.source(depth)
        expressions = Expressions(self.draw, source.terms)
        values, columns = self.outputs(expressions)
        rest = source.sql + self.condition(expressions, depth)
        return self.cut(self.select(values, columns, rest, source.rows, self.draw.chance(15)))

    def grouped(self, depth: int) -> Query:
        source = self.source(depth - 1)
        expressions = Expressions(self.draw, source.terms)
        # Columns only: PostgreSQL 15 orders groups by constants wrongly.
        terms = [self.draw.pick(source.terms) for _ in range(1 + self.draw.below(3))]
        groups = [term.column.as_text(term.sql) if term.column.kind == Kind.OTHER else term.sql for term in terms]
        columns = [Column(f"x{at}", term.column.kind) for at, term in enumerate(terms)]
        aggregates = [expressions.aggregate() for _ in range(1 + self.draw.below(3))]
        columns = columns + [Column(f"y{at}", kind) for at, (_, kind) in enumerate(aggregates)]
        rest = source.sql + self.condition(expressions, depth - 1)
        # By their values, since a place in the list may not stand in GROUPING SETS.
        sets = self.draw.pick(("{}", "{}", "ROLLUP ({})", "CUBE ({})", "GROUPING SETS (({}), ())"))
        by = sets.format(", ".join(groups))
        having = f" HAVING {expressions.aggregate()[0]} IS NOT NULL" if self.draw.chance(20) else ""
        values = groups + [sql for sql, _ in aggregates]
        return self.cut(self.select(values, columns, f"{rest} GROUP BY {by}{having}", source.rows))

    def union(self, depth: int) -> Query:
        """Two queries with the same columns, as those of this year and of last year."""
        first, second = self.source(depth - 1), self.source(depth - 1)
        kinds = [self.draw.pick(VISIBLE) for _ in range(1 + self.draw.below(3))]
        columns = [Column(f"x{at}", kind) for at, kind in enumerate(kinds)]
        parts = []
        for source in (first, second):
            expressions = Expressions(self.draw, source.terms)
            values = [expressions.make(kind) for kind in kinds]
            parts.append(self.select(values, columns, source.sql + self.condition(expressions, 0), source.rows).sql)
        sign = self.draw.pick(("UNION ALL", "UNION", "EXCEPT", "INTERSECT"))
        return self.cut(Query(f" {sign} ".join(parts), columns, first.rows + second.rows))

    def numbered(self, depth: int) -> Query:
        """Window functions."""
        source = self.table() if depth < 2 else self.join(self.table(), self.table())
        expressions = Expressions(self.draw, source.terms)
        order = ", ".join(f"{key} NULLS FIRST" for key in source.keys)
        groups = f"PARTITION BY {expressions.make(self.draw.pick(VISIBLE), 1)} " if self.draw.chance(60) else ""
        value = expressions.make(Kind.WHOLE, 1)
        call, frame = self.draw.pick((
            ("row_number()", ""), (f"sum({value})", ""), (f"lag({value})", ""), ("rank()", ""),
            (f"sum({value})", " ROWS BETWEEN 1 PRECEDING AND 2 FOLLOWING"), (f"max({value})", " ROWS 2 PRECEDING"),
        ))
        window = f"({call} OVER ({groups}ORDER BY {order}{frame}))::BIGINT"
        values, columns = self.outputs(expressions)
        rest = source.sql + self.condition(expressions, 0)
        return self.cut(self.select([window, *values], [Column("w", Kind.WHOLE), *columns], rest, source.rows))

    def with_common_part(self, depth: int) -> Query:
        """WITH, whose query is read twice."""
        common, name = self.limited(), self.alias()
        sides = []
        for _ in range(2):
            alias = self.alias()
            terms = [Term(f"{alias}.{column.name}", column) for column in common.columns]
            sides.append(Source(f"{name} {alias}", terms, [term.sql for term in terms], common.rows))
        source = self.join(*sides)
        expressions = Expressions(self.draw, source.terms)
        values, columns = self.outputs(expressions)
        rest = source.sql + self.condition(expressions, 0)
        query = self.select(values, columns, rest, source.rows)
        return self.cut(Query(f"WITH {name} AS ({common.sql}) {query.sql}", columns, query.rows))

    def of_another_table(self, sql: str) -> str | None:
        """The same question, asked of a table with the same columns."""
        for one, other in itertools.permutations(self.tables, 2):
            is_alike = one.columns == other.columns and one.is_keyed == other.is_keyed
            if is_alike and f"table:{one.name} " in sql:
                return sql.replace(f"table:{one.name} ", f"table:{other.name} ")
        return None

    def scalars(self, depth: int) -> Query:
        """Several aggregates beside each other, each of a query of its own."""
        values, columns = [], []
        for at in range(1 + self.draw.below(3)):
            if values and self.draw.chance(60) and (other := self.of_another_table(values[-1])):
                values.append(other)
                columns.append(Column(f"x{at}", columns[-1].kind))
                continue
            source = self.source(depth - 1)
            expressions = Expressions(self.draw, source.terms)
            value, kind = expressions.aggregate()
            values.append(f"(SELECT {value} FROM {source.sql}{self.condition(expressions, 0)})")
            columns.append(Column(f"x{at}", kind))
        return self.select(values, columns, "(SELECT 1 AS one) one", 1)
