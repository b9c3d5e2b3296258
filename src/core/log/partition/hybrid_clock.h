/// The hybrid logical clock of one core (docs/decisions/0040-commit-timestamps.md).
#pragma once

#include <algorithm>
#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "port/disk.h"
#include "port/ports.h"
#include "port/sync.h"
#include "port/task.h"
#include "storage/fwd.h"
#include "storage/timestamps/clock_state.h"

namespace dlog::partition {

struct PartitionKey;

/// The clock files that the previous process left, by file name.
using StoredClocks = std::map<std::string, storage::ClockState>;

/// Reads the clock files of all cores, and restores a damaged copy from the other. The error is a
/// message for the operator.
[[nodiscard]] port::Task<std::expected<StoredClocks, std::string>> read_clocks(
    port::Ports ports, std::string data_dir);

/// Owned by one core; the clocks of a node's cores share nothing.
///
/// The clock's file holds a window of timestamps, which is renewed ahead of time while the core is
/// busy, and closed once when it becomes idle. Invariants:
/// - The clock never goes back, and restarts at the stored ceiling.
/// - A batch reaches a segment file only while the stored window contains its timestamp, and the
///   window contains it until a checkpoint does.
class HybridClock {
  public:
    /// Returns, for each peer that has reported it, its wall clock minus the local monotonic clock.
    using PeerOffsets = std::function<std::vector<Duration>()>;

    HybridClock(const port::Ports& ports, const std::string& data_dir);
    HybridClock(const HybridClock&) = delete;
    HybridClock& operator=(const HybridClock&) = delete;

    /// Call before a partition is opened.
    void restore(const StoredClocks& stored);
    /// In a cluster, physical time is the median of the nodes' wall clocks.
    void set_peers(PeerOffsets peers, bool expects_peers);

    /// Returns the cluster's wall clock time, without implausible jumps. It is 0 while a starting
    /// node has not heard any peer's wall clock.
    [[nodiscard]] HybridTime physical();
    /// Returns the median of the nodes' wall clocks, or the local one while no peer has been heard.
    [[nodiscard]] Timestamp wall_now();
    /// Like `wall_now`, but without implausible jumps. Use it to decide that data has expired.
    [[nodiscard]] Timestamp expiry_now();
    /// Returns `wall_now`, or `expiry_now` after an implausible jump. Use it for dates that users
    /// see: `expiry_now` alone follows the slower of two clocks, however wrong it is.
    [[nodiscard]] Timestamp plausible_now();
    /// True if the local wall clock was far from this clock at the last `housekeep`.
    [[nodiscard]] bool is_wall_clock_wrong() const { return is_wall_clock_wrong_; }

    /// Returns a timestamp for a write: above `above` and above everything observed or read. Writes
    /// in one event loop turn share it.
    [[nodiscard]] HybridTime stamp(HybridTime above = {});
    /// Returns the current time. Later writes get greater timestamps.
    [[nodiscard]] HybridTime read();
    /// Returns the greatest timestamp that the clock has assigned, read or observed.
    [[nodiscard]] HybridTime last() const { return last_; }
    /// Raises the clock. `time` must come from a node's clock, never from a client.
    void observe(HybridTime time) {
        if (time < last_) return;
        last_ = time;
        is_shared_ = false;
    }
    /// Records a lease ceiling: the partition's leader may serve reads up to it without telling
    /// this node.
    void promise(const PartitionKey& key, HybridTime ceiling);
    /// Returns the lease ceiling to request for a read at `time`.
    [[nodiscard]] HybridTime lease_ceiling_for(HybridTime time);
    /// A leader of the partition that this core votes for must stamp above this. The ceilings of
    /// other partitions do not count, or each new topic would move the clocks ahead of real time.
    [[nodiscard]] HybridTime bound_of(const PartitionKey& key) const;
    /// The greatest bound of any partition.
    [[nodiscard]] HybridTime bound() const { return std::max(last_, promised_); }

