"""Generated frames, documents and parameters come back as they were written, and results compute correctly."""

import math
import operator
import re
import uuid
from datetime import UTC, timedelta
from decimal import Decimal
from fractions import Fraction

import dlog
import numpy as np
import pandas as pd
import polars as pl
import pyarrow as pa
import pytest
from generated import documents, generated
from hypothesis import strategies as st
from hypothesis.extra import numpy as numpy_st
from polars.testing import assert_frame_equal, parametric

TEXT = st.text(st.characters(codec="utf-8", exclude_characters="\0"), max_size=20)
ANY_TEXT = st.text(max_size=20)
FINITE = {"allow_nan": False, "allow_infinity": False}
INTEGER_TYPES = [f"{sign}int{bits}" for sign in ("", "u") for bits in (8, 16, 32, 64)]
NANOSECONDS_MIN = pd.Timestamp("1677-09-22").value  # The node rejects the first, partial day.
ROWS = 3


def new_name():
    return f"t{uuid.uuid4().hex}"


def integers(kind):
    return st.integers(int(np.iinfo(kind).min), int(np.iinfo(kind).max))


def decimals(precision, scale):
    return st.integers(1 - 10**precision, 10**precision - 1).map(lambda digits: Decimal(f"{digits}e-{scale}"))


def comparable(value):
    """Tells apart what == confuses, such as True and 1, and makes NaN equal to itself."""
    if isinstance(value, dict):
        return {key: comparable(each) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return list(map(comparable, value))
    if isinstance(value, float) and math.isnan(value):
        return "NaN", None
    return type(value).__name__, value


# Frames. A column is an Arrow type, the type that is read back, and a strategy for its values.


def same(kind, values):
    return kind, kind, values


def temporal_columns():
    for unit, per_second in {"s": 1, "ms": 10**3, "us": 10**6, "ns": 10**9}.items():
        step = 1000 if unit == "ns" else 1  # Only a timestamp without a time zone holds nanoseconds.
        low, high = max(-62_135_510_400 * per_second, NANOSECONDS_MIN), min(253_402_214_400 * per_second, 2**63 - 2)
        ticks = st.integers(-(-low // step), high // step).map(step.__mul__)
        yield same(pa.timestamp(unit), st.integers(low, high))
        yield pa.timestamp(unit, "Asia/Tokyo"), pa.timestamp("us", "UTC"), ticks
        longest = (2**63 - 1) * per_second // 10**9 // step
        yield pa.duration(unit), pa.duration("us"), st.integers(-longest, longest).map(step.__mul__)
        time = pa.time32(unit) if per_second < 10**6 else pa.time64(unit)
        yield time, pa.time64("us"), st.integers(0, 86_400 * per_second // step - 1).map(step.__mul__)


SCALAR_COLUMNS = [
    *(same(pa.type_for_alias(kind), integers(kind)) for kind in INTEGER_TYPES),
    *(same(pa.decimal128(*each), decimals(*each)) for each in [(4, 4), (9, 2), (18, 0), (38, 0), (38, 18), (38, 38)]),
    *((kind(9, 2), pa.decimal128(9, 2), decimals(9, 2)) for kind in (pa.decimal32, pa.decimal64, pa.decimal256)),
    *((kind, pa.string(), ANY_TEXT) for kind in (pa.string(), pa.large_string(), pa.string_view())),
    *((kind, pa.binary(), st.binary(max_size=20)) for kind in (pa.binary(), pa.large_binary(), pa.binary_view())),
    *((kind, pa.date32(), st.dates()) for kind in (pa.date32(), pa.date64())),
    *temporal_columns(),
    same(pa.bool_(), st.booleans()),
    same(pa.float32(), st.floats(width=32)),
    same(pa.float64(), st.floats()),
    (pa.float16(), pa.float32(), st.floats(width=16)),
    (pa.binary(3), pa.binary(), st.binary(min_size=3, max_size=3)),
    (pa.dictionary(pa.int8(), pa.string()), pa.string(), TEXT),
    (pa.null(), pa.string(), st.none()),
]


def list_column(item, kind=pa.list_):
    return kind(item[0]), pa.list_(item[1]), st.lists(st.none() | item[2], max_size=3)


def array_column(item):
    return pa.list_(item[0], 2), pa.list_(item[1], 2), st.lists(st.none() | item[2], min_size=2, max_size=2)


def struct_column(members):
    written, read, values = ({name: member[part] for name, member in members.items()} for part in range(3))
    return pa.struct(written), pa.struct(read), st.fixed_dictionaries({n: st.none() | v for n, v in values.items()})


def map_column(item):
    values = st.dictionaries(TEXT, st.none() | item[2], max_size=2).map(lambda entries: list(entries.items()))
    return pa.map_(pa.string(), item[0]), pa.map_(pa.string(), item[1]), values


COLUMNS = st.recursive(
    st.sampled_from(SCALAR_COLUMNS),
    lambda inner: (
        st.builds(list_column, inner, st.sampled_from([pa.list_, pa.large_list]))
        | inner.map(array_column)
        | inner.map(map_column)
        | st.dictionaries(st.sampled_from(["a", "B", "c d", "ü'"]), inner, min_size=1, max_size=2).map(struct_column)
    ),
    max_leaves=3,
)


@st.composite
def tables(draw, columns=st.lists(COLUMNS, min_size=1, max_size=6)):
    """Returns a table, and the table that is expected back."""
    written, read = {"id": pa.array(range(ROWS))}, {"id": pa.array(range(ROWS))}
    for index, (kind, read_kind, values) in enumerate(draw(columns)):
        # The slice gives the array an offset.
        array = pa.array([None, *draw(st.lists(st.none() | values, min_size=ROWS, max_size=ROWS))], kind)[1:]
        written[f"C {index}"], read[f"C {index}"] = array, array.cast(read_kind)
    return pa.table(written), pa.table(read)


def assert_same_rows(found, expected):
    expected = expected.to_pylist(maps_as_pydicts="strict")
    for row, expected_row in zip(found, expected, strict=True):
        assert list(row) == list(expected_row)
        for name, value in row.items():
            assert comparable(value) == comparable(expected_row[name]), name


def round_trip(client, frame, key):
    """Returns the table's name, and its rows."""
    name = new_name()
    assert client.write(name, frame, key=key) == ROWS
    return name, client.query_sql(f"SELECT * FROM {name} ORDER BY id")


KEYS = st.sampled_from([None, "id"])
FRAMES = tables() | tables(st.just(SCALAR_COLUMNS))


@generated(8, pair=FRAMES, key=KEYS)
def test_an_arrow_table_round_trips(client, pair, key):
    table, expected = pair
    _, result = round_trip(client, table, key)
    assert_same_rows(result.rows(), expected)
    # In pandas, NaN is the missing value of floats.
    without_nan = [pa.array(c.to_pandas()) if pa.types.is_floating(c.type) else c for c in expected.columns]
    in_pandas = pa.table(result.to_pandas()).to_pylist(maps_as_pydicts="strict")
    assert_same_rows(in_pandas, pa.table(without_nan, expected.column_names))
    assert_same_rows(round_trip(client, result, key)[1].rows(), expected)


def test_empty_lists_without_offsets_round_trip(client, name):
    client.write(name, client.query_sql("SELECT []::INT[][][] AS v FROM range(2)"))
    assert client.query_sql(f"SELECT v FROM {name}").to_polars().rows() == [([],), ([],)]


@generated(8, pair=FRAMES, key=KEYS)
def test_a_polars_frame_round_trips(client, pair, key):
    frame = pl.DataFrame(pair[1])
    name, result = round_trip(client, frame, key)
    for found in result.to_polars(), client.scan(name).sort("id").collect():
        # An array of text or times becomes a list.
        arrays = {name: kind for name, kind in frame.schema.items() if "Array" in str(kind)}
        assert_frame_equal(found.cast(arrays), frame, check_exact=True)


@generated(25, column=parametric.series(name="v", min_size=ROWS, max_size=ROWS))
def test_each_polars_dtype_round_trips_or_is_rejected(client, column):
    frame = pl.DataFrame({"id": range(ROWS), "v": column})
    try:
        _, result = round_trip(client, frame, "id")
    except (dlog.UsageError, dlog.RequestError) as error:
        assert re.search(r"Int128|Duration|'ns'|Time\b|Object|Extension|Struct\(\{\}\)", str(column.dtype)), error
    else:
        assert_frame_equal(result.to_polars().cast(frame.schema), frame, check_exact=True)


@st.composite
def pandas_frames(draw):
    columns = {"id": pd.Series(range(ROWS))}
    objects = [TEXT, st.binary(), st.dates(), st.times(), st.booleans(), decimals(20, 4), st.uuids()]
    objects += [st.datetimes(timezones=st.just(UTC)), st.lists(integers("int64"), min_size=1)]
    whole_microseconds = st.integers(-(10**15), 10**15).map(lambda count: timedelta(microseconds=count))
    for kind, values in [
        *((kind, integers(kind)) for kind in INTEGER_TYPES),
        *((kind.title().replace("Ui", "UI"), st.none() | integers(kind)) for kind in INTEGER_TYPES),
        *((f"float{bits}", st.floats(width=bits)) for bits in (16, 32, 64)),
        *((kind, st.none() | ANY_TEXT) for kind in ("str", "string[python]")),
        *((object, st.none() | values) for values in objects),
        *((f"timedelta64[{unit}]", st.none() | whole_microseconds) for unit in ("us", "ns")),
        ("category", st.none() | TEXT),
        ("bool", st.booleans()),
        ("boolean", st.none() | st.booleans()),
        ("Float64", st.none() | st.floats(allow_nan=False)),
        ("datetime64[ns]", st.none() | st.integers(NANOSECONDS_MIN, 2**63 - 2).map(pd.Timestamp)),
        ("datetime64[us]", st.none() | st.datetimes()),
        ("datetime64[us, UTC]", st.none() | st.datetimes(timezones=st.just(UTC))),
    ]:
        columns[f"{kind} {len(columns)}"] = pd.Series(draw(st.lists(values, min_size=ROWS, max_size=ROWS)), dtype=kind)
    return pd.DataFrame(columns)


@generated(5, frame=pandas_frames(), key=KEYS)
def test_a_pandas_frame_round_trips(client, frame, key):
    def values(column):
        return [None if missing else value for value, missing in zip(column.tolist(), column.isna(), strict=True)]

    found = round_trip(client, frame, key)[1].to_pandas()
    assert list(found) == list(frame)
    for name, column in frame.items():
        assert values(found[name]) == [str(v) if isinstance(v, uuid.UUID) else v for v in values(column)], name
        if column.dtype not in (object, "float16", "category", "string[python]", "timedelta64[ns]", "Float64"):
            plain = getattr(column.dtype, "numpy_dtype", column.dtype)
            assert found[name].dtype == (column.dtype if column.hasnans else plain), name
            found.loc[0, name] = found.loc[1, name]  # It is not a read-only view.


# Documents

# A Decimal comes back as a float if that has the same digits.
LONG_DECIMALS = decimals(30, 25).filter(lambda number: Decimal(repr(float(number))) != number)
# As in PostgreSQL, jsonb writes a large float as an integer.
DOCUMENTS = documents(st.integers() | st.floats(-1e15, 1e15) | LONG_DECIMALS, TEXT)


@pytest.fixture(scope="module")
def shelf(client):
    name = new_name()
    columns = "b JSONB, j JSON, many JSONB[], s STRUCT(at DATE, doc JSON), m MAP(TEXT, JSON)"
    client.execute(f"CREATE TABLE {name} (batch TEXT, id INT, {columns}, PRIMARY KEY (batch, id))")
    return name


def with_arrays(rows):
    """pandas has such cells after reading Parquet."""

    def cell(value):
        return np.array(value, dtype=object) if isinstance(value, list) else value

    return pd.DataFrame([{name: cell(value) for name, value in row.items()} for row in rows], dtype=object)


SOURCES = st.sampled_from([list, lambda rows: pd.DataFrame(rows, dtype=object), with_arrays])
ROOTS = st.none() | DOCUMENTS | st.lists(DOCUMENTS, max_size=2) | st.booleans() | st.integers() | st.just(0.5)


@generated(25, roots=st.lists(st.tuples(ROOTS, DOCUMENTS, st.dates()), min_size=1, max_size=4), source=SOURCES)
def test_documents_are_written_to_json_columns_as_given(client, shelf, roots, source):
    batch = new_name()
    rows = [
        {"batch": batch, "id": id, "b": root, "j": root, "many": [doc, None], "s": {"at": day, "doc": doc}}
        | {"m": {str(id): doc}}
        for id, (root, doc, day) in enumerate(roots)
    ]
    client.write(shelf, source(rows))
    query = f"SELECT b, j, many, s.at, s.doc, map_keys(m) AS keys, m[id::TEXT] AS item FROM {shelf} WHERE batch = %s"
    expected = [[root, root, [doc, None], day, doc, [str(id)], doc] for id, (root, doc, day) in enumerate(roots)]
    for read in client.query_sql, client.execute:
        found = [list(row.values()) for row in read(f"{query} ORDER BY id", [batch])]
        assert comparable(found) == comparable(expected)


@generated(10, docs=st.lists(DOCUMENTS | st.lists(DOCUMENTS, min_size=1), min_size=2, max_size=4), source=SOURCES)
def test_documents_create_a_json_column(client, docs, source):
    name, rows = new_name(), [{"id": id, "doc": doc} for id, doc in enumerate(docs)]
    client.write(name, source(rows[:1]))
    client.write(name, source(rows[1:]))
    assert comparable(client.query_sql(f"SELECT * FROM {name} ORDER BY id").rows()) == comparable(rows)


@generated(15, root=ROOTS | st.lists(st.integers(0, 9), max_size=1))
def test_a_parameter_is_stored_in_a_json_column_as_given(client, shelf, root):
    statement = f"INSERT INTO {shelf} (batch, id, b, j) VALUES (%(batch)s, 0, %(root)s, %(root)s) RETURNING b, j"
    (row,) = client.execute(statement, {"batch": new_name(), "root": root})
    assert comparable(row) == comparable({"b": root, "j": root})


@pytest.mark.parametrize("value", [{1: 2}, {"a": math.nan}, {"a": b""}, {"a": {1}}, {"a": [timedelta(1)]}], ids=str)
def test_a_document_that_would_change_is_rejected(client, shelf, value):
    for call in (
        lambda: client.write(shelf, [{"batch": "", "id": 0, "b": value}]),
        lambda: client.execute("SELECT %s", [value]),
        lambda: client.query_sql("SELECT %s", [dlog.Jsonb(value)]),
    ):
        with pytest.raises(dlog.UsageError, match="JSON"):
            call()


# Parameters

HOSTILE = st.just("ü\\'); DROP TABLE t; -- %s $1 \"\n\\x41\\")
PARAMETERS = [
    st.none() | st.booleans(),
    TEXT | HOSTILE,
    integers("int64"),
    st.floats(),
    decimals(30, 18).filter(lambda number: number % 1),
    st.binary(),
    st.dates(),
    st.times(),
    st.datetimes(timezones=st.none() | st.just(UTC)),
    st.timedeltas(),
    st.uuids(),
    DOCUMENTS,
    st.lists(DOCUMENTS, min_size=1, max_size=2),
    st.lists(integers("int64"), min_size=1).map(lambda numbers: [*numbers, None]),
    st.lists(st.floats(), min_size=1),
]


@generated(40, values=st.tuples(*PARAMETERS))
def test_a_parameter_keeps_its_value(client, values):
    query = "SELECT " + ", ".join(f"%s AS c{index}" for index in range(len(values)))
    for read in client.query_sql, client.execute:
        (row,) = read(query, values)
        assert comparable(list(row.values())) == comparable(values)


@generated(25, array=numpy_st.arrays(st.sampled_from([*INTEGER_TYPES, "f2", "f4", "f8", "?", "M8[D]"]), 3))
def test_numpy_values_are_parameters(client, array):
    kind = {"f": "DOUBLE", "b": "BOOLEAN", "M": "DATE"}.get(array.dtype.kind, "HUGEINT")
    if kind == "DATE":
        array = np.where(np.isnat(array), array, (array.view("i8") % 100_000).view("M8[D]"))
    query = f"SELECT %(all)s::{kind}[] AS a, %(one)s::{kind} AS b"
    expected = [Decimal(each) if kind == "HUGEINT" else each for each in array.tolist()]
    for read in client.query_sql, client.execute:
        (row,) = read(query, {"all": array, "one": array[0]})
        assert comparable(row) == comparable({"a": expected, "b": expected[0]})


@generated(10, vector=numpy_st.arrays("f4", 3, elements=st.floats(-1e9, 1e9, width=32)), kind=st.sampled_from("fd"))
def test_a_numpy_vector_is_stored_and_searched(client, name, vector, kind):
    client.execute(f"CREATE TABLE IF NOT EXISTS {name} (id INT PRIMARY KEY, v VECTOR(3)); DELETE FROM {name}")
    client.execute(f"INSERT INTO {name} VALUES (%s, %s)", [np.int64(1), vector.astype(kind)])
    client.write(name, [{"id": 2, "v": vector.astype(kind)}])
    query = f"SELECT v, (v <-> %s) + (v <-> %s::vector) AS distance FROM {name} WHERE id = ANY(%s)"
    for read in client.query_sql, client.execute:
        rows = read(query, [vector.astype(kind), vector.tolist(), np.array([1, 2])]).rows()
        assert [(np.float32(row["v"]).tolist(), row["distance"]) for row in rows] == [(vector.tolist(), 0)] * 2


def test_pandas_values_and_numpy_times_are_parameters_unless_they_would_change(client):
    series, moment = pd.Series([2**60 + 1, None], dtype="Int64"), pd.Timestamp(1000)
    values = [pd.NA, pd.NaT, moment, series, np.datetime64(1000, "ns"), np.timedelta64(1, "s"), []]
    (row,) = client.query_sql("SELECT %s a, %s b, %s c, %s d, %s e, %s f, 1 = ANY(%s) g", values)
    assert list(row.values()) == [None, None, moment, [2**60 + 1, None], moment, timedelta(seconds=1), False]
    for value in pd.Timestamp(1), pd.Timedelta(1), np.array([1], "m8[ns]"), np.datetime64("20000-01-01"):
        with pytest.raises(dlog.UsageError, match="pass it as text"):
            client.execute("SELECT %s", [value])


def test_execute_and_query_sql_give_the_same_dataframe(client):
    columns = f"'{uuid.uuid4()}'::UUID u, DATE '2026-01-01' d, 0.5::REAL r, INTERVAL '1 day' i, to_timestamp(1) t"
    for query in f"SELECT {columns}", f"SELECT {columns} WHERE false":
        assert_frame_equal(client.execute(query).to_polars(), client.query_sql(query).to_polars())


# Arithmetic

EXPRESSIONS = [
    "sum(n)", "avg(n)", "sum(n) / 7", "round(avg(n), 2)", "stddev_pop(n)", "max(n) * 1.5", "count(*)", "sum(n::INT)",
    "sum(price)", "avg(price)", "sum(price * n)", "sum(price::NUMERIC)", "extract(epoch FROM max(span))",
]  # fmt: skip
OPERATIONS = [
    lambda x, total: x + 1,
    lambda x, total: x * 2,
    lambda x, total: x * 0.5,
    lambda x, total: x * x,
    lambda x, total: x / 3,
    lambda x, total: x // 1 % 2,
    lambda x, total: x / total,
    lambda x, total: total - x,
]
SALES = st.lists(st.tuples(st.integers(1, 10**6), st.integers(1, 10**3), st.integers(1, 10**9)), min_size=2, max_size=6)


@generated(6, sales=SALES)
def test_results_compute_as_exact_numbers_do(client, sales):
    rows = ", ".join(f"({index % 2}, {cents}, {n}, {span})" for index, (cents, n, span) in enumerate(sales))
    columns = ", ".join(f"{each} AS c{index}" for index, each in enumerate(EXPRESSIONS))
    query = f"""SELECT {columns}, max(span) AS span, [sum(n)] AS sums FROM (
        SELECT shop, (cents / 100.0)::DECIMAL(9,2) AS price, n::BIGINT AS n, to_microseconds(span) AS span
        FROM (VALUES {rows}) AS v(shop, cents, n, span)) GROUP BY shop ORDER BY shop"""
    exact = client.execute(query).rows()
    for result in client.query_sql(query), client.execute(query):
        for frame in result.to_pandas(), result.to_polars():
            for index, expression in enumerate(EXPRESSIONS):
                column, numbers = frame[f"c{index}"], [Fraction(row[f"c{index}"]) for row in exact]
                assert list(column) == list(map(float, numbers)), expression
                for operation in OPERATIONS if any(numbers) else ():
                    expected = [float(operation(each, sum(numbers))) for each in numbers]
                    found = list(map(float, operation(column, column.sum())))
                    assert found == pytest.approx(expected, rel=1e-12, abs=1e-12 * sum(numbers)), expression
            assert list(frame["span"] * 2) == [row["span"] * 2 for row in exact]
            assert comparable(list(map(list, frame["sums"]))) == comparable([[int(row["c0"])] for row in exact])


@generated(20, scale=st.integers(1, 37), data=st.data())
def test_a_decimal_becomes_the_nearest_float(client, scale, data):
    numbers = data.draw(st.lists(decimals(data.draw(st.integers(1, 38)), scale), min_size=1, max_size=20))
    result = client.query_sql(f"SELECT unnest(%s::DECIMAL(38,{scale})[]) AS n", [[f"{n:f}" for n in numbers]])
    assert result.to_polars(decimals="float")["n"].to_list() == list(map(float, numbers))
    assert result.to_pandas(decimals="exact")["n"].to_list() == numbers


def test_a_declared_decimal_stays_exact_and_computes_in_pandas(client, name):
    client.execute(f"CREATE TABLE {name} (n NUMERIC, big HUGEINT); INSERT INTO {name} VALUES (1.000000000000000001, 7)")
    column = client.query_sql(f"SELECT n FROM {name}").to_pandas()["n"]
    for operation in operator.add, operator.mul, operator.truediv:
        assert operation(column, 2)[0] == operation(Decimal("1.000000000000000001"), 2)
    assert client.scan(name).collect().schema == {"n": pl.Decimal(38, 18), "big": pl.Int64}
    assert client.scan(name, decimals="float").filter(pl.col("n") == 1).collect().rows() == [(1.0, 7.0)]


def test_a_value_that_a_dataframe_cannot_hold_is_an_error(client):
    for query, message in {
        "SELECT sum(n) FROM (VALUES (9223372036854775807), (1)) AS t(n)": "64 bits.*decimals=",
        "SELECT [INTERVAL '1 month']": "months",
    }.items():
        result = client.query_sql(query)
        for convert in result.to_pandas, result.to_polars:
            with pytest.raises(dlog.UsageError, match=message):
                convert()


# Errors

WORDS = ["SELECT", "1", "nope", "FROM", "+", ",", "(", ")", "'ü'", "::INT", "\n", "-- c\n", "range(1)", "TO STDOUT"]


@generated(60, words=st.lists(st.sampled_from(WORDS), min_size=1, max_size=5))
def test_an_error_quotes_the_query_as_it_was_written(client, words):
    def outcome(read):
        try:
            return len(read(" ".join(["SELECT", *words])).to_arrow())
        except dlog.RequestError as error:
            return str(error), error.code

    assert outcome(client.query_sql) == outcome(client.execute)
