#include "kafka/capabilities.h"

#include <algorithm>

#include "base/system_topics.h"
#include "kafka/api_table.h"
#include "kafka/gateway.h"
#include "node/core.h"
#include "protocol/messages/api_table.h"
#include "record/batch.h"
#include "schema/pipeline.h"

namespace dlog::kafka {

namespace {

/// Add an API only if its handler makes no decision on `Request::caller` alone.
bool is_open_to_holders(std::int16_t key) {
    using enum protocol::ApiKey;
    static constexpr protocol::ApiKey kOpen[] = {
        kProduce, kFetch, kListOffsets, kMetadata, kOffsetCommit, kOffsetFetch, kFindCoordinator,
        kJoinGroup, kHeartbeat, kLeaveGroup, kSyncGroup, kDescribeGroups, kListGroups,
        kSaslHandshake, kSaslAuthenticate, kApiVersions, kInitProducerId, kOffsetForLeaderEpoch,
        kDescribeConfigs, kDescribeCluster, kConsumerGroupHeartbeat, kConsumerGroupDescribe,
        kDescribeTopicPartitions, kDescribeSchemas, kShareGroupDescribe, kStreamsGroupDescribe,
        kGetTelemetrySubscriptions, kPushTelemetry,
        // These always fail, but with an error code instead of a closed connection.
        kCreateTopics, kDeleteTopics, kDeleteRecords, kDescribeAcls, kCreateAcls, kDeleteAcls,
        kIncrementalAlterConfigs, kAlterUserScramCredentials, kCreateDelegationToken,
        kRenewDelegationToken, kExpireDelegationToken, kDescribeDelegationToken, kStartSql};
    return std::ranges::find(kOpen, static_cast<protocol::ApiKey>(key)) != std::end(kOpen);
}

}  // namespace

bool has_lapsed(const node::Core& core, const Session& session) {
    if (session.capability == nullptr) return false;
    const Timestamp now = core.shard.wall_now();
    const auto* token = core.view->state().delegation_tokens().find(session.capability->token_id());
    return token == nullptr || !token->is_good(now) || now >= session.capability->expires();
}

std::string_view admit_holder(const Request& request) {
    const Member& member = *request.member;
    const node::Core& core = *request.core;
    const auto key = static_cast<protocol::ApiKey>(request.api->key);
    const bool is_renewal =
        key == protocol::ApiKey::kSaslHandshake || key == protocol::ApiKey::kSaslAuthenticate;
    std::string_view reason;
    if (!is_renewal && has_lapsed(core, member.session)) {
        reason = "the capability has expired or was revoked";
    } else if (!is_open_to_holders(request.api->key)) {
        reason = "a capability cannot use this API";
    } else {
        return {};
    }
    request.gateway->guard().audit.note({.event = "refusal",
                                         .caller = request.caller,
                                         .client_id = request.client_id,
                                         .action = request.api->name,
                                         .outcome = reason});
    return reason;
}

bool is_within_capability(const Member* member, access::Operation operation,
                          access::ResourceType type, std::string_view name) {
    if (member == nullptr || member->session.capability == nullptr) return true;
    // A write to these topics administers the schema registry, access control or a pipeline.
    if (operation == access::Operation::kWrite &&
        (name == kSchemasTopicName || topic_properties(name).access == SystemTopic::kClusterAlter ||
         schema::is_pipeline_name(name)))
        return false;
    return member->session.capability->permits(operation, type, name);
}

void isolate_producer(const capability::Capability& capability, Buffer& batch) {
    const auto header = record::read_batch_header(batch.view());
    if (!header || !header->has_producer() || header->size_bytes() != batch.size() ||
        !record::verify_crc(batch.view()))
        return;
    store_big_endian(batch.mutable_data() + record::kProducerIdAt,
                     capability.producer_id(header->producer_id).value);
    // This recomputes the CRC.
    record::set_max_timestamp(batch.mutable_view(), header->max_timestamp);
}

}  // namespace dlog::kafka
