"""The type vector: its values, errors and storage, pgvector's Python clients, and a comparison with pgvector."""

import asyncio
import json
import subprocess

import numpy
import psycopg
import pyarrow.parquet
import pytest
import sqlalchemy
from confluent_kafka import Producer
from dlog_command import dlog
from node import Node
from postgresql import WITH_PGVECTOR, PostgreSql
from sql_clients import connect
from sqlalchemy import orm
from waiting import PATIENCE_S, eventually

LITERALS = [
    "[1,2,3]", " [ 1.5 , -.5e1,+3. ] ", "[1e-46,-0,1e-40]", "[1.5e38,123456789,0.00001]", "[4e38]",
    "[NaN]", "[-Infinity]", "[]", "[ ]", "[", "[1", "[1,]", "[,1]", "[1a]", "[1,2]9", "1,2", "{1,2}", "", "[+-1]",
]
EXPRESSIONS = [
    *(f"'{text}'::vector" for text in LITERALS),
    *(f"'[1,2,3]'::vector({modifier})" for modifier in ("3", "2", "0", "16001", "3, 2")),
    *(f"a {sign} {b}" for sign in ("<->", "<=>", "<#>", "<+>", "+", "-", "*", "||", "=", "<")
      for b in ("b", "'[3,2,1]'", "n")),
    *(f"a {sign} '[1,2]'" for sign in ("<->", "<=>", "<#>", "<+>", "+", "||")),
    *(f"{name}(a, b)" for name in ("l2_distance", "cosine_distance", "inner_product", "l1_distance")),
    *(f"{name}({v})" for name in ("vector_dims", "vector_norm", "l2_normalize", "avg", "sum")
      for v in ("a", "n", "a - a")),
    *(f"subvector(a, {range_})" for range_ in ("1, 2", "3, 9", "-1, 3", "1, 0", "4, 1", "2, 2147483647")),
    *(f"{array}::vector" for array in ("ARRAY[1,2]", "ARRAY[1.5,2]", "'{1,2}'::real[]", "'{1,NULL}'::real[]",
                                       "'{NaN}'::real[]", "'{}'::real[]", "ARRAY[[1]]", "'[1]'::text")),
    "'{1,2}'::real[]::vector(3)", "a::vector::vector(2)", "a::real[]", "a::text", "('[1,2]'::vector <=> '[0,0]')::text",
    "'[3e38]'::vector + '[3e38]'", "'[1e-37]'::vector * '[1e-37]'", "'[3e38]'::vector <-> '[-3e38]'",
    "a <-> b < 9", "1 - (a <=> b)", "ARRAY[a, b]", "array_agg(a)", """'{"[1,2]",NULL}'::vector(2)[]""",
    "to_json(a)::text", "ROW(a, 1)::text", "pg_typeof(a)::text", "coalesce(n, a)", "unnest(a)",
    "'x' || a::text", "cardinality(ARRAY[a, b])",
    "format_type('vector'::regtype, 3)", "'[1]'::public.vector", "a OPERATOR(public.<->) b",
    "a OPERATOR(public.<#>) b",
]


@pytest.fixture(scope="module")
def node():
    with Node() as started:
        yield started


@pytest.fixture
def sql(node):
    with connect(node) as connection:
        yield connection


def outcome(connection, statement, *values):
    """Returns the rows, or the SQLSTATE."""
    try:
        cursor = connection.execute(statement, values or None)
        return cursor.fetchall() if cursor.description else None
    except psycopg.Error as error:
        return error.sqlstate


@pytest.mark.parametrize("table, key", [("logged", ""), ("keyed", "PRIMARY KEY")])
def test_a_column_accepts_only_finite_vectors_of_its_dimensions(sql, table, key):
    sql.execute(f"CREATE TABLE {table} (id int {key}, v vector(3))")
    sql.execute(f"INSERT INTO {table} VALUES (1, '[1,2,3]'), (3, NULL)")
    sql.execute(f"INSERT INTO {table} VALUES (2, ARRAY[0.1, 0, 4])")
    for bad in ("'[1,2]'", "'[1,2]'::vector", "'{1,2}'::real[]", "'[1,2,NaN]'", "('[1,2,3]'::vector(3))[1:2]"):
        assert outcome(sql, f"INSERT INTO {table} VALUES (4, {bad})") == "22000", bad
    assert outcome(sql, f"INSERT INTO {table} VALUES (4, %s)", "[1,2]") == "22000"
    nearest = f"SELECT id, v, v <+> %s AS distance FROM {table} ORDER BY distance"
    rows = outcome(sql, nearest, "[0.1,0,3]")
    assert rows == [(2, "[0.1,0,4]", 1), (1, "[1,2,3]", pytest.approx(2.9)), (3, None, None)]
    assert outcome(sql, nearest, "[1]") == "22000"


