"""Keyed tables beside open transactions and compaction. rowstore/cut_reads_test.cc has the finer cases."""

import random
from concurrent.futures import ThreadPoolExecutor

import psycopg
import pytest
from confluent_kafka import Producer
from dlog_command import dlog
from node import Node
from sql_clients import connect
from waiting import PATIENCE_S, eventually

EAGER_COMPACTION = (
    '"min.compaction.lag.ms" = 0, "segment.ms" = 20, "min.cleanable.dirty.ratio" = 0'
)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with Node(
        tmp_path_factory.mktemp("cuts"), {"log-cleaner-backoff-ms": "10"}
    ) as running:
        yield running


def transfer(node: Node, seed: int) -> None:
    chance = random.Random(seed)
    with connect(node) as sql:
        for _ in range(8):
            with sql.transaction():
                for account, amount in zip(
                    sorted(chance.sample(range(8), 2)), (-1, 1), strict=True
                ):
                    sql.execute(
                        "UPDATE accounts SET n = n + %s WHERE id = %s",
                        (amount, account),
                    )
            assert sql.execute(
                "SELECT count(*), sum(n) FROM accounts WHERE id < 8"
            ).fetchone() == (8, 800)


def test_transfers_stay_whole_beside_open_transactions_and_an_eager_cleaner(node):
    producer = Producer(
        {"bootstrap.servers": node.bootstrap, "transactional.id": "slow"}
    )
    producer.init_transactions(PATIENCE_S)
    with connect(node) as sql, ThreadPoolExecutor(3) as pool:
        sql.execute(
            f"CREATE TABLE accounts (id INT PRIMARY KEY, n INT)"
            f" WITH (schema.validation = false, partitions = 2, {EAGER_COMPACTION})"
        )
        sql.execute("INSERT INTO accounts SELECT range, 100 FROM range(8)")
        for number in range(3):
            producer.begin_transaction()
            for partition in range(2):
                producer.produce(
                    "accounts", '{"n":1}', str(100 + number), partition=partition
                )
            assert producer.flush(PATIENCE_S) == 0
            list(pool.map(transfer, [node] * 3, range(3 * number, 3 * number + 3)))
            assert sql.execute("SELECT count(*) FROM accounts").fetchone() == (
                8 + 2 * number,
            )
            producer.commit_transaction(PATIENCE_S)


def test_raising_the_compaction_lag_restores_no_history(node):
    with connect(node) as sql:
        sql.execute(
            f"CREATE TABLE fees (id INT PRIMARY KEY, cents INT) WITH ({EAGER_COMPACTION})"
        )
        producer = Producer({"bootstrap.servers": node.bootstrap})

        def produce(cents: int) -> None:
            producer.produce("fees", f'{{"cents":{cents}}}', "1")
            assert producer.flush(PATIENCE_S) == 0

        def is_compacted() -> bool:
            produce(999)
            return "250" not in dlog(node, "consume", "fees")

        produce(250)
        then = sql.execute("SELECT clock_timestamp()::TEXT").fetchone()[0]
        eventually(is_compacted)
        sql.execute('ALTER TABLE fees SET ("min.compaction.lag.ms" = 86400000)')
        with pytest.raises(psycopg.errors.SnapshotTooOld):
            sql.execute(f"SELECT * FROM fees AT (TIMESTAMP => TIMESTAMPTZ '{then}')")
        assert sql.execute("SELECT * FROM fees").fetchall() == [(1, 999)]
