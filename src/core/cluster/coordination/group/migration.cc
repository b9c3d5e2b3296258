/// Online migration of a group between the classic and consumer protocols (KIP-848). A migration is
/// a single step, and therefore a single record batch.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coordination/group/coordinator_state.h"
#include "coordination/group/embedded_protocol.h"

namespace dlog::coordination {

namespace {

/// Converts the group leader's assignment, dropping partitions that do not exist.
HeldPartitions to_held(const protocol::ConsumerProtocolAssignment& assignment, std::int32_t epoch,
                       const Topics& topics) {
    HeldPartitions result;
    for (const auto& each : assignment.assigned_partitions) {
        Topics::Topic topic;
        if (!topics.find(each.topic, topic)) continue;
        for (const std::int32_t partition : each.partitions) {
            if (partition < 0 || partition >= topic.partition_count) continue;
            result[topic.id].emplace(partition, epoch);
        }
    }
    return result;
}

std::optional<ConsumerMember> to_consumer(const ClassicMember& classic, std::int32_t epoch,
                                          const Topics& topics) {
    if (classic.protocols.empty()) return std::nullopt;
    const auto subscription = decode_subscription(classic.protocols.front().metadata.view());
    const auto assignment = decode_assignment(classic.assignment.view());
    if (!subscription || !assignment) return std::nullopt;
    ConsumerMember member;
    member.id = classic.id;
    member.profile = {
        .instance_id = classic.instance_id,
        .rack_id = subscription->rack_id,
        .client_id = classic.client_id,
        .client_host = classic.client_host,
        .topics = topic_list(subscription->topics),
        .rebalance_timeout_ms = static_cast<std::int32_t>(classic.rebalance_timeout.ms()),
        .classic = ClassicProfile{static_cast<std::int32_t>(classic.session_timeout.ms()),
                                  classic.protocols}};
    member.progress = {
        .epoch = epoch, .previous_epoch = epoch, .assigned = to_held(*assignment, epoch, topics)};
    return member;
}

/// Converts a consumer group to a classic one, whose generation is the highest member epoch.
std::unique_ptr<ClassicGroup> to_classic(const Step& step, const ConsumerGroup& group) {
    auto classic = std::make_unique<ClassicGroup>(group.id);
    for (const auto& [member_id, member] : group.members()) {
        const ConsumerMember::Profile& profile = member.profile;
        const ClassicProtocols& protocols = profile.classic->protocols;
        ClassicMember out{
            .id = member_id,
            .instance_id = profile.instance_id,
            .client_id = profile.client_id,
            .client_host = profile.client_host,
            .rebalance_timeout = milliseconds(std::max(profile.rebalance_timeout_ms, 0)),
            .session_timeout = milliseconds(std::max(profile.classic->session_timeout_ms, 0)),
            .protocols = protocols};
        out.assignment =
            encode_assignment(embedded_assignment(member.progress.assigned, step.now.topics),
                              protocols.front().metadata.view());
        out.has_synced = true;
        classic->generation = std::max(classic->generation, member.progress.epoch);
        classic->add(std::move(out), kEmbeddedProtocolType);
    }
    classic->protocol_name = classic->elect_protocol();
    classic->enter(GroupState::kStable, step.now.wall);
    return classic;
}

}  // namespace

ConsumerGroup* ConsumerGroups::adopt(Step& step, const ClassicGroup& classic) {
    DLOG_ASSERT(find(classic.id) == nullptr, classic.id);
    const std::int32_t epoch = std::max(classic.generation, 1);
    std::vector<ConsumerMember> members;
    for (const auto& [member_id, member] : classic.members()) {
        // A member that never got a JoinGroup response must rejoin.
        if (member.is_new) continue;
        auto converted = to_consumer(member, epoch, step.now.topics);
        if (!converted) return nullptr;
        members.push_back(*std::move(converted));
    }
    auto& records = step.effects.records;
    records.push_back(tombstone(GroupMetadataKey{.group = classic.id}));
    ConsumerGroup& group = get(classic.id);
    group.epoch = epoch;
    group.target_epoch = epoch;
    // The leader may have assigned a partition to several members. The target assigns it once.
    std::set<std::pair<TopicId, std::int32_t>> taken;
    for (ConsumerMember& each : members) {
        ConsumerMember& member = group.get(each.id);
        group.set_profile(member, std::move(each.profile));
        group.set_progress(member, std::move(each.progress));
        for (const auto& [topic, partitions] : member.progress.assigned) {
            for (const auto& [partition, assigned_in] : partitions) {
                const bool is_first = taken.emplace(topic, partition).second;
                if (is_first) member.target[topic].push_back(partition);
            }
        }
        records.push_back(group.profile_record(member));
        records.push_back(group.target_record(member));
        records.push_back(group.progress_record(member));
    }
    records.push_back(group.epoch_record());
    records.push_back(group.target_epoch_record(step.now.wall));
    return &group;
}

bool Coordinator::State::may_upgrade(const ClassicGroup& group,
                                     const protocol::ConsumerGroupHeartbeatRequest& request) const {
    if (group.state == GroupState::kEmpty) return true;
    const auto size_max = static_cast<std::size_t>(std::max(settings.consumer_size_max, 0));
    if (!settings.may_upgrade() || group.protocol_type != kEmbeddedProtocolType ||
        group.members().size() >= size_max) {
        return false;
    }
    // Upgrade the group only if the sender will be admitted, since it would be the only member that
    // uses the consumer protocol.
    const std::string* const holder =
        request.instance_id ? group.static_member(*request.instance_id) : nullptr;
    return holder == nullptr || !group.members().contains(request.member_id) ||
           *holder == request.member_id;
}

/// Member epochs continue from the classic group's generation, because rejoining members keep their
/// ids.
bool Coordinator::State::upgrade(Step& step, ClassicGroup& group,
                                 const protocol::ConsumerGroupHeartbeatRequest& request) {
    if (!may_upgrade(group, request)) return false;
    ConsumerGroup* const adopted = consumer.adopt(step, group);
    if (adopted == nullptr) return false;
    classic.abort_rebalance(step, group);
    classic.erase(group);
    consumer.begin_sessions(step, *adopted);
    return true;
}

void Coordinator::State::downgrade_if_due(Step& step, const std::string& group_id) {
    ConsumerGroup* const group = consumer.find(group_id);
    if (group == nullptr || !settings.may_downgrade()) return;
    const std::size_t size = group->members().size();
    const auto size_max = static_cast<std::size_t>(std::max(settings.size_max, 1));
    if (size == 0 || size > size_max || group->classic_count() != size) return;
    const auto& protocols = group->members().begin()->second.profile.classic->protocols;
    // A common protocol always exists unless records are corrupt.
    if (!group->has_common_protocol(protocols, nullptr)) return;

    auto members = to_classic(step, *group);
    // The rebalance that starts now is not logged. The record gets a generation that no member has,
    // so after a restart all members rejoin and the departed members' partitions are reassigned.
    const std::int32_t generation = members->generation;
    members->generation = generation == INT32_MAX ? 1 : generation + 1;
    GroupRecord record = members->record();
    members->generation = generation;
    if (static_cast<std::int64_t>(record.value.size()) > settings.record_bytes_max) return;
    while (!group->members().empty()) {
        const std::string member_id = group->members().begin()->first;
        group->add_tombstones(member_id, step.effects);
        group->remove(member_id);
    }
    group->add_tombstones(step.effects);
    consumer.erase(*group);
    step.effects.records.push_back(std::move(record));
    classic.take_over(step, std::move(members));
}

}  // namespace dlog::coordination
