"""Records, transactions, key-value tables, administration and receipts."""

import contextlib
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import dlog
import pytest
from node import BINARY
from waiting import PATIENCE_S, eventually


def values(records):
    return [record.value() for record in records]


def take(stream, count):
    return [stream.poll(PATIENCE_S, 1)[0] for _ in range(count)]


def test_a_record_keeps_its_fields_and_is_found_by_time_and_offset(client, name):
    now = datetime.now(UTC).replace(microsecond=0)
    client.produce(name, None, timestamp=now - timedelta(hours=1))
    headers = [("a", b"1"), ("a", None)]
    assert client.produce(name, {"n": Decimal("1.10")}, ("A", 1), headers=headers, timestamp=now) == (name, 0, 1)
    (record,) = client.consume(name, start=now)
    assert (record.key(), record.value(), record.headers()) == (b'["A",1]', b'{"n":"1.10"}', headers)
    assert record.timestamp()[1] == now.timestamp() * 1000
    assert values(client.consume(name, start={0: 0})) == [None, record.value()]
    assert values(client.consume(name, start=now + timedelta(hours=1))) == []
    with client.consumer(name, start={0: 99}) as consumer, pytest.raises(dlog.NotFoundError):
        consumer.poll(PATIENCE_S)


def test_a_full_queue_blocks_and_closing_the_client_flushes_a_dropped_producer(node, client, name):
    with node.connect(timeout=PATIENCE_S) as other:
        producer = other.producer({"queue.buffering.max.messages": 20})
        for number in range(110):
            producer.send(name, str(number), key=number if number % 3 else None)
        del producer
    assert list(map(int, values(client.consume(name)))) == list(range(110))


def test_closing_a_producer_reports_a_rejected_record(client, name):
    client.admin.create_topic(name, settings={"cleanup.policy": "compact"})
    with pytest.raises(dlog.RequestError, match=name), client.producer() as producer:
        producer.send(name, "no key")


def test_a_transaction_commits_records_and_offsets_together(client, name):
    client.produce(name, "a")
    with client.consumer(name, group=name) as consumer:
        records = take(consumer, 1)
        with pytest.raises(KeyError), client.transaction() as transaction:
            transaction.send(f"{name}_out", "aborted")
            transaction.send_offsets(consumer, records)
            transaction.flush()
            raise KeyError
        assert client.admin.group_offsets(name) == {}
        consumer.rewind(records)
        with client.transaction() as transaction:
            records = take(consumer, 1)
            transaction.send(f"{name}_out", records[0].value())
            transaction.send_offsets(consumer, records)
    eventually(lambda: values(client.consume(f"{name}_out")), equals=[b"a"])
    eventually(lambda: client.admin.group_offsets(name), equals={(name, 0): 1})


def test_a_rejected_record_aborts_its_transaction_even_if_the_error_is_swallowed(client, name):
    client.admin.create_topic(name, settings={"cleanup.policy": "compact"})
    with client.transactional_producer(name) as producer:
        with pytest.raises(dlog.RequestError), producer.transaction():
            producer.send(name, "aborted", "key")
            producer.flush()
            producer.send(name, "no key")
            with pytest.raises(dlog.RequestError):
                producer.flush()
        with producer.transaction():
            producer.send(name, "committed", "key")
    eventually(lambda: values(client.consume(name)), equals=[b"committed"])


@pytest.mark.parametrize("sends_again", [False, True])
def test_a_newer_producer_fences_the_older(client, name, sends_again):
    with pytest.raises(dlog.FencedError) as error, client.transactional_producer(name).transaction() as old:
        old.send(name, "old")
        old.flush()
        client.transactional_producer(name).close()
        if sends_again:
            old.send(name, "older")
    assert sends_again or isinstance(error.value, dlog.OutcomeUnknownError)
    assert values(client.consume(name)) == []


