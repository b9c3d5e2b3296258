#include "kafka/api_table.h"

#include <iterator>
#include <string>
#include <utility>

#include "kafka/client_metrics.h"
#include "kafka/gateway.h"
#include "kafka/handlers/access_handlers.h"
#include "kafka/handlers/copy_handlers.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/primitives/handlers.h"
#include "kafka/handlers/transaction_handlers.h"
#include "kafka/share/share_handlers.h"
#include "kafka/streams/streams_handlers.h"
#include "protocol/messages/api_table.h"

namespace dlog::kafka {

namespace {

using access::Operation;
using protocol::ApiKey;

/// By default, the supported versions are those of the schema, up to the highest version that Kafka
/// itself serves.
struct Served {
    ApiKey key{};
    Handler handler = nullptr;
    PipelinedHandler pipelined = nullptr;
    ByteQuota byte_quota = ByteQuota::kNone;
    std::int16_t version_max = -1;
    std::int16_t version_min_advertised = -1;
    bool is_for_controller = false;
    bool revokes = false;
    bool is_always_audited = false;
    Operation on_topics = Operation::kAny;
    Operation on_groups = Operation::kAny;
    Operation on_transactional_ids = Operation::kAny;
    Operation on_cluster = Operation::kAny;
    std::string_view limits = "";
};

port::Task<Response> reject_unserved(Request request) {
    co_return broken_request("this build lacks the feature for " + std::string(request.api->name));
}

/// The table holds the privileges and quotas of all APIs, so that a feature cannot bypass them.
port::Task<Response> handle_in_feature(Request request) {
    const Handler handler = request.gateway->feature_handler(request.api->key);
    return (handler == nullptr ? reject_unserved : handler)(std::move(request));
}

constexpr std::string_view kInternalTopics =
    "Internal topics require the client id __admin_client.";

constexpr Served kServed[] = {
    {.key = ApiKey::kProduce,
     .pipelined = handle_produce,
     .byte_quota = ByteQuota::kProducer,
     // librdkafka before 2.10 assumes that record batches are unsupported if the advertised minimum
     // version is above 0 (KAFKA-18659). Kafka 4 also advertises 0.
     .version_min_advertised = 0,
     .on_topics = Operation::kWrite,
     .on_transactional_ids = Operation::kWrite,
     .limits =
         "Versions 0 to 2 are advertised but not supported, as in Kafka 4. Records that the client "
         "id __admin_client writes to an internal topic must have that topic's format. A record "
         "may specify the expected offset of its key (conditional-records.md)."},
    {.key = ApiKey::kFetch,
     .handler = handle_fetch,
     .byte_quota = ByteQuota::kConsumer,
     .on_topics = Operation::kRead,
     .limits = "A consumer with client.rack is redirected to a replica in its rack; no "
               "replica.selector.class is needed. The client id __copy_client receives encrypted "
               "values without decryption."},
    {.key = ApiKey::kListOffsets,
     .handler = handle_list_offsets,
     .on_topics = Operation::kDescribe,
     .limits = "No tiered storage: its special timestamps return no offset."},
    {.key = ApiKey::kMetadata,
     .handler = handle_metadata,
     .on_topics = Operation::kDescribe,
     .on_cluster = Operation::kDescribe},
    {.key = ApiKey::kOffsetCommit,
     .handler = handle_offset_commit,
     .on_topics = Operation::kRead,
     .on_groups = Operation::kRead},
    {.key = ApiKey::kOffsetFetch,
     .handler = handle_offset_fetch,
     .on_topics = Operation::kDescribe,
     .on_groups = Operation::kDescribe},
    {.key = ApiKey::kFindCoordinator,
     .handler = handle_find_coordinator,
     .on_groups = Operation::kDescribe,
     .on_transactional_ids = Operation::kDescribe,
     .limits = "Groups and transactions only: share group keys are rejected."},
    {.key = ApiKey::kJoinGroup, .handler = handle_join_group, .on_groups = Operation::kRead},
    {.key = ApiKey::kHeartbeat, .handler = handle_heartbeat, .on_groups = Operation::kRead},
    {.key = ApiKey::kLeaveGroup, .handler = handle_leave_group, .on_groups = Operation::kRead},
    {.key = ApiKey::kSyncGroup, .handler = handle_sync_group, .on_groups = Operation::kRead},
    {.key = ApiKey::kDescribeGroups,
     .handler = handle_describe_groups,
     .on_groups = Operation::kDescribe},
    {.key = ApiKey::kListGroups,
     .handler = handle_list_groups,
     .on_groups = Operation::kDescribe,
     .on_cluster = Operation::kDescribe},
    {.key = ApiKey::kSaslHandshake,
     .handler = handle_sasl_handshake,
     .limits = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER; no GSSAPI."},
    {.key = ApiKey::kApiVersions,
     .handler = handle_api_versions,
     .version_max = 4,
     .limits = "The features are dlog.version and transaction.version."},
    {.key = ApiKey::kCreateTopics,
     .handler = handle_create_topics,
     .is_for_controller = true,
     .on_topics = Operation::kCreate,
     .on_cluster = Operation::kCreate},
    {.key = ApiKey::kDeleteTopics,
     .handler = handle_delete_topics,
     .is_for_controller = true,
     .revokes = true,
     .on_topics = Operation::kDelete,
     .on_cluster = Operation::kDelete,
     .limits = kInternalTopics},
    {.key = ApiKey::kDeleteRecords,
     .handler = handle_delete_records,
     .on_topics = Operation::kDelete,
     .limits = kInternalTopics},
    {.key = ApiKey::kInitProducerId,
     .handler = handle_init_producer_id,
     .on_topics = Operation::kWrite,
     .on_transactional_ids = Operation::kWrite,
     .on_cluster = Operation::kIdempotentWrite,
     .limits = "No two-phase commit (KIP-939) while Kafka marks that version unstable."},
    {.key = ApiKey::kOffsetForLeaderEpoch,
     .handler = handle_offset_for_leader_epoch,
     .on_topics = Operation::kDescribe},
    {.key = ApiKey::kAddPartitionsToTxn,
     .handler = handle_add_partitions_to_txn,
     .on_topics = Operation::kWrite,
     .on_transactional_ids = Operation::kWrite,
     .on_cluster = Operation::kClusterAction},
    {.key = ApiKey::kAddOffsetsToTxn,
     .handler = handle_add_offsets_to_txn,
     .on_groups = Operation::kRead,
     .on_transactional_ids = Operation::kWrite},
    {.key = ApiKey::kEndTxn, .handler = handle_end_txn, .on_transactional_ids = Operation::kWrite},
    {.key = ApiKey::kWriteTxnMarkers,
     .handler = handle_write_txn_markers,
     .on_cluster = Operation::kAlter},
    {.key = ApiKey::kTxnOffsetCommit,
     .handler = handle_txn_offset_commit,
     .on_topics = Operation::kRead,
     .on_groups = Operation::kRead,
     .on_transactional_ids = Operation::kWrite},
    {.key = ApiKey::kDescribeAcls,
     .handler = handle_describe_acls,
     .on_cluster = Operation::kDescribe},
    {.key = ApiKey::kCreateAcls,
     .handler = handle_create_acls,
     .is_for_controller = true,
     .revokes = true,
     .on_cluster = Operation::kAlter,
     .limits = "A host must be an IP address, * for all, or `if` and a condition."},
    {.key = ApiKey::kDeleteAcls,
     .handler = handle_delete_acls,
     .is_for_controller = true,
     .revokes = true,
     .on_cluster = Operation::kAlter},
    {.key = ApiKey::kDescribeConfigs,
     .handler = handle_describe_configs,
     .on_topics = Operation::kDescribeConfigs,
     .on_groups = Operation::kDescribeConfigs,
     .on_cluster = Operation::kDescribeConfigs,
     .limits = "Topics, brokers and groups only."},
    {.key = ApiKey::kAlterConfigs,
     .handler = handle_alter_configs,
     .is_for_controller = true,
     .on_topics = Operation::kAlterConfigs,
     .on_groups = Operation::kAlterConfigs,
     .on_cluster = Operation::kAlterConfigs,
     .limits = "Topics, brokers and groups only."},
    {.key = ApiKey::kAlterReplicaLogDirs,
     .handler = handle_alter_replica_log_dirs,
     .on_cluster = Operation::kAlter,
     .limits = "A node has one log directory; others return LOG_DIR_NOT_FOUND."},
    {.key = ApiKey::kDescribeLogDirs,
     .handler = handle_describe_log_dirs,
     .on_cluster = Operation::kDescribe,
     .limits = "A node has one log directory."},
    {.key = ApiKey::kSaslAuthenticate, .handler = handle_sasl_authenticate},
    {.key = ApiKey::kCreatePartitions,
     .handler = handle_create_partitions,
     .is_for_controller = true,
     .on_topics = Operation::kAlter,
     .limits = kInternalTopics},
    {.key = ApiKey::kCreateDelegationToken,
     .handler = handle_create_delegation_token,
     .is_for_controller = true,
     .is_always_audited = true,
     .limits = "There is no delegation.token.secret.key: the cluster generates the key. A user can "
               "have at most 1,000 tokens."},
    {.key = ApiKey::kRenewDelegationToken,
     .handler = handle_renew_delegation_token,
     .is_for_controller = true,
     .is_always_audited = true},
    {.key = ApiKey::kExpireDelegationToken,
     .handler = handle_expire_delegation_token,
     .is_for_controller = true,
     .revokes = true,
     .is_always_audited = true},
    {.key = ApiKey::kDescribeDelegationToken, .handler = handle_describe_delegation_token},
    {.key = ApiKey::kDeleteGroups,
     .handler = handle_delete_groups,
     .on_groups = Operation::kDelete},
    {.key = ApiKey::kElectLeaders,
     .handler = handle_elect_leaders,
     .on_cluster = Operation::kAlter,
     .limits = "No unclean election for verified topics or replication.mode=record."},
    {.key = ApiKey::kIncrementalAlterConfigs,
     .handler = handle_incremental_alter_configs,
     .is_for_controller = true,
     .on_topics = Operation::kAlterConfigs,
     .on_groups = Operation::kAlterConfigs,
     .on_cluster = Operation::kAlterConfigs,
     .limits = "Topics, brokers and groups only. Of broker settings, only topic defaults apply. "
               "Unknown settings are stored but have no effect."},
    {.key = ApiKey::kAlterPartitionReassignments,
     .handler = handle_alter_partition_reassignments,
     .is_for_controller = true,
     .on_cluster = Operation::kAlter},
    {.key = ApiKey::kListPartitionReassignments,
     .handler = handle_list_partition_reassignments,
     .on_cluster = Operation::kDescribe},
    {.key = ApiKey::kOffsetDelete,
     .handler = handle_offset_delete,
     .on_topics = Operation::kRead,
     .on_groups = Operation::kDelete},
    {.key = ApiKey::kDescribeClientQuotas,
     .handler = handle_describe_client_quotas,
     .on_cluster = Operation::kDescribeConfigs},
    {.key = ApiKey::kAlterClientQuotas,
     .handler = handle_alter_client_quotas,
     .is_for_controller = true,
     .on_cluster = Operation::kAlterConfigs,
     .limits = "An ip entity must be an IP address, not a host name."},
    {.key = ApiKey::kDescribeUserScramCredentials,
     .handler = handle_describe_user_scram_credentials,
     .on_cluster = Operation::kDescribe},
    {.key = ApiKey::kAlterUserScramCredentials,
     .handler = handle_alter_user_scram_credentials,
     .is_for_controller = true,
     .revokes = true,
     .on_cluster = Operation::kAlter},
    {.key = ApiKey::kDescribeQuorum,
     .handler = handle_describe_quorum,
     .is_for_controller = true,
     .on_cluster = Operation::kDescribe,
     .limits = "LastCaughtUpTimestamp is -1 for a lagging node."},
    {.key = ApiKey::kUpdateFeatures,
     .handler = handle_update_features,
     .is_for_controller = true,
     .on_cluster = Operation::kAlter,
     .limits = "Only dlog.version can be updated. Downgrades are not supported."},
    {.key = ApiKey::kDescribeCluster,
     .handler = handle_describe_cluster,
     .on_cluster = Operation::kDescribe,
     .limits = "Broker endpoints only, not controller endpoints."},
    {.key = ApiKey::kDescribeProducers,
     .handler = handle_describe_producers,
     .on_topics = Operation::kRead},
    {.key = ApiKey::kUnregisterBroker,
     .handler = handle_unregister_broker,
     .is_for_controller = true,
     .on_cluster = Operation::kAlter,
     .limits = "Rejected for a node that holds replicas: drain it first."},
    {.key = ApiKey::kDescribeTransactions,
     .handler = handle_describe_transactions,
     .on_topics = Operation::kDescribe,
     .on_transactional_ids = Operation::kDescribe},
    {.key = ApiKey::kListTransactions,
     .handler = handle_list_transactions,
     .on_transactional_ids = Operation::kDescribe},
    {.key = ApiKey::kConsumerGroupHeartbeat,
     .handler = handle_consumer_group_heartbeat,
     .on_topics = Operation::kDescribe,
     .on_groups = Operation::kRead,
     .limits = "A regular expression is limited to 4,096 bytes and 1,024 RE2 instructions. Its "
               "matches are refreshed at most every 10 s."},
    {.key = ApiKey::kConsumerGroupDescribe,
     .handler = handle_consumer_group_describe,
     .on_groups = Operation::kDescribe},
    {.key = ApiKey::kGetTelemetrySubscriptions,
     .handler = handle_get_telemetry_subscriptions,
     .limits = "Requests cumulative metrics, and is not throttled."},
    {.key = ApiKey::kPushTelemetry,
     .handler = handle_push_telemetry,
     .limits = "The metrics are stored in dlog_metrics (client-metrics.md); no plugin is needed."},
    {.key = ApiKey::kListConfigResources,
     .handler = handle_list_config_resources,
     .on_cluster = Operation::kDescribeConfigs,
     .limits = "There are no loggers to configure."},
    {.key = ApiKey::kDescribeTopicPartitions,
     .handler = handle_describe_topic_partitions,
     .on_topics = Operation::kDescribe},
    {.key = ApiKey::kShareGroupHeartbeat,
     .handler = handle_share_group_heartbeat,
     .on_topics = Operation::kDescribe,
     .on_groups = Operation::kRead,
     .limits = "Members join again after a failover of their coordinator."},
    {.key = ApiKey::kShareGroupDescribe,
     .handler = handle_share_group_describe,
     .on_groups = Operation::kDescribe},
    {.key = ApiKey::kShareFetch,
     .handler = handle_share_fetch,
     .byte_quota = ByteQuota::kConsumer,
     .on_topics = Operation::kRead,
     .on_groups = Operation::kRead,
     .limits = "Also requires Write on the group's dead-letter topic. Responds as soon as it has "
               "acquired records, whatever MinBytes is."},
    {.key = ApiKey::kShareAcknowledge,
     .handler = handle_share_acknowledge,
     .on_topics = Operation::kRead,
     .on_groups = Operation::kRead},
    {.key = ApiKey::kStreamsGroupHeartbeat,
     .handler = handle_streams_group_heartbeat,
     .version_max = 0,
     .on_topics = Operation::kDescribe,
     .on_groups = Operation::kRead,
     .limits = "No static members, topic patterns, warm-up tasks or rack awareness. The topology "
               "can change only while the group is empty."},
    {.key = ApiKey::kStreamsGroupDescribe,
     .handler = handle_streams_group_describe,
     .version_max = 0,
     .on_groups = Operation::kDescribe},
    {.key = ApiKey::kDescribeShareGroupOffsets,
     .handler = handle_describe_share_group_offsets,
     .on_topics = Operation::kDescribe,
     .on_groups = Operation::kDescribe},
    {.key = ApiKey::kAlterShareGroupOffsets,
     .handler = handle_alter_share_group_offsets,
     .on_topics = Operation::kRead,
     .on_groups = Operation::kRead,
     .limits = "A new group is listed as a classic group until its first member joins."},
    {.key = ApiKey::kDeleteShareGroupOffsets,
     .handler = handle_delete_share_group_offsets,
     .on_topics = Operation::kRead,
     .on_groups = Operation::kDelete},
    {.key = ApiKey::kUpdateLease,
     .handler = handle_update_lease,
     .byte_quota = ByteQuota::kProducer,
     .on_topics = Operation::kWrite,
     .limits = "DLog extension, advertised only to DLog clients. Acquires, renews or releases a "
               "lease. Describing one requires Read instead."},
    {.key = ApiKey::kGenerateIds,
     .handler = handle_generate_ids,
     .on_topics = Operation::kWrite,
     .on_cluster = Operation::kIdempotentWrite,
     .limits = "DLog extension, advertised only to DLog clients. Returns Snowflake ids or "
               "timestamps. Either privilege suffices, on any topic."},
    {.key = ApiKey::kDescribeSchemas,
     .handler = handle_describe_schemas,
     .on_topics = Operation::kDescribe,
     .limits = "DLog extension, advertised only to DLog clients. Returns the compiled schemas of a "
               "topic's subjects."},
    {.key = ApiKey::kAlterCopies,
     .handler = handle_alter_copies,
     .on_topics = Operation::kAlterConfigs,
     .limits = "DLog extension, advertised only to DLog clients. Creates, renames, alters and "
               "drops mirror topics."},
    {.key = ApiKey::kDescribeCatalog,
     .handler = handle_describe_catalog,
     .on_topics = Operation::kDescribeConfigs,
     .limits = "DLog extension, advertised only to DLog clients. Returns the definitions of topics "
               "as of a snapshot."},
    {.key = ApiKey::kReadCommitIndex,
     .handler = handle_read_commit_index,
     .byte_quota = ByteQuota::kConsumer,
     .on_topics = Operation::kRead,
     .limits = "DLog extension, advertised only to DLog clients. Returns the commit timestamps of "
               "a partition's batches and transactions."},
    {.key = ApiKey::kExportSecrets,
     .handler = handle_in_feature,
     .is_always_audited = true,
     .limits = "DLog extension, advertised only to DLog clients. Exports credentials and signing "
               "keys. Super users only."},
    {.key = ApiKey::kImportSecrets,
     .handler = handle_in_feature,
     .is_for_controller = true,
     .is_always_audited = true,
     .limits = "DLog extension, advertised only to DLog clients. Imports another cluster's "
               "credentials and signing keys. Super users only."},
    {.key = ApiKey::kCopyKeyring,
     .handler = handle_in_feature,
     .is_always_audited = true,
     .limits = "DLog extension, advertised only to DLog clients. Reads a topic's keyring, or "
               "merges it into a mirror or restored topic. Super users only."},
    {.key = ApiKey::kAppendLeaves,
     .handler = handle_in_feature,
     .byte_quota = ByteQuota::kProducer,
     .on_topics = Operation::kWrite,
     .limits = "DLog extension, advertised only to DLog clients. Appends the hashes of deleted "
               "records when a verified topic is copied. Also requires Alter."},
    {.key = ApiKey::kStartSql,
     .handler = handle_start_sql,
     .limits = "DLog extension, advertised only to DLog clients. Switches the connection to SQL."},
    {.key = ApiKey::kListRanges,
     .handler = handle_list_ranges,
     .on_topics = Operation::kRead,
     .limits = "DLog extension, advertised only to DLog clients. Lists the offset ranges of "
               "partitions, or their cuts at a snapshot."},
    {.key = ApiKey::kProveRecord,
     .handler = handle_in_feature,
     .byte_quota = ByteQuota::kConsumer,
     .on_topics = Operation::kRead,
     .limits = "DLog extension, advertised only to DLog clients. Returns the proof for a record of "
               "a verified topic."},
    {.key = ApiKey::kRescuePartitions,
     .handler = handle_rescue_partitions,
     .is_for_controller = true,
     .on_cluster = Operation::kAlter,
     .limits = "DLog extension, advertised only to DLog clients. Runs unclean elections and "
               "reports the possible data loss."},
    {.key = ApiKey::kRotateLogKey,
     .handler = handle_in_feature,
     .is_for_controller = true,
     .on_cluster = Operation::kAlter,
     .limits = "DLog extension, advertised only to DLog clients. Rotates the signing key of "
               "verified topics."},
    {.key = ApiKey::kForgetKeys,
     .handler = handle_in_feature,
     .on_topics = Operation::kDelete,
     .limits = "DLog extension, advertised only to DLog clients. Destroys keys of a topic with "
               "encryption=per-key."},
    {.key = ApiKey::kProveLeaves,
     .handler = handle_in_feature,
     .byte_quota = ByteQuota::kConsumer,
     .on_topics = Operation::kRead,
     .limits = "DLog extension, advertised only to DLog clients. Returns the hashes of a verified "
               "topic's records."},
    {.key = ApiKey::kAppendCopy,
     .handler = handle_append_copy,
     .byte_quota = ByteQuota::kProducer,
     .on_topics = Operation::kAlter,
     .limits = "DLog extension, advertised only to DLog clients. Appends another log's batches, "
               "with their offsets, to a topic with mirror.source. Also requires Write."},
};

consteval ApiEntry entry_of(const Served& served) {
    ApiEntry entry;
    for (const protocol::ApiInfo& info : protocol::kApis) {
        if (info.key != served.key) continue;
        entry.key = static_cast<std::int16_t>(info.key);
        entry.name = info.name;
        entry.version_min = info.lowest_version;
        entry.version_max =
            served.version_max >= 0 ? served.version_max : info.highest_stable_version();
        entry.version_min_advertised = served.version_min_advertised;
        entry.flexible_from = info.first_flexible_version;
        entry.handler = served.handler;
        entry.pipelined = served.pipelined;
        entry.byte_quota = served.byte_quota;
        entry.is_for_controller = served.is_for_controller;
        entry.revokes = served.revokes;
        entry.is_always_audited = served.is_always_audited;
        entry.on_topics = served.on_topics;
        entry.on_groups = served.on_groups;
        entry.on_transactional_ids = served.on_transactional_ids;
        entry.on_cluster = served.on_cluster;
        entry.limits = served.limits;
    }
    return entry;
}

struct Table {
    ApiEntry entries[std::size(kServed)];
};

consteval Table make_table() {
    Table table;
    for (std::size_t i = 0; i < std::size(kServed); ++i) table.entries[i] = entry_of(kServed[i]);
    return table;
}

constexpr Table kTable = make_table();

constexpr bool is_complete() {
    for (std::size_t i = 0; i < std::size(kTable.entries); ++i) {
        const ApiEntry& entry = kTable.entries[i];
        if (entry.key < 0 || entry.version_max < entry.version_min) return false;
        if ((entry.handler == nullptr) == (entry.pipelined == nullptr)) return false;
        if (i > 0 && kTable.entries[i - 1].key >= entry.key) return false;
    }
    return true;
}
static_assert(is_complete(), "each API needs one handler and valid versions, sorted by key");

}  // namespace

std::span<const ApiEntry> api_table() {
    return kTable.entries;
}

node::ApiNames api_names() {
    node::ApiNames names;
    for (const ApiEntry& api : api_table()) names[static_cast<std::size_t>(api.key)] = api.name;
    return names;
}

bool is_served(const ApiEntry& api, const Gateway& gateway) {
    return api.handler != handle_in_feature || gateway.feature_handler(api.key) != nullptr;
}

const ApiEntry* find_api(std::int16_t key) {
    // The table is small and the busiest APIs come first, so a linear search is fast enough.
    for (const ApiEntry& entry : kTable.entries) {
        if (entry.key == key) return &entry;
    }
    return nullptr;
}

}  // namespace dlog::kafka
