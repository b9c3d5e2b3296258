"""A live view has the rights of its owner, and nobody gets others by it."""

import json
import subprocess

import psycopg
import pytest
from dlog_command import plant
from following import described, dlog, error_of, records
from node import BINARY, Node, answers, free_port
from sql_clients import connect
from waiting import PATIENCE_S, eventually

PASSWORD = "pw-0123456789"


class Users:
    """`root` may do everything. `ann` may read `salaries`, and both she and `eve` have the topics with their prefix."""

    def __init__(self, folder):
        self.port = free_port()
        self.node = Node(folder / "node", {"postgres": f"sasl://127.0.0.1:{self.port}"})
        (folder / "password").write_text(PASSWORD)
        for user in ["root", "ann", "eve"]:
            assert dlog(self.node, "user", "add", user, "--password-file", str(folder / "password")).returncode == 0
        for user in ["ANONYMOUS", "root"]:
            self.rule("add", user, "--operation", "all", "--cluster", "--topic", "*", "--group", "*")
        for user in ["ann", "eve"]:
            self.rule("add", user, "--operation", "all", "--topic", f"{user}_*")
        self.rule("add", "ann", "--operation", "read", "--topic", "salaries")
        self.rule("add", "eve", "--operation", "read", "--topic", "ann_total")
        eventually(lambda: answers(self.port), "the port is open")

    def rule(self, verb: str, user: str, *words: str) -> None:
        ran = dlog(self.node, "acl", verb, "--allow", user, *words)
        assert ran.returncode == 0, ran.stderr

    def connect(self, user: str) -> psycopg.Connection:
        return psycopg.connect(f"postgresql://{user}:{PASSWORD}@127.0.0.1:{self.port}/dlog", autocommit=True)


@pytest.fixture(scope="module")
def users(tmp_path_factory):
    made = Users(tmp_path_factory.mktemp("rights"))
    with made.node, made.connect("root") as root:
        root.execute("CREATE TABLE salaries (n INT); INSERT INTO salaries VALUES (1)")
        yield made


def test_a_view_reads_with_its_owners_rights_and_stops_without_them(users):
    with users.connect("ann") as ann:
        ann.execute("CREATE MATERIALIZED VIEW ann_total AS SELECT sum(n) FROM salaries")
    with users.connect("eve") as eve, users.connect("root") as root:
        assert eve.execute("FROM ann_total").fetchall() == [(1,)]
        assert described(users.node, "ann_total")["owner"] == "User:ann"
        users.rule("delete", "ann", "--operation", "read", "--topic", "salaries")
        eventually(lambda: "permission denied for table salaries" in error_of(eve, "FROM ann_total"), "it stops")
        root.execute("INSERT INTO salaries VALUES (2)")
        assert eve.execute("FROM ann_total AT (TIMESTAMP => now())").fetchall() == [(1,)]
        users.rule("add", "ann", "--operation", "read", "--topic", "salaries")
        eventually(lambda: not error_of(eve, "FROM ann_total"), "it goes on")
        eventually(lambda: eve.execute("FROM ann_total").fetchall(), equals=[(3,)])


def test_views_of_several_owners_share_a_snapshot_and_keep_their_secrets(users):
    with users.connect("ann") as ann, users.connect("root") as root:
        ann.execute("CREATE TABLE ann_in (n INT, note TEXT)")
        ann.execute(
            "CREATE MATERIALIZED VIEW ann_hidden WITH (on_error = 'stop') AS SELECT n, note::INT AS note FROM ann_in"
        )
        ann.execute("CREATE MATERIALIZED VIEW ann_shown AS SELECT coalesce(sum(n), 0) AS n FROM ann_hidden")
        root.execute("CREATE TABLE eve_spent (n INT)")
        users.rule("add", "eve", "--operation", "read", "--topic", "ann_shown")
    with users.connect("eve") as eve, users.connect("root") as root:
        eve.execute(
            "CREATE MATERIALIZED VIEW eve_both AS SELECT n, (SELECT count(*) FROM eve_spent) AS m FROM ann_shown"
        )
        transfer = "INSERT INTO ann_in (n) VALUES (1); INSERT INTO eve_spent VALUES (1)"
        for count in range(1, 6):
            root.execute(transfer)
            eve.execute("REFRESH MATERIALIZED VIEW eve_both")
            assert eve.execute("FROM eve_both").fetchall() == [(count, count)]
        eventually(lambda: root.execute(transfer) and eve.execute("SELECT n > 6 FROM eve_both").fetchone()[0])
        states = [json.loads(one.value()) for one in records(users.node.bootstrap, "eve_both") if one.value()]
        assert all(int(state["n"]) == state["m"] for state in states), states
        root.execute("INSERT INTO ann_in VALUES (1, 'secret')")
        error = error_of(eve, "REFRESH MATERIALIZED VIEW eve_both")
        assert error and "secret" not in error
        eventually(lambda: "has stopped" in error_of(eve, "FROM eve_both"), "it stops")
        root.execute("DROP TABLE ann_in CASCADE")


