"""The systems whose answers are compared: topics, DuckDB's own tables, and PostgreSQL's."""

import collections
import math
import re
from decimal import Decimal

import duckdb
import psycopg
from tables import TYPES, Table

TABLE = re.compile(r"table:(\w+)(?:@(\d+) (\w+))?")


class Refused(Exception):
    """The system has answered a statement with an error."""


def ask(connection: psycopg.Connection, text: str) -> list[tuple]:
    """The rows, or of a change how many there are."""
    try:
        answer = connection.execute(text)
    except psycopg.Error as error:
        if connection.closed:
            raise
        raise Refused(f"{error.sqlstate} {error}") from None
    if answer.description:
        return answer.fetchall()
    return [(answer.rowcount,)] if answer.rowcount >= 0 else []


class System:
    """Runs statements in which `table:t0` stands for a table, and `table:t0@5 a` for what it was at offset 5,
    by another name."""

    def __init__(self):
        self.statements: list[str] = []  # as they were run

    def run(self, sql: str) -> list[tuple]:
        text = TABLE.sub(lambda found: self.at(found[1], found[2], found[3]) if found[2] else self.name(found[1]), sql)
        self.statements.append(text)
        return self.execute(text)

    def name(self, table: str) -> str:
        return table

    def at(self, table: str, offset: str, alias: str) -> str:
        return f"(SELECT * FROM {table} WHERE _offset < {offset}) {alias}"

    def execute(self, text: str) -> list[tuple]:
        raise NotImplementedError

    def definition(self, table: Table) -> str:
        places = "" if table.is_keyed else ", _offset BIGINT, _partition INTEGER, _timestamp TIMESTAMPTZ"
        return f"CREATE TABLE table:{table.name} ({table.definition()}{places})"


class Topics(System):
    """A node, asked by PostgreSQL's protocol. `prefix` keeps the tables of one case apart from others."""

    def __init__(self, connection: psycopg.Connection, prefix: str):
        super().__init__()
        self.connection, self.prefix = connection, prefix

    def name(self, table: str) -> str:
        return f"{self.prefix}_{table}"

    def at(self, table: str, offset: str, alias: str) -> str:
        return f"{self.name(table)} {alias} AT (VERSION => {offset})"

    def definition(self, table: Table) -> str:
        return f"CREATE TABLE table:{table.name} ({table.definition()}) WITH (partitions = {table.partitions})"

    def execute(self, text: str) -> list[tuple]:
        return ask(self.connection, text)


class Tables(System):
    """DuckDB without its optimizer: it takes statements at their word, and has nothing of ours."""

    def __init__(self):
        super().__init__()
        self.connection = duckdb.connect(config={"threads": 1})
        self.connection.execute("SET TimeZone = 'UTC'")
        self.connection.execute("PRAGMA disable_optimizer")

    def execute(self, text: str) -> list[tuple]:
        try:
            return self.connection.execute(text).fetchall()
        except duckdb.Error as error:
            raise Refused(str(error)) from None


class Postgres(System):
    """PostgreSQL's names for types stand in place of DuckDB's."""

    NAMES = {type.name: type.postgres for type in TYPES if type.postgres}
    TYPE = re.compile("::(" + "|".join(map(re.escape, sorted(NAMES, key=len, reverse=True))) + r")(?![\w(])")

    def __init__(self, connection: psycopg.Connection):
        super().__init__()
        self.connection = connection
        connection.execute("DROP SCHEMA public CASCADE; CREATE SCHEMA public; SET TimeZone = 'UTC'")

    def definition(self, table: Table) -> str:
        places = "" if table.is_keyed else ", _offset BIGINT, _partition INTEGER, _timestamp TIMESTAMPTZ"
        return f"CREATE TABLE table:{table.name} ({table.definition(self.NAMES)}{places})"

    def execute(self, text: str) -> list[tuple]:
        return ask(self.connection, self.TYPE.sub(lambda found: "::" + self.NAMES[found[1]], text))


def is_number(value) -> bool:
    return isinstance(value, int | float | Decimal) and not isinstance(value, bool)


def is_same_value(left, right) -> bool:
    """The sum of fractions depends on their order."""
    if isinstance(left, float) or isinstance(right, float):
        both = is_number(left) and is_number(right)
        return both and (math.isclose(left, right, rel_tol=1e-9, abs_tol=1e-9) or left != left and right != right)
    return left == right and is_number(left) == is_number(right)


def place_of(row: tuple) -> list[str]:
    """Equal rows sort close together, however their numbers are written."""
    return [f"{float(value):.6g}" if is_number(value) else str(value) for value in row]


def is_same_row(left: tuple, right: tuple) -> bool:
    return len(left) == len(right) and all(map(is_same_value, left, right))


def is_same_answer(left: list[tuple], right: list[tuple], is_ordered: bool = False) -> bool:
    if len(left) != len(right):
        return False
    if is_ordered:
        return all(map(is_same_row, left, right))
    # No sort key agrees with a tolerance, so sorting only keeps the search for each row's match short.
    unmatched = collections.deque(sorted(right, key=place_of))
    for row in sorted(left, key=place_of):
        match = next((index for index, other in enumerate(unmatched) if is_same_row(row, other)), None)
        if match is None:
            return False
        del unmatched[match]
    return True
