"""Member indexes and the path cache never change a result or an error.

Each statement is compared with the same statement on a subquery with OFFSET, which neither can serve.
"""

import contextlib
import json
import random

import psycopg
import pytest
from node import Node
from proofs_test import done
from sql_clients import connect
from sql_privileges_test import Guarded
from waiting import eventually

EMAIL = "doc->'owner'->>'email'"
NUMBER = "(doc->>'n')::int"
# More than a tail holds, so that the first statement merges them into the row store's file.
MERGED_ROWS = 70_000


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("documents")) as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def random_document(rng: random.Random) -> str | None:
    if rng.random() < 0.05:
        return rng.choice([None, "null", "7", '"text"', "[]", "{}", '{"owner": 1, "owner": {"email": "user 1"}}'])
    email = rng.choice([f"user {rng.randrange(40)}"] * 8 + [None, "", 'é "quoted"', 5, {"a": 1}])
    items = [{"sku": f"a rather long name {rng.randrange(5)}", "count": rng.choice([1, 2, 3, None])}
             for _ in range(rng.randrange(4))]
    members = {"owner": {"email": email}, "n": rng.choice([rng.randrange(-3, 30), "7", None]), "items": items}
    kept = {key: value for key, value in members.items() if rng.random() < 0.9}
    return json.dumps(kept, ensure_ascii=rng.random() < 0.5)


def create(sql, name: str, count: int, kind: str = "json", options: str = "") -> None:
    """The documents are regular, so that the server can generate them."""
    sql.execute(f"CREATE TABLE {name} (id BIGINT PRIMARY KEY, doc {kind}, code CHAR(4)) {options}")
    sql.execute(f"""INSERT INTO {name} SELECT range, ('{{"owner": {{"email": "user ' || range || '"}}, "n": ' || range
        || ', "items": [{{"sku": "tea", "count": ' || range % 3 || '}}]}}')::{kind}, 'x' FROM range({count})""")


def add_indexes(sql, name: str) -> None:
    sql.execute(f"CREATE INDEX {name}_email ON {name} (({EMAIL}))")
    sql.execute(f"CREATE INDEX {name}_number ON {name} (({NUMBER}))")


def outcome(sql, statement: str, values=None):
    """The sorted rows or the error's SQLSTATE. An error leaves an open transaction usable."""
    in_block = sql.info.transaction_status != psycopg.pq.TransactionStatus.IDLE
    if in_block:
        sql.execute("SAVEPOINT attempt")
    try:
        return sorted(map(repr, sql.execute(statement, values)))
    except psycopg.DatabaseError as error:
        if in_block:
            sql.execute("ROLLBACK TO attempt")
        return error.sqlstate


def compare(sql, statement: str, table: str, values=None, at: str = ""):
    """`statement` has TABLE for the table, whose alias is t."""
    found = outcome(sql, statement.replace("TABLE", f"{table} t {at}"), values)
    plain = f"(SELECT * FROM {table} {at} OFFSET 0) t"
    assert found == outcome(sql, statement.replace("TABLE", plain), values), (statement, values)
    return found


def plan_of(sql, statement: str) -> str:
    return "".join(row[-1] for row in sql.execute(f"EXPLAIN (FORMAT JSON) {statement}"))


def lookups(sql) -> int:
    return sql.execute("SELECT dlog_member_lookups()").fetchone()[0]


def write_randomly(sql, table: str, rng: random.Random) -> None:
    for key in rng.sample(range(60), 6):
        if rng.random() < 0.2:
            sql.execute(f"DELETE FROM {table} WHERE id = %s", [key])
        else:
            upsert = f"INSERT INTO {table} (id, doc) VALUES (%s, %s) ON CONFLICT (id) DO UPDATE SET doc = excluded.doc"
            sql.execute(upsert, [key, random_document(rng)])


