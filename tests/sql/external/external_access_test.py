"""Who may name a URL, and what an external table lets its readers see."""

import itertools
import json
import os
import pathlib
import re
import subprocess

import psycopg
import pytest
from dlog_command import dlog, dlog_at
from node import BINARY, Node, answers, free_port
from waiting import PATIENCE_S, eventually

full = pytest.mark.full
PASSWORD = "pw-0123456789"
NUMBERS = itertools.count()


class Site:
    """`root` is a super user. `ann` and `eve` have the topics with their prefix, and `ann` may read `raw/`."""

    def __init__(self, folder: pathlib.Path, lake: pathlib.Path, more: dict[str, str] | None = None):
        self.port, self.lake = free_port(), lake
        settings = {"postgres": f"sasl://127.0.0.1:{self.port}", "super-users": "User:root", "external-dir": str(lake)}
        settings |= more or {}
        self.node = Node(folder, settings | {"tier": "s3://history/tier?endpoint=http://127.0.0.1:1"})
        self.socket = f"unix:{self.node.data}/dlog.sock"
        (folder / "password").write_text(PASSWORD)
        for user in ("root", "ann", "eve"):
            self.admin("user", "add", user, "--password-file", folder / "password")
            self.admin("acl", "add", "--allow", user, "-o", "all", "--topic", f"{user}_*")
        self.admin("acl", "add", "--allow", "ANONYMOUS", "-o", "all", "--topic", "guest_*")
        eventually(lambda: answers(self.port), "the port is open")

    def admin(self, *words: object, **options) -> str:
        return dlog_at(self.socket, *words, **options)

    def run(self, user: str, statement: str) -> list[tuple] | str:
        """Returns the rows, or the error's SQLSTATE and text. `LAKE` stands for the directory's URL."""
        with psycopg.connect(f"postgresql://{user}:{PASSWORD}@127.0.0.1:{self.port}/dlog", autocommit=True) as sql:
            try:
                cursor = sql.execute(statement.replace("LAKE", f"file://{self.lake}"))
            except psycopg.Error as error:
                return f"{error.sqlstate} {error}"
            return cursor.fetchall() if cursor.description else []

    def must(self, user: str, *statements: str) -> None:
        for statement in statements:
            assert self.run(user, statement) == [], statement

    def definition(self, kind: str, path: str) -> str:
        members = {"kind": kind, "url": f"file://{self.lake}/{path}"} | ({"format": "csv"} if kind == "table" else {})
        return "external.definition=" + json.dumps(members)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    lake = tmp_path_factory.mktemp("lake")
    for name, number in {"raw/a.csv": 1, "raw/b.txt": 2, "raw-secret/a.csv": 666}.items():
        (lake / name).parent.mkdir(exist_ok=True)
        (lake / name).write_text(f"n\n{number}\n")
    made = Site(tmp_path_factory.mktemp("node"), lake)
    with made.node:
        made.must("root", "CREATE EXTERNAL LOCATION raw URL 'LAKE/raw/'", "GRANT SELECT ON raw TO ann")
        yield made


def read_as(site: Site, user: str, url: str) -> list[tuple] | str:
    name = f"{user}_t{next(NUMBERS)}"
    failure = site.run(user, f"CREATE EXTERNAL TABLE {name} (n INT) STORED AS CSV LOCATION '{url}'")
    return failure or site.run(user, f"FROM {name}")


def test_a_user_names_only_urls_beneath_a_granted_location(site):
    assert read_as(site, "ann", "LAKE/raw/*.csv") == [(1,)]
    for url in ("LAKE/raw-secret/", "LAKE/raw*/a.csv", "LAKE/**/a.csv", "s3://lake/a?endpoint=http://127.0.0.1:1"):
        assert read_as(site, "ann", url).startswith("42501"), url
    assert read_as(site, "ann", "LAKE/raw/../raw-secret/a.csv").startswith("22023")
    assert site.run("ann", "COPY (SELECT 1) TO 'LAKE/raw/new.csv'").startswith("42501")
    assert site.run("ann", "CREATE EXTERNAL LOCATION ann_all URL 'LAKE/'").startswith("42501")
    assert "--external-dir" in read_as(site, "root", "file:///etc/passwd")


