"""Counters, ids, leases and VLSNs in SQL, the Python client and the command line."""

import asyncio
import concurrent.futures
import subprocess
import time

import dlog
import dlog.aio
import psycopg
import pytest
from dlog_command import dlog_at
from node import BINARY, Node, NodeCluster, node_environment
from waiting import PATIENCE_S, eventually


def code_of(call, *arguments, **options) -> str:
    with pytest.raises(dlog.Error) as raised:
        call(*arguments, **options)
    return raised.value.code


def test_ids_and_timestamps_increase_in_sql_and_in_ranges(client, name):
    client.execute(f"CREATE TABLE {name} (id BIGINT PRIMARY KEY DEFAULT snowflake_id(), n INT)")
    client.execute(f"INSERT INTO {name} (n) SELECT * FROM range(10000)")
    client.execute(f"INSERT INTO {name} (n) VALUES (1)")
    count, last = client.execute(f"SELECT count(DISTINCT id), max(id) FROM {name}").rows()[0].values()
    ids = [last, *client.snowflake_ids(10_000), *client.snowflake_ids()]
    assert count == 10_001 and ids == sorted(set(ids)) and len({id >> 12 & 1023 for id in ids}) == 1
    assert client.execute("SELECT epoch_ms(snowflake_time(%s))", [5 << 22]).scalar() == 1_577_836_800_005
    times = [*client.timestamps(3), client.execute("SELECT hybrid_timestamp()").scalar()]
    assert times == sorted(set(times))
    assert code_of(client.timestamps, after=times[0] + 3600 * 10**9) == "55D01"
    assert code_of(client.execute, "SELECT snowflake_range(0)") == code_of(client.snowflake_ids, 0) == "22003"


def test_a_counter_is_a_sequence(client, name):
    assert [client.counter(name).next(), *client.counter(name).take(2)] == [1, 2, 3]
    client.execute(f"ALTER SEQUENCE {name} MAXVALUE 3")
    assert code_of(client.counter(name).next) == "2200H"


def test_a_lease_is_a_row_that_only_the_node_writes(client, name):
    leases = client.leases(name)
    assert leases.describe("job") is None
    lease = leases.acquire("job", ttl=PATIENCE_S, value='"é"', holder="ann")
    assert leases.describe("job") == lease
    assert code_of(leases.acquire, "job") == "55P03"
    assert code_of(leases.acquire, "other", ttl=0) == code_of(leases.acquire, "x" * 513) == "22023"
    assert code_of(client.execute, f"DELETE FROM {name}") == code_of(client.execute, f"TRUNCATE {name}") == "42809"
    with pytest.raises(dlog.RequestError, match="lease table"):
        client.execute(f"ALTER TABLE {name} ADD COLUMN more INT")
    with pytest.raises(dlog.RequestError, match=r"write\.caching=false"):
        client.admin.alter_settings(name, {"write.caching": True})
    client.execute(f"DROP TABLE {name}")
    assert leases.acquire("job").token > lease.token
    assert code_of(leases.renew, lease) == "55D03"
    client.admin.create_topic(f"{name}_plain")
    assert code_of(client.leases(f"{name}_plain").acquire, "job") == "22023"


def test_sql_resolves_a_lease_table_and_rejects_ambiguous_calls(client, name):
    acquire = "SELECT lease_acquire('{}', {}, '{}', 60000, NULL)"
    with client.postgres() as session:
        assert session.execute(acquire.format(f'"{name}"', "'job'", "ann")).fetchone()[0] > 0
        assert session.execute(acquire.format(f'public."{name}"', "'job'", "bob")).fetchone() == (None,)
        with pytest.raises(psycopg.errors.NullValueNotAllowed):
            session.execute(acquire.format(f'"{name}"', "NULL", "bob"))
        claim = acquire.format(f'"{name}"', "i::TEXT", "bob").removeprefix("SELECT ")
        with pytest.raises(psycopg.errors.FeatureNotSupported):
            session.execute(f"SELECT i FROM range(3) AS jobs (i) WHERE {claim} IS NOT NULL LIMIT 1")


