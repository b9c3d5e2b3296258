"""The isolation, administration and life cycle of tenants (docs/guides/cluster/tenants.md)."""

import hashlib
import json
import time

import psycopg
import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AclBindingFilter, AdminClient
from dlog_command import dlog, dlog_at, plant
from node import Node
from protected_nodes import MARKER, PASSWORD, AuthenticatingNode, as_owner, files_with_marker
from psycopg import errors
from tenant_clients import User, new_tenant, usage_of, value
from waiting import PATIENCE_S, eventually

SCHEMA = {"schema": '"string"'}


@pytest.fixture
def node(tmp_path):
    with AuthenticatingNode(tmp_path) as started:
        yield started


@pytest.fixture
def acme(node):
    return new_tenant(node, "acme")


@pytest.fixture
def rival(node):
    return new_tenant(node, "rival")


def test_a_tenant_sees_no_foreign_name_whatever_the_acls_allow(node, acme, rival):
    for principal in ("*", rival.name):
        as_owner(node, "acl", "add", "--allow", principal, "--operation=all", "--cluster", "--topic=*", "--group=*")
    acme.http("/subjects/acme..events-value/versions", SCHEMA)
    with acme.connect() as own, rival.connect() as other:
        own.execute("CREATE TABLE orders (id INT PRIMARY KEY); INSERT INTO orders VALUES (1)")
        acme.run("consume", "acme..orders", "--group", "acme..billing")
        seen = [rival.run(noun, "list") for noun in ("topic", "group", "user", "role", "acl", "tenant", "txn")]
        seen += [rival.http(path) for path in ("/subjects", "/v1/cluster", "/v1/tenants", "/metrics")]
        for table in ("pg_database", "pg_roles", "pg_stat_activity", "pg_tables", "pg_locks"):
            seen.append(str(other.execute(f"SELECT * FROM {table}").fetchall()))
        assert [text for text in seen if "acme" in text or "root" in text] == []
        assert value(other, "SELECT count(*) FROM pg_stat_activity") == 1
        assert value(other, f"SELECT pg_terminate_backend({own.info.backend_pid})") is False
    with pytest.raises(psycopg.OperationalError, match="does not exist"):
        rival.connect(dbname="acme")
    for command in (
        ("consume", "acme..orders"),
        ("topic", "create", "outside"),
        ("user", "add", "acme..admin", "--password-file", node.password_file),
        ("role", "grant", "acme..administrators", rival.name),
        ("role", "grant", "rival..administrators", "ann"),
        ("role", "delete", "rival..administrators"),
        ("acl", "add", "--allow", rival.name, "--operation=read", "--topic=acme..*"),
        ("acl", "add", "--deny", "ann", "--operation=read", "--topic=rival..*"),
        ("tenant", "describe", "acme"),
        ("tenant", "alter", "rival", "-c", "disk.bytes=-1"),
    ):
        assert "AUTHORIZATION_FAILED" in rival.run(*command, code=1)
    assert "begin with 'rival..'" in rival.run("topic", "create", "outside", code=1)
    rival.http("/v1/compliance", status=403)
    client, every_acl = AdminClient(rival.kafka), AclBindingFilter("ANY", None, "ANY", None, None, "ANY", "ANY")
    deleted = client.delete_acls([every_acl])[every_acl].result()
    assert deleted and all(acl.name.startswith("rival..") for acl in deleted)
    assert "acme..administrators" in as_owner(node, "acl", "list")


def forge(user: User, topic: str, settings: dict[str, str]) -> None:
    """Gives the user a definition that has bypassed the checks of DDL, and has no tenant's prefix in its names."""
    options = [f"{name}={text}" for name, text in settings.items()]
    if "live.query" in settings:
        user.run("topic", "create", topic, *(f"--config={option}" for option in options))
    else:
        plant(User(user.node, "root").run, topic, *options, author=user.name)


def test_an_operators_ddl_does_not_run_a_tenants_view_with_its_own_privileges(node, acme, rival):
    with acme.connect() as victim, rival.connect() as hostile, User(node, "root").connect() as operator:
        victim.execute("CREATE SEQUENCE ids START 4711")
        hostile.execute("CREATE TABLE t (a INT); CREATE FUNCTION f(x INT) RETURNS INT RETURN x")
        hostile.execute("CREATE FUNCTION f(x INT, y INT) RETURNS INT RETURN x")
        query = """SELECT "rival..f"(a) AS x FROM "rival..t", range(setval('"acme..ids"', 9))"""
        forge(rival, "rival..v", {"view": query})
        # A rename does not bind the view's query, so it has no reason to fail.
        operator.execute('ALTER TABLE "rival..t" RENAME a TO b')
        with pytest.raises(errors.DependentObjectsStillExist):
            operator.execute('DROP FUNCTION "rival..f"(INT, INT)')
        with pytest.raises(errors.Error):
            operator.execute('TABLE "rival..v"')
        assert value(victim, "SELECT nextval('ids')") == 4711


