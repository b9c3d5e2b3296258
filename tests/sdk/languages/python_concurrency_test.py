"""SQL transactions under contention, in threads and in asyncio tasks."""

import asyncio
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import dlog
import dlog.aio
import pytest
from dlog._waiting import CONCURRENCY
from waiting import PATIENCE_S

WAITERS = CONCURRENCY + 4


@pytest.fixture
def counter(client, name):
    client.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, n INT); INSERT INTO {name} VALUES (1, 0), (2, 0)")
    return name


@pytest.fixture
def in_asyncio(node):
    """Runs `main(client)` without a default executor."""

    class NoExecutor(ThreadPoolExecutor):
        def submit(self, *_):
            raise AssertionError("the client has used the default executor")

    async def run(main):
        asyncio.get_running_loop().set_default_executor(NoExecutor())
        async with await dlog.aio.connect(**node.options, timeout=PATIENCE_S) as client, asyncio.timeout(PATIENCE_S):
            await main(client)

    return lambda main: asyncio.run(run(main))


async def count_sessions(client, text):
    query = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND starts_with(query, %s)"
    return await (await client.query_sql(query, [text])).scalar()


def count_threads():
    return sum(thread.name == "dlog-aio" for thread in threading.enumerate())


@pytest.mark.parametrize(
    ("isolation", "sees_commits", "allows_write_skew"),
    [("read committed", True, True), ("repeatable read", False, True), ("serializable", False, False)],
)
def test_each_isolation_level_has_its_anomalies(client, counter, isolation, sees_commits, allows_write_skew):
    try:
        with client.sql_transaction(isolation=isolation) as transaction:
            assert transaction.query_sql(f"SELECT sum(n) FROM {counter}").scalar() == 0
            client.execute(f"UPDATE {counter} SET n = 1 WHERE id = 1")
            assert transaction.query_sql(f"SELECT sum(n) FROM {counter}").scalar() == sees_commits
            transaction.execute(f"UPDATE {counter} SET n = 1 WHERE id = 2")
    except dlog.ConflictError:
        pass
    assert client.query_sql(f"SELECT n FROM {counter} WHERE id = 2").scalar() == allows_write_skew


def test_an_unknown_isolation_level_is_rejected(client):
    with pytest.raises(dlog.UsageError, match="isolation must be"), client.sql_transaction(isolation="serializable;"):
        pass


def test_retried_increments_of_threads_and_tasks_are_not_lost(client, counter, in_asyncio):
    select, update = f"SELECT n + 1 FROM {counter} WHERE id = 1", f"UPDATE {counter} SET n = %s WHERE id = 1"
    all_have_read, attempts, results = threading.Barrier(4), itertools.count(), []

    def increment(transaction):
        value = transaction.query_sql(select).scalar()
        if next(attempts) < 4:
            all_have_read.wait(PATIENCE_S)
        transaction.execute(update, [value])
        return value

    async def increment_async(transaction):
        value = await (await transaction.query_sql(select)).scalar()
        await transaction.execute(update, [value])
        return value

    async def main(own):
        calls = (own.run_sql_transaction(increment_async, isolation="serializable") for _ in range(4))
        results.extend(await asyncio.gather(*calls))

    with ThreadPoolExecutor(4) as threads:
        results.extend(threads.map(lambda _: client.run_sql_transaction(increment), range(4)))
    in_asyncio(main)
    assert sorted(results) == list(range(1, 9))


@pytest.mark.parametrize(
    ("error", "timeout"),
    [
        (dlog.ConflictError("a serialization failure", "40001"), 0),
        (dlog.ConflictError("a lease has another holder", "55P03"), None),
        (dlog.OutcomeUnknownError("a lost commit", "40003"), None),
    ],
)
def test_only_a_serialization_failure_is_retried_and_only_in_time(client, counter, error, timeout):
    calls = []

    def fail(transaction):
        calls.append(transaction.execute(f"DELETE FROM {counter}").rowcount)
        raise error

    with pytest.raises(type(error)):
        client.run_sql_transaction(fail, timeout=timeout)
    assert (calls, client.query_sql(f"SELECT count(*) FROM {counter}").scalar()) == ([2], 2)