def test_a_group_resumes_after_the_committed_record(client, name):
    for value in "abc":
        client.produce(name, value)
    with client.consumer(name, group=name) as consumer:
        consumer.commit(take(consumer, 3)[:1])
    with client.consumer(name, group=name) as consumer:
        assert values(take(consumer, 2)) == [b"b", b"c"]
    assert name in client.admin.groups()
    eventually(lambda: client.admin.delete_group(name), equals=None, ignoring=dlog.RequestError)
    assert name not in client.admin.groups()


def test_topics_are_created_altered_and_deleted(client, name):
    admin = client.admin
    admin.create_topic(name, partitions=2, settings={"retention.ms": 123456789})
    admin.create_topic(name, exist_ok=True)
    with pytest.raises(dlog.AlreadyExistsError):
        admin.create_topic(name)
    admin.add_partitions(name, total=3)
    assert admin.partitions(name) == [(number, 1, [1], [1]) for number in range(3)]
    client.produce(name, "x", partition=1)
    assert admin.offsets(name) == {0: 0, 1: 1, 2: 0}
    admin.alter_settings(name, {"retention.ms": None, "retention.bytes": 5})
    assert admin.settings(name).items() >= {"retention.ms": "604800000", "retention.bytes": "5"}.items()
    assert name in admin.topics()
    admin.delete_topic(name)
    for call in (admin.delete_topic, admin.settings, client.consumer, client.table, client.scan):
        with pytest.raises(dlog.NotFoundError):
            call(name)


def test_concurrent_compare_and_set_loses_no_update(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT)")
    table = client.table(name)
    table.put(0, {"n": 0})

    def increment(own_key):
        table.put(own_key, {}, if_version=dlog.ABSENT)  # Another thread's conflict must not reject this record.
        while True:
            entry = table.get(0)
            with contextlib.suppress(dlog.ConflictError):
                return table.put(0, {"n": entry.value["n"] + 1}, if_version=entry.version)

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(increment, range(1, 16)))
    assert table.get(0).value == {"id": 0, "n": 15}


def test_puts_follow_a_table_that_is_recreated_with_other_partitions(client, name):
    for count in (1, 4, 2):
        client.execute(f"DROP TABLE IF EXISTS {name}")
        client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY) WITH (partitions = {count})")
        table = client.table(name)
        for key in range(8):
            table.put(key, {})
        assert all(table.get_many(range(8)))


@pytest.mark.full
def test_a_put_does_not_recreate_a_dropped_table(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY)")
    table = client.table(name)
    table.put(1, {})
    client.execute(f"DROP TABLE {name}")
    with pytest.raises(dlog.NotFoundError):
        table.put(1, {})
    assert name not in client.admin.topics()


def test_a_schema_violation_is_not_a_conflict(client, name):
    client.execute(f'CREATE TABLE {name} (id INT PRIMARY KEY, r INT, n NUMERIC) WITH ("schema.validation" = true)')
    table, number = client.table(name), Decimal("1.000000000000000001")
    version = table.put(1, {"n": number})
    with pytest.raises(dlog.RequestError):
        table.put(1, {"n": "many"}, if_version=version)
    with pytest.raises(dlog.ConflictError):
        table.delete(1, if_version=dlog.ABSENT)
    assert Decimal(table.get(1).value["n"]) == number


@pytest.mark.parametrize(("columns", "spellings"), [
    ("a BIGINT", ["07", 7, "+7"]),
    ("a CHAR(3)", ["x  ", "x"]),
    ("a UUID", ["A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"]),
    ("a TIMESTAMPTZ", ["2024-01-05T12:00:00+02:00", "2024-01-05 10:00:00Z"]),
    ("a CHAR(3), b INT", [("x ", 5), ("x", "05"), ("x", 5)]),
    ("a TEXT, b NUMERIC(5,2)", [('"', 5), ('"', "5.0")]),
])
def test_a_table_accepts_any_spelling_of_a_key(client, name, columns, spellings):
    key = ", ".join("ab"[: columns.count(", ") + 1])
    client.execute(f"CREATE TABLE {name} ({columns}, n INT, PRIMARY KEY ({key})) WITH (partitions = 3)")
    table = client.table(name)
    with table.watch(spellings[0]) as watch:
        versions = [table.put(each, {"n": 1}) for each in spellings]
        assert [entry.version for entry in take(watch, len(versions) + 1)] == [dlog.ABSENT, *versions]
    assert table.get_many(spellings) == [table.get(each) for each in spellings] == [*table.scan()] * len(spellings)
    table.delete(spellings[0])
    assert not [*table.scan()]