@pytest.mark.parametrize(
    "query",
    [
        "SELECT count(*) FROM (SELECT {} FROM range(1)) AS x",
        "WITH x AS (SELECT {}) SELECT 1 FROM x",
        "WITH x AS (SELECT {}) SELECT 1 FROM x, x AS y",
        "SELECT 1 FROM (SELECT max({}) FROM range(1)) AS x",
        "SELECT 1 FROM (SELECT max({}) OVER () FROM range(1)) AS x",
        "SELECT i FROM (SELECT 1 AS i, {} UNION ALL SELECT 2, NULL) AS x ORDER BY i",
        "SELECT i FROM range(1) AS r (i), LATERAL (SELECT i + {}) AS x",
        "SELECT 1 FROM (SELECT (SELECT {})) AS x",
    ],
)
def test_a_call_in_an_unused_column_of_a_subquery_takes_effect_once(client, name, query):
    leases = client.leases(name)
    lease = leases.acquire("job", ttl=600)
    client.execute(f"CREATE SEQUENCE {name}_s")
    client.execute(query.format(f"lease_release('{name}', 'job', {lease.token})"))
    assert code_of(leases.renew, lease) == "55D03"
    client.execute(query.format(f"nextval('{name}_s')"))
    assert client.counter(f"{name}_s").next() == 2


def test_a_limit_in_a_subquery_also_limits_its_calls(client, name):
    client.execute(f"CREATE SEQUENCE {name}")
    client.execute(f"SELECT count(*) FROM (SELECT nextval('{name}') FROM range(100) LIMIT 3) AS x")
    assert client.counter(name).next() == 4


def test_a_view_and_a_repartition_cannot_issue_ids_or_tokens_again(node, client, name):
    client.execute(f"CREATE TABLE {name}_t (n INT)")
    with pytest.raises(dlog.Error, match="cannot call snowflake_id"):
        client.execute(f"CREATE MATERIALIZED VIEW {name}_v AS SELECT n, snowflake_id() AS id FROM {name}_t")
    client.leases(name).acquire("job")
    assert "lease table" in dlog_at(node.address, "topic", "repartition", name, f"{name}_2", "--partitions", 2, code=1)


def test_a_lock_is_renewed_until_it_is_lost(client, name):
    leases = client.leases(name)
    expiring = leases.acquire("job", ttl=0.1)
    lock = leases.lock("job", ttl=1)
    assert lock.token > expiring.token
    first = lock._valid_until
    eventually(lambda: lock._valid_until != first, "a renewal")
    leases.acquire("job", holder=lock._lease.holder)
    eventually(lambda: lock._valid_until < first, "the holder learns of its loss")
    assert not lock.is_held
    with pytest.raises(dlog.FencedError):
        lock.close()


def test_asyncio_campaigns(node, name):
    async def main():
        async with await dlog.aio.connect(**node.options) as client:
            leases = await client.leases(name)
            async with await leases.campaign("leader", "host1"):
                return (await leases.describe("leader")).value

    assert asyncio.run(main()) == "host1"


def test_python_and_the_command_line_read_each_others_vlsns(client, run, name):
    client.admin.create_topic(name, partitions=3)
    lines = [str(number) for number in range(20)]
    run(BINARY, "produce", name, "--vlsn", "cli", stdin="\n".join(lines).encode())
    records = sorted(client.consume(name), key=lambda record: -record.partition())
    reader = dlog.VlsnReader()
    assert [record.partition() for record in records[::7]] == [2, 1, 0]
    assert [each.value().decode() for record in records * 2 for each in reader.add(record)] == lines
    with client.producer() as producer:
        writer = dlog.VlsnWriter(producer, name, 3, "cli", first=20)
        assert [writer.send(value, key) for value, key in (("20", None), ("21", "key"))] == [20, 21]
        dlog.VlsnWriter(producer, name, 3, "cli", first=23).send("23")
    assert run(BINARY, "consume", name, "--vlsn", exit_code=1).split() == [*lines, "20", "21"]
    assert len([each for record in client.consume(name) for each in reader.add(record)]) == 2
    assert [record.value() for record in reader.skip_gaps()] == [b"23"]


