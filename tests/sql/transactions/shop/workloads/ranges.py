"""SQL writes to a topic whose partitions split and merge, while a stock consumer group reads it."""

import itertools

import psycopg
from histories import COMMITTED
from waiting import eventually

from shop import kafka
from shop.checks import check, wrong_outcomes
from shop.history import History, Operation
from shop.runner import RECOVERY_S
from shop.workload import Client, Role, Workload, command

KEYS = 3  # of each node, so that one client writes all records of a key
OPEN_RANGES_MAX = 3


def read_events(sql: psycopg.Connection) -> list[int]:
    return [int(value) for (value,) in sql.execute("SELECT _value FROM events")]


def consumed_events(history: History) -> list[int]:
    """Returns each event at its first delivery. A rebalance may repeat some."""
    return list(dict.fromkeys(number for poll in history.of("event poll") for number in poll.value))


def unconsumed_events(history: History) -> set[int]:
    return {one.value for one in history.of("event", COMMITTED)} - set(consumed_events(history))


class Ranges(Workload):
    is_nemesis_only = True

    def set_up_kafka(self, cluster):
        command("topic", "create", "events", "--partitions", 1, "--config", "partitioning=range",
                "--bootstrap", cluster.bootstrap)
        self.numbers = itertools.count(1)
        self.group = kafka.consumer(cluster, "events")
        self.group.subscribe(["events"])

    def roles(self):
        return [Role(self.insert, is_on_every_node=True), Role(self.consume),
                Role(self.split_or_merge, pause_s=8, is_background=True)]

    def insert(self, client: Client) -> None:
        number = next(self.numbers)
        statement = f"INSERT INTO events (_key, _value) VALUES ('{client.node()}-{number % KEYS}', '{number}')"
        client.write(client.session(), "event", number, statement)

    def consume(self, client: Client) -> None:
        if records := kafka.poll(self.group):
            client.begin(Operation("event poll", [record.number for record in records], outcome=COMMITTED))

    def split_or_merge(self, client: Client) -> None:
        bootstrap = ("--bootstrap", client.random.choice(list(client.shop.cluster.nodes.values())).bootstrap)
        rows = map(str.split, command("topic", "describe", "events", *bootstrap).stdout.splitlines())
        # A row starts with the partition and its key range, and only neighbouring ranges can merge.
        ranges = [row[0] for row in sorted((row for row in rows if row[-1:] == ["open"]), key=lambda row: row[1])]
        verb, partitions = ("merge", ranges[:2]) if len(ranges) >= OPEN_RANGES_MAX else ("split", ranges[-1:])
        command("topic", verb, "events", *partitions, *bootstrap)
        client.begin(Operation(verb, partitions, outcome=COMMITTED))

    def observe(self, client, sql, source):
        client.read(sql, "events", source, read_events)
        with client.shop.recording_stall("at the end"):
            eventually(lambda: self.consume(client) or unconsumed_events(client.shop.history),
                       "the group consumes all events", equals=set(), wait_s=RECOVERY_S)
        self.group.close()


@check()
def splits_and_merges_lose_and_repeat_no_record(history: History):
    return wrong_outcomes(history.of("event"), history.final("events"))


@check()
def a_consumer_group_gets_each_key_in_order_across_splits_and_merges(history: History):
    yield from (f"event {number} was never consumed" for number in unconsumed_events(history))
    # An insert with an unknown outcome may commit after its successor.
    keys = {one.value: (one.node, one.value % KEYS) for one in history.of("event", COMMITTED)}
    last = {}
    for number in filter(keys.__contains__, consumed_events(history)):
        if number < last.get(keys[number], 0):
            yield f"event {number} was consumed after {last[keys[number]]}"
        last[keys[number]] = number
