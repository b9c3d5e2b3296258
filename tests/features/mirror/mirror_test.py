"""`dlog mirror` between real nodes. The simulator's tests are in src/features/mirror."""

import base64
import contextlib
import itertools
import json
import os
import random
import subprocess
import threading
import time
import urllib.request

import confluent_kafka
import psycopg
import pytest
from certificates import Authority
from disks import mount_small, unmount
from mirrors import RunningMirror, commit, committed, dlog, mirror, records
from node import BINARY, Node, answers, free_port
from waiting import PATIENCE_S, eventually

SMALL = {"cores": "1", "offsets-topic-num-partitions": "1", "transaction-state-log-num-partitions": "1"}


@pytest.fixture
def east(tmp_path):
    with Node(tmp_path / "east", SMALL) as node:
        yield node


@pytest.fixture
def west(tmp_path):
    with Node(tmp_path / "west", SMALL) as node:
        yield node


def produce(site, topic: str, lines: str, *words: str, code: int | None = 0) -> subprocess.CompletedProcess:
    return dlog("produce", topic, "--quiet", "--bootstrap", site.bootstrap, *words, lines=lines, code=code)


def values(site, topic: str) -> list[str]:
    return [record["value"] for record in records(site, topic)]


class Load(threading.Thread):
    """Writes numbers until the topic refuses them, or `is_wanted` turns false."""

    def __init__(self, site):
        super().__init__(daemon=True)
        settings = {"enable.idempotence": True, "linger.ms": 2, "reconnect.backoff.max.ms": 100, "log_level": 0}
        self.producer = confluent_kafka.Producer({"bootstrap.servers": site.bootstrap, **settings})
        self.acknowledged: dict[tuple[int, int], str] = {}
        self.is_wanted = True
        self.start()

    def delivered(self, error, message) -> None:
        if error:
            self.is_wanted = False
        else:
            self.acknowledged[message.partition(), message.offset()] = message.value().decode()

    def run(self) -> None:
        try:
            for number in itertools.takewhile(lambda _: self.is_wanted, itertools.count()):
                self.producer.produce("t", str(number), partition=number % 3, on_delivery=self.delivered)
                self.producer.poll(0)
                time.sleep(0.002)
            self.producer.flush(5)
        except (confluent_kafka.KafkaException, SystemError):
            pass  # A refused batch is fatal for an idempotent producer.

    def wait_for_more(self) -> None:
        wanted = len(self.acknowledged) + 30
        eventually(lambda: len(self.acknowledged) > wanted, "more records are acknowledged")


@pytest.mark.parametrize("kills", [3, pytest.param(60, marks=pytest.mark.full)])
def test_nothing_is_lost_or_doubled_when_sites_mirror_and_takeover_are_killed(tmp_path, east, west, kills):
    dlog("topic", "create", "t", "--partitions", 3, "--bootstrap", east.bootstrap)
    load = Load(east)
    rng = random.Random(kills)
    with RunningMirror(tmp_path, east, west) as running:
        for victim in itertools.islice(itertools.cycle([running, west, east]), kills):
            load.wait_for_more()
            victim.kill()
            victim.start()
        load.wait_for_more()
        commit(east, "billing", "t", 7)
        for _ in range(kills):
            command = [BINARY, "mirror", "failover", "--from", east.bootstrap, "--to", west.bootstrap]
            with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as takeover:
                time.sleep(rng.uniform(0.01, 0.1))
                takeover.kill()
        mirror("failover", east, west)
        load.is_wanted = False
        load.join()
        running.process.terminate()
        assert running.process.wait(PATIENCE_S) == 0, running.log

    found = {(record["partition"], record["offset"]): record["value"] for record in records(west, "t")}
    assert {place: value for place, value in load.acknowledged.items() if place[1] >= 0}.items() <= found.items()
    assert set(load.acknowledged.values()) <= set(found.values())
    assert len(set(found.values())) == len(found)
    assert committed(west, "billing", "t") == 7
    assert "POLICY_VIOLATION" in produce(east, "t", "refused\n", code=1).stderr
    produce(west, "t", "at west\n")
    mirror("failback", west, east, "--once")
    assert records(east, "t") == records(west, "t")


