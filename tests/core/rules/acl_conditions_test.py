"""ACL conditions on real nodes: claims reach every node, SQL engine, live view and cookie."""

import http.client
import json
import re
import time

import confluent_kafka
import pytest
from authentication_test import Issuer
from confluent_kafka import admin
from dlog_command import dlog, dlog_at
from node import Node, NodeCluster, free_port
from waiting import PATIENCE_S, eventually

OWN_TEAM = "resource.name.startsWith(user.claims.team + '_')"


def settings_of(issuer: Issuer) -> dict:
    return {"cores": "1", "sasl-oauthbearer-jwks-endpoint-url": f"file:{issuer.keys}"}


def add_acls(node: Node) -> None:
    everything = ("--cluster", "--topic", "*", "--group", "*", "--transactional-id", "*")
    dlog(node, "acl", "add", "--allow", "ANONYMOUS", "--operation", "all", *everything)
    dlog(node, "acl", "add", "--allow", "*", "--operation", "all", "--topic", "*", "--if", OWN_TEAM)


def post(node: Node, path: str, body: str, headers: dict) -> tuple[http.client.HTTPResponse, str]:
    connection = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=PATIENCE_S)
    connection.request("POST", path, body, {"Content-Type": "application/json", **headers})
    response = connection.getresponse()
    text = response.read().decode()
    connection.close()
    return response, text


def try_sql(node: Node, headers: dict, statement: str) -> tuple[bool, str]:
    response, text = post(node, "/v1/sql", statement, {"Content-Type": "text/plain", **headers})
    return response.status == 200, text


def sql(node: Node, headers: dict, statement: str) -> str:
    is_done, text = try_sql(node, headers, statement)
    assert is_done, text
    return text


def bearer(issuer: Issuer, **claims) -> dict:
    return {"Authorization": f"Bearer {issuer.token(**claims)}"}


def engines_of(node: Node) -> set[str]:
    """The hashes of the privileges for which the node has started an engine."""
    return set(re.findall(r"rights\W+([0-9a-f]{32})", node.log))


def test_claims_decide_in_sql_views_and_cookies_and_tenants_share_no_engine(tmp_path):
    issuer = Issuer(tmp_path)
    with Node(tmp_path / "node", settings_of(issuer)) as node:
        add_acls(node)
        ann = bearer(issuer, team="pay", email="ann@example.org")
        sql(node, ann, "CREATE TABLE pay_in (id INT PRIMARY KEY, n INT)")
        sql(node, ann, "INSERT INTO pay_in VALUES (1, 4711)")
        assert "4711" in sql(node, bearer(issuer, sub="bob", team="pay"), "SELECT n FROM pay_in")
        assert not try_sql(node, bearer(issuer, team="ads"), "SELECT n FROM pay_in")[0]
        assert not try_sql(node, bearer(issuer), "SELECT n FROM pay_in")[0]
        eventually(lambda: len(engines_of(node)), "pay, ads and no team have an engine each", equals=3)

        sql(node, ann, "CREATE MATERIALIZED VIEW pay_sum AS SELECT sum(n) AS n FROM pay_in")
        sql(node, ann, "INSERT INTO pay_in VALUES (2, 1)")
        eventually(lambda: "4712" in sql(node, ann, "SELECT n FROM pay_sum"), "the view is refreshed")
        described = dlog(node, "topic", "describe", "pay_sum", "--json")
        assert "claim=" in described and "example.org" not in described

        response, _ = post(node, "/v1/sign-in", json.dumps({"token": issuer.token(team="pay")}), {})
        cookie = {"Cookie": response.getheader("Set-Cookie").split(";")[0]}
        assert "4712" in sql(node, cookie, "SELECT n FROM pay_sum")


def test_the_condition_is_shown_copied_and_deleted_with_its_acl(tmp_path):
    issuer, sasl_port, port = Issuer(tmp_path), free_port(), free_port()
    listen = {"listen": f"127.0.0.1:{port},sasl://127.0.0.1:{sasl_port}"}
    with Node(tmp_path / "node", settings_of(issuer) | listen, port=port) as node:
        add_acls(node)
        dlog(node, "topic", "create", "pay_in")
        errors = []
        for team in ("pay", "ads"):
            producer = confluent_kafka.Producer({
                "bootstrap.servers": f"127.0.0.1:{sasl_port}", "security.protocol": "sasl_plaintext",
                "sasl.mechanism": "OAUTHBEARER", "enable.idempotence": True,
                "oauth_cb": lambda _, team=team: (issuer.token(team=team), time.time() + 600),
            })
            try:
                producer.produce("pay_in", "1", on_delivery=lambda error, _: errors.append(error and error.name()))
            except confluent_kafka.KafkaException as raised:  # The metadata response has overtaken this call.
                errors.append(raised.args[0].name())
            assert producer.flush(PATIENCE_S) == 0
        assert errors == [None, "TOPIC_AUTHORIZATION_FAILED"]

        anything = admin.AclBindingFilter(
            admin.ResourceType.ANY, None, admin.ResourcePatternType.ANY, "User:*", None,
            admin.AclOperation.ANY, admin.AclPermissionType.ANY,
        )
        client = admin.AdminClient({"bootstrap.servers": node.bootstrap})
        assert [acl.host for acl in client.describe_acls(anything).result(PATIENCE_S)] == [f"if {OWN_TEAM}"]

        test = ("acl", "test", "--user", "ann", "--topic", "pay_in", "--produce")
        assert "no claim 'team'" in dlog(node, *test, code=1)
        dlog(node, "backup", "create", tmp_path / "backup")
        with Node(tmp_path / "restored", {"cores": "1"}) as restored:
            owner = f"unix:{restored.data}/dlog.sock"
            dlog_at(owner, "backup", "restore", tmp_path / "backup")
            dlog(restored, *test, "--claim", "team=pay")
            dlog(restored, *test, "--claim", "team=ads", code=1)
        assert "once" in dlog(node, "acl", "delete", "--if", "true", "--if", OWN_TEAM, code=2)
        dlog(node, "acl", "delete", "--if", OWN_TEAM)
        dlog(node, *test, "--claim", "team=pay", code=1)


@pytest.mark.full
def test_claims_reach_the_controller_and_the_leaders_on_other_nodes(tmp_path):
    issuer = Issuer(tmp_path)
    with NodeCluster(tmp_path, settings=settings_of(issuer)) as cluster:
        add_acls(cluster.nodes[1])
        ann = bearer(issuer, team="pay")
        for number, node in cluster.nodes.items():
            eventually(lambda node=node: " if " in dlog(node, "acl", "list"), "the node has the ACLs")
            sql(node, ann, f"CREATE TABLE pay_{number} (id INT PRIMARY KEY) WITH (partitions = 3)")
            sql(node, ann, f"INSERT INTO pay_{number} SELECT * FROM generate_series(1, 100)")
            assert "5050" in sql(node, ann, f"SELECT sum(id) FROM pay_{number}")
