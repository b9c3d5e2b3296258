#include "mirror/group_offset_sync.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/result.h"
#include "port/clock.h"

namespace dlog::mirror {

namespace {

/// Unchanged offsets are recommitted, because the target expires the offsets of an empty group
/// after offsets.retention.minutes.
constexpr Duration kCommitAgainAfter = seconds(3600);

bool is_same(const client::CommittedOffset& one, const client::CommittedOffset& other) {
    return std::tie(one.topic, one.partition, one.offset, one.metadata) ==
           std::tie(other.topic, other.partition, other.offset, other.metadata);
}

void clamp(std::vector<client::CommittedOffset>& offsets,
           const std::map<client::PartitionName, Offset>& ends) {
    std::erase_if(offsets, [&](const client::CommittedOffset& one) {
        return !ends.contains({one.topic, one.partition});
    });
    for (client::CommittedOffset& one : offsets) {
        one.offset = std::min(one.offset, ends.at({one.topic, one.partition}));
    }
}

}  // namespace

port::Task<Result<void>> GroupCopy::update(std::map<client::PartitionName, Offset> ends) {
    std::vector<std::string> topics;
    for (const auto& [name, end] : ends) {
        if (topics.empty() || topics.back() != name.first) topics.push_back(name.first);
    }
    if (topics.empty()) co_return Result<void>();
    DLOG_CO_TRY_ASSIGN(auto groups, at_source(co_await transfer::read_group_offsets(
                                        sites_.source, topics, sites_.source.default_deadline())));
    if (groups.empty()) co_return Result<void>();
    // A failover may have completed in the meantime, in which case the target's group offsets are
    // newer.
    DLOG_CO_TRY_ASSIGN(SiteTopics target, at_target(co_await list_site(sites_.target, topics_)));
    std::erase_if(ends, [&](const auto& end) {
        const auto origin = target.topics[end.first.first].origin();
        return !origin || origin->stage != client::MirrorOrigin::Stage::kFollows ||
               origin->is_being_promoted;
    });
    if (const Instant now = sites_.ports().clock.now();
        now - committed_since_ > kCommitAgainAfter) {
        committed_.clear();
        committed_since_ = now;
    }
    std::vector<transfer::GroupOffsets> changed;
    for (transfer::GroupOffsets& group : groups) {
        if (!groups_.has(group.group)) continue;
        clamp(group.offsets, ends);
        if (group.offsets.empty()) continue;
        if (std::ranges::equal(group.offsets, committed_[group.group], is_same)) continue;
        if (rejected_.contains(group.group)) {
            DLOG_CO_TRY(co_await commit(std::vector(1, group)));
        } else {
            changed.push_back(std::move(group));
        }
    }
    if (!changed.empty()) DLOG_CO_TRY(co_await commit(std::move(changed)));
    co_return Result<void>();
}

port::Task<Result<void>> GroupCopy::commit(std::vector<transfer::GroupOffsets> groups) {
    DLOG_CO_TRY_ASSIGN(const transfer::CommittedGroups done,
                       at_target(co_await transfer::commit_group_offsets(
                           sites_.target, groups, sites_.target.default_deadline())));
    if (std::cmp_equal(done.groups, groups.size())) {
        for (transfer::GroupOffsets& group : groups) {
            rejected_.erase(group.group);
            committed_[group.group] = std::move(group.offsets);
        }
    } else if (groups.size() > 1) {
        for (transfer::GroupOffsets& group : groups) {
            DLOG_CO_TRY(co_await commit(std::vector(1, group)));
        }
    } else if (rejected_.insert(groups.front().group).second) {
        for (const std::string& note : done.notes) sites_.say(note);
    }
    co_return Result<void>();
}

}  // namespace dlog::mirror
