"""Transactions that append to lists and read them, at each isolation level. support/histories.py finds anomalies."""

import collections
import contextlib
import itertools
import math

import psycopg
from histories import COMMITTED, LEVELS, REPEATABLE_READ, Transaction, problems

from shop.checks import check, wrong_outcomes
from shop.history import History
from shop.workload import Client, Role, Workload

# Clients share a window of a few keys, so that they conflict. It moves on, so that the lists stay short.
KEYS_IN_USE, TRANSACTIONS_PER_KEY = 4, 30


def table_of(level: str, key: int) -> str:
    """Each level has two tables, so that transactions span tables as well as partitions."""
    return f"lists_{LEVELS.index(level)}_{key % 2}"


class Lists(Workload):
    is_nemesis_only = True

    def __init__(self):
        self.numbers = itertools.count(1)
        self.transactions = collections.Counter()

    def set_up(self, sql):
        for level in LEVELS:
            for key, partitions in enumerate((1, 3)):
                sql.execute(f"CREATE TABLE {table_of(level, key)} (id INT PRIMARY KEY, alias INT, numbers TEXT)"
                            f" WITH (partitions = {partitions})")
            sql.execute(f"CREATE INDEX ON {table_of(level, 1)} (alias)")

    def roles(self):
        return [Role(self.transact_at_each_level, is_on_every_node=True)]

    def transact_at_each_level(self, client: Client) -> None:
        for level in LEVELS:
            with contextlib.suppress(psycopg.errors.SerializationFailure, psycopg.errors.DeadlockDetected):
                self.transact(client, level)

    def transact(self, client: Client, level: str) -> None:
        sql, random = client.session(), client.random
        self.transactions[level] += 1
        with client.transaction(sql, f"lists at {level}", steps := Transaction("", 0), level):
            for _ in range(random.randint(1, 4)):
                key = self.transactions[level] // TRANSACTIONS_PER_KEY + random.randrange(KEYS_IN_USE)
                table = table_of(level, key)
                if random.random() < 0.5:
                    steps.append(key, number := next(self.numbers))
                    sql.execute(f"INSERT INTO {table} VALUES ({key}, {key}, '{number}') ON CONFLICT (id)"
                                f" DO UPDATE SET numbers = {table}.numbers || ' ' || excluded.numbers")
                else:
                    rows = sql.execute(f"SELECT numbers FROM {table} WHERE {random.choice(['id', 'alias'])} = {key}")
                    steps.read(key, [int(number) for (text,) in rows for number in text.split()])

    def observe(self, client, sql, source):
        for level, node in itertools.product(LEVELS, client.shop.cluster.nodes):
            sql = client.session(node)
            with client.transaction(sql, f"lists at {level}", steps := Transaction("", 0), REPEATABLE_READ) as read:
                read.source = source
                query = " UNION ALL ".join(f"SELECT id, numbers FROM {table_of(level, key)}" for key in (0, 1))
                lists = dict(sql.execute(query).fetchall())
                for key in range(self.transactions[level] // TRANSACTIONS_PER_KEY + KEYS_IN_USE):
                    steps.read(key, map(int, lists.get(key, "").split()))


def appended(transaction: Transaction) -> list[int]:
    return [number for kind, _, number in transaction.steps if kind == "append"]


@check()
def no_transaction_shows_an_anomaly_that_its_level_forbids(history: History):
    for level in LEVELS:
        # A commit with an unknown outcome may take effect at any later time.
        transactions = [Transaction(f"{level} on node {one.node} at {one.begin:.6f}", one.begin,
                                    one.end if one.outcome == COMMITTED else math.inf, one.outcome, one.value.steps)
                        for one in history.of(f"lists at {level}")]
        yield from problems(transactions, level)


@check()
def the_lists_have_all_or_none_of_a_transactions_appends(history: History):
    for level in LEVELS:
        final = history.final(f"lists at {level}")
        numbers = [number for _, _, numbers in final.steps for number in numbers]
        yield from wrong_outcomes(history.of(f"lists at {level}"), numbers, appended)
