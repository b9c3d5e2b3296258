"""Features that derive names or copy state, as the users of a tenant see them (docs/guides/cluster/tenants.md)."""

import json
import subprocess

import dlog
import psycopg
import pytest
from dlog_command import dlog_at
from node import BINARY, Node
from protected_nodes import PASSWORD, AuthenticatingNode, as_owner
from tenant_clients import FAST_ASSIGNMENT, User, dead_letter, new_tenant, usage_of, value
from waiting import PATIENCE_S, eventually


@pytest.fixture
def node(tmp_path):
    with AuthenticatingNode(tmp_path, FAST_ASSIGNMENT) as started:
        yield started


@pytest.fixture
def acme(node):
    return new_tenant(node, "acme")


def test_the_python_client_generates_a_transactional_id_in_the_namespace(node, acme):
    with dlog.connect(node.bootstrap, user=acme.name, password=PASSWORD, timeout=PATIENCE_S) as client:
        client.produce_transactional("acme..orders", b"first")
    assert acme.run("consume", "acme..orders") == "first\n"
    assert "acme..dlog-python-" in acme.run("txn", "list")


@pytest.mark.parametrize("topic", ["rival..dlq.jobs", "dlq.jobs"])
def test_a_dead_letter_topic_outside_the_namespace_is_rejected(acme, topic):
    setting = f"errors.deadletterqueue.topic.name={topic}"
    assert "acme..dlq." in acme.run("config", "set", "--group", "acme..workers", setting, code=1)


def test_a_share_group_writes_dead_letters_in_the_namespace(acme):
    acme.run("produce", "acme..jobs", text="malformed\n")
    assert dead_letter(acme, "acme..workers", "acme..jobs", "acme..dlq.jobs") == "malformed\n"


def test_a_continuous_query_is_refreshed_by_its_short_name(acme):
    with acme.connect() as sql:
        sql.execute("CREATE TABLE clicks (n INT); CREATE TABLE doubled (n INT)")
        sql.execute("CREATE CONTINUOUS QUERY doubling INTO doubled AS SELECT 2 * n AS n FROM clicks")
        sql.execute("INSERT INTO clicks VALUES (21)")
        sql.execute("REFRESH CONTINUOUS QUERY doubling")
        assert sql.execute("FROM doubled").fetchall() == [(42,)]


def test_an_import_accepts_the_short_and_the_full_name(acme):
    acme.http("/v1/import?topic=depots", "id,city\n1,Oslo\n")
    acme.http("/v1/import?topic=acme..depots", "id,city\n2,Rome\n")
    assert sorted(json.loads(line)["id"] for line in acme.run("consume", "acme..depots").splitlines()) == [1, 2]


def test_a_suspended_session_is_listed_with_its_application_name(node):
    admin = new_tenant(node, "acme", "sql.engines.max=1")
    admin.run("user", "add", "acme..ann", "--password-file", node.password_file)
    query = "SELECT application_name FROM pg_stat_activity WHERE usename = 'acme..ann'"
    with User(node, "acme..ann").connect(application_name="pool") as ann:
        ann.execute("SET application_name = billing")
        with eventually(admin.connect, ignoring=psycopg.OperationalError) as sql:
            assert node.metric("dlog_sql_sessions_suspended") == 1
            assert value(sql, query) == "billing"
        assert value(ann, query) == "billing"


def change_acl(acme: User, verb: str, table: str, **options) -> str:
    return acme.run("acl", verb, "--allow=acme..ann", "--operation=read", f"--topic=acme..{table}", **options)


def sites(source: Node, target: Node) -> list[str]:
    return ["--from", f"unix:{source.data}/dlog.sock", "--to", f"unix:{target.data}/dlog.sock"]


def mirror(source: Node, target: Node, *words: str) -> None:
    dlog_at(None, "mirror", *(words or ["--once"]), "--users", *sites(source, target))


@pytest.fixture
def target(node, acme, tmp_path):
    """An empty node. At the source, `acme` is at its ACL limit."""
    change_acl(acme, "add", "old")
    as_owner(node, "tenant", "alter", "acme", "-c", f"acls.max={usage_of(node, 'acme')['acls']}")
    assert "acls.max" in change_acl(acme, "add", "new", code=1)
    with Node(tmp_path / "target") as started:
        yield started


