"""Member indexes and the path cache never change a result or an error.

Each statement is compared with the same statement on a subquery with OFFSET, which neither can serve.
"""

import contextlib
import json
import random
import re

import psycopg
import pytest
from confluent_kafka import Producer
from node import Node
from proofs_test import done
from sql_clients import connect
from sql_privileges_test import Guarded
from waiting import PATIENCE_S, eventually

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


@pytest.mark.parametrize("kind", ["json", "jsonb"])
def test_a_lookup_is_described_like_its_plan(sql, kind):
    table = f"described_{kind}"
    create(sql, table, 10, kind)
    add_indexes(sql, table)
    outputs = "*, id AS Key, doc->'owner', doc #> '{owner}'::text[] AS \"Owner\", doc->>'n'::text AS N, t.code"
    for condition, values in [(f"{EMAIL} = %s", ["user 7"]), (f"{NUMBER} = %s", [7]), (f"{NUMBER} = '7'", None)]:
        statement, before = f"SELECT {outputs} FROM {table} t WHERE {condition}", lookups(sql)
        found, planned = (sql.execute(statement + more, values) for more in ("", " AND id >= 0"))
        assert (repr(found.description), found.fetchall()) == (repr(planned.description), planned.fetchall())
        assert lookups(sql) == before + 1
    for output in "doc->>'$.n'", "doc->'items'->0", "doc #>> '{items,0}'", "doc->>'n'->>'n'", "doc->>NULL":
        compare(sql, f"SELECT {output} FROM TABLE WHERE {NUMBER} = 7", table)


def test_a_prepared_lookup_reads_a_new_table_that_has_no_row_ids(node, sql):
    with connect(node) as owner:
        for has_row_ids in True, False:
            owner.execute("DROP TABLE IF EXISTS replaced")
            owner.execute("CREATE TABLE replaced (id INT, doc JSON)")
            if has_row_ids:
                owner.execute("ALTER TABLE replaced SET WITH ROWID")
            owner.execute("CREATE INDEX replaced_name ON replaced ((doc->>'name'))")
            owner.execute("""INSERT INTO replaced VALUES (1, '{"name": "a"}'), (2, '{"name": "a"}'), (3, '{}')""")
            before = lookups(sql)
            found = sql.execute("SELECT id FROM replaced WHERE doc->>'name' = %s", ["a"], prepare=True)
            assert sorted(found) == [(1,), (2,)]
            assert lookups(sql) == before + has_row_ids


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


# ---- The path cache

ITEMS = "KIND_array_elements(doc->'items')"
SCANS = [
    f"SELECT count(*) FROM TABLE WHERE {EMAIL} LIKE 'user 1%'",
    f"SELECT {EMAIL}, sum({NUMBER}), max(id) FROM TABLE WHERE id % 1000 < 60 GROUP BY 1",
    """SELECT id FROM TABLE WHERE doc @> '{"items": [{"sku": "a rather long name 1"}]}'""",
    "SELECT id, jsonpath(doc, '$.items[*].sku') FROM TABLE WHERE jsonpath_exists(doc, '$.items[?@.count > 2]')",
    f"SELECT item->>'sku', sum((item->>'count')::bigint) FROM TABLE, {ITEMS} AS item GROUP BY 1",
    f"SELECT id, item, item->>'sku' FROM TABLE, {ITEMS} AS item WHERE (item->>'count')::int > 2",
    f"SELECT id FROM TABLE, {ITEMS} item WHERE item->>'count' = '3' AND (SELECT item->>'sku' LIKE '%1')",
    "SELECT id, sku #>> '{}' FROM TABLE, unnest(jsonpath(doc, '$.items[*].sku')) AS sku WHERE id % 1000 < 60",
    f"SELECT i, (SELECT count(item->>'sku') FROM TABLE, {ITEMS} item WHERE id = i) FROM generate_series(1, 9) i",
    f"SELECT i, {EMAIL} FROM generate_series(50, 70) i LEFT JOIN TABLE ON id = i AND id % 2 = 0",
    f"WITH w AS NOT MATERIALIZED (SELECT max({NUMBER}) AS n FROM TABLE) SELECT n FROM w UNION ALL SELECT n FROM w",
]