@full
def test_select_and_insert_on_a_location_are_separate_and_audited(site):
    site.must("root", "CREATE EXTERNAL LOCATION outbox URL 'LAKE/out/'", "GRANT INSERT ON outbox TO eve")
    site.must("eve", "COPY (SELECT 1 AS n) TO 'LAKE/out/a.csv'", "CREATE TABLE eve_rows (n INT)")
    assert (site.lake / "out/a.csv").read_text() == "n\n1\n"
    for statement in ("COPY eve_rows FROM 'LAKE/out/a.csv'", "COPY eve_rows TO 'LAKE/out.csv'"):
        assert site.run("eve", statement).startswith("42501"), statement

    def events() -> set[tuple]:
        found = map(json.loads, site.admin("consume", "__audit").splitlines())
        return {(one.get("principal"), one.get("action"), one.get("resources"), one.get("outcome") == "done")
                for one in found}

    expected = {("User:eve", action, f"object:file://{site.lake}/out/a.csv", action == "WriteObject")
                for action in ("WriteObject", "ReadObjects")}
    eventually(lambda: expected - events(), equals=set())


@full
def test_a_table_lends_its_authors_privilege_until_the_author_loses_it(site):
    site.must("root", "CREATE EXTERNAL LOCATION lent URL 'LAKE/raw-secret/'", "GRANT SELECT ON lent TO ann")
    site.must("ann", "CREATE EXTERNAL TABLE ann_lent LOCATION 'LAKE/raw-secret/'")
    assert isinstance(site.run("eve", "FROM ann_lent"), str)
    site.must("root", "GRANT SELECT ON ann_lent TO eve")
    assert site.run("eve", "FROM ann_lent") == [(666,)]
    assert read_as(site, "eve", "LAKE/raw-secret/").startswith("42501")
    site.must("root", "REVOKE SELECT ON lent FROM ann", "COMMENT ON TABLE ann_lent IS 'changed by a super user'")
    for user in ("eve", "root"):
        assert "sql.authors" in eventually(lambda: site.run(user, "FROM ann_lent"), until=lambda got: "42501" in got)
    site.must("root", "GRANT SELECT ON lent TO ann")
    eventually(lambda: site.run("eve", "FROM ann_lent"), equals=[(666,)])
    assert "renamed" in site.run("root", "ALTER TABLE lent RENAME TO eve_lent")
    site.must("root", "DROP EXTERNAL LOCATION lent")
    eventually(lambda: site.run("eve", "FROM ann_lent"), until=lambda got: "42501" in got)


@full
def test_a_view_does_not_read_a_table_that_its_author_may_not(site):
    site.must("root", "CREATE EXTERNAL TABLE payroll LOCATION 'LAKE/raw-secret/'", "GRANT SELECT ON payroll TO eve")
    site.must("eve", "CREATE VIEW eve_view AS FROM payroll")
    site.must("root", "GRANT SELECT ON eve_view TO ann")
    assert isinstance(site.run("ann", "FROM eve_view"), str)
    assert site.run("root", "FROM eve_view") == [(666,)]
    site.must("root", "REVOKE SELECT ON payroll FROM eve")
    eventually(lambda: site.run("root", "FROM eve_view"), until=lambda got: "42501" in got)


@full
def test_kafkas_api_forges_neither_a_location_nor_an_author(site):
    node, columns = site.node, ("-c", "schema=n INT")
    assert "super user" in dlog(node, "topic", "create", "guest_all", "-c", site.definition("location", ""), code=1)
    # The definition is that of a super user's table, so that table's authors fit it.
    secret = site.definition("table", "raw-secret/")
    site.admin("topic", "create", "guest_model", "-c", secret, *columns)
    assert site.run("root", "FROM guest_model") == [(666,)]
    authors = re.search(r"sql\.authors[ =]+(.*)", site.admin("topic", "describe", "guest_model"))[1]
    dlog(node, "topic", "create", "guest_forged", "-c", secret, "-c", f"sql.authors={authors}", *columns)
    dlog(node, "topic", "alter", "guest_model", "-c", site.definition("table", "raw/a.csv"))
    for table in ("guest_forged", "guest_model"):
        eventually(lambda: site.run("root", f"FROM {table}"), until=lambda got: "42501" in got)
    # Tools that copy all settings send the empty default.
    for verb in ("create", "alter"):
        dlog(node, "topic", verb, "guest_plain", "-c", "external.definition=")
    dlog(node, "produce", "guest_plain", text="{}\n")
    assert "at topic creation" in dlog(node, "topic", "alter", "guest_plain", "-c", secret, code=1)
    assert "no records" in dlog(node, "topic", "alter", "guest_forged", "-c", "columns=always", code=1)
    assert "topic is external" in dlog(node, "produce", "guest_forged", text="{}\n", code=1)


