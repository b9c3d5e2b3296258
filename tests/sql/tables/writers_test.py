"""Random writes by producers and SQL, with DDL, compaction, restarts and restores, against writers_model.py.

After each step, SQL, a consumer and a materialized view must equal the model.
DLOG_SEED is the first seed, and DLOG_SEEDS how many there are.
"""

import contextlib
import dataclasses
import json
import os
import random
import re
import time
import urllib.request

import confluent_kafka
import psycopg
import pytest
from confluent_kafka import admin
from dlog_command import dlog, dlog_at
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually
from writers_model import AVRO_SCHEMA, WIDTHS, Codec, Model, Row, Variant, fold, plain

FIRST = int(os.environ.get("DLOG_SEED", 1))
SEEDS = range(FIRST, FIRST + int(os.environ.get("DLOG_SEEDS", 1)))
VARIANTS = [
    Variant("stream", is_validated=False),
    Variant("stream", is_validated=False, is_from_kafka=True),
    Variant("stream", "avro", is_validated=False),
    Variant("keyless"),
    Variant("keyless", is_validated=False),
    Variant("keyless", "avro"),
    Variant("keyless", "avro", is_validated=False),
    Variant("keyed"),
    Variant("keyed", is_validated=False),
    Variant("keyed", is_from_kafka=True),
    Variant("keyed", "connect"),
    Variant("keyed", "debezium"),
    Variant("keyed", "avro"),
]
NODE_SETTINGS = {"cores": "1", "log-cleaner-backoff-ms": "50"}


