/// Gives a transaction the cut of each topic on first use, so that all cuts belong to one snapshot
/// and no other topic is touched (docs/decisions/0041-snapshots.md).
///
/// 1. A lasting snapshot has a timestamp from its first cut on. Later topics are cut at it.
/// 2. A statement's snapshot starts without a timestamp, which is cheaper, because a statement
///    nearly always names all its topics before it reads one.
/// 3. If another topic joins such a snapshot, all topics are cut again at a new timestamp. If the
///    early cuts are unchanged, the statement might as well have read them at that timestamp.
/// 4. Otherwise the snapshot is *stale*. The caller restarts the statement with a lasting snapshot.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

#include "contract/log.h"

namespace dlog::contract {

/// Returns the cuts at exactly `snapshot`. Fails with 40001 where `Log::ranges_at` would lower it,
/// which happens if only a node that has since failed had reached its timestamp.
[[nodiscard]] Result<TopicCuts> exact_cuts_at(Log& log, std::span<const TopicPtr> topics,
                                              const Snapshot& snapshot);

enum class SnapshotKind : std::uint8_t {
    kLasting,
    kStatement,
    /// Each topic is cut at its latest state, which need not be consistent with earlier cuts.
    kLatest,
};

/// Thread-safe. It does not cache cuts: the caller requests each topic once per snapshot.
class TransactionSnapshot {
  public:
    explicit TransactionSnapshot(Log& log) : log_(log) {}

    /// Fails with 40001 if the snapshot is stale, and with `outdated_definition` if a topic's
    /// definition is newer than the snapshot and does not describe its rows.
    [[nodiscard]] Result<TopicCuts> cut(std::span<const TopicPtr> topics, SnapshotKind kind);
    /// Time travel: returns the cuts at `time_ns`, or at the snapshot if that is earlier. Returns
    /// nothing if commit timestamps do not describe the topic's history.
    [[nodiscard]] Result<std::optional<std::vector<OffsetRange>>> cut_at(const TopicPtr& topic,
                                                                         std::int64_t time_ns);
    /// Assigns the timestamp now, unless there is one. Fails as `cut` does.
    [[nodiscard]] Result<void> fix();
    /// The next cut begins a new snapshot.
    void renew();
    [[nodiscard]] bool is_stale();
    /// Returns `time_ns`, or the snapshot's timestamp if it has an earlier one.
    [[nodiscard]] std::int64_t limit(std::int64_t time_ns);

  private:
    // These functions require the mutex.
    /// Takes a new snapshot, and checks that it agrees with the early cuts.
    [[nodiscard]] Result<TopicCuts> take(std::span<const TopicPtr> topics);
    [[nodiscard]] Result<void> check_definition(const Topic& topic,
                                                std::span<const OffsetRange> cuts);
    void remember(std::span<const TopicPtr> topics, const TopicCuts& cuts);

    Log& log_;
    std::mutex mutex_;
    std::optional<Snapshot> snapshot_;
    /// The cuts that were returned before the snapshot had a timestamp, and their topics.
    TopicCuts early_cuts_;
    std::vector<TopicPtr> early_topics_;
    bool is_stale_ = false;
};

}  // namespace dlog::contract
