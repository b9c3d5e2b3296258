"""`@>` has PostgreSQL's results, whether it reads the documents or the path cache."""

import json
import random

import pytest
from document_paths_test import compare, create, is_cached, plan_of, wait_until_cached
from node import Node
from postgresql import PostgreSql
from sql_clients import connect

KEYS = ['"a"', '"\\u0061"', '"b"', '"ab"', '""', '"\\""', '"é"']
SCALARS = ["1", "1.0", "1.00", "10", "1e1", "10.0", "0.1", "0.10", "0", "-0", "-0.0", "0.00", "-1", "100e-2", "true",
           "false", "null", '"1"', '"1.0"', '"a"', '"\\u0061"', '"null"', '""', '"a\\"b"', '"\\n"', '"\\/"', '"/"']
# DOC is the document as jsonb.
FILTERS = [
    "SELECT id, DOC @> PART FROM TABLE",
    "SELECT id FROM TABLE WHERE DOC->'a' @> PART",
    "SELECT id FROM TABLE WHERE NOT PART <@ DOC OR id = 1",
    "SELECT id FROM TABLE WHERE DOC <@ PART",
    "SELECT id, item @> PART FROM TABLE, jsonb_array_elements(list) item",
]


class Members(list):
    """An object whose keys may repeat."""


def random_value(rng: random.Random, depth: int):
    kind = rng.choice([Members, Members, list, str] if depth else [str])
    if kind is str:
        return rng.choice(SCALARS)
    values = [random_value(rng, rng.randrange(depth)) for _ in range(rng.choice([0, 1, 2, 3, 4, 9]))]
    return values if kind is list else Members((rng.choice(KEYS), value) for value in values)


def random_part(rng: random.Random, value):
    """Usually the value contains the result."""
    if rng.random() < 0.05:
        return rng.choice([[value], random_value(rng, 1)])
    if isinstance(value, str):
        return value
    kept = rng.sample(value, rng.choice([len(value), rng.randint(0, len(value)), min(1, len(value))]))
    if isinstance(value, Members):
        return Members((key, random_part(rng, member)) for key, member in kept)
    return kept[0] if kept and rng.random() < 0.1 else [random_part(rng, element) for element in kept]


def text_of(value) -> str:
    if isinstance(value, Members):
        return "{" + ",".join(f"{key} :{text_of(member)}" for key, member in value) + "}"
    return value if isinstance(value, str) else "[ " + ",".join(map(text_of, value)) + "]"


@pytest.fixture(scope="module")
def sql(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("containment")) as node, connect(node) as connection:
        yield connection


def check_random_filters(sql, peer, kind: str, seed: int, rounds: int) -> None:
    rng, table = random.Random(seed), f"random_{kind}_{seed}"
    values = [random_value(rng, 4) for _ in range(150)]
    values += [Members([('"a"', value)]) for value in values[:50]]
    rows = [(i, text_of(value), text_of([value, rng.choice(values)])) for i, value in enumerate(values)]
    for session in filter(None, [sql, peer]):
        session.execute(f"CREATE TABLE {table} (id INT PRIMARY KEY, doc {kind}, list jsonb)")
        session.execute(f"INSERT INTO {table} VALUES (-1, NULL, NULL)" + ", (%s, %s, %s)" * len(rows),
                        [cell for row in rows for cell in row])
    if peer:
        normalized = f"SELECT doc::jsonb::text FROM {table} ORDER BY id"
        assert sql.execute(normalized).fetchall() == peer.execute(normalized).fetchall()
    matches = 0
    for _ in range(rounds):
        part = text_of(random_part(rng, rng.choice(values)))
        template = rng.choice(FILTERS).replace("DOC", "doc::jsonb")
        literal = template.replace("PART", f"'{part}'::jsonb")
        wait_until_cached(sql, literal, table)
        found = compare(sql, literal, table)
        assert isinstance(found, list), literal
        assert compare(sql, template.replace("PART", "%s::jsonb"), table, [part]) == found
        if peer:
            assert sorted(map(repr, peer.execute(literal.replace("TABLE", table)))) == found, literal
        matches += sum("None" not in row and "False" not in row for row in found)
    assert matches > rounds


@pytest.mark.parametrize("kind", ["json", "jsonb"])
def test_cached_containment_equals_uncached(sql, kind):
    check_random_filters(sql, None, kind, seed=0, rounds=15)


@pytest.mark.full
@pytest.mark.parametrize(("kind", "seed"), [("json", 1), ("jsonb", 2)])
def test_containment_equals_that_of_postgresql(sql, postgres_path, kind, seed):
    server = PostgreSql(postgres_path, {"fsync": "off"})
    try:
        with server.connect() as peer:
            check_random_filters(sql, peer, kind, seed, rounds=200)
    finally:
        server.close()


@pytest.mark.parametrize(("condition", "part"), [
    ("doc @> PART", lambda i: {"items": [{"count": i}]}),
    ("doc->'items' @> PART", lambda i: [{"sku": "tea"}, {"count": i}]),
    ("PART <@ doc", lambda i: {"owner": {"email": f"user {i}"}}),
])
def test_constants_with_the_same_keys_share_a_column(sql, condition, part):
    sql.execute("DROP TABLE IF EXISTS shared")
    create(sql, "shared", 9)
    statement = f"SELECT count(*) FROM shared WHERE {condition}"
    literals = [statement.replace("PART", f"'{json.dumps(part(i))}'") for i in range(5)]
    assert [is_cached(sql, literal) for literal in literals] == [False, False, True, True, True]
    assert '"doc"' not in plan_of(sql, literals[0])
    plan = sql.execute(f"EXPLAIN (FORMAT JSON) {statement.replace('PART', '%s')}", [json.dumps(part(7))]).fetchall()
    assert "dlog_cached_path" in str(plan)
