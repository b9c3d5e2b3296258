"""Rules, users and roles: changed by librdkafka's administration client, and by the `dlog` command."""

import json
import os
import subprocess

import drivers
import pytest
from confluent_kafka import KafkaException
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialDeletion,
    UserScramCredentialUpsertion,
)
from node import BINARY, Node
from waiting import PATIENCE_S

ANYONE = "User:ANONYMOUS"


@pytest.fixture
def new_node(tmp_path):
    with Node(tmp_path / "node") as node:
        yield node


@pytest.fixture
def node(tmp_path):
    """With its first rules: whoever tests may go on doing everything."""
    with Node(tmp_path / "node") as node:
        said = dlog(node, "acl", "add", "--allow", "ANONYMOUS", "-o", "all", "--cluster", "-t", "*", "-g", "*")
        assert "operations that no ACL allows are denied" in said.stderr
        yield node


def dlog(node: Node, *words: str, code: int = 0, text: str = "") -> subprocess.CompletedProcess:
    environment = {**os.environ, "DLOG_BOOTSTRAP": node.bootstrap}
    ran = subprocess.run(
        [str(BINARY), *words], input=text, capture_output=True, env=environment, timeout=PATIENCE_S, text=True
    )
    assert ran.returncode == code, ran.stdout + ran.stderr
    return ran


def objects(node: Node, *words: str) -> list[dict]:
    return json.loads(dlog(node, *words, "--json").stdout)


def admin(node: Node) -> AdminClient:
    return AdminClient({"bootstrap.servers": node.bootstrap})


def rule(name: str, principal: str, pattern=ResourcePatternType.LITERAL, operation=AclOperation.WRITE) -> AclBinding:
    return AclBinding(ResourceType.TOPIC, name, pattern, principal, "*", operation, AclPermissionType.ALLOW)


def matching(name: str) -> AclBindingFilter:
    return AclBindingFilter(
        ResourceType.TOPIC, name, ResourcePatternType.MATCH, None, None, AclOperation.ANY, AclPermissionType.ANY
    )


def test_librdkafka_creates_finds_and_deletes_rules(node):
    client = admin(node)
    ann, ben = rule("orders", "User:ann"), rule("ord", "User:ben", ResourcePatternType.PREFIXED)
    for created in client.create_acls([ann, ben]).values():
        assert created.result(PATIENCE_S) is None
    about_orders = [
        found for found in client.describe_acls(matching("orders")).result(PATIENCE_S) if found.principal != ANYONE
    ]
    assert sorted(about_orders, key=lambda found: found.principal) == [ann, ben]
    assert [found["principal"] for found in objects(node, "acl", "list", "--topic", "ordinary")] == [ANYONE, "User:ben"]
    only_ann = AclBindingFilter(
        ResourceType.ANY, None, ResourcePatternType.ANY, "User:ann", None, AclOperation.ANY, AclPermissionType.ANY
    )
    assert client.delete_acls([only_ann])[only_ann].result(PATIENCE_S) == [ann]
    assert objects(node, "acl", "list", "--user", "ann") == []


@pytest.mark.full
def test_kafkas_own_tool_adds_lists_and_removes_rules(node):
    """kafka-acls.sh."""
    place = ("AclCommand", "--bootstrap-server", node.bootstrap)
    prefixed = ("--topic", "ord", "--resource-pattern-type", "prefixed")
    drivers.console(*place, "--add", "--allow-principal", "User:ann", "--producer", *prefixed)
    found = objects(node, "acl", "list", "--user", "ann")
    assert {one["operation"] for one in found} == {"write", "create", "describe"}
    assert {(one["pattern_type"], one["resource_name"]) for one in found} == {("prefixed", "ord")}
    listed = drivers.console(*place, "--list", "--topic", "orders", "--resource-pattern-type", "match")
    assert "principal=User:ann, host=*, operation=WRITE, permissionType=ALLOW" in listed
    drivers.console(*place, "--remove", "--force", *prefixed)
    assert objects(node, "acl", "list", "--user", "ann") == []


def test_librdkafka_adds_finds_and_deletes_users(node):
    client = admin(node)
    info = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 8192)
    client.alter_user_scram_credentials([UserScramCredentialUpsertion("ann", info, b"secret")])["ann"].result(
        PATIENCE_S
    )
    assert objects(node, "user", "list") == [{"user": "ann", "mechanisms": ["SCRAM-SHA-512"]}]
    (found,) = client.describe_user_scram_credentials(["ann"])["ann"].result(PATIENCE_S).scram_credential_infos
    assert (found.mechanism, found.iterations) == (ScramMechanism.SCRAM_SHA_512, 8192)
    deletion = UserScramCredentialDeletion("ann", ScramMechanism.SCRAM_SHA_512)
    client.alter_user_scram_credentials([deletion])["ann"].result(PATIENCE_S)
    with pytest.raises(KafkaException, match="does not exist"):
        client.describe_user_scram_credentials(["ann"])["ann"].result(PATIENCE_S)


