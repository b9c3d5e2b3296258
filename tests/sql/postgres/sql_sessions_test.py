"""What the node answers for sessions of SQL: advisory locks, activity, notifications, roles and privileges."""

import concurrent.futures
import contextlib
import json
import os
import signal
import subprocess

import confluent_kafka
import psycopg
import pytest
from dlog_command import dlog_at
from node import NodeCluster, suspend
from sql_clients import connect
from sql_privileges_test import PASSWORD, Guarded
from waiting import PATIENCE_S, eventually


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    made = Guarded(tmp_path_factory.mktemp("sessions"))
    with made.node:
        made.ask("root", "CREATE TABLE open (n BIGINT)", "CREATE TABLE secret (id BIGINT PRIMARY KEY)")
        yield made


@pytest.fixture
def session(guarded):
    """Opens sessions that end with the test."""
    with contextlib.ExitStack() as stack:
        yield lambda user: stack.enter_context(contextlib.closing(guarded.connect(user)))


@pytest.fixture
def beside():
    """Runs a statement on another thread."""
    pool = concurrent.futures.ThreadPoolExecutor(150)
    yield lambda connection, statement: pool.submit(outcome, connection, statement)
    pool.shutdown(wait=False)


def one(connection, statement: str, *values):
    return connection.execute(statement, values or None).fetchone()[0]


def outcome(connection, statement: str) -> str:
    """The SQLSTATE of the error, or "done"."""
    try:
        connection.execute(statement)
    except psycopg.Error as error:
        return error.sqlstate or "closed"
    return "done"


def await_waiting(connection, count: int) -> None:
    waiting = "SELECT count(*) FROM pg_locks WHERE NOT granted"
    eventually(lambda: one(connection, waiting) == count, "statements that wait for a lock")


def heard(connection, count: int) -> list[tuple[str, str]]:
    return [(told.channel, told.payload) for told in connection.notifies(timeout=PATIENCE_S, stop_after=count)]


def dlog(guarded, *words: str, text: str = "") -> str:
    return dlog_at(f"unix:{guarded.node.data}/dlog.sock", *words, text=text)


def test_a_lock_excludes_the_sessions_of_other_engines(session, beside):
    root, bob = session("root"), session("bob")
    root.execute("SELECT pg_advisory_lock(1), pg_advisory_lock(1), pg_advisory_lock_shared(2, -3)")
    assert not one(bob, "SELECT pg_try_advisory_lock(1)") and not one(bob, "SELECT pg_advisory_unlock(1)")
    assert one(bob, "SELECT pg_try_advisory_xact_lock_shared(2, -3)")
    locks = "SELECT classid, objid, objsubid, mode, pid FROM pg_locks ORDER BY 1"
    pid = root.info.backend_pid
    assert bob.execute(locks).fetchall() == [(0, 1, 1, "ExclusiveLock", pid), (2, 2**32 - 3, 2, "ShareLock", pid)]
    waiting = beside(bob, "SELECT pg_advisory_lock(1)")
    await_waiting(root, 1)
    assert one(root, "SELECT pg_blocking_pids(%s)", bob.info.backend_pid) == [pid]
    assert one(root, "SELECT pg_advisory_unlock(1)")
    await_waiting(root, 1)
    root.close()
    assert waiting.result(PATIENCE_S) == "done"


def test_a_lock_of_a_transaction_ends_with_it(session):
    root, bob = session("root"), session("bob")
    for end in ["COMMIT", "ROLLBACK", "COMMIT; BEGIN"]:
        root.execute("BEGIN; SELECT pg_advisory_xact_lock(4); SELECT pg_advisory_unlock_all()")
        assert not one(bob, "SELECT pg_try_advisory_xact_lock(4)")
        root.execute(end)
        assert one(bob, "SELECT pg_try_advisory_xact_lock(4)"), end


@pytest.mark.parametrize(("savepoint", "is_released"), [("", True), ("SAVEPOINT s", False)])
def test_a_failed_transaction_releases_its_locks_unless_it_can_resume(session, savepoint, is_released):
    root, bob = session("root"), session("bob")
    root.execute(f"BEGIN; SELECT pg_advisory_xact_lock(4); {savepoint}")
    assert outcome(root, "SELECT 1 / 0") == "22012"
    assert one(bob, "SELECT pg_try_advisory_xact_lock(4)") == is_released
    root.execute("ROLLBACK")


