"""Suspended sessions, users' own passwords, and the sessions of deleted users (docs/guides/cluster/security.md)."""

import concurrent.futures
import http.client
import random
import time

import psycopg
import pytest
from confluent_kafka import Producer
from ended_sessions import session_ends
from protected_nodes import PASSWORD, AuthenticatingNode, as_owner
from psycopg import errors
from tenant_clients import User, value
from waiting import PATIENCE_S, eventually


@pytest.fixture
def node(tmp_path):
    """Ann and Bob compete for one engine."""
    with AuthenticatingNode(tmp_path, {"sql-engines-max": "2"}) as started:
        as_owner(started, "user", "add", "bob", "--password-file", started.password_file)
        yield started


def take_engine(node) -> None:
    eventually(User(node, "bob").connect, ignoring=psycopg.OperationalError).close()


def test_a_suspended_session_keeps_its_state(node):
    state = """SELECT now()::date::text LIKE '%.%', '2020-01-01 00:00Z'::timestamptz::text, current_setting('app.id'),
        current_setting('application_name'), pg_backend_pid(), lastval(), currval('ann_t_id_seq'),
        current_setting('app.undone')"""
    with User(node, "ann").connect(application_name="pool") as sql, User(node, "root").connect() as root:
        sql.execute("CREATE TABLE ann_t (id SERIAL PRIMARY KEY, n INT)")
        sql.execute("INSERT INTO ann_t (n) VALUES (5)")
        sql.execute("SET TIME ZONE 'Asia/Tokyo'; SET app.id = '7'; SET default_transaction_read_only = on")
        sql.execute("BEGIN; SET LOCAL app.undone = 5; COMMIT")
        sql.execute("PREPARE everything AS SELECT * FROM ann_t")
        before = sql.execute(state).fetchone()
        for _ in range(2):
            assert value(sql, "SELECT n FROM ann_t WHERE id = %s", 1, prepare=True) == 5
            take_engine(node)
            assert node.metric("dlog_sql_sessions_suspended") == 1
            assert value(root, "SELECT state FROM pg_stat_activity WHERE usename = 'ann'") == "idle"
            assert sql.execute(state).fetchone() == before
        with pytest.raises(errors.ReadOnlySqlTransaction):
            sql.execute("DELETE FROM ann_t")
        root.execute("ALTER TABLE ann_t ADD COLUMN added INT")
        with pytest.raises(errors.FeatureNotSupported, match="cached plan"):
            sql.execute("EXECUTE everything")
        take_engine(node)
        assert value(root, f"SELECT pg_terminate_backend({sql.info.backend_pid})")
        with session_ends(sql, errors.AdminShutdown):
            sql.execute("SELECT 1")


def test_a_session_with_other_state_keeps_its_engine(node):
    cases = {
        "CREATE TEMP TABLE scratch AS SELECT 1 AS n": "SELECT n FROM scratch",
        "BEGIN; SET LOCAL app.id = 1": "SELECT current_setting('app.id')::int",
        "DECLARE held CURSOR WITH HOLD FOR SELECT 1": "FETCH held",
        "SET as_of = '2020-01-01'": "SELECT 1",
    }
    sessions = [User(node, "ann").connect() for _ in cases]
    for sql, statement in zip(sessions, cases):
        sql.execute(statement)
    with pytest.raises(psycopg.OperationalError, match="sql.engines.max"):
        User(node, "bob").connect()
    assert node.metric("dlog_sql_sessions_suspended") == 0
    for sql, query in zip(sessions, cases.values()):
        with sql:
            assert value(sql, query) == 1


@pytest.mark.full
def test_statements_that_race_with_suspensions_get_their_own_results(node):
    def work(name: str) -> None:
        with eventually(User(node, name).connect, ignoring=psycopg.OperationalError) as sql:
            for number in range(300):
                if node.log.count("stopped the idle SQL engine") > 8:
                    break
                assert value(sql, "SELECT %s::int", number) == number
                time.sleep(random.uniform(1.98, 2.1))  # An engine is taken after two idle seconds.

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(work, ("ann", "bob")))
    assert node.log.count("stopped the idle SQL engine") > 8


def test_users_change_only_their_own_passwords(node):
    bob = User(node, "bob")
    assert "AUTHORIZATION_FAILED" in bob.run("user", "add", "ann", "--password-file", "-", text="stolen", code=1)
    with bob.connect() as sql:
        bob.run("user", "add", "bob", "--password-file", "-", text="second")
        bob.connect(password="second").close()
        for statement in ("ALTER USER ann PASSWORD 'x'", "ALTER USER bob PASSWORD 'x' SUPERUSER"):
            with pytest.raises(errors.InsufficientPrivilege):
                sql.execute(statement)
        sql.execute("ALTER USER CURRENT_USER PASSWORD 'third'")
    bob.connect(password="third").close()


@pytest.mark.parametrize("is_suspended", [False, True])
def test_deleting_a_user_ends_its_sessions_even_if_the_name_is_reused(node, is_suspended):
    ann, failures = User(node, "ann"), []
    producer = Producer(ann.kafka | {"error_cb": failures.append})
    producer.produce("ann_log", "before")
    assert producer.flush(PATIENCE_S) == 0
    web = http.client.HTTPConnection("127.0.0.1", node.http_port)

    def web_status() -> int:
        web.request("GET", "/v1/whoami", headers=ann.headers)
        with web.getresponse() as response:
            return response.read() and response.status

    with ann.connect() as sql:
        if is_suspended:
            take_engine(node)
        assert web_status() == 200
        as_owner(node, "user", "delete", "ann")
        as_owner(node, "user", "add", "ann", "--password-file", "-", text=PASSWORD + "new")
        with session_ends(sql, errors.AdminShutdown, match="user was deleted"):
            eventually(lambda: not sql.execute("SELECT 1"))
    assert web_status() == 401
    producer.produce("ann_log", "after")
    eventually(lambda: producer.poll(0.1) and "_AUTHENTICATION" in str(failures))
    assert as_owner(node, "consume", "ann_log") == "before\n"
