"""What a user of SQL can do to others, and learn of what he may not read."""

import contextlib
import os
import pathlib
import signal
import subprocess

import psycopg
import pytest
from ended_sessions import session_ends
from node import BINARY, Node, answers, free_port
from waiting import PATIENCE_S, eventually

PASSWORD = "pw-0123456789"
EVERYTHING = ["--operation", "all", "--cluster", "--topic", "*", "--group", "*"]


class Guarded:
    """A node whose port for PostgreSQL's clients asks to sign in. `root` may do everything; `bob` may read the topic
    `open` and have topics whose names begin with `ORD`."""

    def __init__(self, folder: pathlib.Path, settings: dict[str, str] | None = None):
        self.port = free_port()
        self.node = Node(folder / "node", {"postgres": f"sasl://127.0.0.1:{self.port}", **(settings or {})})
        password = folder / "password"
        password.write_text(PASSWORD)
        for user in ["root", "bob", "cy", "di"]:
            self.dlog("user", "add", user, "--password-file", str(password))
        for user in ["ANONYMOUS", "root"]:
            self.dlog("acl", "add", "--allow", user, *EVERYTHING)
        self.dlog("acl", "add", "--allow", "bob", "--consume", "--topic", "open", "--group", "*")
        self.dlog("acl", "add", "--allow", "bob", "--operation", "all", "--topic", "ORD*")
        eventually(lambda: answers(self.port), "the PostgreSQL port is open")

    def dlog(self, *words: str) -> str:
        command = [BINARY, *words, "--bootstrap", self.node.bootstrap]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=PATIENCE_S).stdout

    def connect(self, user: str) -> psycopg.Connection:
        return psycopg.connect(f"postgresql://{user}:{PASSWORD}@127.0.0.1:{self.port}/dlog", autocommit=True)

    def ask(self, user: str, *statements: str) -> str:
        """What psql says, errors too. It goes on after an error."""
        place = ["psql", "-XAtq", "-v", "VERBOSITY=verbose", f"postgresql://{user}@127.0.0.1:{self.port}/dlog"]
        commands = [word for statement in statements for word in ("-c", statement)]
        environment = {**os.environ, "PGPASSWORD": PASSWORD}
        ran = subprocess.run([*place, *commands], capture_output=True, text=True, env=environment, timeout=PATIENCE_S)
        return ran.stdout + ran.stderr


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    # With this much, one merge writes all rows of `vault` to its file, although several engines share the memory.
    made = Guarded(tmp_path_factory.mktemp("rights"), {"sql-memory-bytes": "2GiB"})
    with made.node:
        made.ask(
            "root", "CREATE TABLE open (n BIGINT)", "CREATE TABLE secret (id BIGINT PRIMARY KEY, pin VARCHAR)",
            "INSERT INTO secret VALUES (1, 'pin-4711')",
        )  # fmt: skip
        yield made


def test_the_rows_of_a_table_cannot_be_had_from_the_engine(guarded):
    # So many rows go to the table's file, whose name a plan then shows.
    fill = "INSERT INTO vault SELECT range, if(range = 1, 'pin-4711', '') FROM range(100000)"
    guarded.ask("root", "CREATE TABLE vault (id BIGINT PRIMARY KEY, pin VARCHAR)", fill)
    ask = "SELECT pin FROM vault WHERE pin <> ''"
    assert guarded.ask("root", ask) == "pin-4711\n"
    plan = guarded.ask("root", f"EXPLAIN (FORMAT JSON) {ask}")
    database = plan[plan.index("dlog_view_") :].split(".")[0].strip('\\"')
    for statement in [
        f'ALTER DATABASE "{database}" SET ALIAS TO loot', f'SELECT * FROM "{database}".main.base',
        f"UPDATE \"{database}\".main.base SET c1 = 'forged'", "SELECT * FROM pragma_database_size()",
    ]:  # fmt: skip
        said = guarded.ask("bob", statement)
        assert "ERROR" in said and "pin-4711" not in said, statement
    assert guarded.ask("root", ask) == "pin-4711\n"


