"""Clients on all nodes compete for one lease, and draw ids."""

import dataclasses
import itertools
import time

from shop.checks import check
from shop.history import History, Source
from shop.workload import Client, Role, Workload

TTL_MS = 2000
# A holder relies on its lease for less than its TTL, because clocks may run at different rates.
RELIED_S = 1.88


@dataclasses.dataclass
class Grant:
    token: int | None  # None if the lease has another holder
    until: float  # The holder relies on the lease from the end of its request until this time.


class Leases(Workload):
    is_nemesis_only = True

    def __init__(self):
        self.holders = itertools.count()

    def set_up(self, sql):
        sql.execute("SELECT lease_acquire('dlog_leases', 'creates the table', 'set-up', 100)")

    def roles(self):
        return [Role(step, pause_s=0.5, is_background=True, is_on_every_node=True) for step in (self.hold, self.draw)]

    def hold(self, client: Client) -> None:
        sql, until = client.session(), time.monotonic() + RELIED_S
        acquire = f"SELECT lease_acquire('dlog_leases', 'job', 'holder {next(self.holders)}', {TTL_MS})"
        grant = client.read(sql, "lease", Source.STATEMENT, lambda sql: Grant(*sql.execute(acquire).fetchone(), until))
        if grant.token is None:
            return
        for _ in range(client.random.randrange(5)):
            time.sleep(0.5)
            until = time.monotonic() + RELIED_S
            sql.execute(f"SELECT lease_renew('dlog_leases', 'job', {grant.token})")
            grant.until = until
        if client.random.random() < 0.7:  # The other leases expire.
            grant.until = min(grant.until, time.monotonic())
            sql.execute(f"SELECT lease_release('dlog_leases', 'job', {grant.token})")

    def draw(self, client: Client) -> None:
        query = "SELECT snowflake_id()"
        client.read(client.session(), "id", Source.STATEMENT, lambda sql: sql.execute(query).fetchone()[0])


@check()
def a_lease_has_one_holder_and_increasing_tokens(history: History):
    grants = [one for one in history.reads("lease", Source.STATEMENT) if one.value.token is not None]
    assert grants, "the history has no granted lease"
    for first, second in itertools.combinations(sorted(grants, key=lambda one: one.value.token), 2):
        if first.value.token == second.value.token or second.end < first.begin:
            yield f"{second} has {second.value} after {first} had {first.value}"
        elif max(first.end, second.end) < min(first.value.until, second.value.until):
            yield f"{first} with {first.value} overlaps {second} with {second.value}"


@check()
def ids_are_unique_and_increase_on_each_node(history: History):
    last, seen = {}, set()
    for read in history.reads("id", Source.STATEMENT):
        if read.value in seen or read.value <= last.get(read.node, 0):
            yield f"{read} has {read.value} after {last.get(read.node)}"
        last[read.node] = read.value
        seen.add(read.value)