def test_a_tenant_at_its_acl_limit_does_not_block_a_backup(node, target, tmp_path):
    new_tenant(node, "rival")
    as_owner(node, "backup", "create", tmp_path / "backups")
    as_owner(target, "backup", "restore", tmp_path / "backups")
    assert as_owner(target, "acl", "list") == as_owner(node, "acl", "list")


def test_a_tenant_at_its_acl_limit_does_not_block_the_mirror_of_others(node, acme, target):
    mirror(node, target)
    change_acl(acme, "delete", "old")
    change_acl(acme, "add", "new")
    rival = new_tenant(node, "rival")
    rival.run("sql", "-c", "CREATE TABLE t AS SELECT 4711 AS n")
    rival.run("acl", "add", "--allow=rival..bob", "--operation=read", "--topic=rival..t")
    mirror(node, target)
    assert "rival..bob" in as_owner(target, "acl", "list")
    assert "4711" in User(target, rival.name).http("/v1/sql", "FROM t")


def test_a_mirror_copies_a_deny_beyond_the_acl_limit(node, acme, target):
    mirror(node, target)
    change_acl(acme, "delete", "old")
    acme.run("acl", "add", "--deny=acme..ann", "--operation=read", "--topic=acme..salaries")
    as_owner(node, "role", "create", "acme..readers")
    as_owner(node, "role", "grant", "acme..readers", "User:acme..ann")
    mirror(node, target)
    assert "acme..salaries" in as_owner(target, "acl", "list")
    assert as_owner(target, "role", "list") == as_owner(node, "role", "list")
    with acme.connect() as sql:
        sql.execute("CREATE TABLE t (n INT)")
        for statement in ("GRANT readers TO admin", "GRANT SELECT ON t TO readers"):
            with pytest.raises(psycopg.errors.ConfigurationLimitExceeded, match="acls.max"):
                sql.execute(statement)


def test_a_mirror_replaces_an_acl_of_a_tenant_at_its_limit(node, acme, target):
    mirror(node, target)
    change_acl(acme, "delete", "old")
    change_acl(acme, "add", "new")
    mirror(node, target)
    assert as_owner(target, "acl", "list") == as_owner(node, "acl", "list")


@pytest.mark.full  # The second update comes after a minute.
def test_a_running_mirror_keeps_updating_users_and_acls(node, acme, target):
    def state(site: Node) -> tuple[str, bool]:
        return as_owner(site, "acl", "list"), "acme..bob" in as_owner(site, "user", "list")

    with subprocess.Popen([BINARY, "mirror", "--users", *sites(node, target)]) as running:
        try:
            eventually(lambda: "acme" in as_owner(target, "tenant", "list"))
            eventually(lambda: "acme..old" in as_owner(target, "acl", "list"))
            change_acl(acme, "delete", "old")
            change_acl(acme, "add", "new")
            acme.run("user", "add", "acme..bob", "--password-file", node.password_file)
            eventually(lambda: state(target), equals=state(node), wait_s=60 + PATIENCE_S, interval_s=1)
        finally:
            running.kill()


def test_a_restarted_mirror_removes_the_users_of_a_deleted_tenant(node, acme, target):
    mirror(node, target)
    new_tenant(target, "local")
    as_owner(node, "tenant", "delete", "acme", "--yes")
    eventually(lambda: "acme" not in as_owner(node, "tenant", "list"))
    mirror(node, target)
    for kind in ("user", "acl"):
        listed = as_owner(target, kind, "list")
        assert "acme.." not in listed and "local.." in listed


def test_a_tenant_beyond_its_user_limit_does_not_block_the_users_of_others(node, acme, target):
    mirror(node, target)
    for user in ("acme..extra", "newcomer"):
        as_owner(node, "user", "add", user, "--password-file", node.password_file)
    as_owner(node, "tenant", "alter", "acme", "-c", "users.max=1")
    mirror(node, target)
    users = as_owner(target, "user", "list")
    assert "newcomer" in users and "acme..extra" not in users


def test_a_failback_removes_what_was_deleted_since_the_failover(node, acme, target):
    as_owner(node, "topic", "create", "t")
    mirror(node, target)
    mirror(node, target, "failover")
    as_owner(target, "user", "delete", acme.name)
    as_owner(target, "acl", "delete", "--allow=acme..ann", "--operation=read", "--topic=acme..old")
    mirror(target, node, "failback", "--once")
    assert acme.name not in as_owner(node, "user", "list")
    assert "acme..old" not in as_owner(node, "acl", "list")
