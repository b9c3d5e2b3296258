"""The same random statements on topics, on DuckDB's own tables and on PostgreSQL's: each difference is a fault.

DLOG_SEED is the first seed, and DLOG_SEEDS how many there are.
"""

import itertools
import os

import psycopg
import pytest
from case import PARTS, Case, Difference
from draw import Draw, shrink
from systems import Postgres, System, Tables, Topics
from tables import TYPES

FIRST = int(os.environ.get("DLOG_SEED", 1))
SEEDS = range(FIRST, FIRST + int(os.environ.get("DLOG_SEEDS", 20)))
QUERIES = 8  # for each seed
SHRINK_S = 20

prefixes = (f"d{number}" for number in itertools.count())


def run(
    topics: psycopg.Connection, other: System, types: tuple, draws: dict[str, Draw], queries: int = 1
) -> tuple[Case, Difference | None]:
    """The first difference, if there is any. `draws` then has the choices of the query that showed it."""
    case = Case(Topics(topics, next(prefixes)), other, types, draws)
    try:
        difference = case.fill() or case.change()
        for _ in range(queries):
            if difference:
                break
            draws["query"].choices.clear()
            difference = case.ask()
        return case, difference
    finally:
        if topics.info.transaction_status:
            topics.execute("ROLLBACK")
        for table in case.tables:
            topics.execute(f"DROP TABLE IF EXISTS {case.left.name(table.name)}")


def expect_same(topics: psycopg.Connection, make_other, types: tuple, seed: int) -> None:
    draws = {part: Draw(f"{seed} {part}") for part in PARTS}
    if run(topics, make_other(), types, draws, QUERIES)[1]:
        choices = {part: draw.choices for part, draw in draws.items()}
        pytest.fail(report(topics, make_other, types, choices, seed), pytrace=False)


def report(topics: psycopg.Connection, make_other, types: tuple, choices: dict[str, list[int]], seed: int) -> str:
    """The simplest statements that were found to give different answers."""

    def again(part: str, simpler: list[int]) -> tuple[Case, Difference | None]:
        draws = {name: Draw(choices=simpler if name == part else own) for name, own in choices.items()}
        return run(topics, make_other(), types, draws)

    for part in ("changes", "query", "rows", "tables"):
        fails = lambda simpler, part=part: again(part, simpler)[1] is not None  # noqa: E731
        choices[part] = shrink(choices[part], fails, SHRINK_S / 4)
    case, difference = again("query", choices["query"])
    statements = ";\n".join(case.left.statements)
    found = f"{difference.left}\nand not\n{difference.right}" if difference else "right this time: try again"
    return (
        f"{statements};\n\nThe last statement's answer is\n{found}\n\n"
        f"Again: DLOG_SEED={seed} DLOG_SEEDS=1 .venv/bin/python -m pytest tests/sql/differential"
    )


@pytest.mark.parametrize("seed", SEEDS)
def test_topics_answer_as_tables_of_duckdb(topics, seed):
    expect_same(topics, Tables, TYPES, seed)


@pytest.mark.full
@pytest.mark.parametrize("seed", SEEDS)
def test_topics_answer_as_tables_of_postgresql(topics, postgres, seed):
    types = tuple(type for type in TYPES if type.postgres)
    expect_same(topics, lambda: Postgres(postgres), types, seed)