def is_cached(sql, statement: str) -> bool:
    """EXPLAIN counts as a scan. It omits the arguments of UNNEST, but shows that the offset is read."""
    return re.search(r"dlog_cached_path|\bpos\b", plan_of(sql, statement)) is not None


def wait_until_cached(sql, statement: str, table: str) -> None:
    """A merge in the background drops the cache."""
    plain = statement.replace("TABLE", f"{table} t")
    eventually(lambda: any(is_cached(sql, plain) for _ in range(3)), f"the cache serves {plain}")


@pytest.mark.parametrize(("kind", "partitions", "count", "rounds"), SHAPES)
def test_cached_scans_equal_scans(node, sql, kind, partitions, count, rounds):
    table = f"scanned_{kind}_{partitions}_{count}"
    create(sql, table, count, kind, f"WITH (partitions = {partitions})")
    scans = [scan.replace("KIND", kind) for scan in SCANS]
    for scan in scans:
        wait_until_cached(sql, scan, table)

    def check(session, rng, at):
        for scan in rng.sample(scans, 4):
            assert isinstance(compare(session, scan, table, at=at), list), scan

    run_randomly(node, sql, table, rounds, check)
    for scan in scans:
        wait_until_cached(sql, scan, table)
        compare(sql, scan, table)


def test_the_third_scan_builds_the_column_unless_it_has_a_limit(sql):
    create(sql, "counted", 10)
    assert [is_cached(sql, "SELECT doc->>'n' FROM counted LIMIT 1") for _ in range(4)] == [False] * 4
    assert [is_cached(sql, "SELECT max(doc->>'n') FROM counted") for _ in range(4)] == [False, False, True, True]
    # Later paths displace it.
    sql.execute(f"SELECT {', '.join(f'doc->>{str(i)!r}' for i in range(64))} FROM counted")
    assert not is_cached(sql, "SELECT max(doc->>'n') FROM counted")
    assert outcome(sql, "SELECT dlog_cached_path(1)") == "42883"


def test_a_cached_path_fails_only_on_rows_that_the_statement_evaluates(sql):
    create(sql, "failing", 10)
    total = f"SELECT sum({NUMBER}) FROM TABLE"
    elements = "SELECT sum((item->>'count')::int) FROM TABLE, json_array_elements(doc->'items') item"
    statements = [total, f"{total} WHERE id <> 1", f"{total} WHERE doc->>'n' <> 'x' AND {NUMBER} > 3", elements,
                  f"{elements} WHERE json_typeof(doc->'items') = 'array' AND item->>'count' <> 'x'"]
    for document, failing in [("{}", []), ('{"n": "x", "items": 1}', [0, 3]), ('{"items": [{"count": "x"}]}', [3]),
                              ("{}", [])]:
        sql.execute("UPDATE failing SET doc = %s WHERE id = 1", [document])
        for _ in range(4):
            found = [compare(sql, statement, "failing") for statement in statements]
            assert [i for i, each in enumerate(found) if isinstance(each, str)] == failing


def test_lateral_functions_that_need_a_join_keep_their_rows(sql):
    create(sql, "joined", 4)
    sql.execute("""UPDATE joined SET doc = '{"items": []}' WHERE id = 1""")
    items = ITEMS.replace("KIND", "json")
    for statement in [
        f"SELECT id, n, item->>'count' FROM TABLE, {items} WITH ORDINALITY AS e(item, n)",
        f"SELECT id, item->>'count' FROM TABLE LEFT JOIN LATERAL {items} item ON true",
        f"SELECT id FROM TABLE JOIN LATERAL {items} item ON item->>'count' = '2'",
        f"SELECT id, {NUMBER} FROM TABLE WHERE EXISTS (SELECT 1 FROM {items} item WHERE item->>'count' = '2')",
        f"SELECT count(*) FROM TABLE, {items} a, {items} b WHERE a->>'count' = b->>'count'",
    ] * 3:
        assert isinstance(compare(sql, statement, "joined"), list), statement


