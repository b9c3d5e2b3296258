"""Mirrors of the running shop. Each is read while it runs, is killed, and is then failed over by force."""

import contextlib
import subprocess

import psycopg
from node import BINARY, Node
from waiting import eventually

from shop.checks import check
from shop.history import History, Source
from shop.workload import TARGET_SETTINGS, Client, Role, Workload, command, connect
from shop.workloads.accounts import impossible_states, read_books, read_books_in_parts
from shop.workloads.orders import inconsistent_orders, read_orders, violations


# A read of a mirror may fail while it applies DDL, as its first round does.
UNAVAILABLE = (psycopg.OperationalError, psycopg.errors.SnapshotTooOld)


def read_target(client: Client, sql: psycopg.Connection) -> frozenset[int]:
    """Returns the ledger."""
    (now,) = sql.execute("SELECT now()").fetchone()
    client.read(sql, "orders", Source.MIRROR, read_orders)
    client.read(sql, "books", Source.MIRROR, read_books_in_parts)
    client.read(sql, "books", Source.MIRROR, lambda sql: read_books(sql, f"AT (TIMESTAMP => '{now}')"))
    return client.read(sql, "books", Source.MIRROR, read_books).ledger


class Mirrors(Workload):
    def roles(self):
        return [Role(self.mirror_and_fail_over, pause_s=3, is_background=True)]

    def mirror_and_fail_over(self, client: Client) -> None:
        shop = client.shop
        with Node(settings=TARGET_SETTINGS) as target, connect(target) as sql:
            sites = ["--from", shop.cluster.bootstrap, "--to", target.bootstrap]
            words = ["mirror", *sites, "--topics", shop.copied_topics, "--trust-view-owners"]
            command(*words, "--once")
            ledgers = set()

            def has_seen_rounds() -> bool:
                ledgers.add(read_target(client, sql))
                return shop.ends.is_set() or len(ledgers) > 2

            with subprocess.Popen([BINARY, *words, "--interval-ms", "300"], stdout=subprocess.DEVNULL,
                                  stderr=subprocess.DEVNULL) as mirror:
                try:
                    eventually(has_seen_rounds, "the mirror copies new transfers", ignoring=UNAVAILABLE)
                finally:
                    mirror.kill()
            with contextlib.suppress(*UNAVAILABLE):
                read_target(client, sql)
            command("mirror", "failover", "--to", target.bootstrap, "--force", "--yes")
            for workload in shop.copied:
                workload.observe(client, sql, Source.FAILOVER)


@check()
def a_mirror_shows_only_states_that_existed(history: History):
    yield from impossible_states(history, Source.MIRROR)
    yield from violations(history, Source.MIRROR)


@check()
def a_forced_failover_shows_a_state_that_existed(history: History):
    yield from impossible_states(history, Source.FAILOVER)
    yield from inconsistent_orders(history, Source.FAILOVER)
