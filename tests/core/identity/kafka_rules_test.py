"""The same rules refuse the same things here and in Apache Kafka, API by API, in the same error codes."""

import subprocess
from collections.abc import Iterator

import pytest
from apache_kafka import Kafka
from api_requests import GROUP, LISTS, OPEN, REQUESTS, TOPIC, TRANSACTIONAL_ID
from confluent_kafka import KafkaError
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)
from messages import Client, definition
from node import BINARY, Node, free_port
from waiting import PATIENCE_S, eventually

PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="sesame";'

# What the rules can name, and what may be done to it.
RIGHTS = {
    (ResourceType.TOPIC, "*"): "READ WRITE CREATE DELETE ALTER DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS",
    (ResourceType.GROUP, "*"): "READ DELETE DESCRIBE DESCRIBE_CONFIGS ALTER_CONFIGS",
    (ResourceType.TRANSACTIONAL_ID, "*"): "WRITE DESCRIBE",
    (ResourceType.BROKER, "kafka-cluster"):
        "CREATE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE",
}
ALLOW, DENY = AclPermissionType.ALLOW, AclPermissionType.DENY

# The errors here that Kafka does not have, and why that is meant.
ONLY_IN_DLOG = {
    "UpdateFeatures": "INVALID_UPDATE_VERSION",  # transaction.version is fixed
}
# Here a group that has only offsets also counts as a share group, because a restore creates one that way.
ONLY_IN_KAFKA = dict.fromkeys(("AlterShareGroupOffsets", "DeleteShareGroupOffsets"), "GROUP_ID_NOT_FOUND")


def rule(resource: tuple, operation: AclOperation, permission: AclPermissionType) -> AclBinding:
    return AclBinding(*resource, ResourcePatternType.LITERAL, "User:ann", "*", operation, permission)


def steps() -> dict[str, list[AclBinding]]:
    """Ann has no right, all, all but one, and only one."""
    everything = [rule(resource, AclOperation.ALL, ALLOW) for resource in RIGHTS]
    found = {"no right": [], "every right": everything}
    for resource, operations in RIGHTS.items():
        for name in operations.split():
            title = f"{name} on {resource[0].name}"
            found[f"all but {title}"] = [*everything, rule(resource, AclOperation[name], DENY)]
            found[f"only {title}"] = [rule(resource, AclOperation[name], ALLOW)]
    return found


STEPS = steps()


def details(answer) -> Iterator[tuple[str, object]]:
    """Every field of any depth that has no parts."""
    for key, value in answer.items():
        for part in value if isinstance(value, list) else [value]:
            if isinstance(part, dict):
                yield from details(part)
            else:
                yield key, part


def told(answer: dict, is_list: bool = False) -> list[str]:
    """The errors in it, the rights it tells of, and of a list whether the topic and the group are in it."""
    found = []
    for key, value in details(answer):
        if key.endswith("ErrorCode") and value:
            found.append(KafkaError(value).name())
        elif key.endswith("AuthorizedOperations") and value != -(1 << 31):
            found.append(f"{key} {value:b}")
        elif is_list and value in (TOPIC, GROUP, TRANSACTIONAL_ID):
            found.append(value)
    return list(dict.fromkeys(found))