def test_the_blocking_client_rejects_a_coroutine_function(client):
    async def function(_):
        pass

    with pytest.raises(dlog.UsageError, match="dlog.aio"):
        client.run_sql_transaction(function)


def test_tasks_wait_for_a_row_lock_without_threads_while_its_holder_continues(counter, in_asyncio):
    update = f"UPDATE {counter} SET n = n + 1 WHERE id = 1"

    async def main(client):
        async with asyncio.TaskGroup() as tasks, client.sql_transaction() as transaction:
            await transaction.execute(update)
            for _ in range(WAITERS):
                tasks.create_task(client.execute(update))
            while await count_sessions(client, update) < WAITERS:
                await asyncio.sleep(0.05)
            assert count_threads() == 0
            await client.produce(f"{counter}.log", "the holder can still use the client")
            await client.execute(f"UPDATE {counter} SET n = 1 WHERE id = 2")
        assert await (await client.query_sql(f"SELECT sum(n) FROM {counter}")).scalar() == WAITERS + 2

    in_asyncio(main)


def test_tasks_wait_for_a_lease_while_its_holder_releases_it(name, in_asyncio):
    async def main(client):
        leases, tokens = await client.leases(name), []

        async def take_turn():
            async with await leases.lock("lock", ttl=PATIENCE_S) as lock:
                tokens.append(lock.token)

        await take_turn()
        await asyncio.gather(*(take_turn() for _ in range(WAITERS)))
        assert tokens == sorted(set(tokens))

    in_asyncio(main)


def test_a_burst_of_tasks_shares_few_connections(in_asyncio, monkeypatch):
    monkeypatch.setattr(dlog._waiting, "_SLOT_HOLD_MAX_S", PATIENCE_S)

    async def main(client):
        results = await asyncio.gather(*(client.execute("SELECT pg_backend_pid()") for _ in range(200)))
        assert len({await result.scalar() for result in results}) <= CONCURRENCY

    in_asyncio(main)


def test_tasks_read_large_results_at_the_same_time(in_asyncio):
    async def read(client, factor):
        result = await client.query_sql("SELECT range * %s AS n FROM range(400000)", [factor])
        return (await result.to_polars())["n"].sum()

    async def main(client):
        sums = await asyncio.gather(*(read(client, factor) for factor in range(4)))
        assert sums == [factor * sum(range(400_000)) for factor in range(4)]

    in_asyncio(main)


def test_tasks_share_a_transaction(counter, in_asyncio):
    async def main(client):
        async with client.sql_transaction() as transaction:
            calls = [transaction.write(counter, [{"id": 3}]), transaction.execute(f"UPDATE {counter} SET n = 1")]
            tasks = list(map(asyncio.ensure_future, calls))
            await asyncio.sleep(0)
        await asyncio.gather(*tasks)
        assert await (await client.query_sql(f"SELECT sum(n) FROM {counter}")).scalar() == 3

    in_asyncio(main)


@pytest.mark.parametrize("end", ["cancel", "leave", "close"])
def test_an_interrupted_statement_ends_on_the_node_and_releases_its_locks(client, counter, in_asyncio, end):
    sleep = f"SELECT '{counter}', pg_sleep(3600)"

    async def main(own):
        with pytest.raises(ZeroDivisionError):
            async with own.sql_transaction() as transaction:
                await transaction.execute(f"UPDATE {counter} SET n = 1")
                task = asyncio.ensure_future(transaction.execute(sleep))
                while not await count_sessions(own, sleep):
                    await asyncio.sleep(0.01)
                if end == "cancel":
                    task.cancel()
                elif end == "close":
                    await own.close()
                raise ZeroDivisionError
        with pytest.raises(asyncio.CancelledError if end == "cancel" else dlog.UnavailableError):
            await task

    in_asyncio(main)
    assert client.execute(f"UPDATE {counter} SET n = n + 2 RETURNING n").rows() == [{"n": 2}] * 2