def run_randomly(node, sql, table: str, rounds: int, check) -> None:
    """Calls `check(session, rng, at)` after writes, with own writes, on an old snapshot and in the past."""
    rng = random.Random(table)
    with connect(node) as old:
        for _ in range(rounds):
            old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
            old.execute(f"SELECT count(*) FROM {table}")
            (before,) = sql.execute("SELECT clock_timestamp()").fetchone()
            sql.execute("BEGIN")
            write_randomly(sql, table, rng)
            check(sql, rng, "")
            sql.execute(rng.choice(["COMMIT"] * 4 + ["ROLLBACK"]))
            check(sql, rng, "")
            check(sql, rng, f"AT (TIMESTAMP => TIMESTAMPTZ '{before}')")
            check(old, rng, "")
            old.execute("COMMIT")


SHAPES = [
    pytest.param("json", 1, 60, 4),
    pytest.param("jsonb", 3, 60, 2),
    pytest.param("jsonb", 1, MERGED_ROWS, 1, marks=pytest.mark.full),
    pytest.param("json", 2, MERGED_ROWS, 1, marks=pytest.mark.full),
]

# ---- Member indexes


@pytest.mark.parametrize(("kind", "partitions", "count", "rounds"), SHAPES)
def test_lookups_equal_scans(node, sql, kind, partitions, count, rounds):
    table = f"found_{kind}_{partitions}_{count}"
    create(sql, table, count, kind, f"WITH (partitions = {partitions})")
    add_indexes(sql, table)

    def check(session, rng, at):
        email = rng.choice([f"user {rng.randrange(40)}"] * 4 + ["", "5", 'é "quoted"', None])
        number = rng.choice([rng.randrange(-3, 30)] * 3 + [7, 1 << 40, None])
        for statement, values in [
            (f"SELECT * FROM TABLE WHERE {EMAIL} = %s", [email]),
            ("SELECT t.id, doc->'items' AS items, doc->>'n' FROM TABLE WHERE doc #>> '{owner,email}' = %s", [email]),
            (f"SELECT id, code FROM TABLE WHERE {NUMBER} = %s", [number]),
            (f"SELECT count(*), sum(id) FROM TABLE WHERE {EMAIL} IN (%s, 'user 2', NULL) AND id > 3", [email]),
            (f"SELECT id, i FROM TABLE, generate_series(1, 2) i WHERE %s = {NUMBER}", [number]),
        ]:
            assert isinstance(compare(session, statement, table, values, at), list)

    run_randomly(node, sql, table, rounds, check)
    assert lookups(sql) >= 3 * rounds


def test_an_index_serves_the_expression_in_any_spelling_until_it_is_dropped(sql):
    create(sql, "spelled", 1000)
    notices = []
    sql.add_notice_handler(lambda notice: notices.append(notice.message_primary))
    by_email = f"SELECT id FROM spelled WHERE {EMAIL} = 'user 7'"
    assert sql.execute(by_email, prepare=True).fetchall() == [(7,)] and lookups(sql) == 0
    # As pg_dump writes them.
    sql.execute("CREATE UNIQUE INDEX spelled_email ON spelled ((((doc -> 'owner'::text) ->> 'email'::text)))")
    sql.execute("CREATE INDEX spelled_number ON spelled ((((doc ->> 'n'::text))::integer) DESC)")
    assert notices == []
    conditions = [f"{EMAIL} = 'user 7'", "doc #>> '{owner,email}' = 'user 7'", f"{NUMBER} = 7",
                  "CAST(spelled.doc ->> 'n' AS INTEGER) = 7"]
    for number, condition in enumerate(conditions, 1):
        assert sql.execute(f"SELECT id FROM spelled WHERE {condition} LIMIT 1").fetchall() == [(7,)]
        assert lookups(sql) == number, condition
        assert "spelled_" in plan_of(sql, f"SELECT id FROM spelled WHERE {condition} AND id > 0"), condition
    assert sql.execute(f"UPDATE spelled SET code = 'y' WHERE {NUMBER} = 8 RETURNING id").fetchall() == [(8,)]
    assert sql.execute(f"DELETE FROM spelled WHERE {NUMBER} = 8 RETURNING code").fetchall() == [("y   ",)]
    assert sql.execute(f"{by_email} FOR UPDATE").fetchall() == [(7,)]
    sql.execute("DROP INDEX spelled_email")
    assert sql.execute(by_email, prepare=True).fetchall() == [(7,)] and lookups(sql) == len(conditions)
    sql.execute(f"CREATE INDEX ON spelled (lower({EMAIL}))")
    assert "speeds up no query" in notices[0]