def test_a_wait_ends_by_cancel_time_limit_and_deadlock(session, beside):
    root, bob = session("root"), session("bob")
    root.execute("SELECT pg_advisory_lock(5)")
    bob.execute("SELECT pg_advisory_lock(6)")
    waiting = beside(bob, "SELECT pg_advisory_lock(5)")
    await_waiting(root, 1)
    assert outcome(root, "SELECT pg_advisory_lock(6)") == "40P01"
    bob.cancel()
    assert waiting.result(PATIENCE_S) == "57014"
    for setting, state in [("statement_timeout", "57014"), ("lock_timeout", "55P03")]:
        bob.execute(f"SET {setting} = '100ms'")
        assert outcome(bob, "SELECT pg_advisory_lock(5)") == state
        # The timeout also applies to the RESET.
        eventually(lambda setting=setting: outcome(bob, f"RESET {setting}"), equals="done")
    await_waiting(root, 0)


def test_statements_that_wait_leave_threads_for_the_holder(session, beside):
    holder = session("bob")
    holder.execute("SELECT pg_advisory_lock(7)")
    waiting = [beside(session("bob"), "SELECT pg_advisory_xact_lock(7)") for _ in range(128)]
    await_waiting(holder, 128)
    assert outcome(session("bob"), "SELECT pg_advisory_lock(7)") == "53000"
    holder.execute("DISCARD ALL")
    assert {each.result(PATIENCE_S) for each in waiting} == {"done"}


def test_locking_needs_the_write_privilege_and_table_locks_are_private(session):
    root, bob = session("root"), session("bob")
    with root.transaction():
        root.execute("LOCK TABLE secret")
        listed = "SELECT count(*) FROM pg_locks WHERE locktype = 'relation'"
        assert (one(root, listed), one(bob, listed)) == (1, 0)
    assert outcome(bob, "BEGIN; LOCK TABLE open") == "42501"


def test_locks_are_limited_and_go_with_their_engine(guarded, session):
    root, bob = session("root"), session("bob")
    others = set(guarded.node.engines)
    di = session("di")
    (engine,) = set(guarded.node.engines) - others
    assert outcome(di, "SELECT count(pg_advisory_lock(range)) FROM range(100, 10000)") == "53200"
    assert one(bob, "SELECT pg_try_advisory_lock(99)") and not one(bob, "SELECT pg_try_advisory_lock(100)")
    os.kill(engine, signal.SIGKILL)
    eventually(lambda: one(root, "SELECT count(*) FROM pg_locks"), "the end of its locks", equals=1)


def test_statements_of_others_are_hidden_and_untouchable(session, beside):
    root, bob, other_bob = session("root"), session("bob"), session("bob")
    root.execute("SET application_name = 'vault'; BEGIN")
    root.execute("SELECT 'pin-4711', pg_advisory_xact_lock(8)")
    row = "SELECT usename, application_name, state, query, client_addr::text FROM pg_stat_activity WHERE pid = %s"
    pid = root.info.backend_pid
    assert bob.execute(row, [pid]).fetchone() == (None, "", None, "<insufficient privilege>", None)
    # An engine that does not report within a second is listed without its activity.
    other_root = session("root")
    seen = eventually(lambda: other_root.execute(row, [pid]).fetchone(), until=lambda found: found[2])
    assert seen == ("root", "vault", "idle in transaction", "SELECT 'pin-4711', pg_advisory_xact_lock(8)", "127.0.0.1")
    for function in ["pg_cancel_backend", "pg_terminate_backend"]:
        assert outcome(bob, f"SELECT {function}({pid})") == "42501"
        assert not one(bob, f"SELECT {function}(1)")
    waiting = beside(other_bob, "SELECT pg_advisory_lock(8)")
    await_waiting(bob, 1)
    assert one(bob, "SELECT wait_event FROM pg_stat_activity WHERE pid = %s", other_bob.info.backend_pid) == "advisory"
    assert one(bob, "SELECT pg_cancel_backend(%s)", other_bob.info.backend_pid)
    assert waiting.result(PATIENCE_S) == "57014"
    assert one(root, "SELECT pg_terminate_backend(%s, 20000)", other_bob.info.backend_pid)
    assert outcome(other_bob, "SELECT 1") == "57P01"
    assert one(bob, "SELECT inet_server_port()") == bob.info.port