def test_a_table_writes_keys_as_its_connector_does(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT) WITH (partitions = 3)")
    client.produce(name, {"n": 1}, '{"id":7}')
    table = client.table(name)
    table.put("07", {"n": 2}, if_version=table.get(7).version)
    with pytest.raises(dlog.ConflictError):
        table.delete(7, if_version=dlog.ABSENT)
    assert [entry.value for entry in table.scan()] == [{"id": 7, "n": 2}]
    assert {record.key() for record in client.consume(name)} == {b'{"id":7}'}
    with pytest.raises(dlog.UsageError, match="SUBSCRIBE"):
        table.watch(7)


def test_a_table_that_hides_the_key_is_rejected(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, _key TEXT)")
    with pytest.raises(dlog.UsageError, match="declares the column _key"):
        client.table(name)


def test_a_bytea_document_is_not_escaped(client, run, name):
    settings = {"cleanup.policy": "compact", "model": "document", "schema": "k TEXT PRIMARY KEY, v BYTEA"}
    client.admin.create_topic(name, settings=settings)
    table = client.table(name)
    table.put("a", '"café"')
    assert table.get("a").value == run(BINARY, "kv", "get", name, "a").strip() == '"café"'


@pytest.mark.parametrize("documents", [False, True])
def test_a_table_without_columns_holds_text_that_the_cli_shares(client, run, name, documents):
    if documents:
        client.execute(f"CREATE TABLE {name} (v JSON, k TEXT PRIMARY KEY) WITH (model = 'document')")
    else:
        client.admin.create_topic(name, partitions=3, settings={"cleanup.policy": "compact"})
    table = client.table(name)
    with table.watch("a") as watch:
        run(BINARY, "kv", "put", name, "a", '{"n":1}')
        table.put("ab", '{"n":2}')
        table.put("b", '{"n":3}')
        assert [(entry.key, entry.value) for entry in table.scan("a")] == [("a", '{"n":1}'), ("ab", '{"n":2}')]
        table.delete("a")
        assert [entry.value for entry in take(watch, 3)] == [None, '{"n":1}', None]
    assert '{"n":3}' in run(BINARY, "kv", "get", name, "b")
    assert [bool(entry) for entry in table.get_many(["b", "a", "b"])] == [True, False, True]
    assert table.get_many([]) == []
    assert not table.get("b", at=datetime.now(UTC) - timedelta(hours=1))


def test_receipts_pass_between_python_and_the_cli_across_a_key_rotation(client, node, run, name, tmp_path):
    file = tmp_path / "file"
    file.write_text("We agree.")
    first = client.notarize(file, topic=name)
    (tmp_path / "python.receipt").write_text(first.text)
    run(BINARY, "verify", tmp_path / "python.receipt", file, "--key", first.signer)
    run(BINARY, "cluster", "rotate-key")
    run(BINARY, "notarize", file, "--topic", name)
    second = dlog.verify((tmp_path / "file.receipt").read_bytes(), keys=first.signer, content=file)
    assert second.signer != first.signer
    assert dlog.verify(first.text, keys=client.log_keys(name)).trusted
    with node.connect(log_keys=first.signer, timeout=PATIENCE_S) as pinned:
        assert pinned.write_with_proof(name, None, 7, headers={"a": "b"}).trusted
        with pytest.raises(dlog.VerificationError, match="no trusted key"):
            pinned.notarize(file, topic=f"{name}_other")