def test_forged_definitions_neither_block_nor_follow_foreign_objects(node, acme, rival):
    for user, prefix in ((User(node, "root"), ""), (acme, "acme..")):
        with user.connect() as sql:
            sql.execute("CREATE TYPE status AS ENUM ('new'); CREATE DOMAIN d AS INT")
            sql.execute("CREATE FUNCTION f() RETURNS INT RETURN 1; CREATE TABLE t AS SELECT 1 AS a")
            stem = f"rival..{prefix.strip('.')}"
            columns = f"a DLOG_ENUM('{prefix}status', 'new'), b INTEGER DOMAIN ('{prefix}d' 'INTEGER')"
            forge(rival, f"{stem}copies", {"schema": columns})
            forge(rival, f"{stem}caller", {"view": f'SELECT "{prefix}f"() AS a'})
            table = {"cleanup.policy": "compact", "model": "table", "schema": "id INT"}
            forge(rival, f"{stem}reader", table | {"live.query": "SELECT 1 AS id", "live.inputs": f"{prefix}t"})
            for statement in (
                "ALTER TYPE status ADD VALUE 'confidential'",
                "ALTER DOMAIN d SET NOT NULL",
                "DROP TYPE status",
                "DROP FUNCTION f",
                "UPDATE t SET a = 2",
            ):
                sql.execute(statement)
            assert "confidential" not in rival.run("topic", "describe", f"{stem}copies")
    assert "INVALID_REQUEST" in rival.run("token", "create", "--renewer", acme.name, code=1)


def test_an_operator_does_not_copy_foreign_values_into_a_tenants_table(node, acme, rival):
    acme.run("sql", "-c", "CREATE TYPE e AS ENUM ('new', 'confidential'); CREATE SEQUENCE ids")
    forge(rival, "rival..labels", {"schema": 'a INT, b VARCHAR DEFAULT enum_range(NULL::"acme..e")::text'})
    forge(rival, "rival..counter", {"schema": """a BIGINT DEFAULT nextval('"acme..ids"')"""})
    forge(rival, "rival..copy", {"schema": "a DLOG_ENUM('acme..e', 'new')"})
    with User(node, "root").connect() as sql:
        for statement in (
            'INSERT INTO "rival..labels" (a) VALUES (1)',
            'CREATE TABLE "rival..like" (LIKE "rival..counter" INCLUDING ALL)',
        ):
            with pytest.raises(errors.InsufficientPrivilege):
                sql.execute(statement)
        sql.execute('DROP TABLE "rival..copy"')
        sql.execute('UNDROP TABLE "rival..copy"')
    assert "confidential" not in rival.run("topic", "describe", "rival..copy")


def test_only_a_database_without_a_tenant_can_use_an_outside_domain(node, acme):
    with User(node, "root").connect() as sql:
        sql.execute("CREATE DATABASE shop")
        sql.execute('CREATE DOMAIN d AS INT; CREATE TABLE "shop..t" (n d)')
        sql.execute("ALTER DOMAIN d ADD CHECK (value > 0)")
        with pytest.raises(errors.CheckViolation):
            sql.execute('INSERT INTO "shop..t" VALUES (-1)')
        with pytest.raises(psycopg.Error, match="outside the table's tenant"):
            sql.execute('CREATE TABLE "acme..t" (n d)')