def test_an_engine_that_hangs_does_not_hang_the_list_of_sessions(guarded, session):
    root = session("root")
    guarded.dlog("acl", "add", "--allow", "cy", "--operation", "read", "--topic", "only-cy")
    others = set(guarded.node.engines)
    session("cy")
    (engine,) = set(guarded.node.engines) - others
    suspend(engine)
    try:
        assert one(root, "SELECT state FROM pg_stat_activity WHERE usename = 'cy'") is None
    finally:
        os.kill(engine, signal.SIGCONT)


def test_notifications_come_at_commit_to_a_client_that_only_waits(session):
    listener, sender = session("root"), session("root")
    listener.execute('LISTEN a; LISTEN "B"')
    listener.execute("BEGIN; LISTEN c; UNLISTEN a; ROLLBACK")
    assert listener.execute("SELECT pg_listening_channels()").fetchall() == [("B",), ("a",)]
    sender.execute("BEGIN; NOTIFY a, 'never'; ROLLBACK; NOTIFY c")
    sender.execute("BEGIN; NOTIFY a, 'one'; NOTIFY a, 'one'; INSERT INTO secret VALUES (1)")
    sender.execute("SELECT pg_notify('B', %s)", ["two"])
    listener.execute("SELECT 1")
    assert not list(listener.notifies(timeout=0))
    sender.execute("COMMIT")
    assert heard(listener, 2) == [("a", "one"), ("B", "two")]
    assert one(listener, "SELECT count(*) FROM secret WHERE id = 1") == 1
    assert outcome(sender, "SELECT pg_notify('a', repeat('x', 8000))") == "22023"


def test_a_listener_hears_nothing_within_a_transaction_and_itself_at_once(session):
    listener, sender = session("root"), session("root")
    got = []
    listener.add_notify_handler(lambda told: got.append((told.payload, told.pid)))
    listener.execute("LISTEN a")
    listener.execute("BEGIN")
    sender.execute("NOTIFY a, 'early'")
    listener.execute("NOTIFY a, 'own'")
    assert not got
    listener.execute("COMMIT")
    assert got == [("early", sender.info.backend_pid), ("own", listener.info.backend_pid)]
    listener.execute("UNLISTEN *")
    listener.execute("NOTIFY a")
    assert len(got) == 2


def test_kafka_clients_send_and_follow_notifications(guarded, session):
    listener = session("root")
    listener.execute("LISTEN news")
    records = b"news:with\0zero\nnews:\xff\nnews:" + b"x" * 8000 + b"\nnews:good\n"
    produce = ["kcat", "-P", "-b", guarded.node.bootstrap, "-t", "__notifications", "-K", ":", "-z", "gzip"]
    subprocess.run(produce, input=records, check=True, timeout=PATIENCE_S)
    assert heard(listener, 1) == [("news", "good")]
    listener.execute("NOTIFY news, 'from SQL'")
    assert heard(listener, 1) == [("news", "from SQL")]
    consume = ["kcat", "-C", "-e", "-q", "-b", guarded.node.bootstrap, "-t", "__notifications", "-K", ":"]
    assert subprocess.run(consume, capture_output=True, timeout=PATIENCE_S).stdout.endswith(b"news:from SQL\n")
    dlog(guarded, "topic", "delete", "__notifications")
    session("root").execute("NOTIFY news, 'anew'")
    assert heard(listener, 1) == [("news", "anew")]


def test_a_notification_batch_that_decompresses_to_more_than_2_mib_is_skipped(guarded, session):
    listener = session("root")
    listener.execute("LISTEN bulk")
    settings = {"compression.type": "gzip", "linger.ms": 60_000, "batch.size": 8 << 20, "message.max.bytes": 8 << 20}
    producer = confluent_kafka.Producer({"bootstrap.servers": guarded.node.bootstrap, **settings})
    # Until the producer knows the partition, a flush can send each record in a batch of its own.
    producer.produce("__notifications", key="padding", value="", partition=0)
    assert producer.flush(PATIENCE_S) == 0
    # The padding is for another channel, but shares its batch with the notification.
    for payload, padding_bytes in (("skipped", 3 << 20), ("delivered", 1 << 20)):
        producer.produce("__notifications", key="bulk", value=payload, partition=0)
        producer.produce("__notifications", key="padding", value=b"x" * padding_bytes, partition=0)
        assert producer.flush(PATIENCE_S) == 0
    assert heard(listener, 1) == [("bulk", "delivered")]
    guarded.node.wait_for_log("skipped a batch of notifications")