class Run:
    """One topic `t`, its clients and its model. Each `step_` method changes both alike."""

    def __init__(self, variant: Variant, seed: int, folder, stack: contextlib.ExitStack):
        self.variant, self.folder, self.stack = variant, folder, stack
        self.chance = random.Random(f"{variant} {seed}")
        self.model, self.codec = Model(variant), Codec(variant.format)
        self.partitions = self.chance.choice([1, 3, 3])
        self.next_id, self.history, self.notices = 0, [], []
        self.node = stack.enter_context(Node(settings=NODE_SETTINGS))
        self.clients = stack.enter_context(contextlib.ExitStack())
        self.connect()
        self.create()

    def connect(self) -> None:
        self.clients.close()
        self.session = self.clients.enter_context(connect(self.node))
        self.session.add_notice_handler(lambda notice: self.notices.append(notice.message_primary))
        common = {"bootstrap.servers": self.node.bootstrap, "log_level": 0}
        # One record a batch, or its neighbors would be rejected with it.
        single = {"linger.ms": 0, "batch.num.messages": 1, "retry.backoff.ms": 10}
        self.producers = {name: confluent_kafka.Producer(common | single | {"partitioner": name})
                          for name in ("murmur2_random", "consistent_random")}  # fmt: skip
        self.consumer = confluent_kafka.Consumer(
            common | {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True,
                      "fetch.wait.max.ms": 1})  # fmt: skip
        self.clients.callback(self.consumer.close)
        self.clients.callback(self.producers.clear)

    def sql(self, statement: str) -> psycopg.Cursor:
        self.history.append(statement)
        return self.session.execute(statement)

    def create(self) -> None:
        variant = self.variant
        key = " PRIMARY KEY" * (variant.kind == "keyed")
        if variant.is_from_kafka:
            dlog(self.node, "topic", "create", "t", "--partitions", self.partitions,
                 "-c", f"schema=id INT{key}, n INT, s TEXT", *["-c", "cleanup.policy=compact"] * bool(key))  # fmt: skip
            if key:
                self.sql("ALTER TABLE t ADD CHECK (n >= 0)")
        else:
            options = {"partitions": self.partitions}
            if variant.kind != "stream" and not variant.is_validated:
                options["schema.validation"] = "false"
            formats = {"debezium": {"format": "debezium"}, "connect": {"key.format": '{"id":0}'}}
            options |= formats.get(variant.format, {})
            self.sql(f"CREATE {'STREAM' if variant.kind == 'stream' else 'TABLE'} t "
                     f"(id INT{key}, n INT{' CHECK (n >= 0)' * variant.is_validated}, s TEXT) "
                     f"WITH ({', '.join(f'{name} = {str(value)!r}' for name, value in options.items())})")  # fmt: skip
        if variant.format == "avro":
            request = urllib.request.Request(f"http://127.0.0.1:{self.node.http_port}/subjects/t-value/versions",
                                             json.dumps({"schema": AVRO_SCHEMA}).encode(),
                                             {"Content-Type": "application/vnd.schemaregistry.v1+json"})  # fmt: skip
            with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
                self.codec.schema_id = json.load(response)["id"]
        self.create_view()

    def create_view(self) -> None:
        self.sql(f"CREATE MATERIALIZED VIEW v AS SELECT id, {self.model.columns['n']} AS n FROM t")

    # ---- Steps

    def new_id(self) -> int:
        self.next_id += 1
        return self.next_id

    def some_ids(self) -> list[int]:
        return self.chance.sample(range(1, self.next_id + 3), self.chance.randint(1, 2 + self.next_id // 3))

    def random_members(self, row_id: int) -> dict:
        choice = self.chance.choice
        members = {"id": row_id, "n": choice([0, 1, 7, 42, None] * 2 + [-1, 2.5, 2.625, 3_000_000_000]),
                   "s": choice(["a", None])}
        if self.variant.format != "avro":
            renamed = self.model.columns["s"]
            odd = [{"n": "many"}, {"other": 1}, {"s": None, "S": "b"}, {"s": None, renamed: "c"}]
            members |= choice([{}] * 8 + odd)
            members |= {name: choice([3, None]) for name in [*self.model.columns, *self.model.dropped][3:]}
        return {name: value for name, value in members.items() if value is not None}

    def step_produce(self) -> None:
        is_keyed = self.variant.kind == "keyed"
        # Without validation, a misplaced key is a documented way to get an unreadable row.
        may_misplace = self.variant.is_validated or not is_keyed
        partitioner = self.chance.choice(["murmur2_random", "consistent_random"][: 1 + may_misplace])
        for _ in range(self.chance.randint(1, 6)):
            row_id = self.chance.choice(self.some_ids()) if is_keyed and self.chance.random() < 0.4 else self.new_id()
            members = None if is_keyed and self.chance.random() < 0.15 else self.random_members(row_id)
            key = self.codec.key(row_id) if is_keyed else self.chance.choice([None, b"ann", b"bob"])
            timestamp_ms = None if is_keyed else int(time.time() * 1000) - self.chance.randrange(10**8)
            self.history.append(f"produce {key} {members} with {partitioner}")
            errors = []
            self.producers[partitioner].produce("t", members and self.codec.value(members), key,
                                                timestamp=timestamp_ms or 0,
                                                on_delivery=lambda error, _, into=errors: into.append(error))
            assert self.producers[partitioner].flush(PATIENCE_S) == 0
            is_valid = members is None or self.model.accepts(members)
            if errors[0] is not None:
                assert errors[0].code() == confluent_kafka.KafkaError.INVALID_RECORD
                assert not is_valid or (is_keyed and self.partitions > 1 and partitioner != "murmur2_random")
                continue
            assert is_valid
            self.model.rows.pop(row_id, None)
            if members is not None:
                self.model.rows[row_id] = Row(members, timestamp_ms)
            self.next_id = max(self.next_id, row_id)

    def random_change(self, rows: dict[int, Row]) -> tuple[str, bool]:
        """Returns a statement that has been applied to `rows`, and whether a stream would reject it."""
        ids, n, s = self.some_ids(), self.model.columns["n"], self.model.columns["s"]
        where = f"WHERE id = {ids[0]}" if len(ids) == 1 else f"WHERE id IN {tuple(ids)}"
        action = self.chance.choice(["insert", "insert", "set n", "set s", "set s", "clear n", "delete", "lock"])
        if action == "insert":
            row_id = self.new_id()
            rows[row_id] = Row({"id": row_id, "n": 5} | {name: 9 for name in self.model.columns if name[0] == "d"})
            return f"INSERT INTO t (id, {n}) VALUES ({row_id}, 5)", False
        for row_id in set(ids) & rows.keys():
            changes = {"set n": {"n": 11}, "set s": {"s": "z"}, "clear n": {"n": None}}.get(action, {})
            rows[row_id] = Row(rows[row_id].members | changes, rows[row_id].timestamp_ms)
            if action == "delete":
                del rows[row_id]
        start = {"set n": f"UPDATE t SET {n} = 11", "set s": f"UPDATE t SET {s} = 'z'", "delete": "DELETE FROM t",
                 "clear n": f"UPDATE t SET {n} = NULL", "lock": "SELECT id FROM t"}[action]  # fmt: skip
        return f"{start} {where}{' FOR UPDATE' * (action == 'lock')}", True

    def step_change(self) -> None:
        """Runs one statement, or a transaction of several."""
        if self.variant.format == "debezium":
            return
        rows, count = dict(self.model.rows), self.chance.choice([1, 1, 3])
        commits = count == 1 or self.chance.random() < 0.7
        if count > 1:
            self.sql("BEGIN")
        for _ in range(count):
            statement, changes_rows = self.random_change(rows)
            if changes_rows and self.variant.kind == "stream":
                with pytest.raises(psycopg.errors.FeatureNotSupported):
                    self.sql(statement)
                commits = False
                break
            self.sql(statement)
        if count > 1:
            self.sql("COMMIT" if commits else "ROLLBACK")
        if commits:
            self.model.rows = rows

    def step_alter(self) -> None:
        model, variant = self.model, self.variant
        self.sql("DROP MATERIALIZED VIEW v")
        action = self.chance.choice(["widen", "widen", "rename", "add", "add", "add default", "drop"])
        uses_setting = self.chance.random() < 0.5
        if action == "widen" and model.width + 1 < len(WIDTHS) - (self.variant.format == "debezium"):
            # A connector's decimals have the scale of their column, which therefore cannot become a float.
            model.width += 1
            self.sql(f"ALTER TABLE t ALTER {model.columns['n']} TYPE {WIDTHS[model.width]}")
        elif action == "rename":
            name = f"s{len(self.history)}"
            self.sql(f"ALTER TABLE t RENAME {model.columns['s']} TO {name}")
            model.columns["s"] = name
        elif action == "add":
            name = f"c{len(self.history)}"
            if uses_setting:
                self.change_schema_setting(lambda columns: f"{columns}, {name} INT")
            else:
                self.sql(f"ALTER TABLE t ADD {name} INT")
            model.columns[name] = name
        elif action == "drop" and len(model.columns) > 3:
            name = list(model.columns)[-1]
            if uses_setting:
                self.change_schema_setting(lambda columns: re.sub(rf", {name} [^,]*", "", columns))
            else:
                self.sql(f"ALTER TABLE t DROP {name}")
            model.dropped.append(model.columns.pop(name))
        elif variant.kind != "stream" and variant.format in ("json", "connect"):
            name = f"d{len(self.history)}"
            self.sql(f"ALTER TABLE t ADD {name} INT DEFAULT 9")
            model.columns[name] = name
            model.rows = {key: Row(row.members | {name: 9}, row.timestamp_ms) for key, row in model.rows.items()}
        self.create_view()

    def change_schema_setting(self, change) -> None:
        client = admin.AdminClient({"bootstrap.servers": self.node.bootstrap, "log_level": 0})
        (described,) = client.describe_configs([admin.ConfigResource("topic", "t")]).values()
        setting = f"schema={change(described.result(PATIENCE_S)['schema'].value)}"
        self.history.append(setting)
        dlog(self.node, "topic", "alter", "t", "--config", setting)

    def step_convert(self) -> None:
        if self.variant.kind != "stream" or self.chance.random() < 0.5:
            return
        self.sql("ALTER STREAM t SET (kind = 'table', schema.validation = false, retention.ms = -1)")
        self.variant = self.model.variant = dataclasses.replace(self.variant, kind="keyless")

    def step_compact(self) -> None:
        if self.variant.kind == "stream":
            return
        eager = {"min.compaction.lag.ms": 0, "max.compaction.lag.ms": 1, "min.cleanable.dirty.ratio": 0}
        self.sql(f"ALTER TABLE t SET ({', '.join(f'{name} = {value}' for name, value in eager.items())})")
        eventually(lambda: sum(value is not None for *_, value in self.consume()), equals=len(self.model.rows))
        self.sql(f"ALTER TABLE t SET (max.compaction.lag.ms = {2**62}, min.compaction.lag.ms = 604800000)")

    def step_restart(self) -> None:
        self.clients.close()
        self.history.append("kill")
        self.node.kill()
        self.node.start()
        self.connect()

    def step_restore(self) -> None:
        self.clients.close()
        self.history.append("restore")
        backup = self.folder / f"backup{len(self.history)}"
        dlog_at(f"unix:{self.node.data}/dlog.sock", "backup", "create", backup)
        self.node.kill()
        self.node = self.stack.enter_context(Node(settings=NODE_SETTINGS))
        dlog_at(f"unix:{self.node.data}/dlog.sock", "backup", "restore", backup)
        self.connect()

    # ---- Checks

    def consume(self) -> list[tuple]:
        self.consumer.assign([confluent_kafka.TopicPartition("t", number, confluent_kafka.OFFSET_BEGINNING)
                              for number in range(self.partitions)])  # fmt: skip
        records, unfinished = [], set(range(self.partitions))
        while unfinished:
            message = self.consumer.poll(PATIENCE_S)
            if message.error() is None:
                records.append((message.partition(), message.offset(), message.key(), message.value()))
            elif message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF:
                unfinished.discard(message.partition())
        self.consumer.unassign()
        return records

    def check(self) -> None:
        model = self.model

        def rows(query: str) -> list[tuple]:
            return sorted(tuple(map(plain, row)) for row in self.session.execute(query))

        assert rows("SELECT *, _error IS NOT NULL FROM t") == model.sql_rows()
        times = dict(rows("SELECT id, epoch_ms(_timestamp) FROM t"))
        assert all(row.timestamp_ms in (None, times[row_id]) for row_id, row in model.rows.items())
        misfits = [row[0] for row in model.sql_rows() if row[-1]]
        for condition, count in [("true", len(misfits)), *((f"id = {row_id}", None) for row_id in misfits[:1])]:
            self.notices.clear()
            rows(f"SELECT * FROM t WHERE {condition}")
            # A lookup counts only the rows that it reads.
            allowed = [str(count)] if count else ["1", str(len(misfits))]
            assert [notice.split()[0] in allowed for notice in self.notices] == [True] * bool(misfits), self.notices
        self.session.execute("REFRESH MATERIALIZED VIEW v")
        assert rows("TABLE v") == [row[:2] for row in model.sql_rows()]

        def consumed() -> list[dict]:
            values = fold(self.variant.kind, self.consume())
            return sorted((model.without_dropped(self.codec.members(value)) for value in values),
                          key=lambda members: members["id"])  # fmt: skip

        # The markers of a transaction may follow its commit.
        eventually(consumed, equals=model.records(), wait_s=PATIENCE_S / 8)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("variant", VARIANTS, ids=str)
def test_an_acknowledged_record_reads_back_as_it_was_written(variant, seed, tmp_path):
    with contextlib.ExitStack() as stack:
        run = Run(variant, seed, tmp_path, stack)
        steps = [run.step_produce] * 14 + [run.step_change] * 13 + [run.step_alter] * 6 + [run.step_compact] * 2
        steps += [run.step_restart, run.step_restore, run.step_convert]
        run.chance.shuffle(steps)
        try:
            for step in steps:
                step()
                run.check()
        except Exception as error:
            error.add_note(f"Again: DLOG_SEED={seed} pytest -k '{variant}-'\n" + "\n".join(run.history))
            raise


def test_assigning_null_removes_a_misfit_from_a_record_with_a_schema(tmp_path):
    with contextlib.ExitStack() as stack:
        run = Run(Variant("keyless", "avro", is_validated=False), 1, tmp_path, stack)
        run.random_members = lambda row_id: {"id": row_id, "n": 2.5}
        run.step_produce()
        run.sql("UPDATE t SET n = NULL WHERE id = 1; UPDATE t SET s = 'z'")
        run.model.rows = {row_id: Row({"id": row_id, "n": None if row_id == 1 else 2.5, "s": "z"})
                          for row_id in run.model.rows}  # fmt: skip
        run.check()