def test_a_produced_record_with_an_invalid_vector_is_null_and_has_an_error(node, sql):
    sql.execute("CREATE STREAM produced (v vector(2))")
    sql.execute("INSERT INTO produced VALUES ('[0.1,2]')")
    producer = Producer({"bootstrap.servers": node.bootstrap})
    invalid = [[1], [1, None], [1, 1e39], [[1, 2]], ["1", "2"], 7]
    for value in [[3, 4.5], *invalid]:
        producer.produce("produced", json.dumps({"v": value}))
    assert producer.flush(PATIENCE_S) == 0
    rows = outcome(sql, "SELECT v, _error IS NOT NULL FROM produced ORDER BY v")
    assert rows == [("[0.1,2]", False), ("[3,4.5]", False)] + [(None, True)] * len(invalid)
    assert outcome(sql, "SELECT _value FROM produced WHERE v = '[0.1,2]'") == [('{"v":[0.1,2]}',)]


def test_ef_search_is_validated_and_transactional(sql):
    assert outcome(sql, "SET hnsw.ef_search = 1001") == "22023"
    with sql.transaction():
        sql.execute("SET LOCAL hnsw.ef_search = 100")
        assert outcome(sql, "SHOW hnsw.ef_search") == [("100",)]
    assert outcome(sql, "SHOW hnsw.ef_search") == [("40",)]


@pytest.mark.full
def test_results_and_errors_equal_those_of_pgvector(sql, postgres_path):
    server = PostgreSql(postgres_path, programs=WITH_PGVECTOR)
    try:
        with server.connect() as reference:
            for each in (sql, reference):
                each.execute("CREATE EXTENSION vector")
                each.execute("CREATE TABLE operands (a vector(3), b vector, n vector(3))")
                each.execute("INSERT INTO operands VALUES ('[1,2,3]', '[4,-5.5,6]', NULL)")
            ours, theirs = (
                {text: outcome(each, f"SELECT {text} FROM operands") for text in EXPRESSIONS}
                for each in (sql, reference)
            )
            assert ours == theirs
    finally:
        server.close()


@pytest.mark.full
def test_vectors_pass_through_other_tables_views_and_files(node, sql, tmp_path):
    sql.execute("CREATE TABLE source (id int PRIMARY KEY, v vector(2), several vector(2)[])")
    sql.execute("INSERT INTO source SELECT n, ARRAY[n, 1], ARRAY['[1,2]'::vector] FROM generate_series(1, 3) g(n)")
    sql.execute("CREATE MATERIALIZED VIEW centre AS "
                "SELECT id % 2 AS odd, avg(v) AS mean, sum(v) AS total FROM source GROUP BY 1")
    sql.execute("UPDATE source SET v = v + '[2,2]' WHERE id = 3")
    eventually(lambda: outcome(sql, "SELECT mean, total FROM centre ORDER BY odd"), "the view has the update",
               equals=[("[2,1]", "[2,1]"), ("[3,2]", "[6,4]")])
    expected = [(n, v, '{"[1,2]"}') for n, v in enumerate(["[1,1]", "[2,1]", "[5,3]"], 1)]
    for kind, name in (("TABLE", "copied"), ("TEMP TABLE", "passing"), ("VIEW", "viewed")):
        sql.execute(f"CREATE {kind} {name} AS SELECT * FROM source")
        assert outcome(sql, f"SELECT * FROM {name} ORDER BY id") == expected
    for name in ("copied", "passing"):
        assert outcome(sql, f"INSERT INTO {name} (v) VALUES ('[1]'::vector)") == "22000"
    file = tmp_path / "source.parquet"
    dlog(node, "sql", "-c", f"COPY source TO '{file}'")
    assert sorted(pyarrow.parquet.read_table(file)["v"].to_pylist()) == [[1, 1], [2, 1], [5, 3]]
    dlog(node, "sql", "-c", f"COPY copied FROM '{file}'")
    assert outcome(sql, "SELECT * FROM copied ORDER BY id") == sorted(expected * 2)


@pytest.mark.full
def test_column_files_hold_vectors(tmp_path):
    with Node(tmp_path, {"sql-columns-cpu-percent": "100"}) as node, connect(node) as sql:
        sql.execute("CREATE TABLE filed (n int, v vector(2))")
        sql.execute("INSERT INTO filed SELECT n, ARRAY[n, 1] FROM generate_series(1, 130000) g(n)")
        dlog(node, "topic", "alter", "filed", "--config", "columns=always")
        eventually(lambda: node.metric("dlog_sql_column_files"), "a file is built")
        nearest = "SELECT n, v FROM filed ORDER BY v <-> '[7.2,0]' LIMIT 2"
        assert outcome(sql, nearest) == [(7, "[7,1]"), (8, "[8,1]")]
        assert outcome(sql, "SELECT n FROM filed WHERE v = '[9,1]'") == [(9,)]
        eventually(lambda: "Records: 0" in str(outcome(sql, "EXPLAIN ANALYZE " + nearest)), "only files are read")