def test_a_forged_input_does_not_refresh_a_view_that_the_user_may_not_read(users):
    with users.connect("eve") as eve, users.connect("root") as root:
        root.execute("CREATE TABLE notes (note TEXT); CREATE TABLE eve_few (n INT)")
        root.execute("CREATE MATERIALIZED VIEW numbers AS SELECT note::INT AS n FROM notes")
        root.execute("CREATE MATERIALIZED VIEW eve_given AS FROM eve_few")
        root.execute("INSERT INTO notes VALUES ('secret')")
        eve.execute(
            "CREATE TABLE eve_probe (n INT) WITH ('live.query' = 'FROM eve_given', "
            "'live.inputs' = 'eve_given,numbers', model = 'table', 'cleanup.policy' = 'compact')"
        )
        assert error_of(eve, "CREATE MATERIALIZED VIEW eve_oracle AS FROM eve_probe") == ""
        root.execute("DROP TABLE notes, eve_few CASCADE")


def test_a_reference_locks_a_row_that_its_writer_may_only_read(users):
    with users.connect("root") as root:
        root.execute("""CREATE TABLE kinds (id INT PRIMARY KEY); INSERT INTO kinds VALUES (1);
                        CREATE TABLE ann_pets (kind INT REFERENCES kinds)""")
        users.rule("add", "ann", "--operation", "read", "--topic", "kinds")
    with users.connect("root") as root, users.connect("ann") as ann:
        ann.execute("BEGIN; INSERT INTO ann_pets VALUES (1)")
        assert root.execute("SELECT id FROM kinds FOR UPDATE SKIP LOCKED").fetchall() == []
        assert "permission denied" in error_of(ann, "SELECT id FROM kinds FOR KEY SHARE")


def test_the_snapshot_that_a_statement_supplies_is_bounded(users):
    with users.connect("eve") as eve:
        eve.execute("CREATE TABLE eve_base (n INT)")
        eve.execute("CREATE MATERIALIZED VIEW eve_round AS FROM eve_base")
        assert error_of(eve, f"REFRESH MATERIALIZED VIEW eve_round IN ROUND '1{' 7' * 2000}'").startswith("54000")
        eve.execute("DROP TABLE eve_base CASCADE")


def test_nobody_has_a_query_run_with_the_rights_of_another(users):
    with users.connect("eve") as eve, users.connect("root") as root:
        for statement in [
            "CREATE MATERIALIZED VIEW eve_loot AS FROM salaries",
            "SUBSCRIBE salaries",
            "CREATE CONTINUOUS QUERY eve_q INTO eve_loot AS FROM salaries",
        ]:
            assert error_of(eve, statement).startswith("42501"), statement
        forged = (
            "'live.query' = 'FROM salaries', 'live.inputs' = 'salaries', model = 'table', 'cleanup.policy' = 'compact'"
        )
        assert error_of(eve, f"CREATE TABLE eve_loot (n INT) WITH ({forged}, 'live.owner' = 'User:root')").startswith(
            "42501"
        )
        eve.execute(f"CREATE TABLE eve_loot (n INT) WITH ({forged})")
        eventually(lambda: "permission denied" in error_of(eve, "FROM eve_loot"), "it stops")
        assert error_of(root, "REFRESH MATERIALIZED VIEW eve_loot") == '42501 must be owner of "eve_loot"'
        change = [BINARY, "topic", "alter", "eve_loot", "-b", users.node.bootstrap, "--config", "live.owner=User:root"]
        assert "creation" in subprocess.run(change, capture_output=True, text=True, timeout=PATIENCE_S).stderr
        # A view of root's over one of eve's, which she then points at the secret.
        eve.execute("CREATE VIEW eve_harmless AS SELECT 0 AS n")
        root.execute("CREATE MATERIALIZED VIEW eve_copy AS FROM eve_harmless")
        assert dlog(users.node, "topic", "alter", "eve_harmless", "--config", "view=FROM salaries").returncode == 0
        eventually(lambda: "not the table or view" in error_of(eve, "FROM eve_copy"), "it stops")
        assert eve.execute("FROM eve_copy AT (TIMESTAMP => now())").fetchall() == [(0,)]


