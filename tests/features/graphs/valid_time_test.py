"""Random changes of facts with valid periods, beside a model of each instant, and beside XTDB."""

import collections
import concurrent.futures
import itertools
import os
import pathlib
import random
from datetime import UTC, datetime, timedelta

import pytest
from dlog import Fact
from sdk_fixtures import client, name, node
from stream_peers import Jvm
from waiting import eventually

__all__ = ["client", "name", "node"]

SEED = int(os.environ.get("DLOG_SEED", 1))
DAYS = range(10)
ENTITIES, VALUES = ["ann", "bob"], ["x", "y", "z"]
Change = collections.namedtuple("Change", "kind entity value first end source")


def day(number: int) -> datetime:
    return datetime(1969, 12, 28, tzinfo=UTC) + timedelta(days=number)


def random_changes(draw: random.Random) -> list[Change]:
    """A period that includes the first or last day is open on that side."""
    periods = (sorted(draw.sample(range(len(DAYS) + 1), 2)) for _ in range(draw.randint(1, 4)))
    kinds, pick = ["add", "set", "remove"], draw.choice
    return [Change(pick(kinds), pick(ENTITIES), pick(VALUES), *period, pick("st")) for period in periods]


def as_fact(change: Change):
    bounds = {"valid_from": change.first, "valid_to": change.end}
    notes = {bound: day(number) for bound, number in bounds.items() if 0 < number < len(DAYS)}
    return getattr(Fact, change.kind)(change.entity, "a", change.value, source=change.source, **notes)


class Model:
    """The source of each value on each day on which it holds."""

    def __init__(self):
        self.sources = {}

    def apply(self, changes: list[Change]) -> dict:
        for kind, entity, value, first, end, source in changes:
            for number in range(first, end):
                for other in VALUES if kind == "set" else [value]:
                    self.sources.pop((entity, other, number), None)
                if kind != "remove":
                    self.sources[entity, value, number] = source
        return dict(self.sources)


class Xtdb:
    """Each value of an entity is a document. XTDB has no open start, so the periods are closed."""

    def __init__(self, jvm: Jvm, table: str):
        self.jvm, self.table = jvm, table

    def ask(self, line: str) -> str:
        self.jvm.send(line)
        answer = self.jvm.process.stdout.readline().strip()
        assert answer, self.jvm.log
        return answer

    def apply(self, changes: list[Change]) -> dict:
        operations = [
            f"{'put' if other == value and kind != 'remove' else 'delete'} {self.table}{entity}{other} {source} "
            f"{first} {end}"
            for kind, entity, value, first, end, source in changes
            for other in (VALUES if kind == "set" else [value])
        ]
        number = self.ask("; ".join(operations))
        found = {
            (entity, value, time): self.ask(f"get {self.table}{entity}{value} {time} {number}")
            for entity, value, time in itertools.product(ENTITIES, VALUES, DAYS)
        }
        return {fact: source for fact, source in found.items() if source != "-"}


def by_day(entity: str, facts: list[Fact]) -> dict:
    """Replays assertions and retractions."""
    sources = {}
    for fact, number in itertools.product(facts, DAYS):
        if (fact.valid_from or day(0)) <= day(number) < (fact.valid_to or day(len(DAYS))):
            sources[entity, fact.value, number] = None if fact.removed else fact.source
    return {fact: source for fact, source in sources.items() if source}


def compare(client, table: str, peer, seed: int) -> None:
    draw, facts, past = random.Random(seed), client.facts(table), []
    client.execute(f"CREATE FACTS {table} WITH (partitions = {draw.choice([1, 3])})")

    def stored(read) -> dict:
        return {fact: source for entity in ENTITIES for fact, source in by_day(entity, read(entity)).items()}

    for _ in range(15):
        changes = random_changes(draw)
        facts.transact(map(as_fact, changes))
        expected, moment, number = peer.apply(changes), datetime.now(UTC), draw.choice(DAYS)
        past.append((moment, expected))
        assert stored(facts.entity) == expected, (seed, changes)
        valid = sorted((entity, value) for entity, value, time in expected if time == number)
        rows = client.query_sparql("SELECT ?s ?o { ?s <a> ?o }", facts=table, valid_at=day(number)).rows()
        assert sorted((row["s"].text[1:-1], row["o"]) for row in rows) == valid
        assert [(each, fact.value) for each in ENTITIES for fact in facts.entity(each, valid_at=day(number))] == valid
        eventually(lambda: datetime.now(UTC) > past[-1][0] + timedelta(milliseconds=2))
    assert stored(lambda entity: facts.history(entity, "a")) == expected
    for moment, expected in past:
        assert stored(lambda entity, at=moment: facts.entity(entity, at=at)) == expected


@pytest.mark.parametrize("seed", range(SEED, SEED + 3))
def test_a_change_affects_only_its_period(client, name, seed):
    compare(client, name, Model(), seed)


@pytest.mark.full
def test_valid_time_agrees_with_xtdb(client, name, tmp_path):
    options = ["--add-opens=java.base/java.nio=ALL-UNNAMED", "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED"]
    with Jvm(tmp_path, "xtdb", pathlib.Path(__file__).with_name("ValidTime.java"), options) as jvm:
        for seed in range(SEED, SEED + 30):
            compare(client, f"{name}_{seed}", Xtdb(jvm, f"{seed}"), seed)


def test_concurrent_changes_of_one_attribute_are_serial(client, name):
    facts = client.facts(name)
    facts.transact([Fact.add("other", "a", 0)])

    def change(number: int) -> None:
        facts.transact([Fact.set(f"e{number // 4}", "a", number)])
        facts.transact([Fact.add("e", "a", "v", valid_from=day(2 * number), valid_to=day(2 * number + 1))])

    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(change, range(40)))
    assert [len(facts.entity(f"e{number}")) for number in range(10)] == [1] * 10
    assert [fact.valid_from for fact in facts.entity("e")] == [day(2 * number) for number in range(40)]