@pytest.mark.full
def test_a_dump_creates_the_extension_only_if_a_column_needs_it():
    with Node() as node, connect(node) as sql:
        url = f"postgresql://ann@127.0.0.1:{node.postgres_port}/dlog"
        assert "vector" not in subprocess.check_output(["pg_dump", url], text=True)
        sql.execute("CREATE TABLE dumped (v vector(2) DEFAULT '[0,0]'); INSERT INTO dumped VALUES ('[1,2]')")
        dump = subprocess.check_output(["pg_dump", "--no-owner", url], text=True)
        assert "CREATE EXTENSION IF NOT EXISTS vector" in dump and "v public.vector(2)" in dump
        sql.execute("DROP TABLE dumped")
        subprocess.run(["psql", "-X", "-v", "ON_ERROR_STOP=1", url], input=dump, text=True, check=True)
        assert outcome(sql, "SELECT v FROM dumped") == [("[1,2]",)]


@pytest.mark.full
def test_psycopg_sends_and_copies_vectors_in_both_formats(sql):
    from pgvector import Vector
    from pgvector.psycopg import register_vector

    register_vector(sql)
    sql.execute("CREATE TABLE by_psycopg (id int PRIMARY KEY, v vector(384))")
    vectors = numpy.random.default_rng(1).normal(size=(3000, 384)).astype("float32")
    for first, options in ((0, "(FORMAT BINARY)"), (1500, "")):
        with sql.cursor().copy(f"COPY by_psycopg FROM STDIN {options}") as copy:
            copy.set_types(["int4", "vector"])
            for n in range(first, first + 1500):
                copy.write_row([n, vectors[n]])
    nearest = numpy.argsort(numpy.linalg.norm(vectors - vectors[7], axis=1))[:5]
    for mark, binary in (("%t", False), ("%b", True)):
        rows = sql.execute(f"SELECT * FROM by_psycopg ORDER BY v <-> {mark} LIMIT 5", [vectors[7]], binary=binary)
        assert rows.fetchall() == [(n, Vector(vectors[n])) for n in nearest]
        both = [Vector([1, 2]), Vector([3, 4])]
        assert sql.execute(f"SELECT {mark}::vector[]", [both], binary=binary).fetchone() == (both,)
        assert outcome(sql, f"SELECT {mark}::vector", numpy.array([numpy.nan])) == "22000"


@pytest.mark.full
def test_asyncpg_infers_that_parameters_are_vectors(node):
    import asyncpg
    from pgvector import Vector
    from pgvector.asyncpg import register_vector

    async def run():
        sql = await asyncpg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", database="dlog")
        await register_vector(sql)
        await sql.execute("CREATE TABLE by_asyncpg (id int PRIMARY KEY, v vector(2))")
        await sql.executemany("INSERT INTO by_asyncpg VALUES ($1, $2)", [(1, [1, 0]), (2, [9, 9])])
        await sql.execute("UPDATE by_asyncpg SET v = $1::vector WHERE id = 2", [0, 1])
        await sql.copy_records_to_table("by_asyncpg", records=[(3, [-1, 0])])
        nearest = "SELECT v + $2, 1 - (v <=> $1) FROM by_asyncpg ORDER BY v <=> $1 LIMIT $3"
        rows = await sql.fetch(nearest, [2, 0], [1, 1], 2)
        assert [tuple(row) for row in rows] == [(Vector([2, 1]), 1), (Vector([1, 2]), 0)]
        await sql.close()

    asyncio.run(run())


@pytest.mark.full
def test_sqlalchemy_creates_searches_and_reflects_a_table(node):
    from pgvector.sqlalchemy import VECTOR, avg

    class Base(orm.DeclarativeBase):
        pass

    class Item(Base):
        __tablename__ = "by_sqlalchemy"
        id = orm.mapped_column(sqlalchemy.Integer, primary_key=True)
        embedding = orm.mapped_column(VECTOR(3))

    sqlalchemy.Index("by_sqlalchemy_l2", Item.embedding, postgresql_using="hnsw", postgresql_with={"m": 16},
                     postgresql_ops={"embedding": "vector_l2_ops"})
    engine = sqlalchemy.create_engine(f"postgresql+psycopg://ann@127.0.0.1:{node.postgres_port}/dlog")
    Base.metadata.create_all(engine)
    with orm.Session(engine) as session:
        session.add_all(Item(embedding=v) for v in ([1, 1, 1], [2, 2, 3], numpy.array([0, 3, 2])))
        session.commit()
        orders = {"l2_distance": [1, 2, 3], "cosine_distance": [1, 2, 3], "max_inner_product": [2, 3, 1],
                  "l1_distance": [1, 2, 3]}
        for name, ids in orders.items():
            distance = getattr(Item.embedding, name)([1, 1, 1])
            assert session.scalars(sqlalchemy.select(Item.id).order_by(distance, Item.id).limit(3)).all() == ids, name
        assert list(session.get(Item, 2).embedding) == [2, 2, 3]
        assert list(session.scalar(sqlalchemy.select(avg(Item.embedding)))) == [1, 2, 2]
    assert sqlalchemy.inspect(engine).get_columns("by_sqlalchemy")[1]["type"].dim == 3
    engine.dispose()
