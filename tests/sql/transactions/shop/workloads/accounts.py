"""Transfers between accounts. Each also inserts itself into a ledger, so a read shows which transfers it includes."""

import contextlib
import dataclasses
import itertools
from collections.abc import Iterator

import psycopg
from histories import ABORTED, COMMITTED, READ_COMMITTED, REPEATABLE_READ

from shop.checks import check
from shop.history import LIVE, History, Operation, Source
from shop.workload import Client, Role, Workload

ACCOUNTS = 8
OPENING_BALANCE = 100
TOTAL = ACCOUNTS * OPENING_BALANCE


@dataclasses.dataclass(frozen=True)
class Transfer:
    id: int
    payer: int
    payee: int
    amount: int


@dataclasses.dataclass(frozen=True)
class Books:
    balances: tuple[tuple[int, int], ...]  # (account, balance), sorted
    ledger: frozenset[int]  # the ids of the transfers


def read_books(sql: psycopg.Connection, at: str = "") -> Books:
    query = f"SELECT id, balance FROM accounts {at} UNION ALL SELECT id, NULL FROM ledger {at}"
    rows = sql.execute(query).fetchall()
    balances = sorted(row for row in rows if row[1] is not None)
    return Books(tuple(balances), frozenset(number for number, balance in rows if balance is None))


def read_books_in_parts(sql: psycopg.Connection) -> Books:
    with sql.transaction():
        sql.execute(f"SET TRANSACTION ISOLATION LEVEL {REPEATABLE_READ}")
        balances = sql.execute("SELECT id, balance FROM accounts WHERE id = 0").fetchall()
        ledger = frozenset(number for (number,) in sql.execute("SELECT id FROM ledger"))
        balances += sql.execute("SELECT id, balance FROM accounts WHERE id > 0").fetchall()
    return Books(tuple(sorted(balances)), ledger)


class Accounts(Workload):
    copied_topics = "accounts|ledger"

    def __init__(self):
        self.ids = itertools.count(1)

    def set_up(self, sql):
        sql.execute("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT NOT NULL CHECK (balance >= 0))"
                    " WITH (partitions = 4)")
        sql.execute("CREATE TABLE ledger (id INT PRIMARY KEY, amount INT) WITH (partitions = 4)")
        sql.execute(f"INSERT INTO accounts SELECT range, {OPENING_BALANCE} FROM range({ACCOUNTS})")

    def roles(self):
        return [Role(step, is_on_every_node=True) for step in (self.transfer, self.audit)]

    def transfer(self, client: Client) -> None:
        sql, random = client.session(), client.random
        transfer = Transfer(next(self.ids), *random.sample(range(ACCOUNTS), 2), random.randint(1, 40))
        level = REPEATABLE_READ if random.random() < 0.2 else READ_COMMITTED
        changes = {transfer.payer: -transfer.amount, transfer.payee: transfer.amount}
        with (contextlib.suppress(psycopg.errors.CheckViolation),
              client.transaction(sql, "transfer", transfer, level)):
            # The fixed order prevents deadlocks.
            for account, change in sorted(changes.items()):
                balance = "balance"
                if random.random() < 0.3:
                    (balance,) = sql.execute(f"SELECT balance FROM accounts WHERE id = {account} FOR UPDATE").fetchone()
                sql.execute(f"UPDATE accounts SET balance = {balance} + {change} WHERE id = {account}")
            sql.execute(f"INSERT INTO ledger VALUES ({transfer.id}, {transfer.amount})")
            if random.random() < 0.1:
                raise psycopg.Rollback
        # Always the next node, so that one of the clients never waits for a frozen node.
        self.observe(client, client.session(client.node(1)), Source.STATEMENT)

    def audit(self, client: Client) -> None:
        self.observe(client, client.session(), Source.STATEMENT)
        client.read(client.session(), "books", Source.REPEATABLE_READ, read_books_in_parts)

    def observe(self, client, sql, source):
        client.read(sql, "books", source, read_books)


def torn_reads(history: History, *sources: Source) -> Iterator[str]:
    """Finds reads whose balances are not the result of exactly the transfers in their ledger."""
    transfers = {one.value.id: one.value for one in history.of("transfer")}
    for read in history.reads("books", *sources):
        expected = dict.fromkeys(range(ACCOUNTS), OPENING_BALANCE)
        for number in read.value.ledger & transfers.keys():
            expected[transfers[number].payer] -= transfers[number].amount
            expected[transfers[number].payee] += transfers[number].amount
        if read.value.balances != tuple(expected.items()):
            total = sum(balance for _, balance in read.value.balances)
            yield f"{read} has {total} of {TOTAL} in {dict(read.value.balances)}, but its ledger gives {expected}"


def missing_transfers(acknowledged: list[Operation], read: Operation, before: float) -> list[int]:
    return [one.value.id for one in acknowledged if one.end < before and one.value.id not in read.value.ledger]


def impossible_states(history: History, source: Source) -> Iterator[str]:
    """A state has existed if it has whole transfers, and with each one all that were acknowledged before it began."""
    yield from torn_reads(history, source)
    begins = {one.value.id: one.begin for one in history.of("transfer")}
    acknowledged = history.of("transfer", COMMITTED)
    for read in history.reads("books", source):
        latest = max((begins.get(number, 0) for number in read.value.ledger), default=0)
        if missing := missing_transfers(acknowledged, read, before=latest):
            yield f"{read} lacks transfers {missing}, but has a later one"


@check()
def a_statement_sees_whole_transfers(history: History):
    return torn_reads(history, Source.STATEMENT, Source.FINAL)


@check()
def a_repeatable_read_transaction_sees_whole_transfers(history: History):
    return torn_reads(history, Source.REPEATABLE_READ)


@check()
def no_acknowledged_transfer_is_lost(history: History):
    ledger = history.final("books").ledger
    yield from (f"{one} is lost" for one in history.of("transfer", COMMITTED) if one.value.id not in ledger)


@check()
def no_failed_transfer_is_visible_anywhere(history: History):
    possible = {one.value.id for one in history.of("transfer") if one.outcome != ABORTED}
    failed = {one.value.id: one for one in history.of("transfer", ABORTED)}
    for read in history.reads("books", *Source):
        for number in read.value.ledger - possible:
            yield f"{read} has {failed.get(number, f'transfer {number}, which nobody began')}"


@check()
def a_read_on_any_node_sees_all_acknowledged_transfers(history: History):
    acknowledged = history.of("transfer", COMMITTED)
    for read in history.reads("books", *LIVE):
        if missing := missing_transfers(acknowledged, read, before=read.begin):
            yield f"{read} lacks transfers {missing}"


@check()
def no_balance_is_negative(history: History):
    for read in history.reads("books", *LIVE):
        if any(balance < 0 for _, balance in read.value.balances):
            yield f"{read} has {dict(read.value.balances)}"