    /// The window on disk, or the part of it that a write in progress keeps.
    [[nodiscard]] const storage::ClockWindow& stored() const { return state_.window; }
    /// True if the stored window contains `needed`. Starts a renewal if the ceiling is near.
    [[nodiscard]] bool covers(storage::ClockWindow needed);
    /// Waits until the stored window contains `needed`, whose ceiling must not exceed `bound()`.
    /// Its floor must be kHybridTimeMax, or the `earliest_unsaved()` of a tracked index.
    [[nodiscard]] port::Task<port::DiskResult<void>> cover(storage::ClockWindow needed);

    /// The stored floor stays below the unsaved entries of `index`, until `untrack`.
    void track(const storage::CommitIndex& index) { indexes_.insert(&index); }
    /// If the partition keeps its files, the floor stays below its unsaved entries for good.
    void untrack(const storage::CommitIndex& index, bool keeps_files);
    /// See `storage::ClockState::floor_after`.
    [[nodiscard]] HybridTime floor_after(HybridTime after) const;

    /// No batch that a closed partition has written after its checkpoint is later.
    [[nodiscard]] HybridTime unsaved_ceiling() const { return unsaved_ceiling_; }

    /// When the first write of the clock file began that no successful one has followed, or kNever.
    /// A core that appends or reads writes that file every second, so this shows a failed disk.
    [[nodiscard]] Instant unstored_since() const { return unstored_since_; }
    /// Writes the file again, unless a write has succeeded within `age`.
    void probe_disk(Duration age);

    /// Call every few seconds. Reports a wrong wall clock, and closes the window of an idle core.
    void housekeep();
    /// Stores the exact time, so that the next process does not start ahead. Call it after all
    /// partitions are closed.
    [[nodiscard]] port::Task<void> stop();

  private:
    [[nodiscard]] Timestamp wall_at(Duration offset) const;
    void check_wall_clock();
    [[nodiscard]] HybridTime earliest_unsaved() const;
    [[nodiscard]] bool contains(const storage::ClockWindow& needed) const;
    [[nodiscard]] storage::ClockWindow next_window();
    void start_renewal(bool is_idle = false);
    [[nodiscard]] port::Task<void> renew(bool is_idle);
    [[nodiscard]] port::Task<port::DiskResult<void>> store(storage::ClockWindow window);
    [[nodiscard]] port::Task<port::DiskResult<void>> write_slot(storage::ClockState state);

    const port::Ports& ports_;
    const std::string name_;
    const std::string dir_;
    HybridTime last_;
    /// The lease ceilings that may be above `last_`. They outlast a partition that is reopened.
    std::map<std::pair<TopicId, PartitionId>, HybridTime> promises_;
    HybridTime promised_;  ///< The greatest of them.
    /// True if `last_` is a write's timestamp from the turn `turn_` that no read has seen.
    bool is_shared_ = false;
    Instant turn_;

    PeerOffsets peers_;
    /// Until this time, the local wall clock alone is not trusted.
    Instant awaits_peers_until_;
    /// The median wall clock, and physical time, minus the monotonic clock.
    Duration median_;
    Duration offset_;
    Instant offset_expiry_{INT64_MIN};
    storage::ClockJumpFilter jumps_;
    bool is_wall_clock_wrong_ = false;

    storage::ClockState state_;
    std::set<const storage::CommitIndex*> indexes_;
    HybridTime pinned_floor_ = kHybridTimeMax;
    HybridTime unsaved_ceiling_;
    std::vector<port::FilePtr> files_;  ///< Both copies, or none.
    bool has_stored_ = false;
    bool is_renewing_ = false;
    Instant stored_at_ = ports_.clock.now();
    Instant unstored_since_ = kNever;
    port::DiskResult<void> renewal_;  ///< The result of the last one.
    port::Notifier renewed_;
};

}  // namespace dlog::partition
