/// The consumer group functions of ConsumerCore.
#include <algorithm>
#include <utility>

#include "base/result.h"
#include "client/partition_text.h"
#include "protocol/error_code.h"
#include "sdk/consumer_core.h"
#include "strings/pattern/topic_pattern.h"

namespace dlog::sdk {

using protocol::ErrorCode;
using Kind = GroupSession::Event::Kind;

namespace {

/// Whether the error needs no report: it is retriable, or the next rebalance will reflect it.
bool is_about_membership(const client::Error& error) {
    switch (error.code) {
        case ErrorCode::kRebalanceInProgress:
        case ErrorCode::kIllegalGeneration:
        case ErrorCode::kUnknownMemberId:
        case ErrorCode::kFencedInstanceId:
        case ErrorCode::kStaleMemberEpoch:
            return true;
        default:
            return error.is_retriable() || error.kind == client::ErrorKind::kClosed;
    }
}

template <class Visit>
void each(const client::TopicPartitions& partitions, Visit visit) {
    for (const auto& [topic, numbers] : partitions) {
        for (const std::int32_t number : numbers) visit(TopicPartition{topic, number});
    }
}

}  // namespace

Result<void> ConsumerCore::need_group() const {
    if (group_ != nullptr) return {};
    return unexpected(error_of(ErrorKind::kBadRequest,
                               "this consumer has no group: set ConsumerOptions::group.id"));
}

Result<void> ConsumerCore::subscribe(std::span<const std::string_view> topics) {
    std::vector<std::string> names(topics.begin(), topics.end());
    if (names.empty() || std::ranges::find(names, "") != names.end()) {
        return unexpected(
            error_of(ErrorKind::kBadRequest, "subscribe: empty topic list or topic name"));
    }
    return subscribe(Wanted(std::move(names)));
}

Result<void> ConsumerCore::subscribe_pattern(std::string_view pattern) {
    if (pattern.empty()) {
        return unexpected(error_of(ErrorKind::kBadRequest, "subscribe_pattern: empty pattern"));
    }
    if (const auto checked = pattern::check_pattern(pattern); !checked) {
        return unexpected(error_of(ErrorKind::kBadRequest,
                                   "subscribe_pattern: invalid pattern: " + checked.error()));
    }
    return subscribe(Wanted(std::string(pattern)));
}

Result<void> ConsumerCore::subscribe(Wanted wanted) {
    DLOG_TRY(need_group());
    {
        const std::lock_guard lock(mutex_);
        if (!is_subscribed_ && !places_.empty()) {
            return unexpected(
                error_of(ErrorKind::kBadRequest, "cannot subscribe after a manual assign"));
        }
    }
    const Instant now = monotonic_now();
    static_cast<void>(group_->polled(now));
    if (!is_subscribed_) next_commit_ = now + duration_of(options_.group.commit_interval);
    is_subscribed_ = core_->run([self = Ref<ConsumerCore>(this), wanted = std::move(wanted)](
                                    port::Ports&) { return subscribe_on(self, wanted); });
    if (is_subscribed_) return {};
    return unexpected(error_of(ErrorKind::kClosed, Core::kClosedText));
}

port::Task<void> ConsumerCore::subscribe_on(Ref<ConsumerCore> self, Wanted wanted) {
    {
        const std::lock_guard lock(self->mutex_);
        if (self->is_closing_) co_return;
    }
    client::GroupMember& member = self->group_->member();
    if (auto* const topics = std::get_if<std::vector<std::string>>(&wanted)) {
        member.subscribe(std::move(*topics));
    } else {
        member.subscribe_pattern(std::get<std::string>(std::move(wanted)));
    }
    if (!std::exchange(self->has_started_member_, true)) member.start();
}

/// Wakes a waiting `poll` to handle a rebalance event.
void ConsumerCore::poke() {
    const std::lock_guard lock(mutex_);
    has_event_ = true;
    changed_.notify_all();
}

// The functions below handle rebalance events inside `poll`.

void ConsumerCore::take_part() {
    const Instant now = monotonic_now();
    if (group_->polled(now)) {
        const std::lock_guard lock(mutex_);
        bell_.ring();
    }
    for (;;) {
        {
            const std::lock_guard lock(mutex_);
            has_event_ = false;
        }
        auto event = group_->take();
        if (!event) break;
        follow(*std::move(event));
        group_->finish();
        const std::lock_guard lock(mutex_);
        bell_.ring();
    }
    commit_when_due(now);
}

void ConsumerCore::follow(GroupSession::Event event) {
    std::vector<TopicPartition> all;
    each(event.partitions, [&](const TopicPartition& one) { all.push_back(one); });
    const PartitionList list(all.data(), all.size());
    RebalanceObserver* const observer = options_.group.observer;
    if (event.kind == Kind::kAssigned) {
        begin_at(event);
        if (observer != nullptr) observer->assigned(list);
        return;
    }
    const bool may_commit = event.kind == Kind::kRevoked && options_.group.commits_by_itself;
    // If the commit fails, the next owner of the partitions reads the records again.
    if (may_commit) static_cast<void>(commit());
    if (observer != nullptr && event.kind == Kind::kRevoked) observer->revoked(list);
    if (observer != nullptr && event.kind == Kind::kLost) observer->lost(list);
    for (const TopicPartition& one : all) unassign(one);
}

void ConsumerCore::begin_at(const GroupSession::Event& event) {
    const std::lock_guard lock(mutex_);
    for (const auto& [topic, numbers] : event.partitions) {
        const auto name = std::make_shared<const std::string>(topic);
        for (const std::int32_t number : numbers) {
            const auto start = event.starts.find({topic, number});
            if (start != event.starts.end()) {
                place_at({name, number}, start->second);
                continue;
            }
            // The partition is not fetched until the next seek.
            places_[{name, number}] = {.position = -1, .version = ++next_version_};
            errors_.push_back(
                error_of(ErrorKind::kBadRequest,
                         client::partition_text(topic, number) + ": group " +
                             std::string(options_.group.id.view()) +
                             " has committed no offset, and on_missing_offset is kFail"));
        }
    }
}

// The functions below commit offsets.

ConsumerCore::Offsets ConsumerCore::offsets_to_commit() {
    Offsets offsets;
    const std::lock_guard lock(mutex_);
    for (const auto& [key, place] : places_) {
        if (place.position < 0) continue;
        offsets.push_back({*key.topic, key.partition, Offset{place.position}, ""});
    }
    return offsets;
}

Result<void> ConsumerCore::commit(Offsets offsets) {
    DLOG_TRY(need_group());
    if (offsets.empty()) return {};
    return core_->call<void>(
        [this, offsets = std::move(offsets)](client::Cluster&, Instant deadline) {
            return group_->member().commit(offsets, deadline);
        });
}

Result<void> ConsumerCore::commit() {
    return commit(offsets_to_commit());
}

Result<void> ConsumerCore::commit(const TopicPartition& partition, std::int64_t offset) {
    if (offset < 0) {
        return unexpected(
            error_of(ErrorKind::kBadRequest, "offset " + std::to_string(offset) + " is negative"));
    }
    return commit(Offsets{{std::string(partition.topic), partition.partition, Offset{offset}, ""}});
}

Result<ConsumerCore::Progress> ConsumerCore::progress() {
    DLOG_TRY(need_group());
    if (options_.group.commits_by_itself) {
        return unexpected(error_of(ErrorKind::kBadRequest,
                                   "send_offsets: the consumer has auto-commit enabled; set "
                                   "GroupOptions::commits_by_itself to false"));
    }
    Progress progress{.group = std::string(options_.group.id.view()),
                      .committer = {},
                      .offsets = offsets_to_commit()};
    if (!is_subscribed_) return progress;
    // The member may be accessed only on the thread of the consumer's own client.
    DLOG_TRY_ASSIGN(progress.committer,
                    core_->call<client::Committer>([this](client::Cluster&, Instant) {
                        return committer_on(&group_->member());
                    }));
    progress.is_misplaced = progress.committer.generation < 0;
    return progress;
}

port::Task<client::Result<client::Committer>> ConsumerCore::committer_on(
    const client::GroupMember* member) {
    co_return member->committer();
}

Result<void> ConsumerCore::rewind() {
    DLOG_TRY(need_group());
    DLOG_TRY_ASSIGN(const auto committed,
                    core_->call<Offsets>([group = std::string(options_.group.id.view())](
                                             client::Cluster& cluster, Instant deadline) {
                        return client::committed_offsets(cluster, group, deadline, true);
                    }));
    std::vector<std::pair<std::string, std::int32_t>> uncommitted;
    {
        const std::lock_guard lock(mutex_);
        for (auto& [key, place] : places_) {
            const auto found = std::ranges::find_if(committed, [&](const auto& one) {
                return one.topic == *key.topic && one.partition == key.partition;
            });
            if (found != committed.end()) {
                place_at(Key(key), found->offset);
            } else {
                uncommitted.emplace_back(*key.topic, key.partition);
            }
        }
    }
    for (const auto& [topic, partition] : uncommitted) {
        DLOG_TRY_ASSIGN(const auto info,
                        core_->call<client::TopicInfoPtr>(
                            [name = topic](client::Cluster& cluster, Instant deadline) {
                                return cluster.shape_of(name, deadline);
                            }));
        const MissingOffset rule =
            info->ranges ? MissingOffset::kBeginning : options_.on_missing_offset;
        if (rule == MissingOffset::kFail) {
            return unexpected(error_of(
                ErrorKind::kBadRequest,
                client::partition_text(topic, partition) +
                    ": the group has committed no offset, and on_missing_offset is kFail"));
        }
        DLOG_TRY(seek({topic, partition},
                      rule == MissingOffset::kEnd ? From::end() : From::beginning()));
    }
    return {};
}

Result<void> ConsumerCore::commit_soon() {
    DLOG_TRY(need_group());
    Offsets offsets = offsets_to_commit();
    if (offsets.empty()) return {};
    const bool is_running =
        core_->run([self = Ref<ConsumerCore>(this), offsets = std::move(offsets)](port::Ports&) {
            return commit_on(self, offsets);
        });
    if (is_running) return {};
    return unexpected(error_of(ErrorKind::kClosed, Core::kClosedText));
}

port::Task<void> ConsumerCore::commit_on(Ref<ConsumerCore> self, Offsets offsets) {
    const Instant deadline = self->core_->cluster().default_deadline();
    const auto outcome = co_await self->group_->member().commit(std::move(offsets), deadline);
    if (!outcome && !is_about_membership(outcome.error())) self->hand_over(outcome.error());
}

void ConsumerCore::commit_when_due(Instant now) {
    if (!options_.group.commits_by_itself || now < next_commit_) return;
    next_commit_ = now + duration_of(options_.group.commit_interval);
    static_cast<void>(commit_soon());
}

Result<void> ConsumerCore::leave() {
    Result<void> outcome;
    if (std::exchange(is_subscribed_, false)) {
        group_->cancel();
        std::vector<TopicPartition> all;
        {
            const std::lock_guard lock(mutex_);
            bell_.ring();
            for (const auto& [key, place] : places_) all.push_back({*key.topic, key.partition});
        }
        if (options_.group.commits_by_itself) outcome = commit();
        RebalanceObserver* const observer = options_.group.observer;
        if (observer != nullptr && !all.empty()) observer->revoked({all.data(), all.size()});
        const Result<void> left = core_->call<void>([this](client::Cluster&, Instant deadline) {
            return group_->member().leave(deadline);
        });
        if (outcome) outcome = left;
    }
    close();
    return outcome;
}

}  // namespace dlog::sdk
