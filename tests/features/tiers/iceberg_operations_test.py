"""The Iceberg table of a tiered topic, combined with the other things that an operator does."""

import pyarrow.parquet
import pytest
from dlog_command import dlog
from iceberg_publisher_test import (
    SETTINGS, TABLE, ids_in, load, produce, run, table_objects, wait_for_ends, wait_for_error,
)
from node import Node
from pyiceberg.manifest import ManifestEntryStatus
from pyiceberg.table.snapshots import Operation
from tiering import create_tiered, tier_settings

pytestmark = pytest.mark.full


@pytest.fixture
def node(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store, SETTINGS)) as running:
        yield running


def appended_ids(table) -> list[int]:
    """Returns what an incremental scan of the whole history reads: the files that `append` snapshots have added."""
    paths = [
        entry.data_file.file_path
        for snapshot in table.snapshots()
        if snapshot.summary.operation == Operation.APPEND
        for manifest in snapshot.manifests(table.io)
        for entry in manifest.fetch_manifest_entry(table.io)
        if entry.status == ManifestEntryStatus.ADDED and entry.snapshot_id == snapshot.snapshot_id
    ]
    return sorted(number for path in paths for number in pyarrow.parquet.read_table(path)["id"].to_pylist())


def test_an_incremental_reader_gets_the_records_that_arrive_around_a_schema_change(tmp_path, store):
    # Only a change of the topic starts a commit.
    settings = tier_settings(store, SETTINGS | {"iceberg-commit-interval-ms": "3600000"})
    with Node(tmp_path / "node", settings) as node:
        create_tiered(node, "t", 1, TABLE | {"columns": "auto"})
        produce(node, range(5))
        dlog(node, "topic", "alter", "t", "-c", "columns=always")
        wait_for_ends(node, [5])
        produce(node, range(5, 10))
        run(node, "ALTER TABLE t ADD COLUMN twice BIGINT")
        wait_for_ends(node, [10])
        table = load(node)
        assert appended_ids(table) == ids_in(table) == list(range(10))


def test_a_lost_data_file_is_reported_while_the_table_advances(node, store):
    create_tiered(node, "t", 1, TABLE)
    produce(node, range(3))
    wait_for_ends(node, [3])
    node.kill()
    lost = table_objects(store, "*.parquet")[0]
    contents = lost.read_bytes()
    lost.unlink()
    node.start()
    wait_for_error(node, f"{lost.name} in {store} is missing")
    produce(node, range(3, 6))
    wait_for_ends(node, [6])
    lost.write_bytes(contents)
    wait_for_error(node, "")
    assert ids_in(load(node)) == list(range(6))