def test_an_administrator_manages_users_in_sql(node, acme):
    with acme.connect() as admin:
        assert value(admin, "SELECT current_database()") == "acme"
        admin.execute("CREATE TABLE orders (id INT PRIMARY KEY); CREATE TABLE prices (n INT)")
        admin.execute(f"CREATE USER ann PASSWORD '{PASSWORD}'; GRANT SELECT ON orders TO ann")
        admin.execute("GRANT SELECT ON prices TO PUBLIC")
        assert value(admin, "SELECT has_table_privilege('ann', 'orders', 'SELECT')")
        node.run("ann", "consume", "acme..prices", code=1)
        with pytest.raises(errors.InsufficientPrivilege):
            admin.execute("ALTER USER ann SUPERUSER")
        with User(node, "acme..ann").connect() as ann:
            assert value(ann, "SELECT count(*) FROM orders, prices") == 0
            for statement in ("INSERT INTO orders VALUES (1)", "ALTER USER admin PASSWORD 'x'", "CREATE USER bob"):
                with pytest.raises(errors.InsufficientPrivilege):
                    ann.execute(statement)
            assert value(admin, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'acme..ann'")


def test_kafka_clients_and_materialized_views_work_without_the_privileged_engine(node, acme):
    with acme.connect() as sql:
        sql.execute("CREATE TABLE clicks (n INT) WITH (columns = 'always')")
        sql.execute("CREATE MATERIALIZED VIEW total AS SELECT sum(n) AS n FROM clicks")
        producer = Producer(acme.kafka | {"transactional.id": "acme..loader"})
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.produce("acme..clicks", '{"n": 7}')
        producer.commit_transaction(PATIENCE_S)
        eventually(lambda: sql.execute("SELECT n FROM total").fetchall(), equals=[(7,)])
    consumer = Consumer(acme.kafka | {"group.id": "acme..readers", "auto.offset.reset": "earliest"})
    consumer.subscribe(["^.*clicks"])
    assert consumer.poll(PATIENCE_S).value() == b'{"n": 7}'
    consumer.close()
    assert "acme..total" in acme.run("view", "list")
    assert len(node.engines) == 1 and not node.column_builders


def test_notifications_and_advisory_locks_are_separate(acme, rival):
    def mask(database: bytes) -> int:
        return int.from_bytes(hashlib.sha256(database).digest()[:8], "big", signed=True)

    with acme.connect() as own, acme.connect() as colleague, rival.connect() as other:
        own.execute("LISTEN jobs; SELECT pg_advisory_lock(1)")
        assert not value(colleague, "SELECT pg_try_advisory_lock(1)")
        for key in (1, 1 ^ mask(b"acme") ^ mask(b"rival")):
            assert value(other, f"SELECT pg_try_advisory_lock({key})")
        assert own.execute("SELECT objid FROM pg_locks WHERE locktype = 'advisory'").fetchall() == [(1,)]
        other.execute("NOTIFY jobs, 'foreign'")
        colleague.execute("NOTIFY jobs, 'own'")
        assert next(own.notifies(timeout=PATIENCE_S, stop_after=1)).payload == "own"


def test_each_tenant_has_its_own_telemetry(node, acme, rival):
    now = str(time.time_ns() - 10**9)
    users = dict(enumerate((acme, rival, User(node, "root"))))
    for number, user in users.items():
        resource = {"resource": {"attributes": [{"key": "service.name", "value": {"stringValue": user.name}}]}}
        metric = {"name": "load", "gauge": {"dataPoints": [{"timeUnixNano": now, "asDouble": number}]}}
        span = {"traceId": "1" * 32, "spanId": "2" * 16, "name": "s", "startTimeUnixNano": now, "endTimeUnixNano": now}
        line = {"timeUnixNano": now, "body": {"stringValue": "started"}}
        user.http("/v1/metrics", {"resourceMetrics": [resource | {"scopeMetrics": [{"metrics": [metric]}]}]})
        user.http("/v1/traces", {"resourceSpans": [resource | {"scopeSpans": [{"spans": [span]}]}]})
        user.http("/v1/logs", {"resourceLogs": [resource | {"scopeLogs": [{"logRecords": [line]}]}]})
    for number, user in users.items():
        samples = json.loads(user.http("/api/v1/query?query=load"))["data"]["result"]
        assert [one["value"][1] for one in samples] == [str(number)]
        for path in ("/api/services", "/loki/api/v1/label/service_name/values"):
            assert json.loads(user.http(path))["data"] == [user.name]


def test_deletion_fails_under_a_hold_and_otherwise_leaves_nothing(node, acme, rival):
    as_owner(node, "quota", "set", "--user", "acme..*", "producer_byte_rate=10000000")
    for user, subject in ((acme, "acme..kept-value"), (rival, "rival..t-value")):
        user.http(f"/subjects/{subject}/versions", SCHEMA)
    with acme.connect() as sql:
        sql.execute(f"CREATE TABLE dropped (s TEXT PRIMARY KEY); INSERT INTO dropped VALUES ('{MARKER}')")
        sql.execute("DROP TABLE dropped")
        as_owner(node, "topic", "create", "acme..kept", "-c", "legal.hold=x")
        assert "legal hold" in as_owner(node, "tenant", "delete", "acme", "--yes", code=1)
        assert "legal hold" in acme.http("/subjects/acme..kept-value", method="DELETE", status=422)
        assert "dlog tenant delete" in acme.run("topic", "delete", "acme..", code=1)
        assert files_with_marker(node.data)
        as_owner(node, "topic", "alter", "acme..kept", "--delete-config", "legal.hold")
        as_owner(node, "tenant", "delete", "acme", "--yes")
        with pytest.raises(psycopg.OperationalError):
            sql.execute("SELECT pg_sleep(60)")
    for noun in ("topic", "user", "role", "acl", "quota", "tenant"):
        assert "acme" not in as_owner(node, noun, "list").replace("acme..deleted-tenant", "")
    assert User(node, "root").http("/subjects?deleted=true") == '["rival..t-value"]'
    eventually(
        lambda: files_with_marker(node.data) + [*node.data.glob("sql-engines/acme*")], equals=[], ignoring=OSError
    )
    create = ("tenant", "create", "acme", "--password-file", node.password_file)
    assert "A deleted tenant" in as_owner(node, *create, code=1)
    as_owner(node, *create, "--adopt")
    assert acme.http("/v1/sql", "FROM dlog_dropped_tables()").strip() == "[]"


def test_creation_neither_locks_a_cluster_nor_takes_over_a_database(tmp_path):
    create = ("tenant", "create", "shop", "--password-file", "-")
    with Node(tmp_path) as node:
        assert "needs an ACL of its own" in dlog(node, *create, text=PASSWORD, code=1)
        dlog(node, "acl", "add", "--allow=ANONYMOUS", "--operation=all", "--cluster", "--topic=*")
        dlog(node, "sql", "-c", "CREATE DATABASE shop")
        dlog(node, "sql", "-d", "shop", "-c", "CREATE TABLE t AS SELECT 4711 AS n")
        assert "--adopt" in dlog(node, *create, text=PASSWORD, code=1)
        dlog(node, *create, "--adopt", text=PASSWORD)
        assert "4711" in User(node, "shop..admin").http("/v1/sql", "FROM t")
        eventually(lambda: usage_of(node, "shop")["disk.bytes"])
        assert "needs an ACL of its own" in dlog(node, "acl", "delete", "--allow=ANONYMOUS", code=1)


@pytest.mark.parametrize("way", ["backup", "mirror"])
def test_a_copy_has_the_tenant_with_its_limits_and_privileges(node, acme, tmp_path, way):
    acme.run("sql", "-c", "CREATE TABLE t AS SELECT 4711 AS n", "-c", "REVOKE CONNECT ON DATABASE acme FROM PUBLIC")
    as_owner(node, "tenant", "alter", "acme", "-c", "disk.bytes=1")
    with Node(tmp_path / "copy") as copy:
        if way == "backup":
            as_owner(node, "backup", "create", tmp_path / "backups")
            as_owner(copy, "backup", "restore", tmp_path / "backups")
        else:
            pair = ("--from", f"unix:{node.data}/dlog.sock", "--to", f"unix:{copy.data}/dlog.sock")
            dlog_at(None, "mirror", *pair, "--users", "--once")
        assert "4711" in User(copy, acme.name).http("/v1/sql", "FROM t")
        assert "of 1 B" in as_owner(copy, "tenant", "list")
        assert as_owner(copy, "acl", "list") == as_owner(node, "acl", "list")
        if way == "mirror":
            # The target still has the old limit when the mirror creates the topic.
            as_owner(copy, "tenant", "alter", "acme", "-c", "topics.max=1")
            acme.run("topic", "create", "acme..more")
            dlog_at(None, "mirror", *pair, "--once")
            assert "Only an operator" in acme.run("topic", "create", "acme..free", "-c", "mirror.source=x", code=1)


def test_a_restore_does_not_give_another_database_to_a_tenant(node, acme, tmp_path):
    as_owner(node, "backup", "create", tmp_path / "backups")
    with Node(tmp_path / "copy") as copy:
        dlog(copy, "topic", "create", "acme..payroll")
        assert "--adopt" in as_owner(copy, "backup", "restore", tmp_path / "backups", code=1)
        User(copy, acme.name).http("/v1/sql", "FROM payroll", status=401)