def test_writes_and_column_changes_use_current_values(sql):
    create(sql, "rewritten", 10)
    total = f"SELECT sum({NUMBER}) FROM TABLE"
    for change in [
        f"UPDATE rewritten SET doc = json_build_object('n', {NUMBER} + 1) WHERE {NUMBER} > 3",
        f"DELETE FROM rewritten WHERE {NUMBER} = 6",
        "ALTER TABLE rewritten RENAME doc TO former",
        "TRUNCATE rewritten",
    ]:
        before = [compare(sql, total, "rewritten") for _ in range(3)][-1]
        sql.execute(change)
        if "RENAME" in change:
            sql.execute("ALTER TABLE rewritten ADD COLUMN doc json")
            sql.execute("""UPDATE rewritten SET doc = '{"n": 1}'""")
        assert compare(sql, total, "rewritten") != before


def test_an_open_kafka_transaction_stays_invisible(node, sql):
    sql.execute("CREATE DOCUMENTS produced")
    sql.execute("CREATE INDEX produced_n ON produced ((doc->>'n'))")
    producer = Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "produced"})
    producer.init_transactions(PATIENCE_S)
    producer.begin_transaction()
    producer.produce("produced", key="a", value='{"n": 1}')
    producer.flush(PATIENCE_S)
    sql.execute("""INSERT INTO produced VALUES ('b', '{"n": 1}')""")

    def found() -> list:
        lookup = compare(sql, "SELECT id FROM TABLE WHERE doc->>'n' = '1'", "produced")
        assert compare(sql, f"SELECT id FROM TABLE WHERE {NUMBER} > 0", "produced") == lookup
        return lookup

    assert [found() for _ in range(4)] == [["('b',)"]] * 4
    producer.commit_transaction(PATIENCE_S)
    eventually(lambda: len(outcome(sql, "SELECT id FROM produced")) == 2, "the transaction is visible")
    assert [found() for _ in range(4)] == [["('a',)", "('b',)"]] * 4


def test_a_key_in_the_wrong_partition_is_another_row(node, sql):
    create(sql, "stray", 0, options="WITH (partitions = 2, schema.validation = false)")
    add_indexes(sql, "stray")
    producer = Producer({"bootstrap.servers": node.bootstrap})
    for partition in (0, 1):
        producer.produce("stray", key="7", value='{"doc": {"n": 1}}', partition=partition)
    producer.flush(PATIENCE_S)
    lookup = f"SELECT id FROM TABLE WHERE {NUMBER} = 1"
    assert compare(sql, lookup, "stray") == ["(7,)", "(None,)"]
    for deleted, kept in [("id IS NULL", "(7,)"), ("id IS NOT NULL", "(None,)")]:
        with sql.transaction(force_rollback=True):
            sql.execute(f"DELETE FROM stray WHERE {NUMBER} = 1 AND {deleted}")
            assert compare(sql, lookup, "stray") == [kept]


@pytest.mark.full
def test_indexes_and_columns_follow_a_merge(node, sql):
    create(sql, "merged", 100)
    add_indexes(sql, "merged")
    statements = [f"SELECT sum({NUMBER}) FROM TABLE", f"SELECT id FROM TABLE WHERE {NUMBER} = 7"]
    with connect(node) as old:
        old.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
        before = [compare(old, statement, "merged") for statement in statements * 3]
        sql.execute("DELETE FROM merged WHERE id = 7")
        rows = f"SELECT range, json_build_object('n', range - 100) FROM range(100, {MERGED_ROWS})"
        sql.execute(f"INSERT INTO merged (id, doc) {rows}")
        assert [compare(sql, statement, "merged") for statement in statements * 3][-1] == ["(107,)"]
        wait_until_cached(sql, statements[0], "merged")
        assert compare(sql, statements[0], "merged") != before[0]
        assert [compare(old, statement, "merged") for statement in statements * 3] == before


