"""Mirrors of the running shop. Each loses its source without warning, and is then failed over by force."""

import subprocess

import psycopg
from node import BINARY, Node
from waiting import eventually

from shop.checks import check
from shop.history import History, Source
from shop.workload import Client, Role, Workload, command, connect
from shop.workloads.accounts import impossible_states
from shop.workloads.orders import inconsistent_orders


class Mirrors(Workload):
    def roles(self):
        return [Role(self.mirror_and_fail_over, pause_s=3, is_background=True)]

    def mirror_and_fail_over(self, client: Client) -> None:
        shop = client.shop
        with Node(settings={"cores": "1"}) as target, connect(target) as sql:
            sites = ["--from", shop.cluster.bootstrap, "--to", target.bootstrap]
            words = ["mirror", *sites, "--topics", shop.copied_topics]
            command(*words, "--once")
            transfers = sql.execute("SELECT count(*) FROM ledger").fetchone()
            with subprocess.Popen([BINARY, *words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as mirror:
                try:
                    eventually(lambda: shop.ends.is_set() or sql.execute("SELECT count(*) FROM ledger").fetchone()
                               > transfers, "the mirror copies a new transfer", ignoring=psycopg.OperationalError)
                finally:
                    mirror.kill()
            command("mirror", "failover", "--to", target.bootstrap, "--force", "--yes")
            for workload in shop.copied:
                workload.observe(client, sql, Source.FAILOVER)


@check()
def a_forced_failover_shows_a_state_that_existed(history: History):
    yield from impossible_states(history, Source.FAILOVER)
    yield from inconsistent_orders(history, Source.FAILOVER)
