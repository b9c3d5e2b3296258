"""Corrupt and crafted imports must fail with an error: no crash, no lost row and no changed value."""

import decimal
import functools
import io
import json
import struct
import urllib.error
import urllib.request

import psycopg
import pyarrow
import pyarrow.ipc
import pyarrow.parquet
import pytest
from node import Node
from waiting import PATIENCE_S


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(tmp_path_factory.mktemp("hostile")) as started:
        yield started


@pytest.fixture(scope="module")
def session(node):
    """The tests share it, so they also fail if the engine has exited."""
    with psycopg.connect(host="127.0.0.1", port=node.postgres_port, user="ann", autocommit=True) as connection:
        yield connection


def outcome(session, file: bytes, options: str = "") -> str:
    """Returns the number of rows, or the error message. The table is rolled back."""
    try:
        with session.transaction(force_rollback=True), session.cursor() as cursor:
            with cursor.copy(f"COPY t FROM STDIN (FORMAT auto, CREATE{options})") as copy:
                copy.write(file)
            return str(cursor.rowcount)
    except psycopg.Error as error:
        assert error.sqlstate[:2] not in ("XX", "57", "53"), error
        return error.diag.message_primary


def arrow(column, new_writer=pyarrow.ipc.new_stream) -> bytes:
    table, file = pyarrow.table({"a": column}), io.BytesIO()
    with new_writer(file, table.schema) as writer:
        writer.write_table(table)
    return file.getvalue()


def parquet(column, **options) -> bytes:
    file = io.BytesIO()
    pyarrow.parquet.write_table(pyarrow.table({"a": column}), file, store_schema=False, **options)
    return file.getvalue()


def stored(kind: pyarrow.DataType, number: int) -> pyarrow.Array:
    data = number.to_bytes(kind.byte_width, "little", signed=True)
    return pyarrow.Array.from_buffers(kind, 1, [None, pyarrow.py_buffer(data)])


def nested(column: pyarrow.Array) -> pyarrow.Array:
    return pyarrow.ListArray.from_arrays([0, 1], pyarrow.StructArray.from_arrays([[1], column], ["n", "x"]))


@pytest.mark.parametrize("write", [arrow, parquet])
def test_a_value_outside_the_range_of_its_type_is_an_error(session, write):
    for column in (stored(pyarrow.time64("us"), -5), stored(pyarrow.time64("ns"), -7000),
                   stored(pyarrow.decimal128(4, 1), 30000), stored(pyarrow.date32(), -(2**31))):
        assert "outside the range" in outcome(session, write(column))
        assert "outside the range" in outcome(session, write(nested(column)))


def test_nanoseconds_and_digits_are_not_dropped_silently(session):
    zoned = pyarrow.timestamp("ns", "UTC")
    int96 = functools.partial(parquet, use_deprecated_int96_timestamps=True)
    for write, kind in ((arrow, zoned), (parquet, zoned), (arrow, pyarrow.duration("ns")), (int96, zoned)):
        for shape in (lambda column: column, nested):
            assert outcome(session, write(shape(stored(kind, 1000)))) == "1"
            assert "has nanoseconds" in outcome(session, write(shape(stored(kind, 1001))))
    assert outcome(session, parquet(stored(zoned, 1001)), ", TYPES ('a', 'TIMESTAMPTZ')") == "1"
    assert outcome(session, parquet(stored(pyarrow.timestamp("ns"), 1001))) == "1"
    assert "38 digits" in outcome(session, parquet(pyarrow.array([decimal.Decimal(10**39)])))


def test_an_arrow_type_that_sql_lacks_is_named(session):
    union = pyarrow.UnionArray.from_sparse(pyarrow.array([0], pyarrow.int8()), [pyarrow.array([1])])
    tensor = pyarrow.fixed_shape_tensor(pyarrow.int8(), [1])
    tensors = pyarrow.ExtensionArray.from_storage(tensor, pyarrow.array([[1]], tensor.storage_type))
    for column, message in (
        (union, "has a union"),
        (tensors, "has the extension type arrow.fixed_shape_tensor"),
        (stored(pyarrow.decimal128(5, -2), 1), "a decimal with a negative scale"),
        (pyarrow.array([{}], pyarrow.struct([])), "a struct without members"),
        (stored(pyarrow.duration("s"), 2**62), "outside the range of its SQL type"),
    ):
        assert message in outcome(session, arrow(column))
        assert message in outcome(session, arrow(nested(column)))
    assert outcome(session, arrow(tensors), ", TYPES ('a', 'INT[]')") == "1"


def test_the_framing_of_arrow_is_checked(session):
    stream, file = arrow(range(77)), arrow(range(77), pyarrow.ipc.new_file)
    assert "continues after the end" in outcome(session, stream + stream)
    assert "continues after the end" in outcome(session, file + file)
    assert outcome(session, file[:8] + bytes(56) + file[8:]) == "77"  # the alignment of arrow-rs
    # The size of so many BIGINTs overflows to the size of 77.
    assert "corrupt" in outcome(session, stream.replace(struct.pack("<q", 77), struct.pack("<q", 2**58 + 77), 2))
    assert "corrupt" in outcome(session, stream.replace(struct.pack("<qq", 0, 616), struct.pack("<qq", 8, 2**63 - 1)))


def test_schemas_are_bounded(session):
    wide = pyarrow.StructArray.from_arrays([[1]] * 1601, [f"m{n}" for n in range(1601)])
    deep = pyarrow.array([1])
    for _ in range(41):
        deep = pyarrow.StructArray.from_arrays([deep], ["m"])
    for write in (arrow, parquet):
        assert "more than 1600" in outcome(session, write(wide))
        assert "40 levels" in outcome(session, write(deep))
    twins = arrow(pyarrow.StructArray.from_arrays([[1], [2]], ["m", "M"]))
    assert "same name" in outcome(session, twins, ", TYPES ('a', 'STRUCT(m INT)')")
    assert "more than 1600" in outcome(session, b"," * 100_000 + b"\n1\n")


def test_names_and_types_are_not_sql(session):
    assert outcome(session, json.dumps({'a" INT); DROP TABLE t; --': {'b") , "\'\\': 1}}).encode()) == "1"
    assert "pairs of a column and a type" in outcome(session, b"a\n1\n", ", TYPES ('a', 'INT) --')")


def test_http_does_not_guess_what_a_request_means(node):
    for query, headers in (("topic=t&dry_run", {}), ("topic=t&topic=u", {}),
                           ("topic=t", {"Content-Type": "multipart/form-data; boundary=x"})):
        request = urllib.request.Request(f"http://127.0.0.1:{node.http_port}/v1/import?{query}", b"n\n1\n", headers)
        with pytest.raises(urllib.error.HTTPError, match="400"):
            urllib.request.urlopen(request, timeout=PATIENCE_S)
