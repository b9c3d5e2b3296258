"""A session that holds a row lock and an open transaction in the log at the moment when its node is lost."""

import contextlib

import psycopg
from waiting import eventually

from shop.checks import check
from shop.history import History, Source
from shop.runner import RECOVERY_S
from shop.workload import Workload, connect

# A transaction buffers 32 MiB, and writes further rows to the log before its COMMIT.
SPILL = "INSERT INTO imports SELECT 'abandoned', repeat('x', 500000) FROM range(72)"


def read_imports(sql: psycopg.Connection) -> set[str]:
    return {state for (state,) in sql.execute("SELECT state FROM imports UNION ALL SELECT state FROM importers")}


class AbandonedImport(Workload):
    def set_up(self, sql):
        sql.execute("CREATE TABLE importers (id INT PRIMARY KEY, state TEXT)")
        sql.execute("INSERT INTO importers VALUES (1, 'idle')")
        sql.execute("CREATE TABLE imports (state TEXT, filler TEXT)")

    @contextlib.contextmanager
    def around_node_loss(self, client, victim):
        def begin_import() -> psycopg.Connection:
            with contextlib.ExitStack() as on_failure:
                sql = on_failure.enter_context(contextlib.closing(connect(client.shop.cluster.nodes[victim])))
                sql.execute(f"BEGIN; UPDATE importers SET state = 'abandoned'; {SPILL}")
                on_failure.pop_all()
            return sql

        def take_over() -> bool:
            sql = client.session()
            sql.execute(f"SET statement_timeout = '{RECOVERY_S}s'")
            sql.execute("UPDATE importers SET state = 'taken over'")
            sql.execute("INSERT INTO imports VALUES ('imported', '')")
            return "imported" in client.read(sql, "imports", Source.STATEMENT, read_imports)

        with contextlib.closing(eventually(begin_import, "an import begins", ignoring=psycopg.OperationalError)):
            yield
        with client.shop.recording_stall(f"after the loss of node {victim}"):
            eventually(take_over, "another node takes over the import", ignoring=psycopg.OperationalError,
                       wait_s=RECOVERY_S)

    def observe(self, client, sql, source):
        client.read(sql, "imports", source, read_imports)


@check()
def the_open_transaction_of_a_lost_node_is_aborted(history: History):
    for read in history.reads("imports", Source.STATEMENT, Source.FINAL):
        if "abandoned" in read.value:
            yield f"{read} has its rows"
