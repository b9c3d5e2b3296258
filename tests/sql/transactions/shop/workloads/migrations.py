"""Migrations: one client keeps renaming a column, two nodes add columns to one table at the same moment, and one
client replaces, drops and restores whole tables."""

import concurrent.futures
import itertools

import psycopg
from histories import ABORTED, COMMITTED

from shop.checks import check, wrong_outcomes
from shop.history import History, Source
from shop.workload import Client, Role, Workload

PRICES = {number: 10 * number for number in range(1, 9)}
COUPONS = 4


def column_names(sql: psycopg.Connection, table: str) -> list[str]:
    return [column.name for column in sql.execute(f"SELECT * FROM {table} LIMIT 0").description]


def read_prices(sql: psycopg.Connection) -> dict[int, int | None]:
    return dict(sql.execute("SELECT * FROM products").fetchall())


def read_coupons(sql: psycopg.Connection) -> list[int]:
    return [edition for (edition,) in sql.execute("SELECT edition FROM coupons")]


def read_vouchers(sql: psycopg.Connection) -> int | None:
    """Returns the number of rows, or None if the table does not exist."""
    try:
        return sql.execute("SELECT count(*) FROM vouchers").fetchone()[0]
    except psycopg.errors.UndefinedTable:
        return None


def create_coupons(sql: psycopg.Connection, table: str, edition: int) -> None:
    sql.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY, edition INT) WITH (partitions = 2)")
    sql.execute(f"INSERT INTO {table} SELECT range, {edition} FROM range({COUPONS})")


class Migrations(Workload):
    def __init__(self):
        self.numbers = itertools.count()

    def set_up(self, sql):
        sql.execute("CREATE TABLE products (id INT PRIMARY KEY, price INT) WITH (partitions = 2)")
        sql.execute(f"INSERT INTO products VALUES {', '.join(map(str, PRICES.items()))}")
        sql.execute("CREATE TABLE suppliers (id INT PRIMARY KEY)")
        create_coupons(sql, "coupons", next(self.numbers))
        create_coupons(sql, "vouchers", 0)

    def roles(self):
        return [Role(self.rename_column, home=1, pause_s=0.5, is_background=True),
                Role(self.add_columns, home=2, pause_s=0.5, is_background=True),
                Role(self.replace_tables, home=3, pause_s=1, is_background=True)]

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

    def replace_tables(self, client: Client) -> None:
        sql, reader = client.session(), client.session(client.node(1))
        edition = next(self.numbers)
        with client.transaction(sql, "replace coupons", edition):
            create_coupons(sql, "next_coupons", edition)
            sql.execute("DROP TABLE coupons")
            sql.execute("ALTER TABLE next_coupons RENAME TO coupons")
        client.read(reader, "coupons", Source.STATEMENT, read_coupons)
        is_dropped = read_vouchers(sql) is None
        statement = "UNDROP TABLE vouchers" if is_dropped else "DROP TABLE vouchers"
        client.write(sql, "drop or restore", COUPONS if is_dropped else None, statement)
        client.read(reader, "vouchers", Source.STATEMENT, read_vouchers)

    def observe(self, client, sql, source):
        client.read(sql, "prices", source, read_prices)
        client.read(sql, "columns", source, lambda sql: column_names(sql, "suppliers"))
        client.read(sql, "coupons", source, read_coupons)


@check()
def renaming_a_column_is_atomic(history: History):
    for read in history.reads("prices", Source.STATEMENT, Source.FINAL):
        if read.value != PRICES:
            yield f"{read} has {read.value}"


@check()
def concurrent_alters_take_effect_exactly_if_they_succeed(history: History):
    return wrong_outcomes(history.of("add column"), set(history.final("columns")) - {"id"})


@check()
def replacing_a_table_is_atomic(history: History):
    replacements = history.of("replace coupons")
    for read in history.reads("coupons", Source.STATEMENT, Source.FINAL):
        before = [one.value for one in replacements if one.outcome == COMMITTED and one.end < read.begin]
        failed = [one.value for one in replacements if one.outcome == ABORTED]
        is_whole = len(read.value) == COUPONS and len(set(read.value)) == 1
        if not is_whole or read.value[0] in failed or read.value[0] < max(before, default=0):
            yield f"{read} has {read.value}"
    yield from (f"{one} has found no table" for one in history.of("coupons") if one.sqlstate == "42P01")


@check()
def every_node_sees_a_drop_and_an_undrop(history: History):
    """A node that was unreachable may lack a new name until it has caught up."""
    for read in history.reads("vouchers", Source.STATEMENT):
        last = max((one for one in history.of("drop or restore") if one.end < read.begin), key=lambda one: one.end)
        is_known = last.outcome == COMMITTED and history.is_calm(last) and history.is_calm(read)
        if read.value not in (None, COUPONS) or (is_known and read.value != last.value):
            yield f"{read} has {read.value} after {last}"
