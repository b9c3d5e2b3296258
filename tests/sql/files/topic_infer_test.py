"""`dlog topic infer`, and schemas that are declared over existing records."""

import subprocess

import pytest
from dlog_command import dlog
from node import BINARY, Node
from waiting import PATIENCE_S


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        yield running


def rows(node, query: str) -> list[str]:
    return dlog(node, "sql", "--format", "csv", "-c", query).splitlines()


def test_inference_keeps_declared_renamed_and_dropped_columns(node):
    dlog(node, "sql", "-c", "CREATE STREAM sales (cost DECIMAL(9,2), old INT)")
    dlog(node, "sql", "-c", "ALTER TABLE sales RENAME cost TO price; ALTER TABLE sales DROP old")
    dlog(node, "produce", "sales", text='{"cost":3,"old":1,"price":"high","Note":1,"note":2,"_key":"k"}\n')
    dlog(node, "topic", "infer", "sales", "--apply")
    assert rows(node, "SELECT * FROM sales") == ["price,price_1,Note,_key_1", "3.00,high,1,k"]


def test_every_inferred_column_reads_its_member(node):
    dlog(node, "produce", "odd", text=r'{"":1,"column0":2,"_key":"_key_1","\u0061_1":3}')
    command = [BINARY, "topic", "infer", "odd", "--apply", "-b", node.bootstrap]
    ran = subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE_S)
    assert "the field with an empty name gets no column" in ran.stderr
    assert rows(node, "SELECT * FROM odd") == ["column0,_key_1,a_1", "2,_key_1,3"]


def test_inference_finds_nested_numbers_and_times_and_warns_of_other_records(node):
    values = ['{"at":"2026-03-01T10:00:00Z","r":{"level":4.4}}', '{"r":{"level":10},"day":"01/02/2026"}', "[1],"]
    dlog(node, "produce", "gauges", text="\n".join(values))
    command = [BINARY, "topic", "infer", "gauges", "--apply", "-b", node.bootstrap]
    ran = subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE_S)
    assert "not a JSON object in 1 of 3" in ran.stderr and "_error" not in ran.stderr
    query = 'SELECT count(*) FILTER (r.level > 4), max(r.level)::INT, max(hour("at")), max(day) FROM gauges'
    assert rows(node, query)[1] == "2,10,10,01/02/2026"


def test_inference_rejects_a_table_with_a_primary_key(node):
    dlog(node, "sql", "-c", "CREATE TABLE stock (id INT PRIMARY KEY)")
    assert "has a primary key" in dlog(node, "topic", "infer", "stock", code=1)
