#include "client/admin/offset_reset.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "client/admin/descriptions.h"
#include "client/admin/group_settings.h"
#include "client/admin/groups.h"
#include "client/partition_text.h"

namespace dlog::client {

namespace {

using OffsetsByPartition = std::map<PartitionName, std::int64_t>;

Error rejected_reset(std::string reason) {
    return {.kind = ErrorKind::kRefused, .detail = std::move(reason)};
}

/// Returns -1 for a partition without an offset.
std::int64_t offset_in(const OffsetsByPartition& offsets, const PartitionName& place) {
    const auto found = offsets.find(place);
    return found == offsets.end() ? -1 : found->second;
}

port::Task<Result<OffsetsByPartition>> offsets_of_empty_group(Cluster& cluster, std::string group,
                                                              Instant deadline) {
    const auto described = co_await describe_group(cluster, group, deadline);
    if (!described && described.error().code != protocol::ErrorCode::kGroupIdNotFound)
        co_return unexpected(described.error());
    if (described && !described->members.empty()) {
        const std::size_t count = described->members.size();
        co_return unexpected(
            rejected_reset("group " + printable(group) + " has " + std::to_string(count) +
                           (count == 1 ? " active member; stop it" : " active members; stop them") +
                           " first (see `dlog group describe " + printable(group) + "`)"));
    }
    DLOG_CO_TRY_ASSIGN(const auto committed, co_await committed_offsets(cluster, group, deadline));
    OffsetsByPartition offsets;
    for (const CommittedOffset& one : committed)
        offsets[{one.topic, one.partition}] = one.offset.value;
    co_return offsets;
}

port::Task<Result<std::set<PartitionName>>> named_partitions(Cluster& cluster,
                                                             const ResetTarget* target,
                                                             Instant deadline) {
    std::set<PartitionName> places;
    for (auto [name, partitions] : target->topics) {
        if (partitions.empty()) {
            DLOG_CO_TRY_ASSIGN(const TopicInfoPtr topic,
                               co_await cluster.topic(name, false, deadline));
            partitions = topic->partition_numbers();
        }
        for (const std::int32_t partition : partitions) places.insert({name, partition});
    }
    co_return places;
}

std::int64_t shifted_offset(std::int64_t committed, std::int64_t shift, Offset first, Offset end) {
    std::int64_t shifted = 0;
    if (__builtin_add_overflow(committed, shift, &shifted)) return end.value;
    return std::clamp(shifted, first.value, end.value);
}

}  // namespace

port::Task<Result<std::vector<OffsetReset>>> plan_offset_reset(Cluster& cluster, std::string group,
                                                               ResetTarget target,
                                                               Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto committed,
                       co_await offsets_of_empty_group(cluster, group, deadline));
    DLOG_CO_TRY_ASSIGN(auto places, co_await named_partitions(cluster, &target, deadline));
    if (target.topics.empty()) {
        for (const auto& [place, offset] : committed) places.insert(place);
    }
    OffsetsByPartition at_time;
    if (!target.shift && target.to.kind == StartPoint::Kind::kTime) {
        DLOG_CO_TRY_ASSIGN(
            at_time, co_await offsets_at(cluster, places, Timestamp{target.to.number}, deadline));
    }
    DLOG_CO_TRY_ASSIGN(const auto firsts,
                       co_await offsets_at(cluster, places, kEarliestOffset, deadline));
    DLOG_CO_TRY_ASSIGN(const auto ends,
                       co_await offsets_at(cluster, places, kLatestOffset, deadline));
    std::vector<OffsetReset> resets;
    for (const PartitionName& place : places) {
        const std::int64_t from = offset_in(committed, place);
        if (target.shift && from < 0) continue;
        const Offset first{firsts.at(place)};
        const Offset end = std::max(first, Offset{ends.at(place)});
        const std::int64_t to =
            target.shift ? shifted_offset(from, *target.shift, first, end)
                         : target.to.within(first, end, Offset{offset_in(at_time, place)}).value;
        resets.push_back({.place = place, .from = from, .to = to});
    }
    co_return resets;
}

port::Task<Result<void>> check_offset_reset(Cluster& cluster, std::string group,
                                            std::vector<OffsetReset> resets, Instant deadline) {
    DLOG_CO_TRY_ASSIGN(const auto committed,
                       co_await offsets_of_empty_group(cluster, group, deadline));
    std::set<PartitionName> places;
    for (const OffsetReset& reset : resets) places.insert(reset.place);
    DLOG_CO_TRY_ASSIGN(const auto firsts,
                       co_await offsets_at(cluster, places, kEarliestOffset, deadline));
    DLOG_CO_TRY_ASSIGN(const auto ends,
                       co_await offsets_at(cluster, places, kLatestOffset, deadline));
    for (const auto& [place, from, to] : resets) {
        const std::string name = partition_text(place.first, place.second);
        if (offset_in(committed, place) != from) {
            co_return unexpected(rejected_reset("the committed offset of " + name +
                                                " has changed since the dry run"));
        }
        if (to < offset_in(firsts, place) || to > offset_in(ends, place)) {
            co_return unexpected(
                rejected_reset("offset " + std::to_string(to) + " is outside the log of " + name));
        }
    }
    co_return Result<void>();
}

port::Task<Result<void>> commit_offset_reset(Cluster& cluster, std::string group,
                                             std::vector<OffsetReset> resets, Instant deadline) {
    std::vector<CommittedOffset> offsets;
    for (const auto& [place, from, to] : resets)
        offsets.push_back({.topic = place.first, .partition = place.second, .offset = Offset(to)});
    const auto committed = co_await set_group_offsets(cluster, group, std::move(offsets), deadline);
    if (committed || committed.error().code != protocol::ErrorCode::kUnknownMemberId)
        co_return committed;
    co_return unexpected(
        rejected_reset("a member has joined group " + printable(group) + "; stop it first"));
}

std::string offset_reset_json(const OffsetReset& reset) {
    return json_object({{"topic", json_string(reset.place.first)},
                        {"partition", std::to_string(reset.place.second)},
                        {"from", reset.from < 0 ? "null" : std::to_string(reset.from)},
                        {"to", std::to_string(reset.to)}});
}

}  // namespace dlog::client