def test_what_may_not_be_read_is_denied_whether_it_is_there_or_not(guarded):
    for table in ["secret", "nowhere"]:
        for statement in [f"SELECT * FROM {table}", f"DROP TABLE {table}", f"INSERT INTO {table} VALUES (1, 'x')"]:
            assert f"ERROR:  42501: permission denied for table {table}\n" in guarded.ask("bob", statement), statement
    assert "ERROR:  42P01: table nowhere does not exist\n" in guarded.ask("root", "SELECT * FROM nowhere")
    assert "ERROR:  42501: permission denied for table open\n" in guarded.ask("bob", "DROP TABLE open")
    assert "HINT" not in guarded.ask("bob", "SELECT * FROM ORDsecret")


def test_an_index_needs_the_right_to_alter_the_topic(guarded):
    guarded.dlog("acl", "add", "--allow", "bob", "--consume", "--topic", "shown", "--group", "*")
    guarded.ask("root", "CREATE TABLE shown (id BIGINT PRIMARY KEY, n BIGINT)", "CREATE INDEX numbers ON shown (n)")
    for statement in ["CREATE INDEX ON shown (n, id)", "DROP INDEX numbers"]:
        assert "ERROR:  42501: permission denied for table shown\n" in guarded.ask("bob", statement), statement
    assert guarded.ask("bob", "SELECT indexname FROM pg_indexes ORDER BY 1") == "numbers\nshown_pkey\n"


def test_a_view_of_another_user_hides_no_table(guarded):
    guarded.ask("root", "CREATE TABLE orders (what VARCHAR)", "INSERT INTO orders VALUES ('real')")
    view = "CREATE VIEW \"ORDERS\" AS SELECT 'forged' AS what"
    assert "differs only in case" in guarded.ask("bob", view)
    assert guarded.ask("root", 'SELECT what FROM "orders"', "SELECT what FROM Orders") == "real\nreal\n"
    assert "permission denied for table orders" in guarded.ask("bob", "SELECT what FROM orders")


def test_settings_of_a_session_do_not_reach_others(guarded):
    guarded.ask("bob", "SET default_order = 'DESC'", "SET default_null_order = 'nulls_first'")
    assert guarded.ask("root", "SELECT a FROM (VALUES (1), (2), (NULL)) AS t(a) ORDER BY a") == "1\n2\n\n"


def holds(pid: int, text: bytes) -> bool:
    """Whether the text is anywhere in the memory that the process has touched."""
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for line in pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines():
            places, rights = line.split()[:2]
            first, end = (int(place, 16) for place in places.split("-"))
            if (rights.startswith("rw") or "memfd" in line) and end - first < 1 << 30:
                memory.seek(first)
                with contextlib.suppress(OSError):  # The process has just unmapped the region.
                    if text in memory.read(end - first):
                        return True
    return False


def test_what_a_user_may_not_read_was_never_in_his_engine(tmp_path, monkeypatch):
    monkeypatch.setenv("SOME_PASSWORD", "env-0815")
    guarded = Guarded(tmp_path)
    with guarded.node, guarded.connect("root") as root:
        (for_root,) = guarded.node.engines
        root.execute("CREATE TABLE secret (id BIGINT PRIMARY KEY, pin VARCHAR)")
        root.execute("INSERT INTO secret VALUES (1, 'pin-' || 4711)")
        assert root.execute("SELECT min(pin) FROM secret").fetchone() == ("pin-4711",)
        with guarded.connect("bob") as bob:
            (for_bob,) = set(guarded.node.engines) - {for_root}
            with pytest.raises(psycopg.errors.InsufficientPrivilege):
                bob.execute("SELECT * FROM secret")
            assert holds(for_root, b"pin-4711")
            assert not holds(for_bob, b"pin-4711") and not holds(for_bob, b"env-0815")
            os.kill(for_bob, signal.SIGKILL)
            with session_ends(bob):
                bob.execute("SELECT 1")
        assert root.execute("SELECT count(*) FROM secret").fetchone() == (1,)


def test_a_new_right_holds_from_the_next_session_and_a_lost_one_ends_this_one(guarded):
    rule = ["--allow", "cy", "--operation", "read", "--topic", "secret"]
    guarded.dlog("acl", "add", "--allow", "cy", "--operation", "describe", "--topic", "secret")
    with guarded.connect("cy") as earlier, guarded.connect("bob") as other:
        guarded.dlog("acl", "add", *rule)
        with pytest.raises(psycopg.errors.InsufficientPrivilege, match="newer than this session"):
            earlier.execute("SELECT pin FROM secret")
        with guarded.connect("cy") as later:
            later.execute("BEGIN")
            assert later.execute("SELECT pin FROM secret").fetchone() == ("pin-4711",)
            guarded.dlog("acl", "delete", *rule)
            with pytest.raises(psycopg.OperationalError, match="has lost a privilege"):
                later.execute("SELECT pin FROM secret")
        assert earlier.execute("SELECT 1").fetchone() == other.execute("SELECT 1").fetchone() == (1,)


