"""Random scripts in PostgreSQL's dialect, on three small tables whose values often collide.

A script does not track its schema. It takes names from small pools, and a statement that names a dropped column must
fail on both systems. So any statement can be removed, which keeps shrinking simple.

Every statement has one correct result: each LIMIT has a total order, and an UPDATE with several join partners for a row
assigns the same value for all of them. PostgreSQL checks uniqueness row by row, so a new id exceeds all old ones.
"""

import re
from collections.abc import Callable, Collection

from answers import Statement
from draw import Draw

TABLES = ("p", "q", "r")
VIEWS = ("v", "w")
COLUMNS = ("a", "b", "c", "id")
ROW_COUNT = 8
COMPARISONS = ("=", "=", "=", "<>", "<", ">", ">=", "IS DISTINCT FROM", "IS NOT DISTINCT FROM")
# Values at the limits of their types.
LIMITS = {
    "smallint": ("32767", "-32768"),
    "integer": ("2147483647", "-2147483648", "32768", "-1"),
    "bigint": ("9223372036854775807", "-9223372036854775808", "2147483648", "9007199254740993"),
    "numeric(20,1)": ("0.5", "-0.5", "2.5", "32767.5", "-2147483648.5", "9223372036854775807.4"),
    "real": ("0.5", "2.5", "2147483648", "3.4e38", "1e-45", "-0", "NaN", "-Infinity"),
    "double precision": ("1.5", "-2147483648.5", "9223372036854775808", "1e39", "1e-46", "Infinity", "NaN"),
    "boolean": ("true", "false"),
    "text": ("", " 1 ", "+1", "1.5", "1e2", "0x10", "1_000", "tr", "2147483648", "2024-02-30", "24:00:00", "infinity"),
    "date": ("0001-01-01", "0044-03-15 BC", "294276-12-31", "infinity"),
    "timestamp": ("1999-12-31 23:59:59.999999", "1969-12-31 23:59:59.5", "-infinity"),
    "time": ("24:00:00", "23:59:59.999999"),
}
CAST_TARGETS = (*LIMITS, "numeric(3,1)", "varchar(2)", "char(3)", "timestamp(0)", "time(0)", "timestamptz")

# Each form of statement, by name. It returns SQL, in which `#7` is a number that may become a parameter.
FORMS: dict[str, Callable[[Forms], str]] = {}


def form(write: Callable[[Forms], str]) -> Callable[[Forms], str]:
    FORMS[write.__name__] = write
    return write