def test_dlog_lock_returns_the_exit_code_and_kills_a_command_that_loses_the_lock(node, client, run, name):
    lock = [BINARY, "lock", "job", "--table", name, "-b", node.address]
    token = run(*lock, "--", "sh", "-c", "echo $DLOG_FENCING_TOKEN; exit 7", exit_code=7)
    words = [*lock, "--holder", "ann", "--ttl-ms", "2000", "--", "sh", "-c", "echo started; sleep 1000; :"]
    with subprocess.Popen(words, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=node_environment()) as holder:
        assert holder.stdout.readline() == b"started\n"
        leases = client.leases(name)
        assert leases.acquire("job", holder=leases.describe("job").holder).token > int(token)
        assert b"lost the lock" in holder.communicate(timeout=PATIENCE_S)[1] and holder.returncode == 1


def test_leases_need_the_privileges_of_their_table(own_node, run):
    client = own_node.connect(timeout=PATIENCE_S)
    lease = client.leases("jobs").acquire("job", ttl=PATIENCE_S)
    owner = ["-b", f"unix:{own_node.directory}/data/dlog.sock"]
    run(BINARY, "acl", "add", "--allow", "ANONYMOUS", "--operation", "read", "--topic", "jobs", *owner)
    words = ["job", "--table", "jobs", "-b", own_node.address]
    assert str(lease.token) in run(BINARY, "lease", "describe", *words)
    run(BINARY, "lease", "release", *words, str(lease.token), exit_code=1)
    assert code_of(own_node.connect().leases("jobs").release, lease) == "42501"


def test_a_restored_lease_is_honoured_and_a_lost_one_is_fenced(own_node, run, tmp_path):
    leases = own_node.connect(timeout=PATIENCE_S).leases()
    saved = leases.acquire("saved", ttl=PATIENCE_S)
    run(BINARY, "backup", "create", tmp_path / "backup", "-b", f"unix:{own_node.directory}/data/dlog.sock")
    lost = leases.acquire("lost", ttl=PATIENCE_S)
    with Node(tmp_path / "new", {"cores": "1"}) as new:
        run(BINARY, "backup", "restore", tmp_path / "backup", "-b", f"unix:{new.data}/dlog.sock")
        with dlog.connect(new.bootstrap, timeout=PATIENCE_S) as client:
            client.leases().renew(saved)
            assert code_of(client.leases().renew, lost) == "55D03"
            assert client.leases().acquire("lost").token > lost.token


@pytest.mark.full
def test_lock_holders_exclude_each_other_while_nodes_are_killed(tmp_path):
    held = []

    def contend(cluster):
        while len(held) < 600:
            try:
                with dlog.connect(cluster.bootstrap) as client, client.leases().lock("job", ttl=2) as lock:
                    for _ in range(10):
                        if (now := time.monotonic(), lock.is_held)[1]:
                            held.append((now, lock.token))
            except (dlog.UnavailableError, dlog.FencedError):
                pass

    with NodeCluster(tmp_path, steady_leaders=False) as cluster, concurrent.futures.ThreadPoolExecutor() as pool:
        contenders = [pool.submit(contend, cluster) for _ in range(3)]
        for number, node in cluster.nodes.items():
            eventually(lambda: len(held) >= 150 * number or any(each.done() for each in contenders), "more grants")
            node.kill()
            node.start()
        for each in contenders:
            each.result(PATIENCE_S)
    tokens = [token for _, token in sorted(held)]
    assert tokens == sorted(tokens)