def test_only_its_owner_replaces_a_query(users):
    replace = "CREATE OR REPLACE MATERIALIZED VIEW eve_shared AS SELECT {} AS n"
    with users.connect("eve") as eve, users.connect("root") as root:
        root.execute(replace.format(1))
        assert error_of(eve, replace.format(2)).startswith("42501")
        root.execute("DROP MATERIALIZED VIEW eve_shared")
        eve.execute(replace.format(3))
        eve.execute(replace.format(4))
        unchecked = dlog(users.node, "topic", "alter", "eve_shared", "--config", "live.query=SELECT 5 AS n")
        assert "CREATE OR REPLACE" in unchecked.stderr
        assert eve.execute("FROM eve_shared").fetchall() == [(4,)]


def test_a_prefix_acl_does_not_expose_the_groups_that_a_view_hides(users):
    users.rule("add", "eve", "--operation", "all", "--topic", "ann_common*")
    with users.connect("ann") as ann, users.connect("eve") as eve:
        ann.execute("CREATE MATERIALIZED VIEW ann_common AS SELECT n FROM salaries GROUP BY n HAVING count(*) > 9")
        assert ann.execute('FROM "ann_common.state"').fetchall()
        assert eve.execute("FROM ann_common").fetchall() == []
        assert error_of(eve, 'FROM "ann_common.state"').startswith("42501")
        assert error_of(eve, 'INSERT INTO "ann_common.state" VALUES ($$7$$, 7, 10)').startswith("42501")
        eve.execute("DROP MATERIALIZED VIEW ann_common")


def test_nobody_takes_the_rows_of_a_continuous_query_by_a_name_in_other_capitals(users):
    with users.connect("eve") as eve, users.connect("root") as root:
        root.execute('CREATE TABLE "EVE_OUT" (n INT)')
        assert error_of(root, "CREATE CONTINUOUS QUERY forward INTO eve_out AS FROM salaries")
        root.execute('CREATE CONTINUOUS QUERY forward INTO "EVE_OUT" AS FROM salaries')
        root.execute("REFRESH CONTINUOUS QUERY forward")
        root.execute('DROP TABLE "EVE_OUT"')
        eve.execute("CREATE TABLE eve_out (n INT)")
        root.execute("INSERT INTO salaries VALUES (0)")
        eventually(lambda: described(users.node, "forward")["state"], equals="broken")
        assert eve.execute("FROM eve_out").fetchall() == []


def test_only_its_owner_renames_a_materialized_view_and_its_state_stays_hidden(users):
    users.rule("add", "eve", "--operation", "all", "--topic", "ann_rare*")
    with users.connect("ann") as ann, users.connect("eve") as eve:
        ann.execute("CREATE MATERIALIZED VIEW ann_rare AS SELECT n FROM salaries GROUP BY n HAVING count(*) > 9")
        for statement in ["MATERIALIZED VIEW ann_rare", "TABLE ann_rare", 'TABLE "ann_rare.state"']:
            assert error_of(eve, f"ALTER {statement} RENAME TO eve_rare"), statement
        assert error_of(ann, "ALTER MATERIALIZED VIEW ann_rare RENAME TO eve_rare").startswith("42501")
        ann.execute("ALTER MATERIALIZED VIEW ann_rare RENAME TO ann_rarer")
        assert ann.execute('FROM "ann_rarer.state"').fetchall()
        assert error_of(eve, 'FROM "ann_rarer.state"').startswith("42501")
        ann.execute("DROP MATERIALIZED VIEW ann_rarer")


def test_the_hidden_views_of_another_user_follow_a_rename(users):
    with users.connect("root") as root, users.connect("ann") as ann:
        ann.execute("CREATE TABLE ann_source (n INT PRIMARY KEY, m INT)")
        root.execute("CREATE VIEW peek AS SELECT n FROM ann_source")
        root.execute("CREATE MATERIALIZED VIEW watched AS SELECT n FROM peek")
        ann.execute("ALTER TABLE ann_source RENAME n TO k; ALTER TABLE ann_source RENAME m TO n")
        ann.execute("ALTER TABLE ann_source RENAME TO ann_moved; CREATE TABLE ann_source AS SELECT 9 AS n")
        ann.execute("INSERT INTO ann_moved VALUES (1, 2)")
        root.execute("REFRESH MATERIALIZED VIEW watched")
        assert root.execute("SELECT * FROM peek, watched").fetchall() == [(1, 1)]
        root.execute("DROP TABLE ann_source, ann_moved CASCADE")


