"""A Kafka producer that keeps a transaction open on a table while SQL writes and reads that table."""

import json

import confluent_kafka
import psycopg
from histories import ABORTED, COMMITTED
from waiting import PATIENCE_S

from shop.checks import check
from shop.history import History, Source
from shop.workload import Client, CommandError, Role, Workload

# The Kafka transaction stays open until the statements return. A slow step is repeated after this timeout, while a
# blocked one never completes, which fails the run: one must complete after each fault.
BLOCKED_AFTER_S = 5
# A stall of the machine delays all sessions, so a statement was blocked if this many transfers have overtaken it.
OVERTAKING_TRANSFERS = 20


class KafkaTransaction(Workload):
    def __init__(self):
        self.number = 0

    def set_up(self, sql):
        sql.execute("CREATE TABLE stock (id INT PRIMARY KEY, count INT) WITH (partitions = 4)")
        sql.execute("INSERT INTO stock SELECT range, 0 FROM range(16)")

    def roles(self):
        return [Role(self.read_beside_open_transaction, pause_s=3, is_background=True, follows_faults=True)]

    def read_beside_open_transaction(self, client: Client) -> None:
        producer = confluent_kafka.Producer({
            "bootstrap.servers": client.shop.cluster.bootstrap, "transactional.id": "warehouse",
            "partitioner": "murmur2_random", "log_level": 0,
        })
        try:
            producer.init_transactions(PATIENCE_S)
            producer.begin_transaction()
            for key in range(100, 116):
                producer.produce("stock", json.dumps({"count": -1}), str(key))
            producer.flush(PATIENCE_S)
            try:
                self.update_and_read(client)
            finally:
                producer.abort_transaction(PATIENCE_S)
        except confluent_kafka.KafkaException as error:
            raise CommandError(error) from error

    def update_and_read(self, client: Client) -> None:
        """Records the counts that it expects and those that it reads."""
        self.number += 1
        sql = client.session()
        sql.execute(f"SET statement_timeout = '{BLOCKED_AFTER_S}s'")

        def query(sql: psycopg.Connection) -> tuple[set[int], set[int]]:
            sql.execute(f"UPDATE stock SET count = {self.number} WHERE id < 100")
            return {self.number}, {count for (count,) in sql.execute("SELECT count FROM stock")}

        client.read(sql, "stock", Source.STATEMENT, query)


@check()
def an_open_kafka_transaction_blocks_no_reader_and_hides_no_commit(history: History):
    for read in history.reads("stock", Source.STATEMENT):
        if read.value[0] != read.value[1]:
            yield f"{read} has the counts {read.value[1]} after it has set all to {read.value[0]}"
    transfers = history.of("transfer", COMMITTED)
    for read in history.of("stock", ABORTED):
        count = sum(one.node == read.node and read.begin <= one.begin and one.end <= read.end for one in transfers)
        if read.sqlstate == "57014" and history.is_calm(read) and count >= OVERTAKING_TRANSFERS:
            yield f"{read} was blocked while {count} transfers committed on its node"