def test_the_command_adds_changes_and_deletes_users(node):
    assert dlog(node, "user", "add", "ann", "--password-file", "-", text="secret\n").stdout == "added ann\n"
    dlog(node, "user", "add", "ann", "--password-file", "-", text="other\n")
    assert objects(node, "user", "list") == [{"user": "ann", "mechanisms": ["SCRAM-SHA-256", "SCRAM-SHA-512"]}]
    assert dlog(node, "user", "delete", "ann").stdout == "deleted ann\n"
    assert "there is no user ann" in dlog(node, "user", "delete", "ann", code=1).stderr


def test_the_command_says_which_rule_decides(node):
    produces = ("--user", "ann", "--topic", "orders", "--produce")
    assert "no ACL matches" in dlog(node, "acl", "test", *produces, code=1).stdout
    dlog(node, "acl", "add", "--allow", "ann", "--produce", "--topic", "ord*")
    assert "begin with 'ord' to User:ann" in dlog(node, "acl", "test", *produces).stdout
    dlog(node, "acl", "add", "--deny", "*", "--operation", "write", "--topic", "orders", "--host", "192.0.2.10")
    dlog(node, "acl", "test", *produces)
    (verdict,) = json.loads(dlog(node, "acl", "test", *produces, "--host", "192.0.2.10", "--json", code=1).stdout)
    assert not verdict["is_allowed"]
    assert verdict["rule"]["permission"] == "deny"
    assert len(objects(node, "acl", "delete", "--deny", "*")) == 1
    dlog(node, "acl", "delete", "--allow", "ann")
    assert "no matching ACL" in dlog(node, "acl", "delete", "--allow", "ann", code=1).stderr
    assert "all operations are allowed" in dlog(node, "acl", "delete", "--allow", "ANONYMOUS").stderr


def test_everything_is_allowed_until_there_is_a_rule(new_node):
    asked = ("acl", "test", "--user", "ann", "--topic", "orders", "--produce")
    assert "no ACLs exist" in dlog(new_node, *asked).stdout


def test_produce_and_consume_are_two_rules(node):
    dlog(node, "acl", "add", "--deny", "eve", "--produce", "--consume", "--topic", "both")
    assert [each["operation"] for each in objects(node, "acl", "list", "--user", "eve")] == ["read", "write"]
    dlog(node, "acl", "delete", "--deny", "eve", "--produce", "--consume", "--topic", "both")
    assert objects(node, "acl", "list", "--user", "eve") == []


def test_members_of_a_role_have_its_rules(node):
    reads = ("acl", "test", "--topic", "sales", "--consume", "--user")
    dlog(node, "role", "create", "analyst")
    assert "already" in dlog(node, "role", "create", "analyst", code=1).stderr
    dlog(node, "acl", "add", "--allow", "Role:analyst", "--consume", "--topic", "sales")
    dlog(node, *reads, "ann", code=1)
    dlog(node, "role", "grant", "analyst", "ann", "Group:bi")
    assert objects(node, "role", "list") == [{"role": "analyst", "members": ["Group:bi", "User:ann"]}]
    dlog(node, *reads, "ann")
    dlog(node, *reads, "ben", "--member-of", "bi")
    dlog(node, "role", "revoke", "analyst", "ann")
    dlog(node, *reads, "ann", code=1)
    dlog(node, "role", "delete", "analyst")
    assert objects(node, "role", "list") == []
    assert objects(node, "acl", "list", "--user", "Role:analyst") == []


@pytest.mark.parametrize(
    ("words", "advice"),
    [
        (("add", "--topic", "orders", "--produce"), "--allow"),
        (("add", "--allow", "ann", "--produce"), "--topic"),
        (("add", "--allow", "ann", "--topic", "orders"), "--produce"),
        (("add", "--allow", "ann", "--produce", "--group", "g"), "--consume"),
        (("add", "--allow", "ann", "--operation", "write", "--group", "g"), "read, describe, delete"),
        (("add", "--allow", "ann", "--operation", "fly", "--group", "g"), "dlog help acl add"),
        (("add", "--allow", "ann", "--produce", "--topic", "t", "--host", "db.example.org"), "IP address"),
        (("add", "--allow", "Group:bi", "--produce", "--topic", "t"), "dlog role grant"),
        (("test", "--user", "ann", "--produce", "--topic", "t*"), "full name"),
        (("delete",), "dlog acl add"),
    ],
)
def test_a_wrong_command_says_what_to_do(words, advice):
    ran = subprocess.run([str(BINARY), "acl", *words], capture_output=True, timeout=PATIENCE_S, text=True)
    assert ran.returncode == 2
    assert advice in ran.stderr