@pytest.mark.full
def test_matches_in_merged_and_in_recent_rows_are_all_returned(sql):
    create(sql, "split", 0)
    add_indexes(sql, "split")
    rows = f"SELECT range, json_build_object('n', range // 100) FROM range({MERGED_ROWS})"
    sql.execute(f"INSERT INTO split (id, doc) {rows}")
    statement = f"SELECT id FROM split WHERE {NUMBER} = 0"
    assert len(sql.execute(statement).fetchall()) == 100
    sql.execute("""INSERT INTO split (id, doc) SELECT -range, '{"n": 0}' FROM range(1, 101)""")
    for limit, count in [("", 200), ("LIMIT 150", 150), ("LIMIT 5", 5)]:
        assert len(sql.execute(f"{statement} {limit}").fetchall()) == count


@pytest.mark.full
def test_values_beyond_a_quarter_of_the_memory_are_not_cached(tmp_path):
    with Node(tmp_path, {"sql-memory-bytes": str(128 << 20)}) as node, connect(node) as sql:
        sql.execute("CREATE TABLE large (id INT PRIMARY KEY, doc json)")
        document = json.dumps({"short": 1, "long": "x" * 5000})
        for first in range(0, 8000, 1000):
            sql.execute(f"INSERT INTO large SELECT range, '{document}' FROM range({first}, {first + 1000})")
        wait_until_cached(sql, "SELECT max(doc->>'short') FROM TABLE", "large")
        assert not any(is_cached(sql, "SELECT max(doc->>'long') FROM large") for _ in range(4))
        # Each of these columns fits, but the limit applies to all scans of a statement together.
        sql.execute("CREATE TABLE half (id INT PRIMARY KEY, doc json)")
        sql.execute(f"INSERT INTO half SELECT range, '{document}' FROM range(2500)")
        paths = ["doc->>'long'", "doc #>> '{long}'", "json_extract_path_text(doc, 'long')"]
        scans = [f"SELECT max({path}) FROM half" for path in paths]
        for scan in scans:
            wait_until_cached(sql, scan, "half")
        assert 0 < plan_of(sql, " UNION ALL ".join(scans)).count("dlog_cached_path") < len(scans)


@pytest.mark.full
def test_the_open_cursors_of_all_sessions_share_the_limit(tmp_path):
    with Node(tmp_path, {"sql-memory-bytes": str(128 << 20)}) as node, connect(node) as sql, connect(node) as other:
        document = json.dumps({"long": "x" * 100})
        sql.execute("CREATE TABLE pinned (id INT PRIMARY KEY, doc json)")
        sql.execute(f"INSERT INTO pinned SELECT range, '{document}' FROM range(200000)")
        # At 124 bytes a row, either column fits into a quarter of the memory, but not both.
        first, second = (f"SELECT {path} FROM pinned" for path in ["doc->>'long'", "doc #>> '{long}'"])
        for scan in (first, second):
            wait_until_cached(sql, scan, "pinned")
        other.execute(f"BEGIN; DECLARE open CURSOR FOR {first}; FETCH 1 FROM open")
        assert is_cached(sql, first) and not is_cached(sql, second)
        assert sql.execute(f"SELECT DISTINCT * FROM ({second}) s").fetchall() == [("x" * 100,)]
        other.execute("CLOSE open")
        assert is_cached(sql, second)
        # Neither a finished statement nor a prepared one keeps its columns.
        other.execute(f"PREPARE kept AS {first}")
        other.execute("EXECUTE kept")
        other.execute(first, prepare=True)
        assert is_cached(sql, second)
