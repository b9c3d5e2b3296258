"""Customers and orders that come and go, with so few distinct values that the constraints are always contended."""

import collections
import contextlib
import dataclasses
from collections.abc import Iterator

import psycopg

from shop.checks import check
from shop.history import LIVE, History, Source
from shop.workload import Client, Role, Workload

CUSTOMERS = 4
EMAILS = 3


@dataclasses.dataclass(frozen=True)
class OrderBook:
    customers: tuple[tuple[int, int], ...]  # (id, email)
    orders: tuple[tuple[int, int, int], ...]  # (id, customer, quantity)


def read_orders(sql: psycopg.Connection) -> OrderBook:
    rows = sql.execute("SELECT id, email, NULL FROM customers UNION ALL SELECT id, customer, quantity FROM orders")
    rows = rows.fetchall()
    return OrderBook(tuple(row[:2] for row in rows if row[2] is None), tuple(row for row in rows if row[2] is not None))


def next_order_id(sql: psycopg.Connection) -> int:
    return sql.execute("SELECT nextval('orders_id_seq')").fetchone()[0]


class Orders(Workload):
    copied_topics = "customers.*|orders.*"

    def set_up(self, sql):
        sql.execute("CREATE TABLE customers (id INT PRIMARY KEY, email INT UNIQUE) WITH (partitions = 2)")
        sql.execute("CREATE TABLE orders (id SERIAL PRIMARY KEY, customer INT NOT NULL REFERENCES customers,"
                    " quantity INT NOT NULL CHECK (quantity > 0)) WITH (partitions = 2)")

    def roles(self):
        return [Role(self.change, is_on_every_node=True)]

    def change(self, client: Client) -> None:
        sql, random = client.session(), client.random
        customer, email = random.randrange(CUSTOMERS), random.randrange(EMAILS)
        order = client.read(sql, "order id", Source.STATEMENT, next_order_id)
        add_order = f"INSERT INTO orders VALUES ({order}, {customer}, {random.randrange(8)})"
        statements = random.choice([
            [f"INSERT INTO customers VALUES ({customer}, {email})"],
            [f"INSERT INTO customers VALUES ({customer}, {email})", add_order],
            [f"UPDATE customers SET email = {email} WHERE id = {customer}"],
            [f"DELETE FROM orders WHERE customer = {customer}", f"DELETE FROM customers WHERE id = {customer}"],
            [add_order],
            [add_order],
        ])
        with contextlib.suppress(psycopg.IntegrityError), client.transaction(sql, "order change", statements):
            for statement in statements:
                sql.execute(statement)
        self.observe(client, sql, Source.STATEMENT)

    def observe(self, client, sql, source):
        book = client.read(sql, "orders", source, read_orders)
        if source not in LIVE:
            highest = max((order[0] for order in book.orders), default=0)
            client.read(sql, "sequence position", source, lambda sql: (highest, next_order_id(sql)))


def violations(history: History, *sources: Source) -> Iterator[str]:
    for read in history.reads("orders", *sources):
        customers = dict(read.value.customers)
        if len(set(customers.values())) < len(read.value.customers):
            yield f"{read} violates PRIMARY KEY or UNIQUE: {read.value.customers}"
        for order, customer, quantity in read.value.orders:
            if customer not in customers:
                yield f"{read} violates REFERENCES: order {order} has customer {customer}"
            if quantity <= 0:
                yield f"{read} violates CHECK: order {order} has quantity {quantity}"


def inconsistent_orders(history: History, source: Source) -> Iterator[str]:
    """For copies, whose sequence must also be ahead of its table."""
    yield from violations(history, source)
    for read in history.reads("sequence position", source):
        highest, following = read.value
        if following <= highest:
            yield f"{read} returns {following}, but order {highest} exists"


@check()
def constraints_hold(history: History):
    return violations(history, *LIVE)


@check()
def sequence_values_are_unique(history: History):
    counts = collections.Counter(read.value for read in history.reads("order id", Source.STATEMENT))
    yield from (f"nextval returned {value} {count} times" for value, count in counts.items() if count > 1)