class Forms:
    def __init__(self, draw: Draw):
        self.draw, self.pick = draw, lambda *options: draw.pick(options)

    # ---- Parts

    def table(self) -> str:
        return self.pick(*TABLES)

    def name(self) -> str:
        return self.pick(*COLUMNS)

    def column(self, alias: str) -> str:
        return f"{alias}.{self.name()}"

    def value(self) -> str:
        return self.pick("#1", "#2", "#3", "#4", "NULL")

    def link(self, left: str, right: str) -> str:
        def term() -> str:
            other = f"#{self.draw.below(5)}" if self.draw.chance(15) else self.column(right)
            return f"{self.column(left)} {self.pick(*COMPARISONS)} {other}"

        return (" OR " if self.draw.chance(15) else " AND ").join(term() for _ in range(self.pick(1, 2, 2, 3)))

    def source(self) -> str:
        table, listed = self.table(), ", ".join(COLUMNS)
        if not self.draw.chance(40):
            return table
        return self.pick(
            f"(SELECT s.a AS id, min(b) AS a, count(c) AS b, 1 AS c FROM {table} s "
            f"GROUP BY {self.pick('s.a', 'ROLLUP (s.a)')})",
            f"(SELECT {listed} FROM {table} {self.pick('UNION', 'UNION ALL', 'EXCEPT ALL', 'INTERSECT')} "
            f"SELECT {listed} FROM {self.table()})",
            f"(SELECT DISTINCT ON (a) * FROM {table} ORDER BY a, b DESC, c, id)",
            f"(SELECT id, a, b, count(c) OVER (PARTITION BY a) AS c FROM {table})",
            f"(SELECT * FROM {table} ORDER BY b, a, c, id LIMIT 4)",
        )

    def correlated(self) -> str:
        return f"FROM {self.source()} y WHERE {self.link('y', 'x')}"

    def condition(self) -> str:
        """Refers to the alias x."""
        match self.draw.below(4):
            case 0:
                return f"{self.column('x')} {self.pick(*COMPARISONS)} #{self.draw.below(5)}"
            case 1:
                return self.link("x", "x")
            case 2:
                return f"{self.pick('', 'NOT ')}EXISTS (SELECT 1 {self.correlated()})"
        quantifier = self.pick("IN", "NOT IN", "> ALL", "<> ANY", "< ANY")
        return f"{self.column('x')} {quantifier} (SELECT {self.column('y')} {self.correlated()})"

    def join(self) -> str:
        return self.pick("JOIN", "LEFT JOIN", "RIGHT JOIN")

    def returning(self) -> str:
        return self.pick("", " RETURNING x.id, x.a")

    def new_row(self) -> str:
        return f"(#{self.draw.below(ROW_COUNT + 6)}, {self.value()}, {self.value()})"

    def new_id(self, table: str) -> str:
        return f"id = x.id + (SELECT max(id) + 1 FROM {table})"

    def view(self) -> str:
        return self.pick(*VIEWS)

    # ---- Queries

    @form
    def filter(self) -> str:
        return f"SELECT x.id FROM {self.source()} x WHERE {self.condition()}"

    @form
    def scalar_subquery(self) -> str:
        return (f"SELECT x.id, (SELECT {self.pick('count', 'max')}({self.column('y')}) {self.correlated()}), "
                f"{self.condition()} FROM {self.source()} x")  # fmt: skip

    @form
    def lateral(self) -> str:
        order = self.pick("", "DESC", "NULLS FIRST")
        return (f"SELECT x.id, z.v FROM {self.source()} x {self.pick('JOIN', 'LEFT JOIN')} LATERAL (SELECT "
                f"{self.column('y')} AS v {self.correlated()} ORDER BY 1 {order} LIMIT #{self.pick(1, 2)}) z ON true")

    @form
    def joins(self) -> str:
        return (f"SELECT {self.pick('x.id, y.id, z.id', 'DISTINCT x.a', 'count(*)')} FROM {self.source()} x "
                f"{self.join()} {self.source()} y ON {self.link('y', 'x')} "
                f"{self.join()} {self.source()} z ON {self.link('z', self.pick('x', 'y'))} "
                f"WHERE {self.pick('true', 'y.id IS NULL', self.link('x', 'z'))}")  # fmt: skip

    @form
    def top_rows(self) -> str:
        window = f"OVER (PARTITION BY x.a ORDER BY x.b {self.pick('', 'DESC', 'NULLS FIRST')})"
        return (f"SELECT a, b{self.pick('', ', n')} FROM (SELECT x.a, x.b, {self.pick('row_number', 'rank')}() {window}"
                f" AS n FROM {self.source()} x {self.pick('', 'JOIN q y ON ' + self.link('y', 'x'))}) s "
                f"WHERE n {self.pick('= #1', '<= #2')}")  # fmt: skip

    @form
    def correlated_with(self) -> str:
        return (f"SELECT x.id, (WITH s AS {self.pick('', 'MATERIALIZED')} (SELECT y.a {self.correlated()}) "
                f"SELECT count(*) FROM {self.pick('s', 's, s AS t')}) FROM {self.table()} x")  # fmt: skip

    @form
    def guarded_subquery(self) -> str:
        """The subquery would fail for the rows that the CASE excludes."""
        column = self.column("x")
        inner = f"FROM {self.table()} y WHERE y.a = {column}"
        few, quotient = f"(SELECT count(*) {inner}) < 2", f"(SELECT max(12 / ({column} - 1)) FROM {self.table()} y)"
        guarded = self.pick(
            f"CASE WHEN {few} THEN (SELECT y.b {inner}) END",
            f"CASE WHEN NOT {few} THEN 0 WHEN x.id > #2 THEN (SELECT y.b {inner}) ELSE (SELECT y.c {inner}) END",
            f"coalesce(nullif({column} = 1, false)::int, {quotient.replace('12 /', 'y.id /')})",
            f"CASE WHEN {column} = 1 THEN NULL ELSE {self.condition()} END::int",
            f"CASE WHEN x.id < 0 THEN (SELECT b FROM {self.table()}) ELSE x.b END",
        )
        return self.pick(f"SELECT x.id, {guarded} FROM p x", f"SELECT x.id FROM p x WHERE {guarded} > #1",
                         f"SELECT sum({guarded}) FROM p x",
                         f"SELECT z.id, (SELECT max({guarded}) FROM p x WHERE x.c = z.c) FROM q z")  # fmt: skip

    @form
    def outer_join_on_key(self) -> str:
        extra = self.pick(f"{self.column('x')} > #1", f"{self.column('y')} > #1", "x.b + y.b > #4",
                          "x.c = 1 OR y.c = 1",
                          "x.b IS NULL AND y.c < #3")  # fmt: skip
        return (f"SELECT x.id, y.id FROM {self.source()} x {self.pick('LEFT', 'RIGHT', 'FULL')} JOIN {self.source()} y "
                f"ON {self.column('x')} = {self.column('y')} AND ({extra})"
                f"{self.pick('', ' WHERE y.id IS NULL', ' LEFT JOIN q z ON z.a = x.a AND z.b + y.b > 3')}")  # fmt: skip

    # ---- Names

    @form
    def shadowing_alias(self) -> str:
        one, other = self.name(), self.name()
        return self.pick(
            f"SELECT -{other} AS {one}, id AS n FROM p ORDER BY {one}{self.pick('', ' + 0')}, n LIMIT 3",
            f"SELECT {other} AS {one} FROM {self.table()} WHERE {one} > #1",
            f"SELECT {other} % 2 AS {one}, count(*) FROM {self.table()} GROUP BY {one}, {other}",
            f"SELECT p.{one}, q.{other} FROM q p JOIN p q ON {self.link('p', 'q')}",
            f"SELECT x.{one} FROM {self.table()} x (c, id, a, b)",
            f"WITH p AS (SELECT * FROM {self.table()} WHERE a > #1) SELECT {one} FROM p",
            f"SELECT (SELECT max({one}) FROM (SELECT {other} FROM {self.table()}) y) IS NULL FROM p WHERE id = 1",
            f"SELECT id, (SELECT z.v FROM (SELECT 9 AS {one}) y, {self.pick('', 'LATERAL')} "
            f"(SELECT {other} AS v) z) FROM p",
            f"SELECT id, (SELECT count(*) AS {one} FROM (SELECT a AS k FROM q) y WHERE k = {other}) FROM p",
            f"SELECT id, (SELECT count(*) FROM q, (SELECT 1 AS k) y JOIN (SELECT 2 AS m) z ON k = {one}) FROM p",
        )

    @form
    def unresolvable_name(self) -> str:
        return self.pick(
            "SELECT a FROM p, q",
            "SELECT p.a FROM p x",
            "SELECT x.c FROM p x (c)",
            "SELECT a + 1 AS n FROM p WHERE n > #1",
            "SELECT a + 1 AS n, n + 1 FROM p",
            "SELECT * FROM p x, (SELECT x.a) y",
        )

    @form
    def quoted_name(self) -> str:
        table, name = self.pick("p", "P"), self.pick("a", "A")
        one, other = self.pick("a", "A", '"a"', '"A"'), self.pick("a", '"a"', '"A"')
        return self.pick(f'SELECT {one} FROM (SELECT b AS a, c AS "A" FROM p) x',
                         f'SELECT id, (SELECT {other} FROM (SELECT 9 AS "A") y) FROM p',
                         f'WITH "P" AS (SELECT * FROM q) SELECT id, a FROM {self.pick("p", "P", f'"{table}"')}',
                         f'ALTER TABLE r DROP IF EXISTS "{self.pick("B", "D", "d")}"',
                         f'SELECT "{name}" FROM "{table}"', f'UPDATE "{table}" SET "{name}" = {self.value()}',
                         f'DROP VIEW IF EXISTS "{self.pick("v", "V")}"')  # fmt: skip

    @form
    def join_using(self) -> str:
        def join(alias: str) -> str:
            kind, right = self.pick("JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"), self.source()
            if self.draw.chance(25):
                outputs = self.pick("c, a", "b", "a AS k", "id, b AS k")
                return f"NATURAL {kind} (SELECT {outputs} FROM {right} s) {alias}"
            return f"{kind} {right} {alias} USING ({self.pick('a', 'id', 'b, a')})"

        return f"SELECT {self.pick('*', '*', 'x.*', 'a')} FROM {self.table()} x {join('y')} {self.pick('', join('z'))}"

    # ---- Volatile functions: the number of distinct values is that of the calls.

    @form
    def volatile_call(self) -> str:
        call = self.pick("random()", "gen_random_uuid()")
        rows = self.pick(
            f"SELECT {call} AS v FROM {self.source()} x",
            f"SELECT s.v FROM {self.table()} x, (SELECT {call} AS v) s",
            f"SELECT (SELECT {call}) AS v FROM {self.table()} x",
            f"SELECT (SELECT {call} WHERE x.a > 0) AS v FROM {self.table()} x",
            f"SELECT s.v FROM {self.table()} x, LATERAL (SELECT x.a, {call} AS v) s",
            f"WITH s AS (SELECT {call} AS v FROM {self.table()}) SELECT v FROM s UNION ALL SELECT v FROM s",
        )
        return f"SELECT count(DISTINCT v) FROM ({rows}) calls"

    # ---- Casts

    @form
    def cast_at_limit(self) -> str:
        source, target = self.pick(*LIMITS), self.pick(*CAST_TARGETS)
        value = f"'{self.pick(*LIMITS[source])}'::{source}"
        return self.pick(f"SELECT ({value})::{target}", f"SELECT v::{target} FROM (VALUES ({value})) s (v)")

    # ---- Writes

    @form
    def insert(self) -> str:
        rows = ", ".join(self.new_row() for _ in range(self.pick(1, 2)))
        conflict = self.pick("", " ON CONFLICT DO NOTHING", " ON CONFLICT (id) DO UPDATE SET a = excluded.b, b = x.a")
        return f"INSERT INTO {self.table()} AS x (id, a, b) VALUES {rows}{conflict}{self.returning()}"

    @form
    def insert_select(self) -> str:
        return (f"INSERT INTO {self.table()} (id, a, c) SELECT x.id + #{self.pick(20, 4)}, x.b, x.a "
                f"FROM {self.table()} x WHERE x.id < 6 AND ({self.condition()})")  # fmt: skip

    @form
    def update(self) -> str:
        table = self.table()
        assigned = self.pick(f"a = {self.value()}", "a = b, b = a", self.new_id(table),
                             f"c = (SELECT max(y.b) {self.correlated()})")  # fmt: skip
        return f"UPDATE {table} x SET {assigned} WHERE {self.condition()}{self.returning()}"

    @form
    def delete(self) -> str:
        return f"DELETE FROM {self.table()} x WHERE x.id % 3 = 0 AND ({self.condition()}){self.returning()}"

    @form
    def write_with_join(self) -> str:
        table = self.table()
        start = self.pick(f"UPDATE {table} x SET a = x.a + 1 FROM", f"UPDATE {table} x SET {self.new_id(table)} FROM",
                          f"DELETE FROM {table} x USING")  # fmt: skip
        return f"{start} {self.source()} y WHERE x.id % 2 = 0 AND ({self.link('y', 'x')}){self.returning()}"

    @form
    def write_in_with(self) -> str:
        table = self.table()
        return (f"WITH s AS (UPDATE {table} x SET b = {self.value()} WHERE {self.condition()} RETURNING x.id, x.b) "
                f"SELECT s.id, s.b, y.b FROM s JOIN {table} y ON y.id = s.id")  # fmt: skip

    # ---- DDL and views

    @form
    def change_column(self) -> str:
        action = self.pick("ADD d INT", "ADD d INT DEFAULT 7", "DROP d", "RENAME d TO e", "DROP e")
        return f"ALTER TABLE {self.table()} {action}"

    @form
    def swap_names(self) -> str:
        """Afterwards the names in the pools mean other objects, except within views."""
        table, view = f"ALTER TABLE {self.table()} RENAME", f"ALTER VIEW {self.view()} RENAME"
        return self.pick(f"{table} a TO spare; {table} b TO a; {table} spare TO b",
                         f"{view} a TO spare; {view} b TO a; {view} spare TO b", f"{view} n TO d", f"{view} d TO n",
                         "ALTER TABLE q RENAME TO spare; ALTER TABLE r RENAME TO q; ALTER TABLE spare RENAME TO r",
                         "ALTER VIEW v RENAME TO spare; ALTER VIEW w RENAME TO v; "
                         "ALTER VIEW spare RENAME TO w")  # fmt: skip

    @form
    def widen_column(self) -> str:
        """Unlike PostgreSQL, DLog would also do this under a view."""
        return f"DROP VIEW IF EXISTS {', '.join(VIEWS)} CASCADE; ALTER TABLE {self.table()} ALTER d TYPE BIGINT"

    @form
    def create_index(self) -> str:
        table = self.table()
        return self.pick(f"CREATE INDEX ON {table} ({self.name()}, c)", f"CREATE UNIQUE INDEX ON {table} (id)")

    @form
    def create_view(self) -> str:
        query = self.pick(f"SELECT * FROM {self.source()} x WHERE {self.condition()}",
                          f"SELECT x.a, count(*) AS n FROM {self.source()} x GROUP BY x.a", "SELECT * FROM v",
                          f"SELECT a, d FROM {self.table()} x NATURAL JOIN (SELECT id, b AS d FROM q) y",
                          f"SELECT a % 2 AS d, count(*) AS n FROM {self.table()} GROUP BY d",
                          f"SELECT a, e FROM {self.table()} x JOIN (SELECT id AS k, b AS e FROM q) y ON k = id")
        return f"CREATE VIEW {self.view()} AS {query.replace('#', '')}"

    @form
    def view_with_outer_column(self) -> str:
        """A later column `n` of the inner table must not capture the name."""
        table, view = self.table(), self.view()
        return (f"DROP VIEW IF EXISTS {view}; ALTER TABLE {table} DROP IF EXISTS n; CREATE VIEW {view} AS "
                f"SELECT n FROM (SELECT a AS n FROM p) x WHERE EXISTS (SELECT 1 FROM {table} WHERE b = n); "
                f"ALTER TABLE {table} ADD n INT")  # fmt: skip

    @form
    def drop_view(self) -> str:
        return f"DROP VIEW {self.view()}{self.pick('', ' CASCADE')}"

    @form
    def read_view(self) -> str:
        return f"SELECT * FROM {self.view()}"


def tables(draw: Draw) -> list[str]:
    """The last table has no PRIMARY KEY."""
    statements = []
    for table in TABLES:
        rows = [f"({key}, {', '.join(draw.pick((*'1234', 'NULL')) for _ in 'abc')})" for key in range(ROW_COUNT)]
        statements += [f"CREATE TABLE {table} (id INT{' PRIMARY KEY' * (table != TABLES[-1])}, a INT, b INT, c INT)",
                       f"INSERT INTO {table} VALUES {', '.join(rows)}"]  # fmt: skip
    return statements


def statement(draw: Draw, forms: Collection[str]) -> Statement:
    sql = FORMS[draw.pick(sorted(forms))](Forms(draw))
    if ";" in sql or not draw.chance(30):
        return Statement(sql.replace("#", ""))
    numbers = re.findall(r"#(\d+)", sql)
    places = iter(range(1, len(numbers) + 1))
    return Statement(re.sub(r"#\d+", lambda _: f"${next(places)}", sql), tuple(numbers))