def test_a_forged_dependency_does_not_learn_a_new_name(users):
    forged = "object secret 'ann_private'"
    plant(lambda *words: dlog(users.node, *words, check=True).stdout, "eve_view", "view=SELECT 1", author="eve")
    dlog(users.node, "topic", "alter", "eve_view", "--config", f"sql.dependencies={forged}", check=True)
    dlog(users.node, "topic", "create", "eve_plain", "--config", f"sql.dependencies={forged}", check=True)
    with users.connect("ann") as ann:
        ann.execute("CREATE TABLE ann_private (n INT)")
        ann.execute("ALTER TABLE ann_private RENAME TO ann_layoffs")
    for topic in ("eve_view", "eve_plain"):
        assert forged in dlog(users.node, "topic", "describe", topic, check=True).stdout


def test_views_and_defaults_have_no_more_privileges_than_their_author(users):
    for name, setting in [("eve_peek", "view=FROM salaries"), ("eve_ids", "schema=n INT DEFAULT nextval('ids')")]:
        plant(lambda *words: dlog(users.node, *words, check=True).stdout, name, setting, author="eve")
    with users.connect("root") as root:
        root.execute("CREATE SEQUENCE ids; ALTER TABLE eve_ids ADD COLUMN note TEXT")
        insert = "INSERT INTO eve_ids (note) VALUES ('a')"
        for statement in ["FROM eve_peek", "CREATE MATERIALIZED VIEW eve_leak AS FROM eve_peek", insert]:
            assert "the author of" in error_of(root, statement), statement
        privilege = ("eve", "--operation", "all", "--topic", "ids")
        users.rule("add", *privilege)
        eventually(lambda: not error_of(root, insert), "the default works")
        users.rule("delete", *privilege)
        eventually(lambda: "the author of" in error_of(root, insert), "it fails again")
        assert dlog(users.node, "topic", "alter", "eve_peek", "--delete-config", "sql.authors").returncode == 0
        eventually(lambda: not error_of(root, "FROM eve_peek"), "the view has a new author")


def test_a_definition_that_a_tenant_writes_again_has_no_privilege_until_it_is_adopted(users):
    with users.connect("root") as root, users.connect("eve") as eve:
        root.execute("CREATE SEQUENCE eve_numbers")
        root.execute("CREATE TABLE eve_new (n INT DEFAULT nextval('eve_numbers'), m INT PRIMARY KEY)")
        drop_key = "ALTER TABLE eve_new DROP CONSTRAINT eve_new_pkey"
        eventually(lambda: not error_of(eve, drop_key), "its topic is recreated")
        insert = "INSERT INTO eve_new (m) VALUES (1)"
        with pytest.raises(psycopg.errors.InsufficientPrivilege, match="is unknown") as denied:
            eve.execute(insert)
        assert dlog(users.node, *denied.value.diag.message_hint.split("`")[1].split()[1:]).returncode == 0
        eventually(lambda: not error_of(eve, insert), "the default is adopted")


def test_a_view_of_an_open_cluster_survives_the_first_rule():
    with Node() as node:
        assert dlog(node, "sql", "-c", "CREATE TABLE t (n INT)", "-c", "CREATE VIEW v AS FROM t").returncode == 0
        assert dlog(node, "acl", "add", "--allow", "ANONYMOUS", "--operation", "read", "--topic", "*").returncode == 0
        with connect(node) as sql:
            assert error_of(sql, "FROM v") == ""


def test_a_restore_does_not_omit_authors_that_are_too_many_to_record(users, tmp_path):
    columns = ", ".join(f"c{n} INT DEFAULT {n}" for n in range(900))
    with users.connect("eve") as eve:
        eve.execute("CREATE TABLE eve_wide (n INT)")
        eve.execute(f"ALTER TABLE eve_wide SET (\"schema\" = '{columns}')")
    assert dlog(users.node, "backup", "create", str(tmp_path), "eve_wide").returncode == 0
    assert dlog(users.node, "topic", "delete", "eve_wide").returncode == 0
    restore = dlog(users.node, "backup", "restore", str(tmp_path), "eve_wide")
    assert restore.returncode == 1 and "sql.authors would exceed" in restore.stderr


def test_a_tenant_cannot_give_a_table_away_or_rename_rows_into_a_name_without_write(users):
    users.rule("add", "eve", "--operation", "create", "--topic", "ann_inbox")
    with users.connect("eve") as eve:
        eve.execute("CREATE TABLE eve_gift (n INT); INSERT INTO eve_gift VALUES (1)")
        assert "must be member of role" in error_of(eve, "ALTER TABLE eve_gift OWNER TO ann")
        assert "permission denied" in error_of(eve, "ALTER TABLE eve_gift RENAME TO ann_inbox")
        eve.execute("ALTER TABLE eve_gift OWNER TO eve; ALTER TABLE eve_gift RENAME TO eve_kept")
        eve.execute("DROP TABLE eve_kept")
        eve.execute("UNDROP TABLE eve_kept; TRUNCATE eve_kept")
        assert eve.execute("FROM eve_kept").fetchall() == []