def test_notifications_follow_the_rules(session):
    root, bob = session("root"), session("bob")
    assert [outcome(bob, "LISTEN a"), outcome(bob, "NOTIFY a")] == ["42501", "42501"]
    root.execute("GRANT SELECT ON __notifications TO cy")
    cy = session("cy")
    assert [outcome(cy, "LISTEN a"), outcome(cy, "NOTIFY a")] == ["done", "42501"]
    root.execute("REVOKE SELECT ON __notifications FROM cy")
    root.execute("NOTIFY a, 'pin-4711'")
    with pytest.raises(psycopg.OperationalError):
        heard(cy, 1)


def test_a_listener_that_falls_far_behind_is_ended(session):
    listener, sender = session("root"), session("root")
    listener.execute("LISTEN flood")
    listener.execute("BEGIN")
    sender.execute("SELECT count(pg_notify('flood', range || repeat('x', 7900))) FROM range(4300)")
    there = f"SELECT count(*) FROM pg_stat_activity WHERE pid = {listener.info.backend_pid}"
    eventually(lambda: one(sender, there), "the end of the listener", equals=0)
    assert outcome(listener, "COMMIT") == "54000"


def test_roles_and_grants_are_the_rules_of_dlog_acl(guarded, session):
    root = session("root")
    root.execute(f"CREATE ROLE readers; CREATE USER eve PASSWORD '{PASSWORD}'; GRANT readers TO eve")
    root.execute("GRANT SELECT ON secret TO readers")
    assert "allow read on topic 'secret' to Role:readers" in dlog(guarded, "acl", "list")
    eve = session("eve")
    assert [outcome(eve, "SELECT * FROM secret"), outcome(eve, "INSERT INTO secret VALUES (9)")] == ["done", "42501"]
    asked = """SELECT has_table_privilege('secret', 'SELECT'), has_table_privilege('secret', 'INSERT, DELETE'),
        has_schema_privilege('public', 'CREATE'), pg_has_role('readers', 'MEMBER'), pg_has_role('dlog', 'USAGE')"""
    assert eve.execute(asked).fetchone() == (True, False, False, True, False)
    of_user = "SELECT has_table_privilege(%s, oid, 'SELECT') FROM pg_class WHERE relname = 'secret'"
    assert one(root, of_user, "eve") and not one(root, of_user, "bob")
    assert eve.execute("FROM dlog_table_grants()").fetchall() == [("readers", "public", "secret", "SELECT")]
    # root owns the table that eve can read.
    assert one(eve, "SELECT list(rolname ORDER BY rolname) FROM pg_roles") == ["dlog", "eve", "readers", "root"]
    assert outcome(eve, "SELECT has_table_privilege('bob', 'secret', 'SELECT')") == "42704"
    root.execute("DROP USER eve")
    # The node recalls a handed-off socket asynchronously.
    eventually(lambda: outcome(eve, "SELECT 1"), "the end of the session", equals="57P01")
    with pytest.raises(psycopg.OperationalError):
        session("eve")
    audit = [json.loads(line) for line in dlog(guarded, "consume", "__audit").splitlines()]
    actions = {event["action"] for event in audit if event["principal"] == "User:root" and event["event"] == "change"}
    assert {"CreateAcls", "AlterUserScramCredentials", "IncrementalAlterConfigs"} <= actions


def test_statements_outside_of_the_engine_decode_literals(session):
    root = session("root")
    root.execute(r"SET app.x = E'a\\b\x41'; LISTEN escapes; NOTIFY escapes, U&'\00e9'")
    assert one(root, "SHOW app.x") == "a\\bA"
    assert heard(root, 1) == [("escapes", "é")]
    assert outcome(root, r"SET app.x = E'\u12'") == "42601"


def test_a_grant_takes_effect_at_commit(session):
    root = session("root")
    has = "SELECT has_table_privilege('cy', 'open', 'SELECT'), has_table_privilege('cy', 'secret', 'SELECT')"
    root.execute("BEGIN; GRANT SELECT ON secret TO cy; ROLLBACK")
    assert outcome(root, "BEGIN; GRANT SELECT ON secret TO cy; SELECT nothing") == "42703"
    root.execute("COMMIT")
    root.execute("BEGIN; GRANT SELECT ON open TO cy")
    assert session("root").execute(has).fetchone() == (False, False)
    root.execute("COMMIT")
    assert root.execute(has).fetchone() == (True, False)
    assert outcome(root, "BEGIN READ ONLY; REVOKE SELECT ON open FROM cy") == "25006"


