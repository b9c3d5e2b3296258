"""The Iceberg table of a tiered topic follows its log, on every node and after failures."""

import json
import pathlib
import signal
import threading
import urllib.error
import urllib.request

import confluent_kafka as kafka
import confluent_kafka.admin
import iceberg_types
import pyarrow.parquet
import pytest
from dlog_command import dlog
from node import Node, NodeCluster, files_below, suspend
from pyiceberg.catalog.rest import RestCatalog
from sql_clients import connect
from tiering import create_tiered, tier_settings, tier_status, wait_until_remote_only
from waiting import PATIENCE_S, eventually

full = pytest.mark.full
SETTINGS = {"iceberg-commit-interval-ms": "50", "sql-columns-cpu-percent": "100"}
NO_HISTORY = SETTINGS | {"iceberg-snapshot-retention-ms": "0"}
TABLE = {"columns": "always", "schema": "id BIGINT"}


@pytest.fixture
def node(tmp_path, store):
    with Node(tmp_path / "node", tier_settings(store, SETTINGS)) as running:
        yield running


@pytest.fixture
def forgetful(tmp_path, store):
    """A node whose tables have only their current snapshot."""
    with Node(tmp_path / "node", tier_settings(store, NO_HISTORY)) as running:
        yield running


def request(node: Node, name: str = "t") -> tuple[int, dict]:
    url = f"http://127.0.0.1:{node.http_port}/iceberg/v1/namespaces/public/tables/{name}"
    try:
        with urllib.request.urlopen(url, timeout=PATIENCE_S) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def ends_in(summary, name: str = "t") -> list[int]:
    return list(json.loads(summary["dlog.end-offsets"]).get(name, {}).values())


def wait_for_ends(node: Node, ends: list[int], name: str = "t") -> None:
    def current() -> list[int] | None:
        status, table = request(node, name)
        return ends_in(table["metadata"]["properties"], name) if status == 200 else None

    eventually(current, f"the table ends at {ends}", equals=ends, interval_s=0.02)


def load(node: Node, name: str = "t"):
    catalog = RestCatalog("dlog", uri=f"http://127.0.0.1:{node.http_port}/iceberg", auth={"type": "noop"})
    return catalog.load_table(("public", name))


def ids_in(table, snapshot=None, column: str = "id") -> list:
    scan = table.scan(snapshot_id=snapshot and snapshot.snapshot_id)
    return sorted(scan.to_arrow()[column].to_pylist())


def operations(node: Node) -> list[str]:
    return [snapshot["summary"]["operation"] for snapshot in request(node)[1]["metadata"]["snapshots"]]


def produce(node, ids, partition: int = 0) -> None:
    lines = "".join(json.dumps({"id": number, "twice": 2 * number}) + "\n" for number in ids)
    dlog(node, "produce", "t", "--partition", partition, "--timeout-ms", 200_000, text=lines)


def run(node: Node, *statements: str) -> None:
    with connect(node) as sql:
        for statement in statements:
            sql.execute(statement)


def delete_records(node, before: int) -> None:
    admin = kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
    for future in admin.delete_records([kafka.TopicPartition("t", 0, before)]).values():
        future.result(PATIENCE_S)


def table_objects(store: pathlib.Path, pattern: str = "*") -> list[pathlib.Path]:
    return [path for path in files_below(store, pattern) if path.parents[2].name == "iceberg"]


def wait_for_stored(store: pathlib.Path, ids) -> None:
    """Waits until the store's data files, referenced or not, have exactly these rows."""

    def stored() -> list[int]:
        files = table_objects(store, "*.parquet")
        return sorted(number for path in files for number in pyarrow.parquet.read_table(path)["id"].to_pylist())

    eventually(stored, "the store has no other rows", equals=list(ids), ignoring=OSError)


def wait_for_error(node, text: str) -> None:
    def error() -> str:
        return tier_status(node, "t").get("error") or ""

    eventually(error, f"the status shows {text!r}", until=lambda shown: text in shown if text else not shown)


