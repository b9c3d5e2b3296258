#include "transfer/group_offsets.h"

#include <map>
#include <set>
#include <utility>

#include "base/result.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "client/admin/group_settings.h"
#include "transfer/describe_configs.h"
#include "transfer/requests.h"

namespace dlog::transfer {

using port::Task;
using protocol::ErrorCode;

namespace {

/// End offsets, by topic and partition.
using Ends = std::map<std::string, std::vector<Offset>>;

/// Returns an empty list for a topic that does not exist.
Task<Result<std::vector<Offset>>> read_ends(client::Cluster* cluster, std::string topic,
                                            Instant deadline) {
    const auto info = co_await cluster->shape_of(topic, deadline);
    if (!info && info.error().code == ErrorCode::kUnknownTopicOrPartition) {
        co_return std::vector<Offset>();
    }
    if (!info) co_return unexpected(info.error());
    co_return co_await read_high_watermarks(*cluster, topic, (*info)->partitions.size(), deadline);
}

/// Removes the offsets of nonexistent partitions, and caps the rest at the end offsets. Returns how
/// many it lowered.
std::int32_t clamp(std::vector<client::CommittedOffset>& offsets, const Ends& ends) {
    std::erase_if(offsets, [&](const client::CommittedOffset& one) {
        return one.partition < 0 || one.partition >= std::ssize(ends.at(one.topic)) ||
               one.offset < Offset{0};
    });
    std::int32_t count = 0;
    for (client::CommittedOffset& one : offsets) {
        const Offset end = ends.at(one.topic)[static_cast<std::size_t>(one.partition)];
        if (one.offset <= end) continue;
        one.offset = end;
        ++count;
    }
    return count;
}

Task<Result<Settings>> read_group_settings(client::Cluster* cluster, std::string group,
                                           Instant deadline) {
    DLOG_CO_TRY_ASSIGN(auto described,
                       co_await describe_all(*cluster, client::ConfigTarget::Kind::kGroup,
                                             std::vector(1, group), deadline));
    co_return std::move(described[group].own);
}

Task<Result<void>> copy_group_settings(client::Cluster* cluster, const GroupOffsets* group,
                                       Instant deadline) {
    if (group->lacks_settings) {
        co_return unexpected(client::broker_error(ErrorCode::kGroupAuthorizationFailed,
                                                  "DescribeConfigs at the source"));
    }
    if (group->settings.empty()) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(const Settings present,
                       co_await read_group_settings(cluster, group->group, deadline));
    std::vector<client::SettingChange> changes;
    for (const auto& [name, value] : group->settings) {
        if (value_in(present, name) != value) changes.push_back({name, value});
    }
    if (changes.empty()) co_return Result<void>();
    co_return co_await client::alter_settings(*cluster,
                                              {client::ConfigTarget::Kind::kGroup, group->group},
                                              std::move(changes), false, deadline);
}

}  // namespace

Task<Result<std::vector<GroupOffsets>>> read_group_offsets(client::Cluster& cluster,
                                                           std::vector<std::string> topics,
                                                           Instant deadline) {
    const std::set<std::string> wanted(topics.begin(), topics.end());
    const auto list_groups = [&] { return client::list_groups(cluster, {}, deadline); };
    DLOG_CO_TRY_ASSIGN(const auto groups, co_await client::retry(cluster, deadline, list_groups));
    std::vector<GroupOffsets> found;
    for (const client::GroupSummary& group : groups) {
        // Two brokers may both list a group while its coordinator moves.
        if (!found.empty() && found.back().group == group.id) continue;
        const auto read = [&] { return client::committed_offsets(cluster, group.id, deadline); };
        auto offsets = co_await client::retry(cluster, deadline, read);
        if (!offsets) {
            // Apache Kafka returns GROUP_ID_NOT_FOUND for share groups, which have no committed
            // offsets.
            const ErrorCode code = offsets.error().code;
            if (code == ErrorCode::kGroupIdNotFound) continue;
            if (code == ErrorCode::kGroupAuthorizationFailed) continue;
            co_return unexpected(offsets.error());
        }
        std::erase_if(*offsets, [&](const auto& one) { return !wanted.contains(one.topic); });
        if (offsets->empty()) continue;
        found.push_back({.group = group.id, .offsets = *std::move(offsets)});
        // A copy of a share group is a group without a protocol until its first member joins.
        const bool is_share = group.type == "share";
        if (!is_share && !group.protocol_type.empty()) continue;
        auto settings = co_await read_group_settings(&cluster, group.id, deadline);
        if (!settings && !is_rejection(settings.error())) co_return unexpected(settings.error());
        found.back().lacks_settings = is_share && !settings;
        found.back().settings = std::move(settings).value_or(Settings());
    }
    co_return found;
}

Task<Result<CommittedGroups>> commit_group_offsets(client::Cluster& cluster,
                                                   std::vector<GroupOffsets> groups,
                                                   Instant deadline) {
    CommittedGroups outcome;
    Ends ends;
    for (GroupOffsets& group : groups) {
        for (const client::CommittedOffset& one : group.offsets) {
            if (ends.contains(one.topic)) continue;
            DLOG_CO_TRY_ASSIGN(ends[one.topic], co_await read_ends(&cluster, one.topic, deadline));
        }
        const std::int32_t clamped = clamp(group.offsets, ends);
        if (group.offsets.empty()) continue;
        const auto committed = co_await client::set_group_offsets(
            cluster, group.group, std::move(group.offsets), deadline);
        if (committed) {
            outcome.clamped_offsets += clamped;
            const auto copied = co_await copy_group_settings(&cluster, &group, deadline);
            if (!copied && !is_rejection(copied.error())) co_return unexpected(copied.error());
            if (copied) {
                ++outcome.groups;
            } else {
                outcome.notes.push_back("the settings of share group " + printable(group.group) +
                                        " are not copied: " + copied.error().text());
            }
            continue;
        }
        const client::Error& error = committed.error();
        if (!is_rejection(error)) co_return unexpected(error);
        const bool has_members = error.code == ErrorCode::kUnknownMemberId;
        outcome.notes.push_back(
            "the offsets of group " + printable(group.group) +
            " are left alone: " + (has_members ? "it has members here" : error.text()));
    }
    co_return outcome;
}

}  // namespace dlog::transfer