def test_metrics_show_the_lag_and_a_source_that_is_away(tmp_path, east, west):
    port = free_port()

    def metrics() -> dict[str, float]:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=PATIENCE_S) as answer:
            lines = [line.split() for line in answer.read().decode().splitlines() if not line.startswith("#")]
        return {name: float(value) for name, value in lines}

    produce(east, "t", "a\nb\n")
    with RunningMirror(tmp_path, east, west, "--http", f"127.0.0.1:{port}", "--timeout-ms", "1000") as running:
        eventually(lambda: answers(port) and metrics()["dlog_mirror_copied_bytes_total"] > 0, "records are copied")
        eventually(lambda: metrics().get('dlog_mirror_lag_records{topic="t"}'), "there is no lag", equals=0)
        east.kill()
        eventually(lambda: metrics()["dlog_mirror_problems"] > 0, "the source is missed")
        eventually(lambda: "at the source" in running.log, "the mirror says so")
    assert "--force" in mirror("failover", east, west, code=3).stderr
    asked = mirror("failover", east, west, "--force", code=1)
    assert "will be missing" in asked.stderr and "nothing was changed" in asked.stderr
    produce(west, "t", "refused\n", code=1)


def test_each_site_has_its_own_sign_in_and_users_are_copied(tmp_path, west, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("XDG_CONFIG_HOME", raising=False)
    authority, ports = Authority(tmp_path), [free_port(), free_port()]
    password = tmp_path / "password"
    password.touch(0o600)
    password.write_text("sesame")
    settings = {
        "listen": f"127.0.0.1:{ports[0]},sasl+tls://127.0.0.1:{ports[1]}", "super-users": "User:ann",
        "ssl-keystore-location": str(authority.issue("east")),
    }
    with Node(tmp_path / "east", SMALL | settings, port=ports[0]) as east:
        dlog("user", "add", "ann", "--password-file", password, "--bootstrap", east.bootstrap)
        produce(east, "t", "a\n")
        dlog("profile", "add", "east", "--bootstrap", f"127.0.0.1:{ports[1]}", "--ca", authority.certificate,
             "--user", "ann", "--password-file", password)
        dlog("mirror", "--from", "east", "--to", f"unix:{west.data}/dlog.sock", "--once", "--users")
    assert values(west, "t") == ["a"]
    assert "ann" in dlog("user", "list", "--bootstrap", west.bootstrap).stdout


def test_a_mirror_without_privileges_on_its_journal_names_the_acl_to_add(east, west):
    def allow(*resource: str) -> None:
        dlog("acl", "add", "--allow", "ANONYMOUS", "--operation", "all", *resource, "--bootstrap", west.bootstrap)

    dlog("topic", "create", "t", "--config", "schema=n INT", "--bootstrap", east.bootstrap)
    produce(east, "t", '{"n":1}\n')
    allow("--cluster", "--topic", "t", "--group", "*")
    said = mirror("", east, west, "--once", code=1).stderr
    assert "`dlog acl add --allow USER --operation all --topic '__mirror.*'`, or use --no-snapshots" in said
    journal = ["__mirror.a.1", "--config", "mirror.source=journal:a"]
    dlog("topic", "create", *journal, "--bootstrap", west.bootstrap, code=1)
    allow("--topic", "__mirror.*")
    produce(east, "t", '{"n":2}\n')
    mirror("", east, west, "--once")
    assert len(values(west, "t")) == 2


def test_a_table_an_encrypted_and_a_verified_topic_work_after_a_takeover(tmp_path):
    settings = SMALL | {"super-users": "User:ANONYMOUS"}
    with Node(tmp_path / "east", settings) as east, Node(tmp_path / "west", settings) as west:
        at_east, at_west = ["--bootstrap", east.bootstrap], ["--bootstrap", west.bootstrap]
        table = "CREATE TABLE users (id INT PRIMARY KEY, mail TEXT UNIQUE); INSERT INTO users VALUES (1, 'a')"
        dlog("sql", "-c", table, *at_east)
        dlog("topic", "create", "secret", "--config", "encryption=per-key", *at_east)
        dlog("topic", "create", "proven", "--config", "verification=true", *at_east)
        produce(east, "secret", "ann:one\nbob:two\n", "--key-separator", ":")
        for line in "abc":
            produce(east, "proven", f"{line}\n")
        dlog("topic", "erase", "proven", "--partition", 0, "--before", 2, *at_east)
        mirror("", east, west, "--once")
        assert values(west, "secret") == ["one", "two"]
        dlog("forget", "secret", "--key", "ann", *at_east)
        mirror("failover", east, west, "--users")
        assert "one" not in values(west, "secret") and "two" in values(west, "secret")
        dlog("prove", "proven:0@2", *at_west)
        assert "unique" in dlog("sql", "-c", "INSERT INTO users VALUES (2, 'a')", *at_west, code=1).stderr.lower()
        dlog("sql", "-c", "INSERT INTO users VALUES (2, 'b')", *at_west)
        mirror("failback", west, east, "--once")
        assert dlog("sql", "--format", "csv", "-c", "SELECT count(*) AS n FROM users", *at_east).stdout == "n\n2\n"


def test_a_takeover_that_is_mistyped_or_lacks_rights_says_so_and_changes_nothing(east, west):
    view = "CREATE TABLE t (n INT); CREATE MATERIALIZED VIEW v AS SELECT n, count(*) AS c FROM t GROUP BY n"
    dlog("sql", "-c", view, "--bootstrap", east.bootstrap)
    as_owner = f"unix:{west.data}/dlog.sock"
    dlog("mirror", "--from", east.bootstrap, "--to", as_owner, "--once")
    assert "swap --from and --to" in mirror("", west, east, "--once").stderr
    assert "give that one as --to" in mirror("failover", west, east).stderr
    assert "give that one as --to" in mirror("failover", west, east, "--force", "--yes").stderr
    assert "has no such topic" in mirror("failover", east, west, "--topics", "x*", code=1).stderr
    assert "only a super user" in mirror("failover", east, west, "--force", "--yes", code=1).stderr
    assert "write to the active cluster" in produce(west, "t", "{}\n", code=1).stderr
    assert dlog("mirror", "failover", "--to", as_owner, "--force", "--yes").stdout == "failed over t\nfailed over v\n"


@pytest.mark.full
def test_a_live_view_and_a_sequence_go_on_after_each_takeover(tmp_path):
    def sql(site, statement: str) -> list[str]:
        return dlog("sql", "--format", "csv", "-c", statement, "--bootstrap", site.bootstrap).stdout.split()[1:]

    settings = SMALL | {"super-users": "User:ANONYMOUS"}
    with Node(tmp_path / "east", settings) as east, Node(tmp_path / "west", settings) as west:
        sql(east, "CREATE TABLE sales (id SERIAL PRIMARY KEY, shop TEXT, amount INT)")
        sql(east, "CREATE MATERIALIZED VIEW sums AS SELECT shop, sum(amount) AS total FROM sales GROUP BY shop")
        for count, (leader, other) in enumerate([(east, west), (west, east), (east, west)], start=1):
            sql(leader, "INSERT INTO sales (shop, amount) VALUES ('a', 1)")
            eventually(lambda: sql(leader, "FROM sums") == [f"a,{count}"], "the view has the new row")
            mirror("failover", leader, other)
        assert sql(west, "SELECT count(DISTINCT id) FROM sales") == ["3"]


@pytest.mark.full
def test_a_replaced_query_and_its_errors_follow_a_failover(tmp_path):
    def sql(site, statement: str) -> list[str]:
        return dlog("sql", "--format", "csv", "-c", statement, "--bootstrap", site.bootstrap).stdout.split()[1:]

    settings = SMALL | {"super-users": "User:ANONYMOUS"}
    with Node(tmp_path / "east", settings) as east, Node(tmp_path / "west", settings) as west:
        sql(east, "CREATE TABLE t (n INT); INSERT INTO t VALUES (0), (2)")
        sql(east, "CREATE MATERIALIZED VIEW v AS SELECT sum(6 / n) AS x FROM t")
        mirror("", east, west, "--once")
        sql(east, "CREATE OR REPLACE MATERIALIZED VIEW v AS SELECT sum(60 / n) AS x, count(*) AS c FROM t")
        mirror("failover", east, west)
        sql(west, "INSERT INTO t VALUES (0), (3)")
        eventually(lambda: sql(west, "FROM v"), equals=["50,2"])
        assert sql(west, 'SELECT source_offset FROM "v.errors" ORDER BY 1') == ["0", "2"]


def test_a_forced_failover_under_load_keeps_tables_sequences_and_continuous_queries_in_step(tmp_path):
    def connect(site) -> psycopg.Connection:
        return psycopg.connect(host=site.host, port=site.postgres_port, user="ann", dbname="dlog", autocommit=True)

    def place_orders() -> None:
        with contextlib.suppress(psycopg.OperationalError):
            while True:
                with at_east.transaction():
                    (order,) = at_east.execute("INSERT INTO orders DEFAULT VALUES RETURNING id").fetchone()
                    at_east.execute("INSERT INTO items VALUES (%s), (%s)", (order, order))

    def at_west(query: str) -> list[tuple]:
        with connect(west) as sql:
            return sql.execute(query).fetchall()

    settings = SMALL | {"super-users": "User:ANONYMOUS"}
    with Node(tmp_path / "east", settings) as east, Node(tmp_path / "west", settings) as west, connect(east) as at_east:
        at_east.execute("CREATE TABLE orders (id SERIAL PRIMARY KEY) WITH (partitions = 3)")
        at_east.execute("CREATE TABLE items (order_id INT)")
        at_east.execute("CREATE TABLE shipments (order_id INT)")
        at_east.execute("CREATE CONTINUOUS QUERY ship INTO shipments AS SELECT order_id FROM items")
        mirror("", east, west, "--once", "--trust-view-owners")
        load = threading.Thread(target=place_orders)
        load.start()
        with RunningMirror(tmp_path, east, west, "--trust-view-owners"):
            eventually(lambda: len(records(west, "shipments")) > 20, "the mirror copies the query's output")
            east.kill()
        load.join()
        said = mirror("failover", east, west, "--force", "--yes").stderr
        assert "the tables are at the source's snapshot" in said and "warning" not in said
        assert "__mirror" not in dlog("topic", "list", "--bootstrap", west.bootstrap).stdout
        items = at_west("SELECT order_id FROM items ORDER BY 1")
        assert items == sorted(2 * at_west("SELECT id FROM orders"))
        assert at_west("SELECT nextval('orders_id_seq')")[0] > items[-1]
        at_west("INSERT INTO items VALUES (0) RETURNING 1")
        eventually(lambda: at_west("SELECT order_id FROM shipments ORDER BY 1"), "each item is shipped once",
                   equals=[(0,), *items])


@pytest.mark.full
def test_sites_that_compact_by_themselves_still_agree(tmp_path):
    settings = SMALL | {"log-cleaner-backoff-ms": "50"}
    with Node(tmp_path / "east", settings) as east, Node(tmp_path / "west", settings) as west:
        configs = ["cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0.01"]
        dlog("topic", "create", "t", *(f"--config={config}" for config in configs), "--bootstrap", east.bootstrap)
        produce(east, "t", "a:1\nb:1\nc:1\n", "--key-separator", ":")
        mirror("", east, west, "--once")
        dlog("mirror", "failover", "--to", west.bootstrap, "--force", "--yes")

        def is_compacted() -> bool:
            produce(west, "t", "a:2\n", "--key-separator", ":")
            return records(west, "t")[0]["offset"] > 0

        eventually(is_compacted, "the new site has rewritten the batch that both had")
        assert "t now mirrors the source" in mirror("failback", west, east, "--once").stderr
        assert records(east, "t")[-1] == records(west, "t")[-1]


@pytest.mark.full
@pytest.mark.skipif(os.geteuid() != 0, reason="root is required to mount a file system")
def test_a_mirror_goes_on_when_the_full_disk_of_its_target_has_room(tmp_path, east):
    data = tmp_path / "west" / "data"
    mount_small(data, 64)
    try:
        with Node(tmp_path / "west", SMALL) as west:
            (data / "ballast").write_bytes(bytes(48 << 20))
            noise = base64.b64encode(random.Random(1).randbytes(60_000)).decode() + "\n"
            produce(east, "t", noise * 250)
            with RunningMirror(tmp_path, east, west) as running:
                eventually(lambda: "disk is full" in running.log, "the mirror says that the disk is full")
                (data / "ballast").unlink()
                eventually(lambda: "all problems are resolved" in running.log, "the mirror goes on")
                eventually(lambda: json.loads(mirror("status", east, west, "--json").stdout)["lag"], "no lag", equals=0)
            assert records(west, "t") == records(east, "t")
    finally:
        unmount(data)