def test_a_table_follows_appends_and_deletions_and_is_deleted_with_its_topic(node, store):
    create_tiered(node, "t", 2, TABLE)
    produce(node, range(10))
    produce(node, range(10, 15), 1)
    wait_for_ends(node, [10, 5])
    table = load(node)
    assert ids_in(table) == list(range(15))
    assert table.location().startswith(store.as_uri()) and not files_below(node.data, "*.catalog.json")
    assert set(operations(node)) <= {"append", "replace"}

    delete_records(node, 4)
    eventually(lambda: ids_in(load(node)), "the deleted records leave the table", equals=list(range(4, 15)))
    assert ids_in(load(node), table.current_snapshot()) == list(range(15))

    # A merge may be in progress, and on a busy machine its objects can arrive after the short deletion delay.
    written = set(table_objects(store))
    dlog(node, "topic", "delete", "t")
    eventually(lambda: written.intersection(table_objects(store)), "the table is deleted", equals=set())


@full
def test_small_files_are_merged_and_every_snapshot_matches_its_end_offsets(node):
    create_tiered(node, "t", 1, TABLE)
    for number in range(20):
        produce(node, [number])
        wait_for_ends(node, [number + 1])
    eventually(lambda: operations(node).count("replace"), "files are merged", equals=2)
    table = load(node)
    assert len(list(table.scan().plan_files())) == 6
    assert len(list(table.scan(row_filter="id = 3").plan_files())) == 1
    snapshots = table.snapshots()
    assert [one.parent_snapshot_id for one in snapshots] == [None, *(one.snapshot_id for one in snapshots[:-1])]
    for snapshot in snapshots:
        assert ids_in(table, snapshot) == list(range(ends_in(snapshot.summary)[0]))
    database = iceberg_types.attach(node)
    for snapshot in snapshots[0], snapshots[-3], snapshots[-1]:
        query = f"SELECT count(*) FROM log.public.t AT (VERSION => {snapshot.snapshot_id})"
        assert list(database.execute(query).fetchone()) == ends_in(snapshot.summary)

    # A restart continues the history, and commits nothing until there is a change.
    node.kill()
    node.start()
    produce(node, [20])
    wait_for_ends(node, [21])
    assert load(node).snapshots()[:-1] == snapshots


@full
def test_deleted_records_leave_the_store(forgetful, store):
    create_tiered(forgetful, "t", 1, TABLE)
    for end in 10, 20, 30:
        produce(forgetful, range(end - 10, end))
        wait_for_ends(forgetful, [end])
    wait_until_remote_only(forgetful, "t")
    delete_records(forgetful, 15)
    wait_for_stored(store, range(15, 30))
    run(forgetful, "TRUNCATE t")
    wait_for_stored(store, [])
    produce(forgetful, range(30, 40))
    wait_for_stored(store, range(30, 40))
    dlog(forgetful, "topic", "alter", "t", "-c", "retention.ms=1")
    wait_for_stored(store, [])
    wait_for_ends(forgetful, [40])
    assert ids_in(load(forgetful)) == []
    eventually(lambda: len(table_objects(store)), "old metadata is deleted", until=lambda count: count <= 5)


@full
def test_aborted_and_open_transactions_are_not_in_the_table(node):
    create_tiered(node, "t", 1, TABLE)
    producer = kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "x"})
    producer.init_transactions(PATIENCE_S)
    for number in 1, 2:
        producer.begin_transaction()
        producer.produce("t", json.dumps({"id": number}))
        assert producer.flush(PATIENCE_S) == 0
        if number == 1:
            producer.abort_transaction(PATIENCE_S)
    produce(node, [3])
    wait_for_ends(node, [2])
    assert ids_in(load(node)) == []
    producer.commit_transaction(PATIENCE_S)
    wait_for_ends(node, [5])
    assert ids_in(load(node)) == [2, 3]