def test_a_transaction_sees_its_own_roles_and_grants(session):
    root = session("root")
    seen = """SELECT has_table_privilege('own', 'open', 'SELECT'), has_table_privilege('own', 'secret', 'SELECT'),
        (SELECT count(*) FROM pg_roles WHERE rolname = 'own'),
        (SELECT count(*) FROM dlog_table_grants() g(role) WHERE role = 'own')"""
    root.execute("BEGIN; CREATE ROLE own; GRANT SELECT ON open TO own; SAVEPOINT a; GRANT SELECT ON secret TO own")
    assert root.execute(seen).fetchone() == (True, True, 1, 2)
    root.execute("ROLLBACK TO a")
    assert root.execute(seen).fetchone() == (True, False, 1, 1)
    root.execute("ROLLBACK")
    assert outcome(root, seen) == "42704"


def test_a_grant_follows_savepoints_and_tables_of_its_transaction(session):
    root = session("root")
    root.execute("""BEGIN; CREATE TABLE people (id serial PRIMARY KEY, mail text UNIQUE); CREATE ROLE clerks ROLE di;
        GRANT ALL ON people TO clerks; SAVEPOINT a; GRANT SELECT ON secret TO clerks; ROLLBACK TO a; COMMIT""")
    di = session("di")
    insert = "INSERT INTO people (mail) VALUES ('a')"
    assert [outcome(di, insert), outcome(di, insert)] == ["done", "23505"]
    assert [outcome(di, "SELECT * FROM secret"), outcome(di, "DROP TABLE people")] == ["42501", "42501"]
    root.execute("DROP ROLE clerks")
    root.execute("BEGIN; CREATE TABLE early (n INT); CREATE ROLE wide")
    root.execute("GRANT SELECT ON ALL TABLES IN SCHEMA public TO wide")
    root.execute("CREATE TABLE late (n INT); COMMIT")
    has = "SELECT has_table_privilege('wide', 'early', 'SELECT'), has_table_privilege('wide', 'late', 'SELECT')"
    assert root.execute(has).fetchone() == (True, False)


@pytest.mark.parametrize("creation", ["CREATE ROLE {}", "CREATE USER {} PASSWORD 'secret'"])
def test_rows_tables_and_roles_commit_together_or_not_at_all(session, beside, creation):
    sessions = [session("root") for _ in range(4)]
    name = "rival_" + creation.split()[1].lower()
    sessions[0].execute(f"CREATE TABLE {name} (n INT)")
    for n, connection in enumerate(sessions):
        connection.execute(f"BEGIN; INSERT INTO {name} VALUES ({n}); CREATE TABLE {name}_{n} (n INT)")
        connection.execute(f"{creation.format(name)}; GRANT SELECT ON {name}_{n} TO {name}")
    outcomes = [commit.result() for commit in [beside(connection, "COMMIT") for connection in sessions]]
    assert sorted(outcomes) == ["42710"] * 3 + ["done"]
    winner, root = outcomes.index("done"), sessions[0]
    assert root.execute(f"SELECT n FROM {name}").fetchall() == [(winner,)]
    tables = root.execute(f"SELECT tablename FROM pg_tables WHERE tablename LIKE '{name}\\_%'").fetchall()
    assert tables == [(f"{name}_{winner}",)]
    assert one(root, f"SELECT has_table_privilege('{name}', '{name}_{winner}', 'SELECT')")
    assert outcome(root, f"BEGIN; DROP ROLE {name}; INSERT INTO {name} VALUES (1 / 0)") == "22012"
    root.execute(f"COMMIT; DROP ROLE {name}")


@pytest.mark.parametrize("failure", [
    "GRANT SELECT ON open TO nobody", "DROP ROLE nobody", "SET statement_timeout = 'x'", "SET ROLE nobody",
    "EXECUTE nothing", "FETCH FROM nothing", "DEALLOCATE nothing", "COPY open FROM STDIN (FORMAT nonsense)"])
def test_an_error_that_the_engine_does_not_see_aborts_the_transaction(session, failure):
    root = session("root")
    root.execute("BEGIN; INSERT INTO open VALUES (-77)")
    assert outcome(root, failure) != "done"
    assert outcome(root, "SELECT 1") == "25P02"
    assert root.execute("COMMIT").statusmessage == "ROLLBACK"
    assert one(root, "SELECT count(*) FROM open WHERE n = -77") == 0


