#include "kafka/capabilities.h"

#include <algorithm>

#include "access/rules.h"
#include "kafka/api_table.h"
#include "kafka/gateway.h"
#include "node/core.h"
#include "protocol/messages/api_table.h"
#include "record/batch.h"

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
        kDescribeTopicPartitions, kDescribeSchemas,
        // These always fail, but with an error code instead of a closed connection.
        kCreateTopics, kDeleteTopics, kDeleteRecords, kDescribeAcls, kCreateAcls, kDeleteAcls,
        kIncrementalAlterConfigs, kAlterUserScramCredentials, kCreateDelegationToken,
        kRenewDelegationToken, kExpireDelegationToken, kDescribeDelegationToken, kStartSql};
    return std::ranges::find(kOpen, static_cast<protocol::ApiKey>(key)) != std::end(kOpen);
}

/// A delegation token does not record its owner's groups, but must not escape their DENY ACLs.
/// Returns the groups that have a role, unless the issuer has a password, and so a login without
/// groups.
std::vector<std::string> possible_groups(const metadata::State& state, const std::string& issuer) {
    std::vector<std::string> groups;
    if (state.scram_users().find(issuer) != nullptr) return groups;
    const std::string prefix = std::string(access::kGroupType) + ':';
    state.rules().roles().visit_all([&](std::string_view, const access::NameSet& members) {
        return members.visit_all([&](std::string_view member, auto) {
            if (member.starts_with(prefix)) groups.emplace_back(member.substr(prefix.size()));
            return true;
        });
    });
    return groups;
}

}  // namespace

bool has_lapsed(const node::Core& core, const Session& session) {
    if (session.capability == nullptr) return false;
    const Timestamp now = core.ports.clock.wall_now();
    const auto* token = core.view->state().delegation_tokens().find(session.capability->token_id());
    return token == nullptr || !token->is_good(now) || now >= session.capability->expires();
}

std::string_view admit_holder(const Request& request) {
    Member& member = *request.member;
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
        member.in_all_groups = *member.caller;
        std::ranges::move(possible_groups(core.view->state(), member.caller->principal.name),
                          std::back_inserter(member.in_all_groups.groups));
        return {};
    }
    request.gateway->guard().audit.note({.event = "refusal",
                                         .caller = request.caller,
                                         .client_id = request.client_id,
                                         .action = request.api->name,
                                         .outcome = reason});
    return reason;
}

bool is_within_capability(const Member* member, const metadata::State& state,
                          const access::Policy& policy, access::Operation operation,
                          access::ResourceType type, std::string_view name) {
    if (member == nullptr || member->session.capability == nullptr) return true;
    return member->session.capability->permits(operation, type, name) &&
           state.rules().may(policy, member->in_all_groups, operation, type, name);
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