class Side:
    """One of the two brokers: the place for administrators, who may do everything, and the one for ann."""

    def __init__(self, everybody: str, ann: str):
        self.everybody, self.ann = everybody, ann
        self.admin = AdminClient({"bootstrap.servers": everybody})
        with Client(everybody) as client:
            self.versions = client.versions()

    def has_topic(self) -> bool:
        topic = self.admin.list_topics(timeout=PATIENCE_S).topics.get(TOPIC)
        return topic is not None and len(topic.partitions) == 1 and topic.partitions[0].leader >= 0

    def begin(self, rules: list[AclBinding]) -> None:
        """With these rules for ann and one for somebody else, and what there is as it was."""
        every = AclBindingFilter(
            ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY
        )
        for deleted in self.admin.delete_acls([every]).values():
            deleted.result(PATIENCE_S)
        other = AclBinding(
            ResourceType.TOPIC, TOPIC, ResourcePatternType.LITERAL, "User:bob", "*", AclOperation.READ, ALLOW
        )
        for created in self.admin.create_acls([other, *rules]).values():
            created.result(PATIENCE_S)
        for name in {TOPIC, "new"} & self.admin.list_topics(timeout=PATIENCE_S).topics.keys():
            self.admin.delete_topics([name])[name].result(PATIENCE_S)
        self.admin.create_topics([NewTopic(TOPIC, 1, 1)])[TOPIC].result(PATIENCE_S)
        eventually(self.has_topic)
        eventually(self.makes_group)
        eventually(self.makes_transaction)

    def makes_group(self) -> bool:
        """Kafka takes a while until the coordinator is there."""
        with Client(self.everybody) as client:
            client.ask("FindCoordinator", 4, CoordinatorKeys=[GROUP])
            version, commit = REQUESTS["OffsetCommit"]
            return not told(client.ask("OffsetCommit", version, **commit))

    def makes_transaction(self) -> bool:
        with Client(self.everybody) as client:
            client.ask("FindCoordinator", 4, KeyType=1, CoordinatorKeys=[TRANSACTIONAL_ID])
            return not told(client.ask("InitProducerId", 4, **REQUESTS["InitProducerId/transactional"][1]))

    def answers(self, versions: dict[int, int]) -> dict[str, list[str]]:
        """What ann is told, by request."""
        found = {}
        for title, (version, values) in REQUESTS.items():
            api = title.partition("/")[0]
            highest = versions[definition(f"{api}Request")["apiKey"]]
            with Client(self.ann, "ann", "sesame") as client:
                try:
                    found[title] = told(client.ask(api, version or highest, **values), title in LISTS)
                except (ConnectionError, TimeoutError) as error:
                    found[title] = [type(error).__name__]
        return found


@pytest.fixture(scope="module")
def sides(tmp_path_factory):
    folder = tmp_path_factory.mktemp("brokers")
    asking, plain, own = free_port(), free_port(), free_port()
    with Kafka(folder / "kafka", {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
        "sasl.enabled.mechanisms": "PLAIN",
        "delegation.token.secret.key": "sesame",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": PLAIN,
    }, heap="512m", extra_listener=f"SASL_PLAINTEXT://127.0.0.1:{asking}") as kafka, Node(folder / "node", {
        "listen": f"127.0.0.1:{plain},sasl://127.0.0.1:{own}", "super-users": "User:ANONYMOUS",
    }, port=plain) as node:
        words = [BINARY, "user", "add", "ann", "--password-file", "-", "-b", node.bootstrap]
        subprocess.run(words, input=b"sesame\n", check=True)
        yield {
            "dlog": Side(node.bootstrap, f"127.0.0.1:{own}"), "kafka": Side(kafka.bootstrap, f"127.0.0.1:{asking}"),
        }


def test_every_api_has_its_request(sides):
    asked = {title.partition("/")[0] for title in REQUESTS} | OPEN
    assert {definition(f"{api}Request")["apiKey"] for api in asked} == sides["dlog"].versions.keys()


@pytest.mark.parametrize("title", STEPS)
def test_the_same_rules_refuse_the_same(sides, title):
    dlog, kafka = sides["dlog"], sides["kafka"]
    versions = {key: min(highest, kafka.versions.get(key, 0)) for key, highest in dlog.versions.items()}
    for side in sides.values():
        side.begin(STEPS[title])
    ours, theirs = dlog.answers(versions), kafka.answers(versions)
    differences = [
        f"{request} tells {ours[request]} and in Kafka {theirs[request]}"
        for request in REQUESTS
        if [e for e in ours[request] if e != ONLY_IN_DLOG.get(request)]
        != [e for e in theirs[request] if e != ONLY_IN_KAFKA.get(request)]
    ]
    assert not differences, "\n".join(differences)
