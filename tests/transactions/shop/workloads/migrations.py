"""Migrations: one client keeps renaming a column, and two nodes add columns to one table at the same moment."""

import concurrent.futures
import itertools

import psycopg
from histories import ABORTED, COMMITTED

from shop.checks import check
from shop.history import History, Source
from shop.workload import Client, Role, Workload

PRICES = {number: 10 * number for number in range(1, 9)}


def column_names(sql: psycopg.Connection, table: str) -> list[str]:
    return [column.name for column in sql.execute(f"SELECT * FROM {table} LIMIT 0").description]


def read_prices(sql: psycopg.Connection) -> dict[int, int | None]:
    return dict(sql.execute("SELECT * FROM products").fetchall())


class Migrations(Workload):
    def __init__(self):
        self.numbers = itertools.count()

    def set_up(self, sql):
        sql.execute("CREATE TABLE products (id INT PRIMARY KEY, price INT) WITH (partitions = 2)")
        sql.execute(f"INSERT INTO products VALUES {', '.join(map(str, PRICES.items()))}")
        sql.execute("CREATE TABLE suppliers (id INT PRIMARY KEY)")

    def roles(self):
        return [Role(self.rename_column, home=1, pause_s=0.5, is_background=True),
                Role(self.add_columns, home=2, pause_s=0.5, is_background=True)]

    def rename_column(self, client: Client) -> None:
        sql, reader = client.session(), client.session(client.node(1))
        old, new = column_names(sql, "products")[1], f"price_{next(self.numbers)}"
        statement = f"ALTER TABLE products RENAME COLUMN {old} TO {new}"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            renaming = pool.submit(client.write, sql, "rename column", new, statement)
            while not renaming.done():
                client.read(reader, "prices", Source.STATEMENT, read_prices)
            renaming.result()

    def add_columns(self, client: Client) -> None:
        def add(sql: psycopg.Connection, name: str) -> None:
            client.write(sql, "add column", name, f"ALTER TABLE suppliers ADD COLUMN {name} INT")

        sessions = [client.session(client.node(distance)) for distance in (0, 1)]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            additions = [pool.submit(add, sql, f"column_{next(self.numbers)}") for sql in sessions]
        if all(addition.exception() for addition in additions):
            additions[0].result()

    def observe(self, client, sql, source):
        client.read(sql, "prices", source, read_prices)
        client.read(sql, "columns", source, lambda sql: column_names(sql, "suppliers"))


@check()
def renaming_a_column_is_atomic(history: History):
    for read in history.reads("prices", Source.STATEMENT, Source.FINAL):
        if read.value != PRICES:
            yield f"{read} has {read.value}"


@check()
def concurrent_alters_take_effect_exactly_if_they_succeed(history: History):
    columns = history.final("columns")
    yield from (f"{one} is lost" for one in history.of("add column", COMMITTED) if one.value not in columns)
    yield from (f"{one} has failed, but exists" for one in history.of("add column", ABORTED) if one.value in columns)
