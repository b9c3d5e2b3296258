"""The SQL probes. Each node updates its own rows in all partitions of a table, so it never waits for another's lock."""

import bisect
import itertools

import psycopg
from histories import ABORTED, COMMITTED

from shop.checks import check
from shop.history import History, Source
from shop.workload import Client, Role, Workload

TIMEOUT_S = 2
NODES_MAX = 5
ROWS = 15  # of each node


def read_counters(sql: psycopg.Connection) -> list[tuple[int, int]]:
    """Returns the distinct pairs of a node and a count."""
    return sorted(set(sql.execute("SELECT node, count FROM counters")))


def impatient_session(client: Client) -> psycopg.Connection:
    client.session().execute(f"SET statement_timeout = '{TIMEOUT_S}s'")
    return client.session()


class Counters(Workload):
    is_nemesis_only = True

    def __init__(self):
        self.counts = itertools.count(1)

    def set_up(self, sql):
        sql.execute(f"CREATE TABLE counters (id INT PRIMARY KEY, node INT, count INT) WITH (partitions = {NODES_MAX})")
        sql.execute(f"INSERT INTO counters SELECT range, range // {ROWS} + 1, 0 FROM range({NODES_MAX * ROWS})")

    def roles(self):
        return [Role(step, pause_s=0.4, is_on_every_node=True, timeout_s=TIMEOUT_S)
                for step in (self.update, self.select)]

    def update(self, client: Client) -> None:
        count = next(self.counts)
        # An earlier update with an unknown outcome may still commit after this one.
        statement = f"UPDATE counters SET count = greatest(count, {count}) WHERE node = {client.node()}"
        client.write(impatient_session(client), "count", count, statement)

    def select(self, client: Client) -> None:
        client.read(impatient_session(client), "counters", Source.STATEMENT, read_counters)


@check()
def a_read_sees_each_acknowledged_update_whole_and_no_failed_one(history: History):
    failed = {one.value for one in history.of("count", ABORTED)}
    nodes = list(range(1, NODES_MAX + 1))
    acknowledged = {node: [one for one in history.of("count", COMMITTED) if one.node == node] for node in nodes}
    for read in history.reads("counters", Source.STATEMENT):
        if [node for node, _ in read.value] != nodes:
            yield f"{read} has a part of an update: {read.value}"
        for node, count in read.value:
            earlier = bisect.bisect_left(acknowledged[node], read.begin, key=lambda one: one.end)
            if earlier and count < acknowledged[node][earlier - 1].value:
                yield f"{read} has {count} after {acknowledged[node][earlier - 1]}"
            if count in failed:
                yield f"{read} has {count}, whose update has failed"
