"""`dlog topic infer` on tables that SQL has defined."""

import pytest
from dlog_command import dlog
from node import Node


@pytest.fixture(scope="module")
def node():
    with Node() as running:
        yield running


def test_inference_does_not_undo_a_rename(node):
    dlog(node, "sql", "-c", "CREATE TABLE sales (cost INT); INSERT INTO sales VALUES (3)")
    assert dlog(node, "topic", "infer", "sales", "--apply") == "cost BIGINT\n"
    dlog(node, "sql", "-c", "ALTER TABLE sales RENAME cost TO price")
    assert "would undo the renames" in dlog(node, "topic", "infer", "sales", "--apply", code=1)
    assert dlog(node, "sql", "-c", "SELECT * FROM sales", "--format", "csv").split() == ["price", "3"]


def test_inference_rejects_a_table_with_a_primary_key(node):
    dlog(node, "sql", "-c", "CREATE TABLE stock (id INT PRIMARY KEY)")
    assert "has a primary key" in dlog(node, "topic", "infer", "stock", code=1)
