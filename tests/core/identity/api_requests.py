"""For every API that asks the rules, a request that names the topic, the group, the transactional id or the cluster."""

import uuid

from wire import Batch

TOPIC, GROUP, TRANSACTIONAL_ID = "orders", "billing", "billing-1"
NOBODY = "User:zoe"
HERE = {"Name": TOPIC, "Partitions": [0]}
EVERY_RULE = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1, "HostFilter": None,
              "Operation": 1, "PermissionType": 1}
PRODUCER = {"ProducerId": 123456, "ProducerEpoch": 0}  # of no transaction
AFTER_NAMES = 12  # From version 13 on Fetch and Produce name topics by their ids.
TOPIC_SETTINGS, NODE_SETTINGS, GROUP_SETTINGS = 2, 4, 32


def settings_of(kind: int, name: str, **more) -> dict:
    return {"Resources": [{"ResourceType": kind, "ResourceName": name, **more}]}


def altered(kind: int, name: str, setting: str, value: str, **more) -> dict:
    return settings_of(kind, name, Configs=[{"Name": setting, "Value": value, **more}])


# By API: its highest version here (None: that of both brokers), and the fields. What follows a / tells apart several
# requests of one API.
REQUESTS: dict[str, tuple[int | None, dict]] = {
    "Produce": (AFTER_NAMES, {"Acks": -1, "TimeoutMs": 1000, "TopicData": [
        {"Name": TOPIC, "PartitionData": [{"Index": 0, "Records": Batch([b"a"]).encode()}]}]}),
    "Produce/transactional": (AFTER_NAMES, {
        "TransactionalId": TRANSACTIONAL_ID, "Acks": -1, "TimeoutMs": 1000, "TopicData": [
            {"Name": TOPIC, "PartitionData": [{"Index": 0, "Records": Batch([b"a"]).encode()}]}]}),
    "Fetch": (AFTER_NAMES, {"ReplicaId": -1, "MaxBytes": 1000, "SessionEpoch": -1, "Topics": [
        {"Topic": TOPIC, "Partitions": [{"Partition": 0, "PartitionMaxBytes": 1000}]}]}),
    "ListOffsets": (None, {"ReplicaId": -1, "Topics": [
        {"Name": TOPIC, "Partitions": [{"PartitionIndex": 0, "Timestamp": -1}]}]}),
    "Metadata": (None, {"Topics": [{"Name": TOPIC}], "IncludeTopicAuthorizedOperations": True}),
    "Metadata/missing": (None, {"Topics": [{"Name": "missing"}], "AllowAutoTopicCreation": False}),
    "Metadata/id": (None, {"Topics": [{"Name": None, "TopicId": uuid.UUID(int=7)}]}),
    "Metadata/all": (None, {"Topics": None}),
    "Metadata/cluster": (10, {"Topics": [], "IncludeClusterAuthorizedOperations": True}),
    "OffsetCommit": (9, {"GroupId": GROUP, "GenerationIdOrMemberEpoch": -1, "Topics": [
        {"Name": TOPIC, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 1, "CommittedMetadata": ""}]}]}),
    "OffsetFetch": (9, {"Groups": [{"GroupId": GROUP, "Topics": [{"Name": TOPIC, "PartitionIndexes": [0]}]}]}),
    "FindCoordinator": (None, {"CoordinatorKeys": [GROUP]}),
    "FindCoordinator/transaction": (None, {"KeyType": 1, "CoordinatorKeys": [TRANSACTIONAL_ID]}),
    "JoinGroup": (None, {"GroupId": GROUP, "SessionTimeoutMs": 10_000, "ProtocolType": "consumer",
                         "Protocols": [{"Name": "range", "Metadata": b""}]}),
    "Heartbeat": (None, {"GroupId": GROUP, "MemberId": "m"}),
    "LeaveGroup": (None, {"GroupId": GROUP, "Members": [{"MemberId": "m"}]}),
    "SyncGroup": (None, {"GroupId": GROUP, "MemberId": "m", "ProtocolType": "consumer", "ProtocolName": "range"}),
    "DescribeGroups": (None, {"Groups": [GROUP], "IncludeAuthorizedOperations": True}),
    "ListGroups": (None, {}),
    "CreateTopics": (None, {"Topics": [{"Name": "new", "NumPartitions": 1, "ReplicationFactor": 1}],
                            "timeoutMs": 5000}),
    "CreateTopics/settings": (None, {"Topics": [{"Name": TOPIC, "NumPartitions": 1, "ReplicationFactor": 1}],
                                     "timeoutMs": 5000, "validateOnly": True}),
    "DeleteRecords": (None, {"TimeoutMs": 5000, "Topics": [
        {"Name": TOPIC, "Partitions": [{"PartitionIndex": 0, "Offset": 0}]}]}),
    "InitProducerId": (None, {"TransactionalId": None, "ProducerId": -1, "ProducerEpoch": -1}),
    "InitProducerId/transactional": (None, {"TransactionalId": TRANSACTIONAL_ID, "TransactionTimeoutMs": 1000,
                                            "ProducerId": -1, "ProducerEpoch": -1}),
    "OffsetForLeaderEpoch": (None, {"ReplicaId": -1, "Topics": [
        {"Topic": TOPIC, "Partitions": [{"Partition": 0, "CurrentLeaderEpoch": -1}]}]}),
    "AddPartitionsToTxn": (3, {"V3AndBelowTransactionalId": TRANSACTIONAL_ID, "V3AndBelowTopics": [HERE],
                               "V3AndBelowProducerId": PRODUCER["ProducerId"]}),
    "AddPartitionsToTxn/brokers": (None, {"Transactions": [
        {"TransactionalId": TRANSACTIONAL_ID, **PRODUCER, "Topics": [HERE]}]}),
    "AddOffsetsToTxn": (None, {"TransactionalId": TRANSACTIONAL_ID, **PRODUCER, "GroupId": GROUP}),
    "EndTxn": (None, {"TransactionalId": TRANSACTIONAL_ID, **PRODUCER}),
    "WriteTxnMarkers": (None, {"Markers": [{**PRODUCER, "Topics": [{"Name": "missing", "PartitionIndexes": [0]}]}]}),
    "TxnOffsetCommit": (5, {"TransactionalId": TRANSACTIONAL_ID, "GroupId": GROUP, **PRODUCER, "Topics": [
        {"Name": TOPIC, "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 1, "CommittedMetadata": ""}]}]}),
    "DescribeTransactions": (None, {"TransactionalIds": [TRANSACTIONAL_ID]}),
    "ListTransactions": (None, {"DurationFilter": -1}),
    "DescribeAcls": (None, {**EVERY_RULE, "PrincipalFilter": NOBODY}),
    "CreateAcls": (None, {"Creations": [{"ResourceType": 2, "ResourceName": "t", "ResourcePatternType": 3,
                                         "Principal": NOBODY, "Host": "*", "Operation": 3, "PermissionType": 3}]}),
    "DeleteAcls": (None, {"Filters": [{**EVERY_RULE, "PrincipalFilter": NOBODY}]}),
    "DescribeConfigs/topic": (None, settings_of(TOPIC_SETTINGS, TOPIC, ConfigurationKeys=["retention.ms"])),
    "DescribeConfigs/node": (None, settings_of(NODE_SETTINGS, "1", ConfigurationKeys=["log.retention.ms"])),
    "DescribeConfigs/group": (None, settings_of(GROUP_SETTINGS, GROUP, ConfigurationKeys=[])),
    "AlterConfigs": (None, altered(TOPIC_SETTINGS, TOPIC, "retention.ms", "7200000")),
    "IncrementalAlterConfigs/topic": (None, altered(TOPIC_SETTINGS, TOPIC, "retention.ms", "7200000")),
    "IncrementalAlterConfigs/node": (None, altered(NODE_SETTINGS, "", "log.retention.ms", "7200000")),
    "IncrementalAlterConfigs/group": (None, altered(GROUP_SETTINGS, GROUP, "consumer.session.timeout.ms", "50000")),
    "AlterReplicaLogDirs": (None, {"Dirs": [{"Path": "/missing", "Topics": [HERE]}]}),
    "DescribeLogDirs": (None, {"Topics": None}),
    "CreatePartitions": (None, {"Topics": [{"Name": TOPIC, "Count": 2, "Assignments": None}], "TimeoutMs": 5000,
                                "ValidateOnly": True}),
    "CreateDelegationToken": (None, {"OwnerPrincipalType": None, "OwnerPrincipalName": None, "MaxLifetimeMs": -1}),
    "CreateDelegationToken/other": (None, {"OwnerPrincipalType": "User", "OwnerPrincipalName": "zoe",
                                           "MaxLifetimeMs": -1}),
    "RenewDelegationToken": (None, {"Hmac": b"x", "RenewPeriodMs": 1}),
    "ExpireDelegationToken": (None, {"Hmac": b"x", "ExpiryTimePeriodMs": 1}),
    "DescribeDelegationToken": (None, {"Owners": None}),
    "ElectLeaders": (None, {"TopicPartitions": [{"Topic": TOPIC, "Partitions": [0]}], "TimeoutMs": 5000}),
    "AlterPartitionReassignments": (None, {"TimeoutMs": 5000, "Topics": [
        {"Name": TOPIC, "Partitions": [{"PartitionIndex": 0, "Replicas": None}]}]}),
    "ListPartitionReassignments": (None, {"TimeoutMs": 5000, "Topics": None}),
    "OffsetDelete": (None, {"GroupId": GROUP, "Topics": [{"Name": TOPIC, "Partitions": [{"PartitionIndex": 0}]}]}),
    "DescribeClientQuotas": (None, {"Components": []}),
    "AlterClientQuotas": (None, {"Entries": [{"Entity": [{"EntityType": "user", "EntityName": "zoe"}], "Ops": [
        {"Key": "consumer_byte_rate", "Value": 1e6}]}]}),
    # Of all users Kafka 4.4 answers nothing to somebody who may not ask.
    "DescribeUserScramCredentials": (None, {"Users": [{"Name": "zoe"}]}),
    "AlterUserScramCredentials": (None, {"Deletions": [{"Name": "zoe", "Mechanism": 1}]}),
    "DescribeQuorum": (None, {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]}),
    "UpdateFeatures": (None, {"timeoutMs": 5000, "ValidateOnly": True, "FeatureUpdates": [
        {"Feature": "transaction.version", "MaxVersionLevel": 2, "UpgradeType": 1}]}),
    "DescribeCluster": (None, {"IncludeClusterAuthorizedOperations": True}),
    "DescribeProducers": (None, {"Topics": [{"Name": TOPIC, "PartitionIndexes": [0]}]}),
    "UnregisterBroker": (None, {"BrokerId": 9}),
    "ConsumerGroupHeartbeat": (None, {"GroupId": GROUP, "MemberId": "m", "MemberEpoch": -1}),
    "ConsumerGroupHeartbeat/topics": (None, {"GroupId": "another", "MemberId": "m", "RebalanceTimeoutMs": 1000,
                                             "SubscribedTopicNames": [TOPIC], "TopicPartitions": []}),
    "ConsumerGroupHeartbeat/leave": (None, {"GroupId": "another", "MemberId": "m", "MemberEpoch": -1}),
    "ConsumerGroupDescribe": (None, {"GroupIds": [GROUP], "IncludeAuthorizedOperations": True}),
    "ShareGroupHeartbeat": (None, {"GroupId": GROUP, "MemberId": "m", "MemberEpoch": -1}),
    "ShareGroupDescribe": (None, {"GroupIds": [GROUP]}),
    "ShareFetch": (None, {"GroupId": GROUP, "MemberId": "AAAAAAAAAAAAAAAAAAAAAg", "ShareSessionEpoch": 5}),
    "ShareAcknowledge": (None, {"GroupId": GROUP, "MemberId": "AAAAAAAAAAAAAAAAAAAAAg", "ShareSessionEpoch": 5}),
    "StreamsGroupHeartbeat": (None, {"GroupId": GROUP, "MemberId": "m", "MemberEpoch": -1}),
    "StreamsGroupDescribe": (None, {"GroupIds": [GROUP]}),
    "DescribeShareGroupOffsets": (None, {"Groups": [{"GroupId": GROUP, "Topics": None}]}),
    "AlterShareGroupOffsets": (None, {"GroupId": GROUP}),
    "DeleteShareGroupOffsets": (None, {"GroupId": GROUP}),
    "ListConfigResources": (None, {"ResourceTypes": [TOPIC_SETTINGS]}),
    "DescribeTopicPartitions": (None, {"Topics": [{"Name": TOPIC}], "ResponsePartitionLimit": 10}),
    "DeleteGroups": (None, {"GroupsNames": [GROUP]}),
    # Last: where that is allowed the topic is gone.
    "DeleteTopics/missing": (None, {"Topics": [{"Name": "missing"}], "TimeoutMs": 5000}),
    "DeleteTopics/id": (None, {"Topics": [{"Name": None, "TopicId": uuid.UUID(int=7)}], "TimeoutMs": 5000}),
    "DeleteTopics": (None, {"Topics": [{"Name": TOPIC}], "TimeoutMs": 5000}),
}
# Their answers tell what there is, less what the client may not see.
LISTS = {"Metadata/all", "ListGroups", "ListTransactions", "ListConfigResources"}
# They ask no rules.
OPEN = {"SaslHandshake", "ApiVersions", "SaslAuthenticate", "GetTelemetrySubscriptions", "PushTelemetry"}
