/// Inspects the replicas of tiered partitions, their remote segment lists and the object store:
/// - Each replica agrees with its plain twin (plain_twin.h).
/// - A replica drops only records that are listed.
/// - A listed object exists, and no segment is written twice under one name.
/// - Once a segment is trimmed, or deleted without a replacement, no leader's log starts before its
///   end.
/// - In the end, the store has exactly the listed objects and the current manifests.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "broker/testing_tiers.h"
#include "history.h"
#include "plain_twin.h"
#include "tiers/segment_list.h"

namespace dlog::node {
struct Core;
}

namespace dlog::simtest {

/// It outlives the nodes.
class TierHistory {
  public:
    /// `store` must outlive it. `skew_max` is the largest difference between two wall clocks.
    TierHistory(History& history, broker::testing::MemoryStore& store, Duration skew_max);

    /// Each of these inspects the core's partitions periodically, until its node stops.
    port::Task<void> watch_tails(node::Core* core);
    port::Task<void> watch_lookups(node::Core* core);
    port::Task<void> watch_lists(node::Core* core);

    /// The offsets that DeleteRecords was sent for, by partition name, such as "t1-0".
    std::map<std::string, Offset> deleted_to;
    /// Partitions of this topic are not inspected, and must leave no object behind.
    static constexpr std::string_view kDeletedTopic = "churn";

    /// The checks of the named partition, or of all for an empty name.
    [[nodiscard]] PlainTwin::RemoteChecks remote_checks(const std::string& name = {}) const;
    /// The number of replicas that continued after their own end, with earlier records in the log.
    [[nodiscard]] std::uint64_t installs() const { return installs_; }
    /// Compares the store with the latest lists. Returns the first difference, or an empty string.
    [[nodiscard]] std::string find_store_difference() const;
    /// Checks the listed segments of a partition as a reading of `log`.
    void check_remote_copy(const std::string& name, LogId log);

  private:
    struct Watched {
        std::string name;
        PlainTwin twin;
        tiers::Owner owner = {};
        bool is_compacted = false;
        tiers::SegmentList list = {};  ///< The newest that was seen.
        std::vector<tiers::RemoteSegment> segments = {};
        Offset highest_start = {};  ///< The highest log start offset of any replica.
        /// That of the latest leader. An earlier one may have lost a start that it never confirmed.
        Offset leader_start = {};
        Offset leader_end = {};
        Offset removed_to = {};  ///< The end of the last segment that was unlisted.
    };

    /// Returns null for a partition that is not inspected.
    Watched* watched(const partition::Partition& partition);
    void check_start(Watched& one, const partition::Partition& partition, Timestamp now);
    port::Task<void> check_list(node::Core* core, partition::PartitionPtr partition, Watched* one);
    /// Returns null if the object is missing. That is a failure unless it was among the removals
    /// after the first `removals`, since a list may be outdated when it arrives.
    const std::string* find_listed(const std::string& name, std::uint64_t removals);
    void note_list(Watched& one, const tiers::SegmentList& list, std::uint64_t removals);
    void note_removal(const std::string& name);
    /// True if the store has a later upload that begins before `end`, the end of the segment `id`.
    [[nodiscard]] bool has_replacement(const tiers::SegmentId& id, Offset end) const;
    [[nodiscard]] std::string find_manifest(const Watched& one) const;

    History& history_;
    broker::testing::MemoryStore& store_;
    const Duration skew_max_;
    std::map<tiers::PartitionKey, Watched> partitions_;
    std::map<std::string, Offset> listed_ends_;           ///< By object name.
    std::map<std::string, std::uint64_t> removal_order_;  ///< By object name.
    std::uint64_t removals_ = 0;
    /// The log end offsets that each core of each node had last.
    std::map<std::pair<NodeId, CoreId>, std::map<tiers::PartitionKey, Offset>> log_ends_;
    std::uint64_t installs_ = 0;
};

}  // namespace dlog::simtest