def test_a_transaction_revokes_on_a_table_that_it_drops_and_gives_one_to_its_new_user(session):
    root = session("root")
    root.execute("CREATE ROLE former; CREATE TABLE reused (n INT); GRANT SELECT ON reused TO former")
    root.execute("BEGIN; REVOKE SELECT ON reused FROM former; DROP TABLE reused; COMMIT")
    root.execute("BEGIN; CREATE USER heir; CREATE TABLE reused (n INT); ALTER TABLE reused OWNER TO heir; COMMIT")
    assert not one(root, "SELECT has_table_privilege('former', 'reused', 'SELECT')")
    assert one(root, "SELECT tableowner FROM pg_tables WHERE tablename = 'reused'") == "heir"
    root.execute("DROP TABLE reused PURGE; DROP ROLE former, heir")


def test_a_stranger_changes_no_rights_and_learns_nothing_by_trying(guarded, session):
    bob = session("bob")
    rules = dlog(guarded, "acl", "list")
    for statement in [
        "GRANT SELECT ON secret TO bob", "GRANT SELECT ON nowhere TO nobody", "ALTER ROLE bob SUPERUSER",
        "DROP USER root", "ALTER USER root PASSWORD 'x'", "CREATE ROLE mine",
        "ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC",
    ]:  # fmt: skip
        assert outcome(bob, statement) == "42501", statement
    for statement in ["SET ROLE root", "SET SESSION AUTHORIZATION root"]:
        assert outcome(bob, statement) == "0A000", statement
    assert outcome(bob, "SELECT set_config('role', 'root', false)") == "55P02"
    bob.execute("SET ROLE bob; RESET ROLE; SET SESSION AUTHORIZATION DEFAULT")
    assert dlog(guarded, "acl", "list") == rules
    refusal = '"event":"refusal","principal":"User:bob","host":"127.0.0.1","client_id":"dlog-sql","action":"GRANT"'
    eventually(lambda: refusal in dlog(guarded, "consume", "__audit"), "the refusal in the audit")


def test_an_administrator_shares_no_engine_with_other_users(guarded, session):
    session("di")
    guarded.dlog("user", "add", "fay", "--password-file", str(guarded.node.data.parent.parent / "password"))
    guarded.dlog("acl", "add", "--allow", "fay", "--operation", "alter", "--cluster")
    others = set(guarded.node.engines)
    session("fay")
    assert set(guarded.node.engines) - others


def test_libpq_authenticates_with_a_password_that_saslprep_changes(guarded, session):
    session("root").execute(r"CREATE USER hal PASSWORD E'long²\\word'")
    with psycopg.connect(f"postgresql://hal@127.0.0.1:{guarded.port}/dlog", password="long²\\word") as hal:
        assert one(hal, "SELECT current_user") == "hal"


def test_no_password_is_shown_or_logged(guarded, session):
    root, other = session("root"), session("root")
    for statement in ["CREATE USER gil PASSWORD 'tulip-4711'", "ALTER USER gil PASSWORD tulip-4711"]:
        outcome(root, statement)
        query = f"SELECT query FROM pg_stat_activity WHERE pid = {root.info.backend_pid}"
        shown = eventually(lambda query=query: one(other, query), "the engine reports in time")
        assert shown.endswith("USER gil PASSWORD ...")
    assert "tulip" not in guarded.node.log + dlog(guarded, "consume", "__audit")


@pytest.mark.full
def test_locks_and_notifications_reach_all_nodes(tmp_path, beside):
    with NodeCluster(tmp_path, steady_leaders=False) as cluster:
        nodes = list(cluster.nodes.values())
        first, second, third = (connect(node) for node in nodes)
        first.execute("LISTEN a")
        second.execute("NOTIFY a, 'far'")
        assert heard(first, 1) == [("a", "far")]
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            for key in range(100, 130):
                ask = f"SELECT pg_try_advisory_lock({key})"
                assert sum(pool.map(one, [first, second, third], [ask] * 3)) == 1
        first.execute("SELECT pg_advisory_lock(1)")
        assert not one(second, "SELECT pg_try_advisory_lock(1)")
        first.execute("SELECT pg_advisory_unlock(1)")
        assert one(second, "SELECT pg_try_advisory_lock(1)")
        waiting = beside(first, "SELECT pg_advisory_lock(1)")
        nodes[1].kill()
        assert waiting.result(PATIENCE_S) == "done"
        # Alone, the first node cannot know that the others do not give the lock away.
        nodes[2].kill()
        with pytest.raises(psycopg.OperationalError):
            heard(first, 1)
        nodes[0].wait_for_log("too few nodes confirm its advisory lock")
        assert outcome(connect(nodes[0]), "SELECT pg_try_advisory_lock(2)") == "57P03"