@full
@pytest.mark.parametrize("tool", ["backup", "mirror"])
def test_a_copy_reads_nothing_until_it_is_adopted(site, tmp_path, tool):
    name = f"copied_{tool}"
    site.must("root", f"CREATE EXTERNAL TABLE {name} LOCATION 'LAKE/raw/a.csv'",
              f"CREATE EXTERNAL LOCATION {name}_all URL 'LAKE/'")
    other = Site(tmp_path / "other", site.lake)
    with other.node:
        if tool == "backup":
            site.admin("backup", "create", tmp_path / "saved", name, f"{name}_all")
            other.admin("backup", "restore", tmp_path / "saved")
        else:
            dlog_at(None, "mirror", "--from", site.socket, "--to", other.socket, "--once", "--topics", f"{name}.*")
            dlog_at(None, "mirror", "failover", "--to", other.socket, "--force", "--yes")
        other.must("root", f"GRANT SELECT ON {name}_all TO eve")
        assert other.run("root", f"FROM {name}").startswith("42501")
        assert read_as(other, "eve", "LAKE/raw/a.csv").startswith("42501")
        for topic in (name, f"{name}_all"):
            other.admin("topic", "alter", topic, "--delete-config", "sql.authors")
        eventually(lambda: other.run("root", f"FROM {name}"), equals=[(1,)])
        eventually(lambda: read_as(other, "eve", "LAKE/raw/a.csv"), equals=[(1,)])


@full
def test_links_and_special_files_are_errors(site):
    for name in ("file", "dir", "pipe"):
        (site.lake / f"odd/{name}").mkdir(parents=True)
    (site.lake / "odd/file/a.csv").symlink_to(site.lake / "raw-secret/a.csv")
    (site.lake / "odd/dir/sub").symlink_to(site.lake / "raw-secret")
    os.mkfifo(site.lake / "odd/pipe/a.csv")
    for path in ("file/", "file/a.csv", "dir/", "dir/sub/a.csv", "dir/*/a.csv", "pipe/"):
        assert "symbolic link or a special file" in read_as(site, "root", f"LAKE/odd/{path}"), path
    assert "symbolic link" in site.run("root", "COPY (SELECT 1) TO 'LAKE/odd/dir/sub/a.csv'")
    site.must("root", "COPY (SELECT 1 AS n) TO 'LAKE/odd/file/a.csv'")
    assert (site.lake / "raw-secret/a.csv").read_text() == "n\n666\n"


@full
def test_the_tiers_prefix_is_closed(site):
    site.must("root", "CREATE EXTERNAL LOCATION history URL 's3://history/?endpoint=http://localhost:1'",
              "GRANT SELECT, INSERT ON history TO eve")
    assert "tiered storage" in read_as(site, "eve", "s3://history/tier/")
    for user in ("eve", "root"):
        assert "tiered storage" in site.run(user, "COPY (SELECT 1) TO 's3://history/tier/a.csv'")


@full
def test_the_prefix_of_scheduled_backups_is_closed(tmp_path, monkeypatch):
    # Without a key, the backups would look for credentials on the network.
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "key")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "secret")
    (tmp_path / "lake").mkdir()
    site = Site(tmp_path / "node", tmp_path / "lake", {"backup-url": "s3://history/saved?endpoint=http://127.0.0.1:1"})
    with site.node:
        site.must("root", "CREATE EXTERNAL LOCATION history URL 's3://history/?endpoint=http://localhost:1'",
                  "GRANT SELECT, INSERT ON history TO eve")
        assert "scheduled backups" in read_as(site, "eve", "s3://history/saved/")
        assert "scheduled backups" in site.run("eve", "COPY (SELECT 1) TO 's3://history/saved/a.csv'")


@full
@pytest.mark.parametrize("allowed", ["", "data/topics", "tier", "link"])
def test_a_node_does_not_expose_its_own_files(tmp_path, allowed):
    (tmp_path / "data").mkdir()
    (tmp_path / "link").symlink_to(tmp_path / "data")
    flags = ["--data-dir", tmp_path / "data", "--tier", tmp_path / "tier", "--external-dir", tmp_path / allowed]
    ran = subprocess.run([BINARY, "serve", *flags], capture_output=True, text=True, timeout=PATIENCE_S)
    assert ran.returncode != 0 and "overlaps" in ran.stderr