@full
def test_a_schema_change_a_rename_and_new_partitions_never_shrink_the_table(node):
    create_tiered(node, "t", 2, TABLE)
    produce(node, range(5))
    produce(node, range(5, 8), 1)
    wait_for_ends(node, [5, 3])
    known = len(load(node).snapshots())
    run(node, "ALTER TABLE t ADD COLUMN twice BIGINT")
    eventually(lambda: load(node).schema().column_names, "the column appears", until=lambda names: "twice" in names)
    assert ids_in(load(node), column="twice") == list(range(0, 16, 2))

    admin = kafka.admin.AdminClient({"bootstrap.servers": node.bootstrap})
    admin.create_partitions([kafka.admin.NewPartitions("t", 3)])["t"].result(PATIENCE_S)
    wait_for_ends(node, [5, 3, 0])
    run(node, "ALTER TABLE t RENAME TO u")
    wait_for_ends(node, [5, 3, 0], "u")
    table = load(node, "u")
    for snapshot in table.snapshots()[known - 1 :]:
        assert ids_in(table, snapshot) == list(range(8))


@full
def test_a_keyed_table_has_its_current_rows(forgetful, store):
    options = "columns = 'always', partitions = 3" + iceberg_types.TIERED
    run(forgetful, f"CREATE TABLE t (id BIGINT PRIMARY KEY) WITH ({options})", "INSERT INTO t FROM range(10)")
    wait_for_stored(store, range(10))
    run(forgetful, "DELETE FROM t WHERE id < 4")
    wait_for_stored(store, range(4, 10))
    assert ids_in(load(forgetful)) == list(range(4, 10))
    run(forgetful, "TRUNCATE t")
    wait_for_stored(store, [])


@full
@pytest.mark.parametrize("change", [
    ["columns=auto"], ["columns=never"], ["remote.storage.enable=false", "remote.log.delete.on.disable=true"],
])  # fmt: skip
def test_a_topic_that_stops_being_a_table_loses_its_objects(node, store, change):
    create_tiered(node, "t", 1, TABLE | {"local.retention.ms": "-2"})
    dlog(node, "produce", "t", "--key-separator", "=", text='k={"id":1}\n')
    wait_for_ends(node, [1])
    dlog(node, "topic", "alter", "t", *(word for setting in change for word in ("-c", setting)))
    eventually(lambda: table_objects(store), "the table is deleted", equals=[])
    if len(change) == 1:
        assert request(node)[0] == 404
    else:
        assert str(node.data) in eventually(lambda: request(node)[1].get("metadata-location"), "the table is local")
    restored = ["columns=always", "remote.storage.enable=true"]
    dlog(node, "topic", "alter", "t", *(word for setting in restored for word in ("-c", setting)))
    wait_for_stored(store, [1])
    eventually(lambda: files_below(node.data, "*.catalog.json"), "the local table is withdrawn", equals=[])


@full
def test_other_topics_get_no_table_and_start_no_builder(node, store):
    create_tiered(node, "plain")
    create_tiered(node, "secret", 1, TABLE | {"columns": "auto", "encryption": "per-key"})
    for name in "plain", "secret":
        dlog(node, "produce", name, "--key-separator", "=", text='k={"id":1}\n')
        wait_until_remote_only(node, name, 1)
        assert request(node, name)[0] == 404
    assert not table_objects(store) and not node.column_builders


@full
def test_a_failing_store_and_a_damaged_table_are_reported(forgetful, store):
    node = forgetful
    create_tiered(node, "t", 1, TABLE)
    produce(node, range(3))
    wait_for_ends(node, [3])
    data = table_objects(store, "*.parquet")[0].parent
    data.rename(store / "aside")
    data.write_text("This is not a directory.")
    produce(node, range(3, 6))
    wait_for_error(node, "cannot publish the Iceberg table")
    eventually(lambda: node.metric("dlog_iceberg_lag_seconds"), "the lag grows")
    assert node.metric("dlog_iceberg_errors_total") > 0
    data.unlink()
    (store / "aside").rename(data)
    wait_for_ends(node, [6])
    wait_for_error(node, "")
    assert ids_in(load(node)) == list(range(6))

    node.kill()
    for path in table_objects(store, "*.state") + table_objects(store, "*.metadata.json"):
        path.write_bytes(path.read_bytes().replace(b"append", b"delete"))
    node.start()
    wait_for_error(node, "is corrupt")
    status, response = request(node)
    assert status == 503 and str(store) not in json.dumps(response)
    dlog(node, "topic", "alter", "t", "-c", "columns=auto")
    eventually(lambda: table_objects(store), "the table is deleted", equals=[])
    dlog(node, "topic", "alter", "t", "-c", "columns=always")
    wait_for_ends(node, [6])
    assert ids_in(load(node)) == list(range(6))