def test_a_valid_receipt_for_another_record_is_rejected(client, name, monkeypatch):
    client.admin.create_topic(name, settings={"verification": True})
    old = client.write_with_proof(name, "pay", key="ann")
    monkeypatch.setattr("dlog._client.get_proof", lambda *_: old.text)
    for position in [(name, 0, 1), (name, 1, 0), ("other", 0, 0)]:
        with pytest.raises(dlog.VerificationError):
            client.prove(*position)
    monkeypatch.setattr(client, "produce", lambda *_, **__: dlog.Position(name, 0, 0))
    with pytest.raises(dlog.VerificationError, match="differs"):
        client.write_with_proof(name, "pay", key="bob")


def test_an_unsuitable_topic_is_rejected_before_any_write(client, name):
    client.admin.create_topic(name)
    with pytest.raises(dlog.UsageError, match="verification=true"):
        client.write_with_proof(name, "x")
    with pytest.raises(dlog.UsageError, match="PRIMARY KEY"):
        client.table(name)
    assert client.admin.offsets(name) == {0: 0}


def test_keys_that_another_partitioner_has_placed_are_errors(client, name):
    client.admin.create_topic(name, partitions=2, settings={"cleanup.policy": "compact"})
    elsewhere = {"partition": 1 - dlog.partition_for("a", 2), "timestamp": datetime.now(UTC) - timedelta(minutes=1)}
    client.table(name).put("a", "1")
    table = client.table(name)
    with table.watch("a") as watch:
        client.produce(name, "2", "a", **elsewhere)
        assert [entry.value for entry in take(watch, 2)] == ["1", "2"]
    for call in (table.get, table.get_many, table.delete, lambda key: table.put(key, "3"), lambda _: [*table.scan()]):
        with pytest.raises(dlog.Error, match="dlog topic repartition"):
            call("a")
    client.produce(name, None, "a", **elsewhere)
    table.put("a", "4")
    assert table.get("a").value == "4"


def test_values_keep_the_member_of_a_renamed_column(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, cost DECIMAL(4,0) NOT NULL)")
    client.execute(f'ALTER TABLE {name} RENAME cost TO "The price"')
    with pytest.raises(dlog.UsageError, match="NOT NULL"):
        client.table(name).put(1, {"The price": 5})
    client.table(name).put(1, {"cost": 5})
    assert client.table(name).get(1).value == {"id": 1, "cost": 5}


def test_a_write_violates_no_constraint(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, title TEXT NOT NULL)")
    for value in ({}, {"title": None}):
        with pytest.raises(dlog.UsageError, match="NOT NULL"):
            client.table(name).put(1, value)
    for number, constraint in enumerate(['CONSTRAINT "a; b" UNIQUE', f"REFERENCES {name}"]):
        client.execute(f"CREATE TABLE {name}{number} (id INT PRIMARY KEY, n INT {constraint})")
        with pytest.raises(dlog.UsageError, match="only SQL checks"):
            client.table(f"{name}{number}").put(1, {"n": 0})
    with pytest.raises(dlog.RequestError):
        client.table(name).put(1, {"title": "red"})
    with pytest.raises(dlog.UsageError, match="only SQL checks"):
        client.table(name).delete(1)


def test_a_conditional_write_tells_an_invalid_value_from_an_open_transaction(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT CHECK (n > 0))")
    table = client.table(name)
    version = table.put(1, {"n": 1})
    with pytest.raises(dlog.RequestError) as invalid:
        table.put(1, {"n": 0}, if_version=version)
    assert not isinstance(invalid.value, dlog.ConflictError)
    with client.transaction() as other:
        other.send(name, {"n": 2}, key="1")
        other.flush()
        with pytest.raises(dlog.ConflictError):
            table.put(1, {"n": 3}, if_version=version)