def test_a_lookup_fails_on_the_same_rows_as_a_scan(sql):
    create(sql, "irregular", 300)
    add_indexes(sql, "irregular")
    by_number = f"SELECT id FROM TABLE WHERE {NUMBER} = 7"
    for member, expected in [('" 7"', ["(1,)", "(7,)"]), ('"seven"', "22P02"), ("3000000000", None), ("8", ["(7,)"])]:
        sql.execute("UPDATE irregular SET doc = %s WHERE id = 1", [f'{{"n": {member}}}'])
        found = compare(sql, by_number, "irregular")
        assert found == expected if expected else isinstance(found, str)


def test_a_prepared_lookup_follows_changes_of_the_table(sql):
    create(sql, "altered", 10)
    add_indexes(sql, "altered")
    statement = f"SELECT code FROM altered WHERE {EMAIL} = %s"
    for change, expected in [
        ("UPDATE altered SET code = 'y'", [("y   ",)]),
        ("ALTER TABLE altered ADD COLUMN more INT", [("y   ",)]),
        ("CREATE TEMP TABLE altered (doc json, code CHAR(4))", []),
        ("DROP TABLE altered", [("y   ",)]),
        ("TRUNCATE altered", []),
    ]:
        sql.execute(change)
        assert sql.execute(statement, ["user 7"], prepare=True).fetchall() == expected, change


def test_many_matches_are_all_returned(sql):
    create(sql, "crowded", 3000)
    add_indexes(sql, "crowded")
    for count in (128, 129, 3000):
        sql.execute("""UPDATE crowded SET doc = '{"n": -1}' WHERE id < %s""", [count])
        assert len(sql.execute(f"SELECT id FROM crowded WHERE {NUMBER} = '-1'").fetchall()) == count
        assert len(sql.execute(f"SELECT id FROM crowded WHERE {NUMBER} = %s", [-1]).fetchall()) == count


def test_neither_an_index_nor_the_cache_bypasses_the_read_privilege(tmp_path):
    guarded = Guarded(tmp_path)
    with guarded.node, guarded.connect("root") as root:
        create(root, "private", 10)
        add_indexes(root, "private")
        guarded.dlog("acl", "add", "--allow", "bob", "--operation", "describe", "--topic", "private")
        with guarded.connect("bob") as bob:
            lookup = f"SELECT id FROM private WHERE {EMAIL} = 'user 7'"
            for statement in [lookup, f"SELECT max({EMAIL}) FROM private"] * 3:
                assert len(outcome(root, statement)) == 1
                assert outcome(bob, statement) == "42501"


def test_a_forgotten_document_is_in_no_index_and_no_cache(tmp_path):
    lookup, scan = f"SELECT id FROM forgotten WHERE {EMAIL} = 'user 9'", f"SELECT max({EMAIL}) FROM forgotten"

    def is_answered() -> bool:
        # The node restarts the engine, which may end the session.
        with contextlib.suppress(psycopg.OperationalError), connect(node) as sql:
            assert (sql.execute(lookup).fetchall(), sql.execute(scan).fetchall()) == ([], [("user 8",)])
            return True
        return False

    with Node(tmp_path) as node:
        with connect(node) as sql:
            create(sql, "forgotten", 10, options="WITH (encryption = 'per-key')")
            add_indexes(sql, "forgotten")
            for _ in range(3):
                assert (outcome(sql, lookup), outcome(sql, scan)) == (["(9,)"], ["('user 9',)"])
        done("forget", "forgotten", "--key", 9, "--bootstrap", node.bootstrap)
        eventually(is_answered, "the engine responds")
