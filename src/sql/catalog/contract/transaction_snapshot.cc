#include "contract/transaction_snapshot.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"

namespace dlog::contract {
namespace {

/// Whether a transaction can use `now` for rows that were written under `then`. A new constraint
/// could not see the rows that were committed between the snapshot and its validation.
bool describes_rows_of(const Topic& now, const Topic& then) {
    const auto existed = [&](const Field& field) {
        const Field* const was = then.find_member(field.member());
        return was != nullptr && was->type == field.type && was->is_key == field.is_key &&
               was->generation == field.generation && was->domain == field.domain;
    };
    return now.id == then.id && now.start_offsets == then.start_offsets &&
           now.constraints == then.constraints && std::ranges::all_of(now.fields, existed);
}

}  // namespace

Result<TopicCuts> exact_cuts_at(Log& log, std::span<const TopicPtr> topics,
                                const Snapshot& snapshot) {
    DLOG_TRY_ASSIGN(SnapshotRanges found, log.ranges_at(topics, snapshot));
    if (found.snapshot.time_ns == snapshot.time_ns) return std::move(found.ranges);
    return fail(sqlstate::kSerializationFailure,
                "could not serialize access: the snapshot depends on a node that has failed",
                "Run the transaction again.");
}

Result<TopicCuts> TransactionSnapshot::cut(std::span<const TopicPtr> topics, SnapshotKind kind) {
    const std::lock_guard lock(mutex_);
    if (kind == SnapshotKind::kLatest) return log_.ranges(topics);
    if (snapshot_) {
        DLOG_TRY_ASSIGN(TopicCuts cuts, exact_cuts_at(log_, topics, *snapshot_));
        for (std::size_t i = 0; i < topics.size(); ++i)
            DLOG_TRY(check_definition(*topics[i], cuts.at(i)));
        return cuts;
    }
    const bool is_first = early_topics_.empty();
    if (is_first && kind == SnapshotKind::kLasting) return take(topics);
    DLOG_TRY_ASSIGN(TopicCuts cuts, is_first ? log_.ranges(topics) : take(topics));
    remember(topics, cuts);
    return cuts;
}

Result<void> TransactionSnapshot::check_definition(const Topic& topic,
                                                   std::span<const OffsetRange> cuts) {
    if (topic.version == kAnyVersion || topic.defined_ns <= snapshot_->time_ns) return {};
    const Result<TopicPtr> found = log_.find_at(topic.address(), snapshot_->time_ns);
    // Clients retry on 40001, and a new snapshot needs no earlier definition.
    if (!found && found.error().sqlstate == sqlstate::kSnapshotTooOld)
        return std::unexpected(outdated_definition(topic.name));
    if (!found) return std::unexpected(found.error());
    const TopicPtr& then = *found;
    // As in PostgreSQL, a table that was created after the snapshot is empty.
    const bool is_valid = then ? describes_rows_of(topic, *then)
                               : sum_of_ends(cuts) == 0 && topic.start_offsets.empty();
    if (is_valid) return {};
    return std::unexpected(outdated_definition(topic.name));
}

std::int64_t TransactionSnapshot::limit(std::int64_t time_ns) {
    const std::lock_guard lock(mutex_);
    return snapshot_ ? std::min(time_ns, snapshot_->time_ns) : time_ns;
}

void TransactionSnapshot::remember(std::span<const TopicPtr> topics, const TopicCuts& cuts) {
    DLOG_ASSERT(cuts.size() == topics.size(), cuts.size(), topics.size());
    early_topics_.insert(early_topics_.end(), topics.begin(), topics.end());
    early_cuts_.insert(early_cuts_.end(), cuts.begin(), cuts.end());
}

Result<TopicCuts> TransactionSnapshot::take(std::span<const TopicPtr> topics) {
    DLOG_ASSERT(!snapshot_);
    std::vector<TopicPtr> all(topics.begin(), topics.end());
    all.insert(all.end(), early_topics_.begin(), early_topics_.end());
    DLOG_TRY_ASSIGN(SnapshotRanges found, log_.ranges_at(all, std::nullopt));
    DLOG_ASSERT(found.ranges.size() == all.size(), found.ranges.size(), all.size());
    for (std::size_t i = 0; i < early_topics_.size(); ++i) {
        if (are_same_cuts(early_cuts_[i], found.ranges[topics.size() + i])) continue;
        is_stale_ = true;
        return fail(sqlstate::kSerializationFailure,
                    "could not serialize access: \"" + early_topics_[i]->name +
                        "\" has changed since the statement began to read it",
                    "Run the statement again.");
    }
    snapshot_ = std::move(found.snapshot);
    found.ranges.resize(topics.size());
    return std::move(found.ranges);
}

Result<void> TransactionSnapshot::fix() {
    const std::lock_guard lock(mutex_);
    if (!snapshot_) DLOG_TRY(take({}));
    return {};
}

Result<std::optional<std::vector<OffsetRange>>> TransactionSnapshot::cut_at(const TopicPtr& topic,
                                                                            std::int64_t time_ns) {
    DLOG_TRY(fix());
    const std::lock_guard lock(mutex_);
    // A snapshot's timestamp is positive.
    const Snapshot past{.time_ns = std::max<std::int64_t>(time_ns, 1)};
    const Snapshot& at = time_ns < snapshot_->time_ns ? past : *snapshot_;
    DLOG_TRY_ASSIGN(TopicCuts found, exact_cuts_at(log_, {&topic, 1}, at));
    std::vector<OffsetRange>& cuts = found.at(0);
    // Records without commit times precede all that have one, also those of other partitions.
    const auto shows_commit = [](const OffsetRange& cut) {
        return cut.has_commit_times && cut.first < cut.end;
    };
    if (!std::ranges::all_of(cuts, &OffsetRange::has_commit_times) &&
        std::ranges::none_of(cuts, shows_commit))
        return std::nullopt;
    return std::move(cuts);
}

void TransactionSnapshot::renew() {
    const std::lock_guard lock(mutex_);
    snapshot_.reset();
    early_cuts_.clear();
    early_topics_.clear();
    is_stale_ = false;
}

bool TransactionSnapshot::is_stale() {
    const std::lock_guard lock(mutex_);
    return is_stale_;
}

}  // namespace dlog::contract
