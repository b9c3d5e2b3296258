"""Random scripts (random_scripts.py) give PostgreSQL's results or an error. A script that does not is shrunk.

DLOG_SEED is the first seed, and DLOG_SEEDS how many there are.
"""

import collections
import dataclasses
import itertools
import os
from collections.abc import Collection

import pytest
import random_scripts
from answers import Outcome, Server, Statement, empty_database, follow, outcome_of
from draw import Draw, shrink

FIRST = int(os.environ.get("DLOG_SEED", 1))
SEEDS = range(FIRST, FIRST + int(os.environ.get("DLOG_SEEDS", 5)))
STATEMENTS = 200  # for each seed
SHRINK_S = 10

schemas = (f"script{number}" for number in itertools.count())


@pytest.fixture(scope="module")
def servers(postgres, topics):
    opened = [Server(address, 20, "SET TimeZone = 'UTC'") for address in (empty_database(postgres, "scripts"),
                                                                          topics.info.dsn)]  # fmt: skip
    yield opened
    for server in opened:
        server.close()


@dataclasses.dataclass
class Result:
    counts: collections.Counter[Outcome] = dataclasses.field(default_factory=collections.Counter)
    # The remaining members are set if an answer was wrong. The script has then ended.
    statement_count: int = 0
    difference: str = ""


def compare(servers: list[Server], statement: Statement) -> tuple[Outcome, str]:
    postgres, dlog = servers
    wanted = postgres.attempt(statement, may_undo=True)
    found = follow(postgres, dlog, statement, wanted)
    outcome = outcome_of(statement.sql, wanted, found)
    # Each ORDER BY here is total.
    if not outcome.is_wrong and outcome != Outcome.ORDER:
        return outcome, ""
    return outcome, f"{statement}\n  PostgreSQL: {wanted.summary(found)}\n  DLog:       {found.summary(wanted)}"


def run(servers: list[Server], setup: list[str], script: list[Statement]) -> Result:
    """Runs the script in a new schema. After each change, the relations that it may affect must be equal."""
    schema, result = next(schemas), Result()
    for server in servers:
        server.expect("; ".join([f"CREATE SCHEMA {schema}", f"SET search_path = {schema}", *setup]))
    for count, statement in enumerate(script, 1):
        outcome, difference = compare(servers, statement)
        result.counts[outcome] += 1
        for name in [] if statement.sql.startswith("SELECT") else [*random_scripts.TABLES, *random_scripts.VIEWS]:
            difference = difference or compare(servers, Statement(f"SELECT * FROM {name}"))[1]
        if difference:
            result.statement_count, result.difference = count, difference
            break
    for server in servers:
        server.expect(f"DROP SCHEMA {schema} CASCADE")
    return result


def draw_script(seed: int, forms: Collection[str]) -> tuple[list[str], list[Statement], list[Draw]]:
    draws = [Draw(f"{seed} {number}") for number in range(STATEMENTS)]
    return random_scripts.tables(Draw(str(seed))), [random_scripts.statement(draw, forms) for draw in draws], draws


def report(servers: list[Server], seed: int, forms: Collection[str], found: Result) -> str:
    """First removes earlier statements, and then simplifies the one that failed."""
    setup, script, draws = draw_script(seed, forms)
    last = found.statement_count - 1

    def with_only(numbers: list[int], choices: list[int]) -> list[Statement]:
        earlier = [script[number - 1] for number in sorted(set(numbers) - {0})]
        return [*earlier, random_scripts.statement(Draw(choices=choices), forms)]

    def fails(numbers: list[int], choices: list[int]) -> bool:
        return bool(run(servers, setup, with_only(numbers, choices)).difference)

    choices = draws[last].choices
    numbers = [number + 1 for number in range(last) if not script[number].sql.startswith("SELECT")]
    numbers = [] if fails([], choices) else shrink(numbers, lambda fewer: fails(fewer, choices), SHRINK_S)
    shrunk = with_only(numbers, shrink(choices, lambda simpler: fails(numbers, simpler), SHRINK_S))
    if not (difference := run(servers, setup, shrunk).difference):
        shrunk, difference = script[: last + 1], found.difference
    return "\n".join([*map(str, [*map(Statement, setup), *shrunk]), f"\nThe answers differ for {difference}\n",
                      f"Again: DLOG_SEED={seed} DLOG_SEEDS=1 .venv/bin/python -m pytest {__file__}"])  # fmt: skip


@pytest.mark.parametrize("seed", SEEDS)
def test_a_script_gives_the_results_of_postgresql(servers, seed):
    result = run(servers, *draw_script(seed, random_scripts.FORMS)[:2])
    if result.difference:
        pytest.fail(report(servers, seed, random_scripts.FORMS, result), pytrace=False)
    assert result.counts[Outcome.REJECTED] < STATEMENTS / 4