def leader_of(cluster: NodeCluster) -> Node:
    admin = kafka.admin.AdminClient({"bootstrap.servers": cluster.bootstrap})
    number = eventually(lambda: admin.list_topics("t", PATIENCE_S).topics["t"].partitions[0].leader,
                        "partition 0 has a leader", until=cluster.nodes.__contains__)  # fmt: skip
    return cluster.nodes[number]


@full
def test_three_nodes_serve_one_history_while_publishers_are_killed_and_suspended(tmp_path, store):
    settings = tier_settings(store, SETTINGS | {"tier-segment-ms": "2000"})
    with NodeCluster(tmp_path / "cluster", 3, settings, steady_leaders=False) as cluster:
        create_tiered(cluster, "t", 2, TABLE | {"segment.ms": "2000"})
        producer = kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
        stopping, sent = threading.Event(), []

        def write() -> None:
            while not stopping.wait(0.01):
                producer.produce("t", json.dumps({"id": len(sent)}), partition=len(sent) % 2)
                sent.append(len(sent))

        def wait_for_progress(node: Node) -> None:
            wanted = len(sent) + 10
            eventually(lambda: iceberg_types.row_count(node, "t") or 0, "the table grows", until=wanted.__le__)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            for is_killed in True, False, True:
                wait_for_progress(cluster.nodes[1])
                victim = leader_of(cluster)
                victim.kill() if is_killed else suspend(victim.pid)
                wait_for_progress(next(node for node in cluster.nodes.values() if node is not victim))
                victim.start() if is_killed else victim.process.send_signal(signal.SIGCONT)
        finally:
            stopping.set()
            writer.join()
        assert producer.flush(PATIENCE_S) == 0
        for node in cluster.nodes.values():
            wait_for_ends(node, [len(sent[::2]), len(sent[1::2])])
        eventually(lambda: len({json.dumps(request(node)) for node in cluster.nodes.values()}), "nodes agree", equals=1)
        table = load(cluster.nodes[2])
        snapshots = table.snapshots()
        assert [one.parent_snapshot_id for one in snapshots] == [None, *(one.snapshot_id for one in snapshots[:-1])]
        for snapshot in snapshots:
            even, odd = ends_in(snapshot.summary)
            assert ids_in(table, snapshot) == sorted(sent[::2][:even] + sent[1::2][:odd])


@full
def test_records_that_an_unclean_recovery_has_lost_leave_the_table(tmp_path, store):
    settings = NO_HISTORY | {"offsets-topic-replication-factor": "5", "tier-segment-ms": "3600000"}
    with NodeCluster(tmp_path / "cluster", 5, tier_settings(store, settings)) as cluster:
        first, _, survivor, *others = cluster.nodes.values()
        config = TABLE | {"remote.storage.enable": "true", "unclean.leader.election.enable": "true"}
        admin = kafka.admin.AdminClient({"bootstrap.servers": first.bootstrap})
        topic = kafka.admin.NewTopic("t", 1, replica_assignment=[[3, 4, 5]], config=config)
        admin.create_topics([topic])["t"].result(PATIENCE_S)
        produce(first, range(10))
        wait_for_ends(first, [10])
        eventually(lambda: any(b'"id": 9' in path.read_bytes() for path in files_below(survivor.data, "*.log")),
                   "the survivor has the records", ignoring=FileNotFoundError)  # fmt: skip
        survivor.kill()
        produce(first, range(100, 110))
        wait_for_ends(first, [20])
        for node in others:
            node.kill()
        # The offsets are reused before the next visit, so that only the leader epoch shows the loss.
        survivor.settings = survivor.settings | {"tier-interval-ms": "3000", "iceberg-commit-interval-ms": "3000"}
        survivor.start()
        produce(first, range(10, 30))
        wait_for_stored(store, range(30))
        wait_for_ends(first, [30])
        assert ids_in(load(first)) == list(range(30))