def test_users_with_the_same_rules_share_one_of_a_few_engines(tmp_path):
    guarded = Guarded(tmp_path, {"sql-engines-max": "3"})
    with guarded.node:
        for user in ["cy", "di"]:
            guarded.dlog("acl", "add", "--allow", user, "--operation", "read", "--topic", "news")
        with guarded.connect("cy") as cy, guarded.connect("di"):
            assert guarded.node.metric("dlog_sql_engines") == 1
            with guarded.connect("bob") as bob:
                for session in (cy, bob):
                    session.execute("BEGIN")
                assert "raise sql.engines.max" in guarded.ask("root", "SELECT 1")
                ask = [BINARY, "sql", "-c", "SELECT 1", "--bootstrap"]
                refused = subprocess.run(
                    [*ask, guarded.node.bootstrap], capture_output=True, text=True, timeout=PATIENCE_S
                )
                assert "raise sql.engines.max" in refused.stderr
                subprocess.run([*ask, f"unix:{guarded.node.data}/dlog.sock"], check=True, timeout=PATIENCE_S)
            eventually(lambda: guarded.ask("root", "SELECT 1"), "bob's engine makes room", equals="1\n")
            eventually(lambda: len(guarded.node.engines), "the node has reaped bob's engine", equals=3)
            assert cy.execute("SELECT 1").fetchone() == (1,)
        assert guarded.node.metric("dlog_sql_engines_lost_total") == 0


def test_a_rule_that_denies_ends_only_the_sessions_that_it_takes_something_from(guarded):
    guarded.dlog("acl", "add", "--allow", "di", "--operation", "read", "--topic", "news*")
    with guarded.connect("di") as session:
        guarded.dlog("acl", "add", "--deny", "di", "--operation", "read", "--topic", "weather")
        guarded.dlog("acl", "add", "--deny", "di", "--operation", "delete", "--topic", "news")
        assert session.execute("SELECT 1").fetchone() == (1,)
        guarded.dlog("acl", "add", "--deny", "di", "--operation", "read", "--topic", "news.private")
        with pytest.raises(psycopg.OperationalError, match="has lost a privilege"):
            session.execute("SELECT 1")


def test_other_users_of_the_machine_cannot_read_the_files_of_tables(guarded):
    assert guarded.ask("root", "SELECT count(*) FROM secret") == "1\n"
    modes = eventually(
        lambda: {file: file.stat().st_mode for file in guarded.node.data.glob("sql-*/**/*")},
        "no temporary file vanishes during the listing",
        ignoring=FileNotFoundError,
    )
    assert any(file.suffix == ".duckdb" for file in modes)
    assert [file for file, mode in modes.items() if mode & 0o007] == []


def test_the_time_zone_of_the_machine_changes_no_value(tmp_path, monkeypatch):
    monkeypatch.setenv("TZ", "Asia/Tokyo")
    with Node(tmp_path) as node, psycopg.connect(f"postgresql://ann@127.0.0.1:{node.postgres_port}/dlog") as session:
        assert session.execute("SELECT epoch('1970-01-01 00:00'::TIMESTAMPTZ)").fetchone() == (0,)


def test_a_user_who_only_announces_large_messages_holds_up_nobody(tmp_path):
    guarded = Guarded(tmp_path, {"cores": "1", "queued-max-request-bytes": "128MiB"})
    with guarded.node, contextlib.ExitStack() as stack:
        for _ in range(70):
            greedy = stack.enter_context(contextlib.closing(guarded.connect("bob")))
            os.write(greedy.fileno(), b"Q" + (2 << 20).to_bytes(4))
        with guarded.connect("root") as root:
            assert root.execute("SELECT length(%s)", ["x" * (3 << 20)]).fetchone() == (3 << 20,)
            # No session of bob's had to end for this.
            assert guarded.node.metric("dlog_sql_sessions") == 71
